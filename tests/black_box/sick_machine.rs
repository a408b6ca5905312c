//! Key files and file descriptors fail on one machine. The others serve, and name it.

use std::fs;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::process::Command;

use rustix::process::{Pid, Resource, Rlimit, prlimit};
use serde_json::json;

use crate::environments::{KEY_FILE, give_keys, master_key, with_keys};
use crate::support::node::signal;
use crate::support::{ADMIN, Cluster, SuchThat, entry_url, wait_for};
use crate::user::User;

/// Waits until node `asked` names exactly these nodes in its warnings of a kind.
fn wait_named(cluster: &Cluster, asked: u64, kind: &str, nodes: &[u64]) {
    wait_for(&format!("{kind} for {nodes:?}"), || {
        let url = format!("{}/api/v1/cluster", cluster.url(asked));
        let report = cluster.http.get(&url, Some(ADMIN))?.with_status(&[200])?.json();
        let warnings = report["warnings"].as_array().into_iter().flatten().filter(|it| it["kind"] == kind);
        Vec::from_iter(warnings.filter_map(|it| it["nodes"][0].as_u64())).such_that(|named| named == nodes)
    });
}

fn replace_by_pipe(file: &Path) {
    fs::remove_file(file).expect("the file exists");
    assert!(Command::new("mkfifo").arg(file).status().expect("mkfifo runs").success());
}

/// Waits until the node reads from a pipe. The read hangs until the result is dropped.
fn wait_hanging(pipe: &Path) -> fs::File {
    let open = || fs::OpenOptions::new().write(true).custom_flags(libc::O_NONBLOCK).open(pipe);
    wait_for("the node to open the file", || open().map_err(|error| error.to_string()))
}

#[test]
fn a_key_file_that_hangs_delays_neither_clients_nor_the_next_reload_nor_a_stop() {
    let mut cluster = with_keys(1);
    let pid = cluster.node(1).pid();
    let config = cluster.node(1).config.clone();
    let keys = config.with_file_name("master.key");
    replace_by_pipe(&keys);
    signal(pid, libc::SIGHUP);
    let _first = wait_hanging(&keys);
    cluster.set("app", "k", "v");

    fs::remove_file(&keys).expect("the pipe exists");
    for (text, named) in [("garbage".to_owned(), &[1][..]), (master_key('1'), &[])] {
        give_keys(&mut cluster, 1, &text);
        signal(pid, libc::SIGHUP);
        wait_named(&cluster, 1, "key-file", named);
    }

    let text = fs::read(&config).expect("the configuration");
    replace_by_pipe(&config);
    signal(pid, libc::SIGHUP);
    let _second = wait_hanging(&config);
    assert!(cluster.node(1).stop().success());

    fs::remove_file(&config).and_then(|()| fs::write(&config, text)).expect("a repair");
    replace_by_pipe(&keys);
    cluster.node(1).run();
    let _third = wait_hanging(&keys);
    assert!(cluster.node(1).stop().success());
}

#[test]
fn a_wrong_master_key_on_one_node_does_not_become_that_of_the_cluster() {
    let mut cluster = Cluster::prepare(3, KEY_FILE);
    for (id, digit) in [(1, '2'), (2, '1'), (3, '1')] {
        give_keys(&mut cluster, id, &master_key(digit));
    }
    let cluster = cluster.run_all();
    let secret = json!({ "value": "v", "secret": true });
    wait_for("a refusal", || {
        let answer = cluster.http.put(&entry_url(cluster.url(1), "app", "k"), Some(ADMIN), &secret.to_string())?;
        answer.with_status(&[503])?.slug().such_that(|slug| slug == "secret-unavailable")
    });
    User::admin(&cluster).on(2).send("PUT config/app/k", secret).expect(201);
    wait_named(&cluster, 3, "master-key-missing", &[1]);
}

#[cfg(target_os = "linux")]
#[test]
fn a_leader_without_file_descriptors_hands_over() {
    let mut cluster = Cluster::start(2, "");
    cluster.set("app", "k", "v");
    let leader = cluster.wait_ready();
    let other = 3 - leader;
    // These open the links that the leader cannot open later.
    User::admin(&cluster).on(other).send("POST cluster/leader", json!({ "node": other })).expect(200);
    User::admin(&cluster).on(leader).send("POST cluster/leader", json!({ "node": leader })).expect(200);
    for node in [leader, other] {
        wait_named(&cluster, node, "descriptors-exhausted", &[]);
    }
    let pid = Pid::from_raw(cluster.node(leader).pid().cast_signed());
    prlimit(pid, Resource::Nofile, Rlimit { current: Some(3), maximum: Some(3) }).expect("a lower limit");
    wait_named(&cluster, other, "descriptors-exhausted", &[leader]);
    wait_for("the other node to lead", || cluster.leader_seen_by(other)?.such_that(|seen| *seen == other));
}

#[test]
fn a_leader_says_that_it_cannot_be_reached_at_its_new_address() {
    let mut cluster = Cluster::start(1, "");
    let unused = cluster.network.new_address();
    cluster.node(1).stop();
    cluster.node(1).edit(|text| {
        let moved = |line: &str| {
            if line.starts_with("peer = ") { format!("peer = \"{unused}\"\n") } else { format!("{line}\n") }
        };
        text.lines().map(moved).collect()
    });
    cluster.node(1).run();
    wait_named(&cluster, 1, "address-wrong", &[1]);
}
