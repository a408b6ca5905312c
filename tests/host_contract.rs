//! The real host: the contract that the simulated host also passes, and tests that need a real machine.

use std::fs;
use std::net::SocketAddr;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_core::host::{Batch, Direction, Host, KeyRange, Lifeline, Store, Work, contract};
use confman_real::{FATAL_EXIT_CODE, OpenError, ProcessLifeline, RealHost};
use tokio::runtime::Handle;
use tokio::task::block_in_place;

#[path = "support/certificates.rs"]
mod certificates;
#[path = "host_contract/clock.rs"]
mod clock;
#[path = "host_contract/http.rs"]
mod http;
#[path = "support/skip.rs"]
mod skip;
#[path = "support/small_disk.rs"]
mod small_disk;
#[path = "host_contract/tls.rs"]
mod tls;
#[path = "support/wait.rs"]
mod wait;

use skip::skip;
use small_disk::SmallDisk;

const LONG: Duration = Duration::from_secs(60);

async fn open(dir: &Path) -> (Host, SocketAddr) {
    let lifeline = ProcessLifeline::with_hook(|reason| panic!("fatal: {reason}"));
    RealHost::open_with(dir, "127.0.0.1:0", None, Arc::new(lifeline)).await.unwrap()
}

/// A thread of the host closes the stores. This may take a moment after the last handle is dropped.
fn open_once_closed(dir: &Path) -> (Host, SocketAddr) {
    let lifeline = Arc::new(ProcessLifeline::with_hook(|reason| panic!("fatal: {reason}")));
    wait_for("the stores to be closed", async || {
        match RealHost::open_with(dir, "127.0.0.1:0", None, lifeline.clone()).await {
            Err(error @ OpenError::DataDirLocked { .. }) => Err(error.to_string()),
            opened => Ok(opened.unwrap()),
        }
    })
}

/// [`wait::wait_up_to`] in a runtime with several threads.
fn wait_for<T>(what: &str, mut look: impl AsyncFnMut() -> Result<T, String>) -> T {
    block_in_place(|| wait::wait_up_to(LONG, what, || Handle::current().block_on(look())))
}

