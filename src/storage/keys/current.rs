//! The rows of the current state in memory, so that most reads need no disk.
//!
//! The map is immutable, and its versions share their blocks. A reader keeps its version, whatever is written in the
//! meantime, and uses no memory beyond that.
//!
//! It has all values up to 1 KiB. Each commit publishes a new map and the matching view together. After a start, the map is
//! loaded in the background. Until then, or if it is larger than `storage.memoryBytes`, all reads use the store.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use bytes::Bytes;
use confman_core::base::limits::{MEMORY_ROWS, MEMORY_VALUE_BYTES};
use confman_core::base::{GroupId, PackedRows, RowRef};
use confman_core::host::{Batch, Direction, KeyRange, Row, StoreError, StoreView};
use confman_core::model::{OpenChange, Resource};

use super::row_map::RowMap;
use super::{Space, Steps, resources, space_of};

/// The name of the store in errors of this module.
const MEMORY: &str = "in memory";

/// The rows of all spaces with the current state ([`Space::is_current`]).
#[derive(Clone)]
pub struct CurrentRows {
    group: GroupId,
    /// A value that is only on disk has just its key here.
    rows: RowMap,
    /// See [`StateView::open_changes_tag`](super::StateView::open_changes_tag).
    pub(super) open_changes_tag: Arc<()>,
}

/// The changes of current rows since [`CurrentRows::load`] began. `None` for a removed row.
pub struct MissedChanges {
    group: GroupId,
    rows: BTreeMap<Bytes, Option<Option<Bytes>>>,
}

impl MissedChanges {
    pub fn new(group: GroupId) -> MissedChanges {
        MissedChanges { group, rows: BTreeMap::new() }
    }

    /// Adds a commit.
    pub fn add(&mut self, batch: &Batch) {
        let current = batch.puts_and_removals.iter().filter(|(key, _)| is_current(self.group, key));
        let copy = |value| in_memory(value).map(Bytes::copy_from_slice);
        self.rows.extend(current.map(|(key, value)| (key.clone(), value.as_deref().map(copy))));
    }
}

fn is_current(group: GroupId, key: &[u8]) -> bool {
    space_of(group, key).is_some_and(Space::is_current)
}

fn in_memory(value: &[u8]) -> Option<&[u8]> {
    (value.len() <= MEMORY_VALUE_BYTES.get()).then_some(value)
}

impl CurrentRows {
    /// Reads the rows from a store. `None` if they need more than `bytes_max` of memory.
    pub fn load(group: GroupId, view: &dyn StoreView, bytes_max: usize) -> Result<Option<CurrentRows>, StoreError> {
        let mut current = CurrentRows { group, rows: RowMap::default(), open_changes_tag: Arc::default() };
        for space in Space::ALL.into_iter().filter(|space| space.is_current()) {
            let mut steps = Steps::new(space.range(group));
            loop {
                let rows = steps.next(view, usize::MAX)?;
                if rows.is_empty() {
                    break;
                }
                let changes = rows.iter().map(|(key, value)| (&key[..], Some(in_memory(value))));
                current.rows.change(&Vec::from_iter(changes));
                if current.bytes() > bytes_max {
                    return Ok(None);
                }
            }
        }
        Ok(Some(current))
    }

    /// The approximate memory usage.
    pub fn bytes(&self) -> usize {
        self.rows.bytes()
    }

    /// Applies a commit to the rows in memory.
    pub fn change(&mut self, batch: &Batch) {
        let current = batch.sorted(|key| self.holds(key)).into_iter();
        let changes = Vec::from_iter(current.map(|(key, value)| (key, value.map(in_memory))));
        self.rows.change(&changes);
        let open = resources::range(self.group, OpenChange::KIND.byte);
        if changes.iter().any(|(key, _)| (&open.start[..]..&open.end[..]).contains(key)) {
            self.open_changes_tag = Arc::default();
        }
    }

    /// Applies the commits that were made while the rows were loaded.
    pub fn catch_up(&mut self, missed: MissedChanges) {
        let changes = missed.rows.iter().map(|(key, value)| (&key[..], value.as_ref().map(Option::as_deref)));
        self.rows.change(&Vec::from_iter(changes));
        self.open_changes_tag = Arc::default();
    }

    /// Whether a range of current rows has a row. It reads no value.
    pub(super) fn has_any(&self, range: &KeyRange) -> bool {
        !self.rows.scan(range, 1, Direction::Forward).is_empty()
    }

    fn holds(&self, key: &[u8]) -> bool {
        is_current(self.group, key)
    }

