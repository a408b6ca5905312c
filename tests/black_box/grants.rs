//! The grants of the cluster, the names of people, and keys for backups.

use std::thread;

use serde_json::{Value, json};

use crate::oidc::Provider;
use crate::support::node::signal;
use crate::support::{ADMIN, Cluster, SuchThat, confman, printed, wait_for};
use crate::user::{User, draft, refused, set, text};

const FILE_GRANT: &str = "[[auth.oidc.grants]]\nclaim = \"groups\"\nvalue = \"sre\"\nrole = \"admin\"\n";

fn start(nodes: u64) -> (Cluster, Provider) {
    let provider = Provider::start();
    let oidc = format!("[auth.oidc]\nissuer = {:?}\nclientId = \"confman\"\n", provider.issuer);
    let cluster = Cluster::start(nodes, &format!("{oidc}grantClaims = [\"groups\"]\n{FILE_GRANT}"));
    cluster.wait_ready();
    (cluster, provider)
}

fn person<'a>(cluster: &'a Cluster, provider: &Provider, claims: Value) -> User<'a> {
    User { cluster, key: provider.sign(claims, 3600), node: None }
}

fn write(user: &User<'_>, namespace: &str) -> u16 {
    user.send(&format!("PUT config/{namespace}/-/k"), json!({ "value": "v" })).status
}

#[test]
fn a_grant_begins_and_ends_on_all_nodes_at_once() {
    let (cluster, provider) = start(3);
    let admin = User::admin(&cluster);
    let ann = person(&cluster, &provider, json!({ "sub": "1", "groups": ["payments"], "nickname": "boss" }));
    ann.says("whoami", 3, "oidc:1 has no grants. It has groups=\"payments\"");
    admin.says("grant set nick --claim nickname=boss --grant admin", 0, "grantClaims does not list nickname");
    admin.says(
        "grant set other --issuer pods --claim groups=payments --grant admin",
        0,
        "no issuer with the name pods",
    );
    assert_eq!(write(&ann, "teams/payments"), 403);

    write(&admin, "teams/payments");
    for node in 1..=3 {
        admin.says("grant set payments --claim groups=payments --grant writer:teams/payments", 0, "set grant");
        assert_eq!(["teams/payments", "teams/other"].map(|namespace| write(&ann.on(node), namespace)), [200, 403]);
        admin.says("grant delete payments", 0, "deleted grant");
        assert_eq!(write(&ann.on(node), "teams/payments"), 403);
        refused(ann.on(node).ask("GET config/teams%2Fpayments"), 403, "forbidden");
    }
    admin.says("grant delete payments", 1, "grant not found");
    let event = &admin.get("audit?limit=1")["items"][0];
    assert_eq!((text(&event["action"]), text(&event["namespace"])), ("grant.delete", "teams/payments"));
    assert_eq!(event["detail"], "groups=payments of oidc: writer on teams/payments");
    admin.verify_audit();
}

#[test]
fn a_watch_shows_nothing_after_its_grant_has_ended() {
    let (cluster, provider) = start(1);
    let admin = User::admin(&cluster);
    let ann = person(&cluster, &provider, json!({ "sub": "1", "groups": ["payments", "all"] }));
    admin.says("grant set all --claim groups=all --grant reader:shared", 0, "");
    admin.says("grant set payments --claim groups=payments --grant reader:payments", 0, "");
    let from = admin.put("payments/k", "before")["revision"].clone();
    thread::scope(|scope| {
        let watch = scope.spawn(|| ann.ask(&format!("GET watch?namespace=payments&from={}&wait=5m", text(&from))));
        admin.says("grant delete payments", 0, "");
        admin.put("payments/k", "after");
        refused(watch.join().expect("it ends"), 403, "forbidden");
    });
    ann.says("whoami", 0, "source: grant all gives reader:shared to groups=all");
}

