//! A value without a type keeps the type that its entry has or inherits, also as a member of a plain `json` entry. Any
//! other new entry is a string.
//!
//! Such a value arrives as a string, and its fingerprint is that of a string. The leader gives it the type, and parses
//! it, which needs the key of a secret. Apply only checks that the leader has seen the current type.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::overrides::{Assignment, ancestors, enclosing, stored};
use super::{Key, Namespace, ValueType, View, Write, member_at, member_type};

/// The values of a write that were sent without a type.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Untyped {
    /// Their positions in [`Op::assignments`](super::Op::assignments).
    pub positions: BTreeSet<usize>,
    /// The first one that the leader could not parse. Apply then refuses the write.
    pub misfit: Option<Misfit>,
}

/// A value that does not parse as the type that it must keep.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Misfit {
    pub namespace: Namespace,
    pub key: Key,
    pub value_type: ValueType,
    /// The line and the column of the error. `None` for a secret.
    pub position: Option<(u64, u64)>,
}

/// The type that each untyped value of a write must keep, by its position.
pub fn kept_types<V: View>(view: &V, write: &Write) -> Result<BTreeMap<usize, ValueType>, V::Error> {
    let mut kept = BTreeMap::new();
    let Some(Untyped { positions, .. }) = write.untyped() else { return Ok(kept) };
    let all = write.op.assignments();
    // Such a write is refused for its groups.
    if all.iter().any(|(namespace, ..)| view.registry().routes.group_of(namespace) != view.group()) {
        return Ok(kept);
    }
    let mut typed = BTreeMap::new();
    let mut new: Vec<(usize, Assignment<'_>)> = Vec::new();
    for (position, assignment @ (namespace, key, content)) in all.into_iter().enumerate() {
        if !positions.contains(&position) {
            typed.insert((namespace, key), content.value_type);
        } else if let Some(own) = stored(view, namespace, key)? {
            kept.insert(position, own.value_type);
        } else {
            new.push((position, assignment));
        }
    }
    let assignments: Vec<Assignment<'_>> = new.iter().map(|(_, assignment)| *assignment).collect();
    let ancestors = ancestors(view, &assignments)?;
    let mut by_outer = BTreeMap::new();
    for (position, (namespace, key, _)) in new {
        let inherited = inherited_type(view, key, &ancestors[namespace], &typed)?;
        kept.insert(position, inherited.unwrap_or(ValueType::String));
        if inherited.is_none()
            && let Some(outer) = enclosing(view, (namespace, key), &ancestors[namespace])?
            && !outer.content.is_sealed
        {
            let path = &key.as_str()[outer.key.as_str().len()..];
            by_outer
                .entry((outer.namespace, outer.key))
                .or_insert((outer.content, Vec::new()))
                .1
                .push((position, path));
        }
    }
    // Each document is parsed once. A null takes any value.
    for (outer, paths) in by_outer.into_values() {
        let document = serde_json::from_str::<Value>(&outer.value).unwrap_or_default();
        for (position, path) in paths {
            if let Some(member) = member_at(&document, path).filter(|member| !member.is_null()) {
                kept.insert(position, member_type(member));
            }
        }
    }
    Ok(kept)
}

/// `typed` has the types that the same write names.
fn inherited_type<V: View>(
    view: &V,
    key: &Key,
    ancestors: &[Namespace],
    typed: &BTreeMap<(&Namespace, &Key), ValueType>,
) -> Result<Option<ValueType>, V::Error> {
    for ancestor in ancestors {
        if let Some(value_type) = typed.get(&(ancestor, key)) {
            return Ok(Some(*value_type));
        }
        if let Some(inherited) = stored(view, ancestor, key)? {
            return Ok(Some(inherited.value_type));
        }
    }
    Ok(None)
}

impl Write {
    /// `None` if all of its values have a type.
    pub fn untyped(&self) -> Option<&Untyped> {
        Some(&self.findings.as_ref()?.untyped).filter(|untyped| !untyped.positions.is_empty())
    }
}
