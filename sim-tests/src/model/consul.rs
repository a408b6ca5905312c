//! The requests of Consul's KV API. A write is a transaction of one operation, which a node may propose several times.
//!
//! Source: Consul's documentation, "KV Store HTTP API", and the guide on Consul.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use axum::http::{Method, Request as HttpRequest};
use bytes::Bytes;
use serde_json::{Value, json};

use super::layouts::JOINED;
use super::logs::Logged;
use super::parse::{content, decoded, translated};
use super::pattern::brief;
use super::request::{Condition, Consul, Content, Op, Read, Request, Tree, Write};
use super::state::{Change, Cut, Id, revision};
use super::tree::entry_named;
use super::{Model, kinds};
use crate::model::{Answered, Exchange};

/// The label that has the flags of an entry.
pub(super) const FLAGS: &str = "consul.flags";

/// A request for this key, or for the keys that begin with it.
pub(super) fn parse_request(request: &HttpRequest<Bytes>, path: &str) -> Option<Request> {
    // Clients draw no key that begins with a slash.
    let mut name = path.trim_start_matches('/').to_owned();
    while name.contains("//") {
        name = name.replace("//", "/");
    }
    let name = name.as_str();
    let pairs = request.uri().query().unwrap_or_default().split('&').map(|it| it.split_once('=').unwrap_or((it, "")));
    let query = BTreeMap::from_iter(pairs);
    let has = |switch| query.contains_key(switch);
    let number = |name| query.get(name).and_then(|number| number.parse::<u64>().ok());
    if request.method() == Method::GET {
        let tree = Tree {
            name: name.to_owned(),
            is_list: has("recurse") || has("keys"),
            is_of_keys: has("keys"),
            is_raw: has("raw") && !has("recurse") && !has("keys"),
            separator: query.get("separator").filter(|_| has("keys")).map(|it| decoded(it)).unwrap_or_default(),
            after: number("index"),
            has_extra_slash: name != path,
            waits_like_spring: query.get("wait").is_some_and(|it| it.trim_start_matches(char::is_numeric) == "s"),
        };
        return Some(Request { is_linearizable: !has("stale"), ..translated(request, Op::Read(Read::Tree(tree)))? });
    }
    let consul = Consul { cas: number("cas"), flags: number("flags").unwrap_or(0) };
    if request.method() == Method::PUT && name.ends_with('/') {
        // It stores nothing, so a node responds by itself.
        let op = Op::Write(Write::Folder { has_value: !request.body().is_empty() });
        return Some(Request { consul: Some(consul), is_linearizable: false, ..translated(request, op)? });
    }
    let write = if has("recurse") {
        Write::DeleteTree(name.to_owned())
    } else {
        let value = String::from_utf8_lossy(request.body());
        let new = content(&json!({ "value": value, "labels": labels_after(&Value::Null, consul.flags) }));
        let op = (entry_named(name)?, (request.method() == Method::PUT).then_some(new));
        Write::Txn { compare: Vec::new(), ops: vec![op] }
    };
    let is_misspelt = has("recurse") && (path == "/" || path.ends_with("//"));
    Some(Request { consul: Some(consul), is_misspelt, ..translated(request, Op::Write(write))? })
}

/// The status with which Consul's API reports one of the REST API.
pub(super) fn status_of(status: u16) -> u16 {
    match status {
        401 => 403,
        409 | 413 | 422 => 400,
        other => other,
    }
}

/// The labels of an entry after a write with these flags.
fn labels_after(before: &Value, flags: u64) -> Value {
    let mut labels = before.as_object().cloned().unwrap_or_default();
    labels.remove(FLAGS);
    if flags != 0 {
        labels.insert(FLAGS.to_owned(), flags.to_string().into());
    }
    if labels.is_empty() { Value::Null } else { labels.into() }
}

