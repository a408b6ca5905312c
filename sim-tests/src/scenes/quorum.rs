//! A removal that would lose the quorum must be refused.

use std::time::Duration;

use super::checked::{Checked, needs};
use super::stage::{CAUSE, Stage};
use crate::cluster::leaders::groups_survive;
use crate::laws::members::Asked;
use crate::laws::quorum;
use crate::runtime::sleep;
use crate::world::Stop;

/// The leader responds after all other nodes had two election timeouts to respond.
const PATIENCE: Duration = Duration::from_secs(5);
const ELECTION_TIMEOUT_MAX: Duration = Duration::from_secs(2);

/// Stops as many nodes as the quorum tolerates, and requests the removal of a remaining one.
pub(super) async fn play(stage: &mut Stage) -> Checked {
    needs(stage.election_timeout_max() <= ELECTION_TIMEOUT_MAX, "short election timeouts")?;
    let membership = stage.node(stage.leader)?.observe().membership;
    let mut others = Vec::from_iter(membership.voters.into_iter().filter(|node| *node != stage.leader));
    // With an even number of voters, this removal would not lose the quorum.
    needs(others.len() >= 2 && others.len().is_multiple_of(2) && !membership.joint, "an odd number of voters")?;
    let left = others.split_off(others.len() / 2);
    needs(groups_survive(&stage.cluster, &others.iter().copied().collect()), "groups that survive a minority")?;
    for node in &others {
        stage.keep_down(*node, Stop::Crash);
    }
    sleep(Duration::from_millis(100)).await;
    let told = stage.operator(PATIENCE).ask_and_tell(stage.leader, Asked::Remove { node: left[0] }).await;
    for node in &others {
        stage.cluster.end_outage(*node, CAUSE);
    }
    stage.without_election(quorum::check(&told))?;
    stage.serves().await
}
