//! What is wrong with a file, or with its items. The texts are the same for every caller, so they name no option.

use std::collections::BTreeSet;

/// Why nothing of a file can be read.
#[derive(Debug)]
pub(crate) struct Unreadable {
    pub what: String,
    /// A sentence without its period.
    pub advice: Option<String>,
    pub option: Option<Remedy>,
}

/// A choice of the user that may help. A caller that offers the choice says how to make it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Remedy {
    /// Name the namespace.
    Namespace,
    /// Select the format.
    Format,
    /// Select Spring profiles.
    SpringProfile,
    /// Select no Spring profile.
    NoProfile,
    /// Keep the default separator.
    Separator,
}

impl Unreadable {
    pub fn new(what: impl Into<String>) -> Unreadable {
        Unreadable { what: what.into(), advice: None, option: None }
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

/// Problems of a file, each with its line number.
#[derive(Debug, Default)]
pub(crate) struct Problems {
    all: Vec<(usize, String)>,
    /// What would help with some of them.
    pub remedies: BTreeSet<Remedy>,
}

impl Problems {
    pub fn add(&mut self, line: usize, why: impl Into<String>) {
        self.all.push((line, why.into()));
    }

    pub(super) fn sort(&mut self) {
        self.all.sort_by_key(|(line, _)| *line);
    }

    #[cfg(feature = "program")]
    pub fn extend(&mut self, others: Problems) {
        self.all.extend(others.all);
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
