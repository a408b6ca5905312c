use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::task::Poll;
use std::time::Duration;

use confman_core::base::{GroupId, Level, LogId, LogIndex, Monotonic, NodeId};
use confman_core::config::RaftConfig;
use confman_core::host::Host;
use confman_core::model::{Applied, Command, GroupOp, Op, Requester, Write};
use confman_storage::apply::ApplyHandle;
use confman_storage::log::{Replication, Steps, Wal};
use openraft::AsyncRuntime;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::{ClientWriteError, InitializeError, RaftError};
use tokio::sync::{mpsc, oneshot, watch};

use super::age::{Age, Ageing};
use super::members::{ChangeError, Changed, MemberChange, MembershipRequest};
use super::membership_change::{MembershipChange, Waiter};
use super::purge::Purges;
use super::read_index::{ReadIndexError, ReadIndexHandle};
use super::reserve::Reserve;
use super::stamp;
use super::state_machine::StateMachine;
use super::status::{Member, RaftRole, RaftStatus, Standing};
use super::types::{Reply, Types};
use crate::peer::{MajorityClock, PeerHandle};

/// The Raft actor of one group.
#[derive(Clone)]
pub struct RaftHandle {
    pub(super) host: Arc<Host>,
    pub(super) clock: Arc<MajorityClock>,
    pub(super) inbox: mpsc::Sender<Msg>,
    pub(super) status: watch::Receiver<RaftStatus>,
    pub(super) publish: Arc<watch::Sender<RaftStatus>>,
    pub(super) reads: Arc<ReadIndexHandle>,
    pub(super) wal: Wal,
    pub(super) network: Arc<super::network::Network>,
    pub(super) ageing: Arc<Ageing>,
    pub(super) config: Arc<RaftConfig>,
}

/// A proposal without a result.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// Not executed: this node is not the leader. Ask the leader.
    #[error("this node is not the leader")]
    NotLeader,
    /// Not executed: too many proposals are waiting. Try again.
    #[error("too many writes are waiting")]
    Overloaded,
    /// Not executed: the disk is nearly full. Reads still work.
    #[error("{free_bytes} bytes of disk are free, less than the reserve")]
    StorageFull { free_bytes: u64 },
    /// Not executed: some members may be unable to read it until the upgrade of the cluster is finished.
    #[error("the upgrade of the cluster is not finished")]
    UpgradeInProgress,
    /// It may or may not take effect. Read the entry, then decide.
    #[error("the outcome of the write is unknown")]
    OutcomeUnknown,
}

pub(super) enum Msg {
    Propose {
        command: Command,
        response: oneshot::Sender<Result<Applied, ProposeError>>,
    },
    Initialize {
        members: BTreeMap<NodeId, Member>,
        response: oneshot::Sender<Result<(), String>>,
    },
    Change {
        request: MembershipRequest,
        waiter: Waiter,
    },
    /// The membership is joint, perhaps because of an earlier leader.
    FinishChange,
    TransferLeadership,
    Campaign,
    Purge(LogIndex),
    ShareHeartbeats,
    Stop {
        stopped: oneshot::Sender<()>,
    },
}

impl RaftHandle {
    /// Proposes a command, stamped with the time of a majority. Only the leader can. Waits until the command is
    /// committed and applied here, or until `deadline`.
    pub fn propose_command(
        &self,
        command: Command,
        deadline: Monotonic,
    ) -> impl Future<Output = Result<Applied, ProposeError>> + Send + use<> {
        let (host, inbox) = (self.host.clone(), self.inbox.clone());
        let unknown_clock = (!self.clock.is_known()).then(|| self.clock.clone());
        async move {
            if let Some(clock) = unknown_clock
                && Box::pin(host.until(deadline, clock.wait_until_known(&host))).await.is_none()
            {
                return Err(ProposeError::NotLeader);
            }
            let (response, outcome) = oneshot::channel();
            match inbox.try_send(Msg::Propose { command, response }) {
                Ok(()) => {}
                Err(mpsc::error::TrySendError::Full(_)) => return Err(ProposeError::Overloaded),
                Err(mpsc::error::TrySendError::Closed(_)) => return Err(ProposeError::NotLeader),
            }
            match host.until(deadline, outcome).await {
                Some(Ok(outcome)) => outcome,
                // The responder was dropped or the deadline has passed. The entry may be in the log of some node.
                Some(Err(_)) | None => Err(ProposeError::OutcomeUnknown),
            }
        }
    }

