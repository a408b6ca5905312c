//! What the variables of a `.env` file need besides their values: their names, and the secrecy of what they copy.

use std::collections::BTreeSet;

use super::{File, FileOptions, changing_meaning};
use crate::formats::{Line, Source};
use crate::plan::credentials::strong_evidence;
use crate::plan::state::State;
use crate::plan::{Step, kind};
use crate::wire::{NewValue, PlanNote, Variables};

impl File {
    /// Gives back the variables of a value if its entry has them, for a reader that resolves references. Otherwise
    /// returns whether a secret was copied into it.
    pub(super) fn fit_variables(&self, line: &mut Line, state: &State) -> bool {
        let prefix = &self.options.prefix;
        let Some(replaced) = line.key.strip_prefix(prefix).and_then(|name| self.parsed.replaced.get(name)) else {
            return false;
        };
        if state.effective(&line.namespace, &line.key).is_some_and(|entry| entry.value == replaced.written) {
            line.value.clone_from(&replaced.written);
            return false;
        }
        replaced.sources.iter().map(|name| format!("{prefix}{name}")).any(|key| {
            self.options.makes_secret(&key) || state.effective(&line.namespace, &key).is_some_and(|entry| entry.secret)
        })
    }

    /// Warns of each new value that would be plain, and that has a part of a credential. Those warn of themselves.
    pub(super) fn copied_credentials(&self, steps: &[Step], state: &State) -> Vec<PlanNote> {
        if self.parsed.replaced.is_empty() {
            return Vec::new();
        }
        let mut credentials = BTreeSet::new();
        let mut others = Vec::new();
        for step in steps {
            let Some(new) = step.new.as_ref().filter(|new| new.secret != Some(true)) else { continue };
            let name = &step.key[self.options.prefix.len()..];
            let old = state.effective(&step.namespace, &step.key);
            if strong_evidence(&step.key, new.value_type, &new.value).is_some() {
                credentials.insert(name);
            } else if !old.is_some_and(|old| old.secret || old.value == new.value) {
                others.push((name, step));
            }
        }
        let warning = |(name, step): (&str, &Step)| {
            let source =
                self.parsed.replaced.get(name)?.sources.iter().find(|name| credentials.contains(name.as_str()))?;
            Some(step.note(kind::CREDENTIAL, format!("it has the value of {source}, which looks like a credential")))
        };
        others.into_iter().filter_map(warning).collect()
    }

    /// Gives a new variable the label that keeps its name. Returns a warning if no label can do that.
    pub(super) fn keep_name(&self, key: &str, new: &mut NewValue, line: usize) -> Option<PlanNote> {
        let FileOptions { prefix, whole_key, .. } = &self.options;
        let is_variable = self.parsed.source == Some(Source::Env) && prefix.is_empty() && whole_key.is_none();
        if !is_variable || Variables::name(key).is_ok_and(|name| name == key) {
            return None;
        }
        if Variables::is_name(key) {
            new.labels = Some(Variables::with_kept_name(None));
            return None;
        }
        let why = format!("{key:?}: a shell has no such variable, so only `confman run --names keep` keeps its name");
        Some(changing_meaning(self.note(Some(line), &why)))
    }
}
