//! `.env` files. Quoting works as in a shell, and `\n` in double quotes is a line break. An unquoted value ends at the
//! end of the line or before a comment. Variables of earlier lines are replaced, except in single quotes.

use std::str::Chars;

use confman_core::wire::FileWriter;

use super::variables::Scope;
use super::{Leaf, Parsed, Unreadable};

const HASH: &str = "Node and python-dotenv read this # differently: put the value in quotes";
const LEADING_HASH: &str = "Node reads a comment after the =, and other programs a value: put it in quotes";
const BACKTICKS: &str = "a shell runs the text in backticks, and Node reads them as quotes: use single quotes";
const TILDE: &str = "a shell replaces the ~ with a folder: write that folder";
const ESCAPE: &str = r"programs disagree on escapes like \t in double quotes: use single quotes";
const REPLACED: &str = "its variables are replaced with their values, and will not follow a later change";
const BACKSLASH: &str = "Node, python-dotenv and shells read this backslash differently: check the value";
const JOINED: &str = "the text after the closing quote is imported, but only shells read it";
const TAB: &str = "the tab around the value is not imported, but some versions of Node keep it";
const BLANK: &str = "the value is empty, and Node misreads this line: write \"\" after the =";
const VARIABLE: &str = "${...} is imported as text, but some programs replace it";
const CARRIAGE_RETURN: &str = "the carriage return is imported, but Node and python-dotenv read a line break";

/// What the characters of a value say besides its text.
#[derive(Default)]
struct Syntax {
    /// How some programs read it.
    warning: Option<&'static str>,
    /// Why it has no single sensible reading.
    change: Option<&'static str>,
    /// The offsets in the value of each `$` that may begin a variable.
    dollars: Vec<usize>,
}

pub(super) fn leaves(from: &str, parsed: &mut Parsed) -> Result<Vec<Leaf>, Unreadable> {
    // Windows editors end every line with CRLF. In other files, a CRLF in quotes is part of the value.
    let is_from_windows = from.matches('\n').count() == from.matches("\r\n").count();
    let from = if is_from_windows { from.replace("\r\n", "\n") } else { from.to_owned() };
    let (mut rest, mut number, mut leaves) = (from.as_str(), 1, Vec::new());
    let mut scope = Scope::default();
    while !rest.is_empty() {
        let (line, mut after) = rest.split_once('\n').unwrap_or((rest, ""));
        match line.split_once('=') {
            _ if line.trim().is_empty() || line.trim_start().starts_with('#') => {}
            None => parsed.problems.add(number, "missing ="),
            Some((before, on_line)) => {
                let name = before.trim();
                let exported = name.strip_prefix("export").filter(|name| name.starts_with([' ', '\t']));
                let name = exported.unwrap_or(name).trim_start();
                let text = rest[before.len() + 1..].trim_start_matches([' ', '\t']);
                // Node takes the next line for the value, or `export` for a part of the name.
                if on_line.trim().is_empty() && (!on_line.is_empty() || exported.is_some()) {
                    parsed.warnings.add(number, BLANK);
                }
                let mut syntax = Syntax::default();
                let has_quotes = text.starts_with(['\'', '"']);
                let value = if has_quotes {
                    let mut chars = text.chars();
                    let value = quoted(&mut chars, &mut syntax);
                    let same_line;
                    (same_line, after) = chars.as_str().split_once('\n').unwrap_or((chars.as_str(), ""));
                    let is_end = same_line.trim().is_empty() || same_line.trim_start().starts_with('#');
                    match value {
                        None => Err("missing closing quote: the rest of the file is not read".to_owned()),
                        Some(_) if !is_end => Err("unexpected text after the closing quote".to_owned()),
                        Some(value) => Ok(value),
                    }
                } else {
                    Ok(unquoted(on_line, exported.is_some(), &mut syntax))
                };
                let lacks_quotes = !has_quotes && value.as_deref().is_ok_and(FileWriter::needs_shell_quotes);
                let is_ambiguous = syntax.warning.is_some() || lacks_quotes;
                let mut leaf = match value {
                    Ok(value) => leaf(number, name, value, syntax, &mut scope),
                    Err(why) => Leaf::text(number, name.to_owned(), Err(why)),
                };
                leaf.fingerprint.is_ambiguous = is_ambiguous;
                leaves.push(parsed.budget.admit(leaf)?);
            }
        }
        number += rest[..rest.len() - after.len()].matches('\n').count();
        rest = after;
    }
    parsed.replaced = scope.replaced;
    Ok(leaves)
}

