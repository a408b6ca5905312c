//! A node that lost its data must not vote again with its old id.

use std::time::Duration;

use crate::members::wait_outside;
use crate::support::{Cluster, hold_for, wait_for};

#[test]
fn an_empty_data_directory_under_an_old_id_is_refused() {
    let mut cluster = Cluster::start(3, "");
    cluster.set("app", "a", "1");
    let follower = cluster.follower();
    cluster.node(follower).kill();
    std::fs::remove_dir_all(&cluster.node(follower).data).expect("the data goes away");
    std::fs::remove_file(&cluster.node(follower).log).expect("the log goes away");
    cluster.node(follower).run();

    let says = wait_outside(&cluster, follower);
    hold_for(Duration::from_secs(4), || {
        _ = cluster.leader_seen_by(follower).expect_err("it was let in under its old id")
    });
    assert!(says.body.contains("confman cluster replace"), "{}", says.body);
    let log = cluster.node(follower).wait_log("new id");
    assert!(log.contains("new id") && log.contains("old directory"), "the log says what to do:\n{log}");
    // The other nodes keep working.
    cluster.node(follower).kill();
    cluster.wait_ready();
    cluster.set("app", "a", "2");
}

#[test]
fn two_wiped_nodes_of_three_form_no_cluster_of_their_own() {
    let mut cluster = Cluster::start_for_failover(3, "");
    cluster.set("app", "a", "1");
    // Two nodes are enough to acknowledge a write, and these may be the two that are wiped. So wait for the third.
    cluster.converge();
    for id in [1, 2] {
        cluster.node(id).kill();
        std::fs::remove_dir_all(&cluster.node(id).data).expect("the data goes away");
        cluster.node(id).run();
    }
    // The third node still reports its old leader, until that leader has been silent for a while.
    wait_for("the third node to lose its leader", || cluster.ready(3)?.with_status(&[503]));
    hold_for(Duration::from_secs(4), || _ = cluster.leader().expect_err("two wiped nodes formed a cluster"));
    // The third node still serves its data, which is needed for a repair.
    let read = cluster.get_stale(3, "app", "a").expect("an answer").expect(200);
    assert_eq!(read.value().as_deref(), Some("1"));
}
