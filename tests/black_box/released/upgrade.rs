//! A cluster of the previous release is upgraded node by node and put back, while clients write.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use confman_core::base::Level;
use serde_json::{Value, json};

use super::{Release, converge_all_groups, restart, serve, serve_command};
use crate::groups::{run, run_with};
use crate::members::ask;
use crate::support::http::{Answer, Http};
use crate::support::load::Load;
use crate::support::{ADMIN, Cluster, READER, SuchThat, binary, printed, wait_for};

/// Small logs, so that a node that was down for a second or two receives a snapshot.
const SMALL_LOGS: &str =
    "[raft]\nlogEntriesKept = 50\n\n[storage]\nsegmentBytes = \"64KiB\"\nsnapshotLogBytes = \"64KiB\"\n";
/// The namespace of each client. The last one is split off.
const NAMESPACES: [&str; 3] = ["load", "load", "split"];
const KEYS_PER_CLIENT: usize = 10;
const VERSION: &str = env!("CARGO_PKG_VERSION");

#[test]
fn a_cluster_of_the_previous_release_is_upgraded_under_load_and_can_go_back() {
    let Some(release) = Release::previous().with_program() else { return };
    let old = release.binary();
    let mut cluster = release.start(3, SMALL_LOGS);
    for words in [
        "group split split",
        "namespaces set load --owner us",
        "namespaces set heir --parent load",
        "policy set reviewed --approvals 1",
    ] {
        printed(&run_with(old, &cluster, words), 0);
    }
    wait_versions(&cluster, release.version);
    let (urls, load) = (cluster.urls(), Load::default());
    let written: BTreeMap<_, _> = std::thread::scope(|scope| {
        let clients = (0..NAMESPACES.len()).map(|n| Client::new(n, &urls));
        let clients: Vec<_> = clients.map(|client| scope.spawn(|| client.run(&load))).collect();
        load.during(|| {
            mix_versions(&mut cluster, old);
            for (program, version) in [(&*binary(), VERSION), (old, release.version), (&*binary(), VERSION)] {
                replace_all(&mut cluster, program, version);
                load.wait_more(30);
                assert_eq!(shown(&cluster, 1).expect("a response")["formats"]["level"], release.level.0);
            }
            finish(&cluster);
            load.wait_more(30);
        });
        clients.into_iter().flat_map(|client| client.join().expect("a client ends well")).collect()
    });

    wait_versions(&cluster, VERSION);
    for (path, (values, version)) in &written {
        cluster.http.saw(version);
        for id in [1, 2, 3] {
            let history = cluster.pages(id, &format!("{path}/history"));
            let found: Vec<&str> = history.iter().rev().filter_map(|item| item["value"].as_str()).collect();
            assert!(found == *values, "{path} on node {id}: {} values of {}", found.len(), values.len());
        }
    }
    converge_all_groups(&cluster);
    let (values, _) = &written["/config/load/c1-0"];
    assert_eq!(run(&cluster, "get heir c1-0").trim_end(), values[values.len() - 1]);
    let refused = run_with(&binary(), &cluster, "set reviewed key value");
    assert!(String::from_utf8_lossy(&refused.stderr).contains("approval"), "{refused:?}");

    // The old version now refuses the data, says which version can read it, and changes nothing.
    cluster.node(1).stop();
    release.assert_refused(&serve_command(cluster.node(1), old).output().expect("the old version runs"));
    serve(cluster.node(1), &binary());
    cluster.wait_ready();
    converge_all_groups(&cluster);
}

/// The cluster as one node shows it.
fn shown(cluster: &Cluster, id: u64) -> Result<Value, String> {
    Ok(cluster.http.stale().get(&format!("{}/api/v1/cluster", cluster.url(id)), Some(READER))?.json())
}

/// Waits until all nodes report this version, and no alarm.
fn wait_versions(cluster: &Cluster, version: &str) {
    let shown = wait_for(&format!("all nodes to run version {version}"), || {
        shown(cluster, 1)?.such_that(|shown| (0..3).all(|n| shown["nodes"][n]["version"] == version))
    });
    assert_eq!(shown["alarms"], json!([]));
}

/// Upgrades one node. Each version leads the other for a while, and sends it a snapshot.
fn mix_versions(cluster: &mut Cluster, old: &Path) {
    let first = cluster.follower();
    cluster.node(first).stop();
    wait_purged(cluster);
    serve(cluster.node(first), &binary());
    let leader = cluster.wait_ready();
    // The node can be ready while an old leader still waits to open the link that a transfer needs.
    wait_for("the leader to reach all nodes", || {
        shown(cluster, leader)?.such_that(|shown| (0..3).all(|n| shown["nodes"][n]["reachable"] == true))
    });
    wait_for("a bug report about both versions", || {
        let files = Vec::from_iter(crate::debug::archive(cluster).into_keys());
        let expected = [format!("node-{first}/report.json"), format!("node-{leader}/cluster.json")];
        files.such_that(|files| expected.iter().all(|file| files.contains(file)))
    });
    let folder = tempfile::tempdir().expect("a folder");
    crate::backup::take(cluster, first, &folder.path().join("backup"));
    ask(cluster, first, "POST", "leader", Some(&json!({ "node": first }))).expect(200);
    assert_eq!(ask(cluster, first, "POST", "finish-upgrade", None).expect(409).slug(), "upgrade-in-progress");

    let other = first % 3 + 1;
    cluster.node(other).stop();
    wait_purged(cluster);
    serve(cluster.node(other), old);
    cluster.wait_ready();
}

