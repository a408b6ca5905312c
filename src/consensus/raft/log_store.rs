//! `save_vote` and `truncate_after` return when everything before them is synced too. The committed id needs no sync of its own,
//! and Raft does not wait for a purge.

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

use confman_core::base::LogIndex;
use confman_core::base::limits::{APPEND_BYTES, limits};
use confman_core::host::Host;
use confman_storage::log::Wal;
use futures_util::{Stream, TryStreamExt, stream};
use openraft::storage::{IOFlushed, LogState, RaftLogStorage};
use openraft::{AsyncRuntime, OptionalSend, RaftLogReader};

use super::abstention::Abstention;
use super::codec;
use super::recent::RecentEntries;
use super::types::{Payload, RaftEntry, RaftLogId, Types, Vote, log_id_of, raft_log_id};

limits! {
    /// A command waits for the state machine in memory if its values are at most this long...
    PREFETCHED_VALUE_BYTES: usize = 1 << 10;
    /// ...and it is among the first so many entries of a commit.
    PREFETCHED_ENTRIES: u64 = 4096;
}

/// Implements openraft's log storage with the write-ahead log. The log is responsible for order and durability; this
/// type only converts, and keeps the last entries in memory.
#[derive(Clone)]
pub(super) struct LogStore {
    host: Host,
    wal: Wal,
    recent: Arc<RecentEntries>,
    pub(super) abstention: Arc<Abstention>,
}

impl LogStore {
    pub(super) fn new(host: Host, wal: Wal) -> LogStore {
        LogStore { host, wal, recent: Arc::default(), abstention: Arc::default() }
    }

    /// The entries from `from` up to but excluding `to`: at most `bytes_max` encoded bytes, but at least one entry if
    /// there is one.
    pub(super) async fn read(&self, from: u64, to: u64, bytes_max: usize) -> io::Result<Vec<RaftEntry>> {
        if let Some(entries) = self.recent.read(from, to, bytes_max) {
            return Ok(entries);
        }
        let entries = self.wal.read(LogIndex(from), LogIndex(to), bytes_max).await?;
        let bytes = entries.iter().map(|entry| entry.payload.len()).sum();
        self.host.compute(bytes, move || entries.into_iter().map(codec::raft_entry).collect()).await
    }
}

impl<R: AsyncRuntime> RaftLogReader<Types<R>> for LogStore {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> io::Result<Vec<RaftEntry>> {
        let (mut from, to) = bounds(&range);
        let mut entries = Vec::new();
        while from < to {
            let part = self.read(from, to, usize::MAX).await?;
            let Some(last) = part.last() else { break };
            from = last.log_id.index + 1;
            entries.extend(part);
        }
        Ok(entries)
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        self.wal.vote().map(|vote| codec::decode(&vote)).transpose()
    }

    /// openraft uses this only for the state machine, and keeps the whole range in memory, whatever its size. So blank
    /// entries stand in for all but a few small commands, and the state machine reads those itself.
    async fn entries_stream<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> impl Stream<Item = io::Result<RaftEntry>> + OptionalSend {
        let (from, to) = bounds(&range);
        let pieces = stream::try_unfold((self.clone(), from), move |(log, from)| async move {
            if from >= to {
                return Ok(None);
            }
            let piece = log.read(from, to, APPEND_BYTES.get()).await?;
            let next = piece.last().map(|last| last.log_id.index + 1);
            Ok::<_, io::Error>(next.map(|next| (stream::iter(piece.into_iter().map(Ok)), (log, next))))
        });
        Box::pin(pieces.try_flatten().map_ok(move |entry: RaftEntry| prefetched(entry, from)))
    }

    /// Limits an append by bytes as well as by entries.
    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<RaftEntry>> {
        self.read(start, end, APPEND_BYTES.get()).await
    }
}

impl<R: AsyncRuntime> RaftLogStorage<Types<R>> for LogStore {
    type LogReader = LogStore;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types<R>>> {
        Ok(LogState {
            last_purged_log_id: self.wal.purged().map(raft_log_id),
            last_log_id: self.wal.last().map(raft_log_id),
        })
    }

    async fn get_log_reader(&mut self) -> LogStore {
        self.clone()
    }

    /// A vote overrides the appends before it. It is therefore a record of the same log, which is synced after them.
    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        let save = self.wal.save_vote(codec::encode(vote));
        self.abstention.while_saving(&*self.host.clock, self.wal.last_sync_time(), save).await
    }

    async fn save_committed(&mut self, committed: Option<RaftLogId>) -> io::Result<()> {
        if let Some(committed) = committed {
            self.wal.save_committed(log_id_of(&committed));
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> io::Result<Option<RaftLogId>> {
        Ok(self.wal.committed().map(raft_log_id))
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types<R>>) -> io::Result<()>
    where
        I: IntoIterator<Item = RaftEntry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries: Vec<_> = entries.into_iter().collect();
        let bytes = entries.iter().map(codec::value_bytes).sum();
        let encode = move || {
            let encoded: Vec<_> = entries.iter().map(codec::log_entry).collect();
            (entries, encoded)
        };
        let (entries, encoded) = self.host.compute(bytes, encode).await;
        self.recent.append(entries.into_iter().zip(encoded.iter().map(|entry| entry.payload.len())));
        self.wal.append(encoded, Box::new(move |synced| callback.io_completed(synced)));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<RaftLogId>) -> io::Result<()> {
        self.recent.truncate_from(last.map_or(0, |last| last.index + 1));
        self.wal.truncate_after(last.map(|id| log_id_of(&id))).await
    }

    /// Does not wait for the disk, because openraft handles no heartbeats meanwhile. A crash can undo the purge, but
    /// only together with all later records.
    async fn purge(&mut self, upto: RaftLogId) -> io::Result<()> {
        self.recent.purge_before(upto.index + 1);
        self.wal.begin_purge(log_id_of(&upto));
        Ok(())
    }
}

/// What waits in memory for an entry of the commit that begins at `first`. openraft itself needs the memberships.
fn prefetched(mut entry: RaftEntry, first: u64) -> RaftEntry {
    let is_far = entry.log_id.index >= first + PREFETCHED_ENTRIES.get();
    let is_large = codec::value_bytes(&entry) > PREFETCHED_VALUE_BYTES.get();
    if matches!(entry.payload, Payload::Normal(_)) && (is_far || is_large) {
        entry.payload = Payload::Blank;
    }
    entry
}

/// The range as a half-open range of indexes.
fn bounds(range: &impl RangeBounds<u64>) -> (u64, u64) {
    let from = match range.start_bound() {
        Bound::Included(&at) => at,
        Bound::Excluded(&at) => at + 1,
        Bound::Unbounded => 0,
    };
    let to = match range.end_bound() {
        Bound::Included(&at) => at + 1,
        Bound::Excluded(&at) => at,
        Bound::Unbounded => u64::MAX,
    };
    (from, to)
}
