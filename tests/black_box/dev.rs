//! `confman dev`: starts a local cluster.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::Value;

use crate::support::dev::Dev;
use crate::support::http::Http;
use crate::support::node::signal;
use crate::support::{PATIENCE, SuchThat, binary, entry_url, printed, wait_for};

fn is_alive(pid: &Value) -> bool {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    // A zombie has exited, but was not reaped yet.
    !stat.is_empty() && !stat.rsplit(')').next().is_some_and(|rest| rest.trim_start().starts_with('Z'))
}

#[test]
fn json_output_describes_a_cluster_that_accepts_writes() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let mut dev = Dev::spawn(folder.path(), 30_000, &["--json"]);
    let cluster = dev.json();
    let (http, http_key) = (Http::new().with_session(), cluster["adminKey"].as_str().expect("a key"));
    let nodes = cluster["nodes"].as_array().expect("nodes").clone();
    assert_eq!(nodes.iter().map(|node| node["id"].as_u64()).collect::<Vec<_>>(), [Some(1), Some(2), Some(3)]);
    let url = |n: usize| nodes[n]["url"].as_str().expect("a URL");
    // The command follows the leader, which can change with the timeouts of the product.
    let mut set = Command::new(binary());
    set.args(["set", "demo", "greeting", "hello", "--output", "json", "--address", url(0), "--key", http_key]);
    let set: Value = serde_json::from_slice(&set.output().expect("the binary runs").stdout).expect("JSON");
    http.saw(set["revision"].as_str().expect("a revision"));
    let reader = cluster["readerKey"].as_str();
    let forbidden = http.put(&entry_url(url(0), "demo", "greeting"), reader, r#"{"value":"x"}"#);
    forbidden.expect("an answer").expect(403);
    for node in &nodes {
        assert!(is_alive(&node["pid"]));
        for path in ["config", "data", "log"] {
            let path = Path::new(node[path].as_str().expect("a path"));
            assert!(path.is_absolute() && path.exists(), "{}", path.display());
        }
    }
    assert_eq!(dev.end().code(), Some(0));
    assert!(nodes.iter().all(|node| !is_alive(&node["pid"])), "Ctrl-C stops all nodes");

    // With the same folder, ports, keys and data are reused.
    let mut dev = Dev::spawn(folder.path(), 7400, &["--json"]);
    let again = dev.json();
    assert_eq!((&again["adminKey"], &again["readerKey"]), (&cluster["adminKey"], &cluster["readerKey"]));
    for (before, after) in nodes.iter().zip(again["nodes"].as_array().expect("nodes")) {
        assert_eq!((&before["url"], &before["data"]), (&after["url"], &after["data"]));
    }
    let read = http.get(&entry_url(url(2), "demo", "greeting"), reader).expect("an answer").expect(200);
    assert_eq!(read.value().as_deref(), Some("hello"));
    assert_eq!(dev.end().code(), Some(0));
}

#[test]
fn the_printed_command_restarts_a_killed_node() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let mut dev = Dev::spawn_calm(folder.path(), 30_200, &[]);
    let screen = dev.lines_until("Ctrl-C");
    assert!(screen.contains("leader") && screen.contains("curl -L -X PUT") && screen.contains("kill -9"), "{screen}");
    let kill = screen.lines().find_map(|line| line.trim().strip_prefix("kill -9 ")).expect("how to kill a node");
    let pid: u32 = kill.parse().expect("a pid");
    assert!(run_curl(&screen), "the curl on the screen works:\n{screen}");

    signal(pid, libc::SIGKILL);
    let notice = dev.lines_until("serve --config");
    assert!(notice.contains(&format!("(pid {pid}) was killed by signal 9")), "{notice}");
    let command = notice.lines().last().expect("a command").trim().to_owned();
    let mut started_manually =
        Command::new("sh").args(["-c", &format!("exec {command}")]).stderr(Stdio::null()).spawn().expect("sh");
    dev.lines_until("responds again");
    let status = dev.end();
    assert!(
        started_manually.try_wait().expect("its status").is_none(),
        "a node that was started manually keeps running"
    );
    started_manually.kill().expect("it can be killed");
    started_manually.wait().expect("it ends");
    assert_eq!(status.code(), Some(0));
}

/// Runs the printed curl command. Returns true if curl is missing.
fn run_curl(screen: &str) -> bool {
    let at = screen.find("curl -L").expect("a curl");
    let end = screen[at..].find("\n\n").expect("its end") + at;
    let output = Command::new("sh").args(["-c", &screen[at..end]]).output().expect("sh");
    output.status.code() == Some(127) || String::from_utf8_lossy(&output.stdout).contains("\"revision\"")
}

#[test]
fn nodes_stop_when_dev_is_killed() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let mut dev = Dev::spawn(folder.path(), 30_400, &["--json", "--nodes", "1"]);
    let cluster = dev.json();
    let pid = &cluster["nodes"][0]["pid"];
    dev.process.kill().expect("it can be killed");
    dev.process.wait().expect("it ends");
    wait_for("the node to end with its parent", || pid.such_that(|pid| !is_alive(pid)));
}

