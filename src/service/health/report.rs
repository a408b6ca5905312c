//! What a node says about itself.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use confman_consensus::raft::{Staleness, Timing};
use confman_core::base::limits::limits;
use confman_core::base::{AlarmName, GroupId, Level, LocalAlarm, NodeId, WallTime};
use confman_core::config::{HistoryConfig, RaftConfig, Unencrypted};
use serde::{Deserialize, Serialize};

use super::HealthHandle;
use super::timers::{Overdue, overdue_alarm};
use crate::replica::write::forward;
use crate::replica::{ApiHandle, GroupReport};

limits! {
    /// A link counts as full for this long after a long transfer. Other frames can then be this late.
    FULL_LINK_DELAY: Duration = Duration::from_secs(2);
}

/// The report of one node about itself. It is sent between nodes, so the order of fields is fixed, also in nested
/// types.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeReport {
    /// The version of the node.
    pub version: String,
    /// See [`HealthHandle::publish_key_set`].
    pub key_set: u64,
    /// The node's wall clock.
    pub clock: WallTime,
    /// The history limits in the node's settings.
    pub history: HistoryLimits,
    pub groups: Vec<GroupReport>,
    pub reads: Reads,
    pub unencrypted: Unencrypted,
}

/// The history limits in one node's settings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct HistoryLimits {
    pub retention_ms: u64,
    pub max_bytes: u64,
}

impl HistoryLimits {
    pub fn of(config: &HistoryConfig) -> HistoryLimits {
        let retention_ms = u64::try_from(config.retention.as_millis()).unwrap_or(u64::MAX);
        HistoryLimits { retention_ms, max_bytes: config.max_bytes }
    }

    pub fn retention(self) -> Duration {
        Duration::from_millis(self.retention_ms)
    }

    /// The larger value of each limit.
    pub fn max_of_each(self, other: HistoryLimits) -> HistoryLimits {
        HistoryLimits {
            retention_ms: self.retention_ms.max(other.retention_ms),
            max_bytes: self.max_bytes.max(other.max_bytes),
        }
    }
}

/// The formats that a node reports.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reads {
    /// The newest level that the node reads.
    pub newest: Level,
    /// How long it has been running.
    pub running_ms: u64,
}

/// A part of the report of a node. It is sent between nodes, so the order of fields is fixed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeConditions {
    /// The round trips to other voters that are too long for the settings of this node.
    pub slow_links: BTreeMap<NodeId, Duration>,
    /// The ages of its replicas that make no progress.
    pub stalled: BTreeMap<GroupId, Duration>,
    /// The master key of the cluster, if this node lacks it.
    pub missing_key: Option<String>,
    /// In the groups that it leads.
    pub timers: TimerConditions,
    /// Sent after the other fields.
    #[serde(skip)]
    pub alarms: Vec<LocalAlarm>,
}

/// The ids of the change requests that need a person.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimerConditions {
    /// Their timer has ended without its effect.
    pub failed: BTreeSet<String>,
    /// Their time has passed, and they still wait.
    pub overdue: BTreeSet<String>,
}

impl NodeConditions {
    pub(super) fn has_any(&self, names: &[AlarmName]) -> bool {
        self.alarms.iter().any(|alarm| names.iter().any(|name| alarm.kind == *name))
    }
}

impl HealthHandle {
    /// Handles a request for this node's report that another node has sent to one of its replicas.
    pub(crate) fn handle_status(&self, replica: &ApiHandle) -> Bytes {
        let (report, conditions) = self.status_of(replica);
        forward::encode(&(report, &conditions, &conditions.alarms))
    }

    /// The replica of group 0 reports for the whole node, and any other one only for its group.
    pub(super) fn status_of(&self, replica: &ApiHandle) -> (NodeReport, NodeConditions) {
        let (groups, conditions) = match replica.identity().group {
            GroupId::MAIN => (self.groups.replica_reports(), self.conditions()),
            _ => (vec![replica.report()], NodeConditions::default()),
        };
        let identity = self.main().identity();
        let clock = &self.host().clock;
        let running_ms = u64::try_from(clock.now().since(self.started).as_millis()).unwrap_or(u64::MAX);
        let report = NodeReport {
            version: identity.version.clone(),
            key_set: self.gauges.key_set.load(Ordering::Relaxed),
            clock: clock.uncorrected_wall(),
            history: self.options.history,
            groups,
            reads: Reads { newest: identity.newest_level, running_ms },
            unencrypted: identity.unencrypted,
        };
        (report, conditions)
    }

    pub(super) fn conditions(&self) -> NodeConditions {
        let view = self.view();
        let replicas = self.groups.all_replicas();
        let mut stalled = BTreeMap::new();
        let mut failed = BTreeSet::new();
        let mut overdue = Overdue::new();
        for replica in &replicas {
            let group = replica.identity().group;
            let age = replica.age();
            if age.staleness == Staleness::Stalled {
                stalled.insert(group, age.time);
            }
            if let Some(timers) = view.timers.get(&group) {
                failed.extend(timers.failed.clone());
                overdue.extend(timers.overdue.clone());
            }
            overdue.extend(view.overdue_rollouts.get(&group).cloned().unwrap_or_default());
        }
        let mut alarms = self.options.checks.run();
        alarms.extend(overdue_alarm(&overdue));
        NodeConditions {
            slow_links: self.slow_links(&replicas),
            stalled,
            missing_key: self.main().vault().missing_key(),
            timers: TimerConditions { failed, overdue: overdue.into_keys().collect() },
            alarms,
        }
    }

    fn slow_links(&self, replicas: &[ApiHandle]) -> BTreeMap<NodeId, Duration> {
        let own = self.main().identity().node;
        let backend = &self.main().shared.backend;
        let limit = backend.consensus.config().map_or(Duration::MAX, RaftConfig::round_trip_max);
        // No timeout depends on the distance of a learner.
        let votes_with =
            |node| replicas.iter().map(ApiHandle::members).any(|group| group.is_voter(own) && group.is_voter(node));
        let mut links = backend.peers.round_trips();
        links.retain(|node, round_trip| *round_trip > limit && votes_with(*node) && self.congestion(*node).is_zero());
        links
    }

    /// The extra time that a frame to a node may need now. Zero unless a transfer fills the link.
    pub(super) fn congestion(&self, node: NodeId) -> Duration {
        let last = self.main().shared.backend.peers.last_transfer(node);
        let now = self.host().clock.now();
        last.filter(|at| now.since(*at) < FULL_LINK_DELAY.get()).map_or(Duration::ZERO, |_| FULL_LINK_DELAY.get())
    }
}
