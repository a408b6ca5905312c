//! The warnings of a transaction: those of a draft, and the response to `check`. A node reads one state for them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::Value;

use super::steps::changes_type;
use super::{items, warnings_of};
use crate::model::environments::is_secret;
use crate::model::layouts::{as_text, variable};
use crate::model::reads::Reading;
use crate::model::references::{Entries, Resolver, syntax};
use crate::model::request::{Name, Ops};
use crate::model::state::{Cut, Id, text};
use crate::model::writes::written;

/// A node waits a second for the warnings of a draft, by a clock that may run fast.
const DRAFT_WAIT_MIN: Duration = Duration::from_millis(500);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Warning {
    kind: String,
    /// The key, the variable of a clash, or the namespace of a warning without a key.
    subject: String,
}

/// The warnings that a response may have, and whether it must.
#[derive(Default)]
struct Warnings(BTreeMap<Warning, bool>);

impl Warnings {
    fn add(&mut self, kind: &str, subject: &str, is_required: bool) {
        *self.0.entry(Warning { kind: kind.to_owned(), subject: subject.to_owned() }).or_default() |= is_required;
    }

    fn check(&self, body: &Value, is_draft: bool) -> Result<(), String> {
        let mut found = BTreeSet::new();
        // `reviews/disarming.rs` checks this kind, which the node reads from another state.
        for note in items(&body["warnings"]).iter().filter(|note| !is_draft || note["kind"] != "disarms-revert") {
            let kind = text(&note["kind"]).to_owned();
            let name = text(note.get("key").unwrap_or(&note["namespace"]));
            let subject = if kind == "variable-clash" { variable(name) } else { name.to_owned() };
            let warning = Warning { kind, subject };
            if !self.0.contains_key(&warning) {
                return Err(format!("it must not have the warning {note}"));
            }
            found.insert(warning);
        }
        match self.0.iter().find(|(warning, is_required)| **is_required && !found.contains(*warning)) {
            Some((missing, _)) => Err(format!("it must have {missing:?}")),
            None => Ok(()),
        }
    }
}

/// A transaction in one state.
struct Transaction<'a> {
    reading: &'a Reading<'a>,
    cut: &'a Cut,
    /// The entries that it stores or deletes.
    changes: BTreeMap<Name, Option<Value>>,
    is_draft: bool,
}

impl Reading<'_> {
    /// The warnings must fit one of these states.
    pub(in crate::model) fn check_warnings(&self, ops: &Ops, cuts: &[Cut], is_draft: bool) -> Result<(), String> {
        let body = &self.told.body;
        let mut named = items(&body["warnings"]).iter().filter_map(|note| note["namespace"].as_str());
        if let Some(hidden) = named.find(|namespace| !self.caller.reads(namespace)) {
            return Err(format!("its warnings must not name {hidden}"));
        }
        if let Some(note) = warnings_of(body, "unchecked").next() {
            return self.check_gap(text(&note["message"]), is_draft);
        }
        let checks = cuts.iter().map(|cut| Transaction::new(self, ops, cut, is_draft).warnings().check(body, is_draft));
        checks.reduce(Result::or).expect("a namespace has some state during each request")
    }

    /// Checks the reason why a node has no warnings. Clients do not reach the limits of a check.
    fn check_gap(&self, message: &str, is_draft: bool) -> Result<(), String> {
        let is_possible = if message.ends_with("in time") {
            is_draft && self.exchange.ended() >= self.exchange.began + DRAFT_WAIT_MIN
        } else if message.ends_with("cannot read the entries") {
            is_draft
        } else {
            // A split or an unfinished upgrade is in its way.
            self.logs.has_groups()
        };
        if is_possible { Ok(()) } else { Err(format!("it has no reason to say: {message}")) }
    }
}

impl<'a> Transaction<'a> {
    fn new(reading: &'a Reading<'a>, ops: &Ops, cut: &'a Cut, is_draft: bool) -> Transaction<'a> {
        let mut changes = BTreeMap::new();
        for (name, content) in ops {
            let old = reading.state.row(&Id::Entry(name.clone()), cut);
            let was_secret = old.is_some_and(is_secret);
            match content {
                None if old.is_none() => {}
                None => _ = changes.insert(name.clone(), None),
                Some(content) if was_secret && content.secret == Some(false) => {}
                Some(content) => {
                    let mut new = written(name, content, old.unwrap_or(&Value::Null), Value::Null, "");
                    if was_secret {
                        new["secret"] = true.into();
                    }
                    changes.insert(name.clone(), Some(new));
                }
            }
        }
        Transaction { reading, cut, changes, is_draft }
    }

    fn stored(&self, name: &Name) -> Option<&Value> {
        self.reading.state.row(&Id::Entry(name.clone()), self.cut)
    }

    fn sources(&self, namespace: &str) -> Vec<String> {
        self.reading.state.sources(namespace, self.cut)
    }

    /// The effective entries afterwards.
    fn after(&self, namespace: &str) -> Entries<'_> {
        let sources = self.sources(namespace);
        let old_keys = self.reading.state.effective(namespace, self.cut).into_keys();
        let mut entries = Entries::new();
        for key in old_keys.chain(self.changes.keys().map(|(_, key)| key.as_str())) {
            let mut names = sources.iter().map(|source| (source.clone(), key.to_owned()));
            let winner = names.find_map(|name| self.changes.get(&name).map_or(self.stored(&name), Option::as_ref));
            entries.extend(winner.map(|entry| (key, entry)));
        }
        entries
    }

