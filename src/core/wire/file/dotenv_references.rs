//! A `.env` file whose lines depend on each other, like `URL=http://$HOST`.
//!
//! Shells, Docker Compose and the dotenv of Ruby and PHP replace a variable that is not in single quotes, if an earlier
//! line sets it. A value is left to them if each `$` in it begins a variable. In a secret, that requires braces.

use std::collections::BTreeMap;

use super::dotenv::{self, Quoting};
use super::{FileWriter, Unrepresentable, Variables};
use crate::wire::Entry;

/// The variables that a program has without the file.
const INHERITED: [&str; 6] = ["HOME", "HOSTNAME", "PATH", "PWD", "TMPDIR", "USER"];

impl FileWriter {
    /// Whether a value can change other lines of a `.env` file, which then requires [`FileWriter::whole_dotenv`].
    #[doc(hidden)]
    pub fn affects_other_lines(value: &str) -> bool {
        value.contains(['$', '#'])
    }

    /// Whether a shell reads another value, or a command, if this one has no quotes.
    #[doc(hidden)]
    pub fn needs_shell_quotes(value: &str) -> bool {
        value.contains(dotenv::SHELL_SYNTAX)
    }

    /// Writes a `.env` file in which each variable comes before the lines that refer to it.
    #[doc(hidden)]
    pub fn whole_dotenv(entries: &[Entry]) -> Result<String, Unrepresentable> {
        let mut variables = Variables::default();
        let name =
            |entry: &Entry| variables.add_named(&entry.key, Variables::keeps_name(entry.labels.as_ref()), &entry.value);
        let names = entries.iter().map(name).collect::<Result<Vec<_>, _>>()?;
        let places = BTreeMap::from_iter(names.iter().map(String::as_str).zip(0..));
        let referred = Vec::from_iter(entries.iter().map(|entry| references(entry, entries, &places)));
        // The program of such a file knows quotes. `docker run --env-file` does not.
        let protects_from_shell = entries.iter().any(|entry| FileWriter::affects_other_lines(&entry.value));

        let mut text = String::new();
        for place in in_order(&referred) {
            let Entry { key, value_type, value, .. } = &entries[place];
            let quoting = Quoting { expands: referred[place].is_some(), protects_from_shell };
            dotenv::write(&mut text, &names[place], value_type.as_text(value), quoting).map_err(|why| {
                Unrepresentable { keys: vec![key.clone()], why: format!("the value of the key {key:?} {why}") }
            })?;
        }
        Ok(text)
    }
}

/// The places of the variables that a value refers to. `None` if it is literal text.
fn references(entry: &Entry, entries: &[Entry], places: &BTreeMap<&str, usize>) -> Option<Vec<usize>> {
    let value = entry.value.as_str();
    // Readers differ on these characters in double quotes.
    if !value.contains('$') || value.contains(['"', '\\', '`']) {
        return None;
    }
    let mut found = Vec::new();
    for (at, _) in value.match_indices('$') {
        let rest = value[at + 1..].split('$').next()?;
        if let Some(braced) = rest.strip_prefix('{') {
            let (inside, _) = braced.split_once('}')?;
            let name = inside.split(":-").next()?;
            let place = *places.get(name)?;
            // Shells take the default for an empty variable, and python-dotenv does not.
            if name != inside && entries[place].value.is_empty() {
                return None;
            }
            found.push(place);
            continue;
        }
        if entry.secret {
            return None;
        }
        let name = rest.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').next()?;
        match places.get(name) {
            Some(place) => found.push(*place),
            None if INHERITED.contains(&name) || looks_like_variable(&value[..at], name) => {}
            None => return None,
        }
    }
    Some(found)
}

/// Whether `$name` is in upper case and begins a word, like `$JAVA_HOME/bin` and unlike `pa$WORD`.
fn looks_like_variable(before: &str, name: &str) -> bool {
    let begins_word = before.is_empty() || before.ends_with([' ', '\t', ':', '=', ',', '/']);
    begins_word && name.starts_with(char::is_uppercase) && !name.contains(char::is_lowercase)
}

/// All places, each after those that it refers to, unless they form a cycle.
fn in_order(referred: &[Option<Vec<usize>>]) -> Vec<usize> {
    enum Task {
        Visit(usize),
        Write(usize),
    }
    let mut tasks = Vec::from_iter((0..referred.len()).rev().map(Task::Visit));
    let mut is_visited = vec![false; referred.len()];
    let mut order = Vec::with_capacity(referred.len());
    while let Some(task) = tasks.pop() {
        match task {
            Task::Write(place) => order.push(place),
            Task::Visit(place) if is_visited[place] => {}
            Task::Visit(place) => {
                is_visited[place] = true;
                tasks.push(Task::Write(place));
                tasks.extend(referred[place].iter().flatten().rev().copied().map(Task::Visit));
            }
        }
    }
    order
}
