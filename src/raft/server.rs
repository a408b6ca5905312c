use std::cmp::Reverse;
use std::sync::Arc;

use bytes::Bytes;
use openraft::AsyncRuntime;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse, VoteRequest};
use tokio::sync::{Mutex, watch};

use super::age::Ageing;
use super::codec::{self, Coded};
use super::network::{ChunkResponse, Network, SnapshotChunk};
use super::publish::LeaderContact;
use super::read_index::ReadIndexHandle;
use super::state_machine::{StateMachine, as_raft_snapshot};
use super::turns::{Turn, Turns};
use super::types::{Types, Vote, log_id_of};
use super::{RaftStatus, ping};
use crate::apply::DiskSpace;
use crate::base::LogId;
use crate::base::limits::COMPUTE_HERE_BYTES;
use crate::host::{BoxFuture, Host};
use crate::log::{SnapshotFile, SnapshotMeta, SnapshotReceiver, Snapshots};
use crate::peer::FrameKind;

/// Executes the Raft requests of other nodes. Hides the runtime.
#[derive(Clone)]
pub struct RaftServer(Arc<dyn Serve>);

trait Serve: Send + Sync {
    fn handle(self: Arc<Self>, kind: FrameKind, body: Bytes) -> BoxFuture<'static, Result<Bytes, String>>;
}

impl RaftServer {
    pub(super) fn new<R: AsyncRuntime>(server: Server<R>) -> RaftServer {
        RaftServer(Arc::new(server))
    }

    /// Executes one request. An error is returned to the caller as text; the caller logs it and tries again.
    pub fn handle(&self, kind: FrameKind, body: Bytes) -> BoxFuture<'static, Result<Bytes, String>> {
        self.0.clone().handle(kind, body)
    }
}

pub(super) struct Server<R: AsyncRuntime> {
    pub raft: openraft::Raft<Types<R>, StateMachine<R>>,
    pub snapshots: Snapshots,
    pub host: Host,
    pub disk_space: DiskSpace,
    pub leader_contact: Arc<LeaderContact>,
    pub reads: ReadIndexHandle,
    pub may_vote: MayVote,
    pub network: Arc<Network>,
    pub status: watch::Receiver<RaftStatus>,
    pub ageing: Arc<Ageing>,
    /// The leader sends entries without waiting for the responses, and openraft must get them in order.
    pub turns: Turns,
    /// The snapshot that is being received. A snapshot with another log id or size replaces it.
    pub incoming: Mutex<Option<Incoming>>,
}

/// See [`RaftSettings::votes_from`](super::RaftSettings::votes_from).
type MayVote = Box<dyn Fn() -> bool + Send + Sync>;

pub(super) struct Incoming {
    last: LogId,
    total: u64,
    receiver: SnapshotReceiver,
    written: u64,
}

impl<R: AsyncRuntime> Serve for Server<R> {
    fn handle(self: Arc<Self>, kind: FrameKind, body: Bytes) -> BoxFuture<'static, Result<Bytes, String>> {
        if kind == FrameKind::Append && body.len() > COMPUTE_HERE_BYTES.get() {
            let turn = self.turns.next();
            return Box::pin(async move {
                self.append(self.host.compute(body.len(), move || decode(&body)).await?, Some(turn)).await
            });
        }
        if kind == FrameKind::Append {
            let request: Result<AppendEntriesRequest<Types<R>>, String> = decode(&body);
            // A heartbeat does not wait until large entries are decoded.
            let turn = request.as_ref().is_ok_and(|it| !it.entries.is_empty()).then(|| self.turns.next());
            return Box::pin(async move { self.append(request?, turn).await });
        }
        Box::pin(async move {
            match kind {
                FrameKind::Probe => {
                    Ok(ping::answer(body, &self.status.borrow(), &self.network.wal, self.host.clock.now()))
                }
                FrameKind::Vote | FrameKind::PreVote | FrameKind::TransferLeader if !(self.may_vote)() => {
                    Err("this replica does not vote until it has the state of its group".to_owned())
                }
                FrameKind::Vote => {
                    let request: VoteRequest<Types<R>> = decode(&body)?;
                    Ok(codec::encode(&self.raft.vote(request).await.map_err(text)?))
                }
                FrameKind::PreVote => {
                    let request: VoteRequest<Types<R>> = decode(&body)?;
                    let term = request.vote.leader_id.term;
                    let candidate =
                        (request.last_log_id.as_ref().map(log_id_of), Reverse(request.vote.leader_id.voted_for));
                    let response = self.raft.pre_vote(request).await.map_err(text)?;
                    if response.vote_granted {
                        self.network.rivals.granted(
                            term,
                            candidate,
                            (self.network.wal.last(), Reverse(self.network.node)),
                        );
                    }
                    Ok(codec::encode(&response))
                }
                FrameKind::TransferLeader => {
                    let response = self.raft.handle_transfer_leader(decode(&body)?).await.map_err(text)?;
                    Ok(codec::encode(&response))
                }
                FrameKind::ReadIndex => self.reads.respond(&body).await,
                FrameKind::SnapshotChunk => Ok(codec::encode(&self.receive(decode(&body)?).await?)),
                other => Err(format!("{other:?} is not a Raft request")),
            }
        })
    }
}

