//! An open store. The rows of the last commits are in memory, and all others in the tables of fjall.
//!
//! The journal of fjall is not used. It would write each row once more, and the log can rebuild the last rows.

use std::cmp::Ordering;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering as AtomicOrdering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use fjall::{AbstractTree, Database, Keyspace, PersistMode, Readable, Snapshot};

use super::recent::{RecentRows, order};
use super::{Registry, failed, folder, into_bytes, lock};
use crate::host::{Batch, Direction, KeyRange, Row, Store, StoreError, StoreView};
use crate::real::data_dir::DataDir;
use crate::real::pool::Strand;

/// The limit of the storage engine.
const KEY_BYTES_MAX: usize = u16::MAX as usize;
/// Once the rows in memory have this size, they are written to a table. Up to twice as many are in memory until the
/// table is complete. A larger size needs fewer merges of tables, but more memory, and more log entries are applied
/// again after a crash.
pub(super) const TABLE_BYTES: usize = if cfg!(test) { 64 << 10 } else { 8 << 20 };
/// The number of tables that may wait to be merged. Each read searches all of them.
const UNMERGED_TABLES_MAX: usize = 24;
/// How often [`Store::shred`] looks whether old views have ended, and the pause in between.
const SHRED_TRIES: usize = 12;
const SHRED_PAUSE: Duration = Duration::from_millis(250);
/// Removing it makes a table, and changes nothing.
const UNUSED_KEY: &[u8] = b"\xff\xff unused";

pub(super) struct Engine {
    name: String,
    folder: PathBuf,
    /// What new views see. Locked only for a moment.
    latest: Mutex<Option<Arc<Latest>>>,
    /// `drop` takes this and `latest`.
    engine: Option<(Keyspace, Database)>,
    /// Locked during a commit.
    progress: Mutex<Progress>,
    table_ended: Condvar,
    pub is_removed: AtomicBool,
    /// Writes tables, opens and closes stores.
    jobs: Arc<Strand>,
    registry: Arc<Mutex<Registry>>,
    /// Keeps the directory locked while the store is open.
    dir: Arc<DataDir>,
}

#[derive(Clone)]
struct Latest {
    recent: RecentRows,
    /// The tables that were complete when `recent` was changed last. See [`tables`].
    tables: Option<Arc<Snapshot>>,
}

/// The current tables, or `None` before the first one. While a snapshot with the sequence number 0 exists, fjall can
/// overlook other snapshots and discard their tables (fjall 3.1, `SnapshotTracker::gc`). Such a snapshot has no rows.
fn tables(database: &Database) -> Option<Arc<Snapshot>> {
    Some(Arc::new(database.snapshot())).filter(|snapshot| snapshot.seqno() > 0)
}

/// How many commits are in tables.
#[derive(Default)]
struct Progress {
    commits: u64,
    /// These are in tables, which are synced.
    written: u64,
    /// These will be in a table that is being written.
    writing: Option<u64>,
    /// The last table could not be written.
    failed: Option<StoreError>,
}

impl Engine {
    /// Opens the store in `folder`. `unwritten` are its last rows, if this process has closed it before and could not
    /// write them.
    pub fn open(
        name: &str,
        folder: PathBuf,
        unwritten: RecentRows,
        jobs: &Arc<Strand>,
        registry: &Arc<Mutex<Registry>>,
        dir: &Arc<DataDir>,
    ) -> Result<Engine, StoreError> {
        let (database, keyspace) = folder::open_engine(name, &folder)?;
        let progress = Progress { commits: u64::from(!unwritten.is_empty()), ..Progress::default() };
        let latest = Latest { recent: unwritten, tables: tables(&database) };
        Ok(Engine {
            name: name.to_owned(),
            folder,
            latest: Mutex::new(Some(Arc::new(latest))),
            engine: Some((keyspace, database)),
            progress: Mutex::new(progress),
            table_ended: Condvar::new(),
            is_removed: AtomicBool::new(false),
            jobs: jobs.clone(),
            registry: registry.clone(),
            dir: dir.clone(),
        })
    }

    fn keyspace(&self) -> &Keyspace {
        &self.engine.as_ref().expect("only drop takes it").0
    }

    /// Waits until fjall has looked this many times for tables to merge. It does so after each new table.
    #[cfg(test)]
    pub fn wait_for_merges(&self, count: usize) {
        while self.engine.as_ref().is_some_and(|(_, database)| database.compactions_completed() < count) {
            std::thread::sleep(Duration::from_millis(1));
        }
    }

