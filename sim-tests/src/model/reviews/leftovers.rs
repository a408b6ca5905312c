//! What a revocation would leave behind.
//!
//! The API keys are those at the version of the response. The node reads hooks, change requests and their events one after
//! the other, so each of these rows may be in any state that is new enough.

use std::collections::BTreeSet;

use confman_core::base::{GroupId, LogId};
use serde_json::Value;

use super::reads::{group_of, rows_of};
use super::rollouts::is_rolling;
use super::{changes, hooks, items};
use crate::model::Expected;
use crate::model::reads::Reading;
use crate::model::state::{Cut, Id, text};

impl Reading<'_> {
    pub(in crate::model) fn check_leftovers(&mut self, name: &str, version: LogId) -> Result<(), String> {
        let (state, caller) = (self.state, self.caller);
        let cut = self.logs.cut(GroupId::MAIN, self.fresh_index(GroupId::MAIN, version)?);
        let first = Id::Key(String::new());
        let keys = Vec::from_iter(rows_of(state, &first, &cut).map(|(_, key)| key).filter(|key| caller.manages(key)));
        let Some(key) = keys.iter().find(|key| key["name"] == name) else { return self.check_all(&Expected::absent()) };
        self.check_status(200)?;
        if self.request.is_head {
            return Ok(());
        }
        let created = created_keys(name, &keys);
        if self.leftovers("createdKeys") != created {
            return Err(format!("the created keys must be {created:?}"));
        }
        let principal = text(&key["principal"]);
        let is_own_hook = |id: &Id, row: &Value, _: &Cut| {
            matches!(id, Id::Hook(_)) && row["updatedBy"] == principal && hooks::manages(caller, row)
        };
        self.check_leftover_rows("hooks", is_own_hook)?;
        let is_own_grant = |id: &Id, row: &Value, _: &Cut| {
            matches!(id, Id::Grant(_)) && row["updatedBy"] == principal && caller.manages(row)
        };
        self.check_leftover_rows("grants", is_own_grant)?;
        for (member, rolls) in [("scheduledChanges", false), ("rollouts", true)] {
            self.check_leftover_rows(member, |id, row, cut| {
                let is_waiting = row["state"] == "scheduled" && is_rolling(row) == rolls;
                is_waiting && changes::is_readable(row, caller) && self.has_set_up(principal, id, row, cut)
            })?;
        }
        Ok(())
    }

    fn leftovers(&self, member: &str) -> BTreeSet<&str> {
        items(&self.told.body[member]).iter().map(text).collect()
    }

    /// Whether a principal has written or edited a change request, or published it with its current first namespace.
    fn has_set_up(&self, principal: &str, id: &Id, row: &Value, cut: &Cut) -> bool {
        let namespace = changes::changed(row).pop_first().unwrap_or_default();
        let mut steps = self.state.changes(id).filter(|step| cut.has(step.stamp.at) && step.namespace == namespace);
        items(&row["writers"]).iter().any(|writer| text(writer) == principal)
            || steps.any(|step| step.action == "change.schedule" && step.stamp.actor == principal)
    }

    /// A list must have each row that stays in all possible states, and no row that stays in none.
    fn check_leftover_rows(&self, member: &str, stays: impl Fn(&Id, &Value, &Cut) -> bool) -> Result<(), String> {
        let (state, logs) = (self.state, self.logs);
        let mut unexplained = self.leftovers(member);
        let ids = state
            .changes
            .iter()
            .map(|change| &change.id)
            .filter(|id| matches!(id, Id::Hook(_) | Id::Grant(_) | Id::Change(_)));
        for id in BTreeSet::from_iter(ids) {
            let group = group_of(state, logs, id);
            let least = self.bounds.iter().filter_map(|bound| logs.index_in(group, bound.version)).max().unwrap_or(0);
            let cuts = state.states(logs, group, least, self.exchange.ended());
            let stays_in = |cut: &Cut| state.row(id, cut).is_some_and(|row| stays(id, row, cut));
            let is_named = cuts.iter().any(stays_in) && unexplained.remove(id.to_string().as_str());
            // A node asks only the groups in which the caller may read.
            let home = state.latest(id).and_then(|row| row["home"].as_str());
            if !is_named && home.is_none_or(|home| self.caller.reads(home)) && cuts.iter().all(stays_in) {
                return Err(format!("{member} must have {id}"));
            }
        }
        unexplained.first().map_or(Ok(()), |name| Err(format!("{member} must not have {name}")))
    }
}

/// The names of the keys that a key has created, directly or through others.
fn created_keys<'a>(name: &'a str, keys: &[&'a Value]) -> BTreeSet<&'a str> {
    let mut family = BTreeSet::from([name]);
    for creator in keys.iter().cycle().take(keys.len().pow(2)) {
        for key in keys.iter().copied().filter(|key| key["createdBy"] == creator["principal"]) {
            if family.contains(text(&creator["name"])) && text(&key["createdAt"]) >= text(&creator["createdAt"]) {
                family.insert(text(&key["name"]));
            }
        }
    }
    family.remove(name);
    family
}
