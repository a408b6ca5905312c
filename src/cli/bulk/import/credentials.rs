//! Keeps an import from storing a password in plain text unnoticed. Each reader would find it in the history.

use std::collections::BTreeSet;

use crate::cli::bulk::plan::notes::WarningOptions;
use crate::cli::entries::erase;
use crate::cli::output::count;
use crate::cli::{Failure, output};
use crate::plan::{Plan, kind};
use crate::wire::PlanNote;

/// The warnings of plain values that should be secrets.
pub(super) fn exposed(plan: &Plan) -> impl Iterator<Item = &PlanNote> {
    plan.notes.warnings.iter().filter(|it| [kind::CREDENTIAL, kind::OVERRIDES_SECRET].contains(&&*it.kind))
}

/// On a terminal, asks before they are written.
pub(super) fn confirm(plan: &Plan, options: &WarningOptions) -> Result<(), Failure> {
    match exposed(plan).filter(|note| !options.allows(note)).count() {
        0 => Ok(()),
        number => output::confirm(&format!(
            "Store {} in plain text? Each reader would see that, also later in the history.",
            count(number, "possible password", "possible passwords")
        )),
    }
}

/// After the write, says how to remove plain values from the history.
pub(super) fn advise_erasure(plan: &Plan) {
    let of_old_values = plan.notes.warnings.iter().filter(|it| it.kind == kind::OLD_VALUES);
    if let Some(commands) = erasure(exposed(plan)) {
        output::note(&format!(
            "to hide a password that is stored now, import it again as a secret. Then run {commands}"
        ));
    } else if let Some(commands) = erasure(of_old_values) {
        output::note(&format!("to remove the plain values from the history, run {commands}"));
    }
}

fn erasure<'a>(notes: impl Iterator<Item = &'a PlanNote>) -> Option<String> {
    let names = BTreeSet::from_iter(notes.filter_map(|note| note.namespace.as_ref().zip(note.key.as_ref())));
    let (namespace, key) = names.first()?;
    let others = if names.len() > 1 { ", and the same for the other keys" } else { "" };
    Some(format!("`{}`{others}", erase::command_line(namespace, key)))
}
