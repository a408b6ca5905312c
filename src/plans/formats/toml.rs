//! TOML as a tree, and how it spells names and values. Dates, times, `inf` and `nan` are strings with a tag.

use std::collections::BTreeSet;
use std::rc::Rc;

use confman_core::syntax::json::quoted;
use confman_core::syntax::tree::{Kind, Member, Node};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::dialect::DEPTH_MAX;
use super::keys::Value;
use super::problems::refuse;
use super::{Lines, Unreadable, json, toml_size};

pub fn tree(text: &str) -> Result<Rc<Node>, Unreadable> {
    toml_size::check(text)?;
    let lines = Lines::of(text);
    let table = DeTable::parse(text).map_err(|error| {
        let why = error.message().replace(char::is_control, " ");
        refuse(lines.at(error.span().map_or(0, |span| span.start)), format!("invalid TOML: {why}"))
    })?;
    Ok(Rc::new(Node { line: 1, tag: None, kind: mapping(table.get_ref(), &lines, 0)? }))
}

fn mapping(table: &DeTable<'_>, lines: &Lines<'_>, depth: usize) -> Result<Kind, Unreadable> {
    let mut pairs: Vec<_> = table.iter().collect();
    pairs.sort_by_key(|(name, _)| name.span().start);
    let mut members = Vec::with_capacity(pairs.len());
    for (name, value) in pairs {
        let (line, value) = (lines.at(name.span().start), node(value, lines, depth + 1)?);
        members.push(Member { name: name.get_ref().to_string(), is_plain: false, line, value });
    }
    Ok(Kind::Map(members))
}

fn node(value: &Spanned<DeValue<'_>>, lines: &Lines<'_>, depth: usize) -> Result<Rc<Node>, Unreadable> {
    let line = lines.at(value.span().start);
    if depth > DEPTH_MAX {
        return Err(refuse(line, format!("more than {DEPTH_MAX} levels deep")));
    }
    let plain = |text: String| (None, Kind::Scalar { text, is_plain: true });
    let retyped = || (Some("!!str".to_owned()), Kind::Scalar { text: lines.text[value.span()].into(), is_plain: true });
    let (tag, kind) = match value.get_ref() {
        DeValue::String(text) => (None, Kind::Scalar { text: text.to_string(), is_plain: false }),
        DeValue::Integer(integer) => {
            let number = i128::from_str_radix(integer.as_str(), integer.radix());
            plain(number.map_err(|_| refuse(line, "invalid TOML: invalid integer"))?.to_string())
        }
        DeValue::Float(float) if float.as_str().parse().is_ok_and(f64::is_finite) => plain(float.as_str().to_owned()),
        DeValue::Float(_) | DeValue::Datetime(_) => retyped(),
        DeValue::Boolean(boolean) => plain(boolean.to_string()),
        DeValue::Array(items) => {
            (None, Kind::List(items.iter().map(|item| node(item, lines, depth + 1)).collect::<Result<_, _>>()?))
        }
        DeValue::Table(table) => (None, mapping(table, lines, depth)?),
    };
    Ok(Rc::new(Node { line, tag, kind }))
}

pub(super) fn name(name: &str) -> String {
    let is_bare = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte));
    if is_bare { name.to_owned() } else { string(name) }
}

/// The escapes of JSON are those of TOML 1.0, which requires one more.
fn string(text: &str) -> String {
    quoted(text).replace('\x7f', r"\u007f")
}

/// Appends a value on one line. The error says what TOML cannot express.
pub fn value(text: &mut String, (value_type, value): Value<'_>) -> Result<(), &'static str> {
    inline(text, &json::tree(&value_type.as_json(value)).map_err(|_| "is not JSON")?.root)
}

fn inline(text: &mut String, node: &Node) -> Result<(), &'static str> {
    match &node.kind {
        Kind::Scalar { text: value, is_plain: false } => text.push_str(&string(value)),
        Kind::Scalar { text: word, .. } if word == "null" => return Err("has a null, which TOML lacks"),
        Kind::Scalar { text: word, .. } if !word.contains(['.', 'e', 'E']) && word.parse::<i64>().is_err() => {
            return Err("has an integer of more than 64 bits, which TOML lacks");
        }
        Kind::Scalar { text: word, .. } => text.push_str(word),
        Kind::List(items) => {
            text.push('[');
            for (n, item) in items.iter().enumerate() {
                text.push_str(if n > 0 { ", " } else { "" });
                inline(text, item)?;
            }
            text.push(']');
        }
        Kind::Map(members) => {
            if BTreeSet::from_iter(members.iter().map(|it| &it.name)).len() < members.len() {
                return Err("has an object with two members of one name");
            }
            text.push('{');
            for (n, member) in members.iter().enumerate() {
                text.extend([if n > 0 { ", " } else { "" }, &name(&member.name), " = "]);
                inline(text, &member.value)?;
            }
            text.push('}');
        }
    }
    Ok(())
}
