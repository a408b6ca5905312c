//! What a release stored opens, whole: its data directories and its backups.

use confman_core::base::Level;
use serde_json::{Value, json};

use super::{Record, Release, items, members, read_json};
use crate::environments::give_keys;
use crate::groups::run;
use crate::support::{
    ADMIN, Cluster, READER, SuchThat, confman, entry_url, printed, wait_for, with_long_election_timeouts,
    with_long_request_timeouts,
};
use crate::user::text;

/// The records grow old, and their history must not expire.
const LONG_HISTORY: &str = "[history]\nretention = \"3650d\"\n";

pub(super) fn its_data_opens(release: &Release) {
    open(&release.record(), release.level);
}

pub(super) fn its_large_data_opens(release: &Release) {
    open(&release.large_record(), release.level);
}

fn open(record: &Record, level: Level) {
    let cluster = unpack(record).run_all();
    let shown = record.json("shown.json");
    let (bearer, body) = (format!("Bearer {ADMIN}"), json!({ "value": "one" }).to_string());
    for id in 1..=record.nodes {
        let url = format!("{}/api/v1/config/payments/last", cluster.url(id));
        let headers = [("Authorization", bearer.as_str()), ("Idempotency-Key", "kept")];
        let retry = cluster.http.send("PUT", &url, &headers, Some(&body)).expect("an answer");
        assert_eq!(retry.expect(201).json(), shown["retry"], "node {id}");
    }
    for id in 1..=record.nodes {
        check_shown(&cluster, id, &shown, level);
        check_opened_chain(&cluster, id, &shown["verify"]);
    }
    publish_drafts(&cluster, &shown);
}

/// The cluster of the release, with its data and its configuration files. They contain the addresses and keys of this
/// test. The nodes are not started.
fn unpack(record: &Record) -> Cluster {
    let mut cluster = Cluster::prepare(record.nodes, "");
    let folder = cluster.node(1).config.ancestors().nth(2).expect("the folder of all nodes").to_owned();
    record.unpack("data.tar.xz", &folder);
    let dev = read_json(&folder.join("dev.json"));
    let mut replacements = vec![
        (dev["adminKey"].as_str().expect("a key").to_owned(), ADMIN.to_owned()),
        (dev["readerKey"].as_str().expect("a key").to_owned(), READER.to_owned()),
        // The receivers of the recorded hooks do not belong to this test.
        ("127.0.0.0/8".to_owned(), "hooks.invalid".to_owned()),
        // Nor does the identity provider.
        ("127.0.0.1:24098".to_owned(), cluster.network.new_address()),
    ];
    for id in 1..=record.nodes {
        replacements.push((format!("127.0.0.1:{}", 24_009 + id), cluster.url(id).replace("http://", "")));
        replacements.push((format!("127.0.0.1:{}", 24_109 + id), cluster.peer(id)));
    }
    for node in &cluster.nodes {
        node.edit(|text| {
            let text = replacements.iter().fold(text, |text, (from, to)| text.replace(from, to));
            with_long_election_timeouts(&with_long_request_timeouts(&format!("{text}\n{LONG_HISTORY}")))
        });
    }
    cluster
}

/// A change without what the versions after one of level 3 or 4 have added.
fn released_members(mut change: Value, level: Level) -> Value {
    let members = change.as_object_mut().expect("an object");
    members.remove("editors");
    members.remove("selfApprovalIn");
    if level < Level::TEAMS || members.contains_key("publishedRevision") {
        for item in change["diff"].as_array_mut().expect("a list") {
            item.as_object_mut().expect("an object").remove("inherited");
        }
    }
    change
}

/// The index of an inherited key rises to that of its header. No index may fall.
fn check_consul_pair(now: &Value, then: &Value) {
    let mut rest = then.clone();
    let index = rest.as_object_mut().expect("an object").remove("ModifyIndex").unwrap_or_default();
    assert!(includes(now, &rest) && now["ModifyIndex"].as_u64() >= index.as_u64(), "a node has {now}, not {then}");
}

