//! The label `nested.joined` in steps. A node derives it for each write that does not name it (`model/nesting/`).
//!
//! So a step keeps the label of the entry that it replaces or overrides: otherwise each plan would try to remove it.
//! A goal that means other names states them, wherever a node might derive a label.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::limits::TXN_OPS_MAX;
use confman_core::model::nesting::{NO_LABEL, Stem, combined_label, default_label};
use confman_core::wire::nesting::{label_in, names, with_label};
use confman_core::wire::{Entry, Variables};

use super::family::Family;
use super::state::State;
use super::{Step, Wanted, is_unchanged};

/// A goal that decides the names of its keys, also by the absence of a label.
pub(super) struct Nesting {
    /// The separator of a nested file. A file has no other labels, so the entries keep theirs.
    pub separator: Option<String>,
    /// The prefix of the keys of that file.
    pub prefix: String,
}

impl Nesting {
    /// A rollback restores exactly the labels that its steps have.
    pub const RESTORED: Nesting = Nesting { separator: None, prefix: String::new() };
}

/// The keys with a label, and their stems that are joined.
#[derive(Default)]
struct JoinedNames(BTreeSet<String>);

impl JoinedNames {
    /// Those that a namespace can have or inherit while the plan is written.
    fn around(namespace: &str, state: &State, family: &Family, steps: &BTreeMap<&str, Vec<&Step>>) -> JoinedNames {
        let lineage = family.lineage(namespace);
        let mut names = JoinedNames::default();
        for entry in lineage.iter().flat_map(|source| state.entries(source)) {
            names.add(&entry.key, label_in(entry.labels.as_ref()));
        }
        for step in lineage.iter().filter_map(|source| steps.get(source)).flatten() {
            names.add(&step.key, step.new.as_ref().and_then(|new| label_in(new.labels.as_ref())));
        }
        names
    }

    fn add(&mut self, key: &str, label: Option<&str>) {
        let Some(label) = label else { return };
        self.0.insert(key.to_owned());
        self.0.extend(Stem::all(key).filter(|stem| stem.is_joined_by(label)).map(|stem| stem.text.to_owned()));
    }

    /// Whether a node might derive a label for a key.
    fn reach(&self, key: &str) -> bool {
        !self.0.is_empty() && (self.0.contains(key) || Stem::all(key).any(|stem| self.0.contains(stem.text)))
    }
}

/// Gives the steps their labels.
pub(super) fn labelled(state: &State, mut wanted: Wanted) -> Wanted {
    wanted.steps.iter_mut().for_each(|step| keep_variable(state, step));
    let mut prefixes = BTreeMap::new();
    for (namespace, nesting) in &wanted.nesting {
        if let Nesting { separator: Some(separator), prefix } = nesting
            && let Some(of_prefix) = label_of_prefix(state, namespace, prefix, separator)
        {
            prefixes.insert(namespace, (separator, prefix, of_prefix));
        }
    }
    for step in &mut wanted.steps {
        if let (Some(new), Some((separator, prefix, of_prefix))) = (&mut step.new, prefixes.get(&step.namespace)) {
            let label = combined_label(&step.key, separator, prefix, of_prefix, label_in(new.labels.as_ref()));
            new.labels = Some(with_label(None, &label));
        }
    }
    // While a plan writes entries, a namespace has its new and its old parents.
    let mut family = state.family.clone();
    for (child, settings) in wanted.settings.iter().filter(|(child, new)| new.parents != state.family.parents(child)) {
        family.set(child, [&settings.parents[..], state.family.parents(child)].concat());
    }
    let mut labelled_steps = BTreeMap::<&str, Vec<&Step>>::new();
    for step in wanted.steps.iter().filter(|step| step.new.as_ref().is_some_and(|new| new.labels.is_some())) {
        labelled_steps.entry(&step.namespace).or_default().push(step);
    }
    let mut joined = BTreeMap::new();
    for namespace in wanted.nesting.keys() {
        joined.insert(namespace, JoinedNames::around(namespace, state, &family, &labelled_steps));
    }
    for step in &mut wanted.steps {
        match wanted.nesting.get(&step.namespace) {
            Some(nesting) => state_names(state, nesting, &joined[&step.namespace], step),
            None => keep_names(state, &family, step),
        }
        #[cfg(feature = "node")]
        if let Some(spelling) = wanted.spellings.get(&step.namespace).and_then(|all| all.get(&step.key))
            && let Some(new) = &mut step.new
        {
            let labels = new.labels.as_ref().or_else(|| state.own(&step.namespace, &step.key)?.labels.as_ref());
            if !spelling.is_in(labels) {
                new.labels = Some(spelling.added_to(labels));
            }
        }
    }
    wanted
}

