//! The pure state machine: the effects of a command on the state. No tokio, no async, no I/O, no clock.
//!
//! [`apply()`] gets a [`View`] of the state and a command with its log id, and returns [`Effects`]: the rows to write,
//! the outcome and the audit events. The same log has the same effects on every node, because there is no other input.

mod api_key;
mod apply;
mod approvals;
mod audit;
mod canary;
mod change_edits;
mod change_request;
mod change_view;
mod cluster_event;
mod codec;
mod command;
mod condition;
mod content;
mod denial;
mod effects;
mod entry;
mod erasure;
mod grants;
mod hook;
mod inheritance;
mod keyring;
mod membership;
#[cfg(feature = "node")]
pub(crate) mod mentions;
mod name;
mod namespace;
pub(crate) mod nesting;
mod new_checks;
mod once;
mod op;
mod outcome;
#[cfg(test)]
mod pinned;
mod policy;
mod quota;
pub(crate) mod references;
mod registry;
mod repair;
mod required_stages;
mod resource;
mod rollout;
mod routes;
mod rules;
mod txn;

pub use api_key::{ApiKeyName, ApiKeyState, Credential, NewApiKey, SecretHash};
pub(crate) use approvals::ApprovalTerms;
#[doc(hidden)]
pub use approvals::ApprovingKey;
#[cfg(feature = "node")]
pub(crate) use audit::Trailer;
pub use audit::{Action, AuditEvent, CHAIN_START, ChainHash, Digest, EventId, Notes, ParseEventIdError};
#[doc(hidden)]
pub use canary::{CanaryRecord, CanaryRecords, Endings, Fate, PastFailures, Retirement};
#[cfg(feature = "node")]
pub(crate) use change_edits::EarlierOp;
pub(crate) use change_edits::Edits;
pub(crate) use change_request::FailedChange;
#[doc(hidden)]
pub use change_request::Qualifier;
pub use change_request::{CHANGE_BYTES_MAX, ChangeState, Comment, Timer};
pub(crate) use change_view::MissingApprovals;
#[doc(hidden)]
pub use cluster_event::{ClusterAction, ClusterEvent};
pub use condition::{Condition, Revisions};
#[cfg(feature = "node")]
pub(crate) use content::LABEL_VALUE_CHARS_MAX;
#[cfg(test)]
pub(crate) use content::tests as content_tests;
pub use content::{ContentFilter, InvalidLabels, LABELS_MAX, LabelFilter, Labels};
pub use entry::{Tombstone, ValueType};
pub(crate) use erasure::Erasure;
#[cfg(test)]
pub(crate) use grants::tests as grants_tests;
pub use grants::{GRANTS_MAX, Grant, Grants, InvalidGrants, Missing, Role};
pub(crate) use hook::EndedHook;
#[doc(hidden)]
pub use hook::SigningSecret;
pub use hook::{Attempt, EventFilter, HookFormat, HookProgress, HookSecret, HookUrl};
pub(crate) use inheritance::depth_first;
pub use inheritance::{Inheritance, LEVELS_MAX, PARENTS_MAX, Reach, Settings, lineage};
pub use keyring::Keyring;
#[doc(hidden)]
pub use membership::Requester;
#[cfg(feature = "node")]
pub(crate) use name::UNPRINTABLE;
pub use name::{InvalidName, Key, Namespace};
pub use namespace::{NamespaceRecord, NamespaceState};
pub(crate) use new_checks::NewChecks;
#[cfg(feature = "node")]
pub(crate) use new_checks::SchemaSet;
pub use once::{Fingerprint, IdempotencyKey, InvalidIdempotencyKey, KEPT_FOR, Once, ReceiptPlace};
pub use op::CursorKey;
#[cfg(feature = "node")]
pub(crate) use policy::Protection;
pub use policy::{Checked, Clearance, SealedValues, Violation, key_matches};
pub use quota::{Counted, Limits, QuotaState, Usage};
pub use registry::{Birth, GroupMembers, GroupOp, GroupState, Phase, Registry, Split};
#[doc(hidden)]
pub use required_stages::Shortcut;
#[cfg(feature = "node")]
pub(crate) use resource::encode as encode_resource;
pub use resource::{Record, Resource, ResourceId, ResourceKind, ResourceOp, Scope};
#[cfg(feature = "node")]
pub(crate) use rollout::{CANARIES_MAX, Progress, RolloutAttempt};
#[doc(hidden)]
pub use rollout::{Canaries, InstanceId, RolloutPlan, RolloutStep, Stage, StageId};
pub(crate) use rollout::{CanaryMark, RolloutSummary};
pub use routes::{Routes, Slots, Take, slot_of};
pub(crate) use rules::{Connections, HeirRules, Rule};
pub use txn::{Compare, FailedCompare, InvalidTxn, OpResult};

pub use crate::released::model::{
    Applied, Change, ChangeRequest, ChangeView, ClosedChange, Command, Content, Denial, Draft, Effects, Entry,
    HeirPolicies, Hook, KeyState, Kind, Moved, NewValues, Op, OpenChange, Outcome, Policies, Policy, Receipt, Review,
    SchemaPolicies, Step, StoredOutcome, Txn, TxnOp, View, Write, apply, apply_unchanged, lineage_in,
    obstacle_to_split,
};

/// The current twins of the released items. They may change in any version.
#[doc(hidden)]
pub mod latest {
    pub use super::apply::{View, apply, apply_membership, apply_unchanged};
    pub use super::change_request::{ChangeRequest, ClosedChange, Draft, OpenChange, Review, Step};
    pub use super::change_view::{ChangeView, Moved};
    pub use super::command::{Command, Write};
    pub use super::content::{Content, Kind};
    pub use super::denial::Denial;
    pub use super::effects::{Change, Effects};
    pub use super::entry::{Entry, KeyState};
    pub use super::hook::Hook;
    pub(crate) use super::inheritance::HeirPolicies;
    pub use super::inheritance::lineage_in;
    pub use super::once::{Receipt, StoredOutcome};
    pub use super::op::Op;
    pub use super::outcome::{Applied, Outcome};
    pub use super::policy::{NewValues, Policies, Policy, SchemaPolicies};
    pub use super::resource::obstacle_to_split;
    pub use super::txn::{Txn, TxnOp};
}
