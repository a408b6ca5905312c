//! The rules for repairs of format level 5, where apply judges each stored entry by itself.

use std::time::Duration;

use super::{repairable_state, restores_previous_value};
use crate::base::{LogId, WallTime};
use crate::model::{ChangeRequest, Key, KeyState, Namespace, Policies, TxnOp, View};

/// A writer can take back the creation of an entry for this long.
const NEW_ENTRY_AGE_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// Whether the rollback of an entry to this revision is a repair.
pub(in crate::model) fn is_repairing_rollback<V: View>(
    view: &V,
    namespace: &Namespace,
    key: &Key,
    revision: LogId,
) -> Result<bool, V::Error> {
    let is_previous = view.previous_state(namespace, key)?.is_some_and(|state| state.revision() == revision);
    Ok(is_previous && repairable_state(view, namespace, key)?.is_some())
}

/// Whether an entry was created lately, and after the last write of each policy that requires stages for it.
fn is_new_entry<V: View>(view: &V, namespace: &Namespace, key: &Key, now: WallTime) -> Result<bool, V::Error> {
    let Some(entry) = view.key(namespace, key)?.and_then(KeyState::live) else { return Ok(false) };
    let policies = Policies::above(view, [namespace])?;
    let has_later_policy =
        policies.0.values().any(|(revision, policy)| policy.requires_stages() && *revision > entry.revision);
    Ok(!has_later_policy && now < entry.created_at.after(NEW_ENTRY_AGE_MAX))
}

impl ChangeRequest {
    /// Whether this repair deletes an entry that instances may never have run without.
    pub(in crate::model) fn deletes_established_entry<V: View>(
        &self,
        view: &V,
        now: WallTime,
    ) -> Result<bool, V::Error> {
        for op in self.draft.txn.ops() {
            let (namespace, key) = op.name();
            if matches!(op, TxnOp::Delete { .. }) && !is_new_entry(view, namespace, key, now)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether its operations are a repair, by their contents.
    pub(in crate::model) fn restores_previous_values<V: View>(&self, view: &V) -> Result<bool, V::Error> {
        for op in self.ops_to_publish(view)?.iter() {
            if !restores_previous_value(view, op)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether the revert of this published change request would be a repair. That needs no history.
    pub(in crate::model) fn is_repairable<V: View>(&self, view: &V) -> Result<bool, V::Error> {
        let published = self.published.map(|(revision, _)| revision);
        for left in self.left() {
            let is_latest = match repairable_state(view, &left.namespace, &left.key)? {
                Some(state) => Some(state.revision()) == published,
                // The tombstone of a delete is removed with the history.
                None => left.revision.is_none() && view.key(&left.namespace, &left.key)?.is_none(),
            };
            if !is_latest {
                return Ok(false);
            }
        }
        Ok(self.reverts.is_none())
    }
}