    fn lock_latest(&self) -> MutexGuard<'_, Option<Arc<Latest>>> {
        self.latest.lock().expect("no code that holds this lock can panic")
    }

    fn latest(&self) -> Arc<Latest> {
        self.lock_latest().clone().expect("only drop takes it")
    }

    /// The caller holds the lock of `progress`.
    fn publish(&self, latest: Latest) {
        let before = self.lock_latest().replace(Arc::new(latest));
        drop(before);
    }

    /// A copy to change and to publish.
    fn draft(&self) -> Latest {
        Arc::unwrap_or_clone(self.latest())
    }

    fn progress(&self) -> Result<MutexGuard<'_, Progress>, StoreError> {
        self.progress.lock().map_err(|_| failed(&self.name, "an earlier commit panicked"))
    }

    fn wait<'a>(&'a self, progress: MutexGuard<'a, Progress>) -> Result<MutexGuard<'a, Progress>, StoreError> {
        self.table_ended.wait(progress).map_err(|_| failed(&self.name, "an earlier commit panicked"))
    }

    fn commit(self: &Arc<Engine>, batch: Batch) -> Result<(), StoreError> {
        let changes = batch.sorted(|_| true);
        if let Some((key, _)) = changes.iter().find(|(key, _)| key.is_empty() || key.len() > KEY_BYTES_MAX) {
            return Err(failed(&self.name, format!("a key has 1 to {KEY_BYTES_MAX} bytes, not {}", key.len())));
        }
        let mut progress = self.progress()?;
        // While a table is written, the next rows may need as much memory again, but not more.
        loop {
            if let Some(failed) = &progress.failed {
                return Err(failed.clone());
            }
            if self.latest().recent.bytes() < TABLE_BYTES {
                break;
            }
            match progress.writing {
                Some(_) => progress = self.wait(progress)?,
                None => self.begin_table(&mut progress),
            }
        }
        if changes.is_empty() {
            return Ok(());
        }
        let mut next = self.draft();
        next.recent.add(&changes);
        progress.commits += 1;
        let is_due = next.recent.bytes() >= TABLE_BYTES;
        self.publish(next);
        if is_due && progress.writing.is_none() {
            self.begin_table(&mut progress);
        }
        Ok(())
    }

    fn persist(self: &Arc<Engine>) -> Result<(), StoreError> {
        let mut progress = self.progress()?;
        let commits = progress.commits;
        while progress.written < commits {
            if let Some(failed) = &progress.failed {
                return Err(failed.clone());
            }
            if progress.writing.is_none() {
                self.begin_table(&mut progress);
            }
            progress = self.wait(progress)?;
        }
        Ok(())
    }

    /// A merge keeps the old rows that a view may need, and the merged tables stay for the views from before it.
    fn shred(self: &Arc<Engine>) -> Result<bool, StoreError> {
        let (keyspace, database) = self.engine.as_ref().expect("only drop takes it");
        self.persist()?;
        if !self.outlast_views(database)? {
            return Ok(false);
        }
        keyspace.major_compact().map_err(|error| failed(&self.name, error))?;
        // Only old versions of Confman have written it. Each new table begins by moving its rows to another.
        folder::empty_journals(&self.folder).map_err(|error| failed(&self.name, error))?;
        let is_done = self.outlast_views(database)?;
        remove_merged_tables(&self.name, keyspace, database);
        Ok(is_done)
    }

    /// Whether all current views end soon. Fjall looks for the oldest one only after a new table (fjall 3.1, `Ingestion`).
    fn outlast_views(self: &Arc<Engine>, database: &Database) -> Result<bool, StoreError> {
        let tracker = &database.supervisor.snapshot_tracker;
        let now = tracker.get();
        for _ in 0..SHRED_TRIES {
            self.commit(Batch { puts_and_removals: vec![(Bytes::from_static(UNUSED_KEY), None)] })?;
            self.persist()?;
            if tracker.get_seqno_safe_to_gc() > now {
                return Ok(true);
            }
            std::thread::sleep(SHRED_PAUSE);
        }
        Ok(false)
    }

    /// Writes all rows in memory to a table, on another thread.
    fn begin_table(self: &Arc<Engine>, progress: &mut Progress) {
        progress.writing = Some(progress.commits);
        let mut next = self.draft();
        let rows = next.recent.freeze();
        self.publish(next);
        let engine = self.clone();
        self.jobs.submit(move || engine.write_table(&rows));
    }

    fn write_table(&self, rows: &RecentRows) {
        let (keyspace, database) = self.engine.as_ref().expect("only drop takes it");
        let written = write_table(keyspace, database, rows);
        let tables = tables(database);
        // If a commit has panicked, the node is stopping.
        let Ok(mut progress) = self.progress() else { return };
        let upto = progress.writing.take().expect("set until the table has ended");
        match written {
            Ok(()) => {
                progress.written = upto;
                let mut next = Latest { tables, ..self.draft() };
                next.recent.remove_frozen();
                self.publish(next);
            }
            Err(error) => progress.failed = Some(failed(&self.name, error)),
        }
        self.table_ended.notify_all();
        drop(progress);
        remove_merged_tables(&self.name, keyspace, database);
    }
}

