//! The note about references that `--resolve` leaves in place. Only strings have references.

use std::collections::BTreeSet;
use std::sync::Mutex;

use confman_core::model::references::syntax::references_in;
use confman_core::wire::{Entry, ValueType};

use crate::output;

/// A note names this many references of an entry.
const NAMED_MAX: usize = 10;

/// The notes that this process has printed. A command that follows changes gets the same entries with each update.
static PRINTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// Names the references in the `json` and `yaml` values of resolved entries.
pub(crate) fn note_left<'a>(entries: impl IntoIterator<Item = &'a Entry>) {
    for note in entries.into_iter().filter_map(note_of) {
        let is_new = PRINTED.lock().expect("no holder of this lock can panic").insert(note.clone());
        if is_new {
            output::note(&note);
        }
    }
}

fn note_of(entry: &Entry) -> Option<String> {
    let Entry { namespace, key, value, value_type, secret, .. } = entry;
    if *secret || !matches!(value_type, ValueType::Json | ValueType::Yaml) {
        return None;
    }
    let references = BTreeSet::from_iter(references_in(value));
    if references.is_empty() {
        return None;
    }
    let mut names = Vec::from_iter(references.iter().take(NAMED_MAX).map(|it| format!("{it:.100}"))).join(", ");
    if references.len() > NAMED_MAX {
        names += &format!(" and {} more", references.len() - NAMED_MAX);
    }
    let value_type = value_type.as_str();
    Some(format!(
        "--resolve leaves {names} in {namespace}/{key}: its type is {value_type}, and only strings are resolved"
    ))
}
