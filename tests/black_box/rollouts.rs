//! Instances and rollouts. `docs.rs` runs the guide, and the simulator has the faults.

mod cases;
mod commands;
mod defaults;
mod fleet;
mod objections;
mod programs;
mod repairs;
mod required;

use serde_json::{Value, json};

use crate::environments::{KEY_FILE, give_keys, master_key};
use crate::groups::run;
use crate::support::http::Answer;
use crate::support::{Cluster, SuchThat, wait_for};
use crate::user::{User, draft, refused, set, text};

pub const SHORT_WAITS: &str = "[rollouts]\nleaderWait = \"100ms\"\nnodeWait = \"100ms\"\n";

fn one_node() -> Cluster {
    let mut cluster = Cluster::prepare(1, &format!("{KEY_FILE}{SHORT_WAITS}"));
    give_keys(&mut cluster, 1, &master_key('1'));
    cluster.run_all()
}

impl User<'_> {
    /// A poll that does not wait, of the instance `one` unless the report has a name.
    pub fn poll(&self, path: &str, mut report: Value) -> Answer {
        for (member, value) in [("name", json!("one")), ("process", json!("1")), ("sequence", json!(1))] {
            report.as_object_mut().unwrap().entry(member).or_insert(value);
        }
        self.send(&format!("POST instances/{path}"), report)
    }

    /// Reads the entries of the instance `one`, and reports that it runs them.
    pub fn apply(&self, path: &str) -> Value {
        let values = self.poll(path, json!({})).expect(200).json();
        self.poll(path, json!({ "applied": { "tag": values["tag"], "forMs": 0 } })).expect(200);
        values
    }

    pub fn overlay(&self, path: &str) -> Value {
        wait_for("an overlay", || self.apply(path).such_that(|values| values["rollout"].is_string()))
    }

    /// Starts a rollout to all instances, which waits for a person.
    pub fn roll_out(&self, ops: &[Value]) -> Value {
        let change =
            self.propose(json!({ "reason": "a test", "ops": ops, "rollout": { "stages": [{ "percent": 100 }] } }));
        self.step("publish", &change).expect(200).json()
    }

    /// The notice of a change, once it is aborted.
    fn aborted(&self, change: &Value) -> String {
        text(&wait_for("the abort", || self.show(change).such_that(|it| it["state"] == "draft"))["notice"]).to_owned()
    }
}

fn pairs(items: &Value) -> String {
    let pair = |item: &Value| format!("{}={}", text(&item["key"]), text(&item["value"]));
    Vec::from_iter(items.as_array().unwrap().iter().map(pair)).join(" ")
}

#[test]
fn an_overlay_follows_parents_references_secrets_and_a_split() {
    let cluster = one_node();
    let (admin, path) = (User::admin(&cluster), "prod?effective=true&resolve=true");
    for (entry, value) in [("base/host", "a"), ("base/own", "1"), ("prod/own", "2"), ("prod/url", "db://${host}")] {
        admin.put(entry, value);
    }
    admin.inherit("prod", &["base"]).expect(200);
    admin.apply(path);
    let secret = json!({ "set": { "namespace": "base", "key": "password", "value": "hunter2", "secret": true } });
    let change = admin.roll_out(&[set("base", "host", "b"), set("base", "own", "3"), secret]);
    let overlay = admin.overlay(path);
    assert_eq!(pairs(&overlay["items"]), "host=b own=2 password=hunter2 url=db://b");
    assert_eq!((pairs(&overlay["published"]), &overlay["added"]), ("host=a url=db://a".into(), &json!(["password"])));
    assert_eq!(overlay["items"][2]["secret"], true);

    // The name of a canary is worth nothing without its principal.
    for others in [admin.get(&format!("config/{path}")), User::create(&cluster, "laptop", "reader").apply(path)] {
        assert_eq!(pairs(&others["items"]), "host=a own=2 url=db://a");
    }
    run(&cluster, "group split base prod");
    assert_eq!(admin.apply(path)["items"], overlay["items"]);
    admin.says(&format!("change advance {}", text(&change["id"])), 0, "published");
    assert_eq!(pairs(&admin.get(&format!("config/{path}"))["items"]), pairs(&overlay["items"]));
    admin.verify_audit();
}

