//! The history that remains above its floor, and what is removed below it.

use std::collections::BTreeMap;

use confman_core::base::LogIndex;
use confman_core::model::{Entry, KeyState, NamespaceRecord, NamespaceState, Outcome};
use expect_test::expect;
use proptest::prelude::*;

use super::batching::{everything_listed, logs, namespaces_listed, run, untrimmed};
use super::*;
use crate::keys::{Detail, Scope, Space, changes, history, namespace_history};

fn rows_of(view: &StateView, space: Space) -> Vec<Row> {
    view.raw().scan(&space.range(GROUP), usize::MAX, Direction::Forward).unwrap()
}

/// The keys of the changes after the floor, in order.
fn changed(view: &StateView, floor: LogIndex) -> Vec<(LogIndex, Namespace, Key)> {
    let rows = rows_of(view, Space::Changes).into_iter().map(|(row_key, row)| {
        let ((index, _), (namespace, key)) =
            (changes::decode_key(GROUP, &row_key).unwrap(), changes::decode(&row).unwrap());
        (index, namespace, key)
    });
    rows.filter(|(index, ..)| *index > floor).collect()
}

/// The states of a key from the floor on, newest first.
fn kept(view: &StateView, namespace: &Namespace, key: &Key, floor: LogIndex) -> Vec<KeyState> {
    let mut states = view.read_history(namespace, key, None, 999, usize::MAX).unwrap().states;
    let oldest = states.iter().position(|state| state.revision().index <= floor);
    states.truncate(oldest.map_or(states.len(), |oldest| oldest + 1));
    states.retain(|state| state.revision().index > floor || matches!(state, KeyState::Live(_)));
    states
}

/// The settings of all namespaces at an index.
fn settings(view: &StateView, at: LogIndex, limit: usize) -> Vec<NamespaceState> {
    namespaces_listed(view, at, limit).into_iter().map(|row| NamespaceState { entries: 0, ..row }).collect()
}

/// All entries and the settings of all namespaces, as they were read when their index was the last one.
type Moment = (BTreeMap<(Namespace, Key), Entry>, Vec<NamespaceState>);

/// Checks that all reads from the floor on return the same. There is a moment for each index.
fn check_equal_reads(view: &StateView, twin: &StateView, moments: &[Moment], limit: usize) {
    let floor = view.floor().map_or(LogIndex(0), |floor| floor.index);
    for (index, (entries, namespaces)) in (0..).map(LogIndex).zip(moments).skip(floor.0 as usize) {
        assert_eq!(everything_listed(view, Some(index), limit), *entries, "entries at {index}");
        assert_eq!(settings(view, index, limit), *namespaces, "namespaces at {index}");
        for name in ["m", "n"].map(namespace) {
            let differ = |view: &StateView| view.read_diff(&name, (floor, index), None, 999, usize::MAX).unwrap();
            assert_eq!(differ(view), differ(twin), "differences from {floor} to {index}");
        }
        for ((namespace, key), entry) in entries {
            let state = view.read_key_state_at(namespace, key, index).unwrap();
            assert_eq!(state.and_then(KeyState::live).as_ref(), Some(entry));
        }
    }
    assert_eq!(everything_listed(view, None, limit), everything_listed(twin, None, limit));
    assert_eq!(changed(view, floor), changed(twin, floor));
    let watched = |view: &StateView| view.read_changed_since(floor, &|_, _| true, usize::MAX).unwrap();
    assert_eq!(watched(view), watched(twin));
    for (_, namespace, key) in changed(twin, LogIndex(0)) {
        let history = view.read_history(&namespace, &key, None, 999, usize::MAX).unwrap().states;
        assert_eq!(history, kept(twin, &namespace, &key, floor), "history of {namespace} {key}");
    }
    assert_eq!(view.audit_head(), twin.audit_head());
}

/// Checks that below the floor there are only the states that were current at the floor.
fn is_trimmed(view: &StateView) {
    let floor = view.floor().unwrap().index;
    assert!(changes_are_behind(view, floor));
    let mut seen = std::collections::BTreeSet::new();
    for (row_key, row) in rows_of(view, Space::History) {
        let (namespace, key, index) = history::decode_key(GROUP, &row_key).unwrap();
        let state = history::decode_state(namespace.clone(), key.clone(), &row).unwrap();
        let is_at_floor = matches!(state, KeyState::Live(_)) && seen.insert((namespace, key));
        assert!(index > floor || is_at_floor, "{row_key:?}");
    }
    let mut seen = std::collections::BTreeSet::new();
    for (row_key, row) in rows_of(view, Space::NamespaceHistory) {
        let (namespace, index) = namespace_history::decode_key(GROUP, &row_key).unwrap();
        let record = namespace_history::decode(namespace.clone(), &row).unwrap();
        assert!(index > floor || matches!(record, NamespaceRecord::Live(_)) && seen.insert(namespace));
    }
    if view.applied().is_some_and(|applied| applied.index.0 <= floor.0 + 1) {
        assert_eq!(view.history_bytes(), 0);
    }
}

