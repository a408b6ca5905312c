//! The consistency of reads on every node, with version tokens and for linearizable reads.

use std::time::{Duration, Instant};

use crate::support::node::{pause, signal};
use crate::support::raw::Raw;
use crate::support::{ADMIN, Cluster, READER, SuchThat, entry_url, wait_for};

/// The leader is paused for longer than all timeouts, while requests wait in its sockets. It continues after another
/// leader was elected.
#[test]
fn a_leader_that_was_paused_shows_nothing_old_to_linearizable_reads() {
    let cluster = Cluster::start(3, "");
    cluster.set("app", "key", "old");
    let old = cluster.wait_ready();
    let url = cluster.url(old);
    let pid = cluster.nodes[old as usize - 1].pid();
    let ask = |more: &str| {
        let mut connection = Raw::connect(url);
        // One request is served first. The node has then accepted the connection, and reads the next request at once.
        connection.send("GET /health HTTP/1.1\r\nHost: x\r\n\r\n").expect("it is taken");
        connection.answer(false).expect("an answer").expect("an answer");
        (connection, format!("GET /api/v1/config/app/key HTTP/1.1\r\nHost: x\r\nX-API-Key: {READER}\r\n{more}\r\n"))
    };
    let mut asking: Vec<_> = (0..20).map(|_| ask("X-Confman-Consistency: linearizable\r\n")).collect();
    let mut eventual: Vec<_> = (0..20).map(|_| ask("")).collect();
    pause(pid);
    for (connection, request) in asking.iter_mut().chain(&mut eventual) {
        connection.send(&*request).expect("the kernel takes it");
    }
    let other = (1..=3).find(|id| *id != old).expect("another node");
    let new = wait_for("another leader", || cluster.leader_seen_by(other)?.such_that(|leader| *leader != old));
    let body = r#"{"value":"new"}"#;
    wait_for("the new leader to take a write", || {
        cluster.http.put(&entry_url(cluster.url(new), "app", "key"), Some(ADMIN), body)?.with_status(&[200])
    });
    // The old leader learns nothing from the others until it has answered the eventual reads.
    let others = Vec::from_iter(cluster.nodes.iter().filter(|node| node.id != old).map(|node| node.pid()));
    others.iter().for_each(|other| pause(*other));
    signal(pid, libc::SIGCONT);
    for (connection, _) in &mut eventual {
        let answer = connection.answer(false).expect("an answer").expect("an answer");
        assert_eq!(answer.json()["value"], "old", "the old leader has nothing old to show: the test shows nothing");
    }
    others.iter().for_each(|other| signal(*other, libc::SIGCONT));
    for (connection, _) in &mut asking {
        let answer = connection.answer(false).expect("an answer").expect("an answer");
        match answer.status {
            200 => assert_eq!(answer.json()["value"], "new", "an old value"),
            503 => {}
            status => panic!("{status}: {}", answer.text()),
        }
    }
}

/// Without a quorum, a linearizable read is refused before its deadline. A read with a version that the node has
/// applied is served.
#[test]
fn without_a_quorum_a_linearizable_read_is_refused_in_time() {
    // A read that ignored its own timeout would get no response.
    let mut cluster = Cluster::start_for_failover(3, "[requests]\nreadTimeout = \"1h\"\n");
    let written = cluster.set("app", "key", "value").header("x-confman-version").to_owned();
    cluster.converge();
    let last = cluster.follower();
    for id in cluster.running().into_iter().filter(|id| *id != last) {
        cluster.node(id).kill();
    }
    wait_for("the node to lose its leader", || cluster.ready(last)?.with_status(&[503]));
    let read = |query: &str| {
        let url = format!("{}?{query}", entry_url(cluster.url(last), "app", "key"));
        let began = Instant::now();
        (cluster.http.get(&url, Some(READER)).expect("an answer"), began.elapsed())
    };
    let (refused, took) = read("consistency=linearizable&timeout=700ms");
    assert_eq!((refused.status, refused.slug().as_str()), (503, "no-leader"));
    assert!(took >= Duration::from_millis(700), "{took:?}");
    assert_eq!(read(&format!("minVersion={written}")).0.expect(200).value().as_deref(), Some("value"));
    let (refused, took) = read("minVersion=1:999999&timeout=300ms");
    assert_eq!((refused.status, refused.slug().as_str()), (503, "version-not-reached"), "nobody can tell");
    assert!(took >= Duration::from_millis(300), "{took:?}");
}

/// A thousand readers wait on a follower for one version, without polling.
#[test]
fn a_thousand_readers_wait_for_one_version() {
    let cluster = Cluster::start(3, "[requests]\nreadTimeout = \"1h\"\n");
    let version = cluster.set("app", "key", "first").header("x-confman-version").to_owned();
    let (term, index) = version.split_once(':').expect("two numbers");
    let follower = cluster.follower();
    // The version is twenty writes ahead.
    let index: u64 = index.parse::<u64>().expect("a number") + 20;
    let request = format!(
        "GET /api/v1/config/app/key?minVersion={term}:{index} HTTP/1.1\r\nHost: x\r\nX-API-Key: {READER}\r\n\r\n"
    );
    let pid = cluster.nodes[follower as usize - 1].pid();
    pause(pid);
    let mut waiting: Vec<Raw> = (0..1_000).map(|_| Raw::connect(cluster.url(follower))).collect();
    for connection in &mut waiting {
        connection.send(&request).expect("the kernel takes it");
    }
    // The last write up to that version. It is the twentieth, unless the new cluster adds entries of its own.
    let mut due = 0;
    for number in 0..20u64 {
        let written = cluster.set("app", "key", &number.to_string());
        let (_, at) = written.header("x-confman-version").split_once(':').expect("two numbers");
        if at.parse::<u64>().expect("a number") <= index {
            due = number;
        }
    }
    signal(pid, libc::SIGCONT);
    for connection in &mut waiting {
        let answer = connection.answer(false).expect("an answer").expect("an answer");
        let value = answer.json()["value"].as_str().and_then(|value| value.parse().ok());
        assert!(answer.status == 200 && value >= Some(due), "expected write {due}: {}", answer.text());
    }
}
