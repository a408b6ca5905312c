//! Read indexes: the log entry that a linearizable read must see (Ongaro's thesis, section 6.4).
//!
//! The leader notes its commit index, has a quorum confirm that it is still the leader, and then returns the index. A
//! follower asks the leader for it. Either node then waits until it has applied that entry. No clock is involved.
//!
//! Reads are served in rounds, one at a time. A round serves all reads that were requested before it began. Reads
//! requested during a round wait for the next one: the index of the current round may be older than a write that was
//! acknowledged before the read was requested.
//!
//! While many clients read, a round waits up to 2 ms for half of them.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, LogId, Monotonic, NodeId};
use confman_core::host::{BoxFuture, Host};
use confman_storage::apply::ApplyStatus;
use futures_util::future::{Either, FutureExt, select};
use openraft::errors::{ForwardToLeader, LinearizableReadError, RaftError};
use openraft::{AsyncRuntime, LinearizerOption, ReadPolicy};
use serde::{Deserialize, Serialize};
use tokio::sync::{Semaphore, mpsc, oneshot, watch};

use super::age::{self, Ageing};
use super::codec::{self, Coded};
use super::state_machine::StateMachine;
use super::status::{Member, RaftStatus};
use super::types::{Types, log_id_of};
use crate::peer::{FrameKind, Lane, PeerHandle, PeerTarget};

limits! {
    /// Reads that can wait on this node, for an index or until it is applied. Above this, reads fail with `Overloaded`.
    /// This is more than the number of requests that a node may have open.
    pub(super) READERS_MAX: usize = 16 << 10;
    /// Rounds of other nodes that can wait here. Each node has one at a time; the others are frames repeated by the
    /// network.
    pub(super) PEER_ROUNDS_MAX: usize = 64;
    /// A round costs as much as ten reads. So with this many clients, a round waits for reads of half of them, while the
    /// others get their responses.
    BUSY_READERS: usize = 8;
    /// That wait ends this long after the beginning of the last round.
    ROUND_INTERVAL: Duration = Duration::from_millis(2);
}
/// Requests and responses between nodes are a few numbers. Anything longer is not decoded.
const BODY_BYTES_MAX: usize = 64;

/// A read without an index. Nothing was read or changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadIndexError {
    /// No leader was found and confirmed by a quorum before the deadline. Try again, on any node.
    #[error("no leader with a quorum confirmed the read in time")]
    NoLeader,
    /// The index is known, but this node had not applied it by the deadline. Ask the leader, or allow more time.
    #[error("this node did not apply {at} in time")]
    NotApplied { at: LogId },
    /// Too many reads are waiting on this node. Try again.
    #[error("too many linearizable reads are waiting")]
    Overloaded,
    /// Consensus has stopped on this node. Ask another node.
    #[error("consensus has stopped on this node")]
    Stopped,
}

/// A request to the leader for a round.
#[derive(Serialize, Deserialize)]
pub(super) struct ReadIndexRequest {
    /// How long the sender will wait, starting when this arrives.
    pub wait_ms: u64,
}

/// Follows a request that no read waits for. The leader runs its round beside the others, so that it delays no read.
const ALONE: &[u8] = &[1];
/// The same, from a follower that has forwarded a large write and got no response.
const ALONE_WITH_COMPLAINT: &[u8] = &[2];

/// The response to a [`ReadIndexRequest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum ReadIndexResponse {
    /// A quorum has confirmed this node as the leader after the request arrived.
    At(LogId),
    /// This node is not the leader. It does not forward the request.
    NotLeader,
    /// No quorum confirmed this node as the leader in time.
    NoQuorum,
    /// Too many requests of other nodes are waiting.
    Overloaded,
}

