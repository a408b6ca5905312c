//! What is wrong now, and what has changed, in all that a client may read.
//!
//! | file | content |
//! |---|---|
//! | here | asks the groups and the nodes, and names those that do not respond |
//! | `page` | the rows of one group, and their merge |
//! | `scope`, `walk` | which events a request sees, and how it finds them |
//! | `row`, `values` | the summary of a revision |
//! | `changes` | aborted rollouts and failed timers |
//! | `reached`, `suspects` | the writes that failing instances got, and which of them can be the cause |
//! | `explain`, `problems` | one problem for all failures after the same write |
//!
//! Unlike the audit log, a page waits for no common log time. So it needs no leader.
//!
//! Nothing is stored for it. Each group reads the audit log backward for the namespaces that it has now, and finds their events
//! from before a split in group 0 on the same node. For a few namespaces, or when it has passed many events of others, it merges
//! their indexes instead. So the cost depends on the page and on the selected namespaces.
//!
//! For failing instances, the node asks all members which namespaces have a failure, and collects only those reports. They tell
//! which values have worked and which have not. The group then finds the writes in between.

mod changes;
mod explain;
mod page;
mod problems;
mod reached;
mod row;
mod scope;
mod suspects;
mod values;
mod walk;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{GroupId, NodeId, VersionVector, WallTime};
use confman_core::model::{Grant, Grants, Namespace, Role};
use confman_core::wire::{Pagination, RecentList, RecentProblem};
use futures_util::future::{try_join, try_join_all};
use serde::de::DeserializeOwned;

use self::changes::ChangeProblem;
pub(super) use self::explain::ExplainFailures;
use self::explain::Explanation;
pub(super) use self::page::RecentWithReverts;
use self::page::{RecentQuery, RecentShare};
use self::walk::Place;
pub(super) use self::walk::States;
use crate::replica::read::cursor::{Cursor, Position, Query};
use crate::replica::{PageRequest, ReadError};
use crate::rollouts::{Rollouts, Suspects};
use crate::routing::Wanted;
use crate::routing::gateway::Gateway;
use crate::routing::locator::Locator;
use crate::routing::rpc::Rpc;

limits! {
    /// How long a page waits for a further group. It is enough to ask a second node after a silent one.
    GROUP_WAIT: Duration = Duration::from_secs(3);
}

pub struct RecentFilter {
    /// It includes the namespaces below it.
    pub namespace: Option<Namespace>,
    pub since: Option<WallTime>,
}

impl RecentFilter {
    /// The part of the grants that it selects. `None` if that is empty.
    pub(super) fn select(&self, grants: &Grants) -> Option<Grants> {
        let asked = Grant { prefix: self.namespace.clone(), role: Role::Reader };
        let mut selected = Vec::new();
        for grant in grants.iter().map(|grant| Grant { role: Role::Reader, ..grant.clone() }) {
            if grant.includes(&asked) {
                selected.push(asked.clone());
            } else if asked.includes(&grant) {
                selected.push(grant);
            }
        }
        Some(Grants::union(selected)).filter(|selected| !selected.is_empty())
    }
}

pub struct RecentPage {
    /// The revisions that were read.
    pub revisions: VersionVector,
    pub list: RecentList,
}

/// What a page lacks.
#[derive(Default)]
struct Gaps {
    groups: BTreeMap<GroupId, ReadError>,
    /// The groups whose failures have no explanation.
    histories: BTreeMap<GroupId, ReadError>,
    nodes: BTreeSet<NodeId>,
}

pub struct Recent {
    groups: Arc<Locator>,
    gateway: Arc<Gateway>,
    rollouts: Rollouts,
}

impl Recent {
    pub(super) fn new(groups: &Arc<Locator>, gateway: &Arc<Gateway>, rollouts: &Rollouts) -> Recent {
        Recent { groups: groups.clone(), gateway: gateway.clone(), rollouts: rollouts.clone() }
    }

    /// `selected` is the result of [`RecentFilter::select`].
    pub(super) async fn page(
        &self,
        grants: Arc<Grants>,
        selected: Grants,
        filter: &RecentFilter,
        page: PageRequest<'_>,
        wanted: &Wanted,
    ) -> Result<RecentPage, ReadError> {
        let signed = Query::Recent { namespace: filter.namespace.as_ref(), since: filter.since }.encode();
        let mut query = RecentQuery { grants, selected, since: filter.since, before: None, limit: page.limit };
        let mut wanted = wanted.clone();
        match self.groups.main().open_cursor(page.cursor, &signed)?.map(|cursor| cursor.position) {
            None => {}
            Some(Position::BeforeRevision { time, revision, read }) => {
                query.before = Some(Place { time, revision });
                // A replica that lags would leave rows out.
                wanted.versions.extend(read);
            }
            Some(_) => return Err(ReadError::InvalidCursor),
        }
        self.groups.between_splits(|| self.read(&query, &signed, &wanted)).await
    }

