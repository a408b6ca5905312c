//! Names with dots, like `grafana.ini`: the label `nested.joined` of each kind of write.

use serde_json::{Value, json};

use super::folder::Folder;
use super::with_keys;
use crate::user::{User, draft, set, text};

const JOINED: &str = "nested.joined";
const DEFAULTS: &str = "
grafana.ini:
  server: {domain: a, root: b}
  log.file.rotation: {days: 7}
  log.file: {size: 1}
annotations: {prometheus.io/scrape: x}
levels: {com.shop: x}
ldap.toml: {}
";

fn import(user: &User<'_>, options: &str, content: &str) {
    let folder = Folder::new();
    folder.write("values.yaml", content);
    user.says(&format!("{}/values.yaml", folder.with(&format!("import {options}"))), 0, "");
}

fn entry(user: &User<'_>, key: &str) -> Value {
    user.get(&format!("config/prod/-/{key}"))
}

fn label(user: &User<'_>, key: &str) -> Value {
    entry(user, key)["labels"][JOINED].clone()
}

fn put_labels(user: &User<'_>, key: &str, labels: Value) -> Value {
    user.send(&format!("PUT config/prod/-/{key}"), json!({ "value": "v", "labels": labels })).json()
}

#[test]
fn each_write_is_nested_like_the_entries_around_it() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    import(&admin, "-n base", DEFAULTS);
    admin.inherit("prod", &["base"]).expect(201);
    import(&admin, "-n base --separator :", "hosts: {'a.b:80': {timeout: 1}}");
    import(&admin, "-n base --separator __", "css: {card__title: {size: 1}}");
    for (key, expected) in [
        ("grafana.ini.server.domain", Some("1")),
        ("grafana.ini.server.port", Some("1")),
        ("grafana.ini.auth.enabled", Some("1")),
        ("grafana.ini.log.file.mode", Some("1,3")),
        ("grafana.ini.log.level", Some("1")),
        ("grafana.ini.m%5Ba.b%5D", Some("1,3")),
        ("grafana.enabled", None),
        ("grafana.init.image", None),
        ("annotations.prometheus.io/port", Some("2")),
        ("levels.com.shop.db", None),
        ("ldap.toml.host", Some("1")),
        ("hosts:a.b:80:retries", Some("2")),
        ("css__card__title__color", Some("2")),
    ] {
        assert_eq!(admin.put(&format!("prod/-/{key}"), "v")["labels"][JOINED].as_str(), expected, "{key}");
    }

    // Other labels keep it, and a repeat has the same response.
    let body = json!({ "value": "v", "labels": { "team": "a" } });
    let send = || admin.send_with("PUT config/prod/grafana.ini.x", &[("Idempotency-Key", "k")], body.clone()).json();
    let first = send();
    assert_eq!(first["labels"], json!({ JOINED: "1", "team": "a" }));
    assert_eq!(put_labels(&admin, "grafana.ini.x", json!({ JOINED: "0" }))["labels"][JOINED], "0");
    assert_eq!(put_labels(&admin, "grafana.ini.x", json!({}))["labels"][JOINED], "0");
    assert_eq!(send(), first);
    let full = Value::from_iter((0..16).map(|n| (n.to_string(), "")));
    assert_eq!(put_labels(&admin, "grafana.ini.y", full.clone())["labels"], full);

    // A sibling can stand later in the transaction, or after a tombstone.
    let mut explicit = set("prod", "app.conf.a", "v");
    explicit["set"]["labels"] = json!({ JOINED: "1" });
    admin.send("POST txn", json!({ "ops": [set("prod", "app.conf.b", "v"), explicit] })).expect(200);
    admin.ask("DELETE config/prod/app.conf.a").expect(204);
    assert_eq!(admin.put("prod/app.conf.c", "v")["labels"][JOINED], "1");

    // A revert and a rollback restore an entry without the label.
    let key = "grafana.ini.server.root";
    let bare = put_labels(&admin, key, json!({ JOINED: "" }));
    let change = admin.propose(draft(&[set("prod", key, "new")]));
    admin.step("publish", &change).expect(200);
    assert_eq!(label(&admin, key), "1");
    admin.step("revert", &change).expect(200);
    assert_eq!(label(&admin, key), Value::Null);
    for _ in 0..2 {
        admin.says(&format!("set prod {key} v --label a:b --idempotency-key set"), 0, "");
    }
    admin.says(&format!("rollback prod {key} {}", text(&bare["revision"])), 0, "");
    assert_eq!(label(&admin, key), Value::Null);
    admin.put(&format!("prod/{key}"), "v");
    admin.says(&format!("rollback prod --to {}", text(&bare["revision"])), 0, "");
    assert_eq!(label(&admin, key), Value::Null);

    // A dry run and a canary see what would be stored.
    let tried = admin.send("PUT config/prod/grafana.ini.new?dryRun=true", json!({ "value": "v" })).json();
    assert_eq!(tried["labels"][JOINED], "1");
    let followed = "prod?prefix=grafana.ini.new";
    admin.apply(followed);
    admin.roll_out(&[set("prod", "grafana.ini.new", "v")]);
    assert_eq!(admin.overlay(followed)["items"][0]["labels"][JOINED], "1");
}

#[test]
fn plans_converge_with_derived_labels() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let folder = Folder::new();
    // The parent comes after its child, and fills a transaction.
    let many = String::from_iter((0..512).map(|n| format!("a{n}: x\n")));
    folder.write("shared.yaml", &(many + DEFAULTS));
    let entries = "entries:\n  grafana.ini.server.domain: p\n  grafana.ini.auth.mode: p\n";
    folder.write("prod.yaml", &format!("confman: namespace/v1\nparents: [shared]\n{entries}"));
    admin.says(&folder.with("apply --prune"), 0, "applied");
    admin.says(&folder.with("apply --check --prune"), 0, "nothing to change");

    admin.put("dev/grafana.ini.smtp.host", "d");
    for _ in 0..2 {
        admin.says("promote dev prod", 0, "");
        import(&admin, "-n prod", "grafana.ini.flat: x");
        import(&admin, "-n prod --prefix grafana.ini.", "users: {theme: x}\nauth.github: {id: x}");
        import(&admin, "-n prod", "grafana: {ini: {other: x}, image: x}");
    }
    for (key, expected) in [
        ("grafana.ini.server.domain", Some("1")),
        ("grafana.ini.auth.mode", Some("1")),
        ("grafana.ini.smtp.host", Some("1")),
        ("grafana.ini.flat", Some("1")),
        ("grafana.ini.users.theme", Some("1")),
        ("grafana.ini.auth.github.id", Some("1,3")),
        ("grafana.ini.other", Some("0")),
        ("grafana.image", None),
    ] {
        assert_eq!(label(&admin, key).as_str(), expected, "{key}");
        assert_eq!(entry(&admin, key)["version"], 1, "{key}");
    }
}
