//! Creates a new cluster from a backup.
//!
//! `confman restore` only copies a verified backup to the file `restore/backup` in an empty data directory. The
//! identity of the node is in its configuration, which `confman serve` reads. The first start converts the backup to
//! the state of a node that was brought up to date with a snapshot, in this order:
//!
//! 1. the identity of the data directory, with a new storage id (`identity`);
//! 2. a snapshot with all rows, in which this node is the only member;
//!    for each further Raft group in the backup, its snapshot, its log and its record (`groups`);
//! 3. a log that contains only a vote, and ends where the snapshot does;
//! 4. `restore/backup` is removed durably.
//!
//! Each step is durable before the next one begins, and does nothing if an earlier start has completed it. The next
//! start therefore continues after a crash at any time. The node does not communicate with others before the last step.
//! The store is then filled from the snapshot, as after any loss of the store.
//!
//! The term of the vote is higher than all terms in the backup, and at least the current time in seconds. The version
//! tokens of writes that are not in the backup are therefore never used for other writes. The nodes of the old cluster
//! and this one have different storage ids for the same node, so they refuse each other.
//!
//! A restore records its log index in the summary of each group, and older timers and hooks do not run. To restore a data
//! directory, the command first opens a copy as a node would, without Raft, and makes a backup of it (`salvage`).

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use confman_consensus::raft::{self, Member};
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, Level, LogId, NodeId, Term};
use confman_core::host::{File, Files, Host};
use confman_storage::keys::meta;
use confman_storage::log::{LogError, SnapshotRows, Snapshots, Wal, WalSettings, snapshot};
use openraft::AsyncRuntime;

use super::ReplicaRecord;
use super::groups::Scope;

const DIR: &str = "restore";
/// The backup that the next start will restore.
pub const STAGED: &str = "restore/backup";
/// The backup while it is copied.
pub const BEFORE_RENAME: &str = "restore/backup.tmp";
limits! {
    PIECE_BYTES: usize = 1 << 20;
}

/// A backup that cannot be restored. Every message says what to do.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    #[error("{STAGED}: {0}; check the disk (space, permissions, hardware), then try again")]
    Io(#[from] io::Error),
    #[error("{0}")]
    Log(#[from] LogError),
    #[error(
        "{STAGED} in the data directory is damaged at offset {offset}: {what}. Run `confman restore` again with an \
         empty directory and a backup that `confman inspect` reports as valid"
    )]
    Damaged { offset: u64, what: String },
    #[error(
        "`confman restore` was interrupted in this data directory ({BEFORE_RENAME} exists, {STAGED} does not): remove \
         the directory, and run the command again"
    )]
    Interrupted,
    #[error(
        "the data directory contains a backup to restore ({STAGED}), but it also contains other data ({what}), and a \
         restore needs an empty directory. To continue with the other data, move {STAGED} away"
    )]
    NotEmpty { what: String },
    #[error(
        "the file lacks group {0}: it is an incomplete backup, or the snapshot of one of several groups. Use \
         a file that `confman backup` has written"
    )]
    GroupMissing(GroupId),
    #[error(
        "groups 0 and {0} in the file do not belong together: one of them is from before their split, or from another \
         cluster. Use newer snapshots, or a file that `confman backup` has written"
    )]
    GroupUnrelated(GroupId),
}

/// Copies a backup into a data directory. When this returns, the next start will restore it. The caller has checked
/// that the backup is valid and the directory is empty.
pub async fn stage(files: &dyn Files, source: Arc<dyn File>) -> Result<(), RestoreError> {
    files.create_dir(DIR).await?;
    files.sync_dir("").await?;
    match files.remove(BEFORE_RENAME).await {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error.into()),
        _ => {}
    }
    let file = files.create(BEFORE_RENAME).await?;
    let mut at = 0;
    loop {
        let piece = source.read_at(at, PIECE_BYTES.get()).await?;
        if piece.is_empty() {
            break;
        }
        let len = piece.len() as u64;
        file.write_at(at, piece).await?;
        at += len;
    }
    file.sync().await?;
    // Verifies what was written, not what was read.
    check_groups(&summaries(files, BEFORE_RENAME).await.map_err(damaged)?)?;
    files.rename(BEFORE_RENAME, STAGED).await?;
    files.sync_dir(DIR).await?;
    Ok(())
}

/// Reads a whole backup, and returns the summary of each group in it.
async fn summaries(files: &dyn Files, path: &str) -> Result<BTreeMap<GroupId, meta::Summary>, LogError> {
    let (mut section, mut found) = (Some(snapshot::read_backup(files, path).await?), BTreeMap::new());
    while let Some((_, mut rows)) = section {
        let (summary_key, summary) = (meta::summary_key(rows.group()), found.entry(rows.group()).or_default());
        while let Some(chunk) = rows.next_chunk().await? {
            if let Some((_, row)) = chunk.iter().find(|(key, _)| *key == summary_key) {
                *summary = meta::decode_summary(row).unwrap_or_default();
            }
        }
        section = rows.next_section().await?;
    }
    Ok(found)
}

