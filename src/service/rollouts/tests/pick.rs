//! The choice of canaries.

use confman_core::model::CANARIES_MAX;

use super::*;
use crate::rollouts::pick::pick;
use crate::rollouts::wave::Wave;

fn picked(rollout: &RolloutView, stage: StageId, fleet: &CollectedReports, is_patient: bool) -> Option<Vec<String>> {
    let followed = followed();
    let mut targets = Targets::default();
    targets.by_selection.insert(followed, Target { published_version: "published".into(), for_canaries: None });
    let canaries = pick(rollout, stage, &rollout.candidates(fleet, &targets), fleet, &Wave::default(), is_patient)?;
    Some(canaries.into_values().flatten().map(|(id, _)| id.name).collect())
}

fn current(count: usize) -> Vec<Report> {
    vec![on_version("published"); count]
}

#[test]
fn a_share_is_rounded_up_and_dead_canaries_count_towards_it() {
    for (dead, percent, new) in [(0, 1, 1), (0, 5, 2), (0, 100, 21), (2, 5, 0), (2, 50, 9)] {
        // The change may be the repair of values that all instances reject.
        let mut reports = vec![rejecting(None, "pool"); 21];
        reports[..dead].fill(ended(End::Crash));
        let names = picked(&rolling(dead, percent), first_stage(), &collected(&reports), false);
        assert_eq!(names.unwrap().len(), new, "{dead} dead, {percent}%");
    }
}

#[test]
fn a_patient_leader_waits_for_outdated_instances_and_none_picks_them() {
    let fleet = collected(&[on_version("old"), on_version("published")]);
    assert_eq!(picked(&rolling(0, 100), first_stage(), &fleet, true), None);
    assert_eq!(picked(&rolling(0, 100), first_stage(), &fleet, false).unwrap(), ["shop-1"]);
    assert_eq!(picked(&rolling(0, 50), first_stage(), &fleet, true).unwrap(), ["shop-1"]);
}

#[test]
fn instances_that_would_prove_little_are_picked_last() {
    let late = aged(9, on_version("published"));
    let unchecked = Report { details: Details { is_unchecked: true, ..Details::default() }, ..on_version("published") };
    let waiting = Report { restart_keys: vec!["port".to_owned()], ..on_version("published") };
    let mut young = on_version("published");
    young.applied.as_mut().unwrap().time = seconds(3);
    for worse in [late, unchecked, waiting, young] {
        for best in 0..4 {
            let mut reports = vec![worse.clone(); 4];
            reports[best] = aged(8, on_version("published"));
            let names = picked(&rolling(0, 25), first_stage(), &collected(&reports), false);
            assert_eq!(names.unwrap(), [instance(best).id.name], "{worse:?}");
        }
    }
}

#[test]
fn a_stage_with_labels_has_only_instances_with_them() {
    let mut rollout = rolling(1, 100);
    rollout.plan.as_mut().unwrap().stages[0].labels.insert("zone".into(), "a".into());
    let mut reports = current(3);
    reports[1].labels.push(("zone".into(), "b".into()));
    assert_eq!(picked(&rollout, first_stage(), &collected(&reports), false), None);
    reports[2].labels.push(("zone".into(), "a".into()));
    assert_eq!(picked(&rollout, first_stage(), &collected(&reports), false).unwrap(), ["shop-2"]);
}

#[test]
fn each_attempt_has_its_own_order() {
    let fleet = collected(&current(100));
    let of = |stage| picked(&rolling(0, 10), stage, &fleet, false);
    assert_ne!(of(first_stage()).unwrap(), of(StageId { rollout: LogId::new(1, 20), number: 1 }).unwrap());
    assert_eq!(of(first_stage().next()), None, "the plan has one stage");
}

#[test]
fn at_the_limit_each_namespace_gets_its_first_canary() {
    let mut rollout = rolling(CANARIES_MAX - 1, 100);
    rollout.reached.insert(namespace("web"), [].into());
    let mut fleet = collected(&current(CANARIES_MAX + 1));
    fleet.instances.insert(InstanceKey { namespace: namespace("web"), ..instance(7) }, processes(&current(1)));
    assert_eq!(picked(&rollout, first_stage(), &fleet, false).unwrap(), ["shop-7"]);
}