/// The read index actor of one group.
#[derive(Clone)]
pub(super) struct ReadIndexHandle {
    host: Host,
    inbox: Inbox,
    readers: Arc<Semaphore>,
    peer_rounds: Arc<Semaphore>,
    confirm_within: Duration,
    ageing: Arc<Ageing>,
    /// Set when a follower says that its large writes get no response.
    pub has_complaint: Arc<AtomicBool>,
    confirm_alone: Arc<dyn Fn() -> BoxFuture<'static, ReadIndexResponse> + Send + Sync>,
}

/// A read on this node. It waits until a round succeeds, or until it is cancelled.
type Reader = oneshot::Sender<Confirmed>;

/// The result of a successful round.
struct Confirmed {
    at: LogId,
    /// Becomes true when this node has applied the entry. All reads of the round share one wait. `None` if it
    /// has already.
    applied: Option<watch::Receiver<bool>>,
}

pub(super) struct ReadIndexSettings<R: AsyncRuntime> {
    pub node: NodeId,
    pub group: GroupId,
    pub raft: openraft::Raft<Types<R>, StateMachine<R>>,
    pub peers: PeerHandle,
    pub status: watch::Receiver<RaftStatus>,
    pub applied: watch::Receiver<ApplyStatus>,
    pub election_timeout_max: Duration,
    pub heartbeat: Duration,
    pub ageing: Arc<Ageing>,
}

impl ReadIndexHandle {
    /// Starts the actor.
    pub fn start<R: AsyncRuntime>(host: &Host, settings: ReadIndexSettings<R>) -> ReadIndexHandle {
        let (queue, (bell, rung)) = (Arc::new(Mutex::new(Queue::default())), mpsc::channel(1));
        // There is one round at a time.
        let (ended, completions) = mpsc::channel(1);
        let round = Arc::new(Round {
            host: host.clone(),
            node: settings.node,
            group: settings.group,
            raft: settings.raft,
            peers: settings.peers,
            status: settings.status,
            applied: settings.applied,
            // The time after which a leader without a quorum no longer reports itself as the leader. Late responses
            // still count, so waiting this long is useful.
            confirm_within: settings.election_timeout_max * 2,
            // A follower that has not heard from its leader for this long looks for another one.
            ask_within: settings.election_timeout_max,
            pause: settings.heartbeat,
        });
        host.spawn("raft-age", age::run(settings.ageing.clone(), round.clone()));
        let (confirm_within, shared) = (round.confirm_within, round.clone());
        let confirm_alone = Arc::new(move || {
            let round = shared.clone();
            async move { response_of(&round.confirm_own_leadership().await) }.boxed()
        });
        let inbox = Inbox { queue: Arc::downgrade(&queue), bell };
        let actor = Actor { round, queue, round_is_running: false, last_round: Default::default(), clients: 0, ended };
        host.spawn("read-index", actor.run(rung, completions));
        let (readers, peer_rounds) =
            (Arc::new(Semaphore::new(READERS_MAX.get())), Arc::new(Semaphore::new(PEER_ROUNDS_MAX.get())));
        ReadIndexHandle {
            host: host.clone(),
            inbox,
            readers,
            peer_rounds,
            confirm_within,
            ageing: settings.ageing,
            has_complaint: Arc::default(),
            confirm_alone,
        }
    }

    /// See [`RaftHandle::read_index`](super::RaftHandle::read_index).
    pub async fn read_index(&self, deadline: Monotonic) -> Result<LogId, ReadIndexError> {
        let asked = self.host.clock.now();
        self.applied(deadline).await.inspect(|_| self.ageing.was_current(asked))
    }

    async fn applied(&self, deadline: Monotonic) -> Result<LogId, ReadIndexError> {
        let Ok(_place) = self.readers.try_acquire() else { return Err(ReadIndexError::Overloaded) };
        let Confirmed { at, applied } = self.confirmed(deadline).await?;
        let Some(mut applied) = applied else { return Ok(at) };
        match self.host.until(deadline, applied.wait_for(|reached| *reached)).await {
            Some(Ok(_)) => Ok(at),
            Some(Err(_)) => Err(ReadIndexError::Stopped),
            None => Err(ReadIndexError::NotApplied { at }),
        }
    }

