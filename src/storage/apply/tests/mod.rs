//! Tests of the actor with stores and files in memory.

mod batching;
mod company;
mod groups;
mod install;
mod nesting;
mod past;
mod recovery;
mod scrub;
mod since;
mod state;
mod trim;
mod usage;
mod views;

use bytes::Bytes;
use confman_core::base::{GroupId, LogId, RequestId, WallTime};
use confman_core::host::fake::{self, FakeHost};
use confman_core::host::{Direction, Row};
use confman_core::model::{
    Applied, Command, Condition, Content, CursorKey, Fingerprint, IdempotencyKey, Key, Namespace, Once, Op, Txn, TxnOp,
    ValueType, Write,
};

use super::{ApplyEntry, ApplyPayload, model_view, *};
use crate::keys::{ListPage, Selection, StateView, everything};

const GROUP: GroupId = GroupId(0);

fn namespace(text: &str) -> Namespace {
    Namespace::parse(text).unwrap()
}

fn key(text: &str) -> Key {
    Key::parse(text).unwrap()
}

fn set(name: &str, value: &str) -> Op {
    Op::Set { namespace: namespace("n"), key: key(name), content: Content::new(value, ValueType::String) }
}

fn delete(name: &str) -> Op {
    Op::Delete { namespace: namespace("n"), key: key(name) }
}

fn command(op: Op, stamp: u64) -> ApplyPayload {
    command_once(op, Condition::default(), stamp, None)
}

fn command_once(op: Op, condition: Condition, stamp: u64, key: Option<&str>) -> ApplyPayload {
    let request_id = RequestId::parse("r").unwrap();
    let of =
        |key| Once { key: IdempotencyKey::parse(key).unwrap(), fingerprint: Fingerprint::of_request(&op, &condition) };
    let once = key.map(|key| Box::new(of(key)));
    let write = Write { condition, once, ..op.into() };
    let command = Command { stamp: WallTime(stamp), actor: "ann".into(), request_id, write };
    ApplyPayload::Command(command.into())
}

/// Creates a log: the initial membership at index 0, then the entries of a script, which are separated by `; `: `a=1`,
/// `del a`, `blank`, `member x`, `back a 1:1` (a rollback), `bootstrap`, `ns x` (sets the description of the
/// namespace), `nsdel`, `tick`, `trim 1:4`, `txn a=1 del:b`, `quarters 4` (advances the time by four quarters of an
/// hour, with a tick each). A command may end with `once KEY`. `term 2` and `clock 50` apply to the following entries.
/// Without `clock`, the time of an entry is its index.
fn log(script: &str) -> Vec<ApplyEntry> {
    let membership = |text: &str| ApplyPayload::Membership(Bytes::copy_from_slice(text.as_bytes()));
    let mut entries = vec![ApplyEntry { id: LogId::new(0, 0), payload: membership("first") }];
    let (mut term, mut clock) = (1, None);
    for line in script.split("; ").filter(|line| !line.is_empty()) {
        let index = entries.len() as u64;
        let (line, once) = line.split_once(" once ").map_or((line, None), |(line, key)| (line, Some(key)));
        let command = |op| command_once(op, Condition::default(), clock.unwrap_or(index), once);
        let payload = match line.split_once([' ', '=']) {
            Some(("term", number)) => {
                term = number.parse().unwrap();
                continue;
            }
            Some(("clock", number)) => {
                clock = Some(number.parse().unwrap());
                continue;
            }
            Some(("quarters", number)) => {
                for _ in 0..number.parse().unwrap() {
                    let now = clock.insert(clock.unwrap_or(index) + 15 * 60_000);
                    let id = LogId::new(term, entries.len() as u64);
                    let payload = command_once(Op::Tick, Condition::default(), *now, None);
                    entries.push(ApplyEntry { id, payload });
                }
                continue;
            }
            None if line == "tick" => command(Op::Tick),
            Some(("trim", floor)) => command(Op::Trim { floor: floor.parse().unwrap() }),
            None if line == "blank" => ApplyPayload::Blank,
            None if line == "bootstrap" => command(Op::Bootstrap { cursor_key: CursorKey([index as u8; 32]) }),
            None if line == "nsdel" => command(Op::DeleteNamespace { namespace: namespace("n") }),
            Some(("ns", text)) => {
                let (namespace, description) = (namespace("n"), text.to_owned());
                command(Op::SetNamespace { namespace, description, owner: "bob".into() })
            }
            Some(("member", text)) => membership(text),
            Some(("txn", words)) => command(Op::Txn(txn(words))),
            Some(("del", name)) => command(delete(name)),
            Some(("back", text)) => {
                let (name, revision) = text.split_once(' ').unwrap();
                let (namespace, key, revision) = (namespace("n"), key(name), revision.parse().unwrap());
                command(Op::Rollback { namespace, key, revision })
            }
            Some((name, value)) => command(set(name, value)),
            None => panic!("{line}?"),
        };
        entries.push(ApplyEntry { id: LogId::new(term, index), payload });
    }
    entries
}

fn txn(words: &str) -> Txn {
    let op = |word: &str| match word.split_once([':', '=']).unwrap() {
        ("del", name) => TxnOp::Delete { namespace: namespace("n"), key: key(name) },
        (name, value) => {
            TxnOp::Set { namespace: namespace("n"), key: key(name), content: Content::new(value, ValueType::String) }
        }
    };
    Txn::new(Vec::new(), words.split(' ').map(op).collect()).unwrap()
}

async fn start(host: &FakeHost) -> ApplyHandle {
    ApplyHandle::start(&host.host, GROUP, ApplySettings::OF_TESTS, Default::default()).await.unwrap()
}

/// Starts an actor and applies a log, in batches of `batch` entries.
async fn applied(host: &FakeHost, script: &str, batch: usize) -> ApplyHandle {
    let apply = start(host).await;
    apply_all(&apply, &log(script), batch).await;
    apply
}

async fn apply_all(apply: &ApplyHandle, entries: &[ApplyEntry], batch: usize) -> Vec<Applied> {
    let mut answers = Vec::new();
    for batch in entries.chunks(batch) {
        answers.extend(apply.apply_batch(batch.to_vec()).await.unwrap());
    }
    answers
}

/// All rows of the current store.
fn rows(apply: &ApplyHandle) -> Vec<Row> {
    apply.view().raw().scan(&everything(), usize::MAX, Direction::Forward).unwrap()
}

/// The state hash of the current store, computed from its rows.
fn recomputed_hash(apply: &ApplyHandle) -> u128 {
    let is_hashed = |key: &[u8]| key[0] != crate::keys::Space::Meta as u8;
    rows(apply).iter().filter(|(key, _)| is_hashed(key)).fold(0, |sum, (k, v)| sum.wrapping_add(row_hash(k, v)))
}

async fn store_names(host: &FakeHost) -> Vec<String> {
    host.host.stores.list().await.unwrap()
}

/// Changes a row directly in the store.
fn tamper(host: &FakeHost, store: &str, key: Bytes, value: Option<Bytes>) {
    host.stores.rot(store, key, value);
}
