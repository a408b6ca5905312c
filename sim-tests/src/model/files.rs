//! A namespace as a file. The model reads each format as a program would, and compares the result with the entries.

use saphyr_parser::{Event, Parser, ScalarStyle};
use serde_json::{Map, Value};

use super::environments::is_secret;
use super::reads::Reading;
use super::state::text;

/// A file may be refused if its values have this many bytes.
const LARGE_FILE_BYTES: usize = 7 << 20;

impl Reading<'_> {
    pub(super) fn check_file(&mut self, format: &str, entries: Vec<&Value>) -> Result<(), String> {
        let (request, told) = (self.request, self.told);
        if told.status == 413 && entries.iter().map(|it| text(&it["value"]).len()).sum::<usize>() > LARGE_FILE_BYTES {
            return Ok(());
        }
        match entries
            .iter()
            .map(|entry| self.veiled(entry))
            .find(|entry| is_secret(entry) && (request.is_masked || !self.caller.may_see(entry)))
        {
            Some(_) => return self.check_status(if request.is_masked { 400 } else { 403 }),
            None => self.check_condition()?,
        }
        let file = Value::from_iter(entries.into_iter().map(|entry| match (format, text(&entry["key"])) {
            ("json" | "yaml", key) => (key.to_owned(), typed(entry)),
            ("properties", key) => (key.to_owned(), entry["value"].clone()),
            (_, key) => (key.to_uppercase().replace(|c: char| !c.is_alphanumeric(), "_"), entry["value"].clone()),
        }));
        match told.status.as_u16() {
            200 if !request.is_head => {
                self.learned.variables.check("the file", &file, &read(format, &told.body)?).and(self.keep_copy(&file))
            }
            304 if let Some(copy) = self.copy() => self.learned.variables.check("the unmodified file", &file, &copy),
            _ => Ok(()),
        }
    }
}

/// The value of an entry in JSON.
pub fn typed(entry: &Value) -> Value {
    let is_typed = entry["type"] != "string" && entry["type"] != "yaml";
    let typed = is_typed.then(|| serde_json::from_str(text(&entry["value"])).ok()).flatten();
    typed.unwrap_or_else(|| entry["value"].clone())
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
