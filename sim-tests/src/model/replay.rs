//! Performs the committed writes in their order, each with its credential, its idempotency key and its group.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_core::base::{GroupId, Level, LogId, WallTime};
use confman_core::model::Action;
use serde_json::Value;

use super::access::{Caller, Secrets};
use super::attempts::Attempts;
use super::environments::is_secret;
use super::logs::{Checked, Does, Logged, Logs};
use super::members::MemberAudit;
use super::pattern::Variables;
use super::request::{Condition, Name, Op, Request, Step, Write};
use super::splits::{self, Splits};
use super::state::{Change, Id, Stamp, State, text};
use super::writes::Writing;
use super::{Expected, Model, consul, real_time, reviews};
use crate::exemptions::Excuses;
use crate::lookup::Lookup;
use crate::model::{Answered, Exchange, version_of};

/// The audit log of the cluster, by revision.
pub type Audited = BTreeMap<LogId, Vec<Value>>;

/// What became of the writes.
#[derive(Default)]
pub struct Executions {
    /// By request: the version and the response for each of its log entries. A node may propose a write again.
    responses: Lookup<String, Vec<(LogId, Expected)>>,
    /// The same for a write with values whose idempotency key has a receipt. Its leader proposes nothing.
    repeats: Lookup<String, Vec<(LogId, Expected)>>,
    /// The log entry that has changed something: by request, and by operation.
    effects: Lookup<String, LogId>,
    of_operations: Lookup<String, LogId>,
    /// The entries that have created or replaced the keyring.
    pub keyrings: Vec<LogId>,
    /// The entries of group 0 after which a split is in progress, each with the time at which it was first on a disk.
    pub splitting: Vec<(LogId, Duration)>,
    /// The format level of each group.
    pub levels: BTreeMap<GroupId, Level>,
    /// See [`Model::fired`].
    pub fired: Vec<(LogId, WallTime)>,
    /// What leaders have decided about rollouts, each with the time of the run.
    pub decisions: Vec<(Duration, reviews::Decision)>,
}

struct Replay<'a> {
    logs: &'a Logs,
    audited: &'a Audited,
    state: State,
    secrets: Secrets,
    executions: Executions,
    /// The first request and response, by principal and idempotency key. Each group has its own.
    receipts: BTreeMap<(String, String), Vec<Receipt<'a>>>,
    splits: Splits,
    /// The format level of group 0. No split happens below the oldest served one.
    level: Level,
    /// Those of the current write.
    excuses: Excuses,
}

type Receipt<'a> = (LogId, &'a Request, Expected);

impl Executions {
    pub fn effect_of(&self, request: &str) -> Option<LogId> {
        self.effects.get(request).copied()
    }

    pub fn effect_of_operation(&self, operation: &str) -> Option<LogId> {
        self.of_operations.get(operation).copied()
    }

    /// The statuses with which the log has responded to a request.
    pub fn statuses_of(&self, request: &str) -> Vec<u16> {
        self.responses.get(request).into_iter().flatten().map(|(_, expected)| expected.status).collect()
    }

    pub fn check(&self, exchange: &Exchange, told: &Answered, excuses: &Excuses) -> Result<(), String> {
        let check = |(version, expected): &(LogId, Expected)| {
            expected.check(&exchange.request, told, &mut Variables::default())?;
            let is_of_other_admin = matches!(exchange.request.op, Op::Write(Write::SetHook(..) | Write::SetGrant(..)))
                && told.status == 403;
            let is_due = !matches!(told.slug(), "unauthorized" | "different-groups")
                && !is_of_other_admin
                && expected.status != Expected::UNSURE;
            if is_due && told.version != Some(*version) {
                return Err(format!("its version must be {version}"));
            }
            if let Some(excuse) = expected.excuse {
                excuses.grant(excuse);
            }
            Ok(())
        };
        let all =
            [&self.responses, &self.repeats].into_iter().filter_map(|all| all.get(&exchange.id)).flatten().map(check);
        all.reduce(Result::or)
            .unwrap_or_else(|| Err("nothing explains that response, and no committed entry has this write".to_owned()))
    }
}

