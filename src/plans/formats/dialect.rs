//! The two ways in which a tree is read: what a scalar means, and what a member is called.

use std::rc::Rc;
use std::sync::LazyLock;

use confman_core::syntax::json::quoted;
use confman_core::syntax::tree::{Builder, Error, Kind, Node, Rules};
use confman_core::syntax::yaml::keyword;
use confman_core::wire::ValueType;
use regex::Regex;

use super::Unreadable;

/// Maximum depth of a tree: enough for the 256 names of the longest key, and the deepest JSON value.
pub(super) const DEPTH_MAX: usize = 400;
/// Maximum size of the keys and values that aliases add to a file.
pub(super) const ALIAS_BYTES_MAX: usize = 16 << 20;

/// It does not quote the tag, which may be a password.
pub(super) const UNSUPPORTED_TAG: &str = "unsupported tag: quote a text that begins with !";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dialect {
    /// The core schema of YAML 1.2.2, section 10.3. A list is one value.
    Plain,
    /// As Spring's `YamlProcessor`: YAML 1.1, in which `yes` is true and `010` is 8. Each item of a list has a key.
    Spring,
}

impl Dialect {
    pub fn yaml(self) -> Builder {
        let name: fn(&Node, &str) -> String = match self {
            Dialect::Plain => |_, text| text.to_owned(),
            Dialect::Spring => |key, _| match Dialect::Spring.value(key).expect("Spring takes every scalar") {
                (ValueType::String, name) => name,
                (_, other) => format!("[{other}]"),
            },
        };
        Builder::new(Rules { depth_max: DEPTH_MAX, added_bytes_max: ALIAS_BYTES_MAX, name })
    }

    /// The type and value of an entry for a node. Numbers get the notation of JSON, and a list or a mapping becomes
    /// compact JSON.
    pub fn value(self, node: &Node) -> Result<(ValueType, String), String> {
        let Kind::Scalar { text, is_plain } = &node.kind else {
            let mut json = String::new();
            return self.write_json(node, &mut json).map(|()| (ValueType::Json, json));
        };
        let tag = node.tag.as_deref();
        let expected = match tag {
            None if *is_plain => return Ok(self.plain(text)),
            Some("!!int" | "!!float") => ValueType::Number,
            Some("!!bool") => ValueType::Boolean,
            Some("!!null") => ValueType::Json,
            Some(tag) if self == Dialect::Plain && !matches!(tag, "!" | "!!str" | "!!timestamp") => {
                return Err(UNSUPPORTED_TAG.to_owned());
            }
            _ => return Ok((ValueType::String, text.clone())),
        };
        Some(self.plain(text))
            .filter(|(value_type, _)| *value_type == expected || self == Dialect::Spring)
            .ok_or_else(|| format!("invalid value for the tag {}", tag.unwrap_or_default()))
    }

    fn write_json(self, node: &Node, json: &mut String) -> Result<(), String> {
        match (&node.kind, node.tag.as_deref()) {
            (Kind::Scalar { .. }, _) => {
                let (value_type, text) = self.value(node)?;
                json.push_str(&value_type.as_json(&text));
            }
            (Kind::List(items), None | Some("!" | "!!seq")) => {
                json.push('[');
                for (n, item) in items.iter().enumerate() {
                    json.push_str(if n > 0 { "," } else { "" });
                    self.write_json(item, json)?;
                }
                json.push(']');
            }
            (Kind::Map(members), None | Some("!" | "!!map")) => {
                json.push('{');
                for (n, member) in members.iter().enumerate() {
                    json.extend([if n > 0 { "," } else { "" }, &quoted(&member.name), ":"]);
                    self.write_json(&member.value, json)?;
                }
                json.push('}');
            }
            (_, Some(_)) => return Err(UNSUPPORTED_TAG.to_owned()),
        }
        Ok(())
    }

    /// Reads a scalar without quotes.
    fn plain(self, text: &str) -> (ValueType, String) {
        let (value_type, value) = match keyword(text).or_else(|| old_boolean(text).filter(|_| self == Dialect::Spring))
        {
            Some("null") if self == Dialect::Spring => (ValueType::String, ""),
            Some("null") => (ValueType::Json, "null"),
            Some(boolean) => (ValueType::Boolean, boolean),
            None => match self.number(text) {
                Some(number) => return (ValueType::Number, number),
                None => (ValueType::String, text),
            },
        };
        (value_type, value.to_owned())
    }

