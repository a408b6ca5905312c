//! Rolls a value out to each fleet of a schedule, with the times of production. `laws/fleets.rs` judges the outcomes.

mod direct;
mod process;
mod site;

use std::ops::Range;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use confman_core::config::format_duration;
use futures_util::future::{join_all, join3, select};
use serde_json::{Value, json};
use site::Site;

use super::Course;
use crate::clients::Scan;
use crate::cluster::Cluster;
use crate::confidential::ADMIN_KEY;
use crate::exemptions::Exemption;
use crate::laws::culprit::Accident;
use crate::laws::fleets::{BACK_WITHIN, NEVER, Outcome, PASSES, SHARE, STOPS, restart_time, time_limit};
use crate::laws::rollouts::EVIDENCE;
use crate::laws::{culprit, served};
use crate::plain::Plain;
use crate::probes::Stopped;
use crate::runtime::{elapsed, sleep};
use crate::schedule::{Fleet, Fleets};
use crate::strikes::Strike;
use crate::world::Stop;

const NEW_VALUE: &str = "2";
/// How long a fleet runs before its rollout, so that it has a past.
const WARM_UP: Duration = Duration::from_secs(60);
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// A slow minority must not delay the start of a rollout.
const PUBLISHES_WITHIN: Duration = Duration::from_secs(5);
const DOWNTIME: Duration = Duration::from_secs(5);
/// The cause of the leader's outage. No fault has this number.
const CAUSE: u64 = 1 << 40;
/// False alarms are too rare for one run to measure their rate. The table of exemptions limits it.
const FALSE_ALARMS_MAX: usize = 1;

/// Publishes the change of one fleet, and follows it.
struct Publisher<'a> {
    scan: Scan<'a>,
    fleet: &'a Fleet,
    site: Arc<Site>,
}

impl Course {
    pub(super) async fn rolls_out_to_fleets(&self, scan: Scan<'_>, fleets: &Fleets) -> Result<(), Stopped> {
        self.phase("fleets");
        let publisher = |(fleet, number)| Publisher { scan, fleet, site: Site::new(scan.cluster, fleet, number) };
        let numbered = || fleets.all.iter().zip(0..);
        let rollouts = numbered().filter(|(fleet, _)| !fleet.is_direct).map(|numbered| async move {
            let publisher = publisher(numbered);
            let outcome = select(pin!(publisher.rolls_out()), pin!(publisher.restarts())).await.factor_first().0;
            publisher.site.close();
            outcome
        });
        // A node that fails loses its reports, and with them the last good values.
        let is_calm = !self.schedule.disturbs_fleets();
        let writes = numbered().filter(|(fleet, _)| fleet.is_direct && is_calm).map(|numbered| async move {
            let publisher = publisher(numbered);
            let accident = publisher.writes_directly().await;
            publisher.site.close();
            accident
        });
        let crash = crash_leader(scan.cluster, fleets.leader_crashes_at);
        let (outcomes, accidents, ()) = join3(join_all(rollouts), join_all(writes), crash).await;
        let accidents: Vec<Accident<'_>> = self.served(accidents.into_iter().collect())?;
        self.laws.judge(elapsed(), culprit::NAME, accidents.iter().try_for_each(Accident::check));
        let outcomes: Vec<Outcome<'_>> = self.served(outcomes.into_iter().collect())?;
        for outcome in &outcomes {
            self.trace.count(outcome.class());
            if outcome.fleet.effect.is_none() {
                let excuses = outcome.is_false_alarm().then_some(Exemption::FalseAlarm).into_iter().collect();
                self.trace.count_response("harmless rollout".to_owned(), &excuses);
            }
            self.trace.of_run("fleet", &[], format_args!("{}{}", outcome.class(), outcome.describe()));
        }
        let is_chance = outcomes.iter().filter(|it| it.is_false_alarm()).count() <= FALSE_ALARMS_MAX;
        self.judge_fleets(STOPS, &outcomes, |it| it.check_stops());
        self.judge_fleets(
            PASSES,
            &outcomes,
            |it| if is_chance && it.is_false_alarm() { Ok(()) } else { it.check_passes() },
        );
        self.judge_fleets(SHARE, &outcomes, |it| it.check_share().and(it.check_first_wave()));
        self.judge_fleets(EVIDENCE, &outcomes, |it| it.check_traffic());
        self.stop_if_violated()
    }

