//! Compressed responses, also to conditional requests and to `HEAD`.

use axum::body::{Body, to_bytes};
use axum::http::{Request, Response};
use bytes::Bytes;
use confman_core::base::sha256;
use tower::ServiceExt;

use super::{ADMIN, JSON, Rest};
use crate::http::response::gzip::decompress;

const GZIP: &str = "Accept-Encoding: gzip";
const LIST: &str = "/api/v1/config/a";
const FILE: &str = "/api/v1/config/a?format=properties";

/// Sends a request as the admin. The response need not be text.
pub(super) fn fetch(rest: &Rest, method: &str, path: &str, headers: &[&str]) -> Response<Bytes> {
    let mut request = Request::builder().method(method).uri(path);
    for (name, value) in headers.iter().chain([&ADMIN, &"X-Request-ID: r"]).filter_map(|line| line.split_once(": ")) {
        request = request.header(name, value);
    }
    let (router, request) = (rest.router.clone(), request.body(Body::empty()).unwrap());
    rest.world.run(async move {
        let (parts, body) = router.oneshot(request).await.unwrap().into_parts();
        Response::from_parts(parts, to_bytes(body, usize::MAX).await.unwrap())
    })
}

/// Checks that a 304 repeats the headers that caches use (RFC 9110, section 15.4.5).
pub(super) fn revalidate(rest: &Rest, path: &str, coding: &str) {
    let whole = fetch(rest, "GET", path, &[coding]);
    let known = format!("If-None-Match: {}", whole.headers()["etag"].to_str().unwrap());
    for condition in [known.as_str(), "If-None-Match: *"] {
        let again = fetch(rest, "GET", path, &[coding, condition]);
        assert_eq!((again.status().as_u16(), again.body().len()), (304, 0), "{path}");
        for name in ["etag", "vary", "cache-control"] {
            assert_eq!(again.headers()[name], whole.headers()[name], "{path}, {coding}, {condition}");
        }
        let refused = fetch(rest, "GET", path, &[coding, condition, "If-Match: \"other\""]);
        assert_eq!((refused.status().as_u16(), refused.headers().get("content-encoding")), (412, None), "{path}");
    }
}

fn with_digests(count: u32) -> Rest {
    let (rest, value) =
        (Rest::node(1), String::from_iter((0..count).map(|n| hex::encode(sha256(&[&n.to_le_bytes()])))));
    assert_eq!(rest.put("/api/v1/config/a/k", &format!(r#"{{"value":"{value}"}}"#)).status, 201);
    rest
}

#[test]
fn both_forms_have_the_same_content_and_head_has_their_headers() {
    let rest = with_digests(200);
    for path in [LIST, FILE, LIST, FILE, "/ui/app.css", "/swagger/swagger-ui.css", "/swagger/swagger-ui-bundle.js"] {
        // A list shows the revision of this write.
        rest.put("/api/v1/config/b/k", r#"{"value":"v"}"#);
        let [compressed, plain] = [GZIP, "Accept-Encoding: identity"].map(|coding| {
            let [get, head] = ["GET", "HEAD"].map(|method| fetch(&rest, method, path, &[coding]));
            assert_eq!((head.headers(), head.body().len()), (get.headers(), 0), "{path}");
            assert_eq!(get.headers().contains_key("content-encoding"), coding == GZIP, "{path}");
            assert!(get.headers()["vary"].to_str().unwrap().contains("Accept-Encoding"), "{path}");
            get
        });
        assert!(decompress(compressed.body()).as_ref() == Some(plain.body()), "{path}");
        assert!(compressed.body().len() < plain.body().len(), "{path}");
        assert!(compressed.headers().get("etag").is_none_or(|etag| etag.as_bytes().starts_with(b"W/")), "{path}");
    }
}

#[test]
fn each_form_can_be_revalidated() {
    for rest in [1, 100].map(with_digests) {
        for path in [LIST, FILE, "/ui/app.css"] {
            revalidate(&rest, path, GZIP);
            revalidate(&rest, path, "Accept-Encoding: identity");
        }
    }
}

#[test]
fn a_short_body_is_compressed_only_if_the_client_refuses_it_plain() {
    let rest = with_digests(1);
    let [plain, compressed] = [GZIP, "Accept-Encoding: gzip, identity;q=0"].map(|it| fetch(&rest, "GET", FILE, &[it]));
    assert_eq!(decompress(compressed.body()), Some(plain.into_body()));
}

#[test]
fn a_compressed_request_is_told_which_coding_to_use() {
    let rest = Rest::node(1);
    let put =
        |codings: &[&str]| rest.send("PUT /api/v1/config/a/k", &[&[ADMIN, JSON], codings].concat(), r#"{"value":"v"}"#);
    let refused = put(&["Content-Encoding: identity", "Content-Encoding: gzip"]);
    assert_eq!((refused.status.as_u16(), refused.header("accept-encoding")), (415, Some("identity")));
    assert_eq!(put(&["Content-Encoding: Identity"]).status, 201);
}
