//! The limits of history by size and by age. They are the same on all nodes.

use std::time::{Duration, Instant};

use serde_json::Value;

use crate::metrics::{scrape, value};
use crate::support::{ADMIN, Cluster, READER, SuchThat, confman, printed, wait_for};

/// The responses of all nodes to a path, once each has the expected status.
fn everywhere(cluster: &Cluster, path: &str, status: u16) -> Vec<Value> {
    let ask = |id: u64| {
        let url = format!("{}/api/v1{path}", cluster.url(id));
        wait_for(&format!("{status} of {path} on node {id}"), || {
            let answer = cluster.http.get(&url, Some(READER))?.with_status(&[status])?;
            assert!(!answer.header("x-confman-version").is_empty());
            Ok(answer.json())
        })
    };
    cluster.running().into_iter().map(ask).collect()
}

fn revision(answer: &Value) -> &str {
    answer["revision"].as_str().expect("a revision")
}

#[test]
fn what_outgrows_its_bytes_goes_on_all_nodes_and_what_is_current_stays() {
    let settings = "[history]\nmaxBytes = \"64KiB\"\n\
                    [storage]\nsegmentBytes = \"64KiB\"\nsnapshotLogBytes = \"128KiB\"\n[raft]\nlogEntriesKept = 10\n";
    let mut cluster = Cluster::start(3, settings);
    let constant = cluster.set("app", "constant", "from the beginning").json();
    let first = cluster.set("app", "key-0", "first").json();
    let second = cluster.set("app", "key-1", "second").json();
    let list = everywhere(&cluster, "/config/app?limit=1", 200);
    let cursor = list[0]["pagination"]["nextCursor"].as_str().expect("a cursor").to_owned();
    for n in 0..120 {
        cluster.set("app", &format!("key-{}", n % 7), &format!("{n}-{}", "x".repeat(4096)));
    }
    let old = revision(&first);
    for problem in everywhere(&cluster, &format!("/config/app/key-0?at={old}"), 410) {
        assert_eq!(problem["type"], "https://confman/errors/compacted");
        let oldest = problem["oldest"].as_str().expect("a revision").to_owned();
        // The oldest revision can be read, unless history was trimmed again in the meantime.
        let url = format!("{}/api/v1/config/app/constant?at={oldest}", cluster.url(1));
        let answer = cluster.http.get(&url, Some(READER)).expect("an answer");
        assert!(answer.status == 410 || answer.value().as_deref() == Some("from the beginning"), "{answer:?}");
    }
    for problem in everywhere(&cluster, &format!("/config/app?limit=1&cursor={cursor}"), 410) {
        assert_eq!(problem["type"], "https://confman/errors/cursor-expired");
    }
    everywhere(&cluster, &format!("/diff/app?from={old}"), 410);
    let url = format!("{}/api/v1/config/app/key-1/rollback", cluster.url(cluster.wait_ready()));
    let body = format!("{{\"revision\":{:?}}}", revision(&second));
    let rollback = cluster.http.send("POST", &url, &[("X-API-Key", ADMIN)], Some(&body)).expect("an answer");
    assert_eq!(rollback.expect(410).slug(), "compacted");

    // An entry that was set only once still has its state at the oldest revision, and its history ends there.
    for history in everywhere(&cluster, "/config/app/constant/history", 200) {
        assert_eq!(history["items"].as_array().map(Vec::len), Some(1));
        assert_eq!(history["items"][0]["revision"], constant["revision"]);
    }
    // Trimming completes without further writes.
    wait_for("the history to fit its limit", || {
        let bytes = value(&scrape(&cluster, cluster.leader()?), "confman_history_bytes");
        bytes.expect("the metric").such_that(|bytes| *bytes <= f64::from(64 << 10))
    });
    cluster.converge();
    for id in 1..=3 {
        assert!(cluster.node(id).stop().success());
        let data = cluster.node(id).data.clone();
        let output = confman(&["inspect", data.to_str().expect("a path"), "--output", "json"]);
        printed(&output, 0);
        let report: Value = serde_json::from_slice(&output.stdout).expect("a report");
        let state = &report["directory"]["store"]["state"];
        let bytes = state["historyBytes"].as_u64().expect("a number");
        assert!((30 << 10..=64 << 10).contains(&bytes), "node {id} has {bytes} bytes of history, of 480 KiB written");
        assert_eq!(state["entries"], 8);
    }
}

#[test]
fn what_is_older_than_its_retention_goes_once_a_write_has_let_log_time_pass() {
    let cluster = Cluster::start(3, "[history]\nretention = \"10s\"\n");
    let (begun, first) = (Instant::now(), cluster.set("app", "a", "1").json());
    cluster.set("app", "a", "2");
    let at = format!("/config/app/a?at={}", revision(&first));
    for answer in everywhere(&cluster, &at, 200) {
        assert_eq!(answer["value"], "1");
    }
    // A read at a time that has just passed succeeds soon, even if there are no writes.
    let time = first["updatedAt"].as_str().expect("a time");
    for answer in everywhere(&cluster, &format!("/config/app/a?at={time}&timeout=2s"), 200) {
        assert!(answer["value"] == "1" || answer["value"] == "2", "{answer}");
    }
    wait_for("a write to end the retention", || {
        cluster.set("app", "b", "1");
        cluster.http.get(&format!("{}/api/v1{at}", cluster.url(1)), Some(READER))?.with_status(&[410])
    });
    assert!(begun.elapsed() >= Duration::from_secs(10), "it was removed early");
    everywhere(&cluster, &at, 410);
    everywhere(&cluster, &format!("/config/app/a?at={time}"), 410);
    for answer in everywhere(&cluster, "/config/app/a", 200) {
        assert_eq!(answer["value"], "2");
    }
}
