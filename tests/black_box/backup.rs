//! `confman backup` under load, `confman restore`, and their errors.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::TcpListener;
use std::path::Path;
use std::time::Duration;

use serde_json::Value;

use crate::support::load::Load;
use crate::support::{ADMIN, Cluster, READER, SuchThat, confman, hold_for, printed, wait_for};

/// The log index of a revision.
fn index(revision: &Value) -> u64 {
    let text = revision.as_str().expect("a revision");
    text.rsplit(':').next().and_then(|index| index.parse().ok()).expect("a revision has an index")
}

fn term(revision: &Value) -> u64 {
    let text = revision.as_str().expect("a revision");
    text.split(':').next().and_then(|term| term.parse().ok()).expect("a revision has a term")
}

/// Creates a backup, and returns its JSON output.
pub fn take(cluster: &Cluster, from: u64, file: &Path) -> Value {
    let file = file.to_str().expect("a plain path");
    let taken = confman(&["backup", file, "--address", cluster.url(from), "--key", ADMIN, "--output", "json"]);
    printed(&taken, 0);
    serde_json::from_slice(&taken.stdout).expect("JSON")
}

fn restore(file: &Path, data: &Path) -> String {
    let (file, data) = (file.to_str().expect("a plain path"), data.to_str().expect("a plain path"));
    printed(&confman(&["restore", file, "--data", data]), 0)
}

/// All entries of a namespace, by key.
fn entries(cluster: &Cluster, id: u64, namespace: &str) -> BTreeMap<String, Value> {
    let items = cluster.pages(id, &format!("/config/{namespace}"));
    items.into_iter().map(|entry| (entry["key"].as_str().expect("a key").to_owned(), entry)).collect()
}

#[test]
fn a_backup_contains_the_state_of_exactly_one_revision() {
    let old = Cluster::start(3, "");
    for n in 0..40 {
        old.set("app", &format!("early-{n}"), &format!("{n}-{}", "x".repeat(2000)));
    }
    let follower = old.follower();
    // A backup has what its node has applied.
    old.get(follower, "app", "early-39").expect("an answer").expect(200);
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("prod.backup");
    let load = Load::default();
    let taken = std::thread::scope(|scope| {
        scope.spawn(|| {
            for n in (0..).take_while(|_| !load.is_over()) {
                old.set("app", &format!("key-{}", n % 50), &n.to_string());
                load.count();
            }
        });
        load.during(|| {
            load.wait_more(60);
            let taken = take(&old, follower, &file);
            load.wait_more(60);
            taken
        })
    });
    // A write after the backup.
    let lost = old.set("app", "lost", "1").json()["revision"].clone();
    let at = index(&taken["revision"]);
    assert!(index(&lost) > at, "writes went on: {lost}, {taken}");

    // The expected entries, from the audit log of the old cluster: the last event of each key up to that revision.
    let events = old.pages(follower, "/audit");
    let mut expected: BTreeMap<String, String> = BTreeMap::new();
    for event in events.iter().rev().filter(|event| event["action"] == "config.set" && index(&event["revision"]) <= at)
    {
        let key = event["key"].as_str().expect("a key").to_owned();
        expected.insert(key, event["revision"].as_str().expect("a revision").to_owned());
    }
    let audit_upto: Vec<Value> = events.into_iter().filter(|event| index(&event["revision"]) <= at).collect();
    assert_eq!(taken["state"]["entries"], expected.len());
    let digest = printed(&confman(&["inspect", file.to_str().expect("a path"), "--output", "json"]), 0);
    assert_eq!(serde_json::from_str::<Value>(&digest).expect("JSON")["snapshot"]["sha256"], taken["sha256"]);

    // A new cluster with the same configuration, but its own addresses. A read that waited would get no response.
    let mut new = Cluster::prepare(1, "[requests]\nreadTimeout = \"1h\"\n");
    let said = restore(&file, &new.node(1).data.clone());
    assert!(said.contains(taken["revision"].as_str().expect("a revision")) && said.contains("confman serve"), "{said}");
    let mut new = new.run_all();
    let found = entries(&new, 1, "app");
    let revisions: BTreeMap<String, String> = found
        .iter()
        .map(|(key, entry)| (key.clone(), entry["revision"].as_str().expect("a revision").to_owned()))
        .collect();
    assert_eq!(revisions, expected, "exactly the entries of that revision");
    for n in 0..40 {
        assert_eq!(found[&format!("early-{n}")]["value"], format!("{n}-{}", "x".repeat(2000)));
    }
    assert!(!found.contains_key("lost"));

    // The audit log and its digests are the same.
    let audit: Vec<Value> = new.pages(1, "/audit");
    assert_eq!(audit.len(), audit_upto.len());
    let without_values = |events: &[Value]| -> Vec<Value> {
        let strip = |event: &Value| {
            let mut event = event.clone();
            event
                .as_object_mut()
                .expect("an object")
                .retain(|name, _| !matches!(name.as_str(), "oldValue" | "newValue"));
            event
        };
        events.iter().map(strip).collect()
    };
    assert_eq!(without_values(&audit), without_values(&audit_upto));

    // A read with the revision of a write in the backup succeeds. With the revision of a lost write, it fails at once.
    let read = |version: &Value| {
        let version = version.as_str().expect("a version");
        let url = format!("{}?minVersion={version}", crate::support::entry_url(new.url(1), "app", "early-0"));
        new.http.get(&url, Some(READER)).expect("an answer")
    };
    assert_eq!(read(&taken["revision"]).status, 200);

    assert_eq!(read(&lost).expect(409).slug(), "version-unknown");

    // The new cluster starts with a term that the old one never used. Therefore the revision of the lost write never
    // becomes valid.
    let mut last = Value::Null;
    while last.is_null() || index(&last) < index(&lost) {
        last = new.set("app", "after", "1").json()["revision"].clone();
        assert!(term(&last) > 1_700_000_000, "{last}");
    }
    assert_ne!(term(&last), term(&lost));
    let url = format!(
        "{}?minVersion={}",
        crate::support::entry_url(new.url(1), "app", "early-0"),
        lost.as_str().expect("a version")
    );
    assert_eq!(new.http.get(&url, Some(READER)).expect("an answer").expect(409).slug(), "version-unknown");

    // All checksums, the state hash and the audit chain are valid.
    new.node(1).stop();
    let looked = printed(&confman(&["inspect", new.node(1).data.to_str().expect("a path")]), 0);
    assert!(looked.contains("OK, all checksums valid"), "{looked}");
    new.node(1).run();
    new.wait_ready();
    assert_eq!(new.get(1, "app", "after").expect("an answer").expect(200).value().as_deref(), Some("1"));
}

