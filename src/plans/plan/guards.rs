//! The warnings of one new value: it destroys a secret, or it exposes a credential.

use super::{Plan, Step, credentials, kind, placeholders};
use crate::wire::{NewValue, PlanNote};

impl Plan {
    /// The entry decides, also an inherited one. It does not matter whether the write asks for a secret.
    pub(super) fn of_value(&self, step: &Step) -> Vec<PlanNote> {
        let Some(new) = step.new.as_ref().filter(|_| !step.is_unread) else { return Vec::new() };
        let replaces_secret = self.before(&step.namespace, &step.key).is_some_and(|old| old.is_secret());
        let is_secret = new.secret == Some(true);
        let mut found = Vec::new();
        if placeholders::is_sops(&new.value) {
            found.push(step.note(kind::SOPS, "the value is still encrypted with sops. Decrypt the file first"));
        } else if let Some((kind, what)) = unusable(new).filter(|_| replaces_secret) {
            found.push(step.note(kind, format!("the secret would be replaced with {what}")));
        } else if !is_secret {
            found.extend(self.of_plain_value(step, new));
        } else if let Some((kind::EMPTY_SECRET | kind::PLACEHOLDER, what)) = unusable(new) {
            found.push(step.note(kind::UNSET_SECRET, format!("the new secret gets {what}")));
        }
        if is_secret && self.replaced(step).is_some_and(|old| !old.secret) {
            let why = "it was not a secret before, so readers may know its old values: change the password";
            found.push(step.note(kind::OLD_VALUES, why));
        }
        found
    }

    fn of_plain_value(&self, step: &Step, new: &NewValue) -> Option<PlanNote> {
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
}

/// The kind of warning and a description, if no program can log in with a value.
fn unusable(new: &NewValue) -> Option<(&'static str, &'static str)> {
    if new.value_type.as_text(&new.value).trim().is_empty() {
        Some((kind::EMPTY_SECRET, "an empty value"))
    } else if placeholders::is_ciphertext(&new.value) {
        Some((kind::CIPHERTEXT, "a value that is still encrypted"))
    } else if placeholders::is_placeholder(&new.value) {
        Some((kind::PLACEHOLDER, "what looks like a placeholder"))
    } else {
        None
    }
}
