//! The life of this node's replica of one group.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_consensus::raft;
use confman_consensus::raft::{CopyDoesNotFit, GroupStorage, RaftHandle, RaftRole};
use confman_core::base::limits::limits;
use confman_core::base::{AlarmName, GroupId, LocalAlarm, LogId, Pauses, Term};
use confman_core::host::DiskWork;
use confman_core::model::GroupState;
use confman_service::routing::Readied;
use confman_storage::apply::DiskSpace;
use confman_storage::log::{LOG_DIR, LogError};
use futures_util::future::select;
use openraft::AsyncRuntime;
use tokio::sync::Mutex;

use super::fetch::{NoOffer, Offer, Sources};
use super::{Context, Replica, ReplicaRecord, Scope, fetch, placement, record};
use crate::node::replica::{Joining, ReplicaOptions};
use crate::node::{StartError, duties, storage};

limits! {
    /// The pause after a copy has failed, while the disk is full, and between requests for the state.
    RETRY_PAUSE: Duration = Duration::from_secs(1);
    /// The longest pause after copies that keep failing.
    COPY_RETRY_MAX: Duration = Duration::from_secs(300);
    /// One voter of a new group campaigns at this interval, while the others start. Then the election timeouts take
    /// over.
    CAMPAIGN_INTERVAL: Duration = Duration::from_millis(30);
    CAMPAIGNS: u32 = 4;
}

/// Keeps the replica as the registry wants it, for as long as the node runs.
pub(super) async fn run<R: AsyncRuntime>(context: Arc<Context>, group: GroupId) {
    let keeper = Keeper { context: context.clone(), group, sources: Sources::default(), failure: Mutex::default() };
    if let Err(error) = keeper.run::<R>().await {
        context.host.fatal(&format!("group {group}: {error}"));
    }
}

struct Keeper {
    context: Arc<Context>,
    group: GroupId,
    sources: Sources,
    /// Why the last copy has failed, until the pause after it. Only the keeper's own task takes the lock.
    failure: Mutex<Option<Failure>>,
}

struct Failure {
    why: String,
    /// What the copy would have written, if that is known not to fit.
    unfitting_bytes: Option<u64>,
}

/// The storage of a replica whose record says that it runs.
struct Opened {
    scope: Scope,
    storage: GroupStorage,
    votes_from: LogId,
    is_newborn: bool,
}

impl Keeper {
    async fn run<R: AsyncRuntime>(&self) -> Result<(), StartError> {
        let Context { host, services, .. } = &*self.context;
        let mut offer = None;
        let mut pauses = Pauses::new(RETRY_PAUSE.get(), COPY_RETRY_MAX.get());
        loop {
            let record = ReplicaRecord::read(&*host.files, self.group).await?;
            if record.is_some() {
                ReplicaRecord::sync(&*host.files).await?;
            }
            let opened = match record {
                Some(ReplicaRecord::Running { votes_from }) => Some(self.reopen::<R>(votes_from).await?),
                record => {
                    if record.is_some() {
                        record::remove_data(host, self.group).await?;
                    }
                    let registry = services.groups.registry();
                    if !registry.has(self.group) && registry.phase(self.group).is_none() {
                        // The split was cancelled.
                        return Ok(());
                    }
                    self.pause_after_failure(&mut pauses).await;
                    match (offer.take(), record) {
                        (Some(offer), Some(ReplicaRecord::Removed { vote, votes_from })) => {
                            self.receive::<R>(offer, Some(vote), votes_from).await?
                        }
                        (_, record) => self.create::<R>(record).await?,
                    }
                }
            };
            if let Some(opened) = opened {
                pauses.reset();
                offer = self.serve::<R>(opened).await?;
            }
        }
    }

    async fn open<R: AsyncRuntime>(&self) -> Result<(Scope, GroupStorage), StartError> {
        let Context { host, config, signals, .. } = &*self.context;
        let scope = Scope::new(host, config.node, self.group);
        let storage = storage::open::<R>(&scope.host, self.group, &config.storage, signals, None).await?;
        Ok((scope, storage))
    }

