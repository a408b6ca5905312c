use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::value::RawValue;

use super::json::{self, Members};
use super::{Leaf, Lines, Problems, Source, yaml};
use crate::base::text;
use crate::cli::Failure;
use crate::wire::ValueType;

/// Detects the format of a JSON document from its members.
pub(super) fn detect_json(from: &str) -> Source {
    // The text may be a sequence of entries.
    let mut values = serde_json::Deserializer::from_str(from).into_iter::<&RawValue>();
    let Some(Ok(document)) = values.next() else { return Source::Json };
    let items: Option<Vec<&RawValue>> = serde_json::from_str(document.get()).ok();
    let first = items.as_ref().and_then(|items| items.first()).unwrap_or(&document).get();
    let Ok(members) = serde_json::from_str::<Members<'_>>(first) else { return Source::Json };
    let has = |names: &[&str]| names.iter().all(|name| members.get(name).is_some());
    match items.is_some() {
        _ if has(&["namespace", "key", "value"]) => Source::Entries,
        true if has(&["key", "value", "flags"]) => Source::Consul,
        true if has(&["key", "value"]) => Source::Azure,
        false if has(&["header", "kvs"]) => Source::Etcd,
        // A document with other members has settings of its own.
        false if members.0.len() == 1 && azure_items(&members).is_some() => Source::Azure,
        false if has(&["apiVersion", "kind"]) => Source::Kubernetes,
        _ => Source::Json,
    }
}

/// Whether a YAML document is a Kubernetes object.
pub(super) fn is_kubernetes(from: &str) -> bool {
    let has = |start: &str| from.lines().any(|line| line.starts_with(start));
    has("apiVersion:") && has("kind:")
}

fn decoded(encoded: &str) -> Result<String, String> {
    let bytes = STANDARD.decode(encoded.trim()).map_err(|error| format!("the value is not base64: {error}"))?;
    text(&bytes).map(str::to_owned).map_err(|why| format!("the value is not text: {why}"))
}

pub(super) fn consul(from: &str, problems: &mut Problems) -> Result<Vec<Leaf>, Failure> {
    let items: Vec<&RawValue> = json::document(from)?;
    let of_item = |members: &Members<'_>| Some((members.text("key")?, members.text("value").unwrap_or_default()));
    Ok(encoded_items(from, items, of_item, problems))
}

pub(super) fn etcd(from: &str, problems: &mut Problems) -> Result<Vec<Leaf>, Failure> {
    let document: Members<'_> = json::document(from)?;
    let items: Vec<&RawValue> = document.get("kvs").map_or(Ok(Vec::new()), |items| json::document(items.get()))?;
    let of_item =
        |members: &Members<'_>| Some((decoded(&members.text("key")?).ok()?, members.text("value").unwrap_or_default()));
    Ok(encoded_items(from, items, of_item, problems))
}

/// Parses items with a key and a value in base64.
fn encoded_items(
    from: &str,
    items: Vec<&RawValue>,
    of_item: impl Fn(&Members<'_>) -> Option<(String, String)>,
    problems: &mut Problems,
) -> Vec<Leaf> {
    let (lines, mut leaves) = (Lines::of(from), Vec::new());
    for item in items {
        let line = lines.number(item.get());
        let Some((name, value)) = serde_json::from_str(item.get()).ok().and_then(|members| of_item(&members)) else {
            problems.add(line, "missing key");
            continue;
        };
        // Consul exports folders as empty keys that end with a slash.
        if name.ends_with('/') && value.is_empty() {
            continue;
        }
        match decoded(&value) {
            Ok(value) => leaves.push(Leaf { line, path: vec![name], value_type: ValueType::String, value }),
            Err(why) => problems.add(line, format!("{name:?}: {why}")),
        }
    }
    leaves
}

/// The member `items` of an export.
fn azure_items<'a>(document: &Members<'a>) -> Option<Vec<&'a RawValue>> {
    let items: Vec<&RawValue> = serde_json::from_str(document.get("items")?.get()).ok()?;
    let is_one =
        |item: &&RawValue| serde_json::from_str(item.get()).is_ok_and(|item: Members<'_>| item.get("key").is_some());
    items.first().is_none_or(is_one).then_some(items)
}

