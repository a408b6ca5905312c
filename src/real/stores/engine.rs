//! An open store. The rows of the last commits are in memory, and all others in the tables of fjall.
//!
//! The journal of fjall is not used. It would write each row once more, and the log can rebuild the last rows.

use std::cmp::Ordering;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering as AtomicOrdering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use confman_core::host::{Batch, Direction, KeyRange, Row, Store, StoreError, StoreView};
use fjall::{AbstractTree, Keyspace, Readable, Snapshot};

use super::recent::{RecentRows, order};
use super::tables::{Tables, UNUSED_KEY};
use super::{Registry, failed, folder, into_bytes, lock};
use crate::data_dir::DataDir;
use crate::pool::Strand;

/// The limit of the storage engine.
const KEY_BYTES_MAX: usize = u16::MAX as usize;
/// Once the rows in memory have this size, they are written to a table. Up to twice as many are in memory until the
/// table is complete. A larger size needs fewer merges of tables, but more memory, and more log entries are applied
/// again after a crash.
pub(super) const TABLE_BYTES: usize = if cfg!(test) { 64 << 10 } else { 8 << 20 };
/// A commit that leaves this much in memory waits for its table, because the next batch may be as large.
const HUGE_BYTES: usize = 64 << 20;
/// How often [`Store::shred`] looks whether old views have ended, and the pause in between.
const SHRED_TRIES: usize = 12;
const SHRED_PAUSE: Duration = Duration::from_millis(250);

