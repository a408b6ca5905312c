//! A leader that commits well may still fail the clients of all nodes. Followers redirect writes to its HTTP port, and
//! it verifies their tokens. It needs the master key for secrets, timers and hooks. If it lacks one of these, it hands
//! over to a voter that is better off.
//!
//! The leadership only moves to a smaller handicap, so a fault of all nodes does not keep it moving.

use std::time::Duration;

use super::health::Health;
use crate::api::ApiHandle;
use crate::base::NodeId;
use crate::base::limits::limits;
use crate::raft::{ChangeRequest, MemberChange, RaftRole};

limits! {
    /// A handicap counts at its second check. By then, all nodes have tried a new keyring.
    CHECK_INTERVAL: Duration = Duration::from_secs(1);
    TRANSFER_TIMEOUT: Duration = Duration::from_secs(10);
}

/// The worst one is the last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
enum Handicap {
    #[error("this node cannot fetch the keys of an identity provider")]
    IssuerUnreachable,
    #[error("this node lacks the master key")]
    NoMasterKey,
    #[error("clients cannot connect to this node")]
    NoClients,
}

impl Handicap {
    fn of(health: &Health) -> Option<Handicap> {
        if has_trouble(health, &["port-dead", "descriptors-exhausted"]) {
            return Some(Handicap::NoClients);
        }
        if health.missing_key.is_some() {
            return Some(Handicap::NoMasterKey);
        }
        has_trouble(health, &["issuer-keys-missing"]).then_some(Handicap::IssuerUnreachable)
    }
}

fn has_trouble(health: &Health, kinds: &[&str]) -> bool {
    health.troubles.iter().any(|trouble| kinds.contains(&trouble.kind.as_str()))
}

/// Runs for as long as the replica. `main` is the replica of group 0 on the same node.
pub async fn hand_over_if_handicapped(replica: ApiHandle, main: ApiHandle) {
    let backend = &replica.shared.backend;
    let clock = &replica.shared.host.clock;
    let leads = || backend.status.borrow().role == RaftRole::Leader;
    let mut last = None;
    loop {
        clock.sleep_until(clock.now().next_multiple(CHECK_INTERVAL.get())).await;
        let current = if leads() { Handicap::of(&main.health()) } else { None };
        let Some(handicap) = std::mem::replace(&mut last, current).min(current) else { continue };
        for node in successors(&replica, &main, handicap).await {
            let request = ChangeRequest { change: MemberChange::Lead { node }, force: false };
            let deadline = clock.now().after(TRANSFER_TIMEOUT.get());
            if leads() && backend.consensus.change_members(request, deadline).await.is_ok() {
                crate::warn!(to = node.0, "{handicap}: the leadership was handed over");
                last = None;
            }
        }
    }
}

/// The voters that would do better, the best one first.
async fn successors(replica: &ApiHandle, main: &ApiHandle, own: Handicap) -> Vec<NodeId> {
    let (members, health) = main.ask_members_and_health().await;
    let group = replica.members();
    let mut better = Vec::new();
    for member in members.iter().filter(|member| member.node != group.node && group.is_voter(member.node)) {
        let (Ok(report), Some(health)) = (&member.report, health.get(&member.node)) else { continue };
        let serves =
            report.groups.iter().any(|it| it.group == replica.identity().group && it.caught_up && it.alarm.is_none());
        let can_write = !has_trouble(health, &["disk-full", "disk-stuck", "store-stuck"]);
        let handicap = Handicap::of(health);
        if serves && can_write && handicap < Some(own) {
            better.push((handicap, health.troubles.len(), member.node));
        }
    }
    better.sort_unstable();
    better.into_iter().map(|(.., node)| node).collect()
}
