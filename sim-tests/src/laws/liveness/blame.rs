//! The merged report of all nodes names each faulty node, or both ends of a faulty link, and blames no other.
//!
//! Source: "Alarms" in the docs about failures.

use std::collections::BTreeSet;

use confman_core::wire::Warning;

pub const NAME: &str = "the report names the faulty nodes and no others";

/// These say that all links of a node are broken.
const OF_ALL_LINKS: [&str; 2] = ["unreachable", "cut-off"];
const OF_LINKS: [&str; 4] = ["link-broken", "link-unstable", "link-mtu", "slow-link"];
/// A node has these also if only its link to a leader is faulty.
const OF_STALE_DATA: [&str; 2] = ["no-progress", "catching-up"];

/// Something that a report must name.
#[derive(Clone, Copy, Debug)]
pub enum Culprit {
    /// With one of these kinds of alarms. If there are none, with any kind.
    Node(u64, &'static [&'static str]),
    Link([u64; 2]),
}

impl Culprit {
    pub fn is_named_by(self, alarm: &Warning) -> bool {
        let kind = &alarm.kind.as_str();
        let names = |node: &u64| alarm.nodes.contains(node);
        match self {
            Culprit::Node(node, kinds) => names(&node) && (kinds.is_empty() || kinds.contains(kind)),
            Culprit::Link(ends) if OF_ALL_LINKS.contains(kind) => ends.iter().any(names),
            Culprit::Link(ends) => OF_LINKS.contains(kind) && ends.iter().all(names),
        }
    }
}

/// All that a report may name.
#[derive(Debug, Default)]
pub struct Faulty {
    pub nodes: BTreeSet<u64>,
    /// The node that has the fault is the first end.
    pub links: BTreeSet<[u64; 2]>,
}

impl Faulty {
    pub fn check(&self, alarm: &Warning, leaders: &[u64]) -> Result<(), String> {
        let other_ends = match &alarm.kind.as_str() {
            kind if OF_LINKS.contains(kind) => alarm.nodes.as_slice(),
            kind if OF_STALE_DATA.contains(kind) => leaders,
            _ => &[],
        };
        let is_faulty = |node: u64| {
            self.nodes.contains(&node) || other_ends.iter().any(|other| self.links.contains(&[*other, node]))
        };
        match alarm.nodes.iter().find(|node| !is_faulty(**node)) {
            Some(node) => Err(format!("the report blames the healthy node {node} with {}", alarm.kind)),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_healthy_end_of_a_link_is_named_only_with_the_other_end() {
        let alarm =
            |kind: &str, nodes: &[u64]| Warning { kind: kind.into(), nodes: nodes.into(), detail: String::new() };
        let faulty = Faulty { nodes: [1].into(), links: [[1, 2], [1, 3]].into() };
        for right in [alarm("link-broken", &[1, 2]), alarm("cut-off", &[1])] {
            assert!(faulty.check(&right, &[3]).is_ok() && Culprit::Link([1, 2]).is_named_by(&right));
        }
        for wrong in [alarm("link-broken", &[2, 3]), alarm("no-majority", &[2, 3]), alarm("no-progress", &[2])] {
            assert!(faulty.check(&wrong, &[3]).is_err() && !Culprit::Link([1, 2]).is_named_by(&wrong));
        }
        assert!(!Culprit::Node(1, &["disk-full"]).is_named_by(&alarm("no-progress", &[1])));
    }
}