    async fn read(&self, query: &RecentQuery, signed: &[u8], wanted: &Wanted) -> Result<RecentPage, ReadError> {
        let groups = self.groups.listed_groups("", &query.selected);
        let ask = |group| async move {
            match self.share(group, wanted, query.clone()).await {
                Err(error) if group == GroupId::MAIN || matches!(error, ReadError::UnknownVersion(_)) => Err(error),
                response => Ok(response),
            }
        };
        let suspects =
            async { Ok(if query.before.is_none() { self.rollouts.suspects().await } else { Suspects::default() }) };
        // A refusal does not wait for silent nodes.
        let (responses, suspects) = try_join(try_join_all(groups.iter().copied().map(ask)), suspects).await?;
        let mut gaps = Gaps::default();
        let mut shares = Vec::new();
        for (group, response) in groups.into_iter().zip(responses) {
            match response {
                Ok(share) => shares.push(share),
                Err(error) => drop(gaps.groups.insert(group, error)),
            }
        }
        let mut problems = self.problems_of_instances(query, suspects, &mut gaps).await;
        problems.extend(shares.iter().flat_map(|share| &share.problems).map(ChangeProblem::show));

        let revisions: VersionVector = shares.iter().filter_map(|share| share.applied).collect();
        let merged = page::merge(shares, query.limit);
        let read: Vec<_> = revisions.iter().collect();
        let next = merged.end.map(|Place { time, revision }| Position::BeforeRevision { time, revision, read });
        let next_cursor =
            Cursor::of_next_page(&self.groups.main().view()?, revisions.get(GroupId::MAIN), next, signed)?;
        let pagination = Pagination { limit: query.limit, has_more: next_cursor.is_some(), next_cursor };
        let revision = (!revisions.is_empty()).then(|| revisions.to_string());
        let list = RecentList { problems, items: merged.items, missing: gaps.sentences(), revision, pagination };
        Ok(RecentPage { revisions, list })
    }

    async fn problems_of_instances(
        &self,
        query: &RecentQuery,
        suspects: Suspects,
        gaps: &mut Gaps,
    ) -> Vec<RecentProblem> {
        gaps.nodes = suspects.unreachable;
        let mut by_group = BTreeMap::<GroupId, BTreeSet<Namespace>>::new();
        for namespace in suspects.namespaces {
            let group = self.groups.group_of(&namespace);
            if query.selected.allow(Role::Reader, &namespace) && !gaps.groups.contains_key(&group) {
                by_group.entry(group).or_default().insert(namespace);
            }
        }
        let mut problems = Vec::new();
        for (group, namespaces) in by_group {
            match self.failures_in(group, namespaces, &query.grants, gaps).await {
                Ok(found) => problems.extend(found),
                Err(error) => drop(gaps.groups.insert(group, error)),
            }
        }
        problems
    }

    async fn failures_in(
        &self,
        group: GroupId,
        namespaces: BTreeSet<Namespace>,
        grants: &Arc<Grants>,
        gaps: &mut Gaps,
    ) -> Result<Vec<RecentProblem>, ReadError> {
        let (failures, restarts) = self.rollouts.failures(namespaces, &mut gaps.nodes).await?;
        let restarts = restarts.into_iter().map(|(keys, restarts)| problems::of_restarts(keys, &restarts));
        if failures.is_empty() {
            return Ok(restarts.collect());
        }
        let evidence = failures.iter().map(|failure| failure.evidence.clone()).collect();
        let request = ExplainFailures { grants: grants.clone(), failures: evidence };
        let explanations = self.ask(group, &Wanted::default(), request).await.unwrap_or_else(|error| {
            gaps.histories.insert(group, error);
            (0..failures.len()).map(|n| Explanation { failures: vec![n], ..Explanation::default() }).collect()
        });
        Ok(explanations.into_iter().map(|explanation| problems::show(explanation, &failures)).chain(restarts).collect())
    }

    async fn share(&self, group: GroupId, wanted: &Wanted, query: RecentQuery) -> Result<RecentShare, ReadError> {
        let (links, share) = self.ask(group, wanted, RecentWithReverts { query }).await?;
        Ok(share.with_links(links))
    }

    async fn ask<R: Rpc<Response: DeserializeOwned>>(
        &self,
        group: GroupId,
        wanted: &Wanted,
        request: R,
    ) -> Result<R::Response, ReadError> {
        let response = self.gateway.ask(group, wanted, request);
        if group == GroupId::MAIN {
            return response.await;
        }
        let host = self.groups.host();
        let deadline = host.clock.now().after(GROUP_WAIT.get());
        host.until(deadline, response).await.unwrap_or(Err(ReadError::GroupUnavailable(group)))
    }
}

impl Gaps {
    fn sentences(&self) -> Vec<String> {
        let mut all = Vec::new();
        for (group, error) in &self.groups {
            let why = match error {
                ReadError::GroupUnavailable(_) => "does not respond".to_owned(),
                _ => format!("cannot be read, because {error}"),
            };
            all.push(format!("group {group} {why}: its changes and problems are missing"));
        }
        for (group, error) in &self.histories {
            all.push(format!("the writes before the failures in group {group} cannot be read, because {error}"));
        }
        for node in &self.nodes {
            all.push(format!("node {node} does not respond: the reports of its instances are missing"));
        }
        all
    }
}
