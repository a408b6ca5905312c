//! The backup of one replica.

use std::sync::Arc;

use bytes::Bytes;
use confman_core::base::limits::limits;
use confman_core::base::{LogId, WallTime};
use confman_core::host::BoxFuture;
use futures_util::stream::BoxStream;
use futures_util::{StreamExt, TryStreamExt, stream};
use tokio::sync::OwnedSemaphorePermit;

use super::actor::{ApiHandle, Shared};
use super::read::ReadError;
use crate::replica::OpenedBackup;

limits! {
    /// How many backups one node serves at once. Each may use as much disk space as a snapshot until its client has
    /// received all of it, and can occupy one of the threads for files (`FILE_THREADS` in `real/open.rs`).
    pub(super) BACKUPS_MAX: usize = 2;
}

/// Begins a backup of the state at a log time, once log time has passed it. Fails with [`ReadError::Compacted`] if a
/// later change is applied already.
pub type OpenBackupAt = Arc<dyn Fn(WallTime) -> BoxFuture<'static, Result<OpenedBackup, ReadError>> + Send + Sync>;

/// A backup that is being sent. It contains the state at one revision, regardless of later writes.
pub struct Backup {
    /// The last log entry in the backup.
    pub revision: LogId,
    /// Why the groups in it are not at one moment, if they are not.
    pub warning: Option<String>,
    bytes: BoxStream<'static, Result<Bytes, String>>,
    _permit: OwnedSemaphorePermit,
}

impl Backup {
    /// Appends the sections of other groups.
    pub(crate) fn followed_by(self, sections: Vec<BoxStream<'static, Result<Bytes, String>>>) -> Backup {
        Backup { bytes: self.bytes.chain(stream::iter(sections).flatten()).boxed(), ..self }
    }

    /// The next bytes of the file, or `None` at its end. An error is final: the file is then incomplete, and readers
    /// detect the missing end.
    pub async fn next(&mut self) -> Result<Option<Bytes>, String> {
        self.bytes.try_next().await
    }
}

impl ApiHandle {
    pub(crate) fn is_disk_full(&self) -> bool {
        self.shared.backend.status.borrow().storage_full
    }

    /// Starts a backup of this replica alone: at a log time, or as it is now.
    pub(crate) async fn section(&self, at: Option<WallTime>) -> Result<Backup, ReadError> {
        let Shared { host, backend, backups, log_time, .. } = &*self.shared;
        let permit = backups.clone().try_acquire_owned().map_err(|_| ReadError::Overloaded)?;
        self.readable()?;
        let (revision, bytes) = match at {
            None => (backend.open_backup)().await?,
            Some(time) => {
                let _waiter = log_time.wait(time);
                let unavailable = ReadError::GroupUnavailable(self.identity().group);
                host.until(self.read_deadline(), (backend.open_backup_at)(time)).await.unwrap_or(Err(unavailable))?
            }
        };
        Ok(Backup { revision, warning: None, bytes, _permit: permit })
    }
}
