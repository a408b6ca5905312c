//! Common mistakes of operators. Each error message must say what happened and what to do.
//!
//! Others are tested elsewhere: invalid settings and used ports in `serve.rs` and `configuration.rs`, full disks in
//! `disk_full.rs`, an empty directory for an existing node in `wiped.rs`, damaged files in `damage.rs`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use crate::support::raw::Raw;
use crate::support::small_disk::SmallDisk;
use crate::support::{ADMIN, Cluster, READER, SuchThat, binary, confman, printed, skip, wait_for};

/// Runs a command with an address and an API key.
fn ask(address: &str, key: &str) -> Output {
    let mut command = Command::new(binary());
    command.args(["get", "app", "a", "--address", address]).env("CONFMAN_KEY", key).env_remove("CONFMAN_DEV");
    command.output().expect("the binary runs")
}

fn serve(cluster: &Cluster, change: impl Fn(String) -> String) -> Output {
    let config = &cluster.nodes[0].config;
    let changed = config.with_file_name("changed.toml");
    fs::write(&changed, change(fs::read_to_string(config).expect("a configuration file"))).expect("it is written");
    confman(&["serve", "--config", changed.to_str().expect("a path")])
}

#[track_caller]
fn expect_parts(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is not in:\n{text}");
    }
}

#[test]
fn a_wrong_key() {
    let cluster = Cluster::start(1, "");
    let text = printed(&ask(cluster.url(1), "some-other-key-of-length"), 3);
    expect_parts(&text, &["401 unauthorized", "invalid API key", "CONFMAN_KEY"]);
    let text = printed(&ask(cluster.url(1), ""), 2);
    expect_parts(&text, &["no API key for", "`confman login`"]);
    let mut command = Command::new(binary());
    command.args(["set", "app", "a", "1", "--address", cluster.url(1)]).env("CONFMAN_KEY", READER);
    let text = printed(&command.env_remove("CONFMAN_DEV").output().expect("the binary runs"), 3);
    expect_parts(&text, &["403 forbidden", "requires role admin: the API key 'reader' has the role reader"]);
}

#[test]
fn a_wrong_address() {
    let cluster = Cluster::start(1, "");
    let nothing = format!("http://{}", cluster.network.new_address());
    let text = printed(&ask(&nothing, ADMIN), 4);
    expect_parts(&text, &[&nothing, "refused", "--address or CONFMAN_ADDRESS", "http.listen"]);
    // The peer port instead of the HTTP port.
    let config = fs::read_to_string(&cluster.nodes[0].config).expect("a configuration file");
    let peer = config.split("[peer]\nlisten = \"").nth(1).and_then(|rest| rest.split('"').next()).expect("an address");
    let text = printed(&ask(&format!("http://{peer}"), ADMIN), 4);
    expect_parts(&text, &[peer, "http.listen"]);
    // A browser that connects to the peer port gets no response, and does not disturb the node.
    let mut browser = Raw::connect(&format!("http://{peer}"));
    browser.send("GET / HTTP/1.1\r\nHost: x\r\n\r\n").expect("it is taken");
    assert!(browser.answer(false).unwrap_or(None).is_none());
    cluster.set("app", "a", "1");
    let text = printed(&ask(&cluster.url(1).replace("http:", "https:"), ADMIN), 4);
    expect_parts(&text, &["does not use TLS on this port"]);
}

#[test]
fn the_data_directory_of_another_cluster_or_node() {
    let mut cluster = Cluster::start(1, "");
    cluster.node(1).kill();
    let text = printed(&serve(&cluster, |text| text.replace("\"black-box\"", "\"prod\"")), 1);
    expect_parts(
        &text,
        &["belongs to node 1 of cluster \"black-box\", but this is node 1 of cluster \"prod\"", "set dataDir to"],
    );
    let as_node_two = |text: String| text.replace("node = 1", "node = 2").replace("id = 1", "id = 2");
    let text = printed(&serve(&cluster, as_node_two), 1);
    expect_parts(&text, &["but this is node 2 of cluster", "correct node and cluster in the configuration"]);
}

#[test]
fn data_of_a_newer_release() {
    let mut cluster = Cluster::start(1, "");
    cluster.node(1).kill();
    let identity = cluster.nodes[0].data.join("identity");
    let text = fs::read_to_string(&identity).expect("an identity");
    fs::write(&identity, text.replace("\"format\":1", "\"format\":2")).expect("it is written");
    let text = printed(&serve(&cluster, |text| text), 1);
    expect_parts(&text, &["\"identity\" has format 2, which this version of confman cannot read: upgrade this node"]);
    let data = cluster.nodes[0].data.to_str().expect("a path");
    expect_parts(&printed(&confman(&["inspect", data]), 1), &["which this version of confman cannot read"]);

    // With the right version, the node starts.
    fs::write(&identity, fs::read_to_string(&identity).expect("an identity").replace("\"format\":2", "\"format\":1"))
        .expect("it is written");
    cluster.node(1).run();
    cluster.wait_ready();
}

#[test]
fn a_peer_of_another_cluster() {
    let mut cluster = Cluster::prepare(3, "");
    let config = cluster.node(3).config.clone();
    let right = fs::read_to_string(&config).expect("a configuration file");
    fs::write(&config, right.replace("\"black-box\"", "\"other\"")).expect("it is written");
    for id in [1, 2, 3] {
        cluster.node(id).run();
    }
    cluster.node(3).wait_log("wrong-cluster");
    let log = cluster.node(1).wait_log("wrong-cluster");
    expect_parts(&log, &["check the cluster name of both nodes"]);
    // With the correct name, it joins the cluster.
    cluster.node(3).kill();
    fs::remove_dir_all(&cluster.node(3).data).expect("its own cluster never came to be");
    fs::write(&config, right).expect("it is written");
    cluster.node(3).run();
    cluster.wait_ready();
}