    /// See [`RaftHandle::committed`](super::RaftHandle::committed).
    pub async fn committed(&self, deadline: Monotonic) -> Result<LogId, ReadIndexError> {
        let Ok(_place) = self.readers.try_acquire() else { return Err(ReadIndexError::Overloaded) };
        self.confirmed(deadline).await.map(|confirmed| confirmed.at)
    }

    /// Waits for the result of a round that begins after this call.
    async fn confirmed(&self, deadline: Monotonic) -> Result<Confirmed, ReadIndexError> {
        let (response, confirmed) = oneshot::channel();
        self.inbox.add(|queue| queue.readers.push(response))?;
        let Some(confirmed) = self.host.until(deadline, confirmed).await else { return Err(ReadIndexError::NoLeader) };
        confirmed.map_err(|_| ReadIndexError::Stopped)
    }

    /// Responds to the [`ReadIndexRequest`] of another node.
    pub async fn respond(&self, body: &[u8]) -> Result<Bytes, String> {
        let request: ReadIndexRequest = decode(body)?;
        let wait = self.confirm_within.min(Duration::from_millis(request.wait_ms));
        let tail = body.strip_prefix(&*codec::encode(&request));
        let is_alone = matches!(tail, Some(ALONE | ALONE_WITH_COMPLAINT));
        self.has_complaint.fetch_or(tail == Some(ALONE_WITH_COMPLAINT), Ordering::Relaxed);
        let response = self.confirm(self.host.clock.now().after(wait), is_alone).await?;
        Ok(codec::encode(&response))
    }

    async fn confirm(&self, deadline: Monotonic, is_alone: bool) -> Result<ReadIndexResponse, String> {
        let Ok(_place) = self.peer_rounds.try_acquire() else { return Ok(ReadIndexResponse::Overloaded) };
        if is_alone {
            return Ok(self.host.until(deadline, (self.confirm_alone)()).await.unwrap_or(ReadIndexResponse::NoQuorum));
        }
        let (response, confirmed) = oneshot::channel();
        self.inbox.add(|queue| queue.peers.push(response)).map_err(|error| error.to_string())?;
        match self.host.until(deadline, confirmed).await {
            Some(response) => response.map_err(|_| ReadIndexError::Stopped.to_string()),
            None => Ok(ReadIndexResponse::NoQuorum),
        }
    }
}

/// What waits for the next round. A channel would wake the thread of the actor for each read.
#[derive(Default)]
struct Queue {
    readers: Vec<Reader>,
    /// Rounds of other nodes. The next round responds to them in any case.
    peers: Vec<oneshot::Sender<ReadIndexResponse>>,
    /// The actor has nothing to do for fewer reads.
    readers_wanted: usize,
}

impl Queue {
    fn is_ready(&self) -> bool {
        !self.peers.is_empty() || self.readers.len() >= self.readers_wanted.max(1)
    }

    fn remove_cancelled(&mut self) {
        self.readers.retain(|reader| !reader.is_closed());
        self.peers.retain(|peer| !peer.is_closed());
    }
}

fn lock(queue: &Mutex<Queue>) -> MutexGuard<'_, Queue> {
    queue.lock().expect("no holder of this lock can panic")
}

#[derive(Clone)]
struct Inbox {
    queue: Weak<Mutex<Queue>>,
    bell: mpsc::Sender<()>,
}

impl Inbox {
    fn add(&self, add: impl FnOnce(&mut Queue)) -> Result<(), ReadIndexError> {
        let queue = self.queue.upgrade().ok_or(ReadIndexError::Stopped)?;
        let mut queue = lock(&queue);
        // The permits limit the number of waiting reads. Cancelled reads are removed before there are more of them than
        // that.
        if queue.readers.len() > 2 * READERS_MAX.get() || queue.peers.len() > 2 * PEER_ROUNDS_MAX.get() {
            queue.remove_cancelled();
        }
        add(&mut queue);
        let is_ready = queue.is_ready();
        drop(queue);
        if is_ready {
            // If the channel is full, the actor will look anyway.
            let _ = self.bell.try_send(());
        }
        Ok(())
    }
}

