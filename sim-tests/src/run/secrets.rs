//! After the faults: the life of an API key on an idle cluster, from its creation until another key has its name.

use std::time::Duration;

use axum::http::StatusCode;
use confman::base::{LogId, WallTime};
use confman::host::Clock;
use rand::RngExt;
use serde_json::json;

use super::leaders::who_leads_members;
use super::{Course, Stopped};
use crate::clients::{Answered, Plain, audited};
use crate::cluster::{ADMIN_KEY, Cluster};
use crate::host::clock::SimClock;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::evidence::{self, Values};
use crate::laws::secrets;
use crate::runtime::{elapsed, sleep};
use crate::seed::stream;

/// The share of the runs with this check, because it takes some seconds.
const SHARE: f64 = 0.6;
const PLACE: Place = FIRST_CLIENT + 984;
const KEY: &str = "/api/v1/keys/rotated";
/// The namespace of the grants. Its audit log also has the events of the key.
const NAMESPACE: &str = "secrets";
/// How long the first rotation keeps the old secret.
const KEPT: Duration = Duration::from_secs(1);
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// Why the life of the key ended early.
enum Ended {
    /// A request failed. Other laws check that.
    Unclear,
    Wrong(&'static str, String),
}

impl Course {
    /// Creates, rotates, revokes and recreates an API key, and checks after each step which nodes accept its secrets.
    pub(super) async fn ends_secrets(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let is_due = stream(self.schedule.seed, "secrets").random_bool(SHARE) && self.checks_all();
        let Some(leads) = who_leads_members(cluster).filter(|_| is_due) else { return Ok(()) };
        let key = Key { cluster, leader: leads.1 };
        match key.lives().await {
            Ok(()) => self.trace.count("API keys rotated"),
            // A new leader looks for expired secrets later.
            Err(Ended::Wrong(law, what)) if who_leads_members(cluster) == Some(leads) => {
                self.laws.judge(elapsed(), law, Err(what));
            }
            Err(_) => {}
        }
        self.stop_if_violated()
    }
}

struct Key<'a> {
    cluster: &'a Cluster,
    leader: u64,
}

impl Key<'_> {
    async fn lives(&self) -> Result<(), Ended> {
        let (all, mut values) = (self.cluster.members(), Values::default());
        let created = self.create("reader").await?;
        let first = secret(&created)?;
        self.check("the first secret", &first, created.version, &all).await?;
        self.read_audit(&mut values).await?;

        let rotated = self.rotate(KEPT).await?;
        let second = secret(&rotated)?;
        // Secrets end by log time. While it is ahead of the clocks, because one was wrong before, it stands still.
        let log_time = created.body["apiKey"]["createdAt"].as_str().and_then(WallTime::parse).ok_or(Ended::Unclear)?;
        let clock = SimClock::new(self.cluster.world().clock(self.leader));
        let has_end = log_time <= clock.wall().after(KEPT);
        if has_end {
            self.wait_for_the_end_of(&first).await?;
        }

        let again = self.rotate(Duration::from_secs(3_600)).await?;
        let third = secret(&again)?;
        if has_end {
            self.check("a secret that has ended, after another rotation,", &first, again.version, &[]).await?;
        }
        self.check("the secret that a rotation keeps", &second, again.version, &all).await?;
        self.check("the newest secret", &third, again.version, &all).await?;

        let replaced = self.rotate(Duration::ZERO).await?;
        let fourth = secret(&replaced)?;
        self.check("a secret that was replaced, and not kept,", &third, replaced.version, &[]).await?;
        self.check("a secret that was kept, until the next rotation,", &second, replaced.version, &[]).await?;
        self.check("the newest secret", &fourth, replaced.version, &all).await?;

        let revoked = self.send(Plain::delete(KEY)).await?;
        self.check("a secret that was replaced before its key was revoked", &third, revoked.version, &[]).await?;
        self.check("a secret of a revoked key", &fourth, revoked.version, &[]).await?;
        let recreated = self.create("writer").await?;
        self.check("a secret of an earlier key with the same name", &fourth, recreated.version, &[]).await?;
        self.check("the secret of the new key", &secret(&recreated)?, recreated.version, &all).await?;
        self.read_audit(&mut values).await
    }

    /// Sends a request of an admin to the leader.
    async fn send(&self, request: Plain) -> Result<Answered, Ended> {
        let told = request.send(self.cluster, PLACE, self.leader, ADMIN_KEY).await;
        told.filter(|told| told.status.is_success()).ok_or(Ended::Unclear)
    }

    async fn create(&self, role: &str) -> Result<Answered, Ended> {
        let new = json!({ "name": "rotated", "grants": [{ "role": role, "prefix": NAMESPACE }] });
        self.send(Plain::post("/api/v1/keys", Some(new))).await
    }

    /// By default, a rotation does not keep the old secret.
    async fn rotate(&self, keep_old: Duration) -> Result<Answered, Ended> {
        let kept =
            if keep_old.is_zero() { json!({}) } else { json!({ "keepOld": format!("{}s", keep_old.as_secs()) }) };
        self.send(Plain::post(format!("{KEY}/rotate"), Some(kept))).await
    }

    async fn check(&self, what: &str, secret: &str, version: Option<LogId>, expected: &[u64]) -> Result<(), Ended> {
        let accepting = self.accepting(secret, version).await?;
        secrets::check(what, &accepting, expected).map_err(|what| Ended::Wrong(secrets::NAME, what))
    }

    /// The members that accept a secret, once they have applied this version.
    async fn accepting(&self, secret: &str, version: Option<LogId>) -> Result<Vec<u64>, Ended> {
        let since = version.map(|version| format!("?minVersion={version}")).unwrap_or_default();
        let read = Plain::get(format!("/api/v1/config/{NAMESPACE}{since}"));
        let mut accepting = Vec::new();
        for node in self.cluster.members() {
            match read.send(self.cluster, PLACE, node, secret).await.map(|told| told.status) {
                Some(StatusCode::OK) => accepting.push(node),
                Some(StatusCode::UNAUTHORIZED) => {}
                _ => return Err(Ended::Unclear),
            }
        }
        Ok(accepting)
    }

    /// Nobody writes meanwhile, so the cluster itself must let the secret end.
    async fn wait_for_the_end_of(&self, secret: &str) -> Result<(), Ended> {
        let give_up_at = elapsed() + KEPT + secrets::LATE;
        loop {
            let accepting = self.accepting(secret, None).await?;
            match secrets::check("a secret that was kept for a second", &accepting, &[]) {
                Ok(()) => return Ok(()),
                Err(what) if elapsed() > give_up_at => return Err(Ended::Wrong(secrets::NAME, what)),
                Err(_) => sleep(LOOK_EVERY).await,
            }
        }
    }

    /// Checks that the events of the key still show what they showed before.
    async fn read_audit(&self, values: &mut Values) -> Result<(), Ended> {
        let events = audited(self.cluster, self.leader, NAMESPACE).await.map_err(|_| Ended::Unclear)?;
        let added = events.iter().try_for_each(|event| values.add(event));
        added.map_err(|what| Ended::Wrong(evidence::NAME, what))
    }
}

fn secret(told: &Answered) -> Result<String, Ended> {
    told.body["secret"].as_str().map(str::to_owned).ok_or(Ended::Unclear)
}
