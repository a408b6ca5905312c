//! Finds the items of a file that only repeat what their namespace inherits.
//!
//! A file for a program has the inherited entries too. If an import stored them, they would no longer follow the parent.

use std::collections::BTreeMap;

use confman_core::model::enclosing_keys;
use confman_core::wire::nesting::names;
use confman_core::wire::{Entry, ValueType};
use serde_json::Value;

use super::enclosing::document;
use super::files::FileOptions;
use super::state::State;
use crate::formats::spelling::Spelling;
use crate::formats::{Line, Source, existing};

/// What the namespaces of one file inherit.
pub(super) struct Inherited<'a> {
    state: &'a State,
    source: Source,
    separator: String,
    /// Whether the file says how its keys are nested.
    tells_nesting: bool,
    /// The inherited `json` entries that have been parsed.
    documents: BTreeMap<(&'a str, &'a str), Option<Value>>,
}

impl<'a> Inherited<'a> {
    pub fn new(state: &'a State, options: &FileOptions, source: Source, tells_nesting: bool) -> Inherited<'a> {
        let separator = options.separator().to_owned();
        Inherited { state, source, separator, tells_nesting, documents: BTreeMap::new() }
    }

    /// The inherited entry that an item stands for.
    pub fn entry(&self, line: &Line) -> Option<&'a Entry> {
        if self.state.own(&line.namespace, &line.key).is_some() {
            return None;
        }
        self.state.effective(&line.namespace, &line.key)
    }

    /// Whether the namespace inherits the value of an item, as an entry or as a member of one.
    pub fn has(&mut self, line: &Line, spelling: Option<&Spelling>, is_secret: bool) -> bool {
        if let Some(entry) = self.entry(line) {
            let mut line = line.clone();
            existing::fit(&mut line, entry, self.source);
            let is_comparable = !entry.masked && (entry.secret || !is_secret);
            let is_spelled_alike = spelling.is_none_or(|spelling| spelling.is_in(entry.labels.as_ref()));
            let divided = |labels| names(&entry.key, &self.separator, labels);
            let is_nested_alike =
                !self.tells_nesting || divided(line.labels.as_ref()) == divided(entry.labels.as_ref());
            let is_equal = line.value_type == entry.value_type && line.value == entry.value;
            return is_comparable && is_spelled_alike && is_nested_alike && is_equal;
        }
        let has_parents = !self.state.family.parents(&line.namespace).is_empty();
        has_parents && !is_secret && self.state.own(&line.namespace, &line.key).is_none() && self.has_member(line)
    }

    fn has_member(&mut self, line: &Line) -> bool {
        let state = self.state;
        let Some(outer) = enclosing_keys(&line.key).find_map(|key| state.effective(&line.namespace, key)) else {
            return false;
        };
        if outer.namespace == line.namespace || outer.value_type != ValueType::Json {
            return false;
        }
        let Some(path) = line.key[outer.key.len()..].strip_prefix(&self.separator) else { return false };
        let root = self.documents.entry((&outer.namespace, &outer.key)).or_insert_with(|| document(outer));
        let member = root.as_ref().and_then(|root| path.split(&self.separator).try_fold(root, Value::get));
        let value = serde_json::from_str::<Value>(&line.value_type.as_json(&line.value));
        member.is_some_and(|member| value.is_ok_and(|value| value == *member))
    }
}
