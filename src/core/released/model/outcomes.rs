//! The results and the effects of commands.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::base::{GroupId, Level, LogId, LogIndex, SteadyTime, Term, WallTime};
use crate::model::{
    self as latest, ApiKeyName, ApiKeyState, AuditEvent, ChangeState, CursorKey, FailedCompare, Fingerprint, Grant,
    IdempotencyKey, Key, Labels, Limits, Namespace, NamespaceRecord, NamespaceState, OpResult, QuotaState,
    ReceiptPlace, Record, Registry, ResourceId, Split, Violation,
};
use crate::released::convert::{Convert, twin_enums, twin_structs};
use crate::released::encoding::Sentinel;
use crate::released::model::{ChangeView, Command, Content, Entry, KeyState};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    None,
    Set { entry: Entry, created: bool },
    Deleted,
    Absent,
    NamespaceSet { namespace: NamespaceState, created: bool },
    NamespaceNotEmpty,
    PreconditionFailed { current: Option<LogId> },
    IdempotencyMismatch,
    Txn { results: Vec<OpResult> },
    CompareFailed { failed: Vec<FailedCompare> },
    NoSuchRevision,
    Compacted { oldest: LogId },
    Refused,
    ApiKeySet(Box<ApiKeyState>),
    ApiKeyExists,
    QuotaSet(Box<QuotaState>),
    QuotaExceeded { prefix: Namespace, limits: Limits },
    Moved,
    DifferentGroups(BTreeSet<GroupId>),
    GroupChanged(GroupId),
    GroupRefused(String),
    ResourceSet { record: Box<Record>, created: bool },
    ResourceExists,
    Reviewed { change: Box<ChangeView>, created: bool },
    Denied(Box<Denial>),
    Unchecked,
}

twin_enums!(Outcome {
    None, Set { entry: convert, created }, Deleted, Absent, NamespaceSet { namespace, created }, NamespaceNotEmpty,
    PreconditionFailed { current }, IdempotencyMismatch, Txn { results }, CompareFailed { failed }, NoSuchRevision,
    Compacted { oldest }, Refused, ApiKeySet(it), ApiKeyExists, QuotaSet(it), QuotaExceeded { prefix, limits }, Moved,
    DifferentGroups(it), GroupChanged(it), GroupRefused(it), ResourceSet { record, created }, ResourceExists,
    Reviewed { change: convert, created }, Denied(it: convert), Unchecked,
} to_released {
    Self::Erased { refused_at } => Outcome::Compacted { oldest: refused_at },
});

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StoredOutcome {
    Set { version: u64, created_at: WallTime },
    Deleted,
    Absent,
    NamespaceSet { created: bool, created_at: WallTime, entries: u64 },
    NamespaceNotEmpty,
    PreconditionFailed { current: Option<LogId> },
    Txn { results: Vec<OpResult> },
    CompareFailed { failed: Vec<FailedCompare> },
    NoSuchRevision,
    RolledBack { version: u64, created_at: WallTime, content: Content },
    Compacted { oldest: LogId },
    SetKeepingLabels { version: u64, created_at: WallTime, labels: Labels },
    QuotaExceeded { prefix: Namespace, limits: Limits },
    Reviewed { change: Box<ChangeView>, created: bool },
    Denied(Box<Denial>),
    Settings { namespace: NamespaceState, created: bool },
}

twin_enums!(StoredOutcome {
    Set { version, created_at }, Deleted, Absent, NamespaceSet { created, created_at, entries }, NamespaceNotEmpty,
    PreconditionFailed { current }, Txn { results }, CompareFailed { failed }, NoSuchRevision,
    RolledBack { version, created_at, content: convert }, Compacted { oldest },
    SetKeepingLabels { version, created_at, labels }, QuotaExceeded { prefix, limits },
    Reviewed { change: convert, created }, Denied(it: convert), Settings { namespace, created },
} to_released {
    Self::Erased { refused_at } => StoredOutcome::Compacted { oldest: refused_at },
});

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Denial {
    Forbidden(Grant),
    ChangeRequired { prefix: Namespace, approvals: u32 },
    Violations(Vec<Violation>),
    TooMany { what: String, max: usize },
    TooLarge,
    OldDigest,
    OwnChange,
    ApprovalMissing { has: u32, needs: u32 },
    Stale(Vec<(Namespace, Key)>),
    Conflict(ChangeState),
    Inheritance(String),
    Secret(String),
    SecretTooLarge(String),
    Locked(String),
}

