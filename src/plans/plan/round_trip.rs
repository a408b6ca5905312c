//! How an imported file gets back to its program, and what it loses on the way.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::wire::{Entry, PlanNote};

use super::state::State;
use super::{Notes, Step, kind, note};
use crate::formats::Problems;
use crate::formats::round_trip::{BYTES_MAX, ENTRIES_MAX, Original, TOO_LARGE, Writer};
use crate::formats::spelling::Spelling;

/// A way that has been tried.
#[derive(Debug, PartialEq, Eq)]
pub struct RoundTrip {
    pub writer: Writer,
    /// Whether an entry of the file is a secret.
    pub has_secrets: bool,
}

/// A file whose round trip is checked once its steps are known.
pub(super) struct Check {
    pub namespace: String,
    /// `None` if the file is too large.
    pub original: Option<Original>,
    /// The parts of the file that no entry holds, like its comments.
    pub unstored_parts: Vec<&'static str>,
    /// Whether the steps decide how their keys are nested, also by the absence of a label.
    pub tells_nesting: bool,
    /// The spellings that the steps will get, by their keys.
    pub spellings: BTreeMap<String, Spelling>,
}

impl Check {
    /// Adds a warning for each change, and one note for all else. `steps` also has those that change nothing.
    pub fn run(mut self, state: &State, steps: &[Step], notes: &mut Notes) {
        let has_secrets = steps.iter().any(|step| writes_secret(state, step));
        let (mut original, mut entries) = match (self.original.take(), self.exported(state, steps, has_secrets)) {
            (_, Some(entries)) if entries.is_empty() => return,
            (Some(original), Some(entries)) => (original, entries),
            _ => return self.inform(format!("the round trip was not tried: {TOO_LARGE}"), notes),
        };
        original.retain(|key| entries.binary_search_by_key(&key, |entry| &entry.key).is_ok());
        let loss = match original.check(&entries) {
            Ok(comparison) => {
                self.warn(kind::CHANGES_MEANING, &comparison.changes, notes);
                self.warn(kind::ROUND_TRIP, &comparison.warnings, notes);
                notes.round_trip = Some(RoundTrip { writer: comparison.writer, has_secrets });
                self.unstored_parts.extend(comparison.loses_order.then_some("the order of its settings"));
                if self.unstored_parts.is_empty() {
                    return;
                }
                format!("as entries, the file loses {}", self.unstored_parts.join(" and "))
            }
            Err(why) => {
                // Other entries of the namespace may be the cause. They say nothing about the meaning of the file.
                let keys: BTreeSet<&String> = steps.iter().map(|step| &step.key).collect();
                entries.retain(|entry| keys.contains(&entry.key));
                let loss = format!("no export gives the file back: {why}");
                match original.check(&entries) {
                    Ok(alone) => self.warn(kind::CHANGES_MEANING, &alone.changes, notes),
                    Err(why) if why == TOO_LARGE || !original.needs_file() => {}
                    Err(_) => return notes.warnings.push(note(kind::CHANGES_MEANING, &self.namespace, None, loss)),
                }
                loss
            }
        };
        self.inform(format!("{loss}. `confman import --whole` keeps a file as it is"), notes);
    }

    fn warn(&self, kind: &str, items: &Problems, notes: &mut Notes) {
        for (line, why) in items.iter() {
            notes.warnings.push(PlanNote { line: Some(line), ..note(kind, &self.namespace, None, why) });
        }
    }

    fn inform(&self, message: String, notes: &mut Notes) {
        notes.warnings.push(note(kind::LAYOUT, &self.namespace, None, message));
    }

    /// The entries that an export gets after the steps, sorted by key. `None` if they exceed the limits of a check.
    fn exported(&self, state: &State, steps: &[Step], has_secrets: bool) -> Option<Vec<Entry>> {
        if steps.len() > ENTRIES_MAX {
            return None;
        }
        let steps = BTreeMap::from_iter(steps.iter().map(|step| (&step.key, step)));
        let kept = state.entries(&self.namespace).filter(|entry| !steps.contains_key(&entry.key));
        let kept = kept.filter(|entry| has_secrets || !entry.secret).map(with_any_value);
        let written = steps.values().filter_map(|step| self.written(state, step));

        let mut entries = Vec::new();
        let mut bytes = 0;
        for entry in kept.chain(written) {
            bytes += entry.key.len() + entry.value.len();
            if bytes > BYTES_MAX || entries.len() == ENTRIES_MAX {
                return None;
            }
            entries.push(entry);
        }
        entries.sort_by(|one, other| one.key.cmp(&other.key));
        Some(entries)
    }

    fn written(&self, state: &State, step: &Step) -> Option<Entry> {
        let new = step.new.as_ref()?;
        let labels = match self.tells_nesting {
            true => new.labels.clone(),
            false => state.effective(&step.namespace, &step.key).map_or(&new.labels, |old| &old.labels).clone(),
        };
        let labels = self.spellings.get(&step.key).map(|spelling| spelling.added_to(labels.as_ref())).or(labels);
        Some(Entry {
            key: step.key.clone(),
            value: new.value.clone(),
            value_type: new.value_type,
            labels,
            secret: writes_secret(state, step),
            ..Entry::default()
        })
    }
}

fn writes_secret(state: &State, step: &Step) -> bool {
    let was_secret = state.own(&step.namespace, &step.key).is_some_and(|old| old.secret);
    step.new.as_ref().is_some_and(|new| new.secret == Some(true) || was_secret)
}

/// A plan does not read the secrets that it leaves alone. They get a value that every writer accepts.
fn with_any_value(entry: &Entry) -> Entry {
    if entry.secret { Entry { value: "0".to_owned(), ..entry.clone() } } else { entry.clone() }
}
