//! Checks what nodes make of the reports of instances. Source: the guides on instances and rollouts.
//!
//! Reports are not in the log, but the history has each poll. A response must follow from one choice among the polls
//! that were in flight, and among the states that were current, during its request.
//!
//! | file | purpose |
//! |---|---|
//! | `collection.rs` | which reports a node can have collected, and which it must have |
//! | `status.rs` | whether a process runs what it should |
//! | `item.rs` | the members of one listed instance |
//! | `lists.rs` | the pages of instances and of canaries |
//! | `failing.rs` | the instances that the recent revisions name as failing |
//! | `stopped.rs` | the instances that a write would stop |
//! | `candidates.rs` | which instances can be canaries |
//! | `objections.rs` | when they cannot vouch for a change |
//! | `default_stages.rs` | when a write that asks for default stages must be refused |
//! | `fates.rs` | when a canary can have vanished, left, or failed its requests |
//! | `health.rs` | when a canary must be healthy |

mod candidates;
mod collection;
mod default_stages;
mod failing;
mod fates;
mod health;
mod item;
mod lists;
mod objections;
mod status;
mod stopped;

use std::time::Duration;

use confman_core::base::{GroupId, Level, LogId};
use serde_json::Value;

use super::{CouldAsk, Machines, Polls};
use crate::lookup::Lookup;
use crate::model::request::{Op, Read, Step, Write};
use crate::model::state::{Cut, Id, text};
use crate::model::{Answered, Does, Exchange, Model};

/// The namespace, the name and the principal of an instance. Lists have this order.
type Key<'a> = [&'a str; 3];

/// All that is needed to check a use of reports.
pub struct Reports<'a> {
    pub model: &'a Model,
    pub polls: &'a Polls<'a>,
    pub machines: &'a Machines,
    pub could_ask: CouldAsk<'a>,
}

/// The last item before each cursor of a list.
#[derive(Default)]
pub struct PageEnds(Lookup<String, Value>);

fn key_of_item(item: &Value) -> Key<'_> {
    ["namespace", "name", "principal"].map(|member| text(&item[member]))
}

fn key_of_canary(canary: &Value) -> Key<'_> {
    [0, 1, 2].map(|n| text(&canary[n]))
}

impl Reports<'_> {
    /// Checks a response that the model allows otherwise. Responses must come in the order of their times.
    pub fn judge(&self, exchange: &Exchange, told: &Answered, ends: &mut PageEnds) -> Result<(), String> {
        let judged = match &exchange.request.op {
            Op::Read(read @ (Read::Instances(_) | Read::Canaries(_))) if told.status == 200 => {
                self.check_list(exchange, read, told, ends)
            }
            Op::Read(Read::Plan(_) | Read::Resource(Id::Change(_))) => self.check_stopped(exchange, told),
            Op::Read(Read::Recent { top, .. }) if told.status == 200 => self.check_failing(exchange, top, told),
            Op::Write(Write::Step(id, Step::Publish(_) | Step::PublishAtOnce(_))) => {
                self.check_publishing(exchange, &Id::Change(id.clone()))
            }
            _ => Ok(()),
        };
        judged.and_then(|()| self.check_default_stages(exchange, told)).map_err(|what| exchange.describe(told, &what))
    }
}

impl Model {
    /// The entry with which group 0 has reached format level 7.
    pub(super) fn raise_to_default_stages(&self) -> Option<LogId> {
        let entries = &self.logs.entries[&GroupId::MAIN];
        let raises = |does: &Does| matches!(does, Does::RaiseLevel(level) if *level >= Level::DEFAULT_STAGES);
        entries.iter().find(|(_, logged)| raises(&logged.does)).map(|(at, _)| *at)
    }

    /// Whether a policy says something about unchecked instances or Spring, and its node may not know format level 7 yet.
    pub(in crate::model) fn may_be_early_for_unchecked(&self, exchange: &Exchange) -> bool {
        let Op::Write(Write::SetPolicy { policy, .. }) = &exchange.request.op else { return false };
        // Another group follows the level of group 0 a moment later.
        let may_be_early = self.logs.has_served_without_kept_kinds()
            && (self.logs.has_groups() || self.shown_with_default_stages(exchange).is_none());
        may_be_early && !(policy["rolloutAcceptUnchecked"].is_null() && policy["spring"].is_null())
    }

    /// The newest version of group 0 that the node of a request had shown before it, if that has format level 7.
    fn shown_with_default_stages(&self, exchange: &Exchange) -> Option<LogId> {
        let raise = self.raise_to_default_stages().filter(|_| exchange.node.is_some())?;
        let mut shown = self.shown.before(exchange.node, exchange.began);
        shown.find(|version| version.group() == GroupId::MAIN && *version >= raise)
    }

    /// The states of a namespace from a version on that a node can have had by a time of the run, oldest first.
    pub(in crate::model) fn states_since(&self, namespace: &str, version: LogId, until: Duration) -> Vec<Cut> {
        let group = self.logs.owner(namespace);
        let from = self.logs.index_in(group, version).unwrap_or(0);
        let later = self.state.lineage(&self.logs, group, from, u64::MAX).into_iter().flatten().map(|it| it.stamp.at);
        let written = later.take_while(|at| self.logs.entry(*at).is_none_or(|logged| logged.seen <= until));
        let mut indexes = Vec::from_iter([from].into_iter().chain(written.map(|at| at.index.0)));
        indexes.dedup();
        indexes.into_iter().map(|index| self.logs.cut(group, index)).collect()
    }
}
