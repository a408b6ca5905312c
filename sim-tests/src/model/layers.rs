//! What remains of own and inherited entries in a file.
//!
//! Source: "Layers" in the guide on environments. Clients draw one key with an index, and it ends with `[0]`.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::layouts::{JOINED, divided, typed};
use super::state::text;

/// How a file has its keys.
#[derive(Clone, Copy)]
pub enum Keys<'a> {
    /// In a document, with this separator.
    Nested(&'a str),
    /// As Spring reads them.
    Indexed,
    Flat,
}

/// The parts that some layers have at one name, and within it.
#[derive(Default)]
struct Tree {
    entries: Vec<Value>,
    members: BTreeMap<String, Tree>,
}

/// Puts each layer over the weaker ones. `layers` has the strongest first.
pub fn merged(layers: &[Vec<&Value>], keys: Keys<'_>) -> Vec<Value> {
    let places = Vec::from_iter(layers.iter().map(|layer| keys.tree(layer.iter().copied().cloned())));
    let mut all = Tree::default();
    let mut lists = Vec::new();
    for (number, layer) in layers.iter().enumerate().rev() {
        let others = Vec::from_iter(places[..number].iter().chain(&places[number + 1..]));
        let parts = Vec::from_iter(layer.iter().flat_map(|entry| keys.parts(entry, &places[number], &others)));
        lists.extend(parts.iter().filter(|part| typed(part).is_array()).cloned());
        all.put(keys.tree(parts.into_iter()), keys);
    }
    let mut entries = all.into_entries();
    lists.retain(|list| matches!(keys, Keys::Nested(_)) && !entries.contains(list));
    for list in &lists {
        restore_list(&mut entries, list, keys);
    }
    entries
}

/// An item that has replaced a real list is a list in a document.
fn restore_list(entries: &mut [Value], list: &Value, keys: Keys<'_>) {
    let mut names = keys.names(list);
    names.last_mut().expect("a key has a name").push_str("[0]");
    if let Some(item) = entries.iter_mut().find(|entry| keys.names(entry) == names) {
        let json = if typed(item).is_string() { typed(item).to_string() } else { text(&item["value"]).to_owned() };
        *item = list.clone();
        item["value"] = format!("[{json}]").into();
    }
}

impl Keys<'_> {
    fn names(self, entry: &Value) -> Vec<String> {
        match self {
            Keys::Nested(separator) => divided(entry, separator),
            Keys::Indexed => text(&entry["key"]).split('.').map(str::to_owned).collect(),
            Keys::Flat => vec![text(&entry["key"]).to_owned()],
        }
    }

    fn tree(self, entries: impl Iterator<Item = Value>) -> Tree {
        let mut root = Tree::default();
        for entry in entries {
            let names = self.names(&entry).into_iter();
            names.fold(&mut root, |outer, name| outer.members.entry(name).or_default()).entries.push(entry);
        }
        root
    }

    /// An object counts as its members where another layer has something at its place.
    fn parts(self, entry: &Value, own: &Tree, others: &[&Tree]) -> Vec<Value> {
        let separator = match self {
            Keys::Nested(separator) => separator,
            Keys::Indexed => ".",
            Keys::Flat => return vec![entry.clone()],
        };
        let names = self.names(entry);
        let members = object(entry).unwrap_or_default();
        if members.is_empty() || !others.iter().any(|other| other.has(&names)) {
            return vec![entry.clone()];
        }
        let member = |(name, value): (String, Value)| {
            let names = [&names[..], &[name]].concat();
            let continues_name = names.iter().flat_map(|name| (0..name.split(separator).count()).map(|n| n > 0));
            let joined = Vec::from_iter(continues_name.enumerate().filter(|it| it.1).map(|it| it.0.to_string()));
            let labels = json!({ JOINED: joined.join(",") });
            json!({ "key": names.join(separator), "type": "json", "value": value.to_string(), "labels": labels })
        };
        let members = members.into_iter().map(member).filter(|member| !own.has_entry(&self.names(member)));
        members.flat_map(|member| self.parts(&member, own, others)).collect()
    }

    /// Whether a value and the keys within it exclude each other.
    fn is_whole(self, entry: &Value) -> bool {
        match (self, typed(entry)) {
            (Keys::Flat, _) | (_, Value::Object(_)) => false,
            (Keys::Nested(_), _) | (_, Value::Null | Value::Array(_)) => true,
            (Keys::Indexed, _) => false,
        }
    }
}

impl Tree {
    fn has_entry(&self, names: &[String]) -> bool {
        let found = names.iter().try_fold(self, |outer, name| outer.members.get(name));
        found.is_some_and(|tree| !tree.entries.is_empty())
    }

    fn has(&self, names: &[String]) -> bool {
        let Some((first, rest)) = names.split_first() else { return true };
        let is_member = |entry: &Value| names.iter().try_fold(&typed(entry), |outer, name| outer.get(name)).is_some();
        let is_in_object = !self.has_entry(&names[..1]) && self.entries.iter().any(is_member);
        is_in_object || self.members.get(first).is_some_and(|inner| inner.has(rest))
    }

    fn put(&mut self, mut stronger: Tree, keys: Keys<'_>) {
        if stronger.entries.iter().any(|entry| keys.is_whole(entry)) {
            *self = Tree::default();
        }
        let has_scalar = stronger.entries.iter().any(|entry| object(entry).is_none());
        self.entries.retain(|entry| !has_scalar && !keys.is_whole(entry) && object(entry).is_none());
        for name in stronger.members.keys() {
            self.members.remove(&format!("{name}[0]"));
            if let Some(list) = name.strip_suffix("[0]") {
                self.members.remove(list);
            }
        }
        if !self.members.is_empty() || !self.entries.is_empty() {
            stronger.entries.retain(|entry| object(entry).is_none());
        }
        self.entries.append(&mut stronger.entries);
        for (name, member) in stronger.members {
            self.members.entry(name).or_default().put(member, keys);
        }
    }

    fn into_entries(self) -> Vec<Value> {
        self.entries.into_iter().chain(self.members.into_values().flat_map(Tree::into_entries)).collect()
    }
}

fn object(entry: &Value) -> Option<Map<String, Value>> {
    typed(entry).as_object().cloned()
}
