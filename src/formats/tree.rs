//! YAML documents as trees, with aliases and merge keys resolved.
//!
//! An alias shares the node of its anchor. The limits count what a copy would add, so that a walk of the tree takes time
//! in proportion to the text, plus these limits.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use saphyr_parser::{Event, Parser, ScalarStyle, Tag};

use super::{Unreadable, scalar};
use crate::wire::{ValueType, parseable_yaml};

/// Maximum depth: enough for the 256 names of the longest key, and the deepest JSON value.
pub(super) const DEPTH_MAX: usize = 400;
/// Maximum number of nodes that aliases add to a file.
const ALIAS_NODES_MAX: usize = 1_000_000;
/// Maximum size of the keys and values that aliases add to a file.
pub(super) const ALIAS_BYTES_MAX: usize = 16 << 20;

/// A value in a document.
#[derive(Debug)]
pub(super) struct Node {
    pub line: usize,
    /// Like `!json`. Tags of the core schema are like `!!str`.
    pub tag: Option<String>,
    pub kind: Kind,
}

#[derive(Debug)]
pub(super) enum Kind {
    Scalar {
        text: String,
        is_plain: bool,
    },
    List(Vec<Rc<Node>>),
    /// In the order of the file, with duplicates. Merged members come last.
    Map(Vec<Member>),
}

#[derive(Clone, Debug)]
pub(super) struct Member {
    pub name: String,
    pub line: usize,
    pub value: Rc<Node>,
}

/// The size of a node with all aliases expanded.
#[derive(Clone, Copy, Default)]
struct Size {
    nodes: usize,
    bytes: usize,
    depth: usize,
}

/// A list or a mapping that has begun and not ended.
struct Open {
    line: usize,
    tag: Option<String>,
    anchor: usize,
    /// The keys and values of a mapping alternate.
    children: Vec<Rc<Node>>,
    size: Size,
}

/// The root of each document. A document that has only comments is an empty plain scalar.
pub(super) fn documents(text: &str) -> Result<Vec<Rc<Node>>, Unreadable> {
    let text = parseable_yaml(text).map_err(|error| refuse(error.line, error.what))?;
    let (mut documents, mut open) = (Vec::new(), Vec::<Open>::new());
    let (mut anchors, mut added) = (BTreeMap::<usize, (Rc<Node>, Size)>::new(), Size::default());
    for (event, span) in Parser::new_from_str(&text).map_while(Result::ok) {
        let line = span.start.line().max(1);
        let (node, size, anchor) = match event {
            Event::Scalar(text, style, anchor, tag) => {
                let tag = tag.as_deref().map(tag_name);
                let size = Size { nodes: 1, bytes: text.len() + tag.as_ref().map_or(0, String::len), depth: 0 };
                let kind = Kind::Scalar { text: text.into_owned(), is_plain: style == ScalarStyle::Plain };
                (Rc::new(Node { line, tag, kind }), size, anchor)
            }
            Event::Alias(anchor) => {
                let (node, size) =
                    anchors.get(&anchor).ok_or_else(|| refuse(line, "an alias refers to a node that contains it"))?;
                added.include(*size);
                if added.nodes > ALIAS_NODES_MAX {
                    return Err(refuse(line, format!("aliases add more than {ALIAS_NODES_MAX} nodes")));
                }
                if added.bytes > ALIAS_BYTES_MAX {
                    return Err(refuse(line, format!("aliases add more than {} MiB", ALIAS_BYTES_MAX >> 20)));
                }
                (node.clone(), *size, 0)
            }
            Event::SequenceStart(anchor, tag) | Event::MappingStart(anchor, tag) => {
                let tag = tag.as_deref().map(tag_name);
                let size = Size { nodes: 1, bytes: tag.as_ref().map_or(0, String::len), depth: 1 };
                open.push(Open { line, tag, anchor, children: Vec::new(), size });
                continue;
            }
            Event::SequenceEnd | Event::MappingEnd => {
                let Open { line, tag, anchor, children, size } = open.pop().expect("the parser balances its events");
                let kind = if event == Event::SequenceEnd { Kind::List(children) } else { mapping(&children)? };
                (Rc::new(Node { line, tag, kind }), size, anchor)
            }
            _ => continue,
        };
        if open.len() + size.depth > DEPTH_MAX {
            return Err(refuse(line, format!("more than {DEPTH_MAX} levels deep")));
        }
        if anchor != 0 {
            anchors.insert(anchor, (node.clone(), size));
        }
        match open.last_mut() {
            Some(parent) => {
                parent.size.include(size);
                parent.children.push(node);
            }
            None => documents.push(node),
        }
    }
    Ok(documents)
}

