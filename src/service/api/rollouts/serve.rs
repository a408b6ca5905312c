//! Reads positions, offers and change requests from the state of a replica, for this node or another one.

use std::collections::{BTreeMap, BTreeSet};

use super::canaries::{Binding, OnlyNamespace, RolloutView};
use super::offer::{CanaryStamp, Effects, Followed, Layer, Offer, Overlay, Position, Proposal, Replacements, Stamp};
use crate::api::groups::references::refer_to;
use crate::api::replica::read::effective::{lineage, page};
use crate::api::{ApiHandle, ReadError, Selection};
use crate::apply::model_view;
use crate::base::limits::{PAGE_ITEMS_MAX, limits};
use crate::base::{Level, LogId, WallTime};
use crate::keys::StateView;
use crate::model::{
    CanaryMark, ChangeRequest, ContentFilter, Entry, Key, Namespace, RequiredPlan, Resource, RolloutPlan, View,
};

limits! {
    /// A client reads a larger selection as a list, page by page.
    SELECTION_BYTES_MAX: usize = 8 << 20;
}

pub(in crate::api) async fn position(api: &ApiHandle, namespace: Namespace) -> Result<Position, ReadError> {
    api.look(&api.view()?, move |view| read_position(view, &namespace)).await
}

pub(in crate::api) async fn offer(api: &ApiHandle, followed: Followed) -> Result<Offer, ReadError> {
    let read = move |view: &StateView| {
        Ok(Offer {
            position: read_position(view, &followed.namespace)?,
            published: read_layer(view, &followed)?,
            overlay: read_overlay(view, &followed)?,
            lineage: Vec::new(),
        })
    };
    api.look(&api.view()?, read).await
}

pub(in crate::api) async fn rollout(api: &ApiHandle, id: String) -> Result<Option<RolloutView>, ReadError> {
    api.look(&api.view()?, move |view| read_rollout(view, &id)).await
}

/// The selections whose entries a change request would change.
pub(in crate::api) async fn affected(
    api: &ApiHandle,
    id: String,
    selections: BTreeSet<Followed>,
) -> Result<BTreeSet<Followed>, ReadError> {
    let read = move |view: &StateView| {
        let mut affected = BTreeSet::new();
        let Some(record) = model_view(view).resource(ChangeRequest::KIND.byte, &id)? else { return Ok(affected) };
        let change: ChangeRequest = record.body();
        let proposal = proposal_of(&change, LogId::default(), WallTime::default());
        for followed in &selections {
            if read_effects(view, followed, &proposal)?.is_some() {
                affected.insert(followed.clone());
            }
        }
        Ok(affected)
    };
    api.look(&api.view()?, read).await
}

fn read_position(view: &StateView, namespace: &Namespace) -> Result<Position, ReadError> {
    let mut stamp = Stamp {
        exists: view.namespace(namespace)?.is_some(),
        own: view.list_changed(Some(namespace))?,
        effective: view.lineage_changed(&lineage(view, namespace, None)?)?,
        canaries: None,
    };
    if let Some(mark) = CanaryMark::of(&model_view(view), namespace)? {
        let mut last_write = None;
        for changed in &mark.namespaces {
            last_write = last_write.max(view.list_changed(Some(changed))?);
        }
        stamp.canaries = Some(CanaryStamp { picked: mark.revision, last_write });
    }
    Ok(Position { revision: view.applied().unwrap_or_default(), stamp })
}

/// Returns `None` if the entries are too large.
fn read_entries(view: &StateView, followed: &Followed) -> Result<Option<BTreeMap<Key, Entry>>, ReadError> {
    let selection = Selection {
        namespace: &followed.namespace,
        prefix: &followed.prefix,
        content: &ContentFilter::default(),
        is_effective: followed.is_effective,
    };
    let mut entries = BTreeMap::new();
    let mut bytes = 0;
    let mut after = None;
    loop {
        let (found, _) = page(view, selection, None, after.as_ref(), (PAGE_ITEMS_MAX, SELECTION_BYTES_MAX.get()))?;
        bytes += found.bytes;
        if bytes > SELECTION_BYTES_MAX.get() {
            return Ok(None);
        }
        entries.extend(found.entries.into_iter().map(|entry| (entry.key.clone(), entry)));
        after = found.next;
        if after.is_none() {
            return Ok(Some(entries));
        }
    }
}

fn read_layer(view: &StateView, followed: &Followed) -> Result<Option<Layer>, ReadError> {
    let sources = match followed.sources() {
        Some(sources) => read_entries(view, &sources)?,
        None => Some(BTreeMap::new()),
    };
    let selected = read_entries(view, followed)?;
    Ok(selected.zip(sources).map(|(selected, sources)| Layer { selected, sources }))
}

