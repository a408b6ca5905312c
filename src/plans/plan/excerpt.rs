//! What a [check](super::check()) knows of a cluster.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::wire::{Entry, Namespace};

use super::family::Family;
use super::state::State;

/// The part of a cluster that decides the warnings of some operations.
#[derive(Default)]
pub struct Excerpt {
    /// The written namespaces that exist, their descendants, and the ancestors of both.
    pub namespaces: Vec<Namespace>,
    /// Their entries, with masked secrets. If a parent is not in the excerpt, its child also has the inherited ones.
    pub entries: Vec<Entry>,
    /// The keys that were read, if a limit has left out others that matter.
    pub limited_to: Option<BTreeSet<String>>,
}

impl Excerpt {
    /// Selects the namespaces of an excerpt from all that exist.
    pub fn of_family(mut namespaces: Vec<Namespace>, written: &BTreeSet<&str>) -> Excerpt {
        let mut family = Family::default();
        namespaces.iter().for_each(|namespace| family.set(&namespace.path, namespace.parents.clone()));
        let affected = written.iter().flat_map(|path| family.descendants(path)).chain(written.iter().copied());
        let needed = BTreeSet::from_iter(affected.flat_map(|path| family.lineage(path)));
        namespaces.retain(|namespace| needed.contains(namespace.path.as_str()));
        Excerpt { namespaces, ..Excerpt::default() }
    }
}

impl From<Excerpt> for State {
    fn from(Excerpt { namespaces, entries, limited_to }: Excerpt) -> State {
        let mut state = State { limited_to, ..State::default() };
        let mut inherited = BTreeMap::<String, Vec<Entry>>::new();
        for namespace in namespaces {
            inherited.insert(namespace.path.clone(), Vec::new());
            state.stored.entry(namespace.path.clone()).or_default();
            state.add_namespace(namespace);
        }
        for entry in entries {
            if !state.knows(&entry.key) {
                continue;
            }
            if entry.from.is_some() {
                inherited.entry(entry.namespace.clone()).or_default().push(entry);
            } else {
                state.stored.entry(entry.namespace.clone()).or_default().entries.insert(entry.key.clone(), entry);
            }
        }
        for (namespace, entries) in inherited {
            state.add_hidden(&namespace, entries);
        }
        state
    }
}
