//! The reports of all nodes, merged by instance and process.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::report::{InstanceKey, ProcessKey, Rejected, Report};
use crate::base::{LogId, NodeId};

/// The reports that one node has for a query. It is sent between nodes.
#[derive(Serialize, Deserialize)]
pub(crate) struct NodeReports {
    /// How long the node has taken reports.
    pub uptime: Duration,
    pub reports: Vec<(ProcessKey, Report)>,
}

#[derive(Default)]
pub(super) struct CollectedReports {
    pub instances: BTreeMap<InstanceKey, Processes>,
    pub unreachable: BTreeSet<NodeId>,
    /// The shortest uptime of the nodes that have responded.
    pub uptime_min: Duration,
}

/// The last report of each process of an instance.
#[derive(Default)]
pub(super) struct Processes {
    by_process: BTreeMap<String, Report>,
}

impl CollectedReports {
    /// Merges the responses of the nodes, and keeps the first `limit` instances. `None` stands for no response.
    pub fn merge(responses: Vec<(NodeId, Option<NodeReports>)>, limit: usize) -> CollectedReports {
        let mut collected = CollectedReports { uptime_min: Duration::MAX, ..CollectedReports::default() };
        for (node, response) in responses {
            let Some(response) = response else {
                collected.unreachable.insert(node);
                continue;
            };
            collected.uptime_min = collected.uptime_min.min(response.uptime);
            for (key, report) in response.reports {
                collected.instances.entry(key.instance).or_default().add(key.process, report);
            }
        }
        while collected.instances.len() > limit {
            collected.instances.pop_last();
        }
        collected
    }

    /// The processes of an instance. An unknown instance has none.
    pub fn processes(&self, key: &InstanceKey) -> &Processes {
        static NONE: Processes = Processes { by_process: BTreeMap::new() };
        self.instances.get(key).unwrap_or(&NONE)
    }
}

impl Processes {
    /// A process may have polled several nodes. Its highest sequence number wins, and then the latest arrival.
    pub fn add(&mut self, process: String, report: Report) {
        let is_overtaken = |old: &Report| old.sequence.cmp(&report.sequence).then(report.age.cmp(&old.age)).is_lt();
        if self.by_process.get(&process).is_none_or(is_overtaken) {
            self.by_process.insert(process, report);
        }
    }

    pub fn reports(&self) -> impl Iterator<Item = &Report> {
        self.by_process.values()
    }

    pub fn newest(&self) -> Option<&Report> {
        self.reports().min_by_key(|report| report.age)
    }

    pub fn alive(&self) -> impl Iterator<Item = &Report> {
        self.reports().filter(|report| report.is_alive())
    }

    /// Whether the newest report has all these labels.
    pub fn have_labels(&self, wanted: &BTreeMap<String, String>) -> bool {
        let own = self.newest().map_or(&[][..], |report| &report.labels);
        wanted.iter().all(|label| own.iter().any(|(name, value)| (name, value) == label))
    }

    /// Whether the last process has said goodbye.
    pub fn have_left(&self) -> bool {
        self.alive().next().is_none() && self.newest().is_some_and(Report::is_goodbye)
    }

    /// The rejection of an overlay. It counts even if its process has ended or is silent.
    pub fn rejection_of(&self, rollout: LogId) -> Option<&Rejected> {
        self.reports().filter_map(|report| report.rejected.as_ref()).find(|rejected| rejected.rollout == Some(rollout))
    }
}
