//! Read indexes: the log entry that a linearizable read must see (Ongaro's thesis, section 6.4).
//!
//! The leader notes its commit index, has a quorum confirm that it is still the leader, and then returns the index. A
//! follower asks the leader for it. Either node then waits until it has applied that entry. No clock is involved.
//!
//! Reads are served in rounds, one at a time. A round serves all reads that were requested before it began. Reads
//! requested during a round wait for the next one: the index of the current round may be older than a write that was
//! acknowledged before the read was requested.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{Either, select};
use openraft::errors::{ForwardToLeader, LinearizableReadError, RaftError};
use openraft::{AsyncRuntime, LinearizerOption, ReadPolicy};
use serde::{Deserialize, Serialize};
use tokio::sync::{Semaphore, mpsc, oneshot, watch};

use super::codec::{self, Coded};
use super::state_machine::StateMachine;
use super::status::{Member, RaftStatus};
use super::types::{Types, log_id_of};
use crate::apply::ApplyStatus;
use crate::base::limits::limits;
use crate::base::{GroupId, LogId, Monotonic, NodeId};
use crate::host::{BoxFuture, Host};
use crate::peer::{FrameKind, Lane, PeerHandle, PeerTarget};

limits! {
    /// Reads that can wait on this node, for an index or until it is applied. Above this, reads fail with `Overloaded`.
    /// This is more than the number of requests that a node may have open.
    pub(super) READERS_MAX: usize = 16 << 10;
    /// Rounds of other nodes that can wait here. Each node has one at a time; the others are frames repeated by the
    /// network.
    pub(super) PEER_ROUNDS_MAX: usize = 64;
    /// A round costs as much as ten reads. If this many reads were in a round or arrived during it, the next one waits
    /// until there are as many again, but only until `ROUND_INTERVAL` after the beginning of the last one.
    BUSY_READERS: usize = 8;
    ROUND_INTERVAL: Duration = Duration::from_millis(1);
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
    inbox: mpsc::Sender<Msg>,
    readers: Arc<Semaphore>,
    peer_rounds: Arc<Semaphore>,
    confirm_within: Duration,
}

enum Msg {
    /// A read on this node. It waits until a round succeeds, or until it is cancelled.
    Read { response: Reader },
    /// A round of another node. The next round responds to it in any case.
    Confirm { response: oneshot::Sender<ReadIndexResponse> },
}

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
}

impl ReadIndexHandle {
    /// Starts the actor.
    pub fn start<R: AsyncRuntime>(host: &Host, settings: ReadIndexSettings<R>) -> ReadIndexHandle {
        // Each message has a permit of a semaphore until its caller leaves.
        let (inbox, messages) = mpsc::channel(READERS_MAX.get() + PEER_ROUNDS_MAX.get());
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
        let confirm_within = round.confirm_within;
        let actor = Actor {
            round,
            readers: Vec::new(),
            peers: Vec::new(),
            round_is_running: false,
            last_round: Default::default(),
            ended,
        };
        host.spawn("read-index", actor.run(messages, completions));
        let (readers, peer_rounds) =
            (Arc::new(Semaphore::new(READERS_MAX.get())), Arc::new(Semaphore::new(PEER_ROUNDS_MAX.get())));
        ReadIndexHandle { host: host.clone(), inbox, readers, peer_rounds, confirm_within }
    }

    /// See [`RaftHandle::read_index`](super::RaftHandle::read_index).
    pub async fn read_index(&self, deadline: Monotonic) -> Result<LogId, ReadIndexError> {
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
        self.inbox.try_send(Msg::Read { response }).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => ReadIndexError::Overloaded,
            mpsc::error::TrySendError::Closed(_) => ReadIndexError::Stopped,
        })?;
        let Some(confirmed) = self.host.until(deadline, confirmed).await else { return Err(ReadIndexError::NoLeader) };
        confirmed.map_err(|_| ReadIndexError::Stopped)
    }

    /// Responds to the [`ReadIndexRequest`] of another node.
    pub async fn respond(&self, body: &[u8]) -> Result<Bytes, String> {
        let request: ReadIndexRequest = decode(body)?;
        let wait = self.confirm_within.min(Duration::from_millis(request.wait_ms));
        let response = self.confirm(self.host.clock.now().after(wait)).await?;
        Ok(codec::encode(&response))
    }

    async fn confirm(&self, deadline: Monotonic) -> Result<ReadIndexResponse, String> {
        let Ok(_place) = self.peer_rounds.try_acquire() else { return Ok(ReadIndexResponse::Overloaded) };
        let (response, confirmed) = oneshot::channel();
        match self.inbox.try_send(Msg::Confirm { response }) {
            Ok(()) => {}
            Err(mpsc::error::TrySendError::Full(_)) => return Ok(ReadIndexResponse::Overloaded),
            Err(mpsc::error::TrySendError::Closed(_)) => return Err(ReadIndexError::Stopped.to_string()),
        }
        match self.host.until(deadline, confirmed).await {
            Some(response) => response.map_err(|_| ReadIndexError::Stopped.to_string()),
            None => Ok(ReadIndexResponse::NoQuorum),
        }
    }
}

