//! Opens the log: reads the segment files and repairs a torn end.

use std::collections::BTreeMap;

use confman_core::base::{GroupId, LogId, LogIndex};
use confman_core::host::{Files, Host};

use super::LogError;
use super::index::EntryIndex;
use super::record::{LogMeta, Record};
use super::scan::{Scan, Tail, classify_tail, scan};
use super::segment::{self, LOG_DIR, SEGMENT_HEADER_BYTES, Segment};

/// The contents of the log files, all of it durable.
pub struct Recovered {
    pub index: EntryIndex,
    pub meta: LogMeta,
    /// The segment for the next record. `None` in a new log.
    pub active: Option<Segment>,
    /// The offset of the next record, and its link.
    pub offset: u64,
    pub link: u32,
    /// An empty segment after the active one.
    pub next: Option<Segment>,
    /// All segments with records, and the highest index of an entry in each.
    pub segments: BTreeMap<u32, (Segment, Option<LogIndex>)>,
}

/// Reads the log of one group. Removes torn records and leftover files. Everything is synced when this returns.
pub async fn recover(host: &Host, group: GroupId, applied: Option<LogId>) -> Result<Recovered, LogError> {
    host.files.create_dir(LOG_DIR).await.map_err(LogError::io(LOG_DIR))?;
    host.files.sync_dir("").await.map_err(LogError::io("data directory"))?;
    let Survey { leftovers, used, next, next_tail, active_tail, replay } = survey(&*host.files, group, applied).await?;
    let active = used.last().map(|(segment, _)| segment.clone());
    let (offset, link, synced) = replay.end.as_ref().map_or((0, 0, 0), |end| (end.offset, end.link, end.synced));

    for (segment, tail, from) in [(&next, next_tail, SEGMENT_HEADER_BYTES), (&active, active_tail, offset)] {
        if let (Some(segment), Some(Tail { clean: false, .. })) = (segment, tail) {
            tracing::warn!(%group, file = segment.path, offset = from, "power was lost while records were written: removing the unsynced records");
            segment.zero_after(from).await?;
        }
    }
    if let Some(active) = &active {
        // A killed process may have left records that were written but not synced. From here on they count as durable.
        active.write_again(synced, offset).await?;
    }
    for name in leftovers {
        let path = format!("{LOG_DIR}/{name}");
        host.files.remove(&path).await.map_err(LogError::io(&path))?;
    }
    host.files.sync_dir(LOG_DIR).await.map_err(LogError::io(LOG_DIR))?;

    let segments = used.into_iter().map(|(segment, _)| {
        let highest = replay.highest.get(&segment.seq).copied();
        (segment.seq, (segment, highest))
    });
    let segments = segments.collect();
    let Replay { index, meta, .. } = replay;
    Ok(Recovered { index, meta, active, offset, link, next, segments })
}

/// The contents of the log files, and what recovery has to repair. Nothing is changed yet.
pub struct Survey {
    /// Files that are no longer needed.
    pub leftovers: Vec<String>,
    /// The segments with records, in order. The next record goes into the last one.
    pub used: Vec<(Segment, Scan)>,
    /// An empty segment after them.
    pub next: Option<Segment>,
    pub next_tail: Option<Tail>,
    /// What follows the records of the last used segment.
    pub active_tail: Option<Tail>,
    pub replay: Replay,
}

/// Reads the log of one group, and classifies its end. `applied` is that of [`recover`].
pub async fn survey(files: &dyn Files, group: GroupId, applied: Option<LogId>) -> Result<Survey, LogError> {
    let listed = files.list(LOG_DIR).await.map_err(LogError::io(LOG_DIR))?;
    let mut leftovers: Vec<String> = listed.iter().filter(|name| segment::is_temporary(group, name)).cloned().collect();
    let mut seqs: Vec<u32> = listed.iter().filter_map(|name| segment::parse_name(group, name)).collect();
    seqs.sort_unstable();
    // The removal of old segments is not synced, so any of them may reappear. Only the contiguous run at the end
    // counts.
    let run_start = (1..seqs.len()).rev().find(|at| seqs[at - 1] + 1 != seqs[*at]).unwrap_or(0);
    leftovers.extend(seqs.drain(..run_start).map(|seq| segment::path(group, seq)[LOG_DIR.len() + 1..].to_owned()));

    let mut replay = Replay::new();
    let (mut used, mut unused): (Vec<(Segment, Scan)>, Vec<Segment>) = (Vec::new(), Vec::new());
    for seq in seqs {
        let segment = Segment::open(files, group, seq).await?;
        let before = replay.end.as_ref().map(|end| end.link);
        let scanned = scan(&segment, before, |offset, record| {
            if let Some(skipped) = unused.first() {
                let what =
                    format!("the first record of the segment is invalid, but {} was started after it", segment.path);
                return Err(LogError::damaged(&skipped.path, SEGMENT_HEADER_BYTES, what));
            }
            replay.take(&segment, offset, record)
        });
        let scanned = scanned.await?;
        if scanned.records == 0 {
            unused.push(segment);
            continue;
        }
        let Scan { end: offset, link, synced, .. } = scanned;
        replay.end = Some(End { path: segment.path.clone(), offset, link, synced });
        used.push((segment, scanned));
    }
    let next = prepared_segment(unused, used.is_empty())?;
    let offset = replay.end.as_ref().map_or(0, |end| end.offset);
    let next_tail = match &next {
        Some(next) => Some(classify_tail(next, SEGMENT_HEADER_BYTES).await?),
        None => None,
    };
    let active = used.last().map(|(segment, _)| segment);
    let active_tail = match active {
        Some(active) => Some(classify_tail(active, offset).await?),
        None => None,
    };
    if let (Some(active), Some(Tail { clean: false, .. }), Some(Tail { any_record: true, .. })) =
        (active, active_tail, next_tail)
    {
        // A segment is synced before the next one gets its first record.
        return Err(LogError::damaged(
            &active.path,
            offset,
            "a later segment proves that there was a valid record here",
        ));
    }
    let place = active.map_or((LOG_DIR, 0), |active| (active.path.as_str(), offset));
    replay.check(applied).map_err(|what| LogError::damaged(place.0, place.1, what))?;
    Ok(Survey { leftovers, used, next, next_tail, active_tail, replay })
}

