//! Starts openraft, the Raft actor and their background tasks.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use openraft::{AsyncRuntime, SnapshotPolicy};
use tokio::sync::{mpsc, watch};

use super::actor::{Actor, Msg};
use super::network::Network;
use super::read_index::{ReadIndexHandle, ReadIndexSettings};
use super::state_machine::StateMachine;
use super::{RaftHandle, RaftRole, RaftServer, RaftStatus, Types, log_store, publish, stamp, stuck_disk};
use crate::apply::{ApplyHandle, DiskSpace};
use crate::base::limits::limits;
use crate::base::{GroupId, LogId, NodeId};
use crate::config::{RaftConfig, StorageConfig};
use crate::host::Host;
use crate::log::{Snapshots, Wal};
use crate::peer::PeerHandle;

limits! {
    /// Proposals that wait for the actor. The API admits fewer than this. Above it, proposals fail with `Overloaded`.
    RAFT_INBOX_MAX: usize = 4096;
    /// How often a replica that may not vote yet looks at its log.
    ABSTAIN_INTERVAL: Duration = Duration::from_millis(50);
    DISK_CHECK_INTERVAL: Duration = Duration::from_millis(500);
    /// How often a leader tries to finish a membership change that an earlier leader left.
    FINISH_INTERVAL: Duration = Duration::from_secs(1);
    /// A leader hands over if its disk has not completed a write for this many of the longest election timeouts.
    STUCK_AFTER: u32 = 4;
}

/// What the consensus of a group is stored in.
#[derive(Clone)]
pub struct GroupStorage {
    pub wal: Wal,
    pub apply: ApplyHandle,
    pub snapshots: Snapshots,
}

/// The identity and the configuration of a node.
#[derive(Clone)]
pub struct RaftSettings {
    pub cluster: String,
    pub node: NodeId,
    pub group: GroupId,
    pub raft: RaftConfig,
    pub storage: StorageConfig,
    /// The replica neither votes nor campaigns until its log has reached this entry. Others may count on it to have all
    /// entries up to there: those before the group's birth, or those that an earlier replica on this node had.
    pub votes_from: Option<LogId>,
    /// The replica has just been derived from group 0. It never served a newer state, so it serves reads at once.
    pub is_newborn: bool,
}

/// Starts consensus for one group. Recovers openraft from storage first, and replays the log up to the committed entry
/// before it returns.
pub async fn start<R: AsyncRuntime>(
    host: &Host,
    settings: RaftSettings,
    storage: GroupStorage,
    peers: PeerHandle,
) -> Result<(RaftHandle, RaftServer), String> {
    let may_vote = storage.wal.last() >= settings.votes_from;
    let config = openraft::Config { enable_elect: may_vote, ..openraft_config(&settings)? };
    let network = Network::<R> {
        host: host.clone(),
        node: settings.node,
        group: settings.group,
        peers: peers.clone(),
        wal: storage.wal.clone(),
        runtime: std::marker::PhantomData,
    };
    let log_store = log_store::LogStore::new(host.clone(), storage.wal.clone());
    let state_machine = StateMachine::<R>::new(host.clone(), settings.storage.reserve_bytes, storage.clone());
    let raft = openraft::Raft::new(settings.node, Arc::new(config), network, log_store, state_machine)
        .await
        .map_err(|e| format!("cannot start consensus from the stored data: {e}"))?;

    if !may_vote {
        host.spawn("raft-abstain", abstain(host.clone(), raft.clone(), storage.wal.clone(), settings.votes_from));
    }
    let (publish, status) =
        watch::channel(RaftStatus { node: settings.node, caught_up: settings.is_newborn, ..RaftStatus::default() });
    let publish = Arc::new(publish);
    let leader_contact = Arc::new(publish::LeaderContact::default());
    let stamper = Arc::new(Mutex::new(stamp::Stamper::default()));
    let reads = ReadIndexHandle::start(
        host,
        ReadIndexSettings {
            node: settings.node,
            group: settings.group,
            raft: raft.clone(),
            peers: peers.clone(),
            status: status.clone(),
            applied: storage.apply.subscribe(),
            election_timeout_max: settings.raft.election_timeout_max,
            heartbeat: settings.raft.heartbeat,
        },
    );
    let publisher = publish::Publisher {
        host: host.clone(),
        raft: raft.clone(),
        wal: storage.wal.clone(),
        apply: storage.apply.clone(),
        stamper: stamper.clone(),
        snapshots: storage.snapshots.clone(),
        snapshot_log_bytes: settings.storage.snapshot_log_bytes,
        leader_contact: leader_contact.clone(),
        silence_max: settings.raft.election_timeout_max * 2,
        publish: publish.clone(),
    };
    host.spawn("raft-status", publisher.run());
    host.spawn("raft-disk", watch_disk(host.clone(), settings.storage.reserve_bytes, publish.clone()));

    let (inbox, messages) = mpsc::channel(RAFT_INBOX_MAX.get());
    // There is one change at a time.
    let (change_ended, completions) = mpsc::channel(1);
    let actor = Actor {
        host: host.clone(),
        raft: raft.clone(),
        status: status.clone(),
        stamper,
        apply: storage.apply,
        node: settings.node,
        peers,
        config: settings.raft.clone(),
        leader_contact: leader_contact.clone(),
        change: None,
        next_change: None,
        change_ended,
    };
    host.spawn("raft", actor.run(messages, completions));
    host.spawn("raft-joint", watch_joint(host.clone(), status.clone(), inbox.downgrade()));
    let patience = settings.raft.election_timeout_max * STUCK_AFTER.get();
    let stuck = stuck_disk::hand_over(host.clone(), raft.clone(), storage.wal.clone(), patience, inbox.downgrade());
    host.spawn("raft-stuck-disk", stuck);
    let (wal, votes_from) = (storage.wal.clone(), settings.votes_from);
    let may_vote = Box::new(move || wal.last() >= votes_from);
    let handle =
        RaftHandle { host: host.clone().into(), inbox, status, publish, reads: reads.clone().into(), wal: storage.wal };
    let disk_space = DiskSpace::new(host.clone(), settings.storage.reserve_bytes);
    Ok((handle, RaftServer::new(raft, storage.snapshots, host.clone(), disk_space, leader_contact, reads, may_vote)))
}

