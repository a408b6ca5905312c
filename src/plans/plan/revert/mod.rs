//! What a revert wants. The audit log says what a revision wrote, and the history has what that replaced.
//!
//! | file | contents |
//! |---|---|
//! | here | finds the events, and decides whether a change request reverts them |
//! | `entries.rs` | the entries that they wrote |
//! | `settings.rs` | parents, and deleted namespaces |
//! | `advice.rs` | what to run for all other events |

mod advice;
mod entries;
mod settings;

use std::collections::BTreeSet;

use confman_core::base::LogId;
use confman_core::wire::AuditEvent;

use self::entries::Writes;
use super::make::{Source, Unplanned, list, load};
use super::state::State;
use super::{Wanted, general_note, is_within, kind};

/// The revisions to take back.
#[derive(Clone, Debug, Default)]
pub struct Revert {
    pub revisions: BTreeSet<LogId>,
    /// Limits it to this namespace and those below it.
    pub within: Option<String>,
    pub includes_secrets: bool,
    /// Whether the caller restores secrets by their revisions, so that it need not read them.
    pub by_revision: bool,
    /// Whether the caller writes the settings of a plan. Otherwise it is told the command that does.
    pub writes_settings: bool,
    /// Whether the caller needs steps to write, even for a revision that published a change request.
    pub avoids_change: bool,
}

/// The events of one revision that the caller may read, in their order.
#[derive(Default)]
pub struct Events {
    pub readable: Vec<AuditEvent>,
    /// Whether the revision has written further entries.
    pub is_incomplete: bool,
}

/// Whether an event sets or deletes an entry.
pub fn writes_entry(event: &AuditEvent) -> bool {
    matches!(event.action.as_str(), "config.set" | "config.delete")
}

pub(super) async fn wanted<S: Source>(source: &S, revert: &Revert) -> Result<(State, Wanted), Unplanned<S::Error>> {
    let mut wanted = Wanted::default();
    wanted.notes.is_by_revision = revert.by_revision;
    let mut revisions = Vec::new();
    for &revision in &revert.revisions {
        revisions.push((revision, selected_events(source, revert, revision, &mut wanted).await?));
    }
    let events = revisions.iter().flat_map(|(_, events)| events);
    let of_namespaces = events.filter(|event| writes_entry(event) || event.action.starts_with("namespace."));
    let named = of_namespaces.map(|event| event.namespace.clone()).collect();
    let mut state = list(source, named).await?;

    let mut writes = Writes::default();
    let mut change = None;
    for (revision, events) in revisions {
        match events.iter().find(|event| writes_entry(event)) {
            Some(event) => {
                writes.add(revision, &events);
                change.clone_from(&event.change);
            }
            // The events that it sees are only notes on entries that it does not.
            None if wanted.notes.problems.iter().any(|problem| problem.kind == kind::FORBIDDEN) => {}
            None => settings::take_back(source, &mut state, revert, &events[0], &mut wanted).await?,
        }
    }
    load(source, &mut state, writes.namespaces()).await?;

    // The revert of a change request takes back all of its entries, and only if nobody has written them since.
    let is_whole = revert.revisions.len() == 1 && wanted.notes.skipped.is_empty();
    if let Some(id) = change
        && is_whole
        && !revert.avoids_change
        && writes.are_latest(&state)
        && source.live_since(&id).await? == revert.revisions.first().copied()
    {
        wanted.notes.change = Some(id);
    }
    writes.take_back(source, &state, revert, &mut wanted).await?;

    if !wanted.notes.problems.is_empty() {
        wanted.steps.clear();
        wanted.settings.clear();
        wanted.notes.change = None;
    }
    Ok((state, wanted))
}

/// The events to take back: at least one. Adds a note if those are not all.
async fn selected_events<S: Source>(
    source: &S,
    revert: &Revert,
    revision: LogId,
    wanted: &mut Wanted,
) -> Result<Vec<AuditEvent>, Unplanned<S::Error>> {
    let Events { readable, is_incomplete } = source.events(revision).await?;
    let is_selected = |event: &AuditEvent| revert.within.as_ref().is_none_or(|top| is_within(&event.namespace, top));
    let (selected, others): (Vec<_>, Vec<_>) = readable.into_iter().partition(is_selected);
    let Some(first) = selected.first() else { return Err(Unplanned::NoRevision(revision)) };

    let notes = &mut wanted.notes;
    notes.reverted.push(first.clone());
    match (&revert.within, is_incomplete) {
        (Some(top), _) if is_incomplete || others.iter().any(writes_entry) => {
            notes.skipped.push(general_note(kind::OUTSIDE, format!("what {revision} wrote outside of {top}")));
        }
        (None, true) => {
            let why = format!("{revision} also wrote entries that your key may not read");
            notes.problems.push(general_note(kind::FORBIDDEN, why));
        }
        _ => {}
    }
    Ok(selected)
}