impl Model {
    /// Where the contract leaves a choice, `audited` tells whether a write has changed anything. It also has the ids
    /// and digests of change requests. The error has the request that shows a violation.
    pub fn replay<'a>(
        logs: Logs,
        exchanges: &'a [Exchange],
        audited: &Audited,
    ) -> Result<Model, (Option<&'a Exchange>, String)> {
        let by_id: Lookup<&str, &Exchange> =
            exchanges.iter().map(|exchange| (exchange.id.as_str(), exchange)).collect();
        let mut replay = Replay {
            logs: &logs,
            audited,
            state: Default::default(),
            secrets: Secrets::new(exchanges),
            executions: Default::default(),
            receipts: Default::default(),
            splits: Default::default(),
            level: Level::FIRST,
            excuses: Excuses::default(),
        };
        let mut members = MemberAudit::default();
        let mut born_at = BTreeMap::new();
        let mut dry_runs: BTreeMap<LogId, Vec<&Exchange>> = BTreeMap::new();
        for exchange in exchanges.iter().filter(|exchange| exchange.request.is_dry_run || is_refused_erasure(exchange))
        {
            if let Some(version) = exchange.response.as_ref().and_then(|(_, response)| version_of(response)) {
                dry_runs.entry(version).or_default().push(exchange);
            }
        }
        let mut repeatable: BTreeMap<&str, Vec<&Exchange>> = BTreeMap::new();
        for exchange in exchanges.iter().filter(|exchange| !exchange.request.is_dry_run) {
            if let Some(key) = &exchange.request.idempotency_key
                && !exchange.request.op.contents().is_empty()
            {
                repeatable.entry(key).or_default().push(exchange);
            }
        }
        // No write of a group depends on one of another group after its split.
        for (group, entries) in &logs.entries {
            let mut time: WallTime = born_at.get(group).copied().unwrap_or_default();
            let mut attempts = Attempts::default();
            for (at, logged) in entries {
                time = time.max(logged.stamp);
                let stamp = |request: &str| Stamp {
                    at: *at,
                    time,
                    actor: String::new(),
                    request: request.to_owned(),
                    is_dry_run: false,
                    is_forbidden: false,
                    is_weak_source: false,
                    seen_secrets: Vec::new(),
                    asked: by_id.get(request).map(|exchange| exchange.began).unwrap_or_default(),
                    answered: by_id.get(request).and_then(|exchange| Some(exchange.response.as_ref()?.0)),
                };
                let checked = logged.checked.as_deref();
                if *group == GroupId::MAIN {
                    replay.secrets.expire(*at, time);
                    for routes @ (born, _) in logs.routes.0.iter().filter(|(born, _)| logs.birth(*born) == at.index.0) {
                        born_at.insert(*born, time);
                        let level = replay.executions.levels.get(group).copied().unwrap_or_default();
                        replay.executions.levels.insert(*born, level);
                        replay.splits.switch(routes, &replay.state, *at).map_err(|what| (None, what))?;
                        replay.state.change(&stamp(""), "group.split", "", Id::Group(born.to_string()), None);
                    }
                }
                match &logged.does {
                    Does::Request(id) => {
                        let exchange =
                            *by_id.get(id.as_str()).ok_or((None, format!("nobody has sent {id}, at {at}")))?;
                        let failed = |what| (Some(exchange), format!("{what}\n  {id}: {}", exchange.text));
                        if time == WallTime::default() {
                            return Err(failed(format!("its entry {at} has the time {time}")));
                        }
                        attempts.add(id, *at, replay.state.changes.len()).map_err(failed)?;
                        replay.execute(exchange, stamp(id), logged).map_err(failed)?;
                        // An erasure changes the receipts of change requests. A repeat may have a new credential.
                        let concerns_all = matches!(
                            exchange.request.op,
                            Op::Write(
                                Write::Erase(_)
                                    | Write::CreateKey { .. }
                                    | Write::RotateKey { .. }
                                    | Write::SetGrant(..)
                            )
                        );
                        let own = exchange.request.idempotency_key.as_deref().and_then(|key| repeatable.get(key));
                        let all = concerns_all.then(|| repeatable.values()).into_iter().flatten();
                        for repeat in
                            own.into_iter().chain(all).flatten().filter(|repeat| logged.seen <= repeat.ended())
                        {
                            replay.repeat(repeat, stamp(&repeat.id), exchange);
                        }
                    }
                    Does::Fire { change, agreed, request } => replay.fire(change, *agreed, stamp(request), checked),
                    Does::Roll { change, step, request } => {
                        let (caller, stamp) =
                            (Caller::leader(), Stamp { actor: "confman".to_owned(), ..stamp(request) });
                        if replay.home(change).is_some_and(|home| logs.owners(home, false, *at) == [*group]) {
                            let decided = replay.writing(&caller, &stamp, checked).decide(change, step);
                            replay
                                .executions
                                .decisions
                                .extend(decided.map_err(|what| (None, what))?.map(|it| (logged.seen, it)));
                        }
                    }
                    Does::Void { change, keys, request } => {
                        let (caller, stamp) =
                            (Caller::leader(), Stamp { actor: "confman".to_owned(), ..stamp(request) });
                        replay.writing(&caller, &stamp, None).void_approvals(change, keys);
                    }
                    Does::Event { event, actor, request } => {
                        let (first, stamp) =
                            (replay.state.changes.len(), Stamp { actor: actor.clone(), ..stamp(request) });
                        let id = Id::Event(event.key.as_ref().map(ToString::to_string));
                        replay.state.change(&stamp, Action::from(event.action).as_str(), "", id, None);
                        replay.state.note(first, "detail", event.detail.clone().into());
                    }
                    Does::Keyring(_) if let Some(events) = audited.get(at) => {
                        replay.state.change(&stamp(""), "keyring.set", "", Id::Keyring, None);
                        // The second of two rotations at once has an event too, and leaves the keyring as it is.
                        if events.iter().any(|event| event["oldDigest"] != event["newDigest"]) {
                            replay.executions.keyrings.push(*at);
                        }
                    }
                    Does::RaiseLevel(level) => {
                        replay.level = replay.level.max(*level);
                        if *group != GroupId::MAIN || !replay.splits.is_copying() {
                            let own = replay.executions.levels.entry(*group).or_default();
                            *own = (*own).max(*level);
                        }
                        members.raise(*level);
                        replay.state.derives_labels |= *level >= Level::EVIDENCE;
                        if *level >= Level::PRIVATE_PAST && (*group != GroupId::MAIN || !replay.splits.is_copying()) {
                            replay.state.private_since.push(*at);
                        }
                    }
                    Does::Requester { actor, request } => members.request(actor, request),
                    Does::Members(new) if *group == GroupId::MAIN => {
                        members.change(&mut replay.state, stamp(""), new).map_err(|what| (None, what))?;
                    }
                    Does::Prepare { take, request } if !splits::is_cleaning(&logs, audited, *at, request) => {
                        replay.splits.prepare(take, &replay.state, *at);
                    }
                    Does::Cancel(split) => replay.splits.cancel(*split),
                    Does::Born(split) => replay.splits.born(*split, &logs, *at),
                    Does::Trim(floor) if *group != GroupId::MAIN || !replay.splits.is_copying() => {
                        logs.trim(*at, logged.seen, *floor);
                    }
                    Does::Nothing | Does::Members(_) | Does::Keyring(_) | Does::EraseCopies(_) => {}
                    Does::Trim(_) | Does::Prepare { .. } | Does::Sweep => {}
                }
                if *group == GroupId::MAIN && (replay.splits.is_copying() || replay.splits.is_sweeping(*at)) {
                    replay.executions.splitting.push((*at, logged.seen));
                }
                for exchange in dry_runs.get(at).into_iter().flatten() {
                    let is_forbidden = exchange.response.as_ref().is_some_and(|(_, told)| told.status() == 403);
                    let told = exchange.response.as_ref().map(|(_, response)| Answered::of(0, response));
                    let is_weak_source = told.is_some_and(|told| told.slug() == "weak-source");
                    let stamp = Stamp { is_dry_run: true, is_forbidden, is_weak_source, ..stamp(&exchange.id) };
                    let mut seen_secrets = secrets_deleted_during(exchange, &replay.state, &by_id);
                    let is_during = |change: &Change| change.stamp.answered.is_none_or(|end| end >= exchange.began);
                    let was_override =
                        |name: &&Name| replay.state.inherited_secret_before(name, &[], (&logs, *at), is_during);
                    seen_secrets
                        .extend(exchange.request.op.names().into_iter().filter(was_override).cloned().map(Id::Entry));
                    if !seen_secrets.is_empty() {
                        replay.dry_run(exchange, Stamp { seen_secrets, ..stamp.clone() });
                    }
                    replay.dry_run(exchange, stamp);
                }
            }
        }
        let Replay { mut state, secrets, executions, .. } = replay;
        state.sort_by_time();
        Ok(Model {
            logs,
            state,
            secrets,
            executions,
            settings: Default::default(),
            shown: Default::default(),
            learned: Default::default(),
        })
    }
}

