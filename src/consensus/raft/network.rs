use std::future::Future;
use std::io;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::limits::{SNAPSHOT_CHUNK_BYTES, limits};
use confman_core::base::{GroupId, LogId, NodeId};
use confman_core::config::RaftConfig;
use confman_core::host::{BoxFuture, Host};
use confman_storage::log::{LogError, SnapshotFile, Wal};
use futures_util::future::{Either, select};
use futures_util::stream::{BoxStream, Stream, StreamExt};
use openraft::alias::SnapshotOf;
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Timeout, Unreachable};
use openraft::network::{Backoff, RPCOption, RPCTypes, RaftNetworkFactory, RaftNetworkV2, stream_append_sequential};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse, VoteRequest,
    VoteResponse,
};
use openraft::{AsyncRuntime, OptionalSend};
use serde::{Deserialize, Serialize};

use super::abstention::Abstention;
use super::codec::{self, Coded};
use super::give_way::{Silence, Succession};
use super::health::{CHECK_INTERVAL, SYNC_MAX, SlowDisks, StoreTimer};
use super::publish::LeaderContact;
use super::purge::Purges;
use super::refusals::LastRefusal;
use super::rivals::Rivals;
use super::rollbacks::{self, Rollbacks};
use super::status::Member;
use super::types::{AppendResponse, Types, Vote};
use super::{pipeline, retries};
use crate::peer::{FrameKind, Lane, PeerError, PeerHandle, PeerTarget};
use crate::raft::Timing;

limits! {
    /// For an append, without the time of a slow disk. A lost frame costs this much time. Like the next limits, it
    /// excludes the time on the network: see [`PeerHandle::call`].
    APPEND_DEADLINE: Duration = Duration::from_secs(2);
    /// For one chunk of a snapshot, including the write at the other node.
    CHUNK_DEADLINE: Duration = Duration::from_secs(5);
    /// The receiver verifies and installs the whole snapshot before it responds to the last chunk, and gets one more
    /// second for each so many bytes. If it needs longer, it continues, refuses repeated chunks as busy, and responds
    /// immediately to the first one after the installation.
    INSTALL_BYTES_PER_S_MIN: u64 = 8 << 20;
    /// A node whose store hangs leaves the election to others for this many of the longest election timeouts.
    HUNG_STORE_WAITS: u32 = 8;
}

/// Creates openraft's connections to other nodes.
pub(super) struct Network {
    pub(super) host: Host,
    pub(super) node: NodeId,
    pub(super) group: GroupId,
    pub(super) peers: PeerHandle,
    pub(super) wal: Wal,
    pub(super) config: RaftConfig,
    pub(super) silence: Arc<Silence>,
    pub(super) rivals: Arc<Rivals>,
    pub(super) abstention: Arc<Abstention>,
    pub(super) leader_contact: Arc<LeaderContact>,
    pub(super) store: Arc<StoreTimer>,
    pub(super) succession: Succession,
    pub(super) slow_disks: SlowDisks,
    pub(super) rollbacks: Rollbacks,
    pub(super) purges: Purges,
}

impl Network {
    /// Fails while this node takes no part in new elections.
    pub(super) fn check_abstention(&self) -> Result<(), String> {
        if self.abstention.is_kept(self.host.clock.now()) {
            return Err("an election is in progress".to_owned());
        }
        Ok(())
    }

    /// Fails unless this node may ask for pre-votes.
    fn check_candidacy(&self) -> Result<(), String> {
        let now = self.host.clock.now();
        let wait = self.config.election_timeout_max * HUNG_STORE_WAITS.get();
        if self.store.hangs(now) && self.leader_contact.is_recent(wait, now) {
            return Err("the store of this node hangs".to_owned());
        }
        self.check_abstention()
    }
}

