//! The reference model of the service: sequential, with a state that it computes by itself.
//!
//! It performs the writes of all clients in the order in which the cluster has committed them. Then it knows every
//! state, and says for each request which responses are allowed.
//!
//! | file | purpose |
//! |---|---|
//! | `request.rs`, `parse.rs`, `rules.rs` | requests as plain data, their forms in HTTP, and their limits |
//! | `exchange.rs` | a request with its response |
//! | `logs.rs` | the committed entries of all groups, and the limits of their histories |
//! | `routes.rs`, `splits.rs` | the groups of namespaces, and the splits that change them |
//! | `state.rs` | all changes, and the rows at any revision |
//! | `replay.rs`, `writes.rs` | the order of the writes with their idempotency keys, and the meaning of each |
//! | `attempts.rs` | how often a leader may propose one write |
//! | `access.rs` | secrets and grants, and what is refused before it is executed |
//! | `tokens.rs` | the tokens of the identity provider |
//! | `real_time.rs` | which states a request may have seen |
//! | `needs.rs` | what a response can wait for |
//! | `reads.rs`, `entries.rs`, `pages.rs`, `diffs.rs`, `search.rs`, `audit.rs`, `recent.rs`, `watch.rs` | the responses to reads |
//! | `past.rs`, `etags.rs` | when a state is no longer available, and what an ETag stands for |
//! | `series.rs` | the writes that share an id |
//! | `members.rs` | the audit events of changes of the members |
//! | `environments.rs`, `inherited.rs` | parents and secrets, and the audit events that a namespace inherits |
//! | `erasure/` | erased values |
//! | `sealing.rs` | which values the nodes may encrypt, and rotations of the keyring |
//! | `consul.rs`, `tree_delete.rs`, `tree.rs`, `modify_index.rs` | the writes and the reads of Consul's KV API |
//! | `files.rs`, `layouts.rs`, `spring.rs`, `spring_sources.rs` | the formats and layouts of files, and Spring's routes |
//! | `references.rs`, `patches.rs` | resolved values, and the patches of diffs |
//! | `pure.rs` | the calls of pure functions of the product |
//! | `applications.rs` | what live views and feeds may hold |
//! | `kinds.rs` | the kinds of responses, by which excuses are counted |
//! | `causes.rs`, `causes/` | the rules, requests and writes on which a response depends |
//! | `grants.rs` | the grants of the cluster, and who has access |
//! | `plans/` | the plans that nodes make |
//! | `reviews/` | change requests, rollouts, policies and hooks |

mod access;
mod applications;
mod attempts;
mod audit;
mod causes;
mod conceal;
mod consul;
mod diffs;
mod entries;
mod environments;
mod erasure;
mod etags;
mod exchange;
mod file_defaults;
mod files;
mod grants;
mod inherited;
mod kinds;
mod layouts;
mod logs;
mod members;
mod modify_index;
mod needs;
mod overrides;
mod pages;
mod parse;
mod past;
mod patches;
mod pattern;
mod plans;
mod pure;
mod reads;
mod real_time;
mod recent;
mod references;
mod replay;
mod request;
mod reviews;
mod routes;
mod rules;
mod sealing;
mod search;
mod series;
mod splits;
mod spring;
mod spring_sources;
mod state;
#[cfg(test)]
mod tests;
mod tokens;
mod tree;
mod tree_delete;
mod types;
mod watch;
mod writes;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hash;
use std::mem::discriminant;

pub use access::ADMIN;
use access::Secrets;
pub use applications::{Followed, Life, fits};
use confman_core::base::{Level, LogId, WallTime};
use erasure::Applied;
pub use erasure::ErasedValue;
pub use exchange::{Answered, Exchange, decompressed, version_of, versions};
pub use kinds::kind_of;
pub use layouts::JOINED;
pub use logs::{Checked, Does, Logged, Logs};
pub use members::Members;
pub use needs::Needs;
use pages::{Copies, Cursors};
pub use pages::{check_page_size, pages_may_end_early};
pub use parse::{parse, password};
pub use pattern::shorten;
use pattern::{Variables, brief};
use reads::Reading;
use real_time::{Bound, Shown};
pub use replay::Audited;
use replay::Executions;
pub use request::{Content, Credential, Filter, Moment, Name, Op, Read, Request, Step, Write, is_within};
pub use reviews::{HookTests, Machines, PageEnds, Polls, Reports, items};
pub use routes::Take;
use serde_json::{Value, json};
use state::{Cut, State};
pub use tokens::{Token, is_token};
pub use tree::consul_name;

use crate::exemptions::{Excuses, Exemption};
use crate::lookup::Lookup;

pub const NAME: &str = "each response is one that the model allows";

