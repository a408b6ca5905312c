//! The templates of `confman render`.

use std::collections::BTreeMap;
use std::path::Path;

use minijinja::filters::tojson;
use minijinja::value::Kwargs;
use minijinja::{AutoEscape, Environment, ErrorKind, UndefinedBehavior, Value, context};

use crate::cli::{Failure, input};
use crate::wire::Entry;

/// The instructions that one rendering may execute: enough for a loop over 100,000 entries.
const FUEL: u64 = 10_000_000;
const NAME: &str = "template";

/// The text of a template with valid syntax.
pub(super) struct Template(String);

impl Template {
    pub fn read(path: &Path) -> Result<Template, Failure> {
        let invalid = |why: String| Failure::invalid(format!("cannot use the template {}: {why}", path.display()));
        let text = input::file(path).map_err(|error| invalid(error.to_string()))?;
        environment().template_from_named_str(NAME, &text).map_err(|error| invalid(error.to_string()))?;
        Ok(Template(text))
    }

    pub fn render(&self, namespace: &str, entries: &[Entry]) -> Result<String, String> {
        let texts = BTreeMap::from_iter(entries.iter().map(|it| (it.key.as_str(), it.value_type.as_text(&it.value))));
        let values = BTreeMap::from_iter(entries.iter().map(|entry| (entry.key.as_str(), typed(entry))));
        let names = context! { namespace => namespace, entries => texts, values => values };
        environment().render_named_str(NAME, &self.0, names).map_err(|error| {
            // The details can quote a value.
            if entries.iter().any(|entry| entry.secret) {
                format!("{} (in {NAME}:{})", error.kind(), error.line().unwrap_or_default())
            } else {
                error.to_string()
            }
        })
    }
}

fn environment<'a>() -> Environment<'a> {
    let mut environment = Environment::new();
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    environment.set_auto_escape_callback(|_| AutoEscape::None);
    environment.set_keep_trailing_newline(true);
    environment.set_fuel(Some(FUEL));
    // The filter of MiniJinja writes `null` for an undefined name.
    environment.add_filter("tojson", |value: &Value, indent: Option<Value>, options: Kwargs| {
        if value.is_undefined() { Err(ErrorKind::UndefinedError.into()) } else { tojson(value, indent, options) }
    });
    environment
}

/// A number that is too large to parse remains text.
fn typed(entry: &Entry) -> Value {
    let parsed =
        entry.value_type.is_json().then(|| serde_json::from_str::<serde_json::Value>(&entry.value).ok()).flatten();
    parsed.map_or_else(|| Value::from(entry.value.as_str()), Value::from_serialize)
}
