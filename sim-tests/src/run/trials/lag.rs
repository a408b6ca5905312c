//! Trials with a follower that lacks entries.

use std::time::Duration;

use rand::RngExt;
use serde_json::json;

use super::{CAUSE, PATIENCE, PLACE, Trial};
use crate::clients::{Plain, Scan};
use crate::cluster::ADMIN_KEY;
use crate::host::files::DiskFault;
use crate::laws::handover;
use crate::laws::members::Asked;
use crate::run::leaders::who_leads_main;
use crate::run::operator::Operator;
use crate::runtime::{elapsed, sleep};

/// Longer than a restarted node needs to get the entries that it has missed.
const READS_LATE_BY: Duration = Duration::from_millis(1_500);

impl Trial<'_> {
    /// The follower applies changes that depend on each other in one batch, while it loads its state into memory.
    pub(super) async fn missed_changes(&mut self) {
        let gets_snapshot = self.rng.random_bool(0.7);
        self.begin("trial: missed changes");
        let send = async |write: Plain| write.send(self.cluster, PLACE, self.leader, ADMIN_KEY).await;
        send(Plain::put("/api/v1/quotas/missed", json!({ "maxEntries": 100 }))).await;
        let first = send(Plain::set("missed/k", "first")).await.and_then(|told| told.version).unwrap_or_default();
        self.cluster.begin_outage(self.follower, CAUSE);
        self.cluster.end(self.follower).await;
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
        let knobs = &self.course.schedule.knobs;
        for n in (0..3).filter(|_| knobs.log_entries_kept <= 1 && knobs.snapshot_log_bytes <= 32 << 10 && gets_snapshot)
        {
            self.write_at_once(&format!("missed{n}"), &[self.leader], 40_000).await;
            sleep(READS_LATE_BY / 5).await;
        }
        let disk = self.cluster.world().disk(self.follower);
        disk.disturb(CAUSE, DiskFault::LateReads(READS_LATE_BY));
        self.cluster.end_outage(self.follower, CAUSE);
        sleep(READS_LATE_BY).await;
        disk.mend(CAUSE);
        sleep(READS_LATE_BY).await;
        let _ = self.course.served(Scan { cluster: self.cluster, node: self.follower }.state().await);
    }

    /// An operator asks for a leader that is connected, but cannot store entries. The old one must remain.
    pub(super) async fn lagging_successor(&self) {
        self.begin("trial: lagging successor");
        let leads = who_leads_main(self.cluster);
        let (disk, laws) = (self.cluster.world().disk(self.follower), &self.course.laws);
        let until =
            elapsed() + PATIENCE + Duration::from_millis(self.course.schedule.knobs.election_timeout_ms.1 * 6 + 1_000);
        disk.disturb(CAUSE, DiskFault::Stall(until));
        // A forwarded write takes effect, although the follower cannot apply it in time.
        self.write_at_once("lag", &[self.leader, self.follower], 0).await;
        let operator = Operator { cluster: self.cluster.clone(), laws: laws.clone(), patience: PATIENCE };
        operator.ask_at(self.leader, Asked::Lead { node: self.follower }).await;
        if elapsed() < until && who_leads_main(self.cluster) != leads {
            let what =
                format!("node {} has given up its leadership for node {}, which lags", self.leader, self.follower);
            laws.judge(elapsed(), handover::NAME, Err(what));
        }
        disk.mend(CAUSE);
    }
}
