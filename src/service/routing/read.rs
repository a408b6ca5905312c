//! Reads of one namespace, in whichever group has it.

use std::collections::BTreeSet;
use std::sync::Arc;

use confman_core::base::limits::{PAGE_ITEMS_BYTES, PAGE_ITEMS_MAX};
use confman_core::base::{GroupId, LogId, Monotonic};
use confman_core::model::{ContentFilter, Entry, Grants, Key, Namespace};
use confman_storage::keys::{Excerpt, Selection};
use serde::{Deserialize, Serialize};

use super::Wanted;
use super::excerpts::ExcerptQuery;
use super::gateway::Gateway;
use super::locator::Locator;
use super::relatives::HiddenDescendants;
use super::rpc::{Encoded, Rpc, RpcKind, Served, Serving};
use crate::replica::read::effective;
use crate::replica::{ApiHandle, Moment, ReadAnswer, ReadError};

/// The next entries of a namespace, in byte order. It is sent between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryQuery {
    pub namespace: Namespace,
    /// The prefix of the keys.
    pub prefix: String,
    pub after: Option<Key>,
    pub limit: usize,
    /// Defaults to the current state.
    pub at: Option<Moment>,
    /// Whether it includes what the namespace inherits. Such an entry has the namespace that stores it.
    pub is_effective: bool,
}

/// The answer to an [`EntryQuery`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryPage {
    pub entries: Vec<Entry>,
    /// The state that was read. With it as `at`, the next page shows the same state.
    pub revision: LogId,
    /// If there may be more entries, they are after this key.
    pub next: Option<Key>,
}

impl EntryQuery {
    /// The first page of all current entries that the namespace stores.
    pub fn all(namespace: Namespace) -> EntryQuery {
        EntryQuery {
            namespace,
            prefix: String::new(),
            after: None,
            limit: PAGE_ITEMS_MAX,
            at: None,
            is_effective: false,
        }
    }
}

/// Reads entries without checking grants.
pub struct EntryReads {
    groups: Arc<Locator>,
    gateway: Arc<Gateway>,
}

impl EntryReads {
    pub(crate) fn new(groups: &Arc<Locator>, gateway: &Arc<Gateway>) -> Arc<EntryReads> {
        Arc::new(EntryReads { groups: groups.clone(), gateway: gateway.clone() })
    }

    /// A page of entries, whoever asks. Protocols use a `Reader`.
    pub async fn entries(&self, query: &EntryQuery, wanted: &Wanted) -> Result<EntryPage, ReadError> {
        self.groups.learn(&wanted.versions, wanted.timeout).await?;
        self.groups
            .between_splits(|| async {
                let group = self.groups.group_of(&query.namespace);
                if group != GroupId::MAIN {
                    self.groups.main().fresh(&wanted.of_main(group, false)).await?;
                }
                self.gateway.ask(group, wanted, query.clone()).await
            })
            .await
    }

    /// A namespace and its ancestors at a revision, in the order in which their entries win.
    pub async fn lineage(
        &self,
        namespace: &Namespace,
        at: LogId,
        wanted: &Wanted,
    ) -> Result<Vec<Namespace>, ReadError> {
        let any = wanted.only_timeout();
        self.groups
            .between_splits(|| {
                self.gateway.ask(
                    self.groups.group_of(namespace),
                    &any,
                    LineageQuery { namespace: namespace.clone(), at },
                )
            })
            .await
    }

    /// The entries that decide the warnings of a write.
    pub(crate) async fn excerpt(&self, query: &ExcerptQuery, wanted: &Wanted) -> Result<Excerpt, ReadError> {
        let Some(first) = query.written.first() else { return Ok(Excerpt::default()) };
        self.groups.learn(&wanted.versions, wanted.timeout).await?;
        self.groups
            .between_splits(|| async {
                let group = self.groups.group_of(first);
                if group != GroupId::MAIN {
                    self.groups.main().fresh(&wanted.of_main(group, false)).await?;
                }
                self.gateway.ask(group, wanted, query.clone()).await
            })
            .await
    }

    /// Those of these namespaces that have a descendant which the grants may not read.
    pub async fn with_hidden_descendants(
        &self,
        namespaces: BTreeSet<Namespace>,
        grants: &Arc<Grants>,
        wanted: &Wanted,
    ) -> Result<BTreeSet<Namespace>, ReadError> {
        let read = || async {
            let mut found = BTreeSet::new();
            for group in namespaces.iter().map(|namespace| self.groups.group_of(namespace)).collect::<BTreeSet<_>>() {
                let request = HiddenDescendants { of: namespaces.clone(), grants: grants.clone() };
                found.append(&mut self.gateway.ask(group, wanted, request).await?);
            }
            Ok(found)
        };
        self.groups.between_splits(read).await
    }

    /// One entry. See [`EntryReads::entries`].
    pub async fn entry(
        &self,
        (namespace, key): (&Namespace, &Key),
        (at, is_effective): (Option<Moment>, bool),
        wanted: &Wanted,
    ) -> Result<ReadAnswer<Option<Entry>>, ReadError> {
        // A key is the first of those that begin with it.
        let query =
            EntryQuery { prefix: key.to_string(), limit: 1, at, is_effective, ..EntryQuery::all(namespace.clone()) };
        let EntryPage { mut entries, revision, .. } = self.entries(&query, wanted).await?;
        Ok(ReadAnswer { applied: Some(revision), value: entries.pop().filter(|entry| entry.key == *key) })
    }
}

async fn entry_page(replica: &ApiHandle, query: EntryQuery, deadline: Monotonic) -> Result<EntryPage, ReadError> {
    let (view, at) = replica.view_at(query.at, deadline).await?;
    let read = replica.look(&view, move |view| {
        let EntryQuery { namespace, prefix, after, limit, is_effective, .. } = &query;
        let of = Selection { namespace, prefix, content: &ContentFilter::default(), is_effective: *is_effective };
        let limits = (*limit, PAGE_ITEMS_BYTES.get());
        let (found, _) = effective::page(view, of, at.map(|at| at.index), after.as_ref(), limits)?;
        let revision = at.or(view.applied()).unwrap_or_default();
        Ok(EntryPage { entries: found.entries, revision, next: found.next })
    });
    read.await
}

impl Rpc for EntryQuery {
    const KIND: RpcKind = RpcKind::Entries;
    type Response = EntryPage;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        Ok(Encoded::new(&entry_page(on.replica, self, on.deadline).await?))
    }
}

/// Requests a namespace and its ancestors at a revision.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct LineageQuery {
    pub namespace: Namespace,
    pub at: LogId,
}

impl Rpc for LineageQuery {
    const KIND: RpcKind = RpcKind::Lineage;
    type Response = Vec<Namespace>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        Ok(Encoded::new(&on.replica.lineage_at(self.namespace, self.at, on.deadline).await?))
    }
}
