//! The commands under a policy that requires stages. No stage passes by itself: an admin advances or aborts it.

use super::*;
use crate::app::{App, Running};
use crate::support::node::wait_end;

/// A command of a writer that runs in the background.
pub(super) struct Job {
    app: App,
    running: Running,
}

impl Job {
    pub fn start(writer: &User<'_>, words: &str, file: &str) -> Job {
        writer.apply("prod");
        let app = App::of(writer.cluster);
        app.write("prod.json", file);
        let running = app.start(&format!("{words} --key"), &writer.key);
        Job { app, running }
    }

    /// The id of its change, once that is rolling out.
    pub fn rolling(&self) -> String {
        self.app.wait_until_has("log", "stage 1 of 1");
        self.app.read("log").split_once("is change ").unwrap().1.split(['.', '\n']).next().unwrap().to_owned()
    }

    #[track_caller]
    pub fn ends(mut self, code: i32, part: &str) -> String {
        let (status, log) = (wait_end("confman", &mut self.running.0), self.app.read("log"));
        assert!(status.code() == Some(code) && log.contains(part), "{status}\n{log}");
        log
    }

    #[track_caller]
    pub fn passes(mut self, admin: &User<'_>, part: &str) -> String {
        let id = self.rolling();
        assert!(self.running.0.try_wait().unwrap().is_none(), "it has ended before the publication");
        admin.says(&format!("change advance {id} --override test"), 0, "published");
        self.ends(0, part)
    }
}

fn with_required_stages() -> Cluster {
    let cluster = one_node();
    cluster.set("prod", "a", "0");
    run(&cluster, "policy set prod --rollout 100%:1h --rollout-principal job --rollout-required");
    cluster
}

fn drafts(admin: &User<'_>) -> Vec<Value> {
    admin.get("changes?state=draft")["items"].as_array().unwrap().clone()
}

