//! A user: a client that sends any request of the REST API, and checks each response against the [`Model`].
//!
//! It alone changes the namespaces below its root, so the model knows their state. If it cannot learn the outcome of a
//! write, that write may take effect at any time. It then moves on to a new root, with a new model and a new workload.

mod draw;
mod http;
#[cfg(test)]
mod tests;

use std::time::Duration;

use axum::http::StatusCode;
use draw::{BELOW, Memory, Workload};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde_json::Value;

use super::plain::Silence;
use super::words::{begin_operation, end_operation};
use super::{Answered, Plain, Turns};
use crate::cluster::Cluster;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::{Laws, served};
use crate::model::{
    self, Condition, Content, Credential, Filter, Freshness, Id, Model, Name, Op, Read, Request, Setting, Write,
};
use crate::runtime::{elapsed, sleep};
use crate::schedule::{History, NAMESPACES, Schedule};
use crate::seed::stream;

const PLACE: Place = FIRST_CLIENT + 985;
/// The maximum pause between two attempts of a request.
const AGAIN_WITHIN_MS: u64 = 300;
/// More pages than any list has.
const PAGES_MAX: usize = 5_000;

pub struct User {
    cluster: Cluster,
    laws: Laws,
    rng: StdRng,
    setting: Setting,
    /// It has an empty root while the user needs a new one.
    model: Model,
    workload: Workload,
    memory: Memory,
    roots: u64,
    /// The number of requests that were not drawn.
    requests: u64,
    turns: Turns,
    /// The end of the faults, while a request may remain without a response.
    faults_end: Option<Duration>,
    /// A law is violated, so the model may be wrong.
    is_over: bool,
    /// Only these nodes are asked, if there are any.
    pub asks: Vec<u64>,
}

impl User {
    pub fn new(cluster: Cluster, laws: Laws, schedule: &Schedule, turns: Turns) -> User {
        let setting = Setting {
            trims_history: schedule.knobs.history != History::default(),
            is_upgraded: schedule.knobs.upgrade_after_ms.is_some(),
            has_groups: schedule.groups.is_some(),
        };
        let (mut rng, model) = (stream(schedule.seed, "client/user"), Model::default());
        let (workload, memory, asks) = (Workload::new(&mut rng, &model), Memory::default(), Vec::new());
        User {
            cluster,
            laws,
            rng,
            setting,
            model,
            workload,
            memory,
            roots: 0,
            requests: 0,
            turns,
            faults_end: None,
            is_over: false,
            asks,
        }
    }

    /// Works during the faults, which end at `until`.
    pub async fn works(mut self, until: Duration) -> User {
        let pause_ms = *[200, 600, 1_500].choose(&mut self.rng).expect("there are choices");
        self.faults_end = Some(until);
        self.takes_turns(u64::MAX, pause_ms, until).await;
        self.faults_end = None;
        self
    }

    /// Sends up to this many requests, with pauses up to this length.
    pub async fn takes_turns(&mut self, requests: u64, pause_ms: u64, until: Duration) {
        for _ in 0..requests {
            let pause = Duration::from_millis(self.rng.random_range(0..=pause_ms));
            let Some((id, rng)) = self.turns.next(pause, || elapsed() >= until).await.filter(|_| !self.is_over) else {
                return;
            };
            self.rng = rng;
            if self.model.root().is_empty() {
                self.moves_on();
                let first = self.workload.first_state(&mut self.rng, &self.model);
                self.performs(first.map(Op::Write).into_iter().collect()).await;
            } else {
                let request = self.workload.request(&mut self.rng, id, &self.model, &self.memory);
                self.sends(request).await;
            }
        }
    }

    /// Checks the whole state on a node.
    pub async fn finds_all(&mut self, node: u64) {
        if self.model.root().is_empty() {
            return;
        }
        let paths = BELOW.map(|below| format!("{}{below}", self.model.root()));
        let list = |path: &String| Read::List {
            filter: Filter { namespace: path.clone(), ..Filter::default() },
            fields: None,
        };
        let audit = Read::Audit(paths.choose(&mut self.rng).expect("there are some").clone());
        let others = [Read::Namespaces { prefix: paths[0].clone() }, Read::Quotas, Read::Keys, audit];
        self.asks = vec![node];
        self.performs(paths.iter().map(list).chain(others).map(Op::Read).collect()).await;
        self.asks.clear();
    }

