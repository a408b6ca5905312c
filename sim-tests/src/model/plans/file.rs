//! The entries that the file of a plan asks for.
//!
//! Source: the guide on imports, mainly "Back to the program" and "Round trips".

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine};
use confman_plans::plan::{Overridden, Typing};
use serde_json::Value;

use super::items::{Item, parse};
use super::reads::{KeyState, Snapshots};
use super::warnings_of;
use super::wishes::Decision;
use crate::model::access::Caller;
use crate::model::environments::is_secret;
use crate::model::layouts::{VARIABLE_NAME, divided, has_duplicate_keys, is_variable_name, unquoted, variable};
use crate::model::pure;
use crate::model::request::Content;
use crate::model::state::text;
use crate::model::writes::content_of;
use crate::model::writes::nesting::with_label;

/// A file with its options.
#[derive(Clone, Debug, PartialEq)]
pub struct File {
    format: String,
    /// By their keys. A [reading](File::readings) has either a mapping or its members.
    items: BTreeMap<String, Item>,
    prefix: String,
    separator: String,
    prunes: bool,
    has_comment: bool,
    /// Clients name only whole keys.
    secrets: Vec<String>,
}

impl File {
    pub fn parse(file: &Value) -> Option<File> {
        let content = match file["base64"].as_str() {
            Some(encoded) => String::from_utf8(BASE64_STANDARD.decode(encoded).ok()?).ok()?,
            None => file["text"].as_str()?.to_owned(),
        };
        let format = file["format"].as_str().or(text(&file["name"]).rsplit('.').next())?;
        let prefix = text(&file["prefix"]);
        let separator = file["separator"].as_str().unwrap_or(".");
        let with_key = |item: Item| (format!("{prefix}{}", item.names.join(separator)), item);
        Some(File {
            format: format.to_owned(),
            items: parse(format, &content)?.into_iter().map(with_key).collect(),
            prefix: prefix.to_owned(),
            separator: separator.to_owned(),
            has_comment: content.starts_with('#'),
            prunes: file["prune"] == true,
            secrets: serde_json::from_value(file["secretKeys"].clone()).unwrap_or_default(),
        })
    }

    pub fn keys(&self) -> Vec<&str> {
        self.items.keys().map(String::as_str).collect()
    }

    pub fn line(&self, key: &str) -> Option<usize> {
        Some(self.items.get(key)?.line)
    }

    /// The ways in which a plan can have divided the file into entries. There are several only if entries have changed
    /// during the request, or are hidden.
    pub(super) fn readings(&self, namespace: &str, snapshots: &Snapshots<'_>) -> Vec<File> {
        let mut readings = vec![self.clone()];
        for (key, mapping) in self.items.iter().filter(|(_, item)| has_members(&item.value)) {
            let choices = self.is_one_entry(key, namespace, snapshots);
            let mut next = Vec::new();
            for reading in &readings {
                for is_one_entry in &choices {
                    let mut reading = reading.clone();
                    if *is_one_entry {
                        reading.items.retain(|own, item| own == key || !item.names.starts_with(&mapping.names));
                    } else {
                        reading.items.remove(key);
                    }
                    next.push(reading);
                }
            }
            readings = next;
        }
        readings
    }

    /// Whether the mapping at a key is one entry: one answer, or both.
    fn is_one_entry(&self, key: &str, namespace: &str, snapshots: &Snapshots<'_>) -> Vec<bool> {
        let mut answers = Vec::new();
        let choices = snapshots.choices(key);
        for state in choices.states() {
            let is_object = state.effective(namespace).is_some_and(counts_as_object);
            let is_inherited = state.own(namespace).is_none();
            if is_inherited && state.effective(namespace).is_some_and(|entry| self.omits_members(key, entry)) {
                answers.push(false);
            } else if is_object && is_inherited {
                answers.extend(snapshots.lacks_keys(&format!("{key}{}", self.separator)));
            } else {
                answers.push(is_object);
            }
        }
        answers.sort_unstable();
        answers.dedup();
        answers
    }

    /// Whether an entry is a plain JSON object with a member that the file does not set.
    fn omits_members(&self, key: &str, entry: &Value) -> bool {
        let object = serde_json::from_str::<Value>(text(&entry["value"])).unwrap_or_default();
        entry["type"] == "json" && !is_secret(entry) && has_members(&object) && !self.sets(key, &object)
    }

    fn sets(&self, key: &str, value: &Value) -> bool {
        match value.as_object().filter(|members| !members.is_empty()) {
            Some(members) => members.iter().all(|(name, it)| self.sets(&format!("{key}{}{name}", self.separator), it)),
            None => self.items.get(key).is_some_and(|item| !has_members(&item.value)),
        }
    }