/// A connection of openraft to another node.
pub(super) struct Client<R> {
    network: Arc<Network>,
    pub(super) target: PeerTarget,
    is_for_heartbeats: bool,
    /// openraft keeps a connection until its snapshot has arrived.
    has_tried_snapshot: bool,
    pub(super) last_refusal: LastRefusal,
    runtime: PhantomData<fn() -> R>,
}

impl<R> std::ops::Deref for Client<R> {
    type Target = Network;

    fn deref(&self) -> &Network {
        &self.network
    }
}

pub(super) type CallResult<T, R> = Result<T, RPCError<Types<R>>>;
pub(super) type Appended<R> = CallResult<AppendResult<Types<R>>, R>;

/// A part of a snapshot file.
#[derive(Serialize, Deserialize)]
pub(super) struct SnapshotChunk {
    /// The vote of the sending leader, encoded.
    pub vote: Bytes,
    pub last: LogId,
    pub membership: Bytes,
    pub offset: u64,
    pub total: u64,
    pub data: Bytes,
}

/// The response to a chunk.
#[derive(Serialize, Deserialize)]
pub(super) enum ChunkResponse {
    /// Send the chunk at this offset next. The last one was written, or was not the expected one.
    Continue { from: u64 },
    /// The snapshot is installed, or was refused because of a higher vote. Contains openraft's response, encoded.
    Done { vote: Bytes },
}

impl<R: AsyncRuntime> RaftNetworkFactory<Types<R>> for Arc<Network> {
    type Network = Client<R>;

    async fn new_client(&mut self, target: NodeId, member: &Member) -> Client<R> {
        let target = PeerTarget { node: target, address: member.peer.clone() };
        Client {
            network: self.clone(),
            target,
            is_for_heartbeats: false,
            has_tried_snapshot: false,
            last_refusal: LastRefusal::default(),
            runtime: PhantomData,
        }
    }

    async fn new_heartbeat_client(&mut self, target: NodeId, member: &Member) -> Client<R> {
        Client { is_for_heartbeats: true, ..RaftNetworkFactory::<Types<R>>::new_client(self, target, member).await }
    }
}

impl<R: AsyncRuntime> Client<R> {
    pub(super) fn round_trip(&self) -> Duration {
        self.peers.round_trip(self.target.node)
    }

    /// How long an append may wait for a slow disk of the other node: for the current sync, and for its own.
    pub(super) fn disk_wait(&self) -> Duration {
        self.slow_disks.sync_time(self.target.node) * 2
    }

    /// Sends an encoded append of the log's replication.
    pub(super) async fn append(&self, body: Bytes) -> CallResult<AppendResponse, R> {
        let usual = APPEND_DEADLINE.get().max(self.config.heartbeat);
        let within = usual + self.disk_wait();
        let send = std::pin::pin!(self.send(Lane::Append, FrameKind::Append, RPCTypes::AppendEntries, body, within));
        if within == usual {
            return send.await;
        }
        let lost = async {
            while !self.disk_wait().is_zero() {
                self.host.sleep(CHECK_INTERVAL.get()).await;
            }
            self.host.sleep(usual).await;
            Err(NetworkError::from_string("no response, and the node no longer reports a slow disk").into())
        };
        select(send, Box::pin(lost)).await.factor_first().0
    }

    /// Sends a heartbeat. openraft sends no other one until it has the response, but the follower must hear from its
    /// leader at each interval. So it is repeated. The response to a later copy proves no less than that to the first.
    async fn send_heartbeat(&self, heartbeat: AppendEntriesRequest<Types<R>>) -> CallResult<AppendResponse, R> {
        let (body, clock) = (codec::encode(&heartbeat), &self.host.clock);
        if self.silence.is_kept(heartbeat.vote, clock.now()) {
            return Err(Unreachable::from_string("this leader gives way").into());
        }
        let deadline = clock.now().after(self.config.response_deadline());
        let send = || {
            self.send(
                Lane::Control,
                FrameKind::Append,
                RPCTypes::AppendEntries,
                body.clone(),
                deadline.since(clock.now()),
            )
        };
        let copies = async {
            let mut due = clock.now().after(self.config.heartbeat);
            while due < deadline {
                clock.sleep_until(due).await;
                due = clock.now().after(self.config.heartbeat);
                if let Some(Ok(response)) = self.host.until(due, Box::pin(send())).await {
                    return Ok(response);
                }
            }
            std::future::pending().await
        };
        select(std::pin::pin!(copies), std::pin::pin!(send())).await.factor_first().0
    }

