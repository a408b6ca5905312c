use std::collections::VecDeque;
use std::io;
use std::marker::PhantomData;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use confman_core::base::limits::{APPEND_BYTES, BATCH_BYTES, BATCH_ENTRIES, TXN_OPS_MAX};
use confman_core::base::{LogId, LogIndex};
use confman_core::host::{BoxFuture, DiskWork, Host, Row, StoreError};
use confman_core::model::{Applied, Op};
use confman_storage::apply::{ApplyEntry, ApplyError, ApplyHandle, ApplyPayload, DiskSpace, RowSource};
use confman_storage::log::{LogError, SnapshotFile, SnapshotMeta, SnapshotRows, Snapshots, Step, Wal};
use futures_util::{Stream, StreamExt};
use openraft::storage::{ApplyResponder, EntryResponder, RaftStateMachine};
use openraft::{AsyncRuntime, EntryPayload, OptionalSend, RaftSnapshotBuilder};

use super::health::StoreTimer;
use super::log_store::LogStore;
use super::types::{
    RaftEntry, RaftLogId, RaftSnapshot, RaftSnapshotMeta, StoredMembership, Types, log_id_of, raft_log_id,
};
use super::{GroupStorage, codec};

/// openraft's state machine. Passes committed entries to the Apply actor in batches, and builds and installs snapshot
/// files.
pub(super) struct StateMachine<R> {
    pub(super) log: LogStore,
    pub(super) timer: Arc<StoreTimer>,
    wal: Wal,
    apply: ApplyHandle,
    snapshots: Snapshots,
    host: Host,
    disk_space: DiskSpace,
    /// There is one build at a time. openraft requests the next one after the last has ended, or when it is forced.
    building: Arc<AtomicBool>,
    runtime: PhantomData<fn() -> R>,
}

impl<R> StateMachine<R> {
    pub(super) fn new(host: Host, reserve_bytes: u64, storage: GroupStorage) -> StateMachine<R> {
        let GroupStorage { wal, apply, snapshots } = storage;
        StateMachine {
            disk_space: DiskSpace::new(host.clone(), reserve_bytes).reporting_to(&apply),
            log: LogStore::new(host.clone(), wal.clone()),
            timer: Arc::default(),
            wal,
            apply,
            snapshots,
            host,
            building: Arc::new(AtomicBool::new(false)),
            runtime: PhantomData,
        }
    }
}

impl<R: AsyncRuntime> StateMachine<R> {
    /// Reads the entry with this id. `ahead` keeps some of the `following` entries for the next calls.
    async fn load(&self, id: RaftLogId, following: usize, ahead: &mut VecDeque<RaftEntry>) -> io::Result<RaftEntry> {
        let passed = ahead.partition_point(|entry| entry.log_id.index < id.index);
        ahead.drain(..passed);
        if ahead.is_empty() {
            *ahead = self.log.read(id.index, id.index + 1 + following as u64, APPEND_BYTES.get()).await?.into();
        }
        let entry = ahead.pop_front().filter(|entry| entry.log_id == id);
        entry.ok_or_else(|| io::Error::other(format!("the committed entry {} is not in the log", log_id_of(&id))))
    }

    /// Commits a batch to the store, then responds.
    async fn apply_batch(&mut self, batch: &mut Batch<R>) -> io::Result<()> {
        let (Some(first), Some(last)) = (batch.entries.first(), batch.entries.last()) else { return Ok(()) };
        let (first, last) = (first.id.index, last.id.index);
        self.wal.timeline().record(Step::Committed, first, last, self.host.clock.now());
        // Other nodes may have committed an entry that this node's disk has not synced yet. The next start assumes that
        // applied entries are in the log, so the store must never be ahead of the durable log.
        self.wal.wait_synced(last).await?;
        self.disk_space.wait().await;
        let entries = std::mem::take(&mut batch.entries);
        let responders = std::mem::take(&mut batch.responders);
        batch.bytes = 0;
        batch.operations = 0;
        let applied = match self.timer.measure(&*self.host.clock, self.apply.apply_batch(entries)).await {
            Err(ApplyError::NotCommitted(error)) => self.recover(error, first, last).await?,
            applied => applied.map_err(io::Error::other)?.into_iter().map(Some).collect(),
        };
        self.wal.timeline().record(Step::Applied, first, last, self.host.clock.now());
        for (applied, responder) in applied.into_iter().zip(responders) {
            // A client without a response is told that the outcome is unknown.
            if let (Some(applied), Some(responder)) = (applied, responder) {
                responder.send(applied);
            }
        }
        Ok(())
    }

