//! What the reports of one failing instance tell about the cause.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{LogId, WallTime};
use confman_core::wire::Death;
use serde::{Deserialize, Serialize};

use super::collected::Processes;
use super::course::{Held, Spell, Start};
use super::offer::Followed;
use super::published_failures::{Assessed, FailureKind};
use super::report::Report;
use super::store::KEPT_FOR;

limits! {
    /// Values that a process has run for this long are not suspected.
    STABLE_AFTER: Duration = Duration::from_secs(60);
}

/// It is sent between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Evidence {
    pub kind: FailureKind,
    pub followed: Followed,
    /// The key that the application has rejected.
    pub key: Option<String>,
    /// When it began to fail.
    pub since: WallTime,
    /// Whether it may have failed earlier, in reports that the nodes have dropped.
    pub may_be_older: bool,
    /// It had got no write after this revision then, so those cannot be the cause.
    pub failed_with: Option<LogId>,
    /// The values at this revision have worked.
    pub good: Option<LogId>,
    /// So has all that was written before this time.
    pub proven_until: Option<WallTime>,
    /// Whether it has tried each later revision, and got no further than the first bad one.
    pub is_stuck: bool,
    /// The time of its last crash, unless it has rejected the current values. A later write may have mended them.
    pub crashed_at: Option<WallTime>,
    /// Whether other instances show that the values work.
    pub is_refuted: bool,
}

/// What the other instances of a namespace know. The predecessor of a process may have had another name.
pub(super) struct Neighbours<'a> {
    /// The last values that worked, by the selection and the tag that a process has then rejected.
    good_by_rejection: BTreeMap<(&'a Followed, &'a str), LogId>,
    /// The last process that has said goodbye without a failure.
    last_goodbye: Option<&'a Report>,
}

impl<'a> Neighbours<'a> {
    pub fn of(instances: &[Assessed<'a>]) -> Neighbours<'a> {
        let reports = || instances.iter().flat_map(|instance| instance.processes.reports());
        let with_good = |report: &'a Report| match spell(report).held {
            Held::Earlier(good) => Some((rejected_values(report)?, good)),
            _ => None,
        };
        let has_worked = |report: &&Report| report.is_goodbye() && report.applied.is_some() && !has_failed(report);
        Neighbours {
            good_by_rejection: reports().filter_map(with_good).collect(),
            last_goodbye: reports().filter(has_worked).min_by_key(|report| report.age),
        }
    }
}

impl Evidence {
    /// `last` is the last report of the failure.
    pub(super) fn of(
        kind: FailureKind,
        last: &Report,
        processes: &Processes,
        neighbours: &Neighbours<'_>,
        now: WallTime,
    ) -> Evidence {
        let (first, spell, predecessor) = match last.course.failing_requests() {
            Some(spell) if kind == FailureKind::FailingRequests => (last, spell, None),
            _ => {
                let (first, predecessor) = series(processes, last);
                (first, spell(first), predecessor.or(neighbours.last_goodbye))
            }
        };
        let since = now.before(first.age.saturating_add(spell.lasted));
        let rejected = last.rejected.as_ref().filter(|_| kind != FailureKind::FailingRequests);
        let mut evidence = Evidence {
            kind,
            followed: last.followed.clone(),
            // For a program that has died, the key is a guess.
            key: rejected.filter(|_| last.course.death.is_none()).and_then(|rejected| rejected.key.clone()),
            since,
            may_be_older: first.age > KEPT_FOR.get() / 2,
            failed_with: first.course.got_until.filter(|_| kind != FailureKind::FailingRequests),
            good: None,
            proven_until: None,
            is_stuck: false,
            crashed_at: (kind == FailureKind::Crashing).then(|| now.before(last.age)),
            is_refuted: false,
        };
        match spell.held {
            Held::Earlier(revision) | Held::Running(revision) if first.course.death == Some(Death::Killed) => {
                evidence.failed_with = Some(revision);
                evidence.good = Some(revision);
            }
            Held::Earlier(revision) => {
                evidence.good = Some(revision);
                evidence.is_stuck = first.course.death.is_none();
            }
            Held::Running(revision) => {
                // A client blames the key that has changed last, also if the application rejects an older value.
                evidence.key = None;
                evidence.failed_with = Some(revision);
                evidence.good = start_of(first).filter(|start| start.index < revision.index);
                let is_stable = first.lifetime().saturating_sub(spell.lasted) >= STABLE_AFTER.get();
                evidence.proven_until = is_stable.then(|| since.before(STABLE_AFTER.get()));
            }
            Held::Nothing => {}
        }
        if !evidence.knows_good_values() {
            let by_rejection = rejected_values(last).and_then(|values| neighbours.good_by_rejection.get(&values));
            evidence.good = by_rejection.copied().or_else(|| good_of(predecessor?, first));
        }
        evidence
    }

    pub fn knows_good_values(&self) -> bool {
        self.good.is_some() || self.proven_until.is_some()
    }
}

/// The first of the processes that have failed one after the other, and the one that has worked before them.
fn series<'a>(processes: &'a Processes, last: &'a Report) -> (&'a Report, Option<&'a Report>) {
    let mut earlier: Vec<_> = processes.reports().filter(|report| report.age > last.age).collect();
    earlier.sort_by_key(|report| report.age);
    let mut first = last;
    for report in earlier {
        let Spell { lasted, held } = spell(first);
        let was_stable = held != Held::Nothing && first.lifetime().saturating_sub(lasted) >= STABLE_AFTER.get();
        if was_stable || matches!(held, Held::Earlier(_)) {
            break;
        }
        if has_failed(report) {
            first = report;
        } else if report.applied.is_some() {
            return (first, Some(report));
        }
    }
    (first, None)
}

/// The values on which the predecessor of a failed process has started. Later ones may fail only at a start.
fn good_of(predecessor: &Report, failed: &Report) -> Option<LogId> {
    if predecessor.followed != failed.followed || predecessor.seen == failed.seen {
        return None;
    }
    start_of(predecessor).or(predecessor.applied.as_ref()?.revision)
}

fn start_of(report: &Report) -> Option<LogId> {
    if let Start::On(revision) = report.course.start { Some(revision) } else { None }
}

/// The failure of a process that has crashed or rejects its values.
fn spell(report: &Report) -> Spell {
    report.course.rejecting.unwrap_or(Spell { lasted: Duration::ZERO, held: Held::of(report) })
}

fn has_failed(report: &Report) -> bool {
    report.is_crash_on_published() || rejected_values(report).is_some()
}

fn rejected_values(report: &Report) -> Option<(&Followed, &str)> {
    let rejected = report.rejected.as_ref().filter(|rejected| rejected.rollout.is_none())?;
    Some((&report.followed, &rejected.tag))
}
