//! Reads positions, offers and change requests from the state of a replica, for this node or another one.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::limits::{PAGE_ITEMS_MAX, limits};
use confman_core::base::{Level, LogId, WallTime};
use confman_core::model::{
    CanaryMark, ChangeRequest, ContentFilter, Entry, Key, Namespace, Policies, RequiredPlan, Resource, RolloutPlan,
    TxnOp, View,
};
use confman_storage::apply::model_view;
use confman_storage::keys::{Selection, StateView};

use super::canaries::{Binding, OnlyNamespace, RolloutView};
use super::offer::{CanaryStamp, Effects, Followed, Layer, Offer, Overlay, Position, Proposal, Replacements, Stamp};
use crate::replica::read::effective::{lineage, page};
use crate::replica::rolling::RollingChanges;
use crate::replica::{ApiHandle, ReadError};
use crate::routing::references::refer_to;

limits! {
    /// A client reads a larger selection as a list, page by page.
    SELECTION_BYTES_MAX: usize = 8 << 20;
}

pub(crate) async fn position(api: &ApiHandle, namespace: Namespace) -> Result<Position, ReadError> {
    let rolling = api.shared.rolling.clone();
    api.look_for_poll(move |view| read_position(view, &rolling, &namespace)).await
}

pub(crate) async fn offer(api: &ApiHandle, followed: Followed) -> Result<Offer, ReadError> {
    let rolling = api.shared.rolling.clone();
    let read = move |view: &StateView| {
        Ok(Offer {
            position: read_position(view, &rolling, &followed.namespace)?,
            published: read_layer(view, &followed)?,
            overlay: read_overlay(view, &rolling, &followed)?,
            lineage: Vec::new(),
        })
    };
    api.look_for_poll(read).await
}

pub(crate) async fn rollout(api: &ApiHandle, id: String) -> Result<Option<RolloutView>, ReadError> {
    api.look(&api.view()?, move |view| read_rollout(view, &id)).await
}

/// The selections whose entries a change request would change.
pub(crate) async fn affected(
    api: &ApiHandle,
    id: String,
    selections: BTreeSet<Followed>,
) -> Result<BTreeSet<Followed>, ReadError> {
    let read = move |view: &StateView| {
        let record = model_view(view).resource(ChangeRequest::KIND.byte, &id)?;
        let Some(record) = record else { return Ok(BTreeSet::new()) };
        affected_by(view, record.body::<ChangeRequest>().draft.txn.ops(), &selections)
    };
    api.look(&api.view()?, read).await
}

/// The selections whose entries these operations would change. The values of the operations do not matter.
pub(crate) fn affected_by(
    view: &StateView,
    ops: &[TxnOp],
    selections: &BTreeSet<Followed>,
) -> Result<BTreeSet<Followed>, ReadError> {
    let proposal = Proposal { ops, author: "", revision: LogId::default(), time: WallTime::default() };
    let mut affected = BTreeSet::new();
    for followed in selections {
        if read_effects(view, followed, &proposal)?.is_some() {
            affected.insert(followed.clone());
        }
    }
    Ok(affected)
}

fn read_position(view: &StateView, rolling: &RollingChanges, namespace: &Namespace) -> Result<Position, ReadError> {
    let mut stamp = Stamp {
        exists: view.namespace(namespace)?.is_some(),
        own: view.list_changed(Some(namespace))?,
        effective: view.lineage_changed(&lineage(view, namespace, None)?)?,
        canaries: None,
    };
    if let Some(mark) = CanaryMark::of(&model_view(view), namespace)? {
        let last_write = rolling.last_write(view, &mark.body::<CanaryMark>().change)?;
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

fn read_overlay(view: &StateView, rolling: &RollingChanges, followed: &Followed) -> Result<Option<Overlay>, ReadError> {
    let state = model_view(view);
    let namespace = &followed.namespace;
    let Some(mark) = CanaryMark::of(&state, namespace)? else { return Ok(None) };
    // A concurrent write wins: from its revision on, nobody gets any part of the overlay.
    let Some(change) = rolling.get(view, &mark.body::<CanaryMark>().change)? else { return Ok(None) };
    let Some(attempt) = &change.rollout.attempt else { return Ok(None) };
    let record_of = |id| change.canary_records.get(namespace)?.get(id);
    let picked = attempt.canaries.get(namespace).into_iter().flat_map(BTreeMap::keys);
    let canaries =
        picked.filter(|id| record_of(*id).is_none_or(|record| record.retirement.is_none())).cloned().collect();
    let rollout = attempt.progress.stage.rollout;
    let sources = lineage(view, namespace, None)?.namespaces;
    let ops: Vec<_> = change.draft.txn.ops().iter().filter(|op| sources.contains(op.name().0)).cloned().collect();
    let ops = change.with_labels(&state, &ops)?;
    let proposal = Proposal { ops: &ops, ..proposal_of(&change, rollout, attempt.started_at) };
    let effects = read_effects(view, followed, &proposal)?;
    Ok(effects.map(|effects| Overlay { rollout, canaries, effects }))
}

fn read_rollout(view: &StateView, id: &str) -> Result<Option<RolloutView>, ReadError> {
    let state = model_view(view);
    let Some(record) = state.resource(ChangeRequest::KIND.byte, id)? else { return Ok(None) };
    let mut change = ChangeRequest::of(&record, state.restored());
    let is_pending = change.state.is_pending();
    let namespaces = if is_pending { change.draft.reached(&state)? } else { BTreeSet::new() };
    let mut all_policies = Policies::above(&state, &namespaces)?;
    all_policies.0.values_mut().for_each(|(_, policy)| policy.schemas.clear());
    let changed = change.draft.changed();
    let mut reached = BTreeMap::new();
    let mut bound = BTreeMap::new();
    let mut checked = BTreeSet::new();
    for namespace in namespaces {
        let policies = all_policies.of(&namespace);
        bound.extend(binding(&policies, &changed).map(|binding| (namespace.clone(), binding)));
        if policies.require_checks() {
            checked.insert(namespace.clone());
        }
        reached.insert(namespace, RolloutPlan::of(&policies).principals);
    }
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
        is_widened: change.is_widened,
        checked: (state.level() >= Level::DEFAULT_STAGES).then_some(checked),
    }))
}

/// What the policies above one namespace ask of a change of these namespaces.
fn binding(policies: &Policies, changed: &BTreeSet<Namespace>) -> Option<Binding> {
    let RequiredPlan { prefixes, plan } = RolloutPlan::required_by(policies)?;
    let has_own_policy = prefixes.iter().any(|prefix| !changed.iter().any(|namespace| namespace.is_within(prefix)));
    Some(Binding { has_own_policy, min_outcomes: plan.min_outcomes })
}
