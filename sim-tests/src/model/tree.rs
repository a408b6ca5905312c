//! The reads of Consul's KV API. They have no version, and show each namespace with what it inherits.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use confman_core::base::GroupId;
use serde_json::{Value, json};

use super::Model;
use super::access::Caller;
use super::consul::FLAGS;
use super::pattern::brief;
use super::request::{Name, Tree};
use super::state::{Cut, text};
use crate::model::{Answered, Exchange};

const SEGMENTS_MAX: usize = 8;
const SEGMENT_BYTES_MAX: usize = 64;
const KEY_BYTES_MAX: usize = 512;

/// A response with an index.
pub(super) struct ReadTree {
    id: String,
    ended: Duration,
    index: u64,
    body: Value,
}

/// The items of a response, by their names.
type Items = BTreeMap<String, Value>;

/// A key with a slash is set apart, unless its namespace cannot be deeper, or cannot have its first segment.
pub fn consul_name(namespace: &str, key: &str) -> String {
    let is_clear = key.split_once('/').is_none_or(|(first, _)| first.contains(','))
        || namespace.split('/').count() == SEGMENTS_MAX;
    format!("{namespace}/{}{key}", if is_clear { "" } else { "-/" })
}

/// The entry with this name, if it is valid. Clients draw names with a namespace, and only valid characters.
pub(super) fn entry_named(name: &str) -> Option<Name> {
    let (before, _) = name.rsplit_once('/')?;
    let segments = before.split('/').take_while(|it| *it != "-" && !it.contains(',') && it.len() <= SEGMENT_BYTES_MAX);
    let namespace = Vec::from_iter(segments.take(SEGMENTS_MAX)).join("/");
    let rest = name.strip_prefix(&namespace)?.strip_prefix('/')?;
    let key = rest.strip_prefix("-/").unwrap_or(rest);
    let is_its_name = key == rest || consul_name(&namespace, key) == name;
    (is_its_name && key.len() <= KEY_BYTES_MAX).then(|| (namespace, key.to_owned()))
}

/// The name of an item, which may be only that.
fn name_in(item: &Value) -> &str {
    text(item.get("Key").unwrap_or(item))
}

impl Tree {
    /// Whether it reads the entry with this name.
    pub(super) fn covers(&self, name: &str) -> bool {
        if self.is_list { name.starts_with(&self.name) } else { name == self.name }
    }

    /// The beginning of a name, if it has the separator after the prefix.
    fn folder_of<'a>(&self, name: &'a str) -> Option<&'a str> {
        let rest = name.strip_prefix(&self.name).filter(|_| !self.separator.is_empty())?;
        Some(&name[..self.name.len() + rest.find(&self.separator)? + self.separator.len()])
    }

    /// Whether a response tells the watch of Spring that its folder has changed, and has no keys.
    fn shows_empty_folder(&self, told: &Answered) -> bool {
        let at = told.index;
        let is_watch = self.waits_like_spring && self.is_list && !self.is_of_keys && self.name.ends_with('/');
        let folder = json!({ "Key": self.name, "Value": null, "Flags": 0, "LockIndex": 0, "CreateIndex": at, "ModifyIndex": at });
        is_watch && self.after.is_some() && self.after < at && told.body == json!([folder])
    }

    /// The items of a response, without their indexes.
    fn content(&self, told: &Answered) -> Value {
        if told.status == 404 || self.shows_empty_folder(told) {
            return Value::Null;
        }
        let mut body = told.body.clone();
        for item in body.as_array_mut().into_iter().flatten().filter_map(Value::as_object_mut) {
            item.retain(|member, _| !member.ends_with("Index"));
        }
        body
    }

    fn is_forbidden_to(&self, caller: &Caller) -> bool {
        match self.is_list {
            true if !self.is_of_keys && caller.has_spring_folder(&self.name) => false,
            true => !caller.reads_a_part_of(&self.name),
            false => entry_named(&self.name).is_some_and(|(namespace, _)| !caller.reads(&namespace)),
        }
    }
}

