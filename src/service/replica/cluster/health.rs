//! Slow links, members without progress, failed timers, missing master keys and other troubles: what each node knows of
//! them, and the warnings for operators.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_consensus::raft::{Staleness, Timing};
use confman_core::base::limits::limits;
use confman_core::base::{AlarmName, GroupId, NodeId};
use confman_core::config::{RaftConfig, format_duration};
use confman_core::metrics::{Subject, Trouble};
use confman_core::wire::Warning;
use serde::{Deserialize, Serialize};

use super::timers::{named, overdue_trouble};
use super::{MemberView, clocks};
use crate::replica::{ApiHandle, GroupView};

limits! {
    /// A link counts as full for this long after a long transfer. Other frames can then be this late.
    FULL_LINK_DELAY: Duration = Duration::from_secs(2);
    /// A replica without entries counts its age from 1970.
    AGE_WITHOUT_DATA: Duration = Duration::from_hours(50 * 365 * 24);
}

/// A part of the report of a node. It is sent between nodes, so the order of fields is fixed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Health {
    /// The round trips to other voters that are too long for the settings of this node.
    pub slow_links: BTreeMap<NodeId, Duration>,
    /// The ages of its replicas that make no progress.
    pub stalled: BTreeMap<GroupId, Duration>,
    /// The master key of the cluster, if this node lacks it.
    pub missing_key: Option<String>,
    /// In the groups that it leads.
    pub timers: TimerTrouble,
    /// Sent after the other fields.
    #[serde(skip)]
    pub troubles: Vec<Trouble>,
}

/// The ids of the change requests that need a person.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimerTrouble {
    /// Their timer has ended without its effect.
    pub failed: BTreeSet<String>,
    /// Their time has passed, and they still wait.
    pub overdue: BTreeSet<String>,
}

impl Health {
    pub(super) fn has_any(&self, names: &[AlarmName]) -> bool {
        self.troubles.iter().any(|trouble| names.iter().any(|name| trouble.kind == *name))
    }
}

impl ApiHandle {
    /// The extra time that a frame to a node may need now. Zero unless a transfer fills the link.
    pub(super) fn congestion(&self, node: NodeId) -> Duration {
        let last = self.shared.backend.peers.last_transfer(node);
        let now = self.shared.host.clock.now();
        last.filter(|at| now.since(*at) < FULL_LINK_DELAY.get()).map_or(Duration::ZERO, |_| FULL_LINK_DELAY.get())
    }

    pub(crate) fn health(&self) -> Health {
        let replicas = Vec::from_iter(self.all_replicas());
        let own = self.identity().node;
        let limit = self.shared.backend.consensus.config().map_or(Duration::MAX, RaftConfig::round_trip_max);
        // No timeout depends on the distance of a learner.
        let votes_with = |node| replicas.iter().map(ApiHandle::members).any(|it| it.is_voter(own) && it.is_voter(node));
        let mut slow_links = self.shared.backend.peers.round_trips();
        slow_links
            .retain(|node, round_trip| *round_trip > limit && votes_with(*node) && self.congestion(*node).is_zero());
        let ages = replicas.iter().map(|replica| (replica.identity().group, replica.age()));
        let stalled = ages.filter(|(_, age)| age.staleness == Staleness::Stalled);
        let mut failed = BTreeSet::new();
        let mut overdue = BTreeMap::new();
        for replica in &replicas {
            let status = replica.timer_status();
            failed.extend(status.failed.clone());
            overdue.extend(status.overdue_timers.clone());
            overdue.extend(status.overdue_rollouts.clone());
        }
        let missing_key = self.vault().missing_key();
        let stalled = stalled.map(|(group, age)| (group, age.time)).collect();
        let mut troubles = self.shared.checks.run();
        troubles.extend(overdue_trouble(&overdue));
        let timers = TimerTrouble { failed, overdue: overdue.into_keys().collect() };
        Health { slow_links, stalled, missing_key, timers, troubles }
    }

    /// The warnings of `GET /api/v1/cluster` that follow from the reports of the members.
    pub fn warnings(
        &self,
        members: &[MemberView],
        groups: &[GroupView],
        health: &BTreeMap<NodeId, Health>,
    ) -> Vec<Warning> {
        let mut warnings = Vec::from_iter(self.log_time_ahead(members));
        for (node, health) in health {
            let mut reported: Vec<_> = health.troubles.iter().map(|trouble| of_trouble(*node, trouble)).collect();
            // Both ends report a link, and a node may have been removed since.
            reported.retain(|new| !warnings.iter().any(|known| known.kind == new.kind && known.nodes == new.nodes));
            reported.retain(|new| new.nodes.iter().all(|node| members.iter().any(|member| member.node.0 == *node)));
            warnings.extend(reported);
        }
        warnings.extend(self.slow_link(health));
        warnings.extend(health.keys().filter_map(|node| no_progress(*node, health, groups)));
        warnings.extend(groups.iter().filter(|group| stands_still(group, health)).map(no_progress_anywhere));
        warnings.extend(health.iter().flat_map(|(node, health)| of_safety_nets(*node, health)));
        warnings
    }

