//! Lists over all groups.
//!
//! A list shows each group at the same log time. A change has a later log time than its causes, in whichever group, so
//! the list never has a change without its causes.

use std::sync::Arc;

use futures_util::future::try_join_all;
use serde::{Deserialize, Serialize};

use super::replica::Question;
use super::{Groups, Wanted};
use crate::api::replica::read::cursor::{Cursor, Position, Query};
use crate::api::{ApiHandle, Filter, Moment, PageRequest, ReadAnswer, ReadError};
use crate::base::limits::PAGE_ITEMS_BYTES;
use crate::base::{GroupId, LogId, Monotonic, VersionVector, WallTime};
use crate::keys::{NamespacePage, namespace_bytes};
use crate::model::{Grants, Namespace, NamespaceState, QuotaState, Registry};

/// A page of the namespaces of one group.
#[derive(Clone, Serialize, Deserialize)]
pub(in crate::api) struct NamespaceQuery {
    prefix: String,
    grants: Arc<Grants>,
    after: Option<Namespace>,
    limit: usize,
    at: Moment,
}

impl ApiHandle {
    pub(super) async fn namespace_share(
        &self,
        query: NamespaceQuery,
        deadline: Monotonic,
    ) -> Result<(LogId, NamespacePage), ReadError> {
        let NamespaceQuery { prefix, grants, after, limit, at } = query;
        let (view, at) = self.as_of(at, deadline).await?;
        let page = self.look(&view, move |view| {
            Ok(view.namespaces((&prefix, &grants), after.as_ref(), limit, PAGE_ITEMS_BYTES.get(), Some(at.index))?)
        });
        Ok((view.registry().to_token(view.group(), at), page.await?))
    }
}

impl Groups {
    /// Group 0, and the groups that can have a readable namespace with this prefix. A list needs no others.
    pub(crate) fn listed_groups(&self, prefix: &str, grants: &Grants) -> Vec<GroupId> {
        let registry = self.registry();
        let matching = registry.routes.groups_with_prefix(prefix);

        registry
            .ids()
            .filter(|it| *it == GroupId::MAIN || (matching.contains(it) && is_readable(&registry, grants, *it)))
            .collect()
    }

    /// The log time of the last change in any of these groups.
    pub(super) async fn last_change(&self, groups: &[GroupId], wanted: &Wanted) -> Result<WallTime, ReadError> {
        let times = try_join_all(groups.iter().map(|group| self.ask::<WallTime>(*group, wanted, Question::LastChange)));
        Ok(times.await?.into_iter().max().unwrap_or_default())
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
        self.between_splits(|| self.read_namespaces(prefix, grants.clone(), page, wanted)).await
    }

    /// The revision that last changed such a page, or a later one. `None` after a split: no single revision tells that.
    pub async fn namespaces_changed(&self, shown: &VersionVector) -> Result<ReadAnswer<Option<LogId>>, ReadError> {
        let (view, shown) = (self.main.view()?, shown.get(GroupId::MAIN).unwrap_or_default());
        let changed = self.main.look(&view, |view| Ok(view.list_changed(None)?)).await?;
        let value = view.registry().groups.is_empty().then(|| changed.unwrap_or_default().min(shown));
        Ok(ReadAnswer { applied: view.applied(), value })
    }

    /// The newest moment that all these groups can show. Before the first split it needs no log time, and so no leader.
    async fn common_moment(&self, groups: &[GroupId], wanted: &Wanted) -> Result<Moment, ReadError> {
        match self.splits() {
            0 => self.head(GroupId::MAIN, wanted).await.map(Moment::Revision),
            _ => self.last_change(groups, wanted).await.map(Moment::Time),
        }
    }

