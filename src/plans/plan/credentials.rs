//! Guesses from its key and its form whether a value is a credential. Each guess takes time in proportion to the value.
//!
//! [`strong_evidence`] stops a write, so it leaves out settings and placeholders. [`evidence`] includes them.

use confman_core::wire::ValueType;

use super::placeholders::{is_ciphertext, is_placeholder, is_reference};

/// How the name of a credential ends, in lower case and without separators.
#[rustfmt::skip]
const ENDINGS: &[&str] = &[
    "password", "passwd", "passphrase", "secret", "token", "credential", "credentials", "apikey", "accesskey", "secretkey",
    "privatekey", "accountkey", "masterkey", "signingkey", "encryptionkey", "licensekey", "secretkeybase",
    "appkey",
];
/// These count only as a word of their own: `db.pass`, and not `bypass`.
const LAST_WORDS: &[&str] = &["pass", "pwd", "pw"];
/// The endings of a credential that a person chooses. It may be a number, or any word.
const PASSWORDS: &[&str] = &["password", "passwd", "passphrase", "pass", "pwd", "pw"];
/// The names of Kubernetes Secrets in Helm charts.
const REFERENCES: &[&str] = &["existingsecret", "pullsecret", "tlssecret"];
/// These endings are often those of settings, so they count only with a value that looks random.
const VAGUE_ENDINGS: &[&str] =
    &["auth", "apikeys", "passwords", "secrets", "tokens", "servicekey", "routingkey", "integrationkey"];
/// After the name of a credential, these say which one it is: `API_TOKEN_PROD`.
#[rustfmt::skip]
const QUALIFIERS: &[&str] = &[
    "prod", "production", "live", "staging", "stage", "dev", "development", "test", "qa", "uat", "local", "old", "new",
    "previous", "current", "next", "primary", "secondary", "replica", "backup", "admin", "root", "ro", "rw", "readonly",
    "eu", "us", "value", "plain", "base",
];
/// After the name of a credential, these name a setting about it: `TOKEN_URL`.
#[rustfmt::skip]
const ATTRIBUTES: &[&str] = &[
    "url", "uri", "endpoint", "host", "file", "path", "dir", "location", "name", "names", "id", "arn", "ref", "env", "var",
    "header", "cookie", "field", "param", "parameter", "attribute", "column", "table", "query", "claim", "prefix",
    "suffix", "type", "format", "pattern", "regex", "regexp", "min", "max", "length", "size", "policy", "rules",
    "strength", "complexity", "history", "algorithm", "alg", "algo", "encoder", "encoding", "encryption", "hash", "hasher",
    "hashers", "hashing", "scheme", "method", "mode", "provider", "class", "store", "storage", "source", "backend",
    "manager", "command", "cmd", "issuer", "audience", "scope", "ttl", "timeout", "expiry", "expiration", "expires",
    "lifetime", "validity", "age", "interval", "rotation", "reset", "change", "recovery", "enabled", "required", "auth",
    "authentication", "validator", "validators", "validation", "check", "label", "hint", "prompt", "message", "text",
    "title", "subject", "template", "placeholder", "error", "version", "region", "namespace", "user", "username",
    "driver", "role", "cache", "signing", "salt",
];
/// The values of switches.
#[rustfmt::skip]
const SWITCHES: &[&str] = &[
    "true", "false", "yes", "no", "on", "off", "0", "1", "enabled", "disabled", "required", "optional", "auto", "default",
    "always", "never", "include", "omit", "same-origin", "trace", "debug", "info", "warn", "warning", "error", "fatal",
];
/// A value that begins like this says where a credential is.
const LOCATIONS: &[&str] = &["./", "../", "~/", "file:", "classpath:", "env:", "vault:", "arn:", "projects/"];
/// So does one that ends like this.
const FILE_ENDINGS: &[&str] = &[".key", ".pem", ".p12", ".jks", ".json", ".yaml", ".yml", ".txt", ".html"];

