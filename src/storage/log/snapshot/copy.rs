use std::sync::Arc;

use bytes::Bytes;
use confman_core::base::limits::limits;
use confman_core::host::{File, Host, TaskHandle};
use tokio::sync::{oneshot, watch};

use super::stream::SnapshotStream;

limits! {
    /// The maximum length of one read.
    PIECE_BYTES: usize = 1 << 20;
}

/// A snapshot file for one reader.
///
/// While the disk has room, a task writes ahead into a file without a name. That releases the view of the store early,
/// however slow the reader is. What does not fit is read from the view, at the speed of the reader.
pub struct SnapshotCopy {
    host: Host,
    spool: Option<Spool>,
    /// What follows the spool.
    rest: Rest,
}

/// `None` at the end of the snapshot.
type Rest = Result<Option<SnapshotStream>, String>;

/// The part that is written ahead.
struct Spool {
    file: Arc<dyn File>,
    read_bytes: u64,
    written_bytes: watch::Receiver<u64>,
    rest: oneshot::Receiver<Rest>,
    writer: TaskHandle,
}

impl SnapshotCopy {
    /// Writes ahead into `file`, while that leaves `spare_bytes` of the disk free.
    pub(super) fn start(
        host: &Host,
        stream: SnapshotStream,
        file: Option<Arc<dyn File>>,
        spare_bytes: u64,
    ) -> SnapshotCopy {
        let Some(file) = file else { return SnapshotCopy { host: host.clone(), spool: None, rest: Ok(Some(stream)) } };
        let (progress, written_bytes) = watch::channel(0);
        let (ended, rest) = oneshot::channel();
        let writer = Writer { host: host.clone(), file: file.clone(), spare_bytes, progress };
        let writer = host.spawn("snapshot-copy", async move { drop(ended.send(writer.write(stream).await)) });
        let spool = Spool { file, read_bytes: 0, written_bytes, rest, writer };
        SnapshotCopy { host: host.clone(), spool: Some(spool), rest: Ok(None) }
    }

    /// The next bytes, or `None` at the end. After an error the file stays incomplete.
    pub async fn next(&mut self) -> Result<Option<Bytes>, String> {
        if let Some(spool) = &mut self.spool {
            if let Some(bytes) = spool.next().await? {
                return Ok(Some(bytes));
            }
            self.rest = (&mut spool.rest).await.unwrap_or_else(|_| Err("the node is stopping".to_owned()));
            self.spool = None;
        }
        let Some(stream) = self.rest.as_mut().map_err(|what| what.clone())?.take() else { return Ok(None) };
        self.rest = Err("an earlier read has not succeeded".to_owned());
        let (next, stream) = stream.next_on(&self.host).await;
        let next = next?;
        self.rest = Ok(next.is_some().then_some(stream));
        Ok(next)
    }
}

impl Drop for SnapshotCopy {
    fn drop(&mut self) {
        if let Some(spool) = self.spool.take() {
            spool.writer.abort();
        }
    }
}

impl Spool {
    /// `None` when the writer has ended, and all its bytes were read.
    async fn next(&mut self) -> Result<Option<Bytes>, String> {
        let at = self.read_bytes;
        let Ok(upto) = self.written_bytes.wait_for(|upto| *upto > at).await.map(|upto| *upto) else { return Ok(None) };
        let length = (upto - at).min(PIECE_BYTES.get() as u64) as usize;
        let bytes = self.file.read_at(at, length).await.map_err(|error| error.to_string())?;
        if bytes.is_empty() {
            return Err("cannot read the bytes that were written".to_owned());
        }
        self.read_bytes += bytes.len() as u64;
        Ok(Some(bytes))
    }
}

struct Writer {
    host: Host,
    file: Arc<dyn File>,
    spare_bytes: u64,
    progress: watch::Sender<u64>,
}

impl Writer {
    async fn write(self, mut stream: SnapshotStream) -> Rest {
        let mut at = 0;
        loop {
            let (next, rest) = stream.next_on(&self.host).await;
            stream = rest;
            let Some(bytes) = next? else { return Ok(None) };
            let len = bytes.len() as u64;
            let has_room =
                self.host.files.free_bytes().await.is_ok_and(|free| free.saturating_sub(len) >= self.spare_bytes);
            if !has_room || self.file.write_at(at, bytes.clone()).await.is_err() {
                stream.put_back(bytes);
                return Ok(Some(stream));
            }
            at += len;
            self.progress.send_replace(at);
        }
    }
}
