//! Fits the lines of a file to the entries that exist, so that an import of an unchanged export changes nothing.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::model::LABELS_MAX;
use confman_core::syntax::tree::{Kind, Node};
use confman_core::wire::{Entry, ValueType, nesting};

use super::dialect::Dialect;
use super::{AZURE_CONTENT_TYPE, AZURE_LABEL, KEY_BYTES_MAX, Line, Source, ini_writer, json};

/// The sorted keys of the entries whose value is a mapping with members. A mapping at such a key is one entry.
pub fn objects<'a>(entries: impl Iterator<Item = &'a Entry>) -> Vec<String> {
    let is_object = |entry: &&Entry| {
        let has_members = |json: String| json.trim_start().strip_prefix('{').is_some_and(|rest| rest.trim() != "}");
        matches!(entry.value_type, ValueType::Json | ValueType::Yaml)
            && (entry.masked || as_json(entry.value_type, &entry.value).is_some_and(has_members))
    };
    let mut keys: Vec<String> = entries.filter(is_object).map(|entry| entry.key.clone()).collect();
    keys.sort();
    keys
}

/// Whether an entry is a plain JSON object with a member that these keys of a file do not set. As one entry, the
/// mapping of the file would hide that member.
pub(crate) fn has_other_members(entry: &Entry, keys: &BTreeSet<&str>, separator: &str) -> bool {
    if entry.value_type != ValueType::Json || entry.secret || !entry.value.trim_start().starts_with('{') {
        return false;
    }
    json::tree(&entry.value).is_ok_and(|tree| !sets_members(&entry.key, &tree.root, keys, separator))
}

fn sets_members(key: &str, node: &Node, keys: &BTreeSet<&str>, separator: &str) -> bool {
    let Kind::Map(members) = &node.kind else { return keys.contains(key) };
    key.len() <= KEY_BYTES_MAX
        && members.iter().all(|member| {
            let inner = [key, separator, &member.name].concat();
            match &member.value.kind {
                Kind::Map(none) if none.is_empty() => keys.contains(inner.as_str()),
                _ => sets_members(&inner, &member.value, keys, separator),
            }
        })
}

/// Whether a line is an empty mapping that merges into an inherited object, and so changes nothing.
pub(crate) fn adds_no_member(line: &Line, inherited: &Entry, source: Source) -> bool {
    matches!(source, Source::Yaml | Source::Json | Source::Toml)
        && line.value_type == ValueType::Json
        && line.value == "{}"
        && has_other_members(inherited, &BTreeSet::new(), ".")
}

/// Gives a line of an INI file the nesting of its entry, if both have the same section. The file says no more than that.
pub(crate) fn fit_section(line: &mut Line, entry: &Entry, separator: &str) {
    let divide = |labels| ini_writer::divide(&entry.key, separator, labels);
    if divide(line.labels.as_ref()) == divide(entry.labels.as_ref()) {
        let label = entry.labels.as_ref().and_then(|labels| labels.get_key_value(nesting::LABEL));
        line.labels = label.map(|(name, value)| [(name.clone(), value.clone())].into());
    }
}

/// Whether a format cannot express the type of a value.
pub(crate) fn lacks_types(source: Source) -> bool {
    !matches!(source, Source::Entries | Source::Pulled | Source::Yaml | Source::Json | Source::Toml)
}

/// Gives a line what its format cannot express: the type of the entry, the notation of its value, and its labels.
pub fn fit(line: &mut Line, entry: &Entry, source: Source) {
    if matches!(source, Source::Entries | Source::Pulled) {
        return;
    }
    if source == Source::Azure {
        fit_labels(line, entry);
    }
    let Line { value_type, value, .. } = line;
    let is_text = *value_type == ValueType::String;
    let has_types = !lacks_types(source);
    let is_same = match (has_types, entry.value_type) {
        _ if entry.masked => false,
        _ if *value_type == entry.value_type && *value == entry.value => true,
        (false, _) => is_text && (*value == entry.value || *value == entry.value_type.as_text(&entry.value)),
        (true, ValueType::Yaml) if is_text => *value == entry.value,
        (true, ValueType::String | ValueType::Boolean) => false,
        (true, _) => is_same_document(*value_type, value, entry),
    };
    if is_same {
        (*value_type, *value) = (entry.value_type, entry.value.clone());
        return;
    }
    // As with `confman set`, an entry keeps its type if the new value parses as it.
    let is_object = *value_type == ValueType::Json && value.starts_with('{');
    let may_keep_type = if has_types { entry.value_type == ValueType::Yaml && (is_text || is_object) } else { is_text };
    if may_keep_type && entry.value_type.check_new(value).is_ok() {
        *value_type = entry.value_type;
    }
}

/// The tags of an item are added to the labels of the entry. Its label and content type replace the former ones.
fn fit_labels(line: &mut Line, entry: &Entry) {
    let mut labels = entry.labels.clone().unwrap_or_default();
    labels.retain(|name, _| name != AZURE_LABEL && name != AZURE_CONTENT_TYPE);
    labels.extend(line.labels.clone().unwrap_or_default());
    if labels.len() <= LABELS_MAX {
        line.labels = Some(labels).filter(|labels| *labels != entry.labels.clone().unwrap_or_default());
    }
}

fn as_json(value_type: ValueType, value: &str) -> Option<String> {
    match value_type {
        ValueType::Yaml => {
            let [root] = &Dialect::Plain.yaml().documents(value).ok()?[..] else { return None };
            Dialect::Plain.value(root).ok().and_then(|(value_type, value)| as_json(value_type, &value))
        }
        _ => Some(value_type.as_json(value).into_owned()),
    }
}

fn is_same_document(value_type: ValueType, value: &str, entry: &Entry) -> bool {
    let root = |value_type, value| json::tree(&as_json(value_type, value)?).ok().map(|tree| tree.root);
    let both = root(value_type, value).zip(root(entry.value_type, &entry.value));
    both.is_some_and(|(new, old)| is_equal(&new, &old))
}

/// Compares JSON without the order of members. Numbers keep their digits: 1.10 differs from 1.1.
fn is_equal(a: &Node, b: &Node) -> bool {
    match (&a.kind, &b.kind) {
        (Kind::Scalar { text: a, is_plain: false }, Kind::Scalar { text: b, is_plain: false }) => a == b,
        (Kind::Scalar { text: a, is_plain: true }, Kind::Scalar { text: b, is_plain: true }) => parts(a) == parts(b),
        (Kind::List(a), Kind::List(b)) => a.len() == b.len() && a.iter().zip(b).all(|(a, b)| is_equal(a, b)),
        (Kind::Map(a), Kind::Map(b)) => {
            let mut others: BTreeMap<&str, &Node> = b.iter().map(|it| (it.name.as_str(), &*it.value)).collect();
            a.len() == b.len()
                && a.iter().all(|a| others.remove(a.name.as_str()).is_some_and(|b| is_equal(&a.value, b)))
        }
        _ => false,
    }
}

/// The mantissa and the exponent. A YAML export writes `1e6` as `1.0e+6`.
pub(super) fn parts(number: &str) -> (&str, Option<&str>) {
    match number.split_once(['e', 'E']) {
        Some((digits, exponent)) => {
            (digits.strip_suffix(".0").unwrap_or(digits), Some(exponent.trim_start_matches('+')))
        }
        None => (number, None),
    }
}
