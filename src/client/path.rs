//! URL paths for names. Names are escaped so that the node receives exactly the name of the caller, valid or not, and
//! never another path.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::Error;

/// The path of an entry.
pub(super) fn entry(namespace: &str, key: &str) -> Result<String, Error> {
    not_empty(namespace, "the namespace")?;
    not_empty(key, "the key")?;
    if (namespace.contains('/') || key.contains('/')) && is_plain(namespace) && is_plain(key) {
        return Ok(format!("/api/v1/config/{namespace}/-/{key}"));
    }
    Ok(format!("/api/v1/config/{}/{}", escaped(namespace), escaped(key)))
}

/// The path of a resource below an entry, like its history. After `/-/` it would be part of the key, so names are
/// always escaped.
pub(super) fn of_entry(namespace: &str, key: &str, what: &str) -> Result<String, Error> {
    not_empty(namespace, "the namespace")?;
    not_empty(key, "the key")?;
    Ok(format!("/api/v1/config/{}/{}/{what}", escaped(namespace), escaped(key)))
}

/// The path for comparing a namespace at two revisions.
pub(super) fn diff(namespace: &str) -> Result<String, Error> {
    below("diff", namespace)
}

/// The path of the entries of a namespace.
pub(super) fn list(namespace: &str) -> Result<String, Error> {
    below("config", namespace)
}

pub(super) fn namespace(path: &str) -> Result<String, Error> {
    below("namespaces", path)
}

/// The path of the quota of a namespace.
pub(super) fn quota(namespace: &str) -> Result<String, Error> {
    below("quotas", namespace)
}

/// The path of an API key.
pub(super) fn api_key(name: &str) -> Result<String, Error> {
    not_empty(name, "the name")?;
    Ok(format!("/api/v1/keys/{}", escaped(name)))
}

/// The path of the audit log, of one namespace or of all.
pub(super) fn audit(namespace: Option<&str>) -> Result<String, Error> {
    match namespace {
        Some(namespace) => below("audit", namespace),
        None => Ok("/api/v1/audit".to_owned()),
    }
}

/// The path of something below a resource, like a step of a change request.
pub(super) fn of_resource(collection: &str, name: &str, what: &str) -> Result<String, Error> {
    not_empty(name, "the name")?;
    Ok(format!("/api/v1/{collection}/{}/{what}", escaped(name)))
}

pub(super) fn below(collection: &str, namespace: &str) -> Result<String, Error> {
    not_empty(namespace, "the namespace")?;
    if namespace.contains('/') && is_plain(namespace) {
        return Ok(format!("/api/v1/{collection}/{namespace}/-"));
    }
    Ok(format!("/api/v1/{collection}/{}", escaped(namespace)))
}

/// An empty name would result in the path of another resource.
fn not_empty(name: &str, what: &str) -> Result<(), Error> {
    if name.is_empty() { Err(Error::Invalid(format!("{what} must not be empty"))) } else { Ok(()) }
}

/// Whether the name can be used unescaped, with `/-/` between namespace and key. Proxies often refuse or decode `%2F`.
fn is_plain(name: &str) -> bool {
    let is_plain = |segment: &str| {
        !["", "-", ".", ".."].contains(&segment)
            && segment.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._~:@-".contains(&byte))
    };
    name.split('/').all(is_plain)
}

/// Appends a query to a path.
pub(super) fn with_query(path: &str, pairs: &[(&str, &str)]) -> String {
    let pairs: Vec<String> = pairs.iter().map(|(name, value)| format!("{name}={}", escaped(value))).collect();
    if pairs.is_empty() { path.to_owned() } else { format!("{path}?{}", pairs.join("&")) }
}

/// Percent-encodes all characters, also `/`, except the unreserved ones (RFC 3986, section 2.3).
pub(super) fn escaped(text: &str) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    // `-` separates namespace and key in paths, and proxies may resolve `.` and `..`.
    match text {
        "-" => "%2D".to_owned(),
        "." => "%2E".to_owned(),
        ".." => "%2E%2E".to_owned(),
        _ => utf8_percent_encode(text, ESCAPED).to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_escaped() {
        for (namespace, key, path) in [
            ("payments", "db.url", "/api/v1/config/payments/db.url"),
            ("teams/payments", "db/url", "/api/v1/config/teams/payments/-/db/url"),
            ("a", "k/history", "/api/v1/config/a/-/k/history"),
            ("a", "b/-/c", "/api/v1/config/a/b%2F-%2Fc"),
            ("a/b", "k?x", "/api/v1/config/a%2Fb/k%3Fx"),
            ("a", "-", "/api/v1/config/a/%2D"),
            ("a/-/b", "k", "/api/v1/config/a%2F-%2Fb/k"),
            ("a", "../b", "/api/v1/config/a/..%2Fb"),
            ("a", "..", "/api/v1/config/a/%2E%2E"),
            ("a", "k?x#y&z", "/api/v1/config/a/k%3Fx%23y%26z"),
            ("a", "ä b%", "/api/v1/config/a/%C3%A4%20b%25"),
        ] {
            assert_eq!(entry(namespace, key), Ok(path.to_owned()));
        }
        assert!(entry("", "k").is_err() && entry("a", "").is_err() && list("").is_err());
        assert_eq!(with_query("/x", &[("prefix", "a&b="), ("limit", "5")]), "/x?prefix=a%26b%3D&limit=5");
        assert_eq!(of_entry("a/b", "k/l", "history"), Ok("/api/v1/config/a%2Fb/k%2Fl/history".to_owned()));
        assert_eq!(diff("a/b"), Ok("/api/v1/diff/a/b/-".to_owned()));
        assert_eq!(audit(None), Ok("/api/v1/audit".to_owned()));
        assert_eq!(api_key("ci@x/y"), Ok("/api/v1/keys/ci%40x%2Fy".to_owned()));
        assert_eq!(list("teams/payments"), Ok("/api/v1/config/teams/payments/-".to_owned()));
        assert_eq!(list("a/-/b"), Ok("/api/v1/config/a%2F-%2Fb".to_owned()));
    }
}
