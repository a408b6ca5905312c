use confman_core::base::LogId;
use confman_core::host::StoreError;

use crate::keys::RowError;

/// An error of the Apply actor.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ApplyError {
    /// The node is stopping.
    #[error("the node is stopping")]
    Stopped,
    /// The store has failed, and the node must stop.
    #[error("{0}")]
    Store(#[from] StoreError),
    /// A row cannot be read, and the node must stop. The store has been set aside.
    #[error(
        "{0}. Start the node again: it rebuilds its state from snapshot and log. If the error returns, replace the \
         disk and the node"
    )]
    Unreadable(StoreError),
    /// The store accepts no more commits, probably because its disk was full. Nothing of the batch was applied. See
    /// [`ApplyHandle::reopen`](super::ApplyHandle::reopen).
    #[error("{0}")]
    NotCommitted(StoreError),
    /// The store is being reopened and cannot be read for a moment.
    #[error("the store is being reopened")]
    Reopening,
    /// A newer version wrote this data directory.
    #[error("store {store}: {row}")]
    NewerFormat { store: String, row: RowError },
    /// The file with the name of the current store cannot be read or written.
    #[error("file {path}: {what}")]
    File { path: String, what: String },
    /// No entry or no membership has been applied, so there is no state for a snapshot.
    #[error("nothing has been applied yet")]
    Empty,
    /// The snapshot is older than the state and was not installed.
    #[error("the snapshot at {last} is older than the state at {applied}")]
    OlderSnapshot { last: LogId, applied: LogId },
    /// The snapshot is invalid. Nothing was changed.
    #[error("the snapshot at {last} was not installed: {what}")]
    BadSnapshot { last: LogId, what: String },
}

impl From<Stopped> for ApplyError {
    fn from(_: Stopped) -> ApplyError {
        ApplyError::Stopped
    }
}

/// The actor has ended because the node is stopping.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the node is stopping")]
pub struct Stopped;
