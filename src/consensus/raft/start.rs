//! Starts openraft, the Raft actor and their background tasks.

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{GroupId, LogId, NodeId, Pauses};
use confman_core::config::{RaftConfig, StorageConfig};
use confman_core::host::Host;
use confman_storage::apply::{ApplyHandle, DiskSpace};
use confman_storage::log::{Snapshots, Wal};
use openraft::{AsyncRuntime, SnapshotPolicy};
use rand::RngExt;
use tokio::sync::{mpsc, watch};

use super::actor::{Actor, Msg};
use super::age::Ageing;
use super::give_way::GiveWay;
use super::network::Network;
use super::read_index::{ReadIndexHandle, ReadIndexSettings};
use super::reserve::Reserve;
use super::server::{SNAPSHOT_RETRY_MAX, SNAPSHOT_RETRY_MIN, Server};
use super::state_machine::StateMachine;
use super::voter::Voter;
use super::{
    RaftHandle, RaftRole, RaftServer, RaftStatus, Types, apply_queue, clock_readings, health, heartbeats, publish,
    stamp,
};
use crate::peer::PeerHandle;

limits! {
    /// Proposals that wait for the actor. The API admits fewer than this. Above it, proposals fail with `Overloaded`.
    RAFT_INBOX_MAX: usize = 4096;
    /// How often a replica that may not vote yet looks at its log.
    ABSTAIN_INTERVAL: Duration = Duration::from_millis(50);
    DISK_CHECK_INTERVAL: Duration = Duration::from_millis(500);
    /// How often a leader tries to finish a membership change that an earlier leader left.
    FINISH_INTERVAL: Duration = Duration::from_secs(1);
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
    let state_machine = StateMachine::<R>::new(host.clone(), settings.storage.reserve_bytes, storage.clone());
    let log_store = state_machine.log.clone();
    let network = Arc::new(Network {
        host: host.clone(),
        node: settings.node,
        group: settings.group,
        peers: peers.clone(),
        wal: storage.wal.clone(),
        config: settings.raft.clone(),
        silence: Arc::default(),
        rivals: Arc::default(),
        abstention: log_store.abstention.clone(),
        leader_contact: Arc::default(),
        store: state_machine.timer.clone(),
        succession: Default::default(),
        slow_disks: Default::default(),
        rollbacks: Default::default(),
        purges: Default::default(),
    });
    let raft = openraft::Raft::new(settings.node, Arc::new(config), network.clone(), log_store, state_machine)
        .await
        .map_err(|e| format!("cannot start consensus from the stored data: {e}"))?;

    if !may_vote {
        host.spawn("raft-abstain", abstain(host.clone(), raft.clone(), storage.wal.clone(), settings.votes_from));
    }
    let (publish, status) =
        watch::channel(RaftStatus { node: settings.node, caught_up: settings.is_newborn, ..RaftStatus::default() });
    let publish = Arc::new(publish);
    let clock = peers.clock().clone();
    let stamper = Arc::new(Mutex::new(stamp::Stamper::default()));
    let ageing = Arc::new(Ageing::new(host.clock.clone(), &settings, storage.apply.subscribe()));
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
            ageing: ageing.clone(),
        },
    );
    let publisher = publish::Publisher {
        host: host.clone(),
        raft: raft.clone(),
        wal: storage.wal.clone(),
        apply: storage.apply.clone(),
        stamper: stamper.clone(),
        clock: clock.clone(),
        snapshots: storage.snapshots.clone(),
        snapshot_log_bytes: settings.storage.snapshot_log_bytes,
        leader_contact: network.leader_contact.clone(),
        silence_max: settings.raft.election_timeout_max * 2,
        publish: publish.clone(),
    };
    host.spawn("raft-status", publisher.run());
    host.spawn("raft-disk", watch_disk(host.clone(), settings.storage.reserve_bytes, publish.clone()));
    let reserve = Arc::new(Reserve::new(host, settings.group, &settings.storage, status.clone()));
    host.spawn("raft-reserve", reserve.clone().watch_voters(peers.clone(), settings.group));
    host.spawn("raft-purges", network.purges.clone().enforce(host.clone(), raft.clone(), status.clone()));
    let (config, has_groups) = (settings.raft, Arc::new(AtomicBool::new(false)));
    host.spawn(
        "raft-heartbeats",
        heartbeats::run(host.clone(), raft.clone(), config.clone(), status.clone(), has_groups.clone()),
    );
    if may_vote && !settings.is_newborn {
        host.spawn("raft-first-election", elect_early(host.clone(), raft.clone(), config.clone(), storage.wal.clone()));
    }
    if settings.group == GroupId::MAIN {
        host.spawn("pings", clock_readings::run(host.clone(), peers.clone(), status.clone()));
    }

    let alarms = storage.apply.raised_alarms();
    let disk_space = DiskSpace::new(host.clone(), settings.storage.reserve_bytes).reporting_to(&storage.apply);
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
        group: settings.group,
        peers,
        config: config.clone(),
        has_groups,
        reserve: reserve.clone(),
        purges: network.purges.clone(),
        change: None,
        next_change: None,
        change_ended,
    };
    host.spawn("raft", actor.run(messages, completions));
    host.spawn("raft-joint", watch_joint(host.clone(), status.clone(), inbox.downgrade()));
    let election_timeout_max = config.election_timeout_max;
    let give_way = GiveWay {
        raft: raft.clone(),
        network: network.clone(),
        status: status.clone(),
        has_complaint: reads.has_complaint.clone(),
        election_timeout_max,
    };
    host.spawn("raft-slow-disks", health::watch_followers(raft.clone(), network.clone(), status.clone()));
    host.spawn("raft-give-way", give_way.run());
    let (wal, votes_from) = (storage.wal.clone(), settings.votes_from);
    let server = RaftServer::new(Server {
        voter: Voter { raft: raft.clone(), network: network.clone() },
        raft,
        snapshots: storage.snapshots,
        host: host.clone(),
        disk_space,
        reads: reads.clone(),
        may_vote: Box::new(move || wal.last() >= votes_from),
        network: network.clone(),
        status: status.clone(),
        ageing: ageing.clone(),
        turns: Default::default(),
        incoming: Default::default(),
        offered: Default::default(),
        failed_snapshots: Pauses::new(SNAPSHOT_RETRY_MIN.get(), SNAPSHOT_RETRY_MAX.get()).into(),
        alarms,
        reserve,
    });
    let (host, reads, config) = (host.clone().into(), reads.into(), config.into());
    Ok((RaftHandle { host, clock, inbox, status, publish, reads, wal: storage.wal, network, ageing, config }, server))
}

