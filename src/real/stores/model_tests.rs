//! The store against a model, which is a map for each commit. Commits, views, tables and crashes happen in any order.
//!
//! The thread that writes tables works only when a step says so. So a list of steps has one interleaving, apart from the
//! merges of fjall.

use std::fs;
use std::path::Path;
use std::sync::mpsc;
use std::time::SystemTime;

use confman_core::host::{Batch, KeyRange, StoreView};
use proptest::collection::vec;
use proptest::prelude::*;
use tempfile::TempDir;

use super::engine::TABLE_BYTES;
use super::tests::{Rows, stores_in};
use super::*;

const NAME: &str = "main";

#[derive(Clone, Debug)]
enum Step {
    /// Keys with the lengths of their values. `None` removes a key.
    Commit(Vec<(Vec<u8>, Option<usize>)>),
    /// Keeps a view, instead of an older one.
    KeepView(usize),
    Scan(Vec<u8>, Vec<u8>, usize),
    /// The thread does all that it has been given.
    Work,
    Persist,
    Reopen,
    Crash,
    Remove,
}

fn step() -> impl Strategy<Value = Step> {
    // Few keys, of which some begin with others.
    let key = || vec(prop::sample::select(&[0, 1, 7, 255][..]), 1..4);
    let length = prop_oneof![4 => 0..20_usize, 2 => 0..2 * COPY_BYTES_MAX];
    prop_oneof![
        60 => vec((key(), prop::option::weighted(0.7, length)), 0..12).prop_map(Step::Commit),
        6 => (0..3_usize).prop_map(Step::KeepView),
        20 => (key(), key(), prop_oneof![0..5_usize, Just(usize::MAX)]).prop_map(|(from, to, limit)| Step::Scan(from, to, limit)),
        6 => Just(Step::Work),
        3 => Just(Step::Persist),
        1 => Just(Step::Reopen),
        2 => Just(Step::Crash),
        1 => Just(Step::Remove),
    ]
}

/// An open store, whose thread waits.
struct Process {
    /// The thread works while this is `None`.
    gate: Option<mpsc::Sender<()>>,
    /// What was committed since the thread has worked, in bytes.
    waiting: usize,
    views: BTreeMap<usize, (Arc<dyn StoreView>, Rows)>,
    store: Option<Arc<dyn Store>>,
    stores: FjallStores,
    dir: TempDir,
}

impl Process {
    async fn start(dir: TempDir) -> Process {
        let mut process =
            Process { gate: None, waiting: 0, views: BTreeMap::new(), store: None, stores: stores_in(dir.path()), dir };
        process.open().await;
        process
    }

    async fn open(&mut self) {
        self.store = Some(self.stores.open(NAME).await.unwrap());
        self.work().await;
    }

    fn close(&mut self) {
        (self.gate, self.store, self.views) = (None, None, BTreeMap::new());
    }

    /// Closes the store, before its folder is deleted.
    async fn end(mut self) {
        self.close();
        self.stores.in_turn(NAME, |_, _| Ok(())).await.unwrap();
    }

    fn store(&self) -> &dyn Store {
        self.store.as_deref().unwrap()
    }

    async fn work(&mut self) {
        self.gate = None;
        let (lane, (gate, opened)) = (self.stores.lane(NAME), mpsc::channel());
        lane.run(|| ()).await.unwrap();
        lane.submit(move || _ = opened.recv());
        (self.gate, self.waiting) = (Some(gate), 0);
    }

    /// What a crash at this moment leaves on the disk.
    fn copy(&self) -> TempDir {
        // A merge can change the files meanwhile.
        loop {
            let (before, copy) = (files(self.dir.path()), folder());
            let copied = before.iter().try_for_each(|(path, file)| {
                let to = copy.path().join(path.strip_prefix(self.dir.path()).unwrap());
                match file {
                    None => fs::create_dir(to),
                    // The journal has many megabytes of zeros, and nobody writes to it.
                    Some(_) if path.extension().is_some_and(|end| end == "jnl") => fs::hard_link(path, to),
                    Some(_) => fs::copy(path, to).map(drop),
                }
            });
            if before == files(self.dir.path()) {
                copied.unwrap();
                return copy;
            }
        }
    }
}

/// In memory, if possible: a case has hundreds of syncs, and its crashes do not need them.
fn folder() -> TempDir {
    TempDir::new_in("/dev/shm").or_else(|_| TempDir::new()).unwrap()
}

