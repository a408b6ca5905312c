//! A client of the workload. It executes operations one after the other.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use axum::http::Method;
use futures_util::future::join;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde_json::{Value, json};

use super::library::Library;
use super::looks::Looks;
use super::routines::Progress;
use super::sending::Silence;
use crate::cluster::Cluster;
use crate::confidential::ADMIN_KEY;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::{Laws, clients};
use crate::model::{Answered, Name, consul_name};
use crate::plain::Plain;
use crate::runtime::cause::spawn;
use crate::runtime::{elapsed, progress, sleep, sleep_until};
use crate::schedule::{FAST_PAUSE_MS, NAMESPACES, Operation, Share, Workload};
use crate::seed::stream;
use crate::workload::{Draw, Drawn, Memory, REVIEWER, Session, WATCH, is_executed_plan, key_name};

/// A write with an idempotency key is sent at most this often, each time after a pause up to `AGAIN_WITHIN_MS`.
const ATTEMPTS_MAX: usize = 4;
const AGAIN_WITHIN_MS: u64 = 500;
/// The maximum number of pages that a client reads, and its maximum pause between two.
const PAGES_MAX: usize = 8;
const TURNS_PAGE_WITHIN_MS: u64 = 100;
/// Fast clients sometimes pause this long, because the next request often wakes up a stuck task.
const LONG_PAUSE_MS: u64 = 2_000;

/// What the clients of a run share.
pub struct Team {
    pub(super) cluster: Cluster,
    pub(super) laws: Laws,
    pub(super) workload: Workload,
    memory: Mutex<Memory>,
    looks: Mutex<Looks>,
    /// The operations that have begun, which makes drawn ones available as data.
    issued: Arc<Mutex<Vec<Operation>>>,
    is_over: AtomicBool,
}

/// See the module.
pub struct Client {
    number: u64,
    team: Arc<Team>,
    /// The times of operations are relative to this.
    began: Duration,
    library: Option<Library>,
    session: Session,
    last: Option<Operation>,
    routine: Progress,
}

impl Team {
    pub fn new(cluster: Cluster, laws: Laws, workload: Workload, issued: Arc<Mutex<Vec<Operation>>>) -> Arc<Team> {
        let (memory, looks, is_over) = Default::default();
        Arc::new(Team { cluster, laws, workload, memory, looks, issued, is_over })
    }

    /// The clients finish their operations, and draw no more.
    pub fn end(&self) {
        self.is_over.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_over(&self) -> bool {
        self.is_over.load(Ordering::Relaxed)
    }

    pub(super) fn memory(&self) -> MutexGuard<'_, Memory> {
        let mut memory = self.memory.lock().expect("no panic under this lock");
        memory.now = elapsed();
        memory
    }

