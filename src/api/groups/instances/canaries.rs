//! The instances that a change request has as canaries, or could have.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Census, End, Followed, InstanceKey, Processes, Report};
use crate::api::groups::replica::Question;
use crate::api::{ApiHandle, Groups, ReadError, Wanted};
use crate::apply::model_view;
use crate::base::{Level, WallTime};
use crate::keys::StateView;
use crate::model::{ChangeAnnex, ChangeRequest, Key, Namespace, Resource, RolloutAttempt, RolloutPlan, View};
use crate::wire::InstanceStatus;

/// A change request without its values. It is sent between nodes.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct RolloutView {
    pub home: Namespace,
    pub id: String,
    /// By which it rolls, or would roll.
    pub plan: Option<RolloutPlan>,
    pub attempt: Option<RolloutAttempt>,
    pub is_rolling: bool,
    pub is_stale: bool,
    /// Until it is published: the namespaces that it reaches, each with the principals of its policies.
    pub reached: BTreeMap<Namespace, BTreeSet<String>>,
    /// Its namespace and its keys, if it has only one namespace. Only then may a notice name an instance or a key.
    pub only: Option<(Namespace, BTreeSet<Key>)>,
}

/// An instance that reports, whose entries would change, and whose principal is allowed.
pub(crate) struct Candidate<'a> {
    pub key: &'a InstanceKey,
    pub processes: &'a Processes,
    pub status: InstanceStatus,
}

/// What a canary proves about its stage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Health {
    Healthy,
    /// It is silent, has crashed, or has not run the change for long enough.
    Unproven,
    Left,
    Rejects,
}

impl RolloutView {
    fn read(view: &StateView, id: &str) -> Result<Option<RolloutView>, ReadError> {
        let state = model_view(view);
        let Some(record) = state.resource(ChangeRequest::KIND.byte, id)? else { return Ok(None) };
        let (change, rollout) =
            (ChangeRequest::of(&record, state.restored()), record.annexed::<ChangeAnnex>().1.rollout);
        let (is_pending, mut reached) = (change.state.is_pending(), BTreeMap::new());
        for namespace in if is_pending { change.draft.reached(&state)? } else { BTreeSet::new() } {
            reached.insert(namespace.clone(), RolloutPlan::of_policies(&state, &namespace)?.principals);
        }
        let keys = || change.draft.txn.ops().iter().map(|op| op.name().1.clone()).collect();
        Ok(Some(RolloutView {
            home: record.id.home.expect("a change request has a home"),
            id: record.id.name,
            plan: rollout.summary(&state, &change)?.map(|summary| summary.plan),
            attempt: rollout.attempt,
            is_rolling: change.is_rolling(),
            is_stale: is_pending && change.is_stale(&state)?,
            reached,
            only: record.namespaces.first().filter(|_| record.namespaces.len() == 1).map(|it| (it.clone(), keys())),
        }))
    }

    /// Those whose instances matter.
    pub fn namespaces(&self) -> BTreeSet<Namespace> {
        self.reached.keys().chain(self.attempt.iter().flat_map(|attempt| attempt.canaries.keys())).cloned().collect()
    }

    /// Those of the last attempt, each with the time of its recorded goodbye.
    pub fn canaries(&self) -> impl Iterator<Item = (InstanceKey, Option<WallTime>)> {
        let all = self.attempt.iter().flat_map(|attempt| &attempt.canaries);
        all.flat_map(|(namespace, all)| all.iter().map(|(id, left_at)| ((namespace.clone(), id.clone()), *left_at)))
    }

    /// A draft can narrow the principals of a policy, and cannot add any.
    fn admits(&self, (namespace, id): &InstanceKey) -> bool {
        let allows = |principals: &BTreeSet<String>| principals.is_empty() || principals.contains(&id.principal);
        self.reached.get(namespace).is_some_and(allows) && self.plan.iter().all(|plan| allows(&plan.principals))
    }
}

