//! A small fleet with a namespace of its own. It gets one change after the faults, or while lasting ones stay.

use std::sync::Arc;
use std::time::Duration;

use rand::seq::IndexedRandom;
use serde_json::{Value, json};

use super::checked::{Checked, needs};
use super::stage::Stage;
use crate::clients::{FATAL, Program, REFUSED, Scan, Team};
use crate::confidential::ADMIN_KEY;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::rollouts::{ENDS, QUIET, WAIT};
use crate::laws::{applications, served};
use crate::plain::Plain;
use crate::runtime::cause::spawn;
use crate::runtime::{elapsed, sleep};

const PLACE: Place = FIRST_CLIENT + 964;
/// The namespace of the fleet.
pub const FLEET: &str = "fleet";
const INSTANCES: usize = 4;
const GOOD: &str = "2";
/// A stage waits this long for the successor of a canary that has left.
const REPLACED_WITHIN: Duration = Duration::from_secs(35);

struct Fleet<'a> {
    scan: Scan<'a>,
    programs: Vec<Arc<Program>>,
    /// Without lasting faults.
    is_calm: bool,
}

pub(super) async fn play(stage: &mut Stage) -> Checked {
    let schedule = stage.schedule();
    needs(schedule.workload.has_rollouts(), "a workload with rollouts")?;
    let team = Team::new(stage.cluster.clone(), stage.laws.clone(), schedule.workload.clone(), Arc::default());
    team.end();
    let programs = Vec::from_iter((50..).take(INSTANCES).map(|n| Arc::new(Program::steady(n, FLEET, &team))));
    let is_calm = schedule.liveness.is_none();
    let value = *[GOOD, FATAL, REFUSED].choose(&mut stage.rng).expect("there are choices");
    let fleet = Fleet { scan: Scan { cluster: &stage.cluster, node: stage.follower }, programs, is_calm };
    // A process that fails to start without the namespace would be listed for half a minute.
    let created = fleet.write(Plain::set(&format!("{FLEET}/k"), "1")).await;
    let tasks = Vec::from_iter(fleet.programs.iter().map(|program| spawn(program.clone().runs())));
    if let Err((law, what)) = created.and(fleet.gets(value).await) {
        stage.judge(law, Err(format!("a rollout of the value {value}: {what}")));
    }
    tasks.iter().for_each(|task| task.abort());
    fleet.programs.iter().for_each(|program| stage.cluster.history().add_lives(program.lives()));
    Ok(())
}

