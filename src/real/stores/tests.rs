//! What `engine` relies on in fjall. Tables are small in unit tests. `tests/host_contract.rs` tests the traits.

use std::fs;
use std::path::Path;
use std::time::Duration;

use confman_core::host::{Batch, KeyRange, Rng, StoreView};
use rand::{RngExt, SeedableRng};

use super::*;
use crate::ProcessLifeline;
use crate::priority::Priority;

pub(super) type Rows = BTreeMap<Bytes, Bytes>;

pub(super) fn stores_in(dir: &Path) -> FjallStores {
    let pool = Pool::start("store", 1, Priority::Normal, Arc::new(ProcessLifeline::exiting())).unwrap();
    FjallStores::new(Arc::new(DataDir::open(dir).unwrap()), &pool)
}

fn put(key: &'static str, value: impl Into<Bytes>) -> Batch {
    Batch { puts_and_removals: vec![(key.into(), Some(value.into()))] }
}

fn assert_rows(view: &dyn StoreView, rows: &Rows) {
    let all = KeyRange { start: Bytes::new(), end: Bytes::from_static(&[0xFF]) };
    assert!(view.scan(&all, usize::MAX, Direction::Forward).unwrap().into_iter().eq(rows.clone()));
    assert!(view.scan(&all, 7, Direction::Backward).unwrap().into_iter().eq(rows.clone().into_iter().rev().take(7)));
    for key in 0..=u8::MAX {
        assert_eq!(view.get(&[key]).unwrap().as_ref(), rows.get(&[key][..]));
    }
}

#[tokio::test]
async fn views_keep_their_rows_while_tables_are_written_and_merged() {
    let temp = tempfile::tempdir().unwrap();
    let (stores, mut rng, mut rows) = (stores_in(temp.path()), Rng::seed_from_u64(1), Rows::new());
    // After this, fjall begins with sequence number 0.
    drop(stores.open("main").await.unwrap());
    for _ in 0..3 {
        let store = stores.open("main").await.unwrap();
        let mut views = Vec::new();
        for number in 0..240 {
            views.extend((number % 40 == 0).then(|| (store.view(), rows.clone())));
            let mut batch = Batch::default();
            for _ in 0..8 {
                let key = Bytes::from(vec![rng.random_range(0..250)]);
                let value = rng.random_bool(0.8).then(|| Bytes::from(vec![number; rng.random_range(0..2_000)]));
                rows.remove(&key);
                rows.extend(value.clone().map(|value| (key.clone(), value)));
                batch.puts_and_removals.push((key, value));
            }
            store.commit(batch).unwrap();
        }
        views.iter().for_each(|(view, rows)| assert_rows(&**view, rows));
    }
}

#[tokio::test]
async fn a_view_of_the_empty_store_does_not_end_the_views_after_it() {
    let temp = tempfile::tempdir().unwrap();
    let stores = stores_in(temp.path());
    // After this, fjall begins with sequence number 0.
    drop(stores.open("main").await.unwrap());
    let store = stores.open("main").await.unwrap();
    let (empty, mut views) = (store.view(), Vec::new());
    for number in 0..40 {
        store.commit(put("k", vec![number])).unwrap();
        store.persist().unwrap();
        views.push((store.view(), Rows::from([("k".into(), vec![number].into())])));
        // Each view is the oldest one for a time.
        views.drain(..views.len().saturating_sub(4));
        views.iter().for_each(|(view, rows)| assert_rows(&**view, rows));
    }
    assert_rows(&*empty, &Rows::new());
}

#[tokio::test]
async fn a_commit_at_once_does_not_wait_for_a_slow_table() {
    let temp = tempfile::tempdir().unwrap();
    let stores = stores_in(temp.path());
    let store = stores.open("main").await.unwrap();
    let (_resume, paused) = std::sync::mpsc::channel::<()>();
    stores.lane("main").submit(move || _ = paused.recv());
    // The first commit begins a table, and the second one fills the memory.
    for key in ["a", "b"] {
        assert!(store.commits_at_once());
        store.commit(put(key, vec![1; super::engine::TABLE_BYTES])).unwrap();
    }
    assert!(!store.commits_at_once());
}

