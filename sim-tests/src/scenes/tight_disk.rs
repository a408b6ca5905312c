//! Disks have more than their reserve, but no room for the state. An erasure, a snapshot and a split wait there.

use serde_json::json;

use super::checked::{Checked, require, same};
use super::new_cluster::{self, RESERVE_BYTES};
use super::stage::{CAUSE, SECOND, Stage};
use crate::host::files::DiskFault;
use crate::host::meter::Cost;
use crate::plain::Plain;
use crate::runtime::sleep;

const VALUE: &str = "stored-by-mistake";
const VALUE_BYTES: usize = 50_000;
const FREE_BYTES: u64 = RESERVE_BYTES / 4 * 5;
const IDLE_BYTES_MAX: u64 = 1 << 20;

pub(super) async fn play(stage: &mut Stage) -> Checked {
    new_cluster::start(stage).await?;
    for number in 0..FREE_BYTES as usize / VALUE_BYTES + 5 {
        stage.ok(1, Plain::set(&format!("a/large{number}"), &"x".repeat(VALUE_BYTES))).await?;
    }
    sleep(SECOND * 5).await;
    erasure_waits(stage).await?;
    snapshot_waits(stage).await?;
    full_follower_is_spared(stage).await?;
    split_waits(stage).await
}

pub(super) async fn erase_a_value(stage: &Stage) -> Checked {
    for value in [VALUE, "new"] {
        stage.ok(1, Plain::set("a/k", value)).await?;
    }
    stage.ok(1, Plain::post("/api/v1/config/a/k/erase", None)).await.map(drop)
}

async fn require_little_traffic_to(stage: &Stage, node: u64) -> Checked {
    let net = &stage.cluster.world().net;
    let before = net.all_sent_to(node);
    sleep(SECOND * 60).await;
    let sent = net.all_sent_to(node) - before;
    require((1..IDLE_BYTES_MAX).contains(&sent), &format!("a node that waits for space got {sent} bytes in a minute"))
}

async fn erasure_waits(stage: &mut Stage) -> Checked {
    let node = stage.pick([1, 2]);
    stage.steps.push(format!("an erasure with a tight disk at node {node}"));
    let disk = stage.cluster.world().disk(node);
    disk.disturb(CAUSE, DiskFault::Scarce(FREE_BYTES));
    erase_a_value(stage).await?;
    sleep(SECOND * 30).await;

    let before = Cost::FileBytes.total();
    sleep(SECOND * 60).await;
    let written = Cost::FileBytes.total() - before;
    require(written < IDLE_BYTES_MAX, &format!("idle nodes have written {written} bytes in a minute"))?;
    stage.warns(3, &format!("disk-tight: node {node} needs 2 MiB more")).await?;
    same("the number of warnings", 1, stage.warnings(3).await?.len())?;
    stage.ok(node, Plain::set("a/small", "v")).await?;

    disk.mend(CAUSE);
    sleep(SECOND * 10).await;
    same("the files with the value", Vec::new(), disk.paths_with(VALUE.as_bytes()))?;
    stage.has_no_warning(3).await
}

async fn snapshot_waits(stage: &mut Stage) -> Checked {
    stage.steps.push("a snapshot for node 3, which has a tight disk".to_owned());
    let world = stage.cluster.world();
    stage.cluster.end(3).await;
    // The others remove their logs.
    erase_a_value(stage).await?;
    sleep(SECOND * 15).await;
    world.disk(3).disturb(CAUSE, DiskFault::Scarce(FREE_BYTES));
    stage.cluster.start(3);
    sleep(SECOND * 15).await;

    require_little_traffic_to(stage, 3).await?;
    stage.warns(1, "disk-tight: node 3 needs 1 MiB more free disk space for receiving a snapshot").await?;

    world.disk(3).mend(CAUSE);
    stage.caught_up(3).await?;
    stage.has_no_warning(1).await
}

async fn full_follower_is_spared(stage: &mut Stage) -> Checked {
    stage.steps.push("large writes while node 3 has a full disk".to_owned());
    let world = stage.cluster.world();
    sleep(SECOND * 10).await;
    world.disk(3).disturb(CAUSE, DiskFault::Scarce(RESERVE_BYTES / 4));
    sleep(SECOND * 2).await;
    for _ in 0..3 {
        stage.ok(1, Plain::set("b/large", &"y".repeat(VALUE_BYTES))).await?;
    }
    sleep(SECOND * 10).await;

    require_little_traffic_to(stage, 3).await?;
    stage.warns(1, "Its disk lacks space").await?;

    world.disk(3).mend(CAUSE);
    sleep(SECOND * 3).await;
    same("the last applied entry", stage.node(1)?.observe().applied, stage.node(3)?.observe().applied)?;
    stage.has_no_warning(1).await
}

async fn split_waits(stage: &mut Stage) -> Checked {
    const LATER: &str = "written-while-the-split-waits";
    stage.steps.push("a split with tight disks at all nodes".to_owned());
    sleep(SECOND * 10).await;
    let disks = [1, 2, 3].map(|node| stage.cluster.world().disk(node));
    disks.iter().for_each(|disk| disk.disturb(CAUSE, DiskFault::Scarce(FREE_BYTES)));
    stage.expect(1, Plain::post("/api/v1/groups", Some(json!({ "take": ["a"] }))), &[202]).await?;
    sleep(SECOND * 65).await;
    stage.warns(2, "split-waits: the split for group 1 waits for node 1, node 2, node 3").await?;
    stage.warns(2, "disk-tight: node 3 needs").await?;
    stage.ok(1, Plain::set("a/later", LATER)).await?;
    sleep(SECOND).await;
    for disk in &disks {
        same("the number of logs with a later write", 1, disk.paths_with(LATER.as_bytes()).len())?;
    }

    disks.iter().for_each(|disk| disk.mend(CAUSE));
    stage.has_no_warning(2).await?;
    sleep(SECOND * 10).await;
    let groups = json!({ "items": vec![json!({ "voters": [1, 2, 3] }); 2] });
    stage.shows(2, "/api/v1/groups", groups).await?;
    stage.shows(2, "/api/v1/config/a/later?consistency=linearizable", json!({ "value": LATER })).await
}
