//! The warnings of one new value: it destroys a secret, or it exposes a credential.

use std::collections::BTreeMap;

use confman_core::model::mentions::mentioned_keys;
use confman_core::wire::{Entry, NewValue, PlanNote, ValueType};
use serde_json::Value;

use super::{Plan, Step, credentials, kind, note, placeholders};

/// A shorter secret can be in a value by chance.
const COPIED_BYTES_MIN: usize = 6;

impl Plan {
    /// The entry decides, also an inherited one. It does not matter whether the write asks for a secret.
    pub(super) fn of_value(&self, step: &Step) -> Vec<PlanNote> {
        let Some(new) = step.new.as_ref().filter(|_| !step.is_unread) else { return Vec::new() };
        let is_secret = new.secret == Some(true);
        let mut found = self.of_covered_secrets(step);
        let replaces_secret = || self.replaces_secret(step) || self.is_within_secret(step);
        if placeholders::is_sops(&new.value) {
            found.push(step.note(kind::SOPS, "the value is still encrypted with sops. Decrypt the file first"));
        } else if let Some((kind, what)) = unusable(new.value_type, &new.value).filter(|_| replaces_secret()) {
            found.push(step.note(kind, format!("the secret would be replaced with {what}")));
        } else if let Some((kind, what)) = unusable_member(new).filter(|_| found.is_empty() && replaces_secret()) {
            found.push(step.note(kind, format!("a credential in the secret would be replaced with {what}")));
        } else if !is_secret {
            // One warning says enough.
            if found.is_empty() {
                found.extend(self.of_plain_value(step, new));
            }
        } else if let Some((_, what)) = unusable(new.value_type, &new.value) {
            found.push(step.note(kind::UNSET_SECRET, format!("the new secret gets {what}")));
        }
        if is_secret && self.replaced(step).is_some_and(|old| !old.secret) {
            let why = "it was not a secret before, so readers may know its old values: change the password";
            found.push(step.note(kind::OLD_VALUES, why));
        }
        found
    }

    /// The secrets that give way to an unusable value of another layer: by a delete, or by a write to an earlier
    /// parent. The value of a stored secret is unknown.
    pub(super) fn displaced_secrets(&self, affected: &[&str]) -> Vec<PlanNote> {
        let secrets_of = |source: &str| self.state.entries(source).filter(|entry| entry.secret).collect();
        let mut secrets = BTreeMap::<&str, Vec<&Entry>>::new();
        let mut found = BTreeMap::new();
        for namespace in affected.iter().filter(|namespace| !self.family.parents(namespace).is_empty()) {
            for source in self.state.family.lineage(namespace) {
                for Entry { key, .. } in secrets.entry(source).or_insert_with(|| secrets_of(source)).iter() {
                    let is_seen =
                        self.before(namespace, key).is_some_and(|old| old.is_secret() && old.source == source);
                    let Some(new) = self.after(namespace, key).filter(|_| is_seen) else { continue };
                    let (cause, value) = match self.step(new.source, key) {
                        // `of_value` has this one.
                        Some(step) if step.is_unread || self.replaces_secret(step) => continue,
                        Some(step) => (new.source, step.new.as_ref().map(|new| new.value.as_str())),
                        None if self.step(source, key).is_some() => (source, new.value),
                        // A plain value of new parents is `overrides-secret`.
                        None => continue,
                    };
                    if let Some((kind, what)) = value.and_then(|value| unusable(new.value_type, value)) {
                        let why =
                            format!("the secret of {namespace} would be replaced with {what}, from {}", new.source);
                        found.entry((cause, key)).or_insert(note(kind, cause, Some(key), why));
                    }
                }
            }
        }
        found.into_values().collect()
    }

    fn replaces_secret(&self, step: &Step) -> bool {
        self.before(&step.namespace, &step.key).is_some_and(|old| old.is_secret())
    }

    fn of_plain_value(&self, step: &Step, new: &NewValue) -> Option<PlanNote> {
        if let Some(secret) = self.resolved_secret(step, new) {
            let message = format!("it would have the value of the secret {secret} in place of its reference");
            return Some(step.note(kind::CREDENTIAL, message));
        }
        let Some(why) = credentials::strong_evidence(&step.key, new.value_type, &new.value) else {
            let why = credentials::evidence(&step.key, new.value_type, &new.value)?;
            let message = format!("it may be a credential ({why}), and is not a secret");
            return Some(step.note(kind::POSSIBLE_CREDENTIAL, message));
        };
        // Readers learn nothing from a value that the entry has, or that its history has.
        let is_known = step.restores_entry() || self.replaced(step).is_some_and(|old| old.value == new.value);
        let kind = if is_known { kind::POSSIBLE_CREDENTIAL } else { kind::CREDENTIAL };
        Some(step.note(kind, format!("it looks like a credential ({why}), and is not a secret")))
    }

    /// A secret that the entry refers to, and whose text the new value has. The plan must have decrypted it.
    fn resolved_secret(&self, Step { namespace, key, .. }: &Step, new: &NewValue) -> Option<&str> {
        let old = self.state.effective(namespace, key).filter(|old| old.value_type == ValueType::String)?;
        let mut secrets = mentioned_keys(&old.value).filter_map(|name| self.state.effective(namespace, name));
        let is_copied = |entry: &&Entry| {
            entry.secret && !entry.masked && entry.value.len() >= COPIED_BYTES_MIN && new.value.contains(&entry.value)
        };
        Some(&secrets.find(is_copied)?.key)
    }
}

/// The kind of warning and a description, if no program can log in with a value.
pub(super) fn unusable(value_type: ValueType, value: &str) -> Option<(&'static str, &'static str)> {
    if matches!(value_type.as_text(value).trim(), "" | "{}" | "[]") {
        Some((kind::EMPTY_SECRET, "an empty value"))
    } else if placeholders::is_ciphertext(value) {
        Some((kind::CIPHERTEXT, "a value that is still encrypted"))
    } else if placeholders::is_placeholder(value) {
        Some((kind::PLACEHOLDER, "what looks like a placeholder"))
    } else {
        None
    }
}

/// The same for a member of a `json` value that has the name of a credential, at any depth.
fn unusable_member(new: &NewValue) -> Option<(&'static str, &'static str)> {
    fn find(value: &Value) -> Option<(&'static str, &'static str)> {
        match value {
            Value::Object(members) => members.iter().find_map(|(name, member)| match member {
                Value::String(text) if credentials::is_credential_name(name) => unusable(ValueType::String, text),
                _ => find(member),
            }),
            Value::Array(items) => items.iter().find_map(find),
            _ => None,
        }
    }
    if new.value_type != ValueType::Json {
        return None;
    }
    find(&serde_json::from_str(&new.value).ok()?)
}