    /// Moves to a new root, and gives it an entry and a quota. Returns the entry.
    pub async fn fills_a_namespace(&mut self) -> Name {
        self.moves_on();
        let path = self.model.root().to_owned();
        let (name, quota) = ((path.clone(), "k".to_owned()), Write::SetQuota { path, entries: Some(100), bytes: None });
        self.performs([quota, set(&name, "first")].map(Op::Write).into()).await;
        name
    }

    /// Writes that each depend on the one before, which independent draws hardly ever do: rolls the entry back, deletes
    /// its namespace with everything in it, and creates it again.
    pub async fn recreates_the_namespace_of(&mut self, name: Name) {
        let Some(first) = self.model.revision(&Id::Entry(name.clone())) else { return };
        let writes = [
            set(&name, "second"),
            Write::RollBack(name.clone(), first, Condition::default()),
            Write::DeleteQuota(name.0.clone()),
            Write::Txn { compare: Vec::new(), ops: vec![(name.clone(), None)] },
            Write::DeleteNamespace(name.0.clone(), Condition::default()),
            Write::Txn {
                compare: Vec::new(),
                ops: [&name.1, "other"].map(|key| ((name.0.clone(), key.to_owned()), Some(text("third")))).into(),
            },
        ];
        self.performs(writes.map(Op::Write).into()).await;
    }

    fn moves_on(&mut self) {
        self.roots += 1;
        let rng = &mut stream(self.cluster.world().seed, &format!("client/user/{}", self.roots));
        // Splits take some of these namespaces, with all below them.
        let above = NAMESPACES[..6].choose(rng).filter(|_| self.setting.has_groups).map(|above| format!("{above}/"));
        self.model = Model::new(format!("{}{}/u{}", above.unwrap_or_default(), model::HOME, self.roots), self.setting);
        (self.workload, self.memory) = (Workload::new(rng, &self.model), Memory::default());
    }

    /// Sends these operations as an admin, as long as it has the same root.
    async fn performs(&mut self, ops: Vec<Op>) {
        for op in ops {
            if self.is_over || self.model.root().is_empty() {
                return;
            }
            self.requests += 1;
            let (id, credential) = (format!("user-{}", self.requests), Credential::Admin);
            let idempotency_key = op.is_repeatable().then(|| id.clone());
            let freshness =
                self.memory.last.as_ref().map_or(Freshness::Eventual, |(version, _)| Freshness::Version(*version));
            self.sends(Request { id, op, credential, idempotency_key, freshness, is_misspelt: false, is_head: false })
                .await;
        }
    }

    async fn sends(&mut self, request: Request) {
        let trace = self.cluster.world().trace.clone();
        let (plain, limit) = http::to_http(&request, &mut self.rng);
        let Some(told) = self.insists(&request, &plain, limit).await else {
            if matches!(request.op, Op::Write(_)) {
                trace.count("roots left after an unknown outcome");
                self.model = Model::default();
            }
            return;
        };
        trace.count("responses checked against the model");
        let changes = self.model.changes();
        let judged = self.model.judge(&request, &told);
        self.judge(model::NAME, &plain, judged);
        if let Some(version) = told.version.filter(|_| self.model.changes() > changes) {
            self.memory.last = Some((version, told.session));
        }
        // The model does not know whether the history has had a revision, so it keeps no receipt for that.
        if told.status == StatusCode::GONE {
            self.memory.repeatable.retain(|earlier| earlier.idempotency_key != request.idempotency_key);
        } else if request.idempotency_key.is_some() {
            self.memory.repeatable.push(Request { freshness: Freshness::Eventual, ..request });
        }
    }

    fn judge(&mut self, law: &'static str, plain: &Plain, judged: Result<(), String>) {
        self.is_over |= judged.is_err();
        let judged = judged.map_err(|what| format!("{}\n  {what}", model::shorten(&plain.to_string())));
        self.laws.judge(elapsed(), law, judged);
    }