/// Checks that the sections are exactly the groups that were split off their group 0. An operator can join snapshots of
/// different ages into one file.
fn check_groups(summaries: &BTreeMap<GroupId, meta::Summary>) -> Result<(), RestoreError> {
    let main = summaries.get(&GroupId::MAIN).ok_or(RestoreError::GroupMissing(GroupId::MAIN))?;
    if let Some(group) = main.registry.ids().find(|group| !summaries.contains_key(group)) {
        return Err(RestoreError::GroupMissing(group));
    }
    let belongs = |group: GroupId, other: &meta::Summary| {
        let birth = other.registry.birth(group);
        birth.is_some() && birth == main.registry.birth(group) && other.cursor_key == main.cursor_key
    };
    match summaries.iter().find(|(group, other)| **group != GroupId::MAIN && !belongs(**group, other)) {
        Some((group, _)) => Err(RestoreError::GroupUnrelated(*group)),
        None => Ok(()),
    }
}

fn damaged(error: LogError) -> RestoreError {
    match error {
        LogError::Damaged { offset, what, .. } => RestoreError::Damaged { offset, what },
        other => RestoreError::Log(other),
    }
}

/// The only member of the restored cluster.
#[derive(Clone, Debug)]
pub(super) struct FirstMember {
    pub node: NodeId,
    pub member: Member,
}

/// A restore in progress.
pub(super) struct Restore {
    last: LogId,
    group: GroupId,
    node: NodeId,
}

/// The first part: if a backup is waiting, makes it the current snapshot, with `first_member` as the only member.
/// `applied` is the last entry in the store, which must be empty.
pub(super) async fn begin<R: AsyncRuntime>(
    host: &Host,
    settings: WalSettings,
    snapshots: &Snapshots,
    applied: Option<LogId>,
    first_member: &FirstMember,
) -> Result<Option<Restore>, RestoreError> {
    let (found, mut rows) = match snapshot::read_backup(&*host.files, STAGED).await {
        Ok(found) => found,
        Err(LogError::Io { source, .. }) if source.kind() == io::ErrorKind::NotFound => {
            let half = host.files.list(DIR).await?.iter().any(|name| BEFORE_RENAME.ends_with(name));
            return if half { Err(RestoreError::Interrupted) } else { Ok(None) };
        }
        Err(error) => return Err(damaged(error)),
    };
    if let Some(applied) = applied {
        return Err(RestoreError::NotEmpty { what: format!("a store at {applied}") });
    }
    if rows.group() != GroupId::MAIN {
        return Err(RestoreError::GroupMissing(GroupId::MAIN));
    }
    let main = adopt::<R>(snapshots, found.last, &mut rows, first_member).await?;
    while let Some((found, next)) = rows.next_section().await.map_err(damaged)? {
        rows = next;
        let group = rows.group();
        let other = adopt::<R>(&Snapshots::open(host, group).await?, found.last, &mut rows, first_member).await?;
        // The replica opens this log again later.
        let scope = Scope::new(host, first_member.node, group);
        other.vote::<R>(host, &Wal::open(&scope.host, group, settings, None).await?).await?;
        scope.close().await;
        ReplicaRecord::Running { votes_from: found.last }.write(&*host.files, group).await?;
    }
    Ok(Some(main))
}

/// Makes the section of a group its snapshot.
async fn adopt<R: AsyncRuntime>(
    snapshots: &Snapshots,
    last: LogId,
    rows: &mut SnapshotRows,
    first_member: &FirstMember,
) -> Result<Restore, RestoreError> {
    let (group, node) = (rows.group(), first_member.node);
    let not_empty = |what: String| Err(RestoreError::NotEmpty { what });
    tracing::info!(%group, revision = %last, "restoring a backup into a new cluster");
    let membership = raft::membership_of_one::<R>(last, first_member.node, first_member.member.clone());
    let (key, value) = (meta::membership_key(group), meta::encode_membership(last, &membership));
    let change = |row: (Bytes, Bytes)| if row.0 == key { (row.0, value.clone()) } else { row };
    let summary_key = meta::summary_key(group);
    let change = |row: (Bytes, Bytes)| match (row.0 == summary_key).then(|| meta::decode_summary(&row.1)) {
        Some(Ok(mut summary)) => {
            if group == GroupId::MAIN && !summary.registry.is_unused() {
                summary.registry = Arc::new(summary.registry.restored(node));
            }
            // This stops timers and hooks.
            summary.restored = (summary.level >= Level::REVIEWS).then_some(last.index);
            (row.0, meta::encode_summary(&summary))
        }
        _ => change(row),
    };
    let meta = snapshot::SnapshotMeta { last, membership };
    let current = snapshots.adopt(meta, rows, change).await.map_err(damaged)?;
    if current.meta().last != last {
        return not_empty(format!("a snapshot at {}", current.meta().last));
    }
    Ok(Restore { last, group, node })
}

impl Restore {
    /// The second part: saves the vote, unless an earlier start has done it. The log must then still be purged up to
    /// the snapshot, as for any snapshot that is newer than the log.
    pub async fn vote<R: AsyncRuntime>(&self, host: &Host, wal: &Wal) -> Result<(), RestoreError> {
        if let Some(end) = wal.last().filter(|end| *end != self.last) {
            return Err(RestoreError::NotEmpty { what: format!("a log that ends at {end}") });
        }
        if wal.vote().is_none() {
            let seconds = self.group.base_term().0 + host.clock.wall().0 / 1000;
            let term = Term(seconds.max(self.last.term.0 + 1));
            wal.save_vote(raft::vote_for_itself::<R>(term, self.node)).await?;
        }
        Ok(())
    }

    /// The last part. From now on this is a normal node.
    pub async fn finish(self, host: &Host) -> Result<(), RestoreError> {
        host.files.remove(STAGED).await?;
        host.files.sync_dir(DIR).await?;
        tracing::info!(revision = %self.last, "restored the backup");
        Ok(())
    }
}
