//! `confman revert`, its plan in the REST API, and what erased values leave possible.

use serde_json::{Value, json};

use super::with_keys;
use crate::user::{User, draft, refused, set, text};

fn revision(written: Value) -> String {
    text(&written["revision"]).to_owned()
}

impl User<'_> {
    fn write_all(&self, ops: &[Value]) -> String {
        revision(self.send("POST txn", json!({ "ops": ops })).expect(200).json())
    }

    fn plan_revert(&self, revision: &str) -> Value {
        self.send("POST plans", json!({ "revert": { "revision": revision } })).expect(200).json()
    }
}

#[test]
fn a_revert_takes_back_exactly_one_revision_in_any_group() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let writer = User::create(&cluster, "writer", "writer");
    admin.says("set a n 1 --type number --label team:x", 0, "");
    admin.put("b/gone", "1");
    let delete = json!({ "delete": { "namespace": "b", "key": "gone" } });
    let retyped =
        json!({ "set": { "namespace": "a", "key": "n", "value": "two", "type": "string", "labels": { "new": "y" } } });
    let bad = admin.write_all(&[retyped, set("a", "new", "1"), delete]);
    admin.says("group split a --yes", 0, "");
    admin.put("a/later", "1");
    let newer = revision(admin.put("a/n", "three"));

    writer.says(&format!("revert {bad}"), 3, &format!("a/n: it has changed since, last in revision {newer}"));
    let plan = writer.plan_revert(&bad);
    assert_eq!((&plan["problems"][0]["kind"], &plan["transactions"]), (&json!("changed"), &json!([])));
    writer.says(&format!("revert {newer} {bad} --dry-run"), 0, "dry run: 3 changes");
    let outdated = writer.plan_revert(&newer);
    writer.says(&format!("revert {newer}"), 0, "1 change");
    writer.send("POST txn", outdated["transactions"][0].clone()).expect(412);
    writer.says(&format!("revert {bad}"), 0, "3 changes");
    assert_eq!([admin.pairs("a"), admin.pairs("b")], ["later=1 n=1", "gone=1"]);
    let entry = admin.get("config/a/n");
    assert_eq!((&entry["type"], &entry["labels"]), (&json!("number"), &json!({ "team": "x" })));
    writer.says(&format!("revert {bad}"), 0, "already reverted");
    // The revert has needed a transaction in each group.
    writer.says(&format!("revert {} --allow-warning partial-series", revision(entry)), 0, "2 changes");
    assert_eq!(admin.pairs("a"), "later=1 n=two new=1");

    writer.says("revert 77:99999", 1, "no revision 77:99999");
    writer.says("revert 1h", 2, "rollback");
    refused(writer.send("POST plans", json!({ "revert": { "revision": "9999999999999:1" } })), 404, "not-found");
}

#[test]
fn a_revert_names_all_that_it_leaves() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let team = User::with(&cluster, json!({ "name": "team", "grants": [{ "role": "writer", "prefix": "a" }] }));
    let both = admin.write_all(&[set("a", "k", "1"), set("unseen", "k", "1")]);
    assert!(!team.says(&format!("revert {both}"), 3, "may not read").contains("unseen"));
    team.says(&format!("revert {both} --namespace a"), 0, "reverted a part of");
    assert_eq!([admin.pairs("a"), admin.pairs("unseen")], ["", "k=1"]);
    team.says(&format!("revert {}", revision(admin.put("unseen/k", "2"))), 1, "no revision");

    admin.put_secret("a/pw", "first");
    let mixed = admin.write_all(&[set("a", "k", "2"), set("a", "pw", "second")]);
    assert!(!team.says(&format!("revert {mixed} --secrets --dry-run"), 0, "dry run: 2 changes").contains("first"));
    team.says(&format!("revert {mixed} --allow-warning unpaired-secret"), 0, "skipped a/pw: it is a secret");
    assert_eq!(admin.pairs("a"), "pw=second");
    assert!(!admin.says(&format!("revert {mixed} --secrets"), 0, "1 change").contains("first"));
    assert_eq!(admin.pairs("a"), "pw=first");

    admin.put("a/token", "plain");
    let sealed = revision(admin.put_secret("a/token", "sealed"));
    admin.says(&format!("revert {sealed}"), 3, "add --secrets");
    admin.says(&format!("revert {sealed} --secrets"), 0, "1 change");
    assert_eq!(admin.get("config/a/token")["secret"], true);

    let policy = revision(admin.send("PUT policies/c", json!({ "approvals": 1 })).expect(201).json());
    admin.says(&format!("revert {policy}"), 3, "confman policy delete c");
    admin.says(&format!("revert {policy} --namespace c"), 3, "wrote no entries in c:");
    admin.inherit("child", &["a"]).expect(201);
    let moved = revision(admin.inherit("child", &["unseen"]).expect(200).json());
    assert_eq!(admin.plan_revert(&moved)["problems"][0]["kind"], "settings");
    admin.says(&format!("revert {moved}"), 0, "+ (parents) a");
    let deleted = admin.ask("DELETE namespaces/child").expect(204).header("x-confman-version").to_owned();
    admin.says(&format!("revert {deleted}"), 0, "1 change");
    assert_eq!(admin.get("namespaces/child")["parents"], json!(["a"]));
}

