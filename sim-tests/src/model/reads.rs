//! The response to each read, for a state of the model.

use std::collections::BTreeSet;

use confman::base::{GroupId, LogId};
use serde_json::{Map, Value, json};

use super::log::{Change, Id, Log, text};
use super::pattern::{any, optional, variable};
use super::request::{Condition, Filter, Read, Role};
use super::{Caller, Expected, Setting};
use crate::clients::Answered;

/// The state at a revision, as a caller may see it.
pub struct Reading<'a> {
    pub log: &'a Log,
    pub at: LogId,
    pub caller: &'a Caller,
    pub setting: Setting,
}

impl Reading<'_> {
    /// The expected response, with the items of all pages. Where the contract leaves a choice, `told` makes it.
    pub fn show(&self, read: &Read, told: &Answered) -> Expected {
        let (log, at) = (self.log, self.at);
        let one = |row: Option<Value>| row.map_or_else(Expected::absent, Expected::ok);
        match read {
            Read::Entry { name, at: past, condition } => self.tagged(&Id::Entry(name.clone()), *past, condition),
            Read::Raw(name) => one(log.row(&Id::Entry(name.clone()), at).map(|entry| entry["value"].clone())),
            Read::List { filter, fields } => list(self.entries(filter).map(|entry| match fields {
                Some(fields) => fields.split(',').map(|field| (field, entry[field].clone())).collect(),
                None => entry.clone(),
            })),
            Read::File(filter) => {
                let members = self.entries(filter).map(|entry| {
                    let is_typed = entry["type"] != "string" && entry["type"] != "yaml";
                    let typed = serde_json::from_str(text(&entry["value"])).ok().filter(|_| is_typed);
                    (text(&entry["key"]).to_owned(), typed.unwrap_or_else(|| entry["value"].clone()))
                });
                Expected::ok(Map::from_iter(members).into())
            }
            Read::History(name) => self.history(&Id::Entry(name.clone()), told),
            Read::Diff { namespace, from, to } => {
                let (old, new) = (log.rows(*from), log.rows(to.unwrap_or(at)));
                let items =
                    list(BTreeSet::from_iter(old.keys().chain(new.keys())).into_iter().filter_map(|id| match id {
                        Id::Entry((of, key)) if of == namespace => {
                            difference(key, old.get(id).copied(), new.get(id).copied())
                        }
                        _ => None,
                    }));
                items.with("from", from.to_string().into()).with("to", to.map_or_else(any, |to| to.to_string().into()))
            }
            Read::Watch { namespace, prefix, from } => {
                // A position has a revision of each group that it has reached.
                let next =
                    Vec::from_iter(text(&told.body["next"]).split(',').filter_map(|part| part.parse::<LogId>().ok()));
                let is_told = |at: LogId| match next.iter().find(|next| next.group() == at.group()) {
                    Some(next) => at <= *next,
                    None => at.group() == GroupId::MAIN,
                };
                let events = log.0.iter().filter(|change| *from < change.stamp.at && is_told(change.stamp.at));
                let events = events.filter_map(|Change { stamp, id, before, after, .. }| {
                    let Id::Entry((of, key)) = id else { return None };
                    let is_watched =
                        namespace.as_ref().is_none_or(|namespace| namespace == of) && key.starts_with(prefix);
                    (is_watched && self.may_read(of)).then(|| {
                        json!({
                            "action": if after.is_some() { "set" } else { "delete" }, "namespace": of, "key": key,
                            "revision": stamp.at.to_string(), "entry": after, "previous": before,
                        })
                    })
                });
                Expected::ok(json!({ "events": Vec::from_iter(events), "next": any() }))
            }
            Read::Audit(namespace) => {
                let changes = log.0.iter().enumerate().rev();
                let own = changes.filter(|(_, change)| change.stamp.at <= at && change.namespace == *namespace);
                let own = own.filter(|(_, change)| !(self.setting.has_groups && matches!(change.id, Id::Key(_))));
                list(own.map(|(n, change)| self.event(n, change))).with("completeUntil", any())
            }
            Read::Namespace(path, condition) => self.tagged(&Id::Namespace(path.clone()), None, condition),
            Read::Namespaces { prefix } => {
                self.rows(|id, _| matches!(id, Id::Namespace(path) if path.starts_with(prefix) && self.may_read(path)))
            }
            Read::Quota(path) => one(log.quota(path, at)),
            Read::Quotas => list(log.rows(at).into_keys().filter_map(|id| match id {
                Id::Quota(path) if self.may_read(path) => log.quota(path, at),
                _ => None,
            })),
            Read::Key(name) => one(log.row(&Id::Key(name.clone()), at).filter(|key| self.caller.manages(key)).cloned()),
            Read::Keys => self.rows(|id, row| matches!(id, Id::Key(_)) && self.caller.manages(row)),
        }
    }

    fn rows(&self, is_listed: impl Fn(&Id, &Value) -> bool) -> Expected {
        list(self.log.rows(self.at).into_iter().filter(|(id, row)| is_listed(id, row)).map(|(_, row)| row.clone()))
    }

    fn may_read(&self, namespace: &str) -> bool {
        self.caller.has(Role::Reader, Some(namespace))
    }

    /// A row that has an ETag.
    fn tagged(&self, id: &Id, past: Option<LogId>, condition: &Condition) -> Expected {
        let at = past.unwrap_or(self.at);
        let (Some(row), etag) = (self.log.row(id, at), self.log.revision(id, at)) else { return Expected::absent() };
        match condition.holds(etag) {
            (false, _) => Expected::problem(412, "precondition-failed"),
            (true, false) => Expected { status: 304, body: Value::Null, etag },
            (true, true) => Expected { etag, ..Expected::ok(row.clone()) },
        }
    }

    fn entries(&self, filter: &Filter) -> impl Iterator<Item = &Value> {
        self.log.rows(filter.at.unwrap_or(self.at)).into_iter().filter_map(|(id, entry)| {
            let Id::Entry((namespace, key)) = id else { return None };
            let has = |label: &&str| match label.split_once(':') {
                Some((name, value)) => entry["labels"][name] == value,
                None => !entry["labels"][label].is_null(),
            };
            let is_selected = *namespace == filter.namespace
                && key.starts_with(&filter.prefix)
                && filter.value_type.is_none_or(|wanted| entry["type"] == wanted)
                && filter.labels.iter().all(has);
            is_selected.then_some(entry)
        })
    }

    fn history(&self, id: &Id, told: &Answered) -> Expected {
        let mut changes = Vec::from_iter(self.log.changes(id).rev().filter(|change| change.stamp.at <= self.at));
        if self.setting.trims_history {
            // An entry that exists keeps its current state. The response to `HEAD` shows no items.
            let least = usize::from(self.log.row(id, self.at).is_some() || told.status.is_success());
            changes.truncate(told.body["items"].as_array().map_or(0, Vec::len).max(least));
        }
        if changes.is_empty() {
            return Expected::absent();
        }
        list(changes.into_iter().map(|Change { stamp, before, after, .. }| {
            let mut item = after.clone().unwrap_or_else(|| {
                let before = before.as_ref().unwrap_or(&Value::Null);
                json!({
                    "namespace": before["namespace"], "key": before["key"], "revision": stamp.at.to_string(),
                    "updatedAt": stamp.time(), "updatedBy": stamp.actor,
                })
            });
            item["deleted"] = after.is_none().into();
            item
        }))
    }

    /// The audit event of the change with this number. Another law checks the chain.
    fn event(&self, number: usize, Change { stamp, action, namespace, id, before, after }: &Change) -> Value {
        let n = self.log.0[..number].iter().rev().take_while(|earlier| earlier.stamp.at == stamp.at).count();
        let value = |row: &Option<Value>| match (id, row) {
            (Id::Entry(_), Some(entry)) if self.setting.trims_history => optional(text(&entry["value"])),
            (Id::Entry(_), Some(entry)) => entry["value"].clone(),
            _ => any(),
        };
        // A state has one digest: that of the event that has made it, and of the event that replaces it.
        let digest = |row: &Option<Value>| row.as_ref().map(|row| variable(format_args!("{id:?} {}", row["revision"])));
        let key = match id {
            Id::Entry((_, key)) | Id::Key(key) => Some(key),
            Id::Namespace(_) | Id::Quota(_) => None,
        };
        json!({
            "id": format!("{}:{n}", stamp.at), "timestamp": stamp.time(), "action": action, "actor": stamp.actor,
            "namespace": namespace, "key": key, "oldValue": value(before), "newValue": value(after),
            "oldDigest": digest(before), "newDigest": digest(after), "revision": stamp.at.to_string(),
            "requestId": stamp.request, "previousHash": any(), "hash": any(),
        })
    }
}

fn list(items: impl Iterator<Item = Value>) -> Expected {
    Expected::ok(json!({ "items": Vec::from_iter(items), "revision": any(), "pagination": any() }))
}

/// The item of a diff, if there is one.
fn difference(key: &str, before: Option<&Value>, after: Option<&Value>) -> Option<Value> {
    let change = match (before, after) {
        (None, _) => "added",
        (_, None) => "removed",
        (Some(old), Some(new)) if ["value", "type", "labels"].iter().all(|member| old[member] == new[member]) => {
            return None;
        }
        _ => "changed",
    };
    let is_json = [before, after].iter().all(|entry| entry.is_some_and(|entry| entry["type"] == "json"));
    Some(json!({ "change": change, "key": key, "before": before, "after": after, "patch": is_json.then(any) }))
}
