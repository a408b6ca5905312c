//! The way back under required stages: what passes at once, and why the rest does not.

use serde_json::{Value, json};

use super::one_node;
use crate::support::http::Answer;
use crate::support::{SuchThat, wait_for};
use crate::user::{User, draft, refused, set, text};

fn secret(key: &str, value: &str) -> Value {
    json!({ "set": { "namespace": "app", "key": key, "value": value, "secret": true } })
}

fn delete(key: &str) -> Value {
    json!({ "delete": { "namespace": "app", "key": key } })
}

impl User<'_> {
    fn require_stages(&self, prefix: &str, rollout: Value) {
        self.send(&format!("PUT policies/{prefix}"), json!({ "rollout": rollout, "rolloutRequired": true }))
            .expect(201);
    }

    fn bind(&self, prefix: &str) {
        self.require_stages(prefix, json!({ "stages": [{ "percent": 50, "bake": "1h" }] }));
    }

    /// Returns the revision.
    fn force(&self, ops: &[Value]) -> String {
        text(&self.send("POST txn?override=test", json!({ "ops": ops })).expect(200).json()["revision"]).to_owned()
    }

    fn publish_at_once(&self, change: &Value) -> Answer {
        let body = json!({ "digest": change["digest"], "noRollout": true });
        self.send(&format!("POST changes/{}/publish", text(&change["id"])), body)
    }

    fn at_once(&self, ops: &[Value]) -> Answer {
        self.publish_at_once(&self.propose(draft(ops)))
    }

    /// An instance of `app` gets the current values, and runs or rejects them.
    fn instance(&self, name: &str, fails: bool) {
        let values = self.poll("app?effective=true", json!({ "name": name })).expect(200).json();
        let member = if fails { "rejected" } else { "applied" };
        let mut report = json!({ "name": name, member: { "tag": values["tag"] } });
        if !fails {
            report["applied"]["revision"] = values["revision"].clone();
        }
        self.poll("app?effective=true", report).expect(200);
    }
}

#[track_caller]
fn assert_flaw(answer: Answer, kind: &str) -> Value {
    let problem = refused(answer, 403, "rollout-required");
    assert_eq!(problem["noRepair"]["kind"], kind, "{problem}");
    problem
}

#[test]
fn a_writer_takes_back_a_whole_revision_with_a_secret_that_it_cannot_read() {
    let cluster = one_node();
    let admin = User::admin(&cluster);
    let writer = User::create(&cluster, "writer", "writer");
    let first = admin.force(&[set("app", "db.user", "blue"), secret("db.password", "of-blue")]);
    admin.bind("app");
    admin.instance("a", false);
    let both = admin.force(&[set("app", "db.user", "green"), secret("db.password", "of-green")]);
    admin.force(&[set("app", "log", "debug")]);

    assert_flaw(writer.at_once(&[set("app", "db.user", "blue")]), "partial");
    let rollback = json!({ "revision": first });
    assert_flaw(writer.send("POST config/app/db.password/rollback", rollback), "partial");
    // A right guess gets the response of a wrong one.
    assert_flaw(writer.at_once(&[set("app", "db.user", "blue"), secret("db.password", "of-blue")]), "other-values");
    let printed = writer.says(&format!("revert {both} --dry-run"), 3, "unpaired-secret");
    assert!(printed.contains("add --secrets"), "{printed}");

    assert!(!writer.says(&format!("revert {both} --secrets"), 0, "2 changes").contains("of-"));
    assert_eq!(admin.pairs("app"), "db.password=of-blue db.user=blue log=debug");
    writer.says(&format!("revert {both} --secrets"), 0, "already reverted");
    let row = admin.get("recent")["items"][0].clone();
    assert_eq!(row["reverts"], both);
    let revert = writer.show(&json!({ "id": row["change"] }));
    assert!(!revert.to_string().contains("of-"));
    assert_flaw(writer.publish_at_once(&writer.step("revert", &revert).expect(201).json()), "discarded");

    let hidden = admin.force(&[secret("log", "info")]);
    admin.says(&format!("revert {hidden} --secrets"), 0, "reverted");
    assert_eq!(admin.pairs("app"), "db.password=of-blue db.user=blue log=debug");

    let restore = |key: &str| json!({ "reason": "a test", "ops": [], "restore": [{ "namespace": "app", "key": key, "revision": both }] });
    refused(writer.send("POST changes", restore("other")), 404, "not-found");
    refused(User::create(&cluster, "reader", "reader").send("POST changes", restore("db.password")), 403, "forbidden");
    admin.says("erase app db.password --yes", 0, "");
    refused(writer.send("POST changes", restore("db.password")), 410, "compacted");
    admin.verify_audit();
}

