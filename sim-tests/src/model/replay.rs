//! Performs the committed writes in their order, each with its credential, its idempotency key and its group.

use std::collections::{BTreeMap, BTreeSet};

use confman::base::{GroupId, LogId, WallTime};
use serde_json::Value;

use super::access::Secrets;
use super::logs::{Does, Logs};
use super::pattern::Variables;
use super::request::{Op, Write, is_within};
use super::state::{Id, Stamp, State};
use super::writes::Writing;
use super::{Expected, Model, real_time};
use crate::history::{Answered, Exchange};
use crate::lookup::Lookup;

/// What became of the writes.
#[derive(Default)]
pub struct Executions {
    /// By request: the version and the response for each of its log entries. A node may propose a write again.
    responses: Lookup<String, Vec<(LogId, Expected)>>,
    /// The log entry that has changed something: by request, and by operation.
    effects: Lookup<String, LogId>,
    of_operations: Lookup<String, LogId>,
    pub level_raised: Option<LogId>,
}

struct Replay<'a> {
    logs: &'a Logs,
    audited: &'a BTreeSet<LogId>,
    state: State,
    secrets: Secrets,
    executions: Executions,
    /// The first request and response, by principal and idempotency key. Each group has its own.
    receipts: BTreeMap<(String, String), Vec<Receipt<'a>>>,
    /// The prefixes of all splits that were asked for so far.
    splitting: Vec<&'a String>,
}

type Receipt<'a> = (LogId, &'a Write, Expected);

impl Executions {
    pub fn effect_of(&self, request: &str) -> Option<LogId> {
        self.effects.get(request).copied()
    }

    pub fn effect_of_operation(&self, operation: &str) -> Option<LogId> {
        self.of_operations.get(operation).copied()
    }

    pub fn check(&self, exchange: &Exchange, told: &Answered) -> Result<(), String> {
        let check = |(version, expected): &(LogId, Expected)| {
            expected.check(&exchange.request, told, &mut Variables::default())?;
            let is_due = !matches!(told.slug(), "unauthorized" | "different-groups");
            if is_due && told.version != Some(*version) {
                Err(format!("its version must be {version}"))
            } else {
                Ok(())
            }
        };
        let all = self.responses.get(&exchange.id).into_iter().flatten().map(check);
        all.reduce(Result::or).unwrap_or_else(|| Err("no committed entry has this write".to_owned()))
    }
}

impl Model {
    /// Where the contract leaves a choice, `audited` tells whether a write has changed anything: it has the revisions
    /// of the audit log. The error has the request that shows a violation.
    pub fn replay<'a>(
        logs: Logs,
        exchanges: &'a [Exchange],
        audited: &BTreeSet<LogId>,
    ) -> Result<Model, (Option<&'a Exchange>, String)> {
        let by_id: Lookup<&str, &Exchange> =
            exchanges.iter().map(|exchange| (exchange.id.as_str(), exchange)).collect();
        let (state, secrets, executions, receipts, splitting) = Default::default();
        let mut replay = Replay { logs: &logs, audited, state, secrets, executions, receipts, splitting };
        let mut born_at = BTreeMap::new();
        // No write of a group depends on one of another group after its split.
        for (group, entries) in &logs.entries {
            let mut time: WallTime = born_at.get(group).copied().unwrap_or_default();
            for (at, logged) in entries {
                time = time.max(logged.stamp);
                let stamp = |request: &str| Stamp { at: *at, time, actor: String::new(), request: request.to_owned() };
                if *group == GroupId::MAIN {
                    replay.secrets.expire(*at, time);
                    for born in logs.groups().skip(1).filter(|born| logs.birth(*born) == at.index.0) {
                        born_at.insert(born, time);
                        replay.state.change(&stamp(""), "group.split", "", Id::Group(born.to_string()), None);
                    }
                }
                match &logged.does {
                    Does::Request(id) => {
                        let exchange =
                            *by_id.get(id.as_str()).ok_or((None, format!("nobody has sent {id}, at {at}")))?;
                        let failed = |what| (Some(exchange), format!("{what}\n  {id}: {}", exchange.text));
                        replay.execute(exchange, stamp(id)).map_err(failed)?;
                    }
                    Does::RaiseLevel => _ = replay.executions.level_raised.get_or_insert(*at),
                    Does::Prepare(prefixes) => replay.splitting.extend(prefixes),
                    Does::Nothing | Does::Trim(_) | Does::Born(_) => {}
                }
            }
        }
        let Replay { mut state, secrets, executions, .. } = replay;
        state.sort_by_time();
        Ok(Model { logs, state, secrets, executions, shown: Default::default(), learned: Default::default() })
    }
}

