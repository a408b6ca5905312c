//! The results of commands.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::{
    ApiKeyState, ChangeView, Denial, Entry, FailedCompare, Limits, Namespace, NamespaceState, OpResult, QuotaState,
    Record,
};
use crate::base::{GroupId, LogId};

/// The result of a committed command. It is the same on every node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Applied {
    /// The log entry of the command. For a repeated request, the log entry of the first one.
    pub revision: LogId,
    pub outcome: Outcome,
}

/// See [`Applied`]. It is sent between nodes: add a new variant before the one that serde skips.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The log entry was not a client's command, but a new leader's blank entry, a membership, or a command of the
    /// leader.
    None,
    /// The entry was set. `created` if it was absent before.
    Set {
        entry: Entry,
        created: bool,
    },
    /// The entry or namespace was deleted.
    Deleted,
    /// There was nothing to delete. Nothing changed.
    Absent,
    /// The namespace was created (`created`) or changed.
    NamespaceSet {
        namespace: NamespaceState,
        created: bool,
    },
    /// The namespace still has entries. Nothing changed.
    NamespaceNotEmpty,
    /// The condition is false for the current revision, or for an absent entry or namespace. Nothing changed.
    PreconditionFailed {
        current: Option<LogId>,
    },
    /// The idempotency key was used for another request. Nothing changed.
    IdempotencyMismatch,
    /// The transaction was executed. The results are in the order of its operations.
    Txn {
        results: Vec<OpResult>,
    },
    /// Comparisons of the transaction were false. Nothing changed.
    CompareFailed {
        failed: Vec<FailedCompare>,
    },
    /// The key has no such revision. Nothing changed.
    NoSuchRevision,
    /// History no longer has the state that this revision created. Nothing changed.
    Compacted {
        oldest: LogId,
    },
    /// The API key of the request was revoked, has expired, or does not allow the operation. Nothing changed.
    Refused,
    /// The API key was created, or has a new secret.
    ApiKeySet(Box<ApiKeyState>),
    /// There is an API key with this name. Nothing changed.
    ApiKeyExists,
    /// The limits of the quota were set.
    QuotaSet(Box<QuotaState>),
    /// The command exceeds these limits of the quota of a namespace. Nothing changed.
    QuotaExceeded {
        prefix: Namespace,
        limits: Limits,
    },
    /// Another group has the namespaces of the command now. Nothing changed.
    Moved,
    /// The namespaces of the command are in these groups. Nothing changed.
    DifferentGroups(BTreeSet<GroupId>),
    /// The registry was changed for this group.
    GroupChanged(GroupId),
    /// The change of the registry is impossible, for this reason. Nothing changed.
    GroupRefused(String),
    /// The resource was created (`created`) or replaced.
    ResourceSet {
        record: Box<Record>,
        created: bool,
    },
    /// There is a resource with this name that the request may not change. Nothing changed.
    ResourceExists,
    /// The step was made. With `created`, this is a new change request.
    Reviewed {
        change: Box<ChangeView>,
        created: bool,
    },
    Denied(Box<Denial>),
    /// The values were not checked against the current schemas, or a plain one would replace a secret. Nothing changed:
    /// the leader sees to that, and proposes the write again.
    Unchecked,
    /// The value that a rollback would restore was erased. Nothing changed.
    #[serde(skip)]
    Erased {
        refused_at: LogId,
    },
}

impl fmt::Display for Applied {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.revision)
    }
}
