//! The end of the log: encodes records into segments, syncs them, and starts new segments.

use std::collections::BTreeMap;

use bytes::BytesMut;
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, LogIndex};
use confman_core::host::Host;
use tokio::sync::oneshot;

use super::record::{LogMeta, Place, Record};
use super::recover::Recovered;
use super::segment::{SEGMENT_HEADER_BYTES, Segment};
use super::{LogError, WalSettings};

limits! {
    /// The maximum length of a write, not counting its last record.
    WRITE_BYTES_MAX: usize = 8 << 20;
}

/// Writes new records after the last one. Nothing is durable before [`Writer::write_and_sync`] returns.
pub struct Writer {
    host: Host,
    group: GroupId,
    settings: WalSettings,
    active: Option<Segment>,
    /// Where the buffer will be written.
    offset: u64,
    buffer: BytesMut,
    /// The active segment is synced up to this offset.
    synced: u64,
    link: u32,
    /// Includes the records in the buffer.
    meta: LogMeta,
    next: Next,
    /// The segments with records: path, and highest index of an entry.
    highest: BTreeMap<u32, (String, Option<LogIndex>)>,
}

/// The segment after the active one. It is prepared in advance, so that no write waits for it.
enum Next {
    None,
    Ready(Segment),
    Pending(oneshot::Receiver<Result<Option<Segment>, LogError>>),
}

impl Writer {
    /// Continues after the recovered records.
    pub fn new(host: &Host, group: GroupId, settings: &WalSettings, recovered: &Recovered) -> Writer {
        let mut writer = Writer {
            host: host.clone(),
            group,
            settings: *settings,
            active: recovered.active.clone(),
            offset: recovered.offset,
            buffer: BytesMut::new(),
            synced: recovered.offset,
            link: recovered.link,
            meta: recovered.meta.clone(),
            next: recovered.next.clone().map_or(Next::None, Next::Ready),
            highest: recovered
                .segments
                .iter()
                .map(|(seq, (segment, highest))| (*seq, (segment.path.clone(), *highest)))
                .collect(),
        };
        writer.prepare_next();
        writer
    }

    pub fn meta(&self) -> &LogMeta {
        &self.meta
    }

    /// Of all entries in the segments, including truncated ones.
    pub fn highest_index(&self) -> LogIndex {
        self.highest.values().filter_map(|(_, highest)| *highest).max().unwrap_or_default()
    }

    /// Whether a record of this length fits into the active segment.
    pub fn has_room(&self, record_bytes: u64) -> bool {
        let end = self.offset + self.buffer.len() as u64 + record_bytes;
        self.active.as_ref().is_some_and(|active| end <= active.bytes)
    }

    /// Adds a record to the buffer. There must be room for it. Returns the segment and the offset of the record.
    pub fn push(&mut self, record: &Record) -> (u32, u32) {
        assert!(self.has_room(record.bytes()), "a record never crosses the end of its segment");
        let (seq, salt) = self.active.as_ref().map_or((0, 0), |active| (active.seq, active.salt));
        let position = self.offset + self.buffer.len() as u64;
        let place = Place { salt, position, link: self.link, synced: self.synced };
        self.link = record.encode(&mut self.buffer, &place);
        self.meta.apply(record);
        if let Record::Append { id, .. } = record
            && let Some((_, highest)) = self.highest.get_mut(&seq)
        {
            *highest = (*highest).max(Some(id.index));
        }
        // Segments are far shorter than 4 GiB: see `WalSettings`.
        (seq, u32::try_from(position).expect("a segment is shorter than 4 GiB"))
    }

    /// Whether the buffer is long enough to be written before more records are encoded.
    pub fn is_full(&self) -> bool {
        self.buffer.len() >= WRITE_BYTES_MAX.get()
    }

    /// Writes the buffer without a sync.
    pub async fn write_out(&mut self) -> Result<(), LogError> {
        let Some(active) = self.active.as_ref().filter(|_| !self.buffer.is_empty()) else { return Ok(()) };
        let data = self.buffer.split().freeze();
        let end = self.offset + data.len() as u64;
        active.file.write_at(self.offset, data).await.map_err(LogError::io(&active.path))?;
        self.offset = end;
        Ok(())
    }

