//! Tests the hub with a log in memory.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use confman_core::base::{LogIndex, Monotonic, WallTime};
use confman_core::host::fake::{self, FakeHost};
use confman_core::host::{BoxFuture, Rng, StoreError};
use confman_core::model::{KeyState, Tombstone};
use futures_util::FutureExt;
use futures_util::future::join_all;
use proptest::test_runner::Config as ProptestConfig;
use rand::{RngExt, SeedableRng};
use tokio::sync::watch;

use super::{Hub, Since, Source, Watcher, *};
use crate::keys::{Changed, ChangedPage, KeyChange};

/// The number of revisions in one read. It is low, so that there are many reads.
const PAGE: usize = 7;

/// The changes of each index, in term 1. Other indexes changed nothing.
struct Log {
    changes: Mutex<BTreeMap<u64, Vec<&'static str>>>,
    applied: watch::Sender<u64>,
    floor: Mutex<u64>,
    reads: Mutex<usize>,
}

impl Log {
    fn new() -> Arc<Log> {
        let (changes, floor, reads) = (Mutex::default(), Mutex::default(), Mutex::default());
        Arc::new(Log { changes, applied: watch::Sender::new(0), floor, reads })
    }

    /// Adds an index with these changes, each as `namespace/key`.
    fn write(&self, names: &[&'static str]) -> u64 {
        let index = *self.applied.borrow() + 1;
        if !names.is_empty() {
            self.changes.lock().unwrap().insert(index, names.to_vec());
        }
        self.applied.send_replace(index);
        index
    }

    /// Adds this many revisions that change `a/x`.
    fn write_many(&self, revisions: usize) {
        for _ in 0..revisions {
            self.write(&["a/x"]);
        }
    }

    fn reads(&self) -> usize {
        std::mem::take(&mut self.reads.lock().unwrap())
    }

    /// What a watcher from `from` must get.
    fn expected(&self, from: u64, filter: &Filter) -> Vec<String> {
        let changes = self.changes.lock().unwrap();
        let expected = |(index, names): (&u64, &Vec<&'static str>)| {
            let matches = |name: &&&str| split(name, |namespace, key| filter.matches(namespace, key));
            let names: Vec<&str> = names.iter().filter(matches).copied().collect();
            (!names.is_empty()).then(|| format!("{index} {}", names.join(",")))
        };
        changes.range(from + 1..).filter_map(expected).collect()
    }
}

fn split<T>(name: &str, of: impl Fn(&Namespace, &Key) -> T) -> T {
    let (namespace, key) = name.split_once('/').unwrap();
    of(&Namespace::parse(namespace).unwrap(), &Key::parse(key).unwrap())
}

impl Source for Log {
    fn changed_since(
        &self,
        after: LogIndex,
        wanted: &dyn Fn(&Namespace, &Key) -> bool,
        _: usize,
    ) -> Result<Since, StoreError> {
        *self.reads.lock().unwrap() += 1;
        let (applied, floor) = (*self.applied.borrow(), *self.floor.lock().unwrap());
        if after.0 < floor {
            return Ok(Since::Compacted { oldest: LogId::new(1, floor), current: LogId::new(1, applied) });
        }
        let (mut revisions, mut upto, mut passed) = (Vec::new(), applied, 0);
        for (index, names) in self.changes.lock().unwrap().range(after.0 + 1..) {
            let revision = LogId::new(1, *index);
            let change = |name: &&str| {
                split(name, |namespace, key| {
                    let (namespace, key, deleted_by) = (namespace.clone(), key.clone(), "ann".to_owned());
                    let gone = Tombstone { namespace, key, revision, deleted_at: WallTime(0), deleted_by };
                    KeyChange { n: 0, before: None, after: KeyState::Deleted(gone) }
                })
            };
            let is_wanted = |name: &&&str| split(name, wanted);
            let changes: Vec<_> = names.iter().filter(is_wanted).map(change).collect();
            if !changes.is_empty() {
                revisions.push(Changed { revision, changes });
            }
            passed += 1;
            if passed == PAGE {
                upto = *index;
                break;
            }
        }
        Ok(Since::Changed(ChangedPage { revisions, upto: LogId::new(1, upto) }))
    }

