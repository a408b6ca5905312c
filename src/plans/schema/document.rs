//! A schema as it is written: its subschemas, their drafts and their places.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use jsonschema::Draft;
use percent_encoding::{AsciiSet, CONTROLS, percent_decode_str, utf8_percent_encode};
use serde_json::Value;

/// The supported drafts, each with its name and the URI of its meta-schema.
pub const DRAFTS: [(Draft, &str, &str); 5] = [
    (Draft::Draft4, "draft 4", "http://json-schema.org/draft-04/schema"),
    (Draft::Draft6, "draft 6", "http://json-schema.org/draft-06/schema"),
    (Draft::Draft7, "draft 7", "http://json-schema.org/draft-07/schema"),
    (Draft::Draft201909, "draft 2019-09", "https://json-schema.org/draft/2019-09/schema"),
    (Draft::Draft202012, "draft 2020-12", "https://json-schema.org/draft/2020-12/schema"),
];

/// Generators write references like `#/definitions/Option<String>`, although a URI cannot have these characters.
const NOT_IN_FRAGMENTS: &AsciiSet = &CONTROLS
    .add(b' ')
    .add(b'"')
    .add(b'<')
    .add(b'>')
    .add(b'[')
    .add(b']')
    .add(b'{')
    .add(b'}')
    .add(b'|')
    .add(b'^')
    .add(b'`')
    .add(b'\\');
const QUOTED_CHARS_MAX: usize = 100;

pub fn draft_of(root: &Value) -> Draft {
    Draft::Draft202012.detect(root)
}

pub fn draft_name(draft: Draft) -> &'static str {
    DRAFTS.iter().find(|it| it.0 == draft).map_or("an unknown draft", |it| it.1)
}

/// Whether the draft ignores all keywords of this subschema except `$ref`.
pub fn is_only_reference(schema: &Value, draft: Draft) -> bool {
    draft <= Draft::Draft7 && schema.get("$ref").is_some()
}

/// The identity of a part of a document.
pub fn address(value: &Value) -> usize {
    std::ptr::from_ref(value).addr()
}

/// The subschemas of a keyword in any draft, each with its name if it has one.
pub fn children<'a>(keyword: &str, value: &'a Value) -> Vec<(&'a str, &'a Value)> {
    match (keyword, value) {
        ("allOf" | "anyOf" | "oneOf" | "prefixItems" | "items", Value::Array(items)) => {
            items.iter().map(|it| ("", it)).collect()
        }
        (
            "$defs" | "definitions" | "properties" | "patternProperties" | "dependentSchemas" | "dependencies",
            Value::Object(members),
        ) => members.iter().map(|(name, it)| (name.as_str(), it)).collect(),
        ("not" | "if" | "then" | "else" | "items" | "additionalItems" | "contains" | "propertyNames", _)
        | ("additionalProperties" | "unevaluatedProperties" | "unevaluatedItems", _) => vec![("", value)],
        _ => Vec::new(),
    }
}

/// The subschemas of a keyword that are objects, including one that is never applied.
pub fn written_children<'a>(keyword: &str, value: &'a Value) -> impl Iterator<Item = &'a Value> {
    let children = children(keyword, value).into_iter().map(|(_, child)| child);
    children.chain((keyword == "contentSchema").then_some(value)).filter(|it| it.is_object())
}

/// Whether the subschemas of a keyword apply to the value itself. The others apply to its members or items.
pub fn applies_in_place(keyword: &str) -> bool {
    matches!(
        keyword,
        "allOf" | "anyOf" | "oneOf" | "not" | "if" | "then" | "else" | "dependentSchemas" | "dependencies"
    )
}

/// A subschema in its context.
#[derive(Clone, Copy)]
pub struct Part<'a> {
    pub schema: &'a Value,
    pub draft: Draft,
    /// The subschema that `#` refers to.
    resource: &'a Value,
}

