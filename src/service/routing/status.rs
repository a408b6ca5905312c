//! The state of the groups, for operators.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use confman_consensus::raft::Staleness;
use confman_core::base::{GroupId, NodeId};
use confman_core::host::Work;
use confman_core::model::{Grants, GroupState, Phase, Role, Take, obstacle_to_split};
use confman_storage::apply::model_view;
use confman_storage::keys::split::SplitPreview;

use super::locator::Locator;
use crate::replica::{ApiHandle, GroupReport, GroupView, MemberView, ReadError, Readiness};

/// Describes the groups, and says whether this node is ready in all of them.
pub struct GroupStatus {
    groups: Arc<Locator>,
    has_caught_up: AtomicBool,
}

impl GroupStatus {
    pub(crate) fn new(groups: &Arc<Locator>) -> Arc<GroupStatus> {
        Arc::new(GroupStatus { groups: groups.clone(), has_caught_up: AtomicBool::default() })
    }

    /// All groups, with one that is being prepared.
    pub fn describe(&self, members: &[MemberView]) -> Vec<GroupView> {
        let registry = self.groups.registry();
        let preparing = registry.split.as_ref().filter(|split| split.phase == Phase::Preparing);
        let of_main = |voter: bool| members.iter().filter(|it| it.voter == voter).map(|it| it.node).collect();
        let describe = |group: GroupId| {
            let state = registry.groups.get(&group);
            let preparing = preparing.filter(|split| split.group == group);
            let reporting = if state.is_some() { group } else { GroupId::MAIN };
            let reports: BTreeMap<_, _> = members
                .iter()
                .filter_map(|member| {
                    Some((member.node, member.report.as_ref().ok()?.groups.iter().find(|it| it.group == reporting)?))
                })
                .collect();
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
        let view = self.groups.main().view()?;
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
        self.groups.host().offload(Work::Read, read).await
    }

    /// Like [`ApiHandle::ready`]. After its start, a node must also have caught up in each group in which it votes:
    /// otherwise a rolling restart could stop a second voter too early. A group without a majority does not count.
    pub fn ready(&self) -> Readiness {
        let readiness = self.groups.main().ready();
        let has_caught_up = &self.has_caught_up;
        if matches!(readiness, Readiness::Ready { .. }) && !has_caught_up.load(Ordering::Relaxed) {
            let is_stranded = |group| {
                let replica = self.groups.replica(group);
                replica.is_some_and(|replica| replica.shared.backend.status.borrow().is_stranded)
            };
            let has_started = |it: ApiHandle| {
                it.members().caught_up && it.age().staleness != Staleness::Unconfirmed && it.outdated_level().is_none()
            };
            let lags = |group| {
                self.groups.is_staying_voter(group)
                    && !self.groups.readable(group).is_some_and(has_started)
                    && !is_stranded(group)
            };
            if self.groups.registry().ids().any(lags) {
                return Readiness::NotCaughtUp;
            }
            has_caught_up.store(true, Ordering::Relaxed);
        }
        readiness
    }
}
