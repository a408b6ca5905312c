//! When the instances of a namespace cannot vouch for a change: they have several principals, or they check nothing.

use std::collections::BTreeSet;

use confman_core::model::Objection;

use super::candidates::Candidate;
use crate::model::reviews::rollouts::{named_principals, needs_checks};
use crate::model::state::{Cut, Id, State};

/// The candidates of a change request, for a node that has read one of some states.
pub(super) struct Scrutiny<'a> {
    pub state: &'a State,
    pub id: &'a Id,
    pub states: &'a [Cut],
    pub candidates: &'a [Candidate<'a>],
}

impl Scrutiny<'_> {
    /// For each state, whether the instances of a namespace need a check.
    fn needs_checks(&self, namespace: &str) -> BTreeSet<bool> {
        let needs = |cut| self.state.row(self.id, cut).is_some_and(|row| needs_checks(row, namespace, self.state, cut));
        self.states.iter().map(needs).collect()
    }

    /// For each state, whether the principals of a namespace are named.
    fn is_named(&self, namespace: &str) -> BTreeSet<bool> {
        let names = |cut| Some(!named_principals(self.state.row(self.id, cut)?, namespace, self.state, cut).is_empty());
        self.states.iter().map(|cut| names(cut).unwrap_or(true)).collect()
    }

    pub fn may_be_evidence(&self, candidate: &Candidate<'_>) -> bool {
        candidate.unchecked().any(|is_unchecked| !is_unchecked)
            || self.needs_checks(candidate.namespace).contains(&false)
    }

    pub fn must_be_evidence(&self, candidate: &Candidate<'_>) -> bool {
        candidate.unchecked().all(|is_unchecked| !is_unchecked)
            || !self.needs_checks(candidate.namespace).contains(&true)
    }

    fn within(&self, namespace: &str) -> impl Iterator<Item = &Candidate<'_>> {
        self.candidates.iter().filter(move |candidate| candidate.namespace == namespace)
    }

    /// The principals of the instances of a namespace that are definitely evidence.
    fn certain_principals(&self, namespace: &str) -> BTreeSet<&str> {
        let certain =
            self.within(namespace).filter(|candidate| candidate.is_certain && self.must_be_evidence(candidate));
        certain.map(|candidate| candidate.principal).collect()
    }

    /// Whether a candidate can be the reason for an objection to its namespace.
    pub fn may_object(&self, candidate: &Candidate<'_>) -> bool {
        let mut others = self.within(candidate.namespace).filter(|other| self.may_be_evidence(other));
        let has_rival = self.may_be_evidence(candidate) && others.any(|other| other.principal != candidate.principal);
        !self.must_be_evidence(candidate) || (has_rival && self.is_named(candidate.namespace).contains(&false))
    }

    /// Checks the objection with which a node has refused a publishing.
    pub fn check_objection(&self, objection: &Objection) -> Result<(), String> {
        let namespace = objection.namespace().as_str();
        let certain = self.certain_principals(namespace);
        let is_true = match objection {
            Objection::SeveralPrincipals { principals, .. } => {
                let may_report = |principal: &String| {
                    self.within(namespace).any(|other| other.principal == principal && self.may_be_evidence(other))
                };
                principals.len() > 1
                    && principals.iter().all(may_report)
                    && certain.iter().all(|principal| principals.contains(*principal))
                    && self.is_named(namespace).contains(&false)
            }
            Objection::Unchecked { .. } => {
                certain.is_empty() && self.within(namespace).any(|candidate| !self.must_be_evidence(candidate))
            }
        };
        if is_true { Ok(()) } else { Err(format!("the reports give no reason for {objection:?}")) }
    }

    /// Checks a publishing that has started a rollout at format level 7.
    pub fn check_no_objection(&self) -> Result<(), String> {
        let certain = self.candidates.iter().filter(|candidate| candidate.is_certain);
        for namespace in certain.map(|candidate| candidate.namespace).collect::<BTreeSet<_>>() {
            let principals = self.certain_principals(namespace);
            if principals.len() > 1 && !self.is_named(namespace).contains(&true) {
                return Err(format!("it must be refused, because {namespace} has the principals {principals:?}"));
            }
            if !self.within(namespace).any(|candidate| self.may_be_evidence(candidate)) {
                return Err(format!("it must be refused, because the instances of {namespace} check nothing"));
            }
        }
        Ok(())
    }
}
