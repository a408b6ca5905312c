//! Nodes find each other: those of a new cluster, and members that restart with other addresses.

use std::collections::BTreeSet;

use confman_core::base::Level;
use serde_json::{Value, json};

use super::checked::{Checked, require, same};
use super::new_cluster;
use super::requests::{MEMBERS, lead};
use super::stage::{SECOND, Stage, soon};
use crate::plain::Plain;
use crate::runtime::sleep;
use crate::world::Stop;

const NODES: [u64; 3] = [1, 2, 3];
const STEPS: usize = 6;

/// A new cluster waits for each of its members, and its log says so every few seconds.
async fn form(stage: &Stage) -> Checked {
    waits_for_node_3(stage, "waiting until all members of the new cluster respond").await?;
    same("the leader", None, stage.cluster.leader())?;

    // The first leader has forgotten which formats node 3 reads.
    stage.cluster.start(3);
    while stage.node(1)?.observe().last_log.is_none() {
        sleep(SECOND / 20_000).await;
    }
    [2, 3].into_iter().for_each(|node| _ = stage.cluster.stop(node, Stop::Crash));
    sleep(SECOND / 10).await;
    stage.cluster.stop(1, Stop::Crash);
    waits_for_node_3(stage, "not ready until these members respond once").await?;
    stage.cluster.start(3);
    soon(async || stage.ok(3, Plain::get("/health/ready")).await).await?;
    same("the format level", Level::NEWEST, stage.node(3)?.observe().level)
}

pub(super) async fn play(stage: &mut Stage) -> Checked {
    form(stage).await?;
    new_cluster::start(stage).await?;
    for _ in 0..STEPS {
        let node = stage.pick(NODES);
        let others = BTreeSet::from_iter(NODES.into_iter().filter(|other| *other != node));
        let step = stage.pick(["one", "two", "two and a stale third", "all", "URL", "wrong address"]);
        stage.steps.push(format!("{step}, node {node}"));
        let leader = stage.pick(NODES);
        stage.ok(leader, lead(leader)).await?;
        // Only if all nodes move must an operator change the settings of the others.
        stage.cluster.keep_first_addresses(step != "all");
        match step {
            "one" => moves(stage, [node]).await,
            "two" => moves(stage, others).await,
            // It cannot be elected, so the two must learn from it where the other one is.
            "two and a stale third" => {
                stage.cluster.end(node).await;
                soon(async || stage.ok(*others.first().ok_or("no node")?, Plain::set("app/missed", "")).await).await?;
                moves(stage, others).await;
                stage.cluster.start(node);
            }
            "all" => moves(stage, NODES).await,
            "URL" => {
                stage.cluster.end(node).await;
                stage.cluster.change_url(node);
                stage.cluster.start(node);
            }
            _ => wrong_address(stage, node, *others.first().ok_or("no node")?).await?,
        }
        let member = |id| json!({ "id": id, "peer": stage.cluster.peer_address(id), "url": stage.cluster.url(id) });
        for node in NODES {
            soon(async || stage.shows(node, MEMBERS, json!({ "items": Value::from_iter(NODES.map(member)) })).await)
                .await?;
            soon(async || stage.ok(node, Plain::set("app/k", step)).await).await?;
            let reached = json!({ "nodes": vec![json!({ "reachable": true }); 3], "alarms": [] });
            soon(async || stage.shows(node, "/api/v1/cluster", reached.clone()).await).await?;
        }
        // Nothing is left to find or to record.
        sleep(SECOND * 6).await;
        let activity =
            || Ok::<_, &str>((stage.cluster.world().logged(""), stage.cluster.observe().pop().ok_or("")?.1.applied));
        let before = activity()?;
        sleep(SECOND * 6).await;
        same("the number of log lines and the last entry", before, activity()?)?;
    }
    new_cluster::obeys_the_laws(stage, NODES).await
}

async fn moves(stage: &Stage, nodes: impl IntoIterator<Item = u64> + Clone) {
    for node in nodes.clone() {
        stage.cluster.end(node).await;
    }
    nodes.clone().into_iter().for_each(|node| stage.cluster.move_node(node));
    nodes.into_iter().for_each(|node| stage.cluster.start(node));
}

/// The others do not record an address at which they cannot reach a member. They warn, and keep trying.
async fn wrong_address(stage: &Stage, node: u64, other: u64) -> Checked {
    const WORDS: &str = "cannot be reached at the address that it reports";
    let (world, recorded) = (stage.cluster.world(), stage.cluster.peer_address(node));
    let before = world.logged(WORDS);
    moves(stage, [node]).await;
    world.net.forget(&stage.cluster.peer_address(node));
    sleep(SECOND * 16).await;
    let warnings = world.logged(WORDS) - before;
    require((2..=10).contains(&warnings), &format!("there are {warnings} warnings about a wrong address"))?;
    same(
        "the recorded address",
        Some(&recorded),
        stage.node(other)?.members().values().nth(node as usize - 1).map(|it| &it.peer),
    )?;
    world.net.name(&stage.cluster.peer_address(node), node);
    Ok(())
}

/// The nodes 1 and 2 start. They are not ready, and warn with these words.
async fn waits_for_node_3(stage: &Stage, words: &str) -> Checked {
    [1, 2].into_iter().for_each(|node| stage.cluster.start(node));
    sleep(SECOND * 17).await;
    for node in [1, 2] {
        stage.expect(node, Plain::get("/health/ready"), &[503]).await?;
    }
    let warnings = stage.cluster.world().logged(&format!("{words} waiting_for=\"3"));
    require((2..=4).contains(&warnings), &format!("{warnings} log lines say: {words}"))
}
