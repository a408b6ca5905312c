//! A table of the configuration file, with the values that the environment and command line options override. Each
//! access checks the value, and records the error or the effective value, so that all errors can be reported at once.

use std::cell::RefCell;
use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::settings::{self, Fallback, Form};
use super::sources::{Effective, Origin, Overrides};
use super::units::{HostPort, format_bytes, format_duration, is_base_url, parse_bytes, parse_duration};

/// The sources, errors and effective values of a configuration while it is loaded.
pub(super) struct LoadContext<'t> {
    file: &'t str,
    text: &'t str,
    overrides: Overrides,
    errors: RefCell<Vec<(Location, String)>>,
    effective: RefCell<Vec<Effective>>,
}

/// The location of an error, in the order in which errors are in_list.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Location {
    Line(usize),
    /// An environment variable or an option.
    Named(String),
}

impl<'t> LoadContext<'t> {
    pub fn new(file: &'t str, text: &'t str, overrides: Overrides) -> LoadContext<'t> {
        let context = LoadContext {
            file,
            text,
            overrides,
            errors: RefCell::new(Vec::new()),
            effective: RefCell::new(Vec::new()),
        };
        for (variable, meant) in &context.overrides.typos {
            let what = format!("unknown setting; did you mean {meant}?");
            context.errors.borrow_mut().push((Location::Named(variable.clone()), what));
        }
        context
    }

    fn line(&self, offset: usize) -> usize {
        1 + self.text.bytes().take(offset).filter(|byte| *byte == b'\n').count()
    }

    /// File name and line number.
    fn location(&self, offset: usize) -> String {
        format!("{}:{}", self.file, self.line(offset))
    }

    /// Adds an error at a byte offset of the file.
    pub fn add_error(&self, offset: usize, what: impl Into<String>) {
        let error = (Location::Line(self.line(offset)), what.into());
        let mut errors = self.errors.borrow_mut();
        // Each reader of a section finds its unknown keys.
        if !errors.contains(&error) {
            errors.push(error);
        }
    }

    fn record(&self, name: String, value: String, origin: Origin) {
        self.effective.borrow_mut().push(Effective { name, value, origin });
    }

    /// All errors: first those of the file as `file:line: what`, sorted by line, then the others as `VARIABLE: what`.
    pub fn errors(&self) -> Vec<String> {
        let mut found = self.errors.borrow().clone();
        found.sort_by(|(one, _), (other, _)| one.cmp(other));
        let lines = found.into_iter().map(|(location, what)| match location {
            Location::Line(line) => format!("{}:{line}: {what}", self.file),
            Location::Named(name) => format!("{name}: {what}"),
        });
        lines.collect()
    }

    /// The effective settings, in the order of the table of settings, and the names of unknown variables.
    pub fn into_effective(self) -> (Vec<Effective>, Vec<String>) {
        let position = |name: &str| settings::SETTINGS.iter().position(|setting| setting.name.starts_with(name));
        let mut effective = self.effective.into_inner();
        effective.sort_by_key(|one| position(&one.name));
        (effective, self.overrides.ignored)
    }
}

/// A table of the configuration file.
pub(super) struct Section<'p, 't> {
    context: &'p LoadContext<'t>,
    /// The name, like `http`; empty at the top level.
    name: String,
    /// The heading in the file, like `[http]` or `[[members]]`.
    heading: String,
    offset: usize,
    table: Option<&'p DeTable<'t>>,
    /// It is an element of a list of tables. Variables and options cannot override its values.
    in_list: bool,
}

/// A value from one of the sources.
enum Raw<'p, 't> {
    File(&'p Spanned<DeValue<'t>>),
    /// From an environment variable or an option.
    Override(&'p str),
}

impl Raw<'_, '_> {
    fn text(&self) -> Option<&str> {
        match self {
            Raw::File(value) => value.get_ref().as_str(),
            Raw::Override(text) => Some(text),
        }
    }

    fn integer(&self) -> Option<u64> {
        match self {
            Raw::File(value) => {
                let integer = value.get_ref().as_integer()?;
                u64::from_str_radix(integer.as_str(), integer.radix()).ok()
            }
            Raw::Override(text) => text.parse().ok(),
        }
    }

