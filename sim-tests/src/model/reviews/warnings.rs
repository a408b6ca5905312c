//! The warnings for a write that overrides a secret with a plain value, or that skips the stages of a policy.
//!
//! A node finds them after the write, in any state until its response.

use std::collections::BTreeSet;

use super::disarming::{SHOWN_MAX, WAIT_MIN};
use super::items;
use super::policies::Policies;
use crate::model::environments::is_secret;
use crate::model::request::{Name, Op, Write};
use crate::model::state::{Cut, Id, State, text};
use crate::model::{Exchange, Model};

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
    /// Checks the header of a write that has changed these entries. `cuts` are the states in which a node can have looked.
    pub(super) fn check_warnings(
        &self,
        exchange: &Exchange,
        header: &str,
        written: &[&Name],
        cuts: &[Cut],
    ) -> Result<(), String> {
        let state = &self.state;
        let is_direct = !matches!(exchange.request.op, Op::Write(Write::Step(..) | Write::Propose(_)));
        let exposures = |cut| BTreeSet::from_iter(written.iter().filter_map(|name| exposure(state, name, cut)));
        let true_ones = BTreeSet::from_iter(cuts.iter().flat_map(exposures));
        // A transaction can also name an entry without changing it.
        let is_of_written =
            |it: &&str| written.iter().any(|(of, key)| it.starts_with(&format!("{of}/-/{key}{EXPOSES}")));
        for warning in header.split("; ").filter(is_of_written) {
            if !true_ones.iter().any(|start| warning.starts_with(start)) {
                return Err(format!("it must not have the warning {warning:?}"));
            }
        }
        if header.contains(SKIPS) && !is_direct {
            return Err("it is not a direct write, so it must not warn of skipped stages".to_owned());
        }

        // With groups, the node may have no replica.
        let is_full = header.split("; ").count() >= SHOWN_MAX;
        if self.logs.has_groups() || is_full || exchange.ended() >= exchange.began + WAIT_MIN {
            return Ok(());
        }
        let is_certain = |start: &&String| cuts.iter().all(|cut| exposures(cut).contains(*start));
        if let Some(start) = true_ones.iter().filter(is_certain).find(|start| !header.contains(*start)) {
            return Err(format!("it must have the warning {start:?}"));
        }
        let namespaces = BTreeSet::from_iter(written.iter().map(|name| name.0.as_str()));
        let skips = is_direct && cuts.iter().all(|cut| !optional_stages(state, &namespaces, cut).is_empty());
        if skips && !self.has_older_indexes() && self.is_upgraded(exchange) && !header.contains(SKIPS) {
            let prefixes = optional_stages(state, &namespaces, &cuts[0]);
            return Err(format!("it must warn that it has skipped the stages of one of {prefixes:?}"));
        }
        Ok(())
    }
}