fn changes_are_behind(view: &StateView, floor: LogIndex) -> bool {
    rows_of(view, Space::Changes).iter().all(|(key, _)| changes::decode_key(GROUP, key).unwrap().0 > floor)
}

fn is_trim(entry: &ApplyEntry) -> bool {
    matches!(&entry.payload, ApplyPayload::Command(command) if matches!(command.write.op, Op::Trim { .. }))
}

fn trim_to(floor: LogId, at: LogId) -> ApplyEntry {
    ApplyEntry { id: at, payload: command(Op::Trim { floor }, 0) }
}

/// Trims until nothing below this floor is left. Returns the number of commands.
async fn trim(apply: &ApplyHandle, floor: LogId) -> usize {
    for steps in 1.. {
        let applied = apply.status().applied.unwrap();
        apply.apply_batch(vec![trim_to(floor, LogId { index: applied.index.next(), ..applied })]).await.unwrap();
        if !apply.view().summary().is_trimming() {
            return steps;
        }
    }
    unreachable!()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(ProptestConfig::default().cases / 4))]

    #[test]
    fn the_index_of_an_entry_never_falls(entries in logs()) {
        run(async {
            let host = fake::host();
            let apply = start(&host).await;
            let entries = untrimmed(entries);
            apply_all(&apply, &entries, 9).await;
            check_indexes_while_trimming(&apply, &entries).await;
        });
    }

    /// Compares with a second actor that trims nothing, before and after each step of the trimming.
    #[test]
    fn trimming_does_not_change_reads_from_the_floor_on(entries in logs(), limit in 1..5usize) {
        run(async {
            let (host, twin_host) = (fake::host(), fake::host());
            let (apply, twin) = (start(&host).await, start(&twin_host).await);
            let mut moments = Vec::new();
            for (n, entry) in entries.iter().enumerate() {
                let answers = apply_all(&apply, std::slice::from_ref(entry), 1).await;
                assert_eq!(answers, apply_all(&twin, &untrimmed(vec![entry.clone()]), 1).await);
                let (view, whole) = (apply.view(), twin.view());
                moments.push((everything_listed(&whole, None, 999), settings(&whole, entry.id.index, 999)));
                let is_before_step = view.summary().is_trimming() && entries.get(n + 1).is_some_and(is_trim);
                if is_trim(entry) || is_before_step {
                    check_equal_reads(&view, &whole, &moments, limit);
                }
            }
            check_equal_reads(&apply.view(), &twin.view(), &moments, limit);
            let last = apply.status().applied.unwrap();
            let before = apply.view().floor();
            trim(&apply, LogId::default()).await;
            is_trimmed_if_any(&apply.view());
            assert_eq!(apply.view().floor().max(before), apply.view().floor());
            trim(&apply, last).await;
            assert_eq!(apply.view().floor(), Some(last));
            is_trimmed(&apply.view());
            assert_eq!(apply.status().state_hash, recomputed_hash(&apply));
        });
    }
}

/// The floor rises through each entry.
async fn check_indexes_while_trimming(apply: &ApplyHandle, entries: &[ApplyEntry]) {
    let index_in = |name| {
        let scope = Scope::Entry(namespace(name), key("missing"));
        apply.view().read_branch(&scope, Detail::Nothing).unwrap().changed
    };
    for entry in entries {
        let before = ["m", "n"].map(index_in);
        trim(apply, entry.id).await;
        let after = ["m", "n"].map(index_in);
        assert!(before[0] <= after[0] && before[1] <= after[1], "{before:?} to {after:?} at the floor {}", entry.id);
    }
}

#[tokio::test]
async fn the_index_of_a_namespace_that_was_created_again_never_falls() {
    for creation in ["ns new", "a=2"] {
        let host = fake::host();
        let script = format!("a=1; del a; blank; nsdel; blank; blank; {creation}; blank");
        check_indexes_while_trimming(&applied(&host, &script, 9).await, &log(&script)).await;
    }
}

fn is_trimmed_if_any(view: &StateView) {
    if view.floor().is_some() {
        is_trimmed(view);
    }
}

