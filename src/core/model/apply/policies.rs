//! Checks a write against its policies: approvals, stages, schemas and required keys.

use std::collections::{BTreeMap, BTreeSet};
use std::slice::from_ref;

use super::Transition;
use super::inheritance::Checked;
use crate::base::LogId;
use crate::model::inheritance::{descendants_of, lineage, parents_of};
use crate::model::{
    Connections, Denial, DescendantRules, Inheritance, Key, KeyState, Missing, Namespace, NamespaceRecord, NewChecks,
    Op, Outcome, Policies, Policy, Resource, Role, Rule, SchemaPolicies, TxnOp, View, Violation, lineage_in,
};

/// With more changes between the leader's check of a policy or of parents and their command, the check begins again.
const CHANGES_SINCE_CHECK_MAX: usize = 20_000;

/// Whether a command sets or deletes each of its entries.
type Written<'a> = BTreeMap<(&'a Namespace, &'a Key), bool>;

impl<V: View> Transition<'_, V> {
    /// The outcome of a direct write of entries that its policies do not allow.
    pub(super) fn refused_by_policy(&mut self) -> Result<Option<Outcome>, V::Error> {
        let write = &self.command.write;
        let policies = match &write.op {
            Op::Set { namespace, .. } | Op::Delete { namespace, .. } | Op::Rollback { namespace, .. } => {
                Policies::above(self.view, [namespace])?
            }
            Op::Txn(txn) => Policies::above(self.view, txn.ops().iter().map(|op| op.name().0))?,
            _ => return Ok(None),
        };
        if let Some(refusal) = self.refused_without_approvals(&policies) {
            return Ok(Some(refusal));
        }
        if let Some(refusal) = self.refused_without_stages(&policies)? {
            return Ok(Some(refusal));
        }
        let weak_source = match &write.op {
            Op::Set { namespace, .. } | Op::Delete { namespace, .. } | Op::Rollback { namespace, .. } => {
                self.refused_as_weak_source([namespace])?
            }
            Op::Txn(txn) => self.refused_as_weak_source(txn.ops().iter().map(|op| op.name().0))?,
            _ => None,
        };
        if weak_source.is_some() {
            return Ok(weak_source);
        }
        match &write.op {
            Op::Set { namespace, key, .. } => self.refused_by_schemas(policies, &[(namespace, key)], None),
            Op::Delete { namespace, key } => self.refused_deletes(&[((namespace, key), false)].into()),
            Op::Txn(txn) => {
                let refusal = self.refused_ops(txn.ops(), None)?;
                if refusal.is_some() && self.retires_namespace(txn.ops(), &policies)? {
                    self.notes.override_reason = write.override_reason().cloned();
                    return Ok(None);
                }
                Ok(refusal)
            }
            Op::Rollback { namespace, key, revision } => match self.view.key_at(namespace, key, *revision)? {
                Some(KeyState::Live(old)) if !old.content.is_erased() => {
                    self.refused_by_schemas(policies, &[(namespace, key)], Some(*revision))
                }
                Some(KeyState::Deleted(_)) => self.refused_deletes(&[((namespace, key), false)].into()),
                _ => Ok(None),
            },
            _ => Ok(None),
        }
    }

    /// Whether a transaction may delete required keys, so that their namespace can be deleted. It must delete all entries
    /// of one namespace without children, with the override of an admin of each policy that requires keys there.
    fn retires_namespace(&self, ops: &[TxnOp], policies: &Policies) -> Result<bool, V::Error> {
        if !self.has_repairs() || self.command.write.override_reason().is_none() {
            return Ok(false);
        }
        let (namespace, _) = ops[0].name();
        let only_deletes = ops.iter().all(|op| !matches!(op, TxnOp::Set { .. }) && op.name().0 == namespace);
        let mut requiring = policies.0.iter().filter(|(_, (_, policy))| policy.required.is_some());
        let is_admin = requiring.all(|(prefix, _)| self.grants.allow(Role::Admin, prefix));
        if !only_deletes || !is_admin || !Inheritance::children_of(self.view, namespace, 1)?.is_empty() {
            return Ok(false);
        }
        let mut deleted = 0;
        for key in BTreeSet::from_iter(ops.iter().map(|op| op.name().1)) {
            deleted += u64::from(matches!(self.view.key(namespace, key)?, Some(KeyState::Live(_))));
        }
        Ok(self.view.namespace(namespace)?.and_then(NamespaceRecord::live).is_some_and(|it| it.entries == deleted))
    }

    /// The outcome of a direct write, if these policies want approvals and it does not override them.
    pub(super) fn refused_without_approvals(&mut self, policies: &Policies) -> Option<Outcome> {
        let reason = self.command.write.override_reason();
        for (prefix, _) in policies.0.iter().filter(|(_, (_, policy))| policy.approvals > 0) {
            if reason.is_none() {
                let approvals = policies.approvals();
                return Some(Denial::ChangeRequired { prefix: prefix.clone(), approvals }.into());
            }
            if let Err(Missing(grant)) = self.grants.require(Role::Admin, Some(prefix)) {
                return Some(Denial::Forbidden(grant).into());
            }
            self.notes.override_reason = reason.cloned();
        }
        None
    }

    /// The outcome if these operations delete a required key, or [`Self::refused_values`].
    pub(super) fn refused_ops(&self, ops: &[TxnOp], source: Option<LogId>) -> Checked<V> {
        let is_set = |op: &TxnOp| matches!(op, TxnOp::Set { .. });
        if !ops.iter().all(is_set)
            && let Some(refusal) = self.refused_deletes(&ops.iter().map(|op| (op.name(), is_set(op))).collect())?
        {
            return Ok(Some(refusal));
        }
        self.refused_values(ops, source)
    }

    /// The outcome if the values of these operations are not known to satisfy their schemas.
    pub(super) fn refused_values(&self, ops: &[TxnOp], source: Option<LogId>) -> Checked<V> {
        if ops.iter().any(|op| matches!(op, TxnOp::Set { content, .. } if content.is_erased())) {
            return Ok(Some(Denial::change_conflict("one of the values was erased. Propose a new change").into()));
        }
        let sets = Vec::from_iter(ops.iter().filter(|op| matches!(op, TxnOp::Set { .. })).map(TxnOp::name));
        let above = Policies::above(self.view, BTreeSet::from_iter(sets.iter().map(|name| name.0)))?;
        self.refused_by_schemas(above, &sets, source)
    }

    fn refused_by_schemas(&self, above: Policies, names: &[(&Namespace, &Key)], source: Option<LogId>) -> Checked<V> {
        let schemas = SchemaPolicies::of_entries(self.view, above, names)?;
        Ok(if schemas.is_empty() { None } else { self.verdict(&schemas, source)? })
    }

    fn verdict(&self, schemas: &SchemaPolicies, source: Option<LogId>) -> Result<Option<Outcome>, V::Error> {
        if schemas.descendants.is_some()
            && let Some(refusal) = self.refused_as_guess(schemas)?
        {
            return Ok(Some(refusal));
        }
        let policies = schemas.policies.with_schemas();
        let checked = self.command.write.checked();
        let checked = checked.filter(|checked| {
            checked.policies == policies && checked.source == source && checked.descendants == schemas.descendants
        });
        Ok(match checked {
            None => Some(Outcome::Unchecked),
            Some(checked) if checked.violations.is_empty() => None,
            Some(checked) => Some(Denial::Violations(checked.violations.clone()).into()),
        })
    }

    /// The outcome of a policy or of parents, unless all entries that they bring under schemas were checked. With
    /// [`Outcome::None`], the node of the request checks all of them again.
    pub(super) fn refused_by_new_checks(&self) -> Checked<V> {
        let write = &self.command.write;
        let Some((checked, Some(at))) = write.checked().filter(|_| self.has_teams()).map(|it| (it, it.source)) else {
            return Ok(None);
        };
        match NewChecks::of(self.view, &write.op)?.unseen(self.view, at, CHANGES_SINCE_CHECK_MAX)? {
            Some(unseen) if !unseen.is_empty() => Ok(Some(Outcome::Unchecked)),
            Some(_) if checked.violations.is_empty() => Ok(None),
            // Only the node of the request knows which violations its client may learn of.
            _ => Ok(Some(Outcome::None)),
        }
    }

    fn refused_deletes(&self, written: &Written<'_>) -> Checked<V> {
        let deleted = written.iter().filter(|(_, is_set)| !**is_set).map(|(name, _)| name.0);
        for namespace in BTreeSet::from_iter(deleted.filter(|_| self.has_teams())) {
            let is_deleted = |key: &Key| written.get(&(namespace, key)) == Some(&false);
            if let Some(refusal) = self.refused_loss(namespace, &is_deleted, written, None)? {
                return Ok(Some(refusal));
            }
        }
        Ok(None)
    }

    pub(super) fn refused_loss_of_parents(&self, namespace: &Namespace, parents: &[Namespace]) -> Checked<V> {
        // A namespace that no longer exists lacks nothing, and it had no descendants.
        let is_deleted = self.has_repairs() && matches!(self.command.write.op, Op::DeleteNamespace { .. });
        if self.has_teams() && !is_deleted {
            self.refused_loss(namespace, &|_| true, &Written::new(), Some(parents))
        } else {
            Ok(None)
        }
    }

    /// The outcome if a namespace or one of its descendants has a required key now, and not after these writes or with
    /// these parents.
    fn refused_loss(
        &self,
        namespace: &Namespace,
        may_go: &dyn Fn(&Key) -> bool,
        written: &Written<'_>,
        parents: Option<&[Namespace]>,
    ) -> Checked<V> {
        let required = self.required_of(namespace, may_go)?;
        if required.is_empty() {
            return Ok(None);
        }
        let parents_after = |of: &Namespace| match parents.filter(|_| of == namespace) {
            Some(parents) => Ok(parents.to_vec()),
            None => parents_of(self.view, of),
        };
        for descendant in [namespace.clone()].into_iter().chain(descendants_of(self.view, namespace)?) {
            let (before, after) =
                (lineage_in(self.view, from_ref(&descendant))?, lineage(from_ref(&descendant), parents_after)?);
            for policy in descendant.with_parents() {
                for key in required.get(&policy).into_iter().flatten() {
                    if self.any_has(&before, key, &Written::new())? && !self.any_has(&after, key, written)? {
                        let violation = Violation::required(namespace.clone(), key.clone(), policy);
                        return Ok(Some(Denial::Violations(vec![violation]).into()));
                    }
                }
            }
        }
        Ok(None)
    }

    /// The required keys that bind a namespace, by their policies.
    fn required_of(
        &self,
        namespace: &Namespace,
        is_wanted: &dyn Fn(&Key) -> bool,
    ) -> Result<BTreeMap<Namespace, Vec<Key>>, V::Error> {
        let mut all = BTreeMap::new();
        for prefix in namespace.with_parents() {
            let policy = self.view.resource(Policy::KIND.byte, prefix.as_str())?;
            let keys = policy.and_then(|policy| policy.body::<Policy>().required).unwrap_or_default();
            all.insert(prefix, Vec::from_iter(keys.into_iter().filter(is_wanted)));
        }
        let wanted = |rule| if let Rule::Required(key) = rule { Some(key).filter(is_wanted) } else { None };
        if DescendantRules::of(self.view, namespace)?.binding.into_keys().find_map(wanted).is_some() {
            for (prefix, rules) in Connections::of(self.view, namespace)?.0 {
                all.insert(
                    prefix,
                    rules.into_iter().filter(|(_, binds)| *binds).filter_map(|it| wanted(it.0)).collect(),
                );
            }
        }
        all.retain(|_, keys| !keys.is_empty());
        Ok(all)
    }

    fn any_has(&self, namespaces: &[Namespace], key: &Key, written: &Written<'_>) -> Result<bool, V::Error> {
        for namespace in namespaces {
            let is_live = matches!(self.view.key(namespace, key)?, Some(KeyState::Live(_)));
            if written.get(&(namespace, key)).copied().unwrap_or(is_live) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
