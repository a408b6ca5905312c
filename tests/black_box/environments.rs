//! Inheritance, secrets, and the commands that compare and copy namespaces.

mod commands;
mod company;
mod consul;
mod consul_tokens;
mod edits;
mod erasure;
mod evidence;
mod folder;
mod inheritance;
mod layers;
mod losses;
mod nesting;
mod new_cluster;
mod overrides;
mod past;
mod plans;
mod programs;
mod reach;
mod recent;
mod references;
mod revert;
mod secrets;
mod series;
mod stops;
mod teams;
mod timers;
mod writes;

use std::io::Write;
use std::process::{Output, Stdio};

use serde_json::{Value, json};

use crate::groups::command;
use crate::support::http::Answer;
use crate::support::{Cluster, binary};
use crate::user::{User, text};

/// The line of a master key.
pub fn master_key(digit: char) -> String {
    format!("cfm_master_{}\n", String::from(digit).repeat(64))
}

/// The settings for a file of master keys next to the configuration file.
pub const KEY_FILE: &str = "[secrets]\nkeyFile = \"master.key\"\n";

pub fn give_keys(cluster: &mut Cluster, id: u64, keys: &str) {
    std::fs::write(cluster.node(id).config.with_file_name("master.key"), keys).expect("a key file");
}

/// A running cluster whose nodes have a master key.
pub fn with_keys(count: u64) -> Cluster {
    let mut cluster = Cluster::prepare(count, KEY_FILE);
    for id in 1..=count {
        give_keys(&mut cluster, id, &master_key('1'));
        cluster.node(id).edit(|text| format!("log = \"confman=debug\"\n{text}"));
    }
    cluster.run_all()
}

impl User<'_> {
    #[track_caller]
    pub fn put(&self, path: &str, value: &str) -> Value {
        self.send(&format!("PUT config/{path}"), json!({ "value": value })).with_status(&[200, 201]).unwrap().json()
    }

    #[track_caller]
    pub fn put_secret(&self, path: &str, value: &str) -> Value {
        let new = json!({ "value": value, "secret": true });
        self.send(&format!("PUT config/{path}"), new).with_status(&[200, 201]).unwrap().json()
    }

    pub fn inherit(&self, namespace: &str, parents: &[&str]) -> Answer {
        self.send(&format!("PUT namespaces/{namespace}"), json!({ "parents": parents }))
    }

    /// Runs a command with this key. Returns its exit code, and all that it has printed.
    pub fn run(&self, words: &str, input: &str) -> (i32, String) {
        let mut command = command(&binary(), self.cluster, words);
        command.env("CONFMAN_KEY", &self.key).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().expect("the program starts");
        _ = child.stdin.take().expect("a pipe").write_all(input.as_bytes());
        let Output { status, stdout, stderr } = child.wait_with_output().expect("the program ends");
        (status.code().expect("an exit code"), String::from_utf8([stdout, stderr].concat()).expect("text"))
    }

    #[track_caller]
    pub fn says(&self, words: &str, code: i32, part: &str) -> String {
        let (ended, printed) = self.run(words, "");
        assert!(ended == code && printed.contains(part), "{words}: exit code {ended}\n{printed}");
        printed
    }

    /// The entries of a list, like `a=1 b=2`.
    #[track_caller]
    pub fn pairs(&self, path: &str) -> String {
        let page = self.get(&format!("config/{path}"));
        let pair = |item: &Value| format!("{}={}", text(&item["key"]), item["value"].as_str().unwrap_or("?"));
        Vec::from_iter(page["items"].as_array().expect("items").iter().map(pair)).join(" ")
    }
}
