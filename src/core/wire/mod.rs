//! What clients see: JSON shapes, error slugs, files of a namespace, and the check of a value against its type.
//!
//! Plain data, `camelCase` on the wire, the same for the server (`http/` turns it into domain types and back) and for
//! the client. Request bodies refuse members they do not know; answers may gain members in a later release.
//!
//! The OpenAPI document is made from these types: their doc comments are its descriptions, written for clients.

mod access;
mod api_key;
#[cfg(feature = "program")]
mod arguments;
mod audit;
mod basic_entry;
mod change;
mod cluster;
mod codec;
#[cfg(feature = "node")]
#[doc(hidden)]
pub mod debug;
pub mod diagnosis;
mod documents;
mod edited;
mod entry;
mod file;
mod groups;
mod history;
mod hook;
mod identity;
pub mod instance;
mod key_leftovers;
mod keyring;
#[doc(hidden)]
pub mod layers;
mod list;
mod members;
mod namespace;
pub mod nesting;
pub(crate) mod object;
mod op;
mod plan;
mod policy;
pub mod problem;
mod quota;
mod reach;
mod recent;
pub(crate) mod rollout;
mod search;
mod slug;
mod txn;
mod value;
mod watch;
pub(crate) mod whole;

pub use access::{
    AccessList, ClusterGrant, GrantSource, Identity, Names, NamesRequest, NamespaceAccess, NewBackupKey,
    SetGrantRequest,
};
pub use api_key::{ApiKey, ApiKeyList, ApiKeySecret, CreateApiKeyRequest, Grant, NewApiKey, Role, RotateApiKeyRequest};
pub use audit::{AuditBreak, AuditEvent, AuditList, AuditVerification, GroupChain, WITHHELD_DIGEST};
pub use basic_entry::{Entry, SetRequest};
pub use change::{
    Approval, ChangeDiff, ChangeRequest, ChangeState, Comment, CommentRequest, DigestRequest, DraftRequest,
    EditRequest, EntryName, InheritedValue, MissingApprovals, Proposed, RejectRequest, Restore,
};
pub use cluster::{Alarm, AlarmKind, Cluster, ClusterGroup, ClusterNode, Formats, Health, Ready, Warning};
pub use documents::yaml_documents;
pub use edited::{EarlierAction, Edited, EditedEntry};
pub use entry::{Entry as FullEntry, EntryView, HistoryItem, Labels, NewValue};
pub use file::{FileFormat, FileWriter, Unrepresentable, Variables};
pub use groups::{Group, GroupList, MoveRequest, SplitPreview, SplitRequest, SplitTransaction};
pub use history::{DiffChange, DiffItem, DiffList, Erasure, HistoryList, RollbackRequest};
pub use hook::{Hook, HookFormat, HookResponse, RotateHookRequest, SetHookRequest, SkipMessageRequest};
pub use identity::{IdentityProvider, Me, SignIn};
pub use instance::{
    AppliedValues, Death, Instance, InstanceList, InstanceReport, InstanceStatus, InstanceValues, Outcomes, Rejection,
    ReportingInstances,
};
pub use key_leftovers::KeyLeftovers;
pub use keyring::{Keyring, NodeKeys};
pub use list::{EntryList, Pagination};
pub use members::{
    AddMemberRequest, Leader, Member, MemberChanged, MemberList, PromoteMemberRequest, ReplaceMemberRequest,
    TransferRequest,
};
#[doc(hidden)]
pub use namespace::Settings;
pub use namespace::{Namespace, NamespaceList, NamespaceSettings, SetNamespaceRequest};
pub use object::from_json;
pub use op::TxnOp;
pub use plan::{
    Plan, PlanEdit, PlanEvents, PlanFile, PlanNote, PlanPromotion, PlanRequest, PlanRevert, PlanRollback, PlanStep,
    PlanValue,
};
pub use policy::{Policy, PolicyCheck, ResourceList, SetPolicyRequest, Violation};
pub use problem::{PROBLEM_CONTENT_TYPE, Problem, TYPE_BASE};
pub use quota::{Quota, QuotaList, SetQuotaRequest};
pub use reach::PlanOutline;
pub use recent::{RecentDiff, RecentList, RecentProblem, RecentRevert, RecentRevision};
pub use rollout::{AbortRequest, AdvanceRequest, PublishRequest, Rollout, RolloutProgress, RolloutStage};
pub use search::{SearchItem, SearchList};
pub use slug::Slug;
#[doc(hidden)]
pub use txn::check_names;
pub use txn::{Compare, FailedCompare, TxnAnswer, TxnOutcome, TxnRequest, TxnResult};
pub use value::{CheckValue, ValueType};
pub use watch::{WatchAction, WatchEvent, WatchMessage, WatchPage, WatchTicket};

pub use crate::syntax::InvalidValue;
pub use crate::syntax::yaml::parseable_yaml;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::LogId;
    use crate::base::limits::{AUDIT_EVENT_JSON_BYTES, ENTRY_JSON_BYTES, NAMESPACE_JSON_BYTES};

    /// Pages are bounded by what their items are known to take.
    #[test]
    fn an_item_takes_no_more_beside_its_texts_than_pages_allow_for() {
        let bytes = |json: serde_json::Result<String>| json.expect("plain data").len();
        let empty = String::new;
        let revision = LogId::new(u64::MAX, u64::MAX).to_string();
        let time = "9999-12-31T23:59:59.999Z".to_owned();
        let entry = Entry {
            value_type: ValueType::Boolean,
            version: u64::MAX,
            revision: revision.clone(),
            created_at: time.clone(),
            updated_at: time.clone(),
            ..Entry::default()
        };
        assert!(bytes(serde_json::to_string(&entry)) < ENTRY_JSON_BYTES);
        let namespace = Namespace {
            parents: Vec::new(),
            path: empty(),
            description: empty(),
            owner: empty(),
            created_at: time.clone(),
            revision: revision.clone(),
        };
        assert!(bytes(serde_json::to_string(&namespace)) < NAMESPACE_JSON_BYTES);
        let digest = Some(format!("sha256:{}", "f".repeat(64)));
        let event = AuditEvent {
            series: None,
            change: None,
            detail: None,
            override_reason: None,
            id: format!("{revision}:{}", u32::MAX),
            timestamp: time,
            action: "namespace.delete".to_owned(),
            actor: empty(),
            namespace: empty(),
            key: Some(empty()),
            old_value: Some(empty()),
            new_value: Some(empty()),
            old_digest: digest.clone(),
            new_digest: digest,
            revision,
            request_id: empty(),
            previous_hash: "f".repeat(64),
            hash: "f".repeat(64),
        };
        assert!(bytes(serde_json::to_string(&event)) < AUDIT_EVENT_JSON_BYTES);
    }
}
