//! Writes and merges the tables of a store.
//!
//! The threads of fjall do not run. If one of their merges fills the disk, they leave its files there, and the store
//! accepts nothing more. Here the files are deleted, and the merge waits for space.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, mpsc};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use std::{fs, io};

use fjall::{AbstractTree, Database, Keyspace, Slice};
use lsm_tree::Table;
use lsm_tree::compaction::PullDown;

use super::folder::{MERGED_TABLE_BYTES, merge_strategy};
use super::recent::RecentRows;
use crate::real::files::free_bytes;

/// The number of tables that may wait to be merged. Each read searches all of them.
const UNMERGED_TABLES_MAX: usize = 24;
/// A merge that has filled the disk is repeated after this time, or once the free space has grown by half.
const MERGE_RETRY: Duration = Duration::from_secs(60);
/// What a table needs for a row besides its key and its value.
const ROW_OVERHEAD_BYTES: u64 = 16;
/// Removing it makes a table, and changes nothing.
pub(super) const UNUSED_KEY: &[u8] = b"\xff\xff unused";

/// The tables of an open store, with the thread that merges them. Dropping it waits for the current merge.
pub(super) struct Tables {
    shared: Arc<Shared>,
    /// Only `drop` takes it.
    merger: Option<(mpsc::Sender<()>, JoinHandle<()>)>,
}

struct Shared {
    /// Dropped before the database.
    keyspace: Keyspace,
    database: Database,
    /// Locked while tables are replaced, and before `writing`.
    merging: Mutex<Option<Shortage>>,
    /// Locked while a table is added.
    writing: Mutex<()>,
    /// The merges that were requested and have not ended.
    pending: AtomicUsize,
    /// Why a merge has failed, unless it lacked space.
    failed: OnceLock<String>,
    is_closing: AtomicBool,
}

/// The last merge that has filled the disk.
struct Shortage {
    at: Instant,
    free_bytes: u64,
}

impl Tables {
    pub fn start(database: Database, keyspace: Keyspace) -> io::Result<Tables> {
        let (merging, writing, pending, failed, is_closing) = Default::default();
        let shared = Arc::new(Shared { keyspace, database, merging, writing, pending, failed, is_closing });
        let (requests, inbox) = mpsc::channel();
        let of_thread = shared.clone();
        let thread = std::thread::Builder::new().name("merge".to_owned()).spawn(move || of_thread.serve(&inbox))?;
        let tables = Tables { shared, merger: Some((requests, thread)) };
        tables.request_merge();
        Ok(tables)
    }

    pub fn keyspace(&self) -> &Keyspace {
        &self.shared.keyspace
    }

    pub fn database(&self) -> &Database {
        &self.shared.database
    }

    pub fn free_bytes(&self) -> u64 {
        self.shared.free_bytes()
    }

    pub fn is_merging(&self) -> bool {
        self.shared.pending.load(Ordering::SeqCst) > 0
    }

    fn request_merge(&self) {
        let (requests, _) = self.merger.as_ref().expect("only drop takes it");
        self.shared.pending.fetch_add(1, Ordering::SeqCst);
        requests.send(()).expect("the thread runs until drop");
    }

    /// Writes a table with these rows, and syncs it.
    pub fn write(&self, rows: &RecentRows) -> fjall::Result<()> {
        while self.keyspace().tree.l0_run_count() >= UNMERGED_TABLES_MAX && self.is_merging() {
            std::thread::sleep(Duration::from_millis(5));
        }
        if let Some(why) = self.shared.failed.get() {
            return Err(io::Error::other(why.clone()).into());
        }
        let first_id = self.keyspace().tree.next_table_id();
        let writing = lock(&self.shared.writing);
        let written = self.shared.ingest(rows.all().map(|(key, value)| Ok((key.into(), value.map(Slice::from)))));
        drop(writing);
        match &written {
            Ok(()) => self.request_merge(),
            Err(error) if is_full(error) => {
                let _merging = lock(&self.shared.merging);
                self.shared.remove_unfinished(first_id)?;
            }
            Err(_) => {}
        }
        written
    }

