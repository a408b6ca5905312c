//! The registry of Raft groups, which is a part of the state of group 0.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{AuditEvent, Namespace, Op, Routes, Take};
use crate::base::limits::GROUPS_MAX;
use crate::base::{GroupId, LogId, NodeId, RequestId, SteadyTime};

/// The routes and the groups. Empty until the first split. Each other group has a constant registry of its own: the
/// routes as of its split, and its birth.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Registry {
    pub routes: Routes,
    /// All groups that have routes, except group 0.
    pub groups: BTreeMap<GroupId, GroupState>,
    /// There is one split at a time.
    pub split: Option<Split>,
    /// The number of a cancelled split is not used again.
    pub last_group: GroupId,
    /// The members of group 0 that the targets of the groups were last adjusted to.
    pub main: GroupMembers,
}

/// A group other than group 0.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupState {
    /// The entry of group 0 that switched the routes. The log of the group continues after it.
    pub birth: LogId,
    /// As its leader last reported them.
    pub members: GroupMembers,
    /// The voters that it should have. Its leader changes the members until they match.
    pub target: BTreeSet<NodeId>,
    /// The number of voters that an operator chose. Without it, each new voter of group 0 is added.
    pub size: Option<usize>,
}

/// A committed membership with one set of voters.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupMembers {
    /// Its log entry.
    pub at: LogId,
    pub voters: BTreeSet<NodeId>,
    /// Voters and learners.
    pub nodes: BTreeSet<NodeId>,
}

/// A split in progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Split {
    pub group: GroupId,
    /// The routes after the switch.
    pub routes: Routes,
    pub phase: Phase,
    /// Who asked for it, for the audit event of the switch.
    pub actor: String,
    pub request_id: RequestId,
}

/// The phases of a split, in their order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// The voters copy the rows. Group 0 still has the namespaces.
    Preparing,
    /// The new group has the namespaces. Their rows in group 0 are sealed, so a voter can still copy them.
    Switched(Birth),
    /// A majority has the new group on disk. The sealed rows from this key on are still to be removed.
    Sweeping { from: Bytes },
}

/// The part of the state of group 0 at a switch that the new group needs, and that later entries change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Birth {
    /// The audit event of the switch. It is also the first event of the new group.
    pub anchor: Box<AuditEvent>,
    pub steady_time: SteadyTime,
    pub receipts_from: Option<SteadyTime>,
    /// In the encoding of the consensus layer, with its log entry.
    pub membership: (LogId, Bytes),
}

/// A change of the registry. The order of variants is a stored format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GroupOp {
    /// Begins a split.
    Prepare(Take),
    /// Ends a split before its switch.
    Cancel { group: GroupId },
    /// Switches the routes. `main` must be the current membership of group 0, here and below.
    Switch { group: GroupId, main: GroupMembers },
    /// A majority of the group's voters has it on disk.
    Born { group: GroupId },
    /// Removes a bounded part of the sealed rows. The last part ends the split.
    Sweep,
    /// Sets the voters that a group should have.
    Move { group: GroupId, target: BTreeSet<NodeId>, main: GroupMembers },
    /// Adjusts the targets to a new membership of group 0.
    Follow { main: GroupMembers },
    /// Takes a node out of all targets, before it leaves the cluster.
    Vacate { node: NodeId, successor: Option<NodeId> },
    /// The leader of a group reports its members.
    Report { group: GroupId, members: GroupMembers },
}

impl GroupOp {
    /// Whether it can give a group to this node.
    pub fn may_place_on(&self, node: NodeId, registry: &Registry) -> bool {
        match self {
            GroupOp::Move { target, main, .. } => target.contains(&node) || main.voters != registry.main.voters,
            other => matches!(other, GroupOp::Switch { .. } | GroupOp::Follow { .. }),
        }
    }
}

impl From<GroupOp> for Op {
    fn from(op: GroupOp) -> Op {
        Op::Group(Box::new(op))
    }
}

impl fmt::Display for GroupOp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            GroupOp::Prepare(_) => f.write_str("prepare a split"),
            GroupOp::Cancel { group } => write!(f, "cancel the split of group {group}"),
            GroupOp::Switch { group, .. } => write!(f, "switch the routes to group {group}"),
            GroupOp::Born { group } => write!(f, "record the birth of group {group}"),
            GroupOp::Sweep => f.write_str("remove sealed rows"),
            GroupOp::Move { group, .. } => write!(f, "move group {group}"),
            GroupOp::Follow { .. } => f.write_str("adjust the groups to the members"),
            GroupOp::Vacate { node, .. } => write!(f, "move all groups off node {node}"),
            GroupOp::Report { group, .. } => write!(f, "record the members of group {group}"),
        }
    }
}

impl GroupState {
    /// Whether the node has a replica, or should have one.
    pub fn involves(&self, node: NodeId) -> bool {
        self.target.contains(&node) || self.members.nodes.contains(&node)
    }

