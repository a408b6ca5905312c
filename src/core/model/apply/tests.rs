//! Runs scripts against a state in memory. `check` runs a script and prints the effects of each command.

mod api_keys;
mod conditions;
mod log;
mod once;
mod quotas;
mod reviews;
mod state;
mod txn;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fmt::Write as _;
use std::sync::Arc;

use expect_test::{Expect, expect};

use self::state::State;
use super::*;
use crate::base::{Level, LogIndex, RequestId};
use crate::model::testing::labels;
use crate::model::{CHAIN_START, Compare, Condition, Fingerprint, Labels, Once, Revisions, ValueType, Write};

fn show(at: LogId, effects: &Effects) -> String {
    let mut out = String::new();
    match &effects.outcome {
        Outcome::Set { entry, created } if effects.revision != at => {
            write!(out, "Set({:?}, created: {created})", entry.content.value).unwrap();
        }
        Outcome::Set { created, .. } => write!(out, "Set(created: {created})").unwrap(),
        Outcome::NamespaceSet { created, .. } => write!(out, "NamespaceSet(created: {created})").unwrap(),
        Outcome::PreconditionFailed { current } => {
            let current = current.map_or("absent".to_owned(), |current| current.to_string());
            write!(out, "PreconditionFailed({current})").unwrap();
        }
        Outcome::CompareFailed { failed } => {
            write!(out, "CompareFailed").unwrap();
            for FailedCompare { n, current } in failed {
                write!(out, " {n}:{}", current.map_or("absent".to_owned(), |current| current.to_string())).unwrap();
            }
        }
        Outcome::Txn { results } => write!(out, "Txn{results:?}").unwrap(),
        other => write!(out, "{other:?}").unwrap(),
    }
    if effects.revision != at {
        write!(out, " as at {}", effects.revision).unwrap();
    }
    for change in &effects.changes {
        match change {
            Change::Registry(_) | Change::Sweep => unreachable!("these stories have one group"),
            Change::Resource(_) | Change::DeleteResource(_) => unreachable!("these stories have no resources"),
            Change::Key { state: KeyState::Live(e), replaces, .. } => {
                write!(
                    out,
                    "\n  {}/-/{}={} v{} @{} created {} updated {} by {}",
                    e.namespace,
                    e.key,
                    e.content.value,
                    e.version,
                    e.revision,
                    e.created_at.0,
                    e.updated_at.0,
                    e.updated_by
                )
                .unwrap();
                let labels = e.content.labels.iter().flat_map(Labels::iter);
                labels.for_each(|(name, value)| write!(out, " {name}:{value}").unwrap());
                replaces.iter().for_each(|r| write!(out, " replaces {r}").unwrap());
            }
            Change::Key { state: KeyState::Deleted(t), replaces, .. } => {
                write!(out, "\n  {}/-/{} gone @{} by {}", t.namespace, t.key, t.revision, t.deleted_by).unwrap();
                replaces.iter().for_each(|r| write!(out, " replaces {r}").unwrap());
            }
            Change::Namespace { record, replaces } => {
                match record {
                    NamespaceRecord::Live(row) => write!(
                        out,
                        "\n  namespace {} {:?} of {} @{} created {} entries {}",
                        row.path, row.description, row.owner, row.revision, row.created_at.0, row.entries
                    )
                    .unwrap(),
                    NamespaceRecord::Deleted { path, revision } => {
                        write!(out, "\n  namespace {path} gone @{revision}").unwrap();
                    }
                }
                replaces.iter().for_each(|r| write!(out, " replaces {r}").unwrap());
            }
            Change::Term { first, term } => write!(out, "\n  term {term} from {first}").unwrap(),
            Change::CursorKey(_) => write!(out, "\n  cursor key").unwrap(),
            Change::Quota(quota) => write!(out, "\n  {quota:?}").unwrap(),
            Change::DeleteQuota(prefix) => write!(out, "\n  no quota of {prefix}").unwrap(),
            Change::Level { level, by } => write!(out, "\n  format level {level} by {by}").unwrap(),
            Change::Receipt { principal, key, receipt } => {
                write!(
                    out,
                    "\n  receipt {} of {principal} @{} since {}",
                    key.as_str(),
                    receipt.revision,
                    receipt.since.0
                )
                .unwrap();
            }
            Change::ApiKey(k) => write!(out, "\n  API key {} of {}: {}", k.name, k.principal, k.grants).unwrap(),
            Change::RevokeApiKey(name) => write!(out, "\n  no API key {name}").unwrap(),
            Change::Trim { floor } => write!(out, "\n  floor {floor}").unwrap(),
            Change::Forget(place) => {
                write!(out, "\n  forget {} of {} since {}", place.key.as_str(), place.principal, place.since.0)
                    .unwrap();
            }
        }
    }
    for event in &effects.events {
        let key = event.key.as_ref().map(|key| format!("/-/{key}")).unwrap_or_default();
        let namespace = event.namespace.as_ref().map_or("-", Namespace::as_str);
        write!(out, "\n  audit {} {} {namespace}{key} by {}", event.id, event.action, event.actor).unwrap();
        write!(out, " {}->{}", event.old_digest.is_some(), event.new_digest.is_some()).unwrap();
        event.old_revision.iter().for_each(|r| write!(out, " old @{r}").unwrap());
    }
    out
}

