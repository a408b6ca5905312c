//! Secrets: who sees them, where they are not, and their keys.

use std::path::Path;

use serde_json::{Value, json};

use super::{KEY_FILE, give_keys, master_key, with_keys};
use crate::groups::{join, run};
use crate::support::node::signal;
use crate::support::{Cluster, SuchThat, confman, printed, wait_for};
use crate::user::{User, draft, refused, set, text};

/// Every secret of these tests contains it.
const MARK: &str = "M4RKED";

#[track_caller]
fn assert_nowhere(path: &Path) {
    if path.is_dir() {
        return path.read_dir().expect("a folder").for_each(|entry| assert_nowhere(&entry.expect("an entry").path()));
    }
    // A running node may have removed the file.
    let bytes = std::fs::read(path).unwrap_or_default();
    assert!(!bytes.windows(MARK.len()).any(|part| part == MARK.as_bytes()), "{}", path.display());
}

/// Replaces the master keys of a running node with another number of them.
fn reload(cluster: &mut Cluster, id: u64, keys: &str) {
    give_keys(cluster, id, keys);
    signal(cluster.node(id).pid(), libc::SIGHUP);
    let has_all = |node: &Value| node["masterKeys"].as_array().is_some_and(|it| it.len() == keys.lines().count());
    wait_for("the new keys", || {
        User::admin(cluster).get("keyring").such_that(|it| has_all(&it["nodes"][id as usize - 1]))
    });
}

fn secret(namespace: &str, key: &str, value: &str) -> Value {
    json!({ "set": { "namespace": namespace, "key": key, "value": value, "secret": true } })
}

