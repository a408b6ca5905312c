//! Replaces the variables in the values of a `.env` file, as shells, Docker Compose and most dotenv libraries do.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::limits::VALUE_BYTES_MAX;

use super::dialect::ALIAS_BYTES_MAX;

const UNKNOWN: &str = "programs replace a variable or a command in it, and the lines before it do not say with what: \
    write the value itself, in single quotes if it has a $";
const TOO_LARGE: &str = "its variables are not replaced, because the result would be too large";

/// A value in which variables were replaced.
#[derive(Debug)]
pub(crate) struct Replaced {
    /// The value with its variables.
    pub written: String,
    /// The variables that it has a part of, also through others.
    pub sources: BTreeSet<String>,
}

/// The variables of the lines that have been read.
#[derive(Default)]
pub(super) struct Scope {
    /// `None` if the value is not known.
    values: BTreeMap<String, Option<String>>,
    pub replaced: BTreeMap<String, Replaced>,
    added_bytes: usize,
}

impl Scope {
    /// Sets a variable. `dollars` are the offsets of the `$` in the value that are neither quoted nor escaped. Returns
    /// the new value if one of them begins a variable. The error says why programs would get another value.
    pub fn set(&mut self, name: &str, written: &str, dollars: &[usize]) -> Result<Option<String>, &'static str> {
        let expanded = self.expand(written, dollars);
        self.replaced.remove(name);
        let value = expanded.map(|expanded| {
            let (value, sources) = expanded?;
            self.replaced.insert(name.to_owned(), Replaced { written: written.to_owned(), sources });
            Some(value)
        });
        let known = value.as_ref().ok().map(|value| value.as_deref().unwrap_or(written).to_owned());
        self.values.insert(name.to_owned(), known);
        value
    }

    fn expand(&mut self, written: &str, dollars: &[usize]) -> Result<Option<(String, BTreeSet<String>)>, &'static str> {
        let mut value = String::new();
        let mut sources = BTreeSet::new();
        let mut copied = 0;
        for &at in dollars {
            let after = &written[at + 1..];
            if at < copied || !after.starts_with(|c: char| is_in_name(c) || "{($?!#*@-".contains(c)) {
                continue;
            }
            let (name, operation, length) = reference(after).ok_or(UNKNOWN)?;
            let known = self.values.get(name).and_then(Option::as_deref).ok_or(UNKNOWN)?;
            let text = match operation.strip_prefix(":-") {
                Some(default) if known.is_empty() && !default.contains('$') => default,
                Some(_) if !known.is_empty() => known,
                None if operation.is_empty() => known,
                _ => return Err(UNKNOWN),
            };
            let indirect = self.replaced.get(name).into_iter().flat_map(|replaced| &replaced.sources);
            self.added_bytes += text.len();
            if self.added_bytes > ALIAS_BYTES_MAX || value.len() + text.len() > VALUE_BYTES_MAX {
                return Err(TOO_LARGE);
            }
            for source in indirect.map(String::as_str).chain([name]) {
                self.added_bytes += source.len() + size_of::<String>();
                sources.insert(source.to_owned());
            }
            value.extend([&written[copied..at], text]);
            copied = at + 1 + length;
        }
        Ok((copied > 0).then(|| (value + &written[copied..], sources)))
    }
}

fn is_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// Parses `NAME`, `{NAME}` or `{NAME:-default}` after a `$`. Returns the name, what follows it in the braces, and the
/// length of it all.
fn reference(text: &str) -> Option<(&str, &str, usize)> {
    let end_of_name = |text: &str| text.find(|c| !is_in_name(c)).unwrap_or(text.len());
    let Some(braced) = text.strip_prefix('{') else {
        let length = end_of_name(text);
        return Some((&text[..length], "", length));
    };
    let (inside, _) = braced.split_once('}').filter(|(inside, _)| !inside.contains('{'))?;
    let (name, operation) = inside.split_at(end_of_name(inside));
    Some((name, operation, inside.len() + 2))
}
