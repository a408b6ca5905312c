//! What edits, promotions and rollbacks want. What protects an own entry protects an inherited one.

use std::collections::BTreeSet;

use confman_core::base::limits::VALUE_BYTES_MAX;
use confman_core::wire::{Entry, NewValue, PlanEdit, PlanPromotion, PlanRollback, check_names};

use super::nesting::Nesting;
use super::state::{State, Stored};
use super::{Notes, Step, Wanted, kind, note};

pub(super) fn edits(namespace: &str, edits: Vec<PlanEdit>) -> Wanted {
    let (mut wanted, mut seen) = (Wanted::default(), BTreeSet::new());
    for PlanEdit { key, set, .. } in edits {
        let step = Step::new(namespace, &key, set);
        let checked = match check_names(namespace, &key) {
            Err(error) => Err(error.to_string()),
            Ok(()) if !seen.insert(key) => Err("there is another edit of this key".to_owned()),
            Ok(()) => step.new.as_ref().map_or(Ok(()), check_new),
        };
        match checked {
            Ok(()) => wanted.steps.push(step),
            Err(why) => wanted.notes.problems.push(step.note(kind::INVALID, why)),
        }
    }
    wanted
}

/// Why no node would store a value. That does not quote it.
pub(super) fn check_new(new: &NewValue) -> Result<(), String> {
    if new.value.len() > VALUE_BYTES_MAX {
        return Err(format!("the value has {} bytes; the limit is {VALUE_BYTES_MAX}", new.value.len()));
    }
    new.value_type.check_new(&new.value).map_err(|error| match new.secret {
        Some(true) => format!("invalid {}", new.value_type.as_str()),
        _ => format!("invalid {}: {error}", new.value_type.as_str()),
    })
}

/// Copies the entries that the source stores.
pub(super) fn promotion(state: &State, to: &str, promotion: &PlanPromotion) -> Wanted {
    let (PlanPromotion { from, keys, secrets, prune, .. }, mut wanted) = (promotion, Wanted::default());
    let all = state.entries(from).chain(state.entries(to).filter(|_| *prune)).map(|entry| &entry.key);
    let chosen: BTreeSet<&String> = if keys.is_empty() { all.collect() } else { keys.iter().collect() };
    let secrets = BTreeSet::from_iter(secrets);
    for key in chosen {
        let new = state.own(from, key);
        let sides = [from, to].map(|namespace| state.effective(namespace, key));
        let mut sides = sides.into_iter().flatten();
        if new.is_none() && !(*prune && state.own(to, key).is_some()) {
            let why = match state.effective(from, key) {
                Some(entry) => format!("{from} only inherits it from {}", entry.namespace),
                None => format!("{from} does not have it"),
            };
            wanted.notes.problems.push(note(kind::MISSING, from, Some(key), why));
        } else if let Some(entry) = sides.clone().find(|entry| is_never_promoted(entry)) {
            let why = format!("it has the label promote:never in {}", entry.namespace);
            wanted.notes.skipped.push(note(kind::PROMOTE_NEVER, to, Some(key), why));
        } else if let Some(entry) = sides.find(|entry| entry.secret && !secrets.contains(key)) {
            let why = format!("it is a secret in {}", entry.namespace);
            wanted.notes.skipped.push(note(kind::SECRET, to, Some(key), why));
        } else {
            wanted.steps.push(copy(state, to, key, new));
        }
    }
    wanted
}

fn is_never_promoted(entry: &Entry) -> bool {
    entry.labels.as_ref().and_then(|labels| labels.get("promote")).is_some_and(|value| value == "never")
}

/// Restores the entries that the namespace stored. Its parents stay.
pub(super) fn rollback(state: &State, namespace: &str, then: &Stored, rollback: &PlanRollback) -> Wanted {
    let (PlanRollback { keys, keep_secrets, .. }, mut wanted) = (rollback, Wanted::default());
    wanted.notes.is_by_revision = rollback.by_revision;
    wanted.nesting.insert(namespace.to_owned(), Nesting::RESTORED);
    let all = then.entries.keys().chain(state.entries(namespace).map(|entry| &entry.key));
    let chosen: BTreeSet<&String> = if keys.is_empty() { all.collect() } else { keys.iter().collect() };
    for key in chosen {
        let old = then.entries.get(key);
        if old.map(|it| &it.revision) == state.own(namespace, key).map(|it| &it.revision) {
            wanted.notes.unchanged += 1;
        } else if *keep_secrets && old.into_iter().chain(state.effective(namespace, key)).any(|it| it.secret) {
            let is_secret = state.effective(namespace, key).is_some_and(|entry| entry.secret);
            let why = if is_secret { "it is a secret" } else { "it was a secret, or its earlier value was erased" };
            wanted.notes.skipped.push(note(kind::SECRET, namespace, Some(key), why));
        } else {
            wanted.steps.push(copy(state, namespace, key, old));
        }
    }
    if let Some(current) = state.namespaces.get(namespace)
        && then.entries.is_empty()
        && !wanted.steps.is_empty()
    {
        let why = format!(
            "{namespace} had no entries at {}, so this rollback only deletes. It was created at {}",
            rollback.to, current.created_at
        );
        wanted.notes.warnings.push(note(kind::NO_ENTRIES, namespace, None, why));
    }
    wanted
}

pub(super) fn emptiness(state: &State, namespace: &str) -> Wanted {
    let steps = state.entries(namespace).map(|entry| Step::new(namespace, &entry.key, None)).collect();
    Wanted { steps, notes: Notes { empties_namespace: true, ..Notes::default() }, ..Wanted::default() }
}

/// Makes an entry equal to `origin`, or deletes it. A secret remains one, also an inherited one.
fn copy(state: &State, namespace: &str, key: &str, origin: Option<&Entry>) -> Step {
    let mut step = exact_copy(namespace, key, origin);
    if let Some(new) = &mut step.new
        && state.effective(namespace, key).is_some_and(|entry| entry.secret)
    {
        new.secret = Some(true);
    }
    step
}

/// Like [`copy`], whatever the namespace inherits.
pub(super) fn exact_copy(namespace: &str, key: &str, origin: Option<&Entry>) -> Step {
    let Some(mut origin) = origin.cloned() else { return Step::new(namespace, key, None) };
    let new = NewValue {
        value: std::mem::take(&mut origin.value),
        value_type: origin.value_type,
        keeps_type: false,
        labels: Some(origin.labels.clone().unwrap_or_default()),
        secret: origin.secret.then_some(true),
    };
    Step { origin: Some(Box::new(origin)), ..Step::new(namespace, key, Some(new)) }
}