fn leaf(line: usize, name: &str, written: String, syntax: Syntax, scope: &mut Scope) -> Leaf {
    let (value, warning, unknown) = match scope.set(name, &written, &syntax.dollars) {
        Ok(Some(replaced)) => (replaced, Some(REPLACED), None),
        Ok(None) => {
            let warning = warning_about(&written);
            (written, warning, None)
        }
        Err(why) => (written, None, Some(why)),
    };
    let change = syntax.change.or(unknown);
    let mut leaf =
        Leaf::text(line, name.to_owned(), Ok(value)).with_warning(syntax.warning.or(warning)).changed(change);
    leaf.fingerprint.notation = change.is_some().into();
    leaf
}

fn warning_about(value: &str) -> Option<&'static str> {
    let has_variable = value.find("${").is_some_and(|at| value[at..].contains('}'));
    has_variable.then_some(VARIABLE).or(value.contains('\r').then_some(CARRIAGE_RETURN))
}

fn unquoted(text: &str, is_for_shell: bool, syntax: &mut Syntax) -> String {
    let (whole, text) = (text, text.trim_start_matches([' ', '\t']));
    let comment = text.match_indices('#').find(|(at, _)| *at == 0 || text[..*at].ends_with([' ', '\t']));
    let value = comment.map_or(text, |(at, _)| &text[..at]).trim();
    if whole.starts_with('#') {
        syntax.change = Some(LEADING_HASH);
    } else if value.starts_with('`') || value.matches('`').count() > 1 {
        syntax.change = Some(BACKTICKS);
    } else if is_for_shell && value.starts_with('~') {
        syntax.change = Some(TILDE);
    } else if value.contains('#') || text.starts_with('#') {
        syntax.warning = Some(HASH);
    } else if whole.split('#').next().is_some_and(|it| it.trim_matches(' ') != value) {
        syntax.warning = Some(TAB);
    }
    syntax.dollars = value.match_indices('$').map(|(at, _)| at).filter(|at| !value[..*at].ends_with('\\')).collect();
    value.to_owned()
}

/// Reads a shell word that begins with a quote. `None` if the text ends within it.
fn quoted(chars: &mut Chars<'_>, syntax: &mut Syntax) -> Option<String> {
    let (mut value, mut is_first) = (String::new(), true);
    while chars.as_str().starts_with(|c: char| !c.is_whitespace()) {
        if !std::mem::take(&mut is_first) {
            syntax.warning = Some(JOINED);
        }
        match chars.next()? {
            '\'' => loop {
                match chars.next()? {
                    '\'' => break,
                    c => {
                        if c == '\\' && chars.as_str().starts_with(['\\', '\'']) {
                            syntax.warning = Some(BACKSLASH);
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
                        if "abftv".contains(escaped) {
                            syntax.change = Some(ESCAPE);
                        } else if "\"\\$`'r".contains(escaped) {
                            syntax.warning = Some(BACKSLASH);
                        }
                        match escaped {
                            'n' => value.push('\n'),
                            'r' => value.push('\r'),
                            't' => value.push('\t'),
                            '"' | '\\' | '$' | '`' => value.push(escaped),
                            _ => value.extend(['\\', escaped]),
                        }
                    }
                    c => push_unquoted(c, &mut value, syntax),
                }
            },
            '\\' => value.push(chars.next()?),
            c => push_unquoted(c, &mut value, syntax),
        }
    }
    Some(value)
}

/// Appends a character that is neither escaped nor in single quotes.
fn push_unquoted(c: char, value: &mut String, syntax: &mut Syntax) {
    if c == '$' {
        syntax.dollars.push(value.len());
    }
    value.push(c);
}
