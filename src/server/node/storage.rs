use confman_consensus::raft::GroupStorage;
use confman_core::base::{GroupId, LogId};
use confman_core::config::StorageConfig;
use confman_core::host::Host;
use confman_storage::apply::{ApplyHandle, ApplySettings, GroupSignals};
use confman_storage::log::{LogError, Snapshots, Wal, WalSettings};
use openraft::AsyncRuntime;

use super::StartError;
use super::restore::{self, FirstMember};
use super::startup::{Stage, Startup};

/// Opens the store, the log and the snapshots. The store can be rebuilt, so it is set aside if it does not match the
/// durable log and snapshot.
///
/// `of_main` is for group 0. If there is a backup to restore in the data directory, it becomes the snapshot and the log
/// first, with that node as the only member.
pub(super) async fn open<R: AsyncRuntime>(
    host: &Host,
    group: GroupId,
    config: &StorageConfig,
    signals: &GroupSignals,
    of_main: Option<(&FirstMember, &Startup)>,
) -> Result<GroupStorage, StartError> {
    let limits = ApplySettings {
        memory_bytes_max: usize::try_from(config.memory_bytes).unwrap_or(usize::MAX),
        reserve_bytes: config.reserve_bytes,
        newest: config.newest,
    };
    let apply = ApplyHandle::start(host, group, limits, signals.clone()).await?;
    let enter = |stage| of_main.map(|(_, startup)| startup.enter(stage));
    enter(Stage::Snapshot);
    let snapshots = Snapshots::open(host, group).await?;
    enter(Stage::Log);
    let settings = WalSettings { segment_bytes: config.segment_bytes, reserve_bytes: config.reserve_bytes };
    let applied = apply.status().applied;
    let restoring = match of_main {
        Some((first_member, _)) => restore::begin::<R>(host, settings, &snapshots, applied, first_member).await?,
        None => None,
    };
    let snapshot = snapshots.current().map(|file| file.meta().last);
    // Entries are synced before they are applied, so the log must contain them. Entries from a snapshot may never have
    // been in this log.
    let from_log = applied.filter(|applied| snapshot.is_none_or(|snapshot| snapshot < *applied));
    let wal = Wal::open(host, group, settings, from_log).await?;
    if let Some(restoring) = &restoring {
        restoring.vote::<R>(host, &wal).await?;
    }
    if (applied.is_some() || snapshot.is_some()) && wal.vote().is_none() {
        // A node saves a vote before it accepts the first entry. Without its log it could vote twice in one term, and
        // would not have entries that it has acknowledged.
        let what = "the log is missing, but there is a store or a snapshot";
        return Err(LogError::Damaged { file: "log".to_owned(), offset: 0, what: what.to_owned() }.into());
    }
    if let Some(snapshot) = snapshot {
        complete_purge(&wal, snapshot).await?;
    }
    if let Some(restoring) = restoring {
        restoring.finish(host).await?;
    }
    let applied = match contradiction(applied, &wal) {
        Some(reason) => {
            apply.start_over(&reason).await?;
            None
        }
        None => applied,
    };
    if let Some(purged) = wal.purged()
        && applied.max(snapshot).is_none_or(|held| held.index < purged.index)
    {
        return Err(snapshots.missing(purged).await.into());
    }
    Ok(GroupStorage { wal, apply, snapshots })
}

/// A snapshot from the leader is made durable before the log is purged. If a power loss has prevented the purge, it is
/// done here: the snapshot contains all entries that are older. The last of them may be uncommitted and have a later
/// term, and must not count as the end of this log.
async fn complete_purge(wal: &Wal, snapshot: LogId) -> Result<(), StartError> {
    if wal.last().is_some_and(|last| last.index >= snapshot.index) {
        return Ok(());
    }
    let failed = |source| LogError::Io { file: "log".to_owned(), source };
    Ok(wal.purge(snapshot).await.map_err(failed)?)
}

