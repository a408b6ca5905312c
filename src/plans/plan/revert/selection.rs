//! Finds the events to take back: those of the named revisions, and of the rest of their series.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::LogId;
use confman_core::wire::AuditEvent;

use super::{Events, Revert, writes_entry};
use crate::plan::make::{Source, Unplanned};
use crate::plan::{Notes, general_note, is_within, kind};

/// Each revision has at least one event. The notes say what is left out.
pub(super) async fn events<S: Source>(
    source: &S,
    revert: &Revert,
    notes: &mut Notes,
) -> Result<BTreeMap<LogId, Vec<AuditEvent>>, Unplanned<S::Error>> {
    let mut all = BTreeMap::new();
    let mut by_series = BTreeMap::new();
    for &revision in &revert.revisions {
        let events = select(revert, revision, source.events(revision).await?, notes);
        notes.reverted.push(events.first().ok_or(Unplanned::NoRevision(revision))?.clone());
        by_series.extend(events.iter().find_map(|event| Some((event.series.clone()?, event.clone()))));
        all.insert(revision, events);
    }

    let mut others = BTreeSet::new();
    for event in by_series.values() {
        match source.series(event).await {
            Err(error) if revert.includes_series => return Err(error.into()),
            // A group that is down must not prevent the revert of a part.
            Err(_) => warn_of_part(event, "its other revisions cannot be read", notes),
            Ok(mut revisions) => {
                revisions.retain(|revision| !revert.revisions.contains(revision));
                if revert.includes_series {
                    others.extend(revisions);
                } else if !revisions.is_empty() {
                    warn_of_part(event, &format!("{} of its revisions would stay", revisions.len()), notes);
                }
            }
        }
    }
    for revision in others {
        let mut found = source.events(revision).await?;
        // A revision of which the caller may read nothing looks like an unknown one.
        found.is_incomplete |= found.readable.is_empty();
        let events = select(revert, revision, found, notes);
        if !events.is_empty() {
            all.insert(revision, events);
        }
    }
    Ok(all)
}

fn warn_of_part(event: &AuditEvent, detail: &str, notes: &mut Notes) {
    let why = format!("{} is only a part of a series of writes, and {detail}", event.revision);
    notes.warnings.push(general_note(kind::PARTIAL_SERIES, why));
}

/// The events that the revert selects. Adds a note if those are not all.
fn select(revert: &Revert, revision: LogId, found: Events, notes: &mut Notes) -> Vec<AuditEvent> {
    let is_selected = |event: &AuditEvent| revert.within.as_ref().is_none_or(|top| is_within(&event.namespace, top));
    let (selected, others): (Vec<_>, Vec<_>) = found.readable.into_iter().partition(is_selected);
    match (&revert.within, found.is_incomplete) {
        (Some(top), _) if found.is_incomplete || others.iter().any(writes_entry) => {
            notes.skipped.push(general_note(kind::OUTSIDE, format!("what {revision} wrote outside of {top}")));
        }
        (None, true) => {
            let why = format!("{revision} also wrote entries that your key may not read");
            notes.problems.push(general_note(kind::FORBIDDEN, why));
        }
        _ => {}
    }
    selected
}
