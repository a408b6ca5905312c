//! The task that writes the log: it takes all queued operations, writes them, syncs once, and completes them in order.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::limits::{LOG_BATCH_BYTES, limits};
use confman_core::base::{GroupId, LogId, LogIndex, Monotonic};
use confman_core::host::{Host, Pace};
use confman_core::metrics::Durations;
use tokio::sync::{mpsc, oneshot};

use super::index::EntryIndex;
use super::record::Record;
use super::segment::Segment;
use super::timeline::{Step, Timeline};
use super::writer::Writer;
use super::{LogEntry, LogError};

limits! {
    /// How long a committed id waits for an operation to be written with. A write of its own would delay that
    /// operation.
    COMMITTED_DELAY: Duration = Duration::from_millis(10);
}

/// Called once an operation is durable, or has failed.
pub type Done = Box<dyn FnOnce(io::Result<()>) + Send>;

/// An operation that waits to be written.
pub struct Queued {
    pub op: Op,
    pub done: Done,
}

pub enum Op {
    Append {
        entries: Vec<LogEntry>,
        first_ticket: u64,
    },
    Truncate(Option<LogId>),
    Vote(Bytes),
    Purge(LogId),
    /// Begins a new segment, and sets the highest index in the earlier ones.
    Roll(Arc<OnceLock<LogIndex>>),
}

impl Op {
    fn payload_bytes(&self) -> usize {
        match self {
            Op::Append { entries, .. } => entries.iter().map(|entry| entry.payload.len()).sum(),
            Op::Truncate(_) | Op::Vote(_) | Op::Purge(_) | Op::Roll(_) => 0,
        }
    }
}

/// The state that the handles and the flusher share. With a lock, an append joins the next batch while the flusher
/// waits for the disk.
pub struct Shared {
    pub host: Host,
    pub group: GroupId,
    pub timeline: Timeline,
    /// How long syncs take, with the write before them.
    pub sync_times: Arc<Durations>,
    pub syncs: Pace,
    state: Mutex<State>,
}

/// The contents of the log, including operations that are not synced yet.
pub struct State {
    pub index: EntryIndex,
    pub queue: VecDeque<Queued>,
    pub next_ticket: u64,
    /// The last synced vote.
    pub vote: Option<Bytes>,
    pub committed: Option<LogId>,
    pub committed_to_write: bool,
    /// The last entry that is known to be synced. Never greater than the target of a pending truncation.
    pub synced: Option<LogId>,
    /// The targets of pending truncations.
    pub truncations: VecDeque<Option<LogId>>,
    pub waiters: Vec<(LogIndex, oneshot::Sender<io::Result<()>>)>,
    /// When the flusher took the operations that it is writing.
    pub busy_since: Option<Monotonic>,
    /// Open segments, for reading.
    pub segments: BTreeMap<u32, Segment>,
    /// Why the log failed. A failure is final.
    pub failed: Option<(io::ErrorKind, String)>,
}

impl Shared {
    pub fn new(host: Host, group: GroupId, state: State) -> Shared {
        Shared {
            host,
            group,
            timeline: Timeline::default(),
            sync_times: Arc::default(),
            syncs: Pace::default(),
            state: Mutex::new(state),
        }
    }

    pub fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("a panic under this lock stops the node")
    }
}

impl State {
    pub fn failure(&self) -> Option<io::Error> {
        self.failed.as_ref().map(|(kind, reason)| io::Error::new(*kind, reason.clone()))
    }

    /// Whether all entries up to `index` are durable: synced, or purged and thus in a durable snapshot.
    pub fn is_synced(&self, index: LogIndex) -> bool {
        let upto = Some(index);
        self.synced.map(|id| id.index) >= upto || self.index.purged().map(|id| id.index) >= upto
    }

    /// Removes and returns the waiters whose entry is durable.
    pub fn take_satisfied(&mut self) -> Vec<oneshot::Sender<io::Result<()>>> {
        let (satisfied, waiting) =
            std::mem::take(&mut self.waiters).into_iter().partition(|(index, _)| self.is_synced(*index));
        self.waiters = waiting;
        Vec::from_iter(satisfied).into_iter().map(|(_, waiter)| waiter).collect()
    }

