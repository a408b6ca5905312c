//! After the faults: a removal that would lose the quorum must be refused.

use std::collections::BTreeSet;
use std::time::Duration;

use super::leaders::{groups_survive, who_leads_main};
use super::operator::Operator;
use super::{Course, Stopped};
use crate::cluster::Cluster;
use crate::laws::members::Asked;
use crate::laws::quorum;
use crate::runtime::{elapsed, sleep};
use crate::world::Stop;

/// The outage that keeps nodes down during this check. Faults have smaller numbers.
const AWAY: u64 = u64::MAX - 1;
/// The leader responds after all other nodes had two election timeouts to respond.
const PATIENCE: Duration = Duration::from_secs(5);
const ELECTION_TIMEOUT_MAX: Duration = Duration::from_secs(2);

impl Course {
    /// Stops as many nodes as the quorum tolerates, and requests the removal of a remaining one.
    pub(super) async fn keeps_its_quorum(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let election_timeout = Duration::from_millis(self.schedule.knobs.election_timeout_ms.1);
        let Some((_, leader)) = who_leads_main(cluster).filter(|_| election_timeout <= ELECTION_TIMEOUT_MAX) else {
            return Ok(());
        };
        let seen = cluster.observe().into_iter().find(|(process, _)| process.node == leader);
        let Some((_, seen)) = seen else { return Ok(()) };
        let mut others: Vec<u64> = seen.membership.voters.into_iter().filter(|node| *node != leader).collect();
        // With an even number of voters, this removal would not lose the quorum.
        if others.len() < 2 || others.len() % 2 == 1 || seen.membership.joint {
            return Ok(());
        }
        let left = others.split_off(others.len() / 2);
        if !groups_survive(cluster, &others.iter().copied().collect()) {
            return Ok(());
        }
        for node in &others {
            cluster.begin_outage(*node, AWAY);
            cluster.stop(*node, Stop::Crash);
        }
        sleep(Duration::from_millis(100)).await;
        let operator = Operator { cluster: cluster.clone(), laws: self.laws.clone(), patience: PATIENCE };
        let told = operator.ask_and_tell(leader, Asked::Remove { node: left[0] }).await;
        self.trace.count("removals that would lose the quorum");
        if who_leads_main(cluster).is_some_and(|(_, leads)| leads == leader) {
            self.laws.judge(elapsed(), quorum::NAME, quorum::check(&told));
        }
        for node in &others {
            cluster.end_outage(*node, AWAY);
        }
        self.stop_if_violated()?;
        self.serves(cluster, &BTreeSet::new()).await
    }
}
