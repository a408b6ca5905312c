use std::sync::Arc;

use bytes::Bytes;

use super::BoxFuture;
use crate::base::RowRef;

/// The ordered key-value stores of one node. Their contents can be rebuilt from snapshot and log.
pub trait Stores: Send + Sync {
    /// Opens a store, or creates an empty one if it does not exist.
    fn open(&self, name: &str) -> BoxFuture<'static, Result<Arc<dyn Store>, StoreError>>;
    /// Removes a store and its contents, if it exists. No handle of the store may be in use.
    fn remove(&self, name: &str) -> BoxFuture<'static, Result<(), StoreError>>;
    /// The names of the stores that exist, sorted.
    fn list(&self) -> BoxFuture<'static, Result<Vec<String>, StoreError>>;
}

/// A key and its value.
pub type Row = (Bytes, Bytes);

/// All keys from `start` (included) to `end` (not included), in byte order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyRange {
    pub start: Bytes,
    pub end: Bytes,
}

/// Which end of a range a scan begins at.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    Forward,
    Backward,
}

/// Puts and removals that take effect atomically. A later operation on a key overrides an earlier one.
#[derive(Clone, Debug, Default)]
pub struct Batch {
    pub puts_and_removals: Vec<(Bytes, Option<Bytes>)>,
}

impl Batch {
    pub fn put(&mut self, key: Bytes, value: Bytes) {
        self.puts_and_removals.push((key, Some(value)));
    }

    pub fn remove(&mut self, key: Bytes) {
        self.puts_and_removals.push((key, None));
    }

    /// The last operation on each key that `is_wanted`, in the order of the keys.
    pub fn sorted(&self, is_wanted: impl Fn(&[u8]) -> bool) -> Vec<RowRef<'_>> {
        let mut rows = Vec::from_iter(self.puts_and_removals.iter().map(|(key, value)| (&key[..], value.as_deref())));
        rows.retain(|(key, _)| is_wanted(key));
        // The sort is stable, and fast for rows that are nearly sorted.
        rows.sort_by_key(|(key, _)| *key);
        rows.reverse();
        rows.dedup_by_key(|(key, _)| *key);
        rows.reverse();
        rows
    }
}

/// One ordered key-value store.
///
/// Each method except [`Store::view`], and every read of a view, may wait for the disk for as long as a sync takes. Run
/// them with [`Host::offload`](super::Host::offload).
pub trait Store: Send + Sync {
    /// The state after the last commit that has returned. It is consistent, later commits do not change it, and taking
    /// it never waits.
    fn view(&self) -> Arc<dyn StoreView>;
    /// Applies a batch atomically. If the process crashes, the store may lose any suffix of the commits since the last
    /// [`Store::persist`]. In a power loss, it may lose any suffix of all commits, or disappear.
    ///
    /// After an error, no further commit succeeds until all views and handles of the store are dropped and it is opened
    /// again. Then it contains all commits that returned, or it cannot be opened.
    fn commit(&self, batch: Batch) -> Result<(), StoreError>;
    /// Whether the next commit will not wait for the disk, so that any task may make it. This call never waits either.
    fn commits_at_once(&self) -> bool {
        false
    }

    /// Writes all commits so far to the disk, so that the store still has them after a crash. Further commits can run
    /// in the meantime. An error has the same effect as that of a commit.
    fn persist(&self) -> Result<(), StoreError>;
    /// Removes from the disk all that the commits so far have overwritten or removed. Returns false if an open view still
    /// needs some of it. Further commits can run in the meantime.
    fn shred(&self) -> Result<bool, StoreError> {
        self.persist().map(|()| true)
    }

    /// Like [`Store::shred`], as far as that leaves `spare_bytes` of the disk free. `state_bytes` is the size of all rows.
    /// Returns false if another call may free more.
    fn reclaim(&self, _state_bytes: u64, _spare_bytes: u64) -> Result<bool, StoreError> {
        Ok(true)
    }

    /// Sets `storage.reserveBytes` for the work that the store does by itself. This call never waits.
    fn set_reserve(&self, _reserve_bytes: u64) {}

    /// The free disk space for which a merge waits, if one does. This call never waits.
    fn merge_needs_bytes(&self) -> Option<u64> {
        None
    }
}

/// A readable state of a store. Reads are short and bounded.
pub trait StoreView: Send + Sync {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StoreError>;
    /// At most `limit` rows of `range`, starting at the end that `direction` names.
    fn scan(&self, range: &KeyRange, limit: usize, direction: Direction) -> Result<Vec<Row>, StoreError>;
    /// A forward scan that may end early, once its values exceed `bytes_max`. Only an empty result ends the range.
    fn scan_bytes(&self, range: &KeyRange, limit: usize, _bytes_max: usize) -> Result<Vec<Row>, StoreError> {
        self.scan(range, limit, Direction::Forward)
    }

    /// Like a forward scan without copies, if the view has these keys in memory. A value that it lacks there is `None`.
    fn borrow_rows(&self, _range: &KeyRange, _limit: usize) -> Option<Vec<RowRef<'_>>> {
        None
    }
}

/// A store failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("store {store}: {what}")]
pub struct StoreError {
    /// The store's name.
    pub store: String,
    /// The error message of the engine.
    pub what: String,
    /// The store is being opened again. Nothing is known to be damaged, and a retry may succeed in a moment.
    pub is_closed: bool,
}

impl StoreError {
    /// An error after which the contents of the store may be damaged.
    pub fn new(store: &str, what: impl Into<String>) -> StoreError {
        StoreError { store: store.to_owned(), what: what.into(), is_closed: false }
    }

    /// An error while the store is being opened again.
    pub fn closed(store: &str, what: impl Into<String>) -> StoreError {
        StoreError { is_closed: true, ..StoreError::new(store, what) }
    }
}