/// A private key has one of these, as text or in base64.
#[rustfmt::skip]
const PRIVATE_KEYS: &[&str] = &[
    "PRIVATE KEY-----", "PRIVATE KEY BLOCK-----", "AGE-SECRET-KEY-1", "PuTTY-User-Key-File-", "LS0tLS1CRUdJTiBQUklWQVRF",
    "LS0tLS1CRUdJTiBSU0EgUFJJVkFU", "LS0tLS1CRUdJTiBFQyBQUklWQVRF", "LS0tLS1CRUdJTiBPUEVOU1NIIFBSSVZB",
];

/// The prefixes that issuers give their tokens, each with the least number of characters after it.
#[rustfmt::skip]
const PREFIXES: &[(&str, usize)] = &[
    ("AKIA", 16), ("ASIA", 16), ("AIza", 35), ("ghp_", 30), ("gho_", 30), ("ghs_", 30), ("ghu_", 30), ("ghr_", 30),
    ("github_pat_", 22), ("glpat-", 20), ("xoxb-", 10), ("xoxp-", 10), ("xoxa-", 10), ("xapp-", 10), ("sk_live_", 10),
    ("rk_live_", 10), ("sk-", 32), ("whsec_", 20), ("npm_", 36), ("pypi-", 50), ("hvs.", 24), ("SG.", 60), ("cm_", 32),
    ("cfm_", 32),
];

/// Decides whether a name and its value are a credential.
type Judge = fn(&str, &str) -> bool;

/// Why a value may be a credential.
pub(super) fn evidence(key: &str, value_type: ValueType, value: &str) -> Option<&'static str> {
    let is_named = |name: &str, value: &str| is_content(value) && is_credential_name(name);
    find(key, value_type, value, is_named).or_else(|| strong_evidence(key, value_type, value))
}

/// Why a value is taken for a working credential.
pub(super) fn strong_evidence(key: &str, value_type: ValueType, value: &str) -> Option<&'static str> {
    find(key, value_type, value, is_credential)
}

fn find(key: &str, value_type: ValueType, value: &str, judge: Judge) -> Option<&'static str> {
    let text = value_type.as_text(value).trim();
    if value_type == ValueType::Boolean || !is_content(text) {
        let default = text.strip_suffix('}').and_then(|reference| reference.split_once(':'));
        let default = default.map_or("", |(_, default)| default.trim_start_matches('-'));
        let is_secret = has_token_as_default(value) || (looks_random(default) && judge(key, default));
        return is_secret.then_some("its default has the form of one");
    }
    if matches!(value_type, ValueType::String | ValueType::Number) && judge(key, text) {
        return Some("by its name");
    }
    if PRIVATE_KEYS.iter().any(|mark| value.contains(mark)) {
        return Some("it has a private key");
    }
    let mut passwords = value.split("://").skip(1).filter_map(password_of).chain(password_of_login(text));
    if passwords.any(|password| judge("password", password)) {
        return Some("it has a URL with a password");
    }
    let is_authorization =
        ["Bearer ", "Basic "].iter().any(|scheme| text.strip_prefix(scheme).is_some_and(looks_random));
    if is_authorization
        || has_token(value)
        || has_token_as_default(value)
        || value.contains("://hooks.slack.com/services/T")
    {
        return Some("it has the form of a token");
    }
    if is_kubernetes_secret(value) {
        return Some("it is a Kubernetes Secret");
    }
    // A whole file is a string.
    let is_yaml_file = [".yaml", ".yml"].iter().any(|extension| key.ends_with(extension));
    let value_type = if is_yaml_file { ValueType::Yaml } else { value_type };
    (has_assignment(value_type, value, judge) || has_variable(value, judge)).then_some("a part of it has such a name")
}

/// A text in lower case and without separators.
pub(super) fn letters(text: &str) -> String {
    text.chars().filter(char::is_ascii_alphanumeric).map(|c| c.to_ascii_lowercase()).collect()
}