    /// The entry that a linearizable read must see, on any node. When this returns, this node has applied it: a view
    /// taken from then on has every write that any node acknowledged before the call.
    ///
    /// A quorum confirms the leader in the meantime, in one round for all callers that came before the round began. If
    /// there is no leader, this waits for one until `deadline`.
    pub fn read_index(
        &self,
        deadline: Monotonic,
    ) -> impl Future<Output = Result<LogId, ReadIndexError>> + Send + use<> {
        let reads = self.reads.clone();
        async move { reads.read_index(deadline).await }
    }

    /// Like [`RaftHandle::read_index`], but does not wait until this node has applied the entry. No entry that was
    /// committed before the call has a higher index.
    pub async fn committed(&self, deadline: Monotonic) -> Result<LogId, ReadIndexError> {
        self.reads.committed(deadline).await
    }

    /// Forms the cluster. Call it only on a node whose log is empty, after every member has reported that its log is
    /// empty too.
    pub async fn initialize(&self, members: BTreeMap<NodeId, Member>) -> Result<(), String> {
        let (response, done) = oneshot::channel();
        let stopped = || "consensus has stopped on this node".to_owned();
        self.inbox.send(Msg::Initialize { members, response }).await.map_err(|_| stopped())?;
        done.await.map_err(|_| stopped())?
    }

    /// Changes the members or the leader, see [`MemberChange`]. Only the leader can, one change at a time. Returns when
    /// the change is committed, or at `deadline`.
    pub async fn change_membership(
        &self,
        request: MembershipRequest,
        deadline: Monotonic,
    ) -> Result<Changed, ChangeError> {
        self.change_membership_for(Requester::cluster(), request, deadline).await
    }

    /// Like [`RaftHandle::change_membership`], for an operator whom the audit log names.
    pub async fn change_membership_for(
        &self,
        requester: Requester,
        request: MembershipRequest,
        deadline: Monotonic,
    ) -> Result<Changed, ChangeError> {
        let (response, outcome) = oneshot::channel();
        let waiter = Waiter { requester, response: Some(response), deadline };
        if self.inbox.send(Msg::Change { request, waiter }).await.is_err() {
            return Err(ChangeError::NotLeader);
        }
        match self.host.until(deadline, outcome).await {
            Some(Ok(outcome)) => outcome,
            Some(Err(_)) | None => Err(ChangeError::OutcomeUnknown),
        }
    }

    /// Records what other nodes say about the membership of this node, see [`RaftStatus::standing`]. A later membership
    /// that includes this node makes it a member again, unless it is a copy.
    pub fn set_standing(&self, standing: Standing) {
        self.publish.send_if_modified(|status| {
            let is_new = status.standing != Standing::Copied && status.standing != standing;
            if is_new {
                status.standing = standing;
            }
            is_new
        });
    }

    /// If this node leads, transfers the leadership to the most up-to-date follower, so that a planned stop does not
    /// cost an election timeout. Returns when another node leads, or after `timeout`. In that case the other nodes
    /// elect a leader.
    pub async fn transfer_leadership(&self, timeout: Duration) {
        let mut status = self.subscribe();
        if status.borrow_and_update().role != RaftRole::Leader
            || self.inbox.send(Msg::TransferLeadership).await.is_err()
        {
            return;
        }
        let deadline = self.host.clock.now().after(timeout);
        // A node that has only stepped down has not voted yet. Without its vote the others wait for their election
        // timeouts.
        let transferred = status.wait_for(|status| status.role != RaftRole::Leader && status.leader.is_some());
        match self.host.until(deadline, transferred).await {
            Some(Ok(status)) => tracing::info!(leader = status.leader.map(|id| id.0), "leadership transferred"),
            Some(Err(_)) => {}
            None => tracing::info!("no other node became the leader in time"),
        }
    }

    /// Begins an election without waiting for the timeout. It does not disturb a leader that a quorum follows.
    pub async fn campaign(&self) {
        self.inbox.send(Msg::Campaign).await.ok();
    }