#[tokio::test]
async fn commits_wait_for_a_slow_table_and_then_continue() {
    let temp = tempfile::tempdir().unwrap();
    let stores = stores_in(temp.path());
    let store = stores.open("main").await.unwrap();
    let (resume, paused) = std::sync::mpsc::channel::<()>();
    stores.lane("main").submit(move || _ = paused.recv());
    let (committed, commits) = std::sync::mpsc::channel();
    // Each commit fills a table.
    std::thread::spawn(move || (0..3).try_for_each(|_| committed.send(store.commit(put("k", vec![0; 100_000])))));
    let next = |millis| commits.recv_timeout(Duration::from_millis(millis)).ok();
    assert_eq!([next(30_000), next(30_000), next(50)], [Some(Ok(())), Some(Ok(())), None]);
    drop(resume);
    assert_eq!(next(30_000), Some(Ok(())));
}

#[tokio::test]
async fn persist_writes_the_rows_in_memory_and_merged_tables_are_deleted() {
    let temp = tempfile::tempdir().unwrap();
    let stores = stores_in(temp.path());
    let store = stores.open("main").await.unwrap();
    let tables = || fs::read_dir(temp.path().join("stores/main/engine/keyspaces/1/tables")).unwrap().count();
    let engine = lock(&stores.registry).open["main"].upgrade().unwrap();
    // One merge, but not two.
    for number in 1..=18 {
        store.commit(put("k", "v")).unwrap();
        store.persist().unwrap();
        assert!(number > 10 || tables() == number);
        engine.wait_for_merges();
    }
    assert!(tables() < 10, "{} tables", tables());
}

#[tokio::test]
async fn tables_shrink_together_or_alone_and_all_rows_stay() {
    // Beside a large current value, merging all new tables is not worthwhile.
    for current_bytes in [9, 1_000_000] {
        shrink_beside(current_bytes).await;
    }
}

async fn shrink_beside(current_bytes: u64) {
    let temp = tempfile::tempdir().unwrap();
    let (stores, mut rng, mut rows) = (stores_in(temp.path()), Rng::seed_from_u64(1), Rows::new());
    let store = stores.open("main").await.unwrap();
    let engine = lock(&stores.registry).open["main"].upgrade().unwrap();
    // The second table shrinks. It has a removal and a value that hide rows of the first, and rows that the third hides.
    for changes in [
        vec![(0, 9), (10, 9), (11, 9), (12, 9), (99, current_bytes)],
        vec![(10, 0), (11, 20), (13, 100_000), (14, 100_000)],
        vec![(1, 9), (13, 0), (14, 30)],
        vec![(2, 9)],
        vec![(3, 9)],
    ] {
        let mut batch = Batch::default();
        for (key, length) in changes {
            let value = (length > 0).then(|| Bytes::from_iter((0..length).map(|_| rng.random::<u8>())));
            let key = Bytes::from(vec![key]);
            rows.remove(&key);
            rows.extend(value.clone().map(|value| (key.clone(), value)));
            batch.puts_and_removals.push((key, value));
        }
        store.commit(batch).unwrap();
        store.persist().unwrap();
    }
    engine.shrink(0).unwrap();
    let tables = fs::read_dir(temp.path().join("stores/main/engine/keyspaces/1/tables")).unwrap();
    let bytes: u64 = tables.filter_map(|table| Some(table.ok()?.metadata().ok()?.len())).sum();
    assert!(bytes < current_bytes + 50_000, "{bytes}");
    assert_rows(&*store.view(), &rows);
    drop((store, engine));
    assert_rows(&*stores.open("main").await.unwrap().view(), &rows);
}

fn count_tables(dir: &Path) -> usize {
    fs::read_dir(dir.join("stores/main/engine/keyspaces/1/tables")).unwrap().count()
}

