mod upkeep;

use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, LogId, LogIndex, RaisedAlarms, WallTime};
use confman_core::host::{Host, StoreError, Work};
use confman_core::model::Applied;
use tokio::sync::{mpsc, oneshot, watch};

use super::cuts::Cuts;
use super::fork::Feeder;
use super::install::{self, RowSource};
use super::machine::{Committed, Failed, Loaded, Machine};
use super::open::{self, OpenStore, StoreSet, Unusable};
use super::pointer::Pointer;
use super::published::{self, Published, SnapshotView, lock};
use super::signals::{GroupSignals, Signaller};
use super::waiters::Waiters;
use super::{ApplyEntry, ApplyError, ApplySettings, ApplyStatus, ForkBase, Stopped, scrub};
use crate::keys::meta::Summary;
use crate::keys::{CurrentRows, StateView, Views};

limits! {
    /// The batches that can wait. Raft sends the next one while the last one is being committed, and rarely more.
    INBOX_MAX: usize = 16;
    /// How often to check whether a replaced store is still in use.
    RETIRE_PAUSE: Duration = Duration::from_secs(1);
    /// How often to check whether a store that must be reopened is still in use.
    REOPEN_PAUSE: Duration = Duration::from_millis(20);
}

/// The handle of the Apply actor. Cheap to clone.
#[derive(Clone)]
pub struct ApplyHandle {
    group: GroupId,
    inbox: mpsc::Sender<Msg>,
    /// Only the actor publishes a state. A read takes the lock to clone a view, and needs no message.
    published: Arc<Mutex<Published>>,
    status: watch::Receiver<ApplyStatus>,
    waiters: Waiters<LogIndex>,
    time_waiters: Waiters<WallTime>,
}

impl ApplyHandle {
    /// Opens the current store, or an empty one if there is none or it may be damaged. Then starts the actor and the
    /// scrub. Waits while the disk is full.
    pub async fn start(
        host: &Host,
        group: GroupId,
        settings: ApplySettings,
        signals: GroupSignals,
    ) -> Result<ApplyHandle, ApplyError> {
        let mut stores = StoreSet::new(host, group, settings);
        let Loaded { machine, membership } = stores.open_current().await?;
        let (sender, inbox) = mpsc::channel(INBOX_MAX.get());
        let summary = machine.summary();
        let mut signaller = Signaller::new(signals, group);
        signaller.signal(summary);
        let (status_sender, status) = watch::channel(summary_status(summary, None));
        let waiters = Waiters::new(summary.applied.map(|applied| applied.index));
        let time_waiters = Waiters::new(Some(summary.log_time));
        let (state, store) = (machine.state(), Some(machine.store().clone()));
        let published = Arc::new(Mutex::new(Published {
            state,
            store,
            membership: membership.clone(),
            alarms: RaisedAlarms::default(),
        }));
        let handle = ApplyHandle {
            group,
            inbox: sender,
            published: published.clone(),
            status,
            waiters: waiters.clone(),
            time_waiters: time_waiters.clone(),
        };
        let actor = Actor {
            host: host.clone(),
            group,
            inbox,
            own: handle.inbox.downgrade(),
            memory_bytes_max: settings.memory_bytes_max,
            stores_loaded: 0,
            stores,
            let_go: Vec::new(),
            machine: Some(machine),
            membership,
            published,
            signaller,
            status: status_sender,
            waiters,
            time_waiters,
            alarm: None,
            failed: None,
            catching_up_to: None,
            cuts: Cuts::new(),
        };
        host.spawn("apply", actor.run());
        host.spawn("scrub", scrub::run(host.clone(), handle.weak()));
        Ok(handle)
    }

    /// Ensures that the current store is not used again. Call it before [`ApplyHandle::start`], which will then begin
    /// with an empty store and fill it from snapshot and log.
    pub async fn set_aside(host: &Host, group: GroupId, reason: &str) -> Result<(), ApplyError> {
        tracing::warn!(%group, reason, "the store is set aside: the state will be rebuilt from snapshot and log");
        Pointer::new(host, group).clear().await
    }

    pub fn group(&self) -> GroupId {
        self.group
    }

    /// The last published state.
    pub fn status(&self) -> ApplyStatus {
        self.status.borrow().clone()
    }

    /// A receiver for changes of the published state.
    pub fn subscribe(&self) -> watch::Receiver<ApplyStatus> {
        self.status.clone()
    }

    /// Waits until the entry at `index` is applied.
    pub async fn wait_applied(&self, index: LogIndex) -> Result<(), Stopped> {
        self.waiters.until(index).await
    }

