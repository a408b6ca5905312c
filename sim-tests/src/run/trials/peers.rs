//! Trials with connections between nodes.

use std::time::Duration;

use confman::config::{NodeConfig, Secret};
use rand::RngExt;

use super::{LOOK_EVERY, Trial};
use crate::laws::{links, served, strangers};
use crate::runtime::{elapsed, sleep};
use crate::seed::stream;
use crate::world::{COPIES, Stop};

/// The time in which a node without a leader calls all members, or in which a copy marks its data directory.
const ACTS_WITHIN: Duration = Duration::from_secs(4);
/// The leader reports its log a little late.
const UNREPORTED_ENTRIES: u64 = 2;

impl Trial<'_> {
    /// All connections of one node die silently.
    pub(super) async fn dead_links(&mut self) {
        self.begin("trial: dead connections");
        let node = if self.rng.random_bool(0.3) { self.leader } else { self.follower };
        let (dead, until) =
            (self.cluster.world().net.silence(node), elapsed() + links::WITHIN + Duration::from_secs(1));
        self.write_at_once("dead", &[self.leader, self.follower], 0).await;
        sleep(until.saturating_sub(elapsed())).await;
        for (from, to, sent) in dead.reset() {
            self.course.laws.judge(elapsed(), links::NAME, links::check(from, to, &sent));
        }
    }

    /// Somebody starts a second node on a copy of the data directory of the follower.
    pub(super) async fn copied_member(&mut self) {
        self.begin("trial: copied member");
        let mistakes: [fn(&mut NodeConfig); 2] =
            [|config| config.peer.secret = None, |config| config.peer.secret = Some(Secret("another".to_owned()))];
        let mistake = mistakes.get(self.rng.random_range(0..5)).copied();
        let refused = self.refuses_a_copy(mistake).await;
        self.cluster.world().stop(COPIES, Stop::Crash);
        self.course.laws.judge(elapsed(), strangers::NAME, refused);
    }

    async fn refuses_a_copy(&self, mistake: Option<fn(&mut NodeConfig)>) -> Result<(), String> {
        let world = self.cluster.world();
        let disk = world.disk(self.follower).after_power_loss(stream(self.course.schedule.seed, "trial/copy"));
        world.exchange_disk(COPIES, disk);
        let last = self.cluster.observe().into_iter().filter_map(|(_, seen)| seen.last_log).max().unwrap_or_default();
        let copy = self.cluster.start_stranger(self.follower, mistake.unwrap_or(|_| {})).await?;
        self.write_at_once("copy", &[self.leader; 4], 0).await;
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
        match self.cluster.start_stranger(self.follower, |_| {}).await {
            Err(why) if why.contains("copy") => Ok(()),
            Err(why) => Err(format!("the copy does not start again, for another reason: {why}")),
            Ok(_) => Err("the copy starts again".to_owned()),
        }
    }
}
