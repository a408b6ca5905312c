//! The warnings and problems of a plan as text.

use std::collections::BTreeMap;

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

impl WarningOptions {
    /// Prints what a plan skips, and its warnings. Fails if those are denied.
    pub fn tell(&self, plan: &Plan, files: &Files) -> Result<(), Failure> {
        let (mut warnings, mut facts) = (Vec::new(), Vec::new());
        for note in &plan.notes.warnings {
            if kind::only_informs(&note.kind) { facts.push(note) } else { warnings.push(note) }
        }
        lines(&plan.notes.skipped, files).iter().for_each(|line| output::note(&format!("skipped {line}")));
        lines(facts, files).iter().for_each(|line| output::note(line));
        // Many warnings of one kind must not hide those of another.
        let mut by_kind = BTreeMap::<&str, Vec<&PlanNote>>::new();
        warnings.iter().for_each(|note| by_kind.entry(&note.kind).or_default().push(note));
        for line in by_kind.into_values().flat_map(|notes| lines(notes, files)) {
            output::note(&format!("warning: {line}"));
        }
        if self.deny_warnings && !warnings.is_empty() {
            let what = format!("the plan has {}", count(warnings.len(), "warning", "warnings"));
            return Err(
                Failure::refused(what).advise("Nothing was written. Correct the causes, or omit --deny-warnings")
            );
        }
        Ok(())
    }
}
