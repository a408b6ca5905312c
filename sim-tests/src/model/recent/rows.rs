//! The item of one revision.

use std::collections::BTreeSet;
use std::sync::Arc;

use confman_core::base::GroupId;
use serde_json::{Value, json};

use super::{Page, is_of_entry};
use crate::model::environments::is_secret;
use crate::model::pattern::{optional, some_text};
use crate::model::reviews::changes::{is_readable, may_be_removed};
use crate::model::state::{Change, Id, text};

const DIFFS: usize = 5;
const EXCERPT: usize = 80;
const CONTEXT: usize = 20;

pub(super) fn key(change: &Change) -> Option<&str> {
    match &change.id {
        Id::Entry((_, key)) | Id::Event(Some(key)) => Some(key),
        _ => None,
    }
}

fn note<'a>(change: &'a Change, member: &str) -> &'a Value {
    change.notes.iter().rfind(|(name, _)| *name == member).map_or(&Value::Null, |(_, value)| value)
}

fn is_of_parents(change: &Change) -> bool {
    matches!(change.id, Id::Namespace(_)) && !note(change, "detail").is_null()
}

impl Page<'_> {
    /// `above` is the item before it on the page.
    pub(super) fn row(&self, changes: &[&Change], above: Option<&Value>) -> Value {
        let first = changes[0];
        let stamp = &first.stamp;
        let mut row = json!({
            "revision": stamp.at.to_string(), "timestamp": stamp.time(), "actor": stamp.actor,
            "change": note(first, "change"), "override": note(first, "override"), "count": changes.len(),
            "namespaces": BTreeSet::from_iter(changes.iter().map(|it| &it.namespace)),
            "diffs": Value::from_iter(changes.iter().take(DIFFS).map(|it| self.diff(it))),
            "revertible": changes.iter().all(|it| (is_of_entry(it) || is_of_parents(it)) && self.is_kept(it)),
        });
        row["series"] = json!(first.series());
        row["continues"] = first.series().is_some_and(|own| above.is_some_and(|above| above["series"] == *own)).into();
        row["reverts"] = self.reverted(changes);
        if let Some(author) = first.author.as_ref().filter(|it| **it != stamp.actor) {
            row["author"] = if changes.iter().all(|it| self.is_kept(it)) { json!(author) } else { optional(author) };
        }
        let Some(request) = self.state.row(&Id::Change(text(&row["change"]).to_owned()), &self.cut) else { return row };
        let home = text(&request["home"]);
        let is_at_hand = changes.iter().any(|it| self.owner(&it.namespace, &self.cut) == self.owner(home, &self.cut));
        if is_at_hand && is_readable(request, self.caller) {
            let kept =
                |words: &str| if may_be_removed(request, self.floor(home)) { optional(words) } else { words.into() };
            if request["publishedRevision"] == row["revision"] {
                row["author"] = kept(text(&request["author"]));
                row["reason"] = kept(text(&request["reason"]));
            } else {
                row["reason"] = kept(&format!("Revert: {}", text(&request["reason"])));
            }
        }
        row
    }

    /// The revision whose writes these changes take back. The model does not know which secrets were encrypted anew.
    fn reverted(&self, changes: &[&Change]) -> Value {
        let content =
            |row: &Option<Arc<Value>>| row.as_deref().map(|it| json!([it["value"], it["type"], it["labels"]]));
        let mut revisions = BTreeSet::new();
        let mut is_certain = true;
        for change in changes {
            let previous = self.state.changes(&change.id).rfind(|it| it.stamp.at.index < change.stamp.at.index);
            let Some(previous) = previous.filter(|it| is_of_entry(it) && self.is_kept(it)) else { return Value::Null };
            let is_hidden = |row: &Value| is_secret(row) || self.state.erasure_of(row).is_some();
            let is_plain = !self.state.changes(&change.id).flat_map(|it| it.after.as_deref()).any(is_hidden);
            let new = content(&change.after);
            if new != content(&previous.before) || (is_plain && new == content(&previous.after)) {
                return Value::Null;
            }
            is_certain &= is_plain;
            revisions.insert(previous.stamp.at.to_string());
        }
        match &Vec::from_iter(revisions)[..] {
            [revision] if is_certain => json!(revision),
            [revision] => optional(revision),
            _ => Value::Null,
        }
    }

    /// The entry that the namespace of a change inherits after the log entry with this index.
    fn inherited(&self, change: &Change, index: u64) -> Option<&Value> {
        let group = change.stamp.at.group();
        let mut cut = self.cut.clone();
        cut.0.retain(|_, _| group != GroupId::MAIN);
        cut.0.insert(group, index);
        let sources = self.state.sources(&change.namespace, &cut);
        let owner = |namespace: &str| self.owner(namespace, &self.cut);
        let is_together = sources.iter().all(|source| owner(source) == owner(&change.namespace));
        self.state.winner(&sources, key(change)?, &cut).filter(|_| is_together)
    }

    fn is_kept(&self, change: &Change) -> bool {
        change.stamp.at.index.0 > self.floor(&change.namespace)
    }

    fn diff(&self, change: &Change) -> Value {
        let mut diff = json!({
            "action": change.action, "namespace": change.namespace, "key": key(change), "secret": false,
            "created": change.action.ends_with(".set") && change.before.is_none(),
        });
        match change.id {
            Id::Namespace(_) => diff["detail"] = note(change, "detail").clone(),
            Id::Policy(_) => diff["detail"] = some_text(),
            Id::Entry(_) if self.is_kept(change) => self.add_values(change, &mut diff),
            _ => {}
        }
        diff
    }

    fn add_values(&self, change: &Change, diff: &mut Value) {
        let is_there = |entry: &&Value| self.state.erasure_of(entry).is_none_or(|erasure| !self.cut.has(erasure.at));
        let last = |id: &Id| {
            let latest = self.state.changes(id).rfind(|it| self.cut.has(it.stamp.at))?;
            latest.after.as_deref().or(latest.before.as_deref()).filter(is_there)
        };
        let index = change.stamp.at.index.0;
        let old = change.before.as_deref().or_else(|| self.inherited(change, index - 1));
        let new = change.after.as_deref().or_else(|| self.inherited(change, index));
        let id_of = |entry: &Value| Id::Entry((text(&entry["namespace"]).to_owned(), text(&entry["key"]).to_owned()));
        let ids = old.into_iter().chain(new).map(id_of).chain([change.id.clone()]);
        let (old, new) = (old.filter(is_there), new.filter(is_there));
        let is_concealed =
            old.into_iter().chain(new).any(|entry| self.state.is_concealed_in(self.logs, entry, &self.cut));
        if is_concealed || old.into_iter().chain(new).chain(ids.filter_map(|id| last(&id))).any(is_secret) {
            diff["secret"] = true.into();
            return;
        }
        let [old, new] = [old, new].map(|entry| entry.map(|entry| Vec::from_iter(text(&entry["value"]).chars())));
        let first_difference = match (&old, &new) {
            (Some(old), Some(new)) if old.len().max(new.len()) > EXCERPT => {
                (0..=old.len()).find(|n| old.get(*n) != new.get(*n))
            }
            _ => None,
        };
        let start = first_difference.unwrap_or(0).saturating_sub(CONTEXT);
        diff["old"] = old.map(|value| excerpt(&value, start)).into();
        diff["new"] = new.map(|value| excerpt(&value, start)).into();
    }
}

fn excerpt(value: &[char], start: usize) -> String {
    let end = value.len().min(start + EXCERPT);
    let dots = |is_cut: bool| if is_cut { "…" } else { "" };
    format!("{}{}{}", dots(start > 0), String::from_iter(&value[start..end]), dots(end < value.len()))
}
