//! Whether each namespace under stages gets the effective values that it had before the revisions.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::{LogId, LogIndex};
use confman_core::host::StoreError;
use confman_core::model::{
    Entry, Flaw, Key, Namespace, PendingWrite, RequiredPlan, RolloutPlan, effective_after, with_descendants,
};
use confman_storage::apply::model_view;
use confman_storage::keys::{Lineage, ReferrerIndex, StateView};

use super::history::Revert;
use super::request::Stages;
use crate::rollouts::Guard;
use crate::routing::references::is_broken;

/// What some operations do to the namespaces that they reach.
pub(super) struct Effects {
    /// Those that are under the stages, and get other values.
    pub guards: BTreeMap<Namespace, Guard>,
    pub flaw: Option<Flaw>,
}

/// One namespace that the operations reach.
struct Reached<'a> {
    view: &'a StateView,
    revert: &'a Revert<'a>,
    lineage: Lineage,
}

impl Effects {
    pub fn read(view: &StateView, revert: &Revert<'_>, stages: Stages<'_>) -> Result<Effects, StoreError> {
        let state = model_view(view);
        let mut effects = Effects { guards: BTreeMap::new(), flaw: None };
        let mut referrers = ReferrerIndex::default();
        let written = revert.steps.keys().map(|(namespace, _)| (*namespace).clone()).collect();
        for namespace in with_descendants(&state, &written)? {
            let guard = match stages {
                Stages::Required => RolloutPlan::required_in(&state, &namespace)?
                    .map(|RequiredPlan { prefixes, plan }| Guard { prefixes, principals: plan.principals }),
                Stages::Default(plans) => plans.get(&namespace).map(|(plan, _)| Guard {
                    prefixes: [namespace.clone()].into(),
                    principals: plan.principals.clone(),
                }),
            };
            let Some(guard) = guard else { continue };
            let Some(lineage) = view.lineage(&namespace, None)? else { continue };
            let reached = Reached { view, revert, lineage };
            let changed = reached.changed_keys()?;
            if changed.is_empty() {
                continue;
            }
            if revert.flaw.is_none() && effects.flaw.is_none() {
                effects.flaw = reached.flaw(&changed, &mut referrers)?;
            }
            effects.guards.insert(namespace, guard);
        }
        Ok(effects)
    }
}

impl Reached<'_> {
    /// The keys that get another effective entry, by the oldest revision that is taken back for each.
    fn changed_keys(&self) -> Result<BTreeMap<Option<LogId>, Vec<&Key>>, StoreError> {
        let mut oldest = BTreeMap::<&Key, Option<LogId>>::new();
        for (&(namespace, key), step) in &self.revert.steps {
            if self.lineage.namespaces.contains(namespace) {
                let known = oldest.entry(key).or_insert(step.takes_back);
                *known = step.takes_back.min(*known);
            }
        }
        let mut changed = BTreeMap::<_, Vec<_>>::new();
        for (key, revision) in oldest {
            if !is_same(&self.now(key)?, &self.afterwards(key)?) {
                changed.entry(revision).or_default().push(key);
            }
        }
        Ok(changed)
    }

    fn flaw(
        &self,
        changed: &BTreeMap<Option<LogId>, Vec<&Key>>,
        referrers: &mut ReferrerIndex,
    ) -> Result<Option<Flaw>, StoreError> {
        let namespace = &self.lineage.namespaces[0];
        let created_at = self.view.namespace(namespace)?.map(|state| state.created_at);
        let returning: BTreeSet<_> = changed.values().flatten().copied().collect();
        for (revision, keys) in changed {
            let Some(revision) = revision else { continue };
            let Some(then) = self.view.lineage(namespace, Some(LogIndex(revision.index.0 - 1)))? else {
                return Ok(Some(Flaw::NoHistory));
            };
            let before = |key: &Key| self.view.read_effective_entry(&then, key);
            // A namespace that is younger than the revision has had no values before it.
            let existed = created_at.as_ref() <= self.revert.revisions.get(revision);
            for key in keys {
                let afterwards = self.afterwards(key)?;
                if existed && !is_same(&before(key)?, &afterwards) {
                    return Ok(Some(Flaw::Uncovers));
                }
                // The `${...}` of an application that resolves nothing never had a target.
                if is_broken(key, |key| self.afterwards(key))?
                    && !is_broken(key, |key| self.now(key))?
                    && !is_broken(key, before)?
                {
                    return Ok(Some(Flaw::BreaksReference));
                }
                // A newer entry has never been resolved with the earlier value.
                for referrer in self.referring(key, referrers)? {
                    if !returning.contains(&referrer) && !is_same(&before(&referrer)?, &self.afterwards(&referrer)?) {
                        return Ok(Some(Flaw::BreaksReference));
                    }
                }
            }
        }
        Ok(None)
    }

    /// The effective entries that refer to a key afterwards, also through others.
    fn referring(&self, key: &Key, referrers: &mut ReferrerIndex) -> Result<BTreeSet<Key>, StoreError> {
        let mut found = BTreeSet::new();
        let mut targets = vec![key.clone()];
        while let Some(target) = targets.pop() {
            for source in &self.lineage.namespaces {
                for referrer in referrers.of(self.view, source)?.to(&target) {
                    let is_effective = self.afterwards(referrer)?.is_some_and(|entry| entry.namespace == *source);
                    if is_effective && found.insert(referrer.clone()) {
                        targets.push(referrer.clone());
                    }
                }
            }
        }
        Ok(found)
    }

    fn now(&self, key: &Key) -> Result<Option<Entry>, StoreError> {
        self.view.read_effective_entry(&self.lineage, key)
    }

    fn afterwards(&self, key: &Key) -> Result<Option<Entry>, StoreError> {
        let pending = |source| match self.revert.steps.get(&(source, key)) {
            Some(step) => Ok(PendingWrite::leaving(step.entry.clone())),
            None => Ok(PendingWrite::Untouched),
        };
        effective_after(&self.lineage.namespaces, pending, |source| self.view.read_entry(source, key))
    }
}

/// A secret is only the same as itself.
fn is_same(one: &Option<Entry>, other: &Option<Entry>) -> bool {
    let (Some(one), Some(other)) = (one, other) else { return one.is_none() && other.is_none() };
    let is_one_write = one.namespace == other.namespace && one.revision == other.revision;
    is_one_write || one.content == other.content
}
