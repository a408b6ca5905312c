//! Confman: a distributed configuration service.
//!
//! - To talk to a cluster, use [`client`]. [`wire`] has its requests and responses, and [`real`] its network.
//! - To embed a node, use [`node`]. It needs a [`config`] and a [`host`], like that of [`real`].
//! - [`base`] has the IDs, times and limits of both.
//!
//! Hidden items are the inside of a node, or old forms that earlier releases have exported. `ARCHITECTURE.md` lists the
//! layers, and its section "How a type grows" says what a release promises.
//!
//! A program that only needs the client enables the feature `client` alone, and builds a fraction of the dependencies.
//! The feature `node` alone includes neither [`real`] nor the commands: a program that embeds a node provides its own host.

// This file lists each released path by its name. The crates beside it export more, and promise nothing.

/// IDs, limits, times and text: the types that all other modules share.
pub mod base {
    pub use confman_core::base::{
        GroupId, HeardTime, JsonObject, JsonValue, Level, LogId, LogIndex, Monotonic, NodeId, NotText, PackedRows,
        ParseLogIdError, RequestId, Revision, RowRef, SessionToken, SteadyTime, StorageId, Term, TraceContext,
        VersionVector, WallTime, encode_versioned, json_bytes, sha256, text, with_short_quotes, write_joined,
        write_quoted,
    };

    /// The limits of the API and of the protocol between nodes.
    pub mod limits {
        pub use confman_core::base::limits::{
            APPEND_BYTES, AUDIT_EVENT_JSON_BYTES, BATCH_BYTES, BATCH_ENTRIES, BODY_BYTES_MAX, BUSY_APPENDS,
            CHANGES_PASSED, COMPUTE_HERE_BYTES, DESCRIPTION_BYTES_MAX, ENTRY_JSON_BYTES, FILE_BYTES_MAX,
            FRAME_BYTES_MAX, GROUPS_MAX, HELLO_BYTES_MAX, INSTALL_BATCH_BYTES, LARGE_WRITE_BYTES, LARGE_WRITES_BYTES,
            LIMITS, LINK_CALLS, LINK_REQUESTS, LOG_BATCH_BYTES, Limit, MEMORY_BLOCK_BYTES, MEMORY_ROWS,
            MEMORY_VALUE_BYTES, NAMESPACE_JSON_BYTES, OWNER_BYTES_MAX, PAGE_BYTES_MAX, PAGE_ITEMS_BYTES,
            PAGE_ITEMS_DEFAULT, PAGE_ITEMS_MAX, RECENT_ENTRIES_BYTES, RESPONSE_PART_BYTES, ROUTED_PREFIXES_MAX,
            ROWS_PASSED, SEND_BYTES, SNAPSHOT_CHUNK_BYTES, SNAPSHOT_CHUNK_BYTES_MAX, SNAPSHOT_ENTRIES,
            TRIMMED_BYTES_MAX, TRIMMED_CHANGES, TXN_OPS_MAX, VALUE_BYTES_MAX, WATCH_BYTES, WATCH_LINGER_MS,
            WATCH_REVISIONS, replace,
        };
    }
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

    pub use confman_client::client::{
        ChangeAction, Client, ClientConfig, Consistency, Deleted, Error, InvalidAddress, Live, LiveBuilder, LiveError,
        LiveUpdates, Page, Pages, RecentRequest, Refusal, Resource, RolledBack, Staleness, Watch, Written,
    };
    #[doc(hidden)]
    pub use confman_client::released::ChangeStep;
}

/// The configuration of a node, from defaults, a file, the environment and options.
#[cfg(feature = "node")]
pub mod config {
    pub use confman_core::config::{
        ApiKey, ClaimGrant, ConfigError, Effective, FollowerWrites, Grant, GrantRole, HistoryConfig, HookTargets,
        HttpConfig, Interfaces, LOG_DEFAULT, Loaded, MemberConfig, MonitoringConfig, Namespace, NodeConfig, OidcConfig,
        Origin, PeerConfig, RaftConfig, RequestConfig, Role, RolloutWaits, SETTINGS, Secret, Setting, SignInConfig,
        Sources, StorageConfig, TlsConfig, TracesConfig, Unencrypted, UpgradeConfig, certificate_digest,
        format_duration, is_base_url, is_peer_address, is_safe_url, load, parse, parse_bytes, parse_duration,
        reference,
    };
}

