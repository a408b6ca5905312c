//! Simulated stores with the observed behavior of embedded databases. The last batches are only in memory until a table
//! is written, so a crash removes them. A power loss can remove more, and can empty or break a store. All calls wait
//! while a table is written and synced. If the disk is full then, commits fail until the store is opened again.
//! Overwritten data uses space until the next table is written.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::ops::Bound;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::Duration;

use bytes::Bytes;
use confman_core::host::{Batch, BoxFuture, Direction, KeyRange, Row, Store, StoreError, StoreView, Stores};
use imbl::OrdMap;
use rand::RngExt;
use rand::rngs::StdRng;

use super::files::{Disk, DiskSettings};
use super::workers::assert_at_work;
use crate::host::meter::Cost;
use crate::runtime::progress::count_call;
use crate::runtime::{elapsed, sleep};
use crate::schedule::{Point, StoreLoss};
use crate::sometimes;
use crate::trace::Trace;
use crate::world::Incarnation;

pub type Rows = OrdMap<Bytes, Bytes>;

/// The maximum number of batches that a power loss removes, unless the store loses everything.
const BATCHES_KEPT: usize = 256;

/// The maximum number of commits between two tables.
const COMMITS_PER_TABLE_MAX: u32 = 64;
/// The maximum size of a table.
const TABLE_BYTES_MAX: u64 = 64 << 10;

/// The value of a damaged row.
const DAMAGED: Bytes = Bytes::from_static(b"\x01damaged");

/// The stores on a machine. They outlive the processes that use them.
#[derive(Clone)]
pub struct Shelf(Arc<Mutex<Inner>>);

struct Inner {
    settings: DiskSettings,
    disk: Disk,
    rng: StdRng,
    /// A table is being written until this time, and all calls wait.
    busy_until: Duration,
    read_for: Duration,
    commits_left: u32,
    stores: BTreeMap<String, Contents>,
    /// The effect of the next power loss. If it is `None`, it is drawn.
    next_loss: Option<StoreLoss>,
    has_changed_row: bool,
}

/// The stores that were taken away from a machine.
pub struct TakenStores(BTreeMap<String, Contents>);

/// The previous values of the rows that a batch changed.
type Undo = Vec<(Bytes, Option<Bytes>)>;

#[derive(Default)]
struct Contents {
    rows: Rows,
    /// The size of the rows, and of the data that was overwritten since the last table.
    row_bytes: u64,
    old_bytes: u64,
    /// The last table could not be written, so all commits fail until the store is opened again.
    stuck: bool,
    /// The changes that undo the last batches, oldest first. A power loss may remove these batches.
    undo: VecDeque<Undo>,
    /// The same for the batches before those. Only reports use them.
    earlier: Vec<Undo>,
    /// The number of the last batches that are in no table.
    in_memory: usize,
    broken: bool,
    open: Option<Weak<SimStore>>,
}

impl Contents {
    fn is_in_use(&self) -> bool {
        self.open.as_ref().and_then(Weak::upgrade).is_some_and(|holder| holder.process.is_alive())
    }

    fn change(&mut self, key: Bytes, value: Option<Bytes>) -> Option<Bytes> {
        let key_bytes = key.len();
        let weigh = |value: &Option<Bytes>| value.as_ref().map_or(0, |value| (key_bytes + value.len()) as u64);
        self.row_bytes += weigh(&value);
        let before = match value {
            Some(value) => self.rows.insert(key, value),
            None => self.rows.remove(&key),
        };
        self.row_bytes -= weigh(&before);
        self.old_bytes += weigh(&before);
        before
    }

    fn perform(&mut self, batch: Batch) {
        let mut undo = Undo::with_capacity(batch.puts_and_removals.len());
        for (key, value) in batch.puts_and_removals {
            let before = self.change(key.clone(), value);
            undo.push((key, before));
        }
        self.undo.push_back(undo);
        self.in_memory += 1;
        if self.undo.len() > BATCHES_KEPT {
            self.earlier.extend(self.undo.pop_front());
        }
    }