    /// Takes the next step towards a log without the entries up to an applied index: a snapshot, or the purge.
    pub async fn purge(&self, upto: LogIndex) {
        self.inbox.send(Msg::Purge(upto)).await.ok();
    }

    /// From now on, uses timers that cost less if a node has several groups.
    pub async fn share_heartbeats(&self) {
        self.inbox.send(Msg::ShareHeartbeats).await.ok();
    }

    /// Ends consensus for this group. When this returns, the node neither votes nor accepts entries in it.
    pub async fn stop(&self) {
        let (stopped, done) = oneshot::channel();
        if self.inbox.send(Msg::Stop { stopped }).await.is_ok() {
            done.await.ok();
        }
    }

    /// How long ago this replica was last sure to be current.
    pub fn age(&self) -> Age {
        self.ageing.age()
    }

    /// Whether the state has all that this replica has served before its start. That is so once it has caught up. After
    /// a clean stop, it also serves its old state if it cannot catch up.
    pub fn may_serve(&self, is_caught_up: bool) -> bool {
        self.ageing.may_serve(is_caught_up)
    }

    /// The replica has all that it served before a clean stop, and was last sure to be current this long ago.
    pub fn resume(&self, age: Duration) {
        self.ageing.resume(age);
    }

    /// From now on, the replica serves no reads and accepts no entries. Returns whether its state has all that it has
    /// ever served.
    pub fn close(&self) -> bool {
        self.ageing.close();
        self.status.borrow().caught_up || self.ageing.has_resumed()
    }

    /// The last log entry, durable or not.
    pub fn last_log(&self) -> Option<LogId> {
        self.wal.last()
    }

    pub fn config(&self) -> &RaftConfig {
        &self.config
    }

    /// When a new entry passed the steps to the state of this node.
    pub fn steps(&self, index: LogIndex) -> Option<Steps> {
        self.wal.timeline().steps(index)
    }

    /// When followers got an entry from this leader, if [`RaftHandle::follow_replication`] was called before.
    pub fn replications(&self, index: LogIndex) -> Vec<Replication> {
        self.wal.timeline().replications(index)
    }

    pub fn follow_replication(&self) {
        self.wal.timeline().follow_replication();
    }

    /// What this node currently knows about its group.
    pub fn status(&self) -> RaftStatus {
        self.status.borrow().clone()
    }

    /// Whether this node belongs to its cluster, as far as it knows.
    pub fn standing(&self) -> Standing {
        self.status.borrow().standing
    }

    /// A receiver for changes of the status. It is not woken if only `last_log`, `committed` or `applied` change.
    pub fn subscribe(&self) -> watch::Receiver<RaftStatus> {
        self.status.clone()
    }
}

pub(super) struct Actor<R: AsyncRuntime> {
    pub(super) host: Host,
    pub(super) raft: openraft::Raft<Types<R>, StateMachine<R>>,
    pub(super) status: watch::Receiver<RaftStatus>,
    /// The publisher and a change of the members use it too, hence the lock.
    pub(super) stamper: Arc<Mutex<stamp::Stamper>>,
    pub(super) apply: ApplyHandle,
    pub(super) node: NodeId,
    pub(super) group: GroupId,
    pub(super) peers: PeerHandle,
    pub(super) config: RaftConfig,
    pub(super) has_groups: Arc<AtomicBool>,
    pub(super) reserve: Arc<Reserve>,
    pub(super) purges: Purges,
    pub(super) change: Option<RunningChange>,
    /// Begins when the running change has ended: for example the removal of the node that it waits for.
    pub(super) next_change: Option<(MembershipRequest, Waiter)>,
    pub(super) change_ended: mpsc::Sender<()>,
}

/// A membership change that has not ended.
pub(super) struct RunningChange {
    what: String,
    /// The learner that the change may have to wait for.
    learner: Option<NodeId>,
    cancel: watch::Sender<bool>,
    /// See [`MembershipChange::vacating`].
    vacating: Arc<OnceLock<NodeId>>,
}

#[expect(clippy::large_enum_variant, reason = "there is one at a time, on the stack")]
enum Next {
    ChangeEnded,
    Message(Msg),
    HandlesDropped,
}

