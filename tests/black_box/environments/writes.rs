//! Single writes and drafts get the type and the warnings of a plan.

use serde_json::{Value, json};

use super::with_keys;
use crate::user::{User, draft, set, text};

/// The kinds and names of the warnings in a response.
fn warnings(body: &Value) -> Vec<String> {
    let line = |note: &Value| ["kind", "namespace", "key"].map(|member| note[member].as_str().unwrap_or("-")).join(" ");
    body["warnings"].as_array().into_iter().flatten().map(line).collect()
}

fn delete(namespace: &str, key: &str) -> Value {
    json!({ "delete": { "namespace": namespace, "key": key } })
}

#[test]
fn set_keeps_an_inherited_type_and_still_replays() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    for key in ["a", "b"] {
        admin.send(&format!("PUT config/base/{key}"), json!({ "value": "true", "type": "boolean" })).expect(201);
    }
    admin.inherit("prod", &["base"]).expect(201);
    let narrow = User::with(&cluster, json!({ "name": "narrow", "grants": [{ "role": "writer", "prefix": "prod" }] }));
    for _ in 0..2 {
        narrow.says("set prod a false --idempotency-key one", 0, "created prod/a: version 1");
    }
    assert_eq!(admin.get("config/prod/a")["type"], "boolean");
    narrow.says("set prod a false", 0, "version 2");
    narrow.says("set prod b maybe", 3, "has the type boolean");
    narrow.says("set prod b maybe --type string", 0, "from boolean to string");
}

#[test]
fn single_writes_warn_once_of_each_mistake() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.says("set base db.host h", 0, "the namespace base is new");
    admin.put_secret("base/token", "t");
    admin.inherit("prod", &["base"]).expect(201);
    // Each row has the kind that stops it, if any.
    for (words, input, kind, expected) in [
        ("set prod url ${db.host}", "", "", ""),
        ("set prod typo ${db.hsot}", "", "broken-reference", "\"db.hsot\", which does not exist"),
        ("set prod home ${HOME}", "", "", "\"HOME\", which does not exist"),
        ("set prod password hunter2", "", "credential", "looks like a credential"),
        ("set prod token hunter2", "", "", ""),
        ("set prod DB_HOST h", "", "variable-clash", "the variable DB_HOST"),
        ("set prod PORT=8080 HOST=x", "", "assignment", "`confman set prod PORT 8080`"),
        ("set prod key --secret", "a${hunter2", "", "the secret contains ${"),
        ("txn -", r#"{"ops":[{"set":{"namespace":"prdo","key":"k","value":"v"}}]}"#, "", "prdo is new"),
        ("set prod Mq:Host h", "", "", ""),
        ("set prod queue x${Mq:Host}", "", "", ""),
        ("delete prod Mq:Host", "", "broken-reference", "would be taken as a default"),
        ("delete base db.host", "", "broken-reference", "prod/url: its references would not resolve"),
    ] {
        let (mut code, mut printed) = admin.run(words, input);
        if !kind.is_empty() {
            let option = format!("--allow-warning {kind}");
            assert!(code == 3 && printed.contains(&option) && !printed.contains("hunter2"), "{words}: {printed}");
            (code, printed) = admin.run(&format!("{words} {option}"), input);
        }
        assert!(code == 0 && printed.contains(expected) && !printed.contains("hunter2"), "{words}: {printed}");
        assert_eq!(printed.matches("warning:").count(), usize::from(!expected.is_empty()), "{words}: {printed}");
    }

    let import = |options: &str| admin.run(&format!("import -n new --format env --deny-warnings {options}"), "token=t");
    assert!(matches!(import("--allow-warning sops"), (3, said) if said.contains("--allow-warning credential")));
    assert!(matches!(import("--allow-warning typo"), (2, said) if said.contains("type-change")));
    assert_eq!(import("--allow-warning sops --allow-warning credential").0, 0);
}

