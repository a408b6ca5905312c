//! What the processes of one canary prove about its stage.

use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{LogId, WallTime};
use confman_core::model::{CanaryRecord, Endings, Fate, Retirement, RolloutAttempt};

use super::canaries::Canary;
use super::collected::Processes;
use super::report::{End, Report};
use super::store::KEPT_FOR;
use super::turnover::{Ending, SECONDS_PER_DAY, Turnover};

/// A canary has failed after this many unusual endings. Each one before that is a setback (B5, B13).
const ENDINGS_MAX: Endings = Endings { vanished: 2, restarted: 3 };

limits! {
    /// A canary keeps its place for this long after its goodbye (B13). It gets longer if it has come back before, or if
    /// its workers are recycled (G5).
    RETURN_WAIT: Duration = Duration::from_secs(5);
    RETURN_WAIT_LONG: Duration = Duration::from_secs(30);
    /// A canary keeps its place for this long during a restart that its stage needs. A JVM can take minutes.
    RESTART_WAIT: Duration = Duration::from_secs(180);
    /// The time of a report differs by up to this much between two rounds. Without it, each round would log a new record.
    JITTER: Duration = Duration::from_millis(1500);
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CanaryHealth {
    Healthy,
    /// The canary has not run the change for long enough.
    Unproven,
    /// It has lost all its processes, or one that nothing has replaced, without a report.
    Silent,
    /// It has said goodbye, and may come back.
    Away,
    /// It has the change, and runs it only after a restart.
    NeedsRestart,
    /// It has ended for a restart that its stage needs.
    Restarting,
    Retired(Fate),
}

/// Judges the canaries of one namespace in one round.
#[derive(Clone, Copy)]
pub(super) struct Examiner<'a> {
    pub attempt: &'a RolloutAttempt,
    /// It must not be later than the collection of the reports.
    pub now: WallTime,
    /// The baseline of the instances that are not canaries.
    pub baseline_of_others: Endings,
    /// See `Cohort::explains_silence`.
    pub is_silence_explained: bool,
    /// Whether no node has failed or started lately. Otherwise silent instances may be moving between nodes (G1).
    pub is_settled: bool,
    /// Whether canaries that are gone are retired. Only the leader decides that.
    pub replaces: bool,
    /// Whether a canary of the namespace has needed a restart lately.
    pub expects_restarts: bool,
}

/// A canary after its examination.
pub(super) struct Examined<'a> {
    /// The canary as the log has it.
    pub canary: Canary,
    pub processes: &'a Processes,
    pub health: CanaryHealth,
    /// The record that it should have.
    pub record: CanaryRecord,
}

