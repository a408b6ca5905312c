//! Policies: which ones apply, what their schemas refuse, and what they allow a direct write.

use std::collections::{BTreeMap, BTreeSet};

use confman::base::LogId;
use serde_json::{Value, json};

use super::matches;
use crate::model::Expected;
use crate::model::logs::Checked;
use crate::model::pattern::any;
use crate::model::request::{Content, Name, Role, Write, is_within};
use crate::model::state::{Cut, Id, State, revision, text};
use crate::model::writes::{Writing, with_parents};

/// The rows of all policies above some namespaces, by their prefixes.
pub struct Policies<'a>(BTreeMap<String, &'a Value>);

impl<'a> Policies<'a> {
    pub fn above<'n>(state: &'a State, cut: &Cut, namespaces: impl IntoIterator<Item = &'n str>) -> Policies<'a> {
        let prefixes = BTreeSet::from_iter(namespaces.into_iter().flat_map(with_parents));
        let policy = |prefix: &str| Some((prefix.to_owned(), state.row(&Id::Policy(prefix.to_owned()), cut)?));
        Policies(prefixes.into_iter().filter_map(policy).collect())
    }

    pub fn approvals(&self) -> usize {
        self.0.values().filter_map(|policy| policy["approvals"].as_u64()).max().unwrap_or(0) as usize
    }

    pub fn allow_self_approval(&self) -> bool {
        !self.0.is_empty() && self.0.values().all(|policy| policy["selfApproval"] == true)
    }

    /// The revisions of those that have schemas.
    fn with_schemas(&self) -> BTreeMap<String, LogId> {
        let all = self.0.iter().filter(|(_, policy)| schemas(policy).next().is_some());
        all.filter_map(|(prefix, policy)| Some((prefix.clone(), revision(policy)?))).collect()
    }
}

fn schemas(policy: &Value) -> impl Iterator<Item = (&String, &Value)> {
    policy["schemas"].as_object().into_iter().flatten()
}

/// The number of schemas of a policy that refuse a value. Clients draw only the keywords `type` and `maximum`, only
/// whole numbers, and YAML that is also JSON.
pub fn refusals(policy: &Value, key: &str, content: &Content) -> usize {
    let value = match content.value_type.as_str() {
        "string" => json!(content.value),
        _ => serde_json::from_str(&content.value).unwrap_or_default(),
    };
    let refuses = |schema: &Value| {
        let has_type = match text(&schema["type"]) {
            "integer" => value.is_i64(),
            "string" => value.is_string(),
            _ => true,
        };
        !has_type || value.as_i64().zip(schema["maximum"].as_i64()).is_some_and(|(value, most)| value > most)
    };
    schemas(policy).filter(|(pattern, schema)| matches(pattern, key) && refuses(schema)).count()
}

/// The values that these operations set.
pub fn values(ops: &[(Name, Option<Content>)]) -> Vec<(&Name, &Content)> {
    ops.iter().filter_map(|(name, content)| Some((name, content.as_ref()?))).collect()
}

impl Writing<'_> {
    pub(in crate::model) fn set_policy(&mut self, path: &str, policy: &Value) -> Expected {
        let (id, first, mut row) = (Id::Policy(path.to_owned()), self.state.changes.len(), policy.clone());
        let status = if self.state.latest(&id).is_some() { 200 } else { 201 };
        (row["prefix"], row["updatedAt"], row["updatedBy"]) = (json!(path), self.stamp.time(), json!(self.stamp.actor));
        self.state.change(self.stamp, "policy.set", path, id.clone(), Some(row));
        self.state.note(first, "detail", describe(policy));
        Expected { status, ..Expected::ok(self.state.latest(&id).cloned().into()) }
    }

    pub(in crate::model) fn delete_policy(&mut self, path: &str) -> Result<Expected, Expected> {
        let (id, first) = (Id::Policy(path.to_owned()), self.state.changes.len());
        let detail = describe(self.existing(&id)?);
        let deleted = self.remove("policy.delete", path, id);
        self.state.note(first, "detail", detail);
        deleted
    }

    /// Checks a write against its policies. Returns whether it has overridden their approvals.
    pub(in crate::model) fn obeys_policies(&self, write: &Write, overrides: bool) -> Result<bool, Expected> {
        let names = match write {
            Write::Set(name, ..) | Write::Delete(name, _) | Write::RollBack(name, ..) => vec![name],
            Write::Txn { ops, .. } => ops.iter().map(|(name, _)| name).collect(),
            _ => return Ok(false),
        };
        let policies = Policies::above(self.state, &self.now(), names.iter().map(|name| name.0.as_str()));
        for (prefix, _) in policies.0.iter().filter(|(_, policy)| policy["approvals"] != 0) {
            if !overrides {
                return Err(Expected::problem(403, "change-required").with("policy", json!(prefix)));
            } else if !self.caller.has(Role::Admin, Some(prefix)) {
                return Err(Expected::problem(403, "forbidden"));
            }
        }
        match write {
            Write::Set(name, content, _) => self.obeys_schemas(&[(name, content)], None)?,
            Write::Txn { ops, .. } => self.obeys_schemas(&values(ops), None)?,
            Write::RollBack(name, to, _) if !policies.with_schemas().is_empty() => {
                match self.content_at(&Id::Entry(name.clone()), *to) {
                    Ok(Some(content)) => self.obeys_schemas(&[(name, &content)], Some(*to))?,
                    Err(refusal) if refusal.status == Expected::REFUSED => return Err(Expected::unsure()),
                    _ => {}
                }
            }
            _ => {}
        }
        Ok(policies.approvals() > 0)
    }

    /// `source` is the revision of the row that the values are from, if the request does not contain them.
    pub(super) fn obeys_schemas(&self, values: &[(&Name, &Content)], source: Option<LogId>) -> Result<(), Expected> {
        let policies = Policies::above(self.state, &self.now(), values.iter().map(|(name, _)| name.0.as_str()));
        let current = Checked { policies: policies.with_schemas(), source };
        if !current.policies.is_empty() && !self.stamp.is_dry_run && self.checked != Some(&current) {
            return Err(Expected { status: Expected::UNCHECKED, ..Expected::absent() });
        }
        let mut violations = Vec::new();
        for ((namespace, key), content) in values {
            for (prefix, policy) in policies.0.iter().filter(|(prefix, _)| is_within(namespace, prefix)) {
                let one =
                    json!({ "namespace": namespace, "key": key, "policy": prefix, "pointer": "", "message": any() });
                violations.extend(vec![one; refusals(policy, key, content)]);
            }
        }
        match violations.is_empty() {
            true => Ok(()),
            false => Err(Expected::problem(422, "schema-violation").with("violations", violations.into())),
        }
    }
}

fn describe(policy: &Value) -> Value {
    let (approvals, own, count) = (&policy["approvals"], &policy["selfApproval"], schemas(policy).count());
    format!("approvals: {approvals}, selfApproval: {own}, schemas: {count}").into()
}
