//! YAML documents as JSON values, by the core schema of YAML 1.2.

use std::collections::BTreeMap;

use saphyr_parser::{Event, Parser, ScalarStyle, Tag};
use serde_json::{Map, Number, Value};

use super::parseable_yaml;

const LEVELS_MAX: usize = 128;
const NODES_MAX: usize = 1_000_000;
const TEXT_BYTES_MAX: usize = 8 << 20;

/// The documents of a text, with aliases and merge keys expanded. A text without any is one null.
pub fn yaml_documents(text: &str) -> Result<Vec<Value>, String> {
    let parsed = parseable_yaml(text.strip_prefix('\u{feff}').unwrap_or(text))
        .map_err(|error| format!("line {}: {}", error.line, error.what))?;
    let mut reader = Reader::default();
    for event in Parser::new_from_str(&parsed) {
        let (event, span) = event.map_err(|error| error.to_string())?;
        reader.read(event).map_err(|what| format!("line {}: {what}", span.start.line()))?;
    }
    Ok(if reader.documents.is_empty() { vec![Value::Null] } else { reader.documents })
}

#[derive(Clone, Copy, Default)]
struct Size {
    nodes: usize,
    bytes: usize,
    levels: usize,
}

impl Size {
    /// Adds to a total, within the limits.
    fn count(&mut self, more: Size) -> Result<(), String> {
        self.nodes += more.nodes;
        self.bytes += more.bytes;
        if self.nodes > NODES_MAX || self.bytes > TEXT_BYTES_MAX {
            let mib = TEXT_BYTES_MAX >> 20;
            return Err(format!("more than {NODES_MAX} nodes or {mib} MiB of text once aliases are expanded"));
        }
        Ok(())
    }
}

#[derive(Clone)]
enum Node {
    /// Kept as text, because it may be a key.
    Scalar(String, Reading),
    Collection(Value),
}

/// What the style and the tag of a scalar say about its type.
#[derive(Clone, Copy, PartialEq)]
enum Reading {
    Plain,
    Text,
    Null,
    Bool,
    Int,
    Float,
}

enum Members {
    List(Vec<Value>),
    /// With the key whose value comes next.
    Mapping(Map<String, Value>, Option<(String, Reading)>),
}

/// A collection that has begun and not ended.
struct Open {
    members: Members,
    anchor: usize,
    size: Size,
}

#[derive(Default)]
struct Reader {
    documents: Vec<Value>,
    open: Vec<Open>,
    anchors: BTreeMap<usize, (Node, Size)>,
    total: Size,
}

impl Reader {
    fn read(&mut self, event: Event<'_>) -> Result<(), String> {
        match event {
            Event::Scalar(text, style, anchor, tag) => {
                let size = Size { nodes: 1, bytes: text.len(), levels: 0 };
                self.admit(size)?;
                self.place(Node::Scalar(text.into_owned(), reading(style, tag.as_deref())), size, anchor)
            }
            Event::Alias(anchor) => {
                let &(_, size) = self.anchors.get(&anchor).ok_or("an alias is within the node that it names")?;
                self.admit(size)?;
                self.place(self.anchors[&anchor].0.clone(), size, 0)
            }
            Event::SequenceStart(anchor, _) => self.begin(Members::List(Vec::new()), anchor),
            Event::MappingStart(anchor, _) => self.begin(Members::Mapping(Map::new(), None), anchor),
            Event::SequenceEnd | Event::MappingEnd => {
                let Open { members, anchor, size } = self.open.pop().ok_or("an end without a beginning")?;
                let value = match members {
                    Members::List(items) => Value::Array(items),
                    Members::Mapping(members, _) => Value::Object(members),
                };
                self.place(Node::Collection(value), size, anchor)
            }
            _ => Ok(()),
        }
    }

    fn admit(&mut self, size: Size) -> Result<(), String> {
        if self.open.len() + size.levels > LEVELS_MAX {
            return Err(format!("more than {LEVELS_MAX} levels"));
        }
        self.total.count(size)
    }

    fn begin(&mut self, members: Members, anchor: usize) -> Result<(), String> {
        let size = Size { nodes: 1, bytes: 0, levels: 1 };
        self.admit(size)?;
        self.open.push(Open { members, anchor, size });
        Ok(())
    }

    /// Puts a complete node into its parent. 0 means that it has no anchor.
    fn place(&mut self, node: Node, size: Size, anchor: usize) -> Result<(), String> {
        if anchor != 0 {
            self.total.count(size)?;
            self.anchors.insert(anchor, (node.clone(), size));
        }
        let Some(parent) = self.open.last_mut() else {
            self.documents.push(value_of(node)?);
            return Ok(());
        };
        parent.size.count(size)?;
        parent.size.levels = parent.size.levels.max(size.levels + 1);
        match &mut parent.members {
            Members::List(items) => items.push(value_of(node)?),
            Members::Mapping(members, key) => match (key.take(), node) {
                (None, Node::Scalar(text, reading)) => *key = Some((text, reading)),
                (None, Node::Collection(_)) => return Err("a key is a list or a mapping".to_owned()),
                (Some((name, Reading::Plain)), node) if name == "<<" => merge(members, value_of(node)?)?,
                (Some((name, _)), node) => drop(members.insert(name, value_of(node)?)),
            },
        }
        Ok(())
    }
}