#[test]
fn a_restored_node_does_not_join_the_old_cluster() {
    let mut cluster = Cluster::start(3, "");
    cluster.set("app", "a", "old");
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("b");
    cluster.get(1, "app", "a").expect("an answer").expect(200);
    take(&cluster, 1, &file);
    // Same node ID, address, cluster name and secret, but other data.
    cluster.node(1).kill();
    let data = cluster.node(1).data.clone();
    std::fs::remove_dir_all(&data).expect("the old data goes away");
    restore(&file, &data);
    cluster.node(1).run();
    wait_for("the restored node to lead itself", || cluster.leader_seen_by(1)?.such_that(|leader| *leader == 1));
    let (leader, _) = wait_for("the others to have a leader", || {
        (cluster.leader_seen_by(2)?, cluster.leader_seen_by(3)?).such_that(|(two, three)| two == three && *two != 1)
    });
    // The versions of one cluster are unknown to the other.
    let http = cluster.http.stale();
    let write = |to: u64, value: &str| {
        let url = crate::support::entry_url(cluster.url(to), "app", "a");
        let body = serde_json::json!({ "value": value }).to_string();
        http.put(&url, Some(ADMIN), &body).expect("an answer").expect(200);
    };
    write(1, "of the restored");
    write(leader, "of the old");
    let read = |id: u64| cluster.get_stale(id, "app", "a").expect("an answer").expect(200).value().expect("a value");
    for id in [2, 3] {
        wait_for("the write to reach the old cluster", || read(id).such_that(|value| value == "of the old"));
    }
    // Neither write may reach the other cluster.
    hold_for(Duration::from_secs(2), || {
        assert_eq!([1, 2, 3].map(read), ["of the restored", "of the old", "of the old"])
    });
    let members = |id: u64| http.get(&format!("{}/api/v1/cluster", cluster.url(id)), Some(READER));
    let nodes = members(1).expect("an answer").expect(200).json()["nodes"].as_array().map(Vec::len);
    assert_eq!(nodes, Some(1));
}

