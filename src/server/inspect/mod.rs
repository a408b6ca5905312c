//! Reads and verifies a log segment, a snapshot, a backup or a whole data directory, without a node and without
//! changing anything.
//!
//! | file | contents |
//! |---|---|
//! | here | a data directory: its parts, and whether they match each other |
//! | `state` | the rows of a store or a snapshot: each row, the state hash, the audit chain |
//! | `snapshot` | a snapshot file; a backup has the same format |
//! | `report` | the result |
//!
//! *Damage* is an invalid checksum, or anything that makes a node refuse, rebuild or stop. Normal traces of a crash are
//! reported as notes.

mod report;
mod snapshot;
mod state;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use confman_consensus::raft;
use confman_core::base::{GroupId, LogId};
use confman_core::host::{Files, StoreView};
use confman_storage::apply::{self, ApplyError};
use confman_storage::keys::{Steps, everything};
use confman_storage::log::survey::{self, LogContent, SegmentContent};
use confman_storage::log::{LOG_DIR, LogError, snapshot as snapshot_files};
use openraft::AsyncRuntime;
pub use report::{
    Damage, DirectoryReport, IdentityReport, LogReport, MemberReport, MembershipReport, Note, Report, SegmentReport,
    SnapshotReport, StateReport, StoreReport, TermReport, VoteReport,
};
pub use snapshot::check as check_snapshot;
pub use state::{StateCheck, name_row};

use crate::node::{IdentityError, ReplicaRecord, Served, event_file, identity, restore};

/// The files of a store, already checked, and a view of its rows. The caller provides it, because only `real/` knows
/// the storage engine.
pub struct StoreFiles {
    /// `None` if the files are damaged or missing.
    pub store: Option<Arc<dyn StoreView>>,
    pub damage: Vec<Damage>,
    pub bytes: u64,
}

/// Checks a data directory. `open_store` checks and opens a store by name.
pub async fn directory<R: AsyncRuntime>(
    files: &dyn Files,
    mut open_store: impl AsyncFnMut(&str) -> StoreFiles,
) -> Report {
    let mut report = Report::default();
    let identity = identity_of(files, &mut report).await;
    check_events(files, &mut report).await;
    let mut dir =
        DirectoryReport { identity, ..replica::<R>(files, GroupId::MAIN, &mut open_store, &mut report).await };
    let mut others = ReplicaRecord::groups(files).await.unwrap_or_default();
    others.extend(files.list(LOG_DIR).await.unwrap_or_default().iter().map(|name| group_of(name)));
    // A restore that was interrupted makes the replicas again.
    others.retain(|group| *group != GroupId::MAIN && dir.restore.is_none());
    for group in others {
        match ReplicaRecord::read(files, group).await {
            Ok(Some(ReplicaRecord::Running { .. })) => {
                dir.groups.insert(group, replica::<R>(files, group, &mut open_store, &mut report).await);
            }
            Ok(_) => {}
            Err(error) => report.log_error(error),
        }
    }
    if let Err(error) = Served::read(files).await {
        report.log_error(error);
    }
    report.directory = Some(dir);
    report
}

/// The group of a log segment or a snapshot.
fn group_of(name: &str) -> GroupId {
    name.split_once('-').and_then(|(group, _)| group.parse().ok()).map_or(GroupId::MAIN, GroupId)
}

