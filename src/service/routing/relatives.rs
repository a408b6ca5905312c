//! Finds the namespaces that inheritance connects with some others, as far as a caller may read them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::host::StoreError;
use confman_core::model::{Grants, Inheritance, Namespace, NamespaceState, Role};
use confman_storage::apply::model_view;
use confman_storage::keys::StateView;
use serde::{Deserialize, Serialize};

use super::rpc::{Encoded, Rpc, RpcKind, Served, Serving};

/// Some namespaces, their descendants, and the ancestors of both.
pub(super) struct Relatives {
    /// Those that exist, in byte order.
    pub namespaces: Vec<NamespaceState>,
    /// Whether it has all descendants.
    pub is_complete: bool,
}

impl Relatives {
    /// Lists at most `children_max` children, with those that the caller may not read.
    pub fn read(
        view: &StateView,
        first: &BTreeSet<Namespace>,
        grants: &Grants,
        children_max: usize,
    ) -> Result<Relatives, StoreError> {
        let mut affected = first.clone();
        let is_complete = add_descendants(view, grants, &mut affected, children_max)?;
        let mut found = BTreeMap::new();
        let mut open: Vec<_> = affected.into_iter().collect();
        while let Some(path) = open.pop() {
            if !found.contains_key(&path)
                && grants.allow(Role::Reader, &path)
                && let Some(namespace) = view.namespace(&path)?
            {
                open.extend(namespace.parents.iter().cloned());
                found.insert(path, namespace);
            }
        }
        Ok(Relatives { namespaces: found.into_values().collect(), is_complete })
    }
}

/// Requests those of some namespaces that have a descendant which these grants may not read.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct HiddenDescendants {
    pub of: BTreeSet<Namespace>,
    pub grants: Arc<Grants>,
}

impl HiddenDescendants {
    fn read(&self, view: &StateView) -> Result<BTreeSet<Namespace>, StoreError> {
        let state = model_view(view);
        let mut found = BTreeSet::new();
        // These have only readable descendants.
        let mut visible = BTreeSet::new();
        'namespaces: for first in self.of.iter().filter(|namespace| view.owns(namespace)) {
            let mut seen = BTreeSet::from([first.clone()]);
            let mut open = vec![first.clone()];
            while let Some(parent) = open.pop() {
                for child in Inheritance::children_of(&state, &parent, usize::MAX)? {
                    if !self.grants.allow(Role::Reader, &child) {
                        found.insert(first.clone());
                        continue 'namespaces;
                    }
                    if !visible.contains(&child) && seen.insert(child.clone()) {
                        open.push(child);
                    }
                }
            }
            visible.append(&mut seen);
        }
        Ok(found)
    }
}

impl Rpc for HiddenDescendants {
    const KIND: RpcKind = RpcKind::HiddenDescendants;
    type Response = BTreeSet<Namespace>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let view = on.replica.view()?;
        on.replica.look(&view, move |view| Ok(Encoded::new(&self.read(view)?))).await
    }
}

/// Returns false if there are too many.
fn add_descendants(
    view: &StateView,
    grants: &Grants,
    affected: &mut BTreeSet<Namespace>,
    mut children_left: usize,
) -> Result<bool, StoreError> {
    let state = model_view(view);
    let mut open: Vec<_> = affected.iter().cloned().collect();
    while let Some(parent) = open.pop() {
        for child in Inheritance::children_of(&state, &parent, children_left + 1)? {
            if children_left == 0 {
                return Ok(false);
            }
            children_left -= 1;
            if grants.allow(Role::Reader, &child) && affected.insert(child.clone()) {
                open.push(child);
            }
        }
    }
    Ok(true)
}
