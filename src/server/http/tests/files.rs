//! Raw values, and namespaces as files.

use confman_core::base::RequestId;
use confman_core::base::limits::{PAGE_ITEMS_MAX, TXN_OPS_MAX, VALUE_BYTES_MAX};
use confman_core::model::{Content, Key, Namespace, Op, Txn, TxnOp, ValueType};
use expect_test::expect;

use super::{ADMIN, JSON, READER, Rest};
use crate::http::rest::file::FILE_BYTES_MAX;

const TEXT: &str = "Content-Type: text/plain";

#[test]
fn a_value_alone_is_just_its_bytes() {
    let rest = Rest::node(1);
    let value = " \u{0}ä\r\n\"x\"\n";
    let body = serde_json::json!({ "value": value, "type": "string" }).to_string();
    rest.put("/api/v1/config/a/k", &body);
    let as_json = rest.get("/api/v1/config/a/k");
    for (line, accept) in [
        ("GET /api/v1/config/a/k", "Accept: text/plain"),
        ("GET /api/v1/config/a/k", "Accept: application/json;q=0.1, text/*"),
        ("GET /api/v1/config/a/k?format=raw", "Accept: */*"),
        ("GET /api/v1/config/a/-/k?format=raw", "Accept:"),
    ] {
        let seen = rest.send(line, &[READER, accept, "X-Request-ID: r"], "");
        assert_eq!((seen.status.as_u16(), seen.body.as_str()), (200, value), "{line} {accept}");
        assert_eq!(seen.header("content-type"), Some("text/plain; charset=utf-8"));
        assert_eq!((seen.header("etag"), seen.header("x-confman-version")), (Some("\"5:1;raw\""), Some("5:1")));
        let head = rest.send(&line.replace("GET", "HEAD"), &[READER, accept, "X-Request-ID: r"], "");
        assert_eq!((head.headers, head.body.as_str()), (seen.headers, ""));
    }
    for (line, accept) in [
        ("GET /api/v1/config/a/k?format=json", "Accept: */*"),
        ("GET /api/v1/config/a/k", "Accept: text/plain;q=0.5, application/json"),
        ("GET /api/v1/config/a/k", "Accept: text/plain, */*"),
    ] {
        let seen = rest.send(line, &[READER, accept], "");
        assert_eq!((seen.json(), seen.header("etag")), (as_json.json(), Some("\"5:1\"")), "{line} {accept}");
    }
    // The Accept header must also allow the format that the query asks for.
    let table = rest.table(&[
        ("GET /api/v1/config/a/k?format=raw", &[READER, "Accept: application/json"], ""),
        ("GET /api/v1/config/a/k?format=json", &[READER, "Accept: text/plain"], ""),
        ("GET /api/v1/config/a/k?format=xml", &[READER], ""),
        ("GET /api/v1/config/a/k", &[READER, "Accept: image/png"], ""),
        ("GET /api/v1/config/a/absent?format=raw", &[READER], ""),
        ("PUT /api/v1/config/a/k", &[ADMIN, TEXT, "Accept: text/plain"], "v"),
    ]);
    expect![[r#"
        GET /api/v1/config/a/k?format=raw ["X-API-Key: cm_reader_secret_000", "Accept: application/json"]  -> 406 not-acceptable: the response is text/plain: send Accept: text/plain, or no Accept header
        GET /api/v1/config/a/k?format=json ["X-API-Key: cm_reader_secret_000", "Accept: text/plain"]  -> 406 not-acceptable: the response is application/json: send Accept: application/json, or no Accept header
        GET /api/v1/config/a/k?format=xml ["X-API-Key: cm_reader_secret_000"]  -> 400 invalid-request: format is raw, for the value alone, or json
        GET /api/v1/config/a/k ["X-API-Key: cm_reader_secret_000", "Accept: image/png"]  -> 406 not-acceptable: the response is application/json or text/plain: send Accept: application/json, or no Accept header
        GET /api/v1/config/a/absent?format=raw ["X-API-Key: cm_reader_secret_000"]  -> 404 not-found: the entry does not exist: create it with PUT, or list the keys of the namespace with GET
        PUT /api/v1/config/a/k ["X-API-Key: cm_admin_secret_0000", "Content-Type: text/plain", "Accept: text/plain"] v -> 406 not-acceptable: the response is application/json: send Accept: application/json, or no Accept header
    "#]].assert_eq(&table);
    // The response to a DELETE has no body, so the Accept header does not matter.
    assert_eq!(rest.send("DELETE /api/v1/config/a/k", &[ADMIN, "Accept: text/plain"], "").status, 204);
}

#[test]
fn each_representation_is_known_by_its_own_etag() {
    let rest = Rest::node(1);
    rest.put("/api/v1/config/a/k", r#"{"value":"v"}"#);
    for (path, tag, status) in [
        ("/api/v1/config/a/k?format=raw", "\"5:1;raw\"", 304),
        ("/api/v1/config/a/k?format=raw", "\"x\", W/\"5:1;raw\"", 304),
        ("/api/v1/config/a/k?format=raw", "*", 304),
        ("/api/v1/config/a/k?format=raw", "\"5:1\"", 200),
        ("/api/v1/config/a/k?format=raw", "\"5:2;raw\"", 200),
        ("/api/v1/config/a/k", "\"5:1;raw\"", 200),
        ("/api/v1/config/a/k", "\"5:1\"", 304),
    ] {
        let seen = rest.send(&format!("GET {path}"), &[READER, &format!("If-None-Match: {tag}")], "");
        assert_eq!(seen.status, status, "{path} {tag}");
        assert_eq!(seen.header("etag") == Some("\"5:1;raw\""), path.ends_with("raw"), "{path} {tag}");
    }
}

#[test]
fn a_body_of_text_is_the_value() {
    let rest = Rest::node(1);
    let put = |content_type: &str, body: &'static [u8]| {
        rest.send("PUT /api/v1/config/a/k", &[ADMIN, &format!("Content-Type: {content_type}")], body)
    };
    let seen = put("text/plain", b" {\"value\":\"v\"}\n");
    assert_eq!((seen.status.as_u16(), seen.header("content-type")), (201, Some("application/json")));
    assert_eq!(
        (seen.json()["value"].as_str(), seen.json()["type"].as_str()),
        (Some(" {\"value\":\"v\"}\n"), Some("string"))
    );
    assert_eq!(put("text/plain; charset=UTF-8", "ä".as_bytes()).json()["value"], "ä");
    assert_eq!(put("Text/Plain", b"").json()["value"], "");
    let mut table = String::new();
    for (content_type, body) in [
        ("text/plain", &b"a\xff"[..]),
        ("text/plain; charset=latin1", b"a"),
        ("text/html", b"a"),
        ("text/plain, text/plain", b"a"),
    ] {
        table += &format!("{content_type} -> {}\n", put(content_type, body).line());
    }
    expect![[r#"
        text/plain -> 400 invalid-request: the body is not text: line 1 is not valid UTF-8 at byte 2: save it as UTF-8 (Windows-1252 and Latin-1 are other encodings), or encode binary values with base64
        text/plain; charset=latin1 -> 415 unsupported-media-type: send the body in UTF-8
        text/html -> 415 unsupported-media-type: send JSON, and say so: Content-Type: application/json
        text/plain, text/plain -> 415 unsupported-media-type: send JSON, and say so: Content-Type: application/json
    "#]].assert_eq(&table);
    let long = |bytes: usize| rest.send("PUT /api/v1/config/a/k", &[ADMIN, TEXT], "v".repeat(bytes)).status.as_u16();
    assert_eq!((long(VALUE_BYTES_MAX), long(VALUE_BYTES_MAX + 1)), (200, 413));
    let gzip = rest.send("PUT /api/v1/config/a/k", &[ADMIN, TEXT, "Content-Encoding: gzip"], "a");
    assert_eq!(gzip.status, 415);
    // Only entries can be set from plain text.
    assert_eq!(rest.send("PUT /api/v1/namespaces/a", &[ADMIN, TEXT], "a").status, 415);
}

/// A namespace `n` with a value of each type.
fn typed() -> Rest {
    let rest = Rest::node(1);
    for (key, value_type, value) in [
        ("db.url", "string", "postgres://db-1/pay?x='1'"),
        ("db/pool", "number", "10"),
        ("feature:on", "boolean", "true"),
        ("limits", "json", r#"{"perDay": 100}"#),
        ("rules", "yaml", "- a\n- b\n"),
    ] {
        let body = serde_json::json!({ "value": value, "type": value_type }).to_string();
        assert_eq!(rest.put(&format!("/api/v1/config/n/-/{key}"), &body).status, 201);
    }
    rest
}

#[test]
fn a_namespace_is_a_file_in_each_format() {
    let rest = typed();
    let mut files = String::new();
    for format in ["env", "properties", "yaml", "json"] {
        files += &rest.get(&format!("/api/v1/config/n?format={format}")).whole_text();
    }
    expect![[r#"
        200 OK
        x-confman-version: 5:5
        content-type: text/plain; charset=utf-8
        etag: "5:5;env"
        DB_URL="postgres://db-1/pay?x='1'"
        DB_POOL=10
        FEATURE_ON=true
        LIMITS='{"perDay": 100}'
        RULES='- a
        - b
        '
        200 OK
        x-confman-version: 5:5
        content-type: text/x-java-properties; charset=utf-8
        etag: "5:5;properties"
        db.url=postgres://db-1/pay?x='1'
        db/pool=10
        feature\:on=true
        limits={"perDay": 100}
        rules=- a\n- b\n
        200 OK
        x-confman-version: 5:5
        content-type: application/yaml
        etag: "5:5;yaml"
        db.url: "postgres://db-1/pay?x='1'"
        db/pool: 10
        "feature:on": true
        limits: {"perDay": 100}
        rules: "- a\n- b\n"
        200 OK
        x-confman-version: 5:5
        content-type: application/json
        etag: "5:5;json"
        {
          "db.url": "postgres://db-1/pay?x='1'",
          "db/pool": 10,
          "feature:on": true,
          "limits": {"perDay": 100},
          "rules": "- a\n- b\n"
        }
    "#]]
    .assert_eq(&files);
    assert_eq!(rest.get("/api/v1/config/n?format=env&prefix=db&type=number").body, "DB_POOL=10\n");
    for missing in ["format=json", "format=toml", "format=env&at=5:1"] {
        assert_eq!(rest.get(&format!("/api/v1/config/unknown?{missing}")).status, 404, "{missing}");
    }
    assert_eq!(rest.get("/api/v1/config/unknown?format=json&required=false").body, "{}\n");
}

#[test]
fn what_cannot_be_a_file_is_said() {
    let rest = typed();
    for (key, body) in [("db-url", r#"{"value":"x"}"#), ("zero", r#"{"value":"a\u0000"}"#)] {
        rest.put(&format!("/api/v1/config/n/{key}"), body);
    }
    // Values from old entries may have duplicate keys.
    let twice = r#"{"ops":[{"set":{"namespace":"n","key":"twice","value":"{\"a\":1,\"a\":2}","type":"json"}}]}"#;
    assert_eq!(rest.send("POST /api/v1/txn", &[ADMIN, JSON], twice).slug().as_deref(), Some("invalid-value"));
    assert_eq!(rest.send("POST /api/v1/txn?duplicates=true", &[ADMIN, JSON], twice).status, 200);
    let table = rest.table(&[
        ("GET /api/v1/config/n?format=env", &[READER], ""),
        ("GET /api/v1/config/n?format=env&prefix=z", &[READER], ""),
        ("GET /api/v1/config/n?format=yaml", &[READER], ""),
        ("GET /api/v1/config/n?format=json", &[READER], ""),
        ("GET /api/v1/config/n?format=toml", &[READER], ""),
        ("GET /api/v1/config/n?format=raw", &[READER], ""),
        ("GET /api/v1/config/n?format=env&limit=5", &[READER], ""),
        ("GET /api/v1/config/n?format=env&cursor=x", &[READER], ""),
        ("GET /api/v1/config/n?format=env&fields=key", &[READER], ""),
        ("GET /api/v1/config/n?format=yaml", &[READER, "Accept: application/json"], ""),
        ("GET /api/v1/config/n", &[READER, "Accept: application/yaml"], ""),
        ("GET /api/v1/config/n", &[READER, "Accept: image/png"], ""),
    ]);
    expect![[r#"
        GET /api/v1/config/n?format=env ["X-API-Key: cm_reader_secret_000"]  -> 422 invalid-value: cannot be written as env: the keys "db-url" and "db.url" would be one variable, DB_URL. Use another format, or leave it out with prefix or type
        GET /api/v1/config/n?format=env&prefix=z ["X-API-Key: cm_reader_secret_000"]  -> 422 invalid-value: cannot be written as env: the value of the key "zero" has a zero byte, which ends a variable. Use another format, or leave it out with prefix or type
        GET /api/v1/config/n?format=yaml ["X-API-Key: cm_reader_secret_000"]  -> 422 invalid-value: cannot be written as yaml: the value of the key "twice" has an object with two members of one name. Use another format, or leave it out with prefix or type
        GET /api/v1/config/n?format=json ["X-API-Key: cm_reader_secret_000"]  -> 200
        GET /api/v1/config/n?format=toml ["X-API-Key: cm_reader_secret_000"]  -> 422 invalid-value: cannot be written as this file: the value of the key "twice" has an object with two members of one name. Use another format, or leave it out with prefix or type
        GET /api/v1/config/n?format=raw ["X-API-Key: cm_reader_secret_000"]  -> 400 invalid-request: format is one of env, dotenv, properties, yaml, json, toml
        GET /api/v1/config/n?format=env&limit=5 ["X-API-Key: cm_reader_secret_000"]  -> 400 invalid-request: a file has no pages: omit either format or limit
        GET /api/v1/config/n?format=env&cursor=x ["X-API-Key: cm_reader_secret_000"]  -> 400 invalid-request: a file has no pages: omit either format or cursor
        GET /api/v1/config/n?format=env&fields=key ["X-API-Key: cm_reader_secret_000"]  -> 400 invalid-request: a file has no pages: omit either format or fields
        GET /api/v1/config/n?format=yaml ["X-API-Key: cm_reader_secret_000", "Accept: application/json"]  -> 406 not-acceptable: the response is application/yaml: send Accept: application/yaml, or no Accept header
        GET /api/v1/config/n ["X-API-Key: cm_reader_secret_000", "Accept: application/yaml"]  -> 406 not-acceptable: the response is application/json: send Accept: application/json, or no Accept header
        GET /api/v1/config/n ["X-API-Key: cm_reader_secret_000", "Accept: image/png"]  -> 406 not-acceptable: the response is application/json or application/yaml or application/toml or text/plain or text/x-java-properties: send Accept: application/json, or no Accept header
    "#]]
    .assert_eq(&table);
    assert_eq!(rest.get("/api/v1/config/n?format=env").json()["keys"], serde_json::json!(["db-url", "db.url"]));
    assert_eq!(rest.get("/api/v1/config/n?format=yaml").json()["keys"], serde_json::json!(["twice"]));
}

#[test]
fn a_file_is_of_one_revision_and_bounded() {
    let rest = Rest::node(1);
    let count = PAGE_ITEMS_MAX + 2;
    let set = |n| TxnOp::Set {
        namespace: Namespace::parse("n").expect("a namespace"),
        key: Key::parse(&format!("k{n:04}")).expect("a key"),
        content: Content::new("v", ValueType::String),
    };
    for first in (0..count).step_by(TXN_OPS_MAX) {
        let ops = (first..count.min(first + TXN_OPS_MAX)).map(set).collect();
        let txn = Txn::new(Vec::new(), ops).expect("a transaction");
        rest.node.state.apply(Op::Txn(txn), "boss@test".to_owned(), RequestId::default());
    }
    let file = rest.get("/api/v1/config/n?format=env");
    assert_eq!((file.body.lines().count(), file.header("x-confman-version")), (count, Some("5:2")));
    let value = "v".repeat(FILE_BYTES_MAX / 8);
    for n in 0..8 {
        rest.send(&format!("PUT /api/v1/config/large/k{n}"), &[ADMIN, TEXT], value.clone());
    }
    expect!["413 payload-too-large: the file has more than 65536 bytes: select fewer keys with prefix, or use the paged list"]
        .assert_eq(&rest.get("/api/v1/config/large?format=properties").line());
    rest.send("DELETE /api/v1/config/large/k0", &[ADMIN], "");
    assert_eq!(rest.get("/api/v1/config/large?format=properties").status, 200);
}

#[test]
fn an_unchanged_list_or_file_is_not_read() {
    let rest = Rest::node(1);
    rest.put("/api/v1/config/a/k", r#"{"value":"v"}"#);
    rest.node.state.break_entry(&Namespace::parse("a").unwrap(), &Key::parse("k").unwrap());
    for (query, tag, status) in [
        ("", r#"W/"5:1""#, 304),
        ("", r#"W/"5:0""#, 500),
        ("?format=yaml", r#""5:1;yaml""#, 304),
        ("?format=yaml", r#""5:1;json""#, 500),
        ("?format=yaml", "*", 500),
        ("?limit=0", r#"W/"5:1""#, 400),
        ("?cursor=x", r#"W/"5:1""#, 400),
    ] {
        let seen = rest.send(&format!("GET /api/v1/config/a{query}"), &[READER, &format!("If-None-Match: {tag}")], "");
        assert_eq!(seen.status, status, "{query} {tag}");
    }
}
