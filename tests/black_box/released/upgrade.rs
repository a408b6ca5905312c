//! A cluster of a release is upgraded node by node, while clients write.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use confman::base::Level;
use serde_json::json;

use super::{Release, serve, serve_command};
use crate::groups::{run, run_with};
use crate::members::ask;
use crate::support::http::{Answer, Http};
use crate::support::load::Load;
use crate::support::{ADMIN, Cluster, READER, SuchThat, binary, printed, wait_for};

/// Small logs, so that a node that was down for a second or two receives a snapshot.
const SMALL_LOGS: &str =
    "[raft]\nlogEntriesKept = 50\n\n[storage]\nsegmentBytes = \"64KiB\"\nsnapshotLogBytes = \"64KiB\"\n";
/// The namespace of each client. If the release has groups, the last one is split off.
const NAMESPACES: [&str; 3] = ["load", "load", "split"];
const KEYS_PER_CLIENT: usize = 10;

pub(super) fn its_cluster_is_upgraded_node_by_node_under_load(release: &Release) {
    let old = release.binary();
    let mut cluster = release.prepare(3, SMALL_LOGS);
    cluster.nodes.iter_mut().for_each(|node| serve(node, &old));
    cluster.wait_ready();
    if release.level >= Level::GROUPS {
        printed(&run_with(&old, &cluster, "group split split"), 0);
    }
    if release.level >= Level::ENVIRONMENTS {
        for words in
            ["namespaces set load --owner us", "namespaces set heir --parent load", "policy set reviewed --approvals 1"]
        {
            printed(&run_with(&old, &cluster, words), 0);
        }
    }
    wait_versions(&cluster, release.version);
    let (urls, load) = (cluster.urls(), Load::default());
    let written: BTreeMap<_, _> = std::thread::scope(|scope| {
        let clients = (0..NAMESPACES.len()).map(|n| Client::new(n, &urls, release.level));
        let clients: Vec<_> = clients.map(|client| scope.spawn(|| client.run(&load))).collect();
        load.during(|| {
            upgrade(&mut cluster, &old, release.level);
            load.wait_more(30);
        });
        clients.into_iter().flat_map(|client| client.join().expect("a client ends well")).collect()
    });

    wait_versions(&cluster, env!("CARGO_PKG_VERSION"));
    for (path, (values, version)) in &written {
        cluster.http.saw(version);
        for id in [1, 2, 3] {
            let history = cluster.pages(id, &format!("{path}/history"));
            let found: Vec<&str> = history.iter().rev().filter_map(|item| item["value"].as_str()).collect();
            assert!(found == *values, "{path} on node {id}: {} values of {}", found.len(), values.len());
        }
    }
    cluster.converge();
    if release.level >= Level::ENVIRONMENTS {
        let (values, _) = &written["/config/load/c1-0"];
        assert_eq!(run(&cluster, "get heir c1-0").trim_end(), values[values.len() - 1]);
        let refused = run_with(&binary(), &cluster, "set reviewed key value");
        assert!(String::from_utf8_lossy(&refused.stderr).contains("approval"), "{refused:?}");
    }
    if release.level < Level::NEWEST {
        finish(&mut cluster, &old, release);
    }
}

/// Waits until all nodes report this version, and no alarm.
fn wait_versions(cluster: &Cluster, version: &str) {
    let shown = wait_for(&format!("all nodes to run version {version}"), || {
        let shown = cluster.http.stale().get(&format!("{}/api/v1/cluster", cluster.url(1)), Some(READER))?.json();
        shown.such_that(|shown| (0..3).all(|n| shown["nodes"][n]["version"] == version))
    });
    assert_eq!(shown["alarms"], json!([]));
}

/// Each version leads the other for a while, and sends it a snapshot.
fn upgrade(cluster: &mut Cluster, old: &Path, level: Level) {
    let first = cluster.follower();
    cluster.node(first).stop();
    wait_purged(cluster);
    serve(cluster.node(first), &binary());
    let leader = cluster.wait_ready();
    // The node can be ready while an old leader still waits to open the link that a transfer needs.
    wait_for("the leader to reach all nodes", || {
        let shown = cluster.http.stale().get(&format!("{}/api/v1/cluster", cluster.url(leader)), Some(READER))?.json();
        shown.such_that(|shown| (0..3).all(|n| shown["nodes"][n]["reachable"] == true))
    });
    wait_for("a bug report about both versions", || {
        let files = Vec::from_iter(crate::debug::archive(cluster).into_keys());
        let expected = [format!("node-{first}/report.json"), format!("node-{leader}/cluster.json")];
        files.such_that(|files| expected.iter().all(|file| files.contains(file)))
    });
    // A leader before 0.5.0 must not get the audit event of this backup: the states would differ at the end.
    let folder = tempfile::tempdir().expect("a folder");
    crate::backup::take(cluster, first, &folder.path().join("backup"));
    if level < Level::EVIDENCE {
        cluster.node(first).wait_log("the audit log may lack this event");
    }
    ask(cluster, first, "POST", "leader", Some(&json!({ "node": first }))).expect(200);

    let others: Vec<u64> = [1, 2, 3].into_iter().filter(|id| *id != first).collect();
    cluster.node(others[0]).stop();
    wait_purged(cluster);
    serve(cluster.node(others[0]), old);
    cluster.wait_ready();
    // Until the upgrade is finished, nodes can return to the old version.
    let new = binary();
    for (id, version) in [(others[0], &*new), (others[0], old), (others[1], &new), (others[0], &new)] {
        cluster.node(id).stop();
        serve(cluster.node(id), version);
        cluster.wait_ready();
    }
}

