//! Checks all responses of a run: against the model, for delays, and for linearizability.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use confman_core::base::{GroupId, LogId};
use confman_core::model::Registry;

use super::linearizable::{self, Registers, Searched};
use super::responses::causes;
use super::timers::{self, Timeline};
use super::unavailable::{self, Circumstances};
use super::waiting::{self, Abilities};
use super::{
    Laws, Violation, applications, clients, clocks, fleets, hooks, restored, rollouts, story, tickets, tokens,
};
use crate::confidential::ADMIN_KEY;
use crate::coverage::{self, FaultSpan};
use crate::exemptions::Exemption;
use crate::host::clock::true_wall_at;
use crate::host::issuer::Fetch;
use crate::host::net::Disturbed;
use crate::laws::History;
use crate::model::{
    self, Answered, Audited, ErasedValue, Exchange, HookTests, Logs, Machines, Model, PageEnds, Polls, Reports,
    Restored,
};
use crate::plain::Plain;
use crate::receiver::Message;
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
    pub settings: BTreeMap<String, String>,
    pub registry: Arc<Registry>,
    /// The last entry of each group.
    pub heads: BTreeMap<GroupId, LogId>,
    pub audited: Audited,
    /// All that the receivers of hooks have got.
    pub messages: Vec<Message>,
    pub fetches: Vec<Fetch>,
    /// The faults of the network.
    pub disturbed: Disturbed,
    pub machines: Machines,
    pub timeline: Timeline,
    pub abilities: Abilities,
    pub restored: Option<Restored>,
    pub faults: Vec<FaultSpan>,
}

impl Broken {
    fn by(exchange: Option<&Exchange>, what: String) -> Broken {
        let at = exchange.map(Exchange::ended);
        Broken { at, what, about: exchange.map(|it| it.events.clone()).unwrap_or_default() }
    }
}

