//! Writes a JSON list or object with a line for each item, in a form that is read back as the same bytes.

use std::collections::BTreeSet;

use confman_core::syntax::json::end_of_string;
use confman_core::syntax::tree::{Kind, Node};
use confman_core::syntax::write::NAME_BYTES_MAX;

use super::scalars::{self, LINE_BYTES_MAX, Part, new_line};
use crate::formats::dialect::{self, Dialect};
use crate::formats::json;

/// A deeper value stays a text, because its indentation could be a hundred times its size.
const LEVEL_MAX: usize = 32;

/// The value as it stands after the colon at this level. `None` if it is written like any other text.
pub fn write(value: &str, level: usize) -> Option<String> {
    if !value.starts_with(['[', '{']) || value.trim_end().contains('\n') {
        return None;
    }
    let root = json::tree(value).ok()?.root;
    // A list or mapping is read as compact JSON.
    let is_compact = Dialect::Plain.value(&root).is_ok_and(|(_, compact)| compact == value);
    let mut out = String::new();
    if is_compact && block(&mut out, &root, level, false).is_some() {
        return Some(out);
    }
    (value.len() > LINE_BYTES_MAX).then(|| scalars::divided(value, &items(value, level)))
}

/// Appends a node after the colon or the dash at this level. `None` if YAML cannot express it.
fn block(out: &mut String, node: &Node, level: usize, is_after_dash: bool) -> Option<()> {
    if level > LEVEL_MAX {
        return None;
    }
    let begin_item = |out: &mut String, index: usize| {
        if index > 0 || !is_after_dash {
            out.truncate(out.trim_end_matches(' ').len());
            new_line(out, level + 1);
        }
    };
    match &node.kind {
        Kind::Scalar { text, is_plain: false } => out.push_str(&scalars::text(text, level)),
        // YAML 1.1 reads `1e6` as a string.
        Kind::Scalar { text, .. } if dialect::ambiguity(text).is_some() => out.extend(["!!float ", text]),
        Kind::Scalar { text, .. } => out.push_str(text),
        Kind::List(items) if items.is_empty() => out.push_str("[]"),
        Kind::Map(members) if members.is_empty() => out.push_str("{}"),
        Kind::List(items) => {
            for (index, item) in items.iter().enumerate() {
                begin_item(out, index);
                out.push_str("- ");
                block(out, item, level + 1, true)?;
            }
        }
        Kind::Map(members) => {
            let mut names = BTreeSet::new();
            for (index, member) in members.iter().enumerate() {
                let name = scalars::line(&member.name);
                if name.len() > NAME_BYTES_MAX || !names.insert(&member.name) {
                    return None;
                }
                begin_item(out, index);
                out.extend([&name, ": "]);
                block(out, &member.value, level + 1, false)?;
            }
        }
    }
    Some(())
}

/// Divides JSON after each comma between items, and after the spaces that follow it.
fn items(json: &str, mut level: usize) -> Vec<Part<'_>> {
    let mut parts = Vec::new();
    let mut rest = Part { text: json, level: level + 1 };
    let mut at = 0;
    while let Some(byte) = rest.text.as_bytes().get(at) {
        at += if *byte == b'"' { end_of_string(&rest.text[at..]) } else { 1 };
        match byte {
            b'[' | b'{' => level += 1,
            b']' | b'}' => level -= 1,
            b',' => {
                let next = rest.text[at..].trim_start_matches(' ');
                parts.push(Part { text: &rest.text[..rest.text.len() - next.len()], ..rest });
                rest = Part { text: next, level: level.min(LEVEL_MAX) };
                at = 0;
            }
            _ => {}
        }
    }
    parts.push(rest);
    parts
}
