//! New keys that override a member of an inherited `json` entry, like `servers[1].tls` within `servers`.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::model::{enclosing_keys, member_at, member_type};
use confman_core::wire::{Entry, NewValue, PlanNote, ValueType};
use serde_json::Value;

use super::state::State;
use super::types::Overridden;
use super::{Plan, Step, kind};

/// The place of a new key in the inherited entry that encloses it.
pub(super) struct Enclosed<'a> {
    outer: &'a Entry,
    /// The member that the key overrides. That of a secret is unknown.
    pub member: Option<Overridden>,
    /// Whether the key names the item 0 of a list.
    replaces_list: bool,
}

/// The value of a `json` entry. `None` for a secret.
pub(super) fn document(entry: &Entry) -> Option<Value> {
    if entry.secret { None } else { serde_json::from_str(&entry.value).ok() }
}

impl<'a> Enclosed<'a> {
    /// `outer` has one of the [`enclosing_keys`] of `key`, and `value` is its [`document`].
    pub fn new(key: &str, outer: &'a Entry, value: Option<&Value>) -> Enclosed<'a> {
        let path = &key[outer.key.len()..];
        let at = |path: &str| member_at(value?, path);
        let has_first_item = |(start, item): (usize, &str)| at(&path[..start + item.len()]).is_some();
        let replaces_list = (outer.secret && path.starts_with("[0]")) || path.match_indices("[0]").any(has_first_item);
        let member = at(path).map(|value| Overridden {
            value_type: type_of(value),
            is_null: value.is_null(),
            is_inherited: true,
        });
        Enclosed { outer, member, replaces_list }
    }

    fn type_change(&self, step: &Step, new: &NewValue) -> Option<PlanNote> {
        let old = self.member.filter(|member| !member.is_null)?.value_type;
        // A program gets the same from the JSON `true` as from the boolean.
        let is_plain_json = new.value_type == ValueType::Json && new.secret != Some(true);
        let has_old_type = is_plain_json && serde_json::from_str(&new.value).is_ok_and(|value| type_of(&value) == old);
        if old == new.value_type || has_old_type {
            return None;
        }
        let why = format!("the type changes from {} to {}", old.as_str(), new.value_type.as_str());
        Some(step.note(kind::TYPE_CHANGE, format!("{why}, within the inherited {:?}", self.outer.key)))
    }
}

impl State {
    /// Takes namespaces and keys. Returns the places of those that are enclosed, by their positions.
    pub(super) fn enclosed<'n>(
        &self,
        names: impl Iterator<Item = (&'n str, &'n str)>,
    ) -> BTreeMap<usize, Enclosed<'_>> {
        let mut by_outer = BTreeMap::new();
        for (n, (namespace, key)) in names.enumerate() {
            if let Some(outer) = self.enclosing(namespace, key) {
                let (_, keys) = by_outer.entry((&outer.namespace, &outer.key)).or_insert((outer, Vec::new()));
                keys.push((n, key));
            }
        }
        // Each document is parsed once, and only one is in memory at a time.
        let mut found = BTreeMap::new();
        for (outer, keys) in by_outer.into_values() {
            let value = document(outer);
            found.extend(keys.into_iter().map(|(n, key)| (n, Enclosed::new(key, outer, value.as_ref()))));
        }
        found
    }

    /// The inherited `json` entry of which a new key overrides a member.
    pub(super) fn enclosing(&self, namespace: &str, key: &str) -> Option<&Entry> {
        if self.family.parents(namespace).is_empty() || self.effective(namespace, key).is_some() {
            return None;
        }
        let mut known = enclosing_keys(key).take_while(|outer| self.knows(outer));
        let outer = known.find_map(|outer| self.effective(namespace, outer))?;
        (outer.namespace != namespace && outer.value_type == ValueType::Json).then_some(outer)
    }
}

impl Plan {
    /// The warnings of the steps that override a member.
    pub(super) fn overridden_members(&self) -> Vec<PlanNote> {
        let names = self.steps.iter().map(|step| (step.namespace.as_str(), step.key.as_str()));
        let mut found = Vec::new();
        let mut with_replaced_list = BTreeSet::new();
        for (n, enclosed) in self.state.enclosed(names) {
            let step = &self.steps[n];
            let Some(new) = &step.new else { continue };
            let outer = &enclosed.outer.key;
            found.extend(enclosed.type_change(step, new));
            if enclosed.outer.secret && new.secret != Some(true) {
                let why = format!("a plain value overrides a part of the inherited secret {outer:?}");
                found.push(step.note(kind::OVERRIDES_SECRET, why));
            }
            let stays_inherited = self.step(&step.namespace, outer).is_none();
            if enclosed.replaces_list && stays_inherited && with_replaced_list.insert((&step.namespace, outer)) {
                let why =
                    format!("a key with [0] replaces the whole list inherited in {outer:?}: set all of its items");
                found.push(step.note(kind::REPLACED_KEYS, why));
            }
        }
        found
    }
}

fn type_of(value: &Value) -> ValueType {
    member_type(value).into()
}
