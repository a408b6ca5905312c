//! What a release stored opens, whole: its data directories and its backups.

use std::process::Command;

use serde_json::{Value, json};

use super::{Release, items, members, read_json};
use crate::support::{
    ADMIN, Cluster, READER, SuchThat, confman, entry_url, printed, wait_for, with_long_election_timeouts,
    with_long_request_timeouts,
};

pub(super) fn its_data_opens(release: &Release) {
    let cluster = unpack(release).run_all();
    let shown = release.json("shown.json");
    let (bearer, body) = (format!("Bearer {ADMIN}"), json!({ "value": "one" }).to_string());
    for id in [1, 2, 3] {
        let url = format!("{}/api/v1/config/payments/last", cluster.url(id));
        let headers = [("Authorization", bearer.as_str()), ("Idempotency-Key", "kept")];
        let retry = cluster.http.send("PUT", &url, &headers, Some(&body)).expect("an answer");
        assert_eq!(retry.expect(201).json(), shown["retry"], "node {id}");
    }
    for id in [1, 2, 3] {
        check_shown(&cluster, id, &shown);
    }
}

/// The cluster of the release, with its data and its configuration files. They contain the addresses and keys of this
/// test. The nodes are not started.
fn unpack(release: &Release) -> Cluster {
    let mut cluster = Cluster::prepare(3, "");
    let folder = cluster.node(1).config.ancestors().nth(2).expect("the folder of all nodes").to_owned();
    let mut tar = Command::new("tar");
    tar.arg("-xJf").arg(release.folder.join("data.tar.xz")).arg("--strip-components=1").arg("-C").arg(&folder);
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
        node.edit(|text| {
            let text = replacements.iter().fold(text, |text, (from, to)| text.replace(from, to));
            with_long_election_timeouts(&with_long_request_timeouts(&text))
        });
    }
    cluster
}

/// A node must show the same namespaces, entries, histories, audits, keys and quotas as the release. No JSON fields were
/// added to them since, so they must be equal.
fn check_shown(cluster: &Cluster, id: u64, shown: &Value) {
    let get = |path: &str| {
        cluster
            .http
            .get(&format!("{}/api/v1{path}", cluster.url(id)), Some(ADMIN))
            .expect("an answer")
            .expect(200)
            .json()
    };
    // One node of the release lags, in each group.
    for namespace in items(&shown["namespaces"]) {
        let name = namespace["path"].as_str().expect("a name").replace('/', "%2F");
        let url = format!("{}/api/v1/namespaces/{name}?consistency=linearizable", cluster.url(id));
        wait_for("each group to have a leader", || {
            cluster.http.get(&url, Some(ADMIN))?.such_that(|it| it.status != 503)
        });
    }
    for (what, then) in shown.as_object().expect("an object") {
        let escape = |text: String, c: char| text.replace(c, &format!("%{:02X}", c as u8));
        let escaped = ['/', '[', ']', '+'].into_iter().fold(what.clone(), escape);
        let path = match escaped.split(' ').collect::<Vec<_>>()[..] {
            [list @ ("namespaces" | "keys" | "quotas")] => format!("/{list}"),
            [list @ ("config" | "audit"), namespace] => format!("/{list}/{namespace}"),
            ["history", namespace, key] => format!("/config/{namespace}/{key}/history"),
            ["retry" | "verify" | "groups" | "secrets"] => continue,
            _ => panic!("nobody knows how {what:?} was read"),
        };
        let now = match what.as_str() {
            "keys" | "quotas" => items(&get(&path)["items"]).cloned().collect(),
            _ => cluster.pages(id, &path),
        };
        let then = then.as_array().expect("a list");
        for (now, then) in now.iter().zip(then) {
            assert_eq!(now, then, "{what} on node {id}");
        }
        assert_eq!(now.len(), then.len(), "{what} on node {id}");
    }
    let mut verified = get("/audit/verify");
    // The log also grows without events, so the revision may differ.
    verified.as_object_mut().expect("an object").remove("revision");
    assert_eq!(verified, shown["verify"], "node {id}");

    let groups = get("/groups");
    assert_eq!(items(&groups["items"]).count(), items(&shown["groups"]).count().max(1), "node {id}");
    for (now, then) in items(&groups["items"]).zip(items(&shown["groups"])) {
        assert!(members(then).all(|(name, value)| now[name] == *value), "node {id} has {now}, not {then}");
    }
    for (name, secret) in members(&shown["secrets"]) {
        let status = |namespace| {
            let url = entry_url(cluster.url(id), namespace, "db.url");
            cluster.http.get(&url, secret.as_str()).expect("an answer").status
        };
        let expected = if name == "gone" { [401, 401] } else { [200, 403] };
        assert_eq!(["teams/checkout", "web"].map(status), expected, "the key {name} on node {id}");
    }
}

pub(super) fn its_backup_restores(release: &Release) {
    let mut cluster = Cluster::prepare(1, "");
    let (file, data) = (release.folder.join("cluster.backup"), cluster.node(1).data.clone());
    let (file, data) = (file.to_str().expect("a plain path"), data.to_str().expect("a plain path"));
    printed(&confman(&["restore", file, "--data", data]), 0);
    check_shown(&cluster.run_all(), 1, &release.json("shown.json"));
}