pub(super) fn azure(from: &str, problems: &mut Problems) -> Result<Vec<Leaf>, Failure> {
    let items = match from.trim_start().starts_with('[') {
        true => json::document(from)?,
        false => azure_items(&json::document(from)?).unwrap_or_default(),
    };
    let (lines, mut leaves) = (Lines::of(from), Vec::new());
    for item in items {
        let line = lines.number(item.get());
        let members: Option<Members<'_>> = serde_json::from_str(item.get()).ok();
        let Some((members, name)) = members.and_then(|members| members.text("key").map(|key| (members, key))) else {
            problems.add(line, "missing key");
            continue;
        };
        let value = members.text("value").unwrap_or_default();
        let content_type = members.text("contentType").or_else(|| members.text("content_type")).unwrap_or_default();
        let media_type = content_type.split(';').next().unwrap_or_default().trim();
        let is_json = media_type == "application/json" || media_type.ends_with("+json");
        let value_type =
            if is_json && ValueType::Json.check(&value).is_ok() { ValueType::Json } else { ValueType::String };
        leaves.push(Leaf { line, path: vec![name], value_type, value });
    }
    Ok(leaves)
}

pub(super) fn kubernetes(from: &str, problems: &mut Problems, has_secrets: &mut bool) -> Result<Vec<Leaf>, Failure> {
    let is_json = from.trim_start().starts_with('{');
    let objects = if is_json { vec![json::leaves(from)?] } else { yaml::documents(from, problems)? };
    let mut found = Vec::new();
    objects.into_iter().for_each(|leaves| object(leaves, problems, &mut found, has_secrets));
    Ok(found)
}

/// Adds the data of a Kubernetes object to `found`.
fn object(leaves: Vec<Leaf>, problems: &mut Problems, found: &mut Vec<Leaf>, has_secrets: &mut bool) {
    let is_secret = leaves.iter().any(|leaf| leaf.path == ["kind"] && leaf.value == "Secret");
    *has_secrets |= is_secret;
    for leaf in leaves {
        let path: Vec<&str> = leaf.path.iter().map(String::as_str).collect();
        let (name, is_encoded) = match path[..] {
            ["kind"] if !matches!(leaf.value.as_str(), "ConfigMap" | "Secret" | "List") => {
                problems.add(leaf.line, format!("unsupported kind {:?}: expected ConfigMap or Secret", leaf.value));
                continue;
            }
            ["items"] if leaf.value_type == ValueType::Json => {
                let items: Vec<&RawValue> = serde_json::from_str(&leaf.value).unwrap_or_default();
                for item in items {
                    let mut of_item = json::leaves(item.get()).unwrap_or_default();
                    of_item.iter_mut().for_each(|inner| inner.line += leaf.line - 1);
                    object(of_item, problems, found, has_secrets);
                }
                continue;
            }
            ["data", name] => (name, is_secret),
            ["binaryData", name] => (name, true),
            ["stringData", name] => (name, false),
            _ => continue,
        };
        // Kubernetes reads a null as an empty text.
        let is_null = leaf.value_type == ValueType::Json && leaf.value == "null";
        let text = if is_null { "" } else { leaf.value.as_str() };
        let value = if is_encoded { decoded(text) } else { Ok(text.to_owned()) };
        match value {
            Ok(value) => {
                let path = vec![name.to_owned()];
                found.push(Leaf { line: leaf.line, path, value_type: ValueType::String, value });
            }
            Err(why) => problems.add(leaf.line, format!("{name:?}: {why}")),
        }
    }
}