struct Actor<R: AsyncRuntime> {
    round: Arc<Round<R>>,
    /// The reads that wait for the next round.
    readers: Vec<Reader>,
    peers: Vec<oneshot::Sender<ReadIndexResponse>>,
    round_is_running: bool,
    /// When it began, and the number of reads in it and during it.
    last_round: (Monotonic, usize),
    ended: mpsc::Sender<Vec<Reader>>,
}

enum Next {
    Message(Msg),
    /// The round has ended. These reads were not served.
    RoundEnded(Vec<Reader>),
    IntervalEnded,
    HandlesDropped,
}

impl<R: AsyncRuntime> Actor<R> {
    async fn run(mut self, mut inbox: mpsc::Receiver<Msg>, mut completions: mpsc::Receiver<Vec<Reader>>) {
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
                inbox.poll_recv(cx).map(|msg| msg.map_or(Next::HandlesDropped, Next::Message))
            });
            match next.await {
                Next::RoundEnded(unserved) => {
                    self.round_is_running = false;
                    self.readers.extend(unserved);
                    self.remove_cancelled();
                    self.last_round.1 += self.readers.len();
                }
                Next::Message(msg) => self.add(msg),
                Next::IntervalEnded => (interval, self.last_round.1) = (None, 0),
                // Without handles there are no callers.
                Next::HandlesDropped => return,
            }
            // Reads that arrived together share a round.
            (0..inbox.len()).map_while(|_| inbox.try_recv().ok()).for_each(|msg| self.add(msg));
            // The permits limit the number of waiting reads. Cancelled reads are removed before there are more of them
            // than that.
            if self.readers.len() > 2 * READERS_MAX.get() || self.peers.len() > 2 * PEER_ROUNDS_MAX.get() {
                self.remove_cancelled();
            }
            let is_needed = !self.readers.is_empty() || !self.peers.is_empty();
            if !is_needed || self.round_is_running {
                continue;
            }
            let (clock, (began, expected)) = (&self.round.host.clock, self.last_round);
            let due = began.after(ROUND_INTERVAL.get());
            let expects_more = expected >= BUSY_READERS.get() && self.readers.len() < expected;
            if expects_more && self.peers.is_empty() && clock.now() < due {
                interval.get_or_insert_with(|| clock.sleep_until(due));
            } else {
                interval = None;
                self.begin_round();
            }
        }
    }

    fn add(&mut self, msg: Msg) {
        match msg {
            Msg::Read { response } => self.readers.push(response),
            Msg::Confirm { response } => self.peers.push(response),
        }
    }

    fn remove_cancelled(&mut self) {
        self.readers.retain(|reader| !reader.is_closed());
        self.peers.retain(|peer| !peer.is_closed());
    }

    /// The round serves all reads requested so far, and none that is requested later.
    fn begin_round(&mut self) {
        self.round_is_running = true;
        self.last_round = (self.round.host.clock.now(), self.readers.len());
        let (round, ended) = (self.round.clone(), self.ended.clone());
        let (readers, peers) = (std::mem::take(&mut self.readers), std::mem::take(&mut self.peers));
        self.round.host.spawn("read-index-round", round.run(readers, peers, ended));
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

/// Executes rounds.
struct Round<R: AsyncRuntime> {
    host: Host,
    node: NodeId,
    group: GroupId,
    raft: openraft::Raft<Types<R>, StateMachine<R>>,
    peers: PeerHandle,
    status: watch::Receiver<RaftStatus>,
    applied: watch::Receiver<ApplyStatus>,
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
        let response = match &outcome {
            Ok(at) => ReadIndexResponse::At(*at),
            Err(Unconfirmed::NoQuorum) => ReadIndexResponse::NoQuorum,
            Err(_) => ReadIndexResponse::NotLeader,
        };
        for peer in peers {
            // The connection may be gone.
            let _ = peer.send(response);
        }
        if let Err(Unconfirmed::NotLeader(Some((leader, member)))) = &outcome
            && readers.iter().any(|reader| !reader.is_closed())
        {
            outcome = self.ask_leader(*leader, member, known).await;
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

    /// Has a quorum confirm, after the beginning of the round, that this node is still the leader.
    async fn confirm_own_leadership(&self) -> Result<LogId, Unconfirmed> {
        let option = LinearizerOption::from(ReadPolicy::ReadIndex).with_wait_timeout(self.confirm_within);
        match self.raft.get_read_linearizer(option).await {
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

    /// Asks the leader. Stops waiting if another leader becomes known.
    async fn ask_leader(&self, leader: NodeId, member: &Member, known: KnownLeader) -> Result<LogId, Unconfirmed> {
        let target = PeerTarget { node: leader, address: member.peer.clone() };
        let body = codec::encode(&ReadIndexRequest { wait_ms: self.ask_within.as_millis() as u64 });
        let deadline = self.host.clock.now().after(self.ask_within);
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
