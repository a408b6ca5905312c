//! Reads from this node's newest view, without a message to the actor.

pub(crate) mod cursor;
pub(crate) mod effective;
pub(crate) mod fresh;
pub(crate) mod list;
pub(crate) mod past;
pub(crate) mod watch;

use std::sync::Arc;

use confman_consensus::raft::Standing;
use confman_core::base::{GroupId, LogId, WallTime};
use confman_core::host::{StoreError, Work};
use confman_core::model::{Entry, Grants, Key, Namespace, NamespaceState, QuotaState};
use confman_storage::audit::{AuditError, AuditRecord, Verification};
use confman_storage::keys::StateView;

use self::cursor::{Cursor, Position, Query};
use super::actor::ApiHandle;

/// The result of a read, and the last revision that this node had applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadAnswer<T> {
    pub applied: Option<LogId>,
    pub value: T,
}

/// The requested page of a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PageRequest<'a> {
    pub limit: usize,
    /// The cursor returned with the previous page.
    pub cursor: Option<&'a str>,
}

/// A page of audit events, newest first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditAnswer {
    pub records: Vec<AuditRecord>,
    /// Present if there are older events.
    pub next_cursor: Option<String>,
}

/// The reason why a read failed. It is sent between nodes: add a new variant before the one that serde skips.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, serde::Serialize, serde::Deserialize)]
#[serde(remote = "Self")]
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
    /// The format level of the group is too low for the read.
    #[error("the upgrade of the cluster is not finished")]
    UpgradeInProgress,
    /// The read needs the value that an entry got at a revision, and that value was erased.
    #[error("the value that {namespace}/-/{key} got at {revision} was erased")]
    #[serde(skip)]
    Erased { namespace: Namespace, key: Key, revision: LogId },
}

impl ReadError {
    pub(crate) fn erased(entry: &Entry, revision: LogId) -> ReadError {
        ReadError::Erased { namespace: entry.namespace.clone(), key: entry.key.clone(), revision }
    }
}

impl From<StoreError> for ReadError {
    fn from(error: StoreError) -> ReadError {
        if error.is_closed { ReadError::StoreClosed } else { ReadError::Failed(error.to_string()) }
    }
}

impl From<AuditError> for ReadError {
    fn from(error: AuditError) -> ReadError {
        match error {
            AuditError::Overloaded => ReadError::Overloaded,
            AuditError::Stopped => ReadError::Stopping,
            AuditError::State(error) => error.into(),
        }
    }
}

impl ApiHandle {
    /// One entry in this node's current state.
    pub async fn read(&self, namespace: &Namespace, key: &Key) -> Result<ReadAnswer<Option<Entry>>, ReadError> {
        let view = self.view()?;
        let namespace = namespace.clone();
        let key = key.clone();
        let value = self.look(&view, move |view| Ok(view.read_entry(&namespace, &key)?)).await?;
        Ok(ReadAnswer { applied: view.applied(), value })
    }

    /// One namespace in this node's current state.
    pub async fn namespace(&self, namespace: &Namespace) -> Result<ReadAnswer<Option<NamespaceState>>, ReadError> {
        let view = self.view()?;
        let namespace = namespace.clone();
        let value = self.look(&view, move |view| Ok(view.namespace(&namespace)?)).await?;
        Ok(ReadAnswer { applied: view.applied(), value })
    }

    /// The quota that was set for exactly this namespace.
    pub async fn quota(&self, prefix: &Namespace) -> Result<ReadAnswer<Option<QuotaState>>, ReadError> {
        let view = self.view()?;
        let prefix = prefix.clone();
        let value = self.look(&view, move |view| Ok(view.quota(&prefix)?)).await?;
        Ok(ReadAnswer { applied: view.applied(), value })
    }

    /// All quotas of namespaces that `grants` allow to read.
    pub async fn quotas(&self, grants: Arc<Grants>) -> Result<ReadAnswer<Vec<QuotaState>>, ReadError> {
        let view = self.view()?;
        let value = self.look(&view, move |view| Ok(view.quotas(&grants)?)).await?;
        Ok(ReadAnswer { applied: view.applied(), value })
    }

    /// A page of the audit events of one namespace, or of all namespaces that `grants` allow to read. Events never
    /// change, and new ones appear before the first page.
    pub async fn audit(
        &self,
        namespace: Option<Namespace>,
        grants: Arc<Grants>,
        page: PageRequest<'_>,
    ) -> Result<ReadAnswer<AuditAnswer>, ReadError> {
        let query = Query::Audit { namespace: namespace.as_ref() }.encode();
        let cursor = self.open_cursor(page.cursor, &query)?;
        let revision = cursor.as_ref().map(|cursor| cursor.revision);
        // The wait comes first: the cursor may be from after a split that this node has not applied yet.
        if let Some(revision) = revision {
            self.view_with(revision, self.read_deadline()).await?;
        }
        let before = match cursor.map(|cursor| cursor.position) {
            None => None,
            Some(Position::Before(id)) => Some(id),
            Some(_) => return Err(ReadError::InvalidCursor),
        };
        let found = self.shared.backend.audit.events(namespace, grants, before, page.limit);
        let found = self.shared.host.until(self.read_deadline(), found).await.ok_or(ReadError::Overloaded)??;
        let next = found.next.map(Position::Before);
        let next_cursor = Cursor::of_next_page(&self.view()?, revision.or(found.applied), next, &query)?;
        Ok(ReadAnswer { applied: found.applied, value: AuditAnswer { records: found.records, next_cursor } })
    }

