use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::Disk;
use crate::runtime::{elapsed, sleep};

/// How often a call that hangs looks whether its fault has ended.
const HANG_STEP: Duration = Duration::from_millis(100);

/// A temporary fault of a disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskFault {
    /// Multiplies the time of syncs.
    SlowSyncs(u32),
    /// Multiplies the time of reads, writes and syncs.
    SlowIo(u32),
    /// The number of bytes that can still be written.
    Free(u64),
    /// The next sync fails.
    FailSync,
    /// The next read fails.
    FailRead,
    /// The next call takes this much longer, in milliseconds.
    Hang(u64),
    /// No sync completes before this time of the run.
    Stall(Duration),
    /// Other programs leave only this many bytes free, whatever the node writes or removes.
    Scarce(u64),
    /// Reads of files and stores take this much longer.
    LateReads(Duration),
    /// After the next commit, the store cannot write a table. It accepts no more commits until it is opened again.
    FailTable,
    /// Each sync of a file or a folder takes this much longer.
    LateSyncs(Duration),
    /// No sync of a file or a folder returns while the fault lasts.
    StuckSyncs,
    /// All calls of the stores wait while the fault lasts.
    HungStores,
    /// A quota, which the free space does not show, refuses new snapshots and the rewriting of stores.
    Quota,
}

/// The current faults of a disk by cause, so that the end of one does not end another.
#[derive(Default)]
pub(super) struct Wrongs {
    causes: BTreeSet<u64>,
    slow_syncs: BTreeMap<u64, u32>,
    slow_io: BTreeMap<u64, u32>,
    /// The maximum size of all files together.
    capacity: BTreeMap<u64, u64>,
    syncs_to_fail: BTreeSet<u64>,
    reads_to_fail: BTreeSet<u64>,
    hangs: BTreeMap<u64, u64>,
    stalls: BTreeMap<u64, Duration>,
    scarce: BTreeMap<u64, u64>,
    late_reads: BTreeMap<u64, Duration>,
    tables_to_fail: BTreeSet<u64>,
    late_syncs: BTreeMap<u64, Duration>,
    stuck_syncs: BTreeSet<u64>,
    hung_stores: BTreeSet<u64>,
    pub(super) quotas: BTreeSet<u64>,
}

impl Wrongs {
    pub(super) fn begin(&mut self, cause: u64, fault: DiskFault, used: u64) {
        self.causes.insert(cause);
        match fault {
            DiskFault::SlowSyncs(factor) => _ = self.slow_syncs.insert(cause, factor),
            DiskFault::SlowIo(factor) => _ = self.slow_io.insert(cause, factor),
            DiskFault::Free(bytes) => _ = self.capacity.insert(cause, used + bytes),
            DiskFault::FailSync => _ = self.syncs_to_fail.insert(cause),
            DiskFault::FailRead => _ = self.reads_to_fail.insert(cause),
            DiskFault::Hang(ms) => _ = self.hangs.insert(cause, ms),
            DiskFault::Stall(until) => _ = self.stalls.insert(cause, until),
            DiskFault::Scarce(bytes) => _ = self.scarce.insert(cause, bytes),
            DiskFault::LateReads(by) => _ = self.late_reads.insert(cause, by),
            DiskFault::LateSyncs(by) => _ = self.late_syncs.insert(cause, by),
            DiskFault::StuckSyncs => _ = self.stuck_syncs.insert(cause),
            DiskFault::HungStores => _ = self.hung_stores.insert(cause),
            DiskFault::Quota => _ = self.quotas.insert(cause),
            DiskFault::FailTable => _ = self.tables_to_fail.insert(cause),
        }
    }

    pub(super) fn is_any(&self) -> bool {
        !self.causes.is_empty()
    }

    pub(super) fn end(&mut self, cause: u64) {
        self.causes.remove(&cause);
        self.slow_syncs.remove(&cause);
        self.slow_io.remove(&cause);
        self.capacity.remove(&cause);
        self.syncs_to_fail.remove(&cause);
        self.reads_to_fail.remove(&cause);
        self.hangs.remove(&cause);
        self.stalls.remove(&cause);
        self.scarce.remove(&cause);
        self.late_reads.remove(&cause);
        self.tables_to_fail.remove(&cause);
        self.late_syncs.remove(&cause);
        self.stuck_syncs.remove(&cause);
        self.hung_stores.remove(&cause);
        self.quotas.remove(&cause);
    }

    pub(super) fn access_slowness(&self) -> u32 {
        self.slow_io.values().copied().max().unwrap_or(1).max(1)
    }

    pub(super) fn sync_slowness(&self) -> u32 {
        self.slow_syncs.values().copied().max().unwrap_or(1).max(self.access_slowness())
    }

    pub(super) fn capacity(&self) -> Option<u64> {
        self.capacity.values().copied().min()
    }

