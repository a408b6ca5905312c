//! The warnings that only a node can find: those of descendants that the caller may not read, and those of instances.
//!
//! A [`Reach`] is made from entries that the caller may not read. So its warnings quote nothing of those. They name a
//! namespace that the caller changes, and a key that it writes.
//!
//! The node repeats an outline of the write with the right to all namespaces (`http/rest/reach.rs`). Only if a secret is newly
//! needed does it ask all nodes for the rights of their instances.

use std::collections::BTreeSet;
use std::convert::Infallible;

use confman_core::model::references::Resolver;
use confman_core::model::{Grants, Namespace, Role};
use confman_core::wire::{PlanNote, PlanOutline};

use super::make::{list, load};
use super::references::referent;
use super::state::State;
use super::{Excerpt, Plan, Seen, Source, kind, note};

/// The end of each warning about a descendant that the caller may not read.
pub const IN_HIDDEN_DESCENDANT: &str = "in a descendant that you may not read";

/// A write, with all namespaces that it reaches.
pub struct Reach {
    pub(super) plan: Plan,
    /// The reached namespaces that the caller's own plan checks.
    pub(super) visible: BTreeSet<String>,
    /// The others. Empty unless the caller may make the write: a reader could use a check to guess their keys.
    pub(super) hidden: BTreeSet<String>,
}

impl Reach {
    /// `excerpt` was read with the right to all namespaces. `grants` are those of the caller.
    pub fn of_excerpt(outlines: Vec<PlanOutline>, excerpt: Excerpt, grants: &Grants) -> Reach {
        Reach::new(excerpt.into(), outlines, grants)
    }

    /// Reads all entries that matter, from a source that has the right to all namespaces.
    pub async fn read<S: Source>(
        source: &S,
        mut outlines: Vec<PlanOutline>,
        grants: Grants,
    ) -> Result<Reach, S::Error> {
        let parents = outlines.iter().flat_map(|outline| outline.parents.iter().flatten());
        let named = outlines.iter().map(|outline| &outline.namespace).chain(parents).cloned().collect();
        let mut state = list(source, named).await?;
        let mut needed = Vec::new();
        for PlanOutline { namespace, parents, .. } in &mut outlines {
            // The cluster refuses such a parent, and the caller must not learn what it has.
            let old = state.family.parents(namespace);
            parents.take_if(|new| new.iter().any(|path| !old.contains(path) && !allows(&grants, Role::Reader, path)));
            needed.push(namespace.clone());
            needed.extend(parents.iter().flatten().cloned());
            needed.extend(state.family.descendants(namespace).into_iter().map(str::to_owned));
        }
        load(source, &mut state, needed).await?;
        Ok(source.compute(move || Reach::new(state, outlines, &grants)).await)
    }

    fn new(state: State, outlines: Vec<PlanOutline>, grants: &Grants) -> Reach {
        let may_write = outlines.iter().all(|outline| allows(grants, Role::Writer, &outline.namespace));
        let plan = Plan::of_outline(state, outlines);
        let reached = plan.affected();
        let mut readable = plan.family.clone();
        for namespace in reached.iter().filter(|namespace| !allows(grants, Role::Reader, namespace)) {
            readable.set(namespace, Vec::new());
        }
        let changed = plan.namespaces();
        let descendants = changed.iter().flat_map(|namespace| readable.descendants(namespace));
        let visible: BTreeSet<String> = descendants.chain(changed.iter().copied()).map(str::to_owned).collect();
        let hidden = reached.into_iter().filter(|namespace| may_write && !visible.contains(*namespace));
        let hidden = hidden.map(str::to_owned).collect();
        Reach { plan, visible, hidden }
    }

    /// The broken references and the clashes of variables that only hidden descendants have.
    pub fn warnings_of_hidden(&self) -> Vec<PlanNote> {
        if self.hidden.is_empty() {
            return Vec::new();
        }
        let plan = &self.plan;
        // Each cause has one warning, which names the first namespace that has it.
        let all: Vec<&str> = self.visible.iter().chain(&self.hidden).map(String::as_str).collect();
        let mut found = BTreeSet::new();
        for warning in plan.broken_references(&all).into_iter().filter(|note| note.kind == kind::BROKEN_REFERENCE) {
            let (Some(namespace), Some(key)) = (&warning.namespace, &warning.key) else { continue };
            if self.hidden.contains(namespace) {
                found.insert((self.cause(namespace, key), kind::BROKEN_REFERENCE, "it would break a reference"));
            }
        }
        let known = plan.variable_clashes(&all[..self.visible.len()]);
        for warning in plan.variable_clashes(&all).into_iter().filter(|warning| !known.contains(warning)) {
            let (Some(source), Some(key)) = (&warning.namespace, &warning.key) else { continue };
            let gains = |namespace: &&String| {
                plan.before(namespace, key).is_none()
                    && plan.after(namespace, key).is_some_and(|entry| entry.source == source)
            };
            let Some(namespace) = self.hidden.iter().find(gains) else { continue };
            let why = "two keys would be one variable, so `confman run` would fail";
            found.insert((self.cause(namespace, key), kind::VARIABLE_CLASH, why));
        }
        let warn =
            |(cause, kind, why): (Cause<'_>, &str, &str)| cause.note(kind, format!("{why} {IN_HIDDEN_DESCENDANT}"));
        found.into_iter().map(warn).collect()
    }

    /// The part of the write that changes an effective entry of a reached namespace, or what that refers to.
    pub(super) fn cause(&self, namespace: &str, key: &str) -> Cause<'_> {
        let plan = &self.plan;
        let lineage = plan.family.lineage(namespace);
        let mut keys = Resolution::of(key, |key| plan.after(namespace, key)).keys;
        keys.extend(Resolution::of(key, |key| plan.before(namespace, key)).keys);
        if let Some(step) = keys.iter().find_map(|key| lineage.iter().find_map(|source| plan.step(source, key))) {
            return Cause { namespace: &step.namespace, key: Some(&step.key) };
        }
        let changed = plan.namespaces().into_iter().filter(|changed| lineage.contains(changed));
        let first = changed.min_by_key(|changed| !plan.changes_parents(changed));
        Cause { namespace: first.expect("a reached namespace changes, or has an ancestor that does"), key: None }
    }
}

/// A namespace that the caller changes, and the key that it writes. New parents have no key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Cause<'a> {
    namespace: &'a str,
    key: Option<&'a str>,
}

impl Cause<'_> {
    pub fn note(self, kind: &str, message: String) -> PlanNote {
        note(kind, self.namespace, self.key, message)
    }
}

/// What a read of one entry with its references does.
pub(super) struct Resolution {
    /// Its key, and then those that are looked up.
    pub keys: Vec<String>,
    /// A broken reference ends the read.
    pub is_broken: bool,
}

impl Resolution {
    pub fn of<'a>(key: &str, find: impl Fn(&str) -> Option<Seen<'a>>) -> Resolution {
        let mut keys = vec![key.to_owned()];
        let look_up = |name: &str| {
            keys.push(name.to_owned());
            Ok::<_, Infallible>(find(name).map(referent))
        };
        let is_broken = find(key).is_some_and(|entry| Resolver::new(look_up).resolve(key, referent(entry)).is_err());
        Resolution { keys, is_broken }
    }
}

pub(super) fn allows(grants: &Grants, role: Role, namespace: &str) -> bool {
    Namespace::parse(namespace).is_ok_and(|namespace| grants.allow(role, &namespace))
}
