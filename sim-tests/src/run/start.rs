//! Before the faults: a member is silent while the new cluster settles its format level and creates its secrets.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Course;
use crate::cluster::Cluster;
use crate::host::net::{Disturbance, Effect};
use crate::laws::served;
use crate::probes::Stopped;
use crate::runtime::{elapsed, sleep};

/// Shorter than a first election.
const LOOK_EVERY: Duration = Duration::from_millis(1);

impl Course {
    /// Cuts the member of `knobs.silentAtStart` off, from the moment at which the cluster is formed.
    pub(super) async fn silences_a_new_member(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let Some((node, for_ms)) = self.schedule.knobs.silent_at_start else { return Ok(()) };
        let give_up_at = elapsed() + served::WITHIN;
        while cluster.observe().iter().all(|(_, seen)| seen.last_log.is_none()) && elapsed() < give_up_at {
            sleep(LOOK_EVERY).await;
        }
        self.trace.count("runs with a member that is silent at the start");
        let (net, silent) = (&cluster.world().net, BTreeSet::from([node]));
        let others = BTreeSet::from_iter(cluster.members().into_iter().filter(|other| *other != node));
        let cuts = [(silent.clone(), others.clone()), (others, silent)]
            .map(|(from, to)| net.disturb(Disturbance { from, to, effect: Effect::Cut { holds: true } }));
        self.wait_until(elapsed() + Duration::from_millis(for_ms)).await?;
        cuts.into_iter().for_each(|cut| net.calm(cut));
        Ok(())
    }

    /// A new cluster takes plain writes a moment before it is ready. Only a ready node has all features.
    pub(super) async fn becomes_ready(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let give_up_at = elapsed() + served::WITHIN;
        while let Some((process, _)) =
            cluster.observe().iter().find(|(it, seen)| it.node <= self.schedule.nodes && !seen.has_secrets)
        {
            if elapsed() > give_up_at {
                return self.served(Err(format!("node {} of the new cluster is not initialized", process.node)));
            }
            sleep(LOOK_EVERY).await;
        }
        Ok(())
    }
}
