//! The promises of a release: programs written for it keep working, its data can be opened, and its clusters can be
//! upgraded node by node.
//!
//! The released versions are stored beside the repository. These tests are skipped if they are missing.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::members::ask;
use crate::support::http::{Answer, Http};
use crate::support::node::Node;
use crate::support::{ADMIN, CALM, Cluster, READER, binary, confman, printed, skip, wait_for};

/// The folder of the release. `None` if it is missing.
fn release() -> Option<PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../shared/released/17a4461");
    if !folder.exists() {
        skip("a test against the released version: ../shared/released/17a4461 is missing");
        return None;
    }
    Some(folder)
}

/// Unpacks the program of the release into a folder.
pub fn released_binary(folder: &Path) -> Option<PathBuf> {
    let release = release()?;
    let old = folder.join("confman");
    // Another process writes the file, because a binary cannot be started while this process has it open for writing.
    let mut unpack = Command::new("sh");
    unpack.args(["-c", "xz -dc \"$0\" > \"$1\" && chmod +x \"$1\""]).arg(release.join("confman.xz")).arg(&old);
    assert!(unpack.status().expect("sh runs").success(), "the binary cannot be unpacked");
    Some(old)
}

fn read_json(file: &Path) -> Value {
    let text = fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    serde_json::from_str(&text).expect("JSON")
}

#[test]
fn what_the_release_stored_opens() {
    let Some(release) = release() else { return };
    let cluster = unpack(&release).run_all();
    let shown = read_json(&release.join("shown.json"));
    let (bearer, body) = (format!("Bearer {ADMIN}"), json!({ "value": "one" }).to_string());
    for id in [1, 2, 3] {
        let url = format!("{}/api/v1/config/payments/last", cluster.url(id));
        let headers = [("Authorization", bearer.as_str()), ("Idempotency-Key", "kept")];
        let retry = cluster.http.send("PUT", &url, &headers, Some(&body)).expect("an answer");
        assert_eq!(retry.expect(201).json(), shown["retry"], "node {id}");
    }
    cluster.wait_same_state();
    for id in [1, 2, 3] {
        check_shown(&cluster, id, &shown);
    }
}

/// The cluster of the release, with its data and its configuration files. They contain the addresses and keys of this
/// test. The nodes are not started.
fn unpack(release: &Path) -> Cluster {
    let mut cluster = Cluster::prepare(3, "");
    let folder = cluster.node(1).config.ancestors().nth(2).expect("the folder of all nodes").to_owned();
    let mut tar = Command::new("tar");
    tar.arg("-xJf").arg(release.join("data.tar.xz")).arg("--strip-components=1").arg("-C").arg(&folder);
    assert!(tar.status().expect("tar runs").success(), "the data cannot be unpacked");
    let dev = read_json(&folder.join("dev.json"));
    let mut replacements = vec![
        (dev["adminKey"].as_str().expect("a key").to_owned(), ADMIN.to_owned()),
        (dev["readerKey"].as_str().expect("a key").to_owned(), READER.to_owned()),
    ];
    for id in 1..=3 {
        replacements.push((format!("127.0.0.1:{}", 24_009 + id), cluster.url(id).replace("http://", "")));
        replacements.push((format!("127.0.0.1:{}", 24_109 + id), cluster.peer(id)));
    }
    for node in &cluster.nodes {
        let text = fs::read_to_string(&node.config).expect("a configuration file");
        let text = replacements.iter().fold(text, |text, (from, to)| text.replace(from, to));
        fs::write(&node.config, text).expect("a configuration file");
    }
    cluster
}

/// A node must show the same namespaces, entries, histories and audits as the release. No JSON fields were added to
/// them since, so they must be equal.
fn check_shown(cluster: &Cluster, id: u64, shown: &Value) {
    for (what, then) in shown.as_object().expect("an object") {
        let escaped = what.replace('/', "%2F");
        let path = match escaped.split(' ').collect::<Vec<_>>()[..] {
            ["namespaces"] => "/namespaces".to_owned(),
            [list @ ("config" | "audit"), namespace] => format!("/{list}/{namespace}"),
            ["history", namespace, key] => format!("/config/{namespace}/{key}/history"),
            ["retry" | "verify"] => continue,
            _ => panic!("nobody knows how {what:?} was read"),
        };
        let (now, then) = (cluster.pages(id, &path), then.as_array().expect("a list"));
        for (now, then) in now.iter().zip(then) {
            assert_eq!(now, then, "{what} on node {id}");
        }
        assert_eq!(now.len(), then.len(), "{what} on node {id}");
    }
    let url = format!("{}/api/v1/audit/verify", cluster.url(id));
    let mut verified = cluster.http.get(&url, Some(ADMIN)).expect("an answer").expect(200).json();
    // The log also grows without events, so the revision may differ.
    verified.as_object_mut().expect("an object").remove("revision");
    assert_eq!(verified, shown["verify"], "node {id}");
}

