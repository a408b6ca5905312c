//! Withdrawals, rejections, and what a change shows afterwards.

use serde_json::{Value, json};

use crate::environments::with_keys;
use crate::groups::run;
use crate::support::Cluster;
use crate::user::{User, draft, refused, set, text};

#[test]
fn only_an_approver_withdraws_and_a_schedule_ends_without_its_approvals() {
    let cluster = Cluster::start(1, "");
    let admin = User::admin(&cluster);
    let bob = User::create(&cluster, "bob", "publisher");
    let eve = User::create(&cluster, "eve", "publisher");
    admin.send("PUT policies/pay", json!({ "approvals": 1 })).expect(201);
    let mut later = draft(&[set("pay", "fee", "2")]);
    later["publishAt"] = "2099-01-01T00:00:00Z".into();
    let change = admin.propose(later);
    let withdraw = format!("change withdraw {}", text(&change["id"]));
    bob.step("approve", &change).expect(200);
    eve.step("approve", &change).expect(200);
    admin.step("publish", &change).expect(200);

    admin.says(&withdraw, 3, "has no approval of");
    bob.says("change withdraw 0000000000000000", 1, "change not found");
    bob.says(&withdraw, 0, "still has the approvals");
    eve.says(&withdraw, 0, "0 of 1 approvals");
    let events = admin.get("audit/pay");
    assert_eq!(events["items"][0]["action"], "change.publish-failed");
    assert_eq!(events["items"][1]["action"], "change.withdraw");
    refused(admin.step("publish", &change), 409, "approval-missing");
    admin.verify_audit();
}

#[test]
fn the_reason_of_a_rejection_is_for_the_readers_of_the_whole_change() {
    let cluster = Cluster::start(1, "");
    let admin = User::admin(&cluster);
    let bob = User::create(&cluster, "bob", "publisher");
    let reject = |ops: &[Value]| {
        let change = admin.propose(draft(ops));
        let id = text(&change["id"]);
        bob.send(&format!("POST changes/{id}/reject"), json!({ "reason": "" })).expect(400);
        bob.says(&format!("change reject {id} --reason expensive"), 0, "rejected change");
        admin.says(&format!("change show {id}"), 0, "rejected by bob: expensive");
    };
    reject(&[set("shop", "fee", "2")]);
    assert_eq!(admin.get("audit/shop")["items"][0]["detail"], "rejected by bob: expensive");
    reject(&[set("pay/eu", "fee", "2"), set("pay/us", "fee", "2")]);
    assert_eq!(admin.get("audit/pay")["items"][0]["detail"], "rejected by bob: expensive");
    assert!(!admin.get("audit/pay%2Feu").to_string().contains("expensive"));
}

#[test]
fn a_published_override_shows_the_inherited_value_of_its_time_unless_that_is_secret_or_erased() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let keys = ["plain", "secret", "sealed", "erased"];
    for key in keys {
        admin.put(&format!("base/{key}"), &format!("old-{key}"));
    }
    admin.put_secret("base/secret", "old-secret");
    admin.inherit("app", &["base"]);
    let change = admin.propose(draft(&keys.map(|key| set("app", key, "own"))));
    admin.step("publish", &change).expect(200);

    admin.put("base/plain", "new");
    admin.put_secret("base/sealed", "new");
    admin.put("base/erased", "new");
    admin.says("erase base erased --yes", 0, "");
    admin.inherit("app", &[]);
    run(&cluster, "group split app base");
    let shown = admin.says(&format!("change show {}", text(&change["id"])), 0, "- old-plain");
    assert!(shown.contains("override app/plain") && shown.contains("the inherited value was erased"), "{shown}");
    assert_eq!(admin.show(&change).to_string().matches("old-").count(), 1);
}
