//! Runs that go deep into one topic. Most of their requests are steps of [routines](super::Routine).

mod cases;
mod conditions;
mod single_node;
mod table;
mod walks;

use std::collections::BTreeSet;

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IteratorRandom;

use super::generate::pick;
use super::{Feature, Routine, Schedule};
use crate::seed::stream;

/// One of so many runs with a topic has a case or walks.
const SINGLE_NODE_ONE_IN: u32 = 3;

/// Routines that suit each other, with what they need.
pub(super) struct Topic {
    name: &'static str,
    features: &'static [Feature],
    routines: &'static [&'static str],
    /// Changes the settings and the faults.
    prepare: fn(&mut Schedule, &mut StdRng),
}

impl Topic {
    pub fn of_seed(seed: u64) -> &'static Topic {
        let rng = &mut stream(seed, "schedule/topic/walks");
        if !rng.random_ratio(1, SINGLE_NODE_ONE_IN) {
            pick(&mut stream(seed, "schedule/topic"), table::TOPICS)
        } else if rng.random_bool(0.5) {
            pick(rng, walks::TOPICS)
        } else {
            cases::all().choose(rng).expect("there are cases")
        }
    }

    /// These features, and those that the routines need.
    pub fn features_with(&self, others: &BTreeSet<Feature>) -> BTreeSet<Feature> {
        others.iter().chain(self.features).copied().collect()
    }

    /// Adds the topic to a dense run that has its features.
    pub fn add_to(&self, schedule: &mut Schedule) {
        let rng = &mut stream(schedule.seed, "schedule/topic/conditions");
        let parse = |text: &&str| Routine::try_from((*text).to_owned()).expect("the table has valid routines");
        schedule.workload.topic = Some(self.name.to_owned());
        schedule.workload.routines = self.routines.iter().map(parse).collect();
        conditions::suit_routines(schedule, rng);
        (self.prepare)(schedule, rng);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::schedule::generate_with;

    #[test]
    fn seeds_draw_each_topic_with_its_features() {
        let mut names = BTreeSet::new();
        let seed_of_each = BTreeMap::from_iter((0..5_000).map(|seed| (Topic::of_seed(seed).name, seed)));
        for seed in (0..300).chain(seed_of_each.into_values()) {
            let schedule = generate_with(seed, &[Feature::Topic]);
            schedule.check().unwrap();
            let topic = Topic::of_seed(schedule.seed);
            assert!(topic.features.iter().all(|feature| feature.is_in(&schedule)), "{}", topic.name);
            names.extend(schedule.workload.topic);
        }
        assert_eq!(names.len(), table::TOPICS.len() + walks::TOPICS.len() + cases::all().count());
    }
}