    /// The store accepts no more commits: reopens it and applies the missing entries up to `last`. Returns the results
    /// of the entries from `first` on, with `None` for those that had been committed after all.
    async fn recover(
        &self,
        mut error: StoreError,
        first: LogIndex,
        last: LogIndex,
    ) -> io::Result<Vec<Option<Applied>>> {
        let mut retries = self.disk_space.retries();
        while retries.wait_to_retry(self.snapshots.current().map_or(0, |snapshot| snapshot.bytes())).await {
            tracing::error!(%error, "the store accepts no more commits: reopening it and replaying the log");
            match self.replay(first, last).await {
                Err(ApplyError::NotCommitted(again)) => error = again,
                done => return done.map_err(io::Error::other),
            }
        }
        Err(io::Error::other(error))
    }

    /// Installs into a new store. The current one remains in use until the new one is complete. `io_failed` is set if
    /// the disk could not be read.
    pub(super) async fn install_rows(
        &self,
        snapshot: &SnapshotFile,
        io_failed: &Arc<AtomicBool>,
    ) -> Result<(), ApplyError> {
        self.disk_space.wait_until_fits(DiskWork::InstallSnapshot, snapshot.bytes()).await;
        let rows = snapshot.rows().await.map_err(|error| {
            io_failed.store(matches!(error, LogError::Io { .. }), Ordering::Release);
            bad_snapshot(snapshot, &error)
        })?;
        let (kept, rows) = (snapshot.meta(), Rows { rows, io_failed: io_failed.clone() });
        self.apply.install(kept.last, kept.membership.clone(), Box::new(rows)).await
    }

    async fn replay(&self, first: LogIndex, last: LogIndex) -> Result<Vec<Option<Applied>>, ApplyError> {
        let applied = self.apply.reopen().await?;
        let log_error = |error: io::Error| ApplyError::File { path: "log".to_owned(), what: error.to_string() };
        let mut next = applied.map_or(LogIndex(0), |applied| applied.index.next());
        // Entries that had been committed after all have no result.
        let before = |next: LogIndex| (next.0.clamp(first.0, last.0 + 1) - first.0) as usize;
        let mut answers: Vec<Option<Applied>> = (0..before(next)).map(|_| None).collect();
        while next <= last {
            let entries = self.wal.read(next, last.next(), APPEND_BYTES.get()).await.map_err(log_error)?;
            // A snapshot can be finished at any time during the replay, and the log is then purged.
            if entries.first().is_none_or(|entry| entry.id.index != next)
                && self.wal.purged().is_some_and(|purged| next <= purged.index)
            {
                let snapshot = self
                    .snapshots
                    .current()
                    .filter(|snapshot| next <= snapshot.meta().last.index)
                    .ok_or(ApplyError::Empty)?;
                self.install_rows(&snapshot, &Arc::default()).await?;
                next = snapshot.meta().last.index.next();
                answers.resize_with(before(next), || None);
                continue;
            }
            let entries = entries.into_iter().map(|entry| Ok(apply_entry(codec::raft_entry(entry)?)));
            let entries = entries.collect::<io::Result<Vec<_>>>().map_err(log_error)?;
            let from = next;
            next = entries.last().ok_or_else(|| log_error(io::ErrorKind::UnexpectedEof.into()))?.id.index.next();
            let done = self.apply.apply_batch(entries).await?;
            let wanted = first.0.saturating_sub(from.0) as usize;
            answers.extend(done.into_iter().skip(wanted).map(Some));
        }
        tracing::info!(applied = last.0, "the store has caught up");
        Ok(answers)
    }
}

/// Brings the state up to a log entry, without consensus. For a replica that does not run.
pub async fn apply_log<R: AsyncRuntime>(host: &Host, storage: &GroupStorage, last: LogIndex) -> Result<(), ApplyError> {
    let machine = StateMachine::<R>::new(host.clone(), 0, storage.clone());
    let applied = storage.apply.status().applied;
    if let Some(snapshot) = storage.snapshots.current().filter(|snapshot| Some(snapshot.meta().last) > applied) {
        machine.install_rows(&snapshot, &Arc::default()).await?;
    }
    machine.replay(last.next(), last).await.map(drop)
}

fn bad_snapshot(snapshot: &SnapshotFile, error: &LogError) -> ApplyError {
    ApplyError::BadSnapshot { last: snapshot.meta().last, what: error.to_string() }
}

/// Converts a committed entry for the Apply actor.
pub(super) fn apply_entry(entry: RaftEntry) -> ApplyEntry {
    let payload = match entry.payload {
        EntryPayload::Blank => ApplyPayload::Blank,
        EntryPayload::Normal(command) => ApplyPayload::Command(command),
        EntryPayload::Membership(membership) => {
            let stored = StoredMembership::new(Some(entry.log_id), membership);
            ApplyPayload::Membership(codec::encode(&stored))
        }
    };
    ApplyEntry { id: log_id_of(&entry.log_id), payload }
}

