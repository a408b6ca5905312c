//! The pure state machine: the effects of a command on the state. No tokio, no async, no I/O, no clock.
//!
//! [`apply()`] gets a [`View`] of the state and a command with its log id, and returns [`Effects`]: the rows to write,
//! the outcome and the audit events. The same log has the same effects on every node, because there is no other input.

mod api_key;
mod apply;
mod approvals;
mod audit;
mod change_edits;
mod change_request;
mod change_view;
mod command;
mod condition;
mod content;
mod denial;
mod effects;
mod entry;
mod erasure;
mod extra_op;
mod grants;
mod hook;
mod inheritance;
mod keyring;
mod name;
mod namespace;
mod new_checks;
mod once;
mod policy;
mod quota;
pub(crate) mod references;
mod registry;
mod resource;
mod rollout;
mod routes;
mod rules;
mod txn;

pub use api_key::{ApiKeyName, ApiKeyState, Credential, NewApiKey, SecretHash};
pub use apply::{View, apply, apply_unchanged};
#[doc(hidden)]
pub use approvals::ApprovingKey;
pub(crate) use approvals::{ApprovalTerms, ApprovingKeys};
#[cfg(feature = "node")]
pub(crate) use audit::Trailer;
pub use audit::{Action, AuditEvent, CHAIN_START, ChainHash, Digest, EventId, Notes, ParseEventIdError};
#[cfg(feature = "node")]
pub(crate) use change_edits::EarlierOp;
pub(crate) use change_edits::Edits;
pub use change_request::{
    CHANGE_BYTES_MAX, ChangeRequest, ChangeState, ClosedChange, Comment, Draft, OpenChange, Review, Step, Timer,
};
pub(crate) use change_request::{ChangeAnnex, ClosedBytes, FailedChange};
pub use change_view::{ChangeView, Moved};
pub use command::{Applied, Command, CursorKey, Op, Outcome, Write};
pub use condition::{Condition, Revisions};
#[cfg(feature = "node")]
pub(crate) use content::LABEL_VALUE_CHARS_MAX;
#[cfg(test)]
pub(crate) use content::tests as content_tests;
pub use content::{Content, ContentFilter, InvalidLabels, Kind, LABELS_MAX, LabelFilter, Labels};
pub use denial::Denial;
pub use effects::{Change, Effects};
pub use entry::{Entry, KeyState, Tombstone, ValueType};
pub(crate) use erasure::Erasure;
#[doc(hidden)]
pub use extra_op::{ExtraOp, Qualifier};
#[cfg(test)]
pub(crate) use grants::tests as grants_tests;
pub use grants::{GRANTS_MAX, Grant, Grants, InvalidGrants, Missing, Role};
#[doc(hidden)]
pub use hook::SigningSecret;
pub use hook::{Attempt, EventFilter, Hook, HookFormat, HookProgress, HookSecret, HookUrl};
pub(crate) use hook::{EndedHook, HookAnnex};
pub(crate) use inheritance::depth_first;
pub use inheritance::{HeirPolicies, Inheritance, LEVELS_MAX, PARENTS_MAX, Reach, Settings, lineage, lineage_in};
pub use keyring::Keyring;
#[cfg(feature = "node")]
pub(crate) use name::UNPRINTABLE;
pub use name::{InvalidName, Key, Namespace};
pub use namespace::{NamespaceRecord, NamespaceState};
pub(crate) use new_checks::NewChecks;
#[cfg(feature = "node")]
pub(crate) use new_checks::SchemaSet;
pub use once::{
    Fingerprint, IdempotencyKey, InvalidIdempotencyKey, KEPT_FOR, Once, Receipt, ReceiptPlace, StoredOutcome,
};
pub(crate) use policy::PolicyAnnex;
pub use policy::{
    Checked, Clearance, NewValues, Policies, Policy, SchemaPolicies, SealedValues, Violation, key_matches,
};
pub use quota::{Counted, Limits, QuotaState, Usage};
pub use registry::{Birth, GroupMembers, GroupOp, GroupState, Phase, Registry, Split};
pub(crate) use resource::Annex;
#[cfg(feature = "node")]
pub(crate) use resource::encode_annexed;
pub use resource::{Record, Resource, ResourceId, ResourceKind, ResourceOp, Scope, obstacle_to_split};
pub(crate) use rollout::CanaryMark;
#[cfg(feature = "node")]
pub(crate) use rollout::{CANARIES_MAX, Progress, RolloutAttempt, RolloutSummary};
#[doc(hidden)]
pub use rollout::{Canaries, InstanceId, RolloutPlan, RolloutStep, Stage, StageId};
pub use routes::{Routes, Slots, Take, slot_of};
pub(crate) use rules::{Connections, HeirRules, Rule};
pub use txn::{Compare, FailedCompare, InvalidTxn, OpResult, Txn, TxnOp};