/// Everything outside the process, as traits: clock, tasks, randomness, files, stores, peers.
pub mod host {
    pub use confman_core::host::{
        AnyVisitor, Batch, BoxFuture, CacheFile, CertificateExpiry, CertificateNames, ClientHost, Clock, Connection,
        Direction, Entropy, File, Files, Host, InstanceName, KeyRange, Lifeline, Link, LinkReceiver, LinkSender,
        PartBytes, PeerNet, Receivers, Rng, Row, SendError, Span, SpanKind, Spawn, Store, StoreError, StoreView,
        Stores, TaskHandle, Traces, Transport, Visitor, Work, Workers, until,
    };

    /// The tests that each host must pass.
    pub mod contract {
        pub use confman_core::host::contract::{files, links, stores};
    }
}

/// Starts a node from a host and a configuration.
#[cfg(feature = "node")]
pub mod node {
    #[doc(hidden)]
    pub use confman_server::node::ReplicaRecord;
    pub use confman_server::node::{
        ApplyError, Entrance, IdentityError, InvalidKeyFile, LogError, MasterKey, MasterKeys, Metrics, Node, Report,
        RestoreError, StartError, Startup,
    };

    #[doc(hidden)]
    pub mod identity {
        pub use confman_server::node::identity::{IdentityContent, IdentityError, look};
    }

    #[doc(hidden)]
    pub mod restore {
        pub use confman_server::node::restore::{BEFORE_RENAME, RestoreError, STAGED, stage};
    }

    #[doc(hidden)]
    pub mod salvage {
        pub use confman_server::node::salvage::{Entries, SalvageError, Salvaged, salvage};
    }
}

/// The host on a real machine: tokio, the files and clocks of the operating system, fjall and TCP.
#[cfg(feature = "client")]
pub mod real {
    #[cfg(feature = "node")]
    pub use confman_real::real::{
        CheckedStore, FATAL_EXIT_CODE, Finding, OpenError, PeerTls, Port, PortTls, ProcessLifeline, RealHost, Runtime,
        StoreDamage, TemporaryFolder, check_store, check_system_authorities, connections_within_file_limit,
        copy_folder, export_traces, files_of, hook_receivers, listen, offline_host, read_only_data_dir,
        read_only_folder, register_expiry_metrics, register_process_metrics, serve_http, transport_by_proxy,
        watch_runtime,
    };
    #[cfg(feature = "tls")]
    pub use confman_real::real::{
        ClientTls, TlsError, TlsOptions, UNKNOWN_AUTHORITY, begin_response, client_host_with_tls,
    };
    pub use confman_real::real::{HttpTransport, Readers, cache_file, client_host, replace_file};
}

/// The JSON of the REST API. Requests refuse unknown members; responses may gain members in a later release.
pub mod wire {
    #[doc(hidden)]
    pub use confman_core::released::wire::{
        ChangeDetails, ChangeDiff, ChangeExtras, ChangeRequest, DiffExtras, DraftExtras, DraftRequest, EntryView,
        Extended, HistoryExtras, HistoryItem, HistoryList, Hook, HookExtras, Policy, PolicyCheck, PolicyExtras,
        SetHookRequest, SetPolicyRequest, Warnings,
    };
    #[doc(hidden)]
    pub use confman_core::wire::check_names;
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
        SplitTransaction, TYPE_BASE, TransferRequest, TxnAnswer, TxnOp, TxnOutcome, TxnRequest, TxnResult, Unsayable,
        ValueType, Variables, Violation, Warning, WatchAction, WatchEvent, WatchMessage, WatchPage, WatchTicket,
        from_json, parseable_yaml, yaml_documents,
    };

    /// Entries, policies, change requests and hooks with all their members.
    ///
    /// These types can get more fields. To make a request, start with its `Default`, and assign the fields.
    pub mod latest {
        pub use confman_core::wire::{
            ChangeDiff, ChangeRequest, DraftRequest, FullEntry as Entry, FullNewValue as NewValue, HistoryItem,
            HistoryList, Hook, Policy, PolicyCheck, SetHookRequest, SetPolicyRequest,
        };
    }
}

