//! Idempotency keys: a request that is repeated with its key is executed once, and gets the first response again.
//!
//! The outcome of a request is stored in a [`Receipt`], which is replicated like all other data, for [`KEPT_FOR`] of
//! steady time. A receipt does not repeat the contents of the request, because a repeated request contains them again,
//! as its [`Fingerprint`] proves.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{
    ChangeView, Condition, Content, Denial, Entry, FailedCompare, Key, Labels, Limits, Namespace, NamespaceState, Op,
    OpResult, Outcome, ValueType, Write,
};
use crate::base::{LogId, SteadyTime, WallTime, sha256};

/// How long a receipt is kept.
pub const KEPT_FOR: Duration = Duration::from_secs(24 * 60 * 60);

/// A key that a client chooses for one request, 1 to 255 visible ASCII characters. Each principal has its own keys.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct IdempotencyKey(String);

/// Text that is not an idempotency key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("an idempotency key is 1 to 255 visible ASCII characters, with or without quotes around them")]
pub struct InvalidIdempotencyKey;

impl IdempotencyKey {
    pub fn parse(text: &str) -> Result<IdempotencyKey, InvalidIdempotencyKey> {
        let is_valid = (1..=255).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_graphic());
        if is_valid { Ok(IdempotencyKey(text.to_owned())) } else { Err(InvalidIdempotencyKey) }
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for IdempotencyKey {
    type Error = InvalidIdempotencyKey;

    fn try_from(text: String) -> Result<IdempotencyKey, InvalidIdempotencyKey> {
        IdempotencyKey::parse(&text)
    }
}

impl From<IdempotencyKey> for String {
    fn from(key: IdempotencyKey) -> String {
        key.0
    }
}

/// The SHA-256 of a request: operation, names, body and condition. It is computed when the request comes in, and is
/// part of the log, so that nodes with different releases use the same one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Fingerprint(pub [u8; 32]);

impl Fingerprint {
    pub fn of_request(op: &Op, condition: &Condition) -> Fingerprint {
        let request = postcard::to_vec(&(op, condition)).expect("a request always becomes postcard");
        Fingerprint(sha256(&[&request]))
    }

    /// Of the same request with an override.
    pub fn overriding(self, reason: &str) -> Fingerprint {
        Fingerprint(sha256(&[&self.0, reason.as_bytes()]))
    }
}

/// The idempotency key of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Once {
    pub key: IdempotencyKey,
    pub fingerprint: Fingerprint,
}

/// The outcome of a request with an idempotency key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Receipt {
    pub fingerprint: Fingerprint,
    /// The log entry that executed the request.
    pub revision: LogId,
    /// The log time then.
    pub at: WallTime,
    /// The steady time then, by which it expires.
    pub since: SteadyTime,
    pub result: StoredOutcome,
}

/// An [`Outcome`] without the contents of the request. Stored: add a new variant before the one that serde skips.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StoredOutcome {
    Set {
        version: u64,
        created_at: WallTime,
    },
    Deleted,
    Absent,
    NamespaceSet {
        created: bool,
        created_at: WallTime,
        entries: u64,
    },
    NamespaceNotEmpty,
    PreconditionFailed {
        current: Option<LogId>,
    },
    Txn {
        results: Vec<OpResult>,
    },
    CompareFailed {
        failed: Vec<FailedCompare>,
    },
    NoSuchRevision,
    /// Includes the value, because a rollback request does not contain it, and history may delete it earlier.
    RolledBack {
        version: u64,
        created_at: WallTime,
        content: Content,
    },
    Compacted {
        oldest: LogId,
    },
    /// Like `Set`, for an entry whose labels are not those of the request: they were kept or derived.
    SetKeepingLabels {
        version: u64,
        created_at: WallTime,
        labels: Labels,
    },
    QuotaExceeded {
        prefix: Namespace,
        limits: Limits,
    },
    Reviewed {
        change: Box<ChangeView>,
        created: bool,
    },
    Denied(Box<Denial>),
    /// Like `NamespaceSet`, if the request does not contain all that the namespace has.
    Settings {
        namespace: NamespaceState,
        created: bool,
    },
    /// Like `SetKeepingLabels`, for a value without a type that has kept another one than `string`.
    SetKeepingType {
        version: u64,
        created_at: WallTime,
        labels: Labels,
        value_type: ValueType,
    },
    #[serde(skip)]
    Erased {
        refused_at: LogId,
    },
}

/// A row in the index of receipts by time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceiptPlace {
    pub since: SteadyTime,
    pub revision: LogId,
    pub principal: String,
    pub key: IdempotencyKey,
}

