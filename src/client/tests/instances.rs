//! What an instance reports, and to which node.

use std::collections::BTreeSet;
use std::sync::MutexGuard;

use confman_core::host::InstanceName;
use confman_core::wire::instance::REPORT_LEVEL;
use tokio::time::{Instant, sleep};

use super::*;

const NODES: [&str; 3] = ["http://a:1", "http://b:1", "http://c:1"];

/// Nodes whose entries never change. A connection also has the address of its node.
#[derive(Clone, Default)]
struct Nodes(Arc<Mutex<Cluster>>, String);

#[derive(Default)]
struct Cluster {
    /// The format level is 5.
    is_too_old: bool,
    has_overlay: bool,
    /// The second node is silent, and the third one is not a node.
    is_broken: bool,
    connections: usize,
    /// The accepted reports, with their times and nodes.
    reports: Vec<(Instant, String, Value)>,
}

impl Nodes {
    fn cluster(&self) -> MutexGuard<'_, Cluster> {
        self.0.lock().unwrap()
    }

    fn client(&self, addresses: &[&str], seed: u64) -> Client {
        let host = fake::host().host;
        let host =
            ClientHost { transport: Arc::new(self.clone()), clock: host.clock.clone(), entropy: host.entropy.clone() };
        let client = Client::new(ClientConfig::new(addresses.iter().copied()).unwrap(), host);
        *client.inner.rng.lock() = rand::SeedableRng::seed_from_u64(seed);
        client
    }

    async fn view(&self, addresses: &[&str], seed: u64) -> Live<Value> {
        let (view, updates) = self.client(addresses, seed).live("n").start().await.unwrap();
        tokio::spawn(updates.run(|error| panic!("{error}")));
        view
    }

    async fn report_after(&self, seconds: u64) -> Value {
        sleep(Duration::from_secs(seconds)).await;
        self.cluster().reports.last().unwrap().2.clone()
    }
}

impl Transport for Nodes {
    fn is_panicking(&self) -> bool {
        std::thread::panicking()
    }

    fn connect(&self, base: &str) -> BoxFuture<'_, Result<Box<dyn Connection>, String>> {
        self.cluster().connections += 1;
        let connection: Box<dyn Connection> = Box::new(Nodes(self.0.clone(), base.to_owned()));
        Box::pin(async { Ok(connection) })
    }
}

impl Connection for Nodes {
    fn is_open(&self) -> bool {
        true
    }

    fn send(&mut self, request: Request<Bytes>) -> BoxFuture<'_, Result<Response<Bytes>, SendError>> {
        let report: Value = serde_json::from_slice(request.body()).unwrap();
        let mut cluster = self.cluster();
        let mut values = json!({ "revision": "1:7", "tag": "t", "withheld": [], "items": [entry()] });
        if cluster.has_overlay {
            values["rollout"] = json!("1:6");
            values["added"] = json!(["k"]);
            values["publishedTag"] = json!("p");
        }
        let (status, body) = match &self.1 {
            node if cluster.is_broken && node == NODES[1] => return Box::pin(std::future::pending()),
            node if cluster.is_broken && node == NODES[2] => (404, problem(404, "not-found", "")),
            _ => (if report["seen"] == "t" { 204 } else { 200 }, values),
        };
        let mut response = Response::builder().status(status).header("x-confman-version", "1:7");
        if status < 400 {
            cluster.reports.push((Instant::now(), self.1.clone(), report));
        } else {
            response = response.header("content-type", "application/problem+json");
        }
        response = response.header(REPORT_LEVEL, if cluster.is_too_old { "5" } else { "6" });
        let response = response.body(Bytes::from(body.to_string())).unwrap();
        let waits = status == 204 && !request.uri().to_string().contains("wait=0ms");
        Box::pin(async move {
            sleep(Duration::from_secs(if waits { 5 } else { 0 })).await;
            Ok(response)
        })
    }
}

#[tokio::test(start_paused = true)]
async fn reports_have_the_outcomes() {
    let nodes = Nodes::default();
    let view = nodes.view(&NODES, 0).await;
    [true, true, false].into_iter().for_each(|ok| view.record(ok));
    assert_eq!(nodes.report_after(12).await["outcomes"], json!({ "ok": 2, "failed": 1 }));
    drop(view);
    assert_eq!(nodes.report_after(1).await["leaving"], true);
}

