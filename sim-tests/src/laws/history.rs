//! Checks all responses of a run: against the model, for delays, and for linearizability.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use confman::base::{GroupId, LogId};
use confman::model::Registry;

use super::linearizable::{self, Registers};
use super::timers::{self, Timeline};
use super::waiting::{self, Abilities};
use super::{Laws, clients, hooks, restored};
use crate::coverage;
use crate::history::{Answered, Exchange, History};
use crate::host::receivers::Message;
use crate::model::{self, Audited, Logs, Model, Restored};
use crate::runtime::elapsed;
use crate::trace::Trace;

/// A violation of a law that is checked on the whole history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broken {
    /// The time of the response that shows the violation. `None` if the state at the end of the run shows it.
    pub at: Option<Duration>,
    pub what: String,
    /// The events of the trace that show it.
    pub about: Vec<u64>,
}

/// The cluster at the end of a run.
#[derive(Default)]
pub struct Ending {
    pub registry: Arc<Registry>,
    /// The last entry of each group.
    pub heads: BTreeMap<GroupId, LogId>,
    pub audited: Audited,
    /// All that the receivers of hooks have got.
    pub messages: Vec<Message>,
    pub timeline: Timeline,
    pub abilities: Abilities,
    pub restored: Option<Restored>,
}

impl Broken {
    fn by(exchange: Option<&Exchange>, what: String) -> Broken {
        let at = exchange.map(Exchange::ended);
        Broken { at, what, about: exchange.map(|it| it.events.clone()).unwrap_or_default() }
    }
}

impl Laws {
    pub fn judge_history(&self, trace: &Trace, history: &History, ending: Ending) {
        let (exchanges, not_executed) = history.end();
        let mut violations = Vec::new();
        let mut note = |law, exchange, judged: Result<(), String>| {
            let new = judged.err().filter(|_| violations.iter().all(|(other, _)| *other != law));
            violations.extend(new.map(|what| (law, Broken::by(exchange, what))));
        };
        let entries = ending
            .heads
            .iter()
            .map(|(group, head)| Ok((*group, self.lock().durable.of(*group).committed_up_to(*head)?)));
        let replayed = entries.collect::<Result<_, String>>().map_err(|what| (None, what));
        let replayed =
            replayed.and_then(|it| Model::replay(Logs::new(ending.registry, it), &exchanges, &ending.audited));
        let mut model = replayed.map_err(|(exchange, what)| note(model::NAME, exchange, Err(what))).ok();
        let (mut registers, mut in_order) = (Registers::default(), Vec::from_iter(&exchanges));
        in_order.sort_by_key(|exchange| exchange.ended());
        for exchange in in_order {
            let told =
                exchange.response.as_ref().map(|(_, response)| Answered::of(exchange.node.unwrap_or(0), response));
            registers.add(exchange, told.as_ref());
            let Some(model) = &mut model else { continue };
            note(model::NAME, Some(exchange), model.judge_order(exchange));
            if let Some(told) = &told {
                trace.count("responses checked against the model");
                note(model::NAME, Some(exchange), model.judge(exchange, told));
                let waits = ending.abilities.check(model, exchange, told);
                note(waiting::NAME, Some(exchange), waits.map(|all| all.into_iter().for_each(|it| trace.count(it))));
            }
            coverage::of_exchange(trace, exchange, told.as_ref(), model.took_effect(exchange));
        }
        if let Some(model) = &mut model {
            for operation in &not_executed {
                let last = exchanges.iter().rfind(|exchange| exchange.operation == *operation);
                note(clients::LIBRARY, last, model.judge_not_executed(operation));
            }
            note(restored::NAME, None, ending.restored.map_or(Ok(()), |restored| model.judge_restored(&restored)));
            note(hooks::NAME, None, hooks::check_senders(&ending.messages));
            note(hooks::NAME, None, model.judge_messages(&ending.messages, &exchanges));
            note(timers::NAME, None, model.fired().iter().try_for_each(|(at, due)| ending.timeline.check(*at, *due)));
            coverage::of_reviews(trace, model.actions(), &ending.messages);
        }
        match registers.check() {
            Ok(searched) => searched.into_iter().for_each(|searched| trace.count(searched.count())),
            Err(broken) => violations.push((linearizable::NAME, broken)),
        }
        for (law, broken) in violations {
            self.lock().note(broken.at.unwrap_or_else(elapsed), Err((law, broken.what)), &broken.about);
        }
    }
}
