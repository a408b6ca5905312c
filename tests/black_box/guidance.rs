//! The commands take times as people type them, explain empty results and errors, and say whose key is at work.

use std::process::Output;

use serde_json::{Value, json};

use super::groups::{command, run};
use super::user::{User, set, text};
use crate::support::{Cluster, binary, printed};

/// With its rules, so that no file of time zones is needed.
const BERLIN: &str = "CET-1CEST,M3.5.0,M10.5.0/3";

/// Runs a command in Berlin. `last` are further arguments, which can contain spaces.
fn typed(user: &User, words: &str, last: &[&str]) -> Output {
    let mut command = command(&binary(), user.cluster, words);
    command.args(last).env("TZ", BERLIN).env("CONFMAN_KEY", &user.key).output().expect("the program starts")
}

fn json_of(output: &Output) -> Value {
    printed(output, 0);
    serde_json::from_slice(&output.stdout).expect("JSON")
}

#[test]
fn a_refusal_and_the_help_link_to_the_manual() {
    let cluster = Cluster::start(1, "");
    let writer = User::with(&cluster, json!({ "name": "w", "grants": [{ "role": "writer", "prefix": "shop" }] }));
    let said = printed(&typed(&writer, "set other k v", &[]), 3);
    assert!(said.ends_with(&format!("\n  Manual: {}/docs/errors#forbidden\n", cluster.url(1))), "{said}");
    assert!(!printed(&typed(&writer, "get shop k", &[]), 1).contains("Manual"));
    let help = typed(&writer, "change publish --help", &[]).stdout;
    assert!(String::from_utf8_lossy(&help).contains("Manual: /docs/reviews,"));
    let help = typed(&writer, "change abort --help", &[]).stdout;
    assert!(String::from_utf8_lossy(&help).contains("Manual: /docs/rollouts#steps,"));
}

#[test]
fn an_empty_result_names_the_readable_namespaces_below() {
    let cluster = Cluster::start(1, "");
    let admin = User::admin(&cluster);
    cluster.set("shop/prod", "k", "v");
    cluster.set("shopping", "k", "v");
    for (words, code, stdout) in [
        ("audit shop", 0, ""),
        ("audit shop -o json", 0, "[]\n"),
        ("list shop", 0, ""),
        ("history shop k", 1, ""),
        ("get shop k", 1, ""),
        ("delete shop k", 1, ""),
        ("diff shop --from 1h", 0, ""),
        ("export shop", 1, ""),
        ("export shop --format yaml", 1, ""),
        ("instances shop", 1, ""),
        ("rollback shop --to now", 1, ""),
        ("promote shop other", 1, ""),
        ("namespaces get shop", 1, ""),
        ("render --namespace shop --format json --out -", 1, ""),
    ] {
        let output = typed(&admin, words, &[]);
        let said = printed(&output, code);
        assert!(said.contains("below shop: shop/prod\n") && said.contains("`confman recent shop`"), "{words}: {said}");
        assert_eq!(output.stdout, stdout.as_bytes(), "{words}");
    }
    assert_eq!(printed(&typed(&admin, "audit sho", &[]), 0), "");
    let writer = User::with(&cluster, json!({ "name": "w", "grants": [{ "role": "writer", "prefix": "shopping" }] }));
    for words in ["audit", "audit shop"] {
        let said = printed(&typed(&writer, words, &[]), 3);
        assert!(said.contains("`confman recent`") && !said.contains("shop/prod"), "{said}");
    }
}

#[test]
fn audit_has_the_filters_of_the_api() {
    let cluster = Cluster::start(1, "");
    let alice = User::create(&cluster, "alice", "writer");
    cluster.set("shop", "db.url", "v");
    printed(&typed(&alice, "set shop pool 1", &[]), 0);
    run(&cluster, "policy set shop --approvals 1");
    run(&cluster, "set shop urgent 1 --override outage");
    for (filter, keys) in [
        ("--actor ALI", &["pool"][..]),
        ("--entry db.", &["db.url"]),
        ("--override", &["urgent"]),
        ("--since 1h --until tomorrow", &["urgent", "pool", "db.url"]),
        ("--since 2999-01-01T00:00:00Z", &[]),
        ("--until 1h", &[]),
    ] {
        let rows = run(&cluster, &format!("audit shop --action config {filter}"));
        assert_eq!(Vec::from_iter(rows.lines().filter_map(|row| row.split('\t').nth(3))), keys, "{filter}");
    }
    User::admin(&cluster).says("audit shop --action bogus", 0, "no event matches the filters");
}

