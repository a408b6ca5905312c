//! Names and values on one line, which readers of YAML 1.1 and 1.2 understand alike.

use std::collections::BTreeSet;
use std::fmt::Write;

use super::json::Scanner;
use super::yaml::is_text;

/// A name on one line with its value has at most 1024 characters (YAML 1.2.2, section 7.4.2).
pub const NAME_BYTES_MAX: usize = 1000;

/// Appends the name of a member, in quotes if necessary.
pub fn name(text: &mut String, name: &str) {
    if is_text(name) && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._/-".contains(&byte)) {
        text.push_str(name);
    } else {
        string(text, name);
    }
}

/// Appends a text in double quotes, or JSON that is nested at most 128 deep. The error says what YAML cannot express.
pub fn value(text: &mut String, value: &str, is_json: bool) -> Result<(), &'static str> {
    if is_json {
        return flow(text, &mut Scanner(value));
    }
    string(text, value);
    Ok(())
}

fn string(text: &mut String, value: &str) {
    quoted(text, value, |text, c| match c {
        // What is not printable (section 5.1), and what some take for a line break or a byte order mark.
        '\0'..='\x1f' | '\x7f'..='\u{9f}' => drop(write!(text, "\\x{:02x}", c as u32)),
        '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}' => drop(write!(text, "\\u{:04x}", c as u32)),
        c => text.push(c),
    });
}

/// Appends a text in double quotes (section 7.3.1). `other` appends the characters that have no short escape.
pub fn quoted(text: &mut String, value: &str, other: impl Fn(&mut String, char)) {
    text.push('"');
    for c in value.chars() {
        match c {
            '"' | '\\' => text.extend(['\\', c]),
            '\n' => text.push_str("\\n"),
            '\r' => text.push_str("\\r"),
            '\t' => text.push_str("\\t"),
            c => other(text, c),
        }
    }
    text.push('"');
}

/// A JSON number as YAML has it. That of 1.1 knows a float by its point and the sign of its exponent.
fn number(text: &mut String, value: &str) {
    let Some(at) = value.find(['e', 'E']) else { return text.push_str(value) };
    let (mantissa, exponent) = (&value[..at], &value[at + 1..]);
    text.push_str(mantissa);
    if !mantissa.contains('.') {
        text.push_str(".0");
    }
    text.push('e');
    if !exponent.starts_with(['+', '-']) {
        text.push('+');
    }
    text.push_str(exponent);
}

/// Copies a JSON value. Lists and objects become flow collections.
fn flow(text: &mut String, json: &mut Scanner<'_>) -> Result<(), &'static str> {
    const INVALID: &str = "is not JSON";
    let Some((open, close)) = [('{', '}'), ('[', ']')].into_iter().find(|(open, _)| json.take(*open)) else {
        match json.scalar().ok_or(INVALID)? {
            (value, false) => string(text, &value),
            (word, true) if word.starts_with(char::is_alphabetic) => text.push_str(&word),
            (digits, true) => number(text, &digits),
        }
        return Ok(());
    };
    text.push(open);
    let (mut names, mut separator) = (BTreeSet::new(), "");
    while !json.take(close) {
        text.push_str(std::mem::replace(&mut separator, ", "));
        if open == '{' {
            let (start, (name, _)) = (text.len(), json.scalar().ok_or(INVALID)?);
            string(text, &name);
            if text.len() - start > NAME_BYTES_MAX {
                return Err("has an object with a name of more than a thousand bytes");
            }
            // Section 3.2.1.3.
            if !names.insert(name) {
                return Err("has an object with two members of one name");
            }
            text.push_str(": ");
        }
        flow(text, json)?;
    }
    text.push(close);
    Ok(())
}
