//! The commands that set and delete resources.

use std::collections::BTreeSet;

use super::{ChangeDetails, Transition};
use crate::model::makers::Makers;
use crate::model::resource::{Declared, declaration, require_all};
use crate::model::{
    Action, Change, ClusterEvent, ClusterGrant, Denial, Grants, Hook, Key, Namespace, Outcome, Policy, Record,
    Resource, ResourceId, ResourceOp, Scope, View,
};

/// The number of patterns in each list of an audit event.
const PATTERNS_NAMED_MAX: usize = 100;

impl From<Denial> for Outcome {
    fn from(denial: Denial) -> Outcome {
        Outcome::Denied(Box::new(denial))
    }
}

impl<V: View> Transition<'_, V> {
    pub(super) fn change_resource(&mut self, op: &ResourceOp) -> Result<Outcome, V::Error> {
        if let Some(event) = ClusterEvent::of(&self.command.write.op) {
            self.notes.detail = Some(event.detail);
            self.record(ChangeDetails::bare(event.action.into(), None, event.key.as_ref()));
            return Ok(Outcome::None);
        }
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
        let current = before.as_ref().map(|before| before.revision);
        if !self.command.write.condition.holds(current) {
            return Ok(Outcome::PreconditionFailed { current });
        }
        let mut after = None;
        if let Some((namespaces, body)) = &op.set {
            let body = (declared.replacing)(body, before.as_ref().map(|before| &before.body[..]));
            after = body.map(|body| self.new_record(op.id.clone(), namespaces.clone(), body)).filter(Record::is_valid);
            if after.is_none() {
                return Ok(Outcome::Absent);
            }
        }
        if let Some(prefix) = op.id.home.as_ref().filter(|_| kind.byte == Policy::KIND.byte)
            && let Some(refusal) = self.inherit_policy(prefix, after.as_ref())?
        {
            return Ok(refusal);
        }
        if kind.byte == ClusterGrant::KIND.byte {
            let makers = Makers::id_of_grant(&op.id.name);
            if let Some(ClusterGrant { grants, .. }) = after.as_ref().map(Record::body) {
                if let Some(refusal) = self.record_makers(makers, &grants, Vec::new())? {
                    return Ok(refusal);
                }
            } else {
                self.forget_makers(makers);
            }
        }
        if !kind.actions.is_empty() {
            self.record_resource(declared, before.as_ref(), after.as_ref());
        }
        if let (Some(hook), None) = (before.as_ref().filter(|_| kind.byte == Hook::KIND.byte), &after) {
            self.keep_ended_hook(hook)?;
        }
        self.effects
            .changes
            .push(after.clone().map_or_else(|| Change::DeleteResource(op.id.clone()), Change::Resource));
        let set = |record| Outcome::ResourceSet { record: Box::new(record), created: before.is_none() };
        Ok(after.map_or(Outcome::Deleted, set))
    }

    fn record_resource(&mut self, declared: &Declared, before: Option<&Record>, after: Option<&Record>) {
        let [old, new] = [before, after].map(|record| (declared.audit)(&record?.body));
        let (kind, record) = (declared.kind, after.or(before).expect("a resource exists before or after its change"));
        let schemas = (kind.byte == Policy::KIND.byte && self.has_teams()).then(|| changed_schemas(before, after));
        self.notes.detail =
            new.as_ref().or(old.as_ref()).map(|(detail, _)| detail.clone() + &schemas.unwrap_or_default());
        // The event of a grant describes it, so only who reads all its namespaces may see the event.
        let namespace = match kind.byte == ClusterGrant::KIND.byte {
            true => common_prefix_of_grants(before, after),
            false => record.namespaces.first().cloned(),
        };
        self.record(ChangeDetails {
            action: Action::Resource { kind: kind.byte, verb: after.is_none().into() },
            namespace: namespace.as_ref(),
            key: Key::parse(&record.id.name).ok().filter(|_| kind.scope != Scope::Tree).as_ref(),
            old_digest: old.map(|(_, digest)| digest),
            new_digest: new.map(|(_, digest)| digest),
            old_revision: before.map(|before| before.revision),
        });
    }

    pub(super) fn new_record(&self, id: ResourceId, namespaces: BTreeSet<Namespace>, body: bytes::Bytes) -> Record {
        let (updated_at, updated_by) = (self.effects.log_time, self.command.actor.clone());
        Record { id, namespaces, revision: self.at, updated_at, updated_by, body }
    }
}

fn common_prefix_of_grants(before: Option<&Record>, after: Option<&Record>) -> Option<Namespace> {
    let both = Vec::from_iter(before.into_iter().chain(after).map(Record::body::<ClusterGrant>));
    Grants::union(both.iter().flat_map(|it| it.grants.iter().cloned())).common_prefix()
}

/// Continues the `detail` of a policy with the patterns whose schemas differ.
fn changed_schemas(before: Option<&Record>, after: Option<&Record>) -> String {
    let [before, after] = [before, after].map(|record| record.map(Record::body::<Policy>).unwrap_or_default().schemas);
    let added = Vec::from_iter(after.keys().filter(|it| !before.contains_key(*it)));
    let changed = Vec::from_iter(after.keys().filter(|it| before.get(*it).is_some_and(|old| *old != after[*it])));
    let removed = Vec::from_iter(before.keys().filter(|it| !after.contains_key(*it)));
    let lists =
        [("added", added), ("changed", changed), ("removed", removed)].into_iter().filter(|it| !it.1.is_empty());
    let list = |patterns: Vec<&String>| {
        let named = patterns.iter().take(PATTERNS_NAMED_MAX).map(|pattern| pattern.as_str());
        Vec::from_iter(named.chain((patterns.len() > PATTERNS_NAMED_MAX).then_some("..."))).join(" ")
    };
    String::from_iter(lists.flat_map(|(what, patterns)| [format!(", {what}: "), list(patterns)]))
}
