//! A command stops, or keeps a thing, where it would lose more than its caller has named.

use serde_json::json;

use super::with_keys;
use crate::support::Cluster;
use crate::user::User;

#[test]
fn a_set_keeps_the_limits_that_it_does_not_name() {
    let cluster = Cluster::prepare(1, "[hooks]\nallow = [\"127.0.0.0/8\"]\n").run_all();
    let admin = User::admin(&cluster);
    let hook = format!("hook set ci {}/health", cluster.url(1));
    for (command, limit, option) in [
        ("quota set app --entries 10", "--bytes 1MiB", "--bytes"),
        ("grant set ops --claim groups=ops --grant admin:app", "--expires 4h", "--expires"),
        (&hook, "--namespace never", "--namespace"),
        (&hook, "--action key.*", "--action"),
    ] {
        for _ in 0..2 {
            admin.says(&format!("{command} {limit}"), 0, "");
        }
        admin.says(command, 3, &format!("would remove the earlier {option}"));
        admin.says(&format!("{command} --yes"), 0, "");
        admin.says(command, 0, "");
    }
}

#[test]
fn a_misspelled_rule_of_a_schema_is_refused() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let code = |command: &str, schema| admin.run(command, &json!(schema).to_string()).0;
    assert_eq!(code("policy set app --schema port=-", json!({ "maximun": 5 })), 3);
    assert_eq!(code("policy set app --schema port=-", json!({ "maximum": 5, "descripton": "" })), 0);
    assert_eq!(code("policy set app --schema port=- --force", json!({ "maximun": 5 })), 0);
    admin.says("policy update app --approvals 1", 0, "");
}

#[test]
fn a_pull_prunes_only_the_files_of_deleted_namespaces() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    for path in ["a/kept/-/x", "a/gone/-/x", "b/x"] {
        admin.put(path, "1");
    }
    let folder = tempfile::tempdir().unwrap();
    let pull = format!("pull {} --prune", folder.path().display());
    admin.says(&pull, 0, "3 files changed");
    admin.says("namespaces delete a/gone --recursive --yes", 0, "");
    let reader = User::with(&cluster, json!({ "name": "reader", "grants": [{ "role": "reader", "prefix": "a" }] }));
    reader.says(&pull, 0, "1 file changed");
    let exists = |file| folder.path().join(file).exists();
    assert_eq!(["a/kept.yaml", "a/gone.yaml", "b.yaml"].map(exists), [true, false, true]);
}

#[test]
fn an_empty_section_of_spring_does_not_hide_inherited_keys() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("base/server.port", "80");
    admin.inherit("app", &["base"]).expect(201);
    let import = |file: &str| admin.run("import - --namespace app --format yaml", file).0;
    assert_eq!(import("spring:\n  application:\n    name: shop\nserver:\n"), 3);
    assert_eq!(import("server:\n"), 0);
}

#[test]
fn a_file_of_variables_keeps_the_keys_and_the_secrets_that_it_comes_from() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("app/db.host", "h");
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("app.env"), "DB_HOST=h\n").unwrap();
    admin.says(&format!("apply {} --prune --yes", folder.path().display()), 0, "nothing to change");

    let import =
        |options: &str, file: &str| admin.run(&format!("import - --namespace app --format env{options}"), file).0;
    assert_eq!(import(" --secret-keys *HOST --prune --deny-warnings", "DB_HOST=h\n"), 0);
    assert_eq!(admin.get("config/app/db.host")["secret"], true);

    admin.put_secret("app/licence.code", "abcd1234");
    admin.put("app/link", "https://x/?c=${licence.code}");
    assert_eq!(import("", "LICENCE_CODE=abcd1234\nLINK=https://x/?c=abcd1234\n"), 3);
    assert_eq!(import("", "LICENCE_CODE=abcd1234\nLINK=https://x/\n"), 0);
}