    fn holds_all_of(&self, range: &KeyRange) -> bool {
        space_of(self.group, &range.start)
            .is_some_and(|space| space.is_current() && range.end <= space.range(self.group).end)
    }

    fn get(&self, key: &[u8], on_disk: &dyn StoreView) -> Result<Option<Bytes>, StoreError> {
        match self.rows.find(key).map(|(block, position)| block.value(position)) {
            None => Ok(None),
            Some(Some(value)) => Ok(Some(Bytes::copy_from_slice(value))),
            Some(None) => on_disk.get(key),
        }
    }

    fn scan(
        &self,
        range: &KeyRange,
        limit: usize,
        direction: Direction,
        on_disk: &dyn StoreView,
    ) -> Result<Vec<Row>, StoreError> {
        let row = |(block, position): (&PackedRows, usize)| {
            let key = block.key(position);
            let value = match block.value(position) {
                Some(value) => Some(block.share(value)),
                None => on_disk.get(key)?,
            };
            let missing = || StoreError::new(MEMORY, "a row in memory is missing in the store");
            Ok((block.share(key), value.ok_or_else(missing)?))
        };
        self.rows.scan(range, limit, direction).into_iter().map(row).collect()
    }
}

/// A view of a store that reads the current rows from memory.
pub(super) struct Layered {
    pub current: CurrentRows,
    pub on_disk: Arc<dyn StoreView>,
}

impl StoreView for Layered {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StoreError> {
        if self.current.holds(key) { self.current.get(key, &*self.on_disk) } else { self.on_disk.get(key) }
    }

    fn scan(&self, range: &KeyRange, limit: usize, direction: Direction) -> Result<Vec<Row>, StoreError> {
        if self.current.holds_all_of(range) {
            self.current.scan(range, limit, direction, &*self.on_disk)
        } else {
            self.on_disk.scan(range, limit, direction)
        }
    }

    fn borrow_rows(&self, range: &KeyRange, limit: usize) -> Option<Vec<RowRef<'_>>> {
        let found =
            self.current.holds_all_of(range).then(|| self.current.rows.scan(range, limit, Direction::Forward))?;
        Some(found.into_iter().map(|(block, position)| (block.key(position), block.value(position))).collect())
    }
}

/// A view that only reads from memory. A read that needs the disk fails, and is recorded.
pub(super) struct MemoryOnly {
    current: CurrentRows,
    /// The number of rows that may still be scanned.
    left: AtomicUsize,
    missed: AtomicBool,
}

impl MemoryOnly {
    pub fn new(current: CurrentRows) -> MemoryOnly {
        MemoryOnly { current, left: MEMORY_ROWS.get().into(), missed: AtomicBool::new(false) }
    }

    /// Whether a read needed the disk.
    pub fn missed(&self) -> bool {
        self.missed.load(Ordering::Relaxed)
    }

    fn miss<T>(&self) -> Result<T, StoreError> {
        self.missed.store(true, Ordering::Relaxed);
        Err(StoreError::new(MEMORY, "the row is only on disk"))
    }
}

impl StoreView for MemoryOnly {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StoreError> {
        if self.current.holds(key) { self.current.get(key, &NoDisk(self)) } else { self.miss() }
    }

    fn scan(&self, range: &KeyRange, limit: usize, direction: Direction) -> Result<Vec<Row>, StoreError> {
        let left = self.left.load(Ordering::Relaxed);
        if !self.current.holds_all_of(range) || left == 0 {
            return self.miss();
        }
        let rows = self.current.scan(range, limit.min(left + 1), direction, &NoDisk(self))?;
        if rows.len() > left {
            return self.miss();
        }
        self.left.store(left - rows.len(), Ordering::Relaxed);
        Ok(rows)
    }
}

/// Replaces the disk for readers that must not wait for it.
struct NoDisk<'a>(&'a MemoryOnly);

impl StoreView for NoDisk<'_> {
    fn get(&self, _: &[u8]) -> Result<Option<Bytes>, StoreError> {
        self.0.miss()
    }

    fn scan(&self, _: &KeyRange, _: usize, _: Direction) -> Result<Vec<Row>, StoreError> {
        self.0.miss()
    }
}

/// A store that is currently not open.
pub(super) struct Closed(pub StoreError);

impl StoreView for Closed {
    fn get(&self, _: &[u8]) -> Result<Option<Bytes>, StoreError> {
        Err(self.0.clone())
    }

    fn scan(&self, _: &KeyRange, _: usize, _: Direction) -> Result<Vec<Row>, StoreError> {
        Err(self.0.clone())
    }
}
