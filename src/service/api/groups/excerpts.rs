//! Requests the [`Excerpt`] of a write from a replica of its group.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::rpc::{Encoded, Rpc, RpcKind, Served, Serving};
use crate::api::ReadError;
use crate::apply::model_view;
use crate::base::limits::limits;
use crate::host::{StoreError, Work};
use crate::keys::{Excerpt, ExcerptKeys, ExcerptReader, ReferrerIndex, StateView};
use crate::model::{Grants, Inheritance, Namespace, NamespaceState, Role};

limits! {
    /// The number of descendants whose entries are read.
    DESCENDANTS_MAX: usize = 100;
    /// The number of children that are listed, with those that the caller may not read.
    CHILDREN_MAX: usize = 4096;
}

/// Requests some keys in the written namespaces, their descendants, and the ancestors of both.
#[derive(Clone, Serialize, Deserialize)]
pub(in crate::api) struct ExcerptQuery {
    pub written: BTreeSet<Namespace>,
    pub keys: ExcerptKeys,
    /// The excerpt has only the namespaces that these grants may read.
    pub grants: Arc<Grants>,
}

impl ExcerptQuery {
    fn read(&self, view: &StateView, index: Option<&mut ReferrerIndex>) -> Result<Excerpt, StoreError> {
        if !self.written.iter().all(|namespace| view.owns(namespace)) {
            return Ok(Excerpt::default());
        }
        let mut affected = self.written.clone();
        let has_all_descendants = self.add_descendants(view, &mut affected)?;
        let namespaces = self.with_ancestors(view, affected)?;
        let mut excerpt = ExcerptReader::new(view, namespaces)?.read(&self.keys, index)?;
        // Otherwise every write to a namespace with many descendants would have a warning.
        if self.keys.needs_referrers() {
            excerpt.is_complete &= has_all_descendants;
        }
        Ok(excerpt)
    }

    /// Returns false if there are too many.
    fn add_descendants(&self, view: &StateView, affected: &mut BTreeSet<Namespace>) -> Result<bool, StoreError> {
        let state = model_view(view);
        let mut open = Vec::from_iter(affected.iter().cloned());
        let mut children_left = CHILDREN_MAX.get();
        while let Some(parent) = open.pop() {
            for child in Inheritance::children_of(&state, &parent, children_left + 1)? {
                if children_left == 0 || affected.len() >= self.written.len() + DESCENDANTS_MAX.get() {
                    return Ok(false);
                }
                children_left -= 1;
                if self.grants.allow(Role::Reader, &child) && affected.insert(child.clone()) {
                    open.push(child);
                }
            }
        }
        Ok(true)
    }

    fn with_ancestors(&self, view: &StateView, first: BTreeSet<Namespace>) -> Result<Vec<NamespaceState>, StoreError> {
        let mut found = BTreeMap::new();
        let mut open = Vec::from_iter(first);
        while let Some(path) = open.pop() {
            if !found.contains_key(&path)
                && self.grants.allow(Role::Reader, &path)
                && let Some(namespace) = view.namespace(&path)?
            {
                open.extend(namespace.parents.iter().cloned());
                found.insert(path, namespace);
            }
        }
        Ok(found.into_values().collect())
    }
}

impl Rpc for ExcerptQuery {
    const KIND: RpcKind = RpcKind::Excerpt;
    type Response = Excerpt;

    async fn serve(self, on: Serving<'_>) -> Served<Excerpt> {
        let host = on.groups.host();
        let replica = on.replica;
        let work = async move {
            let mut index = None;
            if self.keys.needs_referrers() {
                index = Some(replica.shared.referrers.clone().lock_owned().await);
            }
            // The view is taken under the lock, so it is not older than the index.
            let view = replica.view()?;
            let read = move || self.read(&view, index.as_deref_mut()).map(|excerpt| Encoded::new(&excerpt));
            host.offload(Work::Read, read).await.map_err(ReadError::from)
        };
        host.until(replica.read_deadline(), work).await.unwrap_or(Err(ReadError::Overloaded))
    }
}