#[test]
fn its_backup_restores() {
    let Some(release) = release() else { return };
    let mut cluster = Cluster::prepare(1, "");
    let (file, data) = (release.join("cluster.backup"), cluster.node(1).data.clone());
    let (file, data) = (file.to_str().expect("a plain path"), data.to_str().expect("a plain path"));
    printed(&confman(&["restore", file, "--data", data]), 0);
    check_shown(&cluster.run_all(), 1, &read_json(&release.join("shown.json")));
}

/// Small logs, so that a node that was down for a second or two receives a snapshot.
const SMALL_LOGS: &str = "logEntriesKept = 50\n\n[storage]\nsegmentBytes = \"64KiB\"\nsnapshotLogBytes = \"64KiB\"\n";
const CLIENTS: usize = 3;
const KEYS_PER_CLIENT: usize = 10;

#[test]
fn a_cluster_is_upgraded_node_by_node_under_load() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let Some(old) = released_binary(folder.path()) else { return };
    let mut cluster = Cluster::prepare(3, &format!("{CALM}{SMALL_LOGS}"));
    cluster.nodes.iter_mut().for_each(|node| serve(node, &old));
    cluster.wait_ready();
    let urls: Vec<String> = cluster.nodes.iter().map(|node| node.url.clone()).collect();
    let stop = AtomicBool::new(false);
    let written = std::thread::scope(|scope| {
        let clients = (0..CLIENTS).map(|n| Client::new(n, &urls));
        let clients: Vec<_> = clients.map(|client| scope.spawn(|| client.run(&stop))).collect();
        // The clients must end even if the upgrade fails.
        let upgraded = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| upgrade(&mut cluster, &old)));
        stop.store(true, Ordering::SeqCst);
        let written: Vec<_> = clients.into_iter().map(|client| client.join()).collect();
        upgraded.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        written.into_iter().flat_map(|one| one.expect("a client ends well")).collect::<BTreeMap<_, _>>()
    });
    let count: usize = written.values().map(Vec::len).sum();
    eprintln!("released: {count} writes acknowledged during the upgrade");

    cluster.wait_ready();
    cluster.wait_same_state();
    for id in [1, 2, 3] {
        for (key, values) in &written {
            let history = cluster.pages(id, &format!("/config/load/{key}/history"));
            let found: Vec<&str> = history.iter().rev().filter_map(|item| item["value"].as_str()).collect();
            assert!(found == *values, "{key} on node {id}: {} values of {}", found.len(), values.len());
        }
    }
    finish(&mut cluster, &old);
}

fn serve(node: &mut Node, binary: &Path) {
    let mut command = Command::new(binary);
    command.arg("serve").arg("--config").arg(&node.config);
    node.run_command(command);
}

