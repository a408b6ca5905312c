//! Refuses the direct writes that would skip required stages, and remembers the reverts that did.

use std::collections::BTreeSet;

use super::Transition;
use super::inheritance::Refusal;
use crate::model::repair::{RevertMark, is_repairing_rollback};
use crate::model::resource::encode;
use crate::model::{Change, Denial, Entry, KeyState, Missing, Op, Outcome, Policies, Role, Shortcut, Tombstone, View};

impl<V: View> Transition<'_, V> {
    /// The outcome of a shortcut, if these policies require stages and the command does not override them.
    pub(super) fn refused_shortcut(&mut self, policies: &Policies, shortcut: Shortcut) -> Option<Outcome> {
        for prefix in policies.requiring_stages() {
            let Some(reason) = self.command.write.override_reason() else {
                return Some(Denial::RolloutRequired { prefix: prefix.clone(), shortcut }.into());
            };
            if let Err(Missing(grant)) = self.grants.require(Role::Admin, Some(prefix)) {
                return Some(Denial::Forbidden(grant).into());
            }
            self.notes.override_reason = Some(reason.clone());
        }
        None
    }

    /// The outcome of a direct write of entries that is not a repair, if these policies require stages.
    pub(super) fn refused_without_stages(&mut self, policies: &Policies) -> Refusal<V> {
        if let Op::Rollback { namespace, key, revision } = &self.command.write.op
            && policies.require_stages()
            && is_repairing_rollback(self.view, namespace, key, *revision)?
        {
            return Ok(None);
        }
        Ok(self.refused_shortcut(policies, Shortcut::DirectWrite))
    }

    /// Records that this command is a revert of the entries that it has changed, where stages are required.
    pub(super) fn mark_as_reverted(&mut self) -> Result<(), V::Error> {
        for change in &self.keys {
            let Change::Key { state, .. } = change else { continue };
            let (KeyState::Live(Entry { namespace, key, .. }) | KeyState::Deleted(Tombstone { namespace, key, .. })) =
                state;
            if Policies::above(self.view, [namespace])?.require_stages() {
                let mark = self.new_record(RevertMark::id(namespace, key), BTreeSet::new(), encode(&RevertMark));
                self.effects.changes.push(Change::Resource(mark));
            }
        }
        Ok(())
    }
}