/// The reason why the store cannot belong to this log, if there is one.
fn contradiction(applied: Option<LogId>, wal: &Wal) -> Option<String> {
    let applied = applied?;
    let last = wal.last();
    if last.is_none_or(|last| last.index < applied.index) {
        let last = last.map_or("nothing".to_owned(), |id| id.to_string());
        return Some(format!("it has applied {applied}, but the log ends at {last}"));
    }
    let kept = wal.id_at(applied.index).filter(|kept| *kept != applied)?;
    Some(format!("it has applied {applied}, but the log has {kept} at this index"))
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use confman_consensus::raft::Member;
    use confman_core::base::{Level, NodeId};
    use confman_core::host::fake::{self, FakeHost};
    use confman_storage::apply::{ApplyEntry, ApplyPayload};
    use confman_storage::log::{LogEntry, SnapshotMeta};
    use openraft_rt_tokio::TokioRuntime;

    use super::*;

    const GROUP: GroupId = GroupId::MAIN;
    const CONFIG: StorageConfig = StorageConfig {
        segment_bytes: 8 << 10,
        snapshot_log_bytes: 64 << 10,
        reserve_bytes: 0,
        memory_bytes: 1 << 20,
        newest: Level::NEWEST,
    };

    async fn started(fake: &FakeHost) -> Result<GroupStorage, StartError> {
        let first_member = FirstMember { node: NodeId(1), member: Member::default() };
        let startup = Startup::new(&fake.host, 0);
        open::<TokioRuntime>(&fake.host, GROUP, &CONFIG, &GroupSignals::default(), Some((&first_member, &startup)))
            .await
    }

    async fn append(stores: &GroupStorage, term: u64, indexes: std::ops::Range<u64>) {
        let payload = Bytes::from_static(b"entry");
        let entries = indexes.map(|index| LogEntry { id: LogId::new(term, index), payload: payload.clone() });
        let (tx, rx) = tokio::sync::oneshot::channel();
        stores.wal.append(entries.collect(), Box::new(move |synced| tx.send(synced).unwrap()));
        rx.await.unwrap().unwrap();
    }

    async fn apply(stores: &GroupStorage, term: u64, indexes: std::ops::Range<u64>) {
        let entries = indexes.map(|index| {
            let membership = ApplyPayload::Membership(Bytes::from_static(b"members"));
            let payload = if index == 0 { membership } else { ApplyPayload::Blank };
            ApplyEntry { id: LogId::new(term, index), payload }
        });
        stores.apply.apply_batch(entries.collect()).await.unwrap();
    }

    async fn build(stores: &GroupStorage) {
        let (parts, view, range) = stores.apply.snapshot_view().unwrap();
        let meta = SnapshotMeta { last: parts.last, membership: parts.membership };
        stores.snapshots.build(meta, view, range).await.unwrap();
    }

    /// A node that has voted, and has logged and applied the entries 0 to 9 of term 1.
    async fn with_ten_entries(fake: &FakeHost) -> GroupStorage {
        let stores = started(fake).await.unwrap();
        stores.wal.save_vote(Bytes::from_static(b"vote")).await.unwrap();
        append(&stores, 1, 0..10).await;
        apply(&stores, 1, 0..10).await;
        stores
    }

    fn flip(fake: &FakeHost, path: &str) {
        let mut bytes = fake.files.contents(path).unwrap();
        let at = bytes.len() / 2;
        bytes[at] ^= 1;
        fake.files.set_contents(path, bytes);
    }

    fn snapshot_path(fake: &FakeHost) -> String {
        fake.files.names().into_iter().find(|name| name.ends_with(".snap")).unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_starts_without_its_store_if_log_and_snapshot_have_the_state() {
        let fake = fake::host();
        let stores = with_ten_entries(&fake).await;
        build(&stores).await;
        stores.wal.purge(LogId::new(1, 7)).await.unwrap();
        drop(stores);
        let fake = fake.kill();
        fake.host.files.remove("apply/CURRENT-0").await.unwrap();
        let stores = started(&fake).await.unwrap();
        assert_eq!(stores.apply.status().applied, None, "consensus installs the snapshot");
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_without_its_state_stops_and_names_the_file() {
        // With a log that was purged further, neither a store without its last commits nor an empty store may be used.
        for lost_commits in [true, false] {
            let fake = fake::host();
            let stores = with_ten_entries(&fake).await;
            build(&stores).await;
            stores.wal.purge(LogId::new(1, 9)).await.unwrap();
            drop(stores);
            let fake = fake.kill();
            flip(&fake, &snapshot_path(&fake));
            if lost_commits {
                fake.stores.lose_commits("state-0-1", 1);
            } else {
                fake.host.files.remove("apply/CURRENT-0").await.unwrap();
            }
            for start in ["the first", "the next"] {
                let Err(error) = started(&fake).await else { panic!("{start} start used an older state") };
                let said = error.to_string();
                assert!(matches!(error, StartError::Log(LogError::Damaged { .. })), "{said}");
                for part in ["snapshot/0-1-9.snap.bad", "offset", "Replace the node"] {
                    assert!(said.contains(part), "{start} start: {said}");
                }
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_starts_without_its_snapshot_if_the_store_has_all_purged_entries() {
        let fake = fake::host();
        let stores = with_ten_entries(&fake).await;
        build(&stores).await;
        stores.wal.purge(LogId::new(1, 9)).await.unwrap();
        drop(stores);
        let fake = fake.kill();
        flip(&fake, &snapshot_path(&fake));
        let stores = started(&fake).await.unwrap();
        assert_eq!(stores.apply.status().applied, Some(LogId::new(1, 9)));
    }

    #[tokio::test(start_paused = true)]
    async fn a_missing_log_is_not_treated_as_a_new_one() {
        let fake = fake::host();
        let stores = with_ten_entries(&fake).await;
        build(&stores).await;
        drop(stores);
        let fake = fake.kill();
        for name in fake.files.names().into_iter().filter(|name| name.starts_with("log/")) {
            fake.host.files.remove(&name).await.unwrap();
        }
        let Err(error) = started(&fake).await else { panic!("it could vote twice in one term") };
        assert!(error.to_string().contains("Replace the node"), "{error}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_snapshot_that_is_newer_than_the_log_replaces_it() {
        // A leader of term 3 has sent its snapshot at 1:9 to a follower with an uncommitted entry of term 2. The
        // follower loses power before it has purged its log.
        let leader = fake::host();
        let leading = with_ten_entries(&leader).await;
        build(&leading).await;
        let sent = leading.snapshots.current().unwrap();

        let fake = fake::host();
        let stores = started(&fake).await.unwrap();
        stores.wal.save_vote(Bytes::from_static(b"vote")).await.unwrap();
        append(&stores, 1, 0..4).await;
        apply(&stores, 1, 0..4).await;
        append(&stores, 2, 4..6).await;
        let mut receiver = stores.snapshots.receive(sent.meta().clone()).await.unwrap();
        receiver.write(0, sent.read_chunk(0, sent.bytes() as usize).await.unwrap()).await.unwrap();
        stores.snapshots.install(receiver.finish().await.unwrap()).await.unwrap();
        drop(stores);

        let fake = fake.kill();
        let stores = started(&fake).await.unwrap();
        let at = Some(LogId::new(1, 9));
        assert_eq!((stores.wal.last(), stores.wal.purged()), (at, at), "entry 2:5 is not the last one");
    }
}
