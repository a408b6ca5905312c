//! Requests that only the leader can execute: writes and membership changes.

mod bulk;
pub(crate) mod forward;
pub(crate) mod log_time;
mod repeats;
pub(crate) mod trace;

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use confman_consensus::peer::{FrameKind, PeerTarget};
use confman_consensus::raft::{ChangeError, Changed, Forceable, Member, MembershipRequest, ProposeError, RaftStatus};
use confman_core::base::limits::{LARGE_WRITE_BYTES, LARGE_WRITES_BYTES, limits};
use confman_core::base::{Level, Monotonic, NodeId, RequestId, Term, TraceContext, WallTime};
use confman_core::host::{Host, Work};
use confman_core::model::{self, Applied, Checked, Command, Denial, NewValues, Op, Outcome, Requester, Step, Write};
use confman_storage::apply::model_view;
use confman_storage::keys::StateView;
use serde::{Deserialize, Serialize};
use tokio::sync::{RwLock, Semaphore};

use self::bulk::Pacing;
use self::forward::{ForwardReply, ForwardRequest};
use self::trace::Tracer;
use super::actor::Identity;
use super::backend::Backend;
use super::prepare::quotas::{Erasures, count_ahead};
use super::prepare::schemas::{SchemaChecks, read_for};
use super::prepare::sealing::Unsealed;
use super::prepare::typing::keep_types;

limits! {
    /// How long a request waits for a leader. An election takes less than this.
    LEADER_WAIT_MAX: Duration = Duration::from_millis(1500);
    /// How long a membership change that a leader handed over waits for the next leader. This may take an election.
    HANDED_OVER_WAIT_MAX: Duration = Duration::from_secs(5);
    /// The pause before the same leader is asked again. It doubles up to `RETRY_MAX`.
    RETRY_FIRST: Duration = Duration::from_millis(20);
    RETRY_MAX: Duration = Duration::from_millis(100);
    /// How often a forward that has no response looks for a new leader.
    LEADER_CHECK_INTERVAL: Duration = Duration::from_millis(50);
    /// How long a membership change waits until this node has applied it. A removed node never applies it.
    MEMBERS_APPLIED_WAIT: Duration = Duration::from_secs(1);
}

/// A request to the leader: a [`Write`], which includes its condition and its idempotency key, or a [`MembershipRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaderRequest<T> {
    pub operation: T,
    /// The principal that sent the request.
    pub actor: String,
    pub request_id: RequestId,
    pub on_follower: OnFollower,
    /// The span that the request belongs to.
    pub trace: Option<TraceContext>,
}

/// How a node that is not the leader handles a [`LeaderRequest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OnFollower {
    /// Redirects the client to the leader.
    Redirect,
    /// Forwards it to the leader.
    Forward,
    /// Refuses it: another node forwarded it, and that node looks for the next leader.
    Refuse,
}

impl<T> LeaderRequest<T> {
    /// The same request with another operation.
    pub fn map<U>(self, operation: impl FnOnce(T) -> U) -> LeaderRequest<U> {
        let LeaderRequest { operation: of, actor, request_id, on_follower, trace } = self;
        LeaderRequest { operation: operation(of), actor, request_id, on_follower, trace }
    }
}

/// The operation of a request. It is sent between nodes, so the order of variants is fixed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Operation {
    /// Shared, because it may be large and is sent again if the leader changes.
    Write(Arc<Write>),
    ChangeMembers(MembershipRequest),
}

impl Operation {
    /// The lowest format level whose nodes can read it.
    fn level(&self) -> Level {
        match self {
            Operation::Write(write) => write.level(),
            Operation::ChangeMembers(_) => Level::FIRST,
        }
    }

    /// Whether it is executed once, however often it is sent.
    fn is_repeatable(&self) -> bool {
        matches!(self, Operation::Write(write) if write.once.is_some())
    }

    fn value_bytes(&self) -> usize {
        match self {
            Operation::Write(write) => write.op.value_bytes(),
            Operation::ChangeMembers(_) => 0,
        }
    }
}

/// The result of an [`Operation`]. It is sent between nodes, so the order of variants is fixed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Done {
    Written(Applied),
    MembersChanged(Changed),
}