    /// Writes the buffer and makes everything durable, with a single call if possible.
    pub async fn write_and_sync(&mut self) -> Result<(), LogError> {
        let end = self.offset + self.buffer.len() as u64;
        if let Some(active) = self.active.as_ref().filter(|_| self.synced < end) {
            let done = if self.buffer.is_empty() {
                active.file.sync()
            } else {
                active.file.write_and_sync(self.offset, self.buffer.split().freeze())
            };
            done.await.map_err(LogError::io(&active.path))?;
            (self.offset, self.synced) = (end, end);
        }
        self.prepare_next();
        Ok(())
    }

    /// Starts the next segment, with room for a record of this length. The old segment must be synced completely,
    /// because a record in the next segment proves that it was.
    pub async fn roll(&mut self, record_bytes: u64) -> Result<Segment, LogError> {
        assert!(self.buffer.is_empty() && self.synced == self.offset, "the old segment must be synced");
        let checkpoint = Record::Checkpoint { prev_end: self.offset, meta: self.meta.clone() };
        let needed = (SEGMENT_HEADER_BYTES + checkpoint.bytes() + record_bytes).next_multiple_of(4096);
        let seq = self.active.as_ref().map_or(1, |active| active.seq + 1);
        let prepared = match std::mem::replace(&mut self.next, Next::None) {
            Next::Ready(segment) => Some(segment),
            Next::Pending(pending) => match pending.await {
                Ok(Ok(prepared)) => prepared,
                // The error may be old, and the segment was not used yet. Only an error of the second attempt counts.
                Ok(Err(error)) => {
                    tracing::warn!(%error, "cannot prepare the next log segment in advance");
                    None
                }
                // The host has stopped that task, and is about to stop this one.
                Err(_) => {
                    return Err(LogError::io("log")(std::io::Error::other(
                        "the preparation of a segment was cancelled",
                    )));
                }
            },
            Next::None => None,
        };
        let segment = match prepared.filter(|segment| segment.bytes >= needed) {
            Some(segment) => segment,
            None => {
                let bytes = self.settings.segment_bytes().max(needed);
                let reserve = self.settings.reserve_bytes;
                Segment::prepare(&self.host, self.group, seq, bytes, reserve, || true)
                    .await?
                    .expect("it waits until the segment is created")
            }
        };
        self.offset = SEGMENT_HEADER_BYTES;
        self.synced = SEGMENT_HEADER_BYTES;
        self.highest.insert(seq, (segment.path.clone(), None));
        self.active = Some(segment.clone());
        self.push(&checkpoint);
        Ok(segment)
    }

    /// Starts to prepare the next segment. Called only if the active segment contains a synced record, or if there is
    /// none. So recovery knows that a segment with a successor must contain records.
    fn prepare_next(&mut self) {
        if !matches!(self.next, Next::None) {
            return;
        }
        let seq = self.active.as_ref().map_or(1, |active| active.seq + 1);
        let (tx, rx) = oneshot::channel();
        let (host, group, settings) = (self.host.clone(), self.group, self.settings);
        self.host.spawn("log-prepare", async move {
            let bytes = settings.segment_bytes();
            let prepared = Segment::prepare(&host, group, seq, bytes, settings.reserve_bytes, || !tx.is_closed()).await;
            // If the log was closed, nothing waits for the segment. Its file is found when the log is opened again.
            let _ = tx.send(prepared);
        });
        self.next = Next::Pending(rx);
    }

    /// Removes the oldest segment from the list and returns it, if it contains only purged entries. Call this only when
    /// everything is synced: then the purge is durable, and so is the checkpoint of a later segment.
    pub fn take_purged_segment(&mut self) -> Option<(u32, String)> {
        let active = self.active.as_ref()?.seq;
        let purged = self.meta.purged.map(|id| id.index);
        let (seq, (_, highest)) = self.highest.first_key_value()?;
        if *seq >= active || *highest > purged {
            return None;
        }
        self.highest.pop_first().map(|(seq, (path, _))| (seq, path))
    }
}
