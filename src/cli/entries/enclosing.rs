//! The inherited `json` entry that a new key reaches into, like `servers` for `servers[1].tls`.

use serde_json::Value;

use crate::cli::output;
use crate::client::{Client, Error};
use crate::model::Key;
use crate::wire::{Entry, ValueType};

/// The maximum number of outer keys that are read.
const READS_MAX: usize = 16;
const SEPARATORS: [char; 3] = ['.', ':', '['];

pub(super) struct Enclosing {
    key: String,
    is_secret: bool,
    /// Whether the new key names the item 0 of a list.
    replaces_list: bool,
    /// The member that the new key overrides, as an inherited entry. That of a secret is unknown.
    pub member: Option<Entry>,
}

impl Enclosing {
    /// The nearest outer key that exists decides.
    pub async fn read(client: &Client, namespace: &str, key: &str) -> Result<Option<Enclosing>, Error> {
        for (at, _) in key.rmatch_indices(SEPARATORS).take(READS_MAX) {
            let (outer, path) = key.split_at(at);
            if Key::parse(outer).is_err() {
                continue;
            }
            if let Some(entry) = client.effective().masked().get(namespace, outer).await? {
                let is_merged = entry.from.is_some() && entry.value_type == ValueType::Json;
                return Ok(is_merged.then(|| Enclosing::new(entry, path)));
            }
        }
        Ok(None)
    }

    /// `path` begins with a separator.
    fn new(entry: Entry, path: &str) -> Enclosing {
        let document = serde_json::from_str::<Value>(&entry.value).ok();
        let mut value = document.as_ref();
        let mut replaces_list = entry.secret && path.starts_with("[0]");
        for name in path.split(SEPARATORS).skip(1) {
            let index = name.strip_suffix(']').and_then(|digits| digits.parse::<usize>().ok());
            replaces_list |= index == Some(0) && value.and_then(|list| list.get(0_usize)).is_some();
            value = match index {
                Some(index) => value.and_then(|list| list.get(index)),
                None => value.and_then(|object| object.get(name)),
            };
        }
        let member = value.map(|value| Entry {
            value_type: type_of(value),
            value: value.as_str().map_or_else(|| value.to_string(), str::to_owned),
            from: entry.from.clone(),
            ..Entry::default()
        });
        Enclosing { key: entry.key, is_secret: entry.secret, replaces_list, member }
    }

    pub fn print_notes(&self, is_new_secret: bool) {
        let key = &self.key;
        if self.is_secret && !is_new_secret {
            output::note(&format!("warning: a plain value overrides a part of the inherited secret {key:?}"));
        }
        if self.replaces_list {
            output::note(&format!("a key with [0] replaces the whole list inherited in {key:?}: set all of its items"));
        }
    }
}

fn type_of(value: &Value) -> ValueType {
    match value {
        Value::Bool(_) => ValueType::Boolean,
        Value::Number(_) => ValueType::Number,
        Value::String(_) => ValueType::String,
        Value::Null | Value::Array(_) | Value::Object(_) => ValueType::Json,
    }
}
