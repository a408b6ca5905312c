//! The warnings that only a node can find: those of instances, and of descendants that the caller may not read.

use serde_json::{Value, json};

use super::folder::Folder;
use super::with_keys;
use crate::user::{User, set};

/// The kinds and keys of the warnings that stop a plan.
fn stopping(user: &User<'_>, request: Value) -> Vec<String> {
    let plan = user.send("POST plans", request).expect(200).json();
    let stopping = plan["warnings"].as_array().unwrap().iter().filter(|note| note["stops"] == true);
    stopping.map(|note| ["kind", "key"].map(|member| note[member].as_str().unwrap_or("-")).join(" ")).collect()
}

fn secret(namespace: &str, key: &str) -> Value {
    json!({ "set": { "namespace": namespace, "key": key, "value": "f3a91c07be5d", "secret": true } })
}

fn delete(namespace: &str, key: &str) -> Value {
    json!({ "delete": { "namespace": namespace, "key": key } })
}

#[test]
fn a_write_stops_if_running_instances_may_not_read_its_secret() {
    let (cluster, folder) = (with_keys(3), Folder::new());
    let admin = User::admin(&cluster);
    for name in ["base/app.size", "base/app.own", "base/host", "prod/app.own", "prod/app.covered"] {
        admin.put(name, "1");
    }
    admin.put("base/app.url", "pg://${host}");
    for name in ["base/other", "base/app.covered", "vault/app.key"] {
        admin.put_secret(name, "s");
    }
    admin.inherit("prod", &["base"]).expect(200);
    let check = |op: Value| stopping(&admin, json!({ "check": [op] }));
    assert_eq!(check(secret("base", "app.key")), [""; 0], "no instance reports");

    let grants = json!([{ "role": "reader", "prefix": "prod" }]);
    let shop = User::with(&cluster, json!({ "name": "shop", "grants": grants, "secrets": ["prod"] }));
    let poll = "POST instances/prod?effective=true&resolve=true&prefix=app.&consistency=linearizable";
    shop.on(2).send(poll, json!({ "name": "one", "process": "1", "sequence": 1 })).expect(200);
    for (op, expected) in [
        (secret("base", "app.key"), "app.key"),
        (secret("base", "app.size"), "app.size"),
        (secret("base", "host"), "host"),
        (set("prod", "app.link", "${other}"), "app.link"),
        (delete("prod", "app.covered"), "app.covered"),
        (secret("prod", "app.key"), ""),
        (secret("base", "app.own"), ""),
        (secret("base", "unselected"), ""),
        (secret("base", "other"), ""),
    ] {
        assert_eq!(check(op.clone()).join(",").replace("stops-instances ", ""), expected, "{op}");
    }
    assert_eq!(stopping(&admin, json!({ "namespace": "prod", "parents": ["base", "vault"] })), ["stops-instances -"]);

    admin.says("namespaces set prod --parent base --parent vault", 3, "the instances of shop in prod");
    folder.write("prod.yaml", "confman: namespace/v1\nparents: [base, vault]\nentries: {}\n");
    admin.says(&folder.with("apply"), 3, "--allow-warning stops-instances");
    let team = User::with(&cluster, json!({ "name": "team", "grants": [{ "role": "writer", "prefix": "base" }] }));
    for (words, input) in [
        ("set base app.key --secret", "f3a91c07be5d"),
        ("import -n base --format properties --secret-keys app.key", "app.key=f3a91c07be5d"),
    ] {
        let (code, printed) = team.run(words, input);
        assert!(code == 3 && printed.contains("stops-instances"), "{printed}");
        assert!(!printed.contains("prod") && !printed.contains("shop"), "{printed}");
    }

    // Another node gets the goodbye.
    shop.on(3).send(poll, json!({ "name": "one", "process": "1", "sequence": 2, "leaving": true })).expect(204);
    admin.says("namespaces set prod --parent base --parent vault", 0, "parents: base, vault");
}

#[test]
fn a_write_stops_if_it_harms_a_descendant_that_the_key_cannot_read() {
    let (cluster, folder) = (with_keys(1), Folder::new());
    let admin = User::admin(&cluster);
    admin.put("base/domain", "example.org");
    admin.put("base/unused", "x");
    admin.put("base%2Fmore/DB_HOST", "h");
    admin.inherit("base%2Feu", &["base"]).expect(201);
    admin.inherit("prod", &["base/eu"]).expect(201);
    admin.put("prod/private.url", "https://${domain}/hunter2");
    admin.put("prod/db.host", "hunter2");
    let user =
        |name, role| User::with(&cluster, json!({ "name": name, "grants": [{ "role": role, "prefix": "base" }] }));
    let team = user("team", "admin");
    let deleting = json!({ "namespace": "base", "edits": [{ "key": "domain" }] });
    assert_eq!(stopping(&team, deleting), ["broken-reference domain"]);
    let clashing = json!({ "check": [set("base", "DB_HOST", "h")] });
    assert_eq!(stopping(&team, clashing.clone()), ["variable-clash DB_HOST"]);
    assert_eq!(stopping(&user("guest", "reader"), clashing), [""; 0], "a reader must not guess keys");

    folder.write("base.yaml", "unused: x\n");
    for (words, kind) in [
        ("delete base domain", "broken-reference"),
        (&folder.with("apply --prune"), "broken-reference"),
        ("namespaces set base/eu --no-parents", "broken-reference"),
        ("set base DB_HOST h", "variable-clash"),
        ("namespaces set base/eu --parent base --parent base/more", "variable-clash"),
    ] {
        let printed = team.says(words, 3, &format!("--allow-warning {kind}"));
        assert!(["prod", "private", "db.host", "hunter2"].iter().all(|word| !printed.contains(word)), "{printed}");
    }
    team.says("delete base unused --deny-warnings --allow-warning unreadable-heirs", 0, "");
    team.says("delete base domain --allow-warning broken-reference", 0, "a descendant that you may not read");
}
