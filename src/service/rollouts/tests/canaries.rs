//! Which instances can be canaries, and the health of a canary.

use confman_core::model::{CanaryRecord, Fate};

use super::*;
use crate::rollouts::canaries::Canary;
use crate::rollouts::examiner::{CanaryHealth, Examiner};

/// The health of a canary ten seconds after the bake.
fn health(left_at: Option<u64>, reports: &[Report]) -> CanaryHealth {
    let canary = Canary { key: instance(0), left_at: left_at.map(wall), record: CanaryRecord::default() };
    let attempt = rolling(1, 5).attempt.expect("it rolls");
    Examiner::new(&attempt, wall(BAKE + 10)).examine(canary, &processes(reports)).health
}

#[test]
fn a_canary_is_healthy_if_a_live_process_reports_a_whole_bake_of_this_stage() {
    let rejection = rejecting(Some(first_stage().rollout), "pool");
    let given = History { given: Some(first_stage().rollout), lifetime: seconds(30), ..History::default() };
    let starting = Report { applied: None, history: given, ..running(0) };
    let sidecar = Report { details: Details { is_unaffected: true, ..Details::default() }, ..running(1) };
    for (reports, expected) in [
        (vec![running(BAKE), starting], CanaryHealth::Unproven),
        (vec![sidecar.clone(), on_version("published")], CanaryHealth::Unproven),
        (vec![sidecar], CanaryHealth::Retired(Fate::Unaffected)),
        (vec![], CanaryHealth::Silent),
        (vec![aged(10, running(BAKE))], CanaryHealth::Healthy),
        (vec![aged(11, running(10 * BAKE))], CanaryHealth::Unproven),
        (vec![running(BAKE - 1)], CanaryHealth::Unproven),
        (vec![on_version("published")], CanaryHealth::Unproven),
        (vec![ended(End::Crash), running(BAKE)], CanaryHealth::Retired(Fate::Crashed)),
        (vec![ended(End::Goodbye)], CanaryHealth::Away),
        (vec![ended(End::Goodbye), running(BAKE)], CanaryHealth::Healthy),
        (vec![running(BAKE), aged(50, rejection.clone())], CanaryHealth::Retired(Fate::Rejected)),
        (vec![Report { end: Some(End::Goodbye), ..rejection }], CanaryHealth::Retired(Fate::Rejected)),
    ] {
        assert_eq!(health(None, &reports), expected, "{reports:?}");
    }
}

#[test]
fn only_a_later_report_takes_back_a_recorded_goodbye() {
    assert_eq!(health(Some(BAKE + 5), &[]), CanaryHealth::Away);
    assert_eq!(health(Some(BAKE + 5), &[aged(6, running(BAKE))]), CanaryHealth::Away);
    assert_eq!(health(Some(BAKE + 5), &[aged(5, running(BAKE))]), CanaryHealth::Healthy);
}

#[test]
fn a_candidate_reports_and_is_allowed_by_both_the_policy_and_the_plan() {
    let collected = collected(&[running(0), on_version("old"), aged(31, running(0)), ended(End::Goodbye)]);
    let count = |rollout: &RolloutView| rollout.candidates(&collected, &targets(&followed())).len();
    for (of_policy, of_plan, expected) in [("", "", 2), ("app ci", "app", 2), ("app ci", "ci", 0), ("ci", "app", 0)] {
        let mut rollout = rolling(0, 5);
        rollout.reached.insert(shop(), of_policy.split_whitespace().map(String::from).collect());
        rollout.plan.as_mut().unwrap().principals = of_plan.split_whitespace().map(String::from).collect();
        assert_eq!(count(&rollout), expected, "policy {of_policy:?}, plan {of_plan:?}");
    }
    assert_eq!(count(&RolloutView { reached: [].into(), ..rolling(0, 5) }), 0);
}

#[test]
fn instances_in_a_crash_loop_are_candidates_if_no_other_one_is() {
    let crashed = Report { end: Some(End::Crash), ..on_version("published") };
    for (other, expected) in [(crashed.clone(), 1), (running(0), 0)] {
        let mut collected = collected(&[other]);
        collected.instances.insert(instance(1), processes(&[aged(20, crashed.clone()), crashed.clone()]));
        let candidates = rolling(0, 5).candidates(&collected, &targets(&followed()));
        assert_eq!(candidates.iter().map(|candidate| candidate.key).collect::<Vec<_>>(), [&instance(expected)]);
    }
}

#[test]
fn a_server_is_a_candidate_between_two_workers() {
    for (names, expected) in [(["server/1", "server/2"], 1), (["1", "2"], 0)] {
        let mut server = Processes::default();
        server.add(names[0].to_owned(), aged(BAKE + 3, ended(End::Goodbye)));
        server.add(names[1].to_owned(), aged(2, ended(End::Goodbye)));
        let collected = CollectedReports { instances: [(instance(0), server)].into(), ..CollectedReports::default() };
        assert_eq!(rolling(0, 5).candidates(&collected, &targets(&followed())).len(), expected);
    }
}
