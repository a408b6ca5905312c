//! The alarms that follow from a comparison of the members' reports.

use std::collections::BTreeMap;

use confman_core::base::{GroupId, NodeId};
use confman_core::wire::AlarmKind;

use super::{HistoryLimits, MemberView};

/// A condition that needs an operator.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Alarm {
    pub kind: AlarmKind,
    pub nodes: Vec<NodeId>,
    /// A description of the condition, and what to do.
    pub detail: String,
}

/// Two nodes whose states of a group differ.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Mismatch {
    pub group: GroupId,
    nodes: [NodeId; 2],
}

pub(super) type Mismatches = BTreeMap<Mismatch, Alarm>;

pub(super) fn state_mismatches(members: &[MemberView]) -> Mismatches {
    let mut found = Mismatches::new();
    let groups =
        |member: &MemberView| member.report.as_ref().map_or_else(|_| Vec::new(), |report| report.groups.clone());
    for (at, a) in members.iter().enumerate() {
        for b in &members[at + 1..] {
            for ours in groups(a) {
                for theirs in groups(b) {
                    let Some(applied) = ours.applied else { continue };
                    let same_moment = ours.group == theirs.group && theirs.applied == Some(applied);
                    if !same_moment || ours.state_hash == theirs.state_hash {
                        continue;
                    }
                    let detail = format!(
                        "nodes {} and {} have different states at {applied} in group {}: {:032x} and {:032x}. Compare \
                         with the other nodes to find the wrong one, and replace that node",
                        a.node, b.node, ours.group, ours.state_hash, theirs.state_hash
                    );
                    let alarm = Alarm { kind: AlarmKind::StateHashMismatch, nodes: vec![a.node, b.node], detail };
                    found.insert(Mismatch { group: ours.group, nodes: [a.node, b.node] }, alarm);
                }
            }
        }
    }
    found
}

/// An alarm for each member with a damaged state.
pub(super) fn damaged(members: &[MemberView]) -> Vec<Alarm> {
    let mut alarms = Vec::new();
    for member in members {
        for group in member.report.iter().flat_map(|report| &report.groups) {
            if let Some(detail) = group.alarm.clone() {
                alarms.push(Alarm { kind: AlarmKind::StateDamaged, nodes: vec![member.node], detail });
            }
        }
    }
    alarms
}

/// The alarm names the nodes that differ from a majority. Without a majority, it names all nodes that responded.
pub(super) fn key_sets_that_differ(members: &[MemberView]) -> Option<Alarm> {
    let mut by_set: BTreeMap<u64, Vec<NodeId>> = BTreeMap::new();
    for member in members {
        if let Ok(report) = &member.report {
            by_set.entry(report.key_set).or_default().push(member.node);
        }
    }
    if by_set.len() < 2 {
        return None;
    }
    by_set.retain(|_, nodes| nodes.len() <= members.len() / 2);
    let mut nodes: Vec<NodeId> = by_set.into_values().flatten().collect();
    nodes.sort();
    let detail = "not all nodes accept the same API keys and tokens: give all nodes the same [auth] settings and send them \
                  SIGHUP, or restart a node whose identity provider differs";
    Some(Alarm { kind: AlarmKind::ApiKeysDiffer, nodes, detail: detail.to_owned() })
}

pub(super) fn history_that_differs(members: &[MemberView]) -> Option<Alarm> {
    let known: Vec<(NodeId, HistoryLimits)> =
        members.iter().filter_map(|member| Some((member.node, member.report.as_ref().ok()?.history))).collect();
    let differs = known.windows(2).any(|two| two[0].1 != two[1].1);
    let detail = "not all nodes have the same [history] settings: the most generous hold until they have. Give all \
                  nodes the same, and restart those that had others";
    let nodes = known.into_iter().map(|(node, _)| node).collect();
    differs.then(|| Alarm { kind: AlarmKind::HistoryDiffers, nodes, detail: detail.to_owned() })
}