    async fn call<Q: Coded, A: Coded>(
        &self,
        lane: Lane,
        kind: FrameKind,
        action: RPCTypes,
        request: &Q,
        within: Duration,
    ) -> Result<A, RPCError<Types<R>>> {
        self.send(lane, kind, action, codec::encode(request), within).await
    }

    async fn send<A: Coded>(
        &self,
        lane: Lane,
        kind: FrameKind,
        action: RPCTypes,
        body: Bytes,
        within: Duration,
    ) -> Result<A, RPCError<Types<R>>> {
        let deadline = self.host.clock.now().after(within);
        match self.peers.call(&self.target, lane, self.group, kind, body, deadline).await {
            Ok(response) => codec::decode(&response).map_err(|e| NetworkError::from_string(e).into()),
            Err(PeerError::TimedOut) => {
                Err(Timeout { action, id: self.node, target: self.target.node, timeout: within }.into())
            }
            Err(e @ (PeerError::Unreachable(_) | PeerError::Refused(_))) => Err(Unreachable::from_string(e).into()),
            Err(e) => Err(NetworkError::from_string(e).into()),
        }
    }

    /// The receiver refuses a damaged snapshot. If the damage is on this node, sending it again would never succeed.
    async fn stop_if_damaged(&self, file: &SnapshotFile) {
        if let Err(LogError::Damaged { file, offset, what }) = file.verify().await {
            self.host.fatal(&format!(
                "{file} is damaged at offset {offset}: {what}. Start the node again: it renames the file and builds a \
                 new snapshot from its store"
            ));
        }
    }

    /// Sends the file chunk by chunk, starting where the receiver is. A repeated attempt asks for that place with an empty
    /// chunk at the end, because the receiver may wait for disk space for hours.
    async fn send_snapshot(
        &self,
        vote: Vote,
        file: SnapshotFile,
        is_repeated: bool,
    ) -> Result<SnapshotResponse<Types<R>>, RPCError<Types<R>>> {
        let (leader, vote) = (vote, codec::encode(&vote));
        let total = file.bytes();
        let mut offset = if is_repeated { total } else { 0 };
        loop {
            self.silence.ended(leader, &*self.host.clock).await;
            let data = file.read_chunk(offset, SNAPSHOT_CHUNK_BYTES.get()).await.map_err(network_error)?;
            let is_last = offset + data.len() as u64 >= total;
            let chunk = SnapshotChunk {
                vote: vote.clone(),
                last: file.meta().last,
                membership: file.meta().membership.clone(),
                offset,
                total,
                data,
            };
            let install = Duration::from_secs(if is_last { total / INSTALL_BYTES_PER_S_MIN.get() } else { 0 });
            let within = CHUNK_DEADLINE.get() + install;
            let response =
                self.call(Lane::Bulk, FrameKind::SnapshotChunk, RPCTypes::InstallSnapshot, &chunk, within).await;
            if is_last && offset < total && response.is_err() {
                self.stop_if_damaged(&file).await;
            }
            match response? {
                ChunkResponse::Done { vote } => {
                    return Ok(SnapshotResponse::new(codec::decode(&vote).map_err(network_error)?));
                }
                ChunkResponse::Continue { from } => offset = from.min(total),
            }
        }
    }
}

fn network_error<R: AsyncRuntime>(error: io::Error) -> RPCError<Types<R>> {
    NetworkError::new(&error).into()
}