impl<R: AsyncRuntime> Actor<R> {
    pub(super) async fn run(mut self, mut inbox: mpsc::Receiver<Msg>, mut completions: mpsc::Receiver<()>) {
        loop {
            // Completions come before new messages.
            let next = poll_fn(|cx| {
                if let Poll::Ready(Some(())) = completions.poll_recv(cx) {
                    return Poll::Ready(Next::ChangeEnded);
                }
                inbox.poll_recv(cx).map(|msg| msg.map_or(Next::HandlesDropped, Next::Message))
            });
            match next.await {
                Next::ChangeEnded => {
                    self.change = None;
                    if let Some((request, waiter)) = self.next_change.take() {
                        self.begin_change(request, waiter);
                    }
                }
                Next::Message(Msg::Propose { command, response }) => self.propose(command, response).await,
                Next::Message(Msg::TransferLeadership) => self.transfer_leadership().await,
                Next::Message(Msg::Change { request, waiter }) => self.change_members(request, waiter),
                Next::Message(Msg::Campaign) => drop(self.raft.trigger().elect(true).await),
                Next::Message(Msg::Purge(upto)) => self.purges.require(&self.raft, upto).await,
                Next::Message(Msg::ShareHeartbeats) => self.has_groups.store(true, Ordering::Relaxed),
                Next::Message(Msg::Stop { stopped }) => {
                    self.raft.shutdown().await.ok();
                    return stopped.send(()).unwrap_or_default();
                }
                Next::Message(Msg::FinishChange) => self.finish_change(),
                Next::Message(Msg::Initialize { members, response }) => {
                    let raft = self.raft.clone();
                    // This waits until the log is synced, so it must not block the inbox.
                    self.host.spawn("raft-initialize", async move {
                        response.send(initialize(&raft, members).await).ok();
                    });
                }
                Next::HandlesDropped => return,
            }
        }
    }

    fn change_members(&mut self, request: MembershipRequest, mut waiter: Waiter) {
        let Some(running) = &self.change else { return self.begin_change(request, waiter) };
        // Removing the node that a change waits for cancels that change.
        let cancels = match request.change {
            MemberChange::Remove { node } => running.learner == Some(node),
            _ => false,
        };
        // A change that has responded may not have reported its end yet.
        let has_ended = running.cancel.is_closed();
        if (cancels || has_ended) && self.next_change.is_none() {
            running.cancel.send_replace(true);
            self.next_change = Some((request, waiter));
            return;
        }
        waiter.respond(Err(ChangeError::Conflict(format!(
            "{} is in progress. Only one membership change can run at a time: wait until it has ended",
            running.what
        ))));
    }

    fn begin_change(&mut self, request: MembershipRequest, mut waiter: Waiter) {
        if self.status.borrow().role != RaftRole::Leader {
            return waiter.respond(Err(ChangeError::NotLeader));
        }
        let change = self.start_change(request.change.to_string(), request.change.learner(), waiter.requester.clone());
        let ended = self.change_ended.clone();
        self.host.spawn("raft-change", async move {
            change.run(request, waiter).await;
            // The actor may have ended. Then nobody has to know.
            ended.send(()).await.ok();
        });
    }

    fn finish_change(&mut self) {
        if self.change.is_some() {
            return;
        }
        let change =
            self.start_change("finishing a change of an earlier leader".to_owned(), None, Requester::cluster());
        let ended = self.change_ended.clone();
        self.host.spawn("raft-change", async move {
            change.finish().await;
            ended.send(()).await.ok();
        });
    }

    fn start_change(&mut self, what: String, learner: Option<NodeId>, requester: Requester) -> MembershipChange<R> {
        let (cancel, cancelled) = watch::channel(false);
        let vacating = Arc::new(OnceLock::new());
        self.change = Some(RunningChange { what, learner, cancel, vacating: vacating.clone() });
        MembershipChange {
            vacating,
            requester,
            stamper: self.stamper.clone(),
            apply: self.apply.clone(),
            host: self.host.clone(),
            raft: self.raft.clone(),
            peers: self.peers.clone(),
            node: self.node,
            group: self.group,
            status: self.status.clone(),
            election_timeout_max: self.config.election_timeout_max,
            cancelled,
        }
    }

