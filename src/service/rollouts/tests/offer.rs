//! Which entries an instance gets, and their version.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;

use confman_core::model::{Content, Entry, TxnOp, ValueType};
use confman_core::wire::InstanceValues;

use super::*;
use crate::rollouts::delivery::{Body, Digests};
use crate::rollouts::offer::Proposal;

fn entry(path: &str, name: &str, value: &str) -> Entry {
    let content = Content::new(value, ValueType::String);
    Entry::written((&namespace(path), &key(name)), &content, None, (LogId::new(1, 2), wall(0), "ana"))
}

fn set(path: &str, name: &str) -> TxnOp {
    TxnOp::Set { namespace: namespace(path), key: key(name), content: Content::new("new", ValueType::String) }
}

fn delete(path: &str, name: &str) -> TxnOp {
    TxnOp::Delete { namespace: namespace(path), key: key(name) }
}

/// The entries with the prefix `db.` that a canary of `shop` gets, and whether the change affects it.
fn overlaid(ops: &[TxnOp]) -> (String, bool) {
    let stored = [entry("base", "db.a", "base"), entry("base", "db.b", "base"), entry("shop", "db.b", "own")];
    let find = |namespace: &Namespace, key: &Key| {
        Ok::<_, Infallible>(stored.iter().find(|entry| entry.namespace == *namespace && entry.key == *key).cloned())
    };
    let proposal = Proposal { ops, author: "ben", revision: first_stage().rollout, time: wall(1) };
    let Ok(replacements) = proposal.replacements(&[shop(), namespace("base")], "db.", find);
    let is_affected = !replacements.is_empty();
    let effective: BTreeMap<_, _> = stored.into_iter().map(|entry| (entry.key.clone(), entry)).collect();
    let published = Layer { selected: effective.clone(), sources: effective };
    let offer = offer_of(Some(published), Effects { selected: replacements.clone(), sources: replacements });
    let layer = offer.overlaid().expect("it has an overlay");
    assert_eq!(layer.selected, layer.sources);
    let shown: Vec<_> = layer.selected.iter().map(|(key, entry)| format!("{key}={}", entry.content.value)).collect();
    (shown.join(" "), is_affected)
}

#[test]
fn an_overlay_applies_to_each_namespace_before_they_are_merged() {
    let unchanged = "db.a=base db.b=own";
    for (ops, expected) in [
        (vec![set("base", "db.a")], "db.a=new db.b=own"),
        (vec![set("base", "db.b")], unchanged),
        (vec![set("shop", "db.c")], "db.a=base db.b=own db.c=new"),
        (vec![set("shop", "other"), set("web", "db.a")], unchanged),
        (vec![delete("shop", "db.a")], unchanged),
        (vec![delete("base", "db.a")], "db.b=own"),
        (vec![delete("shop", "db.b")], "db.a=base db.b=base"),
        (vec![delete("shop", "db.b"), set("base", "db.b")], "db.a=base db.b=new"),
    ] {
        assert_eq!(overlaid(&ops), (expected.to_owned(), expected != unchanged), "{ops:?}");
    }
}

#[test]
fn a_canary_is_known_by_its_name_and_its_principal() {
    let offer = offer_of(None, Effects { selected: [].into(), sources: [].into() });
    assert_eq!(offer.rollout_for(&instance(0).id), Some(first_stage().rollout));
    assert_eq!(offer.rollout_for(&instance(1).id), None);
    assert_eq!(offer.rollout_for(&InstanceId { principal: "other".into(), ..instance(0).id }), None);
}

#[test]
fn a_version_changes_with_everything_that_its_entries_depend_on() {
    let later = Some(LogId::new(1, 8));
    let parent_changed = Stamp { effective: later, ..stamp() };
    let own = Followed { is_effective: false, ..followed() };
    let resolved = Followed { resolves: true, ..own.clone() };
    let versions = [
        followed().version(&stamp(), None, None),
        followed().version(&parent_changed, None, None),
        followed().version(&Stamp { exists: false, ..stamp() }, None, None),
        followed().version(&stamp(), later, None),
        followed().version(&stamp(), None, Some([1; 32])),
        own.version(&stamp(), None, None),
        own.version(&Stamp { own: later, ..stamp() }, None, None),
        resolved.version(&stamp(), None, None),
        resolved.version(&parent_changed, None, None),
    ];
    assert_eq!(BTreeSet::from_iter(&versions).len(), versions.len(), "{versions:?}");
    assert_eq!(own.version(&stamp(), None, None), own.version(&parent_changed, None, None));
}

#[test]
fn a_delta_has_only_the_differences_unless_a_secret_is_withheld() {
    let values = |items: [(&str, &str); 3]| InstanceValues {
        items: items.iter().map(|(name, value)| entry("shop", name, value).into()).collect(),
        ..InstanceValues::default()
    };
    let base = Digests::reduce(&mut values([("a", "1"), ("b", "1"), ("c", "1")]), None);
    let mut next = values([("a", "1"), ("b", "2"), ("d", "1")]);
    next.withheld.push("password".into());
    assert!(Digests::reduce(&mut next, base.as_ref()).is_none());
    assert_eq!(next.items.len(), 3);
    next.withheld.clear();
    assert!(Digests::reduce(&mut next, base.as_ref()).is_some());
    assert_eq!(next.items.iter().map(|item| item.key.as_str()).collect::<Vec<_>>(), ["b", "d"]);
    assert_eq!(next.removed.unwrap(), ["c"]);
}

#[test]
fn the_revision_of_a_shared_body_never_goes_back() {
    let first = LogId::new(1, 9);
    let body = Body::new(Ok(InstanceValues { revision: first.to_string(), ..InstanceValues::default() }), first);
    for (asked, expected) in [(9, 9), (12, 12), (10, 12)] {
        let mut revision = LogId::new(1, asked);
        let Ok(json) = body.at(&mut revision) else { panic!("the body is unreadable") };
        assert_eq!(revision, LogId::new(1, expected));
        assert_eq!(serde_json::from_slice::<InstanceValues>(&json).unwrap().revision, revision.to_string());
    }
}
