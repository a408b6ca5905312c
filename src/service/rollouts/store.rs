//! The last report of each process that polls this node. Reports are never written to disk or replicated.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{LogId, Monotonic};
use confman_core::model::{Grants, InstanceId, Namespace};
use confman_core::wire::InstanceStatus;
use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::course::Course;
use super::followers::LastPoll;
use super::history::History;
use super::report::{End, FRESH_FOR, InstanceKey, ProcessKey, Report};

limits! {
    pub(super) KEPT_FOR: Duration = Duration::from_secs(10 * 60);
    EXPIRY_INTERVAL: Duration = Duration::from_secs(5);
    /// The memory for all reports, and for those of one principal. A usual report counts about 1.3 kB.
    BYTES_MAX: usize = 320 << 20;
    PRINCIPAL_BYTES_MAX: usize = 80 << 20;
}

/// Selects the first `limit` instances of some namespaces after a key. It is sent between nodes.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ReportQuery {
    pub namespaces: BTreeSet<Namespace>,
    pub after: Option<InstanceKey>,
    pub limit: usize,
}

/// A clone shares the memory of the original, and takes constant time.
#[derive(Clone, Default)]
pub(super) struct ReportStore {
    reports: OrdMap<ProcessKey, Stored>,
    /// The rollouts on whose overlay a process of `reports` has crashed.
    crashes: OrdMap<InstanceKey, LogId>,
    bytes: usize,
    bytes_by_principal: OrdMap<String, usize>,
    dropped: u64,
    expired_at: Monotonic,
}

#[derive(Clone)]
struct Stored {
    report: Report,
    arrived_at: Monotonic,
    /// The rights with which the process has polled.
    rights: Arc<Grants>,
}

pub(super) struct Counts {
    /// The processes with a fresh report, by what they have done with their last response.
    pub by_status: BTreeMap<InstanceStatus, usize>,
    pub failing_requests: usize,
    /// The number of reports that have exceeded a limit.
    pub dropped: u64,
}

impl ReportQuery {
    /// Selects all instances of the namespaces.
    pub(super) fn all(namespaces: BTreeSet<Namespace>) -> ReportQuery {
        ReportQuery { namespaces, after: None, limit: usize::MAX }
    }
}

impl ReportStore {
    /// Keeps a report, unless it was overtaken or exceeds a limit.
    pub fn add(&mut self, key: ProcessKey, mut report: Report, rights: Arc<Grants>, now: Monotonic) {
        let old = self.reports.get(&key);
        (report.history, report.course) = match old {
            Some(old) if old.report.sequence > report.sequence => return,
            Some(old) => {
                let elapsed = now.since(old.arrived_at);
                (History::extend(&old.report, &report, elapsed), Course::extend(&old.report, &report, elapsed))
            }
            None => (History::begin(&report), Course::begin(&report)),
        };
        let old_bytes = old.map_or(0, |old| estimate_bytes(&key, &old.report));
        let new_bytes = estimate_bytes(&key, &report);
        let principal = &key.instance.id.principal;
        // New processes must leave room for the rejections of the known ones.
        let usable_percent = if old_bytes == 0 { 90 } else { 100 };
        if self.has_room(principal, new_bytes.saturating_sub(old_bytes), usable_percent) {
            self.resize(principal, old_bytes, new_bytes);
            if let Some(rollout) = report.crashed_on() {
                self.crashes.insert(key.instance.clone(), rollout);
            }
            self.reports.insert(key, Stored { report, arrived_at: now, rights });
        } else {
            self.dropped += 1;
            // The old report must not go on vouching for the process.
            self.remove(&key);
        }
    }

    /// The last poll of each process of these namespaces.
    pub fn last_polls(&self, namespaces: BTreeSet<Namespace>, now: Monotonic) -> Vec<LastPoll> {
        let last_poll = |(key, report): (ProcessKey, Report)| {
            let rights = self.reports.get(&key)?.rights.clone();
            let is_running = report.end.is_none() && !report.has_vanished();
            Some(LastPoll { key, sequence: report.sequence, is_running, followed: report.followed, rights })
        };
        self.select(&ReportQuery::all(namespaces), now).into_iter().filter_map(last_poll).collect()
    }

    /// Records that a process gets an overlay. Returns false instead if its instance has crashed on that, so that the
    /// successor need not wait for the leader.
    pub fn give(&mut self, key: &ProcessKey, rollout: LogId) -> bool {
        if self.crashes.get(&key.instance) == Some(&rollout) {
            return false;
        }
        if let Some(stored) = self.reports.get_mut(key).filter(|stored| stored.report.end.is_none()) {
            stored.report.history.give(rollout);
        }
        true
    }

    pub fn remove(&mut self, key: &ProcessKey) {
        if let Some(old) = self.reports.remove(key) {
            if self.crashes.get(&key.instance).copied() == old.report.overlay() {
                self.crashes.remove(&key.instance);
            }
            self.resize(&key.instance.id.principal, estimate_bytes(key, &old.report), 0);
        }
    }

