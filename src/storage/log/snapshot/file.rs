use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use confman_core::base::GroupId;
use confman_core::base::limits::FRAME_BYTES_MAX;
use confman_core::host::{File, Files};

use super::format::SnapshotRows;
use super::{LogError, SnapshotMeta};

/// The names of files to be removed. A file adds its name when it is dropped, which cannot wait for a message.
#[derive(Clone, Default)]
pub struct Garbage(Arc<Mutex<Vec<String>>>);

impl Garbage {
    pub fn take(&self) -> Vec<String> {
        std::mem::take(&mut self.0.lock().expect("no panic under this lock"))
    }
}

/// The name of a temporary file. When this is dropped, the file becomes garbage, unless it was renamed.
pub struct TemporaryName {
    path: String,
    garbage: Garbage,
    renamed: AtomicBool,
}

impl TemporaryName {
    pub fn new(path: String, garbage: Garbage) -> TemporaryName {
        TemporaryName { path, garbage, renamed: AtomicBool::new(false) }
    }

    pub fn path(&self) -> &str {
        &self.path
    }
}

impl Drop for TemporaryName {
    fn drop(&mut self) {
        if !*self.renamed.get_mut() {
            self.garbage.0.lock().expect("no panic under this lock").push(std::mem::take(&mut self.path));
        }
    }
}

/// A snapshot file that was complete when it was opened. Cheap to clone. The file stays readable as long as this
/// exists.
#[derive(Clone)]
pub struct SnapshotFile {
    group: GroupId,
    meta: SnapshotMeta,
    bytes: u64,
    path: String,
    file: Arc<dyn File>,
    temporary: Option<Arc<TemporaryName>>,
}

impl std::fmt::Debug for SnapshotFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SnapshotFile").field("path", &self.path).field("bytes", &self.bytes).finish_non_exhaustive()
    }
}

impl SnapshotFile {
    /// Opens a file, reads it to the end, and checks all checksums.
    pub(super) async fn open(files: &dyn Files, group: GroupId, path: &str) -> Result<SnapshotFile, LogError> {
        let file = files.open(path).await.map_err(LogError::io(path))?;
        let bytes = file.len().await.map_err(LogError::io(path))?;
        let meta = verify(&file, path, group).await?;
        Ok(SnapshotFile { group, meta, bytes, path: path.to_owned(), file, temporary: None })
    }

    pub(super) fn temporary(
        group: GroupId,
        meta: SnapshotMeta,
        bytes: u64,
        file: Arc<dyn File>,
        name: TemporaryName,
    ) -> SnapshotFile {
        let path = name.path().to_owned();
        SnapshotFile { group, meta, bytes, path, file, temporary: Some(Arc::new(name)) }
    }

    /// The same file after it was renamed.
    pub(super) fn published(self, path: String) -> SnapshotFile {
        if let Some(temporary) = &self.temporary {
            temporary.renamed.store(true, Ordering::Relaxed);
        }
        SnapshotFile { path, temporary: None, ..self }
    }

    pub fn meta(&self) -> &SnapshotMeta {
        &self.meta
    }

    /// The length of the file.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(super) fn path(&self) -> &str {
        &self.path
    }

    /// Up to `len` raw bytes of the file, for sending it. Empty at the end of the file.
    pub async fn read_chunk(&self, offset: u64, len: usize) -> io::Result<Bytes> {
        self.file.read_at(offset, len.min(FRAME_BYTES_MAX)).await
    }

    /// Reads the file to the end, and checks all checksums again.
    pub async fn verify(&self) -> Result<(), LogError> {
        verify(&self.file, &self.path, self.group).await.map(|_| ())
    }

    /// Reads the rows from the first one.
    pub async fn rows(&self) -> Result<SnapshotRows, LogError> {
        let (meta, rows) = SnapshotRows::open(self.file.clone(), &self.path, self.group).await?;
        if meta != self.meta {
            return Err(LogError::damaged(&self.path, 0, "the header has changed since the file was opened"));
        }
        Ok(rows)
    }
}

async fn verify(file: &Arc<dyn File>, path: &str, group: GroupId) -> Result<SnapshotMeta, LogError> {
    let (meta, mut rows) = SnapshotRows::open(file.clone(), path, group).await?;
    while rows.next_chunk().await?.is_some() {}
    Ok(meta)
}

/// Receives the bytes of a snapshot file in order. If this is dropped, the file is removed.
pub struct SnapshotReceiver {
    group: GroupId,
    meta: SnapshotMeta,
    file: Arc<dyn File>,
    name: TemporaryName,
    received: u64,
}

impl SnapshotReceiver {
    pub(super) fn new(
        group: GroupId,
        meta: SnapshotMeta,
        file: Arc<dyn File>,
        name: TemporaryName,
    ) -> SnapshotReceiver {
        SnapshotReceiver { group, meta, file, name, received: 0 }
    }

    pub fn meta(&self) -> &SnapshotMeta {
        &self.meta
    }

    /// The number of bytes received so far, which is the offset where the sender continues.
    pub fn received(&self) -> u64 {
        self.received
    }

    /// Writes bytes at `offset`. Bytes that were received before are skipped, and a gap is refused.
    pub async fn write(&mut self, offset: u64, mut bytes: Bytes) -> Result<(), LogError> {
        let Some(known) = self.received.checked_sub(offset) else {
            let what = format!("received bytes at {offset}, but those from {} on are missing", self.received);
            return Err(LogError::Refused { file: self.name.path().to_owned(), what });
        };
        if known >= bytes.len() as u64 {
            return Ok(());
        }
        let fresh = bytes.split_off(known as usize);
        let len = fresh.len() as u64;
        self.file.write_at(self.received, fresh).await.map_err(LogError::io(self.name.path()))?;
        self.received += len;
        Ok(())
    }

    /// Syncs the received file and checks all checksums. The file does not become the current snapshot yet: see
    /// [`Snapshots::install`](super::Snapshots::install).
    pub async fn finish(self) -> Result<SnapshotFile, LogError> {
        let path = self.name.path();
        self.file.sync().await.map_err(LogError::io(path))?;
        let refused = |what: String| LogError::Refused { file: path.to_owned(), what };
        match verify(&self.file, path, self.group).await {
            Ok(meta) if meta == self.meta => {}
            Ok(meta) => return Err(refused(format!("this is a snapshot at {}, not at {}", meta.last, self.meta.last))),
            // This is no damage on the disk of this node. The transfer was faulty, and can be repeated.
            Err(LogError::Damaged { offset, what, .. }) => {
                return Err(refused(format!("the received file is not a valid snapshot: {what} (at offset {offset})")));
            }
            Err(other) => return Err(other),
        }
        Ok(SnapshotFile::temporary(self.group, self.meta, self.received, self.file, self.name))
    }
}
