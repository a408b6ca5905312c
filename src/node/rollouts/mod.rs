//! The leader drives rolling change requests: it collects reports, and proposes what `decision` makes of them.

mod decision;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use self::decision::{Decision, Memory, Moment};
use super::duties::{CHECK_INTERVAL, Duties};
use crate::api::{Census, RolloutView};
use crate::base::limits::limits;
use crate::base::{Monotonic, NodeId};
use crate::model::{ChangeState, Denial, ExtraOp, OpenChange, Outcome, RolloutStep, StageId};

limits! {
    /// A census costs the nodes time for each instance, so a large one is followed by a pause.
    PAUSE_PER_THOUSAND: Duration = Duration::from_millis(150);
    PAUSE_MAX: Duration = Duration::from_millis(1500);
}

/// What a leader knows during its term. Its successor begins with the replicated state alone.
struct Driver<'a> {
    duties: &'a Duties,
    leads_since: Monotonic,
    unreachable: BTreeSet<NodeId>,
    /// Until then, instances may be moving between nodes.
    unsettled_until: Monotonic,
    stages: BTreeMap<(StageId, bool), Memory>,
}

pub(super) async fn run(duties: Duties) {
    let (clock, mut driver, mut elections) = (&duties.host.clock, None, 0);
    loop {
        clock.sleep_until(clock.now().next_multiple(CHECK_INTERVAL.get())).await;
        if std::mem::replace(&mut elections, duties.raft.status().leader_changes) != elections || !duties.leads() {
            driver = None;
        }
        if duties.leads() {
            let (unreachable, unsettled_until, stages) = Default::default();
            let new = Driver { duties: &duties, leads_since: clock.now(), unreachable, unsettled_until, stages };
            driver.get_or_insert(new).round().await;
        }
    }
}

impl Driver<'_> {
    async fn round(&mut self) {
        let Duties { host, api, groups, .. } = self.duties;
        let (rolling, mut known) = (self.rolling().await, std::mem::take(&mut self.stages));
        if rolling.is_empty() {
            // It cannot know for how long a node has been away when the next rollout begins.
            return self.unreachable.clear();
        }
        // A wrong clock on the leader alone must pass and abort nothing.
        let (agreed, now, waits) = (api.ask_voters().await.time, host.clock.now(), groups.rollout_waits());
        let census = groups.census_of(rolling.iter().flat_map(RolloutView::namespaces).collect()).await;
        let has_changed = std::mem::replace(&mut self.unreachable, census.unreachable.clone()) != self.unreachable;
        let settled_for = if has_changed { Duration::ZERO } else { census.uptime_min };
        self.unsettled_until = self.unsettled_until.max(now.after(waits.node.saturating_sub(settled_for)));
        let moment = Moment {
            now,
            agreed,
            leader_wait: self.leads_since.after(waits.leader).since(now),
            node_wait: self.unsettled_until.since(now),
            node_waits_max: 4 * waits.node,
        };
        for rollout in &rolling {
            let Some(attempt) = &rollout.attempt else { continue };
            let key = (attempt.progress.stage, attempt.progress.is_picked);
            let mut memory = known.remove(&key).unwrap_or_else(|| Memory::new(now));
            self.execute(rollout, key.0, memory.decide(rollout, attempt, &census, &moment), &census).await;
            self.stages.insert(key, memory);
        }
        host.sleep((PAUSE_PER_THOUSAND.get() * (census.instances.len() / 1000) as u32).min(PAUSE_MAX.get())).await;
    }

    async fn rolling(&self) -> Vec<RolloutView> {
        let (Duties { api, apply, .. }, mut all) = (self.duties, Vec::new());
        for open in self.duties.records::<OpenChange>(apply, usize::MAX).await.unwrap_or_default() {
            if open
                .body::<OpenChange>()
                .timer
                .is_some_and(|it| it.is_of_rollout() && it.runs(apply.view().summary().restored))
                && open.id.group(&apply.view().registry().routes) == apply.group()
            {
                all.extend(api.rollout(open.id.name).await.ok().flatten().filter(|rollout| rollout.is_rolling));
            }
        }
        all
    }

    async fn execute(&self, rollout: &RolloutView, stage: StageId, decision: Decision, census: &Census) {
        let Duties { groups, apply, .. } = self.duties;
        let pick = |stage, is_patient| async move {
            decision::pick(rollout, stage, &groups.candidates(rollout, census).await.ok()?, census, is_patient)
        };
        let step = match decision {
            Decision::Wait => return,
            Decision::Abort(why) => RolloutStep::Fail(stage, why),
            Decision::Amend(deadline, goodbyes) => RolloutStep::Amend(stage, deadline, goodbyes),
            Decision::Pick { at, is_patient } => match pick(stage, is_patient).await {
                Some(canaries) => RolloutStep::Pick(stage, at, canaries),
                None => return,
            },
            Decision::Pass { at, may_pick } => {
                RolloutStep::Pass(stage, at, if may_pick { pick(stage.next(), true).await } else { None })
            }
        };
        if step.spreads() && groups.void_revoked_approvals(apply.group(), &rollout.id).await.is_err() {
            return;
        }
        // A missing master key may come back, a lost one does not.
        if let Some(Denial::Secret(_)) = self.propose(rollout, step).await {
            let why = "one of its secrets was lost with the master key".to_owned();
            self.propose(rollout, RolloutStep::Fail(stage, why)).await;
        }
    }

    /// After an error, the next round decides again.
    async fn propose(&self, RolloutView { home, id, .. }: &RolloutView, step: RolloutStep) -> Option<Denial> {
        let op = ExtraOp::Rollout { home: home.clone(), id: id.clone(), step };
        match self.duties.write(&self.duties.api, op.into()).await.map(|applied| applied.outcome) {
            Ok(Outcome::Denied(denial)) => return Some(*denial),
            Ok(Outcome::Reviewed { change, .. }) if change.change.state == ChangeState::Draft => {
                tracing::warn!(change = id, "{}", change.change.notice.unwrap_or_default());
                self.duties.groups.count_aborted_rollout();
            }
            Ok(_) => {}
            Err(error) => tracing::debug!(%error, "cannot continue a rollout yet"),
        }
        None
    }
}
