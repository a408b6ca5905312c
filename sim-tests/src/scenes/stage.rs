//! The context of every scene: a cluster, random choices, and the usual requests.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use axum::http::Response;
use bytes::Bytes;
use confman_core::base::limits::Limit;
use futures_util::future::try_join_all;
use rand::rngs::StdRng;
use rand::seq::IteratorRandom;
use serde_json::{Value, json};

use super::checked::{Checked, Undecided, require, same};
use crate::clients::{Backup, Operator, Reply, call};
use crate::cluster::leaders::{groups_survive, head, newest_registry, who_leads};
use crate::cluster::{Cluster, SimNode};
use crate::confidential::ADMIN_KEY;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::{Laws, reports};
use crate::model::{Answered, shorten};
use crate::plain::Plain;
use crate::probes;
use crate::runtime::cause::spawn;
use crate::runtime::{elapsed, sleep};
use crate::schedule::Schedule;
use crate::world::Stop;

/// The place of the scenes on the network.
pub(super) const PLACE: Place = FIRST_CLIENT + 989;
/// The cause of the faults and outages of scenes. Those of the schedule have smaller numbers.
pub(super) const CAUSE: u64 = 1 << 32;
pub(super) const SECOND: Duration = Duration::from_secs(1);
pub(super) const LOOK_EVERY: Duration = Duration::from_millis(100);
/// Longer than the write timeout of the nodes.
pub(super) const PATIENCE: Duration = Duration::from_secs(6);
/// Nodes take snapshots and remove history within this time.
const QUIET: Duration = Duration::from_millis(1_500);

pub(super) struct Stage {
    pub cluster: Cluster,
    /// The laws of the run.
    pub laws: Laws,
    pub rng: StdRng,
    /// The leader of group 0 when the scene began.
    pub leader: u64,
    /// Another voter, if there is one.
    pub follower: u64,
    /// Until this changes, there has been no election. `None` if an election is no reason to play the scene again.
    pub leaders: Option<(u64, u64)>,
    /// The audit log, once the model has checked it.
    pub events: Arc<[Value]>,
    /// What was done, for the report of a violation.
    pub steps: Vec<String>,
    /// A cluster that the scene has restored, for the run to check.
    pub restored: Option<(Cluster, Backup)>,
}

impl Stage {
    pub fn schedule(&self) -> &Schedule {
        self.cluster.schedule()
    }

    pub fn election_timeout_max(&self) -> Duration {
        Duration::from_millis(self.schedule().knobs.election_timeout_ms.1)
    }

    pub fn count(&self, what: &'static str) {
        self.cluster.world().trace.count(what);
    }

    /// Records the result of another law than that of the scene.
    pub fn judge(&self, law: &'static str, judged: Result<(), String>) {
        self.laws.judge(elapsed(), law, judged);
    }

    /// For a check that an election can fail. The scene is then played once more, and that result counts.
    pub fn without_election(&self, judged: Result<(), String>) -> Checked {
        if judged.is_err() && self.leaders.is_some() && self.leaders != who_leads(&self.cluster) {
            Err(Undecided::Election)?;
        }
        Ok(judged?)
    }

    pub fn operator(&self, patience: Duration) -> Operator {
        Operator { cluster: self.cluster.clone(), laws: self.laws.clone(), patience }
    }

    /// The voters other than the leader, if they can elect another one, and all groups survive the failure of a node.
    pub fn spare_voters(&self) -> Checked<Vec<u64>> {
        let membership = self.node(self.leader)?.observe().membership;
        let members = self.cluster.members();
        let is_other = |node: &u64| *node != self.leader && members.contains(node);
        let others = Vec::from_iter(membership.voters.iter().copied().filter(is_other));
        let is_enough = others.len() >= 2 && others.len() * 2 > membership.voters.len() && !membership.joint;
        let may_fail = |node: &u64| groups_survive(&self.cluster, &[*node].into());
        if is_enough && membership.voters.iter().all(may_fail) {
            Ok(others)
        } else {
            Err(Undecided::Needs("groups in which any voter can fail"))?
        }
    }

    /// Waits until all members serve requests.
    pub async fn serves(&self) -> Checked {
        Ok(probes::serves(&self.cluster, &self.laws, &BTreeSet::new()).await?)
    }

    /// Waits until no log grows any more. Returns `false` if that does not happen soon.
    pub async fn becomes_quiet(&self) -> bool {
        let heads = || Vec::from_iter(newest_registry(&self.cluster).ids().map(|group| head(&self.cluster, group)));
        for _ in 0..4 {
            let before = heads();
            sleep(QUIET).await;
            if heads() == before {
                return true;
            }
        }
        false
    }

    /// Sends a request as an admin. `None` if there is no response.
    pub async fn ask(&self, node: u64, request: Plain) -> Option<Answered> {
        Box::pin(request.send(&self.cluster, PLACE, node, key_for(&request))).await
    }

