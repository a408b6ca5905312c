//! Clusters with several Raft groups.

mod load;
mod moment;

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use serde_json::{Value, json};

use crate::support::http::Answer;
use crate::support::node::pause;
use crate::support::{ADMIN, Cluster, PATIENCE, SuchThat, binary, confman, printed, wait_for};

/// A command of a program against all running nodes. Its words are separated by spaces.
pub fn command(program: &Path, cluster: &Cluster, words: &str) -> Command {
    let urls = Vec::from_iter(cluster.running().into_iter().map(|id| cluster.url(id))).join(",");
    let mut command = Command::new(program);
    command.args(words.split(' ')).args(["--address", &urls, "--timeout", "60s"]).env("CONFMAN_KEY", ADMIN);
    command
}

pub fn run_with(program: &Path, cluster: &Cluster, words: &str) -> Output {
    command(program, cluster, words).output().expect("the program starts")
}

pub fn run(cluster: &Cluster, words: &str) -> String {
    let output = run_with(&binary(), cluster, words);
    // A slow change reports its progress on stderr.
    printed(&output, 0);
    String::from_utf8(output.stdout).expect("text")
}

/// Sends a request until a node executes or refuses it. Reads are linearizable.
fn ask(cluster: &Cluster, id: u64, request: &str, headers: &[(&str, &str)], body: Option<Value>) -> Answer {
    let (method, path) = request.split_once(' ').expect("a method and a path");
    let (url, admin) = (format!("{}/api/v1/{path}", cluster.url(id)), format!("Bearer {ADMIN}"));
    let mut headers = [headers, &[("X-Confman-Consistency", "linearizable")]].concat();
    if headers.iter().all(|(name, _)| *name != "Authorization") {
        headers.push(("Authorization", &admin));
    }
    let body = body.map(|body| body.to_string());
    wait_for(request, || {
        cluster.http.send(method, &url, &headers, body.as_deref())?.such_that(|told| told.status != 503)
    })
}

fn get(cluster: &Cluster, id: u64, path: &str) -> Answer {
    ask(cluster, id, &format!("GET {path}"), &[], None)
}

fn put(cluster: &Cluster, id: u64, name: &str, value: &str) -> Answer {
    let written = ask(cluster, id, &format!("PUT config/{name}"), &[], Some(json!({ "value": value })));
    assert!(written.status < 300, "{}", written.body);
    written
}

/// Starts a node, and has a command like `add` or `replace 3` take it in.
pub fn join(cluster: &mut Cluster, id: u64, command: &str) {
    cluster.prepare_another(id);
    cluster.node(id).run();
    cluster.wait_started(id);
    let words = format!("cluster {command} {id} --peer {} --url {}", cluster.peer(id), cluster.url(id));
    wait_for(&words, || run_with(&binary(), cluster, &words).such_that(|output| output.status.success()));
}

fn groups(cluster: &Cluster, id: u64) -> Vec<Value> {
    get(cluster, id, "groups").expect(200).json()["items"].as_array().expect("a list").clone()
}

fn wait_voters(cluster: &Cluster, id: u64, expected: Value) {
    wait_for(&format!("the voters {expected}"), || {
        groups(cluster, id).such_that(|groups| {
            let is_calm = groups.iter().all(|group| group["state"] == "active");
            is_calm && Value::from_iter(groups.iter().map(|group| group["voters"].clone())) == expected
        })
    });
}

fn names_in(folder: &Path) -> Vec<String> {
    let files = std::fs::read_dir(folder).expect("a folder").flatten();
    files.map(|file| file.file_name().to_string_lossy().into_owned()).collect()
}

fn both_sides() -> Option<Value> {
    let set = |namespace| json!({ "set": { "namespace": namespace, "key": "both", "value": "1" } });
    Some(json!({ "ops": [set("pay"), set("shop")] }))
}

