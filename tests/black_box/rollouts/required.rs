//! Policies that require stages: the ways round them are closed, and repairs stay possible.

use serde_json::{Value, json};

use super::one_node;
use crate::groups::run;
use crate::support::http::Answer;
use crate::support::wait_for;
use crate::user::{User, draft, refused, set, text};

fn policy(percent: u8, bake: &str) -> Value {
    let rollout = json!({ "stages": [{ "percent": percent, "bake": bake }], "principals": ["shop"] });
    json!({ "rollout": rollout, "rolloutRequired": true })
}

#[track_caller]
fn needs_stages(answer: Answer) -> Value {
    refused(answer, 403, "rollout-required")
}

fn skip_stages(user: &User<'_>, change: &Value, query: &str) -> Answer {
    let body = json!({ "digest": change["digest"], "noRollout": true });
    user.send(&format!("POST changes/{}/publish{query}", text(&change["id"])), body)
}

#[test]
fn b10_a_job_cannot_write_directly_by_rest_or_consul_or_to_a_parent() {
    let cluster = one_node();
    let admin = User::admin(&cluster);
    let job = User::create(&cluster, "job", "writer");
    let put = |entry: &str| job.send(&format!("PUT config/{entry}"), json!({ "value": "1" }));
    put("base/host").expect(201);
    admin.inherit("prod", &["base"]).expect(201);
    admin.inherit("prod%2Fempty", &["base"]).expect(201);
    let required = json!({ "rolloutRequired": true });
    refused(admin.send("PUT policies/prod", required.clone()), 400, "invalid-request");
    admin.send("PUT policies/prod", json!({ "rollout": policy(5, "1h")["rollout"] })).expect(201);
    for entry in ["prod/pool", "base/pool"] {
        assert!(put(entry).expect(201).header("x-confman-warning").contains("the policy of prod has stages"));
    }

    refused(admin.send("PUT policies/prod", required.clone()), 409, "inheritance-conflict");
    admin.send("PUT policies/base", policy(5, "1h")).expect(201);
    admin.send("PUT policies/prod", required).expect(200);
    refused(admin.send("PUT policies/base", policy(5, "1s")), 409, "inheritance-conflict");
    refused(admin.ask("DELETE policies/base"), 409, "inheritance-conflict");
    admin.send("PUT policies/prod%2Feu", json!({ "rolloutRequired": false })).expect(201);
    run(&cluster, "group split base prod");
    for entry in ["prod/pool", "prod/pool?dryRun=true", "prod%2Feu/pool", "base/host"] {
        assert_eq!(needs_stages(put(entry))["policy"], entry[..4]);
    }
    needs_stages(job.ask("DELETE config/prod/pool"));
    needs_stages(job.send("POST txn", json!({ "ops": [set("prod", "pool", "0")] })));
    needs_stages(admin.inherit("prod", &[]));
    needs_stages(admin.ask("DELETE namespaces/prod%2Fempty"));
    for (method, path, body) in
        [("PUT", "prod/pool", Some("0")), ("DELETE", "prod/pool", None), ("DELETE", "base/?recurse", None)]
    {
        let url = format!("{}/v1/kv/{path}", cluster.url(1));
        let answer = cluster.http.send(method, &url, &[("X-Consul-Token", &job.key)], body).expect("a response");
        assert!(answer.expect(403).body.contains("requires stages"));
    }
    refused(put("base/host?override=hurry"), 403, "forbidden");
    admin.ask("DELETE config/base/host?override=outage").expect(204);
    assert_eq!(admin.get("audit/prod")["items"][0]["detail"], "changed without stages: base");

    admin.send("PUT policies/prod", json!({ "rollout": null })).expect(200);
    put("prod/pool").expect(200);
}

#[test]
fn b11_a_change_cannot_shorten_or_skip_the_stages() {
    let cluster = one_node();
    let admin = User::admin(&cluster);
    let publisher = User::create(&cluster, "ann", "publisher");
    let shop = User::create(&cluster, "shop", "reader");
    admin.put("prod%2Feu/pool", "1");
    let mut hasty = draft(&[set("prod/eu", "pool", "0")]);
    hasty["rollout"] = json!({ "stages": [{ "percent": 100, "bake": "1s" }], "principals": ["nobody"] });
    let without_outcomes = publisher.propose(hasty.clone());
    hasty["rolloutMinOutcomes"] = 70.into();
    let change = publisher.propose(hasty.clone());
    assert_ne!(change["digest"], without_outcomes["digest"]);

    let outer = admin.send("PUT policies/prod", policy(5, "1h")).expect(201).json();
    let inner = admin.send("PUT policies/prod%2Feu", json!({ "rollout": hasty["rollout"] })).expect(201);
    assert!(inner.header("x-confman-warning").contains("these stages are ignored"));
    needs_stages(publisher.send("POST changes", hasty));
    shop.apply("prod%2Feu");
    needs_stages(skip_stages(&admin, &change, ""));
    refused(skip_stages(&publisher, &change, "?override=hurry"), 403, "forbidden");
    shop.apply("prod%2Feu");
    let rolling = publisher.step("publish", &change).expect(200).json();
    assert_eq!(rolling["rollout"], outer["rollout"]);
    assert_eq!(rolling["rolloutRequired"], true);
    assert_eq!(rolling["rolloutMinOutcomes"], 70);

    let advance = format!("POST changes/{}/advance", text(&change["id"]));
    let stage = json!({ "rollout": shop.overlay("prod%2Feu")["rollout"], "stage": 1 });
    needs_stages(admin.send(&advance, stage.clone()));
    assert_eq!(admin.send(&format!("{advance}?override=outage"), stage).expect(200).json()["state"], "published");
    assert_eq!(admin.get("audit/prod%2Feu")["items"][0]["override"], "outage");
    assert_eq!(admin.get("config/prod%2Feu/pool")["updatedBy"], "ann");
}

#[test]
fn the_latest_write_is_taken_back_once_and_a_dead_fleet_needs_only_a_publisher() {
    let cluster = one_node();
    let admin = User::admin(&cluster);
    let [shop, job, publisher] = [("shop", "reader"), ("job", "writer"), ("ann", "publisher")]
        .map(|(name, role)| User::create(&cluster, name, role));
    let [oldest, good, bad] =
        ["1", "2", "3"].map(|value| job.send("PUT config/prod/pool", json!({ "value": value })).json());
    let mut labelled = policy(5, "1h");
    labelled["rollout"]["stages"][0]["labels"] = json!({ "zone": "nowhere" });
    admin.send("PUT policies/prod", labelled).expect(201);
    let roll_back = |to: &Value| job.send("POST config/prod/pool/rollback", json!({ "revision": to["revision"] }));
    needs_stages(roll_back(&oldest));
    roll_back(&good).expect(200);
    run(&cluster, "group split prod");
    needs_stages(roll_back(&bad));

    let propose = |value| job.propose(draft(&[set("prod", "pool", value)]));
    let change = propose("4");
    skip_stages(&job, &change, "").expect(403);
    wait_for("the exemption", || skip_stages(&publisher, &change, "").with_status(&[200]));
    admin.says("audit", 0, "change.no-rollout");

    // Labels that match no instance are no exemption.
    shop.apply("prod");
    needs_stages(skip_stages(&publisher, &propose("5"), ""));
    let repair = skip_stages(&job, &propose("2"), "").expect(200).json();
    assert_eq!(job.step("revert", &repair).expect(201).json()["rolloutRequired"], true);
    admin.verify_audit();
}