/// The transaction that a node has made of a write. It depends on the state that the node has read, and
/// [`Model::check_consul`] requires that one of the possible states leads to it.
pub(super) fn completed(write: &Write, logged: &Logged) -> Write {
    let ops = match (write, &logged.form) {
        (Write::DeleteTree(_), _) => logged.deleted.iter().map(|name| (name.clone(), None)).collect(),
        (Write::Txn { ops, .. }, Some(form)) if let [(name, Some(new))] = &ops[..] => {
            let keeps_type = logged.kept_types.contains_key(name);
            vec![(name.clone(), Some(Content { value: new.value.clone(), keeps_type, ..Content::clone(form) }))]
        }
        _ => return write.clone(),
    };
    Write::Txn { compare: Vec::new(), ops }
}

/// A write of one key, and the entries that its node can have read. A missing one is `null`.
struct KeyWrite<'a> {
    request: &'a Request,
    consul: Consul,
    namespace: &'a str,
    /// `None` for a delete.
    new: Option<&'a Content>,
    seen: Vec<&'a Value>,
    /// The indexes that each of them can have had.
    indexes: Vec<RangeInclusive<u64>>,
    /// Whether its log entry has no type. The replay has then given it the one that it must keep.
    is_untyped: bool,
}

impl KeyWrite<'_> {
    fn matches(&self, entry: &Value) -> bool {
        let Some(cas) = self.consul.cas else { return true };
        if self.is_own(entry) {
            return cas == revision(entry).map_or(0, |it| it.index.0);
        }
        self.seen.iter().zip(&self.indexes).any(|(seen, indexes)| *seen == entry && indexes.contains(&cas))
    }

    fn is_own(&self, entry: &Value) -> bool {
        entry["namespace"] == self.namespace
    }

    /// The type and the labels of the entry that replaces this one.
    fn kept(&self, old: &Value) -> Value {
        let labels = if self.is_own(old) { &old["labels"] } else { &Value::Null };
        json!({ "type": old["type"].as_str().unwrap_or("string"), "labels": labels_after(labels, self.consul.flags) })
    }

    /// Whether a node refuses it after it has read this entry.
    fn is_refused_over(&self, old: &Value) -> bool {
        let Some(new) = self.new else { return !old.is_null() && !self.is_own(old) };
        let kept = Content { value: new.value.clone(), ..content(&self.kept(old)) };
        let op = Op::Write(Write::Set(self.request.op.names()[0].clone(), kept, Condition::default()));
        let set = Request { op, ..self.request.clone() };
        !set.has_valid_values() || !set.is_valid()
    }

    /// Whether it leads to this change after a node has read this entry.
    fn leads_to(&self, change: &Change, old: &Value) -> bool {
        let is_kept = |new: &Value| {
            let form = json!({ "type": new["type"], "labels": new["labels"] });
            let mut kept = self.kept(old);
            if self.is_untyped {
                kept["type"] = new["type"].clone();
            }
            // The replay of the log has derived this label.
            if kept["labels"][JOINED].is_null() && new["labels"][JOINED].is_string() {
                kept["labels"][JOINED] = new["labels"][JOINED].clone();
            }
            form == kept && (old["secret"] != true || new["secret"] == true)
        };
        self.matches(old) && !self.is_refused_over(old) && change.after.as_deref().is_none_or(is_kept)
    }

    /// An own entry is compared in the same step as it is written. Only after a failed comparison, a write without `cas`
    /// goes by what its node has read.
    fn allows(&self, change: &Change, is_first_attempt: bool) -> bool {
        let is_compared = self.consul.cas.is_some() || (is_first_attempt && self.new.is_some());
        match change.before.as_deref() {
            Some(own) if is_compared => self.leads_to(change, own),
            _ => self.seen.iter().any(|old| self.leads_to(change, old) && !(is_compared && self.is_own(old))),
        }
    }

    /// Whether a node can respond like this without a change.
    fn explains(&self, told: &Answered) -> bool {
        let mut seen = self.seen.iter();
        match (told.status.as_u16(), told.body == true) {
            (200, true) => {
                let was_deleted = |it: &Value| self.consul.cas.is_none() && !self.is_own(it) && self.seen.len() > 1;
                self.new.is_none() && seen.any(|it| it.is_null() || was_deleted(it))
            }
            (200, false) => self.consul.cas.is_some_and(|cas| self.indexes.iter().any(|it| *it != (cas..=cas))),
            (400, _) => seen.any(|it| self.matches(it) && self.is_refused_over(it)),
            _ => false,
        }
    }
}

