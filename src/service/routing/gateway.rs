//! Asks a replica of a group: that of this node, or else one on another node, preferably the leader.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use confman_consensus::peer::PeerError;
use confman_consensus::raft::RaftRole;
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, LogId, NodeId, WallTime};
use confman_core::host::BoxFuture;
use confman_core::model::{Applied, Write};
use futures_util::TryFutureExt;
use futures_util::future::{Either, select, try_join_all};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::Wanted;
use super::contacts::Contacts;
use super::locator::Locator;
use super::rpc::{AnyRpc, BoundRpc, Encoded, Reply, Requirements, Rpc, RpcKind, Served, Serving, SnapshotFile};
use super::streams::ByteStream;
use super::transport::{PING_INTERVAL, Transport};
use crate::replica::{ApiHandle, Backend, Freshness, LeaderRequest, OnFollower, ReadError, WriteError};

limits! {
    /// How long a request looks for a replica. The start of a group takes less than this.
    SEARCH_MAX: Duration = Duration::from_millis(1500);
    SEARCH_PAUSE: Duration = Duration::from_millis(10);
    /// A verification reads a whole audit log.
    VERIFY_TIMEOUT: Duration = Duration::from_secs(3600);
}

/// A request without a response.
enum Unanswered {
    /// No replica has begun to execute it.
    NoReplica,
    Failed(ReadError),
}

/// Brings a request to a replica of its group.
pub struct Gateway {
    groups: Arc<Locator>,
    contacts: Arc<Contacts>,
    transport: Arc<Transport>,
}

impl Gateway {
    pub(crate) fn new(groups: &Arc<Locator>, contacts: &Arc<Contacts>, transport: &Arc<Transport>) -> Arc<Gateway> {
        Arc::new(Gateway { groups: groups.clone(), contacts: contacts.clone(), transport: transport.clone() })
    }

    /// Has a replica that is new enough execute a request.
    pub(crate) fn ask<R: Rpc<Response: DeserializeOwned>>(
        &self,
        group: GroupId,
        wanted: &Wanted,
        request: R,
    ) -> impl Future<Output = Result<R::Response, ReadError>> {
        self.ask_with(&(), group, wanted, request)
    }

    /// Like [`Gateway::ask`]. If this node has the replica, `state` serves the request.
    pub(crate) async fn ask_with<State: Sync, R: Rpc<State, Response: DeserializeOwned>>(
        &self,
        state: &State,
        group: GroupId,
        wanted: &Wanted,
        request: R,
    ) -> Result<R::Response, ReadError> {
        let response = self.open(group, wanted, &BoundRpc { request: &request, state }).await?;
        self.transport.decode(response).await.ok_or(ReadError::GroupUnavailable(group))
    }

    /// Like [`Gateway::ask`], for a response that is a file.
    pub(crate) async fn download(
        &self,
        group: GroupId,
        wanted: &Wanted,
        request: impl Rpc<Response = SnapshotFile>,
    ) -> Result<ByteStream, ReadError> {
        self.open(group, wanted, &BoundRpc { request: &request, state: &() }).await
    }

    async fn open(&self, group: GroupId, wanted: &Wanted, request: &dyn AnyRpc) -> Result<ByteStream, ReadError> {
        let Freshness { min_version, linearizable, timeout, .. } = wanted.of(group);
        let is_first = self.groups.local(group).is_none() && !self.contacts.knows_seen(group);
        // A backup must be possible without a quorum.
        let is_backup = request.kind() == RpcKind::Backup;
        let linearizable = linearizable || (is_first && !is_backup);
        let seen = self.groups.note_seen(group, None);
        let requirements = Requirements { of_client: min_version, of_gateway: seen, linearizable, timeout };
        let response = match self.search(group, request, requirements).await {
            // The replicas that are left may never learn that the newest entry that this node has shown is committed.
            Err(Unanswered::Failed(ReadError::VersionNotReached(_))) if is_backup && seen > min_version => {
                Box::pin(self.search(group, request, Requirements { of_gateway: None, ..requirements })).await
            }
            response => response,
        };
        let response = response.map_err(|unanswered| match unanswered {
            Unanswered::NoReplica => ReadError::GroupUnavailable(group),
            Unanswered::Failed(error) => error,
        })?;
        if linearizable {
            self.contacts.set_knows_seen(group);
        }
        Ok(response)
    }

