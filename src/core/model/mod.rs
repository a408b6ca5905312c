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
pub mod codec;
mod command;
mod conceal;
mod condition;
mod connections;
mod content;
mod denial;
mod effects;
mod entry;
mod erasure;
mod findings;
mod grants;
mod hook;
mod inheritance;
mod keyring;
mod makers;
mod members;
mod membership;
pub mod mentions;
mod name;
mod namespace;
pub mod nesting;
mod new_checks;
mod objection;
mod once;
mod op;
mod outcome;
mod overlay;
mod overrides;
mod people;
#[cfg(test)]
mod pinned;
mod policy;
mod quota;
pub mod references;
mod registry;
mod repair;
mod required_stages;
mod resource;
mod rollout;
mod routes;
mod rules;
mod series;
mod spring;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
mod txn;
mod untyped;

pub use api_key::{ApiKeyName, ApiKeyState, Credential, NewApiKey, SecretHash};
pub use apply::{View, apply, apply_membership, apply_unchanged};
pub(crate) use approvals::ApprovalTerms;
pub use approvals::ApprovingKey;
#[cfg(feature = "node")]
pub use audit::Trailer;
pub use audit::{Action, AuditEvent, CHAIN_START, ChainHash, Digest, EventId, Notes, ParseEventIdError};
pub use canary::{CanaryRecord, CanaryRecords, Endings, Fate, PastFailures, Retirement};
#[cfg(feature = "node")]
pub use change_edits::EarlierOp;
pub use change_edits::Edits;
pub use change_request::{
    CHANGE_BYTES_MAX, ChangeRequest, ChangeState, ClosedChange, Comment, Draft, FailedChange, OpenChange, Qualifier,
    Review, Step, Timer,
};
pub use change_view::{ChangeView, MissingApprovals, Moved};
pub use cluster_event::{ClusterAction, ClusterEvent};
pub use command::{Command, Write};
pub use condition::{Condition, Revisions};
#[cfg(feature = "node")]
pub use content::LABEL_VALUE_CHARS_MAX;
pub use content::{Content, ContentFilter, InvalidLabels, Kind, LABELS_MAX, LabelFilter, Labels};
pub use denial::Denial;
pub use effects::{Change, Effects};
pub use entry::{Entry, KeyState, Tombstone, ValueType};
pub use erasure::Erasure;
pub use findings::Findings;
pub use grants::{GRANTS_MAX, Grant, Grants, InvalidGrants, Missing, Role, TOKEN_GRANTS_MAX};
pub use hook::{Attempt, EndedHook, EventFilter, Hook, HookFormat, HookProgress, HookSecret, HookUrl, SigningSecret};
pub(crate) use inheritance::DescendantPolicies;
pub use inheritance::{Inheritance, LEVELS_MAX, PARENTS_MAX, Reach, Settings, depth_first, lineage, lineage_in};
pub use keyring::Keyring;
pub(crate) use makers::Parties;
pub use makers::{Maker, Origin};
pub use members::{MEMBER_SEPARATORS, enclosing_keys, member_at, member_type};
pub use membership::Requester;
#[cfg(feature = "node")]
pub use name::UNPRINTABLE;
pub use name::{InvalidName, Key, Namespace};
pub use namespace::{NamespaceRecord, NamespaceState};
pub use new_checks::NewChecks;
#[cfg(feature = "node")]
pub use new_checks::SchemaSet;
pub use objection::Objection;
pub use once::{
    Fingerprint, IdempotencyKey, InvalidIdempotencyKey, KEPT_FOR, Once, Receipt, ReceiptPlace, StoredOutcome,
};
pub use op::{CursorKey, Op};
pub use outcome::{Applied, Outcome};
pub use overlay::{PendingWrite, effective_after};
pub use overrides::{Assignment, secret_overrides};
pub use people::{ClaimValue, ClusterGrant, PrincipalName};
pub use policy::{
    Checked, Clearance, NewValues, Policies, Policy, Protection, SchemaPolicies, SealedValues, Violation, key_matches,
};
pub use quota::{Counted, Limits, QuotaState, Usage};
pub use registry::{Birth, GroupMembers, GroupOp, GroupState, Phase, Registry, Split};
pub use repair::{Assessment, Flaw, RevertMark, Verdict};
pub use required_stages::Shortcut;
#[cfg(feature = "node")]
pub use resource::encode as encode_resource;
pub use resource::{Record, Resource, ResourceId, ResourceKind, ResourceOp, Scope, obstacle_to_split};
#[cfg(feature = "node")]
pub use rollout::{CANARIES_MAX, Progress, RolloutAttempt};
pub use rollout::{Canaries, CanaryMark, InstanceId, RolloutPlan, RolloutStep, RolloutSummary, Stage, StageId};
#[cfg(feature = "node")]
pub use rollout::{RequiredPlan, with_descendants};
pub use routes::{Routes, Slots, Take, slot_of};
pub(crate) use rules::Connections;
pub use rules::{DescendantRules, Rule};
pub use series::{ParseSeriesIdError, SeriesId};
pub use spring::{SpringMode, SpringSource};
pub use txn::{Compare, FailedCompare, InvalidTxn, OpResult, Txn, TxnOp};
pub use untyped::{Misfit, Untyped, kept_types};