#[test]
fn a_revert_needs_approvals_and_no_stages() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let writer = User::create(&cluster, "writer", "writer");
    admin.write_all(&[set("staged", "k", "1"), set("reviewed", "k", "1")]);
    let direct = revision(admin.put("staged/k", "2"));
    let unreviewed = revision(admin.put("reviewed/k", "2"));
    let change = admin.propose(draft(&[set("staged", "new", "1")]));
    let published = revision(admin.step("publish", &change).expect(200).json());
    let rollout = json!({ "stages": [{ "percent": 5, "bake": "1h" }], "principals": ["shop"] });
    admin.send("PUT policies/staged", json!({ "rollout": rollout, "rolloutRequired": true })).expect(201);
    admin.send("PUT policies/reviewed", json!({ "approvals": 1 })).expect(201);

    assert_eq!(writer.plan_revert(&published)["change"], change["id"]);
    writer.says(&format!("revert {published}"), 0, "reverted");
    assert_eq!(admin.show(&change)["state"], "reverted");
    writer.says(&format!("revert {direct}"), 0, "reverted");
    assert_eq!(admin.pairs("staged"), "k=1");
    writer.says(&format!("revert {}", revision(admin.get("config/staged/k"))), 3, "requires stages");

    writer.says(&format!("revert {unreviewed}"), 0, "created change");
    assert_eq!(admin.pairs("reviewed"), "k=2");
    admin.says(&format!("revert {unreviewed} --override outage"), 0, "reverted");
    assert_eq!(admin.pairs("reviewed"), "k=1");
}

#[test]
fn an_erased_value_blocks_only_what_needs_it() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let good = admin.write_all(&[set("a", "k", "1"), set("a", "leak", "mistake")]);
    let bad = admin.write_all(&[set("a", "k", "2"), set("a", "leak", "harmless")]);
    admin.says("erase a leak --yes", 0, "");
    admin.says(&format!("diff a --from {good}"), 0, "changed\tk\t1\t2");
    admin.says(&format!("diff a --from {good} --output json"), 0, "harmless");
    admin.says(&format!("get a leak --at {good}"), 6, "erased");
    admin.says(&format!("revert {bad} --secrets"), 3, "erased");
    admin.says(
        &format!("revert {bad} --allow-warning unpaired-secret"),
        0,
        "skipped a/leak: its earlier value was erased",
    );
    admin.put("a/k", "3");
    admin.says(&format!("rollback a --to {good}"), 6, "--keep-secrets");
    admin.says(&format!("rollback a --to {good} --keep-secrets"), 0, "1 change");
    assert_eq!(admin.pairs("a"), "k=1 leak=harmless");
}

#[test]
fn a_rollback_to_before_the_namespace_stops() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let earlier = revision(admin.put("other/k", "1"));
    admin.put("a/k", "1");
    for to in ["2001-01-01T00:00:00Z", &earlier] {
        admin.says(&format!("rollback a --to {to}"), 3, "warning: a had no entries at");
    }
}

#[test]
fn a_new_entry_and_a_secret_are_repaired_without_stages() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let writer = User::create(&cluster, "writer", "writer");
    admin.put_secret("s/pw", "first");
    let rotated = revision(admin.put_secret("s/pw", "second"));
    let rollout = json!({ "stages": [{ "percent": 5, "bake": "1h" }], "principals": ["shop"] });
    admin.send("PUT policies/s", json!({ "rollout": rollout, "rolloutRequired": true })).expect(201);
    admin.says("set s pool 0 --override hurry", 0, "");
    let created = revision(admin.get("config/s/pool"));
    writer.says(&format!("revert {created}"), 0, "reverted");
    writer.says("recent", 0, &format!("reverts {created}"));

    admin.says(&format!("revert {rotated} --secrets"), 0, "reverted");
    assert_eq!(admin.pairs("s"), "pw=first");
    let again = format!("revert {} --secrets", revision(admin.get("config/s/pw")));
    assert!(writer.says(&again, 3, "it is not a repair").contains("--no-rollout"));
}

#[test]
fn a_revert_explains_an_inherited_revision() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let team = User::with(&cluster, json!({ "name": "team", "grants": [{ "role": "writer", "prefix": "prod" }] }));
    admin.put("base/pool", "10");
    admin.inherit("prod", &["base"]).expect(201);
    let bad = revision(admin.put("base/pool", "0"));
    assert!(!team.says(&format!("revert {bad}"), 3, "requires writer on base").contains("today"));
}

#[test]
fn a_parent_named_none_returns_and_is_never_guessed() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("none/tracing", "off");
    admin.put("full/tracing", "on");
    let inherit = |parents: &[&str]| revision(admin.inherit("shop", parents).json());
    let parents = || admin.get("namespaces/shop")["parents"].clone();
    inherit(&["none"]);
    admin.says(&format!("revert {}", inherit(&["full"])), 0, "reverted");
    assert_eq!(parents(), json!(["none"]));
    admin.says(&format!("revert {}", inherit(&[])), 0, "reverted");
    assert_eq!(parents(), json!(["none"]));

    let last = inherit(&["full"]);
    admin.says("namespaces set shop --description other", 0, "");
    admin.says(&format!("revert {last}"), 3, "no parents, or the parent `none`");
}