impl Model {
    pub(super) fn check_tree(&self, exchange: &Exchange, tree: &Tree, told: &Answered) -> Result<(), String> {
        let caller = self.secrets.caller(&exchange.request.credential);
        let must_refuse =
            |caller: &Caller| tree.is_forbidden_to(caller) || self.may_have_secret(exchange, tree, caller);
        if told.is_unavailable() || (told.status == 403 && caller.is_some_and(must_refuse)) {
            return Ok(());
        }
        if self.is_refused(exchange, told, &self.shown.bounds(&self.logs, exchange, told))? {
            return Ok(());
        }
        let caller = caller.expect("it is refused otherwise");
        if tree.is_forbidden_to(caller) {
            return Err("the status must be 403".to_owned());
        }
        let index = told.index.ok_or("it must have an index")?;
        let raw = (tree.is_raw && told.status == 200).then(|| json!([{ "Key": tree.name, "Raw": told.body }]));
        let items = raw.as_ref().unwrap_or(&told.body).as_array().map_or(&[][..], Vec::as_slice);
        let status = if items.is_empty() { 404 } else { 200 };
        if told.status != status || !items.is_sorted_by(|one, next| name_in(one) < name_in(next)) {
            return Err("it must have entries in the order of their names, or the status 404".to_owned());
        }
        if !tree.is_list && !tree.is_raw && items.iter().any(|item| item["ModifyIndex"] != index) {
            return Err(format!("its ModifyIndex must be its index, {index}"));
        }
        let items = if tree.shows_empty_folder(told) { &[][..] } else { items };
        let found = Items::from_iter(items.iter().map(|item| (name_in(item).to_owned(), item.clone())));
        let mut explained = BTreeSet::new();
        for (group, namespaces) in self.covered(&tree.name, caller) {
            let differs = |cut: &Cut| {
                let expected = self.items(exchange, tree, caller, &namespaces, cut, &found)?;
                let difference = self.difference(tree, group, &expected, &found);
                difference.map_or(Ok(expected), Err)
            };
            let differs_at = |cut: &Cut| {
                differs(cut).map_err(|what| format!("its index is {index}, and at {} it {what}", cut.index(group)))
            };
            let states = self.states_read(exchange, group, namespaces[0]);
            // The index is not before the last change. That of several groups is a sum.
            if !self.logs.has_groups() || !tree.is_list {
                differs_at(&self.logs.cut(group, index.max(states[0].index(group))))?;
                explained.extend(differs_at(&self.logs.cut(group, index))?.into_keys());
                continue;
            }
            let mut fitting = states.iter().rev().filter_map(|cut| differs(cut).ok());
            let newest = fitting.next().map_or_else(|| differs_at(&states[states.len() - 1]), Ok)?;
            explained.extend(newest.into_keys());
            // A folder can be of any group, so the response does not tell which state it has of this one.
            if !tree.separator.is_empty() {
                explained.extend(fitting.flat_map(Items::into_keys));
            }
        }
        found.keys().find(|name| !explained.contains(*name)).map_or(Ok(()), |it| Err(format!("it must not have {it}")))
    }

    /// The namespaces that a caller reads, and whose names can begin with a text. They are sorted into their groups.
    pub(super) fn covered(&self, name: &str, caller: &Caller) -> BTreeMap<GroupId, Vec<&str>> {
        let mut all: BTreeMap<GroupId, Vec<&str>> = BTreeMap::new();
        for namespace in self.state.namespaces().filter(|it| caller.reads(it)) {
            if namespace.starts_with(name) || name.starts_with(&format!("{namespace}/")) {
                all.entry(self.logs.owner(namespace)).or_default().push(namespace);
            }
        }
        all
    }

