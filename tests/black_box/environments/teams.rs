//! Reviews and schemas where several teams and their parents meet.

use serde_json::{Value, json};

use super::with_keys;
use crate::groups::run;
use crate::support::{ADMIN, Cluster, SuchThat, wait_for};
use crate::user::{User, draft, refused, set, text};

/// A key with a role on a namespace, which may read everything.
fn member<'a>(cluster: &'a Cluster, name: &str, role: &str, prefix: &str) -> User<'a> {
    User::with(cluster, json!({ "name": name, "grants": [{ "role": role, "prefix": prefix }, { "role": "reader" }] }))
}

fn actions(user: &User<'_>, path: &str) -> String {
    let event = |it: &Value| format!("{} {}", text(&it["action"]), it["key"].as_str().unwrap_or("-"));
    Vec::from_iter(user.get(path)["items"].as_array().unwrap().iter().map(event)).join(", ")
}

#[test]
fn each_team_approves_its_part_until_its_key_is_revoked() {
    let cluster = Cluster::start(1, "");
    let admin = User::admin(&cluster);
    run(&cluster, "group split far");
    for top in ["near", "far"] {
        let [eu, us] = ["eu", "us"].map(|team| {
            admin.send(&format!("PUT policies/{top}%2F{team}"), json!({ "approvals": 1 })).expect(201);
            member(&cluster, &format!("{top}-{team}"), "publisher", &format!("{top}/{team}"))
        });
        let change = admin.propose(draft(&["dev", "eu", "us"].map(|team| set(&format!("{top}/{team}"), "fee", "2"))));
        assert_eq!(admin.get(&format!("audit/{top}"))["items"][0]["detail"], change["reason"]);
        let missing = json!([{ "namespace": format!("{top}/us"), "count": 1 }]);
        assert_eq!(eu.step("approve", &change).expect(200).json()["approvalsMissing"], missing);
        refused(admin.step("publish", &change), 409, "approval-missing");
        us.step("approve", &change).expect(200);

        admin.ask(&format!("DELETE keys/{top}-us")).expect(204);
        refused(admin.step("publish", &change), 409, "approval-missing");
        assert_eq!(admin.show(&change)["approvalsMissing"], missing);
        member(&cluster, &format!("{top}-us"), "publisher", top).step("approve", &change).expect(200);
        admin.step("publish", &change).expect(200);
        admin.says(&format!("change revert {} --override incident", text(&change["id"])), 0, "reverted");
    }
}

#[test]
fn a_review_shows_what_is_inherited_and_keeps_its_secrets() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("base/timeout", "30");
    admin.put_secret("base/password", "old");
    admin.inherit("prod", &["base"]).expect(201);
    admin.says("set prod password plain", 0, "created");
    assert_eq!(admin.get("config/prod/password")["secret"], true);
    ["base", "prod"].iter().for_each(|it| _ = run(&cluster, &format!("policy set {it} --approvals 1")));
    let token = json!({ "set": { "namespace": "prod", "key": "token", "value": "kept", "secret": true } });
    let change = admin.propose(draft(&[set("prod", "timeout", "300"), token]));
    assert_eq!(change["diff"][0]["inherited"], json!({ "from": "base", "value": "30", "type": "string" }));
    admin.says(&format!("change show {}", text(&change["id"])), 0, "inherited from base: string\n  - 30\n");

    run(&cluster, "set base timeout 0 --override hurry");
    run(&cluster, "set base password shadowed --override hurry");
    assert_eq!(actions(&admin, "audit/prod?limit=2"), "policy.override -, policy.override -");
    assert_eq!(
        actions(&admin, "audit/prod?limit=3&effective=true"),
        "policy.override -, policy.override -, config.set timeout"
    );

    run(&cluster, &format!("change edit {} --keep --reason later", text(&change["id"])));
    let (path, tag) = (format!("PUT changes/{}", text(&change["id"])), change["revision"].to_string());
    admin.send_with(&path, &[("If-Match", &tag)], draft(&[set("prod", "a", "1")])).expect(412);
    admin.says("policy set prod --require token", 3, "lowers the approvals from 1 to 0");
    assert_eq!(admin.get("policies/prod")["approvals"], 1);
    admin.says("policy set prod --require token --yes", 0, "lowers the approvals from 1 to 0");
    admin.step("publish", &admin.show(&change)).expect(200);
    assert_eq!(admin.get("config/prod/token")["value"], "kept");
}

