//! `confman serve`: startup errors, signals and the log.

use std::process::{Command, Output};

use crate::support::node::signal;
use crate::support::{ADMIN, Cluster, READER, binary, entry_url};

fn serve(cluster: &Cluster, change: impl Fn(String) -> String) -> Output {
    let config = &cluster.nodes[0].config;
    let text = std::fs::read_to_string(config).expect("a configuration file");
    let changed = config.with_file_name("changed.toml");
    std::fs::write(&changed, change(text)).expect("a configuration file");
    Command::new(binary()).arg("serve").arg("--config").arg(&changed).output().expect("the binary runs")
}

#[track_caller]
fn expect_error(output: &Output, code: i32, parts: &[&str]) {
    let text = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{text}");
    for part in parts {
        assert!(text.contains(part), "{part:?} is not in:\n{text}");
    }
    assert!(!text.contains("panicked"), "{text}");
}

#[test]
fn errors_in_the_configuration_have_their_location() {
    let cluster = Cluster::prepare(1, "");
    let typo = serve(&cluster, |text| text.replace("dataDir", "datadir"));
    expect_error(&typo, 2, &["changed.toml:3: `datadir` is not a setting; did you mean `dataDir`?"]);
    let value = serve(&cluster, |text| text.replace("[raft]\n", "[raft]\nheartbeat = \"soon\"\n"));
    expect_error(&value, 2, &["`raft.heartbeat` is \"soon\": it must be a duration from 10ms to 1m"]);
    let keyless = serve(&cluster, |text| text.split("[[auth").next().unwrap_or_default().to_owned());
    expect_error(&keyless, 2, &["`auth.apiKeys` is missing", "confman key new"]);
    let open = |text: String| {
        text.replace("secret = \"secret-of-the-black-box-tests\"\n", "")
            .replace(&format!("[peer]\nlisten = \"{}", cluster.network.host()), "[peer]\nlisten = \"0.0.0.0")
    };
    expect_error(&serve(&cluster, open), 2, &["`peer.secret` is missing", "could join the cluster"]);
    let missing = Command::new(binary()).args(["serve", "--config", "/nowhere/node.toml"]).output().expect("it runs");
    expect_error(&missing, 2, &["cannot read /nowhere/node.toml"]);
}

#[test]
fn a_port_or_directory_in_use_is_named() {
    let mut cluster = Cluster::start(1, "");
    let of_other_cluster = |text: String| text.replace("cluster = \"black-box\"", "cluster = \"other\"");
    let taken = serve(&cluster, |text| of_other_cluster(text).replace("dataDir = \"data\"", "dataDir = \"other\""));
    let http = cluster.url(1).trim_start_matches("http://").to_owned();
    let text = String::from_utf8_lossy(&taken.stderr).into_owned();
    expect_error(
        &taken,
        1,
        &["error: ", "is in use by another process", "To find the process, run: ss -ltnp 'sport = :"],
    );
    assert!(text.contains(&http), "the address is named: {text}");

    let elsewhere = |text: String, address: &str| {
        text.replace(&format!("listen = \"{address}\""), &format!("listen = \"{}\"", cluster.network.new_address()))
    };
    let locked = serve(&cluster, |text| elsewhere(elsewhere(text, &http), &cluster.peer(1)));
    expect_error(&locked, 1, &["error: ", &format!("another confman process (PID {}):", cluster.node(1).pid())]);
    cluster.node(1).kill();
}

#[test]
fn sigterm_stops_a_node_gracefully_and_its_data_is_kept() {
    let mut cluster = Cluster::start(1, "");
    cluster.set("app", "a", "1");
    let status = cluster.node(1).stop();
    assert_eq!(status.code(), Some(0));
    // The idle connection of this test does not make it wait for its shutdown timeout.
    let log = cluster.node(1).log_text();
    assert!(!log.contains("closing connections"), "{log}");
    cluster.node(1).run();
    cluster.wait_ready();
    assert_eq!(cluster.get(1, "app", "a").expect("an answer").expect(200).value().as_deref(), Some("1"));
}

#[test]
fn a_stopping_leader_transfers_its_leadership() {
    let mut cluster = Cluster::start(3, "");
    cluster.set("app", "a", "1");
    cluster.converge();
    let leader = cluster.wait_ready();
    assert_eq!(cluster.node(leader).stop().code(), Some(0));
    let log = cluster.node(leader).log_text();
    assert!(log.contains("leadership transferred"), "{log}");
    assert_ne!(cluster.wait_ready(), leader);
    cluster.set("app", "a", "2");
}

#[test]
fn sighup_reloads_keys_and_log_level() {
    let mut cluster = Cluster::start(1, "");
    let url = entry_url(cluster.url(1), "app", "a");
    let config = cluster.nodes[0].config.clone();
    let before = std::fs::read_to_string(&config).expect("a configuration file");
    let reload = |cluster: &mut Cluster, text: &str, says: &str| {
        std::fs::write(&config, text).expect("a configuration file");
        signal(cluster.node(1).pid(), libc::SIGHUP);
        cluster.node(1).wait_log(says);
    };
    let status = |cluster: &Cluster, key| cluster.http.get(&url, Some(key)).expect("an answer").status;

    let other = before.replace(READER, "another-key-of-the-black-box-tests").replace("\"data\"", "\"elsewhere\"");
    reload(&mut cluster, &format!("log = \"debug\"\n{other}"), "reloaded API keys and log level");
    assert_eq!((status(&cluster, READER), status(&cluster, "another-key-of-the-black-box-tests")), (401, 404));
    let log = cluster.node(1).wait_log("these changed settings need a restart");
    assert!(log.contains("\"settings\":\"dataDir\""), "settings that need a restart are named: {log}");
    cluster.node(1).wait_log("\"level\":\"DEBUG\"");

    reload(&mut cluster, &before.replace("role =", "rule ="), "nothing was changed");
    assert!(cluster.nodes[0].log_text().contains("did you mean `role`?"), "{}", cluster.nodes[0].log_text());
    assert_eq!((status(&cluster, READER), status(&cluster, "another-key-of-the-black-box-tests")), (401, 404));
    assert_eq!(cluster.node(1).stop().code(), Some(0));
}

#[test]
fn the_log_contains_no_secrets_and_no_values() {
    let mut cluster = Cluster::start(3, "");
    let value = "a-value-that-nobody-may-log";
    cluster.set("app", "a", value);
    let url = entry_url(cluster.url(cluster.follower()), "app", "a");
    let bearer = format!("Bearer {ADMIN}");
    let body = format!("{{\"value\":\"{value}\"}}");
    cluster.http.send("PUT", &url, &[("Authorization", &bearer)], Some(&body)).expect("an answer").expect(200);
    for node in &mut cluster.nodes {
        node.stop();
        let log = node.log_text();
        for secret in [value, ADMIN, "secret-of-the-black-box-tests"] {
            assert!(!log.contains(secret), "node {} logs {secret:?}:\n{log}", node.id);
        }
        for line in log.lines() {
            serde_json::from_str::<serde_json::Value>(line).unwrap_or_else(|_| panic!("not JSON: {line}"));
        }
    }
}
