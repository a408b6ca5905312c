//! Finds the operations of a write that may be a repair, and examines them in one state.

use std::collections::BTreeMap;

use confman_core::base::LogId;
use confman_core::host::StoreError;
use confman_core::model::{
    ChangeRequest, ChangeState, Content, Flaw, Key, KeyState, Namespace, Op, Qualifier, Resource, RolloutPlan, Step,
    TxnOp, View,
};
use confman_storage::apply::model_view;
use confman_storage::keys::StateView;
use serde::{Deserialize, Serialize};

use super::default_stages::Plans;
use super::effects::Effects;
use super::history::Revert;
use crate::features::recent::States;
use crate::rollouts::Guard;
use crate::routing::rpc::{Encoded, Rpc, RpcKind, Served, Serving};

/// Requests what the history says about a write.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum ExamineWrite {
    Rollback { namespace: Namespace, key: Key, revision: LogId },
    Publish { id: String, skips_stages: bool },
    Revert { id: String },
}

/// It is sent between nodes.
#[derive(Serialize, Deserialize)]
pub(crate) struct Examined {
    pub(super) at: LogId,
    pub(super) flaw: Option<Flaw>,
    /// Whether each entry gets a value that it has had, or is deleted.
    pub(super) has_earlier_values: bool,
    /// The oldest revision that it takes back, of those without stages. Canaries have run the state before the others.
    pub(super) unstaged: Option<LogId>,
    /// The namespaces that require stages, and would get other values.
    pub(super) guards: BTreeMap<Namespace, Guard>,
}

/// The stages that a repair would skip.
#[derive(Clone, Copy)]
pub(super) enum Stages<'a> {
    Required,
    /// Those of these namespaces.
    Default(&'a Plans),
}

/// The operations of a write that stages may hold up.
struct Subject {
    ops: Vec<TxnOp>,
    is_scheduled: bool,
}

impl ExamineWrite {
    /// The request for an operation that can be a repair, and a namespace of its group.
    pub(super) fn of(op: &Op) -> Option<(&Namespace, ExamineWrite)> {
        let review = match op {
            Op::Rollback { namespace, key, revision } => {
                let request =
                    ExamineWrite::Rollback { namespace: namespace.clone(), key: key.clone(), revision: *revision };
                return Some((namespace, request));
            }
            Op::Review(review) => review,
            _ => return None,
        };
        let id = review.id.clone();
        let request = match review.step {
            Step::Publish(_) => {
                ExamineWrite::Publish { id, skips_stages: review.qualifier == Some(Qualifier::NoRollout) }
            }
            Step::Revert => ExamineWrite::Revert { id },
            _ => return None,
        };
        Some((&review.home, request))
    }

    /// The operations of the write, if it has default stages to skip.
    pub(super) fn ops(&self, view: &StateView) -> Result<Vec<TxnOp>, StoreError> {
        Ok(self.subject(view, Stages::Default(&Plans::new()))?.map(|subject| subject.ops).unwrap_or_default())
    }

    fn subject(&self, view: &StateView, stages: Stages<'_>) -> Result<Option<Subject>, StoreError> {
        let state = model_view(view);
        let find = |id: &str| {
            let record = state.resource(ChangeRequest::KIND.byte, id)?;
            Ok::<_, StoreError>(record.map(|record| ChangeRequest::of(&record, state.restored())))
        };
        let ops = match self {
            ExamineWrite::Rollback { namespace, key, revision } => {
                let old = state.key_at(namespace, key, *revision)?;
                Vec::from_iter(old.map(|old| restoring(namespace.clone(), key.clone(), old)))
            }
            ExamineWrite::Revert { id } => {
                let change = find(id)?.filter(|change| change.state == ChangeState::Published);
                change.map(|change| change.undoing()).unwrap_or_default()
            }
            ExamineWrite::Publish { id, skips_stages } => {
                let Some(change) = find(id)?.filter(|change| change.state == ChangeState::Draft) else {
                    return Ok(None);
                };
                if *skips_stages && change.rollout.plan_for(&state, &change)?.is_some() {
                    let ops = change.ops_to_publish(&state)?.into_owned();
                    return Ok(Some(Subject { ops, is_scheduled: change.draft.publish_at.is_some() }));
                }
                if change.is_repairing_revert() { change.draft.txn.ops().to_vec() } else { Vec::new() }
            }
        };
        for op in &ops {
            if matches!(stages, Stages::Default(_)) || RolloutPlan::required_in(&state, op.name().0)?.is_some() {
                return Ok(Some(Subject { ops, is_scheduled: false }));
            }
        }
        Ok(None)
    }

    pub(super) fn examine(&self, states: &States, stages: Stages<'_>) -> Result<Option<Examined>, StoreError> {
        let Some(Subject { ops, is_scheduled }) = self.subject(&states.own, stages)? else { return Ok(None) };
        let revert = Revert::read(states, &ops)?;
        let effects = Effects::read(&states.own, &revert, stages)?;
        Ok(Some(Examined {
            at: states.own.applied().unwrap_or_default(),
            flaw: is_scheduled.then_some(Flaw::Scheduled).or(revert.flaw).or(effects.flaw),
            has_earlier_values: revert.has_earlier_values && !is_scheduled,
            unstaged: revert.unstaged,
            guards: effects.guards,
        }))
    }
}

/// What a rollback to this state does.
fn restoring(namespace: Namespace, key: Key, old: KeyState) -> TxnOp {
    let Some(entry) = old.live() else { return TxnOp::Delete { namespace, key } };
    let content = Content { labels: Some(entry.content.labels.unwrap_or_default()), ..entry.content };
    TxnOp::Set { namespace, key, content }
}

impl Rpc for ExamineWrite {
    const KIND: RpcKind = RpcKind::Examine;
    /// `None` if the write has no stages to skip, or is refused anyway.
    type Response = Option<Examined>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        States::read(&on, move |states| Ok(Encoded::new(&self.examine(states, Stages::Required)?))).await
    }
}
