//! The last report of each process that polls this node. Reports are never stored or replicated.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{CensusQuery, Followed, InstanceKey};
use crate::base::limits::limits;
use crate::base::{LogId, Monotonic};
use crate::model::InstanceId;
use crate::wire::InstanceStatus;

limits! {
    /// An older report does not show that its instance runs.
    FRESH_FOR: Duration = Duration::from_secs(30);
    KEPT_FOR: Duration = Duration::from_secs(10 * 60);
    EXPIRY_INTERVAL: Duration = Duration::from_secs(5);
    /// The memory for all reports, and for those of one principal. A usual report counts about 1 kB.
    BYTES_MAX: usize = 256 << 20;
    PRINCIPAL_BYTES_MAX: usize = 64 << 20;
}

/// What a process says about itself. It is sent between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Report {
    pub followed: Followed,
    pub sequence: u64,
    pub labels: Vec<(String, String)>,
    pub seen: Option<String>,
    pub applied: Option<Running>,
    pub rejected: Option<Rejected>,
    pub end: Option<End>,
    /// The time from its arrival to the census.
    pub age: Duration,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Running {
    pub tag: String,
    pub revision: Option<LogId>,
    pub rollout: Option<LogId>,
    pub time: Duration,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Rejected {
    pub tag: String,
    pub rollout: Option<LogId>,
    pub key: Option<String>,
    pub error: String,
}

/// How a process has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum End {
    Goodbye,
    Crash,
}

/// An instance, and one of its processes.
pub(super) type ProcessKey = (InstanceKey, String);

#[derive(Default)]
pub(in crate::api) struct Inventory(Mutex<Shelves>);

#[derive(Default)]
struct Shelves {
    /// Each with its arrival.
    reports: BTreeMap<ProcessKey, (Report, Monotonic)>,
    bytes: usize,
    bytes_by_principal: BTreeMap<String, usize>,
    dropped: u64,
    expired_at: Monotonic,
}

impl Report {
    pub fn is_fresh(&self) -> bool {
        self.age <= FRESH_FOR.get()
    }

    /// Whether its process probably still runs.
    pub fn is_alive(&self) -> bool {
        self.is_fresh() && self.end.is_none()
    }

    /// Whether its crash still counts. Values that it has never run do not become good while it stays dead.
    pub fn has_crashed(&self) -> bool {
        let has_run = |tag: &String| self.applied.as_ref().is_some_and(|it| it.tag == *tag);
        self.end == Some(End::Crash) && (self.is_fresh() || self.rejected.as_ref().is_some_and(|it| !has_run(&it.tag)))
    }

    /// An estimate of its memory.
    fn bytes(&self, ((namespace, InstanceId { name, principal }), process): &ProcessKey) -> usize {
        let labels = self.labels.iter().flat_map(|(name, value)| [name, value]);
        let rejected = self.rejected.iter().flat_map(|it| [&it.tag, &it.error].into_iter().chain(&it.key));
        let tags = self.seen.iter().chain(self.applied.iter().map(|it| &it.tag));
        let texts =
            [name, principal, process, &self.followed.prefix].into_iter().chain(labels).chain(rejected).chain(tags);
        let fixed = size_of::<(ProcessKey, Report)>() + namespace.as_str().len();
        2 * fixed + texts.map(|text| text.len() + size_of::<String>()).sum::<usize>()
    }
}

impl Shelves {
    fn of_principal(&self, ((_, id), _): &ProcessKey) -> usize {
        self.bytes_by_principal.get(&id.principal).copied().unwrap_or_default()
    }

    /// Records that the size of a report has changed.
    fn resize(&mut self, key: &ProcessKey, before: usize, after: usize) {
        self.bytes = self.bytes + after - before;
        match self.of_principal(key) + after - before {
            _ if before == after => {}
            0 => drop(self.bytes_by_principal.remove(&key.0.1.principal)),
            bytes => drop(self.bytes_by_principal.insert(key.0.1.principal.clone(), bytes)),
        }
    }

    fn remove(&mut self, key: &ProcessKey) {
        if let Some((report, _)) = self.reports.remove(key) {
            self.resize(key, report.bytes(key), 0);
        }
    }

    /// Whether this many more bytes stay within a part of both limits.
    fn has_room(&self, key: &ProcessKey, bytes: usize, percent: usize) -> bool {
        self.bytes + bytes <= BYTES_MAX.get() / 100 * percent
            && self.of_principal(key) + bytes <= PRINCIPAL_BYTES_MAX.get() / 100 * percent
    }
}

