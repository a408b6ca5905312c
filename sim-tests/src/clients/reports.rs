use std::time::Duration;

use axum::body::Body;
use axum::http::Request;
use confman_core::base::LogId;
use http_body_util::BodyExt;
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::Value;
use tokio::sync::oneshot;
use tower::ServiceExt;

use crate::cluster::Cluster;
use crate::confidential::ADMIN_KEY;
use crate::laws::{Laws, reports};
use crate::observation::Observation;
use crate::runtime::cause::Caused;
use crate::runtime::{Guarded, elapsed, sleep, within};

const PATIENCE: Duration = Duration::from_secs(5);

/// Requests the state of the cluster from random nodes, each time right after the node has applied an entry. Parts of
/// its report that come from different moments then differ.
pub async fn check_reports(cluster: Cluster, laws: Laws, mut rng: StdRng, until: Duration) {
    while elapsed() < until {
        sleep(Duration::from_millis(rng.random_range(50..600))).await;
        let nodes = cluster.in_service();
        let node = nodes[rng.random_range(0..nodes.len())];
        scrape(&cluster, &laws, node);
        let began = elapsed();
        if let Some(Some((known, report))) = within(PATIENCE, after_next_entry(&cluster, node)).await {
            cluster.world().trace.count("reports checked");
            laws.judge(elapsed(), reports::NAME, reports::check(node, &known, &report));
            laws.report(cluster.world(), cluster.schedule(), began, &report);
        }
    }
}

/// Checks the metrics of a node, if it runs.
pub fn scrape(cluster: &Cluster, laws: &Laws, node: u64) {
    if let Some((process, serving)) = cluster.node(node) {
        laws.scrape(&process, &serving.observe(), cluster.schedule().groups.is_some(), &serving.metrics());
    }
}

/// The report of a node, and its own states before and after it has applied an entry. It receives both requests at
/// once, as over a connection with pipelining, so no time passes between them.
async fn after_next_entry(cluster: &Cluster, node: u64) -> Option<(Vec<Observation>, Value)> {
    let (process, sim_node) = cluster.node(node)?;
    let before = sim_node.observe();
    let applied = before.applied?;
    let next = LogId::new(applied.term.0, applied.index.0 + 1);
    let (answer, answered) = oneshot::channel();
    let server = process.clone();
    cluster.history().laws().request_arrives(&process);
    process.tasks().spawn(Caused::new(async move {
        let asking = Guarded::new(async {
            let router = sim_node.router();
            let waits = get(&format!("/api/v1/config/none/none?minVersion={next}&timeout=300ms"));
            let Ok(_reached) = router.clone().oneshot(waits).await;
            let after = sim_node.observe();
            let Ok(report) = router.oneshot(get("/api/v1/cluster")).await;
            let report = report.into_body().collect().await.ok()?.to_bytes();
            let report: Value = serde_json::from_slice(&report).ok()?;
            Some((vec![before, after], report))
        });
        match asking.await {
            Ok(told) if server.is_alive() => {
                // The receiver may be gone.
                let _ = answer.send(told);
            }
            Ok(_) => {}
            Err(panicked) => server.fatal(&format!("a request handler panicked: {}", panicked.0)),
        }
    }));
    answered.await.ok()?
}

fn get(path: &str) -> Request<Body> {
    Request::get(path).header("x-api-key", ADMIN_KEY).body(Body::empty()).expect("made of sane parts")
}
