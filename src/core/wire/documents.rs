//! YAML documents as JSON values, by the core schema of YAML 1.2.

use serde_json::{Number, Value};

use crate::syntax::tree::{Builder, Kind, Node, Rules};
use crate::syntax::yaml::keyword;

const RULES: Rules = Rules { depth_max: 128, added_bytes_max: 8 << 20, name: |_, text| text.to_owned() };

/// The documents of a text, with aliases and merge keys expanded. A text without any is one null.
pub fn yaml_documents(text: &str) -> Result<Vec<Value>, String> {
    let roots = Builder::new(RULES).documents(text).map_err(|error| error.to_string())?;
    if roots.is_empty() { Ok(vec![Value::Null]) } else { roots.iter().map(|root| value(root)).collect() }
}

fn value(node: &Node) -> Result<Value, String> {
    match &node.kind {
        Kind::Scalar { text, is_plain } => {
            scalar(text, *is_plain, node.tag.as_deref()).map_err(|what| format!("line {}: {what}", node.line))
        }
        Kind::List(items) => items.iter().map(|item| value(item)).collect(),
        Kind::Map(members) => members.iter().map(|it| Ok((it.name.as_str(), value(&it.value)?))).collect(),
    }
}

/// A tag outside of the core schema says nothing about the type.
fn scalar(text: &str, is_plain: bool, tag: Option<&str>) -> Result<Value, String> {
    let fits: fn(&Value) -> bool = match tag.and_then(|tag| tag.strip_prefix("!!")) {
        Some("null") => Value::is_null,
        Some("bool") => Value::is_boolean,
        Some("int") => |value| value.as_f64().is_some_and(|it| it.fract() == 0.0),
        Some("float") => Value::is_number,
        None if is_plain && tag != Some("!") => |_| true,
        _ => return Ok(text.into()),
    };
    let value = match keyword(text) {
        Some("null") => Value::Null,
        Some(word) => Value::Bool(word == "true"),
        None => number(text)?.map_or_else(|| text.into(), Value::Number),
    };
    Some(value).filter(fits).ok_or_else(|| "a scalar is not what its tag says".to_owned())
}

fn number(text: &str) -> Result<Option<Number>, String> {
    let finite = |float| Number::from_f64(float).map(Some).ok_or("JSON has no infinity and no NaN".to_owned());
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    if matches!(unsigned, ".inf" | ".Inf" | ".INF") || matches!(text, ".nan" | ".NaN" | ".NAN") {
        return finite(f64::NAN);
    }
    for (prefix, radix) in [("0x", 16), ("0o", 8)] {
        let Some(digits) = text.strip_prefix(prefix).filter(|digits| !digits.is_empty()) else { continue };
        let float =
            digits.chars().try_fold(0.0, |sum, it| Some(sum * f64::from(radix) + f64::from(it.to_digit(radix)?)));
        let Some(float) = float else { return Ok(None) };
        return u64::from_str_radix(digits, radix).map_or_else(|_| finite(float), |it| Ok(Some(it.into())));
    }
    // Apart from words such as `inf`, Rust reads the same decimal numbers as YAML.
    if !unsigned.starts_with(|it: char| it.is_ascii_digit() || it == '.') {
        return Ok(None);
    }
    match text.parse().ok().and_then(Number::from_i128) {
        Some(integer) => Ok(Some(integer)),
        None => text.parse().map_or(Ok(None), finite),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn documents_become_json() {
        for (text, documents) in [
            ("# nothing", json!([null])),
            ("1\n---\na:\n", json!([1, {"a": null}])),
            ("[~, True, no, 0x1f, 0o7, -01, .5, 1e3, inf]", json!([[null, true, "no", 31, 7, -1, 0.5, 1e3, "inf"]])),
            ("['1', !!str 1, !!int '1', ! 1, 1.2.3]", json!([["1", "1", 1, "1", "1.2.3"]])),
            ("{0x1: a, .inf: b, '<<': c}", json!([{"0x1": "a", ".inf": "b", "<<": "c"}])),
            ("[&a {x: 1, y: 1}, {x: 2, <<: [*a, {y: 3}]}]", json!([[{"x": 1, "y": 1}, {"x": 2, "y": 1}]])),
        ] {
            assert_eq!(yaml_documents(text).map(Value::Array), Ok(documents), "{text}");
        }
    }

    #[test]
    fn what_json_cannot_hold_is_refused() {
        let deep = |inner: &str| format!("{}{inner}{}", "[".repeat(70), "]".repeat(70));
        let long = format!("[&a {}, {}]", "x".repeat(9000), "*a, ".repeat(1000));
        let many = format!("[&a [{}], {}]", "1, ".repeat(1000), "*a, ".repeat(1000));
        let deep = format!("- &a {}\n- {}", deep("1"), deep("*a"));
        for (text, cause) in [
            ("-.inf", "infinity"),
            ("[a]: 1", "a key"),
            ("&a [*a]", "alias"),
            ("!!int x", "tag"),
            (&long, "more than 8 MiB"),
            (&many, "more than 1000000 nodes"),
            (&deep, "levels"),
        ] {
            assert!(yaml_documents(text).unwrap_err().contains(cause), "{cause}");
        }
    }
}
