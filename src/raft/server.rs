use std::sync::Arc;

use bytes::Bytes;
use openraft::AsyncRuntime;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse, VoteRequest};
use tokio::sync::Mutex;

use super::codec::{self, Coded};
use super::network::{ChunkResponse, SnapshotChunk};
use super::publish::LeaderContact;
use super::read_index::ReadIndexHandle;
use super::state_machine::{StateMachine, as_raft_snapshot};
use super::types::{Types, Vote};
use crate::apply::DiskSpace;
use crate::base::LogId;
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
    pub(super) fn new<R: AsyncRuntime>(
        raft: openraft::Raft<Types<R>, StateMachine<R>>,
        snapshots: Snapshots,
        host: Host,
        disk_space: DiskSpace,
        leader_contact: Arc<LeaderContact>,
        reads: ReadIndexHandle,
        may_vote: MayVote,
    ) -> RaftServer {
        let incoming = Mutex::new(None);
        RaftServer(Arc::new(Server { raft, snapshots, host, disk_space, leader_contact, reads, may_vote, incoming }))
    }

    /// Executes one request. An error is returned to the caller as text; the caller logs it and tries again.
    pub fn handle(&self, kind: FrameKind, body: Bytes) -> BoxFuture<'static, Result<Bytes, String>> {
        self.0.clone().handle(kind, body)
    }
}

struct Server<R: AsyncRuntime> {
    raft: openraft::Raft<Types<R>, StateMachine<R>>,
    snapshots: Snapshots,
    host: Host,
    disk_space: DiskSpace,
    leader_contact: Arc<LeaderContact>,
    reads: ReadIndexHandle,
    may_vote: MayVote,
    /// The snapshot that is being received. A snapshot with another log id or size replaces it.
    incoming: Mutex<Option<Incoming>>,
}

/// See [`RaftSettings::votes_from`](super::RaftSettings::votes_from).
type MayVote = Box<dyn Fn() -> bool + Send + Sync>;

struct Incoming {
    last: LogId,
    total: u64,
    receiver: SnapshotReceiver,
    written: u64,
}

impl<R: AsyncRuntime> Serve for Server<R> {
    fn handle(self: Arc<Self>, kind: FrameKind, body: Bytes) -> BoxFuture<'static, Result<Bytes, String>> {
        Box::pin(async move {
            match kind {
                FrameKind::Append => {
                    let request = self.host.compute(body.len(), move || decode(&body)).await;
                    let request: AppendEntriesRequest<Types<R>> = request?;
                    // Entries may wait a long time for disk space. The leader is alive nevertheless.
                    if self.raft.metrics().borrow_watched().vote == request.vote {
                        self.leader_contact.record(self.host.clock.now());
                    }
                    let response = self.raft.append_entries(request).await.map_err(text)?;
                    if !matches!(response, AppendEntriesResponse::HigherVote(_)) {
                        self.leader_contact.record(self.host.clock.now());
                    }
                    Ok(codec::encode(&response))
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
                    Ok(codec::encode(&self.raft.pre_vote(request).await.map_err(text)?))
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