    fn take_batch(&mut self, now: Monotonic) -> (Vec<Queued>, Option<LogId>) {
        let (mut batch, mut bytes) = (Vec::new(), 0);
        while let Some(queued) = self.queue.front() {
            bytes += queued.op.payload_bytes();
            if bytes > LOG_BATCH_BYTES.get() && !batch.is_empty() {
                break;
            }
            batch.extend(self.queue.pop_front());
        }
        // The committed entry may still be queued. If its id were written first, a power loss could remove the entry
        // but not the id, and whatever entry is then the last one would count as committed.
        let is_after_its_entry = self.queue.is_empty();
        let committed = self.committed.filter(|_| is_after_its_entry && std::mem::take(&mut self.committed_to_write));
        let is_idle = batch.is_empty() && committed.is_none();
        self.busy_since = (!is_idle).then_some(now);
        (batch, committed)
    }
}

/// An encoded entry: index, ticket, segment, offset.
type Unlocated = (LogIndex, u64, u32, u32);

pub struct Flusher {
    shared: Arc<Shared>,
    writer: Writer,
    /// Encoded entries. The index gets their locations once they are written.
    unlocated: Vec<Unlocated>,
    /// Taken from the queue, but not encoded yet.
    batch: VecDeque<Queued>,
    /// Encoded operations, which complete with the next sync.
    unsynced: Vec<Queued>,
    /// A committed id that did not fit into the segment. It is written with the next batch.
    committed_deferred: Option<LogId>,
}

impl Flusher {
    pub fn new(shared: Arc<Shared>, writer: Writer) -> Flusher {
        Flusher {
            shared,
            writer,
            unlocated: Vec::new(),
            batch: VecDeque::new(),
            unsynced: Vec::new(),
            committed_deferred: None,
        }
    }

    /// Runs until the last handle is dropped and everything is written, or until the disk fails.
    pub async fn run(mut self, mut wake: mpsc::Receiver<()>) {
        loop {
            let open = wake.recv().await.is_some();
            loop {
                self.delay_committed(&mut wake).await;
                let now = self.shared.host.clock.now();
                let (batch, committed) = self.shared.lock().take_batch(now);
                if batch.is_empty() && committed.is_none() {
                    break;
                }
                let flushed = if batch.is_empty() {
                    self.write_committed(committed).await
                } else {
                    self.flush(batch, committed).await
                };
                if let Err(error) = flushed {
                    return self.fail(error);
                }
            }
            if !open {
                return;
            }
        }
    }

    /// If there is only a committed id to write, waits a moment for an operation.
    async fn delay_committed(&mut self, wake: &mut mpsc::Receiver<()>) {
        let shared = &*self.shared;
        let is_alone = || {
            let state = shared.lock();
            state.committed_to_write && state.queue.is_empty()
        };
        if is_alone() {
            let queued = async { while is_alone() && wake.recv().await.is_some() {} };
            shared.host.until(shared.host.clock.now().after(COMMITTED_DELAY.get()), queued).await;
        }
    }

    async fn flush(&mut self, batch: Vec<Queued>, committed: Option<LogId>) -> Result<(), LogError> {
        self.batch.extend(batch);
        while let Some(queued) = self.batch.pop_front() {
            let encoded = self.encode(&queued.op).await;
            self.unsynced.push(queued);
            encoded?;
        }
        if let Some(committed) = committed.or(self.committed_deferred.take()) {
            self.put(&Record::Committed(committed)).await?;
        }
        self.write_and_sync().await?;
        self.remove_purged_segments().await;
        Ok(())
    }

    async fn encode(&mut self, op: &Op) -> Result<(), LogError> {
        match op {
            Op::Append { entries, first_ticket } => {
                for (entry, ticket) in entries.iter().zip(*first_ticket..) {
                    let record = Record::Append { id: entry.id, payload: entry.payload.clone() };
                    let (seq, offset) = self.put(&record).await?;
                    self.unlocated.push((entry.id.index, ticket, seq, offset));
                }
            }
            Op::Truncate(to) => drop(self.put(&Record::Truncate(*to)).await?),
            Op::Vote(vote) => drop(self.put(&Record::Vote(vote.clone())).await?),
            Op::Purge(upto) => drop(self.put(&Record::Purge(*upto)).await?),
            Op::Roll(highest) => {
                self.roll(0).await?;
                highest.get_or_init(|| self.writer.highest_index());
            }
        }
        Ok(())
    }

