//! The API of Spring Cloud Config.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use expect_test::expect;
use serde_json::{Value, json};

use crate::environments::{KEY_FILE, give_keys, master_key};
use crate::groups::run;
use crate::support::raw::{Raw, RawAnswer};
use crate::support::{ADMIN, Cluster, wait_for};
use crate::user::{User, set, text};

struct Client {
    url: String,
    credential: String,
}

impl Client {
    fn of(cluster: &Cluster, node: u64, key: &str) -> Client {
        let credential = format!("Authorization: Basic {}", STANDARD.encode(format!("anyone:{key}")));
        Client { url: cluster.url(node).to_owned(), credential }
    }

    #[track_caller]
    fn get(&self, path: &str, status: u16) -> RawAnswer {
        let answer = wait_for(path, || {
            let mut connection = Raw::connect(&self.url);
            let request = format!("GET /spring/{path} HTTP/1.1\r\nHost: a\r\n{}\r\n\r\n", self.credential);
            connection.send(request).expect("the node reads");
            let answer = connection.answer(false).expect("a response").expect("a response");
            if answer.status == 503 { Err(answer.text()) } else { Ok(answer) }
        });
        assert_eq!(answer.status, status, "{path}: {}", answer.text());
        answer
    }

    #[track_caller]
    fn text(&self, path: &str) -> String {
        self.get(path, 200).text()
    }

    #[track_caller]
    fn refuses(&self, path: &str, status: u16, part: &str) {
        let body = self.get(path, status).text();
        assert!(body.contains(part), "{path}: {body}");
    }

    /// Only those with properties.
    #[track_caller]
    fn sources(&self, path: &str) -> Vec<Value> {
        let mut sources = self.get(path, 200).json()["propertySources"].as_array().expect("sources").clone();
        sources.retain(|source| source["source"] != json!({}));
        sources
    }

    #[track_caller]
    fn names(&self, path: &str) -> String {
        Vec::from_iter(self.sources(path).iter().map(|source| text(&source["name"]))).join(", ")
    }
}

/// Returns the revision.
#[track_caller]
fn put(admin: &User<'_>, (namespace, key): (&str, &str), value_type: &str, value: &str) -> String {
    let new = json!({ "value": value, "type": value_type });
    let answer = admin.send(&format!("PUT config/{namespace}/-/{key}"), new).with_status(&[200, 201]).unwrap();
    text(&answer.json()["revision"]).to_owned()
}

fn inherit(admin: &User<'_>, namespace: &str, parents: &[&str]) {
    let request = format!("PUT namespaces/{}", namespace.replace('/', "%2F"));
    admin.send(&request, json!({ "parents": parents })).with_status(&[200, 201]).unwrap();
}

