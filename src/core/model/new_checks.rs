//! The current entries that a new policy or new parents bring under schemas.
//!
//! The node of the request checks them all. The leader checks those that have changed since, and apply accepts the
//! command only if none has changed after that.
//!
//! If one has, the leader holds other writes back for its next attempt.

use std::collections::{BTreeMap, BTreeSet};
use std::slice::from_ref;

use super::resource::decode;
use super::{
    Connections, Entry, Inheritance, KeyState, Namespace, Op, Policy, Record, Resource, Rule, View, key_matches,
    lineage_in,
};
use crate::base::{LogId, LogIndex};

/// Some schemas of one policy.
#[derive(Clone, Debug, Default)]
pub struct SchemaSet {
    /// By their patterns.
    pub texts: BTreeMap<String, String>,
    #[cfg(feature = "node")]
    pub checks_formats: bool,
}

/// See the module.
#[derive(Default)]
pub struct NewChecks {
    /// By the prefix of their policy.
    pub schemas: BTreeMap<Namespace, SchemaSet>,
    /// The schemas apply to these, unless the policy covers them already.
    pub ancestors: Vec<Namespace>,
    /// Whether they also apply to all that is below their prefix.
    is_of_policy: bool,
    /// The last change of the policies and parents that this follows from.
    since: LogIndex,
}

impl SchemaSet {
    pub fn of(policy: &Record) -> SchemaSet {
        SchemaSet::added(policy.body(), None)
    }

    /// The schemas that a policy adds to the one that it replaces.
    pub fn added(policy: Policy, before: Option<&Record>) -> SchemaSet {
        let old: Policy = before.map(Record::body).unwrap_or_default();
        let checked_formats = old.checks_formats.is_some();
        let checks_formats = policy.checks_formats.unwrap_or(checked_formats);
        let mut texts = policy.schemas;
        texts.retain(|pattern, text| (checks_formats && !checked_formats) || old.schemas.get(pattern) != Some(text));
        SchemaSet {
            texts,
            #[cfg(feature = "node")]
            checks_formats,
        }
    }
}

impl NewChecks {
    pub fn of<V: View>(view: &V, op: &Op) -> Result<NewChecks, V::Error> {
        match op {
            Op::Settings(it) => NewChecks::of_parents(view, &it.namespace, it.parents.as_deref().unwrap_or_default()),
            Op::Resource(op)
                if let (Some(prefix), Some((_, body))) = (&op.id.home, &op.set)
                    && op.id.kind == Policy::KIND.byte
                    && let Some(policy) = decode(body) =>
            {
                let before = view.resource(Policy::KIND.byte, prefix.as_str())?;
                let mut checks = NewChecks::of_policy(view, prefix, SchemaSet::added(policy, before.as_ref()))?;
                checks.follows_from(before.map(|before| before.revision));
                Ok(checks)
            }
            _ => Ok(NewChecks::default()),
        }
    }

    pub fn of_policy<V: View>(view: &V, prefix: &Namespace, schemas: SchemaSet) -> Result<NewChecks, V::Error> {
        let (mut checks, mut parents) = (NewChecks { is_of_policy: true, ..NewChecks::default() }, Vec::new());
        if schemas.texts.is_empty() {
            return Ok(checks);
        }
        for record in view.inheritances_into(prefix)? {
            checks.follows_from(Some(record.revision));
            parents.push(record.body::<Inheritance>().parent);
        }
        checks.ancestors = checks.lineage(view, &parents)?;
        checks.schemas.insert(prefix.clone(), schemas);
        Ok(checks)
    }

    pub fn of_parents<V: View>(view: &V, namespace: &Namespace, parents: &[Namespace]) -> Result<NewChecks, V::Error> {
        let mut checks = NewChecks::default();
        let known = BTreeSet::from_iter(checks.lineage(view, from_ref(namespace))?);
        checks.ancestors = checks.lineage(view, parents)?.into_iter().filter(|it| !known.contains(it)).collect();
        if checks.ancestors.is_empty() {
            return Ok(checks);
        }
        checks.follows_from(Connections::revision(view, namespace)?);
        for (prefix, rules) in Connections::passed_on(view, namespace)?.0 {
            let Some(policy) = view.resource(Policy::KIND.byte, prefix.as_str())? else { continue };
            let mut schemas = SchemaSet::of(&policy);
            for (rule, binds) in rules {
                if let (Rule::Schema { pattern, .. }, false) = (rule, binds) {
                    schemas.texts.remove(&pattern);
                }
            }
            checks.follows_from(Some(policy.revision));
            checks.schemas.extend((!schemas.texts.is_empty()).then_some((prefix, schemas)));
        }
        Ok(checks)
    }

    fn follows_from(&mut self, revision: Option<LogId>) {
        self.since = self.since.max(revision.unwrap_or_default().index);
    }

    fn lineage<V: View>(&mut self, view: &V, first: &[Namespace]) -> Result<Vec<Namespace>, V::Error> {
        let all = lineage_in(view, first)?;
        for namespace in &all {
            self.follows_from(view.namespace(namespace)?.map(|record| record.revision()));
        }
        Ok(all)
    }

    /// Whether the schemas of a prefix are new to a namespace.
    pub fn applies(&self, prefix: &Namespace, to: &Namespace) -> bool {
        if to.is_within(prefix) { self.is_of_policy } else { self.ancestors.contains(to) }
    }

    /// The entries that a check of the state at `checked` has not seen. `None` if it must begin again: policies or
    /// parents have changed, or there were more than `limit` changes.
    pub fn unseen<V: View>(&self, view: &V, checked: LogId, limit: usize) -> Result<Option<Vec<Entry>>, V::Error> {
        let mut unseen = Vec::new();
        if self.schemas.is_empty() {
            return Ok(Some(unseen));
        }
        if self.since > checked.index || !view.registry().is_in_history(view.group(), checked) {
            return Ok(None);
        }
        let Some(changed) = view.changed_after(checked.index, limit)? else { return Ok(None) };
        for (namespace, key) in changed {
            let mut new = self.schemas.iter().filter(|(prefix, _)| self.applies(prefix, &namespace));
            if new.any(|(_, schemas)| schemas.texts.keys().any(|pattern| key_matches(pattern, key.as_str()))) {
                unseen.extend(view.key(&namespace, &key)?.and_then(KeyState::live));
            }
        }
        Ok(Some(unseen))
    }
}
