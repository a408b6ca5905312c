//! What applications see before and after a plan.

use std::collections::BTreeSet;
use std::convert::Infallible;

use confman_core::model::{PendingWrite, effective_after};
use confman_core::wire::{self, DiffChange, Entry, Labels, PlanStep, PlanValue, ValueType};

use super::{Plan, Step, credentials};

/// About this many names are in `reaches` of all steps together.
const REACHED_NAMED_MAX: usize = 1_000_000;

/// An effective entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Seen<'a> {
    /// The namespace that stores it.
    pub source: &'a str,
    /// `None` for a secret.
    pub value: Option<&'a str>,
    pub value_type: ValueType,
    pub labels: Option<&'a Labels>,
    /// The stored entry that it is, or that it copies.
    entry: Option<&'a Entry>,
}

/// One key of an effective namespace.
#[derive(Clone, Copy)]
pub struct Effect<'a> {
    pub namespace: &'a str,
    pub key: &'a str,
    pub before: Option<Seen<'a>>,
    pub after: Option<Seen<'a>>,
    /// `None` if it changes by inheritance.
    pub step: Option<&'a Step>,
}

impl<'a> Seen<'a> {
    fn of(entry: &'a Entry) -> Seen<'a> {
        let value = (!entry.secret).then_some(entry.value.as_str());
        Seen {
            source: &entry.namespace,
            value,
            value_type: entry.value_type,
            labels: entry.labels.as_ref(),
            entry: Some(entry),
        }
    }

    pub fn is_secret(&self) -> bool {
        self.value.is_none()
    }
}

impl<'a> Effect<'a> {
    pub fn change(&self) -> DiffChange {
        match (self.before, self.after) {
            (None, _) => DiffChange::Added,
            (_, None) => DiffChange::Removed,
            _ => DiffChange::Changed,
        }
    }

    /// Whether a step deletes the entry that the namespace stores.
    pub fn deletes(&self) -> bool {
        self.step.is_some_and(|step| step.new.is_none())
    }

    /// The namespace that one of its sides is inherited from.
    pub fn from(&self, seen: Seen<'a>) -> Option<&'a str> {
        Some(seen.source).filter(|source| *source != self.namespace)
    }

    /// One of its sides as an entry. One that is not written yet has the revision of what it copies, or none.
    pub fn entry(&self, seen: Seen<'a>) -> Entry {
        let named = || Entry { namespace: self.namespace.to_owned(), key: self.key.to_owned(), ..Entry::default() };
        let entry = Entry {
            value: seen.value.unwrap_or_default().to_owned(),
            value_type: seen.value_type,
            labels: seen.labels.cloned(),
            secret: seen.is_secret(),
            masked: seen.is_secret(),
            ..seen.entry.map_or_else(named, Entry::clone)
        };
        match self.from(seen) {
            Some(from) => Entry { namespace: self.namespace.to_owned(), from: Some(from.to_owned()), ..entry },
            None => entry,
        }
    }

    pub fn value(&self, seen: Seen<'a>) -> PlanValue {
        PlanValue {
            value: seen.value.map(str::to_owned),
            value_type: seen.value_type,
            labels: seen.labels.cloned().unwrap_or_default(),
            secret: seen.is_secret(),
            from: self.from(seen).map(str::to_owned),
        }
    }
}

impl Plan {
    pub(super) fn before(&self, namespace: &str, key: &str) -> Option<Seen<'_>> {
        self.state.effective(namespace, key).map(Seen::of)
    }

    pub(super) fn after(&self, namespace: &str, key: &str) -> Option<Seen<'_>> {
        let pending = |source| match self.step(source, key) {
            Some(step) => Ok(PendingWrite::leaving(self.written(step))),
            None => Ok(PendingWrite::Untouched),
        };
        let stored = |source| Ok::<_, Infallible>(self.state.own(source, key).map(Seen::of));
        let Ok(after) = effective_after(self.family.lineage(namespace), pending, stored);
        after
    }

    /// The entry that a step stores.
    fn written<'a>(&'a self, step: &'a Step) -> Option<Seen<'a>> {
        let new = step.new.as_ref()?;
        let labels = new.labels.as_ref().or_else(|| self.replaced(step)?.labels.as_ref());
        Some(Seen {
            source: &step.namespace,
            value: (new.secret != Some(true)).then_some(new.value.as_str()),
            value_type: new.value_type,
            labels: labels.filter(|labels| !labels.is_empty()),
            entry: step.origin.as_deref(),
        })
    }

    pub fn effect<'a>(&'a self, step: &'a Step) -> Effect<'a> {
        let Step { namespace, key, .. } = step;
        let after = self.written(step).or_else(|| self.after(namespace, key));
        Effect { namespace, key, before: self.before(namespace, key), after, step: Some(step) }
    }

