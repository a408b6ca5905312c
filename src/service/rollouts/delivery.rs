//! The response to a poll: an offer, as one reader may see it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard};

use bytes::Bytes;
use confman_core::base::limits::limits;
use confman_core::base::{LogId, sha256};
use confman_core::model::{Key, Namespace};
use confman_core::wire::{Entry, InstanceValues};

use super::memo::Weighted;
use super::offer::{Followed, Layer, Offer};
use crate::replica::ReadError;
use crate::routing::references::{self, BrokenReference, Resolved};
use crate::routing::{Disclosure, Hidden};

limits! {
    /// Estimates of the memory of [`Digests`] with their key, and of each item besides its key.
    DIGESTS_BYTES: usize = 2048;
    DIGEST_BYTES: usize = 96;
}

/// A response that many polls share.
pub(super) struct Body {
    /// The lock lets a poll replace the revision in it.
    encoded: Result<Mutex<Encoded>, Unreadable>,
}

struct Encoded {
    /// The revision that `json` names.
    revision: LogId,
    json: Bytes,
}

/// The items of a tag, without their values.
pub(super) struct Digests {
    by_key: BTreeMap<String, [u8; 32]>,
}

/// Why a selection has no entries to deliver.
#[derive(Clone)]
pub enum Unreadable {
    NoNamespace,
    TooLarge,
    Broken(BrokenReference),
}

/// Why this node cannot respond to a poll.
pub(crate) enum PollError {
    /// The node cannot decrypt the secret with this key.
    Hidden(Key, Hidden),
    Failed(ReadError),
}

/// What a body depends on, besides its offer and the rights of its reader.
#[derive(Clone, serde::Serialize)]
pub(super) struct Delivery {
    pub followed: Followed,
    pub is_required: bool,
    /// The rollout whose overlay the process gets.
    pub rollout: Option<LogId>,
    pub tag: String,
    /// The tag without that overlay.
    pub published_tag: Option<String>,
}

/// A layer as one reader sees it.
#[derive(Default)]
struct Shown {
    items: BTreeMap<Key, Entry>,
    withheld: Vec<String>,
}

impl From<ReadError> for PollError {
    fn from(error: ReadError) -> PollError {
        PollError::Failed(error)
    }
}

impl Delivery {
    pub fn values(
        &self,
        offer: &Offer,
        disclosure: &Disclosure,
    ) -> Result<Result<InstanceValues, Unreadable>, PollError> {
        let published = match &offer.published {
            None => Err(Unreadable::TooLarge),
            Some(_) if self.is_required && !offer.position.stamp.exists => Err(Unreadable::NoNamespace),
            Some(layer) => self.show(layer, disclosure)?.map_err(Unreadable::Broken),
        };
        let overlaid = if self.rollout.is_some() { offer.overlaid() } else { None };
        let mut values = match (overlaid, published) {
            // An overlay may be the repair of entries that cannot be read.
            (Some(overlaid), published) => self.with_overlay(self.show(&overlaid, disclosure)?, published.ok()),
            (None, Ok(published)) => published.into(),
            (None, Err(why)) => return Ok(Err(why)),
        };
        values.revision = offer.position.revision.to_string();
        values.tag = self.tag.clone();
        values.ancestors = ancestors(&values, &offer.lineage);
        Ok(Ok(values))
    }

    fn with_overlay(&self, overlaid: Result<Shown, BrokenReference>, published: Option<Shown>) -> InstanceValues {
        let is_complete = published.as_ref().is_some_and(|shown| shown.withheld.is_empty());
        let old = published.unwrap_or_default().items;
        let error = overlaid.as_ref().err().map(BrokenReference::text);
        let new = match overlaid {
            Ok(shown) => shown,
            Err(BrokenReference(key, _)) => Shown { withheld: vec![key.to_string()], ..Shown::default() },
        };
        let added = new.items.keys().filter(|key| !old.contains_key(key)).map(Key::to_string).collect();
        let replaced = old.into_iter().filter(|(key, entry)| new.items.get(key) != Some(entry));
        InstanceValues {
            rollout: self.rollout.map(|rollout| rollout.to_string()),
            added: Some(added),
            published: Some(replaced.map(|(_, entry)| entry).collect()),
            published_tag: if is_complete { self.published_tag.clone() } else { None },
            error,
            ..new.into()
        }
    }

