//! Which namespaces a stage holds back at first, if it has many.
//!
//! Each namespace rounds its share up, so a stage of 5 % would give a change to all services at once. Therefore a stage
//! begins with its share of the namespaces. When that first wave is healthy, a second one adds those that the stage must have.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::sha256;
use confman_core::model::{Fate, Namespace, StageId};

use super::canaries::{Candidate, RolloutView};
use super::collected::CollectedReports;
use super::pick::LabelFilter;

limits! {
    /// A stage begins with at least this many namespaces. Fewer would say little about the others.
    NAMESPACES_MIN: usize = 20;
    /// The first wave of a stage without a time lasts this long.
    pub(super) UNTIMED_WAVE: Duration = Duration::from_secs(30);
}

/// The default holds nothing back.
#[derive(Default)]
pub(super) struct Wave {
    /// Whether the stage has more namespaces than it must begin with.
    pub is_wide: bool,
    /// The namespaces that get less than the share of the stage, with their percentages.
    held_back: BTreeMap<Namespace, u8>,
}

/// What a wave is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Turn {
    /// A stage gets its first canaries.
    Beginning,
    First,
    Second,
}

/// The instances of one namespace that have the labels of a stage.
#[derive(Default)]
struct Members {
    /// Whether one is or was a canary. A value that makes instances leave must not move on to other namespaces.
    has_had_change: bool,
    placed: usize,
    unpicked: usize,
}

impl Wave {
    pub fn new(
        rollout: &RolloutView,
        id: StageId,
        turn: Turn,
        candidates: &[Candidate<'_>],
        collected: &CollectedReports,
    ) -> Wave {
        let mut all: Vec<_> = members(rollout, id, candidates, collected).into_iter().collect();
        let Some(plan) = rollout.plan.as_ref().filter(|_| all.len() > NAMESPACES_MIN.get()) else {
            return Wave::default();
        };
        let Some((stage, first_stage)) = plan.stage(id).zip(plan.stages.first()) else { return Wave::default() };
        let share = (all.len() * usize::from(stage.percent)).div_ceil(100).max(NAMESPACES_MIN.get());
        let seed = id.rollout.to_string();
        // A service with a single instance would be down if the value is bad.
        all.sort_by_cached_key(|(namespace, members)| {
            let drawbacks = [!members.has_had_change, members.unpicked < 2];
            (drawbacks, sha256(&[seed.as_bytes(), namespace.as_str().as_bytes()]))
        });

        let takes_all = turn == Turn::Second && plan.stage(id.next()).is_none();
        let takes_bound = turn == Turn::Second || id.number > 1;
        let mut held_back = BTreeMap::new();
        for (rank, (namespace, members)) in all.into_iter().enumerate() {
            let is_bound = rollout.bound.contains_key(&namespace);
            if !(rank < share || members.has_had_change || takes_all || (is_bound && takes_bound)) {
                held_back.insert(namespace, 0);
            } else if is_bound && first_stage.percent < stage.percent && members.is_new(turn, first_stage.percent) {
                held_back.insert(namespace, first_stage.percent);
            }
        }
        Wave { is_wide: true, held_back }
    }

    /// The share of the instances of a namespace, in a stage with this percentage.
    pub fn percent(&self, namespace: &Namespace, of_stage: u8) -> u8 {
        self.held_back.get(namespace).copied().unwrap_or(of_stage)
    }

    pub fn holds_back(&self, namespace: &Namespace) -> bool {
        self.held_back.contains_key(namespace)
    }

    pub fn holds_any_back(&self) -> bool {
        !self.held_back.is_empty()
    }
}

impl Members {
    /// Whether the namespace has missed the earlier stages, as when a person has passed them.
    fn is_new(&self, turn: Turn, first_percent: u8) -> bool {
        match turn {
            Turn::Beginning => self.placed == 0,
            Turn::First => self.placed <= ((self.placed + self.unpicked) * usize::from(first_percent)).div_ceil(100),
            Turn::Second => false,
        }
    }
}

fn members(
    rollout: &RolloutView,
    id: StageId,
    candidates: &[Candidate<'_>],
    collected: &CollectedReports,
) -> BTreeMap<Namespace, Members> {
    let mut labels = LabelFilter::new(rollout, id, collected);
    let mut all = BTreeMap::<_, Members>::new();
    for canary in rollout.canaries() {
        let fate = canary.record.fate();
        if fate != Some(Fate::Unaffected) && labels.admits(&canary.key, collected.processes(&canary.key)) {
            let members = all.entry(canary.key.namespace).or_default();
            members.has_had_change = true;
            members.placed += usize::from(fate.is_none_or(Fate::is_failure));
        }
    }
    for candidate in candidates {
        if !rollout.has_picked(candidate.key) && labels.admits(candidate.key, candidate.processes) {
            all.entry(candidate.key.namespace.clone()).or_default().unpicked += 1;
        }
    }
    all
}
