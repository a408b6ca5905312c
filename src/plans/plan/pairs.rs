//! Warns of a plan that skips a secret, and writes what belongs with it.

use std::collections::BTreeSet;

use confman_core::wire::PlanNote;

use super::credentials::words;
use super::{Plan, Step, general_note, kind};

/// A part of the name of a user, and what the name of its secret has in that place.
#[rustfmt::skip]
const PAIRS: &[(&str, &[&str])] = &[
    ("username", PASSWORDS), ("user", PASSWORDS), ("login", PASSWORDS), ("clientid", &["clientsecret"]),
    ("accesskeyid", &["secretaccesskey"]), ("accesskey", &["secretkey"]),
];
const PASSWORDS: &[&str] = &["password", "passwd", "pass", "pwd", "secret", "token"];

impl Plan {
    pub(super) fn unpaired_secrets(&self) -> Vec<PlanNote> {
        let is_secret = |note: &&PlanNote| note.kind == kind::SECRET || note.kind == kind::ERASED;
        let mut skipped = self.notes.skipped.iter().filter(is_secret).peekable();
        if skipped.peek().is_none() || self.is_empty() {
            return Vec::new();
        }
        // One revision has written them together, so they belong together.
        if self.is_revert() {
            let why = "the revert would skip secrets that were written together with these entries. An old user could \
                       get a new password";
            return vec![general_note(kind::UNPAIRED_SECRET, why.to_owned())];
        }
        let secrets: BTreeSet<String> = skipped.filter_map(|note| Some(words(note.key.as_ref()?).concat())).collect();
        let unpaired = self.steps.iter().filter(|step| self.promotes_user(step, &secrets));
        let why = "the user would change, and its secret would stay";
        unpaired.map(|step| step.note(kind::UNPAIRED_SECRET, why)).collect()
    }

    /// Whether a step replaces a user with that of another namespace, and the user has one of these secrets.
    fn promotes_user(&self, step: &Step, secrets: &BTreeSet<String>) -> bool {
        let effect = self.effect(step);
        let is_replaced = effect.before.zip(effect.after).is_some_and(|(old, new)| old.value != new.value);
        let name = words(&step.key).concat();
        let has_secret = |(user, endings): &(&str, &[&str])| {
            let Some((start, rest)) = name.rsplit_once(user) else { return false };
            endings.iter().any(|ending| secrets.contains(&format!("{start}{ending}{rest}")))
        };
        is_replaced && step.origin.is_some() && !step.restores_entry() && PAIRS.iter().any(has_secret)
    }
}
