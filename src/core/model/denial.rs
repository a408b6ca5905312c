//! Why a policy, a change request or another resource refuses a command.

use serde::{Deserialize, Serialize};

use super::{ChangeState, Grant, Key, Namespace, Shortcut, Violation};

/// See the module. Nothing has changed. Stored: add a new variant before the one that serde skips.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub enum Denial {
    /// The request lacks this grant.
    Forbidden(Grant),
    /// The policy of this prefix wants approvals.
    ChangeRequired {
        prefix: Namespace,
        approvals: u32,
    },
    Violations(Vec<Violation>),
    /// There may be no more of `what`.
    TooMany {
        what: String,
        max: usize,
    },
    /// The old and new values of a change request are too large.
    TooLarge,
    /// The change request has another digest now.
    OldDigest,
    /// The principal has written or edited the change request.
    OwnChange,
    ApprovalMissing {
        has: u32,
        needs: u32,
    },
    /// These entries have changed since the change request has recorded them.
    Stale(Vec<(Namespace, Key)>),
    /// The change request is in this state, which does not allow the step.
    Conflict(ChangeState),
    /// It would break a rule of inheritance. Says which, and what to do.
    Inheritance(String),
    /// It would break a rule of secrets. Says which, and what to do.
    Secret(String),
    /// Says which limit it exceeds.
    SecretTooLarge(String),
    /// The node cannot use the master key with this id. It has not proposed the write.
    Locked(String),
    /// The policy of this prefix requires stages.
    RolloutRequired {
        prefix: Namespace,
        shortcut: Shortcut,
    },
    /// Something else than its own state forbids a step of a change request, or an open one forbids an erasure.
    #[serde(skip)]
    ChangeConflict {
        why: String,
    },
}

impl Denial {
    pub(super) fn change_conflict(why: impl Into<String>) -> Denial {
        Denial::ChangeConflict { why: why.into() }
    }
}
