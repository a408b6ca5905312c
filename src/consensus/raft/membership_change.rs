//! Executes changes of the members and of the leader, see [`super::members`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use confman_core::base::{GroupId, LogId, Monotonic, NodeId, StorageId};
use confman_core::host::Host;
use confman_core::model::Requester;
use confman_storage::apply::ApplyHandle;
use futures_util::future::{Either, join_all, select};
use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::{ChangeMembershipError, ClientWriteError, RaftError};
use openraft::{AsyncRuntime, ChangeMembers, Instant, RaftMetrics, ServerState};
use tokio::sync::{oneshot, watch};

use super::catch_up::{CatchUpError, response_deadline};
use super::health::HANGS_AFTER;
use super::joint;
use super::members::{
    BaseMembership, ChangeError, Changed, Forceable, MemberChange, MembershipRequest, conflict, unused_id,
};
use super::ping::{Pong, ping};
use super::probe::{ProbeError, probe};
use super::stamp::Stamper;
use super::state_machine::StateMachine;
use super::status::{Member, RaftStatus};
use super::types::{RaftLogId, Types, log_id_of};
use crate::peer::{PeerError, PeerHandle, PeerTarget};

/// Describes the risk of a forced change. Part of the message that refuses an unforced one.
const FORCE: &str = "makes the change anyway; the cluster then accepts no writes until enough voters respond";

const MEMBERSHIP_CHANGED: &str = "the membership has changed in the meantime: check it, then try again";

/// A change that is being executed.
pub(super) struct MembershipChange<R: AsyncRuntime> {
    pub host: Host,
    pub raft: openraft::Raft<Types<R>, StateMachine<R>>,
    pub peers: PeerHandle,
    pub node: NodeId,
    pub group: GroupId,
    pub status: watch::Receiver<RaftStatus>,
    pub election_timeout_max: Duration,
    /// Becomes true if the change must no longer wait for a learner.
    pub cancelled: watch::Receiver<bool>,
    pub apply: ApplyHandle,
    pub stamper: Arc<Mutex<Stamper>>,
    pub requester: Requester,
    /// The node that is leaving its groups. No group may be given to it until the change has ended.
    pub vacating: Arc<OnceLock<NodeId>>,
}

/// The requester of a change, which waits until the deadline.
pub(super) struct Waiter {
    pub requester: Requester,
    pub response: Option<oneshot::Sender<Result<Changed, ChangeError>>>,
    pub deadline: Monotonic,
}

impl Waiter {
    pub fn respond(&mut self, outcome: Result<Changed, ChangeError>) {
        if let Some(response) = self.response.take() {
            // The requester may have left at its deadline.
            let _ = response.send(outcome);
        }
    }
}

impl<R: AsyncRuntime> MembershipChange<R> {
    /// Executes the change and responds. The change may continue after the response.
    pub async fn run(mut self, request: MembershipRequest, mut waiter: Waiter) {
        let what = request.change.to_string();
        let outcome = self.execute(request, &mut waiter).await;
        match &outcome {
            Ok(changed) => {
                let at = changed.at.map(|at| at.to_string());
                tracing::info!(at, "membership: finished {what}");
            }
            Err(ChangeError::NotLeader) => tracing::info!("membership: {what} is left to the next leader"),
            Err(why) => tracing::warn!("membership: {what} failed: {why}"),
        }
        // This tells the actor that the change is over, before the requester can ask for the next one.
        drop(self);
        waiter.respond(outcome);
    }

