//! `confman config check`: effective settings and errors.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output};

use crate::support::{Cluster, binary, confman, printed, wait_for};

fn check(cluster: &Cluster, more: &[&str], environment: &[(&str, &str)]) -> Output {
    let mut command = Command::new(binary());
    command.args(["config", "check", "--config"]).arg(&cluster.nodes[0].config).args(more);
    command.envs(environment.iter().copied()).output().expect("the binary runs")
}

#[test]
fn effective_settings_are_printed_with_their_source() {
    let cluster = Cluster::prepare(1, "[raft]\nheartbeat = \"60ms\"\n");
    let environment = [("CONFMAN_HTTP_IDLE_TIMEOUT", "5s"), ("CONFMAN_PORT", "tcp://10.0.0.1:7400")];
    let output = check(&cluster, &["--log", "warn"], &environment);
    let (text, notes) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert_eq!(output.status.code(), Some(0), "{notes}");
    let origin = |setting: &str| {
        let line = text.lines().find(|line| line.starts_with(&format!("{setting} = ")));
        let (_, origin) = line.and_then(|line| line.split_once("# ")).unwrap_or_else(|| panic!("{setting}: {text}"));
        origin.to_owned()
    };
    assert!(origin("raft.heartbeat").contains("node.toml:"), "{text}");
    assert_eq!(origin("http.idleTimeout"), "CONFMAN_HTTP_IDLE_TIMEOUT");
    assert_eq!((origin("log"), origin("http.bodyTimeout")), ("--log".to_owned(), "default".to_owned()));
    assert!(notes.contains("CONFMAN_PORT is not a setting"), "{notes}");
    for secret in [crate::support::ADMIN, crate::support::READER, "secret-of-the-black-box-tests"] {
        assert!(!text.contains(secret), "{text}");
    }
}

#[test]
fn all_errors_are_listed_and_the_exit_code_is_2() {
    let cluster = Cluster::prepare(1, "[raft]\nhartbeat = \"60ms\"\n");
    let output = check(&cluster, &["--node", "7"], &[("CONFMAN_HTTP_LISTN", "x"), ("CONFMAN_HTTP_URL", "y")]);
    let text = String::from_utf8_lossy(&output.stderr);
    assert_eq!((output.status.code(), output.stdout.len()), (Some(2), 0), "{text}");
    for part in [
        "node.toml:",
        "`raft.hartbeat` is not a setting; did you mean `heartbeat`?",
        "--node: `node` is 7, which is not the `id` of any of [[members]]",
        "CONFMAN_HTTP_LISTN: unknown setting; did you mean CONFMAN_HTTP_LISTEN?",
        "CONFMAN_HTTP_URL: `http.url` is \"y\"",
    ] {
        assert!(text.contains(part), "{part:?} is not in:\n{text}");
    }
}

#[test]
fn variables_and_flags_override_the_file() {
    let mut cluster = Cluster::prepare(1, "");
    let elsewhere = cluster.network.new_address();
    let mut command = Command::new(binary());
    command.arg("serve").env("CONFMAN_CONFIG", &cluster.nodes[0].config);
    command.args(["--http-listen", &elsewhere]).env("CONFMAN_HTTP_LISTEN", "127.0.0.1:1");
    command.env("CONFMAN_DATA_DIR", cluster.nodes[0].config.with_file_name("other"));
    cluster.node(1).run_command(command);
    let ready = format!("http://{elsewhere}/health/ready");
    wait_for("the node to serve elsewhere", || cluster.http.get(&ready, None)?.with_status(&[200]));
    assert!(cluster.nodes[0].config.with_file_name("other").exists() && !cluster.nodes[0].data.exists());
}

/// The files and folders at or below a path that others may use.
fn open_to_others(path: &Path) -> String {
    let found = Command::new("find").arg(path).args(["-perm", "/077"]).output().expect("find runs");
    printed(&found, 0).trim().to_owned()
}

#[test]
fn data_is_private_and_no_empty_cluster_starts_beside_it() {
    let mut cluster = Cluster::start(1, "");
    cluster.set("app", "k", "v");
    cluster.node(1).stop();
    let data = cluster.node(1).data.clone();
    assert_eq!(open_to_others(&data), "");
    fs::set_permissions(&data, fs::Permissions::from_mode(0o755)).expect("a folder");
    cluster.node(1).run();
    cluster.wait_ready();
    cluster.node(1).stop();
    assert_eq!(open_to_others(&data), "");

    let elsewhere = tempfile::tempdir().expect("a folder");
    let config = cluster.node(1).config.clone();
    let refused = |words: &[&str], folder: &Path| {
        let mut command = Command::new(binary());
        command.args(words).arg("--data").arg(folder).env("CONFMAN_CONFIG", &config).current_dir(&elsewhere);
        let said = printed(&command.output().expect("the binary runs"), 2);
        assert!(said.contains("would start an empty cluster"), "{said}");
    };
    for folder in
        [&data.with_file_name("typo"), &data.join("inner"), data.parent().expect("a parent"), Path::new("data")]
    {
        refused(&["serve"], folder);
    }
    refused(&["dev"], &data);

    let restored = elsewhere.path().join("restored");
    printed(&confman(&["restore", &data.to_string_lossy(), "--data", &restored.to_string_lossy()]), 0);
    assert_eq!(open_to_others(&restored), "");
    fs::remove_dir_all(&data).expect("the data goes away");
    refused(&["serve"], Path::new("data"));
}