    fn shown(&self) -> String {
        match self {
            Raw::File(value) => shown(value.get_ref()),
            Raw::Override(text) => format!("{text:?}"),
        }
    }
}

impl<'p, 't> Section<'p, 't> {
    /// Creates a section, and reports unknown settings in it. `None` is an empty table.
    fn new(
        context: &'p LoadContext<'t>,
        (name, heading): (String, String),
        offset: usize,
        table: Option<&'p DeTable<'t>>,
    ) -> Section<'p, 't> {
        let in_list = heading.starts_with("[[");
        let section = Section { context, name, heading, offset, table, in_list };
        let allowed = settings::keys_of(&section.name);
        for key in table.into_iter().flat_map(|table| table.keys()) {
            if !allowed.contains(&key.get_ref().as_ref()) {
                section.reject_unknown(key.span().start, key.get_ref(), &allowed);
            }
        }
        section
    }

    /// The whole file.
    pub fn top(context: &'p LoadContext<'t>, table: &'p DeTable<'t>) -> Section<'p, 't> {
        Section::new(context, (String::new(), String::new()), 0, Some(table))
    }

    fn reject_unknown(&self, offset: usize, key: &str, allowed: &[&str]) {
        let hint = closest(key, allowed).map(|name| format!("; did you mean `{name}`?")).unwrap_or_default();
        let place = if self.name.is_empty() { "at the top level".to_owned() } else { format!("in {}", self.heading) };
        let (path, allowed) = (self.path(key), allowed.join(", "));
        self.context.add_error(offset, format!("`{path}` is not a setting{hint} (allowed {place}: {allowed})"));
    }

    fn path(&self, key: &str) -> String {
        if self.name.is_empty() { key.to_owned() } else { format!("{}.{key}", self.name) }
    }

    fn in_file(&self, key: &str) -> Option<&'p Spanned<DeValue<'t>>> {
        self.table?.get(key)
    }

    fn override_for(&self, key: &str) -> Option<&'p (&'static str, Origin, String)> {
        let path = self.path(key);
        let given = &self.context.overrides.given;
        given.iter().find(|(name, ..)| !self.in_list && *name == path)
    }

    fn get(&self, key: &str) -> Option<Raw<'p, 't>> {
        match self.override_for(key) {
            Some((_, _, text)) => Some(Raw::Override(text)),
            None => self.in_file(key).map(Raw::File),
        }
    }

    /// The source of the value.
    pub fn origin(&self, key: &str) -> Origin {
        match (self.override_for(key), self.in_file(key)) {
            (Some((_, origin, _)), _) => origin.clone(),
            (None, Some(value)) => Origin::File(self.context.location(value.span().start)),
            (None, None) => Origin::Default,
        }
    }

    /// Records the effective value. Elements of a list are recorded by [`Section::record_table`].
    fn record(&self, key: &str, value: String) {
        self.record_with_origin(key, value, self.origin(key));
    }

    /// Records an effective value that comes from another source, like a default.
    pub fn record_with_origin(&self, key: &str, value: String, origin: Origin) {
        if !self.in_list {
            let value = if settings::find(&self.path(key)).is_secret() { "(secret)".to_owned() } else { value };
            self.context.record(self.path(key), value, origin);
        }
    }

    /// Records the values of an element of a list, on one line.
    pub fn record_table(&self, value: String) {
        self.context.record(self.name.clone(), value, Origin::File(self.context.location(self.offset)));
    }

    /// Reports a setting as invalid, at the location of its value, or of its table if it is missing.
    pub fn reject(&self, key: &str, why: impl fmt::Display) {
        let what = format!("`{}` {why}", self.path(key));
        match self.override_for(key) {
            Some((_, origin, _)) => {
                self.context.errors.borrow_mut().push((Location::Named(origin.to_string()), what));
            }
            None => self.context.add_error(self.in_file(key).map_or(self.offset, |value| value.span().start), what),
        }
    }

    /// Whether the setting has a value, valid or not.
    pub fn has(&self, key: &str) -> bool {
        self.get(key).is_some()
    }

    /// A string, without any check or error.
    pub fn peek(&self, key: &str) -> Option<String> {
        self.get(key)?.text().map(str::to_owned)
    }