    fn take_back_last_batch(&mut self) {
        for (key, before) in self.undo.pop_back().into_iter().flatten().rev() {
            self.change(key, before);
        }
    }

    /// The process ends. Returns the number of batches that are lost.
    fn crash(&mut self) -> usize {
        let lost = std::mem::take(&mut self.in_memory).min(self.undo.len());
        self.shorten(lost);
        lost
    }

    fn shorten(&mut self, batches: usize) -> String {
        for _ in 0..batches {
            self.take_back_last_batch();
        }
        format!("lost {batches} batches")
    }

    fn do_not_open(&mut self) -> String {
        self.broken = true;
        "does not open".to_owned()
    }

    fn empty(&mut self) -> String {
        (self.rows, self.row_bytes) = (Rows::new(), 0);
        self.undo.clear();
        self.earlier.clear();
        "is empty".to_owned()
    }
}

impl Inner {
    /// Sometimes writes a table, which takes as long as a sync. If the disk has no space for it, the store is stuck.
    fn write_table(&mut self, name: &str, trace: impl FnOnce(fmt::Arguments<'_>)) {
        if self.disk.table_fails()
            && let Some(contents) = self.stores.get_mut(name)
        {
            contents.stuck = true;
            trace(format_args!("{name} cannot write a table"));
            return;
        }
        let Some(left) = self.commits_left.checked_sub(1) else {
            self.commits_left = self.rng.random_range(1..=COMMITS_PER_TABLE_MAX);
            return;
        };
        self.commits_left = left;
        if left == 0 {
            self.begin_table(name, trace);
        }
    }

    /// Writes a table with all batches that are in memory, unless the disk has no space for it.
    fn begin_table(&mut self, name: &str, trace: impl FnOnce(fmt::Arguments<'_>)) {
        let Some(contents) = self.stores.get_mut(name) else { return };
        let needed = self.rng.random_range(1..=TABLE_BYTES_MAX);
        if self.disk.room() < needed {
            contents.stuck = true;
            // The last writes may be incomplete.
            contents.broken = self.rng.random_bool(0.3);
            trace(format_args!("{name} has no disk for a table of {needed} bytes"));
            return;
        }
        (contents.old_bytes, contents.in_memory) = (0, 0);
        let cost = self.disk.sync_cost();
        (self.busy_until, self.read_for) = (elapsed() + cost, self.read_for + cost);
        self.weigh();
    }

    /// Reports the size of the stores to the disk.
    fn weigh(&self) {
        self.disk.stores_take(self.stores.values().map(|contents| contents.row_bytes + contents.old_bytes).sum());
    }
}

impl Shelf {
    pub fn new(settings: DiskSettings, disk: Disk, rng: StdRng) -> Shelf {
        let (stores, busy_until) = (BTreeMap::new(), Duration::ZERO);
        Shelf(Arc::new(Mutex::new(Inner {
            settings,
            disk,
            rng,
            busy_until,
            read_for: Duration::ZERO,
            commits_left: 0,
            stores,
            next_loss: None,
            has_changed_row: false,
        })))
    }

    /// Draws how long a read waits for the disk.
    pub fn read_cost(&self) -> Duration {
        let disk = self.lock().disk.clone();
        let cost = disk.read_cost();
        self.lock().read_for += cost;
        cost
    }

    /// The sum of the times of all reads, and of the writes of tables, for which reads wait.
    pub fn read_for(&self) -> Duration {
        self.lock().read_for
    }

    /// The end of the current write of a table. `None` while no table is written.
    pub fn is_busy_until(&self) -> Option<Duration> {
        let inner = self.lock();
        Some(inner.busy_until).filter(|until| *until > elapsed()).or_else(|| inner.disk.stores_hang_until())
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().expect("no panic under this lock")
    }

    /// The names of all stores.
    pub fn names(&self) -> Vec<String> {
        self.lock().stores.keys().cloned().collect()
    }

    /// The rows of each open store after each of its batches, the newest first.
    pub fn past(&self) -> Vec<Rows> {
        let mut states = Vec::new();
        for contents in self.lock().stores.values().filter(|contents| contents.is_in_use()) {
            let mut past =
                Contents { rows: contents.rows.clone(), row_bytes: contents.row_bytes, ..Contents::default() };
            past.undo.extend(contents.earlier.iter().chain(&contents.undo).cloned());
            while !past.undo.is_empty() {
                states.push(past.rows.clone());
                past.take_back_last_batch();
            }
        }
        states
    }

    /// Takes all stores away.
    pub fn take_stores(&self) -> TakenStores {
        let mut inner = self.lock();
        let taken = std::mem::take(&mut inner.stores);
        inner.weigh();
        TakenStores(taken)
    }

    /// The rows of all stores, after their process has ended.
    pub fn copy_stores(&self) -> TakenStores {
        let copy = |of: &Contents| Contents { rows: of.rows.clone(), row_bytes: of.row_bytes, ..Contents::default() };
        TakenStores(self.lock().stores.iter().map(|(name, contents)| (name.clone(), copy(contents))).collect())
    }

    /// Replaces all stores by those that were taken away.
    pub fn return_stores(&self, TakenStores(stores): TakenStores) {
        let mut inner = self.lock();
        inner.stores = stores;
        inner.weigh();
    }

    /// All stores refuse further commits, and do not open again.
    pub fn break_stores(&self) {
        self.lock().stores.values_mut().for_each(|contents| (contents.stuck, contents.broken) = (true, true));
    }

    /// Changes the first row of a range in each store. The storage engine does not notice it.
    pub fn damage_row(&self, range: &KeyRange) {
        self.change_row(range, |_| DAMAGED);
    }

    /// The same with a value that is made from the old one.
    pub fn change_row(&self, range: &KeyRange, change: impl Fn(&[u8]) -> Bytes) {
        let mut inner = self.lock();
        inner.has_changed_row = true;
        for contents in inner.stores.values_mut() {
            if let Some((key, value)) = scan(&contents.rows, range, 1, Direction::Forward).pop() {
                contents.change(key, Some(change(&value)));
            }
        }
    }

    /// Whether [`change_row`](Self::change_row) was ever called.
    pub fn has_changed_row(&self) -> bool {
        self.lock().has_changed_row
    }

    /// Whether a store still has the result of [`damage_row`](Self::damage_row).
    pub fn has_damaged_row(&self, range: &KeyRange) -> bool {
        let rows = |contents: &Contents| scan(&contents.rows, range, usize::MAX, Direction::Forward);
        self.lock().stores.values().flat_map(rows).any(|(_, value)| value == DAMAGED)
    }

    /// Sets the effect of the next power loss.
    pub fn lose_next(&self, how: StoreLoss) {
        self.lock().next_loss = Some(how);
    }

    /// The process that used the stores has ended. Returns the number of batches that are lost.
    pub fn crash(&self) -> usize {
        let mut inner = self.lock();
        let lost = inner.stores.values_mut().map(Contents::crash).sum();
        inner.weigh();
        lost
    }

    /// The machine lost power. Returns a description of the effect on each store.
    pub fn power_loss(&self, trace: &Trace) -> String {
        let mut inner = self.lock();
        let Inner { settings, rng, stores, next_loss, busy_until, .. } = &mut *inner;
        *busy_until = Duration::ZERO;
        let said_to_be = next_loss.take();
        let mut said = Vec::new();
        stores.retain(|name, contents| {
            // Half of the losses remove only the last few batches, like a journal that is written often.
            let most = contents.undo.len();
            let (chance, bound): (f64, usize) = (rng.random(), if rng.random_bool(0.5) { most.min(8) } else { most });
            let lost = rng.random_range(0..=bound);
            let drawn = match () {
                () if chance < settings.store_breaks => StoreLoss::DoesNotOpen,
                () if chance >= settings.store_breaks + settings.store_empties => StoreLoss::OpensShort,
                // The files, or even their folder, were never synced.
                () if rng.random_bool(0.5) => StoreLoss::IsGone,
                () => StoreLoss::OpensEmpty,
            };
            let how = said_to_be.unwrap_or(drawn);
            let lost = if said_to_be.is_some() { lost.max(1) } else { lost };
            let (became, point) = match how {
                StoreLoss::OpensShort => (contents.shorten(lost), sometimes::Point::StoreCameBackShort),
                StoreLoss::DoesNotOpen => (contents.do_not_open(), sometimes::Point::StoreBroke),
                StoreLoss::OpensEmpty => (contents.empty(), sometimes::Point::StoreCameBackEmpty),
                StoreLoss::IsGone => ("is gone".to_owned(), sometimes::Point::StoreVanished),
            };
            if how != StoreLoss::OpensShort || lost > 0 {
                trace.sometimes(point);
            }
            contents.earlier.extend(contents.undo.drain(..));
            contents.in_memory = 0;
            contents.open = None;
            said.push(format!("store {name} {became}"));
            how != StoreLoss::IsGone
        });
        inner.weigh();
        said.join(", ")
    }
}

/// The [`Stores`] of an incarnation.
pub struct SimStores {
    shelf: Shelf,
    process: Arc<Incarnation>,
    /// The number of stores that this process has opened.
    opened: Arc<AtomicU32>,
}

impl SimStores {
    pub fn new(shelf: Shelf, process: Arc<Incarnation>) -> SimStores {
        SimStores { shelf, process, opened: Arc::default() }
    }
}

fn error(store: &str, what: &str) -> StoreError {
    StoreError::new(store, what)
}

impl Stores for SimStores {
    fn open(&self, name: &str) -> BoxFuture<'static, Result<Arc<dyn Store>, StoreError>> {
        let (shelf, process, name) = (self.shelf.clone(), self.process.clone(), name.to_owned());
        let opened = self.opened.clone();
        Box::pin(async move {
            sleep(std::time::Duration::from_millis(1)).await;
            if !process.is_alive() {
                return Err(error(&name, "this process is dead"));
            }
            let mut inner = shelf.lock();
            let contents = inner.stores.entry(name.clone()).or_default();
            if contents.broken {
                return Err(error(&name, "injected fault: the journal's checksum does not match"));
            }
            if contents.is_in_use() {
                return Err(error(&name, "locked: it is open already"));
            }
            contents.stuck = false;
            let is_second = opened.fetch_add(1, Ordering::Relaxed) > 0;
            let (shelf, of) = (shelf.clone(), process.clone());
            let store = Arc::new(SimStore { shelf, process: of, name: name.clone(), is_second });
            contents.open = Some(Arc::downgrade(&store));
            process.event("open-store", format_args!("{name} with {} rows", contents.rows.len()));
            drop(inner);
            process.reach(Point::StoreOpened);
            Ok(store as Arc<dyn Store>)
        })
    }

    fn remove(&self, name: &str) -> BoxFuture<'static, Result<(), StoreError>> {
        let (shelf, process, name) = (self.shelf.clone(), self.process.clone(), name.to_owned());
        Box::pin(async move {
            sleep(std::time::Duration::from_millis(1)).await;
            if !process.is_alive() {
                return Err(error(&name, "this process is dead"));
            }
            process.event("remove-store", format_args!("{name}"));
            // `Stores::remove` requires that no handle is in use.
            let is_in_use = shelf.lock().stores.get(&name).is_some_and(Contents::is_in_use);
            assert!(!is_in_use, "store {name} is removed while it is in use");
            let mut inner = shelf.lock();
            inner.stores.remove(&name);
            inner.weigh();
            Ok(())
        })
    }

