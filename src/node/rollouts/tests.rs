use std::time::Duration;

use super::decision::{Decision, Memory, Moment, pick};
use crate::api::{Candidate, Census, End, Followed, InstanceKey, Rejected, Report, RolloutView, Running};
use crate::base::{LogId, Monotonic, WallTime};
use crate::model::{Canaries, InstanceId, Key, Namespace, Progress, RolloutAttempt, RolloutPlan, Stage, StageId};
use crate::wire::InstanceStatus;

/// In seconds after the start of the stage.
const BAKE: u64 = 60;
const DEADLINE: u64 = 100;

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

fn wall(time: u64) -> WallTime {
    WallTime(1 << 40).after(seconds(time))
}

fn shop() -> Namespace {
    Namespace::parse("shop").expect("a namespace")
}

fn key(number: usize) -> InstanceKey {
    (shop(), InstanceId { name: format!("shop-{number}"), principal: "app".to_owned() })
}

fn stage() -> StageId {
    StageId { rollout: LogId::new(1, 9), number: 1 }
}

/// The report of a process that has run the change for this long.
fn running(time: u64) -> Report {
    Report {
        followed: Followed { namespace: shop(), prefix: String::new(), is_effective: true, resolves: false },
        sequence: 1,
        labels: Vec::new(),
        seen: None,
        applied: Some(Running { tag: "t".into(), revision: None, rollout: Some(stage().rollout), time: seconds(time) }),
        rejected: None,
        end: None,
        age: Duration::ZERO,
    }
}

fn ended(end: End) -> Report {
    Report { end: Some(end), ..running(BAKE) }
}

fn rejecting(rollout: Option<LogId>, key: &str) -> Report {
    let rejected = Rejected { tag: "t".into(), rollout, key: Some(key.into()), error: "free text".into() };
    Report { rejected: Some(rejected), ..running(BAKE) }
}

fn census(reports: &[Report]) -> Census {
    let mut census = Census::default();
    for (number, report) in reports.iter().enumerate() {
        census.instances.entry(key(number)).or_default().0.insert("1".to_owned(), report.clone());
    }
    census
}

fn moment(time: u64) -> Moment {
    let (now, agreed) = (Monotonic(seconds(time)), Some(wall(time)));
    Moment { now, agreed, leader_wait: Duration::ZERO, node_wait: Duration::ZERO, node_waits_max: seconds(120) }
}

/// A leader, and the stage that it drives.
struct Scene(Memory, RolloutView);

impl Scene {
    fn new(canaries: usize, percent: u8, tolerate_percent: u8) -> Scene {
        let stages = vec![Stage { percent, bake: Some(seconds(BAKE)), ..Stage::default() }];
        let plan = RolloutPlan { stages, tolerate_percent, ..RolloutPlan::default() };
        let attempt = RolloutAttempt {
            plan: plan.clone(),
            started_at: wall(0),
            progress: Progress { stage: stage(), is_picked: true, since: wall(0), deadline: Some(wall(DEADLINE)) },
            canaries: Canaries::from([(shop(), (0..canaries).map(|number| (key(number).1, None)).collect())]),
        };
        let view = RolloutView {
            home: shop(),
            id: "1".to_owned(),
            plan: Some(plan),
            attempt: Some(attempt),
            is_rolling: true,
            is_stale: false,
            reached: Default::default(),
            only: Some((shop(), [Key::parse("pool").expect("a key")].into())),
        };
        Scene(Memory::new(Monotonic::default()), view)
    }

    /// Applies amendments, and returns the decision after them.
    fn decide(&mut self, moment: Moment, reports: &[Report]) -> String {
        match self.0.decide(&self.1, self.1.attempt.as_ref().expect("it rolls"), &census(reports), &moment) {
            Decision::Amend(deadline, goodbyes) => {
                let attempt = self.1.attempt.as_mut().expect("it rolls");
                attempt.progress.deadline = deadline;
                attempt.canaries.entry(shop()).or_default().extend(goodbyes.into_values().flatten());
                self.decide(moment, reports)
            }
            Decision::Abort(why) => why,
            Decision::Pass { .. } => "pass".to_owned(),
            Decision::Pick { .. } => "pick".to_owned(),
            Decision::Wait => "wait".to_owned(),
        }
    }
}

