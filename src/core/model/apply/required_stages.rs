//! Refuses the writes that would skip required stages, and marks those that no repair may take back.

use std::collections::BTreeSet;

use super::Transition;
use super::inheritance::Checked;
use crate::base::Level;
use crate::model::repair::{is_repairing_rollback, is_written_after, restores_previous_value};
use crate::model::resource::encode;
use crate::model::{
    Assessment, Change, Denial, Entry, Flaw, Key, KeyState, Missing, Namespace, Op, Outcome, Policies, RevertMark,
    Role, Shortcut, Tombstone, TxnOp, Verdict, View, nesting,
};

impl<V: View> Transition<'_, V> {
    /// Whether the rules of format level 6 apply.
    pub(super) fn has_repairs(&self) -> bool {
        self.view.level() >= Level::REPAIRS
    }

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
    pub(super) fn refused_without_stages(&mut self, policies: &Policies) -> Checked<V> {
        let mut verdict = None;
        if let Op::Rollback { namespace, key, revision } = &self.command.write.op
            && policies.require_stages()
        {
            verdict = self.current_verdict([(namespace, key)])?;
            let is_accepted = match self.has_repairs() {
                true => self.accepts(verdict, &[namespace.clone()].into()),
                false => is_repairing_rollback(self.view, namespace, key, *revision)?,
            };
            if is_accepted {
                return Ok(None);
            }
        }
        Ok(self.refused_as_no_repair(policies, Shortcut::DirectWrite, verdict).or(self.refused_by_default_stages()))
    }

    /// The outcome of a write that would skip the default stages that its client has asked for.
    pub(super) fn refused_by_default_stages(&self) -> Option<Outcome> {
        let Some(&Assessment::Staged { flaw }) = self.command.write.assessment.as_deref() else { return None };
        Some(Denial::DefaultStages { flaw }.into())
    }

    /// The verdict of the command on a write of these entries. A later write of one of their keys voids it.
    pub(super) fn current_verdict<'n>(
        &self,
        names: impl IntoIterator<Item = (&'n Namespace, &'n Key)>,
    ) -> Result<Option<Verdict>, V::Error> {
        let Some(&Assessment::Judged { at, verdict }) = self.command.write.assessment.as_deref() else {
            return Ok(None);
        };
        for name in names {
            if is_written_after(self.view, name, at)? {
                return Ok(Some(Verdict::NoRepair(Flaw::Overtaken)));
            }
        }
        Ok(Some(verdict))
    }

    /// Whether a write to these namespaces skips its stages by this verdict. An emergency is audited like an override.
    pub(super) fn accepts(&mut self, verdict: Option<Verdict>, changed: &BTreeSet<Namespace>) -> bool {
        match verdict {
            Some(Verdict::Repair) => true,
            Some(Verdict::Emergency { failing, instances, .. })
                if changed.iter().all(|namespace| self.grants.allow(Role::Publisher, namespace)) =>
            {
                let given = self.command.write.override_reason().cloned();
                let found = format!("emergency: {failing} of {instances} instances report failures");
                self.notes.override_reason = given.or(Some(found));
                true
            }
            _ => false,
        }
    }

    /// Like [`Self::refused_shortcut`]. With a verdict, the outcome says why the write is not a repair.
    pub(super) fn refused_as_no_repair(
        &mut self,
        policies: &Policies,
        shortcut: Shortcut,
        verdict: Option<Verdict>,
    ) -> Option<Outcome> {
        let (flaw, is_emergency) = match verdict {
            Some(Verdict::NoRepair(flaw)) => (flaw, false),
            Some(Verdict::Emergency { flaw, .. }) => (flaw, true),
            Some(Verdict::Repair) | None => return self.refused_shortcut(policies, shortcut),
        };
        if self.command.write.override_reason().is_some() {
            return self.refused_shortcut(policies, shortcut);
        }
        let prefix = policies.requiring_stages().next()?.clone();
        Some(Denial::NoRepair { prefix, flaw, is_emergency }.into())
    }

    /// Whether the command is a direct write that takes back an earlier one.
    pub(super) fn is_direct_revert(&self) -> Result<bool, V::Error> {
        let write = &self.command.write;
        let ops = match &write.op {
            Op::Rollback { .. } => return Ok(true),
            _ if !self.has_repairs() || write.override_reason().is_none() => return Ok(false),
            Op::Set { namespace, key, content } => {
                vec![TxnOp::Set { namespace: namespace.clone(), key: key.clone(), content: content.clone() }]
            }
            Op::Delete { namespace, key } => vec![TxnOp::Delete { namespace: namespace.clone(), key: key.clone() }],
            Op::Txn(txn) => txn.ops().to_vec(),
            _ => return Ok(false),
        };
        self.takes_back_bound_writes(&nesting::derive_all(self.view, &ops)?)
    }

    /// Whether each operation takes back a write that was made under the required stages of today.
    pub(super) fn takes_back_bound_writes(&self, ops: &[TxnOp]) -> Result<bool, V::Error> {
        for op in ops {
            let (namespace, key) = op.name();
            let written = self.view.key(namespace, key)?.map(|state| state.revision());
            let policies = Policies::above(self.view, [namespace])?;
            let is_bound = policies.0.values().any(|(set, policy)| policy.requires_stages() && Some(*set) < written);
            if !is_bound || !restores_previous_value(self.view, op)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Records that this command is a revert of the entries that it has changed.
    pub(super) fn mark_as_reverted(&mut self) -> Result<(), V::Error> {
        let mut names = Vec::new();
        for change in &self.keys {
            let Change::Key { state, .. } = change else { continue };
            let (KeyState::Live(Entry { namespace, key, .. }) | KeyState::Deleted(Tombstone { namespace, key, .. })) =
                state;
            names.push((namespace.clone(), key.clone()));
        }
        names.iter().try_for_each(|(namespace, key)| self.mark(namespace, key))
    }

    /// Records that a canary has failed on these operations, so that none of them passes as a repair.
    pub(super) fn mark_as_failed(&mut self, ops: &[TxnOp]) -> Result<(), V::Error> {
        for op in ops {
            if restores_previous_value(self.view, op)? {
                let (namespace, key) = op.name();
                self.mark(namespace, key)?;
            }
        }
        Ok(())
    }

    fn mark(&mut self, namespace: &Namespace, key: &Key) -> Result<(), V::Error> {
        if Policies::above(self.view, [namespace])?.require_stages() {
            let mark = self.new_record(RevertMark::id(namespace, key), BTreeSet::new(), encode(&RevertMark));
            self.effects.changes.push(Change::Resource(mark));
        }
        Ok(())
    }
}
