//! What each write changes, and its response.

use serde_json::{Value, json};

use super::log::{Id, Log, NOW, Stamp, text};
use super::pattern::any;
use super::request::{Condition, Content, Grant, Name, Write, is_within};
use super::{Caller, Expected};

/// Performs a write that its caller may make.
pub fn perform(log: &mut Log, write: &Write, caller: &Caller, stamp: &Stamp) -> Expected {
    let before = log.0.len();
    let quotas = log.rows(NOW).into_keys().filter_map(|id| if let Id::Quota(path) = id { Some(path) } else { None });
    let quotas = Vec::from_iter(quotas.map(|path| (path.clone(), log.usage(path, NOW))));
    let expected = Writing { log, caller, stamp }.perform(write).unwrap_or_else(|refusal| refusal);
    // What needs no more than before is always allowed.
    let exceeded = Vec::from_iter(quotas.into_iter().filter_map(|(path, was)| {
        let (quota, is) = (log.row(&Id::Quota(path.clone()), NOW)?, log.usage(&path, NOW));
        let grows_over = |n: usize, limit: &str| is[n] > was[n] && quota[limit].as_u64().is_some_and(|max| is[n] > max);
        (grows_over(0, "maxEntries") || grows_over(1, "maxBytes")).then_some(path)
    }));
    // Of the innermost ones, the last in the order of names.
    let Some(innermost) = exceeded.last() else { return expected };
    log.0.truncate(before);
    Expected::problem(409, "quota-exceeded").with("quota", json!(innermost))
}

struct Writing<'a> {
    log: &'a mut Log,
    caller: &'a Caller,
    stamp: &'a Stamp,
}

