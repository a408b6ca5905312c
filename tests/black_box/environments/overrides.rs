//! What a write takes from the entry that it replaces or overrides: its type, and that it is a secret.

use serde_json::{Value, json};

use super::erasure::{MISTAKE, files_with_mistake};
use super::with_keys;
use crate::support::{Cluster, SuchThat, wait_for};
use crate::user::{User, draft, refused, set, text};

fn put(user: &User<'_>, path: &str, new: Value) -> Value {
    user.send(&format!("PUT config/{path}"), new).with_status(&[200, 201]).unwrap().json()
}

fn is_secret(user: &User<'_>, path: &str) -> bool {
    user.get(&format!("config/{path}"))["secret"] == true
}

fn assert_no_log_has_the_mistake(cluster: &mut Cluster) {
    let files = files_with_mistake(&cluster.node(1).data);
    assert!(files.is_empty(), "{files:?}");
}

#[test]
fn a_new_override_of_a_secret_is_a_secret_by_every_way_in() {
    let mut cluster = with_keys(1);
    let admin = User::admin(&cluster);
    for key in ["put", "txn", "draft", "plan", "plain", "old"] {
        admin.put_secret(&format!("base/{key}"), "of the base");
    }
    put(&admin, "base/login", json!({ "value": "{}", "type": "json", "secret": true }));
    for key in ["db.dsn", "mail.dsn", "queue.dsn"] {
        admin.put_secret(&format!("base/{key}"), "of the base");
    }
    admin.put("app/old", "before the parent");
    admin.inherit("app", &["base"]).expect(200);

    admin.put("app/put", MISTAKE);
    admin.put("app/login.user", MISTAKE);
    for (key, document) in
        [("db", json!({ "dsn": MISTAKE })), ("mail", json!({ "host": "a" })), ("queue", json!({ "dsn": null }))]
    {
        let stored = put(&admin, &format!("app/{key}"), json!({ "value": document.to_string(), "type": "json" }));
        assert_eq!(stored["secret"] == true, key == "db", "{key}");
    }
    let in_base = json!({ "set": { "namespace": "base", "key": "both", "value": "new", "secret": true } });
    let ops = [set("app", "txn", MISTAKE), set("app", "both", MISTAKE), in_base];
    admin.send("POST txn", json!({ "ops": ops })).expect(200);
    let change = admin.send("POST changes", draft(&[set("app", "draft", MISTAKE)])).expect(201).json();
    admin.step("publish", &change).expect(200);
    for key in ["put", "login.user", "txn", "both", "draft"] {
        assert!(is_secret(&admin, &format!("app/{key}")), "{key}");
    }

    let plan = |set| admin.send("POST plans", json!({ "namespace": "app", "edits": [{ "key": "plan", "set": set }] }));
    let implied = plan(json!({ "value": MISTAKE })).expect(200).json();
    assert_eq!(implied["steps"][0]["after"]["secret"], true);
    assert!(!implied["warnings"].to_string().contains("overrides-secret"), "{implied}");
    assert_eq!(plan(json!({ "value": "p", "secret": false })).json()["warnings"][0]["kind"], "overrides-secret");

    // An entry that exists keeps its kind, but one that returns is new.
    let plain = put(&admin, "app/plain", json!({ "value": "on purpose", "secret": false }));
    admin.put("app/plain", "again");
    admin.put("app/old", "again");
    assert!(!is_secret(&admin, "app/plain") && !is_secret(&admin, "app/old"));
    admin.ask("DELETE config/app/plain").expect(204);
    admin.send("POST config/app/plain/rollback", json!({ "revision": plain["revision"] })).expect(201);
    assert!(is_secret(&admin, "app/plain"));
    assert_no_log_has_the_mistake(&mut cluster);
}

#[test]
fn a_draft_publishes_a_secret_if_its_namespace_has_come_to_inherit_one() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("base/other", "1");
    admin.inherit("app", &["base"]).expect(201);
    let declared = json!({ "set": { "namespace": "app", "key": "plain", "value": "p", "secret": false } });
    let change = admin.send("POST changes", draft(&[set("app", "late", "l"), declared])).expect(201).json();
    let path = format!("changes/{}", text(&change["id"]));
    admin.put_secret("base/plain", "s");
    let edited = draft(&[set("app", "late", "m"), set("app", "plain", "p")]);
    let change = admin.send(&format!("PUT {path}"), edited).expect(200).json();
    admin.put_secret("base/late", "s");
    admin.step("publish", &change).expect(200);
    assert!(is_secret(&admin, "app/late") && !is_secret(&admin, "app/plain"));
    assert_eq!(admin.pairs("app"), "late=m plain=p");
}

