//! The operations of a client that draws them from what it knows, as data that a schedule can list.

use std::collections::VecDeque;
use std::time::Duration;

use rand::rngs::StdRng;

use super::Issued;
use crate::runtime::{elapsed, sleep_until};
use crate::schedule::{Action, Consistency, Operation, Schedule, Work};
use crate::seed::stream;

/// Each turn has randomness of its own, so that removing one changes the others as little as possible.
pub struct Turns {
    seed: u64,
    client: u64,
    began: Duration,
    issued: Issued,
    count: u64,
    /// The remaining ones, if the schedule lists them.
    listed: Option<VecDeque<Operation>>,
}

impl Turns {
    /// Times count from now.
    pub fn new(schedule: &Schedule, client: u64, issued: Issued) -> Turns {
        let listed = match &schedule.workload.work {
            Work::Drawn(_) => None,
            Work::Operations(all) => {
                let mut own = Vec::from_iter(all.iter().filter(|operation| operation.client == client).cloned());
                own.sort_by_key(|operation| operation.at_ms);
                Some(own.into())
            }
        };
        Turns { seed: schedule.seed, client, began: elapsed(), issued, count: 0, listed }
    }

    /// The ID and the randomness of the next turn. Listed turns come at their times. Others come after `pause`, until
    /// the client `is_done`.
    pub(super) async fn next(&mut self, pause: Duration, is_done: impl Fn() -> bool) -> Option<(String, StdRng)> {
        let operation = match &mut self.listed {
            Some(listed) => listed.pop_front()?,
            None => {
                self.count += 1;
                let (id, at_ms) =
                    (format!("c{}-{}", self.client, self.count), (elapsed() + pause - self.began).as_millis() as u64);
                let (action, consistency) = (Action::Drawn, Consistency::Eventual);
                Operation { id, client: self.client, at_ms, node: 1, action, consistency, past: None }
            }
        };
        sleep_until(self.began + Duration::from_millis(operation.at_ms)).await;
        if self.listed.is_none() && is_done() {
            return None;
        }
        self.issued.begin(&operation);
        let rng = stream(self.seed, &format!("client/{}/turn", operation.id));
        Some((operation.id, rng))
    }
}