#[tokio::test]
async fn a_merge_waits_for_space_and_the_store_still_opens_at_its_limit() {
    let temp = tempfile::tempdir().unwrap();
    let stores = stores_in(temp.path());
    let store = stores.open("main").await.unwrap();
    store.set_reserve(u64::MAX / 2);
    let add_table = |store: &Arc<dyn Store>| store.commit(put("k", "v")).and_then(|()| store.persist());
    let added = (0..300).take_while(|_| add_table(&store).is_ok()).count();
    // The first table moves to the last level without a merge.
    assert!((tables::RUNS_MAX..=tables::RUNS_MAX + 1).contains(&added), "{added} tables");
    assert!(store.merge_needs_bytes().is_some_and(|bytes| bytes > u64::MAX / 32));
    drop(store);

    let store = stores.open("main").await.unwrap();
    assert_rows(&*store.view(), &Rows::from([("k".into(), "v".into())]));
    store.set_reserve(0);
    add_table(&store).unwrap();
    assert_eq!(store.merge_needs_bytes(), None);
}

#[tokio::test]
async fn attempts_that_free_nothing_write_no_table() {
    let temp = tempfile::tempdir().unwrap();
    let stores = stores_in(temp.path());
    let store = stores.open("main").await.unwrap();
    let engine = lock(&stores.registry).open["main"].upgrade().unwrap();
    store.commit(put("large", Bytes::from_iter(Rng::seed_from_u64(1).random_iter().take(200_000)))).unwrap();
    store.persist().unwrap();
    for _ in 0..3 {
        store.commit(put("k", "v")).unwrap();
        engine.shrink(0).unwrap();
    }
    let view = store.view();
    engine.wait_for_merges();
    store.commit(put("large", "small")).unwrap();
    store.persist().unwrap();
    assert_eq!((store.shred(), count_tables(temp.path())), (Ok(false), 2));
    drop(view);
    assert_eq!((store.shred(), count_tables(temp.path())), (Ok(true), 1));
}

#[tokio::test]
async fn a_scan_by_bytes_ends_after_the_row_that_exceeds_them() {
    let temp = tempfile::tempdir().unwrap();
    let store = stores_in(temp.path()).open("main").await.unwrap();
    ["a", "b", "c"].into_iter().for_each(|key| store.commit(put(key, vec![1; 100])).unwrap());
    let all = KeyRange { start: "a".into(), end: "z".into() };
    for _ in 0..2 {
        assert_eq!([0, 150, 999].map(|bytes| store.view().scan_bytes(&all, 9, bytes).unwrap().len()), [1, 2, 3]);
        store.persist().unwrap();
    }
}

/// Earlier versions write to the journal of fjall, also if they are installed again. Fjall reads it at each start.
#[tokio::test]
async fn the_newest_row_counts_whether_it_is_in_the_journal_or_in_a_table() {
    let temp = tempfile::tempdir().unwrap();
    let stores = stores_in(temp.path());
    for _ in 0..2 {
        // Waits until the store is closed.
        stores.in_turn("main", |_, live| Ok(live.is_none())).await.unwrap().then_some(()).expect("it has no handle");
        let (database, keyspace) = folder::open_engine("main", &stores.folder("main").unwrap()).unwrap();
        ["a", "b", "c"].into_iter().for_each(|key| keyspace.insert(key, "journal").unwrap());
        drop((keyspace, database));

        let store = stores.open("main").await.unwrap();
        assert_rows(&*store.view(), &["a", "b", "c"].map(|key| (key.into(), "journal".into())).into());
        let mut batch = put("a", "table");
        batch.remove("b".into());
        store.commit(batch).unwrap();
        drop(store);
        let rows = [("a", "table"), ("c", "journal")].map(|(key, value)| (key.into(), value.into()));
        assert_rows(&*stores.open("main").await.unwrap().view(), &rows.into());
    }
}