#[tokio::test]
async fn a_command_trims_a_limited_part_and_the_next_one_continues() {
    let host = fake::host();
    let apply = applied(&host, "txn a=1 b=1 c=1 d=1; txn a=2 b=2 c=2 d=2; a=3", 9).await;
    // Nine changes with three in each step, another step that finds no more, and then the namespace.
    assert_eq!(trim(&apply, LogId::new(1, 3)).await, 4);
    is_trimmed(&apply.view());
    // The size is limited too: with a mebibyte for each change, a step removes at most four.
    let large = "x".repeat(1 << 20);
    let mut entries = log(&format!("a=1; a={large}; a={large}; a={large}; a={large}; a={large}; a={large}; a=2"));
    entries.iter_mut().for_each(|entry| entry.id.index.0 += 20);
    let host = fake::host();
    let apply = start(&host).await;
    entries.iter_mut().for_each(|entry| entry.id.index.0 -= 20);
    apply_all(&apply, &entries, 9).await;
    let before = apply.view().history_bytes();
    assert!(before > 6 << 20, "{before}");
    assert!(trim(&apply, LogId::new(1, 8)).await >= 3);
    assert_eq!(apply.view().history_bytes(), 0);
}

#[tokio::test]
async fn a_floor_frees_the_requested_bytes_and_not_much_more() {
    let script = "a=1; a=22222222; b=1; a=3; del a; txn a=5 b=55555; b=6; ns x; ns y";
    let host = fake::host();
    let whole = applied(&host, script, 99).await.view();
    let all = whole.history_bytes();
    let (mut floors, mut left) = (Vec::new(), all);
    for bytes in (1..=all + 3).step_by(3) {
        let floor = whole.floor_that_frees(bytes).unwrap().unwrap();
        if floors.last() != Some(&floor.index.0) {
            floors.push(floor.index.0);
            let host = fake::host();
            let apply = applied(&host, script, 99).await;
            trim(&apply, floor).await;
            left = apply.view().history_bytes();
        }
        assert!(left == 0 || all - left >= bytes, "{floor} leaves {left} of {all}, but {bytes} should be freed");
    }
    assert_eq!(floors, [1, 2, 3, 4, 5, 6, 7, 8, 9]);
}

/// A rollback has the same result during and after the trimming.
#[tokio::test]
async fn the_result_of_a_rollback_does_not_depend_on_the_progress_of_trimming() {
    for index in 1..=6 {
        let mut outcomes = Vec::new();
        for steps in [1, 5] {
            let host = fake::host();
            let trims = "; trim 1:6".repeat(steps);
            let script = format!("a=1; a=2; del a; a=4; b=1; del b; a=7; b=8{trims}");
            let apply = applied(&host, &script, 1).await;
            assert_eq!(apply.view().summary().is_trimming(), steps == 1);
            for name in ["a", "b"] {
                let op = Op::Rollback { namespace: namespace("n"), key: key(name), revision: LogId::new(1, index) };
                let at = apply.status().applied.unwrap().index.next();
                let entry = ApplyEntry { id: LogId { index: at, ..LogId::new(1, 0) }, payload: command(op, 0) };
                let outcome = match apply.apply_batch(vec![entry]).await.unwrap().remove(0).outcome {
                    Outcome::Set { entry, .. } => entry.content.value,
                    other => format!("{other:?}"),
                };
                outcomes.push((name, outcome));
            }
        }
        assert_eq!(outcomes[..2], outcomes[2..], "1:{index}");
        assert_eq!(outcomes[0].1 == "4", index == 4, "only the state that was current at the floor remains");
        assert!(outcomes[1].1.starts_with("Compacted"), "b was deleted at the floor");
    }
}

#[tokio::test]
async fn the_floor_never_goes_back_and_never_exceeds_the_applied_entries() {
    let host = fake::host();
    let apply = applied(&host, "a=1; a=2; trim 1:2", 1).await;
    let floor = || apply.view().floor();
    assert_eq!(floor(), Some(LogId::new(1, 2)));
    for (at, proposed) in [(4, LogId::new(1, 1)), (5, LogId::new(1, 5)), (6, LogId::new(9, 99))] {
        apply.apply_batch(vec![trim_to(proposed, LogId::new(1, at))]).await.unwrap();
        assert_eq!(floor(), Some(LogId::new(1, 2)), "{proposed}");
    }
    apply.apply_batch(vec![trim_to(LogId::new(1, 6), LogId::new(1, 7))]).await.unwrap();
    assert_eq!(floor(), Some(LogId::new(1, 6)));
}

#[tokio::test]
async fn a_rollback_below_the_floor_is_possible_only_to_the_state_at_the_floor() {
    let host = fake::host();
    let script = "a=1; a=2; a=3; b=1; trim 1:3; trim 1:3; trim 1:3; back a 1:1; back a 1:3; back a 1:6; del a";
    let apply = start(&host).await;
    let answers = apply_all(&apply, &log(script), 1).await;
    let outcomes: Vec<String> = answers[8..]
        .iter()
        .map(|answer| match &answer.outcome {
            Outcome::Set { entry, .. } => entry.content.value.clone(),
            other => format!("{other:?}"),
        })
        .collect();
    expect![[
        r#"["Compacted { oldest: LogId { term: Term(1), index: LogIndex(3) } }", "3", "NoSuchRevision", "Deleted"]"#
    ]]
    .assert_eq(&format!("{outcomes:?}"));
}
