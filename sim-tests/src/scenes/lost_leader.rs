//! The leader is cut off from all other nodes and from most clients.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_client::Error;
use futures_util::future::{join, try_join_all};
use rand::RngExt;

use super::checked::{Checked, needs};
use super::stage::Stage;
use crate::clients::Regular;
use crate::cluster::Cluster;
use crate::cluster::leaders::{leads_a_group, who_leads};
use crate::confidential::ADMIN_KEY;
use crate::host::net::{Disturbance, Effect, FIRST_CLIENT, Place};
use crate::laws::{cut_off, failover, served};
use crate::plain::Plain;
use crate::runtime::{elapsed, sleep};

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

/// Cuts the leader off until another one leads, and checks what clients on both sides notice.
pub(super) async fn play(stage: &mut Stage) -> Checked {
    let cluster = &stage.cluster.clone();
    needs(stage.election_timeout_max() <= ELECTION_TIMEOUT_MAX, "short election timeouts")?;
    let (seed, leader) = (stage.schedule().seed, stage.leader);
    let others = stage.spare_voters()?;
    let users = users(cluster, seed, leader, &others);
    for user in &users {
        // If this fails, the user knows less, and the check says less.
        let _unjudged = user.asks().await;
    }
    let near = BTreeSet::from([leader]);
    let places = (0..users.len() as u64).map(|n| USERS + n);
    let far: BTreeSet<Place> =
        cluster.world().nodes().into_iter().filter(|node| *node != leader).chain(places).collect();
    let effect = Effect::Cut { holds: stage.rng.random_bool(0.5) };
    let there = Disturbance { from: near.clone(), to: far.clone(), effect };
    let back = Disturbance { from: far, to: near, effect };
    let cuts = [there, back].map(|cut| cluster.world().net.disturb(cut));
    let judged = if another_leads(cluster, leader).await {
        // This election was expected.
        stage.leaders = stage.leaders.and(who_leads(cluster));
        let (waited, refused) =
            join(try_join_all(users.iter().map(waits_once)), asks_who_is_cut_off(cluster, leader)).await;
        stage.judge(cut_off::NAME, refused);
        stage.without_election(waited.map(drop))
    } else {
        Err(format!("no other node leads after the leader, node {leader}, was cut off").into())
    };
    cuts.into_iter().for_each(|cut| cluster.world().net.calm(cut));
    judged?;
    stage.serves().await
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
async fn waits_once(user: &User) -> Result<(), String> {
    if user.asks().await.is_err() {
        return Ok(());
    }
    let second = user.asks().await;
    let what = if user.writes { "a write" } else { "a read" };
    failover::check(what, second.map_err(|error| error.to_string()))
}

/// Requests from the node that is cut off what it cannot know.
async fn asks_who_is_cut_off(cluster: &Cluster, node: u64) -> Result<(), String> {
    let give_up_at = elapsed() + cut_off::WITHIN;
    while let Err(what) = asks(cluster, node, "/health/ready").await {
        if elapsed() > give_up_at {
            return Err(what);
        }
        sleep(LOOK_EVERY).await;
    }
    asks(cluster, node, "/api/v1/watch?wait=400ms&timeout=400ms").await?;
    asks(cluster, node, "/api/v1/config/calm?consistency=linearizable&timeout=400ms").await
}

async fn asks(cluster: &Cluster, node: u64, path: &str) -> Result<(), String> {
    let told = Plain::get(path).send(cluster, NEIGHBOR, node, ADMIN_KEY).await;
    cut_off::check(node, path, told.map(|told| told.status.as_u16()))
}