    /// Sends a write to each of these nodes, all at the same time.
    pub async fn write_at_once(&self, id: &str, nodes: &[u64], value_bytes: usize) -> Vec<Option<Answered>> {
        let begin = |(n, &node): (usize, &u64)| {
            let cluster = self.cluster.clone();
            let write = Plain::set(&format!("trial/{id}-{n}"), &"t".repeat(value_bytes));
            let write = write.with_key(ADMIN_KEY, node.is_multiple_of(2)).within(PATIENCE);
            spawn(async move { write.send(&cluster, PLACE, node, "").await })
        };
        try_join_all(nodes.iter().enumerate().map(begin)).await.expect("nothing aborts a client")
    }

    /// Kills the follower, and starts it again after `meanwhile`.
    pub fn restart_follower(&self, meanwhile: impl FnOnce()) {
        self.cluster.stop(self.follower, Stop::Crash);
        meanwhile();
        self.cluster.start(self.follower);
    }

    /// Kills a node, and keeps it down until [`Cluster::end_outage`] with [`CAUSE`].
    pub fn keep_down(&self, node: u64, how: Stop) {
        self.cluster.begin_outage(node, CAUSE);
        self.cluster.stop(node, how);
    }

    pub fn pick<T>(&mut self, choices: impl IntoIterator<Item = T>) -> T {
        choices.into_iter().choose(&mut self.rng).expect("there are choices")
    }

    pub fn node(&self, node: u64) -> Checked<Arc<dyn SimNode>> {
        Ok(self.cluster.node(node).ok_or(format!("node {node} does not run"))?.1)
    }

    /// Sends a request, which must get one of these statuses.
    pub async fn expect(&self, node: u64, request: Plain, statuses: &[u16]) -> Checked<Answered> {
        let request = request.within(SECOND * 60);
        match self.ask(node, request.clone()).await {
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

    pub async fn ok(&self, node: u64, request: Plain) -> Checked<Answered> {
        self.expect(node, request, &[200, 201, 204]).await
    }

    /// Each of some clients sends a number of requests, one after the other. All requests have numbers of their own.
    pub async fn clients(
        &self,
        node: u64,
        (clients, each): (usize, usize),
        request: &dyn Fn(usize) -> Plain,
    ) -> Checked {
        let client = async |client| {
            for n in 0..each {
                self.ok(node, request(client * each + n)).await?;
            }
            Ok(())
        };
        try_join_all((0..clients).map(client)).await.map(drop)
    }

    /// A response with all its headers.
    pub async fn raw(&self, node: u64, request: Plain) -> Checked<Response<Bytes>> {
        match Box::pin(call(&self.cluster, PLACE, node, request.to_http(&request.path, key_for(&request)))).await {
            Reply::Answer(response) => Ok(response),
            _ => Err(format!("{} at node {node} has no response", request.path))?,
        }
    }

    /// Checks that a response has all that is expected.
    pub async fn shows(&self, node: u64, path: &str, expected: Value) -> Checked {
        let told = self.ok(node, Plain::get(path)).await?;
        let found = told.body.as_str().map_or(told.body.clone(), reports::samples);
        Ok(reports::check_has(&expected, &found).map_err(|what| format!("{path} at node {node}: {what}"))?)
    }

    /// The warnings of `status`, each as its kind, a colon and its detail.
    pub async fn warnings(&self, node: u64) -> Checked<Vec<String>> {
        let report = self.ok(node, Plain::get("/api/v1/cluster")).await?.body;
        let all = report["warnings"].as_array().into_iter().flatten();
        Ok(all.map(|it| ["kind", "detail"].map(|member| it[member].as_str().unwrap_or_default()).join(": ")).collect())
    }

    /// Checks that a warning has these words.
    pub async fn warns(&self, node: u64, words: &str) -> Checked {
        let warnings = self.warnings(node).await?;
        let has_words = warnings.iter().any(|warning| warning.contains(words));
        require(has_words, &format!("a warning must say {words:?}, and they are {warnings:?}"))
    }

    /// Waits until all warnings have ended.
    pub async fn has_no_warning(&self, node: u64) -> Checked {
        soon(async || same("the warnings", Vec::new(), self.warnings(node).await?)).await
    }

    /// Waits until a node has all that is committed.
    pub async fn caught_up(&self, node: u64) -> Checked {
        let read = Plain::get("/api/v1/namespaces?consistency=linearizable");
        repeat(SECOND / 20, async || self.ok(node, read.clone()).await).await.map(drop)
    }

    pub async fn start(&self, node: u64) -> Checked {
        self.cluster.start(node);
        self.caught_up(node).await
    }

    pub async fn restart(&self, node: u64) -> Checked {
        self.cluster.end(node).await;
        self.start(node).await
    }

    /// Starts a spare machine. Returns the body of a request that adds it.
    pub async fn newcomer(&self, node: u64) -> Value {
        self.cluster.take_into_service(node);
        sleep(SECOND).await;
        json!({ "id": node, "peer": self.cluster.peer_address(node), "url": self.cluster.url(node) })
    }
}

/// Repeats a check while elections and moves may be going on.
pub(super) async fn soon<T>(check: impl AsyncFn() -> Checked<T>) -> Checked<T> {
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
pub(super) async fn with_low(limit: &Limit, low: usize, work: impl Future<Output = Checked>) -> Checked {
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