fn proposal_of(change: &ChangeRequest, revision: LogId, time: WallTime) -> Proposal<'_> {
    Proposal { ops: change.draft.txn.ops(), author: &change.author, revision, time }
}

fn read_replacements(
    view: &StateView,
    followed: &Followed,
    proposal: &Proposal<'_>,
) -> Result<Replacements, ReadError> {
    let mut namespaces = lineage(view, &followed.namespace, None)?.namespaces;
    if !followed.is_effective {
        namespaces.truncate(1);
    }
    Ok(proposal.replacements(&namespaces, &followed.prefix, |namespace, key| view.read_entry(namespace, key))?)
}

/// Returns `None` if the proposal does not affect the selection.
fn read_effects(view: &StateView, followed: &Followed, proposal: &Proposal<'_>) -> Result<Option<Effects>, ReadError> {
    let selected = read_replacements(view, followed, proposal)?;
    let sources = match followed.sources() {
        Some(sources) => read_replacements(view, &sources, proposal)?,
        None => Replacements::new(),
    };
    let refers = |layer: Layer| refer_to(layer.selected.values(), &layer.sources, |key| sources.contains_key(key));
    let is_affected = !selected.is_empty() || (!sources.is_empty() && read_layer(view, followed)?.is_some_and(refers));
    Ok(is_affected.then_some(Effects { selected, sources }))
}

fn read_overlay(view: &StateView, followed: &Followed) -> Result<Option<Overlay>, ReadError> {
    let state = model_view(view);
    let Some(mark) = CanaryMark::of(&state, &followed.namespace)? else { return Ok(None) };
    let record = state.resource(ChangeRequest::KIND.byte, &mark.body::<CanaryMark>().change)?;
    let Some(mut change) = record.map(|record| record.body::<ChangeRequest>()) else { return Ok(None) };
    let Some(mut attempt) = change.rollout.attempt.take() else { return Ok(None) };
    // A concurrent write wins: from its revision on, nobody gets any part of the overlay.
    if change.is_stale(&state)? {
        return Ok(None);
    }
    let records = change.canary_records.remove(&followed.namespace).unwrap_or_default();
    let picked = attempt.canaries.remove(&followed.namespace).unwrap_or_default().into_keys();
    let canaries = picked.filter(|id| records.get(id).is_none_or(|record| record.retirement.is_none())).collect();
    let rollout = attempt.progress.stage.rollout;
    let ops = change.ops_to_publish(&state)?;
    let proposal = Proposal { ops: &ops, ..proposal_of(&change, rollout, attempt.started_at) };
    let effects = read_effects(view, followed, &proposal)?;
    Ok(effects.map(|effects| Overlay { rollout, canaries, effects }))
}

fn read_rollout(view: &StateView, id: &str) -> Result<Option<RolloutView>, ReadError> {
    let state = model_view(view);
    let Some(record) = state.resource(ChangeRequest::KIND.byte, id)? else { return Ok(None) };
    let mut change = ChangeRequest::of(&record, state.restored());
    let is_pending = change.state.is_pending();
    let mut reached = BTreeMap::new();
    if is_pending {
        for namespace in change.draft.reached(&state)? {
            let principals = RolloutPlan::of_policies(&state, &namespace)?.principals;
            reached.insert(namespace, principals);
        }
    }
    let bound = read_bindings(view, &change, reached.keys())?;
    let only = match record.namespaces.first() {
        Some(namespace) if record.namespaces.len() == 1 => {
            let names = change.draft.txn.ops().iter().map(|op| op.name());
            Some(OnlyNamespace { namespace: namespace.clone(), keys: names.map(|(_, key)| key.clone()).collect() })
        }
        _ => None,
    };
    Ok(Some(RolloutView {
        home: record.id.home.expect("a change request has a home"),
        id: record.id.name,
        plan: change.rollout.summary(&state, &change)?.map(|summary| summary.plan),
        attempt: change.rollout.attempt.take(),
        is_rolling: change.is_rolling(),
        is_stale: is_pending && change.is_stale(&state)?,
        reached,
        only,
        records: change.canary_records,
        bound,
    }))
}

fn read_bindings<'a>(
    view: &StateView,
    change: &ChangeRequest,
    reached: impl Iterator<Item = &'a Namespace>,
) -> Result<BTreeMap<Namespace, Binding>, ReadError> {
    let mut bound = BTreeMap::new();
    if view.level() < Level::REPAIRS {
        return Ok(bound);
    }
    let state = model_view(view);
    let changed = change.draft.changed();
    for namespace in reached {
        if let Some(RequiredPlan { prefixes, plan }) = RolloutPlan::required_in(&state, namespace)? {
            let has_own_policy = prefixes.iter().any(|prefix| !changed.iter().any(|it| it.is_within(prefix)));
            bound.insert(namespace.clone(), Binding { has_own_policy, min_outcomes: plan.min_outcomes });
        }
    }
    Ok(bound)
}
