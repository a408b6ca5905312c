//! A node leaves all other groups before it leaves group 0. Afterwards no node accepts its calls, so a group that still
//! counted on it could lose its quorum.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{GroupId, Monotonic, NodeId, RequestId, WallTime};
use confman_core::model::{Command, GroupOp, GroupState, Op, Outcome};
use openraft::AsyncRuntime;

use super::catch_up::response_deadline;
use super::members::conflict;
use super::membership_change::{MembershipChange, Waiter};
use super::{ChangeError, Changed};

limits! {
    CHECK_INTERVAL: Duration = Duration::from_millis(50);
    /// How long a replacement waits for the groups. The new node gets a snapshot of each.
    REPLACE_WAIT_MAX: Duration = Duration::from_secs(3600);
    /// A forced change ends its wait this long before it must respond.
    FORCED_MARGIN: Duration = Duration::from_secs(15);
}

impl<R: AsyncRuntime> MembershipChange<R> {
    /// The groups that a node has or should have, if this change is of group 0.
    pub(super) fn other_groups_of(&self, node: NodeId) -> Vec<GroupId> {
        let view = self.apply.view();
        view.registry().groups.iter().filter(|(_, state)| state.involves(node)).map(|(group, _)| *group).collect()
    }

    /// Whether a group has no quorum without this node. Its removal could end that group for good.
    async fn keeps_a_group_alive(&self, node: NodeId) -> Result<bool, ChangeError> {
        let mut others = self.responding(&self.base()?.nodes.into_keys().collect()).await?;
        others.remove(&node);
        Ok(self.apply.view().registry().groups.values().any(|GroupState { members, .. }| {
            members.voters.contains(&node) && (&members.voters & &others).len() <= members.voters.len() / 2
        }))
    }

    /// Refuses to vacate a node if one of its groups has no quorum, even by force: the group may need this node to get
    /// one again. Of the nodes in `asked`, those in `responding` have just responded.
    async fn check_groups(
        &self,
        node: NodeId,
        asked: &BTreeSet<NodeId>,
        responding: &BTreeSet<NodeId>,
    ) -> Result<(), ChangeError> {
        let registry = self.apply.view().registry().clone();
        let mut responding = responding.clone();
        for (group, state) in registry.groups.iter().filter(|(_, state)| state.involves(node)) {
            let voters = &state.members.voters;
            let has_quorum = |responding: &BTreeSet<NodeId>| (voters & responding).len() > voters.len() / 2;
            if !has_quorum(&responding) {
                responding.extend(self.responding(&(voters - asked)).await?);
            }
            if !has_quorum(&responding) {
                let down = Vec::from_iter(voters.difference(&responding).map(NodeId::to_string)).join(", ");
                return conflict(format!(
                    "node {node} cannot leave group {group}, which has no quorum. These voters do not respond: {down}. \
                     Start them and try again. Force does not help, because the group would be lost for good: restore \
                     a backup if they are lost"
                ));
            }
        }
        Ok(())
    }

    /// Has the leaders of the other groups remove or replace a node, and waits for them. A forced change waits briefly,
    /// unless a group needs the node.
    pub(super) async fn vacate(
        &mut self,
        node: NodeId,
        successor: Option<NodeId>,
        force: bool,
        waiter: &mut Waiter,
    ) -> Result<(), ChangeError> {
        self.vacating.get_or_init(|| node);
        if self.apply.group() != GroupId::MAIN || self.apply.view().registry().is_unused() {
            return Ok(());
        }
        let base = self.base()?;
        if !base.nodes.contains_key(&node) {
            return Err(ChangeError::NoSuchMember(node));
        }
        // The groups stay as they are if group 0 would refuse the change.
        let remaining = base.target_voters(Some(node), None);
        let target = base.target_voters(Some(node), successor.filter(|_| base.is_voter(node)));
        if target.is_empty() {
            return Ok(());
        }
        let responding = self.check_quorum(&base, &target, force).await?;
        self.check_groups(node, &(&base.target_voters(None, None) | &target), &responding).await?;
        if node == self.node {
            return self.delegate_to_one_of(&remaining & &responding).await.map(drop);
        }
        let write = Op::from(GroupOp::Vacate { node, successor }).into();
        let command =
            Command { stamp: WallTime(0), actor: "confman".to_owned(), request_id: RequestId::default(), write };
        let written = self.raft.client_write(Arc::new(command)).await.map_err(|_| ChangeError::NotLeader)?;
        if let Outcome::GroupRefused(why) = written.data.outcome {
            return conflict(why);
        }
        let respond_at = response_deadline(waiter.deadline);
        let give_up = if successor.is_some() { respond_at.after(REPLACE_WAIT_MAX.get()) } else { respond_at };
        loop {
            let (left, now) = (self.other_groups_of(node), self.host.clock.now());
            let may_force = force && now >= Monotonic(respond_at.0.saturating_sub(FORCED_MARGIN.get()));
            if left.is_empty() || (may_force && !self.keeps_a_group_alive(node).await?) {
                return Ok(());
            }
            if now >= give_up || *self.cancelled.borrow() {
                let left = Vec::from_iter(left.iter().map(GroupId::to_string)).join(", ");
                return conflict(format!(
                    "node {node} was not removed, because it has not left these groups yet: {left}. Their leaders keep \
                     trying: see `confman group list`, then try again"
                ));
            }
            if now >= respond_at {
                waiter.respond(Ok(Changed { at: base.at, pending: true }));
            }
            self.base()?;
            self.host.sleep(CHECK_INTERVAL.get()).await;
        }
    }
}
