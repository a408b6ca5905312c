//! The templates of `confman render`.
//!
//! MiniJinja writes `True` and `None`, rounds numbers, and does not say which name is undefined. These files change that:
//!
//! | file | contents |
//! |---|---|
//! | `values.rs` | stored values in a template, and their text |
//! | `filters.rs` | filters and tests that handle these values |
//! | `program.rs` | the same for operators; the names that were not found |

mod filters;
mod program;
#[cfg(test)]
mod tests;
mod values;

use std::collections::BTreeMap;
use std::path::Path;

use minijinja::{AutoEscape, Environment, ErrorKind, UndefinedBehavior, Value, context, escape_formatter};

use self::program::Missing;
use crate::cli::{Failure, input};
use crate::wire::{Entry, ValueType};

/// The instructions that one rendering may execute: enough for a loop over 100,000 entries.
const FUEL: u64 = if cfg!(test) { 10_000 } else { 50_000_000 };
const NAME: &str = "template";

/// The text of a template with valid syntax.
pub(super) struct Template(String);

impl Template {
    /// Reads a file, or standard input for `-`.
    pub fn read(path: &Path) -> Result<Template, Failure> {
        let invalid = |why: String| Failure::invalid(format!("cannot use the template {}: {why}", path.display()));
        let text = if path == Path::new("-") { input::stdin() } else { input::file(path) };
        let text = text.map_err(|error| invalid(error.to_string()))?;
        environment().template_from_named_str(NAME, &text).map_err(|error| invalid(error.to_string()))?;
        Ok(Template(text))
    }

    pub fn render(&self, namespace: &str, entries: &[Entry]) -> Result<String, String> {
        let stored = Vec::from_iter(entries.iter().map(|it| (it.key.as_str(), it.value_type, it.value.as_str())));
        self.fill(names(namespace, &stored), entries.iter().any(|entry| entry.secret))
    }

    fn fill(&self, names: Value, has_secrets: bool) -> Result<String, String> {
        let (mut environment, missing) = (environment(), Missing::default());
        environment.set_formatter(|out, state, value| {
            let shown = if state.auto_escape() == AutoEscape::Json { values::native } else { values::text };
            escape_formatter(out, state, &shown(value)?)
        });
        filters::add(&mut environment);
        missing.record(&mut environment);
        program::run(&environment, &self.0, names).map_err(|error| {
            let (kind, line) = (error.kind(), error.line().unwrap_or_default());
            // A computed name and the details of an error can quote a value.
            let mut names = missing.names().clone();
            names.retain(|name| !has_secrets || self.0.contains(name));
            if kind == ErrorKind::UndefinedError && !names.is_empty() {
                let names = Vec::from_iter(names.iter().map(|name| format!("{name:?}")));
                format!("{kind}: {} (in {NAME}:{line})", names.join(", "))
            } else if has_secrets {
                format!("{kind} (in {NAME}:{line})")
            } else {
                error.to_string()
            }
        })
    }
}

/// What a template can use. An entry is its key, its type and its value.
fn names(namespace: &str, entries: &[(&str, ValueType, &str)]) -> Value {
    let texts = BTreeMap::from_iter(entries.iter().map(|(key, kind, value)| (*key, kind.as_text(value))));
    let values = Value::from_iter(entries.iter().map(|(key, kind, value)| (*key, values::parse(*kind, value))));
    context! { namespace => namespace, entries => texts, values => values }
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