#[test]
fn a_grant_expires_where_nobody_writes_and_outlasts_a_restart() {
    let (mut cluster, provider) = start(1);
    let token = provider.sign(json!({ "sub": "1", "groups": ["ops"] }), 3600);
    let admin = User::admin(&cluster);
    admin.says("grant set kept --claim groups=ops --grant reader:a", 0, "");
    // On a slow machine, the time can have passed before the node gets it.
    wait_for("a grant", || {
        admin.run("grant set brief --claim groups=ops --grant reader:b --expires 2s", "").0.such_that(|code| *code == 0)
    });
    let grants = |cluster: &Cluster| User { cluster, key: token.clone(), node: None }.get("me")["grants"].clone();
    let kept = json!([{ "role": "reader", "prefix": "a" }]);
    wait_for("the expiry", || grants(&cluster).such_that(|grants| *grants == kept));
    admin.says("grant list", 0, "it has expired");

    cluster.node(1).kill();
    cluster.node(1).run();
    cluster.wait_ready();
    assert_eq!(grants(&cluster), kept);

    cluster.node(1).edit(|text| text.replace("grantClaims = [\"groups\"]\n", ""));
    signal(cluster.node(1).pid(), libc::SIGHUP);
    cluster.node(1).wait_log("SIGHUP: reloaded");
    User { cluster: &cluster, key: token, node: None }.says("whoami", 3, "auth.oidc.grantClaims");
}

#[test]
fn the_admin_of_a_team_manages_only_its_own_grants() {
    let (cluster, provider) = start(1);
    let admin = User::admin(&cluster);
    let team = User::with(&cluster, json!({ "name": "team", "grants": [{ "role": "admin", "prefix": "pay" }] }));
    admin.says("grant set all --claim groups=all --grant reader", 0, "");
    team.says("grant set eu --claim groups=eu --grant writer:pay/eu --secrets pay", 0, "");
    for (name, beyond) in [("x", "--grant reader:pay2"), ("x", "--grant reader"), ("x", "--secrets *"), ("all", "")] {
        team.says(format!("grant set {name} --claim groups=x --grant reader:pay {beyond}").trim(), 3, "403");
    }
    team.says("grant set x --claim groups=x --grant reader:pay/{sub}", 2, "invalid prefix");
    team.says("grant delete all", 1, "not found");
    assert_eq!(team.get("grants")["items"].as_array().map(Vec::len), Some(1));

    let access = |user: &User<'_>| {
        let list = user.get("access?namespace=pay%2Feu");
        let row = |it: &Value| format!("{} {} {}", text(&it["source"]["kind"]), text(&it["role"]), it["readsSecrets"]);
        (Vec::from_iter(list["items"].as_array().into_iter().flatten().map(row)), list["complete"] == true)
    };
    assert_eq!(access(&team), (vec!["grant writer true".to_owned(), "key admin true".to_owned()], false));
    let (all, is_complete) = access(&admin);
    let expected = ["grant reader false", "grant writer true", "file-grant admin true", "key admin true"];
    assert!(is_complete && all[..4] == expected && all[4..].iter().all(|it| it.starts_with("file-key")), "{all:?}");
    team.says("grant list pay/eu", 0, "groups=eu\twriter\tyes\tgrant eu");
    team.says("grant list other", 3, "requires admin on other");

    // It cannot lock others out with more grants than a token may have.
    for number in 0..33 {
        let grants = (0..32).map(|n| json!({ "role": "reader", "prefix": format!("pay/{number}/{n}") }));
        let grant = json!({ "claim": "groups", "value": "big", "grants": Value::from_iter(grants) });
        team.send(&format!("PUT grants/many{number}"), grant).expect(201);
    }
    let ann = person(&cluster, &provider, json!({ "sub": "1", "groups": ["eu", "big"] }));
    assert_eq!(write(&ann, "pay/eu"), 201);
    assert_eq!(ann.get("me")["ignoredGrants"], json!(["many31", "many32"]));
    assert_eq!(ann.get("recent")["items"][0]["actor"], "oidc:1");
    admin.says("key revoke team", 0, "these grants stay, and team or its keys have set them: eu, many0");
}

