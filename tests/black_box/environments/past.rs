//! The plain past of a secret, and the hashes against which a guess at it could be tested.

use serde_json::{Value, json};

use super::with_keys;
use crate::groups::run;
use crate::user::{User, draft, refused, set, text};

const PASSWORD: &str = "otter-8834";

fn items(page: &Value) -> &[Value] {
    page["items"].as_array().expect("a page has items")
}

/// The event with which a revision has written an entry.
fn event_at(user: &User<'_>, revision: &str) -> Value {
    let page = user.get("audit/app?action=config");
    items(&page).iter().find(|event| event["revision"] == revision).expect("the revision has an event").clone()
}

#[test]
fn the_past_of_a_secret_needs_the_right_even_after_its_deletion() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let writer = User::create(&cluster, "writer", "writer");
    let trusted =
        User::with(&cluster, json!({ "name": "trusted", "grants": [{ "role": "reader" }], "secrets": ["app"] }));
    let start = text(&admin.put("app/other", "1")["revision"]).to_owned();
    let change = admin.propose(draft(&[set("app", "password", PASSWORD)]));
    let first = text(&admin.step("publish", &change).expect(200).json()["publishedRevision"]).to_owned();
    let stale = admin.propose(draft(&[set("app", "password", PASSWORD)]));
    admin.put_secret("app/password", PASSWORD);

    let paths = [
        "config/app/password/history".to_owned(),
        "audit/app".to_owned(),
        format!("config/app/password?at={first}"),
        format!("config/app?at={first}"),
        format!("config/app?at={first}&format=env"),
        format!("diff/app?from={start}&to={first}"),
        format!("watch?namespace=app&from={start}"),
    ];
    let shows = |user: &User<'_>, path: &str| user.ask(&format!("GET {path}")).body.contains(PASSWORD);
    let check = |when: &str| {
        for path in &paths {
            assert!(shows(&trusted, path) && !shows(&writer, path), "{path}, {when}");
        }
        assert!(!shows(&writer, "changes") && !shows(&writer, "recent"), "{when}");
        for change in [&change, &stale] {
            assert_eq!(writer.show(change)["digest"], "withheld", "{when}");
            assert_eq!(trusted.show(change)["digest"], change["digest"], "{when}");
        }
    };
    check("while it is a secret");
    assert_eq!(trusted.ask("GET audit/app").header("cache-control"), "no-store");
    admin.ask("DELETE config/app/password").expect(204);
    check("after its deletion");
    admin.put("app/password", "public");
    admin.put("app/password", "public too");
    check("after a plain entry has taken its place");
    assert_eq!(items(&writer.get("config/app/password/history"))[1]["value"], "public");

    // No refusal tells whether a digest is the right one.
    for guess in [stale.clone(), writer.show(&stale)] {
        refused(writer.step("publish", &guess), 409, "change-stale");
        refused(admin.step("approve", &guess), 409, "change-conflict");
    }

    admin.send("PUT policies/app", json!({ "schemas": { "password": { "pattern": "^public" } } })).expect(201);
    let rollback = || writer.send("POST config/app/password/rollback", json!({ "revision": first }));
    assert!(!rollback().expect(422).body.contains(PASSWORD));
    admin.ask("DELETE policies/app").expect(204);
    assert!(!rollback().expect(200).body.contains(PASSWORD));
    let restored = admin.get("config/app/password");
    assert_eq!(restored["value"], PASSWORD);
    assert_eq!(restored["secret"], true);
}

#[test]
fn the_revert_of_a_change_does_not_uncover_the_past_of_a_secret() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("app/password", PASSWORD);
    let change = admin.propose(draft(&[json!({ "delete": { "namespace": "app", "key": "password" } })]));
    admin.step("publish", &change).expect(200);
    admin.put_secret("app/password", PASSWORD);
    admin.ask("DELETE config/app/password").expect(204);
    refused(admin.step("revert", &change), 409, "change-conflict");
}

#[test]
fn no_digest_or_hash_lets_a_reader_test_a_guess() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let reader = User::create(&cluster, "reader", "reader");
    let write = |name: &str, value: &str| text(&admin.put(name, value)["revision"]).to_owned();
    let ordinary = write("app/port", "80");
    let concealed = write("app/password", PASSWORD);
    let secret = text(&admin.put_secret("app/password", "new")["revision"]).to_owned();
    let erased = write("app/pin", "1234");
    write("app/pin", "none");
    admin.ask("POST config/app/pin/erase").expect(200);
    let open = admin.propose(draft(&[set("app", "port", "81")]));

    let plan = |revision: &str| {
        reader.send("POST plans", json!({ "revert": { "revision": revision, "eventsOnly": true } })).expect(200).json()
    };
    for revision in [&concealed, &erased] {
        assert!(text(&event_at(&admin, revision)["newDigest"]).starts_with("sha256:"));
        let stand_in = format!("withheld:{revision}");
        assert_eq!(event_at(&reader, revision)["newDigest"], stand_in);
        let written = plan(revision);
        assert_eq!(written["written"]["events"][0]["newDigest"], stand_in);
        assert_eq!(written["written"]["events"][0]["hash"], "");
    }
    assert_eq!(event_at(&reader, &secret)["oldDigest"], format!("withheld:{concealed}"));
    for revision in [&ordinary, &secret] {
        assert_eq!(event_at(&reader, revision)["newDigest"], event_at(&admin, revision)["newDigest"]);
    }
    let page = reader.get("audit/app");
    assert!(items(&page).iter().all(|event| event["hash"] == "" && event["previousHash"] == ""), "{page}");
    assert_eq!(items(&page)[0]["newDigest"], "withheld");
    assert_eq!(reader.show(&open)["digest"], open["digest"], "an approval needs it");
    let state_hash = |user: &User<'_>| user.get("cluster")["nodes"][0]["groups"][0]["stateHash"].clone();
    assert_eq!(state_hash(&reader), "");
    assert_ne!(state_hash(&admin), "");
}

#[test]
fn a_closed_change_does_not_show_the_past_of_a_secret_in_another_group() {
    let cluster = with_keys(1);
    let (admin, writer) = (User::admin(&cluster), User::create(&cluster, "writer", "writer"));
    admin.put("far/password", &format!("{PASSWORD} before"));
    let change = admin.propose(draft(&[set("app", "user", "otto"), set("far", "password", PASSWORD)]));
    admin.step("publish", &change).expect(200);
    run(&cluster, "group split far");
    admin.put_secret("far/password", PASSWORD);

    let shown = writer.show(&change);
    assert!(!shown.to_string().contains(PASSWORD) && !writer.ask("GET changes").body.contains(PASSWORD), "{shown}");
    assert_eq!(shown["digest"], "withheld");
    assert_eq!(shown["diff"][0]["proposed"]["value"], "otto");
}
