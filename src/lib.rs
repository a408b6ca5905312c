//! The Rust client of Confman, a distributed configuration service.
//!
//! Begin with [`client`]. [`wire`] has its requests and responses, and [`real`] its network.
//!
//! With `default-features = false, features = ["client"]`, a program builds neither the node nor the commands.

/// The IDs, times and texts that requests and responses contain.
pub mod base {
    pub use confman_core::base::{
        GroupId, JsonObject, JsonValue, LogId, LogIndex, Monotonic, NodeId, ParseLogIdError, SessionToken, Term,
        VersionVector, WallTime,
    };
}

pub mod client {
    //! The Rust client for the REST API.
    //!
    //! ```no_run
    //! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
    //! use confman::client::{Client, ClientConfig};
    //!
    //! let addresses = ["http://10.0.0.1:7400", "http://10.0.0.2:7400", "http://10.0.0.3:7400"];
    //! let config = ClientConfig::new(addresses)?.with_key("cm_...");
    //! let client = Client::new(config, confman::real::client_host()?);
    //! client.set("payments", "db.url", "postgres://a", Default::default()).await?;
    //! let entry = client.get("payments", "db.url").await?;
    //! # Ok(()) }
    //! ```
    //!
    //! # Retries
    //!
    //! Every operation has a deadline. Until then, the client asks one node after the other. After it has asked all of
    //! them, it pauses for 50 ms, and twice as long after each further round, up to 1 s. If a node has sent `Retry-After`,
    //! the pause is at least that long. A read does not wait for a node that is late: it also asks the next one.
    //!
    //! Every write has an idempotency key, which is the same for all attempts. Nodes execute the write once, and return the
    //! first result to all attempts. Therefore the client can repeat a write until a node reports its outcome. Cluster
    //! changes have no idempotency key: the client never repeats one that may have been executed.
    //!
    //! | outcome of an attempt | read | write | cluster change |
    //! |---|---|---|---|
    //! | no connection, or the request was not sent | retry | retry | retry |
    //! | 307 `not-leader` | follow `Location` | follow; ask the leader first from now on | like a write |
    //! | 429, or 503 with a Confman problem: not executed | retry | retry | retry |
    //! | 504, any other 5xx, broken connection, timeout | retry | retry; the write is **in doubt** | **no retry**: [`Error::OutcomeUnknown`] |
    //! | 507 | [`Error::Unavailable`] | [`Error::Unavailable`]: other nodes would refuse it, too | like a write |
    //! | other 4xx, 501 | [`Error::Refused`] | [`Error::Refused`] | [`Error::Refused`] |
    //!
    //! A write in doubt ends when a node reports an outcome that depends on the state: success, 404, 409, 412, or 422
    //! `idempotency-mismatch`. Other errors, like 403 or 507, say nothing about the earlier attempt: the client retries,
    //! and returns [`Error::OutcomeUnknown`] at the deadline.
    //!
    //! # Consistency
    //!
    //! A client is a session: each read is at least as new as all earlier responses, from any node
    //! ([`Consistency::Session`]). If a node lags behind, the client waits, and then asks the next node. After a restore
    //! from a backup, the state that a session has seen may be gone: its next read fails once, with [`Error::Refused`] and
    //! [`Slug::VersionUnknown`](crate::wire::Slug::VersionUnknown). The read after that starts a new session.
    //!
    //! A read prefers current nodes. If none responds, it returns the newest stale data, and [`Client::take_staleness`]
    //! says so.

    pub use confman_client::{
        ChangeAction, Client, ClientConfig, Consistency, Deleted, Error, InvalidAddress, Live, LiveBuilder, LiveError,
        LiveUpdates, Page, Pages, RecentRequest, Refusal, Resource, RolledBack, Staleness, Watch, Written,
    };
}

/// What the client needs from outside the process, as traits.
pub mod host {
    pub use confman_core::host::{
        BoxFuture, CacheFile, ClientHost, Clock, Connection, Entropy, InstanceName, Rng, SendError, Transport,
    };
}

/// The [`host`] on a real machine: tokio, TCP and files.
#[cfg(feature = "client")]
pub mod real {
    #[cfg(feature = "tls")]
    pub use confman_real::{TlsError, TlsOptions, client_host_with_tls};
    pub use confman_real::{cache_file, client_host};
}

/// The JSON of the REST API. Requests refuse unknown members; responses may gain members in a later release.
pub mod wire {
    pub use confman_core::wire::diagnosis::CallFailure;
    pub use confman_core::wire::{
        AbortRequest, AccessList, AddMemberRequest, AdvanceRequest, Alarm, AlarmKind, ApiKey, ApiKeyList, ApiKeySecret,
        AppliedValues, Approval, AuditBreak, AuditEvent, AuditList, AuditVerification, ChangeState, CheckValue,
        Cluster, ClusterGrant, ClusterGroup, ClusterNode, Comment, CommentRequest, Compare, CreateApiKeyRequest,
        DiffChange, DiffItem, DiffList, DigestRequest, EarlierAction, EditRequest, Edited, EditedEntry, Entry,
        EntryList, EntryName, Erasure, FailedCompare, FileFormat, FileWriter, Formats, Grant, GrantSource, Group,
        GroupChain, GroupList, Health, HookFormat, HookResponse, Identity, IdentityProvider, InheritedValue, Instance,
        InstanceList, InstanceReport, InstanceStatus, InstanceValues, InvalidValue, KeyLeftovers, Keyring, Labels,
        Leader, Me, Member, MemberChanged, MemberList, MissingApprovals, MoveRequest, Names, NamesRequest, Namespace,
        NamespaceAccess, NamespaceList, NamespaceSettings, NewApiKey, NewBackupKey, NewValue, NodeKeys, Outcomes,
        PROBLEM_CONTENT_TYPE, Pagination, Plan, PlanEdit, PlanEvents, PlanFile, PlanNote, PlanPromotion, PlanRequest,
        PlanRevert, PlanRollback, PlanStep, PlanValue, Problem, PromoteMemberRequest, Proposed, PublishRequest, Quota,
        QuotaList, Ready, RecentDiff, RecentList, RecentProblem, RecentRevision, RejectRequest, Rejection,
        ReplaceMemberRequest, ReportingInstances, ResourceList, Role, RollbackRequest, Rollout, RolloutProgress,
        RolloutStage, RotateApiKeyRequest, RotateHookRequest, SearchItem, SearchList, SetGrantRequest,
        SetNamespaceRequest, SetQuotaRequest, SetRequest, SignIn, SkipMessageRequest, Slug, SplitPreview, SplitRequest,
        SplitTransaction, TYPE_BASE, TransferRequest, TxnAnswer, TxnOp, TxnOutcome, TxnRequest, TxnResult,
        Unrepresentable, ValueType, Variables, Violation, Warning, WatchAction, WatchEvent, WatchMessage, WatchPage,
        WatchTicket, from_json, parseable_yaml, yaml_documents,
    };

    /// Entries, policies, change requests and hooks with all their members.
    ///
    /// These types can get more fields. To make a request, start with its `Default`, and assign the fields.
    pub mod latest {
        pub use confman_core::wire::{
            ChangeDiff, ChangeRequest, DraftRequest, FullEntry as Entry, HistoryItem, HistoryList, Hook, NewValue,
            Policy, PolicyCheck, SetHookRequest, SetPolicyRequest,
        };
    }
}
