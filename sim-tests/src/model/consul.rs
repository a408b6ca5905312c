//! The requests of Consul's KV API. A write is a transaction of one operation, which a node may propose several times.

use axum::http::{Method, Request as HttpRequest};
use bytes::Bytes;
use confman::base::LogId;
use serde_json::{Value, json};

use super::parse::parse;
use super::request::{Consul, Op, Read, Request, Tree, Write};
use super::state::{Id, State, revision};
use crate::cluster::ADMIN_KEY;
use crate::history::Answered;

/// A request for this key, or for the keys that begin with it.
pub(super) fn parse_request(request: &HttpRequest<Bytes>, name: &str) -> Option<Request> {
    if request.method() != Method::GET {
        return parse_write(request, name);
    }
    let has = |switch| request.uri().query().unwrap_or_default().split(['&', '=']).any(|it| it == switch);
    let tree = Tree { name: name.to_owned(), is_list: has("recurse") || has("keys"), is_of_keys: has("keys") };
    let any_read = HttpRequest::get("/api/v1/keys").header("x-api-key", request.headers().get("x-consul-token")?);
    Some(Request {
        op: Op::Read(Read::Tree(tree)),
        is_linearizable: !has("stale"),
        ..parse(&any_read.body(Bytes::new()).ok()?)?
    })
}

fn parse_write(request: &HttpRequest<Bytes>, name: &str) -> Option<Request> {
    let (namespace, key) = name.rsplit_once('/')?;
    let value = String::from_utf8_lossy(request.body());
    let op = match *request.method() {
        Method::PUT => json!({ "set": { "namespace": namespace, "key": key, "value": value } }),
        Method::DELETE => json!({ "delete": { "namespace": namespace, "key": key } }),
        _ => return None,
    };
    let body = Bytes::from(json!({ "ops": [op] }).to_string());
    let txn = HttpRequest::post("/api/v1/txn").header("x-api-key", ADMIN_KEY).body(body).ok()?;
    let cas = request.uri().query().and_then(|query| query.strip_prefix("cas=")?.parse().ok());
    Some(Request { consul: Some(Consul { cas }), ..parse(&txn)? })
}

/// Checks that a write that takes effect now has the index of its entry, or 0 for an entry that does not exist.
pub(super) fn check_cas(state: &State, request: &Request, at: LogId) -> Result<(), String> {
    let (Some(Consul { cas: Some(cas) }), Some((_, ops))) = (request.consul, request.op.txn()) else { return Ok(()) };
    let current = state.latest(&Id::Entry(ops[0].0.clone())).and_then(revision).map_or(0, |it| it.index.0);
    if cas == current { Ok(()) } else { Err(format!("it has taken effect at {at}, where the index was {current}")) }
}

/// Checks a response against the effect of its write. A delete of an absent entry succeeds without one.
pub(super) fn check_response(request: &Request, told: &Answered, effect: Option<LogId>) -> Result<(), String> {
    let is_put = matches!(&request.op, Op::Write(Write::Txn { ops, .. }) if ops[0].1.is_some());
    let is_done = told.status.is_success() && told.body == Value::Bool(true);
    match effect {
        Some(at) if !is_done && !told.is_in_doubt() => Err(format!("it is refused, but has taken effect at {at}")),
        None if is_done && is_put => Err("no committed entry has this write".to_owned()),
        _ => Ok(()),
    }
}
