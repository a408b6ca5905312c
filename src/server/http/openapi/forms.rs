//! JSON Schemas of texts and ids. They follow the rules of the parsers.
//!
//! A member has the same schema in all types: `revision` is always a version token, for example. The types in `wire/`
//! therefore do not repeat it.

use confman_core::base::limits::{DESCRIPTION_BYTES_MAX, OWNER_BYTES_MAX, VALUE_BYTES_MAX};
use confman_core::model::UNPRINTABLE;
use confman_core::wire::FullEntry;
use serde_json::{Map, Value, json};

use crate::http::request::consistency;

/// The `format` of a version token. There is no pattern, because tokens are opaque to clients and may look different
/// in a later release.
pub(super) const VERSION: &str = "version-token";

/// A schema that members of several types share.
#[derive(Clone)]
pub(super) struct Form {
    /// Its name among the schemas of the document.
    pub name: &'static str,
    /// The members that have this schema, in all types. Members with another JSON type are excluded.
    members: &'static [&'static str],
    pub schema: Value,
}

/// Texts without a pattern: name, members, example, description.
const TEXTS: &[(&str, &[&str], &str, &str)] = &[
    (
        "Principal",
        &["updatedBy", "actor", "principal", "createdBy", "author"],
        "ann@example.org",
        "The principal of the API key that was used.",
    ),
    ("EventId", &["id", "firstId", "lastId"], "5:42:0", "An audit event: its revision, and its number within that."),
    ("RequestId", &["requestId"], "0d6f6f2b0f9a4c3e8b7a6d5c4b3a2910", "The `X-Request-ID` of the request."),
    ("PeerAddress", &["peer", "address"], "10.0.0.3:7500", "Where other nodes reach the node: host and port."),
    ("StorageId", &["storage"], "8f14e45fceea167a5a36dedd4bea2543", "The identity of the node's data directory."),
];

/// All shared schemas.
pub(super) fn all() -> Vec<Form> {
    const DIGEST: &str = "^(sha256:[0-9a-f]{64}|withheld(:[0-9]+:[0-9]+)?)$";
    const HASH: &str = "2e1f0d3c4b5a69788796a5b4c3d2e1f00f1e2d3c4b5a69788796a5b4c3d2e1f0";
    let text = |example: &str, about: &str| json!({ "type": "string", "examples": [example], "description": about });
    let limited = |example: &str, bytes_max: usize| text(example, &format!("At most {bytes_max} bytes of UTF-8."));
    let number =
        |description: &str| json!({ "type": "integer", "minimum": 1, "examples": [3], "description": description });
    let form = |name, members, schema| Form { name, members, schema };
    let mut all = vec![
        form("NamespacePath", &["namespace", "path", "prefix"], namespace()),
        form("Key", &["key"], key()),
        form("ApiKeyName", &["name"], api_key_name()),
        form("Revision", REVISIONS, revision()),
        form("Time", &["createdAt", "updatedAt", "timestamp", "expiresAt"], time()),
        form("Value", &["value", "oldValue", "newValue"], limited("postgres://db.example.org/pay", VALUE_BYTES_MAX)),
        form("Description", &["description"], limited("What the payment services read", DESCRIPTION_BYTES_MAX)),
        form("Owner", &["owner"], limited("payments@example.org", OWNER_BYTES_MAX)),
        form("EntryVersion", &["version"], number("The number of writes to the entry since it was created, from 1.")),
        form("NodeId", &["node", "id", "leader"], number("The id of a node.")),
        form("Consistency", &[], one_of(consistency::MODES)),
        form("OnStale", &[], one_of(&["redirect"])),
        form("Url", &["url", "leader"], url()),
        form("Hash", &["previousHash", "hash", "lastHash"], matching("^([0-9a-f]{64})?$", HASH)),
        form("Digest", &["oldDigest", "newDigest", "digest"], matching(DIGEST, &format!("sha256:{HASH}"))),
    ];
    all.extend(TEXTS.iter().map(|(name, members, example, about)| form(name, members, text(example, about))));
    all
}