/// Checks the store, the snapshots and the log of one group.
async fn replica<R: AsyncRuntime>(
    files: &dyn Files,
    group: GroupId,
    open_store: &mut impl AsyncFnMut(&str) -> StoreFiles,
    report: &mut Report,
) -> DirectoryReport {
    let store = match apply::current_store(files, group).await {
        Ok(Some(name)) => {
            let files = open_store(&name).await;
            Some(store::<R>(group, name, files, report))
        }
        Ok(None) => None,
        Err(ApplyError::File { path, what }) => {
            report.damaged(&path, None, what);
            None
        }
        Err(error) => {
            report.damaged("apply", None, error.to_string());
            None
        }
    };
    let mut dir =
        DirectoryReport { store, snapshots: snapshots::<R>(files, group, report).await, ..DirectoryReport::default() };
    if group == GroupId::MAIN
        && files.list("restore").await.is_ok_and(|names| names.iter().any(|name| restore::STAGED.ends_with(name)))
    {
        dir.restore = snapshot::check::<R>(files, restore::STAGED, report).await;
        report.note(restore::STAGED, None, "the next start creates a node from this backup");
    }
    let applied = dir.store.as_ref().and_then(|store| store.state.as_ref()?.applied);
    let newest = dir.snapshots.iter().map(|snapshot| snapshot.last).max();
    // Like a node at its start: entries that were applied from the log must be in the log, because they were synced
    // before. Entries that came with a snapshot do not have to be.
    let from_log = applied.filter(|applied| newest.is_none_or(|newest| newest < *applied));
    match survey::read(files, group, from_log).await {
        Ok(content) => {
            check_consistency(&content, applied, newest, dir.restore.is_some(), report);
            dir.log = Some(log::<R>(content, report));
        }
        Err(error) => report.log_error(error),
    }
    dir
}

/// Checks one file: a log segment, a snapshot or a backup.
pub async fn file<R: AsyncRuntime>(files: &dyn Files, path: &str) -> Report {
    let mut report = Report::default();
    match survey::read_segment(files, path).await {
        Ok(Some((segment, torn))) => {
            if let Some(offset) = torn {
                report.note(path, Some(offset), TORN);
            }
            report.segment = Some(segment_report(segment));
        }
        Ok(None) => report.snapshot = snapshot::check::<R>(files, path, &mut report).await,
        Err(error) => report.log_error(error),
    }
    report
}

const TORN: &str = "incomplete record: a power loss interrupted writes that were not acknowledged. The next start \
                    removes it";

async fn check_events(files: &dyn Files, report: &mut Report) {
    /// More than such a file can have.
    const BYTES_MAX: usize = 1 << 20;
    for name in [event_file::PREVIOUS, event_file::CURRENT] {
        let Ok(file) = files.open(name).await else { continue };
        match file.read_at(0, BYTES_MAX).await.map(|bytes| event_file::first_damage(&bytes)) {
            Ok(None) => {}
            Ok(offset) => report.damaged(name, offset, "invalid checksum. Only bug reports use this file: delete it"),
            Err(error) => report.damaged(name, None, error.to_string()),
        }
    }
}

async fn identity_of(files: &dyn Files, report: &mut Report) -> Option<IdentityReport> {
    match identity::look(files).await {
        Ok(Some(found)) => {
            Some(IdentityReport { cluster: found.cluster, node: found.node.0, storage: found.storage.to_string() })
        }
        Ok(None) => {
            if files.list(LOG_DIR).await.is_ok_and(|segments| !segments.is_empty()) {
                report.damaged("identity", None, IdentityError::Missing.to_string());
            }
            None
        }
        Err(IdentityError::Damaged(what)) => {
            report.damaged("identity", None, what);
            None
        }
        Err(error) => {
            report.damaged("identity", None, error.to_string());
            None
        }
    }
}

fn store<R: AsyncRuntime>(group: GroupId, name: String, files: StoreFiles, report: &mut Report) -> StoreReport {
    let StoreFiles { store, damage, bytes } = files;
    let file = format!("stores/{name}");
    report.damage.extend(damage);
    let Some(store) = store else {
        report.note(&file, None, "its rows were not checked. It can be rebuilt from snapshot and log");
        return StoreReport { name, bytes, state: None };
    };
    let mut check = StateCheck::new(group);
    let mut steps = Steps::new(everything());
    loop {
        match steps.next(&*store, usize::MAX) {
            Ok(rows) if rows.is_empty() => break,
            Ok(rows) => rows.iter().for_each(|row| check.add(row)),
            Err(error) => {
                report.damaged(&file, None, error.what);
                return StoreReport { name, bytes, state: None };
            }
        }
    }
    // An empty store is valid: nothing was applied yet.
    if check.is_empty() {
        report.note(&file, None, "the store is empty. The next start fills it from snapshot and log");
        return StoreReport { name, bytes, state: None };
    }
    let state = Some(check.finish::<R>(&file, report));
    StoreReport { name, bytes, state }
}