    /// A number as JSON. A decimal one keeps its digits. In the plain dialect, an integer with a leading zero is not a
    /// number: it is octal in YAML 1.1 and decimal in 1.2.
    fn number(self, text: &str) -> Option<String> {
        let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
        if !unsigned.starts_with(|c: char| c.is_ascii_digit() || c == '.') {
            return None;
        }
        let digits = match (self, text.split_at_checked(2)) {
            (Dialect::Spring, _) => old_number(unsigned.replace('_', ""))?,
            (_, Some(("0x", digits))) => integer(digits, 16)?.to_string(),
            (_, Some(("0o", digits))) => integer(digits, 8)?.to_string(),
            _ if unsigned.contains('.') => float(unsigned)?,
            _ => unsigned.to_owned(),
        };
        let json = if text.starts_with('-') { format!("-{digits}") } else { digits };
        ValueType::Number.check(&json).is_ok().then_some(json)
    }
}

/// The documents of a YAML text in the plain dialect, without those that have only comments.
pub(super) fn documents(text: &str) -> Result<Vec<Rc<Node>>, Unreadable> {
    let mut roots = Dialect::Plain.yaml().documents(text).map_err(|error| match error {
        Error::TooDense(what) => Unreadable::too_large(what),
        error => Unreadable::new(error.to_string()),
    })?;
    roots.retain(|root| !matches!(&root.kind, Kind::Scalar { text, .. } if text.is_empty()));
    Ok(roots)
}

/// The booleans that only YAML 1.1 has.
pub(super) fn old_boolean(text: &str) -> Option<&'static str> {
    match text {
        "yes" | "Yes" | "YES" | "on" | "On" | "ON" => Some("true"),
        "no" | "No" | "NO" | "off" | "Off" | "OFF" => Some("false"),
        _ => None,
    }
}

/// A number of YAML 1.1 without its sign and its underscores.
fn old_number(digits: String) -> Option<String> {
    let integer = if let Some(digits) = digits.strip_prefix("0x") {
        integer(digits, 16)
    } else if let Some(digits) = digits.strip_prefix("0b") {
        integer(digits, 2)
    } else if digits.contains(['.', 'e', 'E']) {
        return float(&digits);
    } else if digits.starts_with('0') {
        integer(&digits, 8)
    } else if let Some((first, rest)) = digits.split_once(':') {
        let add = |sum: u128, part: &str| {
            sum.checked_mul(60)?.checked_add(integer(part, 10).filter(|n| *n < 60 && part.len() <= 2)?)
        };
        rest.split(':').try_fold(integer(first, 10)?, add)
    } else {
        return Some(digits);
    };
    integer.map(|integer| integer.to_string())
}

fn integer(digits: &str, radix: u32) -> Option<u128> {
    u128::from_str_radix(digits, radix).ok().filter(|_| !digits.starts_with('+'))
}

/// JSON requires digits on both sides of the point, and forbids leading zeros.
fn float(digits: &str) -> Option<String> {
    let (mantissa, exponent) = digits.split_at(digits.find(['e', 'E']).unwrap_or(digits.len()));
    if mantissa == "." {
        return None;
    }
    let trimmed = mantissa.trim_start_matches('0');
    let before = if trimmed.is_empty() || trimmed.starts_with('.') { "0" } else { "" };
    let after = if trimmed.ends_with('.') { "0" } else { "" };
    Some(format!("{before}{trimmed}{after}{exponent}"))
}

/// Whether common readers take a scalar without quotes and tag for a string.
pub(super) fn is_always_text(text: &str) -> bool {
    Dialect::Plain.plain(text).0 == ValueType::String && ambiguity(text).is_none()
}

/// Says how common readers differ from the plain dialect for a scalar without quotes and tag.
pub(super) fn ambiguity(text: &str) -> Option<&'static str> {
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
    if old_boolean(text).is_some() {
        return Some("imported as a string, but YAML 1.1 reads a boolean: write true or false, or put it in quotes");
    }
    if !text.starts_with(|c: char| c.is_ascii_digit() || "+-.".contains(c)) {
        return None;
    }
    match (Dialect::Plain.number(text).is_some(), OLD_NUMBER.is_match(text)) {
        (true, true) => None,
        (true, false) => Some("imported as a number, but YAML 1.1 reads a string: write it like 0.5 or 1.0e+3"),
        (false, is_old) if is_old || NUMBER.is_match(text) || Dialect::Spring.number(text).is_some() => {
            Some("imported as a string, but some programs read a number: write a decimal number, or put it in quotes")
        }
        _ => DATE.is_match(text).then_some("imported as a string, but YAML 1.1 reads a date: put it in quotes"),
    }
}
