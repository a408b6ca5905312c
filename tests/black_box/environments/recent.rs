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
        admin.send("POST txn", json!({ "ops": ops })).expect(200);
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
    let printed = admin.says("recent", 0, "entries in all, in 24 revisions: confman revert ");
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
fn failing_instances_name_the_change_in_their_parent_until_it_is_reverted() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("base/pool", "10");
    admin.inherit("shop", &["base"]).expect(201);
    let user = reader(&cluster, "shop");
    let report = |mut report: Value| {
        report["name"] = json!("web");
        report["process"] = json!("1");
        user.send("POST instances/shop?effective=true", report).with_status(&[200, 204]).expect("a poll")
    };
    let current = || {
        let values = report(json!({})).json();
        json!({ "tag": values["tag"], "revision": values["revision"] })
    };
    let good = current();
    let bad = admin.put("base/pool", "ten")["revision"].clone();
    let with_bad = current();
    let later = admin.put("shop/color", "red")["revision"].clone();
    let tag = current()["tag"].clone();
    for (failure, kind, cause) in [
        (json!({ "applied": with_bad, "crashed": true }), "crashing", &bad),
        (json!({ "applied": good, "rejected": { "tag": tag, "key": "color" } }), "rejecting", &later),
        (json!({ "rejected": { "tag": tag, "key": "pool" }, "crashed": true }), "crashing", &bad),
        (json!({ "applied": good, "rejected": { "tag": tag, "error": "no number" } }), "rejecting", &bad),
    ] {
        report(failure);
        let problem = user.get("recent")["problems"][0].clone();
        assert_eq!([&problem["kind"], &problem["after"]["revision"]], [&json!(kind), cause], "{problem}");
    }
    assert_eq!(admin.get("recent?namespace=base")["problems"], json!([]));
    let printed = user.says("recent", 0, "Wrong now:\n  shop: 1 of 1 instance rejects its values: no number");
    assert!(printed.contains(&format!("(the cause can also be revision {})", text(&later))), "{printed}");
    assert!(printed.contains(&format!("pool: 10 -> ten\n    confman revert {}\n", text(&bad))), "{printed}");
    // A process that has crashed cannot tell that a later write is no repair.
    report(json!({ "applied": good, "rejected": { "tag": tag }, "crashed": true }));
    admin.put("shop/color", "blue");
    assert_eq!(user.get("recent")["problems"][0]["after"]["revision"], bad);
    run(&cluster, &format!("revert {} --yes", text(&bad)));
    assert_eq!(user.get("recent")["problems"], json!([]));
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

    admin.step("reject", &staged).expect(200);
    run(&cluster, &format!("change comment {} seen", text(&timed["id"])));
    assert_eq!(kinds(&admin), json!([]));
}

/// Sends a report of the instance of `app`, and returns the tag and the revision of the current values.
fn poll(user: &User<'_>, process: &str, mut report: Value) -> Value {
    report["name"] = json!("web");
    report["process"] = json!(process);
    report.as_object_mut().expect("an object").retain(|_, member| !member.is_null());
    user.send("POST instances/app", report).with_status(&[200, 204]).expect("a poll");
    let values = user.send("POST instances/app", json!({ "name": "probe", "process": "1" })).expect(200).json();
    json!({ "tag": values["tag"], "revision": values["revision"] })
}

/// A process gets the current values, and crashes. Returns the revision that is blamed.
fn crash(user: &User<'_>, process: &str, applied: &Value, error: &str) -> Value {
    let rejected = json!({ "tag": poll(user, process, json!({}))["tag"], "error": error });
    poll(user, process, json!({ "applied": applied, "rejected": rejected, "crashed": true }));
    let problem = user.get("recent")["problems"][0].clone();
    assert_eq!(problem["kind"], "crashing");
    problem["after"]["revision"].clone()
}

#[test]
fn a_command_has_died_of_the_newest_values_unless_it_was_killed() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("app/pool", "10");
    let good = poll(&admin, "1", json!({}));
    assert_eq!(crash(&admin, "1", &good, "the command died: signal: 9 (SIGKILL)"), Value::Null);
    admin.put("app/log", "x");
    let bad = admin.put("app/pool", "0")["revision"].clone();
    assert_eq!(crash(&admin, "2", &good, "the command died: exit status: 1"), bad);
    admin.put_secret("app/password", "wrong");
    let secret = crash(&admin, "3", &good, "the command died: exit status: 1");
    admin.says("recent", 0, &format!("confman revert {} --secrets", text(&secret)));
}

#[test]
fn the_advice_survives_restarts_and_leads_to_the_last_good_value() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("app/pool", "10");
    let good = poll(&admin, "1", json!({}));
    let bad = admin.put("app/pool", "0")["revision"].clone();
    let worse = admin.put("app/pool", "-1")["revision"].clone();
    admin.put("app/log", "x");
    let rejected = json!({ "tag": poll(&admin, "1", json!({}))["tag"] });
    poll(&admin, "1", json!({ "applied": good, "rejected": rejected, "leaving": true }));
    for (process, cause) in [("2", worse), ("3", bad)] {
        assert_eq!(crash(&admin, process, &Value::Null, "bad pool"), cause);
        run(&cluster, &format!("revert {} --yes", text(&cause)));
    }
    assert_eq!(admin.get("recent")["problems"], json!([]));
}
