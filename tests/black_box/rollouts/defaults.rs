//! The commands under default stages. No stage passes by itself: an admin advances or aborts it.

use super::commands::Job;
use super::*;

fn with_default_stages(stages: &str) -> Cluster {
    let cluster = one_node();
    cluster.set("prod", "a", "0");
    run(&cluster, &format!("policy set prod --rollout {stages}"));
    cluster
}

#[test]
fn a_command_rolls_out_unless_it_skips_the_stages_or_no_instance_would_get_the_write() {
    let cluster = with_default_stages("100%:1h");
    let admin = User::admin(&cluster);
    let writer = User::create(&cluster, "job", "writer");
    assert!(!writer.says("set prod a 1", 0, "version 2").contains("stages"));
    writer.apply("prod?prefix=b");
    writer.says("set prod a 2", 0, "version 3");
    assert_eq!(admin.get("changes")["items"], json!([]));

    let txn = json!({ "ops": [set("prod", "a", "4"), set("prod", "b", "4")] }).to_string();
    for (words, file, says, after) in [
        ("set prod a 3", "", "updated prod/a", "a=3"),
        ("txn prod.json", txn.as_str(), "created prod/b", "a=4 b=4"),
        ("delete prod b", "", "deleted prod/b", "a=4"),
        ("apply .", r#"{"a":"5"}"#, "applied", "a=5"),
    ] {
        Job::start(&writer, words, file).passes(&admin, says);
        assert_eq!(admin.pairs("prod"), after, "{words}");
    }

    let job = Job::start(&writer, "set prod a 6", "");
    job.rolling();
    writer.says("set prod a 7", 3, "--no-rollout");
    writer.says("set prod a 7 --no-rollout", 0, "updated");
    job.ends(1, "an entry has changed");
    writer.send("PUT config/prod/a", json!({ "value": "8" })).expect(200);
}

#[test]
fn a_write_to_a_base_gets_the_stages_of_a_child_that_its_writer_may_not_read() {
    let cluster = with_default_stages("100%");
    let admin = User::admin(&cluster);
    let writer = User::with(&cluster, json!({ "name": "job", "grants": [{ "role": "writer", "prefix": "base" }] }));
    admin.put("base/host", "a");
    admin.inherit("prod", &["base"]).expect(200);
    admin.apply("prod?effective=true");
    writer.says("set base host b", 5, "stage 1 waits for a person");
    assert_eq!(admin.pairs("base"), "host=a");
    assert_eq!(pairs(&admin.overlay("prod?effective=true")["items"]), "a=0 host=b");
    admin.says(&format!("change advance {}", text(&admin.get("changes")["items"][0]["id"])), 0, "published");
    assert_eq!(admin.pairs("base"), "host=b");

    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("base.yaml"), "host: d\n").unwrap();
    let apply = format!("apply {} --propose later", folder.path().display());
    let txn = json!({ "ops": [set("base", "host", "e")] }).to_string();
    for (words, input) in [
        ("set base host c --propose later", ""),
        ("delete base host --propose later", ""),
        (&apply, ""),
        ("change new --reason later --file -", &txn),
    ] {
        let (code, printed) = writer.run(words, input);
        assert!(code == 0 && printed.contains("created"), "{words}: {printed}");
        assert_eq!(admin.get("changes")["items"][0]["rollout"]["stages"], json!([{ "percent": 100 }]), "{words}");
    }
}

#[test]
fn new_parents_reach_instances_only_on_request() {
    let cluster = with_default_stages("100%");
    let admin = User::admin(&cluster);
    admin.put("good/pool", "5");
    admin.put("bad/pool", "0");
    admin.says("namespaces set prod --parent good", 0, "good");
    admin.apply("prod?effective=true");
    admin.says("namespaces set prod --parent bad", 3, "--no-rollout");
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("prod.yaml"), "confman: namespace/v1\nparents: [bad]\nentries: {a: '0'}\n")
        .unwrap();
    admin.says(&format!("apply {}", folder.path().display()), 3, "--no-rollout");
    assert_eq!(admin.pairs("prod?effective=true"), "a=0 pool=5");
    admin.says("namespaces set prod --parent good --parent bad", 0, "bad");
    admin.says("namespaces set prod --parent bad --no-rollout", 0, "bad");
}

#[test]
fn only_a_repair_goes_back_without_stages_also_for_an_admin() {
    let cluster = with_default_stages("100%");
    let admin = User::admin(&cluster);
    let write = |value: &str| {
        admin.put("prod/a", value);
        admin.apply("prod");
        text(&admin.get("config/prod/a")["revision"]).to_owned()
    };
    let abort = || {
        let id = admin.get("changes?state=scheduled")["items"][0]["id"].clone();
        admin.says(&format!("change abort {} --reason test", text(&id)), 0, "aborted");
    };
    let [first, second, _] = ["1", "2", "3"].map(write);
    for words in [format!("rollback prod a {first}"), format!("rollback prod --to {first}")] {
        assert!(admin.says(&words, 5, "waits for a person").contains("this needs stages, because"));
        abort();
    }
    admin.says(&format!("rollback prod a {second}"), 0, "rolled back");
    admin.says(&format!("revert {}", write("4")), 0, "reverted");
    admin.says(&format!("rollback prod a {first} --no-rollout"), 0, "rolled back");

    // The revert of a plain write is judged as a draft.
    admin.put("prod/port", "5432");
    let created = text(&admin.get("config/prod/port")["revision"]).to_owned();
    admin.put("prod/address", "db:${port:-0}");
    admin.says(&format!("revert {created}"), 5, "waits for a person");
    abort();

    // Without the entry that this change has created, the newer reference would break.
    let change = admin.propose(draft(&[set("prod", "host", "db")]));
    admin.says(&format!("change publish {} --no-rollout", text(&change["id"])), 0, "published");
    admin.put("prod/url", "db://${host}");
    let revert = format!("change revert {} --allow-warning broken-reference", text(&change["id"]));
    admin.says(&revert, 5, "waits for a person");
    abort();
    admin.says(&format!("{revert} --no-rollout"), 0, "reverted");
}

#[test]
fn a_write_that_makes_no_difference_to_any_canary_is_published() {
    let cluster = with_default_stages("100%:1h");
    let writer = User::create(&cluster, "job", "writer");
    let job = Job::start(&writer, "set prod unused 1", "");
    let overlay = writer.overlay("prod");
    let applied = json!({ "tag": overlay["tag"], "rollout": overlay["rollout"] });
    writer.poll("prod", json!({ "sequence": 2, "applied": applied, "unaffected": true })).expect(200);
    job.ends(0, "created prod/unused");
}
