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
pub use groups::{
    EntryPage, EntryQuery, Found, GroupView, GroupWatcher, Groups, KeyStatus, OpenState, Readied, ResourcePage,
    ResourceQuery, SentState, Tree, Wanted,
};
pub use replica::actor::{ApiHandle, Identity};
pub use replica::backend::{Backend, Consensus, OpenBackup, OpenedBackup, Peers, State};
pub use replica::backup::{Backup, OpenBackupAt};
pub(crate) use replica::cluster::health::TimerTrouble;
pub use replica::cluster::upgrade::{Formats, Reads, Upgrade, Waits};
pub use replica::cluster::{
    Alarm, AlarmKind, ClusterView, GroupReport, HistoryLimits, MemberView, NodeReport, Readiness, VoterReports,
};
pub use replica::read::fresh::Freshness;
pub use replica::read::list::{ListAnswer, ListRequest, UnreadEntries};
pub use replica::read::past::{DiffAnswer, HistoryAnswer, Moment};
pub use replica::read::{AuditAnswer, NamespacesAnswer, PageRequest, ReadAnswer, ReadError};
pub use replica::vault::{Keys, Vault};
pub use replica::write::{LeaderRequest, OnFollower, WriteError};
pub(crate) use rollouts::{
    End, Followed, InstanceKey, InstancePage, Leader, News, Poll, Polled, Rejected, Report, Rollouts, Running,
    Unreadable,
};
pub(crate) use service::caller::{Caller, Credentials, Ended, Proof};
pub use service::disclosure::{Audience, Disclosure, Hidden};
pub use service::feed::{Feed, Message};
pub(crate) use service::hook_credentials::OpenHook;
pub use service::hooks::Pending;
pub(crate) use service::reader::{Client, Disclosed, ReadOptions, Reader, Refusal, ResourceFilter};
pub(crate) use service::references::{BrokenReference, Resolved};
pub use service::submit::{Submission, SubmitError};
pub(crate) use service::warnings::{Written, plain_over_secret};

pub use crate::audit::{AuditRecord, Verification};
pub use crate::keys::{Detail, Difference, Match, Scope, Selection, TREE_BYTES_MAX};
pub use crate::peer::PeerError;
pub use crate::raft::{
    Age, ChangeError, ChangeRequest, Changed, MemberChange, ProposeError, RaftRole, RaftStatus, ReadIndexError,
    Staleness, Standing, Steps,
};
pub use crate::watch::{Filter, Watcher};
