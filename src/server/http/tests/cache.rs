//! Lists and files that are asked for again.

use confman_service::secrets::{MasterKey, MasterKeys};

use super::Rest;
use super::compression::{fetch, revalidate};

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
    let keys = |byte| MasterKeys::parse(&MasterKey::new([byte; 32]).line()).unwrap();
    rest.state.main().vault().set_master_keys(keys(1));
    assert_eq!(rest.put("/api/v1/config/a/k", r#"{"value":"hunter","secret":true}"#).status, 201);
    let show_it = || {
        ["/api/v1/config/a", "/api/v1/config/a?format=json", "/v1/kv/a/?recurse&stale"].map(|path| {
            let body = String::from_utf8(fetch(&rest, "GET", path, &["Accept-Encoding: gzip, *;q=0"]).body().to_vec())
                .unwrap();
            body.contains("hunter") || body.contains("aHVudGVy")
        })
    };
    assert_eq!(show_it(), [true; 3]);
    revalidate(&rest, "/api/v1/config/a", "Accept-Encoding: gzip");
    rest.state.main().vault().set_master_keys(keys(2));
    assert_eq!(show_it(), [false; 3]);
}