async fn snapshots<R: AsyncRuntime>(files: &dyn Files, group: GroupId, report: &mut Report) -> Vec<SnapshotReport> {
    let mut found = Vec::new();
    for name in
        files.list(snapshot_files::SNAPSHOT_DIR).await.unwrap_or_default().iter().filter(|name| group_of(name) == group)
    {
        let path = format!("{}/{name}", snapshot_files::SNAPSHOT_DIR);
        if name.ends_with(".snap") {
            found.extend(snapshot::check::<R>(files, &path, report).await);
        } else if name.ends_with(".tmp") {
            report.note(&path, None, "an unfinished snapshot. The next start removes it");
        } else {
            report.note(&path, None, "set aside by a node, and no longer used");
        }
    }
    found
}

fn log<R: AsyncRuntime>(content: LogContent, report: &mut Report) -> LogReport {
    for (file, offset) in &content.torn {
        report.note(file, Some(*offset), TORN);
    }
    for file in &content.leftovers {
        report.note(file, None, "no longer needed. The next start removes it");
    }
    let vote = content.vote.as_ref().and_then(|vote| match raft::read_vote::<R>(vote) {
        Ok(vote) => Some(VoteReport { term: vote.term.0, node: vote.node.0, committed: vote.committed }),
        Err(error) => {
            report.damaged("log", None, format!("cannot read the vote: {error}"));
            None
        }
    });
    LogReport {
        segments: content.segments.into_iter().map(segment_report).collect(),
        vote,
        purged: content.purged,
        committed: content.committed,
        last: content.last,
        entries: content.entries,
        payload_bytes: content.payload_bytes,
    }
}

fn segment_report(segment: SegmentContent) -> SegmentReport {
    let SegmentContent { file, bytes, records, end, highest } = segment;
    SegmentReport { file, bytes, records, end, highest_index: highest.map(|index| index.0) }
}

/// Checks that log, store and snapshots match each other, like a node at its start.
fn check_consistency(
    content: &LogContent,
    applied: Option<LogId>,
    newest: Option<LogId>,
    restoring: bool,
    report: &mut Report,
) {
    if content.vote.is_none() && (applied.is_some() || newest.is_some()) && !restoring {
        report.damaged("log", None, "the log is missing, although the store or a snapshot contains entries of it");
        return;
    }
    let covered = applied.max(newest);
    if let Some(purged) = content.purged
        && covered.is_none_or(|covered| covered.index < purged.index)
    {
        let state = covered.map_or("are empty".to_owned(), |covered| format!("end at {covered}"));
        let what = format!("the log was purged up to {purged}, but store and snapshots {state}");
        report.damaged(snapshot_files::SNAPSHOT_DIR, None, what);
    }
    if let (Some(applied), Some(committed)) = (applied, content.committed)
        && applied.index < committed.index
    {
        let what = format!("the store ends at {applied}. The next start applies the log up to {committed}");
        report.note("stores", None, &what);
    }
    let end = content.last.max(newest);
    if let Some(applied) = applied
        && end.is_none_or(|end| end.index < applied.index)
    {
        let what =
            format!("the store has applied {applied}, which log and snapshots lack. The next start sets it aside");
        report.note("stores", None, &what);
    }
}

impl Report {
    fn log_error(&mut self, error: LogError) {
        match error {
            LogError::Damaged { file, offset, what } => self.damaged(&file, Some(offset), what),
            LogError::Io { file, source } => self.damaged(&file, None, format!("cannot be read: {source}")),
            LogError::NewerFormat { ref file, .. } => self.damaged(file, None, error.to_string()),
            LogError::Refused { file, what } => self.damaged(&file, None, what),
        }
    }
}
