//! A black-box check of the clients' histories. It relies neither on revisions nor on the audit log.

mod entry;
mod line;
mod registers;
mod search;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use entry::{EntryRegister, Operation, State, Told, Value};
pub use registers::Registers;
use search::{Call, End, Found, search};

use super::history::Broken;
use crate::model::Name;

pub const NAME: &str = "the history of each entry is linearizable";

/// The maximum number of search steps per entry. An order of thousands of operations is found in a small part of it.
/// To prove that 200 operations of eight concurrent clients have no order takes up to a quarter.
const BUDGET: u64 = 4_000_000;

/// The result of a search that found no violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Searched {
    Holds,
    /// The budget was exhausted, so the result is unknown.
    Inconclusive,
}

/// An operation on one entry.
#[derive(Clone, Debug)]
struct Step {
    /// Its request, and the events of that in the trace.
    id: String,
    events: Vec<u64>,
    invoked: Duration,
    /// `None` if the outcome is unknown. Then `does` says only what was asked for.
    returned: Option<Duration>,
    does: Does,
}

/// Values are hashes.
#[derive(Clone, Copy, Debug)]
enum Does {
    /// `None` for any value.
    Set(Option<u64>, Told),
    Delete {
        existed: bool,
    },
    /// The value and the version, if it exists.
    Read(Option<(u64, u64)>),
}

/// The kinds of writes with an unknown outcome that cannot be told apart: see [`End::Unknown`].
const UNSEEN_SET: u32 = 1;
const ANY_DELETE: u32 = 2;
const ANY_SET: u32 = 3;

/// The operations on each entry are linearizable: some order of them explains every response and matches real time.
///
/// Herlihy and Wing, "Linearizability" (1990). Each entry is checked alone, because linearizability is local (their
/// theorem 1; Horn and Kroening, "Faster linearizability checking via P-compositionality", 2015). The response to a
/// write shows the previous state, so it counts as an observation. A refused write has no effect. A write with an
/// unknown outcome may take effect at any time after its invocation, or never. Only linearizable reads are included.
fn judge_entry((namespace, key): &Name, steps: &[Step], budget: u64) -> Result<Searched, Broken> {
    let mut shown = BTreeMap::new();
    for step in steps {
        if let Does::Read(Some((value, _))) = step.does {
            let next = Value(shown.len() as u32 + 1);
            shown.entry(value).or_insert(next);
        }
    }
    let calls = Vec::from_iter(steps.iter().map(|step| call(step, &shown)));
    match search::<EntryRegister>(State::Absent, &calls, budget) {
        Found::Linearizable => Ok(Searched::Holds),
        Found::OutOfBudget => Ok(Searched::Inconclusive),
        Found::Stuck { call, state } => {
            let (Step { id, events, returned, .. }, answer, many) = (&steps[call], calls[call].operation, calls.len());
            let what = format!(
                "{namespace}/{key}: no order of its {many} operations explains {id} ({answer:?}); all up to there have \
                 one, which makes it {state:?}"
            );
            Err(Broken { at: *returned, what, about: events.clone() })
        }
    }
}

/// `shown` has the values that reads have returned.
fn call(step: &Step, shown: &BTreeMap<u64, Value>) -> Call<Operation> {
    let number = |value| shown.get(&value).copied().unwrap_or(Value::UNSHOWN);
    let operation = match step.does {
        Does::Set(value, told) => {
            Operation::Set { value: value.map_or(Value::ANY, number), told: step.returned.map(|_| told) }
        }
        Does::Delete { existed } => Operation::Delete { existed: step.returned.map(|_| existed) },
        Does::Read(Some((value, version))) => Operation::Read(State::Present { value: number(value), version }),
        Does::Read(None) => Operation::Read(State::Absent),
    };
    let alike = match operation {
        Operation::Set { value: Value::UNSHOWN, .. } => Some(UNSEEN_SET),
        Operation::Set { value: Value::ANY, .. } => Some(ANY_SET),
        Operation::Delete { .. } => Some(ANY_DELETE),
        _ => None,
    };
    Call { operation, invoked: step.invoked, end: step.returned.map_or(End::Unknown { alike }, End::Returned) }
}
