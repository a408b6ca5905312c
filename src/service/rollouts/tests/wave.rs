//! Rollouts to many namespaces.

use super::*;
use crate::rollouts::canaries::Binding;
use crate::rollouts::stage::{Decision, Round, Tracker};

/// Services whose canaries are healthy at once.
struct Company {
    rollout: RolloutView,
    instances: Vec<InstanceKey>,
}

impl Company {
    /// Each stage has its percentage and its time. The sizes are those of the services.
    fn new(stages: &[(u8, Option<u64>)], sizes: &[usize], is_bound: bool) -> Company {
        let stage =
            |&(percent, bake): &(u8, Option<u64>)| Stage { percent, bake: bake.map(seconds), ..Stage::default() };
        let plan = RolloutPlan { stages: stages.iter().map(stage).collect(), ..RolloutPlan::default() };
        let mut company =
            Company { rollout: RolloutView { plan: Some(plan.clone()), ..rolling(0, 1) }, instances: Vec::new() };
        company.attempt().plan = plan;
        company.attempt().canaries.clear();
        for (number, size) in sizes.iter().enumerate() {
            let service = namespace(&format!("s{number}"));
            company.instances.extend((0..*size).map(|n| InstanceKey { namespace: service.clone(), ..instance(n) }));
            company.rollout.reached.insert(service.clone(), [].into());
            company
                .rollout
                .bound
                .extend(is_bound.then_some((service, Binding { has_own_policy: false, min_outcomes: 0 })));
        }
        company
    }

    fn attempt(&mut self) -> &mut RolloutAttempt {
        self.rollout.attempt.as_mut().expect("it rolls")
    }

    fn with_round<T>(&self, decide: impl FnOnce(&Round<'_>) -> T) -> T {
        let report = |key| if self.rollout.has_picked(key) { running(BAKE) } else { on_version("published") };
        let instances = self.instances.iter().map(|key| (key.clone(), processes(&[report(key)]))).collect();
        let collected = &CollectedReports { instances, ..CollectedReports::default() };
        let target = Target { published_version: "published".into(), for_canaries: None };
        let candidates = self.rollout.candidates(collected, &Targets { by_selection: [(followed(), target)].into() });
        decide(&Round {
            rollout: &self.rollout,
            attempt: self.rollout.attempt.as_ref().expect("it rolls"),
            collected,
            candidates: Some(&candidates),
            timing: &timing(BAKE),
        })
    }

    /// The numbers of namespaces with canaries, and of canaries, after each wave. A person passes the stages without a time.
    fn waves(&mut self) -> Vec<(usize, usize)> {
        let mut waves = Vec::new();
        for number in 1..=self.attempt().plan.stages.len() as u32 {
            let id = StageId { number, ..first_stage() };
            self.rollout.is_widened = false;
            let mut canaries = self.with_round(|round| round.pick(id, false)).expect("it has canaries");
            self.attempt().progress.stage = id;
            loop {
                for (namespace, added) in canaries {
                    self.attempt().canaries.entry(namespace).or_default().extend(added);
                }
                waves.push((self.attempt().canaries.len(), self.attempt().count()));
                canaries = match self.with_round(|round| Tracker::default().decide(round)) {
                    Decision::Widen { canaries, .. } => canaries,
                    Decision::Pass { .. } | Decision::Wait => break,
                    other => panic!("{other:?} after {waves:?}"),
                };
                self.rollout.is_widened = true;
            }
        }
        waves
    }
}

const TIMED: Option<u64> = Some(BAKE);

#[test]
fn a_stage_takes_its_share_of_the_namespaces_and_the_last_one_all() {
    let waves = |stages: &[_], services| Company::new(stages, &vec![4; services], false).waves();
    assert_eq!(waves(&[(5, TIMED), (50, TIMED), (100, TIMED)], 600), [(30, 30), (300, 600), (600, 2400)]);
    assert_eq!(waves(&[(5, TIMED)], 100), [(20, 20), (100, 100)]);
    assert_eq!(waves(&[(5, TIMED), (100, TIMED)], 20), [(20, 20), (20, 80)]);
}

#[test]
fn a_namespace_that_requires_stages_begins_with_the_share_of_the_first_one() {
    let waves = |bake| Company::new(&[(5, bake), (100, bake)], &[4; 100], true).waves();
    assert_eq!(waves(TIMED), [(20, 20), (100, 100), (100, 400)]);
    assert_eq!(waves(None), [(20, 20), (100, 160), (100, 400)]);
}

#[test]
fn services_with_a_single_instance_come_last() {
    let mut company = Company::new(&[(5, TIMED), (50, TIMED)], &[[1; 20], [4; 20]].concat(), false);
    assert_eq!(company.waves(), [(20, 20), (20, 40), (40, 60)]);
}