    /// Waits until log time has reached `time`.
    pub async fn wait_log_time(&self, time: WallTime) -> Result<(), Stopped> {
        self.time_waiters.until(time).await
    }

    /// Applies the next log entries, and returns after the commit. If the store fails, only the first ones may be. After
    /// [`ApplyError::NotCommitted`], call [`ApplyHandle::reopen`]. Any other error is final, and the node must stop.
    ///
    /// # Panics
    /// If the first entry does not directly follow the last applied one, the actor panics, which stops the node.
    pub async fn apply_batch(&self, batch: Vec<ApplyEntry>) -> Result<Vec<Applied>, ApplyError> {
        self.ask(|reply| Msg::Apply { batch, reply }).await?
    }

    /// Closes a store that accepts no more commits, and opens it again. Returns its last applied entry, which may be
    /// older than before: the entries after it must be applied again. In the meantime, readers get the previous state
    /// as far as it is in memory.
    pub async fn reopen(&self) -> Result<Option<LogId>, ApplyError> {
        self.ask(|reply| Msg::Reopen { reply }).await?
    }

    /// The current state. At least as new as any published status. Never waits.
    pub fn view(&self) -> StateView {
        lock(&self.published).state.clone()
    }

    /// [`ApplyHandle::view`] as a function, for readers that do not depend on this actor.
    pub fn views(&self) -> Views {
        let published = self.published.clone();
        Arc::new(move || lock(&published).state.clone())
    }

    /// The last applied membership, with its log entry.
    pub fn membership(&self) -> Option<(LogId, Bytes)> {
        lock(&self.published).membership.clone()
    }

    /// A view to build a snapshot from, with its metadata. The view must be scanned once and forward. It fails at the
    /// end if its rows do not match its state hash, because a snapshot replaces the log and the store, on this node and
    /// on others.
    pub fn snapshot_view(&self) -> Result<SnapshotView, ApplyError> {
        match published::snapshot_view(&self.published) {
            Err(ApplyError::Reopening) if self.inbox.is_closed() => Err(ApplyError::Stopped),
            taken => taken.map(|(_, view)| view),
        }
    }

    /// Like [`ApplyHandle::snapshot_view`], of the last state before log time passes `time`. If it has passed already,
    /// this is a later state: so the state is returned too.
    pub async fn snapshot_view_at(&self, time: WallTime) -> Result<(StateView, SnapshotView), ApplyError> {
        self.ask(|reply| Msg::Cut { time, reply }).await?
    }

    /// Replaces the whole state with a snapshot: fills a new store, checks it against its state hash, and makes it the
    /// current one. `membership` is from [`ApplyHandle::snapshot_view`]. After [`ApplyError::NotCommitted`], the state
    /// is unchanged and the call can be repeated.
    pub async fn install(&self, last: LogId, membership: Bytes, rows: Box<dyn RowSource>) -> Result<(), ApplyError> {
        self.ask(|reply| Msg::Install { last, membership, rows, reply }).await?
    }

    /// Replaces the state with an empty one, because it contradicts the log. Call it only before the state is used.
    pub async fn start_over(&self, reason: &str) -> Result<(), ApplyError> {
        let reason = reason.to_owned();
        self.ask(|reply| Msg::StartOver { reason, reply }).await?
    }

    /// Reports that the rows of `store` are damaged. Returns when the alarm is raised and the store is set aside, so
    /// that the next start rebuilds the state. The caller must have dropped its views: reopening waits for them.
    pub async fn report_damage(&self, store: String, what: String) {
        // If the actor has ended, nobody needs the report.
        let _ = self.ask(|reply| Msg::Damaged { store, what, reply }).await;
    }

    /// See `Fork::start`.
    pub(super) async fn fork_base(&self, group: GroupId, feeder: Feeder) -> Option<ForkBase> {
        self.ask(|reply| Msg::Fork { group, feeder, reply }).await.ok()?
    }

    /// Closes the store and ends the actor. Returns when the store is no longer in use.
    pub async fn stop(&self) {
        // An error means that the actor has ended before.
        let _ = self.ask(|reply| Msg::Stop { reply }).await;
    }

    async fn ask<T>(&self, msg: impl FnOnce(oneshot::Sender<T>) -> Msg) -> Result<T, Stopped> {
        let (reply, answer) = oneshot::channel();
        self.inbox.send(msg(reply)).await.map_err(|_| Stopped)?;
        answer.await.map_err(|_| Stopped)
    }

    fn weak(&self) -> WeakApply {
        WeakApply(self.inbox.downgrade())
    }
}

/// The handle of the scrub, which does not keep the actor alive.
pub(super) struct WeakApply(mpsc::WeakSender<Msg>);