/// The reason why a [`LeaderRequest`] failed. It is sent between nodes: add a new variant before the one that serde
/// skips.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub enum WriteError {
    /// Not executed. The client should send the request to the leader at `leader_url`.
    #[error("the leader is at {leader_url}")]
    NotLeader { leader_url: String },
    /// Not executed. No leader was found in time.
    #[error("there is no leader")]
    NoLeader,
    /// The request may or may not take effect.
    #[error("whether the write takes effect is not known")]
    OutcomeUnknown,
    /// Not executed. Too many requests are waiting.
    #[error("too many requests are waiting")]
    Overloaded,
    /// Not executed. The leader is short of disk space.
    #[error("{free_bytes} bytes of disk are free, less than the reserve")]
    StorageFull { free_bytes: u64 },
    /// Not executed. The node is about to stop.
    #[error("the node is stopping")]
    Stopping,
    /// Not executed. The operation needs formats that the cluster uses only after its upgrade.
    #[error("the upgrade of the cluster is not finished")]
    UpgradeInProgress,
    /// The leader refused a membership change. Says why, and what to do.
    #[error("{0}")]
    Conflict(String),
    /// Not executed. A membership change names a node that is not a member.
    #[error("node {0} is not a member")]
    NoSuchMember(NodeId),
    /// Not executed. The leader makes the membership change only if it is forced.
    #[error("{}", .0.why)]
    #[serde(skip)]
    Forceable(Forceable),
}

/// The result of one attempt.
pub(crate) enum Attempt {
    /// The request is done, or failed permanently.
    Ended(Result<Done, WriteError>),
    /// Not executed, for a temporary reason.
    TryAgain,
    /// The leader handed over a membership change. The next leader finishes it.
    HandedOver,
    /// The leader has not responded to a forward, and was replaced. It may have executed the request.
    LeaderLost,
}

/// Finds the leader for a request, and waits until this node has applied its result.
pub(crate) struct WritePath {
    host: Host,
    identity: Identity,
    pub backend: Backend,
    pub tracer: Arc<Tracer>,
    /// Limits the total size of the values of large writes, in KiB.
    large: Semaphore,
    pacing: Pacing,
    schemas: Arc<SchemaChecks>,
    /// A new policy or new parents hold other writes back, once those have overtaken their check. The lock guards no
    /// data.
    turn: RwLock<()>,
    erasures: Erasures,
}

impl WritePath {
    pub fn new(host: Host, identity: Identity, backend: Backend, tracer: Arc<Tracer>) -> WritePath {
        WritePath {
            host,
            identity,
            backend,
            tracer,
            large: Semaphore::new(LARGE_WRITES_BYTES.get() >> 10),
            pacing: Pacing::default(),
            schemas: Arc::default(),
            turn: RwLock::default(),
            erasures: Erasures::default(),
        }
    }

    pub fn host(&self) -> &Host {
        &self.host
    }

    /// Sends a request to the leader, and retries while the leader changes. Returns by `deadline`.
    pub async fn send(&self, request: &LeaderRequest<Operation>, deadline: Monotonic) -> Result<Done, WriteError> {
        let is_forwarded = request.on_follower == OnFollower::Refuse;
        let mut give_up = deadline.min(self.host.clock.now().after(LEADER_WAIT_MAX.get()));
        let mut ruled_out = None;
        let mut begun = false;
        let mut is_in_doubt = false;
        let mut retry = RETRY_FIRST.get();
        loop {
            let status = self.backend.status.borrow().clone();
            if let Some((leader, member)) = status.leader_member() {
                match self.attempt(request, leader, member, deadline).await {
                    Attempt::Ended(result) if is_in_doubt => return settle(result),
                    Attempt::Ended(result) => return result,
                    Attempt::LeaderLost if request.operation.is_repeatable() => {
                        is_in_doubt = true;
                        give_up = deadline.min(self.host.clock.now().after(LEADER_WAIT_MAX.get()));
                    }
                    Attempt::LeaderLost => return Err(WriteError::OutcomeUnknown),
                    Attempt::TryAgain => {}
                    Attempt::HandedOver => {
                        begun = true;
                        if ruled_out != Some((status.term, leader)) {
                            give_up = deadline.min(self.host.clock.now().after(HANDED_OVER_WAIT_MAX.get()));
                        }
                    }
                }
                ruled_out = Some((status.term, leader));
            }
            let now = self.host.clock.now();
            if is_forwarded || now >= give_up {
                return Err(if is_in_doubt || (begun && !is_forwarded) {
                    WriteError::OutcomeUnknown
                } else {
                    WriteError::NoLeader
                });
            }
            let _ = self.host.until(give_up.min(now.after(retry)), self.another_leader(ruled_out)).await;
            retry = RETRY_MAX.get().min(retry * 2);
        }
    }