#[test]
fn a_wrong_cluster_secret() {
    let mut cluster = Cluster::prepare(3, "");
    let config = cluster.node(3).config.clone();
    let right = fs::read_to_string(&config).expect("a configuration file");
    let wrong = right.replace("secret-of-the-black-box-tests", "another-secret-of-the-tests");
    fs::write(&config, wrong).expect("it is written");
    for id in [1, 2, 3] {
        cluster.node(id).run();
    }
    wait_for("someone to say it", || {
        String::from_iter(cluster.nodes.iter().map(|node| node.log_text()))
            .such_that(|logs| logs.contains("wrong-secret"))
    });
    cluster.node(3).kill();
    fs::write(&config, right).expect("it is written");
    cluster.node(3).run();
    cluster.wait_ready();
}

#[test]
fn a_disk_that_is_full_before_the_node_starts() {
    let cluster = Cluster::prepare(1, "");
    let at = cluster.nodes[0].data.clone();
    let Some(disk) = SmallDisk::mount(&at, 1) else {
        return skip("full disk at the start: a small disk cannot be mounted here (it takes root)");
    };
    fill(&at.join("ballast"));
    let text = printed(&serve(&cluster, |text| text.replace("\"data\"", "\"data/deeper\"")), 1);
    expect_parts(&text, &["the disk of the data directory", "is full: free some space, and start the node again"]);
    drop(disk);
}

fn fill(file: &Path) {
    let mut file = fs::File::create(file).expect("a file");
    while std::io::Write::write(&mut file, &[0; 4096]).is_ok_and(|written| written > 0) {}
}

/// A library that shifts the clock of a program. `None` without a C compiler.
fn moved_clock(folder: &Path, seconds: i64) -> Option<PathBuf> {
    const SOURCE: &str = "#define _GNU_SOURCE\n#include <time.h>\n#include <unistd.h>\n#include <sys/syscall.h>\nint \
        clock_gettime(clockid_t id, struct timespec *at) {\nint failed = syscall(SYS_clock_gettime, id, at);\nif \
        (!failed && id == CLOCK_REALTIME) at->tv_sec += BY;\nreturn failed;\n}\n";
    let (source, library) = (folder.join("clock.c"), folder.join(format!("clock{seconds}.so")));
    fs::write(&source, SOURCE).expect("it is written");
    let mut compiler = Command::new("cc");
    compiler.args(["-shared", "-fPIC", &format!("-DBY={seconds}")]).arg("-o").arg(&library).arg(&source);
    let compiled = compiler.output().is_ok_and(|output| output.status.success());
    (compiled && cfg!(target_os = "linux")).then_some(library)
}

#[test]
fn a_clock_that_is_a_year_off() {
    const YEAR: i64 = 365 * 24 * 3600;
    let mut cluster = Cluster::prepare(3, "");
    let folder = cluster.nodes[0].config.with_file_name("");
    let (Some(ahead), Some(behind)) = (moved_clock(&folder, YEAR), moved_clock(&folder, -YEAR)) else {
        return skip("a clock a year off: there is no C compiler for a library that moves it");
    };
    for (id, library) in [(1, None), (2, None), (3, Some(&ahead))] {
        let mut command = Command::new(binary());
        command.arg("serve").arg("--config").arg(&cluster.node(id).config);
        command.envs(library.map(|library| ("LD_PRELOAD", library)));
        cluster.node(id).run_command(command);
    }
    let leader = cluster.wait_ready();
    let alarm = |cluster: &Cluster, of: u64| {
        wait_for("the clock to be named", || {
            let url = format!("{}/api/v1/cluster", cluster.url(of));
            let answer = cluster.http.stale().get(&url, Some(READER))?.json();
            let mut alarms = answer["alarms"].as_array().into_iter().flatten();
            alarms.find(|alarm| alarm["kind"] == "clocks-differ").cloned().ok_or_else(|| answer.to_string())
        })
    };
    // All nodes report the alarm, also the one with the wrong clock, and the cluster keeps working.
    for id in [1, 2, 3] {
        let alarm = alarm(&cluster, id);
        assert_eq!(alarm["nodes"], serde_json::json!([3]), "{alarm}");
        let detail = alarm["detail"].as_str().expect("a detail");
        expect_parts(
            detail,
            &["node 3 has ", "the others have about ", "Set the clock right there", "chronyc tracking"],
        );
    }
    cluster.set("app", "a", "1");
    cluster.converge();
    let status = confman(&["status", "--address", cluster.url(leader), "--key-file", &key_file(&folder)]);
    expect_parts(&String::from_utf8_lossy(&status.stdout), &["clocks-differ", "node 3 has "]);

    // Now with a clock that is late, and then a correct one.
    cluster.node(3).kill();
    let mut command = Command::new(binary());
    command.arg("serve").arg("--config").arg(&cluster.node(3).config).env("LD_PRELOAD", &behind);
    cluster.node(3).run_command(command);
    cluster.wait_ready();
    assert_eq!(alarm(&cluster, 1)["nodes"], serde_json::json!([3]));
    cluster.set("app", "a", "2");
    cluster.node(3).kill();
    cluster.node(3).run();
    cluster.wait_ready();
    wait_for("the alarm to end", || {
        let answer = cluster.http.get(&format!("{}/api/v1/cluster", cluster.url(1)), Some(READER))?.json();
        answer.such_that(|answer| answer["alarms"] == serde_json::json!([]))
    });
    cluster.converge();
}

fn key_file(folder: &Path) -> String {
    let file = folder.join("key");
    fs::write(&file, ADMIN).expect("it is written");
    file.to_str().expect("a path").to_owned()
}
