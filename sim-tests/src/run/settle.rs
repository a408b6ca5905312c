//! After the faults, if the members were changed: completes the changes and checks the members.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::NodeId;

use super::Course;
use crate::clients::Operator;
use crate::cluster::Cluster;
use crate::laws::members::Asked;
use crate::laws::{reports, served};
use crate::observation::Membership;
use crate::probes::Stopped;
use crate::runtime::{elapsed, sleep};
use crate::schedule::{Schedule, What};
use crate::seed::stream;

/// After this time without a change, no change from before the end of the faults is still in progress.
const QUIET: Duration = Duration::from_secs(5);
/// Longer than a change of a cluster without faults takes, and short enough to retry a lost one.
const PATIENCE: Duration = Duration::from_secs(3);

impl Course {
    /// Waits for pending changes, promotes every learner, replaces lost nodes, and repeats the `unfinished` changes
    /// until they are done. The resulting members must then serve requests.
    pub(super) async fn members_settle(&self, cluster: &Cluster, unfinished: &[Asked]) -> Result<(), Stopped> {
        let operator = Operator { cluster: cluster.clone(), laws: self.laws.clone(), patience: PATIENCE };
        let mut rng = stream(self.schedule.seed, "operator/settle");
        let give_up_at = elapsed() + served::WITHIN * (1 + unfinished.len() as u32) + QUIET;
        let (mut last, mut since, mut unfinished) = (Membership::default(), elapsed(), unfinished.to_vec());
        loop {
            self.stop_if_violated()?;
            let now = as_the_leader_has_it(cluster);
            if now != last {
                (last, since) = (now, elapsed());
            }
            let settled = last.at.is_some() && last.committed && !last.joint;
            if settled {
                unfinished.retain(|asked| still_needed(*asked, cluster, &last).is_some());
            }
            let again = || still_needed(*unfinished.first()?, cluster, &last);
            match left_to_do(&self.schedule, cluster, &last).or_else(again) {
                Some(asked) if settled => {
                    operator.ask_once(asked, &mut rng).await;
                }
                None if settled && elapsed() >= since + QUIET => {
                    cluster.set_members(last.members());
                    return Ok(());
                }
                _ => {}
            }
            if elapsed() > give_up_at {
                let what = format!("the members do not settle: {last:?}, with {unfinished:?} left");
                self.laws.judge(elapsed(), served::NAME, Err(what));
                return Err(Stopped::Violation);
            }
            sleep(Duration::from_millis(100)).await;
        }
    }

    /// Running nodes that are not members must report it.
    pub(super) async fn outsiders_know(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let members: BTreeSet<u64> = cluster.members().into_iter().collect();
        let give_up_at = elapsed() + served::WITHIN;
        let outsiders = |node: &u64| !members.contains(node) && !cluster.is_lost(*node);
        for node in cluster.in_service().into_iter().filter(outsiders) {
            let has_alarm = |metrics: String| reports::samples(&metrics)[r#"confman_alarms{kind="not-a-member"}"#] == 1;
            let says_so = || cluster.node(node).is_some_and(|(_, it)| it.observe().outside && has_alarm(it.metrics()));
            while !says_so() {
                self.stop_if_violated()?;
                if elapsed() > give_up_at && !self.can_ask_a_member(cluster, node) {
                    break;
                }
                if elapsed() > give_up_at {
                    let what = format!("node {node} does not belong to the cluster, and does not say so");
                    self.laws.judge(elapsed(), served::NAME, Err(what));
                    return Err(Stopped::Violation);
                }
                sleep(Duration::from_millis(100)).await;
            }
            self.trace.count("nodes outside the cluster that say so");
        }
        Ok(())
    }

    /// Whether a member is still at an address that this node knows. Otherwise nobody can tell it anything.
    fn can_ask_a_member(&self, cluster: &Cluster, node: u64) -> bool {
        let known = cluster.node(node).map(|(_, serving)| serving.members()).unwrap_or_default();
        cluster.members().into_iter().any(|member| match known.get(&NodeId(member)) {
            Some(known) => known.peer == cluster.peer_address(member),
            None => known.is_empty() && member <= self.schedule.nodes && !cluster.has_moved(member),
        })
    }
}

pub(super) fn as_the_leader_has_it(cluster: &Cluster) -> Membership {
    let leaders = cluster.observe().into_iter().filter(|(_, seen)| seen.leads);
    leaders.max_by_key(|(_, seen)| seen.term).map(|(_, seen)| seen.membership).unwrap_or_default()
}

/// What is left of a change. `None` if it is done, or pointless by now.
fn still_needed(asked: Asked, cluster: &Cluster, membership: &Membership) -> Option<Asked> {
    let members = membership.members();
    // A node with data is refused. It has data if its addition was lost with a leader, or if it was removed later.
    let is_spent =
        |node| !members.contains(&node) && cluster.node(node).is_some_and(|(_, it)| it.observe().last_log.is_some());
    match asked {
        Asked::Add { node } | Asked::Replace { node, .. } if is_spent(node) => None,
        Asked::Add { node } if !members.contains(&node) => Some(asked),
        Asked::Remove { node } if members.contains(&node) && membership.voters.len() > 1 => Some(asked),
        Asked::Replace { old, node } if membership.voters.contains(&node) => {
            still_needed(Asked::Remove { node: old }, cluster, membership)
        }
        Asked::Replace { old, .. } if members.contains(&old) => Some(asked),
        _ => None,
    }
}

/// The next change that an operator has to request.
fn left_to_do(schedule: &Schedule, cluster: &Cluster, membership: &Membership) -> Option<Asked> {
    if let Some(node) = membership
        .learners
        .iter()
        .find(|node| schedule.groups.as_ref().is_none_or(|plan| !plan.learners.contains(node)))
    {
        return Some(Asked::Promote { node: *node });
    }
    let old = *membership.voters.iter().find(|node| cluster.is_lost(**node))?;
    let with = schedule.faults.iter().find_map(|fault| match fault.what {
        What::ReplaceMember { with, lost: true } => Some(with),
        _ => None,
    })?;
    if membership.voters.contains(&with) {
        return Some(Asked::Remove { node: old });
    }
    Some(Asked::Replace { old, node: with })
}