/// Restarts one node after the other with a program, the leader last.
fn replace_all(cluster: &mut Cluster, program: &Path, version: &str) {
    let leader = cluster.wait_ready();
    for id in [1, 2, 3].into_iter().filter(|id| *id != leader).chain([leader]) {
        restart(cluster, id, program);
        cluster.wait_ready();
    }
    wait_versions(cluster, version);
}

fn finish(cluster: &Cluster) {
    wait_for("the end of the upgrade", || ask(cluster, 1, "POST", "finish-upgrade", None).with_status(&[200]));
    for id in [1, 2, 3] {
        wait_for("the new level", || shown(cluster, id)?.such_that(|it| it["formats"]["level"] == Level::NEWEST.0));
    }
}

/// Waits until the leader has purged log entries that a node needs if it has just stopped.
fn wait_purged(cluster: &Cluster) {
    let leader = cluster.wait_ready();
    let last = cluster.group(leader, leader)["lastLogIndex"].as_u64().expect("a log with entries");
    wait_for("the leader to purge its log", || {
        let purged = |group: &Value| group["purged"].as_str()?.rsplit(':').next()?.parse::<u64>().ok();
        cluster.group(leader, leader).such_that(|group| purged(group) > Some(last))
    });
}

/// A client that writes and reads, and repeats requests that got no response. The first one also proposes rollouts, and
/// the others write secrets.
struct Client<'a> {
    n: usize,
    http: Http,
    urls: &'a [String],
    /// The node that received the last request.
    node: usize,
}

impl Client<'_> {
    fn new(n: usize, urls: &[String]) -> Client<'_> {
        Client { n, http: Http::with_patience(Duration::from_secs(8)), urls, node: n }
    }

    /// By the path of each entry: its acknowledged values, oldest first, and the version of the last one.
    fn run(mut self, load: &Load) -> BTreeMap<String, (Vec<String>, String)> {
        let mut written = BTreeMap::<String, (Vec<String>, String)>::new();
        for sequence in (0..).take_while(|_| !load.is_over()) {
            // The values are large, so that the log fills up soon.
            let (key, value) = (format!("c{}-{}", self.n, sequence % KEYS_PER_CLIENT), format!("{sequence:02000}"));
            let path = format!("/config/{}/{key}", NAMESPACES[self.n]);
            let (values, last) = written.entry(path.clone()).or_default();
            values.push(value.clone());
            let (path, once) = (format!("/api/v1{path}"), format!("c{}-{sequence}", self.n));
            let body = json!({ "value": value, "secret": self.n > 0 });
            let set = self.ask("PUT", &path, ("Idempotency-Key", &once), Some(&body.to_string()));
            assert!(matches!(set.status, 200 | 201), "{once}: {} {}", set.status, set.body);
            assert_eq!(set.json()["version"], values.len(), "{once} was done once: {}", set.body);
            let revision = set.header("x-confman-version");
            let read = self.ask("GET", &path, ("X-Confman-Min-Version", revision), None).expect(200);
            assert_eq!(read.value(), Some(value), "{key} at {revision}");
            revision.clone_into(last);
            if self.n == 0 {
                self.propose_and_reject(&once);
            }
            load.count();
        }
        written
    }

    /// The stages and the missing approvals of a change must pass between nodes of both versions.
    fn propose_and_reject(&mut self, name: &str) {
        let stages = json!([{ "percent": 50 }]);
        let ops = json!([{ "set": { "namespace": "reviewed", "key": name, "value": "1" } }]);
        let draft = json!({ "reason": name, "ops": ops, "rollout": { "stages": stages } }).to_string();
        let created = self.ask("POST", "/api/v1/changes", ("Idempotency-Key", &format!("new-{name}")), Some(&draft));
        let created = created.expect(201);
        let change = created.json();
        assert_eq!(change["rollout"]["stages"], stages, "{change}");
        assert_eq!(change["comments"], json!([]), "{change}");
        let path = format!("/api/v1/changes/{}", change["id"].as_str().expect("an id"));
        let read = self.ask("GET", &path, ("X-Confman-Min-Version", created.header("x-confman-version")), None);
        let mut read = read.expect(200).json();
        // Only a read has warnings.
        read.as_object_mut().expect("a change").remove("warnings");
        assert_eq!(read, change);
        self.ask("POST", &format!("{path}/reject"), ("Idempotency-Key", &format!("reject-{name}")), None).expect(200);
    }

    /// Sends a request to one node after the other, until one responds with a result.
    fn ask(&mut self, method: &str, path: &str, header: (&str, &str), body: Option<&str>) -> Answer {
        let bearer = format!("Bearer {ADMIN}");
        wait_for(&format!("a result of {method} {path}"), || {
            self.node = (self.node + 1) % self.urls.len();
            let url = format!("{}{path}", self.urls[self.node]);
            let answer = self.http.send(method, &url, &[("Authorization", &bearer), header], body)?;
            answer.such_that(|answer| ![503, 504].contains(&answer.status))
        })
    }
}
