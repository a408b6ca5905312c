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
//! | `candidates.rs` | which instances can be canaries |
//! | `fates.rs` | when a canary can have vanished, left, or failed its requests |
//! | `health.rs` | when a canary must be healthy |

mod candidates;
mod collection;
mod failing;
mod fates;
mod health;
mod item;
mod lists;
mod status;

use std::time::Duration;

use confman_core::base::LogId;
use serde_json::Value;

use super::{CouldAsk, Machines, Polls};
use crate::lookup::Lookup;
use crate::model::request::{Op, Read, Step, Write};
use crate::model::state::{Cut, Id, text};
use crate::model::{Answered, Exchange, Model};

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
            Op::Read(Read::Recent { top, .. }) if told.status == 200 => self.check_failing(exchange, top, told),
            Op::Write(Write::Step(id, Step::Publish(_) | Step::PublishAtOnce(_))) => {
                self.check_publishing(exchange, &Id::Change(id.clone()))
            }
            _ => Ok(()),
        };
        judged.map_err(|what| exchange.describe(told, &what))
    }
}

impl Model {
    /// The states of a namespace from a version on that a node can have had by a time of the run, oldest first.
    pub(super) fn states_since(&self, namespace: &str, version: LogId, until: Duration) -> Vec<Cut> {
        let group = self.logs.owner(namespace);
        let from = self.logs.index_in(group, version).unwrap_or(0);
        let later = self.state.lineage(&self.logs, group, from, u64::MAX).into_iter().flatten().map(|it| it.stamp.at);
        let written = later.take_while(|at| self.logs.entry(*at).is_none_or(|logged| logged.seen <= until));
        let mut indexes = Vec::from_iter([from].into_iter().chain(written.map(|at| at.index.0)));
        indexes.dedup();
        indexes.into_iter().map(|index| self.logs.cut(group, index)).collect()
    }
}
