//! What the instances of a selection can get: its published entries, and the same with the overlay of a rolling change.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::api::groups::replica::Question;
use crate::api::replica::read::effective::{lineage, page};
use crate::api::service::references::refer_to;
use crate::api::{ApiHandle, Groups, ReadError, Selection, Wanted};
use crate::apply::model_view;
use crate::base::limits::{ENTRY_JSON_BYTES, PAGE_ITEMS_MAX, limits};
use crate::base::{LogId, WallTime, sha256};
use crate::keys::StateView;
use crate::model::{
    CanaryMark, ChangeAnnex, ChangeRequest, ContentFilter, Entry, InstanceId, Key, Namespace, Resource, TxnOp, View,
};

limits! {
    /// A client reads a larger selection as a list, page by page.
    SELECTION_BYTES_MAX: usize = 8 << 20;
}

/// The entries that a process follows. This and the next types are sent between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Followed {
    pub namespace: Namespace,
    pub prefix: String,
    pub is_effective: bool,
    pub resolves: bool,
}

/// All selections of a namespace have the same offers in two states with equal stamps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(in crate::api) struct Stamp {
    pub exists: bool,
    /// The last change of its own entries, and of its effective ones.
    own: Option<LogId>,
    effective: Option<LogId>,
    /// If it has canaries: when they were picked, and the last write that could have made their change stale.
    pub canaries: Option<(LogId, Option<LogId>)>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(in crate::api) struct Position {
    pub revision: LogId,
    pub stamp: Stamp,
}

#[derive(Serialize, Deserialize)]
pub(in crate::api) struct Offer {
    pub position: Position,
    /// `None` if it is too large.
    pub published: Option<Layer>,
    pub overlay: Option<Overlay>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(in crate::api) struct Layer {
    pub selected: BTreeMap<Key, Entry>,
    /// All effective entries, if references are resolved.
    pub sources: BTreeMap<Key, Entry>,
}

#[derive(Serialize, Deserialize)]
pub(in crate::api) struct Overlay {
    rollout: LogId,
    canaries: BTreeSet<InstanceId>,
    effects: Effects,
}

/// The new entries of both parts of a [`Layer`]. `None` removes one.
#[derive(Serialize, Deserialize)]
pub(super) struct Effects([BTreeMap<Key, Option<Entry>>; 2]);

impl Position {
    fn read(view: &StateView, namespace: &Namespace) -> Result<Position, ReadError> {
        let mut stamp = Stamp {
            exists: view.namespace(namespace)?.is_some(),
            own: view.list_changed(Some(namespace))?,
            effective: view.lineage_changed(&lineage(view, namespace, None)?)?,
            canaries: None,
        };
        if let Some(mark) = CanaryMark::of(&model_view(view), namespace)? {
            let later = |last: Option<LogId>, it| view.list_changed(Some(it)).map(|changed| last.max(changed));
            stamp.canaries = Some((mark.revision, mark.namespaces.iter().try_fold(None, later)?));
        }
        Ok(Position { revision: view.applied().unwrap_or_default(), stamp })
    }
}

impl Followed {
    /// What references can lead to.
    fn sources(&self) -> Option<Followed> {
        self.resolves.then(|| Followed { prefix: String::new(), is_effective: true, ..self.clone() })
    }

    /// `None` if they are too large.
    fn entries(&self, view: &StateView) -> Result<Option<BTreeMap<Key, Entry>>, ReadError> {
        let Followed { namespace, prefix, is_effective, .. } = self;
        let of = Selection { namespace, prefix, content: &ContentFilter::default(), is_effective: *is_effective };
        let (mut all, mut bytes, mut after) = (BTreeMap::new(), 0, None);
        loop {
            let (found, _) = page(view, of, None, after.as_ref(), (PAGE_ITEMS_MAX, SELECTION_BYTES_MAX.get()))?;
            (bytes, after) = (bytes + found.bytes, found.next);
            all.extend(found.entries.into_iter().map(|entry| (entry.key.clone(), entry)));
            if bytes > SELECTION_BYTES_MAX.get() || after.is_none() {
                return Ok((bytes <= SELECTION_BYTES_MAX.get()).then_some(all));
            }
        }
    }

