//! Gives the state of a group to one of its first voters that was away during the split.
//!
//! Any replica can send it. An empty replica does not vote, so if it waited for a leader's snapshot, the failure of one
//! more voter could leave the group without a leader for good.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::TryStreamExt;
use serde::{Deserialize, Serialize};

use crate::api::{OpenState, SentState};
use crate::apply::DiskSpace;
use crate::base::LogId;
use crate::host::Host;
use crate::log::SnapshotMeta;
use crate::node::backup;
use crate::raft::GroupStorage;

/// The description of a [`SentState`]. It is sent between nodes, so the order of fields is fixed.
#[derive(Serialize, Deserialize)]
struct Head {
    last: LogId,
    membership: Bytes,
    /// The vote of the sender. It is at least that of the leader of `last`.
    vote: Bytes,
    /// An estimate of the size of the snapshot.
    bytes: u64,
}

/// Sends what a replica has applied. That is committed, so it needs neither a leader nor a quorum.
pub(super) fn sender(host: &Host, storage: &GroupStorage, reserve_bytes: u64) -> OpenState {
    let (files, storage) = (host.files.clone(), storage.clone());
    Arc::new(move || {
        let (files, GroupStorage { wal, apply, snapshots }) = (files.clone(), storage.clone());
        Box::pin(async move {
            let bytes = snapshots.current().map_or(0, |file| file.bytes());
            let (SnapshotMeta { last, membership }, snapshot) =
                backup::open(files, apply, snapshots, reserve_bytes).await?;
            let head = Head { last, membership, vote: wal.vote().expect("a replica is created with a vote"), bytes };
            let head = postcard::to_stdvec(&head).expect("plain data into memory always encodes").into();
            Ok(SentState { head, snapshot })
        })
    })
}

/// Fills an empty storage, durably. Returns the last entry of the state. After an error the storage is useless.
pub(super) async fn receive(
    host: &Host,
    storage: &GroupStorage,
    reserve_bytes: u64,
    SentState { head, mut snapshot }: SentState,
) -> Result<LogId, Box<dyn std::error::Error + Send + Sync>> {
    let Head { last, membership, vote, bytes } = postcard::from_bytes(&head)?;
    DiskSpace::new(host.clone(), reserve_bytes).wait_for(bytes, "receiving a snapshot").await;
    let mut receiver = storage.snapshots.receive(SnapshotMeta { last, membership }).await?;
    while let Some(bytes) = snapshot.try_next().await? {
        receiver.write(receiver.received(), bytes).await?;
    }
    storage.snapshots.install(receiver.finish().await?).await?;
    storage.wal.save_vote(vote).await?;
    storage.wal.purge(last).await?;
    Ok(last)
}
