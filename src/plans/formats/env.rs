//! `.env` files. Quoting works as in a shell, and `\n` in double quotes is a line break. An unquoted value ends at the
//! end of the line or before a comment. Variables like `$X` are not expanded.

use std::collections::BTreeSet;
use std::str::Chars;

use super::fingerprint::digest;
use super::{Leaf, Parsed, Unreadable};
use crate::wire::FileWriter;

const HASH: &str = "Node and python-dotenv read this # differently: put the value in quotes";
const BACKTICKS: &str = "the backticks are imported, but Node reads them as quotes: use other quotes";
const BACKSLASH: &str = "Node, python-dotenv and shells read this backslash differently: check the value";
const JOINED: &str = "the text after the closing quote is imported, but only shells read it";
const TAB: &str = "the tab around the value is not imported, but some versions of Node keep it";
const VARIABLE: &str = "${...} is imported as text, but some programs replace it";
const CARRIAGE_RETURN: &str = "the carriage return is imported, but Node and python-dotenv read a line break";

pub(super) fn leaves(from: &str, parsed: &mut Parsed) -> Result<Vec<Leaf>, Unreadable> {
    // Windows editors end every line with CRLF. In other files, a CRLF in quotes is part of the value.
    let is_from_windows = from.matches('\n').count() == from.matches("\r\n").count();
    let from = if is_from_windows { from.replace("\r\n", "\n") } else { from.to_owned() };
    let (mut rest, mut number, mut leaves) = (from.as_str(), 1, Vec::new());
    let mut defined = BTreeSet::new();
    while !rest.is_empty() {
        let (line, mut after) = rest.split_once('\n').unwrap_or((rest, ""));
        match line.split_once('=') {
            _ if line.trim().is_empty() || line.trim_start().starts_with('#') => {}
            None => parsed.problems.add(number, "missing ="),
            Some((before, on_line)) => {
                let name = before.trim();
                let exported = name.strip_prefix("export").filter(|name| name.starts_with([' ', '\t']));
                let name = exported.unwrap_or(name).trim_start();
                let (text, mut doubt) = (rest[before.len() + 1..].trim_start_matches([' ', '\t']), None);
                let has_quotes = text.starts_with(['\'', '"']);
                let mut written = "";
                let value = if has_quotes {
                    let mut chars = text.chars();
                    let value = quoted(&mut chars, &mut doubt);
                    written = &text[..text.len() - chars.as_str().len()];
                    let same_line;
                    (same_line, after) = chars.as_str().split_once('\n').unwrap_or((chars.as_str(), ""));
                    let is_end = same_line.trim().is_empty() || same_line.trim_start().starts_with('#');
                    match value {
                        None => Err("missing closing quote: the rest of the file is not read".to_owned()),
                        Some(_) if !is_end => Err("unexpected text after the closing quote".to_owned()),
                        Some(value) => Ok(value),
                    }
                } else {
                    Ok(unquoted(on_line, &mut doubt))
                };
                if !has_quotes {
                    written = value.as_deref().unwrap_or_default();
                }
                let notation = expansions(written, &defined);
                let is_ambiguous = doubt.is_some() || (!has_quotes && FileWriter::needs_shell_quotes(written));
                let doubt = doubt.or_else(|| value.as_deref().ok().and_then(doubt_of_value));
                let mut leaf = Leaf::text(number, name.to_owned(), value).doubted(doubt);
                leaf.fingerprint.notation = notation;
                leaf.fingerprint.is_ambiguous = is_ambiguous;
                leaves.push(parsed.budget.admit(leaf)?);
                defined.insert(name);
            }
        }
        number += rest[..rest.len() - after.len()].matches('\n').count();
        rest = after;
    }
    Ok(leaves)
}

/// The digest of what a shell or Docker Compose replaces in a value as it is written, or 0 if that is nothing.
fn expansions(written: &str, defined: &BTreeSet<&str>) -> u64 {
    let is_in_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let has_quotes = written.starts_with(['\'', '"']);
    let mut found = u64::from(written.starts_with('~'));
    let mut quote = None;
    let mut chars = written.chars();
    while let Some(c) = chars.next() {
        let rest = chars.as_str();
        match c {
            _ if quote == Some(c) => quote = None,
            _ if quote == Some('\'') => {}
            '\'' | '"' if has_quotes && quote.is_none() => quote = Some(c),
            '\\' => _ = chars.next(),
            '`' => found = digest(found),
            '$' if rest.starts_with(|c: char| is_in_name(c) || "{($?!#*@-".contains(c)) => {
                let name = rest.strip_prefix('{').unwrap_or(rest).split(|c| !is_in_name(c)).next().unwrap_or_default();
                found = digest((found, name, defined.contains(name)));
            }
            _ => {}
        }
    }
    found
}

fn doubt_of_value(value: &str) -> Option<&'static str> {
    let has_variable = value.find("${").is_some_and(|at| value[at..].contains('}'));
    has_variable.then_some(VARIABLE).or(value.contains('\r').then_some(CARRIAGE_RETURN))
}

fn unquoted(text: &str, doubt: &mut Option<&'static str>) -> String {
    let (whole, text) = (text, text.trim_start_matches([' ', '\t']));
    let comment = text.match_indices('#').find(|(at, _)| *at == 0 || text[..*at].ends_with([' ', '\t']));
    let value = comment.map_or(text, |(at, _)| &text[..at]).trim();
    if value.contains('#') || text.starts_with('#') {
        *doubt = Some(HASH);
    } else if value.starts_with('`') {
        *doubt = Some(BACKTICKS);
    } else if whole.split('#').next().is_some_and(|it| it.trim_matches(' ') != value) {
        *doubt = Some(TAB);
    }
    value.to_owned()
}

/// Reads a shell word that begins with a quote. `None` if the text ends within it.
fn quoted(chars: &mut Chars<'_>, doubt: &mut Option<&'static str>) -> Option<String> {
    let (mut value, mut is_first) = (String::new(), true);
    while chars.as_str().starts_with(|c: char| !c.is_whitespace()) {
        if !std::mem::take(&mut is_first) {
            *doubt = Some(JOINED);
        }
        match chars.next()? {
            '\'' => loop {
                match chars.next()? {
                    '\'' => break,
                    c => {
                        if c == '\\' && chars.as_str().starts_with(['\\', '\'']) {
                            *doubt = Some(BACKSLASH);
                        }
                        value.push(c);
                    }
                }
            },
            '"' => loop {
                match chars.next()? {
                    '"' => break,
                    '\\' => {
                        let escaped = chars.next()?;
                        if "\"\\$`'abfrtv".contains(escaped) {
                            *doubt = Some(BACKSLASH);
                        }
                        match escaped {
                            'n' => value.push('\n'),
                            'r' => value.push('\r'),
                            't' => value.push('\t'),
                            '"' | '\\' | '$' | '`' => value.push(escaped),
                            _ => value.extend(['\\', escaped]),
                        }
                    }
                    c => value.push(c),
                }
            },
            '\\' => value.push(chars.next()?),
            c => value.push(c),
        }
    }
    Some(value)
}
