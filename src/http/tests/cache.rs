//! Lists and files that are asked for again.

use std::io::Read;

use axum::body::{Body, to_bytes};
use axum::http::{HeaderMap, Request};
use tower::ServiceExt;

use super::{ADMIN, Rest};
use crate::base::{Level, RequestId};
use crate::model::Op;
use crate::secrets::{MasterKey, MasterKeys};

#[test]
fn a_repeated_list_has_the_current_entries_and_revision() {
    let rest = Rest::node(1);
    for value in ["one", "two"] {
        rest.put("/api/v1/config/a/k", &format!(r#"{{"value":"{value}"}}"#));
        for _ in 0..2 {
            let other = rest.put("/api/v1/config/b/k", r#"{"value":"v"}"#).json();
            let list = rest.get("/api/v1/config/a").json();
            assert_eq!((&list["items"][0]["value"], &list["revision"]), (&value.into(), &other["revision"]));
            assert_eq!(rest.get("/api/v1/config/a?format=json").json()["k"], value);
            assert_eq!(rest.get("/api/v1/config/a?fields=key").json()["items"][0].get("value"), None);
            assert_eq!(rest.get("/api/v1/config/a?prefix=x").json()["items"].get(0), None);
        }
    }
}

#[test]
fn a_response_with_a_secret_is_not_kept() {
    let rest = Rest::node(1);
    let raise = Op::RaiseLevel { level: Level::NEWEST, by: String::new() };
    rest.node.state.apply(raise, "confman".to_owned(), RequestId::default());
    let keys = |byte| MasterKeys::parse(&MasterKey::new([byte; 32]).line()).unwrap();
    rest.state.groups().vault().set_master_keys(keys(1));
    assert_eq!(rest.put("/api/v1/config/a/k", r#"{"value":"hunter","secret":true}"#).status, 201);
    let show_it = || {
        ["/api/v1/config/a", "/api/v1/config/a?format=json", "/v1/kv/a/?recurse&stale"].map(|path| {
            let body = String::from_utf8(with_gzip(&rest, path).1).unwrap();
            body.contains("hunter") || body.contains("aHVudGVy")
        })
    };
    assert_eq!(show_it(), [true; 3]);
    rest.state.groups().vault().set_master_keys(keys(2));
    assert_eq!(show_it(), [false; 3]);
}

fn with_gzip(rest: &Rest, path: &str) -> (HeaderMap, Vec<u8>) {
    let (name, key) = ADMIN.split_once(": ").unwrap();
    let request = Request::get(path).header(name, key).header("accept-encoding", "gzip").body(Body::empty()).unwrap();
    let router = rest.router.clone();
    rest.world.run(async move {
        let (parts, body) = router.oneshot(request).await.unwrap().into_parts();
        (parts.headers, to_bytes(body, usize::MAX).await.unwrap().to_vec())
    })
}

#[test]
fn a_large_body_is_compressed_for_a_client_that_asks() {
    let rest = Rest::node(1);
    rest.put("/api/v1/config/a/k", &format!(r#"{{"value":"{}"}}"#, "v".repeat(5_000)));
    for path in ["/api/v1/config/a", "/api/v1/config/a?format=json"].repeat(2) {
        rest.put("/api/v1/config/b/k", r#"{"value":"v"}"#);
        let ((headers, body), mut text) = (with_gzip(&rest, path), String::new());
        flate2::read::GzDecoder::new(&body[..]).read_to_string(&mut text).unwrap();
        assert_eq!(text, rest.send(&format!("GET {path}"), &[ADMIN], "").body);
        assert!(body.len() < 1_000 && headers["content-encoding"] == "gzip");
        let [etag, vary] = ["etag", "vary"].map(|name| headers[name].to_str().unwrap());
        assert!(etag.starts_with("W/") && vary.contains("Accept-Encoding"), "{headers:?}");
        let again = rest.send(&format!("GET {path}"), &[ADMIN, &format!("If-None-Match: {etag}")], "");
        assert_eq!(again.status, 304);
    }
    assert!(!with_gzip(&rest, "/api/v1/config/b").0.contains_key("content-encoding"));
}
