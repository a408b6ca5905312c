//! Reads of the changes since a revision.

use std::collections::BTreeMap;

use confman_core::base::LogIndex;
use confman_core::base::limits::CHANGES_PASSED;
use confman_core::model::Entry;
use proptest::prelude::*;

use super::*;

/// Describes each revision with its changes: `2 a: 1 -> 2, b: - -> 1`. Also returns how far the page has read.
fn since(view: &StateView, after: u64, wanted: &str, bytes_max: usize) -> (Vec<String>, LogId) {
    let fits = |_: &Namespace, key: &Key| wanted.contains(key.as_str());
    let page = view.read_changed_since(LogIndex(after), &fits, bytes_max).unwrap();
    let value = |entry: Option<&Entry>| entry.map_or("-".to_owned(), |entry| entry.content.value.clone());
    let revisions = page.revisions.iter().map(|revision| {
        let change = |change: &crate::keys::KeyChange| {
            assert_eq!(change.after.revision(), revision.revision);
            let after = change.after.clone().live();
            format!("{}: {} -> {}", change.name().1, value(change.before.as_ref()), value(after.as_ref()))
        };
        let changes: Vec<String> = revision.changes.iter().map(change).collect();
        format!("{} {}", revision.revision.index, changes.join(", "))
    });
    (revisions.collect(), page.upto)
}

#[tokio::test]
async fn each_revision_has_the_states_before_and_after() {
    let host = fake::host();
    let script = "a=1; blank; txn b=1 a=2; term 2; del a; member x; a=3; txn del:a del:b; b=2";
    let apply = applied(&host, script, 3).await;
    let view = apply.view();
    let all = [
        "1 a: - -> 1",
        "3 b: - -> 1, a: 1 -> 2",
        "4 a: 2 -> -",
        "6 a: - -> 3",
        "7 a: 3 -> -, b: 1 -> -",
        "8 b: - -> 2",
    ];
    assert_eq!(since(&view, 0, "ab", usize::MAX), (all.map(str::to_owned).to_vec(), LogId::new(2, 8)));
    assert_eq!(since(&view, 3, "ab", usize::MAX).0, all[2..]);
    assert_eq!(since(&view, 3, "b", usize::MAX).0, ["7 b: 1 -> -", "8 b: - -> 2"]);
    assert_eq!(since(&view, 0, "c", usize::MAX), (vec![], LogId::new(2, 8)));
    for after in [8, 9, u64::MAX] {
        assert_eq!(since(&view, after, "ab", usize::MAX), (vec![], LogId::new(2, 8)));
    }
    // A page ends only between revisions, and says where.
    assert_eq!(since(&view, 1, "ab", 1), (vec![all[1].to_owned()], LogId::new(1, 3)));
    assert_eq!(since(&view, 3, "b", 1), (vec!["7 b: 1 -> -".to_owned()], LogId::new(2, 7)));
}

#[tokio::test]
async fn large_replaced_values_are_omitted_for_the_whole_transaction() {
    let host = fake::host();
    // The second transaction deletes a hundred values. Four of them are longer than a hundredth of the limit.
    let long = "x".repeat(200_000);
    let short: Vec<String> = (0..95).map(|n| format!("short{n}")).collect();
    let script = format!(
        "a=1; b=1; txn {}=1; long0={long}; long1={long}; long2={long}; long3={long}; \
         txn del:a del:{} del:long0 del:long1 del:long2 del:long3; del b",
        short.join("=1 "),
        short.join(" del:")
    );
    let view = applied(&host, &script, 4).await.view();
    let told = |after: u64, wanted: &'static str| {
        let fits = move |_: &Namespace, key: &Key| key.as_str().starts_with(wanted);
        let page = view.read_changed_since(LogIndex(after), &fits, 1).unwrap();
        let before =
            page.revisions[0].changes.iter().map(|change| change.before.as_ref().map(|it| it.content.value.len()));
        before.collect::<Vec<_>>()
    };
    assert_eq!(told(7, "a"), [Some(1)]);
    assert_eq!(told(7, "long"), [None; 4]);
    // The result is the same for readers that want only one of them.
    assert_eq!(told(7, "long3"), [None]);
}

fn entry(index: u64, op: Op) -> ApplyEntry {
    ApplyEntry { id: LogId::new(1, index), payload: command(op, index) }
}

#[tokio::test]
async fn a_page_without_matches_says_how_far_it_has_read() {
    let host = fake::host();
    let apply = start(&host).await;
    let mut entries = log("b=1");
    // The first look ends at the limit, and the second one at the last change.
    let last = CHANGES_PASSED.get() as u64 + 50;
    entries.extend((2..=last).map(|at| entry(at, set("a", "1"))));
    apply_all(&apply, &entries, 1000).await;
    let view = apply.view();
    let (mut at, mut looks) = (0, 0);
    while at < last {
        let (found, upto) = since(&view, at, "b", usize::MAX);
        assert_eq!(found.len(), usize::from(at == 0));
        assert!(upto.index.0 > at);
        (at, looks) = (upto.index.0, looks + 1);
    }
    assert_eq!(looks, 2);
}

proptest! {
    /// Compares with the state that was read after each entry.
    #[test]
    fn all_pages_together_have_each_change_once(
        words in proptest::collection::vec("[abc]=[12]|del:[abc]", 1..24),
        bytes_max in 1..2000usize,
        wanted in "[abc]{0,3}",
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        runtime.block_on(async {
            let host = fake::host();
            let apply = start(&host).await;
            apply_all(&apply, &log(""), 1).await;
            let (mut expected, mut values) = (Vec::new(), BTreeMap::<Key, String>::new());
            for (at, word) in (1u64..).zip(&words) {
                let op = Op::Txn(txn(word));
                apply_all(&apply, &[entry(at, op)], 1).await;
                for name in ["a", "b", "c"].map(key) {
                    let state = apply.view().read_key_state(&namespace("n"), &name).unwrap();
                    let Some(state) = state.filter(|state| state.revision().index.0 == at) else { continue };
                    let is = state.live().map(|entry| entry.content.value);
                    let was = match &is {
                        Some(value) => values.insert(name.clone(), value.clone()),
                        None => values.remove(&name),
                    };
                    let value = |value: Option<String>| value.unwrap_or("-".to_owned());
                    expected.push((name.clone(), format!("{at} {name}: {} -> {}", value(was), value(is))));
                }
            }
            expected.retain(|(name, _)| wanted.contains(name.as_str()));
            let view = apply.view();
            let (mut at, mut told) = (0, Vec::new());
            while at < words.len() as u64 {
                let (more, upto) = since(&view, at, &wanted, bytes_max);
                prop_assert!(upto.index.0 > at);
                at = upto.index.0;
                told.extend(more);
            }
            prop_assert_eq!(told, expected.into_iter().map(|(_, told)| told).collect::<Vec<_>>());
            Ok(())
        })?;
    }
}