/// The words of a name in lower case: `dbPassword_2` has `db` and `password`.
pub(super) fn words(name: &str) -> Vec<String> {
    let mut words = Vec::<String>::new();
    let mut previous = ' ';
    for letter in name.chars() {
        if letter.is_ascii_alphabetic() {
            let continues = previous.is_ascii_uppercase() || (previous.is_ascii_lowercase() && letter.is_lowercase());
            match words.last_mut().filter(|_| continues) {
                Some(word) => word.push(letter.to_ascii_lowercase()),
                None => words.push(letter.to_ascii_lowercase().to_string()),
            }
        }
        previous = letter;
    }
    words
}

/// Whether a name ends like that of a credential.
pub(super) fn is_credential_name(name: &str) -> bool {
    ending(&words(name)).is_some()
}

/// The ending of a credential that these words have. An ending has at most three words.
fn ending(words: &[String]) -> Option<&'static str> {
    let last = words.last()?;
    let tail = words[words.len().saturating_sub(3)..].concat();
    if REFERENCES.iter().any(|ending| tail.ends_with(ending)) {
        return None;
    }
    let found = ENDINGS.iter().find(|ending| tail.ends_with(**ending));
    found.or_else(|| LAST_WORDS.iter().find(|word| **word == last.as_str())).copied()
}

/// Whether any word of a name is that of a credential, and the value could be one.
fn is_credential(name: &str, value: &str) -> bool {
    let mut words = words(name);
    if looks_random(value) && !is_setting(value) && has_vague_ending(&words) {
        return true;
    }
    // A group of credentials, like `passwords.billing`.
    for word in words.iter_mut().rev().skip(1).filter(|word| ["passwords", "secrets"].contains(&word.as_str())) {
        word.pop();
    }
    let Some((end, ending)) = (1..=words.len()).rev().find_map(|end| Some((end, ending(&words[..end])?))) else {
        return false;
    };
    let rest = &words[end..];
    let is_password = PASSWORDS.contains(&ending);
    let is_qualified = rest.iter().all(|word| QUALIFIERS.contains(&word.as_str()));
    // A token has no spaces, so this is a text like `Invalid token`.
    let is_label = ending == "token" && value.contains(' ') && value.to_ascii_lowercase().contains(ending);
    if is_label || is_setting(value) || rest.iter().any(|word| ATTRIBUTES.contains(&word.as_str())) {
        false
    } else if is_qualified {
        is_password || value.len() > QUANTITY_BYTES_MAX || !is_quantity(value)
    } else {
        // The further words are unknown, so the value must speak for itself.
        let is_variable = !name.contains(|c: char| c.is_ascii_lowercase()) && !LAST_WORDS.contains(&ending);
        let bytes_min = if is_password { 6 } else { 10 };
        let is_word = value.len() >= bytes_min && !value.contains([' ', ',']) && !is_quantity(value);
        is_word && ((is_password && is_variable) || value.contains(|c: char| c.is_ascii_digit()))
    }
}

fn has_vague_ending(words: &[String]) -> bool {
    let tails = (1..=words.len().min(2)).map(|count| words[words.len() - count..].concat());
    tails.into_iter().any(|tail| VAGUE_ENDINGS.contains(&tail.as_str()))
}

/// Whether it is one word in which digits and letters take turns, as in `Xk29fjq0Lm`. In `oauth2-sha256` they do not.
pub(super) fn looks_random(value: &str) -> bool {
    let is_turn = |pair: &&[u8]| pair[0].is_ascii_digit() && pair[1].is_ascii_alphabetic();
    value.len() >= 10 && !value.contains([' ', '\n']) && value.as_bytes().windows(2).filter(is_turn).count() >= 2
}

/// A longer number is not a limit, like that of `max_token`.
const QUANTITY_BYTES_MAX: usize = 10;

/// Whether it is a number, perhaps with a unit, like `3600s` or `PT15M`.
fn is_quantity(value: &str) -> bool {
    let value = value.strip_prefix("PT").unwrap_or(value);
    let unit = value.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.' || c == '-');
    let is_unit = unit.len() <= 3 || ["seconds", "minutes", "hours", "days"].contains(&unit.trim());
    unit.len() < value.len() && is_unit && !unit.contains(|c: char| c.is_ascii_digit())
}

