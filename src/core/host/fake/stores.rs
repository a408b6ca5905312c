use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, Weak};

use bytes::Bytes;
use imbl::OrdMap;
use rand::RngExt;

use crate::host::{Batch, BoxFuture, Direction, KeyRange, Rng, Row, Store, StoreError, StoreView, Stores};

/// A copy shares all rows that do not change, so a commit costs the same however many rows there are.
type Rows = Arc<OrdMap<Bytes, Bytes>>;

/// Stores in memory.
#[derive(Default)]
pub struct FakeStores {
    stores: Mutex<BTreeMap<String, Arc<FakeStore>>>,
    refuse_open: Mutex<BTreeSet<String>>,
    /// The number of next commits that fail.
    failing: Arc<AtomicUsize>,
}

impl FakeStores {
    pub fn new() -> FakeStores {
        FakeStores::default()
    }

    /// Makes opening `name` fail until it is removed.
    pub fn break_store(&self, name: &str) {
        self.refuse_open.lock().expect("no panic under this lock").insert(name.to_owned());
    }

    /// Makes the next `count` commits fail, on any store.
    pub fn fail_commits(&self, count: usize) {
        self.failing.store(count, Ordering::Release);
    }

    /// Changes a row on the disk, also for existing views, like a hardware error.
    pub fn rot(&self, name: &str, key: Bytes, value: Option<Bytes>) {
        let store = self.stores.lock().expect("no panic under this lock")[name].clone();
        store.rot.lock().expect("no panic under this lock").insert(key, value);
    }

    /// The number of old states of a store that views still use.
    pub fn old_states(&self, name: &str) -> usize {
        let store = self.stores.lock().expect("no panic under this lock")[name].clone();
        let mut state = store.state.lock().expect("no panic under this lock");
        state.past.retain(|rows| rows.strong_count() > 0);
        state.past.len()
    }

    /// The stores after a power loss. Each keeps any prefix of its commits.
    pub fn power_loss(&self, rng: &mut Rng) -> Arc<FakeStores> {
        let after = FakeStores::new();
        *after.refuse_open.lock().expect("fresh") = self.refuse_open.lock().expect("no panics").clone();
        for (name, store) in self.stores.lock().expect("no panic under this lock").iter() {
            let commits = store.state.lock().expect("no panic under this lock").commits.clone();
            let kept = if rng.random_bool(0.3) { commits.len() } else { rng.random_range(0..=commits.len()) };
            after.insert(name, &commits[..kept]);
        }
        Arc::new(after)
    }

    /// Removes the last `count` commits of a store, like an engine that lost them.
    pub fn lose_commits(&self, name: &str, count: usize) {
        let commits = match self.stores.lock().expect("no panic under this lock").get(name) {
            Some(store) => store.state.lock().expect("no panic under this lock").commits.clone(),
            None => return,
        };
        self.insert(name, &commits[..commits.len().saturating_sub(count)]);
    }

    fn insert(&self, name: &str, commits: &[Batch]) -> Arc<FakeStore> {
        let mut state = State::default();
        commits.iter().for_each(|batch| state.commit(batch.clone()));
        let store =
            Arc::new(FakeStore { state: Mutex::new(state), rot: Rot::default(), failing: self.failing.clone() });
        self.stores.lock().expect("no panic under this lock").insert(name.to_owned(), store.clone());
        store
    }
}

impl Stores for FakeStores {
    fn open(&self, name: &str) -> BoxFuture<'static, Result<Arc<dyn Store>, StoreError>> {
        let opened: Result<Arc<dyn Store>, StoreError> =
            if self.refuse_open.lock().expect("no panic under this lock").contains(name) {
                Err(StoreError::new(name, "does not open"))
            } else {
                let existing = self.stores.lock().expect("no panic under this lock").get(name).cloned();
                Ok(existing.unwrap_or_else(|| self.insert(name, &[])))
            };
        Box::pin(std::future::ready(opened))
    }

    fn remove(&self, name: &str) -> BoxFuture<'static, Result<(), StoreError>> {
        self.stores.lock().expect("no panic under this lock").remove(name);
        self.refuse_open.lock().expect("no panic under this lock").remove(name);
        Box::pin(std::future::ready(Ok(())))
    }

    fn list(&self) -> BoxFuture<'static, Result<Vec<String>, StoreError>> {
        let mut names: BTreeSet<String> = self.stores.lock().expect("no panics").keys().cloned().collect();
        names.extend(self.refuse_open.lock().expect("no panic under this lock").iter().cloned());
        Box::pin(std::future::ready(Ok(names.into_iter().collect())))
    }
}

