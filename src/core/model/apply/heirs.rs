//! Keeps the rules of descendants with their ancestors, and tells descendants of overrides.

use std::collections::{BTreeMap, BTreeSet};
use std::slice::from_ref;

use bytes::Bytes;

use super::{ChangeDetails, Transition};
use crate::model::inheritance::{descendants_of, lineage};
use crate::model::resource::encode;
use crate::model::{
    Action, Change, Connections, HeirPolicies, HeirRules, Inheritance, Namespace, Notes, Op, Policies, Policy, Record,
    Resource, ResourceId, Role, Rule, View,
};

impl<V: View> Transition<'_, V> {
    /// Follows new parents of a namespace.
    pub(super) fn reconnect(
        &mut self,
        namespace: &Namespace,
        new_ancestors: &BTreeSet<Namespace>,
        former_ancestors: &BTreeSet<Namespace>,
    ) -> Result<(), V::Error> {
        let own = Connections::passed_on(self.view, namespace)?;
        if own.0.is_empty() {
            return Ok(());
        }
        for ancestor in new_ancestors {
            let (mut all, may_bind) =
                (Connections::of(self.view, ancestor)?, self.grants.allow(Role::Writer, ancestor));
            for (prefix, rules) in &own.0 {
                let known = all.0.entry(prefix.clone()).or_default();
                rules.iter().for_each(|(rule, binds)| *known.entry(rule.clone()).or_default() |= *binds && may_bind);
            }
            self.store_connections(ancestor, all, self.has_teams())?;
        }
        for former in former_ancestors {
            let children = |of: &Namespace| {
                let all = Inheritance::children_of(self.view, of, usize::MAX)?;
                Ok(Vec::from_iter(all.into_iter().filter(|child| child != namespace)))
            };
            let left =
                BTreeSet::from_iter(lineage(from_ref(former), children)?.iter().flat_map(Namespace::with_parents));
            let mut all = Connections::of(self.view, former)?;
            all.0.retain(|prefix, _| left.contains(prefix));
            self.store_connections(former, all, self.has_teams())?;
        }
        Ok(())
    }

    /// Follows a policy that is set or deleted. A rule that it had before stays binding or advisory.
    pub(super) fn connect_policy(
        &mut self,
        prefix: &Namespace,
        policy: Option<&Record>,
        ancestors: &[Namespace],
    ) -> Result<(), V::Error> {
        let mut rules = policy.map(Rule::all).unwrap_or_default();
        for ancestor in ancestors {
            let (mut all, may_bind) =
                (Connections::of(self.view, ancestor)?, self.grants.allow(Role::Writer, ancestor));
            let known = all.0.remove(prefix).unwrap_or_default();
            rules.iter_mut().for_each(|(rule, binds)| *binds = known.get(rule).copied().unwrap_or(may_bind));
            all.0.extend((!rules.is_empty()).then(|| (prefix.clone(), rules.clone())));
            self.store_connections(ancestor, all, self.has_teams())?;
        }
        Ok(())
    }

    /// The migration to format level 4.
    pub(super) fn bind_existing_connections(&mut self) -> Result<(), V::Error> {
        for ancestor in
            self.view.resources(HeirPolicies::KIND.byte, usize::MAX)?.into_iter().filter_map(|it| it.id.home)
        {
            let mut all = Connections::of(self.view, &ancestor)?;
            for (prefix, rules) in &mut all.0 {
                rules.extend(self.view.resource(Policy::KIND.byte, prefix.as_str())?.iter().flat_map(Rule::all));
            }
            self.store_connections(&ancestor, all, true)?;
        }
        Ok(())
    }

    fn store_connections(
        &mut self,
        ancestor: &Namespace,
        mut all: Connections,
        with_rules: bool,
    ) -> Result<(), V::Error> {
        all.0.retain(|prefix, _| !ancestor.is_within(prefix));
        let has_any = !all.0.is_empty();
        let prefixes = all.0.keys().cloned().collect();
        let policies = HeirPolicies { prefixes, connections: if with_rules { all } else { Connections::default() } };
        self.store_if_changed::<HeirPolicies>(ancestor, has_any.then(|| encode(&policies)))?;
        if with_rules {
            self.store_if_changed::<HeirRules>(ancestor, has_any.then(|| encode(&policies.connections.distinct())))?;
        }
        Ok(())
    }

    /// A new revision would make the leader check writes again.
    fn store_if_changed<R: Resource>(&mut self, home: &Namespace, body: Option<Bytes>) -> Result<(), V::Error> {
        let id = ResourceId { kind: R::KIND.byte, name: home.to_string(), home: Some(home.clone()) };
        if self.view.resource(id.kind, &id.name)?.map(|record| record.body) != body {
            let record = body.map(|body| self.new_record(id.clone(), BTreeSet::new(), body));
            self.effects.changes.push(record.map_or(Change::DeleteResource(id), Change::Resource));
        }
        Ok(())
    }

    /// After an override, adds an event to each descendant that needs approvals or stages, and to the policies that want them.
    pub(super) fn tell_reviewed_heirs(&mut self) -> Result<(), V::Error> {
        let Some(reason) = self.notes.override_reason.clone().filter(|_| self.has_teams()) else { return Ok(()) };
        let is_of_parents = matches!(self.command.write.op, Op::Settings(_));
        let is_inherited = |action| is_of_parents || matches!(action, Action::ConfigSet | Action::ConfigDelete);
        let events = self.effects.events.iter().filter(|event| is_inherited(event.action));
        let sources = BTreeSet::from_iter(events.filter_map(|event| event.namespace.clone()));
        let mut told = BTreeMap::<Namespace, BTreeSet<&str>>::new();
        for source in &sources {
            for heir in descendants_of(self.view, source)? {
                let policies = Policies::above(self.view, [&heir])?.0.into_iter();
                let skipped = policies.filter(|(_, (_, policy))| policy.approvals > 0 || policy.requires_stages());
                let prefixes = skipped.map(|(prefix, _)| prefix);
                for namespace in prefixes.flat_map(|prefix| [prefix, heir.clone()]).filter(|it| it != source) {
                    told.entry(namespace).or_default().insert(source.as_str());
                }
            }
        }
        for (namespace, sources) in told {
            // Publishing can only override stages.
            let is_direct = self.command.write.op.published_change().is_none();
            let lacks_approvals = is_direct && Policies::above(self.view, [&namespace])?.approvals() > 0;
            let skipped = if lacks_approvals { "approvals" } else { "stages" };
            let detail = Some(format!("changed without {skipped}: {}", Vec::from_iter(sources).join(", ")));
            self.notes = Notes { override_reason: Some(reason.clone()), detail, change: None };
            self.record(ChangeDetails::bare(Policy::KIND.action("policy.override"), Some(&namespace), None));
        }
        Ok(())
    }
}