#[tokio::test(start_paused = true)]
async fn a_view_does_not_start_on_a_cluster_that_is_too_old() {
    let nodes = Nodes::default();
    nodes.cluster().is_too_old = true;
    let error = nodes.client(&NODES, 0).live::<Value>("n").start().await.err().unwrap();
    assert!(error.to_string().contains("too old: upgrade the cluster to 0.6.0"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn an_orderly_end_soon_after_a_panic_is_a_crash() {
    for (seconds, member) in [(1, "crashed"), (60, "leaving")] {
        let nodes = Nodes::default();
        let view = nodes.view(&NODES, 0).await;
        let clone = view.clone();
        std::panic::catch_unwind(move || assert!(clone.get().is_null())).unwrap_err();
        sleep(Duration::from_secs(seconds)).await;
        drop(view);
        assert_eq!(nodes.report_after(1).await[member], true);
    }
}

#[tokio::test(start_paused = true)]
async fn a_process_that_starts_on_an_overlay_without_effect_says_so_and_rejects_nothing() {
    let nodes = Nodes::default();
    *nodes.cluster() = Cluster { has_overlay: true, ..Cluster::default() };
    let selection = Selection { namespace: "n".to_owned(), ..Selection::default() };
    let feed = Feed::new(&nodes.client(&NODES, 0), selection, None, false);
    let mut feed = feed.reporting(InstanceName::default()).unwrap();
    let mark = feed.start().await.unwrap().update.mark_by_effect(|_| true);
    let reporter = feed.reporter();
    reporter.set_unchecked();
    reporter.starts(&mark);
    reporter.judges(Err("the host is sick"));
    reporter.ends(true).await;
    let report = nodes.report_after(0).await;
    let members = ["unaffected", "unchecked", "rejected"].map(|member| report.get(member).is_some());
    assert_eq!(members, [true, true, false]);
}

#[tokio::test(start_paused = true)]
async fn a_process_warns_once_of_a_rollout_that_it_rejects() {
    let nodes = Nodes::default();
    nodes.cluster().has_overlay = true;
    let selection = Selection { namespace: "n".to_owned(), ..Selection::default() };
    let feed = Feed::new(&nodes.client(&NODES, 0), selection, None, false);
    let mut feed = feed.reporting(InstanceName::default()).unwrap();
    let mark = feed.start().await.unwrap().update.mark;
    let reporter = feed.reporter();
    reporter.rejects(&mark, None, "too small");
    let Some(LiveError::Rejected { rollout, keys, reason }) = reporter.take_warning() else { panic!("no warning") };
    assert_eq!([rollout, keys.join(" "), reason], ["1:6", "k", "too small"]);
    reporter.rejects(&mark, None, "still too small");
    assert!(reporter.take_warning().is_none());
}

#[tokio::test(start_paused = true)]
async fn instances_spread_over_the_working_nodes_without_a_gap_in_their_reports() {
    let mut homes = BTreeSet::new();
    for seed in 0..12 {
        let nodes = Nodes::default();
        nodes.cluster().is_broken = true;
        let view = nodes.view(&NODES, seed).await;
        sleep(Duration::from_secs(250)).await;
        nodes.cluster().is_broken = false;
        sleep(Duration::from_secs(250)).await;
        let reports = &nodes.cluster().reports;
        assert!(view.is_current() && reports.windows(2).all(|pair| (pair[1].0 - pair[0].0).as_secs() <= 6));
        homes.insert(reports.last().unwrap().1.clone());
    }
    assert_eq!(Vec::from_iter(homes), NODES);
}

#[tokio::test(start_paused = true)]
async fn an_instance_with_one_address_lets_its_load_balancer_pick_again() {
    let nodes = Nodes::default();
    let _view = nodes.view(&NODES[..1], 0).await;
    sleep(Duration::from_secs(110)).await;
    assert_eq!(nodes.cluster().connections, 1);
    sleep(Duration::from_secs(140)).await;
    assert!(nodes.cluster().connections > 1);
}
