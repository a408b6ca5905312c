//! The way out of a cluster whose log time is ahead, with the commands of the guide.

use std::process::Command;

use serde_json::json;

use super::with_keys;
use crate::groups::run;
use crate::support::{binary, printed};
use crate::user::User;

fn commands_of_the_guide() -> &'static str {
    let guide = include_str!("../../../src/docs/failures.md");
    let (_, section) = guide.split_once("## Log time is ahead").expect("the section");
    let (_, block) = section.split_once("```sh\n").expect("its commands");
    block.split_once("```").expect("their end").0
}

#[test]
fn a_new_cluster_gets_all_entries_secrets_and_parents() {
    let old_cluster = with_keys(1);
    let new_cluster = with_keys(1);
    let old = User::admin(&old_cluster);
    let new = User::admin(&new_cluster);
    old.put_secret("base/password", "secret\n");
    old.put("app/url", "https://${password}@example.org");
    old.send("PUT config/app/pool", json!({ "value": "1.50", "type": "number", "labels": { "a": "b" } })).expect(201);
    let settings = json!({ "parents": ["base"], "description": "The shop" });
    old.send("PUT namespaces/app", settings.clone()).expect(200);
    old.inherit("empty", &["app"]).expect(201);
    run(&old_cluster, "group split other");
    old.put_secret("other/token", "t");

    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("old.key"), &old.key).unwrap();
    std::fs::write(folder.path().join("new.key"), &new.key).unwrap();
    let script = format!("confman() {{ \"$PROGRAM\" \"$@\"; }}\n{}", commands_of_the_guide());
    let mut shell = Command::new("bash");
    shell.args(["-euo", "pipefail", "-c", &script]).current_dir(&folder).env("PROGRAM", binary());
    shell.env("OLD", old_cluster.url(1)).env("NEW", new_cluster.url(1));
    printed(&shell.output().unwrap(), 0);

    let exported = |user: &User| user.says("export --reveal", 0, r#""secret":true"#);
    assert_eq!(exported(&new), exported(&old));
    assert_eq!(new.pairs("empty?effective=true"), "password=secret\n pool=1.50 url=https://${password}@example.org");
    for (name, value) in settings.as_object().unwrap() {
        assert_eq!(&new.get("namespaces/app")[name], value);
    }
}