/// The secrets whose deletion had no response yet when a request began.
fn secrets_deleted_during(exchange: &Exchange, state: &State, by_id: &Lookup<&str, &Exchange>) -> Vec<Id> {
    let deletions = state.changes.iter().filter(|it| it.after.is_none() && it.before.as_deref().is_some_and(is_secret));
    let is_during = |request: &str| by_id.get(request).is_some_and(|it| it.ended() >= exchange.began);
    deletions.filter(|it| is_during(&it.stamp.request)).map(|it| it.id.clone()).collect()
}

/// With groups, a node tries an erasure as a dry run, before it erases the copies in the other groups.
fn is_refused_erasure(exchange: &Exchange) -> bool {
    let is_refused = exchange.response.as_ref().is_some_and(|(_, response)| response.status().is_client_error());
    is_refused && matches!(exchange.request.op, Op::Write(Write::Erase(_)))
}

impl<'a> Replay<'a> {
    fn execute(&mut self, exchange: &'a Exchange, mut stamp: Stamp, logged: &Logged) -> Result<(), String> {
        let (request, at, changes) = (&exchange.request, stamp.at, self.state.changes.len());
        let Op::Write(write) = &request.op else { return Err(format!("a read is in the log, at {at}")) };
        // No node has received the writes of old data.
        if exchange.node.is_some() && self.level < Level::OLDEST_SERVED {
            return Err(format!("it is in the log at {at}, while the cluster has format level {}", self.level));
        }
        let completed = request.consul.map(|_| consul::completed(write, logged));
        let write = completed.as_ref().unwrap_or(write);
        // A node chooses the comparisons of a write of Consul, and tries again if they fail. Such an entry has no effect,
        // and may be refused for another reason.
        if request.consul.is_some() && !self.audited.contains_key(&at) {
            let response = self.respond(exchange, write, &mut stamp, logged.checked.as_deref());
            self.executions.responses.entry(exchange.id.clone()).or_default().extend(response);
            self.state.undo(changes);
            return Ok(());
        }
        if request.is_dry_run {
            return Err(format!("a dry run is in the log, at {at}"));
        }
        let response = self.respond(exchange, write, &mut stamp, logged.checked.as_deref());
        self.executions.responses.entry(exchange.id.clone()).or_default().extend(response);
        if self.state.changes.len() == changes {
            return Ok(());
        }
        self.logs.check_series(logged, request, &stamp.actor)?;
        // A change request writes in the series of its draft.
        if !matches!(write, Write::Step(..)) {
            self.state.note_series(changes, &logged.series());
        }
        self.executions.effects.insert(exchange.id.clone(), at);
        let first = self.executions.of_operations.insert(exchange.operation.clone(), at);
        // A tree is deleted in parts, which `check_tree_delete` counts.
        if let Some(first) = first.filter(|_| !matches!(request.op, Op::Write(Write::DeleteTree(_)))) {
            return Err(format!("{} has taken effect twice: at {first} and at {at}", exchange.operation));
        }
        Ok(())
    }

