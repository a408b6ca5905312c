//! What the instances of a selection can get: its published entries, and the same with the overlay of a rolling change.
//!
//! The serializable types are sent between nodes, so the order of their fields is fixed.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::limits::ENTRY_JSON_BYTES;
use confman_core::base::{LogId, WallTime, sha256};
use confman_core::model::{Entry, InstanceId, Key, Namespace, PendingWrite, TxnOp, effective_after};
use serde::{Deserialize, Serialize};

use super::memo::Weighted;

/// The selection of entries that a process follows.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Followed {
    pub namespace: Namespace,
    pub prefix: String,
    pub is_effective: bool,
    pub resolves: bool,
}

/// All selections of a namespace have the same offers in two states with equal stamps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Stamp {
    pub exists: bool,
    /// The last change of the namespace's own entries.
    pub own: Option<LogId>,
    /// The last change of its effective entries.
    pub effective: Option<LogId>,
    pub canaries: Option<CanaryStamp>,
}

/// The part of a stamp that only a namespace with canaries has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct CanaryStamp {
    /// The revision that has picked the latest canaries.
    pub picked: LogId,
    /// The last write that could have made their change stale.
    pub last_write: Option<LogId>,
}

/// The stamp of a namespace at a revision.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Position {
    pub revision: LogId,
    pub stamp: Stamp,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Offer {
    pub position: Position,
    /// `None` if the entries are too large.
    pub published: Option<Layer>,
    pub overlay: Option<Overlay>,
    /// The namespace and its ancestors, if the entries are from several ancestors. It has a request of its own.
    #[serde(skip)]
    pub lineage: Vec<Namespace>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Layer {
    pub selected: BTreeMap<Key, Entry>,
    /// All effective entries, if references are resolved.
    pub sources: BTreeMap<Key, Entry>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Overlay {
    pub rollout: LogId,
    pub canaries: BTreeSet<InstanceId>,
    pub effects: Effects,
}

/// The instances that get the overlay of an offer. This is all that a poll without news needs to know.
#[derive(Default)]
pub(super) struct Audience {
    pub rollout: Option<LogId>,
    pub canaries: BTreeSet<InstanceId>,
}

/// What a change does to both parts of a [`Layer`].
#[derive(Serialize, Deserialize)]
pub(crate) struct Effects {
    pub selected: Replacements,
    pub sources: Replacements,
}

/// The new entry of each key. `None` removes the key.
pub(super) type Replacements = BTreeMap<Key, Option<Entry>>;

/// The writes of a change request, with the metadata that their entries get in an overlay.
pub(super) struct Proposal<'a> {
    pub ops: &'a [TxnOp],
    pub author: &'a str,
    pub revision: LogId,
    pub time: WallTime,
}

impl Followed {
    /// The selection that references can lead to, if they are resolved.
    pub(super) fn sources(&self) -> Option<Followed> {
        self.resolves.then(|| Followed { prefix: String::new(), is_effective: true, ..self.clone() })
    }

    /// The part of a tag that does not depend on the rights of its reader. It covers the key of the cluster, because a
    /// rebuilt cluster repeats the revisions of the old one.
    pub(super) fn version(&self, stamp: &Stamp, rollout: Option<LogId>, cluster_key: Option<[u8; 32]>) -> String {
        let changed = if self.is_effective || self.resolves { stamp.effective } else { stamp.own };
        let parts = (self, stamp.exists, changed, rollout, cluster_key);
        let mut encoded = Vec::with_capacity(128);
        postcard::to_extend(&parts, &mut encoded).expect("plain data into memory always encodes");
        hex::encode(&sha256(&[&encoded])[..8])
    }
}

impl Proposal<'_> {
    /// The keys with a prefix that get another entry. `lineage` has the namespaces to merge, the winning one first.
    pub fn replacements<E>(
        &self,
        lineage: &[Namespace],
        prefix: &str,
        published: impl Fn(&Namespace, &Key) -> Result<Option<Entry>, E>,
    ) -> Result<Replacements, E> {
        let inherited = self.ops.iter().filter(|op| lineage.contains(op.name().0));
        let ops: BTreeMap<_, _> = inherited.map(|op| (op.name(), op)).collect();
        let pending = |namespace: &Namespace, key: &Key| match ops.get(&(namespace, key)) {
            None => Ok(PendingWrite::Untouched),
            Some(TxnOp::Delete { .. }) => Ok(PendingWrite::Delete),
            Some(TxnOp::Set { content, .. }) => {
                let before = published(namespace, key)?;
                let metadata = (self.revision, self.time, self.author);
                Ok(PendingWrite::Set(Entry::written((namespace, key), content, before.as_ref(), metadata)))
            }
        };
        let mut replacements = Replacements::new();
        for &(_, key) in ops.keys().filter(|(_, key)| key.as_str().starts_with(prefix)) {
            let after =
                effective_after(lineage, |namespace| pending(namespace, key), |namespace| published(namespace, key))?;
            let before = lineage.iter().find_map(|namespace| published(namespace, key).transpose()).transpose()?;
            if after != before {
                replacements.insert(key.clone(), after);
            }
        }
        Ok(replacements)
    }
}

