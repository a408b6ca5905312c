//! The splits in the log of group 0: which ones are refused, and what the one in progress forbids.
//!
//! Source: the guide on Raft groups, "Split".

use confman_core::base::{GroupId, LogId};

use super::logs::{Does, Logs};
use super::replay::Audited;
use super::reviews::obstacle_to_split;
use super::routes::{Routes, Take};
use super::state::State;

/// The splits up to an entry of group 0.
#[derive(Default)]
pub struct Splits {
    /// The routes after the split in progress.
    pub planned: Routes,
    phase: Option<Phase>,
    /// The group of the last split that was not refused. A cancelled split uses up its number.
    last: GroupId,
    /// The last step that removes its rows from group 0.
    last_sweep: Option<LogId>,
}

#[derive(Clone, Copy, PartialEq)]
enum Phase {
    Preparing,
    Starting,
}

impl Splits {
    /// Whether voters may be copying rows. Group 0 removes no history then.
    pub fn is_copying(&self) -> bool {
        self.phase.is_some()
    }

    /// Whether a further step removes rows after this entry of group 0. A new leader can propose one step too many.
    pub fn is_sweeping(&self, at: LogId) -> bool {
        self.last_sweep.is_some_and(|last| at < last)
    }

    /// Begins a split, unless it must be refused.
    pub fn prepare(&mut self, take: &Take, state: &State, at: LogId) {
        let group = GroupId(self.last.0 + 1);
        let mut planned = self.planned.clone();
        planned.0.push((group, take.clone()));
        if !self.is_copying() && self.planned.can_give(take) && obstacle_to_split(state, &planned, at).is_none() {
            *self = Splits { planned, phase: Some(Phase::Preparing), last: group, last_sweep: None };
        }
    }

    pub fn cancel(&mut self, group: GroupId) {
        if self.phase == Some(Phase::Preparing) && group == self.last {
            self.planned.0.pop();
            self.phase = None;
        }
    }

    /// Checks the entry at which the cluster has given these routes to a group.
    pub fn switch(&mut self, routes: &(GroupId, Take), state: &State, at: LogId) -> Result<(), String> {
        let prepared = self.planned.0.last().filter(|_| self.phase == Some(Phase::Preparing));
        if prepared != Some(routes) {
            return Err(format!("the split at {at} has made {routes:?}, and the split in progress is {prepared:?}"));
        }
        if let Some(id) = obstacle_to_split(state, &self.planned, at) {
            return Err(format!("the split at {at} must be refused, because it cuts through {id:?}"));
        }
        self.phase = Some(Phase::Starting);
        Ok(())
    }

    /// A majority has the new group on disk.
    pub fn born(&mut self, group: GroupId, logs: &Logs, at: LogId) {
        if self.phase == Some(Phase::Starting) && group == self.last {
            let later = logs.entries[&GroupId::MAIN].iter().skip_while(|(id, _)| *id <= at);
            let own = later.take_while(|(_, logged)| !matches!(logged.does, Does::Born(other) if other != group));
            self.last_sweep = own.filter(|(_, logged)| logged.does == Does::Sweep).map(|(id, _)| *id).last();
            self.phase = None;
        }
    }
}

/// Whether group 0 still removes the rows of the last split when it applies the request for the next one.
///
/// A further step of the removal shows that. But a new leader can propose one step too many. So the audit log overrules
/// it, if it names this request as the origin of a group.
pub fn is_cleaning(logs: &Logs, audited: &Audited, at: LogId, request: &str) -> bool {
    let later = logs.entries[&GroupId::MAIN].iter().skip_while(|(id, _)| *id <= at).map(|(_, logged)| &logged.does);
    let has_more_steps = later.clone().take_while(|does| !matches!(does, Does::Born(_))).any(|it| *it == Does::Sweep);
    let is_repeated =
        later.clone().any(|does| matches!(does, Does::Prepare { request: other, .. } if other == request));
    let has_made_group =
        audited.values().flatten().any(|it| it["action"] == "group.split" && it["requestId"] == request);
    has_more_steps && (is_repeated || !has_made_group)
}