    /// Completes once a leader other than `ruled_out` is known, with its address.
    async fn another_leader(&self, ruled_out: Option<(Term, NodeId)>) {
        let mut status = self.backend.status.clone();
        // An error means that consensus has ended. The caller's deadline then ends the wait.
        if status.wait_for(|status| names_another_leader(status, ruled_out)).await.is_err() {
            std::future::pending::<()>().await;
        }
    }

    async fn attempt(
        &self,
        request: &LeaderRequest<Operation>,
        leader: NodeId,
        member: &Member,
        deadline: Monotonic,
    ) -> Attempt {
        if leader == self.identity.node {
            return match &request.operation {
                Operation::Write(write) => self.propose_traced(request, write, deadline).await,
                Operation::ChangeMembers(change) => self.change_members(request, change, deadline).await,
            };
        }
        match request.on_follower {
            OnFollower::Refuse => Attempt::TryAgain,
            OnFollower::Redirect => Attempt::Ended(Err(WriteError::NotLeader { leader_url: member.url.clone() })),
            OnFollower::Forward => self.forward_traced(request, leader, member, deadline).await,
        }
    }

    /// Encrypts what a write puts over secrets, checks its values against their types and schemas, and executes it. This
    /// is repeated if an entry or a policy has changed in between.
    pub async fn propose(
        &self,
        request: &LeaderRequest<Operation>,
        write: &Arc<Write>,
        deadline: Monotonic,
    ) -> Attempt {
        if self.backend.state.view().level() < Level::OLDEST_SERVED && !is_allowed_at_any_level(&write.op) {
            return Attempt::TryAgain;
        }
        if write.is_dry_run() && self.backend.consensus.read_index(deadline).await.is_err() {
            return Attempt::TryAgain;
        }
        let WritePath { host, backend, .. } = self;
        let mut is_asked = false;
        let vault = &backend.vault;
        // A large write waits for the others once, and keeps its place if it must be prepared again. A repeat and a
        // dry run add nothing to the log, so they do not wait.
        let bytes = Box::pin(self.written_bytes(write)).await;
        let is_large = bytes >= LARGE_WRITE_BYTES.get() && !write.is_dry_run();
        let mut place = if is_large && Box::pin(self.receipt(&request.actor, write)).await.is_none() {
            let place = self.large.acquire_many((bytes.min(LARGE_WRITES_BYTES.get()) >> 10) as u32);
            match host.until(deadline, place).await {
                Some(place) => Some(place.expect("it is never closed")),
                None => return Attempt::Ended(Err(WriteError::Overloaded)),
            }
        } else {
            None
        };
        loop {
            let turn = async {
                match is_asked && write.checked().is_some() {
                    true => (Some(self.turn.write().await), None),
                    false => (None, Some(self.turn.read().await)),
                }
            };
            let Some(_turn) = host.until(deadline, turn).await else {
                return Attempt::Ended(Err(WriteError::Overloaded));
            };
            if let Some(receipt) = Box::pin(self.receipt(&request.actor, write)).await {
                // A repeat adds nothing to the log, so the retries of slow writes must not lengthen their queue.
                drop(place.take());
                if let Some(repeat) = Box::pin(self.repeat(request, write, receipt, vault, deadline)).await {
                    return repeat;
                }
            }
            let prepare = async {
                let sent = vault.keep_secrets(host, backend.state.view(), write, is_asked).await?;
                let sent = Box::pin(keep_types(host, vault, backend.state.view(), sent)).await?;
                // If the store cannot be read, Apply reports that.
                let checked = self.schemas.check(host, vault, backend.state.view(), &sent).await?;
                Ok((sent, checked))
            };
            let (sent, checked) = match host.until(deadline, prepare).await {
                Some(Ok(prepared)) => prepared,
                Some(Err(Unsealed::Denied(Denial::Locked(_) | Denial::SecretTooLarge(_))))
                    if Box::pin(self.is_failing_timer(request, write)).await =>
                {
                    (write.clone(), None)
                }
                Some(Err(Unsealed::Denied(denial))) => return self.denied(denial),
                Some(Err(Unsealed::Failed(error))) => return Attempt::Ended(Err(error)),
                None => return Attempt::Ended(Err(WriteError::Overloaded)),
            };
            let attempt = self.execute(request, &sent, checked, deadline).await;
            match &attempt {
                Attempt::Ended(Ok(Done::Written(Applied { outcome: Outcome::Unchecked, .. }))) => {
                    self.schemas.set_needed();
                    is_asked = true;
                }
                Attempt::Ended(Ok(Done::Written(Applied { outcome: Outcome::IdempotencyMismatch, .. }))) => {
                    // The first attempt may have been applied since, in another form.
                    let Some(receipt) = Box::pin(self.receipt(&request.actor, write)).await else { return attempt };
                    return Box::pin(self.repeat(request, write, receipt, vault, deadline)).await.unwrap_or(attempt);
                }
                _ => return attempt,
            }
            if self.host.clock.now() >= deadline {
                return Attempt::Ended(Err(WriteError::Overloaded));
            }
        }
    }