    fn looks(&self) -> MutexGuard<'_, Looks> {
        self.looks.lock().expect("no panic under this lock")
    }

    pub(super) fn rng(&self, of: &str) -> StdRng {
        stream(self.cluster.world().seed, &format!("client/{of}"))
    }

    /// Creates the entries, parents and API keys that exist before the clients begin.
    pub async fn creates_first_state(&self, node: u64) {
        let Workload { namespaces, keys, first_entries, .. } = self.workload;
        let names =
            (0..keys).map(key_name).flat_map(|key| NAMESPACES[..namespaces].iter().map(move |of| (of, key.clone())));
        let set = |(namespace, key)| json!({ "set": { "namespace": namespace, "key": key, "value": "first" } });
        let ops = Vec::from_iter(names.filter(|(_, key)| !key.contains('[')).take(first_entries as usize).map(set));
        for ops in ops.chunks(100) {
            let txn = Plain::post("/api/v1/txn", Some(json!({ "ops": Value::from(ops) })));
            txn.send(&self.cluster, FIRST_CLIENT + 1, node, ADMIN_KEY).await;
        }
        let mut parents = Vec::new();
        // Routines know one parent, and set their policies on it.
        let line = namespaces.min(if self.workload.routines.is_empty() { 3 } else { 2 });
        for namespace in NAMESPACES[..line].iter().rev().filter(|_| self.workload.first_parents) {
            let path = format!("/api/v1/namespaces/{}", namespace.replace('/', "%2F"));
            Plain::put(path, json!({ "parents": parents }))
                .send(&self.cluster, FIRST_CLIENT + 1, node, ADMIN_KEY)
                .await;
            parents = vec![namespace];
        }
        let (workload, rng) = (&self.workload, &mut self.rng("first"));
        for namespace in NAMESPACES[..namespaces.min(3)].iter().filter(|_| workload.shares.contains_key(&Share::Secret))
        {
            let name = ((*namespace).to_owned(), String::new());
            let drawn = Draw { rng, workload, memory: &self.memory(), id: "first", name }.request("createKey");
            let told = drawn.plain.send(&self.cluster, FIRST_CLIENT + 1, node, ADMIN_KEY).await;
            told.iter().for_each(|told| self.memory().learn(&drawn.name, told));
        }
        if workload.has_reviews() {
            self.prepares_reviews(node).await;
        }
    }

    /// Learns the current `ModifyIndex` of an entry, which the responses to Consul's writes do not have.
    async fn reads_index(&self, place: Place, node: u64, (namespace, key): &Name) {
        let name = consul_name(namespace, key);
        let read = Plain::get(format!("/v1/kv/{name}")).within(Duration::from_millis(self.workload.patience_ms));
        if let Some(told) = read.send(&self.cluster, place, node, ADMIN_KEY).await {
            self.memory().indexes.insert(name, told.body[0]["ModifyIndex"].as_u64().unwrap_or(0));
        }
    }

    /// Creates two API keys that may approve, hooks and policies.
    async fn prepares_reviews(&self, node: u64) {
        let (workload, rng) = (&self.workload, &mut self.rng("first/reviews"));
        for (number, namespace) in NAMESPACES[..2].iter().enumerate() {
            let key = json!({ "name": format!("{REVIEWER}{number}"), "grants": [{ "role": "publisher" }] });
            let (id, name) = (&format!("first{number}"), ((*namespace).to_owned(), String::new()));
            let mut all = vec![Plain::post("/api/v1/keys", Some(key))];
            // Routines set the policies that they need.
            let kinds: &[&str] = if workload.routines.is_empty() { &["setHook", "setPolicy"] } else { &["setHook"] };
            for kind in kinds.iter().filter(|kind| workload.mix.contains_key(**kind)) {
                all.push(Draw { rng, workload, memory: &self.memory(), id, name: name.clone() }.request(kind).plain);
            }
            for plain in all {
                let told = plain.send(&self.cluster, FIRST_CLIENT + 1, node, ADMIN_KEY).await;
                told.iter().for_each(|told| self.memory().learn(&name, told));
            }
        }
    }
}

impl Client {
    pub fn new(number: u64, team: Arc<Team>) -> Client {
        let patience = Duration::from_millis(team.workload.patience_ms);
        let library = (number <= team.workload.with_library).then(|| Library::new(&team, number, patience));
        Client {
            number,
            team,
            began: elapsed(),
            library,
            session: Session::default(),
            last: None,
            routine: Progress::default(),
        }
    }

    /// Works until the team ends, or until it has done all of its listed operations that have a time.
    pub async fn works(mut self) -> Client {
        if let Some(listed) = self.listed(true) {
            for operation in listed {
                let at = Duration::from_millis(operation.at_ms.unwrap_or(0)) + Duration::from_nanos(operation.and_ns);
                sleep_until(self.began + at).await;
                self.carry_out(operation).await;
            }
            return self;
        }
        for count in 1.. {
            let (mut operation, pause) =
                self.draw(format!("c{}-{count}", self.number), &self.team.cluster.in_service());
            let at = elapsed() + pause - self.began;
            sleep(pause).await;
            if self.team.is_over() {
                break;
            }
            (operation.at_ms, operation.and_ns) =
                (Some(at.as_millis() as u64), u64::from(at.subsec_nanos() % 1_000_000));
            let operation = self.in_context(operation);
            self.carry_out(operation).await;
        }
        self
    }

    /// Works without faults and pauses.
    pub async fn works_calmly(mut self) {
        let listed = self.listed(false);
        for count in 1..=if listed.is_none() { self.team.workload.calm_operations } else { 0 } {
            let operation = self.draw(format!("c{}-calm{count}", self.number), &self.team.cluster.members()).0;
            let operation = self.in_context(operation);
            self.carry_out(operation).await;
        }
        for operation in listed.into_iter().flatten() {
            self.carry_out(operation).await;
        }
    }

