//! Whether a stage waits, passes or fails.

use confman_core::base::NodeId;
use confman_core::config::RolloutWaits;

use super::*;
use crate::rollouts::stage::{Decision, Round, Tracker};
use crate::rollouts::timing::Disruptions;

/// A leader, and the rollout that it drives.
struct Scene {
    tracker: Tracker,
    rollout: RolloutView,
}

impl Scene {
    fn new(canaries: usize, tolerate_percent: u8) -> Scene {
        let mut scene = Scene { tracker: Tracker::default(), rollout: rolling(canaries, 5) };
        scene.attempt().plan.tolerate_percent = tolerate_percent;
        scene
    }

    fn attempt(&mut self) -> &mut RolloutAttempt {
        self.rollout.attempt.as_mut().expect("it rolls")
    }

    /// Applies amendments, and returns the decision after them.
    fn decide(&mut self, timing: Timing, reports: &[Report]) -> String {
        let attempt = self.attempt().clone();
        let collected = &collected(reports);
        let round =
            Round { rollout: &self.rollout, attempt: &attempt, collected, candidates: Some(&[]), timing: &timing };
        match self.tracker.decide(&round) {
            Decision::Widen { .. } => panic!("the stage has one wave"),
            Decision::Revise { deadline, records } => {
                self.attempt().progress.deadline = deadline;
                let before = self.rollout.records.clone();
                for (namespace, records) in records {
                    self.rollout.records.entry(namespace).or_default().extend(records);
                }
                assert!(
                    self.rollout.records != before || *self.attempt() != attempt,
                    "a revision must change something"
                );
                self.decide(timing, reports)
            }
            Decision::Amend { deadline, goodbyes } => {
                self.attempt().progress.deadline = deadline;
                self.attempt().canaries.entry(shop()).or_default().extend(goodbyes.into_values().flatten());
                assert_ne!(*self.attempt(), attempt, "an amendment must change something");
                self.decide(timing, reports)
            }
            Decision::Abort { why, .. } => why,
            Decision::Pass { .. } => "pass".to_owned(),
            Decision::Pick { is_patient: true, .. } => "pick patiently".to_owned(),
            Decision::Pick { .. } => "pick".to_owned(),
            Decision::Wait => "wait".to_owned(),
        }
    }
}

#[test]
fn only_a_fresh_report_of_a_whole_bake_passes_a_stage() {
    assert_eq!(Scene::new(1, 0).decide(timing(BAKE), &[running(BAKE)]), "pass");
    assert_eq!(Scene::new(1, 0).decide(timing(BAKE - 1), &[running(10 * BAKE)]), "wait");
    let silent = Report { age: seconds(31), ..running(BAKE) };
    for (reports, fates) in [
        (&[][..], " (1 vanished)"),
        (&[silent], " (1 vanished)"),
        (&[running(BAKE - 1)], ""),
        (&[ended(End::Crash)], " (1 crashed)"),
    ] {
        let mut scene = Scene::new(1, 100);
        assert_eq!(scene.decide(timing(DEADLINE), reports), "wait");
        assert_eq!(
            scene.decide(timing(DEADLINE + 1), reports),
            format!("0 of 1 canaries were healthy at the deadline{fates}")
        );
    }
}

#[test]
fn a_stage_needs_a_majority_and_tolerates_goodbyes() {
    let good = running(BAKE);
    let left = ended(End::Goodbye);
    let crashed = ended(End::Crash);
    let failed = "1 of 4 canaries failed (1 crashed)";
    // A canary that is away holds the stage for 35 seconds.
    for (tolerated, others, expected) in [
        (0, [&good, &left], ["wait", "pass"]),
        (0, [&left, &left], ["wait", "wait"]),
        (24, [&good, &crashed], [failed, failed]),
        (25, [&good, &crashed], ["pass", "pass"]),
        (100, [&crashed, &crashed], ["wait", "wait"]),
    ] {
        let reports = [&good, &good, others[0], others[1]].map(Report::clone);
        let mut scene = Scene::new(4, tolerated);
        let decisions = [BAKE, BAKE + 36].map(|time| scene.decide(timing(time), &reports));
        assert_eq!(decisions, expected, "{tolerated}% {others:?}");
    }
}

#[test]
fn a_canary_that_returns_bakes_again() {
    let mut scene = Scene::new(1, 0);
    assert_eq!(scene.decide(timing(10), &[ended(End::Goodbye)]), "wait");
    let decisions = [20, 19 + BAKE, 20 + BAKE].map(|time| scene.decide(timing(time), &[running(time - 20)]));
    assert_eq!(decisions, ["wait", "wait", "pass"]);
}

#[test]
fn only_the_rejection_of_this_rollout_by_a_canary_aborts() {
    let own = Some(first_stage().rollout);
    let decide = |reports: &[Report]| Scene::new(1, 100).decide(timing(1), reports);
    assert_eq!(decide(&[rejecting(own, "pool")]), "the canary shop-0 rejected pool (1 rejected)");
    assert_eq!(decide(&[rejecting(own, "<text>")]), "the canary shop-0 rejected it (1 rejected)");
    assert_eq!(decide(&[rejecting(None, "pool"), rejecting(own, "pool")]), "wait");
    assert_eq!(decide(&[rejecting(Some(LogId::new(1, 8)), "pool")]), "wait");
}