#[cfg(feature = "node")]
#[doc(hidden)]
pub mod api {
    pub use confman_consensus::released::raft::ChangeError;
    pub use confman_service::api::{
        Age, Alarm, AlarmKind, Audience, AuditAnswer, AuditRecord, Backup, ChangeRequest, Changed, ClusterView, Detail,
        EntryQuery, Filter, Formats, Freshness, GroupReport, GroupView, HistoryLimits, Identity, KeyStatus, Keys,
        LeaderRequest, ListRequest, Match, MemberChange, MemberView, Message, Moment, NodeReport, OnFollower,
        OpenedBackup, PageRequest, PeerError, Peers, ProposeError, RaftRole, RaftStatus, ReadAnswer, ReadIndexError,
        Readied, Readiness, Reads, ResourceQuery, Scope, Selection, SentState, Staleness, Standing, State, Steps,
        Submission, TREE_BYTES_MAX, UnreadEntries, Upgrade, Vault, Verification, VoterReports, Waits, Wanted,
    };
    pub use confman_service::released::api::{
        ApiHandle, Backend, Consensus, DiffAnswer, Disclosure, EntryPage, Feed, Found, GroupWatcher, Groups, Hidden,
        HistoryAnswer, ListAnswer, NamespacesAnswer, OpenBackup, OpenBackupAt, OpenState, Pending, ReadError,
        ResourcePage, SubmitError, Tree, WriteError,
    };
    pub use confman_storage::released::keys::Difference;
    pub use confman_storage::released::watch::Watcher;
}

#[cfg(feature = "node")]
#[doc(hidden)]
pub mod apply {
    pub use confman_storage::apply::{
        ApplyError, ApplyHandle, ApplySettings, ApplyStatus, DiskSpace, ForkBase, RowSource, SnapshotMetaParts,
        SnapshotView, Stopped, current_store, remove_stores, row_hash,
    };
    pub use confman_storage::released::apply::{ApplyEntry, ApplyPayload, Fork, model_view};
}

#[cfg(feature = "node")]
#[doc(hidden)]
pub mod audit {
    pub use confman_storage::audit::{
        AuditError, AuditHandle, AuditPage, AuditRecord, AuditStatus, Break, Verification, with_values,
    };

    pub mod chain {
        pub use confman_storage::audit::chain::{Broken, Verified, verify};
    }
}

#[cfg(feature = "program")]
#[doc(hidden)]
pub mod cli {
    use crate::node::Node;
    use crate::real::Runtime;

    /// Runs the command line, and returns its exit code. `commit` is the commit that the program was built from.
    pub fn main(commit: Option<&str>) -> std::process::ExitCode {
        confman_cli::cli::main(commit, |host, config, startup| {
            Box::pin(async move { Node::start_with::<Runtime>(host, config, &startup).await })
        })
    }
}

#[cfg(feature = "node")]
#[doc(hidden)]
pub mod hooks {
    pub use confman_service::hooks::{OFF, secret_text};
    pub use confman_service::released::hooks::send;
}

#[cfg(feature = "node")]
#[doc(hidden)]
pub mod http {
    pub use confman_server::http::{Entrance, HttpState, KeyRing, Options, Progress, RestApi, router};
}

#[cfg(feature = "node")]
#[doc(hidden)]
pub mod inspect {
    pub use confman_server::inspect::{
        Damage, DirectoryReport, IdentityReport, LogReport, MemberReport, MembershipReport, Note, Report,
        SegmentReport, SnapshotReport, StateCheck, StateReport, StoreFiles, StoreReport, TermReport, VoteReport,
        check_snapshot, directory, file,
    };
}

