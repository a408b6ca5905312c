//! What the variables of a `.env` file need besides their values: their names, and the secrecy of what they copy.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::wire::{NewValue, PlanNote, Variables};

use super::{File, FileOptions, changing_meaning};
use crate::formats::{Line, Source};
use crate::plan::credentials::strong_evidence;
use crate::plan::state::State;
use crate::plan::{Step, kind};

impl File {
    /// Gives a variable the key of the entry that it comes from, like `db.port` for `DB_PORT`.
    pub(in crate::plan) fn with_keys_of_variables(mut self, state: &State) -> File {
        let is_env = self.parsed.source == Some(Source::Env)
            && self.options.prefix.is_empty()
            && self.options.whole_key.is_none();
        let Some(namespace) = self.options.namespace.as_deref().filter(|_| is_env) else { return self };
        let names: BTreeSet<&str> = self.parsed.lines.iter().map(|line| line.key.as_str()).collect();
        let mut keys = BTreeMap::new();
        for entry in state.family.lineage(namespace).into_iter().flat_map(|source| state.entries(source)) {
            let Ok(name) = Variables::name_of(&entry.key, Variables::keeps_name(entry.labels.as_ref())) else {
                continue;
            };
            if names.contains(name.as_str())
                && !names.contains(entry.key.as_str())
                && state.effective(namespace, &name).is_none()
                && state.effective(namespace, &entry.key) == Some(entry)
            {
                keys.entry(name).or_insert(&entry.key);
            }
        }
        self.renamed = keys.keys().cloned().collect();
        let secrets = keys.iter().filter(|(name, _)| self.options.makes_secret(name));
        let secrets: Vec<String> = secrets.map(|(_, key)| (*key).clone()).collect();
        self.options.secret_keys.extend(secrets);
        let rename = |name: &mut String| {
            if let Some(key) = keys.get(name) {
                name.clone_from(key);
            }
        };
        self.parsed.lines.iter_mut().for_each(|line| rename(&mut line.key));
        for (mut name, mut replaced) in std::mem::take(&mut self.parsed.replaced) {
            rename(&mut name);
            replaced.sources =
                replaced.sources.iter().map(|name| keys.get(name).map_or(name, |key| key).clone()).collect();
            self.parsed.replaced.insert(name, replaced);
        }
        self
    }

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