/// Each version leads the other for a while, and sends it a snapshot.
fn upgrade(cluster: &mut Cluster, old: &Path) {
    let first = cluster.follower();
    cluster.node(first).stop();
    wait_purged(cluster);
    serve(cluster.node(first), &binary());
    cluster.wait_ready();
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
fn finish(cluster: &mut Cluster, old: &Path) {
    let labelled = json!({ "value": "v", "labels": { "env": "prod" } }).to_string();
    let set = |cluster: &Cluster, id: u64| {
        let url = format!("{}/api/v1/config/load/routes%5B{id}%5D", cluster.url(id));
        cluster
            .http
            .send("PUT", &url, &[("Authorization", &format!("Bearer {ADMIN}"))], Some(&labelled))
            .expect("an answer")
    };
    for id in [1, 2, 3] {
        assert_eq!(set(cluster, id).expect(409).slug(), "upgrade-in-progress", "node {id}");
    }
    ask(cluster, 1, "POST", "finish-upgrade", None).expect(200);
    for id in [1, 2, 3] {
        assert_eq!(set(cluster, id).expect(201).json()["labels"], json!({ "env": "prod" }), "node {id}");
    }
    cluster.wait_same_state();
    cluster.node(1).stop();
    let config = cluster.node(1).config.clone();
    let refused = Command::new(old).arg("serve").arg("--config").arg(config).output().expect("the old version runs");
    let said = String::from_utf8_lossy(&refused.stderr).into_owned() + &String::from_utf8_lossy(&refused.stdout);
    assert!(!refused.status.success() && said.contains("newer release"), "{said}");
    serve(cluster.node(1), &binary());
    cluster.wait_ready();
    cluster.wait_same_state();
}

/// Waits until the leader has purged log entries that a node needs if it has just stopped.
fn wait_purged(cluster: &Cluster) {
    let leader = cluster.wait_ready();
    let last = cluster.group(leader, leader)["lastLogIndex"].as_u64().expect("a log with entries");
    wait_for("the leader to purge its log", || {
        let purged = cluster.group(leader, leader)["purged"].as_str()?.rsplit(':').next()?.parse::<u64>().ok()?;
        (purged > last).then_some(())
    });
}

/// A client that writes and reads, and repeats requests that got no response.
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

    /// The acknowledged values of each key, oldest first.
    fn run(mut self, stop: &AtomicBool) -> BTreeMap<String, Vec<String>> {
        let mut written = BTreeMap::<String, Vec<String>>::new();
        for sequence in 0.. {
            if stop.load(Ordering::SeqCst) {
                break;
            }
            // The values are large, so that the log fills up soon.
            let (key, value) = (format!("c{}-{}", self.n, sequence % KEYS_PER_CLIENT), format!("{sequence:02000}"));
            let values = written.entry(key.clone()).or_default();
            values.push(value.clone());
            let (path, once) = (format!("/api/v1/config/load/{key}"), format!("c{}-{sequence}", self.n));
            let body = json!({ "value": value }).to_string();
            let set = self.ask("PUT", &path, ("Idempotency-Key", &once), Some(&body));
            assert!(matches!(set.status, 200 | 201), "{once}: {} {}", set.status, set.body);
            assert_eq!(set.json()["version"], values.len(), "{once} was done once: {}", set.body);
            let revision = set.header("x-confman-version");
            let read = self.ask("GET", &path, ("X-Confman-Min-Version", revision), None).expect(200);
            assert_eq!(read.value(), Some(value), "{key} at {revision}");
        }
        written
    }

    /// Sends a request to one node after the other, until one responds with a result.
    fn ask(&mut self, method: &str, path: &str, header: (&str, &str), body: Option<&str>) -> Answer {
        let bearer = format!("Bearer {ADMIN}");
        let begun = Instant::now();
        loop {
            self.node = (self.node + 1) % self.urls.len();
            let url = format!("{}{path}", self.urls[self.node]);
            let answer = self.http.send(method, &url, &[("Authorization", &bearer), header], body);
            match answer {
                Ok(answer) if ![503, 504].contains(&answer.status) => return answer,
                answer => assert!(begun.elapsed() < Duration::from_secs(15), "{method} {path} failed: {answer:?}"),
            }
            std::thread::sleep(Duration::from_millis(20));
        }
    }
}

#[test]
fn its_rest_interface_is_all_there() {
    let Some(release) = release() else { return };
    let cluster = Cluster::start(1, "");
    let now = cluster.http.get(&format!("{}/openapi.json", cluster.url(1)), None).expect("an answer").expect(200);
    let breaks = Comparison::of(&read_json(&release.join("openapi.json")), &now.json());
    assert!(breaks.is_empty(), "programs written against the release may fail:\n{}", breaks.join("\n"));
}