/// The ids and the data of the first messages of a stream.
fn stream(cluster: &Cluster, id: u64, from: &str, count: usize) -> Vec<(String, Value)> {
    let mut socket = TcpStream::connect(cluster.url(id).trim_start_matches("http://")).expect("the node listens");
    socket.set_read_timeout(Some(PATIENCE)).expect("the socket is open");
    let head = format!("X-API-Key: {ADMIN}\r\nAccept: text/event-stream\r\nLast-Event-ID: {from}");
    write!(socket, "GET /api/v1/watch HTTP/1.1\r\nHost: node\r\n{head}\r\n\r\n").expect("the socket is open");
    let mut last_id = String::new();
    let messages = BufReader::new(socket).lines().take(100).map(|line| line.expect("a line")).filter_map(|line| {
        line.strip_prefix("id: ").inspect(|id| last_id = (*id).to_owned());
        Some((last_id.clone(), serde_json::from_str(line.strip_prefix("data: ")?).expect("JSON")))
    });
    messages.take(count).collect()
}

#[test]
fn what_was_valid_before_a_split_stays_valid_also_on_a_gateway() {
    let mut cluster = Cluster::start(3, "");
    let first = put(&cluster, 1, "pay/url", "old");
    assert!(!first.headers.contains_key("x-confman-session"), "one group has no sessions");
    let (revision, time) =
        (first.header("x-confman-version"), first.json()["updatedAt"].as_str().expect("a time").to_owned());
    let once = [("Idempotency-Key", "both")];
    let txn = ask(&cluster, 1, "POST txn", &once, both_sides()).expect(200);
    // More than fits into one frame between nodes at once.
    (0..3).for_each(|n| drop(put(&cluster, 1, &format!("pay/wide{n}"), &"x".repeat(900_000))));
    let page = get(&cluster, 1, "config/pay?limit=1");
    let cursor = page.json()["pagination"]["nextCursor"].as_str().expect("more pages").to_owned();
    let expected = format!(
        "would move 5 entries in 1 namespace\n1 transaction in the history changed both sides\n  {}  pay shop\n",
        txn.header("x-confman-version")
    );
    assert_eq!(run(&cluster, "group split pay --dry-run"), expected);
    assert_eq!(run(&cluster, "group split pay"), "created group 1 with pay\n");
    join(&mut cluster, 4, "add --learner");

    for id in [2, 4] {
        ask(&cluster, id, "GET config/pay?limit=1", &[("If-None-Match", page.header("etag"))], None).expect(304);
        assert_eq!(get(&cluster, id, &format!("config/pay?limit=1&cursor={cursor}")).json()["items"][0]["key"], "url");
        assert_eq!(ask(&cluster, id, "POST txn", &once, both_sides()).body, txn.body);
        let refused = ask(&cluster, id, "POST txn", &[], both_sides()).expect(422);
        assert_eq!((refused.slug(), &refused.json()["groups"]), ("different-groups".to_owned(), &json!([0, 1])));
        assert!(get(&cluster, id, "config/pay?format=env").expect(200).body.len() > 2_700_000);
        assert_eq!(get(&cluster, id, "config/pay/absent").expect(404).slug(), "not-found");
        assert_eq!(ask(&cluster, id, "HEAD config/pay/url?format=raw", &[], None).header("content-length"), "3");
    }
    let second =
        ask(&cluster, 4, "PUT config/pay/url", &[("If-Match", first.header("etag"))], Some(json!({ "value": "new" })))
            .expect(200);
    let (new, session) = (second.header("x-confman-version"), second.header("x-confman-session"));
    assert!(new.starts_with("10995116277") && session.starts_with(&format!("{new}@")), "{new} {session}");
    let third =
        ask(&cluster, 4, "PUT config/shop/url", &[("X-Confman-Session", session)], Some(json!({ "value": "" })))
            .expect(201);
    assert!(third.header("x-confman-session").starts_with(&format!("{},{new}@", third.header("x-confman-version"))));
    assert!(third.json()["updatedAt"].as_str() > second.json()["updatedAt"].as_str());
    for id in [2, 4] {
        for at in [revision, &time] {
            assert_eq!(get(&cluster, id, &format!("config/pay/url?at={at}")).value().as_deref(), Some("old"));
        }
        assert_eq!(get(&cluster, id, &format!("config/shop/url?at={new}")).expect(422).slug(), "different-groups");
        let audit = get(&cluster, id, "audit/pay").json();
        let values = audit["items"]
            .as_array()
            .expect("events")
            .iter()
            .filter(|it| it["key"] == "url")
            .map(|it| it["newValue"].clone());
        assert_eq!(Value::from_iter(values), json!(["new", "old"]));
        assert_eq!(get(&cluster, id, "audit?limit=1").json()["completeUntil"], third.json()["updatedAt"]);
        let verified = get(&cluster, id, "audit/verify").json();
        assert_eq!((&verified["valid"], &verified["groups"][0]["events"]), (&json!(true), &json!(1)));
        let namespaces = get(&cluster, id, "namespaces");
        ask(&cluster, 1, "GET namespaces", &[("If-None-Match", namespaces.header("etag"))], None).expect(304);
    }
    assert_eq!(stream(&cluster, 4, revision, 1)[0].1["events"].as_array().map(Vec::len), Some(2), "one revision");
    let after = stream(&cluster, 4, page.header("x-confman-version"), 2);
    assert_eq!(stream(&cluster, 2, &after[0].0, 1)[0].1, after[1].1, "a stream resumes at any id");

    let from_elsewhere = get(&cluster, 2, "watch?namespace=pay&wait=0s&from=1:99999");
    assert_eq!(from_elsewhere.slug(), "version-unknown");

    let future = format!("{new}@99999999999999");
    let refused =
        ask(&cluster, 4, "PUT config/pay/url", &[("X-Confman-Session", &future)], Some(json!({ "value": "" })));
    assert!(refused.expect(400).body.contains("more than a minute ahead"));
}

