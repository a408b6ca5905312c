//! Lists and mappings of YAML with scalars that must stay without quotes. Those are not safe in brackets, so each item
//! gets a line.

use confman_core::syntax::tree::{Kind, Node};
use confman_core::syntax::write;

use super::is_changed_by_quotes;
use crate::formats::{dialect, erb};

/// A deeper value stays on one line, because indentation would multiply its size.
const LEVELS_MAX: usize = 8;

/// Whether a string is written without quotes. A word like `no` would be a boolean.
fn is_written_plain(text: &str) -> bool {
    is_changed_by_quotes(text) && dialect::old_boolean(text).is_none() && !text.contains(char::is_control)
}

/// Whether a value needs [`write()`]. `None` if that would not give it back either.
pub(super) fn is_needed(node: &Node, level: usize) -> Option<bool> {
    if level > LEVELS_MAX || node.tag.is_some() {
        return None;
    }
    match &node.kind {
        Kind::Scalar { text, is_plain: true } if is_written_plain(text) => Some(true),
        Kind::Scalar { text, is_plain } if is_written_plain(text) || erb::is_changed_by_quotes(text, *is_plain) => None,
        Kind::Scalar { .. } => Some(false),
        Kind::List(items) => items.iter().try_fold(false, |found, item| Some(found | is_needed(item, level + 1)?)),
        Kind::Map(members) if members.iter().any(|member| erb::has_tags(&member.name)) => None,
        Kind::Map(members) => {
            members.iter().try_fold(false, |found, member| Some(found | is_needed(&member.value, level + 1)?))
        }
    }
}

/// Appends a JSON value after a name or a hyphen. `None` if it is too deep.
pub(super) fn write(text: &mut String, node: &Node, level: usize) -> Option<()> {
    if level > LEVELS_MAX {
        return None;
    }
    let start = format!("\n{}", "  ".repeat(level + 1));
    match &node.kind {
        Kind::Scalar { text: value, is_plain } if *is_plain || is_written_plain(value) => text.extend([" ", value]),
        Kind::Scalar { text: value, .. } => {
            text.push(' ');
            write::value(text, value, false).ok()?;
        }
        Kind::List(items) if items.is_empty() => text.push_str(" []"),
        Kind::Map(members) if members.is_empty() => text.push_str(" {}"),
        Kind::List(items) => {
            for item in items {
                text.extend([&start, "-"]);
                write(text, item, level + 1)?;
            }
        }
        Kind::Map(members) => {
            for member in members {
                text.push_str(&start);
                write::name(text, &member.name);
                text.push(':');
                write(text, &member.value, level + 1)?;
            }
        }
    }
    Some(())
}