#[test]
fn what_breaks_a_program_is_found() {
    let old = json!({
        "paths": { "/a": { "get": {
            "parameters": [{ "in": "query", "name": "limit", "schema": { "type": "integer" } }],
            "requestBody": { "content": { "application/json": { "schema": { "$ref": "#/components/schemas/Sent" } } } },
            "responses": { "200": {
                "headers": { "ETag": {} },
                "content": { "application/json": { "schema": { "allOf": [{ "$ref": "#/components/schemas/Got" }] } } },
            } },
        } } },
        "components": { "schemas": {
            "Sent": { "type": "object", "properties": { "b": { "type": "string" } } },
            "Got": { "type": "object", "required": ["c"], "properties": { "c": { "enum": ["x", "y"] } } },
        } },
    });
    let (get, sent, got) = ("/paths/~1a/get", "/components/schemas/Sent", "/components/schemas/Got");
    // The place that changes in the document, its new value, and the incompatibility that must be found.
    let cases = [
        ("/paths".to_owned(), json!({}), "get /a: removed"),
        ("/paths/~1a".to_owned(), json!({ "put": {} }), "get /a: removed"),
        (format!("{get}/parameters"), json!([]), "get /a, query limit: removed"),
        (format!("{get}/parameters/0/schema/type"), json!("string"), "get /a, query limit: another type"),
        (format!("{get}/parameters/0/required"), json!(true), "get /a, query limit: now required"),
        (format!("{get}/requestBody/required"), json!(true), "get /a, request: now required"),
        (format!("{sent}/required"), json!(["b"]), "get /a, request, application/json, b: now required"),
        (format!("{sent}/properties"), json!({}), "get /a, request, application/json, b: removed"),
        (format!("{get}/responses"), json!({}), "get /a, 200: removed"),
        (format!("{get}/responses/200/headers"), json!({}), "get /a, 200, ETag: removed"),
        (format!("{got}/properties"), json!({}), "get /a, 200, application/json, c: removed"),
        (format!("{got}/required"), json!([]), "get /a, 200, application/json, c: no longer always there"),
        (format!("{got}/properties/c/enum"), json!(["x", "z"]), "get /a, 200, application/json, c: no longer \"y\""),
    ];
    for (at, to, noticed) in cases {
        let mut new = old.clone();
        let (parent, member) = at.rsplit_once('/').expect("a pointer");
        let parent = new.pointer_mut(parent).expect("a place in the document");
        parent[member.replace("~1", "/")] = to;
        assert_eq!(Comparison::of(&old, &new), [noticed], "{at}");
    }
    let mut more = old.clone();
    more["paths"]["/b"] = json!({ "get": {} });
    more["components"]["schemas"]["Got"]["properties"]["d"] = json!({ "type": "string" });
    more["components"]["schemas"]["Sent"]["properties"]["d"] = json!({ "type": "string" });
    assert_eq!(Comparison::of(&old, &more), [""; 0]);
}

/// Finds what an OpenAPI document lacks compared with an older one, and what it newly requires. Patterns and limits
/// are not compared, because a new document may describe limits that always applied.
struct Comparison<'a> {
    old: &'a Value,
    new: &'a Value,
    breaks: BTreeSet<String>,
}

#[derive(Clone, Copy, PartialEq)]
enum Side {
    Request,
    Response,
}

impl<'a> Comparison<'a> {
    fn of(old: &'a Value, new: &'a Value) -> Vec<String> {
        let mut comparison = Comparison { old, new, breaks: BTreeSet::new() };
        for (path, operations) in members(&old["paths"]) {
            for (method, operation) in members(operations) {
                let at = format!("{method} {path}");
                comparison.part(&at, operation, &new["paths"][path][method], Comparison::operation);
            }
        }
        comparison.breaks.into_iter().collect()
    }

    fn found(&mut self, at: &str, what: &str) {
        self.breaks.insert(format!("{at}: {what}"));
    }

    /// Compares a part of the old document with its counterpart, which may be missing.
    fn part(
        &mut self,
        at: &str,
        old: &'a Value,
        new: &'a Value,
        compare: impl FnOnce(&mut Self, &str, &'a Value, &'a Value),
    ) {
        if new.is_null() {
            return self.found(at, "removed");
        }
        compare(self, at, resolve(self.old, old), resolve(self.new, new));
    }