    /// The troubles and slow links of this node, and on the leader also the warning about log time.
    pub(crate) fn own_warnings(&self) -> Vec<Warning> {
        let node = self.identity().node;
        let mut health = self.health();
        // It has a metric of its own, and this node has not caused it.
        health.troubles.retain(|trouble| trouble.kind != AlarmName::ChangeOverdue);
        let mut warnings: Vec<_> = health.troubles.iter().map(|trouble| of_trouble(node, trouble)).collect();
        warnings.extend(self.slow_link(&[(node, health)].into()));
        warnings.extend(self.shared.log_time_ahead.lock().expect("no holder of this lock can panic").clone());
        warnings
    }

    pub(super) fn log_time_ahead(&self, members: &[MemberView]) -> Option<Warning> {
        let backend = &self.shared.backend;
        let log_time = backend.state.status().log_time.max(backend.peers.heard().get());
        let is_held_back = self.shared.host.clock.is_held_back(clocks::OFF_MAX.get());
        let stopped = || clocks::that_stop_log_time(members, log_time).filter(|_| is_held_back);
        clocks::behind_log_time(members, log_time).or_else(stopped)
    }

    /// One warning for all slow links, because all nodes need the settings for the slowest one.
    fn slow_link(&self, health: &BTreeMap<NodeId, Health>) -> Option<Warning> {
        slow_link(self.shared.backend.consensus.config()?, health)
    }
}

fn of_trouble(reporter: NodeId, Trouble { kind, detail, subject }: &Trouble) -> Warning {
    let (nodes, detail) = match subject {
        Subject::Own => (vec![reporter.0], format!("node {reporter} {detail}")),
        Subject::Link(other) => {
            (Vec::from_iter(BTreeSet::from([reporter.0, other.0])), format!("node {reporter} {detail}"))
        }
        Subject::Member(node) => (vec![node.0], format!("node {node} {detail}")),
        Subject::Cluster => (Vec::new(), detail.clone()),
    };
    // A newer node may report a kind that this version does not know.
    Warning { kind: kind.clone(), nodes, detail }
}

fn of_safety_nets(node: NodeId, Health { missing_key, timers, .. }: &Health) -> impl Iterator<Item = Warning> {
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
fn stands_still(group: &GroupView, health: &BTreeMap<NodeId, Health>) -> bool {
    let is_stalled = |node: &NodeId| health.get(node).is_some_and(|health| health.stalled.contains_key(&group.group));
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
fn no_progress(node: NodeId, health: &BTreeMap<NodeId, Health>, groups: &[GroupView]) -> Option<Warning> {
    let works = |it: &GroupView| it.leader.is_some() && !stands_still(it, health);
    let counts = |it: &&GroupView| works(it) && (it.voters.contains(&node) || it.learners.contains(&node));
    let stalled = groups.iter().filter(counts).filter_map(|it| health[&node].stalled.get_key_value(&it.group));
    let seconds = stalled.clone().map(|(_, age)| age.as_secs()).max()?;
    let names = Vec::from_iter(stalled.map(|(group, _)| format!("group {group}")));
    let place = if groups.len() > 1 { format!(" in {}", names.join(", ")) } else { String::new() };
    let lacks_space = health[&node].has_any(&[AlarmName::DiskFull, AlarmName::DiskTight]);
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

fn slow_link(config: &RaftConfig, health: &BTreeMap<NodeId, Health>) -> Option<Warning> {
    let mut links = BTreeMap::new();
    for (node, health) in health {
        links.extend(health.slow_links.iter().map(|(other, time)| ([node.min(other).0, node.max(other).0], *time)));
    }
    let advice = config.for_round_trip(*links.values().max()?);
    let each =
        links.iter().map(|([one, other], time)| format!("{} ms between nodes {one} and {other}", time.as_millis()));
    let detail = format!(
        "the round trip is {}, which is too long for the election timeouts. Repair the network, or set \
         raft.electionTimeoutMin = {:?} and raft.electionTimeoutMax = {:?} on all nodes",
        Vec::from_iter(each).join(", "),
        format_duration(advice.election_timeout_min),
        format_duration(advice.election_timeout_max)
    );
    let nodes = Vec::from_iter(links.into_keys().flatten().collect::<BTreeSet<_>>());
    Some(Warning::new(AlarmName::SlowLink, nodes, detail))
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
        let to = |node, time| Health { slow_links: [(NodeId(node), ms(time))].into(), ..Health::default() };
        assert_eq!(postcard::to_vec(&to(3, 2_000)).unwrap(), [1, 3, 2, 0, 0, 0, 0, 0]);
        assert_eq!(slow_link(&config, &[(NodeId(1), Health::default())].into()), None);
        let health = [(NodeId(1), to(3, 301)), (NodeId(2), to(3, 420)), (NodeId(3), to(1, 302))].into();
        let Warning { nodes, detail, .. } = slow_link(&config, &health).unwrap();
        assert_eq!(nodes, [1, 2, 3]);
        assert!(detail.contains("is 302 ms between nodes 1 and 3, 420 ms between nodes 2 and 3, which"), "{detail}");
        assert!(detail.contains(r#"Min = "900ms" and raft.electionTimeoutMax = "1350ms""#), "{detail}");
    }
}