/// Members that are version tokens. Ids of log entries look the same.
const REVISIONS: &[&str] = &[
    "revision",
    "from",
    "to",
    "next",
    "expected",
    "current",
    "committed",
    "applied",
    "snapshot",
    "purged",
    "position",
    "publishedRevision",
    "rollout",
];

/// With a name, so that a generated client has one type for it, and not one for each operation.
pub(in crate::http) fn on_stale() -> Value {
    reference("OnStale")
}

fn revision() -> Value {
    let mut revision = version();
    revision["description"] = "The version token of a write. Opaque; it never repeats and never goes back.".into();
    revision
}

fn time() -> Value {
    json!({
        "type": "string", "format": "date-time", "examples": ["2026-01-02T03:04:05.678Z"],
        "description": "RFC 3339, UTC, milliseconds."
    })
}

fn url() -> Value {
    json!({
        "type": "string", "format": "uri", "examples": ["http://10.0.0.3:7400"],
        "description": "Where clients reach the node: its advertised base URL."
    })
}

fn matching(pattern: &str, example: &str) -> Value {
    json!({ "type": "string", "pattern": pattern, "examples": [example] })
}

/// Sets the shared schema of a member, if there is one for its name and type. A member with its own pattern keeps
/// that.
pub(super) fn give(forms: &[Form], member: &str, schema: &mut Map<String, Value>) {
    if schema.contains_key("pattern") {
        return;
    }
    let kind = schema.get("type").cloned().unwrap_or_default();
    let is_of = |form: &&Form| form.members.contains(&member) && [&kind, &kind[0]].contains(&&form.schema["type"]);
    let Some(form) = forms.iter().find(is_of) else { return };
    if kind.is_string() {
        schema.retain(|keyword, _| keyword != "type" && keyword != "minimum");
        schema.extend(reference(form.name).as_object().cloned().unwrap_or_default());
    } else {
        // The member can be null, but the shared schema cannot. The keywords are therefore copied.
        for (keyword, value) in form.schema.as_object().into_iter().flatten() {
            schema.entry(keyword).or_insert_with(|| value.clone());
        }
    }
}

fn namespace() -> Value {
    const SEGMENT: &str = "[A-Za-z0-9][A-Za-z0-9._-]{0,63}";
    json!({
        "type": "string", "pattern": format!("^{SEGMENT}(/{SEGMENT}){{0,7}}$"),
        "examples": ["payments", "teams/payments"],
        "description": "1 to 8 segments joined by `/`, which is `%2F` in a URL."
    })
}

fn api_key_name() -> Value {
    json!({ "type": "string", "pattern": "^[A-Za-z0-9][A-Za-z0-9._@-]{0,63}$", "examples": ["payments-ci"] })
}

pub(in crate::http) fn reference(schema: &str) -> Value {
    json!({ "$ref": format!("#/components/schemas/{schema}") })
}

pub(in crate::http) fn texts() -> Value {
    json!({ "type": "array", "items": { "type": "string" } })
}

pub(in crate::http) fn text() -> Value {
    json!({ "type": "string" })
}

pub(in crate::http) fn one_of(texts: &[&str]) -> Value {
    json!({ "type": "string", "enum": texts })
}

/// A boolean that defaults to `false`.
pub(in crate::http) fn flag() -> Value {
    json!({ "type": "boolean", "default": false })
}

/// A version token.
pub(in crate::http) fn version() -> Value {
    json!({ "type": "string", "format": VERSION, "examples": ["5:42"] })
}

/// A revision or a time.
pub(in crate::http) fn moment() -> Value {
    json!({
        "type": "string", "anyOf": [{ "format": VERSION }, { "format": "date-time" }],
        "examples": ["2026-01-02T03:04:05.678Z", "5:42"]
    })
}

/// A duration.
pub(in crate::http) fn duration() -> Value {
    json!({ "type": "string", "pattern": "^[0-9]+(ms|s|m|h)$", "examples": ["500ms", "3s"] })
}

/// Members of an entry, separated by commas.
pub(in crate::http) fn fields() -> Value {
    let member = FullEntry::MEMBERS.join("|");
    json!({ "type": "string", "pattern": format!("^({member})(,({member}))*$"), "examples": ["key,value"] })
}

