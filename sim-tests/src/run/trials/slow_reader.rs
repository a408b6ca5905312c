//! A trial with a client that takes its time for the body of a list or a file.

use std::time::Duration;

use axum::body::Body;
use axum::http::Request;
use confman::base::limits::RESPONSE_PART_BYTES;
use http_body_util::BodyExt;
use rand::RngExt;
use serde_json::json;
use tower::ServiceExt;

use super::{LOOK_EVERY, PLACE, Trial};
use crate::clients::Plain;
use crate::cluster::ADMIN_KEY;
use crate::model;
use crate::runtime::cause::Caused;
use crate::runtime::{elapsed, sleep};

/// Longer than most runs keep their history.
const PAUSE: Duration = Duration::from_secs(8);
const KEYS: usize = 3;

impl Trial<'_> {
    /// All entries change, and their history may be removed, between two parts of a response. The client must get the
    /// old entries, or a body that fails.
    pub(super) async fn slow_reader(&mut self) {
        self.begin("trial: slow reader");
        let Some((process, node)) = self.set_all("before").await.and_then(|node| self.cluster.node(node)) else {
            return;
        };
        let path = if self.rng.random_bool(0.5) { "/api/v1/config/slow" } else { "/api/v1/config/slow?format=json" };
        let request = Request::get(path).header("x-api-key", ADMIN_KEY).body(Body::empty()).expect("it is valid");
        let usual = RESPONSE_PART_BYTES.get();
        RESPONSE_PART_BYTES.set(1);
        let reading = process.tasks().spawn(Caused::new(async move {
            let Ok(response) = node.router().oneshot(request).await;
            sleep(PAUSE).await;
            response.into_body().collect().await.map(|body| String::from_utf8_lossy(&body.to_bytes()).into_owned())
        }));
        sleep(LOOK_EVERY).await;
        self.set_all("after").await;
        if let Ok(Ok(body)) = reading.await
            && (body.contains(r#""after""#)
                || (body.matches(r#""before""#).count() != KEYS && !body.contains("nextCursor")))
        {
            self.course.laws.judge(elapsed(), model::NAME, Err(format!("a slow client of {path} has got {body}")));
        }
        RESPONSE_PART_BYTES.set(usual);
    }

    /// Returns the node that has acknowledged the write.
    async fn set_all(&self, value: &str) -> Option<u64> {
        let set = |key| json!({ "set": { "namespace": "slow", "key": format!("k{key}"), "value": value } });
        let txn = Plain::post("/api/v1/txn", Some(json!({ "ops": Vec::from_iter((0..KEYS).map(set)) })));
        txn.send(self.cluster, PLACE, self.leader, ADMIN_KEY)
            .await
            .filter(|told| told.status.is_success())
            .map(|told| told.node)
    }
}
