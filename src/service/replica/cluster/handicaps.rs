//! Tells consensus what keeps a leader from serving clients, and how the other voters are. `raft/succession.rs` decides.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_consensus::raft::{Candidate, Handicap, Handicaps, RaftHandle, RaftRole};
use confman_core::base::limits::limits;
use confman_core::base::{AlarmName, NodeId};

use super::health::Health;
use crate::replica::ApiHandle;

limits! {
    /// A handicap counts at its second check. By then, all nodes have tried a new keyring.
    CHECK_INTERVAL: Duration = Duration::from_secs(1);
}

fn handicap(health: &Health) -> Option<Handicap> {
    if health.has_any(&[AlarmName::DescriptorsExhausted]) {
        return Some(Handicap::NoDescriptors);
    }
    if health.has_any(&[AlarmName::PortDead]) {
        return Some(Handicap::NoClients);
    }
    if health.missing_key.is_some() {
        return Some(Handicap::NoMasterKey);
    }
    health.has_any(&[AlarmName::IssuerKeysMissing]).then_some(Handicap::IssuerUnreachable)
}

/// Runs for as long as the replica. `main` is the replica of group 0 on the same node.
pub async fn report_handicaps(replica: ApiHandle, main: ApiHandle, raft: RaftHandle) {
    let clock = &replica.shared.host.clock;
    let mut last = None;
    loop {
        clock.sleep_until(clock.now().next_multiple(CHECK_INTERVAL.get())).await;
        let leads = replica.shared.backend.status.borrow().role == RaftRole::Leader;
        let current = if leads { handicap(&main.health()) } else { None };
        if let Some(own) = std::mem::replace(&mut last, current).min(current) {
            raft.report_handicaps(Handicaps { own, candidates: candidates(&replica, &main).await });
        }
    }
}

/// The other voters that serve the group, and can write.
async fn candidates(replica: &ApiHandle, main: &ApiHandle) -> BTreeMap<NodeId, Candidate> {
    let (members, health) = main.ask_members_and_health().await;
    let group = replica.members();
    let mut candidates = BTreeMap::new();
    for member in members.iter().filter(|member| member.node != group.node && group.is_voter(member.node)) {
        let (Ok(report), Some(health)) = (&member.report, health.get(&member.node)) else { continue };
        let serves =
            report.groups.iter().any(|it| it.group == replica.identity().group && it.caught_up && it.alarm.is_none());
        if serves && !health.has_any(&[AlarmName::DiskFull, AlarmName::DiskStuck, AlarmName::StoreStuck]) {
            candidates.insert(member.node, Candidate { handicap: handicap(health), alarms: health.troubles.len() });
        }
    }
    candidates
}
