//! Scenes with connections between nodes.

use std::time::Duration;

use confman_core::config::{NodeConfig, Secret};
use rand::RngExt;

use super::checked::Checked;
use super::stage::{LOOK_EVERY, Stage};
use crate::laws::{links, served, strangers};
use crate::runtime::{elapsed, sleep};
use crate::seed::stream;
use crate::world::{COPIES, Stop};

/// The time in which a node without a leader calls all members, or in which a copy marks its data directory.
const ACTS_WITHIN: Duration = Duration::from_secs(4);
/// The leader reports its log a little late.
const UNREPORTED_ENTRIES: u64 = 2;

/// All connections of one node die silently.
pub(super) async fn dead_links(stage: &mut Stage) -> Checked {
    let node = if stage.rng.random_bool(0.3) { stage.leader } else { stage.follower };
    let (dead, until) = (stage.cluster.world().net.silence(node), elapsed() + links::WITHIN + Duration::from_secs(1));
    stage.write_at_once("dead", &[stage.leader, stage.follower], 0).await;
    sleep(until.saturating_sub(elapsed())).await;
    for (from, to, sent) in dead.reset() {
        links::check(from, to, &sent)?;
    }
    Ok(())
}

/// Somebody starts a second node on a copy of the data directory of the follower.
pub(super) async fn copied_member(stage: &mut Stage) -> Checked {
    let mistakes: [fn(&mut NodeConfig); 2] =
        [|config| config.peer.secret = None, |config| config.peer.secret = Some(Secret("another".to_owned()))];
    let mistake = mistakes.get(stage.rng.random_range(0..5)).copied();
    let refused = refuses_a_copy(stage, mistake).await;
    stage.cluster.world().stop(COPIES, Stop::Crash);
    Ok(refused?)
}

async fn refuses_a_copy(stage: &Stage, mistake: Option<fn(&mut NodeConfig)>) -> Result<(), String> {
    let world = stage.cluster.world();
    let disk = world.disk(stage.follower).after_power_loss(stream(stage.schedule().seed, "trial/copy"));
    world.exchange_disk(COPIES, disk);
    let last = stage.cluster.observe().into_iter().filter_map(|(_, seen)| seen.last_log).max().unwrap_or_default();
    let copy = stage.cluster.start_stranger(stage.follower, mistake.unwrap_or(|_| {})).await?;
    stage.write_at_once("copy", &[stage.leader; 4], 0).await;
    let until = elapsed() + served::WITHIN;
    while mistake.is_none() && !copy.observe().outside && elapsed() < until {
        sleep(LOOK_EVERY).await;
    }
    sleep(ACTS_WITHIN).await;
    strangers::check(last.index.0 + UNREPORTED_ENTRIES, &copy.observe())?;
    if mistake.is_some() {
        // Only an authenticated node learns why it is refused.
        return if copy.observe().outside { Err("it was accepted without the secret".to_owned()) } else { Ok(()) };
    }
    world.stop(COPIES, Stop::PowerLoss);
    match stage.cluster.start_stranger(stage.follower, |_| {}).await {
        Err(why) if why.contains("copy") => Ok(()),
        Err(why) => Err(format!("the copy does not start again, for another reason: {why}")),
        Ok(_) => Err("the copy starts again".to_owned()),
    }
}