/// A node must show all that the release showed. The items must be equal in the released members, except
/// where only some of their members were recorded.
fn check_shown(cluster: &Cluster, id: u64, shown: &Value, level: Level) {
    let get_at = |path: &str| {
        cluster.http.get(&format!("{}{path}", cluster.url(id)), Some(ADMIN)).expect("an answer").expect(200).json()
    };
    let get = |path: &str| get_at(&format!("/api/v1{path}"));
    // One node of a large record lags, in each group.
    for namespace in items(&shown["namespaces"]) {
        let name = namespace["path"].as_str().expect("a name").replace('/', "%2F");
        let url = format!("{}/api/v1/namespaces/{name}?consistency=linearizable", cluster.url(id));
        wait_for("each group to have a leader", || {
            cluster.http.get(&url, Some(ADMIN))?.such_that(|it| it.status != 503)
        });
    }
    for (what, then) in shown.as_object().expect("an object") {
        let escape = |byte: u8| match byte {
            b'/' | b'[' | b']' | b'+' | b'%' | 0x80.. => format!("%{byte:02X}"),
            _ => char::from(byte).to_string(),
        };
        let escaped = String::from_iter(what.bytes().map(escape));
        let path = match escaped.split(' ').collect::<Vec<_>>()[..] {
            [list @ ("namespaces" | "keys" | "quotas" | "policies" | "changes" | "hooks" | "grants")] => {
                format!("/{list}")
            }
            [list @ ("config" | "audit"), namespace] => format!("/{list}/{namespace}"),
            ["effective", namespace] => format!("/config/{namespace}?effective=true"),
            ["consul"] => "/v1/kv/shop/dev/?recurse".to_owned(),
            ["history", namespace, key] => format!("/config/{namespace}/{key}/history"),
            ["retry" | "verify" | "groups" | "secrets" | "resolved"] => continue,
            _ => panic!("nobody knows how {what:?} was read"),
        };
        let now = match what.as_str() {
            "keys" | "quotas" | "policies" | "hooks" | "grants" => items(&get(&path)["items"]).cloned().collect(),
            "changes" => cluster
                .pages(id, &path)
                .iter()
                .map(|it| get(&format!("{path}/{}", text(&it["id"]))))
                .map(|change| if level < Level::EVIDENCE { released_members(change, level) } else { change })
                .collect(),
            "consul" => items(&get_at(&path)).cloned().collect(),
            _ => cluster.pages(id, &path),
        };
        let then = then.as_array().expect("a list");
        for (now, then) in now.iter().zip(then) {
            match what.as_str() {
                "consul" => check_consul_pair(now, then),
                "hooks" => assert!(includes(now, then), "node {id} has {now}, not {then}"),
                _ => assert_eq!(now, then, "{what} on node {id}"),
            }
        }
        assert_eq!(now.len(), then.len(), "{what} on node {id}");
    }
    if let Some(resolved) = shown.get("resolved") {
        assert_eq!(
            get("/config/wide%2Fprod?effective=true&resolve=true&format=json&nested=true"),
            *resolved,
            "node {id}"
        );
    }
    let groups = get("/groups");
    assert_eq!(items(&groups["items"]).count(), items(&shown["groups"]).count().max(1), "node {id}");
    for (now, then) in items(&groups["items"]).zip(items(&shown["groups"])) {
        assert!(includes(now, then), "node {id} has {now}, not {then}");
    }
    for (name, secret) in members(&shown["secrets"]) {
        let status = |namespace| {
            let url = entry_url(cluster.url(id), namespace, "db.url");
            cluster.http.get(&url, secret.as_str()).expect("an answer").status
        };
        let expected = match name.as_str() {
            "gone" => [401, 401],
            "nightly" => [403, 403],
            _ => [200, 403],
        };
        assert_eq!(["teams/checkout", "web"].map(status), expected, "the key {name} on node {id}");
    }
}

/// What a node finds when it verifies its audit log.
fn verification(cluster: &Cluster, id: u64) -> Value {
    let url = format!("{}/api/v1/audit/verify", cluster.url(id));
    let mut verified = cluster.http.get(&url, Some(ADMIN)).expect("an answer").expect(200).json();
    // The log also grows without events, so the revision may differ.
    verified.as_object_mut().expect("an object").remove("revision");
    verified
}

/// The chain is that of the record. From format level 5 on, events for the new addresses of the nodes follow it.
fn check_opened_chain(cluster: &Cluster, id: u64, recorded: &Value) {
    let mut verified = verification(cluster, id);
    for moved in cluster.pages(id, "/audit?action=member.move") {
        if verified["lastHash"] == moved["hash"] {
            verified["events"] = json!(verified["events"].as_u64().expect("a count") - 1);
            verified["lastHash"] = moved["previousHash"].clone();
            // The hash covers the id.
            verified["lastId"] = recorded["lastId"].clone();
        }
    }
    assert_eq!(verified, *recorded, "node {id}");
}

