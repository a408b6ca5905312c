//! `confman pull` and `apply`.

use std::fs;
use std::path::PathBuf;

use serde_json::{Value, json};

use super::with_keys;
use crate::groups::run;
use crate::user::{User, text};

pub(super) struct Folder(tempfile::TempDir);

impl Folder {
    pub fn new() -> Folder {
        Folder(tempfile::tempdir().expect("a folder"))
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// A command with this folder as its last argument.
    pub fn with(&self, words: &str) -> String {
        format!("{words} {}", self.0.path().display())
    }

    pub fn write(&self, name: &str, content: &str) {
        fs::create_dir_all(self.path(name).parent().expect("a folder")).expect("a folder");
        fs::write(self.path(name), content).expect("a file");
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).expect("a file")
    }

    pub fn edit(&self, name: &str, old: &str, new: &str) {
        assert!(self.read(name).contains(old), "{}", self.read(name));
        self.write(name, &self.read(name).replace(old, new));
    }
}

#[test]
fn a_folder_is_pulled_edited_and_applied() {
    let (cluster, folder) = (with_keys(1), Folder::new());
    let (admin, reader) = (User::admin(&cluster), User::create(&cluster, "reader", "reader"));
    admin.send("PUT config/shop%2Fprod/limits", json!({ "value": "{ \"a\": 1 }", "type": "json" })).expect(201);
    admin.put("shop%2Fprod/db.host", "one");
    admin.put_secret("shop%2Fprod/db.password", "hunter2");
    admin.put("shopping/other", "x");
    admin.says(&folder.with("pull -n sho"), 1, "namespace not found");
    admin.says(&folder.with("pull -n shop"), 0, "pulled 1 namespace, 1 file changed");
    assert!(!folder.read("shop/prod.yaml").contains("hunter2"));
    reader.says(&folder.with("apply --check --prune"), 0, "nothing to change");
    folder.edit("shop/prod.yaml", "entries:", "# a comment\nentries:");
    admin.says(&folder.with("pull -n shop"), 0, "0 files changed");

    folder.edit("shop/prod.yaml", "host: one", "host: two");
    folder.edit("shop/prod.yaml", "# a comment", "parents: [shop/base]");
    folder.write("shop/base.env", "TIMEOUT=30\n");
    admin.put("shop%2Fprod/stray", "s");
    reader.says(&folder.with("apply --check"), 7, "- db.host: one\n+ db.host: two\n");
    let printed = reader.says(&folder.with("apply --check --prune -o json"), 7, "");
    let plan: Value = serde_json::from_str(printed.lines().next().expect("a line")).expect("JSON");
    assert_eq!((plan["items"].as_array().map(Vec::len), &plan["items"][2]["change"]), (Some(3), &json!("removed")));
    reader.says(&folder.with("apply"), 3, "Nothing was written");
    admin.says(&folder.with("apply --prune"), 0, "applied 4 changes in 2 namespaces");
    let all = r#"TIMEOUT=30 db.host=two db.password=hunter2 limits={ "a": 1 }"#;
    assert_eq!((admin.pairs("shop%2Fprod?effective=true"), admin.pairs("shopping")), (all.into(), "other=x".into()));
    assert_eq!(
        admin.get("config/shop%2Fbase/TIMEOUT")["revision"],
        admin.get("config/shop%2Fprod/db.host")["revision"]
    );
    admin.says(&folder.with("pull -n shop"), 0, "base.env: it was written by hand");

    folder.write("shop/base.env", "");
    admin.says(&folder.with("apply --prune"), 2, "--allow-empty");
    folder.edit("shop/prod.yaml", "- db.password", "- db.token");
    admin.says(&folder.with("apply"), 3, "the secret db.token does not exist");
    std::os::unix::fs::symlink(folder.path("shop"), folder.path("shopping")).expect("a link");
    admin.says(&folder.with("pull"), 2, "symbolic link");
}

#[test]
fn schemas_and_quotas_are_checked_for_a_reader_and_over_all_transactions() {
    let (cluster, folder) = (with_keys(1), Folder::new());
    let (admin, reader) = (User::admin(&cluster), User::create(&cluster, "reader", "reader"));
    admin.send("PUT policies/prod", json!({ "schemas": { "port": { "type": "integer" } } })).expect(201);
    folder.write("base.yaml", "port: high\n");
    folder.write("prod.yaml", "confman: namespace/v1\nparents: [base]\nentries: {}\n");
    reader.says(&folder.with("apply --check"), 3, "base.yaml: line 1: port: ");
    folder.write("base.yaml", &String::from_iter((0..600).map(|n| format!("k{n}: {n}\n"))));
    admin.send("PUT quotas/base", json!({ "maxEntries": 599 })).expect(200);
    admin.says(&folder.with("apply"), 3, "allows 599 entries, and the plan needs 600");
    admin.ask("GET namespaces/base").expect(404);
    admin.ask("DELETE quotas/base").expect(204);
    admin.says(&folder.with("apply"), 0, "it takes 2 transactions");

    run(&cluster, "group split other");
    folder.write("other.json", r#"{"a": 1}"#);
    folder.edit("base.yaml", "k1: 1\n", "k1: one\n");
    admin.says(&folder.with("apply"), 0, "it takes 2 transactions");
    admin.says(&folder.with("pull --force"), 0, "pulled 3 namespaces");
    admin.says(&folder.with("apply --check --prune"), 0, "nothing to change");
}

#[test]
fn a_named_change_follows_the_files_and_keeps_its_approvals() {
    let (cluster, folder) = (with_keys(1), Folder::new());
    let (admin, writer) = (User::admin(&cluster), User::create(&cluster, "writer", "writer"));
    admin.put("prod/a", "old");
    admin.send("PUT policies/prod", json!({ "approvals": 1 })).expect(201);
    let apply = |content: &str, says: &str| {
        folder.write("prod.yaml", content);
        writer.says(&folder.with("apply --change main"), 0, says);
        let changes = admin.get("changes");
        assert_eq!(changes["items"].as_array().map(Vec::len), Some(1));
        changes["items"][0].clone()
    };
    admin.step("approve", &apply("a: one", "created change")).expect(200);
    assert_eq!(apply("a: one # again", "kept change")["approvals"].as_array().map(Vec::len), Some(1));
    let edited = apply("a: two", "edited change");
    assert_eq!((&edited["approvals"], text(&edited["diff"][0]["proposed"]["value"])), (&json!([]), "two"));
    assert_eq!(apply("a: old", "rejected change")["state"], "rejected");
    assert_eq!(admin.pairs("prod"), "a=old");
}
