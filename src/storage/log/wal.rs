use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::{GroupId, LogId, LogIndex, Monotonic};
use confman_core::host::Host;
use confman_core::metrics::Metrics;
use tokio::sync::{mpsc, oneshot};

use super::flusher::{Done, Flusher, Op, Queued, Shared, State, lower};
use super::index::Source;
use super::read::read_entries;
use super::record::{APPEND_HEAD_BYTES, BODY_BYTES_MAX};
use super::recover::recover;
use super::timeline::{Step, Timeline};
use super::writer::Writer;
use super::{LogEntry, LogError, WalSettings};

/// The write-ahead log of one group: entries, vote and committed id. Cheap to clone. A single task writes it.
///
/// The methods describe the log with all submitted operations, synced or not, except [`Wal::vote`] and [`Wal::synced`].
/// After a failed write or sync all further operations fail, and the node stops.
#[derive(Clone)]
pub struct Wal {
    shared: Arc<Shared>,
    /// Holds one wake-up, because the flusher takes all queued operations. The flusher ends when the last handle is
    /// dropped.
    wake: mpsc::Sender<()>,
}

impl Wal {
    /// Opens the log, or creates an empty one. Removes records that were torn by a power loss, and refuses a damaged
    /// log.
    ///
    /// `applied` is the last id that the store has applied *from this log*, which proves that the log was synced up to
    /// there. Pass `None` if a snapshot contains everything that the store has applied. The entries up to `applied`
    /// must be in the log or purged.
    pub async fn open(
        host: &Host,
        group: GroupId,
        settings: WalSettings,
        applied: Option<LogId>,
    ) -> Result<Wal, LogError> {
        let recovered = recover(host, group, applied).await?;
        let writer = Writer::new(host, group, &settings, &recovered);
        let state = State {
            index: recovered.index,
            queue: VecDeque::new(),
            next_ticket: 1,
            vote: recovered.meta.vote,
            committed: still_committed(recovered.meta.committed, recovered.meta.last),
            committed_to_write: false,
            synced: recovered.meta.last,
            truncations: VecDeque::new(),
            waiters: Vec::new(),
            busy_since: None,
            segments: recovered.segments.into_iter().map(|(seq, (segment, _))| (seq, segment)).collect(),
            failed: None,
        };
        let shared = Arc::new(Shared::new(host.clone(), group, state));
        let (wake, woken) = mpsc::channel(1);
        let mut flusher = Flusher::new(shared.clone(), writer);
        // A power loss can bring removed segments back, with values that were erased.
        flusher.remove_purged_segments().await;
        host.spawn("log-flusher", flusher.run(woken));
        Ok(Wal { shared, wake })
    }

    fn wake(&self) {
        // A full channel already holds a wake-up. A closed one means that the log has failed, which every operation
        // reports.
        let _ = self.wake.try_send(());
    }

    /// Changes the state in memory, and queues the operation.
    fn submit(&self, op: Op, done: Done, change: impl FnOnce(&mut State)) {
        let mut state = self.shared.lock();
        if let Some(failure) = state.failure() {
            drop(state);
            return done(Err(failure));
        }
        change(&mut state);
        state.queue.push_back(Queued { op, done });
        let satisfied = state.take_satisfied();
        drop(state);
        for waiter in satisfied {
            // The receiver may have been dropped.
            let _ = waiter.send(Ok(()));
        }
        self.wake();
    }

    async fn submit_and_wait(&self, op: Op, change: impl FnOnce(&mut State)) -> io::Result<()> {
        let (tx, rx) = oneshot::channel();
        let done = Box::new(move |outcome| {
            // The receiver may have been dropped.
            let _ = tx.send(outcome);
        });
        self.submit(op, done, change);
        rx.await.unwrap_or_else(|_| Err(io::Error::other("the log was closed")))
    }

