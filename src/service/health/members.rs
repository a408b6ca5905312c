//! Collects the reports of all members.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use confman_consensus::peer::{FrameKind, PeerTarget};
use confman_consensus::raft::Member;
use confman_core::base::limits::limits;
use confman_core::base::{Level, NodeId, WallTime};
use confman_core::wire::AlarmKind;
use futures_util::future::join_all;

use super::mismatches::{damaged, history_that_differs, key_sets_that_differ, state_mismatches};
use super::no_report::NoReport;
use super::report::NodeConditions;
use super::{Alarm, HealthHandle, HistoryLimits, NodeReport, Upgrade, clocks};
use crate::replica::ApiHandle;
use crate::replica::readiness::stands_outside;
use crate::replica::write::forward;

limits! {
    /// How long to wait for a member's report, besides the round trip.
    REPORT_WAIT: Duration = Duration::from_millis(500);
}

/// All members, the alarms, and the state of the upgrade.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterView {
    /// Sorted by id.
    pub members: Vec<MemberView>,
    pub alarms: Vec<Alarm>,
    pub upgrade: Upgrade,
    pub(super) conditions: BTreeMap<NodeId, NodeConditions>,
}

/// One member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberView {
    pub node: NodeId,
    pub member: Member,
    pub voter: bool,
    /// The member's report, or the reason why there is none.
    pub report: Result<NodeReport, NoReport>,
}

/// The voters' clocks and history limits. They decide how much history the cluster keeps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VoterReports {
    /// The latest time that the clocks of a majority have passed. `None` if too few voters respond.
    pub time: Option<WallTime>,
    /// The limits of each voter. `None` if the voter does not respond.
    pub history: BTreeMap<NodeId, Option<HistoryLimits>>,
}

impl HealthHandle {
    /// Asks all members at once. A member that does not respond in time has an error instead of a report.
    pub async fn cluster(&self) -> ClusterView {
        let (members, conditions) = self.ask_group(self.main()).await;
        let mut alarms = self.record_mismatches(state_mismatches(&members)).await;
        alarms.extend(damaged(&members));
        alarms.extend(key_sets_that_differ(&members));
        alarms.extend(history_that_differs(&members));
        alarms.extend(clocks::that_differ(&members));
        if let Some(detail) = stands_outside(self.main().members().standing) {
            let nodes = vec![self.main().identity().node];
            alarms.push(Alarm { kind: AlarmKind::NotAMember, nodes, detail: detail.to_owned() });
        }
        let upgrade = self.upgrade_of(&members);
        ClusterView { members, alarms, upgrade, conditions }
    }

    /// The reports of all members of the cluster.
    pub async fn ask_members(&self) -> Vec<MemberView> {
        let (members, _) = self.ask_group(self.main()).await;
        members
    }

    /// Asks the voters of a replica's group for their clocks and history limits.
    pub async fn ask_voters(&self, replica: &ApiHandle) -> VoterReports {
        let (members, _) = self.ask_group(replica).await;
        let voters = members.iter().filter(|member| member.voter);
        let clocks = voters.clone().filter_map(|voter| Some(voter.report.as_ref().ok()?.clock));
        let history = voters.clone().map(|voter| (voter.node, voter.report.as_ref().ok().map(|report| report.history)));
        let time = clocks::that_most_have_passed(clocks.collect(), voters.clone().count());
        VoterReports { time, history: history.collect() }
    }

    /// Asks the members of a replica's group.
    pub(super) async fn ask_group(&self, replica: &ApiHandle) -> (Vec<MemberView>, BTreeMap<NodeId, NodeConditions>) {
        let status = &replica.members();
        let round_trips = &replica.shared.backend.peers.round_trips();
        let reports = status.members.iter().map(|(&node, member)| async move {
            let wait = REPORT_WAIT.get() + round_trips.get(&node).copied().unwrap_or_default() + self.congestion(node);
            let (report, conditions) = match self.ask_member(replica, node, member, wait).await {
                Ok((report, conditions)) => (Ok(report), conditions),
                Err(why) => (Err(why), NodeConditions::default()),
            };
            (MemberView { node, member: member.clone(), voter: status.is_voter(node), report }, (node, conditions))
        });
        join_all(reports).await.into_iter().unzip()
    }

    async fn ask_member(
        &self,
        replica: &ApiHandle,
        node: NodeId,
        member: &Member,
        wait: Duration,
    ) -> Result<(NodeReport, NodeConditions), NoReport> {
        if node == replica.identity().node {
            return Ok(self.status_of(replica));
        }
        let deadline = self.host().clock.now().after(wait);
        // Version 0.6.0 sends its whole report only in response to this body.
        let request = Bytes::from(postcard::to_vec(&(Level::NEWEST, true, true)).expect("numbers always encode"));
        let to = PeerTarget { node, address: member.peer.clone() };
        let call =
            replica.shared.backend.peers.call(to, replica.identity().group, FrameKind::Status, request, deadline);
        match self.host().until(deadline, call).await {
            Some(Ok(response)) => {
                let (report, conditions, alarms): (_, NodeConditions, _) = forward::decode(&response)?;
                Ok((report, NodeConditions { alarms, ..conditions }))
            }
            Some(Err(error)) => Err(NoReport::of_call(&error, &member.peer)),
            None => Err(format!("no answer within {} ms", wait.as_millis()).into()),
        }
    }
}
