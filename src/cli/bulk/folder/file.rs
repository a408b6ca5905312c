//! The file of a namespace, as `apply` needs it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::layout::Found;
use crate::cli::{input, output};
use crate::formats::{self, Destination, Line, Parsed, Settings, Source, existing};
use crate::wire::{Entry, NewValue};

/// What a file says about its namespace.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct File {
    /// `None` in a plain file, which has only entries.
    pub settings: Option<Settings>,
    /// Without `labels`, an entry keeps those that it has.
    pub entries: BTreeMap<String, NewValue>,
    pub secrets: BTreeSet<String>,
    /// `None` in a pulled file.
    pub plain: Option<Plain>,
}

/// A file that somebody has written. Its meaning depends on the entries that exist, as for `confman import`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Plain {
    path: PathBuf,
    source: Source,
    text: String,
    is_nested: bool,
}

/// The error has one line for each problem, with the name of the file.
pub(super) fn read(found: &Found) -> Result<File, String> {
    let named = |text: &str| Vec::from_iter(text.lines().map(|line| format!("{}: {line}", found.path.display())));
    let text = input::file(&found.path).map_err(|error| format!("cannot read {}: {error}", found.path.display()))?;
    let (file, warnings) = parse(found, &text).map_err(|problems| named(&problems).join("\n"))?;
    named(&warnings).iter().for_each(|warning| output::note(warning));
    Ok(file)
}

/// Returns the content and the warnings.
pub(super) fn parse(found: &Found, text: &str) -> Result<(File, String), String> {
    let mut plain = Plain { path: found.path.clone(), source: found.source, text: text.to_owned(), is_nested: false };
    let parsed = plain.read(&Destination::namespace(&found.namespace))?;
    plain.is_nested = parsed.is_nested;
    let entries = parsed.lines.into_iter().map(entry_of).collect();
    let plain = parsed.settings.is_none().then_some(plain);
    Ok((File { entries, plain, settings: parsed.settings, secrets: parsed.secrets }, parsed.warnings.text()))
}

fn entry_of(line: Line) -> (String, NewValue) {
    (line.key, NewValue { value: line.value, value_type: line.value_type, labels: line.labels, secret: None })
}

impl Plain {
    fn read(&self, destination: &Destination<'_>) -> Result<Parsed, String> {
        let parsed = formats::read(Some(&self.path), &self.text, Some(self.source), destination);
        let parsed = parsed.map_err(|failure| failure.what)?;
        if parsed.problems.is_empty() { Ok(parsed) } else { Err(parsed.problems.text()) }
    }
}

impl File {
    /// Gives the entries of a plain file what its format cannot express: see [`existing`].
    pub fn fit(&mut self, namespace: &str, stored: &BTreeMap<String, Entry>) -> Result<(), String> {
        let Some(plain) = &self.plain else { return Ok(()) };
        let objects = &if plain.is_nested { existing::objects(stored.values()) } else { Vec::new() };
        if !objects.is_empty() {
            let parsed = plain.read(&Destination { objects, ..Destination::namespace(namespace) })?;
            self.entries = parsed.lines.into_iter().map(entry_of).collect();
        }
        for (key, new) in &mut self.entries {
            let Some(entry) = stored.get(key) else { continue };
            let mut line =
                Line { value_type: new.value_type, value: std::mem::take(&mut new.value), ..Line::default() };
            existing::fit(&mut line, entry, plain.source);
            (new.value_type, new.value) = (line.value_type, line.value);
        }
        Ok(())
    }
}
