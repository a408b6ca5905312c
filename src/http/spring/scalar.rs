//! The value of a property. Spring reads YAML 1.1, in which `yes` is true and `010` is 8.

use crate::wire::ValueType;

/// A string, a number or a boolean. The last two are JSON.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Scalar {
    pub text: String,
    pub value_type: ValueType,
}

impl Scalar {
    pub fn new(text: impl Into<String>, value_type: ValueType) -> Scalar {
        Scalar { text: text.into(), value_type }
    }

    pub fn string(text: impl Into<String>) -> Scalar {
        Scalar::new(text, ValueType::String)
    }

    /// Reads a YAML scalar without quotes. Null is an empty string.
    pub fn plain(text: &str) -> Scalar {
        match text {
            "~" | "null" | "Null" | "NULL" => Scalar::string(""),
            "true" | "True" | "TRUE" | "yes" | "Yes" | "YES" | "on" | "On" | "ON" => {
                Scalar::new("true", ValueType::Boolean)
            }
            "false" | "False" | "FALSE" | "no" | "No" | "NO" | "off" | "Off" | "OFF" => {
                Scalar::new("false", ValueType::Boolean)
            }
            _ => number(text).map_or_else(|| Scalar::string(text), |json| Scalar::new(json, ValueType::Number)),
        }
    }
}

/// A number of YAML 1.1 as JSON. A decimal number keeps its digits.
fn number(text: &str) -> Option<String> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    if !unsigned.starts_with(|c: char| c.is_ascii_digit() || c == '.') {
        return None;
    }
    let digits = unsigned.replace('_', "");
    let json = if let Some(digits) = digits.strip_prefix("0x") {
        integer(digits, 16)?.to_string()
    } else if let Some(digits) = digits.strip_prefix("0b") {
        integer(digits, 2)?.to_string()
    } else if digits.contains(['.', 'e', 'E']) {
        float(&digits)?
    } else if digits.starts_with('0') {
        integer(&digits, 8)?.to_string()
    } else if let Some((first, rest)) = digits.split_once(':') {
        let add = |sum: u128, part: &str| {
            sum.checked_mul(60)?.checked_add(integer(part, 10).filter(|n| *n < 60 && part.len() <= 2)?)
        };
        rest.split(':').try_fold(integer(first, 10)?, add)?.to_string()
    } else {
        digits
    };
    let json = if text.starts_with('-') { format!("-{json}") } else { json };
    ValueType::Number.check(&json).is_ok().then_some(json)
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