/// New features are refused until an operator finishes the upgrade. Afterwards, the old version refuses the data, says
/// which version can read it, and changes nothing.
fn finish(cluster: &mut Cluster, old: &Path, release: &Release) {
    let labelled = json!({ "value": "v", "labels": { "env": "prod" } }).to_string();
    let put = |cluster: &Cluster, id: u64, path: String, body: &str| {
        let url = format!("{}/api/v1/{path}", cluster.url(id));
        cluster.http.send("PUT", &url, &[("Authorization", &format!("Bearer {ADMIN}"))], Some(body)).expect("an answer")
    };
    let set = |cluster: &Cluster, id: u64| put(cluster, id, format!("config/load/routes%5B{id}%5D"), &labelled);
    let set_policy = |cluster: &Cluster, id: u64| put(cluster, id, format!("policies/p{id}"), r#"{"approvals":1}"#);
    for id in [1, 2, 3] {
        if release.level < Level::REVIEWS {
            assert_eq!(set_policy(cluster, id).expect(409).slug(), "upgrade-in-progress", "node {id}");
        }
        if release.level < Level::LABELS {
            assert_eq!(set(cluster, id).expect(409).slug(), "upgrade-in-progress", "node {id}");
        }
    }
    ask(cluster, 1, "POST", "finish-upgrade", None).expect(200);
    for id in [1, 2, 3] {
        assert_eq!(set(cluster, id).expect(201).json()["labels"], json!({ "env": "prod" }), "node {id}");
        set_policy(cluster, id).expect(201);
    }
    cluster.converge();
    cluster.node(1).stop();
    release.assert_refused(&serve_command(cluster.node(1), old).output().expect("the old version runs"));
    serve(cluster.node(1), &binary());
    cluster.wait_ready();
    cluster.converge();
}

/// Waits until the leader has purged log entries that a node needs if it has just stopped.
fn wait_purged(cluster: &Cluster) {
    let leader = cluster.wait_ready();
    let last = cluster.group(leader, leader)["lastLogIndex"].as_u64().expect("a log with entries");
    wait_for("the leader to purge its log", || {
        let purged = |group: &serde_json::Value| group["purged"].as_str()?.rsplit(':').next()?.parse::<u64>().ok();
        cluster.group(leader, leader).such_that(|group| purged(group) > Some(last))
    });
}

/// A client that writes and reads, and repeats requests that got no response.
struct Client<'a> {
    n: usize,
    writes_secrets: bool,
    proposes_rollouts: bool,
    http: Http,
    urls: &'a [String],
    /// The node that received the last request.
    node: usize,
}

impl Client<'_> {
    fn new(n: usize, urls: &[String], level: Level) -> Client<'_> {
        let writes_secrets = n > 0 && level >= Level::ENVIRONMENTS;
        let proposes_rollouts = n == 0 && level >= Level(4);
        Client {
            n,
            writes_secrets,
            proposes_rollouts,
            http: Http::with_patience(Duration::from_secs(8)),
            urls,
            node: n,
        }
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
            let body =
                if self.writes_secrets { json!({ "value": value, "secret": true }) } else { json!({ "value": value }) };
            let set = self.ask("PUT", &path, ("Idempotency-Key", &once), Some(&body.to_string()));
            assert!(matches!(set.status, 200 | 201), "{once}: {} {}", set.status, set.body);
            assert_eq!(set.json()["version"], values.len(), "{once} was done once: {}", set.body);
            let revision = set.header("x-confman-version");
            let read = self.ask("GET", &path, ("X-Confman-Min-Version", revision), None).expect(200);
            assert_eq!(read.value(), Some(value), "{key} at {revision}");
            revision.clone_into(last);
            if self.proposes_rollouts {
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
        // Only a read has warnings, and only at an upgraded node.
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