pub(super) struct Engine {
    name: String,
    folder: PathBuf,
    /// What new views see. Locked only for a moment.
    latest: Mutex<Option<Arc<Latest>>>,
    /// `drop` takes this and `latest`.
    files: Option<Tables>,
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
    /// The tables that were complete when `recent` was changed last. `None` before the first one.
    tables: Option<Arc<Snapshot>>,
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
        let files = Tables::start(database, keyspace).map_err(|error| failed(name, error))?;
        let latest = Latest { recent: unwritten, tables: files.view() };
        Ok(Engine {
            name: name.to_owned(),
            folder,
            latest: Mutex::new(Some(Arc::new(latest))),
            files: Some(files),
            progress: Mutex::new(progress),
            table_ended: Condvar::new(),
            is_removed: AtomicBool::new(false),
            jobs: jobs.clone(),
            registry: registry.clone(),
            dir: dir.clone(),
        })
    }

    fn files(&self) -> &Tables {
        self.files.as_ref().expect("only drop takes it")
    }

    fn keyspace(&self) -> &Keyspace {
        self.files().keyspace()
    }

    #[cfg(test)]
    pub fn wait_for_merges(&self) {
        while self.files().is_merging() {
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
        let changes = &batch.puts_and_removals;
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
        next.recent.add_batch(batch);
        let is_huge = next.recent.bytes() >= HUGE_BYTES;
        progress.commits += 1;
        let is_due = next.recent.bytes() >= TABLE_BYTES;
        self.publish(next);
        if is_due && progress.writing.is_none() {
            self.begin_table(&mut progress);
        }
        if is_huge {
            drop(progress);
            // The batch is committed. The next commit reports an error, as for any table.
            let _ = self.persist();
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
        if !self.settle()? {
            return Ok(false);
        }
        self.files().merge_all().map_err(|error| failed(&self.name, error))?;
        // Only old versions of Confman have written it. Each new table begins by moving its rows to another.
        folder::empty_journals(&self.folder).map_err(|error| failed(&self.name, error))?;
        self.outlast_views()
    }

    /// Writes a table only if that leads to free space. Nothing merges such tables on a full disk.
    fn reclaim(self: &Arc<Engine>, state_bytes: u64, spare_bytes: u64) -> Result<bool, StoreError> {
        let recent_bytes = self.latest().recent.bytes() as u64;
        let Some(free_bytes) = self.files().free_bytes().checked_sub(recent_bytes + spare_bytes / 4) else {
            // A table that does not fit would fail the store.
            return Ok(false);
        };
        let stored_bytes = self.keyspace().tree.disk_space() + recent_bytes;
        if (state_bytes + state_bytes / 8).min(stored_bytes) + spare_bytes <= free_bytes {
            return self.shred();
        }
        self.shrink(spare_bytes).map(|()| false)
    }

    pub fn shrink(self: &Arc<Engine>, spare_bytes: u64) -> Result<(), StoreError> {
        let recent = self.latest().recent.clone();
        let can_shrink = self.files().can_shrink(&recent, spare_bytes).map_err(|error| failed(&self.name, error))?;
        if can_shrink && self.settle()? {
            self.files().shrink(spare_bytes).map_err(|error| failed(&self.name, error))?;
        }
        self.outlast_views().map(drop)
    }

    /// Writes all commits to a table, and waits for the views from before it. Writes nothing if a view lasts.
    fn settle(self: &Arc<Engine>) -> Result<bool, StoreError> {
        if !self.outlast_views()? {
            return Ok(false);
        }
        self.commit(Batch { puts_and_removals: vec![(Bytes::from_static(UNUSED_KEY), None)] })?;
        self.persist()?;
        self.outlast_views()
    }

    /// Whether all current views end soon. Then it deletes the tables that only they have needed.
    fn outlast_views(&self) -> Result<bool, StoreError> {
        let now = self.files().view().map_or(0, |tables| tables.seqno());
        for _ in 0..SHRED_TRIES {
            let progress = self.progress()?;
            self.publish(Latest { tables: self.files().view(), ..self.draft() });
            drop(progress);
            if self.files().oldest_view() >= now {
                self.files().remove_replaced();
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
        let written = self.files().write(rows);
        let tables = self.files().view();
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
        self.files().remove_replaced();
    }
}

impl Drop for Engine {
    fn drop(&mut self) {
        let latest =
            self.latest.get_mut().expect("no code that holds this lock can panic").take().map(Arc::unwrap_or_clone);
        let (name, folder) = (std::mem::take(&mut self.name), std::mem::take(&mut self.folder));
        let (Some(Latest { recent, tables }), Some(files)) = (latest, self.files.take()) else {
            return;
        };
        let (registry, dir) = (self.registry.clone(), self.dir.clone());
        let is_removed = self.is_removed.load(AtomicOrdering::SeqCst);
        // Closing waits for the disk and for the current merge. It runs on another thread, because this may be
        // an async task.
        self.jobs.submit(move || {
            let written = if is_removed || recent.is_empty() { Ok(()) } else { files.write(&recent) };
            drop((tables, files));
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

    fn reclaim(&self, state_bytes: u64, spare_bytes: u64) -> Result<bool, StoreError> {
        self.0.reclaim(state_bytes, spare_bytes)
    }

    fn set_reserve(&self, reserve_bytes: u64) {
        self.0.files().set_reserve(reserve_bytes);
    }

    fn merge_needs_bytes(&self) -> Option<u64> {
        self.0.files().merge_needs_bytes()
    }
}

struct FjallView {
    /// Dropped before the engine: it must not outlive the database.
    latest: Arc<Latest>,
    engine: Arc<Engine>,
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
        self.read(range, limit, usize::MAX, direction)
    }

    fn scan_bytes(&self, range: &KeyRange, limit: usize, bytes_max: usize) -> Result<Vec<Row>, StoreError> {
        self.read(range, limit, bytes_max, Direction::Forward)
    }
}

impl FjallView {
    fn failed(&self, error: fjall::Error) -> StoreError {
        failed(&self.engine.name, error)
    }

    fn read(
        &self,
        range: &KeyRange,
        limit: usize,
        bytes_max: usize,
        direction: Direction,
    ) -> Result<Vec<Row>, StoreError> {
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
        let (mut found, mut bytes) = (Vec::new(), 0);
        while found.len() < limit && bytes <= bytes_max {
            let first = match (&row, change) {
                (None, None) => break,
                (Some(_), None) => Ordering::Less,
                (None, Some(_)) => Ordering::Greater,
                (Some((stored, _)), Some((changed, _))) => order(direction, stored, changed),
            };
            if first == Ordering::Less {
                bytes += row.as_ref().map_or(0, |(_, value)| value.len());
                found.extend(row.map(|(key, value)| (into_bytes(key), into_bytes(value))));
                row = next_row()?;
                continue;
            }
            if first == Ordering::Equal {
                row = next_row()?;
            }
            // A removed row is skipped.
            if let Some((key, Some(value))) = change {
                bytes += value.len();
                found.push((Bytes::copy_from_slice(key), Bytes::copy_from_slice(value)));
            }
            change = changes.next();
        }
        Ok(found)
    }
}
