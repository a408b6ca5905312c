//! The writes of one command: how `recent` and the audit log show them, and their revert.

use serde_json::{Value, json};

use super::with_keys;
use crate::groups::run;
use crate::user::{User, draft, set, text};

impl User<'_> {
    /// Returns the revision.
    fn write_in(&self, series: &str, ops: &[Value]) -> String {
        let written = self.send_with("POST txn", &[("x-confman-series", series)], json!({ "ops": ops }));
        text(&written.expect(200).json()["revision"]).to_owned()
    }

    fn import(&self, namespace: &str, count: usize, value: &str) {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("app.properties");
        std::fs::write(&file, (0..count).map(|n| format!("k{n}={value}\n")).collect::<String>()).expect("a file");
        self.says(&format!("import {} --namespace {namespace}", file.display()), 0, "");
    }

    fn count(&self, namespace: &str, value: &str) -> usize {
        self.says(&format!("export {namespace}"), 0, "").matches(&format!(r#""value":"{value}""#)).count()
    }

    /// The command that `recent` prints for its newest row.
    fn advice(&self) -> String {
        let printed = self.says("recent --limit 1", 0, "the whole series with: confman ");
        let (_, rest) = printed.split_once("the whole series with: confman ").expect("it was printed");
        rest.lines().next().expect("a line").to_owned()
    }
}

#[test]
fn the_revert_of_an_import_takes_back_all_of_it_and_nothing_else() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.import("large", 1100, "old");
    admin.import("good", 600, "new");
    admin.import("large", 1200, "bad");
    admin.says("recent --limit 1", 0, "... at least 1200 entries in 3 revisions");
    admin.says("recent", 0, "... 1200 entries in 3 revisions");

    let command = admin.advice();
    let part = command.strip_suffix(" --series").expect("the option");
    assert!(admin.says(&format!("{part} --yes"), 3, "2 of its revisions would stay").contains("add --series"));
    admin.says(&command, 0, "1200 changes");
    assert_eq!([admin.count("large", "old"), admin.count("large", "bad"), admin.count("good", "new")], [1100, 0, 600]);

    // The revert is a series too.
    admin.says(&admin.advice(), 0, "1200 changes");
    assert_eq!(admin.count("large", "bad"), 1200);

    // So is the deletion of a namespace with its entries.
    admin.says("namespaces set child --parent good", 0, "");
    admin.put("child/own", "kept");
    admin.says("namespaces delete child --recursive --yes", 0, "deleted namespace");
    admin.says(&admin.advice(), 0, "reverted the series");
    assert_eq!(admin.count("child", "kept"), 1);
    assert_eq!(admin.get("namespaces/child")["parents"], json!(["good"]));
    admin.verify_audit();
}

#[test]
fn a_series_spans_groups_and_drafts_and_belongs_to_one_principal() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let team = User::with(&cluster, json!({ "name": "team", "grants": [{ "role": "writer", "prefix": "a" }] }));
    admin.put("a/x", "old");
    admin.put("a/y", "old");
    let first = admin.write_in("job", &[set("a", "x", "bad"), set("b", "x", "bad")]);
    run(&cluster, "group split b");
    team.write_in("job", &[set("a", "y", "kept"), set("a", "z", "kept")]);
    admin.write_in("job", &[set("b", "y", "bad")]);
    let change = admin.send_with("POST changes", &[("x-confman-series", "job")], draft(&[set("a", "y", "bad")]));
    admin.step("publish", &change.expect(201).json()).expect(200);

    let newest = admin.get("recent")["items"][0].clone();
    let events = admin.says(&format!("audit --series {}", text(&newest["series"])), 0, "");
    assert_eq!(events.matches("config.set").count(), 4, "{events}");
    admin.says("recent --limit 1", 0, "4 entries in 3 revisions");

    let command = format!("revert {} --series", text(&newest["revision"]));
    team.says(&command, 3, "entries that your key may not read");
    team.says(&format!("{command} --namespace a --dry-run"), 0, "dry run: 2 changes");
    let plan = admin.send("POST plans", json!({ "revert": { "revision": first, "series": true } })).expect(200).json();
    assert_eq!(plan["steps"].as_array().map(Vec::len), Some(4), "{plan}");
    admin.says(&command, 0, "4 changes");
    assert_eq!([admin.pairs("a"), admin.pairs("b")], ["x=old y=kept z=kept", ""]);
}

#[test]
fn nothing_of_a_series_is_reverted_if_a_part_has_changed() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let first = admin.write_in("job", &[set("a", "x", "1")]);
    let second = admin.write_in("job", &[set("a", "y", "1")]);
    admin.put("a/x", "2");
    admin.says(&format!("revert {second} --series"), 3, "a/x: it has changed since");
    admin.says(&format!("revert {first} {second}"), 3, "a/x: it has changed since");
    assert_eq!(admin.pairs("a"), "x=2 y=1");
    admin.says(&format!("revert {second} --allow-warning partial-series"), 0, "1 change");
    admin
        .send_with("POST txn", &[("x-confman-series", "two words")], json!({ "ops": [set("a", "z", "1")] }))
        .expect(400);
}

#[test]
fn the_revert_of_a_folder_restores_its_parents_and_says_what_stays() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("old/pool", "10");
    admin.put("new/pool", "20");
    admin.inherit("shop", &["old"]).expect(201);
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().display();
    admin.says(&format!("pull {path}"), 0, "");
    for file in std::fs::read_dir(folder.path()).expect("a folder").map(|file| file.expect("a file").path()) {
        let old = std::fs::read_to_string(&file).expect("a text");
        std::fs::write(&file, old.replace("[old]", "[new]").replace("- old", "- new").replace("20", "30"))
            .expect("a file");
    }
    std::fs::write(folder.path().join("added.yaml"), "confman: namespace/v1\nparents: [new]\nentries: {}\n")
        .expect("a file");
    admin.says(&format!("apply {path} --yes"), 0, "applied");
    assert_eq!(admin.get("namespaces/shop")["parents"], json!(["new"]));

    admin.says(&admin.advice(), 0, "confman namespaces delete added");
    assert_eq!(admin.get("namespaces/shop")["parents"], json!(["old"]));
    assert_eq!(admin.pairs("new"), "pool=20");
}