    /// Appends entries. They can be read when this returns. `done` is called once they are durable, in the order in
    /// which operations were submitted.
    ///
    /// # Panics
    /// If the first entry does not follow the last one of the log, or another entry does not follow the one before it.
    /// (The first entry ever can have any index.)
    pub fn append(&self, entries: Vec<LogEntry>, done: Done) {
        let too_long = |entry: &LogEntry| entry.payload.len() as u64 > BODY_BYTES_MAX - APPEND_HEAD_BYTES;
        if let Some(entry) = entries.iter().find(|entry| too_long(entry)) {
            let what = format!("entry {} has {} bytes", entry.id, entry.payload.len());
            return done(Err(io::Error::new(io::ErrorKind::InvalidInput, what)));
        }
        // The ticket is known only under the lock, so the operation is created there.
        let mut state = self.shared.lock();
        if let Some(failure) = state.failure() {
            drop(state);
            return done(Err(failure));
        }
        if let (Some(first), Some(last)) = (entries.first(), entries.last()) {
            let now = self.shared.host.clock.now();
            self.shared.timeline.record(Step::Appended, first.id.index, last.id.index, now);
        }
        let first_ticket = state.next_ticket;
        state.next_ticket += entries.len() as u64;
        for (entry, ticket) in entries.iter().zip(first_ticket..) {
            state.index.append(entry, ticket);
        }
        state.queue.push_back(Queued { op: Op::Append { entries, first_ticket }, done });
        drop(state);
        self.wake();
    }