impl Inventory {
    fn shelves(&self) -> MutexGuard<'_, Shelves> {
        self.0.lock().expect("no holder of this lock can panic")
    }

    /// Keeps a report, unless it was overtaken or exceeds a limit.
    pub fn add(&self, key: ProcessKey, report: Report, now: Monotonic) {
        let mut shelves = self.shelves();
        let (before, after) = match shelves.reports.get(&key) {
            Some((known, _)) if known.sequence > report.sequence => return,
            known => (known.map_or(0, |(known, _)| known.bytes(&key)), report.bytes(&key)),
        };
        // New processes must leave room for the rejections of the known ones.
        if !shelves.has_room(&key, after.saturating_sub(before), if before == 0 { 90 } else { 100 }) {
            shelves.dropped += 1;
            // The old report must not go on vouching for the process.
            return shelves.remove(&key);
        }
        shelves.resize(&key, before, after);
        shelves.reports.insert(key, (report, now));
    }

    pub fn remove(&self, key: &ProcessKey) {
        self.shelves().remove(key);
    }

    /// Near a limit, only fresh reports stay.
    pub(super) fn expire(&self, now: Monotonic) {
        let mut shelves = self.shelves();
        if now.since(shelves.expired_at) < EXPIRY_INTERVAL.get() {
            return;
        }
        shelves.expired_at = now;
        let is_old = |key, age| age > KEPT_FOR.get() || (age > FRESH_FOR.get() && !shelves.has_room(key, 0, 80));
        let old = shelves.reports.iter().filter(|(key, (_, at))| is_old(key, now.since(*at)));
        Vec::from_iter(old.map(|(key, _)| key.clone())).iter().for_each(|key| shelves.remove(key));
    }

    pub(super) fn select(&self, query: &CensusQuery, now: Monotonic) -> Vec<(ProcessKey, Report)> {
        let (shelves, mut found, mut instances) = (self.shelves(), Vec::<(ProcessKey, Report)>::new(), 0);
        for namespace in &query.namespaces {
            let first = Some((namespace.clone(), InstanceId::default())).max(query.after.clone());
            let later = first.into_iter().flat_map(|first| shelves.reports.range((first, String::new())..));
            for (key, (report, at)) in later.take_while(|(key, _)| key.0.0 == *namespace) {
                if Some(&key.0) == query.after.as_ref() {
                    continue;
                }
                instances += usize::from(found.last().is_none_or(|(last, _)| last.0 != key.0));
                if instances > query.limit {
                    return found;
                }
                found.push((key.clone(), Report { age: now.since(*at), ..report.clone() }));
            }
        }
        found
    }

    /// The fresh processes by what they make of their last response, and the number of dropped reports.
    pub(super) fn counts(&self, now: Monotonic) -> (BTreeMap<InstanceStatus, usize>, u64) {
        use InstanceStatus::{Current, Outdated, Rejected};
        let (shelves, mut counts) = (self.shelves(), BTreeMap::from([(Current, 0), (Outdated, 0), (Rejected, 0)]));
        for (report, _) in shelves.reports.values().filter(|(_, at)| now.since(*at) <= FRESH_FOR.get()) {
            let is_seen = |tag: &String| report.seen.as_ref() == Some(tag);
            let status = match report.end {
                None | Some(End::Crash) if report.rejected.as_ref().is_some_and(|it| is_seen(&it.tag)) => Rejected,
                None if report.applied.as_ref().is_some_and(|it| is_seen(&it.tag)) => Current,
                None => Outdated,
                Some(_) => continue,
            };
            *counts.entry(status).or_default() += 1;
        }
        (counts, shelves.dropped)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Namespace;

    fn at(seconds: u64) -> Monotonic {
        Monotonic(Duration::from_secs(seconds))
    }

    fn add(inventory: &Inventory, (principal, name, process): (&str, &str, &str), sequence: u64, prefix_bytes: usize) {
        let namespace = Namespace::parse("shop").unwrap();
        let id = InstanceId { name: name.to_owned(), principal: principal.to_owned() };
        let followed = Followed {
            namespace: namespace.clone(),
            prefix: "x".repeat(prefix_bytes),
            is_effective: true,
            resolves: false,
        };
        let (labels, seen, applied, rejected, end, age) = Default::default();
        let report = Report { followed, sequence, labels, seen, applied, rejected, end, age };
        inventory.add(((namespace, id), process.to_owned()), report, at(0));
    }

    fn select(inventory: &Inventory, after: Option<InstanceKey>, limit: usize) -> Vec<(ProcessKey, Report)> {
        inventory.select(&CensusQuery { namespaces: [Namespace::parse("shop").unwrap()].into(), after, limit }, at(0))
    }

    #[test]
    fn a_late_report_does_not_replace_a_newer_one_and_pages_keep_processes_together() {
        let inventory = Inventory::default();
        for (name, process, sequence) in [("a", "1", 5), ("a", "1", 4), ("a", "2", 6), ("b", "1", 7), ("c", "1", 8)] {
            add(&inventory, ("shop", name, process), sequence, 0);
        }
        let first = select(&inventory, None, 1);
        let second = select(&inventory, Some(first[0].0.0.clone()), 1);
        assert_eq!(
            [first, second].map(|page| Vec::from_iter(page.iter().map(|it| it.1.sequence))),
            [vec![5, 6], vec![7]]
        );
    }

    #[test]
    fn a_principal_at_its_limit_leaves_room_for_others_and_loses_its_silent_reports_first() {
        let inventory = Inventory::default();
        (0..70).for_each(|n| add(&inventory, ("noisy", "a", &n.to_string()), 1, 1 << 20));
        add(&inventory, ("quiet", "a", "1"), 1, 1 << 20);
        assert_eq!((select(&inventory, None, 9).len(), inventory.counts(at(0)).1), (58, 13));
        inventory.expire(at(31));
        assert_eq!(select(&inventory, None, 9).len(), 1);
        inventory.expire(at(601));
        let shelves = inventory.shelves();
        assert_eq!((shelves.reports.len(), shelves.bytes, shelves.bytes_by_principal.len()), (0, 0, 0));
    }
}
