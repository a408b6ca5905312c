//! A client that takes its time for the body of a list or a file.

use std::time::Duration;

use axum::body::Body;
use axum::http::Request;
use confman_core::base::limits::RESPONSE_PART_BYTES;
use http_body_util::BodyExt;
use rand::RngExt;
use serde_json::json;
use tower::ServiceExt;

use super::checked::{Checked, Undecided};
use super::stage::{LOOK_EVERY, PLACE, Stage};
use crate::confidential::ADMIN_KEY;
use crate::model;
use crate::plain::Plain;
use crate::runtime::cause::Caused;
use crate::runtime::sleep;

/// Longer than most runs keep their history.
const PAUSE: Duration = Duration::from_secs(8);
const KEYS: usize = 3;

/// All entries change, and their history may be removed, between two parts of a response. The client must get the
/// old entries, or a body that fails.
pub(super) async fn play(stage: &mut Stage) -> Checked {
    let Some((process, node)) = set_all(stage, "before").await.and_then(|node| stage.cluster.node(node)) else {
        return Err(Undecided::Needs("a write without a quota").into());
    };
    let path = if stage.rng.random_bool(0.5) { "/api/v1/config/slow" } else { "/api/v1/config/slow?format=json" };
    let request = Request::get(path).header("x-api-key", ADMIN_KEY).body(Body::empty()).expect("it is valid");
    stage.laws.request_arrives(&process);
    let usual = RESPONSE_PART_BYTES.get();
    RESPONSE_PART_BYTES.set(1);
    let reading = process.tasks().spawn(Caused::new(async move {
        let Ok(response) = node.router().oneshot(request).await;
        sleep(PAUSE).await;
        response.into_body().collect().await.map(|body| String::from_utf8_lossy(&body.to_bytes()).into_owned())
    }));
    sleep(LOOK_EVERY).await;
    set_all(stage, "after").await;
    if let Ok(Ok(body)) = reading.await
        && (body.contains(r#""after""#)
            || (body.matches(r#""before""#).count() != KEYS && !body.contains("nextCursor")))
    {
        stage.judge(model::NAME, Err(format!("a slow client of {path} has got {body}")));
    }
    RESPONSE_PART_BYTES.set(usual);
    Ok(())
}

/// Returns the node that has acknowledged the write.
async fn set_all(stage: &Stage, value: &str) -> Option<u64> {
    let set = |key| json!({ "set": { "namespace": "slow", "key": format!("k{key}"), "value": value } });
    let txn = Plain::post("/api/v1/txn", Some(json!({ "ops": Vec::from_iter((0..KEYS).map(set)) })));
    txn.send(&stage.cluster, PLACE, stage.leader, ADMIN_KEY)
        .await
        .filter(|told| told.status.is_success())
        .map(|told| told.node)
}
