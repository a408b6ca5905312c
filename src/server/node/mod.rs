//! Starts a node: creates all actors from a host and a configuration, and connects them.
//!
//! | file | content |
//! |---|---|
//! | `mod` | all actors and channels of a node, in the order in which they start |
//! | `storage` | opens store, log and snapshots, and checks that they match |
//! | `replica` | starts the actors of a replica, in any group |
//! | `restore` | creates a new cluster from a backup |
//! | `salvage` | makes a backup from the data directories of stopped nodes |
//! | `identity` | the cluster and the node that a data directory belongs to |
//! | `served` | what a node had served when it was stopped cleanly |
//! | `event_file` | the format of the events that a node keeps for bug reports |
//! | `small_file` | files that are replaced as a whole |
//! | `guard` | decides which nodes may connect |
//! | `addresses` | members whose addresses change |
//! | `startup` | responds to clients while the node starts |
//! | `service` | passes requests of other nodes to the right actor |
//! | `backup` | creates backups for the API actor |
//! | `bootstrap` | forms new clusters |
//! | `alarms` | raises the alarms about disks, stores and links |
//! | `groups` | runs the replicas of the other Raft groups, and drives splits and moves |
//! | `duties` | starts what any replica does by itself: the next five, hooks and rollouts |
//! | `reclaimer` | frees disk space |
//! | `timers` | publishes and reverts change requests at their times |
//! | `shredder` | removes erased values from the files |
//! | `upgrade` | enables the formats of a new version |
//! | `retention` | decides how much history is kept |

mod addresses;
mod alarms;
mod backup;
mod bootstrap;
mod duties;
pub mod event_file;
mod groups;
mod guard;
pub mod identity;
mod reclaimer;
mod replica;
pub mod restore;
#[cfg(test)]
mod restore_tests;
mod retention;
pub mod salvage;
mod served;
mod service;
mod shredder;
mod small_file;
mod startup;
mod storage;
#[cfg(test)]
pub(crate) mod tests;
mod timers;
mod upgrade;

use std::pin::pin;
use std::sync::{Arc, Weak};
use std::time::Duration;

use confman_consensus::peer::{self, PeerHandle};
use confman_consensus::raft::{GroupStorage, Member, RaftHandle};
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, StorageId};
use confman_core::config::NodeConfig;
use confman_core::host::{BoxFuture, Host, Spawn, TaskHandle};
pub use confman_core::metrics::{LocalAlarm, Metrics};
pub use confman_service::features::Journal;
use confman_service::features::hooks::HookOptions;
use confman_service::features::{ServiceOptions, ServiceParts, Services};
use confman_service::health::{HealthOptions, HistoryLimits};
use confman_service::oidc::IdentityProvider;
use confman_service::replica::Vault;
pub use confman_service::secrets::MasterKeys;
use confman_storage::apply::{ApplyError, ApplyHandle, GroupSignals};
use confman_storage::audit::AuditHandle;
use confman_storage::log::LogError;
use futures_util::FutureExt;
use futures_util::future::{join, join_all};
pub use groups::ReplicaRecord;
pub use identity::IdentityError;
use openraft::AsyncRuntime;
pub(crate) use served::Served;
pub use startup::Startup;
use tokio::sync::{OnceCell, watch};
use tracing::Instrument;

use self::addresses::{AddressBook, AddressUpdater};
use self::bootstrap::{check_membership, form_cluster, initialize};
use self::guard::Guard;
use self::replica::{Replica, ReplicaOptions};
use self::restore::RestoreError;
use self::served::Stopped;
use self::service::{Actors, Service};
use self::startup::Stage;
use crate::http::{self, HttpState, Options as HttpOptions, RestApi};

limits! {
    /// How long a stopping leader waits for the requests in flight before it transfers the leadership. It refuses new
    /// writes in the meantime, and a membership change can take much longer.
    FINISH_TIMEOUT: Duration = Duration::from_secs(1);
    /// How long a stopping leader waits for another node to become the leader.
    TRANSFER_TIMEOUT: Duration = Duration::from_secs(1);
    /// How long a node that stops waits for its store. A disk that hangs must not prevent the stop.
    PERSIST_TIMEOUT: Duration = Duration::from_secs(5);
}

