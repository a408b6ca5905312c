//! What a failed request has needed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_core::base::GroupId;

use super::{Failure, SAMPLED_WITHIN, Samples};
use crate::model::{Answered, Exchange, Model, Op, Read, Write};

/// A request without a response can occupy its node for this long.
const ABANDONED_FOR: Duration = Duration::from_secs(5);

/// See the module.
#[derive(Default)]
pub(super) struct Demand {
    /// The index that must be applied in each group that it reads or writes.
    pub entries: BTreeMap<GroupId, u64>,
    /// The groups whose leaders it needs.
    pub leaders: BTreeSet<GroupId>,
    /// Whether it needs all members of these groups.
    pub asks_all: bool,
    /// Whether the model knows it as a read. Polls and plans are reads with the method `POST`.
    pub is_read: bool,
    /// Whether its node gives up if other requests overtake it.
    pub can_be_overtaken: bool,
    /// The number of requests that can have waited for leaders at its arrival or at its end.
    pub rivals: usize,
}

impl Demand {
    /// For a request that the model does not know.
    pub fn of_unknown(failure: &Failure, samples: &Samples) -> Demand {
        let leaders = all_groups(failure, samples);
        Demand { leaders, asks_all: !failure.text.contains(" /health"), ..Demand::default() }
    }

    /// `all` are the exchanges of the run.
    pub fn of(
        failure: &Failure,
        samples: &Samples,
        model: &Model,
        exchange: &Exchange,
        told: &Answered,
        all: &[Exchange],
    ) -> Demand {
        let request = &exchange.request;
        let mut demand = Demand {
            is_read: !request.op.is_write(),
            can_be_overtaken: request.consul.is_some() || can_be_overtaken(&request.op),
            rivals: if failure.status == 503 { rivals(all, failure.began).max(rivals(all, failure.ended)) } else { 0 },
            ..Demand::default()
        };
        // The node can apply a split during the request.
        for at in [failure.began, failure.ended + SAMPLED_WITHIN] {
            let needs = match request.op {
                // A node without a leader ends its watches.
                Op::Read(Read::Watch { .. }) | Op::Write(Write::TestHook(_)) => None,
                _ => model.needs(exchange, told, samples.at(at).applied(failure.node, GroupId::MAIN)),
            };
            let Some(needs) = needs else {
                demand.leaders.extend(all_groups(failure, samples));
                demand.entries.extend(request.versions.iter().map(|it| (it.group(), it.index.0)));
                continue;
            };
            demand.entries.extend(needs.entries);
            demand.leaders.extend(needs.leaders);
            demand.asks_all |= !needs.members.is_empty();
        }
        demand
    }

    /// All groups that it uses.
    pub fn groups(&self) -> BTreeSet<GroupId> {
        self.entries.keys().chain(&self.leaders).copied().chain([GroupId::MAIN]).collect()
    }
}

pub(super) fn all_groups(failure: &Failure, samples: &Samples) -> BTreeSet<GroupId> {
    samples.at(failure.ended + SAMPLED_WITHIN).groups.iter().copied().chain([GroupId::MAIN]).collect()
}

/// These writes check a state and repeat that a few times if it has changed. These reads choose a moment, which the floor
/// of the history can pass.
fn can_be_overtaken(op: &Op) -> bool {
    matches!(op, Op::Write(Write::SetPolicy { .. } | Write::SetNamespace { parents: Some(_), .. }))
        || matches!(op, Op::Read(Read::Namespaces(..) | Read::Plan(_)))
}

fn rivals(all: &[Exchange], at: Duration) -> usize {
    let end = |it: &Exchange| it.response.as_ref().map_or(it.began + ABANDONED_FOR, |(ended, _)| *ended);
    let in_flight = all.iter().filter(|it| it.began <= at && at <= end(it));
    in_flight.filter(|it| it.request.op.is_write() || it.request.is_linearizable).count()
}
