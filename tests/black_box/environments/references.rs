//! References to secrets, defaults, and the references that stay.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use serde_json::json;

use super::with_keys;
use crate::groups::command;
use crate::support::{Cluster, SuchThat, binary, wait_for};
use crate::user::{User, refused, text};

/// A reader of `prod`, with the right to the secrets of one namespace.
fn reader<'a>(cluster: &'a Cluster, secrets: &str) -> User<'a> {
    let grants = json!([{ "role": "reader", "prefix": "prod" }]);
    User::with(cluster, json!({ "name": secrets, "grants": grants, "secrets": [secrets] }))
}

#[test]
fn an_entry_that_uses_a_secret_is_a_secret() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("base/url", "db://${login}@db");
    admin.put("base/login", "shop:${password:-guest}");
    admin.inherit("prod", &["base"]).expect(201);
    let old = admin.put("prod/password", "old-sesame");
    admin.put_secret("prod/password", "sesame");
    let entry = "config/prod/url?effective=true&resolve=true";
    let list = "config/prod?effective=true&resolve=true&prefix=url";
    let past = format!("{entry}&at={}", text(&old["revision"]));
    let whole = [entry.to_owned(), format!("{entry}&format=raw"), format!("{list}&format=env"), past.clone()];

    let allowed = reader(&cluster, "prod");
    for path in whole.iter().map(String::as_str).chain([list]) {
        let response = allowed.ask(&format!("GET {path}")).expect(200);
        assert!(response.body.contains("sesame@db"), "{path}");
        assert_eq!(response.header("cache-control"), "no-store", "{path}");
    }
    assert_eq!(allowed.get(entry)["secret"], true);

    let other = reader(&cluster, "base");
    for path in &whole {
        refused(other.ask(&format!("GET {path}")), 403, "forbidden");
    }
    assert_eq!(other.get(list)["withheld"], json!(["url"]));
    assert_eq!(other.get(&format!("{list}&fields=key,secret"))["items"], json!([{ "key": "url", "secret": true }]));
    for path in [entry, past.as_str()] {
        let masked = other.get(&format!("{path}&reveal=false"));
        assert!(masked["secret"] == true && masked["value"].is_null(), "{masked}");
    }

    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().join("out");
    let cache = folder.path().join("cache");
    let files = format!("--out {} --cache {}", out.display(), cache.display());
    allowed.says(&format!("render -n prod --prefix url --resolve --format env {files}"), 0, "--cache-secrets");
    assert_eq!(fs::metadata(&out).unwrap().permissions().mode() & 0o077, 0);
    assert!(!fs::read_to_string(&cache).unwrap().contains("sesame"));

    admin.says("erase prod password --yes", 0, "");
    refused(allowed.ask(&format!("GET {past}")), 410, "compacted");
}

#[test]
fn an_old_plain_value_keeps_its_defaults_when_the_entry_becomes_a_secret() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let old = admin.put("app/login", "${user:guest}");
    admin.put_secret("app/login", "${user:guest}");

    let past = admin.get(&format!("config/app/login?resolve=true&at={}", text(&old["revision"])));
    assert_eq!(past["value"], "guest");
    assert_eq!(past["secret"], true);
    refused(admin.ask("GET config/app/login?resolve=true"), 422, "invalid-value");
}

#[test]
fn the_etag_changes_when_the_key_of_a_default_comes_or_goes() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let etag = |expected: &str| {
        let response = admin.ask("GET config/app/port?resolve=true&format=raw").expect(200);
        assert_eq!(response.body, expected);
        response.header("etag").to_owned()
    };
    admin.put("app/port", "${a:${b:-8080}}");
    let of_default = etag("8080");
    // Both keys get the same revision.
    assert_eq!(admin.run("import -n app --format json", r#"{"a":1,"b":2}"#).0, 0);
    let of_a = etag("1");
    admin.ask("DELETE config/app/a").expect(204);
    assert_ne!(of_a, of_default);
    assert_ne!(of_a, etag("2"));
}

#[test]
fn a_watching_render_follows_a_default_and_prints_each_note_once() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let put_list = |key: &str| {
        admin.send(&format!("PUT config/app/{key}"), json!({ "type": "json", "value": r#"["${host}"]"# })).expect(201)
    };
    put_list("db.first");
    admin.put("app/db.port", "${PORT:8080}");
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().join("out");
    let log = folder.path().join("log");
    let wait_for_text = |file: &Path, part: &str| {
        wait_for(part, || fs::read_to_string(file).unwrap_or_default().such_that(|it| it.contains(part)))
    };
    let words = format!("render -n app --prefix db. --resolve --watch --format json --out {}", out.display());
    let mut render = command(&binary(), &cluster, &words).stderr(fs::File::create(&log).unwrap()).spawn().unwrap();
    wait_for_text(&out, "8080");
    admin.put("app/PORT", "9090");
    wait_for_text(&out, "9090");
    put_list("db.second");
    wait_for_text(&log, "app/db.second");
    render.kill().and_then(|()| render.wait()).unwrap();
    assert_eq!(fs::read_to_string(&log).unwrap().matches("app/db.first").count(), 1);
}

#[test]
fn commands_name_the_references_that_stay_in_documents() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.send("PUT config/app/hosts", json!({ "type": "json", "value": r#"["${host}", "$${x}"]"# })).expect(201);
    admin.send("PUT config/app/vault", json!({ "type": "yaml", "value": "a: ${sesame}", "secret": true })).expect(201);
    let notes = |words: &str| {
        let mut command = command(&binary(), &cluster, words);
        if words.starts_with("run") {
            command.args(["--", "true"]);
        }
        let output = command.output().unwrap();
        assert!(output.status.success(), "{words}: {output:?}");
        String::from_utf8(output.stderr).unwrap()
    };
    for words in [
        "get app hosts --resolve",
        "list app --resolve --output json",
        "export app --resolve --reveal",
        "export app --resolve --reveal --format json",
        "render -n app --resolve --format json --out -",
        "run -n app --resolve",
    ] {
        let said = notes(words);
        assert!(said.contains("leaves ${host} in app/hosts") && !said.contains("sesame"), "{words}: {said}");
        assert!(!notes(&words.replace(" --resolve", "")).contains("leaves"), "{words}");
    }
}