impl Processes {
    /// `now` must not be later than the census.
    pub fn health(&self, attempt: &RolloutAttempt, left_at: Option<WallTime>, now: WallTime) -> Health {
        let RolloutAttempt { plan, progress, .. } = attempt;
        let bake = plan.stage(progress.stage).and_then(|stage| stage.bake).unwrap_or(Duration::ZERO);
        let is_after = |report: &Report, time: WallTime| time.after(report.age) <= now;
        // The node that has heard the goodbye may be gone, and another one may have an older report.
        let has_returned = |at| self.0.values().any(|report| report.end != Some(End::Goodbye) && is_after(report, at));
        let proves = |report: &Report| {
            let applied = report.applied.as_ref().filter(|it| it.rollout == Some(progress.stage.rollout));
            applied.is_some_and(|it| it.time >= bake) && is_after(report, progress.since.after(bake))
        };
        if self.rejection_of(progress.stage.rollout).is_some() {
            Health::Rejects
        } else if self.have_left() || left_at.is_some_and(|at| !has_returned(at)) {
            Health::Left
        } else if progress.is_picked && self.alive().any(proves) {
            Health::Healthy
        } else {
            Health::Unproven
        }
    }
}

impl ApiHandle {
    pub(crate) async fn rollout(&self, id: String) -> Result<Option<RolloutView>, ReadError> {
        self.look(&self.view()?, move |view| RolloutView::read(view, &id)).await
    }

    /// Those of the selections whose entries a change request would change.
    pub(in crate::api) async fn affected(
        &self,
        id: String,
        all: BTreeSet<Followed>,
    ) -> Result<BTreeSet<Followed>, ReadError> {
        let read = move |view: &StateView| {
            let record = model_view(view).resource(ChangeRequest::KIND.byte, &id)?;
            let mut affected = BTreeSet::new();
            if let Some(change) = record.map(|record| record.body()) {
                for followed in &all {
                    affected.extend(followed.effects(view, &change, Default::default())?.map(|_| followed.clone()));
                }
            }
            Ok(affected)
        };
        self.look(&self.view()?, read).await
    }
}

impl Groups {
    pub(in crate::api) async fn rollout(
        &self,
        home: &Namespace,
        id: &str,
        wanted: &Wanted,
    ) -> Result<Option<RolloutView>, ReadError> {
        self.ask_owner(home, wanted, Question::Rollout(id.to_owned())).await
    }

    pub(crate) async fn candidates<'a>(
        &self,
        rollout: &RolloutView,
        census: &'a Census,
    ) -> Result<Vec<Candidate<'a>>, ReadError> {
        let (targets, mut all) = (self.targets(census).await?, Vec::new());
        for (key, processes) in census.instances.iter().filter(|(key, _)| rollout.admits(key)) {
            let (status, _) = self.status_of(&targets, &key.1, processes);
            all.extend((status < InstanceStatus::Silent).then_some(Candidate { key, processes, status }));
        }
        let followed = |candidate: &Candidate<'a>| {
            let reports = candidate.processes.0.values().filter(|it| it.is_fresh() && it.end != Some(End::Goodbye));
            reports.map(|report| &report.followed)
        };
        let question = Question::Affected(rollout.id.clone(), all.iter().flat_map(followed).cloned().collect());
        let affected: BTreeSet<Followed> = self.ask_owner(&rollout.home, &Wanted::default(), question).await?;
        all.retain(|candidate| followed(candidate).any(|it| affected.contains(it)));
        Ok(all)
    }

    /// Whether a change request has stages, and no instance could be a canary of the first one.
    pub(in crate::api) async fn lacks_instances(&self, home: &Namespace, id: &str) -> Result<bool, ReadError> {
        if self.level() < Level::TEAMS {
            return Ok(false);
        }
        let rollout = self.rollout(home, id, &Wanted { linearizable: true, ..Wanted::default() }).await?;
        let Some((rollout, first)) = rollout.as_ref().and_then(|it| Some((it, it.plan.as_ref()?.stages.first()?)))
        else {
            return Ok(false);
        };
        // All instances may report to a node that misses one census.
        for _ in 0..2 {
            let census = self.census_of(rollout.namespaces()).await;
            let has_one =
                self.candidates(rollout, &census).await?.iter().any(|it| it.processes.have_labels(&first.labels));
            if has_one || census.unreachable.is_empty() {
                return Ok(!has_one);
            }
        }
        Ok(true)
    }
}
