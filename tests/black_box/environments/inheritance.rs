//! Parents, and what they mean for reads, watches, grants and policies.

use std::collections::BTreeMap;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use crate::groups::{join, run, run_with};
use crate::support::http::Http;
use crate::support::{ADMIN, Cluster, SuchThat, binary, wait_for};
use crate::user::{User, draft, refused, set, text};

/// For each key, its value and the namespace that stores it.
type Shown = BTreeMap<String, (String, String)>;

#[derive(Default)]
struct Model {
    entries: BTreeMap<(&'static str, String), String>,
    parents: BTreeMap<&'static str, Vec<&'static str>>,
}

impl Model {
    fn effective(&self, namespace: &str) -> Shown {
        let mut shown = Shown::new();
        self.parents.get(namespace).into_iter().flatten().rev().for_each(|parent| shown.extend(self.effective(parent)));
        let own = self.entries.iter().filter(|((of, _), _)| *of == namespace);
        shown.extend(own.map(|((of, key), value)| (key.clone(), (value.clone(), (*of).to_owned()))));
        shown
    }
}

fn pair(entry: &Value) -> (String, (String, String)) {
    assert_eq!(entry["namespace"], "e/app");
    let source = entry["from"].as_str().unwrap_or("e/app");
    (text(&entry["key"]).to_owned(), (text(&entry["value"]).to_owned(), source.to_owned()))
}

/// Applies the events after `from` to what a client knows. Each must change something, and name what it replaces.
fn follow(user: &User<'_>, known: &mut Shown, from: &mut String) {
    loop {
        let page = user.get(&format!("watch?namespace=e/app&effective=true&wait=0s&from={from}"));
        let events = page["events"].as_array().expect("events");
        for event in events {
            let after = event.get("entry").map(|entry| pair(entry).1);
            let before = known.remove(text(&event["key"]));
            assert_eq!(before, event.get("previous").map(|entry| pair(entry).1), "{event}");
            assert_ne!(before, after, "{event}");
            known.extend(after.map(|after| (text(&event["key"]).to_owned(), after)));
        }
        if std::mem::replace(from, text(&page["next"]).to_owned()) == *from {
            return;
        }
    }
}

#[test]
fn effective_reads_and_watches_equal_a_model_also_on_a_gateway() {
    const NAMES: [&str; 4] = ["e/app", "e/eu", "e/team", "e/base"];
    let mut cluster = Cluster::start(1, "");
    join(&mut cluster, 2, "add --learner");
    let (admin, mut model, mut rng) = (User::admin(&cluster), Model::default(), StdRng::seed_from_u64(1));
    let escaped = |namespace: &str| namespace.replace('/', "%2F");
    let start = NAMES.map(|name| admin.inherit(&escaped(name), &[]).expect(201).json())[3]["revision"].clone();
    let mut past = vec![(text(&start).to_owned(), Shown::new())];
    let (mut known, mut position, mut etag) = (Shown::new(), past[0].0.clone(), String::new());
    for step in 0..80 {
        if step == 40 {
            run(&cluster, "group split e");
        }
        let (n, key) = (rng.random_range(0..NAMES.len()), format!("k{}", rng.random_range(0..4)));
        let written = match rng.random_range(0..6) {
            0 | 1 if n < 3 => {
                let parents = Vec::from_iter(NAMES[n + 1..].sample(&mut rng, step % 3 + usize::from(n == 0)).copied());
                model.parents.insert(NAMES[n], parents.clone());
                admin.inherit(&escaped(NAMES[n]), &parents)
            }
            2 if model.entries.remove(&(NAMES[n], key.clone())).is_some() => {
                admin.ask(&format!("DELETE config/{}/-/{key}", NAMES[n]))
            }
            _ => {
                model.entries.insert((NAMES[n], key.clone()), step.to_string());
                admin.send("POST txn", json!({ "ops": [set(NAMES[n], &key, &step.to_string())] }))
            }
        };
        let (user, expected) = (admin.on(step as u64 % 2 + 1), model.effective("e/app"));
        let revision = written.with_status(&[200, 204]).unwrap().header("x-confman-version").to_owned();
        let list = user.send_with(
            "GET config/e%2Fapp?effective=true",
            &[("If-None-Match", &format!("\"x\", {etag}"))],
            Value::Null,
        );
        assert!(list.status == 200 || past.last().is_some_and(|(_, before)| *before == expected), "step {step}");
        etag = list.header("etag").to_owned();
        past.push((revision, expected.clone()));
        let (at, then) = past.choose(&mut rng).expect("a revision");
        let pages = cluster.pages(user.node.expect("a node"), &format!("/config/e%2Fapp?effective=true&at={at}"));
        assert_eq!(Shown::from_iter(pages.iter().map(pair)), *then, "at {at}");
        let entry = user.ask(&format!("GET config/e/app/-/{key}?effective=true"));
        assert_eq!((entry.status == 200).then(|| pair(&entry.json()).1).as_ref(), expected.get(&key));
        let diff = user.get(&format!("diff/e%2Fapp?effective=true&from={at}"));
        let value = |shown: &Shown, key: &String| shown.get(key).map(|(value, _)| value.clone());
        let keys = (0..4).map(|n| format!("k{n}")).filter(|key| value(then, key) != value(&expected, key));
        assert!(
            diff["items"].as_array().expect("items").iter().map(|item| text(&item["key"]).to_owned()).eq(keys),
            "{diff}"
        );
        follow(&user, &mut known, &mut position);
        assert_eq!(known, expected, "step {step}");
    }
    for node in [1, 2] {
        let (mut known, mut position) = (Shown::new(), past[0].0.clone());
        follow(&admin.on(node), &mut known, &mut position);
        assert_eq!(known, model.effective("e/app"));
    }
    admin.verify_audit();
}

#[test]
fn a_waiting_watch_is_woken_by_a_parent_and_by_new_parents() {
    let cluster = Cluster::start(1, "");
    let admin = User::admin(&cluster);
    admin.put("base/a", "1");
    let mut from = text(&admin.put("app/own", "1")["revision"]).to_owned();
    let steps: [(&dyn Fn(), &str); 2] =
        [(&|| drop(admin.inherit("app", &["base"]).expect(200)), "a"), (&|| drop(admin.put("base/b", "2")), "b")];
    for (step, key) in steps {
        let url = format!("{}/api/v1/watch?namespace=app&effective=true&wait=5m&from={from}", cluster.url(1));
        let waiting = std::thread::spawn(move || Http::new().get(&url, Some(ADMIN)));
        let is_watched = |text: &String| text.lines().any(|line| line.starts_with("confman_watchers 1"));
        wait_for("a watcher", || crate::metrics::scrape(&cluster, 1).such_that(is_watched));
        step();
        let page = waiting.join().expect("no panic").expect("a response").json();
        assert_eq!((&page["events"][0]["key"], &page["events"][0]["entry"]["from"]), (&json!(key), &json!("base")));
        from = text(&page["next"]).to_owned();
    }
}

#[test]
fn parents_have_limits_and_need_rights() {
    let cluster = Cluster::start(1, "");
    let admin = User::admin(&cluster);
    let conflict = |answer, part: &str| {
        let problem = refused(answer, 409, "inheritance-conflict");
        assert!(text(&problem["detail"]).contains(part), "{problem}");
    };
    admin.put("n0/k", "v");
    conflict(admin.inherit("n1", &["absent"]), "does not exist");
    (1..8).for_each(|n| drop(admin.inherit(&format!("n{n}"), &[&format!("n{}", n - 1)]).expect(201)));
    conflict(admin.inherit("n8", &["n7"]), "8 levels");
    admin.put("top/k", "v");
    conflict(admin.inherit("n0", &["top"]), "8 levels");
    conflict(admin.inherit("n0", &["n3"]), "itself");
    conflict(admin.inherit("wide", &["top", "n0", "n1", "n2", "n3", "n4", "n5", "n6", "n7"]), "8 parents");
    conflict(admin.ask("DELETE namespaces/n6"), "n7 inherits");
    assert_eq!(refused(admin.ask("GET config/n7/k"), 404, "not-found")["from"], "n0");
    let kept = admin.send("PUT namespaces/n7", json!({ "description": "d", "owner": "o" })).expect(200).json();
    assert_eq!(kept["parents"], json!(["n6"]));
    assert_eq!(admin.inherit("n7", &["n5"]).expect(200).json()["owner"], "o");
    admin.ask("DELETE namespaces/n6").expect(204);
    let split = run_with(&binary(), &cluster, "group split n7");
    assert!(String::from_utf8_lossy(&split.stderr).contains("inheritance from n5 to n7"), "{split:?}");

    let key = |name: &str, grants: Value| User::with(&cluster, json!({ "name": name, "grants": grants }));
    let writer = key("writer", json!([{ "role": "writer", "prefix": "n7" }]));
    assert_eq!(writer.pairs("n7?effective=true"), "k=v");
    writer.inherit("n7", &[]).expect(403);
    writer.ask("DELETE namespaces/n7").expect(403);
    let team = key("team", json!([{ "role": "admin", "prefix": "own" }, { "role": "reader", "prefix": "n1" }]));
    for parent in ["n1", "absent"] {
        team.inherit("own", &[parent]).expect(403);
    }
    admin.verify_audit();
}

#[test]
fn approvals_and_schemas_hold_for_what_is_inherited() {
    let cluster = Cluster::start(1, "");
    let admin = User::admin(&cluster);
    let policy = |prefix: &str, policy: Value| admin.send(&format!("PUT policies/{prefix}"), policy);
    let short = json!({ "schemas": { "k": { "maxLength": 2 } } });
    admin.put("base/k", "long");
    admin.inherit("eu", &["base"]).expect(201);
    admin.put("prod%2Fa/k", "ok");
    policy("prod", short.clone()).expect(201);
    refused(admin.inherit("prod%2Fa", &["eu"]), 422, "schema-violation");
    admin.put("base/k", "ok");
    admin.inherit("prod%2Fa", &["eu"]).expect(200);
    let long = || admin.send("PUT config/base/k", json!({ "value": "long" }));
    assert_eq!(refused(long(), 422, "schema-violation")["violations"][0]["policy"], "prod");
    admin.ask("DELETE policies/prod").expect(204);
    long().expect(200);
    refused(policy("prod", short.clone()), 422, "schema-violation");
    admin.put("base/k", "ok");
    policy("prod", short).expect(201);
    long().expect(422);
    admin.inherit("eu", &[]).expect(200);
    long().expect(200);

    let one = json!({ "approvals": 1 });
    refused(policy("prod", one.clone()), 409, "inheritance-conflict");
    policy("eu", one.clone()).expect(201);
    policy("prod", one).expect(200);
    refused(admin.ask("DELETE policies/eu"), 409, "inheritance-conflict");
    refused(policy("eu", json!({ "approvals": 1, "selfApproval": true })), 409, "inheritance-conflict");
    refused(admin.inherit("prod%2Fb", &["base"]), 409, "inheritance-conflict");
    refused(admin.inherit("prod%2Fb", &["eu"]), 403, "change-required");
    admin.inherit("prod%2Fb?override=new", &["eu"]).expect(201);
    let change = admin.propose(draft(&[set("eu", "k", "1"), set("eu", "other", "1")]));
    assert_eq!(change["diff"][0]["reaches"], json!(["prod/b"]));
    assert_eq!(change["diff"][1]["reaches"], json!(["prod/a", "prod/b"]));
    // The other operations of a change add and remove overrides.
    let uncover = json!({ "delete": { "namespace": "prod/a", "key": "k" } });
    let change = admin.propose(draft(&[set("eu", "k", "1"), set("prod/b", "k", "2"), uncover]));
    assert_eq!(change["diff"][0]["reaches"], json!(["prod/a"]));
    refused(admin.ask("DELETE namespaces/prod%2Fb"), 403, "change-required");
    admin.ask("DELETE namespaces/prod%2Fb?override=gone").expect(204);
}

#[test]
fn a_plain_cursor_continues_no_effective_list() {
    let cluster = Cluster::start(1, "");
    let admin = User::admin(&cluster);
    let first = admin.put("base/a", "1");
    admin.put("app/b", "1");
    admin.put("app/c", "1");
    admin.inherit("app", &["base"]).expect(200);
    for list in ["config/app?limit=1".to_owned(), format!("diff/app?limit=1&from={}", text(&first["revision"]))] {
        let next = format!("{list}&cursor={}", text(&admin.get(&list)["pagination"]["nextCursor"]));
        assert_eq!(admin.get(&next)["items"][0]["key"], "c");
        refused(admin.ask(&format!("GET {next}&effective=true")), 400, "invalid-cursor");
    }
}
