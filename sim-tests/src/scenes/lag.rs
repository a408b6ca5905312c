//! Scenes with a follower that lacks entries.

use std::time::Duration;

use confman_core::base::GroupId;
use rand::RngExt;
use serde_json::json;

use super::checked::{Checked, needs, require};
use super::stage::{CAUSE, PATIENCE, Stage};
use crate::clients::Scan;
use crate::cluster::leaders::{group_now, who_leads_main};
use crate::host::files::DiskFault;
use crate::laws::members::Asked;
use crate::plain::Plain;
use crate::probes::must_serve;
use crate::runtime::{elapsed, sleep};

/// Longer than a restarted node needs to get the entries that it has missed.
const READS_LATE_BY: Duration = Duration::from_millis(1_500);

/// The follower applies changes that depend on each other in one batch, while it loads its state into memory.
pub(super) async fn missed_changes(stage: &mut Stage) -> Checked {
    let gets_snapshot = stage.rng.random_bool(0.7);
    let send = async |write: Plain| stage.ask(stage.leader, write).await;
    send(Plain::put("/api/v1/quotas/missed", json!({ "maxEntries": 100 }))).await;
    let first = send(Plain::set("missed/k", "first")).await.and_then(|told| told.version).unwrap_or_default();
    stage.cluster.begin_outage(stage.follower, CAUSE);
    stage.cluster.end(stage.follower).await;
    let set = |key| json!({ "set": { "namespace": "missed", "key": key, "value": "third" } });
    for write in [
        Plain::set("missed/k", "second"),
        Plain::post("/api/v1/config/missed/k/rollback", Some(json!({ "revision": first.to_string() }))),
        Plain::delete("/api/v1/quotas/missed"),
        Plain::delete("/api/v1/config/missed/k"),
        Plain::delete("/api/v1/namespaces/missed"),
        Plain::post("/api/v1/txn", Some(json!({ "ops": [set("k"), set("other")] }))),
    ] {
        send(write).await;
    }
    // With short logs, it gets a snapshot instead.
    let knobs = &stage.schedule().knobs;
    for n in (0..3).filter(|_| knobs.log_entries_kept <= 1 && knobs.snapshot_log_bytes <= 32 << 10 && gets_snapshot) {
        stage.write_at_once(&format!("missed{n}"), &[stage.leader], 40_000).await;
        sleep(READS_LATE_BY / 5).await;
    }
    let disk = stage.cluster.world().disk(stage.follower);
    disk.disturb(CAUSE, DiskFault::LateReads(READS_LATE_BY));
    stage.cluster.end_outage(stage.follower, CAUSE);
    sleep(READS_LATE_BY).await;
    disk.mend(CAUSE);
    sleep(READS_LATE_BY).await;
    must_serve(&stage.laws, Scan { cluster: &stage.cluster, node: stage.follower }.state().await)?;
    Ok(())
}

/// An operator asks for a leader that is connected, but cannot store entries. The old one must remain.
pub(super) async fn lagging_successor(stage: &mut Stage) -> Checked {
    needs(group_now(&stage.cluster, "trial") == GroupId::MAIN, "its namespace in group 0")?;
    let leads = who_leads_main(&stage.cluster);
    let disk = stage.cluster.world().disk(stage.follower);
    let until = elapsed() + PATIENCE + Duration::from_millis(stage.schedule().knobs.election_timeout_ms.1 * 6 + 1_000);
    disk.disturb(CAUSE, DiskFault::Stall(until));
    // A forwarded write takes effect, although the follower cannot apply it in time.
    stage.write_at_once("lag", &[stage.leader, stage.follower], 0).await;
    stage.operator(PATIENCE).ask_at(stage.leader, Asked::Lead { node: stage.follower }).await;
    disk.mend(CAUSE);
    let has_stayed = elapsed() >= until || who_leads_main(&stage.cluster) == leads;
    require(
        has_stayed,
        &format!("node {} has given up its leadership for node {}, which lags", stage.leader, stage.follower),
    )
}