    async fn execute(&mut self, request: MembershipRequest, waiter: &mut Waiter) -> Result<Changed, ChangeError> {
        let MembershipRequest { change, force } = request;
        if !matches!(change, MemberChange::Lead { .. }) {
            self.finish_joint(force).await?;
        }
        match change {
            MemberChange::Add { node, peer, url, promote } => {
                let added = self.add_learner(node, None, Member { peer, url, ..Member::default() }, force).await?;
                if !promote || self.base()?.is_voter(node) {
                    return Ok(Changed { at: added, pending: false });
                }
                self.catch_up_or_respond(node, added, waiter).await?;
                let at = self.change_voters(None, Some(node), force).await?;
                Ok(Changed { at: Some(at), pending: false })
            }
            MemberChange::Promote { node } => {
                let base = self.base()?;
                if !base.nodes.contains_key(&node) {
                    return Err(ChangeError::NoSuchMember(node));
                }
                if base.is_voter(node) {
                    return Ok(Changed { at: base.at, pending: false });
                }
                self.catch_up_by(node, response_deadline(waiter.deadline)).await?;
                let at = self.change_voters(None, Some(node), force).await?;
                Ok(Changed { at: Some(at), pending: false })
            }
            MemberChange::Remove { node } => {
                self.vacate(node, None, force, waiter).await?;
                self.remove(node, force).await
            }
            MemberChange::Join { node, member } => {
                let at = self.propose(&self.base()?, ChangeMembers::AddNodes([(node, member)].into()), true).await?;
                Ok(Changed { at: Some(at), pending: false })
            }
            MemberChange::Replace { old, node, peer, url } => {
                let base = self.base()?;
                if !base.nodes.contains_key(&old) {
                    let is_in_use = base.is_voter(node) || !self.other_groups_of(node).is_empty();
                    if is_in_use && base.nodes.get(&node).is_some_and(|it| it.peer == peer && it.url == url) {
                        return Ok(Changed { at: base.at, pending: false });
                    }
                    return Err(ChangeError::NoSuchMember(old));
                }
                if old == node {
                    return conflict(format!(
                        "node {old} cannot be replaced by a node with the same id, which could vote twice in one term. \
                         Give the new node an id that was never used, such as {}",
                        unused_id(base.nodes.keys())
                    ));
                }
                if !base.is_voter(old) && self.other_groups_of(old).is_empty() && self.other_groups_of(node).is_empty()
                {
                    return conflict(format!(
                        "node {old} is a learner and cannot be replaced: remove it, then add node {node}"
                    ));
                }
                let added = self.add_learner(node, Some(old), Member { peer, url, ..Member::default() }, force).await?;
                self.catch_up_or_respond(node, added, waiter).await?;
                self.vacate(old, Some(node), force, waiter).await?;
                if !base.is_voter(old) {
                    return self.remove(old, force).await;
                }
                let at = self.change_voters(Some(old), Some(node), force).await?;
                Ok(Changed { at: Some(at), pending: false })
            }
            MemberChange::Lead { node } => self.transfer_leadership(node).await,
            MemberChange::Move { node, peer, url } => {
                let base = self.base()?;
                let Some(known) = base.nodes.get(&node) else { return Err(ChangeError::NoSuchMember(node)) };
                let moved = Member { peer, url, storage: known.storage };
                if moved == *known {
                    return Ok(Changed { at: base.at, pending: false });
                }
                let nodes = BTreeMap::from([(node, moved)]);
                let at = self.propose(&base, ChangeMembers::SetNodes(nodes), true).await?;
                Ok(Changed { at: Some(at), pending: false })
            }
        }
    }

    fn metrics(&self) -> RaftMetrics<Types<R>> {
        self.raft.metrics().borrow_watched().clone()
    }

    /// The current membership, if this node is the leader.
    pub(super) fn base(&self) -> Result<BaseMembership, ChangeError> {
        let metrics = self.metrics();
        if metrics.state != ServerState::Leader {
            return Err(ChangeError::NotLeader);
        }
        let stored = &metrics.membership_config;
        Ok(BaseMembership {
            at: stored.log_id().as_ref().map(log_id_of),
            voters: stored.membership().get_joint_config().clone(),
            nodes: stored.membership().nodes().map(|(id, member)| (*id, member.clone())).collect(),
        })
    }

