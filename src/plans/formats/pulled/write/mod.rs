//! Writes the file of a namespace. YAML 1.1 and 1.2 read the same texts from it.

mod documents;
mod scalars;

use std::collections::BTreeSet;

use confman_core::base::limits::VALUE_BYTES_MAX;
use confman_core::syntax::yaml::parseable_yaml;
use confman_core::wire::{Entry, ValueType};

pub use self::scalars::line;
use self::scalars::{literal, text};
use super::{MARKER, Settings};
use crate::formats::dialect::{self, Dialect};
use crate::formats::keys::Group;
use crate::formats::nested::{self, Style};

/// Deeper parts of a key keep their dots.
const LEVELS_MAX: usize = 8;

/// For people, who review and edit the file: quotes only where necessary, and a line for each item.
const READABLE: Style = Style {
    value: |out, (value_type, value), level| {
        let written = match value_type {
            ValueType::Number | ValueType::Boolean => value.to_owned(),
            ValueType::Json | ValueType::Yaml => documents::write(value, level).unwrap_or_else(|| text(value, level)),
            ValueType::String => text(value, level),
        };
        if written.starts_with('\n') {
            out.truncate(out.trim_end_matches(' ').len());
        }
        out.push_str(&written);
        Ok(())
    },
    ..COMPACT
};

/// The style of a file whose values would exceed the item limit of a document.
const COMPACT: Style = Style {
    name: |out, name| out.push_str(&line(name)),
    value: |out, (value_type, text), level| {
        out.push_str(&value(value_type, text, level));
        Ok(())
    },
};

pub fn write(settings: &Settings, entries: &[Entry]) -> String {
    let mut out = format!("confman: {MARKER}\n");
    if !settings.description.is_empty() {
        out += &format!("description: {}\n", text(&settings.description, 0));
    }
    let mut section = |name: &str, lines: String| {
        if !lines.is_empty() {
            out += &format!("{name}:\n{lines}");
        } else if name == "entries" {
            out += "entries: {}\n";
        }
    };
    let item = |name: &String| format!("  - {}\n", line(name));
    section("parents", settings.parents.iter().map(item).collect());

    let (secrets, mut plain): (Vec<_>, Vec<_>) = entries.iter().partition(|entry| entry.secret);
    plain.sort_by_key(|entry| &entry.key);
    let readable = tree(&plain, &READABLE);
    let is_too_dense = readable.len() > VALUE_BYTES_MAX && parseable_yaml(&readable).is_err();
    section("entries", if is_too_dense { tree(&plain, &COMPACT) } else { readable });

    let typed = plain.iter().filter(|entry| match entry.value_type {
        ValueType::Json | ValueType::Yaml => true,
        // YAML 1.1 reads `1e6` as a string, and another notation would be another value.
        ValueType::Number => dialect::ambiguity(&entry.value).is_some(),
        ValueType::String | ValueType::Boolean => false,
    });
    section("types", typed.map(|it| format!("  {}: {}\n", line(&it.key), it.value_type.as_str())).collect());
    let labels = plain.iter().filter_map(|entry| {
        let lines = entry.labels.iter().flatten().map(|(name, value)| format!("    {}: {}\n", line(name), line(value)));
        Some(String::from_iter(lines)).filter(|it| !it.is_empty()).map(|it| format!("  {}:\n{it}", line(&entry.key)))
    });
    section("labels", labels.collect());
    section("secrets", BTreeSet::from_iter(secrets.iter().map(|entry| &entry.key)).into_iter().map(item).collect());
    // Editors remove empty lines from the end of a file.
    if out.ends_with("\n\n") {
        out += "# The empty lines above are part of the value.\n";
    }
    out
}

/// The lines of the section `entries`.
fn tree(entries: &[&Entry], style: &Style) -> String {
    let mut lines = String::new();
    if !entries.is_empty() {
        let values = entries.iter().map(|entry| (entry.key.as_str(), (entry.value_type, entry.value.as_str())));
        nested::yaml(&mut lines, Group::root(values, Dialect::Plain, LEVELS_MAX), style, 1, usize::MAX)
            .expect("these styles take every value");
    }
    lines
}

/// A value as it stands after the colon of a key at this level, with no more lines than it has.
pub fn value(value_type: ValueType, value: &str, level: usize) -> String {
    match value_type {
        ValueType::Number | ValueType::Boolean => value.to_owned(),
        _ => literal(value, level).unwrap_or_else(|| line(value)),
    }
}