/// The commands are separated by `; `:
///
/// - `a=1` sets key a, optionally with `labels x:y`, `del a` deletes it, `back a 1:0` rolls it back.
/// - `ns describe x` and `ns del` change the namespace.
/// - `txn a@1:0 b@absent a=1 del:b m/c=1` is a transaction.
/// - `blank`, `tick`, `trim 1:4`, `level 2` and `bootstrap` are entries of the leader.
/// - `term 3`, `clock 50` (the time stamps from here on) and `by bob` apply to all following commands.
/// - `quarters 4` lets this many quarters of an hour pass, with a tick in each.
///
/// The namespace is `n`, unless a transaction names another. A command may end with `if-match 1:0,1:1`, `if-none *` and
/// `once KEY`.
fn check(script: &str, expected: Expect) {
    let mut state = State::default();
    let (mut term, mut index, mut clock, mut actor) = (1, 0, 10, "ann".to_owned());
    let mut out = String::new();
    let namespace = Namespace::parse("n").unwrap();
    for line in script.split("; ") {
        let at = LogId::new(term, index);
        let key = |name: &str| Key::parse(name).unwrap();
        let op = if let Some(number) = line.strip_prefix("term ") {
            term = number.parse().unwrap();
            continue;
        } else if let Some(number) = line.strip_prefix("clock ") {
            clock = number.parse().unwrap();
            continue;
        } else if let Some(number) = line.strip_prefix("quarters ") {
            for _ in 0..number.parse().unwrap() {
                clock += 15 * 60_000;
                let request_id = RequestId::parse("r").unwrap();
                let command =
                    Command { stamp: WallTime(clock), actor: String::new(), request_id, write: Op::Tick.into() };
                let Ok(effects) = apply(&state, LogId::new(term, index), &command);
                state.take(LogId::new(term, index), effects);
                index += 1;
            }
            continue;
        } else if let Some(name) = line.strip_prefix("by ") {
            actor = name.to_owned();
            continue;
        } else if line == "blank" {
            None
        } else if line == "tick" {
            Some(Op::Tick)
        } else if let Some(floor) = line.strip_prefix("trim ") {
            Some(Op::Trim { floor: floor.parse().unwrap() })
        } else if let Some(level) = line.strip_prefix("level ") {
            Some(Op::RaiseLevel { level: Level(level.parse().unwrap()), by: "0.2.0".to_owned() })
        } else if line == "bootstrap" {
            Some(Op::Bootstrap { cursor_key: CursorKey([index as u8; 32]) })
        } else if let Some(text) = line.strip_prefix("ns describe ").map(|text| text.split(' ').next().unwrap()) {
            let (namespace, description) = (namespace.clone(), text.to_owned());
            Some(Op::SetNamespace { namespace, description, owner: "bob".into() })
        } else if line.starts_with("ns del") {
            Some(Op::DeleteNamespace { namespace: namespace.clone() })
        } else if let Some(words) = line.strip_prefix("txn ") {
            Some(Op::Txn(txn(words.split(" once ").next().unwrap())))
        } else if let Some(name) = line.strip_prefix("del ") {
            Some(Op::Delete { namespace: namespace.clone(), key: key(name.split(' ').next().unwrap()) })
        } else if let Some((name, revision)) = line.strip_prefix("back ").and_then(|rest| rest.split_once(' ')) {
            let revision = revision.split(' ').next().unwrap().parse().unwrap();
            let namespace = namespace.clone();
            Some(Op::Rollback { namespace, key: key(name), revision })
        } else {
            let (name, value) = line.split(' ').next().unwrap().split_once('=').unwrap();
            let (namespace, key, value) = (namespace.clone(), key(name), value.to_owned());
            let mut content = Content::new(value, ValueType::String);
            content.labels = line.split_once(" labels ").map(|(_, pairs)| {
                let pairs = pairs.split(' ').next().unwrap().split(',').filter_map(|pair| pair.split_once(':'));
                labels(&pairs.collect::<Vec<_>>())
            });
            Some(Op::Set { namespace, key, content })
        };
        let revisions = |word: &str| {
            let text = line.split_once(word)?.1.split(' ').next()?;
            let one_of = || Revisions::OneOf(text.split(',').map(|revision| revision.parse().unwrap()).collect());
            Some(if text == "*" { Revisions::Any } else { one_of() })
        };
        let condition = Condition { if_match: revisions(" if-match "), if_none_match: revisions(" if-none ") };
        let effects = match op {
            None => apply_unchanged(&state, at),
            Some(op) => {
                let request_id = RequestId::parse("r").unwrap();
                let once = line.split_once(" once ").map(|(_, key)| once(&op, &condition, key));
                let write = Write { condition, once, ..op.into() };
                let Ok(effects) =
                    apply(&state, at, &Command { stamp: WallTime(clock), actor: actor.clone(), request_id, write });
                effects
            }
        };
        writeln!(out, "{line}: {}", show(at, &effects)).unwrap();
        state.take(at, effects);
        index += 1;
    }
    expected.assert_eq(&out);
}

