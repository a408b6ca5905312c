//! Writes a text as a YAML scalar. Its value survives an editor that trims lines, and git's conversion of line ends.

use std::fmt::Write;

use confman_core::syntax::write::quoted;
use confman_core::syntax::yaml::is_text;

/// A longer text is divided, if it has spaces, commas or semicolons.
pub(super) const LINE_BYTES_MAX: usize = 120;
/// The length up to which the parts of such a text are filled.
const PART_BYTES: usize = 80;
/// A longer word is divided too. Most URLs are shorter.
const WORD_BYTES_MAX: usize = 200;

/// The part of a text that gets one line of the file.
pub(super) struct Part<'a> {
    pub text: &'a str,
    pub level: usize,
}

/// A text as it stands after the colon or the dash at this level.
pub(super) fn text(text: &str, level: usize) -> String {
    if let Some(block) = literal(text, level) {
        return block;
    }
    let parts = text.split_inclusive('\n').flat_map(wrap).map(|text| Part { text, level: level + 1 });
    divided(text, &Vec::from_iter(parts))
}

/// Several lines as a literal block. `None` if a line has invisible characters or ends with white space.
pub(super) fn literal(text: &str, level: usize) -> Option<String> {
    let body = text.strip_suffix('\n').unwrap_or(text);
    let is_block = text.contains('\n')
        && !body.trim().is_empty()
        && body.split('\n').all(|line| !line.ends_with(char::is_whitespace))
        && body.chars().all(|c| is_visible(c) || matches!(c, '\n' | '\t'));
    if !is_block {
        return None;
    }
    let mut block = if body.starts_with(char::is_whitespace) { "|2" } else { "|" }.to_owned();
    if body.ends_with('\n') {
        block.push('+');
    } else if !text.ends_with('\n') {
        block.push('-');
    }
    for line in body.split('\n') {
        new_line(&mut block, if line.is_empty() { 0 } else { level + 1 });
        block.push_str(line);
    }
    Some(block)
}

/// Divides a long line after spaces, or else after commas and semicolons.
fn wrap(line: &str) -> Vec<&str> {
    if line.len() <= LINE_BYTES_MAX {
        return vec![line];
    }
    let mut parts = Vec::new();
    let mut rest = line;
    while rest.len() > PART_BYTES {
        let head = &rest[..rest.floor_char_boundary(PART_BYTES)];
        let longest = &rest[..rest.floor_char_boundary(WORD_BYTES_MAX)];
        let separator = head.rfind(' ').or_else(|| head.rfind([',', ';'])).or_else(|| longest.find([' ', ',', ';']));
        let end = match separator {
            Some(at) => at + 1,
            None if rest.len() > WORD_BYTES_MAX => head.len(),
            None => rest.len(),
        };
        parts.push(&rest[..end]);
        rest = &rest[end..];
    }
    if !rest.is_empty() {
        parts.push(rest);
    }
    parts
}

/// A text in quotes, with a line for each of its parts.
pub(super) fn divided(text: &str, parts: &[Part<'_>]) -> String {
    if parts.len() < 2 {
        return line(text);
    }
    let is_at_one_space = |pair: &[Part<'_>]| {
        let is_solid = |c: char| !c.is_whitespace();
        pair[0].text.strip_suffix(' ').is_some_and(|it| it.ends_with(is_solid)) && pair[1].text.starts_with(is_solid)
    };
    if text.chars().all(is_visible) && parts.windows(2).all(is_at_one_space) { folded(parts) } else { continued(parts) }
}

/// In single quotes, a line break stands for one space.
fn folded(parts: &[Part<'_>]) -> String {
    let mut out = "'".to_owned();
    for (index, part) in parts.iter().enumerate() {
        if index > 0 {
            out.pop();
            new_line(&mut out, part.level);
        }
        out.push_str(&part.text.replace('\'', "''"));
    }
    out + "'"
}

/// In double quotes, a backslash removes the line break and the indentation after it.
fn continued(parts: &[Part<'_>]) -> String {
    let mut out = "\"".to_owned();
    for part in parts {
        out.push('\\');
        new_line(&mut out, part.level);
        if part.text.starts_with(' ') {
            out.push('\\');
        }
        let escaped = double_quoted(part.text);
        out.push_str(&escaped[1..escaped.len() - 1]);
    }
    out + "\""
}

pub(super) fn new_line(out: &mut String, level: usize) {
    out.push('\n');
    out.extend(std::iter::repeat_n("  ", level));
}

/// A text on one line, in quotes if necessary.
pub fn line(text: &str) -> String {
    let is_plain = (is_text(text) || text.starts_with(['/', '_']))
        && !text.ends_with([' ', ':'])
        && !text.contains(": ")
        && text.chars().all(|c| c.is_alphanumeric() || " ._-/:@=+,()?&%$~".contains(c));
    if is_plain {
        return text.to_owned();
    }
    if text.contains(['"', '\\']) && text.chars().all(is_visible) {
        return format!("'{}'", text.replace('\'', "''"));
    }
    double_quoted(text)
}

fn double_quoted(text: &str) -> String {
    let mut written = String::new();
    quoted(
        &mut written,
        text,
        |out, c| if is_visible(c) { out.push(c) } else { _ = write!(out, "\\u{:04x}", u32::from(c)) },
    );
    written
}

fn is_visible(c: char) -> bool {
    !c.is_control()
        && !matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}')
}
