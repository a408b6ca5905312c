//! What `confman recent` says about failing instances, and when it advises a revert.

use serde_json::{Value, json};

use super::with_keys;
use crate::groups::run;
use crate::support::{SuchThat, wait_for};
use crate::user::{User, set, text};

/// A process that reports by REST.
struct Process<'a> {
    user: &'a User<'a>,
    namespace: String,
    report: Value,
    resolves: bool,
}

impl<'a> Process<'a> {
    fn start(user: &'a User<'a>, namespace: &str, name: &str, number: u32) -> Process<'a> {
        let report = json!({ "name": name, "process": number.to_string() });
        Process { user, namespace: namespace.to_owned(), report, resolves: false }
    }

    fn send(&self) -> Value {
        let request = format!("POST instances/{}?effective=true&wait=0s&resolve={}", self.namespace, self.resolves);
        let response = self.user.send(&request, self.report.clone()).with_status(&[200, 204]).expect("a poll");
        if response.status == 200 { response.json() } else { Value::Null }
    }

    /// Gets new values. Returns what a report says about them.
    fn receive(&mut self) -> Value {
        let values = self.send();
        self.report["seen"] = values["tag"].clone();
        json!({ "tag": values["tag"], "revision": values["revision"] })
    }

    fn runs(mut self) -> Process<'a> {
        self.report["applied"] = self.receive();
        self.send();
        self
    }

    /// Gets new values, and fails on them with these members.
    fn fails(mut self, members: Value) -> Process<'a> {
        self.report["rejected"] = json!({ "tag": self.receive()["tag"] });
        for (member, value) in members.as_object().expect("an object") {
            let place =
                if ["key", "error"].contains(&&**member) { &mut self.report["rejected"] } else { &mut self.report };
            place[member] = value.clone();
        }
        self.send();
        self
    }

    fn dies(self) -> Process<'a> {
        self.fails(json!({ "crashed": true, "death": "failed" }))
    }
}

fn revision(written: Value) -> Value {
    written["revision"].clone()
}

/// A process of `app` runs a good value, and then a bad one. Also returns the revision of that.
fn on_a_bad_value<'a>(admin: &'a User<'a>) -> (Process<'a>, Value) {
    admin.put("app/pool", "10");
    let process = Process::start(admin, "app", "web", 1).runs();
    let bad = revision(admin.put("app/pool", "0"));
    (process.runs(), bad)
}

#[track_caller]
fn problem(user: &User<'_>) -> Value {
    let mut problems = user.get("recent")["problems"].take();
    assert_eq!(problems.as_array().map(Vec::len), Some(1), "{problems}");
    problems[0].take()
}

fn shown(problem: &Value) -> Value {
    problem["writes"].as_array().into_iter().flatten().map(|row| row["revision"].clone()).collect()
}

#[test]
fn services_that_die_on_one_write_to_their_base_are_one_problem_until_they_are_back() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("base/pool", "10");
    admin.put_secret("base/password", "old");
    let fleet = ["a", "b", "c"].map(|namespace| {
        admin.inherit(namespace, &["base"]).expect(201);
        Process::start(&admin, namespace, "web", 1).runs()
    });
    let mut ops = Vec::from_iter((0..6).map(|n| set("base", &format!("k{n}"), "1")));
    ops.extend([set("base", "pool", "0"), set("base", "password", "new")]);
    let bad = revision(admin.send("POST txn", json!({ "ops": ops })).expect(200).json());
    drop(fleet.map(Process::dies));

    let found = problem(&admin);
    assert_eq!([&found["others"], &found["failing"], &found["healthy"]], [&json!(["b", "c"]), &json!(3), &json!(0)]);
    let command = format!("revert {} --secrets", text(&bad));
    admin.says("recent", 0, "a writer of base can take it back");
    let reader = User::with(&cluster, json!({ "name": "on-call", "grants": [{ "role": "reader", "prefix": "b" }] }));
    assert_eq!(problem(&reader)["revert"], json!({ "revisions": [bad], "hasSecrets": true, "secrets": [] }));
    assert_eq!(admin.get("recent?namespace=base")["problems"], json!([]));

    admin.put("base/log", "debug");
    admin.says("recent", 0, &format!("the secrets base/password:\n    confman {command}\n"));
    run(&cluster, &format!("{command} --yes"));
    let found = problem(&admin);
    assert_eq!(found["message"], "3 of 3 instances in 3 namespaces have crashed, and have not come back");
    assert_eq!([&shown(&found), &found["revert"]], [&json!([]), &Value::Null]);
    for namespace in ["a", "b", "c"] {
        Process::start(&admin, namespace, "web", 2).runs();
    }
    assert_eq!(admin.get("recent")["problems"], json!([]));
}

