//! All operations that a log entry can have.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::codec::encoded_bytes;
use super::{
    ApiKeyName, ApprovingKey, AuditEvent, Change, Content, Draft, GroupOp, HookProgress, Key, Limits, Namespace,
    NewApiKey, ResourceOp, Review, RolloutStep, SecretHash, Settings, SigningSecret, Step, Txn, TxnOp,
};
use crate::base::limits::{TRIMMED_BYTES_MAX, VALUE_BYTES_MAX};
use crate::base::{Level, LogId};

/// The kind of a change.
///
/// The order of the variants is a stored format. Add a new one before those that serde skips, which `codec.rs` encodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub enum Op {
    /// Sets an entry. Creates its namespace, owned by the actor, if it does not exist.
    Set {
        namespace: Namespace,
        key: Key,
        content: Content,
    },
    /// Deletes an entry.
    Delete {
        namespace: Namespace,
        key: Key,
    },
    /// Creates a namespace or changes its description and owner.
    SetNamespace {
        namespace: Namespace,
        description: String,
        owner: String,
    },
    /// Deletes an empty namespace.
    DeleteNamespace {
        namespace: Namespace,
    },
    /// Sets the secret that authenticates cursors. A leader proposes it if there is none. Only the first one counts, so
    /// that it never changes. It has no audit event, because no data changes.
    Bootstrap {
        cursor_key: CursorKey,
    },
    /// Several changes of entries, applied atomically.
    Txn(Txn),
    /// Writes the state of the key at this revision as a new revision. Deletes the entry if that revision deleted it.
    Rollback {
        namespace: Namespace,
        key: Key,
        revision: LogId,
    },
    /// Raises the history floor to this revision, if it is lower, and removes a bounded part of the history below it.
    /// The leader repeats it until nothing is left there. It has no audit event, because no entry changes.
    Trim {
        floor: LogId,
    },
    /// Only advances log time.
    Tick,
    /// Raises the format level of the cluster to this level, if it is lower. Proposed once all members support the
    /// level. `by` is the first version that supports it, for the error message of nodes that do not. It has no
    /// audit event, because no entry changes.
    RaiseLevel {
        level: Level,
        by: String,
    },
    /// Creates an API key.
    CreateApiKey(Box<NewApiKey>),
    /// Gives an API key a new secret. The current one stays valid for this time.
    RotateApiKey {
        name: ApiKeyName,
        secret: SecretHash,
        keep_old: Duration,
    },
    /// Deletes an API key.
    RevokeApiKey {
        name: ApiKeyName,
    },
    /// Limits how much a namespace may have, together with all namespaces below it.
    SetQuota {
        prefix: Namespace,
        limits: Limits,
    },
    DeleteQuota {
        prefix: Namespace,
    },
    /// Changes the registry of groups.
    Group(Box<GroupOp>),
    /// An entry in the log of a new group up to its birth: the effects of the entry of group 0 with the same id. Nobody
    /// proposes it: each voter derives it.
    Inherit {
        changes: Vec<Change>,
        anchor: Option<Box<AuditEvent>>,
    },
    /// Sets or deletes a resource.
    Resource(Box<ResourceOp>),
    /// A step of a change request.
    Review(Box<Review>),
    /// Records how far a hook has got.
    Delivered(Box<HookProgress>),
    /// Like [`Op::SetNamespace`], with parents, or with only some of the settings.
    Settings(Box<Settings>),
    /// Erases the earlier values of an entry.
    #[serde(skip)]
    Erase {
        namespace: Namespace,
        key: Key,
    },
    /// Erases the copies of these values that splits have left in a group without the entry.
    #[serde(skip)]
    EraseCopies {
        namespace: Namespace,
        key: Key,
    },
    /// Removes the approvals of these revoked keys from a change request.
    #[serde(skip)]
    VoidApprovals {
        home: Namespace,
        id: String,
        keys: Vec<ApprovingKey>,
    },
    /// Records how far several hooks have got.
    #[serde(skip)]
    DeliveredMany(Vec<HookProgress>),
    /// Gives up the message that a hook fails to deliver. The default is the message of its last failure.
    #[serde(skip)]
    SkipMessage {
        hook: String,
        revision: Option<LogId>,
    },
    /// Gives a hook a new secret. The current one signs too for this time.
    #[serde(skip)]
    RotateHook {
        hook: String,
        secret: SigningSecret,
        keep_old: Duration,
    },
    /// Replaces the credentials of a hook with their encrypted forms, if it still has this revision.
    #[serde(skip)]
    SealHook {
        hook: String,
        revision: LogId,
        url: String,
        secrets: Vec<SigningSecret>,
    },
    /// Ends the timer of a change request that would write a secret whose master key is lost.
    #[serde(skip)]
    GiveUpTimer {
        home: Namespace,
        id: String,
    },
    /// A step of a rolling change request.
    #[serde(skip)]
    Rollout {
        home: Namespace,
        id: String,
        step: RolloutStep,
    },
}