    /// The last applied entry of a replica that is new enough.
    pub async fn head(&self, group: GroupId, wanted: &Wanted) -> Result<LogId, ReadError> {
        self.ask(group, wanted, Head).await
    }

    /// Asks several groups about a time that the cluster has chosen. A group reaches that time if it has a leader.
    pub(super) async fn ask_all<R: Rpc<Response: DeserializeOwned>>(
        &self,
        groups: &[GroupId],
        wanted: &Wanted,
        request: &R,
    ) -> Result<Vec<R::Response>, ReadError> {
        let ask = |group| {
            self.ask(group, wanted, request.clone()).map_err(move |error| match error {
                ReadError::BehindTime { .. } => ReadError::GroupUnavailable(group),
                other => other,
            })
        };
        try_join_all(groups.iter().copied().map(ask)).await
    }

    async fn write_remote(&self, group: GroupId, request: LeaderRequest<Arc<Write>>) -> Result<Applied, WriteError> {
        let request = RemoteWrite { request };
        match self.search(group, &BoundRpc { request: &request, state: &() }, Requirements::default()).await {
            Ok(answer) => self
                .transport
                .decode::<<RemoteWrite as Rpc>::Response>(answer)
                .await
                .unwrap_or(Err(WriteError::OutcomeUnknown)),
            Err(Unanswered::NoReplica) => Err(WriteError::NoLeader),
            Err(Unanswered::Failed(_)) => Err(WriteError::OutcomeUnknown),
        }
    }

    /// Asks one node after the other. A write that may have been executed is not repeated.
    async fn search(
        &self,
        group: GroupId,
        request: &dyn AnyRpc,
        mut requirements: Requirements,
    ) -> Result<ByteStream, Unanswered> {
        let began = self.groups.host().clock.now();
        let give_up = began.after(SEARCH_MAX.get());
        let timeout = requirements.timeout.unwrap_or(Duration::MAX).min(self.groups.main().shared.read_timeout);
        // Even a read with a short timeout may ask another node after a silent one, which can cost one more interval.
        let read_deadline = give_up.min(began.after(timeout + PING_INTERVAL.get())).max(began.after(timeout));
        let is_write = request.kind() == RpcKind::Write;
        let is_of_watch = request.kind() == RpcKind::Advanced;
        let mut asked = 0;
        loop {
            let longest = match request.kind() {
                RpcKind::Write => self.groups.main().shared.write_timeout,
                RpcKind::Verify => VERIFY_TIMEOUT.get(),
                // A node that responds to pings may have lost the request. The next one gets only the time that is left.
                _ => {
                    let left = read_deadline.since(self.groups.host().clock.now());
                    requirements.timeout = Some(left.min(timeout));
                    left
                }
            };
            if let Some(replica) = self.groups.local(group).filter(|_| !is_of_watch || !self.contacts.is_cut_off(group))
            {
                return self.execute(&replica, request, requirements).await.map_err(Unanswered::Failed);
            }
            let hosts = self.groups.hosts(group);
            let now = self.groups.host().clock.now();
            // Each node that is silent costs seconds. The next read begins with the node after the last one.
            let is_late = !is_write && asked > 0 && now >= read_deadline;
            if hosts.is_empty() || is_late || (asked >= hosts.len() && now >= give_up) {
                return Err(Unanswered::NoReplica);
            }
            let contact = self.contacts.contact(group);
            let position = hosts.iter().position(|host| Some(*host) == contact).unwrap_or_default();
            let node = hosts[position];
            let next = hosts[(position + 1) % hosts.len()];
            let reply = self.ask_node(node, group, request, requirements, longest).await;
            let leader = reply.as_ref().ok().and_then(|reply| reply.as_ref()?.leader);
            self.contacts.note_reply(group, leader.unwrap_or(next), leader.is_some());
            match reply {
                Ok(Some(Reply { first: Err(ReadError::Stopping | ReadError::StoreClosed), .. })) if !is_write => {}
                Ok(Some(Reply { applied, first, .. })) => {
                    self.groups.note_seen(group, applied);
                    if leader.is_none() {
                        self.contacts.note_stale_answer(group);
                    }
                    return first.map(|first| self.transport.pull(node, group, first)).map_err(Unanswered::Failed);
                }
                Err(error) if is_write && !error.is_not_executed() => {
                    return Err(Unanswered::Failed(ReadError::GroupUnavailable(group)));
                }
                Ok(None) | Err(_) => {}
            }
            asked += 1;
            if asked.is_multiple_of(hosts.len()) {
                self.groups.host().sleep(SEARCH_PAUSE.get() * (asked / hosts.len()) as u32).await;
            }
        }
    }