#[test]
fn keys_and_quotas_apply_in_all_groups() {
    let mut cluster = Cluster::start(1, "");
    run(&cluster, "quota set teams --entries 1");
    let refusal =
        |cluster: &Cluster, words| String::from_utf8(run_with(&binary(), cluster, words).stderr).expect("text");
    assert!(refusal(&cluster, "group split teams/pay").contains("the quota of teams would cover two groups"));
    run(&cluster, "group split teams other/deep");
    for (words, expected) in [
        ("group split teams/pay", "is in group 1"),
        ("group split --slots 9-3", "numbers and ranges"),
        ("quota set other --entries 1", "groups 0 and 1"),
        ("group move 1 1 2", "three or five"),
        ("group move 1 1 2 3", "node 2 is not a member"),
        ("group move 0 1 2 3", "confman cluster"),
        ("group show 2", "there is no group 2"),
        ("group cancel 1", "cannot be joined again"),
    ] {
        let said = refusal(&cluster, words);
        assert!(said.contains(expected), "{words}: {said}");
    }
    join(&mut cluster, 2, "add --learner");
    let key = json!({ "name": "app", "grants": [{ "role": "writer", "prefix": "teams" }] });
    let key = format!(
        "Bearer {}",
        ask(&cluster, 1, "POST keys", &[], Some(key)).expect(201).json()["secret"].as_str().expect("a secret")
    );
    let as_app = |request: &str| {
        ask(
            &cluster,
            2,
            request,
            &[("Authorization", &key)],
            request.starts_with("PUT").then(|| json!({ "value": "" })),
        )
    };
    as_app("PUT config/teams/a").expect(201);
    assert_eq!(as_app("PUT config/teams/b").slug(), "quota-exceeded");
    assert_eq!(as_app("GET quotas").json()["items"][0]["entries"], 1);
    as_app("GET config/other%2Fdeep").expect(403);
    assert_eq!(as_app("GET groups/1").json()["prefixes"], json!(["teams"]));
    ask(&cluster, 1, "DELETE keys/app", &[], None).expect(204);
    as_app("GET config/teams/a").expect(401);
    as_app("PUT config/teams/a").expect(401);
}