#[test]
fn a_second_dev_in_the_same_folder_is_refused() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let mut dev = Dev::spawn(folder.path(), 30_600, &["--json", "--nodes", "1"]);
    dev.json();
    let second = Command::new(binary()).args(["dev", "--data"]).arg(folder.path()).output().expect("the binary runs");
    let text = String::from_utf8_lossy(&second.stderr);
    assert_eq!(second.status.code(), Some(2), "{text}");
    assert!(text.contains("in use by another `confman dev`"), "{text}");
    let status = Command::new(binary()).args(["dev", "--nodes", "2"]).output().expect("the binary runs").status;
    assert_eq!(status.code(), Some(2), "an even number of nodes is invalid");
    assert_eq!(dev.end().code(), Some(0));
}

#[test]
fn a_folder_is_private_and_not_forgotten() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let data = folder.path().join("mine");
    fs::create_dir(&data).expect("a folder");
    fs::set_permissions(&data, fs::Permissions::from_mode(0o755)).expect("a folder");
    let mut dev = Dev::spawn(&data, 30_600, &["--json", "--nodes", "1", "--tls"]);
    dev.json();
    assert_eq!(data.metadata().expect("a folder").permissions().mode() & 0o777, 0o700);
    let content = [data.clone(), data.join("tls")].map(|folder| fs::read_dir(folder).expect("a folder"));
    for file in content.into_iter().flatten().map(|entry| entry.expect("an entry").path()) {
        assert_eq!(file.metadata().expect("a file").permissions().mode() & 0o077, 0, "{}", file.display());
    }
    for (within, variable, said) in
        [(folder.path(), "", "empty cluster"), (&data, "", "empty cluster"), (folder.path(), "mine", "in use")]
    {
        let second = Command::new(binary()).arg("dev").current_dir(within).env("CONFMAN_DEV", variable).output();
        assert!(printed(&second.expect("the binary runs"), 2).contains(said), "{within:?}");
    }
    assert!(dev.end().success());
}

#[test]
fn with_tls_the_printed_commands_work_and_later_ones_find_the_authority() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let data = folder.path().join("secure");
    let mut dev = Dev::spawn(&data, 31_000, &["--nodes", "1", "--tls"]);
    let text = dev.lines_until("Ctrl-C stops all nodes");
    assert!(text.contains("https://127.0.0.1:"), "{text}");
    let commands = text.split("read-only key:").nth(1).and_then(|rest| rest.split("Kill a node").next());
    let commands = commands.expect("the commands");
    let shell = Command::new("sh").args(["-ec", commands]).output().expect("a shell");
    assert!(String::from_utf8_lossy(&shell.stdout).contains("\"value\":\"hello\""), "{shell:?}");
    let get = Command::new(binary()).args(["get", "demo", "greeting", "--dev"]).arg(&data).output();
    assert_eq!(get.expect("the binary runs").stdout, b"hello");
    assert!(dev.end().success());
}

#[test]
fn clusters_that_start_at_the_same_moment_get_their_own_ports() {
    let folders = [(); 3].map(|()| tempfile::tempdir().expect("a temporary folder"));
    let mut devs = folders.each_ref().map(|folder| Dev::spawn(folder.path(), 31_200, &["--json"]));
    for cluster in devs.each_mut().map(Dev::json) {
        for node in cluster["nodes"].as_array().expect("nodes") {
            let url = format!("{}/api/v1/namespaces", node["url"].as_str().expect("a URL"));
            Http::new().get(&url, cluster["adminKey"].as_str()).expect("an answer").expect(200);
        }
    }
}

#[test]
fn a_new_cluster_fails_if_one_of_its_nodes_cannot_start() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    // The data directory of node 3 is a link to nowhere.
    fs::create_dir(folder.path().join("node-3")).expect("a folder");
    std::os::unix::fs::symlink("absent/data", folder.path().join("node-3/data")).expect("a link");
    let mut command = Command::new("timeout");
    command
        .arg(PATIENCE.as_secs().to_string())
        .arg(binary())
        .args(["dev", "--port", "31400", "--data"])
        .arg(folder.path());
    for _ in 0..2 {
        let said = printed(&command.output().expect("the binary runs"), 1);
        assert!(said.contains("too few nodes are running") && said.contains("node-3/node.log"), "{said}");
    }
}

#[test]
fn the_demo_has_a_review_and_instances_and_is_written_once() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let says = |words: &str, part: &str| {
        let output = Command::new(binary()).args(words.split(' ')).arg("--dev").arg(folder.path()).output().unwrap();
        assert_eq!(String::from_utf8_lossy(&output.stdout).matches(part).count(), 1, "{words}: {output:?}");
    };
    for _ in 0..2 {
        let mut dev = Dev::spawn(folder.path(), 31_700, &["--json", "--demo", "--nodes", "1"]);
        dev.json();
        says("instances shop/prod --wait --min 4", "4 current");
        says("policy show shop/staging", ",100%:");
        says("change list --state draft", "Turn on express checkout");
        says("get shop/prod db.password --output json", "\"secret\"");
        assert_eq!(dev.end().code(), Some(0));
    }
}
