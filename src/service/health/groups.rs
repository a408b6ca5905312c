//! The state of each group, for operators.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::{GroupId, LogId, NodeId};
use confman_core::model::{GroupState, Phase, Take};

use super::{HealthHandle, MemberView};
use crate::replica::GroupReport;

/// A group, according to the registry and to the reports of the nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupView {
    pub group: GroupId,
    pub routes: Take,
    /// Until its split has ended.
    pub phase: Option<Phase>,
    pub birth: Option<LogId>,
    pub voters: BTreeSet<NodeId>,
    pub learners: BTreeSet<NodeId>,
    /// The voters that it should have, if it has other members now.
    pub target: Option<BTreeSet<NodeId>>,
    pub leader: Option<NodeId>,
    /// The newest entry that a replica has applied.
    pub applied: Option<LogId>,
    /// The voters that do not respond, or whose replica is missing, damaged, or cut off from the leader.
    pub down: BTreeSet<NodeId>,
}

impl GroupView {
    /// Whether the group cannot take writes until more voters respond. While a node knows a leader, a missing report
    /// may only be late.
    pub fn lacks_majority(&self) -> bool {
        let is_running = !self.voters.is_empty() && self.phase != Some(Phase::Preparing);
        is_running && self.leader.is_none() && self.down.len() * 2 >= self.voters.len()
    }
}

impl HealthHandle {
    /// All groups, with one that is being prepared.
    pub fn describe(&self, members: &[MemberView]) -> Vec<GroupView> {
        let registry = self.groups.registry();
        let preparing = registry.split.as_ref().filter(|split| split.phase == Phase::Preparing);
        let of_main =
            |voter: bool| members.iter().filter(|member| member.voter == voter).map(|member| member.node).collect();
        let describe = |group: GroupId| {
            let state = registry.groups.get(&group);
            let preparing = preparing.filter(|split| split.group == group);
            let reporting = if state.is_some() { group } else { GroupId::MAIN };
            let reports: BTreeMap<_, _> = members
                .iter()
                .filter_map(|member| {
                    Some((
                        member.node,
                        member.report.as_ref().ok()?.groups.iter().find(|report| report.group == reporting)?,
                    ))
                })
                .collect();
            let leader = reports
                .values()
                .filter_map(|report| Some((report.term, report.leader?)))
                .max()
                .map(|(_, leader)| leader);
            let works = |report: &&GroupReport| {
                report.alarm.is_none() && (leader.is_none() || (report.caught_up && report.leader.is_some()))
            };
            let (voters, learners): (BTreeSet<NodeId>, _) = match state {
                Some(GroupState { members, .. }) => (members.voters.clone(), &members.nodes - &members.voters),
                None => (of_main(true), if preparing.is_some() { BTreeSet::new() } else { of_main(false) }),
            };
            GroupView {
                group,
                routes: preparing.map_or(&registry.routes, |split| &split.routes).of(group),
                phase: registry.phase(group).cloned(),
                birth: registry.birth(group),
                down: voters.iter().copied().filter(|voter| !reports.get(voter).is_some_and(works)).collect(),
                voters,
                learners,
                target: state.filter(|state| state.is_moving()).map(|state| state.target.clone()),
                leader: leader.filter(|_| preparing.is_none()),
                applied: reports.values().filter_map(|report| report.applied).max().filter(|_| preparing.is_none()),
            }
        };
        registry.ids().chain(preparing.map(|split| split.group)).map(describe).collect()
    }
}