    /// Repeats a request until it has an outcome, if that is safe. During the faults, a read has one attempt.
    async fn insists(&mut self, request: &Request, plain: &Plain, limit: Option<usize>) -> Option<Answered> {
        let (is_read, is_calm) = (matches!(request.op, Op::Read(_)), self.faults_end.is_none());
        let give_up_at = elapsed().max(self.faults_end.unwrap_or_default()) + served::WITHIN;
        let mut may_be_applied = false;
        loop {
            let failure = match self.attempts(request, plain, limit).await {
                // An earlier attempt may take effect once the upgrade is finished.
                Ok(told) if may_be_applied && told.waits_for_upgrade() => return None,
                Ok(told) if !told.status.is_server_error() => return Some(told),
                failure => failure,
            };
            may_be_applied |= !is_read
                && match &failure {
                    Ok(told) => is_in_doubt(told),
                    Err(silence) => *silence != Silence::NotDelivered,
                };
            if is_calm && elapsed() >= give_up_at {
                self.judge(served::NAME, plain, Err(format!("it keeps failing: {failure:?}")));
            }
            if elapsed() >= give_up_at || (is_read && !is_calm) || (may_be_applied && request.idempotency_key.is_none())
            {
                return None;
            }
            sleep(Duration::from_millis(self.rng.random_range(10..=AGAIN_WITHIN_MS))).await;
        }
    }

    /// The first page with the items of all pages, or the first error. Each page can come from another node.
    async fn attempts(&mut self, request: &Request, plain: &Plain, limit: Option<usize>) -> Result<Answered, Silence> {
        let mut first = self.ask(&request.id, plain).await?;
        let Some(limit) = limit.filter(|_| first.status == StatusCode::OK && !request.is_head) else {
            return Ok(first);
        };
        let (mut items, mut page) = (Vec::new(), first.body.clone());
        for pages in 1.. {
            let (found, more) = (page["items"].as_array().map_or(&[][..], Vec::as_slice), &page["pagination"]);
            let cursor = more["nextCursor"].as_str();
            let is_valid = found.len() <= limit && more["limit"] == limit && more["hasMore"] == cursor.is_some();
            if !is_valid || pages > PAGES_MAX {
                self.judge(model::NAME, plain, Err(format!("page {pages} is {page}")));
                break;
            }
            items.extend_from_slice(found);
            let Some(cursor) = cursor else { break };
            let next = self.ask(&request.id, &plain.clone().asking("cursor", [cursor])).await?;
            if next.status != StatusCode::OK {
                return Ok(next);
            }
            page = next.body;
        }
        first.body["items"] = Value::Array(items);
        Ok(first)
    }

    async fn ask(&mut self, id: &str, plain: &Plain) -> Result<Answered, Silence> {
        let mut nodes = match self.faults_end {
            _ if !self.asks.is_empty() => self.asks.clone(),
            Some(_) => self.cluster.in_service(),
            // A node that was removed refuses requests.
            None => self.cluster.members(),
        };
        nodes.retain(|node| !self.cluster.is_lost(*node) && !self.cluster.has_given_up(*node));
        let node = *nodes.choose(&mut self.rng).ok_or(Silence::NotDelivered)?;
        let (trace, client) = (&self.cluster.world().trace, PLACE - FIRST_CLIENT);
        begin_operation(trace, client, id, Some(node), plain.method.as_str(), format_args!("{}", plain.path));
        let told = plain.try_send(&self.cluster, PLACE, node, "").await;
        let (by, outcome) = match &told {
            Ok(told) if told.status.as_u16() < 400 => (told.node, if plain.method.is_safe() { "found" } else { "set" }),
            Ok(told) => (told.node, if is_in_doubt(told) { "unknown" } else { "refused" }),
            Err(_) => (node, "unknown"),
        };

        let status = told.as_ref().map(|told| format!("{} {}", told.status.as_u16(), told.slug())).unwrap_or_default();
        end_operation(trace, client, id, Some(by), outcome, format_args!("{status}"));
        told
    }
}

/// Whether an error leaves open if a write takes effect.
fn is_in_doubt(told: &Answered) -> bool {
    told.status.is_server_error()
        && ![StatusCode::SERVICE_UNAVAILABLE, StatusCode::INSUFFICIENT_STORAGE].contains(&told.status)
}

fn text(value: &str) -> Content {
    Content { value: value.to_owned(), value_type: "string", labels: None }
}

fn set(name: &Name, value: &str) -> Write {
    Write::Set(name.clone(), text(value), Condition::default())
}
