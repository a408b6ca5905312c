//! What is probably a mistake. No warning quotes a value.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::wire::{PlanNote, Variables};

use super::{Effect, Plan, Step, general_note, kind, note, types};

impl Plan {
    pub(super) fn with_warnings(mut self) -> Plan {
        let mut found = Vec::new();
        for step in &self.steps {
            found.extend(type_change(&self.effect(step)));
            found.extend(self.of_value(step));
        }
        for namespace in self.settings.keys() {
            found.extend(self.effects_of_parents(namespace).iter().filter_map(type_change));
        }
        let mut affected = Vec::from_iter(self.affected().into_iter().filter(|it| self.state.stored.contains_key(*it)));
        // A warning names the first namespace that has its cause, so a descendant comes last.
        affected.sort_by_key(|namespace| !self.changes(namespace));
        let overrides = [self.overridden_secrets(&affected), self.overridden_members()].concat();
        // One warning says enough.
        let of_secrets = overrides.iter().filter(|it| it.kind == kind::OVERRIDES_SECRET);
        let named = BTreeSet::from_iter(of_secrets.map(|it| (&it.namespace, &it.key)));
        let is_of_credential =
            |note: &PlanNote| note.kind == kind::CREDENTIAL || note.kind == kind::POSSIBLE_CREDENTIAL;
        found.retain(|note| !is_of_credential(note) || !named.contains(&(&note.namespace, &note.key)));
        found.extend(overrides);
        found.extend(self.displaced_secrets(&affected));
        found.extend(self.types_of_descendants(&affected));
        for namespace in &self.notes.with_credentials {
            if self.steps_of(namespace).any(|step| step.new.as_ref().is_some_and(|new| new.secret != Some(true))) {
                found.push(note(
                    kind::CREDENTIAL,
                    namespace,
                    None,
                    "the file has Kubernetes Secrets, and entries of it stay plain",
                ));
            }
        }
        found.extend(self.unpaired_secrets());
        found.extend(self.variable_clashes(&affected));
        found.extend(self.broken_references(&affected));
        found.extend(self.by_key.keys().flat_map(|namespace| self.replaced_keys(namespace)));
        found.extend(self.unknown_parents());
        found.extend(self.unknown_descendants());
        self.notes.warnings.append(&mut found);
        self.notes.warnings.iter_mut().for_each(|warning| warning.stops = kind::stops(&warning.kind));
        // Most files have this note, so it comes after what needs attention.
        self.notes.warnings.sort_by_key(|note| note.kind == kind::LAYOUT);
        self
    }

    /// Says that warnings may be missing, because the plan has not read all descendants.
    fn unknown_descendants(&self) -> Option<PlanNote> {
        let unread = self.unread_descendants().len();
        if unread == 0 {
            return None;
        }
        let all = self.affected().len() - self.namespaces().len();
        let checked = all - unread;
        let why =
            format!("the plan reaches {all} descendants, of which {checked} were checked. The commands check all");
        Some(general_note(kind::UNKNOWN_DESCENDANTS, why))
    }

    /// The types that change only for a descendant, because it has the key from another parent before or afterwards.
    fn types_of_descendants(&self, affected: &[&str]) -> Vec<PlanNote> {
        let mut found = BTreeMap::new();
        let mut contested = None;
        for descendant in affected {
            let lineage = self.family.lineage(descendant);
            if lineage.iter().all(|namespace| self.family.parents(namespace).len() < 2) {
                continue;
            }
            let contested = contested.get_or_insert_with(|| self.contested_steps());
            for step in lineage[1..].iter().filter_map(|source| contested.get(source)).flatten() {
                let (key, own) = (&step.key, self.effect(step));
                let effect = Effect {
                    namespace: descendant,
                    before: self.before(descendant, key),
                    after: self.after(descendant, key),
                    ..own
                };
                let shows = effect.before.iter().chain(&effect.after).any(|seen| seen.source == step.namespace);
                if let Some(PlanNote { message, .. }) =
                    type_change(&effect).filter(|_| shows && type_change(&own).is_none())
                {
                    found
                        .entry((&step.namespace, key))
                        .or_insert(step.note(kind::TYPE_CHANGE, format!("{message} for {descendant}")));
                }
            }
        }
        found.into_values().collect()
    }

    /// The steps whose key is also in another namespace, by their namespaces.
    fn contested_steps(&self) -> BTreeMap<&str, Vec<&Step>> {
        let mut holders = BTreeMap::from_iter(self.steps.iter().map(|step| (step.key.as_str(), BTreeSet::new())));
        for namespace in self.state.stored.keys() {
            for key in self.keys(namespace) {
                holders.entry(key).and_modify(|namespaces| _ = namespaces.insert(namespace));
            }
        }
        let mut contested = BTreeMap::<&str, Vec<&Step>>::new();
        for step in self.steps.iter().filter(|step| holders[step.key.as_str()].len() > 1) {
            contested.entry(&step.namespace).or_default().push(step);
        }
        contested
    }

