//! Changes, policies and hooks, on real nodes.

mod hooks;
mod makers;
mod reviewers;
mod weak_sources;

use serde_json::json;

use crate::groups::{run, run_with};
use crate::support::{Cluster, binary};
use crate::user::{User, draft, refused, set, text};

#[test]
fn only_what_was_approved_is_published() {
    let cluster = Cluster::start(1, "");
    let admin = User::admin(&cluster);
    let (alice, bob) = (User::create(&cluster, "alice", "publisher"), User::create(&cluster, "bob", "publisher"));
    cluster.set("pay", "fee", "1");
    admin.send("PUT policies/pay", json!({ "approvals": 1 })).expect(201);
    refused(alice.send("PUT config/pay/fee", json!({ "value": "2" })), 403, "change-required");
    alice.send("PUT config/pay/fee?override=hurry", json!({ "value": "2" })).expect(403);

    let create = || alice.send_with("POST changes", &[("Idempotency-Key", "new")], draft(&[set("pay", "fee", "2")]));
    let first = create().expect(201).json();
    assert_eq!(create().expect(201).json()["id"], first["id"]);
    assert_eq!(first["approvalsNeeded"], 1);
    alice.step("approve", &first).expect(403);
    refused(alice.step("publish", &first), 409, "approval-missing");
    bob.step("approve", &first).expect(200);

    // An edit voids the approval.
    let path = format!("changes/{}", text(&first["id"]));
    let edit = || alice.send(&format!("PUT {path}"), draft(&[set("pay", "fee", "3")])).expect(200).json();
    let edited = edit();
    assert_eq!(edited["approvals"], json!([]));
    bob.step("approve", &first).expect(412);
    refused(alice.step("publish", &edited), 409, "approval-missing");
    bob.step("approve", &edited).expect(200);

    // An override makes the change stale.
    admin.send("PUT config/pay/fee?override=incident", json!({ "value": "9" })).expect(200);
    assert_eq!(admin.get("audit/pay")["items"][0]["override"], "incident");
    refused(alice.step("publish", &edited), 409, "change-stale");
    let stale = bob.show(&edited);
    assert_eq!(stale["stale"], true);
    assert_eq!(["base", "live", "proposed"].map(|side| text(&stale["diff"][0][side]["value"])), ["1", "9", "3"]);

    let rebased = edit();
    bob.step("approve", &rebased).expect(200);
    let (request, digest) = (format!("POST {path}/publish"), json!({ "digest": rebased["digest"] }));
    let publish = || alice.send_with(&request, &[("Idempotency-Key", "go")], digest.clone()).expect(200).json();
    let published = publish();
    assert_eq!(publish()["publishedRevision"], published["publishedRevision"]);
    refused(alice.step("publish", &rebased), 409, "change-conflict");
    assert_eq!(alice.get("config/pay/fee")["value"], "3");
    let events = cluster.pages(1, "/audit");
    let written = events.iter().find(|event| event["action"] == "config.set").expect("an event");
    assert_eq!(written["change"], first["id"]);

    // A revert needs an approval too.
    let revert = alice.step("revert", &published).expect(201).json();
    assert_eq!(revert["reverts"], first["id"]);
    assert_eq!(alice.get("config/pay/fee")["value"], "3");
    bob.step("approve", &revert).expect(200);
    alice.step("publish", &revert).expect(200);
    assert_eq!(alice.get("config/pay/fee")["value"], "9");
    assert_eq!(alice.show(&first)["state"], "reverted");
    admin.verify_audit();
}