    /// A violation names all fleets that break the law.
    fn judge_fleets(&self, law: &'static str, all: &[Outcome<'_>], check: impl Fn(&Outcome<'_>) -> Result<(), String>) {
        let describe =
            |it: &Outcome<'_>| Some(format!("fleet {}: {}{}", it.fleet.name, check(it).err()?, it.describe()));
        let broken = Vec::from_iter(all.iter().filter_map(describe));
        self.laws.judge(elapsed(), law, if broken.is_empty() { Ok(()) } else { Err(broken.join("\n  ")) });
    }
}

async fn crash_leader(cluster: &Cluster, at: Option<u64>) {
    let Some(at) = at else { return };
    sleep(WARM_UP + Duration::from_secs(at)).await;
    let Some(leader) = cluster.leader() else { return };
    cluster.world().trace.note_strike(Strike::new(CAUSE, "crash", &(), &[leader], Some(DOWNTIME)));
    cluster.begin_outage(leader, CAUSE);
    cluster.stop(leader, Stop::Crash);
    sleep(DOWNTIME).await;
    cluster.end_outage(leader, CAUSE);
}

impl<'a> Publisher<'a> {
    async fn rolls_out(&self) -> Result<Outcome<'a>, String> {
        let has_faults = self.scan.cluster.schedule().disturbs_fleets();
        self.write(Plain::set(&format!("{}/k", self.site.namespace), "1")).await?;
        for service in 0..self.fleet.services.unwrap_or(0) {
            let path = format!("/api/v1/namespaces/{}", self.site.namespace_of(service).replace('/', "%2F"));
            self.write(Plain::put(path, json!({ "parents": [self.site.namespace] }))).await?;
        }
        let mut draft = self.draft();
        if let Some(plan) = draft.as_object_mut().filter(|_| self.fleet.is_required).and_then(|it| it.remove("rollout"))
        {
            let policy = json!({ "approvals": 0, "rollout": plan, "rolloutRequired": true });
            self.send(&Plain::put(format!("/api/v1/policies/{}", self.site.namespace), policy)).await?;
        }
        self.site.open();
        sleep(WARM_UP).await;
        let draft = self.write(Plain::post("/api/v1/changes", Some(draft))).await?;
        let path = format!("/api/v1/changes/{}", draft["id"].as_str().unwrap_or_default());
        self.site.begin_incidents();
        sleep(LOOK_EVERY).await;
        let began = elapsed();
        self.write(Plain::post(format!("{path}/publish"), Some(json!({ "digest": draft["digest"] })))).await?;
        let keeps_leader = self.scan.cluster.schedule().fleets.iter().all(|fleets| fleets.leader_crashes_at.is_none());
        if keeps_leader && elapsed() > began + PUBLISHES_WITHIN {
            return Err(format!("the healthy nodes have needed {:?} to publish {path}", elapsed() - began));
        }

