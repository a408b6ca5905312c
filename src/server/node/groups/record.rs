//! The file `groups/{group}`: what the other files of a group on this node are worth.
//!
//! It is a [`small_file`], and is never removed.
//!
//! With it, a replica keeps its promises:
//!
//! - Before its first vote, a node records in `groups/{group}` that it has made the replica. It never derives that group
//!   again.
//! - An empty replica neither votes nor campaigns until its log has reached the switch. So a voter that was away during the
//!   split fetches the state from any replica: the group may need its vote to get a leader (`node/groups/fetch.rs`).
//!   It asks again every second while it has neither the state nor a leader.
//! - When a group moves away, the record keeps the vote and the end of the log. If the group returns, the new replica has
//!   that vote, and abstains until its log is as long.

use std::collections::BTreeSet;
use std::io;

use bytes::Bytes;
use confman_core::base::{GroupId, LogId};
use confman_core::host::{Files, Host};
use confman_storage::log::{LOG_DIR, LogError};
use serde::{Deserialize, Serialize};

use crate::node::StartError;
use crate::node::small_file::{self, remove};

const DIR: &str = "groups";
const FORMAT: u8 = 1;

/// The order of variants is a stored format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReplicaRecord {
    /// The node has never taken part in the group. Its files are an unfinished copy.
    Unmade,
    /// The files are a replica. Written before its first vote, so the node never makes the group a second time.
    Running {
        /// See [`RaftSettings::votes_from`](confman_consensus::raft::RaftSettings::votes_from).
        votes_from: LogId,
    },
    /// The group has moved away, and its files are left over. If it returns, the new replica keeps the promises of the
    /// old one: it has its vote, and abstains until its log is as long.
    Removed { vote: Bytes, votes_from: LogId },
}

impl ReplicaRecord {
    /// The groups that have a record.
    pub async fn groups(files: &dyn Files) -> io::Result<BTreeSet<GroupId>> {
        Ok(files.list(DIR).await?.iter().filter_map(|name| name.parse().ok().map(GroupId)).collect())
    }

    /// `None` if the node has no files of the group.
    pub async fn read(files: &dyn Files, group: GroupId) -> Result<Option<ReplicaRecord>, LogError> {
        let path = format!("{DIR}/{group}");
        let failed = |source| LogError::Io { file: path.clone(), source };
        let record = small_file::read(files, &path, FORMAT).await?;
        if record.is_none() && !files_of(files, LOG_DIR, group).await.map_err(failed)?.is_empty() {
            let what = "the file is missing, but there is a log of this group".to_owned();
            return Err(LogError::Damaged { file: path, offset: 0, what });
        }
        Ok(record)
    }

    /// Replaces the record, durably.
    pub(in crate::node) async fn write(&self, files: &dyn Files, group: GroupId) -> io::Result<()> {
        files.create_dir(DIR).await?;
        files.sync_dir("").await?;
        small_file::replace(files, &format!("{DIR}/{group}"), FORMAT, self).await?;
        files.sync_dir(DIR).await
    }

    /// A process that crashed may have renamed a record without a sync.
    pub(super) async fn sync(files: &dyn Files) -> io::Result<()> {
        files.sync_dir(DIR).await
    }
}

/// Removes the log, the snapshots and the stores of a group, durably.
pub(super) async fn remove_data(host: &Host, group: GroupId) -> Result<(), StartError> {
    confman_storage::apply::remove_stores(host, group).await?;
    for dir in [LOG_DIR, confman_storage::log::snapshot::SNAPSHOT_DIR] {
        for path in files_of(&*host.files, dir, group).await? {
            remove(&*host.files, &path).await?;
        }
        host.files.sync_dir(dir).await?;
    }
    Ok(())
}

async fn files_of(files: &dyn Files, dir: &str, group: GroupId) -> io::Result<Vec<String>> {
    let prefix = format!("{group}-");
    Ok(files
        .list(dir)
        .await?
        .iter()
        .filter(|name| name.starts_with(&prefix))
        .map(|name| format!("{dir}/{name}"))
        .collect())
}

#[cfg(test)]
mod tests {
    use confman_core::host::fake;

    use super::*;

    #[tokio::test]
    async fn a_record_keeps_its_bytes_and_damage_is_detected() {
        let (host, group, votes_from) = (fake::host(), GroupId(1), LogId::new(2, 3));
        let files = &*host.host.files;
        assert_eq!(ReplicaRecord::read(files, group).await.unwrap(), None);
        for (record, bytes) in [
            (ReplicaRecord::Unmade, &[1, 0][..]),
            (ReplicaRecord::Running { votes_from }, &[1, 1, 2, 3]),
            (ReplicaRecord::Removed { vote: "v".into(), votes_from }, &[1, 2, 1, b'v', 2, 3]),
        ] {
            record.write(files, group).await.unwrap();
            assert_eq!(ReplicaRecord::read(files, group).await.unwrap(), Some(record));
            let file = files.open("groups/1").await.unwrap();
            assert_eq!(file.read_at(0, bytes.len()).await.unwrap(), bytes);
            file.write_at(1, vec![9].into()).await.unwrap();
            assert!(matches!(ReplicaRecord::read(files, group).await, Err(LogError::Damaged { .. })));
        }
        // Without its record, a replica would be made again.
        files.remove("groups/1").await.unwrap();
        files.create_dir(LOG_DIR).await.unwrap();
        files.create(&format!("{LOG_DIR}/1-0")).await.unwrap();
        assert!(matches!(ReplicaRecord::read(files, group).await, Err(LogError::Damaged { .. })));
    }
}
