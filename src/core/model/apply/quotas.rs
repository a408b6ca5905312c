//! The commands that set quotas, and how all other commands use them.

use std::collections::BTreeMap;

use super::Transition;
use crate::model::quota::Growth;
use crate::model::{Action, Change, Digest, Limits, Namespace, Outcome, QuotaState, Usage, View};

/// Whether quotas can refuse a command.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Quotas {
    Enforced,
    Counted,
}

impl<V: View> Transition<'_, V> {
    /// Counts the change of an entry of this namespace: the sizes of its value before and after, if it existed.
    pub(super) fn count_growth(&mut self, namespace: &Namespace, before: Option<usize>, after: Option<usize>) {
        self.growth.entry(namespace.clone()).or_default().add(Growth::of(before, after));
    }

    /// Adds what the command has changed to the usage of all quotas that cover it. If one of them does not allow it,
    /// the command has no effect, and this is its outcome.
    pub(super) fn use_quotas(&mut self, quotas: Quotas) -> Result<Option<Outcome>, V::Error> {
        let mut by_prefix: BTreeMap<Namespace, Growth> = BTreeMap::new();
        for (namespace, growth) in std::mem::take(&mut self.growth) {
            for prefix in namespace.with_parents() {
                by_prefix.entry(prefix).or_default().add(growth);
            }
        }
        let mut changed = Vec::new();
        // The innermost first: its users can do most about it.
        for (prefix, growth) in by_prefix.into_iter().rev() {
            let Some(quota) = self.view.quota(&prefix)? else { continue };
            match quota.after(growth) {
                Ok(after) if after == quota => {}
                Ok(after) => changed.push(Change::Quota(after)),
                Err(_) if quotas == Quotas::Counted => changed.push(Change::Quota(quota.grown(growth))),
                Err(limits) => {
                    self.undo();
                    return Ok(Some(Outcome::QuotaExceeded { prefix, limits }));
                }
            }
        }
        self.effects.changes.append(&mut changed);
        Ok(None)
    }

    /// Discards the changes of entries and namespaces.
    fn undo(&mut self) {
        self.keys.clear();
        self.namespaces.clear();
        self.effects.events.clear();
        self.audit_head = self.view.audit_head();
    }

    pub(super) fn set_quota(&mut self, prefix: &Namespace, limits: Limits) -> Result<Outcome, V::Error> {
        let before = self.view.quota(prefix)?;
        let used = match &before {
            Some(before) => before.used,
            None => self.first_usage(prefix)?,
        };
        let quota = QuotaState {
            prefix: prefix.clone(),
            limits,
            used,
            updated_at: self.effects.log_time,
            updated_by: self.command.actor.clone(),
            revision: self.at,
        };
        self.record_quota(Action::QuotaSet, before.as_ref(), Some(&quota));
        self.effects.changes.push(Change::Quota(quota.clone()));
        Ok(Outcome::QuotaSet(Box::new(quota)))
    }

    fn first_usage(&self, prefix: &Namespace) -> Result<Usage, V::Error> {
        if let Some(counted) = self.command.write.clearance.as_ref().and_then(|clearance| clearance.counted)
            && let Some(used) = self.view.usage_since(prefix, counted)?
        {
            return Ok(used);
        }
        self.view.usage(prefix)
    }

    pub(super) fn delete_quota(&mut self, prefix: &Namespace) -> Result<Outcome, V::Error> {
        let Some(before) = self.view.quota(prefix)? else { return Ok(Outcome::Absent) };
        self.record_quota(Action::QuotaDelete, Some(&before), None);
        self.effects.changes.push(Change::DeleteQuota(prefix.clone()));
        Ok(Outcome::Deleted)
    }

    fn record_quota(&mut self, action: Action, before: Option<&QuotaState>, after: Option<&QuotaState>) {
        let quota = after.or(before).expect("a quota exists before or after its change");
        self.record(super::ChangeDetails {
            action,
            namespace: Some(&quota.prefix),
            key: None,
            old_digest: before.map(|quota| Digest::of_limits(quota.limits)),
            new_digest: after.map(|quota| Digest::of_limits(quota.limits)),
            old_revision: before.map(|quota| quota.revision),
        });
    }
}
