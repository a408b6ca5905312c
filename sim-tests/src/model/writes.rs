//! What each write changes, and its response.

pub mod nesting;

use std::collections::BTreeMap;
use std::time::Duration;

use confman_core::base::{Level, LogId};
use serde_json::{Value, json};

use super::Expected;
use super::access::{Caller, grants_of, key_id};
use super::environments::{is_secret, stored_bytes};
use super::erasure;
use super::logs::{Checked, Logs};
use super::pattern::{optional, some_text};
use super::request::{Condition, Content, Grant, Name, Role, Write, is_within};
use super::routes::Routes;
use super::state::{Cut, Id, Stamp, State, revision, text};
use crate::exemptions::Excuses;

/// A log entry with a write that its caller may make.
pub struct Writing<'a> {
    pub state: &'a mut State,
    pub caller: &'a Caller,
    pub stamp: &'a Stamp,
    /// The format level of the group.
    pub level: Level,
    /// The oldest index of the history.
    pub floor: u64,
    /// Whether the cluster has changed anything. It decides only where the manual leaves a choice.
    pub took_effect: bool,
    /// The events that the cluster shows for this entry, for ids and digests.
    pub events: &'a [Value],
    pub checked: Option<&'a Checked>,
    pub logs: &'a Logs,
    /// The routes after the split in progress.
    pub planned: &'a Routes,
    /// Whether this group is being split.
    pub is_splitting: bool,
    pub override_reason: Option<&'a str>,
    /// For a policy, a hook, a grant or a change request.
    pub condition: Condition,
    pub excuses: &'a Excuses,
}

