//! Stored votes and memberships, for code outside of consensus: `restore` writes them, `inspect` reads them.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use bytes::Bytes;
use confman_core::base::{LogId, NodeId, Term};
use openraft::AsyncRuntime;

use super::codec;
use super::status::Member;
use super::types::{StoredMembership, Vote, log_id_of, raft_log_id};

/// A stored vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VoteContent {
    pub term: Term,
    /// The node that this node has voted for, or follows.
    pub node: NodeId,
    /// Whether a quorum has elected it.
    pub committed: bool,
}

/// A stored membership.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MembershipContent {
    /// The log entry that contains it.
    pub at: Option<LogId>,
    /// Every node, and whether it is a voter.
    pub members: BTreeMap<NodeId, (Member, bool)>,
    /// Whether a change of voters is half done.
    pub is_joint: bool,
}

/// A membership as of `at` with a single node.
pub fn membership_of_one<R: AsyncRuntime>(at: LogId, node: NodeId, member: Member) -> Bytes {
    let membership = openraft::Membership::new(vec![BTreeSet::from([node])], BTreeMap::from([(node, member)]))
        .expect("the voter is among the nodes");
    codec::encode(&StoredMembership::new(Some(raft_log_id(at)), membership))
}

/// The vote of a node for itself. The next election has a later term.
pub fn vote_for_itself<R: AsyncRuntime>(term: Term, node: NodeId) -> Bytes {
    codec::encode(&Vote::new(term.0, node))
}

/// Reads a vote from a log.
pub fn read_vote<R: AsyncRuntime>(bytes: &[u8]) -> io::Result<VoteContent> {
    let vote: Vote = codec::decode(bytes)?;
    let leader = vote.leader_id();
    Ok(VoteContent { term: Term(leader.term), node: leader.voted_for, committed: vote.is_committed() })
}

/// Reads a membership from a snapshot or a store.
pub fn read_membership<R: AsyncRuntime>(bytes: &[u8]) -> io::Result<MembershipContent> {
    let stored: StoredMembership = codec::decode(bytes)?;
    let membership = stored.membership();
    let voters: BTreeSet<NodeId> = membership.voter_ids().collect();
    Ok(MembershipContent {
        at: stored.log_id().as_ref().map(log_id_of),
        members: membership.nodes().map(|(id, member)| (*id, (member.clone(), voters.contains(id)))).collect(),
        is_joint: membership.get_joint_config().len() > 1,
    })
}
