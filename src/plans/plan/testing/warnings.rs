//! The warnings of plans and of transactions follow from the effective namespaces before and after them. The simulator
//! relies on this.

use std::collections::BTreeSet;

use confman_core::wire::{PlanEdit, PlanNote};
use proptest::collection::{btree_map, vec};
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use super::*;
use crate::plan::{Excerpt, Secrets, check, kind};

const NAMESPACES: [&str; 4] = ["m", "z", "a", "n"];
const KEYS: [&str; 4] = ["a", "A", "b", "c:d"];
const VALUES: [&str; 9] = ["text", "1", "${a}", "${b}", "${A}", "${c:d}", "!h7Kq2", "!", "!h7Kq2${a}"];

type Entries = BTreeMap<String, Entry>;
/// The kind and the key of each.
type Warnings = BTreeSet<(String, String)>;

fn any_model() -> impl Strategy<Value = Model> {
    let parents = Vec::from_iter((0..4).map(|n| subsequence(NAMESPACES[..n].to_vec(), 0..=n.min(2)).prop_shuffle()));
    let entries = vec((select(&NAMESPACES[..]), select(&KEYS[..]), select(&VALUES[..])), 0..12);
    (parents, entries).prop_map(|(parents, entries)| {
        let mut model = Model::default();
        NAMESPACES.iter().zip(&parents).for_each(|(namespace, parents)| _ = model.inherit(namespace, parents));
        entries.iter().for_each(|(namespace, key, value)| _ = model.put(&format!("{namespace}:{key}"), value));
        model
    })
}

fn reference(entry: &Entry) -> Option<&str> {
    entry.value.strip_prefix("${")?.strip_suffix('}').filter(|_| !entry.secret)
}

fn resolves<'a>(mut entry: &'a Entry, entries: &'a Entries) -> bool {
    for _ in 0..=KEYS.len() {
        let Some(name) = reference(entry) else { return true };
        // Without its key, `${c:d}` has a default.
        let Some(next) = entries.get(name) else { return name.contains(':') };
        entry = next;
    }
    false
}

/// The kinds of warnings that a key causes in one namespace.
fn kinds(namespace: &str, key: &str, before: &Entries, after: &Entries, is_transaction: bool) -> Vec<&'static str> {
    let old = before.get(key);
    let Some(new) = after.get(key) else { return Vec::new() };
    let is_set = new.revision.is_empty();
    let is_own_step =
        old != Some(new) && if is_set { Some(new) } else { old }.is_some_and(|it| it.namespace == namespace);
    let has_resolved = old.is_some_and(|old| reference(old).is_some() && resolves(old, before));
    let loses_key = reference(new) == Some("c:d") && before.contains_key("c:d") && !after.contains_key("c:d");
    let has_twin = after.keys().any(|other| other != key && other.eq_ignore_ascii_case(key));
    let is_written = is_set && new.namespace == namespace;
    let is_empty = new.secret && new.value.is_empty();
    let replaces_secret = old.is_some_and(|old| old.secret);
    let is_checked = is_transaction && is_own_step;
    let misses_key =
        reference(new).is_some_and(|name| ["a", "b"].contains(&name) && (name == key || !after.contains_key(name)));
    let rules = [
        (kind::TYPE_CHANGE, old.is_some_and(|old| old.value_type != new.value_type)),
        (kind::OVERRIDES_SECRET, is_set && !new.secret && old.is_some_and(|old| old.secret)),
        (kind::EMPTY_SECRET, is_written && is_empty && replaces_secret),
        (kind::EMPTY_SECRET, is_set && !is_written && is_empty && replaces_secret),
        (kind::UNSET_SECRET, is_written && is_empty && !replaces_secret),
        (kind::SECRET_REFERENCE, is_transaction && is_set && new.secret && new.value.contains("${")),
        (kind::OLD_VALUES, new.secret && old.is_some_and(|old| !old.secret && old.namespace == new.namespace)),
        (kind::VARIABLE_CLASH, old.is_none() && has_twin),
        (kind::BROKEN_REFERENCE, (has_resolved || is_checked && misses_key) && !resolves(new, after)),
        (kind::UNRESOLVED_REFERENCE, is_checked && !has_resolved && !misses_key && !resolves(new, after)),
        (kind::BROKEN_REFERENCE, loses_key),
    ];
    rules.into_iter().filter_map(|(kind, applies)| applies.then_some(kind)).collect()
}

/// A clash is reported for one of its keys.
fn warning(kind: &str, key: &str) -> (String, String) {
    (kind.to_owned(), if kind == kind::VARIABLE_CLASH { key.to_uppercase() } else { key.to_owned() })
}

fn expected(before: &Model, after: &Model, is_transaction: bool) -> Warnings {
    let mut by_source = BTreeSet::new();
    for namespace in NAMESPACES {
        let [before, after] = [before, after].map(|model| model.effective(namespace));
        for key in KEYS {
            let kinds = kinds(namespace, key, &before, &after, is_transaction).into_iter();
            by_source.extend(kinds.map(|kind| (kind, after[key].namespace.clone(), key)));
        }
    }
    // An entry that breaks a descendant gets only the warning that stops.
    let is_superseded = |(kind, source, key): &(&str, String, &'static str)| {
        *kind == kind::UNRESOLVED_REFERENCE && by_source.contains(&(kind::BROKEN_REFERENCE, source.clone(), *key))
    };
    by_source.iter().filter(|found| !is_superseded(found)).map(|(kind, _, key)| warning(kind, key)).collect()
}

/// Placeholders depend only on a text, and have tests of their own.
fn found(notes: &[PlanNote]) -> Warnings {
    let others = notes.iter().filter(|note| !note.message.contains("placeholder"));
    others.map(|note| warning(&note.kind, note.key.as_deref().unwrap_or_default())).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32 * ProptestConfig::default().cases, ..ProptestConfig::default() })]

    #[test]
    fn warnings_follow_from_the_effective_namespaces(
        model in any_model(),
        target in select(&NAMESPACES[..]),
        values in btree_map(select(&KEYS[..]), prop::option::weighted(0.6, select(&VALUES[..])), 1..4),
    ) {
        let before = Model { hides_secrets: true, ..model };
        let edit = |(key, value): (&str, Option<&str>)| PlanEdit { key: key.to_owned(), set: value.map(new_value) };
        let plan = before.plan(Goal::Edits(target.to_owned(), values.into_iter().map(edit).collect()));
        let ops = Vec::from_iter(plan.direct(false).batches().flat_map(|batch| plan.transaction(batch).ops));
        let mut after = before.clone();
        ops.iter().for_each(|op| after.apply(op.clone()));
        // The entries that the plan sets are those without a revision.
        for step in &plan.steps {
            after.entries.entry((step.namespace.clone(), step.key.clone())).and_modify(|entry| entry.revision.clear());
        }
        prop_assert_eq!(found(&plan.notes.warnings), expected(&before, &after, false));

        let namespaces = NAMESPACES.iter().filter_map(|path| before.readable(path)).collect();
        let excerpt = Excerpt { namespaces, entries: before.entries.values().map(masked).collect(), limited_to: None };
        prop_assert_eq!(found(&check(ops, excerpt, Secrets::Given)), expected(&before, &after, true));
    }
}
