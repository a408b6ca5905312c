//! Which audit events of other namespaces have changed what a namespace inherits.

use std::collections::{BTreeMap, BTreeSet};
use std::slice::from_ref;

use confman_core::base::LogIndex;
use confman_core::host::StoreError;
use confman_core::model::{AuditEvent, KeyState, Namespace, NamespaceRecord, lineage};

use super::{StateView, Steps, namespace_history, namespaces};

/// For each ancestor of some namespaces, those of them that may have inherited from it within the history.
pub type DescendantsByAncestor = BTreeMap<Namespace, Vec<Namespace>>;

/// For each namespace, all parents that it has had within the history.
pub type ParentsByNamespace = BTreeMap<Namespace, Vec<Namespace>>;

impl StateView {
    /// A namespace, and all that may have been its ancestors within the history.
    pub fn ancestors_ever(&self, descendant: &Namespace) -> Result<Vec<Namespace>, StoreError> {
        lineage(from_ref(descendant), |namespace| self.parents_ever(namespace))
    }

    fn parents_ever(&self, namespace: &Namespace) -> Result<Vec<Namespace>, StoreError> {
        let mut states = Vec::from_iter(self.namespace(namespace)?);
        let mut steps = Steps::new(namespace_history::range(self.group, namespace));
        while !steps.is_done() {
            for (_, row) in steps.next(self.raw(), usize::MAX)? {
                let record = namespace_history::decode(namespace.clone(), &row).map_err(|e| self.unreadable(e));
                states.extend(NamespaceRecord::live(record?));
            }
        }
        Ok(Vec::from_iter(BTreeSet::from_iter(states.into_iter().flat_map(|state| state.parents))))
    }

    /// A namespace and those below it, including deleted ones that the history has.
    pub fn namespaces_within(&self, top: &Namespace) -> Result<Vec<Namespace>, StoreError> {
        let (mut steps, mut all) =
            (Steps::new(namespaces::range(self.group, &format!("{top}/"), None)), vec![top.clone()]);
        while !steps.is_done() {
            for (row_key, _) in steps.next(self.raw(), usize::MAX)? {
                all.push(namespaces::decode_key(self.group, &row_key).map_err(|e| self.unreadable(e))?);
            }
        }
        Ok(all)
    }

    /// The namespaces of [`StateView::namespaces_within`] that this group has, each with all parents that it has had
    /// within the history. Two scans are much cheaper than a search for each namespace.
    pub fn parents_ever_within(&self, top: &Namespace) -> Result<ParentsByNamespace, StoreError> {
        let below = format!("{top}/");
        let mut found = ParentsByNamespace::from([(top.clone(), self.parents_ever(top)?)]);
        let parents_in = |record| NamespaceRecord::live(record).map(|state| state.parents).unwrap_or_default();
        let mut current = Steps::new(namespaces::range(self.group, &below, None));
        while !current.is_done() {
            for (row_key, row) in current.next(self.raw(), usize::MAX)? {
                let path = namespaces::decode_key(self.group, &row_key).map_err(|e| self.unreadable(e))?;
                let record = namespaces::decode(path.clone(), &row).map_err(|e| self.unreadable(e))?;
                found.insert(path, parents_in(record));
            }
        }
        let mut earlier = Steps::new(namespace_history::range_under(self.group, &below));
        while !earlier.is_done() {
            for (row_key, row) in earlier.next(self.raw(), usize::MAX)? {
                let (path, _) = namespace_history::decode_key(self.group, &row_key).map_err(|e| self.unreadable(e))?;
                let record = namespace_history::decode(path.clone(), &row).map_err(|e| self.unreadable(e))?;
                let parents = found.entry(path).or_default();
                parents.extend(parents_in(record));
                parents.sort_unstable();
                parents.dedup();
            }
        }
        found.retain(|namespace, _| self.owns(namespace));
        Ok(found)
    }

    /// `known` saves the searches for the parents that the caller has read already.
    pub fn descendants_by_ancestor(
        &self,
        descendants: &[Namespace],
        mut known: ParentsByNamespace,
    ) -> Result<DescendantsByAncestor, StoreError> {
        let mut descendants_of = DescendantsByAncestor::new();
        let mut parents = |namespace: &Namespace| {
            if !known.contains_key(namespace) {
                known.insert(namespace.clone(), self.parents_ever(namespace)?);
            }
            Ok::<_, StoreError>(known[namespace].clone())
        };
        for descendant in descendants {
            for ancestor in lineage(from_ref(descendant), &mut parents)?.into_iter().skip(1) {
                descendants_of.entry(ancestor).or_default().push(descendant.clone());
            }
        }
        Ok(descendants_of)
    }

    /// Returns a flag for each event, which is set if one of the descendants has inherited the event.
    pub fn inherited_by(&self, descendants: &[Namespace], events: &[AuditEvent]) -> Result<Vec<bool>, StoreError> {
        let descendants_of = self.descendants_by_ancestor(descendants, ParentsByNamespace::new())?;
        events.iter().map(|event| self.is_inherited(&descendants_of, event)).collect()
    }

    /// Whether one of the descendants has inherited the event. Below the floor, the state at the floor decides.
    pub fn is_inherited(&self, descendants_of: &DescendantsByAncestor, event: &AuditEvent) -> Result<bool, StoreError> {
        let floor = self.floor().unwrap_or_default().index;
        let source = event.namespace.as_ref().filter(|_| event.is_inheritable());
        let at = event.id.revision.index;
        for descendant in source.and_then(|source| descendants_of.get(source)).into_iter().flatten() {
            // An event has the old value too, which the descendant must have seen.
            let before = LogIndex(at.0.saturating_sub(1));
            if self.shows(descendant, event, at.max(floor))? && self.shows(descendant, event, before.max(floor))? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether the namespace of an event is an ancestor, and no nearer one has its key.
    fn shows(&self, descendant: &Namespace, event: &AuditEvent, at: LogIndex) -> Result<bool, StoreError> {
        for namespace in self.lineage(descendant, Some(at))?.into_iter().flat_map(|lineage| lineage.namespaces) {
            if Some(&namespace) == event.namespace.as_ref() {
                return Ok(true);
            }
            if let Some(key) = &event.key
                && let Some(KeyState::Live(_)) = self.read_key_state_at(&namespace, key, at)?
            {
                break;
            }
        }
        Ok(false)
    }
}