    /// Verifies the whole audit chain of this node. There is no timeout.
    pub async fn verify_audit(&self) -> Result<Verification, ReadError> {
        self.readable()?;
        Ok(self.shared.backend.audit.verify().await?)
    }

    /// Authenticates and decodes a cursor. `query` is the encoded query.
    pub(crate) fn open_cursor(&self, text: Option<&str>, query: &[u8]) -> Result<Option<Cursor>, ReadError> {
        let Some(text) = text else { return Ok(None) };
        let key = self.view()?.cursor_key().ok_or(ReadError::InvalidCursor)?;
        Cursor::open(text, &key, query).map(Some).ok_or(ReadError::InvalidCursor)
    }

    /// A view for the next page of a cursor. It includes the revision of the previous page, which must still be kept.
    pub(super) async fn view_of_page(&self, cursor: &Cursor) -> Result<StateView, ReadError> {
        let view = match self.view_with(cursor.furthest(), self.read_deadline()).await {
            // The cluster has signed this revision for this group. So a restore has lost it, and a split has followed.
            Err(ReadError::OtherGroup { revision, .. }) => return Err(ReadError::UnknownVersion(revision)),
            view => view?,
        };
        match (view.floor(), view.applied()) {
            (Some(oldest), Some(current)) if cursor.earliest().index < oldest.index => {
                Err(ReadError::CursorExpired { current })
            }
            _ => Ok(view),
        }
    }

    /// The newest view. Fails until recovery is done, and if the state is damaged.
    pub(crate) fn view(&self) -> Result<StateView, ReadError> {
        self.readable()?;
        Ok(self.shared.backend.state.view())
    }

    /// The newest view, for the warnings of a write. A node that is stopping serves no reads, and still completes its
    /// writes.
    pub(crate) fn view_for_warnings(&self) -> Result<StateView, ReadError> {
        self.undamaged()?;
        Ok(self.shared.backend.state.view())
    }

    /// Reads from a view. If the data is not in memory, `read` is called again on a thread that may wait for the disk
    /// and compute for long.
    pub(crate) async fn look<T: Send + 'static>(
        &self,
        view: &StateView,
        read: impl Fn(&StateView) -> Result<T, ReadError> + Send + 'static,
    ) -> Result<T, ReadError> {
        if let Some(found) = view.read_in_memory(&read) {
            return found;
        }
        let view = view.clone();
        let host = &self.shared.host;
        let read = host.offload(Work::Read, move || read(&view));
        host.until(self.read_deadline(), read).await.unwrap_or(Err(ReadError::Overloaded))
    }

    /// Like [`ApiHandle::look`]. Polls take turns for a thread, so that no number of them delays another read.
    pub(crate) async fn look_for_poll<T: Send + 'static>(
        &self,
        read: impl Fn(&StateView) -> Result<T, ReadError> + Send + 'static,
    ) -> Result<T, ReadError> {
        if let Some(found) = self.view()?.read_in_memory(&read) {
            return found;
        }
        let in_turn = async {
            let _turn = self.shared.poll_reads.acquire().await;
            let view = self.view()?;
            self.shared.host.offload(Work::Read, move || read(&view)).await
        };
        self.shared.host.until(self.read_deadline(), in_turn).await.unwrap_or(Err(ReadError::Overloaded))
    }

    pub(crate) fn readable(&self) -> Result<(), ReadError> {
        self.recovered()?;
        // Another group follows the level of group 0 in a moment. Group 0 must know the API keys at any level.
        if self.identity().group != GroupId::MAIN && self.outdated_level().is_some() {
            return Err(ReadError::NotCaughtUp { leader_known: self.members().leader.is_some() });
        }
        self.undamaged()
    }

    fn undamaged(&self) -> Result<(), ReadError> {
        match self.shared.backend.state.status().alarm {
            Some(alarm) => Err(ReadError::Damaged(alarm)),
            None => Ok(()),
        }
    }

    fn recovered(&self) -> Result<(), ReadError> {
        let status = self.shared.backend.status.borrow();
        if matches!(status.standing, Standing::Removed { .. } | Standing::Copied) {
            return Err(ReadError::NotAMember);
        }
        if self.shared.backend.consensus.may_serve(status.caught_up) {
            return Ok(());
        }
        if status.caught_up {
            return Err(ReadError::Stopping);
        }
        Err(ReadError::NotCaughtUp { leader_known: status.leader.is_some() })
    }
}

/// The revision that last changed a list. A list at a fixed revision never changes.
pub(crate) fn list_changed(
    view: &StateView,
    namespace: Option<&Namespace>,
    at: Option<LogId>,
) -> Result<Option<LogId>, StoreError> {
    if at.is_some() { Ok(at) } else { view.list_changed(namespace) }
}