#[test]
fn rules_bind_an_ancestor_only_if_their_author_may_write_it() {
    let cluster = Cluster::start(1, "");
    let (admin, developer) = (User::admin(&cluster), member(&cluster, "developer", "admin", "sandbox"));
    admin.put("prod/mail", "a@example.org");
    admin.put("prod/size", "1");
    developer.inherit("sandbox", &["prod"]).expect(201);
    let mut policy =
        json!({ "schemas": { "mail": { "format": "email" } }, "checkFormats": true, "required": ["mail"] });
    admin.send("PUT policies/sandbox", policy.clone()).expect(201);
    policy["schemas"]["size"] = json!({ "maxLength": 1, "maximun": 2 });
    assert!(
        developer
            .send("PUT policies/sandbox", json!({ "schemas": policy["schemas"] }))
            .expect(200)
            .body
            .contains("maximum")
    );
    developer.says("policy update sandbox --require mail --require size", 0, "sandbox");
    developer.send_with("DELETE policies/sandbox", &[("If-Match", "\"1:1\"")], json!(null)).expect(412);

    admin.says("set prod mail nobody", 3, "email");
    admin.says("delete prod mail", 3, "requires the key mail");
    refused(developer.inherit("sandbox", &[]), 422, "schema-violation");
    admin.says("set prod size 10", 0, "sandbox inherits prod/-/size");
    developer.says("policy check sandbox", 3, "prod/size");
    admin.says("delete prod size", 0, "the key is required");
    developer.says("policy check sandbox", 3, "sandbox/size: the key is required, and is missing");
}

#[test]
fn a_timer_is_refused_beforehand_or_fails_with_a_warning() {
    let cluster = Cluster::start(1, "");
    let admin = User::admin(&cluster);
    let timed = |key, time: &str, when: &str| {
        admin.propose(json!({ "reason": "test", "ops": [set("app", key, "1")], time: when }))
    };
    admin.step("publish", &timed("route", "confirmWithin", "1h")).expect(200);
    refused(admin.step("publish", &timed("route", "confirmWithin", "1h")), 409, "change-conflict");
    refused(admin.ask("POST config/app/route/erase"), 409, "change-conflict");
    refused(admin.step("publish", &timed("late", "publishAt", "2020-01-01T00:00:00Z")), 409, "change-conflict");

    admin.put("app/size", "too long");
    admin.send("PUT policies/app?force=true", json!({ "schemas": { "size": { "maxLength": 1 } } })).expect(201);
    let change = timed("size", "confirmWithin", "1ms");
    admin.step("publish", &change).expect(200);
    let is_named = || admin.get("cluster")["warnings"].to_string().contains(text(&change["id"]));
    wait_for("the failure", || admin.show(&change).such_that(|it| it["notice"].is_string()));
    wait_for("its warning", || is_named().such_that(|is| *is));
    run(&cluster, &format!("change comment {} seen", text(&change["id"])));
    wait_for("the end of the warning", || is_named().such_that(|is| !is));
}

#[test]
fn closed_changes_count_as_history() {
    let cluster = Cluster::start(1, "[history]\nmaxBytes = \"1MiB\"\n");
    let admin = User::admin(&cluster);
    let all = [0, 1, 2].map(|_| admin.propose(draft(&[set("app", "k", &"x".repeat(400_000))])));
    all.iter().for_each(|change| _ = admin.step("reject", change).expect(200));
    wait_for("the oldest one to go", || admin.ask(&format!("GET changes/{}", text(&all[0]["id"]))).with_status(&[404]));
    assert_eq!(admin.show(&all[1])["state"], "rejected");
}

#[test]
fn weaker_sources_of_spring_are_named_or_left_out() {
    for (sources, timeout) in [("all", "never"), ("reviewed", "30")] {
        let cluster = Cluster::start(1, &format!("[protocols]\nspringSources = \"{sources}\"\n"));
        let admin = User::admin(&cluster);
        admin.put("base/timeout", "30");
        admin.put("shop/timeout", "never");
        admin.inherit("shop%2Fprod", &["base"]).expect(201);
        assert!(!admin.says("policy set base --approvals 1", 0, "").contains("Spring"));
        assert_eq!(
            admin.says("policy set shop/prod --approvals 1", 0, "").contains("values from shop,"),
            sources == "all"
        );
        let file = cluster.http.get(&format!("{}/spring/-/shop-prod.json", cluster.url(1)), Some(ADMIN)).unwrap();
        assert_eq!(file.expect(200).json()["timeout"], timeout);
    }
}
