//! `confman debug`: what its archive has, and what it must not have.

use std::collections::BTreeMap;
use std::process::Command;
use std::{fs, io};

use serde_json::{Value, json};

use crate::app::App;
use crate::environments::{KEY_FILE, give_keys, master_key};
use crate::groups::run;
use crate::support::node::signal;
use crate::support::{ADMIN, Cluster, READER, SuchThat, binary, wait_for};
use crate::user::{User, draft, set, text};

/// Every value and every credential that this test chooses contains it.
const MARK: &str = "M4RKED";

/// Runs the command, and returns the files of its archive.
pub fn archive(cluster: &Cluster) -> BTreeMap<String, String> {
    let app = App::of(cluster);
    app.says("debug out.tar.gz", 0, "");
    let file = fs::File::open(app.folder.path().join("out.tar.gz")).expect("the archive");
    let mut files = BTreeMap::new();
    for entry in tar::Archive::new(flate2::read::GzDecoder::new(file)).entries().expect("an archive") {
        let entry = entry.expect("a file");
        let path = entry.path().expect("a path").display().to_string();
        files.insert(path.split_once('/').expect("a folder").1.to_owned(), io::read_to_string(entry).expect("text"));
    }
    files
}

/// Starts a node with credentials in its environment.
fn start(cluster: &mut Cluster, id: u64, proxy: &str) {
    let mut command = Command::new(binary());
    command.arg("serve").arg("--config").arg(&cluster.node(id).config);
    command.env("CONFMAN_PEER_SECRET", format!("{MARK}-is-the-secret-of-the-peers")).env("CONFMAN_UNHEARD_OF", MARK);
    command.env("HTTPS_PROXY", format!("http://me:{MARK}@{proxy}"));
    cluster.node(id).run_command(command);
}

/// Gives values and credentials to the cluster, and makes it warn about them. Returns those that it has generated.
fn fill(cluster: &mut Cluster, closed: &str) -> [Value; 2] {
    let admin = User::admin(cluster);
    let hook = json!({ "url": format!("http://{closed}/{MARK}?token={MARK}"), "values": true });
    let hook = admin.send("PUT hooks/chat", hook).expect(201).json();
    let key = admin.send("POST keys", json!({ "name": "ci", "grants": [{ "role": "reader" }] })).expect(201).json();
    admin.put("app/plain", MARK);
    admin.put_secret("app/password", MARK);
    admin.propose(draft(&[set("app", "next", MARK)]));
    assert!(admin.send("PUT config/app/number", json!({ "value": MARK, "type": "number" })).status >= 400);
    run(cluster, "group split other");
    wait_for("the hook to fail", || {
        String::from_iter(cluster.nodes.iter().map(|node| node.log_text()))
            .such_that(|log| log.contains("a hook fails"))
    });
    let node = cluster.node(1);
    node.edit(|text| format!("{text}\n[tracing]\nendpoint = \"http://me:{MARK}@{closed}\"\n{MARK} = 1\n"));
    signal(node.pid(), libc::SIGHUP);
    node.wait_log("nothing was changed");
    [hook["secret"].clone(), key["secret"].clone()]
}

#[test]
fn the_archive_has_all_nodes_that_respond_and_no_value_or_credential() {
    let mut cluster = Cluster::prepare(3, KEY_FILE);
    let closed = cluster.network.new_address().to_string();
    let settings = format!(
        "[hooks]\nallow = [\"{closed}\"]\n[monitoring]\nslowRequest = \"1ms\"\n[auth.oidc]\naudience = \"confman\"\n\
         issuer = \"https://{closed}/{MARK}\"\n[[auth.oidc.grants]]\nclaim = \"sub\"\nvalue = \"{MARK}\"\nrole = \"reader\"\n"
    );
    for id in 1..=3 {
        give_keys(&mut cluster, id, &master_key('7'));
        cluster.node(id).edit(|text| format!("{text}\n{settings}"));
        start(&mut cluster, id, &closed);
    }
    cluster.wait_ready();
    cluster.node(1).stop();
    start(&mut cluster, 1, &closed);
    cluster.wait_ready();
    let [hook_secret, key] = fill(&mut cluster, &closed);
    App::of(&cluster).says(&format!("debug --key {READER}"), 3, "requires role admin");

    let whole = wait_for("all files", || archive(&cluster).such_that(|files| files.len() == 11));
    cluster.node(2).kill();
    cluster.node(3).kill();
    let partial = wait_for("the files of node 1", || archive(&cluster).such_that(|files| files.len() == 5));
    for (name, content) in whole.iter().chain(&partial) {
        for secret in [MARK, ADMIN, READER, text(&hook_secret), text(&key), &"7".repeat(64)] {
            assert!(!content.contains(secret), "{name} has {secret:?}:\n{content}");
        }
    }
    for expected in ["a hook fails", "SIGHUP: invalid configuration", "confman_raft_has_leader", "\"secrets\""] {
        assert!(whole.values().any(|content| content.contains(expected)), "no file has {expected:?}");
    }

    let json = |name: &str| serde_json::from_str::<Value>(&partial[name]).expect("JSON");
    assert!(json("manifest.json")["nodes"][2]["missing"]["report.json"].is_string());
    assert_eq!(json("status.json")["nodes"][0]["version"], env!("CARGO_PKG_VERSION"));
    let report = json("node-1/report.json");
    assert_eq!(report["settings"]["monitoring.slowRequest"], "1ms");
    assert_eq!(report["settings"]["auth.oidc.issuer"], format!("https://{closed}"));
    let mut kinds = Vec::from_iter(report["events"].as_array().expect("a list").iter().map(|it| text(&it["kind"])));
    assert!(kinds.contains(&"election") && kinds.contains(&"members"), "{kinds:?}");
    kinds.retain(|kind| !["election", "members"].contains(kind));
    assert_eq!(kinds, ["start", "stop", "start"]);
}
