//! Trials with stores that must be rebuilt.

use std::time::Duration;

use confman::host::KeyRange;
use confman::keys::{Space, config};
use confman::model::Namespace;
use rand::RngExt;
use serde_json::json;

use super::{CAUSE, LOOK_EVERY, PLACE, Trial};
use crate::clients::Plain;
use crate::cluster::ADMIN_KEY;
use crate::host::files::DiskFault;
use crate::laws::damage;
use crate::run::leaders::group_now;
use crate::runtime::{elapsed, sleep};
use crate::schedule::{Point, Where};

/// The time in which a node has checked all of its rows after a start.
const CHECKED_WITHIN: Duration = Duration::from_secs(60);
/// The same if a low limit lets it check as little as one row in each step.
const CHECKED_ROW_BY_ROW_WITHIN: Duration = Duration::from_secs(300);

impl Trial<'_> {
    /// The store of the leader fails while clients wait for it. They get their results from the rebuilt state.
    pub(super) async fn lost_store(&self) {
        self.begin("trial: lost store");
        self.cluster.world().shelf(self.leader).break_stores();
        self.write_at_once("store", &[self.leader, self.follower].repeat(3), 0).await;
    }

    /// The follower starts without a store, and a write or a read fails while it fills the new one.
    pub(super) async fn failed_rebuild(&mut self) {
        self.begin("trial: failed rebuild");
        let world = self.cluster.world();
        self.restart_follower(|| world.shelf(self.follower).break_stores());
        let disk = world.disk(self.follower);
        disk.hurt(world.incarnation(self.follower));
        let fault = if self.rng.random_bool(0.4) { DiskFault::FailTable } else { DiskFault::FailRead };
        let failing = disk.clone();
        // The first store is empty. The second one is for the snapshot.
        let armed = world.points.arm(
            Point::StoreOpened,
            Where::Node(self.follower),
            2,
            Box::new(move |_| failing.disturb(CAUSE, fault)),
        );
        self.write_at_once("rebuild", &[self.leader; 3], 0).await;
        sleep(Duration::from_secs(1)).await;
        world.points.disarm(armed);
        disk.mend(CAUSE);
    }

    /// A write replaces a row that the follower cannot decode. It may stop once, but must not apply the write to
    /// another state than the others.
    pub(super) async fn unreadable_row(&self) {
        self.begin("trial: unreadable row");
        let (world, write) = (self.cluster.world(), Plain::put("/api/v1/config/unreadable/k", json!({ "value": "" })));
        write.send(self.cluster, PLACE, self.leader, ADMIN_KEY).await;
        sleep(LOOK_EVERY * 5).await;
        self.cluster.end(self.follower).await;
        let group = group_now(self.cluster, "unreadable");
        let range = config::range(group, &Namespace::parse("unreadable").expect("it is valid"), "", None);
        self.restart_follower(|| world.shelf(self.follower).damage_row(&range));
        world.disk(self.follower).hurt(world.incarnation(self.follower));
        // The follower may have led the group of the row.
        let until = elapsed() + CHECKED_WITHIN;
        let is_done = async || {
            write.send(self.cluster, PLACE, self.leader, ADMIN_KEY).await.is_some_and(|it| it.status.is_success())
        };
        while !is_done().await && elapsed() < until {
            sleep(LOOK_EVERY).await;
        }
    }

    /// A row of the follower changes unnoticed. The node must find out, and its next start must rebuild the state.
    pub(super) async fn damaged_row(&mut self) {
        self.begin("trial: damaged row");
        // Applying entries reads none of these rows, so the state hashes of the nodes stay equal.
        let (world, range) = (self.cluster.world(), Space::AuditByNamespace.range(group_now(self.cluster, "trial")));
        self.restart_follower(|| world.shelf(self.follower).damage_row(&range));
        // It stops if it finds the damage while it builds its first snapshot.
        world.disk(self.follower).hurt(world.incarnation(self.follower));
        let detected = self.detects_damage(&range).await;
        self.course.laws.judge(elapsed(), damage::NAME, detected);
        // The node raises the alarm before it sets the store aside.
        sleep(Duration::from_secs(1)).await;
        self.restart_follower(|| {});
    }

    async fn detects_damage(&mut self, range: &KeyRange) -> Result<(), String> {
        let is_slow = self.course.schedule.knobs.limits.contains_key("keys::scan::STEP_BYTES");
        let within = if is_slow { CHECKED_ROW_BY_ROW_WITHIN } else { CHECKED_WITHIN };
        let (node, until, asks_for_backups) = (self.follower, elapsed() + within, self.rng.random_bool(0.5));
        let get = async |path| Plain::get(path).send(self.cluster, PLACE, node, ADMIN_KEY).await;
        // A snapshot of the leader may replace the store.
        let is_damaged = || self.cluster.world().shelf(node).has_damaged_row(range);
        // If the replica of another group than group 0 is damaged, the node passes requests on.
        let passes_on = || {
            let reports = self.cluster.node(node).and_then(|(_, it)| it.groups()).map(|it| it.main().report().groups);
            reports.into_iter().flatten().skip(1).any(|report| report.alarm.is_some())
        };
        while is_damaged() && !passes_on() {
            let has_backup =
                asks_for_backups && get("/api/v1/backup").await.is_some_and(|told| told.status.is_success());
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
}
