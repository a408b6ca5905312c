//! `confman recent`: what is wrong now, and what has changed.

use serde_json::{Value, json};

use super::with_keys;
use crate::groups::run;
use crate::support::{Cluster, SuchThat, wait_for};
use crate::user::{User, draft, set, text};

fn reader<'a>(cluster: &'a Cluster, prefix: &str) -> User<'a> {
    User::with(cluster, json!({ "name": "on-call", "grants": [{ "role": "reader", "prefix": prefix }] }))
}

fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

/// The items of all pages.
fn items(user: &User<'_>, query: &str) -> Vec<Value> {
    let mut page = user.get(&format!("recent?{query}"));
    let mut all = list(&page["items"]).to_vec();
    while let Some(cursor) = page["pagination"]["nextCursor"].as_str() {
        page = user.get(&format!("recent?{query}&cursor={cursor}"));
        all.extend_from_slice(list(&page["items"]));
    }
    all
}

/// The namespaces and the first key or action of each item.
fn outline(items: &[Value]) -> Vec<String> {
    let line = |item: &Value| {
        let namespaces = Vec::from_iter(list(&item["namespaces"]).iter().map(text)).join("+");
        let first = &item["diffs"][0];
        format!("{namespaces} {}", text(first.get("key").unwrap_or(&first["action"])))
    };
    items.iter().map(line).collect()
}

fn import(admin: &User<'_>, namespace: &str, transactions: usize) {
    for part in 0..transactions {
        let ops = Vec::from_iter((0..500).map(|n| set(namespace, &format!("k{part}-{n}"), "1")));
        admin.send_with("POST txn", &[("x-confman-series", "import")], json!({ "ops": ops })).expect(200);
    }
}

#[test]
fn a_reader_sees_its_namespaces_and_what_they_inherit_however_much_follows() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("base/early", "1");
    admin.inherit("shop%2Fprod", &["base"]).expect(201);
    admin.put("shop/prod/-/own", "1");
    admin.put("base/own", "overridden");
    let inherited = admin.put("base/pool", "1");
    admin.send("POST txn", json!({ "ops": [set("shop2", "a", "1"), set("shop/test", "b", "1")] })).expect(200);
    admin.ask("DELETE config/shop/test/-/b").expect(204);
    admin.ask("DELETE namespaces/shop%2Ftest").expect(204);
    run(&cluster, "policy set shop --approvals 0");
    let user = reader(&cluster, "shop");
    let expected = [
        "shop policy.set",
        "shop/test namespace.delete",
        "shop/test b",
        "shop/test b",
        "base pool",
        "shop/prod own",
        "shop/prod namespace.set",
    ];
    assert_eq!(outline(&items(&user, "limit=2")), expected);
    // More events than one page reads.
    import(&admin, "other", 25);
    assert_eq!(outline(list(&user.get("recent")["items"])), expected);
    assert_eq!(items(&admin, "namespace=shop&limit=3"), items(&user, "limit=50"));
    assert_eq!(outline(&items(&user, "namespace=shop/prod")), expected[4..]);
    assert_eq!(outline(&items(&user, &format!("since={}", text(&inherited["updatedAt"]))))[..5], expected[..5]);
    user.says("recent base", 3, "requires reader on base");
    user.says("recent shop/none --since 1h", 0, "No changes in shop/none or below it since");
    let printed = admin.says("recent", 0, "12500 entries in 25 revisions");
    assert!(printed.contains("pool: (none) -> 1"), "{printed}");
}

#[test]
fn a_row_has_its_reason_and_a_short_diff_and_no_secret() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    for key in ["kept", "deleted"] {
        admin.put(&format!("app/{key}"), "hunter1");
        admin.put_secret(&format!("app/{key}"), "hunter2");
    }
    admin.ask("DELETE config/app/deleted").expect(204);
    admin.put("app/erased", "hunter3");
    admin.put("app/erased", "public");
    run(&cluster, "erase app erased --yes");
    let printed = admin.says("recent", 0, "erased: (no longer kept) -> public");
    assert!(printed.contains("kept: secret changed"), "{printed}");
    assert!(!admin.get("recent").to_string().contains("hunter"));

    let long = |word: &str| format!("{}{word}{}", "ä".repeat(500), "z".repeat(500));
    admin.put("app/long", &long("old"));
    let change = admin.propose(draft(&[set("app", "long", &long("new")), set("private", "k", "1")]));
    admin.step("publish", &change).expect(200);
    let row = admin.get("recent")["items"][0].clone();
    assert_eq!([&row["reason"], &row["count"]], [&json!("a test"), &json!(2)]);
    assert_eq!(row["diffs"][0]["new"], format!("…{}new{}…", "ä".repeat(20), "z".repeat(57)));
    let part = reader(&cluster, "app").get("recent")["items"][0].clone();
    assert_eq!([&part["reason"], &part["count"]], [&Value::Null, &json!(1)]);
}

