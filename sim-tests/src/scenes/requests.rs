//! The requests that several scenes send.

use serde_json::{Value, json};

use crate::plain::Plain;

pub(super) const MEMBERS: &str = "/api/v1/cluster/members";

pub(super) fn lead(node: u64) -> Plain {
    Plain::post("/api/v1/cluster/leader", Some(json!({ "node": node })))
}

pub(super) fn propose(ops: Value) -> Plain {
    Plain::post("/api/v1/changes", Some(json!({ "reason": "a drill", "ops": ops })))
}

/// A step of a change request, which is the body of a response.
pub(super) fn step(change: &Value, step: &str) -> Plain {
    let body = match step {
        "publish" => Some(json!({ "digest": change["digest"] })),
        "comments" => Some(json!({ "text": "t" })),
        _ => None,
    };
    Plain::post(format!("/api/v1/changes/{}/{step}", change["id"].as_str().unwrap_or_default()), body)
}

pub(super) fn secret(entry: &str, value: &str) -> Plain {
    Plain::put(format!("/api/v1/config/{entry}"), json!({ "value": value, "secret": true }))
}

/// The operations that set the keys with these numbers.
pub(super) fn sets(namespace: &str, keys: impl IntoIterator<Item = usize>, value: &str) -> Value {
    keys.into_iter()
        .map(|n| json!({ "set": { "namespace": namespace, "key": format!("k{n:04}"), "value": value } }))
        .collect()
}

pub(super) fn txn(ops: Value) -> Plain {
    Plain::post("/api/v1/txn", Some(json!({ "ops": ops })))
}
