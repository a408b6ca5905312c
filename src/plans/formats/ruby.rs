//! YAML for Ruby, which reads `:name` as a symbol, and `":name"` as text. Other programs read text from both.

use std::collections::BTreeMap;

use confman_core::syntax::write;
use confman_core::wire::ValueType;
use serde_json::value::RawValue;

use super::keys::Value;
use super::nested::Style;
use super::{Leaf, Problems};

/// The pseudo-headers of HTTP/2, which proxies have as names.
const HEADERS: [&str; 6] = [":authority", ":method", ":path", ":protocol", ":scheme", ":status"];

/// A deeper list stays on one line, because indentation would multiply its size.
const BLOCK_LEVELS_MAX: usize = 8;

/// Like [`Style::QUOTED`], but symbols have no quotes.
pub(super) const STYLE: Style = Style { name, value };

/// An address like `:8080` is not a symbol.
pub(super) fn is_symbol(text: &str) -> bool {
    let Some(name) = text.strip_prefix(':') else { return false };
    name.starts_with(|c: char| c.is_alphabetic() || c == '_')
        && name.chars().all(|c| c.is_alphanumeric() || "_-./?!".contains(c))
}

/// Whether a document that has this name is one for Ruby.
pub(super) fn is_evidence(name: &str) -> bool {
    is_symbol(name) && !HEADERS.contains(&name)
}

/// Rails takes the first database of an environment as its default, and a written file has them sorted.
pub(super) fn check_order_of_databases(leaves: &[Leaf], separator: &str, changes: &mut Problems) {
    let mut first_databases = BTreeMap::new();
    for leaf in leaves {
        let names: Vec<&str> = leaf.key.splitn(4, separator).collect();
        if let [environment, database, "database" | "url"] = names[..] {
            let first = *first_databases.entry(environment).or_insert(database);
            if first == "primary" && database < first {
                let why = "entries are sorted, so Rails would take this database for the default: use --whole";
                return changes.add(leaf.line, format!("{:?}: {why}", leaf.key));
            }
        }
    }
}

fn name(text: &mut String, name: &str) {
    if is_symbol(name) { text.push_str(name) } else { write::name(text, name) }
}

fn value(text: &mut String, (value_type, value): Value<'_>, level: usize) -> Result<(), &'static str> {
    if value_type == ValueType::String {
        return string(text, value);
    }
    if value_type == ValueType::Json {
        return json(text, value, level);
    }
    write::value(text, value, value_type.is_json())
}

fn json(text: &mut String, value: &str, level: usize) -> Result<(), &'static str> {
    let may_be_block = level < BLOCK_LEVELS_MAX && value.split('"').any(is_symbol);
    let items: Vec<&RawValue> = if may_be_block { serde_json::from_str(value).unwrap_or_default() } else { Vec::new() };
    if items.is_empty() {
        return write::value(text, value, true);
    }
    // Some parsers refuse a symbol in brackets.
    text.truncate(text.trim_end().len());
    let start = format!("\n{}- ", "  ".repeat(level + 1));
    for item in items {
        text.push_str(&start);
        match serde_json::from_str::<String>(item.get()) {
            Ok(item) => string(text, &item)?,
            Err(_) => json(text, item.get(), level + 1)?,
        }
    }
    Ok(())
}

fn string(text: &mut String, value: &str) -> Result<(), &'static str> {
    if !is_symbol(value) {
        return write::value(text, value, false);
    }
    text.push_str(value);
    Ok(())
}