        let limit = time_limit(self.fleet, has_faults);
        let (give_up_at, mut stages) = (elapsed() + limit, Vec::<Range<Duration>>::new());
        let read = Plain::get(&path).asking("consistency", ["linearizable"]);
        let end = loop {
            let change = self.send(&read).await?;
            let number = change["progress"]["stage"].as_u64().or(change["lastProgress"]["stage"].as_u64());
            stages.last_mut().into_iter().for_each(|stage| stage.end = elapsed());
            stages.resize(stages.len().max(number.unwrap_or(1) as usize), elapsed()..NEVER);
            self.site.state().stage = stages.len();
            if change["state"] != "scheduled" {
                break change;
            }
            if elapsed() > give_up_at {
                let reason = json!({ "reason": format!("the simulator has waited for {limit:?}") });
                let abort = Plain::post(format!("{path}/abort"), Some(reason));
                abort.send(self.scan.cluster, self.site.place, self.scan.node, ADMIN_KEY).await;
            }
            sleep(LOOK_EVERY).await;
        };
        let ended_at = elapsed();
        stages.iter_mut().for_each(|stage| stage.end = stage.end.min(ended_at));
        let notice = (end["state"] == "draft").then(|| end["notice"].as_str().unwrap_or_default().to_owned());
        let entry = Plain::get(format!("/api/v1/config/{}/-/k", self.site.namespace));
        let value = &self.send(&entry.asking("consistency", ["linearizable"])).await?["value"];
        if (value == NEW_VALUE) != notice.is_none() {
            return Err(format!("the value is {value} after the change has ended as {end}"));
        }
        if notice.is_some() {
            sleep(BACK_WITHIN * if has_faults { 3 } else { 1 } + 2 * restart_time(self.fleet)).await;
        }
        let (processes, wave_min) = (self.site.processes(), self.scan.cluster.schedule().wave_min());
        Ok(Outcome { fleet: self.fleet, processes, stages, ended_at, notice, has_faults, wave_min })
    }

    /// Restarts the instances that the cluster lists as in need of that. Never returns.
    async fn restarts(&self) -> Result<Outcome<'a>, String> {
        let Some(how) = self.fleet.restarts else { return std::future::pending().await };
        loop {
            sleep(3 * LOOK_EVERY).await;
            if self.site.state().instances.iter().all(|instance| instance.waiting == 0) {
                continue;
            }
            let list = self
                .send(&Plain::get(format!("/api/v1/instances/{}", self.site.namespace)).asking("limit", ["1000"]))
                .await?;
            let waiting =
                list["items"].as_array().into_iter().flatten().filter(|it| it["needsRestart"] == json!(["k"]));
            let named = Vec::from_iter(waiting.filter_map(|it| it["name"].as_str()?[1..].parse().ok()));
            self.site.restart_waiting(&named, how).await;
        }
    }

    fn draft(&self) -> Value {
        let Fleet { stages, tolerate_percent, min_outcomes, .. } = self.fleet;
        let stages = stages
            .iter()
            .map(|(percent, bake)| json!({ "percent": percent, "bake": format_duration(Duration::from_secs(*bake)) }));
        let mut draft = json!({
            "reason": "a fleet", "ops": [{ "set": { "namespace": self.site.namespace, "key": "k", "value": NEW_VALUE } }],
            "rollout": { "stages": Value::from_iter(stages), "timeout": "2m", "toleratePercent": tolerate_percent },
        });
        if *min_outcomes > 0 {
            draft["rolloutMinOutcomes"] = json!(min_outcomes);
        }
        draft
    }

    async fn write(&self, request: Plain) -> Result<Value, String> {
        let key = format!("{}{}", self.site.namespace, request.path);
        self.send(&request.with("idempotency-key", key)).await
    }

    /// Repeats a request until it succeeds. The history may remove a published change at once, so 404 counts too.
    async fn send(&self, request: &Plain) -> Result<Value, String> {
        let give_up_at = elapsed() + 3 * served::WITHIN;
        loop {
            match request.send(self.scan.cluster, self.site.place, self.scan.node, ADMIN_KEY).await {
                Some(told) if told.status.is_success() || told.status == 404 => return Ok(told.body),
                told if elapsed() > give_up_at => {
                    return Err(format!("{} gets {}", request.path, json!(told.map(|it| it.body))));
                }
                _ => sleep(LOOK_EVERY).await,
            }
        }
    }
}