#[test]
fn only_the_right_shows_a_secret_and_no_file_has_it() {
    let mut cluster = with_keys(3);
    join(&mut cluster, 4, "add --learner");
    reload(&mut cluster, 4, &master_key('1'));
    let admin = User::admin(&cluster).on(cluster.follower());
    let key = |name: &str, secrets: &[&str]| {
        User::with(
            &cluster,
            json!({ "name": name, "grants": [{ "role": "writer", "prefix": "e/app" }], "secrets": secrets }),
        )
    };
    let (nobody, own, both) = (key("nobody", &[]), key("own", &["e/app"]), key("both", &["e"]));
    let start = text(&admin.put("e/app/-/plain", "p")["revision"]).to_owned();
    admin.put_secret("e/base/-/shared", &format!("{MARK}-shared"));
    admin.inherit("e%2Fapp", &["e/base"]).expect(200);
    let first = nobody.put_secret("e/app/-/password", &format!("{MARK}-1"));
    run(&cluster, "group split e");
    assert_eq!(nobody.put("e/app/-/password", &format!("{MARK}-2"))["secret"], true, "it remains a secret");
    let change = admin.propose(draft(&[set("e/app", "password", MARK), secret("e/app", "new", MARK)]));

    for node in [1, 4] {
        let (nobody, own, both) = (nobody.on(node), own.on(node), both.on(node));
        assert_eq!(both.pairs("e%2Fapp?effective=true"), format!("password={MARK}-2 plain=p shared={MARK}-shared"));
        assert_eq!(own.get("config/e%2Fapp?effective=true")["withheld"], json!(["shared"]));
        assert_eq!(nobody.pairs("e%2Fapp"), "plain=p");
        assert_eq!(nobody.pairs("e%2Fapp?reveal=false"), "password=? plain=p");
        let raw = own.ask("GET config/e/app/-/password?format=raw").expect(200);
        assert_eq!((&*raw.body, raw.header("cache-control")), (&*format!("{MARK}-2"), "no-store"));
        let since = [format!("diff/e%2Fapp?from={start}"), format!("watch?namespace=e/app&wait=0s&from={start}")];
        for path in
            since.iter().map(String::as_str).chain(["config/e%2Fapp?limit=9", "diff/e%2Fapp?against=e/app/none"])
        {
            let shown = own.ask(&format!("GET {path}")).expect(200);
            assert_eq!((shown.body.contains(MARK), shown.header("cache-control")), (true, "no-store"), "{path}");
            assert_eq!(nobody.get(path)["withheld"], json!(["password"]), "{path}");
            let masked = own.get(&format!("{path}&reveal=false")).to_string();
            assert!(masked.contains(r#""secret":true"#) && !masked.contains(MARK), "{masked}");
            assert!(!nobody.get(path).to_string().contains(MARK), "{path}");
        }
        for path in ["config/e/app/-/password", "config/e%2Fapp?format=env&effective=false"] {
            assert!(own.ask(&format!("GET {path}")).expect(200).body.contains(MARK), "{path}");
            refused(nobody.ask(&format!("GET {path}")), 403, "forbidden");
        }
        own.ask("GET config/e%2Fapp?format=env&reveal=false").expect(400);
        own.ask("GET config/e/app/-/shared?effective=true").expect(403);
        assert_eq!(own.get("config/e%2Fapp/password/history")["items"][1]["value"], format!("{MARK}-1"));
        assert!(!nobody.get("config/e%2Fapp/password/history").to_string().contains(MARK));
    }
    for path in [
        "audit",
        "changes",
        "search?q=password",
        &format!("search?q={MARK}"),
        &format!("changes/{}", text(&change["id"])),
    ] {
        assert!(!admin.get(path).to_string().contains(MARK), "{path}");
    }
    let rolled = nobody.send("POST config/e%2Fapp/password/rollback", json!({ "revision": first["revision"] }));
    assert!(rolled.expect(200).json().get("value").is_none());
    for wrong in [
        json!({ "value": format!("{{{MARK}"), "type": "json", "secret": true }),
        json!({ "value": [MARK], "secret": MARK }),
    ] {
        let refusal = own.send("PUT config/e/app/-/other", wrong);
        assert!(refusal.status >= 400 && !refusal.body.contains(MARK), "{}", refusal.body);
    }
    admin.verify_audit();

    let folder = tempfile::tempdir().expect("a folder");
    run(&cluster, &format!("backup {}", folder.path().join("backup").display()));
    assert_nowhere(folder.path());
    for id in 1..=4 {
        cluster.node(id).stop();
        assert_nowhere(cluster.node(id).config.parent().expect("a folder"));
    }
    let reads =
        Vec::from_iter(cluster.node(1).log_text().lines().filter(|it| it.contains("secret read")).map(str::to_owned));
    assert!(reads.iter().any(|it| it.contains("both") && it.contains("shared")), "{reads:?}");
    assert!(!reads.iter().any(|it| it.contains("nobody")), "{reads:?}");
}

#[test]
fn a_secret_never_becomes_plain() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let is_secret = |value: &str| {
        let entry = admin.get("config/app/k");
        assert_eq!((&entry["value"], &entry["secret"]), (&json!(value), &json!(true)));
    };
    let once = |name: &str, value: &str| {
        admin.send_with("PUT config/app/k", &[("Idempotency-Key", name)], json!({ "value": value }))
    };
    let plain = once("plain", "old").expect(201);
    let change = admin.propose(draft(&[secret("app", "k", "new")]));
    admin.step("publish", &change).expect(200);
    assert_eq!(once("plain", "old").body, plain.body);
    admin.step("revert", &change).expect(200);
    is_secret("old");
    let sealed = once("sealed", "third").expect(200);
    assert_eq!(once("sealed", "third").body, sealed.body);
    refused(once("sealed", "guess"), 422, "idempotency-mismatch");
    admin.send("POST config/app/k/rollback", json!({ "revision": plain.json()["revision"] })).expect(200);
    is_secret("old");
    admin.send("POST txn", json!({ "ops": [set("app", "k", "fourth")] })).expect(200);
    is_secret("fourth");
    refused(admin.send("PUT config/app/k", json!({ "value": "x", "secret": false })), 409, "secret-conflict");
    refused(admin.send("PUT config/app/k", json!({ "value": "x".repeat(600_000) })), 413, "payload-too-large");
    admin.ask("DELETE config/app/k").expect(204);
    assert_eq!(once("sealed", "third").body, sealed.body);

    admin.put("app/k", "plain");
    let change = admin.propose(draft(&[secret("app", "k", "new")]));
    admin.step("publish", &change).expect(200);
    let policy = json!({ "approvals": 1, "selfApproval": true, "schemas": { "k": { "pattern": "^[a-z]+$" } } });
    admin.send("PUT policies/app", policy).expect(201);
    let revert = admin.step("revert", &change).expect(201).json();
    assert_eq!(revert["diff"][0]["proposed"], json!({ "type": "string", "labels": {}, "secret": true }));
    admin.step("approve", &revert).expect(200);
    admin.step("publish", &revert).expect(200);
    is_secret("plain");
    let refusal = refused(admin.send("POST changes", draft(&[set("app", "k", MARK)])), 422, "schema-violation");
    assert_eq!(refusal["violations"][0]["message"], "the secret breaks the rule \"pattern\"");
}

#[test]
fn a_repeat_after_a_delete_is_not_plain_in_the_log() {
    let mut cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let once = || admin.send_with("PUT config/app/k", &[("Idempotency-Key", "once")], json!({ "value": MARK }));
    admin.put_secret("app/k", "first");
    let first = once().expect(200);
    admin.ask("DELETE config/app/k").expect(204);
    assert_eq!(once().body, first.body);
    cluster.node(1).stop();
    assert_nowhere(&cluster.node(1).data);
}

#[test]
fn the_schema_of_a_child_cannot_guess_a_secret() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let back = json!({ "revision": admin.put_secret("base/k", "right")["revision"] });
    admin.inherit("app", &["base"]).expect(201);
    let grants = json!([{ "role": "admin", "prefix": "app" }, { "role": "writer", "prefix": "base" }]);
    let guesser = User::with(&cluster, json!({ "name": "guesser", "grants": grants }));
    for (guess, status) in [("right", 200), ("wrong", 422)] {
        let policy = guesser.send("PUT policies/app", json!({ "schemas": { "k": { "const": guess } } }));
        assert!(policy.status < 300, "{guess}");
        for query in ["", "?dryRun=true"] {
            refused(guesser.send(&format!("POST config/base/k/rollback{query}"), back.clone()), 403, "forbidden");
        }
        admin.send("POST config/base/k/rollback?dryRun=true", back.clone()).expect(status);
    }
}