#[test]
fn a_check_follows_references_as_they_change_and_names_its_limit() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let mut ops = Vec::from_iter((0..400).map(|n| set("app", &format!("db.h{n}"), "${hub}")));
    ops.extend([set("app", "hub", "h"), set("app", "db.host", "h"), set("app", "old", "${db.host}")]);
    admin.send("POST txn", json!({ "ops": ops })).expect(200);
    let check = |op: Value| warnings(&admin.send("POST plans", json!({ "check": [op] })).expect(200).json());
    assert_eq!(check(delete("app", "db.host")), ["broken-reference app old"]);
    admin.put("app/old", "${db.host:localhost}");
    admin.put("app/new", "${db.host}");
    admin.put("app/outer", "${hub}/${new}");
    assert_eq!(check(delete("app", "db.host")), ["broken-reference app new", "broken-reference app outer"]);
    assert_eq!(check(set("app", "DB-H399", "x")), ["variable-clash app DB-H399"]);
    assert_eq!(check(delete("app", "hub")).last().unwrap(), "unchecked - -");
}

#[test]
fn a_reviewer_sees_the_warnings_that_the_grants_allow() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("base/host", "h");
    admin.put("base/url", "${host}");
    admin.put_secret("base/key", "k");
    admin.inherit("hidden", &["base"]).expect(201);
    admin.put("hidden/link", "${host}");
    let change = admin.propose(draft(&[delete("base", "host"), set("base", "key", "${hunter2}")]));
    assert_eq!(warnings(&admin.show(&change)), ["broken-reference base url", "broken-reference hidden link"]);

    let reviewer = User::with(&cluster, json!({ "name": "r", "grants": [{ "role": "publisher", "prefix": "base" }] }));
    assert_eq!(warnings(&reviewer.show(&change)), ["broken-reference base url", "broken-reference base host"]);
    let with_digest = format!("approve --digest {}", text(&change["digest"]));
    reviewer.says(&format!("change publish {}", text(&change["id"])), 3, "--allow-warning broken-reference");
    for words in ["show", "show -o json", "approve", &with_digest, "publish --allow-warning broken-reference"] {
        reviewer.says(&format!("change {words} {}", text(&change["id"])), 0, "would not resolve");
    }
    assert!(warnings(&admin.show(&change)).is_empty());
}

#[test]
fn set_takes_the_type_of_an_inherited_member_and_keeps_text_over_a_null() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let object = r#"{"on":true,"list":[{"port":1},{"port":2}],"size":null,"pin":null}"#;
    for (key, value) in [("net", object), ("tag", "null")] {
        admin.send(&format!("PUT config/base/{key}"), json!({ "value": value, "type": "json" })).expect(201);
    }
    assert_eq!(admin.run("set base login --secret --type json", r#"{"user":"u"}"#).0, 0);
    admin.inherit("prod", &["base"]).expect(201);
    for (key, value, value_type) in [
        ("net.on", "false", "boolean"),
        ("net.list[1].port", "3", "number"),
        ("net.size", "1.5", "json"),
        ("net.pin", "--secret", "string"),
        ("tag", "1.10", "string"),
    ] {
        let input = if value == "--secret" { "123456" } else { "" };
        assert_eq!(admin.run(&format!("set prod {key} {value}"), input).0, 0, "{key}");
        let encoded = key.replace('[', "%5B").replace(']', "%5D");
        assert_eq!(admin.get(&format!("config/prod/{encoded}"))["type"], value_type, "{key}");
    }
    admin.says("set prod net.list[0].port 3", 0, "replaces the whole list");
    admin.says("set prod login.user v", 0, "created");
    assert_eq!(admin.get("config/prod/login.user")["secret"], true);
}

#[test]
fn set_explains_an_assignment_and_does_not_repeat_its_password() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let printed = admin.says("set app DB_PASSWORD=hunter3 X=y", 3, "DB_PASSWORD VALUE");
    assert!(!printed.contains("hunter3"), "{printed}");
    admin.says("set app PORT=80", 2, "instead of KEY=VALUE");
    admin.says("set app A=1 B=2 C=3", 2, "instead of KEY=VALUE");
}