impl<'a> Part<'a> {
    fn enter(self, schema: &'a Value) -> Part<'a> {
        let draft = self.draft.detect(schema);
        let has_id = draft.create_resource_ref(schema).id().is_some();
        Part { schema, draft, resource: if has_id { schema } else { self.resource } }
    }

    /// The values on the path of a `$ref` like `#/a/b`, each with the rest of the pointer.
    pub fn path(self) -> impl Iterator<Item = (&'a Value, &'a str)> {
        let pointer = self.schema["$ref"].as_str().and_then(|it| it.strip_prefix('#'));
        let steps = std::iter::successors(pointer.map(|it| (self.resource, it)), |&(value, rest)| {
            let (step, rest) = rest.split_at(rest.strip_prefix('/')?.find('/').map_or(rest.len(), |at| at + 1));
            Some((value.pointer(&percent_decode_str(step).decode_utf8_lossy())?, rest))
        });
        steps.skip(1)
    }

    /// The same `$ref` in a form that the library resolves correctly.
    fn canonical_reference(self) -> Option<String> {
        let reference = self.schema["$ref"].as_str()?;
        let (uri, fragment) = reference.split_once('#').unwrap_or((reference, ""));
        let (uri, fragment) = self.embedded_target().unwrap_or((meta_schema(uri).unwrap_or(uri), fragment));
        let separator = if fragment.is_empty() && !uri.is_empty() { "" } else { "#" };
        Some(format!("{uri}{separator}{}", utf8_percent_encode(fragment, NOT_IN_FRAGMENTS)))
    }

    /// The identifier and the rest of the pointer, if `$ref` points into a resource of another draft. With the whole
    /// pointer, the library would keep the outer draft.
    fn embedded_target(self) -> Option<(&'a str, &'a str)> {
        let mut path = self.path().map(|(value, rest)| (self.enter(value), rest));
        let (inner, rest) = path.find(|(it, _)| !std::ptr::eq(it.resource, self.resource))?;
        let id = inner.schema[inner.draft.id_keyword()].as_str().filter(|_| inner.draft != self.draft)?;
        Some((id.trim_end_matches('#'), rest))
    }
}

fn meta_schema(uri: &str) -> Option<&'static str> {
    DRAFTS.iter().find(|it| it.0 == Draft::from_schema_uri(uri)).map(|it| it.2)
}

/// All subschemas that are objects, used or not. The outer ones come first.
pub fn parts(root: &Value) -> Vec<Part<'_>> {
    let mut nested = VecDeque::from([Part { schema: root, draft: draft_of(root), resource: root }]);
    // A reference can make a subschema of any value.
    let mut targets = Vec::new();
    let (mut seen, mut parts) = (BTreeSet::new(), Vec::new());
    while let Some(part) = nested.pop_front().or_else(|| targets.pop()) {
        let Some(members) = part.schema.as_object().filter(|_| seen.insert(address(part.schema))) else { continue };
        let children = members.iter().flat_map(|(keyword, value)| written_children(keyword, value));
        nested.extend(children.map(|child| part.enter(child)));
        targets.extend(part.path().find(|(_, rest)| rest.is_empty()).map(|(target, _)| part.enter(target)));
        parts.push(part);
    }
    parts
}

/// Refuses unknown drafts, and rewrites `$schema` and `$ref` to the forms that the library knows.
pub fn normalize(root: &mut Value) -> Result<(), String> {
    let mut texts = BTreeMap::new();
    for part in parts(root) {
        if let Some(uri) = part.schema["$schema"].as_str() {
            let cause = || format!("$schema must name draft 4, 6, 7, 2019-09 or 2020-12, but is {}", quote(uri));
            let uri = meta_schema(uri).ok_or_else(|| locate(root, part.schema, &cause()))?;
            texts.insert(address(&part.schema["$schema"]), uri.to_owned());
        }
        texts.extend(part.canonical_reference().map(|it| (address(&part.schema["$ref"]), it)));
    }
    replace(root, &mut texts);
    Ok(())
}

fn replace(value: &mut Value, texts: &mut BTreeMap<usize, String>) {
    match (texts.remove(&address(value)), value) {
        (Some(text), value) => *value = Value::String(text),
        (_, Value::Array(items)) => items.iter_mut().for_each(|it| replace(it, texts)),
        (_, Value::Object(members)) => members.values_mut().for_each(|it| replace(it, texts)),
        _ => {}
    }
}

/// The JSON pointer of a part of a document. It searches the whole document.
pub fn pointer(root: &Value, part: &Value) -> Option<String> {
    match root {
        _ if std::ptr::eq(root, part) => Some(String::new()),
        Value::Array(items) => {
            items.iter().enumerate().find_map(|(index, it)| pointer(it, part).map(|rest| format!("/{index}{rest}")))
        }
        Value::Object(members) => members.iter().find_map(|(name, it)| {
            pointer(it, part).map(|rest| format!("/{}{rest}", name.replace('~', "~0").replace('/', "~1")))
        }),
        _ => None,
    }
}

/// Puts the place of `part` before a message.
pub fn locate(root: &Value, part: &Value, message: &str) -> String {
    at(&pointer(root, part).unwrap_or_default(), message)
}

pub fn at(pointer: &str, message: &str) -> String {
    if pointer.is_empty() { message.to_owned() } else { format!("at {}: {message}", shorten(pointer).escape_debug()) }
}

/// A user's text for a message: short, escaped and in quotes.
pub fn quote(text: &str) -> String {
    format!("{:?}", shorten(text))
}

pub fn shorten(text: &str) -> String {
    let (count, half) = (text.chars().count(), QUOTED_CHARS_MAX / 2);
    if count <= QUOTED_CHARS_MAX {
        return text.to_owned();
    }
    text.chars().take(half).chain("...".chars()).chain(text.chars().skip(count - half)).collect()
}
