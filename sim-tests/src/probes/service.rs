//! Waits until a cluster works again.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{Stopped, stop_if_violated};
use crate::clients::probe;
use crate::cluster::Cluster;
use crate::cluster::leaders::{newest_registry, replicas};
use crate::laws::{Laws, served};
use crate::runtime::{elapsed, sleep};

/// Checks that every node serves requests within the time limit of the law. Excludes the nodes `without`, and
/// those that stopped because of damage.
pub async fn serves(cluster: &Cluster, laws: &Laws, without: &BTreeSet<u64>) -> Result<(), Stopped> {
    let give_up_at = elapsed() + served::WITHIN;
    for node in cluster.members().into_iter().filter(|node| !without.contains(node)) {
        loop {
            stop_if_violated(laws)?;
            if cluster.has_given_up(node) {
                break;
            }
            let Err(why) = probe(cluster, node).await else { break };
            if elapsed() > give_up_at {
                let what = format!("node {node} does not: {why}");
                laws.judge(elapsed(), served::NAME, Err(what));
                return Err(Stopped::Violation);
            }
            sleep(Duration::from_millis(50)).await;
        }
    }
    Ok(())
}

/// Checks that all nodes have applied the same entries within the time limit of the law, with the same exceptions.
pub async fn converges(cluster: &Cluster, laws: &Laws, without: &BTreeSet<u64>) -> Result<(), Stopped> {
    let give_up_at = elapsed() + served::WITHIN;
    loop {
        stop_if_violated(laws)?;
        let members: Vec<u64> = cluster.members().into_iter().filter(|node| !without.contains(node)).collect();
        let mut seen = cluster.observe();
        seen.retain(|(process, _)| members.contains(&process.node));
        let applied: BTreeSet<_> = seen.iter().map(|(_, seen)| seen.applied).collect();
        let lagging = lagging_group(cluster, &members);
        if seen.len() == members.len() && applied.len() == 1 && lagging.is_none() {
            return Ok(());
        }
        if elapsed() > give_up_at {
            let each =
                seen.iter().map(|(process, seen)| format!("node {}: {:?}", process.node, seen.applied)).chain(lagging);
            let what = format!("the nodes do not converge: {}", each.collect::<Vec<_>>().join(", "));
            laws.judge(elapsed(), served::NAME, Err(what));
            return Err(Stopped::Violation);
        }
        sleep(Duration::from_millis(20)).await;
    }
}

/// Describes a group other than group 0 whose replicas on these nodes have not all applied the same entries.
fn lagging_group(cluster: &Cluster, nodes: &[u64]) -> Option<String> {
    newest_registry(cluster).groups.iter().find_map(|(group, state)| {
        let replicas = replicas(cluster, *group);
        let voters = state.target.iter().filter(|node| nodes.contains(&node.0));
        let applied = Vec::from_iter(voters.map(|node| replicas.get(&node.0).and_then(|report| report.applied)));
        applied.iter().any(|it| it.is_none() || *it != applied[0]).then(|| format!("group {group}: {applied:?}"))
    })
}
