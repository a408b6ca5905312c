//! Turns entries into a value of the caller's type.

use std::borrow::Cow;

use confman_core::wire::layers::{self, Target};
use confman_core::wire::{Entry, nesting};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::feed::Update;

#[derive(Clone, Copy)]
pub(super) enum Shape {
    Flat,
    Nested,
}

/// JSON in which the line of an error tells its entry.
#[derive(Default)]
struct Document<'a> {
    json: String,
    lines: Vec<Option<&'a Entry>>,
}

impl<'a> Document<'a> {
    fn add(&mut self, line: &str, entry: Option<&'a Entry>) {
        self.json.extend([line, "\n"]);
        self.lines.push(entry);
    }
}

impl Shape {
    /// `None` if the keys cannot be nested.
    pub fn json(self, update: &Update) -> Option<String> {
        self.document(&self.entries(update)).ok().map(|document| document.json)
    }

    /// The error has the key, if it is known.
    pub fn deserialize<T: DeserializeOwned>(self, update: &Update) -> Result<T, (Option<String>, String)> {
        let entries = self.entries(update);
        let Document { json, lines } = self.document(&entries).map_err(|why| (None, why))?;
        serde_json::from_str(&json).map_err(|error| {
            let text = error.to_string();
            let why = text.rsplit_once(" at line ").map_or(text.as_str(), |(why, _)| why);
            let entry = error.line().checked_sub(1).and_then(|index| *lines.get(index)?);
            // serde quotes values. An error without an entry can quote any of them.
            let is_secret = entry.map_or_else(|| entries.iter().any(|entry| entry.secret), |entry| entry.secret);
            let why = if is_secret && !why.starts_with("missing field") { "invalid value" } else { why };
            // The merge can take an object apart, and the names of its members may be secret.
            let stored = entry.and_then(|entry| update.entries.iter().rfind(|it| entry.key.starts_with(&it.key)));
            (stored.or(entry).map(|entry| entry.key.clone()), why.to_owned())
        })
    }

    fn entries(self, update: &Update) -> Cow<'_, [Entry]> {
        match self {
            Shape::Flat => Cow::Borrowed(&update.entries),
            Shape::Nested => layers::merge(&update.entries, &update.ancestors, Target::Document(".")),
        }
    }

    fn document(self, entries: &[Entry]) -> Result<Document<'_>, String> {
        let divided = match self {
            Shape::Flat => Vec::from_iter(entries.iter().map(|entry| (vec![entry.key.as_str()], entry))),
            Shape::Nested => nesting::divided(entries, ".").map_err(|conflict| conflict.why)?,
        };
        let (mut document, mut open, mut comma) = (Document::default(), &[][..], "");
        document.add("{", None);
        for (names, entry) in &divided {
            let shared = names.iter().zip(open).take_while(|(name, other)| name == other).count();
            document.add(&format!("{}{comma} ", "}".repeat(open.len() - shared)), None);
            let path = Vec::from_iter(names[shared..].iter().map(|name| Value::from(*name).to_string())).join(":{");
            // In JSON, a line break can only be white space.
            let value = entry.value_type.as_json(&entry.value).replace('\n', " ");
            // serde looks one character past a number. The space keeps its error on this line.
            document.add(&format!("{path}:{value} "), Some(entry));
            (open, comma) = (&names[..names.len() - 1], ",");
        }
        document.add(&"}".repeat(open.len() + 1), None);
        Ok(document)
    }
}
