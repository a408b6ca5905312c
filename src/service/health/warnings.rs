//! The warnings for operators that follow from the conditions of single nodes: slow links, members without progress,
//! failed timers, missing master keys and others.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_consensus::raft::Timing;
use confman_core::base::limits::limits;
use confman_core::base::{AlarmName, NodeId};
use confman_core::config::{RaftConfig, format_duration};
use confman_core::metrics::{LocalAlarm, Subject};
use confman_core::wire::Warning;

use super::report::NodeConditions;
use super::timers::named;
use super::{ClusterView, GroupView, HealthHandle, MemberView, clocks};

limits! {
    /// A replica without entries counts its age from 1970.
    AGE_WITHOUT_DATA: Duration = Duration::from_hours(50 * 365 * 24);
}

impl HealthHandle {
    /// The warnings of `GET /api/v1/cluster` that follow from the reports of the members.
    pub fn warnings(&self, cluster: &ClusterView) -> Vec<Warning> {
        let ClusterView { members, conditions, .. } = cluster;
        let groups = &self.describe(members);
        let mut warnings: Vec<_> = self.log_time_ahead(members).into_iter().collect();
        for (node, conditions) in conditions {
            let mut reported: Vec<_> = conditions.alarms.iter().map(|alarm| of_alarm(*node, alarm)).collect();
            // Both ends report a link, and a node may have been removed since.
            reported.retain(|new| !warnings.iter().any(|known| known.kind == new.kind && known.nodes == new.nodes));
            reported.retain(|new| new.nodes.iter().all(|node| members.iter().any(|member| member.node.0 == *node)));
            warnings.extend(reported);
        }
        warnings.extend(self.slow_link(conditions));
        warnings.extend(conditions.keys().filter_map(|node| no_progress(*node, conditions, groups)));
        warnings.extend(groups.iter().filter(|group| stands_still(group, conditions)).map(no_progress_anywhere));
        warnings.extend(conditions.iter().flat_map(|(node, conditions)| of_safety_nets(*node, conditions)));
        warnings
    }

    /// The alarms and slow links of this node, and on the leader also the warning about log time.
    pub(super) fn own_warnings(&self) -> Vec<Warning> {
        let node = self.main().identity().node;
        let mut conditions = self.conditions();
        // It has a metric of its own, and this node has not caused it.
        conditions.alarms.retain(|alarm| alarm.kind != AlarmName::ChangeOverdue);
        let mut warnings: Vec<_> = conditions.alarms.iter().map(|alarm| of_alarm(node, alarm)).collect();
        warnings.extend(self.slow_link(&[(node, conditions)].into()));
        warnings.extend(self.view().comparison.log_time_ahead.clone());
        warnings
    }

    pub(super) fn log_time_ahead(&self, members: &[MemberView]) -> Option<Warning> {
        let backend = &self.main().shared.backend;
        let log_time = backend.state.status().log_time.max(backend.peers.heard().get());
        let is_held_back = self.host().clock.is_held_back(clocks::OFF_MAX.get());
        let stopped = || clocks::that_stop_log_time(members, log_time).filter(|_| is_held_back);
        clocks::behind_log_time(members, log_time).or_else(stopped)
    }

    /// One warning for all slow links, because all nodes need the settings for the slowest one.
    fn slow_link(&self, conditions: &BTreeMap<NodeId, NodeConditions>) -> Option<Warning> {
        slow_link(self.main().shared.backend.consensus.config()?, conditions)
    }
}

fn of_alarm(reporter: NodeId, LocalAlarm { kind, detail, subject }: &LocalAlarm) -> Warning {
    let (nodes, detail) = match subject {
        Subject::Own => (vec![reporter.0], format!("node {reporter} {detail}")),
        Subject::Link(other) => {
            (BTreeSet::from([reporter.0, other.0]).into_iter().collect(), format!("node {reporter} {detail}"))
        }
        Subject::Member(node) => (vec![node.0], format!("node {node} {detail}")),
        Subject::Cluster => (Vec::new(), detail.clone()),
    };
    // A newer node may report a kind that this version does not know.
    Warning { kind: kind.clone(), nodes, detail }
}

fn of_safety_nets(
    node: NodeId,
    NodeConditions { missing_key, timers, .. }: &NodeConditions,
) -> impl Iterator<Item = Warning> {
    let missing = missing_key.as_ref().map(|key| {
        format!(
            "node {node} lacks the master key {key}, and can neither read nor write secrets. Add it to the file of \
             secrets.keyFile, and send SIGHUP. If the key is lost, see `confman secrets reset --help`"
        )
    });
    let failed = named(&timers.failed).map(|ids| {
        format!(
            "the timers of these changes have failed: {ids}. `confman change show` says why. Any step, \
             also a comment, ends this warning"
        )
    });
    let all = [(AlarmName::MasterKeyMissing, missing), (AlarmName::ChangeFailed, failed)];
    all.into_iter().filter_map(move |(kind, detail)| Some(Warning::new(kind, [node.0], detail?)))
}