impl WeakApply {
    /// Checks the next rows. Returns whether that has completed a pass, or `None` if the actor has no other handle.
    pub async fn scrub(&self) -> Option<bool> {
        let (reply, ended) = oneshot::channel();
        self.0.upgrade()?.send(Msg::Scrub { reply }).await.ok()?;
        ended.await.ok()
    }
}

enum Msg {
    Apply {
        batch: Vec<ApplyEntry>,
        reply: oneshot::Sender<Result<Vec<Applied>, ApplyError>>,
    },
    Install {
        last: LogId,
        membership: Bytes,
        rows: Box<dyn RowSource>,
        reply: oneshot::Sender<Result<(), ApplyError>>,
    },
    StartOver {
        reason: String,
        reply: oneshot::Sender<Result<(), ApplyError>>,
    },
    Reopen {
        reply: oneshot::Sender<Result<Option<LogId>, ApplyError>>,
    },
    Damaged {
        store: String,
        what: String,
        reply: oneshot::Sender<()>,
    },
    /// The current rows of a store were read. See [`Actor::load_memory`].
    Loaded {
        of: u64,
        rows: Result<Option<CurrentRows>, StoreError>,
    },
    /// Replaces the published view, which keeps old files of the store.
    Republish,
    Scrub {
        reply: oneshot::Sender<bool>,
    },
    Fork {
        group: GroupId,
        feeder: Feeder,
        reply: oneshot::Sender<Option<ForkBase>>,
    },
    Cut {
        time: WallTime,
        reply: oneshot::Sender<Result<(StateView, SnapshotView), ApplyError>>,
    },
    Stop {
        reply: oneshot::Sender<()>,
    },
}

struct Actor {
    host: Host,
    group: GroupId,
    inbox: mpsc::Receiver<Msg>,
    own: mpsc::WeakSender<Msg>,
    memory_bytes_max: usize,
    /// The number of stores whose rows were or are being loaded.
    stores_loaded: u64,
    stores: StoreSet,
    /// The stores that were replaced or closed. Readers may still use them.
    let_go: Vec<Weak<OpenStore>>,
    /// `None` while it is working in another thread.
    machine: Option<Box<Machine>>,
    /// The last membership that the machine has applied. It is published together with the state.
    membership: Option<(LogId, Bytes)>,
    published: Arc<Mutex<Published>>,
    signaller: Signaller,
    status: watch::Sender<ApplyStatus>,
    waiters: Waiters<LogIndex>,
    time_waiters: Waiters<WallTime>,
    alarm: Option<String>,
    /// Set after a failure of the store. Its content is then unknown, and nothing more is applied.
    failed: Option<ApplyError>,
    /// The last entry that was published before the store was reopened. No older state is published.
    catching_up_to: Option<LogId>,
    cuts: Cuts<Result<(StateView, SnapshotView), ApplyError>>,
}

impl Drop for Actor {
    fn drop(&mut self) {
        self.waiters.stop();
        self.time_waiters.stop();
    }
}

impl Actor {
    async fn run(mut self) {
        self.load_memory();
        while let Some(msg) = self.inbox.recv().await {
            // The request is executed even if nobody waits for the reply.
            match msg {
                Msg::Apply { batch, reply } => drop(reply.send(self.apply_with_cuts(batch).await)),
                Msg::Cut { time, reply } => {
                    self.cuts.add(time, reply);
                    let log_time = self.status.borrow().log_time;
                    self.cuts.serve_before(log_time, || published::snapshot_view(&self.published));
                }
                Msg::Install { last, membership, rows, reply } => {
                    drop(reply.send(self.install(last, &membership, rows).await));
                }
                Msg::StartOver { reason, reply } => drop(reply.send(self.start_over(&reason).await)),
                Msg::Reopen { reply } => drop(reply.send(self.reopen().await)),
                Msg::Damaged { store, what, reply } => {
                    self.damaged(&store, &what).await;
                    let _ = reply.send(());
                }
                Msg::Loaded { of, rows } => self.loaded(of, rows).await,
                Msg::Republish if self.machine.is_some() && self.failed.is_none() => self.publish(),
                Msg::Republish => {}
                Msg::Scrub { reply } => drop(reply.send(self.scrub().await)),
                Msg::Fork { group, feeder, reply }
                    if self.machine.is_some() && self.failed.is_none() && self.alarm.is_none() =>
                {
                    drop(reply.send(self.work(move |machine| machine.fork(group, feeder)).await));
                }
                Msg::Fork { reply, .. } => drop(reply.send(None)),
                Msg::Stop { reply } => {
                    self.release_store().await;
                    return reply.send(()).unwrap_or_default();
                }
            }
        }
    }

