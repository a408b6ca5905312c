use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;

use crate::host::{Direction, KeyRange, Row, StoreError, StoreView};

/// What was read from a [`CountingView`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reads {
    /// The calls of `get` and `scan`.
    pub searches: usize,
    pub rows: usize,
    pub bytes: usize,
}

/// A view that counts its reads, for tests of what an operation costs.
pub struct CountingView {
    view: Arc<dyn StoreView>,
    searches: AtomicUsize,
    rows: AtomicUsize,
    bytes: AtomicUsize,
}

impl CountingView {
    pub fn new(view: Arc<dyn StoreView>) -> Arc<CountingView> {
        Arc::new(CountingView { view, searches: 0.into(), rows: 0.into(), bytes: 0.into() })
    }

    /// The reads since the last call.
    pub fn take(&self) -> Reads {
        let take = |counter: &AtomicUsize| counter.swap(0, Ordering::Relaxed);
        Reads { searches: take(&self.searches), rows: take(&self.rows), bytes: take(&self.bytes) }
    }

    fn count<'a>(&self, values: impl Iterator<Item = &'a Bytes>) {
        self.searches.fetch_add(1, Ordering::Relaxed);
        for value in values {
            self.rows.fetch_add(1, Ordering::Relaxed);
            self.bytes.fetch_add(value.len(), Ordering::Relaxed);
        }
    }
}

impl StoreView for CountingView {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StoreError> {
        self.view.get(key).inspect(|value| self.count(value.iter()))
    }

    fn scan(&self, range: &KeyRange, limit: usize, direction: Direction) -> Result<Vec<Row>, StoreError> {
        self.view.scan(range, limit, direction).inspect(|rows| self.count(rows.iter().map(|(_, value)| value)))
    }
}
