//! Checks a cluster that was restored from a backup.

use std::time::Duration;

use confman_core::base::LogId;
use serde_json::{Value, json};

use super::Course;
use super::resumed::resumes;
use crate::clients::{Backup, Scan, outlives};
use crate::cluster::Cluster;
use crate::cluster::leaders::newest_registry;
use crate::confidential::ADMIN_KEY;
use crate::host::net::FIRST_CLIENT;
use crate::laws::rollouts::QUIET;
use crate::laws::{restored, resumed, rows, served, sessions};
use crate::model::Restored;
use crate::plain::Plain;
use crate::probes::restored::{highest_floor, insist, restart};
use crate::probes::{Stopped, check_rows};
use crate::runtime::{elapsed, sleep};
use crate::scenes::When;
use crate::schedule::NAMESPACES;
use crate::world::{RESTORED, Stop};

const PLACE: u64 = FIRST_CLIENT + 981;

impl Course {
    /// Checks a cluster that was restored during the faults, or by a scene. Returns its first
    /// state, for the model.
    pub(super) async fn looks_at_restored(
        &self,
        cluster: &Cluster,
        earlier: Option<(&Cluster, Backup)>,
    ) -> Result<Option<Restored>, Stopped> {
        let restored = match earlier {
            Some((onto, backup)) => Some((onto.clone(), backup)),
            None => {
                self.scenes.play(When::Backup, cluster).await?;
                self.scenes.take_restored()
            }
        };
        let Some((onto, Backup { revision, is_one_moment })) = restored else { return Ok(None) };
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
        let level = onto.node(RESTORED).map(|(_, node)| node.observe().level);
        let (changes, hooks) = self.scans_reviews(scan).await?;
        self.gives_no_overlay(scan, &changes).await?;
        let events = self.scans_audit(scan).await?;
        let floor = highest_floor(&onto);
        let judged = resumes(cluster, &onto, revision, &events).await;
        self.laws.judge(elapsed(), resumed::NAME, judged);
        let judged = self.has_new_tokens(&onto, revision).await;
        self.laws.judge(elapsed(), restored::NAME, judged);
        self.scenes.play_at(When::Restored, &onto, RESTORED).await?;
        self.laws.judge(elapsed(), rows::NAME, check_rows(&onto, RESTORED));
        self.trace.count("restored clusters checked");
        onto.stop(RESTORED, Stop::PowerLoss);
        self.stop_if_violated()
            .map(|()| Some(Restored { revision, is_one_moment, level, floor, events, entries, changes, hooks }))
    }

    /// The canaries of a backup get no overlay from the restored cluster.
    async fn gives_no_overlay(&self, scan: Scan<'_>, changes: &[Value]) -> Result<(), Stopped> {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        for change in changes.iter().filter(|it| it["state"] == "draft" && it["lastProgress"].is_object()) {
            for canary in
                self.served(scan.items(&format!("/api/v1/changes/{}/instances", text(&change["id"]))).await)?
            {
                let path = format!("/api/v1/instances/{}/-?effective=true", text(&canary["namespace"]));
                let poll = Plain::post(path, Some(json!({ "name": canary["name"], "process": "restored" })));
                if let Some(told) = poll
                    .send(scan.cluster, PLACE, scan.node, ADMIN_KEY)
                    .await
                    .filter(|it| it.body["rollout"].is_string())
                {
                    self.laws.judge(
                        elapsed(),
                        QUIET,
                        Err(format!("after a restore, {} gets {}", canary["name"], told.body)),
                    );
                }
            }
        }
        self.stop_if_violated()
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
            let read = outlives(onto, PLACE, &[RESTORED], newest).await;
            self.laws.judge(elapsed(), sessions::NAME, read);
        }
        match restart(onto, Stop::PowerLoss, &read).await? {
            told if told.body["value"] == "new" => Ok(()),
            told => Err(format!("its write does not survive a power loss: {told:?}")),
        }
    }
}