    fn list(&self) -> BoxFuture<'static, Result<Vec<String>, StoreError>> {
        let shelf = self.shelf.clone();
        Box::pin(async move { Ok(shelf.lock().stores.keys().cloned().collect()) })
    }
}

struct SimStore {
    shelf: Shelf,
    process: Arc<Incarnation>,
    name: String,
    /// Whether this process has opened another store before. Then this one is the replacement, filled from a snapshot.
    is_second: bool,
}

impl Store for SimStore {
    fn view(&self) -> Arc<dyn StoreView> {
        let rows = self.shelf.lock().stores.get(&self.name).map(|contents| contents.rows.clone());
        Arc::new(SimView(rows.ok_or_else(|| error(&self.name, "it was removed"))))
    }

    fn commits_at_once(&self) -> bool {
        self.shelf.is_busy_until().is_none()
    }

    fn commit(&self, batch: Batch) -> Result<(), StoreError> {
        if !self.commits_at_once() {
            assert_at_work();
        }
        self.process.reach(Point::BeforeApply);
        if self.is_second {
            self.process.reach(Point::DuringSnapshotInstall);
        }
        if !self.process.is_alive() {
            return Err(error(&self.name, "this process is dead"));
        }
        let mut inner = self.shelf.lock();
        let contents = inner.stores.get_mut(&self.name).ok_or_else(|| error(&self.name, "it was removed"))?;
        if contents.stuck {
            return Err(error(&self.name, "an earlier table could not be written"));
        }
        for value in batch.puts_and_removals.iter().filter_map(|(_, value)| value.as_ref()) {
            self.process.exposes("a store", value);
        }
        let operations = batch.puts_and_removals.len();
        contents.perform(batch);
        inner.weigh();
        inner.write_table(&self.name, |what| _ = self.process.event("store-stuck", what));
        drop(inner);
        self.process.event("commit-batch", format_args!("{} {operations} operations", self.name));
        self.process.reach(Point::AfterApplyBeforeReply);
        Ok(())
    }

