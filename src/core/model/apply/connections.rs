//! Keeps the rules of descendants with their ancestors.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::slice::from_ref;

use super::Transition;
use crate::base::Level;
use crate::model::connections::{Connection, ConnectionCount, RuleSources, body};
use crate::model::inheritance::{lineage, parents_of};
use crate::model::resource::encode;
use crate::model::{
    Change, Connections, DescendantPolicies, DescendantRules, Inheritance, Namespace, Policy, Record, Resource,
    ResourceId, Role, Rule, View,
};

/// The rules of a policy, and whether each binds.
type Rules = BTreeMap<Rule, bool>;

impl<V: View> Transition<'_, V> {
    /// Follows new parents of a namespace.
    pub(super) fn reconnect(
        &mut self,
        namespace: &Namespace,
        new_ancestors: &BTreeSet<Namespace>,
        former_ancestors: &BTreeSet<Namespace>,
    ) -> Result<(), V::Error> {
        let own = Connections::passed_on(self.view, namespace)?.0;
        if own.is_empty() {
            return Ok(());
        }
        for ancestor in new_ancestors {
            let may_bind = self.grants.allow(Role::Writer, ancestor);
            self.update_connections(ancestor, own.keys(), |prefix, mut known| {
                for (rule, binds) in &own[prefix] {
                    *known.entry(rule.clone()).or_default() |= *binds && may_bind;
                }
                Some(known)
            })?;
        }
        if former_ancestors.is_empty() {
            return Ok(());
        }
        if self.view.level() < Level::REPAIRS {
            return former_ancestors.iter().try_for_each(|former| self.disconnect_in_one_row(former, namespace));
        }
        let mut still_reached = Vec::new();
        for prefix in own.keys() {
            still_reached.push((prefix, self.ancestors_without(prefix, namespace)?));
        }
        for former in former_ancestors {
            let lost = still_reached.iter().filter(|(_, ancestors)| !ancestors.contains(former));
            self.update_connections(former, lost.map(|(prefix, _)| *prefix), |_, _| None)?;
        }
        Ok(())
    }

    /// The ancestors that the namespaces within a prefix have if one namespace has no parents.
    fn ancestors_without(&self, prefix: &Namespace, orphan: &Namespace) -> Result<Vec<Namespace>, V::Error> {
        let rows = self.view.inheritances_into(prefix)?.into_iter().map(|record| record.body::<Inheritance>());
        let parents = BTreeSet::from_iter(rows.filter(|row| row.child != *orphan).map(|row| row.parent));
        lineage(&Vec::from_iter(parents), |it| if it == orphan { Ok(Vec::new()) } else { parents_of(self.view, it) })
    }

    /// Follows a policy that is set or deleted. A rule that it had before stays binding or advisory.
    pub(super) fn connect_policy(
        &mut self,
        prefix: &Namespace,
        policy: Option<&Record>,
        ancestors: &[Namespace],
    ) -> Result<(), V::Error> {
        let rules = policy.map(Rule::all).unwrap_or_default();
        for ancestor in ancestors {
            let may_bind = self.grants.allow(Role::Writer, ancestor);
            self.update_connections(ancestor, [prefix], |_, known| {
                let new = rules.keys().map(|rule| (rule.clone(), known.get(rule).copied().unwrap_or(may_bind)));
                (!rules.is_empty()).then(|| new.collect())
            })?;
        }
        Ok(())
    }

    /// The migrations to the format levels 4 and 6.
    pub(super) fn migrate_connections(&mut self, level: Level) -> Result<(), V::Error> {
        let reaches = |step| self.view.level() < step && level >= step;
        let (adds_rules, divides_rows) = (reaches(Level::TEAMS), reaches(Level::REPAIRS));
        if !adds_rules && !divides_rows {
            return Ok(());
        }
        let rows = self.view.resources(DescendantPolicies::KIND.byte, usize::MAX)?;
        for ancestor in rows.into_iter().filter_map(|record| record.id.home) {
            let mut all = Connections::of(self.view, &ancestor)?;
            for (prefix, rules) in all.0.iter_mut().filter(|_| adds_rules) {
                rules.extend(self.view.resource(Policy::KIND.byte, prefix.as_str())?.iter().flat_map(Rule::all));
            }
            if divides_rows {
                self.store_in_one_row(&ancestor, Connections::default(), true)?;
                self.update_rows(&ancestor, all.0.keys(), |prefix, _| all.0.get(prefix).cloned())?;
            } else {
                self.store_in_one_row(&ancestor, all, true)?;
            }
        }
        Ok(())
    }

    /// Replaces the rules that some policies pass on to an ancestor. `update` gets the present ones, and `None` ends a
    /// connection. A command may call this once for each ancestor, because it does not see its own changes.
    fn update_connections<'p>(
        &mut self,
        ancestor: &Namespace,
        prefixes: impl IntoIterator<Item = &'p Namespace>,
        update: impl Fn(&Namespace, Rules) -> Option<Rules>,
    ) -> Result<(), V::Error> {
        if self.view.level() >= Level::REPAIRS {
            return self.update_rows(ancestor, prefixes, update);
        }
        let mut all = Connections::of(self.view, ancestor)?;
        for prefix in prefixes {
            let known = all.0.remove(prefix).unwrap_or_default();
            all.0.extend(update(prefix, known).map(|rules| (prefix.clone(), rules)));
        }
        self.store_in_one_row(ancestor, all, self.has_teams())
    }

    /// [`Self::update_connections`] from format level 6 on.
    fn update_rows<'p>(
        &mut self,
        ancestor: &Namespace,
        prefixes: impl IntoIterator<Item = &'p Namespace>,
        update: impl Fn(&Namespace, Rules) -> Option<Rules>,
    ) -> Result<(), V::Error> {
        let ConnectionCount(mut count) = body(self.view, ancestor.as_str())?.unwrap_or_default();
        let mut sources = BTreeMap::new();
        let mut has_changed = false;
        for prefix in prefixes.into_iter().filter(|prefix| !ancestor.is_within(prefix)) {
            let name = Connection::name(ancestor, prefix);
            let old = body::<Connection, V>(self.view, &name)?.map(|connection| connection.rules);
            let new = update(prefix, old.clone().unwrap_or_default());
            if new == old {
                continue;
            }
            has_changed = true;
            count = count + u64::from(new.is_some()) - u64::from(old.is_some());
            self.move_source(&mut sources, ancestor, prefix, [&old, &new])?;
            self.store_row(ancestor, name, new.map(|rules| Connection { prefix: prefix.clone(), rules }));
        }
        for (name, row) in sources {
            self.store_row(ancestor, name, Some(row).filter(|row| !row.0.is_empty()));
        }
        if has_changed {
            self.store_row(ancestor, ancestor.to_string(), (count > 0).then_some(ConnectionCount(count)));
        }
        Ok(())
    }

    /// Moves a prefix from the sources of its old rules to those of its new ones. `rows` has the changed rows by name.
    fn move_source(
        &self,
        rows: &mut BTreeMap<String, RuleSources>,
        ancestor: &Namespace,
        prefix: &Namespace,
        old_and_new: [&Option<Rules>; 2],
    ) -> Result<(), V::Error> {
        let [old, new] = old_and_new.map(|rules| BTreeSet::from_iter(rules.iter().flatten()));
        for &(rule, binds) in old.symmetric_difference(&new) {
            let RuleSources(row) = match rows.entry(RuleSources::name(ancestor, rule)) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(place) => {
                    let stored = body(self.view, place.key())?;
                    place.insert(stored.unwrap_or_default())
                }
            };
            let demand = (rule.clone(), *binds);
            let mut prefixes = row.remove(&demand).unwrap_or_default();
            if new.contains(&(rule, binds)) {
                prefixes.insert(prefix.clone());
            } else {
                prefixes.remove(prefix);
            }
            if !prefixes.is_empty() {
                row.insert(demand, prefixes);
            }
        }
        Ok(())
    }

    /// Below format level 6, ends the connections that an ancestor had only through one descendant.
    fn disconnect_in_one_row(&mut self, former: &Namespace, descendant: &Namespace) -> Result<(), V::Error> {
        let children = |of: &Namespace| {
            let all = Inheritance::children_of(self.view, of, usize::MAX)?;
            Ok(Vec::from_iter(all.into_iter().filter(|child| child != descendant)))
        };
        let left = BTreeSet::from_iter(lineage(from_ref(former), children)?.iter().flat_map(Namespace::with_parents));
        let mut all = Connections::of(self.view, former)?;
        all.0.retain(|prefix, _| left.contains(prefix));
        self.store_in_one_row(former, all, self.has_teams())
    }

    /// The stored form below format level 6.
    fn store_in_one_row(
        &mut self,
        ancestor: &Namespace,
        mut all: Connections,
        with_rules: bool,
    ) -> Result<(), V::Error> {
        all.0.retain(|prefix, _| !ancestor.is_within(prefix));
        let has_any = !all.0.is_empty();
        let prefixes = all.0.keys().cloned().collect();
        let distinct = all.distinct();
        let policies =
            DescendantPolicies { prefixes, connections: if with_rules { all } else { Connections::default() } };
        self.store_if_changed(ancestor, has_any.then_some(policies))?;
        if with_rules {
            self.store_if_changed::<DescendantRules>(ancestor, has_any.then_some(distinct))?;
        }
        Ok(())
    }

    /// A new revision would make the leader check writes again.
    fn store_if_changed<R: Resource>(&mut self, home: &Namespace, row: Option<R>) -> Result<(), V::Error> {
        if self.view.resource(R::KIND.byte, home.as_str())?.map(|record| record.body) != row.as_ref().map(encode) {
            self.store_row(home, home.to_string(), row);
        }
        Ok(())
    }

    /// `None` deletes the row.
    fn store_row<R: Resource>(&mut self, home: &Namespace, name: String, row: Option<R>) {
        let id = ResourceId { kind: R::KIND.byte, name, home: Some(home.clone()) };
        let change = match row {
            Some(row) => Change::Resource(self.new_record(id, BTreeSet::new(), encode(&row))),
            None => Change::DeleteResource(id),
        };
        self.effects.changes.push(change);
    }
}
