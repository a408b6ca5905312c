use std::sync::Arc;

use bytes::Bytes;
use tokio::sync::watch;

use super::stream::SnapshotStream;
use super::{LogError, is_full};
use crate::base::limits::limits;
use crate::host::{File, Host, TaskHandle};

limits! {
    /// The maximum length of one read.
    PIECE_BYTES: usize = 1 << 20;
    /// The free space of the disk is checked each time that this much was written.
    CHECK_SPACE_EVERY_BYTES: u64 = 8 << 20;
}

/// A snapshot file that is read while it is written. The writer runs at the speed of the disk, so that it releases its
/// view of the store early, however slow the reader is. The file has no name, and is deleted when this is dropped.
pub struct SnapshotCopy {
    file: Arc<dyn File>,
    at: u64,
    progress: watch::Receiver<Progress>,
    writer: Option<TaskHandle>,
}

#[derive(Clone, Debug)]
enum Progress {
    Written(u64),
    Whole(u64),
    Failed(String),
}

impl SnapshotCopy {
    pub(super) async fn start(
        host: &Host,
        path: &str,
        stream: SnapshotStream,
        reserve_bytes: u64,
    ) -> Result<SnapshotCopy, LogError> {
        let file = host.files.create(path).await.map_err(LogError::io(path))?;
        host.files.remove(path).await.map_err(LogError::io(path))?;
        let (sender, progress) = watch::channel(Progress::Written(0));
        let writer = Writer { host: host.clone(), file: file.clone(), reserve_bytes, progress: sender };
        let writer = Some(host.spawn("snapshot-copy", writer.run(stream)));
        Ok(SnapshotCopy { file, at: 0, progress, writer })
    }

    /// The next bytes, or `None` at the end. After an error the file stays incomplete.
    pub async fn next(&mut self) -> Result<Option<Bytes>, String> {
        loop {
            let progress = self.progress.borrow_and_update().clone();
            let upto = match progress {
                Progress::Written(upto) | Progress::Whole(upto) => upto,
                Progress::Failed(what) => return Err(what),
            };
            if self.at < upto {
                let length = (upto - self.at).min(PIECE_BYTES.get() as u64) as usize;
                let bytes = self.file.read_at(self.at, length).await.map_err(|error| error.to_string())?;
                if bytes.is_empty() {
                    return Err("cannot read the bytes that were written".to_owned());
                }
                self.at += bytes.len() as u64;
                return Ok(Some(bytes));
            }
            if matches!(progress, Progress::Whole(_)) {
                return Ok(None);
            }
            self.progress.changed().await.map_err(|_| "the node is stopping".to_owned())?;
        }
    }
}

impl Drop for SnapshotCopy {
    fn drop(&mut self) {
        if let Some(writer) = self.writer.take() {
            writer.abort();
        }
    }
}

struct Writer {
    host: Host,
    file: Arc<dyn File>,
    reserve_bytes: u64,
    progress: watch::Sender<Progress>,
}

impl Writer {
    async fn run(self, stream: SnapshotStream) {
        let end = match self.write(stream).await {
            Ok(bytes) => Progress::Whole(bytes),
            Err(what) => Progress::Failed(what),
        };
        self.progress.send_replace(end);
    }

    async fn write(&self, mut stream: SnapshotStream) -> Result<u64, String> {
        let (mut at, mut checked_at) = (0, 0);
        loop {
            let (next, rest) = stream.next_on(&self.host).await;
            stream = rest;
            let Some(bytes) = next? else { return Ok(at) };
            let len = bytes.len() as u64;
            self.file.write_at(at, bytes).await.map_err(|error| {
                if is_full(&error) { "the disk of this node is full".to_owned() } else { error.to_string() }
            })?;
            at += len;
            if at - checked_at >= CHECK_SPACE_EVERY_BYTES.get() {
                checked_at = at;
                let free = self.host.files.free_bytes().await.map_err(|error| error.to_string())?;
                if free < self.reserve_bytes {
                    return Err("the disk of this node is nearly full".to_owned());
                }
            }
            self.progress.send_replace(Progress::Written(at));
        }
    }
}
