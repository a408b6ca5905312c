//! The end of a run: a power loss of all nodes, their whole state before and after it, and the check of all responses.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::try_join_all;
use serde_json::{Value, json};

use super::Course;
use crate::clients::{Backup, Scan};
use crate::cluster::Cluster;
use crate::confidential::ADMIN_KEY;
use crate::coverage::rare;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::waiting::Abilities;
use crate::laws::{Ending, audit, damage, plain_text, served};
use crate::plain::Plain;
use crate::probes::{Stopped, ending_of, judge_rows, revision};
use crate::runtime::{elapsed, sleep};
use crate::scenes::When;
use crate::schedule::Scene;

const PLACE: Place = FIRST_CLIENT + 971;

impl Course {
    /// `restored` is the cluster that an operator has restored during the faults. Returns the audit log.
    pub(super) async fn ends(
        &self,
        cluster: &Cluster,
        restored: Option<(&Cluster, Backup)>,
    ) -> Result<Vec<Value>, Stopped> {
        self.phase("scan");
        // The pages of a list whose last item is as new as the list itself.
        let (scan, body) = (Scan { cluster, node: cluster.members()[0] }, json!({ "description": "", "owner": "o" }));
        Plain::put("/api/v1/namespaces/zoo", body).send(cluster, PLACE, scan.node, ADMIN_KEY).await;
        self.served(scan.items("/api/v1/namespaces?limit=2").await)?;
        self.scans_all(cluster).await?;
        let restored = self.looks_at_restored(cluster, restored).await?;

        if self.schedule.scenes.contains(&Scene::Blackout) {
            self.scenes.play(When::Blackout, cluster).await?;
            self.recovers_from_blackout(cluster).await?;
        } else {
            self.hooks_catch_up(cluster).await?;
        }
        let members = cluster.members();
        let events =
            self.scans_audit(Scan { cluster, node: members[self.schedule.seed as usize % members.len()] }).await?;
        self.checks_storage(cluster)?;
        for (process, _) in cluster.observe() {
            self.laws.judge(elapsed(), damage::NAME, damage::check_serving(cluster.world(), &process, true));
        }

        let timeline = self.timeline.lock().expect("no panic under this lock").clone();
        let abilities = std::mem::take(&mut *self.abilities.lock().expect("no panic under this lock"));
        let frame = Duration::from_micros(self.schedule.network.delay_us.1);
        let (disturbed, questions) = (cluster.world().net.disturbed(), self.laws.take_questions());
        let abilities = Abilities { disturbed, questions, frame, ..abilities };
        let faults = self.played.lock().expect("no panic under this lock").spans.clone();
        let ending = Ending { faults, timeline, abilities, restored, ..ending_of(cluster, &events) };
        self.counts_rare_outcomes(cluster, &ending);
        let erased = self.laws.judge_history(&self.trace, &self.history, ending);
        self.stop_if_violated()?;
        self.forgets(cluster, &erased).await?;
        Ok(events)
    }

    /// No node has stored or sent a secret in plain text, and the rows of each one are consistent.
    pub(super) fn checks_storage(&self, cluster: &Cluster) -> Result<(), Stopped> {
        self.laws.judge(elapsed(), plain_text::NAME, cluster.world().check_exposed());
        judge_rows(cluster, &self.laws)
    }

    fn counts_rare_outcomes(&self, cluster: &Cluster, ending: &Ending) {
        let observed = rare::Observed {
            flights: cluster.world().flights.all(),
            fates: self.laws.fates(&ending.heads),
            births: ending.registry.ids().filter_map(|group| ending.registry.birth(group)).collect(),
            installs: cluster.world().points.installs(),
            messages: ending.messages.iter().map(|message| (message.revision(), message.at)).collect(),
        };
        observed.outcomes().into_iter().for_each(|name| self.trace.count(name));
    }

    async fn recovers_from_blackout(&self, cluster: &Cluster) -> Result<(), Stopped> {
        if self.schedule.groups.is_some() {
            self.settles(cluster).await?;
        }
        self.converges(cluster, &BTreeSet::new()).await?;
        self.hooks_catch_up(cluster).await?;
        self.scans_all(cluster).await
    }

    pub(super) async fn scans_all(&self, cluster: &Cluster) -> Result<(), Stopped> {
        self.scans_reviews(Scan { cluster, node: cluster.members()[0] }).await?;
        self.served(try_join_all(cluster.members().into_iter().map(|node| Scan { cluster, node }.state())).await)
            .map(drop)
    }

    /// Reads all policies. Returns all change requests and all hooks.
    pub(super) async fn scans_reviews(&self, scan: Scan<'_>) -> Result<(Vec<Value>, Vec<Value>), Stopped> {
        if !self.schedule.workload.has_reviews() && self.schedule.fleets.is_none() {
            return Ok(Default::default());
        }
        self.served(scan.items("/api/v1/policies").await)?;
        Ok((self.served(scan.items("/api/v1/changes").await)?, self.served(scan.items("/api/v1/hooks").await)?))
    }

    /// Reads the whole audit log, and lets the node verify it.
    pub(super) async fn scans_audit(&self, scan: Scan<'_>) -> Result<Vec<Value>, Stopped> {
        let events = self.served(scan.audit().await)?;
        let get = async |path: String| Plain::get(path).send(scan.cluster, PLACE, scan.node, ADMIN_KEY).await;
        // A page seldom ends between two events of different groups with the same time.
        let group = |event| revision(event).map(|revision| revision.group());
        let is_tie = |pair: &[Value]| pair[0]["timestamp"] == pair[1]["timestamp"];
        if let Some(tie) =
            (1..events.len().min(300)).find(|n| is_tie(&events[n - 1..]) && group(&events[n - 1]) != group(&events[*n]))
        {
            self.trace.count("audit pages that end at a tie");
            for limit in [tie, tie + 1] {
                let first = get(format!("/api/v1/audit?limit={limit}")).await;
                if let Some(cursor) = first.as_ref().and_then(|first| first.next_cursor()) {
                    get(format!("/api/v1/audit?limit=3&cursor={cursor}")).await;
                }
            }
        }
        let give_up_at = elapsed() + served::WITHIN;
        let verified = loop {
            match get("/api/v1/audit/verify?consistency=linearizable".to_owned()).await {
                Some(told) if told.status.is_success() => break told.body,
                told if elapsed() > give_up_at => {
                    self.served(Err(format!("no verification of the audit log: {told:?}")))?
                }
                _ => sleep(Duration::from_millis(50)).await,
            }
        };
        self.laws.judge(elapsed(), audit::NAME, audit::check_all(scan.node, &verified, events.len()));
        Ok(events)
    }
}
