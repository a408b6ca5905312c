//! Plans where parents, secrets, reviews and groups meet: in the commands, and from `POST /plans`.

use serde_json::{Value, json};

use super::folder::Folder;
use super::with_keys;
use crate::groups::run;
use crate::support::Cluster;
use crate::user::{User, refused, set, text};

fn writer<'a>(cluster: &'a Cluster, prefix: &str) -> User<'a> {
    User::with(cluster, json!({ "name": "pipeline", "grants": [{ "role": "writer", "prefix": prefix }] }))
}

#[test]
fn commands_show_effective_values_and_can_deny_warnings() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.send("PUT config/base/host", json!({ "value": "prod", "labels": { "promote": "never" } })).expect(201);
    admin.put_secret("base/password", "of-prod");
    admin.put("base/timeout", "30");
    admin.inherit("prod", &["base"]).expect(201);
    admin.inherit("eu", &["prod"]).expect(201);
    for (path, value) in [("staging/host", "staging"), ("staging/password", "test"), ("staging/timeout", "60")] {
        admin.put(path, value);
    }
    // This key may not read the parent.
    let grants = json!([{ "role": "writer", "prefix": "prod" }, { "role": "reader", "prefix": "staging" }]);
    let narrow = User::with(&cluster, json!({ "name": "narrow", "grants": grants }));
    admin.says("promote staging prod --dry-run", 0, "changed\ttimeout\t30 [from base]\t60\treaches eu\n");
    narrow.says("promote staging prod", 0, "skipped prod/host: it has the label promote:never in base");
    assert_eq!(admin.pairs("eu?effective=true"), "host=prod password=of-prod timeout=60");
    admin.says("namespaces delete eu --recursive --dry-run", 0, "eu also loses 3 inherited entries");
    admin.put("eu/timeout", "90");
    admin.says("namespaces delete eu --recursive --dry-run", 0, "removed\ttimeout\t90\t\n");
    admin.ask("DELETE config/eu/timeout").expect(204);
    admin.says("promote eu prod --prune --dry-run", 0, "removed\ttimeout\t60\t30 [from base]");

    let import =
        |options: &str| admin.run(&format!("import -n prod --format env {options}"), "password=hunter2\nnew=n\n");
    let (code, printed) = import("--strict --dry-run");
    assert!(code == 0 && printed.contains("+ new") && !printed.contains("hunter2"), "{printed}");
    assert_eq!(import("--deny-warnings").0, 0);
    assert_eq!(narrow.get("config/prod")["withheld"], json!(["password"]));
    let (code, printed) = admin.run("import -n prod --format env --strict", "password=ENC[AES256_GCM,data:AA]\n");
    assert!(code == 2 && printed.contains("sops"), "{printed}");
}

#[test]
fn one_changed_line_of_a_long_value_is_shown_alone() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let old = String::from_iter((0..300).map(|n| format!("line {n}\r\n")));
    let new = old.replace("line 150\r", "other\r");
    admin.put("prod/text", &old);
    admin.put("staging/text", &new);
    let draft = admin.propose(json!({ "reason": "why", "ops": [set("prod", "text", &new)] }));
    let preview = admin.run("import -n prod --dry-run", &admin.says("export staging", 0, "other")).1;
    let shown = admin.says(&format!("change show {}", text(&draft["id"])), 0, "");
    for printed in [admin.says("promote staging prod --dry-run", 0, ""), shown, preview] {
        assert!(
            printed.contains("line 150") && printed.contains("other") && !printed.contains("line 140"),
            "{printed}"
        );
    }
}

