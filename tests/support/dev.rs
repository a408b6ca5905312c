//! One `confman dev` process.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, ExitStatus, Stdio};

use serde_json::Value;

use super::machine::Share;
use super::node::{signal, wait_end};
use super::{binary, with_long_election_timeouts, with_long_request_timeouts};

pub struct Dev {
    pub process: Child,
    out: BufReader<ChildStdout>,
    _machine: Share,
}

impl Dev {
    /// `confman dev` has only 127.0.0.1. It reserves its ports while it runs, and so a test that starts it twice needs a
    /// first `port` of its own.
    pub fn spawn(data: &Path, port: u16, more: &[&str]) -> Dev {
        Dev::spawn_program(&binary(), data, port, more)
    }

    /// Like [`Dev::spawn`], with another build of Confman.
    pub fn spawn_program(program: &Path, data: &Path, port: u16, more: &[&str]) -> Dev {
        let machine = Share::take();
        let mut command = Command::new(program);
        command.args(["dev", "--port", &port.to_string(), "--data"]).arg(data).args(more);
        let mut process = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().expect("the binary starts");
        let out = BufReader::new(process.stdout.take().expect("its output"));
        Dev { process, out, _machine: machine }
    }

    /// Like [`Dev::spawn`], for a new cluster of three nodes with long timeouts. A first run writes the
    /// configuration files.
    pub fn spawn_calm(data: &Path, port: u16, more: &[&str]) -> Dev {
        let mut first = Dev::spawn(data, port, &["--json"]);
        let cluster = first.json();
        assert!(first.end().success());
        for node in cluster["nodes"].as_array().expect("nodes") {
            let [config, data] = ["config", "data"].map(|name| node[name].as_str().expect("a path"));
            let text = fs::read_to_string(config).expect("a configuration file");
            fs::write(config, with_long_election_timeouts(&with_long_request_timeouts(&text)))
                .expect("a configuration file");
            fs::remove_dir_all(data).expect("the data goes away");
        }
        Dev::spawn(data, port, more)
    }

    fn line(&mut self) -> String {
        let mut line = String::new();
        self.out.read_line(&mut line).expect("a line");
        line
    }

    /// The description of the cluster, which `--json` prints once it is ready.
    pub fn json(&mut self) -> Value {
        serde_json::from_str(&self.line()).expect("one line of JSON")
    }

    /// Lines until one contains `part`.
    pub fn lines_until(&mut self, part: &str) -> String {
        let mut text = String::new();
        loop {
            let line = self.line();
            assert!(!line.is_empty(), "it ended without {part:?}:\n{text}");
            text += &line;
            if line.contains(part) {
                return text;
            }
        }
    }

    /// Presses Ctrl-C.
    pub fn end(mut self) -> ExitStatus {
        signal(self.process.id(), libc::SIGINT);
        wait_end("confman dev", &mut self.process)
    }
}

impl Drop for Dev {
    fn drop(&mut self) {
        // It stops its nodes before it exits.
        if let Ok(None) = self.process.try_wait() {
            signal(self.process.id(), libc::SIGTERM);
            let _ = self.process.wait();
        }
    }
}
