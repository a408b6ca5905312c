//! The fates that a leader concludes from silence or from counters. Source: "Failures" and "Instances that come and go"
//! in the guide on rollouts.
//!
//! These conditions are necessary and not sufficient. The laws of fleets check that a leader notices harm.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use confman_core::base::LogId;
use serde_json::Value;

use super::collection::{Collection, Last, OVERDUE_AFTER, Process, Processes};
use super::{Reports, key_of_canary};
use crate::model::reviews::items;
use crate::model::reviews::rollouts::{Decision, fate};
use crate::model::state::{revision, text};

const VANISHED_AFTER: Duration = Duration::from_secs(15);
/// A canary keeps its place for this long after its goodbye.
const RETURN_WAIT: Duration = Duration::from_secs(5);
/// Without faults, a decision is in the log this soon after the leader has asked for the reports.
const ROUND_MAX: Duration = Duration::from_secs(3);
/// Three bad windows take at least this long, and have at least this many failures.
const WINDOWS_TIME_MIN: Duration = Duration::from_secs(30);
const WINDOWS_FAILURES_MIN: u64 = 9;

/// The members whose reports each leader could collect during all of a time.
type Reachable<'a> = &'a dyn Fn(Range<Duration>) -> BTreeSet<u64>;

/// What a leader can have known of one process.
#[derive(Clone, Copy, Default)]
struct Observed {
    /// The highest possible age of its last report. `None` if the leader may have had no report.
    age_max: Option<Duration>,
    /// The same for the reports that announce no end, or else zero.
    silence_max: Duration,
    may_have_ended: bool,
}

/// What a leader can have known of one canary.
#[derive(Default)]
struct Evidence {
    processes: Vec<Observed>,
    /// The ages of its goodbyes, oldest first.
    goodbyes: Vec<Duration>,
    /// By how much the time of a goodbye in the log can be wrong.
    tolerance: Duration,
    /// An abort also gives a fate to a canary that could still have come back.
    is_abort: bool,
    /// Whether it needs a restart, or has ended while its rollout waits for one. A new instance can then take its place.
    may_make_way: bool,
}

impl Observed {
    fn of(process: &Process<'_>) -> Observed {
        let age = |last: &Last<'_>| *last.age.end();
        Observed {
            age_max: process.known.and(process.last.iter().map(age).max()),
            silence_max: process.last.iter().filter(|it| !it.has_ended()).map(age).max().unwrap_or_default(),
            may_have_ended: process.last.iter().any(Last::has_ended),
        }
    }

    fn has_reported_within(&self, time: Duration) -> bool {
        self.age_max.is_some_and(|age| age < time)
    }
}

impl Evidence {
    fn count_silent(&self, time: Duration) -> usize {
        self.processes.iter().filter(|it| it.silence_max >= time).count()
    }

    fn check_vanished(&self) -> Result<(), &'static str> {
        if self.is_abort && self.processes.iter().all(|it| it.age_max.is_none()) {
            return Ok(());
        }
        if self.count_silent(VANISHED_AFTER) == 0 {
            return Err("none of its processes was silent for 15 s");
        }
        if !self.is_abort && self.processes.len() < 2 {
            return Err("its process had no successor");
        }
        Ok(())
    }

    fn check_left(&self) -> Result<(), &'static str> {
        let has_reported = self.processes.iter().any(|it| it.has_reported_within(VANISHED_AFTER));
        if self.may_make_way || (!has_reported && self.count_silent(VANISHED_AFTER) > 0) {
            return Ok(());
        }
        let Some((first, last)) = self.goodbyes.first().zip(self.goodbyes.last()) else {
            return Err("it has neither said goodbye nor been silent for 15 s");
        };
        if !self.is_abort && *first + self.tolerance < RETURN_WAIT {
            return Err("it has not stayed away for 5 s");
        }
        let since_goodbye = last.saturating_sub(self.tolerance);
        if self.processes.iter().any(|it| !it.may_have_ended && it.has_reported_within(since_goodbye)) {
            return Err("it has reported again after its last goodbye");
        }
        Ok(())
    }
}

