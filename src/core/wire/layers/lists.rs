//! Items like `hosts[0]` over a real list. The result is a list, because the program expects one.

use std::collections::BTreeMap;

use serde_json::value::RawValue;

use super::rule::{DIVIDER, outer_lists, split_index};
use super::{Part, Target, json_text};
use crate::syntax::json::quoted;
use crate::wire::Entry;

/// Deeper items remain keys.
const DEPTH_MAX: usize = 128;

/// An entry, with the rest of its path.
type Below<'a> = (&'a str, &'a Entry);

/// The items of a real list, if stronger layers override or append single ones. `others` are by their paths.
pub(super) fn overridden_items(
    list: &Part<'_>,
    others: &BTreeMap<String, Vec<Part<'_>>>,
    target: Target<'_>,
    bytes_left: &mut usize,
) -> Option<Vec<Part<'static>>> {
    if !json_text(&list.entry).starts_with('[') {
        return None;
    }
    let path = &list.place.path;
    // The backslash follows the bracket in ASCII.
    let keyed = others.range(format!("{path}[")..format!("{path}\\")).flat_map(|(_, parts)| parts);
    let stronger = keyed.filter(|part| part.place.layer < list.place.layer);
    let (first, _) = stronger.filter_map(|part| split_index(&part.place.path[path.len()..])).min()?;
    let values: Vec<&RawValue> = serde_json::from_str(&list.entry.value).ok()?;
    if !(1..=values.len()).contains(&first) {
        return None;
    }
    let mut items = Vec::new();
    for (index, value) in values.into_iter().enumerate() {
        let key = format!("{}[{index}]", list.entry.key);
        items.push(list.inner(key, format!("{path}[{index}]"), value, target, bytes_left)?);
    }
    Some(items)
}

/// The entries of the kept parts. Items with a gap between them remain keys.
pub(super) fn assemble(kept: Vec<Part<'_>>, replaced: &[Part<'_>]) -> Vec<Entry> {
    let lists = replaced.iter().filter(|part| json_text(&part.entry).starts_with('['));
    let mut lists = BTreeMap::from_iter(lists.map(|list| (list.place.path.as_str(), (list, Vec::new()))));
    let mut entries = Vec::new();
    for part in kept {
        let path = outer_lists(&part.place.path).find(|path| lists.contains_key(path));
        match path.and_then(|path| lists.get_mut(path)) {
            Some((_, items)) => items.push(part),
            None => entries.push(part.entry.into_owned()),
        }
    }
    for (path, (list, items)) in lists {
        let below = Vec::from_iter(items.iter().map(|item| (&item.place.path[path.len()..], &*item.entry)));
        match json(&below, 0) {
            Some(value) => {
                let secret = items.iter().any(|item| item.entry.secret);
                entries.push(Entry { value, secret, ..Entry::clone(&list.entry) });
            }
            None => entries.extend(items.into_iter().map(|item| item.entry.into_owned())),
        }
    }
    entries
}

/// `None` unless the entries are one value, the members of a mapping, or all items of a list.
fn json(all: &[Below<'_>], depth: usize) -> Option<String> {
    match all {
        [("", entry)] => Some(entry.value_type.as_json(&entry.value).into_owned()),
        [] => None,
        _ if depth > DEPTH_MAX => None,
        [(path, _), ..] if path.starts_with(DIVIDER) => mapping(all, depth),
        _ => list(all, depth),
    }
}

fn mapping(all: &[Below<'_>], depth: usize) -> Option<String> {
    let mut members = BTreeMap::<&str, Vec<Below<'_>>>::new();
    for (path, entry) in all {
        let path = path.strip_prefix(DIVIDER)?;
        let with_indexes = path.split(DIVIDER).next()?;
        let name = outer_lists(with_indexes).next().unwrap_or(with_indexes);
        members.entry(name).or_default().push((&path[name.len()..], entry));
    }
    let mut texts = Vec::new();
    for (name, below) in members {
        texts.push(format!("{}:{}", quoted(name), json(&below, depth + 1)?));
    }
    Some(format!("{{{}}}", texts.join(",")))
}

fn list(all: &[Below<'_>], depth: usize) -> Option<String> {
    let mut items = BTreeMap::<usize, Vec<Below<'_>>>::new();
    for (path, entry) in all {
        let (index, rest) = split_index(path)?;
        items.entry(index).or_default().push((rest, entry));
    }
    let mut texts = Vec::new();
    for index in 0..items.len() {
        texts.push(json(items.get(&index)?, depth + 1)?);
    }
    Some(format!("[{}]", texts.join(",")))
}