    /// A table within this one. Empty if it is missing.
    pub fn section(&self, key: &str) -> Section<'p, 't> {
        let found = self.in_file(key);
        let table = found.and_then(|value| value.get_ref().as_table());
        if found.is_some() && table.is_none() {
            self.reject(key, format!("must be a table: [{}]", self.path(key)));
        }
        let offset = found.map_or(self.offset, |value| value.span().start);
        let path = self.path(key);
        let heading = format!("[{path}]");
        Section::new(self.context, (path, heading), offset, table)
    }

    /// A list of tables, like `[[members]]`. Empty if it is missing.
    pub fn sections(&self, key: &str) -> Vec<Section<'p, 't>> {
        let Some(found) = self.in_file(key) else { return Vec::new() };
        let path = self.path(key);
        let tables = found.get_ref().as_array().into_iter().flat_map(|array| array.iter());
        let read: Option<Vec<_>> = tables.map(|item| Some((item.span().start, item.get_ref().as_table()?))).collect();
        match read.filter(|_| found.get_ref().is_array()) {
            Some(tables) => tables
                .into_iter()
                .map(|(offset, table)| {
                    let name = (path.clone(), format!("[[{path}]]"));
                    Section::new(self.context, name, offset, Some(table))
                })
                .collect(),
            None => {
                self.reject(key, format!("must be a list of tables: [[{path}]]"));
                Vec::new()
            }
        }
    }

    /// A string. `None` if it is missing or has another type.
    pub fn string(&self, key: &str) -> Option<String> {
        let found = self.get(key)?;
        match found {
            Raw::Override(text) => Some(text.to_owned()),
            Raw::File(value) => {
                let text = value.get_ref().as_str().map(str::to_owned);
                if text.is_none() {
                    self.reject(key, format!("must be a string in quotes, not {}", type_name(value.get_ref())));
                }
                text
            }
        }
    }

    /// A list of strings, or one string in which commas separate them. Empty if it is missing.
    pub fn strings(&self, key: &str) -> Vec<String> {
        let split =
            |text: &str| text.split(',').map(str::trim).filter(|it| !it.is_empty()).map(str::to_owned).collect();
        let found: Option<Vec<String>> = match self.get(key) {
            None => return Vec::new(),
            Some(Raw::Override(text)) => Some(split(text)),
            Some(Raw::File(value)) => match value.get_ref().as_array() {
                Some(all) => all.iter().map(|one| one.get_ref().as_str().map(str::to_owned)).collect(),
                None => value.get_ref().as_str().map(split),
            },
        };
        match &found {
            Some(all) => self.record_with_origin(key, format!("{all:?}"), self.origin(key)),
            None => self.reject(key, "must be a list of strings in quotes"),
        }
        found.unwrap_or_default()
    }

    /// A required string that must pass `check`. `rule` describes the check in error messages.
    pub fn required_string(&self, key: &str, rule: &str, check: impl Fn(&str) -> bool) -> Option<String> {
        if self.get(key).is_none() {
            self.reject(key, format!("is missing: {rule}"));
        }
        self.checked_string(key, rule, check)
    }

    /// An optional string that must pass `check`.
    pub fn checked_string(&self, key: &str, rule: &str, check: impl Fn(&str) -> bool) -> Option<String> {
        let found = self.string(key)?;
        if !check(&found) {
            self.reject(key, format!("is {found:?}: {rule}"));
            return None;
        }
        self.record(key, format!("{found:?}"));
        Some(found)
    }

    /// A host and port, like `127.0.0.1:7400`.
    pub fn address(&self, key: &str) -> Option<String> {
        let rule = format!("it must be {}", Form::Address.rule());
        self.checked_string(key, &rule, |text| HostPort::parse(text).is_some())
    }

    /// A base URL, like `http://10.0.0.1:7400`.
    pub fn base_url(&self, key: &str) -> Option<String> {
        let rule = format!("it must be {}", Form::Url.rule());
        self.checked_string(key, &rule, is_base_url)
    }

    /// A whole number. If it is missing or invalid, its default, if it has one.
    pub fn integer(&self, key: &str) -> Option<u64> {
        let Form::Number { min, max } = self.form(key) else { panic!("{key} is not a number") };
        self.bounded(key, min..=max, |raw| raw.integer(), |text| text.parse().ok(), u64::to_string)
    }

    /// A duration, like `"500ms"`.
    pub fn duration(&self, key: &str) -> Duration {
        let Form::Duration { min, max } = self.form(key) else { panic!("{key} is not a duration") };
        let read = |raw: &Raw<'_, '_>| raw.text().and_then(parse_duration);
        let found =
            self.bounded(key, min..=max, read, parse_duration, |value| format!("{:?}", format_duration(*value)));
        found.expect("every duration has a default")
    }