/// ETags separated by commas, or `*` alone. `example` is shown in the document.
pub(in crate::http) fn etags(example: &str) -> Value {
    const TAG: &str = r#"(W/)?"[!#-~\u0080-\uffff]*""#;
    let pattern = format!(r"^[ \t,]*(\*|{TAG}([ \t]*,[ \t,]*{TAG})*)([ \t]*,[ \t,]*)?[ \t]*$");
    json!({ "type": "string", "pattern": pattern, "examples": [example] })
}

/// An idempotency key, with or without quotes.
pub(in crate::http) fn idempotency_key() -> Value {
    json!({ "type": "string", "pattern": "^([!#-~][!-~]{0,254}|\"[!-~]{1,255}\")$" })
}

/// The key of an entry.
fn key() -> Value {
    // A segment begins with at most two dots and another character, or with three dots. This excludes `.` and `..`.
    let segment = r"(\.{0,2}[^./][^/]*|\.{3}[^/]*)";
    // Dialects of patterns have no common notation for the higher code points.
    let ranges = UNPRINTABLE.iter().filter(|(_, last)| *last <= 0xffff);
    let refused = String::from_iter(ranges.map(|(first, last)| format!(r"\u{first:04x}-\u{last:04x}")));
    json!({
        "type": "string", "minLength": 1, "maxLength": 512, "pattern": format!("^/?{segment}(/{segment})*$"),
        "not": { "type": "string", "pattern": format!("^ | $|[{refused}]") },
        "examples": ["db/url"],
        "description": "Up to 512 bytes of printable characters. No segment between its slashes is empty, `.` or `..`. \
                        A `/` is `%2F` in a URL."
    })
}

#[cfg(test)]
mod tests {
    use axum::http::header::IF_MATCH;
    use axum::http::{HeaderMap, HeaderValue};
    use confman_core::base::LogId;
    use confman_core::model::Key;

    use super::*;
    use crate::http::openapi::testing::validator;
    use crate::http::request::conditional::of_write;

    /// All texts of up to `length` characters from this alphabet.
    fn texts(alphabet: &str, length: usize) -> Vec<String> {
        let mut all = vec![String::new()];
        let mut first = 0;
        for _ in 0..length {
            let longer: Vec<String> =
                all[first..].iter().flat_map(|text| alphabet.chars().map(move |c| format!("{text}{c}"))).collect();
            first = all.len();
            all.extend(longer);
        }
        all
    }

    /// Checks that the schema and the parser accept the same texts.
    fn same(schema: Value, texts: &[String], taken: impl Fn(&str) -> bool) {
        let validator = validator(&schema);
        let (mut good, mut bad) = (0, 0);
        for text in texts {
            let is_taken = taken(text);
            assert_eq!(validator.is_valid(&text.as_str().into()), is_taken, "{text:?}");
            if is_taken { good += 1 } else { bad += 1 }
        }
        assert!(good > 5 && bad > 5, "{good} good ones, {bad} bad ones");
    }

    #[test]
    fn a_form_is_what_is_taken() {
        same(key(), &texts("a./ ", 5), |text| Key::parse(text).is_ok());
        same(version(), &texts("05:", 4), |text| text.parse::<LogId>().is_ok());
        same(duration(), &texts("1ms.", 4), |text| confman_core::config::parse_duration(text).is_some());
        let header = |text: &str| HeaderMap::from_iter([(IF_MATCH, HeaderValue::from_str(text).expect("ASCII"))]);
        same(etags("*"), &texts("\"*, a", 6), |text| of_write(&header(text)).is_ok());
        same(etags("*"), &texts("W/\",", 6), |text| of_write(&header(text)).is_ok());
        let members = |text: &str| text.split(',').all(|member| FullEntry::MEMBERS.contains(&member));
        let lists =
            texts("kv,", 5).iter().map(|text| text.replace('k', "key").replace('v', "value")).collect::<Vec<_>>();
        same(fields(), &lists, members);
    }
}
