//! The leader of a group changes its members, one at a time, until they are its target in the registry.
//!
//! It reports each membership before the next change. So the registry names every node that may be a voter.
//!
//! A node leaves all other groups before it leaves group 0 (`raft/vacate.rs`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use confman_consensus::raft::{Member, MemberChange, MembershipRequest, RaftHandle, RaftStatus};
use confman_core::base::limits::limits;
use confman_core::base::{AlarmName, GroupId, LocalAlarm, NodeId, Subject};
use confman_core::model::{GroupMembers, GroupOp, Registry};

use super::Context;

limits! {
    /// How long a change may take, including a learner's catching up. The next attempt goes on from there.
    CHANGE_TIMEOUT: Duration = Duration::from_secs(5);
    /// After steps have failed for this time, a move has an alarm, and a longer pause between two attempts.
    ALARM_AFTER: Duration = Duration::from_secs(60);
    LATE_PAUSE: Duration = Duration::from_secs(15);
    /// The status of a group shows a change a moment after it has ended.
    STEP_PAUSE: Duration = Duration::from_millis(10);
}

pub(super) async fn run(context: Arc<Context>, group: GroupId, raft: RaftHandle) {
    let Context { host, services, .. } = &*context;
    let (mut failing_since, mut alarm) = (None, None);
    for round in 0..=usize::MAX {
        let next =
            || next_step(group, &services.groups.registry(), &services.main().members().members, &raft.status(), round);
        let pause = context.next_check();
        // The registry of this node may be old.
        let step = if next().is_some() && services.main().catch_up().await.is_ok() { next() } else { None };
        let has_step = step.is_some();
        let is_done = match step {
            Some(Step::Report(members)) => {
                context.change_registry(context.request(GroupOp::Report { group, members })).await
            }
            Some(Step::Change(change)) => {
                // The change logs why it has failed.
                raft.change_membership(
                    MembershipRequest { change, force: false },
                    host.clock.now().after(CHANGE_TIMEOUT.get()),
                )
                .await
                .is_ok()
            }
            None => false,
        };
        let now = host.clock.now();
        failing_since = (has_step && !is_done).then(|| failing_since.unwrap_or(now));
        let is_late = failing_since.is_some_and(|since| now.since(since) >= ALARM_AFTER.get());
        alarm = is_late.then(|| alarm.take().unwrap_or_else(|| context.main.raised_alarms().raise(late_move(group))));
        if is_done {
            host.sleep(STEP_PAUSE.get()).await;
        } else if is_late {
            host.until(now.after(LATE_PAUSE.get()), services.groups.registry_changed()).await;
        } else {
            pause.await;
        }
    }
}

fn late_move(group: GroupId) -> LocalAlarm {
    let detail = format!(
        "the move of group {group} waits for a node, and goes on by itself. If that node is not just catching up, repair \
         it, or choose other nodes with `confman group move`"
    );
    LocalAlarm::new(AlarmName::MoveWaits, detail).about(Subject::Cluster)
}

enum Step {
    Report(GroupMembers),
    Change(MemberChange),
}

/// `cluster` has the members of group 0, and `status` is that of this group.
fn next_step(
    group: GroupId,
    registry: &Registry,
    cluster: &BTreeMap<NodeId, Member>,
    status: &RaftStatus,
    round: usize,
) -> Option<Step> {
    let state =
        registry.groups.get(&group).filter(|_| status.leader == Some(status.node) && registry.is_born(group))?;
    let members = status.settled_members()?;
    if members != state.members {
        // Otherwise this leader has been replaced.
        return (members.at > state.members.at).then_some(Step::Report(members));
    }
    let GroupMembers { voters, nodes, .. } = &members;
    let target: BTreeSet<_> = state.target.iter().copied().filter(|node| cluster.contains_key(node)).collect();
    let remove = |node: &NodeId| MemberChange::Remove { node: *node };
    let unwanted = || nodes.difference(&target);
    let useless = || unwanted().find(|node| !voters.contains(node) || !cluster.contains_key(node)).map(remove);
    let join = || {
        target.difference(nodes).next().map(|node| MemberChange::Join { node: *node, member: cluster[node].clone() })
    };
    // The learners take turns, so one that is down does not hold up the others.
    let learners: Vec<_> = target.difference(voters).collect();
    let promote = || Some(MemberChange::Promote { node: *learners[round.checked_rem(learners.len())?] });
    // The leader leaves last, so it hands over only once.
    let leave = || unwanted().min_by_key(|node| **node == status.node).map(remove);
    let readdress = || {
        let (node, now) =
            cluster.iter().find(|(node, now)| status.members.get(node).is_some_and(|known| known != *now))?;
        Some(MemberChange::Move { node: *node, peer: now.peer.clone(), url: now.url.clone() })
    };
    useless().or_else(join).or_else(promote).or_else(leave).or_else(readdress).map(Step::Change)
}
