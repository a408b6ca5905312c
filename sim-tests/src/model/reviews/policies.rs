//! Policies: which ones apply, what their schemas refuse, and what they allow a direct write.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::LogId;
use confman_core::model::Protection;
use serde_json::{Value, json};

use super::required::is_weaker;
use super::{items, matches};
use crate::model::Expected;
use crate::model::erasure::has_erased;
use crate::model::logs::Checked;
use crate::model::pattern::{any, some_text};
use crate::model::request::{Content, Name, Role, Write, is_within};
use crate::model::state::{Cut, Id, State, revision, text};
use crate::model::writes::{Writing, with_parents};

/// The rows of all policies above some namespaces, by their prefixes.
pub struct Policies<'a>(pub BTreeMap<String, &'a Value>);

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

    /// Whether they demand all that the others do.
    pub fn cover(&self, others: &Policies<'_>) -> bool {
        self.approvals() >= others.approvals()
            && self.approvals_of_others() >= others.approvals_of_others()
            && (self.required_plan().is_some() || others.required_plan().is_none())
    }

    pub fn protection(&self) -> Protection {
        Protection {
            approvals: self.approvals() as u32,
            approvals_of_others: self.approvals_of_others() as u32,
            requires_stages: self.required_plan().is_some(),
        }
    }

    /// How many approvals must be of others than the author.
    fn approvals_of_others(&self) -> usize {
        self.approvals().saturating_sub(self.allow_self_approval().into())
    }
}

