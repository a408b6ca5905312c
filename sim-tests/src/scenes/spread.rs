//! A rolling restart drives instances away from each node in turn. They must spread again.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_client::Feed;

use super::checked::{Checked, require};
use super::new_cluster;
use super::stage::{PLACE, SECOND, Stage};
use crate::clients::instance_feed;
use crate::model::{Op, Read};
use crate::plain::Plain;
use crate::runtime::cause::spawn;
use crate::runtime::sleep;

const INSTANCES: usize = 30;
/// If each instance chooses by chance, a node has more, or none, in about one of 40,000 runs.
const AT_ONE_NODE_MAX: usize = 22;
const WITHIN: Duration = Duration::from_secs(600);

pub(super) async fn play(stage: &mut Stage) -> Checked {
    new_cluster::start(stage).await?;
    stage.ok(1, Plain::set("spread/k", "1")).await?;
    sleep(SECOND).await;
    let feeds = (0..INSTANCES).map(|n| instance_feed(&stage.cluster, PLACE, "spread", &n.to_string(), &mut stage.rng));
    let tasks = Vec::from_iter(feeds.map(|feed| spawn(follow(feed))));
    for node in 1..=3 {
        sleep(SECOND * 10).await;
        stage.cluster.end(node).await;
        sleep(SECOND * 10).await;
        stage.start(node).await?;
    }
    sleep(WITHIN).await;
    tasks.iter().for_each(|task| task.abort());

    let mut last_node = BTreeMap::new();
    for exchange in stage.cluster.history().end().0 {
        if let Op::Read(Read::Poll { report, .. }) = exchange.request.op {
            last_node.insert(report["name"].to_string(), exchange.node);
        }
    }
    let counts = [1, 2, 3].map(|node| last_node.values().filter(|it| **it == Some(node)).count());
    let is_spread = counts.iter().all(|count| (1..=AT_ONE_NODE_MAX).contains(count));
    require(is_spread, &format!("the nodes have {counts:?} instances"))
}

async fn follow(mut feed: Feed) {
    while feed.start().await.is_err() {
        sleep(SECOND).await;
    }
    loop {
        // The feed recovers from errors by itself.
        let _ = feed.next(Duration::ZERO).await;
    }
}