#[test]
fn sources_have_the_order_of_spring() {
    let cluster = Cluster::start(1, "");
    let (admin, spring) = (User::admin(&cluster), Client::of(&cluster, 1, ADMIN));
    let all = ["a", "a/dev", "a/eu", "b", "application", "application/dev", "t/p/a", "y", "z"];
    let [.., first] = all.map(|namespace| put(&admin, (namespace, "k"), "string", namespace));
    assert_eq!(
        spring.names("-/a/dev%2Ceu,none"),
        "a/eu (a-eu), a/dev (a-dev), application/dev (application-dev), a, application"
    );
    assert_eq!(spring.names("-/a,b/default/master"), "b, a, application");
    assert_eq!(spring.names("-/unknown,in%20valid/default/"), "application");
    assert_eq!(spring.names("t/p/-/a/default"), "t/p/a");
    assert_eq!(spring.names("-/t(_)p(_)a/default"), "t/p/a, application");
    let mut body = spring.get("-/b/x/main", 200).json();
    assert!(body["version"].take().is_string());
    let sources = json!([
        { "name": "b/x (b-x)", "source": {} },
        { "name": "application/x (application-x)", "source": {} },
        { "name": "b", "source": { "k": "b" } },
        { "name": "application", "source": { "k": "application" } },
        { "name": "b/x (inherited)", "source": {} },
    ]);
    let expected = json!({
        "name": "b", "profiles": ["x"], "label": "main", "version": null, "state": null, "propertySources": sources
    });
    assert_eq!(body, expected);

    put(&admin, ("y", "a"), "string", "y");
    put(&admin, ("z", "b"), "string", "z");
    inherit(&admin, "a", &["z", "y"]);
    inherit(&admin, "a/eu", &["a"]);
    assert_eq!(spring.names("-/a/eu"), "a/eu (a-eu), a, application, a/eu (inherited)");
    assert_eq!(spring.text("-/a-eu.properties"), "a: y\nb: z\nk: a/eu\n");

    put(&admin, ("paths", "dir"), "string", r"C:\app\");
    put(&admin, ("paths", "k"), "string", r"even\\");
    assert_eq!(spring.text("-/paths-x.properties"), concat!(r"dir: C:\\app\\", "\n", r"k: even\\\\", "\n"));

    put(&admin, ("b", "k"), "string", "new");
    assert_eq!(spring.text(&format!("-/{first}/b-x.properties")), "k: b\n");
    assert_eq!(spring.text(&format!("-/{first},main/b-x.properties")), "k: new\n");
    let names = format!("b, application, b at {first}, application at {first}");
    assert_eq!(spring.names(&format!("-/b/x/{first},main,master")), names);
    for label in ["develop", "feature(_)x", "1:999999", "999:1", "main,other"] {
        spring.refuses(&format!("-/b/x/{label}"), 404, "unknown label");
    }
    for path in ["b/x", "-", "-/b", "-/b.yml", "-/b/x/main/more"] {
        spring.refuses(path, 404, "unknown path");
    }
    spring.refuses(&format!("-/b/{}", "x,".repeat(64)), 400, "the limit is 128");

    for part in 0..3 {
        let ops = Vec::from_iter((0..400).map(|n| set("many", &format!("k{part}.{n}"), "v")));
        admin.send("POST txn", json!({ "ops": ops })).expect(200);
    }
    assert_eq!(spring.sources("-/many/x")[0]["source"].as_object().map(|source| source.len()), Some(1200));
    let metrics = cluster.http.get(&format!("{}/metrics", spring.url), Some(ADMIN)).expect("a response").body;
    assert!(metrics.contains(r#"method="GET",route="/spring/{*path}",status="404""#), "{metrics}");
}

#[test]
fn sources_and_files_agree_on_lists_spellings_and_nulls() {
    let cluster = Cluster::start(1, "");
    let (admin, spring) = (User::admin(&cluster), Client::of(&cluster, 1, ADMIN));
    put(&admin, ("base", "a"), "yaml", "{hosts: [x, y], max-age: 1, size: 1, tls: {port: 1}}");
    put(&admin, ("shop", "a"), "yaml", "{maxAge: 2, size: 2, tls: {mode: 2}}");
    put(&admin, ("shop", "spring.profiles.active"), "string", "local");
    put(&admin, ("shop/prod", "a.hosts%5B1%5D"), "string", "z");
    put(&admin, ("shop/prod", "a.tls"), "json", "null");
    inherit(&admin, "shop/prod", &["base"]);
    let sources = json!([
        { "name": "shop/prod (shop-prod)", "source": { "a.hosts[0]": "x", "a.hosts[1]": "z", "a.tls": "" } },
        { "name": "shop", "source": { "a.maxAge": 2, "a.size": 2, "a.tls.mode": 2 } },
        { "name": "shop/prod (inherited)", "source": { "a.hosts[0]": "x", "a.hosts[1]": "z", "a.max-age": 2 } },
    ]);
    assert_eq!(json!(spring.sources("-/shop/prod")), sources);
    let file = spring.get("-/shop-prod.json", 200).json();
    assert_eq!(
        file["a"],
        json!({ "hosts": ["x", "z"], "max-age": 2, "maxAge": 2, "size": 2, "tls": "", "tls.mode": 2 })
    );
    assert_eq!(spring.sources("-/shop/default")[0]["source"]["spring.profiles.active"], "local");
}

#[test]
fn the_first_response_has_nothing_that_a_reviewed_profile_may_not_get() {
    let cluster = Cluster::start(1, "[protocols]\nspringSources = \"reviewed\"\n");
    let (admin, spring) = (User::admin(&cluster), Client::of(&cluster, 1, ADMIN));
    for namespace in ["shop", "shop/default", "shop/prod", "application", "other", "config/shop"] {
        put(&admin, (namespace, "k"), "string", namespace);
    }
    run(&cluster, "group split shop/prod");
    admin.says("policy set shop/prod --approvals 1", 0, "do not get application, shop, shop/default,");
    assert_eq!(spring.names("-/shop/default"), "");
    assert_eq!(spring.names("-/shop/dev"), "shop, application");
    assert_eq!(spring.names("-/other/default"), "other, application");
    for (self_approval, names) in [(true, ""), (false, "application")] {
        let policy = json!({ "approvals": 1, "selfApproval": self_approval });
        admin.send("PUT policies/application", policy).with_status(&[200, 201]).unwrap();
        assert_eq!(spring.names("-/shop/default"), names);
    }
    put(&admin, ("other/live", "k"), "string", "open");
    admin.says("policy set application/live --approvals 1", 0, "their own values, as from other/live,");
    admin.says("policy set config/shop-prod --approvals 1", 0, "can also get values from config/shop,");
    assert!(!admin.says("policy set mail/prod --approvals 1", 0, "").contains("Spring"));
}

#[test]
fn values_are_flattened_merged_and_nested() {
    let cluster = Cluster::start(1, "");
    let (admin, spring) = (User::admin(&cluster), Client::of(&cluster, 1, ADMIN));
    let yaml = "b: &b {x: 1, z: 2}\nc: {z: ~, <<: *b}\nm: {404: a}\ne: []\n\
                s: [yes, 010, 1:30, 0x1F, 1_000, -.50, '1', !!str 2, 1.2.3, 08]\n---\n";
    put(&admin, ("f", "y"), "yaml", yaml);
    let value = r#" {"n": 12345678901234567890.10 , "l": [[1], {"q": null}, true], "o": {}, "u": ":\n"}"#;
    put(&admin, ("f", "j"), "json", value);
    put(&admin, ("f", "j.l[2]"), "boolean", "false");
    expect![[r#"{"j.n":12345678901234567890.10,"j.l[0][0]":1,"j.l[1].q":"","j.l[2]":false,"j.u":":\n","y.b.x":1,"y.b.z":2,"y.c.z":"","y.c.x":1,"y.m[404]":"a","y.e":"","y.s[0]":true,"y.s[1]":8,"y.s[2]":90,"y.s[3]":31,"y.s[4]":1000,"y.s[5]":-0.50,"y.s[6]":"1","y.s[7]":"2","y.s[8]":"1.2.3","y.s[9]":"08"}"#]]
        .assert_eq(spring.text("-/f/x").split(r#"},{"name":"#).find_map(|it| it.strip_prefix(r#""f","source":"#)).expect("a source"));

    put(&admin, ("my-app", "l"), "json", "[1, 2, 3]");
    put(&admin, ("my-app/dev", "l"), "yaml", "- q: 1.50\n- [x]");
    put(&admin, ("my-app", "m"), "yaml", "404: \"a\\nb\"");
    for (key, value) in
        [("a", "b"), ("a.b", "c"), ("spring.profiles", "x"), ("p", r"${a.${a}} ${n:${a}} ${n} \${a} ${")]
    {
        put(&admin, ("my-app", key), "string", value);
    }
    expect![[r#"
        a: b
        a.b: c
        l[0].q: 1.50
        l[1][0]: x
        m[404]: a\nb
        p: c b ${n} ${a} ${
    "#]]
    .assert_eq(&spring.text("-/my-app-dev.properties"));
    expect![[r#"{"a":"b","a.b":"c","l":[{"q":1.50},["x"]],"m":{"404":"a\nb"},"p":"c b ${n} ${a} ${"}"#]]
        .assert_eq(&spring.text("-/main/my-app-dev.json"));
    let file = spring.get("-/my-app-dev.yml?resolvePlaceholders=false", 200);
    assert_eq!(file.header("content-type"), Some("text/plain; charset=utf-8"));
    expect![[r#"
        a: "b"
        a.b: "c"
        l:
          -
            q: 1.50
          -
            - "x"
        m:
          404: "a\nb"
        p: "${a.${a}} ${n:${a}} ${n} \\${a} ${"
    "#]]
    .assert_eq(&file.text());
    assert_eq!((spring.text("-/none-x.yaml"), spring.text("-/none-x.json")), ("{}\n".into(), "{}".into()));

    let aliases = String::from_iter((0..40).map(|n| format!("a{}: &a{} [*a{n}, *a{n}]\n", n + 1, n + 1)));
    put(&admin, ("aliases", "k"), "yaml", &format!("a0: &a0 {}\n{aliases}", "x".repeat(1000)));
    spring.refuses("-/aliases/x", 413, "aliases/k");
    let doubled = String::from_iter((0..40).map(|n| format!("a{}: ${{k.a{n}}}${{k.a{n}}}\n", n + 1)));
    put(&admin, ("doubled", "k"), "yaml", &format!("a0: {}\n{doubled}", "x".repeat(1000)));
    spring.refuses("-/doubled-x.json", 413, "8 MiB");
    put(&admin, ("circle", "k"), "string", "${k}");
    spring.refuses("-/circle-x.json", 400, "circular");
    assert_eq!(spring.sources("-/circle/x")[0]["source"]["k"], "${k}");
    put(&admin, ("circle", "k"), "string", &format!("{}${{k}}", "x".repeat(400_000)));
    spring.refuses("-/circle-x.json", 400, "circular");
}

#[test]
fn credentials_grants_and_secrets_hold() {
    let mut cluster = Cluster::prepare(1, KEY_FILE);
    give_keys(&mut cluster, 1, &master_key('1'));
    let mut cluster = cluster.run_all();
    let admin = User::admin(&cluster);
    let scoped = User::with(&cluster, json!({ "name": "app", "grants": [{ "role": "reader", "prefix": "app" }] }));
    let (all, app) = (Client::of(&cluster, 1, ADMIN), Client::of(&cluster, 1, &scoped.key));
    for (namespace, key) in [("app", "k"), ("application", "shared"), ("base", "k"), ("base", "port")] {
        put(&admin, (namespace, key), "string", namespace);
    }
    inherit(&admin, "app", &["base"]);
    let sources = json!([{ "name": "app", "source": { "k": "app" } }, { "name": "app/dev (inherited)", "source": { "port": "base" } }]);
    assert_eq!(json!(app.sources("-/app/dev")), sources);
    for path in ["-/base/dev", "-/app,base/dev", "-/application/dev", "-/none-dev.yml"] {
        app.refuses(path, 403, "requires reader");
    }
    let with = |credential: &str| Client { url: all.url.clone(), credential: credential.to_owned() };
    with(&format!("X-API-Key: {ADMIN}")).get("-/app/dev", 200);
    with(&format!("Authorization: Bearer {ADMIN}")).get("-/app/dev", 200);
    for client in [with("Accept: */*"), with("Authorization: Basic ?"), Client::of(&cluster, 1, "wrong")] {
        assert_eq!(client.get("-/app/dev", 401).header("www-authenticate"), Some("Basic realm=\"confman\""));
    }

    admin.send("PUT config/base/db", json!({ "value": "{\"pw\":1}", "type": "json", "secret": true })).expect(201);
    for path in ["-/app/dev", "-/app-dev.properties"] {
        app.refuses(path, 403, "db is a secret");
        let answer = all.get(path, 200);
        assert_eq!((answer.text().contains("db.pw"), answer.header("cache-control")), (true, Some("no-store")));
    }
    admin.ask("DELETE keys/app").expect(204);
    app.get("-/app/dev", 401);

    cluster.node(1).stop();
    cluster.node(1).edit(|text| format!("{text}\n[protocols]\nspring = \"off\"\n"));
    cluster.node(1).run();
    cluster.wait_ready();
    Client::of(&cluster, 1, ADMIN).refuses("-/app/dev", 501, "protocols.spring");
}

#[test]
fn a_version_is_a_label_on_a_split_cluster() {
    let cluster = Cluster::start(3, "");
    let (admin, spring) = (User::admin(&cluster), Client::of(&cluster, cluster.follower(), ADMIN));
    let write = |value: &str| {
        put(&admin, ("application", "b"), "string", value);
        put(&admin, ("shop", "a"), "string", value)
    };
    let before = write("1");
    run(&cluster, "group split shop");
    assert_eq!(spring.text("-/shop-x.properties"), "a: 1\nb: 1\n");
    let of_one_group = write("2");
    let version = text(&spring.get("-/shop/x", 200).json()["version"]).to_owned();
    write("3");
    for (label, n) in [(before.as_str(), 1), (version.as_str(), 2), ("main", 3)] {
        assert_eq!(spring.text(&format!("-/{label}/shop-x.properties")), format!("a: {n}\nb: {n}\n"), "{label}");
    }
    spring.refuses(&format!("-/shop/x/{of_one_group}"), 404, "unknown label");
}