#[test]
fn waits_extend_the_deadline_and_a_failing_node_cannot_do_so_for_ever() {
    let mut scene = Scene::new(1, 0);
    assert_eq!(scene.decide(Timing { leader_wait: seconds(30), ..timing(BAKE) }, &[running(BAKE)]), "wait");
    let unsettled = |time| Timing { node_wait: seconds(30), ..timing(time) };
    let aborted = (BAKE..1000).find(|time| scene.decide(unsettled(*time), &[]) != "wait");
    assert_eq!(aborted, Some(DEADLINE + 30 + 120 + 1));
    assert_eq!(Scene::new(1, 0).decide(Timing { agreed: None, ..timing(1000) }, &[]), "wait");
}

#[test]
fn a_stage_picks_before_it_can_pass() {
    let mut scene = Scene::new(1, 0);
    scene.attempt().progress.is_picked = false;
    let decisions = [0, 7, 8, DEADLINE, DEADLINE + 1].map(|time| scene.decide(timing(time), &[running(BAKE)]));
    let failure = "no instance could be picked as a canary before the deadline";
    assert_eq!(decisions, ["pick patiently", "pick patiently", "pick", "pick", failure]);
}

#[test]
fn a_stage_without_a_time_waits_for_a_person_until_the_change_is_stale() {
    let mut scene = Scene::new(1, 0);
    scene.attempt().plan.stages[0].bake = None;
    scene.attempt().progress.deadline = None;
    assert_eq!(scene.decide(timing(1000), &[running(1000)]), "wait");
    scene.rollout.is_stale = true;
    assert_eq!(scene.decide(timing(1001), &[running(1001)]), "an entry has changed in the meantime");
}

#[test]
fn each_namespace_needs_a_healthy_canary() {
    let mut scene = Scene::new(4, 100);
    scene.attempt().canaries.insert(namespace("web"), [(instance(0).id, None)].into());
    let reports = [running(BAKE), running(BAKE), running(BAKE), aged(10, ended(End::Goodbye))];
    let failure = "3 of 5 canaries were healthy at the deadline, and a namespace had none (1 vanished, 1 left)";
    assert_eq!(scene.decide(timing(DEADLINE + 1), &reports), failure);
}

#[test]
fn a_notice_names_nothing_of_another_namespace() {
    let reports = [rejecting(Some(first_stage().rollout), "pool")];
    let mut scene = Scene::new(1, 0);
    scene.rollout.only.as_mut().unwrap().namespace = namespace("base");
    assert_eq!(scene.decide(timing(1), &reports), "a canary rejected pool (1 rejected)");
    scene.rollout.only = None;
    assert_eq!(scene.decide(timing(1), &reports), "a canary rejected it (1 rejected)");
}

#[test]
fn clocks_that_were_set_back_do_not_hold_a_stage() {
    let mut scene = Scene::new(1, 0);
    assert_eq!(scene.decide(timing(0), &[running(0)]), "wait");
    assert_eq!(scene.decide(Timing { agreed: Some(wall(0)), ..timing(BAKE) }, &[running(BAKE)]), "pass");
}

#[test]
fn a_wait_follows_an_election_and_each_failure_or_start_of_a_node() {
    let mut disruptions = Disruptions::new(at(0));
    let mut waits_at = |time, missing: Option<u64>, uptime| {
        let unreachable = missing.into_iter().map(NodeId).collect();
        let collected = CollectedReports { unreachable, uptime_min: seconds(uptime), ..CollectedReports::default() };
        let waits = RolloutWaits { leader: seconds(10), node: seconds(30) };
        let timing = disruptions.observe(&collected, waits, at(time), None);
        [timing.leader_wait.as_secs(), timing.node_wait.as_secs()]
    };
    assert_eq!(waits_at(4, None, 900), [6, 0]);
    assert_eq!(waits_at(20, Some(2), 900), [0, 30]);
    assert_eq!(waits_at(45, Some(2), 900), [0, 5]);
    assert_eq!(waits_at(60, None, 900), [0, 30]);
    assert_eq!(waits_at(100, None, 2), [0, 28]);
}

#[test]
fn a_node_that_is_still_missing_after_a_round_without_rollouts_causes_a_new_wait() {
    let unreachable = [NodeId(2)].into();
    let collected = CollectedReports { unreachable, uptime_min: seconds(900), ..CollectedReports::default() };
    let waits = RolloutWaits { leader: seconds(10), node: seconds(30) };
    let mut disruptions = Disruptions::new(at(0));
    disruptions.observe(&collected, waits, at(20), None);
    assert_eq!(disruptions.observe(&collected, waits, at(60), None).node_wait, Duration::ZERO);
    // The node may have come back and failed again in the meantime.
    disruptions.skip_round();
    assert_eq!(disruptions.observe(&collected, waits, at(100), None).node_wait, waits.node);
}

#[test]
fn silent_canaries_keep_their_places_after_the_failure_of_a_node() {
    for (node_wait, retired) in [(30, 0), (0, 1)] {
        let mut scene = Scene::new(1, 0);
        let reports = [aged(20, running(5)), aged(20, on_version("published"))];
        scene.decide(Timing { node_wait: seconds(node_wait), ..timing(30) }, &reports);
        assert_eq!(scene.rollout.record(&instance(0)).retirement.iter().count(), retired);
    }
}
