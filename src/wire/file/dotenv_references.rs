//! A `.env` file whose lines depend on each other, like `URL=http://$HOST`.
//!
//! Shells, Docker Compose and the dotenv of Ruby and PHP replace a variable that is not in single quotes, if an earlier
//! line sets it. A value is left to them if each `$` in it names a variable that they know.

use std::collections::BTreeMap;

use super::dotenv::{self, Quoting};
use super::{FileWriter, Unsayable, Variables};
use crate::wire::Entry;

/// The variables that a program has without the file.
const INHERITED: [&str; 6] = ["HOME", "HOSTNAME", "PATH", "PWD", "TMPDIR", "USER"];

impl FileWriter {
    /// Whether a value can change other lines of a `.env` file, which then requires [`FileWriter::whole_dotenv`].
    pub(crate) fn affects_other_lines(value: &str) -> bool {
        value.contains(['$', '#'])
    }

    /// Whether a shell reads another value, or a command, if this one has no quotes.
    pub(crate) fn needs_shell_quotes(value: &str) -> bool {
        value.contains(dotenv::SHELL_SYNTAX)
    }

    /// Writes a `.env` file in which each variable comes before the lines that refer to it.
    pub(crate) fn whole_dotenv(entries: &[Entry]) -> Result<String, Unsayable> {
        let mut variables = Variables::default();
        let names = entries.iter().map(|it| variables.add(&it.key, &it.value)).collect::<Result<Vec<_>, _>>()?;
        let places = BTreeMap::from_iter(names.iter().map(String::as_str).zip(0..));
        let referred = Vec::from_iter(entries.iter().map(|entry| references(&entry.value, &places)));
        // The program of such a file knows quotes. `docker run --env-file` does not.
        let protects_from_shell = entries.iter().any(|entry| FileWriter::affects_other_lines(&entry.value));

        let mut text = String::new();
        for place in in_order(&referred) {
            let Entry { key, value_type, value, .. } = &entries[place];
            let quoting = Quoting { expands: referred[place].is_some(), protects_from_shell };
            dotenv::write(&mut text, &names[place], value_type.as_text(value), quoting).map_err(|why| Unsayable {
                keys: vec![key.clone()],
                why: format!("the value of the key {key:?} {why}"),
            })?;
        }
        Ok(text)
    }
}

/// The places of the variables that a value refers to. `None` if it is literal text.
fn references(value: &str, places: &BTreeMap<&str, usize>) -> Option<Vec<usize>> {
    // Readers differ on these characters in double quotes.
    if !value.contains('$') || value.contains(['"', '\\', '`']) {
        return None;
    }
    let mut found = Vec::new();
    for rest in value.split('$').skip(1) {
        let braced = rest.strip_prefix('{');
        let name = match braced {
            Some(inside) => inside.split_once('}')?.0,
            None => rest.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').next()?,
        };
        match places.get(name) {
            Some(place) => found.push(*place),
            None if braced.is_none() && INHERITED.contains(&name) => {}
            None => return None,
        }
    }
    Some(found)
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
