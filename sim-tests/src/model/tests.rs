use axum::http::StatusCode;

use super::*;

const ROOT: &str = "modelled/u1";

fn at(index: u64) -> LogId {
    LogId::new(1, index)
}

fn name() -> Name {
    (ROOT.to_owned(), "k".to_owned())
}

fn request(op: Op) -> Request {
    let (credential, freshness) = (Credential::Admin, Freshness::Eventual);
    Request { id: "r".to_owned(), op, credential, idempotency_key: None, freshness, is_misspelt: false, is_head: false }
}

fn set(value: &str) -> Request {
    let content = Content { value: value.to_owned(), value_type: "string", labels: None };
    request(Op::Write(Write::Set(name(), content, Condition::default())))
}

fn get() -> Request {
    request(Op::Read(Read::Raw(name())))
}

fn told(status: u16, index: u64, body: Value) -> Answered {
    let (status, etag) = (StatusCode::from_u16(status).unwrap(), Some(format!("\"{}\"", at(index))));
    Answered { node: 1, status, version: Some(at(index)), session: None, etag, body }
}

fn problem(status: u16, index: u64, slug: &str) -> Answered {
    told(status, index, Expected::problem(status, slug).with("detail", json!("why")).body)
}

/// The response to the write of this version of the entry, which was created at 1:5.
fn written(value: &str, version: u64, index: u64) -> Answered {
    let entry = json!({
        "namespace": ROOT, "key": "k", "value": value, "type": "string", "version": version,
        "revision": at(index).to_string(), "createdAt": "t5", "updatedAt": format!("t{index}"), "updatedBy": ADMIN,
    });
    told(if version == 1 { 201 } else { 200 }, index, entry)
}

/// The entry is "a" from 1:5, and "b" from 1:7.
fn model(setting: Setting) -> Model {
    let mut model = Model::new(ROOT.to_owned(), setting);
    model.judge(&set("a"), &written("a", 1, 5)).unwrap();
    model.judge(&set("b"), &written("b", 2, 7)).unwrap();
    model
}

#[test]
fn a_violation_names_the_difference_and_the_last_writes() {
    let mut wrong = written("c", 3, 9);
    wrong.body["createdAt"] = json!("t9");
    let violation = model(Setting::default()).judge(&set("c"), &wrong).unwrap_err();
    assert!(violation.starts_with("body.createdAt must be \"t5\", and is \"t9\"\n"), "{violation}");
    assert!(violation.contains("1:7 config.set Entry((\"modelled/u1\", \"k\")) \"b\""), "{violation}");
    assert!(model(Setting::default()).judge(&set("c"), &written("c", 3, 6)).is_err(), "an earlier revision");
}

#[test]
fn only_an_eventual_read_may_be_old_and_it_shows_the_state_of_its_version() {
    let mut model = model(Setting::default());
    let mut read =
        |freshness, index, value: &str| model.judge(&Request { freshness, ..get() }, &told(200, index, json!(value)));
    read(Freshness::Eventual, 6, "a").unwrap();
    read(Freshness::Version(at(7)), 8, "b").unwrap();
    assert!(read(Freshness::Eventual, 6, "b").is_err());
    assert!(read(Freshness::Eventual, 7, "a").is_err());
    assert!(read(Freshness::Linearizable, 6, "a").is_err());
    assert!(read(Freshness::Version(at(7)), 6, "b").is_err());
}

#[test]
fn a_repeat_gets_the_first_response_and_another_request_is_refused() {
    let mut model = model(Setting::default());
    let once = |value| Request { idempotency_key: Some("once".to_owned()), ..set(value) };
    model.judge(&once("c"), &written("c", 3, 9)).unwrap();
    model.judge(&once("c"), &written("c", 3, 9)).unwrap();
    model.judge(&once("d"), &problem(422, 10, "idempotency-mismatch")).unwrap();
    assert!(model.judge(&once("c"), &written("c", 4, 11)).is_err());
}

#[test]
fn a_revocation_ends_the_secret_that_a_rotation_has_kept() {
    let mut model = model(Setting::default());
    let key = |index: u64, secret: &str| {
        let key = json!({
            "name": "u1-0", "principal": "u1-0", "grants": [{ "role": "reader", "prefix": ROOT }], "createdAt": "t8",
            "createdBy": ADMIN, "revision": at(index).to_string(),
        });
        json!({ "apiKey": key, "secret": secret })
    };
    let (name, grants) = ("u1-0".to_owned(), vec![(Role::Reader, ROOT.to_owned())]);
    let writes = [
        (Write::CreateKey { name: name.clone(), principal: None, grants }, told(201, 8, key(8, "old"))),
        (Write::RotateKey { name: name.clone(), keeps_old: true }, told(200, 9, key(9, "new"))),
    ];
    writes.into_iter().for_each(|(write, told)| model.judge(&request(Op::Write(write)), &told).unwrap());
    let old = |request| Request { credential: Credential::Secret("old".to_owned()), ..request };
    assert!(model.judge(&old(get()), &problem(401, 9, "unauthorized")).is_err());
    assert!(model.judge(&old(set("c")), &written("c", 3, 10)).is_err(), "a reader");
    model.judge(&request(Op::Write(Write::RevokeKey(name))), &told(204, 11, Value::Null)).unwrap();
    model.judge(&old(get()), &told(200, 10, json!("b"))).unwrap();
    assert!(model.judge(&old(get()), &told(200, 11, json!("b"))).is_err());
}

#[test]
fn a_quota_refuses_only_growth_and_a_refused_write_leaves_nothing() {
    let mut model = model(Setting::default());
    let quota = json!({
        "path": ROOT, "maxBytes": 0, "entries": 1, "bytes": 1, "updatedAt": "t8", "updatedBy": ADMIN, "revision": "1:8",
    });
    let limit = Write::SetQuota { path: ROOT.to_owned(), entries: None, bytes: Some(0) };
    model.judge(&request(Op::Write(limit)), &told(200, 8, quota)).unwrap();
    let mut exceeded = problem(409, 9, "quota-exceeded");
    exceeded.body["quota"] = json!(ROOT);
    model.judge(&set("longer"), &exceeded).unwrap();
    model.judge(&set("c"), &written("c", 3, 10)).unwrap();
    assert!(model.judge(&set("longer"), &written("longer", 4, 11)).is_err());
}

#[test]
fn the_past_is_gone_only_if_the_history_is_trimmed_beyond_it() {
    let past = request(Op::Read(Read::Entry { name: name(), at: Some(at(5)), condition: Condition::default() }));
    let gone = |oldest: u64| {
        let mut gone = problem(410, 9, "compacted");
        gone.body["oldest"] = json!(at(oldest).to_string());
        gone
    };
    let trimmed = Setting { trims_history: true, ..Setting::default() };
    model(trimmed).judge(&past, &gone(6)).unwrap();
    assert!(model(trimmed).judge(&past, &gone(4)).is_err());
    assert!(model(Setting::default()).judge(&past, &gone(6)).is_err());
}
