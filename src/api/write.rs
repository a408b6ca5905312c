//! Requests that only the leader can execute: writes and membership changes.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::Semaphore;

use super::actor::Identity;
use super::backend::Backend;
use super::forward::{self, ForwardReply, ForwardRequest};
use super::trace::Tracer;
use crate::base::limits::{LARGE_WRITE_BYTES, LARGE_WRITES_BYTES};
use crate::base::{Level, Monotonic, NodeId, RequestId, Term, TraceContext, WallTime};
use crate::host::Host;
use crate::model::{Applied, Command, Write};
use crate::peer::{FrameKind, PeerTarget};
use crate::raft::{ChangeError, ChangeRequest, Changed, Member, ProposeError, RaftStatus};

/// How long a request waits for a leader. An election takes less than this.
const LEADER_WAIT_MAX: Duration = Duration::from_millis(1500);
/// How long a membership change that a leader handed over waits for the next leader. This may take an election.
const HANDED_OVER_WAIT_MAX: Duration = Duration::from_secs(5);
/// The pause before the same leader is asked again. It doubles up to `RETRY_MAX`.
const RETRY_FIRST: Duration = Duration::from_millis(20);
const RETRY_MAX: Duration = Duration::from_millis(100);
/// How long a membership change waits until this node has applied it. A removed node never applies it.
const MEMBERS_APPLIED_WAIT: Duration = Duration::from_secs(1);

/// A request to the leader: a [`Write`], which includes its condition and its idempotency key, or a [`ChangeRequest`].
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
pub(super) enum Operation {
    /// Shared, because it may be large and is sent again if the leader changes.
    Write(Arc<Write>),
    ChangeMembers(ChangeRequest),
}

impl Operation {
    /// The lowest format level whose nodes can read it.
    fn level(&self) -> Level {
        match self {
            Operation::Write(write) => write.level(),
            Operation::ChangeMembers(_) => Level::FIRST,
        }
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
pub(super) enum Done {
    Written(Applied),
    MembersChanged(Changed),
}

/// The reason why a [`LeaderRequest`] failed. It is sent between nodes, so the order of variants is fixed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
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
}

/// The result of one attempt.
pub(super) enum Attempt {
    /// The request is done, or failed permanently.
    Ended(Result<Done, WriteError>),
    /// Not executed, for a temporary reason.
    TryAgain,
    /// The leader handed over a membership change. The next leader finishes it.
    HandedOver,
}

/// Finds the leader for a request, and waits until this node has applied its result.
pub(super) struct Routing {
    host: Host,
    identity: Identity,
    pub backend: Backend,
    pub tracer: Arc<Tracer>,
    /// Limits the total size of the values of large writes, in KiB.
    large: Semaphore,
}

impl Routing {
    pub fn new(host: Host, identity: Identity, backend: Backend, tracer: Arc<Tracer>) -> Routing {
        Routing { host, identity, backend, tracer, large: Semaphore::new(LARGE_WRITES_BYTES.get() >> 10) }
    }

    pub fn host(&self) -> &Host {
        &self.host
    }

