//! From format level 7 on, a value without a type keeps the type that its entry has or inherits.
//!
//! Source: the guide on the REST API, "Entries".

use confman_core::base::Level;
use confman_plans::plan::enclosing_keys;
use serde_json::Value;

use super::Expected;
use super::environments::is_secret;
use super::logs::{Does, Logs};
use super::overrides::member;
use super::request::{Content, Draft, Name, Ops, Step, Write};
use super::state::{Id, text};
use super::writes::Writing;

impl Logs {
    /// Whether clients were served below level 7. A node may then have taken a value without a type for a string.
    pub(super) fn has_served_without_kept_kinds(&self) -> bool {
        let levels = Level::OLDEST_SERVED..Level::KEPT_KINDS;
        let is_raise = |does: &Does| matches!(does, Does::RaiseLevel(level) if levels.contains(level));
        self.entries.values().flatten().any(|(_, logged)| is_raise(&logged.does))
    }
}

impl Write {
    /// The values that it contains.
    pub(super) fn values_mut(&mut self) -> Vec<(&Name, &mut Content)> {
        match self {
            Write::Set(name, content, _) => vec![(name, content)],
            Write::Txn { ops, .. }
            | Write::Propose(Draft { ops, .. })
            | Write::Step(_, Step::Edit(Draft { ops, .. })) => {
                ops.iter_mut().filter_map(|(name, content)| Some((&*name, content.as_mut()?))).collect()
            }
            _ => Vec::new(),
        }
    }

    /// The same write as a node below level 7 reads it.
    pub(super) fn with_strings(&self) -> Write {
        let mut write = self.clone();
        write.values_mut().into_iter().for_each(|(_, content)| content.keeps_type = false);
        write
    }
}

impl Writing<'_> {
    /// Whether the group of this entry has reached level 7.
    pub(super) fn keeps_kinds(&self) -> bool {
        let cut = self.logs.cut(self.stamp.at.group(), self.stamp.at.index.0);
        self.state.private_since.iter().any(|raise| cut.has(*raise))
    }

    /// The write with the types that it stores.
    pub(super) fn with_kept_types(&self, sent: &Write) -> Result<Write, Expected> {
        let mut write = sent.with_strings();
        if write == *sent || !self.keeps_kinds() || self.leaves_its_group(sent) {
            return Ok(write);
        }
        // The types that the leader has seen.
        let seen = self.logs.entry(self.stamp.at).filter(|_| !self.stamp.is_dry_run).map(|logged| &logged.kept_types);
        if seen.is_some_and(|seen| seen.is_empty()) && self.logs.has_served_without_kept_kinds() {
            return Ok(write);
        }
        let mut original = sent.clone();
        let all: Ops = original.values_mut().into_iter().map(|(name, new)| (name.clone(), Some(new.clone()))).collect();
        let is_untyped = all.iter().flat_map(|(_, content)| content).map(|content| content.keeps_type);
        for ((name, content), _) in write.values_mut().into_iter().zip(is_untyped).filter(|(_, is_untyped)| *is_untyped)
        {
            content.value_type = self.kept_type(name, &all);
            if seen.and_then(|seen| seen.get(name)).is_some_and(|seen| *seen != content.value_type) {
                return Err(Expected { status: Expected::UNCHECKED, ..Expected::absent() });
            }
            if !content.has_its_type() || content.has_duplicate_keys() {
                return Err(self.failed_condition(sent).unwrap_or_else(|| Expected::problem(422, "invalid-value")));
            }
        }
        Ok(write)
    }

    /// A type that the same write names in an ancestor counts.
    fn kept_type(&self, (namespace, key): &Name, all: &Ops) -> String {
        let type_in = |source: String| {
            let name = (source, key.clone());
            let written = all.iter().find(|(other, _)| *other == name).and_then(|(_, content)| content.as_ref());
            match written.filter(|content| !content.keeps_type) {
                Some(content) => Some(content.value_type.clone()),
                None => self.state.latest(&Id::Entry(name)).map(|entry| text(&entry["type"]).to_owned()),
            }
        };
        let sources = self.state.sources(namespace, &self.now());
        let of_member = || {
            let outer = enclosing_keys(key).find_map(|outer| self.state.winner(&sources, outer, &self.now()))?;
            member_type(key, outer).filter(|_| outer["namespace"] != **namespace)
        };
        sources.iter().cloned().find_map(type_in).unwrap_or_else(|| of_member().unwrap_or("string").to_owned())
    }

    fn failed_condition(&self, write: &Write) -> Option<Expected> {
        match write {
            Write::Set(name, _, condition) => self.meets(&Id::Entry(name.clone()), condition).err(),
            Write::Txn { compare, .. } => self.compares(compare).err(),
            _ => None,
        }
    }

    /// Whether an edit sets an entry of another group than that of its change request.
    fn leaves_its_group(&self, write: &Write) -> bool {
        let Write::Step(id, Step::Edit(draft)) = write else { return false };
        let Some(change) = self.state.latest(&Id::Change(id.clone())) else { return false };
        let owners = |namespace: &str| self.logs.owners(namespace, false, self.stamp.at);
        draft
            .ops
            .iter()
            .any(|((namespace, _), new)| new.is_some() && owners(namespace) != owners(text(&change["home"])))
    }
}

/// The type of what a key overrides within a plain `json` entry. A null takes any value.
pub(super) fn member_type(key: &str, outer: &Value) -> Option<&'static str> {
    if outer["type"] != "json" || is_secret(outer) {
        return None;
    }
    match member(text(&outer["value"]), &key[text(&outer["key"]).len()..]) {
        Value::Null => None,
        Value::Bool(_) => Some("boolean"),
        Value::Number(_) => Some("number"),
        Value::String(_) => Some("string"),
        Value::Array(_) | Value::Object(_) => Some("json"),
    }
}
