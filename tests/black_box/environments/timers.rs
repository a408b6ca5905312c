//! A timer is refused beforehand, works, or ends with its true cause. A write that disarms a revert is warned.

use serde_json::{Value, json};

use super::{KEY_FILE, give_keys, master_key, with_keys};
use crate::rollouts::SHORT_WAITS;
use crate::support::{Cluster, SuchThat, wait_for};
use crate::user::{User, draft, refused, set, text};

const SECRET_BYTES_MAX: usize = 512 << 10;

fn to_confirm(ops: &[Value], within: &str) -> Value {
    json!({ "reason": "a test", "ops": ops, "confirmWithin": within })
}

fn publish(user: &User<'_>, draft: Value) -> Value {
    user.step("publish", &user.propose(draft)).expect(200).json()
}

fn delete(key: &str) -> Value {
    json!({ "delete": { "namespace": "app", "key": key } })
}

fn set_secret(key: &str) -> Value {
    json!({ "set": { "namespace": "app", "key": key, "value": "short", "secret": true } })
}

#[track_caller]
fn wait_for_notice(user: &User<'_>, change: &Value, cause: &str) {
    wait_for(cause, || user.show(change)["notice"].to_string().such_that(|notice| notice.contains(cause)));
}

#[test]
fn a_large_value_is_reverted_or_the_cause_is_named() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("app/fits", &"x".repeat(SECRET_BYTES_MAX));
    admin.put("app/large", &"x".repeat(SECRET_BYTES_MAX + 1));
    let problem =
        refused(admin.send("POST changes", to_confirm(&[set_secret("large")], "1h")), 413, "payload-too-large");
    assert!(text(&problem["detail"]).contains("could not be reverted: it makes app/-/large"), "{problem}");
    admin.propose(draft(&[set_secret("large")]));

    let change = publish(&admin, to_confirm(&[set_secret("fits")], "1ms"));
    wait_for("the revert", || admin.show(&change)["state"].clone().such_that(|state| state == "reverted"));

    admin.send("PUT policies/app?force=true", json!({ "schemas": { "large": { "pattern": "a{1000}" } } })).expect(201);
    wait_for_notice(&admin, &publish(&admin, to_confirm(&[delete("large")], "1ms")), "too costly to check");
}

#[test]
fn only_what_can_succeed_waits_for_the_master_key() {
    let mut cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("app/password", "plain");
    let change = admin.propose(to_confirm(&[set_secret("password"), set("app", "pool", "2")], "1ms"));
    cluster.node(1).stop();
    give_keys(&mut cluster, 1, &master_key('2'));
    cluster.node(1).run();
    cluster.wait_ready();

    let admin = User::admin(&cluster);
    admin.step("publish", &change).expect(200);
    admin.put("app/pool", "3");
    wait_for_notice(&admin, &change, "an entry has changed");
}

#[test]
fn a_rollout_that_cannot_continue_raises_the_alarm_with_its_cause() {
    let mut cluster = Cluster::prepare(1, &format!("{KEY_FILE}{SHORT_WAITS}"));
    give_keys(&mut cluster, 1, &master_key('1'));
    let mut cluster = cluster.run_all();
    let admin = User::admin(&cluster);
    admin.send("PUT policies/app", json!({ "schemas": { "password": { "minLength": 1 } } })).expect(201);
    admin.put("web/pool", "1");
    admin.apply("web");
    let mut proposal = draft(&[set("web", "pool", "2"), set_secret("password")]);
    proposal["rollout"] = json!({ "stages": [{ "percent": 100, "bake": "1ms" }] });
    let change = publish(&admin, proposal);
    let overlay = admin.overlay("web");
    cluster.node(1).stop();
    give_keys(&mut cluster, 1, &master_key('2'));
    cluster.node(1).run();
    cluster.wait_ready();

    let admin = User::admin(&cluster);
    let cause = format!("lacks the master key ({})", text(&change["id"]));
    let applied = json!({ "tag": overlay["tag"], "rollout": overlay["rollout"], "forMs": 1000 });
    wait_for("the alarm", || {
        admin.poll("web", json!({ "applied": applied })).expect(200);
        admin.get("cluster")["warnings"].to_string().such_that(|warnings| warnings.contains(&cause))
    });
}

#[test]
fn each_write_that_disarms_a_revert_names_its_change() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let first = admin.put("app/pool", "1");
    admin.put("app/gone", "1");
    let change = admin.propose(to_confirm(&[set("app", "pool", "2"), delete("gone"), delete("absent")], "1h"));
    let warning = format!("disarms the revert of the unconfirmed change {}", text(&change["id"]));
    let warns = |request: &str, body: Value| {
        let answer = admin.send(request, body).with_status(&[200, 201, 204]).unwrap();
        answer.header("x-confman-warning").contains(&warning)
    };
    let warns_publisher =
        |of: &Value| warns(&format!("POST changes/{}/publish", text(&of["id"])), json!({ "digest": of["digest"] }));
    assert!(!warns_publisher(&change));
    assert!(!warns("POST txn", json!({ "ops": [delete("gone"), set("app", "absent", "1"), set("web", "pool", "1")] })));
    assert!(!warns("POST changes", to_confirm(&[set("app", "pool", "3")], "1h")), "it would be refused");
    admin.says(
        &format!("rollback app --to {} --dry-run --allow-warning blocks-revert", text(&first["revision"])),
        0,
        &warning,
    );

    for query in ["?dryRun=true", ""] {
        assert!(warns(&format!("PUT config/app/gone{query}"), json!({ "value": "3" })));
        assert!(warns(&format!("POST txn{query}"), json!({ "ops": [set("app", "pool", "3")] })));
        assert!(warns(&format!("DELETE config/app/pool{query}"), Value::Null));
    }
    assert!(warns("POST config/app/pool/rollback", json!({ "revision": first["revision"] })));
    for same_or_other in [1, 4] {
        admin.says(&format!("set app pool {same_or_other}"), 3, "--allow-warning blocks-revert");
    }
    admin.says("set app pool 4 --allow-warning blocks-revert", 0, &warning);
    let whole = json!({ "ops": [set("app", "pool", "5"), set("app", "gone", "5")] });
    assert_eq!(admin.run("txn -", &whole.to_string()).0, 0, "nothing of the change is left");
    let other = admin.propose(draft(&[set("app", "pool", "7")]));
    let shown = admin.show(&other);
    assert_eq!([0, 1].map(|n| text(&shown["warnings"][n]["kind"])), ["blocks-revert", "disarms-revert"]);
    assert!(warns_publisher(&other));

    admin.step("confirm", &change).expect(200);
    assert!(!warns("PUT config/app/pool", json!({ "value": "6" })));
}