#[test]
fn a_schema_holds_on_every_way_in() {
    let cluster = Cluster::start(1, "");
    let admin = User::admin(&cluster);
    let old = cluster.set("app", "db.port", "none").json();
    let early = admin.propose(draft(&[set("app", "web.port", "none")]));
    let policy = json!({ "schemas": { "*.port": { "type": "integer" } } });
    let problem = refused(admin.send("PUT policies/app", policy.clone()), 422, "schema-violation");
    assert_eq!(problem["violations"][0]["key"], "db.port");
    admin.send("PUT policies/app?force=true", policy).expect(201);
    assert_eq!(admin.get("policies/app/check")["violations"][0]["key"], "db.port");
    let number = |value: &str| json!({ "value": value, "type": "number" });
    let good = admin.send("PUT config/app/db.port", number("5432")).expect(200).json();
    assert_eq!(admin.get("policies/app/check")["violations"], json!([]));

    let ops = [set("app", "other", "1"), set("app", "db.port", "0.5")];
    for (request, body) in [
        ("PUT config/app/db.port", json!({ "value": "8080", "type": "string" })),
        ("PUT config/app/db.port?dryRun=true", number("0.5")),
        ("PUT config/app/db.port?override=incident", number("0.5")),
        ("PUT config/app%2Feu/db.port", json!({ "value": "a: 1", "type": "yaml" })),
        ("POST txn", json!({ "ops": ops })),
        ("POST config/app/db.port/rollback", json!({ "revision": old["revision"] })),
        ("POST changes", draft(&ops)),
    ] {
        let problem = refused(admin.send(request, body), 422, "schema-violation");
        assert_eq!(problem["violations"][0]["key"], "db.port", "{request}");
    }
    refused(admin.step("publish", &early), 422, "schema-violation");
    let looking_ahead = json!({ "schemas": { "*": { "pattern": "(?=a)" } } });
    refused(admin.send("PUT policies/other", looking_ahead), 400, "invalid-request");

    admin.send("PUT config/app/web.port?dryRun=true", number("80")).expect(201);
    admin.ask("DELETE config/app/db.port?dryRun=true").expect(204);
    admin.send("POST txn?dryRun=true", json!({ "ops": [set("app", "other", "1")] })).expect(200);
    assert!(admin.send("PUT quotas/app", json!({ "maxEntries": 1 })).status < 300);
    refused(admin.send("PUT config/app/web.port?dryRun=true", number("80")), 409, "quota-exceeded");
    assert_eq!(admin.get("config/app")["items"], json!([good]), "nothing else was written");

    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("app.env");
    std::fs::write(&file, "db.port=none\n").expect("a file");
    let output = run_with(&binary(), &cluster, &format!("import {} --namespace app --dry-run", file.display()));
    assert!(
        output.status.code() == Some(3) && String::from_utf8_lossy(&output.stderr).contains("db.port"),
        "{output:?}"
    );

    admin.ask("DELETE policies/app").expect(204);
    admin.send("PUT config/app/db.port", json!({ "value": "none", "type": "string" })).expect(200);
    admin.verify_audit();
}

#[test]
fn a_split_takes_policies_and_open_changes_whole() {
    let cluster = Cluster::start(3, "");
    let admin = User::admin(&cluster);
    cluster.set("pay/eu", "fee", "1");
    admin.send("PUT policies/pay", json!({ "approvals": 1, "selfApproval": true })).expect(201);
    let inside = admin.propose(draft(&[set("pay/eu", "fee", "2")]));
    let across = admin.propose(draft(&[set("pay", "fee", "2"), set("shop", "fee", "2")]));
    let is_refused = |prefix: &str, named: &str| {
        let output = run_with(&binary(), &cluster, &format!("group split {prefix}"));
        assert!(!output.status.success() && String::from_utf8_lossy(&output.stderr).contains(named), "{output:?}");
    };
    is_refused("pay", text(&across["id"]));
    admin.step("reject", &across).expect(200);
    is_refused("pay/eu", "policy");

    run(&cluster, "group split pay");
    assert_eq!(admin.get("policies")["items"][0]["prefix"], "pay");
    refused(admin.send("PUT config/pay%2Feu/fee", json!({ "value": "3" })), 403, "change-required");
    refused(admin.step("publish", &inside), 409, "approval-missing");
    admin.step("approve", &inside).expect(200);
    admin.step("publish", &inside).expect(200);
    assert_eq!(admin.get("config/pay%2Feu/fee")["value"], "2");
    admin.verify_audit();
}
