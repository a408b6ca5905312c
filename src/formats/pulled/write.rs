//! Writes the file of a namespace. YAML 1.1 and 1.2 read the same texts from it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use super::{MARKER, Settings};
use crate::formats::scalar;
use crate::wire::{Entry, ValueType};

/// Deeper parts of a key keep their dots.
const LEVELS_MAX: usize = 8;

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
    nest(&mut tree, &Vec::from_iter(plain.iter().map(|entry| (entry.key.as_str(), *entry))), 1);
    section("entries", tree);

    let typed = plain.iter().filter(|entry| match entry.value_type {
        ValueType::Json | ValueType::Yaml => true,
        // YAML 1.1 reads `1e6` as a string, and another notation would be another value.
        ValueType::Number => scalar::doubt(&entry.value).is_some(),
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

/// Writes entries by the rest of their keys. Keys with the same first part share a mapping, unless that part is a key too.
fn nest(out: &mut String, entries: &[(&str, &Entry)], level: usize) {
    let keys = BTreeSet::from_iter(entries.iter().map(|(key, _)| *key));
    let mut members = BTreeMap::<&str, Vec<(&str, &Entry)>>::new();
    for (key, entry) in entries {
        let split = key.split_once('.').filter(|(first, rest)| {
            level < LEVELS_MAX && !first.is_empty() && !rest.is_empty() && !keys.contains(first)
        });
        let (name, rest) = split.unwrap_or((key, ""));
        members.entry(name).or_default().push((rest, entry));
    }
    for (name, below) in members {
        let _ = write!(out, "{:indent$}{}:", "", line(name), indent = 2 * level);
        if let [("", entry)] = below[..] {
            let _ = writeln!(out, " {}", value(entry.value_type, &entry.value, level));
        } else {
            out.push('\n');
            nest(out, &below, level + 1);
        }
    }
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
    const WORDS: [&str; 9] = ["true", "false", "null", "yes", "no", "on", "off", "y", "n"];
    let is_plain = text.starts_with(|c: char| c.is_alphabetic() || matches!(c, '/' | '_'))
        && !text.ends_with([' ', ':'])
        && !text.contains(": ")
        && text.chars().all(|c| c.is_alphanumeric() || " ._-/:@=+,()?&%$~".contains(c))
        && !WORDS.iter().any(|word| text.eq_ignore_ascii_case(word));
    if is_plain {
        return text.to_owned();
    }
    if text.contains(['"', '\\']) && text.chars().all(is_visible) {
        return format!("'{}'", text.replace('\'', "''"));
    }
    let mut quoted = String::from('"');
    for c in text.chars() {
        match c {
            '"' | '\\' => quoted.extend(['\\', c]),
            '\n' => quoted += r"\n",
            '\r' => quoted += r"\r",
            '\t' => quoted += r"\t",
            c if is_visible(c) => quoted.push(c),
            c => _ = write!(quoted, "\\u{:04x}", u32::from(c)),
        }
    }
    quoted + "\""
}

fn is_visible(c: char) -> bool {
    !c.is_control()
        && !matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}')
}
