//! An admin writes new values under required stages, and a writer tries to take back any of them without stages.
//!
//! The law is about what the application has received. It knows nothing of revisions, or of the rule for repairs.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::checked::{Checked, require, same};
use super::new_cluster;
use super::stage::Stage;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::plain::Plain;

const PLACE: Place = FIRST_CLIENT + 965;
const STEPS: usize = 60;
/// The entries that the admin writes together.
const WRITES: [&[&str]; 5] =
    [&["app/user", "app/password"], &["app/size"], &["base/size"], &["base/host"], &["app/url"]];

type Values = BTreeMap<String, String>;

#[derive(Default)]
struct Application {
    received: Vec<Values>,
    /// The values that a way back has taken from it.
    discarded: BTreeSet<(String, String)>,
    report: Value,
}

pub(super) async fn play(stage: &mut Stage) -> Checked {
    new_cluster::start(stage).await?;
    let mut revisions = vec![write(stage, &["base/size"], 0).await?];
    stage.ok(1, Plain::put("/api/v1/namespaces/app", json!({ "parents": ["base"] }))).await?;
    for number in 1..=2 {
        revisions.push(write(stage, WRITES[0], number).await?);
    }
    for prefix in ["base", "app"] {
        let policy = json!({ "rollout": { "stages": [{ "percent": 50, "bake": "1h" }] }, "rolloutRequired": true });
        stage.ok(1, Plain::put(format!("/api/v1/policies/{prefix}"), policy)).await?;
    }
    let writer = create_key(stage, "writer").await?;
    let mut application = Application::default();
    application.receives(stage).await?;

    let mut is_newest_by_admin = false;
    for number in 3..STEPS {
        if stage.pick([true, false]) {
            let has_host = application.received.last().is_some_and(|values| values.contains_key("host"));
            let entries = stage.pick(WRITES.into_iter().filter(|entries| has_host || *entries != ["app/url"]));
            stage.steps.push(format!("the admin writes {entries:?}"));
            revisions.push(write(stage, entries, number).await?);
            is_newest_by_admin = true;
            application.receives(stage).await?;
            continue;
        }
        let age = stage.pick([0, 0, 0, 1, 2, 3, 5]).min(revisions.len() - 1);
        let (revision, has_secrets) = (revisions[revisions.len() - 1 - age].clone(), stage.pick([true, true, false]));
        stage.steps.push(format!("the writer reverts {revision}, with secrets: {has_secrets}"));
        let node = stage.pick([1, 2, 3]);
        let reverted = revert(stage, node, &writer, &revision, has_secrets).await?;
        let is_due = is_newest_by_admin && age == 0 && has_secrets;
        require(reverted.is_ok() || !is_due, &format!("a writer cannot take back the newest revision: {reverted:?}"))?;
        is_newest_by_admin &= reverted.is_err();
        revisions.extend(reverted);
        application.receives(stage).await?;
        application.has_gone_back()?;
    }
    failed_fix(stage, &mut application, &writer).await
}

/// Only a publisher gets past a failed fix, and only while the application fails.
async fn failed_fix(stage: &mut Stage, application: &mut Application, writer: &str) -> Checked {
    stage.steps.push("a bad value, and a failed fix".to_owned());
    let publisher = create_key(stage, "publisher").await?;
    write(stage, WRITES[0], STEPS).await?;
    let good = application.receives(stage).await?;
    let bad = write(stage, WRITES[0], STEPS + 1).await?;
    let fix = write(stage, WRITES[0], STEPS + 2).await?;
    require(revert(stage, 2, writer, &fix, true).await?.is_ok(), "a writer cannot take back the fix")?;
    application.receives(stage).await?;
    same("the revert for a healthy application", None, revert(stage, 3, &publisher, &bad, true).await?.ok())?;

    application.report["rejected"] = json!({ "tag": application.report["seen"] });
    application.polls(stage).await?;
    same("the revert by a writer", None, revert(stage, 3, writer, &bad, true).await?.ok())?;
    revert(stage, 3, &publisher, &bad, true).await?.map_err(|refusal| refusal.to_string())?;
    same("the values after an emergency", good, application.receives(stage).await?)
}

async fn create_key(stage: &Stage, role: &str) -> Checked<String> {
    let key = json!({ "name": role, "grants": [{ "role": role }] });
    let created = stage.ok(1, Plain::post("/api/v1/keys", Some(key))).await?;
    for node in [2, 3] {
        stage.caught_up(node).await?;
    }
    Ok(text(&created.body["secret"]))
}

