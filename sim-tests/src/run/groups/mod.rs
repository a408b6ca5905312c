//! The parts of a run that only a schedule with splits has: their operator, and the check that they end.

mod checks;
mod speed;
mod steps;

use std::time::Duration;

use madsim::task::JoinHandle;

use super::Course;
use crate::cluster::Cluster;
use crate::laws::groups::SETTLES;
use crate::laws::served;
use crate::probes::Stopped;
use crate::runtime::cause::spawn;
use crate::runtime::{elapsed, within};
use crate::schedule::GroupPlan;

impl Course {
    /// Adds the learners to which groups can move.
    pub(super) async fn prepares_splits(&self, cluster: &Cluster, plan: &GroupPlan) -> Result<(), Stopped> {
        self.in_time(served::NAME, "adding the learners", steps::add_learners(cluster, &self.laws, &plan.learners))
            .await
    }

    /// Starts the operator.
    pub(super) fn splits_begin(&self, cluster: &Cluster, plan: &GroupPlan) -> JoinHandle<()> {
        spawn(steps::perform(cluster.clone(), self.laws.clone(), plan.steps.clone()))
    }

    /// After the faults: waits until all splits and moves are done.
    pub(super) async fn splits_end(&self, cluster: &Cluster, operator: JoinHandle<()>) -> Result<(), Stopped> {
        self.phase("split");
        // The faults can postpone all steps, and with one entry per append a learner needs long to catch up.
        let steps = self.schedule.groups.as_ref().map_or(0, |plan| plan.steps.len());
        self.within(served::WITHIN * steps.clamp(2, 8) as u32, SETTLES, "the operator", operator).await??;
        self.settles(cluster).await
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
