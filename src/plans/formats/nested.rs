//! Writes entries as a nested YAML, JSON or TOML document. Numbers are copied as text, so they keep their digits.

use std::collections::BTreeMap;

use confman_core::syntax::json::quoted;
use confman_core::syntax::write::{self, NAME_BYTES_MAX};
use confman_core::wire::ValueType;

use super::keys::{Group, Nested, Step, Value, is_list};

/// How a YAML document spells names and values.
pub struct Style {
    pub(super) name: fn(&mut String, &str),
    /// Also gets the level of the name. The error says what YAML cannot express.
    pub(super) value: fn(&mut String, Value<'_>, usize) -> Result<(), &'static str>,
}

impl Style {
    /// As in a flat file: each value is on one line, and all text is in double quotes.
    pub const QUOTED: Style = Style {
        name: write::name,
        value: |text, (value_type, value), _| write::value(text, value, value_type.is_json()),
    };
}

/// Appends the lines of a group at this level. Indentation can make them much longer than the entries, so it stops once
/// the text has more than `bytes_max`.
pub fn yaml(
    text: &mut String,
    group: Group<'_>,
    style: &Style,
    level: usize,
    bytes_max: usize,
) -> Result<(), &'static str> {
    let indent = "  ".repeat(level);
    if group.is_empty() {
        text.extend([&indent, "{}\n"]);
    }
    let members = group.members();
    let is_list = is_list(&members);
    for (name, is_index, nested) in named(members) {
        if text.len() > bytes_max {
            break;
        }
        text.push_str(&indent);
        let start = text.len();
        match (is_list, is_index) {
            (true, _) => text.push('-'),
            // Without quotes it is a number, which Spring puts into brackets again.
            (_, true) => text.push_str(&name),
            _ => (style.name)(text, &name),
        }
        if text.len() - start > NAME_BYTES_MAX {
            text.insert_str(start, "? ");
            text.extend(["\n", &indent]);
        }
        text.push_str(if is_list { "" } else { ":" });
        match nested {
            Nested::Value(value) => {
                text.push(' ');
                (style.value)(text, value, level)?;
                text.push('\n');
            }
            Nested::Group(group) => {
                text.push('\n');
                yaml(text, group, style, level + 1, bytes_max)?;
            }
        }
    }
    Ok(())
}

/// Appends a group as JSON: indented from this level on, or compact. It stops like [`yaml`].
pub fn json(text: &mut String, group: Group<'_>, level: Option<usize>, bytes_max: usize) {
    let (level, members) = (level.filter(|_| !group.is_empty()), group.members());
    let (is_list, inner) = (is_list(&members), level.map(|level| level + 1));
    let line = |level: Option<usize>| level.map(|level| format!("\n{}", "  ".repeat(level)));
    text.push(if is_list { '[' } else { '{' });
    for (n, (name, _, nested)) in named(members).enumerate() {
        if text.len() > bytes_max {
            break;
        }
        text.push_str(if n > 0 { "," } else { "" });
        text.extend(line(inner));
        if !is_list {
            text.extend([quoted(&name).as_str(), level.map_or(":", |_| ": ")]);
        }
        match nested {
            Nested::Value((value_type, value)) => text.push_str(&value_type.as_json(value)),
            Nested::Group(group) => json(text, group, inner, bytes_max),
        }
    }
    text.extend(line(level));
    text.push(if is_list { ']' } else { '}' });
}

/// Appends a group as the table with this header, and the tables below it. It takes the values of
/// [`spelling::value`](super::spelling::value).
pub(super) fn toml(text: &mut String, group: Group<'_>, header: &str) -> Result<(), &'static str> {
    let (mut tables, mut needs_header) = (Vec::new(), !header.is_empty());
    for (name, _, nested) in named(group.members()) {
        let name = super::toml::name(&name);
        match nested {
            Nested::Group(group) => {
                tables.push((if header.is_empty() { name } else { format!("{header}.{name}") }, group))
            }
            Nested::Value(value) => {
                if std::mem::take(&mut needs_header) {
                    text.extend([if text.is_empty() { "[" } else { "\n[" }, header, "]\n"]);
                }
                text.extend([&name, " = "]);
                match value {
                    (ValueType::Yaml, spelled) => text.push_str(spelled),
                    value => super::toml::value(text, value)?,
                }
                text.push('\n');
            }
        }
    }
    tables.into_iter().try_for_each(|(header, group)| toml(text, group, &header))
}

/// Each member with its name, and whether that is a bare index. An index keeps its brackets if its digits are a name too.
fn named<'a>(members: BTreeMap<Step<'a>, Nested<'a>>) -> impl Iterator<Item = (String, bool, Nested<'a>)> {
    let name = |step: &Step<'_>| match step {
        Step::Name(name) => ((*name).to_owned(), false),
        Step::Index(index) if members.contains_key(&Step::Name(&index.to_string())) => (format!("[{index}]"), false),
        Step::Index(index) => (index.to_string(), true),
    };
    let names = Vec::from_iter(members.keys().map(name));
    names.into_iter().zip(members.into_values()).map(|((name, is_index), nested)| (name, is_index, nested))
}
