//! A command stops, or keeps a thing, where it would lose more than its caller has named.

use serde_json::json;

use super::folder::Folder;
use super::with_keys;
use crate::support::Cluster;
use crate::user::{User, set};

#[test]
fn a_set_keeps_the_limits_that_it_does_not_name() {
    let cluster = Cluster::prepare(1, "[hooks]\nallow = [\"127.0.0.0/8\"]\n").run_all();
    let admin = User::admin(&cluster);
    let hook = format!("hook set ci {}/health", cluster.url(1));
    for (command, limit, option) in [
        ("quota set app --entries 10", "--bytes 1MiB", "--bytes"),
        ("quota set web --bytes 1MiB", "--entries 10", "--entries"),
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
    for path in ["a/kept/-/x", "a/gone/-/x", "a/noted/-/x", "b/x"] {
        admin.put(path, "1");
    }
    let folder = tempfile::tempdir().unwrap();
    let pull = format!("pull {} --prune", folder.path().display());
    admin.says(&pull, 0, "4 files changed");
    admin.says("namespaces delete a/gone --recursive --yes", 0, "");
    let reader = User::with(&cluster, json!({ "name": "reader", "grants": [{ "role": "reader", "prefix": "a" }] }));
    reader.says(&pull, 0, "1 file changed");
    let exists = |file| folder.path().join(file).exists();
    assert_eq!(["a/kept.yaml", "a/gone.yaml", "b.yaml"].map(exists), [true, false, true]);

    let noted = folder.path().join("a/noted.yaml");
    let text = std::fs::read_to_string(&noted).unwrap();
    std::fs::write(&noted, format!("# Ask before you change this.\n{text}")).unwrap();
    admin.says("namespaces delete a/noted --recursive --yes", 0, "");
    reader.says(&pull, 3, "would lose their comments");
    assert!(noted.exists());
    reader.says(&format!("{pull} --force"), 0, "1 file changed");
    assert!(!noted.exists());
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

#[test]
fn a_member_of_a_json_value_is_guarded_like_an_entry() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put_secret("base/db.password", "of the base");
    admin.put_secret("base/licence.code", "of the base");
    let login = json!({ "value": r#"{"password":"x","on":true}"#, "type": "json", "secret": true });
    admin.send("PUT config/base/login", login).expect(201);
    admin.inherit("app", &["base"]).expect(201);
    for (words, code, part) in [
        (r#"db {"password":""} --type json"#, 3, "empty-secret"),
        (r#"db {"password":"changeme"} --type json"#, 3, "placeholder"),
        (r#"db {"password":"N3wPassw0rd!x"} --type json"#, 0, "created"),
        (r#"licence {"tier":"a"} --type json"#, 0, "created"),
        (r#"licence {"tier":"a","code":"abcd"}"#, 3, "overrides-secret"),
        ("login.password changeme", 3, "placeholder"),
        (r#"login {"user":"u","password":"changeme"}"#, 3, "placeholder"),
        (r#"login {"hosts":[{"user":"u","apiKey":""}]}"#, 3, "empty-secret"),
        ("login.on false", 3, "--type boolean"),
        ("login.on false --type boolean", 0, "created"),
    ] {
        admin.says(&format!("set app {words}"), code, part);
    }
    assert_eq!(admin.get("config/app/db")["secret"], true);
    assert_eq!(admin.run("import - --namespace app --format yaml", "licence: {tier: a, code: abcd}").0, 3);
}

#[test]
fn a_new_schema_does_not_block_a_revert() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("app/mode", "old");
    let change = admin.propose(json!({ "reason": "r", "ops": [set("app", "mode", "new")], "confirmWithin": "1h" }));
    admin.step("publish", &change).expect(200);
    let code = |words: &str, values| {
        admin.run(&format!("policy set app --schema mode=-{words}"), &json!({ "enum": values }).to_string()).0
    };
    assert_eq!(code("", vec!["new"]), 3);
    assert_eq!(code("", vec!["new", "old"]), 0);
    assert_eq!(code(" --force --yes", vec!["new"]), 0);
}

#[test]
fn a_pull_keeps_a_file_with_comments() {
    let (cluster, folder) = (with_keys(1), Folder::new());
    let admin = User::admin(&cluster);
    for value in ["#fff", "#000"] {
        admin.put("app/colour", value);
        admin.says(&folder.with("pull"), 0, "1 file changed");
    }
    folder.edit("app.yaml", "entries:", "entries: # ask the designers");
    admin.put("app/colour", "#123");
    admin.says(&folder.with("pull"), 3, "would lose their comments");
    admin.says(&folder.with("pull --force"), 0, "1 file changed");
}

#[test]
fn an_import_does_not_change_the_default_database_of_rails() {
    let cluster = with_keys(1);
    let import = |other: &str| {
        let file = format!("production:\n  primary:\n    database: a\n  {other}:\n    database: b\n");
        User::admin(&cluster).run("import - --namespace app --format yaml", &file).0
    };
    assert_eq!([import("cache"), import("replica")], [3, 0]);
}
