//! The templates of `confman render`.
//!
//! MiniJinja writes `True` and `None`, rounds numbers, and does not say which name is undefined. These files change that:
//!
//! | file | contents |
//! |---|---|
//! | `values.rs` | stored values in a template, and their text |
//! | `filters.rs`, `ordering.rs` | filters and tests that handle these values |
//! | `translation/` | writes a template again, with filters for its operators, lookups and loops |
//! | `operators.rs`, `missing.rs`, `loops.rs` | those filters |
//!
//! It does not limit memory either. `meter.rs` counts it, `growth.rs` predicts it, and `source.rs` bounds the compiler.
//! `namespace.rs` and `lists.rs` have the values that outlast a round of a loop.

#[cfg(test)]
mod comparison;
mod filters;
mod growth;
mod lists;
mod loops;
mod meter;
mod missing;
mod namespace;
mod operators;
mod ordering;
mod source;
#[cfg(test)]
mod tests;
mod translation;
mod values;

use std::collections::BTreeMap;
use std::path::Path;

use confman_core::wire::{Entry, ValueType};
use minijinja::{
    AutoEscape, Environment, Error, ErrorKind, Output, State, UndefinedBehavior, Value, context, escape_formatter,
};

use self::missing::Missing;
use self::translation::Translation;
use crate::Failure;
use crate::input::InputOptions;

/// The instructions that one rendering may execute: enough for a loop over 100,000 entries.
const FUEL: u64 = if cfg!(test) { 20_000 } else { 100_000_000 };
/// The longest escape of one byte in HTML.
const ESCAPE_BYTES_MAX: usize = 6;
const NAME: &str = "template";

/// The key, the type and the value of an entry.
type Stored<'a> = (&'a str, ValueType, &'a str);

/// A template with valid syntax.
pub(super) struct Template {
    source: String,
    translation: Translation,
}

impl Template {
    /// Reads a file, or standard input for `-`.
    pub fn read(path: &Path, input: &InputOptions) -> Result<Template, Failure> {
        let invalid = |why: String| Failure::invalid(format!("cannot use the template {}: {why}", path.display()));
        let text = input.file_or_stdin(path).map_err(|error| invalid(error.to_string()))?;
        Template::new(&text).map_err(invalid)
    }

    fn new(text: &str) -> Result<Template, String> {
        source::check(text)?;
        let translation = translation::translate(text)?;
        environment().template_from_named_str(NAME, &translation.text).map_err(|error| error.to_string())?;
        Ok(Template { source: text.to_owned(), translation })
    }

    pub fn render(&self, namespace: &str, entries: &[Entry]) -> Result<String, String> {
        let stored = Vec::from_iter(entries.iter().map(|it| (it.key.as_str(), it.value_type, it.value.as_str())));
        self.fill(namespace, &stored, entries.iter().any(|entry| entry.secret))
    }

    fn fill(&self, namespace: &str, entries: &[Stored<'_>], has_secrets: bool) -> Result<String, String> {
        let start_meter = || meter::start(entries.iter().map(|(key, _, value)| key.len() + value.len()));
        start_meter();
        let names = self.names(namespace, entries).map_err(|error| error.detail().unwrap_or_default().to_owned())?;
        // The stored values and those of the template have a limit each.
        start_meter();
        let mut environment = environment();
        environment.set_formatter(write);
        let constants = self.translation.constants.clone();
        environment.add_filter("_constant", move |index: usize| constants[index].clone());
        filters::add(&mut environment);
        loops::add(&mut environment);
        namespace::add(&mut environment);
        operators::add(&mut environment);
        ordering::add(&mut environment);
        let missing = Missing::default();
        missing.record(&mut environment);
        environment.render_named_str(NAME, &self.translation.text, names).map_err(|error| {
            let (kind, line) = (error.kind(), error.line().unwrap_or_default());
            // A computed name and the details of an error can quote a value.
            let mut names = missing.names().clone();
            names.retain(|name| !has_secrets || self.source.contains(name));
            if kind == ErrorKind::UndefinedError && !names.is_empty() {
                let names = Vec::from_iter(names.iter().map(|name| format!("{name:?}")));
                format!("{kind}: {} (in {NAME}:{line})", names.join(", "))
            } else if kind == meter::EXCEEDED {
                format!("{} (in {NAME}:{line})", error.detail().unwrap_or_default())
            } else if has_secrets {
                format!("{kind} (in {NAME}:{line})")
            } else {
                error.to_string()
            }
        })
    }

    /// What the template can use.
    fn names(&self, namespace: &str, entries: &[Stored<'_>]) -> Result<Value, Error> {
        let texts = BTreeMap::from_iter(entries.iter().map(|(key, kind, value)| (*key, kind.as_text(value))));
        // Parsed JSON can need a hundred times its size, so a template that cannot name it does not get it.
        let parsed = if self.source.contains("values") || self.source.contains("debug") { entries } else { &[] };
        let values = parsed.iter().map(|(key, kind, value)| Ok((*key, meter::made(values::parse(*kind, value))?)));
        let values = values.collect::<Result<Value, Error>>()?;
        Ok(context! { namespace => namespace, entries => texts, values => values })
    }
}

/// Writes a value to the file or to a block, and counts its text.
fn write(out: &mut Output<'_>, state: &State<'_, '_>, value: &Value) -> Result<(), Error> {
    let shown = match state.auto_escape() {
        AutoEscape::Json if !value.is_safe() => Value::from_safe_string(values::json(value, None)?),
        _ => values::text(value)?,
    };
    let bytes = shown.as_str().map_or(0, str::len);
    let is_escaped = state.auto_escape() != AutoEscape::None && !shown.is_safe();
    meter::write(if is_escaped { bytes * ESCAPE_BYTES_MAX } else { bytes })?;
    escape_formatter(out, state, &shown)
}

/// An environment with MiniJinja's own filters.
fn environment<'a>() -> Environment<'a> {
    let mut environment = Environment::new();
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    environment.set_auto_escape_callback(|_| AutoEscape::None);
    environment.set_keep_trailing_newline(true);
    environment.set_fuel(Some(FUEL));
    environment
}
