//! `confman status` names the sick node, and no command believes a node that is cut off.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use crate::support::{ADMIN, Cluster, SuchThat, confman, printed, wait_for};

/// The JSON of a command that has the addresses of these nodes.
fn run_at(cluster: &Cluster, nodes: &[u64], words: &str) -> Value {
    let urls = Vec::from_iter(nodes.iter().map(|id| cluster.url(*id))).join(",");
    let options = ["--address", &urls, "--key", ADMIN, "--output", "json", "--timeout", "60s"];
    let output = confman(&Vec::from_iter(words.split(' ').chain(options)));
    printed(&output, 0);
    serde_json::from_slice(&output.stdout).expect("JSON")
}

/// Waits for an alarm of this kind about this node, in a report that does not advise a restore. Returns its text.
fn wait_alarm(cluster: &Cluster, at: &[u64], kind: &str, node: u64) -> String {
    wait_for(kind, || {
        let status = run_at(cluster, at, "status").such_that(|it| !it.to_string().contains("restore"))?;
        let mut alarms = status["alarms"].as_array().into_iter().flatten();
        let found = alarms.find(|it| it["kind"] == kind && it["nodes"] == json!([node]));
        found.map(|alarm| alarm["detail"].to_string()).ok_or_else(|| status.to_string())
    })
}

#[test]
fn a_new_cluster_says_that_it_waits_for_a_member() {
    let mut cluster = Cluster::prepare(3, "");
    for id in [1, 2] {
        cluster.node(id).run();
    }
    let urls = format!("{},{}", cluster.url(1), cluster.url(2));
    let status = wait_for("both nodes", || {
        let output = confman(&["status", "--address", &urls, "--key", ADMIN, "--timeout", "60s"]);
        printed(&output, 0).such_that(|text| text.contains("nodes 1, 2: a new cluster forms only when"))
    });
    assert!(!status.contains("upgrade") && !status.contains("removed"), "{status}");
}

#[test]
fn a_node_that_is_cut_off_is_named_with_the_cause_and_not_believed() {
    let mut cluster = Cluster::start(3, "");
    cluster.node(1).stop();
    assert!(wait_alarm(&cluster, &[1, 2], "unreachable", 1).contains("cannot reach node 1"));
    run_at(&cluster, &[1, 2], "quota set app --entries 77");
    cluster.node(1).edit(|text| text.replace("secret-of-the", "another-secret-of-the"));
    cluster.node(1).run();
    wait_for("the cause", || wait_alarm(&cluster, &[2], "cut-off", 1).such_that(|it| it.contains("peer.secret")));
    for order in [&[1][..], &[1, 2, 3], &[3, 2, 1]] {
        wait_alarm(&cluster, order, "cut-off", 1);
        let is_true = |group: &Value| group["down"] == json!([1]) && group["leader"].is_u64();
        wait_for("the group", || run_at(&cluster, order, "group show 0").such_that(is_true));
    }
    assert!(run_at(&cluster, &[1, 2, 3], "quota list").to_string().contains("77"));
    run_at(&cluster, &[1], "cluster remove 1");
}

#[test]
fn a_member_whose_disk_was_rolled_back_is_named_and_harms_nobody() {
    let mut cluster = Cluster::start(3, "");
    let node = cluster.follower();
    let data = cluster.node(node).data.clone();
    let old = data.with_extension("old");
    cluster.node(node).stop();
    assert!(Command::new("cp").arg("-a").args([&data, &old]).status().expect("cp runs").success());
    cluster.node(node).run();
    cluster.wait_ready();
    for value in ["1", "2"] {
        cluster.set("app", "key", value);
        cluster.converge();
    }
    cluster.node(node).kill();
    fs::remove_dir_all(&data).expect("the directory exists");
    fs::rename(&old, &data).expect("the copy exists");
    cluster.node(node).run();
    assert!(wait_alarm(&cluster, &[node], "rolled-back", node).contains("confman cluster replace"));
    run_at(&cluster, &[1, 2, 3], "set app key 3");
}
