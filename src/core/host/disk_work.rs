//! Decides whether work fits on the disk.

use std::fmt;

use crate::base::{AlarmName, LocalAlarm};

/// Work that needs space on the disk of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskWork {
    /// The next commits of a store.
    Commit,
    BuildSnapshot,
    ReceiveSnapshot,
    /// The same for a replica without a state, which frees nothing with it.
    ReceiveFirstSnapshot,
    InstallSnapshot,
    /// The rewriting of tables that frees a full disk.
    Reclaim,
    /// The usual merge of the tables of a store.
    Merge,
    Erasure,
    /// The copy for a new group.
    Split,
}

impl DiskWork {
    /// The free space that this work needs if it writes `bytes`. `reserve_bytes` is the setting `storage.reserveBytes`.
    pub fn needed_bytes(self, bytes: u64, reserve_bytes: u64) -> u64 {
        let floor_bytes = reserve_bytes / 8;
        let spare_bytes = match self {
            // Nothing else frees a disk on which the store already waits.
            DiskWork::Reclaim => floor_bytes / 2,
            // A replica must go on to get the entries that free its disk, and its log shrinks only after a snapshot.
            DiskWork::Commit | DiskWork::BuildSnapshot | DiskWork::ReceiveSnapshot | DiskWork::InstallSnapshot => {
                floor_bytes
            }
            // These can wait, so they must not make the node refuse writes.
            DiskWork::Merge | DiskWork::Erasure | DiskWork::Split | DiskWork::ReceiveFirstSnapshot => {
                reserve_bytes.saturating_add(floor_bytes)
            }
        };
        bytes.saturating_add(spare_bytes)
    }

    /// What a replica writes to receive a snapshot and install it. In between, it deletes `replaced_bytes`.
    pub fn bytes_of_catching_up(file_bytes: u64, replaced_bytes: u64) -> u64 {
        file_bytes.saturating_add(file_bytes.saturating_sub(replaced_bytes))
    }

    /// The alarm while this work waits. It asks for a little more, because the state grows until the space is free.
    pub fn alarm(self, needed_bytes: u64, free_bytes: u64) -> LocalAlarm {
        let asked_bytes = needed_bytes.saturating_add(needed_bytes / 16);
        let missing_mib = asked_bytes.saturating_sub(free_bytes).div_ceil(1 << 20).max(1);
        let detail = format!(
            "needs {missing_mib} MiB more free disk space for {self}. Free some space, enlarge the disk, or keep less \
             history. It then continues by itself"
        );
        LocalAlarm::new(AlarmName::DiskTight, detail)
    }
}

impl fmt::Display for DiskWork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            DiskWork::Commit => "the store",
            DiskWork::BuildSnapshot => "building a snapshot",
            DiskWork::ReceiveSnapshot | DiskWork::ReceiveFirstSnapshot => "receiving a snapshot",
            DiskWork::InstallSnapshot => "installing a snapshot",
            DiskWork::Reclaim => "freeing the space of old values",
            DiskWork::Merge => "merging the tables of the store",
            DiskWork::Erasure => "removing erased values from the files",
            DiskWork::Split => "the copy for a new group",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_work_that_frees_a_disk_may_use_its_reserve() {
        let needed = |work: DiskWork| work.needed_bytes(100, 1_600);
        assert!([DiskWork::Merge, DiskWork::Erasure, DiskWork::Split].into_iter().all(|work| needed(work) > 1_700));
        assert_eq!([DiskWork::BuildSnapshot, DiskWork::Reclaim].map(needed), [300, 200]);
        assert_eq!(DiskWork::Split.needed_bytes(u64::MAX, 1), u64::MAX);
    }

    #[test]
    fn catching_up_needs_the_file_and_its_store() {
        assert_eq!([0, 30, 500].map(|replaced| DiskWork::bytes_of_catching_up(100, replaced)), [200, 170, 100]);
    }

    #[test]
    fn the_alarm_rounds_the_missing_space_up() {
        let detail = DiskWork::Erasure.alarm((40 << 20) + 1, 30 << 20).detail;
        assert!(detail.starts_with("needs 13 MiB more free disk space for removing erased values"), "{detail}");
    }
}