    async fn reopen<R: AsyncRuntime>(&self, votes_from: LogId) -> Result<Opened, StartError> {
        let (scope, storage) = self.open::<R>().await?;
        if storage.wal.vote().is_none() {
            let what = "the log of a replica is missing".to_owned();
            return Err(LogError::Damaged { file: LOG_DIR.to_owned(), offset: 0, what }.into());
        }
        Ok(Opened { scope, storage, votes_from, is_newborn: false })
    }

    /// Waits until this node needs a replica, and creates it. `None` if that must be tried again.
    async fn create<R: AsyncRuntime>(&self, record: Option<ReplicaRecord>) -> Result<Option<Opened>, StartError> {
        let (Context { services, config, .. }, group) = (&*self.context, self.group);
        let removed = match record {
            Some(ReplicaRecord::Removed { vote, votes_from }) => Some((vote, votes_from)),
            _ => None,
        };
        loop {
            let (pause, main, registry) =
                (self.context.next_check(), services.main().members(), services.groups.registry());
            let state = registry.groups.get(&group);
            if main.caught_up && state.is_none() {
                services.contacts.set_knows_seen(group);
            }
            // A node that catches up passes through registries that are long gone.
            if main.caught_up && !main.storage_full {
                match state.filter(|state| state.involves(config.node)) {
                    Some(state) if registry.is_born(group) => {
                        if removed.is_none() && state.members.voters.contains(&config.node) {
                            return self.fetch::<R>(state).await;
                        }
                        return self.join::<R>(state.birth, removed).await.map(Some);
                    }
                    _ if removed.is_some() => {}
                    Some(state) if state.members.voters.contains(&config.node) => return self.derive::<R>().await,
                    _ if state.is_none() && registry.phase(group).is_none() => return Ok(None),
                    _ if state.is_none() && main.is_voter(config.node) => return self.derive::<R>().await,
                    _ => {}
                }
            }
            pause.await;
        }
    }

    /// Makes the group from this node's rows of group 0.
    async fn derive<R: AsyncRuntime>(&self) -> Result<Option<Opened>, StartError> {
        let (Context { services, config, main, .. }, group) = (&*self.context, self.group);
        tracing::info!("copying the rows of a new group");
        self.write(ReplicaRecord::Unmade).await?;
        let (scope, storage) = self.open::<R>().await?;
        let prepared =
            |keeps_up| services.transfers.set_readied(group, if keeps_up { Readied::Prepared } else { Readied::No });
        match raft::derive_replica::<R>(&scope.host, main, &storage, config.storage.reserve_bytes, prepared).await {
            Ok(birth) => {
                storage.wal.save_vote(self.first_vote::<R>(birth)).await?;
                self.write(ReplicaRecord::Running { votes_from: birth }).await?;
                tracing::info!(%birth, "made the replica of a new group");
                Ok(Some(Opened { scope, storage, votes_from: birth, is_newborn: true }))
            }
            Err(error) => {
                prepared(false);
                let too_large = error.get_ref().and_then(|cause| cause.downcast_ref::<CopyDoesNotFit>());
                let failure = Failure { why: error.to_string(), unfitting_bytes: too_large.map(|copy| copy.bytes) };
                self.give_up(scope, storage, failure).await;
                Ok(None)
            }
        }
    }

    /// Makes the replica of a first voter from that of another node, because group 0 no longer has the rows.
    async fn fetch<R: AsyncRuntime>(&self, state: &GroupState) -> Result<Option<Opened>, StartError> {
        match self.sources.ask(&self.context, self.group, state.birth).await {
            Ok(offer) => {
                self.write(ReplicaRecord::Unmade).await?;
                self.receive::<R>(offer, None, state.birth).await
            }
            // Those nodes may lack the disk space for a copy. A leader needs none to send its snapshot.
            Err(NoOffer::Refused) => self.join::<R>(state.birth, None).await.map(Some),
            Err(NoOffer::Absent) => {
                self.context.host.sleep(RETRY_PAUSE.get()).await;
                Ok(None)
            }
        }
    }

