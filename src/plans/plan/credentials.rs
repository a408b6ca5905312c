//! Guesses what a value is from its key and its form. Each guess takes time in proportion to the value.

use crate::wire::ValueType;

/// How the name of a credential ends, in lower case and without separators.
#[rustfmt::skip]
const ENDINGS: &[&str] = &[
    "password", "passwd", "passphrase", "secret", "token", "credential", "credentials", "apikey", "accesskey", "secretkey",
    "privatekey", "accountkey", "masterkey", "signingkey", "encryptionkey", "licensekey", "secretkeybase",
];
/// These count only as a word of their own: `db.pass`, and not `bypass`.
const LAST_WORDS: &[&str] = &["pass", "pwd"];
/// The names of Kubernetes Secrets in Helm charts.
const REFERENCES: &[&str] = &["existingsecret", "pullsecret"];

/// The prefixes that issuers give their tokens, each with the least number of characters after it.
#[rustfmt::skip]
const PREFIXES: &[(&str, usize)] = &[
    ("AKIA", 16), ("ASIA", 16), ("AIza", 35), ("ghp_", 30), ("gho_", 30), ("ghs_", 30), ("ghu_", 30), ("ghr_", 30),
    ("github_pat_", 22), ("glpat-", 20), ("xoxb-", 10), ("xoxp-", 10), ("xoxa-", 10), ("xapp-", 10), ("sk_live_", 10),
    ("rk_live_", 10), ("sk-", 32), ("whsec_", 20), ("npm_", 36), ("pypi-", 50), ("hvs.", 24), ("SG.", 60), ("cm_", 32),
    ("cfm_", 32),
];

/// What people write until they have the real value, in lower case and without separators.
#[rustfmt::skip]
const PLACEHOLDERS: &[&str] = &[
    "changeme", "changeit", "changethis", "replaceme", "fixme", "todo", "tbd", "placeholder", "redacted", "hidden",
    "masked", "secret", "none", "null", "undefined", "dummy", "setme", "notset",
];

fn letters(text: &str) -> String {
    text.chars().filter(char::is_ascii_alphanumeric).map(|c| c.to_ascii_lowercase()).collect()
}

fn is_credential_name(name: &str) -> bool {
    let name = name.trim_end_matches(|c: char| !c.is_ascii_alphabetic());
    let (all, word) = (letters(name), name.rsplit(|c: char| !c.is_ascii_alphabetic()).next().unwrap_or_default());
    let ends_with = |endings: &[&str]| endings.iter().any(|ending| all.ends_with(ending));
    (ends_with(ENDINGS) && !ends_with(REFERENCES)) || LAST_WORDS.iter().any(|last| word.eq_ignore_ascii_case(last))
}

/// Whether a value names another one, like `${DB_PASSWORD}`.
fn is_reference(value: &str) -> bool {
    let is_variable =
        |name: &str| !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_uppercase() || byte == b'_');
    let brackets = [("${", "}"), ("$(", ")"), ("{{", "}}"), ("#{", "}"), ("<", ">"), ("%", "%"), ("__", "__")];
    brackets.iter().any(|(start, end)| value.starts_with(start) && value.ends_with(end))
        || value.strip_prefix('$').is_some_and(is_variable)
}

pub(super) fn is_empty(value_type: ValueType, value: &str) -> bool {
    value_type.as_text(value).trim().is_empty()
}

pub(super) fn is_placeholder(value: &str) -> bool {
    let (value, word) = (value.trim(), letters(&value[..value.floor_char_boundary(64)]));
    let is_mask = value.chars().all(|c| matches!(c, '*' | 'x' | 'X' | '.' | '?' | '-' | '\u{2022}'));
    let is_request = word.starts_with("your") && (word.ends_with("here") || is_credential_name(&word));
    is_mask || is_request || is_reference(value) || PLACEHOLDERS.contains(&word.as_str())
}

/// Whether it has a value that sops has encrypted. A list of those is one entry.
pub(super) fn is_sops(value: &str) -> bool {
    value.contains("ENC[AES256_GCM,")
}

