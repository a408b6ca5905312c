//! The reads of a request that was brought to a replica of its namespace: see [`Reader::routed_to`]. Each passes what
//! it has read to a function, which runs on another thread if the read does.

use std::sync::Arc;

use confman_core::base::LogId;
use confman_core::model::{Entry, Key, Namespace, NamespaceState, QuotaState};
use confman_storage::keys::Selection;

use super::{ReadOptions, Reader, Refusal};
use crate::replica::{
    ApiHandle, DiffAnswer, HistoryAnswer, ListAnswer, ListRequest, Moment, PageRequest, ReadAnswer, ReadError,
    UnreadEntries,
};
use crate::routing::references::resolve_at;
use crate::routing::{BrokenReference, Locator, Resolved};

/// Reads the rest of a list or a file. All parts are of the revision for which the reader has confirmed the credential.
pub struct Parts {
    replica: ApiHandle,
    groups: Arc<Locator>,
}

impl Parts {
    /// See [`ApiHandle::next_part`].
    pub async fn next<T: Send + 'static>(
        &self,
        unread: UnreadEntries,
        shape: impl Fn(ListAnswer) -> T + Send + 'static,
    ) -> Result<T, ReadError> {
        self.replica.next_part(unread, |group| self.groups.local(group), shape).await
    }
}

impl Reader<'_> {
    fn replica(&self) -> &ApiHandle {
        self.replica.expect("a request about one namespace is brought to its replica")
    }

    pub async fn namespace(&self, namespace: &Namespace) -> Result<ReadAnswer<Option<NamespaceState>>, Refusal> {
        self.require(namespace)?;
        self.confirmed(self.replica().namespace(namespace).await)
    }

    pub async fn quota(&self, namespace: &Namespace) -> Result<ReadAnswer<Option<QuotaState>>, Refusal> {
        self.require(namespace)?;
        self.confirmed(self.replica().quota(namespace).await)
    }

    /// The revision that last changed the current entries, or a later one.
    pub async fn last_change(&self, of: Selection<'_>) -> Result<ReadAnswer<Option<LogId>>, Refusal> {
        self.require(of.namespace)?;
        let changed = match of.is_effective {
            true => self.replica().last_effective_change(of.namespace).await,
            false => self.replica().last_change(of.namespace).await,
        };
        self.confirmed(changed)
    }

    /// See [`ApiHandle::list`].
    pub async fn list<T: Send + 'static>(
        &self,
        request: ListRequest<'_>,
        shape: impl Fn(ListAnswer) -> T + Send + 'static,
    ) -> Result<ReadAnswer<T>, Refusal> {
        self.require(request.of.namespace)?;
        self.confirmed(self.replica().list(request, shape).await)
    }

    /// See [`ApiHandle::fold`].
    pub async fn fold<T: Send + 'static, E: Send + 'static>(
        &self,
        of: Selection<'_>,
        at: Option<Moment>,
        begin: impl Fn() -> T + Send + 'static,
        take: impl Fn(&mut T, &ListAnswer) -> Result<(), E> + Send + 'static,
    ) -> Result<ReadAnswer<(Option<LogId>, Result<T, E>)>, Refusal> {
        self.require(of.namespace)?;
        self.confirmed(self.replica().fold(of, at, begin, take).await)
    }

    /// Resolves the references of entries that were read at this moment.
    pub async fn resolve(
        &self,
        namespace: &Namespace,
        at: Option<Moment>,
        entries: Vec<Entry>,
    ) -> Result<Result<Resolved, BrokenReference>, Refusal> {
        self.require(namespace)?;
        self.confirmed(resolve_at(self.replica(), (namespace.clone(), at), entries, self.disclosure().await?).await)
    }

    pub fn parts(&self) -> Parts {
        Parts { replica: self.replica().clone(), groups: self.services.groups.clone() }
    }

    /// See [`ApiHandle::history`].
    pub async fn history<T: Send + 'static>(
        &self,
        namespace: &Namespace,
        key: &Key,
        page: PageRequest<'_>,
        shape: impl Fn(HistoryAnswer) -> T + Send + 'static,
    ) -> Result<ReadAnswer<Option<T>>, Refusal> {
        self.require(namespace)?;
        self.confirmed(self.replica().history(namespace, key, page, shape).await)
    }

    /// A page of the differences between the namespace at `from`, and as `to` selects it.
    pub async fn diff<T: Send + 'static>(
        &self,
        namespace: &Namespace,
        (from, to): (Moment, ReadOptions),
        page: PageRequest<'_>,
        shape: impl Fn(DiffAnswer) -> T + Send + 'static,
    ) -> Result<ReadAnswer<T>, Refusal> {
        self.require(namespace)?;
        self.confirmed(self.replica().diff_of((namespace, to.is_effective), (from, to.at), page, shape).await)
    }
}