impl<R: AsyncRuntime> Server<R> {
    async fn append(&self, request: AppendEntriesRequest<Types<R>>, turn: Option<Turn>) -> Result<Bytes, String> {
        if self.ageing.is_closed() && !request.entries.is_empty() {
            return Err("this node is stopping".to_owned());
        }
        // Entries may wait a long time for disk space. The leader is alive nevertheless.
        if self.raft.metrics().borrow_watched().vote == request.vote {
            self.leader_contact.record(self.host.clock.now());
        }
        let append = self.raft.append_entries(request);
        let response = if let Some(turn) = turn { turn.begin(append).await } else { append.await }.map_err(text)?;
        if !matches!(response, AppendEntriesResponse::HigherVote(_)) {
            self.leader_contact.record(self.host.clock.now());
        }
        Ok(codec::encode(&response))
    }

    /// Receives a chunk. Chunks may be repeated or arrive out of order, so the response contains the offset of the next
    /// one.
    async fn receive(&self, chunk: SnapshotChunk) -> Result<ChunkResponse, String> {
        let vote: Vote = decode(&chunk.vote)?;
        // The lock is held while a snapshot waits for disk space, and while openraft installs it. Chunks that arrive in
        // the meantime (repeated ones, or those of a new leader) must not queue up; the sender tries again.
        let mut incoming = self.incoming.try_lock().map_err(|_| "this node is busy with a snapshot: try again")?;
        let response = self.receive_next(&mut incoming, vote, chunk).await;
        if response.is_err() {
            // A partial file must not occupy a full disk. The leader starts again.
            *incoming = None;
        }
        response
    }

    async fn receive_next(
        &self,
        incoming: &mut Option<Incoming>,
        vote: Vote,
        chunk: SnapshotChunk,
    ) -> Result<ChunkResponse, String> {
        let known = incoming.as_ref().is_some_and(|held| held.last == chunk.last && held.total == chunk.total);
        if !known {
            if let Some(own) = self.snapshots.current().filter(|own| own.meta().last.index >= chunk.last.index) {
                // The snapshot was received before and the response was lost or late, or this node has built one that
                // is as new.
                return self.install(vote, own).await;
            }
            if chunk.offset != 0 {
                return Ok(ChunkResponse::Continue { from: 0 });
            }
            *incoming = None;
            let meta = SnapshotMeta { last: chunk.last, membership: chunk.membership };
            // This also removes the partial file of an earlier attempt, so it comes before the wait for space.
            let receiver = self.snapshots.receive(meta).await.map_err(text)?;
            self.disk_space.wait_for(chunk.total, "receiving a snapshot").await;
            tracing::info!(snapshot = %chunk.last, bytes = chunk.total, "receiving a snapshot from the leader");
            *incoming = Some(Incoming { last: chunk.last, total: chunk.total, receiver, written: 0 });
        }
        let held = incoming.as_mut().expect("set above where it was not");
        if chunk.offset != held.written {
            return Ok(ChunkResponse::Continue { from: held.written });
        }
        let length = chunk.data.len() as u64;
        if length == 0 && held.written < held.total {
            return Err(format!("empty chunk at offset {} of {}", held.written, held.total));
        }
        held.receiver.write(chunk.offset, chunk.data).await.map_err(text)?;
        held.written += length;
        self.ageing.made_progress();
        if held.written < held.total {
            return Ok(ChunkResponse::Continue { from: held.written });
        }
        let done = incoming.take().expect("held above");
        let file = done.receiver.finish().await.map_err(text)?;
        self.install(vote, file).await
    }

    async fn install(&self, vote: Vote, file: SnapshotFile) -> Result<ChunkResponse, String> {
        let snapshot = as_raft_snapshot::<R>(file.clone()).map_err(text)?;
        if self.raft.metrics().borrow_watched().last_log_index > Some(file.meta().last.index.0) {
            // If openraft installs a snapshot of entries that it has, it does not apply the later ones until the next
            // write. It skips a snapshot of committed entries, so these are committed first.
            let last = snapshot.meta.last_log_id;
            let commit = AppendEntriesRequest { vote, prev_log_id: last, entries: Vec::new(), leader_commit: last };
            self.raft.append_entries(commit).await.map_err(text)?;
        }
        let response = self.raft.install_full_snapshot(vote, snapshot).await.map_err(text)?;
        if response.vote == vote {
            // openraft responds immediately if it has the entries in memory, durable or not, and if it is already
            // installing the same snapshot. The leader then assumes that they are durable, and panics if they are lost.
            self.snapshots.install(file).await.map_err(text)?;
        } else {
            // openraft has refused the snapshot, because this node has a newer vote than its sender.
            self.snapshots.discard(file).await;
        }
        Ok(ChunkResponse::Done { vote: codec::encode(&response.vote) })
    }
}

fn decode<T: Coded>(body: &[u8]) -> Result<T, String> {
    codec::decode(body).map_err(text)
}

fn text(error: impl std::fmt::Display) -> String {
    error.to_string()
}
