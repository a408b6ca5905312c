//! Which group has which namespaces.
//!
//! Source: the guide on Raft groups, "Split".

use std::collections::BTreeSet;

use confman_core::base::GroupId;
use sha2::{Digest, Sha256};

use super::request::is_within;

/// What a split takes from group 0.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Take {
    pub prefixes: Vec<String>,
    pub slots: BTreeSet<u8>,
}

/// The groups other than group 0, each with what it has taken.
#[derive(Clone, Default)]
pub struct Routes(pub Vec<(GroupId, Take)>);

impl From<&confman_core::model::Take> for Take {
    fn from(take: &confman_core::model::Take) -> Take {
        let mut slots = BTreeSet::new();
        for range in take.slots.to_string().split_terminator(',') {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            let [first, last] = [first, last].map(|slot| slot.parse::<u8>().expect("a slot is a byte"));
            slots.extend(first..=last);
        }
        Take { prefixes: take.prefixes.iter().map(ToString::to_string).collect(), slots }
    }
}

impl Routes {
    fn prefixes(&self) -> impl Iterator<Item = (&str, GroupId)> {
        self.0.iter().flat_map(|(group, take)| take.prefixes.iter().map(|prefix| (prefix.as_str(), *group)))
    }

    /// The longest prefix decides, then the slot. Group 0 has the rest.
    pub fn group_of(&self, namespace: &str) -> GroupId {
        let covering = self.prefixes().filter(|(prefix, _)| is_within(namespace, prefix));
        if let Some((_, group)) = covering.max_by_key(|(prefix, _)| prefix.len()) {
            return group;
        }
        if namespace.is_empty() || self.0.iter().all(|(_, take)| take.slots.is_empty()) {
            return GroupId::MAIN;
        }
        let first_segment = namespace.split('/').next().unwrap_or_default();
        let slot = Sha256::digest(first_segment)[0];
        self.0.iter().find(|(_, take)| take.slots.contains(&slot)).map_or(GroupId::MAIN, |(group, _)| *group)
    }

    /// The groups of a namespace and of all below it.
    pub fn groups_under(&self, top: &str) -> BTreeSet<GroupId> {
        let below = self.prefixes().filter(|(prefix, _)| !top.is_empty() && is_within(prefix, top));
        below.map(|(_, group)| group).chain([self.group_of(top)]).collect()
    }

    /// Whether these namespaces are in more than one group.
    pub fn separate<'a>(&self, namespaces: impl IntoIterator<Item = &'a str>) -> bool {
        BTreeSet::from_iter(namespaces.into_iter().map(|namespace| self.group_of(namespace))).len() > 1
    }

    /// Whether group 0 has all that a split would take.
    pub fn can_give(&self, take: &Take) -> bool {
        let has_prefixes = take.prefixes.iter().all(|prefix| self.group_of(prefix) == GroupId::MAIN);
        has_prefixes && self.0.iter().all(|(_, taken)| taken.slots.is_disjoint(&take.slots))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_prefix_decides_and_then_the_slot() {
        let prefix = |prefix: &str| Take { prefixes: vec![prefix.to_owned()], ..Take::default() };
        let slot_of_b = Take { slots: [62].into(), ..Take::default() };
        let takes = [prefix("b/x/deep"), prefix("b/x"), slot_of_b.clone()];
        let routes = Routes((1..).map(GroupId).zip(takes).collect());
        let groups = ["b/x/deep/er", "b/x/y", "b/xy", "a"].map(|namespace| routes.group_of(namespace).0);
        assert_eq!(groups, [1, 2, 3, 0]);
        assert_eq!(routes.groups_under("b/x").len(), 2);
        assert!(routes.can_give(&prefix("a")));
        assert!(!routes.can_give(&prefix("b/y")) && !routes.can_give(&slot_of_b));
    }
}
