//! Enables the formats of a new version in a running cluster, when all members can read them.
//!
//! Below [`Level::OLDEST_SERVED`]:
//!
//! - A node votes, replicates and applies, but is not ready. It refuses all requests except those for its health, the cluster
//!   and its groups (`http/rest/health.rs`). A replica of another group refuses reads until it has followed group 0.
//! - Its leader takes no write of a client, and timers, hooks and rollouts wait (`node/duties.rs`). Changes of members and splits
//!   go on, because a lost member or a running split would block the upgrade for ever.
//! - The leader raises the level as soon as all members respond. If it cannot, it transfers the leadership to a node of the previous
//!   release, which still serves. The handshake refuses nodes that cannot read the served level.
//!
//! Once the level is raised, the handshake refuses nodes that cannot read it. The store names the version of Confman that can. An
//! older version reports that when it starts, and changes nothing.

use std::time::Duration;

use confman_consensus::raft::{MemberChange, MembershipRequest, RaftRole};
use confman_core::base::limits::limits;
use confman_core::base::{Level, RequestId, WallTime};
use confman_core::model::Command;
use confman_service::features::duties::Duties;
use confman_service::health::{outdated_advice, raise_level};
use confman_service::replica::Readiness;
use rand::RngExt;

limits! {
    /// How often the leader checks whether an upgrade can be finished.
    CHECK_INTERVAL_MAX: Duration = Duration::from_secs(10);
    CHECK_INTERVAL_MIN: Duration = Duration::from_millis(100);
    PROPOSAL_TIMEOUT: Duration = Duration::from_secs(5);
    /// How often the log says that the level is too old. With all members up, it is raised sooner.
    OUTDATED_WARNING_INTERVAL: Duration = Duration::from_secs(10);
}

/// Finishes upgrades while this node is the leader. Runs until the node ends.
pub(super) async fn finish(duties: Duties, finish_after: Duration) {
    let Duties { host, api, raft, services, .. } = &duties;
    let mut rng = host.entropy.fork("upgrade");
    let pause = (finish_after / 10).clamp(CHECK_INTERVAL_MIN.get(), CHECK_INTERVAL_MAX.get());
    let mut next_warning = host.clock.now().after(OUTDATED_WARNING_INTERVAL.get());
    loop {
        // Below that level, clients wait.
        host.sleep(if api.level() < Level::OLDEST_SERVED { CHECK_INTERVAL_MIN.get() } else { pause }).await;
        if let Readiness::Outdated(level) = api.ready()
            && host.clock.now() >= next_warning
        {
            tracing::warn!("{}", outdated_advice(level));
            next_warning = host.clock.now().after(OUTDATED_WARNING_INTERVAL.get());
        }
        // `bootstrap` chooses the level of a new cluster.
        if raft.status().role != RaftRole::Leader || !api.is_initialized() {
            continue;
        }
        let upgrade = services.health.upgrade().await;
        if upgrade.waits.is_none() {
            // This version knows no newer level.
            return;
        }
        if upgrade.is_due() {
            let command = Command {
                stamp: WallTime(0),
                actor: "confman".to_owned(),
                request_id: RequestId::from_random(rng.random()),
                write: raise_level(upgrade.next).into(),
            };
            match raft.propose_command(command, host.clock.now().after(PROPOSAL_TIMEOUT.get())).await {
                Ok(_) => tracing::info!(level = %upgrade.next, "the upgrade is finished: new formats are in use"),
                Err(error) => tracing::debug!(%error, "cannot finish the upgrade yet"),
            }
        } else {
            hand_over_if_outdated(&duties).await;
        }
    }
}

/// Gives another group the level of group 0, while this node leads it.
pub(super) async fn follow(duties: Duties) {
    loop {
        if duties.api.has_newest_level() {
            return;
        }
        let level = duties.services.main().level();
        if duties.is_leader() && level > duties.api.level() {
            drop(duties.write(&duties.api, raise_level(level)).await);
        } else if duties.is_leader() {
            hand_over_if_outdated(&duties).await;
        }
        duties.host.sleep(CHECK_INTERVAL_MIN.get()).await;
    }
}

/// A leader that can neither serve nor raise its level would stop all writes. The previous release serves that level.
async fn hand_over_if_outdated(Duties { host, api, raft, services, .. }: &Duties) {
    if api.outdated_level().is_none() {
        return;
    }
    let Some(node) = services.health.older_voter(api).await else { return };
    let request = MembershipRequest { change: MemberChange::Lead { node }, force: false };
    match raft.change_membership(request, host.clock.now().after(PROPOSAL_TIMEOUT.get())).await {
        Ok(_) => tracing::info!(to = node.0, "transferred the leadership to a node that serves this format level"),
        Err(error) => tracing::debug!(%error, "cannot transfer the leadership yet"),
    }
}
