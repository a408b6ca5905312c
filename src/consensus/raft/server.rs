use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::limits::{COMPUTE_HERE_BYTES, limits};
use confman_core::base::{AlarmName, LocalAlarm, LogId, Pauses, RaisedAlarms};
use confman_core::host::{BoxFuture, DiskWork, Host};
use confman_storage::apply::DiskSpace;
use confman_storage::log::{SnapshotFile, SnapshotMeta, SnapshotReceiver, Snapshots};
use futures_util::future::{Either, select};
use openraft::async_runtime::watch::WatchReceiver;
use openraft::raft::AppendEntriesRequest;
use openraft::{AsyncRuntime, RaftMetrics};
use tokio::sync::{Mutex, watch};

use super::age::Ageing;
use super::apply_queue::admitted_commit;
use super::codec::{self, Coded};
use super::health::StorageState;
use super::network::{ChunkResponse, Network, SnapshotChunk};
use super::read_index::ReadIndexHandle;
use super::reserve::{self, Reserve};
use super::state_machine::{StateMachine, as_raft_snapshot};
use super::turns::{Turn, Turns};
use super::types::{AppendResponse, Types, Vote};
use super::voter::Voter;
use super::{RaftStatus, clock_readings, ping};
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
    pub voter: Voter<R>,
    pub reads: ReadIndexHandle,
    pub may_vote: MayVote,
    pub network: Arc<Network>,
    pub status: watch::Receiver<RaftStatus>,
    pub ageing: Arc<Ageing>,
    /// The leader sends entries without waiting for the responses, and openraft must get them in order.
    pub turns: Turns,
    /// The snapshot that is being received. A snapshot with another log id or size replaces it. The lock lets one chunk
    /// be written at a time.
    pub incoming: Mutex<Option<Incoming>>,
    /// The snapshot of the last chunk, accepted or not.
    pub offered: watch::Sender<LogId>,
    pub failed_snapshots: Mutex<Pauses>,
    pub alarms: RaisedAlarms,
    pub reserve: Arc<Reserve>,
}

limits! {
    /// The pauses after snapshots that this node could not store.
    pub(super) SNAPSHOT_RETRY_MIN: Duration = Duration::from_millis(50);
    pub(super) SNAPSHOT_RETRY_MAX: Duration = Duration::from_secs(300);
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
                FrameKind::Probe if body == reserve::REQUEST => Ok(self.reserve.response().await),
                FrameKind::Probe if body == clock_readings::REQUEST => {
                    Ok(clock_readings::response(self.host.clock.uncorrected_wall()))
                }
                FrameKind::Probe if body == ping::WILL_LEAD => {
                    let Network { node, succession, .. } = &*self.network;
                    Ok(ping::answer_will_lead(succession.lock().attempts.is_barred(*node, self.host.clock.now())))
                }
                FrameKind::Probe => Ok(ping::answer(body, StorageState::of(&self.network, &self.status.borrow()))),
                FrameKind::Vote | FrameKind::PreVote | FrameKind::TransferLeader if !(self.may_vote)() => {
                    Err("this replica does not vote until it has the state of its group".to_owned())
                }
                FrameKind::Vote => Ok(codec::encode(&self.voter.vote(decode(&body)?).await?)),
                FrameKind::PreVote => Ok(codec::encode(&self.voter.pre_vote(decode(&body)?).await?)),
                FrameKind::TransferLeader => Ok(codec::encode(&self.voter.transfer(decode(&body)?).await?)),
                FrameKind::ReadIndex => self.reads.respond(&body).await,
                FrameKind::SnapshotChunk => Ok(codec::encode(&self.receive(decode(&body)?).await?)),
                other => Err(format!("{other:?} is not a Raft request")),
            }
        })
    }
}

