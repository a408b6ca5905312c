//! Finds out whether a write would skip the default stages that its client asks for, from format level 7 on.
//!
//! The client cannot know that itself: it may be allowed to read neither the policy nor the instances. Apply refuses the
//! write, so that approvals come first, and a repetition with the same idempotency key gets the same response.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::Level;
use confman_core::model::{
    Assessment, Content, Namespace, Op, Policies, Policy, Qualifier, RolloutPlan, Step, TxnOp, Verdict, Write,
    with_descendants,
};
use confman_storage::apply::model_view;
use serde::{Deserialize, Serialize};

use super::Repairs;
use super::request::{ExamineWrite, Examined, Stages};
use crate::features::recent::States;
use crate::replica::ReadError;
use crate::replica::unconfirmed::EntryWrite;
use crate::rollouts::{Followed, affected_by};
use crate::routing::Wanted;
use crate::routing::rpc::{Encoded, Rpc, RpcKind, Served, Serving};

/// Requests the default stages of the namespaces that a write reaches.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct FindDefaultStages {
    subject: Subject,
    /// What their instances follow. Empty in a first request, which only finds the namespaces.
    selections: BTreeSet<Followed>,
}

#[derive(Clone, Serialize, Deserialize)]
enum Subject {
    Entries(Vec<EntryWrite>),
    /// It needs no stages if it is a repair.
    Revert(ExamineWrite),
    /// New parents of this namespace. They cannot be rolled out.
    Parents(Namespace),
}

/// The plan of each namespace that has one, and the outcomes that its stages wait for.
pub(super) type Plans = BTreeMap<Namespace, (RolloutPlan, u64)>;

/// It is sent between nodes.
#[derive(Serialize, Deserialize)]
pub(crate) struct DefaultStages {
    plans: Plans,
    /// Whether a draft gets these stages by itself. Otherwise only descendants have them.
    is_of_written: bool,
    /// The selections whose entries would change.
    affected: BTreeSet<Followed>,
    /// What the history says about a revert, if a selection is affected.
    examined: Option<Examined>,
}

impl Subject {
    /// The subject of an operation that writes parents, or writes or proposes entries, and a namespace of its group.
    fn of(op: &Op) -> Option<(Namespace, Subject)> {
        let entries: Vec<EntryWrite> = match op {
            Op::Set { namespace, key, .. } | Op::Delete { namespace, key } => {
                let is_delete = matches!(op, Op::Delete { .. });
                vec![EntryWrite { namespace: namespace.clone(), key: key.clone(), is_delete }]
            }
            Op::Txn(txn) => txn.ops().iter().map(EntryWrite::from).collect(),
            Op::Settings(new) if new.parents.is_some() => {
                return Some((new.namespace.clone(), Subject::Parents(new.namespace.clone())));
            }
            Op::Review(review) => match (&review.step, &review.qualifier) {
                (Step::Create(draft), None) => draft.txn.ops().iter().map(EntryWrite::from).collect(),
                (Step::Publish(_), Some(Qualifier::NoRollout | Qualifier::NoEvidence)) => {
                    let request = ExamineWrite::Publish { id: review.id.clone(), skips_stages: true };
                    return Some((review.home.clone(), Subject::Revert(request)));
                }
                (Step::Revert, _) => return Subject::revert(op),
                _ => return None,
            },
            _ => return Subject::revert(op),
        };
        Some((entries.first()?.namespace.clone(), Subject::Entries(entries)))
    }

    fn revert(op: &Op) -> Option<(Namespace, Subject)> {
        ExamineWrite::of(op).map(|(home, request)| (home.clone(), Subject::Revert(request)))
    }
}

impl Repairs {
    /// Adds what apply must know to a write whose client asks for default stages.
    pub(crate) async fn add_default_stages(&self, write: &mut Write) -> Result<(), ReadError> {
        if self.rollouts.level() < Level::DEFAULT_STAGES || write.override_reason().is_some() {
            return Ok(());
        }
        let Some((home, subject)) = Subject::of(&write.op) else { return Ok(()) };
        let may_be_repair = matches!(subject, Subject::Revert(_));
        // The client has just learnt of its change request or its revision, perhaps from another node.
        let wanted = Wanted { linearizable: may_be_repair, ..Wanted::default() };
        let Some(stages) = self.find_default_stages(&home, subject, &wanted).await? else { return Ok(()) };
        let verdict = match &stages.examined {
            Some(examined) => Some(self.weigh(examined).await?),
            None => None,
        };
        // An emergency needs no publisher here, because any writer may skip these stages.
        let flaw = if let Some(Verdict::NoRepair(flaw)) = verdict { Some(flaw) } else { None };
        let is_repair = may_be_repair && flaw.is_none();
        let staged = Assessment::Staged { flaw };
        let is_of_written = stages.is_of_written;
        let plan = stages.into_plan().filter(|_| !is_repair);

        let mut assessment = plan.is_some().then_some(staged);
        if let Op::Review(review) = &mut write.op {
            if let Step::Publish(_) = review.step {
                if plan.is_none() || review.qualifier == Some(Qualifier::NoEvidence) {
                    assessment = Some(Assessment::Unstaged);
                }
            } else if review.step == Step::Revert || !is_of_written {
                review.qualifier = plan.map(|plan| Qualifier::MinOutcomes(plan.min_outcomes, Some(Some(plan))));
            }
            if let Step::Create(_) = review.step {
                return Ok(());
            }
        }
        // A repair needs only a writer, also under approvals. That verdict has not looked at default stages.
        let is_judged_repair =
            matches!(write.assessment.as_deref(), Some(Assessment::Judged { verdict: Verdict::Repair, .. }));
        match assessment {
            Some(Assessment::Unstaged) if is_judged_repair => {}
            Some(assessment) => write.assessment = Some(Box::new(assessment)),
            None => {}
        }
        Ok(())
    }

