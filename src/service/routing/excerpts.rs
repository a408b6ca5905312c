//! Requests the [`Excerpt`] of a write from a replica of its group.

use std::collections::BTreeSet;
use std::sync::Arc;

use confman_core::base::limits::limits;
use confman_core::host::{StoreError, Work};
use confman_core::model::{Grants, Namespace};
use confman_storage::keys::{Excerpt, ExcerptKeys, ExcerptReader, ReferrerIndex, StateView};
use serde::{Deserialize, Serialize};

use super::relatives::Relatives;
use super::rpc::{Encoded, Rpc, RpcKind, Served, Serving};
use crate::replica::ReadError;

limits! {
    /// The number of children that are listed. With more, the excerpt says that it is incomplete.
    CHILDREN_MAX: usize = 32_768;
}

/// Requests some keys in the written namespaces, their descendants, and the ancestors of both.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ExcerptQuery {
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
        let relatives = Relatives::read(view, &self.written, &self.grants, CHILDREN_MAX.get())?;
        let mut excerpt = ExcerptReader::new(view, relatives.namespaces)?.read(&self.keys, index)?;
        excerpt.is_complete &= relatives.is_complete;
        Ok(excerpt)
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