/// All that is in a folder. Files have their length and time.
fn files(folder: &Path) -> BTreeMap<PathBuf, Option<(u64, SystemTime)>> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(folder).unwrap().flatten() {
        let Ok(metadata) = entry.metadata() else { continue };
        found.insert(entry.path(), metadata.is_file().then(|| (metadata.len(), metadata.modified().unwrap())));
        found.extend(if metadata.is_dir() { files(&entry.path()) } else { BTreeMap::new() });
    }
    found
}

fn all_rows(view: &dyn StoreView) -> Rows {
    let all = KeyRange { start: Bytes::new(), end: Bytes::from_static(&[255; 4]) };
    view.scan(&all, usize::MAX, Direction::Forward).unwrap().into_iter().collect()
}

/// The keys with the beginnings of their values, which name their commits.
fn brief<'a>(rows: impl IntoIterator<Item = &'a Row>) -> Vec<(&'a [u8], &'a [u8], usize)> {
    rows.into_iter().map(|(key, value)| (&key[..], &value[..value.len().min(1)], value.len())).collect()
}

fn check(view: &dyn StoreView, rows: &Rows, range: &KeyRange, limit: usize) {
    for key in [&range.start, &range.end] {
        assert!(view.get(key).unwrap().as_ref() == rows.get(key), "the value of {key:?}");
    }
    let within = rows.clone().into_iter().filter(|(key, _)| range.start <= key && *key < range.end);
    let mut within = Vec::from_iter(within);
    for direction in [Direction::Forward, Direction::Backward] {
        let (found, expected) = (view.scan(range, limit, direction).unwrap(), &within[..limit.min(within.len())]);
        assert!(found == expected, "{direction:?}: {:?} instead of {:?}", brief(&found), brief(expected));
        within.reverse();
    }
}

async fn run(steps: Vec<Step>) {
    let mut process = Process::start(folder()).await;
    // The states to which a crash may lead: from the last one that was persisted to the current one.
    let mut states = vec![Rows::new()];
    for (number, step) in steps.into_iter().enumerate() {
        let mut rows = states[states.len() - 1].clone();
        match step {
            Step::Commit(changes) => {
                // With more, the commit may wait for the thread.
                if process.waiting >= TABLE_BYTES {
                    process.work().await;
                }
                let mut batch = Batch::default();
                for (key, length) in changes {
                    let (key, value) = (Bytes::from(key), length.map(|length| Bytes::from(vec![number as u8; length])));
                    process.waiting += 64 + length.unwrap_or(0);
                    rows.remove(&key);
                    rows.extend(value.clone().map(|value| (key.clone(), value)));
                    batch.puts_and_removals.push((key, value));
                }
                process.store().commit(batch).unwrap();
                states.push(rows);
            }
            Step::KeepView(slot) => drop(process.views.insert(slot, (process.store().view(), rows))),
            Step::Scan(start, end, limit) => {
                let range = KeyRange { start: start.into(), end: end.into() };
                check(&*process.store().view(), &rows, &range, limit);
                process.views.values().for_each(|(view, rows)| check(&**view, rows, &range, limit));
            }
            Step::Work => process.work().await,
            Step::Persist => {
                process.gate = None;
                process.store().persist().unwrap();
                process.work().await;
                states = vec![rows];
            }
            Step::Reopen => {
                process.close();
                process.open().await;
                assert!(all_rows(&*process.store().view()) == rows, "a store that is closed keeps all commits");
            }
            Step::Crash => {
                let copy = process.copy();
                process.end().await;
                process = Process::start(copy).await;
                rows = all_rows(&*process.store().view());
                assert!(states.contains(&rows), "a crash loses only the last commits since `persist`");
                states = vec![rows];
            }
            Step::Remove => {
                process.close();
                process.stores.remove(NAME).await.unwrap();
                process.open().await;
                states = vec![Rows::new()];
            }
        }
    }
    assert!(all_rows(&*process.store().view()) == states[states.len() - 1]);
    process.end().await;
}

proptest! {
    // Each case opens some stores.
    #![proptest_config(ProptestConfig::with_cases(ProptestConfig::default().cases / 4))]

    #[test]
    fn views_and_crashes_show_the_states_of_the_model(steps in vec(step(), 0..200)) {
        tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(run(steps));
    }
}
