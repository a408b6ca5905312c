//! The worst day: a lost majority, and what is left to restore from.

use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use serde_json::Value;

use super::groups::{run, run_with};
use crate::support::{ADMIN, Cluster, SuchThat, binary, confman, printed, wait_for};

fn text(path: &Path) -> &str {
    path.to_str().expect("a plain path")
}

fn with_input(arguments: &[&str], input: &[u8]) -> Output {
    let mut command = Command::new(binary());
    command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("the binary starts");
    child.stdin.take().expect("its input").write_all(input).expect("it reads all");
    child.wait_with_output().expect("it ends")
}

#[test]
fn a_lost_majority_is_an_alarm_and_the_last_data_directory_restores_what_was_committed() {
    let mut cluster = Cluster::start(3, "[requests]\nwriteTimeout = \"10s\"\n");
    let last = cluster.wait_ready();
    cluster.set("app", "kept", "1");
    [1, 2, 3].into_iter().filter(|id| *id != last).for_each(|id| cluster.node(id).kill());
    // The leader appends this write, and can never commit it.
    let doubtful = format!("{}/api/v1/config/app/doubtful", cluster.url(last));
    let is_appended = cluster.http.put(&doubtful, Some(ADMIN), r#"{"value":"2"}"#).expect("an answer").status == 504;

    let status = wait_for("the alarm", || run(&cluster, "status").such_that(|status| status.contains("no-majority")));
    assert!(
        status.contains("no-majority") && status.contains("writes are impossible") && !status.contains("leader\t"),
        "{status}"
    );
    assert!(status.contains(&format!("what to do: {}/docs/alarms#no-majority\n", cluster.url(last))), "{status}");
    let status: Value = serde_json::from_str(&run(&cluster, "status --output json")).expect("JSON");
    assert_eq!(status["alarms"][0]["kind"], "no-majority");

    let source = cluster.node(last).data.clone();
    let mut restored = [Cluster::prepare(1, ""), Cluster::prepare(1, "")];
    let [first, second] = restored.each_mut().map(|cluster| cluster.node(1).data.clone());
    assert!(printed(&confman(&["restore", text(&source), "--data", text(&first)]), 2).contains("Stop the node first"));
    cluster.node(last).kill();
    let before = printed(&confman(&["inspect", text(&source)]), 0);
    let said = printed(&confman(&["restore", text(&source), "--data", text(&first)]), 0);
    assert!(
        said.contains("only other nodes had are missing") && (!is_appended || said.contains("1 log entry")),
        "{said}"
    );
    printed(&confman(&["restore", text(&source), "--with-uncommitted", "--data", text(&second)]), 0);
    assert_eq!(printed(&confman(&["inspect", text(&source)]), 0), before, "the source is unchanged");

    let [committed, all] = restored.map(|cluster| run(&cluster.run_all(), "export"));
    assert!(committed.contains("kept") && !committed.contains("doubtful"), "{committed}");
    assert!(all.contains("kept") && (!is_appended || all.contains("doubtful")), "{all}");
}

#[test]
fn a_backup_goes_through_pipes_onto_a_new_volume() {
    let (cluster, mut restored) = (Cluster::start(1, ""), Cluster::prepare(1, ""));
    cluster.set("app", "k", "piped");
    let backup = run_with(&binary(), &cluster, "backup -");
    assert!(printed(&backup, 0).contains("entries       1"));
    for name in ["-", "/dev/stdin"] {
        assert!(printed(&with_input(&["inspect", name], &backup.stdout), 0).contains("OK"));
    }

    let (data, pipe) = (restored.node(1).data.clone(), restored.node(1).config.with_file_name("pipe"));
    assert!(Command::new("mkfifo").arg(&pipe).status().expect("mkfifo runs").success());
    fs::create_dir_all(data.join("lost+found")).expect("a folder");
    std::thread::scope(|threads| {
        threads.spawn(|| run(&cluster, &format!("backup {}", text(&pipe))));
        printed(&confman(&["restore", text(&pipe), "--data", text(&data)]), 0);
    });
    assert_eq!(run(&restored.run_all(), "get app k"), "piped");
}

#[test]
fn a_node_that_waits_to_be_added_lists_no_members() {
    let mut cluster = Cluster::start(1, "");
    cluster.prepare_another(2);
    cluster.node(2).run();
    wait_for("node 2 to know that it is no member", || {
        cluster.ready(2)?.such_that(|it| it.body.contains("not-a-member"))
    });
    for path in ["cluster/members", "cluster/members/1", "groups", "groups/0"] {
        let answer = cluster.http.get(&format!("{}/api/v1/{path}", cluster.url(2)), Some(ADMIN)).expect("an answer");
        assert_eq!(answer.expect(503).slug(), "not-a-member", "{path}");
    }
}

#[test]
fn a_start_waits_for_the_port_of_a_process_that_ends() {
    let mut cluster = Cluster::prepare(1, "");
    let held = std::net::TcpListener::bind(cluster.peer(1)).expect("a free port");
    cluster.node(1).run();
    // The node takes the lock right before the port.
    let lock = cluster.node(1).data.join("LOCK");
    wait_for("the lock file", || lock.exists().such_that(|exists| *exists));
    drop(held);
    cluster.wait_ready();
}
