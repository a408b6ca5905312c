//! An erasure as a write, and what it does to change requests and to repeated writes.

use std::collections::BTreeSet;

use confman_core::base::LogId;
use confman_core::base::limits::TRIMMED_CHANGES;
use serde_json::{Value, json};

use super::{ACTION, name_of};
use crate::model::Expected;
use crate::model::environments::is_secret;
use crate::model::pattern::any;
use crate::model::request::{Content, Name};
use crate::model::reviews::{changes, items};
use crate::model::state::{Id, revision, text};
use crate::model::writes::Writing;

/// Stands for an erased value in the row of a change request. No client sends it.
const GONE: &str = "\u{3}erased";

/// Whether one of these values of a change request was erased.
pub fn has_erased<'a>(values: impl IntoIterator<Item = &'a Content>) -> bool {
    values.into_iter().any(|content| content.value == GONE)
}

/// The response to a request that needs the value of this revision of an entry.
pub fn refusal(entry: &Value) -> Expected {
    let name = Id::Entry(name_of(entry)).to_string();
    Expected::problem(410, "compacted").with("erased", name.into()).with("oldest", entry["revision"].clone())
}

/// An erased value reads like a secret. `value` replaces it.
fn hide(content: &mut Value, value: Value) {
    content["value"] = value;
    content["secret"] = true.into();
}

/// Erases `base` or `proposed` in the item of a diff.
fn erase_member(item: &mut Value, member: &str, value: Value) {
    hide(&mut item[member], value);
    let mut erased = BTreeSet::from_iter(items(&item["erased"]).iter().map(text));
    erased.insert(member);
    item["erased"] = json!(erased);
}

fn diff_mut(change: &mut Value) -> impl Iterator<Item = &mut Value> {
    change.get_mut("diff").and_then(Value::as_array_mut).into_iter().flatten()
}

