//! An erased value leaves all responses and files, even if a node fails while it rewrites them.

use serde_json::json;

use super::checked::{Checked, require, same};
use super::new_cluster;
use super::requests::{propose, secret, step};
use super::stage::{SECOND, Stage, soon};
use crate::plain::Plain;
use crate::runtime::sleep;
use crate::world::Stop;

const NODES: [u64; 3] = [1, 2, 3];
const VALUE: &str = "stored-by-mistake";
const ENTRY: &str = "/api/v1/config/a/k";

pub(super) async fn play(stage: &mut Stage) -> Checked {
    new_cluster::start(stage).await?;
    let first = stage.ok(1, Plain::set("a/k", VALUE)).await?.body["revision"].clone();
    let change = stage.ok(1, propose(json!([{ "set": { "namespace": "a", "key": "k", "value": VALUE } }]))).await?.body;
    stage.ok(1, step(&change, "publish").with("idempotency-key", "publish")).await?;
    let rollback = Plain::post(format!("{ENTRY}/rollback"), Some(json!({ "revision": first })));
    stage.ok(1, rollback.with("idempotency-key", "rollback")).await?;
    stage.ok(1, secret("a/k", "new")).await?;
    let files = |stage: &Stage, node| stage.cluster.world().disk(node).paths_with(VALUE.as_bytes());
    require(!files(stage, 1).is_empty(), "the log must have the value before its erasure")?;

    stage.ok(1, Plain::post(format!("{ENTRY}/erase"), None)).await?;
    let (node, after_ms, how) = (stage.pick(NODES), stage.pick(0..6_000), stage.pick([Stop::Crash, Stop::PowerLoss]));
    stage.steps.push(format!("{how:?} of node {node} after {after_ms} ms"));
    sleep(SECOND / 1_000 * after_ms).await;
    stage.cluster.stop(node, how);
    sleep(SECOND * stage.pick([0, 20])).await;
    stage.start(node).await?;
    soon(async || stage.caught_up(node).await).await?;
    sleep(SECOND * 30).await;
    for node in NODES {
        same(&format!("the files of node {node} with the value"), Vec::new(), files(stage, node))?;
        stage.expect(node, Plain::get("/api/v1/config/a").asking("at", first.as_str()), &[410]).await?;
        for path in ["config/a/k/history", "audit", "changes", "backup"] {
            let body = stage.raw(node, Plain::get(format!("/api/v1/{path}"))).await?.into_body();
            require(!String::from_utf8_lossy(&body).contains(VALUE), &format!("node {node} has the value in {path}"))?;
        }
    }
    Ok(())
}
