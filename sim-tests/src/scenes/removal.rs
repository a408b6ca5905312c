//! A node gets the response to its own removal, however soon that follows another change of the members.

use super::checked::Checked;
use super::new_cluster::{self, SPARES};
use super::requests::MEMBERS;
use super::stage::{CAUSE, SECOND, Stage};
use crate::host::files::DiskFault;
use crate::plain::Plain;
use crate::runtime::{elapsed, sleep};
use crate::world::Stop;

pub(super) async fn play(stage: &mut Stage) -> Checked {
    new_cluster::start(stage).await?;
    for round in 1..=SPARES {
        let node = 3 + round;
        let mut learner = stage.newcomer(node).await;
        learner["promote"] = false.into();
        sleep(SECOND * 2).await;
        stage.ok(1, Plain::post(MEMBERS, Some(learner))).await?;
        stage.caught_up(node).await?;

        let pause = SECOND / 5 * round as u32;
        stage.steps.push(format!("remove {node} after {pause:?}"));
        sleep(pause).await;
        // Slow commits, so that together the removals are in flight at any time after an addition.
        for follower in [2, 3] {
            stage.cluster.world().disk(follower).disturb(CAUSE, DiskFault::Stall(elapsed() + SECOND / 3));
        }
        stage.expect(node, Plain::delete(format!("{MEMBERS}/{node}")), &[204]).await?;
        stage.cluster.stop(node, Stop::Crash);
    }
    new_cluster::obeys_the_laws(stage, [1, 2, 3]).await
}
