//! A run with several Raft groups. It has the same faults as any other, and group 0 has the same laws of Raft.

mod checks;
mod speed;
mod steps;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use confman::model::Registry;
use rand::seq::IndexedRandom;

use super::faults::Faults;
use super::{BLACKOUT, Course, Stopped, WATCH_EVERY};
use crate::clients::Turns;
use crate::clients::groups::{Follower, Users, Writer};
use crate::cluster::Cluster;
use crate::laws::groups::{SEAM, SETTLES};
use crate::laws::{Laws, served};
use crate::runtime::cause::Caused;
use crate::runtime::{elapsed, sleep, within};
use crate::schedule::{GroupPlan, History, NAMESPACES, Point};
use crate::seed::stream;
use crate::world::Stop;

impl Course {
    pub(super) async fn with_groups(&self, cluster: &Cluster, plan: &GroupPlan) -> Result<(), Stopped> {
        let schedule = &self.schedule;
        let keeps_history = schedule.knobs.history == History::default();
        let users = Users {
            cluster: cluster.clone(),
            laws: self.laws.clone(),
            keeps_history,
            nodes: None,
            seen: Arc::default(),
        };
        spawn(observe(cluster.clone(), self.laws.clone()));
        self.in_time(served::NAME, "adding the learners", steps::add_learners(&users, &plan.learners)).await?;
        if let Some(speedup) = plan.speedup {
            return self.scales(&users, plan, speedup).await;
        }
        let start = cluster.observe().into_iter().filter_map(|(_, seen)| seen.applied).max().unwrap_or_default();
        let watched = NAMESPACES.choose(&mut stream(schedule.seed, "groups/watched")).copied();

        self.phase("disturb");
        let writers = Vec::from_iter((1..=schedule.workload.clients).map(|number| {
            spawn(Writer::new(users.clone(), number).run(Turns::new(schedule, number, self.issued.clone())))
        }));
        let follower = |number, namespace| Follower::new(users.clone(), number, namespace, start);
        let followers =
            [(101, None), (102, watched), (103, Some("a/x"))].map(|(number, of)| spawn(follower(number, of).run()));
        let operator = spawn(steps::perform(users.clone(), plan.steps.clone()));
        let until = elapsed() + Duration::from_millis(schedule.disturbed_ms);
        let working = self.user_begins(cluster, until);
        let faults = Faults::unleash(cluster, schedule, &self.laws, &self.played);
        self.wait_until(until).await?;

        self.phase("heal");
        faults.heal();
        faults.heal_all();
        if schedule.changes_members() {
            self.members_settle(cluster).await?;
        }
        self.serves(cluster, &BTreeSet::new(), 2_000).await?;
        self.in_time(SETTLES, "the upgrade", steps::finish_upgrade(&users)).await?;
        // The faults can postpone all steps, and with one entry per append a learner needs long to catch up.
        let limit = served::WITHIN * plan.steps.len().clamp(2, 8) as u32;
        self.within(limit, SETTLES, "the operator", operator).await?.map_err(harness)?;
        self.settles(&users).await?;
        users.seen().is_over = true;
        for writer in writers {
            self.in_time(served::NAME, "a writer", writer).await?.map_err(harness)?;
        }

        let user = self.user_continues(working).await?;

        self.phase("scan");
        // One more watcher reads everything now, across all splits.
        let mut finishing = vec![spawn(follower(104, None).finish(elapsed() + served::WITHIN))];
        finishing.extend(followers.map(|it| {
            spawn(async { it.await.map_err(|error| error.to_string())?.finish(elapsed() + served::WITHIN).await })
        }));
        let users = Users { nodes: Some(cluster.members()), ..users };
        self.has_all_writes(&users).await?;
        self.judge_reads(&users).await?;
        for finished in finishing {
            self.laws.judge(elapsed(), SEAM, finished.await.map_err(harness)?);
        }
        self.restores_all_groups(&users, faults.restored()).await?;

        self.phase("blackout");
        for node in cluster.world().nodes() {
            cluster.begin_outage(node, BLACKOUT);
            cluster.stop(node, Stop::PowerLoss);
        }
        sleep(Duration::from_millis(100)).await;
        cluster.world().nodes().into_iter().for_each(|node| cluster.end_outage(node, BLACKOUT));
        self.settles(&users).await?;
        self.has_all_writes(&users).await?;
        self.user_finds_all(cluster, user).await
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

fn spawn<T: Send + 'static>(work: impl Future<Output = T> + Send + 'static) -> madsim::task::JoinHandle<T> {
    madsim::task::spawn(Caused::new(work))
}

fn harness(error: madsim::task::JoinError) -> Stopped {
    Stopped::Harness(format!("a client: {error}"))
}

/// Checks the reports of all replicas periodically, and reports the points of splits.
async fn observe(cluster: Cluster, laws: Laws) {
    let mut reached = BTreeSet::new();
    while !laws.stop_the_run() {
        let serving = cluster.world().nodes().into_iter().filter_map(|node| cluster.node(node));
        let nodes = Vec::from_iter(serving.filter_map(|(process, node)| Some((process, node.groups()?))));
        for (process, groups) in &nodes {
            for replica in groups.replicas() {
                let report = &replica.report().groups[0];
                laws.observe_replica(process.node, report, groups.registry().birth(report.group));
            }
        }
        laws.forget_group_votes();
        for (process, groups) in &nodes {
            let registry = groups.registry();
            laws.observe_births(&registry, &cluster.world().births.lock().expect("no panic under this lock"));
            let Some(newest) = registry.groups.keys().last() else { continue };
            let point = if registry.is_born(*newest) { Point::Born } else { Point::Switched };
            if reached.insert((process.node, *newest, point)) {
                process.reach(point);
            }
        }
        drop(nodes);
        sleep(WATCH_EVERY).await;
    }
}

/// The newest registry of any node.
fn newest_registry(cluster: &Cluster) -> Arc<Registry> {
    let newest = cluster.observe().into_iter().max_by_key(|(_, seen)| seen.applied);
    newest.and_then(|(process, _)| Some(cluster.node(process.node)?.1.groups()?.registry())).unwrap_or_default()
}
