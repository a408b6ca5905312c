//! Starts a node: creates all actors from a host and a configuration, and connects them.
//!
//! | file | content |
//! |---|---|
//! | `mod` | the order in which a node starts |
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
//! | `checks` | reports slow disks and stores, and bad links |
//! | `groups` | runs the replicas of the other Raft groups, and drives splits and moves |
//! | `duties` | starts what the leader of any group does by itself: the next four, hooks and rollouts |
//! | `timers` | publishes and reverts change requests at their times |
//! | `shredder` | removes erased values from the files |
//! | `upgrade` | enables the formats of a new version |
//! | `retention` | decides how much history is kept |

mod addresses;
mod backup;
mod bootstrap;
mod checks;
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
use std::sync::Arc;
use std::time::Duration;

use confman_consensus::peer::{self, PeerHandle};
use confman_consensus::raft::{Member, RaftHandle};
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, Level, StorageId};
use confman_core::config::NodeConfig;
use confman_core::host::{BoxFuture, Host, Spawn, TaskHandle};
pub use confman_core::metrics::{Metrics, Trouble};
pub use confman_service::features::Journal;
use confman_service::features::Services;
use confman_service::oidc::IdentityProvider;
pub use confman_service::secrets::MasterKeys;
use confman_storage::apply::{ApplyError, ApplyHandle};
use confman_storage::audit::AuditHandle;
use confman_storage::log::LogError;
use futures_util::FutureExt;
use futures_util::future::{join, join_all};
pub use groups::ReplicaRecord;
pub use identity::IdentityError;
use openraft::AsyncRuntime;
pub(crate) use served::Served;
pub use startup::Startup;
use tokio::sync::OnceCell;
use tracing::Instrument;