#[test]
fn a_check_refuses_what_the_cluster_would_refuse() {
    let (cluster, folder) = (with_keys(1), Folder::new());
    let (admin, pipeline) = (User::admin(&cluster), writer(&cluster, "prod/shop"));
    let reader =
        User::with(&cluster, json!({ "name": "reader", "grants": [{ "role": "reader", "prefix": "prod/shop" }] }));
    admin.put("prod%2Fshop%2Fbase/a", "1");
    admin.put("prod%2Fshop%2Fnext/replicas", "many");
    admin.inherit("prod%2Fshop", &[]).expect(201);
    let policy = json!({ "approvals": 1, "schemas": { "replicas": { "type": "integer", "maximum": 10 } } });
    admin.send("PUT policies/prod?force=true", policy).expect(201);

    folder.write("prod/shop.yaml", "replicas: 500\n");
    pipeline.says(&folder.with("apply --check"), 3, "maximum");
    pipeline.says("promote prod/shop/next prod/shop --dry-run", 3, "schema");
    reader.says(&folder.with("apply --check"), 7, "could not check");
    reader.says("promote prod/shop/next prod/shop --dry-run", 0, "could not check");
    folder.write("prod/shop.yaml", "replicas: 5\n");
    pipeline.says(&folder.with("apply --check -n prod"), 7, "no file for `prod/shop/base`, `prod/shop/next`");

    folder.write("prod/shop.yaml", "confman: namespace/v1\nparents: [prod/shop/base]\nentries: {}\n");
    reader.says(&folder.with("apply --check"), 7, "+ a [from prod/shop/base]: \"1\"");
    pipeline.says(&folder.with("apply --check"), 3, "admin");
    admin.says(&folder.with("apply --check"), 3, "--override");
    admin.says(&folder.with("apply --check --override why"), 7, "");
    folder.edit("prod/shop.yaml", "shop/base", "shop/new");
    folder.write("prod/shop/new.yaml", "b: 1\n");
    admin.says(&folder.with("apply --check"), 3, "--override");
    assert_eq!(
        (admin.get("namespaces/prod%2Fshop").get("parents"), &admin.get("changes")["items"]),
        (None, &json!([]))
    );
    admin.says(&folder.with("apply --override why"), 0, "applied 2 changes");
    let printed = admin.says("export", 0, "left out the parents of prod/shop");
    assert!(printed.contains("the policies of prod"), "{printed}");
}

#[test]
fn a_kubernetes_secret_is_neither_printed_nor_stored_without_a_warning() {
    let (cluster, folder) = (with_keys(1), Folder::new());
    folder.write("app.yaml", "apiVersion: v1\nkind: Secret\nstringData:\n  dsn: hunter2\n");
    for options in ["-o text", "-o markdown"] {
        let printed =
            User::admin(&cluster).says(&folder.with(&format!("apply --deny-warnings {options}")), 3, "+ dsn: (hidden)");
        assert!(!printed.contains("hunter2"), "{printed}");
    }
}

