//! Divides the steps that need a review among change requests.
//!
//! Reviewers publish those one by one. So the steps that show in the same effective namespace share a change request if
//! they fit into one. Otherwise their deletes wait for a later plan, and no application misses a key in between.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::LogId;
use confman_core::base::limits::TXN_OPS_MAX;
use confman_core::model::CHANGE_BYTES_MAX;

use super::Plan;
use super::family::walk;
use super::route::{pack, size};

/// The change requests of a plan.
#[derive(Debug, Default)]
pub struct Drafts {
    /// The indexes of the steps of each. The sets of an ancestor come before those of its descendants.
    pub changes: Vec<Vec<usize>>,
    /// The number of deletes that are not proposed until these are published.
    pub waiting_deletes: usize,
}

impl Plan {
    /// Packs steps into change requests. Each is in one Raft group.
    pub fn drafts(&self, steps: &[usize]) -> Drafts {
        let mut drafts = Drafts::default();
        let mut by_group = BTreeMap::<_, Vec<Vec<usize>>>::new();
        for mut unit in self.seen_together(steps) {
            let revision = self.revision(&self.steps[unit[0]].namespace).parse().ok();
            let units = by_group.entry(revision.map(LogId::group)).or_default();
            if unit.len() <= TXN_OPS_MAX && unit.iter().map(|n| self.draft_bytes(*n)).sum::<usize>() <= CHANGE_BYTES_MAX
            {
                units.push(unit);
                continue;
            }
            let sets = Vec::from_iter(unit.iter().copied().filter(|n| self.steps[*n].new.is_some()));
            let has_sets = !sets.is_empty();
            if has_sets {
                drafts.waiting_deletes += unit.len() - sets.len();
                unit = sets;
            }
            let mut by_namespace = self.ancestors_first(unit);
            // The entries that refer to a key are deleted before it.
            if !has_sets {
                by_namespace.reverse();
            }
            units.append(&mut by_namespace);
        }
        for units in by_group.into_values() {
            drafts.changes.extend(pack(units, |n| self.draft_bytes(n), CHANGE_BYTES_MAX, false));
        }
        drafts
    }

    /// A change request also has the old value.
    fn draft_bytes(&self, step: usize) -> usize {
        let step = &self.steps[step];
        size(step) + self.replaced(step).map_or(0, |old| old.value.len())
    }

    /// Divides steps so that no namespace has or inherits the entries of two parts.
    fn seen_together(&self, steps: &[usize]) -> Vec<Vec<usize>> {
        let written = BTreeSet::from_iter(steps.iter().map(|n| self.steps[*n].namespace.as_str()));
        let mut links = BTreeMap::<&str, BTreeSet<&str>>::new();
        for viewer in self.affected() {
            let mut sources = [self.family.lineage(viewer), self.state.family.lineage(viewer)].concat();
            sources.retain(|source| written.contains(source));
            for pair in sources.windows(2) {
                links.entry(pair[0]).or_default().insert(pair[1]);
                links.entry(pair[1]).or_default().insert(pair[0]);
            }
        }
        let mut heads = BTreeMap::new();
        for namespace in written {
            if !heads.contains_key(namespace) {
                let linked = walk(namespace, |it| links.get(it).into_iter().flatten().copied().collect());
                heads.extend(linked.into_iter().map(|it| (it, namespace)));
            }
        }
        let mut units = BTreeMap::<&str, Vec<usize>>::new();
        for &n in steps {
            units.entry(heads[self.steps[n].namespace.as_str()]).or_default().push(n);
        }
        units.into_values().collect()
    }

    /// Divides steps by their namespaces.
    fn ancestors_first(&self, steps: Vec<usize>) -> Vec<Vec<usize>> {
        let mut units = BTreeMap::<_, Vec<usize>>::new();
        for n in steps {
            let namespace = self.steps[n].namespace.as_str();
            units.entry((self.family.lineage(namespace).len(), namespace)).or_default().push(n);
        }
        units.into_values().collect()
    }
}