/// All states of a cluster, and what its responses have shown so far.
pub struct Model {
    /// The settings of the nodes that do not have their defaults.
    pub settings: BTreeMap<String, String>,
    logs: Logs,
    state: State,
    secrets: Secrets,
    executions: Executions,
    shown: Shown,
    learned: Learned,
}

/// What only responses can tell, and must then be the same in all of them.
#[derive(Default)]
struct Learned {
    variables: Variables,
    cursors: Cursors,
    /// The versions of the first response with each cursor.
    issued: Lookup<String, Vec<LogId>>,
    copies: Copies,
    etags: etags::Etags,
    /// By the query and its credential.
    trees: Lookup<String, Vec<tree::ReadTree>>,
    /// The audit events whose hashes were checked.
    hashed: BTreeSet<usize>,
    /// The items of each tag of a poll.
    tagged: Lookup<String, Value>,
    /// The node, the namespace and the instance of each reported crash.
    crashes: BTreeSet<(u64, String, String)>,
    /// Why the current response is accepted without being computed.
    excuses: Excuses,
}

/// What a cluster shows that was restored from a backup.
pub struct Restored {
    /// The revision of the backup in group 0.
    pub revision: LogId,
    /// Whether the backup had no warning.
    pub is_one_moment: bool,
    /// Its format level, which can be higher than that of the backup.
    pub level: Option<Level>,
    /// The highest index up to which one of its groups had removed history, after all was read.
    pub floor: u64,
    /// The whole audit log.
    pub events: Vec<Value>,
    /// Sorted by namespace and key.
    pub entries: Vec<Value>,
    /// As their lists have them.
    pub changes: Vec<Value>,
    pub hooks: Vec<Value>,
}

/// A response. A problem may have more members.
#[derive(Clone, Debug)]
struct Expected {
    status: u16,
    body: Value,
    etag: Option<LogId>,
    /// Why any refusal is accepted.
    excuse: Option<Exemption>,
}

impl Expected {
    /// Any refusal, which may or may not be kept for its idempotency key.
    const UNSURE: u16 = 1;
    /// The values were not checked against the current schemas, or not encrypted. The log entry decides nothing.
    const UNCHECKED: u16 = 2;

    fn unsure(excuse: Exemption) -> Expected {
        Expected { status: Expected::UNSURE, excuse: Some(excuse), ..Expected::absent() }
    }

    fn ok(body: Value) -> Expected {
        Expected { status: 200, body, etag: None, excuse: None }
    }

    fn problem(status: u16, slug: &str) -> Expected {
        Expected { status, ..Expected::ok(json!({ "type": format!("https://confman/errors/{slug}") })) }
    }

    fn absent() -> Expected {
        Expected::problem(404, "not-found")
    }

    fn with(mut self, member: &str, value: Value) -> Expected {
        self.body[member] = value;
        self
    }

    fn check(&self, request: &Request, told: &Answered, variables: &mut Variables) -> Result<(), String> {
        if self.status == Expected::UNSURE {
            return if told.status.is_client_error() { Ok(()) } else { Err("it must be refused".to_owned()) };
        }
        if self.status != told.status {
            return Err(format!("the response must be {} {}", self.status, brief(&self.body)));
        }
        if let Some(etag) = self.etag.filter(|etag| told.etag.as_deref().and_then(parse::revision_in) != Some(*etag)) {
            return Err(format!("the ETag must be of {etag}, and is {:?}", told.etag));
        }
        match &self.body {
            _ if request.is_head => Ok(()),
            Value::Object(members) if self.status >= 400 => {
                members.iter().try_for_each(|(name, member)| variables.check(name, member, &told.body[name]))
            }
            body => variables.check("the body", body, &told.body),
        }
    }
}

impl Model {
    /// Checks a response. Responses must come in the order of their times.
    pub fn judge(&mut self, exchange: &Exchange, told: &Answered) -> Result<(), String> {
        let judged = self.check(exchange, told);
        let judged = judged.map_err(|what| exchange.describe(told, &what));
        if let Some(cursor) = told.next_cursor() {
            self.learned.issued.entry(cursor.to_owned()).or_insert_with(|| needs::shown(told));
        }
        self.shown.add(&self.logs, exchange, told);
        judged
    }

    /// The excuses of the current response. Laws that check it with the model add theirs.
    pub fn excuses(&self) -> &Excuses {
        &self.learned.excuses
    }

    /// Takes note of a reported crash. Its client may not have waited for the response.
    pub fn note_crash(&mut self, exchange: &Exchange) {
        if let Op::Read(Read::Poll { namespace, report, .. }) = &exchange.request.op
            && report["crashed"] == true
        {
            self.learned.crashes.insert((exchange.node.unwrap_or(0), namespace.clone(), report["name"].to_string()));
        }
    }

