//! The reports of all nodes, merged by instance and process.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_core::base::{LogId, NodeId};
use serde::{Deserialize, Serialize};

use super::course::Course;
use super::history::{History, Requests};
use super::report::{Details, End, InstanceKey, ProcessKey, Rejected, Report};

/// The reports that one node has for a query. It is sent between nodes.
#[derive(Serialize, Deserialize)]
pub(crate) struct NodeReports {
    /// How long the node has taken reports.
    pub uptime: Duration,
    pub reports: Vec<(ProcessKey, Report)>,
}

/// [`NodeReports`] as they are sent. The fields that the encoding of a report skips follow in lists, with an item for each.
#[derive(Serialize, Deserialize)]
pub(crate) struct ReportsWithCourses {
    basic: NodeReports,
    details: Vec<(Details, History)>,
    courses: Vec<Course>,
    restart_keys: Vec<Vec<String>>,
}

impl From<NodeReports> for ReportsWithCourses {
    fn from(basic: NodeReports) -> ReportsWithCourses {
        let details = basic.reports.iter().map(|(_, report)| (report.details, report.history)).collect();
        let courses = basic.reports.iter().map(|(_, report)| report.course).collect();
        let restart_keys = basic.reports.iter().map(|(_, report)| report.restart_keys.clone()).collect();
        ReportsWithCourses { basic, details, courses, restart_keys }
    }
}

impl From<ReportsWithCourses> for NodeReports {
    fn from(ReportsWithCourses { mut basic, details, courses, restart_keys }: ReportsWithCourses) -> NodeReports {
        let rest = details.into_iter().zip(courses).zip(restart_keys);
        for ((_, report), (((details, history), course), keys)) in basic.reports.iter_mut().zip(rest) {
            report.details = details;
            report.history = history;
            report.course = course;
            report.restart_keys = keys;
        }
        basic
    }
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
    /// A node of the map has room for eleven values, and most instances have one process.
    by_process: BTreeMap<String, Box<Report>>,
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
    pub fn add(&mut self, process: String, mut report: Report) {
        let Some(known) = self.by_process.get_mut(&process) else {
            self.by_process.insert(process, Box::new(report));
            return;
        };
        if known.sequence.cmp(&report.sequence).then(report.age.cmp(&known.age)).is_lt() {
            std::mem::swap(&mut **known, &mut report);
        }
        known.history = History::merge(known, &report);
        known.course = Course::merge(known, &report);
    }

    pub fn named(&self) -> impl Iterator<Item = (&String, &Report)> {
        self.by_process.iter().map(|(process, report)| (process, &**report))
    }

    pub fn reports(&self) -> impl Iterator<Item = &Report> {
        self.by_process.values().map(|report| &**report)
    }

    pub fn running(&self) -> impl Iterator<Item = &Report> {
        self.reports().filter(|report| report.is_running())
    }

    /// How long ago the first known process started.
    pub fn started_ago(&self) -> Duration {
        self.reports().map(Report::started_ago).max().unwrap_or_default()
    }

    /// How long ago the last known process started.
    pub fn youngest_age(&self) -> Duration {
        self.reports().map(Report::started_ago).min().unwrap_or_default()
    }

    /// How long ago the first known process got an overlay.
    pub fn exposed_ago(&self, rollout: LogId) -> Option<Duration> {
        self.reports().filter(|report| report.overlay() == Some(rollout)).map(Report::exposed_ago).max()
    }

    /// The time since the last report, if no process runs any more.
    pub fn gone_for(&self) -> Option<Duration> {
        if self.running().next().is_some() { None } else { self.newest().map(|report| report.age) }
    }

    /// Whether the last process has ended without a report.
    pub fn have_vanished(&self) -> bool {
        self.running().next().is_none() && self.newest().is_some_and(Report::has_vanished)
    }

    /// Whether a supervisor starts one process after the other, and they crash on published values.
    pub fn keep_crashing(&self) -> bool {
        let crashes = || self.reports().filter(|report| report.end == Some(End::Crash) && report.rollout().is_none());
        crashes().count() > 1 && crashes().any(Report::is_fresh)
    }

    /// The recent requests on published values.
    pub fn past(&self) -> Requests {
        self.reports().map(|report| report.history.past).sum()
    }

    pub fn newest(&self) -> Option<&Report> {
        self.reports().min_by_key(|report| report.age)
    }

    pub fn alive(&self) -> impl Iterator<Item = &Report> {
        self.reports().filter(|report| report.is_alive())
    }

    /// The keys that its live processes run only after a restart.
    pub fn restart_keys(&self) -> impl Iterator<Item = &String> {
        self.alive().flat_map(|report| &report.restart_keys)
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