/// Whether a group has a leader, and all voters that follow it make no progress.
fn stands_still(group: &GroupView, conditions: &BTreeMap<NodeId, NodeConditions>) -> bool {
    let is_stalled =
        |node: &NodeId| conditions.get(node).is_some_and(|conditions| conditions.stalled.contains_key(&group.group));
    group.leader.as_ref().is_some_and(is_stalled) && group.voters.difference(&group.down).all(is_stalled)
}

fn no_progress_anywhere(group: &GroupView) -> Warning {
    let detail = format!(
        "group {} has a leader, but makes no progress. Repair what the other alarms name, and check the disks of its \
         voters and the network between them",
        group.group
    );
    Warning::new(AlarmName::NoProgress, [], detail)
}

/// A node is not to blame if its group has no leader, or stands still.
fn no_progress(node: NodeId, conditions: &BTreeMap<NodeId, NodeConditions>, groups: &[GroupView]) -> Option<Warning> {
    let works = |group: &GroupView| group.leader.is_some() && !stands_still(group, conditions);
    let counts = |group: &&GroupView| works(group) && (group.voters.contains(&node) || group.learners.contains(&node));
    let stalled =
        groups.iter().filter(counts).filter_map(|group| conditions[&node].stalled.get_key_value(&group.group));
    let seconds = stalled.clone().map(|(_, age)| age.as_secs()).max()?;
    let names: Vec<_> = stalled.map(|(group, _)| format!("group {group}")).collect();
    let place = if groups.len() > 1 { format!(" in {}", names.join(", ")) } else { String::new() };
    let lacks_space = conditions[&node].has_any(&[AlarmName::DiskFull, AlarmName::DiskTight]);
    let advice = if lacks_space {
        "Its disk lacks space: free that first"
    } else {
        "Check its disk, and its link to the leader, also with large packets (MTU)"
    };
    let has_data = seconds < AGE_WITHOUT_DATA.get().as_secs();
    let data = if has_data { format!("its data may be {seconds} s old") } else { "it has no data yet".to_owned() };
    let detail = format!("node {node} makes no progress{place}, and {data}. {advice}");
    Some(Warning::new(AlarmName::NoProgress, [node.0], detail))
}

fn slow_link(config: &RaftConfig, conditions: &BTreeMap<NodeId, NodeConditions>) -> Option<Warning> {
    let mut links = BTreeMap::new();
    for (node, conditions) in conditions {
        links.extend(conditions.slow_links.iter().map(|(other, time)| ([node.min(other).0, node.max(other).0], *time)));
    }
    let advice = config.for_round_trip(*links.values().max()?);
    let each =
        links.iter().map(|([one, other], time)| format!("{} ms between nodes {one} and {other}", time.as_millis()));
    let detail = format!(
        "the round trip is {}, which is too long for the election timeouts. Repair the network, or set \
         raft.electionTimeoutMin = {:?} and raft.electionTimeoutMax = {:?} on all nodes",
        each.collect::<Vec<_>>().join(", "),
        format_duration(advice.election_timeout_min),
        format_duration(advice.election_timeout_max)
    );
    let nodes: BTreeSet<_> = links.into_keys().flatten().collect();
    Some(Warning::new(AlarmName::SlowLink, nodes.into_iter().collect::<Vec<_>>(), detail))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_links_are_named_once_with_settings_for_the_slowest() {
        let ms = Duration::from_millis;
        let config = RaftConfig {
            heartbeat: ms(50),
            election_timeout_min: ms(400),
            election_timeout_max: ms(600),
            append_entries_max: 1,
            log_entries_kept: 1,
        };
        let to =
            |node, time| NodeConditions { slow_links: [(NodeId(node), ms(time))].into(), ..NodeConditions::default() };
        assert_eq!(postcard::to_vec(&to(3, 2_000)).unwrap(), [1, 3, 2, 0, 0, 0, 0, 0]);
        assert_eq!(slow_link(&config, &[(NodeId(1), NodeConditions::default())].into()), None);
        let conditions = [(NodeId(1), to(3, 301)), (NodeId(2), to(3, 420)), (NodeId(3), to(1, 302))].into();
        let Warning { nodes, detail, .. } = slow_link(&config, &conditions).unwrap();
        assert_eq!(nodes, [1, 2, 3]);
        assert!(detail.contains("is 302 ms between nodes 1 and 3, 420 ms between nodes 2 and 3, which"), "{detail}");
        assert!(detail.contains(r#"Min = "900ms" and raft.electionTimeoutMax = "1350ms""#), "{detail}");
    }
}
