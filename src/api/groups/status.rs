//! The state of the groups, for operators.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::Groups;
use crate::api::{GroupReport, MemberView, ReadError};
use crate::apply::model_view;
use crate::base::{GroupId, LogId, NodeId};
use crate::host::Work;
use crate::keys::split::SplitPreview;
use crate::model::{Grants, GroupState, Phase, Registry, Role, Take, obstacle_to_split};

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

impl Groups {
    /// All groups, with one that is being prepared.
    pub fn describe(&self, members: &[MemberView]) -> Vec<GroupView> {
        let registry = self.registry();
        let preparing = registry.split.as_ref().filter(|split| split.phase == Phase::Preparing);
        let of_main = |voter: bool| members.iter().filter(|it| it.voter == voter).map(|it| it.node).collect();
        let describe = |group: GroupId| {
            let (state, preparing) = (registry.groups.get(&group), preparing.filter(|split| split.group == group));
            let reporting = if state.is_some() { group } else { GroupId::MAIN };
            let reports = BTreeMap::from_iter(members.iter().filter_map(|member| {
                Some((member.node, member.report.as_ref().ok()?.groups.iter().find(|it| it.group == reporting)?))
            }));
            let leader = reports.values().filter_map(|it| Some((it.term, it.leader?))).max().map(|(_, leader)| leader);
            let works =
                |it: &&GroupReport| it.alarm.is_none() && (leader.is_none() || (it.caught_up && it.leader.is_some()));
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
                applied: reports.values().filter_map(|it| it.applied).max().filter(|_| preparing.is_none()),
            }
        };
        registry.ids().chain(preparing.map(|split| split.group)).map(describe).collect()
    }

    /// What a split would move, or the reason why it would be refused.
    pub async fn preview(&self, take: Take) -> Result<Result<SplitPreview, String>, ReadError> {
        let view = self.main.view()?;
        let read = move || {
            let quotas = view.quotas(&Grants::everywhere(Role::Reader))?.into_iter().map(|quota| quota.prefix);
            match view.registry().plan(&take, &Vec::from_iter(quotas)) {
                Ok((group, routes)) => match obstacle_to_split(&model_view(&view), &routes, group)? {
                    Some(why) => Ok(Err(why)),
                    None => Ok(Ok(view.preview_split(&routes, group)?)),
                },
                Err(why) => Ok(Err(why)),
            }
        };
        self.host().offload(Work::Read, read).await
    }

    /// Waits until the registry meets a condition, but no longer than `timeout`. Returns whether it does.
    pub async fn wait_until(&self, timeout: Duration, is_met: impl Fn(&Registry) -> bool) -> bool {
        let deadline = self.host().clock.now().after(timeout);
        loop {
            let changed = self.registry_changed();
            if is_met(&self.registry()) {
                return true;
            }
            if self.host().until(deadline, changed).await.is_none() {
                return false;
            }
        }
    }
}
