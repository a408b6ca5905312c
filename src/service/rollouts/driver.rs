//! The Rollout actor. Each replica has one, which drives the rolling change requests of its group while it leads: it
//! collects reports, and proposes what `stage` and `pick` decide.
//!
//! It has no inbox, because a timer starts each round, and all that it acts on is in the log or in the reports. It tells
//! the Health actor which steps are overdue.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{LogId, Monotonic};
use confman_core::model::{
    Applied, ChangeState, Denial, Objection, Op, OpenChange, Outcome, Record, RolloutStep, StageId,
};

use super::canaries::{Eligibility, RolloutView};
use super::collected::CollectedReports;
use super::report::Report;
use super::stage::{Decision, Round, Tracker};
use super::store::ReportQuery;
use super::timing::{Disruptions, Timing};
use super::{Rollouts, objection, serve};
use crate::health::{HealthHandle, OVERDUE_AFTER, Obstacle, Overdue};
use crate::replica::{ApiHandle, WriteError};

limits! {
    /// Collecting reports costs the nodes time for each instance, so a round with many is followed by a pause.
    PAUSE_PER_THOUSAND: Duration = Duration::from_millis(150);
    PAUSE_MAX: Duration = Duration::from_millis(1500);
}

/// A replica that drives the rollouts of its group while it leads.
pub trait Leader: Sync {
    fn replica(&self) -> &ApiHandle;
    fn health(&self) -> &HealthHandle;
    /// A number that changes with each election. `None` unless the replica leads, and has caught up.
    fn leadership(&self) -> Option<u64>;
    /// The records of kind [`OpenChange`].
    fn open_changes(&self) -> impl Future<Output = Vec<Record>> + Send;
    fn void_revoked_approvals(&self, change: &str) -> impl Future<Output = Result<(), WriteError>> + Send;
    /// Writes in the name of the node.
    fn propose(&self, op: Op) -> impl Future<Output = Result<Applied, WriteError>> + Send;
}

/// What a leader knows during its term. Its successor begins with the replicated state alone.
struct Driver<'a, L> {
    rollouts: &'a Rollouts,
    leader: &'a L,
    leadership: u64,
    disruptions: Disruptions,
    trackers: BTreeMap<LogId, Tracker>,
    /// The rollouts whose last step could not be made, by the ids of their change requests.
    blocked: BTreeMap<String, Blocked>,
}

struct Blocked {
    since: Monotonic,
    obstacle: Obstacle,
}

/// What all rollouts of a round are decided from.
struct Facts {
    collected: CollectedReports,
    timing: Timing,
}

impl Rollouts {
    /// Decides about each rollout of a group once per interval, whenever the replica leads. Never returns.
    pub async fn drive<L: Leader>(self, leader: L, interval: Duration) {
        let clock = &self.host().clock;
        let mut driver = None::<Driver<'_, L>>;
        loop {
            clock.sleep_until(clock.now().next_multiple(interval)).await;
            let leadership = leader.leadership();
            if leadership != driver.as_ref().map(|driver| driver.leadership) {
                driver = leadership.map(|leadership| Driver {
                    rollouts: &self,
                    leader: &leader,
                    leadership,
                    disruptions: Disruptions::new(clock.now()),
                    trackers: BTreeMap::new(),
                    blocked: BTreeMap::new(),
                });
            }
            if let Some(driver) = &mut driver {
                driver.round().await;
            }
            let overdue = driver.as_ref().map(Driver::overdue).unwrap_or_default();
            leader.health().report_rollouts(leader.replica().identity().group, overdue).await;
        }
    }
}