#[test]
fn a_revert_needs_stages_if_the_instances_have_never_run_its_result() {
    let cluster = one_node();
    let admin = User::admin(&cluster);
    let writer = User::create(&cluster, "writer", "writer");
    admin.force(&[set("base", "size", "10")]);
    admin.force(&[set("app", "old", "1")]);
    admin.inherit("app", &["base"]).expect(200);
    admin.force(&[set("app", "old", "2")]);
    admin.bind("base");
    admin.bind("app");
    admin.instance("a", false);
    assert_flaw(writer.at_once(&[set("app", "old", "1")]), "before-fleet");

    admin.force(&[set("app", "size", "20")]);
    admin.force(&[set("base", "size", "0")]);
    assert_flaw(writer.at_once(&[delete("size")]), "uncovers");
    writer.at_once(&[set("base", "size", "10")]).expect(200);
    writer.at_once(&[delete("size")]).expect(200);

    admin.force(&[set("app", "host", "db"), set("app", "literal", "${HOME}")]);
    admin.force(&[set("app", "url", "db://${host}")]);
    assert_flaw(writer.at_once(&[delete("host"), delete("literal")]), "breaks-reference");
    admin.force(&[set("app", "port", "5432")]);
    admin.force(&[set("app", "address", "db:${port:-0}")]);
    assert_flaw(writer.at_once(&[delete("port")]), "breaks-reference");
    admin.force(&[set("app", "literal", "/srv")]);
    writer.at_once(&[set("app", "literal", "${HOME}")]).expect(200);

    // An override takes a value back too. Writing that value again is not a revert.
    for value in ["good", "bad", "good"] {
        admin.force(&[set("app", "mode", value)]);
    }
    assert_flaw(writer.at_once(&[set("app", "mode", "bad")]), "discarded");
    admin.force(&[set("app", "mode", "bad")]);
    admin.force(&[set("app", "mode", "bad")]);
    writer.at_once(&[set("app", "mode", "good")]).expect(200);
}

#[test]
fn operations_on_which_a_canary_has_failed_are_no_repair() {
    let cluster = one_node();
    let admin = User::admin(&cluster);
    let writer = User::create(&cluster, "writer", "writer");
    admin.force(&[set("app", "other", "1")]);
    admin.bind("app");
    admin.apply("app");
    admin.force(&[set("app", "size", "10")]);
    admin.apply("app");
    let change = writer.propose(draft(&[delete("size")]));
    writer.step("publish", &change).expect(200);
    let blocked = writer.step("publish", &writer.propose(draft(&[set("app", "other", "2")])));
    assert_eq!(refused(blocked, 409, "change-conflict")["blockingChange"], change["id"]);

    let overlay = admin.overlay("app");
    admin.poll("app", json!({ "rejected": { "tag": overlay["tag"], "rollout": overlay["rollout"] } })).expect(200);
    wait_for("the abort", || admin.show(&change).such_that(|it| it["state"] == "draft"));
    writer.step("reject", &change).expect(200);
    assert_flaw(writer.at_once(&[delete("size")]), "discarded");
}

#[test]
fn a_publisher_goes_further_back_only_while_most_instances_report_failures() {
    let cluster = one_node();
    let admin = User::admin(&cluster);
    let [writer, publisher, app] = [("writer", "writer"), ("ann", "publisher"), ("app", "reader")]
        .map(|(name, role)| User::create(&cluster, name, role));
    admin.force(&[set("app", "size", "10")]);
    admin.require_stages("app", json!({ "stages": [{ "percent": 50, "bake": "1h" }], "principals": ["app"] }));
    admin.force(&[set("app", "size", "0")]);
    admin.force(&[set("app", "size", "00")]);
    for (name, fails) in [("a", true), ("b", false)] {
        app.instance(name, fails);
    }
    writer.instance("laptop", true);
    let good = [set("app", "size", "10")];
    assert_eq!(assert_flaw(publisher.at_once(&good), "other-values")["noRepair"]["emergency"], false);

    app.instance("c", true);
    assert_eq!(assert_flaw(writer.at_once(&good), "other-values")["noRepair"]["emergency"], true);
    assert_flaw(publisher.at_once(&[set("app", "size", "11")]), "other-values");
    publisher.at_once(&good).expect(200);
    assert_eq!(admin.get("recent")["items"][0]["override"], "emergency: 2 of 3 instances report failures");
}

#[test]
fn a_child_that_requires_stages_has_its_own_canaries() {
    let cluster = one_node();
    let admin = User::admin(&cluster);
    let [web, worker] = ["web", "worker"].map(|name| User::create(&cluster, name, "reader"));
    admin.force(&[set("base", "size", "10")]);
    for child in ["app", "dev"] {
        admin.inherit(child, &["base"]).expect(201);
    }
    let stage = json!({ "percent": 100, "bake": "100ms" });
    let for_dev = json!({ "percent": 100, "bake": "100ms", "labels": { "env": "dev" } });
    for (prefix, stage, principals) in [("base", for_dev, json!(["web"])), ("app", stage, json!(["web", "worker"]))] {
        admin.require_stages(prefix, json!({ "stages": [stage], "principals": principals }));
    }
    let serve = |user: &User<'_>, namespace: &str, labels: Value| {
        let path = format!("{namespace}?effective=true");
        let mut report = json!({ "name": namespace, "labels": labels });
        let values = user.poll(&path, report.clone()).expect(200).json();
        report["applied"] = json!({ "tag": values["tag"], "forMs": 1000 });
        if values["rollout"].is_string() {
            report["applied"]["rollout"] = values["rollout"].clone();
        }
        user.poll(&path, report).expect(200);
        values["rollout"].is_string()
    };
    let round = || {
        serve(&web, "dev", json!({ "env": "dev" }));
        serve(&worker, "app", json!({}))
    };
    // The instances of the child are enough for a start.
    serve(&worker, "app", json!({}));
    let change = admin.propose(draft(&[set("base", "size", "20")]));
    admin.step("publish", &change).expect(200);
    wait_for("a canary of the child", || round().such_that(|is_canary| *is_canary));
    wait_for("the publication", || {
        round();
        admin.show(&change).such_that(|it| it["state"] == "published")
    });
    assert_eq!(admin.get("config/base/size")["updatedBy"], change["author"]);
}
