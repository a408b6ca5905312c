//! Keeps inheritance sound when parents or policies change: no cycles, and no way round approvals or schemas.

use std::collections::BTreeSet;
use std::slice::from_ref;

use super::Transition;
use crate::model::inheritance::{LEVELS_MAX, PARENTS_MAX, lineage, lineage_in, parents_of};
use crate::model::resource::encode;
use crate::model::{
    Change, Denial, HeirPolicies, Inheritance, Missing, Namespace, NamespaceRecord, Outcome, Policies, Policy,
    Resource, ResourceId, Role, View,
};

type Refusal<V> = Result<Option<Outcome>, <V as View>::Error>;

fn conflict<E>(why: String) -> Result<Option<Outcome>, E> {
    Ok(Some(Denial::Inheritance(why).into()))
}

impl<V: View> Transition<'_, V> {
    /// Replaces the parents of a namespace in the rows that lead to it, or returns why that is refused.
    pub(super) fn reparent(&mut self, namespace: &Namespace, old: &[Namespace], new: &[Namespace]) -> Refusal<V> {
        if old == new {
            return Ok(None);
        }
        let (before, after) = (lineage_in(self.view, old)?, lineage_in(self.view, new)?);
        let (before, after) = (BTreeSet::from_iter(before), BTreeSet::from_iter(after));
        let admin = self.grants.require(Role::Admin, Some(namespace));
        let readers = (&after - &before).into_iter().try_for_each(|it| self.grants.require(Role::Reader, Some(&it)));
        if let Err(Missing(grant)) = admin.and(readers) {
            return Ok(Some(Denial::Forbidden(grant).into()));
        }
        let policies = Policies::above(self.view, [namespace])?;
        let refusal = match self.separated(&after) {
            None if after.contains(namespace) => conflict(format!("{namespace} would inherit from itself"))?,
            None => self.refused_parents(namespace, new, &policies)?,
            separated => separated,
        };
        if let Some(refusal) = refusal.or_else(|| self.refused_without_approvals(&policies)) {
            return Ok(Some(refusal));
        }
        let row = |parent: &Namespace| Inheritance { parent: parent.clone(), child: namespace.clone() };
        self.effects.changes.extend(old.iter().map(|parent| Change::DeleteResource(row(parent).id())));
        for row in new.iter().map(row) {
            let record = self.new_record(row.id(), [row.parent.clone(), row.child.clone()].into(), encode(&row));
            self.effects.changes.push(Change::Resource(record));
        }
        let own = HeirPolicies::of(self.view, namespace)?.0.into_iter().chain(policies.with_schemas().into_keys());
        let own = BTreeSet::from_iter(own);
        for ancestor in &after - &before {
            self.change_heir_policies(&ancestor, |prefixes| prefixes.extend(own.iter().cloned()))?;
        }
        for former in (&before - &after).into_iter().filter(|_| !own.is_empty()) {
            let children = |of: &Namespace| {
                let all = Inheritance::children(self.view, of, usize::MAX)?;
                Ok(Vec::from_iter(all.into_iter().filter(|child| child != namespace)))
            };
            let left = Policies::above(self.view, &lineage(from_ref(&former), children)?)?.with_schemas();
            self.change_heir_policies(&former, |prefixes| prefixes.retain(|prefix| left.contains_key(prefix)))?;
        }
        let names = Vec::from_iter(new.iter().map(Namespace::as_str)).join(", ");
        self.notes.detail = Some(format!("parents: {}", if new.is_empty() { "none" } else { &names }));
        Ok(None)
    }

    fn refused_parents(&self, namespace: &Namespace, parents: &[Namespace], policies: &Policies) -> Refusal<V> {
        if parents.len() > PARENTS_MAX {
            return conflict(format!("a namespace has at most {PARENTS_MAX} parents"));
        }
        for parent in parents {
            if self.view.namespace(parent)?.and_then(NamespaceRecord::live).is_none() {
                return conflict(format!("the parent {parent} does not exist. Create it first"));
            }
            if let Some(why) = self.way_round((parent, &Policies::above(self.view, [parent])?), (namespace, policies)) {
                return conflict(why);
            }
        }
        let above = levels(parents, |it| parents_of(self.view, it))?;
        let below = levels(from_ref(namespace), |it| Inheritance::children(self.view, it, usize::MAX))?;
        if above + below > LEVELS_MAX {
            return conflict(format!(
                "inheritance has at most {LEVELS_MAX} levels, and this would make {}",
                above + below
            ));
        }
        Ok(None)
    }

    /// The outcome of deleting a namespace that others inherit from.
    pub(super) fn refused_as_parent(&self, namespace: &Namespace) -> Refusal<V> {
        let Some(child) = Inheritance::children(self.view, namespace, 1)?.pop() else { return Ok(None) };
        conflict(format!("{} inherits from {namespace}. Change its parents first", self.named(&child)))
    }

    /// Why a change of the parent would need less of a review than one of its child.
    fn way_round(
        &self,
        (parent, of_parent): (&Namespace, &Policies),
        (child, of_child): (&Namespace, &Policies),
    ) -> Option<String> {
        let counts = [
            ("approvals", of_parent.approvals(), of_child.approvals()),
            ("approvals besides the author's", of_parent.approvals_of_others(), of_child.approvals_of_others()),
        ];
        let (what, has, needs) = counts.into_iter().find(|(_, has, needs)| has < needs)?;
        let (parent, child) = (self.named(parent), self.named(child));
        Some(format!(
            "{child} would need {needs} {what}, and its parent {parent} only {has}. A parent needs at least as many as its \
             children"
        ))
    }

    /// Passes the schemas of a policy on to the ancestors of its namespaces, or returns why it is refused. `None` deletes
    /// the policy.
    pub(super) fn inherit_policy(&mut self, prefix: &Namespace, policy: Option<&Policy>) -> Refusal<V> {
        let policies = |namespace: &Namespace| {
            let mut all = Policies::above(self.view, [namespace])?;
            all.0.remove(prefix);
            let new = policy.filter(|_| namespace.is_within(prefix));
            all.0.extend(new.map(|new| (prefix.clone(), (self.at, Policy { schemas: Default::default(), ..*new }))));
            Ok(all)
        };
        let mut outside = BTreeSet::new();
        for Inheritance { parent, child } in Inheritance::all(self.view)? {
            if !parent.is_within(prefix) && !child.is_within(prefix) {
                continue;
            }
            if let Some(why) = self.way_round((&parent, &policies(&parent)?), (&child, &policies(&child)?)) {
                return conflict(why);
            }
            outside.extend(Some(parent).filter(|parent| !parent.is_within(prefix)));
        }
        for ancestor in lineage_in(self.view, &Vec::from_iter(outside))? {
            self.change_heir_policies(&ancestor, |prefixes| {
                prefixes.remove(prefix);
                prefixes.extend(policy.filter(|policy| !policy.schemas.is_empty()).map(|_| prefix.clone()));
            })?;
        }
        Ok(None)
    }

    fn change_heir_policies(
        &mut self,
        namespace: &Namespace,
        change: impl FnOnce(&mut BTreeSet<Namespace>),
    ) -> Result<(), V::Error> {
        let before = HeirPolicies::of(self.view, namespace)?;
        let mut after = before.clone();
        change(&mut after.0);
        after.0.retain(|prefix| !namespace.is_within(prefix));
        let id =
            ResourceId { kind: HeirPolicies::KIND.byte, name: namespace.to_string(), home: Some(namespace.clone()) };
        if after != before {
            let change = match after.0.is_empty() {
                true => Change::DeleteResource(id),
                false => Change::Resource(self.new_record(id, BTreeSet::new(), encode(&after))),
            };
            self.effects.changes.push(change);
        }
        Ok(())
    }

    fn named<'a>(&self, namespace: &'a Namespace) -> &'a str {
        if self.grants.allow(Role::Reader, namespace) {
            namespace.as_str()
        } else {
            "a namespace that you may not read"
        }
    }
}

/// The number of namespaces on the longest way that begins with one of these.
fn levels<E>(first: &[Namespace], mut next: impl FnMut(&Namespace) -> Result<Vec<Namespace>, E>) -> Result<usize, E> {
    let (mut level, mut count) = (BTreeSet::from_iter(first.iter().cloned()), 0);
    while !level.is_empty() {
        level = level.iter().map(&mut next).collect::<Result<Vec<_>, E>>()?.into_iter().flatten().collect();
        count += 1;
    }
    Ok(count)
}