struct Actor<R: AsyncRuntime> {
    round: Arc<Round<R>>,
    /// The inbox. Unlike a channel, it lets a read join the next round without a message of its own.
    queue: Arc<Mutex<Queue>>,
    round_is_running: bool,
    /// When it began, and the number of reads in it.
    last_round: (Monotonic, usize),
    /// An estimate of how many clients read: the reads in a round and during it. It falls slowly, because reads arrive in
    /// bursts.
    clients: usize,
    ended: mpsc::Sender<Vec<Reader>>,
}

enum Next {
    Rung,
    /// The round has ended. These reads were not served.
    RoundEnded(Vec<Reader>),
    IntervalEnded,
    HandlesDropped,
}

impl<R: AsyncRuntime> Actor<R> {
    async fn run(mut self, mut rung: mpsc::Receiver<()>, mut completions: mpsc::Receiver<Vec<Reader>>) {
        let mut interval: Option<BoxFuture<'static, ()>> = None;
        loop {
            // Completions come before new messages.
            let next = poll_fn(|cx| {
                if let Poll::Ready(Some(unserved)) = completions.poll_recv(cx) {
                    return Poll::Ready(Next::RoundEnded(unserved));
                }
                if interval.as_mut().is_some_and(|sleep| sleep.as_mut().poll(cx).is_ready()) {
                    return Poll::Ready(Next::IntervalEnded);
                }
                rung.poll_recv(cx).map(|rung| rung.map_or(Next::HandlesDropped, |()| Next::Rung))
            });
            let next = next.await;
            let mut queue = lock(&self.queue);
            match next {
                Next::RoundEnded(unserved) => {
                    self.round_is_running = false;
                    queue.remove_cancelled();
                    self.clients = (self.last_round.1 + queue.readers.len()).max(self.clients * 7 / 8);
                    queue.readers.extend(unserved.into_iter().filter(|reader| !reader.is_closed()));
                }
                Next::Rung => {}
                Next::IntervalEnded => interval = None,
                // Without handles there are no callers.
                Next::HandlesDropped => return,
            }
            if self.round_is_running {
                continue;
            }
            let (host, due) = (&self.round.host, self.last_round.0.after(ROUND_INTERVAL.get()));
            let is_busy = self.clients >= BUSY_READERS.get() && host.clock.now() < due;
            queue.readers_wanted = if is_busy { self.clients / 2 } else { 1 };
            if queue.is_ready() {
                // The round serves all reads requested so far, and none that is requested later.
                let (readers, peers) = (std::mem::take(&mut queue.readers), std::mem::take(&mut queue.peers));
                queue.readers_wanted = usize::MAX;
                drop(queue);
                (self.round_is_running, self.last_round, interval) = (true, (host.clock.now(), readers.len()), None);
                host.spawn("read-index-round", self.round.clone().run(readers, peers, self.ended.clone()));
            } else if is_busy {
                interval.get_or_insert_with(|| host.clock.sleep_until(due));
            }
        }
    }
}

/// A round without an index.
#[derive(Debug, thiserror::Error)]
enum Unconfirmed {
    /// The current leader, if it is known.
    #[error("this node is not the leader")]
    NotLeader(Option<(NodeId, Member)>),
    #[error("no quorum confirmed this node as the leader")]
    NoQuorum,
    #[error("the leader sent no index: {0}")]
    LeaderFailed(String),
    #[error("consensus has stopped on this node")]
    Stopped,
}

