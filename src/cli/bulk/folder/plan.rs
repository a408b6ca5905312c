//! What differs between the files and the cluster.

use std::collections::{BTreeMap, BTreeSet};

use super::file::File;
use crate::cli::bulk::plan::Step;
use crate::formats::Settings;
use crate::wire::{Entry, Namespace, NewValue};

/// The changes of one namespace.
pub(super) struct Difference {
    pub namespace: String,
    /// The name of its file.
    pub file: String,
    /// `None` if it does not exist.
    pub current: Option<Namespace>,
    /// The settings to write. `None` if they need no write.
    pub settings: Option<Settings>,
    /// In the order of their keys.
    pub changes: Vec<Change>,
}

pub(super) struct Change {
    pub key: String,
    pub before: Option<Entry>,
    /// `None` deletes the entry.
    pub after: Option<NewValue>,
}

/// What a person must know besides the changes.
#[derive(Default)]
pub(super) struct Remarks {
    pub problems: Vec<String>,
    pub notes: Vec<String>,
    /// The number of entries that `--prune` would delete.
    pub unlisted: usize,
}

impl Difference {
    /// Compares a file with the stored entries, whose secrets are masked.
    pub fn new(
        (namespace, name, mut file): (String, String, File),
        (current, stored): (Option<Namespace>, Vec<Entry>),
        prune: bool,
        remarks: &mut Remarks,
    ) -> Difference {
        let mut stored = BTreeMap::from_iter(stored.into_iter().map(|entry| (entry.key.clone(), entry)));
        for key in &file.secrets {
            let why = match stored.remove(key) {
                Some(entry) if entry.secret => continue,
                Some(_) => "is a plain entry",
                None => "does not exist",
            };
            remarks
                .problems
                .push(format!("{name}: the secret {key} {why}. Run `confman set {namespace} {key} --secret`"));
        }
        if let Err(problems) = file.fit(&namespace, &stored) {
            remarks.problems.extend(problems.lines().map(|problem| format!("{name}: {problem}")));
        }
        let mut changes = Vec::new();
        for (key, mut new) in file.entries {
            let before = stored.remove(&key);
            if before.as_ref().is_some_and(|old| old.secret) {
                remarks.problems.push(format!("{name}: {key} is a secret. Remove its value from the file"));
                continue;
            }
            if before.as_ref().is_some_and(|old| has_content(old, &new)) {
                continue;
            }
            if let Err(error) = new.value_type.check_new(&new.value) {
                remarks.problems.push(format!("{name}: {key}: invalid {}: {error}", new.value_type.as_str()));
            }
            // Without the member, the request is also valid before an upgrade is finished.
            new.labels.take_if(|labels| labels.is_empty() && before.as_ref().is_none_or(|old| old.labels.is_none()));
            changes.push(Change { key, before, after: Some(new) });
        }
        for (key, old) in stored {
            match (old.secret, prune) {
                (true, true) => {
                    remarks.notes.push(format!("kept the secret {namespace}/{key}, which {name} does not name"))
                }
                (true, false) => {}
                (false, true) => changes.push(Change { key, before: Some(old), after: None }),
                (false, false) => remarks.unlisted += 1,
            }
        }
        changes.sort_by(|one, other| one.key.cmp(&other.key));
        let mut difference = Difference { namespace, file: name, current, settings: None, changes };
        // A namespace is created with its first entry.
        let is_implied = difference.current.is_some() || !difference.changes.is_empty();
        difference.settings = file.settings.filter(|new| *new != difference.old_settings() || !is_implied);
        difference
    }

    pub fn is_empty(&self) -> bool {
        self.settings.is_none() && self.changes.is_empty()
    }

    pub fn old_settings(&self) -> Settings {
        let of = |it: &Namespace| Settings { description: it.description.clone(), parents: it.parents.clone() };
        self.current.as_ref().map(of).unwrap_or_default()
    }

    /// Whether it loses a parent. That waits for its entries, which may replace those of the parent.
    pub fn loses_a_parent(&self) -> bool {
        let old = self.old_settings().parents;
        self.settings.as_ref().is_some_and(|new| old.iter().any(|parent| !new.parents.contains(parent)))
    }

    /// Sets come before deletes, so that no entry is missing between two transactions.
    pub fn steps(&self) -> Vec<Step> {
        let (sets, deletes): (Vec<_>, Vec<_>) = self.changes.iter().partition(|change| change.after.is_some());
        let step = |it: &Change| Step::new(&self.namespace, &it.key, it.before.as_ref(), it.after.clone());
        sets.into_iter().chain(deletes).map(step).collect()
    }
}

fn has_content(old: &Entry, new: &NewValue) -> bool {
    let has_labels = new.labels.as_ref().is_none_or(|labels| labels.iter().eq(old.labels.iter().flatten()));
    has_labels && old.value_type == new.value_type && old.value == new.value
}

/// The parents of all namespaces once the plan is applied.
pub(super) struct Family<'a>(BTreeMap<&'a str, &'a [String]>);

impl<'a> Family<'a> {
    pub fn new(existing: &'a BTreeMap<String, Namespace>, plan: &'a [Difference]) -> Family<'a> {
        let mut parents = BTreeMap::from_iter(existing.values().map(|it| (it.path.as_str(), &it.parents[..])));
        for Difference { namespace, settings, .. } in plan {
            let kept = parents.entry(namespace).or_default();
            *kept = settings.as_ref().map_or(*kept, |new| &new.parents[..]);
        }
        Family(parents)
    }

    pub fn namespaces(&self) -> impl Iterator<Item = &'a str> {
        self.0.keys().copied()
    }

    pub fn ancestors(&self, namespace: &str) -> BTreeSet<&'a str> {
        let (mut open, mut found) = (vec![namespace], BTreeSet::new());
        while let Some(next) = open.pop() {
            let parents = self.0.get(next).copied().unwrap_or_default().iter().map(String::as_str);
            for parent in parents.filter(|parent| found.insert(*parent)) {
                open.push(parent);
            }
        }
        found
    }

    /// Why the new parents of a namespace would be refused.
    pub fn problem(&self, difference: &Difference) -> Option<String> {
        let (Difference { namespace, file, settings, .. }, old) = (difference, difference.old_settings().parents);
        let mut added = settings.as_ref()?.parents.iter().filter(|parent| !old.contains(parent));
        if let Some(parent) = added.find(|parent| !self.0.contains_key(parent.as_str())) {
            return Some(format!("{file}: the parent {parent} does not exist, or your key may not read it"));
        }
        self.ancestors(namespace)
            .contains(namespace.as_str())
            .then(|| format!("{file}: {namespace} would inherit from itself"))
    }
}