    /// Waits for a reply as long as the request may take, unless the node ceases to respond.
    async fn ask_node(
        &self,
        node: NodeId,
        group: GroupId,
        request: &dyn AnyRpc,
        requirements: Requirements,
        longest: Duration,
    ) -> Result<Option<Reply>, PeerError> {
        let reply = self.transport.send(node, group, request.frame(requirements), longest + PING_INTERVAL.get());
        let is_lost = async {
            self.groups.host().sleep(PING_INTERVAL.get()).await;
            while self.transport.readied(node, group).await.is_some() {
                self.groups.host().sleep(PING_INTERVAL.get()).await;
            }
        };
        match select(pin!(reply), pin!(is_lost)).await {
            Either::Left((reply, _)) => reply,
            Either::Right(_) => Err(PeerError::TimedOut),
        }
    }

    /// Serves the request of another gateway. `None` if this node has no replica that can respond.
    pub(crate) async fn reply(
        &self,
        group: GroupId,
        request: &dyn AnyRpc,
        requirements: Requirements,
    ) -> Option<Reply> {
        let replica = self.groups.readable(group)?;
        let Backend { state, status, consensus, .. } = &replica.shared.backend;
        // The gateway then asks the next node. A leader hands over soon, unless all stores hang.
        if consensus.store_hangs() && status.borrow().role != RaftRole::Leader {
            return None;
        }
        let first = match self.execute(&replica, request, requirements).await {
            Ok(response) => self.transport.streams.begin(self.groups.host(), response).await,
            Err(error) => Err(error),
        };
        let leader = status.borrow().leader.filter(|_| !replica.age().is_stale());
        Some(Reply { applied: state.status().applied, leader, first })
    }

    /// Executes a request on a replica of this node.
    fn execute<'a>(
        &'a self,
        api: &'a ApiHandle,
        request: &'a dyn AnyRpc,
        requirements: Requirements,
    ) -> BoxFuture<'a, Result<ByteStream, ReadError>> {
        let Requirements { of_client, of_gateway, linearizable, timeout } = requirements;
        let longest = api.shared.read_timeout;
        let deadline = self.groups.host().clock.now().after(timeout.map_or(longest, |timeout| timeout.min(longest)));
        Box::pin(async move {
            api.fresh(&Freshness { min_version: of_client, linearizable, timeout, ..Freshness::default() }).await?;
            let timeout = Some(deadline.since(self.groups.host().clock.now()));
            api.fresh(&Freshness { min_version: of_gateway, timeout, ..Freshness::default() }).await?;
            request.execute(&self.groups, api, deadline).await
        })
    }

    /// The log time of the last change in any of these groups.
    pub(super) async fn last_change(&self, groups: &[GroupId], wanted: &Wanted) -> Result<WallTime, ReadError> {
        let times = try_join_all(groups.iter().map(|group| self.ask(*group, wanted, LastChange)));
        Ok(times.await?.into_iter().max().unwrap_or_default())
    }

    pub(super) async fn write_in(
        &self,
        group: GroupId,
        request: LeaderRequest<Arc<Write>>,
    ) -> Result<Applied, WriteError> {
        match self.groups.local(group) {
            Some(replica) => replica.write(request).await,
            None => self.write_remote(group, LeaderRequest { on_follower: OnFollower::Forward, ..request }).await,
        }
    }
}

/// Requests the last applied entry.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Head;

impl Rpc for Head {
    const KIND: RpcKind = RpcKind::Head;
    type Response = LogId;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        Ok(Encoded::new(&on.replica.view()?.applied().unwrap_or_default()))
    }
}

/// Requests the log time of the last change.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct LastChange;

impl Rpc for LastChange {
    const KIND: RpcKind = RpcKind::LastChange;
    type Response = WallTime;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let last = on.replica.look(&on.replica.view()?, |view| Ok(view.audit_before(None, None, 1)?.pop())).await?;
        Ok(Encoded::new(&last.map_or(WallTime(0), |event| event.timestamp)))
    }
}

/// A write of a node that has no replica of the group.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct RemoteWrite {
    request: LeaderRequest<Arc<Write>>,
}

impl Rpc for RemoteWrite {
    const KIND: RpcKind = RpcKind::Write;
    type Response = Result<Applied, WriteError>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        Ok(Encoded::new(&on.replica.write(self.request).await))
    }
}
