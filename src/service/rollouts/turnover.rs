//! How the processes of an instance end and are replaced. All times count back from the collection of the reports.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::LogId;
use confman_core::base::limits::limits;
use confman_core::model::Endings;

use super::collected::Processes;
use super::report::Report;
use super::store::KEPT_FOR;

limits! {
    /// Two processes that seem to overlap by less may have run one after the other: nodes respond at different moments.
    /// A quick restart would otherwise look like a recycled worker (B13).
    OVERLAP_MIN: Duration = Duration::from_millis(250);
    /// Workers that are replaced one by one sometimes end together. Such a gap is not a restart (G5).
    HANDOVER_MAX: Duration = Duration::from_secs(3);
    /// How long a server may take to start the next worker.
    BOOT_MAX: Duration = Duration::from_secs(10);
}

pub(super) const SECONDS_PER_DAY: f64 = 86_400.0;

/// A process that has ended, and has a successor.
#[derive(Clone, Copy)]
pub(super) struct Ending<'a> {
    pub last: &'a Report,
    pub replaced_ago: Duration,
}

/// The lists begin with the oldest ending. Processes that have ended together count once.
#[derive(Default)]
pub(super) struct Turnover<'a> {
    pub vanished: Vec<Ending<'a>>,
    pub restarted: Vec<Ending<'a>>,
    /// Whether a worker has said goodbye, and its successor has the same parent, or has started while another one ran.
    pub recycles: bool,
}

impl<'a> Turnover<'a> {
    pub fn of(processes: &'a Processes) -> Turnover<'a> {
        let mut turnover = Turnover::default();
        if processes.reports().nth(1).is_some() {
            let mut named: Vec<_> = processes.named().collect();
            named.sort_by_key(|(_, report)| Reverse(report.started_ago()));
            turnover.find_vanished(&named.iter().map(|(_, report)| *report).collect::<Vec<_>>());
            turnover.find_restarted(&named);
        }
        turnover
    }

    fn find_vanished(&mut self, by_start: &[&'a Report]) {
        let mut overdue: Vec<_> = by_start.iter().copied().filter(|report| report.is_overdue()).collect();
        overdue.sort_by_key(|report| Reverse(report.age));
        let goodbyes: BTreeSet<_> =
            by_start.iter().filter(|report| report.is_goodbye()).map(|report| report.age).collect();
        for last in overdue {
            // The successor of a recycled worker may have started during the last poll of a process that died with it
            // (G5).
            let just_before = last.started_ago()..last.started_ago().saturating_add(HANDOVER_MAX.get());
            let follows_goodbye = goodbyes.range(just_before).next().is_some();
            let margin = if follows_goodbye { last.wait() } else { Duration::ZERO };
            let started_ago = last.started_ago().saturating_add(margin);
            // Workers of one generation are one ending, as when their host is killed.
            let ran_beside = |ending: &Ending<'_>| started_ago >= ending.last.age;
            let Some(successor) = by_start.get(by_start.partition_point(|report| report.started_ago() >= last.age))
            else {
                continue;
            };
            match self.vanished.last_mut().filter(|ending| ran_beside(ending)) {
                None => self.vanished.push(Ending { last, replaced_ago: successor.started_ago() }),
                // The ending keeps its time if the node with the report of the first one fails (G1).
                Some(ending) if ending.last.age - last.age <= ending.last.wait() => {
                    ending.replaced_ago = successor.started_ago();
                }
                Some(_) => {}
            }
        }
    }

    fn find_restarted(&mut self, by_start: &[(&String, &'a Report)]) {
        let (mut last_name, mut last) = by_start[0];
        // The first goodbye since the last gap.
        let mut goodbye_ago = None;
        // Whether a worker was replaced since the last gap. That excuses one short gap, and no series of them.
        let mut has_recycled = false;
        for &(name, next) in by_start {
            let started_ago = next.started_ago();
            let follows_gap = !last.is_running() && started_ago < last.age.saturating_add(OVERLAP_MIN.get());
            if follows_gap && name != last_name {
                let is_short = last.age.saturating_sub(started_ago) <= HANDOVER_MAX.get();
                let is_handover = has_recycled && is_short && parent_of(last_name).is_none();
                goodbye_ago = None;
                has_recycled = false;
                if parent_of(name).is_some() && parent_of(name) == parent_of(last_name) {
                    self.recycles = true;
                } else if last.is_goodbye() && !is_handover {
                    self.restarted.push(Ending { last, replaced_ago: started_ago });
                }
            }
            has_recycled |= goodbye_ago > Some(started_ago);
            self.recycles |= has_recycled;
            if next.is_goodbye() {
                goodbye_ago = goodbye_ago.max(Some(next.age));
            }
            if next.is_running() || (!last.is_running() && next.age <= last.age) {
                last = next;
                last_name = name;
            }
        }
    }

    /// The endings per day on published values (G5). A single one is not a baseline, or it would excuse B5 and B13.
    pub fn baseline(&self, processes: &Processes, rollout: LogId) -> Endings {
        let until = processes.exposed_ago(rollout).unwrap_or_default();
        let seconds = processes.started_ago().min(KEPT_FOR.get()).saturating_sub(until).as_secs_f64().max(1.0);
        let per_day = |endings: &[Ending<'_>]| {
            let count = endings.iter().filter(|ending| ending.last.overlay().is_none()).count();
            if count < 2 { 0 } else { (count as f64 * SECONDS_PER_DAY / seconds) as u32 }
        };
        Endings { vanished: per_day(&self.vanished), restarted: per_day(&self.restarted) }
    }
}

/// Whether the only worker of a server has just been recycled (G5). Its namespace must not seem to have no instance,
/// because a write then needs no stages.
pub(super) fn is_between_workers(processes: &Processes) -> bool {
    processes.gone_for().is_some_and(|ago| ago < BOOT_MAX.get())
        && processes.named().any(|(name, _)| parent_of(name).is_some())
        && Turnover::of(processes).recycles
}

/// A worker can name its process `PARENT/RANDOM`. A server with only one worker then needs no baseline (G5).
fn parent_of(process: &str) -> Option<&str> {
    process.split_once('/').map(|(parent, _)| parent)
}