    /// Makes a node a learner, unless it already is a member with these addresses. It may have the addresses of
    /// `replaced`, which will be removed.
    async fn add_learner(
        &mut self,
        node: NodeId,
        replaced: Option<NodeId>,
        mut member: Member,
        force: bool,
    ) -> Result<Option<LogId>, ChangeError> {
        let base = self.base()?;
        if let Some(known) = base.nodes.get(&node) {
            if (&known.peer, &known.url) == (&member.peer, &member.url) {
                return Ok(base.at);
            }
            return conflict(format!(
                "node {node} is already a member, at {} and {}. Give the new node an id that was never used, such as \
                 {}",
                known.peer,
                known.url,
                unused_id(base.nodes.keys())
            ));
        }
        let taken = |known: &Member| known.peer == member.peer || known.url == member.url;
        let others = base.nodes.iter().filter(|(id, _)| Some(**id) != replaced);
        if let Some((other, _)) = others.into_iter().find(|(_, known)| taken(known)) {
            return conflict(format!(
                "node {other} already has this address. To replace it with the new node, run `confman cluster replace \
                 {other} {node} --peer {} --url {}`",
                member.peer, member.url
            ));
        }
        member.storage = self.probe_empty(node, &member).await?;
        self.check_quorum(&base, &base.target_voters(None, None), force).await?;
        tracing::info!(member = node.0, peer = member.peer, storage = %member.storage, "adding a learner");
        let nodes = BTreeMap::from([(node, member)]);
        self.propose(&base, ChangeMembers::AddNodes(nodes), true).await.map(Some)
    }

    /// Checks that a node can be added, and returns the id of its data directory.
    async fn probe_empty(&self, node: NodeId, member: &Member) -> Result<StorageId, ChangeError> {
        let address = &member.peer;
        // An earlier call may have failed because the node was not running, or had another address.
        self.peers.forget(node);
        let found = match probe(&self.host, &self.peers, node, address).await {
            Ok(found) => found,
            Err(ProbeError::Call(PeerError::Refused(why))) => {
                return conflict(format!("the handshake with node {node} at {address} was refused: {why}"));
            }
            Err(why) => {
                return conflict(format!(
                    "node {node} does not respond at {address}: {why}. Start it with an empty data directory and with \
                     the name and secret of this cluster, then try again"
                ));
            }
        };
        if !found.empty {
            return conflict(format!(
                "node {node} at {address} already has data, of this cluster or of another. Stop it, give it an empty \
                 data directory and an id that was never used, and start it again. Its [[members]] must list the nodes \
                 of this cluster as well as itself, so that it does not form a cluster of its own"
            ));
        }
        if found.peer != member.peer || found.url != member.url {
            return conflict(format!(
                "node {node} is configured with the peer address {} and the URL {}, but the request has {address} and \
                 {}: correct the request or the configuration of the node",
                found.peer, found.url, member.url
            ));
        }
        Ok(found.storage)
    }

    async fn remove(&mut self, node: NodeId, force: bool) -> Result<Changed, ChangeError> {
        let base = self.base()?;
        if !base.nodes.contains_key(&node) {
            return Err(ChangeError::NoSuchMember(node));
        }
        let at = if base.is_voter(node) {
            self.change_voters(Some(node), None, force).await?
        } else {
            self.check_quorum(&base, &base.target_voters(None, None), force).await?;
            self.propose(&base, ChangeMembers::RemoveNodes(BTreeSet::from([node])), true).await?
        };
        Ok(Changed { at: Some(at), pending: false })
    }

