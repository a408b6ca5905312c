//! Tells consensus what keeps a leader from serving clients, and how the other voters are. `raft/succession.rs` decides.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_consensus::raft::{Candidate, Impairment, Impairments, RaftHandle, RaftRole};
use confman_core::base::limits::limits;
use confman_core::base::{AlarmName, NodeId};

use super::HealthHandle;
use super::report::NodeConditions;
use crate::replica::ApiHandle;

limits! {
    /// An impairment counts at its second check. By then, all nodes have tried a new keyring.
    CHECK_INTERVAL: Duration = Duration::from_secs(1);
}

fn impairment(conditions: &NodeConditions) -> Option<Impairment> {
    if conditions.has_any(&[AlarmName::DescriptorsExhausted]) {
        return Some(Impairment::NoDescriptors);
    }
    if conditions.has_any(&[AlarmName::PortDead]) {
        return Some(Impairment::NoClients);
    }
    if conditions.missing_key.is_some() {
        return Some(Impairment::NoMasterKey);
    }
    conditions.has_any(&[AlarmName::IssuerKeysMissing]).then_some(Impairment::IssuerUnreachable)
}

impl HealthHandle {
    /// Runs for as long as the replica.
    pub async fn report_impairments(self, replica: ApiHandle, raft: RaftHandle) {
        let clock = &self.host().clock;
        let mut last = None;
        loop {
            clock.sleep_until(clock.now().next_multiple(CHECK_INTERVAL.get())).await;
            let leads = replica.shared.backend.status.borrow().role == RaftRole::Leader;
            let current = if leads { impairment(&self.conditions()) } else { None };
            if let Some(own) = std::mem::replace(&mut last, current).min(current) {
                raft.report_impairments(Impairments { own, candidates: self.candidates(&replica).await });
            }
        }
    }

    /// The other voters that serve the group, and can write.
    async fn candidates(&self, replica: &ApiHandle) -> BTreeMap<NodeId, Candidate> {
        let (members, conditions) = self.ask_group(self.main()).await;
        let status = replica.members();
        let group = replica.identity().group;
        let mut candidates = BTreeMap::new();
        for member in members.iter().filter(|member| member.node != status.node && status.is_voter(member.node)) {
            let (Ok(report), Some(conditions)) = (&member.report, conditions.get(&member.node)) else { continue };
            let serves = report.groups.iter().any(|own| own.group == group && own.caught_up && own.alarm.is_none());
            if serves && !conditions.has_any(&[AlarmName::DiskFull, AlarmName::DiskStuck, AlarmName::StoreStuck]) {
                let candidate = Candidate { impairment: impairment(conditions), alarms: conditions.alarms.len() };
                candidates.insert(member.node, candidate);
            }
        }
        candidates
    }
}
