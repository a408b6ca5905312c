//! Lists over all groups.
//!
//! A list shows each group at the same log time. A change has a later log time than its causes, in whichever group, so
//! the list never has a change without its causes.

use std::collections::BTreeSet;
use std::sync::Arc;

use confman_core::base::limits::PAGE_ITEMS_BYTES;
use confman_core::base::{GroupId, LogId, VersionVector};
use confman_core::model::{Grants, Namespace, NamespaceState, QuotaState};
use confman_storage::keys::{NamespacePage, StateView, namespace_bytes};
use serde::{Deserialize, Serialize};

use super::Wanted;
use super::gateway::Gateway;
use super::locator::Locator;
use super::relatives::Relatives;
use super::rpc::{Encoded, Rpc, RpcKind, Served, Serving, Versioned};
use crate::replica::read::cursor::{Cursor, Position, Query};
use crate::replica::{Moment, PageRequest, ReadAnswer, ReadError};

/// A page of the namespaces of one group.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct NamespaceQuery {
    prefix: String,
    grants: Arc<Grants>,
    after: Option<Namespace>,
    limit: usize,
    at: Moment,
}

/// Lists namespaces and quotas.
pub struct Lists {
    groups: Arc<Locator>,
    gateway: Arc<Gateway>,
}

impl Lists {
    pub(crate) fn new(groups: &Arc<Locator>, gateway: &Arc<Gateway>) -> Arc<Lists> {
        Arc::new(Lists { groups: groups.clone(), gateway: gateway.clone() })
    }

    /// A page of the namespaces that begin with `prefix` and that `grants` allow to read. Returns the revisions that all
    /// pages show, the page, and the next cursor.
    pub async fn namespaces(
        &self,
        prefix: &str,
        grants: Arc<Grants>,
        page: PageRequest<'_>,
        wanted: &Wanted,
    ) -> Result<(VersionVector, Vec<NamespaceState>, Option<String>), ReadError> {
        let read = || self.read_namespaces(self.groups.listed_groups(prefix, &grants), prefix, &grants, page, wanted);
        self.groups.between_splits(read).await
    }

    /// These namespaces, their descendants, and the ancestors of both, as far as `grants` allow to read them. After a
    /// split, all namespaces of their groups: a family is never divided. `None` if they exceed a page.
    pub async fn relatives(
        &self,
        related: BTreeSet<Namespace>,
        grants: Arc<Grants>,
        limit: usize,
        wanted: &Wanted,
    ) -> Result<Option<(VersionVector, Vec<NamespaceState>)>, ReadError> {
        if self.groups.splits() > 0 {
            let read = || {
                let mut groups = self.groups.listed_groups("", &grants);
                groups.retain(|group| {
                    *group == GroupId::MAIN || related.iter().any(|name| self.groups.group_of(name) == *group)
                });
                self.read_namespaces(groups, "", &grants, PageRequest { limit, cursor: None }, wanted)
            };
            let (revisions, namespaces, next) = self.groups.between_splits(read).await?;
            return Ok(next.is_none().then_some((revisions, namespaces)));
        }
        self.gateway.head(GroupId::MAIN, wanted).await?;
        let view = self.groups.main().view()?;
        let Some(revision) = view.applied().filter(|_| view.registry().groups.is_empty()) else { return Ok(None) };
        let read = move |view: &StateView| Ok(Relatives::read(view, &related, &grants, limit)?);
        let Relatives { namespaces, is_complete } = self.groups.main().look(&view, read).await?;
        let fits = fitting(namespaces.iter().map(namespace_bytes)).min(limit) == namespaces.len();
        Ok((is_complete && fits).then(|| (VersionVector::from_iter([revision]), namespaces)))
    }

    /// The revision that last changed such a page, or a later one. `None` after a split: no single revision tells that.
    pub async fn namespaces_changed(&self, shown: &VersionVector) -> Result<ReadAnswer<Option<LogId>>, ReadError> {
        let view = self.groups.main().view()?;
        let shown = shown.get(GroupId::MAIN).unwrap_or_default();
        let changed = self.groups.main().look(&view, |view| Ok(view.list_changed(None)?)).await?;
        let value = view.registry().groups.is_empty().then(|| changed.unwrap_or_default().min(shown));
        Ok(ReadAnswer { applied: view.applied(), value })
    }

    /// The newest moment that all these groups can show. Before the first split it needs no log time, and so no leader.
    async fn common_moment(&self, groups: &[GroupId], wanted: &Wanted) -> Result<Moment, ReadError> {
        match self.groups.splits() {
            0 => self.gateway.head(GroupId::MAIN, wanted).await.map(Moment::Revision),
            _ => self.gateway.last_change(groups, wanted).await.map(Moment::Time),
        }
    }