    /// The effective entries of a namespace whose names begin with a text.
    pub(super) fn named<'a>(&'a self, prefix: &str, namespace: &str, cut: &'a Cut) -> Vec<(String, &'a Value)> {
        let all = self.state.winners(&self.state.sources(namespace, cut), cut).into_iter();
        let named = all.filter_map(|(key, entry)| Some((consul_name(namespace, key), entry?)));
        named.filter(|(name, _)| name.starts_with(prefix)).collect()
    }

    /// The states of a group that a read can have, oldest first.
    fn states_read(&self, exchange: &Exchange, group: GroupId, namespace: &str) -> Vec<Cut> {
        match exchange.request.is_linearizable {
            true => self.shown.during(&self.state, &self.logs, namespace, exchange),
            false => self.shown.since_shown(&self.state, &self.logs, group, exchange),
        }
    }

    /// Whether a read can meet a secret that its caller may not see.
    fn may_have_secret(&self, exchange: &Exchange, tree: &Tree, caller: &Caller) -> bool {
        self.covered(&tree.name, caller).iter().any(|(group, namespaces)| {
            let states = self.states_read(exchange, *group, namespaces[0]);
            states.iter().rev().any(|cut| self.items(exchange, tree, caller, namespaces, cut, &Items::new()).is_err())
        })
    }

    /// The first difference between the items that a group has, and those of a response.
    fn difference(&self, tree: &Tree, group: GroupId, expected: &Items, found: &Items) -> Option<String> {
        if let Some((_, item)) = expected.iter().find(|(name, item)| found.get(*name) != Some(item)) {
            return Some(format!("must have {}", brief(item)));
        }
        let is_of_group = |name: &str| {
            tree.folder_of(name).is_none() && entry_named(name).is_some_and(|it| self.logs.owner(&it.0) == group)
        };
        let extra = found.keys().find(|name| !expected.contains_key(*name) && is_of_group(name))?;
        Some(format!("must not have {extra}"))
    }

    /// Of two reads that are not stale, the later one has at least the index of the earlier one, and a greater one if its
    /// entries differ. Otherwise the next blocking query would miss a change.
    pub(super) fn check_index(&mut self, exchange: &Exchange, tree: &Tree, told: &Answered) -> Result<(), String> {
        let Some(index) = told.index.filter(|_| exchange.request.is_linearizable) else { return Ok(()) };
        let query = Tree { after: None, has_extra_slash: false, waits_like_spring: false, ..tree.clone() };
        self.check_growth(exchange, format!("{:?}", (query, &exchange.request.credential)), index, tree.content(told))?;
        if tree.is_raw || tree.shows_empty_folder(told) {
            return Ok(());
        }
        // The same holds for each key, whichever read shows it.
        for item in told.body.as_array().into_iter().flatten() {
            if let Some(index) = item["ModifyIndex"].as_u64() {
                let name = name_in(item);
                let grown = self.check_growth(exchange, name.to_owned(), index, item["Value"].clone());
                grown.map_err(|why| format!("{name}: {why}"))?;
            }
        }
        Ok(())
    }

    fn check_growth(&mut self, exchange: &Exchange, subject: String, index: u64, body: Value) -> Result<(), String> {
        let all = self.learned.trees.entry(subject).or_default();
        let hides =
            |it: &&ReadTree| it.ended < exchange.began && (index < it.index || index == it.index && body != it.body);
        if let Some(ReadTree { id, index: before, body, .. }) = all.iter().rfind(hides) {
            return Err(format!("its index is {index}, and {id} had {before} with {}", brief(body)));
        }
        let is_known =
            all.last().is_some_and(|it| it.ended <= exchange.ended() && it.index == index && it.body == body);
        if !is_known {
            all.push(ReadTree { id: exchange.id.clone(), ended: exchange.ended(), index, body });
        }
        Ok(())
    }

    /// What a response has of these namespaces, with the allowed indexes that are nearest to those in `found`. Fails if
    /// the read must be refused.
    fn items(
        &self,
        exchange: &Exchange,
        tree: &Tree,
        caller: &Caller,
        namespaces: &[&str],
        cut: &Cut,
        found: &Items,
    ) -> Result<Items, String> {
        let mut items = Items::new();
        let named = namespaces
            .iter()
            .flat_map(|namespace| self.named(&tree.name, namespace, cut).into_iter().map(move |it| (namespace, it)));
        for (namespace, (name, entry)) in named.filter(|(_, (name, _))| tree.covers(name)) {
            if tree.is_of_keys {
                let shown = tree.folder_of(&name).unwrap_or(&name);
                items.insert(shown.to_owned(), shown.into());
                continue;
            }
            if !caller.may_see(entry) {
                return Err(format!("must be refused, because {name} is a secret"));
            }
            if tree.is_raw {
                items.insert(name.clone(), json!({ "Key": name, "Raw": entry["value"] }));
                continue;
            }
            let value = Some(text(&entry["value"])).filter(|it| !it.is_empty()).map(|it| BASE64_STANDARD.encode(it));
            let flags = text(&entry["labels"][FLAGS]).parse::<u64>().unwrap_or(0);
            let allowed = self.modify_indexes(exchange, namespace, entry, cut);
            let shown = found.get(&name).and_then(|item| item["ModifyIndex"].as_u64()).unwrap_or(0);
            let at = shown.clamp(*allowed.start(), *allowed.end());
            let item = json!({ "Key": name, "Value": value, "Flags": flags, "LockIndex": 0, "CreateIndex": at, "ModifyIndex": at });
            items.insert(name, item);
        }
        Ok(items)
    }
}
