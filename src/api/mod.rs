//! The API actor. It admits writes, enforces their deadlines and routes them to the leader. Reads use the newest view.
//!
//! **Writes** pass through the actor. It holds a bounded number of them, and refuses any more at once with
//! [`WriteError::Overloaded`]. Each write runs as its own task (`write`). The task finds the leader and proposes
//! there: on the leader itself, by forwarding to another node, or by redirecting the client. The response is sent only
//! after this node has applied the committed entry. Every error says whether the write was executed, except
//! [`WriteError::OutcomeUnknown`].
//!
//! **Eventual reads** do not involve the actor. The handle reads the newest applied view, once the node has recovered.
//!
//! Each replica of a Raft group has such an actor. `groups` finds the group for a request, and combines several.
//! A protocol needs only [`Groups`]: [`submit`](Groups::submit), [`entry`](Groups::entry),
//! [`entries`](Groups::entries), [`tree`](Groups::tree), [`namespaces`](Groups::namespaces) and
//! [`feed`](Groups::feed).
//!
//! `backend` defines the layers below. Their types are used directly, and re-exported here if users of this module
//! need them.

mod actor;
mod api_keys;
mod audit_event;
mod backend;
mod backup;
mod bulk;
mod clocks;
mod cluster;
mod cursor;
mod disclosure;
mod effective;
mod forward;
mod fresh;
mod groups;
mod health;
mod list;
mod log_time;
mod metrics;
mod past;
mod quotas;
mod read;
mod schemas;
mod sealing;
#[cfg(test)]
pub(crate) mod testing;
mod tickets;
mod trace;
mod upgrade;
mod vault;
mod watch;
mod write;

pub use actor::{ApiHandle, Identity};
pub use backend::{Backend, Consensus, OpenBackup, OpenedBackup, Peers, State};
pub use backup::{Backup, OpenBackupAt};
pub use cluster::{
    Alarm, AlarmKind, ClusterView, GroupReport, HistoryLimits, MemberView, NodeReport, Readiness, VoterReports,
};
pub use disclosure::{Audience, Disclosure, Hidden};
pub use fresh::Freshness;
pub use groups::{
    EntryPage, EntryQuery, Feed, Found, GroupView, GroupWatcher, Groups, KeyStatus, Message, OpenState, Pending,
    Readied, ResourcePage, ResourceQuery, SentState, Submission, SubmitError, Tree, Wanted,
};
pub use list::{ListAnswer, ListRequest, UnreadEntries};
pub use past::{DiffAnswer, HistoryAnswer, Moment};
pub use read::{AuditAnswer, NamespacesAnswer, PageRequest, ReadAnswer, ReadError};
pub use upgrade::{Formats, Reads, Upgrade, Waits};
pub use vault::{Keys, Vault};
pub use write::{LeaderRequest, OnFollower, WriteError};

pub use crate::audit::{AuditRecord, Verification};
pub use crate::keys::{Detail, Difference, Match, Scope, Selection, TREE_BYTES_MAX};
pub use crate::peer::PeerError;
pub use crate::raft::{
    Age, ChangeError, ChangeRequest, Changed, MemberChange, ProposeError, RaftRole, RaftStatus, ReadIndexError,
    Staleness, Standing, Steps,
};
pub use crate::watch::{Filter, Watcher};