    /// Performs a write in the state that its response names, and undoes it.
    fn dry_run(&mut self, exchange: &'a Exchange, mut stamp: Stamp) {
        let (Op::Write(write), changes) = (&exchange.request.op, self.state.changes.len()) else { return };
        let before_upgrade =
            Some(write.with_strings()).filter(|old| old != write && self.logs.has_served_without_kept_kinds());
        for write in before_upgrade.iter().chain([write]) {
            let response = self.respond(exchange, write, &mut stamp, None);
            self.executions.responses.entry(exchange.id.clone()).or_default().extend(response);
            self.state.undo(changes);
        }
    }

    /// Records what a write gets from its receipt, just after the log entry of `cause`.
    fn repeat(&mut self, exchange: &'a Exchange, stamp: Stamp, cause: &Exchange) {
        let request = &exchange.request;
        let (Op::Write(write), Some(caller)) = (&request.op, self.secrets.caller(&request.credential)) else { return };
        let receipts =
            request.idempotency_key.clone().and_then(|key| self.receipts.get(&(caller.principal.clone(), key)));
        let Some(receipts) = receipts else { return };
        let firsts: Vec<LogId> = receipts.iter().map(|(first, ..)| *first).collect();
        let changes = self.state.changes.len();
        let response = self.respond(exchange, write, &mut Stamp { is_dry_run: true, ..stamp }, None);
        self.state.undo(changes);
        let is_mismatch = |expected: &Expected| text(&expected.body["type"]).ends_with("/idempotency-mismatch");
        let Some(response) = response.filter(|(first, expected)| firsts.contains(first) && !is_mismatch(expected))
        else {
            return;
        };
        let all = self.executions.repeats.entry(exchange.id.clone()).or_default();
        let is_done =
            |(end, told): &(Duration, _)| *end < exchange.began && axum::http::Response::status(told).is_success();
        if matches!(&cause.request.op, Op::Write(Write::Erase(name)) if request.op.names().contains(&name))
            && cause.response.as_ref().is_some_and(is_done)
        {
            all.clear();
        }
        all.push(response);
    }

