//! Members that return with other addresses, and copies of their data directories.

use std::time::Duration;

use crate::support::{Cluster, READER, wait_for, within};

#[test]
fn a_member_is_found_where_it_comes_back() {
    let mut cluster = Cluster::start(3, "");
    cluster.set("app", "a", "1");
    let (leader, follower) = (cluster.wait_ready(), cluster.follower());
    // A follower and the leader move. Only their own settings contain the new addresses.
    for (id, value) in [(follower, "2"), (leader, "3")] {
        cluster.node(id).stop();
        cluster.move_nodes(&[id]);
        cluster.node(id).run();
        cluster.wait_ready();
        cluster.set("app", "a", value);
    }
    for id in 1..=3 {
        wait_for("the membership to say where everybody is", || {
            let url = format!("{}/api/v1/cluster/members", cluster.url(id));
            let members = cluster.http.get(&url, Some(READER)).ok()?.json()["items"].as_array()?.clone();
            let says = |of: u64| {
                members
                    .iter()
                    .any(|member| (member["id"].as_u64(), member["url"].as_str()) == (Some(of), Some(cluster.url(of))))
            };
            (1..=3).all(says).then_some(())
        });
    }
    // Nodes that start later and new leaders also know the addresses.
    let leader = cluster.wait_ready();
    cluster.node(leader).kill();
    cluster.wait_ready();
    cluster.set("app", "a", "4");
    cluster.node(leader).run();
    cluster.wait_ready();
    cluster.wait_same_state();
}

#[test]
fn a_whole_cluster_moves_by_its_settings() {
    let mut cluster = Cluster::start(3, "");
    cluster.set("app", "a", "1");
    for id in 1..=3 {
        cluster.node(id).stop();
    }
    cluster.move_nodes(&[1, 2, 3]);
    (1..=3).for_each(|id| cluster.node(id).run());
    cluster.wait_ready();
    cluster.set("app", "a", "2");
    cluster.wait_same_state();
}

#[test]
fn a_copy_of_a_data_directory_does_not_take_over() {
    let mut cluster = Cluster::start(3, "");
    cluster.set("app", "a", "1");
    let copied = cluster.follower();
    cluster.node(copied).stop();
    let mut copy = cluster.copy_of(copied);
    cluster.node(copied).run();
    cluster.wait_ready();
    copy.run();
    let ready = || cluster.http.get(&format!("{}/health/ready", copy.url), None).ok();
    let says = wait_for("the copy to say why it is not ready", || {
        ready().filter(|answer| answer.status == 503 && answer.body.contains("copy"))
    });
    assert_eq!(says.slug(), "not-a-member", "{}", says.body);
    // The original node keeps working at its address.
    let away = within(Duration::from_secs(3), || cluster.leader_seen_by(copied).is_none().then_some(()));
    assert_eq!(away, None, "the copy has disturbed the node");
    cluster.set("app", "a", "2");
    let leader = cluster.wait_ready();
    let line = "a node with a copy of a member's data directory is running";
    wait_for("the leader to log the copy", || cluster.node(leader).log_text().contains(line).then_some(()));
    // The node has acknowledged writes that the copy does not have. So the copy must not vote in its place.
    let other = (1..=3).find(|id| ![leader, copied].contains(id)).expect("a third node");
    for id in [copied, other] {
        cluster.node(id).kill();
    }
    let led = within(Duration::from_secs(8), || (cluster.leader().is_none()).then_some(()));
    assert_eq!(led, Some(()), "the copy votes");
    copy.stop();
    copy.run();
    wait_for("the copy to end", || copy.ended());
    assert!(copy.log_text().contains("Start this node with an empty directory"), "{}", copy.log_text());
}
