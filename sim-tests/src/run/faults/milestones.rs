//! Tells from the reports of the nodes whether a milestone has passed.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::{GroupId, Level, LogId};

use crate::cluster::Cluster;
use crate::cluster::leaders::{claims, head, newest_registry, replicas, voters};
use crate::schedule::Milestone;

/// The state of the cluster at the start of a fault.
pub(super) struct Baseline {
    level: Option<Level>,
    /// The last applied entry of each group.
    heads: BTreeMap<GroupId, LogId>,
    /// The voters of the groups other than group 0.
    voters: BTreeMap<GroupId, BTreeSet<u64>>,
}

impl Baseline {
    pub fn of(cluster: &Cluster) -> Baseline {
        let registry = newest_registry(cluster);
        Baseline {
            level: cluster.observe().into_iter().map(|(_, seen)| seen.level).max(),
            heads: registry.ids().map(|group| (group, head(cluster, group))).collect(),
            voters: registry.groups.keys().map(|group| (*group, voters(cluster, *group))).collect(),
        }
    }

    /// A snapshot is the matter of one node, so it never passes the cluster.
    pub fn has_passed(&self, cluster: &Cluster, milestone: Milestone) -> bool {
        let now = Baseline::of(cluster);
        match milestone {
            Milestone::Split => now.voters.len() > self.voters.len(),
            Milestone::Move => {
                // A new group begins with the voters of group 0.
                let first = voters(cluster, GroupId::MAIN);
                now.voters.iter().any(|(group, voters)| voters != self.voters.get(group).unwrap_or(&first))
            }
            Milestone::Level => now.level > self.level,
            Milestone::Floor => self.heads.iter().any(|(group, head)| floor(cluster, *group) > Some(head.index.0)),
            Milestone::Snapshot => false,
        }
    }
}

/// What the leader of a group has for a node that lags.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Supply {
    /// No snapshot that is newer than the log of the node, or no other node leads.
    Entries,
    /// Such a snapshot, and still the entries that the node lacks.
    Both,
    Snapshot,
}

impl Supply {
    pub fn of(cluster: &Cluster, group: GroupId, node: u64) -> Supply {
        let reports = replicas(cluster, group);
        let leader = claims(cluster, group).and_then(|(_, leader)| reports.get(&leader));
        let Some((leader, own)) = leader.zip(reports.get(&node)) else { return Supply::Entries };
        let is_newer = |id: Option<LogId>| id.is_some_and(|id| id.term > own.term || Some(id.index) > own.last_log);
        match (is_newer(leader.snapshot), is_newer(leader.purged)) {
            (_, true) => Supply::Snapshot,
            (true, false) => Supply::Both,
            (false, false) => Supply::Entries,
        }
    }
}

/// The highest index of the floor of a group on any node.
fn floor(cluster: &Cluster, group: GroupId) -> Option<u64> {
    let floor_on = |node| Some(cluster.node(node)?.1.history(group, u64::MAX)?.floor?.index.0);
    cluster.world().nodes().into_iter().filter_map(floor_on).max()
}
