//! What a revert wants. The audit log says what a revision wrote, and the history has what that replaced.
//!
//! | file | contents |
//! |---|---|
//! | here | joins the parts, and decides whether a change request reverts them |
//! | `selection.rs` | the events of the revisions, and of their series |
//! | `entries.rs` | the entries that they wrote |
//! | `settings.rs` | parents, and deleted namespaces |
//! | `advice.rs` | what to run for all other events |

mod advice;
mod entries;
mod selection;
mod settings;

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::LogId;
use confman_core::wire::AuditEvent;

use self::entries::Writes;
use super::make::{Source, Unplanned, list, load};
use super::state::State;
use super::{Wanted, kind};

/// The revisions to take back.
#[derive(Clone, Debug, Default)]
pub struct Revert {
    pub revisions: BTreeSet<LogId>,
    /// Limits it to this namespace and those below it.
    pub within: Option<String>,
    /// Whether it also takes back the other revisions of their series.
    pub includes_series: bool,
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
    let revisions = selection::events(source, revert, &mut wanted.notes).await?;
    let is_one_revision = revisions.len() == 1;
    let events = revisions.values().flatten();
    let of_namespaces = events.filter(|event| writes_entry(event) || event.action.starts_with("namespace."));
    let named = of_namespaces.map(|event| event.namespace.clone()).collect();
    let mut state = list(source, named).await?;

    let mut writes = Writes::default();
    let mut change = None;
    let mut of_settings = BTreeMap::<String, Vec<AuditEvent>>::new();
    for (revision, events) in revisions {
        match events.iter().find(|event| writes_entry(event)) {
            Some(event) => {
                writes.add(revision, &events);
                change.clone_from(&event.change);
            }
            // The events that it sees are only notes on entries that it does not.
            None if wanted.notes.problems.iter().any(|problem| problem.kind == kind::FORBIDDEN) => {}
            None if settings::can_take_back(revert, &events[0], &mut wanted.notes) => {
                of_settings.entry(events[0].namespace.clone()).or_default().push(events[0].clone());
            }
            None => {}
        }
    }
    for events in of_settings.values() {
        settings::take_back(source, &mut state, events, &mut wanted).await?;
    }
    load(source, &mut state, writes.namespaces()).await?;

    // The revert of a change request takes back all of its entries, and only if nobody has written them since.
    let is_whole = is_one_revision && wanted.notes.skipped.is_empty();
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