impl Writing<'_> {
    pub fn write(mut self, write: &Write) -> Result<Expected, Expected> {
        let write = &self.with_kept_types(write)?;
        let (first, overridden) = (self.state.changes.len(), self.obeys_policies(write)?);
        let violated = self.violated_by(write);
        let expected = self.perform(write)?;
        if let Some(reason) = overridden {
            self.state.note(first, "override", reason.into());
        }
        if let Write::SetNamespace { .. }
        | Write::DeleteNamespace(..)
        | Write::SetPolicy { .. }
        | Write::DeletePolicy(_) = write
        {
            self.passes_policies_on(first, write, violated)?;
        }
        // Not each step of a change request needs a quota.
        if !matches!(write, Write::Step(..)) {
            self.obeys_quotas(first)?;
        }
        self.tell_reviewed_descendants(first, write);
        Ok(expected)
    }

    /// Undoes the changes from this one on if they exceed a quota.
    pub(super) fn obeys_quotas(&mut self, first: usize) -> Result<(), Expected> {
        let Some(quota) = self.exceeded_quota(first) else { return Ok(()) };
        self.state.undo(first);
        Err(Expected::problem(409, "quota-exceeded").with("quota", json!(quota)))
    }

    /// The state with all changes so far.
    pub(super) fn now(&self) -> Cut {
        let mut cut = Cut::from_iter([self.stamp.at]);
        cut.0.insert(Default::default(), u64::MAX);
        cut
    }

    /// The quota that the changes from this one on exceed: of the innermost ones, the last in the order of names. What
    /// needs no more than before is always allowed.
    fn exceeded_quota(&self, first: usize) -> Option<String> {
        let mut growth: BTreeMap<&str, [i64; 2]> = BTreeMap::new();
        for change in self.state.changes[first..].iter().filter(|change| matches!(change.id, Id::Entry(_))) {
            let size = |row: Option<&Value>| row.map_or([0, 0], |row| [1, stored_bytes(row) as i64]);
            let (was, is) = (size(change.before.as_deref()), size(change.after.as_deref()));
            for path in with_parents(&change.namespace) {
                let grown = growth.entry(path).or_default();
                *grown = [0, 1].map(|n| grown[n] + is[n] - was[n]);
            }
        }
        let is_exceeded = |(path, grown): &(&str, [i64; 2])| {
            let Some(quota) = self.state.quota(path, &self.now()) else { return false };
            let is_over =
                |used: &str, limit: &str| quota[limit].as_u64().is_some_and(|max| quota[used].as_u64() > Some(max));
            grown[0] > 0 && is_over("entries", "maxEntries") || grown[1] > 0 && is_over("bytes", "maxBytes")
        };
        growth.into_iter().rfind(is_exceeded).map(|(path, _)| path.to_owned())
    }

    /// A write that fails has changed nothing.
    fn perform(&mut self, write: &Write) -> Result<Expected, Expected> {
        let stamp = self.stamp;
        Ok(match write {
            Write::Set(name, content, condition) => {
                self.meets(&Id::Entry(name.clone()), condition)?;
                let set = (name.clone(), Some(self.kept_secret(name, content, &[])?));
                let (_, content) = self.state.with_nesting(&[set], &self.now()).remove(0);
                self.put(name, &content.expect("a set has a content"))
            }
            Write::Delete(name, condition) => {
                self.existing(&Id::Entry(name.clone()))?;
                self.meets(&Id::Entry(name.clone()), condition)?;
                self.delete(name)?
            }
            Write::RollBack(name, to, condition) => {
                let id = Id::Entry(name.clone());
                let content = self.content_at(&id, *to)?;
                self.meets(&id, condition)?;
                let Some(content) = content else { return self.delete(name) };
                if let Some(erased) = self.erased_revision(name, *to) {
                    return Err(erasure::refusal(erased));
                }
                let content = self.restored_content(name, *to, content)?;
                let is_over_secret =
                    self.state.latest(&id).is_some_and(is_secret) || self.is_secret_override(name, &content, &[]);
                let content = if is_over_secret { self.kept_secret(name, &content, &[])? } else { content };
                let expected = self.put(name, &content);
                // The caller may lack the right, and a node that lags the key.
                if is_secret(&expected.body) { expected.with("value", optional(&content.value)) } else { expected }
            }
            Write::Erase(name) => self.erase(name)?,
            Write::Txn { compare, ops } => {
                self.compares(compare)?;
                let ops = self.state.with_nesting(&self.kept_secrets(ops)?, &self.now());
                let results = self.perform_all(&ops);
                Expected::ok(json!({ "revision": stamp.at.to_string(), "results": results }))
            }
            Write::SetNamespace { path, description, owner, parents, condition } => {
                self.meets(&Id::Namespace(path.clone()), condition)?;
                let notes = parents.as_ref().map_or(Ok(Vec::new()), |parents| self.reparent(path, Some(parents)))?;
                let (first, members) = (
                    self.state.changes.len(),
                    json!({ "description": description, "owner": owner, "parents": parents }),
                );
                let expected = self.put_namespace(path, members);
                notes.into_iter().for_each(|(member, value)| self.state.note(first, member, value));
                expected
            }
            Write::DeleteNamespace(path, condition) => {
                let (id, first) = (Id::Namespace(path.clone()), self.state.changes.len());
                self.existing(&id)?;
                self.has_no_children(path)?;
                if !self.state.parents(path, &self.now()).is_empty() && !self.caller.has(Role::Admin, Some(path)) {
                    return Err(Expected::problem(403, "forbidden"));
                }
                if self.state.entries(path, &self.now()).any(|((namespace, _), _)| namespace == path) {
                    return Err(Expected::problem(409, "namespace-not-empty"));
                }
                self.meets(&id, condition)?;
                let notes = self.reparent(path, None)?;
                let expected = self.remove("namespace.delete", path, id)?;
                notes.into_iter().for_each(|(member, value)| self.state.note(first, member, value));
                expected
            }
            Write::SetQuota { path, entries, bytes } => {
                let row = json!({
                    "path": path, "maxEntries": entries, "maxBytes": bytes, "updatedAt": stamp.time(),
                    "updatedBy": stamp.actor,
                });
                self.state.change(stamp, "quota.set", path, Id::Quota(path.clone()), Some(row));
                Expected::ok(self.state.quota(path, &self.now()).into())
            }
            Write::DeleteQuota(path) => self.remove("quota.delete", path, Id::Quota(path.clone()))?,
            Write::CreateKey { name, .. } if self.existing(&Id::Key(name.clone())).is_ok() => {
                return Err(Expected::problem(409, "api-key-exists"));
            }
            Write::CreateKey { name, principal, grants, expires_at } => {
                // A grant that another one includes is left out.
                let includes = |outer: &Grant, inner: &Grant| {
                    outer != inner && outer.0.includes(inner.0) && is_within(&inner.1, &outer.1)
                };
                let mut needed =
                    Vec::from_iter(grants.iter().filter(|it| !grants.iter().any(|other| includes(other, it))));
                needed.sort_by_key(|(_, path)| path);
                let grant = |(role, path): &Grant| {
                    let prefix = Some(path).filter(|it| !it.is_empty());
                    json!({ "role": role.name(), "prefix": prefix })
                };
                let (rights, roles): (Vec<_>, Vec<_>) = needed.into_iter().partition(|it| it.0 == Role::Secrets);
                let grants = Vec::from_iter(roles.into_iter().map(grant));
                let secrets = Vec::from_iter(rights.iter().map(|(_, on)| if on.is_empty() { "*" } else { on }));
                let row = json!({
                    "name": name, "principal": principal.as_ref().unwrap_or(name), "grants": grants,
                    "createdAt": stamp.time(), "createdBy": stamp.actor, "expiresAt": expires_at,
                    "secrets": Some(secrets).filter(|secrets| !secrets.is_empty()),
                });
                self.record_makers(&row, Duration::ZERO);
                Expected { status: 201, ..self.put_key("key.create", row) }
            }
            Write::RotateKey { name, keep_old } => {
                let key = self.managed(name)?;
                self.record_makers(&key, *keep_old);
                self.put_key("key.rotate", key)
            }
            Write::RevokeKey(name) => {
                let key = self.managed(name)?;
                let revoked = self.remove("key.revoke", &innermost(&key), Id::Key(name.clone()))?;
                self.void_all_approvals(key_id(&key));
                revoked
            }
            Write::Propose(draft) => self.propose(draft)?,
            Write::Step(id, step) => self.step(id, step)?,
            Write::SetPolicy { path, policy, .. } => self.set_policy(path, policy)?,
            Write::DeletePolicy(path) => self.delete_policy(path)?,
            Write::SetHook(name, hook) => self.set_hook(name, hook)?,
            Write::DeleteHook(name) => self.delete_hook(name)?,
            Write::SetGrant(name, grant) => self.set_grant(name, grant)?,
            Write::DeleteGrant(name) => self.delete_grant(name)?,
            Write::SkipMessage(name, named) => self.skip_message(name, *named)?,
            Write::RotateHook(name, keep_old) => self.rotate_hook(name, *keep_old)?,
            Write::TestHook(_) | Write::RotateKeyring { .. } | Write::DeleteTree(_) | Write::Folder { .. } => {
                return Err(Expected::absent());
            }
        })
    }

    pub(super) fn compares(&self, compare: &[(Name, Option<LogId>)]) -> Result<(), Expected> {
        let failed = Vec::from_iter(compare.iter().filter_map(|(name, expected)| {
            let current = self.state.latest(&Id::Entry(name.clone())).and_then(revision);
            let [expected, current] = [*expected, current].map(|at| at.map(|at| at.to_string()));
            let failed = json!({ "namespace": name.0, "key": name.1, "expected": expected, "current": current });
            (expected != current).then_some(failed)
        }));
        if !failed.is_empty() {
            return Err(Expected::problem(412, "precondition-failed").with("failed", failed.into()));
        }
        Ok(())
    }

    /// The operations of a transaction. Returns their results.
    pub(super) fn perform_all(&mut self, ops: &[(Name, Option<Content>)]) -> Vec<Value> {
        Vec::from_iter(ops.iter().map(|(name, content)| {
            let done = match content {
                Some(content) => Ok(self.put(name, content)),
                None => self.delete(name),
            };
            let (outcome, version) = match &done {
                Ok(done) if done.status == 204 => ("deleted", &Value::Null),
                Ok(done) => (if done.status == 201 { "created" } else { "set" }, &done.body["version"]),
                Err(_) => ("absent", &Value::Null),
            };
            json!({ "namespace": name.0, "key": name.1, "outcome": outcome, "version": version })
        }))
    }

    /// What a revision has written, or `None` for a delete. The history begins with the entries at its floor.
    pub(super) fn content_at(&self, id: &Id, at: LogId) -> Result<Option<Content>, Expected> {
        let mut changes = self.state.changes(id).skip_while(|change| change.stamp.at != at);
        let (was, next) = (changes.next(), changes.next());
        let is_last_at_floor = next.is_none_or(|next| next.stamp.at.index.0 > self.floor);
        match was {
            Some(was) if at.index.0 > self.floor || (was.after.is_some() && is_last_at_floor) => {
                Ok(was.after.as_deref().map(content_of))
            }
            _ if self.floor > 0 && at.index.0 <= self.floor => Err(Expected::problem(410, "compacted")),
            _ => Err(Expected::absent()),
        }
    }

    pub(super) fn existing(&self, id: &Id) -> Result<&Value, Expected> {
        self.state.latest(id).ok_or_else(Expected::absent)
    }

    fn managed(&self, name: &str) -> Result<Value, Expected> {
        let key = self.state.latest(&Id::Key(name.to_owned()));
        key.filter(|key| self.caller.manages(key)).cloned().ok_or_else(Expected::absent)
    }

    pub(super) fn meets(&self, id: &Id, condition: &Condition) -> Result<(), Expected> {
        let current = self.state.latest(id).and_then(revision);
        let refusal = Expected { etag: current, ..Expected::problem(412, "precondition-failed") };
        if condition.holds(current.as_ref()) == (true, true) { Ok(()) } else { Err(refusal) }
    }

    pub(super) fn remove(&mut self, action: &'static str, namespace: &str, id: Id) -> Result<Expected, Expected> {
        self.existing(&id)?;
        self.state.change(self.stamp, action, namespace, id, None);
        Ok(Expected { status: 204, ..Expected::ok(Value::Null) })
    }

    fn delete(&mut self, name: &Name) -> Result<Expected, Expected> {
        self.remove("config.delete", &name.0, Id::Entry(name.clone()))
    }

    /// Creates or replaces a row that has an ETag.
    fn put_row(&mut self, action: &'static str, namespace: &str, id: Id, mut row: Value) -> Expected {
        let created = self.state.latest(&id).map(|before| before["createdAt"].clone());
        let status = if created.is_some() { 200 } else { 201 };
        row["createdAt"] = created.unwrap_or_else(|| self.stamp.time());
        self.state.change(self.stamp, action, namespace, id.clone(), Some(row));
        Expected { status, etag: Some(self.stamp.at), ..Expected::ok(self.state.latest(&id).cloned().into()) }
    }

    /// The members that are `null` keep their values.
    fn put_namespace(&mut self, path: &str, members: Value) -> Expected {
        let id = Id::Namespace(path.to_owned());
        let first = json!({ "path": path, "description": "", "owner": self.stamp.actor });
        let mut row = self.state.latest(&id).cloned().unwrap_or(first);
        for (member, value) in members.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null()) {
            row[member] = if *value == json!([]) { Value::Null } else { value.clone() };
        }
        self.put_row("namespace.set", path, id, row)
    }

    fn put(&mut self, name: &Name, content: &Content) -> Expected {
        let ((namespace, _), stamp, id) = (name, self.stamp, Id::Entry(name.clone()));
        if self.existing(&Id::Namespace(namespace.clone())).is_err() {
            self.put_namespace(namespace, Value::Null);
        }
        let row = written(name, content, self.state.latest(&id).unwrap_or(&Value::Null), stamp.time(), &stamp.actor);
        self.put_row("config.set", namespace, id, row)
    }

    fn put_key(&mut self, action: &'static str, row: Value) -> Expected {
        let id = Id::Key(text(&row["name"]).to_owned());
        self.state.change(self.stamp, action, &innermost(&row), id.clone(), Some(row));
        Expected::ok(json!({ "apiKey": self.state.latest(&id), "secret": some_text() }))
    }
}

