//! What a node remembers of the earlier reports of a process.

use std::ops::{Add, AddAssign};
use std::time::Duration;

use confman_core::base::LogId;
use confman_core::base::limits::limits;
use serde::{Deserialize, Serialize};

use super::report::Report;
use super::sample::exceeds;

limits! {
    /// The weight of old requests in the past of a process halves at this interval, down to about this many requests.
    /// So a host that has run well for days, and is sick now, counts as sick (G6).
    PAST_HALF_LIFE: Duration = Duration::from_secs(120);
    pub(super) PAST_REQUESTS_MIN: u64 = 200;
    /// A process has recovered if it has failed clearly less for this long. Bursts with longer pauses fill fewer than
    /// three of five windows, so they need no past (G6).
    RECOVERY_TIME: Duration = Duration::from_secs(60);
}

/// Requests that an application has recorded. It is sent between nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Requests {
    pub ok: u64,
    pub failed: u64,
}

/// It is sent between nodes.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct History {
    /// The process had run for at least this long at its last report.
    pub lifetime: Duration,
    /// The last rollout whose overlay it got. A process can die of it before it has reported that.
    pub given: Option<LogId>,
    /// Its recent requests on published values.
    pub past: Requests,
    /// Its requests on the overlay of `given`.
    pub on_overlay: Requests,
    /// The end of `past`, since the last look for a recovery. Only the node of the report needs it.
    #[serde(skip)]
    pub latest: Requests,
}

impl History {
    /// The history of a process that is new to this node.
    pub(super) fn begin(report: &Report) -> History {
        let mut history = History { lifetime: report.lifetime(), given: report.rollout(), ..History::default() };
        if history.given.is_none() && !report.needs_restart() {
            history.past = report.details.requests;
            // These requests may be days old.
            while history.forget_half() {}
        }
        history
    }

    /// The history after a further report.
    pub(super) fn extend(old: &Report, new: &Report, elapsed: Duration) -> History {
        let mut history = old.history;
        history.lifetime = new.lifetime().max(old.lifetime().saturating_add(elapsed));
        let lifetime = history.lifetime;
        let is_due = |interval: Duration| {
            lifetime.as_secs() / interval.as_secs() > old.lifetime().as_secs() / interval.as_secs()
        };
        // A process reports new values at once, so it has served these requests with those of its previous report.
        let served = match old.needs_restart() {
            true => Requests::default(),
            false => new.details.requests.since(old.details.requests),
        };
        let served_with = if old.applied.is_some() { old.rollout() } else { new.rollout() };
        if let Some(rollout) = new.rollout().filter(|rollout| Some(*rollout) != old.rollout()) {
            history.give(rollout);
        }
        if served_with.is_none() {
            if is_due(PAST_HALF_LIFE.get()) {
                history.forget_half();
            }
            history.past += served;
            history.latest += served;
            if is_due(RECOVERY_TIME.get()) {
                history.forget_outage();
            }
        } else if served_with == history.given {
            history.on_overlay += served;
        }
        history
    }

    pub(super) fn give(&mut self, rollout: LogId) {
        if self.given != Some(rollout) {
            self.given = Some(rollout);
            self.on_overlay = Requests::default();
        }
    }

    /// The history of a report, with what another node knows from an earlier report of the same process.
    pub(super) fn merge(newer: &Report, older: &Report) -> History {
        let mut history = newer.history;
        history.lifetime = newer.lifetime().max(older.started_ago().saturating_sub(newer.age));
        // The last report of a process can reach a node that it has never polled.
        if newer.end.is_some() {
            history.given = history.given.or(older.history.given);
        }
        if history.past.total() == 0 {
            history.past = older.history.past;
        }
        if history.given == older.history.given && history.on_overlay.total() < older.history.on_overlay.total() {
            history.on_overlay = older.history.on_overlay;
        }
        history
    }

    /// An outage that is over would excuse a bad value, if there are no other instances to compare with (B7).
    fn forget_outage(&mut self) {
        if self.latest.total() < PAST_REQUESTS_MIN.get() {
            return;
        }
        if exceeds(self.past, self.latest) {
            self.past = self.latest;
        }
        self.latest = Requests::default();
    }

    /// Returns whether the past had enough requests for that.
    fn forget_half(&mut self) -> bool {
        let has_enough = self.past.total() >= 2 * PAST_REQUESTS_MIN.get();
        if has_enough {
            self.past = Requests { ok: self.past.ok / 2, failed: self.past.failed / 2 };
        }
        has_enough
    }
}

impl Requests {
    pub(super) fn total(self) -> u64 {
        self.ok.saturating_add(self.failed)
    }

    pub(super) fn since(self, earlier: Requests) -> Requests {
        Requests { ok: self.ok.saturating_sub(earlier.ok), failed: self.failed.saturating_sub(earlier.failed) }
    }

    /// The share that has failed, from 0 to 1.
    pub(super) fn rate(self) -> f64 {
        self.failed as f64 / self.total().max(1) as f64
    }
}

impl Add for Requests {
    type Output = Requests;

    fn add(self, other: Requests) -> Requests {
        Requests { ok: self.ok.saturating_add(other.ok), failed: self.failed.saturating_add(other.failed) }
    }
}

impl AddAssign for Requests {
    fn add_assign(&mut self, other: Requests) {
        *self = *self + other;
    }
}

impl std::iter::Sum for Requests {
    fn sum<I: Iterator<Item = Requests>>(all: I) -> Requests {
        all.fold(Requests::default(), Add::add)
    }
}
