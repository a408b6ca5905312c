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
#[cfg(test)]
pub(crate) mod testing;

pub(crate) use groups::audit_search::EventFilter;
pub use groups::disclosure::Audience;
pub(crate) use groups::locator::Locator;
pub use groups::read::EntryQuery;
pub(crate) use groups::references::{BrokenReference, Resolved};
pub use groups::resources::ResourceQuery;
pub(crate) use groups::resources::Resources;
pub use groups::state::{Readied, SentState};
pub use groups::wanted::Wanted;
pub use replica::actor::Identity;
pub use replica::backend::{OpenedBackup, Peers, State};
pub use replica::backup::Backup;
pub use replica::cluster::group_view::GroupView;
pub(crate) use replica::cluster::handover::hand_over_if_handicapped;
pub(crate) use replica::cluster::timers::{OVERDUE_AFTER, Obstacle};
pub use replica::cluster::upgrade::{Formats, Reads, Upgrade, Waits};
pub use replica::cluster::{
    Alarm, AlarmKind, ClusterView, GroupReport, HistoryLimits, MemberView, NodeReport, Readiness, VoterReports,
};
pub use replica::read::fresh::Freshness;
pub use replica::read::list::{ListRequest, UnreadEntries};
pub use replica::read::past::Moment;
pub use replica::read::{AuditAnswer, PageRequest, ReadAnswer};
pub use replica::vault::{Keys, Vault};
pub(crate) use replica::write::trace::Tracer;
pub use replica::write::{LeaderRequest, OnFollower};
pub(crate) use rollouts::{
    Details, End, Followed, History, InstanceKey, InstancePage, Leader, News, Poll, Polled, Rejected, Report, Requests,
    Running, Unreadable,
};
pub(crate) use service::caller::{Caller, Credentials, Ended, Proof};
pub use service::feed::Message;
pub(crate) use service::hook_credentials::OpenHook;
pub(crate) use service::hooks::Hooks;
#[doc(hidden)]
pub use service::journal::Journal;
pub(crate) use service::reader::{Client, Disclosed, ReadOptions, Reader, Refusal, ResourceFilter};
pub(crate) use service::recent::{RecentFilter, RecentPage};
pub use service::secrets::KeyStatus;
pub(crate) use service::services::Services;
pub use service::submit::Submission;
pub(crate) use service::warnings::{WriteSummary, Written, plain_over_secret};

pub use crate::audit::{AuditRecord, Verification};
pub use crate::keys::{Detail, Match, Scope, Selection, TREE_BYTES_MAX};
pub(crate) use crate::keys::{Excerpt, ExcerptKeys};
pub use crate::peer::PeerError;
pub use crate::raft::{
    Age, ChangeRequest, Changed, MemberChange, ProposeError, RaftRole, RaftStatus, ReadIndexError, Staleness, Standing,
    Steps,
};
pub use crate::released::api::{
    ApiHandle, Backend, Disclosure, Feed, GroupWatcher, Groups, Hidden, NamespacesAnswer, OpenBackup, OpenBackupAt,
    OpenState, Pending, ReadError,
};
pub use crate::watch::Filter;

pub use crate::released::api::{
    Consensus, DiffAnswer, EntryPage, Found, HistoryAnswer, ListAnswer, ResourcePage, SubmitError, Tree, WriteError,
};
pub use crate::released::keys::Difference;
pub use crate::released::raft::ChangeError;
pub use crate::released::watch::Watcher;

/// The current forms of the released types with the same names.
#[doc(hidden)]
pub mod latest {
    pub use super::groups::disclosure::{Disclosure, Hidden};
    pub use super::groups::read::EntryPage;
    pub use super::groups::resources::{Found, ResourcePage};
    pub use super::groups::state::OpenState;
    pub use super::groups::tree::Tree;
    pub use super::groups::watcher::GroupWatcher;
    pub use super::replica::actor::ApiHandle;
    pub use super::replica::backend::Consensus;
    pub use super::replica::backend::{Backend, OpenBackup};
    pub use super::replica::backup::OpenBackupAt;
    pub use super::replica::read::ReadError;
    pub use super::replica::read::list::ListAnswer;
    pub use super::replica::read::past::{DiffAnswer, HistoryAnswer};
    pub use super::replica::write::WriteError;
    pub use super::service::feed::Feed;
    pub use super::service::submit::SubmitError;
    pub use crate::keys::latest::Difference;
    pub use crate::raft::latest::ChangeError;
    pub use crate::watch::latest::Watcher;
}
