//! The leader drives rolling change requests: it collects reports, and proposes what `stage` and `pick` decide.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::canaries::RolloutView;
use super::collected::CollectedReports;
use super::pick::pick;
use super::stage::{Decision, Disruptions, StageTracker};
use super::store::ReportQuery;
use super::{Rollouts, serve};
use crate::api::latest::{ApiHandle, WriteError};
use crate::base::limits::limits;
use crate::model::latest::{Applied, Denial, Op, OpenChange, Outcome};
use crate::model::{ChangeState, Record, RolloutStep, StageId};

limits! {
    /// Collecting reports costs the nodes time for each instance, so a round with many is followed by a pause.
    PAUSE_PER_THOUSAND: Duration = Duration::from_millis(150);
    PAUSE_MAX: Duration = Duration::from_millis(1500);
}

/// A replica that drives the rollouts of its group while it leads.
pub(crate) trait Leader: Sync {
    fn replica(&self) -> &ApiHandle;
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
    trackers: BTreeMap<Phase, StageTracker>,
}

/// A stage, either before or after it got its canaries.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Phase {
    stage: StageId,
    is_picked: bool,
}

impl Rollouts {
    /// Decides about each rollout of a group once per interval, whenever the replica leads. Never returns.
    pub(crate) async fn drive<L: Leader>(self, leader: L, interval: Duration) {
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
                });
            }
            if let Some(driver) = &mut driver {
                driver.round().await;
            }
        }
    }
}

impl<L: Leader> Driver<'_, L> {
    async fn round(&mut self) {
        let host = self.rollouts.host();
        let rolling = self.rolling().await;
        let mut earlier = std::mem::take(&mut self.trackers);
        if rolling.is_empty() {
            return self.disruptions.skip_round();
        }
        // A wrong clock on the leader alone must pass and abort nothing.
        let agreed = self.leader.replica().ask_voters().await.time;
        let now = host.clock.now();
        let waits = self.rollouts.table().start.get().map(|start| start.waits).unwrap_or_default();
        let namespaces = rolling.iter().flat_map(RolloutView::namespaces).collect();
        let collected = self.rollouts.collect(ReportQuery::all(namespaces)).await;
        let timing = self.disruptions.observe(&collected, waits, now, agreed);
        for rollout in &rolling {
            let Some(attempt) = &rollout.attempt else { continue };
            let phase = Phase { stage: attempt.progress.stage, is_picked: attempt.progress.is_picked };
            let mut tracker = earlier.remove(&phase).unwrap_or_else(|| StageTracker::new(now));
            let decision = tracker.decide(rollout, attempt, &collected, &timing);
            self.execute(rollout, phase.stage, decision, &collected).await;
            self.trackers.insert(phase, tracker);
        }
        let pause = PAUSE_PER_THOUSAND.get() * (collected.instances.len() / 1000) as u32;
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

    async fn execute(&self, rollout: &RolloutView, stage: StageId, decision: Decision, collected: &CollectedReports) {
        let pick_for = |stage, is_patient| async move {
            let candidates = self.rollouts.candidates(rollout, collected).await.ok()?;
            pick(rollout, stage, &candidates, collected, is_patient)
        };
        let step = match decision {
            Decision::Wait => return,
            Decision::Abort { why } => RolloutStep::Fail(stage, why),
            Decision::Amend { deadline, goodbyes } => RolloutStep::Amend(stage, deadline, goodbyes),
            Decision::Pick { at, is_patient } => {
                let Some(canaries) = pick_for(stage, is_patient).await else { return };
                RolloutStep::Pick(stage, at, canaries)
            }
            Decision::Pass { at, may_pick } => {
                let next_canaries = if may_pick { pick_for(stage.next(), true).await } else { None };
                RolloutStep::Pass(stage, at, next_canaries)
            }
        };
        if step.spreads() && self.leader.void_revoked_approvals(&rollout.id).await.is_err() {
            return;
        }
        // A missing master key may come back, a lost one does not.
        if let Some(Denial::Secret(_)) = self.propose(rollout, step).await {
            let why = "one of its secrets was lost with the master key".to_owned();
            self.propose(rollout, RolloutStep::Fail(stage, why)).await;
        }
    }

    /// After an error, the next round decides again.
    async fn propose(&self, rollout: &RolloutView, step: RolloutStep) -> Option<Denial> {
        let op = Op::Rollout { home: rollout.home.clone(), id: rollout.id.clone(), step };
        match self.leader.propose(op).await.map(|applied| applied.outcome) {
            Ok(Outcome::Denied(denial)) => return Some(*denial),
            Ok(Outcome::Reviewed { change, .. }) if change.change.state == ChangeState::Draft => {
                tracing::warn!(change = rollout.id, "{}", change.change.notice.unwrap_or_default());
                self.rollouts.table().aborted.fetch_add(1, Ordering::Relaxed);
            }
            Ok(_) => {}
            Err(error) => tracing::debug!(%error, "cannot continue a rollout yet"),
        }
        None
    }
}