    /// Changes the voters by joint consensus. If this node would be removed, it transfers its leadership, and the next
    /// leader executes the change.
    async fn change_voters(
        &mut self,
        removed: Option<NodeId>,
        added: Option<NodeId>,
        force: bool,
    ) -> Result<LogId, ChangeError> {
        let base = self.base()?;
        let target = base.target_voters(removed, added);
        if target.is_empty() {
            return conflict("the last voter of a cluster cannot be removed");
        }
        if let Some(node) = added.filter(|_| !force) {
            self.check_space(&base, node).await?;
        }
        let responding = self.check_quorum(&base, &target, force).await?;
        if !target.contains(&self.node) {
            return self
                .delegate_to_one_of(base.target_voters(removed, None).intersection(&responding).copied().collect())
                .await;
        }
        self.propose(&base, ChangeMembers::ReplaceAllVoters(target), false).await
    }

    /// Fails if a learner has a full disk. As a voter it would store no writes, and might replace one that does.
    async fn check_space(&self, base: &BaseMembership, node: NodeId) -> Result<(), ChangeError> {
        let Some(member) = base.nodes.get(&node) else { return Ok(()) };
        let to = PeerTarget { node, address: member.peer.clone() };
        if super::reserve::shortage_of(&self.host, &self.peers, &to, self.group).await.is_none() {
            return Ok(());
        }
        Err(ChangeError::Forceable(Forceable {
            why: format!(
                "node {node} remains a learner because its disk is full. Free some space there, and try again"
            ),
            effect: "makes it a voter anyway; the cluster accepts no writes while a majority is full".to_owned(),
        }))
    }

    /// Transfers the leadership to one of these voters, which will execute the change. This node cannot: openraft does
    /// not accept the second step of a change from a leader that the first step has removed.
    pub(super) async fn delegate_to_one_of(&mut self, candidates: BTreeSet<NodeId>) -> Result<LogId, ChangeError> {
        let Some(to) = self.longest_log(&candidates) else {
            return conflict(format!(
                "node {} is the leader, and no other voter responds that could replace it",
                self.node
            ));
        };
        self.transfer(to).await?;
        Err(ChangeError::NotLeader)
    }

    /// Finishes a joint membership that an earlier leader left.
    pub async fn finish(mut self) {
        if let Err(why) = self.finish_joint(false).await {
            tracing::debug!(%why, "membership: cannot finish the change yet");
        }
    }

    /// A change starts from a single set of voters, so a change that an earlier leader left half done is finished
    /// first.
    async fn finish_joint(&mut self, force: bool) -> Result<(), ChangeError> {
        let base = self.base()?;
        if base.voters.len() < 2 {
            return Ok(());
        }
        tracing::info!("membership: finishing a change of an earlier leader");
        let target = base.target_voters(None, None);
        if !target.contains(&self.node) {
            let responding = self.check_quorum(&base, &target, force).await?;
            return self.delegate_to_one_of(target.intersection(&responding).copied().collect()).await.map(drop);
        }
        self.propose(&base, ChangeMembers::AddVoterIds(BTreeSet::new()), false).await.map(drop)
    }

    /// Refuses a change that would lose the quorum, unless it is forced. Returns the responding nodes.
    pub(super) async fn check_quorum(
        &mut self,
        base: &BaseMembership,
        target: &BTreeSet<NodeId>,
        force: bool,
    ) -> Result<BTreeSet<NodeId>, ChangeError> {
        let concerned: BTreeSet<NodeId> = base.voters.iter().flatten().chain(target).copied().collect();
        let responding = self.responding(&concerned).await?;
        match base.check_quorum(target, &responding) {
            Err(why) if !force => Err(ChangeError::Forceable(Forceable { why, effect: FORCE.to_owned() })),
            Err(why) => {
                tracing::warn!("membership: the change is forced although {why}");
                Ok(responding)
            }
            Ok(()) => Ok(responding),
        }
    }

    /// The nodes among these that respond, and whose log does not hang.
    pub(super) async fn responding(&self, nodes: &BTreeSet<NodeId>) -> Result<BTreeSet<NodeId>, ChangeError> {
        let heard = self.heard(nodes).await?;
        let hanging = join_all(heard.iter().map(|node| self.log_hangs(*node))).await;
        Ok(heard.into_iter().zip(hanging).filter(|(_, hangs)| !hangs).map(|(node, _)| node).collect())
    }