#[test]
fn each_writing_command_ends_after_its_publication() {
    let cluster = with_required_stages();
    let (admin, writer) = (User::admin(&cluster), User::create(&cluster, "job", "writer"));
    let entries = || pairs(&admin.get("config/prod")["items"]);
    let revision = || text(&admin.get("config/prod/a")["revision"]).to_owned();
    let first = revision();
    admin.put("staging/a", "4");
    let txn = json!({ "ops": [set("prod", "a", "1"), set("prod", "b", "1")] }).to_string();
    for (words, file, says, after) in [
        ("txn prod.json", txn.as_str(), "updated prod/a: version 2\ncreated prod/b: version 1", "a=1 b=1"),
        ("delete prod b", "", "deleted prod/b", "a=1"),
        ("import prod.json -n prod", r#"{"a":"2"}"#, "updated\tprod\ta", "a=2"),
        (&format!("rollback prod a {first}"), "", "rolled back prod/a", "a=0"),
        ("apply .", r#"{"a":"3"}"#, "applied", "a=3"),
        ("promote staging prod", "", "promoted", "a=4"),
        (&format!("rollback prod --to {first}"), "", "rolled back prod", "a=0"),
    ] {
        Job::start(&writer, words, file).passes(&admin, says);
        assert_eq!(entries(), after, "{words}");
    }

    let before = revision();
    let log = Job::start(&writer, "set prod a 5 --label x:y -o json", "").passes(&admin, "");
    let printed: Value = serde_json::from_str(log.lines().find(|line| line.starts_with('{')).unwrap()).unwrap();
    assert_eq!(printed, admin.get("config/prod/a"));
    // A repair has no stages, but taking back a repair has.
    Job::start(&writer, &format!("rollback prod --to {before}"), "").ends(0, "rolled back prod");
    assert_eq!(entries(), "a=0");
    let repair = admin.get("changes")["items"][0]["id"].clone();
    Job::start(&writer, &format!("change revert {}", text(&repair)), "").passes(&admin, "published");
    assert_eq!(entries(), "a=5");

    let secret = "set prod password --secret --file prod.json --allow-warning stops-instances";
    assert!(!Job::start(&writer, &format!("{secret} -o json"), "hunter2").passes(&admin, "").contains("hunter2"));
    Job::start(&admin, secret, "hunter2").ends(0, "unchanged");
    writer.apply("prod");
    Job::start(&admin, "namespaces delete prod --recursive", "").passes(&admin, "deleted namespace");
    assert_eq!(drafts(&admin).len(), 0);
}

#[test]
fn a_job_that_repeats_continues_or_replaces_its_change() {
    let cluster = with_required_stages();
    let (admin, writer) = (User::admin(&cluster), User::create(&cluster, "job", "writer"));
    writer.says("set prod a 0", 0, "unchanged prod/a: version 1");
    writer.says("delete prod none", 1, "not found");
    User::create(&cluster, "laptop", "reader").apply("prod");
    for (value, hint) in [(1, "one reports as the principal laptop"), (1, "stays a draft"), (2, "rejected change")] {
        writer.says(&format!("set prod a {value}"), 3, hint);
    }
    assert_eq!((drafts(&admin).len(), admin.get("changes")["items"].as_array().unwrap().len()), (1, 2));

    let interrupted = Job::start(&writer, "set prod a 2", "");
    let id = interrupted.rolling();
    assert_eq!(interrupted.running.stop(), Some(143));
    for value in [0, 3] {
        writer.says(&format!("set prod a {value}"), 3, &format!("change {id} is rolling out"));
    }
    let again = Job::start(&writer, "set prod a 2", "");
    assert_eq!(again.rolling(), id);
    let once = "set prod b 1 --idempotency-key once";
    let queued = Job::start(&writer, once, "");
    queued.app.wait_until_has("log", &format!("waiting for change {id}"));
    admin.says(&format!("change abort {id} --reason errors"), 0, "aborted");
    again.ends(1, "errors");
    queued.passes(&admin, "created prod/b: version 1");

    admin.says("set prod b 2 --override test", 0, "version 2");
    writer.says(once, 0, "created prod/b: version 1");
    let compare = json!([{ "namespace": "prod", "key": "b", "revision": null }]);
    let txn = json!({ "compare": compare, "ops": [set("prod", "a", "0")] });
    Job::start(&writer, "txn prod.json", &txn.to_string()).ends(3, "precondition-failed");
    assert_eq!(pairs(&admin.get("config/prod")["items"]), "a=0 b=2");
}

#[test]
fn options_set_and_override_required_stages() {
    let cluster = with_required_stages();
    let (admin, writer) = (User::admin(&cluster), User::create(&cluster, "job", "writer"));
    admin.says("policy set other --rollout-required", 2, "--rollout STAGES");
    run(&cluster, "policy update prod --rollout-min-outcomes 50 --rollout 100%:1h,100%:1h:zone=none");
    for words in ["policy show prod", "policy list"] {
        admin.says(words, 0, "principals job; min outcomes 50; required");
    }
    writer.says("set prod a 1 --propose test --rollout 100%:1s", 3, "omit --rollout");
    writer.says("set prod a 1 --propose test", 0, "created change");
    let change = drafts(&admin).remove(0);
    let id = text(&change["id"]);
    writer.apply("prod");
    admin.says(&format!("change publish {id} --no-rollout"), 3, "--override REASON");
    writer.says(&format!("change publish {id}"), 0, "warning: ");
    let overlay = writer.overlay("prod");
    admin.says(&format!("change advance {id}"), 3, "--override REASON");
    let applied = json!({ "tag": overlay["tag"], "rollout": overlay["rollout"] });
    writer.poll("prod", json!({ "sequence": 2, "applied": applied, "crashed": true })).expect(204);
    writer.says(&format!("change follow {id}"), 1, "canary one of prod: crashed");
    writer.says(&format!("change show {id}"), 0, "canary one of prod: crashed");
    admin.says(&format!("change publish {id} --no-rollout --override test"), 0, "published");

    admin.says("policy update prod --no-rollout-required", 0, "no longer requires stages");
    writer.says("set prod a 2 --no-rollout", 0, "has skipped them");
    writer.says("set prod a 3 --propose test --rollout-min-outcomes 70", 0, "created change");
    assert_eq!(drafts(&admin)[0]["rolloutMinOutcomes"], 70);
}
