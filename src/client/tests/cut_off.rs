//! Reads, starts and watches with nodes that are stale, silent or slow.

use std::sync::atomic::Ordering;

use futures_util::future::join;
use sha2::{Digest, Sha256};
use tokio::time::{Instant, sleep, timeout};

use super::links::{Links, MemoryFile, Node, current, cut_off, silent};
use super::*;

type Values = BTreeMap<String, String>;

const SECOND: Duration = Duration::from_secs(1);
const MINUTE_MS: Option<u64> = Some(60_000);

fn slow(index: u64, response_ms: u64) -> Node {
    Node { response_ms, ..current(index) }
}

/// Each case with polls, and behind a proxy that allows only GET.
fn on_both<T: Copy>(cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = (bool, T)> {
    cases.into_iter().flat_map(|case| [(true, case), (false, case)])
}

/// Starts a live view in a new process, which ends at once.
async fn start(links: &Links, cache: &Arc<MemoryFile>, nodes: &[Node]) -> String {
    links.set(nodes);
    let (view, _updates) = links.client().live::<Values>("n").with_cache(cache.clone()).start().await.unwrap();
    format!("{} {}", if view.is_current() { "current" } else { "old" }, view.get()["k"])
}

#[tokio::test(start_paused = true)]
async fn a_read_prefers_a_current_node_however_slow() {
    for bad in [cut_off(1, None), cut_off(1, MINUTE_MS), silent()] {
        for response_ms in [0, 3000] {
            let (client, began) = (Links::to(&[bad, bad, slow(2, response_ms)]).client(), Instant::now());
            assert_eq!((read(&client).await.as_str(), client.take_staleness()), ("2", None));
            assert!(began.elapsed() < Duration::from_millis(response_ms + 1600), "{:?}", began.elapsed());
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_client_leaves_a_node_that_becomes_stale() {
    for consistency in [Consistency::Eventual, Consistency::Session] {
        let links = Links::to(&[current(1); 2]);
        let client = links.client_with(links.config().with_consistency(consistency));
        assert_eq!((read(&client).await.as_str(), links.requests.load(Ordering::Relaxed)), ("1", 1));
        links.set(&[cut_off(1, MINUTE_MS), current(2)]);
        assert_eq!((read(&client).await.as_str(), client.take_staleness()), ("2", None));
    }
}

#[tokio::test(start_paused = true)]
async fn without_a_current_node_a_read_takes_the_newest_data_and_says_so() {
    for age in [None, MINUTE_MS] {
        let links = Links::to(&[cut_off(1, age), cut_off(3, age), silent(), cut_off(2, age)]);
        let client = links.client();
        // The second read does not search again.
        for limit in [5 * SECOND, SECOND / 10] {
            assert_eq!(timeout(limit, read(&client)).await.unwrap(), "3");
            let staleness = client.take_staleness().unwrap();
            assert_eq!((staleness.node.as_str(), staleness.age.is_some()), ("http://1:1", age.is_some()));
        }
        let strict = links.client_with(links.config().with_consistency(Consistency::Linearizable));
        assert!(read(&strict).await.starts_with("unavailable"));
        links.set(&[current(4), cut_off(3, age), silent(), current(4)]);
        assert_eq!((read(&client).await.as_str(), client.take_staleness()), ("4", None));
    }
}

#[tokio::test(start_paused = true)]
async fn a_start_takes_a_current_node_or_else_the_newer_of_cache_and_node() {
    for (has_polls, age) in on_both([None, MINUTE_MS]) {
        let (links, cache) = (Links::to(&[]).with_polls(has_polls), Arc::default());
        for (nodes, expected) in [
            ([cut_off(1, age), current(5)], "current 5"),
            ([cut_off(1, age), slow(6, 200)], "current 6"),
            ([silent(), current(7)], "current 7"),
            ([cut_off(6, age), silent()], "old 7"),
            ([cut_off(6, age), cut_off(9, age)], "old 9"),
            ([cut_off(8, Some(1)), silent()], "old 9"),
            ([silent(), silent()], "old 9"),
            // The cluster was rebuilt.
            ([cut_off(9, age), current(2)], "current 2"),
        ] {
            assert_eq!(start(&links, &cache, &nodes).await, expected);
        }
        sleep(100 * SECOND).await;
        assert_eq!(start(&links, &cache, &[cut_off(1, MINUTE_MS)]).await, "old 1", "rebuilt, and then cut off");
    }
}

#[tokio::test(start_paused = true)]
async fn a_cache_of_version_0_3_is_compared_by_its_entries() {
    let links = Links::to(&[silent()]);
    let content = json!({"addresses": ["http://0:1"], "selection": {"namespace": "n", "prefix": "", "own": false},
        "writtenAt": links.client().inner.host.clock.wall(), "entries": [entry()], "withheld": []});
    let file = json!({"format": 1, "sha256": hex::encode(Sha256::digest(content.to_string())), "content": content});
    for (node, expected) in [(silent(), "old v"), (cut_off(6, MINUTE_MS), "old v"), (cut_off(8, None), "old 8")] {
        let cache = Arc::new(MemoryFile(Mutex::new(file.to_string().into())));
        assert_eq!(start(&links, &cache, &[node]).await, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn a_slow_cluster_renews_the_cache_from_the_second_start_on() {
    for (has_polls, (other, response_ms)) in on_both([(silent(), 900), (silent(), 3000), (cut_off(1, MINUTE_MS), 3000)])
    {
        let (links, cache) = (Links::to(&[]).with_polls(has_polls), Arc::default());
        start(&links, &cache, &[current(1)]).await;
        for (index, expected) in [(2, "old 1"), (3, "current 3"), (4, "current 4"), (5, "current 5")] {
            assert_eq!(start(&links, &cache, &[other, slow(index, response_ms)]).await, expected);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn most_starts_in_a_silent_outage_are_quick() {
    let (links, cache) = (Links::to(&[]), Arc::default());
    start(&links, &cache, &[current(1)]).await;
    for seconds in [0, 5, 0, 0, 0, 5] {
        let began = Instant::now();
        assert_eq!(start(&links, &cache, &[silent(); 3]).await, "old 1");
        assert_eq!(began.elapsed().as_secs(), seconds);
    }
}

#[tokio::test(start_paused = true)]
async fn a_transfer_may_take_as_long_as_it_makes_progress() {
    let links = Links::to(&[Node { body_s: 60, ..current(1) }; 2]);
    let client = links.client();
    assert_eq!((read(&client).await.as_str(), links.requests.load(Ordering::Relaxed)), ("1", 1));
    let cut = async {
        sleep(30 * SECOND).await;
        links.set(&[silent(); 2]);
    };
    let (outcome, ()) = timeout(36 * SECOND, join(read(&client), cut)).await.unwrap();
    assert!(outcome.contains("no response in time"), "{outcome}");
}

#[tokio::test(start_paused = true)]
async fn the_timeout_for_connecting_grows_on_a_slow_link() {
    let client = Links::to(&[Node { connect_ms: 3000, ..current(1) }]).client();
    for seconds in [5, 3] {
        let began = Instant::now();
        assert_eq!((write(&client).await.as_str(), began.elapsed().as_secs()), ("changed", seconds));
        sleep(60 * SECOND).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_view_is_current_within_10_s_after_its_node_is_cut_off() {
    let faults = [silent(), cut_off(1, None), cut_off(1, MINUTE_MS)];
    for (first, second) in faults.into_iter().flat_map(|first| faults.map(|second| (first, second))) {
        for (has_polls, (cut_at_ms, change_after_s)) in on_both([(100, 0), (100, 9), (3900, 0), (4100, 0), (4100, 9)]) {
            let links = Links::to(&[current(1); 5]).with_polls(has_polls);
            let balanced = ClientConfig::new(["balancer:1"]).unwrap();
            let mut views = Vec::new();
            for config in [links.config(), links.config().with_timeout(900 * SECOND), balanced] {
                let (view, updates) = links.client_with(config).live::<Values>("n").start().await.unwrap();
                tokio::spawn(updates.run(|error| panic!("{error}")));
                views.push(view);
            }
            sleep(Duration::from_millis(cut_at_ms)).await;
            for (index, seconds) in [(1, change_after_s), (2, 10 - change_after_s)] {
                links.set(&[first, second, current(index), current(index), current(index)]);
                sleep(seconds * SECOND).await;
            }
            assert_eq!(Vec::from_iter(views.iter().map(|view| view.get()["k"].clone())), ["2"; 3], "at {cut_at_ms} ms");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_view_without_a_current_node_says_so_within_30_s_and_recovers() {
    for fault in [silent(), cut_off(1, None), cut_off(1, MINUTE_MS)] {
        for (has_polls, (nodes, timeout_s)) in on_both([(1, 10), (3, 10), (1, 900), (3, 900)]) {
            let links = Links::to(&vec![current(1); nodes]).with_polls(has_polls);
            let client = links.client_with(links.config().with_timeout(timeout_s * SECOND));
            let (view, updates) = client.live::<Values>("n").start().await.unwrap();
            let (sender, reports) = std::sync::mpsc::channel();
            tokio::spawn(updates.run(move |error| sender.send(error).unwrap()));
            sleep(SECOND / 10).await;
            for (node, seconds, expected) in
                [(fault, 30, (1, false)), (fault, 60, (0, false)), (current(1), 10, (0, true))]
            {
                links.set(&vec![node; nodes]);
                sleep(seconds * SECOND).await;
                assert_eq!((reports.try_iter().count(), view.is_current()), expected, "{nodes} nodes, {timeout_s} s");
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_watch_whose_polls_are_dropped_leaves_nodes_that_are_cut_off() {
    let links = Links::to(&[current(1); 3]);
    let mut watch = links.client().watch(None, "", None).await.unwrap();
    links.set(&[cut_off(1, None), silent(), current(2)]);
    let began = Instant::now();
    while timeout(SECOND / 2, watch.next()).await.is_err() {
        assert!(began.elapsed() < 10 * SECOND);
    }
    assert_eq!(watch.position(), "1:2");
}
