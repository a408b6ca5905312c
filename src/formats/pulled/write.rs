//! Writes the file of a namespace. YAML 1.1 and 1.2 read the same texts from it.

use std::collections::BTreeSet;
use std::fmt::Write;

use super::{MARKER, Settings};
use crate::formats::dialect::{self, Dialect};
use crate::formats::keys::Group;
use crate::formats::nested::{self, Style};
use crate::syntax::write::quoted;
use crate::syntax::yaml::is_text;
use crate::wire::{Entry, ValueType};

/// Deeper parts of a key keep their dots.
const LEVELS_MAX: usize = 8;

/// For people, who edit the file: quotes only where necessary, and blocks for several lines.
const READABLE: Style = Style {
    name: |out, name| out.push_str(&line(name)),
    value: |out, (value_type, text), level| {
        out.push_str(&value(value_type, text, level));
        Ok(())
    },
};

pub(crate) fn write(settings: &Settings, entries: &[Entry]) -> String {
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
    let mut tree = String::new();
    if !plain.is_empty() {
        let values = plain.iter().map(|entry| (entry.key.as_str(), (entry.value_type, entry.value.as_str())));
        nested::yaml(&mut tree, Group::root(values, Dialect::Plain, LEVELS_MAX), &READABLE, 1, usize::MAX)
            .expect("this style takes every value");
    }
    section("entries", tree);

    let typed = plain.iter().filter(|entry| match entry.value_type {
        ValueType::Json | ValueType::Yaml => true,
        // YAML 1.1 reads `1e6` as a string, and another notation would be another value.
        ValueType::Number => dialect::doubt(&entry.value).is_some(),
        ValueType::String | ValueType::Boolean => false,
    });
    section("types", typed.map(|it| format!("  {}: {}\n", line(&it.key), it.value_type.as_str())).collect());
    let labels = plain.iter().filter_map(|entry| {
        let lines = entry.labels.iter().flatten().map(|(name, value)| format!("    {}: {}\n", line(name), line(value)));
        Some(String::from_iter(lines)).filter(|it| !it.is_empty()).map(|it| format!("  {}:\n{it}", line(&entry.key)))
    });
    section("labels", labels.collect());
    section("secrets", BTreeSet::from_iter(secrets.iter().map(|entry| &entry.key)).into_iter().map(item).collect());
    out
}

/// A value as it stands after the colon of a key at this level.
pub(crate) fn value(value_type: ValueType, value: &str, level: usize) -> String {
    match value_type {
        ValueType::Number | ValueType::Boolean => value.to_owned(),
        _ => text(value, level),
    }
}

/// Several lines become a block, unless an editor or git could change that block without a visible difference.
fn text(text: &str, level: usize) -> String {
    let body = text.strip_suffix('\n').unwrap_or(text);
    let is_block = text.contains('\n')
        && body.starts_with(|c: char| !c.is_whitespace())
        && !body.ends_with('\n')
        && body.split('\n').all(|line| !line.ends_with(char::is_whitespace))
        && body.chars().all(|c| is_visible(c) || matches!(c, '\n' | '\t'));
    if !is_block {
        return line(text);
    }
    let mut block = if body.len() < text.len() { "|" } else { "|-" }.to_owned();
    for line in body.split('\n') {
        let _ = write!(block, "\n{:indent$}{line}", "", indent = if line.is_empty() { 0 } else { 2 * level + 2 });
    }
    block
}

/// A text on one line, in quotes if necessary.
pub(crate) fn line(text: &str) -> String {
    let is_plain = (is_text(text) || text.starts_with(['/', '_']))
        && !text.ends_with([' ', ':'])
        && !text.contains(": ")
        && text.chars().all(|c| c.is_alphanumeric() || " ._-/:@=+,()?&%$~".contains(c));
    if is_plain {
        return text.to_owned();
    }
    if text.contains(['"', '\\']) && text.chars().all(is_visible) {
        return format!("'{}'", text.replace('\'', "''"));
    }
    let mut written = String::new();
    quoted(
        &mut written,
        text,
        |out, c| if is_visible(c) { out.push(c) } else { _ = write!(out, "\\u{:04x}", u32::from(c)) },
    );
    written
}

fn is_visible(c: char) -> bool {
    !c.is_control()
        && !matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}')
}
