//! Who leads, and which group has what, by the reports of all nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_consensus::raft::RaftRole;
use confman_core::base::{GroupId, LogId, NodeId};
use confman_core::model::{Namespace, Registry};
use confman_service::replica::GroupReport;

use crate::cluster::Cluster;

/// The current term of group 0 and its leader.
pub fn who_leads_main(cluster: &Cluster) -> Option<(u64, u64)> {
    let seen = cluster.observe();
    let newest = seen.iter().map(|(_, seen)| seen.term).max()?;
    let leader = seen.iter().find(|(_, seen)| seen.leads && seen.term == newest)?;
    Some((newest, leader.0.node))
}

/// The sum of the terms of all groups, and the leader of group 0. If the result is the same before and after a request,
/// no election has delayed it. `None` while any group has no leader.
pub fn who_leads(cluster: &Cluster) -> Option<(u64, u64)> {
    let (term, leader) = who_leads_main(cluster)?;
    let terms =
        newest_registry(cluster).groups.keys().map(|group| Some(leads(cluster, *group)?.0)).sum::<Option<u64>>();
    Some((term + terms?, leader))
}

/// The current term of another group than group 0, and its leader.
fn leads(cluster: &Cluster, group: GroupId) -> Option<(u64, u64)> {
    let replicas = replicas(cluster, group);
    let newest = replicas.values().map(|report| report.term).max()?;
    let (leader, _) = replicas.iter().find(|(_, report)| report.role == RaftRole::Leader && report.term == newest)?;
    Some((newest.0, *leader))
}

/// Whether a node leads another group than group 0.
pub fn leads_a_group(cluster: &Cluster, node: u64) -> bool {
    newest_registry(cluster).groups.keys().any(|group| leads(cluster, *group).is_some_and(|(_, it)| it == node))
}

/// The replicas of a group that serve the clients of their nodes.
pub fn replicas(cluster: &Cluster, group: GroupId) -> BTreeMap<u64, GroupReport> {
    let report = |node| Some((node, cluster.node(node)?.1.groups()?.local(group)?.report()));
    cluster.world().nodes().into_iter().filter_map(report).collect()
}

/// The node that has the newest claim to lead a group, and its term. A node that is cut off can be in a later term.
pub fn claims(cluster: &Cluster, group: GroupId) -> Option<(u64, u64)> {
    let leaders = replicas(cluster, group).into_iter().filter(|(_, report)| report.role == RaftRole::Leader);
    leaders.map(|(node, report)| (report.term.0, node)).max()
}

/// The nodes that have the newest claims to lead, in all groups. A node can lead a group although it serves no clients.
pub fn claimants(cluster: &Cluster) -> Vec<u64> {
    let mut newest = BTreeMap::new();
    for node in cluster.world().nodes() {
        let Some(groups) = cluster.node(node).and_then(|(_, running)| running.groups()) else { continue };
        for report in groups.replica_reports().into_iter().filter(|report| report.role == RaftRole::Leader) {
            let claim = newest.entry(report.group).or_insert((report.term, node));
            *claim = (report.term, node).max(*claim);
        }
    }
    newest.into_values().map(|(_, node)| node).collect()
}

/// The last entry that a running node has applied in a group.
pub fn applied(cluster: &Cluster, node: u64, group: GroupId) -> Option<LogId> {
    cluster.node(node)?.1.groups()?.replica_reports().iter().find(|report| report.group == group)?.applied
}

/// The voters of a group, according to the node that is furthest in group 0.
pub fn voters(cluster: &Cluster, group: GroupId) -> BTreeSet<u64> {
    if let Some(state) = newest_registry(cluster).groups.get(&group) {
        return state.members.voters.iter().map(|node| node.0).collect();
    }
    let newest = cluster.observe().into_iter().max_by_key(|(_, seen)| seen.applied);
    newest.map(|(_, seen)| seen.membership.voters).unwrap_or_default()
}

/// The newest registry of any node.
pub fn newest_registry(cluster: &Cluster) -> Arc<Registry> {
    let newest = cluster.observe().into_iter().max_by_key(|(_, seen)| seen.applied);
    newest.and_then(|(process, _)| Some(cluster.node(process.node)?.1.groups()?.registry())).unwrap_or_default()
}

/// The group that has a namespace now.
pub fn group_now(cluster: &Cluster, namespace: &str) -> GroupId {
    newest_registry(cluster).routes.group_of(&Namespace::parse(namespace).expect("a valid name"))
}

/// The last entry that any node has applied in a group.
pub fn head(cluster: &Cluster, group: GroupId) -> LogId {
    let newest = match group {
        GroupId::MAIN => cluster.observe().into_iter().filter_map(|(_, seen)| seen.applied).max(),
        _ => replicas(cluster, group).into_values().filter_map(|report| report.applied).max(),
    };
    newest.unwrap_or_default()
}

/// Whether all groups other than group 0 have a majority without these nodes, also at the end of their moves.
pub fn groups_survive(cluster: &Cluster, without: &BTreeSet<u64>) -> bool {
    let is_up =
        |node: &&NodeId| !without.contains(&node.0) && !cluster.has_given_up(node.0) && !cluster.is_lost(node.0);
    let has_majority = |voters: &BTreeSet<NodeId>| voters.iter().filter(is_up).count() * 2 > voters.len();
    newest_registry(cluster).groups.values().all(|state| !state.is_moving() && has_majority(&state.members.voters))
}
