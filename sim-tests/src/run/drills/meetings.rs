//! Nodes find each other: those of a new cluster, and members that restart with other addresses.

use std::collections::BTreeSet;

use confman::base::Level;
use serde_json::{Value, json};

use super::{Drill, MEMBERS, SECOND, lead, soon};
use crate::clients::Plain;
use crate::run::checks::{Checked, require, same};
use crate::runtime::sleep;
use crate::world::Stop;

const NODES: [u64; 3] = [1, 2, 3];
const STEPS: usize = 6;

/// A new cluster waits for each of its members, and its log says so every few seconds.
pub(super) async fn form(d: &Drill) -> Checked {
    waits_for_node_3(d, "waiting until all members of the new cluster respond").await?;
    same("the leader", None, d.cluster.leader())?;

    // The first leader has forgotten which formats node 3 reads.
    d.cluster.start(3);
    while d.node(1)?.observe().last_log.is_none() {
        sleep(SECOND / 20_000).await;
    }
    [2, 3].into_iter().for_each(|node| _ = d.cluster.stop(node, Stop::Crash));
    sleep(SECOND / 10).await;
    d.cluster.stop(1, Stop::Crash);
    waits_for_node_3(d, "not ready until these members respond once").await?;
    d.cluster.start(3);
    soon(async || d.ok(3, Plain::get("/health/ready")).await).await?;
    same("the format level", Level::NEWEST, d.node(3)?.observe().level)
}

pub(super) async fn check(d: &mut Drill) -> Checked {
    for _ in 0..STEPS {
        let node = d.pick(NODES);
        let others = BTreeSet::from_iter(NODES.into_iter().filter(|other| *other != node));
        let step = d.pick(["one", "two", "two and a stale third", "all", "URL", "wrong address"]);
        d.steps.push(format!("{step}, node {node}"));
        let leader = d.pick(NODES);
        d.ok(leader, lead(leader)).await?;
        // Only if all nodes move must an operator change the settings of the others.
        d.cluster.keep_first_addresses(step != "all");
        match step {
            "one" => moves(d, [node]).await,
            "two" => moves(d, others).await,
            // It cannot be elected, so the two must learn from it where the other one is.
            "two and a stale third" => {
                d.cluster.end(node).await;
                soon(async || d.ok(*others.first().ok_or("no node")?, Plain::set("app/missed", "")).await).await?;
                moves(d, others).await;
                d.cluster.start(node);
            }
            "all" => moves(d, NODES).await,
            "URL" => {
                d.cluster.end(node).await;
                d.cluster.change_url(node);
                d.cluster.start(node);
            }
            _ => wrong_address(d, node, *others.first().ok_or("no node")?).await?,
        }
        let member = |id| json!({ "id": id, "peer": d.cluster.peer_address(id), "url": d.cluster.url(id) });
        for node in NODES {
            soon(async || d.shows(node, MEMBERS, json!({ "items": Value::from_iter(NODES.map(member)) })).await)
                .await?;
            soon(async || d.ok(node, Plain::set("app/k", step)).await).await?;
            let reached = json!({ "nodes": vec![json!({ "reachable": true }); 3], "alarms": [] });
            soon(async || d.shows(node, "/api/v1/cluster", reached.clone()).await).await?;
        }
        // Nothing is left to find or to record.
        sleep(SECOND * 6).await;
        let activity = || Ok::<_, &str>((d.cluster.world().logged(""), d.cluster.observe().pop().ok_or("")?.1.applied));
        let before = activity()?;
        sleep(SECOND * 6).await;
        same("the number of log lines and the last entry", before, activity()?)?;
    }
    d.obeys_the_laws(NODES).await
}

async fn moves(d: &Drill, nodes: impl IntoIterator<Item = u64> + Clone) {
    for node in nodes.clone() {
        d.cluster.end(node).await;
    }
    nodes.clone().into_iter().for_each(|node| d.cluster.move_node(node));
    nodes.into_iter().for_each(|node| d.cluster.start(node));
}

/// The others do not record an address at which they cannot reach a member. They warn, and keep trying.
async fn wrong_address(d: &Drill, node: u64, other: u64) -> Checked {
    const WORDS: &str = "cannot be reached at the address that it reports";
    let (world, recorded) = (d.cluster.world(), d.cluster.peer_address(node));
    let before = world.logged(WORDS);
    moves(d, [node]).await;
    world.net.forget(&d.cluster.peer_address(node));
    sleep(SECOND * 16).await;
    let warnings = world.logged(WORDS) - before;
    require((2..=10).contains(&warnings), &format!("there are {warnings} warnings about a wrong address"))?;
    same(
        "the recorded address",
        Some(&recorded),
        d.node(other)?.members().values().nth(node as usize - 1).map(|it| &it.peer),
    )?;
    world.net.name(&d.cluster.peer_address(node), node);
    Ok(())
}

/// The nodes 1 and 2 start. They are not ready, and warn with these words.
async fn waits_for_node_3(d: &Drill, words: &str) -> Checked {
    [1, 2].into_iter().for_each(|node| d.cluster.start(node));
    sleep(SECOND * 17).await;
    for node in [1, 2] {
        d.expect(node, Plain::get("/health/ready"), &[503]).await?;
    }
    let warnings = d.cluster.world().logged(&format!("{words} waiting_for=\"3"));
    require((2..=4).contains(&warnings), &format!("{warnings} log lines say: {words}"))
}