    async fn read_namespaces(
        &self,
        groups: Vec<GroupId>,
        prefix: &str,
        grants: &Arc<Grants>,
        page: PageRequest<'_>,
        wanted: &Wanted,
    ) -> Result<(VersionVector, Vec<NamespaceState>, Option<String>), ReadError> {
        let query = Query::Namespaces { prefix }.encode();
        let (at, after) = match self.groups.main().open_cursor(page.cursor, &query)? {
            None => (self.common_moment(&groups, wanted).await?, None),
            // From before the first split.
            Some(Cursor { revision, position: Position::AfterNamespace(after) }) => {
                (Moment::Revision(revision), Some(after))
            }
            Some(Cursor { revision, position: Position::AfterNamespaceAt { namespace, time } }) => {
                self.groups.main().view_with(revision, self.groups.main().read_deadline()).await?;
                (Moment::Time(time), Some(namespace))
            }
            Some(_) => return Err(ReadError::InvalidCursor),
        };
        let request =
            NamespaceQuery { prefix: prefix.to_owned(), grants: grants.clone(), after, limit: page.limit, at };
        let shares = self.gateway.ask_all(&groups, &wanted.only_timeout(), &request).await;
        let shares = shares.map_err(|error| match error {
            ReadError::Compacted { current, .. } if page.cursor.is_some() => ReadError::CursorExpired { current },
            // History was removed during this request.
            ReadError::Compacted { .. } => ReadError::Overloaded,
            other => other,
        })?;
        let (revisions, pages): (VersionVector, Vec<_>) =
            shares.into_iter().map(|share| (share.revision, share.page)).unzip();
        let NamespacePage { namespaces, more } = merge(pages, page.limit);
        let next = namespaces.last().filter(|_| more).map(|last| match at {
            Moment::Revision(_) => Position::AfterNamespace(last.path.clone()),
            Moment::Time(time) => Position::AfterNamespaceAt { namespace: last.path.clone(), time },
        });
        let next_cursor =
            Cursor::of_next_page(&self.groups.main().view()?, revisions.get(GroupId::MAIN), next, &query)?;
        Ok((revisions, namespaces, next_cursor))
    }

    /// The quotas that `grants` allow to read. Quotas have no history, so each group shows its current ones.
    pub async fn quotas(
        &self,
        grants: Arc<Grants>,
        wanted: &Wanted,
    ) -> Result<(VersionVector, Vec<QuotaState>), ReadError> {
        let request = QuotaQuery { grants: grants.clone() };
        let ask = || async { self.gateway.ask_all(&self.groups.listed_groups("", &grants), wanted, &request).await };
        let shares = self.groups.between_splits(ask).await?;
        let revisions = shares.iter().filter_map(|share| share.applied).collect();
        let mut quotas: Vec<_> = shares.into_iter().flat_map(|share| share.value).collect();
        quotas.sort_by(|one, other| one.prefix.cmp(&other.prefix));
        Ok((revisions, quotas))
    }
}

/// One page from those of all groups. It ends where the first of them does that has more.
fn merge(pages: Vec<NamespacePage>, limit: usize) -> NamespacePage {
    let end = pages.iter().filter(|page| page.more).filter_map(|page| Some(page.namespaces.last()?.path.clone())).min();
    let mut namespaces: Vec<_> = pages.into_iter().flat_map(|page| page.namespaces).collect();
    namespaces.retain(|namespace| end.as_ref().is_none_or(|end| namespace.path <= *end));
    namespaces.sort_by(|one, other| one.path.cmp(&other.path));
    let count = fitting(namespaces.iter().map(namespace_bytes)).min(limit);
    let more = end.is_some() || count < namespaces.len();
    namespaces.truncate(count);
    NamespacePage { namespaces, more }
}

/// How many items of these sizes fit on a page. The first one always does.
pub(crate) fn fitting(sizes: impl Iterator<Item = usize>) -> usize {
    let mut total = 0;
    let fits = sizes.take_while(|bytes| {
        total += bytes;
        total <= PAGE_ITEMS_BYTES.get()
    });
    fits.count().max(1)
}

/// The page of one group, and its revision at the requested moment.
#[derive(Serialize, Deserialize)]
pub(crate) struct NamespaceShare {
    revision: LogId,
    page: NamespacePage,
}

impl Rpc for NamespaceQuery {
    const KIND: RpcKind = RpcKind::Namespaces;
    type Response = NamespaceShare;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let NamespaceQuery { prefix, grants, after, limit, at } = self;
        let (view, at) = on.replica.as_of(at, on.deadline).await?;
        let page = on.replica.look(&view, move |view| {
            Ok(view.namespaces((&prefix, &grants), after.as_ref(), limit, PAGE_ITEMS_BYTES.get(), Some(at.index))?)
        });
        let revision = view.registry().to_token(view.group(), at);
        Ok(Encoded::new(&NamespaceShare { revision, page: page.await? }))
    }
}

/// Requests the quotas that these grants allow to read.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct QuotaQuery {
    grants: Arc<Grants>,
}

impl Rpc for QuotaQuery {
    const KIND: RpcKind = RpcKind::Quotas;
    type Response = Versioned<Vec<QuotaState>>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let ReadAnswer { applied, value } = on.replica.quotas(self.grants).await?;
        Ok(Encoded::new(&Versioned { applied, value }))
    }
}