    fn layer(&self, view: &StateView) -> Result<Option<Layer>, ReadError> {
        let sources = self.sources().map_or(Ok(Some(BTreeMap::new())), |all| all.entries(view))?;
        Ok(self.entries(view)?.zip(sources).map(|(selected, sources)| Layer { selected, sources }))
    }

    /// The keys that get another entry. The change applies to each namespace before the merge, so a child's entry still
    /// wins, and a delete uncovers that of a parent.
    fn winners(
        &self,
        view: &StateView,
        change: &ChangeRequest,
        (revision, now): (LogId, WallTime),
    ) -> Result<BTreeMap<Key, Option<Entry>>, ReadError> {
        let mut lineage = lineage(view, &self.namespace, None)?;
        lineage.namespaces.truncate(if self.is_effective { usize::MAX } else { 1 });
        let ops = BTreeMap::from_iter(change.draft.txn.ops().iter().map(|op| (op.name(), op)));
        let proposed = |namespace: &Namespace, key: &Key| {
            view.entry(namespace, key).map(|before| match ops.get(&(namespace, key)) {
                None => before,
                Some(TxnOp::Delete { .. }) => None,
                Some(TxnOp::Set { content, .. }) => {
                    Some(Entry::written((namespace, key), content, before.as_ref(), (revision, now, &change.author)))
                }
            })
        };
        let mut winners = BTreeMap::new();
        for (_, key) in
            ops.keys().filter(|(of, key)| lineage.namespaces.contains(of) && key.as_str().starts_with(&self.prefix))
        {
            let after = lineage.namespaces.iter().find_map(|of| proposed(of, key).transpose()).transpose()?;
            if after != view.effective_entry(&lineage, key)? {
                winners.insert((*key).clone(), after);
            }
        }
        Ok(winners)
    }

    /// `None` if the change does not affect the selection. Its entries get the revision and the time `at`.
    pub(super) fn effects(
        &self,
        view: &StateView,
        change: &ChangeRequest,
        at: (LogId, WallTime),
    ) -> Result<Option<Effects>, ReadError> {
        let selected = self.winners(view, change, at)?;
        let sources = self.sources().map(|all| all.winners(view, change, at)).transpose()?.unwrap_or_default();
        let refers = |layer: Layer| refer_to(layer.selected.values(), &layer.sources, |key| sources.contains_key(key));
        let is_affected = !selected.is_empty() || (!sources.is_empty() && self.layer(view)?.is_some_and(refers));
        Ok(is_affected.then_some(Effects([selected, sources])))
    }

    /// A concurrent write wins: from its revision on, nobody gets any part of the overlay.
    fn overlay(&self, view: &StateView) -> Result<Option<Overlay>, ReadError> {
        let state = model_view(view);
        let Some(mark) = CanaryMark::of(&state, &self.namespace)? else { return Ok(None) };
        let record = state.resource(ChangeRequest::KIND.byte, &mark.body::<CanaryMark>().change)?;
        let Some((change, annex)) = record.map(|record| record.annexed::<ChangeAnnex>()) else { return Ok(None) };
        let Some(mut attempt) = annex.rollout.attempt else { return Ok(None) };
        if change.is_stale(&state)? {
            return Ok(None);
        }
        let canaries = attempt.canaries.remove(&self.namespace).unwrap_or_default().into_keys().collect();
        let rollout = attempt.progress.stage.rollout;
        let effects = self.effects(view, &change, (rollout, attempt.started_at))?;
        Ok(effects.map(|effects| Overlay { rollout, canaries, effects }))
    }
}

impl Offer {
    /// The rollout whose overlay an instance gets.
    pub fn rollout_for(&self, id: &InstanceId) -> Option<LogId> {
        self.overlay.as_ref().filter(|overlay| overlay.canaries.contains(id)).map(|overlay| overlay.rollout)
    }

