//! Refuses writes to the sources of Spring that are less protected than a profile which they reach.

use std::collections::{BTreeMap, BTreeSet};

use super::Transition;
use super::inheritance::Checked;
use crate::base::{GroupId, Level};
use crate::model::inheritance::descendants_of;
use crate::model::resource::encode;
use crate::model::spring::ProfileMark;
use crate::model::{
    Change, Denial, Findings, Namespace, Outcome, Policies, Policy, Protection, Record, Resource, ResourceId, Role,
    SpringMode, SpringSource, View,
};

impl<V: View> Transition<'_, V> {
    /// The outcome of a write of the entries or the parents of these namespaces, if Spring would give their values to
    /// a better protected profile.
    pub(super) fn refused_as_weak_source<'n>(
        &mut self,
        written: impl IntoIterator<Item = &'n Namespace>,
    ) -> Checked<V> {
        let findings = self.command.write.findings.as_deref();
        let mode = findings.map(|found| found.spring).unwrap_or_default();
        if mode == SpringMode::Off || !self.may_reach_profiles()? {
            return Ok(None);
        }
        let mut unchecked = BTreeSet::new();
        for namespace in written.into_iter().collect::<BTreeSet<_>>() {
            let mut sources = descendants_of(self.view, namespace)?;
            sources.insert(namespace.clone());
            sources.retain(|source| mode == SpringMode::All || SpringSource::new(source).is_for_consul());
            let given = Protection::of(&Policies::above(self.view, [namespace])?);
            for (prefix, needed) in self.demands_on(&sources, findings)? {
                if !given.covers(needed)
                    && let Some(refusal) = self.refused_without_override(namespace, prefix, needed)
                {
                    return Ok(Some(refusal));
                }
            }
            let routes = &self.view.registry().routes;
            sources.retain(|source| SpringSource::new(source).may_leave(self.view.group(), routes));
            unchecked.append(&mut sources);
        }
        let is_checked = unchecked.is_empty() || findings.is_some_and(|found| found.sources.is_superset(&unchecked));
        Ok((!is_checked).then(|| Denial::ProfilesUnknown { sources: unchecked }.into()))
    }

    fn may_reach_profiles(&self) -> Result<bool, V::Error> {
        if self.view.level() < Level::SPRING_SOURCES {
            return Ok(false);
        }
        // The mark says nothing about other groups.
        if self.view.group() != GroupId::MAIN || !self.view.registry().groups.is_empty() {
            return Ok(true);
        }
        Ok(self.view.resource(ProfileMark::KIND.byte, ProfileMark::NAME)?.is_some())
    }

    /// What the policies that these sources reach demand of them, by their prefixes.
    fn demands_on(
        &self,
        sources: &BTreeSet<Namespace>,
        findings: Option<&Findings>,
    ) -> Result<BTreeMap<Namespace, Protection>, V::Error> {
        let routes = &self.view.registry().routes;
        let mut demands = BTreeMap::new();
        for source in sources.iter().map(SpringSource::new) {
            let start = source.range().map(|top| format!("{top}/")).unwrap_or_default();
            for record in self.view.resources_named(Policy::KIND.byte, &start, usize::MAX)? {
                if let Some(prefix) = record.id.home.as_ref().filter(|prefix| source.reaches(prefix))
                    && record.body::<Policy>().is_for_spring()
                {
                    demands.insert(prefix.clone(), Protection::of_profile(Policies::above(self.view, [prefix])?));
                }
            }
            for (prefix, needed) in findings.iter().flat_map(|found| &found.demands) {
                if routes.group_of(prefix) != self.view.group() && source.reaches(prefix) {
                    demands.insert(prefix.clone(), *needed);
                }
            }
        }
        Ok(demands)
    }

    fn refused_without_override(
        &mut self,
        source: &Namespace,
        prefix: Namespace,
        needed: Protection,
    ) -> Option<Outcome> {
        if let Some(reason) = self.command.write.override_reason()
            && self.grants.allow(Role::Admin, &prefix)
        {
            self.notes.override_reason = Some(reason.clone());
            return None;
        }
        let policy = self.grants.allow(Role::Reader, &prefix).then_some(prefix);
        Some(Denial::WeakSource { source: source.clone(), policy, needed }.into())
    }

    /// Writes the mark if one of these policies protects a profile.
    pub(super) fn mark_profiles(&mut self, policies: &[Record]) {
        let protects = |policy: Policy| policy.is_for_spring() && (policy.approvals > 0 || policy.requires_stages());
        if self.view.group() == GroupId::MAIN && policies.iter().map(Record::body).any(protects) {
            let id = ResourceId::of::<ProfileMark>(ProfileMark::NAME);
            let mark = self.new_record(id, BTreeSet::new(), encode(&ProfileMark));
            self.effects.changes.push(Change::Resource(mark));
        }
    }

    /// The migration to format level 7.
    pub(super) fn migrate_profiles(&mut self, level: Level) -> Result<(), V::Error> {
        if self.view.level() < Level::SPRING_SOURCES && level >= Level::SPRING_SOURCES {
            self.mark_profiles(&self.view.resources(Policy::KIND.byte, usize::MAX)?);
        }
        Ok(())
    }
}
