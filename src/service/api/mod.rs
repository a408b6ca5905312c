//! Everything between a protocol and Raft.
//!
//! | folder | content |
//! |---|---|
//! | `service` | what protocols call: a [`Submission`] for each write, and a `Reader` for all reads |
//! | `rollouts` | the reports of running applications, the entries that each one gets, and the stages of rollouts |
//! | `groups` | finds the Raft group of a request, on this node or on another one, and combines several |
//! | `replica` | the API actor of one group on this node, and the reads of its state |

mod groups;
mod replica;
mod rollouts;
mod service;
#[cfg(any(test, feature = "testing"))]
pub mod testing;

pub use confman_consensus::peer::PeerError;
pub use confman_consensus::raft::{
    Age, ChangeError, ChangeRequest, Changed, MemberChange, ProposeError, RaftRole, RaftStatus, ReadIndexError,
    Staleness, Standing, Steps,
};
pub use confman_storage::audit::{AuditRecord, Recipient, Verification};
pub use confman_storage::keys::{
    ApiKeys, Detail, Difference, Excerpt, ExcerptKeys, Match, NamedGrant, People, Scope, Selection, TREE_BYTES_MAX,
};
pub use confman_storage::watch::{Filter, Watcher};
pub use groups::audit_search::EventFilter;
pub use groups::disclosure::{Audience, Disclosure, Hidden};
pub use groups::locator::Locator;
pub use groups::read::{EntryPage, EntryQuery};
pub use groups::references::{BrokenReference, Resolved};
pub use groups::resources::{Found, ResourcePage, ResourceQuery};
pub use groups::state::{OpenState, Readied, SentState};
pub use groups::tree::Tree;
pub use groups::wanted::Wanted;
pub use groups::watcher::GroupWatcher;
pub use replica::actor::{ApiHandle, Identity};
pub use replica::backend::{Backend, Consensus, OpenBackup, OpenedBackup, Peers, State};
pub use replica::backup::{Backup, OpenBackupAt};
pub use replica::cluster::group_view::GroupView;
pub use replica::cluster::handicaps::report_handicaps;
pub use replica::cluster::timers::{OVERDUE_AFTER, Obstacle};
pub use replica::cluster::upgrade::{Formats, Reads, Upgrade, Waits, outdated_advice, raise_level};
pub use replica::cluster::{
    Alarm, AlarmKind, ClusterView, GroupReport, HistoryLimits, MemberView, NodeReport, Readiness, VoterReports,
};
pub use replica::read::fresh::Freshness;
pub use replica::read::list::{ListAnswer, ListRequest, UnreadEntries};
pub use replica::read::past::{DiffAnswer, HistoryAnswer, Moment};
pub use replica::read::{AuditAnswer, PageRequest, ReadAnswer, ReadError};
pub use replica::vault::{Keys, Vault};
pub use replica::write::{LeaderRequest, OnFollower, WriteError};
pub use rollouts::{
    Course, Details, End, Followed, History, InstanceKey, InstancePage, Leader, News, Poll, Polled, Rejected, Report,
    Requests, Running, Unreadable,
};
pub use service::caller::{Caller, Credentials, Ended, Proof};
pub use service::feed::{Feed, Message};
pub(crate) use service::hook_credentials::OpenHook;
pub use service::hooks::Hooks;
pub use service::journal::Journal;
pub use service::reader::{Client, Disclosed, ReadOptions, Reader, Refusal, ResourceFilter};
pub use service::recent::{RecentFilter, RecentPage};
pub use service::repairs::EarlierValue;
pub use service::secrets::KeyStatus;
pub use service::services::Services;
pub use service::submit::{Intent, Submission, SubmitError};
pub use service::warnings::{WriteSummary, plain_over_secret};