#[cfg(feature = "node")]
#[doc(hidden)]
pub mod keys {
    pub use confman_storage::keys::{
        ApiKeys, CurrentRows, Detail, Lineage, Match, MatchPage, MissedChanges, NamespacePage, RowError, Scope,
        Selection, Space, StateView, Steps, Superseded, TREE_BYTES_MAX, Views, everything, namespace_bytes, space_of,
    };
    pub use confman_storage::released::keys::{
        Branch, Changed, ChangedPage, DiffPage, Difference, HistoryPage, KeyChange, ListPage,
    };

    pub mod api_keys {
        pub use confman_storage::keys::api_keys::{ApiKeys, decode, decode_key, encode, key};
    }

    pub mod audit {
        pub use confman_storage::keys::audit::{
            Position, decode, decode_key, decode_namespace_key, encode, key, namespace_key, namespace_range_before,
            namespace_value, position, range_after, range_before,
        };
    }

    pub mod changes {
        pub use confman_storage::keys::changes::{decode, decode_key, decode_whole, encode, key, range, range_after};
    }

    pub mod config {
        pub use confman_storage::keys::config::{
            decode_key, decode_key_in, key, range, ranges_with_below, value_bytes,
        };
        pub use confman_storage::released::keys::config::{decode, encode};
    }

    pub mod dedup {
        pub use confman_storage::keys::dedup::{decode_key, decode_place, encode_place, key, place_key, places_from};
        pub use confman_storage::released::keys::dedup::{decode, encode};
    }

    pub mod history {
        pub use confman_storage::keys::history::{decode_key, key, range};
        pub use confman_storage::released::keys::history::decode;
    }

    pub mod lists {
        pub use confman_storage::keys::lists::{decode, decode_key, encode, key};
    }

    pub mod meta {
        pub use confman_storage::keys::meta::{
            Summary, Trimmed, check_format, decode_membership, decode_summary, encode_membership, encode_summary,
            format_key, format_row, membership_key, summary_key,
        };
    }

    pub mod namespace_changes {
        pub use confman_storage::keys::namespace_changes::{decode, decode_key, encode, key, range};
    }

    pub mod namespace_history {
        pub use confman_storage::keys::namespace_history::{decode, decode_key, key, range};
    }

    pub mod namespaces {
        pub use confman_storage::keys::namespaces::{decode, decode_key, encode, key, range};
    }

    pub mod quotas {
        pub use confman_storage::keys::quotas::{decode, decode_key, encode, key};
    }

    pub mod resources {
        pub use confman_storage::keys::resources::{decode, decode_key, encode, key, range, range_named};
    }

    pub mod split {
        pub use confman_storage::keys::split::{MOVED, SHARED, SplitPreview, after_namespace, inherited, namespace_of};
    }

    pub mod terms {
        pub use confman_storage::keys::terms::{decode, decode_key, encode, key, range_upto};
    }
}

#[cfg(feature = "node")]
#[doc(hidden)]
pub mod log {
    pub use confman_storage::log::{
        LOG_DIR, LogEntry, LogError, Replication, SnapshotCopy, SnapshotFile, SnapshotMeta, SnapshotReceiver,
        SnapshotRows, SnapshotStream, Snapshots, Step, Steps, Timeline, Wal, WalSettings,
    };

    pub mod snapshot {
        pub use confman_storage::log::snapshot::{
            SNAPSHOT_DIR, SnapshotCopy, SnapshotFile, SnapshotMeta, SnapshotReceiver, SnapshotRows, SnapshotStream,
            Snapshots, read, read_backup,
        };
    }

    pub mod survey {
        pub use confman_storage::log::survey::{LogContent, SegmentContent, read, read_segment};
    }
}

#[cfg(feature = "node")]
#[doc(hidden)]
pub mod metrics {
    pub use confman_core::metrics::{CONTENT_TYPE, Durations, Metrics, Report};
}

