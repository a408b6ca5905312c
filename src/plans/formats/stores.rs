//! The exports of Consul, etcd and Azure App Configuration.

use std::collections::BTreeSet;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use confman_core::base::text;
use confman_core::model;
use confman_core::wire::{Labels, ValueType};
use serde_json::value::RawValue;

use super::json::{self, Members};
use super::{Leaf, Lines, Parsed, Unreadable, clipped};

/// The label of an entry that has the label of its item in Azure.
pub(crate) const AZURE_LABEL: &str = "azure.label";
/// The label of an entry that has its content type in Azure, unless that follows from the type of the entry.
pub(crate) const AZURE_CONTENT_TYPE: &str = "azure.content-type";

pub(super) fn decoded(encoded: &str) -> Result<String, String> {
    // Go's decoder skips line breaks.
    let encoded = encoded.trim().replace(['\n', '\r'], "");
    let bytes = STANDARD.decode(encoded).map_err(|error| format!("the value is not base64: {error}"))?;
    // These are the exact bytes of a value, so a byte order mark and zeros are a part of it.
    String::from_utf8(bytes).map_err(|error| {
        let why = text(error.as_bytes()).expect_err("invalid UTF-8 is not text");
        format!("the value is not text: {why}")
    })
}

/// An item of an export.
struct Pair<'a> {
    line: usize,
    key: String,
    members: Members<'a>,
}

impl Pair<'_> {
    /// A value that is null is empty. `None` if the item lacks the member.
    fn value(&self) -> Option<Result<String, String>> {
        let value = serde_json::from_str::<Option<String>>(self.members.get("value")?.get());
        Some(value.map(Option::unwrap_or_default).map_err(|_| "the value is not a string".to_owned()))
    }

    fn required_value(&self) -> Result<String, String> {
        self.value().unwrap_or_else(|| Err("missing value".to_owned()))
    }
}

fn pairs<'a>(from: &str, items: Vec<&'a RawValue>, parsed: &mut Parsed) -> Result<Vec<Pair<'a>>, Unreadable> {
    let (lines, mut pairs) = (Lines::of(from), Vec::new());
    for item in items {
        let line = lines.number(item.get());
        let members: Option<Members<'_>> = serde_json::from_str(item.get()).ok();
        match members.and_then(|members| Some((members.text("key")?, members))) {
            Some((key, members)) => {
                parsed.budget.spend(key.len(), members.has(&["label"]) || members.has(&["tags"]))?;
                pairs.push(Pair { line, key, members });
            }
            None => parsed.problems.add(line, "missing key"),
        }
    }
    Ok(pairs)
}

/// A member that is a number. The HTTP gateway of etcd writes numbers as strings.
fn number(members: &Members<'_>, name: &str) -> i128 {
    members.get(name).and_then(|value| value.get().trim_matches('"').parse().ok()).unwrap_or_default()
}

/// Consul exports folders as empty keys that end with a slash.
fn is_folder(leaf: &Leaf) -> bool {
    leaf.key.ends_with('/') && leaf.value.as_ref().is_ok_and(|(_, value)| value.is_empty())
}

pub(super) fn consul(from: &str, parsed: &mut Parsed) -> Result<Vec<Leaf>, Unreadable> {
    let leaf = |pair: Pair<'_>| {
        let value = pair.value().unwrap_or(Ok(String::new())).and_then(|value| decoded(&value));
        let warning = (number(&pair.members, "flags") != 0).then_some("its flags are left out");
        Leaf::text(pair.line, pair.key, value).changed(warning)
    };
    Ok(pairs(from, json::document(from)?, parsed)?.into_iter().map(leaf).filter(|leaf| !is_folder(leaf)).collect())
}

