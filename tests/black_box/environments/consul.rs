//! The KV API of Consul, on the entries of the REST API.

use std::time::Duration;

use serde_json::{Value, json};

use super::with_keys;
use crate::groups::run;
use crate::support::raw::{Raw, RawAnswer};
use crate::support::{ADMIN, Cluster, SuchThat, confman, printed, wait_for};
use crate::user::{User, text};

struct Client {
    url: String,
    token: String,
}

impl Client {
    fn of(cluster: &Cluster, node: u64, token: &str) -> Client {
        Client { url: cluster.url(node).to_owned(), token: token.to_owned() }
    }

    /// Sends a request like `GET kv/a?raw`.
    fn begin(&self, request: &str, body: impl AsRef<[u8]>) -> Raw {
        let ((method, path), body) = (request.split_once(' ').expect("a method"), body.as_ref());
        let (token, length) = (&self.token, body.len());
        let head = format!(
            "{method} /v1/{path} HTTP/1.1\r\nHost: a\r\nX-Consul-Token: {token}\r\nContent-Length: {length}\r\n\r\n"
        );
        let mut connection = Raw::connect(&self.url);
        connection.send([head.as_bytes(), body].concat()).expect("the node reads");
        connection
    }

    fn send(&self, request: &str, body: impl AsRef<[u8]>) -> RawAnswer {
        wait_for(request, || {
            let answer = end(self.begin(request, &body));
            if answer.status == 503 { Err(answer.text()) } else { Ok(answer) }
        })
    }

    #[track_caller]
    fn says(&self, request: &str, body: impl AsRef<[u8]>, status: u16, part: &str) {
        let answer = self.send(request, body);
        assert!(
            answer.status == status && answer.text().contains(part),
            "{request}: {} {}",
            answer.status,
            answer.text()
        );
    }

    #[track_caller]
    fn put(&self, name: &str, value: &str) {
        self.says(&format!("PUT kv/{name}"), value, 200, "true");
    }

    fn json(&self, path: &str) -> Value {
        self.send(&format!("GET kv/{path}"), "").json()
    }

    fn index(&self, path: &str) -> u64 {
        index(&self.send(&format!("GET kv/{path}"), ""))
    }

    /// Begins a blocking query with the current index. `path` has a query.
    fn block(&self, path: &str) -> (Raw, u64) {
        let before = self.index(path);
        (self.begin(&format!("GET kv/{path}&index={before}&wait=10m"), ""), before)
    }

    /// The response to a blocking query that `change` ends.
    #[track_caller]
    fn woken<T>(&self, path: &str, change: impl FnOnce() -> T) -> RawAnswer {
        let (blocked, before) = self.block(path);
        assert!(!blocked.responds_within(Duration::from_millis(100)), "{path} does not block");
        change();
        let answer = end(blocked);
        assert!(index(&answer) > before, "{path}");
        answer
    }
}

fn end(mut connection: Raw) -> RawAnswer {
    connection.answer(false).expect("a response").expect("a response")
}

#[track_caller]
fn index(answer: &RawAnswer) -> u64 {
    let index = answer.header("x-consul-index").unwrap_or_else(|| panic!("{}", answer.text()));
    index.parse().ok().filter(|index| (1..1 << 53).contains(index)).expect("an integer of JavaScript")
}

