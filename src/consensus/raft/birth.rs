//! Fills the storage of a new group from group 0, while that goes on.
//!
//! The new replica gets a snapshot at any entry of group 0, and a log entry for each later entry up to the switch, with
//! the same id. So the switch only has to sync the last entries, however large the state is, and the replica starts
//! like any other.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use confman_core::base::limits::{APPEND_BYTES, BATCH_ENTRIES, limits};
use confman_core::base::{LogId, LogIndex};
use confman_core::host::{DiskWork, Host, Work};
use confman_storage::apply::{ApplyEntry, ApplyHandle, ApplyPayload, DiskSpace, Fork};
use confman_storage::log::{LogEntry, SnapshotMeta, Wal};
use futures_util::future::try_join;
use openraft::entry::RaftEntry as _;
use openraft::{AsyncRuntime, EntryPayload};
use tokio::sync::{mpsc, oneshot};

use super::state_machine::{StateMachine, apply_entry};
use super::types::{Membership, RaftEntry, StoredMembership, raft_log_id};
use super::{GroupStorage, codec};

limits! {
    /// A replica that lags by more entries than this would delay the switch.
    PREPARED_LAG_MAX: u64 = 2048;
}

/// The cause of an error of [`derive_replica`]. It does not wait for space, because its log would grow meanwhile.
#[derive(Debug, thiserror::Error)]
#[error("the disk has no space for {bytes} bytes")]
pub struct CopyDoesNotFit {
    pub bytes: u64,
}

/// Fills an empty storage, and returns the entry of the switch once the storage is durable up to there. `prepared` is
/// told whether the replica keeps up with group 0. After an error the storage is useless.
pub async fn derive_replica<R: AsyncRuntime>(
    host: &Host,
    main: &ApplyHandle,
    storage: &GroupStorage,
    reserve_bytes: u64,
    prepared: impl Fn(bool) + Send + Sync,
) -> io::Result<LogId> {
    let GroupStorage { wal, apply, snapshots } = storage;
    let fork = Fork::start(main, apply.group(), |batch| batch).await;
    let Fork { base, feed } = fork.ok_or_else(|| io::Error::other("the rows of group 0 cannot be copied now"))?;
    let (last, store, damage) = (base.last, base.store.clone(), base.damage.clone());
    wal.purge(last).await?;
    let logging = async {
        write_log(wal, feed).await?;
        // The feed closes before group 0 publishes its last entry.
        main.wait_applied(wal.last().unwrap_or(last).index).await.map_err(io::Error::other)?;
        let birth = main.view().registry().birth(apply.group()).filter(|birth| wal.last() == Some(*birth));
        birth.ok_or_else(|| io::Error::other("the copy has lost track of group 0"))
    };
    let applying = async {
        let stored: StoredMembership = codec::decode(&base.membership.1)?;
        let membership = codec::encode(&StoredMembership::new(*stored.log_id(), voters_of(&stored)));
        let meta = SnapshotMeta { last, membership: membership.clone() };
        let (reader, _waiter) = oneshot::channel::<()>();
        let rows = host.offload(Work::Read, move || base.into_rows(&membership, || !reader.is_closed())).await;
        if let Some(what) = damage.get() {
            main.report_damage(store, what.clone()).await;
        }
        let (rows, range, bytes) = rows.map_err(io::Error::other)?;
        let disk_space = DiskSpace::new(host.clone(), reserve_bytes).reporting_to(main);
        // Once for the snapshot, and once for the store.
        let bytes = 2 * bytes;
        if !disk_space.fits(DiskWork::Split, bytes).await {
            return Err(io::Error::new(io::ErrorKind::StorageFull, CopyDoesNotFit { bytes }));
        }
        let snapshot = snapshots.build(meta, rows, range).await.map_err(io::Error::other)?;
        let machine = StateMachine::<R>::new(host.clone(), reserve_bytes, storage.clone());
        machine.install_rows(&snapshot, &Arc::default()).await.map_err(io::Error::other)?;
        let mut applied = last;
        while apply.view().registry().is_unused() {
            prepared(wal.last().is_some_and(|last| last.index.0 - applied.index.0 <= PREPARED_LAG_MAX.get()));
            let next = applied.index.next();
            wal.wait_synced(next).await?;
            let end = wal.synced().unwrap_or(applied).index.next().min(LogIndex(next.0 + BATCH_ENTRIES.get() as u64));
            let entries = wal.read(next, end, APPEND_BYTES.get()).await?;
            applied = entries.last().map_or(applied, |entry| entry.id);
            let entries = entries.into_iter().map(|entry| codec::raft_entry(entry).map(apply_entry));
            let entries = entries.collect::<io::Result<Vec<_>>>()?;
            if !disk_space.is_sufficient().await {
                prepared(false);
                disk_space.wait().await;
            }
            apply.apply_batch(entries).await.map_err(io::Error::other)?;
        }
        Ok(())
    };
    let (birth, ()) = try_join(logging, applying).await?;
    wal.save_committed(birth);
    Ok(birth)
}

/// Appends all entries of the feed, until it closes.
async fn write_log(wal: &Wal, mut feed: mpsc::Receiver<Vec<ApplyEntry>>) -> io::Result<()> {
    let mut batches = Vec::new();
    while feed.recv_many(&mut batches, feed.max_capacity()).await > 0 {
        let entries = batches.drain(..).flatten().map(log_entry).collect::<io::Result<Vec<_>>>()?;
        let Some(last) = entries.last().map(|entry| entry.id.index) else { continue };
        let (done, synced) = oneshot::channel();
        wal.append(entries, Box::new(move |outcome| drop(done.send(outcome))));
        synced.await.map_err(|_| io::Error::other(format!("the log was closed before entry {last}")))??;
    }
    Ok(())
}

fn log_entry(entry: ApplyEntry) -> io::Result<LogEntry> {
    let payload = match entry.payload {
        ApplyPayload::Blank => EntryPayload::Blank,
        ApplyPayload::Command(command) => EntryPayload::Normal(command),
        ApplyPayload::Membership(stored) => EntryPayload::Membership(voters_of(&codec::decode(&stored)?)),
    };
    Ok(codec::log_entry(&RaftEntry::new(raft_log_id(entry.id), payload)))
}

/// The membership without its learners.
fn voters_of(stored: &StoredMembership) -> Membership {
    let sets = stored.membership().get_joint_config().clone();
    let voters = stored.membership().nodes().filter(|(node, _)| sets.iter().any(|set| set.contains(node)));
    let voters = BTreeMap::from_iter(voters.map(|(node, member)| (*node, member.clone())));
    Membership::new(sets, voters).expect("each voter is among the nodes")
}