/// Why a value looks like a credential.
pub(super) fn evidence(key: &str, value_type: ValueType, value: &str) -> Option<&'static str> {
    if value_type == ValueType::Boolean || !is_content(value_type.as_text(value).trim()) {
        return has_token_as_default(value).then_some("it has the form of a token");
    }
    if matches!(value_type, ValueType::String | ValueType::Number) && is_credential_name(key) {
        return Some("by its name");
    }
    if value.contains("PRIVATE KEY-----") || value.contains("PRIVATE KEY BLOCK-----") {
        return Some("it has a private key");
    }
    if value.split("://").skip(1).any(has_password) {
        return Some("it has a URL with a password");
    }
    if has_token(value) || has_token_as_default(value) {
        return Some("it has the form of a token");
    }
    // A whole file is a string.
    let is_yaml_file = [".yaml", ".yml"].iter().any(|extension| key.ends_with(extension));
    let value_type = if is_yaml_file { ValueType::Yaml } else { value_type };
    (has_assignment(value_type, value) || has_variable(value)).then_some("a part of it has such a name")
}

fn is_content(value: &str) -> bool {
    !matches!(value, "" | "true" | "false" | "null") && !is_reference(value)
}

/// Of the rest of a URL after `://`.
fn has_password(rest: &str) -> bool {
    let authority = rest.split(|c: char| c.is_whitespace() || "/?#\"".contains(c)).next().unwrap_or_default();
    authority
        .rsplit_once('@')
        .and_then(|(user, _)| user.split_once(':'))
        .is_some_and(|(_, password)| is_content(password))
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
fn has_assignment(value_type: ValueType, value: &str) -> bool {
    let parts = Vec::from_iter(value.split_inclusive(['=', ':']));
    parts.windows(2).any(|pair| {
        let (name, sign) = pair[0].split_at(pair[0].len() - 1);
        let is_member = name.ends_with('"') || value_type == ValueType::Yaml;
        let name = name.trim_end_matches(['"', ' ']);
        let name = name.rsplit(|c: char| !c.is_ascii_alphanumeric() && !"_-.".contains(c)).next().unwrap_or_default();
        let content = pair[1].trim_start_matches([' ', '"', '\'']);
        let is_nested = content.starts_with(['{', '[', '$', '<', '\n']) || pair[1].trim_start().starts_with("\"\"");
        let content = content.split([';', '&', ',', '"', '\'', '}', '\n']).next().unwrap_or_default();
        (sign == "=" || is_member) && !is_nested && is_content(content.trim()) && is_credential_name(name)
    })
}

/// Finds an item like `{"name":"DB_PASSWORD","value":"..."}`, as containers have them.
fn has_variable(value: &str) -> bool {
    let words =
        Vec::from_iter(value.split(|c: char| c.is_whitespace() || "\"',:".contains(c)).filter(|it| !it.is_empty()));
    words.windows(4).any(|words| {
        let is_item = matches!(words, ["name", name, "value", _] if is_credential_name(name));
        is_item && !words[3].starts_with(['}', '-', '{']) && is_content(words[3])
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::ValueType::{Boolean, Json, Number, String as Text, Yaml};

    #[test]
    fn credentials_are_found_by_name_and_by_form() {
        let (aws, github) = (format!("AKIA{}", "A7".repeat(8)), format!("Bearer ghp_{}", "a".repeat(36)));
        let default = format!("${{T:-{aws}}}");
        for (key, value_type, value) in [
            ("db.password", Text, "hunter2"),
            ("api.token", Text, &default),
            ("DB_PASS", Text, "x"),
            ("Smtp:Password2", Number, "1234"),
            ("stripe.apiKey", Text, "x"),
            ("AWS_SECRET_ACCESS_KEY", Text, "x"),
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
        ] {
            assert!(evidence(key, value_type, value).is_some(), "{key} {value}");
        }
        for (key, value_type, value) in [
            ("password.min-length", Number, "12"),
            ("token.url", Text, "https://login.example.org:8443/token?a=b@c"),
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
            ("region", Text, "ASIA-PACIFIC-SOUTHEAST"),
            ("env", Json, r#"[{"name":"DB_PASSWORD","value":""},{"name":"TOKEN","valueFrom":{}}]"#),
            ("form", Json, r#"{"password":{"min":8},"token":"","secret":false}"#),
        ] {
            assert_eq!(evidence(key, value_type, value), None, "{key} {value}");
        }
    }

    #[test]
    fn placeholders_are_told_from_passwords() {
        for value in [
            "CHANGE_ME",
            "changeme\n",
            "<password>",
            "${DB_PASSWORD}",
            "$TOKEN",
            "****",
            "your-api-key-here",
            "(secret)",
        ] {
            assert!(is_placeholder(value), "{value}");
        }
        for value in ["hunter2", "$2b$12$abc", "x7", "todo-4711", "yourself"] {
            assert!(!is_placeholder(value), "{value}");
        }
    }
}
