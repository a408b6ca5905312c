//! What each replica has applied at each time, and when it could work.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use confman_core::base::{GroupId, LogId};

/// A replica that has not reported for this time has ended, or has a fault.
pub(super) const REPORTS_WITHIN: Duration = Duration::from_millis(25);

/// The reports of all replicas that could work.
#[derive(Default)]
pub struct Replicas(BTreeMap<(GroupId, u64), Vec<Stretch>>);

/// A report of a replica.
#[derive(Default, PartialEq, Eq)]
pub struct Progress {
    pub applied: LogId,
    pub leads: Option<Leadership>,
    /// Whether it has no contact to a leader. Never in group 0.
    pub is_cut_off: bool,
    /// The time that reads of its node have waited for its stores.
    pub read_for: Duration,
    /// The time in which the disk of its node was busy.
    pub busy_for: Duration,
}

/// The term of a leader.
#[derive(Clone, PartialEq, Eq)]
pub struct Leadership {
    pub term: u64,
    /// Empty while they change.
    pub voters: BTreeSet<u64>,
}

/// A time in which a replica could work without a break.
pub(super) struct Stretch {
    /// Each report that differs from the one before, with its time.
    reports: Vec<(Duration, Progress)>,
    until: Duration,
}

impl Replicas {
    /// Adds the report of a replica that can work.
    pub fn observe(&mut self, at: Duration, node: u64, now: Progress) {
        let all = self.0.entry((now.applied.group(), node)).or_default();
        let Some(stretch) = all.last_mut().filter(|it| at <= it.until + REPORTS_WITHIN) else {
            return all.push(Stretch { reports: vec![(at, now)], until: at });
        };
        if *stretch.at(at) != now {
            stretch.reports.push((at, now));
        }
        stretch.until = at;
    }

    /// `None` if the node has no replica at this time, or that cannot work.
    pub(super) fn of(&self, node: u64, group: GroupId, at: Duration) -> Option<&Stretch> {
        let all = self.0.get(&(group, node))?;
        all.iter().rfind(|it| it.began() <= at).filter(|it| at <= it.until + REPORTS_WITHIN)
    }

    /// The leader of the highest term at this time.
    pub(super) fn leader(&self, group: GroupId, at: Duration) -> Option<(u64, &Stretch, &Leadership)> {
        let all = self.0.range((group, 0)..=(group, u64::MAX)).filter_map(|((_, node), _)| {
            let stretch = self.of(*node, group, at)?;
            Some((*node, stretch, stretch.at(at).leads.as_ref()?))
        });
        all.max_by_key(|(.., leadership)| leadership.term)
    }
}

impl Stretch {
    pub fn began(&self) -> Duration {
        self.reports[0].0
    }

    /// The last report at a time, or else the first one.
    pub fn at(&self, time: Duration) -> &Progress {
        &self.reports[self.reports.partition_point(|(at, _)| *at <= time).saturating_sub(1)].1
    }

    /// Whether the replica was cut off at any time of this range.
    pub fn was_cut_off(&self, during: Range<Duration>) -> bool {
        self.at(during.start).is_cut_off || self.reports.iter().any(|(at, it)| it.is_cut_off && during.contains(at))
    }

    /// The time of the first report with this log index.
    pub fn reached(&self, index: u64) -> Option<Duration> {
        Some(self.reports.get(self.reports.partition_point(|(_, it)| it.applied.index.0 < index))?.0)
    }
}
