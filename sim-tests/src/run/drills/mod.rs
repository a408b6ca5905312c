//! The last part of some runs: a new cluster in which nothing happens by chance.
//!
//! After random faults, most responses to an operator are allowed, and so is any amount of work. Here only one response
//! is right, and work can be counted. Heartbeats are slow, so that minutes of virtual time are cheap.

mod budgets;
mod erasure;
mod judge;
mod laggards;
mod limits;
mod meetings;
mod members;
mod repairs;
mod settings;
mod space;
mod spread;

use std::sync::Arc;
use std::time::Duration;

use axum::http::Response;
use bytes::Bytes;
use confman::base::limits::Limit;
use futures_util::future::try_join_all;
use rand::rngs::StdRng;
use rand::seq::IteratorRandom;
use serde_json::{Value, json};

use super::Course;
use super::checks::{Checked, guarded, with_steps};
use crate::clients::{Plain, Reply, call};
use crate::cluster::{ADMIN_KEY, Cluster, NodeFactory, RESERVED_SEGMENTS, SimNode};
use crate::history::{Answered, History};
use crate::host::files::DiskSettings;
use crate::host::net::{FIRST_CLIENT, NetSettings, Place};
use crate::laws::{Laws, deaths, drills, reports};
use crate::model::shorten;
use crate::runtime::{elapsed, sleep, sleep_until};
use crate::schedule::{DrillKind as Kind, FollowerWrites, Knobs, Schedule};
use crate::seed::stream;
use crate::trace::{Trace, short};
use crate::world::{Stop, World};

pub(super) const PATIENCE: Duration = Duration::from_secs(1_200);
const PLACE: Place = FIRST_CLIENT + 1;
/// The cause of all faults.
const CAUSE: u64 = 1;
const MEMBERS: &str = "/api/v1/cluster/members";
const SPARES: u64 = 6;
const SECOND: Duration = Duration::from_secs(1);
const LOG_ENTRIES_KEPT: u64 = 100;
const SEGMENT_BYTES: u64 = 256 << 10;
const RESERVE_BYTES: u64 = RESERVED_SEGMENTS * SEGMENT_BYTES;

struct Drill {
    cluster: Cluster,
    rng: StdRng,
    /// What was done, for the report of a violation.
    steps: Vec<String>,
    laws: Laws,
    /// See [`judge::laws_of`].
    own_laws: Laws,
}

impl Course {
    /// No node of the run may be left.
    pub(super) async fn passes_a_drill(&self, factory: Arc<dyn NodeFactory>) {
        let Some(kind) = self.schedule.drill else { return };
        self.phase(&format!("drill: {kind:?}"));
        self.trace.count("drills");
        let mut drill = Drill::new(self, factory, self.schedule.seed, if let Kind::Limits = kind { 1 } else { 3 });
        let checked = guarded(PATIENCE, drill.run(kind)).await;
        let world = drill.cluster.world();
        let law = match kind {
            Kind::Settings => drills::SETTINGS,
            Kind::Members => drills::MEMBERS,
            Kind::Limits => drills::LIMITS,
            Kind::Repairs => drills::REPAIRS,
            Kind::Meetings => drills::MEETINGS,
            Kind::Budgets => drills::COSTS,
            Kind::Erasure => drills::ERASURE,
            Kind::Spread => drills::SPREAD,
            Kind::Space => drills::SPACE,
            Kind::Laggards => drills::LAGGARDS,
        };
        self.laws.judge(
            elapsed(),
            law,
            deaths::check(world).and(checked).map_err(|what| with_steps(&what, &drill.steps)),
        );
        for node in world.nodes() {
            drill.cluster.stop(node, Stop::Crash);
        }
        // Its nodes have the numbers of those of the run, so their events are kept apart. Twins still compare them.
        self.trace.of_run("drill", &[], format_args!("hash {}", short(world.trace.identity().0)));
    }
}

