use bytes::Bytes;
use confman_core::host::fake::{self, FakeFiles, FakeHost, FakeStores};
use confman_core::host::{Batch, Direction, Rng, Row, Stores};
use proptest::test_runner::Config as ProptestConfig;
use rand::{RngExt, SeedableRng};

use super::*;
use crate::node::tests::{set_value, start};

const GROUP: GroupId = GroupId::MAIN;

type Runtime = openraft_rt_tokio::TokioRuntime;

/// The files of a node that was killed after `writes` writes and a snapshot.
async fn stopped(writes: u64) -> FakeHost {
    let fake = fake::host();
    let node = start(&fake).await;
    for n in 0..writes {
        set_value(&node, &format!("v{n}")).await;
        if n == writes / 2 {
            let (parts, view, range) = node.apply.snapshot_view().unwrap();
            let meta = confman_storage::log::SnapshotMeta { last: parts.last, membership: parts.membership };
            let snapshots = confman_storage::log::Snapshots::open(&fake.host, GROUP).await.unwrap();
            snapshots.build(meta, view, range).await.unwrap();
        }
    }
    drop(node);
    fake.kill()
}

async fn inspect(fake: &FakeHost) -> Report {
    inspect_files(&*fake.host.files, &fake.stores).await
}

async fn inspect_files(files: &dyn Files, stores: &FakeStores) -> Report {
    let open_store = async |name: &str| StoreFiles {
        store: stores.open(name).await.ok().map(|store| store.view()),
        damage: Vec::new(),
        bytes: 0,
    };
    directory::<Runtime>(files, open_store).await
}

#[tokio::test(start_paused = true)]
async fn a_valid_directory_is_described() {
    let fake = stopped(20).await;
    let before = (fake.files.counts(), fake.files.names());
    let report = inspect(&fake).await;
    assert_eq!((report.damage, report.notes), (Vec::new(), Vec::new()));
    assert_eq!(before, (fake.files.counts(), fake.files.names()), "nothing is changed");
    let dir = report.directory.unwrap();
    let identity = dir.identity.unwrap();
    assert_eq!((identity.cluster.as_str(), identity.node), ("alone", 1));
    let log = dir.log.unwrap();
    // The membership, a blank entry, the format level, the secrets, and the writes.
    let last = LogId::new(1, 23);
    assert_eq!((log.last, log.entries, log.purged), (Some(last), 24, None));
    assert!(log.committed >= Some(LogId::new(1, 22)) && log.vote.is_some_and(|vote| vote.term == 1 && vote.committed));
    assert_eq!(log.segments[0].highest_index, Some(23));
    let store = dir.store.unwrap().state.unwrap();
    assert_eq!((store.applied, store.entries, store.namespaces, store.history), (Some(last), 1, 1, 19));
    // One term for the initial membership, and one for the first leader.
    assert_eq!((store.audit_events, store.receipts, store.terms.len()), (21, 20, 2));
    assert_eq!(store.membership.unwrap().members[0].storage, identity.storage);
    assert_eq!(dir.snapshots.len(), 1);
    assert_eq!((dir.snapshots[0].last, dir.snapshots[0].state.history), (LogId::new(1, 14), 10));
}

#[tokio::test(start_paused = true)]
async fn every_changed_byte_in_a_file_is_found() {
    let fake = stopped(3).await;
    assert!(inspect(&fake).await.is_whole());
    let mut rng = Rng::seed_from_u64(3);
    let mut torn_count = 0;
    let names = fake.files.names();
    for name in &names {
        // A directory with only the files beside this one, because each inspection reads everything.
        let files = FakeFiles::new();
        for other in names.iter().filter(|other| folder(other) == folder(name)) {
            files.set_contents(other, fake.files.contents(other).unwrap());
        }
        let is_named = |report: &Report| report.damage.iter().any(|damage| damage.file == *name);
        assert!(!is_named(&inspect_files(&files, &fake.stores).await), "{name} is valid");
        let whole = files.contents(name).unwrap();
        let used = whole.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
        // Every fifth byte of the used part, and some of the zeros after it.
        let places = (name.len() % 5..used).step_by(5).chain((used..whole.len()).step_by(997));
        for at in places {
            let mut bytes = whole.clone();
            bytes[at] ^= 1 << rng.random_range(0..8);
            files.set_contents(name, bytes);
            let report = inspect_files(&files, &fake.stores).await;
            // Changed zeros after the end of the log look like traces of a power loss, also to a node that starts.
            let torn = name.ends_with(".seg") && at >= used && report.notes.iter().any(|note| note.file == *name);
            assert!(is_named(&report) || torn, "byte {at} of {name}: {report:?}");
            torn_count += usize::from(torn);
        }
    }
    assert!(torn_count > 0);
}

/// The folder in a path.
fn folder(path: &str) -> Option<&str> {
    path.rsplit_once('/').map(|(folder, _)| folder)
}

#[tokio::test(start_paused = true)]
async fn traces_of_a_power_loss_are_no_damage() {
    let (mut rng, mut torn) = (Rng::seed_from_u64(5), 0);
    // Half of the cases of a property test: `make check` runs fewer.
    let enough = ProptestConfig::default().cases / 2;
    for run in 0..25 {
        // What a power loss leaves is random.
        if run >= enough && torn > 0 {
            break;
        }
        let fake = fake::host();
        let node = start(&fake).await;
        for n in 0..rng.random_range(1..8) {
            set_value(&node, &format!("v{n}")).await;
        }
        fake.files.cut_power_after(rng.random_range(1..4));
        let value = "x".repeat(3000);
        let write = set_value(&node, &value);
        futures_util::future::select(Box::pin(write), Box::pin(fake.files.power_gone())).await;
        let fake = fake.power_loss(&mut rng);
        let report = inspect(&fake).await;
        assert!(report.is_whole(), "{report:?}");
        torn += usize::from(report.notes.iter().any(|note| note.what == TORN));
        // A node can start from these files.
        start(&fake).await;
    }
    assert!(torn > 0);
}