    /// The stages of a write, with only those namespaces in which an instance could be a canary.
    async fn find_default_stages(
        &self,
        home: &Namespace,
        subject: Subject,
        wanted: &Wanted,
    ) -> Result<Option<DefaultStages>, ReadError> {
        let request = FindDefaultStages { subject, selections: BTreeSet::new() };
        let Some(first) = self.rollouts.ask_owner(home, wanted, request.clone()).await? else { return Ok(None) };
        let mut selections = self.rollouts.selections(first.plans.keys().cloned().collect()).await;
        selections.retain(|followed, principals| {
            let Some((plan, _)) = first.plans.get(&followed.namespace) else { return false };
            plan.principals.is_empty() || !plan.principals.is_disjoint(principals)
        });
        if selections.is_empty() {
            return Ok(Some(first));
        }
        let request = FindDefaultStages { selections: selections.into_keys().collect(), ..request };
        self.rollouts.ask_owner(home, wanted, request).await
    }
}

impl DefaultStages {
    /// One plan with the stages of all namespaces whose instances are affected. Each policy names its own principals.
    fn into_plan(mut self) -> Option<RolloutPlan> {
        let plans = self.affected.iter().filter_map(|followed| self.plans.remove(&followed.namespace));
        let plans = plans.map(|(plan, min_outcomes)| RolloutPlan { min_outcomes, principals: BTreeSet::new(), ..plan });
        plans.reduce(RolloutPlan::merged)
    }
}

impl FindDefaultStages {
    fn read(&self, states: &States) -> Result<Option<DefaultStages>, ReadError> {
        let view = &states.own;
        if !view.may_have::<Policy>() {
            return Ok(None);
        }
        let ops = match &self.subject {
            Subject::Entries(entries) => entries.iter().map(without_value).collect(),
            Subject::Revert(request) => request.ops(view)?,
            Subject::Parents(_) => Vec::new(),
        };
        let state = model_view(view);
        let written: BTreeSet<Namespace> = match &self.subject {
            Subject::Parents(namespace) => [namespace.clone()].into(),
            _ => ops.iter().map(|op| op.name().0.clone()).collect(),
        };
        let reached = with_descendants(&state, &written)?;
        let mut all = Policies::above(&state, &reached)?;
        all.0.values_mut().for_each(|(_, policy)| policy.schemas.clear());
        if written.iter().any(|namespace| RolloutPlan::required_by(&all.of(namespace)).is_some()) {
            return Ok(None);
        }
        let plan_of = |namespace: &Namespace| RolloutPlan::of(&all.of(namespace));
        let of_written = written.iter().map(plan_of).find(|plan| !plan.stages.is_empty());
        let mut plans = BTreeMap::new();
        for namespace in reached {
            let mut plan = plan_of(&namespace);
            if let Some(written) = &of_written {
                let principals = if plan.principals.is_empty() { written } else { &plan }.principals.clone();
                plan = RolloutPlan { principals, ..written.clone() };
            }
            if !plan.stages.is_empty() {
                let min_outcomes = plan.min_outcomes;
                plans.insert(namespace, (plan, min_outcomes));
            }
        }
        if plans.is_empty() {
            return Ok(None);
        }
        let affected = match &self.subject {
            Subject::Parents(_) => self.selections.iter().filter(|followed| followed.is_effective).cloned().collect(),
            _ => affected_by(view, &ops, &self.selections)?,
        };
        let examined = match &self.subject {
            Subject::Revert(request) if !affected.is_empty() => request.examine(states, Stages::Default(&plans))?,
            _ => None,
        };
        Ok(Some(DefaultStages { plans, is_of_written: of_written.is_some(), affected, examined }))
    }
}

fn without_value(entry: &EntryWrite) -> TxnOp {
    let EntryWrite { namespace, key, is_delete } = entry.clone();
    if is_delete {
        TxnOp::Delete { namespace, key }
    } else {
        TxnOp::Set { namespace, key, content: Content::default() }
    }
}

impl Rpc for FindDefaultStages {
    const KIND: RpcKind = RpcKind::DefaultStages;
    /// `None` if the write reaches no default stages, or a policy requires stages for it.
    type Response = Option<DefaultStages>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        States::read(&on, move |states| Ok(self.read(states).map(|found| Encoded::new(&found)))).await?
    }
}
