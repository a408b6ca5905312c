//! The actors of a replica, in any group.

use std::sync::Arc;

use confman_consensus::peer::PeerHandle;
use confman_consensus::raft::{self, GroupStorage, RaftHandle, RaftServer, RaftSettings};
use confman_core::base::LogId;
use confman_core::config::NodeConfig;
use confman_core::host::{Host, Traces};
use confman_core::metrics::WeakChecks;
use confman_service::features::duties::Duties;
use confman_service::features::hooks::HookOptions;
use confman_service::features::{Journal, Services};
use confman_service::replica::{
    ApiHandle, Backend, Formats, HistoryLimits, Identity, ReplicaOptions, State, TraceExport, Vault,
};
use confman_storage::apply::DiskSpace;
use confman_storage::audit::AuditHandle;
use openraft::AsyncRuntime;

use super::groups::Context;
use super::reclaimer::{Reclaimer, Turns};
use super::shredder::Shredder;
use super::{StartError, Startup, backup, duties};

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
    pub place: Place<'a>,
}

pub(super) enum Place<'a> {
    /// Group 0, which the other groups depend on. Its replica creates what all replicas of the node share.
    First(&'a Startup),
    Further(Joining<'a>),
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
        Surroundings { config, peers, journal, traces, place }: Surroundings<'_>,
    ) -> Result<Replica, StartError> {
        let (cluster, node, group) = (&config.cluster, config.node, storage.apply.group());
        let joining = match &place {
            Place::First(_) => None,
            Place::Further(joining) => Some(joining),
        };
        let settings = RaftSettings {
            cluster: cluster.clone(),
            node,
            group,
            raft: config.raft.clone(),
            storage: config.storage.clone(),
            votes_from: joining.map(|joining| joining.votes_from),
            is_newborn: joining.is_some_and(|joining| joining.is_newborn),
        };
        let started = raft::start::<R>(host, settings, storage.clone(), peers.clone());
        let (raft, server) = started.await.map_err(StartError::Raft)?;
        let audit = AuditHandle::start(host, group, storage.apply.views());
        let version = env!("CARGO_PKG_VERSION").to_owned();
        let who = Identity { cluster: cluster.clone(), node, group, version, unencrypted: config.unencrypted() };
        let state: Arc<dyn State> = Arc::new(storage.apply.clone());
        let (vault, checks) = match &place {
            Place::First(startup) => {
                let vault = Vault::new(host.clone(), state.clone(), startup.master_keys.clone());
                (Arc::new(vault), startup.metrics().checks())
            }
            Place::Further(joining) => (joining.context.services.main().vault().clone(), WeakChecks::default()),
        };
        let backend = Backend {
            consensus: Arc::new(raft.clone()),
            status: raft.subscribe(),
            state,
            audit: audit.clone(),
            open_backup: backup::opener(&storage, config.storage.reserve_bytes),
            open_backup_at: backup::opener_at(host, &storage, config.storage.reserve_bytes),
            peers: Arc::new(peers.clone()),
            vault,
            parent: joining.map(|joining| Arc::new(joining.context.main.clone()) as Arc<dyn State>),
        };
        let export = traces.zip(config.monitoring.traces.as_ref());
        let options = ReplicaOptions {
            history: HistoryLimits::of(&config.history),
            formats: Formats { newest: config.storage.newest, finish_after: config.upgrade.finish_after },
            traces: export.map(|(traces, settings)| TraceExport { traces, sample_percent: settings.sample_percent }),
            checks,
        };
        let api = ApiHandle::start(host, &config.requests, who, backend, options);
        let reclaiming = joining.map(|joining| joining.context.reclaiming.clone()).unwrap_or_default();
        let reclaimer = Reclaimer {
            host: host.clone(),
            config: config.storage.clone(),
            storage: storage.clone(),
            raft: raft.clone(),
            turns: Turns::clone(&reclaiming),
        };
        host.spawn("reclaimer", reclaimer.run());
        let apply = storage.apply.clone();
        let (services, main) = match place {
            Place::Further(Joining { context, .. }) => {
                context.served.resume(host, &raft, &apply);
                (context.services.clone(), context.main.clone())
            }
            Place::First(startup) => {
                let hooks = HookOptions {
                    receivers: startup.receivers.clone(),
                    console_page: startup.receivers.as_ref().map(|_| config.console_page()),
                };
                (Services::new(api.clone(), config.rollouts, hooks), apply.clone())
            }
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
