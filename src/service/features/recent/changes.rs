//! Finds the change requests whose rollout was aborted, or whose timer has failed or is overdue.

use std::collections::BTreeSet;

use confman_core::base::WallTime;
use confman_core::host::StoreError;
use confman_core::model::{
    ChangeRequest, ChangeState, Content, FailedChange, Grants, KeyState, Namespace, OpenChange, Record, Resource,
    TxnOp, View,
};
use confman_core::wire::RecentProblem;
use confman_storage::apply::model_view;
use confman_storage::keys::StateView;
use serde::{Deserialize, Serialize};

use super::scope::Scope;
use crate::health::OVERDUE_AFTER;

/// It is sent between nodes.
#[derive(Serialize, Deserialize)]
pub(super) struct ChangeProblem {
    id: String,
    namespace: Namespace,
    kind: String,
    message: String,
}

impl ChangeProblem {
    pub fn show(&self) -> RecentProblem {
        RecentProblem {
            kind: self.kind.clone(),
            namespace: self.namespace.to_string(),
            message: self.message.clone(),
            change: Some(self.id.clone()),
            ..RecentProblem::default()
        }
    }
}

/// The problems of the change requests that `grants` allow to read, newest first.
pub(super) fn problems(scope: &Scope<'_>, grants: &Grants, now: WallTime) -> Result<Vec<ChangeProblem>, StoreError> {
    let view = model_view(scope.view);
    let is_wanted = |record: &Record| {
        record.is_readable(grants) && record.namespaces.iter().any(|changed| scope.depends_on(changed))
    };
    let failed = view.resources(FailedChange::KIND.byte, usize::MAX)?.into_iter();
    let failed: BTreeSet<_> = failed.map(|record| record.id.name).collect();
    let open = view.resources(OpenChange::KIND.byte, usize::MAX)?.into_iter().filter(is_wanted);
    let open: BTreeSet<_> = open.map(|record| record.id.name).collect();
    let mut problems = Vec::new();
    for id in open.union(&failed) {
        let Some(record) = view.resource(ChangeRequest::KIND.byte, id)?.filter(is_wanted) else { continue };
        let change = ChangeRequest::of(&record, view.restored());
        let Some(namespace) = change.draft.changed().into_iter().find(|changed| scope.depends_on(changed)) else {
            continue;
        };
        if change.state == ChangeState::Published && is_taken_back(scope.view, &change)? {
            continue;
        }
        // Only a restore takes the timer from an unconfirmed change request.
        let is_suspended = change.state == ChangeState::Unconfirmed && change.timer.is_none();
        // An abort is history once somebody has written one of its entries.
        let was_rolling = change.state == ChangeState::Draft
            && change.rollout.attempt.is_some()
            && !is_overtaken(scope.view, &change, &record)?;
        let (kind, message) = match (change.timer, change.notice) {
            (Some(timer), None) if timer.due < now.before(OVERDUE_AFTER.get()) => {
                let action = if change.state == ChangeState::Scheduled { "published" } else { "reverted" };
                ("timer-overdue", format!("it should have been {action} at {}", timer.due))
            }
            (_, Some(notice)) if failed.contains(id) => {
                ("timer-failed", format!("{notice} (to dismiss this: confman change comment {id} TEXT)"))
            }
            (_, Some(notice)) if is_suspended => ("timer-failed", notice),
            (_, Some(notice)) if was_rolling => ("rollout-aborted", notice),
            _ => continue,
        };
        problems.push(ChangeProblem { id: id.clone(), namespace, kind: kind.to_owned(), message });
    }
    problems.reverse();
    Ok(problems)
}

/// Whether an entry of a change request was written after its last step.
fn is_overtaken(view: &StateView, change: &ChangeRequest, record: &Record) -> Result<bool, StoreError> {
    for (namespace, key) in change.draft.txn.ops().iter().map(TxnOp::name) {
        if view.read_key_state(namespace, key)?.is_some_and(|state| state.revision().index > record.revision.index) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether all entries of a change request have their earlier values again. Secrets cannot be compared.
fn is_taken_back(view: &StateView, change: &ChangeRequest) -> Result<bool, StoreError> {
    let is_same = |one: &Content, other: &Content| !one.is_sealed && !other.is_sealed && one.value == other.value;
    for (op, base) in change.draft.txn.ops().iter().zip(&change.base) {
        let (namespace, key) = op.name();
        if !view.owns(namespace) {
            return Ok(false);
        }
        match (base, view.read_key_state(namespace, key)?.and_then(KeyState::live)) {
            (None, None) => {}
            (Some(base), Some(now)) if is_same(&base.content, &now.content) => {}
            _ => return Ok(false),
        }
    }
    Ok(true)
}
