//! Writes an INI file. A value is in quotes if PHP requires them.

use std::collections::BTreeMap;

use super::is_unusual;
use crate::wire::{Entry, Labels, nesting};

/// The section of a key, which is its first name, and the rest. A key with one name has no section.
pub(crate) fn divide<'a>(key: &'a str, separator: &str, labels: Option<&Labels>) -> (&'a str, &'a str) {
    let end = match labels.is_some_and(|labels| labels.contains_key(nesting::LABEL)) {
        true => nesting::names(key, separator, labels)[0].len(),
        false => key.find(separator).unwrap_or(0),
    };
    if end == 0 || end == key.len() { ("", key) } else { (&key[..end], &key[end + separator.len()..]) }
}

/// The error names an entry that the format cannot represent.
pub fn write(entries: &[Entry], separator: &str) -> Result<String, String> {
    let mut sections = BTreeMap::<&str, String>::new();
    for Entry { key, value_type, value, labels, .. } in entries {
        let value = value_type.as_text(value);
        let (section, name) = divide(key, separator, labels.as_ref());
        let is_section = section.trim() == section && !section.contains(']') && !section.split(' ').any(is_unusual);
        if !is_section || !is_ini_name(name) || name.contains(':') || is_unusual(name) {
            return Err(format!("the key {key:?} is not a valid name in an INI file"));
        }
        if value.contains('\0') {
            return Err(format!("the value of {key:?} contains a zero byte"));
        }
        let has_comment = [" #", " ;", "\t#", "\t;"].iter().any(|sign| value.contains(sign));
        if value.contains(['\n', '\r'])
            || value.trim() != value
            || value.starts_with(['"', '\'', '#', ';'])
            || has_comment
        {
            return Err(format!("the value of {key:?} contains a line break, a comment sign, outer spaces or quotes"));
        }
        let quote = ini_quote(value)
            .ok_or_else(|| format!("the value of {key:?} contains an apostrophe and one of \" $ \\"))?;
        sections.entry(section).or_default().extend([name, " = ", quote, value, quote, "\n"]);
    }
    let section = |(name, text): (&str, String)| if name.is_empty() { text } else { format!("[{name}]\n{text}") };
    Ok(sections.into_iter().map(section).collect::<Vec<_>>().join("\n"))
}

/// PHP refuses these words as a name, and within a longer value without quotes.
fn is_php_word(word: &str) -> bool {
    ["true", "false", "on", "off", "yes", "no", "none", "null"].iter().any(|it| word.eq_ignore_ascii_case(it))
}

/// PHP accepts brackets only as one index at the end, like `hosts[0]`.
fn is_ini_name(name: &str) -> bool {
    let (name, index) = name.strip_suffix(']').and_then(|name| name.split_once('[')).unwrap_or((name, ""));
    !name.is_empty() && !is_php_word(name) && !name.contains(['[', '~']) && !index.contains(['[', ']'])
}

/// The quote in which PHP reads a value as it is.
fn ini_quote(value: &str) -> Option<&'static str> {
    let has_word = value.contains([' ', '\t']) && value.split([' ', '\t']).any(is_php_word);
    if !has_word && !value.contains([';', '=', '|', '&', '~', '!', '(', ')', '^', '"', '\'', '$']) {
        Some("")
    } else if !value.contains(['"', '$', '\\']) {
        Some("\"")
    } else {
        (!value.contains('\'')).then_some("'")
    }
}
