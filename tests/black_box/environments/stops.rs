//! A command does not do what it knows to be harmful, and asks nothing about an ordinary write.

use serde_json::json;

use super::folder::Folder;
use super::with_keys;
use crate::user::{User, set, text};

#[track_caller]
fn assert_stopped(user: &User<'_>, words: &str, input: &str, kind: &str) {
    let (code, printed) = user.run(words, input);
    assert!(code == 3 && printed.contains(&format!("--allow-warning {kind}")), "{words}: {code} {printed}");
}

#[track_caller]
fn assert_passes(user: &User<'_>, words: &str, input: &str) {
    let (code, printed) = user.run(words, input);
    assert_eq!(code, 0, "{words}: {printed}");
}

#[test]
fn no_command_replaces_a_secret_with_what_is_no_password() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put_secret("base/login", "right");
    admin.inherit("prod", &["base"]).expect(201);
    for namespace in ["base", "prod"] {
        let txn = json!({ "ops": [set(namespace, "login", "{cipher}AQB3")] }).to_string();
        for (words, input, kind) in [
            ("set NS login -", "", "empty-secret"),
            ("set NS login --secret", "\n", "empty-secret"),
            ("set NS login changeme --propose why", "", "placeholder"),
            ("import -n NS --format env", "pool=4\nlogin=\n", "empty-secret"),
            ("import -n NS --format env --dry-run", "login=ENC[AES256_GCM,data:AA]\n", "sops"),
            ("txn -", &txn, "ciphertext"),
            ("change new --reason why --file -", &txn, "ciphertext"),
        ] {
            assert_stopped(&admin, &words.replace("NS", namespace), input, kind);
        }
    }
    assert_eq!(admin.pairs("prod?effective=true"), "login=right");
    assert_eq!(admin.get("changes")["items"], json!([]));

    assert_passes(&admin, "set prod pool 4 --propose why", "");
    let edit = format!("change edit {} --file -", text(&admin.get("changes")["items"][0]["id"]));
    assert_stopped(&admin, &edit, &json!({ "ops": [set("prod", "login", "changeme")] }).to_string(), "placeholder");

    assert_passes(&admin, "set prod login -", "piped\n");
    let override_of_prod = admin.get("config/prod/login");
    assert_eq!((&override_of_prod["value"], &override_of_prod["secret"]), (&json!("piped"), &json!(true)));
    assert_passes(&admin, "set prod login changeme --allow-warning placeholder", "");
}

#[test]
fn no_other_layer_or_revision_replaces_a_secret_with_a_placeholder() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("base/login", "changeme");
    admin.put("region/zone", "a");
    admin.inherit("shop", &["base"]).expect(201);
    admin.put_secret("shop/login", "changeme");
    let unset = admin.get("config/shop/login");
    admin.put_secret("shop/login", "right");
    admin.inherit("prod", &["region", "shop"]).expect(201);
    assert_stopped(&admin, "delete shop login", "", "placeholder");
    assert_stopped(&admin, "set region login --secret", "changeme", "placeholder");
    assert_stopped(&admin, &format!("rollback shop login {}", text(&unset["revision"])), "", "placeholder");
    assert_eq!(admin.get("config/prod/login?effective=true")["value"], "right");
}

#[test]
fn the_revert_of_a_change_breaks_no_later_reference() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    assert_passes(&admin, "set app host db --propose why", "");
    let id = text(&admin.get("changes")["items"][0]["id"]).to_owned();
    assert_passes(&admin, &format!("change publish {id}"), "");
    assert_passes(&admin, "set app log ${user.home}/app.log", "");
    assert_passes(&admin, "set app url pg://${host}", "");
    assert_stopped(&admin, &format!("change revert {id}"), "", "broken-reference");
    assert_passes(&admin, &format!("change revert {id} --allow-warning broken-reference"), "");
}

#[test]
fn a_credential_stops_a_write_and_an_ordinary_file_passes() {
    let cluster = with_keys(1);
    let folder = Folder::new();
    let admin = User::admin(&cluster);
    assert_stopped(&admin, "set app DB_PASSWORD_PROD lantern", "", "credential");
    folder.write("app.yaml", "db:\n  password: lantern\n");
    for options in ["--yes", "--check"] {
        assert_stopped(&admin, &folder.with(&format!("apply {options}")), "", "credential");
    }
    let ordinary = "password.min_length=8\nTOKEN_URL=https://login/token\nmail.password=${MAIL_PASSWORD}\n\
                    api.token=\nsmtp.password=changeme\n";
    assert_passes(&admin, "import -n app --format properties", ordinary);
    assert_passes(&admin, "import -n new --format properties --secret", ordinary);
    assert_passes(&admin, "set app db.password ${DB_PASSWORD}", "");

    // Readers already have these values, and nothing holds up the way back.
    let first = admin.put("old/password", "lantern");
    assert_passes(&admin, "set old password lantern --label team:shop", "");
    let second = admin.put("old/password", "wrong");
    assert_passes(&admin, &format!("revert {}", text(&second["revision"])), "");
    admin.put("old/password", "wrong");
    assert_passes(&admin, &format!("rollback old password {}", text(&first["revision"])), "");
}

#[test]
fn a_user_keeps_its_password_unless_the_caller_chooses() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    for (namespace, age) in [("shop", "old"), ("shop", "new"), ("staging", "test")] {
        let file = format!("db.user.eu={age}\ndb.password.eu={age}-lantern\n");
        assert_passes(&admin, &format!("import -n {namespace} --format properties --secret-keys *password*"), &file);
    }
    assert_stopped(&admin, "promote staging shop", "", "unpaired-secret");
    let revert = format!("revert {}", text(&admin.get("config/shop/db.user.eu")["revision"]));
    assert_stopped(&admin, &format!("{revert} --yes"), "", "unpaired-secret");
    assert_eq!(admin.pairs("shop"), "db.password.eu=new-lantern db.user.eu=new");
    assert_passes(&admin, &format!("{revert} --secrets"), "");
    assert_eq!(admin.pairs("shop"), "db.password.eu=old-lantern db.user.eu=old");
}

#[test]
fn set_keeps_labels_and_no_untyped_value_changes_a_type() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    assert_passes(&admin, "set app on true --type boolean --label promote:never --label a:1", "");
    assert_passes(&admin, "set app on true --label b:2 --remove-label a", "");
    assert_eq!(admin.get("config/app/on")["labels"], json!({ "b": "2", "promote": "never" }));
    admin.says("set app on False", 3, "true or false");
    assert_eq!(admin.run("import -n app --format env", "on=False\n").0, 3);
    assert_eq!(admin.get("config/app/on")["value"], "true");
}

#[test]
fn a_command_checks_what_a_node_has_left_unchecked() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let mut ops: Vec<_> = (0..400).map(|n| set("app", &format!("h{n}"), "${hub:none}")).collect();
    ops.extend([set("app", "hub", "h"), set("app", "url", "${hub}")]);
    admin.send("POST txn", json!({ "ops": ops })).expect(200);
    assert_stopped(&admin, "delete app hub", "", "broken-reference");
    assert_passes(&admin, "delete app hub --propose why --allow-warning broken-reference", "");
    let publish = format!("change publish {}", text(&admin.get("changes")["items"][0]["id"]));
    assert_stopped(&admin, &publish, "", "broken-reference");
}