#[test]
fn both_apis_see_the_same_entries() {
    let cluster = Cluster::start(3, "[requests]\nfollowerWrites = \"redirect\"\n");
    let (admin, kv) = (User::admin(&cluster).on(cluster.wait_ready()), Client::of(&cluster, cluster.follower(), ADMIN));
    for name in ["t/z", "t/a/b/c", "t/a.b", "t/a", "t/app,dev/x", "t2/a", "top"] {
        kv.put(name, name);
    }
    assert_eq!((admin.pairs("t%2Fa%2Fb"), admin.pairs("kv.root")), ("c=t/a/b/c".into(), "top=top".into()));
    assert_eq!(kv.json("t?keys"), json!(["t/a", "t/a.b", "t/a/b/c", "t/app,dev/x", "t/z", "t2/a", "top"]));
    assert_eq!(kv.json("t%2Fa?keys=false&separator=/&other=1"), json!(["t/a", "t/a.b", "t/a/", "t/app,dev/"]));
    assert_eq!(kv.json("?recurse&stale")[6]["Value"], "dG9w");

    let typed = json!({ "value": "1", "type": "number", "labels": { "team": "a" } });
    admin.send("PUT config/t/n", typed).expect(201);
    kv.says("PUT kv/t/n", "one", 400, "invalid number");
    kv.put("t/n?flags=18446744073709551615", "2");
    let read = kv.json("t/n");
    assert_eq!((&read[0]["Flags"], &read[0]["ModifyIndex"]), (&json!(u64::MAX), &json!(kv.index("t/n"))));
    let cas = format!("t/n?cas={}", read[0]["ModifyIndex"]);
    let racers = Vec::from_iter((0..8).map(|n| kv.begin(&format!("PUT kv/{cas}"), n.to_string())));
    assert_eq!(racers.into_iter().map(|racer| end(racer).text()).filter(|text| text == "true").count(), 1);
    let stored = admin.get("config/t/n");
    assert_eq!((text(&stored["type"]), &stored["labels"]), ("number", &json!({ "team": "a" })));
    let writers = Vec::from_iter((0..8).map(|n| kv.begin("PUT kv/t/n", n.to_string())));
    assert!(writers.into_iter().all(|writer| end(writer).text() == "true"));
    assert_eq!(admin.get("config/t/n")["version"], 11);
    kv.says(&format!("DELETE kv/{cas}"), "", 200, "false");
    kv.says("PUT kv/t/n?cas=0", "3", 200, "false");

    kv.put("t/raw", "\u{feff}<a>\r\n");
    kv.says("GET kv/t/raw?raw", "", 200, "\u{feff}<a>\r\n");
    kv.put("t/folder/", "");
    for (request, body, status, part) in [
        ("PUT kv/t/binary", &b"\xff"[..], 400, "not UTF-8"),
        ("PUT kv/t/a%09b", b"", 400, "invalid character"),
        ("PUT kv/t/-/a", b"", 400, "the name of this entry is t/a"),
        ("PUT kv/t/folder/", b"x", 400, "a folder"),
        ("PUT kv/t/a?acquire=1", b"", 501, "no locks"),
        ("PUT session/create", b"", 501, "sessions"),
        ("GET kv/t/a?dc=other", b"", 400, "datacenter"),
        ("GET kv/t/a?index=1&wait=5", b"", 400, "duration"),
        ("GET kv/", b"", 400, "missing"),
        ("GET agent/self", b"", 200, "NodeName"),
        ("GET status/leader", b"", 200, cluster.url(cluster.wait_ready()).trim_start_matches("http://")),
    ] {
        kv.says(request, body, status, part);
    }
    for path in ["t/fa%C3%A7ade", "t/folder/", "t/none?raw", "t/%00?recurse", "t/a%09b/?keys"] {
        let answer = kv.send(&format!("GET kv/{path}"), "");
        assert_eq!((answer.status, answer.body.len(), index(&answer) > 0), (404, 0, true), "{path}");
    }
    let many = Vec::from_iter((0..400).map(|n| crate::user::set("t/many", &format!("k{n}"), "v")));
    let more = Vec::from_iter((0..400).map(|n| crate::user::set("t/more", &format!("k{n}"), "v")));
    [many, more].into_iter().for_each(|ops| _ = admin.send("POST txn", json!({ "ops": ops })).expect(200));
    kv.says("DELETE kv/t/?recurse", "", 200, "true");
    assert_eq!(kv.json("?keys"), json!(["t2/a", "top"]));
    assert_eq!(admin.get("audit/t?limit=1")["items"][0]["action"], "config.delete");
    let metrics = cluster.http.get(&format!("{}/metrics", kv.url), Some(ADMIN)).expect("a response").body;
    assert!(metrics.contains(r#"method="PUT",route="/v1/kv/{*name}",status="400""#), "{metrics}");
}

#[test]
fn grants_policies_quotas_and_secrets_hold() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let scoped = User::with(&cluster, json!({ "name": "app", "grants": [{ "role": "writer", "prefix": "app" }] }));
    let (all, app) = (Client::of(&cluster, 1, ADMIN), Client::of(&cluster, 1, &scoped.key));
    admin.send("PUT config/base/port", json!({ "value": "80", "type": "number" })).expect(201);
    admin.put("apple/k", "hidden");
    admin.inherit("app", &["base"]).expect(201);
    assert_eq!(app.json("?keys"), json!(["app/port"]));
    for request in
        ["GET kv/base/port", "GET kv/base/none", "GET kv/base/?recurse", "PUT kv/base/a", "DELETE kv/apple/k"]
    {
        app.says(request, "", 403, "Permission denied");
    }
    for token in ["", "wrong"] {
        Client::of(&cluster, 1, token).says("GET kv/app/port", "", 403, "Permission denied");
    }

    app.says("DELETE kv/app/port", "", 400, "inherited from base");
    app.says("DELETE kv/app/?recurse", "", 400, "inherited from base");
    app.says("PUT kv/app/port?cas=0", "81", 200, "false");
    app.put(&format!("app/port?cas={}", app.json("app/port")[0]["ModifyIndex"]), "81");
    assert_eq!(admin.get("config/app/port")["type"], "number");
    assert_eq!(app.woken("app/port?raw", || app.send("DELETE kv/app/port", "")).text(), "80");
    assert_eq!(app.woken("app/port?raw", || all.put("base/port", "82")).text(), "82");
    assert_eq!(app.woken("app/?keys", || all.put("base/host", "a")).json(), json!(["app/host", "app/port"]));
    assert_eq!(app.woken("app/port?raw", || admin.inherit("app", &[])).status, 404);
    assert_eq!(app.woken("app?recurse", || admin.inherit("app", &["base"])).status, 200);

    admin.put_secret("app/password", "first");
    app.put("app/password", "second");
    assert_eq!(admin.get("config/app/password")["secret"], true);
    app.says("GET kv/app/password", "", 403, "password is a secret");
    app.says("GET kv/app/?recurse", "", 403, "password is a secret");
    app.says("GET kv/app/?keys", "", 200, "app/password");
    let secret = all.send("GET kv/app/password?raw", "");
    assert_eq!((secret.text().as_str(), secret.header("cache-control")), ("second", Some("no-store")));

    admin.send("PUT policies/app%2Fa", json!({ "schemas": { "*": { "maxLength": 1 } } })).expect(201);
    admin.send("PUT policies/app%2Fb", json!({ "approvals": 1 })).expect(201);
    admin.send("PUT quotas/app%2Fc", json!({ "maxBytes": 1 })).expect(200);
    app.says("PUT kv/app/a/k", "long", 400, "schema");
    app.says("PUT kv/app/b/k", "long", 403, "approval");
    app.says("PUT kv/app/c/k", "long", 400, "quota");

    let (blocked, _) = app.block("app/port?raw");
    admin.ask("DELETE keys/app").expect(204);
    assert_eq!(end(blocked).status, 403);
}

#[test]
fn a_query_wakes_only_for_what_it_covers_in_any_group() {
    let mut cluster = Cluster::start_for_failover(3, "");
    let kv = Client::of(&cluster, cluster.follower(), ADMIN);
    let queries = ["t/?recurse", "t/a/k?raw", "t/new/k?raw", "t/b/x?keys"];
    let indexes = |kv: &Client| queries.map(|path| kv.index(path));
    let put = |kv: &Client, name: &str| kv.put(name, "v");
    ["t/a/k", "t/b/x1"].into_iter().for_each(|name| put(&kv, name));
    let (blocked, before) = (queries.map(|path| kv.block(path).0), indexes(&kv));
    ["other/k", "t2/k"].into_iter().for_each(|name| put(&kv, name));
    assert_eq!(indexes(&kv), before);
    ["t/a/k2", "t/new/k2", "t/b/y"].into_iter().for_each(|name| put(&kv, name));
    assert_eq!(indexes(&kv)[1..], before[1..]);
    assert!(blocked[1..].iter().all(|it| !it.responds_within(Duration::from_millis(50))));

    let before = indexes(&kv);
    run(&cluster, "group split t/b");
    assert!(indexes(&kv).iter().zip(before).all(|(now, before)| *now >= before));
    // The log of group 0 is now the longer one.
    (0..20).for_each(|_| put(&kv, "t/a/k"));
    assert_eq!(kv.woken("t/?keys", || put(&kv, "t/b/x2")).json().as_array().map(Vec::len), Some(6));
    assert_eq!(kv.woken("t/b/x?keys", || kv.send("DELETE kv/t/b/x2", "")).json(), json!(["t/b/x1"]));

    let (before, leader) = (indexes(&kv), cluster.wait_ready());
    let kv = Client::of(&cluster, leader % 3 + 1, ADMIN);
    cluster.node(leader).kill();
    assert_eq!(indexes(&kv), before);
    assert_eq!(kv.woken("t/b/?recurse&stale", || kv.send("DELETE kv/t/?recurse", "")).status, 404);
}

#[test]
fn the_index_survives_trimming_and_a_restore() {
    let old = Cluster::start(1, "[history]\nmaxBytes = \"64KiB\"\n");
    let (admin, kv) = (User::admin(&old), Client::of(&old, 1, ADMIN));
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("backup");
    let file = file.to_str().expect("a plain path");
    kv.put("t/kept", "v");
    printed(&confman(&["backup", file, "--address", old.url(1), "--key", ADMIN]), 0);
    for name in ["t/gone", "t/sub/gone"] {
        kv.put(name, "v");
        kv.says(&format!("DELETE kv/{name}"), "", 200, "true");
    }
    let deleted = admin.ask("DELETE namespaces/t%2Fsub").expect(204).header("x-confman-version").to_owned();
    let queries = ["t/?recurse", "t/gone", "t/g?keys", "t/sub/gone", "t/sub/?keys", "t/kept"];
    let mut seen = queries.map(|path| kv.index(path));
    let mut compare = |kv: &Client| {
        let now = queries.map(|path| kv.index(path));
        assert!(now.iter().zip(seen).all(|(now, seen)| *now >= seen), "{now:?} after {seen:?}");
        seen = now;
    };
    // The second round begins after the tombstones are removed.
    let mut revision = deleted;
    for _ in 0..2 {
        wait_for("the history to be trimmed", || {
            kv.put("other/k", &"x".repeat(16 << 10));
            compare(&kv);
            admin.ask(&format!("GET config/t?at={revision}")).such_that(|answer| answer.status == 410)
        });
        revision = text(&admin.put("other/k", "v")["revision"]).to_owned();
    }

    let cas = format!("PUT kv/t/kept?cas={}", kv.index("t/kept"));
    let mut new = Cluster::prepare(1, "[protocols]\nspring = \"off\"\n");
    printed(&confman(&["restore", file, "--data", new.node(1).data.to_str().expect("a plain path")]), 0);
    let mut new = new.run_all();
    let kv = Client::of(&new, 1, ADMIN);
    compare(&kv);
    kv.says(&cas, "w", 200, "false");
    assert_eq!(kv.woken("t/kept?raw", || kv.put(&format!("t/kept?cas={}", kv.index("t/kept")), "w")).text(), "w");

    new.node(1).stop();
    new.node(1).edit(|text| text.replace("spring = ", "consul = "));
    new.node(1).run();
    new.wait_ready();
    kv.says("GET kv/t/kept", "", 501, "protocols.consul");
}

#[test]
fn an_inherited_key_has_one_index_that_grows_with_each_change() {
    let cluster = Cluster::start(1, "");
    let admin = User::admin(&cluster);
    let kv = Client::of(&cluster, 1, ADMIN);
    kv.put("t/old/k", "old");
    kv.put("t/new/k", "new");
    let mut last = 0;
    let mut changed_to = |value: &str| {
        let read = kv.send("GET kv/t/app/k?raw", "");
        assert_eq!(read.text(), value);
        assert!(index(&read) > last, "{value}");
        last = index(&read);
        for path in ["t/app/k", "t/app/?recurse", "?recurse"] {
            assert_eq!(kv.json(path)[0]["ModifyIndex"], last, "{path}");
        }
        last
    };
    admin.inherit("t%2Fmid", &["t/new", "t/old"]).expect(201);
    admin.inherit("t%2Fapp", &["t/mid"]).expect(201);
    let first = changed_to("new");
    kv.put("t/app/other", "v");
    kv.put(&format!("t/app/k?cas={first}"), "own");
    kv.says(&format!("DELETE kv/t/app/k?cas={}", changed_to("own")), "", 200, "true");
    changed_to("new");
    kv.says(&format!("PUT kv/t/app/k?cas={first}"), "late", 200, "false");
    run(&cluster, "group split t");
    admin.inherit("t%2Fmid", &["t/old", "t/new"]).expect(200);
    kv.put(&format!("t/app/k?cas={}", changed_to("old")), "own");
}

#[test]
fn a_slash_too_many_finds_the_key_unless_another_has_that_name() {
    let cluster = Cluster::start(1, "");
    let admin = User::admin(&cluster);
    let kv = Client::of(&cluster, 1, ADMIN);
    kv.put("t//a/k", "1");
    for path in ["t/a/k", "t/a//k", "/t/a/k", "t///a//k", "t/a//?recurse", "/?recurse"] {
        assert_eq!(kv.json(path)[0]["Key"], "t/a/k", "{path}");
    }
    assert_eq!(kv.woken("t/a//k?raw", || kv.put("t/a/k", "2")).text(), "2");

    let create = || admin.send("POST txn", json!({ "ops": [crate::user::set("t/a", "/k", "exact")] })).expect(200);
    assert_eq!(kv.woken("t/a//k?raw", create).text(), "exact");
    kv.put("t/a//k", "3");
    assert_eq!(kv.json("t/a//?keys"), json!(["t/a//k"]));
    kv.says("DELETE kv/t/a//?recurse", "", 200, "true");
    for prefix in ["t/a//", "t//", "/"] {
        kv.says(&format!("DELETE kv/{prefix}?recurse"), "", 400, "nothing was deleted");
    }
    kv.says("GET kv/t/a//k?raw", "", 200, "2");
    kv.says("DELETE kv/t/a//k", "", 200, "true");
    kv.says("GET kv/?keys", "", 404, "");
}

#[test]
fn a_readable_change_ends_the_waits_of_spring_at_other_folders() {
    let cluster = with_keys(1);
    let key = json!({ "name": "shop", "grants": [{ "role": "reader", "prefix": "config/shop" }] });
    let app = Client::of(&cluster, 1, &User::with(&cluster, key).key);
    let all = Client::of(&cluster, 1, ADMIN);
    let watch = |folder: &str| {
        let path = format!("config/{folder}/?recurse");
        app.begin(&format!("GET kv/{path}&index={}&wait=600s", app.index(&path)), "")
    };
    let blocked = watch("application");
    let (of_other_client, _) = app.block("config/application/?recurse");
    all.put("config/other/k", "v");
    assert!(!blocked.responds_within(Duration::from_millis(300)));
    all.put("config/shop/k", "v");
    assert_eq!(end(blocked).status, 404);
    assert_eq!(end(watch("shop,prod")).status, 404);
    assert!(!of_other_client.responds_within(Duration::from_millis(50)));

    let before = app.index("config/shop/?recurse");
    all.says("DELETE kv/config/shop/k", "", 200, "true");
    assert_eq!(app.json(&format!("config/shop/?recurse&index={before}&wait=600s"))[0]["Key"], "config/shop/");
    app.says("GET kv/config/shop/?recurse", "", 404, "");
}

#[test]
fn an_import_warns_of_what_spring_would_misread() {
    let cluster = Cluster::start(1, "");
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("application.yml");
    for (content, options, warns) in [
        ("a: [b]", "-n config/shop", true),
        ("a:", "-n config/shop", true),
        ("a: ''", "-n config/shop", true),
        ("a: 1", "-n config/shop", false),
        ("a: [b]", "-n shop", false),
        ("a: [b]", "-n config/shop --whole --entry data", false),
        ("spring.config.activate.on-profile: dev", "-n config/shop --whole --entry data", true),
    ] {
        std::fs::write(&file, content).expect("a file");
        let mut arguments = vec!["import", file.to_str().expect("a plain path"), "--dry-run"];
        arguments.extend(options.split(' '));
        arguments.extend(["--address", cluster.url(1), "--key", ADMIN]);
        let output = confman(&arguments);
        printed(&output, 0);
        assert_eq!(
            String::from_utf8_lossy(&output.stderr).contains("Spring Cloud Consul"),
            warns,
            "{content} {options}"
        );
    }
}