fn put(key: &'static str, value: &'static str) -> Batch {
    let mut batch = Batch::default();
    batch.put(key.into(), value.into());
    batch
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_keep_the_contract() {
    let temp = tempfile::tempdir().unwrap();
    contract::files(open(temp.path()).await.0.files).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stores_keep_the_contract() {
    let temp = tempfile::tempdir().unwrap();
    contract::stores(&open(temp.path()).await.0).await;
    let left: Vec<_> = fs::read_dir(temp.path().join("stores")).unwrap().collect();
    assert!(left.is_empty(), "removed stores leave nothing: {left:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn links_keep_the_contract() {
    let (one, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let ((near, _), (far, address)) = (open(one.path()).await, open(other.path()).await);
    let free = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    contract::links(&near, &far, &address.to_string(), &free.to_string()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_was_written_is_there_after_the_host_is_gone() {
    let temp = tempfile::tempdir().unwrap();
    let (host, _) = open(temp.path()).await;
    let file = host.files.create("kept").await.unwrap();
    file.write_at(0, Bytes::from_static(b"bytes")).await.unwrap();
    let store = host.stores.open("main").await.unwrap();
    store.commit(put("k", "v")).unwrap();
    assert_eq!(host.files.list("").await.unwrap(), ["kept"], "the lock file is not shown");
    drop((host, file, store));
    let (host, _) = open_once_closed(temp.path());
    let file = host.files.open("kept").await.unwrap();
    assert_eq!(file.read_at(0, 9).await.unwrap(), "bytes");
    let store = host.stores.open("main").await.unwrap();
    assert_eq!(store.view().get(b"k").unwrap().unwrap(), "v");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_second_host_on_one_directory_is_refused() {
    let temp = tempfile::tempdir().unwrap();
    let (host, _) = open(temp.path()).await;
    let file = host.files.create("f").await.unwrap();
    let Err(error) = RealHost::open(temp.path(), "127.0.0.1:0", None).await else { panic!("opened twice") };
    let text = error.to_string();
    let dir = temp.path().canonicalize().unwrap();
    assert!(text.contains(dir.to_str().unwrap()) && text.contains("another confman process"), "{text}");
    drop(host);
    let Err(error) = RealHost::open(temp.path(), "127.0.0.1:0", None).await else { panic!("a file is still open") };
    assert!(matches!(error, OpenError::DataDirLocked { .. }), "{error}");
    drop(file);
    open_once_closed(temp.path());
}

#[tokio::test]
async fn a_taken_peer_port_is_named_with_its_setting() {
    let (one, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (_host, address) = open(one.path()).await;
    let Err(error) = RealHost::open(other.path(), &address.to_string(), None).await else { panic!("listens twice") };
    let text = error.to_string();
    assert!(text.contains(&address.to_string()) && text.contains("peer.listen"), "{text}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_rest_of_a_store_is_never_taken_for_a_store() {
    let temp = tempfile::tempdir().unwrap();
    let (host, _) = open(temp.path()).await;
    for name in ["whole", "half"] {
        host.stores.open(name).await.unwrap().commit(put("k", "v")).unwrap();
    }
    drop(host);
    // The state after a crash in the middle of a removal.
    let half = temp.path().join("stores/half");
    drop(open_once_closed(temp.path()));
    fs::remove_file(half.join("STORE")).unwrap();
    let (host, _) = open_once_closed(temp.path());
    assert_eq!(host.stores.list().await.unwrap(), ["whole"]);
    assert!(!half.exists(), "what is left is removed at the start");
    let fresh = host.stores.open("half").await.unwrap();
    assert_eq!(fresh.view().get(b"k").unwrap(), None);
    // The state after a crash in the middle of creating a store.
    fs::create_dir_all(temp.path().join("stores/other/engine")).unwrap();
    fs::write(temp.path().join("stores/other/engine/0.jnl"), "rubbish").unwrap();
    assert_eq!(host.stores.open("other").await.unwrap().view().get(b"k").unwrap(), None);
    fs::write(temp.path().join("stores/whole/STORE"), "confman store 9\n").unwrap();
    let Err(error) = host.stores.open("whole").await else { panic!("opened a format it does not know") };
    assert!(error.what.contains("confman store 9"), "{error}");
    for bad in ["", "..", "a/b", ".hidden"] {
        assert!(host.stores.open(bad).await.is_err(), "{bad:?}");
        assert!(host.stores.remove(bad).await.is_err(), "{bad:?}");
    }
}

#[tokio::test]
async fn a_store_that_is_removed_while_it_is_read_goes_with_its_last_reader() {
    let temp = tempfile::tempdir().unwrap();
    let (host, _) = open(temp.path()).await;
    let store = host.stores.open("old").await.unwrap();
    store.commit(put("k", "v")).unwrap();
    let view = store.view();
    drop(store);
    host.stores.remove("old").await.unwrap();
    assert_eq!(host.stores.list().await.unwrap(), [""; 0]);
    assert_eq!(view.get(b"k").unwrap().unwrap(), "v");
    assert!(host.stores.open("old").await.is_err(), "still being read");
    drop(view);
    assert_eq!(host.stores.open("old").await.unwrap().view().get(b"k").unwrap(), None);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_store_says_so_and_can_be_removed() {
    let temp = tempfile::tempdir().unwrap();
    let (host, _) = open(temp.path()).await;
    let store = host.stores.open("main").await.unwrap();
    for _ in 0..100 {
        store.commit(put("k", "v")).unwrap();
    }
    drop((store, host));
    drop(open_once_closed(temp.path()));
    let mut tables = fs::read_dir(temp.path().join("stores/main/engine/keyspaces/1/tables")).unwrap();
    let table = tables.next().expect("closing writes a table").unwrap().path();
    let mut bytes = fs::read(&table).unwrap();
    bytes[40] ^= 0x10;
    fs::write(&table, bytes).unwrap();
    let (host, _) = open_once_closed(temp.path());
    let error = host.stores.open("main").await.and_then(|store| store.view().get(b"k")).unwrap_err();
    assert!(error.to_string().starts_with("store main: "), "{error}");
    host.stores.remove("main").await.unwrap();
    let all = KeyRange { start: Bytes::new(), end: Bytes::from_static(&[0xFF]) };
    let fresh = host.stores.open("main").await.unwrap();
    assert_eq!(fresh.view().scan(&all, 9, Direction::Forward).unwrap(), []);
}

/// Runs itself in a child process, which must exit.
#[test]
fn a_fatal_error_ends_the_process_with_its_own_exit_code() {
    const DIE: &str = "CONFMAN_TEST_DIE";
    if std::env::var_os(DIE).is_some() {
        ProcessLifeline::exiting().fatal("on purpose");
        unreachable!("the process ended");
    }
    let status = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "a_fatal_error_ends_the_process_with_its_own_exit_code"])
        .env(DIE, "1")
        .stdout(Stdio::null())
        .status()
        .unwrap();
    assert_eq!(status.code(), Some(FATAL_EXIT_CODE));
}

#[tokio::test]
async fn frames_pass_between_two_hosts() {
    let (one, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let ((one, _), (other, address)) = (open(one.path()).await, open(other.path()).await);
    let mut out = one.peers.connect(&address.to_string()).await.unwrap();
    let mut back = other.peers.accept().await.unwrap();
    out.sender.send(vec![Bytes::from_static(b"one"), Bytes::new()]).await.unwrap();
    out.sender.send(vec![Bytes::from(vec![3; 100_000])]).await.unwrap();
    assert_eq!(back.receiver.recv(10).await.unwrap().unwrap(), "one");
    assert_eq!(back.receiver.recv(10).await.unwrap().unwrap(), "");
    let error = back.receiver.recv(99_999).await.unwrap_err();
    assert_eq!(error.kind(), std::io::ErrorKind::InvalidData);
    back.sender.send(vec![Bytes::from_static(b"answer")]).await.unwrap();
    drop(back);
    assert_eq!(out.receiver.recv(10).await.unwrap().unwrap(), "answer");
    // The other side closed with unread bytes. The kernel reports this as an end or as a reset.
    assert!(!matches!(out.receiver.recv(10).await, Ok(Some(_))));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_store_that_met_a_full_disk_goes_on_once_it_is_opened_again() {
    let temp = tempfile::tempdir().unwrap();
    let Some(_disk) = SmallDisk::mount(temp.path(), 400) else {
        return skip("a store on a full disk: a small disk cannot be mounted here (it takes root)");
    };
    let (host, _) = open(temp.path()).await;
    let ballast = temp.path().join("ballast");
    fs::write(&ballast, vec![1; 340 << 20]).unwrap();
    let mut store = host.stores.open("main").await.unwrap();
    let commit = |store: &Arc<dyn Store>, number: u64| {
        let (store, mut batch) = (store.clone(), Batch::default());
        // The values are random, because the engine compresses data.
        let mut noise = number + 1;
        let value = std::iter::repeat_with(|| {
            noise = noise.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (noise >> 56) as u8
        });
        batch.put(Bytes::from(format!("k{}", number % 16)), value.take(500_000).collect());
        batch.put(Bytes::from_static(b"last"), Bytes::copy_from_slice(&number.to_be_bytes()));
        host.offload(Work::Apply, move || store.commit(batch))
    };
    let mut failures = 0;
    for number in 0..400 {
        while commit(&store, number).await.is_err() {
            failures += 1;
            assert!(failures < 5, "it fails again and again");
            assert!(commit(&store, number).await.is_err(), "it takes no more commits");
            drop(store);
            // Free some space, so that the store can be opened again.
            let _ = fs::remove_file(&ballast);
            store = host.stores.open("main").await.expect("it opens");
            let (view, last) = (store.view(), number - 1);
            let kept = host.offload(Work::Read, move || view.get(b"last")).await.unwrap().unwrap();
            assert_eq!(kept[..], last.to_be_bytes(), "all commits that returned are there");
        }
    }
    assert!(failures > 0, "the disk was never full");
}

/// Each row is overwritten three times. If tables were written or merged too late, the old values would fill the disk.
#[tokio::test(flavor = "multi_thread")]
async fn a_store_under_load_writes_its_tables_in_time() {
    let temp = tempfile::tempdir().unwrap();
    let (host, _) = open(temp.path()).await;
    let store = host.stores.open("busy").await.unwrap();
    let (written, folder) = (store.clone(), temp.path().join("stores/busy/engine"));
    let write = move || {
        // Many small commits, which overwrite each other, so that there is much to merge.
        for number in 0..60_000_u32 {
            let mut batch = Batch::default();
            let key = number.wrapping_mul(2_654_435_761) % 20_000;
            batch.put(Bytes::copy_from_slice(&key.to_be_bytes()), Bytes::from(vec![number as u8; 2000]));
            written.commit(batch).unwrap();
        }
    };
    host.offload(Work::Apply, write).await;
    wait_for("merged tables to be deleted", async || {
        // They are deleted when later ones are written.
        let store = store.clone();
        host.offload(Work::Apply, move || store.commit(put("k", "v")).and_then(|()| store.persist())).await.unwrap();
        let bytes = bytes_in(&folder);
        if bytes <= 100 << 20 { Ok(()) } else { Err(format!("{bytes} bytes on disk")) }
    });
    let view = store.view();
    assert!(host.offload(Work::Read, move || view.get(&0_u32.to_be_bytes())).await.unwrap().is_some());
}

/// The space on disk. A file may disappear at any time, because tables are merged.
fn bytes_in(folder: &Path) -> u64 {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let bytes = entries.map(|entry| match entry.metadata() {
        Ok(metadata) if metadata.is_dir() => bytes_in(&entry.path()),
        metadata => metadata.map_or(0, |metadata| metadata.blocks() * 512),
    });
    bytes.sum()
}
