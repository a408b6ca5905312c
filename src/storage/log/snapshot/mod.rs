//! Snapshot files: the complete state at one log id, with checksums.
//!
//! `snapshot/{group}-{term}-{index}.snap`, little-endian, all checksums CRC32C:
//!
//! | part | fields |
//! |---|---|
//! | header | magic `CONFSNAP`, format u32, checksum of both; group u32, length of the membership u32, term u64, index u64, membership; checksum of everything before |
//! | chunk, repeated | kind 1, length u32, rows u32, checksum of the rows, checksum of this head; the rows: key length u32, value length u32, key, value |
//! | trailer | kind 2, chunks u64, rows u64, bytes before the trailer u64, checksum of all those bytes, checksum of the trailer |
//!
//! A file gets its name once it is complete and synced, and it counts as written once its directory is synced too.
//! Until then its name ends in `.tmp`, and such files are removed at the start. An older snapshot never replaces a
//! newer one.

mod adopt;
mod copy;
mod file;
mod format;
mod stream;
#[cfg(test)]
mod tests;

use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, LogId};
use confman_core::host::{File, Files, Host, KeyRange, StoreView};
pub use copy::SnapshotCopy;
use file::TemporaryName;
pub use file::{SnapshotFile, SnapshotReceiver};
pub use format::SnapshotRows;
pub use stream::SnapshotStream;

use super::LogError;

/// The directory of the snapshots.
pub const SNAPSHOT_DIR: &str = "snapshot";
limits! {
    /// A new snapshot is synced in parts of this size. One sync of a large file would delay the syncs of the log.
    SYNC_BYTES: u64 = 8 << 20;
}

/// Which state a snapshot contains.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotMeta {
    /// The last log entry that is included.
    pub last: LogId,
    /// The membership at that entry, in the encoding of the consensus layer.
    pub membership: Bytes,
}

/// The snapshots of one group. At most one is current.
#[derive(Clone)]
pub struct Snapshots {
    inner: Arc<Inner>,
}

struct Inner {
    host: Host,
    group: GroupId,
    /// The lock covers only a clone or an exchange.
    current: Mutex<Option<SnapshotFile>>,
    /// Held while a file becomes the current one.
    publishing: tokio::sync::Mutex<()>,
    temporaries: AtomicU64,
    /// Temporary files that are no longer in use, to be removed.
    garbage: file::Garbage,
}

fn path(group: GroupId, last: LogId) -> String {
    format!("{SNAPSHOT_DIR}/{group}-{}-{}.snap", last.term, last.index)
}

