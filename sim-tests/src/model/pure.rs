//! Converts the rows of the model for pure functions of the product: the merge of layers, and the warnings of plans.
//!
//! Property tests beside those functions check their results. The model checks that a node gives them the right state.

use confman_core::wire::layers::{self, Target};
use confman_core::wire::{Entry, Namespace, NewValue, ValueType};
use serde_json::{Value, from_value, json};

use super::environments::{is_secret, shown};
use super::request::Content;
use super::state::text;

/// What a file has of the effective entries of the first of these sources.
pub fn merged(entries: &[&Value], sources: &[String], target: Target<'_>) -> Vec<Value> {
    let entries = Vec::from_iter(entries.iter().map(|row| entry(&shown(row, &sources[0], false))));
    layers::merge(&entries, &sources[1..], target).iter().map(|entry| json!(entry)).collect()
}

/// An entry as a plan reads it in a namespace.
pub fn masked(row: &Value, namespace: &str) -> Entry {
    entry(&shown(row, namespace, true))
}

fn entry(row: &Value) -> Entry {
    Entry {
        namespace: text(&row["namespace"]).to_owned(),
        key: text(&row["key"]).to_owned(),
        value: text(&row["value"]).to_owned(),
        value_type: value_type(text(&row["type"])),
        labels: from_value(row["labels"].clone()).ok(),
        secret: is_secret(row),
        masked: row["value"].is_null(),
        from: row["from"].as_str().map(str::to_owned),
        ..Entry::default()
    }
}

pub fn new_value(content: &Content) -> NewValue {
    let Content { value, keeps_type, labels, secret, .. } = content.clone();
    NewValue { value, value_type: value_type(&content.value_type), keeps_type, labels, secret }
}

pub fn namespace(path: &str, parents: &[impl ToString]) -> Namespace {
    let parents = Vec::from_iter(parents.iter().map(ToString::to_string));
    let row =
        json!({ "path": path, "parents": parents, "description": "", "owner": "", "createdAt": "", "revision": "" });
    from_value(row).expect("these are all members of a namespace")
}

fn value_type(name: &str) -> ValueType {
    from_value(name.into()).expect("a request with another type is refused")
}