/// Whether a receipt from this time has expired.
pub(super) fn has_expired(since: SteadyTime, now: SteadyTime) -> bool {
    since.after(KEPT_FOR) <= now
}

impl StoredOutcome {
    /// The outcome to store. `None` if the command is not a client's, or if its idempotency key was refused.
    pub(super) fn of(write: &Write, outcome: &Outcome) -> Option<StoredOutcome> {
        let op = &write.op;
        Some(match outcome {
            Outcome::Set { entry, .. } => {
                let Entry { version, created_at, .. } = *entry;
                let labels = entry.content.labels.clone().unwrap_or_default();
                match op {
                    Op::Rollback { .. } => {
                        StoredOutcome::RolledBack { version, created_at, content: entry.content.clone() }
                    }
                    Op::Set { content, .. } if write.untyped().is_some() && content.value_type != ValueType::String => {
                        StoredOutcome::SetKeepingType { version, created_at, labels, value_type: content.value_type }
                    }
                    Op::Set { content, .. } if content.labels.clone().unwrap_or_default() != labels => {
                        StoredOutcome::SetKeepingLabels { version, created_at, labels }
                    }
                    _ => StoredOutcome::Set { version, created_at },
                }
            }
            Outcome::Deleted => StoredOutcome::Deleted,
            Outcome::Absent => StoredOutcome::Absent,
            Outcome::NamespaceSet { namespace, created }
                if matches!(op, Op::Settings(_)) || !namespace.parents.is_empty() =>
            {
                StoredOutcome::Settings { namespace: namespace.clone(), created: *created }
            }
            Outcome::NamespaceSet { namespace, created } => StoredOutcome::NamespaceSet {
                created: *created,
                created_at: namespace.created_at,
                entries: namespace.entries,
            },
            Outcome::NamespaceNotEmpty => StoredOutcome::NamespaceNotEmpty,
            Outcome::PreconditionFailed { current } => StoredOutcome::PreconditionFailed { current: *current },
            Outcome::Txn { results } => StoredOutcome::Txn { results: results.clone() },
            Outcome::CompareFailed { failed } => StoredOutcome::CompareFailed { failed: failed.clone() },
            Outcome::NoSuchRevision => StoredOutcome::NoSuchRevision,
            Outcome::Compacted { oldest } => StoredOutcome::Compacted { oldest: *oldest },
            Outcome::Erased { refused_at } => StoredOutcome::Erased { refused_at: *refused_at },
            // Requests that manage API keys have no idempotency key, because a repeat could not return the secret.
            Outcome::ApiKeySet(_) | Outcome::ApiKeyExists | Outcome::Refused => return None,
            Outcome::QuotaSet(_) | Outcome::GroupChanged(_) | Outcome::GroupRefused(_) => return None,
            // A namespace never returns to a group, so a repeat has the same outcome here.
            Outcome::Moved | Outcome::DifferentGroups(_) => return None,
            // The first attempt may still arrive after the repeat, so the repeat has to decide for both.
            Outcome::QuotaExceeded { prefix, limits } => {
                StoredOutcome::QuotaExceeded { prefix: prefix.clone(), limits: *limits }
            }
            Outcome::Reviewed { change, created } => {
                StoredOutcome::Reviewed { change: change.clone(), created: *created }
            }
            // The node of the request sends the write again.
            Outcome::Denied(denial) if matches!(**denial, Denial::ProfilesUnknown { .. }) => return None,
            Outcome::Denied(denial) => StoredOutcome::Denied(denial.clone()),
            Outcome::ResourceSet { .. } | Outcome::ResourceExists => return None,
            Outcome::None | Outcome::IdempotencyMismatch | Outcome::Unchecked => return None,
        })
    }
}