#[test]
fn authors_and_approvers_have_names_and_their_principals_decide() {
    let (cluster, provider) = start(1);
    let admin = User::admin(&cluster);
    admin.says("grant set all --claim groups=all --grant publisher", 0, "");
    admin.send("PUT policies/prod", json!({ "approvals": 1 })).expect(201);
    let named =
        |sub: &str, name: &str| person(&cluster, &provider, json!({ "sub": sub, "name": name, "groups": ["all"] }));
    let change = named("1", "Ann").propose(draft(&[set("prod", "k", "v")]));
    assert!(named("1", "Bob").step("approve", &change).status >= 400);
    named("2", "Bob\n(oidc:3)").step("approve", &change).expect(200);
    named("1", "Ann").step("publish", &change).expect(200);

    let shown = admin.says(&format!("change show {}", text(&change["id"])), 0, "Ann (oidc:1)");
    assert!(shown.contains("Bob oidc:3 (oidc:2) at"), "{shown}");
    admin.says("recent", 0, "Ann (oidc:1)");
    admin.says("history prod k", 0, "\toidc:1\tset\tstring\t1\tv\tAnn\n");
    assert!(!admin.says("recent --output json", 0, "oidc:1").contains("Ann"));
}

#[test]
fn a_refused_token_names_the_setting() {
    let (cluster, provider) = start(1);
    let mut other = Provider::start();
    other.issuer.push_str("/other");
    person(&cluster, &other, json!({ "sub": "1" })).says("whoami", 3, "/other\": to accept it, set auth.oidc.issuer");
    person(&cluster, &provider, json!({})).says("whoami", 3, "auth.oidc.principalClaim");
}

#[test]
fn a_key_for_backups_can_do_nothing_else() {
    let of_file = "cm_backups_0123456789abcdef";
    let section = format!("[[auth.apiKeys]]\nname = \"own\"\nrole = \"backups\"\nkey = {of_file:?}\n");
    let mut cluster = Cluster::start(1, &section);
    cluster.wait_ready();
    let admin = User::admin(&cluster);
    admin.put("app/k", "v");
    let team = User::with(&cluster, json!({ "name": "team", "grants": [{ "role": "admin", "prefix": "app" }] }));
    team.says("key create mine --backups", 3, "requires admin on everything");
    let created = admin.says("key create nightly --backups --output json", 0, "");
    let created: Value = serde_json::from_str(&created).expect("JSON");
    assert!(!team.says("key list", 0, "team").contains("nightly"));
    team.says("key revoke nightly", 1, "not found");
    team.says("key rotate nightly", 3, "");
    admin.says("key list", 0, "nightly\tbackups");

    let folder = tempfile::tempdir().expect("a folder");
    for key in [text(&created["secret"]), of_file] {
        let user = User { cluster: &cluster, key: key.to_owned(), node: None };
        user.says(&format!("backup {}", folder.path().join(key).display()), 0, "");
        user.says("whoami", 0, "grants: backups");
        for request in
            ["GET config/app/k", "GET namespaces", "GET audit", "GET cluster", "GET keys", "DELETE config/app/k"]
        {
            refused(user.ask(request), 403, "forbidden");
        }
        let consul = cluster.http.get(&format!("{}/v1/kv/app/k", cluster.url(1)), Some(key)).expect("a response");
        assert_eq!(consul.status, 403);
    }

    cluster.node(1).edit(|text| text.replace(&section, ""));
    signal(cluster.node(1).pid(), libc::SIGHUP);
    cluster.node(1).wait_log("SIGHUP: reloaded");
    refused(User { cluster: &cluster, key: of_file.to_owned(), node: None }.ask("GET backup"), 401, "unauthorized");
}

#[test]
fn a_grant_is_deleted_while_the_first_address_hangs() {
    let (cluster, _provider) = start(3);
    User::admin(&cluster).says("grant set payments --claim groups=payments --grant writer", 0, "set grant");
    // It accepts connections, and never responds.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let addresses = format!("http://{},{}", silent.local_addr().expect("an address"), cluster.urls().join(","));
    let deleted = confman(&["grant", "delete", "payments", "--address", &addresses, "--key", ADMIN, "--timeout", "1m"]);
    assert!(printed(&deleted, 0).contains("deleted grant payments"));
}