/// If the sets are too many for one transaction, those with the label come first. The others may derive it from them.
pub(super) fn order(sets: &mut [Step]) {
    if sets.len() > TXN_OPS_MAX {
        sets.sort_by_key(|step| step.new.as_ref().is_none_or(|new| label_in(new.labels.as_ref()).is_none()));
    }
}

/// A file says nothing about the names in its prefix. Returns the label of an entry in which they are joined.
fn label_of_prefix<'a>(state: &'a State, namespace: &str, prefix: &str, separator: &str) -> Option<&'a str> {
    let lineage = state.family.lineage(namespace);
    let entries = lineage.iter().flat_map(|source| state.entries(source));
    for entry in entries.filter(|entry| entry.labels.is_some() && entry.key.starts_with(prefix)) {
        if let [outer @ .., ""] = &names(prefix, separator, entry.labels.as_ref())[..]
            && outer.iter().any(|name| name.contains(separator))
        {
            return label_in(entry.labels.as_ref());
        }
    }
    None
}

/// A new override without labels is the same variable as the entry that it overrides.
fn keep_variable(state: &State, step: &mut Step) {
    let Some(new) = step.new.as_mut().filter(|new| new.labels.is_none()) else { return };
    let is_kept = |entry: &Entry| Variables::keeps_name(entry.labels.as_ref());
    if state.own(&step.namespace, &step.key).is_none()
        && state.effective(&step.namespace, &step.key).is_some_and(is_kept)
    {
        new.labels = Some(Variables::with_kept_name(None));
    }
}

fn keep_names(state: &State, family: &Family, step: &mut Step) {
    let Some(new) = &mut step.new else { return };
    let keeps_labels = new.labels.is_none() && state.own(&step.namespace, &step.key).is_some();
    if keeps_labels || label_in(new.labels.as_ref()).is_some() {
        return;
    }
    let lineage = family.lineage(&step.namespace);
    if let Some(effective) = lineage.iter().find_map(|source| state.own(source, &step.key))
        && let Some(label) = label_in(effective.labels.as_ref())
    {
        new.labels = Some(with_label(new.labels.as_ref(), label));
    }
}

fn state_names(state: &State, nesting: &Nesting, joined: &JoinedNames, step: &mut Step) {
    let Some(new) = &mut step.new else { return };
    let old = state.own(&step.namespace, &step.key);
    let old_labels = old.and_then(|old| old.labels.as_ref());
    let given = label_in(new.labels.as_ref());
    let is_settled = || label_in(old_labels).is_none() && old.is_some_and(|old| is_unchanged(old, new));
    if given.is_none() && (!joined.reach(&step.key) || is_settled()) {
        return;
    }
    new.labels = match &nesting.separator {
        None => Some(with_label(new.labels.as_ref(), given.unwrap_or(NO_LABEL))),
        Some(separator) => {
            let label = given.map_or_else(|| default_label(&step.key, separator), str::to_owned);
            Some(with_label(old_labels.or(new.labels.as_ref()), &label)).filter(|labels| Some(labels) != old_labels)
        }
    };
}
