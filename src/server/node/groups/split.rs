//! The leader of group 0 advances the split in the registry, and adjusts the groups to the members of the cluster.
//!
//! A split is a series of entries in group 0:
//!
//! | entry | proposed when | effect |
//! |---|---|---|
//! | `Prepare` | an operator asks | Each voter builds the first snapshot from its own rows, and appends all later changes to the new log (`apply/fork.rs`, `raft/birth.rs`) |
//! | `Switch` | a majority keeps up | Seals the old rows, switches the routes, and adds the audit event that begins the new chain. Refused while the membership changes |
//! | `Born` | a majority has the new group on disk | The members of the group may change from here on |
//! | `Sweep` | after `Born`, repeatedly | Removes a limited number of sealed rows (`apply/sweep.rs`) |

use std::sync::Arc;
use std::time::Duration;

use confman_consensus::raft::RaftRole;
use confman_core::base::limits::limits;
use confman_core::base::{AlarmName, GroupId, LocalAlarm, NodeId, Subject};
use confman_core::model::{GroupOp, Phase};
use confman_service::replica::LeaderRequest;
use confman_service::routing::Readied;
use futures_util::future::join_all;

use super::Context;

limits! {
    /// How often the voters are asked how far they are.
    POLL_INTERVAL: Duration = Duration::from_millis(50);
    /// Once a majority is ready, the split waits for other voters that respond: as long again as it has taken so far,
    /// and at least this. Until they are ready too, the new group survives fewer failures.
    STRAGGLER_WAIT_MIN: Duration = Duration::from_secs(10);
    /// After this time, a split has an alarm, and the voters are asked less often.
    ALARM_AFTER: Duration = Duration::from_secs(60);
    LATE_POLL_INTERVAL: Duration = Duration::from_secs(1);
    /// Each pause between two parts of a sweep is as long as the part, and at least this.
    SWEEP_PAUSE_MIN: Duration = Duration::from_millis(5);
}

pub(super) async fn run(context: Arc<Context>) {
    let (Context { host, services, .. }, mut split_since, mut majority_since) = (&*context, None, None);
    let mut alarm = None;
    loop {
        let (pause, status, registry) = (context.next_check(), services.main().members(), services.groups.registry());
        let (leads, main) = (status.role == RaftRole::Leader && status.caught_up, status.settled_members());
        if let Some(main) = main.clone().filter(|main| leads && *main != registry.main) {
            context.change_registry(context.request(GroupOp::Follow { main })).await;
        }
        let Some(split) = registry.split.as_ref().filter(|_| leads) else {
            (split_since, majority_since, alarm) = (None, None, None);
            pause.await;
            continue;
        };
        let (group, began) = (split.group, host.clock.now());
        let step = match (&split.phase, main) {
            (Phase::Preparing, None) => None,
            (Phase::Preparing, Some(main)) => {
                Some((main.voters.clone(), Readied::Prepared, GroupOp::Switch { group, main }))
            }
            (Phase::Switched(_), _) => {
                Some((registry.groups[&group].members.voters.clone(), Readied::Made, GroupOp::Born { group }))
            }
            (Phase::Sweeping { .. }, _) => {
                (split_since, alarm) = (None, None);
                context.change_registry(context.request(GroupOp::Sweep)).await;
                host.sleep(host.clock.now().since(began).max(SWEEP_PAUSE_MIN.get())).await;
                continue;
            }
        };
        if let Some((voters, needed, op)) = step {
            let answers = join_all(voters.iter().map(|voter| services.transport.readied(*voter, group))).await;
            let ready = answers.iter().filter(|answer| **answer >= Some(needed)).count();
            majority_since = (ready > voters.len() / 2).then(|| majority_since.unwrap_or(began));
            let first = *split_since.get_or_insert(began);
            let late = voters.iter().zip(&answers).filter(|(_, answer)| **answer < Some(needed)).map(|(node, _)| *node);
            let is_late = began.since(first) >= ALARM_AFTER.get() && ready < voters.len();
            alarm = is_late.then(|| context.main.raised_alarms().raise(late_split(group, late)));
            let is_due = |since| {
                ready == answers.iter().flatten().count()
                    || began.since(since) >= since.since(first).max(STRAGGLER_WAIT_MIN.get())
            };
            if majority_since.is_some_and(is_due) {
                let (what, actor, request_id) = (op.to_string(), split.actor.clone(), split.request_id.clone());
                if context.change_registry(LeaderRequest { actor, request_id, ..context.request(op) }).await {
                    tracing::info!(ready, voters = voters.len(), step = what, "a split has advanced");
                    majority_since = None;
                }
            }
        }
        host.sleep(if alarm.is_some() { LATE_POLL_INTERVAL.get() } else { POLL_INTERVAL.get() }).await;
    }
}

fn late_split(group: GroupId, late: impl Iterator<Item = NodeId>) -> LocalAlarm {
    let late = late.map(|node| format!("node {node}")).collect::<Vec<_>>().join(", ");
    let detail = format!(
        "the split for group {group} waits for {late}. Until it ends, no history is removed. If the copy is just large, \
         wait. Otherwise repair what the other alarms name, or use `confman group cancel`"
    );
    LocalAlarm::new(AlarmName::SplitWaits, detail).about(Subject::Cluster)
}
