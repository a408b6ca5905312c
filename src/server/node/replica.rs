//! The actors of a replica, in any group.

use std::sync::Arc;

use confman_consensus::peer::PeerHandle;
use confman_consensus::raft::{self, GroupStorage, RaftHandle, RaftServer, RaftSettings};
use confman_core::base::LogId;
use confman_core::config::NodeConfig;
use confman_core::host::{Host, Traces};
use confman_service::replica::{ApiHandle, Backend, Identity, State, TraceExport, Vault};
use confman_storage::apply::ApplyHandle;
use confman_storage::audit::AuditHandle;
use openraft::AsyncRuntime;

use super::{StartError, backup};

/// A running replica.
pub(super) struct Replica {
    pub api: ApiHandle,
    pub raft: RaftHandle,
    pub server: RaftServer,
    pub audit: AuditHandle,
    pub storage: GroupStorage,
}

/// What a replica gets from its node.
pub(super) struct ReplicaOptions<'a> {
    pub config: &'a NodeConfig,
    pub peers: &'a PeerHandle,
    pub vault: Arc<Vault>,
    pub traces: Option<Arc<dyn Traces>>,
    /// `None` in group 0.
    pub joining: Option<Joining<'a>>,
}

/// How the replica of another group than group 0 begins. See [`RaftSettings`].
#[derive(Clone, Copy)]
pub(super) struct Joining<'a> {
    /// The state of group 0.
    pub main: &'a ApplyHandle,
    pub votes_from: LogId,
    pub is_newborn: bool,
}

impl Replica {
    /// Replays the committed entries, and starts the Raft, Audit and API actors. `storage` has the Apply actor.
    pub async fn start<R: AsyncRuntime>(
        host: &Host,
        storage: GroupStorage,
        ReplicaOptions { config, peers, vault, traces, joining }: ReplicaOptions<'_>,
    ) -> Result<Replica, StartError> {
        let group = storage.apply.group();
        let settings = RaftSettings {
            cluster: config.cluster.clone(),
            node: config.node,
            group,
            raft: config.raft.clone(),
            storage: config.storage.clone(),
            votes_from: joining.map(|joining| joining.votes_from),
            is_newborn: joining.is_some_and(|joining| joining.is_newborn),
        };
        let started = raft::start::<R>(host, settings, storage.clone(), peers.clone());
        let (raft, server) = started.await.map_err(StartError::Raft)?;
        let audit = AuditHandle::start(host, group, storage.apply.views());

        let identity = Identity {
            cluster: config.cluster.clone(),
            node: config.node,
            group,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            newest_level: config.storage.newest,
            unencrypted: config.unencrypted(),
        };
        let backend = Backend {
            consensus: Arc::new(raft.clone()),
            status: raft.subscribe(),
            state: Arc::new(storage.apply.clone()),
            audit: audit.clone(),
            open_backup: backup::opener(&storage, config.storage.reserve_bytes),
            open_backup_at: backup::opener_at(host, &storage, config.storage.reserve_bytes),
            peers: Arc::new(peers.clone()),
            vault,
            parent: joining.map(|joining| Arc::new(joining.main.clone()) as Arc<dyn State>),
        };
        let traces = traces.zip(config.monitoring.traces.as_ref());
        let traces = traces.map(|(traces, settings)| TraceExport { traces, sample_percent: settings.sample_percent });
        let api = ApiHandle::start(host, &config.requests, identity, backend, traces);
        Ok(Replica { api, raft, server, audit, storage })
    }
}
