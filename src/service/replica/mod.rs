//! The API actor of one replica. It admits writes, enforces their deadlines and routes them to the leader.
//!
//! **Writes** pass through the actor. It holds a bounded number of them, and refuses any more at once with
//! [`Overloaded`](write::WriteError::Overloaded). Each write is a future in its task (`write`). It finds the leader
//! and proposes there: on the leader itself (after `prepare`), by forwarding to another node, or by redirecting the
//! client. The response is sent only after this node has applied the committed entry. Every error says whether the write
//! was executed, except [`OutcomeUnknown`](write::WriteError::OutcomeUnknown).
//!
//! **Eventual reads** do not involve the actor. The handle reads the newest applied view, once the node has recovered.
//!
//! `backend` defines the layers below.

pub(crate) mod actor;
mod api_keys;
pub(crate) mod backend;
pub(crate) mod backup;
mod codec;
mod events;
mod makers;
mod people;
#[cfg(test)]
mod pinned;
pub(crate) mod prepare;
pub(crate) mod read;
pub(crate) mod readiness;
pub(crate) mod rolling;
pub(crate) mod unconfirmed;
pub(crate) mod vault;
pub(crate) mod write;

// The methods of a replica take or return these, and protocols do not import the layers below.
pub use confman_consensus::peer::PeerError;
pub use confman_consensus::raft::{
    Age, ChangeError, Changed, MemberChange, MembershipRequest, ProposeError, RaftRole, RaftStatus, ReadIndexError,
    Staleness, Standing,
};
pub use confman_storage::audit::{Recipient, Verification};
pub use confman_storage::keys::{
    ApiKeys, Detail, Difference, Excerpt, ExcerptKeys, Match, NamedGrant, People, Scope, Selection, TREE_BYTES_MAX,
};
pub use confman_storage::watch::Filter;

pub use self::actor::{ApiHandle, Identity};
pub use self::backend::{Backend, Consensus, OpenBackup, OpenedBackup, Peers, State};
pub use self::backup::{Backup, OpenBackupAt};
pub use self::read::fresh::Freshness;
pub use self::read::list::{ListAnswer, ListRequest, UnreadEntries};
pub use self::read::past::{DiffAnswer, HistoryAnswer, Moment};
pub use self::read::{AuditAnswer, PageRequest, ReadAnswer, ReadError};
pub use self::readiness::{GroupReport, Readiness};
pub use self::vault::{Keys, Vault};
pub use self::write::trace::TraceExport;
pub use self::write::{LeaderRequest, OnFollower, WriteError};
