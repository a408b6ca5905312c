//! After the faults: the leader is cut off from all other nodes and from most clients.

use std::collections::BTreeSet;
use std::time::Duration;

use confman::client::Error;
use rand::RngExt;

use super::leaders::{groups_survive, leads_a_group, who_leads};
use super::{Course, Stopped};
use crate::clients::{Plain, Regular};
use crate::cluster::{ADMIN_KEY, Cluster};
use crate::host::net::{Disturbance, Effect, FIRST_CLIENT, Place};
use crate::laws::{cut_off, failover, served};
use crate::runtime::cause::Caused;
use crate::runtime::{elapsed, sleep};
use crate::schedule::Check;
use crate::seed::stream;

/// The share of the runs with this check, because it takes some seconds.
const SHARE: f64 = 0.6;
/// The places of the users that are cut off from the leader.
const USERS: Place = FIRST_CLIENT + 970;
/// The place of a client that can reach the leader.
const NEIGHBOR: Place = FIRST_CLIENT + 983;
const LOOK_EVERY: Duration = Duration::from_millis(50);
const ELECTION_TIMEOUT_MAX: Duration = Duration::from_secs(2);

/// A user that writes, or one that reads.
struct User {
    client: Regular,
    writes: bool,
}

impl Course {
    /// Cuts the leader off until another one leads, and checks what clients on both sides notice.
    pub(super) async fn loses_its_leader(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let seed = self.schedule.seed;
        let mut rng = stream(seed, "outage");
        let election_timeout = Duration::from_millis(self.schedule.knobs.election_timeout_ms.1);
        let is_due = self.is_due(Check::LostLeader, rng.random_bool(SHARE) && self.checks_all())
            && election_timeout <= ELECTION_TIMEOUT_MAX;
        let Some((_, leader)) = who_leads(cluster).filter(|_| is_due) else { return Ok(()) };
        let Some(others) = enough_others(cluster, leader) else { return Ok(()) };
        let users = users(cluster, seed, leader, &others);
        for user in &users {
            // If this fails, the user knows less, and the check says less.
            let _unjudged = user.asks().await;
        }
        self.trace.count("leaders cut off");
        let near = BTreeSet::from([leader]);
        let places = (0..users.len() as u64).map(|n| USERS + n);
        let far: BTreeSet<Place> =
            cluster.world().nodes().into_iter().filter(|node| *node != leader).chain(places).collect();
        let effect = Effect::Cut { holds: rng.random_bool(0.5) };
        let there = Disturbance { from: near.clone(), to: far.clone(), effect };
        let back = Disturbance { from: far, to: near, effect };
        let cuts = [there, back].map(|cut| cluster.world().net.disturb(cut));
        if another_leads(cluster, leader).await {
            let neighbor = madsim::task::spawn(Caused::new(asks_who_is_cut_off(cluster.clone(), leader)));
            let begin = |user| madsim::task::spawn(Caused::new(waits_once(cluster.clone(), user)));
            let asking: Vec<_> = users.into_iter().map(begin).collect();
            for each in asking {
                let judged = each.await.map_err(|error| Stopped::Harness(format!("a user: {error}")))?;
                self.laws.judge(elapsed(), failover::NAME, judged);
            }
            let judged = neighbor.await.map_err(|error| Stopped::Harness(format!("a neighbor: {error}")))?;
            self.laws.judge(elapsed(), cut_off::NAME, judged);
        } else {
            let what = format!("no other node leads after the leader, node {leader}, was cut off");
            self.laws.judge(elapsed(), served::NAME, Err(what));
        }
        cuts.into_iter().for_each(|cut| cluster.world().net.calm(cut));
        self.stop_if_violated()?;
        self.serves(cluster, &BTreeSet::new()).await
    }
}

/// The voters other than the leader, if they can elect another one, and all groups survive the failure of a node.
pub(super) fn enough_others(cluster: &Cluster, leader: u64) -> Option<Vec<u64>> {
    let (_, seen) = cluster.observe().into_iter().find(|(process, _)| process.node == leader)?;
    let (voters, members) = (seen.membership.voters, cluster.members());
    let others: Vec<u64> = voters.iter().copied().filter(|node| *node != leader && members.contains(node)).collect();
    let is_enough = others.len() >= 2 && others.len() * 2 > voters.len() && !seen.membership.joint;
    let may_fail = |node: &u64| groups_survive(cluster, &[*node].into());
    (is_enough && voters.iter().all(may_fail)).then_some(others)
}

/// For each of the other nodes, a user that writes, and asks this node next after the leader. Also a user that reads.
fn users(cluster: &Cluster, seed: u64, leader: u64, others: &[u64]) -> Vec<User> {
    let user =
        |n: usize, writes, nodes: &[u64]| User { client: Regular::new(cluster, USERS + n as u64, seed, nodes), writes };
    let writer = |(n, next): (usize, &u64)| {
        // It asks another node first, whose redirect names the leader.
        let first = others[(n + 1) % others.len()];
        let rest = others.iter().copied().filter(|node| *node != first && node != next);
        user(n, true, &[first, leader, *next].into_iter().chain(rest).collect::<Vec<_>>())
    };
    let mut all: Vec<User> = others.iter().enumerate().map(writer).collect();
    all.push(user(all.len(), false, &[&[leader][..], others].concat()));
    all
}

impl User {
    async fn asks(&self) -> Result<Duration, Error> {
        if self.writes { self.client.writes().await } else { self.client.reads().await }
    }
}

/// Waits until another node leads group 0, and all other groups have a leader too.
async fn another_leads(cluster: &Cluster, old: u64) -> bool {
    let give_up_at = elapsed() + served::WITHIN;
    while who_leads(cluster).is_none_or(|(_, leader)| leader == old) || leads_a_group(cluster, old) {
        if elapsed() > give_up_at {
            return false;
        }
        sleep(LOOK_EVERY).await;
    }
    true
}

/// The first operation finds that the leader is gone, so the second one must not wait for it.
async fn waits_once(cluster: Cluster, user: User) -> Result<(), String> {
    let first = user.asks().await;
    let leads = who_leads(&cluster);
    let second = user.asks().await;
    // An unexpected election takes time.
    if first.is_err() || leads.is_none() || leads != who_leads(&cluster) {
        return Ok(());
    }
    let what = if user.writes { "a write" } else { "a read" };
    failover::check(what, second.map_err(|error| error.to_string()))
}

/// Requests from the node that is cut off what it cannot know.
async fn asks_who_is_cut_off(cluster: Cluster, node: u64) -> Result<(), String> {
    let give_up_at = elapsed() + cut_off::WITHIN;
    while let Err(what) = asks(&cluster, node, "/health/ready").await {
        if elapsed() > give_up_at {
            return Err(what);
        }
        sleep(LOOK_EVERY).await;
    }
    asks(&cluster, node, "/api/v1/watch?wait=400ms&timeout=400ms").await?;
    asks(&cluster, node, "/api/v1/config/calm?consistency=linearizable&timeout=400ms").await
}

async fn asks(cluster: &Cluster, node: u64, path: &str) -> Result<(), String> {
    let told = Plain::get(path).send(cluster, NEIGHBOR, node, ADMIN_KEY).await;
    cut_off::check(node, path, told.map(|told| told.status.as_u16()))
}
