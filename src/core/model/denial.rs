//! Why a policy, a change request or another resource refuses a command.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{ChangeState, Flaw, Grant, Key, Misfit, Namespace, Objection, Protection, Shortcut, Violation};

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
    /// The policy of this prefix requires stages, and the write is not a repair.
    NoRepair {
        prefix: Namespace,
        flaw: Flaw,
        /// Whether most instances fail, so that a publisher may skip the stages.
        is_emergency: bool,
    },
    /// The change request with this id is rolling out to the same namespace.
    RollingOut {
        change: String,
    },
    /// The client has asked for default stages, and the write would skip them.
    DefaultStages {
        /// Why a write of earlier values is not a repair.
        flaw: Option<Flaw>,
    },
    /// The instances that report cannot vouch for the change request.
    Objection(Objection),
    /// Spring would give the values of `source` to a profile whose policy needs more. That is `None` if the request may
    /// not read it.
    WeakSource {
        source: Namespace,
        policy: Option<Namespace>,
        needed: Protection,
    },
    /// These sources of Spring may reach policies in other groups. The node of the request looks, and sends it again.
    ProfilesUnknown {
        sources: BTreeSet<Namespace>,
    },
    /// An approval would not count, because this principal also stands behind a writer, or behind another approval.
    SameMaker {
        maker: String,
        policy: Namespace,
        is_writer: bool,
    },
    /// A value without a type does not parse as the type of its entry.
    Misfit(Misfit),
    /// Something else than its own state forbids a step of a change request, or an open one forbids an erasure.
    #[serde(skip)]
    ChangeConflict {
        why: String,
    },
}

impl Denial {
    /// The text of [`Denial::RollingOut`]. Below format level 6, it is stored instead of that variant.
    pub fn rolling_out_text(change: &str) -> String {
        format!(
            "the change {change} is rolling out to the same namespace. Wait for it, abort it, or publish with --no-rollout"
        )
    }

    pub(super) fn change_conflict(why: impl Into<String>) -> Denial {
        Denial::ChangeConflict { why: why.into() }
    }
}