/// Returns the empty segment that was prepared in advance. There is at most one, and only if the segment before it
/// contains synced records.
fn prepared_segment(unused: Vec<Segment>, fresh: bool) -> Result<Option<Segment>, LogError> {
    let mut unused = unused.into_iter();
    let next = unused.next();
    let Some(segment) = &next else { return Ok(None) };
    if unused.next().is_some() || (fresh && segment.seq != 1) {
        let what = "the first record of the segment is invalid, but other files prove that there was a valid one";
        return Err(LogError::damaged(&segment.path, SEGMENT_HEADER_BYTES, what));
    }
    Ok(next)
}

/// Where the valid records of a segment end.
pub struct End {
    path: String,
    pub offset: u64,
    link: u32,
    /// The segment is known to be synced up to this offset.
    synced: u64,
}

/// The contents of the log up to the last record that was read.
pub struct Replay {
    pub meta: LogMeta,
    pub index: EntryIndex,
    /// The end of the last segment that was read.
    pub end: Option<End>,
    /// The last entry in segments that were removed. All entries up to it must turn out to be purged.
    missing: Option<LogId>,
    pub highest: BTreeMap<u32, LogIndex>,
}

impl Replay {
    fn new() -> Replay {
        let index = EntryIndex::new(None);
        Replay { meta: LogMeta::default(), index, end: None, missing: None, highest: BTreeMap::new() }
    }

    fn take(&mut self, segment: &Segment, offset: u64, record: Record) -> Result<(), LogError> {
        let damaged = |what: String| LogError::damaged(&segment.path, offset, what);
        if let Record::Checkpoint { prev_end, meta } = &record {
            if let Some(end) = self.end.as_ref().filter(|end| end.offset != *prev_end) {
                let what = format!(
                    "the valid records end here, but {} proves that they continued up to {prev_end}",
                    segment.path
                );
                return Err(LogError::damaged(&end.path, end.offset, what));
            }
            self.take_checkpoint(segment.seq, meta).map_err(damaged)?;
        }
        self.meta.apply(&record);
        match &record {
            Record::Append { id, payload } => {
                if !self.index.can_append(id.index) {
                    let last = self.index.last().map_or("nothing".to_owned(), |last| last.to_string());
                    return Err(damaged(format!("entry {id} cannot follow {last}")));
                }
                let at = u32::try_from(offset).map_err(|_| damaged("the segment is too long".to_owned()))?;
                self.index.recover(*id, payload.len() as u64, segment.seq, at);
                let highest = self.highest.entry(segment.seq).or_insert(id.index);
                *highest = id.index.max(*highest);
            }
            Record::Truncate(to) => {
                let to_index = to.map(|id| id.index);
                if self.missing.is_some_and(|missing| Some(missing.index) > to_index) {
                    self.missing = *to;
                    self.index = EntryIndex::new(self.meta.last);
                } else {
                    self.index.truncate_after(*to);
                }
            }
            Record::Purge(upto) => self.index.purge(*upto),
            Record::Vote(_) | Record::Committed(_) | Record::Checkpoint { .. } => {}
        }
        Ok(())
    }

    fn take_checkpoint(&mut self, seq: u32, meta: &LogMeta) -> Result<(), String> {
        match self.end {
            Some(_) if *meta != self.meta => Err("the checkpoint contradicts the records before it".to_owned()),
            Some(_) => Ok(()),
            None if seq == 1 && *meta != LogMeta::default() => {
                Err("the first segment refers to an earlier one".to_owned())
            }
            None => {
                self.missing = meta.last.filter(|_| meta.last != meta.purged);
                self.index = EntryIndex::new(meta.last);
                Ok(())
            }
        }
    }

    /// Checks that no required entry is missing.
    fn check(&mut self, applied: Option<LogId>) -> Result<(), String> {
        if let Some(missing) = self.missing
            && self.meta.purged.is_none_or(|purged| purged.index < missing.index)
        {
            return Err(format!("the segment files with the entries up to {missing} are missing"));
        }
        let last = self.meta.last;
        if let Some(applied) = applied
            && last.is_none_or(|last| last.index < applied.index)
        {
            let last = last.map_or("nothing".to_owned(), |last| last.to_string());
            return Err(format!(
                "the store proves that the log was synced up to {applied}, but its valid records end at {last}"
            ));
        }
        Ok(())
    }
}
