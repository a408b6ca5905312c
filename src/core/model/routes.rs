//! Which Raft group has which namespaces.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Namespace, Op};
use crate::base::limits::ROUTED_PREFIXES_MAX;
use crate::base::{GroupId, sha256};

/// The hash slot of a namespace: the first byte of the SHA-256 of its first segment.
pub fn slot_of(namespace: &Namespace) -> u8 {
    let first = namespace.as_str().split('/').next().unwrap_or_default();
    sha256(&[first.as_bytes()])[0]
}

/// A set of hash slots. As text, numbers and ranges joined by commas, like `7,128-255`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Slots(BTreeSet<u8>);

impl Slots {
    /// `None` if the text is invalid.
    pub fn parse(text: &str) -> Option<Slots> {
        let mut slots = BTreeSet::new();
        for (n, range) in text.split(',').enumerate() {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            let (first, last): (u8, u8) = (first.trim().parse().ok()?, last.trim().parse().ok()?);
            if first > last || n > usize::from(u8::MAX) {
                return None;
            }
            slots.extend(first..=last);
        }
        Some(Slots(slots))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl fmt::Display for Slots {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let slots = Vec::from_iter(self.0.iter().copied());
        let ranges = slots.chunk_by(|one, next| one + 1 == *next).map(|run| match run {
            [first, .., last] => format!("{first}-{last}"),
            single => single[0].to_string(),
        });
        f.write_str(&Vec::from_iter(ranges).join(","))
    }
}

/// The routes of one group, which its split takes from group 0.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Take {
    /// Each namespace with all namespaces below it.
    pub prefixes: BTreeSet<Namespace>,
    pub slots: Slots,
}

/// The routes of all groups. The longest prefix decides, then the slot. All other namespaces are in group 0.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Routes {
    prefixes: BTreeMap<Namespace, GroupId>,
    slots: BTreeMap<u8, GroupId>,
}

impl Routes {
    pub fn group_of(&self, namespace: &Namespace) -> GroupId {
        let mut path = (!self.prefixes.is_empty()).then_some(namespace.as_str());
        while let Some(prefix) = path {
            if let Some(group) = self.prefixes.get(prefix) {
                return *group;
            }
            path = prefix.rsplit_once('/').map(|(parent, _)| parent);
        }
        if self.slots.is_empty() {
            return GroupId::MAIN;
        }
        self.slots.get(&slot_of(namespace)).copied().unwrap_or(GroupId::MAIN)
    }

    /// The groups of a namespace and of all namespaces below it.
    pub fn groups_under(&self, top: &Namespace) -> BTreeSet<GroupId> {
        let below = self.prefixes.iter().filter(|(prefix, _)| prefix.with_parents().any(|parent| parent == *top));
        below.map(|(_, group)| *group).chain([self.group_of(top)]).collect()
    }

    /// The groups that can have a namespace whose path begins with this text.
    pub fn groups_with_prefix(&self, text: &str) -> BTreeSet<GroupId> {
        let longer = self.prefixes.iter().filter(|(prefix, _)| prefix.as_str().starts_with(text));
        let others = match text.rsplit_once('/').and_then(|(parent, _)| Namespace::parse(parent).ok()) {
            Some(parent) => vec![self.group_of(&parent)],
            None => self.slots.values().copied().chain([GroupId::MAIN]).collect(),
        };
        longer.map(|(_, group)| *group).chain(others).collect()
    }

    /// The groups whose namespaces an operation reads or changes.
    pub fn groups_for(&self, op: &Op) -> BTreeSet<GroupId> {
        match op.tree() {
            Some(prefix) => self.groups_under(prefix),
            None => op.namespaces().into_iter().map(|namespace| self.group_of(namespace)).collect(),
        }
    }

    /// The routes that lead to a group.
    pub fn of(&self, group: GroupId) -> Take {
        let prefixes = self.prefixes.iter().filter(|(_, to)| **to == group).map(|(prefix, _)| prefix.clone());
        let slots = (0..=u8::MAX).filter(|slot| self.slots.get(slot).copied().unwrap_or(GroupId::MAIN) == group);
        Take { prefixes: prefixes.collect(), slots: Slots(slots.collect()) }
    }

    /// The routes after a split, or the reason why it is impossible.
    pub(super) fn with(&self, take: &Take, group: GroupId) -> Result<Routes, String> {
        let taken = |what: String, by: GroupId| format!("{what} is in group {by}, and only group 0 can be split");
        let mut routes = self.clone();
        for prefix in &take.prefixes {
            match self.group_of(prefix) {
                GroupId::MAIN => routes.prefixes.insert(prefix.clone(), group),
                other => return Err(taken(prefix.to_string(), other)),
            };
        }
        for slot in &take.slots.0 {
            if let Some(other) = routes.slots.insert(*slot, group) {
                return Err(taken(format!("slot {slot}"), other));
            }
        }
        if routes.prefixes.len() > ROUTED_PREFIXES_MAX {
            return Err(format!("a cluster has at most {ROUTED_PREFIXES_MAX} routes by prefix: split by slots"));
        }
        Ok(routes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(text: &str) -> Namespace {
        Namespace::parse(text).unwrap()
    }

    fn prefix(text: &str) -> Take {
        Take { prefixes: [name(text)].into(), ..Take::default() }
    }

    fn slots(text: &str) -> Take {
        Take { slots: Slots::parse(text).unwrap(), ..Take::default() }
    }

    #[test]
    fn the_longest_prefix_decides_and_then_the_slot() {
        // The SHA-256 of "abc" begins with 0xba (FIPS 180-2, appendix B.1), and that of "a" with 0xca.
        assert_eq!(slot_of(&name("abc/def")), 186);
        let routes = Routes::default().with(&prefix("abc/x/y"), GroupId(1)).unwrap();
        let routes = routes.with(&prefix("abc/x"), GroupId(2)).unwrap().with(&slots("186"), GroupId(3)).unwrap();
        let found =
            ["abc/x/y", "abc/x/y/z", "abc/x/yz", "abc/x", "abc/xy", "abc", "a"].map(|it| routes.group_of(&name(it)).0);
        assert_eq!(found, [1, 1, 2, 2, 3, 3, 0]);
        assert_eq!(routes.groups_under(&name("abc/x")), [GroupId(1), GroupId(2)].into());
        let with_prefix = |text| Vec::from_iter(routes.groups_with_prefix(text).into_iter().map(|group| group.0));
        let found = ["", "ab", "b", "abc/", "abc/z", "abc/x/z", "abc/x/y/"].map(with_prefix);
        assert_eq!(found, [&[0, 1, 2, 3][..], &[0, 1, 2, 3], &[0, 3], &[1, 2, 3], &[3], &[2], &[1]]);
        assert_eq!(routes.of(GroupId::MAIN).slots.to_string(), "0-185,187-255");
        for taken in [prefix("abc/x/z"), prefix("abc/other"), slots("100-200")] {
            assert!(routes.with(&taken, GroupId(4)).unwrap_err().ends_with("only group 0 can be split"));
        }
    }

    #[test]
    fn slots_are_numbers_and_ranges() {
        assert_eq!(Slots::parse("255, 3 - 5,4,0").unwrap().to_string(), "0,3-5,255");
        for text in ["", "256", "5-3", "-1", "1-", "1,,2", "a"] {
            assert_eq!(Slots::parse(text), None, "{text}");
        }
    }
}
