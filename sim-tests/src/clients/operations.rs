use std::sync::{Arc, Mutex};
use std::time::Duration;

use confman::base::WallTime;
use rand::RngExt;
use rand::rngs::StdRng;

use super::memory::Memory;
use super::{Change, Compare, Moment, Name, Request};
use crate::schedule::{Action, Changes, Consistency, Drawn, LIMIT_MAX, Operation, Past, Place};
use crate::seed::stream;

const LONG_PAUSE_MS: u64 = 2_000;

/// The operations that the clients of a run have started, in order. This makes drawn operations available as data.
#[derive(Clone, Default)]
pub struct Issued(Arc<Mutex<Vec<Operation>>>);

impl Issued {
    pub(super) fn begin(&self, operation: &Operation) {
        self.0.lock().expect("no panic under this lock").push(operation.clone());
    }

    pub fn operations(&self) -> Vec<Operation> {
        self.0.lock().expect("no panic under this lock").clone()
    }
}

/// A drawn operation, and the pause after it.
pub(super) struct Draw {
    pub action: Action,
    pub consistency: Consistency,
    pub past: Option<Past>,
    /// The new node of the client. `None` if it stays with the current one.
    pub moves_to: Option<u64>,
    pub rest: Duration,
}

/// The operation of the client with this number. It does not depend on the other operations.
pub(super) fn draw(seed: u64, client: u64, nth: u64, from: &Drawn, nodes: &[u64]) -> Draw {
    let mut rng = stream(seed, &format!("client/{client}/{nth}"));
    let moves = nth == 1 || rng.random_bool(0.2);
    let moves_to = moves.then(|| nodes[rng.random_range(0..nodes.len())]);
    let mix = &from.mix;
    let weights = [mix.set, mix.delete, mix.get, mix.list, mix.txn, mix.roll_back, mix.history, mix.diff, mix.file];
    let mut drawn = rng.random_range(0..weights.iter().sum::<u32>().max(1));
    let kind = weights.iter().position(|weight| match drawn.checked_sub(*weight) {
        Some(left) => {
            drawn = left;
            false
        }
        None => true,
    });
    let place = place(from, &mut rng);
    let Place { namespace, key } = place.clone();
    let action = match kind {
        Some(0) => Action::Set { namespace, key, bytes: rng.random_range(0..=from.value_bytes) },
        Some(1) => Action::Delete { namespace, key },
        Some(2) => Action::Get { namespace, key },
        Some(4) => txn(place, from, &mut rng),
        Some(5) => Action::RollBack { namespace, key },
        Some(6) => Action::History { namespace, key, limit: limit(&mut rng) },
        Some(7) => Action::Diff { namespace, limit: limit(&mut rng) },
        Some(8) => Action::File { namespace },
        _ => {
            let digit = key.trim_start_matches("key.").chars().last().unwrap_or('0');
            let prefix = if rng.random_bool(0.5) { String::new() } else { format!("key.{digit}") };
            Action::List { namespace, prefix, limit: limit(&mut rng) }
        }
    };
    // Fast clients sometimes pause for longer, because the next request often wakes up a stuck task.
    let pause_ms = if from.pause_ms <= 100 && rng.random_ratio(1, 16) { LONG_PAUSE_MS } else { from.pause_ms };
    let rest = Duration::from_micros(rng.random_range(0..=pause_ms * 1_000).max(200));
    let of_a_hundred = stream(seed, &format!("client/{client}/{nth}/consistency")).random_range(0..100);
    let consistency = match of_a_hundred {
        session if session < from.session_reads => Consistency::Session,
        linearizable if linearizable < from.session_reads + from.linearizable_reads => Consistency::Linearizable,
        _ => Consistency::Eventual,
    };
    let past = past(&mut stream(seed, &format!("client/{client}/{nth}/past")), from.past_reads);
    Draw { action, consistency, past, moves_to, rest }
}

fn place(from: &Drawn, rng: &mut StdRng) -> Place {
    let namespace = format!("app-{}", rng.random_range(0..from.namespaces.max(1)));
    // The minimum of two draws, so that some keys are used more often.
    let keys = from.keys.max(1);
    let number = rng.random_range(0..keys).min(rng.random_range(0..keys));
    Place { namespace, key: format!("key.{number}") }
}

/// Half of the lists are read in pages of a few items.
fn limit(rng: &mut StdRng) -> u64 {
    if rng.random_bool(0.5) { LIMIT_MAX } else { rng.random_range(1..=5) }
}

fn past(rng: &mut StdRng, of_a_hundred: u64) -> Option<Past> {
    let kind = if rng.random_bool(0.6) { Past::Revision } else { Past::Time };
    (rng.random_range(0..100) < of_a_hundred).then_some(kind)
}

