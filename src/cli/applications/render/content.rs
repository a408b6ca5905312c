//! What entries become in a file.

use confman_client::Update;
use confman_core::wire::Entry;
use confman_plans::formats::layout::Layout;

use super::Arguments;
use crate::Failure;
use crate::applications::template::Template;

#[derive(Clone)]
pub(super) struct Content {
    pub text: String,
    pub has_secrets: bool,
}

/// How to make the content.
pub(super) struct Recipe {
    namespace: String,
    form: Form,
}

enum Form {
    Layout(Layout),
    Template(Template),
    /// The value of the entry with this key.
    Entry(String),
}

impl Recipe {
    pub fn new(arguments: &Arguments) -> Result<Recipe, Failure> {
        let form = if let Some(key) = &arguments.entry {
            Form::Entry(key.clone())
        } else if let Some(path) = &arguments.template {
            Form::Template(Template::read(path, &arguments.input)?)
        } else {
            let format = arguments.format.as_deref().expect("the command line has one of the three");
            Form::Layout(arguments.layout.of(format)?)
        };
        Ok(Recipe { namespace: arguments.source.namespace.clone(), form })
    }

    pub fn render(&self, update: &Update) -> Result<Content, Failure> {
        self.content(update).map_err(|why| Failure::refused(format!("cannot render {}: {why}", self.namespace)))
    }

    /// The reason in a report if [`Recipe::render`] fails. It quotes no value.
    pub fn rejection(&self) -> &'static str {
        match self.form {
            Form::Entry(_) => "the entry does not exist",
            Form::Layout(_) | Form::Template(_) => "the entries yield no file",
        }
    }

    fn content(&self, update: &Update) -> Result<Content, String> {
        let entries = &update.entries;
        let text = match &self.form {
            Form::Entry(key) => return value_of(key, entries),
            _ if entries.is_empty() => return Err("no entry is selected".to_owned()),
            Form::Template(template) => template.render(&self.namespace, entries)?,
            Form::Layout(layout) => layout.write_whole(&layout.merged(entries, &update.ancestors))?,
        };
        if text.trim().is_empty() {
            return Err("the result is empty".to_owned());
        }
        Ok(Content { text, has_secrets: entries.iter().any(|entry| entry.secret) })
    }
}

/// An empty value is an empty file: somebody has stored it so.
fn value_of(key: &str, entries: &[Entry]) -> Result<Content, String> {
    match entries.iter().find(|entry| entry.key == key) {
        Some(entry) => Ok(Content { text: entry.value.clone(), has_secrets: entry.secret }),
        None => Err(format!("the entry {key} does not exist")),
    }
}
