//! The limits of the public API and of the protocol between nodes, and limits that only large loads reach. The
//! simulator lowers the latter.

use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The maximum length of a value, in UTF-8 bytes.
pub const VALUE_BYTES_MAX: usize = 1 << 20;
/// The maximum length of the plain text of a secret.
pub const SECRET_BYTES_MAX: usize = 512 << 10;
/// The maximum length of a request body: the longest value with every character escaped.
pub const BODY_BYTES_MAX: usize = 8 << 20;
/// The maximum number of names and values in the JSON of a request. The schemas of a policy have the most.
#[cfg(feature = "node")]
pub const JSON_NODES_MAX: usize = 600_000;
/// The maximum length of a page of a list, as JSON. A page ends early to stay below it. It is longer only if a single
/// item is.
pub const PAGE_BYTES_MAX: usize = 4 << 20;
/// The maximum length of a namespace as a file.
pub const FILE_BYTES_MAX: usize = 8 << 20;
/// The maximum length of an item as JSON without its texts: names of members, numbers, times, digests.
pub const ENTRY_JSON_BYTES: usize = 320;
pub const NAMESPACE_JSON_BYTES: usize = 160;
pub const AUDIT_EVENT_JSON_BYTES: usize = 768;
/// The maximum number of items on a page, and the default.
pub const PAGE_ITEMS_MAX: usize = 1000;
pub const PAGE_ITEMS_DEFAULT: usize = 50;
/// The maximum number of operations in a transaction, and of comparisons.
pub const TXN_OPS_MAX: usize = 512;
/// The maximum length of a namespace's description, in UTF-8 bytes.
pub const DESCRIPTION_BYTES_MAX: usize = 4 << 10;
/// The maximum length of a namespace's owner, in UTF-8 bytes.
pub const OWNER_BYTES_MAX: usize = 256;
/// The maximum number of Raft groups, with group 0.
pub const GROUPS_MAX: usize = 64;
/// The maximum number of routes by prefix.
pub const ROUTED_PREFIXES_MAX: usize = 256;
/// The maximum length of a frame between nodes. Appends and snapshot chunks are split to stay well below it.
pub const FRAME_BYTES_MAX: usize = 16 << 20;
/// The maximum length of a frame during the handshake. An unknown peer cannot make a node allocate more than this.
pub const HELLO_BYTES_MAX: usize = 4 << 10;
/// The maximum size of what one command removes from history, in bytes. A single row may be larger. See
/// [`TRIMMED_CHANGES`].
pub const TRIMMED_BYTES_MAX: usize = 4 << 20;
/// A chunk of a snapshot ends at the latest with the row that reaches this length.
pub const SNAPSHOT_CHUNK_BYTES_MAX: usize = 1 << 20;
/// The stack of a thread of a node. In an unoptimised build, the deepest schema needs a little more than Rust's 2 MiB.
pub const THREAD_STACK_BYTES: usize = 3 << 20;

/// An internal size, count or time. The simulator changes some limits for its whole process, so that small runs reach
/// them too.
pub struct Limit<T = usize> {
    name: &'static str,
    default: T,
    /// A time is in milliseconds.
    value: AtomicU64,
}

/// The value of a limit before its first use.
const UNUSED: u64 = u64::MAX;

static REPLACED: OnceLock<BTreeMap<String, usize>> = OnceLock::new();

/// Replaces limits, before the first node of the process starts. Only the first call counts. A limit has its name of
/// [`LIMITS`], or else its path in its crate, like `keys::scan::ROWS_MAX`. Times are in milliseconds.
pub fn replace(limits: BTreeMap<String, usize>) {
    REPLACED.get_or_init(|| limits);
}

impl<T> Limit<T> {
    pub const fn new(name: &'static str, default: T) -> Limit<T> {
        Limit { name, default, value: AtomicU64::new(UNUSED) }
    }
}

#[inline]
fn load(value: &AtomicU64, name: &str, default: u64) -> u64 {
    #[cold]
    fn first_use(value: &AtomicU64, name: &str, default: u64) -> u64 {
        let name = name.split_once("::").map_or(name, |(_, in_crate)| in_crate);
        let first = REPLACED.get().and_then(|all| all.get(name)).map_or(default, |limit| *limit as u64);
        value.compare_exchange(UNUSED, first, Ordering::Relaxed, Ordering::Relaxed).err().unwrap_or(first)
    }
    match value.load(Ordering::Relaxed) {
        UNUSED => first_use(value, name, default),
        value => value,
    }
}

impl Limit {
    pub fn get(&self) -> usize {
        load(&self.value, self.name, self.default as u64) as usize
    }

    /// A limit that affects the state must be set before the first node of the process starts.
    pub fn set(&self, limit: usize) {
        self.value.store((limit as u64).min(UNUSED - 1), Ordering::Relaxed);
    }
}

impl Limit<u32> {
    pub fn get(&self) -> u32 {
        load(&self.value, self.name, self.default.into()) as u32
    }
}

impl Limit<u64> {
    pub fn get(&self) -> u64 {
        load(&self.value, self.name, self.default)
    }
}

impl Limit<Duration> {
    pub fn get(&self) -> Duration {
        debug_assert!(self.default.subsec_nanos().is_multiple_of(1_000_000), "{} is not whole milliseconds", self.name);
        Duration::from_millis(load(&self.value, self.name, self.default.as_millis() as u64))
    }
}

