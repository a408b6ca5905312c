//! The tree of a document, and its builder for YAML, which resolves aliases and merge keys.
//!
//! An alias shares the node of its anchor. The limits count what a copy would add, so that a walk of the tree takes time
//! in proportion to the text, plus these limits.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use saphyr_parser::{Event, Parser, ScalarStyle, Tag};

use super::yaml::{ParseError, parseable};

/// Maximum number of nodes that aliases add.
const ADDED_NODES_MAX: usize = 1_000_000;

/// Why a text has no tree.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("line {0}: {1}")]
    Invalid(usize, String),
    /// Aliases or merge keys add too much.
    #[error("line {0}: {1}")]
    TooLarge(usize, String),
    /// The text itself has too many nodes.
    #[error("{0}")]
    TooDense(String),
}

/// A value in a document.
#[derive(Debug)]
pub struct Node {
    pub line: usize,
    /// Like `!json`. Tags of the core schema are like `!!str`.
    pub tag: Option<String>,
    pub kind: Kind,
}

#[derive(Debug)]
pub enum Kind {
    Scalar {
        text: String,
        is_plain: bool,
    },
    List(Vec<Rc<Node>>),
    /// In the order of the file, with duplicates. Merged members come last.
    Map(Vec<Member>),
}

#[derive(Clone, Debug)]
pub struct Member {
    pub name: String,
    /// Whether YAML derives the type of the name from its text, because it has neither quotes nor the tag of a string.
    #[cfg(feature = "node")]
    pub is_plain: bool,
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

/// What differs between the readers of YAML.
pub struct Rules {
    pub depth_max: usize,
    /// Maximum size of the keys and values that aliases add.
    pub added_bytes_max: usize,
    /// The name of a member, from its key and the text of that.
    pub name: fn(&Node, &str) -> String,
}

/// Builds the trees of YAML texts. The limits apply to all its texts together.
pub struct Builder {
    rules: Rules,
    aliased: Size,
    /// A merge copies members even if a later one drops them, and even without an alias.
    merged: Size,
}

impl Builder {
    pub fn new(rules: Rules) -> Builder {
        Builder { rules, aliased: Size::default(), merged: Size::default() }
    }

    /// The root of each document. A document that has only comments is an empty plain scalar.
    pub fn documents(&mut self, text: &str) -> Result<Vec<Rc<Node>>, Error> {
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        let text = parseable(text).map_err(|refusal| match refusal {
            ParseError::Invalid(error) => Error::Invalid(error.line, error.what),
            ParseError::TooDense(what) => Error::TooDense(what),
        })?;
        let (mut documents, mut open) = (Vec::new(), Vec::<Open>::new());
        let mut anchors = BTreeMap::<usize, (Rc<Node>, Size)>::new();
        for (event, span) in Parser::new_from_str(&text).map_while(Result::ok) {
            let line = span.start.line().max(1);
            let (node, size, anchor) = match event {
                Event::Scalar(text, style, anchor, tag) => {
                    let tag = tag.as_deref().map(tag_name);
                    let size = Size { nodes: 1, bytes: text.len() + tag.as_ref().map_or(0, String::len), depth: 0 };
                    // A copy, because the text of the parser has spare capacity.
                    let kind = Kind::Scalar { text: String::from(&*text), is_plain: style == ScalarStyle::Plain };
                    (Rc::new(Node { line, tag, kind }), size, anchor)
                }
                Event::Alias(anchor) => {
                    let circular = || Error::Invalid(line, "an alias refers to a node that contains it".to_owned());
                    let (node, size) = anchors.get(&anchor).ok_or_else(circular)?;
                    self.aliased.include(*size);
                    self.check(self.aliased, "aliases", line)?;
                    (node.clone(), *size, 0)
                }
                Event::SequenceStart(anchor, tag) | Event::MappingStart(anchor, tag) => {
                    let tag = tag.as_deref().map(tag_name);
                    let size = Size { nodes: 1, bytes: tag.as_ref().map_or(0, String::len), depth: 1 };
                    open.push(Open { line, tag, anchor, children: Vec::new(), size });
                    continue;
                }
                Event::SequenceEnd | Event::MappingEnd => {
                    let Open { line, tag, anchor, children, size } =
                        open.pop().expect("the parser balances its events");
                    let kind =
                        if event == Event::SequenceEnd { Kind::List(children) } else { self.mapping(&children)? };
                    (Rc::new(Node { line, tag, kind }), size, anchor)
                }
                _ => continue,
            };
            if open.len() + size.depth > self.rules.depth_max {
                return Err(Error::Invalid(line, format!("more than {} levels deep", self.rules.depth_max)));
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

    fn check(&self, added: Size, cause: &str, line: usize) -> Result<(), Error> {
        let limit = if added.nodes > ADDED_NODES_MAX {
            format!("{ADDED_NODES_MAX} nodes")
        } else if added.bytes > self.rules.added_bytes_max {
            format!("{} MiB", self.rules.added_bytes_max >> 20)
        } else {
            return Ok(());
        };
        Err(Error::TooLarge(line, format!("{cause} add more than {limit}")))
    }

    /// Pairs keys and values. A merged member (`<<`) replaces neither an own member nor one that was merged before.
    fn mapping(&mut self, children: &[Rc<Node>]) -> Result<Kind, Error> {
        let (mut members, mut merges) = (Vec::with_capacity(children.len() / 2), Vec::new());
        for [key, value] in children.as_chunks().0 {
            let Kind::Scalar { text, is_plain } = &key.kind else {
                return Err(Error::Invalid(key.line, "a key must be a string".to_owned()));
            };
            let is_merge = key.tag.as_ref().map_or(*is_plain && text == "<<", |tag| tag == "!!merge");
            let member = Member {
                name: (self.rules.name)(key, text),
                #[cfg(feature = "node")]
                is_plain: key.tag.as_deref().map_or(*is_plain, |tag| !matches!(tag, "!" | "!!str")),
                line: key.line,
                value: value.clone(),
            };
            if is_merge { &mut merges } else { &mut members }.push(member);
        }
        if merges.is_empty() {
            return Ok(Kind::Map(members));
        }
        let mut names: BTreeSet<String> = members.iter().map(|member| member.name.clone()).collect();
        for Member { line, value, .. } in &merges {
            for node in if let Kind::List(items) = &value.kind { items } else { std::slice::from_ref(value) } {
                let Kind::Map(others) = &node.kind else {
                    return Err(Error::Invalid(*line, "<< requires a mapping".to_owned()));
                };
                self.merged.nodes += 1 + others.len();
                self.merged.bytes += others.iter().map(|other| other.name.len()).sum::<usize>();
                self.check(self.merged, "merge keys", *line)?;
                members.extend(others.iter().filter(|other| !names.contains(&other.name)).cloned());
                names.extend(others.iter().map(|other| other.name.clone()));
            }
        }
        Ok(Kind::Map(members))
    }
}

impl Size {
    fn include(&mut self, child: Size) {
        self.nodes += child.nodes;
        self.bytes += child.bytes;
        self.depth = self.depth.max(child.depth + 1);
    }
}

fn tag_name(tag: &Tag) -> String {
    let name = format!("{}{}", tag.handle, tag.suffix);
    name.strip_prefix("tag:yaml.org,2002:").map(|core| format!("!!{core}")).unwrap_or(name)
}