    /// Runs a job on a thread that may wait for the disk.
    async fn work<T: Send + 'static>(&mut self, job: impl FnOnce(&mut Machine) -> T + Send + 'static) -> T {
        let mut machine = self.machine.take().expect("it is back after each job");
        let done = self.host.offload(Work::Apply, move || {
            let outcome = job(&mut machine);
            (machine, outcome)
        });
        let (machine, outcome) = done.await;
        self.machine = Some(machine);
        outcome
    }

    /// Reads the current rows into memory. That may take seconds, in which all reads use the store. Must be called before
    /// the first commit to a store.
    fn load_memory(&mut self) {
        self.stores_loaded += 1;
        let (of, group, bytes_max) = (self.stores_loaded, self.group, self.memory_bytes_max);
        let (host, own, view) = (self.host.clone(), self.own.clone(), self.machine().store().rows());
        self.host.spawn("load-memory", async move {
            let rows = host.offload(Work::Read, move || CurrentRows::load(group, &*view, bytes_max)).await;
            // If the actor has ended, nobody needs the rows.
            if let Some(actor) = own.upgrade() {
                let _ = actor.send(Msg::Loaded { of, rows }).await;
            }
        });
    }

    async fn loaded(&mut self, of: u64, rows: Result<Option<CurrentRows>, StoreError>) {
        // The store may have been replaced or closed.
        if of == self.stores_loaded && self.machine.is_some() && self.failed.is_none() {
            self.work(|machine| machine.set_memory(rows)).await;
            self.publish();
        }
    }

    fn machine(&self) -> &Machine {
        self.machine.as_ref().expect("it is back after each job")
    }

    async fn apply_with_cuts(&mut self, mut batch: Vec<ApplyEntry>) -> Result<Vec<Applied>, ApplyError> {
        let mut applied = Vec::new();
        while let Some((position, time)) = self.cuts.next_in(&batch) {
            applied.extend(self.apply(batch.drain(..position).collect()).await?);
            self.cuts.serve_before(time, || published::snapshot_view(&self.published));
        }
        applied.extend(self.apply(batch).await?);
        Ok(applied)
    }

    async fn apply(&mut self, batch: Vec<ApplyEntry>) -> Result<Vec<Applied>, ApplyError> {
        if let Some(failed) = &self.failed {
            return Err(failed.clone());
        }
        if batch.is_empty() {
            return Ok(Vec::new());
        }
        let done = match self.machine.as_mut().and_then(|machine| machine.apply_at_once(&batch)) {
            Some(done) => done,
            None => self.work(|machine| machine.apply(batch)).await,
        };
        match done {
            Ok(Committed { applied, membership }) => {
                self.membership = membership.or(self.membership.take());
                self.publish();
                Ok(applied)
            }
            Err(Failed::Commit(error)) => Err(self.failed.insert(ApplyError::NotCommitted(error)).clone()),
            Err(Failed::Read(error)) => {
                let failed = self.failed.insert(ApplyError::Unreadable(error.clone())).clone();
                // The row cannot be read, so the next start must not use this store.
                ApplyHandle::set_aside(&self.host, self.group, &error.to_string()).await?;
                Err(failed)
            }
        }
    }

    async fn install(&mut self, last: LogId, membership: &Bytes, rows: Box<dyn RowSource>) -> Result<(), ApplyError> {
        match self.machine().summary().applied {
            Some(applied) if applied == last => return Ok(()),
            Some(applied) if applied > last => return Err(ApplyError::OlderSnapshot { last, applied }),
            _ => {}
        }
        let loaded = install::fill(&self.host, &mut self.stores, self.group, last, membership, rows).await?;
        self.stores.make_current(&loaded.machine.store().name).await?;
        self.replace_store(loaded);
        tracing::info!(group = %self.group, %last, "installed a snapshot");
        Ok(())
    }

    async fn start_over(&mut self, reason: &str) -> Result<(), ApplyError> {
        tracing::warn!(
            group = %self.group,
            reason,
            "the store is set aside: the state will be rebuilt from snapshot and log"
        );
        let store = self.stores.open_fresh().await?;
        self.stores.make_current(&store.name).await?;
        let loaded = self.stores.load(store).await.map_err(Unusable::of_fresh)?;
        self.replace_store(loaded);
        Ok(())
    }

    /// Closes the store, and waits until neither it nor an earlier one is in use. All of them may be removed next.
    async fn release_store(&mut self) {
        // `None` if an earlier attempt has closed the store and could not open it.
        if let Some(machine) = self.machine.take() {
            let store = machine.store().clone();
            drop(machine);
            self.close();
            // Readers end soon, and so does a snapshot that is being written.
            self.let_go.push(Arc::downgrade(&store));
            drop(store);
            while self.let_go.iter().any(|store| store.strong_count() > 0) {
                self.host.sleep(REOPEN_PAUSE.get()).await;
            }
        }
    }

    async fn reopen(&mut self) -> Result<Option<LogId>, ApplyError> {
        self.release_store().await;
        let Loaded { machine, membership } = self.stores.open_current().await?;
        self.failed = None;
        let applied = machine.summary().applied;
        (self.machine, self.membership) = (Some(machine), membership);
        self.load_memory();
        tracing::info!(group = %self.group, applied = applied.map(|at| at.to_string()), "reopened the store");
        // The store may have the batch that failed.
        self.publish();
        Ok(applied)
    }

    /// Readers continue with the state in memory.
    fn close(&mut self) {
        let mut published = lock(&self.published);
        let store = published.state.store_name();
        let closed = StoreError::closed(store, "it is being reopened because it accepted no more commits");
        self.catching_up_to = self.catching_up_to.max(published.state.applied());
        published.state = published.state.without_store(closed);
        published.store = None;
    }

    async fn scrub(&mut self) -> bool {
        if self.machine.is_none() || self.failed.is_some() {
            return true;
        }
        let Some(found) = self.work(Machine::scrub).await else { return false };
        if let Err(what) = found {
            let store = self.machine().store().name.clone();
            self.damaged(&store, &what).await;
        }
        true
    }

    /// Handles a report of damage. The alarm remains, and the next start rebuilds the state.
    async fn damaged(&mut self, store: &str, what: &str) {
        if self.alarm.is_some() || self.machine.as_ref().is_none_or(|machine| machine.store().name != store) {
            return;
        }
        let alarm = format!(
            "the stored state is damaged: {what}. This node no longer serves reads. Restart the node: it rebuilds its \
             state from snapshot and log. If the alarm returns, replace the disk and the node"
        );
        tracing::error!(group = %self.group, store, alarm);
        self.alarm = Some(alarm.clone());
        self.status.send_modify(|status| status.alarm = Some(alarm));
        if let Err(error) = self.stores.set_aside().await {
            tracing::error!(group = %self.group, %error, "cannot set the damaged store aside");
        }
    }

    fn replace_store(&mut self, loaded: Loaded) {
        let old = self.machine.replace(loaded.machine);
        self.load_memory();
        let state = lock(&self.published).state.clone();
        // A failure belonged to the old store.
        self.failed = None;
        self.membership = loaded.membership;
        self.publish();
        if let Some(old) = old {
            self.retire(old.store().clone());
            // Dropping many rows takes time.
            self.host.workers.submit(Work::Compute, Box::new(move || drop((old, state))));
        }
    }

    /// Removes a store when it is no longer in use.
    fn retire(&mut self, old: Arc<OpenStore>) {
        self.let_go.retain(|store| store.strong_count() > 0);
        self.let_go.push(Arc::downgrade(&old));
        let host = self.host.clone();
        self.host.spawn("retire-store", async move {
            // The store is no longer published, so there are no new references.
            while Arc::strong_count(&old) > 1 {
                host.sleep(RETIRE_PAUSE.get()).await;
            }
            let name = old.name.clone();
            drop(old);
            open::remove(&host, &name).await;
        });
    }

    /// Publishes the current state, unless readers have seen a newer one. Then wakes those who wait for it.
    fn publish(&mut self) {
        let machine = self.machine.as_ref().expect("it is back after each job");
        let summary = machine.summary();
        if self.catching_up_to > summary.applied {
            return;
        }
        self.catching_up_to = None;
        let (state, store) = (machine.state(), machine.store().clone());
        let mut published = lock(&self.published);
        published.membership.clone_from(&self.membership);
        self.signaller.signal(summary);
        let before = std::mem::replace(&mut published.state, state);
        let store_before = published.store.replace(store);
        drop(published);
        self.status.send_replace(summary_status(summary, self.alarm.clone()));
        self.waiters.reach(summary.applied.map(|applied| applied.index));
        self.time_waiters.reach(Some(summary.log_time));
        drop((before, store_before));
    }
}

fn summary_status(summary: &Summary, alarm: Option<String>) -> ApplyStatus {
    ApplyStatus {
        applied: summary.applied,
        state_hash: summary.state_hash,
        log_time: summary.log_time,
        audit_head: summary.audit_head,
        audit_events: summary.audit_events,
        alarm,
    }
}