    /// Sends a request to the leader, and retries while the leader changes. Returns by `deadline`.
    pub async fn send(&self, request: &LeaderRequest<Operation>, deadline: Monotonic) -> Result<Done, WriteError> {
        let is_forwarded = request.on_follower == OnFollower::Refuse;
        let mut give_up = deadline.min(self.host.clock.now().after(LEADER_WAIT_MAX));
        let (mut ruled_out, mut begun) = (None, false);
        let mut retry = RETRY_FIRST;
        loop {
            let status = self.backend.status.borrow().clone();
            if let Some((leader, member)) = status.leader_member() {
                match self.attempt(request, leader, member, deadline).await {
                    Attempt::Ended(result) => return result,
                    Attempt::TryAgain => {}
                    Attempt::HandedOver => {
                        begun = true;
                        if ruled_out != Some((status.term, leader)) {
                            give_up = deadline.min(self.host.clock.now().after(HANDED_OVER_WAIT_MAX));
                        }
                    }
                }
                ruled_out = Some((status.term, leader));
            }
            let now = self.host.clock.now();
            if is_forwarded || now >= give_up {
                return Err(if begun && !is_forwarded { WriteError::OutcomeUnknown } else { WriteError::NoLeader });
            }
            let _ = self.host.until(give_up.min(now.after(retry)), self.another_leader(ruled_out)).await;
            retry = RETRY_MAX.min(retry * 2);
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

    pub async fn propose(
        &self,
        LeaderRequest { actor, request_id, .. }: &LeaderRequest<Operation>,
        write: &Arc<Write>,
        deadline: Monotonic,
    ) -> Attempt {
        let bytes = write.op.value_bytes();
        let _place = if bytes >= LARGE_WRITE_BYTES.get() {
            let place = self.large.acquire_many((bytes.min(LARGE_WRITES_BYTES.get()) >> 10) as u32);
            match self.host.until(deadline, place).await {
                Some(place) => Some(place.expect("it is never closed")),
                None => return Attempt::Ended(Err(WriteError::Overloaded)),
            }
        } else {
            None
        };
        let write = write.clone();
        let write = self.host.compute(bytes, move || Arc::unwrap_or_clone(write)).await;
        // The Raft actor sets the time.
        let command = Command { stamp: WallTime(0), actor: actor.clone(), request_id: request_id.clone(), write };
        let proposed = self.backend.consensus.propose(command, deadline);
        Attempt::Ended(match self.host.until(deadline, proposed).await {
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
        change: &ChangeRequest,
        deadline: Monotonic,
    ) -> Attempt {
        let ChangeRequest { change: what, force } = change;
        tracing::info!(%request_id, actor, force, "membership: {what} was asked for");
        let changed = self.backend.consensus.change_members(change.clone(), deadline);
        Attempt::Ended(match self.host.until(deadline, changed).await {
            Some(Ok(changed)) => Ok(Done::MembersChanged(changed)),
            Some(Err(ChangeError::NotLeader)) => return Attempt::HandedOver,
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
        let trace = trace.filter(|_| self.backend.state.view().level() >= Level::LABELS);
        let encode = move || forward::encode_request(&message, trace);
        let body = self.host.compute(request.operation.value_bytes(), encode).await;
        let to = PeerTarget { node: leader, address: member.peer.clone() };
        let call = self.backend.peers.call(to, self.identity.group, FrameKind::Forward, body, deadline);
        let reply = match self.host.until(deadline, call).await {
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
            ForwardReply::Conflict(why) => Err(WriteError::Conflict(why)),
            ForwardReply::NoSuchMember(node) => Err(WriteError::NoSuchMember(node)),
            ForwardReply::Overloaded => Err(WriteError::Overloaded),
            ForwardReply::StorageFull { free_bytes } => Err(WriteError::StorageFull { free_bytes }),
            ForwardReply::OutcomeUnknown => Err(WriteError::OutcomeUnknown),
            ForwardReply::UpgradeInProgress => Err(WriteError::UpgradeInProgress),
            ForwardReply::Refused(_) if request.operation.level() > Level::FIRST => Err(WriteError::UpgradeInProgress),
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
                (at.index, deadline.min(self.host.clock.now().after(MEMBERS_APPLIED_WAIT)))
            }
        };
        let here = self.backend.state.wait_applied(index);
        match (self.host.until(deadline, here).await, &done) {
            (Some(true), _) | (_, Done::MembersChanged(_)) => Ok(done),
            (Some(false) | None, Done::Written(_)) => Err(WriteError::OutcomeUnknown),
        }
    }
}

/// Whether a leader other than `ruled_out` is known, with its address. A new follower learns of its leader before it
/// has the membership with the leader's address.
fn names_another_leader(status: &RaftStatus, ruled_out: Option<(Term, NodeId)>) -> bool {
    status.leader_member().is_some_and(|(leader, _)| ruled_out != Some((status.term, leader)))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::api::testing::{FakeNode, Scripted, World};
    use crate::base::LogId;
    use crate::model::{Content, Key, Namespace, Op, Outcome, ValueType};
    use crate::peer::PeerError;
    use crate::raft::MemberChange;

    fn set() -> LeaderRequest<Write> {
        LeaderRequest {
            operation: Write::from(Op::Set {
                namespace: Namespace::parse("a").expect("a namespace"),
                key: Key::parse("k").expect("a key"),
                content: Content::new("v", ValueType::String),
            }),
            actor: "dev".to_owned(),
            request_id: RequestId::parse("r1").expect("a request id"),
            on_follower: OnFollower::Forward,
            trace: None,
        }
    }

    #[test]
    fn a_leader_counts_once_it_is_known_where_it_is() {
        let leader = NodeId(2);
        let mut status = RaftStatus { leader: Some(leader), term: Term(3), ..RaftStatus::default() };
        assert!(!names_another_leader(&status, None), "its address is not known: a writer would ask in a circle");
        status.members = Arc::new(BTreeMap::from([(leader, Member::default())]));
        assert!(names_another_leader(&status, None));
        assert!(!names_another_leader(&status, Some((Term(3), leader))), "it was tried");
        assert!(names_another_leader(&status, Some((Term(2), leader))), "it was elected again");
    }

    /// The result of one write, and its duration in milliseconds.
    fn write(world: &World, node: &FakeNode, request: LeaderRequest<Write>) -> (Result<LogId, WriteError>, u128) {
        let (api, before) = (node.api.clone(), world.elapsed());
        let result = world.run(async move { api.write(request).await });
        (result.map(|applied| applied.revision), (world.elapsed() - before).as_millis())
    }

    #[test]
    fn the_leader_proposes_and_says_what_came_of_it() {
        let world = World::new();
        let node = world.node(1);
        assert_eq!(write(&world, &node, set()), (Ok(LogId::new(5, 1)), 0));
        for (from, to) in [
            (ProposeError::Overloaded, WriteError::Overloaded),
            (ProposeError::StorageFull { free_bytes: 1 }, WriteError::StorageFull { free_bytes: 1 }),
            (ProposeError::OutcomeUnknown, WriteError::OutcomeUnknown),
        ] {
            node.consensus.script([Scripted::Fail(from)]);
            assert_eq!(write(&world, &node, set()), (Err(to), 0));
        }
        node.consensus.script([Scripted::Hang]);
        assert_eq!(write(&world, &node, set()), (Err(WriteError::OutcomeUnknown), 5000));
    }

    #[test]
    fn what_was_not_proposed_is_tried_again() {
        let world = World::new();
        let node = world.node(1);
        node.consensus.script([Scripted::Fail(ProposeError::NotLeader), Scripted::Fail(ProposeError::NotLeader)]);
        assert_eq!(write(&world, &node, set()), (Ok(LogId::new(5, 1)), 60));
    }

    #[test]
    fn a_write_waits_a_while_for_a_leader_and_then_says_that_there_is_none() {
        let world = World::new();
        let node = world.node(2);
        node.consensus.change(|status| status.leader = None);
        assert_eq!(write(&world, &node, set()), (Err(WriteError::NoLeader), 1500));

        let (api, consensus, clock) = (node.api.clone(), node.consensus.clone(), node.host.clone());
        node.host.spawn("election", async move {
            clock.sleep(Duration::from_millis(700)).await;
            consensus.change(|status| (status.leader, status.term.0) = (Some(NodeId(2)), 6));
        });
        let result = world.run(async move { api.write(set()).await });
        assert!(result.is_ok(), "{result:?}");
    }

    #[test]
    fn a_follower_redirects_or_forwards_and_answers_after_its_own_apply() {
        let world = World::new();
        let (leader, follower) = (world.node(1), world.node(2));
        follower.peers.connect(1, &leader.api);
        let redirect = LeaderRequest { on_follower: OnFollower::Redirect, ..set() };
        let not_leader = WriteError::NotLeader { leader_url: "http://n1:7400".to_owned() };
        assert_eq!(write(&world, &follower, redirect), (Err(not_leader), 0));
        assert_eq!(leader.state.applied(), Some(LogId::new(5, 0)), "a redirect does nothing");

        let (state, clock) = (follower.state.clone(), follower.host.clone());
        follower.host.spawn("replication", async move {
            clock.sleep(Duration::from_millis(30)).await;
            let LeaderRequest { operation, actor, request_id, .. } = set();
            state.apply(operation, actor, request_id);
        });
        assert_eq!(write(&world, &follower, set()), (Ok(LogId::new(5, 1)), 30));
        assert_eq!(leader.state.applied(), Some(LogId::new(5, 1)));

        // The leader executes the second write, but this node never applies it.
        assert_eq!(write(&world, &follower, set()), (Err(WriteError::OutcomeUnknown), 5000));
    }

    #[test]
    fn a_forward_that_may_have_arrived_is_unknown_and_one_that_did_not_is_tried_again() {
        let world = World::new();
        let (leader, follower) = (world.node(1), world.node(2));
        follower.peers.connect(1, &leader.api);
        follower.peers.answer(1, Err(PeerError::Broken("broken".to_owned())));
        assert_eq!(write(&world, &follower, set()), (Err(WriteError::OutcomeUnknown), 0));
        follower.peers.answer(1, Ok(bytes::Bytes::from_static(b"\x63garbage")));
        assert_eq!(write(&world, &follower, set()), (Err(WriteError::OutcomeUnknown), 0));
        follower.peers.hang(1);
        assert_eq!(write(&world, &follower, set()), (Err(WriteError::OutcomeUnknown), 5000));
        follower.peers.answer(1, Err(PeerError::Unreachable("refused".to_owned())));
        assert_eq!(write(&world, &follower, set()), (Err(WriteError::NoLeader), 1500));

        let (peers, state, clock) = (follower.peers.clone(), follower.state.clone(), follower.host.clone());
        follower.host.spawn("repair", async move {
            let LeaderRequest { operation, actor, request_id, .. } = set();
            state.apply(operation, actor, request_id);
            clock.sleep(Duration::from_millis(100)).await;
            peers.heal(1);
        });
        assert_eq!(write(&world, &follower, set()), (Ok(LogId::new(5, 1)), 140));
    }

    #[test]
    fn the_leaders_errors_come_back_through_a_forward() {
        let world = World::new();
        let (leader, follower) = (world.node(1), world.node(2));
        follower.peers.connect(1, &leader.api);
        for (from, to) in [
            (ProposeError::Overloaded, WriteError::Overloaded),
            (ProposeError::StorageFull { free_bytes: 1 }, WriteError::StorageFull { free_bytes: 1 }),
            (ProposeError::OutcomeUnknown, WriteError::OutcomeUnknown),
        ] {
            leader.consensus.script([Scripted::Fail(from)]);
            assert_eq!(write(&world, &follower, set()), (Err(to), 0));
        }
        follower.peers.answer(1, Ok(forward::encode(&ForwardReply::Refused("newer".to_owned()))));
        let not_leader = WriteError::NotLeader { leader_url: "http://n1:7400".to_owned() };
        assert_eq!(write(&world, &follower, set()), (Err(not_leader), 0));
    }

    #[test]
    fn a_forwarded_write_goes_no_further() {
        let world = World::new();
        let (second, third) = (world.node(2), world.node(3));
        // Each of them believes that another node leads.
        second.consensus.change(|status| status.leader = Some(NodeId(3)));
        second.peers.connect(3, &third.api);
        third.peers.connect(1, &second.api);
        assert_eq!(write(&world, &second, set()), (Err(WriteError::NoLeader), 1500));
        let refused = world.run(async move { second.api.handle_forward(bytes::Bytes::from_static(b"\x02x")).await });
        assert!(matches!(forward::decode(&refused), Ok(ForwardReply::Refused(_))));
    }

    #[test]
    fn no_more_than_the_bound_are_held_and_a_stop_lets_them_end() {
        let world = World::new();
        let node = world.node_with(1, 2);
        node.consensus.script([Scripted::Hang, Scripted::Hang]);
        let (a, b, c, d) = (node.api.clone(), node.api.clone(), node.api.clone(), node.api.clone());
        let held = async move { futures_util::future::join(a.write(set()), b.write(set())).await };
        let third = async move {
            let refused = c.write(set()).await;
            let stop = d.stop();
            let late = d.write(set());
            (refused, futures_util::future::join(stop, late).await.1)
        };
        let ((first, second), (third, late)) = world.run(futures_util::future::join(held, third));
        assert_eq!(first, Err(WriteError::OutcomeUnknown));
        assert_eq!(second, Err(WriteError::OutcomeUnknown));
        assert_eq!(third, Err(WriteError::Overloaded));
        assert_eq!(late, Err(WriteError::Stopping));
        assert_eq!(write(&world, &node, set()), (Err(WriteError::Stopping), 0));
    }

    #[test]
    fn absent_is_an_outcome_and_not_an_error() {
        let world = World::new();
        let node = world.node(1);
        let (namespace, key) = (Namespace::parse("a").expect("a namespace"), Key::parse("k").expect("a key"));
        let request = LeaderRequest { operation: Op::Delete { namespace, key }.into(), ..set() };
        let api = node.api.clone();
        let applied = world.run(async move { api.write(request).await }).expect("applied");
        assert_eq!(applied.outcome, Outcome::Absent);
    }

    fn remove(node: u64) -> LeaderRequest<ChangeRequest> {
        set().map(|_| ChangeRequest { change: MemberChange::Remove { node: NodeId(node) }, force: false })
    }

    /// The result of a membership change, and its duration in milliseconds.
    fn change(
        world: &World,
        node: &FakeNode,
        request: LeaderRequest<ChangeRequest>,
    ) -> (Result<Changed, WriteError>, u128) {
        let (api, before) = (node.api.clone(), world.elapsed());
        let result = world.run(async move { api.change_members(request).await });
        (result, (world.elapsed() - before).as_millis())
    }

    #[test]
    fn a_change_of_members_goes_where_writes_go() {
        let world = World::new();
        let (leader, follower) = (world.node(1), world.node(2));
        follower.peers.connect(1, &leader.api);
        let at = leader.state.applied();
        assert_eq!(change(&world, &follower, remove(3)), (Ok(Changed { at, pending: false }), 0));
        assert_eq!(leader.consensus.changes.lock().unwrap()[0], remove(3).operation);
        let redirect = LeaderRequest { on_follower: OnFollower::Redirect, ..remove(3) };
        let not_leader = WriteError::NotLeader { leader_url: "http://n1:7400".to_owned() };
        assert_eq!(change(&world, &follower, redirect), (Err(not_leader), 0));
        for (from, to) in [
            (ChangeError::Conflict("no".to_owned()), WriteError::Conflict("no".to_owned())),
            (ChangeError::NoSuchMember(NodeId(3)), WriteError::NoSuchMember(NodeId(3))),
            (ChangeError::OutcomeUnknown, WriteError::OutcomeUnknown),
        ] {
            leader.consensus.script_changes([Err(from)]);
            assert_eq!(change(&world, &follower, remove(3)), (Err(to), 0));
        }
        // This node never applies the change, because it may be the removed node.
        let changed = Changed { at: Some(LogId::new(5, 9)), pending: false };
        leader.consensus.script_changes([Ok(changed)]);
        assert_eq!(change(&world, &follower, remove(2)), (Ok(changed), 1000));
    }

    #[test]
    fn a_change_that_a_leader_hands_over_is_taken_to_the_next() {
        let world = World::new();
        let (first, second) = (world.node(1), world.node(2));
        first.peers.connect(2, &second.api);
        second.consensus.change(|status| (status.leader, status.term.0) = (Some(NodeId(2)), 6));
        first.consensus.script_changes((0..10).map(|_| Err(ChangeError::NotLeader)));
        let (consensus, clock) = (first.consensus.clone(), first.host.clone());
        first.host.spawn("election", async move {
            clock.sleep(Duration::from_millis(300)).await;
            consensus.change(|status| (status.leader, status.term.0) = (Some(NodeId(2)), 6));
        });
        assert!(change(&world, &first, remove(1)).0.is_ok());
        assert_eq!(second.consensus.changes.lock().unwrap().len(), 1);

        // No leader finishes the change. The first leader may have begun it.
        second.consensus.script_changes((0..100).map(|_| Err(ChangeError::NotLeader)));
        first.peers.answer(2, Err(PeerError::Unreachable("refused".to_owned())));
        assert_eq!(change(&world, &first, remove(1)), (Err(WriteError::NoLeader), 1500));
        first.peers.heal(2);
        assert_eq!(change(&world, &first, remove(1)).0, Err(WriteError::OutcomeUnknown));
    }
}