impl Drill {
    fn new(course: &Course, factory: Arc<dyn NodeFactory>, seed: u64, nodes: u64) -> Drill {
        let knobs = Knobs {
            heartbeat_ms: 250,
            election_timeout_ms: (750, 1_000),
            append_entries_max: 300,
            log_entries_kept: LOG_ENTRIES_KEPT,
            segment_bytes: SEGMENT_BYTES,
            snapshot_log_bytes: if nodes == 1 { 1 << 30 } else { 1 << 20 },
            follower_writes: FollowerWrites::Forward,
            history: Default::default(),
            upgrade_after_ms: None,
            silent_at_start: None,
            memory_bytes: Some(64 << 20),
            write_timeout_ms: None,
            limits: Default::default(),
        };
        let schedule = Schedule { seed, nodes, spares: SPARES, knobs, groups: None, ..course.schedule.clone() };
        let disk = DiskSettings { sync_us: (300, 310), access_us: (20, 21), ..DiskSettings::default() };
        let net = NetSettings { delay_us: (100, 110), ..NetSettings::default() };
        let world = World::new(schedule.seed, Trace::default(), &Vec::from_iter(1..=schedule.machines()), disk, net);
        let (rng, own_laws) = (stream(schedule.seed, "drill"), judge::laws_of(&world, &schedule.knobs));
        Drill {
            cluster: Cluster::new(world, factory, schedule, History::judged_by(own_laws.clone())),
            own_laws,
            rng,
            steps: Vec::new(),
            laws: course.laws.clone(),
        }
    }

    async fn run(&mut self, kind: Kind) -> Checked {
        sleep_until(Duration::from_secs(elapsed().as_secs() + 1)).await;
        if kind == Kind::Meetings {
            Box::pin(meetings::form(self)).await?;
        }
        self.cluster.start_all();
        sleep(SECOND * 5).await;
        self.ok(1, lead(1)).await?;
        match kind {
            Kind::Settings => Box::pin(settings::check(self)).await,
            Kind::Members => Box::pin(members::check(self)).await,
            Kind::Limits => Box::pin(limits::check(self)).await,
            Kind::Repairs => Box::pin(repairs::check(self)).await,
            Kind::Meetings => Box::pin(meetings::check(self)).await,
            Kind::Budgets => Box::pin(budgets::check(self)).await,
            Kind::Erasure => Box::pin(erasure::check(self)).await,
            Kind::Spread => Box::pin(spread::check(self)).await,
            Kind::Space => Box::pin(space::check(self)).await,
            Kind::Laggards => Box::pin(laggards::check(self)).await,
        }
    }

    fn pick<T>(&mut self, choices: impl IntoIterator<Item = T>) -> T {
        choices.into_iter().choose(&mut self.rng).expect("there are choices")
    }

    fn node(&self, node: u64) -> Checked<Arc<dyn SimNode>> {
        Ok(self.cluster.node(node).ok_or(format!("node {node} does not run"))?.1)
    }

    /// Sends a request, which must get one of these statuses.
    async fn expect(&self, node: u64, request: Plain, statuses: &[u16]) -> Checked<Answered> {
        let request = request.within(SECOND * 60);

        match Box::pin(request.send(&self.cluster, PLACE, node, key_for(&request))).await {
            Some(told) if statuses.contains(&told.status.as_u16()) => Ok(told),
            told => {
                let told = told.map_or("nothing".to_owned(), |told| shorten(&format!("{} {}", told.status, told.body)));
                Err(format!(
                    "{} {} at node {node} must get {statuses:?}, and gets {told}",
                    request.method, request.path
                ))?
            }
        }
    }

    async fn ok(&self, node: u64, request: Plain) -> Checked<Answered> {
        self.expect(node, request, &[200, 201, 204]).await
    }

    /// Each of some clients sends a number of requests, one after the other. All requests have numbers of their own.
    async fn clients(&self, node: u64, (clients, each): (usize, usize), request: &dyn Fn(usize) -> Plain) -> Checked {
        let client = async |client| {
            for n in 0..each {
                self.ok(node, request(client * each + n)).await?;
            }
            Ok(())
        };
        try_join_all((0..clients).map(client)).await.map(drop)
    }