/// The log id in a snapshot's file name. `None` for other files and other groups.
fn parse_name(group: GroupId, name: &str) -> Option<LogId> {
    let mut parts = name.strip_suffix(".snap")?.split('-').skip(1);
    let last = LogId::new(parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
    (path(group, last)[SNAPSHOT_DIR.len() + 1..] == *name).then_some(last)
}

impl Snapshots {
    /// Finds the newest valid snapshot. Unfinished and older files are removed. A damaged file is logged and renamed to
    /// `.bad`, and the next older one is used, if there is one.
    pub async fn open(host: &Host, group: GroupId) -> Result<Snapshots, LogError> {
        let files = &host.files;
        files.create_dir(SNAPSHOT_DIR).await.map_err(LogError::io(SNAPSHOT_DIR))?;
        files.sync_dir("").await.map_err(LogError::io("data directory"))?;
        let names = files.list(SNAPSHOT_DIR).await.map_err(LogError::io(SNAPSHOT_DIR))?;
        let ours = format!("{group}-");
        for name in names.iter().filter(|name| name.starts_with(&ours) && name.ends_with(".tmp")) {
            remove(host, &format!("{SNAPSHOT_DIR}/{name}")).await?;
        }
        let mut found: Vec<LogId> = names.iter().filter_map(|name| parse_name(group, name)).collect();
        found.sort_unstable_by_key(|last| (last.index, last.term));
        let mut current: Option<SnapshotFile> = None;
        for last in found.into_iter().rev() {
            let path = path(group, last);
            if current.is_some() {
                remove(host, &path).await?;
                continue;
            }
            match SnapshotFile::open(&**files, group, &path).await {
                Ok(file) if file.meta().last == last => current = Some(file),
                Ok(_) => set_aside(host, &path, "its name does not match its contents").await?,
                Err(LogError::Damaged { offset, what, .. }) => {
                    set_aside(host, &path, &format!("damaged at offset {offset}: {what}")).await?;
                }
                Err(other) => return Err(other),
            }
        }
        files.sync_dir(SNAPSHOT_DIR).await.map_err(LogError::io(SNAPSHOT_DIR))?;
        let inner = Inner {
            host: host.clone(),
            group,
            current: Mutex::new(current),
            publishing: tokio::sync::Mutex::new(()),
            temporaries: AtomicU64::new(0),
            garbage: file::Garbage::default(),
        };
        Ok(Snapshots { inner: Arc::new(inner) })
    }

    /// The newest durable snapshot. Its file stays readable as long as the handle exists.
    pub fn current(&self) -> Option<SnapshotFile> {
        self.inner.current.lock().expect("no panic under this lock").clone()
    }

    /// Writes the rows of a view as the snapshot `meta`, and makes it the current one. If the current snapshot is at
    /// least as new, it is returned instead. A full disk is an error of kind `StorageFull`, and leaves everything as it
    /// was.
    pub async fn build(
        &self,
        meta: SnapshotMeta,
        view: Arc<dyn StoreView>,
        range: KeyRange,
    ) -> Result<SnapshotFile, LogError> {
        if let Some(current) = self.current().filter(|current| current.meta().last >= meta.last) {
            return Ok(current);
        }
        self.collect_garbage().await;
        let (file, name) = self.create(&meta).await?;
        let refused = |what: String| LogError::Refused { file: name.path().to_owned(), what };
        let written = match SnapshotStream::start(self.inner.group, &meta, view, range).map_err(refused) {
            Ok(stream) => write_stream(&self.inner.host, &*file, name.path(), stream).await,
            Err(error) => Err(error),
        };
        self.finish(meta, file, name, written).await
    }

    /// The rows of a view as a file for a single reader. It does not become a snapshot of this node. It uses the disk
    /// only while twice `reserve_bytes` stay free, so that the node can accept writes in the meantime.
    pub async fn copy(
        &self,
        meta: &SnapshotMeta,
        view: Arc<dyn StoreView>,
        range: KeyRange,
        reserve_bytes: u64,
    ) -> Result<SnapshotCopy, LogError> {
        let path = self.temporary_path(meta);
        let host = &self.inner.host;
        let refused = |what: String| LogError::Refused { file: path.clone(), what };
        let stream = SnapshotStream::start(self.inner.group, meta, view, range).map_err(refused)?;
        let spare_bytes = reserve_bytes.saturating_mul(2);
        let needed = spare_bytes.saturating_add(self.current().map_or(0, |file| file.bytes()));
        let has_room = host.files.free_bytes().await.is_ok_and(|free| free >= needed);
        let file = if has_room { host.files.create(&path).await.ok() } else { None };
        if file.is_some() {
            remove(host, &path).await?;
        }
        Ok(SnapshotCopy::start(host, stream, file, spare_bytes))
    }

    /// Makes a written file the current snapshot, if it was written without an error.
    async fn finish(
        &self,
        meta: SnapshotMeta,
        file: Arc<dyn File>,
        name: TemporaryName,
        written: Result<u64, LogError>,
    ) -> Result<SnapshotFile, LogError> {
        let built = match written {
            Ok(bytes) => self.publish(SnapshotFile::temporary(self.inner.group, meta, bytes, file, name)).await,
            Err(error) => {
                drop(name);
                Err(error)
            }
        };
        self.collect_garbage().await;
        built
    }

    /// Starts to receive a snapshot, which another node sends as the bytes of its file.
    pub async fn receive(&self, meta: SnapshotMeta) -> Result<SnapshotReceiver, LogError> {
        self.collect_garbage().await;
        let (file, name) = self.create(&meta).await?;
        Ok(SnapshotReceiver::new(self.inner.group, meta, file, name))
    }

    /// Makes a received snapshot the current one, durably. If the current one is at least as new, it stays.
    pub async fn install(&self, file: SnapshotFile) -> Result<(), LogError> {
        self.publish(file).await?;
        self.collect_garbage().await;
        Ok(())
    }

    /// Removes a received snapshot that was not installed.
    pub async fn discard(&self, file: SnapshotFile) {
        drop(file);
        self.collect_garbage().await;
    }

    /// Renames a damaged snapshot to `.bad`, if it is the current one.
    pub async fn set_aside(&self, file: &SnapshotFile, reason: &str) -> Result<(), LogError> {
        let _publishing = self.inner.publishing.lock().await;
        if self.current().is_none_or(|current| current.path() != file.path()) {
            return Ok(());
        }
        set_aside(&self.inner.host, file.path(), reason).await?;
        *self.inner.current.lock().expect("no panic under this lock") = None;
        Ok(())
    }

    /// The error of a node whose log is purged up to `purged`, if nothing else contains the earlier entries. It names
    /// the snapshot that was set aside, if there is one, and where that is damaged.
    pub async fn missing(&self, purged: LogId) -> LogError {
        let Inner { host, group, .. } = &*self.inner;
        let names = host.files.list(SNAPSHOT_DIR).await.unwrap_or_default();
        let bad = names.iter().filter_map(|name| parse_name(*group, name.strip_suffix(".bad")?));
        let Some(newest) = bad.max_by_key(|last| last.index) else {
            let what =
                format!("the snapshot with the entries up to {purged} is missing, and the log no longer has them");
            return LogError::damaged(SNAPSHOT_DIR, 0, what);
        };
        let file = format!("{}.bad", path(*group, newest));
        let (offset, found) = match SnapshotFile::open(&*host.files, *group, &file).await {
            Err(LogError::Damaged { offset, what, .. }) => (offset, what),
            Err(other) => (0, other.to_string()),
            Ok(_) => (0, "it was set aside".to_owned()),
        };
        let what =
            format!("{found}; the log was purged up to {purged}, and the store does not have all entries up to there");
        LogError::damaged(&file, offset, what)
    }

    async fn create(&self, meta: &SnapshotMeta) -> Result<(Arc<dyn File>, TemporaryName), LogError> {
        let path = self.temporary_path(meta);
        let file = self.inner.host.files.create(&path).await.map_err(LogError::io(&path))?;
        Ok((file, TemporaryName::new(path, self.inner.garbage.clone())))
    }

    /// A name that no file has had since this node started.
    fn temporary_path(&self, meta: &SnapshotMeta) -> String {
        let number = self.inner.temporaries.fetch_add(1, Ordering::Relaxed) + 1;
        format!("{}.{number}.tmp", path(self.inner.group, meta.last))
    }

    /// Gives a complete, synced file its final name, unless the current snapshot is at least as new. Returns the
    /// current snapshot.
    async fn publish(&self, file: SnapshotFile) -> Result<SnapshotFile, LogError> {
        let inner = &self.inner;
        let _publishing = inner.publishing.lock().await;
        let before = self.current();
        if let Some(current) = before.as_ref().filter(|current| current.meta().last >= file.meta().last) {
            return Ok(current.clone());
        }
        let path = path(inner.group, file.meta().last);
        inner.host.files.rename(file.path(), &path).await.map_err(LogError::io(file.path()))?;
        let published = file.published(path.clone());
        inner.host.files.sync_dir(SNAPSHOT_DIR).await.map_err(LogError::io(&path))?;
        *inner.current.lock().expect("no panic under this lock") = Some(published.clone());
        if let Some(before) = before
            && let Err(error) = remove(&inner.host, before.path()).await
        {
            // It is removed at the next start.
            tracing::warn!(group = %inner.group, %error, "cannot remove an old snapshot");
        }
        Ok(published)
    }

    async fn collect_garbage(&self) {
        for path in self.inner.garbage.take() {
            if let Err(error) = remove(&self.inner.host, &path).await {
                // It is removed at the next start.
                tracing::warn!(group = %self.inner.group, %error, "cannot remove an unfinished snapshot");
            }
        }
    }
}

/// Reads any snapshot file, also one of another node: its metadata, and its rows from the first one.
pub async fn read(files: &dyn Files, group: GroupId, path: &str) -> Result<(SnapshotMeta, SnapshotRows), LogError> {
    let file = files.open(path).await.map_err(LogError::io(path))?;
    SnapshotRows::open(file, path, group).await
}

/// Reads the first section of a backup. A backup is the snapshot files of all groups, in the order of their numbers.
pub async fn read_backup(files: &dyn Files, path: &str) -> Result<(SnapshotMeta, SnapshotRows), LogError> {
    let file = files.open(path).await.map_err(LogError::io(path))?;
    SnapshotRows::open_section(file, path, 0).await
}

/// Writes a whole stream and syncs it. Returns its length. The view is released before the last sync.
async fn write_stream(host: &Host, file: &dyn File, path: &str, mut stream: SnapshotStream) -> Result<u64, LogError> {
    let mut at = 0;
    loop {
        let (next, rest) = stream.next_on(host).await;
        stream = rest;
        let Some(bytes) = next.map_err(|what| LogError::Refused { file: path.to_owned(), what })? else { break };
        let len = bytes.len() as u64;
        file.write_at(at, bytes).await.map_err(LogError::io(path))?;
        at += len;
        if at % SYNC_BYTES.get() < len {
            file.sync().await.map_err(LogError::io(path))?;
        }
    }
    drop(stream);
    file.sync().await.map_err(LogError::io(path))?;
    Ok(at)
}

async fn remove(host: &Host, path: &str) -> Result<(), LogError> {
    match host.files.remove(path).await {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(LogError::io(path)(error)),
        _ => Ok(()),
    }
}

async fn set_aside(host: &Host, path: &str, reason: &str) -> Result<(), LogError> {
    let bad = format!("{path}.bad");
    tracing::error!(file = path, renamed = bad, reason, "a snapshot cannot be used and is set aside");
    host.files.rename(path, &bad).await.map_err(LogError::io(path))?;
    host.files.sync_dir(SNAPSHOT_DIR).await.map_err(LogError::io(SNAPSHOT_DIR))
}