fn openraft_config(settings: &RaftSettings) -> Result<openraft::Config, String> {
    let raft = &settings.raft;
    let config = openraft::Config {
        cluster_name: settings.cluster.clone(),
        // `heartbeats` sends them.
        enable_heartbeat: false,
        heartbeat_interval: raft.heartbeat.as_millis() as u64,
        election_timeout_min: raft.election_timeout_min.as_millis() as u64,
        election_timeout_max: raft.election_timeout_max.as_millis() as u64,
        max_payload_entries: raft.append_entries_max,
        max_in_snapshot_log_to_keep: raft.log_entries_kept,
        // `publish` requests snapshots by bytes, not by entries.
        snapshot_policy: SnapshotPolicy::Never,
        enable_pre_vote: Some(true),
        state_machine_channel_size: Some(apply_queue::COMMITS_MAX.get()),
        // A restarted leader would campaign without a pre-vote, and could depose its successor.
        enable_leader_restore: Some(false),
        // A node deletes its replica when the group moves away, and the group may return. See `votes_from`.
        allow_log_reversion: Some(settings.group != GroupId::MAIN),
        ..openraft::Config::default()
    };
    config.validate().map_err(|e| format!("invalid [raft] settings: {e}"))
}

/// Asks for pre-votes a few times before the first election timeout, so that a cluster whose nodes all start is back sooner.
/// openraft skips this on former followers, and nodes that have a leader refuse. The only voter does not wait at all.
async fn elect_early<R: AsyncRuntime>(
    host: Host,
    raft: openraft::Raft<Types<R>, StateMachine<R>>,
    config: RaftConfig,
    wal: Wal,
) {
    let (vote, mut rng) = (wal.vote(), host.entropy.fork("first-election"));
    let voters =
        raft.with_raft_state(|state| state.membership_state.effective().voter_ids().count()).await.unwrap_or(0);
    for _ in 0..voters.min(3) {
        if voters > 1 {
            host.sleep(rng.random_range(config.election_timeout_min..config.election_timeout_max) / 4).await;
        }
        if wal.vote() != vote || raft.trigger().elect(true).await.is_err() {
            return;
        }
    }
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
    let mut has_failed = false;
    while !publish.is_closed() {
        let free = host.files.free_bytes().await;
        let is_repeated = std::mem::replace(&mut has_failed, free.is_err());
        match free {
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
            Err(_) if is_repeated => {}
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