fn response_of(outcome: &Result<LogId, Unconfirmed>) -> ReadIndexResponse {
    match outcome {
        Ok(at) => ReadIndexResponse::At(*at),
        Err(Unconfirmed::NoQuorum) => ReadIndexResponse::NoQuorum,
        Err(_) => ReadIndexResponse::NotLeader,
    }
}

/// Executes rounds.
pub(super) struct Round<R: AsyncRuntime> {
    pub host: Host,
    node: NodeId,
    group: GroupId,
    raft: openraft::Raft<Types<R>, StateMachine<R>>,
    pub peers: PeerHandle,
    pub status: watch::Receiver<RaftStatus>,
    pub applied: watch::Receiver<ApplyStatus>,
    confirm_within: Duration,
    ask_within: Duration,
    /// The pause after a failed round, which ends early if the leader changes.
    pause: Duration,
}

impl<R: AsyncRuntime> Round<R> {
    async fn run(
        self: Arc<Self>,
        readers: Vec<Reader>,
        peers: Vec<oneshot::Sender<ReadIndexResponse>>,
        ended: mpsc::Sender<Vec<Reader>>,
    ) {
        let known = self.known_leader();
        let mut outcome = self.confirm_own_leadership().await;
        let response = response_of(&outcome);
        for peer in peers {
            // The connection may be gone.
            let _ = peer.send(response);
        }
        if let Err(Unconfirmed::NotLeader(Some((leader, member)))) = &outcome
            && readers.iter().any(|reader| !reader.is_closed())
        {
            outcome = self.ask_leader(*leader, member, known, &[]).await;
        }
        // Sending fails if the actor has ended. Then there will be no more rounds.
        match outcome {
            Ok(at) => {
                let _ = ended.send(Vec::new()).await;
                self.notify(readers, at).await;
            }
            Err(Unconfirmed::Stopped) => {
                drop(readers);
                let _ = ended.send(Vec::new()).await;
            }
            Err(why) => {
                tracing::debug!(%why, "no read index; will retry");
                self.wait_for_another_leader(known).await;
                let _ = ended.send(readers).await;
            }
        }
    }

    /// A round that no read waits for.
    pub async fn alone(&self, complains: bool) -> Option<LogId> {
        let known = self.known_leader();
        match self.confirm_own_leadership().await {
            Err(Unconfirmed::NotLeader(Some((leader, member)))) => {
                self.ask_leader(leader, &member, known, if complains { ALONE_WITH_COMPLAINT } else { ALONE }).await.ok()
            }
            outcome => outcome.ok(),
        }
    }