#[doc(hidden)]
pub mod model {
    pub use confman_core::model::{
        Action, ApiKeyName, ApiKeyState, Attempt, AuditEvent, Birth, CHAIN_START, CHANGE_BYTES_MAX, ChainHash,
        ChangeState, Checked, Clearance, Comment, Compare, Condition, ContentFilter, Counted, Credential, CursorKey,
        Digest, EventFilter, EventId, FailedCompare, Fingerprint, GRANTS_MAX, Grant, Grants, GroupMembers, GroupOp,
        GroupState, HookFormat, HookProgress, HookSecret, HookUrl, IdempotencyKey, Inheritance, InvalidGrants,
        InvalidIdempotencyKey, InvalidLabels, InvalidName, InvalidTxn, KEPT_FOR, Key, Keyring, LABELS_MAX, LEVELS_MAX,
        LabelFilter, Labels, Limits, Missing, Namespace, NamespaceRecord, NamespaceState, NewApiKey, Notes, Once,
        OpResult, PARENTS_MAX, ParseEventIdError, Phase, QuotaState, Reach, ReceiptPlace, Record, Registry, Resource,
        ResourceId, ResourceKind, ResourceOp, Revisions, Role, Routes, Scope, SealedValues, SecretHash, Settings,
        Slots, Split, Take, Timer, Tombstone, Usage, ValueType, Violation, key_matches, lineage, slot_of,
    };
    pub use confman_core::released::model::{
        Applied, Change, ChangeRequest, ChangeView, ClosedChange, Command, Content, Denial, Draft, Effects, Entry,
        HeirPolicies, Hook, KeyState, Kind, Moved, NewValues, Op, OpenChange, Outcome, Policies, Policy, Receipt,
        Review, SchemaPolicies, Step, StoredOutcome, Txn, TxnOp, View, Write, apply, apply_unchanged, lineage_in,
        obstacle_to_split,
    };
}

#[cfg(feature = "node")]
#[doc(hidden)]
pub mod oidc {
    pub use confman_service::oidc::{IdentityProvider, Session, TokenError, is_token};
}

#[cfg(feature = "node")]
#[doc(hidden)]
pub mod peer {
    pub use confman_consensus::peer::{
        Acceptor, Addresses, BODY_BYTES_MAX, Caller, Claims, Credentials, FRAME_FORMAT, Frame, FrameError, FrameKind,
        FrameRole, Identity, Initiator, Lane, Nonce, PeerClaim, PeerError, PeerGuard, PeerHandle, PeerRefusal,
        PeerService, PeerTarget, Refusal, RefusalCode, Remote, RepeatWindow, Step, VERSIONS, Versions,
    };
}

#[cfg(feature = "node")]
#[doc(hidden)]
pub mod raft {
    pub use confman_consensus::raft::{
        Age, ChangeRequest, Changed, GroupStorage, Member, MemberChange, MembershipContent, ProbeError, ProbeResponse,
        ProposeError, RaftHandle, RaftRole, RaftServer, RaftSettings, RaftStatus, ReadIndexError, Replication,
        Staleness, Standing, Steps, Vote, VoteContent, answer_probe, apply_log, derive_replica, log_id_of,
        membership_of_one, probe, probe_at, read_membership, read_vote, start, vote_for_itself,
    };
    pub use confman_consensus::released::raft::{ChangeError, Types};
}

#[cfg(feature = "node")]
#[doc(hidden)]
pub mod schema {
    pub use confman_plans::schema::{Budget, Schemas};
}

#[cfg(feature = "node")]
#[doc(hidden)]
pub mod secrets {
    pub use confman_service::secrets::{DataKeys, InvalidKeyFile, MasterKey, MasterKeys, SECRET_BYTES_MAX, Unopened};
}

#[cfg(feature = "node")]
#[doc(hidden)]
pub mod watch {
    pub use confman_storage::released::watch::{EncodeEvent, Event, Hub, Revision, Since, Source, Step, Watcher};
    pub use confman_storage::watch::{Ended, Filter};
}