    /// The plain entries that take the place of a secret which a namespace inherits.
    fn overridden_secrets(&self, affected: &[&str]) -> Vec<PlanNote> {
        let secrets_of = |source: &str| self.state.entries(source).filter(|it| it.secret).map(|it| it.key.as_str());
        let (mut secrets, mut found) = (BTreeMap::<&str, Vec<&str>>::new(), BTreeMap::new());
        for namespace in affected {
            for source in self.state.family.lineage(namespace).into_iter().skip(1) {
                for key in secrets.entry(source).or_insert_with(|| secrets_of(source).collect()).iter() {
                    let (Some(old), Some(new)) = (self.before(namespace, key), self.after(namespace, key)) else {
                        continue;
                    };
                    let step = self.step(new.source, key);
                    let is_uncovered = step.is_none() && self.step(old.source, key).is_some();
                    if old.is_secret() && old.source != *namespace && !new.is_secret() && !is_uncovered {
                        let why =
                            format!("a plain value overrides the secret that {namespace} inherits from {}", old.source);
                        let warning = note(kind::OVERRIDES_SECRET, new.source, Some(key), why);
                        found
                            .entry((new.source, *key))
                            .or_insert(PlanNote { line: step.and_then(|it| it.line), ..warning });
                    }
                }
            }
        }
        found.into_values().collect()
    }

    /// `confman run` starts nothing if two keys are one variable.
    pub(super) fn variable_clashes(&self, affected: &[&str]) -> Vec<PlanNote> {
        if self.settings.is_empty() && self.steps.iter().all(|step| self.replaced(step).is_some()) {
            return Vec::new();
        }
        let sources = BTreeSet::from_iter(affected.iter().flat_map(|namespace| self.family.lineage(namespace)));
        let named = |key| Some((Variables::name(key).ok()?, key));
        let mut all = Vec::from_iter(sources.into_iter().flat_map(|source| self.keys(source)).filter_map(named));
        all.sort_unstable();
        all.dedup();
        let mut found = BTreeMap::new();
        let written = BTreeSet::from_iter(self.steps.iter().map(|step| step.key.as_str()));
        for rivals in all.chunk_by(|one, other| one.0 == other.0).filter(|rivals| rivals.len() > 1) {
            // A namespace gains a key only by a step or by a parent.
            if self.settings.is_empty() && !rivals.iter().any(|(_, key)| written.contains(key)) {
                continue;
            }
            for namespace in affected {
                let has_variable = |(name, key): &&(String, &str)| {
                    let own_name =
                        |seen: super::Seen<'_>| Variables::name_of(key, Variables::keeps_name(seen.labels)).ok();
                    self.after(namespace, key).and_then(own_name).is_some_and(|own| own == *name)
                };
                let keys: Vec<&str> = rivals.iter().filter(has_variable).map(|(_, key)| *key).collect();
                let Some(key) = keys.iter().rfind(|key| self.before(namespace, key).is_none()) else { continue };
                let Some(other) = keys.iter().find(|other| *other != key) else { continue };
                let source = self.after(namespace, key).map_or(*namespace, |seen| seen.source);
                let why = format!(
                    "it and the key {other} would both be the variable {}, so `confman run` would fail in {namespace}",
                    rivals[0].0
                );
                let line = self.step(source, key).and_then(|step| step.line);
                found
                    .entry((source, *key))
                    .or_insert(PlanNote { line, ..note(kind::VARIABLE_CLASH, source, Some(key), why) });
            }
        }
        found.into_values().collect()
    }

    /// The namespaces in which a delete may uncover an entry that the caller cannot see.
    fn unknown_parents(&self) -> Vec<PlanNote> {
        let is_hidden = |source: &&str| self.state.stored.get(*source).is_some_and(|stored| stored.is_hidden);
        let warn = |namespace: &String| {
            self.steps_of(namespace).find(|step| step.new.is_none())?;
            let parent = self.family.lineage(namespace).into_iter().find(is_hidden)?;
            let why = format!("your key may not read {parent}, so the plan cannot show what its deletes uncover there");
            Some(note(kind::UNKNOWN_PARENT, namespace, None, why))
        };
        self.by_key.keys().filter_map(warn).collect()
    }
}

fn type_change(effect: &Effect<'_>) -> Option<PlanNote> {
    let (old, new) = (effect.before?.value_type, effect.after?.value_type);
    let was_null = effect.before?.value.is_some_and(|value| types::is_null(old, value));
    (old != new && !was_null).then(|| {
        let why = format!("the type changes from {} to {}", old.as_str(), new.as_str());
        let line = effect.step.and_then(|step| step.line);
        PlanNote { line, ..note(kind::TYPE_CHANGE, effect.namespace, Some(effect.key), why) }
    })
}