/// 32 secret bytes in the replicated state, with which every node creates and checks cursors. Never printed.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct CursorKey(pub [u8; 32]);

impl fmt::Debug for CursorKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("(secret)")
    }
}

impl Op {
    /// The lowest format level whose nodes can read it.
    pub fn level(&self) -> Level {
        match self {
            Op::Set { key, content, .. } => key.level().max(content.level()),
            Op::Txn(txn) => txn.level(),
            Op::Delete { key, .. } | Op::Rollback { key, .. } => key.level(),
            Op::RaiseLevel { level, .. } => *level,
            Op::CreateApiKey(new) => new.grants.level(),
            Op::Settings(_) => Level::ENVIRONMENTS,
            Op::RotateApiKey { .. } | Op::RevokeApiKey { .. } => Level::API_KEYS,
            Op::SetQuota { .. } | Op::DeleteQuota { .. } => Level::QUOTAS,
            Op::Group(_) | Op::Inherit { .. } => Level::GROUPS,
            Op::Resource(op) => op.level(),
            Op::Review(review) => review.level(),
            Op::Delivered(_) => Level::REVIEWS,
            Op::Erase { .. }
            | Op::EraseCopies { .. }
            | Op::VoidApprovals { .. }
            | Op::DeliveredMany(_)
            | Op::SkipMessage { .. }
            | Op::RotateHook { .. }
            | Op::SealHook { .. }
            | Op::GiveUpTimer { .. } => Level::TEAMS,
            Op::Rollout { step, .. } => step.level(),
            Op::SetNamespace { .. }
            | Op::DeleteNamespace { .. }
            | Op::Bootstrap { .. }
            | Op::Trim { .. }
            | Op::Tick => Level::FIRST,
        }
    }

    /// The maximum size of the values that it writes or removes. It limits the size of batches.
    pub fn value_bytes(&self) -> usize {
        match self {
            Op::Set { content, .. } => content.value.len(),
            Op::Txn(txn) => txn.ops().iter().map(TxnOp::value_bytes).sum(),
            Op::Resource(op) => op.set.as_ref().map_or(0, |(_, body)| body.len()),
            Op::Review(review) if let Some(draft) = review.draft() => {
                draft.txn.ops().iter().map(TxnOp::value_bytes).sum::<usize>().max(VALUE_BYTES_MAX)
            }
            Op::Rollback { .. } | Op::Review(_) => VALUE_BYTES_MAX,
            Op::Rollout { step, .. } => encoded_bytes(step),
            Op::DeliveredMany(progress) => encoded_bytes(progress),
            Op::VoidApprovals { keys, .. } => encoded_bytes(keys),
            Op::SealHook { url, .. } => url.len(),
            Op::Trim { .. } => TRIMMED_BYTES_MAX,
            Op::Group(op) if **op == GroupOp::Sweep => TRIMMED_BYTES_MAX,
            Op::Inherit { changes, .. } => changes.iter().map(Change::value_bytes).sum(),
            Op::Delete { .. }
            | Op::SetNamespace { .. }
            | Op::DeleteNamespace { .. }
            | Op::Bootstrap { .. }
            | Op::Tick
            | Op::RaiseLevel { .. }
            | Op::CreateApiKey(_)
            | Op::RotateApiKey { .. }
            | Op::RevokeApiKey { .. }
            | Op::SetQuota { .. }
            | Op::DeleteQuota { .. }
            | Op::Delivered(_)
            | Op::Settings(_)
            | Op::Erase { .. }
            | Op::EraseCopies { .. }
            | Op::SkipMessage { .. }
            | Op::RotateHook { .. }
            | Op::GiveUpTimer { .. }
            | Op::Group(_) => 0,
        }
    }

    /// The draft with which it creates or edits a change request.
    pub fn draft(&self) -> Option<&Draft> {
        if let Op::Review(review) = self { review.draft() } else { None }
    }

    /// The id of the change request that it may publish. A stage of a rollout needs the same checks, so it counts too.
    pub fn published_change(&self) -> Option<&str> {
        match self {
            Op::Review(review) if matches!(review.step, Step::Publish(_) | Step::Fire(_)) => Some(&review.id),
            Op::Rollout { id, step, .. } if step.spreads() => Some(id),
            _ => None,
        }
    }