    fn operation(&mut self, at: &str, old: &'a Value, new: &'a Value) {
        if old["x-confman-role"] != new["x-confman-role"] {
            self.found(at, "another role");
        }
        let (parameters, new_parameters) = (parameters(self.old, old), parameters(self.new, new));
        for (name, parameter) in &parameters {
            let new = new_parameters.get(name).copied().unwrap_or(&Value::Null);
            self.part(&format!("{at}, {name}"), parameter, new, |this, at, old, new| {
                this.schema(Side::Request, at, &old["schema"], &new["schema"]);
            });
        }
        let is_required = |part: &Value| part["required"] == true;
        for (name, parameter) in new_parameters {
            if is_required(parameter) && !parameters.get(&name).is_some_and(|old| is_required(old)) {
                self.found(&format!("{at}, {name}"), "now required");
            }
        }
        let (body, new_body) = (&old["requestBody"], &new["requestBody"]);
        let request = format!("{at}, request");
        if is_required(new_body) && !is_required(body) {
            self.found(&request, "now required");
        }
        self.content(Side::Request, &request, body, new_body);
        for (status, response) in members(&old["responses"]) {
            self.part(&format!("{at}, {status}"), response, &new["responses"][status], |this, at, old, new| {
                for (name, header) in members(&old["headers"]) {
                    this.part(&format!("{at}, {name}"), header, &new["headers"][name], |this, at, old, new| {
                        this.schema(Side::Response, at, &old["schema"], &new["schema"]);
                    });
                }
                this.content(Side::Response, at, old, new);
            });
        }
    }

    fn content(&mut self, side: Side, at: &str, old: &'a Value, new: &'a Value) {
        for (media, content) in members(&old["content"]) {
            self.part(&format!("{at}, {media}"), content, &new["content"][media], |this, at, old, new| {
                this.schema(side, at, &old["schema"], &new["schema"]);
            });
        }
    }

    fn schema(&mut self, side: Side, at: &str, old: &'a Value, new: &'a Value) {
        let (old, new) = (resolve(self.old, old), resolve(self.new, new));
        if old["type"] != new["type"] {
            self.found(at, "another type");
        }
        if !new["enum"].is_null() {
            for value in items(&old["enum"]).filter(|value| !items(&new["enum"]).any(|new| new == *value)) {
                self.found(at, &format!("no longer {value}"));
            }
        }
        // A request may still omit what was optional. A response must still contain what was always present.
        let (less, more, what) = match side {
            Side::Request => (new, old, "now required"),
            Side::Response => (old, new, "no longer always there"),
        };
        for name in items(&less["required"]).filter(|name| !items(&more["required"]).any(|more| more == *name)) {
            self.found(&format!("{at}, {}", name.as_str().expect("a name")), what);
        }
        let compare = |this: &mut Self, at: &str, old, new| this.schema(side, at, old, new);
        for (name, property) in members(&old["properties"]) {
            self.part(&format!("{at}, {name}"), property, &new["properties"][name], compare);
        }
        for name in ["items", "additionalProperties"] {
            if old[name].is_object() {
                self.part(&format!("{at}, {name}"), &old[name], &new[name], compare);
            }
        }
        for name in ["allOf", "anyOf", "oneOf"] {
            for (n, one) in items(&old[name]).enumerate() {
                self.part(at, one, &new[name][n], compare);
            }
        }
    }
}

fn parameters<'a>(document: &'a Value, operation: &'a Value) -> BTreeMap<String, &'a Value> {
    let text = |value: &'a Value| value.as_str().expect("a text");
    let parameters = items(&operation["parameters"]).map(|parameter| resolve(document, parameter));
    parameters.map(|one| (format!("{} {}", text(&one["in"]), text(&one["name"])), one)).collect()
}

fn members(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// The target of a reference, or the value itself.
fn resolve<'a>(document: &'a Value, value: &'a Value) -> &'a Value {
    match value["$ref"].as_str() {
        Some(reference) => document.pointer(&reference[1..]).expect("a reference leads somewhere"),
        None => value,
    }
}

#[test]
fn its_commands_and_flags_are_all_there() {
    let Some(release) = release() else { return };
    for (command, flags) in members(&read_json(&release.join("cli.json"))) {
        let arguments: Vec<&str> = command.split_whitespace().chain(["--help"]).collect();
        let help = printed(&confman(&arguments), 0);
        // Rows like `-o, --output <FORMAT>  Output format`.
        let rows = help.lines().map(str::trim_start).filter(|line| line.starts_with('-'));
        let names = rows.flat_map(|row| row.split("  ").next().unwrap_or_default().split([' ', ',']));
        let names: BTreeSet<&str> = names.filter(|name| name.starts_with('-')).collect();
        for flag in items(flags) {
            let flag = flag.as_str().expect("a flag");
            assert!(names.contains(flag), "`confman {command}` no longer has {flag}:\n{help}");
        }
    }
}
