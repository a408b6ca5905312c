//! The life of an API key on an idle cluster, from its creation until another key has its name. The
//! model checks which secrets the nodes accept.

use std::time::Duration;

use confman_core::base::WallTime;
use confman_core::host::Clock;
use futures_util::future::join_all;
use serde_json::{Value, json};

use super::checked::Checked;
use super::stage::{PLACE, Stage};
use crate::cluster::Cluster;
use crate::confidential::ADMIN_KEY;
use crate::host::clock::SimClock;
use crate::laws::secrets;
use crate::plain::Plain;
use crate::runtime::cause::spawn;
use crate::runtime::{elapsed, sleep};

/// One that the key may read, and one that it may not.
const ENTRIES: [&str; 2] = ["secrets/k", "vault/k"];
const KEY: &str = "/api/v1/keys/rotated";
/// How long the first rotation keeps the old secret.
const KEPT: Duration = Duration::from_secs(1);
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// Creates, rotates, revokes and recreates an API key, and tries all its secrets after each step.
pub(super) async fn play(stage: &mut Stage) -> Checked {
    let cluster = &stage.cluster.clone();
    let leader = stage.leader;
    let grants = |role| json!({ "name": "rotated", "grants": [{ "role": role, "prefix": "secrets" }] });
    let create = |role| Plain::post("/api/v1/keys", Some(grants(role)));
    let rotate = |keep_old: Option<&str>| Plain::post(format!("{KEY}/rotate"), Some(json!({ "keepOld": keep_old })));
    let steps = [
        create("reader"),
        rotate(Some("1s")),
        rotate(Some("3000d")),
        rotate(None),
        Plain::delete(KEY),
        create("writer"),
    ];
    let mut all: Vec<String> = Vec::new();
    let mut expired = Ok(());
    for (number, step) in steps.iter().enumerate() {
        // A stream that was opened before a step must not report the write after it, if its secret has ended.
        if let Some(secret) = all.last().cloned() {
            let (cluster, watch) = (cluster.clone(), Plain::get("/api/v1/watch").listening(LOOK_EVERY * 3));
            spawn(async move { watch.send(&cluster, PLACE, leader, &secret).await });
            sleep(LOOK_EVERY / 4).await;
        }
        let told = step.send(cluster, PLACE, leader, ADMIN_KEY).await;
        let Some(told) = told.filter(|told| told.status.is_success()) else { break };
        all.extend(told.body["secret"].as_str().map(str::to_owned));
        let read = Plain::get("/api/v1/config/secrets").asking("minVersion", told.version);
        join_all(all.iter().map(|secret| accepting(cluster, &read, secret))).await;
        Plain::set(ENTRIES[usize::from(number == 1)], "").send(cluster, PLACE, leader, ADMIN_KEY).await;
        Plain::get("/api/v1/audit/secrets").send(cluster, PLACE, leader, ADMIN_KEY).await;
        if number == 1 && has_log_time(cluster, &told.body) {
            // A new leader looks for expired secrets later.
            expired = ends(cluster, &read, &all[0]).await;
        }
    }
    if expired.is_err() {
        // A second play creates the key again.
        stage.ask(leader, Plain::delete(KEY)).await;
    }
    stage.without_election(expired)
}

/// Secrets end by log time. While it is ahead of the clocks, because they were wrong before, it stands still.
fn has_log_time(cluster: &Cluster, rotated: &Value) -> bool {
    let log_time = rotated["apiKey"]["createdAt"].as_str().and_then(WallTime::parse);
    let leader = cluster.observe().into_iter().find(|(_, seen)| seen.leads);
    let voters = leader.into_iter().flat_map(|(_, seen)| seen.membership.voters);
    let mut clocks = Vec::from_iter(voters.map(|voter| SimClock::new(cluster.world().clock(voter)).wall()));
    clocks.sort_unstable_by(|one, other| other.cmp(one));
    log_time.zip(clocks.get(clocks.len() / 2)).is_some_and(|(time, majority)| time <= majority.after(KEPT))
}

/// The members that accept a secret.
async fn accepting(cluster: &Cluster, read: &Plain, secret: &str) -> Vec<u64> {
    let accepts =
        async |node| read.send(cluster, PLACE, node, secret).await.filter(|it| it.status.is_success()).map(|_| node);
    join_all(cluster.members().into_iter().map(accepts)).await.into_iter().flatten().collect()
}

/// Nobody writes meanwhile, so the cluster itself must let the secret end.
async fn ends(cluster: &Cluster, read: &Plain, secret: &str) -> Result<(), String> {
    let give_up_at = elapsed() + KEPT + secrets::LATE;
    loop {
        match accepting(cluster, read, secret).await {
            nodes if nodes.is_empty() => return Ok(()),
            nodes if elapsed() > give_up_at => {
                return Err(format!("nodes {nodes:?} still accept a secret that was kept for a second"));
            }
            _ => sleep(LOOK_EVERY).await,
        }
    }
}