impl Writing<'_> {
    pub(in crate::model) fn erase(&mut self, name: &Name) -> Result<Expected, Expected> {
        if self.is_splitting {
            return Err(Expected::problem(409, "group-conflict"));
        }
        let proposing = self.changes_of(name);
        self.may_erase(name, &proposing)?;
        if !self.stamp.is_dry_run {
            let mut earlier = self.earlier_values(name);
            for mut change in proposing {
                self.erase_in_change(&mut change, name, &mut earlier);
                self.state.rewrite(&Id::Change(text(&change["id"]).to_owned()), self.stamp.at, change);
            }
        }
        self.state.change(self.stamp, ACTION, &name.0, Id::Event(Some(name.1.clone())), None);
        let revision = self.stamp.at.to_string();
        Ok(Expected::ok(json!({ "namespace": name.0, "key": name.1, "revision": revision, "warnings": any() })))
    }

    /// The entry as a revision has written it, if its value is erased by now.
    pub(in crate::model) fn erased_revision(&self, name: &Name, at: LogId) -> Option<&Value> {
        let written = self.state.changes(&Id::Entry(name.clone())).find(|it| it.stamp.at == at)?;
        written.after.as_deref().filter(|entry| self.state.erasure_of(entry).is_some())
    }

    /// The change requests of this group with an operation on an entry, oldest first.
    fn changes_of(&self, name: &Name) -> Vec<Value> {
        let now = self.now();
        let at = self.stamp.at;
        let rows = self.state.rows(Id::Change(String::new()), &now).take_while(|it| matches!(it.0, Id::Change(_)));
        let is_here = |change: &&Value| self.logs.owners(text(&change["home"]), false, at) == [at.group()];
        let has_entry = |change: &&Value| items(&change["diff"]).iter().any(|item| name_of(item) == *name);
        rows.filter_map(|it| it.1).filter(is_here).filter(has_entry).cloned().collect()
    }

    fn may_erase(&self, name: &Name, proposing: &[Value]) -> Result<(), Expected> {
        let last = self.state.changes(&Id::Entry(name.clone())).next_back();
        // If the history below the floor does not fit into one step, its values can still be there.
        let is_left_over = self.took_effect && self.state.changes.len() > TRIMMED_CHANGES.get();
        let has_history = last.is_some_and(|it| it.after.is_some() || it.stamp.at.index.0 > self.floor || is_left_over);
        let is_guarded = proposing.iter().any(|change| {
            changes::is_in(change, &["unconfirmed"]) && changes::undoing(change).iter().any(|op| op.0 == *name)
        });
        let is_proposed = proposing.iter().any(|change| changes::is_in(change, &["draft", "scheduled"]));
        if is_guarded || (is_proposed && !has_history) {
            return Err(Expected::problem(409, "change-conflict"));
        }
        // Closed change requests are removed in steps.
        let is_kept = |change: &Value| !changes::may_be_removed(change, self.floor) || self.took_effect;
        if has_history || proposing.iter().any(is_kept) { Ok(()) } else { Err(Expected::absent()) }
    }

    /// The plain values in the history of an entry, without the current one.
    fn earlier_values(&self, name: &Name) -> BTreeSet<String> {
        let changes = self.state.changes(&Id::Entry(name.clone()));
        let replaced = changes.filter(|it| it.stamp.at.index.0 > self.floor).filter_map(|it| it.before.as_deref());
        let plain = replaced.filter(|entry| !is_secret(entry) && self.state.erasure_of(entry).is_none());
        plain.map(|entry| text(&entry["value"]).to_owned()).collect()
    }

    /// A pending change request keeps a value that the entry never had. `earlier` gets the values that go.
    fn erase_in_change(&self, change: &mut Value, name: &Name, earlier: &mut BTreeSet<String>) {
        let current = self.state.latest(&Id::Entry(name.clone())).and_then(revision);
        let is_pending = changes::is_in(change, &["draft", "scheduled"]);
        let is_revert = change["reverts"].is_string();
        let is_current = current.is_some_and(|current| change["publishedRevision"] == current.to_string());
        let is_kept = !changes::may_be_removed(change, self.floor);
        for item in diff_mut(change).filter(|item| name_of(item) == *name) {
            for member in ["base", "proposed"] {
                let value = text(&item[member]["value"]).to_owned();
                let is_plain = !is_secret(&item[member]);
                let goes = match member {
                    "base" => revision(&item["base"]) != current,
                    _ if is_pending => is_revert || (is_plain && earlier.contains(&value)),
                    _ => !is_current,
                };
                if !goes || item[member].is_null() {
                    continue;
                }
                if is_plain && is_kept {
                    earlier.insert(value);
                }
                erase_member(item, member, GONE.into());
            }
        }
        let edited = change.pointer_mut("/edited/entries").and_then(Value::as_array_mut);
        for entry in edited.into_iter().flatten().filter(|entry| name_of(entry) == *name) {
            entry["proposed"] = Value::Null;
        }
    }

    /// Removes from the first response to a rollback what was erased since.
    pub(in crate::model) fn erase_in_entry_again(&self, entry: &mut Value) {
        if self.state.erasure_of(entry).is_some() {
            hide(entry, Value::Null);
        }
    }

    /// The same for a change request, as it was at `first`.
    pub(in crate::model) fn erase_in_change_again(&self, change: &mut Value, first: LogId) {
        let at = self.stamp.at;
        let then = self.logs.cut(first.group(), first.index.0);
        let published = change["publishedRevision"].clone();
        let own = Vec::from_iter(items(&change["diff"]).iter().map(name_of));
        let is_erased = |name: &Name| self.state.erasures(name).any(|erasure| erasure.at > first);
        let is_gone = |entry: &Value, name: &Name| is_erased(name) && self.state.erasure_of(entry).is_some();
        for item in diff_mut(change) {
            let name = name_of(item);
            if self.logs.owners(&name.0, false, at) != [at.group()] && self.logs.erases_copies(at.group(), &name) {
                // This group does not know which value is the current one.
                for member in ["base", "live", "proposed", "inherited", "erased"] {
                    item[member] = any();
                }
                continue;
            }
            if is_gone(&item["base"], &name) {
                erase_member(item, "base", Value::Null);
            }
            if is_gone(&item["live"], &name) {
                hide(&mut item["live"], Value::Null);
            }
            let written = json!({ "namespace": name.0, "key": name.1, "revision": published });
            if item["proposed"].is_object() && is_erased(&name) && (published.is_null() || is_gone(&written, &name)) {
                erase_member(item, "proposed", Value::Null);
            }
            let source = (text(&item["inherited"]["from"]).to_owned(), name.1.clone());
            let is_proposed = item["proposed"].is_null() && own.contains(&source);
            let inherited = self.state.row(&Id::Entry(source.clone()), &then);
            if (is_proposed && is_erased(&source)) || inherited.is_some_and(|entry| is_gone(entry, &source)) {
                hide(&mut item["inherited"], Value::Null);
            }
        }
    }
}