    /// The published entries with the overlay.
    pub fn overlaid(&self) -> Option<Layer> {
        let (mut layer, Effects(effects)) = (self.published.clone()?, &self.overlay.as_ref()?.effects);
        for (entries, winners) in [&mut layer.selected, &mut layer.sources].into_iter().zip(effects) {
            entries.retain(|key, _| !winners.contains_key(key));
            entries.extend(winners.values().flatten().map(|entry| (entry.key.clone(), entry.clone())));
        }
        Some(layer)
    }

    /// An estimate of its memory.
    pub fn bytes(&self) -> usize {
        let published = self.published.iter().flat_map(|layer| layer.selected.values().chain(layer.sources.values()));
        let proposed = self.overlay.iter().flat_map(|it| it.effects.0.iter().flat_map(BTreeMap::values).flatten());
        let canaries = self.overlay.as_ref().map_or(0, |overlay| overlay.canaries.len());
        let entries = published.chain(proposed).map(|entry| entry.content.value.len() + ENTRY_JSON_BYTES);
        entries.sum::<usize>() + (1 + canaries) * ENTRY_JSON_BYTES
    }
}

impl ApiHandle {
    pub(in crate::api) async fn position(&self, namespace: Namespace) -> Result<Position, ReadError> {
        self.look(&self.view()?, move |view| Position::read(view, &namespace)).await
    }

    pub(in crate::api) async fn offer(&self, followed: Followed) -> Result<Offer, ReadError> {
        let read = move |view: &StateView| {
            let position = Position::read(view, &followed.namespace)?;
            Ok(Offer { position, published: followed.layer(view)?, overlay: followed.overlay(view)? })
        };
        self.look(&self.view()?, read).await
    }
}

impl Groups {
    /// Asks a replica of the group that has a namespace.
    pub(super) async fn ask_owner<T: DeserializeOwned + Send + 'static>(
        &self,
        namespace: &Namespace,
        wanted: &Wanted,
        question: Question,
    ) -> Result<T, ReadError> {
        Box::pin(self.between_splits(|| self.ask(self.group_of(namespace), wanted, question.clone()))).await
    }

    pub(in crate::api) async fn position(&self, namespace: &Namespace, wanted: &Wanted) -> Result<Position, ReadError> {
        self.between_splits(|| async {
            let group = self.group_of(namespace);
            let Some(replica) = self.local(group) else {
                return Box::pin(self.ask(group, wanted, Question::Position(namespace.clone()))).await;
            };
            replica.fresh(&wanted.of(group)).await?;
            replica.position(namespace.clone()).await
        })
        .await
    }

    /// The offer at a position that this node has read, or at a later one. `position` becomes the one that it is for.
    pub(in crate::api) async fn offer(
        &self,
        followed: &Followed,
        position: &mut Position,
    ) -> Result<Arc<Offer>, ReadError> {
        let read = || async {
            let question = Question::Offer(followed.clone());
            let offer: Offer = self.ask_owner(&followed.namespace, &Wanted::default(), question).await?;
            let bytes = offer.bytes();
            Ok::<_, ReadError>((offer, bytes))
        };
        let now = self.host().clock.now();
        let mut offer = self.instance_table().offers.get(&(followed, position.stamp), now, read).await?;
        // An abort brings an earlier stamp back.
        if offer.position.stamp != position.stamp && offer.position.revision < position.revision {
            offer = Arc::new(Box::pin(read()).await?.0);
        }
        *position = Position { revision: position.revision.max(offer.position.revision), ..offer.position };
        Ok(offer)
    }

    /// The part of a tag that does not depend on the rights of its reader.
    pub(in crate::api) fn version_of(&self, followed: &Followed, stamp: &Stamp, rollout: Option<LogId>) -> String {
        let changed = if followed.is_effective || followed.resolves { stamp.effective } else { stamp.own };
        // A rebuilt cluster repeats the revisions of the old one, and has another key.
        let cluster = self.main.shared.backend.state.view().cursor_key();
        let parts = postcard::to_extend(&(followed, stamp.exists, changed, rollout, cluster), Vec::with_capacity(128));
        hex::encode(&sha256(&[&parts.expect("plain data into memory always encodes")])[..8])
    }
}