#[test]
fn a_group_without_a_majority_does_not_hold_up_plans_or_checks_for_the_others() {
    let (mut cluster, folder) = (with_keys(5), Folder::new());
    run(&cluster, "group split far");
    run(&cluster, "group move 1 3 4 5");
    cluster.node(4).kill();
    cluster.node(5).kill();
    folder.write("near.yaml", "a: 1\n");
    let admin = User::admin(&cluster);
    admin.says(&folder.with("apply --deny-warnings"), 0, "");
    admin.says("export near", 0, r#""key":"a""#);
    admin.says("namespaces set child --parent near", 0, "");
    admin.says("set child url ${a}", 0, "");
    admin.says("namespaces set child --no-parents", 3, "--allow-warning broken-reference");
    folder.write("near.yaml", "b: 1\n");
    admin.says(&folder.with("apply --prune"), 3, "--allow-warning broken-reference");
    // A plan for many namespaces tries to list all first.
    (0..40).for_each(|n| folder.write(&format!("other{n}.yaml"), "b: 1\n"));
    admin.says(&folder.with("apply --prune"), 3, "--allow-warning broken-reference");
}

#[test]
fn a_named_change_belongs_to_its_folder() {
    let (cluster, shop, billing) = (with_keys(1), Folder::new(), Folder::new());
    let admin = User::admin(&cluster);
    for team in ["shop", "billing"] {
        admin.put(&format!("{team}/mode"), "old");
        admin.send(&format!("PUT policies/{team}"), json!({ "approvals": 1 })).expect(201);
    }
    shop.write("shop.yaml", "mode: new\n");
    admin.says(&shop.with("apply --change main"), 0, "created change");
    let of_shop = admin.get("changes")["items"][0].clone();
    for (mode, says) in [("old", "nothing to change"), ("new", "created change"), ("old", "rejected change")] {
        billing.write("billing.yaml", &format!("mode: {mode}\n"));
        admin.says(&billing.with("apply --change main"), 0, says);
        assert_eq!(admin.show(&of_shop), of_shop);
    }
}

#[test]
fn a_node_makes_plans_with_the_rights_of_the_caller() {
    let cluster = with_keys(1);
    let (admin, reader) = (User::admin(&cluster), User::create(&cluster, "reader", "reader"));
    let before = admin.put("base/timeout", "30")["revision"].clone();
    admin.inherit("prod", &["base"]).expect(201);
    admin.put_secret("prod/password", "right");
    admin.put_secret("staging/password", "of-staging");
    run(&cluster, "group split staging");
    let plan = |user: &User<'_>, request: Value| user.send("POST plans", request).expect(200).json();
    let write = |plan: &Value| admin.send("POST txn", plan["transactions"][0].clone());

    let file =
        json!({ "namespace": "prod", "file": { "name": "a.toml", "text": "timeout = 60\npassword = 'right'\n" } });
    let (of_admin, of_reader) = (plan(&admin, file.clone()), plan(&reader, file.clone()));
    assert_eq!(
        (&of_admin["unchanged"], &of_reader["unchanged"], &of_admin["format"]),
        (&json!(1), &json!(0), &json!("toml"))
    );
    let step = &of_admin["steps"][0];
    assert_eq!(
        (&step["change"], &step["before"]["from"], &step["line"]),
        (&json!("changed"), &json!("base"), &json!(1))
    );
    assert_eq!(of_admin["warnings"][0]["kind"], "type-change");
    assert_eq!(admin.pairs("prod"), "password=right");
    write(&of_admin).expect(200);
    refused(write(&of_admin), 412, "precondition-failed");
    assert_eq!(plan(&admin, file)["transactions"], json!([]));

    let promote = json!({ "namespace": "prod", "promote": { "from": "staging", "secrets": ["password"] } });
    let answer = admin.send("POST plans", promote.clone()).expect(200);
    assert!(answer.header("cache-control").contains("no-store"));
    assert!(!answer.json()["steps"].to_string().contains("of-staging"));
    write(&answer.json()).expect(200);
    assert_eq!(admin.pairs("prod"), "password=of-staging timeout=60");
    let denied = plan(&reader, promote);
    assert_eq!((&denied["problems"][0]["kind"], &denied["transactions"]), (&json!("secret"), &json!([])));

    let rollback = plan(&reader, json!({ "namespace": "prod", "rollback": { "to": before, "keepSecrets": true } }));
    assert_eq!(
        (&rollback["steps"][0]["deletes"], &rollback["steps"][0]["after"]["from"]),
        (&json!(true), &json!("base"))
    );
    assert_eq!(rollback["skipped"][0]["key"], "password");
    let broken = plan(&reader, json!({ "namespace": "prod", "file": { "name": "a.yaml", "text": "a: 1\nb: [" } }));
    assert_eq!((&broken["problems"][0]["kind"], &broken["steps"]), (&json!("file"), &json!([])));

    let empty = plan(&reader, json!({ "namespace": "prod", "file": { "name": "a.env", "text": "", "prune": true } }));
    assert_eq!((&empty["problems"][0]["kind"], &empty["steps"]), (&json!("empty"), &json!([])));

    let narrow = writer(&cluster, "prod");
    refused(
        narrow.send("POST plans", json!({ "namespace": "prod", "promote": { "from": "staging" } })),
        403,
        "forbidden",
    );
    let export = r#"{"namespace":"base","key":"timeout","value":"30"}"#;
    refused(narrow.send("POST plans", json!({ "file": { "text": export } })), 403, "forbidden");
    refused(narrow.send("POST plans", json!({ "namespace": "prod" })), 400, "invalid-request");
}
