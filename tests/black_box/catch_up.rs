//! A node that was down for longer than the log is kept catches up with a snapshot.

use serde_json::Value;

use crate::support::{Cluster, SuchThat, wait_for};

const SETTINGS: &str =
    "[raft]\nlogEntriesKept = 10\n[storage]\nsegmentBytes = \"64KiB\"\nsnapshotLogBytes = \"128KiB\"\n";

#[test]
fn a_follower_that_was_away_past_the_purged_log_catches_up() {
    let mut cluster = Cluster::start(3, SETTINGS);
    cluster.set("app", "early", "1");
    let away = cluster.follower();
    cluster.get(away, "app", "early").expect("an answer").expect(200);
    let last_index = cluster.group(away, away)["lastLogIndex"].as_u64().expect("a log with entries");
    cluster.node(away).kill();

    let value = |n: u64| format!("{n}-{}", "x".repeat(4096));
    let mut written = 0;
    wait_for("the leader to purge its log", || {
        for _ in 0..20 {
            written += 1;
            cluster.set("app", &format!("key-{written}"), &value(written));
        }
        let leader = cluster.leader()?;
        cluster.group(leader, leader).such_that(|group| index(&group["purged"]) > Some(last_index))
    });

    cluster.node(away).run();
    cluster.wait_ready();
    cluster.converge();
    for n in 1..=written {
        let read = cluster.get(away, "app", &format!("key-{n}")).expect("an answer").expect(200);
        assert_eq!(read.value(), Some(value(n)));
    }
    cluster.wait_snapshot(away);
    assert!(index(&cluster.group(away, away)["snapshot"]) > Some(last_index), "the node has no newer snapshot");

    // The node is a full member again. Its vote keeps the quorum when another node is lost.
    let leader = cluster.wait_ready();
    cluster.node(leader).kill();
    cluster.wait_ready();
    cluster.set("app", "late", "1");
}

fn index(revision: &Value) -> Option<u64> {
    revision.as_str()?.rsplit(':').next()?.parse().ok()
}
