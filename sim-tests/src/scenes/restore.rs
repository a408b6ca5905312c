//! An operator restores a backup as another cluster. The run then checks that cluster.

use std::time::Duration;

use confman_core::base::WallTime;
use rand::RngExt;
use serde_json::json;

use super::checked::{Checked, needs};
use super::stage::Stage;
use crate::clients::RestorePlan;
use crate::laws::{expiry, served};
use crate::model::Answered;
use crate::plain::Plain;
use crate::probes::restored::restart;
use crate::runtime::elapsed;
use crate::world::{RESTORED, Stop};

/// The new machine loses power this often during its first start.
const POWER_LOSSES: u64 = 2;
/// Less than the longest pause that counts in full for the age of an idempotency key.
const LEAP_MS: i64 = 14 * 60_000;
const LEAPS: u64 = 110;

pub(super) async fn play(stage: &mut Stage) -> Checked {
    needs(stage.cluster.world().incarnation(RESTORED) == 0, "an unused machine")?;
    let onto = stage.cluster.another();
    let members = stage.cluster.members();
    let from = members[stage.rng.random_range(0..members.len())];
    let operator = stage.operator(served::WITHIN);
    let plan = RestorePlan { power_losses: POWER_LOSSES, across_switch: false };
    let backup = operator.restore(&onto, from, elapsed() + served::WITHIN, plan, &mut stage.rng).await;
    stage.restored = Some((onto, backup.ok_or(format!("node {from} gives no backup"))?));
    Ok(())
}

/// Repeats a write until its idempotency key has expired. Log time follows a leap of the clock only after a restart,
/// which is cheap in a cluster of one node.
pub(super) async fn key_expiry(stage: &mut Stage) -> Checked {
    needs(stage.schedule().groups.is_none(), "one group")?;
    let onto = &stage.cluster;
    let write = Plain::put("/api/v1/config/restored/day", json!({ "value": "" }));
    let once = write.clone().with("idempotency-key", "day");
    let time = |told: &Answered| {
        told.body["updatedAt"].as_str().and_then(WallTime::parse).ok_or_else(|| format!("a write is told {told:?}"))
    };
    let first = restart(onto, Stop::Crash, &once).await?;
    for leap in 1..=LEAPS {
        onto.world().clock(RESTORED).step(leap, LEAP_MS);
        let age = Duration::from_millis(time(&restart(onto, Stop::Crash, &write).await?)?.0 - time(&first)?.0);
        let again = stage.ask(RESTORED, once.clone()).await.ok_or("a repeated write gets no response")?;
        let is_new = (again.status, again.version, &again.body) != (first.status, first.version, &first.body);
        expiry::check(age, is_new)?;
        if is_new {
            break;
        }
    }
    Ok(())
}