    async fn read_namespaces(
        &self,
        prefix: &str,
        grants: Arc<Grants>,
        page: PageRequest<'_>,
        wanted: &Wanted,
    ) -> Result<(VersionVector, Vec<NamespaceState>, Option<String>), ReadError> {
        let (query, groups) = (Query::Namespaces { prefix }.encode(), self.listed_groups(prefix, &grants));
        let (at, after) = match self.main.open_cursor(page.cursor, &query)? {
            None => (self.common_moment(&groups, wanted).await?, None),
            // From before the first split.
            Some(Cursor { revision, position: Position::AfterNamespace(after) }) => {
                (Moment::Revision(revision), Some(after))
            }
            Some(Cursor { revision, position: Position::AfterNamespaceAt { namespace, time } }) => {
                self.main.view_with(revision, self.main.read_deadline()).await?;
                (Moment::Time(time), Some(namespace))
            }
            Some(_) => return Err(ReadError::InvalidCursor),
        };
        let question =
            Question::Namespaces(NamespaceQuery { prefix: prefix.to_owned(), grants, after, limit: page.limit, at });
        let shares = self.ask_all::<(LogId, NamespacePage)>(&groups, &wanted.only_timeout(), &question).await;
        let shares = shares.map_err(|error| match error {
            ReadError::Compacted { current, .. } if page.cursor.is_some() => ReadError::CursorExpired { current },
            // History was removed during this request.
            ReadError::Compacted { .. } => ReadError::Overloaded,
            other => other,
        })?;
        let (revisions, pages): (VersionVector, Vec<_>) = shares.into_iter().unzip();
        let NamespacePage { namespaces, more } = merge(pages, page.limit);
        let next = namespaces.last().filter(|_| more).map(|last| match at {
            Moment::Revision(_) => Position::AfterNamespace(last.path.clone()),
            Moment::Time(time) => Position::AfterNamespaceAt { namespace: last.path.clone(), time },
        });
        let next_cursor = Cursor::of_next_page(&self.main.view()?, revisions.get(GroupId::MAIN), next, &query)?;
        Ok((revisions, namespaces, next_cursor))
    }

    /// Like [`ApiHandle::quotas`]. Quotas have no history, so each group shows its current ones.
    pub async fn quotas(
        &self,
        grants: Arc<Grants>,
        wanted: &Wanted,
    ) -> Result<(VersionVector, Vec<QuotaState>), ReadError> {
        let question = Question::Quotas(grants.clone());
        let ask = || async { self.ask_all(&self.listed_groups("", &grants), wanted, &question).await };
        let shares: Vec<(Option<LogId>, Vec<QuotaState>)> = self.between_splits(ask).await?;
        let revisions = shares.iter().filter_map(|(applied, _)| *applied).collect();
        let mut quotas = Vec::from_iter(shares.into_iter().flat_map(|(_, quotas)| quotas));
        quotas.sort_by(|one, other| one.prefix.cmp(&other.prefix));
        Ok((revisions, quotas))
    }
}

/// Whether the group can have a namespace that these grants allow to read.
pub(super) fn is_readable(registry: &Registry, grants: &Grants, group: GroupId) -> bool {
    grants
        .iter()
        .any(|grant| grant.prefix.as_ref().is_none_or(|top| registry.routes.groups_under(top).contains(&group)))
}

/// Whether a watch can have changes in the group.
pub(super) fn is_watched(registry: &Registry, filter: &Filter, group: GroupId) -> bool {
    match (&filter.namespace, &filter.grants) {
        (Some(namespace), _) => registry.routes.group_of(namespace) == group,
        (None, Some(grants)) => group == GroupId::MAIN || is_readable(registry, grants, group),
        (None, None) => true,
    }
}

/// One page from those of all groups. It ends where the first of them does that has more.
fn merge(pages: Vec<NamespacePage>, limit: usize) -> NamespacePage {
    let end = pages.iter().filter(|page| page.more).filter_map(|page| Some(page.namespaces.last()?.path.clone())).min();
    let mut namespaces = Vec::from_iter(pages.into_iter().flat_map(|page| page.namespaces));
    namespaces.retain(|namespace| end.as_ref().is_none_or(|end| namespace.path <= *end));
    namespaces.sort_by(|one, other| one.path.cmp(&other.path));
    let count = fitting(namespaces.iter().map(namespace_bytes)).min(limit);
    let more = end.is_some() || count < namespaces.len();
    namespaces.truncate(count);
    NamespacePage { namespaces, more }
}

/// How many items of these sizes fit on a page. The first one always does.
pub(in crate::api) fn fitting(sizes: impl Iterator<Item = usize>) -> usize {
    let mut total = 0;
    let fits = sizes.take_while(|bytes| {
        total += bytes;
        total <= PAGE_ITEMS_BYTES.get()
    });
    fits.count().max(1)
}
