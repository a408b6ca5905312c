//! Writes and merges the tables of a store.
//!
//! The threads of fjall do not run. If one of their merges fills the disk, they leave its files there, and the store
//! accepts nothing more. Here a merge begins only if it fits, and its files are deleted if it fills the disk all the same.
//!
//! So this file keeps the limits that fjall would keep. It limits the unmerged tables, and deletes the replaced ones. The
//! other limits of fjall 3.1 are those of its journal and its rows in memory, which stay empty.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::mpsc::RecvTimeoutError;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, mpsc};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use std::{fs, io};

use confman_core::base::Pauses;
use confman_core::host::DiskWork;
use fjall::{AbstractTree, Database, Keyspace, Slice, Snapshot};
use lsm_tree::Table;
use lsm_tree::compaction::{Choice, CompactionStrategy, PullDown};
use lsm_tree::merge::Merger;

use super::folder::{MERGED_TABLE_BYTES, merge_strategy};
use super::recent::RecentRows;
use super::views::Views;
use crate::files::free_bytes;

/// From this number of unmerged tables on, a new one waits for a running merge. Each read searches all of them.
const UNMERGED_TABLES_MAX: usize = 24;
/// No table is added to so many unmerged ones. The engine saves their number in one byte, and could not open the store
/// after it has passed 255 (lsm-tree 3.1, `Version::encode_into`).
pub(super) const RUNS_MAX: usize = 200;
/// A merge that does not fit is tried again once the space is free, or else after a pause between these.
const MERGE_RETRY_MIN: Duration = Duration::from_secs(60);
const MERGE_RETRY_MAX: Duration = Duration::from_secs(3600);
const SPACE_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Tables are rewritten only to free at least this much, because that adds unmerged tables.
const GAIN_BYTES_MIN: u64 = 64 << 10;
/// What a table needs for a row besides its key and its value.
const ROW_OVERHEAD_BYTES: u64 = 16;
/// Removing it makes a table, and changes nothing.
pub(super) const UNUSED_KEY: &[u8] = b"\xff\xff unused";

type Keys = BTreeSet<Slice>;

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
    views: Views,
    /// Locked while tables are replaced, and before `writing`.
    merging: Mutex<()>,
    /// Locked while a table is added.
    writing: Mutex<()>,
    /// The merges that were requested and have not ended.
    pending: AtomicUsize,
    /// Why a merge has failed, unless it lacked space.
    failed: OnceLock<String>,
    is_closing: AtomicBool,
    reserve_bytes: AtomicU64,
    /// The free space for which a merge waits. Zero if none does.
    needed_bytes: AtomicU64,
}

impl Tables {
    pub fn start(database: Database, keyspace: Keyspace) -> io::Result<Tables> {
        let shared = Arc::new(Shared {
            keyspace,
            database,
            views: Views::default(),
            merging: Mutex::default(),
            writing: Mutex::default(),
            pending: AtomicUsize::new(0),
            failed: OnceLock::new(),
            is_closing: AtomicBool::new(false),
            reserve_bytes: AtomicU64::new(0),
            needed_bytes: AtomicU64::new(0),
        });
        let (requests, inbox) = mpsc::channel();
        let of_thread = shared.clone();
        let thread = std::thread::Builder::new().name("merge".to_owned()).spawn(move || of_thread.serve(&inbox))?;
        Ok(Tables { shared, merger: Some((requests, thread)) })
    }

    /// Also begins the merge that is due since the store was last open.
    pub fn set_reserve(&self, reserve_bytes: u64) {
        self.shared.reserve_bytes.store(reserve_bytes, Ordering::SeqCst);
        self.request_merge();
    }

    pub fn merge_needs_bytes(&self) -> Option<u64> {
        Some(self.shared.needed_bytes.load(Ordering::SeqCst)).filter(|bytes| *bytes > 0)
    }

    pub fn keyspace(&self) -> &Keyspace {
        &self.shared.keyspace
    }

    /// See [`Views::open`].
    pub fn view(&self) -> Option<Arc<Snapshot>> {
        self.shared.views.open(&self.shared.database)
    }

