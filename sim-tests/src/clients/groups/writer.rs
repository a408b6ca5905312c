//! A session that writes its own keys in all namespaces, and reads them in every way that has a guarantee.

use std::time::Duration;

use confman::base::{GroupId, LogId};
use confman::client::{Client, Consistency, Error};
use confman::wire::{Slug, TxnOp, TxnRequest, ValueType};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use super::{Users, read_cut};
use crate::clients::Turns;
use crate::clients::words::{begin_operation, end_operation};
use crate::laws::groups::{CAUSES, CHAINS, Cut, Done, KEPT, Name, ONCE, ONE_GROUP, State, VERSIONS};
use crate::runtime::sleep;
use crate::schedule::NAMESPACES;
use crate::seed::stream;

/// The operations, and their relative frequency.
const WEIGHTS: [(&str, u32); 6] =
    [("write", 50), ("repeat", 8), ("read", 27), ("read the past", 8), ("read all", 4), ("read the audit log", 3)];

pub struct Writer {
    users: Users,
    number: u64,
    rng: StdRng,
    session: Option<String>,
    /// The highest of its versions. A client of version 0.1.0 remembers only that.
    highest: LogId,
    state: State,
    /// Its writes, with their idempotency keys.
    done: Vec<(u64, Done)>,
    begun: u64,
    /// The log time of one of its last writes, and the number of its writes up to there.
    timed: Option<(String, usize)>,
}

impl Writer {
    pub fn new(users: Users, number: u64) -> Writer {
        let rng = stream(users.cluster.world().seed, &format!("client/{number}/writer"));
        users.seen().ledger.0.insert(number, Vec::new());
        let (session, highest, state, done, begun, timed) = Default::default();
        Writer { users, number, rng, session, highest, state, done, begun, timed }
    }

    pub async fn run(mut self, mut turns: Turns) {
        let (users, mut pause) = (self.users.clone(), Duration::ZERO);
        while let Some((id, rng)) = turns.next(pause, || users.seen().is_over).await {
            self.rng = rng;
            let (trace, written) = (&users.cluster.world().trace, self.done.len());
            let what = WEIGHTS.choose_weighted(&mut self.rng, |(_, weight)| *weight).expect("there are some").0;
            begin_operation(trace, self.number, &id, None, what, format_args!("{what}"));
            match what {
                "write" => self.write().await,
                "repeat" => self.repeat().await,
                "read" => self.read().await,
                "read the past" => self.read_past().await,
                "read all" => self.read_all().await,
                _ => self.read_audit().await,
            }
            match self.done.get(written) {
                Some((_, Done { revision, changes })) => {
                    end_operation(trace, self.number, &id, None, "set", format_args!("{changes:?} at {revision}"))
                }
                None => end_operation(trace, self.number, &id, None, "found", format_args!("done")),
            };
            // Most requests follow at once, while other nodes still lag.
            pause = Duration::from_millis(if self.rng.random_bool(0.25) { self.rng.random_range(0..400) } else { 0 });
        }
    }

    fn client(&mut self) -> Client {
        let client = self.users.client(self.number, Consistency::Session, &mut self.rng);
        self.session.iter().for_each(|session| client.seen(session).expect("a client's version is valid"));
        client
    }

