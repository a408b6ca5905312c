//! JSON as a tree, and as members with their original text.

use std::collections::BTreeMap;
use std::rc::Rc;

pub use confman_core::syntax::json::count_nodes;
use confman_core::syntax::json::{Scanner, end_of_string};
use confman_core::syntax::size::check_nodes;
use confman_core::syntax::tree::{Kind, Member, Node};
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use super::dialect::DEPTH_MAX;
use super::problems::refuse;
use super::{Lines, Unreadable};

/// The members of an object, in order, with their original text.
pub(super) struct Members<'a>(pub Vec<(String, &'a RawValue)>);

impl<'de: 'a, 'a> Deserialize<'de> for Members<'a> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Members<'a>, D::Error> {
        struct All;
        impl<'de> Visitor<'de> for All {
            type Value = Vec<(String, &'de RawValue)>;

            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("a JSON object")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
                let mut members = Vec::new();
                while let Some(member) = map.next_entry()? {
                    members.push(member);
                }
                // A file can have a million small objects.
                members.shrink_to_fit();
                Ok(members)
            }
        }
        from.deserialize_map(All).map(Members)
    }
}

impl<'a> Members<'a> {
    pub fn get(&self, name: &str) -> Option<&'a RawValue> {
        self.0.iter().rfind(|(known, _)| known == name).map(|(_, value)| *value)
    }

    /// Whether it has all required members, and otherwise only optional ones.
    pub fn has_shape(&self, required: &[&str], optional: &[&str]) -> bool {
        let is_known = |name: &str| required.contains(&name) || optional.contains(&name);
        self.has(required) && self.0.iter().all(|(name, _)| is_known(name))
    }

    pub fn has(&self, names: &[&str]) -> bool {
        names.iter().all(|name| self.get(name).is_some())
    }

    /// A member that is a string.
    pub fn text(&self, name: &str) -> Option<String> {
        serde_json::from_str(self.get(name)?.get()).ok()
    }
}

/// Parses a document of a known type.
pub(super) fn document<'a, T: Deserialize<'a>>(text: &'a str) -> Result<T, Unreadable> {
    serde_json::from_str(text).map_err(|error| Unreadable::new(format!("invalid JSON: {error}")))
}

/// A JSON text. A string is a quoted scalar, and other scalars are plain.
pub struct Tree<'a> {
    pub root: Rc<Node>,
    /// The original text of each list and object.
    pub texts: BTreeMap<*const Node, &'a str>,
}

/// Parses strict JSON.
pub fn tree(text: &str) -> Result<Tree<'_>, Unreadable> {
    let whole: &RawValue = document(text)?;
    check_nodes(text, count_nodes(text.as_bytes())).map_err(Unreadable::too_large)?;
    let mut builder = Builder { json: Scanner(whole.get()), lines: Lines::of(text), texts: BTreeMap::new() };
    Ok(Tree { root: builder.node(0)?, texts: builder.texts })
}

struct Builder<'a> {
    json: Scanner<'a>,
    lines: Lines<'a>,
    texts: BTreeMap<*const Node, &'a str>,
}

impl Builder<'_> {
    fn node(&mut self, depth: usize) -> Result<Rc<Node>, Unreadable> {
        let start = self.json.next_text();
        let line = self.lines.number(start);
        if depth > DEPTH_MAX {
            return Err(refuse(line, format!("more than {DEPTH_MAX} levels deep")));
        }
        let kind = if self.json.take('{') {
            let mut members = Vec::with_capacity(1);
            while !self.json.take('}') {
                let line = self.lines.number(self.json.0);
                members.push(Member {
                    name: self.scalar(line)?.0,
                    is_plain: false,
                    line,
                    value: self.node(depth + 1)?,
                });
            }
            Kind::Map(members)
        } else if self.json.take('[') {
            let mut items = Vec::new();
            while !self.json.take(']') {
                items.push(self.node(depth + 1)?);
            }
            Kind::List(items)
        } else {
            let (text, is_plain) = self.scalar(line)?;
            Kind::Scalar { text, is_plain }
        };
        let node = Rc::new(Node { line, tag: None, kind });
        if start.starts_with(['{', '[']) {
            self.texts.insert(Rc::as_ptr(&node), &start[..start.len() - self.json.0.len()]);
        }
        Ok(node)
    }

    fn scalar(&mut self, line: usize) -> Result<(String, bool), Unreadable> {
        let invalid = || refuse(line, r"invalid JSON: a \u escape is half of a surrogate pair");
        self.json.scalar().map(|(text, is_plain)| (text.into_owned(), is_plain)).ok_or_else(invalid)
    }
}

/// Valid JSON without the white space between its tokens. Numbers and strings keep their notation.
pub(super) fn compact(text: &str) -> String {
    let (mut compact, mut rest) = (String::with_capacity(text.len()), text);
    while let Some(first) = rest.chars().next() {
        let (token, after) = rest.split_at(if first == '"' { end_of_string(rest) } else { first.len_utf8() });
        if !first.is_ascii_whitespace() {
            compact += token;
        }
        rest = after;
    }
    compact
}

/// Removes comments and trailing commas, which .NET accepts in its settings. Line numbers do not change.
pub(super) fn strict(text: &str) -> String {
    let (mut strict, mut rest, mut comma) = (String::with_capacity(text.len()), text, None);
    while let Some(first) = rest.chars().next() {
        let comment = if rest.starts_with("//") {
            Some(rest.find('\n').unwrap_or(rest.len()))
        } else if let Some(inside) = rest.strip_prefix("/*") {
            // The JSON parser reports a comment without an end.
            let Some(end) = inside.find("*/") else { return strict + rest };
            Some(end + 4)
        } else {
            None
        };
        let length = match (comment, first) {
            (Some(length), _) => length,
            (None, '"') => end_of_string(rest),
            (None, _) => first.len_utf8(),
        };
        let (token, after) = rest.split_at(length);
        rest = after;
        if comment.is_some() {
            if strict.ends_with(|c: char| c.is_alphanumeric() || "+-.".contains(c)) && token.starts_with("/*") {
                strict.push(' ');
            }
            strict.extend(token.matches('\n'));
            continue;
        }
        if let (']' | '}', Some(at)) = (first, comma) {
            // Only white space follows the comma, and it is moved once.
            strict.remove(at);
        }
        match first {
            ',' => comma = Some(strict.len()),
            c if c.is_whitespace() => {}
            _ => comma = None,
        }
        strict.push_str(token);
    }
    strict
}