fn once(op: &Op, condition: &Condition, key: &str) -> Box<Once> {
    Box::new(Once { key: IdempotencyKey::parse(key).unwrap(), fingerprint: Fingerprint::of_request(op, condition) })
}

fn txn(words: &str) -> Txn {
    let name = |text: &str| {
        let (namespace, key) = text.rsplit_once('/').unwrap_or(("n", text));
        (Namespace::parse(namespace).unwrap(), Key::parse(key).unwrap())
    };
    let (mut compare, mut ops) = (Vec::new(), Vec::new());
    for word in words.split(' ') {
        if let Some((at, revision)) = word.split_once('@') {
            let (namespace, key) = name(at);
            compare.push(Compare { namespace, key, revision: revision.parse().ok() });
        } else if let Some(at) = word.strip_prefix("del:") {
            let (namespace, key) = name(at);
            ops.push(TxnOp::Delete { namespace, key });
        } else {
            let (at, value) = word.split_once('=').unwrap();
            let ((namespace, key), value) = (name(at), value.to_owned());
            ops.push(TxnOp::Set { namespace, key, content: Content::new(value, ValueType::String) });
        }
    }
    Txn::new(compare, ops).unwrap()
}

#[test]
fn a_key_is_created_changed_deleted_and_created_again() {
    check(
        "a=1; clock 20; by bob; a=2; a=2; del a; clock 30; a=3",
        expect![[r#"
        a=1: Set(created: true)
          term 1 from 0
          namespace n "" of ann @1:0 created 10 entries 1
          n/-/a=1 v1 @1:0 created 10 updated 10 by ann
          audit 1:0:0 namespace.set n by ann false->true
          audit 1:0:1 config.set n/-/a by ann false->true
        a=2: Set(created: false)
          n/-/a=2 v2 @1:1 created 10 updated 20 by bob replaces 1:0
          audit 1:1:0 config.set n/-/a by bob true->true old @1:0
        a=2: Set(created: false)
          n/-/a=2 v3 @1:2 created 10 updated 20 by bob replaces 1:1
          audit 1:2:0 config.set n/-/a by bob true->true old @1:1
        del a: Deleted
          namespace n "" of ann @1:0 created 10 entries 0
          n/-/a gone @1:3 by bob replaces 1:2
          audit 1:3:0 config.delete n/-/a by bob true->false old @1:2
        a=3: Set(created: true)
          namespace n "" of ann @1:0 created 10 entries 1
          n/-/a=3 v1 @1:4 created 30 updated 30 by bob replaces 1:3
          audit 1:4:0 config.set n/-/a by bob false->true
    "#]],
    );
}

#[test]
fn labels_stay_until_a_write_names_others() {
    check(
        "a=1 labels env:prod,team:x; a=2 once k; a=3 labels env:test; a=2 once k; a=4 labels -; a=5; back a 1:0; back a 1:5",
        expect![[r#"
            a=1 labels env:prod,team:x: Set(created: true)
              term 1 from 0
              namespace n "" of ann @1:0 created 10 entries 1
              n/-/a=1 v1 @1:0 created 10 updated 10 by ann env:prod team:x
              audit 1:0:0 namespace.set n by ann false->true
              audit 1:0:1 config.set n/-/a by ann false->true
            a=2 once k: Set(created: false)
              receipt k of ann @1:1 since 10
              n/-/a=2 v2 @1:1 created 10 updated 10 by ann env:prod team:x replaces 1:0
              audit 1:1:0 config.set n/-/a by ann true->true old @1:0
            a=3 labels env:test: Set(created: false)
              n/-/a=3 v3 @1:2 created 10 updated 10 by ann env:test replaces 1:1
              audit 1:2:0 config.set n/-/a by ann true->true old @1:1
            a=2 once k: Set("2", created: false) as at 1:1
            a=4 labels -: Set(created: false)
              n/-/a=4 v4 @1:4 created 10 updated 10 by ann replaces 1:2
              audit 1:4:0 config.set n/-/a by ann true->true old @1:2
            a=5: Set(created: false)
              n/-/a=5 v5 @1:5 created 10 updated 10 by ann replaces 1:4
              audit 1:5:0 config.set n/-/a by ann true->true old @1:4
            back a 1:0: Set(created: false)
              n/-/a=1 v6 @1:6 created 10 updated 10 by ann env:prod team:x replaces 1:5
              audit 1:6:0 config.set n/-/a by ann true->true old @1:5
            back a 1:5: Set(created: false)
              n/-/a=5 v7 @1:7 created 10 updated 10 by ann replaces 1:6
              audit 1:7:0 config.set n/-/a by ann true->true old @1:6
        "#]],
    );
}

#[test]
fn the_format_level_rises_once_and_never_falls() {
    check(
        "level 2; level 2; level 1",
        expect![[r#"
        level 2: None
          term 1 from 0
          format level 2 by 0.2.0
        level 2: None
        level 1: None
    "#]],
    );
}

#[test]
fn deleting_an_absent_entry_changes_nothing() {
    check(
        "del a; a=1; del b; del a; del a",
        expect![[r#"
        del a: Absent
          term 1 from 0
        a=1: Set(created: true)
          namespace n "" of ann @1:1 created 10 entries 1
          n/-/a=1 v1 @1:1 created 10 updated 10 by ann
          audit 1:1:0 namespace.set n by ann false->true
          audit 1:1:1 config.set n/-/a by ann false->true
        del b: Absent
        del a: Deleted
          namespace n "" of ann @1:1 created 10 entries 0
          n/-/a gone @1:3 by ann replaces 1:1
          audit 1:3:0 config.delete n/-/a by ann true->false old @1:1
        del a: Absent
    "#]],
    );
}

#[test]
fn a_rollback_restores_the_state_of_a_revision() {
    check(
        "a=1; a=2; del a; clock 20; by bob; back a 1:0; back a 1:3; back a 1:2; back a 1:2; back a 2:1; back b 1:0; back a 1:9",
        expect![[r#"
            a=1: Set(created: true)
              term 1 from 0
              namespace n "" of ann @1:0 created 10 entries 1
              n/-/a=1 v1 @1:0 created 10 updated 10 by ann
              audit 1:0:0 namespace.set n by ann false->true
              audit 1:0:1 config.set n/-/a by ann false->true
            a=2: Set(created: false)
              n/-/a=2 v2 @1:1 created 10 updated 10 by ann replaces 1:0
              audit 1:1:0 config.set n/-/a by ann true->true old @1:0
            del a: Deleted
              namespace n "" of ann @1:0 created 10 entries 0
              n/-/a gone @1:2 by ann replaces 1:1
              audit 1:2:0 config.delete n/-/a by ann true->false old @1:1
            back a 1:0: Set(created: true)
              namespace n "" of ann @1:0 created 10 entries 1
              n/-/a=1 v1 @1:3 created 20 updated 20 by bob replaces 1:2
              audit 1:3:0 config.set n/-/a by bob false->true
            back a 1:3: Set(created: false)
              n/-/a=1 v2 @1:4 created 20 updated 20 by bob replaces 1:3
              audit 1:4:0 config.set n/-/a by bob true->true old @1:3
            back a 1:2: Deleted
              namespace n "" of ann @1:0 created 10 entries 0
              n/-/a gone @1:5 by bob replaces 1:4
              audit 1:5:0 config.delete n/-/a by bob true->false old @1:4
            back a 1:2: Absent
            back a 2:1: NoSuchRevision
            back b 1:0: NoSuchRevision
            back a 1:9: NoSuchRevision
        "#]],
    );
}

#[test]
fn a_namespace_counts_its_entries_and_is_only_deleted_when_empty() {
    check(
        "ns del; ns describe x; ns del; ns del; a=1; b=1; ns describe y; ns del; del a; ns del; del b; ns del",
        expect![[r#"
            ns del: Absent
              term 1 from 0
            ns describe x: NamespaceSet(created: true)
              namespace n "x" of bob @1:1 created 10 entries 0
              audit 1:1:0 namespace.set n by ann false->true
            ns del: Deleted
              namespace n gone @1:2 replaces 1:1
              audit 1:2:0 namespace.delete n by ann true->false old @1:1
            ns del: Absent
            a=1: Set(created: true)
              namespace n "" of ann @1:4 created 10 entries 1 replaces 1:2
              n/-/a=1 v1 @1:4 created 10 updated 10 by ann
              audit 1:4:0 namespace.set n by ann false->true
              audit 1:4:1 config.set n/-/a by ann false->true
            b=1: Set(created: true)
              namespace n "" of ann @1:4 created 10 entries 2
              n/-/b=1 v1 @1:5 created 10 updated 10 by ann
              audit 1:5:0 config.set n/-/b by ann false->true
            ns describe y: NamespaceSet(created: false)
              namespace n "y" of bob @1:6 created 10 entries 2 replaces 1:4
              audit 1:6:0 namespace.set n by ann true->true old @1:4
            ns del: NamespaceNotEmpty
            del a: Deleted
              namespace n "y" of bob @1:6 created 10 entries 1
              n/-/a gone @1:8 by ann replaces 1:4
              audit 1:8:0 config.delete n/-/a by ann true->false old @1:4
            ns del: NamespaceNotEmpty
            del b: Deleted
              namespace n "y" of bob @1:6 created 10 entries 0
              n/-/b gone @1:10 by ann replaces 1:5
              audit 1:10:0 config.delete n/-/b by ann true->false old @1:5
            ns del: Deleted
              namespace n gone @1:11 replaces 1:6
              audit 1:11:0 namespace.delete n by ann true->false old @1:6
        "#]],
    );
}
