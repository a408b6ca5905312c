//! Slow links, members without progress, failed timers and missing master keys: what each node knows of them, and the
//! warnings for operators.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::api::latest::ApiHandle;
use crate::api::{GroupView, Staleness};
use crate::base::limits::limits;
use crate::base::{GroupId, NodeId};
use crate::config::{RaftConfig, format_duration};
use crate::wire::Warning;

limits! {
    /// A link counts as full for this long after a long transfer. Other frames can then be this late.
    FULL_LINK_DELAY: Duration = Duration::from_secs(2);
}

/// A part of the report of a node, since version 0.4.0. It is sent between nodes, so the order of fields is fixed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Health {
    /// The round trips to other voters that are too long for the settings of this node.
    pub slow_links: BTreeMap<NodeId, Duration>,
    /// The ages of its replicas that make no progress.
    pub stalled: BTreeMap<GroupId, Duration>,
    /// The master key of the cluster, if this node lacks it.
    pub missing_key: Option<String>,
    /// In the groups that it leads.
    pub timers: TimerTrouble,
}

/// The ids of the change requests that need a person.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TimerTrouble {
    /// Their timer has ended without its effect.
    pub failed: BTreeSet<String>,
    /// Their time has passed, and they still wait.
    pub overdue: BTreeSet<String>,
}

impl ApiHandle {
    /// Sets what this replica reports about the timers of its group.
    pub(crate) fn publish_timers(&self, trouble: TimerTrouble) {
        *self.shared.timers.lock().expect("no holder of this lock can panic") = trouble;
    }

    /// The extra time that a frame to a node may need now. Zero unless a transfer fills the link.
    pub(super) fn congestion(&self, node: NodeId) -> Duration {
        let (last, now) = (self.shared.backend.peers.last_transfer(node), self.shared.host.clock.now());
        last.filter(|at| now.since(*at) < FULL_LINK_DELAY.get()).map_or(Duration::ZERO, |_| FULL_LINK_DELAY.get())
    }

    pub(in crate::api) fn health(&self) -> Health {
        let (replicas, own) = (Vec::from_iter(self.all_replicas()), self.identity().node);
        let limit = self.shared.backend.consensus.config().map_or(Duration::MAX, RaftConfig::round_trip_max);
        // No timeout depends on the distance of a learner.
        let votes_with = |node| replicas.iter().map(ApiHandle::members).any(|it| it.is_voter(own) && it.is_voter(node));
        let mut slow_links = self.shared.backend.peers.round_trips();
        slow_links
            .retain(|node, round_trip| *round_trip > limit && votes_with(*node) && self.congestion(*node).is_zero());
        let ages = replicas.iter().map(|replica| (replica.identity().group, replica.age()));
        let stalled = ages.filter(|(_, age)| age.staleness == Staleness::Stalled);
        let mut timers = TimerTrouble::default();
        for replica in &replicas {
            let own = replica.shared.timers.lock().expect("no holder of this lock can panic").clone();
            timers.failed.extend(own.failed);
            timers.overdue.extend(own.overdue);
        }
        let missing_key = self.shared.vault.get().and_then(|vault| vault.missing_key());
        Health { slow_links, missing_key, timers, stalled: stalled.map(|(group, age)| (group, age.time)).collect() }
    }

    /// The warnings of `GET /api/v1/cluster`.
    pub(crate) fn warnings(&self, groups: &[GroupView], health: &BTreeMap<NodeId, Health>) -> Vec<Warning> {
        let lacking = groups.iter().filter(|group| group.lacks_majority());
        let mut warnings = Vec::from_iter(lacking.map(|group| no_majority(group, groups.len(), self.identity().node)));
        warnings.extend(self.slow_link(health));
        warnings.extend(health.iter().filter_map(|(node, health)| no_progress(*node, health, groups)));
        warnings.extend(health.iter().flat_map(|(node, health)| of_safety_nets(*node, health)));
        warnings
    }

    /// One warning for all slow links, because all nodes need the settings for the slowest one.
    pub(in crate::api) fn slow_link(&self, health: &BTreeMap<NodeId, Health>) -> Option<Warning> {
        slow_link(self.shared.backend.consensus.config()?, health)
    }
}

fn no_majority(GroupView { group, voters, down, .. }: &GroupView, groups: usize, node: NodeId) -> Warning {
    let writes = if groups > 1 { format!("writes to group {group}") } else { "writes".to_owned() };
    let (working, all) = (voters.len() - down.len(), voters.len());
    let detail = format!(
        "{writes} are impossible, because node {node} reaches only {working} of {all} voters and a majority is {}. \
         Start the others or repair the network; if they are lost, see `confman restore`",
        all / 2 + 1
    );
    Warning { kind: "no-majority".to_owned(), nodes: down.iter().map(|node| node.0).collect(), detail }
}

fn of_safety_nets(node: NodeId, Health { missing_key, timers, .. }: &Health) -> impl Iterator<Item = Warning> {
    let named = |ids: &BTreeSet<String>| {
        let first = ids.iter().take(10).map(String::as_str).chain((ids.len() > 10).then_some("..."));
        (!ids.is_empty()).then(|| Vec::from_iter(first).join(", "))
    };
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
    let overdue = named(&timers.overdue).map(|ids| {
        format!(
            "the time of these changes has passed, and they still wait: {ids}. Check the master key, the disk and the clock \
             of node {node}. After a restore, publish, confirm or revert them yourself"
        )
    });
    let all = [("master-key-missing", missing), ("change-failed", failed), ("change-overdue", overdue)];
    all.into_iter()
        .filter_map(move |(kind, detail)| Some(Warning { kind: kind.to_owned(), nodes: vec![node.0], detail: detail? }))
}

/// A group without a majority has its own warning.
fn no_progress(node: NodeId, health: &Health, groups: &[GroupView]) -> Option<Warning> {
    let counts = |it: &&GroupView| !it.lacks_majority() && (it.voters.contains(&node) || it.learners.contains(&node));
    let stalled = groups.iter().filter(counts).filter_map(|it| health.stalled.get_key_value(&it.group));
    let seconds = stalled.clone().map(|(_, age)| age.as_secs()).max()?;
    let names = Vec::from_iter(stalled.map(|(group, _)| format!("group {group}")));
    let place = if groups.len() > 1 { format!(" in {}", names.join(", ")) } else { String::new() };
    let detail = format!(
        "node {node} makes no progress{place}, and its data may be {seconds} s old. Check its disk, and its link to the \
         leader, also with large packets (MTU)"
    );
    Some(Warning { kind: "no-progress".to_owned(), nodes: vec![node.0], detail })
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
    let nodes = Vec::from_iter(BTreeSet::from_iter(links.into_keys().flatten()));
    Some(Warning { kind: "slow-link".to_owned(), nodes, detail })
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
        assert_eq!(postcard::to_stdvec(&to(3, 2_000)).unwrap(), [1, 3, 2, 0, 0, 0, 0, 0]);
        assert_eq!(slow_link(&config, &[(NodeId(1), Health::default())].into()), None);
        let health = [(NodeId(1), to(3, 301)), (NodeId(2), to(3, 420)), (NodeId(3), to(1, 302))].into();
        let Warning { nodes, detail, .. } = slow_link(&config, &health).unwrap();
        assert_eq!(nodes, [1, 2, 3]);
        assert!(detail.contains("is 302 ms between nodes 1 and 3, 420 ms between nodes 2 and 3, which"), "{detail}");
        assert!(detail.contains(r#"Min = "900ms" and raft.electionTimeoutMax = "1350ms""#), "{detail}");
    }
}