impl<'a> Replay<'a> {
    fn execute(&mut self, exchange: &'a Exchange, mut stamp: Stamp) -> Result<(), String> {
        let (request, at, changes) = (&exchange.request, stamp.at, self.state.changes.len());
        let Op::Write(write) = &request.op else { return Err(format!("a read is in the log, at {at}")) };
        if request.op.level() > 1 && self.executions.level_raised.is_none() {
            return Err(format!("it needs the new formats, and is in the log at {at} before the upgrade has ended"));
        }
        let response = self.respond(exchange, write, &mut stamp);
        self.executions.responses.entry(exchange.id.clone()).or_default().extend(response);
        if self.state.changes.len() == changes {
            return Ok(());
        }
        self.executions.effects.insert(exchange.id.clone(), at);
        if let Some(first) = self.executions.of_operations.insert(exchange.operation.clone(), at) {
            return Err(format!("{} has taken effect twice: at {first} and at {at}", exchange.operation));
        }
        Ok(())
    }

    /// `None` if the log entry decides nothing.
    fn respond(&mut self, exchange: &'a Exchange, write: &'a Write, stamp: &mut Stamp) -> Option<(LogId, Expected)> {
        let (request, at) = (&exchange.request, stamp.at);
        let caller = self.secrets.caller(&request.credential).filter(|_| self.secrets.refusals(request).is_empty())?;
        if at.group() == GroupId::MAIN && self.secrets.ended(&request.credential).is_some() {
            return Some((at, Expected::problem(401, "unauthorized")));
        }
        stamp.actor.clone_from(&caller.principal);
        let receipt = request.idempotency_key.clone().map(|key| (caller.principal.clone(), key));
        let mut earlier = receipt.iter().filter_map(|receipt| self.receipts.get(receipt)).flatten();
        if let Some((first, same, expected)) = earlier.find(|it| self.logs.index_in(at.group(), it.0).is_some()) {
            let mismatch = (at, Expected::problem(422, "idempotency-mismatch"));
            return Some(if *same == write { (*first, expected.clone()) } else { mismatch });
        }
        let is_quota = matches!(write, Write::SetQuota { .. });
        let namespaces = if let Write::CreateKey { .. } = write { Vec::new() } else { request.op.namespaces() };
        let groups = BTreeSet::from_iter(namespaces.iter().flat_map(|it| self.logs.owners(it, is_quota, at)));
        let is_cut = |prefix: &&String| **prefix != namespaces[0] && is_within(prefix, namespaces[0]);
        let took_effect = self.audited.contains(&at);
        if groups.len() > 1 || (is_quota && !took_effect && self.splitting.iter().any(is_cut)) {
            return Some((at, Expected::problem(422, "different-groups")));
        }
        if groups.first().is_some_and(|group| *group != at.group()) {
            return None;
        }
        let floor = self.logs.floor(at.group(), at.index.0);
        let expected = Writing { state: &mut self.state, caller, stamp, floor, took_effect }.write(write);
        if expected.status / 100 == 2 {
            self.secrets.change(exchange, write, stamp, expected.body.get("apiKey").unwrap_or(&Value::Null));
        }
        if let Some(receipt) = receipt {
            self.receipts.entry(receipt).or_default().push((at, write, expected.clone()));
        }
        Some((at, expected))
    }
}

impl Model {
    /// Checks that a write is later than all changes that its session has seen.
    pub fn judge_order(&self, exchange: &Exchange) -> Result<(), String> {
        let Some(at) = self.executions.effect_of(&exchange.id) else { return Ok(()) };
        let seen = real_time::last_change(&self.state, &exchange.request.session);
        match seen.zip(self.state.time_at(at.group(), at.index.0)).filter(|(seen, time)| time <= seen) {
            Some((seen, time)) => Err(format!(
                "{at} has the time {time}, and its session has seen a change of {seen}\n  {}: {}",
                exchange.id, exchange.text
            )),
            None => Ok(()),
        }
    }
}
