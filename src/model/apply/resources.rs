//! The commands that set and delete resources, and the check of a write against its policies.

use std::collections::BTreeSet;

use super::{ChangeDetails, Transition};
use crate::base::LogId;
use crate::model::resource::{declaration, encode, require_all};
use crate::model::{
    Action, Change, Denial, Hook, HookProgress, Key, KeyState, Missing, Namespace, Op, Outcome, Policies, Policy,
    Record, Resource, ResourceId, ResourceOp, Role, SchemaPolicies, Scope, TxnOp, View,
};

impl From<Denial> for Outcome {
    fn from(denial: Denial) -> Outcome {
        Outcome::Denied(Box::new(denial))
    }
}

impl<V: View> Transition<'_, V> {
    pub(super) fn change_resource(&mut self, op: &ResourceOp) -> Result<Outcome, V::Error> {
        let Some(declared) = declaration(op.id.kind) else { return Ok(Outcome::Absent) };
        let (kind, before) = (declared.kind, self.view.resource(op.id.kind, &op.id.name)?);
        match before.as_ref().map(|before| require_all(&self.grants, kind.changed_by, &before.namespaces)) {
            // The request does not learn where the resource is.
            Some(Err(_)) if op.set.is_none() => return Ok(Outcome::Absent),
            Some(Err(_)) => return Ok(Outcome::ResourceExists),
            None if op.set.is_none() => return Ok(Outcome::Absent),
            None if let Some(max) = kind.count_max
                && self.view.resources(kind.byte, max)?.len() >= max =>
            {
                return Ok(Denial::TooMany { what: format!("{}s", kind.noun), max }.into());
            }
            _ => {}
        }
        let mut after = None;
        if let Some((namespaces, body)) = &op.set {
            let body = before.as_ref().map_or(Some(body.clone()), |before| (declared.replacing)(body, &before.body));
            after = body.map(|body| self.new_record(op.id.clone(), namespaces.clone(), body)).filter(Record::is_valid);
            if after.is_none() {
                return Ok(Outcome::Absent);
            }
        }
        if let Some(prefix) = op.id.home.as_ref().filter(|_| kind.byte == Policy::KIND.byte)
            && let Some(refusal) = self.inherit_policy(prefix, after.as_ref().map(Record::body).as_ref())?
        {
            return Ok(refusal);
        }
        let audit = |record: &Option<Record>| record.as_ref().and_then(|record| (declared.audit)(&record.body));
        let (old, new) = (audit(&before), audit(&after));
        let record = after.as_ref().or(before.as_ref()).expect("a resource exists before or after its change");
        self.notes.detail = new.as_ref().or(old.as_ref()).map(|(detail, _)| detail.clone());
        self.record(ChangeDetails {
            action: Action::Resource { kind: kind.byte, verb: after.is_none().into() },
            namespace: record.namespaces.first(),
            key: Key::parse(&op.id.name).ok().filter(|_| kind.scope != Scope::Tree).as_ref(),
            old_digest: old.map(|(_, digest)| digest),
            new_digest: new.map(|(_, digest)| digest),
            old_revision: before.as_ref().map(|before| before.revision),
        });
        self.effects
            .changes
            .push(after.clone().map_or_else(|| Change::DeleteResource(op.id.clone()), Change::Resource));
        let set = |record| Outcome::ResourceSet { record: Box::new(record), created: before.is_none() };
        Ok(after.map_or(Outcome::Deleted, set))
    }

    pub(super) fn new_record(&self, id: ResourceId, namespaces: BTreeSet<Namespace>, body: bytes::Bytes) -> Record {
        let (updated_at, updated_by) = (self.effects.log_time, self.command.actor.clone());
        Record { id, namespaces, revision: self.at, updated_at, updated_by, body }
    }

    /// It has no audit event: the hook would have to deliver that too.
    pub(super) fn advance_hook(&mut self, progress: &HookProgress) -> Result<Outcome, V::Error> {
        if let Some(record) = self.view.resource(Hook::KIND.byte, &progress.name)? {
            let mut hook: Hook = record.body();
            if hook.nonce == progress.nonce {
                hook.advance(progress);
                self.effects.changes.push(Change::Resource(Record { body: encode(&hook), ..record }));
            }
        }
        Ok(Outcome::None)
    }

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
        match &write.op {
            Op::Set { namespace, .. } => self.refused_by_schemas(policies, [namespace], None),
            Op::Txn(txn) => self.refused_values(txn.ops(), None),
            Op::Rollback { namespace, key, revision } => {
                let schemas = SchemaPolicies::new(self.view, policies, [namespace])?;
                let is_set = || Ok(matches!(self.view.key_at(namespace, key, *revision)?, Some(KeyState::Live(_))));
                Ok(if !schemas.is_empty() && is_set()? { self.verdict(&schemas, Some(*revision))? } else { None })
            }
            _ => Ok(None),
        }
    }

    /// The outcome of a direct write, if these policies want approvals and it does not override them.
    pub(super) fn refused_without_approvals(&mut self, policies: &Policies) -> Option<Outcome> {
        let reason = self.command.write.clearance.as_ref().and_then(|clearance| clearance.override_reason.as_ref());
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

    /// The outcome if the values of these operations are not known to satisfy their schemas.
    pub(super) fn refused_values(&self, ops: &[TxnOp], source: Option<LogId>) -> Result<Option<Outcome>, V::Error> {
        let sets = BTreeSet::from_iter(ops.iter().filter(|op| matches!(op, TxnOp::Set { .. })).map(|op| op.name().0));
        self.refused_by_schemas(Policies::above(self.view, sets.iter().copied())?, sets, source)
    }

    fn refused_by_schemas<'n>(
        &self,
        above: Policies,
        namespaces: impl IntoIterator<Item = &'n Namespace>,
        source: Option<LogId>,
    ) -> Result<Option<Outcome>, V::Error> {
        let schemas = SchemaPolicies::new(self.view, above, namespaces)?;
        Ok(if schemas.is_empty() { None } else { self.verdict(&schemas, source)? })
    }

    fn verdict(&self, schemas: &SchemaPolicies, source: Option<LogId>) -> Result<Option<Outcome>, V::Error> {
        if source.is_some()
            && schemas.heirs.is_some()
            && let Some(refusal) = self.refused_as_guess(schemas)?
        {
            return Ok(Some(refusal));
        }
        let (policies, heirs) = (schemas.policies.with_schemas(), schemas.heirs);
        let checked = self.command.write.clearance.as_ref().and_then(|clearance| clearance.checked.as_ref());
        let checked = checked
            .filter(|checked| checked.policies == policies && checked.source == source && checked.heirs == heirs);
        Ok(match checked {
            None => Some(Outcome::Unchecked),
            Some(checked) if checked.violations.is_empty() => None,
            Some(checked) => Some(Denial::Violations(checked.violations.clone()).into()),
        })
    }
}
