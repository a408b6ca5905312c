//! What a cluster has, as far as a plan has read it.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::wire::{Entry, Namespace};

use super::family::Family;
use super::make::Listed;

#[derive(Default)]
pub(super) struct State {
    /// The namespaces that matter to the plan, if the caller may read them.
    pub namespaces: BTreeMap<String, Namespace>,
    /// The namespaces that the list would have if they existed. `None` if that holds for all.
    pub covered: Option<BTreeSet<String>>,
    pub family: Family,
    pub stored: BTreeMap<String, Stored>,
    /// The keys that were read, if others may be missing from `stored`.
    pub limited_to: Option<BTreeSet<String>>,
}

/// The entries of one namespace. Secrets are masked, except those that were compared or copied.
#[derive(Default)]
pub(super) struct Stored {
    pub entries: BTreeMap<String, Entry>,
    pub revision: String,
    /// The caller may not read the namespace. Its entries are those that show in a child, also from its ancestors.
    pub is_hidden: bool,
}

impl From<Listed> for Stored {
    fn from(Listed { entries, revision }: Listed) -> Stored {
        let entries = entries.into_iter().map(|entry| (entry.key.clone(), entry)).collect();
        Stored { entries, revision, is_hidden: false }
    }
}

impl State {
    pub fn add_namespace(&mut self, namespace: Namespace) {
        self.family.set(&namespace.path, namespace.parents.clone());
        self.namespaces.insert(namespace.path.clone(), namespace);
    }

    /// Whether a namespace that `namespaces` lacks does not exist, or may not be read.
    pub fn covers(&self, namespace: &str) -> bool {
        self.covered.as_ref().is_none_or(|covered| covered.contains(namespace))
    }

    /// Whether a key that `stored` lacks does not exist.
    pub fn knows(&self, key: &str) -> bool {
        self.limited_to.as_ref().is_none_or(|keys| keys.contains(key))
    }

    /// The parents that the caller may not read.
    pub fn hidden_parents(&self, namespace: &str) -> impl Iterator<Item = &String> {
        self.family.parents(namespace).iter().filter(|parent| !self.namespaces.contains_key(*parent))
    }

    /// Takes from the effective entries of a namespace what its hidden parents contribute.
    pub fn add_hidden(&mut self, namespace: &str, effective: Vec<Entry>) {
        let hidden = Vec::from_iter(self.hidden_parents(namespace).cloned());
        for parent in &hidden {
            self.stored.entry(parent.clone()).or_default().is_hidden = true;
        }
        let lineage = self.family.lineage(namespace);
        for mut entry in effective {
            let Some(from) = entry.from.take() else { continue };
            if lineage.contains(&from.as_str()) && !hidden.contains(&from) {
                continue;
            }
            let parent = hidden.iter().find(|parent| **parent == from).or(hidden.first());
            if let Some(stored) = parent.and_then(|parent| self.stored.get_mut(parent)) {
                stored.entries.insert(entry.key.clone(), Entry { namespace: from, ..entry });
            }
        }
    }

    pub fn revision(&self, namespace: &str) -> &str {
        self.stored.get(namespace).map_or("", |stored| &stored.revision)
    }

    /// The entries that a namespace stores, in the order of their keys.
    pub fn entries(&self, namespace: &str) -> impl Iterator<Item = &Entry> + use<'_> {
        self.stored.get(namespace).into_iter().flat_map(|stored| stored.entries.values())
    }

    pub fn own(&self, namespace: &str, key: &str) -> Option<&Entry> {
        self.stored.get(namespace)?.entries.get(key)
    }

    /// The entry that an application sees. It has the namespace that stores it.
    pub fn effective(&self, namespace: &str, key: &str) -> Option<&Entry> {
        if self.family.parents(namespace).is_empty() {
            return self.own(namespace, key);
        }
        self.family.lineage(namespace).into_iter().find_map(|source| self.own(source, key))
    }
}
