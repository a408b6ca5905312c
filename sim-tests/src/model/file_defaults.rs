//! What a request for a file gets if it lacks the parameters `effective` and `required`. That depends on the format level.
//!
//! Source: "Files" in the guide on the REST API.

use confman_core::base::{GroupId, Level, LogId};

use super::logs::Does;
use super::reads::Reading;
use super::request::{Filter, Read, Request};
use super::state::{Cut, Id};

impl Reading<'_> {
    /// Checks a file by the rules of each level that its node can have had.
    pub(super) fn check_at_levels(&mut self, read: &Read, group: GroupId) -> Result<(), String> {
        let index_of = |version: LogId| self.logs.index_in(group, version);
        let raises = self.logs.entries.values().flatten().filter_map(|(id, logged)| match logged.does {
            Does::RaiseLevel(level) => Some((level, *id)),
            _ => None,
        });
        let raised =
            raises.clone().filter(|(level, _)| *level >= Level::WHOLE_FILES).filter_map(|(_, id)| index_of(id)).min();
        let is_raised_at =
            |version| raised.is_some_and(|raised| index_of(version).is_some_and(|index| index >= raised));
        let was_served_below =
            raises.clone().any(|(level, _)| (Level::OLDEST_SERVED..Level::WHOLE_FILES).contains(&level));
        let may_be_below = was_served_below && !self.bounds.iter().any(|bound| is_raised_at(bound.version));
        if !may_be_below {
            return self.check_read(read, group);
        }
        let may_be_raised = self.told.version.map_or(raised.is_some(), is_raised_at);

        let mut below = Request { implies_namespace: false, is_in_upgrade: may_be_raised, ..self.request.clone() };
        below.is_effective &= !below.implies_effective;
        let mut checked = Reading { request: &below, learned: &mut *self.learned, ..*self }.check_read(read, group);
        if checked.is_err() && may_be_raised {
            let raised = Request { is_in_upgrade: true, ..self.request.clone() };
            checked = Reading { request: &raised, learned: &mut *self.learned, ..*self }.check_read(read, group);
        }
        checked
    }

    /// Whether the response must be 404, because the namespace of a file does not exist. A file of the past is also
    /// served if it has entries.
    pub(super) fn lacks_implied_namespace(&self, filter: &Filter, applied: &Cut, shown: &Cut) -> bool {
        let namespace = &filter.namespace;
        let is_absent = |cut: &Cut| self.state.row(&Id::Namespace(namespace.clone()), cut).is_none();
        let is_other_refusal = [400, 403, 413, 422].contains(&self.told.status.as_u16());
        if !self.request.implies_namespace || is_other_refusal || !is_absent(applied) {
            return false;
        }
        if filter.at.is_none() {
            return true;
        }
        // For the past, a node looks for the namespace only after it has read the entries.
        let during = self.shown.during(self.state, self.logs, namespace, self.exchange);
        self.state.effective(namespace, shown).is_empty() && (self.told.status == 404 || during.iter().all(is_absent))
    }
}
