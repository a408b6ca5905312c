//! What is wrong with a file, or with its items. The texts are the same for every caller, so they name no option.

use std::collections::BTreeSet;

/// A list keeps this many problems, with this much text. It only counts the others.
const LISTED_MAX: usize = 10_000;
const LISTED_BYTES_MAX: usize = 2 << 20;
/// A longer message loses its middle. It quotes a name that is far too long for a key.
const MESSAGE_BYTES_MAX: usize = 8 << 10;

/// Why nothing of a file can be read.
#[derive(Debug)]
pub struct Unreadable {
    pub what: String,
    /// A sentence without its period.
    pub advice: Option<String>,
    pub option: Option<Remedy>,
    /// Whether the file exceeds a limit, and may be valid otherwise.
    pub is_too_large: bool,
}

/// A choice of the user that may help. A caller that offers the choice says how to make it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Remedy {
    /// Name the namespace.
    Namespace,
    /// Select the format.
    Format,
    /// Name the encoding.
    Encoding,
    /// Select Spring profiles.
    SpringProfile,
    /// Select no Spring profile.
    NoProfile,
    /// Keep the default separator.
    Separator,
}

impl Unreadable {
    pub fn new(what: impl Into<String>) -> Unreadable {
        Unreadable { what: shortened(what.into()), advice: None, option: None, is_too_large: false }
    }

    pub(super) fn too_large(what: String) -> Unreadable {
        Unreadable { is_too_large: true, ..Unreadable::new(what).advise("Divide it into several files") }
    }

    pub(super) fn advise(self, advice: impl Into<String>) -> Unreadable {
        Unreadable { advice: Some(advice.into()), ..self }
    }

    pub(super) fn remedy(self, remedy: Remedy) -> Unreadable {
        Unreadable { option: Some(remedy), ..self }
    }
}

pub(super) fn refuse(line: usize, why: impl std::fmt::Display) -> Unreadable {
    Unreadable::new(format!("line {line}: {why}"))
}

fn shortened(message: String) -> String {
    if message.len() <= MESSAGE_BYTES_MAX {
        return message;
    }
    let start = &message[..message.floor_char_boundary(MESSAGE_BYTES_MAX / 2)];
    let end = &message[message.ceil_char_boundary(message.len() - MESSAGE_BYTES_MAX / 2)..];
    format!("{start}...{end}")
}

/// Problems of a file, each with its line number.
#[derive(Debug, Default)]
pub struct Problems {
    all: Vec<(usize, String)>,
    bytes: usize,
    unlisted: usize,
    /// What would help with some of them.
    pub remedies: BTreeSet<Remedy>,
}

impl Problems {
    pub fn add(&mut self, line: usize, why: impl Into<String>) {
        if self.all.len() >= LISTED_MAX || self.bytes >= LISTED_BYTES_MAX {
            self.unlisted += 1;
            return;
        }
        let why = shortened(why.into());
        self.bytes += why.len();
        self.all.push((line, why));
    }

    /// Their number, with those that [`Problems::iter`] leaves out.
    pub fn count(&self) -> usize {
        self.all.len() + self.unlisted
    }

    pub(super) fn sort(&mut self) {
        self.all.sort_by_key(|(line, _)| *line);
    }

    #[cfg(feature = "program")]
    pub fn extend(&mut self, others: Problems) {
        others.all.into_iter().for_each(|(line, why)| self.add(line, why));
        self.unlisted += others.unlisted;
        self.remedies.extend(others.remedies);
        self.sort();
    }

    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    pub fn iter(&self) -> impl ExactSizeIterator<Item = (usize, &str)> {
        self.all.iter().map(|(line, why)| (*line, why.as_str()))
    }

    #[cfg(test)]
    pub fn text(&self) -> String {
        Vec::from_iter(self.iter().map(|(line, why)| format!("line {line}: {why}"))).join("\n")
    }
}
