//! The plan that policies require of a change request, from format level 5 on.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Namespace, Policies, Policy, RolloutPlan, Stage};

/// What a change request stores beside its `rollout`, whose bytes are those of format level 4.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RolloutTerms {
    /// The number of outcomes that the draft asks of each stage.
    pub min_outcomes: u64,
    /// The same number in the plan of the last attempt.
    pub attempt_min_outcomes: u64,
    /// The policies whose required stages its last publishing was allowed to skip.
    pub waived: BTreeSet<Namespace>,
    /// Whether it was created as a revert that is not a repair, under required stages or default ones that it asked for.
    pub is_staged_revert: bool,
}

/// How a request would skip required stages. Stored: the order is fixed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Shortcut {
    DirectWrite,
    Parents,
    OwnPlan,
    NoRollout,
    EarlyAdvance,
}

impl Policy {
    pub fn requires_stages(&self) -> bool {
        self.rollout_required == Some(true)
    }

    pub fn has_stages(&self) -> bool {
        self.rollout.as_ref().is_some_and(|plan| !plan.stages.is_empty())
    }

    /// Its `rollout`, with the number of outcomes.
    pub(super) fn plan(&self) -> Option<RolloutPlan> {
        let min_outcomes = self.rollout_min_outcomes.unwrap_or_default();
        self.rollout.clone().map(|plan| RolloutPlan { min_outcomes, ..plan })
    }
}

impl Policies {
    /// Those of them that are above one namespace.
    #[cfg(feature = "node")]
    pub fn of(&self, namespace: &Namespace) -> Policies {
        let above = namespace.with_parents().filter_map(|prefix| self.0.get_key_value(&prefix));
        Policies(above.map(|(prefix, policy)| (prefix.clone(), policy.clone())).collect())
    }

    /// The prefixes of the policies that require stages, in byte order.
    pub(super) fn requiring_stages(&self) -> impl Iterator<Item = &Namespace> {
        self.0.iter().filter(|(_, (_, policy))| policy.requires_stages()).map(|(prefix, _)| prefix)
    }

    pub(crate) fn require_stages(&self) -> bool {
        self.requiring_stages().next().is_some()
    }

    /// Whether one of them requires stages, and does not let instances that check nothing pass them.
    #[cfg(feature = "node")]
    pub fn require_checks(&self) -> bool {
        self.0.values().any(|(_, policy)| policy.requires_stages() && policy.rollout_accept_unchecked != Some(true))
    }

    /// One plan that satisfies all policies that require stages.
    pub(super) fn required_plan(&self) -> Option<RolloutPlan> {
        let policies = self.0.values().map(|(_, policy)| policy);
        policies.filter(|policy| policy.requires_stages()).filter_map(Policy::plan).reduce(RolloutPlan::merged)
    }
}

impl Stage {
    /// Whether the longer one of two stages does the work of both.
    fn is_like(&self, other: &Stage) -> bool {
        self.percent == other.percent && self.labels == other.labels && self.bake.is_some() == other.bake.is_some()
    }
}

impl RolloutPlan {
    /// The plan with the stages of both in their orders, and with the stricter limits.
    pub fn merged(mut self, mut other: RolloutPlan) -> RolloutPlan {
        if other.timeout() > self.timeout() {
            self.timeout = other.timeout;
        }
        self.tolerate_percent = self.tolerate_percent.min(other.tolerate_percent);
        self.min_outcomes = self.min_outcomes.max(other.min_outcomes);
        self.principals.append(&mut other.principals);
        let mut next = 0;
        for stage in other.stages {
            let is_wider = |own: &Stage| own.percent > stage.percent && own.labels.is_empty();
            next += self.stages[next..].iter().take_while(|own| !own.is_like(&stage) && !is_wider(own)).count();
            match self.stages.get_mut(next).filter(|own| own.is_like(&stage)) {
                Some(own) => own.bake = own.bake.max(stage.bake),
                None => self.stages.insert(next, stage),
            }
            next += 1;
        }
        self
    }

    /// The first way in which it checks less than a required plan. The text continues "the stages".
    pub(super) fn weakness(&self, required: &RolloutPlan) -> Option<&'static str> {
        let time = |plan: &RolloutPlan| plan.stages.iter().filter_map(|stage| stage.bake).sum::<Duration>();
        let first_share = |plan: &RolloutPlan| plan.stages.first().map(|stage| stage.percent);
        let waits = |plan: &RolloutPlan| plan.stages.iter().any(|stage| stage.bake.is_none());
        let both_name_principals = !self.principals.is_empty() && !required.principals.is_empty();
        let ways = [
            (time(self) < time(required), "take less time"),
            (first_share(self) > first_share(required), "begin with a larger share"),
            (waits(required) && !waits(self), "do not wait for a publisher"),
            (self.tolerate_percent > required.tolerate_percent, "tolerate more failures"),
            (self.min_outcomes < required.min_outcomes, "wait for fewer outcomes"),
            (both_name_principals && self.principals.is_disjoint(&required.principals), "are for other principals"),
        ];
        ways.into_iter().find_map(|(applies, way)| applies.then_some(way))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each stage is a share and its seconds. With 0 seconds, it has no time.
    fn plan(stages: &[(u8, u64)]) -> RolloutPlan {
        let stage = |&(percent, seconds): &(u8, u64)| Stage {
            percent,
            bake: (seconds > 0).then(|| Duration::from_secs(seconds)),
            ..Stage::default()
        };
        RolloutPlan { stages: stages.iter().map(stage).collect(), ..RolloutPlan::default() }
    }

    #[test]
    fn a_merged_plan_has_the_stages_of_both_and_the_stricter_limits() {
        let outer = RolloutPlan { tolerate_percent: 10, min_outcomes: 7, ..plan(&[(5, 60), (100, 60)]) };
        let inner = RolloutPlan { tolerate_percent: 50, ..plan(&[(5, 1), (50, 0), (100, 90)]) };
        let both = RolloutPlan { stages: plan(&[(5, 60), (50, 0), (100, 90)]).stages, ..outer.clone() };
        assert_eq!(outer.clone().merged(inner.clone()), both);
        assert_eq!(inner.merged(outer.clone()), both);
        assert_eq!(outer.clone().merged(outer.clone()), outer);
    }

    #[test]
    fn each_limit_of_a_required_plan_can_be_missed() {
        let required = RolloutPlan { min_outcomes: 7, principals: ["a".into()].into(), ..plan(&[(5, 60), (50, 0)]) };
        let staged = |stages| RolloutPlan { stages: plan(stages).stages, ..required.clone() };
        assert_eq!(staged(&[(1, 30), (9, 30), (9, 0)]).weakness(&required), None);
        for weaker in [
            staged(&[(5, 59), (50, 0)]),
            staged(&[(6, 60), (50, 0)]),
            staged(&[(5, 60), (50, 60)]),
            RolloutPlan { tolerate_percent: 1, ..required.clone() },
            RolloutPlan { min_outcomes: 6, ..required.clone() },
            RolloutPlan { principals: ["b".into()].into(), ..required.clone() },
        ] {
            assert!(weaker.weakness(&required).is_some(), "{weaker:?}");
        }
    }
}