    /// See [`Views::oldest`].
    pub fn oldest_view(&self) -> u64 {
        self.shared.oldest_view()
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
        if self.free_bytes() < rows.bytes() as u64 {
            return Err(io::Error::from(io::ErrorKind::StorageFull).into());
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
        self.shared.replace(|| Ok(keyspace.tree.major_compact(MERGED_TABLE_BYTES, self.shared.oldest_view())?))?;
        self.shared.needed_bytes.store(0, Ordering::SeqCst);
        Ok(())
    }

    /// Whether [`Tables::shrink`] would free something if these rows were in a table.
    pub fn can_shrink(&self, recent: &RecentRows, spare_bytes: u64) -> fjall::Result<bool> {
        if self.shared.keys_if_worthwhile(&self.shared.unmerged(), recent, spare_bytes)?.is_some() {
            return Ok(true);
        }
        for table in self.keyspace().tree.current_version().iter_tables() {
            if self.shared.keys_to_rewrite(table, recent, spare_bytes)?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Frees what is possible in small steps: merges the new tables with each other, and replaces single old ones.
    pub fn shrink(&self, spare_bytes: u64) -> fjall::Result<()> {
        let _merging = lock(&self.shared.merging);
        let tree = &self.keyspace().tree;
        let none = RecentRows::default();
        if self.shared.keys_if_worthwhile(&self.shared.unmerged(), &none, spare_bytes)?.is_some() {
            self.shared.replace(|| {
                // The result counts as the newest table.
                let _writing = lock(&self.shared.writing);
                Ok(tree.compact(Arc::new(PullDown(0, 0)), self.shared.oldest_view())?)
            })?;
        }
        let version = tree.current_version();
        for table in version.iter_tables() {
            if let Some(keys) = self.shared.keys_to_rewrite(table, &none, spare_bytes)? {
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
            tracing::warn!(folder = %keyspace.path().display(), %error, "cannot delete old tables");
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
        self.views.oldest(&self.database)
    }

    /// An unknown free space stops no work.
    fn free_bytes(&self) -> u64 {
        free_bytes(self.keyspace.path()).unwrap_or(u64::MAX / 2)
    }

    fn unmerged(&self) -> Vec<Table> {
        self.keyspace.tree.current_version().l0().iter().flat_map(|run| run.iter()).cloned().collect()
    }

    fn serve(&self, requests: &mpsc::Receiver<()>) {
        let (mut pauses, mut retry_at) = (Pauses::new(MERGE_RETRY_MIN, MERGE_RETRY_MAX), Instant::now());
        loop {
            let waits = self.needed_bytes.load(Ordering::SeqCst) > 0;
            let request = match waits {
                true => requests.recv_timeout(SPACE_CHECK_INTERVAL),
                false => requests.recv().map_err(RecvTimeoutError::from),
            };
            if request == Err(RecvTimeoutError::Disconnected) || self.is_closing.load(Ordering::SeqCst) {
                return;
            }
            if Instant::now() >= retry_at || self.free_bytes() >= self.needed_bytes.load(Ordering::SeqCst) {
                // The engine panics for some kinds of damage.
                match catch_unwind(AssertUnwindSafe(|| self.merge())).unwrap_or(Err(fjall::Error::Poisoned)) {
                    Ok(true) => pauses.reset(),
                    Ok(false) => retry_at = Instant::now() + pauses.after_failure(),
                    Err(error) => {
                        self.failed.get_or_init(|| format!("cannot merge tables: {error}"));
                        self.needed_bytes.store(0, Ordering::SeqCst);
                    }
                }
            }
            if request.is_ok() {
                self.pending.fetch_sub(1, Ordering::SeqCst);
            }
        }
    }

    /// Merges some tables, if that is due. Returns false if the merge waits for space.
    fn merge(&self) -> fjall::Result<bool> {
        let _merging = lock(&self.merging);
        let writing = lock(&self.writing);
        let due = self.tables_to_merge();
        // The engine chooses again. If no merge is due, a new table could make it begin one whose space is unchecked.
        let writing = due.is_empty().then_some(writing);
        let mut needed_bytes = if due.is_empty() { 0 } else { self.needs_of_merge(&due)? };
        // A handle keeps the file of a replaced table.
        drop(due);
        if self.free_bytes() >= needed_bytes {
            let compact = move || {
                let _writing = writing;
                Ok(self.keyspace.tree.compact(merge_strategy(), self.oldest_view())?)
            };
            match self.replace(compact) {
                Err(error) if is_full(&error) => needed_bytes = needed_bytes.max(self.free_bytes().saturating_mul(2)),
                merged => {
                    self.needed_bytes.store(0, Ordering::SeqCst);
                    return merged.map(|()| true);
                }
            }
        }
        if self.needed_bytes.swap(needed_bytes.max(1), Ordering::SeqCst) == 0 {
            tracing::warn!(
                free = self.free_bytes(),
                needed = needed_bytes,
                "the disk is full: {} waits for space",
                DiskWork::Merge
            );
        }
        Ok(false)
    }

    /// The tables of the next merge. Empty if none is due, or if the engine only has to move tables.
    fn tables_to_merge(&self) -> Vec<Table> {
        let tree = &self.keyspace.tree;
        let version = tree.current_version();
        let Choice::Merge(input) = merge_strategy().choose(&version, tree.tree_config(), &Default::default()) else {
            return Vec::new();
        };
        version.iter_tables().filter(|table| input.table_ids.contains(&table.id())).cloned().collect()
    }

    /// The free space that a merge of these tables needs. The caller has locked `merging`.
    fn needs_of_merge(&self, tables: &[Table]) -> fjall::Result<u64> {
        let tree = &self.keyspace.tree;
        let reserve_bytes = self.reserve_bytes.load(Ordering::SeqCst);
        let stored_bytes = tables.iter().map(|table| table.metadata.file_size).sum();
        // Close to the limit of the engine, commits depend on this merge.
        let work = if tree.l0_run_count() < RUNS_MAX / 2 { DiskWork::Merge } else { DiskWork::Commit };
        let at_most = work.needed_bytes(stored_bytes, reserve_bytes);
        if at_most <= self.free_bytes() {
            return Ok(at_most);
        }
        // A merge keeps the newest row of each key, which comes first.
        let (mut kept_bytes, mut last_key) = (0, None);
        for row in Merger::new(tables.iter().map(Table::iter).collect()) {
            let row = row?;
            if last_key.as_ref() != Some(&row.key.user_key) {
                kept_bytes += ROW_OVERHEAD_BYTES + (row.key.user_key.len() + row.value.len()) as u64;
                last_key = Some(row.key.user_key);
            }
        }
        Ok(work.needed_bytes(kept_bytes.min(stored_bytes), reserve_bytes))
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
        if self.keyspace.tree.l0_run_count() >= RUNS_MAX {
            let why = "the disk has no space to merge the tables, and there are too many to add another";
            return Err(io::Error::new(io::ErrorKind::StorageFull, why).into());
        }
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

    /// The keys of a table, if it should be rewritten alone. That leaves half of the runs to the rows of commits.
    fn keys_to_rewrite(&self, table: &Table, recent: &RecentRows, spare_bytes: u64) -> fjall::Result<Option<Keys>> {
        if self.keyspace.tree.l0_run_count() >= RUNS_MAX / 2 || !self.is_alone_in_its_range(table) {
            return Ok(None);
        }
        self.keys_if_worthwhile(std::slice::from_ref(table), recent, spare_bytes)
    }

    /// The keys of tables, if their current rows fit on the disk, and save a quarter of the space or more.
    fn keys_if_worthwhile(
        &self,
        tables: &[Table],
        recent: &RecentRows,
        spare_bytes: u64,
    ) -> fjall::Result<Option<Keys>> {
        let old_bytes: u64 = tables.iter().map(|table| table.metadata.file_size).sum();
        let Some(worthwhile_bytes) = old_bytes.checked_sub(GAIN_BYTES_MIN.max(old_bytes / 4)) else { return Ok(None) };
        let bytes_max = self.free_bytes().saturating_sub(spare_bytes).min(worthwhile_bytes);
        let (mut keys, mut bytes) = (BTreeSet::new(), 0);
        for row in tables.iter().flat_map(Table::iter) {
            let key = row?.key.user_key;
            if keys.insert(key.clone()) {
                let value_bytes = match recent.get(&key) {
                    Some(value) => value.map_or(0, <[u8]>::len) as u64,
                    None => self.keyspace.size_of(&key)?.unwrap_or(0).into(),
                };
                bytes += ROW_OVERHEAD_BYTES + key.len() as u64 + value_bytes;
            }
            if bytes > bytes_max {
                return Ok(None);
            }
        }
        Ok(Some(keys))
    }

    /// Writes the current state of all keys of a table to a new one, which hides all its rows. Then drops the table.
    fn rewrite(&self, table: &Table, mut keys: Keys) -> fjall::Result<()> {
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