    /// Merges all tables. That needs space for all rows that remain.
    pub fn merge_all(&self) -> fjall::Result<()> {
        let Shared { keyspace, merging, .. } = &*self.shared;
        let _merging = lock(merging);
        self.shared.replace(|| Ok(keyspace.tree.major_compact(MERGED_TABLE_BYTES, self.shared.oldest_view())?))
    }

    /// Frees what is possible in small steps: merges the new tables with each other, and replaces single old ones.
    pub fn shrink(&self, spare_bytes: u64) -> fjall::Result<()> {
        let _merging = lock(&self.shared.merging);
        let tree = &self.keyspace().tree;
        let new: Vec<Table> = tree.current_version().l0().iter().flat_map(|run| run.iter()).cloned().collect();
        if !new.is_empty() && self.shared.keys_if_worthwhile(&new, spare_bytes)?.is_some() {
            self.shared.replace(|| {
                // The result counts as the newest table.
                let _writing = lock(&self.shared.writing);
                Ok(tree.compact(Arc::new(PullDown(0, 0)), self.shared.oldest_view())?)
            })?;
        }
        let version = tree.current_version();
        for table in version.iter_tables() {
            if self.shared.is_alone_in_its_range(table)
                && let Some(keys) = self.shared.keys_if_worthwhile(std::slice::from_ref(table), spare_bytes)?
            {
                self.shared.replace(|| self.shared.rewrite(table, keys))?;
            }
        }
        Ok(())
    }

    /// Deletes the tables that were replaced and that no view needs. Fjall does this when its own rows in memory become
    /// a table, which never happens here, and otherwise only after the next merge (fjall 3.1, `inner_rotate_memtable`).
    pub fn remove_replaced(&self) {
        let (keyspace, oldest_view) = (self.keyspace(), self.shared.oldest_view());
        if let Err(error) = keyspace.tree.get_version_history_lock().maintenance(keyspace.path(), oldest_view) {
            crate::warn!(folder = %keyspace.path().display(), %error, "cannot delete old tables");
        }
    }
}

impl Drop for Tables {
    fn drop(&mut self) {
        self.shared.is_closing.store(true, Ordering::SeqCst);
        if let Some((requests, thread)) = self.merger.take() {
            drop(requests);
            // The thread catches its panics.
            drop(thread.join());
        }
    }
}

impl Shared {
    fn oldest_view(&self) -> u64 {
        self.database.supervisor.snapshot_tracker.get_seqno_safe_to_gc()
    }

    fn free_bytes(&self) -> u64 {
        free_bytes(self.keyspace.path()).unwrap_or_default()
    }

    fn serve(&self, requests: &mpsc::Receiver<()>) {
        while requests.recv().is_ok() && !self.is_closing.load(Ordering::SeqCst) {
            // The engine panics for some kinds of damage.
            if let Err(error) = catch_unwind(AssertUnwindSafe(|| self.merge())).unwrap_or(Err(fjall::Error::Poisoned)) {
                self.failed.get_or_init(|| format!("cannot merge tables: {error}"));
            }
            self.pending.fetch_sub(1, Ordering::SeqCst);
        }
    }

    /// Merges some tables, if that is due.
    fn merge(&self) -> fjall::Result<()> {
        let mut shortage = lock(&self.merging);
        let lasts = |it: &Shortage| it.at.elapsed() < MERGE_RETRY && self.free_bytes() <= it.free_bytes / 2 * 3;
        if shortage.as_ref().is_some_and(lasts) {
            return Ok(());
        }
        match self.replace(|| Ok(self.keyspace.tree.compact(merge_strategy(), self.oldest_view())?)) {
            Err(error) if is_full(&error) => {
                let free_bytes = self.free_bytes();
                crate::warn!(free_bytes, "the disk is too full to merge the tables of the store");
                *shortage = Some(Shortage { at: Instant::now(), free_bytes });
                Ok(())
            }
            merged => merged,
        }
    }