/// A mapping's own members win, and then those that were merged first.
fn merge(members: &mut Map<String, Value>, merged: Value) -> Result<(), String> {
    let sources = if let Value::Array(sources) = merged { sources } else { vec![merged] };
    for source in sources {
        let Value::Object(source) = source else { return Err("<< needs a mapping or a list of mappings".to_owned()) };
        for (name, value) in source {
            members.entry(name).or_insert(value);
        }
    }
    Ok(())
}

fn reading(style: ScalarStyle, tag: Option<&Tag>) -> Reading {
    let name = tag.map(|tag| format!("{}{}", tag.handle, tag.suffix)).unwrap_or_default();
    match name.strip_prefix("tag:yaml.org,2002:") {
        Some("null") => Reading::Null,
        Some("bool") => Reading::Bool,
        Some("int") => Reading::Int,
        Some("float") => Reading::Float,
        Some("merge") => Reading::Plain,
        None if style == ScalarStyle::Plain && name != "!" => Reading::Plain,
        _ => Reading::Text,
    }
}

fn value_of(node: Node) -> Result<Value, String> {
    let (text, reading) = match node {
        Node::Collection(value) => return Ok(value),
        Node::Scalar(text, Reading::Text) => return Ok(Value::String(text)),
        Node::Scalar(text, reading) => (text, reading),
    };
    let value = match text.as_str() {
        "" | "~" | "null" | "Null" | "NULL" => Value::Null,
        "true" | "True" | "TRUE" => Value::Bool(true),
        "false" | "False" | "FALSE" => Value::Bool(false),
        _ => number(&text)?.map_or(Value::String(text), Value::Number),
    };
    match (reading, &value) {
        (Reading::Int, Value::Number(number)) if number.as_f64().is_some_and(|it| it.fract() == 0.0) => Ok(value),
        (Reading::Plain, _) | (Reading::Null, Value::Null) => Ok(value),
        (Reading::Bool, Value::Bool(_)) | (Reading::Float, Value::Number(_)) => Ok(value),
        _ => Err("a scalar is not what its tag says".to_owned()),
    }
}

fn number(text: &str) -> Result<Option<Number>, String> {
    let finite = |float| Number::from_f64(float).map(Some).ok_or("JSON has no infinity and no NaN".to_owned());
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    if matches!(unsigned, ".inf" | ".Inf" | ".INF") || matches!(text, ".nan" | ".NaN" | ".NAN") {
        return finite(f64::NAN);
    }
    for (prefix, radix) in [("0x", 16), ("0o", 8)] {
        let Some(digits) = text.strip_prefix(prefix).filter(|digits| !digits.is_empty()) else { continue };
        let float =
            digits.chars().try_fold(0.0, |sum, it| Some(sum * f64::from(radix) + f64::from(it.to_digit(radix)?)));
        let Some(float) = float else { return Ok(None) };
        return u64::from_str_radix(digits, radix).map_or_else(|_| finite(float), |it| Ok(Some(it.into())));
    }
    // Apart from words such as `inf`, Rust reads the same decimal numbers as YAML.
    if !unsigned.starts_with(|it: char| it.is_ascii_digit() || it == '.') {
        return Ok(None);
    }
    match text.parse().ok().and_then(Number::from_i128) {
        Some(integer) => Ok(Some(integer)),
        None => text.parse().map_or(Ok(None), finite),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn documents_become_json() {
        for (text, documents) in [
            ("# nothing", json!([null])),
            ("1\n---\na:\n", json!([1, {"a": null}])),
            ("[~, True, no, 0x1f, 0o7, -01, .5, 1e3, inf]", json!([[null, true, "no", 31, 7, -1, 0.5, 1e3, "inf"]])),
            ("['1', !!str 1, !!int '1', ! 1, 1.2.3]", json!([["1", "1", 1, "1", "1.2.3"]])),
            ("{0x1: a, .inf: b, '<<': c}", json!([{"0x1": "a", ".inf": "b", "<<": "c"}])),
            ("[&a {x: 1, y: 1}, {x: 2, <<: [*a, {y: 3}]}]", json!([[{"x": 1, "y": 1}, {"x": 2, "y": 1}]])),
        ] {
            assert_eq!(yaml_documents(text).map(Value::Array), Ok(documents), "{text}");
        }
    }

    #[test]
    fn what_json_cannot_hold_is_refused() {
        let deep = |inner: &str| format!("{}{inner}{}", "[".repeat(70), "]".repeat(70));
        let long = format!("[&a {}, {}]", "x".repeat(9000), "*a, ".repeat(1000));
        let many = format!("[&a [{}], {}]", "1, ".repeat(1000), "*a, ".repeat(1000));
        let deep = format!("- &a {}\n- {}", deep("1"), deep("*a"));
        for (text, cause) in [
            ("-.inf", "infinity"),
            ("[a]: 1", "a key"),
            ("&a [*a]", "alias"),
            ("!!int x", "tag"),
            (&long, "expanded"),
            (&many, "expanded"),
            (&deep, "levels"),
        ] {
            assert!(yaml_documents(text).unwrap_err().contains(cause), "{cause}");
        }
    }
}