/// The requests of an instance that can have failed on an overlay. Each report comes with the time of its arrival.
fn count_failures<'r>(reports: impl Iterator<Item = (Duration, &'r Value)>, rollout: &Value, started: Duration) -> u64 {
    let mut counters = BTreeMap::<&str, Range<u64>>::new();
    let mut exposed = BTreeSet::new();
    for (at, report) in reports {
        let process = text(&report["process"]);
        let failed = report["outcomes"]["failed"].as_u64().unwrap_or(0);
        let counter = counters.entry(process).or_default();
        counter.end = counter.end.max(failed);
        if at < started {
            counter.start = failed;
        }
        if report["applied"]["rollout"] == *rollout {
            exposed.insert(process);
        }
    }
    exposed.into_iter().map(|process| counters[process].end - counters[process].start).sum()
}

impl Reports<'_> {
    /// Checks each new fate `vanished`, `left` and `failed-requests`, and that no decision overlooks a failure.
    pub fn judge_fates(&self, reachable: Reachable<'_>) -> Result<(), String> {
        for (at, decision) in &self.model.executions.decisions {
            let Decision { id, before, after, .. } = decision;
            for canary in items(&before["canaries"]) {
                let goes_on = after["fates"].is_object() && fate(after, canary).is_none();
                if goes_on && self.has_known_failure(canary, decision, *at, reachable) {
                    return Err(format!("{canary} has crashed or rejected {id}, and has no fate at {at:.3?}: {after}"));
                }
                let Some(new) = fate(after, canary).filter(|new| Some(*new) != fate(before, canary)) else { continue };
                let judged = match new {
                    "vanished" => self.evidence(canary, decision, *at, reachable).check_vanished(),
                    "left" => self.evidence(canary, decision, *at, reachable).check_left(),
                    "failed-requests" => self.check_failed_requests(canary, before, *at),
                    _ => Ok(()),
                };
                judged.map_err(|why| format!("{canary} gets the fate {new} in {id} at {at:.3?}, but {why}"))?;
            }
        }
        Ok(())
    }

    /// When an entry was first on a disk.
    pub(super) fn logged_at(&self, entry: Option<LogId>) -> Option<Duration> {
        Some(self.model.logs.entry(entry?)?.seen)
    }

    /// The leader has read the canary in this stage, and has then collected the reports.
    fn round(&self, canary: &Value, decision: &Decision, at: Duration, reachable: Reachable<'_>) -> Collection {
        let has_canary = |change: &&Value| {
            let attempt = &change["attempt"];
            ["rollout", "stage"].iter().all(|it| attempt["progress"][it] == decision.before["progress"][it])
                && items(&attempt["canaries"]).contains(canary)
        };
        let mut rows = self.model.state.changes(&decision.id).filter_map(|it| it.after.as_deref());
        let picked = self.logged_at(rows.find(has_canary).and_then(revision)).unwrap_or_default().min(at);
        let recently = picked.max(at.saturating_sub(ROUND_MAX));
        let reached = reachable(recently..at);
        let began = if reached.is_empty() { picked } else { recently };
        Collection { began, ended: at, reached, unreachable: Vec::new() }
    }

    /// Whether the leader has definitely collected a crash on the overlay, or its rejection.
    fn has_known_failure(&self, canary: &Value, decision: &Decision, at: Duration, reachable: Reachable<'_>) -> bool {
        let rollout = &decision.before["progress"]["rollout"];
        let is_failure = |report: &Value| {
            let has_crashed = report["crashed"] == true && report["applied"]["rollout"] == *rollout;
            has_crashed || report["rejected"]["rollout"] == *rollout
        };
        if !self.polls.of(canary, at).iter().any(|poll| is_failure(poll.report)) {
            return false;
        }
        let key @ [namespace, ..] = key_of_canary(canary);
        let round = self.round(canary, decision, at, reachable);
        let processes: Processes<'_> = self.collect(namespace, &round).remove(&key).unwrap_or_default();
        processes.values().any(|it| it.known.is_some() && it.last.iter().all(|last| is_failure(last.poll.report)))
    }

    fn evidence(&self, canary: &Value, decision: &Decision, at: Duration, reachable: Reachable<'_>) -> Evidence {
        let key @ [namespace, ..] = key_of_canary(canary);
        let round = self.round(canary, decision, at, reachable);
        let processes: Processes<'_> = self.collect(namespace, &round).remove(&key).unwrap_or_default();
        let goodbyes = self.polls.of(canary, at).iter().filter(|it| it.report["leaving"] == true);
        let has_waited = |one: &Value| self.polls.of(one, at).iter().any(|it| it.report["needsRestart"].is_array());
        let waits = |last: &Last<'_>| last.poll.report["needsRestart"].is_array();
        let is_idle = |last: &Last<'_>| waits(last) || last.has_ended() || *last.age.end() >= OVERDUE_AFTER;
        Evidence {
            may_make_way: items(&decision.before["canaries"]).iter().any(has_waited)
                && processes.values().all(|it| it.known.is_none() || it.last.iter().any(is_idle)),
            processes: processes.values().map(Observed::of).collect(),
            goodbyes: goodbyes.map(|it| at.saturating_sub(it.exchange.began)).collect(),
            tolerance: at - round.began + 2 * self.machines.clock_error,
            is_abort: decision.failure.is_some(),
        }
    }

    /// The canaries of a namespace can fail together.
    fn check_failed_requests(&self, canary: &Value, attempt: &Value, at: Duration) -> Result<(), &'static str> {
        let rollout = &attempt["progress"]["rollout"];
        let started = self.logged_at(text(rollout).parse().ok()).unwrap_or_default();
        if at + self.machines.drift < started + WINDOWS_TIME_MIN {
            return Err("the rollout has not lasted for three windows");
        }
        let mut failures = 0;
        for other in items(&attempt["canaries"]).iter().filter(|other| other[0] == canary[0]) {
            let reports = self.polls.of(other, at).iter().map(|it| (it.exchange.began, it.report));
            failures += count_failures(reports, rollout, started);
        }
        if failures < WINDOWS_FAILURES_MIN {
            return Err("the canaries of its namespace have reported too few failures for three bad windows");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// A canary whose processes have reported these numbers of seconds ago.
    fn silent_for(seconds: &[u64]) -> Evidence {
        let ages = seconds.iter().copied().map(Duration::from_secs);
        let processes = ages.map(|age| Observed { age_max: Some(age), silence_max: age, may_have_ended: false });
        Evidence { processes: processes.collect(), ..Evidence::default() }
    }

    #[test]
    fn vanished_needs_silence_and_a_successor() {
        silent_for(&[30, 16, 1]).check_vanished().unwrap();
        assert!(silent_for(&[14, 1]).check_vanished().is_err());
        assert!(silent_for(&[16]).check_vanished().is_err());
    }

    #[test]
    fn at_an_abort_vanished_needs_silence_or_lost_reports() {
        let is_allowed = |seconds: &[u64]| Evidence { is_abort: true, ..silent_for(seconds) }.check_vanished().is_ok();
        assert!(is_allowed(&[16]));
        assert!(is_allowed(&[]));
        assert!(!is_allowed(&[4]));
    }

    #[test]
    fn left_needs_a_lasting_goodbye_or_the_silence_of_all_processes() {
        silent_for(&[20, 16]).check_left().unwrap();
        assert!(silent_for(&[20, 1]).check_left().is_err());
        let goodbye = |ago, others: &[u64]| Evidence { goodbyes: vec![Duration::from_secs(ago)], ..silent_for(others) };
        goodbye(6, &[]).check_left().unwrap();
        assert!(goodbye(6, &[1]).check_left().is_err());
        assert!(goodbye(1, &[]).check_left().is_err());
        Evidence { is_abort: true, ..goodbye(1, &[]) }.check_left().unwrap();
    }

    #[test]
    fn failures_count_after_the_start_and_in_processes_with_the_overlay() {
        let report = |process: &str, rollout: Option<&str>, failed: u64| {
            let applied = json!({ "rollout": rollout });
            json!({ "process": process, "applied": applied, "outcomes": { "failed": failed } })
        };
        let reports = [report("a", None, 20), report("b", None, 50), report("a", Some("1:9"), 24)];
        let reports = (0..).map(Duration::from_secs).zip(&reports);
        assert_eq!(count_failures(reports, &json!("1:9"), Duration::from_secs(1)), 4);
    }
}