/// Whether a value is known not to be a password: a switch, a location, a label, a placeholder or ciphertext.
fn is_setting(value: &str) -> bool {
    // A key in base64 may begin with a slash too.
    let is_path = value.starts_with('/') && (value.contains('.') || !value.contains(|c: char| c.is_ascii_uppercase()));
    let is_url =
        value.split_once("://").is_some_and(|(scheme, _)| scheme.bytes().all(|byte| byte.is_ascii_lowercase()));
    let is_location = is_path || is_url || LOCATIONS.iter().any(|start| value.starts_with(start));
    let is_name = value.contains('/') || !looks_random(value);
    let is_location = is_location || (is_name && FILE_ENDINGS.iter().any(|end| value.ends_with(end)));
    // The name of a header, a rate, or a parameter of SQL or of `printf`.
    let is_rate =
        ["/s", "/sec", "/min", "/h", "/hour"].iter().any(|unit| value.strip_suffix(unit).is_some_and(is_quantity));
    let is_syntax = (is_name && value.starts_with("X-")) || value.starts_with("? ") || value == "%s" || is_rate;
    let is_label = value.contains(' ') && !value.contains('\n') && value.to_ascii_lowercase().contains("password");
    let is_switch = SWITCHES.iter().any(|word| value.eq_ignore_ascii_case(word));
    !is_content(value)
        || is_switch
        || is_location
        || is_label
        || is_syntax
        || is_placeholder(value)
        || is_ciphertext(value)
}

fn is_content(value: &str) -> bool {
    !matches!(value, "" | "true" | "false" | "null") && !is_reference(value)
}

/// The password in the rest of a URL after `://`.
fn password_of(rest: &str) -> Option<&str> {
    let authority = rest.split(|c: char| c.is_whitespace() || "/?#\"".contains(c)).next()?;
    let (user, _) = authority.rsplit_once('@')?;
    user.split_once(':').map(|(_, password)| password)
}

/// The password of a login without a scheme: `user:password@tcp(host)` of Go, and `user/password@host` of Oracle.
fn password_of_login(value: &str) -> Option<&str> {
    let (login, separator) = match value.strip_prefix("jdbc:oracle:") {
        Some(rest) => (rest.split_once('@')?.0, '/'),
        None => (value.split_once("@tcp(")?.0, ':'),
    };
    login.split_once(separator).map(|(_, password)| password)
}