#[test]
fn a_policy_names_stages_and_principals_and_blocks_no_repair() {
    let cluster = one_node();
    let admin = User::admin(&cluster);
    let [shop, laptop, writer] = [("shop", "reader"), ("laptop", "reader"), ("ci", "writer")]
        .map(|(name, role)| User::create(&cluster, name, role));
    admin.put("prod/pool", "1");
    run(&cluster, "policy set prod --rollout 100% --rollout-principal shop");
    let change = writer.propose(draft(&[set("prod", "pool", "2")]));
    let id = text(&change["id"]);
    let publish = format!("change publish {id}");
    laptop.apply("prod");
    writer.says(&publish, 3, "--no-rollout");
    writer.says(&format!("{publish} --no-rollout"), 3, "publisher");

    shop.poll("prod", json!({ "rejected": { "tag": shop.apply("prod")["tag"], "key": "pool", "error": "too small" } }));
    admin.says("instances prod --wait", 1, "1 current, 1 rejected: pool");
    writer.says(&publish, 0, "1 name, 1 process, 1 principal (shop)");
    wait_for("a canary", || admin.show(&change).such_that(|it| it["progress"]["canaries"] == 1));
    let overlay = shop.overlay("prod");
    assert_eq!(pairs(&laptop.apply("prod")["items"]), "pool=1");
    writer.says(&format!("change advance {id}"), 3, "publisher");
    shop.says(&format!("change abort {id} --reason no"), 3, "writer");
    let stranger = User::with(&cluster, json!({ "name": "other", "grants": [{ "role": "admin", "prefix": "other" }] }));
    for (request, body) in [
        (format!("GET changes/{id}/instances"), Value::Null),
        (format!("POST changes/{id}/abort"), json!({ "reason": "no" })),
        (format!("POST changes/{id}/advance"), json!({ "rollout": overlay["rollout"], "stage": 1 })),
    ] {
        refused(stranger.send(&request, body), 404, "not-found");
    }

    let rejected =
        json!({ "tag": overlay["tag"], "rollout": overlay["rollout"], "key": "pool", "error": "a\u{1b}[2J\nb" });
    shop.poll("prod", json!({ "rejected": rejected })).expect(200);
    assert!(admin.aborted(&change).contains("the canary one rejected pool"));
    assert!(!admin.says(&format!("change show {id}"), 0, "[2J").contains('\u{1b}'));
    admin.says(&format!("{publish} --no-rollout"), 0, "published");
    assert!(!admin.says("audit", 0, "change.no-rollout").contains("[2J"));
    run(&cluster, "policy update prod --approvals 1");
    let revert = writer.step("revert", &change).with_status(&[200, 201]).unwrap().json();
    writer.says(&format!("change edit {} --keep", text(&revert["id"])), 0, "edited");
    let revert = admin.step("approve", &admin.show(&revert)).expect(200).json();
    assert_eq!(writer.step("publish", &revert).expect(200).json()["state"], "published");
}

#[test]
fn reports_are_checked_and_cost_no_log_entry() {
    let cluster = one_node();
    let (admin, reader) = (User::admin(&cluster), User::create(&cluster, "shop", "reader"));
    admin.put_secret("prod/password", "hunter2");
    let values = reader.apply("prod");
    assert_eq!([&values["items"], &values["withheld"]], [&json!([]), &json!(["password"])]);
    reader.poll("prod?wait=1ms", json!({ "seen": values["tag"] })).expect(204);
    assert!(refused(reader.poll("none?required=true", json!({})), 404, "not-found")["tag"].is_string());
    let labels = Value::from_iter((0..17).map(|number| (number.to_string(), "a")));
    for report in [json!({ "name": "" }), json!({ "name": "x".repeat(254) }), json!({ "labels": labels })] {
        reader.poll("prod", report).expect(400);
    }
    reader.poll("prod", json!({ "sequence": 2, "leaving": true })).expect(204);
    // This report has been overtaken.
    assert_eq!(reader.apply("prod")["revision"], values["revision"]);
    admin.says("instances prod", 0, "\n1 left\n");
}

#[test]
fn a_process_whose_entries_grow_too_large_for_a_poll_is_forgotten() {
    let cluster = one_node();
    let admin = User::admin(&cluster);
    admin.put("prod/small", "1");
    admin.apply("prod");
    assert_eq!(admin.get("instances/prod")["items"][0]["name"], "one");
    for number in 0..9 {
        admin.put(&format!("prod/large{number}"), &"x".repeat(1_000_000));
    }
    refused(admin.poll("prod", json!({ "sequence": 2 })), 413, "payload-too-large");
    assert_eq!(admin.get("instances/prod")["items"], json!([]));
}

#[test]
fn a_delta_has_only_what_has_changed_for_its_own_reader() {
    let cluster = one_node();
    let admin = User::admin(&cluster);
    for entry in ["prod/a", "prod/b", "prod/c", "other/a"] {
        admin.put(entry, "1");
    }
    let seen = json!({ "seen": admin.apply("prod?delta=true")["tag"] });
    admin.put("prod/b", "2");
    run(&cluster, "delete prod c");
    let get = |path| admin.poll(path, seen.clone()).json();
    let all = ["prod?delta=true", "prod", "other?delta=true"]
        .map(get)
        .map(|it| format!("{} {}", pairs(&it["items"]), it["removed"]));
    assert_eq!(all, [r#"b=2 ["c"]"#, "a=1 b=2 null", "a=1 null"]);
}
