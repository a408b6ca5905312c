//! The requests of this folder to groups and to other nodes.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use confman_consensus::peer::PeerError;
use confman_consensus::raft::Age;
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, Level, LogId, Monotonic, NodeId};
use confman_core::config::RolloutWaits;
use confman_core::host::{Host, Work};
use confman_core::model::Namespace;
use futures_util::{StreamExt, stream};
use serde::de::DeserializeOwned;

use super::canaries::RolloutView;
use super::collected::{NodeReports, ReportsWithCourses};
use super::offer::{Followed, Offer, Position};
use super::requests::{
    FindAffected, GetBoundRollout, GetCheckedRollout, GetOffer, GetPosition, GetReportsWithCourses, GetSuspects,
};
use super::store::{ReportQuery, ReportStore};
use super::{ReportHandle, RolloutTable, serve};
use crate::replica::write::forward;
use crate::replica::{ReadError, Readiness};
use crate::routing::Wanted;
use crate::routing::changes::AwaitIndex;
use crate::routing::contacts::Contacts;
use crate::routing::gateway::Gateway;
use crate::routing::locator::Locator;
use crate::routing::read::LineageQuery;
use crate::routing::rpc::{NodeRpc, Rpc};
use crate::routing::streams::Piece;
use crate::routing::transport::Transport;

limits! {
    /// How long a node may take to send the first bytes of its reports, besides a few round trips, and then the rest.
    FIRST_PIECE_WAIT: Duration = Duration::from_secs(1);
    REST_WAIT: Duration = Duration::from_secs(10);
}

/// The instances and rollouts of a cluster, as one node sees them. Cheap to clone.
#[derive(Clone)]
pub struct Rollouts {
    groups: Arc<Locator>,
    contacts: Arc<Contacts>,
    transport: Arc<Transport>,
    gateway: Arc<Gateway>,
    table: Arc<RolloutTable>,
    pub(super) reports: ReportHandle,
    /// When this node began to take reports.
    started: Monotonic,
    pub(super) waits: RolloutWaits,
}

impl Rollouts {
    pub(crate) fn new(
        groups: &Arc<Locator>,
        contacts: &Arc<Contacts>,
        transport: &Arc<Transport>,
        gateway: &Arc<Gateway>,
        reports: ReportHandle,
        waits: RolloutWaits,
    ) -> Rollouts {
        Rollouts {
            groups: groups.clone(),
            contacts: contacts.clone(),
            transport: transport.clone(),
            gateway: gateway.clone(),
            table: Arc::default(),
            reports,
            started: groups.host().clock.now(),
            waits,
        }
    }

    pub(crate) fn table(&self) -> &RolloutTable {
        &self.table
    }

    pub(super) fn host(&self) -> &Host {
        self.groups.host()
    }

