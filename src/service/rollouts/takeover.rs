//! Lets new instances take the places of canaries that need a restart.
//!
//! A deployment gives instances new names, and each of them reads some keys only at its start. So the leader picks it
//! during its first poll, which its node holds for that (`poll.rs`). The old canary is retired in the same step.

use std::time::Duration;

use confman_core::base::WallTime;
use confman_core::base::limits::limits;
use confman_core::model::{CanaryRecord, Fate, Retirement};

use super::canaries::Candidate;
use super::examiner::{CanaryHealth, Examined};
use super::refill::{JOB_MAX, Refill, SETTLED_AFTER};
use super::report::{InstanceKey, Report};

limits! {
    /// A node holds a first poll for at most this long.
    pub(super) FIRST_POLL_MAX: Duration = Duration::from_secs(2);
}

/// The share of a stage in one namespace.
pub(super) struct Places {
    pub count: usize,
    /// How many further instances may get the change.
    pub room: usize,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Takeover<'a> {
    /// They become canaries, mostly before they get their first values.
    pub starting: Vec<&'a InstanceKey>,
    /// These canaries need a restart or have ended for one, and others have their places now.
    pub replaced: Vec<&'a InstanceKey>,
}

impl<'a> Takeover<'a> {
    pub fn find(refill: &Refill<'a>, places: Places) -> Option<Takeover<'a>> {
        let placed: Vec<_> = refill.canaries().filter(|examined| examined.has_place()).collect();
        let mut replaceable: Vec<_> =
            placed.iter().filter(|examined| examined.health == CanaryHealth::Restarting).collect();
        let mut starting = starting(refill);
        // A job is told from a successor only by its end. With jobs around, a deployment must show itself first (G4).
        let has_replaced = refill.canaries().any(|examined| has_made_way(&examined.record));
        if replaceable.is_empty() && !has_replaced && has_jobs(refill) {
            starting.clear();
        }
        if refill.stage.percent == 100 {
            starting.truncate(places.room);
        }
        // A successor that has missed its first poll takes the place later, and is restarted once more.
        let is_overdue = |examined: &&&&Examined<'_>| examined.processes.gone_for() > Some(SETTLED_AFTER.get());
        let overdue = replaceable.iter().filter(is_overdue).count().saturating_sub(starting.len());
        starting.extend(refill.successors().take(overdue));
        if refill.stage.percent < 100 {
            replaceable.extend(placed.iter().filter(|examined| only_waits(examined)));
            let vacant = places.count.saturating_sub(placed.len()).min(places.room);
            // An instance that has made way returns only to a vacant place. In a restart under the old names, it would
            // displace a canary that may be starting with the change at this moment.
            let (new, returned): (Vec<_>, Vec<_>) =
                starting.iter().partition(|key| refill.cohort.canary(key).is_none());
            starting = returned.into_iter().take(vacant).chain(new).take(vacant + replaceable.len()).collect();
        }
        let surplus = (placed.len() + starting.len()).saturating_sub(places.count);
        let replaced: Vec<_> = replaceable.iter().take(surplus).map(|examined| &examined.canary.key).collect();
        (!starting.is_empty() || !replaced.is_empty()).then_some(Takeover { starting, replaced })
    }
}

/// Whether no process of a canary has run the change.
fn only_waits(examined: &Examined<'_>) -> bool {
    // A process that was killed for its restart seems to run for some seconds, also after its successor has left.
    let has_tried = examined.processes.reports().any(|report| report.rollout().is_some() && !report.needs_restart());
    examined.health == CanaryHealth::NeedsRestart
        && !has_tried
        && examined.processes.running().all(Report::needs_restart)
}

/// The instances whose first poll is still open. They have a new name, or have made way earlier.
fn starting<'a>(refill: &Refill<'a>) -> Vec<&'a InstanceKey> {
    let is_held = |report: &Report| report.awaits_place() && report.end.is_none() && report.age < FIRST_POLL_MAX.get();
    let is_starting = |candidate: &&Candidate<'_>| match refill.cohort.canary(candidate.key) {
        None => candidate.processes.reports().all(is_held),
        Some(examined) => {
            let mut running = candidate.processes.running().peekable();
            has_made_way(&examined.record) && running.peek().is_some() && running.all(is_held)
        }
    };
    let wanted = refill.candidates.iter().filter(|candidate| candidate.processes.have_labels(&refill.stage.labels));
    wanted.filter(is_starting).map(|candidate| candidate.key).collect()
}

/// The record of a canary whose place a new instance takes. Its time begins now, which moves the deadline.
pub(super) fn making_way(record: CanaryRecord, stage: u32, now: WallTime) -> CanaryRecord {
    CanaryRecord { since: Some(now), retirement: Some(Retirement { fate: Fate::Replaced, stage, at: now }), ..record }
}

pub(super) fn has_made_way(record: &CanaryRecord) -> bool {
    record.fate() == Some(Fate::Replaced)
}

/// Whether instances have come and gone within a short time before the rollout.
fn has_jobs(refill: &Refill<'_>) -> bool {
    let rollout_age = refill.examiner.ago(refill.examiner.attempt.started_at);
    refill.cohort.other_processes().any(|processes| {
        let gone_for = processes.gone_for().filter(|ago| *ago > rollout_age && processes.have_left());
        gone_for.is_some_and(|ago| processes.started_ago() - ago < JOB_MAX.get())
    })
}
