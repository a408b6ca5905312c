//! The state of one group, for operators.

use std::collections::BTreeSet;

use confman_core::base::{GroupId, LogId, NodeId};
use confman_core::model::{Phase, Take};

/// A group, according to the registry and to the reports of the nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupView {
    pub group: GroupId,
    pub routes: Take,
    /// Until its split has ended.
    pub phase: Option<Phase>,
    pub birth: Option<LogId>,
    pub voters: BTreeSet<NodeId>,
    pub learners: BTreeSet<NodeId>,
    /// The voters that it should have, if it has other members now.
    pub target: Option<BTreeSet<NodeId>>,
    pub leader: Option<NodeId>,
    /// The newest entry that a replica has applied.
    pub applied: Option<LogId>,
    /// The voters that do not respond, or whose replica is missing, damaged, or cut off from the leader.
    pub down: BTreeSet<NodeId>,
}

impl GroupView {
    /// Whether the group cannot take writes until more voters respond. While a node knows a leader, a missing report
    /// may only be late.
    pub fn lacks_majority(&self) -> bool {
        let is_running = !self.voters.is_empty() && self.phase != Some(Phase::Preparing);
        is_running && self.leader.is_none() && self.down.len() * 2 >= self.voters.len()
    }
}