#[test]
fn keys_are_rotated_and_a_node_without_one_still_lists_and_deletes() {
    let mut cluster = with_keys(2);
    let old = User::admin(&cluster).put_secret("app/k", "one");
    let first_key = User::admin(&cluster).get("keyring")["masterKey"].clone();
    let both = master_key('1') + &master_key('2');
    refused(User::admin(&cluster).ask("POST keyring/rotate"), 409, "secret-conflict");
    reload(&mut cluster, 1, &both);
    refused(User::admin(&cluster).ask("POST keyring/rotate"), 409, "secret-conflict");
    reload(&mut cluster, 2, &both);
    let rotated = User::admin(&cluster).ask("POST keyring/rotate").expect(200).json();
    assert!(rotated["masterKey"] != first_key && rotated["dataKeys"] == 2, "{rotated}");
    reload(&mut cluster, 1, &master_key('2'));
    User::admin(&cluster).put_secret("app/k", "two");
    User::admin(&cluster).put_secret("app/gone", "x");
    assert_eq!(User::admin(&cluster).get(&format!("config/app/k?at={}", text(&old["revision"])))["value"], "one");

    cluster.node(2).stop();
    std::fs::remove_file(cluster.node(2).config.with_file_name("master.key")).expect("a file");
    cluster.node(2).run();
    cluster.wait_ready();
    cluster.node(2).wait_log("lacks the master key");
    let locked = User::admin(&cluster).on(2);
    assert_eq!(locked.get("config/app")["withheld"], json!(["gone", "k"]));
    assert_eq!(cluster.get(2, "app", "k").map(|it| it.status).ok(), Some(403), "a reader learns nothing else");
    let unavailable = cluster.http.get(&format!("{}/api/v1/config/app/k", cluster.url(2)), Some(&locked.key));
    refused(unavailable.expect("a response"), 503, "secret-unavailable");
    locked.ask("DELETE config/app/gone").expect(204);

    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("backup").display().to_string();
    run(&cluster, &format!("backup {file}"));
    let mut new = Cluster::prepare(1, KEY_FILE);
    let data = new.node(1).data.display().to_string();
    for words in [&["inspect", &file][..], &["restore", &file, "--data", &data]] {
        assert!(printed(&confman(words), 0).contains(text(&rotated["masterKey"])), "{words:?}");
    }
    let keys = new.node(1).config.with_file_name("master.key").display().to_string();
    for (digit, code, said) in [('1', 1, "the master key does not fit"), ('2', 0, "the master key fits")] {
        give_keys(&mut new, 1, &master_key(digit));
        for path in [&file, &data] {
            assert!(printed(&confman(&["inspect", path, "--master-key", &keys]), code).contains(said), "{path}");
        }
    }
    assert_eq!(User::admin(&new.run_all()).pairs("app"), "k=two");
}

#[test]
fn without_a_master_key_no_secret_is_taken() {
    let cluster = Cluster::start(1, "");
    let admin = User::admin(&cluster);
    let refusal =
        refused(admin.send("PUT config/app/k", json!({ "value": "v", "secret": true })), 409, "secret-conflict");
    assert!(text(&refusal["detail"]).contains("secrets.keyFile"));
    assert_eq!(admin.pairs("app"), "");
}
