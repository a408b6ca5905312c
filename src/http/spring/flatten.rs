//! Entries as properties. `json` and `yaml` values are flattened below their key, as by Spring's `YamlProcessor`.

use std::collections::{BTreeMap, BTreeSet};

use saphyr_parser::{Event, Parser, ScalarStyle};

use super::scalar::Scalar;
use super::{Budget, DEPTH_MAX};
use crate::http::response::problem::Problem;
use crate::model::Entry;
use crate::wire::{Slug, ValueType, parseable_yaml};

/// Distinct keys with their values, in the order of the entries and their text.
pub(super) type Properties = Vec<(String, Scalar)>;

/// A later property replaces an earlier one. So the entry `db.url` overrides a member of the entry `db`.
pub(super) fn properties<'a>(
    entries: impl Iterator<Item = &'a Entry>,
    budget: &mut Budget,
) -> Result<Properties, Problem> {
    let mut flat = Flat { properties: Vec::new(), positions: BTreeMap::new(), budget };
    for entry in entries {
        flat.entry(entry).map_err(|mut problem| {
            problem.detail = format!("{}/{}: {}", entry.namespace, entry.key, problem.detail);
            problem
        })?;
    }
    Ok(flat.properties)
}

/// A part of a YAML text. Children are positions in the list of all nodes, so an alias copies nothing.
enum Node {
    Scalar(Scalar),
    /// The key `<<`.
    Merge,
    List(Vec<usize>),
    /// Keys and values alternate.
    Mapping(Vec<usize>),
}

struct Flat<'a> {
    properties: Properties,
    positions: BTreeMap<String, usize>,
    budget: &'a mut Budget,
}

fn unfit(why: &str) -> Problem {
    Problem::new(Slug::InvalidValue, format!("cannot be flattened: {why}"))
}

/// The key of a member.
fn below(key: &str, name: &str) -> String {
    if name.starts_with('[') { format!("{key}{name}") } else { format!("{key}.{name}") }
}

impl Flat<'_> {
    fn entry(&mut self, entry: &Entry) -> Result<(), Problem> {
        let (key, value) = (entry.key.as_str(), entry.content.value.as_str());
        match ValueType::from(entry.content.value_type) {
            ValueType::Json => self.json(key, value, 0).map(drop),
            ValueType::Yaml => {
                let (nodes, documents) = parse_yaml(value)?;
                documents.into_iter().try_for_each(|root| self.yaml(key, &nodes, root, 0))
            }
            value_type => {
                self.budget.spend(key.len())?;
                self.put(key, Scalar::new(value, value_type))
            }
        }
    }

    fn put(&mut self, key: &str, value: Scalar) -> Result<(), Problem> {
        self.budget.spend(value.text.len())?;
        let position = *self.positions.entry(key.to_owned()).or_insert(self.properties.len());
        match self.properties.get_mut(position) {
            Some((_, earlier)) => *earlier = value,
            None => self.properties.push((key.to_owned(), value)),
        }
        Ok(())
    }

    fn visit(&mut self, name: &str, depth: usize) -> Result<(), Problem> {
        if depth > DEPTH_MAX.get() {
            return Err(unfit(&format!("it has more than {} levels", DEPTH_MAX.get())));
        }
        self.budget.spend(name.len())
    }

    /// Flattens the first value of a valid JSON text, and returns the rest. A parsed value would round numbers.
    fn json<'t>(&mut self, key: &str, text: &'t str, depth: usize) -> Result<&'t str, Problem> {
        self.visit(key, depth)?;
        let text = text.trim_ascii_start();
        let (value, rest) = if let Some(mut rest) = text.strip_prefix(['[', '{']) {
            let (is_list, mut count) = (text.starts_with('['), 0);
            loop {
                rest = rest.trim_ascii_start();
                match rest.strip_prefix([']', '}']) {
                    Some(rest) if is_list && count == 0 => break (Scalar::string(""), rest),
                    Some(rest) => return Ok(rest),
                    None => rest = rest.strip_prefix(',').unwrap_or(rest),
                }
                let (name, value) = if is_list { (format!("[{count}]"), rest) } else { json_string(rest)? };
                rest = self.json(&below(key, &name), value.trim_ascii_start().trim_start_matches(':'), depth + 1)?;
                count += 1;
            }
        } else if text.starts_with('"') {
            json_string(text).map(|(value, rest)| (Scalar::string(value), rest))?
        } else {
            let (word, rest) = text.split_at(text.find([',', ']', '}']).unwrap_or(text.len()));
            let value = match word.trim_ascii_end() {
                "null" => Scalar::string(""),
                word @ ("true" | "false") => Scalar::new(word, ValueType::Boolean),
                word => Scalar::new(word, ValueType::Number),
            };
            (value, rest)
        };
        self.put(key, value)?;
        Ok(rest)
    }

    fn yaml(&mut self, key: &str, nodes: &[Node], node: usize, depth: usize) -> Result<(), Problem> {
        self.visit(key, depth)?;
        match &nodes[node] {
            Node::Scalar(value) => self.put(key, value.clone()),
            Node::Merge => self.put(key, Scalar::string("<<")),
            Node::List(items) if items.is_empty() => self.put(key, Scalar::string("")),
            Node::List(items) => {
                let mut items = items.iter().enumerate();
                items.try_for_each(|(n, item)| self.yaml(&format!("{key}[{n}]"), nodes, *item, depth + 1))
            }
            Node::Mapping(_) => {
                let mut members = self.members(nodes, node, depth)?.into_iter();
                members.try_for_each(|(name, value)| self.yaml(&below(key, &name), nodes, value, depth + 1))
            }
        }
    }

    /// The own members of a mapping win, and then those that were merged first.
    fn members(&mut self, nodes: &[Node], node: usize, depth: usize) -> Result<Vec<(String, usize)>, Problem> {
        self.visit("", depth)?;
        let Node::Mapping(children) = &nodes[node] else { return Err(unfit("<< requires a mapping")) };
        let (mut members, mut merged) = (Vec::new(), Vec::new());
        for [name, value] in children.as_chunks().0 {
            let name = match (&nodes[*name], &nodes[*value]) {
                (Node::Scalar(name), _) if name.value_type == ValueType::String => name.text.clone(),
                (Node::Scalar(name), _) => format!("[{}]", name.text),
                (Node::Merge, others) => {
                    self.visit("", depth)?;
                    let others = if let Node::List(all) = others { &all[..] } else { std::slice::from_ref(value) };
                    for other in others {
                        merged.extend(self.members(nodes, *other, depth + 1)?);
                    }
                    continue;
                }
                _ => return Err(unfit("a key is a list or a mapping")),
            };
            self.visit(&name, depth)?;
            members.push((name, *value));
        }
        let mut names = BTreeSet::from_iter(members.iter().map(|(name, _)| name.clone()));
        for (name, value) in merged {
            self.visit(&name, depth)?;
            if names.insert(name.clone()) {
                members.push((name, value));
            }
        }
        Ok(members)
    }
}

