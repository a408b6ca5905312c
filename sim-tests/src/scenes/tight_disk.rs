//! A disk has more than its reserve, but no room for the state. An erasure waits there.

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
    let node = stage.pick([1, 2]);
    stage.steps.push(format!("a tight disk at node {node}"));
    for number in 0..FREE_BYTES as usize / VALUE_BYTES + 5 {
        stage.ok(1, Plain::set(&format!("a/large{number}"), &"x".repeat(VALUE_BYTES))).await?;
    }
    sleep(SECOND * 5).await;
    for value in [VALUE, "new"] {
        stage.ok(1, Plain::set("a/k", value)).await?;
    }
    let disk = stage.cluster.world().disk(node);
    disk.disturb(CAUSE, DiskFault::Scarce(FREE_BYTES));
    stage.ok(1, Plain::post("/api/v1/config/a/k/erase", None)).await?;
    sleep(SECOND * 30).await;

    let before = Cost::FileBytes.total();
    sleep(SECOND * 60).await;
    let written = Cost::FileBytes.total() - before;
    require(written < IDLE_BYTES_MAX, &format!("idle nodes have written {written} bytes in a minute"))?;
    let alarms = alarms(stage).await?;
    let names_need = |detail: &String| detail.starts_with(&format!("disk-tight: node {node} needs 2 MiB more"));
    require(alarms.len() == 1 && alarms.iter().all(names_need), &format!("the alarms are {alarms:?}"))?;
    stage.ok(node, Plain::set("a/small", "v")).await?;

    disk.mend(CAUSE);
    sleep(SECOND * 10).await;
    same("the files with the value", Vec::new(), disk.paths_with(VALUE.as_bytes()))?;
    same("the alarms with enough space", Vec::new(), self::alarms(stage).await?)
}

async fn alarms(stage: &Stage) -> Checked<Vec<String>> {
    let report = stage.ok(3, Plain::get("/api/v1/cluster")).await?.body;
    let all = report["warnings"].as_array().into_iter().flatten();
    Ok(all.map(|it| ["kind", "detail"].map(|member| it[member].as_str().unwrap_or_default()).join(": ")).collect())
}