/// Entries that will be committed together.
struct Batch<R: AsyncRuntime> {
    entries: Vec<ApplyEntry>,
    responders: Vec<Option<ApplyResponder<Types<R>>>>,
    bytes: usize,
    /// Each operation can replace the largest value, which is in memory until the commit.
    operations: usize,
}

impl<R: AsyncRuntime> RaftStateMachine<Types<R>> for StateMachine<R> {
    type SnapshotData = SnapshotFile;
    type SnapshotBuilder = SnapshotBuilder<R>;

    async fn applied_state(&mut self) -> io::Result<(Option<RaftLogId>, StoredMembership)> {
        let applied = self.apply.status().applied.map(raft_log_id);
        let membership = match self.apply.membership() {
            Some((_, bytes)) => codec::decode(&bytes)?,
            None => StoredMembership::default(),
        };
        Ok((applied, membership))
    }

    async fn apply<Strm>(&mut self, mut entries: Strm) -> io::Result<()>
    where
        Strm: Stream<Item = io::Result<EntryResponder<Types<R>>>> + Unpin + OptionalSend,
    {
        let mut batch = Batch { entries: Vec::new(), responders: Vec::new(), bytes: 0, operations: 0 };
        let mut ahead = VecDeque::new();
        while let Some(next) = entries.next().await {
            let (mut entry, responder) = next?;
            // See `LogStore::entries_stream`.
            if matches!(entry.payload, EntryPayload::Blank) {
                entry = self.load(entry.log_id, entries.size_hint().0, &mut ahead).await?;
            }
            let entry = apply_entry(entry);
            if let ApplyPayload::Command(command) = &entry.payload {
                let operations = if let Op::Txn(txn) = &command.write.op { txn.ops().len() } else { 1 };
                if batch.operations + operations > TXN_OPS_MAX {
                    self.apply_batch(&mut batch).await?;
                }
                batch.operations += operations;
                batch.bytes += command.value_bytes();
            }
            batch.entries.push(entry);
            batch.responders.push(responder);
            if batch.entries.len() >= BATCH_ENTRIES.get() || batch.bytes >= BATCH_BYTES.get() {
                self.apply_batch(&mut batch).await?;
            }
        }
        self.apply_batch(&mut batch).await
    }

    async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<SnapshotBuilder<R>> {
        // The state of a damaged store must not get into a snapshot.
        if !force && (self.building.load(Ordering::Acquire) || self.apply.status().alarm.is_some()) {
            return None;
        }
        Some(self.get_snapshot_builder().await)
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder<R> {
        self.building.store(true, Ordering::Release);
        SnapshotBuilder {
            wal: self.wal.clone(),
            apply: self.apply.clone(),
            snapshots: self.snapshots.clone(),
            disk_space: self.disk_space.clone(),
            host: self.host.clone(),
            building: self.building.clone(),
            runtime: PhantomData,
        }
    }

    async fn install_snapshot(&mut self, meta: &RaftSnapshotMeta<R>, snapshot: SnapshotFile) -> io::Result<()> {
        let last = meta.last_log_id.as_ref().map(log_id_of);
        assert_eq!(last, Some(snapshot.meta().last), "a snapshot is installed under its own log id");
        // The snapshot must be durable first. From here on a restart installs it again, whatever happens to the store.
        self.snapshots.install(snapshot.clone()).await.map_err(io::Error::other)?;
        let io_failed = Arc::new(AtomicBool::new(false));
        let mut installed = self.install_rows(&snapshot, &io_failed).await;
        let mut retries = self.disk_space.retries();
        while let Err(ApplyError::NotCommitted(error)) = &installed {
            tracing::warn!(%error, "the new store accepts no more commits: installing the snapshot again");
            if !retries.wait_to_retry(snapshot.bytes()).await {
                break;
            }
            installed = self.install_rows(&snapshot, &io_failed).await;
        }
        // A failed read does not mean that the file is damaged. The log may already be purged up to this snapshot, so
        // the node stops, and the next start reads the file again.
        if let Err(ApplyError::BadSnapshot { what, .. }) = &installed
            && !io_failed.load(Ordering::Acquire)
            && let Some(current) = self.snapshots.current().filter(|current| current.meta() == snapshot.meta())
        {
            // Otherwise each start would try to install it again. The next start uses what the log still has, or says
            // what to do.
            self.snapshots.set_aside(&current, what).await.map_err(io::Error::other)?;
        }
        installed.map_err(io::Error::other)
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<RaftSnapshot<R>>> {
        self.snapshots.current().map(as_raft_snapshot::<R>).transpose()
    }
}

/// Passes the rows of a snapshot file to the Apply actor.
struct Rows {
    rows: SnapshotRows,
    /// Set if the disk could not be read. The file is not known to be damaged then.
    io_failed: Arc<AtomicBool>,
}

impl RowSource for Rows {
    fn next_chunk(&mut self) -> BoxFuture<'_, Result<Option<Vec<Row>>, String>> {
        Box::pin(async move {
            self.rows.next_chunk().await.map_err(|error| {
                self.io_failed.store(matches!(error, LogError::Io { .. }), Ordering::Release);
                error.to_string()
            })
        })
    }
}

/// Builds a snapshot file from a view, in the background.
pub(super) struct SnapshotBuilder<R> {
    wal: Wal,
    apply: ApplyHandle,
    snapshots: Snapshots,
    disk_space: DiskSpace,
    host: Host,
    building: Arc<AtomicBool>,
    runtime: PhantomData<fn() -> R>,
}

impl<R: AsyncRuntime> RaftSnapshotBuilder<Types<R>> for SnapshotBuilder<R> {
    type SnapshotData = SnapshotFile;