/// Declares the limits of a module, like constants.
#[macro_export]
macro_rules! limits {
    ($($(#[doc = $doc:literal])* $visibility:vis $name:ident: $type:ty = $default:expr;)+) => {$(
        $(#[doc = $doc])*
        $visibility static $name: $crate::base::limits::Limit<$type> =
            $crate::base::limits::Limit::new(concat!(module_path!(), "::", stringify!($name)), $default);
    )+};
}
pub use limits;

macro_rules! shared_limits {
    ($($(#[doc = $doc:literal])+ $name:ident, $schedule_name:literal, $default:expr;)+) => {
        $($(#[doc = $doc])+ pub static $name: Limit = Limit::new($schedule_name, $default);)+

        /// The limits of this module, with their names in the schedules of the simulator.
        pub static LIMITS: &[(&str, &Limit)] = &[$(($schedule_name, &$name),)+];
    };
}

shared_limits! {
    /// The part of a page for its items. The rest is for the JSON around them, mainly for a cursor of a kilobyte.
    PAGE_ITEMS_BYTES, "pageBytes", PAGE_BYTES_MAX - (4 << 10);
    /// The size of the entries in one append frame, in bytes. A single entry may be larger. Several frames can be in
    /// flight, and a broken link wastes only the one that was arriving.
    APPEND_BYTES, "appendBytes", 256 << 10;
    /// A chunk of a snapshot ends with the row that reaches this length. Snapshot files are sent in pieces of the same
    /// length.
    SNAPSHOT_CHUNK_BYTES, "snapshotChunkBytes", SNAPSHOT_CHUNK_BYTES_MAX;
    /// The number of changes below the history floor that one command removes, with what they superseded. This takes
    /// some milliseconds. All nodes must use the same number, so another number is another format of the log (the same
    /// applies to [`TRIMMED_BYTES_MAX`]).
    TRIMMED_CHANGES, "trimmedChanges", 256;
    /// The number of log entries in one batch of the store, which is one atomic commit.
    BATCH_ENTRIES, "batchEntries", 512;
    /// A batch of the store is complete once its values have this size, in bytes.
    BATCH_BYTES, "batchBytes", 4 << 20;
    /// The payload that one sync of the log makes durable, in bytes. A single operation may be larger.
    LOG_BATCH_BYTES, "logBatchBytes", 16 << 20;
    /// The rows of a snapshot that are committed together while it is installed, in bytes.
    INSTALL_BATCH_BYTES, "installBatchBytes", 1 << 20;
    /// Longer values are not kept in memory: reading them takes longer than finding them, and a few of them would fill
    /// the memory.
    MEMORY_VALUE_BYTES, "memoryValueBytes", 1 << 10;
    /// The size of a block of the current rows in memory. A write copies one block. Smaller blocks need more memory.
    MEMORY_BLOCK_BYTES, "memoryBlockBytes", 3 << 10;
    /// The number of rows that are read from memory on the caller's thread. More would delay the other tasks of that
    /// thread.
    MEMORY_ROWS, "memoryRows", 128;
    /// The number of revisions that are kept in memory for watchers: some seconds of a busy cluster, so that a watcher
    /// can continue there after it lost its connection.
    WATCH_REVISIONS, "watchRevisions", 4096;
    /// The size of one read of the store for watchers, in bytes. A single revision may be larger.
    WATCH_BYTES, "watchBytes", 256 << 10;
    /// The number of changes that such a read skips before it ends early. This takes some milliseconds.
    CHANGES_PASSED, "changesPassed", 4096;
    /// How long a node continues to read new changes after the last watcher has left, in milliseconds. There is no
    /// watcher between two long polls.
    WATCH_LINGER_MS, "watchLingerMs", 60_000;
    /// A computation over this many bytes takes a tenth of a millisecond, which is less than the wait for another
    /// thread may take.
    COMPUTE_HERE_BYTES, "computeHereBytes", 64 << 10;
    /// Writes of at least this size wait for each other at the leader, so that a small write never waits for many of
    /// them.
    LARGE_WRITE_BYTES, "largeWriteBytes", 256 << 10;
    /// The total size of large writes in the log that are not applied yet.
    LARGE_WRITES_BYTES, "largeWritesBytes", 8 << 20;
    /// The size of the queued frames that are sent to a peer together, in bytes. A single frame may be larger.
    SEND_BYTES, "sendBytes", 1 << 20;
    /// The memory for the last log entries, in bytes: followers that are up to date get them from there. Older entries
    /// are read from disk. The entries of the last append may be larger.
    RECENT_ENTRIES_BYTES, "recentEntriesBytes", 2 << 20;
    /// Longer lists and files are read and sent in parts of about this size, in bytes.
    RESPONSE_PART_BYTES, "responsePartBytes", 1 << 20;
    /// A snapshot is due after this many log entries, however large the state is. Each entry since the last snapshot
    /// needs 24 bytes of memory, and a start reads all of them.
    SNAPSHOT_ENTRIES, "snapshotEntries", 1_000_000;
    /// The calls of a link that are queued or wait for a response. Raft needs only a few. Most are forwarded writes, of
    /// which the API admits about as many.
    LINK_CALLS, "linkCalls", 1024;
    /// The requests of a link and class that can be in progress, including those whose response is being sent.
    LINK_REQUESTS, "linkRequests", 512;
    /// The number of rows that a page of a list skips before it ends early, such as tombstones and other rows that are
    /// not part of the list. This takes some tens of milliseconds.
    ROWS_PASSED, "rowsPassed", 20_000;
    /// After this many appends to a follower without a pause, a new commit index waits for the next entries.
    BUSY_APPENDS, "busyAppends", 64;
}
