//! Runs openraft's test suite for storage.

use std::io;
use std::sync::Arc;

use confman_core::base::{GroupId, LogId};
use confman_core::host::fake::{self, FakeHost};
use confman_storage::apply::{ApplyEntry, ApplyHandle, ApplyPayload, ApplySettings};
use confman_storage::log::{LogEntry, SnapshotFile, Snapshots, Wal, WalSettings};
use futures_util::{Stream, StreamExt, stream};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::testing::log::{StoreBuilder, Suite};
use openraft::{OptionalSend, StorageError};
use openraft_rt_tokio::TokioRuntime;

use super::log_store::LogStore;
use super::state_machine::{SnapshotBuilder, StateMachine};
use super::types::{Payload, RaftLogId, RaftSnapshot, RaftSnapshotMeta, StoredMembership, Types, log_id_of};
use super::{GroupStorage, codec};

type TestTypes = Types<TokioRuntime>;

/// The suite applies entries that are in no log, and skips indexes. Our state machine accepts neither, so this one has
/// a log of its own and fills the gaps.
struct WithoutGaps {
    inner: StateMachine<TokioRuntime>,
    wal: Wal,
    apply: ApplyHandle,
    snapshots: Snapshots,
}

/// The first entry of a log, which contains the first membership. Here the membership has no nodes.
fn no_membership(term: u64) -> ApplyEntry {
    let nobody = codec::encode(&StoredMembership::default());
    ApplyEntry { id: LogId::new(term, 0), payload: ApplyPayload::Membership(nobody) }
}

impl WithoutGaps {
    async fn fill_up_to(&self, id: LogId) {
        let next = |last: Option<LogId>| last.map_or(0, |last| last.index.0 + 1);
        let missing: Vec<LogEntry> = (next(self.wal.last())..=id.index.0)
            .map(|index| LogEntry { id: LogId::new(id.term.0, index), payload: codec::encode(&Payload::Blank) })
            .collect();
        self.wal.append(missing, Box::new(|synced| synced.expect("the fake disk works")));
        let blanks: Vec<ApplyEntry> = (next(self.apply.status().applied)..id.index.0)
            .map(|index| match index {
                0 => no_membership(id.term.0),
                _ => ApplyEntry { id: LogId::new(id.term.0, index), payload: ApplyPayload::Blank },
            })
            .collect();
        if !blanks.is_empty() {
            self.apply.apply_batch(blanks).await.expect("blank entries apply");
        }
    }
}

impl RaftStateMachine<TestTypes> for WithoutGaps {
    type SnapshotData = SnapshotFile;
    type SnapshotBuilder = SnapshotBuilder<TokioRuntime>;

    async fn applied_state(&mut self) -> io::Result<(Option<RaftLogId>, StoredMembership)> {
        self.inner.applied_state().await
    }

    async fn apply<Strm>(&mut self, mut entries: Strm) -> io::Result<()>
    where
        Strm: Stream<Item = io::Result<EntryResponder<TestTypes>>> + Unpin + OptionalSend,
    {
        while let Some(entry) = entries.next().await {
            let (entry, responder) = entry?;
            let id = log_id_of(&entry.log_id);
            self.fill_up_to(id).await;
            // The suite may begin with a blank entry. A real log begins with a membership, which each snapshot needs.
            if id.index.0 == 0 && matches!(entry.payload, Payload::Blank) {
                let mut applied = self.apply.apply_batch(vec![no_membership(id.term.0)]).await.expect("it applies");
                if let Some(responder) = responder {
                    responder.send(applied.remove(0));
                }
            } else {
                self.inner.apply(stream::iter([Ok((entry, responder))])).await?;
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder<TokioRuntime> {
        self.inner.get_snapshot_builder().await
    }

    async fn install_snapshot(
        &mut self,
        meta: &RaftSnapshotMeta<TokioRuntime>,
        snapshot: SnapshotFile,
    ) -> io::Result<()> {
        // In a node, the snapshot comes in chunks from the disk of another node.
        let received = if self.snapshots.current().is_some_and(|own| own.meta().last == snapshot.meta().last) {
            snapshot
        } else {
            let mut receiver = self.snapshots.receive(snapshot.meta().clone()).await?;
            receiver.write(0, snapshot.read_chunk(0, snapshot.bytes() as usize).await?).await?;
            receiver.finish().await?
        };
        self.inner.install_snapshot(meta, received).await?;
        if let Some(last) = &meta.last_log_id {
            self.wal.purge(log_id_of(last)).await?;
        }
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<RaftSnapshot<TokioRuntime>>> {
        self.inner.get_current_snapshot().await
    }
}

struct Stores;

impl StoreBuilder<TestTypes, LogStore, WithoutGaps, Arc<FakeHost>> for Stores {
    async fn build(&self) -> Result<(Arc<FakeHost>, LogStore, WithoutGaps), StorageError<TestTypes>> {
        let fake = Arc::new(fake::host());
        let group = GroupId::MAIN;
        let apply = ApplyHandle::start(&fake.host, group, ApplySettings::OF_TESTS, Default::default())
            .await
            .expect("an empty store opens");
        let snapshots = Snapshots::open(&fake.host, group).await.expect("no snapshots is fine");
        let settings = WalSettings { segment_bytes: 8 << 10, reserve_bytes: 0 };
        let wal = Wal::open(&fake.host, group, settings, None).await.expect("an empty log opens");
        let other = Wal::open(&fake.host, GroupId(1), settings, None).await.expect("an empty log opens");
        let storage = GroupStorage { wal: other.clone(), apply: apply.clone(), snapshots: snapshots.clone() };
        let inner = StateMachine::new(fake.host.clone(), 0, storage);
        let log = LogStore::new(fake.host.clone(), wal);
        Ok((fake, log, WithoutGaps { inner, wal: other, apply, snapshots }))
    }
}

#[test]
fn openrafts_storage_suite_passes_with_our_log_and_state_machine() {
    tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap().block_on(async {
        Suite::test_all(Stores).await.unwrap();
    });
}