#[test]
fn a_row_shows_what_applications_saw_and_what_it_reverts() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("base/size", "5");
    admin.put_secret("base/token", "hunter2");
    admin.inherit("app", &["base"]).expect(201);
    admin.put("app/token", "plain");
    let pin = admin.put("app/size", "0");
    run(&cluster, &format!("revert {} --yes", text(&pin["revision"])));
    let printed = admin.says("recent app", 0, &format!("reverts {}", text(&pin["revision"])));
    for row in ["size: 0 -> 5 (inherited again)", "size: 5 -> 0 (overrides the inherited value)", "token: secret"] {
        assert!(printed.contains(row), "{printed}");
    }
}

#[test]
fn pages_cross_splits_and_a_lost_group_is_named() {
    let mut cluster = with_keys(5);
    let admin = User::admin(&cluster);
    admin.put("b/first", "1");
    admin.send("POST txn", json!({ "ops": [set("b", "both", "1"), set("a", "both", "1")] })).expect(200);
    let before = items(&admin, "limit=1");
    run(&cluster, "group split b");
    run(&cluster, "group move 1 3 4 5");
    admin.put("a/later", "1");
    admin.put("b/later", "1");
    let all = items(&admin.on(1), "limit=1");
    assert_eq!(all.len(), 4);
    assert_eq!(all[2..], before);
    assert_eq!(all, items(&admin.on(3), "limit=50"));

    for node in 3..=5 {
        cluster.node(node).stop();
    }
    let printed = User::admin(&cluster).says("recent", 0, "later: (none) -> 1");
    assert!(printed.contains("group 1 does not respond") && printed.contains("node 3 does not respond"), "{printed}");
}

#[test]
fn failed_timers_and_aborted_rollouts_are_problems_until_somebody_acts() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let kinds =
        |user: &User<'_>| Value::from_iter(list(&user.get("recent")["problems"]).iter().map(|it| it["kind"].clone()));
    let ops = [set("app", "a", "1"), set("app", "c", "1")];
    // A later write makes the revert fail. If the deadline comes first, this is tried again.
    let timed = wait_for("a write before the deadline", || {
        let timed = admin.propose(json!({ "reason": "a test", "ops": ops, "confirmWithin": "2s" }));
        admin.step("publish", &timed).expect(200);
        admin.put("app/a", "2");
        if admin.get(&format!("changes/{}", text(&timed["id"])))["state"] != "reverted" {
            return Ok(timed);
        }
        admin.ask("DELETE config/app/a").expect(204);
        Err("the change was reverted".to_owned())
    });
    wait_for("the timer", || kinds(&admin).such_that(|kinds| *kinds == json!(["timer-failed"])));
    admin.ask("DELETE config/app/c").expect(204);
    assert_eq!(kinds(&admin), json!(["timer-failed"]));
    admin.ask("DELETE config/app/a").expect(204);
    assert_eq!(kinds(&admin), json!([]));
    admin.put("app/c", "1");
    admin.says("recent", 0, "to dismiss this: confman change comment");

    let values = admin.send("POST instances/app", json!({ "name": "web", "process": "1" })).expect(200).json();
    admin
        .send("POST instances/app", json!({ "name": "web", "process": "1", "applied": { "tag": values["tag"] } }))
        .expect(200);
    let rollout = json!({ "stages": [{ "percent": 100 }] });
    let staged = admin.propose(json!({ "reason": "a test", "ops": [set("app", "b", "1")], "rollout": rollout }));
    admin.step("publish", &staged).expect(200);
    run(&cluster, &format!("change abort {} --reason no", text(&staged["id"])));
    assert_eq!(kinds(&admin), json!(["rollout-aborted", "timer-failed"]));
    assert_eq!(kinds(&reader(&cluster, "other")), json!([]));
    admin.says("recent", 0, &format!("confman change show {}", text(&timed["id"])));

    admin.put("app/b", "2");
    run(&cluster, &format!("change comment {} seen", text(&timed["id"])));
    assert_eq!(kinds(&admin), json!([]));
}
