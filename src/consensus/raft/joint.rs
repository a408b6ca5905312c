//! Changes the voters by joint consensus, also if only one comes or goes.
//!
//! openraft would do that in one step. But the next leader may run an earlier version, and all leaders of a cluster must
//! follow the same protocol.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::NodeId;
use openraft::errors::{ClientWriteError, RaftError};
use openraft::raft::ClientWriteResponse;
use openraft::{AsyncRuntime, ChangeMembers, Precondition};

use super::state_machine::StateMachine;
use super::status::Member;
use super::types::{Membership, Payload, StoredMembership, Types};

/// Changes the membership, if it is still `base`. Voters change with [`ChangeMembers::ReplaceAllVoters`].
pub(super) async fn change<R: AsyncRuntime>(
    raft: &openraft::Raft<Types<R>, StateMachine<R>>,
    base: &StoredMembership,
    change: ChangeMembers<NodeId, Member>,
    retain: bool,
) -> Result<ClientWriteResponse<Types<R>>, RaftError<Types<R>, ClientWriteError<Types<R>>>> {
    let mut last_membership_log_id = *base.log_id();
    if let ChangeMembers::ReplaceAllVoters(target) = &change
        && let Some(joint) = joint(base.membership(), target)
    {
        let unchanged = [Precondition::LastMembershipLogId { last_membership_log_id }];
        last_membership_log_id = Some(raft.append_membership(joint, Payload::Blank, unchanged).await?.log_id);
    }
    raft.change_membership_if(change, retain, [Precondition::LastMembershipLogId { last_membership_log_id }]).await
}

/// `None` if the voters stay, or if openraft will refuse them.
fn joint(base: &Membership, target: &BTreeSet<NodeId>) -> Option<Membership> {
    let voters = base.get_joint_config().last().filter(|voters| *voters != target)?;
    let nodes: BTreeMap<NodeId, Member> = base.nodes().map(|(id, member)| (*id, member.clone())).collect();
    Membership::new(vec![voters.clone(), target.clone()], nodes).ok()
}