struct FakeStore {
    state: Mutex<State>,
    rot: Rot,
    failing: Arc<AtomicUsize>,
}

/// Rows that have changed since they were written.
type Rot = Arc<Mutex<BTreeMap<Bytes, Option<Bytes>>>>;

#[derive(Default)]
struct State {
    rows: Rows,
    /// All batches since the store was created, so that a power loss can keep a prefix.
    commits: Vec<Batch>,
    past: Vec<Weak<OrdMap<Bytes, Bytes>>>,
}

impl State {
    fn commit(&mut self, batch: Batch) {
        // If no view uses the old state, it is changed in place, and this reference is dead.
        self.past.push(Arc::downgrade(&self.rows));
        let rows = Arc::make_mut(&mut self.rows);
        for (key, value) in &batch.puts_and_removals {
            match value {
                Some(value) => rows.insert(key.clone(), value.clone()),
                None => rows.remove(key),
            };
        }
        self.commits.push(batch);
    }
}

impl Store for FakeStore {
    fn view(&self) -> Arc<dyn StoreView> {
        let rows = self.state.lock().expect("no panic under this lock").rows.clone();
        Arc::new(FakeView { rows, rot: self.rot.clone() })
    }

    fn commit(&self, batch: Batch) -> Result<(), StoreError> {
        if self.failing.try_update(Ordering::AcqRel, Ordering::Acquire, |left| left.checked_sub(1)).is_ok() {
            return Err(StoreError::new("fake", "injected: the commit failed"));
        }
        self.state.lock().expect("no panic under this lock").commit(batch);
        Ok(())
    }

    fn persist(&self) -> Result<(), StoreError> {
        Ok(())
    }
}

struct FakeView {
    rows: Rows,
    rot: Rot,
}

impl FakeView {
    fn rows(&self) -> Rows {
        let rot = self.rot.lock().expect("no panic under this lock");
        let mut rows = self.rows.clone();
        if !rot.is_empty() {
            let rows = Arc::make_mut(&mut rows);
            for (key, value) in rot.iter() {
                match value {
                    Some(value) => rows.insert(key.clone(), value.clone()),
                    None => rows.remove(key),
                };
            }
        }
        rows
    }
}

impl StoreView for FakeView {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StoreError> {
        Ok(self.rows().get(key).cloned())
    }

    fn scan(&self, range: &KeyRange, limit: usize, direction: Direction) -> Result<Vec<Row>, StoreError> {
        if range.start >= range.end {
            return Ok(Vec::new());
        }
        let rows = self.rows();
        let rows = rows.range::<_, Bytes>((Bound::Included(&range.start), Bound::Excluded(&range.end)));
        let row = |(key, value): (&Bytes, &Bytes)| (key.clone(), value.clone());
        Ok(match direction {
            Direction::Forward => rows.take(limit).map(row).collect(),
            Direction::Backward => rows.rev().take(limit).map(row).collect(),
        })
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    fn put(key: &'static str, value: &'static str) -> Batch {
        let mut batch = Batch::default();
        batch.put(Bytes::from_static(key.as_bytes()), Bytes::from_static(value.as_bytes()));
        batch
    }

    #[tokio::test]
    async fn a_view_does_not_change_and_a_power_loss_keeps_a_prefix() {
        let stores = FakeStores::new();
        let store = stores.open("a").await.unwrap();
        store.commit(put("k", "1")).unwrap();
        let view = store.view();
        store.commit(put("k", "2")).unwrap();
        assert_eq!(view.get(b"k").unwrap().unwrap(), "1");
        assert_eq!(store.view().get(b"k").unwrap().unwrap(), "2");
        let mut seen = BTreeSet::new();
        for seed in 0..50 {
            let after = stores.power_loss(&mut Rng::seed_from_u64(seed)).open("a").await.unwrap();
            seen.insert(after.view().get(b"k").unwrap());
        }
        assert_eq!(seen, BTreeSet::from([None, Some("1".into()), Some("2".into())]));
    }

    #[tokio::test]
    async fn a_scan_honours_range_limit_and_direction() {
        let store = FakeStores::new().open("a").await.unwrap();
        for key in ["a", "b", "c", "d"] {
            store.commit(put(key, "")).unwrap();
        }
        let range = KeyRange { start: "b".into(), end: "d".into() };
        let keys = |rows: Vec<Row>| rows.into_iter().map(|(key, _)| key).collect::<Vec<_>>();
        assert_eq!(keys(store.view().scan(&range, 9, Direction::Forward).unwrap()), ["b", "c"]);
        assert_eq!(keys(store.view().scan(&range, 1, Direction::Backward).unwrap()), ["c"]);
    }
}