    /// Makes a replica with the state of another node. `vote` is that of an earlier replica on this node.
    async fn receive<R: AsyncRuntime>(
        &self,
        offer: Offer,
        vote: Option<Bytes>,
        votes_from: LogId,
    ) -> Result<Option<Opened>, StartError> {
        let ((scope, storage), from) = (self.open::<R>().await?, offer.from.0);
        let disk_space = DiskSpace::new(scope.host.clone(), self.context.config.storage.reserve_bytes);
        match offer.receive::<R>(&storage, disk_space.reporting_to(&self.context.main), vote).await {
            Ok(last) => {
                self.write(ReplicaRecord::Running { votes_from }).await?;
                tracing::info!(from, %last, "fetched the state of a group");
                Ok(Some(Opened { scope, storage, votes_from, is_newborn: false }))
            }
            Err(error) => {
                self.give_up(scope, storage, Failure { why: error.to_string(), unfitting_bytes: None }).await;
                Ok(None)
            }
        }
    }

    /// Closes an unfinished copy.
    async fn give_up(&self, scope: Scope, storage: GroupStorage, failure: Failure) {
        tracing::warn!(
            error = failure.why,
            "the copy for a new group has ended: it begins again if it is still needed"
        );
        storage.apply.stop().await;
        scope.close().await;
        *self.failure.lock().await = Some(failure);
    }

    /// Each copy writes the whole state of the group.
    async fn pause_after_failure(&self, pauses: &mut Pauses) {
        let Some(Failure { why, unfitting_bytes }) = self.failure.lock().await.take() else { return };
        if let Some(bytes) = unfitting_bytes {
            self.wait_for_space(bytes).await;
        }
        let detail = format!(
            "cannot make its replica of group {}: {why}. It keeps trying. Check its disk and its log",
            self.group
        );
        let pause = pauses.after_failure();
        let is_repeated = pause > RETRY_PAUSE.get();
        let alarm = LocalAlarm::new(AlarmName::ReplicaFailing, detail);
        let _alarm = is_repeated.then(|| self.context.main.raised_alarms().raise(alarm));
        self.context.host.sleep(pause).await;
    }

    /// Waits until a copy of the rows of group 0 fits, or the split no longer needs one.
    async fn wait_for_space(&self, bytes: u64) {
        let Context { host, services, config, main, .. } = &*self.context;
        let disk_space = DiskSpace::new(host.clone(), config.storage.reserve_bytes).reporting_to(main);
        // A log begins with one segment, and prepares the next.
        let fits = disk_space.wait_until_fits(DiskWork::Split, bytes + 2 * config.storage.segment_bytes);
        let is_needless = async {
            let current_split = || {
                let registry = services.groups.registry();
                let split = registry.split.as_ref().filter(|split| split.group == self.group)?;
                (!registry.is_born(self.group)).then(|| split.request_id.clone())
            };
            let first = current_split();
            while first.is_some() && current_split() == first {
                self.context.next_check().await;
            }
        };
        select(Box::pin(fits), Box::pin(is_needless)).await;
    }

    /// Makes an empty replica, which gets a snapshot from the group's leader.
    async fn join<R: AsyncRuntime>(&self, birth: LogId, removed: Option<(Bytes, LogId)>) -> Result<Opened, StartError> {
        if removed.is_none() {
            self.write(ReplicaRecord::Unmade).await?;
        }
        let (vote, votes_from) = removed.unwrap_or_else(|| (self.first_vote::<R>(birth), birth));
        let (scope, storage) = self.open::<R>().await?;
        storage.wal.save_vote(vote).await?;
        self.write(ReplicaRecord::Running { votes_from }).await?;
        tracing::info!(%votes_from, "made an empty replica");
        Ok(Opened { scope, storage, votes_from, is_newborn: false })
    }

    /// After a restore, group 0 has a much higher term. So a group whose number is used again has new terms too.
    fn first_vote<R: AsyncRuntime>(&self, birth: LogId) -> Bytes {
        raft::vote_for_itself::<R>(Term(self.group.base_term().0 + birth.term.0), self.context.config.node)
    }