    /// Runs work that replaces tables, and deletes its files if it fills the disk. The caller has locked `merging`.
    fn replace(&self, work: impl FnOnce() -> fjall::Result<()>) -> fjall::Result<()> {
        let first_id = self.keyspace.tree.next_table_id();
        let done = work();
        if done.as_ref().is_err_and(is_full) {
            self.remove_unfinished(first_id)?;
        }
        done
    }

    /// Deletes the files from this number on that have not become tables. The caller has locked `merging`.
    fn remove_unfinished(&self, first_id: u64) -> io::Result<()> {
        let _writing = lock(&self.writing);
        let tree = &self.keyspace.tree;
        let finished = BTreeSet::from_iter(tree.current_version().iter_tables().map(Table::id));
        let folder = self.keyspace.path().join(lsm_tree::file::TABLES_FOLDER);
        for id in (first_id..tree.next_table_id()).filter(|id| !finished.contains(id)) {
            match fs::remove_file(folder.join(id.to_string())) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }

    /// The caller has locked `writing`.
    fn ingest(&self, rows: impl Iterator<Item = fjall::Result<(Slice, Option<Slice>)>>) -> fjall::Result<()> {
        let mut table = self.keyspace.start_ingestion()?;
        for row in rows {
            match row? {
                (key, Some(value)) => table.write(key, value)?,
                (key, None) => table.write_tombstone(key)?,
            }
        }
        table.finish()
    }

    /// Fjall can only drop all tables within a range of keys. A replacement has [`UNUSED_KEY`] to be outside of it.
    fn is_alone_in_its_range(&self, table: &Table) -> bool {
        let (range, version) = (&table.metadata.key_range, self.keyspace.tree.current_version());
        let mut within = version.iter_tables().filter(|other| range.contains_range(&other.metadata.key_range));
        !range.contains_key(UNUSED_KEY) && within.all(|other| other.id() == table.id())
    }

    /// The keys of tables, if their current rows fit on the disk, and save a quarter of the space or more.
    fn keys_if_worthwhile(&self, tables: &[Table], spare_bytes: u64) -> fjall::Result<Option<BTreeSet<Slice>>> {
        let old_bytes: u64 = tables.iter().map(|table| table.metadata.file_size).sum();
        let bytes_max = self.free_bytes().saturating_sub(spare_bytes).min(old_bytes / 4 * 3);
        let (mut keys, mut bytes) = (BTreeSet::new(), 0);
        for row in tables.iter().flat_map(Table::iter) {
            let key = row?.key.user_key;
            if keys.insert(key.clone()) {
                bytes += ROW_OVERHEAD_BYTES + key.len() as u64 + u64::from(self.keyspace.size_of(&key)?.unwrap_or(0));
            }
            if bytes > bytes_max {
                return Ok(None);
            }
        }
        Ok(Some(keys))
    }

    /// Writes the current state of all keys of a table to a new one, which hides all its rows. Then drops the table.
    fn rewrite(&self, table: &Table, mut keys: BTreeSet<Slice>) -> fjall::Result<()> {
        // No newer row may come between reading a row and writing it again.
        let _writing = lock(&self.writing);
        keys.insert(UNUSED_KEY.into());
        self.ingest(keys.into_iter().map(|key| self.keyspace.get(&key).map(|value| (key, value))))?;
        if self.is_alone_in_its_range(table) {
            let range = &table.metadata.key_range;
            self.keyspace.tree.drop_range(range.min().clone()..=range.max().clone())?;
        }
        Ok(())
    }
}

fn is_full(error: &fjall::Error) -> bool {
    let (fjall::Error::Io(error) | fjall::Error::Storage(lsm_tree::Error::Io(error))) = error else { return false };
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

/// A panic of the engine fails the store, and leaves nothing inconsistent behind these locks.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