    /// Reads the reports of this node on another thread. `read` also gets the time.
    pub(super) async fn read_reports<T: Send + 'static>(
        &self,
        read: impl FnOnce(&ReportStore, Monotonic) -> T + Send + 'static,
    ) -> T {
        let reports = self.reports.snapshot().await;
        let now = self.host().clock.now();
        self.host().offload(Work::Compute, move || read(&reports, now)).await
    }

    /// The format level of the cluster, as far as this node has applied it.
    pub(crate) fn level(&self) -> Level {
        self.groups.main().level()
    }

    pub(super) fn members(&self) -> Vec<NodeId> {
        self.groups.main().members().members.keys().copied().collect()
    }

    pub(super) fn cluster_key(&self) -> Option<[u8; 32]> {
        self.groups.main().shared.backend.state.view().cursor_key()
    }

    /// Fails while a new cluster has no format level yet. An instance would take its first one for that of an old release.
    pub(super) fn require_initialized(&self) -> Result<(), ReadError> {
        if self.groups.main().is_initialized() {
            return Ok(());
        }
        self.groups.main().may_watch()?;
        Err(ReadError::NoLeader)
    }

    /// Whether the leader of a namespace can be expected to get the reports that this node keeps.
    pub(crate) fn passes_reports_on(&self, namespace: &Namespace) -> bool {
        matches!(self.groups.main().ready(), Readiness::Ready { .. })
            && !self.is_cut_off(self.groups.group_of(namespace))
    }

    pub(super) fn is_cut_off(&self, group: GroupId) -> bool {
        self.contacts.is_cut_off(group)
    }

    /// How far this node has applied the group of a namespace, if it has a replica.
    pub(super) fn applied(&self, namespace: &Namespace) -> Option<LogId> {
        self.groups.local(self.groups.group_of(namespace))?.view().ok()?.applied()
    }

    /// The age of what this node shows of a namespace.
    pub(super) fn age(&self, namespace: &Namespace) -> Age {
        self.contacts.age(self.groups.group_of(namespace))
    }

    pub(super) async fn position(&self, namespace: &Namespace, wanted: &Wanted) -> Result<Position, ReadError> {
        let read = || async {
            let group = self.groups.group_of(namespace);
            let Some(replica) = self.groups.local(group) else {
                return Box::pin(self.gateway.ask(group, wanted, GetPosition { namespace: namespace.clone() })).await;
            };
            replica.fresh(&wanted.of(group)).await?;
            serve::position(&replica, namespace.clone()).await
        };
        self.groups.between_splits(read).await
    }

    /// The position of a namespace of `group`, and the age of the state that was read.
    pub(super) async fn position_with_age(
        &self,
        group: GroupId,
        namespace: &Namespace,
        wanted: &Wanted,
    ) -> Result<(Position, Age), ReadError> {
        let (position, age) = self.contacts.with_age(&[group], self.position(namespace, wanted)).await;
        Ok((position?, if wanted.linearizable { Age::default() } else { age }))
    }

    /// The position after the next log entry, or after about a second.
    pub(super) async fn next_position(&self, namespace: &Namespace, seen: Position) -> Result<Position, ReadError> {
        let any = Wanted::default();
        let group = self.groups.group_of(namespace);
        let next = AwaitIndex { index: seen.revision.index.next() };
        match self.groups.local(group) {
            Some(replica) => next.wait(&replica).await,
            None => self.gateway.ask(group, &any, next).await?,
        }
        let position = self.position(namespace, &any).await?;
        if self.contacts.is_stalled(group) { Err(ReadError::NoLeader) } else { Ok(position) }
    }

    pub(super) async fn fetch_offer(&self, followed: &Followed) -> Result<Offer, ReadError> {
        let namespace = &followed.namespace;
        let any = Wanted::default();
        loop {
            let offer = self.ask_owner(namespace, &any, GetOffer { followed: followed.clone() }).await?;
            if !offer.has_several_ancestors(namespace) {
                return Ok(offer);
            }
            let query = LineageQuery { namespace: namespace.clone(), at: offer.position.revision };
            match self.ask_owner(namespace, &any, query).await {
                // The floor of the history has passed the offer since it was read.
                Err(ReadError::Compacted { .. }) => {}
                lineage => return Ok(Offer { lineage: lineage?, ..offer }),
            }
        }
    }

    pub(super) async fn fetch_rollout(
        &self,
        home: &Namespace,
        id: &str,
        wanted: &Wanted,
    ) -> Result<Option<RolloutView>, ReadError> {
        let id = id.to_owned();
        let found = if self.level() >= Level::DEFAULT_STAGES {
            self.ask_owner(home, wanted, GetCheckedRollout { id }).await?
        } else {
            self.ask_owner(home, wanted, GetBoundRollout { id }).await?.map(|parts| (None, parts))
        };
        Ok(found.map(|(checked, (bound, records, rollout))| RolloutView { bound, records, checked, ..rollout }))
    }

    /// The selections whose entries a change request would change.
    pub(super) async fn fetch_affected(
        &self,
        rollout: &RolloutView,
        selections: BTreeSet<Followed>,
    ) -> Result<BTreeSet<Followed>, ReadError> {
        self.ask_owner(&rollout.home, &Wanted::default(), FindAffected { id: rollout.id.clone(), selections }).await
    }

    /// Returns `None` if the node does not respond in time.
    pub(super) async fn fetch_reports(&self, node: NodeId, query: &ReportQuery) -> Option<NodeReports> {
        let request = GetReportsWithCourses { query: query.clone() };
        self.fetch_pieces::<ReportsWithCourses>(node, request).await.map(Into::into)
    }

    /// Returns `None` if the node does not respond in time.
    pub(super) async fn fetch_suspects(&self, node: NodeId) -> Option<BTreeSet<Namespace>> {
        self.fetch_pieces(node, GetSuspects).await
    }

    pub(super) async fn fetch_pieces<T: DeserializeOwned + Send + 'static>(
        &self,
        node: NodeId,
        request: impl NodeRpc<Response = Result<Piece, ReadError>> + Clone,
    ) -> Option<T> {
        let round_trip = self.groups.main().shared.backend.peers.round_trips().get(&node).copied().unwrap_or_default();
        let timeout = FIRST_PIECE_WAIT.get() + 4 * round_trip;
        let ask = || self.transport.call(node, GroupId::MAIN, request.clone(), timeout);
        let first = match ask().await {
            // An idle link to a node that has restarted fails only when it is used.
            Err(PeerError::Broken(_)) => ask().await.ok()?,
            first => first.ok()?,
        };
        let rest = self.transport.decode(self.transport.pull(node, GroupId::MAIN, first.ok()?));
        self.host().until(self.host().clock.now().after(REST_WAIT.get()), rest).await?
    }

    /// Begins to send the reports of this node.
    pub(crate) async fn send_reports(&self, query: ReportQuery) -> Result<Piece, ReadError> {
        let started = self.started;
        let encode = move |reports: &ReportStore, now: Monotonic| {
            let reports = NodeReports { uptime: now.since(started), reports: reports.select(&query, now) };
            forward::encode(&ReportsWithCourses::from(reports))
        };
        let reports = self.read_reports(encode).await;
        self.transport.streams.begin(self.host(), stream::iter([Ok(reports)]).boxed()).await
    }

    /// Begins to send the response to [`GetFollowers`](super::GetFollowers).
    pub(crate) async fn send_followers(&self, namespaces: BTreeSet<Namespace>) -> Result<Piece, ReadError> {
        let polls = self.read_reports(|reports, now| forward::encode(&reports.last_polls(namespaces, now))).await;
        self.transport.streams.begin(self.host(), stream::iter([Ok(polls)]).boxed()).await
    }

    /// Begins to send the response to [`GetSuspects`].
    pub(crate) async fn send_suspects(&self) -> Result<Piece, ReadError> {
        let namespaces = self.read_reports(|reports, _| forward::encode(&reports.suspects())).await;
        self.transport.streams.begin(self.host(), stream::iter([Ok(namespaces)]).boxed()).await
    }

    /// Asks a replica of the group that has a namespace.
    pub(crate) async fn ask_owner<R: Rpc<Response: DeserializeOwned>>(
        &self,
        namespace: &Namespace,
        wanted: &Wanted,
        request: R,
    ) -> Result<R::Response, ReadError> {
        let ask = || self.gateway.ask(self.groups.group_of(namespace), wanted, request.clone());
        Box::pin(self.groups.between_splits(ask)).await
    }
}