/// Each write has other values. Returns its revision.
async fn write(stage: &Stage, entries: &[&str], number: usize) -> Checked<String> {
    let set = |entry: &&str| {
        let (namespace, key) = entry.split_once('/').unwrap_or_default();
        let value = if key == "url" { format!("{number}://${{host}}") } else { number.to_string() };
        json!({ "set": { "namespace": namespace, "key": key, "value": value, "secret": key == "password" } })
    };
    let txn = json!({ "ops": Value::from_iter(entries.iter().map(set)) });
    Ok(text(&stage.ok(1, Plain::post("/api/v1/txn?override=drill", Some(txn))).await?.body["revision"]))
}

/// Returns the new revision, if the cluster takes the revert without stages. Otherwise it returns the response.
async fn revert(
    stage: &Stage,
    node: u64,
    key: &str,
    revision: &str,
    has_secrets: bool,
) -> Checked<Result<String, Value>> {
    let send = async |path: &str, body: Value| {
        let request = Plain::post(format!("/api/v1/{path}"), Some(body));
        request.send(&stage.cluster, PLACE, node, key).await.ok_or("no response")
    };
    stage.caught_up(node).await?;
    let wish = json!({ "revert": { "revision": revision, "secrets": has_secrets, "byRevision": true } });
    let plan = send("plans", wish).await?.body;
    let done = if let Some(id) = plan["change"].as_str() {
        let request = Plain::post(format!("/api/v1/changes/{id}/revert"), None);
        request.send(&stage.cluster, PLACE, node, key).await.ok_or("no response")?
    } else {
        let mut draft = plan["transactions"][0].clone();
        require(plan["steps"].is_array(), &format!("the plan is {plan}"))?;
        if draft.is_null() {
            return Ok(Err(plan));
        }
        draft["reason"] = json!("a drill");
        draft["restore"] = plan.get("restore").cloned().unwrap_or(json!([]));
        let draft = send("changes", draft).await?.body;
        let path = format!("changes/{}/publish", text(&draft["id"]));
        send(&path, json!({ "digest": draft["digest"], "noRollout": true })).await?
    };
    require([200, 201, 403].contains(&done.status.as_u16()), &format!("the revert gets {}", done.body))?;
    Ok(if done.status == 200 { Ok(text(&done.body["revision"])) } else { Err(done.body) })
}

impl Application {
    async fn polls(&mut self, stage: &Stage) -> Checked<Value> {
        self.report["name"] = json!("app");
        self.report["process"] = json!("1");
        let path = "/api/v1/instances/app?effective=true&consistency=linearizable&wait=0s";
        Ok(stage.expect(2, Plain::post(path, Some(self.report.clone())), &[200, 204]).await?.body)
    }

    /// Gets the current values, and reports that it runs them.
    async fn receives(&mut self, stage: &Stage) -> Checked<Values> {
        let response = self.polls(stage).await?;
        let mut values = self.received.last().cloned().unwrap_or_default();
        if let Some(items) = response["items"].as_array() {
            values = items.iter().map(|item| (text(&item["key"]), text(&item["value"]))).collect();
            let applied = json!({ "tag": response["tag"], "revision": response["revision"] });
            self.report = json!({ "seen": response["tag"], "applied": applied });
            self.polls(stage).await?;
        }
        self.received.push(values.clone());
        Ok(values)
    }

    /// Checks its last values, which no admin has written.
    fn has_gone_back(&mut self) -> Checked {
        let [earlier @ .., before, now] = &self.received[..] else { return Ok(()) };
        let what = |why: &str| format!("the application gets {now:?} after {before:?}: {why}");
        require(now.get("user") == now.get("password"), &what("the password is that of another user"))?;
        require(now.contains_key("host") || !now.contains_key("url"), &what("the url lacks its host"))?;
        for key in before.keys().chain(now.keys()).filter(|key| before.get(*key) != now.get(*key)) {
            require(earlier.iter().any(|old| old.get(key) == now.get(key)), &what("it has never run that"))?;
            let is_discarded = now.get(key).is_some_and(|value| self.discarded.contains(&(key.clone(), value.clone())));
            require(!is_discarded, &what("that was taken back"))?;
            self.discarded.extend(before.get(key).map(|value| (key.clone(), value.clone())));
        }
        Ok(())
    }
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}
