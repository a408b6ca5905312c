//! Creates backups. A backup is a copy of a snapshot file, which is sent to a client.
//!
//! While its disk has room, the node writes ahead, so that a slow client does not keep a view of the store open. It sends the
//! rest from the view. If the rows do not match the state hash, the node does not complete the file.

use std::sync::Arc;

use bytes::Bytes;
use confman_consensus::raft::GroupStorage;
use confman_core::host::{Host, Work};
use confman_service::replica::{OpenBackup, OpenBackupAt, ReadError};
use confman_storage::apply::{ApplyError, ApplyHandle, SnapshotView};
use confman_storage::log::{SnapshotMeta, Snapshots};
use futures_util::stream::BoxStream;
use futures_util::{StreamExt, TryFutureExt, stream};

pub(super) fn opener(stores: &GroupStorage, reserve_bytes: u64) -> OpenBackup {
    let (apply, snapshots) = (stores.apply.clone(), stores.snapshots.clone());
    Arc::new(move || {
        let opened = open(apply.clone(), snapshots.clone(), reserve_bytes);
        Box::pin(opened.map_ok(|(meta, bytes)| (meta.last, bytes)))
    })
}

pub(super) fn opener_at(host: &Host, stores: &GroupStorage, reserve_bytes: u64) -> OpenBackupAt {
    let (host, apply, snapshots) = (host.clone(), stores.apply.clone(), stores.snapshots.clone());
    Arc::new(move |time| {
        let (host, apply, snapshots) = (host.clone(), apply.clone(), snapshots.clone());
        Box::pin(async move {
            let (state, taken) = apply.snapshot_view_at(time).await.map_err(unreadable)?;
            let last_change = host.offload(Work::Read, move || state.audit_before(None, None, 1)).await?.pop();
            if last_change.is_some_and(|event| event.timestamp > time) {
                return Err(ReadError::Compacted { oldest: taken.0.last, current: taken.0.last });
            }
            let (meta, bytes) = copy(apply, snapshots, taken, reserve_bytes).await?;
            Ok((meta.last, bytes))
        })
    })
}

/// The applied state, as the bytes of a snapshot file.
pub(super) async fn open(
    apply: ApplyHandle,
    snapshots: Snapshots,
    reserve_bytes: u64,
) -> Result<(SnapshotMeta, BoxStream<'static, Result<Bytes, String>>), ReadError> {
    let taken = apply.snapshot_view().map_err(unreadable)?;
    copy(apply, snapshots, taken, reserve_bytes).await
}

fn unreadable(error: ApplyError) -> ReadError {
    match error {
        ApplyError::Reopening => ReadError::StoreClosed,
        error => ReadError::Failed(error.to_string()),
    }
}

async fn copy(
    apply: ApplyHandle,
    snapshots: Snapshots,
    (parts, view, range): SnapshotView,
    reserve_bytes: u64,
) -> Result<(SnapshotMeta, BoxStream<'static, Result<Bytes, String>>), ReadError> {
    let meta = SnapshotMeta { last: parts.last, membership: parts.membership.clone() };
    let copy = snapshots.copy(&meta, view, range, reserve_bytes).await;
    let copy = copy.map_err(|error| ReadError::Failed(error.to_string()))?;
    let bytes = stream::try_unfold((apply, parts, copy), |(apply, parts, mut copy)| async move {
        let next = copy.next().await;
        // The view compares its rows with the state hash, so a backup of damaged rows ends with an error.
        if let (Err(_), Some(what)) = (&next, parts.damage.get()) {
            apply.report_damage(parts.store.clone(), what.clone()).await;
        }
        Ok(next?.map(|bytes| (bytes, (apply, parts, copy))))
    });
    Ok((meta, bytes.boxed()))
}
