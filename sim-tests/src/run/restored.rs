//! Checks a cluster that was restored from a backup.

use std::time::Duration;

use confman::base::{LogId, WallTime};
use rand::RngExt;

use super::calm::outlives;
use super::leaders::newest_registry;
use super::operator::{Backup, Operator};
use super::reports::check_rows;
use super::{Course, Stopped};
use crate::clients::{Plain, Scan};
use crate::cluster::{ADMIN_KEY, Cluster};
use crate::history::Answered;
use crate::host::net::FIRST_CLIENT;
use crate::laws::{expiry, restored, rows, served, sessions};
use crate::model::Restored;
use crate::runtime::{elapsed, sleep};
use crate::schedule::Check;
use crate::schedule::NAMESPACES;
use crate::seed::stream;
use crate::world::{RESTORED, Stop};

const PLACE: u64 = FIRST_CLIENT + 981;
/// The share of the restored clusters that run for a day, because that takes a hundred restarts.
const DAY_SHARE: f64 = 0.6;
/// Less than the longest pause that counts in full for the age of an idempotency key.
const LEAP_MS: i64 = 14 * 60_000;
const LEAPS: u64 = 110;

impl Course {
    /// Checks a cluster that was restored during the faults, or with groups sometimes a new one. Returns its first
    /// state, for the model.
    pub(super) async fn looks_at_restored(
        &self,
        cluster: &Cluster,
        earlier: Option<(&Cluster, Backup)>,
    ) -> Result<Option<Restored>, Stopped> {
        let (mut rng, has_groups) = (stream(self.schedule.seed, "restored"), self.schedule.groups.is_some());
        let (onto, Backup { revision, is_one_moment }) = match earlier {
            Some((onto, backup)) => (onto.clone(), backup),
            None if has_groups
                && cluster.world().incarnation(RESTORED) == 0
                && self.is_due(Check::Restore, rng.random_bool(0.2)) =>
            {
                let (onto, members) = (cluster.another(), cluster.members());
                let operator = Operator { cluster: cluster.clone(), laws: self.laws.clone(), patience: served::WITHIN };
                let from = members[rng.random_range(0..members.len())];
                let backup = operator.restore(&onto, from, elapsed() + served::WITHIN, 2, &mut rng).await;
                (onto, self.served(backup.ok_or(format!("node {from} gives no backup")))?)
            }
            None => return Ok(None),
        };
        self.phase("look at what was restored");
        let scan = Scan { cluster: &onto, node: RESTORED };
        let (entries, give_up_at) = (self.served(scan.state().await)?, elapsed() + served::WITHIN);
        // It completes a split that was in progress.
        while newest_registry(&onto).split.is_some() {
            self.served(if elapsed() < give_up_at {
                Ok(())
            } else {
                Err("the split of the restored cluster does not end".to_owned())
            })?;
            sleep(Duration::from_millis(50)).await;
        }
        let (changes, hooks) = self.scans_reviews(scan).await?;
        self.gives_no_overlay(scan, &changes).await?;
        let events = self.scans_audit(scan).await?;
        let floor_of = |group| onto.node(RESTORED)?.1.history(group, u64::MAX)?.floor;
        let floor = newest_registry(&onto).ids().filter_map(floor_of).map(|it| it.index.0).max().unwrap_or(0);
        let judged = self.has_new_tokens(&onto, revision).await;
        self.laws.judge(elapsed(), restored::NAME, judged);
        if !has_groups && self.is_due(Check::Expiry, rng.random_bool(DAY_SHARE)) {
            self.trace.count("days until idempotency keys expired");
            let expired = lets_a_day_pass(&onto).await;
            self.laws.judge(elapsed(), expiry::NAME, expired);
        }
        self.laws.judge(elapsed(), rows::NAME, check_rows(&onto, RESTORED));
        self.trace.count("restored clusters checked");
        onto.stop(RESTORED, Stop::PowerLoss);
        self.stop_if_violated()
            .map(|()| Some(Restored { revision, is_one_moment, floor, events, entries, changes, hooks }))
    }

    /// Writes in each group, and reads with the versions of the old cluster.
    async fn has_new_tokens(&self, onto: &Cluster, revision: LogId) -> Result<(), String> {
        let namespaces = if self.schedule.groups.is_some() { &NAMESPACES[..] } else { &[] };
        for namespace in namespaces.iter().chain(&["restored"]) {
            // A delete exceeds no quota.
            let told = insist(onto, &Plain::delete(format!("/api/v1/config/{namespace}/-/none"))).await?;
            let written = told.version.ok_or_else(|| format!("it does not take a write: {told:?}"))?;
            restored::check_token(self.history.newest_acknowledged(written.group()), written)?;
        }
        let (read, mut old) = (Plain::get("/api/v1/config/restored/key"), self.history.acknowledged());
        insist(onto, &Plain::set("restored/key", "new")).await?;
        old.retain(|written| written.group() == revision.group());
        for token in restored::tokens_to_try(&old, revision) {
            let told = insist(onto, &read.clone().asking("minVersion", [token])).await?;
            restored::check_old_token(token, revision, told.status.is_success(), told.slug() == "version-unknown")
                .map_err(|what| format!("{what}: {told:?}"))?;
        }
        if let Some(newest) = old.into_iter().max().filter(|newest| newest.index > revision.index) {
            // This client was running before the restore.
            let read = outlives(onto, self.schedule.seed, &[RESTORED], newest).await;
            self.laws.judge(elapsed(), sessions::NAME, read);
        }
        match restart(onto, Stop::PowerLoss, &read).await? {
            told if told.body["value"] == "new" => Ok(()),
            told => Err(format!("its write does not survive a power loss: {told:?}")),
        }
    }
}

/// Restarts the node, and repeats a request until the node serves it.
async fn restart(onto: &Cluster, how: Stop, request: &Plain) -> Result<Answered, String> {
    onto.stop(RESTORED, how);
    onto.start(RESTORED);
    sleep(Duration::from_millis(50)).await;
    insist(onto, request).await
}

async fn insist(onto: &Cluster, request: &Plain) -> Result<Answered, String> {
    let give_up_at = elapsed() + served::WITHIN;
    while elapsed() < give_up_at {
        if let Some(told) =
            request.send(onto, PLACE, RESTORED, ADMIN_KEY).await.filter(|told| !told.status.is_server_error())
        {
            return Ok(told);
        }
        sleep(Duration::from_millis(50)).await;
    }
    Err(format!("the restored node does not serve {}", request.path))
}

/// Repeats a write until its idempotency key has expired. Log time follows a leap of the clock only after a restart,
/// which is cheap in a cluster of one node.
async fn lets_a_day_pass(onto: &Cluster) -> Result<(), String> {
    let write = Plain::put("/api/v1/config/restored/day", serde_json::json!({ "value": "" }));
    let once = write.clone().with("idempotency-key", "day");
    let time = |told: &Answered| {
        told.body["updatedAt"].as_str().and_then(WallTime::parse).ok_or_else(|| format!("a write is told {told:?}"))
    };
    let first = restart(onto, Stop::Crash, &once).await?;
    for leap in 1..=LEAPS {
        onto.world().clock(RESTORED).step(leap, LEAP_MS);
        let age = Duration::from_millis(time(&restart(onto, Stop::Crash, &write).await?)?.0 - time(&first)?.0);
        let again = once.send(onto, PLACE, RESTORED, ADMIN_KEY).await.ok_or("a repeated write gets no response")?;
        let is_new = (again.status, again.version, &again.body) != (first.status, first.version, &first.body);
        expiry::check(age, is_new)?;
        if is_new {
            break;
        }
    }
    Ok(())
}
