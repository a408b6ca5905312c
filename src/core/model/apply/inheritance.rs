//! Keeps inheritance sound when parents or policies change: no cycles, and no way round approvals, stages or schemas.

use std::collections::{BTreeMap, BTreeSet};
use std::slice::from_ref;

use super::Transition;
use crate::base::Level;
use crate::model::inheritance::{LEVELS_MAX, PARENTS_MAX, lineage_in, parents_of};
use crate::model::resource::encode;
use crate::model::{
    Change, Denial, Inheritance, Missing, Namespace, NamespaceRecord, Outcome, Policies, Policy, Record, Role,
    Shortcut, View,
};

pub(super) type Checked<V> = Result<Option<Outcome>, <V as View>::Error>;

fn conflict<E>(why: String) -> Result<Option<Outcome>, E> {
    Ok(Some(Denial::Inheritance(why).into()))
}

impl<V: View> Transition<'_, V> {
    /// Replaces the parents of a namespace in the rows that lead to it, or returns why that is refused.
    pub(super) fn reparent(&mut self, namespace: &Namespace, old: &[Namespace], new: &[Namespace]) -> Checked<V> {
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
        if let Some(refusal) = self.refused_shortcut(&policies, Shortcut::Parents).or(self.refused_by_default_stages())
        {
            return Ok(Some(refusal));
        }
        if let Some(refusal) = self.refused_as_weak_source([namespace])? {
            return Ok(Some(refusal));
        }
        if let Some(refusal) = self.refused_loss_of_parents(namespace, new)? {
            return Ok(Some(refusal));
        }
        if let Some(refusal) = self.refused_by_new_checks()? {
            return Ok(Some(refusal));
        }
        let row = |parent: &Namespace| Inheritance { parent: parent.clone(), child: namespace.clone() };
        self.effects.changes.extend(old.iter().map(|parent| Change::DeleteResource(row(parent).id())));
        for row in new.iter().map(row) {
            let record = self.new_record(row.id(), [row.parent.clone(), row.child.clone()].into(), encode(&row));
            self.effects.changes.push(Change::Resource(record));
        }
        self.reconnect(namespace, &(&after - &before), &(&before - &after))?;
        let names = Vec::from_iter(new.iter().map(Namespace::as_str)).join(", ");
        self.notes.detail = Some(format!("parents: {}", if new.is_empty() { "none" } else { &names }));
        Ok(None)
    }

    fn refused_parents(&self, namespace: &Namespace, parents: &[Namespace], policies: &Policies) -> Checked<V> {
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
        let below = levels(from_ref(namespace), |it| Inheritance::children_of(self.view, it, usize::MAX))?;
        if above + below > LEVELS_MAX {
            return conflict(format!(
                "inheritance has at most {LEVELS_MAX} levels, and this would make {}",
                above + below
            ));
        }
        Ok(None)
    }

    /// The outcome of deleting a namespace that others inherit from.
    pub(super) fn refused_as_parent(&self, namespace: &Namespace) -> Checked<V> {
        let Some(child) = Inheritance::children_of(self.view, namespace, 1)?.pop() else { return Ok(None) };
        conflict(format!("{} inherits from {namespace}. Change its parents first", self.named(&child)))
    }

    /// Why a change of the parent would need less of a review, or weaker stages, than one of its child.
    fn way_round(
        &self,
        (parent, of_parent): (&Namespace, &Policies),
        (child, of_child): (&Namespace, &Policies),
    ) -> Option<String> {
        let counts = [
            ("approvals", of_parent.approvals(), of_child.approvals()),
            ("approvals besides the author's", of_parent.approvals_of_others(), of_child.approvals_of_others()),
        ];
        let (parent, child) = (self.named(parent), self.named(child));
        let Some((what, has, needs)) = counts.into_iter().find(|(_, has, needs)| has < needs) else {
            let required = of_child.required_plan()?;
            let weakness =
                of_parent.required_plan().map_or(Some("are not required"), |plan| plan.weakness(&required))?;
            return Some(format!(
                "{child} would require stages, and the stages of its parent {parent} {weakness}. A parent must require \
                 at least the stages of its children"
            ));
        };
        Some(format!(
            "{child} would need {needs} {what}, and its parent {parent} only {has}. A parent needs at least as many as its \
             children"
        ))
    }

    /// Passes the rules of a policy on to the ancestors of its namespaces, or returns why it is refused. `None` deletes
    /// the policy.
    pub(super) fn inherit_policy(&mut self, prefix: &Namespace, record: Option<&Record>) -> Checked<V> {
        let policy = record.map(|record| Policy { schemas: BTreeMap::new(), required: None, ..record.body() });
        let policies = |namespace: &Namespace| {
            let mut all = Policies::above(self.view, [namespace])?;
            all.0.remove(prefix);
            let new = policy.as_ref().filter(|_| namespace.is_within(prefix));
            if let Some(new) = new {
                all.0.insert(prefix.clone(), (self.at, new.clone()));
            }
            Ok(all)
        };
        let mut outside = BTreeSet::new();
        for Inheritance { parent, child } in Inheritance::around(self.view, prefix)? {
            if let Some(why) = self.way_round((&parent, &policies(&parent)?), (&child, &policies(&child)?)) {
                return conflict(why);
            }
            outside.extend(Some(parent).filter(|parent| !parent.is_within(prefix)));
        }
        if let Some(refusal) = self.refused_by_new_checks()? {
            return Ok(Some(refusal));
        }
        self.connect_policy(prefix, record, &lineage_in(self.view, &Vec::from_iter(outside))?)?;
        if let Some(record) = record.filter(|_| self.view.level() >= Level::SPRING_SOURCES) {
            self.mark_profiles(from_ref(record));
        }
        Ok(None)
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