impl Receipt {
    /// The outcome of the first request, for a repeat of it.
    pub(super) fn outcome(&self, write: &Write, actor: &str) -> Outcome {
        // The leader may have given an untyped value the type that its entry has now.
        let as_sent = |content: &Content| {
            let value_type = if write.untyped().is_some() { ValueType::String } else { content.value_type };
            Content { value_type, ..content.clone() }
        };
        let set = |namespace: &Namespace, key: &Key, content: Content, version, created_at| Outcome::Set {
            entry: Entry {
                namespace: namespace.clone(),
                key: key.clone(),
                content: content.stored(None),
                version,
                revision: self.revision,
                created_at,
                updated_at: self.at,
                updated_by: actor.to_owned(),
            },
            // The version starts at 1 when the key was absent.
            created: version == 1,
        };
        match (self.result.clone(), &write.op) {
            (StoredOutcome::Set { version, created_at }, Op::Set { namespace, key, content }) => {
                set(namespace, key, as_sent(content), version, created_at)
            }
            (StoredOutcome::SetKeepingLabels { version, created_at, labels }, Op::Set { namespace, key, content }) => {
                set(namespace, key, Content { labels: Some(labels), ..as_sent(content) }, version, created_at)
            }
            (
                StoredOutcome::SetKeepingType { version, created_at, labels, value_type },
                Op::Set { namespace, key, content },
            ) => {
                let content = Content { labels: Some(labels), value_type, ..content.clone() };
                set(namespace, key, content, version, created_at)
            }
            (StoredOutcome::RolledBack { version, created_at, content }, Op::Rollback { namespace, key, .. }) => {
                set(namespace, key, content, version, created_at)
            }
            (
                StoredOutcome::NamespaceSet { created, created_at, entries },
                Op::SetNamespace { namespace, description, owner },
            ) => Outcome::NamespaceSet {
                namespace: NamespaceState {
                    path: namespace.clone(),
                    description: description.clone(),
                    owner: owner.clone(),
                    created_at,
                    revision: self.revision,
                    entries,
                    parents: Vec::new(),
                },
                created,
            },
            // Equal fingerprints mean the same request. A client that sent a false fingerprint does not learn the
            // outcome of the other request.
            (
                StoredOutcome::Set { .. }
                | StoredOutcome::SetKeepingLabels { .. }
                | StoredOutcome::SetKeepingType { .. }
                | StoredOutcome::RolledBack { .. }
                | StoredOutcome::NamespaceSet { .. },
                _,
            ) => Outcome::IdempotencyMismatch,
            (StoredOutcome::Settings { namespace, created }, _) => Outcome::NamespaceSet { namespace, created },
            (StoredOutcome::Deleted, _) => Outcome::Deleted,
            (StoredOutcome::Absent, _) => Outcome::Absent,
            (StoredOutcome::NamespaceNotEmpty, _) => Outcome::NamespaceNotEmpty,
            (StoredOutcome::PreconditionFailed { current }, _) => Outcome::PreconditionFailed { current },
            (StoredOutcome::Txn { results }, _) => Outcome::Txn { results },
            (StoredOutcome::CompareFailed { failed }, _) => Outcome::CompareFailed { failed },
            (StoredOutcome::NoSuchRevision, _) => Outcome::NoSuchRevision,
            (StoredOutcome::Compacted { oldest }, _) => Outcome::Compacted { oldest },
            (StoredOutcome::Erased { refused_at }, _) => Outcome::Erased { refused_at },
            (StoredOutcome::QuotaExceeded { prefix, limits }, _) => Outcome::QuotaExceeded { prefix, limits },
            (StoredOutcome::Reviewed { change, created }, _) => Outcome::Reviewed { change, created },
            (StoredOutcome::Denied(denial), _) => Outcome::Denied(denial),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Revisions;

    fn set(value: &str) -> Op {
        Op::Set {
            namespace: Namespace::parse("n").unwrap(),
            key: Key::parse("k").unwrap(),
            content: Content::new(value, ValueType::String),
        }
    }

    /// Fingerprints must not change, because a client may repeat a request after an upgrade.
    #[test]
    fn a_fingerprint_never_changes() {
        let condition = Condition { if_match: Some(Revisions::OneOf(vec![LogId::new(5, 42)])), if_none_match: None };
        let hex = |op: &Op, condition: &Condition| hex::encode(Fingerprint::of_request(op, condition).0);
        assert_eq!(hex(&set("v"), &condition), "5a5322517f4236b0338d716ceffaa0f13f25fa68cf9ca13d852469b716e6d6b1");
        let others = [
            hex(&set("w"), &condition),
            hex(&set("v"), &Condition::default()),
            hex(
                &Op::Delete { namespace: Namespace::parse("n").unwrap(), key: Key::parse("k").unwrap() },
                &Condition::default(),
            ),
        ];
        for other in &others {
            assert_ne!(*other, hex(&set("v"), &condition));
        }
    }

    #[test]
    fn a_key_is_short_visible_ascii() {
        assert_eq!(IdempotencyKey::parse("a\"b").map(|key| key.as_str().to_owned()), Ok("a\"b".to_owned()));
        assert!(IdempotencyKey::parse(&"x".repeat(255)).is_ok());
        for bad in ["", "a b", "\u{e4}", "a\n", &"x".repeat(256)] {
            assert_eq!(IdempotencyKey::parse(bad), Err(InvalidIdempotencyKey), "{bad:?}");
            assert!(postcard::from_bytes::<IdempotencyKey>(&postcard::to_vec(bad).unwrap()).is_err(), "{bad:?}");
        }
    }
}