impl<R: AsyncRuntime> Server<R> {
    async fn append(&self, mut request: AppendEntriesRequest<Types<R>>, turn: Option<Turn>) -> Result<Bytes, String> {
        if self.ageing.is_closed() && !request.entries.is_empty() {
            return Err("this node is stopping".to_owned());
        }
        let Network { leader_contact, abstention, wal, .. } = &*self.network;
        let RaftMetrics { vote, last_applied, .. } = *self.raft.metrics().borrow_watched();
        // The request may wait a long time, for example while a snapshot is installed. The leader is alive nevertheless.
        if vote == request.vote {
            abstention.end();
            leader_contact.record(self.host.clock.now());
        }
        if !self.reserve.accepts(&request.entries, request.leader_commit).await {
            return Err(reserve::REFUSAL.to_owned());
        }
        if !request.entries.is_empty()
            && let Ok(mut incoming) = self.incoming.try_lock()
        {
            // The log has overtaken an unfinished snapshot. Its file may have values that are erased later.
            incoming.take_if(|held| last_applied.is_some_and(|applied| applied.index >= held.last.index.0));
        }
        request.leader_commit =
            admitted_commit(request.leader_commit, request.prev_log_id, last_applied, |index| wal.id_at(index));
        let append = self.raft.append_entries(request);
        let result = if let Some(turn) = turn { turn.begin(append).await } else { append.await }.map_err(text)?;
        let response = AppendResponse::of(&result);
        if !matches!(response, AppendResponse::HigherVote(_)) {
            leader_contact.record(self.host.clock.now());
        }
        Ok(codec::encode(&response))
    }

    /// Receives a chunk. Chunks may be repeated or arrive out of order, so the response contains the offset of the next
    /// one.
    async fn receive(&self, chunk: SnapshotChunk) -> Result<ChunkResponse, String> {
        let vote: Vote = decode(&chunk.vote)?;
        self.offered.send_replace(chunk.last);
        // openraft neither votes nor confirms a leader while a snapshot waits for the store.
        if self.network.store.hangs(self.host.clock.now()) {
            return Err("the store of this node hangs".to_owned());
        }
        // The lock is held while a snapshot waits for disk space, and while openraft installs it. Chunks that arrive in
        // the meantime (repeated ones, or those of a new leader) must not queue up; the sender tries again.
        let mut incoming = self.incoming.try_lock().map_err(|_| "this node is busy with a snapshot: try again")?;
        let last = chunk.last;
        let response = self.receive_next(&mut incoming, vote, chunk).await;
        match &response {
            Ok(ChunkResponse::Continue { .. }) => {}
            Ok(_) => self.failed_snapshots.lock().await.reset(),
            Err(why) => {
                // A partial file must not occupy a full disk. The leader starts again.
                *incoming = None;
                let is_replaced = *self.offered.borrow() != last;
                if !is_replaced && self.raft.with_raft_state(|_| ()).await.is_ok() {
                    self.pause_after_failed_snapshot(why).await;
                }
            }
        }
        response
    }

    /// The leader would send the whole file again at once.
    async fn pause_after_failed_snapshot(&self, why: &str) {
        let pause = self.failed_snapshots.lock().await.after_failure();
        tracing::warn!(why, "cannot store the snapshot of the leader");
        let detail =
            format!("cannot store the snapshot of its leader: {why}. It keeps trying. Check its disk and its log");
        let _alarm = self.alarms.raise(LocalAlarm::new(AlarmName::SnapshotFailing, detail));
        self.host.sleep(pause).await;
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
            self.wait_for_space(chunk.last, chunk.total).await?;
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

    /// Waits until the file fits, and the store that is made of it. Gives up if the leader offers another snapshot, which
    /// may be smaller.
    async fn wait_for_space(&self, snapshot: LogId, file_bytes: u64) -> Result<(), String> {
        let replaced_bytes = self.snapshots.current().map_or(0, |file| file.bytes());
        let bytes = DiskWork::bytes_of_catching_up(file_bytes, replaced_bytes);
        let has_state = self.status.borrow().applied.is_some();
        let work = if has_state { DiskWork::ReceiveSnapshot } else { DiskWork::ReceiveFirstSnapshot };
        let mut offered = self.offered.subscribe();
        let replaced = Box::pin(async { drop(offered.wait_for(|offered| *offered != snapshot).await) });
        match select(Box::pin(self.disk_space.wait_until_fits(work, bytes)), replaced).await {
            Either::Left(_) => Ok(()),
            Either::Right(_) => Err(reserve::REFUSAL.to_owned()),
        }
    }

    async fn install(&self, vote: Vote, file: SnapshotFile) -> Result<ChunkResponse, String> {
        let snapshot = as_raft_snapshot::<R>(file.clone()).map_err(text)?;
        let response = self.raft.install_full_snapshot(vote, snapshot).await.map_err(text)?;
        if response.vote == vote {
            // openraft skips a snapshot of committed entries. The file then still has to get its name.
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