#[test]
fn changes_of_the_cluster_act_on_all_groups_of_a_node() {
    let mut cluster = Cluster::start(3, "");
    run(&cluster, "group split pay");
    run(&cluster, "group split shop");
    put(&cluster, 1, "shop/url", "kept");
    join(&mut cluster, 4, "add");
    wait_voters(&cluster, 2, json!([[1, 2, 3, 4], [1, 2, 3, 4], [1, 2, 3, 4]]));
    assert_eq!(run(&cluster, "group move 2 2 3 4"), "moved group 2 to nodes 2,3,4\n");
    let logs = cluster.node(1).data.join("log");
    wait_for("node 1 to delete its replica", || {
        names_in(&logs).such_that(|names| !names.iter().any(|it| it.starts_with("2-")))
    });

    cluster.node(3).kill();
    wait_for("a warning for each group", || {
        printed(&run_with(&binary(), &cluster, "status"), 0)
            .such_that(|said| said.matches("voters down: 3\n").count() == 3)
    });
    join(&mut cluster, 5, "replace 3");
    wait_voters(&cluster, 2, json!([[1, 2, 4, 5], [1, 2, 4, 5], [2, 4, 5]]));
    run(&cluster, "group move 2 1 4 5");
    let removed = printed(&run_with(&binary(), &cluster, "cluster remove 4"), 0);
    assert!(removed.contains("warning: group 2 has only 2 voters"), "{removed}");
    wait_voters(&cluster, 2, json!([[1, 2, 5], [1, 2, 5], [1, 5]]));
    assert_eq!(get(&cluster, 1, "config/shop/url").value().as_deref(), Some("kept"));
    assert!(run(&cluster, "status").contains("warning: group 2 has only 2 voters"));
}

#[test]
fn a_group_without_a_majority_fails_only_what_needs_it() {
    let mut cluster = Cluster::start(1, "[requests]\nreadTimeout = \"5s\"\n");
    put(&cluster, 1, "shop/url", "up");
    run(&cluster, "group split pay");
    [2, 3].into_iter().for_each(|id| join(&mut cluster, id, "add --learner"));
    run(&cluster, "group move 1 1 2 3");
    let key = json!({ "name": "app", "grants": [{ "role": "admin", "prefix": "shop" }] });
    let key = ask(&cluster, 1, "POST keys", &[], Some(key)).expect(201).json()["secret"].clone();
    let read = |cluster: &Cluster, path: &str, key: &str| {
        cluster.http.stale().get(&format!("{}/api/v1/{path}", cluster.url(1)), Some(key)).expect("an answer")
    };
    [2, 3].into_iter().for_each(|id| cluster.node(id).kill());
    put(&cluster, 1, "shop/url", "still up");

    wait_for("group 1 to lose its leader", || {
        get(&cluster, 1, "groups/1").json().such_that(|it| it["leader"].is_null())
    });
    let refused = read(&cluster, "namespaces", ADMIN).expect(503);
    assert!(refused.slug() == "no-leader" && refused.body.contains("group 1 has no leader"), "{}", refused.body);
    for words in ["cluster remove 2", "cluster remove 2 --force"] {
        assert!(
            printed(&run_with(&binary(), &cluster, words), 3)
                .contains("node 2 cannot leave group 1, which has no quorum")
        );
    }
    assert!(run(&cluster, "status").contains("writes to group 1 are impossible"));
    assert!(printed(&run_with(&binary(), &cluster, "backup -"), 0).contains("the groups are not at one moment"));
    assert_eq!(get(&cluster, 1, "groups/1").json()["state"], "active");

    cluster.node(1).kill();
    cluster.node(1).run();
    cluster.wait_ready();
    let key = key.as_str().expect("a secret");
    for (path, key) in
        [("namespaces?prefix=sh", ADMIN), ("namespaces", key), ("quotas", key), ("audit", key), ("watch?wait=1ms", key)]
    {
        read(&cluster, path, key).expect(200);
    }

    [4, 5].into_iter().for_each(|id| join(&mut cluster, id, "add --learner"));
    let mut moving =
        command(&binary(), &cluster, "group move 1 1 4 5").stderr(Stdio::piped()).spawn().expect("it starts");
    let mut notes = BufReader::new(moving.stderr.take().expect("a pipe")).lines().map_while(Result::ok);
    // Reads in a thread, because the command prints nothing more while it waits.
    let (tell, told) = std::sync::mpsc::channel();
    std::thread::spawn(move || tell.send(notes.find(|note| note.contains("waits for a majority"))));
    let note = told.recv_timeout(PATIENCE);
    moving.kill().and_then(|()| moving.wait()).expect("it ends");
    let note = note.ok().flatten().expect("a note about the majority");
    assert!(note.starts_with("group 1 has no leader, and 2 of 3 voters down: 2,3"), "{note}");
    cluster.node(2).run();
    wait_voters(&cluster, 1, json!([[1], [1, 4, 5]]));
}