    fn listed(&self, has_time: bool) -> Option<Vec<Operation>> {
        let mut own = self.team.workload.operations.clone()?;
        own.retain(|operation| operation.client == self.number && operation.at_ms.is_some() == has_time);
        own.sort_by_key(|operation| operation.at_ms);
        Some(own)
    }

    /// An operation, and the pause before it. They do not depend on any response.
    fn draw(&self, id: String, nodes: &[u64]) -> (Operation, Duration) {
        let (workload, rng) = (&self.team.workload, &mut self.team.rng(&format!("{id}/turn")));
        let kinds = Vec::from_iter(&workload.mix);
        let kind =
            kinds.choose_weighted(rng, |(_, weight)| **weight).expect("a schedule has a kind with a weight").0.clone();
        let (namespace, key) =
            (NAMESPACES[rng.random_range(0..workload.namespaces)], key_name(rng.random_range(0..workload.keys)));
        let (hurries, is_together) = (workload.has(Share::Hurry, rng), workload.has(Share::Together, rng));
        let (keeps_name, keeps_node) =
            (rng.random_bool(if hurries { 0.6 } else { 0.2 }), !hurries && rng.random_bool(0.8));
        let most_ms = if workload.pause_ms <= FAST_PAUSE_MS && rng.random_ratio(1, 16) {
            LONG_PAUSE_MS
        } else {
            workload.pause_ms
        };
        let most_us = (most_ms * 1_000).max(200);
        let pause_us = match rng.random_range(200..=most_us) {
            _ if hurries => 200,
            _ if is_together => most_us / 2 - elapsed().as_micros() as u64 % (most_us / 2),
            pause_us => pause_us,
        };
        let (client, node) = (self.number, *nodes.choose(rng).expect("a cluster has nodes"));
        let mut operation = Operation {
            id,
            client,
            at_ms: None,
            and_ns: 0,
            node,
            kind,
            namespace: namespace.to_owned(),
            key,
            options: Vec::new(),
        };
        if let Some(last) = self.last.clone() {
            operation.node = if keeps_node && nodes.contains(&last.node) { last.node } else { node };
            if keeps_name {
                (operation.namespace, operation.key) = (last.namespace, last.key);
            }
        }
        (operation, Duration::from_micros(pause_us))
    }

    /// The next step of a routine, a look, or else the drawn operation.
    fn in_context(&mut self, drawn: Operation) -> Operation {
        let rng = &mut self.team.rng(&format!("{}/routine", drawn.id));
        let operation = self.routine.advance(drawn, &self.team.workload, rng);
        if operation.options.is_empty() {
            return self.or_look(operation);
        }
        self.team.cluster.world().trace.count("steps of routines");
        operation
    }

    /// Sometimes replaces an operation with a look at the last rare event.
    fn or_look(&self, drawn: Operation) -> Operation {
        let (team, rng) = (&self.team, &mut self.team.rng(&format!("{}/look", drawn.id)));
        let mut look = team.looks().next_at_outcome(&team.cluster);
        if look.is_none() && team.workload.has_option(Share::Look, rng) {
            look = team.looks().next(&team.cluster);
        }
        let Some(look) = look else { return drawn };
        let kinds = Vec::from_iter(look.kinds.iter().filter(|kind| team.workload.mix.contains_key(**kind)));
        let kind = kinds.choose(rng).map_or(look.kinds[0], |kind| kind).to_owned();
        let (namespace, key) = look.name.unwrap_or((drawn.namespace, drawn.key));
        Operation { node: look.node, kind, namespace, key, ..drawn }
    }

