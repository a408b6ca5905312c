//! The output of `confman dev`.

use std::path::Path;
use std::time::Duration;

use confman_plans::formats::shell_word;
use confman_real::output::{STDERR, STDOUT};
use serde::Serialize;

use super::children::Children;
use super::folder::{Cluster, DevNode};
use crate::detached::print_line;

/// Prints text for people on stdout. With `--json`, stdout gets only the line of JSON, and the text goes to stderr.
pub(super) struct Screen {
    json: bool,
}

impl Screen {
    pub fn new(json: bool) -> Screen {
        Screen { json }
    }

    /// Prints an event.
    pub fn note(&self, text: &str) {
        let text = crate::output::harmless(text);
        print_line(if self.json { &STDERR } else { &STDOUT }, &text);
    }

    /// Reports that the process of a node has exited.
    pub fn stopped(&self, node: &DevNode, pid: u32, how: &str) {
        self.note(&format!("node {} (pid {pid}) {how}. Restart it with\n  {}", node.id, restart_command(&node.config)));
    }

    /// Reports that a node that was started manually no longer responds.
    pub fn unresponsive(&self, node: &DevNode) {
        self.note(&format!("node {} does not respond. Restart it with\n  {}", node.id, restart_command(&node.config)));
    }

    /// Reports that the cluster accepts writes.
    pub fn ready(&self, cluster: &Cluster, children: &Children, leader: Option<u64>, after: Duration) {
        let text = if self.json { as_json(cluster, children) } else { as_text(cluster, children, leader, after) };
        print_line(&STDOUT, &text);
    }
}

/// The line of `--json`.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Line<'a> {
    nodes: Vec<LineNode<'a>>,
    admin_key: &'a str,
    reader_key: &'a str,
}

#[derive(Serialize)]
struct LineNode<'a> {
    id: u64,
    url: &'a str,
    pid: Option<u32>,
    config: &'a Path,
    data: &'a Path,
    log: &'a Path,
}

fn as_json(cluster: &Cluster, children: &Children) -> String {
    let mut nodes = Vec::new();
    for DevNode { id, url, config, data, log, .. } in &cluster.nodes {
        nodes.push(LineNode { id: *id, url, pid: children.pid(*id), config, data, log });
    }
    let line = Line { nodes, admin_key: &cluster.admin_key, reader_key: &cluster.reader_key };
    serde_json::to_string(&line).unwrap_or_else(|error| format!("{{\"error\":\"{error}\"}}"))
}

fn as_text(cluster: &Cluster, children: &Children, leader: Option<u64>, after: Duration) -> String {
    let mut text = format!("\nThe cluster is ready after {:.1} s.\n\n", after.as_secs_f64());
    for node in &cluster.nodes {
        let pid = children.pid(node.id).unwrap_or_default();
        let role = if Some(node.id) == leader { "leader" } else { "" };
        text += format!("  node {}   pid {pid:<8} {}   {role}", node.id, node.url).trim_end();
        text.push('\n');
    }
    let first = cluster.node(leader.unwrap_or(1)).unwrap_or(&cluster.nodes[0]);
    let last = cluster.nodes.iter().rev().find(|node| node.id != first.id).unwrap_or(first);
    let pid = children.pid(last.id).unwrap_or_default();
    let authority = cluster.authority.as_ref().map(|file| shell_word(&file.display().to_string()));
    let curl = authority.map_or_else(|| "curl".to_owned(), |file| format!("curl --cacert {file}"));
    text += &format!(
        "\nWrite a value with the admin key, and read it from another node with the read-only key:\n\n  {curl} -L -X PUT \
         {write}/api/v1/config/demo/greeting -H 'X-API-Key: {admin}' \\\n       -H 'Content-Type: application/json' -d \
         '{{\"value\":\"hello\"}}'\n\n  {curl} {read}/api/v1/config/demo/greeting -H 'X-API-Key: {reader}'\n\nKill a \
         node, and restart it:\n\n  kill -9 {pid}\n  {again}\n\nConsole: {write}/ui#key={admin}\nManual: {read}/docs\n\
         API documentation: {read}/swagger\nData, logs and configuration files stay in {folder}. Ctrl-C stops all nodes.\n",
        write = first.url,
        read = last.url,
        admin = cluster.admin_key,
        reader = cluster.reader_key,
        again = restart_command(&last.config),
        folder = cluster.folder.display(),
    );
    text
}

/// The shell command that starts a node.
fn restart_command(config: &Path) -> String {
    let program = std::env::current_exe().map_or_else(|_| "confman".to_owned(), |path| path.display().to_string());
    format!("{} serve --config {}", shell_word(&program), shell_word(&config.display().to_string()))
}