    /// Of what clients draw, an entry of the type `yaml` can come back changed, because an export writes it as a string.
    /// And `run` renames a new variable that is no name for a shell.
    pub fn check_way_back(
        &self,
        key: &str,
        (before, namespace): (&KeyState<'_>, &str),
        stored: Option<&Value>,
        plan: &Value,
    ) -> Result<(), String> {
        let item = self.items.get(key).filter(|_| self.prefix.is_empty());
        let (item, stored) = item.zip(stored).unzip();
        if item.is_some() && self.has_comment && warnings_of(plan, "layout").count() == 0 {
            return Err(format!("it must have a note about its layout: {}", plan["warnings"]));
        }
        let is_renamed = self.format == "env" && before.effective(namespace).is_none() && !is_variable_name(key);
        let changes = |item: &&Item| stored.is_some_and(|it| it["type"] == "yaml" && it["value"] != item.value);
        let expected = item.filter(|item| is_renamed || changes(item)).map(|item| item.line as u64);

        let start = format!("{key:?}: ");
        let find = |kind| warnings_of(plan, kind).find(|note| text(&note["message"]).starts_with(&start));
        let (stopping, informing) = (find("changes-meaning"), find("file"));
        if stopping.or(informing).and_then(|note| note["line"].as_u64()) != expected {
            return Err(format!("the line of the warning for {key} must be {expected:?}: {}", plan["warnings"]));
        }
        // A line that writes nothing only informs. A line of JSON can have several items.
        let own = before.own(namespace);
        let is_written =
            own.zip(stored).is_none_or(|(old, new)| old["type"] != new["type"] || old["value"] != new["value"]);
        let may_stop = is_written || own.is_some_and(is_secret) || self.format == "json";
        if (is_written && informing.is_some()) || (!may_stop && stopping.is_some()) {
            return Err(format!("the warning for {key} must stop exactly if it is written: {}", plan["warnings"]));
        }
        Ok(())
    }

    /// Whether a namespace inherits the value of an item, as an entry or as a member of one. `content` is that value.
    fn is_inherited(
        &self,
        key: &str,
        content: &Content,
        state: &KeyState<'_>,
        namespace: &str,
        caller: &Caller,
    ) -> bool {
        let item = &self.items[key];
        if let Some(entry) = state.effective(namespace) {
            let is_comparable = if is_secret(entry) { is_revealed(entry, caller) } else { content.secret.is_none() };
            let tells_nesting = self.is_nested() && self.prefix.is_empty();
            let is_nested_alike = !tells_nesting || divided(entry, &self.separator) == item.names;
            let is_equal = entry["type"] == content.value_type && entry["value"] == content.value;
            return is_comparable && is_nested_alike && is_equal;
        }
        let is_open = |outer: &&Value| outer["type"] == "json" && !is_secret(outer) && content.secret.is_none();
        state.enclosing.filter(is_open).is_some_and(|outer| {
            let document = serde_json::from_str::<Value>(text(&outer["value"])).unwrap_or_default();
            let path = key[text(&outer["key"]).len()..].strip_prefix(&self.separator);
            path.and_then(|path| path.split(&self.separator).try_fold(&document, Value::get)) == Some(&item.value)
        })
    }

    /// What a reading asks for, before that is compared with the entry.
    pub fn wanted(&self, key: &str, state: &KeyState<'_>, namespace: &str, caller: &Caller) -> Decision {
        let (own, effective) = (state.own(namespace), state.effective(namespace));
        let item = match self.items.get(key) {
            Some(item) => item,
            None if !self.prunes || own.is_none() || !key.starts_with(&self.prefix) => return Decision::Nothing,
            None if own.is_some_and(is_secret) => return Decision::Skipped("secret"),
            None => return Decision::Delete,
        };
        let is_empty_mapping = item.value.is_object() && !has_members(&item.value);
        if is_empty_mapping && own.is_none() && effective.is_some_and(|entry| self.omits_members(key, entry)) {
            return Decision::Unchanged;
        }
        let compared = effective.filter(|entry| !is_secret(entry) || is_revealed(entry, caller));
        let content = match compared {
            Some(entry) if self.has_types() && document_of(entry).as_ref() == Some(&item.value) => content_of(entry),
            _ => self.content(&item.value, effective),
        };
        let secret = self.secrets.iter().any(|it| it == key).then_some(true);
        let mut content = Content { labels: None, secret, ..content };
        if own.is_none() && self.is_inherited(key, &content, state, namespace, caller) {
            return Decision::Unchanged;
        }
        let is_new_variable = self.format == "env" && self.prefix.is_empty() && effective.is_none();
        if is_new_variable && is_variable_name(key) && variable(key) != key {
            content.labels = Some(kept_name());
        }
        if let Some(inherited) = effective.or(state.enclosing).filter(|_| own.is_none() && !self.has_types()) {
            let old = Overridden::by(key, &pure::masked(inherited, namespace));
            content.value_type = Typing::over(old, secret.is_some(), |_| &content.value).value_type.as_str().to_owned();
        }
        // A line without a type must fit the type of what it replaces. A null takes any value.
        let replaced = effective.or(state.enclosing).filter(|_| !self.has_types() && content.value_type == "string");
        let old = replaced.and_then(|entry| Overridden::by(key, &pure::masked(entry, namespace)));
        if Typing::over(old, secret.is_some(), |_| &content.value).lost.is_some() {
            return Decision::Problem("invalid");
        }
        match self.joined(item) {
            Some(label) if self.is_nested() => Decision::Set(with_label(&content, own, Some(&label))),
            _ => Decision::Set(content),
        }
    }

    /// Clients draw nothing that programs read differently. So only a secret key without an entry has a warning about
    /// the whole file.
    pub fn check_warnings(&self, plan: &Value) -> Result<(), String> {
        let unused = self.secrets.iter().filter(|key| !self.items.contains_key(*key)).count();
        if warnings_of(plan, "file").filter(|note| note["line"].is_null()).count() != unused {
            return Err(format!("it must have {unused} warnings about its file: {}", plan["warnings"]));
        }
        let has_way_back = self.prefix.is_empty() && !self.items.is_empty();
        if warnings_of(plan, "layout").count() > usize::from(has_way_back) {
            return Err(format!("it has too many notes about its layout: {}", plan["warnings"]));
        }
        let is_of_item =
            |note: &Value| self.items.keys().any(|key| text(&note["message"]).starts_with(&format!("{key:?}: ")));
        let of_lines = warnings_of(plan, "file").filter(|note| !note["line"].is_null());
        if let Some(note) = warnings_of(plan, "changes-meaning").chain(of_lines).find(|note| !is_of_item(note)) {
            return Err(format!("nothing explains the warning {note}"));
        }
        if let Some(note) = warnings_of(plan, "round-trip").next() {
            return Err(format!("nothing explains the warning {note}"));
        }
        Ok(())
    }

    /// With a problem, a file deletes nothing. Each problem is checked with its key.
    pub fn limited_by_problems(self, plan: &Value) -> File {
        File { prunes: self.prunes && super::items(&plan["problems"]).is_empty(), ..self }
    }

    fn has_types(&self) -> bool {
        ["json", "yaml", "toml"].contains(&self.format.as_str())
    }

    /// An entry keeps a type that the format lacks, if the value parses as it.
    fn content(&self, value: &Value, replaced: Option<&Value>) -> Content {
        let own_type = match value {
            Value::String(_) => "string",
            Value::Number(_) => "number",
            Value::Bool(_) => "boolean",
            _ => "json",
        };
        let with_type = |name: &str| Content {
            value: unquoted(value),
            value_type: name.to_owned(),
            keeps_type: false,
            labels: None,
            secret: None,
        };
        let is_kept = |name: &&str| !self.has_types() || *name == "yaml" && (value.is_string() || value.is_object());
        let kept = replaced.map(|entry| text(&entry["type"])).filter(is_kept).map(with_type);
        kept.filter(Content::has_its_type).unwrap_or_else(|| with_type(own_type))
    }

    /// Whether it decides the names of its keys.
    pub fn is_nested(&self) -> bool {
        self.format == "toml" || self.items.values().any(|item| item.names.len() > 1)
    }

    /// The keys that get the label of joined names.
    pub fn joined_keys(&self) -> impl Iterator<Item = &str> {
        self.items.iter().filter(|(_, item)| self.joined(item).is_some()).map(|(key, _)| key.as_str())
    }

    /// The numbers of the separators of a key that are within its names.
    fn joined(&self, item: &Item) -> Option<String> {
        let mut numbers = self.prefix.matches(&self.separator).count() + 1..;
        let mut joined = Vec::new();
        for name in &item.names {
            let within = name.matches(&self.separator).count();
            joined.extend(numbers.by_ref().take(within).map(|number| number.to_string()));
            numbers.next();
        }
        (!joined.is_empty()).then(|| joined.join(","))
    }
}

/// A new override without labels is the same variable as the entry that it overrides.
pub(super) fn with_variable_name(mut decision: Decision, state: &KeyState<'_>, namespace: &str) -> Decision {
    let is_kept = state.effective(namespace).is_some_and(|entry| entry["labels"][VARIABLE_NAME] == "keep");
    if let Decision::Set(new) = &mut decision
        && is_kept
        && state.own(namespace).is_none()
    {
        new.labels.get_or_insert_with(kept_name);
    }
    decision
}

fn kept_name() -> BTreeMap<String, String> {
    [(VARIABLE_NAME.to_owned(), "keep".to_owned())].into()
}

fn has_members(value: &Value) -> bool {
    value.as_object().is_some_and(|members| !members.is_empty())
}

/// Whether a plan decrypts a secret that its file sets or repeats.
fn is_revealed(entry: &Value, caller: &Caller) -> bool {
    caller.may_see(entry) && caller.reads(text(&entry["namespace"]))
}

fn is_document(entry: &Value) -> bool {
    entry["type"] == "json" || entry["type"] == "yaml"
}

/// A secret document always does, so that a plan tells nothing about its value.
fn counts_as_object(entry: &Value) -> bool {
    let parsed = serde_json::from_str::<Value>(text(&entry["value"]));
    is_document(entry) && (is_secret(entry) || parsed.is_ok_and(|value| has_members(&value)))
}

/// The meaning of an entry that can have several notations.
fn document_of(entry: &Value) -> Option<Value> {
    let value = text(&entry["value"]);
    if is_document(entry) && !has_duplicate_keys(value) { serde_json::from_str(value).ok() } else { None }
}
