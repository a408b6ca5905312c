use std::fmt::Write as _;

use expect_test::{Expect, expect};
use proptest::prelude::*;

use super::State;
use crate::base::{LogId, RequestId, WallTime};
use crate::model::{
    Command, Content, Fingerprint, IdempotencyKey, Key, Limits, Namespace, Once, Op, Outcome, Txn, TxnOp, ValueType,
    View, Write, apply,
};

fn namespace(text: &str) -> Namespace {
    Namespace::parse(text).unwrap()
}

/// - `quota a 2 10` allows two entries and ten bytes, `-` is no maximum, `free a` deletes the quota.
/// - `a/b/k=xyz` sets an entry, `del a/b/k` deletes it, `txn a/x=1 del:b/x` does both.
fn op(line: &str) -> Op {
    let entry = |path: &str| {
        let (namespace_of, key) = path.rsplit_once('/').unwrap();
        (namespace(namespace_of), Key::parse(key).unwrap())
    };
    let change = |word: &str| match word.split_once('=') {
        Some((path, value)) => {
            let (namespace, key) = entry(path);
            TxnOp::Set { namespace, key, content: Content::new(value, ValueType::String) }
        }
        None => {
            let (namespace, key) = entry(word.trim_start_matches("del:"));
            TxnOp::Delete { namespace, key }
        }
    };
    let words: Vec<&str> = line.split(' ').collect();
    match words[..] {
        ["quota", prefix, entries, bytes] => {
            let limits = Limits { entries: entries.parse().ok(), bytes: bytes.parse().ok() };
            Op::SetQuota { prefix: namespace(prefix), limits }
        }
        ["free", prefix] => Op::DeleteQuota { prefix: namespace(prefix) },
        ["txn", ..] => Op::Txn(Txn::new(Vec::new(), words[1..].iter().map(|word| change(word)).collect()).unwrap()),
        ["del", path] => {
            let (namespace, key) = entry(path);
            Op::Delete { namespace, key }
        }
        _ => match change(line) {
            TxnOp::Set { namespace, key, content } => Op::Set { namespace, key, content },
            TxnOp::Delete { .. } => panic!("{line}"),
        },
    }
}

struct World {
    state: State,
    index: u64,
}

impl World {
    fn new() -> World {
        World { state: State::default(), index: 0 }
    }

    /// Every quota counts what there is, and a command that was refused has changed nothing.
    fn apply(&mut self, write: Write) -> Outcome {
        let before = (self.state.keys.clone(), self.state.namespaces.clone(), self.state.audit_head);
        let request_id = RequestId::parse("r").unwrap();
        let command = Command { stamp: WallTime(10), actor: "ann".to_owned(), request_id, write };
        let at = LogId::new(1, self.index);
        let Ok(effects) = apply(&self.state, at, &command);
        let outcome = self.state.take(at, effects);
        self.index += 1;
        for quota in self.state.quotas.values() {
            assert_eq!(Ok(quota.used), self.state.usage(&quota.prefix), "{}", quota.prefix);
        }
        if matches!(outcome, Outcome::QuotaExceeded { .. }) {
            assert!(before == (self.state.keys.clone(), self.state.namespaces.clone(), self.state.audit_head));
        }
        outcome
    }
}

fn check(script: &str, expected: Expect) {
    let (mut world, mut out) = (World::new(), String::new());
    for line in script.split("; ") {
        let outcome = match world.apply(op(line).into()) {
            Outcome::QuotaExceeded { prefix, limits } => format!("exceeds the quota of {prefix}: {limits}"),
            Outcome::QuotaSet(quota) => format!("{} entries, {} bytes", quota.used.entries, quota.used.bytes),
            Outcome::Set { .. } | Outcome::Txn { .. } => "written".to_owned(),
            other => format!("{other:?}"),
        };
        let _ = writeln!(out, "{line}: {outcome}");
    }
    expected.assert_eq(&out);
}

#[test]
fn a_quota_covers_its_namespace_and_all_below_it() {
    check(
        "a/b/k=123; ab/k=1; quota a 2 8; a/k=12345; a/k=1234; a/c/k=1; ab/c/k=1; free a; free a; a/c/k=1; quota a 9 9",
        expect![[r#"
            a/b/k=123: written
            ab/k=1: written
            quota a 2 8: 1 entries, 3 bytes
            a/k=12345: written
            a/k=1234: written
            a/c/k=1: exceeds the quota of a: 2 entries
            ab/c/k=1: written
            free a: Deleted
            free a: Absent
            a/c/k=1: written
            quota a 9 9: 3 entries, 8 bytes
        "#]],
    );
}

#[test]
fn what_frees_room_is_always_allowed() {
    check(
        "a/k=12345; a/l=12345; quota a 1 4; a/k=123456; a/k=1234; a/m=1; del a/k; a/l=123; a/k=1; txn del:a/l a/k=1; \
         quota a - 4; a/l=123; a/m=1; quota a - -",
        expect![[r#"
            a/k=12345: written
            a/l=12345: written
            quota a 1 4: 2 entries, 10 bytes
            a/k=123456: exceeds the quota of a: 4 bytes
            a/k=1234: written
            a/m=1: exceeds the quota of a: 1 entry and 4 bytes
            del a/k: Deleted
            a/l=123: written
            a/k=1: exceeds the quota of a: 1 entry
            txn del:a/l a/k=1: written
            quota a - 4: 1 entries, 1 bytes
            a/l=123: written
            a/m=1: exceeds the quota of a: 4 bytes
            quota a - -: 2 entries, 4 bytes
        "#]],
    );
}

#[test]
fn a_transaction_counts_as_a_whole() {
    check(
        "quota a 2 -; quota a/b 1 -; txn a/k=1 a/b/k=1; txn a/l=1 del:a/k; txn a/b/l=1 b/k=1; txn a/b/l=1 del:a/b/k",
        expect![[r#"
            quota a 2 -: 0 entries, 0 bytes
            quota a/b 1 -: 0 entries, 0 bytes
            txn a/k=1 a/b/k=1: written
            txn a/l=1 del:a/k: written
            txn a/b/l=1 b/k=1: exceeds the quota of a/b: 1 entry
            txn a/b/l=1 del:a/b/k: written
        "#]],
    );
}

/// The first attempt may arrive after its repeat was refused, and after there is room.
#[test]
fn a_refused_write_stays_refused() {
    let mut world = World::new();
    world.apply(op("quota a 0 -").into());
    let set = |key: &str| {
        let op = op("a/k=1");
        let fingerprint = Fingerprint::of_request(&op, &Default::default());
        Write { once: Some(Box::new(Once { key: IdempotencyKey::parse(key).unwrap(), fingerprint })), ..op.into() }
    };
    assert!(matches!(world.apply(set("x")), Outcome::QuotaExceeded { .. }));
    world.apply(op("quota a 1 -").into());
    assert!(matches!(world.apply(set("x")), Outcome::QuotaExceeded { .. }));
    assert!(matches!(world.apply(set("y")), Outcome::Set { .. }));
}

proptest! {
    /// [`World::apply`] checks each step.
    #[test]
    fn usage_is_always_exact(lines in proptest::collection::vec(
        "quota (a|a/b|b) [0-3-] [0-9-]|free (a|a/b|b)|(a|a/b|a/b/c|b)/[kl]=x{0,5}|del (a|a/b|a/b/c|b)/[kl]|txn (a|a/b)/k=x{0,5} del:(a|b)/l",
        1..40,
    )) {
        let mut world = World::new();
        lines.iter().for_each(|line| drop(world.apply(op(line).into())));
    }
}