#[test]
fn a_value_without_a_type_keeps_the_own_or_inherited_one() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    put(&admin, "base/on", json!({ "value": "true", "type": "boolean" }));
    put(&admin, "base/db", json!({ "value": r#"{"tls":true,"ports":[1],"host":null}"#, "type": "json" }));
    put(&admin, "base/pin", json!({ "value": "1234", "type": "number", "secret": true }));
    admin.inherit("app", &["base"]).expect(201);
    let type_of = |path: &str| text(&admin.get(&format!("config/{path}"))["type"]).to_owned();

    let edits = |value| json!({ "namespace": "app", "edits": [{ "key": "on", "set": { "value": value } }] });
    assert_eq!(admin.send("POST plans", edits("false")).json()["steps"][0]["after"]["type"], "boolean");
    assert_eq!(admin.send("POST plans", edits("False")).json()["problems"][0]["kind"], "invalid");
    for (request, body) in [
        ("PUT config/app/on", json!({ "value": "False" })),
        ("PUT config/base/on", json!({ "value": "False", "type": null })),
        ("PUT config/app/db.tls", json!({ "value": "False" })),
        ("PUT config/app/pin", json!({ "value": MISTAKE })),
        ("PUT config/base/pin", json!({ "value": MISTAKE, "secret": true })),
        ("POST txn", json!({ "ops": [set("app", "new", "x"), set("app", "on", "False")] })),
        ("POST changes", draft(&[set("app", "on", "False")])),
    ] {
        let problem = refused(admin.send(request, body), 422, "invalid-value");
        assert!(text(&problem["detail"]).contains(r#""type":"string""#) && !problem.to_string().contains(MISTAKE));
    }
    admin.send_with("PUT config/base/on", &[("If-None-Match", "*")], json!({ "value": "False" })).expect(412);

    for (key, value, kept) in
        [("db.tls", "false", "boolean"), ("db.ports[0]", "2", "number"), ("db.host", "a", "string")]
    {
        let edits = json!({ "namespace": "app", "edits": [{ "key": key, "set": { "value": value } }] });
        assert_eq!(admin.send("POST plans", edits).json()["steps"][0]["after"]["type"], kept);
        admin.send("POST txn", json!({ "ops": [set("app", key, value)] })).expect(200);
        assert_eq!(type_of(&format!("app/{}", key.replace('[', "%5B").replace(']', "%5D"))), kept);
    }

    let once = || admin.send_with("PUT config/app/on", &[("Idempotency-Key", "off")], json!({ "value": "false" }));
    let first = once().expect(201).json();
    assert_eq!(first["type"], "boolean");
    assert_eq!(put(&admin, "app/pin", json!({ "value": "99", "secret": true }))["type"], "number");
    assert_eq!(put(&admin, "app/new", json!({ "value": "1", "type": null }))["type"], "string");
    assert_eq!(admin.run("txn -", &json!({ "ops": [set("base", "on", "false")] }).to_string()).0, 0);
    assert_eq!(type_of("base/on"), "boolean");
    put(&admin, "app/on", json!({ "value": "False", "type": "string" }));
    assert_eq!(once().expect(201).json(), first);
    assert_eq!(type_of("app/on"), "string");
}

#[test]
fn the_repeat_of_a_write_gets_its_first_response_and_is_not_in_the_log() {
    let mut cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let send = |admin: &User<'_>| {
        let once = |request, key, body| admin.send_with(request, &[("Idempotency-Key", key)], body);
        let entry = once("PUT config/app/password", "put", json!({ "value": MISTAKE })).expect(201).json();
        let txn = once("POST txn", "txn", json!({ "ops": [set("app", "password", MISTAKE)] })).expect(200).json();
        [entry, txn]
    };
    let first = send(&admin);
    // The cluster has no keyring yet.
    admin.put("app/password", "plain");
    admin.ask("POST config/app/password/erase").expect(200);
    let data = cluster.node(1).data.clone();
    wait_for("the end of the erasure", || files_with_mistake(&data).such_that(Vec::is_empty));

    let admin = User::admin(&cluster);
    assert_eq!(send(&admin), first);
    admin.put_secret("app/password", "secret");
    assert_eq!(send(&admin), first);
    assert_no_log_has_the_mistake(&mut cluster);
}
