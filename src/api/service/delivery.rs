//! The response to a poll: an offer, as one reader may see it.

use std::collections::BTreeMap;
use std::sync::Mutex;

use bytes::Bytes;

use super::references::{self, BrokenReference, Resolved};
use crate::api::groups::instances::{Followed, Layer, Offer};
use crate::api::{Disclosure, Hidden, Refusal};
use crate::base::limits::limits;
use crate::base::{LogId, sha256};
use crate::model::Key;
use crate::wire::{Entry, InstanceValues};

limits! {
    /// Estimates of the memory of [`Digests`] with their key, and of each item besides its key.
    DIGESTS_BYTES: usize = 2048;
    DIGEST_BYTES: usize = 96;
}

/// A response that many polls share: JSON, and the revision in it.
pub(in crate::api) struct Body(Result<Mutex<(LogId, Bytes)>, Unreadable>);

/// The items of a tag, without their values.
pub(in crate::api) struct Digests(BTreeMap<String, [u8; 32]>);

/// Why a selection has no entries to deliver.
#[derive(Clone)]
pub(crate) enum Unreadable {
    NoNamespace,
    TooLarge,
    Broken(BrokenReference),
}

/// What a body depends on, besides its offer and the rights of its reader.
#[derive(Clone, serde::Serialize)]
pub(super) struct Order {
    pub followed: Followed,
    pub is_required: bool,
    pub rollout: Option<LogId>,
    pub tag: String,
    pub published_tag: String,
}

#[derive(Default)]
struct Shown {
    items: BTreeMap<Key, Entry>,
    withheld: Vec<String>,
}

impl Order {
    pub fn fill(&self, offer: &Offer, disclosure: &Disclosure) -> Result<Result<InstanceValues, Unreadable>, Refusal> {
        let published = match &offer.published {
            None => Err(Unreadable::TooLarge),
            Some(_) if self.is_required && !offer.position.stamp.exists => Err(Unreadable::NoNamespace),
            Some(layer) => self.show(layer, disclosure)?.map_err(Unreadable::Broken),
        };
        let mut values = match (self.rollout.and_then(|_| offer.overlaid()), published) {
            // An overlay may be the repair of entries that cannot be read.
            (Some(overlaid), published) => self.with_overlay(self.show(&overlaid, disclosure)?, published.ok()),
            (None, Ok(published)) => published.into(),
            (None, Err(why)) => return Ok(Err(why)),
        };
        (values.revision, values.tag) = (offer.position.revision.to_string(), self.tag.clone());
        Ok(Ok(values))
    }

    fn with_overlay(&self, overlaid: Result<Shown, BrokenReference>, published: Option<Shown>) -> InstanceValues {
        let is_complete = published.as_ref().is_some_and(|it| it.withheld.is_empty());
        let (old, error) = (published.unwrap_or_default().items, overlaid.as_ref().err().map(BrokenReference::text));
        let new = overlaid.unwrap_or_else(|broken| Shown { withheld: vec![broken.0.to_string()], ..Shown::default() });
        InstanceValues {
            rollout: self.rollout.map(|rollout| rollout.to_string()),
            added: Some(new.items.keys().filter(|key| !old.contains_key(key)).map(Key::to_string).collect()),
            published: Some(
                old.into_iter().filter(|(key, it)| new.items.get(key) != Some(it)).map(|it| it.1).collect(),
            ),
            published_tag: is_complete.then(|| self.published_tag.clone()),
            error,
            ..new.into()
        }
    }

    fn show(&self, layer: &Layer, disclosure: &Disclosure) -> Result<Result<Shown, BrokenReference>, Refusal> {
        let mut all = Resolved { entries: layer.selected.values().cloned().collect(), ..Resolved::default() };
        if self.followed.resolves {
            match references::resolve(&|key| Ok(layer.sources.get(key).cloned()), all.entries, disclosure)? {
                Ok(resolved) => all = resolved,
                Err(broken) => return Ok(Err(broken)),
            }
        }
        let entries = all.entries.into_iter().map(|it| (it.key.clone(), disclosure.show(it, &self.followed.namespace)));
        let mut shown = Shown::default();
        for (key, entry) in entries.chain(all.withheld.into_iter().map(|(key, (_, hidden))| (key, Err(hidden)))) {
            match entry {
                Ok(entry) => drop(shown.items.insert(key, entry)),
                Err(Hidden::Forbidden(_)) => shown.withheld.push(key.to_string()),
                Err(Hidden::Locked(master_key)) if master_key == Hidden::LOST => shown.withheld.push(key.to_string()),
                // The fault is this node's. A rejection would abort a good change.
                Err(hidden) => return Err(Refusal::Hidden(key, hidden)),
            }
        }
        Ok(Ok(shown))
    }
}

impl From<Shown> for InstanceValues {
    fn from(Shown { items, withheld }: Shown) -> InstanceValues {
        InstanceValues { items: items.into_values().collect(), withheld, ..InstanceValues::default() }
    }
}

impl Digests {
    /// With its size. `None` if a secret is withheld: its key may have been lost since a client got this tag.
    pub(super) fn of(values: &InstanceValues) -> Option<(Digests, usize)> {
        let all = values.items.iter().map(|entry| (entry.key.clone(), sha256(&[&json(entry)])));
        let bytes =
            DIGESTS_BYTES.get() + values.items.iter().map(|entry| entry.key.len() + DIGEST_BYTES.get()).sum::<usize>();
        values.withheld.is_empty().then(|| (Digests(all.collect()), bytes))
    }

    /// Leaves out of its own values what the client has.
    pub(super) fn reduce(&self, values: &mut InstanceValues, seen: &Digests) {
        values.items.retain(|entry| self.0.get(&entry.key) != seen.0.get(&entry.key));
        values.removed = Some(seen.0.keys().filter(|key| !self.0.contains_key(*key)).cloned().collect());
    }
}

fn json(value: &impl serde::Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("wire shapes are plain data with string keys")
}

impl Body {
    /// With its size.
    pub(super) fn of(values: Result<InstanceValues, Unreadable>, revision: LogId) -> (Body, usize) {
        let json = values.map(|values| Bytes::from(json(&values)));
        let bytes = json.as_ref().map_or(0, Bytes::len);
        (Body(json.map(|json| Mutex::new((revision, json)))), bytes)
    }

    /// The JSON with this revision, or with a later one that has the same stamp.
    pub(super) fn at(&self, revision: &mut LogId) -> Result<Bytes, Unreadable> {
        let (own, json) =
            &mut *self.0.as_ref().map_err(Clone::clone)?.lock().expect("no holder of this lock can panic");
        if own < revision {
            let head = |revision: LogId| format!(r#"{{"revision":"{revision}""#).into_bytes();
            let rest = json.strip_prefix(&head(*own)[..]).expect("the revision is the first member");
            (*own, *json) = (*revision, [&head(*revision), rest].concat().into());
        }
        *revision = *own;
        Ok(json.clone())
    }
}