    /// Writes only the committed id, if there is room for it. This never causes a sync or a new segment.
    async fn write_committed(&mut self, committed: Option<LogId>) -> Result<(), LogError> {
        let Some(id) = committed else { return Ok(()) };
        let record = Record::Committed(id);
        if !self.writer.has_room(record.bytes()) {
            self.committed_deferred = committed;
            return Ok(());
        }
        self.writer.push(&record);
        self.writer.write_out().await
    }

    async fn put(&mut self, record: &Record) -> Result<(u32, u32), LogError> {
        if !self.writer.has_room(record.bytes()) {
            self.roll(record.bytes()).await?;
        } else if self.writer.is_full() {
            self.write_out().await?;
        }
        Ok(self.writer.push(record))
    }

    async fn roll(&mut self, record_bytes: u64) -> Result<(), LogError> {
        self.write_and_sync().await?;
        let segment = self.writer.roll(record_bytes).await?;
        self.shared.lock().segments.insert(segment.seq, segment);
        Ok(())
    }

    async fn write_out(&mut self) -> Result<(), LogError> {
        self.writer.write_out().await?;
        locate(&mut self.shared.lock(), &mut self.unlocated);
        Ok(())
    }

    /// Syncs everything that was written, and then completes the waiting operations in order.
    async fn write_and_sync(&mut self) -> Result<(), LogError> {
        let clock = &self.shared.host.clock;
        let began = clock.now();
        self.writer.write_and_sync().await?;
        let synced = clock.now();
        self.shared.syncs.record(began, synced);
        self.shared.sync_times.record(synced.since(began));
        for queued in &self.unsynced {
            if let Op::Append { entries, .. } = &queued.op
                && let (Some(first), Some(last)) = (entries.first(), entries.last())
            {
                self.shared.timeline.record(Step::Synced, first.id.index, last.id.index, synced);
            }
        }
        let meta = self.writer.meta();
        let satisfied = {
            let mut state = self.shared.lock();
            locate(&mut state, &mut self.unlocated);
            let truncated = self.unsynced.iter().filter(|queued| matches!(queued.op, Op::Truncate(_))).count();
            state.truncations.drain(..truncated);
            let limits = state.truncations.iter().copied();
            // A pending truncation has already removed the entries after its target.
            state.synced = limits.fold(meta.last, lower);
            state.vote.clone_from(&meta.vote);
            state.take_satisfied()
        };
        for queued in self.unsynced.drain(..) {
            (queued.done)(Ok(()));
        }
        for waiter in satisfied {
            // The receiver may have been dropped.
            let _ = waiter.send(Ok(()));
        }
        Ok(())
    }

    /// Everything that was written must be synced.
    pub async fn remove_purged_segments(&mut self) {
        while let Some((seq, path)) = self.writer.take_purged_segment() {
            self.shared.lock().segments.remove(&seq);
            if let Err(error) = self.shared.host.files.remove(&path).await {
                // It is removed when the log is opened again.
                tracing::warn!(group = %self.shared.group, file = path, %error, "cannot remove an old log segment");
            }
        }
    }

    /// A failed write or sync is final: the contents of the disk are unknown, so no later operation may succeed.
    fn fail(self, error: LogError) {
        let reason = format!("the log of group {} failed: {error}", self.shared.group);
        let kind = io::Error::from(error).kind();
        let (queue, waiters) = {
            let mut state = self.shared.lock();
            state.failed = Some((kind, reason.clone()));
            (std::mem::take(&mut state.queue), std::mem::take(&mut state.waiters))
        };
        self.shared.host.fatal(&reason);
        for queued in self.unsynced.into_iter().chain(self.batch).chain(queue) {
            (queued.done)(Err(io::Error::new(kind, reason.clone())));
        }
        for (_, waiter) in waiters {
            // The receiver may have been dropped.
            let _ = waiter.send(Err(io::Error::new(kind, reason.clone())));
        }
    }
}

/// Tells the index where the written entries are, so that they can be read from their files.
fn locate(state: &mut State, written: &mut Vec<Unlocated>) {
    for (index, ticket, seq, offset) in written.drain(..) {
        state.index.locate(index, ticket, seq, offset);
    }
    state.index.shrink_cache();
}

/// The id with the lower index, or `a` if they are equal.
pub fn lower(a: Option<LogId>, b: Option<LogId>) -> Option<LogId> {
    if b.map(|id| id.index) < a.map(|id| id.index) { b } else { a }
}
