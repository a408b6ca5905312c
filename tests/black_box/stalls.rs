//! What keeps the runtime of a node from running.

use std::io::Write;
use std::net::TcpListener;
use std::process::Command;
use std::time::Duration;

use crate::support::browser::read_request;
use crate::support::node::{pause, signal};
use crate::support::{ADMIN, Cluster, SuchThat, binary, hold_for, wait_for};

/// The value of a metric without labels.
fn metric(cluster: &Cluster, name: &str) -> f64 {
    let text =
        cluster.http.get(&format!("{}/metrics", cluster.url(1)), Some(ADMIN)).expect("an answer").expect(200).body;
    let value = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok());
    value.unwrap_or_else(|| panic!("no {name} in\n{text}"))
}

#[test]
fn a_blocked_runtime_is_counted_and_logged() {
    let mut cluster = Cluster::start(1, "");
    let before = metric(&cluster, "confman_runtime_blocked_seconds_total");
    pause(cluster.node(1).pid());
    hold_for(Duration::from_millis(500), || {});
    signal(cluster.node(1).pid(), libc::SIGCONT);
    wait_for("the pause to be counted", || {
        metric(&cluster, "confman_runtime_blocked_seconds_total").such_that(|total| total - before >= 0.4)
    });
    cluster.node(1).wait_log("the runtime was blocked");
}

#[test]
fn a_collector_that_asks_for_a_pause_stops_only_the_export() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let endpoint = format!("http://{}", listener.local_addr().expect("an address"));
    let mut cluster = Cluster::prepare(1, &format!("[tracing]\nendpoint = {endpoint:?}\n"));
    let mut command = Command::new(binary());
    // An export on the runtime would block all of it.
    command.args(["serve", "--config"]).arg(&cluster.node(1).config).env("TOKIO_WORKER_THREADS", "1");
    cluster.node(1).run_command(command);
    cluster.set("app", "k", "first");
    let (mut stream, _) = listener.accept().expect("the node connects");
    read_request(&mut stream).expect("an export");
    write!(stream, "HTTP/1.1 503 Unavailable\r\nRetry-After: 600\r\nContent-Length: 0\r\n\r\n").expect("it waits");
    // More requests than the queue of the export takes.
    wait_for("spans to be dropped", || {
        (0..1000).for_each(|_| _ = cluster.get(1, "app", "k").expect("an answer").expect(200));
        metric(&cluster, "confman_trace_spans_dropped_total").such_that(|dropped| *dropped > 0.0)
    });
}