    /// The id of the change request whose stored values it may write, by publishing or reverting it.
    pub fn written_change(&self) -> Option<&str> {
        match self {
            Op::Review(review) if review.step == Step::Revert => Some(&review.id),
            _ => self.published_change(),
        }
    }

    /// The namespace that must be in one group with all namespaces below it, if the operation sets something there.
    pub(super) fn tree(&self) -> Option<&Namespace> {
        match self {
            Op::SetQuota { prefix, .. } => Some(prefix),
            Op::Resource(op) if op.set.is_some() && op.id.scope() == Some(super::Scope::Tree) => op.id.home.as_ref(),
            _ => None,
        }
    }

    /// The values that the operation itself contains.
    pub fn contents_mut(&mut self) -> Vec<(&Namespace, &Key, &mut Content)> {
        match self {
            Op::Set { namespace, key, content } => vec![(namespace, key, content)],
            Op::Txn(txn) => txn.contents_mut(),
            Op::Review(review) => match &mut review.step {
                Step::Create(draft) | Step::Edit(draft) => draft.txn.contents_mut(),
                _ => Vec::new(),
            },
            _ => Vec::new(),
        }
    }

    /// The namespaces whose entries or settings the operation reads or changes, in byte order. They decide its group.
    pub fn namespaces(&self) -> BTreeSet<&Namespace> {
        match self {
            Op::Set { namespace, .. }
            | Op::Delete { namespace, .. }
            | Op::SetNamespace { namespace, .. }
            | Op::DeleteNamespace { namespace }
            | Op::Rollback { namespace, .. }
            | Op::Erase { namespace, .. }
            | Op::VoidApprovals { home: namespace, .. }
            | Op::GiveUpTimer { home: namespace, .. }
            | Op::Rollout { home: namespace, .. }
            | Op::SetQuota { prefix: namespace, .. }
            | Op::DeleteQuota { prefix: namespace } => BTreeSet::from([namespace]),
            Op::Txn(txn) => txn.namespaces(),
            Op::Resource(op) => op.id.home.iter().collect(),
            Op::Settings(settings) => settings.parents.iter().flatten().chain([&settings.namespace]).collect(),
            // Format level 4 routes such a step by its home. Apply then refuses a draft that is not in one group.
            Op::Review(review) if review.qualifier.is_some() => BTreeSet::from([&review.home]),
            Op::Review(review) => {
                review.draft().into_iter().flat_map(|draft| draft.txn.namespaces()).chain([&review.home]).collect()
            }
            Op::Bootstrap { .. }
            | Op::Trim { .. }
            | Op::Tick
            | Op::RaiseLevel { .. }
            | Op::CreateApiKey(_)
            | Op::RotateApiKey { .. }
            | Op::RevokeApiKey { .. }
            | Op::Group(_)
            | Op::Delivered(_)
            | Op::DeliveredMany(_)
            | Op::EraseCopies { .. }
            | Op::SkipMessage { .. }
            | Op::RotateHook { .. }
            | Op::SealHook { .. }
            | Op::Inherit { .. } => BTreeSet::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Compare, ValueType};

    #[test]
    fn an_operation_names_the_namespaces_that_it_touches() {
        let (namespace, key) = (|name| Namespace::parse(name).unwrap(), Key::parse("k").unwrap());
        let touched = |op: Op| op.namespaces().into_iter().map(Namespace::to_string).collect::<Vec<_>>().join(" ");
        let (revision, owner) = (LogId::new(1, 1), "o".to_owned());
        for op in [
            Op::Set { namespace: namespace("a/b"), key: key.clone(), content: Content::new("v", ValueType::String) },
            Op::Delete { namespace: namespace("a/b"), key: key.clone() },
            Op::SetNamespace { namespace: namespace("a/b"), description: String::new(), owner },
            Op::DeleteNamespace { namespace: namespace("a/b") },
            Op::Rollback { namespace: namespace("a/b"), key: key.clone(), revision },
        ] {
            assert_eq!(touched(op), "a/b");
        }
        let compare = Compare { namespace: namespace("c"), key: key.clone(), revision: None };
        let delete = |name| TxnOp::Delete { namespace: namespace(name), key: key.clone() };
        let txn = Txn::new(vec![compare], vec![delete("d"), delete("a"), delete("c")]).unwrap();
        assert_eq!(touched(Op::Txn(txn)), "a c d", "comparisons read their entries");
        for op in [Op::Bootstrap { cursor_key: CursorKey([0; 32]) }, Op::Trim { floor: revision }, Op::Tick] {
            assert_eq!(touched(op), "");
        }
    }
}