    /// A response with all its headers.
    async fn raw(&self, node: u64, request: Plain) -> Checked<Response<Bytes>> {
        match Box::pin(call(&self.cluster, PLACE, node, request.to_http(&request.path, key_for(&request)))).await {
            Reply::Answer(response) => Ok(response),
            _ => Err(format!("{} at node {node} has no response", request.path))?,
        }
    }

    /// Checks that a response has all that is expected.
    async fn shows(&self, node: u64, path: &str, expected: Value) -> Checked {
        let told = self.ok(node, Plain::get(path)).await?;
        let found = told.body.as_str().map_or(told.body.clone(), reports::samples);
        Ok(reports::check_has(&expected, &found).map_err(|what| format!("{path} at node {node}: {what}"))?)
    }

    /// Waits until a node has all that is committed.
    async fn caught_up(&self, node: u64) -> Checked {
        let read = Plain::get("/api/v1/namespaces?consistency=linearizable");
        repeat(SECOND / 20, async || self.ok(node, read.clone()).await).await.map(drop)
    }

    async fn start(&self, node: u64) -> Checked {
        self.cluster.start(node);
        self.caught_up(node).await
    }

    async fn restart(&self, node: u64) -> Checked {
        self.cluster.end(node).await;
        self.start(node).await
    }

    /// Starts a spare machine. Returns the body of a request that adds it.
    async fn newcomer(&self, node: u64) -> Value {
        self.cluster.take_into_service(node);
        sleep(SECOND).await;
        json!({ "id": node, "peer": self.cluster.peer_address(node), "url": self.cluster.url(node) })
    }
}

/// Repeats a check while elections and moves may be going on.
async fn soon<T>(check: impl AsyncFn() -> Checked<T>) -> Checked<T> {
    repeat(SECOND / 2, check).await
}

async fn repeat<T>(pause: Duration, check: impl AsyncFn() -> Checked<T>) -> Checked<T> {
    let give_up_at = elapsed() + SECOND * 30;
    loop {
        match check().await {
            Err(_) if elapsed() < give_up_at => sleep(pause).await,
            checked => return checked,
        }
    }
}

/// Lowers a limit of all nodes for a while.
async fn with_low(limit: &Limit, low: usize, work: impl Future<Output = Checked>) -> Checked {
    let usual = limit.get();
    limit.set(low);
    let done = work.await;
    limit.set(usual);
    done
}

/// Empty if the request has a credential of its own.
fn key_for(request: &Plain) -> &'static str {
    if request.path.contains("ticket=") || request.path.starts_with("/v1/") { "" } else { ADMIN_KEY }
}

fn lead(node: u64) -> Plain {
    Plain::post("/api/v1/cluster/leader", Some(json!({ "node": node })))
}

fn propose(ops: Value) -> Plain {
    Plain::post("/api/v1/changes", Some(json!({ "reason": "a drill", "ops": ops })))
}

/// A step of a change request, which is the body of a response.
fn step(change: &Value, step: &str) -> Plain {
    let body = match step {
        "publish" => Some(json!({ "digest": change["digest"] })),
        "comments" => Some(json!({ "text": "t" })),
        _ => None,
    };
    Plain::post(format!("/api/v1/changes/{}/{step}", change["id"].as_str().unwrap_or_default()), body)
}

fn secret(entry: &str, value: &str) -> Plain {
    Plain::put(format!("/api/v1/config/{entry}"), json!({ "value": value, "secret": true }))
}

/// The operations that set the keys with these numbers.
fn sets(namespace: &str, keys: impl IntoIterator<Item = usize>, value: &str) -> Value {
    keys.into_iter()
        .map(|n| json!({ "set": { "namespace": namespace, "key": format!("k{n:04}"), "value": value } }))
        .collect()
}

fn txn(ops: Value) -> Plain {
    Plain::post("/api/v1/txn", Some(json!({ "ops": ops })))
}