impl<'a> Examiner<'a> {
    /// An examiner that knows nothing of other instances.
    pub fn new(attempt: &'a RolloutAttempt, now: WallTime) -> Examiner<'a> {
        Examiner {
            attempt,
            now,
            baseline_of_others: Endings::default(),
            is_silence_explained: false,
            is_settled: false,
            replaces: false,
            expects_restarts: false,
        }
    }

    pub fn rollout(&self) -> LogId {
        self.attempt.progress.stage.rollout
    }

    pub fn ago(&self, time: WallTime) -> Duration {
        Duration::from_millis(self.now.0.saturating_sub(time.0))
    }

    pub fn examine<'p>(&self, canary: Canary, processes: &'p Processes) -> Examined<'p> {
        let mut record = canary.record;
        let health = self.health(&canary, &mut record, processes);
        let mut examined = Examined { canary, processes, health, record };
        if let CanaryHealth::Retired(fate) = health {
            self.retire(&mut examined, fate);
        }
        examined
    }

    pub fn retire(&self, examined: &mut Examined<'_>, fate: Fate) {
        examined.health = CanaryHealth::Retired(fate);
        if examined.record.fate() != Some(fate) {
            let stage = self.attempt.progress.stage.number;
            examined.record.retirement = Some(Retirement { fate, stage, at: self.now });
        }
    }

    fn health(&self, canary: &Canary, record: &mut CanaryRecord, processes: &Processes) -> CanaryHealth {
        let rollout = self.rollout();
        if processes.rejection_of(rollout).is_some() {
            return CanaryHealth::Retired(Fate::Rejected);
        }
        // A process can say goodbye, and then fail (B3).
        let has_crashed = |report: &Report| {
            report.crashed_on() == Some(rollout) && (record.retirement.is_none() || report.rollout() == Some(rollout))
        };
        if !record.fate().is_some_and(Fate::is_failure) && processes.reports().any(has_crashed) {
            return CanaryHealth::Retired(Fate::Crashed);
        }
        if let Some(fate) = record.fate() {
            return CanaryHealth::Retired(fate);
        }
        let turnover = Turnover::of(processes);
        let waited: Vec<_> =
            processes.reports().filter(|report| report.awaits_restart(rollout) && !report.is_running()).collect();
        if let Some(fate) = self.count_endings(record, processes, &turnover, &waited) {
            return CanaryHealth::Retired(fate);
        }
        if processes.gone_for().is_some_and(|ago| ago < RESTART_WAIT.get())
            && let Some(last) = processes.newest()
            && self.wants_restart_of(last, &waited)
            && !self.has_left_again(canary, processes, last)
        {
            return CanaryHealth::Restarting;
        }
        if let Some(away_for) = self.away_for(canary, processes) {
            let has_gaps = turnover.recycles || record.baseline.restarted > 0;
            let wait =
                if has_gaps || record.setbacks.restarted > 0 { RETURN_WAIT_LONG.get() } else { RETURN_WAIT.get() };
            if self.replaces && away_for >= wait {
                // A supervisor waits longer after each restart, until its instance seems to have left (B13).
                let is_looping =
                    record.baseline.restarted == 0 && record.setbacks.restarted + 1 >= ENDINGS_MAX.restarted;
                return CanaryHealth::Retired(if is_looping { Fate::Restarted } else { Fate::Left });
            }
            // Otherwise each recycled worker of a server with only one would cost two log entries (G5).
            if !has_gaps || away_for >= RETURN_WAIT.get() {
                return CanaryHealth::Away;
            }
        }
        if processes.have_vanished() && self.replaces && self.is_settled {
            // It was dead before it was picked (G3), or was stopped while a node held its first poll (G2).
            let has_not_run = self.exposed(processes).next().is_none() || processes.reports().all(Report::awaits_place);
            if has_not_run || self.is_silence_explained {
                return CanaryHealth::Retired(Fate::Left);
            }
        }
        if processes.reports().next().is_none() || processes.have_vanished() {
            return CanaryHealth::Silent;
        }
        if self.is_unaffected(processes) {
            return CanaryHealth::Retired(Fate::Unaffected);
        }
        if processes.running().any(|report| report.awaits_restart(rollout)) {
            return CanaryHealth::NeedsRestart;
        }
        if self.has_lost_process(processes) {
            return CanaryHealth::Silent;
        }
        self.note_restart(record, processes, &waited);
        if self.has_baked(record, processes) { CanaryHealth::Healthy } else { CanaryHealth::Unproven }
    }

    /// Whether the end of a process is a part of the stage. A rolling restart also ends the canaries of earlier stages,
    /// and must not look like a value that kills them all.
    /// `waited` has the processes of its instance that have ended while they needed a restart.
    fn wants_restart_of(&self, report: &Report, waited: &[&Report]) -> bool {
        let is_of_earlier_stage = report.rollout() == Some(self.rollout())
            && report.exposed_ago() > self.ago(self.attempt.progress.since).saturating_add(JITTER.get());
        // A recycled worker may run the change already, and ends with its parent (G5).
        let ends_with = |other: &Report| {
            let is_near = other.age.abs_diff(report.age) <= other.wait() + JITTER.get();
            is_near && report.started_ago() >= other.age
        };
        waited.iter().copied().any(ends_with) || (self.expects_restarts && is_of_earlier_stage)
    }

    /// Whether the log has a restart and a goodbye after this report. Then the node with the later reports is gone
    /// (G1), and the canary would keep its place for minutes.
    fn has_left_again(&self, canary: &Canary, processes: &Processes, last: &Report) -> bool {
        let Some(left_ago) = canary.left_at.map(|at| self.ago(at)) else { return false };
        let has_restarted = canary.record.since.is_some_and(|since| self.ago(since) <= last.age + JITTER.get());
        // A goodbye is recorded late if a silent worker still seems to run (G5).
        let is_late = processes
            .reports()
            .any(|report| report.end.is_none() && report.vanished_ago() < left_ago + 2 * JITTER.get());
        has_restarted && !is_late && left_ago + JITTER.get() < last.age
    }

    /// The time of a canary begins again after such a restart. That is not a setback.
    fn note_restart(&self, record: &mut CanaryRecord, processes: &Processes, waited: &[&Report]) {
        let ended = processes.reports().filter(|report| !report.is_running() && self.wants_restart_of(report, waited));
        let Some(ended_ago) = ended.map(|report| report.age).min() else { return };
        // A worker that died before the rollout seems to run for some seconds, and must not count as a successor (G5).
        let may_succeed =
            |report: &&Report| report.started_ago() < ended_ago || report.overlay() == Some(self.rollout());
        let Some(started_ago) = processes.running().filter(may_succeed).map(Report::started_ago).min() else { return };
        if record.since.is_none_or(|since| ended_ago + JITTER.get() < self.ago(since)) {
            record.since = Some(self.now.before(ended_ago.min(started_ago)));
            record.running_since = None;
        }
    }

    /// The time since the goodbye of the last process.
    fn away_for(&self, canary: &Canary, processes: &Processes) -> Option<Duration> {
        if processes.have_left() {
            return processes.newest().map(|report| report.age);
        }
        // The node that has heard the goodbye may be gone, and another one may have an older report (G1, G3).
        let recorded_ago = self.ago(canary.left_at?);
        let has_returned = processes.reports().any(|report| !report.is_goodbye() && report.age <= recorded_ago);
        (!has_returned).then_some(recorded_ago)
    }

    fn exposed<'p>(&self, processes: &'p Processes) -> impl Iterator<Item = &'p Report> + use<'p> {
        let rollout = self.rollout();
        processes.reports().filter(move |report| report.overlay() == Some(rollout))
    }

    /// Whether all processes that get the overlay say that it makes no difference to them (B9).
    fn is_unaffected(&self, processes: &Processes) -> bool {
        let says_so = |report: &Report| report.details.is_unaffected && report.rollout() == Some(self.rollout());
        let exposed_ago = processes.exposed_ago(self.rollout()).unwrap_or_default();
        // An application may get the overlay a moment after its sidecar, which has the same name.
        let all_have_heard = processes.running().all(says_so) || exposed_ago > RETURN_WAIT.get();
        all_have_heard && self.exposed(processes).any(says_so) && self.exposed(processes).all(says_so)
    }

    /// Whether a process has vanished on the overlay, and none has started since it got that (B6).
    fn has_lost_process(&self, processes: &Processes) -> bool {
        let last_start = processes.youngest_age();
        self.exposed(processes).any(|report| report.has_vanished() && last_start >= report.exposed_ago())
    }

    /// Records the baseline and the new setbacks. Returns the fate of a canary that has had too many.
    fn count_endings(
        &self,
        record: &mut CanaryRecord,
        processes: &Processes,
        turnover: &Turnover<'_>,
        waited: &[&Report],
    ) -> Option<Fate> {
        let own = turnover.baseline(processes, self.rollout());
        raise(&mut record.baseline.vanished, own.vanished.max(self.baseline_of_others.vanished));
        raise(&mut record.baseline.restarted, own.restarted.max(self.baseline_of_others.restarted));
        let calm_for = record.since.map(|since| self.ago(since));
        // A stage that waits for a person can last for days, in which a canary restarts several times.
        if calm_for > Some(self.attempt.bake().unwrap_or_default() + KEPT_FOR.get()) {
            record.setbacks = Endings::default();
        }

        let CanaryRecord { since, running_since, setbacks, baseline, .. } = record;
        let exposed_for = processes.exposed_ago(self.rollout()).unwrap_or_default().min(KEPT_FOR.get());
        let mut has_too_many = |endings: &[Ending<'_>], per_day: u32, setbacks: &mut u32, limit: u32| {
            let counts = |ending: &&Ending<'_>| {
                let has_ended = ending.last.is_goodbye() || ending.last.has_vanished();
                has_ended
                    && ending.last.overlay() == Some(self.rollout())
                    && !self.wants_restart_of(ending.last, waited)
            };
            let count = endings.iter().filter(counts).count() as u32;
            let usual = f64::from(per_day) * exposed_for.as_secs_f64() / SECONDS_PER_DAY;
            // A baseline is rough, so twice as many endings are still usual, and a single one always is (G5).
            if per_day > 0 && f64::from(count) <= 2.0 * usual + 1.0 {
                return false;
            }
            if let Some(latest) = endings.iter().rfind(counts)
                && since.is_none_or(|since| latest.replaced_ago + JITTER.get() < self.ago(since))
            {
                // After a change of its node, a successor can seem younger than before. That is the same ending (G1).
                *setbacks += u32::from(since.is_none_or(|since| self.has_run_since(latest.last, since)));
                *since = Some(self.now.before(latest.replaced_ago));
                *running_since = None;
            }
            let count = count.max(*setbacks);
            // Independent endings scatter by the root of their number. A failure needs three such deviations more,
            // so that a busy minute of recycled workers does not count as one (G5).
            count >= limit && (per_day == 0 || f64::from(count) > 2.0 * usual + 3.0 * usual.sqrt() + 2.0)
        };
        if has_too_many(&turnover.vanished, baseline.vanished, &mut setbacks.vanished, ENDINGS_MAX.vanished) {
            return Some(Fate::Vanished);
        }
        has_too_many(&turnover.restarted, baseline.restarted, &mut setbacks.restarted, ENDINGS_MAX.restarted)
            .then_some(Fate::Restarted)
    }

    fn has_run_since(&self, report: &Report, time: WallTime) -> bool {
        let ago = self.ago(time);
        report.age + JITTER.get() < ago || report.started_ago() < ago + JITTER.get()
    }

    /// Whether the canary has run the overlay for the time of the stage, and its processes have reported since then.
    fn has_baked(&self, record: &mut CanaryRecord, processes: &Processes) -> bool {
        let progress = &self.attempt.progress;
        let since_ago = record.since.map_or(Duration::MAX, |since| self.ago(since));
        let is_witness = |report: &&Report| {
            // The successor of a process may need a long time to start, which does not count for the stage (B4).
            let is_recent = report.is_running() || report.age + JITTER.get() < since_ago;
            let runs_it = report.rollout() == Some(self.rollout()) && !report.needs_restart();
            is_recent && runs_it && !report.details.is_unaffected
        };
        let witnesses = || processes.reports().filter(is_witness);
        let Some(mut began_ago) = witnesses().map(Report::exposed_ago).max() else { return false };
        let of_survivors = witnesses().filter(|report| report.is_running()).map(Report::exposed_ago).max();
        match record.running_since {
            Some(recorded) => began_ago = began_ago.max(self.ago(recorded)),
            // The nodes will forget the processes that have ended, and a stage can be longer than that (G5).
            None if of_survivors.is_some_and(|ago| began_ago - ago > JITTER.get()) => {
                record.running_since = Some(self.now.before(began_ago));
            }
            None => {}
        }

        let began_ago = began_ago.min(since_ago).min(self.ago(progress.since));
        let Some(ended_ago) = began_ago.checked_sub(self.attempt.bake().unwrap_or_default()) else { return false };
        let proves = |report: &Report| report.is_fresh() && report.age <= ended_ago && report.end != Some(End::Crash);
        // An idle parent must not vouch for a worker that may just have been killed, or is still starting (B6).
        let is_in_doubt = |report: &Report| {
            let is_starting = report.rollout() != Some(self.rollout()) && report.started_ago() > ended_ago;
            report.end.is_none() && !report.has_vanished() && (report.age > ended_ago || is_starting)
        };
        progress.is_picked && witnesses().any(proves) && !self.exposed(processes).any(is_in_doubt)
    }
}

/// Each change of a record is a log entry, so a baseline is raised only in large steps (G5).
fn raise(recorded: &mut u32, seen: u32) {
    if seen > recorded.saturating_add(*recorded / 2) {
        *recorded = seen;
    }
}

impl Examined<'_> {
    /// Whether it has said goodbye, and may come back.
    pub fn is_away(&self) -> bool {
        self.health == CanaryHealth::Away || (self.health == CanaryHealth::Restarting && self.processes.have_left())
    }

    /// Whether it takes a place in the share of its stage.
    pub fn has_place(&self) -> bool {
        self.record.fate().is_none_or(Fate::is_failure)
    }
}