/// A running node.
#[derive(Clone)]
pub struct Node {
    pub storage: StorageId,
    pub raft: RaftHandle,
    pub apply: ApplyHandle,
    pub audit: AuditHandle,
    pub peers: PeerHandle,
    /// The REST API.
    pub router: axum::Router,
    pub(crate) services: Arc<Services>,
    http: HttpState,
    host: Host,
    actors: Arc<Actors>,
    stopped: Arc<OnceCell<()>>,
}

/// A node that cannot start. Every message says what to do.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(transparent)]
    Log(#[from] LogError),
    #[error(transparent)]
    State(#[from] ApplyError),
    #[error(transparent)]
    Restore(#[from] RestoreError),
    #[error("{0}")]
    Raft(String),
    #[error("the files of a group: {0}")]
    Io(#[from] std::io::Error),
}

impl Node {
    /// Starts a node from the data of its host: recovers the store, the log and the snapshot, checks that they match,
    /// replays the committed entries, and then connects to its peers. It reports the progress to `startup`.
    pub async fn start<R: AsyncRuntime>(host: Host, config: NodeConfig, startup: &Startup) -> Result<Node, StartError> {
        let span = tracing::info_span!("node", node = config.node.0, group = GroupId::MAIN.0);
        let plain = host.clone();
        let host = Host { spawn: Arc::new(InSpan { spawn: host.spawn.clone(), span: span.clone() }), ..host };
        Node::start_on::<R>(host, plain, config, startup).instrument(span).await
    }

    /// Creates the channels of the whole node, and gives each actor its handles. `plain` is the host without the span of
    /// group 0.
    async fn start_on<R: AsyncRuntime>(
        host: Host,
        plain: Host,
        config: NodeConfig,
        startup: &Startup,
    ) -> Result<Node, StartError> {
        startup.begin(&config);
        let metrics = startup.metrics();
        let node = config.node;
        let members = &config.members;

        // The log and the Apply actor of group 0.
        let storage = identity::open(&host, &config.cluster, node).await?;
        let own = peer::Addresses { peer: config.peer.address.clone(), url: config.http.url.clone() };
        let member = Member { peer: own.peer.clone(), url: own.url.clone(), storage };
        let first_member = restore::FirstMember { node, member: member.clone() };
        let signals = GroupSignals::default();
        let stores =
            storage::open::<R>(&host, GroupId::MAIN, &config.storage, &signals, Some((&first_member, startup))).await?;
        let GroupStorage { wal, apply, .. } = stores.clone();
        let served = Served::take(&host).await?;
        wal.register(metrics);

        // The connections to other nodes.
        let (publish_actors, started) = watch::channel(Weak::new());
        let (address_book, wakeups) = AddressBook::new(host.clock.clone(), own);
        let versions = guard::spoken_versions(&apply, config.storage.newest);
        let guard =
            Guard::new(&host, node, wal.clone(), members.clone(), address_book.clone(), versions, started.clone());
        let service = Service { own: member, wal: wal.clone(), address_book: address_book.clone(), actors: started };
        let identity = peer::Identity { cluster: config.cluster.clone(), node, storage };
        let secret = config.peer.secret.clone();
        let peers =
            PeerHandle::start(&host, identity, secret, Arc::new(guard), Arc::new(service), signals.heard.clone());
        peers.register(metrics);
        // From here on, no part of the node goes by the wall clock of this machine alone.
        let host = Host { clock: peers.clock().clone(), ..host };
        let plain = Host { clock: peers.clock().clone(), ..plain };

        // The Raft, Audit and API actors of group 0.
        startup.enter(Stage::Replay { apply: apply.clone(), upto: wal.committed().map(|committed| committed.index) });
        let vault = Arc::new(Vault::new(host.clone(), Arc::new(apply.clone()), startup.master_keys.clone()));
        let options = ReplicaOptions { config: &config, peers: &peers, vault, traces: startup.traces(), joining: None };
        let main = Arc::new(Replica::start::<R>(&host, stores, options).await?);
        let raft = main.raft.clone();

        // The features, and the actors that a node has only once.
        let ServiceParts { services, health, reports, own_requests, relayed_reads } =
            Services::build(main.api.clone(), signals.clone(), service_options(&config, startup));
        let others = groups::Replicas::default();
        services.register(metrics);
        alarms::Checks::new(&host, &peers, &raft, &apply, &others).start(metrics);
        host.spawn("health", health.run());
        host.spawn("reports", reports.run());
        host.spawn("own-requests", services.clone().serve_own(own_requests));
        host.spawn("expiry", services.clone().expire());

        // The Rollout actor and the other duties of group 0. `groups` starts the same for each further replica.
        let context = groups::Context {
            host: plain,
            config: config.clone(),
            services: services.clone(),
            main: apply.clone(),
            signals,
            peers: peers.clone(),
            replicas: others.clone(),
            traces: startup.traces(),
            journal: startup.journal.clone(),
            served,
            reclaiming: Arc::default(),
        };
        let duties = duties::start(&host, &main, &context);
        // They share a task: a cluster of one group runs nothing for the others.
        let key_expiry = main.api.clone().expire_api_keys();
        host.spawn("key-expiry", join(key_expiry, groups::run::<R>(context, raft.clone())).map(drop));

        // The membership of this node.
        let audit = main.audit.clone();
        let actors = Arc::new(Actors { main, others, services: services.clone() });
        publish_actors.send_replace(Arc::downgrade(&actors));
        let updater = AddressUpdater {
            host: host.clone(),
            node,
            configured: members.clone(),
            peers: peers.clone(),
            raft: raft.clone(),
            address_book,
            wakeups,
            alarms: apply.raised_alarms(),
        };
        let forming = form_cluster(host.clone(), (node, storage), members.clone(), wal, peers.clone(), raft.clone());
        let checking = check_membership(host.clone(), node, members.clone(), peers.clone(), raft.clone());
        host.spawn("peer-links", guard::end_links_of_removed(host.clone(), peers.clone(), raft.subscribe()));
        host.spawn("bootstrap", forming);
        host.spawn("membership-check", checking);
        host.spawn("addresses", updater.run());
        host.spawn("initialization", initialize(duties, peers.clone()));

        // The protocols.
        let options = http_options(&host, &config, startup);
        let http = HttpState::serving(&host, services.clone(), config.api_keys, options, metrics.clone());
        http.reload_backup_keys(config.backup_keys);
        let rest = RestApi::new(http.clone());
        host.spawn("relayed-reads", rest.clone().serve_relayed(relayed_reads));
        startup.done(rest);
        let router = http::router(http.clone());
        Ok(Node { storage, raft, apply, audit, peers, router, services, http, host, actors, stopped: Arc::default() })
    }

    /// All features of the node, for the simulator.
    pub fn services(&self) -> &Services {
        &self.services
    }

    /// The Apply actor of a group, if this node has a replica of it.
    pub fn apply_of(&self, group: GroupId) -> Option<ApplyHandle> {
        match group {
            GroupId::MAIN => Some(self.apply.clone()),
            _ => Some(self.actors.others.get(group)?.storage.apply.clone()),
        }
    }

    /// Replaces the API keys, and the grants of tokens.
    pub fn reload_access(&self, config: &NodeConfig) {
        self.http.reload_keys(config.api_keys.clone());
        self.http.reload_backup_keys(config.backup_keys.clone());
        self.http.reload_issuers(&config.issuers);
    }

    /// Replaces the master keys.
    pub fn reload_master_keys(&self, keys: MasterKeys) {
        self.services.main().vault().set_master_keys(keys);
    }

    /// Ends all watches. They would never end by themselves.
    pub fn end_watches(&self) {
        self.services.end_watches();
    }

    /// Accepts no new writes, waits for those in progress, and transfers the leadership if this node has it. Then
    /// ends all reads, and writes the state to disk, so that the next start is quick and can serve without a leader.
    /// Further calls wait for the first one.
    pub async fn stop(&self) {
        self.stopped.get_or_init(|| self.stop_replicas()).await;
    }

    async fn stop_replicas(&self) {
        self.end_watches();
        let host = &self.host;
        let mut all = self.actors.others.all();
        all.push(self.actors.main.clone());
        let mut transfers = Vec::new();
        for Replica { api, raft, .. } in all.iter().map(Arc::as_ref) {
            transfers.push(finish_and_transfer(host, api.stop(), raft.transfer_leadership(TRANSFER_TIMEOUT.get())));
        }
        join_all(transfers).await;
        let mut persisted = Vec::new();
        for Replica { raft, storage: GroupStorage { apply, .. }, .. } in all.iter().map(Arc::as_ref) {
            // The node may also have shown the state of another replica.
            let is_complete = raft.close() && apply.status().applied >= self.services.groups.seen(apply.group());
            persisted.push(persist(host, raft, apply, is_complete));
        }
        let record = async { Served(join_all(persisted).await.into_iter().flatten().collect()).write(host).await };
        if let Some(Err(error)) = host.until(host.clock.now().after(PERSIST_TIMEOUT.get()), record).await {
            tracing::warn!(%error, "cannot record the stop: after the next start, reads wait for a leader");
        }
    }
}

fn service_options(config: &NodeConfig, startup: &Startup) -> ServiceOptions {
    ServiceOptions {
        health: HealthOptions {
            history: HistoryLimits::of(&config.history),
            finish_upgrade_after: config.upgrade.finish_after,
            checks: startup.metrics().checks(),
        },
        rollouts: config.rollouts,
        hooks: HookOptions {
            receivers: startup.receivers.clone(),
            console_page: startup.receivers.as_ref().map(|_| config.console_page()),
        },
    }
}

fn http_options(host: &Host, config: &NodeConfig, startup: &Startup) -> HttpOptions {
    let connect = |(issuer, transport)| IdentityProvider::new(host, transport, issuer).reporting_to(startup.metrics());
    HttpOptions {
        follower_writes: config.requests.follower_writes,
        per_second_max: config.requests.per_second_max,
        monitoring: config.monitoring.clone(),
        issuers: startup.issuers.iter().cloned().map(connect).collect(),
        sign_in: config.sign_in.clone(),
        protocols: config.protocols,
        journal: startup.journal.clone(),
    }
}

/// Writes the state of a closed replica to disk. Returns its record if it has all that the node has served.
async fn persist(host: &Host, raft: &RaftHandle, apply: &ApplyHandle, is_complete: bool) -> Option<(GroupId, Stopped)> {
    let stopped = Stopped::of(host, raft, apply);
    if let Err(error) = apply.persist(host).await {
        tracing::warn!(%error, "cannot write the last state: the next start applies the last log entries again");
    }
    is_complete.then(|| (apply.group(), stopped.with_log(raft)))
}

/// Runs `transfer` when `finish` has ended, or after [`FINISH_TIMEOUT`]. Returns when both have ended, so that each
/// request in flight gets its response.
async fn finish_and_transfer(
    host: &Host,
    finish: impl Future<Output = ()> + Send,
    transfer: impl Future<Output = ()> + Send,
) {
    let mut finish = pin!(finish);
    let finished = host.until(host.clock.now().after(FINISH_TIMEOUT.get()), finish.as_mut()).await;
    transfer.await;
    if finished.is_none() {
        finish.await;
    }
}

/// Starts tasks within a span, so that every log line contains the node and the group.
struct InSpan {
    spawn: Arc<dyn Spawn>,
    span: tracing::Span,
}

impl Spawn for InSpan {
    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        self.spawn.spawn(name, Box::pin(task.instrument(self.span.clone())))
    }
}
