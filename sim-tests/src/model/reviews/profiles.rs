//! The profiles that a source of Spring reaches, and the writes that they refuse. Source: the guide on Spring, "Reviews".

use std::collections::BTreeSet;

use confman_core::base::{GroupId, Level};
use confman_core::model::{Findings, Protection, SpringMode};
use serde_json::json;

use super::policies::Policies;
use crate::exemptions::Exemption;
use crate::model::pattern::any;
use crate::model::request::{Role, is_within};
use crate::model::state::{Cut, State};
use crate::model::writes::Writing;
use crate::model::{Exchange, Expected, Model};

/// The path above a namespace, which may be empty, and its last segment.
fn split(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or(("", path))
}

/// What a source has values for. Clients draw no folder of Spring Cloud Consul.
enum Readers<'a> {
    /// The profiles of one application.
    Application(&'a str),
    /// All applications below a path.
    All(&'a str),
    /// One profile of all applications below a path.
    Profile(&'a str, &'a str),
}

fn readers(source: &str) -> Readers<'_> {
    let source = source.strip_suffix("/default").unwrap_or(source);
    let (folder, name) = split(source);
    match split(folder) {
        (top, "application") => Readers::Profile(top, name),
        _ if name == "application" => Readers::All(folder),
        _ => Readers::Application(source),
    }
}

/// The namespace below which a source reaches policies. It is empty for all namespaces.
pub(in crate::model) fn range(source: &str) -> &str {
    let (Readers::Application(top) | Readers::All(top) | Readers::Profile(top, _)) = readers(source);
    top
}

/// Whether Spring gives the values of a source to a namespace of a policy.
fn reaches(source: &str, prefix: &str) -> bool {
    let is_below = |top: &str| top.is_empty() || (prefix != top && is_within(prefix, top));
    let (parent, name) = split(prefix);
    match readers(source) {
        Readers::Application(application) => parent == application,
        Readers::All(top) => is_below(top),
        Readers::Profile(top, profile) => parent == source || parent == top || (name == profile && is_below(top)),
    }
}

/// What a policy demands of the sources that reach it.
fn demand(state: &State, prefix: &str, cut: &Cut) -> Protection {
    let mut policies = Policies::above(state, cut, [prefix]);
    policies.0.retain(|_, policy| policy["spring"] != false);
    if policies.0.contains_key(prefix) { policies.protection() } else { Protection::default() }
}

fn covers(given: Protection, needed: Protection) -> bool {
    given.approvals >= needed.approvals
        && given.approvals_of_others >= needed.approvals_of_others
        && (given.requires_stages || !needed.requires_stages)
}

impl Writing<'_> {
    /// What the node of the request has added to its log entry. [`Model::judge_profiles`] checks that.
    pub(super) fn findings(&self) -> Option<&Findings> {
        self.logs.entry(self.stamp.at).filter(|_| !self.stamp.is_dry_run)?.findings.as_deref()
    }

    /// Checks that these namespaces are as protected as the profiles that they reach. Returns the reason of the write
    /// if it has overridden one of them.
    pub(in crate::model) fn obeys_profiles<'n>(
        &self,
        written: impl IntoIterator<Item = &'n str>,
    ) -> Result<Option<String>, Expected> {
        let withholds = match self.stamp.is_dry_run {
            true => self.logs.withholds_sources && !self.stamp.is_weak_source,
            false => self.findings().is_some_and(|found| found.spring != SpringMode::All),
        };
        if self.level < Level::SPRING_SOURCES || withholds {
            return Ok(None);
        }
        let now = self.now();
        let mut overridden = None;
        let mut leaving = BTreeSet::new();
        for namespace in written.into_iter().collect::<BTreeSet<_>>() {
            let mut sources = self.state.descendants(namespace, &now);
            sources.push(namespace);
            let given = Policies::above(self.state, &now, [namespace]).protection();
            let mut demands = self.demands();
            demands.retain(|(prefix, needed)| {
                sources.iter().any(|source| reaches(source, prefix)) && !covers(given, *needed)
            });
            for (prefix, _) in demands {
                if self.override_reason.is_none() || !self.caller.has(Role::Admin, Some(&prefix)) {
                    let policy = json!(Some(&prefix).filter(|prefix| self.caller.reads(prefix)));
                    return Err(Expected::problem(409, "weak-source").with("policy", policy));
                }
                overridden = self.override_reason.map(str::to_owned);
            }
            leaving.extend(sources.into_iter().filter(|source| !self.is_here(range(source), true)));
        }
        if leaving.is_empty() {
            return Ok(overridden);
        }
        if self.stamp.is_dry_run {
            self.excuses.grant(Exemption::DryRuns);
            let refusal = Expected::problem(409, "weak-source").with("policy", any());
            return if self.stamp.is_weak_source { Err(refusal) } else { Ok(overridden) };
        }
        let is_checked = |source: &&str| self.findings().is_some_and(|found| found.sources.contains(*source));
        if leaving.iter().all(is_checked) {
            Ok(overridden)
        } else {
            Err(Expected { status: Expected::UNCHECKED, ..Expected::absent() })
        }
    }

    /// Whether this group has a namespace, and with `below` all below it. The empty one stands for all namespaces.
    fn is_here(&self, namespace: &str, below: bool) -> bool {
        let mut at = self.stamp.at;
        if self.stamp.is_dry_run {
            at.index = at.index.next();
        }
        if namespace.is_empty() {
            let is_born = |group| group != GroupId::MAIN && self.logs.birth(group) < at.index.0;
            return at.group() == GroupId::MAIN && !self.logs.groups().any(is_born);
        }
        let own = self.logs.owners(namespace, false, at);
        own == [at.group()] && self.logs.owners(namespace, below, at).iter().all(|group| own.contains(group))
    }

    /// What the policies of this group demand, and those that the node has found in others. In byte order.
    fn demands(&self) -> Vec<(String, Protection)> {
        let own = self.state.policies().filter(|prefix| self.is_here(prefix, false));
        let mut all: Vec<_> = own.map(|prefix| (prefix.to_owned(), demand(self.state, prefix, &self.now()))).collect();
        let found = self.findings().into_iter().flat_map(|found| &found.demands);
        let others = found.filter(|(prefix, _)| !self.is_here(prefix.as_str(), false));
        all.extend(others.map(|(prefix, needed)| (prefix.to_string(), *needed)));
        all.sort_by(|one, other| one.0.cmp(&other.0));
        all
    }
}

impl Model {
    /// Checks that the node of a write has reported what the policies demanded at some time during the request.
    pub fn judge_profiles(&self, exchange: &Exchange) -> Result<(), String> {
        let logged = self.executions.effect_of(&exchange.id).and_then(|at| self.logs.entry(at));
        let Some(found) = logged.and_then(|logged| logged.findings.as_deref()) else { return Ok(()) };
        if found.spring != SpringMode::All && !self.logs.withholds_sources {
            return Err(format!("its node says that it serves Spring as {:?}", found.spring));
        }
        let is_reached = |prefix: &&str| found.sources.iter().any(|source| reaches(source.as_str(), prefix));
        for prefix in self.state.policies().filter(is_reached) {
            let reported = found.demands.get(prefix).copied().unwrap_or_default();
            let states = self.shown.during(&self.state, &self.logs, prefix, exchange);
            if states.iter().all(|cut| demand(&self.state, prefix, cut) != reported) {
                return Err(format!("its node says that the policy of {prefix} demands {reported:?}"));
            }
        }
        Ok(())
    }
}