impl Size {
    fn include(&mut self, child: Size) {
        self.nodes += child.nodes;
        self.bytes += child.bytes;
        self.depth = self.depth.max(child.depth + 1);
    }
}

pub(super) fn refuse(line: usize, why: impl std::fmt::Display) -> Unreadable {
    Unreadable::new(format!("line {line}: {why}"))
}

fn tag_name(tag: &Tag) -> String {
    let name = format!("{}{}", tag.handle, tag.suffix);
    name.strip_prefix("tag:yaml.org,2002:").map(|core| format!("!!{core}")).unwrap_or(name)
}

/// Pairs keys and values. A merged member (`<<`) replaces neither an own member nor one that was merged before.
fn mapping(children: &[Rc<Node>]) -> Result<Kind, Unreadable> {
    let (mut members, mut merged) = (Vec::new(), Vec::new());
    for [key, value] in children.as_chunks().0 {
        let Kind::Scalar { text, is_plain } = &key.kind else {
            return Err(refuse(key.line, "a key must be a string"));
        };
        let is_merge = key.tag.as_ref().map_or(*is_plain && text == "<<", |tag| tag == "!!merge");
        match &value.kind {
            Kind::List(items) if is_merge => merged.extend(items.iter().map(|item| (key.line, item))),
            _ if is_merge => merged.push((key.line, value)),
            _ => members.push(Member { name: text.clone(), line: key.line, value: value.clone() }),
        }
    }
    if merged.is_empty() {
        return Ok(Kind::Map(members));
    }
    let mut names: BTreeSet<String> = members.iter().map(|member| member.name.clone()).collect();
    for (line, node) in merged {
        let Kind::Map(others) = &node.kind else { return Err(refuse(line, "<< requires a mapping")) };
        members.extend(others.iter().filter(|other| !names.contains(&other.name)).cloned());
        names.extend(others.iter().map(|other| other.name.clone()));
    }
    Ok(Kind::Map(members))
}

impl Node {
    /// The type and value of an entry for this node: a scalar by YAML 1.2, a list or a mapping as compact JSON.
    pub fn value(&self) -> Result<(ValueType, String), String> {
        if let Kind::Scalar { text, is_plain } = &self.kind {
            return scalar::value(text, *is_plain, self.tag.as_deref());
        }
        let mut json = String::new();
        self.write_json(&mut json)?;
        Ok((ValueType::Json, json))
    }

    fn write_json(&self, json: &mut String) -> Result<(), String> {
        let quoted = |text: &str| serde_json::to_string(text).expect("a string is JSON");
        match (&self.kind, self.tag.as_deref()) {
            (Kind::Scalar { .. }, _) => match self.value()? {
                (ValueType::String, text) => json.push_str(&quoted(&text)),
                (_, text) => json.push_str(&text),
            },
            (Kind::List(items), None | Some("!" | "!!seq")) => {
                json.push('[');
                for (n, item) in items.iter().enumerate() {
                    json.push_str(if n > 0 { "," } else { "" });
                    item.write_json(json)?;
                }
                json.push(']');
            }
            (Kind::Map(members), None | Some("!" | "!!map")) => {
                json.push('{');
                for (n, member) in members.iter().enumerate() {
                    json.extend([if n > 0 { "," } else { "" }, &quoted(&member.name), ":"]);
                    member.value.write_json(json)?;
                }
                json.push('}');
            }
            (_, Some(tag)) => return Err(format!("unsupported tag {tag:?}")),
        }
        Ok(())
    }
}
