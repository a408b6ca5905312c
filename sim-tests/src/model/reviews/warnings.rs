//! The warnings of a write: it overrides a secret with a plain value, skips the stages of a policy, or disarms a revert.
//!
//! A node finds them after the write, in any state until its response.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::GroupId;

use super::items;
use super::policies::Policies;
use crate::exemptions::Exemption;
use crate::model::environments::is_secret;
use crate::model::request::{Name, Op, Write};
use crate::model::state::{Cut, Id, State, text};
use crate::model::{Answered, Exchange, Model};

/// A node waits a second for the warnings of a write, by a clock that may run fast.
pub(super) const WAIT_MIN: Duration = Duration::from_millis(500);
/// A header has this many warnings at most.
const SHOWN_MAX: usize = 3;
const EXPOSES: &str = " is plain, and overrides a secret of ";
const SKIPS: &str = " has stages, and this direct write has skipped them";

/// The start of the warning for an entry, if it needs one.
fn exposure(state: &State, name: &Name, cut: &Cut) -> Option<String> {
    state.row(&Id::Entry(name.clone()), cut).filter(|own| !is_secret(own))?;
    let secret = state.winner(&state.sources(&name.0, cut)[1..], &name.1, cut).filter(|it| is_secret(it))?;
    Some(format!("{}/-/{}{EXPOSES}{}:", name.0, name.1, text(&secret["namespace"])))
}

/// The prefixes of the policies with optional stages above these namespaces and their descendants.
fn optional_stages(state: &State, namespaces: &BTreeSet<&str>, cut: &Cut) -> Vec<String> {
    if state.policies().next().is_none() {
        return Vec::new();
    }
    let descendants = namespaces.iter().flat_map(|it| state.descendants(it, cut));
    let mut policies = Policies::above(state, cut, descendants.chain(namespaces.iter().copied())).0;
    policies.retain(|_, it| !items(&it["rollout"]["stages"]).is_empty() && it["rolloutRequired"] != true);
    policies.into_keys().collect()
}

impl Model {
    /// Checks the warnings of a write that has changed entries.
    pub(in crate::model) fn check_write_warnings(&self, exchange: &Exchange, told: &Answered) -> Result<(), String> {
        let (Some(at), Some((_, response))) = (self.executions.effect_of(&exchange.id), &exchange.response) else {
            return Ok(());
        };
        let header = response.headers().get("x-confman-warning").and_then(|it| it.to_str().ok()).unwrap_or_default();
        let mut written = Vec::new();
        for change in self.state.between(at.group(), at.index.0 - 1, at.index.0) {
            if let Id::Entry(name) = &change.id {
                written.push((name, change.after.is_some()));
            }
        }
        if written.is_empty() || !told.status.is_success() {
            return Ok(());
        }
        let names = Vec::from_iter(written.iter().map(|(name, _)| *name));
        let cuts = self.states_since(&names[0].0, at, exchange.ended());
        self.check_exposures(exchange, header, &names, &cuts)?;
        self.check_skipped_stages(exchange, header, &names, &cuts)?;
        self.check_disarming(exchange, header, at, &written)
    }

    /// Accepts a missing warning about these entries if `header` is full, or if the node has not looked in time.
    pub(super) fn lacks_warning(
        &self,
        exchange: &Exchange,
        header: &str,
        written: &[&Name],
        what: String,
    ) -> Result<(), String> {
        let admits_it = header.contains("did not find the warnings");
        let is_late = admits_it && exchange.ended() >= exchange.began + WAIT_MIN;
        if is_late || header.split("; ").count() >= SHOWN_MAX {
            return Ok(());
        }
        if !admits_it || written.iter().all(|(namespace, _)| self.logs.owner(namespace) == GroupId::MAIN) {
            return Err(what);
        }
        self.excuses().grant(Exemption::Unchecked);
        Ok(())
    }

    /// `cuts` are the states in which a node can have looked.
    fn check_exposures(
        &self,
        exchange: &Exchange,
        header: &str,
        written: &[&Name],
        cuts: &[Cut],
    ) -> Result<(), String> {
        let exposures = |cut| BTreeSet::from_iter(written.iter().filter_map(|name| exposure(&self.state, name, cut)));
        let true_ones = BTreeSet::from_iter(cuts.iter().flat_map(exposures));
        // A transaction can also name an entry without changing it.
        let is_of_written =
            |it: &&str| written.iter().any(|(of, key)| it.starts_with(&format!("{of}/-/{key}{EXPOSES}")));
        for warning in header.split("; ").filter(is_of_written) {
            if !true_ones.iter().any(|start| warning.starts_with(start)) {
                return Err(format!("it must not have the warning {warning:?}"));
            }
        }
        let is_certain = |start: &&String| cuts.iter().all(|cut| exposures(cut).contains(*start));
        match true_ones.iter().filter(is_certain).find(|start| !header.contains(*start)) {
            Some(start) => self.lacks_warning(exchange, header, written, format!("it must have the warning {start:?}")),
            None => Ok(()),
        }
    }

    fn check_skipped_stages(
        &self,
        exchange: &Exchange,
        header: &str,
        written: &[&Name],
        cuts: &[Cut],
    ) -> Result<(), String> {
        let is_direct = !matches!(exchange.request.op, Op::Write(Write::Step(..) | Write::Propose(_)));
        if header.contains(SKIPS) {
            let names_policy = |prefix: &String| header.contains(&format!("the policy of {prefix}{SKIPS}"));
            // A transaction can also name a namespace without changing it.
            let has_stages = |cut| optional_stages(&self.state, &self.state.namespaces().collect(), cut);
            let is_true = is_direct && cuts.iter().flat_map(has_stages).any(|prefix| names_policy(&prefix));
            return if is_true { Ok(()) } else { Err("it has not skipped the stages of that policy".to_owned()) };
        }
        let needed_none = exchange.request.uses_default_stages && self.raise_to_default_stages().is_some();
        if !is_direct || needed_none {
            return Ok(());
        }
        let namespaces = BTreeSet::from_iter(written.iter().map(|name| name.0.as_str()));
        let skipped = |cut| optional_stages(&self.state, &namespaces, cut);
        if cuts.iter().all(|cut| !skipped(cut).is_empty()) {
            let what = format!("it must warn that it has skipped the stages of one of {:?}", skipped(&cuts[0]));
            return self.lacks_warning(exchange, header, written, what);
        }
        Ok(())
    }
}
