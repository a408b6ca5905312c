//! The writes that a client has named as one series.
//!
//! Source: the guide on incidents.

use std::collections::BTreeSet;

use confman_core::base::LogId;
use confman_core::model::SeriesId;
use serde_json::{Value, json};

use super::logs::{Logged, Logs};
use super::reads::Reading;
use super::request::Request;
use super::state::{Change, State};

impl Logged {
    pub(super) fn series(&self) -> Value {
        json!(self.findings.as_ref().and_then(|findings| findings.series).map(|series| series.to_string()))
    }
}

impl Logs {
    /// A write has the series that its principal has named. Only during an upgrade, it may have none.
    pub(super) fn check_series(&self, logged: &Logged, request: &Request, principal: &str) -> Result<(), String> {
        let named = json!(request.series.as_ref().map(|name| SeriesId::of(principal, name).to_string()));
        let found = logged.series();
        if found == named || (found.is_null() && self.has_served_without_kept_kinds()) {
            Ok(())
        } else {
            Err(format!("its series must be {named}, and is {found}"))
        }
    }
}

impl State {
    /// Adds a series to the events of entries and namespaces, from this change on.
    pub(super) fn note_series(&mut self, first: usize, series: &Value) {
        let actions = ["config.set", "config.delete", "namespace.set", "namespace.delete"];
        for change in &mut self.changes[first..] {
            if series.is_string() && actions.contains(&change.action) {
                change.notes.push(("series", series.clone()));
            }
        }
    }
}

impl Change {
    pub(super) fn series(&self) -> Option<&Value> {
        self.notes.iter().find(|(member, _)| *member == "series").map(|(_, series)| series)
    }
}

impl Reading<'_> {
    /// The revisions of a series that a response must have, and those that it may have.
    pub(super) fn revisions_of(&self, series: &Value) -> [BTreeSet<LogId>; 2] {
        let all = || self.state.changes.iter().filter(|change| change.series() == Some(series));
        let is_done = |change: &&Change| change.stamp.answered.is_some_and(|end| end < self.exchange.began);
        let is_known = |change: &&Change| {
            is_done(change) && self.logs.entry(change.stamp.at).is_some_and(|logged| logged.seen < self.exchange.began)
        };
        [all().filter(is_known).map(|change| change.stamp.at).collect(), all().map(|change| change.stamp.at).collect()]
    }
}