    fn fire(&mut self, change: &str, agreed: WallTime, stamp: Stamp, checked: Option<&Checked>) {
        let (caller, at) = (&Caller::leader(), stamp.at);
        let stamp = &Stamp { actor: caller.principal.clone(), ..stamp };
        if self.home(change).is_some_and(|home| self.logs.owners(home, false, at) == [at.group()]) {
            let due = self.writing(caller, stamp, checked).fire(change, agreed);
            self.executions.fired.extend(due.map(|due| (at, due)));
        }
    }

    /// The namespace with which a change request moves.
    fn home(&self, change: &str) -> Option<&str> {
        self.state.latest(&Id::Change(change.to_owned())).map(|change| text(&change["home"]))
    }

    fn writing<'w>(&'w mut self, caller: &'w Caller, stamp: &'w Stamp, checked: Option<&'w Checked>) -> Writing<'w> {
        let Replay { state, logs, audited, splits, executions, excuses, .. } = self;
        let (floor, events) = (logs.floor(stamp.at.group(), stamp.at.index.0), audited.get(&stamp.at));
        let (took_effect, events) = (events.is_some(), events.map_or(&[][..], Vec::as_slice));
        Writing {
            state,
            caller,
            stamp,
            level: executions.levels.get(&stamp.at.group()).copied().unwrap_or_default(),
            floor,
            took_effect,
            events,
            checked,
            logs,
            excuses,
            planned: &splits.planned,
            is_splitting: stamp.at.group() == GroupId::MAIN
                && (splits.is_copying() || (splits.is_sweeping(stamp.at) && !took_effect)),
            override_reason: None,
            condition: Condition::default(),
        }
    }

