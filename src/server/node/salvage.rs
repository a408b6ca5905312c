//! Makes a backup from the data directories of stopped nodes, when the cluster cannot make one any more.
//!
//! Each replica is opened as at a start, which changes its files: the hosts must have copies of the directories. Its
//! log is applied up to the last entry that is known to be committed. Of each group, the newest replica counts.

use std::collections::BTreeMap;

use bytes::Bytes;
use confman_consensus::raft::{self, GroupStorage};
use confman_core::base::{GroupId, Level, LogId, NodeId, WallTime};
use confman_core::config::StorageConfig;
use confman_core::host::Host;
use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt, StreamExt, TryFutureExt};
use openraft::AsyncRuntime;

use super::{ReplicaRecord, StartError, backup, storage};

/// Nothing is appended or served, so only the level matters.
const STORAGE: StorageConfig = StorageConfig {
    segment_bytes: 1 << 20,
    snapshot_log_bytes: u64::MAX,
    reserve_bytes: 0,
    memory_bytes: 0,
    newest: Level::NEWEST,
};

/// Which log entries a salvage applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Entries {
    /// Those that the node knew to be committed.
    Committed,
    /// Also the entries after them. Each may have been acknowledged, or never have taken effect.
    All,
}

/// The state of one group in a salvage.
pub struct Salvaged {
    /// The last entry that was applied, and its log time.
    pub last: LogId,
    pub log_time: WallTime,
    /// The number of log entries after it.
    pub left_out: u64,
    storage: GroupStorage,
}

/// Why there is no backup. Every message says what to do.
#[derive(Debug, thiserror::Error)]
pub enum SalvageError {
    #[error(transparent)]
    Unreadable(#[from] StartError),
    #[error("there is no committed data: use the data directory of another node, or a backup")]
    Empty,
    #[error(
        "there is no replica of group {group}: also name the data directory of one of its nodes ({}), or use a backup",
        nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ")
    )]
    GroupMissing { group: GroupId, nodes: Vec<NodeId> },
}

/// The newest state of each group.
pub async fn salvage<R: AsyncRuntime>(
    hosts: &[Host],
    entries: Entries,
) -> Result<BTreeMap<GroupId, Salvaged>, SalvageError> {
    let mut newest = BTreeMap::<GroupId, Salvaged>::new();
    for host in hosts {
        // A replica of another group proves that its split is committed in group 0.
        let mut last_split = None;
        for group in running_groups(host).await?.into_iter().chain([GroupId::MAIN]) {
            let proven = last_split.filter(|_| group == GroupId::MAIN);
            let Some(found) = replica::<R>(host, group, entries, proven).await? else { continue };
            last_split = last_split.max(found.storage.apply.view().registry().birth(group));
            if newest.get(&group).is_none_or(|other| other.last < found.last) {
                newest.insert(group, found);
            }
        }
    }
    let registry = newest.get(&GroupId::MAIN).ok_or(SalvageError::Empty)?.storage.apply.view().registry().clone();
    match registry.groups.iter().find(|(group, _)| !newest.contains_key(group)) {
        Some((&group, state)) => {
            Err(SalvageError::GroupMissing { group, nodes: Vec::from_iter(state.members.nodes.clone()) })
        }
        None => Ok(newest),
    }
}

async fn running_groups(host: &Host) -> Result<Vec<GroupId>, StartError> {
    let mut running = Vec::new();
    for group in ReplicaRecord::groups(&*host.files).await? {
        if let Some(ReplicaRecord::Running { .. }) = ReplicaRecord::read(&*host.files, group).await? {
            running.push(group);
        }
    }
    Ok(running)
}

/// `None` if the replica has no state yet.
async fn replica<R: AsyncRuntime>(
    host: &Host,
    group: GroupId,
    entries: Entries,
    proven: Option<LogId>,
) -> Result<Option<Salvaged>, StartError> {
    let storage = storage::open::<R>(host, group, &STORAGE, &Default::default(), None).await?;
    let GroupStorage { wal, apply, snapshots } = &storage;
    let known = [
        wal.committed(),
        apply.status().applied,
        snapshots.current().map(|snapshot| snapshot.meta().last),
        proven.filter(|id| wal.id_at(id.index) == Some(*id)),
        wal.last().filter(|_| entries == Entries::All),
    ];
    let Some(last) = known.into_iter().flatten().max() else { return Ok(None) };
    raft::apply_log::<R>(host, &storage, last.index).await?;
    if !apply.view().registry().has(group) {
        return Ok(None);
    }
    let left_out = wal.last().map_or(0, |end| end.index.0.saturating_sub(last.index.0));
    Ok(Some(Salvaged { last, log_time: apply.status().log_time, left_out, storage }))
}

impl Salvaged {
    /// The section of the group in a backup. The sections of all groups, in the order of their numbers, are a backup.
    pub fn section(&self) -> BoxStream<'static, Result<Bytes, String>> {
        let GroupStorage { apply, snapshots, .. } = self.storage.clone();
        let opened = backup::open(apply, snapshots, 0);
        let bytes =
            opened.map_ok(|(_, bytes)| bytes).unwrap_or_else(|error| stream::iter([Err(error.to_string())]).boxed());
        bytes.flatten_stream().boxed()
    }
}
