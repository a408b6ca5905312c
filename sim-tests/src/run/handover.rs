//! After the faults: an operator transfers the leadership.

use std::collections::BTreeSet;
use std::time::Duration;

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::leaders::who_leads_main;
use super::operator::Operator;
use super::{Course, Stopped};
use crate::clients::probe;
use crate::cluster::Cluster;
use crate::host::files::DiskFault;
use crate::laws::handover::{self, HandedOver};
use crate::laws::members::Asked;
use crate::runtime::cause::Caused;
use crate::runtime::{elapsed, sleep, within};
use crate::schedule::Expect;
use crate::seed::stream;

/// The cause of the fault of a follower. Those of the schedule have smaller numbers.
const CAUSE: u64 = u64::MAX - 20;
const PATIENCE: Duration = Duration::from_secs(3);
const LOOK_EVERY: Duration = Duration::from_millis(2);
/// The new leader must first get the entries that are not committed yet. With more of them, such as the steps that trim
/// the history, that alone can take an election timeout: some runs send one entry at a time.
const UNCOMMITTED_MAX: u64 = 3;

impl Course {
    /// Transfers the leadership to another voter, or stops the leader as an operator does. Does nothing if the network
    /// and the disks are too slow to distinguish that from an election timeout.
    pub(super) async fn hands_the_leadership_over(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let schedule = &self.schedule;
        let election_timeout = Duration::from_millis(schedule.knobs.election_timeout_ms.0);
        // Two redirects, the message to the new leader, its election and its first entry.
        let ways = Duration::from_micros(14 * schedule.network.delay_us.1 + 6 * schedule.disk.sync_us.1);
        let Some((term, leader)) = who_leads_main(cluster) else { return Ok(()) };
        let mut rng = stream(schedule.seed, "handover");
        let seen = cluster.observe().into_iter().find(|(process, _)| process.node == leader);
        let mut others = seen.map(|(_, seen)| seen.membership.voters).unwrap_or_default();
        let members = cluster.members();
        others.retain(|node| *node != leader && members.contains(node));
        let others: Vec<u64> = others.into_iter().collect();
        let Some(next) = others.choose(&mut rng).copied().filter(|_| ways < election_timeout) else { return Ok(()) };
        let ends = rng.random_bool(0.5);
        if !ends {
            // The leader would wait for that too, and accept writes in the meantime.
            within(PATIENCE, has_the_log_of(cluster, next, leader)).await;
        } else if others.len() >= 2 && schedule.groups.is_none() && schedule.expect == Expect::Holds {
            // One of the followers is a bad choice.
            cluster.world().disk(next).disturb(CAUSE, DiskFault::Stall(elapsed() + PATIENCE));
            let _unjudged = probe(cluster, leader).await;
        }
        if who_leads_main(cluster) != Some((term, leader)) {
            cluster.world().disk(next).mend(CAUSE);
            return Ok(());
        }
        let began = elapsed();
        let asked = *members.choose(&mut rng).expect("a leader is a member");
        let (laws, on) = (self.laws.clone(), cluster.clone());
        let asking = madsim::task::spawn(Caused::new(async move {
            if ends {
                on.end(leader).await;
                // The others may need its vote.
                if who_leads_main(&on).is_none() {
                    let what = format!("node {leader} has stopped before another node became the leader");
                    laws.judge(elapsed(), handover::NAME, Err(what));
                }
                return;
            }
            let operator = Operator { cluster: on, laws, patience: PATIENCE };
            operator.ask_at(asked, Asked::Lead { node: next }).await;
        }));
        let mut is_excused = false;
        let took = loop {
            let seen = cluster.node(leader).map(|(_, serving)| serving.observe()).unwrap_or_default();
            let [last, committed] = [seen.last_log, seen.committed].map(|id| id.unwrap_or_default().index.0);
            is_excused |= seen.leads && last > committed + UNCOMMITTED_MAX;
            match who_leads_main(cluster) {
                Some((newer, leads)) if newer > term && (leads == next || ends) => break Some(elapsed() - began),
                _ if elapsed() - began > PATIENCE => break None,
                _ => sleep(LOOK_EVERY).await,
            }
        };
        asking.await.map_err(|error| Stopped::Harness(format!("the operator: {error}")))?;
        cluster.world().disk(next).mend(CAUSE);
        self.trace.count("leaderships handed over");
        if !is_excused {
            self.laws.judge(elapsed(), handover::NAME, HandedOver { took, election_timeout }.judge());
        }
        self.stop_if_violated()?;
        if ends {
            cluster.start(leader);
            self.serves(cluster, &BTreeSet::new()).await?;
        }
        Ok(())
    }
}

/// Completes when a follower has all entries of the leader.
async fn has_the_log_of(cluster: &Cluster, follower: u64, leader: u64) {
    let last_of = |node| cluster.node(node).and_then(|(_, serving)| serving.observe().last_log);
    while last_of(follower) < last_of(leader) {
        sleep(LOOK_EVERY).await;
    }
}
