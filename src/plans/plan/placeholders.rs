//! Recognises what stands in the place of a password: a placeholder, a reference or ciphertext.

use super::credentials::{is_credential_name, letters, looks_random};

/// What people write until they have the real value, in lower case and without separators.
#[rustfmt::skip]
const PLACEHOLDERS: &[&str] = &[
    "changeme", "changeit", "changethis", "replaceme", "fixme", "todo", "tbd", "placeholder", "redacted", "hidden",
    "masked", "secret", "none", "null", "nil", "undefined", "dummy", "setme", "notset", "unset", "password", "example",
    "na", "empty", "novalue", "fillme", "fillmein", "filtered", "sensitive", "sensitivevalue",
];
/// The beginnings of longer placeholders, like `change-me-in-production`.
const REQUESTS: &[&str] = &["changeme", "changethis", "replaceme", "replacethis", "replacewith", "pleasechange"];

/// How the output of encrypting tools begins: eyaml, Jasypt, Spring Cloud Config, Ansible, age, PGP, dotenvx, Vault,
/// OpenSSL, ejson and AWS KMS.
#[rustfmt::skip]
const CIPHERTEXTS: &[&str] = &[
    "ENC[", "ENC(", "{cipher}", "$ANSIBLE_VAULT;", "!vault", "-----BEGIN AGE ENCRYPTED FILE-----", "age-encryption.org/",
    "-----BEGIN PGP MESSAGE-----", "encrypted:", "vault:v1:", "U2FsdGVkX1", "EJ[1:", "AQICAH",
];

/// Whether a value names another one, like `${DB_PASSWORD}`.
pub(super) fn is_reference(value: &str) -> bool {
    let is_variable =
        |name: &str| !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_uppercase() || byte == b'_');
    let has = |(start, end): &(&str, &str)| value.starts_with(start) && value.ends_with(end);
    let brackets = [("${", "}"), ("$(", ")"), ("{{", "}}"), ("#{", "}"), ("%(", ")s"), ("#{", "}#"), ("op://", "")];
    // A generated password can begin and end with these too.
    let marks = [("<", ">"), ("%", "%"), ("__", "__"), ("@", "@")];
    let is_enclosed = brackets.iter().any(has)
        || (marks.iter().any(has) && !looks_random(value))
        || (value.starts_with("ref+") && value.contains("://"));
    let is_document = value.contains('\n') || value.rfind("</").is_some_and(|at| at > 0);
    (is_enclosed && !is_document) || value.strip_prefix('$').is_some_and(is_variable)
}

pub(super) fn is_placeholder(value: &str) -> bool {
    let value = value.trim();
    let word = letters(&value[..value.floor_char_boundary(64)]);
    let is_mask = value.chars().all(|c| matches!(c, '*' | 'x' | 'X' | '.' | '?' | '-' | '"' | '\'' | '~' | '\u{2022}'));
    let is_addressed = ["your", "insert", "enter", "put"].iter().any(|start| word.starts_with(start));
    let is_request = (is_addressed && (word.ends_with("here") || is_credential_name(&word)))
        || REQUESTS.iter().any(|start| word.starts_with(start));
    is_mask || is_request || is_reference(value) || PLACEHOLDERS.contains(&word.as_str())
}

/// Whether it has a value that sops has encrypted. A list of those is one entry.
pub(super) fn is_sops(value: &str) -> bool {
    value.contains("ENC[AES256_GCM,")
}

/// Whether a tool has encrypted it. Some programs decrypt such values themselves.
pub(super) fn is_ciphertext(value: &str) -> bool {
    CIPHERTEXTS.iter().any(|start| value.trim_start().trim_start_matches(['\'', '"']).starts_with(start))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholders_are_told_from_passwords() {
        for value in [
            "CHANGE_ME",
            "changeme\n",
            "change-me-in-production",
            "<password>",
            "${DB_PASSWORD}",
            "$TOKEN",
            "****",
            "\"\"",
            "your-api-key-here",
            "(secret)",
            "#{DbPassword}#",
            "@db.password@",
            "(sensitive value)",
        ] {
            assert!(is_placeholder(value), "{value}");
        }
        for value in ["hunter2", "$2b$12$abc", "x7", "todo-4711", "yourself", "<key>h7Kq2</key>"] {
            assert!(!is_placeholder(value), "{value}");
        }
    }
}
