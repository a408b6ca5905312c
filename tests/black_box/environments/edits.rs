//! What a reviewer sees of the edits of a draft.

use serde_json::{Value, json};

use super::with_keys;
use crate::user::{User, draft, set, text};

#[test]
fn a_reviewer_sees_what_has_changed_since_and_no_password() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let reviewer = User::with(&cluster, json!({ "name": "reviewer", "grants": [{ "role": "publisher" }] }));
    admin.put("app/ttl", "10");
    let change = admin.propose(draft(&[set("app", "ttl", "30"), set("app", "pw", "leak"), set("other", "k", "v")]));
    let path = format!("changes/{}", text(&change["id"]));
    let replaced = || {
        let line = |it: &Value| format!("{} {} {}", text(&it["key"]), text(&it["was"]), it["proposed"]["value"]);
        Vec::from_iter(reviewer.get(&path)["edited"]["entries"].as_array().unwrap().iter().map(line)).join(", ")
    };
    let edit = |ops: &[Value]| {
        admin.send(&format!("PUT {path}"), draft(ops)).expect(200);
        replaced()
    };
    let comment = |user: &User<'_>| user.send(&format!("POST {path}/comments"), json!({ "text": "60" })).expect(200);

    let secret = json!({ "set": { "namespace": "app", "key": "pw", "value": "leak", "secret": true } });
    assert_eq!(edit(&[set("app", "ttl", "40"), secret]), r#"pw set null, ttl set "30""#);
    comment(&admin);
    assert_eq!(edit(&[set("app", "ttl", "50")]), r#"pw set null, ttl set "30""#);
    comment(&reviewer);
    assert_eq!(edit(&[set("app", "ttl", "60"), set("app", "new", "1")]), r#"new absent null, ttl set "50""#);
    assert_eq!(edit(&[set("app", "ttl", "50")]), "");
    assert_eq!(edit(&[set("app", "ttl", "60")]), r#"ttl set "50""#);
    admin.says("erase app ttl --yes", 0, "erased");
    assert_eq!(replaced(), "ttl set null");
    admin.step("publish", &admin.show(&change)).expect(200);
    assert_eq!(admin.show(&change)["edited"], Value::Null);
}