    /// `None` if the log entry decides nothing.
    fn respond(
        &mut self,
        exchange: &'a Exchange,
        write: &Write,
        stamp: &mut Stamp,
        checked: Option<&Checked>,
    ) -> Option<(LogId, Expected)> {
        let (request, at) = (&exchange.request, stamp.at);
        let caller =
            self.secrets.caller(&request.credential).filter(|_| self.secrets.refusals(request).is_empty())?.clone();
        if at.group() == GroupId::MAIN && self.secrets.ended(&request.credential).is_some() {
            return Some((at, Expected::problem(401, "unauthorized")));
        }
        stamp.actor.clone_from(&caller.principal);
        let took_effect = match &exchange.response {
            Some((_, response)) if stamp.is_dry_run => response.status().is_success(),
            _ => self.audited.contains_key(&at),
        };
        let receipt =
            request.idempotency_key.clone().filter(|_| !request.is_dry_run).map(|key| (caller.principal.clone(), key));
        let earlier = receipt.iter().filter_map(|receipt| self.receipts.get(receipt)).flatten();
        let mut earlier = earlier.filter(|it| it.2.status != Expected::UNSURE || !took_effect);
        if let Some((first, same, expected)) = earlier.rfind(|it| self.logs.index_in(at.group(), it.0).is_some()) {
            let is_same = (&same.op, &same.override_reason, &same.condition)
                == (&request.op, &request.override_reason, &request.condition);
            let mismatch = (at, Expected::problem(422, "idempotency-mismatch"));
            let first = *first;
            let is_unsure = expected.status == Expected::UNSURE;
            let mut again = expected.clone();
            let has_other_key = same.credential != request.credential;
            if has_other_key {
                reviews::show_again(&mut again.body, &caller);
            }
            match write {
                Write::RollBack(..) => self.writing(&caller, stamp, None).erase_in_entry_again(&mut again.body),
                _ => self.writing(&caller, stamp, None).erase_in_change_again(&mut again.body, first),
            }
            super::conceal::show_digest_again(&mut again.body, has_other_key);
            return Some(if is_same || is_unsure { (first, again) } else { mismatch });
        }
        let completed = request.consul.map(|_| Op::Write(write.clone()));
        if let Err(refusal) = self.check_group(request, completed.as_ref().unwrap_or(&request.op), at) {
            return refusal.map(|refusal| (at, refusal));
        }
        let writing = Writing {
            took_effect,
            override_reason: request.override_reason.as_deref(),
            condition: request.condition.clone(),
            ..self.writing(&caller, stamp, checked)
        };
        let mut expected = writing.write(write).unwrap_or_else(|refusal| refusal);
        expected.excuse = expected.excuse.or(self.excuses.take().pop_first());
        if expected.status == Expected::UNCHECKED {
            return None;
        } else if expected.status / 100 == 2 {
            self.secrets.change(exchange, write, stamp, expected.body.get("apiKey").unwrap_or(&Value::Null));
        }
        let is_of_groups =
            ["/different-groups", "/group-conflict"].iter().any(|it| text(&expected.body["type"]).ends_with(it));
        if let Some(receipt) = receipt.filter(|_| !is_of_groups && !stamp.is_dry_run) {
            self.receipts.entry(receipt).or_default().push((at, request, expected.clone()));
        }
        Some((at, expected))
    }

    /// Checks that a write is in the group of its namespaces. Fails without a response if another group decides.
    fn check_group(&self, request: &Request, op: &Op, at: LogId) -> Result<(), Option<Expected>> {
        let different = || Some(Expected::problem(422, "different-groups"));
        let mut namespaces = op.namespaces();
        match op {
            Op::Write(Write::CreateKey { .. } | Write::SetHook(..)) => namespaces.clear(),
            // A change request that the model does not have yet is from a later group.
            Op::Write(Write::Step(id, step)) => {
                // An edit of the rollout goes to the group of its change request, which checks the state first.
                if matches!(step, Step::Edit(draft) if draft.rollout.is_some() || draft.min_outcomes.is_some()) {
                    namespaces.clear();
                }
                namespaces.push(self.home(id).ok_or_else(|| different().filter(|_| matches!(step, Step::Edit(_))))?)
            }
            _ => {}
        }
        let is_tree = matches!(op, Op::Write(Write::SetQuota { .. } | Write::SetPolicy { .. }));
        // A dry run comes after the entry that it names.
        let next = if request.is_dry_run { LogId { index: at.index.next(), ..at } } else { at };
        let groups = BTreeSet::from_iter(namespaces.iter().flat_map(|it| self.logs.owners(it, is_tree, next)));
        let will_be_cut = is_tree && self.splits.planned.groups_under(namespaces[0]).len() > 1;
        if groups.len() > 1 || will_be_cut {
            return Err(different());
        }
        let is_here = |group: &GroupId| match request.is_dry_run {
            true => self.logs.index_in(*group, at).is_some(),
            false => *group == at.group(),
        };
        if groups.iter().all(is_here) { Ok(()) } else { Err(None) }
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