#[test]
fn times_are_local_and_a_bare_time_is_a_revision() {
    let cluster = Cluster::start(1, "");
    let admin = User::admin(&cluster);
    cluster.set("shop", "k", "v");
    let key = json_of(&typed(&admin, "key create a --grant reader -o json", &["--expires", "2099-01-02 19:16"]));
    assert_eq!(key["apiKey"]["expiresAt"], "2099-01-02T18:16:00.000Z");
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    std::fs::write(&file, json!({ "ops": [set("shop", "k", "w")] }).to_string()).expect("a file");
    let words = format!("change new --reason r --file {} -o json", file.path().display());
    let change = json_of(&typed(&admin, &words, &["--publish-at", "2099-07-02 19:16"]));
    assert_eq!(change["publishAt"], "2099-07-02T17:16:00.000Z");
    for time in ["1h", "1h ago", "yesterday 19:16", "2020-01-02 19:16"] {
        assert!(printed(&typed(&admin, "diff shop", &["--from", time]), 0).contains("added\tk"), "{time}");
    }
    assert!(printed(&typed(&admin, "get shop k", &["--at", "2025-10-26 02:30"]), 2).contains("occurs twice"));
    assert!(printed(&typed(&admin, "get shop k", &["--at", "tomorrow 6:00"]), 2).contains("in the future"));
    // The log now has the index 10 in another term, and lacks the index 59.
    for _ in 0..10 {
        cluster.set("shop", "k", "v");
    }
    let options = ["get shop k --at", "diff shop --from", "export shop --at", "rollback shop --to", "audit --since"];
    for words in options.into_iter().chain(["rollback shop k", "watch shop --from", "revert"]) {
        for time in ["19:10", "19:59", "19:05"] {
            let output = typed(&admin, &format!("{words} {time}"), &[]);
            let said = String::from_utf8_lossy(&output.stderr);
            assert!(!output.status.success() && said.contains(&format!("'today {time}'")), "{words}: {said}");
            assert!(["restore", "URL", "GET"].iter().all(|word| !said.contains(word)), "{words}: {said}");
        }
    }
}

#[test]
fn whoami_prints_principal_grants_and_cluster() {
    let cluster = Cluster::start(1, "");
    let grants = json!([{ "role": "reader", "prefix": "shop" }]);
    let user = User::with(&cluster, json!({ "name": "ci", "principal": "ann", "grants": grants, "secrets": ["shop"] }));
    let name = &user.get("cluster")["cluster"];
    let expected = format!("principal: ann\nkey: ci\ngrants: reader:shop secrets:shop\ncluster: {}\n", text(name));
    assert_eq!(printed(&typed(&user, "whoami", &[]), 0), format!("{expected}addresses: {}\n", cluster.url(1)));
    let shown = json_of(&typed(&user, "whoami -o json", &[]));
    assert_eq!([&shown["principal"], &shown["grants"], &shown["cluster"]], [&json!("ann"), &grants, name]);
}

#[test]
fn revoking_a_key_names_what_stays_in_all_groups() {
    let receiver = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = receiver.local_addr().expect("an address");
    let cluster = Cluster::start(1, &format!("[hooks]\nallow = [\"{address}\"]\n"));
    let admin = User::admin(&cluster);
    let leaver = User::create(&cluster, "leaver", "admin");
    run(&cluster, "group split far");
    run(&cluster, "policy set reviewed --approvals 1");
    leaver.send("POST keys", json!({ "name": "child", "grants": [{ "role": "reader" }] })).expect(201);
    leaver.send("PUT hooks/chat", json!({ "url": format!("http://{address}"), "namespace": "quiet" })).expect(201);
    let later =
        |namespace| json!({ "reason": "r", "ops": [set(namespace, "k", "v")], "publishAt": "2099-01-01T00:00:00Z" });
    let publish = |user: &User, change: Value| user.step("publish", &change).expect(200).json()["id"].take();
    let written = publish(&admin, leaver.propose(later("far/a")));
    let published = publish(&leaver, admin.propose(later("far/b")));
    publish(&admin, admin.propose(later("far/b")));
    leaver.propose(later("draft"));
    let approved = admin.propose(later("reviewed"));
    leaver.step("approve", &approved).expect(200);
    let stopped = publish(&leaver, approved);
    cluster.set("app", "k", "old");
    admin.send("POST instances/app", json!({ "name": "one", "process": "1" })).expect(200);
    let staged = json!({ "reason": "r", "ops": [set("app", "k", "v")], "rollout": { "stages": [{ "percent": 100 }] } });
    let rolling = publish(&leaver, leaver.propose(staged));

    let output = typed(&admin, "key revoke leaver -o json", &[]);
    let revoked = json_of(&output);
    let expected = json!({
        "name": "leaver", "revision": revoked["revision"], "createdKeys": ["child"], "hooks": ["chat"],
        "scheduledChanges": [written, published], "rollouts": [rolling],
    });
    assert_eq!(revoked, expected);
    let notes = String::from_utf8_lossy(&output.stderr);
    for name in ["child", "chat", text(&written), text(&published), text(&rolling), text(&stopped), "drafts again"] {
        assert_eq!(notes.matches(name).count(), 1, "{name}: {notes}");
    }
}
