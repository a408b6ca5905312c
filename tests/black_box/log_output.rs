//! The filter of the log, and nodes and long-running commands whose output nobody reads.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, PipeReader, Read, Write};
use std::os::fd::OwnedFd;
use std::process::Command;

use rustix::fs::{OFlags, fcntl_setfl};
use serde_json::Value;

use crate::app::{App, Running};
use crate::support::node::{signal, wait_end};
use crate::support::{ADMIN, Cluster, SuchThat, binary, wait_for};
use crate::user::User;

/// A pipe that is full of empty lines.
fn full_pipe() -> (PipeReader, File) {
    let (reader, writer) = io::pipe().expect("a pipe");
    let writer = File::from(OwnedFd::from(writer));
    fcntl_setfl(&writer, OFlags::NONBLOCK).expect("an open pipe");
    while (&writer).write(&[b'\n'; 512]).is_ok() {}
    fcntl_setfl(&writer, OFlags::empty()).expect("an open pipe");
    (reader, writer)
}

fn start_unread(command: &mut Command) -> (Running, PipeReader) {
    let (reader, writer) = full_pipe();
    command.stdout(writer.try_clone().expect("a handle")).stderr(writer);
    (Running(command.spawn().expect("it runs")), reader)
}

/// Makes node 1 log until it counts dropped lines, and checks its warning.
fn log_until_dropped(cluster: &Cluster, cause: &str) {
    // At each SIGHUP, the log quotes this invalid setting.
    cluster.nodes[0].edit(|text| format!("{text}\n[tracing]\nendpoint = \"{}\"\n", "x".repeat(200_000)));
    let mut requests = 0;
    wait_for("dropped lines", || {
        // A signal ends a reload that still runs, so the pauses grow.
        signal(cluster.nodes[0].pid(), libc::SIGHUP);
        requests += 1;
        (0..requests).for_each(|_| _ = cluster.get_stale(1, "app", "a").expect("an answer"));
        let metrics = cluster.http.get(&format!("{}/metrics", cluster.url(1)), Some(ADMIN))?.body;
        let line = metrics.lines().find(|line| line.starts_with("confman_log_lines_dropped_total"));
        line.expect("the metric").to_owned().such_that(|line| !line.ends_with(" 0.0"))
    });
    let warnings = User::admin(cluster).get("cluster")["warnings"].to_string();
    assert!(warnings.contains("log-dropped") && warnings.contains(cause), "{warnings}");
}

#[test]
fn a_node_serves_while_its_log_is_blocked_and_a_late_reader_gets_the_last_lines() {
    let mut cluster = Cluster::prepare(1, "");
    cluster.node(1).edit(|text| format!("log = \"debug\"\n{text}"));
    let (mut reader, writer) = full_pipe();
    cluster.node(1).run_logging_to(writer);
    cluster.wait_ready();
    log_until_dropped(&cluster, "standard error is");
    cluster.set("app", "a", "1");

    reader.read_exact(&mut vec![0; 256 << 10]).expect("the lines that have waited");
    let rest = std::thread::spawn(|| io::read_to_string(reader).expect("text"));
    assert_eq!(cluster.node(1).stop().code(), Some(0));
    let parse = |line: &str| serde_json::from_str::<Value>(line).expect("a whole line")["message"].take();
    let rest = rest.join().expect("the reader");
    let messages = Vec::from_iter(rest.lines().skip(1).map(parse));
    for expected in ["dropped log lines that could not be written", "stopped"] {
        assert!(messages.contains(&expected.into()), "the log lacks {expected:?}");
    }
}

#[test]
fn a_closed_pipe_is_reported() {
    let mut cluster = Cluster::prepare(1, "");
    cluster.node(1).run_logging_to(full_pipe().1);
    cluster.wait_ready();
    log_until_dropped(&cluster, "broken pipe");
    assert_eq!(cluster.node(1).stop().code(), Some(0));
}

#[test]
fn commands_work_and_end_although_nobody_reads_their_output() {
    let mut cluster = Cluster::prepare(1, "");
    let (_reader, writer) = full_pipe();
    cluster.node(1).run_logging_to(writer);
    let app = App::of(&cluster);
    let (mut invalid, _reader) = start_unread(&mut app.command("serve --config missing.toml"));
    let mut dev = Command::new(binary());
    let (dev, _reader) = start_unread(dev.args(["dev", "--nodes", "1", "--port", "23600"]).current_dir(&app.folder));
    cluster.wait_ready();
    cluster.set("app", "a", "first");
    let (render, _reader) = start_unread(&mut app.command("render --namespace app --format env --watch --out file"));
    let script = "echo $A > seen; exec sleep 600";
    let (run, _reader) = start_unread(app.command("run --namespace app --watch -- sh -c").arg(script));
    for value in ["first", "second"] {
        cluster.set("app", "a", value);
        ["file", "seen"].iter().for_each(|name| app.wait_until_has(name, value));
    }
    app.wait_until_has("confman-data/node-1/node.log", "serving");

    assert_eq!(wait_end("serve", &mut invalid.0).code(), Some(2));
    assert_eq!([dev.stop(), render.stop()], [Some(0); 2]);
    run.stop();
    assert_eq!(cluster.node(1).stop().code(), Some(0));
}

#[test]
fn a_filter_names_modules_without_their_crates() {
    let cluster = Cluster::prepare(2, "");
    let modules = ["confman::cli::nodes::serve", "confman::node::bootstrap", "confman::peer::incoming"];
    let with_crates =
        ["confman_cli::nodes::serve", "confman_consensus::peer::incoming", "confman_server::node::bootstrap"];
    let filter = modules.map(|module| format!("{module}=debug")).join(",");
    cluster.nodes.iter().for_each(|node| node.edit(|text| format!("log = \"off,{filter}\"\n{text}")));
    let cluster = cluster.run_all();
    wait_for("lines of these modules, and of no other", || {
        let log = String::from_iter(cluster.nodes.iter().map(|node| node.log_text()));
        let lines = log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
        let targets = BTreeSet::from_iter(lines.map(|line| line["target"].as_str().expect("a target").to_owned()));
        targets.such_that(|targets| targets.iter().eq(with_crates))
    });
}