    /// Waits while the disk is full.
    async fn write(&self, record: ReplicaRecord) -> io::Result<()> {
        let host = &self.context.host;
        loop {
            match record.write(&*host.files, self.group).await {
                Err(error) if matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded) => {
                    host.sleep(RETRY_PAUSE.get()).await
                }
                written => return written,
            }
        }
    }

    /// Runs the replica until the group has moved away, or until another node offers the state that it lacks.
    async fn serve<R: AsyncRuntime>(&self, opened: Opened) -> Result<Option<Offer>, StartError> {
        let (Context { host, services, replicas, config, .. }, group) = (&*self.context, self.group);
        let replica = Arc::new(self.start::<R>(&opened).await?);
        replicas.lock().insert(group, replica.clone());
        services.add_replica(&replica.api, fetch::sender(&opened.storage, config.storage.reserve_bytes));
        let Opened { scope, storage: GroupStorage { wal, apply, .. }, votes_from, is_newborn } = opened;
        if wal.synced() >= Some(votes_from) {
            services.transfers.set_readied(group, Readied::Made);
        }
        if is_newborn {
            self.elect_first_leader(&replica.raft).await;
        }
        let abstains = || wal.last() < Some(votes_from);
        let needs_state =
            || abstains() && replica.raft.status().leader.is_none() && !services.main().members().storage_full;
        let mut waits_since = host.clock.now();
        let offer = loop {
            let pause = self.context.next_check();
            // The registry of this node may be old.
            if self.has_left(&replica.raft) && services.main().catch_up().await.is_ok() && self.has_left(&replica.raft)
            {
                break None;
            }
            if !needs_state() {
                waits_since = host.clock.now();
            } else if host.clock.now().since(waits_since) >= RETRY_PAUSE.get() {
                // No leader sends the state, and the election of one may need the vote of this replica.
                match self.sources.ask(&self.context, group, votes_from).await {
                    Ok(offer) if needs_state() => break Some(offer),
                    _ => waits_since = host.clock.now(),
                }
            }
            pause.await;
        };
        services.remove_replica(group);
        scope.mute();
        replica.raft.stop().await;
        apply.stop().await;
        replica.api.stop().await;
        replicas.lock().remove(&group);
        scope.close().await;
        if offer.is_some() && !abstains() {
            // A leader has filled the log in the meantime, and counts on it.
            return Ok(None);
        }
        let vote = wal.vote().expect("a replica is created with a vote");
        let votes_from = votes_from.max(wal.last().unwrap_or_default());
        self.write(ReplicaRecord::Removed { vote, votes_from }).await?;
        if offer.is_none() {
            tracing::info!("the group has moved away: deleting its replica");
        }
        Ok(offer)
    }

    /// Whether the group has committed a membership without this node, and has not added it since.
    fn has_left(&self, raft: &RaftHandle) -> bool {
        let is_without = |state: &GroupState| {
            !state.involves(self.context.config.node) && raft.status().members_at <= Some(state.members.at)
        };
        self.context.services.groups.registry().groups.get(&self.group).is_some_and(is_without)
    }

    async fn start<R: AsyncRuntime>(&self, opened: &Opened) -> Result<Replica, StartError> {
        let Context { config, peers, services, main, traces, .. } = &*self.context;
        let host = &opened.scope.host;
        let options = ReplicaOptions {
            config,
            peers,
            vault: services.main().vault().clone(),
            traces: traces.clone(),
            joining: Some(Joining { main, votes_from: opened.votes_from, is_newborn: opened.is_newborn }),
        };
        let replica = Replica::start::<R>(host, opened.storage.clone(), options).await?;
        duties::start(host, &replica, &self.context);
        replica.raft.share_heartbeats().await;
        host.spawn("placement", placement::run(self.context.clone(), self.group, replica.raft.clone()));
        Ok(replica)
    }

    /// The groups take turns among the voters, so their first leaders are spread over the nodes.
    async fn elect_first_leader(&self, raft: &RaftHandle) {
        let Context { host, services, config, .. } = &*self.context;
        let Some(voters) = services.groups.registry().groups.get(&self.group).map(|state| state.members.voters.clone())
        else {
            return;
        };
        if voters.iter().cycle().nth(self.group.0 as usize) != Some(&config.node) {
            return;
        }
        for _ in 0..CAMPAIGNS.get() {
            let status = raft.status();
            if status.leader.is_some() || matches!(status.role, RaftRole::Candidate | RaftRole::Leader) {
                return;
            }
            raft.campaign().await;
            host.sleep(CAMPAIGN_INTERVAL.get()).await;
        }
    }
}