impl<R: AsyncRuntime> RaftNetworkV2<Types<R>> for Client<R> {
    type SnapshotData = SnapshotFile;

    /// Only heartbeats come here.
    async fn append_entries(&mut self, rpc: AppendEntriesRequest<Types<R>>, _option: RPCOption) -> Appended<R> {
        let prev = rpc.prev_log_id;
        self.rollbacks.record_heartbeat(self.target.node, rpc.vote, prev);
        let check = rollbacks::check(self, rpc.vote, prev);
        Ok(check(self.send_heartbeat(rpc).await)?.result(prev, prev))
    }

    fn stream_append<'s, S>(
        &'s mut self,
        appends: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Result<BoxStream<'s, Appended<R>>, RPCError<Types<R>>>>
    where
        S: Stream<Item = AppendEntriesRequest<Types<R>>> + OptionalSend + Unpin + 'static,
    {
        if self.is_for_heartbeats {
            stream_append_sequential(self, appends, option)
        } else {
            let results = pipeline::run(self, appends.boxed());
            Box::pin(std::future::ready(Ok(self.purges.interruptible::<R>(self.target.node, results))))
        }
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<Types<R>>,
        _option: RPCOption,
    ) -> Result<VoteResponse<Types<R>>, RPCError<Types<R>>> {
        // The voter syncs its vote. The next election does not wait for this call.
        let within = self.config.response_deadline() + SYNC_MAX.get();
        self.call(Lane::Control, FrameKind::Vote, RPCTypes::Vote, &rpc, within).await
    }

    async fn pre_vote(
        &mut self,
        rpc: VoteRequest<Types<R>>,
        _option: RPCOption,
    ) -> Result<VoteResponse<Types<R>>, RPCError<Types<R>>> {
        self.check_candidacy().map_err(NetworkError::from_string)?;
        let term = rpc.vote.leader_id.term;
        let before = self.rivals.count(term);
        let response: VoteResponse<Types<R>> = self
            .call(Lane::Control, FrameKind::PreVote, RPCTypes::PreVote, &rpc, self.config.response_deadline())
            .await?;
        if response.vote_granted && self.rivals.count(term) != before {
            return Err(NetworkError::from_string("another candidate goes first").into());
        }
        Ok(response)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: SnapshotOf<Types<R>, SnapshotFile>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<Types<R>>, StreamingError<Types<R>>> {
        let last = snapshot.snapshot.meta().last.index;
        let is_repeated = std::mem::replace(&mut self.has_tried_snapshot, true);
        let send = self.send_snapshot(vote, snapshot.snapshot, is_repeated);
        let send = std::pin::pin!(self.purges.unless_outdated(last, send));
        match select(std::pin::pin!(cancel), send).await {
            Either::Left((closed, _)) => Err(StreamingError::Closed(closed)),
            Either::Right((Some(sent), _)) => sent.map_err(StreamingError::from),
            Either::Right((None, _)) => Err(NetworkError::from_string("a newer snapshot replaces this one").into()),
        }
    }

    async fn transfer_leader(
        &mut self,
        req: TransferLeaderRequest<Types<R>>,
        _option: RPCOption,
    ) -> Result<TransferLeaderResponse<Types<R>>, RPCError<Types<R>>> {
        if *req.to_node_id() == self.target.node {
            // The successor syncs its log and its vote before anybody hears from it.
            self.abstention.keep_for(self.host.clock.now(), self.disk_wait() * 2);
        }
        self.call(
            Lane::Control,
            FrameKind::TransferLeader,
            RPCTypes::TransferLeader,
            &req,
            self.config.response_deadline(),
        )
        .await
    }

    fn backoff(&self) -> Option<Backoff> {
        let (peers, node) = (self.peers.clone(), self.target.node);
        Some(retries::pauses(move || peers.handshakes_with(node)))
    }
}
