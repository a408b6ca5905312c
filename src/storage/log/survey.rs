//! Describes the contents of a log without changing it, for the inspection of a data directory.

use bytes::Bytes;
use confman_core::base::{GroupId, LogId, LogIndex};
use confman_core::host::Files;

use super::LogError;
use super::flusher::lower;
use super::record::Record;
use super::recover::{Survey, survey};
use super::scan::{classify_tail, scan};
use super::segment::{LOG_DIR, MAGIC, SEGMENT_HEADER_BYTES, Segment};

/// The contents of the log of one group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogContent {
    pub segments: Vec<SegmentContent>,
    /// In the encoding of the consensus layer.
    pub vote: Option<Bytes>,
    pub committed: Option<LogId>,
    pub purged: Option<LogId>,
    pub last: Option<LogId>,
    /// The number of entries, and the total length of their payloads.
    pub entries: u64,
    pub payload_bytes: u64,
    /// Where a power loss tore records that were never acknowledged: file and offset. The next start removes them.
    pub torn: Vec<(String, u64)>,
    /// Files that the next start removes.
    pub leftovers: Vec<String>,
}

/// One segment file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SegmentContent {
    pub file: String,
    pub bytes: u64,
    pub records: u64,
    /// The offset after its last record.
    pub end: u64,
    /// The highest index of an entry in it.
    pub highest: Option<LogIndex>,
}

/// Reads a whole log, checks all checksums, and classifies its end as recovery does. `applied` is the last id that the
/// store proves to have been synced, as for [`super::Wal::open`].
pub async fn read(files: &dyn Files, group: GroupId, applied: Option<LogId>) -> Result<LogContent, LogError> {
    let Survey { leftovers, used, next, next_tail, active_tail, replay } = survey(files, group, applied).await?;
    let mut torn = Vec::new();
    if let (Some((segment, scan)), Some(tail)) = (used.last(), active_tail)
        && !tail.clean
    {
        torn.push((segment.path.clone(), scan.end));
    }
    if let (Some(next), Some(tail)) = (&next, next_tail)
        && !tail.clean
    {
        torn.push((next.path.clone(), SEGMENT_HEADER_BYTES));
    }
    let last = replay.meta.last;
    let mut segments: Vec<SegmentContent> = used
        .iter()
        .map(|(segment, scan)| SegmentContent {
            file: segment.path.clone(),
            bytes: segment.bytes,
            records: scan.records,
            end: scan.end,
            highest: replay.highest.get(&segment.seq).copied(),
        })
        .collect();
    segments.extend(next.iter().map(|segment| SegmentContent {
        file: segment.path.clone(),
        bytes: segment.bytes,
        records: 0,
        end: SEGMENT_HEADER_BYTES,
        highest: None,
    }));
    Ok(LogContent {
        segments,
        vote: replay.meta.vote.clone(),
        // The committed entry may be among the torn records.
        committed: lower(replay.meta.committed, last),
        purged: replay.meta.purged,
        last,
        entries: replay.index.count(),
        payload_bytes: replay.index.bytes_after(None),
        torn,
        leftovers: leftovers.into_iter().map(|name| format!("{LOG_DIR}/{name}")).collect(),
    })
}

/// Reads a single segment file of any group, and classifies its end. Returns `None` if the file is not a segment. The
/// offset is that of a torn record, if there is one.
pub async fn read_segment(files: &dyn Files, path: &str) -> Result<Option<(SegmentContent, Option<u64>)>, LogError> {
    let file = files.open(path).await.map_err(LogError::io(path))?;
    if file.read_at(0, MAGIC.len()).await.map_err(LogError::io(path))? != MAGIC[..] {
        return Ok(None);
    }
    let (_, segment) = Segment::open_any(files, path).await?;
    let mut highest: Option<LogIndex> = None;
    let scanned = scan(&segment, None, |_, record| {
        if let Record::Append { id, .. } = record {
            highest = highest.max(Some(id.index));
        }
        Ok(())
    })
    .await?;
    let tail = classify_tail(&segment, scanned.end).await?;
    let content = SegmentContent {
        file: path.to_owned(),
        bytes: segment.bytes,
        records: scanned.records,
        end: scanned.end,
        highest,
    };
    Ok(Some((content, (!tail.clean).then_some(scanned.end))))
}
