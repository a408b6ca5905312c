//! The pages of recent revisions. Source: the guide on the REST API. `reviews/reports/` checks the failing instances.

mod problems;
mod rows;

use std::borrow::Cow;

use confman_core::base::{GroupId, WallTime};
use serde_json::Value;

use super::access::Caller;
use super::inherited::Inheritance;
use super::logs::Logs;
use super::pages::{Item, Position};
use super::reads::Reading;
use super::request::{Read, is_within};
use super::reviews::items;
use super::state::{Change, Cut, Id, State, text};
use crate::model::{Answered, versions};

/// The actions that a page shows besides the writes of entries.
const OTHER_ACTIONS: [&str; 7] =
    ["config.erase", "namespace.set", "namespace.delete", "policy.set", "policy.delete", "quota.set", "quota.delete"];

struct Page<'a> {
    state: &'a State,
    logs: &'a Logs,
    caller: &'a Caller,
    told: &'a Answered,
    /// Empty for all namespaces.
    top: &'a str,
    /// The state of each group that has responded.
    cut: Cut,
    /// What all pages so far have read. A cursor may have passed the place of any other change.
    common: Cut,
    descendants: Vec<Inheritance<'a>>,
}

impl Reading<'_> {
    pub(super) fn check_recent(&mut self, read: &Read, top: &str, since: Option<WallTime>) -> Result<(), String> {
        self.check_status(200)?;
        if self.request.is_head {
            return Ok(());
        }
        let Reading { state, logs, caller, told, .. } = *self;
        let cut = cut_of_page(logs, told);
        let (mut common, next) = self.continued().map_or((cut.clone(), 0), |it| (it.from, it.next));
        common.0.retain(|group, _| cut.0.contains_key(group));
        if common.0.iter().any(|(group, index)| cut.index(*group) < *index) {
            return Err("it is older than the page before".to_owned());
        }
        let selected = state.namespaces().filter(|it| is_within(it, top) && caller.reads(it));
        let descendants = selected
            .map(|descendant| Inheritance::new(state, logs, descendant, &common, self.exchange.ended()))
            .collect();
        let page = Page { state, logs, caller, told, top, cut, common, descendants };
        self.check_fresh(&page.cut, |it| {
            is_listed(it) && page.selects(&it.namespace) && page.has_group_of(&it.namespace)
        })?;
        page.check_problems(self.request.cursor.is_none())?;

        let revisions =
            state.by_time.chunk_by(|one, other| state.changes[*one].stamp.at == state.changes[*other].stamp.at);
        let expected = revisions.rev().enumerate().skip(next).filter_map(|(number, changes)| {
            let changes = changes.iter().map(|n| &state.changes[*n]).filter(|it| Some(it.stamp.time) >= since);
            Some(Item::new(number, Cow::Owned(page.item(changes.collect())?)))
        });
        self.check_page(
            Position { read: read.clone(), cut: page.cut.clone(), from: page.common.clone(), next, passed: 0 },
            expected,
        )
    }
}

/// A page has each group that it does not name as missing. A group without an entry of its own has no revision yet.
fn cut_of_page(logs: &Logs, told: &Answered) -> Cut {
    let mut cut = Cut::from_iter(versions(text(&told.body["revision"])));
    for group in logs.groups() {
        let name = format!("group {group} ");
        let is_missing = items(&told.body["missing"]).iter().any(|sentence| text(sentence).starts_with(&name));
        if !is_missing && logs.birth(group) <= cut.index(GroupId::MAIN) {
            cut.0.entry(group).or_insert(logs.birth(group));
        }
    }
    cut
}

fn is_of_entry(change: &Change) -> bool {
    matches!(change.id, Id::Entry(_))
}

fn is_listed(change: &Change) -> bool {
    is_of_entry(change) || OTHER_ACTIONS.contains(&change.action)
}

impl Page<'_> {
    fn selects(&self, namespace: &str) -> bool {
        is_within(namespace, self.top) && self.caller.reads(namespace)
    }

    fn owner(&self, namespace: &str, cut: &Cut) -> GroupId {
        let last = self.logs.owner(namespace);
        if self.logs.birth(last) <= cut.index(GroupId::MAIN) { last } else { GroupId::MAIN }
    }

    fn has_group_of(&self, namespace: &str) -> bool {
        self.cut.0.contains_key(&self.owner(namespace, &self.cut))
    }

    fn floor(&self, namespace: &str) -> u64 {
        let group = self.owner(namespace, &self.cut);
        self.logs.floor(group, self.cut.index(group))
    }

    /// `None` if that depends on the replica.
    fn shows(&self, change: &Change) -> Option<bool> {
        if !is_listed(change) || !self.cut.has(change.stamp.at) || !self.has_group_of(&change.namespace) {
            return Some(false);
        }
        if self.selects(&change.namespace) {
            return Some(true);
        }
        let verdicts = Vec::from_iter(self.descendants.iter().map(|descendant| descendant.has(change)));
        let is_inherited = verdicts.contains(&Some(true));
        (is_inherited || !verdicts.contains(&None)).then_some(is_inherited)
    }

    fn may_have_been_passed(&self, change: &Change) -> bool {
        !self.common.has(change.stamp.at) || !self.common.0.contains_key(&self.owner(&change.namespace, &self.cut))
    }

    /// The item for the changes of one revision, if the page must have one.
    fn item(&self, mut changes: Vec<&Change>) -> Option<Value> {
        if changes.iter().any(|it| is_of_entry(it)) {
            changes.retain(|it| is_of_entry(it));
        }
        let revision = changes.first()?.stamp.at.to_string();
        let all = self.told.items();
        let place = all.iter().position(|item| item["revision"] == revision);
        let found = place.map_or(&Value::Null, |place| &all[place]);
        let shown = self.shown(&changes, found);
        if shown.iter().all(|it| place.is_none() && self.may_have_been_passed(it)) {
            return None;
        }
        Some(self.row(&shown, place.and_then(|place| all[..place].last())))
    }

    /// The item that was found decides about the changes that depend on the replica.
    fn shown<'c>(&self, changes: &[&'c Change], found: &Value) -> Vec<&'c Change> {
        let certain = changes.iter().filter(|it| self.shows(it) == Some(true)).count();
        let mut others = (found["count"].as_u64().unwrap_or(0) as usize).saturating_sub(certain);
        let mut shown = Vec::new();
        for change in changes {
            let fits = match items(&found["diffs"]).get(shown.len()) {
                Some(diff) => diff["namespace"] == change.namespace && diff["key"].as_str() == rows::key(change),
                None => items(&found["namespaces"]).iter().any(|it| *it == change.namespace),
            };
            match self.shows(change) {
                Some(true) => {}
                None if fits && others > 0 => others -= 1,
                _ => continue,
            }
            shown.push(*change);
        }
        shown
    }
}