    async fn transfer_leadership(&self) {
        let metrics = self.raft.metrics().borrow_watched().clone();
        let (Some(matched), Some(last_acks)) = (&metrics.replication, &metrics.heartbeat) else { return };
        let best = metrics
            .membership_config
            .membership()
            .voter_ids()
            .filter(|id| *id != metrics.id)
            // The node with the longest log. If several are equal, the one that responded last, because it is alive.
            .max_by_key(|id| {
                let matched = matched.get(id).and_then(|id| id.as_ref().map(|id| id.index));
                (matched, last_acks.get(id).and_then(|at| at.as_ref().map(|at| **at)))
            });
        if let Some(to) = best
            && let Err(stopped) = self.raft.trigger().transfer_leader(to).await
        {
            tracing::debug!(%stopped, "cannot transfer the leadership: consensus has stopped");
        }
    }

    /// Returns an error if a member may be unable to read this write.
    fn is_too_new(&self, write: &Write) -> Option<ProposeError> {
        if write.level() == Level::FIRST || matches!(write.op, Op::RaiseLevel { .. }) {
            return None;
        }
        let state = self.apply.view();
        // A new group gets a copy of the secrets, so a split waits for them too.
        if matches!(&write.op, Op::Group(op) if matches!(**op, GroupOp::Prepare(_))) && state.cursor_key().is_none() {
            return Some(ProposeError::NotLeader);
        }
        if write.level() <= state.level() {
            None
        } else if state.cursor_key().is_none() {
            // A new cluster gets its format level before its secrets. This takes a moment.
            Some(ProposeError::NotLeader)
        } else {
            Some(ProposeError::UpgradeInProgress)
        }
    }

    async fn propose(&mut self, mut command: Command, response: oneshot::Sender<Result<Applied, ProposeError>>) {
        let of_registry = if let Op::Group(op) = &command.write.op { Some(&**op) } else { None };
        if let Some(op) = of_registry
            && let Some(node) = self.change.as_ref().and_then(|change| change.vacating.get())
            && op.may_place_on(*node, self.apply.view().registry())
        {
            response.send(Err(ProposeError::Overloaded)).ok();
            return;
        }
        let refusal = self.reserve.refusal(&command.write.op).await;
        if let Some(refusal) = refusal.or_else(|| self.is_too_new(&command.write)) {
            response.send(Err(refusal)).ok();
            return;
        }
        let is_tick = command.write.op == Op::Tick;
        let stamp = stamp::lock(&self.stamper).next(self.peers.clock(), is_tick);
        command.stamp = stamp::not_before(stamp, self.peers.heard().get(), is_tick);
        let reply = Reply::new(move |written: openraft::raft::ClientWriteResult<Types<R>>| {
            let outcome = match written {
                Ok(written) => Ok(written.data),
                // openraft checks this before the append, so the entry is in no log.
                Err(ClientWriteError::ForwardToLeader(_)) => Err(ProposeError::NotLeader),
                // This includes `LogEntryDiscarded`: a quorum may still commit an entry that this node discarded.
                Err(_) => Err(ProposeError::OutcomeUnknown),
            };
            response.send(outcome).ok();
        });
        if let Err(stopped) = self.raft.client_write_ff(Arc::new(command), Some(reply)).await {
            tracing::debug!(%stopped, "cannot propose: consensus has stopped");
        }
    }
}

async fn initialize<R: AsyncRuntime>(
    raft: &openraft::Raft<Types<R>, StateMachine<R>>,
    members: BTreeMap<NodeId, Member>,
) -> Result<(), String> {
    match raft.initialize(members).await {
        // The cluster was initialized before this call.
        Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => Ok(()),
        Err(e) => Err(e.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use confman_core::model::{Slots, Take};

    use super::super::test_cluster::TestCluster;
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_split_is_retried_until_a_new_cluster_has_its_secrets() {
        let cluster = TestCluster::start(1, Duration::from_millis(1)).await;
        let leader = cluster.leader().await;
        leader.propose(Op::RaiseLevel { level: Level::NEWEST, by: "0.2.0".to_owned() }).await.unwrap();
        let split = GroupOp::Prepare(Take { prefixes: [].into(), slots: Slots::parse("7").unwrap() });
        assert_eq!(leader.propose(Op::Group(split.into())).await.unwrap_err(), ProposeError::NotLeader);
    }
}
