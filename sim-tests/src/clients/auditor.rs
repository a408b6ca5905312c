use std::time::Duration;

use axum::http::{Request as HttpRequest, StatusCode};
use bytes::Bytes;
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::Value;

use super::transport::{Reply, call};
use crate::cluster::Cluster;
use crate::confidential::ADMIN_KEY;
use crate::host::net::FIRST_CLIENT;
use crate::laws::{Laws, audit};
use crate::runtime::{elapsed, sleep, within};

/// The place of the auditor on the network.
const PLACE: u64 = FIRST_CLIENT + 981;
const PATIENCE: Duration = Duration::from_secs(5);

/// Requests verifications of the audit log from random nodes, during writes.
pub async fn verify_audits(cluster: Cluster, laws: Laws, mut rng: StdRng, until: Duration) {
    while elapsed() < until {
        sleep(cluster.schedule().pause(rng.random_range(200..4_000))).await;
        let nodes = cluster.in_service();
        let node = nodes[rng.random_range(0..nodes.len())];
        let request = HttpRequest::get("/api/v1/audit/verify").header("x-api-key", ADMIN_KEY).body(Bytes::new());
        let reply = within(PATIENCE, call(&cluster, PLACE, node, request.expect("sane parts"))).await;
        if let Some(Reply::Answer(answer)) = reply
            && answer.status() == StatusCode::OK
        {
            let told: Value = serde_json::from_slice(answer.body()).unwrap_or_default();
            cluster.world().trace.count("audits verified");
            laws.judge(elapsed(), audit::NAME, audit::check(node, &told));
        }
    }
}
