//! After the faults: without disturbances, nodes respond promptly, also after a time without requests.

use std::time::Duration;

use confman::base::{GroupId, LogId};
use rand::RngExt;
use rand::seq::IndexedRandom;
use serde_json::json;

use super::leaders::{group_now, who_leads};
use super::{Course, Stopped, spawn};
use crate::clients::{Plain, Regular};
use crate::cluster::{ADMIN_KEY, Cluster};
use crate::history::Answered;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::prompt::{self, Prompt};
use crate::laws::{Laws, sessions, tickets};
use crate::runtime::{elapsed, sleep};
use crate::schedule::Expect;
use crate::seed::stream;

const PLACE: Place = FIRST_CLIENT + 986;

/// Each round starts after one of these pauses, because the next write often wakes up a stuck task.
const SILENCES_MS: [u64; 4] = [0, 400, 2_000, 7_000];
const ROUNDS: u64 = 2;
/// Much longer than a response may take, so that the law can distinguish a late response from a missing one.
const PATIENCE: Duration = Duration::from_secs(8);
/// How long a watch lasts: first without writes, then for the time that a response may take.
const LISTENS: Duration = Duration::from_millis(2_500);
/// How long before that write some requests wait for it, and give up.
const GIVE_UP: Duration = Duration::from_millis(500);

impl Course {
    /// Sends several kinds of requests to every node, all nodes at the same time.
    pub(super) async fn answers_at_once(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let mut rng = stream(self.schedule.seed, "calm");
        for round in 1..=ROUNDS {
            sleep(Duration::from_millis(*SILENCES_MS.choose(&mut rng).expect("there are some"))).await;
            let ask = |node| {
                let asking = Asking { cluster: cluster.clone(), node, round };
                spawn(asking.ask_all(self.laws.clone()))
            };
            let asking: Vec<_> = cluster.members().into_iter().map(ask).collect();
            for each in asking {
                each.await?;
            }
            self.stop_if_violated()?;
        }
        Ok(())
    }

    /// Watches on every node while there are no writes. Then a write must reach all watches promptly, whatever other
    /// requests have waited for.
    pub(super) async fn hears_at_once(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let Some((term, leader)) = who_leads(cluster) else { return Ok(()) };
        let listening = |node| {
            let cluster = cluster.clone();
            let hears = async move {
                (node, heard(&cluster, node, Plain::get("/api/v1/watch?namespace=calm").listening(LISTENS)).await)
            };
            spawn(hears)
        };
        let polling = |node| {
            let cluster = cluster.clone();
            spawn(async move { (node, polls(&cluster, node, "heard").await) })
        };
        let listening = cluster.members().into_iter().map(listening);
        let listening: Vec<_> = listening.chain(cluster.members().into_iter().map(polling)).collect();
        sleep(LISTENS - prompt::WITHIN - GIVE_UP).await;
        for node in cluster.members() {
            spawn(gives_up(cluster.clone(), node));
        }
        sleep(GIVE_UP).await;
        let set = |namespace| json!({ "set": { "namespace": namespace, "key": "heard", "value": "h1|" } });
        let write = match stream(self.schedule.seed, "calm/heard").random_bool(0.5) {
            true => Plain::set("calm/heard", "h1|"),
            // The watched change is not the first one of its revision.
            false => Plain::post("/api/v1/txn", Some(json!({ "ops": [set("before"), set("calm")] }))),
        };
        let written = write.within(PATIENCE).send(cluster, PLACE, leader, ADMIN_KEY).await;
        for each in listening {
            let (node, heard) = each.await?;
            if written.as_ref().is_none_or(|told| !told.status.is_success())
                || who_leads(cluster) != Some((term, leader))
            {
                continue;
            }
            let told = match heard {
                Ok(text) if text.contains("h1|") => Ok(()),
                Ok(text) => Err(format!("a watch on node {node} does not tell of h1 within a second: {text:?}")),
                Err(why) => Err(format!("node {node} allows no watch: {why}")),
            };
            self.laws.judge(elapsed(), prompt::NAME, told);
        }
        self.stop_if_violated()
    }

    /// Checks promises that need only a few requests: tickets and sessions.
    pub(super) async fn keeps_small_promises(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let Some(leads) = who_leads(cluster) else { return Ok(()) };
        let (mut judged, members) = (Vec::new(), cluster.members());
        if self.schedule.expect == Expect::Holds {
            judged.push((tickets::NAME, admits_one_watch(cluster, members[0], members[members.len() - 1]).await));
        }
        let applied = cluster.observe().into_iter().filter_map(|(_, seen)| seen.applied).max().unwrap_or_default();
        let lost = LogId::new(applied.term.0, applied.index.0 + 1_000_000);
        judged.push((sessions::NAME, outlives(cluster, self.schedule.seed, &members, lost).await));
        // During an election, nodes cannot respond.
        if who_leads(cluster) == Some(leads) {
            judged.into_iter().for_each(|(law, judged)| self.laws.judge(elapsed(), law, judged));
        }
        self.stop_if_violated()
    }

