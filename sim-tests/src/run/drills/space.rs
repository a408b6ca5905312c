//! History fills disks, and the operator follows the runbook "Disk full".

use serde_json::json;

use super::{CAUSE, Drill, SECOND, soon};
use crate::clients::Plain;
use crate::host::files::DiskFault;
use crate::run::checks::{Checked, require, same};
use crate::runtime::sleep;

const NODES: [u64; 3] = [1, 2, 3];
const VALUE_BYTES: usize = 20_000;
const DISK_BYTES: u64 = 5 << 20;
/// These fill a disk twice: each value is in the store, and in the snapshot or the log.
const WRITES: usize = DISK_BYTES as usize / VALUE_BYTES;
const DAY_MS: u64 = 86_400_000;

pub(super) async fn check(d: &mut Drill) -> Checked {
    let small = d.pick([&NODES[..], &NODES, &[2, 3], &[1], &[3]]);
    let (has_groups, is_by_age) = (d.pick([false, true]), d.pick([false, true]));
    d.steps.push(format!("small disks at {small:?}, groups: {has_groups}, by age: {is_by_age}"));
    keep_history(d, DAY_MS, 1 << 30).await;
    soon(async || d.ok(1, Plain::set("a/old", "v")).await).await?;
    if has_groups {
        d.expect(1, Plain::post("/api/v1/groups", Some(json!({ "take": ["b"] }))), &[201, 202]).await?;
        sleep(SECOND * 5).await;
    }
    backups_work(d, 3).await?;
    for node in small {
        d.cluster.world().disk(*node).disturb(CAUSE, DiskFault::Free(DISK_BYTES));
    }
    if small.len() == 1 {
        for n in 0..WRITES {
            soon(async || d.ok(2, large_write(n)).await).await?;
            sleep(SECOND / 5).await;
        }
        backups_work(d, 6).await?;
    } else {
        fill(d).await?;
        // A leader with space learns of full followers by writing, so it may accept some small events.
        backups_work(d, 3).await?;
        d.ok(2, Plain::delete("/api/v1/config/a/old")).await?;
    }

    let (retention_ms, bytes) = if is_by_age { (10_000, 1 << 30) } else { (DAY_MS, 50_000) };
    keep_history(d, retention_ms, bytes).await;
    sleep(SECOND * 60).await;
    for node in small {
        let free = d.cluster.world().disk(*node).free();
        require(free >= DISK_BYTES / 4 * 3, &format!("node {node} has only {free} bytes free with little history"))?;
    }
    for node in NODES {
        d.ok(node, large_write(node as usize)).await?;
        d.caught_up(node).await?;
    }
    d.obeys_the_laws(NODES).await
}

pub(super) fn large_write(n: usize) -> Plain {
    Plain::set(["a/large", "b/large"][n % 2], &format!("{n:VALUE_BYTES$}"))
}

/// Restarts each node with other limits.
pub(super) async fn keep_history(d: &Drill, retention_ms: u64, bytes: u64) {
    for node in NODES {
        d.cluster.end(node).await;
        d.cluster.configure(node, |knobs| (knobs.history.retention_ms, knobs.history.bytes) = (retention_ms, bytes));
        d.cluster.start(node);
        sleep(SECOND * 5).await;
    }
}

/// Writes until that is refused for ten seconds.
async fn fill(d: &Drill) -> Checked {
    let mut refusals = 0;
    for n in 0..2 * WRITES {
        let told = soon(async || d.expect(2, large_write(n), &[200, 201, 507]).await).await?;
        refusals = if told.status == 507 { refusals + 1 } else { 0 };
        if refusals == 10 {
            return Ok(());
        }
        sleep(if refusals > 0 { SECOND } else { SECOND / 5 }).await;
    }
    Err("the disks do not stay full")?
}

/// Each node sends a backup. Afterwards the audit log has at least this many downloads, and the logs have the others.
async fn backups_work(d: &Drill, audited_min: usize) -> Checked {
    let recorded = async || -> Checked<(usize, usize)> {
        let events = d.ok(2, Plain::get("/api/v1/audit?action=backup.download")).await?;
        Ok((events.items().len(), d.cluster.world().logged("the audit log may lack this event")))
    };
    let before = recorded().await?;
    for node in NODES {
        let status = d.raw(node, Plain::get("/api/v1/backup")).await?.status();
        same(&format!("the status of a backup of node {node}"), 200, status.as_u16())?;
    }
    sleep(SECOND).await;
    let (audited, logged) = recorded().await?;
    require(audited >= audited_min, &format!("the audit log has only {audited} downloads"))?;
    require(audited + logged >= before.0 + before.1 + NODES.len(), "a download has left no record")
}