#[test]
fn only_a_fresh_report_of_a_whole_bake_passes_a_stage() {
    assert_eq!(Scene::new(1, 5, 0).decide(moment(BAKE), &[running(BAKE)]), "pass");
    assert_eq!(Scene::new(1, 5, 0).decide(moment(BAKE - 1), &[running(10 * BAKE)]), "wait");
    let silent = Report { age: seconds(31), ..running(BAKE) };
    for reports in [&[][..], &[silent], &[running(BAKE - 1)], &[ended(End::Crash)]] {
        let mut scene = Scene::new(1, 5, 100);
        assert_eq!(scene.decide(moment(DEADLINE), reports), "wait");
        assert_eq!(scene.decide(moment(DEADLINE + 1), reports), "0 of 1 canaries were healthy at the deadline");
    }
}

#[test]
fn a_stage_needs_a_majority_and_tolerates_goodbyes() {
    let (good, left, crashed) = (running(BAKE), ended(End::Goodbye), ended(End::Crash));
    for (tolerated, others, expected) in [
        (0, [&good, &left], "pass"),
        (0, [&left, &left], "wait"),
        (24, [&good, &crashed], "wait"),
        (25, [&good, &crashed], "pass"),
        (100, [&crashed, &crashed], "wait"),
    ] {
        let reports = [&good, &good, others[0], others[1]].map(Report::clone);
        assert_eq!(Scene::new(4, 5, tolerated).decide(moment(BAKE), &reports), expected, "{tolerated}% {others:?}");
    }
}

#[test]
fn a_canary_that_returns_bakes_again() {
    let mut scene = Scene::new(1, 5, 0);
    assert_eq!(scene.decide(moment(10), &[ended(End::Goodbye)]), "wait");
    let decisions = [20, 19 + BAKE, 20 + BAKE].map(|time| scene.decide(moment(time), &[running(10 * BAKE)]));
    assert_eq!(decisions, ["wait", "wait", "pass"]);
}

#[test]
fn only_the_rejection_of_this_rollout_by_a_canary_aborts() {
    let (own, decide) = (Some(stage().rollout), |reports: &[Report]| Scene::new(1, 5, 100).decide(moment(1), reports));
    assert_eq!(decide(&[rejecting(own, "pool")]), "the canary shop-0 rejected pool");
    assert_eq!(decide(&[rejecting(own, "<text>")]), "the canary shop-0 rejected it");
    assert_eq!(decide(&[rejecting(None, "pool"), rejecting(own, "pool")]), "wait");
    assert_eq!(decide(&[rejecting(Some(LogId::new(1, 8)), "pool")]), "wait");
}

#[test]
fn waits_extend_the_deadline_and_a_failing_node_cannot_do_so_for_ever() {
    let mut scene = Scene::new(1, 5, 0);
    assert_eq!(scene.decide(Moment { leader_wait: seconds(30), ..moment(BAKE) }, &[running(BAKE)]), "wait");
    let unsettled = |time| Moment { node_wait: seconds(30), ..moment(time) };
    let aborted = (BAKE..1000).find(|time| scene.decide(unsettled(*time), &[]) != "wait");
    assert_eq!(aborted, Some(DEADLINE + 30 + 120 + 1));
    assert_eq!(Scene::new(1, 5, 0).decide(Moment { agreed: None, ..moment(1000) }, &[]), "wait");
}

#[test]
fn a_share_is_rounded_up_and_dead_canaries_count_towards_it() {
    let census = census(&vec![running(0); 21]);
    for (dead, percent, new) in [(0, 1, 1), (0, 5, 2), (0, 100, 21), (2, 5, 0), (2, 50, 9)] {
        let alive = census.instances.iter().filter(|(it, _)| (0..dead).all(|number| **it != key(number)));
        let status = InstanceStatus::Rejected;
        let candidates = Vec::from_iter(alive.map(|(key, processes)| Candidate { key, processes, status }));
        let picked = pick(&Scene::new(dead, percent, 0).1, stage(), &candidates, &census, false);
        assert_eq!(picked.map(|all| all.values().flatten().count()), Some(new), "{dead} dead, {percent}%");
    }
}

#[test]
fn only_a_crash_on_values_that_never_ran_keeps_counting() {
    let old = Report { end: Some(End::Crash), age: seconds(60), ..rejecting(None, "pool") };
    assert_eq!([old.has_crashed(), Report { applied: None, ..old }.has_crashed()], [false, true]);
}
