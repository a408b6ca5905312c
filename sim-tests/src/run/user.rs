//! The user whose responses the model checks: during the faults, after them, and after a power loss of all nodes.

use std::time::Duration;

use madsim::task::JoinHandle;

use super::{Course, Stopped};
use crate::clients::{Turns, User};
use crate::cluster::Cluster;
use crate::runtime::cause::Caused;
use crate::runtime::elapsed;
use crate::schedule::USER;

/// The maximum number of requests without faults, and their maximum time.
const REQUESTS: u64 = 120;
const HURRIES_FOR: Duration = Duration::from_secs(2);

impl Course {
    pub(super) fn user_begins(&self, cluster: &Cluster, until: Duration) -> Option<JoinHandle<User>> {
        let turns = self.checks_all().then(|| Turns::new(&self.schedule, USER, self.issued.clone()))?;
        let user = User::new(cluster.clone(), self.laws.clone(), &self.schedule, turns);
        Some(madsim::task::spawn(Caused::new(user.works(until))))
    }

    /// Lets the user continue without faults.
    pub(super) async fn user_continues(&self, working: Option<JoinHandle<User>>) -> Result<Option<User>, Stopped> {
        let Some(working) = working else { return Ok(None) };
        let mut user = working.await.map_err(|error| Stopped::Harness(format!("a client: {error}")))?;
        user.takes_turns(REQUESTS, 0, elapsed() + HURRIES_FOR).await;
        self.stop_if_violated()?;
        Ok(Some(user))
    }

    /// Checks that the state of the user is complete on every node.
    pub(super) async fn user_finds_all(&self, cluster: &Cluster, user: Option<User>) -> Result<(), Stopped> {
        if let Some(mut user) = user {
            for node in cluster.members() {
                user.finds_all(node).await;
            }
        }
        self.stop_if_violated()
    }
}
