use std::sync::{Arc, Mutex, OnceLock};

use bytes::Bytes;
use confman_core::base::GroupId;
use confman_core::host::{Direction, KeyRange, Row, StoreError, StoreView};

use super::hash::row_hash;
use crate::keys::{Space, StateView, space_of};

/// A view that must be scanned once and forward. It adds up the hashes of its rows, and fails at the end if the sum is
/// not the expected state hash.
pub(super) struct CheckedView {
    group: GroupId,
    store: String,
    view: Arc<dyn StoreView>,
    expected: u128,
    /// Only one scan uses the lock: a view must be `Sync`.
    sum: Mutex<u128>,
    damage: Arc<OnceLock<String>>,
}

impl CheckedView {
    pub fn new(group: GroupId, view: &StateView, damage: Arc<OnceLock<String>>) -> CheckedView {
        let (store, expected) = (view.store_name().to_owned(), view.state_hash());
        CheckedView { group, store, view: view.stored(), expected, sum: Mutex::new(0), damage }
    }

    fn count(&self, is_end: bool, rows: Vec<Row>) -> Result<Vec<Row>, StoreError> {
        let mut sum = self.sum.lock().expect("nothing panics while it holds this lock");
        for (key, value) in &rows {
            if space_of(self.group, key) != Some(Space::Meta) {
                *sum = sum.wrapping_add(row_hash(key, value));
            }
        }
        if is_end && *sum != self.expected {
            let what = format!("the state hash of its rows is {:032x}, but should be {:032x}", *sum, self.expected);
            let what = self.damage.get_or_init(|| what).clone();
            return Err(StoreError::new(&self.store, what));
        }
        Ok(rows)
    }
}

impl StoreView for CheckedView {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StoreError> {
        self.view.get(key)
    }

    fn scan(&self, range: &KeyRange, limit: usize, direction: Direction) -> Result<Vec<Row>, StoreError> {
        let rows = self.view.scan(range, limit, direction)?;
        self.count(rows.len() < limit, rows)
    }

    fn scan_bytes(&self, range: &KeyRange, limit: usize, bytes_max: usize) -> Result<Vec<Row>, StoreError> {
        let rows = self.view.scan_bytes(range, limit, bytes_max)?;
        self.count(rows.is_empty(), rows)
    }
}
