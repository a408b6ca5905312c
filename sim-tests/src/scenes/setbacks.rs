//! Log time, a hook, an erasure, copies, a move and a promotion cannot advance. Each says so, and goes on when its cause has ended.

use serde_json::json;

use super::checked::{Checked, require};
use super::new_cluster::{self, RESERVE_BYTES};
use super::requests::{MEMBERS, lead};
use super::stage::{CAUSE, SECOND, Stage, soon};
use super::tight_disk::erase_a_value;
use crate::host::files::DiskFault;
use crate::plain::Plain;
use crate::receiver::HOST;
use crate::runtime::sleep;

const HOUR_MS: i64 = 3_600_000;
const HOOK: &str = "/api/v1/hooks/down";

pub(super) async fn play(stage: &mut Stage) -> Checked {
    new_cluster::start(stage).await?;
    slow_clock(stage).await?;
    failing_hook(stage).await?;
    disk_with_a_quota(stage).await?;
    move_to_a_full_disk(stage).await?;
    full_learner(stage).await
}

async fn slow_clock(stage: &mut Stage) -> Checked {
    stage.steps.push("node 2 has a slow clock, and node 3 is down".to_owned());
    stage.ok(1, Plain::set("a/k", "before")).await?;
    for node in [3, 2, 1] {
        stage.cluster.end(node).await;
    }
    let clock = stage.cluster.world().clock(2);
    clock.step(CAUSE, -HOUR_MS);
    stage.cluster.start(2);
    stage.start(1).await?;
    sleep(SECOND * 5).await;
    stage.warns(1, "the clock of node 2 is earlier than that").await?;

    stage.start(3).await?;
    sleep(SECOND * 5).await;
    let warnings = stage.warnings(1).await?;
    let is_stopped = warnings.iter().any(|warning| warning.starts_with("log-time-stopped"));
    require(!is_stopped, &format!("two right clocks run, and the warnings are {warnings:?}"))?;
    clock.mend(CAUSE);
    soon(async || stage.ok(1, lead(1)).await).await?;
    stage.has_no_warning(1).await
}

async fn failing_hook(stage: &mut Stage) -> Checked {
    stage.steps.push("the receiver of a hook is down".to_owned());
    let inbox = &stage.cluster.world().inbox;
    inbox.disturb(100);
    stage.ok(1, Plain::put(HOOK, json!({ "url": format!("http://{HOST}/") }))).await?;
    stage.ok(1, Plain::set("a/k", "for the hook")).await?;
    sleep(SECOND * 60).await;
    stage.has_no_warning(2).await?;
    sleep(SECOND * 480).await;
    stage.warns(2, "hooks-failing: node 1 cannot deliver").await?;
    let attempts = inbox.messages().len();
    require(attempts <= 12, &format!("a hook has made {attempts} attempts in nine minutes"))?;

    inbox.disturb(0);
    stage.ok(1, Plain::delete(HOOK)).await?;
    stage.has_no_warning(2).await
}

async fn disk_with_a_quota(stage: &mut Stage) -> Checked {
    stage.steps.push("an erasure, a snapshot and a split, while node 3 has a quota".to_owned());
    let disk = stage.cluster.world().disk(3);
    for alarm in ["erasure-unfinished", "snapshot-failing", "replica-failing"] {
        disk.disturb(CAUSE, DiskFault::Quota);
        match alarm {
            "erasure-unfinished" => erase_a_value(stage).await?,
            "snapshot-failing" => {
                stage.cluster.end(3).await;
                erase_a_value(stage).await?;
                sleep(SECOND * 15).await;
                stage.cluster.start(3);
            }
            _ => drop(stage.expect(1, Plain::post("/api/v1/groups", Some(json!({ "take": ["a"] }))), &[202]).await?),
        }
        sleep(SECOND * 20).await;
        stage.warns(2, &format!("{alarm}: node 3")).await?;
        disk.mend(CAUSE);
        sleep(SECOND * 60).await;
        stage.has_no_warning(2).await?;
    }
    Ok(())
}

async fn move_to_a_full_disk(stage: &mut Stage) -> Checked {
    stage.steps.push("a group moves to node 4, whose disk is full".to_owned());
    stage.ok(1, Plain::post(MEMBERS, Some(stage.newcomer(4).await))).await?;
    let move_to = |voters: [u64; 3]| Plain::post("/api/v1/groups/1/move", Some(json!({ "voters": voters })));
    soon(async || stage.expect(1, move_to([1, 2, 3]), &[200]).await).await?;
    sleep(SECOND * 5).await;
    let disk = stage.cluster.world().disk(4);
    disk.disturb(CAUSE, DiskFault::Scarce(RESERVE_BYTES / 4 * 3));
    sleep(SECOND * 5).await;
    stage.expect(1, move_to([1, 2, 4]), &[202]).await?;
    sleep(SECOND * 75).await;
    stage.warns(2, "move-waits: the move of group 1 waits").await?;

    disk.mend(CAUSE);
    stage.has_no_warning(2).await?;
    soon(async || stage.shows(1, "/api/v1/groups/1", json!({ "voters": [1, 2, 4] })).await).await
}

async fn full_learner(stage: &mut Stage) -> Checked {
    stage.steps.push("the learner 5 has caught up, and has a full disk".to_owned());
    let mut newcomer = stage.newcomer(5).await;
    newcomer["promote"] = false.into();
    stage.ok(1, Plain::post(MEMBERS, Some(newcomer))).await?;
    sleep(SECOND * 5).await;
    let disk = stage.cluster.world().disk(5);
    disk.disturb(CAUSE, DiskFault::Scarce(RESERVE_BYTES - 1));
    let promote = || Plain::put(format!("{MEMBERS}/5"), json!({ "voter": true }));
    stage.expect(1, promote(), &[409]).await?;

    disk.mend(CAUSE);
    stage.ok(1, promote()).await.map(drop)
}