    /// The size of the values that a write stores. For those from the state, [`Op::value_bytes`] has the worst case.
    async fn written_bytes(&self, write: &Arc<Write>) -> usize {
        if !matches!(write.op, Op::Review(_) | Op::Rollback { .. }) {
            return write.op.value_bytes();
        }
        let read = |view: &StateView, write: &Write| {
            let new = NewValues::of(&model_view(view), &write.op)?;
            Ok(new.values.iter().map(|(.., content)| content.value.len()).sum())
        };
        // If the store cannot be read, Apply reports that.
        read_for(&self.host, self.backend.state.view(), write, read).await.unwrap_or(0)
    }

    /// Whether a write fires a timer that fails whatever its values are. It then needs no encryption and no schemas.
    async fn is_failing_timer(&self, request: &LeaderRequest<Operation>, write: &Write) -> bool {
        if !matches!(&write.op, Op::Review(review) if matches!(review.step, Step::Fire(_))) {
            return false;
        }
        let LeaderRequest { actor, request_id, .. } = request.clone();
        match self.dry_run(Command { stamp: WallTime(0), actor, request_id, write: write.clone() }).await {
            Ok(Done::Written(Applied { outcome: Outcome::Reviewed { change: shown, .. }, .. })) => {
                shown.change.notice.is_some() && shown.change.timer.is_none()
            }
            _ => false,
        }
    }

    /// What a command would do in the current state.
    async fn dry_run(&self, command: Command) -> Result<Done, WriteError> {
        let view = self.backend.state.view();
        let stamp = self.host.clock.wall();
        let run =
            move || model::apply(&model_view(&view), view.applied().unwrap_or_default(), &Command { stamp, ..command });
        let effects = self.host.offload(Work::Read, run).await.map_err(|_| WriteError::Overloaded)?;
        Ok(Done::Written(Applied { revision: effects.revision, outcome: effects.outcome }))
    }