fn openraft_config(settings: &RaftSettings) -> Result<openraft::Config, String> {
    let raft = &settings.raft;
    let config = openraft::Config {
        cluster_name: settings.cluster.clone(),
        heartbeat_interval: raft.heartbeat.as_millis() as u64,
        election_timeout_min: raft.election_timeout_min.as_millis() as u64,
        election_timeout_max: raft.election_timeout_max.as_millis() as u64,
        max_payload_entries: raft.append_entries_max,
        max_in_snapshot_log_to_keep: raft.log_entries_kept,
        // `publish` requests snapshots by bytes, not by entries.
        snapshot_policy: SnapshotPolicy::Never,
        enable_pre_vote: Some(true),
        // A leader that lost the unsynced end of its log must not become leader of the same term again: followers may
        // hold other entries under the log ids that it would reuse.
        enable_leader_restore: Some(false),
        // A node deletes its replica when the group moves away, and the group may return. See `votes_from`.
        allow_log_reversion: Some(settings.group != GroupId::MAIN),
        ..openraft::Config::default()
    };
    config.validate().map_err(|e| format!("invalid [raft] settings: {e}"))
}

/// Requests that a joint membership is finished, for as long as this node is the leader.
async fn watch_joint(host: Host, mut status: watch::Receiver<RaftStatus>, inbox: mpsc::WeakSender<Msg>) {
    while status.wait_for(|status| status.role == RaftRole::Leader && status.joint).await.is_ok() {
        let Some(inbox) = inbox.upgrade() else { return };
        // If the inbox is full or closed, the next attempt will do it.
        inbox.try_send(Msg::FinishChange).ok();
        drop(inbox);
        host.sleep(FINISH_INTERVAL.get()).await;
    }
}

/// Publishes the free disk space, and refuses writes while it is below the reserve.
async fn watch_disk(host: Host, reserve_bytes: u64, publish: Arc<watch::Sender<RaftStatus>>) {
    while !publish.is_closed() {
        match host.files.free_bytes().await {
            Ok(free) => {
                let full = free < reserve_bytes;
                publish.send_if_modified(|status| {
                    if status.storage_full != full {
                        if full {
                            tracing::error!(
                                free_bytes = free,
                                reserve_bytes,
                                "disk nearly full: this node accepts no writes until space is freed"
                            );
                        } else {
                            tracing::info!(
                                free_bytes = free,
                                "disk space is available again: this node accepts writes"
                            );
                        }
                    }
                    status.disk_free = free;
                    std::mem::replace(&mut status.storage_full, full) != full
                });
            }
            Err(e) => tracing::warn!(error = %e, "cannot read the free disk space"),
        }
        host.sleep(DISK_CHECK_INTERVAL.get()).await;
    }
}

/// Lets the replica campaign once its log has reached `votes_from`.
async fn abstain<R: AsyncRuntime>(
    host: Host,
    raft: openraft::Raft<Types<R>, StateMachine<R>>,
    wal: Wal,
    votes_from: Option<LogId>,
) {
    while wal.last() < votes_from {
        host.sleep(ABSTAIN_INTERVAL.get()).await;
    }
    raft.runtime_config().elect(true);
}
