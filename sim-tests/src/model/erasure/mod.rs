//! The erasure of the earlier values of an entry. Source: "Erase old values" in the guide on environments.
//!
//! The model keeps the values of entries, and knows from which revision on no response may have them.
//!
//! | file | purpose |
//! |---|---|
//! | here | when a value is erased, and which values no file may have |
//! | `writes.rs` | the write, and what it does to change requests and to repeated writes |
//! | `reads.rs` | the reads that need an erased value |

mod reads;
mod writes;

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::LogId;
use serde_json::Value;
pub(super) use writes::{has_erased, refusal};

use super::Model;
use super::environments::is_secret;
use super::request::Name;
use super::state::{Change, Cut, Id, Stamp, State, revision, text};
use crate::model::{Answered, Exchange};

const ACTION: &str = "config.erase";
/// Files are searched for this many of the first bytes of a value.
const SEARCHED_BYTES: usize = 48;

/// Which erasures a node had applied when it read a value.
#[derive(Clone, Debug, Default)]
pub struct Applied {
    /// It had all of this state.
    pub least: Cut,
    /// It had none that a client has asked for after this time of the run.
    pub until: Duration,
}

/// Whether a node has found a value erased.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Erased {
    No,
    Maybe,
    Yes,
}

/// The beginning of an erased value that no other entry, change request or later request has.
#[derive(Clone, Debug)]
pub struct ErasedValue {
    pub text: String,
    pub erased_at: LogId,
}

fn name_of(entry: &Value) -> Name {
    (text(&entry["namespace"]).to_owned(), text(&entry["key"]).to_owned())
}

impl State {
    /// The erasures of an entry, oldest first.
    pub(super) fn erasures<'a>(&'a self, name: &Name) -> impl Iterator<Item = &'a Stamp> + use<'a> {
        let namespace = name.0.clone();
        let events = self.changes(&Id::Event(Some(name.1.clone())));
        events.filter(move |it| it.action == ACTION && it.namespace == namespace).map(|it| &it.stamp)
    }

    /// The change that has replaced or deleted this revision of an entry.
    fn successor(&self, entry: &Value) -> Option<&Change> {
        let written = revision(entry)?;
        self.changes(&Id::Entry(name_of(entry))).find(|it| it.stamp.at > written)
    }

    /// The erasure that removes the value of this revision of an entry: the first one after it was replaced.
    pub(super) fn erasure_of(&self, entry: &Value) -> Option<&Stamp> {
        let mut erasures = self.erasures(&name_of(entry)).peekable();
        erasures.peek()?;
        let replaced = self.successor(entry)?.stamp.at;
        erasures.find(|erasure| erasure.at > replaced)
    }

    pub(super) fn erased(&self, entry: &Value, applied: &Applied) -> Erased {
        match self.erasure_of(entry) {
            Some(erasure) if applied.least.has(erasure.at) => Erased::Yes,
            Some(erasure) if erasure.asked <= applied.until => Erased::Maybe,
            _ => Erased::No,
        }
    }

    /// All revisions of entries whose values are erased in the end, each with its erasure.
    fn erased_entries(&self) -> impl Iterator<Item = (&Value, &Stamp)> {
        let erasures = self.changes.iter().filter(|it| it.action == ACTION);
        let names = BTreeSet::from_iter(erasures.map(|it| (it.namespace.clone(), it.id.to_string())));
        let entries = names.into_iter().flat_map(|name| self.changes(&Id::Entry(name)));
        entries.filter_map(|it| it.after.as_deref()).filter_map(|entry| Some((entry, self.erasure_of(entry)?)))
    }
}

impl Model {
    /// The values that no file may have in the end. A value that begins with the ID of its operation is in no other
    /// write, unless a client has copied it.
    pub fn erased_values(&self, exchanges: &[Exchange]) -> Vec<ErasedValue> {
        let mut all = Vec::new();
        for (entry, erasure) in self.state.erased_entries() {
            let value = text(&entry["value"]);
            if is_secret(entry) || !value.contains('|') {
                continue;
            }
            let start = String::from_iter(value.chars().take(SEARCHED_BYTES));
            let is_sent_again = exchanges.iter().any(|it| self.may_bring_back(it, &start, erasure));
            if !is_sent_again
                && !self.is_kept_elsewhere(&start, entry, erasure)
                && !self.must_be_repeated(erasure, exchanges)
            {
                all.push(ErasedValue { text: start, erased_at: erasure.at });
            }
        }
        all
    }

    /// Whether a split has come between the steps of an erasure, and no attempt has succeeded. It lacks a group then.
    fn must_be_repeated(&self, erasure: &Stamp, exchanges: &[Exchange]) -> bool {
        let Some(first) = exchanges.iter().find(|it| self.executions.effect_of(&it.id) == Some(erasure.at)) else {
            return false;
        };
        let logged = self.logs.entry(erasure.at).map_or(first.began, |it| it.seen);
        let has_met_split = self.executions.splitting.iter().any(|(_, seen)| (first.began..=logged).contains(seen));
        let attempts = exchanges.iter().filter(|it| it.operation == first.operation);
        let mut responses = attempts.filter_map(|it| it.response.as_ref());
        has_met_split && !responses.any(|(_, response)| response.status().is_success())
    }

    /// Whether a request has the value, and may be in a log after the erasure.
    fn may_bring_back(&self, exchange: &Exchange, start: &str, erasure: &Stamp) -> bool {
        if !exchange.request.op.contents().iter().any(|content| content.value.contains(start)) {
            return false;
        }
        let is_decided = exchange
            .response
            .as_ref()
            .is_some_and(|(at, response)| *at < erasure.asked && !Answered::of(0, response).status.is_server_error());
        let is_earlier = |at: LogId| at.group() == erasure.at.group() && at < erasure.at;
        !is_decided && !self.executions.effect_of(&exchange.id).is_some_and(is_earlier)
    }

    /// Whether another entry or a change request has had the value, or the erasure has left it in this entry.
    fn is_kept_elsewhere(&self, start: &str, entry: &Value, erasure: &Stamp) -> bool {
        let name = name_of(entry);
        self.state.changes.iter().any(|change| match (&change.id, change.after.as_deref()) {
            (Id::Entry(other), Some(row)) if text(&row["value"]).contains(start) => {
                *other != name || self.state.erasure_of(row).is_none_or(|it| it.at != erasure.at)
            }
            (Id::Change(_), Some(row)) => row["diff"].as_array().into_iter().flatten().any(|item| {
                let is_copy = name_of(item) != name || change.stamp.at > erasure.at;
                is_copy && text(&item["proposed"]["value"]).contains(start)
            }),
            _ => false,
        })
    }
}