    async fn build_snapshot(&mut self) -> io::Result<RaftSnapshot<R>> {
        let built = self.build().await;
        self.building.store(false, Ordering::Release);
        let (applied, file) = built?;
        // The file can be a newer one from the leader. openraft purges the log up to what it is told here, and the
        // entries that are not applied yet are still needed.
        let meta = if applied.last < file.meta().last { &applied } else { file.meta() };
        Ok(openraft::Snapshot { meta: raft_meta::<R>(meta.last, &meta.membership)?, snapshot: file })
    }
}

impl<R> SnapshotBuilder<R> {
    /// Returns the applied state, and the current snapshot. Waits while the disk is full, because an error would stop
    /// consensus on this node.
    async fn build(&self) -> io::Result<(SnapshotMeta, SnapshotFile)> {
        let expected_bytes = self.snapshots.current().map_or(0, |file| file.bytes()) + 2 * self.wal.bytes_after(None);
        let mut is_tight = !self.disk_space.fits(DiskWork::BuildSnapshot, expected_bytes).await;
        let mut retries = self.disk_space.retries();
        loop {
            if is_tight {
                self.disk_space.wait_until_state_fits(DiskWork::BuildSnapshot, &self.apply, 0).await;
            }
            let (parts, view, range) = match self.apply.snapshot_view() {
                Ok(taken) => taken,
                Err(ApplyError::Reopening) => {
                    self.disk_space.pause().await;
                    continue;
                }
                Err(error) => return Err(io::Error::other(error)),
            };
            let meta = SnapshotMeta { last: parts.last, membership: parts.membership };
            match self.snapshots.build(meta.clone(), view, range).await {
                Ok(file) => {
                    // The log will be purged up to this snapshot.
                    if let Err(error) = self.apply.persist(&self.host).await {
                        tracing::warn!(%error, "cannot write the last state: the next start may install a snapshot");
                    }
                    return Ok((meta, file));
                }
                Err(error) if error.is_disk_full() => {
                    tracing::warn!(%error, "the disk is full: building a snapshot waits for space");
                    is_tight = true;
                    retries.wait_after_shortage(DiskWork::BuildSnapshot).await;
                }
                Err(error) => {
                    let Some(what) = parts.damage.get() else { return Err(io::Error::other(error)) };
                    self.apply.report_damage(parts.store, what.clone()).await;
                    // With the alarm set, this node remains in the group and uses its existing snapshot.
                    return Ok((meta, self.snapshots.current().ok_or_else(|| io::Error::other(error))?));
                }
            }
        }
    }
}

/// Adds openraft's metadata to a snapshot file.
pub(super) fn as_raft_snapshot<R: AsyncRuntime>(file: SnapshotFile) -> io::Result<RaftSnapshot<R>> {
    let meta = raft_meta::<R>(file.meta().last, &file.meta().membership)?;
    Ok(openraft::Snapshot { meta, snapshot: file })
}

fn raft_meta<R: AsyncRuntime>(last: LogId, membership: &Bytes) -> io::Result<RaftSnapshotMeta<R>> {
    Ok(RaftSnapshotMeta::<R> {
        last_log_id: Some(raft_log_id(last)),
        last_membership: if membership.is_empty() { StoredMembership::default() } else { codec::decode(membership)? },
    })
}
