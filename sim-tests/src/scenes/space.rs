//! History fills disks, and the operator follows the runbook "Disk full".

use serde_json::json;

use super::checked::{Checked, require, same};
use super::new_cluster;
use super::stage::{CAUSE, SECOND, Stage, soon};
use crate::host::files::DiskFault;
use crate::plain::Plain;
use crate::runtime::sleep;

const NODES: [u64; 3] = [1, 2, 3];
const VALUE_BYTES: usize = 20_000;
const DISK_BYTES: u64 = 5 << 20;
/// These fill a disk twice: each value is in the store, and in the snapshot or the log.
const WRITES: usize = DISK_BYTES as usize / VALUE_BYTES;
const DAY_MS: u64 = 86_400_000;

pub(super) async fn play(stage: &mut Stage) -> Checked {
    new_cluster::start(stage).await?;
    let small = stage.pick([&NODES[..], &NODES, &[2, 3], &[1], &[3]]);
    let (has_groups, is_by_age) = (stage.pick([false, true]), stage.pick([false, true]));
    stage.steps.push(format!("small disks at {small:?}, groups: {has_groups}, by age: {is_by_age}"));
    keep_history(stage, DAY_MS, 1 << 30).await;
    soon(async || stage.ok(1, Plain::set("a/old", "v")).await).await?;
    if has_groups {
        stage.expect(1, Plain::post("/api/v1/groups", Some(json!({ "take": ["b"] }))), &[201, 202]).await?;
        sleep(SECOND * 5).await;
    }
    backups_work(stage, 3).await?;
    for node in small {
        stage.cluster.world().disk(*node).disturb(CAUSE, DiskFault::Free(DISK_BYTES));
    }
    if small.len() == 1 {
        for n in 0..WRITES {
            soon(async || stage.ok(2, large_write(n)).await).await?;
            sleep(SECOND / 5).await;
        }
        backups_work(stage, 6).await?;
    } else {
        fill(stage).await?;
        // A leader with space learns of full followers by writing, so it may accept some small events.
        backups_work(stage, 3).await?;
        stage.ok(2, Plain::delete("/api/v1/config/a/old")).await?;
    }

    let (retention_ms, bytes) = if is_by_age { (10_000, 1 << 30) } else { (DAY_MS, 50_000) };
    keep_history(stage, retention_ms, bytes).await;
    sleep(SECOND * 60).await;
    for node in small {
        let free = stage.cluster.world().disk(*node).free();
        require(free >= DISK_BYTES / 4 * 3, &format!("node {node} has only {free} bytes free with little history"))?;
    }
    for node in NODES {
        stage.ok(node, large_write(node as usize)).await?;
        stage.caught_up(node).await?;
    }
    new_cluster::obeys_the_laws(stage, NODES).await
}

pub(super) fn large_write(n: usize) -> Plain {
    Plain::set(["a/large", "b/large"][n % 2], &format!("{n:VALUE_BYTES$}"))
}

/// Restarts each node with other limits.
pub(super) async fn keep_history(stage: &Stage, retention_ms: u64, bytes: u64) {
    for node in NODES {
        stage.cluster.end(node).await;
        stage
            .cluster
            .configure(node, |knobs| (knobs.history.retention_ms, knobs.history.bytes) = (retention_ms, bytes));
        stage.cluster.start(node);
        sleep(SECOND * 5).await;
    }
}

/// Writes until that is refused for ten seconds.
async fn fill(stage: &Stage) -> Checked {
    let mut refusals = 0;
    for n in 0..2 * WRITES {
        let told = soon(async || stage.expect(2, large_write(n), &[200, 201, 507]).await).await?;
        refusals = if told.status == 507 { refusals + 1 } else { 0 };
        if refusals == 10 {
            return Ok(());
        }
        sleep(if refusals > 0 { SECOND } else { SECOND / 5 }).await;
    }
    Err("the disks do not stay full")?
}

/// Each node sends a backup. Afterwards the audit log has at least this many downloads, and the logs have the others.
async fn backups_work(stage: &Stage, audited_min: usize) -> Checked {
    let recorded = async || -> Checked<(usize, usize)> {
        let events = stage.ok(2, Plain::get("/api/v1/audit?action=backup.download")).await?;
        Ok((events.items().len(), stage.cluster.world().logged("the audit log may lack this event")))
    };
    let before = recorded().await?;
    for node in NODES {
        let status = stage.raw(node, Plain::get("/api/v1/backup")).await?.status();
        same(&format!("the status of a backup of node {node}"), 200, status.as_u16())?;
    }
    sleep(SECOND).await;
    let (audited, logged) = recorded().await?;
    require(audited >= audited_min, &format!("the audit log has only {audited} downloads"))?;
    require(audited + logged >= before.0 + before.1 + NODES.len(), "a download has left no record")
}
