//! Before the faults: an old release writes data, all its nodes are stopped, and the new version starts on their disks.
//!
//! The old release is this code, limited to `knobs.dataLevel`. It serves no client, so its writes go straight to Raft.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::{Level, RequestId, WallTime};
use confman_core::model::Command;
use madsim::task::JoinHandle;
use rand::RngExt;
use rand::rngs::StdRng;

use super::Course;
use crate::clients::{Reply, call};
use crate::cluster::Cluster;
use crate::confidential::ADMIN_KEY;
use crate::host::net::{Disturbance, Effect, FIRST_CLIENT, Place};
use crate::laws::{Laws, old_data, served, upgrade};
use crate::model::{self, ADMIN, Exchange};
use crate::observation::Observation;
use crate::plain::Plain;
use crate::probes::{Stopped, eventually};
use crate::runtime::cause::{Caused, spawn};
use crate::runtime::{elapsed, sleep, within};
use crate::seed::stream;
use crate::workload::OldWrite;
use crate::world::Stop;

const PLACE: Place = FIRST_CLIENT + 984;
/// Keeps a node down, which would otherwise be restarted. Faults are numbered from 1.
const OUTAGE: u64 = 0;
/// The timeout of a proposal, and of a request.
const PATIENCE: Duration = Duration::from_secs(2);

impl Course {
    /// Leaves a cluster that serves the old data, if the schedule has any.
    pub(super) async fn upgrades_old_data(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let Some(level) = self.schedule.knobs.data_level else { return Ok(()) };
        let rng = &mut stream(self.schedule.seed, "old-data");
        self.phase("old data");
        self.trace.count("runs that start from old data");
        let is_formed = |seen: &Observation| seen.has_secrets && seen.level == level;
        eventually(&self.laws, served::NAME, || check_members(cluster, is_formed)).await?;
        self.writes_old_data(cluster, rng, level).await?;
        for node in cluster.members() {
            cluster.begin_outage(node, OUTAGE);
        }
        for node in cluster.members() {
            match rng.random_range(0..3) {
                0 => cluster.end(node).await,
                1 => drop(cluster.stop(node, Stop::Crash)),
                _ => drop(cluster.stop(node, Stop::PowerLoss)),
            }
        }

        self.phase("upgrade of old data");
        cluster.install_over_old_data();
        let client = spawn(ask(cluster.clone(), self.laws.clone()));
        self.starts_members(cluster, rng, level).await?;
        for _ in 0..rng.random_range(0..4) {
            strike(cluster, rng).await;
        }
        let is_served = |seen: &Observation| seen.level >= Level::OLDEST_SERVED;
        eventually(&self.laws, old_data::RAISED, || check_members(cluster, is_served)).await?;
        client.abort();
        self.serves(cluster, &BTreeSet::new()).await?;
        self.converges(cluster, &BTreeSet::new()).await?;
        // The model checks these responses, before any client has replaced an old entry.
        self.scans_all(cluster).await
    }

    /// One member may miss the later writes. The last write is still in progress.
    async fn writes_old_data(&self, cluster: &Cluster, rng: &mut StdRng, level: Level) -> Result<(), Stopped> {
        let count = rng.random_range(5..40);
        let laggard = rng.random_range(1..=self.schedule.nodes);
        let lags_from = rng.random_range(0..2 * count);
        for number in 0..=count {
            if number == lags_from && self.schedule.nodes >= 3 {
                cluster.begin_outage(laggard, OUTAGE);
                cluster.stop(laggard, Stop::Crash);
            }
            let has_leader = || cluster.leader().map(drop).ok_or("the old release has no leader".to_owned());
            eventually(&self.laws, served::NAME, has_leader).await?;
            let id = format!("old-{number}");
            let proposal = self.proposes(cluster, &id, OldWrite::draw(rng, &self.schedule.workload, level, &id));
            if let Some(proposal) = proposal.filter(|_| number < count) {
                proposal.await?;
            }
        }
        sleep(Duration::from_micros(rng.random_range(0..=2 * self.schedule.network.delay_us.1))).await;
        Ok(())
    }