    /// Has a quorum confirm, after the beginning of the round, that this node is still the leader.
    async fn confirm_own_leadership(&self) -> Result<LogId, Unconfirmed> {
        let option = LinearizerOption::from(ReadPolicy::ReadIndex).with_wait_timeout(self.confirm_within);
        let ask = || self.raft.get_read_linearizer(option.clone());
        // openraft keeps waiting for a response if the last other voter is removed in the meantime.
        let confirmed = match select(pin!(ask()), pin!(self.is_left_alone())).await {
            Either::Left((confirmed, _)) => confirmed,
            Either::Right(_) => ask().await,
        };
        match confirmed {
            Ok(linearizer) => Ok(log_id_of(linearizer.read_log_id().log_id())),
            Err(RaftError::APIError(LinearizableReadError::QuorumNotEnough(_))) => Err(Unconfirmed::NoQuorum),
            Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(to))) => {
                let ForwardToLeader { leader_id, leader_node, .. } = to;
                let other = leader_id.filter(|leader| *leader != self.node).zip(leader_node);
                Err(Unconfirmed::NotLeader(other))
            }
            Err(RaftError::Fatal(_)) => Err(Unconfirmed::Stopped),
        }
    }

    /// Completes if there are two voters now, and this node becomes the only one.
    async fn is_left_alone(&self) {
        let (mut status, is_pair) = (self.status.clone(), self.status.borrow().voters.len() == 2);
        if !is_pair || status.wait_for(|status| *status.voters == [self.node]).await.is_err() {
            std::future::pending::<()>().await;
        }
    }

    /// Asks the leader. Stops waiting if another leader becomes known.
    async fn ask_leader(
        &self,
        leader: NodeId,
        member: &Member,
        known: KnownLeader,
        tail: &[u8],
    ) -> Result<LogId, Unconfirmed> {
        let target = PeerTarget { node: leader, address: member.peer.clone() };
        // The leader may first have to complete a heartbeat and a round. Its voters may be farther away than this node.
        let round_trip = self.peers.round_trips().into_values().fold(self.peers.round_trip(leader), Duration::max);
        let wait = self.ask_within + round_trip * 3;
        let body = [&codec::encode(&ReadIndexRequest { wait_ms: wait.as_millis() as u64 }), tail].concat().into();
        let deadline = self.host.clock.now().after(wait + round_trip);
        let call = pin!(self.peers.call(&target, Lane::Control, self.group, FrameKind::ReadIndex, body, deadline));
        let mut status = self.status.clone();
        let replaced = pin!(async move {
            let another = |status: &RaftStatus| {
                status.leader.is_some_and(|now| now != leader) && (status.term.0, status.leader) != known
            };
            // An error means that consensus has stopped. The deadline of the call then ends the wait.
            if status.wait_for(another).await.is_err() {
                std::future::pending::<()>().await;
            }
        });
        let response = match select(call, replaced).await {
            Either::Left((response, _)) => response.map_err(|error| Unconfirmed::LeaderFailed(error.to_string()))?,
            Either::Right(_) => return Err(Unconfirmed::LeaderFailed("another leader was elected".to_owned())),
        };
        match decode(&response) {
            Ok(ReadIndexResponse::At(at)) => Ok(at),
            Ok(refusal) => Err(Unconfirmed::LeaderFailed(format!("{refusal:?}"))),
            Err(error) => Err(Unconfirmed::LeaderFailed(error)),
        }
    }

    /// Sends the index to the reads now, and notifies them when this node has applied it. Ends early if all reads are
    /// cancelled.
    async fn notify(&self, readers: Vec<Reader>, at: LogId) {
        let (reached, applied) = watch::channel(false);
        let applied = (self.applied.borrow().applied < Some(at)).then_some(applied);
        for reader in readers {
            // The read may have been cancelled.
            let _ = reader.send(Confirmed { at, applied: applied.clone() });
        }
        drop(applied);
        let mut status = self.applied.clone();
        // Log ids are compared by term first. If the blank entry of a new leader was replaced in the log, this waits
        // for an entry of a later term instead. Everything that was committed before the round is before either of
        // them.
        let has_applied = pin!(async move { status.wait_for(|status| status.applied >= Some(at)).await.is_ok() });
        let all_left = pin!(reached.closed());
        if let Either::Left((true, _)) = select(has_applied, all_left).await {
            reached.send_replace(true);
        }
    }

    fn known_leader(&self) -> KnownLeader {
        let status = self.status.borrow();
        (status.term.0, status.leader)
    }

    async fn wait_for_another_leader(&self, known: KnownLeader) {
        let mut status = self.status.clone();
        let changed = async move {
            let another = |status: &RaftStatus| (status.term.0, status.leader) != known;
            // An error means that consensus has stopped, which the next round will find.
            if status.wait_for(another).await.is_err() {
                std::future::pending::<()>().await;
            }
        };
        self.host.until(self.host.clock.now().after(self.pause), changed).await;
    }
}

/// The term, and the leader that this node knows.
type KnownLeader = (u64, Option<NodeId>);

fn decode<T: Coded>(body: &[u8]) -> Result<T, String> {
    if body.len() > BODY_BYTES_MAX {
        return Err(format!("a read index message of {} bytes, more than {BODY_BYTES_MAX}", body.len()));
    }
    codec::decode(body).map_err(|error| error.to_string())
}