/// Changes up to six entries, or sometimes up to 60, and mostly sets them. It compares up to two entries, which may be
/// others.
fn txn(first: Place, from: &Drawn, rng: &mut StdRng) -> Action {
    let mut changes: Vec<Changes> = Vec::new();
    let mut next = first;
    let many = if rng.random_ratio(1, 10) { 60 } else { 6 };
    for _ in 0..rng.random_range(1..=many) {
        if changes.iter().all(|change| change.place != next) {
            let bytes = rng.random_bool(0.8).then(|| rng.random_range(0..=from.value_bytes));
            changes.push(Changes { place: next, bytes });
        }
        next = place(from, rng);
    }
    let mut compare = Vec::new();
    if rng.random_bool(0.5) {
        compare.push(changes[rng.random_range(0..changes.len())].place.clone());
        if rng.random_bool(0.5) && !compare.contains(&next) {
            compare.push(next);
        }
    }
    Action::Txn { compare, changes }
}

/// Converts an operation to a request, which depends on what the client knows.
pub(super) fn request(operation: &Operation, memory: &Memory, seed: u64) -> Request {
    let name = |namespace: &str, key: &str| Name { namespace: namespace.to_owned(), key: key.to_owned() };
    let named = |place: &Place| name(&place.namespace, &place.key);
    let mut rng = stream(seed, &format!("client/{}/known", operation.id));
    let at = operation.past.and_then(|past| memory.moment(past, &mut rng));
    match &operation.action {
        Action::Drawn => unreachable!("no valid schedule has it for a worker"),
        Action::Set { namespace, key, bytes } => {
            Request::Set { name: name(namespace, key), value: value(&operation.id, *bytes) }
        }
        Action::Delete { namespace, key } => Request::Delete { name: name(namespace, key) },
        Action::RollBack { namespace, key } => {
            let name = name(namespace, key);
            let (to, was) = memory.state(&name, &mut rng);
            Request::RollBack { name, to, was }
        }
        Action::Txn { compare, changes } => Request::Txn {
            compare: compare
                .iter()
                .map(|place| Compare { name: named(place), revision: memory.now(&named(place)).flatten() })
                .collect(),
            changes: (1..)
                .zip(changes)
                .map(|(n, Changes { place, bytes })| Change {
                    name: named(place),
                    value: bytes.map(|bytes| value(&format!("{}/{n}", operation.id), bytes)),
                })
                .collect(),
        },
        Action::Get { namespace, key } => Request::Get { name: name(namespace, key), at },
        Action::List { namespace, prefix, limit } => {
            Request::List { namespace: namespace.clone(), prefix: prefix.clone(), at, limit: *limit, after: None }
        }
        Action::File { namespace } => {
            let at = at.and_then(|at| if let Moment::Revision(at) = at { Some(at) } else { None });
            Request::File { namespace: namespace.clone(), prefix: String::new(), at }
        }
        Action::History { namespace, key, limit } => {
            Request::History { name: name(namespace, key), limit: *limit, after: None }
        }
        Action::Diff { namespace, limit } => {
            let mut moment = || past(&mut rng, 100).and_then(|past| memory.moment(past, &mut rng));
            let (from, to) = (moment(), moment());
            let to = to.filter(|_| rng.random_bool(0.7));
            // A client that has seen no response yet compares with the empty beginning.
            let from = from.unwrap_or(Moment::Time(WallTime(0)));
            Request::Diff { namespace: namespace.clone(), from, to, limit: *limit, after: None }
        }
    }
}

/// The value starts with the ID of its writer.
fn value(id: &str, bytes: u64) -> String {
    let mut value = format!("{id}|");
    let fill = (bytes as usize).saturating_sub(value.len());
    value.extend(std::iter::repeat_n('x', fill));
    value
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schedule::{Work, generate};

    #[test]
    fn an_operation_is_what_it_is_whatever_the_others_are() {
        let Work::Drawn(from) = generate(3).workload.work else { panic!("generated work is drawn") };
        let nth = |client, number| draw(3, client, number, &from, &[1, 2, 3]).action;
        let seventeenth = nth(3, 17);
        for number in 1..17 {
            nth(3, number);
            nth(2, number);
        }
        assert_eq!(nth(3, 17), seventeenth);
        assert!((1..40).any(|number| nth(3, number) != nth(2, number)));
        assert!((1..40).any(|number| nth(3, number) != nth(3, number + 1)));
    }

    #[test]
    fn a_value_tells_who_wrote_it_and_has_its_length() {
        let action = |bytes| Action::Set { namespace: "a".to_owned(), key: "k".to_owned(), bytes };
        let value = |bytes| {
            let operation = Operation {
                id: "c1-7".to_owned(),
                client: 1,
                at_ms: 0,
                node: 1,
                action: action(bytes),
                consistency: Consistency::Eventual,
                past: None,
            };
            let Request::Set { value, .. } = request(&operation, &Memory::default(), 1) else {
                panic!("a set stays one")
            };
            value
        };
        assert_eq!(value(0), "c1-7|");
        assert_eq!(value(8), "c1-7|xxx");
    }
}