twin_enums!(Denial {
    Forbidden(it), ChangeRequired { prefix, approvals }, Violations(it), TooMany { what, max }, TooLarge, OldDigest,
    OwnChange, ApprovalMissing { has, needs }, Stale(it), Conflict(it), Inheritance(it), Secret(it), SecretTooLarge(it),
    Locked(it),
} to_latest {
    Self::TooMany { what, max: 0 } => latest::Denial::ChangeConflict { why: what },
} to_released {
    Self::RolloutRequired { prefix, .. } => Denial::ChangeRequired { prefix, approvals: 0 },
    Self::NoRepair { prefix, .. } => Denial::ChangeRequired { prefix, approvals: 0 },
    Self::RollingOut { change } => Denial::TooMany { what: latest::Denial::rolling_out_text(&change), max: 0 },
    Self::ChangeConflict { why } => Denial::TooMany { what: why, max: 0 },
});

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    pub fingerprint: Fingerprint,
    pub revision: LogId,
    pub at: WallTime,
    pub since: SteadyTime,
    pub result: StoredOutcome,
}

twin_structs!(Receipt { fingerprint, revision, at, since, result: convert });

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    Key { n: u32, state: KeyState, replaces: Option<LogId> },
    Namespace { record: NamespaceRecord, replaces: Option<LogId> },
    Term { first: LogIndex, term: Term },
    CursorKey(CursorKey),
    Level { level: Level, by: String },
    Receipt { principal: String, key: IdempotencyKey, receipt: Receipt },
    Forget(ReceiptPlace),
    ApiKey(ApiKeyState),
    RevokeApiKey(ApiKeyName),
    Quota(QuotaState),
    DeleteQuota(Namespace),
    Trim { floor: LogId },
    Registry(Arc<Registry>),
    Sweep,
    Resource(Record),
    DeleteResource(ResourceId),
}

twin_enums!(Change {
    Key { n, state: convert, replaces }, Namespace { record, replaces }, Term { first, term }, CursorKey(it),
    Level { level, by }, Receipt { principal, key, receipt: convert }, Forget(it), ApiKey(it), RevokeApiKey(it),
    Quota(it), DeleteQuota(it), Trim { floor }, Registry(it), Sweep, Resource(it), DeleteResource(it),
});

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Effects {
    pub changes: Vec<Change>,
    pub events: Vec<AuditEvent>,
    pub log_time: WallTime,
    pub steady_time: SteadyTime,
    pub receipts_from: Option<SteadyTime>,
    pub revision: LogId,
    pub outcome: Outcome,
}

twin_structs!(Effects { changes: convert, events, log_time, steady_time, receipts_from, revision, outcome: convert });

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Applied {
    pub revision: LogId,
    pub outcome: Outcome,
}

impl Convert for Applied {
    type Twin = latest::Applied;

    fn convert(self) -> latest::Applied {
        latest::Applied { revision: self.revision, outcome: self.outcome.convert() }.resolve_sentinel()
    }
}

impl Convert for latest::Applied {
    type Twin = Applied;

    fn convert(self) -> Applied {
        Applied { revision: self.revision, outcome: self.outcome.convert() }
    }
}

impl fmt::Display for Applied {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.converted().fmt(f)
    }
}

impl From<Denial> for Outcome {
    fn from(denial: Denial) -> Outcome {
        Outcome::Denied(Box::new(denial))
    }
}

impl Effects {
    pub fn inherited(&self, split: &Split) -> Command {
        self.converted().inherited(split).convert()
    }
}