    async fn execute(
        &self,
        LeaderRequest { actor, request_id, .. }: &LeaderRequest<Operation>,
        write: &Arc<Write>,
        checked: Option<Checked>,
        deadline: Monotonic,
    ) -> Attempt {
        let bytes = write.op.value_bytes();
        if let Some(end) = self.pacing.pause(bytes, self.host.clock.now()).filter(|end| *end < deadline) {
            self.host.clock.sleep_until(end).await;
        }
        let write = write.clone();
        let mut write = self.host.compute(bytes, move || Arc::unwrap_or_clone(write)).await;
        if checked.is_some() {
            write.clearance.get_or_insert_default().checked = checked;
        }
        if let Op::SetQuota { prefix, .. } = &write.op
            && let Some(before) = self.erasures.count_if_none_runs()
            && let Some(counted) = Box::pin(count_ahead(&self.host, self.backend.state.view(), prefix, deadline)).await
            && self.erasures.count_if_none_runs() == Some(before)
        {
            write.clearance.get_or_insert_default().counted = Some(counted);
        }
        // The Raft actor sets the time.
        let command = Command { stamp: WallTime(0), actor: actor.clone(), request_id: request_id.clone(), write };
        if command.write.is_dry_run() {
            return Attempt::Ended(
                self.host.until(deadline, self.dry_run(command)).await.unwrap_or(Err(WriteError::Overloaded)),
            );
        }
        let _erasure = matches!(command.write.op, Op::Erase { .. }).then(|| self.erasures.begin());
        let began = self.host.clock.now();
        let proposed = self.host.until(deadline, self.backend.consensus.propose(command, deadline)).await;
        self.pacing.ended(bytes, began, self.host.clock.now());
        Attempt::Ended(match proposed {
            Some(Ok(applied)) => Ok(Done::Written(applied)),
            Some(Err(ProposeError::NotLeader)) => return Attempt::TryAgain,
            Some(Err(ProposeError::Overloaded)) => Err(WriteError::Overloaded),
            Some(Err(ProposeError::StorageFull { free_bytes })) => Err(WriteError::StorageFull { free_bytes }),
            Some(Err(ProposeError::UpgradeInProgress)) => Err(WriteError::UpgradeInProgress),
            Some(Err(ProposeError::OutcomeUnknown)) | None => Err(WriteError::OutcomeUnknown),
        })
    }

    async fn change_members(
        &self,
        LeaderRequest { actor, request_id, .. }: &LeaderRequest<Operation>,
        change: &MembershipRequest,
        deadline: Monotonic,
    ) -> Attempt {
        let MembershipRequest { change: what, force } = change;
        tracing::info!(%request_id, actor, force, "membership: {what} was asked for");
        let requester = Requester { actor: actor.clone(), request_id: request_id.clone() };
        let changed = self.backend.consensus.change_members(requester, change.clone(), deadline);
        Attempt::Ended(match self.host.until(deadline, changed).await {
            Some(Ok(changed)) => Ok(Done::MembersChanged(changed)),
            Some(Err(ChangeError::NotLeader)) => return Attempt::HandedOver,
            Some(Err(ChangeError::Forceable(refusal))) => Err(WriteError::Forceable(refusal)),
            Some(Err(ChangeError::Conflict(why))) => Err(WriteError::Conflict(why)),
            Some(Err(ChangeError::NoSuchMember(node))) => Err(WriteError::NoSuchMember(node)),
            Some(Err(ChangeError::OutcomeUnknown)) | None => Err(WriteError::OutcomeUnknown),
        })
    }

