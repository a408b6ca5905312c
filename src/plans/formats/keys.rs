//! How the names of a nested document become a key, and how a key becomes names again.
//!
//! A [`Group`] splits a key only where the reader of its dialect joins the parts to the same key. In the plain dialect
//! that reader is `document.rs`, and in Spring's it is [`flatten`].

use std::collections::BTreeMap;

use confman_core::syntax::tree::{Kind, Node};
use confman_core::syntax::yaml::keyword;
use confman_core::wire::ValueType;

use super::Dialect;

/// Visits a node and all below it as Spring does, each with its key and depth. A scalar has a value, and so has an empty
/// list: the empty string. Only a null has the type `json`.
pub fn flatten<E>(
    key: &str,
    node: &Node,
    depth: usize,
    visit: &mut impl FnMut(&str, usize, Option<(ValueType, String)>) -> Result<(), E>,
) -> Result<(), E> {
    flatten_at(&mut key.to_owned(), node, depth, visit)
}

/// All levels share one key, because a name can have a megabyte.
fn flatten_at<E>(
    key: &mut String,
    node: &Node,
    depth: usize,
    visit: &mut impl FnMut(&str, usize, Option<(ValueType, String)>) -> Result<(), E>,
) -> Result<(), E> {
    let length = key.len();
    match &node.kind {
        Kind::Scalar { text, is_plain: true } if node.tag.is_none() && keyword(text) == Some("null") => {
            visit(key, depth, Some((ValueType::Json, "null".to_owned())))?;
        }
        Kind::Scalar { .. } => visit(key, depth, Dialect::Spring.value(node).ok())?,
        Kind::List(items) => {
            visit(key, depth, items.is_empty().then(Default::default))?;
            for (n, item) in items.iter().enumerate() {
                key.extend(["[", &n.to_string(), "]"]);
                flatten_at(key, item, depth + 1, visit)?;
                key.truncate(length);
            }
        }
        Kind::Map(members) => {
            visit(key, depth, None)?;
            for member in members {
                let separator = if length == 0 || member.name.starts_with('[') { "" } else { "." };
                key.extend([separator, &member.name]);
                flatten_at(key, &member.value, depth + 1, visit)?;
                key.truncate(length);
            }
        }
    }
    Ok(())
}

/// A part of a key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step<'a> {
    Index(usize),
    Name(&'a str),
}

/// The type and the text of a value.
pub(super) type Value<'a> = (ValueType, &'a str);

pub(super) enum Nested<'a> {
    Value(Value<'a>),
    Group(Group<'a>),
}

/// The entries of one mapping or list of a document.
pub struct Group<'a> {
    /// By the rest of their keys, which are distinct.
    entries: Vec<(&'a str, Value<'a>)>,
    /// Those whose keys are already divided.
    divided: Vec<(&'a [&'a str], Value<'a>)>,
    dialect: Dialect,
    is_root: bool,
    /// The number of levels from this one on. Deeper parts of a key stay together.
    levels: usize,
}

impl<'a> Group<'a> {
    /// The mapping at the root of a document with at most this many levels. The keys are distinct.
    pub fn root(entries: impl Iterator<Item = (&'a str, Value<'a>)>, dialect: Dialect, levels: usize) -> Group<'a> {
        Group { entries: entries.collect(), divided: Vec::new(), dialect, is_root: true, levels }
    }

    /// The mapping of entries with these names. No list of names is empty, or the start of another one.
    pub(super) fn divided(divided: Vec<(&'a [&'a str], Value<'a>)>) -> Group<'a> {
        Group { divided, ..Group::root(std::iter::empty(), Dialect::Plain, usize::MAX) }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty() && self.divided.is_empty()
    }

    /// Keys with the same first part share a group, unless that part is a key too: beside `a`, `a.b` is one name.
    pub(super) fn members(self) -> BTreeMap<Step<'a>, Nested<'a>> {
        let Group { entries, divided, dialect, is_root, levels } = self;
        let (mut members, mut deeper) = (BTreeMap::new(), Vec::new());
        let new = || Nested::Group(Group { is_root: false, ..Group::root(std::iter::empty(), dialect, levels - 1) });
        for (names, value) in divided {
            if let [name] = names {
                members.insert(Step::Name(name), Nested::Value(value));
            } else if let Nested::Group(group) = members.entry(Step::Name(names[0])).or_insert_with(new) {
                group.divided.push((&names[1..], value));
            }
        }
        for (key, value) in entries {
            let split = match dialect {
                Dialect::Plain => split_plain(key),
                // The root is a mapping, and a key of another form than `a.b[0][c.d]` is one name.
                Dialect::Spring if is_root && (key.starts_with('[') || !is_path(key)) => None,
                Dialect::Spring => split_spring(key),
            };
            match split {
                Some((step, "")) => _ = members.insert(step, Nested::Value(value)),
                Some((step, rest)) if levels > 1 => deeper.push((key, step, rest, value)),
                _ => _ = members.insert(Step::Name(key), Nested::Value(value)),
            }
        }
        for (key, step, rest, value) in deeper {
            match members.entry(step).or_insert_with(new) {
                Nested::Group(group) => group.entries.push((rest, value)),
                Nested::Value(_) => _ = members.insert(Step::Name(key), Nested::Value(value)),
            }
        }
        members
    }
}

/// Whether members are the items of a list. Indexes with gaps, like `m[404]`, are the keys of a mapping.
pub(super) fn is_list(members: &BTreeMap<Step<'_>, Nested<'_>>) -> bool {
    !members.is_empty() && members.keys().enumerate().all(|(n, step)| *step == Step::Index(n))
}

/// The first step of a key, and the rest. Brackets are a part of a name.
fn split_plain(key: &str) -> Option<(Step<'_>, &str)> {
    let (first, rest) = key.split_once('.').filter(|(first, rest)| !first.is_empty() && !rest.is_empty())?;
    Some((Step::Name(first), rest))
}

/// The first step of a key, and the rest. A name in brackets keeps them, and may have dots.
fn split_spring(key: &str) -> Option<(Step<'_>, &str)> {
    let end = if key.starts_with('[') { key.find(']')? + 1 } else { key.find(['.', '[']).unwrap_or(key.len()) };
    if end == 0 {
        return None;
    }
    let (first, after) = key.split_at(end);
    let rest = match after.strip_prefix('.') {
        Some(rest) => Some(rest).filter(|rest| !rest.is_empty() && !rest.starts_with('['))?,
        None => Some(after).filter(|after| after.is_empty() || after.starts_with('['))?,
    };
    let digits = first.strip_prefix('[').and_then(|first| first.strip_suffix(']'));
    let index = digits.and_then(|digits| digits.parse::<usize>().ok().filter(|index| index.to_string() == digits));
    Some((index.map_or(Step::Name(first), Step::Index), rest))
}

fn is_path(mut key: &str) -> bool {
    while let Some((_, rest)) = split_spring(key) {
        key = rest;
    }
    key.is_empty()
}
