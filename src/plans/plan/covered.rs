//! `json` values with a member that overrides an inherited secret, like `db` = `{"password":"x"}` over `db.password`.

use confman_core::model::{MEMBER_SEPARATORS, member_at, member_type};
use confman_core::wire::{Entry, PlanNote, ValueType};
use serde_json::Value;

use super::guards::unusable;
use super::{Plan, Step, kind};

impl Plan {
    /// The inherited secrets that a step overrides with members of its value, each with that member. A null hides nothing.
    pub(super) fn covered_secrets(&self, step: &Step) -> Vec<(&Entry, Value)> {
        let Some(new) = step.new.as_ref().filter(|new| new.value_type == ValueType::Json) else { return Vec::new() };
        let secrets = self.inherited_secrets_within(&step.namespace, &step.key);
        if secrets.is_empty() {
            return Vec::new();
        }
        let document = serde_json::from_str::<Value>(&new.value).unwrap_or_default();
        let with_member = |secret| Some((secret, member_for(&document, step, secret)?.clone()));
        secrets.into_iter().filter_map(with_member).collect()
    }

    fn inherited_secrets_within(&self, namespace: &str, outer: &str) -> Vec<&Entry> {
        let mut secrets = Vec::new();
        for ancestor in self.state.family.lineage(namespace).into_iter().skip(1) {
            let Some(stored) = self.state.stored.get(ancestor) else { continue };
            for separator in MEMBER_SEPARATORS {
                let prefix = format!("{outer}{separator}");
                let within = stored.entries.range(prefix.clone()..).take_while(|(key, _)| key.starts_with(&prefix));
                secrets.extend(within.map(|(_, entry)| entry).filter(|entry| entry.secret));
            }
        }
        secrets.retain(|secret| self.state.effective(namespace, &secret.key) == Some(*secret));
        secrets
    }

    /// The warnings of a step whose members make an inherited secret useless, or plain.
    pub(super) fn of_covered_secrets(&self, step: &Step) -> Vec<PlanNote> {
        let covered = self.covered_secrets(step);
        if covered.is_empty() {
            return Vec::new();
        }
        let stays_plain = step.new.as_ref().is_some_and(|new| new.secret != Some(true));
        let plain_before = self.replaced(step).filter(|old| !old.secret && old.value_type == ValueType::Json);
        let old_document = plain_before.and_then(|old| serde_json::from_str(&old.value).ok()).unwrap_or_default();
        let mut found = Vec::new();
        for (secret, member) in covered {
            let old_member = member_for(&old_document, step, secret);
            let key = &secret.key;
            let text = member.as_str().map_or_else(|| member.to_string(), str::to_owned);
            if let Some((kind, what)) = unusable(member_type(&member).into(), &text) {
                let why = format!("the inherited secret {key} would be replaced with {what}");
                found.extend((old_member != Some(&member)).then(|| step.note(kind, why)));
            } else if stays_plain && old_member.is_none() {
                let why = format!("a member of a plain value overrides the inherited secret {key}");
                found.push(step.note(kind::OVERRIDES_SECRET, why));
            }
        }
        found
    }
}

fn member_for<'a>(document: &'a Value, step: &Step, secret: &Entry) -> Option<&'a Value> {
    member_at(document, &secret.key[step.key.len()..]).filter(|member| !member.is_null())
}