    pub async fn forward(
        &self,
        request: &LeaderRequest<Operation>,
        trace: Option<TraceContext>,
        leader: NodeId,
        member: &Member,
        deadline: Monotonic,
    ) -> Attempt {
        let wait = deadline.since(self.host.clock.now());
        let message = ForwardRequest {
            operation: request.operation.clone(),
            actor: request.actor.clone(),
            request_id: request.request_id.clone(),
            wait_ms: u64::try_from(wait.as_millis()).unwrap_or(u64::MAX),
        };
        let encode = move || forward::encode_request(&message, trace);
        let body = self.host.compute(request.operation.value_bytes(), encode).await;
        let to = PeerTarget { node: leader, address: member.peer.clone() };
        let call = self.backend.peers.call(to, self.identity.group, FrameKind::Forward, body, deadline);
        // A leader that has handed over still responds. One that changes the members may be the cause of the handover.
        let grace = wait / if matches!(request.operation, Operation::Write(_)) { 25 } else { 10 };
        let mut call = pin!(call);
        let mut replaced_at = None;
        let reply = loop {
            let look_at = deadline.min(self.host.clock.now().after(LEADER_CHECK_INTERVAL.get()));
            let reply = self.host.until(look_at, call.as_mut()).await;
            if reply.is_some() || look_at == deadline {
                break reply;
            }
            let is_replaced = self.backend.status.borrow().leader.is_some_and(|current| current != leader);
            if is_replaced && look_at >= replaced_at.get_or_insert(look_at).after(grace) {
                return Attempt::LeaderLost;
            }
        };
        let reply = match reply {
            Some(Ok(reply)) => reply,
            Some(Err(error)) if error.is_not_executed() => {
                tracing::debug!(request_id = %request.request_id, leader = leader.0, %error, "forward not delivered");
                return Attempt::TryAgain;
            }
            Some(Err(_)) | None => return Attempt::Ended(Err(WriteError::OutcomeUnknown)),
        };
        let reply = match forward::decode(&reply) {
            Ok(reply) => reply,
            Err(reason) => {
                tracing::warn!(request_id = %request.request_id, leader = leader.0, reason, "invalid reply to a forward");
                return Attempt::Ended(Err(WriteError::OutcomeUnknown));
            }
        };
        Attempt::Ended(match reply {
            ForwardReply::Done(done) => self.applied_here(done, deadline).await,
            ForwardReply::NotLeader if matches!(request.operation, Operation::ChangeMembers(_)) => {
                return Attempt::HandedOver;
            }
            ForwardReply::NotLeader | ForwardReply::Stopping => return Attempt::TryAgain,
            ForwardReply::Forceable(refusal) => Err(WriteError::Forceable(refusal)),
            ForwardReply::Conflict(why) => Err(WriteError::Conflict(why)),
            ForwardReply::NoSuchMember(node) => Err(WriteError::NoSuchMember(node)),
            ForwardReply::Overloaded => Err(WriteError::Overloaded),
            ForwardReply::StorageFull { free_bytes } => Err(WriteError::StorageFull { free_bytes }),
            ForwardReply::OutcomeUnknown => Err(WriteError::OutcomeUnknown),
            ForwardReply::UpgradeInProgress => Err(WriteError::UpgradeInProgress),
            ForwardReply::Refused(_) if request.operation.level() > Level::OLDEST_SERVED => {
                Err(WriteError::UpgradeInProgress)
            }
            // The two nodes have different versions. The client can still send the request to the leader itself.
            ForwardReply::Refused(reason) => {
                tracing::warn!(request_id = %request.request_id, leader = leader.0, reason, "forward refused");
                Err(WriteError::NotLeader { leader_url: member.url.clone() })
            }
        })
    }

    /// Waits until this node has applied the result. A client must find its write on the node that responded.
    async fn applied_here(&self, done: Done, deadline: Monotonic) -> Result<Done, WriteError> {
        let (index, deadline) = match &done {
            Done::Written(applied) => (applied.revision.index, deadline),
            Done::MembersChanged(Changed { at: None, .. }) => return Ok(done),
            Done::MembersChanged(Changed { at: Some(at), .. }) => {
                (at.index, deadline.min(self.host.clock.now().after(MEMBERS_APPLIED_WAIT.get())))
            }
        };
        let here = self.backend.state.wait_applied(index);
        match (self.host.until(deadline, here).await, &done) {
            (Some(true), _) | (_, Done::MembersChanged(_)) => Ok(done),
            (Some(false) | None, Done::Written(_)) => Err(WriteError::OutcomeUnknown),
        }
    }
}

/// The result of a write that an earlier attempt may have executed. Only apply knows that, by the idempotency key.
fn settle(result: Result<Done, WriteError>) -> Result<Done, WriteError> {
    match result {
        Ok(Done::Written(Applied { outcome: Outcome::Refused | Outcome::Moved, .. })) | Err(_) => {
            Err(WriteError::OutcomeUnknown)
        }
        Ok(Done::Written(Applied { outcome: Outcome::Denied(denial), .. })) if matches!(*denial, Denial::Locked(_)) => {
            Err(WriteError::OutcomeUnknown)
        }
        done => done,
    }
}

/// Whether a leader other than `ruled_out` is known, with its address. A new follower learns of its leader before it
/// has the membership with the leader's address.
fn names_another_leader(status: &RaftStatus, ruled_out: Option<(Term, NodeId)>) -> bool {
    status.leader_member().is_some_and(|(leader, _)| ruled_out != Some((status.term, leader)))
}

/// Whether a leader takes an operation below [`Level::OLDEST_SERVED`]. A split or a move must be able to end, because
/// the level cannot be raised while it copies, or while a lost member remains.
fn is_allowed_at_any_level(op: &Op) -> bool {
    matches!(op, Op::RaiseLevel { .. } | Op::Group(_) | Op::Tick)
}

#[cfg(test)]
mod tests;
