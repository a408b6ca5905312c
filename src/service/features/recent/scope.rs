//! Which events a request sees in one group.

use std::collections::BTreeMap;
use std::slice::from_ref;

use confman_core::base::LogIndex;
use confman_core::host::{Direction, StoreError};
use confman_core::model::{Action, AuditEvent, Grants, Namespace, Role};
use confman_storage::keys::{DescendantsByAncestor, ParentsByNamespace, Space, StateView};

/// Some namespaces of a group, and what they inherit.
pub(super) struct Scope<'a> {
    pub view: &'a StateView,
    selected: Selected<'a>,
    descendants: DescendantsByAncestor,
    /// The number of selected namespaces. `None` if that is all.
    count: Option<usize>,
}

enum Selected<'a> {
    Within(&'a Grants),
    Only(&'a Namespace),
}

impl<'a> Scope<'a> {
    /// All that these grants cover.
    pub fn within(view: &'a StateView, grants: &'a Grants) -> Result<Scope<'a>, StoreError> {
        // A grant on everything covers the ancestors too.
        let mut parents = ParentsByNamespace::new();
        for top in grants.iter().filter_map(|grant| grant.prefix.as_ref()) {
            parents.extend(view.parents_ever_within(top)?);
        }
        let namespaces: Vec<_> = parents.keys().cloned().collect();
        let count = grants.iter().all(|grant| grant.prefix.is_some()).then_some(namespaces.len());
        let descendants = view.descendants_by_ancestor(&namespaces, parents)?;
        Ok(Scope { view, selected: Selected::Within(grants), descendants, count })
    }

    /// One namespace, without those below it.
    pub fn only(view: &'a StateView, namespace: &'a Namespace, inherits: bool) -> Result<Scope<'a>, StoreError> {
        let inheriting = if inherits { from_ref(namespace) } else { &[] };
        let descendants = view.descendants_by_ancestor(inheriting, ParentsByNamespace::new())?;
        Ok(Scope { view, selected: Selected::Only(namespace), descendants, count: Some(1) })
    }

    /// Whether it is known to select at most this many namespaces.
    pub fn has_at_most(&self, limit: usize) -> bool {
        self.count.is_some_and(|count| count <= limit)
    }

    /// The number of selected namespaces, up to a limit.
    pub fn count(&self, limit: usize) -> Result<usize, StoreError> {
        if let Some(count) = self.count {
            return Ok(count.min(limit));
        }
        Ok(self.view.raw().scan(&Space::Namespaces.range(self.view.group()), limit, Direction::Forward)?.len())
    }

    fn selects(&self, namespace: &Namespace) -> bool {
        match self.selected {
            Selected::Within(grants) => grants.allow(Role::Reader, namespace),
            Selected::Only(only) => only == namespace,
        }
    }

    /// Whether the namespace is selected, or has been an ancestor of a selected one.
    pub fn depends_on(&self, namespace: &Namespace) -> bool {
        self.selects(namespace) || self.descendants.contains_key(namespace)
    }

    /// The events of one revision that the request sees.
    pub fn visible(&self, mut events: Vec<AuditEvent>) -> Result<Vec<AuditEvent>, StoreError> {
        // That a namespace is created with its first entry needs no line of its own.
        if events.iter().any(writes_entry) {
            events.retain(writes_entry);
        }
        let mut visible = Vec::new();
        for event in events.into_iter().filter(changes_configuration) {
            if let Some(namespace) = &event.namespace
                && self.view.owns(namespace)
                && (self.selects(namespace) || self.view.is_inherited(&self.descendants, &event)?)
            {
                visible.push(event);
            }
        }
        Ok(visible)
    }

    /// For each namespace that can have visible events, the index of its last event in a log before an index.
    pub fn last_events(&self, log: &StateView, before: LogIndex) -> Result<BTreeMap<Namespace, LogIndex>, StoreError> {
        let mut found = BTreeMap::new();
        let mut unknown: Vec<_> = self.descendants.keys().cloned().collect();
        match self.selected {
            Selected::Only(namespace) => unknown.push(namespace.clone()),
            Selected::Within(grants) => {
                for grant in grants.iter() {
                    let below = grant.prefix.as_ref().map_or(String::new(), |top| format!("{top}/"));
                    found.extend(log.audited_namespaces(&below, usize::MAX)?);
                    unknown.extend(grant.prefix.clone());
                }
            }
        }
        unknown.extend(found.iter().filter(|(_, last)| **last >= before).map(|(namespace, _)| namespace.clone()));
        found.retain(|namespace, last| *last < before && self.view.owns(namespace));
        for namespace in unknown.into_iter().filter(|namespace| self.view.owns(namespace)) {
            if let Some(last) = log.last_audited(&namespace, before)? {
                found.insert(namespace, last);
            }
        }
        Ok(found)
    }
}

pub(super) fn writes_entry(event: &AuditEvent) -> bool {
    matches!(event.action, Action::ConfigSet | Action::ConfigDelete)
}

fn changes_configuration(event: &AuditEvent) -> bool {
    let action = event.action.as_str().split_once('.');
    matches!(action, Some(("config" | "namespace" | "quota", _) | ("policy", "set" | "delete")))
}
