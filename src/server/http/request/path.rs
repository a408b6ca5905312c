//! The canonical form of a path.
//!
//! A `/` within a namespace or key is written `%2F` in a URL. Many proxies refuse or decode `%2F`, so there is another
//! form: `/-/` ends the namespace, and everything after it is the key. This is unambiguous, because no segment of a
//! namespace can be `-`. For example, `/config/teams/payments/-/db/url` is the same as
//! `/config/teams%2Fpayments/db%2Furl`. A path can also end with the namespace: `/config/teams/payments/-` is its
//! list. `/audit/`, `/namespaces/`, `/quotas/` and `/diff/` support only the latter.
//!
//! This has some consequences:
//!
//! - The key `-` is at `/config/teams/-/-`, because `/config/teams/-` is the list of the namespace.
//! - `/history`, `/rollback` and `/erase` of a key require the `%2F` form, because everything after `/-/` is the key.
//! - The audit log of a namespace called `verify` is at `/audit/verify/-`, because `/audit/verify` verifies the log.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use percent_encoding::percent_decode_str;

use crate::http::routes::endpoints;

/// The paths that a namespace can follow, and whether a key can follow the namespace.
static COLLECTIONS: LazyLock<BTreeMap<&str, bool>> = LazyLock::new(|| {
    let mut collections = BTreeMap::new();
    for (before, after) in endpoints().filter_map(|endpoint| endpoint.path.split_once("{namespace}")) {
        *collections.entry(before).or_default() |= after.starts_with("/{key}");
    }
    collections
});

/// Returns the path in the form that the router matches. The error says what is malformed.
pub(crate) fn canonical(path: &str) -> Result<Cow<'_, str>, &'static str> {
    decode(path)?;
    if !path.contains("/-") {
        return Ok(Cow::Borrowed(path));
    }
    for (&collection, &has_keys) in &*COLLECTIONS {
        let Some(rest) = path.strip_prefix(collection) else { continue };
        let segments: Vec<&str> = rest.split('/').collect();
        let Some(end) = segments.iter().skip(1).position(|&segment| segment == "-") else { break };
        let (namespace, after) = (segments[..=end].join("%2F"), &segments[end + 2..]);
        if after.is_empty() || after == [""] {
            let namespace = hide_from_table(collection, namespace);
            return Ok(Cow::Owned(format!("{collection}{namespace}")));
        }
        if has_keys {
            return Ok(Cow::Owned(format!("{collection}{namespace}/{}", after.join("%2F"))));
        }
    }
    Ok(Cow::Borrowed(path))
}

/// Whether the path begins like that of an endpoint with a namespace.
pub(crate) fn is_in_collection(path: &str) -> bool {
    COLLECTIONS.keys().any(|collection| path.starts_with(collection))
}

/// Escapes the namespace `verify` in audit paths, because `/audit/verify` is another endpoint. The router matches
/// paths before it decodes them.
fn hide_from_table(collection: &str, namespace: String) -> String {
    if collection == "/api/v1/audit/" && namespace == "verify" { "%76erify".to_owned() } else { namespace }
}

/// Decodes percent-encoding (RFC 3986, section 2.1). Fails if an escape is malformed.
pub(crate) fn decode(text: &str) -> Result<Cow<'_, str>, &'static str> {
    if !text.contains('%') {
        return Ok(Cow::Borrowed(text));
    }
    // The library keeps a malformed escape as it is. Two URLs would then name one key.
    let is_whole = |escape: &str| escape.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    if !text.split('%').skip(1).all(is_whole) {
        return Err("a '%' in a URL is followed by two hexadecimal digits; a '%' itself is written %25");
    }
    percent_decode_str(text).decode_utf8().map_err(|_| "what is percent-encoded in a URL must be UTF-8")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dash_segments_end_the_namespace() {
        for (path, want) in [
            ("/api/v1/config/teams/payments/-/db/url", "/api/v1/config/teams%2Fpayments/db%2Furl"),
            ("/api/v1/config/a/-/k", "/api/v1/config/a/k"),
            ("/api/v1/config/a/-/-", "/api/v1/config/a/-"),
            ("/api/v1/config/a/-/b/-/c", "/api/v1/config/a/b%2F-%2Fc"),
            ("/api/v1/config/a/-/k/history", "/api/v1/config/a/k%2Fhistory"),
            ("/api/v1/config/a%2Fb/-/k", "/api/v1/config/a%2Fb/k"),
            ("/api/v1/config/a/b/-", "/api/v1/config/a%2Fb"),
            ("/api/v1/config/a/b/-/", "/api/v1/config/a%2Fb"),
            ("/api/v1/config/a//-/k", "/api/v1/config/a%2F/k"),
            ("/api/v1/config/a/-/k/", "/api/v1/config/a/k%2F"),
            ("/api/v1/audit/a/b/-", "/api/v1/audit/a%2Fb"),
            ("/api/v1/audit/verify/-", "/api/v1/audit/%76erify"),
            ("/api/v1/audit/verify", "/api/v1/audit/verify"),
            ("/api/v1/config/verify/-", "/api/v1/config/verify"),
            ("/api/v1/audit/a/-/k", "/api/v1/audit/a/-/k"),
            ("/api/v1/namespaces/a/b/-", "/api/v1/namespaces/a%2Fb"),
            ("/api/v1/config/-/k", "/api/v1/config/-/k"),
            ("/api/v1/config/a/k", "/api/v1/config/a/k"),
            ("/api/v1/config/a/%2D", "/api/v1/config/a/%2D"),
            ("/health", "/health"),
            ("*", "*"),
        ] {
            assert_eq!(canonical(path).as_deref(), Ok(want), "{path}");
        }
    }

    #[test]
    fn escapes_are_whole_and_utf_8() {
        assert_eq!(decode("a%2Fb%c3%A4+").as_deref(), Ok("a/bä+"));
        for bad in ["%", "%2", "%zz", "%+1", "a%2", "%ff", "%c3"] {
            assert!(decode(bad).is_err(), "{bad}");
            assert!(canonical(bad).is_err(), "{bad}");
        }
    }
}