#[test]
fn there_is_no_advice_unless_the_evidence_leaves_one_write() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let assert_doubt = |namespace: &str, writes: Value| {
        let found = admin.get(&format!("recent?namespace={namespace}"))["problems"][0].take();
        assert_eq!(
            [&shown(&found), &found["after"], &found["revert"]],
            [&writes, &Value::Null, &Value::Null],
            "{found}"
        );
        assert!(!admin.says(&format!("recent {namespace}"), 0, "does not prove").contains("    confman revert"));
    };
    // One new host fails, and others run the same values.
    let rotation = revision(admin.put_secret("host/password", "new"));
    Process::start(&admin, "host", "a", 1).runs();
    Process::start(&admin, "host", "new", 1).dies();
    assert_doubt("host", json!([rotation]));

    // Two writes have arrived together.
    admin.put("two/pool", "10");
    let process = Process::start(&admin, "two", "a", 1).runs();
    let writes = [admin.put("two/pool", "0"), admin.put("two/log", "debug")].map(revision);
    process.dies();
    assert_doubt("two", json!([writes[1], writes[0]]));

    // Something else has ended the program. Version 0.5.0 says that in a sentence.
    for (namespace, how) in
        [("new", json!({ "death": "killed" })), ("old", json!({ "error": "the command died: signal: 9 (SIGKILL)" }))]
    {
        let first = revision(admin.put(&format!("{namespace}/pool"), "10"));
        let mut process = Process::start(&admin, namespace, "a", 1).runs();
        process.report["rejected"] =
            json!({ "tag": process.report["seen"], "error": how["error"].as_str().unwrap_or("") });
        process.report["crashed"] = json!(true);
        how.get("death").into_iter().for_each(|death| process.report["death"] = death.clone());
        process.send();
        assert_doubt(namespace, json!([first]));
    }
}

#[test]
fn a_write_after_the_failure_is_never_blamed_and_a_failed_fix_goes_too() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let (mut process, bad) = on_a_bad_value(&admin);
    process.report["crashed"] = json!(true);
    process.send();
    admin.put("app/log", "debug");
    Process::start(&admin, "app", "web", 2).dies();
    assert_eq!(problem(&admin)["revert"]["revisions"], json!([bad]));

    let fix = revision(admin.put("app/pool", "00"));
    Process::start(&admin, "app", "web", 3).dies();
    let found = problem(&admin);
    assert_eq!([&shown(&found), &found["revert"]["revisions"]], [&json!([bad]), &json!([fix, bad])]);
    run(&cluster, &format!("revert {} {} --yes", text(&fix), text(&bad)));
    assert_eq!(admin.pairs("app"), "log=debug pool=10");
    assert_eq!(problem(&admin)["revert"], Value::Null);
    Process::start(&admin, "app", "web", 4).runs();
    assert_eq!(admin.get("recent")["problems"], json!([]));
}

#[test]
fn a_write_to_the_target_of_a_reference_is_a_suspect() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("app/port", "5432");
    admin.put("app/address", "db:${port}");
    admin.put("app/url", "postgres://${address}/shop");
    let bad = revision(admin.put("app/port", "many"));
    admin.put("app/log", "debug");
    Process { resolves: true, ..Process::start(&admin, "app", "web", 1) }.fails(json!({ "key": "url", "error": "no" }));
    assert_eq!(shown(&problem(&admin)), json!([bad]));
}

#[test]
fn the_advice_has_a_whole_series_and_no_write_beside_it() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("app/pool", "10");
    let process = Process::start(&admin, "app", "web", 1).runs();
    let write = |op: Value| {
        let written = admin.send_with("POST txn", &[("x-confman-series", "job")], json!({ "ops": [op] }));
        revision(written.expect(200).json())
    };
    let parts = [set("app", "pool", "0"), set("app", "log", "debug")].map(write);
    write(set("other", "pool", "0"));
    admin.put("other/later", "1");
    process.dies();
    let command = format!("revert {} {} --series", text(&parts[1]), text(&parts[0]));
    admin.says("recent", 0, &format!("    confman {command}\n"));
    run(&cluster, &format!("{command} --yes"));
    assert_eq!([admin.pairs("app"), admin.pairs("other")], ["pool=10", "later=1"]);
}

#[test]
fn a_rejected_key_leaves_its_write() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("app/pool", "10");
    let process = Process::start(&admin, "app", "web", 1).runs();
    admin.put("app/log", "info");
    let bad = revision(admin.put("app/pool", "ten"));
    admin.put("app/color", "red");
    process.fails(json!({ "key": "pool", "error": "no number" }));
    let printed = admin.says("recent", 0, "Wrong now:\n  app: 1 of 1 instance rejects its values: pool: no number");
    assert!(printed.contains(&format!("pool: 10 -> ten\n    confman revert {}\n", text(&bad))), "{printed}");
}

#[test]
fn instances_that_fail_nearly_all_requests_are_a_problem() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let (mut process, bad) = on_a_bad_value(&admin);
    let (mut ok, mut failed) = (0, 0);
    let mut serve = |more_ok: u64, more_failed: u64| {
        (ok, failed) = (ok + more_ok, failed + more_failed);
        process.report["outcomes"] = json!({ "ok": ok, "failed": failed });
        process.send();
        admin.get("recent")["problems"].take()
    };
    let found = wait_for("the problem", || serve(1, 20).such_that(|problems| *problems != json!([])));
    assert_eq!([&found[0]["kind"], &found[0]["revert"]["revisions"]], [&json!("failing-requests"), &json!([bad])]);
    admin.says("instances app", 0, "1 current; 1 failing nearly all requests");
    let metrics = cluster.http.send("GET", &format!("{}/metrics", cluster.url(1)), &[("X-API-Key", &admin.key)], None);
    assert!(metrics.expect("a response").body.contains("confman_instance_processes_failing_requests 1"));
    assert_eq!(serve(20, 1), json!([]));
}