    /// Whether the run can have the longer checks. A long one without watchers is for a few things at a time.
    pub(super) fn checks_all(&self) -> bool {
        self.schedule.checks.is_some() || self.schedule.workload.watchers > 0
    }
}

struct Asking {
    cluster: Cluster,
    node: u64,
    round: u64,
}

impl Asking {
    async fn ask_all(self, laws: Laws) {
        let entry = format!("calm/node.{}", self.node);
        let (path, set) = (format!("/api/v1/config/{entry}"), |n| Plain::set(&entry, &format!("q{}.{n}", self.round)));
        self.ask(&laws, set(1), false).await;
        self.ask(&laws, Plain::get(&path), true).await;
        self.ask(&laws, set(2), false).await;
        self.ask(&laws, Plain::delete(&path), false).await;
        self.ask(&laws, Plain::get(&path), true).await;
        let last = self.ask(&laws, set(3), false).await;
        // A read at the current time must succeed once that time has passed, also if no more writes follow.
        let time = last.as_ref().and_then(|last| last.body["updatedAt"].as_str());
        self.ask(&laws, Plain::get(&path).asking("at", time), false).await;
    }

    /// `at_hand`: the request reads a state that the node has already applied, according to its own report.
    async fn ask(&self, laws: &Laws, request: Plain, at_hand: bool) -> Option<Answered> {
        let applied = self.cluster.node(self.node).and_then(|(_, node)| node.observe().applied);
        // A read that names a revision of another group is linearizable.
        let (since, within) = if at_hand && group_now(&self.cluster, "calm") == GroupId::MAIN {
            (applied, prompt::WITHIN_AT_HAND)
        } else {
            (None, prompt::WITHIN)
        };
        let (leads, began, request) = (who_leads(&self.cluster), elapsed(), request.asking("minVersion", since));
        let told = request.clone().within(PATIENCE).send(&self.cluster, PLACE, self.node, ADMIN_KEY).await;
        let judged = Prompt { within, took: elapsed() - began }.judge(told.as_ref());
        // An unexpected election takes time, so the response may be late.
        if leads.is_some() && leads == who_leads(&self.cluster) {
            laws.judge(
                elapsed(),
                prompt::NAME,
                judged.map_err(|why| format!("{} {} at node {}: {why}", request.method, request.path, self.node)),
            );
        } else {
            self.cluster.world().trace.count("requests excused for an election");
        }
        told
    }
}

/// A long poll for a write that comes later. Returns the complete text.
pub(super) async fn polls(cluster: &Cluster, node: u64, key: &str) -> Result<String, String> {
    let path = format!("/api/v1/watch?namespace=calm&prefix={key}&wait={}ms", LISTENS.as_millis());
    heard(cluster, node, Plain::get(path)).await
}

async fn heard(cluster: &Cluster, node: u64, watch: Plain) -> Result<String, String> {
    match watch.within(PATIENCE).send(cluster, PLACE, node, ADMIN_KEY).await {
        Some(told) if told.status.is_success() => Ok(told.body.to_string()),
        Some(told) => Err(told.status.to_string()),
        None => Err("no answer".to_owned()),
    }
}

/// Waits briefly for the next log entry, as the watches do.
async fn gives_up(cluster: Cluster, node: u64) {
    let applied = cluster.node(node).and_then(|(_, node)| node.observe().applied).unwrap_or_default();
    let next = LogId::new(applied.term.0, applied.index.0 + 1);
    let path = format!("/api/v1/config/calm?minVersion={next}&timeout=100ms");
    let _refused = Plain::get(path).send(&cluster, PLACE, node, ADMIN_KEY).await;
}

/// Watches twice at a node with one ticket of another node.
async fn admits_one_watch(cluster: &Cluster, at: u64, of: u64) -> Result<(), String> {
    let given = Plain::post("/api/v1/watch/ticket", None).send(cluster, PLACE, of, ADMIN_KEY).await;
    let ticket = given.as_ref().and_then(|given| given.body["ticket"].as_str()).ok_or("no ticket")?;
    let watch = Plain::get(format!("/api/v1/watch?wait=0ms&ticket={ticket}"));
    let (first, second) = (watch.send(cluster, PLACE, at, "").await, watch.send(cluster, PLACE, at, "").await);
    let [first, second] = [first, second].map(|told| told.map_or(0, |told| told.status.as_u16()));
    tickets::check(first, second)
}

/// Continues a session that has seen a version which is lost.
pub(super) async fn outlives(cluster: &Cluster, seed: u64, nodes: &[u64], lost: LogId) -> Result<(), String> {
    let client = Regular::new(cluster, PLACE, seed, nodes);
    client.has_seen(lost);
    // This read may fail.
    let _first = client.reads().await;
    sessions::check(client.reads().await.err().map(|error| error.to_string()))
}
