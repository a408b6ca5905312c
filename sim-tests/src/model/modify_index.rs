//! The law of Consul's `ModifyIndex`: a key has one index, in the header, in lists and for `cas`. It grows with each
//! change of what the namespace shows.
//!
//! Source: the guide on Consul, "Indexes".

use std::ops::RangeInclusive;

use serde_json::Value;

use super::Model;
use super::state::{Change, Cut, Id, revision, text};
use crate::model::Exchange;

fn changes_parents(change: &Change) -> bool {
    let parents = |row: Option<&Value>| row.and_then(|row| row["parents"].as_array().cloned()).unwrap_or_default();
    parents(change.before.as_deref()) != parents(change.after.as_deref())
}

impl Model {
    /// The indexes that a namespace can show for an entry. An own entry has that of its revision, and a missing one 0.
    pub(super) fn modify_indexes(
        &self,
        exchange: &Exchange,
        namespace: &str,
        entry: &Value,
        cut: &Cut,
    ) -> RangeInclusive<u64> {
        let mut least = revision(entry).map_or(0, |it| it.index.0);
        if entry.is_null() || entry["namespace"] == namespace {
            return least..=least;
        }
        // Removed history and other settings may count as changes.
        let mut most = self.logs.floor_by(self.logs.owner(namespace), exchange.ended());
        let sources = self.state.sources(namespace, cut);
        for source in sources.iter().take_while(|source| source.as_str() != text(&entry["namespace"])) {
            let of_key = Id::Entry((source.clone(), text(&entry["key"]).to_owned()));
            let of_settings = Id::Namespace(source.clone());
            let changes = self.state.changes(&of_key).chain(self.state.changes(&of_settings));
            for change in changes.filter(|change| cut.has(change.stamp.at)) {
                most = most.max(change.stamp.at.index.0);
                if change.id == of_key || changes_parents(change) {
                    least = least.max(change.stamp.at.index.0);
                }
            }
        }
        least..=most.max(least)
    }
}