    async fn carry_out(&mut self, operation: Operation) {
        let (team, Operation { id, node, kind, .. }) = (self.team.clone(), &operation);
        team.issued.lock().expect("no panic under this lock").push(operation.clone());
        team.cluster.world().points.begin_operation(kind);
        progress::step();
        team.cluster.world().flights.begin_operation(&operation);
        let (rng, name) = (&mut team.rng(id), (operation.namespace.clone(), operation.key.clone()));
        let workload = &*team.workload.of_operation(&operation);
        let rival = workload
            .has_option(Share::Rival, rng)
            .then(|| *team.cluster.in_service().choose(rng).expect("a cluster has nodes"));
        if rival.is_some() && kind.starts_with("consul") {
            team.reads_index(FIRST_CLIENT + self.number, *node, &name).await;
        }
        let (drawn, racing, plain) = {
            let mut draw = Draw { rng, workload, memory: &team.memory(), id, name };
            let drawn = draw.request(kind);
            let plain = draw.complete(&drawn, &self.session).with("x-request-id", id);
            let plain =
                if kind == WATCH { plain } else { plain.within(Duration::from_millis(team.workload.patience_ms)) };
            for write in draw.crowd() {
                self.send_aside(*node, write.within(plain.patience));
            }
            (drawn, draw.racing(kind, &plain), plain)
        };
        let (is_write, manages) = (drawn.plain.method != Method::GET, team.workload.has_option(Share::Managed, rng));
        let by_library = match &mut self.library {
            _ if is_executed_plan(kind) => {
                let mut command = Library::new(&team, self.number, plain.patience);
                command.executes(*node, id, &drawn.plain, rng.random()).await;
                Some(None)
            }
            // The library has only the key of the admin.
            Some(_) if operation.options.iter().any(|it| [Share::OwnKey, Share::OldKey].contains(it)) => None,
            Some(library) => library.perform(*node, id, &drawn.plain, manages).await,
            None => None,
        };
        let told = match by_library {
            Some(told) => told.inspect(|told| team.memory().learn(&drawn.name, told)),
            None if is_write && let Some(rival) = rival.or(racing.is_some().then_some(*node)) => {
                let mut other = racing.unwrap_or_else(|| plain.clone()).with("x-request-id", format!("{id}+"));
                // The model tells the writes of a hook apart by their URLs.
                if let Some(Value::String(url)) = other.body.as_mut().and_then(|body| body.get_mut("url")) {
                    url.push('b');
                }
                let other = other.send(&team.cluster, FIRST_CLIENT + self.number, rival, "");
                join(self.sends(*node, drawn, plain, rng), other).await.0
            }
            None => self.sends(*node, drawn, plain, rng).await,
        };
        if is_write && told.as_ref().is_none_or(|told| told.status.is_success()) {
            team.looks().after_write(&operation, told.map(|told| told.node));
        }
        self.last = Some(operation);
    }

    /// Sends a request without waiting for it. The model checks its response.
    fn send_aside(&self, node: u64, request: Plain) {
        let cluster = self.team.cluster.clone();
        let place = FIRST_CLIENT + self.number;
        spawn(async move { request.send(&cluster, place, node, "").await });
    }

    /// Repeats a write until it has an outcome, if that is safe. Reads the pages of a list, also from other nodes.
    async fn sends(&mut self, mut node: u64, drawn: Drawn, plain: Plain, rng: &mut StdRng) -> Option<Answered> {
        let (team, mut next) = (self.team.clone(), plain.clone());
        if drawn.idempotency_key.is_some() {
            team.memory().repeatable.push(drawn.clone());
        }
        for count in 1..=PAGES_MAX {
            let told = next.try_send(&team.cluster, FIRST_CLIENT + self.number, node, "").await;
            if told.as_ref().is_err_and(|silence| *silence == Silence::Misdirected) {
                team.laws.judge(
                    elapsed(),
                    clients::REDIRECTS,
                    Err(format!("{} {} at node {node}", next.method, next.path)),
                );
            }
            let told = told.ok().filter(|told| !told.status.is_server_error());
            // The rows and times of a dry run do not exist.
            if let Some(told) = told.as_ref().filter(|_| !plain.path.contains("dryRun=")) {
                self.session.learn(told);
                team.memory().learn(&drawn.name, told);
                let is_cached = count == 1 && plain.method == Method::GET && told.status == 200;
                team.memory().cached.extend(told.etag.clone().filter(|_| is_cached).map(|etag| (drawn.clone(), etag)));
            }
            let pause_ms = match told.as_ref().map(Answered::next_cursor) {
                None if drawn.idempotency_key.is_some() && count < ATTEMPTS_MAX => AGAIN_WITHIN_MS,
                Some(Some(cursor)) => {
                    next = plain.clone().asking("cursor", [cursor]);
                    TURNS_PAGE_WITHIN_MS
                }
                _ => return told,
            };
            sleep(Duration::from_millis(rng.random_range(0..=pause_ms) * rng.random_range(0..=1))).await;
            if told.is_none() || rng.random_bool(0.5) {
                node = *team.cluster.in_service().choose(rng).expect("a cluster has nodes");
            }
        }
        None
    }
}