    /// Drops old reports. Near a limit, only fresh ones stay.
    pub fn expire(&mut self, now: Monotonic) {
        if now.since(self.expired_at) < EXPIRY_INTERVAL.get() {
            return;
        }
        self.expired_at = now;
        let mut expired = Vec::new();
        for (key, stored) in &self.reports {
            let age = now.since(stored.arrived_at);
            if age > KEPT_FOR.get() || (age > FRESH_FOR.get() && !self.has_room(&key.instance.id.principal, 0, 80)) {
                expired.push(key.clone());
            }
        }
        for key in &expired {
            self.remove(key);
        }
    }

    /// The reports of all processes of the selected instances, with their current age.
    pub fn select(&self, query: &ReportQuery, now: Monotonic) -> Vec<(ProcessKey, Report)> {
        let mut found = Vec::<(ProcessKey, Report)>::new();
        let mut instances = 0;
        for namespace in &query.namespaces {
            let mut first = InstanceKey { namespace: namespace.clone(), id: InstanceId::default() };
            if let Some(after) = &query.after {
                first = first.max(after.clone());
            }
            let start = ProcessKey { instance: first, process: String::new() };
            for (key, stored) in self.reports.range(start..) {
                if key.instance.namespace != *namespace {
                    break;
                }
                if Some(&key.instance) == query.after.as_ref() {
                    continue;
                }
                if found.last().is_none_or(|(last, _)| last.instance != key.instance) {
                    instances += 1;
                }
                if instances > query.limit {
                    return found;
                }
                found.push((key.clone(), Report { age: now.since(stored.arrived_at), ..stored.report.clone() }));
            }
        }
        found
    }

    /// The namespaces with the report of a rejection, a crash, failing requests, or keys that need a restart.
    pub fn suspects(&self) -> BTreeSet<Namespace> {
        let reports = self.reports.values().map(|stored| &stored.report);
        let failed = reports.filter(|report| {
            let fails = report.end == Some(End::Crash) || report.course.failing_requests().is_some();
            fails || report.rejected.is_some() || (report.end.is_none() && report.needs_restart())
        });
        failed.map(|report| report.followed.namespace.clone()).collect()
    }

    pub fn counts(&self, now: Monotonic) -> Counts {
        use InstanceStatus::{Current, Outdated, Rejected};
        let mut by_status = BTreeMap::from([(Current, 0), (Outdated, 0), (Rejected, 0)]);
        let fresh = || self.reports.values().filter(|stored| now.since(stored.arrived_at) <= FRESH_FOR.get());
        let fails_requests = |report: &Report| report.end.is_none() && report.course.failing_requests().is_some();
        let failing_requests = fresh().filter(|stored| fails_requests(&stored.report)).count();
        for status in fresh().filter_map(|stored| super::status::by_last_response(&stored.report)) {
            *by_status.entry(status).or_default() += 1;
        }
        Counts { by_status, failing_requests, dropped: self.dropped }
    }

    fn bytes_of(&self, principal: &str) -> usize {
        self.bytes_by_principal.get(principal).copied().unwrap_or_default()
    }

    /// Records that the size of a report has changed.
    fn resize(&mut self, principal: &str, old_bytes: usize, new_bytes: usize) {
        if old_bytes == new_bytes {
            return;
        }
        self.bytes = self.bytes + new_bytes - old_bytes;
        match self.bytes_of(principal) + new_bytes - old_bytes {
            0 => self.bytes_by_principal.remove(principal),
            bytes => self.bytes_by_principal.insert(principal.to_owned(), bytes),
        };
    }

    /// Whether this many more bytes stay within a part of both limits.
    fn has_room(&self, principal: &str, bytes: usize, percent: usize) -> bool {
        self.bytes + bytes <= BYTES_MAX.get() / 100 * percent
            && self.bytes_of(principal) + bytes <= PRINCIPAL_BYTES_MAX.get() / 100 * percent
    }

    /// Whether the store has no reports, and counts no memory.
    #[cfg(test)]
    pub fn is_empty(&self) -> bool {
        self.reports.is_empty() && self.bytes == 0 && self.bytes_by_principal.is_empty()
    }
}

/// An estimate of the memory that a stored report takes.
fn estimate_bytes(key: &ProcessKey, report: &Report) -> usize {
    let names = [&key.instance.id.name, &key.instance.id.principal, &key.process, &report.followed.prefix];
    let labels = report.labels.iter().flat_map(|(name, value)| [name, value]);
    let rejection =
        report.rejected.iter().flat_map(|rejected| [&rejected.tag, &rejected.error].into_iter().chain(&rejected.key));
    let tags = report.seen.iter().chain(report.applied.iter().map(|applied| &applied.tag));
    let texts = names.into_iter().chain(labels).chain(rejection).chain(tags).chain(&report.restart_keys);
    let fixed = size_of::<(ProcessKey, Report)>() + key.instance.namespace.as_str().len();
    2 * fixed + texts.map(|text| text.len() + size_of::<String>()).sum::<usize>()
}
