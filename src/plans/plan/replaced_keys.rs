//! Names the items of a file that hide inherited entries with other keys. Helm does the same, but Spring keeps them.

use std::collections::BTreeMap;

use confman_core::wire::nesting::names;
use confman_core::wire::{PlanNote, ValueType};

use super::{Plan, Seen, kind};

impl Plan {
    pub(super) fn replaced_keys(&self, namespace: &str) -> Vec<PlanNote> {
        let sources = self.family.lineage(namespace);
        if sources.len() == 1 || self.steps_of(namespace).all(|step| step.line.is_none()) {
            return Vec::new();
        }
        let mut found = BTreeMap::new();
        for inner in sources.into_iter().flat_map(|source| self.keys(source)) {
            let Some(member) = self.after(namespace, inner) else { continue };
            for outer in outer_keys(inner, member) {
                let Some(value) = self.after(namespace, outer).filter(|it| !is_json(*it, "{")) else { continue };
                let (own, inherited) = match (value.source == namespace, member.source == namespace) {
                    (true, false) => (outer, inner),
                    (false, true) if !is_json(value, "null") => (inner, outer),
                    _ => continue,
                };
                if let Some(step) = self.step(namespace, own).filter(|_| self.before(namespace, own).is_none()) {
                    let why = format!("in a nested file or an SDK, it hides inherited entries like {inherited}");
                    let is_empty_section = own == outer && is_json(value, "null");
                    let is_of_spring = is_empty_section && self.notes.of_spring.contains(namespace);
                    let kind = if is_of_spring { kind::CHANGES_MEANING } else { kind::REPLACED_KEYS };
                    found.entry(outer).or_insert_with(|| step.note(kind, why));
                }
            }
        }
        found.into_values().collect()
    }
}

/// The keys of the mappings around an entry.
fn outer_keys<'a>(key: &'a str, entry: Seen<'_>) -> Vec<&'a str> {
    let mut keys = Vec::new();
    let mut start = 0;
    for name in names(key, ".", entry.labels) {
        keys.push(&key[..start + name.len()]);
        start += name.len() + 1;
    }
    keys.pop();
    keys
}

/// Whether a value is JSON that begins like this. A secret may.
fn is_json(entry: Seen<'_>, start: &str) -> bool {
    entry.value_type == ValueType::Json && entry.value.is_none_or(|value| value.trim_start().starts_with(start))
}
