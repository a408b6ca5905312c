//! How a process has fared on published values: on which it has started, and since when it fails.

use std::time::Duration;

use confman_core::base::LogId;
use confman_core::base::limits::limits;
use confman_core::wire::Death;
use serde::{Deserialize, Serialize};

use super::history::Requests;
use super::report::Report;

limits! {
    /// A process fails its requests if so many in a row have failed, and hardly any between them has succeeded.
    FAILED_REQUESTS_MIN: u64 = 10;
    FAILED_PERCENT_MIN: u64 = 80;
    /// So many failures in one report show that they began before the values that it has just got.
    FAILED_BEFORE_MIN: u64 = 5;
    /// A shorter series may be a hiccup.
    STREAK_MIN: Duration = Duration::from_secs(8);
    /// A process that records no request for this long no longer counts as failing them.
    IDLE_MAX: Duration = Duration::from_secs(60);
}

/// It is sent between nodes.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Course {
    /// What its last report says about the end of its program.
    pub death: Option<Death>,
    pub(super) start: Start,
    /// Present while it rejects published values.
    pub(super) rejecting: Option<Spell>,
    /// Present while most of its requests fail.
    pub(super) streak: Option<Streak>,
    /// It had got no later write at its last report, or else when it began to reject its values.
    pub(super) got_until: Option<LogId>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Start {
    /// No node has its first report.
    #[default]
    Unknown,
    /// It has run no values yet.
    Pending,
    /// Its first values were those at this revision.
    On(LogId),
}

/// A time in which a process fails.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Spell {
    /// From its beginning to the last report.
    pub lasted: Duration,
    pub held: Held,
}

/// The values that a process had when it began to fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Held {
    Nothing,
    /// It ran those at this revision, and failed on later ones before it could run them.
    Earlier(LogId),
    /// It failed while it ran those at this revision.
    Running(LogId),
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Streak {
    pub spell: Spell,
    requests: Requests,
    /// From its last recorded request to the last report.
    idle_for: Duration,
}

impl Held {
    /// The report must say that its process fails.
    pub fn of(report: &Report) -> Held {
        let Some(applied) = &report.applied else { return Held::Nothing };
        let Some(revision) = applied.revision else { return Held::Nothing };
        let failed_on = report.rejected.as_ref().map(|rejected| &rejected.tag).or(report.seen.as_ref());
        if failed_on.is_some_and(|tag| *tag != applied.tag) { Held::Earlier(revision) } else { Held::Running(revision) }
    }
}

impl Course {
    /// The course of a process that is new to this node.
    pub(super) fn begin(report: &Report) -> Course {
        Course {
            death: report.course.death,
            start: if report.is_first() { Start::Pending } else { Start::Unknown },
            rejecting: rejects_published(report).then(|| Spell { lasted: Duration::ZERO, held: Held::of(report) }),
            streak: None,
            got_until: None,
        }
    }

    /// The course after a further report. In that of `new`, `got_until` is what this node has applied.
    pub(super) fn extend(old: &Report, new: &Report, elapsed: Duration) -> Course {
        let mut course = Course { start: old.course.start, ..Course::begin(new) };
        if course.start == Start::Pending && new.applied.is_some() {
            course.start = revision_of(new).map_or(Start::Unknown, Start::On);
        }
        course.got_until = match new.seen == old.seen {
            true => old.course.got_until,
            // After a gap, the values may be from a node that is further.
            false => new.course.got_until.filter(|_| is_next(old, new)),
        };
        if let (Some(spell), Some(before)) = (&mut course.rejecting, old.course.rejecting) {
            *spell = before.longer_by(elapsed);
            course.got_until = old.course.got_until;
        }
        course.streak = Streak::extend(old, new, elapsed);
        course
    }

