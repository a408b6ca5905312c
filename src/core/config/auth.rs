//! The API keys of `[[auth.apiKeys]]`, and the client certificates of `[[auth.clientCertificates]]`.

use std::collections::BTreeMap;

use sha2::{Digest, Sha256};

use super::section::Section;
use super::{ApiKey, Role};
use crate::model::{GRANTS_MAX, Grant, Namespace};

/// Shorter secrets are too easy to guess.
pub(super) const SECRET_CHARS_MIN: usize = 16;

const NO_KEYS: &str = "is missing: without API keys, the node would refuse every request. Run `confman key new --role \
                       admin`, and add the section that it prints to this file";

/// The digest under which a client certificate with this name is among the API keys. No API key has it, because a key
/// cannot contain a line break.
pub fn certificate_digest(subject: &str) -> [u8; 32] {
    Sha256::digest(format!("client certificate\n{subject}")).into()
}

/// Reads all keys. Duplicate names and duplicate keys are errors, because only one of them would ever be used.
pub(super) fn read(auth: &Section<'_, '_>) -> Vec<ApiKey> {
    let sections = auth.sections("apiKeys");
    let certificates = read_certificates(auth);
    if sections.is_empty() && !auth.has("clientCertificates") && !auth.has("oidc") && !auth.has("issuers") {
        auth.reject("apiKeys", NO_KEYS);
    }
    let mut keys = Vec::new();
    let mut names = BTreeMap::new();
    for section in &sections {
        let Some(key) = read_one(section) else { continue };
        if names.insert(key.name.clone(), ()).is_some() {
            section.reject("name", format!("is {:?}, which is used twice: each key needs a unique name", key.name));
        }
        if let Some(other) = keys.iter().find(|other: &&ApiKey| other.sha256 == key.sha256) {
            let setting = if section.string("key").is_some() { "key" } else { "keySha256" };
            section.reject(setting, format!("is already the key of {:?}: create another one", other.name));
        }
        let ApiKey { name, principal, role, secrets, .. } = &key;
        let role = format!("{role:?}").to_lowercase();
        section.record_table(format!(
            "{{ name = {name:?}, principal = {principal:?}, role = {role:?}{}, (secret) }}",
            shown_rights(secrets)
        ));
        keys.push(key);
    }
    keys.extend(certificates);
    keys
}

/// Reads the client certificates that stand for an API key.
fn read_certificates(auth: &Section<'_, '_>) -> Vec<ApiKey> {
    let rule = "it must be 1 to 128 visible ASCII characters, like \"ci.example.com\"";
    let mut found: Vec<ApiKey> = Vec::new();
    for section in &auth.sections("clientCertificates") {
        let subject = section.required_string("subject", rule, is_name);
        let principal = section.checked_string("principal", rule, is_name);
        let (role, secrets) = (read_role(section), read_rights(section));
        let (Some(name), Some(role)) = (subject, role) else { continue };
        let sha256 = certificate_digest(&name);
        if found.iter().any(|other| other.sha256 == sha256) {
            section.reject("subject", format!("is {name:?}, which is used twice: remove one of the sections"));
        }
        let principal = principal.unwrap_or_else(|| name.clone());
        let shown = format!("{role:?}").to_lowercase();
        section.record_table(format!(
            "{{ subject = {name:?}, principal = {principal:?}, role = {shown:?}{} }}",
            shown_rights(&secrets)
        ));
        found.push(ApiKey { name, principal, role, sha256, secrets });
    }
    found
}

fn is_name(text: &str) -> bool {
    (1..=128).contains(&text.len()) && text.bytes().all(|b| b.is_ascii_graphic())
}

fn read_role(section: &Section<'_, '_>) -> Option<Role> {
    let role = section.choice("role", &[("reader", Role::Reader), ("admin", Role::Admin)]);
    if role.is_none() && section.string("role").is_none() {
        section.reject("role", "is missing: it must be one of reader, admin");
    }
    role
}

/// Reads `secrets`: the namespaces whose secrets a client may read.
fn read_rights(section: &Section<'_, '_>) -> Vec<Grant> {
    let prefixes = read_prefixes_of_secrets(section, |text| Namespace::parse(text).is_ok());
    prefixes.iter().filter_map(|prefix| Grant::of_secrets(prefix).ok()).collect()
}

/// Reads `secrets` as texts, each of which is `*` or passes `check`.
pub(super) fn read_prefixes_of_secrets(section: &Section<'_, '_>, check: fn(&str) -> bool) -> Vec<String> {
    let are_valid = |all: &Vec<String>| all.len() < GRANTS_MAX && all.iter().all(|it| it == "*" || check(it));
    Some(section.strings("secrets")).filter(are_valid).unwrap_or_else(|| {
        let max = GRANTS_MAX - 1;
        section.reject(
            "secrets",
            format!("must be a list of up to {max} namespaces like \"prod/shop\", or [\"*\"] for all"),
        );
        Vec::new()
    })
}

/// The member of a table that shows these rights, with a comma before it.
fn shown_rights(rights: &[Grant]) -> String {
    let prefixes = Vec::from_iter(rights.iter().map(|right| right.prefix.as_ref().map_or("*", Namespace::as_str)));
    if prefixes.is_empty() { String::new() } else { format!(", secrets = {prefixes:?}") }
}

fn read_one(section: &Section<'_, '_>) -> Option<ApiKey> {
    let rule = "it must be 1 to 128 visible ASCII characters, like \"ci\" or \"dev@local\"";
    let name = section.required_string("name", rule, is_name);
    let principal = section.checked_string("principal", rule, is_name);
    let role = read_role(section);
    let (sha256, secrets) = (read_secret(section), read_rights(section));
    let name = name?;
    let principal = principal.unwrap_or_else(|| name.clone());
    Some(ApiKey { name, principal, role: role?, sha256: sha256?, secrets })
}

fn read_secret(section: &Section<'_, '_>) -> Option<[u8; 32]> {
    match (section.string("key"), section.string("keySha256")) {
        (Some(_), Some(_)) => section.reject("keySha256", "conflicts with `key`: set only one of the two"),
        (None, None) => section.reject("key", "is missing: set `key` or `keySha256`"),
        (Some(secret), None) if secret.chars().count() < SECRET_CHARS_MIN => section.reject(
            "key",
            format!(
                "is too short: a key must have at least {SECRET_CHARS_MIN} characters (`confman key new` creates one)"
            ),
        ),
        (Some(secret), None) if !secret.bytes().all(|b| b.is_ascii_graphic()) => {
            section.reject(
                "key",
                "contains a character that is not allowed in a header: use visible ASCII without spaces",
            );
        }
        (Some(secret), None) => return Some(Sha256::digest(secret.as_bytes()).into()),
        (None, Some(digest)) => {
            let mut bytes = [0; 32];
            match hex::decode_to_slice(&digest, &mut bytes) {
                Ok(()) => return Some(bytes),
                Err(_) => section.reject("keySha256", "must be the SHA-256 of the key, as 64 hexadecimal digits"),
            }
        }
    }
    None
}
