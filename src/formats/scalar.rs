//! The types of YAML scalars: the core schema of YAML 1.2.2, section 10.3.

use std::sync::LazyLock;

use regex::Regex;

use crate::wire::ValueType;

/// The type and value of an entry for a scalar. Numbers get the notation of JSON.
pub(super) fn value(text: &str, is_plain: bool, tag: Option<&str>) -> Result<(ValueType, String), String> {
    let expected = match tag {
        None if is_plain => return Ok(plain(text)),
        None | Some("!" | "!!str" | "!!timestamp") => return Ok((ValueType::String, text.to_owned())),
        Some("!!int" | "!!float") => ValueType::Number,
        Some("!!bool") => ValueType::Boolean,
        Some("!!null") => ValueType::Json,
        Some(tag) => return Err(format!("unsupported tag {tag:?}")),
    };
    Some(plain(text))
        .filter(|(value_type, _)| *value_type == expected)
        .ok_or_else(|| format!("invalid value for the tag {}", tag.unwrap_or_default()))
}

fn plain(text: &str) -> (ValueType, String) {
    match text {
        "" | "~" | "null" | "Null" | "NULL" => (ValueType::Json, "null".to_owned()),
        "true" | "True" | "TRUE" | "false" | "False" | "FALSE" => (ValueType::Boolean, text.to_lowercase()),
        _ => number(text).map_or_else(|| (ValueType::String, text.to_owned()), |number| (ValueType::Number, number)),
    }
}

/// `None` also for an integer with a leading zero, which is octal in YAML 1.1 and decimal in 1.2.
fn number(text: &str) -> Option<String> {
    if !text.starts_with(|c: char| c.is_ascii_digit() || "+-.".contains(c)) {
        return None;
    }
    for (prefix, radix) in [("0x", 16), ("0o", 8)] {
        if let Some(digits) = text.strip_prefix(prefix).filter(|digits| !digits.starts_with('+')) {
            return u128::from_str_radix(digits, radix).ok().map(|number| number.to_string());
        }
    }
    let sign = if text.starts_with('-') { "-" } else { "" };
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (mantissa, exponent) = unsigned.split_at(unsigned.find(['e', 'E']).unwrap_or(unsigned.len()));
    if !mantissa.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') {
        return None;
    }
    let number = match mantissa.split_once('.') {
        Some(("", "")) => return None,
        Some((whole, fraction)) => {
            let [whole, fraction] =
                [whole.trim_start_matches('0'), fraction].map(|it| if it.is_empty() { "0" } else { it });
            format!("{sign}{whole}.{fraction}{exponent}")
        }
        None => format!("{sign}{unsigned}"),
    };
    ValueType::Number.check(&number).is_ok().then_some(number)
}

/// Says how common readers differ from [`value`] for a plain scalar without a tag.
pub(super) fn doubt(text: &str) -> Option<&'static str> {
    fn pattern(pattern: &str) -> Regex {
        Regex::new(&format!("^(?:{pattern})$")).expect("a valid pattern")
    }
    // The types of YAML 1.1, as PyYAML resolves them.
    static OLD_NUMBER: LazyLock<Regex> = LazyLock::new(|| {
        pattern(concat!(
            r"[-+]?(0b[01_]+|0[0-7_]*|[1-9][0-9_]*(:[0-5]?[0-9])*|0x[0-9a-fA-F_]+|\.(inf|Inf|INF))|\.(nan|NaN|NAN)",
            r"|([-+]?[0-9][0-9_]*\.[0-9_]*|\.[0-9][0-9_]*)([eE][-+][0-9]+)?|[-+]?[0-9][0-9_]*(:[0-5]?[0-9])+\.[0-9_]*",
        ))
    });
    static NUMBER: LazyLock<Regex> =
        LazyLock::new(|| pattern(r"[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?|0o[0-7]+"));
    static DATE: LazyLock<Regex> =
        LazyLock::new(|| pattern(r"[0-9]{4}-[0-9]{1,2}-[0-9]{1,2}([Tt \t]+[0-9]{1,2}:[0-9]{2}:[0-9]{2}.*)?"));
    if matches!(text, "yes" | "Yes" | "YES" | "no" | "No" | "NO" | "on" | "On" | "ON" | "off" | "Off" | "OFF") {
        return Some("imported as a string, but YAML 1.1 reads a boolean: write true or false, or put it in quotes");
    }
    if !text.starts_with(|c: char| c.is_ascii_digit() || "+-.".contains(c)) {
        return None;
    }
    match (number(text).is_some(), OLD_NUMBER.is_match(text)) {
        (true, true) => None,
        (true, false) => Some("imported as a number, but YAML 1.1 reads a string: write it like 0.5 or 1.0e+3"),
        (false, is_old) if is_old || NUMBER.is_match(text) => {
            Some("imported as a string, but some programs read a number: write a decimal number, or put it in quotes")
        }
        _ => DATE.is_match(text).then_some("imported as a string, but YAML 1.1 reads a date: put it in quotes"),
    }
}