    /// A size, like `"16MiB"` or a plain number of bytes.
    pub fn bytes(&self, key: &str) -> u64 {
        let Form::Size { min, max } = self.form(key) else { panic!("{key} is not a size") };
        let read = |raw: &Raw<'_, '_>| raw.integer().or_else(|| raw.text().and_then(parse_bytes));
        let found = self.bounded(key, min..=max, read, parse_bytes, |value| format!("{:?}", format_bytes(*value)));
        found.expect("every size has a default")
    }

    /// One of several words.
    pub fn choice<T: Copy>(&self, key: &str, choices: &[(&str, T)]) -> Option<T> {
        let Form::OneOf(words) = self.form(key) else { panic!("{key} is not a choice") };
        assert!(choices.iter().map(|(word, _)| word).eq(words), "the table of settings has other words for {key}");
        let (given, fallback) = (self.string(key), self.fallback(key));
        let found = given.clone().or(fallback.map(str::to_owned))?;
        let chosen = choices.iter().find(|(word, _)| *word == found).map(|(_, value)| *value);
        if chosen.is_some() {
            self.record(key, format!("{found:?}"));
        } else {
            let hint = closest(&found, words).map(|word| format!(" (did you mean `{word}`?)")).unwrap_or_default();
            self.reject(key, format!("is {found:?}{hint}: it must be one of {}", words.join(", ")));
        }
        chosen
    }

    fn form(&self, key: &str) -> Form {
        settings::find(&self.path(key)).form
    }

    /// The default, as in a configuration file.
    pub fn fallback(&self, key: &str) -> Option<&'static str> {
        match settings::find(&self.path(key)).fallback {
            Fallback::Value(text) => Some(text),
            Fallback::Required | Fallback::Other(_) => None,
        }
    }

    fn bounded<T: PartialOrd>(
        &self,
        key: &str,
        allowed: RangeInclusive<T>,
        read: impl Fn(&Raw<'_, '_>) -> Option<T>,
        parse: impl Fn(&str) -> Option<T>,
        show: impl Fn(&T) -> String,
    ) -> Option<T> {
        let fallback = || self.fallback(key).map(|text| parse(text).expect("defaults are valid"));
        let value = match self.get(key) {
            None => fallback(),
            Some(raw) => match read(&raw).filter(|value| allowed.contains(value)) {
                Some(value) => Some(value),
                None => {
                    self.reject(key, format!("is {}: it must be {}", raw.shown(), self.form(key).rule()));
                    return fallback();
                }
            },
        };
        if let Some(value) = &value {
            self.record(key, show(value));
        }
        value
    }
}

fn type_name(value: &DeValue<'_>) -> &'static str {
    match value {
        DeValue::String(_) => "a string",
        DeValue::Integer(_) | DeValue::Float(_) => "a number",
        DeValue::Boolean(_) => "true or false",
        DeValue::Datetime(_) => "a date",
        DeValue::Array(_) => "a list",
        DeValue::Table(_) => "a table",
    }
}

fn shown(value: &DeValue<'_>) -> String {
    match value {
        DeValue::String(text) => format!("{text:?}"),
        DeValue::Integer(number) => number.as_str().to_owned(),
        DeValue::Float(number) => number.as_str().to_owned(),
        other => type_name(other).to_owned(),
    }
}

/// The name that the user probably meant: it differs only in case and separators, or in at most a third of its letters.
pub(super) fn closest<'a>(word: &str, names: &[&'a str]) -> Option<&'a str> {
    let plain = |text: &str| text.replace(['_', '-'], "").to_lowercase();
    let word = plain(word);
    let scored = names.iter().map(|name| (strsim::levenshtein(&word, &plain(name)), *name));
    scored.filter(|(edits, name)| *edits <= 1.max(name.len() / 3)).min().map(|(_, name)| name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typos_are_corrected() {
        let names = ["heartbeat", "electionTimeoutMin", "electionTimeoutMax"];
        assert_eq!(closest("hartbeat", &names), Some("heartbeat"));
        assert_eq!(closest("election_timeout_max", &names), Some("electionTimeoutMax"));
        assert_eq!(closest("colour", &names), None);
    }
}