    fn reclaim(&self, _state_bytes: u64, spare_bytes: u64) -> Result<bool, StoreError> {
        let free = self.shelf.lock().disk.free();
        if free < TABLE_BYTES_MAX + spare_bytes { Ok(false) } else { self.persist().map(|()| true) }
    }

    /// Writes all rows again, until the disk is full.
    fn shred(&self) -> Result<bool, StoreError> {
        self.persist()?;
        let inner = self.shelf.lock();
        let free = if inner.disk.has_quota() { 0 } else { inner.disk.free() };
        if inner.stores.get(&self.name).is_some_and(|contents| contents.row_bytes > free) {
            Cost::FileBytes.add(free as usize);
            return Err(error(&self.name, "no space left on device"));
        }
        Ok(true)
    }

    fn persist(&self) -> Result<(), StoreError> {
        assert_at_work();
        if !self.process.is_alive() {
            return Err(error(&self.name, "this process is dead"));
        }
        let mut inner = self.shelf.lock();
        let is_stuck = |inner: &Inner| inner.stores.get(&self.name).is_none_or(|contents| contents.stuck);
        if !is_stuck(&inner) {
            inner.begin_table(&self.name, |what| _ = self.process.event("store-stuck", what));
        }
        if is_stuck(&inner) {
            return Err(error(&self.name, "a table could not be written"));
        }
        drop(inner);
        self.process.event("persist-store", format_args!("{}", self.name));
        Ok(())
    }
}

struct SimView(Result<Rows, StoreError>);

impl SimView {
    fn rows(&self) -> Result<&Rows, StoreError> {
        Cost::Searches.add(1);
        count_call();
        assert_at_work();
        self.0.as_ref().map_err(Clone::clone)
    }
}

impl StoreView for SimView {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StoreError> {
        Ok(self.rows()?.get(key).cloned())
    }

    fn scan(&self, range: &KeyRange, limit: usize, direction: Direction) -> Result<Vec<Row>, StoreError> {
        let rows = scan(self.rows()?, range, limit, direction);
        Ok(rows)
    }
}

fn scan(rows: &Rows, range: &KeyRange, limit: usize, direction: Direction) -> Vec<Row> {
    if range.start >= range.end {
        return Vec::new();
    }
    let bounds = (Bound::Included(range.start.clone()), Bound::Excluded(range.end.clone()));
    let found = rows.range::<_, Bytes>(bounds).map(|(key, value)| (key.clone(), value.clone()));
    match direction {
        Direction::Forward => found.take(limit).collect(),
        Direction::Backward => found.rev().take(limit).collect(),
    }
}
