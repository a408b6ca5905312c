use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::base::{LogId, NodeId, StorageId, Term};
use confman_core::model::GroupMembers;
use serde::{Deserialize, Serialize};

/// A node of the group, as in the replicated membership.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// Its address for other nodes, host and port.
    pub peer: String,
    /// Its address for clients, a base URL.
    pub url: String,
    /// The id of the node's data directory. A node with another one is refused.
    pub storage: StorageId,
}

/// The role of a node in its group. Nodes send it to each other: the order of variants is fixed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum RaftRole {
    Leader,
    Follower,
    Candidate,
    #[default]
    Learner,
    /// Consensus has stopped on this node.
    Stopped,
}

/// Whether this node belongs to its cluster, as far as it knows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Standing {
    #[default]
    Member,
    /// This node is empty, and its cluster already exists without it.
    NotAdded,
    /// This node runs on a copy of a data directory, and the original node has continued without it. Final.
    Copied,
    /// This node was a member, or was being added, and is not a member as of this committed entry.
    Removed { at: LogId },
}

/// What this node knows about its group, as of the last change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RaftStatus {
    pub node: NodeId,
    pub role: RaftRole,
    pub term: Term,
    /// The leader of `term`, if this node knows it.
    pub leader: Option<NodeId>,
    /// How many leaders this node has seen since it started.
    pub leader_changes: u64,
    /// The last log entry, durable or not.
    pub last_log: Option<LogId>,
    pub committed: Option<LogId>,
    pub applied: Option<LogId>,
    pub snapshot: Option<LogId>,
    pub purged: Option<LogId>,
    /// Voters and learners of the current membership.
    pub members: Arc<BTreeMap<NodeId, Member>>,
    pub voters: Arc<Vec<NodeId>>,
    /// The log entry that contains this membership, and whether it is known to be committed.
    pub members_at: Option<LogId>,
    pub members_committed: bool,
    /// The members as of the last membership that is known to be committed.
    pub committed_members: Arc<BTreeSet<NodeId>>,
    /// A change of voters is half done: the old and the new voters decide together.
    pub joint: bool,
    pub standing: Standing,
    /// Whether this node has applied, since it was started, everything that a leader had committed.
    pub caught_up: bool,
    /// Whether this replica has found no leader since its start, for the time of several elections. Always false in a
    /// cluster with one group.
    pub is_stranded: bool,
    /// Free bytes on the disk of the data directory, and whether that is too little to accept writes.
    pub disk_free: u64,
    pub storage_full: bool,
}

impl RaftStatus {
    /// The leader and its addresses, if both are known.
    pub fn leader_member(&self) -> Option<(NodeId, &Member)> {
        let leader = self.leader?;
        self.members.get(&leader).map(|member| (leader, member))
    }

    /// The members, unless a change of them is half done or not committed.
    pub fn settled_members(&self) -> Option<GroupMembers> {
        let at = self.members_at.filter(|_| self.members_committed && !self.joint)?;
        Some(GroupMembers {
            at,
            voters: self.voters.iter().copied().collect(),
            nodes: self.members.keys().copied().collect(),
        })
    }

    pub fn is_voter(&self, node: NodeId) -> bool {
        self.voters.contains(&node)
    }
}
