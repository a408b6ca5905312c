//! The actors of a replica, in any group.

use std::sync::Arc;

use confman_consensus::peer::PeerHandle;
use confman_consensus::raft::{self, GroupStorage, RaftHandle, RaftServer, RaftSettings};
use confman_core::base::LogId;
use confman_core::config::NodeConfig;
use confman_core::host::{Host, Traces};
use confman_service::features::duties::Duties;
use confman_service::features::{Journal, Services};
use confman_service::replica::ApiHandle;
use confman_storage::apply::DiskSpace;
use confman_storage::audit::AuditHandle;
use openraft::AsyncRuntime;

use super::groups::Context;
use super::reclaimer::{Reclaimer, Turns};
use super::shredder::Shredder;
use super::{StartError, backup, duties};

/// A running replica.
pub(super) struct Replica {
    pub api: ApiHandle,
    /// The features of the node, which all its replicas share.
    pub services: Arc<Services>,
    pub raft: RaftHandle,
    pub server: RaftServer,
    pub audit: AuditHandle,
    pub storage: GroupStorage,
    pub reclaiming: Turns,
}

/// What a replica gets from its node.
pub(super) struct Surroundings<'a> {
    pub config: &'a NodeConfig,
    pub peers: &'a PeerHandle,
    pub journal: &'a Journal,
    pub traces: Option<Arc<dyn Traces>>,
    /// `None` for group 0, which the other groups depend on.
    pub joining: Option<Joining<'a>>,
}

/// How the replica of another group than group 0 begins. See [`RaftSettings`].
pub(super) struct Joining<'a> {
    pub context: &'a Context,
    pub votes_from: LogId,
    pub is_newborn: bool,
}

impl Replica {
    /// Replays the committed entries, and starts the actors and the duties of a leader.
    pub async fn start<R: AsyncRuntime>(
        host: &Host,
        storage: GroupStorage,
        Surroundings { config, peers, journal, traces, joining }: Surroundings<'_>,
    ) -> Result<Replica, StartError> {
        let (cluster, node, group) = (&config.cluster, config.node, storage.apply.group());
        let settings = RaftSettings {
            cluster: cluster.clone(),
            node,
            group,
            raft: config.raft.clone(),
            storage: config.storage.clone(),
            votes_from: joining.as_ref().map(|it| it.votes_from),
            is_newborn: joining.as_ref().is_some_and(|it| it.is_newborn),
        };
        let started = raft::start::<R>(host, settings, storage.clone(), peers.clone());
        let (raft, server) = started.await.map_err(StartError::Raft)?;
        let audit = AuditHandle::start(host, group, storage.apply.views());
        let version = env!("CARGO_PKG_VERSION").to_owned();
        let who = confman_service::replica::Identity {
            cluster: cluster.clone(),
            node,
            group,
            version,
            unencrypted: config.unencrypted(),
        };
        let backend = confman_service::replica::Backend {
            consensus: Arc::new(raft.clone()),
            status: raft.subscribe(),
            state: Arc::new(storage.apply.clone()),
            audit: audit.clone(),
            open_backup: backup::opener(&storage, config.storage.reserve_bytes),
            peers: Arc::new(peers.clone()),
        };
        let api = ApiHandle::start(host, &config.requests, who, backend);
        api.set_backup_at(backup::opener_at(host, &storage, config.storage.reserve_bytes));
        if let (Some(traces), Some(config)) = (traces, &config.monitoring.traces) {
            api.export_traces(traces, config.sample_percent);
        }
        let reclaiming = joining.as_ref().map(|it| it.context.reclaiming.clone()).unwrap_or_default();
        let reclaimer = Reclaimer {
            host: host.clone(),
            config: config.storage.clone(),
            storage: storage.clone(),
            raft: raft.clone(),
            turns: Turns::clone(&reclaiming),
        };
        host.spawn("reclaimer", reclaimer.run());
        let apply = storage.apply.clone();
        let (services, main) = match joining {
            Some(Joining { context, .. }) => {
                context.served.resume(host, &raft, &apply);
                (context.services.clone(), context.main.clone())
            }
            None => (Services::new(api.clone()), apply.clone()),
        };
        services.groups.listen_to(&apply);
        let duties = Duties {
            host: host.clone(),
            api: api.clone(),
            raft: raft.clone(),
            apply,
            services: services.clone(),
            main,
        };
        let shredder = Shredder {
            duties: duties.clone(),
            wal: storage.wal.clone(),
            disk_space: DiskSpace::new(host.clone(), config.storage.reserve_bytes).reporting_to(&storage.apply),
            segment_bytes: config.storage.segment_bytes,
            turns: Turns::clone(&reclaiming),
        };
        host.spawn("shredder", shredder.run());
        host.spawn("journal", journal.clone().follow(api.clone()));
        duties::start(duties, config);
        Ok(Replica { api, services, raft, server, audit, storage, reclaiming })
    }
}