impl Writing<'_> {
    /// A write that fails has changed nothing.
    fn perform(&mut self, write: &Write) -> Result<Expected, Expected> {
        let stamp = self.stamp;
        Ok(match write {
            Write::Set(name, content, condition) => {
                self.meets(&Id::Entry(name.clone()), condition)?;
                self.put(name, content)
            }
            Write::Delete(name, condition) => {
                self.existing(&Id::Entry(name.clone()))?;
                self.meets(&Id::Entry(name.clone()), condition)?;
                self.delete(name)?
            }
            Write::RollBack(name, to, condition) => {
                let id = Id::Entry(name.clone());
                let was = self.log.changes(&id).find(|change| change.stamp.at == *to).ok_or_else(Expected::absent)?;
                let content = was.after.as_ref().map(content_of);
                self.meets(&id, condition)?;
                match content {
                    Some(content) => self.put(name, &content),
                    None => self.delete(name)?,
                }
            }
            Write::Txn { compare, ops } => {
                let failed = Vec::from_iter(compare.iter().filter_map(|(name, expected)| {
                    let current = self.log.revision(&Id::Entry(name.clone()), NOW);
                    let [expected, current] = [*expected, current].map(|at| at.map(|at| at.to_string()));
                    let failed =
                        json!({ "namespace": name.0, "key": name.1, "expected": expected, "current": current });
                    (expected != current).then_some(failed)
                }));
                if !failed.is_empty() {
                    return Err(Expected::problem(412, "precondition-failed").with("failed", failed.into()));
                }
                let results = Vec::from_iter(ops.iter().map(|(name, content)| {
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
                }));
                Expected::ok(json!({ "revision": stamp.at.to_string(), "results": results }))
            }
            Write::SetNamespace { path, description, owner, condition } => {
                self.meets(&Id::Namespace(path.clone()), condition)?;
                self.put_namespace(path, description, owner)
            }
            Write::DeleteNamespace(path, condition) => {
                let id = Id::Namespace(path.clone());
                self.existing(&id)?;
                if self.log.rows(NOW).keys().any(|id| matches!(id, Id::Entry((namespace, _)) if namespace == path)) {
                    return Err(Expected::problem(409, "namespace-not-empty"));
                }
                self.meets(&id, condition)?;
                self.remove("namespace.delete", path, id)?
            }
            Write::SetQuota { path, entries, bytes } => {
                let row = json!({
                    "path": path, "maxEntries": entries, "maxBytes": bytes, "updatedAt": stamp.time(),
                    "updatedBy": stamp.actor,
                });
                self.log.change(stamp, "quota.set", path, Id::Quota(path.clone()), Some(row));
                Expected::ok(self.log.quota(path, NOW).into())
            }
            Write::DeleteQuota(path) => self.remove("quota.delete", path, Id::Quota(path.clone()))?,
            Write::CreateKey { name, .. } if self.existing(&Id::Key(name.clone())).is_ok() => {
                return Err(Expected::problem(409, "api-key-exists"));
            }
            Write::CreateKey { name, principal, grants } => {
                // A grant that another one includes is left out.
                let includes = |outer: &Grant, inner: &Grant| {
                    outer != inner && outer.0 >= inner.0 && is_within(&inner.1, &outer.1)
                };
                let needed = grants.iter().filter(|grant| !grants.iter().any(|other| includes(other, grant)));
                let grants = Vec::from_iter(needed.map(|(role, path)| json!({ "role": role.name(), "prefix": path })));
                let row = json!({
                    "name": name, "principal": principal.as_ref().unwrap_or(name), "grants": grants,
                    "createdAt": stamp.time(), "createdBy": stamp.actor,
                });
                Expected { status: 201, ..self.put_key("key.create", row) }
            }
            Write::RotateKey { name, .. } => self.put_key("key.rotate", self.managed(name)?),
            Write::RevokeKey(name) => {
                self.remove("key.revoke", &innermost(&self.managed(name)?), Id::Key(name.clone()))?
            }
        })
    }

    fn existing(&self, id: &Id) -> Result<&Value, Expected> {
        self.log.row(id, NOW).ok_or_else(Expected::absent)
    }

    fn managed(&self, name: &str) -> Result<Value, Expected> {
        let key = self.log.row(&Id::Key(name.to_owned()), NOW);
        key.filter(|key| self.caller.manages(key)).cloned().ok_or_else(Expected::absent)
    }

    fn meets(&self, id: &Id, condition: &Condition) -> Result<(), Expected> {
        let current = self.log.revision(id, NOW);
        let refusal = Expected { etag: current, ..Expected::problem(412, "precondition-failed") };
        if condition.holds(current) == (true, true) { Ok(()) } else { Err(refusal) }
    }

    fn remove(&mut self, action: &'static str, namespace: &str, id: Id) -> Result<Expected, Expected> {
        self.existing(&id)?;
        self.log.change(self.stamp, action, namespace, id, None);
        Ok(Expected { status: 204, ..Expected::ok(Value::Null) })
    }

    fn delete(&mut self, name: &Name) -> Result<Expected, Expected> {
        self.remove("config.delete", &name.0, Id::Entry(name.clone()))
    }

    /// Creates or replaces a row that has an ETag.
    fn put_row(&mut self, action: &'static str, namespace: &str, id: Id, mut row: Value) -> Expected {
        let created = self.log.row(&id, NOW).map(|before| before["createdAt"].clone());
        let status = if created.is_some() { 200 } else { 201 };
        row["createdAt"] = created.unwrap_or_else(|| self.stamp.time());
        self.log.change(self.stamp, action, namespace, id.clone(), Some(row));
        Expected { status, body: self.log.row(&id, NOW).cloned().into(), etag: Some(self.stamp.at) }
    }

    fn put_namespace(&mut self, path: &str, description: &str, owner: &str) -> Expected {
        let row = json!({ "path": path, "description": description, "owner": owner });
        self.put_row("namespace.set", path, Id::Namespace(path.to_owned()), row)
    }

    fn put(&mut self, name: &Name, content: &Content) -> Expected {
        let ((namespace, key), stamp, id) = (name, self.stamp, Id::Entry(name.clone()));
        if self.existing(&Id::Namespace(namespace.clone())).is_err() {
            self.put_namespace(namespace, "", &stamp.actor);
        }
        let before = self.log.row(&id, NOW).unwrap_or(&Value::Null);
        let labels = match &content.labels {
            Some(labels) => json!(Some(labels).filter(|labels| !labels.is_empty())),
            None => before["labels"].clone(),
        };
        let row = json!({
            "namespace": namespace, "key": key, "value": content.value, "type": content.value_type, "labels": labels,
            "version": before["version"].as_u64().unwrap_or(0) + 1, "updatedAt": stamp.time(), "updatedBy": stamp.actor,
        });
        self.put_row("config.set", namespace, id, row)
    }

    fn put_key(&mut self, action: &'static str, row: Value) -> Expected {
        let id = Id::Key(text(&row["name"]).to_owned());
        self.log.change(self.stamp, action, &innermost(&row), id.clone(), Some(row));
        Expected::ok(json!({ "apiKey": self.log.row(&id, NOW), "secret": any() }))
    }
}

/// The content that restores an entry, with exactly its labels.
fn content_of(entry: &Value) -> Content {
    let value_type = ["number", "boolean", "json", "yaml"].into_iter().find(|known| entry["type"] == *known);
    let labels = serde_json::from_value(entry["labels"].clone()).unwrap_or_default();
    Content {
        value: text(&entry["value"]).to_owned(),
        value_type: value_type.unwrap_or("string"),
        labels: Some(labels),
    }
}

/// The innermost namespace that contains all grants of an API key.
fn innermost(key: &Value) -> String {
    let prefixes = Vec::from_iter(key["grants"].as_array().into_iter().flatten().map(|grant| text(&grant["prefix"])));
    let mut candidates = std::iter::successors(prefixes.first().copied(), |path| Some(path.rsplit_once('/')?.0));
    candidates.find(|path| prefixes.iter().all(|prefix| is_within(prefix, path))).unwrap_or_default().to_owned()
}
