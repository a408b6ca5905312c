//! The requests of Consul's KV API. A write is a transaction of one operation, which a node may propose several times.
//!
//! Source: Consul's documentation, "KV Store HTTP API", and the guide on Consul.

use axum::http::{Method, Request as HttpRequest};
use bytes::Bytes;
use serde_json::{Value, json};

use super::Model;
use super::logs::Logged;
use super::parse::{content, translated};
use super::pattern::brief;
use super::request::{Consul, Content, Credential, Op, Read, Request, Tree, Write};
use super::state::{Cut, Id, revision, text};
use crate::exemptions::Exemption;
use crate::history::{Answered, Exchange};

/// A request for this key, or for the keys that begin with it.
pub(super) fn parse_request(request: &HttpRequest<Bytes>, name: &str) -> Option<Request> {
    let query = request.uri().query().unwrap_or_default();
    if request.method() == Method::GET {
        let has = |switch| query.split(['&', '=']).any(|it| it == switch);
        let tree = Tree { name: name.to_owned(), is_list: has("recurse") || has("keys"), is_of_keys: has("keys") };
        return Some(Request { is_linearizable: !has("stale"), ..translated(request, Op::Read(Read::Tree(tree)))? });
    }
    let (namespace, key) = name.split_once("/-/").or(name.rsplit_once('/'))?;
    let new = (request.method() == Method::PUT)
        .then(|| content(&json!({ "value": String::from_utf8_lossy(request.body()) })));
    let txn = Write::Txn { compare: Vec::new(), ops: vec![((namespace.to_owned(), key.to_owned()), new)] };
    let cas = query.strip_prefix("cas=").and_then(|cas| cas.parse().ok());
    Some(Request { consul: Some(Consul { cas }), ..translated(request, Op::Write(txn))? })
}

/// The write with the type, the labels and the secrecy that the node has chosen. [`Model::check_consul`] checks them.
pub(super) fn completed(write: &Write, logged: &Logged) -> Write {
    let mut write = write.clone();
    if let (Write::Txn { ops, .. }, Some(form)) = (&mut write, &logged.form) {
        ops[0].1 = ops[0].1.take().map(|it| Content { value: it.value, ..Content::clone(form) });
    }
    write
}

impl Model {
    /// A node first reads the effective entry. Only an own entry is then compared in the same step as it is written.
    pub(super) fn check_consul(
        &self,
        exchange: &Exchange,
        Consul { cas }: Consul,
        told: &Answered,
    ) -> Result<(), String> {
        let (Model { state, logs, .. }, request) = (self, &exchange.request);
        let Some((_, [(name @ (namespace, key), new)])) = request.op.txn() else { return Ok(()) };
        let effect = self.executions.effect_of(&exchange.id);
        let mut states = self.shown.during(state, logs, namespace, exchange);
        states.retain(|cut| effect.is_none_or(|at| !cut.has(at)));
        let found = |cut: &Cut| state.winner(&state.sources(namespace, cut), key, cut).unwrap_or(&Value::Null);
        let seen = Vec::from_iter(states.iter().map(found));
        let matches = |entry: &Value| cas.is_none_or(|cas| cas == revision(entry).map_or(0, |it| it.index.0));
        let is_own = |entry: &Value| entry["namespace"] == *namespace;
        let is_refused = |entry: &&Value| match new {
            Some(_) => !["", "string"].contains(&text(&entry["type"])),
            None => !entry.is_null() && !is_own(entry),
        };
        let written = state.changes(&Id::Entry(name.clone())).find(|change| Some(change.stamp.at) == effect);
        let is_allowed = match (written, told.status.as_u16(), told.body == true) {
            (Some(change), _, is_done) if is_done || told.is_in_doubt() => {
                let kept = |old: &Value| {
                    let labels = if is_own(old) { &old["labels"] } else { &Value::Null };
                    json!([old["type"].as_str().unwrap_or("string"), labels])
                };
                let fits = |old: &Value| {
                    let keeps = |it: &Value| kept(it) == kept(old) && (old["secret"] != true || it["secret"] == true);
                    matches(old) && change.after.as_deref().is_none_or(keeps)
                };
                match change.before.as_deref() {
                    Some(own) if cas.is_some() => fits(own),
                    _ => seen.iter().any(|old| fits(old) && (cas.is_none() || !is_own(old))),
                }
            }
            (Some(_), ..) => false,
            (None, 200, true) => {
                new.is_none() && seen.iter().any(|it| it.is_null() || (cas.is_none() && !is_own(it) && seen.len() > 1))
            }
            (None, 200, false) => !seen.iter().all(|it| matches(it)),
            (None, 403, _) if request.credential != Credential::Admin => {
                self.excuses().grant(Exemption::ConsulRefusals);
                true
            }
            (None, 400..500, _) => {
                let has_rules = state.changes.iter().any(|it| matches!(it.id, Id::Policy(_) | Id::Quota(_)));
                self.excuses().grant(Exemption::ConsulRefusals);
                has_rules || seen.iter().any(is_refused) || !self.is_upgraded(exchange)
            }
            (None, status, _) => status > 500 || text(&told.body).contains("is damaged"),
        };
        let done = written.map_or("has no effect".to_owned(), |it| format!("has taken effect at {}", it.stamp.at));
        let last = || brief(seen.last().unwrap_or(&&Value::Null));
        if is_allowed { Ok(()) } else { Err(format!("it {done}, and its entry was {}", last())) }
    }
}