/// Damages one row of a store.
async fn tamper(fake: &FakeHost, row: &Row, value: Option<Bytes>) {
    let batch = Batch { puts_and_removals: vec![(row.0.clone(), value)] };
    fake.stores.open("state-0-1").await.unwrap().commit(batch).unwrap();
}

/// Inspects only the rows of the store.
async fn inspect_rows(fake: &FakeHost) -> Report {
    let (name, mut report) = ("state-0-1".to_owned(), Report::default());
    let view = fake.stores.open(&name).await.unwrap().view();
    store::<Runtime>(GROUP, name, StoreFiles { store: Some(view), damage: Vec::new(), bytes: 0 }, &mut report);
    report
}

#[tokio::test(start_paused = true)]
async fn every_changed_byte_in_a_row_is_found() {
    let fake = stopped(4).await;
    let store = fake.stores.open("state-0-1").await.unwrap();
    let rows = store.view().scan(&everything(), usize::MAX, Direction::Forward).unwrap();
    let mut named = 0;
    for row in &rows {
        for at in (0..row.1.len()).step_by(5) {
            let mut value = row.1.to_vec();
            value[at] ^= 4;
            tamper(&fake, row, Some(value.into())).await;
            // Once for each row, the whole directory: no other file is blamed.
            let report = if at == 0 { inspect(&fake).await } else { inspect_rows(&fake).await };
            assert!(!report.is_whole(), "byte {at} of {row:?}");
            assert!(report.damage.iter().all(|damage| damage.file.starts_with("stores/")), "{report:?}");
            named += usize::from(report.damage.iter().any(|damage| damage.row.is_some()));
        }
        tamper(&fake, row, None).await;
        assert!(!inspect_rows(&fake).await.is_whole(), "{row:?} is missing");
        tamper(&fake, row, Some(row.1.clone())).await;
    }
    assert!(named > 20, "{named}");
    assert!(inspect(&fake).await.is_whole());
    // A changed event that is still readable breaks the chain.
    let event = rows.iter().find(|row| row.0[0] == 6).unwrap();
    let mut value = event.1.to_vec();
    let at = value.windows(5).position(|window| window == b"admin").unwrap();
    value[at] = b'A';
    tamper(&fake, event, Some(value.into())).await;
    let report = inspect(&fake).await;
    let chain = report.damage.iter().find(|damage| damage.what.contains("audit chain is broken")).unwrap();
    assert!(chain.row.as_ref().is_some_and(|row| row.starts_with("audit event")), "{chain:?}");
}

async fn backup() -> (Vec<u8>, LogId) {
    let fake = fake::host();
    let node = start(&fake).await;
    for n in 0..3 {
        set_value(&node, &format!("v{n}")).await;
    }
    let mut backup = node.services.backups.backup(&Default::default()).await.unwrap();
    let mut bytes = Vec::new();
    while let Some(piece) = backup.next().await.unwrap() {
        bytes.extend_from_slice(&piece);
    }
    (bytes, backup.revision)
}

#[tokio::test(start_paused = true)]
async fn every_changed_byte_and_every_truncation_of_a_backup_is_found() {
    let (whole, revision) = backup().await;
    let files = FakeFiles::new();
    files.set_contents("b", whole.clone());
    let report = file::<Runtime>(&files, "b").await;
    assert!(report.is_whole(), "{report:?}");
    let found = report.snapshot.unwrap();
    assert_eq!((found.last, found.state.entries, found.bytes), (revision, 1, whole.len() as u64));
    let is_found = async |bytes: Vec<u8>, case: String| {
        files.set_contents("b", bytes);
        let report = file::<Runtime>(&files, "b").await;
        let damage = report.damage.first().unwrap_or_else(|| panic!("{case} was not found"));
        assert_eq!(damage.file, "b");
        assert!(damage.offset.is_some() || damage.what.contains("format version"), "{case}: {damage:?}");
    };
    for at in 0..whole.len() {
        let mut bytes = whole.clone();
        bytes[at] ^= 1 << (at % 8);
        is_found(bytes, format!("byte {at}")).await;
    }
    for cut in (0..whole.len()).step_by(7) {
        is_found(whole[..cut].to_vec(), format!("cut at {cut}")).await;
    }
    is_found([&whole[..], b"x"].concat(), "an additional byte".to_owned()).await;
}

#[tokio::test(start_paused = true)]
async fn a_single_segment_is_checked() {
    let fake = stopped(6).await;
    let name = fake.files.names().into_iter().find(|name| name.ends_with("1.seg")).unwrap();
    let report = file::<Runtime>(&*fake.host.files, &name).await;
    assert!(report.is_whole());
    assert_eq!(report.segment.unwrap().highest_index, Some(9));
    let mut bytes = fake.files.contents(&name).unwrap();
    bytes[200] ^= 1;
    fake.files.set_contents(&name, bytes);
    let report = file::<Runtime>(&*fake.host.files, &name).await;
    assert_eq!(report.damage[0].file, name);
}

#[tokio::test(start_paused = true)]
async fn a_missing_log_is_reported() {
    let fake = stopped(6).await;
    for name in fake.files.names().into_iter().filter(|name| name.starts_with("log/")) {
        fake.host.files.remove(&name).await.unwrap();
    }
    let report = inspect(&fake).await;
    assert!(report.damage.iter().any(|damage| damage.file == "log"), "{report:?}");
}