/// From version 0.5.0 on, a backup has an audit event. That event is the last one of the record, and not in the backup.
fn check_restored_chain(restored: Value, mut recorded: Value, level: Level) {
    if level >= Level::EVIDENCE {
        recorded["events"] = json!(recorded["events"].as_u64().expect("a count") - 1);
        recorded["lastId"] = restored["lastId"].clone();
        recorded["lastHash"] = restored["lastHash"].clone();
    }
    assert_eq!(restored, recorded);
}

fn includes(now: &Value, then: &Value) -> bool {
    members(then).all(|(name, value)| now[name] == *value)
}

/// The approvals of the release still count, its rollouts go on, and the secrets in its drafts can be read after they
/// are published.
fn publish_drafts(cluster: &Cluster, shown: &Value) {
    for draft in items(&shown["changes"]) {
        let id = text(&draft["id"]);
        if draft["progress"].is_object() {
            run(cluster, &format!("change advance {id}"));
        } else if draft["state"] == "draft" && draft["stale"] != true && draft["publishAt"].is_null() {
            let option = if draft["rollout"].is_object() { " --no-rollout" } else { "" };
            let reason = if draft["rolloutRequired"] == true { " --override test" } else { "" };
            run(cluster, &format!("change publish {id} --digest {}{option}{reason}", text(&draft["digest"])));
        } else {
            continue;
        }
        for diff in items(&draft["diff"]) {
            let url = entry_url(cluster.url(1), text(&diff["namespace"]), text(&diff["key"]));
            let answer = cluster.http.get(&format!("{url}?consistency=linearizable"), Some(ADMIN));
            let entry = answer.expect("an answer").expect(200).json();
            let value = diff["proposed"]["value"].as_str().unwrap_or("v1");
            assert!(includes(&entry, &diff["proposed"]) && entry["value"] == value, "{entry}");
        }
    }
}

pub(super) fn its_backup_restores(release: &Release) {
    restore(release, &release.record());
}

pub(super) fn its_large_backup_restores(release: &Release) {
    restore(release, &release.large_record());
}

fn restore(release: &Release, record: &Record) {
    let mut cluster = release.prepare(1, LONG_HISTORY);
    if release.level >= Level::ENVIRONMENTS {
        give_keys(&mut cluster, 1, &record.master_key());
    }
    if release.level >= Level::CLUSTER_GRANTS {
        // A grant is inactive without its issuer. Nothing listens at this address.
        let issuer = format!("issuer = \"http://{}\"", cluster.network.new_address());
        let oidc = format!("[auth.oidc]\n{issuer}\naudience = \"confman\"\ngrantClaims = [\"groups\"]\n");
        cluster.node(1).edit(|text| text + &oidc);
    }
    let file = release.scratch.path().join("cluster.backup");
    std::fs::write(&file, record.read("cluster.backup")).expect("a file");
    let data = cluster.node(1).data.to_str().expect("a plain path");
    printed(&confman(&["restore", file.to_str().expect("a plain path"), "--data", data]), 0);
    let cluster = cluster.run_all();
    let shown = restored(record.json("shown.json"));
    check_shown(&cluster, 1, &shown, release.level);
    check_restored_chain(verification(&cluster, 1), shown["verify"].clone(), release.level);
    publish_drafts(&cluster, &shown);
}

/// A restore cancels schedules and rollouts, and gives all entries new indexes in Consul's API.
fn restored(mut shown: Value) -> Value {
    let changes = shown.get_mut("changes").and_then(Value::as_array_mut).into_iter().flatten();
    for change in changes.filter(|change| change["state"] == "scheduled") {
        change["state"] = json!("draft");
        change["notice"] = json!("a backup was restored, which cancelled its schedule: publish it again");
        if let Some(progress) = change.as_object_mut().expect("an object").remove("progress") {
            change["lastProgress"] = progress;
        }
    }
    for pair in shown.get_mut("consul").and_then(Value::as_array_mut).into_iter().flatten() {
        pair.as_object_mut().expect("an object").remove("ModifyIndex");
    }
    shown
}
