use std::collections::BTreeMap;
use std::time::Duration;

use rand::RngExt;

use crate::api::{ApiHandle, Waits};
use crate::apply::ApplyHandle;
use crate::base::{NodeId, RequestId, StorageId, WallTime};
use crate::config::MemberConfig;
use crate::host::Host;
use crate::log::Wal;
use crate::model::{Command, CursorKey, Op};
use crate::peer::PeerHandle;
use crate::raft::{self, Member, RaftHandle, RaftRole};

const PROBE_INTERVAL: Duration = Duration::from_millis(100);
/// The pause after finding that the cluster already exists.
const EXISTS_PAUSE: Duration = Duration::from_secs(1);
/// The pause before a follower checks again whether the cluster has its secrets.
const SECRETS_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How often a node without a leader asks the other nodes whether it is a member.
const MEMBERSHIP_CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// After this many rounds without a response from every node, the log names the missing ones.
const ROUNDS_PER_WARNING: u32 = 50;
/// How long the first leader waits for all members to report which formats they can read.
const LEVEL_WAIT_MAX: Duration = Duration::from_secs(3);
const SECRETS_DEADLINE: Duration = Duration::from_secs(5);
/// The pause after a refused proposal.
const SECRETS_PAUSE: Duration = Duration::from_millis(20);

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
                    if rounds.is_multiple_of(ROUNDS_PER_WARNING) {
                        tracing::error!(
                            node = member.id.0,
                            "the data directory of this node is empty, but node {} has data: the cluster already \
                             exists. Restore the old directory of this node, or start it with an empty directory and a \
                             new id, and run `confman cluster replace {} NEW_ID --peer HOST:PORT --url URL`",
                            member.id,
                            own.0
                        );
                    }
                    host.sleep(EXISTS_PAUSE).await;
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
        if rounds.is_multiple_of(ROUNDS_PER_WARNING) && !waiting_for.is_empty() {
            tracing::warn!(
                waiting_for = waiting_for.join(", "),
                "waiting until all members of the new cluster respond"
            );
        }
        host.sleep(PROBE_INTERVAL).await;
    }
}

/// Gives a new cluster the newest formats that all members can read, and then its secrets. The first leader that finds
/// no secrets does this. Only the first command of each kind has an effect, so two leaders can both try.
pub(super) async fn initialize(host: Host, raft: RaftHandle, apply: ApplyHandle, api: ApiHandle) {
    let mut rng = host.entropy.fork("cursor-key");
    let mut status = raft.subscribe();
    let mut give_up = None;
    loop {
        if apply.view().cursor_key().is_some() {
            return;
        }
        if status.borrow_and_update().role == RaftRole::Leader {
            let give_up = *give_up.get_or_insert(host.clock.now().after(LEVEL_WAIT_MAX));
            let upgrade = api.upgrade().await;
            let write = match upgrade.waits {
                Some(Waits::Still(_)) => upgrade.finish().into(),
                // All members were reachable a moment ago.
                Some(Waits::For(_)) if host.clock.now() < give_up => {
                    host.sleep(SECRETS_PAUSE).await;
                    continue;
                }
                Some(Waits::For(_)) | None => Op::Bootstrap { cursor_key: CursorKey(rng.random()) }.into(),
            };
            let command = Command {
                stamp: WallTime(0),
                actor: "confman".to_owned(),
                request_id: RequestId::from_random(rng.random()),
                write,
            };
            match raft.propose(command, host.clock.now().after(SECRETS_DEADLINE)).await {
                Ok(_) => continue,
                Err(error) => {
                    tracing::debug!(%error, "cannot create the secrets of the cluster yet");
                    host.sleep(SECRETS_PAUSE).await;
                    continue;
                }
            }
        }
        // A follower receives the secrets with the log.
        let next_check = host.clock.now().after(SECRETS_CHECK_INTERVAL);
        if let Some(Err(_)) = host.until(next_check, status.changed()).await {
            return;
        }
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
        host.sleep(MEMBERSHIP_CHECK_INTERVAL).await;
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