    fn before_last(&self, entries: u64) -> Result<LogId, StoreError> {
        Ok(LogId::new(1, self.applied.borrow().saturating_sub(entries)))
    }

    fn wait_applied(&self, index: LogIndex) -> BoxFuture<'static, bool> {
        let mut applied = self.applied.subscribe();
        Box::pin(async move { applied.wait_for(|applied| *applied >= index.0).await.is_ok() })
    }
}

fn encode(change: &KeyChange) -> Vec<u8> {
    let (namespace, key) = change.name();
    format!("{namespace}/{key}").into_bytes()
}

fn hub(log: &Arc<Log>) -> (FakeHost, Hub) {
    let host = fake::host();
    let hub = Hub::new(&host.host, log.clone(), encode);
    (host, hub)
}

fn filter(namespace: &str, prefix: &str) -> Filter {
    let namespace = (!namespace.is_empty()).then(|| Namespace::parse(namespace).unwrap());
    Filter { lineage: None, namespace, prefix: prefix.to_owned(), grants: None }
}

fn watch_from(hub: &Hub, log: &Log, from: u64, filter: Filter) -> Watcher {
    let watcher = hub.watch(LogId::new(1, from), log.before_last(0).unwrap(), filter);
    watcher.now_or_never().expect("this log never waits").unwrap()
}

/// All revisions until there is none for a second.
async fn received(host: &FakeHost, watcher: &mut Watcher) -> Vec<String> {
    let mut revisions = Vec::new();
    while let Some(revision) = watcher.next(within(host, 1)).await.unwrap() {
        let events: Vec<u8> = revision.events(watcher.filter()).into_iter().flatten().collect();
        revisions.push(format!("{} {}", revision.id.index, String::from_utf8(events).unwrap()));
    }
    revisions
}

fn within(host: &FakeHost, seconds: u64) -> Monotonic {
    host.host.clock.now().after(Duration::from_secs(seconds))
}