    /// Tells the model of a write, and lets the leader propose it. The log says whether it has taken effect.
    fn proposes(&self, cluster: &Cluster, id: &str, OldWrite { plain, write }: OldWrite) -> Option<JoinHandle<()>> {
        let (process, leader) = cluster.node(cluster.leader()?)?;
        self.history.add(Exchange {
            id: id.to_owned(),
            operation: id.to_owned(),
            node: None,
            request: model::parse(&plain.to_http(&plain.path, ADMIN_KEY)).expect("the model knows old writes"),
            text: format!("{} {} {}", plain.method, plain.path, plain.body.unwrap_or_default()),
            began: elapsed(),
            response: None,
            events: Vec::new(),
        });
        let request_id = RequestId::parse(id).expect("the ID is valid");
        let command = Command { stamp: WallTime(0), actor: ADMIN.to_owned(), request_id, write };
        let (laws, trace, proposer) = (self.laws.clone(), self.trace.clone(), process.clone());
        Some(process.tasks().spawn(Caused::new(async move {
            if let Ok(revision) = leader.propose(command, PATIENCE).await
                && proposer.is_alive()
            {
                trace.count("writes of old data");
                laws.acknowledged(revision);
            }
        })))
    }

    /// Starts the members one by one. The level must wait for the last one.
    async fn starts_members(&self, cluster: &Cluster, rng: &mut StdRng, level: Level) -> Result<(), Stopped> {
        let last = rng.random_range(1..=self.schedule.nodes);
        for node in cluster.members().into_iter().filter(|node| *node != last) {
            cluster.end_outage(node, OUTAGE);
            sleep(Duration::from_millis(rng.random_range(0..100))).await;
        }
        self.wait_until(elapsed() + Duration::from_millis(rng.random_range(0..2_500))).await?;
        if let Some((process, seen)) = cluster.observe().into_iter().find(|(_, seen)| seen.level > level) {
            let what = format!("node {} has format level {}, and node {last} is still down", process.node, seen.level);
            self.laws.judge(elapsed(), upgrade::EARLY, Err(what));
        }
        cluster.end_outage(last, OUTAGE);
        self.stop_if_violated()
    }
}

/// Checks that each member runs, and has reached a state.
fn check_members(cluster: &Cluster, has_reached: impl Fn(&Observation) -> bool) -> Result<(), String> {
    cluster.members().into_iter().try_for_each(|node| match cluster.node(node).map(|(_, serving)| serving.observe()) {
        Some(seen) if has_reached(&seen) => Ok(()),
        Some(seen) => Err(format!("node {node} has format level {}, and has applied {:?}", seen.level, seen.applied)),
        None => Err(format!("node {node} does not run")),
    })
}

/// Stops one node or cuts it off for a moment, while the leader raises the level.
async fn strike(cluster: &Cluster, rng: &mut StdRng) {
    sleep(Duration::from_millis(rng.random_range(0..300))).await;
    let any = rng.random_range(1..=cluster.schedule().nodes);
    let node = if rng.random_bool(0.6) { cluster.leader().unwrap_or(any) } else { any };
    let lasts = Duration::from_millis(rng.random_range(0..600));
    if rng.random_ratio(1, 3) {
        let (net, alone) = (&cluster.world().net, BTreeSet::from([node]));
        let others: BTreeSet<u64> = cluster.members().into_iter().filter(|other| *other != node).collect();
        let cuts = [(alone.clone(), others.clone()), (others, alone)]
            .map(|(from, to)| net.disturb(Disturbance { from, to, effect: Effect::Cut { holds: true } }));
        sleep(lasts).await;
        cuts.into_iter().for_each(|cut| net.calm(cut));
    } else {
        cluster.begin_outage(node, OUTAGE);
        cluster.stop(node, if rng.random_bool(0.5) { Stop::Crash } else { Stop::PowerLoss });
        sleep(lasts).await;
        cluster.end_outage(node, OUTAGE);
    }
}

/// Sends reads and writes to the members until it is aborted, and checks that an old level refuses them.
async fn ask(cluster: Cluster, laws: Laws) {
    let mut rng = stream(cluster.world().seed, "client/old-data");
    for number in 0..=u64::MAX {
        sleep(Duration::from_millis(rng.random_range(10..100))).await;
        let node = rng.random_range(1..=cluster.schedule().nodes);
        let plain = match rng.random_range(0..4) {
            0 => Plain::set("probe/early", &number.to_string()),
            1 => Plain::get("/api/v1/config/probe/early?consistency=linearizable"),
            2 => Plain::get("/api/v1/namespaces"),
            _ => Plain::get("/api/v1/audit"),
        };
        let Some((process, serving)) = cluster.node(node) else { continue };
        let reply = within(PATIENCE, call(&cluster, PLACE, node, plain.to_http(&plain.path, ADMIN_KEY))).await;
        if let Some(Reply::Answer(response)) = reply
            && process.is_alive()
        {
            let checked = old_data::check_response(node, serving.observe().level, response.status());
            let explain = |what| format!("{what}\n  {} {}", plain.method, plain.path);
            laws.judge(elapsed(), old_data::UNSERVED, checked.map_err(explain));
        }
    }
}
