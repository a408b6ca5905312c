//! Scenes with stores that must be rebuilt.

use std::time::Duration;

use confman_core::host::KeyRange;
use confman_core::model::Namespace;
use confman_storage::keys::{Space, config};
use rand::RngExt;
use serde_json::json;

use super::checked::Checked;
use super::stage::{CAUSE, LOOK_EVERY, PLACE, Stage};
use crate::cluster::leaders::group_now;
use crate::confidential::ADMIN_KEY;
use crate::host::files::DiskFault;
use crate::plain::Plain;
use crate::runtime::{elapsed, sleep};
use crate::schedule::{Point, Where};

/// The time in which a node has checked all of its rows after a start.
const CHECKED_WITHIN: Duration = Duration::from_secs(60);
/// The same if a low limit lets it check as little as one row in each step.
const CHECKED_ROW_BY_ROW_WITHIN: Duration = Duration::from_secs(300);

/// The store of the leader fails while clients wait for it. They get their results from the rebuilt state.
pub(super) async fn lost_store(stage: &mut Stage) -> Checked {
    stage.cluster.world().shelf(stage.leader).break_stores();
    stage.write_at_once("store", &[stage.leader, stage.follower].repeat(3), 0).await;
    Ok(())
}

/// The follower starts without a store, and a write or a read fails while it fills the new one.
pub(super) async fn failed_rebuild(stage: &mut Stage) -> Checked {
    let world = stage.cluster.world();
    stage.restart_follower(|| world.shelf(stage.follower).break_stores());
    let disk = world.disk(stage.follower);
    disk.hurt(world.incarnation(stage.follower));
    let fault = if stage.rng.random_bool(0.4) { DiskFault::FailTable } else { DiskFault::FailRead };
    let failing = disk.clone();
    // The first store is empty. The second one is for the snapshot.
    let armed = world.points.arm(
        Point::StoreOpened,
        Where::Node(stage.follower),
        2,
        Box::new(move |_| failing.disturb(CAUSE, fault)),
    );
    stage.write_at_once("rebuild", &[stage.leader; 3], 0).await;
    sleep(Duration::from_secs(1)).await;
    world.points.disarm(armed);
    disk.mend(CAUSE);
    Ok(())
}

/// A write replaces a row that the follower cannot decode. It may stop once, but must not apply the write to
/// another state than the others.
pub(super) async fn unreadable_row(stage: &mut Stage) -> Checked {
    let (world, write) = (stage.cluster.world(), Plain::put("/api/v1/config/unreadable/k", json!({ "value": "" })));
    write.send(&stage.cluster, PLACE, stage.leader, ADMIN_KEY).await;
    sleep(LOOK_EVERY * 5).await;
    stage.cluster.end(stage.follower).await;
    let group = group_now(&stage.cluster, "unreadable");
    let range = config::range(group, &Namespace::parse("unreadable").expect("it is valid"), "", None);
    stage.restart_follower(|| world.shelf(stage.follower).damage_row(&range));
    world.disk(stage.follower).hurt(world.incarnation(stage.follower));
    // The follower may have led the group of the row.
    let until = elapsed() + CHECKED_WITHIN;
    let is_done = async || {
        write.send(&stage.cluster, PLACE, stage.leader, ADMIN_KEY).await.is_some_and(|it| it.status.is_success())
    };
    while !is_done().await && elapsed() < until {
        sleep(LOOK_EVERY).await;
    }
    Ok(())
}

/// A row of the follower changes unnoticed. The node must find out, and its next start must rebuild the state.
pub(super) async fn damaged_row(stage: &mut Stage) -> Checked {
    // Applying entries reads none of these rows, so the state hashes of the nodes stay equal.
    let (world, range) = (stage.cluster.world(), Space::AuditByNamespace.range(group_now(&stage.cluster, "trial")));
    stage.restart_follower(|| world.shelf(stage.follower).damage_row(&range));
    // It stops if it finds the damage while it builds its first snapshot.
    world.disk(stage.follower).hurt(world.incarnation(stage.follower));
    detects_damage(stage, &range).await?;
    // The node raises the alarm before it sets the store aside.
    sleep(Duration::from_secs(1)).await;
    stage.restart_follower(|| {});
    Ok(())
}

async fn detects_damage(stage: &mut Stage, range: &KeyRange) -> Result<(), String> {
    let is_slow = stage.schedule().knobs.limits.contains_key("keys::scan::STEP_BYTES");
    let within = if is_slow { CHECKED_ROW_BY_ROW_WITHIN } else { CHECKED_WITHIN };
    let (node, until, asks_for_backups) = (stage.follower, elapsed() + within, stage.rng.random_bool(0.5));
    let get = async |path| Plain::get(path).send(&stage.cluster, PLACE, node, ADMIN_KEY).await;
    // A snapshot of the leader may replace the store.
    let is_damaged = || stage.cluster.world().shelf(node).has_damaged_row(range);
    // If the replica of another group than group 0 is damaged, the node passes requests on.
    let passes_on = || {
        let reports = stage.cluster.node(node).and_then(|(_, it)| it.groups()).map(|groups| groups.replica_reports());
        reports.into_iter().flatten().skip(1).any(|report| report.alarm.is_some())
    };
    while is_damaged() && !passes_on() {
        let has_backup = asks_for_backups && get("/api/v1/backup").await.is_some_and(|told| told.status.is_success());
        sleep(LOOK_EVERY * 5).await;
        if has_backup && is_damaged() && !passes_on() {
            return Err(format!("node {node} has completed a backup with a damaged row"));
        }
        if get("/api/v1/config/trial").await.is_some_and(|told| told.body.to_string().contains("damaged")) {
            break;
        }
        if elapsed() > until {
            return Err(format!("node {node} has a damaged row, and does not refuse reads"));
        }
    }
    Ok(())
}
