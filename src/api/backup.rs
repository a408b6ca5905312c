use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use futures_util::stream::BoxStream;
use futures_util::{StreamExt, TryStreamExt, stream};
use tokio::sync::OwnedSemaphorePermit;

use super::Wanted;
use super::actor::{ApiHandle, Shared};
use super::read::ReadError;
use crate::base::LogId;

/// How many backups one node serves at once. Each uses as much disk space as a snapshot until its client has received
/// all of it, and can occupy one of the threads for files (`FILE_THREADS` in `real/open.rs`).
pub(super) const BACKUPS_MAX: usize = 2;

/// A backup that is being sent. It contains the state at one revision, regardless of later writes.
pub struct Backup {
    /// The last log entry in the backup.
    pub revision: LogId,
    bytes: BoxStream<'static, Result<Bytes, String>>,
    shared: Arc<Shared>,
    _permit: OwnedSemaphorePermit,
}

impl Backup {
    /// The next bytes of the file, or `None` at its end. An error is final: the file is then incomplete, and readers
    /// detect the missing end.
    pub async fn next(&mut self) -> Result<Option<Bytes>, String> {
        let next = self.bytes.try_next().await?;
        if next.is_none() {
            self.shared.last_backup.store(self.shared.host.clock.wall().0, Ordering::Relaxed);
        }
        Ok(next)
    }
}

impl ApiHandle {
    /// Starts a backup of this node's current state. Fails with [`ReadError::Overloaded`] if `BACKUPS_MAX` are being
    /// sent.
    ///
    /// In group 0, a section for each other group follows.
    pub async fn backup(&self, wanted: &Wanted) -> Result<Backup, ReadError> {
        let permit = self.shared.backups.clone().try_acquire_owned().map_err(|_| ReadError::Overloaded)?;
        self.readable()?;
        let (revision, bytes) = (self.shared.backend.open_backup)().await?;
        let others = self.groups().backup_sections(revision, wanted).await?;
        let bytes = bytes.chain(stream::iter(others).flatten()).boxed();
        Ok(Backup { revision, bytes, shared: self.shared.clone(), _permit: permit })
    }
}