    /// The entries after a log entry. `None` if the model does not know that one.
    pub fn entries_at(&self, at: LogId) -> Option<BTreeMap<&Name, &Value>> {
        let cut = self.logs.cut(at.group(), at.index.0);
        let entries = self.state.changes.iter().filter_map(|change| match &change.id {
            state::Id::Entry(name) => Some((name, self.state.row(&change.id, &cut)?)),
            _ => None,
        });
        self.logs.has(at).then(|| entries.collect())
    }

    /// Whether a namespace belongs to the group of a log entry, after that entry.
    pub fn is_in_group_of(&self, namespace: &str, at: LogId) -> bool {
        self.logs.owners(namespace, false, LogId { index: at.index.next(), ..at }) == [at.group()]
    }

    /// Whether a request has changed anything.
    pub fn took_effect(&self, exchange: &Exchange) -> bool {
        self.executions.effect_of(&exchange.id).is_some()
    }

    /// The time of the changes that a request has made.
    pub fn time_of_effect(&self, exchange: &Exchange) -> Option<WallTime> {
        let at = self.executions.effect_of(&exchange.id)?;
        Some(self.state.between(at.group(), at.index.0 - 1, at.index.0).last()?.stamp.time)
    }

    /// The log entries at which timers have fired, each with the time of its timer.
    pub fn fired(&self) -> &[(LogId, WallTime)] {
        &self.executions.fired
    }

    /// The actions of all audit events, each with its actor.
    pub fn actions(&self) -> impl Iterator<Item = (&str, &str)> {
        self.state.changes.iter().map(|change| (change.action, change.stamp.actor.as_str()))
    }

    /// For each change of an entry, which features have met in it: the kind of its request, and whether the old, the new
    /// and an inherited entry exist, and are secrets.
    pub fn situations(&self, exchanges: &[Exchange]) -> impl Iterator<Item: Hash> {
        let by_id = Lookup::from_iter(exchanges.iter().map(|it| (it.id.as_str(), &it.request)));
        self.state.changes.iter().filter_map(move |state::Change { id, stamp, before, after, .. }| {
            let (state::Id::Entry((namespace, key)), at) = (id, stamp.at) else { return None };
            let kind = by_id.get(&*stamp.request).and_then(|it| match &it.op {
                Op::Write(write) => Some((discriminant(write), it.consul.is_some())),
                Op::Read(_) => None,
            });
            let cut = self.logs.cut(at.group(), at.index.0);
            let inherited = self.state.winner(&self.state.sources(namespace, &cut)[1..], key, &cut);
            Some((kind, [before.as_deref(), after.as_deref(), inherited].map(|row| row.map(environments::is_secret))))
        })
    }

    /// Checks that no attempt of an operation has changed anything.
    pub fn judge_not_executed(&self, operation: &str) -> Result<(), String> {
        match self.executions.effect_of_operation(operation) {
            Some(at) => Err(format!("the client library reports {operation} as not executed, but it is {at}")),
            None => Ok(()),
        }
    }

    /// Checks that a restored cluster has a state of this one.
    pub fn judge_restored(&mut self, restored: &Restored) -> Result<(), String> {
        // It completes a split, gets members, and voids the approvals of revoked keys. These events may have the same
        // time as older ones of other groups.
        let time = |event: &Value| event["timestamp"].as_str().and_then(WallTime::parse);
        if let Some(pair) = restored.events.windows(2).find(|pair| time(&pair[0]) < time(&pair[1])) {
            return Err(format!("its audit log has {} after {}, which is later", pair[0]["id"], pair[1]["id"]));
        }
        let is_new = |event: &&Value| {
            let action = state::text(&event["action"]);
            (["group.split", "change.approval-void"].contains(&action) || action.starts_with("member."))
                && !state::revision(event).is_some_and(|it| self.logs.has(it))
        };
        let shown = Vec::from_iter(restored.events.iter().filter(|event| !is_new(event)).cloned());
        let voided = Vec::from_iter(restored.events.iter().filter(is_new).map(|event| &event["change"]));
        let revisions = shown.iter().filter_map(state::revision);
        let of_groups = revisions.filter(|revision| revision.group() != restored.revision.group());
        let cut = Cut::from_iter(of_groups.chain([restored.revision]));
        if restored.is_one_moment {
            self.state.check_moment(&cut, |_| true)?;
        }
        let applied = &Applied { least: cut.clone(), until: Default::default() };
        let audit =
            audit::Audit { state: &self.state, logs: &self.logs, version: None, own_floor: restored.floor, applied };
        let events = audit.newest_first(0).filter(|(_, number)| cut.has(self.state.changes[*number].stamp.at));
        let events = Value::from_iter(events.map(|(_, number)| audit.event(number)));
        self.learned.variables.check("its audit log", &events, &shown.into())?;
        let entries = Value::from_iter(self.state.entries("", &cut).map(|(_, row)| row.clone()));
        self.learned.variables.check("its entries", &entries, &restored.entries.clone().into())?;
        let raises = self.state.private_since.clone();
        if restored.level >= Some(Level::PRIVATE_PAST) {
            // It has had its level since before the first entry that it shows.
            self.state.private_since.push(LogId::default());
        }
        let checked = self.check_suspended(restored, &cut, &voided);
        self.state.private_since = raises;
        checked
    }

