//! Runs that go deep into one topic. Most of their requests are steps of [routines](super::Routine).

mod conditions;
mod table;
mod walks;

use std::collections::BTreeSet;

use rand::RngExt;
use rand::rngs::StdRng;

use super::generate::pick;
use super::{Feature, Routine, Schedule};
use crate::seed::stream;

/// One of so many runs with a topic has walks.
const WALKS_ONE_IN: u32 = 3;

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
        let has_walks = stream(seed, "schedule/topic/walks").random_ratio(1, WALKS_ONE_IN);
        pick(&mut stream(seed, "schedule/topic"), if has_walks { walks::TOPICS } else { table::TOPICS })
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
    use super::*;
    use crate::schedule::generate_with;

    #[test]
    fn seeds_draw_each_topic_with_its_features() {
        let mut names = BTreeSet::new();
        for schedule in (0..300).map(|seed| generate_with(seed, &[Feature::Topic])) {
            schedule.check().unwrap();
            let topic = Topic::of_seed(schedule.seed);
            assert!(topic.features.iter().all(|feature| feature.is_in(&schedule)), "{}", topic.name);
            names.extend(schedule.workload.topic);
        }
        assert_eq!(names.len(), table::TOPICS.len() + walks::TOPICS.len());
    }
}
