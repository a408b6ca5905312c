use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::GroupId;
use confman_core::host::Files;
use confman_storage::log::{LogError, snapshot};
use openraft::AsyncRuntime;
use sha2::{Digest, Sha256};

use super::StateReport;
use super::report::{Report, SnapshotReport};
use super::state::StateCheck;

const CHUNK_BYTES: usize = 1 << 20;

/// Reads a whole snapshot or backup, and checks the checksums, every row, the state hash and the audit chain. Returns
/// `None` if it could not be read. Errors are in the report.
pub async fn check<R: AsyncRuntime>(files: &dyn Files, path: &str, report: &mut Report) -> Option<SnapshotReport> {
    match read::<R>(files, path, report).await {
        Ok(found) => Some(found),
        Err(error) => {
            report.log_error(error);
            None
        }
    }
}

async fn read<R: AsyncRuntime>(files: &dyn Files, path: &str, report: &mut Report) -> Result<SnapshotReport, LogError> {
    let (meta, mut rows) = snapshot::read_backup(files, path).await?;
    let (state, mut missing) = section::<R>(&meta, &mut rows, path, report).await?;
    missing.remove(&rows.group());
    let mut groups = BTreeMap::new();
    while let Some((meta, next)) = rows.next_section().await? {
        rows = next;
        missing.remove(&rows.group());
        groups.insert(rows.group(), section::<R>(&meta, &mut rows, path, report).await?.0);
    }
    // A snapshot has only its own group.
    if let Some(group) = missing.first().filter(|_| !path.ends_with(".snap")) {
        report.damaged(path, None, format!("the backup is incomplete: group {group} is missing"));
    }
    let (bytes, sha256) = digest(files, path).await?;
    Ok(SnapshotReport { file: path.to_owned(), bytes, last: meta.last, sha256, state, groups })
}

/// Checks the rows of one group. Also returns the groups that they know.
async fn section<R: AsyncRuntime>(
    meta: &snapshot::SnapshotMeta,
    rows: &mut snapshot::SnapshotRows,
    path: &str,
    report: &mut Report,
) -> Result<(StateReport, BTreeSet<GroupId>), LogError> {
    let mut check = StateCheck::new(rows.group());
    while let Some(chunk) = rows.next_chunk().await? {
        chunk.iter().for_each(|row| check.add(row));
    }
    let (membership, groups) = (check.membership().cloned(), check.groups());
    let state = check.finish::<R>(path, report);
    if state.applied != Some(meta.last) {
        report.damaged(path, Some(0), format!("the header has revision {}, but the rows have another one", meta.last));
    }
    if membership.is_some_and(|(_, membership)| membership != meta.membership) {
        report.damaged(path, Some(0), "the header has another membership than the rows");
    }
    Ok((state, groups))
}

async fn digest(files: &dyn Files, path: &str) -> Result<(u64, String), LogError> {
    let failed = |source| LogError::Io { file: path.to_owned(), source };
    let file = files.open(path).await.map_err(failed)?;
    let (mut sum, mut at) = (Sha256::new(), 0);
    loop {
        let chunk = file.read_at(at, CHUNK_BYTES).await.map_err(failed)?;
        if chunk.is_empty() {
            return Ok((at, hex::encode(sum.finalize())));
        }
        sum.update(&chunk);
        at += chunk.len() as u64;
    }
}
