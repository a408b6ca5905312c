//! The parts of a run that only a schedule with splits has: their operator, and the clients that read across groups.

mod checks;
mod speed;
mod steps;

use std::sync::Arc;
use std::time::Duration;

use confman::base::{GroupId, LogId};
use madsim::task::JoinHandle;
use rand::seq::IndexedRandom;

use super::leaders::head;
use super::{Course, Stopped};
use crate::clients::Turns;
use crate::clients::groups::{Follower, Users, Writer};
use crate::cluster::Cluster;
use crate::laws::groups::{SEAM, SETTLES};
use crate::laws::served;
use crate::runtime::cause::Caused;
use crate::runtime::{elapsed, within};
use crate::schedule::{GroupPlan, History, NAMESPACES};
use crate::seed::stream;

/// The operator and the clients at work.
pub(super) struct Splitting {
    users: Users,
    /// The revision before the first write.
    start: LogId,
    steps: usize,
    operator: JoinHandle<()>,
    writers: Vec<JoinHandle<()>>,
    followers: Vec<JoinHandle<Follower>>,
}

impl Splitting {
    /// Whether the operator has no more steps.
    pub fn is_done(&self) -> bool {
        self.operator.is_finished()
    }
}

impl Course {
    /// Adds the learners to which groups can move.
    pub(super) async fn prepares_splits(&self, cluster: &Cluster, plan: &GroupPlan) -> Result<Users, Stopped> {
        let keeps_history = self.schedule.knobs.history == History::default();
        let users = Users {
            cluster: cluster.clone(),
            laws: self.laws.clone(),
            keeps_history,
            nodes: None,
            seen: Arc::default(),
        };
        self.in_time(served::NAME, "adding the learners", steps::add_learners(&users, &plan.learners)).await?;
        Ok(users)
    }

    pub(super) fn splits_begin(&self, users: Users, plan: &GroupPlan) -> Splitting {
        let (schedule, start) = (&self.schedule, head(&users.cluster, GroupId::MAIN));
        let watched = NAMESPACES.choose(&mut stream(schedule.seed, "groups/watched")).copied();
        let writer = |number| Writer::new(users.clone(), number).run(Turns::new(schedule, number, self.issued.clone()));
        let writers = (1..=schedule.writers()).map(writer).map(spawn).collect();
        let follower = |(number, namespace)| spawn(Follower::new(users.clone(), number, namespace, start).run());
        let followers = [(101, None), (102, watched), (103, Some("a/x"))].map(follower).into();
        let operator = spawn(steps::perform(users.clone(), plan.steps.clone()));
        Splitting { users, start, steps: plan.steps.len(), operator, writers, followers }
    }

    /// After the faults: waits until all splits and moves are done, and checks what the clients have seen.
    pub(super) async fn splits_end(&self, splitting: Splitting) -> Result<Users, Stopped> {
        let Splitting { users, start, steps, operator, writers, followers } = splitting;
        self.phase("split");
        // The faults can postpone all steps, and with one entry per append a learner needs long to catch up.
        let limit = served::WITHIN * steps.clamp(2, 8) as u32;
        self.within(limit, SETTLES, "the operator", operator).await?.map_err(harness)?;
        self.settles(&users).await?;
        users.seen().is_over = true;
        for writer in writers {
            self.in_time(served::NAME, "a writer", writer).await?.map_err(harness)?;
        }

        // One more watcher reads everything now, across all splits.
        let mut finishing =
            vec![spawn(Follower::new(users.clone(), 104, None, start).finish(elapsed() + served::WITHIN))];
        finishing.extend(followers.into_iter().map(|it| {
            spawn(async { it.await.map_err(|error| error.to_string())?.finish(elapsed() + served::WITHIN).await })
        }));
        let users = Users { nodes: Some(users.cluster.members()), ..users };
        self.has_all_writes(&users).await?;
        self.judge_reads(&users).await?;
        for finished in finishing {
            self.laws.judge(elapsed(), SEAM, finished.await.map_err(harness)?);
        }
        self.stop_if_violated().map(|()| users)
    }

    /// After the power loss of all nodes: each has its groups again, and all writes.
    pub(super) async fn keeps_its_groups(&self, users: &Users) -> Result<(), Stopped> {
        self.settles(users).await?;
        self.has_all_writes(users).await
    }

    /// Waits for work that must end once the faults have.
    async fn in_time<T>(&self, law: &'static str, what: &str, work: impl Future<Output = T>) -> Result<T, Stopped> {
        self.within(served::WITHIN * 2, law, what, work).await
    }

    async fn within<T>(
        &self,
        limit: Duration,
        law: &'static str,
        what: &str,
        work: impl Future<Output = T>,
    ) -> Result<T, Stopped> {
        let (mut work, deadline) = (std::pin::pin!(work), elapsed() + limit);
        while elapsed() < deadline {
            self.stop_if_violated()?;
            if let Some(done) = within(Duration::from_millis(200), &mut work).await {
                return Ok(done);
            }
        }
        self.laws.judge(elapsed(), law, Err(format!("{what} does not come to an end")));
        Err(Stopped::Violation)
    }
}

fn spawn<T: Send + 'static>(work: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    madsim::task::spawn(Caused::new(work))
}

fn harness(error: madsim::task::JoinError) -> Stopped {
    Stopped::Harness(format!("a client: {error}"))
}
