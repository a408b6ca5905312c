//! The warnings of a transaction: those of a draft, and the response to `check`. A node reads one state for them.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::wire::TxnOp;
use confman_plans::plan::{self, Excerpt, Secrets};
use serde_json::json;

use super::reach::is_of_node;
use super::{items, warnings_of};
use crate::exemptions::Exemption;
use crate::model::pattern::Variables;
use crate::model::pure;
use crate::model::reads::Reading;
use crate::model::request::{Ops, Read};
use crate::model::state::{Cut, Id, State, text};

/// A node waits a second for the warnings of a draft, by a clock that may run fast.
const DRAFT_WAIT_MIN: Duration = Duration::from_millis(500);

pub(super) fn operations(ops: &Ops) -> Vec<TxnOp> {
    let operations = ops.iter().cloned().map(|((namespace, key), content)| match content {
        Some(content) => TxnOp::set(namespace, key, pure::new_value(&content)),
        None => TxnOp::Delete { namespace, key },
    });
    operations.collect()
}

/// The written namespaces and their relatives, as far as they are readable. A node reads only some of the keys.
pub(super) fn family_of(state: &State, reads: &dyn Fn(&str) -> bool, written: &BTreeSet<&str>, cut: &Cut) -> Excerpt {
    let is_known = |path: &&str| reads(path) && state.row(&Id::Namespace(path.to_string()), cut).is_some();
    let known = state.namespaces().filter(is_known).map(|path| pure::namespace(path, &state.parents(path, cut)));
    let mut excerpt = Excerpt::of_family(known.collect(), written);
    for namespace in &excerpt.namespaces {
        let entries = state.effective(&namespace.path, cut).into_values();
        excerpt.entries.extend(entries.map(|row| pure::masked(row, &namespace.path)));
    }
    excerpt
}

impl Reading<'_> {
    /// The warnings must fit one of these states.
    pub(in crate::model) fn check_warnings(&self, ops: &Ops, cuts: &[Cut], is_draft: bool) -> Result<(), String> {
        let body = &self.told.body;
        let mut named = items(&body["warnings"]).iter().filter_map(|note| note["namespace"].as_str());
        if let Some(hidden) = named.find(|namespace| !self.caller.reads(namespace)) {
            return Err(format!("its warnings must not name {hidden}"));
        }
        if let Some(note) = warnings_of(body, "unchecked").next() {
            return self.check_gap(text(&note["message"]), is_draft);
        }
        // `reviews/disarming.rs` checks this kind, which the node reads from another state.
        let found = items(&body["warnings"]).iter().filter(|note| !is_draft || note["kind"] != "disarms-revert");
        let found = found.filter(|note| !is_of_node(note)).cloned().collect();
        let operations = operations(ops);
        let is_upgraded = !self.state.private_since.is_empty();
        let forms = [
            (Secrets::Masked, is_draft),
            (Secrets::Given, !is_draft && is_upgraded),
            (Secrets::GivenBeforeUpgrade, !is_draft && self.logs.has_served_without_kept_kinds()),
        ];
        let forms = forms.into_iter().filter(|(_, is_possible)| *is_possible).map(|(secrets, _)| secrets);
        let written = BTreeSet::from_iter(ops.iter().map(|((namespace, _), _)| namespace.as_str()));
        let checks = forms.flat_map(|secrets| cuts.iter().map(move |cut| (cut, secrets))).map(|(cut, secrets)| {
            let expected = plan::check(operations.clone(), self.family_of(&written, cut), secrets);
            Variables::default().check("its warnings", &json!(expected), &found)
        });
        checks.reduce(Result::or).expect("a namespace has some state during each request")
    }

    /// All that the caller may read of the written namespaces and their relatives.
    fn family_of(&self, written: &BTreeSet<&str>, cut: &Cut) -> Excerpt {
        family_of(self.state, &|path| self.caller.reads(path), written, cut)
    }

    /// The namespaces that the only page of a list with `related` lacks, and may lack.
    pub(in crate::model) fn omitted_namespaces(&self, read: &Read, cut: &Cut) -> BTreeSet<String> {
        let (body, Read::Namespaces(_, Some(related))) = (&self.told.body, read) else { return BTreeSet::new() };
        let family = self.family_of(&related.split(',').collect(), cut).namespaces;
        let is_needed = |path: &str| body["pagination"]["hasMore"] == true || family.iter().any(|it| it.path == path);
        let shown = if self.told.status == 304 { self.copy().unwrap_or_default() } else { body["items"].clone() };
        let is_shown = |path: &str| items(&shown).iter().any(|it| it["path"] == path);
        self.state.namespaces().filter(|path| !is_needed(path) && !is_shown(path)).map(str::to_owned).collect()
    }

    /// Checks the reason why a node has no warnings. Clients do not reach the limits of a check.
    fn check_gap(&self, message: &str, is_draft: bool) -> Result<(), String> {
        let is_possible = if message.ends_with("in time") {
            is_draft && self.exchange.ended() >= self.exchange.began + DRAFT_WAIT_MIN
        } else if message.ends_with("cannot read the entries") {
            is_draft
        } else {
            // A split is in its way.
            self.logs.has_groups()
        };
        if !is_possible {
            return Err(format!("it has no reason to say: {message}"));
        }
        self.learned.excuses.grant(Exemption::Unchecked);
        Ok(())
    }
}