/// The string at the start of a text, and the rest.
fn json_string(text: &str) -> Result<(String, &str), Problem> {
    let mut strings = serde_json::Deserializer::from_str(text).into_iter::<String>();
    let value = strings.next().and_then(Result::ok).ok_or_else(|| unfit("invalid JSON"))?;
    Ok((value, &text[strings.byte_offset()..]))
}

/// All nodes, and the root of each document that has content.
fn parse_yaml(text: &str) -> Result<(Vec<Node>, Vec<usize>), Problem> {
    let text = parseable_yaml(text.strip_prefix('\u{feff}').unwrap_or(text)).map_err(|_| unfit("invalid YAML"))?;
    let (mut nodes, mut documents) = (Vec::new(), Vec::new());
    let (mut open, mut anchors) = (Vec::<(usize, Vec<usize>)>::new(), BTreeMap::new());
    for (event, _) in Parser::new_from_str(&text).map_while(Result::ok) {
        let (node, anchor) = match event {
            Event::Scalar(text, ScalarStyle::Plain, ..) if open.is_empty() && matches!(&*text, "" | "~") => continue,
            Event::Scalar(text, style, anchor, tag) => {
                let is_typed = tag.map_or(style == ScalarStyle::Plain, |tag| {
                    matches!(tag.suffix.as_str(), "int" | "float" | "bool" | "null" | "merge")
                });
                let node = match &*text {
                    "<<" if is_typed => Node::Merge,
                    text if is_typed => Node::Scalar(Scalar::plain(text)),
                    text => Node::Scalar(Scalar::string(text)),
                };
                (node, anchor)
            }
            Event::Alias(anchor) => {
                let node = *anchors.get(&anchor).ok_or_else(|| unfit("an alias refers to a node that contains it"))?;
                open.last_mut().map_or(&mut documents, |(_, children)| children).push(node);
                continue;
            }
            Event::SequenceStart(anchor, _) | Event::MappingStart(anchor, _) => {
                open.push((anchor, Vec::new()));
                continue;
            }
            Event::SequenceEnd | Event::MappingEnd => {
                let (anchor, children) = open.pop().ok_or_else(|| unfit("invalid YAML"))?;
                (if event == Event::SequenceEnd { Node::List(children) } else { Node::Mapping(children) }, anchor)
            }
            _ => continue,
        };
        if anchor != 0 {
            anchors.insert(anchor, nodes.len());
        }
        open.last_mut().map_or(&mut documents, |(_, children)| children).push(nodes.len());
        nodes.push(node);
    }
    Ok((nodes, documents))
}