    /// Such a node responds to heartbeats, but is of no use for a commit.
    async fn log_hangs(&self, node: NodeId) -> bool {
        let seen = self.metrics();
        let matched = seen.replication.as_ref().and_then(|all| *all.get(&node)?);
        let Some(member) = seen.membership_config.get_node(&node) else { return false };
        if node == self.node || matched.map(|id| id.index) >= seen.last_log_index {
            return false;
        }
        let to = PeerTarget { node, address: member.peer.clone() };
        let pong = ping(&self.peers, &to, self.group, self.host.clock.now().after(self.election_timeout_max)).await;
        matches!(pong, Some(Pong::StorageState(health)) if health.log_overdue() >= HANGS_AFTER.get())
    }

    /// The nodes among these that respond to a heartbeat sent after this call.
    async fn heard(&self, nodes: &BTreeSet<NodeId>) -> Result<BTreeSet<NodeId>, ChangeError> {
        let began = self.host.clock.now();
        let until = began.after(self.election_timeout_max * 2);
        if self.raft.trigger().heartbeat().await.is_err() {
            return Err(ChangeError::NotLeader);
        }
        let mut metrics = self.raft.metrics();
        loop {
            let answered = {
                let seen = metrics.borrow_and_update();
                let Some(last_acks) = seen.heartbeat.as_ref().filter(|_| seen.state == ServerState::Leader) else {
                    return Err(ChangeError::NotLeader);
                };
                let asked = self.host.clock.now().since(began);
                let has_acked =
                    |id: &NodeId| last_acks.get(id).is_some_and(|at| at.is_some_and(|at| at.elapsed() <= asked));
                nodes.iter().copied().filter(|id| *id == self.node || has_acked(id)).collect::<BTreeSet<_>>()
            };
            if answered.len() == nodes.len() {
                return Ok(answered);
            }
            match self.host.until(until, metrics.changed()).await {
                Some(Ok(())) => {}
                Some(Err(_)) => return Err(ChangeError::NotLeader),
                None => return Ok(answered),
            }
        }
    }

    /// The node with the longest log.
    fn longest_log(&self, among: &BTreeSet<NodeId>) -> Option<NodeId> {
        let metrics = self.metrics();
        let matched = metrics.replication.as_ref()?;
        among.iter().copied().max_by_key(|id| matched.get(id).and_then(|id| id.as_ref().map(|id| id.index)))
    }

    async fn transfer_leadership(&mut self, to: NodeId) -> Result<Changed, ChangeError> {
        let base = self.base()?;
        if to == self.node {
            return Ok(Changed { at: None, pending: false });
        }
        if !base.nodes.contains_key(&to) {
            return Err(ChangeError::NoSuchMember(to));
        }
        if !base.is_voter(to) {
            return conflict(format!("node {to} is a learner and cannot become the leader: promote it first"));
        }
        if !self.responding(&BTreeSet::from([to])).await?.contains(&to) {
            return conflict(format!("node {to} does not respond, so it cannot become the leader"));
        }
        // A leader accepts no writes once the transfer has begun, and a node that lags refuses it.
        match self.wait_for_catch_up(to, Some(self.host.clock.now().after(self.election_timeout_max * 4))).await {
            Err(CatchUpError::DeadlinePassed { lag } | CatchUpError::Stalled { lag }) => {
                return conflict(format!(
                    "node {to} lags by {lag} entries and cannot become the leader: try again later"
                ));
            }
            caught_up => caught_up.map_err(|why| why.into_error(to))?,
        }
        self.transfer(to).await?;
        match self.leader_after_transfer().await {
            Some(leader) if leader == to => Ok(Changed { at: None, pending: false }),
            Some(leader) => conflict(format!("node {leader} became the leader instead of node {to}: try again")),
            None => Err(ChangeError::OutcomeUnknown),
        }
    }