    /// The course of a report, with what another node knows from an earlier report of the same process.
    pub(super) fn merge(newer: &Report, older: &Report) -> Course {
        let mut course = newer.course;
        let between = older.age.saturating_sub(newer.age);
        course.start = match (course.start, older.course.start) {
            (Start::Unknown, Start::On(revision)) => Start::On(revision),
            (Start::Unknown, Start::Pending) if older.sequence + 1 == newer.sequence && newer.applied.is_none() => {
                Start::Pending
            }
            (own, _) => own,
        };
        if let (Some(own), Some(before)) =
            (course.rejecting, older.course.rejecting.map(|period| period.longer_by(between)))
            && before.lasted > own.lasted
        {
            course.rejecting = Some(before);
            course.got_until = older.course.got_until;
        }
        if let (Some(streak), Some(before)) = (&mut course.streak, older.course.streak) {
            streak.spell.join(before.spell.longer_by(between));
        }
        course
    }

    /// The time in which nearly all its requests have failed, if that lasts.
    pub(super) fn failing_requests(&self) -> Option<Spell> {
        let Streak { spell, requests, .. } = self.streak?;
        let are_many = requests.failed >= FAILED_REQUESTS_MIN.get();
        let are_nearly_all = 100.0 * requests.rate() >= FAILED_PERCENT_MIN.get() as f64;
        (are_many && are_nearly_all && spell.lasted >= STREAK_MIN.get()).then_some(spell)
    }

    /// Whether it may have run values from before a revision.
    pub(super) fn may_precede(&self, revision: LogId) -> bool {
        match self.start {
            Start::Unknown => true,
            Start::Pending => false,
            Start::On(first) => first.index < revision.index,
        }
    }
}

impl Spell {
    fn longer_by(self, time: Duration) -> Spell {
        Spell { lasted: self.lasted.saturating_add(time), ..self }
    }

    fn join(&mut self, other: Spell) {
        if other.lasted > self.lasted {
            *self = other;
        }
    }
}

impl Streak {
    fn extend(old: &Report, new: &Report, elapsed: Duration) -> Option<Streak> {
        let served = new.details.requests.since(old.details.requests);
        if served.ok > served.failed || (old.rollout().is_some() && old.course.streak.is_none()) {
            return None;
        }
        // A few failures may all be from the moment between new values and their report.
        let has_failed_before = served.failed >= FAILED_BEFORE_MIN.get() && has_just_got_values(old, new, elapsed);
        let held = revision_of(if has_failed_before { old } else { new }).map_or(Held::Nothing, Held::Running);
        let first =
            Streak { spell: Spell { lasted: Duration::ZERO, held }, requests: Requests::default(), idle_for: elapsed };
        let before = old.course.streak.or((served.failed > 0).then_some(first))?;
        let idle_for = if served.total() == 0 { before.idle_for.saturating_add(elapsed) } else { Duration::ZERO };
        let streak = Streak { spell: before.spell.longer_by(elapsed), requests: before.requests + served, idle_for };
        (idle_for <= IDLE_MAX.get()).then_some(streak)
    }
}

/// Whether a process had only the values of its old report until shortly before the new one. It reports a response at
/// once, but may apply that much later.
fn has_just_got_values(old: &Report, new: &Report, elapsed: Duration) -> bool {
    let had_no_others = old.applied.as_ref().is_some_and(|applied| old.seen.as_ref() == Some(&applied.tag));
    let is_just_applied = new.applied.as_ref().is_none_or(|applied| applied.time < elapsed / 4);
    had_no_others && is_next(old, new) && is_just_applied
}

fn is_next(old: &Report, new: &Report) -> bool {
    new.sequence <= old.sequence.saturating_add(1)
}

fn revision_of(report: &Report) -> Option<LogId> {
    report.applied.as_ref()?.revision
}

/// A process can keep reporting a rejection after it has applied later values.
fn rejects_published(report: &Report) -> bool {
    let Some(rejected) = report.rejected.as_ref().filter(|rejected| rejected.rollout.is_none()) else { return false };
    let is_seen = |tag: &String| report.seen.as_ref() == Some(tag);
    is_seen(&rejected.tag) || !report.applied.as_ref().is_some_and(|applied| is_seen(&applied.tag))
}
