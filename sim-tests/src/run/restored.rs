//! Checks a cluster that was restored from a backup.

use std::time::Duration;

use axum::http::Request as HttpRequest;
use bytes::Bytes;
use confman::base::{GroupId, LogId, WallTime};
use rand::RngExt;

use super::calm::outlives;
use super::{Course, Stopped};
use crate::clients::{self, Plain, Record, Reply, Scan, call, scan};
use crate::cluster::{ADMIN_KEY, Cluster};
use crate::host::net::FIRST_CLIENT;
use crate::laws::{expiry, restored, rows, served, sessions};
use crate::runtime::{elapsed, sleep, within};
use crate::seed::stream;
use crate::world::{RESTORED, Stop};

const PLACE: u64 = FIRST_CLIENT + 981;
/// The share of the restored clusters that run for a day, because that takes a hundred restarts.
const DAY_SHARE: f64 = 0.25;
/// Less than the longest pause that counts in full for the age of an idempotency key.
const LEAP_MS: i64 = 14 * 60_000;
const LEAPS: u64 = 110;

impl Course {
    /// Compares the restored cluster with the final state of the old one.
    pub(super) async fn judge_restored(&self, onto: &Cluster, revision: LogId, old: &Scan) -> Result<(), Stopped> {
        let namespaces: Vec<String> = old.audit.keys().cloned().collect();
        let give_up_at = elapsed() + served::WITHIN;
        let scan = loop {
            match scan(onto, RESTORED, &namespaces).await {
                Ok(scan) => break scan,
                Err(_) if elapsed() < give_up_at => sleep(Duration::from_millis(50)).await,
                Err(why) => return self.restored_badly(format!("the restored node does not serve: {why}")),
            }
        };
        let records: Vec<Record> = self.history.records();
        if let Err(what) = restored::check(&records, old, &scan, revision) {
            return self.restored_badly(what);
        }
        match ask(onto, "GET", "/api/v1/audit/verify", "").await {
            Ok((_, body)) if body["valid"] == true => {}
            Ok((_, body)) => return self.restored_badly(format!("its audit is not valid: {body}")),
            Err(why) => return self.restored_badly(format!("its audit is not verified: {why}")),
        }
        let written = match ask(onto, "PUT", "/api/v1/config/restored/key", r#"{"value":"new"}"#).await {
            Ok((Some(written), _)) => written,
            other => return self.restored_badly(format!("it does not take a write: {other:?}")),
        };
        let newest = records.iter().filter_map(Record::acknowledged).max();
        if let Err(what) = restored::check_token(newest, written) {
            return self.restored_badly(what);
        }
        for token in restored::tokens_to_try(&records, revision) {
            let shown = ask(onto, "GET", &format!("/api/v1/config/restored/key?minVersion={token}"), "").await;
            let unknown = shown.as_ref().is_err_and(|why| why.starts_with("409") && why.contains("version-unknown"));
            if let Err(what) = restored::check_old_token(token, revision, shown.is_ok(), unknown) {
                return self.restored_badly(format!("{what}: {shown:?}"));
            }
        }
        if let Some(newest) = newest.filter(|newest| newest.index > revision.index) {
            // This client was running before the restore.
            let read = outlives(onto, self.schedule.seed, &[RESTORED], newest).await;
            self.laws.judge(elapsed(), sessions::NAME, read);
        }
        match restart(onto, Stop::PowerLoss, &Plain::get("/api/v1/config/restored/key")).await {
            Ok(told) if told.body["value"] == "new" => {}
            other => return self.restored_badly(format!("its write does not survive a power loss: {other:?}")),
        }
        if stream(self.schedule.seed, "restored/day").random_bool(DAY_SHARE) {
            self.trace.count("days until idempotency keys expired");
            let expired = lets_a_day_pass(onto).await;
            self.laws.judge(elapsed(), expiry::NAME, expired);
        }
        if let Some(all) = onto.node(RESTORED).and_then(|(_, serving)| serving.rows(GroupId::MAIN)) {
            self.laws.judge(elapsed(), rows::NAME, rows::check(RESTORED, GroupId::MAIN, &all));
        }
        self.trace.count("backups restored and found whole");
        onto.stop(RESTORED, Stop::PowerLoss);
        Ok(())
    }

    fn restored_badly(&self, what: String) -> Result<(), Stopped> {
        self.laws.judge(elapsed(), restored::NAME, Err(what));
        self.stop_if_violated()
    }
}

/// Restarts the node, and repeats a request until the node serves it.
async fn restart(onto: &Cluster, how: Stop, request: &Plain) -> Result<clients::Answered, String> {
    onto.stop(RESTORED, how);
    onto.start(RESTORED);
    let give_up_at = elapsed() + served::WITHIN;
    while elapsed() < give_up_at {
        sleep(Duration::from_millis(50)).await;
        if let Some(told) =
            request.send(onto, PLACE, RESTORED, ADMIN_KEY).await.filter(|told| !told.status.is_server_error())
        {
            return Ok(told);
        }
    }
    Err("the node does not serve after a restart".to_owned())
}

/// Repeats a write until its idempotency key has expired. Log time follows a leap of the clock only after a restart,
/// which is cheap in a cluster of one node.
async fn lets_a_day_pass(onto: &Cluster) -> Result<(), String> {
    let write = Plain::put("/api/v1/config/restored/day", serde_json::json!({ "value": "" }));
    let once = write.clone().with("idempotency-key", "day");
    let time = |told: &clients::Answered| {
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

type Answered = Result<(Option<LogId>, serde_json::Value), String>;

async fn ask(onto: &Cluster, method: &str, path: &str, body: &str) -> Answered {
    let request = HttpRequest::builder().method(method).uri(path).header("x-api-key", ADMIN_KEY);
    let request = request.header("content-type", "application/json").body(Bytes::from(body.to_owned()));
    let asked = call(onto, PLACE, RESTORED, request.expect("sane parts"));
    match within(Duration::from_secs(10), asked).await {
        Some(Reply::Answer(answer)) if answer.status().is_success() => {
            let version = answer.headers().get("x-confman-version").and_then(|text| text.to_str().ok());
            let body = serde_json::from_slice(answer.body()).map_err(|error| error.to_string())?;
            Ok((version.and_then(|text| text.parse().ok()), body))
        }
        Some(Reply::Answer(answer)) => Err(format!("{} {}", answer.status(), String::from_utf8_lossy(answer.body()))),
        _ => Err("no answer".to_owned()),
    }
}