    fn show(&self, layer: &Layer, disclosure: &Disclosure) -> Result<Result<Shown, BrokenReference>, PollError> {
        let mut all = Resolved { entries: layer.selected.values().cloned().collect(), ..Resolved::default() };
        if self.followed.resolves {
            match references::resolve(&|key| Ok(layer.sources.get(key).cloned()), all.entries, disclosure)? {
                Ok(resolved) => all = resolved,
                Err(broken) => return Ok(Err(broken)),
            }
        }
        let mut shown = Shown::default();
        for entry in all.entries {
            let key = entry.key.clone();
            match disclosure.show(entry, &self.followed.namespace) {
                Ok(entry) => drop(shown.items.insert(key, entry)),
                Err(hidden) => shown.withhold(key, hidden)?,
            }
        }
        for (key, (_, hidden)) in all.withheld {
            shown.withhold(key, hidden)?;
        }
        Ok(Ok(shown))
    }
}

impl Shown {
    fn withhold(&mut self, key: Key, why: Hidden) -> Result<(), PollError> {
        match why {
            Hidden::Forbidden(_) => {}
            Hidden::Lost => {}
            // The fault is this node's. A rejection would abort a good change.
            why => return Err(PollError::Hidden(key, why)),
        }
        self.withheld.push(key.to_string());
        Ok(())
    }
}

impl From<Shown> for InstanceValues {
    fn from(Shown { items, withheld }: Shown) -> InstanceValues {
        InstanceValues { items: items.into_values().collect(), withheld, ..InstanceValues::default() }
    }
}

impl Digests {
    /// Removes the items that a client already has by `base`, and returns the digests of all items.
    ///
    /// It does neither if a secret is withheld: its key may have been lost since a client got this tag.
    pub fn reduce(values: &mut InstanceValues, base: Option<&Digests>) -> Option<Digests> {
        if !values.withheld.is_empty() {
            return None;
        }
        let by_key: BTreeMap<_, _> =
            values.items.iter().map(|entry| (entry.key.clone(), sha256(&[&json(entry)]))).collect();
        if let Some(base) = base {
            values.items.retain(|entry| by_key.get(&entry.key) != base.by_key.get(&entry.key));
            values.removed = Some(base.by_key.keys().filter(|key| !by_key.contains_key(*key)).cloned().collect());
        }
        Some(Digests { by_key })
    }
}

impl Body {
    pub fn new(values: Result<InstanceValues, Unreadable>, revision: LogId) -> Body {
        Body { encoded: values.map(|values| Mutex::new(Encoded { revision, json: json(&values).into() })) }
    }

    /// The JSON with this revision, or with a later one that has the same stamp. `revision` becomes the one in the JSON.
    pub fn at(&self, revision: &mut LogId) -> Result<Bytes, Unreadable> {
        let mut encoded = self.lock().map_err(Unreadable::clone)?;
        if encoded.revision < *revision {
            let head = |revision: LogId| format!(r#"{{"revision":"{revision}""#).into_bytes();
            let rest =
                encoded.json.strip_prefix(&head(encoded.revision)[..]).expect("the revision is the first member");
            encoded.json = [&head(*revision), rest].concat().into();
            encoded.revision = *revision;
        }
        *revision = encoded.revision;
        Ok(encoded.json.clone())
    }

    fn lock(&self) -> Result<MutexGuard<'_, Encoded>, &Unreadable> {
        self.encoded.as_ref().map(|encoded| encoded.lock().expect("no holder of this lock can panic"))
    }
}

impl Weighted for Digests {
    fn weight_bytes(&self) -> usize {
        DIGESTS_BYTES.get() + self.by_key.keys().map(|key| key.len() + DIGEST_BYTES.get()).sum::<usize>()
    }
}

impl Weighted for Body {
    fn weight_bytes(&self) -> usize {
        self.lock().map_or(0, |encoded| encoded.json.len())
    }
}

/// The part of a lineage that the entries are inherited from. A single ancestor needs no order.
fn ancestors(values: &InstanceValues, lineage: &[Namespace]) -> Vec<String> {
    let entries = values.items.iter().chain(values.published.iter().flatten());
    let sources: BTreeSet<_> = entries.filter_map(|entry| entry.from.as_ref()).collect();
    if sources.len() < 2 {
        return Vec::new();
    }
    lineage.iter().map(Namespace::to_string).filter(|ancestor| sources.contains(ancestor)).collect()
}

fn json(value: &impl serde::Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("wire shapes are plain data with string keys")
}