/// An entry after a write, without its revision and the time of its creation.
pub fn written((namespace, key): &Name, content: &Content, before: &Value, time: Value, actor: &str) -> Value {
    let labels = match &content.labels {
        Some(labels) => json!(Some(labels).filter(|labels| !labels.is_empty())),
        None => before["labels"].clone(),
    };
    json!({
        "namespace": namespace, "key": key, "value": content.value, "type": content.value_type, "labels": labels,
        "version": before["version"].as_u64().unwrap_or(0) + 1, "updatedAt": time, "updatedBy": actor,
        "secret": content.secret.filter(|is_secret| *is_secret),
    })
}

/// The content that restores an entry, with exactly its labels.
pub fn content_of(entry: &Value) -> Content {
    let labels = serde_json::from_value(entry["labels"].clone()).unwrap_or_default();
    Content {
        value: text(&entry["value"]).to_owned(),
        value_type: text(&entry["type"]).to_owned(),
        keeps_type: false,
        labels: Some(labels),
        secret: entry["secret"].as_bool(),
    }
}

/// The innermost namespace that contains all grants of an API key.
fn innermost(key: &Value) -> String {
    let prefixes = Vec::from_iter(grants_of(key).map(|(_, prefix)| prefix));
    let mut candidates = with_parents(prefixes.first().unwrap_or(&""));
    candidates.find(|path| prefixes.iter().all(|prefix| is_within(prefix, path))).unwrap_or_default().to_owned()
}

/// A namespace and those above it, the innermost first.
pub fn with_parents(path: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(path), |path| Some(path.rsplit_once('/')?.0))
}