    /// The free space that other programs leave, if it is limited.
    pub(super) fn left_by_others(&self) -> Option<u64> {
        self.scarce.values().copied().min()
    }

    /// The time before which no sync completes.
    pub(super) fn stalls_until(&self) -> Duration {
        self.stalls.values().copied().max().unwrap_or_default()
    }

    pub(super) fn syncs_late_by(&self) -> Duration {
        self.late_syncs.values().copied().max().unwrap_or_default()
    }

    pub(super) fn sync_fails(&mut self) -> bool {
        self.syncs_to_fail.pop_first().is_some()
    }

    /// The additional time of this call.
    pub(super) fn hangs_for(&mut self) -> Duration {
        Duration::from_millis(self.hangs.pop_first().map_or(0, |(_, ms)| ms))
    }

    pub(super) fn read_fails(&mut self) -> bool {
        self.reads_to_fail.pop_first().is_some()
    }

    /// The additional time of each read.
    pub(super) fn reads_late_by(&self) -> Duration {
        self.late_reads.values().copied().max().unwrap_or_default()
    }

    pub(super) fn table_fails(&mut self) -> bool {
        self.tables_to_fail.pop_first().is_some()
    }
}

impl Disk {
    pub(super) async fn wait_while_stuck(&self) {
        while self.has(|wrongs| !wrongs.stuck_syncs.is_empty()) {
            sleep(HANG_STEP).await;
        }
    }

    /// If the stores hang, when to look again.
    pub fn stores_hang_until(&self) -> Option<Duration> {
        self.has(|wrongs| !wrongs.hung_stores.is_empty()).then(|| elapsed() + HANG_STEP)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_end_of_one_fault_leaves_the_others() {
        let mut wrongs = Wrongs::default();
        wrongs.begin(1, DiskFault::SlowSyncs(5), 0);
        wrongs.begin(2, DiskFault::SlowSyncs(30), 0);
        wrongs.begin(3, DiskFault::SlowIo(10), 0);
        wrongs.begin(4, DiskFault::Free(100), 7);
        wrongs.begin(5, DiskFault::Free(50), 7);
        assert_eq!((wrongs.sync_slowness(), wrongs.access_slowness(), wrongs.capacity()), (30, 10, Some(57)));
        wrongs.end(2);
        wrongs.end(5);
        assert_eq!((wrongs.sync_slowness(), wrongs.access_slowness(), wrongs.capacity()), (10, 10, Some(107)));
        wrongs.end(3);
        wrongs.end(4);
        assert_eq!((wrongs.sync_slowness(), wrongs.access_slowness(), wrongs.capacity()), (5, 1, None));
    }

    #[test]
    fn stalls_and_scarce_space_last_until_their_end() {
        let mut wrongs = Wrongs::default();
        assert_eq!((wrongs.stalls_until(), wrongs.left_by_others()), (Duration::ZERO, None));
        wrongs.begin(1, DiskFault::Stall(Duration::from_secs(5)), 0);
        wrongs.begin(2, DiskFault::Stall(Duration::from_secs(3)), 0);
        wrongs.begin(2, DiskFault::Scarce(100), 0);
        assert_eq!((wrongs.stalls_until(), wrongs.left_by_others()), (Duration::from_secs(5), Some(100)));
        wrongs.end(1);
        assert_eq!(wrongs.stalls_until(), Duration::from_secs(3));
        wrongs.end(2);
        assert_eq!((wrongs.stalls_until(), wrongs.left_by_others()), (Duration::ZERO, None));
    }

    #[test]
    fn a_failure_strikes_once_or_not_at_all() {
        let mut wrongs = Wrongs::default();
        wrongs.begin(1, DiskFault::FailSync, 0);
        wrongs.begin(2, DiskFault::FailRead, 0);
        wrongs.begin(3, DiskFault::FailRead, 0);
        wrongs.begin(4, DiskFault::Hang(5), 0);
        wrongs.end(3);
        assert!(wrongs.sync_fails() && !wrongs.sync_fails());
        assert!(wrongs.read_fails() && !wrongs.read_fails());
        assert_eq!([wrongs.hangs_for(), wrongs.hangs_for()], [Duration::from_millis(5), Duration::ZERO]);
        wrongs.begin(5, DiskFault::FailTable, 0);
        assert!(wrongs.table_fails() && !wrongs.table_fails());
    }

    #[test]
    fn reads_are_late_until_the_fault_ends() {
        let (mut wrongs, late) = (Wrongs::default(), Duration::from_millis(600));
        wrongs.begin(1, DiskFault::LateReads(late), 0);
        assert_eq!([wrongs.reads_late_by(), wrongs.reads_late_by()], [late, late]);
        wrongs.end(1);
        assert_eq!(wrongs.reads_late_by(), Duration::ZERO);
    }
}