/// Writes a table with these rows, and syncs it.
fn write_table(keyspace: &Keyspace, database: &Database, rows: &RecentRows) -> fjall::Result<()> {
    loop {
        // Fails if the thread that merges tables has failed.
        database.persist(PersistMode::Buffer)?;
        // Only a new table starts a merge, so waiting is useless while none runs.
        if keyspace.tree.l0_run_count() < UNMERGED_TABLES_MAX || database.active_compactions() == 0 {
            break;
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    let mut table = keyspace.start_ingestion()?;
    for (key, value) in rows.all() {
        match value {
            Some(value) => table.write(key, value)?,
            None => table.write_tombstone(key)?,
        }
    }
    table.finish()
}

/// Deletes the tables that were merged and that no view needs. Fjall does this when its own rows in memory become a
/// table, which never happens here, and otherwise only after the next merge (fjall 3.1, `inner_rotate_memtable`).
fn remove_merged_tables(store: &str, keyspace: &Keyspace, database: &Database) {
    let oldest_view = database.supervisor.snapshot_tracker.get_seqno_safe_to_gc();
    if let Err(error) = keyspace.tree.get_version_history_lock().maintenance(keyspace.path(), oldest_view) {
        tracing::warn!(store, %error, "cannot delete old tables");
    }
}

impl Drop for Engine {
    fn drop(&mut self) {
        let latest =
            self.latest.get_mut().expect("no code that holds this lock can panic").take().map(Arc::unwrap_or_clone);
        let (name, folder) = (std::mem::take(&mut self.name), std::mem::take(&mut self.folder));
        let (Some(Latest { recent, tables }), Some((keyspace, database))) = (latest, self.engine.take()) else {
            return;
        };
        let (registry, dir) = (self.registry.clone(), self.dir.clone());
        let is_removed = self.is_removed.load(AtomicOrdering::SeqCst);
        // Closing waits for the disk and for the threads of the engine. It runs on another thread, because this may be
        // an async task.
        self.jobs.submit(move || {
            let written =
                if is_removed || recent.is_empty() { Ok(()) } else { write_table(&keyspace, &database, &recent) };
            // The keyspace must be dropped before the database.
            drop((tables, keyspace, database));
            if is_removed && let Err(error) = folder::remove_folder(&folder) {
                tracing::warn!(store = name, %error, "cannot delete a removed store until the next start");
            }
            let mut registry = lock(&registry);
            registry.open.remove(&name);
            if let Err(error) = written {
                tracing::warn!(store = name, %error, "cannot write the last rows of a store: they stay in memory");
                registry.unwritten.insert(name, recent);
            }
            drop(registry);
            drop(dir);
        });
    }
}

pub(super) struct FjallStore(pub Arc<Engine>);

impl Store for FjallStore {
    fn view(&self) -> Arc<dyn StoreView> {
        Arc::new(FjallView { latest: self.0.latest(), engine: self.0.clone() })
    }

    fn commit(&self, batch: Batch) -> Result<(), StoreError> {
        self.0.commit(batch)
    }

    fn commits_at_once(&self) -> bool {
        // A commit only waits for a table that is being written, and only if the memory for the next rows is full.
        self.0
            .progress
            .try_lock()
            .is_ok_and(|it| it.writing.is_none() || self.0.latest().recent.bytes() < TABLE_BYTES / 2)
    }

    fn persist(&self) -> Result<(), StoreError> {
        self.0.persist()
    }

    fn shred(&self) -> Result<bool, StoreError> {
        self.0.shred()
    }
}

struct FjallView {
    /// Dropped before the engine: it must not outlive the database.
    latest: Arc<Latest>,
    engine: Arc<Engine>,
}

impl FjallView {
    fn failed(&self, error: fjall::Error) -> StoreError {
        failed(&self.engine.name, error)
    }
}

impl StoreView for FjallView {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StoreError> {
        if let Some(value) = self.latest.recent.get(key) {
            return Ok(value.map(Bytes::copy_from_slice));
        }
        let Some(tables) = &self.latest.tables else { return Ok(None) };
        let value = tables.get(self.engine.keyspace(), key).map_err(|error| self.failed(error))?;
        Ok(value.map(into_bytes))
    }

    fn scan(&self, range: &KeyRange, limit: usize, direction: Direction) -> Result<Vec<Row>, StoreError> {
        if range.start >= range.end || limit == 0 {
            return Ok(Vec::new());
        }
        let stored = self.latest.tables.as_ref().map(|it| it.range(self.engine.keyspace(), &*range.start..&*range.end));
        let mut stored = stored.into_iter().flatten();
        let mut next_row = || {
            let next = match direction {
                Direction::Forward => stored.next(),
                Direction::Backward => stored.next_back(),
            };
            next.map(|row| row.into_inner().map_err(|error| self.failed(error))).transpose()
        };
        let mut changes = self.latest.recent.range(range, direction);
        let (mut row, mut change) = (next_row()?, changes.next());
        let mut found = Vec::new();
        while found.len() < limit {
            let first = match (&row, change) {
                (None, None) => break,
                (Some(_), None) => Ordering::Less,
                (None, Some(_)) => Ordering::Greater,
                (Some((stored, _)), Some((changed, _))) => order(direction, stored, changed),
            };
            if first == Ordering::Less {
                found.extend(row.map(|(key, value)| (into_bytes(key), into_bytes(value))));
                row = next_row()?;
                continue;
            }
            if first == Ordering::Equal {
                row = next_row()?;
            }
            // A removed row is skipped.
            if let Some((key, Some(value))) = change {
                found.push((Bytes::copy_from_slice(key), Bytes::copy_from_slice(value)));
            }
            change = changes.next();
        }
        Ok(found)
    }
}
