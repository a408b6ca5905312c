//! Members that return with other addresses, and copies of their data directories.

use std::time::Duration;

use crate::support::{Cluster, READER, SuchThat, hold_for, wait_for};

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
            let members = cluster.http.stale().get(&url, Some(READER))?.with_status(&[200])?.json();
            let urls = members["items"].as_array().expect("a list").iter().map(|member| member["url"].clone());
            Vec::from_iter(urls).such_that(|urls| *urls == cluster.urls())
        });
    }
    // Nodes that start later and new leaders also know the addresses.
    let leader = cluster.wait_ready();
    cluster.node(leader).kill();
    cluster.wait_ready();
    cluster.set("app", "a", "4");
    cluster.node(leader).run();
    cluster.wait_ready();
    cluster.converge();
    let events = crate::members::audited(&cluster);
    assert!(!events.is_empty() && events.iter().all(|event| event.starts_with("confman member.move")), "{events:?}");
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
    cluster.converge();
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
    let says = wait_for("the copy to say why it is not ready", || {
        let answer = cluster.http.get(&format!("{}/health/ready", copy.url), None)?.with_status(&[503])?;
        answer.such_that(|answer| answer.body.contains("copy"))
    });
    assert_eq!(says.slug(), "not-a-member", "{}", says.body);
    // The original node keeps working at its address.
    hold_for(Duration::from_secs(3), || _ = cluster.leader_seen_by(copied).expect("the copy has disturbed the node"));
    cluster.set("app", "a", "2");
    let leader = cluster.wait_ready();
    let line = "a node with a copy of a member's data directory is running";
    cluster.node(leader).wait_log(line);
    // The node has acknowledged writes that the copy does not have. So the copy must not vote in its place.
    let other = (1..=3).find(|id| ![leader, copied].contains(id)).expect("a third node");
    for id in [copied, other] {
        cluster.node(id).kill();
    }
    wait_for("the leader to lose its quorum, although the copy runs", || cluster.ready(leader)?.with_status(&[503]));
    copy.stop();
    copy.run();
    copy.wait_end();
    assert!(copy.log_text().contains("Start this node with an empty directory"), "{}", copy.log_text());
}
