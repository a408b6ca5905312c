//! Gives the state of a group to a member that lacks it, such as a voter that was away during the split.
//!
//! Any replica can send it. An empty replica does not vote, so if it waited for a leader's snapshot, the failure of one
//! more voter could leave the group without a leader for good.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use confman_consensus::raft::{GroupStorage, read_vote};
use confman_core::base::{GroupId, LogId, NodeId};
use confman_core::host::DiskWork;
use confman_service::routing::{OpenState, SentState};
use confman_storage::apply::DiskSpace;
use confman_storage::log::SnapshotMeta;
use futures_util::TryStreamExt;
use openraft::AsyncRuntime;
use serde::{Deserialize, Serialize};

use super::Context;
use crate::node::backup;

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
pub(super) fn sender(storage: &GroupStorage, reserve_bytes: u64) -> OpenState {
    let storage = storage.clone();
    Arc::new(move || {
        let GroupStorage { wal, apply, snapshots } = storage.clone();
        Box::pin(async move {
            let current = snapshots.current();
            let log_bytes = wal.bytes_after(current.as_ref().map(|file| file.meta().last.index));
            let bytes = current.map_or(0, |file| file.bytes()) + log_bytes;
            let (SnapshotMeta { last, membership }, snapshot) = backup::open(apply, snapshots, reserve_bytes).await?;
            let head = Head { last, membership, vote: wal.vote().expect("a replica is created with a vote"), bytes };
            let head = postcard::to_vec(&head).expect("plain data into memory always encodes").into();
            Ok(SentState { head, snapshot })
        })
    })
}

/// Asks the other members of a group in turn, so that one whose transfers fail does not hide the others.
#[derive(Default)]
pub(super) struct Sources {
    /// The node of the last offer.
    last: AtomicU64,
}

/// A state that another node has begun to send.
pub(super) struct Offer {
    pub from: NodeId,
    head: Head,
    sent: SentState,
}

pub(super) enum NoOffer {
    /// No node that responds has the state.
    Absent,
    /// A node has it, and cannot send it now.
    Refused,
}

impl Sources {
    /// Finds a state that includes the entry `needed`.
    pub(super) async fn ask(&self, context: &Context, group: GroupId, needed: LogId) -> Result<Offer, NoOffer> {
        let (registry, own) = (context.services.groups.registry(), context.config.node);
        let state =
            registry.groups.get(&group).filter(|state| state.members.nodes.contains(&own)).ok_or(NoOffer::Absent)?;
        let mut others: Vec<_> = state.members.nodes.iter().copied().filter(|node| *node != own).collect();
        others.sort_by_key(|node| node.0 <= self.last.load(Ordering::Relaxed));
        let mut failure = NoOffer::Absent;
        for from in others {
            let Some(sent) = context.services.transfers.fetch_state(from, group).await else { continue };
            let offer =
                sent.ok().and_then(|sent| Some(Offer { from, head: postcard::from_bytes(&sent.head).ok()?, sent }));
            if let Some(offer) = offer.filter(|offer| offer.head.last >= needed) {
                self.last.store(from.0, Ordering::Relaxed);
                return Ok(offer);
            }
            failure = NoOffer::Refused;
        }
        Err(failure)
    }
}

impl Offer {
    /// Fills an empty storage, durably. Its vote is not older than `own_vote`. Returns the last entry of the state.
    /// After an error the storage is useless.
    pub(super) async fn receive<R: AsyncRuntime>(
        self,
        storage: &GroupStorage,
        disk_space: DiskSpace,
        own_vote: Option<Bytes>,
    ) -> Result<LogId, Box<dyn std::error::Error + Send + Sync>> {
        let (Head { last, membership, vote, bytes }, mut snapshot) = (self.head, self.sent.snapshot);
        let rank = |vote: &Bytes| read_vote::<R>(vote).map(|vote| (vote.term, vote.committed));
        let vote = match own_vote {
            Some(own) if rank(&own)? >= rank(&vote)? => own,
            _ => vote,
        };
        disk_space.wait_until_fits(DiskWork::ReceiveSnapshot, DiskWork::bytes_of_catching_up(bytes, 0)).await;
        let mut receiver = storage.snapshots.receive(SnapshotMeta { last, membership }).await?;
        while let Some(bytes) = snapshot.try_next().await? {
            receiver.write(receiver.received(), bytes).await?;
        }
        storage.snapshots.install(receiver.finish().await?).await?;
        storage.wal.save_vote(vote).await?;
        storage.wal.purge(last).await?;
        Ok(last)
    }
}

#[cfg(test)]
mod pinned {
    use confman_core::base::pins::Pins;
    use confman_service::secrets::DataKeys;

    use super::*;
    use crate::node::groups::record::ReplicaRecord;
    use crate::node::served::Served;

    #[test]
    fn bytes() {
        Pins::verify("node", |pins| {
            pins.check::<Head>("StateHead");
            pins.check::<ReplicaRecord>("ReplicaRecord");
            pins.check::<Served>("Served");
            pins.check::<LogId>("Erased");
            pins.check::<DataKeys>("DataKeys");
        });
    }
}
