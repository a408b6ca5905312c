//! A namespace as a file. The model reads each format as a program would, and compares the result with the entries.

use std::collections::BTreeSet;

use saphyr_parser::{Event, Parser, ScalarStyle};
use serde_json::{Map, Value};

use super::environments::is_secret;
use super::layouts::Meaning;
use super::pure::merged;
use super::reads::Reading;
use super::references::Resolved;
use super::state::text;

/// A file may be refused if its values have this many bytes.
const LARGE_FILE_BYTES: usize = 7 << 20;

impl Reading<'_> {
    pub(super) fn check_file(
        &mut self,
        format: &str,
        entries: &[Resolved<'_>],
        sources: &[String],
    ) -> Result<(), String> {
        let (request, told) = (self.request, self.told);
        let bytes: usize = entries.iter().map(|it| text(&it.entry["value"]).len()).sum();
        if told.status == 413 && bytes > LARGE_FILE_BYTES || self.reports_unresolved(entries) {
            return Ok(());
        }
        self.check_not_erased(entries.iter().map(|it| &*it.entry))?;
        let is_hidden = |resolved: &Resolved<'_>| {
            let entry = self.concealed_resolved(resolved);
            if request.is_masked { resolved.uses_secret || is_secret(&entry) } else { !self.caller.may_see(&entry) }
        };
        let shown = Vec::from_iter(entries.iter().filter(|it| !is_hidden(it)).map(|it| &*it.entry));
        let Meaning { content, conflicts } = match request.layout.target(format) {
            Some(target) if sources.len() > 1 => {
                request.layout.meaning(format, &Vec::from_iter(&merged(&shown, sources, target)))
            }
            _ => request.layout.meaning(format, &shown),
        };
        if conflicts.iter().any(|keys| self.reports_conflict(keys)) {
            return Ok(());
        }
        if shown.len() < entries.len() {
            return self.check_status(if request.is_masked { 400 } else { 403 });
        }
        entries.iter().try_for_each(Resolved::must_succeed)?;
        if let Some(keys) = conflicts.first() {
            return Err(format!("it must be 422, because the format cannot represent {keys:?}"));
        }
        self.check_condition()?;
        match told.status.as_u16() {
            200 if !request.is_head => {
                self.learned.variables.check("the file", &content, &read(format, &told.body)?)?;
                self.keep_copy(&content)
            }
            304 if let Some(copy) = self.copy() => self.learned.variables.check("the unmodified file", &content, &copy),
            _ => Ok(()),
        }
    }

    fn reports_conflict(&self, expected: &BTreeSet<String>) -> bool {
        let is_expected =
            |keys: &Value| serde_json::from_value::<BTreeSet<String>>(keys.clone()).is_ok_and(|keys| keys == *expected);
        self.told.status == 422 && self.request.is_head || self.refuses_keys(is_expected)
    }
}

/// What a body means.
pub(super) fn read(format: &str, body: &Value) -> Result<Value, String> {
    let pair = |line: &str, value: fn(&str) -> Option<String>| {
        let (key, rest) = line.split_once(['=', ':'])?;
        Some((key.to_owned(), value(rest)?))
    };
    let read = match (format, body.as_str()) {
        ("json", _) => Some(body.clone()),
        (_, None) => None,
        ("toml", Some(file)) => toml::from_str(file).ok(),
        ("yaml" | "yml", Some(file)) => yaml(&mut Parser::new_from_str(file).map_while(|it| Some(it.ok()?.0))),
        ("properties", Some(file)) => file.lines().map(|line| pair(line, property)).collect(),
        ("dotenv", Some(file)) => dotenv(file),
        (_, Some(file)) => {
            shlex::split(file).and_then(|all| all.iter().map(|it| pair(it, |it| Some(it.into()))).collect())
        }
    };
    read.ok_or_else(|| format!("its body is not valid {format}"))
}

/// A value ends with its line, or with its quote.
fn dotenv(mut file: &str) -> Option<Value> {
    let mut all = Map::new();
    while !file.is_empty() {
        let (name, rest) = file.split_once('=')?;
        let (quote, rest) = rest.split_at(usize::from(rest.starts_with(['\'', '"'])));
        let (value, rest) = rest.split_once(&format!("{quote}\n"))?;
        all.insert(name.to_owned(), value.into());
        file = rest;
    }
    Some(all.into())
}

/// The escapes of `java.util.Properties` are those of JSON, and a backslash before any other character.
fn property(escaped: &str) -> Option<String> {
    let json = [":", "=", " ", "#", "!"]
        .iter()
        .fold(escaped.trim_start().to_owned(), |it, c| it.replace(&format!("\\{c}"), c));
    serde_json::from_str(&format!("\"{}\"", json.replace('"', "\\\""))).ok()
}

/// The next node. `None` at the end of its parent.
fn yaml<'a>(events: &mut impl Iterator<Item = Event<'a>>) -> Option<Value> {
    Some(match events.next()? {
        Event::StreamStart | Event::DocumentStart(..) => yaml(events)?,
        Event::Scalar(plain, ScalarStyle::Plain, ..) => serde_json::from_str(&plain).unwrap_or_else(|_| plain.into()),
        Event::Scalar(quoted, ..) => quoted.into(),
        Event::SequenceStart(..) => std::iter::from_fn(|| yaml(events)).collect(),
        Event::MappingStart(..) => {
            let name = |key: Value| key.as_str().map_or(key.to_string(), str::to_owned);
            std::iter::from_fn(|| Some((name(yaml(events)?), yaml(events)?))).collect()
        }
        _ => return None,
    })
}