    /// Transfers the leadership to a voter, and waits until this node is no longer the leader.
    async fn transfer(&mut self, to: NodeId) -> Result<(), ChangeError> {
        tracing::info!(to = to.0, "transferring the leadership");
        self.raft.trigger().transfer_leader(to).await.map_err(|_| ChangeError::NotLeader)?;
        let until = self.host.clock.now().after(self.election_timeout_max * 4);
        let mut metrics = self.raft.metrics();
        loop {
            if metrics.borrow_and_update().state != ServerState::Leader {
                return Ok(());
            }
            match self.host.until(until, metrics.changed()).await {
                Some(Ok(())) => {}
                Some(Err(_)) => return Err(ChangeError::NotLeader),
                // This node proposes nothing more in its term, so the others will elect a leader.
                None => return Ok(()),
            }
        }
    }

    /// The new leader after a transfer.
    async fn leader_after_transfer(&mut self) -> Option<NodeId> {
        let until = self.host.clock.now().after(self.election_timeout_max * 4);
        let own = self.node;
        let other = self.status.wait_for(|status| status.leader.is_some_and(|leader| leader != own));
        self.host.until(until, other).await?.ok()?.leader
    }

    /// Proposes a change of the membership `base`, and waits until it is committed. There is no deadline while this
    /// node is the leader, because the entry is already in its log.
    async fn propose(
        &self,
        base: &BaseMembership,
        change: ChangeMembers<NodeId, Member>,
        retain: bool,
    ) -> Result<LogId, ChangeError> {
        let began_from = self.metrics().membership_config;
        if began_from.log_id().as_ref().map(log_id_of) != base.at {
            return conflict(MEMBERSHIP_CHANGED);
        }
        // The second entry of a change of voters keeps the requester of the first, also under another leader.
        if base.voters.len() == 1 {
            self.append_requester().await?;
        }
        let changed = Box::pin(joint::change(&self.raft, &began_from, change, retain));
        let leadership_lost = Box::pin(self.leadership_lost());
        let outcome = match select(changed, leadership_lost).await {
            Either::Left((outcome, _)) => outcome,
            // If the change had been refused before the append, `changed` would have completed.
            Either::Right(_) => return Err(ChangeError::OutcomeUnknown),
        };
        let nothing_written = || {
            let now: Option<RaftLogId> = *self.metrics().membership_config.log_id();
            now.as_ref().map(log_id_of) == base.at
        };
        match outcome {
            Ok(written) => Ok(log_id_of(&written.log_id)),
            Err(RaftError::Fatal(_)) => Err(ChangeError::OutcomeUnknown),
            Err(RaftError::APIError(error)) => match error {
                // openraft checks this before the append. The error may be from the second step, after the joint
                // membership was committed.
                ClientWriteError::ForwardToLeader(_) if nothing_written() => Err(ChangeError::NotLeader),
                ClientWriteError::PreconditionFailed(_) if nothing_written() => conflict(MEMBERSHIP_CHANGED),
                ClientWriteError::ChangeMembershipError(ChangeMembershipError::InProgress(_)) if nothing_written() => {
                    conflict("the previous change is not committed yet: try again")
                }
                // This node has just been elected. The request is repeated.
                ClientWriteError::ChangeMembershipError(ChangeMembershipError::UncommittedLeaderLog(_))
                    if nothing_written() =>
                {
                    Err(ChangeError::NotLeader)
                }
                ClientWriteError::ChangeMembershipError(error) if nothing_written() => conflict(error.to_string()),
                _ => Err(ChangeError::OutcomeUnknown),
            },
        }
    }

    /// Completes when this node is no longer the leader.
    async fn leadership_lost(&self) {
        let mut metrics = self.raft.metrics();
        while metrics.borrow_and_update().state == ServerState::Leader {
            if metrics.changed().await.is_err() {
                return;
            }
        }
    }
}