    fn warnings(&self) -> Warnings {
        let reads = |namespace: &str| self.reading.caller.reads(namespace);
        let mut affected = BTreeSet::new();
        let mut warnings = Warnings::default();
        for (name, new) in &self.changes {
            let (namespace, _) = name;
            if affected.insert(namespace.clone()) {
                affected.extend(self.reading.known_descendants(namespace, self.cut, &reads));
            }
            match new {
                Some(new) => self.of_value(name, new, &mut warnings),
                None if self.sources(namespace).iter().all(|source| reads(source)) => {}
                None => warnings.add("unknown-parent", namespace, true),
            }
        }
        affected.iter().for_each(|namespace| self.of_namespace(namespace, &mut warnings));
        warnings
    }

    fn of_value(&self, name: &Name, new: &Value, warnings: &mut Warnings) {
        let (namespace, key) = name;
        if self.reading.state.row(&Id::Namespace(namespace.clone()), self.cut).is_none() {
            warnings.add("new-namespace", namespace, true);
        }
        if is_secret(new) && self.stored(name).is_some_and(|old| !is_secret(old)) {
            warnings.add("old-values", key, true);
        }
        // A draft tells nothing about the value of a secret.
        if is_secret(new) && !self.is_draft {
            if as_text(new).is_empty() {
                warnings.add("empty-secret", key, true);
            }
            if has_references(new) {
                warnings.add("secret-reference", key, true);
            }
        }
    }

    /// The changed keys that the namespace also has from an ancestor that the caller may not read, or through one. A
    /// node knows of those only what shows in a descendant.
    fn uncertain_keys(&self, namespace: &str) -> BTreeSet<&str> {
        let hidden = self.sources(namespace).into_iter().filter(|source| !self.reading.caller.reads(source));
        let beyond = Vec::from_iter(hidden.flat_map(|source| self.sources(&source)));
        let mut keys = BTreeSet::new();
        for ((changed, key), new) in &self.changes {
            let may_uncover = new.is_none() && self.reading.state.winner(&beyond, key, self.cut).is_some();
            if may_uncover || beyond.contains(changed) {
                keys.insert(key.as_str());
            }
        }
        keys
    }

    fn of_namespace(&self, namespace: &str, warnings: &mut Warnings) {
        let before = self.reading.state.effective(namespace, self.cut);
        let after = self.after(namespace);
        let uncertain = self.uncertain_keys(namespace);
        let mut old_resolver = Resolver::new(before.clone(), None);
        let mut new_resolver = Resolver::new(after.clone(), None);
        for key in &uncertain {
            warnings.add("type-change", key, false);
        }
        for (&key, &new) in &after {
            let old = before.get(key).copied();
            let is_certain = !uncertain.contains(key);
            let is_written = self.changes.contains_key(&(namespace.to_owned(), key.to_owned()));
            if old.is_some_and(|old| changes_type(old, new)) {
                warnings.add("type-change", key, is_written && is_certain);
            }
            let is_set = self.changes.contains_key(&(text(&new["namespace"]).to_owned(), key.to_owned()));
            if is_set && !is_secret(new) && old.is_some_and(|old| is_secret(old) && old["namespace"] != namespace) {
                warnings.add("overrides-secret", key, is_certain);
            }
            if old.is_none() && after.keys().any(|other| *other != key && variable(other) == variable(key)) {
                warnings.add("variable-clash", &variable(key), uncertain.is_empty());
            }
            if is_secret(new) || !has_references(new) {
                continue;
            }
            let has_resolved =
                old.is_some_and(|old| !is_secret(old) && has_references(old) && !old_resolver.resolve(old).is_broken);
            if !uncertain.is_empty() {
                warnings.add("broken-reference", key, false);
            } else if syntax::loses_key(text(&new["value"]), &before, &after) {
                warnings.add("broken-reference", key, true);
            } else if (has_resolved || is_written) && new_resolver.resolve(new).is_broken {
                // A write of the same value counts only if it changes labels.
                let is_same = old.is_some_and(|old| ["namespace", "value", "type"].iter().all(|it| old[it] == new[it]));
                warnings.add("broken-reference", key, has_resolved || !is_same);
            }
        }
    }
}

fn has_references(entry: &Value) -> bool {
    entry["type"] == "string" && text(&entry["value"]).contains("${")
}