impl Model {
    pub(super) fn check_consul(&self, exchange: &Exchange, consul: Consul, told: &Answered) -> Result<(), String> {
        let (Model { state, logs, .. }, request) = (self, &exchange.request);
        match &request.op {
            Op::Write(Write::DeleteTree(prefix)) if request.is_valid() => {
                return self.check_tree_delete(exchange, prefix, told);
            }
            Op::Write(Write::DeleteTree(_) | Write::Folder { .. }) => return self.check_unlogged(exchange, told),
            _ => {}
        }
        let (_, ops) = request.op.txn().expect("each other write of Consul is a transaction");
        let (name @ (namespace, key), new) = &ops[0];
        let effect = self.executions.effect_of(&exchange.id);
        let mut states = self.shown.during(state, logs, namespace, exchange);
        states.retain(|cut| effect.is_none_or(|at| !cut.has(at)));
        let found = |cut: &Cut| state.winner(&state.sources(namespace, cut), key, cut).unwrap_or(&Value::Null);
        let indexes = states.iter().map(|cut| self.modify_indexes(exchange, namespace, found(cut), cut)).collect();
        let write = KeyWrite {
            request,
            consul,
            namespace,
            new: new.as_ref(),
            seen: states.iter().map(found).collect(),
            indexes,
            is_untyped: effect.and_then(|at| logs.entry(at)).is_some_and(|logged| !logged.kept_types.is_empty()),
        };
        let written = state.changes(&Id::Entry(name.clone())).find(|change| Some(change.stamp.at) == effect);
        let is_allowed = match written {
            Some(change) => {
                let is_first_attempt = self.executions.statuses_of(&exchange.id).len() == 1;
                (told.body == true || told.is_in_doubt()) && write.allows(change, is_first_attempt)
            }
            None => self.ends_without_effect(exchange, told, write.explains(told))?,
        };
        let done = written.map_or("has no effect".to_owned(), |it| format!("has taken effect at {}", it.stamp.at));
        let last = || brief(write.seen.last().unwrap_or(&&Value::Null));
        if is_allowed {
            Ok(())
        } else {
            Err(format!("it {done}, and no state of its entry allows that result\n  the last state: {}", last()))
        }
    }

    /// Checks a write that never reaches the log. It succeeds, unless it must be refused in any state.
    fn check_unlogged(&self, exchange: &Exchange, told: &Answered) -> Result<(), String> {
        if let Some(at) = self.last_entry_of(exchange) {
            return Err(format!("it must store nothing, and has the log entry {at}"));
        }
        let is_allowed = self.ends_without_effect(exchange, told, told.status == 200 && told.body == true)?;
        if is_allowed { Ok(()) } else { Err("it must succeed".to_owned()) }
    }

    /// Whether a write may end with this response, and change nothing more. `is_explained` if the entries explain it.
    pub(super) fn ends_without_effect(
        &self,
        exchange: &Exchange,
        told: &Answered,
        is_explained: bool,
    ) -> Result<bool, String> {
        let request = &exchange.request;
        let is_refused_by_log =
            |status: &u16| told.status.is_client_error() && status_of(*status) == told.status.as_u16();
        if kinds::is_failure(request, told)
            || self.executions.statuses_of(&exchange.id).last().is_some_and(is_refused_by_log)
        {
            return Ok(true);
        }
        if is_explained && told.status.is_client_error() && self.secrets.refusals(request).is_empty() {
            return Ok(true);
        }
        Ok(self.is_refused(exchange, told, &self.shown.bounds(&self.logs, exchange, told))? || is_explained)
    }
}