    /// Records the vote. Returns once it is durable, and everything that was submitted before it.
    pub async fn save_vote(&self, vote: Bytes) -> io::Result<()> {
        if vote.len() as u64 > BODY_BYTES_MAX / 2 {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "the vote is too long"));
        }
        self.submit_and_wait(Op::Vote(vote), |_| {}).await
    }

    /// Records the committed id with the next write. It does not cause a sync, and nothing waits for it.
    pub fn save_committed(&self, committed: LogId) {
        let mut state = self.shared.lock();
        if state.committed == Some(committed) || state.failed.is_some() {
            return;
        }
        state.committed = Some(committed);
        state.committed_to_write = true;
        drop(state);
        self.wake();
    }

    /// Removes the entries after `last`. Returns once this is durable, and everything that was submitted before it.
    pub async fn truncate_after(&self, last: Option<LogId>) -> io::Result<()> {
        self.submit_and_wait(Op::Truncate(last), |state| {
            state.index.truncate_after(last);
            // Purged entries stay purged, and durable.
            let limit = if state.index.purged().map(|id| id.index) > last.map(|id| id.index) {
                state.index.purged()
            } else {
                last
            };
            state.synced = lower(state.synced, limit);
            state.truncations.push_back(limit);
        })
        .await
    }

    /// Removes the entries up to and including `upto`, which must be in a durable snapshot. If `upto` is greater than
    /// the last entry, no entry is left. Returns once this is durable.
    pub async fn purge(&self, upto: LogId) -> io::Result<()> {
        self.submit_and_wait(Op::Purge(upto), |state| state.index.purge(upto)).await
    }

    /// Like [`Wal::purge`], but does not wait for the disk.
    pub fn begin_purge(&self, upto: LogId) {
        self.submit(Op::Purge(upto), Box::new(drop), |state| state.index.purge(upto));
    }

    /// Begins a new segment. A purge up to the returned index removes all earlier ones.
    pub async fn roll(&self) -> io::Result<LogIndex> {
        let highest = Arc::<std::sync::OnceLock<LogIndex>>::default();
        self.submit_and_wait(Op::Roll(highest.clone()), |_| {}).await?;
        Ok(*highest.get().expect("the flusher sets it before it is done"))
    }

    /// The last durable vote.
    pub fn vote(&self) -> Option<Bytes> {
        self.shared.lock().vote.clone()
    }

    /// The committed id, as far as it was recorded. Never greater than the last entry.
    pub fn committed(&self) -> Option<LogId> {
        let state = self.shared.lock();
        lower(state.committed, state.index.last())
    }

    /// The last entry, or the purged id if there is none.
    pub fn last(&self) -> Option<LogId> {
        self.shared.lock().index.last()
    }

    pub fn purged(&self) -> Option<LogId> {
        self.shared.lock().index.purged()
    }

    /// The last entry known to be durable.
    pub fn synced(&self) -> Option<LogId> {
        self.shared.lock().synced
    }

    /// Since when the log is writing and syncing the same operations. `None` if it has nothing to do.
    pub fn busy_since(&self) -> Option<Monotonic> {
        self.shared.lock().busy_since
    }

    /// How long the last complete sync took, with the write before it.
    pub fn last_sync_time(&self) -> Duration {
        self.shared.syncs.last()
    }

    /// Returns once all entries up to and including `index` are durable on this node.
    pub async fn wait_synced(&self, index: LogIndex) -> io::Result<()> {
        let waiting = {
            let mut state = self.shared.lock();
            if let Some(failure) = state.failure() {
                return Err(failure);
            }
            if state.is_synced(index) {
                return Ok(());
            }
            let (tx, rx) = oneshot::channel();
            state.waiters.push((index, tx));
            rx
        };
        waiting.await.unwrap_or_else(|_| Err(io::Error::other("the log was closed")))
    }

    /// The id of the entry at `index`, which may also be the last purged one. `None` if there is none.
    pub fn id_at(&self, index: LogIndex) -> Option<LogId> {
        self.shared.lock().index.id_at(index)
    }

    /// Reads the existing entries from `from` up to but excluding `to`: at most `bytes_max` bytes of payload, but at
    /// least one entry.
    ///
    /// Damaged bytes stop the node.
    pub async fn read(&self, from: LogIndex, to: LogIndex, bytes_max: usize) -> io::Result<Vec<LogEntry>> {
        let (plan, segments) = {
            let state = self.shared.lock();
            let plan = state.index.plan(from, to, bytes_max);
            let mut segments = std::collections::BTreeMap::new();
            for (_, source) in &plan {
                if let Source::File { seq, .. } = source
                    && let Some(segment) = state.segments.get(seq)
                {
                    segments.entry(*seq).or_insert_with(|| segment.clone());
                }
            }
            (plan, segments)
        };
        read_entries(plan, &segments).await.map_err(|error| {
            if let LogError::Damaged { .. } = &error {
                self.shared.host.fatal(&format!("the log of group {}: {error}", self.shared.group));
            }
            error.into()
        })
    }

    /// When the newest entries were appended, synced, committed and applied.
    pub fn timeline(&self) -> &Timeline {
        &self.shared.timeline
    }

    /// How long the last syncs took.
    pub fn syncs(&self) -> &confman_core::host::Pace {
        &self.shared.syncs
    }

    /// Adds what the log measures.
    pub fn register(&self, metrics: &Metrics) {
        let times = self.shared.sync_times.clone();
        metrics.register(move |report| {
            report.durations("confman_log_sync_duration_seconds", "Time to write and sync the log.", &times)
        });
    }

    /// Payload bytes of the entries after `index`, or of all entries. They determine when to build a snapshot.
    pub fn bytes_after(&self, index: Option<LogIndex>) -> u64 {
        self.shared.lock().index.bytes_after(index)
    }
}

/// The committed id of a log that ends with `last`, if `recorded` was written as the committed id. Earlier versions
/// could write it before its entry, which a power loss then removed. If the last entry is of the same term, it was
/// committed too. Otherwise the committed id is unknown.
pub(super) fn still_committed(recorded: Option<LogId>, last: Option<LogId>) -> Option<LogId> {
    let (recorded, last) = (recorded?, last?);
    if recorded.index <= last.index { Some(recorded) } else { Some(last).filter(|last| last.term == recorded.term) }
}
