//! The warnings and problems of a plan as text.

use std::collections::{BTreeMap, BTreeSet};

use clap::builder::PossibleValuesParser;

use crate::cli::Failure;
use crate::cli::output::{self, count};
use crate::plan::{Plan, kind};
use crate::wire::PlanNote;

/// The maximum number of lines in a list.
const SHOWN_MAX: usize = 50;

/// The name of the file of each namespace, if there are several files.
pub(in crate::cli) type Files = BTreeMap<String, String>;

#[derive(clap::Args)]
pub(in crate::cli) struct WarningOptions {
    /// Write nothing if there is a warning, like a type that changes, or a password that is not a secret.
    #[arg(long)]
    deny_warnings: bool,
    /// Let --deny-warnings pass the warnings of this kind. They are still printed. Can be repeated.
    #[arg(long, value_name = "KIND", value_parser = PossibleValuesParser::new(kind::warnings()))]
    allow_warning: Vec<String>,
}

fn line(note: &PlanNote, files: &Files) -> String {
    let file = note.namespace.as_ref().and_then(|namespace| files.get(namespace));
    let name = match (&note.namespace, &note.key) {
        (Some(namespace), Some(key)) if file.is_none() => Some(format!("{namespace}/{key}")),
        (_, key) => key.clone(),
    };
    let parts = file.cloned().into_iter().chain(note.line.map(|line| format!("line {line}"))).chain(name);
    String::from_iter(parts.map(|part| part + ": ")) + &note.message
}

/// The first of these lines, and the number of the others.
pub(in crate::cli) fn capped(mut lines: impl Iterator<Item = String>) -> Vec<String> {
    let mut shown = Vec::from_iter(lines.by_ref().take(SHOWN_MAX));
    if let more @ 1.. = lines.count() {
        shown.push(format!("and {more} more"));
    }
    shown
}

pub(in crate::cli) fn lines<'a>(notes: impl IntoIterator<Item = &'a PlanNote>, files: &Files) -> Vec<String> {
    capped(notes.into_iter().map(|note| line(note, files)))
}

/// Fails if there are problems. `kind` gives the exit code.
pub(in crate::cli) fn refuse_any(problems: Vec<String>, kind: fn(String) -> Failure) -> Result<(), Failure> {
    if problems.is_empty() {
        return Ok(());
    }
    Err(kind(capped(problems.into_iter()).join("\n")).advise("Nothing was written"))
}

pub(in crate::cli) fn refuse_problems<'a>(
    problems: impl IntoIterator<Item = &'a PlanNote>,
    files: &Files,
) -> Result<(), Failure> {
    let problems = Vec::from_iter(problems);
    let has = |kind| problems.iter().any(|problem| problem.kind == kind);
    let failure = match () {
        () if has(kind::FILE) => Failure::invalid,
        () if has(kind::MISSING) => Failure::not_found,
        () => Failure::refused,
    };
    refuse_any(problems.iter().map(|problem| line(problem, files)).collect(), failure)
}

/// Prints warnings on standard error.
pub(in crate::cli) fn warn<'a>(warnings: impl IntoIterator<Item = &'a PlanNote>, files: &Files) {
    let (facts, warnings): (Vec<_>, Vec<_>) = warnings.into_iter().partition(|note| kind::only_informs(&note.kind));
    lines(facts, files).iter().for_each(|line| output::note(line));
    for line in lines_by_kind(warnings, files) {
        output::note(&format!("warning: {line}"));
    }
}

/// Like [`lines`], but many warnings of one kind do not hide those of another.
pub(in crate::cli) fn lines_by_kind<'a>(notes: impl IntoIterator<Item = &'a PlanNote>, files: &Files) -> Vec<String> {
    let mut by_kind = BTreeMap::<&str, Vec<&PlanNote>>::new();
    notes.into_iter().for_each(|note| by_kind.entry(&note.kind).or_default().push(note));
    by_kind.into_values().flat_map(|notes| lines(notes, files)).collect()
}

impl WarningOptions {
    /// Prints what a plan skips, and its warnings. Fails if those are denied.
    pub fn tell(&self, plan: &Plan, files: &Files) -> Result<(), Failure> {
        lines(&plan.notes.skipped, files).iter().for_each(|line| output::note(&format!("skipped {line}")));
        warn(&plan.notes.warnings, files);
        let denied = plan.notes.warnings.iter().filter(|note| self.denies(note));
        let kinds = Vec::from_iter(denied.map(|note| &note.kind));
        if kinds.is_empty() {
            return Ok(());
        }
        let what = format!("the plan has {}", count(kinds.len(), "warning", "warnings"));
        let options =
            String::from_iter(BTreeSet::from_iter(kinds).iter().map(|kind| format!(" --allow-warning {kind}")));
        let advice = format!("Nothing was written. Correct the causes, omit --deny-warnings, or add{options}");
        Err(Failure::refused(what).advise(advice))
    }

    fn denies(&self, note: &PlanNote) -> bool {
        self.deny_warnings && kind::DENIABLE.contains(&note.kind.as_str()) && !self.allow_warning.contains(&note.kind)
    }
}
