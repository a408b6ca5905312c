//! Decides whether a write goes on despite its warnings. All commands that write call this before they do.
//!
//! [`kind`] says which warnings stop. A terminal asks about them. A script fails, and is told the option that allows them.

use std::collections::BTreeSet;

use clap::builder::PossibleValuesParser;
use confman_core::wire::PlanNote;
use confman_plans::plan::{Plan, kind};

use super::notes::{self, Files};
use crate::Failure;
use crate::output::{self, count};

/// The maximum number of keys that a question names.
const NAMED_MAX: usize = 5;

#[derive(clap::Args, Default)]
pub(crate) struct WarningOptions {
    /// Write despite the warnings of this kind. They are still printed. Can be repeated.
    #[arg(long, value_name = "KIND", value_parser = PossibleValuesParser::new(kind::warnings()), hide_possible_values = true)]
    allow_warning: Vec<String>,
    /// Also stop at warnings that only inform of a doubtful value, like a type that changes.
    #[arg(long)]
    deny_warnings: bool,
    /// Print each warning. By default, those of one kind are summed up.
    #[arg(long)]
    all_warnings: bool,
}

/// Whether a command may ask a person at a terminal.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Asking {
    OnTerminal,
    /// For `--yes`, which accepts no harm, and for a dry run, which ends as a script would.
    Never,
}

impl Asking {
    pub fn unless(is_silent: bool) -> Asking {
        if is_silent { Asking::Never } else { Asking::OnTerminal }
    }
}

impl WarningOptions {
    /// Prints the warnings of a write, and fails unless it may go on.
    pub fn check(&self, warnings: &[PlanNote]) -> Result<(), Failure> {
        notes::warn(warnings, &Files::new());
        self.decide(warnings, Asking::OnTerminal)
    }

    /// Prints what a plan skips, and its warnings.
    pub fn print(&self, plan: &Plan, files: &Files) {
        let warnings = &plan.notes.warnings;
        notes::lines(&plan.notes.skipped, files).iter().for_each(|line| output::note(&format!("skipped {line}")));
        if self.all_warnings || self.deny_warnings {
            return notes::warn(warnings, files);
        }
        // Whoever is stopped by the warnings must correct each of them.
        notes::warn_briefly(warnings.iter().filter(|note| !self.stops(note)), files);
        notes::warn(warnings.iter().filter(|note| self.stops(note)), files);
    }

    /// Fails unless the write may go on. Its warnings are already printed.
    pub fn decide(&self, warnings: &[PlanNote], asking: Asking) -> Result<(), Failure> {
        let stopping: Vec<&str> =
            warnings.iter().filter(|note| self.stops(note)).map(|note| note.kind.as_str()).collect();
        if stopping.is_empty() {
            return Ok(());
        }
        let number = count(stopping.len(), "warning", "warnings");
        let kinds: BTreeSet<&str> = stopping.into_iter().collect();
        if asking == Asking::OnTerminal && !self.deny_warnings && output::can_ask() {
            let kinds: Vec<&str> = kinds.into_iter().collect();
            return output::confirm(&format!("Write despite {number} ({})?", kinds.join(", ")));
        }
        let options: String = kinds.iter().map(|kind| format!(" --allow-warning {kind}")).collect();
        let is_only_denied = !kinds.iter().any(|kind| kind::stops(kind));
        let omit = if self.deny_warnings && is_only_denied { " omit --deny-warnings," } else { "" };
        let advice = format!("Nothing was written. Correct the causes,{omit} or add{options}");
        Err(Failure::refused(format!("stopped by {number}")).advise(advice))
    }

    /// Whether a warning stops the write. A newer node may know more kinds than this program.
    pub fn stops(&self, note: &PlanNote) -> bool {
        let stops = note.stops || kind::stops(&note.kind) || (self.deny_warnings && kind::is_deniable(&note.kind));
        stops && !self.allow_warning.iter().any(|allowed| kind::allows(allowed, &note.kind))
    }

    /// The warnings that stop the write because it stores a credential in plain text.
    pub fn exposing<'a>(&self, warnings: &'a [PlanNote]) -> Vec<&'a PlanNote> {
        let is_exposing = |note: &&PlanNote| note.kind == kind::CREDENTIAL || note.kind == kind::OVERRIDES_SECRET;
        warnings.iter().filter(is_exposing).filter(|note| self.stops(note)).collect()
    }

    /// Offers a person to store plain credentials as secrets. Returns their warnings if the person agrees.
    pub fn offer_secrets<'a>(&self, warnings: &'a [PlanNote]) -> Vec<&'a PlanNote> {
        let exposing = self.exposing(warnings);
        if exposing.is_empty() || self.deny_warnings {
            return Vec::new();
        }
        let name = |note: &&PlanNote| note.key.clone().unwrap_or_else(|| "all entries of the file".to_owned());
        let names: Vec<String> = exposing.iter().map(name).collect();
        let names = output::some_of(&names, NAMED_MAX);
        let question = format!("Each reader would see what looks like a credential. Store as secret: {names}?");
        if output::offer(&question) { exposing } else { Vec::new() }
    }
}
