use std::collections::BTreeMap;
use std::time::Duration;

use confman_consensus::peer::PeerHandle;
use confman_consensus::raft::{self, Member, RaftHandle, RaftRole};
use confman_core::base::limits::limits;
use confman_core::base::{Level, NodeId, RequestId, StorageId, WallTime};
use confman_core::config::MemberConfig;
use confman_core::host::Host;
use confman_core::model::{Command, CursorKey, Op};
use confman_service::features::duties::Duties;
use confman_service::health::{HealthHandle, raise_level};
use confman_storage::log::Wal;
use rand::RngExt;

limits! {
    PROBE_INTERVAL: Duration = Duration::from_millis(100);
    /// The pause after finding that the cluster already exists.
    EXISTS_PAUSE: Duration = Duration::from_secs(1);
    /// The pause before a follower checks again whether the cluster has its secrets.
    SECRETS_CHECK_INTERVAL: Duration = Duration::from_secs(1);
    /// How often a node without a leader asks the other nodes whether it is a member.
    MEMBERSHIP_CHECK_INTERVAL: Duration = Duration::from_secs(5);
    /// After this many rounds without a response from every node, the log names the missing ones.
    ROUNDS_PER_WARNING: u32 = 50;
    /// How often the log names the members whose format level the first leader does not know.
    LEVEL_WARNING_INTERVAL: Duration = Duration::from_secs(5);
    SECRETS_DEADLINE: Duration = Duration::from_secs(5);
    /// The pause after a refused proposal.
    SECRETS_PAUSE: Duration = Duration::from_millis(20);
}

/// Forms a new cluster if there is none. The configured member with the smallest id asks all others, and makes them the
/// first members only if all of them are empty. A node that has lost its data therefore cannot form a second cluster:
/// the other nodes are not empty.
pub(super) async fn form_cluster(
    host: Host,
    own: (NodeId, StorageId),
    members: Vec<MemberConfig>,
    wal: Wal,
    peers: PeerHandle,
    raft: RaftHandle,
) {
    if members.first().is_none_or(|first| first.id != own.0) {
        return;
    }
    let mut rounds = 0u32;
    while wal.last().is_none() {
        let mut found = BTreeMap::new();
        let mut waiting_for = Vec::new();
        for member in &members {
            let storage = if member.id == own.0 { Ok(Some(own.1)) } else { probe(&host, &peers, member).await };
            match storage {
                Ok(Some(storage)) => {
                    let (peer, url) = (member.peer.clone(), member.url.clone());
                    found.insert(member.id, Member { peer, url, storage });
                }
                Ok(None) => {
                    if rounds.is_multiple_of(ROUNDS_PER_WARNING.get()) {
                        tracing::error!(
                            node = member.id.0,
                            "the data directory of this node is empty, but node {} has data: the cluster already \
                             exists. Restore the old directory of this node, or start it with an empty directory and a \
                             new id, and run `confman cluster replace {} NEW_ID --peer HOST:PORT --url URL`",
                            member.id,
                            own.0
                        );
                    }
                    host.sleep(EXISTS_PAUSE.get()).await;
                    waiting_for.push(member.id.to_string());
                }
                Err(reason) => waiting_for.push(format!("{} ({reason})", member.id)),
            }
        }
        if found.len() == members.len() {
            tracing::info!(members = members.len(), "all members are empty: forming a new cluster");
            if let Err(reason) = raft.initialize(found).await {
                tracing::error!(%reason, "cannot form the cluster; will retry");
            }
        }
        rounds += 1;
        if rounds.is_multiple_of(ROUNDS_PER_WARNING.get()) && !waiting_for.is_empty() {
            tracing::warn!(
                waiting_for = waiting_for.join(", "),
                "waiting until all members of the new cluster respond"
            );
        }
        host.sleep(PROBE_INTERVAL.get()).await;
    }
}

