//! An operator transfers the leadership.

use std::time::Duration;

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::checked::{Checked, needs};
use super::disks::CAUGHT_UP_WITHIN;
use super::stage::{CAUSE, Stage};
use crate::clients::{Operator, probe};
use crate::cluster::Cluster;
use crate::cluster::leaders::who_leads_main;
use crate::host::files::DiskFault;
use crate::laws::handover::{self, HandedOver};
use crate::laws::members::Asked;
use crate::runtime::cause::spawn;
use crate::runtime::{elapsed, sleep, sleep_until, within};
use crate::schedule::Expect;

const PATIENCE: Duration = Duration::from_secs(3);
const LOOK_EVERY: Duration = Duration::from_millis(2);
/// The new leader must first get the entries that are not committed yet. With more of them, such as the steps that trim
/// the history, that alone can take an election timeout: some runs send one entry at a time.
const UNCOMMITTED_MAX: u64 = 3;

/// Transfers the leadership to another voter, or stops the leader as an operator does.
pub(super) async fn play(stage: &mut Stage) -> Checked {
    let cluster = &stage.cluster.clone();
    let schedule = cluster.schedule();
    let election_timeout = Duration::from_millis(schedule.knobs.election_timeout_ms.0);
    // Two redirects, the message to the new leader, its election and its first entry.
    let ways = Duration::from_micros(14 * schedule.network.delay_us.1 + 6 * schedule.disk.sync_us.1);
    let (term, leader) = who_leads_main(cluster).ok_or("there is no leader")?;
    let seen = cluster.observe().into_iter().find(|(process, _)| process.node == leader);
    let mut others = seen.map(|(_, seen)| seen.membership.voters).unwrap_or_default();
    let members = cluster.members();
    others.retain(|node| *node != leader && members.contains(node));
    let others: Vec<u64> = others.into_iter().collect();
    needs(ways < election_timeout, "a network and disks that are faster than an election timeout")?;
    needs(!others.is_empty(), "another voter")?;
    let next = *others.choose(&mut stage.rng).expect("there is one");
    let ends = stage.rng.random_bool(0.5);
    let mut recovered_at = elapsed();
    if !ends {
        // The leader would wait for that too, and accept writes in the meantime.
        within(PATIENCE, has_the_log_of(cluster, next, leader)).await;
    } else if others.len() >= 2 && schedule.groups.is_none() && schedule.expect == Expect::Holds {
        // One of the followers is a bad choice.
        cluster.world().disk(next).disturb(CAUSE, DiskFault::Stall(elapsed() + PATIENCE));
        // A sync that hangs already is not mended, and the next scene may need this node.
        recovered_at += PATIENCE + CAUGHT_UP_WITHIN;
        let _unjudged = probe(cluster, leader).await;
    }
    if who_leads_main(cluster) != Some((term, leader)) {
        cluster.world().disk(next).mend(CAUSE);
        sleep_until(recovered_at).await;
        return stage.without_election(Err(format!("node {leader} has lost the leadership without a request")));
    }
    let began = elapsed();
    let asked = *members.choose(&mut stage.rng).expect("a leader is a member");
    let operator = stage.operator(PATIENCE);
    let asking = spawn(async move {
        let Operator { cluster: on, laws, .. } = &operator;
        if ends {
            on.end(leader).await;
            // The others may need its vote.
            if who_leads_main(on).is_none() {
                let what = format!("node {leader} has stopped before another node became the leader");
                laws.judge(elapsed(), handover::NAME, Err(what));
            }
            return;
        }
        operator.ask_at(asked, Asked::Lead { node: next }).await;
    });
    let mut has_backlog = false;
    let took = loop {
        let seen = cluster.node(leader).map(|(_, serving)| serving.observe()).unwrap_or_default();
        let [last, committed] = [seen.last_log, seen.committed].map(|id| id.unwrap_or_default().index.0);
        has_backlog |= seen.leads && last > committed + UNCOMMITTED_MAX;
        match who_leads_main(cluster) {
            Some((newer, leads)) if newer > term && (leads == next || ends) => break Some(elapsed() - began),
            _ if elapsed() - began > PATIENCE => break None,
            _ => sleep(LOOK_EVERY).await,
        }
    };
    asking.await?;
    cluster.world().disk(next).mend(CAUSE);
    if ends {
        cluster.start(leader);
        stage.serves().await?;
        sleep_until(recovered_at).await;
    }
    needs(!has_backlog, "a leader with few uncommitted entries")?;
    Ok(HandedOver { took, election_timeout }.judge()?)
}

/// Completes when a follower has all entries of the leader.
async fn has_the_log_of(cluster: &Cluster, follower: u64, leader: u64) {
    let last_of = |node| cluster.node(node).and_then(|(_, serving)| serving.observe().last_log);
    while last_of(follower) < last_of(leader) {
        sleep(LOOK_EVERY).await;
    }
}