impl Offer {
    /// The rollout whose overlay an instance gets.
    pub(super) fn rollout_for(&self, id: &InstanceId) -> Option<LogId> {
        self.overlay.as_ref().filter(|overlay| overlay.canaries.contains(id)).map(|overlay| overlay.rollout)
    }

    pub(super) fn audience(&self) -> Audience {
        match &self.overlay {
            Some(overlay) => Audience { rollout: Some(overlay.rollout), canaries: overlay.canaries.clone() },
            None => Audience::default(),
        }
    }

    /// Whether the selected entries are from several ancestors of their namespace.
    pub(super) fn has_several_ancestors(&self, namespace: &Namespace) -> bool {
        let published = self.published.iter().flat_map(|layer| layer.selected.values());
        let proposed = self.overlay.iter().flat_map(|overlay| overlay.effects.selected.values().flatten());
        let mut ancestors =
            published.chain(proposed).map(|entry| &entry.namespace).filter(|source| *source != namespace);
        ancestors.next().is_some_and(|first| ancestors.any(|other| other != first))
    }

    /// The published entries with the overlay.
    pub(super) fn overlaid(&self) -> Option<Layer> {
        let effects = &self.overlay.as_ref()?.effects;
        let mut layer = self.published.clone()?;
        replace(&mut layer.selected, &effects.selected);
        replace(&mut layer.sources, &effects.sources);
        Some(layer)
    }

    /// An estimate of the memory that the offer takes.
    pub fn bytes(&self) -> usize {
        let entry_bytes = |entry: &Entry| entry.content.value.len() + ENTRY_JSON_BYTES;
        let mut bytes = ENTRY_JSON_BYTES;
        if let Some(layer) = &self.published {
            bytes += layer.selected.values().chain(layer.sources.values()).map(entry_bytes).sum::<usize>();
        }
        if let Some(overlay) = &self.overlay {
            let proposed = overlay.effects.selected.values().chain(overlay.effects.sources.values());
            bytes += proposed.flatten().map(entry_bytes).sum::<usize>();
            bytes += overlay.canaries.len() * ENTRY_JSON_BYTES;
        }
        bytes
    }
}

impl Weighted for Offer {
    fn weight_bytes(&self) -> usize {
        self.bytes()
    }
}

impl Audience {
    /// See [`Offer::rollout_for`].
    pub fn rollout_for(&self, id: &InstanceId) -> Option<LogId> {
        self.rollout.filter(|_| self.canaries.contains(id))
    }
}

impl Weighted for Audience {
    fn weight_bytes(&self) -> usize {
        (1 + self.canaries.len()) * ENTRY_JSON_BYTES
    }
}

fn replace(entries: &mut BTreeMap<Key, Entry>, replacements: &Replacements) {
    for (key, replacement) in replacements {
        match replacement {
            Some(entry) => entries.insert(key.clone(), entry.clone()),
            None => entries.remove(key),
        };
    }
}