/// Gives a new cluster the newest formats that all members can read, and then its secrets. The first leader that finds
/// no secrets does this. Only the first command of each kind has an effect, so two leaders can both try. Nodes are
/// ready once they have the secrets.
pub(super) async fn initialize(duties: Duties, peers: PeerHandle) {
    let Duties { host, api, raft, apply, services, .. } = duties;
    let mut rng = host.entropy.fork("cursor-key");
    let mut status = raft.subscribe();
    let mut next_warning = None;
    loop {
        if apply.view().cursor_key().is_some() {
            return;
        }
        if status.borrow_and_update().role == RaftRole::Leader {
            let step = if api.has_newest_level() {
                Step::CreateSecrets
            } else {
                let members = newest_levels(&services.health, &peers).await;
                next_step(api.level(), &members)
            };
            let write = match step {
                Step::RaiseLevel(level) => raise_level(level).into(),
                Step::CreateSecrets => Op::Bootstrap { cursor_key: CursorKey(rng.random()) }.into(),
                Step::WaitFor(nodes) => {
                    let now = host.clock.now();
                    let due = next_warning.get_or_insert(now.after(LEVEL_WARNING_INTERVAL.get()));
                    if now >= *due {
                        *due = now.after(LEVEL_WARNING_INTERVAL.get());
                        let waiting_for = nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ");
                        tracing::warn!(waiting_for, "the new cluster is not ready until these members respond once");
                    }
                    host.sleep(SECRETS_PAUSE.get()).await;
                    continue;
                }
            };
            let command = Command {
                stamp: WallTime(0),
                actor: "confman".to_owned(),
                request_id: RequestId::from_random(rng.random()),
                write,
            };
            match raft.propose_command(command, host.clock.now().after(SECRETS_DEADLINE.get())).await {
                Ok(_) => continue,
                Err(error) => {
                    tracing::debug!(%error, "cannot create the secrets of the cluster yet");
                    host.sleep(SECRETS_PAUSE.get()).await;
                    continue;
                }
            }
        }
        // A follower receives the secrets with the log.
        let next_check = host.clock.now().after(SECRETS_CHECK_INTERVAL.get());
        if let Some(Err(_)) = host.until(next_check, status.changed()).await {
            return;
        }
    }
}

/// What the leader of a cluster without secrets does next.
#[derive(Debug, PartialEq, Eq)]
enum Step {
    RaiseLevel(Level),
    /// The level is settled.
    CreateSecrets,
    /// The formats that these members read are unknown. A guess would either lock them out, or leave the cluster at an
    /// old level for `upgrade.finishAfter`.
    WaitFor(Vec<NodeId>),
}

/// The newest level that each member reads. One that does not respond counts with the level of its last handshake. The
/// node that has formed the cluster had a handshake with each member, so as a leader it never waits.
async fn newest_levels(health: &HealthHandle, peers: &PeerHandle) -> BTreeMap<NodeId, Option<Level>> {
    let mut levels = BTreeMap::new();
    for member in health.ask_members().await {
        let reported = member.report.ok().map(|report| report.reads.newest);
        levels.insert(member.node, reported.or_else(|| peers.common_level(member.node)));
    }
    levels
}

fn next_step(level: Level, members: &BTreeMap<NodeId, Option<Level>>) -> Step {
    let unknown: Vec<NodeId> = members.iter().filter(|(_, newest)| newest.is_none()).map(|(node, _)| *node).collect();
    match members.values().flatten().min() {
        Some(common) if *common <= level => Step::CreateSecrets,
        Some(common) if unknown.is_empty() => Step::RaiseLevel(*common),
        // There are no members while the membership is unknown.
        _ => Step::WaitFor(unknown),
    }
}

/// The storage id of an empty member, or `None` if the member has data.
async fn probe(host: &Host, peers: &PeerHandle, member: &MemberConfig) -> Result<Option<StorageId>, String> {
    let found = raft::probe(host, peers, member.id, &member.peer).await.map_err(|error| error.to_string())?;
    Ok(found.empty.then_some(found.storage))
}

/// While there is no leader, asks the other nodes whether this node is a member. They refuse a node that was removed or
/// not added yet, which [`super::guard`] then records.
pub(super) async fn check_membership(
    host: Host,
    own: NodeId,
    configured: Vec<MemberConfig>,
    peers: PeerHandle,
    raft: RaftHandle,
) {
    let mut status = raft.subscribe();
    loop {
        if status.wait_for(|status| status.leader.is_none()).await.is_err() {
            return;
        }
        host.sleep(MEMBERSHIP_CHECK_INTERVAL.get()).await;
        let others: BTreeMap<NodeId, String> = {
            let status = status.borrow();
            if status.leader.is_some() {
                continue;
            }
            let members = status.members.iter().map(|(id, member)| (*id, member.peer.clone()));
            let configured = configured.iter().map(|member| (member.id, member.peer.clone()));
            if status.members.is_empty() { configured.collect() } else { members.collect() }
        };
        for (node, address) in others.into_iter().filter(|(node, _)| *node != own) {
            if let Err(why) = raft::probe(&host, &peers, node, &address).await {
                tracing::debug!(peer = node.0, %why, "cannot ask another node about the membership");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_cluster_takes_the_newest_level_that_all_members_read() {
        let step = |level, members: &[Option<u16>]| {
            let members = (1..).map(NodeId).zip(members.iter().map(|newest| newest.map(Level))).collect();
            next_step(Level(level), &members)
        };
        assert_eq!(step(1, &[Some(7), Some(8), Some(7)]), Step::RaiseLevel(Level(7)));
        assert_eq!(step(1, &[Some(7), Some(6), Some(7)]), Step::RaiseLevel(Level(6)));
        assert_eq!(step(6, &[Some(7), Some(6), None]), Step::CreateSecrets);
        assert_eq!(step(1, &[Some(7), Some(6), None]), Step::WaitFor(vec![NodeId(3)]));
        assert_eq!(step(1, &[]), Step::WaitFor(Vec::new()));
    }
}
