//! Repairs: the writes that need no stages, although a policy requires them.
//!
//! The node of a request judges it from the history and the reports (`features/repairs/`), and the command carries that
//! verdict. Apply checks that the verdict is still current, and marks the writes that no repair may take back.

mod level5;

use serde::{Deserialize, Serialize};

pub(super) use self::level5::is_repairing_rollback;
use super::{ClosedChange, Key, KeyState, Namespace, Resource, ResourceId, ResourceKind, TxnOp, View, lineage_in};
use crate::base::{Level, LogId, sha256};

/// What the node of a request has read in the history for its write. Stored: the order is fixed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Assessment {
    /// The draft has secrets that were copied from the state at this revision.
    Copied { at: LogId },
    /// Whether the write is a repair of the state at this revision.
    Judged { at: LogId, verdict: Verdict },
    /// The client has asked for default stages, and instances can be their canaries. `flaw` says why a write of earlier
    /// values is not a repair.
    Staged { flaw: Option<Flaw> },
    /// The client has asked for default stages, and no instance can vouch for the change request that it publishes.
    Unstaged,
}

impl Assessment {
    pub(super) fn level(self) -> Level {
        match self {
            Assessment::Copied { .. } | Assessment::Judged { .. } => Level::REPAIRS,
            Assessment::Staged { .. } | Assessment::Unstaged => Level::DEFAULT_STAGES,
        }
    }
}

/// Stored: the order is fixed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Verdict {
    Repair,
    /// It is not a repair, but it has only earlier values, and most instances fail. A publisher may skip the stages.
    Emergency {
        flaw: Flaw,
        failing: u64,
        instances: u64,
    },
    NoRepair(Flaw),
}

/// Why a write is not a repair. It names nothing, because a writer may not read all that was examined. Stored: the order
/// is fixed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Flaw {
    #[error("it does not give each entry the value from before its latest write")]
    OtherValues,
    #[error("it takes back only a part of a revision")]
    Partial,
    #[error("it brings back a value that was taken back, or on which a canary has failed")]
    Discarded,
    #[error("a namespace would inherit another value than it had before")]
    Uncovers,
    #[error("it breaks a reference, or changes a newer entry through one")]
    BreaksReference,
    #[error("it returns to a state from before the instances started")]
    BeforeFleet,
    #[error("the history no longer has the earlier state")]
    NoHistory,
    #[error("it is scheduled")]
    Scheduled,
    #[error("one of its keys was written during the request")]
    Overtaken,
}

impl Flaw {
    /// The name in the public API.
    pub fn as_str(self) -> &'static str {
        match self {
            Flaw::OtherValues => "other-values",
            Flaw::Partial => "partial",
            Flaw::Discarded => "discarded",
            Flaw::Uncovers => "uncovers",
            Flaw::BreaksReference => "breaks-reference",
            Flaw::BeforeFleet => "before-fleet",
            Flaw::NoHistory => "no-history",
            Flaw::Scheduled => "scheduled",
            Flaw::Overtaken => "overtaken",
        }
    }
}

/// A small row for each entry under required stages whose previous value must not return at once: a revert has replaced
/// it, or a canary has failed on it. The next write of the entry ends that.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevertMark;

impl Resource for RevertMark {
    const KIND: ResourceKind = ResourceKind { byte: 15, noun: "revert", level: Level::EVIDENCE, ..ClosedChange::KIND };
}

impl RevertMark {
    /// The name has a hash of the key, because keys can be long.
    pub(super) fn id(namespace: &Namespace, key: &Key) -> ResourceId {
        let hash = sha256(&[key.as_str().as_bytes()]);
        let name = format!("{namespace} {}", hex::encode(&hash[..16]));
        ResourceId { kind: RevertMark::KIND.byte, name, home: Some(namespace.clone()) }
    }

    /// Whether the write of an entry at this revision is marked.
    pub fn covers<V: View>(view: &V, namespace: &Namespace, key: &Key, written: LogId) -> Result<bool, V::Error> {
        let id = RevertMark::id(namespace, key);
        Ok(view.resource(id.kind, &id.name)?.is_some_and(|mark| mark.revision.index >= written.index))
    }
}

/// The current state of an entry, unless it is marked.
fn repairable_state<V: View>(view: &V, namespace: &Namespace, key: &Key) -> Result<Option<KeyState>, V::Error> {
    let Some(state) = view.key(namespace, key)? else { return Ok(None) };
    Ok(if RevertMark::covers(view, namespace, key, state.revision())? { None } else { Some(state) })
}

/// Whether an operation takes back the latest write of its entry, and that is not marked. Two encryptions of a secret
/// never have the same content.
pub(super) fn restores_previous_value<V: View>(view: &V, op: &TxnOp) -> Result<bool, V::Error> {
    let (namespace, key) = op.name();
    let Some(current) = repairable_state(view, namespace, key)? else { return Ok(false) };
    let TxnOp::Set { content, .. } = op else { return Ok(current.live().is_some_and(|entry| entry.version == 1)) };
    let labels = current.live().and_then(|entry| entry.content.labels);
    let previous = view.previous_state(namespace, key)?.and_then(KeyState::live);
    Ok(previous.is_some_and(|entry| entry.content == content.stored(labels.as_ref())))
}

/// Whether a key may have been written after a revision, in a namespace or in one of its ancestors.
pub(super) fn is_written_after<V: View>(
    view: &V,
    (namespace, key): (&Namespace, &Key),
    at: LogId,
) -> Result<bool, V::Error> {
    if view.floor().is_some_and(|floor| floor.index > at.index) {
        return Ok(true);
    }
    for source in lineage_in(view, std::slice::from_ref(namespace))? {
        if view.key(&source, key)?.is_some_and(|state| state.revision().index > at.index) {
            return Ok(true);
        }
    }
    Ok(false)
}