    /// What new parents change for a namespace, besides its steps.
    pub fn effects_of_parents<'a>(&'a self, namespace: &'a str) -> Vec<Effect<'a>> {
        let (old, new) = (self.state.family.lineage(namespace), self.family.lineage(namespace));
        if self.state.family.parents(namespace) == self.family.parents(namespace) {
            return Vec::new();
        }
        let keys = BTreeSet::from_iter(old[1..].iter().chain(&new[1..]).flat_map(|source| self.keys(source)));
        let effects = keys.into_iter().filter(|key| self.step(namespace, key).is_none()).map(|key| Effect {
            namespace,
            key,
            before: self.before(namespace, key),
            after: self.after(namespace, key),
            step: None,
        });
        effects.filter(|effect| effect.before != effect.after).collect()
    }

    /// The keys that a namespace stores before or after. One may appear twice.
    pub(super) fn keys<'a>(&'a self, namespace: &'a str) -> impl Iterator<Item = &'a str> {
        let stored = self.state.entries(namespace).map(|entry| entry.key.as_str());
        stored.chain(self.steps_of(namespace).map(|step| step.key.as_str()))
    }

    /// The descendants in which an effect shows, in byte order.
    pub fn reached<'a>(&'a self, effect: Effect<'a>) -> impl Iterator<Item = &'a str> {
        let Effect { namespace, key, .. } = effect;
        self.descendants[namespace].iter().map(String::as_str).filter(move |descendant| match effect.step {
            Some(Step { new: Some(_), .. }) => self.after(descendant, key) == effect.after,
            Some(_) => self.before(descendant, key) == effect.before,
            None => self.after(descendant, key) == effect.after && self.before(descendant, key) != effect.after,
        })
    }

    /// The first of [`Plan::reached`]. A plan with many steps names fewer for each.
    pub fn reaches<'a>(&'a self, effect: &Effect<'a>) -> Vec<&'a str> {
        self.reached(*effect).take((REACHED_NAMED_MAX / (self.steps.len() + 1)).max(10)).collect()
    }

    /// The namespaces whose effective entries may change.
    pub(super) fn affected(&self) -> BTreeSet<&str> {
        let changed = self.namespaces();
        let descendants = changed.iter().flat_map(|namespace| self.family.descendants(namespace));
        descendants.chain(changed.iter().copied()).collect()
    }

    pub(super) fn unread_descendants(&self) -> Vec<String> {
        let is_unread = |namespace: &&str| !self.changes(namespace) && !self.state.stored.contains_key(*namespace);
        self.affected().into_iter().filter(is_unread).map(str::to_owned).collect()
    }

    /// Whether a value of it may be a secret, although it is stored as a plain one.
    pub fn may_be_secret(&self, effect: &Effect<'_>) -> bool {
        let is_suspect = |seen: &Seen<'_>| {
            seen.value.is_none_or(|value| credentials::evidence(effect.key, seen.value_type, value).is_some())
        };
        self.notes.with_credentials.contains(effect.namespace)
            || effect.before.iter().chain(&effect.after).any(is_suspect)
    }

    fn shown(&self, step: &Step) -> PlanStep {
        let effect = self.effect(step);
        PlanStep {
            namespace: step.namespace.clone(),
            key: step.key.clone(),
            change: effect.change(),
            deletes: effect.deletes(),
            before: effect.before.map(|seen| effect.entry(seen)),
            after: effect.after.map(|seen| effect.value(seen)),
            reaches: self.reaches(&effect).into_iter().map(str::to_owned).collect(),
            line: step.line,
        }
    }

    /// About the size of [`Plan::into_wire`] as JSON. `None` if that exceeds `max`: steps repeat inherited values and the
    /// names of descendants, so it can be far larger than all that the plan has read.
    #[cfg(feature = "node")]
    pub fn json_bytes(&self, max: usize) -> Option<usize> {
        fn bytes(part: &impl serde::Serialize) -> usize {
            serde_json::to_vec(part).expect("plain data with string keys").len() + ",".len()
        }
        let notes = self.notes.warnings.iter().chain(&self.notes.problems).chain(&self.notes.skipped);
        let steps = self.steps.iter().map(|step| bytes(&self.shown(step)) + super::route::size(step));
        notes.map(bytes).chain(steps).try_fold(0, |sum, more| Some(sum + more).filter(|sum| *sum <= max))
    }

    /// The plan as `POST /api/v1/plans` returns it.
    pub fn into_wire(self) -> wire::Plan {
        let steps = self.steps.iter().map(|step| self.shown(step)).collect();
        let mut transactions: Vec<_> = match self.notes.change {
            Some(_) => Vec::new(),
            None => self.direct(false).batches().map(|batch| self.transaction(batch)).collect(),
        };
        let by_revision = transactions.iter_mut().filter(|_| self.notes.is_by_revision);
        let restore = by_revision.flat_map(|txn| self.take_secrets(txn)).collect();
        let super::Notes { warnings, problems, skipped, unchanged, format, change, .. } = self.notes;
        let format = format.map(str::to_owned);
        wire::Plan {
            steps,
            warnings,
            problems,
            skipped,
            unchanged,
            format,
            transactions,
            restore,
            change,
            written: None,
        }
    }
}
