//! Searches. Each page shows the current entries after those of the page before.

use std::borrow::Cow;

use serde_json::{Value, json};

use super::environments::is_secret;
use super::pages::{Item, Position};
use super::reads::Reading;
use super::request::Read;
use super::state::{Cut, Id, text};
use crate::model::versions;

/// The number of characters that are shown on each side of a match, within its line.
const CONTEXT: usize = 40;

/// The item for an entry that matches. Clients search only for ASCII.
fn found(entry: &Value, wanted: &str) -> Option<Value> {
    let find = |within: &str| within.to_ascii_lowercase().find(&wanted.to_ascii_lowercase());
    let excerpt = text(&entry["value"]).lines().filter(|_| !is_secret(entry)).find_map(|line| {
        let before = line[..find(line)?].chars().count();
        Some(String::from_iter(line.chars().take(before + wanted.len() + CONTEXT).skip(before.saturating_sub(CONTEXT))))
    });
    let (namespace, key) = (&entry["namespace"], text(&entry["key"]));
    let (place, part) = excerpt.as_deref().map(|it| ("value", it)).or(find(key).map(|_| ("key", key)))?;
    Some(json!({ "namespace": namespace, "key": key, "in": place, "match": part, "secret": entry["secret"] }))
}

impl Reading<'_> {
    pub(super) fn check_search(&mut self, read: &Read, wanted: &str) -> Result<(), String> {
        let (state, caller) = (self.state, self.caller);
        self.check_status(200)?;
        if self.request.is_head {
            return Ok(());
        }
        let cut = Cut::from_iter(versions(text(&self.told.body["revision"])));
        self.check_fresh(&cut, |change| matches!(change.id, Id::Entry(_)) && caller.reads(&change.namespace))?;
        let (from, next) = self.continued().map_or((cut.clone(), 0), |it| (it.from, it.next));
        let is_listed = |entry: &Value| {
            self.told.items().iter().any(|it| (&it["namespace"], &it["key"]) == (&entry["namespace"], &entry["key"]))
        };
        // A cursor can be beyond the last item, and so beyond entries that did not match when it passed them.
        let oldest = Cut(cut.0.keys().map(|group| (*group, cut.index(*group).min(from.index(*group)))).collect());
        let has_changed = |id| {
            self.request.cursor.is_some()
                && state.changes(id).any(|it| !oldest.has(it.stamp.at) && it.stamp.asked <= self.exchange.ended())
        };
        let rows = state.rows(Id::Entry(Default::default()), &cut).take_while(|(id, _)| matches!(id, Id::Entry(_)));
        let items = Vec::from_iter(
            rows.enumerate()
                .skip(next)
                .filter_map(|(number, (id, entry))| {
                    let entry = entry
                        .filter(|it| caller.reads(text(&it["namespace"])) && (!has_changed(id) || is_listed(it)))?;
                    Some(Item::new(number, Cow::Owned(found(entry, wanted)?)))
                })
                .take(self.request.limit + 1),
        );
        self.check_page(
            Position { read: read.clone(), cut: cut.clone(), from: oldest, next, passed: 0 },
            items.into_iter(),
        )
    }
}
