//! Changes of the group's membership and of its leader (Ongaro's thesis, chapter 4).
//!
//! The leader executes one change at a time. A new node is added as a learner, which receives the log but does not
//! count for a quorum. It becomes a voter when it has caught up. Voters are changed by joint consensus: the leader
//! first commits the old and the new voters together, each with a majority of their own, and then the new voters alone.
//! A leader that is to be removed transfers its leadership first, and the next leader removes it. If a leader leaves a
//! joint membership, the next leader finishes the change.
//!
//! Before it proposes a change, the leader sends a heartbeat to all nodes involved. It refuses a change that would
//! leave less than a majority of responding voters. `membership_change` executes the changes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::base::{LogId, NodeId};
use openraft::{AsyncRuntime, RaftMetrics};
use serde::{Deserialize, Serialize};

use super::status::Member;
use super::types::Types;

/// A change that an operator requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MemberChange {
    /// Adds a new node as a learner. With `promote`, it becomes a voter when it has caught up.
    Add {
        node: NodeId,
        peer: String,
        url: String,
        promote: bool,
    },
    /// Makes a learner a voter if it has caught up.
    Promote {
        node: NodeId,
    },
    Remove {
        node: NodeId,
    },
    /// Adds `node` as a learner. When it has caught up, it replaces `old` in a single change of voters.
    Replace {
        old: NodeId,
        node: NodeId,
        peer: String,
        url: String,
    },
    /// Transfers the leadership to this node.
    Lead {
        node: NodeId,
    },
    /// Changes the addresses of a member. Operators do not request it, see `node::addresses`.
    Move {
        node: NodeId,
        peer: String,
        url: String,
    },
    /// Adds a member of group 0 to another group, as a learner.
    Join {
        node: NodeId,
        member: Member,
    },
}

/// A change, and whether to force it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MembershipRequest {
    pub change: MemberChange,
    /// Makes the change even if too few voters respond to commit it, or would respond after it.
    pub force: bool,
}

/// The result of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Changed {
    /// The last log entry of the change, which is committed. `None` if nothing had to be changed.
    pub at: Option<LogId>,
    /// The new node is still a learner. The leader will finish the change when the node has caught up.
    pub pending: bool,
}

/// A change without a result.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChangeError {
    /// Not executed: this node is not the leader, or has transferred its leadership so that another node can execute
    /// the change. Ask the leader.
    #[error("this node is not the leader")]
    NotLeader,
    /// Not executed, or only in part. The text says why, what was done, and what to do.
    #[error("{0}")]
    Conflict(String),
    /// Not executed: there is no such member.
    #[error("node {0} is not a member")]
    NoSuchMember(NodeId),
    /// It may or may not take effect, also later.
    #[error("the outcome of the change is unknown")]
    OutcomeUnknown,
    /// Not executed, because it was not forced.
    #[error("{}", .0.why)]
    Forceable(Forceable),
}

/// The refusal of a change that an operator may force.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Forceable {
    pub why: String,
    /// What forcing it does. The text begins with a verb.
    pub effect: String,
}

impl MemberChange {
    /// The node that must catch up before the change can end.
    pub(super) fn learner(&self) -> Option<NodeId> {
        match self {
            MemberChange::Add { node, promote: true, .. }
            | MemberChange::Promote { node }
            | MemberChange::Replace { node, .. } => Some(*node),
            _ => None,
        }
    }
}

impl std::fmt::Display for MemberChange {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            MemberChange::Add { node, .. } | MemberChange::Join { node, .. } => write!(f, "adding node {node}"),
            MemberChange::Promote { node } => write!(f, "promoting node {node}"),
            MemberChange::Remove { node } => write!(f, "removing node {node}"),
            MemberChange::Replace { old, node, .. } => write!(f, "replacing node {old} by node {node}"),
            MemberChange::Lead { node } => write!(f, "transferring the leadership to node {node}"),
            MemberChange::Move { node, peer, url } => write!(f, "moving node {node} to {peer} and {url}"),
        }
    }
}

pub(super) fn conflict<T>(what: impl Into<String>) -> Result<T, ChangeError> {
    Err(ChangeError::Conflict(what.into()))
}

/// The membership that a change starts from.
#[derive(Clone, Debug, Default)]
pub(super) struct BaseMembership {
    /// The log entry that contains it.
    pub at: Option<LogId>,
    /// One set of voters, or two in a joint membership.
    pub voters: Vec<BTreeSet<NodeId>>,
    pub nodes: BTreeMap<NodeId, Member>,
}

impl BaseMembership {
    pub fn is_voter(&self, node: NodeId) -> bool {
        self.voters.iter().any(|set| set.contains(&node))
    }

    /// The voters after a change.
    pub fn target_voters(&self, removed: Option<NodeId>, added: Option<NodeId>) -> BTreeSet<NodeId> {
        let mut target = self.voters.last().cloned().unwrap_or_default();
        target.extend(added);
        if let Some(removed) = removed {
            target.remove(&removed);
        }
        target
    }

    /// Checks that the responding nodes can commit a change to these voters, and are a majority of them.
    pub fn check_quorum(&self, target: &BTreeSet<NodeId>, responding: &BTreeSet<NodeId>) -> Result<(), String> {
        for (set, which) in self.voters.iter().map(|set| (set, "current")).chain([(target, "new")]) {
            let majority = set.len() / 2 + 1;
            let unresponsive: Vec<String> = set.difference(responding).map(NodeId::to_string).collect();
            let alive = set.len() - unresponsive.len();
            if alive < majority {
                let (nodes, are) = if unresponsive.len() == 1 { ("node", "is") } else { ("nodes", "are") };
                return Err(format!(
                    "only {alive} of {} {which} voters respond, but a majority is {majority}: {nodes} {} {are} not \
                     responding. Restart, replace or remove unresponsive nodes first",
                    set.len(),
                    unresponsive.join(", "),
                ));
            }
        }
        Ok(())
    }
}

/// An id that no member has. An earlier member may have had it.
pub(super) fn unused_id<'a>(used: impl Iterator<Item = &'a NodeId>) -> NodeId {
    NodeId(used.map(|id| id.0).max().unwrap_or(0) + 1)
}

/// The voters, the members, and whether the membership is joint.
pub(super) fn voters_and_members<R: AsyncRuntime>(
    seen: &RaftMetrics<Types<R>>,
) -> (Arc<Vec<NodeId>>, Arc<BTreeMap<NodeId, Member>>, bool) {
    let membership = seen.membership_config.membership();
    (
        Arc::new(membership.voter_ids().collect()),
        Arc::new(membership.nodes().map(|(id, member)| (*id, member.clone())).collect()),
        membership.get_joint_config().len() > 1,
    )
}
