//! Lists and files that are sent in parts.

use axum::body::Body;
use axum::http::Request;
use confman_core::base::limits::RESPONSE_PART_BYTES;
use confman_core::wire::{Entry, EntryList, FileFormat, FileWriter, ValueType};
use http_body_util::BodyExt;
use tower::ServiceExt;

use super::{ADMIN, READER, Rest};

const KEYS: std::ops::Range<usize> = 10..20;
const PATHS: [&str; 2] = ["/api/v1/config/a", "/api/v1/config/a?format=json"];

/// Two of these fit into a part.
fn value() -> String {
    "v".repeat(RESPONSE_PART_BYTES.get() / 3)
}

fn filled() -> Rest {
    let rest = Rest::node(1);
    for n in KEYS {
        rest.put(&format!("/api/v1/config/a/k{n}"), &format!(r#"{{"value":"{}"}}"#, value()));
    }
    rest
}

/// The body of a response, of which nothing was taken yet.
fn begin(rest: &Rest, path: &str) -> Body {
    let (name, secret) = READER.split_once(": ").unwrap();
    let request = Request::get(path).header(name, secret).body(Body::empty()).unwrap();
    rest.world.run(rest.router.clone().oneshot(request)).unwrap().into_body()
}

#[test]
fn the_parts_of_a_file_are_the_whole_file() {
    let rest = filled();
    for format in FileFormat::ALL {
        let mut whole = FileWriter::new(format);
        KEYS.for_each(|n| whole.add(&format!("k{n}"), ValueType::String, &value()).unwrap());
        let seen = rest.get(&format!("/api/v1/config/a?format={}", format.as_str()));
        assert!(seen.body == whole.finish(), "{format:?}");
        assert_eq!(seen.header("content-length"), Some(&*seen.body.len().to_string()));
    }
    rest.put("/api/v1/config/a/last", r#"{"value":"\u0000"}"#);
    assert_eq!(rest.get("/api/v1/config/a?format=env").status, 422);
}

#[test]
fn a_page_ends_at_its_limit_in_any_part() {
    let rest = filled();
    for limit in [2, 3, 4, 10, 11] {
        let (mut keys, mut cursor) = (Vec::new(), Some(String::new()));
        while let Some(parameter) = cursor {
            let seen = rest.get(&format!("/api/v1/config/a?limit={limit}{parameter}"));
            let page: EntryList<Entry> = serde_json::from_str(&seen.body).unwrap();
            assert!(serde_json::to_string(&page).unwrap() == seen.body);
            assert_eq!(page.items.len(), limit.min(KEYS.len() - keys.len()));
            keys.extend(page.items.into_iter().map(|entry| entry.key));
            cursor = page.pagination.next_cursor.map(|cursor| format!("&cursor={cursor}"));
        }
        assert_eq!(keys, Vec::from_iter(KEYS.map(|n| format!("k{n}"))));
    }
}

#[test]
fn all_parts_show_one_revision_or_the_body_fails() {
    for path in PATHS {
        let rest = filled();
        let (before, slow, too_slow) = (rest.get(path).body, begin(&rest, path), begin(&rest, path));
        rest.put("/api/v1/config/a/k18", r#"{"value":"changed"}"#);
        rest.put("/api/v1/config/a/new", r#"{"value":"added"}"#);
        rest.send("DELETE /api/v1/config/a/k19", &[ADMIN], "");
        assert!(rest.world.run(slow.collect()).unwrap().to_bytes() == before, "{path}");
        rest.node.state.set_floor(rest.node.state.applied().unwrap());
        assert!(rest.world.run(too_slow.collect()).is_err(), "{path}");
    }
}

#[test]
fn head_has_the_headers_of_get() {
    let rest = filled();
    for path in PATHS {
        let headers = |method| rest.send(&format!("{method} {path}"), &[READER, "X-Request-ID: r"], "").headers;
        assert_eq!(headers("HEAD"), headers("GET"));
    }
}