impl<L: Leader> Driver<'_, L> {
    fn overdue(&self) -> Overdue {
        let now = self.rollouts.host().clock.now();
        let overdue = self.blocked.iter().filter(|(_, blocked)| now.since(blocked.since) > OVERDUE_AFTER.get());
        overdue.map(|(id, blocked)| (id.clone(), blocked.obstacle)).collect()
    }

    async fn round(&mut self) {
        let host = self.rollouts.host();
        let rolling = self.rolling().await;
        let mut earlier = std::mem::take(&mut self.trackers);
        let blocked_before = std::mem::take(&mut self.blocked);
        if rolling.is_empty() {
            return self.disruptions.skip_round();
        }
        // A wrong clock on the leader alone must pass and abort nothing.
        let agreed = self.leader.health().ask_voters(self.leader.replica()).await.time;
        let now = host.clock.now();
        let waits = self.rollouts.waits;
        let namespaces = rolling.iter().flat_map(RolloutView::namespaces).collect();
        let collected = self.rollouts.collect(ReportQuery::all(namespaces)).await;
        let timing = self.disruptions.observe(&collected, waits, now, agreed);
        let instances = collected.instances.len();
        let bytes = instances * size_of::<Report>();
        let facts = Arc::new(Facts { collected, timing });
        for rollout in rolling {
            let Some(stage) = rollout.attempt.as_ref().map(|attempt| attempt.progress.stage) else { continue };
            let eligibility = self.rollouts.eligibility(&rollout, &facts.collected).await.ok();
            let mut tracker = earlier.remove(&stage.rollout).unwrap_or_default();
            let facts = facts.clone();
            let decide = move || (facts.decide(&rollout, eligibility, &mut tracker), rollout, tracker);
            // This task shares its thread with the heartbeats, and a large fleet takes longer than they may wait.
            let (step, rollout, tracker) = host.compute(bytes, decide).await;
            if let Some(step) = step
                && let Some(obstacle) = self.execute(&rollout, stage, step).await
            {
                let since = blocked_before.get(&rollout.id).map_or(now, |blocked| blocked.since);
                self.blocked.insert(rollout.id.clone(), Blocked { since, obstacle });
            }
            self.trackers.insert(stage.rollout, tracker);
        }
        host.compute(bytes, move || drop(facts)).await;
        let pause = PAUSE_PER_THOUSAND.get() * (instances / 1000) as u32;
        host.sleep(pause.min(PAUSE_MAX.get())).await;
    }

    async fn rolling(&self) -> Vec<RolloutView> {
        let mut rolling = Vec::new();
        for open in self.leader.open_changes().await {
            if self.rolls_in_this_group(&open)
                && let Ok(Some(rollout)) = serve::rollout(self.leader.replica(), open.id.name).await
                && rollout.is_rolling
            {
                rolling.push(rollout);
            }
        }
        rolling
    }

    fn rolls_in_this_group(&self, open: &Record) -> bool {
        let Some(timer) = open.body::<OpenChange>().timer else { return false };
        let replica = self.leader.replica();
        let view = replica.shared.backend.state.view();
        timer.is_of_rollout()
            && timer.runs(view.summary().restored)
            && open.id.group(&view.registry().routes) == replica.identity().group
    }

    /// Returns an obstacle if the step could not be made. The next round then decides again.
    async fn execute(&self, rollout: &RolloutView, stage: StageId, step: RolloutStep) -> Option<Obstacle> {
        if step.spreads() && self.leader.void_revoked_approvals(&rollout.id).await.is_err() {
            return Some(Obstacle::Approvals);
        }
        let mut result = self.propose(rollout, step).await;
        // A missing master key may come back, a lost one does not.
        if matches!(&result, Ok(Applied { outcome: Outcome::Denied(denial), .. }) if matches!(**denial, Denial::Secret(_)))
        {
            let why = "one of its secrets was lost with the master key".to_owned();
            result = self.propose(rollout, RolloutStep::Fail(stage, why)).await;
        }
        Obstacle::of(&result)
    }

    async fn propose(&self, rollout: &RolloutView, step: RolloutStep) -> Result<Applied, WriteError> {
        let op = Op::Rollout { home: rollout.home.clone(), id: rollout.id.clone(), step };
        let result = self.leader.propose(op).await;
        match result.as_ref().map(|applied| &applied.outcome) {
            Ok(Outcome::Reviewed { change, .. }) if change.change.state == ChangeState::Draft => {
                tracing::warn!(change = rollout.id, notice = change.change.notice, "a rollout was aborted");
                self.rollouts.table().aborted.fetch_add(1, Ordering::Relaxed);
            }
            Ok(_) => {}
            Err(error) => tracing::debug!(%error, "cannot continue a rollout yet"),
        }
        result
    }
}

impl Facts {
    fn decide(
        &self,
        rollout: &RolloutView,
        eligibility: Option<Eligibility>,
        tracker: &mut Tracker,
    ) -> Option<RolloutStep> {
        let attempt = rollout.attempt.as_ref()?;
        let mut candidates = eligibility.map(|eligibility| eligibility.affected(rollout, &self.collected));
        if let Some(candidates) = &mut candidates {
            // After the failure of a node, the instances with a check may just not be back yet.
            if let Some(objection) = objection::find(rollout, candidates)
                && (self.timing.node_wait.is_zero() || matches!(objection, Objection::SeveralPrincipals { .. }))
            {
                return Some(RolloutStep::Fail(attempt.progress.stage, objection::notice(rollout, &objection)));
            }
            candidates.retain(|candidate| rollout.is_evidence(candidate));
        }
        let round = Round {
            rollout,
            attempt,
            collected: &self.collected,
            candidates: candidates.as_deref(),
            timing: &self.timing,
        };
        step_for(&round, tracker.decide(&round))
    }
}

/// The log entry that carries out a decision, if it needs one.
fn step_for(round: &Round<'_>, decision: Decision) -> Option<RolloutStep> {
    let stage = round.attempt.progress.stage;
    let step = match decision {
        Decision::Wait => return None,
        Decision::Abort { why, records } if records.is_empty() => RolloutStep::Fail(stage, why),
        Decision::Abort { why, records } => RolloutStep::FailWith(stage, why, records),
        Decision::Revise { deadline, records } => RolloutStep::Revise(stage, deadline, records),
        Decision::Amend { deadline, goodbyes } => RolloutStep::Amend(stage, deadline, goodbyes),
        Decision::Pick { at, is_patient } => RolloutStep::Pick(stage, at, round.pick(stage, is_patient)?),
        Decision::Widen { at, canaries } => RolloutStep::Widen(stage, at, canaries),
        Decision::Pass { at, may_pick } => {
            let next_canaries = if may_pick { round.pick(stage.next(), true) } else { None };
            RolloutStep::Pass(stage, at, next_canaries)
        }
    };
    Some(step)
}