    fn namespace(&mut self) -> &'static str {
        NAMESPACES.choose(&mut self.rng).expect("there are some")
    }

    fn name(&mut self) -> Name {
        (self.namespace().to_owned(), format!("{}-{}", self.number, self.rng.random_range(0..2)))
    }

    async fn write(&mut self) {
        self.begun += 1;
        let value = Some(self.begun.to_string());
        let (name, other) = (self.name(), self.name());
        let own_namespace = (format!("{}/of{}", name.0, self.number), self.number.to_string());
        let changes = match self.rng.random_range(0..10) {
            0 if self.state.contains_key(&name) => vec![(name, None)],
            1 if self.state.contains_key(&own_namespace) => vec![(own_namespace, None)],
            2 => vec![(own_namespace, value)],
            3..6 if name != other => vec![(name, value.clone()), (other, value)],
            _ => vec![(name, value)],
        };
        let (revision, time) = loop {
            match self.send(self.begun, &changes).await {
                Ok(written) => break written,
                Err(Error::Unavailable { .. } | Error::OutcomeUnknown { .. }) => sleep(Duration::from_millis(50)).await,
                Err(error) if error.slug() == Some(Slug::DifferentGroups) && changes.len() > 1 => {
                    if changes[0].0.0 == changes[1].0.0 {
                        self.users.violate(ONE_GROUP, format!("{changes:?}: {error}"));
                    }
                    return self.users.count("transactions over groups refused");
                }
                Err(error) => return self.users.violate(KEPT, format!("{changes:?} fails: {error:?}")),
            }
        };
        self.users.count(if revision.group() == GroupId::MAIN {
            "writes in group 0"
        } else {
            "writes in other groups"
        });
        self.highest = self.highest.max(revision);
        let done = Done { revision, changes };
        done.apply(&mut self.state, |_| true);
        self.users.seen().ledger.0.entry(self.number).or_default().push(done.clone());
        self.done.push((self.begun, done));
        if let Some(time) = time.filter(|_| self.rng.random_bool(0.3)) {
            self.timed = Some((time, self.done.len()));
        }
    }

    /// Returns the revision of a write, and its time if the response has that.
    async fn send(&mut self, id: u64, changes: &[(Name, Option<String>)]) -> Result<(LogId, Option<String>), Error> {
        let client = self.client().with_idempotency_key(format!("{}-{id}", self.number));
        let absent = || Error::Invalid("there is nothing to delete".to_owned());
        let (revision, time) = match changes {
            [((namespace, _), Some(text))] if namespace.contains("/of") => {
                (client.set_namespace(namespace, text, "owner").await?.now.revision, None)
            }
            [((namespace, _), None)] if namespace.contains("/of") => {
                (client.delete_namespace(namespace).await?.ok_or_else(absent)?.revision, None)
            }
            [((namespace, key), None)] => (client.delete(namespace, key).await?.ok_or_else(absent)?.revision, None),
            [((namespace, key), Some(value))] => {
                let entry = client.set(namespace, key, value, ValueType::String).await?.now;
                (entry.revision, Some(entry.updated_at))
            }
            _ => {
                let set = |((namespace, key), value): (Name, Option<String>)| TxnOp::Set {
                    namespace,
                    key,
                    value: value.unwrap_or_default(),
                    value_type: ValueType::String,
                };
                let ops = changes.iter().cloned().map(set).collect();
                (client.txn(&TxnRequest { compare: Vec::new(), ops }).await?.revision, None)
            }
        };
        self.session = client.version();
        Ok((revision.parse().expect("a write has one revision"), time))
    }

    /// Repeats an earlier write, as if its response had been lost.
    async fn repeat(&mut self) {
        let Some((id, done)) = self.done.choose(&mut self.rng).cloned() else { return };
        match self.send(id, &done.changes).await {
            Ok((revision, _)) if revision == done.revision => self.users.count("writes repeated"),
            Err(Error::Unavailable { .. } | Error::OutcomeUnknown { .. }) => {}
            other => self.users.violate(ONCE, format!("the repeat of {done:?} gives {other:?}")),
        }
    }

    /// Reads a key that it has written lately.
    async fn read(&mut self) {
        let recent =
            self.done.iter().rev().flat_map(|(_, done)| &done.changes).filter(|((_, key), _)| key.contains('-'));
        let Some((name, _)) = recent.clone().nth(*[0, 0, 1, 3, 20].choose(&mut self.rng).unwrap_or(&0)).cloned() else {
            return;
        };
        let (how, client) = match self.rng.random_range(0..4) {
            0 => ("linearizable", self.users.client(self.number, Consistency::Linearizable, &mut self.rng)),
            1 => {
                let client = self.users.client(self.number, Consistency::Session, &mut self.rng);
                client.seen(&self.highest.to_string()).expect("a revision is a version");
                ("with one version", client)
            }
            _ => ("in its session", self.client()),
        };
        let (sent, read) = (client.version(), client.get(&name.0, &name.1).await);
        let Some(found) = self.users.accept(VERSIONS, read) else { return };
        self.users.count("own writes read");
        let (found, expected) = (found.map(|entry| entry.value), self.state.get(&name));
        if found.as_ref() != expected {
            self.users
                .violate(VERSIONS, format!("a read {how} ({sent:?}) of {name:?} gives {found:?}, not {expected:?}"));
        }
    }

    /// Reads a key at the revision of any earlier write, without a session.
    async fn read_past(&mut self) {
        let Some((_, Done { revision, changes })) = self.done.choose(&mut self.rng).cloned() else { return };
        let Some(((namespace, key), expected)) = changes.into_iter().find(|((_, key), _)| key.contains('-')) else {
            return;
        };
        let client = self.users.client(self.number, Consistency::Eventual, &mut self.rng);
        let read = client.get_at(&namespace, &key, &revision.to_string()).await;
        let Some(found) = self.users.accept(VERSIONS, read).map(|found| found.map(|entry| entry.value)) else { return };
        if found != expected {
            self.users.violate(VERSIONS, format!("{namespace} {key} at {revision} is {found:?}, not {expected:?}"));
        }
    }

    async fn read_all(&mut self) {
        let (time, count) = self.timed.clone().filter(|_| self.rng.random_bool(0.5)).unzip();
        let read = read_cut(&self.client(), time, self.rng.random_range(4..40)).await;
        if let Some(cut) = self.users.accept(CAUSES, read) {
            self.users.count("reads of all namespaces");
            self.users
                .seen()
                .cuts
                .push(Cut { includes: [(self.number, count.unwrap_or(self.done.len()))].into(), ..cut });
        }
    }

    /// Reads some pages, each from another node.
    async fn read_audit(&mut self) {
        let namespace = Some(self.namespace()).filter(|_| self.rng.random_bool(0.4));
        let (mut events, mut cursor) = (Vec::new(), None);
        for _ in 0..3 {
            let pages =
                self.client().audit(namespace).expect("the name is valid").with_page_size(self.rng.random_range(1..8));
            let mut pages = match cursor {
                Some(cursor) => pages.after(cursor),
                None => pages,
            };
            let Some(Some(page)) = self.users.accept(CHAINS, pages.next_page().await) else { break };
            events.extend(page.items);
            cursor = page.cursor;
            if cursor.is_none() {
                break;
            }
        }
        self.users.seen().audits.push((namespace, events));
    }
}