#[tokio::test(start_paused = true)]
async fn each_watcher_gets_its_changes_once_and_in_order_from_any_position() {
    const NAMES: [&str; 6] = ["a/x", "a/y", "b/x", "b/xy", "c/z", "d/x"];
    // A quarter of the cases of a property test: `make check` runs fewer.
    for seed in 0..u64::from(ProptestConfig::default().cases / 4) {
        let mut rng = Rng::seed_from_u64(seed);
        let log = Log::new();
        let (host, hub) = hub(&log);
        let mut watchers: Vec<(u64, Watcher, Vec<String>)> = Vec::new();
        for _ in 0..rng.random_range(1..40) {
            // Some changes come long before the watchers, some while they watch, and some in bursts that are too fast
            // for them.
            for _ in 0..rng.random_range(0..if seed % 4 == 0 { 100 } else { 9 }) {
                let names: Vec<&str> = NAMES.into_iter().filter(|_| rng.random_bool(0.2)).collect();
                log.write(&names);
            }
            let applied = *log.applied.borrow();
            if watchers.len() < 12 {
                let wanted =
                    filter(["", "a", "b", "c", "e"][rng.random_range(0..5)], ["", "x"][rng.random_range(0..2)]);
                let from = rng.random_range(0..=applied);
                watchers.push((from, watch_from(&hub, &log, from, wanted), Vec::new()));
            }
            for (_, watcher, revisions) in &mut watchers {
                match rng.random_range(0..4) {
                    0 => revisions.extend(received(&host, watcher).await),
                    // The watcher continues on another node.
                    1 => {
                        let at = watcher.position();
                        *watcher = watch_from(&hub, &log, at.index.0, watcher.filter().clone());
                    }
                    _ => {}
                }
            }
        }
        for (from, watcher, revisions) in &mut watchers {
            revisions.extend(received(&host, watcher).await);
            assert_eq!(
                *revisions,
                log.expected(*from, watcher.filter()),
                "seed {seed}, from {from}, {:?}",
                watcher.filter()
            );
            assert_eq!(watcher.position().index.0, *log.applied.borrow(), "seed {seed}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_watcher_without_matches_advances_and_reads_the_store_once() {
    let log = Log::new();
    log.write_many(5000);
    let (host, hub) = hub(&log);
    let mut sparse = watch_from(&hub, &log, 0, filter("b", ""));
    // A poll without waiting advances too.
    assert!(sparse.next(within(&host, 0)).await.unwrap().is_none());
    let first = sparse.position();
    assert!(first > LogId::new(1, 0));
    assert!(sparse.next(within(&host, 0)).await.unwrap().is_none());
    assert!(sparse.position() > first);
    assert!(sparse.next(within(&host, 60)).await.unwrap().is_none());
    assert_eq!(sparse.position(), LogId::new(1, 5000));
    log.reads();
    // Changes that do not match cause no read, but advance the position.
    log.write(&["a/x"]);
    assert!(sparse.next(within(&host, 60)).await.unwrap().is_none());
    assert_eq!((sparse.position(), log.reads()), (LogId::new(1, 5001), 1), "the hub's own read");
    log.write(&["b/x"]);
    assert_eq!(received(&host, &mut sparse).await, ["5002 b/x"]);
}

#[tokio::test(start_paused = true)]
async fn a_watcher_of_a_quiet_namespace_needs_no_history() {
    let log = Log::new();
    let (host, hub) = hub(&log);
    let (mut quiet, mut slow) =
        (watch_from(&hub, &log, 0, filter("b", "")), watch_from(&hub, &log, 0, filter("c", "")));
    log.write(&["a/x", "c/x"]);
    // More than the hub keeps in memory.
    log.write_many(5000);
    host.host.sleep(Duration::from_secs(1)).await;
    assert_eq!(received(&host, &mut slow).await, ["1 c/x"]);
    *log.floor.lock().unwrap() = 5000;
    log.write(&["b/x"]);
    host.host.sleep(Duration::from_secs(1)).await;
    assert_eq!(received(&host, &mut quiet).await, ["5002 b/x"]);
}

#[tokio::test(start_paused = true)]
async fn a_watch_returns_existing_changes_without_waiting() {
    let log = Log::new();
    let (host, hub) = hub(&log);
    let _first = watch_from(&hub, &log, 0, filter("", ""));
    for index in 1..50 {
        log.write(&["a/x"]);
        let mut poll = watch_from(&hub, &log, index - 1, filter("", ""));
        let found = poll.next(within(&host, 0)).await.unwrap().expect("it exists already");
        assert_eq!((found.id, poll.position()), (LogId::new(1, index), LogId::new(1, index)));
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_watcher_uses_the_memory_only_if_the_hub_has_read_all_changes() {
    let log = Log::new();
    let (host, hub) = hub(&log);
    let mut first = watch_from(&hub, &log, 0, filter("", ""));
    log.write(&["a/x"]);
    assert_eq!(received(&host, &mut first).await, ["1 a/x"]);

    log.write(&["a/x"]);
    let second = watch_from(&hub, &log, 0, filter("", ""));
    assert!(second.starts_in_store(), "the entry may have become a secret");

    assert_eq!(received(&host, &mut first).await, ["2 a/x"]);
    assert!(!second.starts_in_store());
}

#[tokio::test(start_paused = true)]
async fn all_old_positions_catch_up_though_some_watchers_leave() {
    let log = Log::new();
    // The hub has only the last 1024 in memory, so a watcher from an older position has to catch up.
    log.write_many(1100);
    let (host, hub) = hub(&log);
    let live = async {
        let mut live = watch_from(&hub, &log, 1100, filter("", ""));
        log.write(&["a/live"]);
        live.next(within(&host, 1)).await.unwrap().expect("it is not delayed").id
    };
    let late = (0..40).map(|number| {
        let (host, hub, log) = (&host, &hub, &log);
        async move {
            let mut watcher = watch_from(hub, log, number, filter("a", "x"));
            if number % 3 == 0 {
                // The client leaves in the middle of the read.
                let _ = futures_util::poll!(std::pin::pin!(watcher.next(within(host, 9))));
                return true;
            }
            received(host, &mut watcher).await.len() as u64 == 1100 - number
        }
    });
    let (id, all) = futures_util::future::join(live, join_all(late)).await;
    assert_eq!(id, LogId::new(1, 1101));
    assert!(all.into_iter().all(|arrived| arrived));
}

#[tokio::test(start_paused = true)]
async fn a_watcher_before_the_history_floor_ends_and_others_continue() {
    let log = Log::new();
    log.write_many(9000);
    let (host, hub) = hub(&log);
    let mut late = watch_from(&hub, &log, 10, filter("", ""));
    let mut early = watch_from(&hub, &log, 8999, filter("", ""));
    assert!(late.next(within(&host, 1)).await.unwrap().is_some());
    *log.floor.lock().unwrap() = 8000;
    let ended = loop {
        if let Err(ended) = late.next(within(&host, 1)).await {
            break ended;
        }
    };
    assert_eq!(ended, Ended::Compacted { oldest: LogId::new(1, 8000), current: LogId::new(1, 9000) });
    assert_eq!(received(&host, &mut early).await, ["9000 a/x"]);
    // The floor also passes watchers that read new changes: an installed snapshot has less history.
    *log.floor.lock().unwrap() = 9500;
    log.applied.send_replace(9500);
    assert!(early.next(within(&host, 1)).await.is_err());
    let mut newest = watch_from(&hub, &log, 9500, filter("", ""));
    log.write(&["a/y"]);
    assert_eq!(received(&host, &mut newest).await, ["9501 a/y"]);
}

#[tokio::test(start_paused = true)]
async fn all_watches_end_at_once_when_the_node_stops() {
    let log = Log::new();
    let (host, hub) = hub(&log);
    let mut watchers = [filter("", ""), filter("a", "")].map(|filter| watch_from(&hub, &log, 0, filter));
    let begun = host.host.clock.now();
    let ended = join_all(watchers.iter_mut().map(|watcher| watcher.next(within(&host, 60))));
    let (ended, ()) = futures_util::future::join(ended, async { hub.end() }).await;
    assert!(ended.into_iter().all(|ended| ended.err() == Some(Ended::Stopped)));
    assert_eq!(host.host.clock.now(), begun);
}

#[tokio::test(start_paused = true)]
async fn nothing_is_read_without_watchers() {
    let log = Log::new();
    let (host, hub) = hub(&log);
    log.write(&["a/x"]);
    host.host.sleep(Duration::from_secs(1)).await;
    assert_eq!(log.reads(), 0);
    drop(watch_from(&hub, &log, 1, filter("a", "")));
    log.write(&["a/x"]);
    host.host.sleep(Duration::from_secs(1)).await;
    assert!(log.reads() > 0, "a watcher may come back soon");
    host.host.sleep(Duration::from_secs(100)).await;
    for _ in 0..9 {
        log.write(&["a/x"]);
        host.host.sleep(Duration::from_secs(1)).await;
    }
    assert_eq!(log.reads(), 0);
    let mut back = watch_from(&hub, &log, 2, filter("a", ""));
    assert_eq!(received(&host, &mut back).await.len(), 9);
}

#[tokio::test(start_paused = true)]
async fn slow_clients_do_not_delay_new_changes_for_others() {
    let log = Log::new();
    let host = fake::host();
    // An event has either four megabytes or a few letters.
    let hub = Hub::new(&host.host, log.clone(), |change| match change.name().1.as_str() {
        "large" => vec![b'x'; 4 << 20],
        _ => encode(change),
    });
    let (mut slow, mut live) =
        (watch_from(&hub, &log, 0, filter("", "")), watch_from(&hub, &log, 0, filter("a", "small")));
    let mut held = Vec::new();
    for _ in 0..33 {
        log.write(&["b/large"]);
        held.push(slow.next(within(&host, 1)).await.unwrap().expect("it is new"));
    }
    // The budget for new changes is used up, so each watcher reads for itself.
    log.write(&["a/small"]);
    assert_eq!(received(&host, &mut live).await, ["34 a/small"]);
    assert_eq!(received(&host, &mut slow).await, ["34 a/small"]);
    drop(held);
    log.reads();
    log.write(&["a/small"]);
    assert_eq!(
        (received(&host, &mut live).await, received(&host, &mut slow).await),
        (vec!["35 a/small".to_owned()], vec!["35 a/small".to_owned()])
    );
    assert_eq!(log.reads(), 1, "one read for both");
}
