//! The warnings of a transaction: those of a draft, and the response to `check`. A node reads one state for them.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::wire::TxnOp;
use confman_plans::plan::{self, Excerpt, Secrets};
use serde_json::json;

use super::{items, warnings_of};
use crate::model::pattern::Variables;
use crate::model::pure;
use crate::model::reads::Reading;
use crate::model::request::{Ops, Read};
use crate::model::state::{Cut, Id, text};

/// A node waits a second for the warnings of a draft, by a clock that may run fast.
const DRAFT_WAIT_MIN: Duration = Duration::from_millis(500);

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
        let found = found.filter(|note| note["kind"] != "unreadable-heirs").cloned().collect();
        self.check_unreadable_heirs(ops, cuts)?;
        let operations = Vec::from_iter(ops.iter().cloned().map(|((namespace, key), content)| match content {
            Some(content) => TxnOp::set(namespace, key, pure::new_value(&content)),
            None => TxnOp::Delete { namespace, key },
        }));
        let secrets = if is_draft { Secrets::Masked } else { Secrets::Given };
        let written = BTreeSet::from_iter(ops.iter().map(|((namespace, _), _)| namespace.as_str()));
        let checks = cuts.iter().map(|cut| {
            let expected = plan::check(operations.clone(), self.family_of(&written, cut), secrets);
            Variables::default().check("its warnings", &json!(expected), &found)
        });
        checks.reduce(Result::or).expect("a namespace has some state during each request")
    }

    /// The node reads the descendants that the caller may not read from a state of their own.
    fn check_unreadable_heirs(&self, ops: &Ops, cuts: &[Cut]) -> Result<(), String> {
        let mut named =
            BTreeSet::from_iter(warnings_of(&self.told.body, "unreadable-heirs").map(|it| text(&it["namespace"])));
        let deleting =
            ops.iter().filter(|(_, content)| content.is_none()).map(|((namespace, _), _)| namespace.as_str());
        for namespace in BTreeSet::from_iter(deleting) {
            let is_named = named.remove(namespace);
            let has_hidden = |cut| self.state.descendants(namespace, cut).iter().any(|it| !self.caller.reads(it));
            if !cuts.iter().any(|cut| has_hidden(cut) == is_named) {
                return Err(format!(
                    "it must warn exactly if {namespace} has descendants that its caller may not read"
                ));
            }
        }
        named.first().map_or(Ok(()), |namespace| Err(format!("it deletes nothing in {namespace}")))
    }

    /// All that the caller may read of the written namespaces and their relatives. A node reads only some of the keys.
    fn family_of(&self, written: &BTreeSet<&str>, cut: &Cut) -> Excerpt {
        let Reading { state, caller, .. } = self;
        let is_known = |path: &&str| caller.reads(path) && state.row(&Id::Namespace(path.to_string()), cut).is_some();
        let known = state.namespaces().filter(is_known).map(|path| pure::namespace(path, &state.parents(path, cut)));
        let mut excerpt = Excerpt::of_family(known.collect(), written);
        for namespace in &excerpt.namespaces {
            let entries = state.effective(&namespace.path, cut).into_values();
            excerpt.entries.extend(entries.map(|row| pure::masked(row, &namespace.path)));
        }
        excerpt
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
        if is_possible { Ok(()) } else { Err(format!("it has no reason to say: {message}")) }
    }
}
