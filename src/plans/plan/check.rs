//! The warnings of operations that are sent as they are: those of `set`, `delete`, `txn` and a draft.
//!
//! Their plan is made from an [`Excerpt`], so its cost does not depend on the size of a namespace.
//!
//! That has the written keys, their other spellings, and the entries that references connect with them.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::model::references::has_references;
use confman_core::wire::{ChangeDiff, NewValue, PlanNote, PlanOutline, TxnOp, ValueType};

use super::make::{self, Source};
use super::state::State;
use super::{Excerpt, Pace, Plan, Step, Wanted, credentials, general_note, kind, note};
use crate::formats::shell_word;

/// Whether operations have the values of their secrets.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Secrets {
    Given,
    /// Given to a cluster below format level 7, in which a write takes nothing from the entry that it overrides.
    GivenBeforeUpgrade,
    Masked,
}

/// The warnings of a transaction. Of several operations on one entry, the last one counts.
pub fn check(ops: Vec<TxnOp>, excerpt: Excerpt, secrets: Secrets) -> Vec<PlanNote> {
    check_with_outline(ops, excerpt, secrets).0
}

/// Like [`check()`], with the outline from which a node finds the [other warnings](super::Reach).
pub fn check_with_outline(ops: Vec<TxnOp>, excerpt: Excerpt, secrets: Secrets) -> (Vec<PlanNote>, Vec<PlanOutline>) {
    check_in(excerpt.into(), ops, secrets)
}

/// Like [`check()`], from all entries of the written namespaces and their relatives. It is slower, and has no limit.
pub async fn read_and_check<S: Source>(
    source: &S,
    ops: Vec<TxnOp>,
    secrets: Secrets,
) -> Result<Vec<PlanNote>, S::Error> {
    let written: BTreeSet<String> = ops.iter().map(|op| op.name().0.to_owned()).collect();
    let mut state = make::list(source, written.clone()).await?;
    let descendants = written.iter().flat_map(|namespace| state.family.descendants(namespace)).map(str::to_owned);
    let affected = descendants.chain(written.iter().cloned()).collect();
    make::load(source, &mut state, affected).await?;
    let (mut warnings, outline) = check_in(state, ops, secrets);
    if !outline.is_empty() {
        warnings.extend(source.reach(outline).await?);
    }
    Ok(warnings)
}

/// The operation of an item of a draft. That of a secret has no value: see [`Secrets::Masked`].
pub fn operation_of(item: &ChangeDiff) -> TxnOp {
    let namespace = item.namespace.clone();
    let key = item.key.clone();
    let Some(new) = item.proposed.clone() else { return TxnOp::Delete { namespace, key } };
    let value = NewValue::new(new.value.unwrap_or_default(), new.value_type);
    TxnOp::set(namespace, key, NewValue { labels: new.labels, secret: new.secret, ..value })
}

fn check_in(mut state: State, ops: Vec<TxnOp>, secrets: Secrets) -> (Vec<PlanNote>, Vec<PlanOutline>) {
    let mut steps = BTreeMap::new();
    for op in ops {
        let (namespace, key, mut new) = op.into_new_value();
        if !state.knows(&key) {
            continue;
        }
        // The entry may have become a secret since the operation was read.
        if secrets == Secrets::Masked && state.own(&namespace, &key).is_some_and(|old| old.secret) {
            new.iter_mut().for_each(|new| new.value.clear());
        }
        if let Some(new) = &mut new {
            new.keeps_type &= secrets == Secrets::Given;
        }
        state.stored.entry(namespace.clone()).or_default();
        let step = Step::new(&namespace, &key, new);
        steps.insert((namespace, key), step);
    }
    let mut unchanged: Vec<_> =
        steps.iter().filter(|(_, step)| step.new.is_some()).map(|(name, _)| name.clone()).collect();
    let wanted = Wanted { steps: steps.into_values().collect(), ..Wanted::default() };
    let plan = Plan::new(state, wanted, Pace::Atomic);
    // The plain values of a draft are stored already.
    let mut plan = if secrets == Secrets::Given { plan.with_secret_overrides() } else { plan }.with_warnings();

    let mut warnings = std::mem::take(&mut plan.notes.warnings);
    if secrets == Secrets::Masked {
        warnings.retain(|warning| warning.kind != kind::EMPTY_SECRET && warning.kind != kind::UNSET_SECRET);
    }
    // These are usual in a file, so only single operations are warned of them. A draft may come from a file.
    for warning in plan.unresolved_values(secrets == Secrets::Given) {
        if !warnings.iter().any(|other| other.key == warning.key && other.message == warning.message) {
            warnings.push(warning);
        }
    }
    warnings.extend(plan.steps.iter().filter_map(reference_in_secret));
    warnings.extend(plan.steps.iter().filter(|step| plan.effect(step).before.is_none()).filter_map(assignment));
    for namespace in plan.namespaces().into_iter().filter(|namespace| plan.current(namespace).is_none()) {
        let why = format!("the namespace {namespace} is new: this write creates it");
        warnings.push(note(kind::NEW_NAMESPACE, namespace, None, why));
    }
    if plan.state.limited_to.is_some() {
        warnings.push(unchecked("not all related entries could be read"));
    }
    unchanged.retain(|(namespace, key)| plan.step(namespace, key).is_none());
    (warnings, plan.outline(unchanged))
}

/// The warnings of a plan with these steps. The simulator computes them from a state of its own.
pub fn check_steps(steps: Vec<Step>, excerpt: Excerpt) -> Vec<PlanNote> {
    let wanted = Wanted { steps, ..Wanted::default() };
    Plan::new(excerpt.into(), wanted, Pace::Atomic).with_warnings().notes.warnings
}

/// Says why warnings may be missing.
pub fn unchecked(why: &str) -> PlanNote {
    general_note(kind::UNCHECKED, format!("could not check for all mistakes: {why}"))
}

fn reference_in_secret(step: &Step) -> Option<PlanNote> {
    let new = step.new.as_ref()?;
    let why = "the secret contains ${, which begins a reference if it is read with --resolve. There, $${ stands for \
               these two characters";
    let is_secret_text = new.secret == Some(true) && new.value_type == ValueType::String;
    (is_secret_text && has_references(&new.value)).then(|| step.note(kind::SECRET_REFERENCE, why))
}

/// Other tools take `NAME=VALUE`, so `confman set web PORT=8080 HOST=x` is a likely mistake.
fn assignment(step: &Step) -> Option<PlanNote> {
    let (name, value) = step.key.split_once('=').filter(|(name, _)| !name.is_empty())?;
    let new = step.new.as_ref()?;
    // A key like `cn=admin` with an ordinary value is meant as it is.
    if new.secret != Some(true) && !new.value.is_empty() && !new.value.contains('=') {
        return None;
    }
    let is_credential = credentials::evidence(name, ValueType::String, value).is_some();
    let value = if value.is_empty() || is_credential { "VALUE" } else { value };
    let command = format!("confman set {} {} {}", step.namespace, shell_word(name), shell_word(value));
    let why = format!("the key contains \"=\". You probably meant `{command}`, with one command for each entry");
    Some(step.note(kind::ASSIGNMENT, why))
}
