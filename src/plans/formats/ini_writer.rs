//! Writes an INI file. A value has the quotes of the file that it comes from, or those that PHP requires.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::wire::{Entry, Labels, ValueType, nesting};

use super::{ini, is_unusual, spelling};

/// The value of the type `json` that stands for a section without settings.
pub(super) const EMPTY_SECTION: &str = "{}";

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
    let filled: BTreeSet<&str> =
        entries.iter().map(|entry| divide(&entry.key, separator, entry.labels.as_ref()).0).collect();
    for entry @ Entry { key, value_type, value, labels, .. } in entries {
        let is_empty = *value_type == ValueType::Json && value == EMPTY_SECTION && !filled.contains(key.as_str());
        if is_empty && is_section(key) && !key.contains('"') {
            sections.entry(key).or_default();
            continue;
        }
        let value = value_type.as_text(value);
        let (section, name) = divide(key, separator, labels.as_ref());
        if !is_section(section) || !is_ini_name(name) || name.contains(':') || is_unusual(name) {
            return Err(format!("the key {key:?} is not a valid name in an INI file"));
        }
        if value.contains('\0') {
            return Err(format!("the value of {key:?} contains a zero byte"));
        }
        let quote = kept_quote(entry, value).map_or_else(|| php_quote(value), Ok);
        let quote = quote.map_err(|why| format!("the value of {key:?} {why}"))?;
        sections.entry(section).or_default().extend([name, " = ", quote, value, quote, "\n"]);
    }
    let section = |(name, text): (&str, String)| if name.is_empty() { text } else { format!("[{name}]\n{text}") };
    Ok(sections.into_iter().map(section).collect::<Vec<_>>().join("\n"))
}

fn is_section(name: &str) -> bool {
    name.trim() == name && !name.contains(']') && !name.split(' ').any(is_unusual)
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

/// The quote that the label of an entry names, if the value is read from it as it is.
fn kept_quote(entry: &Entry, value: &str) -> Option<&'static str> {
    let quote = match spelling::label(entry, spelling::INI)? {
        spelling::PLAIN => "",
        spelling::SINGLE_QUOTED => "'",
        spelling::DOUBLE_QUOTED => "\"",
        _ => return None,
    };
    let (read, _) = ini::value_of([quote, value, quote].concat().trim());
    (read.is_ok_and(|read| read == value) && !value.contains(['\n', '\r'])).then_some(quote)
}

/// The quote in which PHP reads a value as it is. The error says why there is none.
pub(super) fn php_quote(value: &str) -> Result<&'static str, &'static str> {
    let has_comment = [" #", " ;", "\t#", "\t;"].iter().any(|sign| value.contains(sign));
    if value.contains(['\n', '\r']) || value.trim() != value || value.starts_with(['"', '\'', '#', ';']) || has_comment
    {
        return Err("contains a line break, a comment sign, outer spaces or quotes");
    }
    let has_word = value.contains([' ', '\t']) && value.split([' ', '\t']).any(is_php_word);
    if !has_word && !value.contains([';', '=', '|', '&', '~', '!', '(', ')', '^', '"', '\'', '$']) {
        Ok("")
    } else if !value.contains(['"', '$', '\\']) {
        Ok("\"")
    } else {
        (!value.contains('\'')).then_some("'").ok_or("contains an apostrophe and one of \" $ \\")
    }
}