pub fn schemas(policy: &Value) -> impl Iterator<Item = (&String, &Value)> {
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
    pub(in crate::model) fn set_policy(&mut self, path: &str, policy: &Value) -> Result<Expected, Expected> {
        let (id, first, mut row) = (Id::Policy(path.to_owned()), self.state.changes.len(), policy.clone());
        self.meets(&id, &self.condition)?;
        let before = self.state.latest(&id).cloned().unwrap_or_default();
        let required = if row["required"].is_null() { &before["required"] } else { &row["required"] };
        row["required"] = json!(Some(required).filter(|keys| !items(keys).is_empty()));
        let rollout = if row["rollout"].is_null() { &before["rollout"] } else { &row["rollout"] };
        // The client library spells out the defaults.
        let removals = [json!({}), json!({ "stages": [], "toleratePercent": 0 })];
        row["rollout"] = json!(Some(rollout).filter(|plan| !removals.contains(plan)));
        for member in ["rolloutRequired", "rolloutMinOutcomes", "rolloutAcceptUnchecked"] {
            let given = if row[member].is_null() { &before[member] } else { &row[member] };
            row[member] = json!(Some(given).filter(|it| **it != false && **it != 0 && row["rollout"].is_object()));
        }
        let spring = if row["spring"].is_null() { &before["spring"] } else { &row["spring"] };
        row["spring"] = json!(Some(spring).filter(|is_used| **is_used == false));
        let (status, detail) = (if before.is_null() { 201 } else { 200 }, describe(&before, &row));
        (row["prefix"], row["updatedAt"], row["updatedBy"]) = (json!(path), self.stamp.time(), json!(self.stamp.actor));
        self.state.change(self.stamp, "policy.set", path, id.clone(), Some(row));
        self.state.note(first, "detail", detail);
        Ok(Expected { status, ..Expected::ok(self.state.latest(&id).cloned().into()) }.with("warnings", any()))
    }

    pub(in crate::model) fn delete_policy(&mut self, path: &str) -> Result<Expected, Expected> {
        let (id, first) = (Id::Policy(path.to_owned()), self.state.changes.len());
        let detail = describe(self.existing(&id)?, &Value::Null);
        self.meets(&id, &self.condition)?;
        let deleted = self.remove("policy.delete", path, id);
        self.state.note(first, "detail", detail);
        deleted
    }

    /// Whether a change of a parent would need less of a review than one of its child.
    pub(in crate::model) fn evades_review(&self, parent: &str, child: &str) -> bool {
        let [parent, child] = [parent, child].map(|it| Policies::above(self.state, &self.now(), [it]));
        parent.approvals() < child.approvals()
            || parent.approvals_of_others() < child.approvals_of_others()
            || child
                .required_plan()
                .is_some_and(|needs| parent.required_plan().is_none_or(|has| is_weaker(&has, &needs)))
    }

    /// Checks that these namespaces take a direct write. Returns its reason if it has overridden their approvals.
    pub(in crate::model) fn obeys_approvals<'n>(
        &self,
        namespaces: impl IntoIterator<Item = &'n str>,
    ) -> Result<Option<String>, Expected> {
        let policies = Policies::above(self.state, &self.now(), namespaces);
        for (prefix, _) in policies.0.iter().filter(|(_, policy)| policy["approvals"] != 0) {
            if self.override_reason.is_none() {
                return Err(Expected::problem(403, "change-required").with("policy", json!(prefix)));
            } else if !self.caller.has(Role::Admin, Some(prefix)) {
                return Err(Expected::problem(403, "forbidden"));
            }
        }
        Ok(self.override_reason.filter(|_| policies.approvals() > 0).map(str::to_owned))
    }

    /// Checks a write of entries against its approvals and schemas. See [`Self::obeys_approvals`].
    pub(in crate::model) fn obeys_policies(&self, write: &Write) -> Result<Option<String>, Expected> {
        let names = match write {
            Write::Set(name, ..) | Write::Delete(name, _) | Write::RollBack(name, ..) => vec![name],
            Write::Txn { ops, .. } => ops.iter().map(|(name, _)| name).collect(),
            _ => return Ok(None),
        };
        let mut overridden = self.obeys_approvals(names.iter().map(|name| name.0.as_str()))?;
        let repair =
            if let Write::RollBack(name, ..) = write { self.accepts(std::slice::from_ref(name)) } else { None };
        let of_stages = repair.map_or_else(|| self.obeys_stages(names.iter().map(|name| name.0.as_str())), Ok)?;
        overridden = overridden.or(of_stages);
        self.obeys_default_stages()?;
        overridden = self.obeys_profiles(names.iter().map(|name| name.0.as_str()))?.or(overridden);
        match write {
            Write::Set(name, content, _) => self.obeys_schemas(&[(name, content)], None)?,
            Write::Delete(name, _) => self.obeys_rules(&[(name.clone(), None)], None)?,
            Write::Txn { ops, .. } if self.retires_namespace(ops) => overridden = self.override_reason.map(Into::into),
            Write::Txn { ops, .. } => self.obeys_rules(ops, None)?,
            Write::RollBack(name, to, _) if !self.binding_policies(&name.0).is_empty() => {
                if let Ok(content) = self.content_at(&Id::Entry(name.clone()), *to)
                    && self.erased_revision(name, *to).is_none()
                {
                    self.obeys_rules(&[(name.clone(), content)], Some(*to))?;
                }
            }
            _ => {}
        }
        Ok(overridden)
    }

    /// Whether an admin's override deletes required keys with all other entries of a namespace that has no children.
    fn retires_namespace(&self, ops: &[(Name, Option<Content>)]) -> bool {
        let (state, now, path) = (&*self.state, &self.now(), ops[0].0.0.as_str());
        let may = |(of, it): (&String, &&Value)| it["required"].is_null() || self.caller.has(Role::Admin, Some(of));
        (self.override_reason.is_some() && self.has_no_children(path).is_ok())
            && ops.iter().all(|(name, content)| name.0 == path && content.is_none())
            && state.entries(path, now).all(|(name, _)| name.0 != path || ops.iter().any(|op| op.0 == *name))
            && Policies::above(state, now, [path]).0.iter().all(may)
            && self.obeys_rules(ops, None).is_err()
    }

    /// Required keys, and then [`Self::obeys_schemas`].
    pub(super) fn obeys_rules(&self, ops: &[(Name, Option<Content>)], source: Option<LogId>) -> Result<(), Expected> {
        ops.iter()
            .filter(|op| op.1.is_none())
            .try_for_each(|(name, _)| self.keeps_required_keys(&name.0, ops, None))?;
        self.obeys_schemas(&values(ops), source)
    }

    /// `source` is the revision of the row that the values are from, if the request does not contain them.
    pub(super) fn obeys_schemas(&self, values: &[(&Name, &Content)], source: Option<LogId>) -> Result<(), Expected> {
        if has_erased(values.iter().map(|(_, content)| *content)) {
            return Err(Expected::problem(409, "change-conflict"));
        }
        let mut current = Checked { policies: BTreeMap::new(), source, descendants: None };
        for ((namespace, key), content) in values {
            for (prefix, policy) in self.checking(namespace, key) {
                let is_of_descendant = !is_within(namespace, &prefix);
                current.descendants =
                    current.descendants.max(is_of_descendant.then(|| self.state.descendants[namespace].since));
                // The admin of a descendant must not guess a stored secret with one schema after the other.
                let is_hidden = source.is_some()
                    && content.secret == Some(true)
                    && !self.caller.has(Role::Secrets, Some(namespace));
                if is_hidden && is_of_descendant {
                    return Err(Expected::problem(403, "forbidden"));
                }
                current.policies.extend(revision(&policy).map(|revision| (prefix, revision)));
            }
        }
        if !current.policies.is_empty() && !self.stamp.is_dry_run && self.checked != Some(&current) {
            return Err(Expected { status: Expected::UNCHECKED, ..Expected::absent() });
        }
        let mut violations = Vec::new();
        for ((namespace, key), content) in values {
            for (prefix, policy) in self.checking(namespace, key) {
                let one = json!({ "namespace": namespace, "key": key, "policy": prefix, "pointer": "", "message": some_text() });
                violations.extend(vec![one; refusals(&policy, key, content)]);
            }
        }
        match violations.is_empty() {
            true => Ok(()),
            false => Err(Expected::problem(422, "schema-violation").with("violations", violations.into())),
        }
    }
}

fn describe(before: &Value, after: &Value) -> Value {
    let policy = if after.is_null() { before } else { after };
    if policy["rollout"].is_object() || policy["spring"] == false {
        return some_text();
    }
    let (approvals, own, count) = (&policy["approvals"], &policy["selfApproval"], schemas(policy).count());
    let differing = |of, other: &Value, is_in_other: bool| {
        let differs = |(it, schema): &(&String, &Value)| {
            other["schemas"].get(it).map_or(!is_in_other, |it| is_in_other && it != *schema)
        };
        Vec::from_iter(schemas(of).filter(differs).map(|(pattern, _)| pattern.as_str()))
    };
    let lists = [
        ("required", items(&policy["required"]).iter().map(text).collect()),
        ("added", differing(after, before, false)),
        ("changed", differing(after, before, true)),
        ("removed", differing(before, after, false)),
    ];
    let lists = lists.iter().filter(|it| !it.1.is_empty()).map(|(what, all)| format!(", {what}: {}", all.join(" ")));
    format!("approvals: {approvals}, selfApproval: {own}, schemas: {count}{}", String::from_iter(lists)).into()
}
