//! The warnings and problems of a plan as text.

use std::collections::BTreeMap;

use confman_core::wire::PlanNote;
use confman_plans::plan::kind;

use crate::{Failure, output};

/// The maximum number of lines in a list.
const SHOWN_MAX: usize = 50;
/// The maximum number of places that a summary names.
const PLACES_MAX: usize = 8;

/// The name of the file of each namespace, if there are several files.
pub(crate) type Files = BTreeMap<String, String>;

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
pub(crate) fn capped(mut lines: impl Iterator<Item = String>) -> Vec<String> {
    let mut shown = Vec::from_iter(lines.by_ref().take(SHOWN_MAX));
    if let more @ 1.. = lines.count() {
        shown.push(format!("and {more} more"));
    }
    shown
}

pub(crate) fn lines<'a>(notes: impl IntoIterator<Item = &'a PlanNote>, files: &Files) -> Vec<String> {
    capped(notes.into_iter().map(|note| line(note, files)))
}

/// Fails if there are problems. `kind` gives the exit code.
pub(crate) fn refuse_any(problems: Vec<String>, kind: fn(String) -> Failure) -> Result<(), Failure> {
    if problems.is_empty() {
        return Ok(());
    }
    Err(kind(capped(problems.into_iter()).join("\n")).advise("Nothing was written"))
}

pub(crate) fn refuse_problems<'a>(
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
pub(crate) fn warn<'a>(warnings: impl IntoIterator<Item = &'a PlanNote>, files: &Files) {
    let (facts, warnings): (Vec<_>, Vec<_>) = warnings.into_iter().partition(|note| kind::only_informs(&note.kind));
    lines(facts, files).iter().for_each(|line| output::note(line));
    for line in lines_by_kind(warnings, files) {
        output::note(&format!("warning: {line}"));
    }
}

/// Like [`warn`], with one warning for each kind.
pub(super) fn warn_briefly<'a>(notes: impl Iterator<Item = &'a PlanNote>, files: &Files) {
    let (facts, warnings): (Vec<_>, Vec<_>) = notes.partition(|note| kind::only_informs(&note.kind));
    lines(facts, files).iter().for_each(|line| output::note(line));
    for notes in by_kind(warnings).into_values() {
        output::note(&format!("warning: {}", line(notes[0], files)));
        if notes.len() > 1 {
            let places = Vec::from_iter(notes[1..].iter().map(|note| place(note, notes[0], files)));
            let (more, places) = (places.len(), output::some_of(&places, PLACES_MAX));
            output::note(&format!("  and {more} more of this kind ({places}). --all-warnings prints each"));
        }
    }
}

/// Where a note is, for a reader who has seen the first one.
fn place(note: &PlanNote, first: &PlanNote, files: &Files) -> String {
    let other = note.namespace.as_ref().filter(|_| note.namespace != first.namespace);
    let outer = other.map(|namespace| files.get(namespace).unwrap_or(namespace).clone());
    let inner = note.key.clone().or(note.line.map(|line| format!("line {line}")));
    let parts = Vec::from_iter(outer.into_iter().chain(inner));
    if parts.is_empty() { "the same place".to_owned() } else { parts.join(": ") }
}

fn by_kind<'a>(notes: impl IntoIterator<Item = &'a PlanNote>) -> BTreeMap<&'a str, Vec<&'a PlanNote>> {
    let mut by_kind = BTreeMap::<&str, Vec<&PlanNote>>::new();
    notes.into_iter().for_each(|note| by_kind.entry(&note.kind).or_default().push(note));
    by_kind
}

/// Like [`lines`], but many warnings of one kind do not hide those of another.
pub(crate) fn lines_by_kind<'a>(notes: impl IntoIterator<Item = &'a PlanNote>, files: &Files) -> Vec<String> {
    by_kind(notes).into_values().flat_map(|notes| lines(notes, files)).collect()
}