pub(super) fn etcd(from: &str, parsed: &mut Parsed) -> Result<Vec<Leaf>, Unreadable> {
    let document: Members<'_> = json::document(from)?;
    if !document.has(&["header"]) && !document.has(&["kvs"]) {
        return Err(Unreadable::new("expected the output of `etcdctl get -w json`, with header or kvs"));
    }
    // etcd leaves out what is empty: the list, and values.
    let items: Vec<&RawValue> = document.get("kvs").map_or(Ok(Vec::new()), |items| json::document(items.get()))?;
    parsed.is_partial = document.get("more").is_some_and(|more| more.get() == "true")
        || number(&document, "count") > items.len() as i128;
    let pairs = pairs(from, items, parsed)?;
    let has_values = pairs.iter().any(|pair| pair.members.has(&["value"]));
    let is_keys_only = !has_values && pairs.len() > 1;
    let leaf = |pair: Pair<'_>| {
        let Ok(key) = decoded(&pair.key) else {
            return Leaf::text(pair.line, pair.key, Err("the key is not text in base64".to_owned()));
        };
        let value = match pair.value() {
            None if is_keys_only => Err("no item has a value: run etcdctl without --keys-only".to_owned()),
            None => Ok(String::new()),
            Some(value) => value.and_then(|value| decoded(&value)),
        };
        let may_lack_value = !has_values && !is_keys_only;
        Leaf::text(pair.line, key, value)
            .changed(may_lack_value.then_some("imported as empty: with --keys-only, etcdctl leaves out the value"))
            .changed((number(&pair.members, "lease") != 0).then_some("its lease is left out: the entry never expires"))
    };
    Ok(pairs.into_iter().map(leaf).filter(|leaf| !is_folder(leaf)).collect())
}

pub(super) fn azure(from: &str, parsed: &mut Parsed) -> Result<Vec<Leaf>, Unreadable> {
    let items = if from.trim_start().starts_with('[') {
        json::document(from)?
    } else {
        let document: Members<'_> = json::document(from)?;
        parsed.is_partial = document.text("@nextLink").is_some_and(|link| !link.is_empty());
        let missing = || Unreadable::new("expected a list, or an object with items");
        json::document(document.get("items").ok_or_else(missing)?.get())?
    };
    let (mut leaves, mut known) = (Vec::new(), BTreeSet::new());
    for pair in pairs(from, items, parsed)? {
        let label = pair.members.text("label").filter(|label| !label.is_empty());
        if known.insert(label.clone()) && known.len() == 2 {
            parsed.changes.add(pair.line, "items with different labels are merged: export one label at a time");
        }
        leaves.push(azure_leaf(&pair, label));
    }
    Ok(leaves)
}

fn azure_leaf(pair: &Pair<'_>, label: Option<String>) -> Leaf {
    let Pair { line, key, members } = pair;
    let content_type = members.text("contentType").or_else(|| members.text("content_type")).unwrap_or_default();
    let media_type = content_type.split(';').next().unwrap_or_default().trim().to_lowercase();
    let value = pair.required_value();
    let is_json = (media_type == "application/json" || media_type.ends_with("+json"))
        && value.as_ref().is_ok_and(|value| ValueType::Json.check(value).is_ok());
    let value_type = if is_json { ValueType::Json } else { ValueType::String };
    let mut leaf = Leaf::new(*line, key.clone(), value.map(|value| (value_type, value)))
        .changed(media_type.contains("keyvaultref").then_some("the reference to Key Vault is imported, not the secret"))
        .with_warning(members.get("locked").filter(|locked| locked.get() == "true").map(|_| "its lock is left out"));
    leaf.origin = Some(label.as_ref().map_or("no label".to_owned(), |label| format!("label {:?}", clipped(label))));
    let is_implied = content_type.is_empty() || (is_json && content_type == "application/json");
    let own = [(AZURE_LABEL, label), (AZURE_CONTENT_TYPE, (!is_implied).then_some(content_type))];
    let own = own.into_iter().filter_map(|(name, value)| Some((name.to_owned(), Some(value?))));
    let tags = members.get("tags").and_then(|tags| serde_json::from_str::<Members<'_>>(tags.get()).ok());
    let tags = tags.into_iter().flat_map(|tags| tags.0).map(|(name, it)| (name, serde_json::from_str(it.get()).ok()));
    let (mut labels, mut is_complete) = (Labels::new(), true);
    for (name, value) in own.chain(tags) {
        let is_valid = |value: &String| model::Labels::try_from(Labels::from([(name.clone(), value.clone())])).is_ok();
        match value.filter(|value| is_valid(value) && labels.len() < model::LABELS_MAX && !labels.contains_key(&name)) {
            Some(value) => _ = labels.insert(name, value),
            None => is_complete = false,
        }
    }
    leaf.labels = Some(labels).filter(|labels| !labels.is_empty());
    leaf.with_warning(
        (!is_complete).then_some("left out a label, content type or tag that breaks the rules for labels"),
    )
}