fn is_kubernetes_secret(value: &str) -> bool {
    let has_kind = value.lines().any(|line| line.trim_end() == "kind: Secret")
        || [r#""kind":"Secret""#, r#""kind": "Secret""#].iter().any(|member| value.contains(member));
    has_kind && value.contains("apiVersion") && (value.contains("data") || value.contains("stringData"))
}

fn has_token(text: &str) -> bool {
    text.split(|c: char| !c.is_ascii_alphanumeric() && !"_-.".contains(c)).any(is_token)
}

/// Finds a token in `${NAME:...}` and `${NAME:-...}`.
fn has_token_as_default(value: &str) -> bool {
    let mut defaults = value.split("${").skip(1).flat_map(|reference| reference.split(':').skip(1));
    defaults.any(|default| has_token(default.trim_start_matches('-')))
}

fn is_token(word: &str) -> bool {
    // A signed JSON Web Token.
    let is_jwt = word.starts_with("eyJ") && word.split_once(".eyJ").is_some_and(|(_, rest)| rest.contains('.'));
    is_jwt
        || PREFIXES.iter().any(|(prefix, length)| {
            let is_of_aws = prefix.bytes().all(|byte| byte.is_ascii_uppercase());
            word.strip_prefix(prefix).is_some_and(|rest| match is_of_aws {
                true => rest.len() == *length && rest.bytes().all(|it| it.is_ascii_uppercase() || it.is_ascii_digit()),
                false => rest.len() >= *length,
            })
        })
}

/// Finds `Password=...` in a connection string, and `"password": ...` in a document.
fn has_assignment(value_type: ValueType, value: &str, judge: Judge) -> bool {
    let parts = Vec::from_iter(value.split_inclusive(['=', ':']));
    parts.windows(2).any(|pair| {
        let (name, sign) = pair[0].split_at(pair[0].len() - 1);
        let is_member = name.ends_with('"') || value_type == ValueType::Yaml || is_line_of_yaml(name, pair[1]);
        let name = name.trim_end_matches(['"', ' ']);
        let name = name.rsplit(|c: char| !c.is_ascii_alphanumeric() && !"_-.".contains(c)).next().unwrap_or_default();
        let content = pair[1].trim_start_matches([' ', '"', '\'']);
        let is_nested = content.starts_with(['{', '[', '$', '<', '\n']) || pair[1].trim_start().starts_with("\"\"");
        // The parts end at a colon, so this is the scheme of a URL.
        let is_nested = is_nested || ["http:", "https:", "file:"].contains(&content);
        let content = content.split([';', '&', ',', '"', '\'', '}', '\n']).next().unwrap_or_default();
        (sign == "=" || is_member) && !is_nested && judge(name, content.trim())
    })
}

/// Whether the texts around a colon are a line like `password: hunter2`, after another line. Prose has more words.
fn is_line_of_yaml(before: &str, after: &str) -> bool {
    let is_word = |text: &str| !text.trim().contains(' ');
    before.rsplit_once('\n').is_some_and(|(_, name)| is_word(name)) && after.lines().next().is_some_and(is_word)
}

/// Finds an item like `{"name":"DB_PASSWORD","value":"..."}`, as containers have them.
fn has_variable(value: &str, judge: Judge) -> bool {
    let words =
        Vec::from_iter(value.split(|c: char| c.is_whitespace() || "\"',:".contains(c)).filter(|it| !it.is_empty()));
    words.windows(4).any(|words| {
        matches!(words, ["name", name, "value", value] if !value.starts_with(['}', '-', '{']) && judge(name, value))
    })
}

#[cfg(test)]
mod tests {
    use confman_core::wire::ValueType::{Boolean, Json, Number, String as Text, Yaml};

    use super::*;

    #[test]
    fn credentials_are_found_by_name_and_by_form() {
        let (aws, github) = (format!("AKIA{}", "A7".repeat(8)), format!("Bearer ghp_{}", "a".repeat(36)));
        let default = format!("${{T:-{aws}}}");
        for (key, value_type, value) in [
            ("db.password", Text, "hunter2"),
            ("api.token", Text, &default),
            ("DB_PASS", Text, "a"),
            ("DB_PASSWORD_PROD", Text, "lantern"),
            ("DB_PASSWORD_REPORTING", Text, "lantern"),
            ("passwords.billing", Text, "lantern-5521"),
            ("apiKeyStaging", Text, "a"),
            ("manifest", Text, "apiVersion: v1\nkind: Secret\ndata:\n  a: YQ==\n"),
            ("settings", Text, "<a>\n-----BEGIN PRIVATE KEY-----\n</a>"),
            ("Smtp:Password2", Number, "1234"),
            ("stripe.apiKey", Text, "a"),
            ("AWS_SECRET_ACCESS_KEY", Text, "/aB3+x"),
            ("id", Text, &aws),
            ("header", Text, &github),
            ("session", Text, "eyJhbGc.eyJzdWI.c2ln"),
            ("tls", Text, "-----BEGIN EC PRIVATE KEY-----\nAA\n"),
            ("db.url", Text, "postgres://shop:hunter2@db/shop"),
            ("db.url", Text, "jdbc:mysql://db/shop?user=a&password=b"),
            ("connection", Text, "Server=db;Pwd=hunter2;"),
            ("users", Json, r#"[{"name":"a","password":"b"}]"#),
            ("env", Json, r#"[{"name":"DB_PASSWORD","value":"b"}]"#),
            ("users", Yaml, "- name: a\n  token: b\n"),
            ("config", Text, "db:\n  password: lantern\n"),
            ("db.password", Text, "${DB_PASSWORD:Xk29fjq0Lm}"),
            ("dsn", Text, "app:lantern@tcp(db:3306)/shop"),
            ("db.url", Text, "jdbc:oracle:thin:app/lantern@db:1521/shop"),
            ("header", Text, "Bearer Xk29fjq0LmXk29fjq0Lm"),
            ("REDIS_AUTH", Text, "Xk29fjq0Lm"),
            ("passwords[0]", Text, "Xk29fjq0Lm"),
            ("db.pw", Text, "lantern"),
            ("db.password", Text, "@Xk29fjq0Lm@"),
            ("db.password", Text, "%Xk29fjq0Lm%"),
            ("db.password", Text, "<Xk29fjq0Lm>"),
            ("db.password", Text, "ref+lantern"),
            ("db.password", Text, "X-Xk29fjq0Lm"),
            ("db.password", Text, "Xk29fjq0Lm.key"),
        ] {
            assert!(strong_evidence(key, value_type, value).is_some(), "{key} {value}");
        }
        for (key, value_type, value) in [
            ("password.min-length", Number, "12"),
            ("token.url", Text, "https://login.example.org:8443/token?a=b@c"),
            ("password.encoder", Text, "argon2id"),
            ("password_encryption", Text, "scram-sha-256"),
            ("TOKEN_REFRESH", Text, "3600000ms"),
            ("token.signer", Text, "internal"),
            ("PASSWORD_FILE", Text, "/run/secrets/db"),
            ("cache.bypass", Text, "never"),
            ("sort.key", Text, "name"),
            ("require.password", Boolean, "true"),
            ("require.password", Text, "false"),
            ("db.password", Text, "${DB_PASSWORD}"),
            ("db.password", Text, "${DB_PASSWORD:postgres}"),
            ("db.password", Text, ""),
            ("db.password", Json, "null"),
            ("auth.existingSecret", Text, "shop-db"),
            ("db.url", Text, "postgres://shop@db:5432/shop"),
            ("db.url", Text, "postgres://shop:${PASSWORD}@db/shop"),
            ("prompt", Text, "Forgot your password: ask us"),
            ("mail", Text, "Hello,\nyour password: unchanged\n"),
            ("proxy.auth", Text, "oauth2-sha256"),
            ("tls.secret", Text, "shop-tls"),
            ("region", Text, "ASIA-PACIFIC-SOUTHEAST"),
            ("env", Json, r#"[{"name":"DB_PASSWORD","value":""},{"name":"TOKEN","valueFrom":{}}]"#),
            ("form", Json, r#"{"password":{"min":8},"token":"","secret":false}"#),
        ] {
            assert_eq!(evidence(key, value_type, value), None, "{key} {value}");
        }
    }

    #[test]
    fn settings_and_placeholders_are_only_weak_evidence() {
        for (key, value) in [
            ("DB_PASSWORD", "changeme"),
            ("db.password", "ENC(c2VjcmV0)"),
            ("require_password", "Yes"),
            ("max_token", "4096"),
            ("logging.level.oauth2.token", "DEBUG"),
            ("private_key", "certs/server.key"),
            ("errors.invalid_token", "Invalid token"),
            ("csrf_token", "X-CSRF-Token"),
            ("ratelimit.password", "5/min"),
            ("sql", "UPDATE users SET password=? WHERE id=?"),
            ("db.url", "postgres://%s:%s@db/shop"),
            ("proxy_pass", "http://backend"),
            ("tls.private_key", "/etc/ssl/shop.key"),
            ("login.password", "Enter your password"),
            ("db.url", "postgres://user:password@localhost/shop"),
        ] {
            assert!(evidence(key, Text, value).is_some(), "{key}");
            assert_eq!(strong_evidence(key, Text, value), None, "{key}");
        }
    }
}
