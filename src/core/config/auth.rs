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

/// What a section allows.
#[derive(Clone, Copy)]
enum Purpose {
    Role(Role),
    Backups,
}

/// The keys and client certificates of a file.
#[derive(Default)]
pub(super) struct Keys {
    pub with_roles: Vec<ApiKey>,
    /// See [`NodeConfig::backup_keys`](super::NodeConfig::backup_keys).
    pub for_backups: Vec<ApiKey>,
}

impl Keys {
    fn add(&mut self, key: ApiKey, purpose: Purpose) {
        match purpose {
            Purpose::Role(_) => self.with_roles.push(key),
            Purpose::Backups => self.for_backups.push(key),
        }
    }

    fn find(&self, sha256: &[u8; 32]) -> Option<&ApiKey> {
        self.with_roles.iter().chain(&self.for_backups).find(|key| key.sha256 == *sha256)
    }
}

impl Purpose {
    fn name(self) -> &'static str {
        match self {
            Purpose::Role(Role::Reader) => "reader",
            Purpose::Role(Role::Admin) => "admin",
            Purpose::Backups => "backups",
        }
    }

    fn role(self) -> Role {
        match self {
            Purpose::Role(role) => role,
            Purpose::Backups => Role::Reader,
        }
    }
}

/// Reads all keys. Duplicate names and duplicate keys are errors, because only one of them would ever be used.
pub(super) fn read(auth: &Section<'_, '_>) -> Keys {
    let sections = auth.sections("apiKeys");
    let certificates = read_certificates(auth);
    if sections.is_empty() && !auth.has("clientCertificates") && !auth.has("oidc") && !auth.has("issuers") {
        auth.reject("apiKeys", NO_KEYS);
    }
    let mut keys = Keys::default();
    let mut names = BTreeMap::new();
    for section in &sections {
        let Some((key, purpose)) = read_one(section) else { continue };
        if names.insert(key.name.clone(), ()).is_some() {
            section.reject("name", format!("is {:?}, which is used twice: each key needs a unique name", key.name));
        }
        if let Some(other) = keys.find(&key.sha256) {
            let setting = if section.string("key").is_some() { "key" } else { "keySha256" };
            section.reject(setting, format!("is already the key of {:?}: create another one", other.name));
        }
        let ApiKey { name, principal, secrets, .. } = &key;
        let role = purpose.name();
        section.record_table(format!(
            "{{ name = {name:?}, principal = {principal:?}, role = {role:?}{}, (secret) }}",
            shown_rights(secrets)
        ));
        keys.add(key, purpose);
    }
    keys.with_roles.extend(certificates.with_roles);
    keys.for_backups.extend(certificates.for_backups);
    keys
}

/// Reads the client certificates that stand for an API key.
fn read_certificates(auth: &Section<'_, '_>) -> Keys {
    let rule = "it must be 1 to 128 visible ASCII characters, like \"ci.example.com\"";
    let mut found = Keys::default();
    for section in &auth.sections("clientCertificates") {
        let subject = section.required_string("subject", rule, is_name);
        let principal = section.checked_string("principal", rule, is_name);
        let (purpose, secrets) = (read_purpose(section), read_rights(section));
        let (Some(name), Some(purpose)) = (subject, purpose) else { continue };
        let sha256 = certificate_digest(&name);
        if found.find(&sha256).is_some() {
            section.reject("subject", format!("is {name:?}, which is used twice: remove one of the sections"));
        }
        let principal = principal.unwrap_or_else(|| name.clone());
        let shown = purpose.name();
        section.record_table(format!(
            "{{ subject = {name:?}, principal = {principal:?}, role = {shown:?}{} }}",
            shown_rights(&secrets)
        ));
        found.add(ApiKey { name, principal, role: purpose.role(), sha256, secrets }, purpose);
    }
    found
}

fn is_name(text: &str) -> bool {
    (1..=128).contains(&text.len()) && text.bytes().all(|b| b.is_ascii_graphic())
}

fn read_purpose(section: &Section<'_, '_>) -> Option<Purpose> {
    let all = [Purpose::Role(Role::Reader), Purpose::Role(Role::Admin), Purpose::Backups];
    let purpose = section.choice("role", &all.map(|purpose| (purpose.name(), purpose)));
    if purpose.is_none() && section.string("role").is_none() {
        section.reject("role", "is missing: it must be one of reader, admin, backups");
    }
    if matches!(purpose, Some(Purpose::Backups)) && section.has("secrets") {
        section.reject("secrets", "conflicts with the role backups, which reads no entries: remove it");
    }
    purpose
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

fn read_one(section: &Section<'_, '_>) -> Option<(ApiKey, Purpose)> {
    let rule = "it must be 1 to 128 visible ASCII characters, like \"ci\" or \"dev@local\"";
    let name = section.required_string("name", rule, is_name);
    let principal = section.checked_string("principal", rule, is_name);
    let purpose = read_purpose(section);
    let (sha256, secrets) = (read_secret(section), read_rights(section));
    let name = name?;
    let principal = principal.unwrap_or_else(|| name.clone());
    let purpose = purpose?;
    Some((ApiKey { name, principal, role: purpose.role(), sha256: sha256?, secrets }, purpose))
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