use self::replica::{Place, Replica, Surroundings};
use self::restore::RestoreError;
use self::served::Stopped;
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
    replicas: groups::Replicas,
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
        let group = GroupId::MAIN;
        let span = tracing::info_span!("node", node = config.node.0, group = group.0);
        let plain = host.clone();
        let host = Host { spawn: Arc::new(InSpan { spawn: host.spawn.clone(), span: span.clone() }), ..host };
        Node::start_on::<R>(host, plain, config, group, startup).instrument(span).await
    }

    /// `plain` is the host without the span of this group.
    async fn start_on<R: AsyncRuntime>(
        host: Host,
        plain: Host,
        config: NodeConfig,
        group: GroupId,
        startup: &Startup,
    ) -> Result<Node, StartError> {
        startup.begin(&config);
        let metrics = startup.metrics();
        let storage = identity::open(&host, &config.cluster, config.node).await?;
        let (peer, url) = (config.peer.address.clone(), config.http.url.clone());
        let first_member = restore::FirstMember { node: config.node, member: Member { peer, url, storage } };
        let stores = storage::open::<R>(&host, group, &config.storage, Some((&first_member, startup))).await?;
        let served = Served::take(&host).await?;

        let own = peer::Addresses { peer: config.peer.address.clone(), url: config.http.url.clone() };
        let member = Member { peer: own.peer.clone(), url: own.url.clone(), storage };
        let (address_book, wakeups) = addresses::AddressBook::new(host.clock.clone(), own);
        let service = service::Service::new(member, stores.wal.clone(), address_book.clone());
        let (wal, configured) = (stores.wal.clone(), config.members.clone());
        let (state, newest) = (stores.apply.views(), config.storage.newest);
        // The handshake refuses the versions before the previous release, at any level of the cluster.
        let oldest = Level::OLDEST_SERVED.min(newest);
        let versions = Box::new(move || peer::Versions::new(state().level().max(oldest), newest));
        let guard = Arc::new(guard::Guard::new(&host, config.node, wal, configured, address_book.clone(), versions));
        let identity = peer::Identity { cluster: config.cluster.clone(), node: config.node, storage };
        let peers = PeerHandle::start(&host, identity, config.peer.secret.clone(), guard.clone(), service.clone());
        // From here on, no part of the node goes by the wall clock of this machine alone.
        let host = Host { clock: peers.clock().clone(), ..host };
        let plain = Host { clock: peers.clock().clone(), ..plain };

        stores.wal.register(metrics);
        peers.register(metrics);

        let upto = stores.wal.committed().map(|committed| committed.index);
        startup.enter(startup::Stage::Replay { apply: stores.apply.clone(), upto });
        let journal = &startup.journal;
        let surroundings = Surroundings {
            config: &config,
            peers: &peers,
            journal,
            traces: startup.traces(),
            place: Place::First(startup),
        };
        let Replica { api, services, raft, server, audit, reclaiming, .. } =
            Replica::start::<R>(&host, stores.clone(), surroundings).await?;
        served.resume(&host, &raft, &stores.apply);
        guard.follow(&raft);
        host.spawn("peer-links", guard::end_links_of_removed(host.clone(), peers.clone(), raft.subscribe()));
        service.bind_raft(server);
        services.register(metrics);
        checks::Checks::new(&host, &peers, &raft, &stores.apply, &service.replicas).start(metrics);
        service.bind_api(services.clone());
        host.spawn("state-comparison", api.clone().watch_states());
        host.spawn("health", services.clone().watch_health());
        let replicas = service.replicas.clone();
        let context = groups::Context {
            host: plain,
            config: config.clone(),
            services: services.clone(),
            main: stores.apply.clone(),
            peers: peers.clone(),
            replicas: replicas.clone(),
            traces: startup.traces(),
            journal: journal.clone(),
            served,
            reclaiming,
        };
        // They share a task: a cluster of one group runs nothing for the others.
        host.spawn(
            "key-expiry",
            join(api.clone().expire_api_keys(), groups::run::<R>(context, raft.clone())).map(drop),
        );
        let forming = bootstrap::form_cluster(
            host.clone(),
            (config.node, storage),
            config.members.clone(),
            stores.wal.clone(),
            peers.clone(),
            raft.clone(),
        );
        host.spawn("bootstrap", forming);
        let (members, to) = (config.members.clone(), peers.clone());
        host.spawn(
            "membership-check",
            bootstrap::check_membership(host.clone(), config.node, members, to, raft.clone()),
        );
        let updater = addresses::AddressUpdater {
            host: host.clone(),
            node: config.node,
            configured: config.members.clone(),
            peers: peers.clone(),
            raft: raft.clone(),
            address_book,
            wakeups,
            troubles: stores.apply.raised_troubles(),
        };
        host.spawn("addresses", updater.run());
        let initializing =
            bootstrap::initialize(host.clone(), raft.clone(), stores.apply.clone(), api.clone(), peers.clone());
        host.spawn("initialization", initializing);
        let connect = |(issuer, transport)| IdentityProvider::new(&host, transport, issuer).reporting_to(metrics);
        let options = HttpOptions {
            follower_writes: config.requests.follower_writes,
            per_second_max: config.requests.per_second_max,
            monitoring: config.monitoring,
            issuers: startup.issuers.iter().cloned().map(connect).collect(),
            sign_in: config.sign_in,
            protocols: config.protocols,
            journal: journal.clone(),
        };
        let http = HttpState::serving(&host, services.clone(), config.api_keys, options, metrics.clone());
        http.reload_backup_keys(config.backup_keys);
        let router = http::router(http.clone());
        startup.done(RestApi::new(http.clone()).with_relay());
        let stopped = Arc::default();
        Ok(Node { storage, services, raft, apply: stores.apply, audit, peers, router, http, host, replicas, stopped })
    }

    /// All features of the node, for the simulator.
    pub fn services(&self) -> &Services {
        &self.services
    }

    /// The Apply actor of a group, if this node has a replica of it.
    pub fn apply_of(&self, group: GroupId) -> Option<ApplyHandle> {
        match group {
            GroupId::MAIN => Some(self.apply.clone()),
            _ => Some(self.replicas.get(group)?.storage.apply.clone()),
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
        let (host, others) = (&self.host, self.replicas.all());
        let mut all = Vec::from_iter(others.iter().map(|other| (&other.api, &other.raft, &other.storage.apply)));
        all.push((self.services.main(), &self.raft, &self.apply));
        let mut transfers = Vec::new();
        for (api, raft, _) in &all {
            transfers.push(finish_and_transfer(host, api.stop(), raft.transfer_leadership(TRANSFER_TIMEOUT.get())));
        }
        join_all(transfers).await;
        let mut persisted = Vec::new();
        for (_, raft, apply) in all {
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
