//! Reduces a write to its [outline](PlanOutline), and makes a plan of that again.

use std::collections::BTreeMap;

use confman_core::model::references::has_references;
#[cfg(feature = "node")]
use confman_core::wire::Settings;
use confman_core::wire::{Entry, NewValue, PlanOutline, ValueType};

use super::Plan;
#[cfg(feature = "node")]
use super::{Pace, Step, Wanted, state::State};

/// Stands for a plain value that is not blank, and has no references.
#[cfg(feature = "node")]
const ANY_TEXT: &str = "*";

#[derive(Default)]
struct Outlines(BTreeMap<String, PlanOutline>);

impl Outlines {
    fn of(&mut self, namespace: &str) -> &mut PlanOutline {
        let empty = || PlanOutline { namespace: namespace.to_owned(), ..PlanOutline::default() };
        self.0.entry(namespace.to_owned()).or_insert_with(empty)
    }

    fn add(&mut self, namespace: &str, key: &str, new: Option<&NewValue>) {
        let outline = self.of(namespace);
        let key = key.to_owned();
        match new {
            None => outline.deleted_keys.push(key),
            Some(new) if new.secret == Some(true) => outline.secret_keys.push(key),
            Some(new) if new.value_type.as_text(&new.value).trim().is_empty() => {
                outline.texts.insert(key, String::new());
            }
            Some(new) if new.value_type == ValueType::String && has_references(&new.value) => {
                outline.texts.insert(key, new.value.clone());
            }
            Some(_) => outline.plain_keys.push(key),
        }
    }
}

/// A new value of a secret changes neither a key nor the rights that it needs.
fn keeps_secret(old: Option<&Entry>, new: Option<&NewValue>) -> bool {
    new.is_some() && old.is_some_and(|old| old.secret)
}

impl Plan {
    /// Has the namespaces whose entries or parents change.
    /// `unchanged` has the entries that are written although they have no step.
    pub(super) fn outline(&self, unchanged: Vec<(String, String)>) -> Vec<PlanOutline> {
        let mut outlines = Outlines::default();
        for step in &self.steps {
            if keeps_secret(self.replaced(step), step.new.as_ref()) {
                outlines.of(&step.namespace).rewritten_keys.push(step.key.clone());
            } else {
                outlines.add(&step.namespace, &step.key, step.new.as_ref());
            }
        }
        for (namespace, key) in unchanged {
            outlines.of(&namespace).rewritten_keys.push(key);
        }
        for namespace in self.descendants.keys().filter(|namespace| self.changes_parents(namespace)) {
            outlines.of(namespace).parents = Some(self.family.parents(namespace).to_vec());
        }
        outlines.0.into_values().collect()
    }

    pub(super) fn changes_parents(&self, namespace: &str) -> bool {
        self.state.family.parents(namespace) != self.family.parents(namespace)
    }

    #[cfg(feature = "node")]
    pub(super) fn of_outline(mut state: State, outlines: Vec<PlanOutline>) -> Plan {
        let mut steps = BTreeMap::new();
        let mut settings = BTreeMap::new();
        for PlanOutline { namespace, parents, secret_keys, texts, plain_keys, deleted_keys, .. } in outlines {
            let value = |value, is_secret| {
                Some(NewValue { secret: Some(is_secret), ..NewValue::new(value, ValueType::String) })
            };
            let secrets = secret_keys.into_iter().map(|key| (key, value(String::new(), true)));
            let texts = texts.into_iter().map(|(key, text)| (key, value(text, false)));
            let plain = plain_keys.into_iter().map(|key| (key, value(ANY_TEXT.to_owned(), false)));
            let deletes = deleted_keys.into_iter().map(|key| (key, None));
            for (key, new) in secrets.chain(texts).chain(plain).chain(deletes).filter(|(key, _)| state.knows(key)) {
                steps.insert((namespace.clone(), key.clone()), Step::new(&namespace, &key, new));
            }
            if let Some(parents) = parents {
                settings.insert(namespace.clone(), Settings { parents, ..Settings::default() });
            }
            state.stored.entry(namespace).or_default();
        }
        let wanted = Wanted { steps: steps.into_values().collect(), settings, ..Wanted::default() };
        Plan::new(state, wanted, Pace::Stream)
    }
}
