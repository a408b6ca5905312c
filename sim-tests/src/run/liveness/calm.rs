//! The checks of liveness mode before and after its lasting faults.

use std::time::Duration;

use confman_core::base::GroupId;
use futures_util::future::try_join_all;

use super::lasting::Troubles;
use super::requests::Requests;
use crate::cluster::leaders::{claims, voters};
use crate::runtime::{elapsed, sleep};
use crate::schedule::Schedule;

/// Below this round trip, the network is not slow.
const SLOW: Duration = Duration::from_millis(20);
const WRITES_EACH: usize = 5;

/// One client, and then several, write at each leader without a pause.
pub(super) async fn writes_are_pipelined(requests: &Requests<'_>, schedule: &Schedule) -> Result<(), String> {
    let (round_trip, Schedule { disk, network, .. }) = (requests.round_trip, schedule);
    // The leader and a follower may each wait for an earlier sync, and then for their own.
    let local = Duration::from_micros(4 * (disk.sync_us.1 + 4 * disk.access_us.1 + network.delay_us.1));
    for group in requests.groups().filter(|_| round_trip >= SLOW) {
        let (_, leader) = claims(requests.cluster, group).ok_or(format!("group {group} has lost its leader"))?;
        for clients in [1, 8] {
            let client = async |number: u32| {
                sleep(round_trip * number / clients).await;
                for _ in 0..WRITES_EACH {
                    let began = elapsed();
                    requests.write(leader, group, &format!("pipelined{number}"), 0).await?;
                    let took = elapsed() - began;
                    if took > round_trip * 6 / 5 + local {
                        return Err(format!(
                            "group {group}, {clients} writing: a write at node {leader} took {took:.1?}"
                        ));
                    }
                }
                Ok(())
            };
            try_join_all((0..clients).map(client)).await?;
        }
    }
    Ok(())
}

/// The node is down for longer than the stale limit, and misses a write in each of its groups.
pub(super) async fn restarts_while_cut_off(requests: &Requests<'_>, node: u64) -> Result<(), String> {
    let (cluster, mut served) = (requests.cluster, Vec::new());
    for group in requests.groups().filter(|it| *it == GroupId::MAIN || voters(cluster, *it).contains(&node)) {
        requests.insist(async || requests.write(node, group, "restart", 0).await).await?;
        served.push((group, requests.insist(async || requests.read(node, group).await).await?.version));
    }
    let mut cut = Troubles::new(cluster);
    let id = cut.isolate(node);
    let stop = async || {
        cluster.begin_outage(node, id);
        cluster.end(node).await;
    };
    // The data of a node grows old while it is stopped, or before that.
    let stops_late = node.is_multiple_of(2);
    if !stops_late {
        stop().await;
    }
    let checked = async {
        let other = if node == 1 { 2 } else { 1 };
        for (group, _) in served.iter().filter(|(group, _)| voters(cluster, *group).len() >= 3) {
            requests.insist(async || requests.write(other, *group, "restart", 0).await).await?;
        }
        sleep(requests.staleness().limit + Duration::from_secs(1)).await;
        if stops_late {
            stop().await;
        }
        cluster.end_outage(node, id);
        for (group, before) in served {
            let shown = requests.insist(async || requests.read(node, group).await).await;
            let shown = shown.map_err(|why| format!("group {group}: {why}"))?;
            if shown.version < before {
                return Err(format!("node {node} has served {before}, and serves {} after its restart", shown.version));
            }
            let judged = requests.staleness().check_read(shown.age, shown.told);
            judged.map_err(|what| format!("node {node} in group {group}: {what}"))?;
        }
        Ok(())
    };
    let checked = checked.await;
    cut.end();
    checked
}
