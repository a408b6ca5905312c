//! Repairs: the writes that need no stages, although a policy requires them.
//!
//! A repair takes back the latest write of its entries, so it restores values that all instances have run. Taking back a
//! revert is not a repair, because it restores the values that somebody had to remove.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{
    ChangeRequest, ClosedChange, Key, KeyState, Namespace, Policies, Resource, ResourceId, ResourceKind, TxnOp, View,
};
use crate::base::{Level, LogId, WallTime, sha256};

/// For how long a writer can take back the creation of an entry.
const NEW_ENTRY_AGE_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// A small row for each entry that was reverted or rolled back under required stages. It has the revision of the last
/// such write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RevertMark;

impl Resource for RevertMark {
    const KIND: ResourceKind = ResourceKind { byte: 15, noun: "revert", level: Level::EVIDENCE, ..ClosedChange::KIND };
}

impl RevertMark {
    /// The name has a hash of the key, because keys can be long.
    pub fn id(namespace: &Namespace, key: &Key) -> ResourceId {
        let hash = sha256(&[key.as_str().as_bytes()]);
        let name = format!("{namespace} {}", hex::encode(&hash[..16]));
        ResourceId { kind: RevertMark::KIND.byte, name, home: Some(namespace.clone()) }
    }
}

/// The current state of an entry, unless a revert has written it.
fn repairable_state<V: View>(view: &V, namespace: &Namespace, key: &Key) -> Result<Option<KeyState>, V::Error> {
    let id = RevertMark::id(namespace, key);
    let reverted_at = view.resource(id.kind, &id.name)?.map(|mark| mark.revision);
    Ok(view.key(namespace, key)?.filter(|state| Some(state.revision()) != reverted_at))
}

/// Whether the rollback of an entry to this revision is a repair.
pub(super) fn is_repairing_rollback<V: View>(
    view: &V,
    namespace: &Namespace,
    key: &Key,
    revision: LogId,
) -> Result<bool, V::Error> {
    let is_previous = view.previous_state(namespace, key)?.is_some_and(|state| state.revision() == revision);
    Ok(is_previous && repairable_state(view, namespace, key)?.is_some())
}

fn is_repairing_op<V: View>(view: &V, op: &TxnOp) -> Result<bool, V::Error> {
    let (namespace, key) = op.name();
    let Some(current) = repairable_state(view, namespace, key)? else { return Ok(false) };
    let TxnOp::Set { content, .. } = op else { return Ok(current.live().is_some_and(|entry| entry.version == 1)) };
    let labels = current.live().and_then(|entry| entry.content.labels);
    let previous = view.previous_state(namespace, key)?.and_then(KeyState::live);
    Ok(previous.is_some_and(|entry| entry.content == content.stored(labels.as_ref())))
}

/// Whether an entry was created lately, and after the last write of each policy that requires stages for it.
fn is_new_entry<V: View>(view: &V, namespace: &Namespace, key: &Key, now: WallTime) -> Result<bool, V::Error> {
    let Some(entry) = view.key(namespace, key)?.and_then(KeyState::live) else { return Ok(false) };
    let policies = Policies::above(view, [namespace])?;
    let has_later_policy =
        policies.0.values().any(|(revision, policy)| policy.requires_stages() && *revision > entry.revision);
    Ok(!has_later_policy && now < entry.created_at.after(NEW_ENTRY_AGE_MAX))
}

impl ChangeRequest {
    /// Whether this repair deletes an entry that instances may never have run without.
    pub(super) fn deletes_established_entry<V: View>(&self, view: &V, now: WallTime) -> Result<bool, V::Error> {
        for op in self.draft.txn.ops() {
            let (namespace, key) = op.name();
            if matches!(op, TxnOp::Delete { .. }) && !is_new_entry(view, namespace, key, now)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether its operations are a repair, by their contents. Two encryptions of a secret never have the same content.
    pub(super) fn restores_previous_values<V: View>(&self, view: &V) -> Result<bool, V::Error> {
        for op in self.ops_to_publish(view)?.iter() {
            if !is_repairing_op(view, op)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether the revert of this published change request would be a repair. That needs no history.
    pub(super) fn is_repairable<V: View>(&self, view: &V) -> Result<bool, V::Error> {
        let published = self.published.map(|(revision, _)| revision);
        for left in self.left() {
            let is_latest = match repairable_state(view, &left.namespace, &left.key)? {
                Some(state) => Some(state.revision()) == published,
                // The tombstone of a delete is removed with the history.
                None => left.revision.is_none() && view.key(&left.namespace, &left.key)?.is_none(),
            };
            if !is_latest {
                return Ok(false);
            }
        }
        Ok(self.reverts.is_none())
    }

    /// Whether it is the draft of a revert that is a repair. An edit may have rebased it on later writes.
    pub(super) fn is_repairing_revert(&self) -> bool {
        self.reverts.is_some() && self.edits == 0 && !self.rollout_terms.is_staged_revert
    }
}