#[test]
fn a_gateway_turns_from_a_frozen_replica_to_the_next_one() {
    let mut cluster = Cluster::start(1, "");
    put(&cluster, 1, "pay/url", "up");
    run(&cluster, "group split pay");
    [2, 3, 4].into_iter().for_each(|id| join(&mut cluster, id, "add --learner"));
    run(&cluster, "group move 1 2 3 4");
    get(&cluster, 1, "config/pay/url").expect(200);
    let group = wait_for("another leader", || {
        get(&cluster, 1, "groups/1").json().such_that(|group| group["leader"].as_u64() > Some(1))
    });
    let leader = group["leader"].as_u64().expect("a node");
    // Its reply names the leader, which the gateway asks next.
    get(&cluster, 1, "config/pay/url").expect(200);
    pause(cluster.node(leader).pid());
    let read = cluster.http.stale().get(&format!("{}/api/v1/config/pay/url", cluster.url(1)), Some(ADMIN));
    cluster.node(leader).kill();
    assert_eq!(read.expect("a response").expect(200).json()["value"], "up");
}

#[test]
fn exports_and_backups_have_all_groups() {
    let (mut cluster, folder) = (Cluster::start(1, ""), tempfile::tempdir().expect("a temporary folder"));
    let path = |name: &str| folder.path().join(name).to_str().expect("a plain path").to_owned();
    run(&cluster, "set shop k early");
    run(&cluster, &format!("backup {}", path("early")));
    run(&cluster, "group split pay");
    join(&mut cluster, 2, "add --learner");
    let lines = ["pay", "shop"]
        .map(|name| format!(r#"{{"namespace":"{name}","key":"k","type":"string","value":"v"}}"#) + "\n")
        .concat();
    std::fs::write(path("all.ndjson"), &lines).expect("a file");
    run(&cluster, &format!("import {}", path("all.ndjson")));
    assert_eq!([run(&cluster, "export"), run(&cluster, "export pay shop")], [&*lines; 2]);
    // The gateway has applied all that the backup must have.
    get(&cluster, 2, "namespaces");
    let mut backup = Command::new(binary());
    backup.args(["backup", &path("all"), "--address", cluster.url(2)]).env("CONFMAN_KEY", ADMIN);
    assert!(printed(&backup.output().expect("it starts"), 0).contains("groups        2\nentries       2\n"));
    let lost = put(&cluster, 1, "pay/k", "after the backup");
    cluster.node(1).stop();
    assert!(
        printed(&confman(&["inspect", cluster.node(1).data.to_str().expect("a plain path")]), 0)
            .contains("\ngroup 1\n")
    );

    let bytes = std::fs::read(path("all")).expect("the backup");
    let second = bytes.windows(8).rposition(|magic| magic == b"CONFSNAP").expect("a second section");
    std::fs::write(path("half"), &bytes[..second]).expect("a file");
    let mut restored = Cluster::prepare(1, "");
    let data = restored.node(1).data.to_str().expect("a plain path").to_owned();
    assert!(
        String::from_utf8_lossy(&confman(&["restore", &path("half"), "--data", &data]).stderr)
            .contains("group 1 is missing")
    );
    // Group 0 from before the split does not know group 1, and would use its number again.
    let early = std::fs::read(path("early")).expect("the backup");
    std::fs::write(path("mixed"), [&early, &bytes[second..]].concat()).expect("a file");
    let refused = confman(&["restore", &path("mixed"), "--data", &path("for-mixed")]);
    assert!(String::from_utf8_lossy(&refused.stderr).contains("groups 0 and 1 in the file do not belong together"));
    let (main, other) = bytes.split_at(second);
    for (sections, expected) in [
        ([other, main].concat(), "group 0 follows one of group 1"),
        ([main, other, other].concat(), "group 1 follows one of group 1"),
    ] {
        std::fs::write(path("unordered"), sections).expect("a file");
        let refused = printed(&confman(&["restore", &path("unordered"), "--data", &path("unused")]), 1);
        assert!(refused.contains(expected) && refused.contains("in the order of their numbers"), "{refused}");
    }
    printed(&confman(&["restore", &path("all"), "--data", &data]), 0);
    let restored = restored.run_all();
    assert_eq!(run(&restored, "export"), lines);
    get(&restored, 1, &format!("config/pay/k?minVersion={}", lost.header("x-confman-version"))).expect(409);
}

#[test]
fn one_data_directory_restores_all_groups() {
    let (mut cluster, folder) = (Cluster::start(3, ""), tempfile::tempdir().expect("a temporary folder"));
    put(&cluster, 1, "pay/k", "before the split");
    run(&cluster, "group split pay");
    let written = ["shop/k", "pay/k"].map(|name| put(&cluster, 1, name, "last").header("x-confman-version").to_owned());
    let exported = run(&cluster, "export");
    wait_for("node 3 to have group 1", || {
        get(&cluster, 3, "groups/1").json().such_that(|group| group["leader"].is_number() && group["down"] == json!([]))
    });
    for name in ["shop/k", "pay/k"] {
        get(&cluster, 3, &format!("config/{name}")).expect(200);
    }
    cluster.node(3).stop();
    [1, 2].into_iter().for_each(|id| cluster.node(id).kill());

    let mut restored = Cluster::prepare(1, "");
    let [source, data] =
        [&cluster.node(3).data, &restored.node(1).data].map(|path| path.to_str().expect("a plain path").to_owned());
    assert!(printed(&confman(&["restore", &source, "--data", &data]), 0).contains("Group 1 ends at revision"));
    assert_eq!(run(&restored.run_all(), "export"), exported);

    // Joined snapshots are a backup too.
    cluster.node(3).run();
    let snapshots = cluster.node(3).data.join("snapshot");
    let sections = [0, 1].map(|group| {
        let index = |name: &str| name.rsplit([':', '-']).next()?.parse::<u64>().ok();
        let is_new = |name: &str| {
            name.starts_with(&format!("{group}-"))
                && name.strip_suffix(".snap").and_then(index) >= index(&written[group])
        };
        wait_for("a snapshot with the last write", || {
            let names = names_in(&snapshots);
            let name = names.iter().find(|name| is_new(name)).ok_or_else(|| names.join(" "))?;
            std::fs::read(snapshots.join(name)).map_err(|error| format!("{name}: {error}"))
        })
    });
    let (backup, mut restored) = (folder.path().join("all.backup"), Cluster::prepare(1, ""));
    std::fs::write(&backup, sections.concat()).expect("a file");
    let data = restored.node(1).data.to_str().expect("a plain path").to_owned();
    printed(&confman(&["restore", backup.to_str().expect("a plain path"), "--data", &data]), 0);
    assert_eq!(run(&restored.run_all(), "export"), exported);
}
