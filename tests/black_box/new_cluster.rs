//! A new cluster is ready once its format level is settled and its secrets exist.

use std::time::Instant;

use serde_json::json;

use crate::support::node::{pause, signal};
use crate::support::{ADMIN, Cluster, PATIENCE, READER, SuchThat, entry_url, wait_for};

/// Uses the newest format level and the secret of cursors, each with one request.
fn has_all_features(cluster: &Cluster, id: u64) {
    let body = json!({ "value": "1", "labels": { "env": "prod" } }).to_string();
    for key in ["a", "b"] {
        let (url, bearer) = (entry_url(cluster.url(id), "app", &format!("{key}{id}")), format!("Bearer {ADMIN}"));
        cluster.http.send("PUT", &url, &[("Authorization", &bearer)], Some(&body)).expect("an answer").expect(201);
    }
    let page = cluster.http.get(&format!("{}/api/v1/config/app?limit=1", cluster.url(id)), Some(READER));
    assert!(page.expect("an answer").expect(200).json()["pagination"]["nextCursor"].is_string());
}

#[test]
fn a_ready_node_has_applied_the_level_and_the_secrets() {
    let mut cluster = Cluster::prepare(3, "");
    cluster.nodes.iter_mut().for_each(|node| node.run());
    for id in 1..=3 {
        wait_for("the node to be ready", || cluster.leader_seen_by(id));
        let read = cluster.get_stale(id, "app", "nothing").expect("an answer");
        assert_eq!(read.header("x-confman-version"), "1:3", "node {id}");
    }
    has_all_features(&cluster, 3);
}

#[test]
fn a_member_that_is_silent_at_first_does_not_keep_the_cluster_at_the_first_level() {
    let mut cluster = Cluster::prepare(3, "");
    cluster.nodes.iter_mut().for_each(|node| node.run());
    let (log, silent) = (cluster.node(1).log.clone(), cluster.node(3).pid());
    let begun = Instant::now();
    // Without a pause between the looks: the cluster is initialized a few syncs after this line.
    while !std::fs::read_to_string(&log).is_ok_and(|log| log.contains("forming a new cluster")) {
        assert!(begun.elapsed() < PATIENCE, "{}", cluster.node(1).log_text());
    }
    pause(silent);
    for id in [1, 2] {
        wait_for("the majority to be ready", || cluster.leader_seen_by(id)?.such_that(|leader| *leader == 1));
        has_all_features(&cluster, id);
    }
    signal(silent, libc::SIGCONT);
    cluster.wait_ready();
    has_all_features(&cluster, 3);
}
