//! The warnings for a write or a draft on the entries of an unconfirmed change request.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::LogId;
use confman_core::wire::PlanOutline;
use serde_json::Value;

use super::reads::rows_of;
use super::{changes, items};
use crate::model::request::{Name, Ops};
use crate::model::state::{Cut, Id, State, text};
use crate::model::{Exchange, Model};

/// Whether the revert of a change request fails after an entry is set or deleted.
fn disarms(change: &Value, name: &Name, is_set: bool) -> bool {
    let own = items(&change["diff"]).iter().find(|it| it["namespace"] == name.0 && it["key"] == name.1);
    own.is_some_and(|it| it["proposed"].is_object() || (is_set && it["base"].is_object()))
}

/// The ids of the change requests that are unconfirmed in a state, and meet a condition.
fn unconfirmed(state: &State, cut: &Cut, is_wanted: impl Fn(&Value) -> bool) -> BTreeSet<String> {
    let first = Id::Change(String::new());
    let wanted = rows_of(state, &first, cut).filter(|(_, it)| it["state"] == "unconfirmed" && is_wanted(it));
    wanted.map(|(id, _)| id.to_string()).collect()
}

/// The ids of the change requests that a text warns of.
fn named(warnings: &str) -> BTreeSet<String> {
    let starts = warnings.split("disarms the revert of the unconfirmed change ").skip(1);
    starts.filter_map(|rest| rest.split(':').next()).map(str::to_owned).collect()
}

/// The warnings of a draft must fit one of these states.
pub(super) fn check_draft(state: &State, draft: &Value, cuts: &[Cut]) -> Result<(), String> {
    let notes = items(&draft["warnings"]);
    let of_kind = notes.iter().filter(|note| note["kind"] == "disarms-revert");
    let found: BTreeSet<String> = of_kind.flat_map(|note| named(text(&note["message"]))).collect();
    // A draft with a time to confirm is refused instead.
    let ops = if draft["confirmWithin"].is_string() { Ops::new() } else { changes::ops(draft) };
    let is_disarmed = |change: &Value| ops.iter().any(|(name, new)| disarms(change, name, new.is_some()));
    let has_given_up = found.is_empty() && notes.iter().any(|note| note["kind"] == "unchecked");
    if has_given_up || cuts.iter().any(|cut| unconfirmed(state, cut, is_disarmed) == found) {
        return Ok(());
    }
    Err(format!("it warns of the reverts of {found:?}, which fits no state"))
}

impl Model {
    /// A write stops if it disarms a revert, and leaves an entry of that change request as it is.
    pub(in crate::model) fn check_blocked_reverts(
        &self,
        body: &Value,
        outlines: &[Vec<PlanOutline>],
        cuts: &[Cut],
    ) -> Result<(), String> {
        let notes =
            items(&body["warnings"]).iter().filter(|note| note["kind"] == "blocks-revert" && note["stops"] == true);
        let id_in = |note: &Value| {
            text(&note["message"]).split("unconfirmed change ").nth(1)?.split([' ', ':']).next().map(str::to_owned)
        };
        let found: BTreeSet<String> = notes.filter_map(id_in).collect();
        for (outline, cut) in outlines.iter().flat_map(|outline| cuts.iter().map(move |cut| (outline, cut))) {
            let mut written = BTreeMap::new();
            for part in outline {
                written.extend(
                    part.keys()
                        .chain(&part.rewritten_keys)
                        .map(|key| ((part.namespace.clone(), key.clone()), !part.deleted_keys.contains(key))),
                );
            }
            let is_disarmed = |change: &Value| written.iter().any(|(name, is_set)| disarms(change, name, *is_set));
            let has_rest = |change: &Value| {
                changes::ops(change).iter().any(|(name, _)| disarms(change, name, true) && !written.contains_key(name))
            };
            // A node without a replica of the group cannot tell what is left.
            if unconfirmed(&self.state, cut, |change| is_disarmed(change) && has_rest(change)) == found
                || (self.logs.has_groups() && unconfirmed(&self.state, cut, is_disarmed) == found)
            {
                return Ok(());
            }
        }
        Err(format!("it stops for the reverts of {found:?}, which fits no state"))
    }

    /// Checks these warnings of the write at `at`, which has set or deleted each of the entries.
    pub(super) fn check_disarming(
        &self,
        exchange: &Exchange,
        header: &str,
        at: LogId,
        written: &[(&Name, bool)],
    ) -> Result<(), String> {
        let Model { state, logs, .. } = self;
        let found = named(header);
        let cut = logs.cut(at.group(), at.index.0);
        let revision = at.to_string();
        let is_earlier = |change: &Value| change["publishedRevision"] != revision;
        if let Some(id) = found.difference(&unconfirmed(state, &cut, is_earlier)).next() {
            return Err(format!("it must not warn of the revert of {id}"));
        }
        let is_disarmed =
            |it: &Value| is_earlier(it) && written.iter().any(|(name, is_set)| disarms(it, name, *is_set));
        for id in unconfirmed(state, &cut, is_disarmed).difference(&found) {
            // The node looks after the write, when the change request may have ended.
            let steps = state.changes(&Id::Change(id.clone())).filter(|it| !cut.has(it.stamp.at));
            let mut entries = steps.filter_map(|it| logs.entry(it.stamp.at));
            if !entries.any(|entry| entry.seen <= exchange.ended()) {
                let names: Vec<&Name> = written.iter().map(|(name, _)| *name).collect();
                let what = format!("it must warn that it disarms the revert of {id}");
                return self.lacks_warning(exchange, header, &names, what);
            }
        }
        Ok(())
    }
}
