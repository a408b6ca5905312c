//! Routine work with many namespaces under one base, and under one policy.

use serde_json::{Value, json};

use super::folder::Folder;
use super::with_keys;
use crate::user::{User, refused, set, text};

#[test]
fn the_last_of_many_descendants_is_checked() {
    let (cluster, folder) = (with_keys(1), Folder::new());
    let admin = User::admin(&cluster);
    admin.put("base/domain", "example.org");
    admin.put("unrelated/key", "x");
    for n in 0..101 {
        admin.inherit(&format!("dev%2Fs{n}"), &["base"]).expect(201);
    }
    admin.inherit("prod", &["base"]).expect(201);
    admin.put("prod/db.host", "db.${domain}");
    admin.send("PUT policies/prod", json!({ "rollout": { "stages": [{ "percent": 100, "bake": "1s" }] } })).expect(201);

    folder.write("base.yaml", "other: x\n");
    admin.says(&folder.with("apply --prune --deny-warnings"), 3, "prod/db.host: its references would not resolve");
    let kind = |request: Value| admin.send("POST plans", request).expect(200).json()["warnings"][0]["kind"].clone();
    assert_eq!(kind(json!({ "namespace": "base", "edits": [{ "key": "domain" }] })), "broken-reference");
    assert_eq!(kind(json!({ "check": [set("base", "DB_HOST", "h")] })), "variable-clash");
    // A slow node says that it has not looked.
    let printed = admin.says("set base other x --no-rollout", 0, "");
    assert!(printed.contains("the policy of prod has stages") || printed.contains("request in time"), "{printed}");

    let related = admin.get("namespaces?related=prod,absent");
    let paths = related["items"].as_array().into_iter().flatten().map(|item| text(&item["path"]));
    assert_eq!(Vec::from_iter(paths), ["base", "prod"]);
    assert_eq!(admin.get("namespaces?related=base")["pagination"]["hasMore"], true);
}

#[test]
fn a_large_commit_is_proposed_in_several_changes() {
    let (cluster, folder) = (with_keys(1), Folder::new());
    let admin = User::admin(&cluster);
    admin.send("PUT policies/prod", json!({ "approvals": 1 })).expect(201);
    let write = |name: &str, keys: usize, value: &str| {
        let content = String::from_iter((0..keys).map(|n| format!("k{n}: {value}\n")));
        folder.write(&format!("prod/{name}.yaml"), &content);
    };
    let apply = || {
        let printed = admin.says(&folder.with("apply --change main"), 0, "");
        let results = printed.lines().filter_map(|line| line.split_once(" change "));
        let verbs = results.map(|(verb, _)| verb.rsplit(' ').next().unwrap_or_default());
        Vec::from_iter(verbs.filter(|verb| *verb != "one")).join(" ")
    };
    write("a", 300, "x");
    write("b", 300, "x");
    assert_eq!(apply(), "created created");
    write("b", 300, "other");
    assert_eq!(apply(), "kept edited");
    write("b", 1, "x");
    assert_eq!(apply(), "edited rejected");
    assert_eq!(admin.get("changes?state=draft")["items"].as_array().map(Vec::len), Some(1));
}

#[test]
fn values_wait_for_the_reviewed_key_that_they_refer_to() {
    let (cluster, folder) = (with_keys(1), Folder::new());
    let admin = User::admin(&cluster);
    admin.put("base/host", "db");
    admin.inherit("child", &["base"]).expect(201);
    admin.put("child/url", "pg://${host}");
    admin.send("PUT policies/base", json!({ "approvals": 1 })).expect(201);
    folder.write("base.yaml", "dbhost: db\n");
    folder.write("child.yaml", "url: pg://${dbhost}\n");
    // With these, the plan exceeds one change request.
    folder.write("other.yaml", &String::from_iter((0..512).map(|n| format!("k{n}: x\n"))));
    admin.says(&folder.with("apply --prune --change main"), 0, "created change");
    assert_eq!(admin.get("config/other/k0")["value"], "x");
    assert_eq!(admin.get("config/child/url?resolve=true&effective=true")["value"], "pg://db");
}

#[test]
fn recent_of_a_base_shows_the_problems_of_its_descendants() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("base/size", "0");
    admin.put("unrelated/size", "1");
    admin.inherit("shop", &["base"]).expect(201);
    let mut report = json!({ "name": "web", "process": "1", "sequence": 1 });
    let tag = admin.send("POST instances/shop?effective=true", report.clone()).expect(200).json()["tag"].clone();
    (report["sequence"], report["seen"], report["rejected"]) =
        (json!(2), tag.clone(), json!({ "tag": tag, "error": "no" }));
    admin.send("POST instances/shop?effective=true&wait=0ms", report).expect(204);
    admin.says("recent base", 0, "Wrong now where it is inherited:\n  shop: 1 of 1 instance rejects");
    assert!(!admin.says("recent unrelated", 0, "").contains("Wrong now"));
}

#[test]
fn a_namespace_with_required_keys_can_be_deleted() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("base/level", "info");
    for name in ["prod%2Fplain", "prod%2Fown", "prod%2Fparent"] {
        admin.inherit(name, &["base"]).expect(201);
        admin.put(&format!("{name}/port"), "80");
    }
    admin.put("prod%2Fown/url", "u");
    admin.put("prod%2Fparent/url", "u");
    admin.inherit("prod%2Fchild", &["prod/parent"]).expect(201);
    admin.send("PUT policies/prod", json!({ "required": ["level", "url"] })).expect(201);
    refused(admin.inherit("prod%2Fplain", &[]), 422, "schema-violation");
    admin.says("namespaces delete prod/plain --recursive", 0, "deleted namespace");

    let delete = |namespace: &str, keys: &[&str]| {
        let ops = Vec::from_iter(keys.iter().map(|key| json!({ "delete": { "namespace": namespace, "key": key } })));
        admin.send("POST txn?override=why", json!({ "ops": ops }))
    };
    refused(delete("prod/own", &["url"]), 422, "schema-violation");
    refused(delete("prod/parent", &["port", "url"]), 422, "schema-violation");
    let owner = User::with(&cluster, json!({ "name": "o", "grants": [{ "role": "admin", "prefix": "prod/own" }] }));
    owner.says("namespaces delete prod/own --recursive --override why", 3, "an admin of the policy");
    admin.says("namespaces delete prod/own --recursive", 3, "--override REASON");
    admin.says("namespaces delete prod/own --recursive --override retired", 0, "deleted namespace");
    assert!(admin.get("audit/prod%2Fown").to_string().contains("retired"));
}