    fn has_setting(&self, name: &str, value: &str) -> bool {
        self.settings.get(name).is_some_and(|own| own == value)
    }

    /// Whether a request is of a protocol that the nodes do not serve.
    pub fn is_switched_off(&self, request: &Request) -> bool {
        let is_of_consul = request.consul.is_some() || matches!(request.op, Op::Read(Read::Tree(_)));
        is_of_consul && self.has_setting("protocols.consul", "off")
            || matches!(request.op, Op::Read(Read::Spring(_))) && self.has_setting("protocols.spring", "off")
    }

    fn check(&mut self, exchange: &Exchange, told: &Answered) -> Result<(), String> {
        let request = &exchange.request;
        if self.is_switched_off(request) {
            let is_refused = (told.status == 501 || told.is_unavailable()) && !self.took_effect(exchange);
            return if is_refused { Ok(()) } else { Err("it must be 501, because its protocol is off".to_owned()) };
        }
        match (&request.op, request.consul) {
            (_, Some(consul)) => return self.check_consul(exchange, consul, told),
            (Op::Read(Read::Tree(tree)), _) => {
                return self.check_tree(exchange, tree, told).and(self.check_index(exchange, tree, told));
            }
            (Op::Read(Read::Spring(spring)), _) => return self.check_spring(exchange, spring, told),
            _ => {}
        }
        self.check_sealed(exchange)?;
        if matches!(request.op, Op::Write(Write::SetHook(..) | Write::RotateHook(..))) {
            self.check_hook_is_sealed(exchange)?;
        }
        if told.status == 504 && request.op.is_write() {
            return Ok(());
        }
        // A node gives a ticket without a look at its state. The watch has that. It tells the names that it knows.
        let without_state = match request.op {
            Op::Read(Read::Ticket) => Some(json!({ "ticket": pattern::some_text() })),
            Op::Read(Read::Names) => Some(grants::names()),
            _ => None,
        };
        let bounds = if without_state.is_some() { Vec::new() } else { self.shown.bounds(&self.logs, exchange, told) };
        if told.is_unavailable() || self.needs_no_entry(exchange, told) || self.is_refused(exchange, told, &bounds)? {
            return match self.executions.effect_of(&exchange.id) {
                Some(at) => Err(format!("it is refused, but has taken effect at {at}")),
                None => Ok(()),
            };
        }
        if let Some(body) = without_state {
            return Expected::ok(body).check(request, told, &mut self.learned.variables);
        }
        real_time::check_session(&self.state, request, told)?;
        let caller = self.secrets.caller(&request.credential).expect("it is refused otherwise");
        match &request.op {
            Op::Write(Write::RotateKeyring { .. }) => return self.check_rotation(exchange, told),
            Op::Write(Write::RollBack(..)) if !caller.may_see(&told.body) && !told.body["value"].is_null() => {
                return Err("it must not show the secret".to_owned());
            }
            Op::Write(Write::RollBack(..))
                if told.body["secret"] == true && told.body["value"].is_null() && caller.may_see(&told.body) =>
            {
                self.excuses().grant(Exemption::MasterKeys);
            }
            _ => {}
        }
        let is_newer =
            |bound: &&Bound| told.version.is_some_and(|it| it.group() == bound.version.group() && it < bound.version);
        if let Some(Bound { version, because }) = bounds.iter().find(is_newer).filter(|_| request.is_dry_run) {
            return Err(format!("it must include {version}, {because}"));
        }
        let read = match &request.op {
            Op::Read(read) => read,
            Op::Write(write) => {
                self.executions.check(exchange, told, self.excuses())?;
                if let Write::SetPolicy { path, .. } = write
                    && told.status.is_success()
                {
                    return self.check_policy_warnings(path, exchange, told);
                }
                return self.check_write_warnings(exchange, told);
            }
        };
        let Model { logs, state, shown, learned, .. } = self;
        Reading { logs, state, shown, learned, caller, exchange, request, told, bounds: &bounds }.check(read)
    }
}