impl Laws {
    /// Returns the erased values that no file may have.
    pub fn judge_history(&self, trace: &Trace, history: &History, ending: Ending) -> Vec<ErasedValue> {
        let (exchanges, not_executed) = history.end();
        let recorded = std::mem::take(&mut self.lock().circumstances);
        let mut circumstances = Circumstances { disturbed: ending.disturbed, ..recorded };
        let mut violations: Vec<(_, _, _)> = Vec::new();
        let mut note =
            |law, exchange: Option<&Exchange>, judged: Result<(), String>| {
                // The model has several checks of one response.
                if law != model::NAME {
                    self.count(law);
                }
                let new = judged.err().filter(|_| violations.iter().all(|(other, ..)| *other != law));
                violations.extend(new.map(|what| {
                    (law, Broken::by(exchange, what), exchange.map(|it| (it.request.clone(), it.id.clone())))
                }));
            };
        let entries = ending
            .heads
            .iter()
            .map(|(group, head)| Ok((*group, self.lock().durable.of(*group).committed_up_to(*head)?)));
        let replayed = entries.collect::<Result<_, String>>().map_err(|what| (None, what));
        let replayed = replayed.and_then(|entries| {
            let mut logs = Logs::new(ending.registry, entries);
            let has = |name: &str, wanted: &str| ending.settings.get(name).is_some_and(|value| value == wanted);
            logs.withholds_sources = has("protocols.spring", "off") || has("protocols.springSources", "reviewed");
            Model::replay(logs, &exchanges, &ending.audited)
        });
        let mut model = replayed.map_err(|(exchange, what)| note(model::NAME, exchange, Err(what))).ok();
        if let Some(model) = &mut model {
            model.settings = ending.settings;
        }
        let (mut registers, mut in_order) = (Registers::default(), Vec::from_iter(&exchanges));
        in_order.sort_by_key(|exchange| exchange.ended());
        let polls = Polls::new(&exchanges);
        let machines = &ending.machines;
        let could_ask = &|node, other, during| ending.abilities.could_ask(node, other, during);
        let mut tests = HookTests::new(&ending.messages, machines, could_ask);
        let mut page_ends = PageEnds::default();
        for exchange in in_order {
            let told =
                exchange.response.as_ref().map(|(_, response)| Answered::of(exchange.node.unwrap_or(0), response));
            registers.add(exchange, told.as_ref());
            let Some(model) = &mut model else { continue };
            model.note_crash(exchange);
            note(model::NAME, Some(exchange), model.judge_order(exchange));
            note(model::NAME, Some(exchange), model.judge_profiles(exchange).and(model.judge_makers(exchange)));
            if let Some(time) = model.time_of_effect(exchange) {
                let lag = (!machines.clock_error.is_zero()).then_some(machines.clock_lag);
                let judged = clocks::check_present(time, true_wall_at(exchange.began), lag);
                let since = exchange.began.saturating_sub(clocks::READ_WITHIN);
                if judged.is_err()
                    && machines.boots.keys().any(|node| machines.has_restarted(*node, since, exchange.ended()))
                {
                    model.excuses().grant(Exemption::UnreadClocks);
                } else {
                    note(clocks::PRESENT, Some(exchange), judged);
                }
            }
            if let Some(told) = &told {
                trace.count("responses checked against the model");
                self.count(model::NAME);
                note(model::NAME, Some(exchange), model.judge(exchange, told));
                let is_checked = exchange.request.ticket.is_none() && !model.is_switched_off(&exchange.request);
                if is_checked && let Some(token) = model.token(&exchange.request) {
                    note(
                        tokens::NAME,
                        Some(exchange),
                        tokens::check(exchange, told, token, &ending.fetches, &exchanges, model.excuses()),
                    );
                }
                let uses = tickets::check_use(exchange, told, &exchanges, model, &ending.abilities, machines.drift);
                note(tickets::NAME, Some(exchange), uses);
                coverage::of_credential(trace, exchange, told);
                note(unavailable::NAME, Some(exchange), circumstances.check(trace, model, exchange, told, &exchanges));
                let reports = Reports { model, polls: &polls, machines, could_ask };
                note(model::NAME, Some(exchange), reports.judge(exchange, told, &mut page_ends));
                let mut before_message = None;
                note(model::NAME, Some(exchange), tests.judge(model, exchange, told).map(|it| before_message = it));
                let waits = ending.abilities.check(model, before_message.as_ref().unwrap_or(exchange), told);
                note(waiting::NAME, Some(exchange), waits.map(|all| all.into_iter().for_each(|it| trace.count(it))));
                trace.count_response(model::kind_of(&exchange.request, told), &model.excuses().take());
            }
            coverage::of_outcome(trace, exchange, told.as_ref(), &ending.faults);
            coverage::of_exchange(trace, exchange, told.as_ref(), model.took_effect(exchange));
        }
        if let Some(model) = &mut model {
            note(unavailable::NAME, None, circumstances.check_rest(trace));
            for operation in &not_executed {
                let last = exchanges.iter().rfind(|exchange| exchange.operation == *operation);
                note(clients::LIBRARY, last, model.judge_not_executed(operation));
            }
            note(causes::ALARMS, None, circumstances.check_outages());
            if let Some(restored) = &ending.restored {
                note(restored::NAME, None, model.judge_restored(restored));
                trace.count_response("restored state".to_owned(), &model.excuses().take());
            }
            note(hooks::NAME, None, hooks::check_senders(&ending.messages));
            note(hooks::NAME, None, model.judge_messages(&ending.messages, &exchanges));
            note(timers::NAME, None, model.fired().iter().try_for_each(|(at, due)| ending.timeline.check(*at, *due)));
            note(hooks::NAME, None, tests.judge_rest(&exchanges));
            let reports = Reports { model, polls: &polls, machines, could_ask };
            note(rollouts::CAUSES, None, reports.judge_picks());
            note(rollouts::CAUSES, None, reports.judge_fates(&|during| circumstances.reachable(during)));
            note(rollouts::CAUSES, None, model.judge_endings(&reports));
            note(fleets::SHARE, None, model.judge_shares(&polls));
            note(rollouts::EVIDENCE, None, model.judge_evidence(&polls, || trace.count("stages passed on evidence")));
            coverage::of_reviews(trace, model.actions(), &ending.messages);
            model.situations(&exchanges).for_each(|situation| trace.reach(coverage::number_of(situation)));
            let (lives, late) = history.applications();
            for _ in lives.iter().flat_map(|life| &life.values) {
                trace.count("values of applications checked");
                self.count(applications::HOLDS);
            }
            let wrong =
                lives.iter().find_map(|it| Some((applications::HOLDS, it.follows.path(), model.judge_life(it).err()?)));
            for (law, path, (at, what)) in
                wrong.into_iter().chain(late.map(|it| (applications::CURRENT, it.path, (it.at, it.what))))
            {
                let read = model::parse(&Plain::get("").to_http(&path, ADMIN_KEY)).map(|read| (read, String::new()));
                violations.push((law, Broken { at: Some(at), what, about: Vec::new() }, read));
            }
        }
        match registers.check() {
            Ok(searches) => {
                for searched in searches {
                    let excuse = (searched == Searched::Inconclusive).then_some(Exemption::LongSearch);
                    trace.count_response("history of an entry".to_owned(), &excuse.into_iter().collect());
                    self.count(linearizable::NAME);
                }
            }
            Err(broken) => violations.push((linearizable::NAME, broken, None)),
        }
        for (law, Broken { at, what, about }, of) in violations {
            let mut violation = Violation { law, at: at.unwrap_or_else(elapsed), what, causes: Vec::new() };
            if let Some((model, (request, id))) = model.as_ref().zip(of) {
                story::add(&mut violation, model, &request, &id, &exchanges);
            }
            self.lock().record(violation, &about);
        }
        let erased = model.as_ref().map(|model| model.erased_values(&exchanges)).unwrap_or_default();
        self.lock().model = model;
        erased
    }

    fn count(&self, law: &'static str) {
        self.judge(elapsed(), law, Ok(()));
    }

    /// The model, once it has checked the history.
    pub fn take_model(&self) -> Option<Model> {
        self.lock().model.take()
    }

    /// The entries of a group up to one that was on a disk.
    pub fn log_up_to(&self, last: LogId) -> Vec<(LogId, model::Logged)> {
        self.lock().durable.of(last.group()).committed_up_to(last).unwrap_or_default()
    }
}
