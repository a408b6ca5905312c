//! The write-ahead log and the snapshot files: the data that a node must never lose.
//!
//! # The stream
//!
//! The log is one ordered stream of records in segment files, `log/{group}-{seq}.seg`. A single task writes it
//! (`flusher`): it takes all queued operations, writes them, syncs once, and completes them in order. A failed write or
//! sync is final. All numbers are little-endian, and all checksums are CRC32C.
//!
//! | part | bytes | fields |
//! |---|---|---|
//! | segment header | 64 | magic `CONFMLOG`, format u32, checksum of both; group u32, number u32, length of the file u64; checksum of everything before |
//! | record header | 40 | mark `C1`, version, kind, body length u32, link u32, zero sectors u32, position u64, synced u64, checksum of the body, checksum of this header, mark `1C` |
//! | body | any | by kind, below |
//! | end | 1 | mark `ED` |
//! | zeros | the rest | preallocated |
//!
//! | kind | meaning | body |
//! |---|---|---|
//! | 1 append | the next entry | term u64, index u64, payload |
//! | 2 truncate | the entries after this id are removed | an id or none |
//! | 3 vote | the vote | its bytes |
//! | 4 purge | the entries up to this id are removed, because a snapshot contains them | an id |
//! | 5 committed | the entries up to this id are committed | an id |
//! | 6 checkpoint | the first record of each segment, and only that one | where the records of the previous segment end, committed, purged and last id, vote |
//!
//! A record never crosses the end of its segment. The *link* is the header checksum of the previous record, also across
//! segments. *Position* is the offset of the record itself, and the checksum of a header starts with the group and the
//! segment number. Both detect bytes that were copied or written to the wrong place. *Synced* is the offset up to which
//! the segment was synced when the record was written. A checkpoint repeats everything in older segments except the
//! entries. So a segment is removed once it contains only entries whose purge is durable. *Committed* is written with
//! the next batch, or alone after 10 ms, but never causes a sync.
//!
//! A new segment is filled with zeros and synced before it gets its name, and the name is synced before the first
//! record is written. It is prepared in advance, once the previous segment contains a synced record. A segment is
//! synced completely before the next one gets its first record. A full disk can only affect the creation of a segment.
//! Nothing was written to the segment at that point, so the flusher waits for space.
//!
//! # Recovery: the end, a torn record, or damage
//!
//! The valid records of each segment are read in order. In all segments but the newest they must end where the next
//! checkpoint says. In the newest segment, the bytes after the valid records, which end at P, are classified as
//! follows.
//!
//! After a power loss, each 512-byte sector that was written since the last sync has either its new or its old
//! contents. After the synced records, the old contents are zeros up to the end of the segment: preallocation and every
//! repair ensure this. So a record that was torn by a power loss has a sector that is all zeros, where the first sector
//! counts from the start of the record. A record that was written completely has no other zero sectors than those of
//! its data: each sector that it touches either contains one of its three marks, or lies completely in its body. The
//! header counts the zero sectors of the latter kind. It follows:
//!
//! 1. A valid header with an invalid body is a torn record only if more sectors are zero than the header counts. An
//!    invalid header is torn only if one of the at most two sectors that contain it is zero. A zero sector at P with
//!    only zeros after it is the end of the log. Everything else is damage: all sectors were written, but they do not
//!    contain what was written.
//! 2. Valid records may follow a torn one if they were not synced either, because any subset of the sectors may
//!    survive. Therefore each record says how far the segment was synced when it was written. If that is beyond P,
//!    there was a synced record at P: this is damage. Otherwise the record belongs to the same unsynced range. It was
//!    never acknowledged, and it is removed. A valid header is sufficient proof. The search covers every offset up to
//!    the end of the segment.
//! 3. A valid header in the next segment proves that this segment was synced completely, so nothing in it can be torn.
//!    The last id that the store has applied proves that the log was synced up to that id. If the valid records end
//!    before it, this is damage.
//!
//! Torn records are overwritten with zeros, and synced, before anything is appended, so that they cannot reappear.
//! Valid records that were written but never synced, because the process was killed, are kept. They are synced before
//! they count as durable. All checks run before the first repair, so a log that is refused is not changed.
//!
//! One kind of damage looks like a torn record: whole sectors of the newest records turn into zeros, and neither a
//! later record nor an applied id proves that they were synced.
//!
//! Snapshot files are described in [`snapshot`].

mod error;
mod flusher;
mod index;
mod read;
mod record;
mod recover;
mod scan;
mod segment;
pub mod snapshot;
pub mod survey;
#[cfg(test)]
mod tests;
mod timeline;
mod wal;
mod writer;

use bytes::Bytes;
use confman_core::base::LogId;
pub use error::LogError;
pub use segment::LOG_DIR;
pub use snapshot::{
    SnapshotCopy, SnapshotFile, SnapshotMeta, SnapshotReceiver, SnapshotRows, SnapshotStream, Snapshots,
};
pub use timeline::{Replication, Step, Steps, Timeline};
pub use wal::Wal;

/// One entry of the log. The log does not interpret its payload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogEntry {
    pub id: LogId,
    pub payload: Bytes,
}

/// The sizes of the log's files.
#[derive(Clone, Copy, Debug)]
pub struct WalSettings {
    /// The length of a segment file, limited to 4 KiB to 1 GiB. A longer record gets a segment of its own length.
    pub segment_bytes: u64,
    /// No new segment is created while less than half of this is free on the disk.
    pub reserve_bytes: u64,
}

impl WalSettings {
    fn segment_bytes(&self) -> u64 {
        self.segment_bytes.clamp(4 << 10, 1 << 30)
    }
}
