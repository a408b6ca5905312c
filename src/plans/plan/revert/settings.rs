//! Takes back a change of parents, or the deletion of a namespace.
//!
//! An event has the new parents as its detail if they changed. Of descriptions and owners it has only a digest.

use confman_core::model::Digest;
use confman_core::wire::{AuditEvent, Settings};

use super::{Revert, advice};
use crate::plan::make::{Source, find, load};
use crate::plan::state::State;
use crate::plan::{Notes, Wanted, general_note, kind, note};

/// The detail of an event has this word for no parents, and for a single parent of that name.
const NONE: &str = "none";

/// Whether a plan takes back a revision that wrote no entry. `event` is its first one. A note says why not.
pub(super) fn can_take_back(revert: &Revert, event: &AuditEvent, notes: &mut Notes) -> bool {
    let AuditEvent { namespace, revision, .. } = event;
    let has_changed_parents =
        event.action == "namespace.set" && event.parents().is_some() && event.old_digest.is_some();
    if event.action != "namespace.delete" && !has_changed_parents {
        // A new namespace or description must not keep the entries of a whole command from returning.
        let is_part = revert.includes_series && event.series.is_some();
        let list = if is_part { &mut notes.skipped } else { &mut notes.problems };
        list.push(general_note(kind::IRREVERSIBLE, advice::for_event(event, revert.within.as_deref())));
        return false;
    }
    if !revert.writes_settings {
        let series = if revert.includes_series { " --series" } else { "" };
        let why = format!("{revision} changed the settings of {namespace}. Run `confman revert {revision}{series}`");
        notes.problems.push(note(kind::SETTINGS, namespace, None, why));
    }
    revert.writes_settings
}

/// Takes back some events of one namespace, oldest first.
pub(super) async fn take_back<S: Source>(
    source: &S,
    state: &mut State,
    events: &[AuditEvent],
    wanted: &mut Wanted,
) -> Result<(), S::Error> {
    let (Some(first), Some(last)) = (events.first(), events.last()) else { return Ok(()) };
    let AuditEvent { namespace, revision, .. } = last;
    let history = source.namespace_events(namespace).await?;
    let from_last = history.iter().skip_while(|other| other.id != last.id);
    let mut between = from_last.clone().take_while(|other| other.id != first.id);
    if between.any(|other| other.parents().is_some() && !events.iter().any(|own| own.id == other.id)) {
        let why = format!("another revision has changed the parents of {namespace} between these");
        wanted.notes.problems.push(note(kind::CHANGED, namespace, None, why));
        return Ok(());
    }
    let mut earlier = from_last.skip_while(|other| other.id != first.id).skip(1);
    let before = match earlier.find(|other| other.parents().is_some()) {
        Some(event) => parents_after(source, state, event).await?,
        None => Some(Vec::new()),
    };
    let (Some(parents), Some(after)) = (before, parents_after(source, state, last).await?) else {
        let why = format!(
            "the audit log does not tell whether {namespace} had no parents, or the parent `{NONE}`. Set them with \
             `confman namespaces set {namespace}`"
        );
        wanted.notes.problems.push(note(kind::IRREVERSIBLE, namespace, None, why));
        return Ok(());
    };
    // `None` stands for a namespace that does not exist.
    let written = (last.action != "namespace.delete").then_some(after);

    let mut needed = vec![namespace.clone()];
    for parent in &parents {
        if find(source, state, parent).await? {
            needed.push(parent.clone());
        }
    }
    load(source, state, needed).await?;

    let current = state.namespaces.get(namespace);
    let current_parents = current.map(|it| &it.parents);
    // The revert of its entries creates a deleted namespace again, without parents.
    let is_recreated = written.is_none() && current_parents.is_some_and(Vec::is_empty);
    if current_parents == Some(&parents) {
        wanted.notes.unchanged += 1;
    } else if current_parents == written.as_ref() || is_recreated {
        let description = current.map(|it| it.description.clone()).unwrap_or_default();
        wanted.settings.insert(namespace.clone(), Settings { description, parents });
        let why = match current {
            Some(_) => format!("only the parents of {namespace} return: earlier descriptions and owners are not kept"),
            None => format!(
                "{namespace} returns without its description and owner. Earlier revisions deleted its entries, if it \
                 had any: see `confman audit {namespace}`"
            ),
        };
        wanted.notes.warnings.push(note(kind::UNCHECKED, namespace, None, why));
    } else {
        let why = format!("the parents of {namespace} have changed since {revision}");
        wanted.notes.problems.push(note(kind::CHANGED, namespace, None, why));
    }
    Ok(())
}

/// The parents that an event has set. `None` if neither its detail nor its digest tells them.
async fn parents_after<S: Source>(
    source: &S,
    state: &mut State,
    event: &AuditEvent,
) -> Result<Option<Vec<String>>, S::Error> {
    let parents = event.parents().unwrap_or_default();
    if !parents.is_empty() || event.action == "namespace.delete" {
        return Ok(Some(parents));
    }
    if let Some(now) = state.namespaces.get(&event.namespace) {
        for parents in [Vec::new(), vec![NONE.to_owned()]] {
            let digest = Digest::with_parents(&now.description, &now.owner, &parents);
            if event.new_digest == Some(digest.to_string()) {
                return Ok(Some(parents));
            }
        }
    }
    Ok(if find(source, state, NONE).await? { None } else { Some(Vec::new()) })
}