    /// Whether its members differ from its target.
    pub fn is_moving(&self) -> bool {
        self.members.voters != self.target || self.members.nodes != self.target
    }
}

impl Registry {
    /// Whether no split was ever begun.
    pub fn is_unused(&self) -> bool {
        self.last_group == GroupId::MAIN
    }

    /// All groups that have routes, with group 0.
    pub fn ids(&self) -> impl Iterator<Item = GroupId> {
        [GroupId::MAIN].into_iter().chain(self.groups.keys().copied())
    }

    /// Whether the group has routes.
    pub fn has(&self, group: GroupId) -> bool {
        group == GroupId::MAIN || self.groups.contains_key(&group)
    }

    /// See [`GroupState::birth`].
    pub fn birth(&self, group: GroupId) -> Option<LogId> {
        self.groups.get(&group).map(|state| state.birth)
    }

    /// The phase of the group's split, until that has ended.
    pub fn phase(&self, group: GroupId) -> Option<&Phase> {
        self.split.as_ref().filter(|split| split.group == group).map(|split| &split.phase)
    }

    /// Whether a majority of the group's first voters has it on disk.
    pub fn is_born(&self, group: GroupId) -> bool {
        self.groups.contains_key(&group) && !matches!(self.phase(group), Some(Phase::Switched(_)))
    }

    /// Whether voters may be copying rows. No history and no receipts are removed then, so that all copies are equal
    /// whenever they began.
    pub fn is_copying(&self) -> bool {
        self.split.as_ref().is_some_and(|split| !self.is_born(split.group))
    }

    /// Whether a revision can be in the history of a group: it is of that group, or of group 0 before the split.
    pub fn is_in_history(&self, group: GroupId, revision: LogId) -> bool {
        let is_inherited = |birth: LogId| revision.group() == GroupId::MAIN && revision.index <= birth.index;
        revision.group() == group || self.birth(group).is_some_and(is_inherited)
    }

    /// A position in a group, for a [`VersionVector`](crate::base::VersionVector). The birth is an entry of group 0, so
    /// it gets the group's base term there.
    pub fn to_token(&self, group: GroupId, position: LogId) -> LogId {
        if self.birth(group) == Some(position) { LogId { term: group.base_term(), ..position } } else { position }
    }

    /// The inverse of [`Registry::to_token`].
    pub fn resolve(&self, token: LogId) -> LogId {
        self.birth(token.group()).filter(|birth| self.to_token(token.group(), *birth) == token).unwrap_or(token)
    }

    /// The number of the next group and the routes after its split, or the reason why that is impossible. `quotas` are
    /// the namespaces above the taken prefixes that have a quota.
    pub fn plan(&self, take: &Take, quotas: &[Namespace]) -> Result<(GroupId, Routes), String> {
        if let Some(split) = &self.split {
            return Err(format!("the split of group {} is in progress: wait until it has ended", split.group));
        }
        if self.ids().count() >= GROUPS_MAX || self.last_group >= GroupId::MAX {
            return Err(format!("a cluster has at most {GROUPS_MAX} groups, with numbers up to {}", GroupId::MAX));
        }
        let group = GroupId(self.last_group.0 + 1);
        let routes = self.routes.with(take, group)?;
        match quotas.iter().find(|quota| routes.groups_under(quota).len() > 1) {
            Some(quota) => {
                Err(format!("the quota of {quota} would cover two groups: take all of {quota}, or delete the quota"))
            }
            None => Ok((group, routes)),
        }
    }

    /// The registry that a group gets at its switch.
    pub fn of_new_group(&self, group: GroupId) -> Registry {
        let state = self.birth(group).map(|birth| (group, GroupState { birth, ..GroupState::default() }));
        let (routes, groups) = (self.routes.clone(), state.into_iter().collect());
        Registry { routes, groups, last_group: group, ..Registry::default() }
    }

    /// The registry after a restore, which leaves one node with all groups.
    pub fn restored(&self, node: NodeId) -> Registry {
        let alone = GroupMembers { at: LogId::default(), voters: [node].into(), nodes: [node].into() };
        let mut restored = Registry { main: alone.clone(), ..self.clone() };
        for state in restored.groups.values_mut() {
            (state.members, state.target) = (alone.clone(), alone.voters.clone());
        }
        restored
    }

    /// Takes former nodes out of the targets, and adds new voters to those that have room.
    pub(super) fn follow(&mut self, main: &GroupMembers) {
        for state in self.groups.values_mut() {
            if !state.target.is_disjoint(&main.nodes) {
                state.target.retain(|node| main.nodes.contains(node));
            }
            for added in main.voters.difference(&self.main.voters) {
                if state.size.is_none_or(|size| state.target.len() < size) {
                    state.target.insert(*added);
                }
            }
        }
        self.main = main.clone();
    }
}