type Broken = (&'static str, String);

impl Fleet<'_> {
    /// Repeats a request until its response is as wanted.
    async fn until(&self, request: &Plain, wanted: &str, is_wanted: impl Fn(&Value) -> bool) -> Result<Value, Broken> {
        let give_up_at = elapsed() + REPLACED_WITHIN + served::WITHIN * if self.is_calm { 1 } else { 3 };
        let mut node = self.scan.node;
        loop {
            match request.send(self.scan.cluster, PLACE, node, ADMIN_KEY).await {
                Some(told) if told.status.is_success() && is_wanted(&told.body) => return Ok(told.body),
                told if elapsed() > give_up_at => {
                    return Err((ENDS, format!("not {wanted}: {}", json!(told.map(|it| it.body)))));
                }
                told => {
                    // An instance can stay at a node that only the leader reaches.
                    let is_partial = told.is_some_and(|told| told.body["unreachable"][0].is_number());
                    node = self.scan.cluster.leader().filter(|_| is_partial).unwrap_or(self.scan.node);
                    sleep(Duration::from_millis(250)).await
                }
            }
        }
    }

    async fn write(&self, request: Plain) -> Result<Value, Broken> {
        self.until(&request.clone().with("idempotency-key", request.path), "written", |_| true).await
    }

    /// The number of instances that have ever held a value.
    fn reached_by(&self, value: &str) -> usize {
        let has_held =
            |it: &&Arc<Program>| it.lives().iter().flat_map(|life| &life.values).any(|(_, held)| held["k"][1] == value);
        self.programs.iter().filter(has_held).count()
    }

    fn holding(&self, value: &str) -> impl Iterator<Item = &Arc<Program>> {
        self.programs.iter().filter(move |program| program.value().is_some_and(|held| held["k"][1] == value))
    }

    async fn gets(&self, value: &str) -> Result<(), Broken> {
        let is_current = |list: &Value| (0..INSTANCES).all(|n| list["items"][n]["status"] == "current");
        self.until(&Plain::get(format!("/api/v1/instances/{FLEET}")), "all are current", is_current).await?;
        // One canary of a good change leaves.
        let (percent, canaries) = if value == GOOD { (75, 3) } else { (5, 1) };
        let timeout = if value == FATAL && self.is_calm { "2s" } else { "25s" };
        let draft = json!({
            "reason": FLEET, "ops": [{ "set": { "namespace": FLEET, "key": "k", "value": value } }],
            "rollout": { "stages": [{ "percent": percent, "bake": "1s" }], "timeout": timeout, "toleratePercent": 0 },
        });
        let draft = self.write(Plain::post("/api/v1/changes", Some(draft))).await?;
        let change = Plain::get(format!("/api/v1/changes/{}", draft["id"].as_str().unwrap_or_default()));
        self.write(Plain::post(format!("{}/publish", change.path), Some(json!({ "digest": draft["digest"] })))).await?;
        // A follower may still show the draft.
        let is_picked = |it: &Value| it["revision"] != draft["revision"] && it["progress"]["canaries"] != 0;
        let picked = self.until(&change, "picked", is_picked).await?;
        if self.is_calm {
            self.is_prompt_and_quiet(&change, &picked, (value, canaries)).await?;
        }
        let leaves = self.holding(GOOD).next().filter(|_| self.is_calm);
        leaves.inspect(|program| program.dismiss());
        // The history may remove a published change at once.
        let open = Plain::get(format!("/api/v1/changes?state=scheduled&namespace={FLEET}"));
        self.until(&open, "ended", |list| list["items"] == json!([])).await?;
        let published = if value == GOOD { GOOD } else { "1" };
        let has_converged = |entry: &Value| entry["value"] == published && self.holding(published).count() == INSTANCES;
        let entry = Plain::get(format!("/api/v1/config/{FLEET}/k"));
        if let Err((law, what)) = self.until(&entry, &format!("all hold {published}"), has_converged).await {
            return Err((law, format!("{what}\n  {}", self.describe(&change).await)));
        }
        match self.reached_by(value) {
            count if value != GOOD && count > canaries => Err((ENDS, format!("it has reached {count} instances"))),
            _ => Ok(()),
        }
    }

    /// What became of the change, and what the instances hold.
    async fn describe(&self, change: &Plain) -> String {
        let held = Value::from_iter(self.programs.iter().map(|it| it.value().map(|held| held["k"][1].clone())));
        let told = change.send(self.scan.cluster, PLACE, self.scan.node, ADMIN_KEY).await;
        let change = told.map(|it| it.body).unwrap_or_default();
        format!("the instances hold {held}. The change is {}, with the notice {}", change["state"], change["notice"])
    }

    /// The canaries get the overlay before their polls end. A rejection aborts at once, and other reports write nothing.
    async fn is_prompt_and_quiet(
        &self,
        change: &Plain,
        picked: &Value,
        (value, canaries): (&str, usize),
    ) -> Result<(), Broken> {
        sleep(applications::WITHIN + WAIT).await;
        let now = self.until(change, "read", |_| true).await?;
        if self.reached_by(value) < canaries || (value == REFUSED && now["state"] != "draft") {
            return Err((
                ENDS,
                format!("it has reached {} of {canaries} canaries, and is {now}", self.reached_by(value)),
            ));
        }
        if now["progress"].is_object() && now["progress"] == picked["progress"] && now["revision"] != picked["revision"]
        {
            return Err((
                QUIET,
                format!("it was written again at {}, with the same {}", now["revision"], now["progress"]),
            ));
        }
        Ok(())
    }
}
