//! Whether a process runs what it should. A tag stands for the entries of the first response that had it.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{Key, Reports};
use crate::model::reviews::canaries::Poll;
use crate::model::reviews::instances::Selection;
use crate::model::state::{Change, Cut, Id, text};

/// The status of a process. An instance has the highest one of its processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Status {
    Current,
    Outdated,
    Rejected,
}

impl Reports<'_> {
    /// Each status that a report has in one of these states.
    pub(super) fn statuses(&self, key: Key<'_>, poll: &Poll<'_>, states: &[Cut]) -> BTreeSet<Status> {
        let applied = &poll.report["applied"];
        let rejected = &poll.report["rejected"];
        if applied.is_null() && rejected.is_null() {
            return [Status::Outdated].into();
        }
        let state = &self.model.state;
        let selection = Selection::of(&poll.exchange.request);
        let mut statuses = BTreeSet::new();
        for cut in states {
            let change = state.rolling_to(&json!(key), cut).filter(|change| state.affects(change, selection, cut));
            let rollout = change.map_or(&Value::Null, |change| &change["attempt"]["progress"]["rollout"]);
            let is_current = |values: &Value| self.is_current(text(&values["tag"]), selection, rollout, cut);
            let rejects_overlay = change.is_some() && rejected["rollout"] == *rollout;
            let rejects = if rejects_overlay { Some(true) } else { is_current(rejected) };
            statuses.extend((rejects != Some(false)).then_some(Status::Rejected));
            if rejects != Some(true) {
                let runs = if poll.report["needsRestart"].is_array() { Some(false) } else { is_current(applied) };
                statuses.extend((runs != Some(false)).then_some(Status::Current));
                statuses.extend((runs != Some(true)).then_some(Status::Outdated));
            }
        }
        statuses
    }

    /// Whether a poll would get this tag in a state. `None` if it would get the same items after a write to their
    /// namespaces: those can have a new tag.
    fn is_current(&self, tag: &str, selection: Selection<'_>, rollout: &Value, cut: &Cut) -> Option<bool> {
        let Some((version, _)) = self.polls.origin(tag).filter(|(_, given)| given == rollout) else {
            return Some(false);
        };
        let state = &self.model.state;
        let logs = &self.model.logs;
        let group = logs.owner(selection.namespace);
        let given = logs.index_in(group, *version)?;
        let sources = state.sources(selection.namespace, cut);
        let is_relevant = |change: &Change| match &change.id {
            Id::Entry((namespace, _)) | Id::Namespace(namespace) => sources.contains(namespace),
            _ => change.action == "config.erase",
        };
        let between = state.lineage(logs, group, given.min(cut.index(group)), given.max(cut.index(group)));
        if !between.into_iter().flatten().any(is_relevant) {
            // A deleted namespace gets another tag when its history is removed.
            let last = state.changes(&Id::Namespace(selection.namespace.to_owned())).rfind(|it| cut.has(it.stamp.at));
            return last.is_none_or(|it| it.after.is_some()).then_some(true);
        }
        let revisions = |cut: &Cut| {
            let winners = state.winners(&selection.sources(state, cut), cut).into_iter();
            let selected = winners.filter(|(key, _)| key.starts_with(selection.prefix));
            Vec::from_iter(selected.filter_map(|(key, entry)| Some((key.to_owned(), entry?["revision"].clone()))))
        };
        (revisions(cut) != revisions(&logs.cut(group, given))).then_some(false)
    }
}
