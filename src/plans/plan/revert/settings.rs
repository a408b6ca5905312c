//! Takes back a change of parents, or the deletion of a namespace.
//!
//! An event has the new parents as its detail if they changed. Of descriptions and owners it has only a digest.

use confman_core::wire::{AuditEvent, Settings};

use super::{Revert, advice, general_note};
use crate::plan::make::{Source, find, load};
use crate::plan::state::State;
use crate::plan::{Wanted, kind, note};

/// Takes back a revision that wrote no entry. `event` is its first one.
pub(super) async fn take_back<S: Source>(
    source: &S,
    state: &mut State,
    revert: &Revert,
    event: &AuditEvent,
    wanted: &mut Wanted,
) -> Result<(), S::Error> {
    let AuditEvent { namespace, revision, .. } = event;
    // `None` stands for a namespace that does not exist.
    let written = match (event.action.as_str(), event.parents()) {
        ("namespace.delete", _) => None,
        ("namespace.set", Some(parents)) if event.old_digest.is_some() => Some(parents),
        _ => {
            let why = advice::for_event(event, revert.within.as_deref());
            wanted.notes.problems.push(general_note(kind::IRREVERSIBLE, why));
            return Ok(());
        }
    };
    if !revert.writes_settings {
        let why = format!("{revision} changed the settings of {namespace}. Run `confman revert {revision}`");
        wanted.notes.problems.push(note(kind::SETTINGS, namespace, None, why));
        return Ok(());
    }

    let events = source.namespace_events(namespace).await?;
    let mut earlier = events.iter().skip_while(|other| other.id != event.id).skip(1);
    let parents = earlier.find_map(AuditEvent::parents).unwrap_or_default();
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
