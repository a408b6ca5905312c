//! Tells descendants of overrides.

use std::collections::{BTreeMap, BTreeSet};

use super::{ChangeDetails, Transition};
use crate::model::inheritance::descendants_of;
use crate::model::{Action, Namespace, Notes, Op, Policies, Policy, Resource, View};

impl<V: View> Transition<'_, V> {
    /// After an override, adds an event to each descendant that needs approvals or stages, and to the policies that want them.
    pub(super) fn tell_reviewed_descendants(&mut self) -> Result<(), V::Error> {
        let Some(reason) = self.notes.override_reason.clone().filter(|_| self.has_teams()) else { return Ok(()) };
        let is_of_parents = matches!(self.command.write.op, Op::Settings(_));
        let is_inherited = |action| is_of_parents || matches!(action, Action::ConfigSet | Action::ConfigDelete);
        let events = self.effects.events.iter().filter(|event| is_inherited(event.action));
        let sources = BTreeSet::from_iter(events.filter_map(|event| event.namespace.clone()));
        let mut told = BTreeMap::<Namespace, BTreeSet<&str>>::new();
        for source in &sources {
            for descendant in descendants_of(self.view, source)? {
                let policies = Policies::above(self.view, [&descendant])?.0.into_iter();
                let skipped = policies.filter(|(_, (_, policy))| policy.approvals > 0 || policy.requires_stages());
                let prefixes = skipped.map(|(prefix, _)| prefix);
                let namespaces = prefixes.flat_map(|prefix| [prefix, descendant.clone()]);
                for namespace in namespaces.filter(|namespace| namespace != source) {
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
            self.notes = Notes { override_reason: Some(reason.clone()), detail, ..Notes::default() };
            self.record(ChangeDetails::bare(Policy::KIND.action("policy.override"), Some(&namespace), None));
        }
        Ok(())
    }
}
