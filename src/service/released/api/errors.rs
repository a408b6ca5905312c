//! The released errors of reads. They have no variants for an erased value and for a lost key.

use serde::{Deserialize, Serialize};

use crate::api::{self as latest, ReadIndexError};
use crate::audit::AuditError;
use crate::base::{GroupId, LogId, WallTime};
use crate::host::StoreError;
use crate::model::Namespace;
use crate::released::convert::{Convert, twin_enums};
use crate::released::encoding::errors::{erased_text, parse_erased};
use crate::watch::Ended;

/// The reason why a read failed. It is sent between nodes, so the order of variants is fixed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum ReadError {
    /// The node has not caught up since it started. Its state may be older than the state that it served before.
    #[error("the node has not caught up since it started")]
    NotCaughtUp { leader_known: bool },
    /// The node was removed from the cluster, or runs on a copied data directory. Its data is stale.
    #[error("the node is not a member of the cluster")]
    NotAMember,
    /// The node's state is damaged.
    #[error("the state is damaged: {0}")]
    Damaged(String),
    /// The cursor belongs to another query or another cluster.
    #[error("the cursor is not of this query")]
    InvalidCursor,
    /// There is another page, but the cluster does not have the key for cursors yet.
    #[error("the cluster has no secret for cursors yet")]
    NoCursorKey,
    /// The revision of the previous page is no longer kept.
    #[error("what the cursor is of is no longer kept")]
    CursorExpired { current: LogId },
    /// The node did not apply the required revision in time.
    #[error("the node has not applied {0}")]
    VersionNotReached(LogId),
    /// The revision is not in the history of this cluster.
    #[error("{0} is not in the history of this cluster")]
    UnknownVersion(LogId),
    /// The requested state is older than `oldest`, and no longer kept.
    #[error("history before {oldest} is no longer kept")]
    Compacted { oldest: LogId, current: LogId },
    /// No quorum confirmed a linearizable read in time.
    #[error("there is no leader with a quorum")]
    NoLeader,
    /// Log time did not pass the requested time before the deadline.
    #[error("log time is {log_time}, and has not passed the time that was asked for")]
    BehindTime { log_time: WallTime },
    /// Too many reads are waiting, or this one exceeded the read timeout.
    #[error("too many reads are waiting")]
    Overloaded,
    /// The node is about to stop.
    #[error("the node is stopping")]
    Stopping,
    /// The node has too little free disk space for the read.
    #[error("{free_bytes} bytes of disk are free, too few for this")]
    StorageFull { free_bytes: u64 },
    /// The store is being reopened. Reads from memory still work.
    #[error("the store is being reopened")]
    StoreClosed,
    /// The store failed.
    #[error("{0}")]
    Failed(String),
    /// The revision is of another group than the namespace.
    #[error("{revision} is not a revision of group {group}")]
    OtherGroup { revision: LogId, group: GroupId },
    /// No replica of the group responds.
    #[error("group {0} does not respond")]
    GroupUnavailable(GroupId),
    /// The read needs another node, which may have an older version.
    #[error("the upgrade of the cluster is not finished")]
    UpgradeInProgress,
}

twin_enums!(ReadError {
    NotCaughtUp { leader_known },
    NotAMember,
    Damaged(text),
    InvalidCursor,
    NoCursorKey,
    CursorExpired { current },
    VersionNotReached(revision),
    UnknownVersion(revision),
    Compacted { oldest, current },
    NoLeader,
    BehindTime { log_time },
    Overloaded,
    Stopping,
    StorageFull { free_bytes },
    StoreClosed,
    Failed(text),
    OtherGroup { revision, group },
    GroupUnavailable(group),
    UpgradeInProgress,
} to_latest {
    ReadError::Failed(ref text) if let Some(erased) = parse_erased(text) => erased,
} to_released {
    latest::ReadError::Erased { namespace, key, revision } => ReadError::Failed(erased_text(&namespace, &key, revision)),
});

impl From<StoreError> for ReadError {
    fn from(error: StoreError) -> ReadError {
        latest::ReadError::from(error).convert()
    }
}

impl From<AuditError> for ReadError {
    fn from(error: AuditError) -> ReadError {
        latest::ReadError::from(error).convert()
    }
}

impl From<ReadIndexError> for ReadError {
    fn from(error: ReadIndexError) -> ReadError {
        latest::ReadError::from(error).convert()
    }
}

impl From<Ended> for ReadError {
    fn from(error: Ended) -> ReadError {
        latest::ReadError::from(error).convert()
    }
}

/// Why a reader does not get a secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Hidden {
    /// It lacks the right on this namespace.
    Forbidden(Namespace),
    /// The node lacks the master key with this id.
    Locked(String),
    Failed(ReadError),
}

/// In [`Hidden::Locked`], this id stands for a master key that was given up.
const LOST: &str = "lost";

twin_enums!(Hidden { Forbidden(namespace), Locked(master_key), Failed(error: convert) } to_latest {
    Hidden::Locked(master_key) if master_key == LOST => latest::Hidden::Lost,
} to_released {
    latest::Hidden::Lost => Hidden::Locked(LOST.to_owned()),
});

impl Hidden {
    /// `None` for a secret that a list leaves out.
    pub fn withheld<T>(shown: Result<T, Hidden>) -> Result<Option<T>, ReadError> {
        latest::Hidden::withheld(shown.map_err(Convert::convert)).map_err(Convert::convert)
    }
}
