//! Instances that cannot vouch for a change: those of several principals, and those that check nothing.

use std::time::{Duration, SystemTime};

use confman_core::base::WallTime;

use super::*;

fn staged(namespace: &str) -> Value {
    json!({ "reason": "a test", "ops": [set(namespace, "a", "1")], "rollout": { "stages": [{ "percent": 50 }] } })
}

#[test]
fn several_principals_in_one_namespace_need_a_name() {
    let cluster = one_node();
    let admin = User::admin(&cluster);
    let [shop, laptop] = ["shop", "laptop"].map(|name| User::create(&cluster, name, "reader"));
    admin.put("base/a", "0");
    for (user, namespace) in [(&shop, "prod"), (&laptop, "dev")] {
        admin.inherit(namespace, &["base"]).expect(201);
        user.apply(&format!("{namespace}?effective=true"));
    }
    let change = admin.propose(staged("base"));
    admin.step("publish", &change).expect(200);
    admin.says(&format!("change abort {} --reason test", text(&change["id"])), 0, "aborted");

    // The laptop appears between the scheduling and its time.
    let soon = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap() + Duration::from_secs(2);
    let mut scheduled = staged("prod");
    scheduled["publishAt"] = WallTime(soon.as_millis() as u64).to_string().into();
    let scheduled = admin.propose(scheduled);
    admin.step("publish", &scheduled).expect(200);
    laptop.apply("prod?effective=true");

    let problem = refused(admin.step("publish", &change), 409, "change-conflict");
    assert_eq!(problem["principals"], json!(["laptop", "shop"]));
    let writer = User::with(&cluster, json!({ "name": "job", "grants": [{ "role": "writer", "prefix": "base" }] }));
    let problem = refused(writer.step("publish", &change), 409, "change-conflict");
    assert_eq!(problem["objection"], "several-principals");
    assert!(!problem.to_string().contains("laptop") && !problem.to_string().contains("prod"), "{problem}");

    // On a slow machine, the stage has got its canary before the laptop came.
    let has_started = |change: &Value| change["state"] == "draft" || change["progress"]["canaries"] == 1;
    let started = wait_for("the time of the schedule", || admin.show(&scheduled).such_that(has_started));
    if started["state"] == "draft" {
        assert!(text(&started["notice"]).contains("(laptop, shop)"), "{started}");
    }
    admin.step("reject", &scheduled).expect(200);
    run(&cluster, "policy set prod --rollout-principal shop");
    admin.step("publish", &change).expect(200);
}

#[test]
fn an_instance_that_checks_nothing_passes_a_required_stage_only_if_the_policy_accepts_that() {
    let cluster = one_node();
    let admin = User::admin(&cluster);
    admin.put("prod/a", "0");
    run(&cluster, "policy set prod --rollout 100%:1h --rollout-required");
    let tag = admin.poll("prod", json!({ "name": "sidecar", "unchecked": true })).expect(200).json()["tag"].clone();
    admin.poll("prod", json!({ "name": "sidecar", "unchecked": true, "applied": { "tag": tag } })).expect(200);
    let change = admin.propose(draft(&[set("prod", "a", "1")]));
    let id = text(&change["id"]);
    assert_eq!(refused(admin.step("publish", &change), 409, "change-conflict")["objection"], "unchecked");
    admin.says(&format!("change publish {id} --no-rollout"), 3, "--override REASON");

    let canaries = || {
        admin.step("publish", &change).expect(200);
        admin.overlay("prod");
        let count = admin.show(&change)["progress"]["canaries"].clone();
        admin.says(&format!("change abort {id} --reason test"), 0, "aborted");
        count
    };
    admin.apply("prod");
    assert_eq!(canaries(), 1);
    admin.says("policy update prod --rollout-accept-unchecked", 0, "accepts unchecked instances");
    admin.apply("prod");
    assert_eq!(canaries(), 2);
}