#[test]
fn errors_say_what_to_do_and_leave_no_files() {
    let mut cluster = Cluster::start(1, "");
    cluster.set("app", "a", "1");
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("b");
    let path = file.to_str().expect("a path");
    let url = cluster.url(1).to_owned();
    let take = |arguments: &[&str]| confman(&[&["backup", path], arguments].concat());

    let said = printed(&take(&["--address", &url, "--key", READER]), 3);
    assert!(said.contains("403") && said.contains("admin"), "{said}");
    let said = printed(&take(&["--address", &url, "--key", "cm_nobody_has_this_key"]), 3);
    assert!(said.contains("401"), "{said}");
    let said = printed(&take(&["--address", "http://127.0.0.1:9", "--key", ADMIN]), 4);
    assert!(said.contains("--address"), "{said}");
    assert_eq!(std::fs::read_dir(folder.path()).expect("a folder").count(), 0, "nothing is left");

    printed(&take(&["--address", &format!("http://127.0.0.1:9,{url}"), "--key", ADMIN]), 0);
    let said = printed(&take(&["--address", &url, "--key", ADMIN]), 2);
    assert!(said.contains("exists") && said.contains("--force"), "{said}");
    cluster.set("app", "a", "2");
    let key_file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(key_file.path(), format!("{ADMIN}\n")).expect("the key goes in");
    let key_file = key_file.path().to_str().expect("a path");
    printed(&take(&["--address", &url, "--key-file", key_file, "--force"]), 0);
    assert_eq!(std::fs::read_dir(folder.path()).expect("a folder").count(), 1, "one file, and no partial one");

    // A restore needs an empty directory and an undamaged backup.
    let data = cluster.node(1).data.clone();
    let said = printed(&confman(&["restore", path, "--data", data.to_str().expect("a path")]), 2);
    assert!(said.contains("not empty") && said.contains("identity"), "{said}");
    let fresh = folder.path().join("fresh");
    let mut bytes = std::fs::read(&file).expect("the backup");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    let bad = folder.path().join("bad");
    std::fs::write(&bad, &bytes).expect("a damaged copy");
    let said =
        printed(&confman(&["restore", bad.to_str().expect("a path"), "--data", fresh.to_str().expect("a path")]), 1);
    assert!(said.contains("bad, offset") && said.contains("Nothing was restored"), "{said}");
    assert!(!fresh.exists());
}

#[test]
fn an_interrupted_or_damaged_transfer_leaves_no_file() {
    let cluster = Cluster::start(1, "");
    for n in 0..20 {
        cluster.set("app", &format!("key-{n}"), &"x".repeat(1000));
    }
    let folder = tempfile::tempdir().expect("a folder");
    let whole = folder.path().join("whole");
    take(&cluster, 1, &whole);
    let bytes = std::fs::read(&whole).expect("the backup");
    std::fs::remove_file(&whole).expect("it goes away");
    // Half of the backup: as chunks without an end, with the full length, and with its own length. Then all of it,
    // with a changed byte, and with another revision than announced.
    let mut flipped = bytes.clone();
    flipped[bytes.len() - 40] ^= 1;
    let half = &bytes[..bytes.len() / 2];
    let chunked = |body: &[u8]| [format!("{:x}\r\n", body.len()).as_bytes(), body].concat();
    let cases = [
        ("Transfer-Encoding: chunked".to_owned(), chunked(half)),
        (format!("Content-Length: {}", bytes.len()), half.to_vec()),
        (format!("Content-Length: {}", half.len()), half.to_vec()),
        (format!("Content-Length: {}", bytes.len()), flipped),
        (format!("Content-Length: {}", bytes.len()), bytes.clone()),
    ];
    for (header, body) in cases {
        let (url, server) = respond_once(&header, body);
        let file = folder.path().join("b");
        let output = confman(&["backup", file.to_str().expect("a path"), "--address", &url, "--key", ADMIN]);
        server.join().expect("the server ends");
        let said = printed(&output, 1);
        assert!(said.contains("No file was written"), "{header}: {said}");
        assert_eq!(std::fs::read_dir(folder.path()).expect("a folder").count(), 0, "{header}: nothing is left");
    }
}

#[test]
fn the_next_node_is_asked_after_an_interrupted_transfer() {
    let cluster = Cluster::start(1, "");
    let (broken, server) = respond_once("Content-Length: 200000", vec![1; 100_000]);
    let addresses = format!("{broken},{}", cluster.url(1));
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("b");
    let file = file.to_str().expect("a path");
    let output = confman(&["backup", file, "--address", &addresses, "--key", ADMIN]);
    server.join().expect("the server ends");
    printed(&output, 0);
    printed(&confman(&["inspect", file]), 0);
}

/// Starts a server that sends this body to one client, as a backup. Returns its URL.
fn respond_once(header: &str, body: Vec<u8>) -> (String, std::thread::JoinHandle<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("an address"));
    let head = format!("HTTP/1.1 200 OK\r\nX-Confman-Version: 1:5\r\n{header}\r\n\r\n");
    let server = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().expect("a client");
        let mut request = [0; 4096];
        let _ = stream.read(&mut request);
        stream.write_all(&[head.as_bytes(), &body].concat()).expect("it is sent");
    });
    (url, server)
}
