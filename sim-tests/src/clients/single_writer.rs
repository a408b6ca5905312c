//! A client that alone changes its namespaces. So a [`Reference`] can predict every response exactly.

use std::time::Duration;

use axum::http::StatusCode;
use confman::base::LogId;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde_json::Value;

use super::scan::pages;
use super::step;
use super::{Answered, Content, Limits, MustBe, Name, Plain, Step};
use crate::cluster::{ADMIN_KEY, Cluster};
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::Laws;
use crate::laws::reference::{self, Filter, ROOT, Reference};
use crate::runtime::{elapsed, sleep};
use crate::seed::stream;

const PLACE: Place = FIRST_CLIENT + 985;
/// So few that namespaces are often empty, and quotas often reached.
const BELOW: [&str; 5] = ["", "/a", "/a/b", "/c", "/c/d"];
const KEYS: u64 = 2;
const ENVIRONMENTS: [&str; 2] = ["prod", "test"];
/// The maximum pause between two steps during the faults, and between two attempts of a step.
const PAUSE_MS_MAX: u64 = 1_500;
const AGAIN_WITHIN_MS: u64 = 300;
/// How long a step may take that begins before the end of the faults.
const GIVES_UP_AFTER: Duration = Duration::from_secs(60);

/// A client that alone changes its namespaces.
pub struct SingleWriter {
    cluster: Cluster,
    laws: Laws,
    rng: StdRng,
    reference: Reference,
    steps: u64,
    /// The revision of the last step. All reads must be at least as new.
    last: Option<LogId>,
    /// The outcome of a step is unknown, or wrong. No later response can be judged.
    is_over: bool,
    /// A node that it does not ask.
    pub avoids: Option<u64>,
}

impl SingleWriter {
    pub fn new(cluster: Cluster, laws: Laws, seed: u64) -> SingleWriter {
        let (rng, reference) = (stream(seed, "client/single-writer"), Reference::default());
        SingleWriter { cluster, laws, rng, reference, steps: 0, last: None, is_over: false, avoids: None }
    }

    /// Writes and reads until `until`, and completes the last step. Quotas stay unchanged: they have no idempotency
    /// keys, so a request that was believed lost could take effect later.
    pub async fn works(mut self, until: Duration) -> SingleWriter {
        while elapsed() < until && !self.is_over {
            let step = self.draw(false);
            self.take(&step, until + GIVES_UP_AFTER).await;
            sleep(Duration::from_millis(self.rng.random_range(0..=PAUSE_MS_MAX))).await;
        }
        self
    }

    /// Takes up to `steps` steps without pauses until `until`, while there are no faults. Checks the audit log at the
    /// end.
    pub async fn hurries(&mut self, steps: u64, until: Duration) {
        for _ in 0..steps {
            if self.is_over || elapsed() >= until {
                break;
            }
            let step = self.draw(true);
            self.take(&step, elapsed() + GIVES_UP_AFTER).await;
        }
        let node = self.any_node();
        for namespace in namespaces() {
            let path = format!("{}?limit=500", step::audit(&namespace));
            if let Some(events) = self.read_all(node, path).await {
                let judged = self.reference.check_audit(&namespace, &events);
                self.judge(node, judged);
            }
        }
    }

    /// Gives a namespace an entry and a quota. Returns the entry.
    pub async fn fills_a_namespace(&mut self) -> Name {
        let (name, content) = (self.draw_name(), self.draw_content());
        let quota = Step::SetQuota { path: name.namespace.clone(), limits: Limits { entries: Some(100), bytes: None } };
        self.take_all([quota, Step::Set { name: name.clone(), content, must_be: None }]).await;
        name
    }

    /// Takes steps that each depend on the one before, which independent draws hardly ever do: rolls the entry back,
    /// deletes its namespace with everything in it, and creates it again.
    pub async fn recreates_the_namespace_of(&mut self, name: Name) {
        if let Some(to) = self.reference.revision(&name) {
            let set = Step::Set { name: name.clone(), content: self.draw_content(), must_be: None };
            self.take_all([set, Step::RollBack { name: name.clone(), to }]).await;
        }
        let path = &name.namespace;
        let names = || (0..KEYS).map(|key| Name { namespace: path.clone(), key: format!("k{key}") });
        let steps = [
            Step::DeleteQuota { path: path.clone() },
            Step::Txn(names().map(|name| (name, None)).collect()),
            Step::DeleteNamespace { path: path.clone() },
            Step::Txn(names().map(|name| (name, Some(self.draw_content()))).collect()),
        ];
        self.take_all(steps).await;
    }

    async fn take_all<const N: usize>(&mut self, steps: [Step; N]) {
        for step in steps {
            if !self.is_over {
                self.take(&step, elapsed() + GIVES_UP_AFTER).await;
            }
        }
    }

    /// Checks the complete state on a node.
    pub async fn finds_all(&mut self, node: u64) {
        for namespace in namespaces() {
            self.look_at_namespace(node, &namespace).await;
            self.look_at_list(node, &namespace, &Filter::default()).await;
            self.look_at_quota(node, &namespace).await;
        }
    }

    /// Sends the request of a step until its outcome is known, and checks the response.
    async fn take(&mut self, step: &Step, give_up_at: Duration) {
        self.steps += 1;
        let id = format!("single-{}", self.steps);
        let request = step.request(&id);
        let Some(told) = self.insist(&request, step.is_repeatable(), give_up_at).await else {
            self.is_over = true;
            return;
        };
        self.last = self.last.max(told.version);
        let judged = self.reference.judge(&id, step, &told);
        self.judge(told.node, judged.map_err(|what| format!("{id}, {step:?}: {what}")));
        if step.is_repeatable() && !told.waits_for_upgrade() && self.rng.random_bool(0.4) {
            self.repeat(&request, &told).await;
        }
        let node = self.any_node();
        self.look_at_namespace(node, step.namespace()).await;
        if self.rng.random_bool(0.3) {
            self.look_at_quota(node, step.namespace()).await;
        } else {
            let filter = self.draw_filter();
            self.look_at_list(node, step.namespace(), &filter).await;
        }
    }

    /// `None` if the outcome stays unknown.
    async fn insist(&mut self, request: &Plain, is_repeatable: bool, give_up_at: Duration) -> Option<Answered> {
        let mut is_in_doubt = false;
        loop {
            let node = self.any_node();
            match request.send(&self.cluster, PLACE, node, ADMIN_KEY).await {
                Some(told) if told.is_outcome() => return Some(told),
                Some(told) if told.waits_for_upgrade() && !is_in_doubt => return Some(told),
                told => is_in_doubt |= told.is_none_or(|told| !is_refusal(told.status)),
            }
            if elapsed() >= give_up_at || (is_in_doubt && !is_repeatable) {
                return None;
            }
            sleep(Duration::from_millis(self.rng.random_range(10..=AGAIN_WITHIN_MS))).await;
        }
    }

    /// Repeats a request, which must return the first response again.
    async fn repeat(&mut self, request: &Plain, first: &Answered) {
        let node = self.any_node();
        let again = request.send(&self.cluster, PLACE, node, ADMIN_KEY).await;
        if let Some(again) = again.filter(Answered::is_outcome) {
            self.cluster.world().trace.count("repeats told the same");
            let what = || format!("{request:?} was told {first:?}, and, when it was repeated, {again:?}");
            self.judge(again.node, if again.is_same(first) { Ok(()) } else { Err(what()) });
        }
    }

    async fn look_at_namespace(&mut self, node: u64, namespace: &str) {
        if let Some(told) = self.read(node, step::namespace(namespace)).await {
            let judged = self.reference.check_namespace(namespace, shown(&told));
            self.judge(told.node, judged);
        }
    }

    async fn look_at_quota(&mut self, node: u64, namespace: &str) {
        if let Some(told) = self.read(node, step::quota(namespace)).await {
            let judged = self.reference.check_quota(namespace, shown(&told));
            self.judge(told.node, judged);
        }
    }

    async fn look_at_list(&mut self, node: u64, namespace: &str, filter: &Filter) {
        let limit = self.rng.random_range(1..=KEYS + 1);
        let mut path = format!("{}?limit={limit}", step::list(namespace));
        if let Some(value_type) = filter.value_type {
            path.push_str(&format!("&type={value_type}"));
        }
        if let Some((name, value)) = filter.label {
            path.push_str(&format!("&label={name}:{value}"));
        }
        if let Some(at) = filter.at {
            path.push_str(&format!("&at={at}"));
        }
        if let Some(items) = self.read_all(node, path).await {
            let judged = self.reference.check_list(namespace, filter, &items);
            self.judge(node, judged);
        }
    }

    /// Reads from a node, at least as new as the last step. `None` if the node cannot respond, because of a fault.
    async fn read(&self, node: u64, path: String) -> Option<Answered> {
        let path = if let Some(last) = self.last { format!("{path}?minVersion={last}") } else { path };
        let told = Plain::get(path).send(&self.cluster, PLACE, node, ADMIN_KEY).await?;
        [StatusCode::OK, StatusCode::NOT_FOUND].contains(&told.status).then_some(told)
    }

    /// The same for all pages of a list. The path has a query.
    async fn read_all(&self, node: u64, path: String) -> Option<Vec<Value>> {
        let path = if let Some(last) = self.last { format!("{path}&minVersion={last}") } else { path };
        pages(&self.cluster, node, &path).await.ok()
    }

    fn judge(&mut self, node: u64, judged: Result<(), String>) {
        // After a violation, or an unknown outcome, the reference may be wrong.
        if !self.is_over {
            self.is_over = judged.is_err();
            self.laws.judge(elapsed(), reference::NAME, judged.map_err(|what| format!("node {node}: {what}")));
        }
    }

    fn any_node(&mut self) -> u64 {
        let mut nodes = self.cluster.in_service();
        nodes.retain(|node| !self.cluster.is_lost(*node) && !self.cluster.has_given_up(*node));
        nodes.retain(|node| Some(*node) != self.avoids);
        nodes[self.rng.random_range(0..nodes.len())]
    }

    fn draw(&mut self, with_quotas: bool) -> Step {
        let name = self.draw_name();
        let path = name.namespace.clone();
        let kinds = if with_quotas { 24 } else { 20 };
        match self.rng.random_range(0..kinds) {
            0..8 => {
                let must_be = self.draw_condition(&name);
                Step::Set { name, content: self.draw_content(), must_be }
            }
            8..12 => {
                let must_be = self.draw_condition(&name);
                Step::Delete { name, must_be }
            }
            12 => match self.reference.revisions(&name).choose(&mut self.rng) {
                Some(to) => Step::RollBack { name, to: *to },
                None => Step::Delete { name, must_be: None },
            },
            13..16 => self.draw_txn(name),
            16 => Step::SetNamespace { path, description: format!("after {} steps", self.steps) },
            17..20 => Step::DeleteNamespace { path },
            20..23 => Step::SetQuota { path, limits: self.draw_limits() },
            _ => Step::DeleteQuota { path },
        }
    }

    fn draw_name(&mut self) -> Name {
        let namespace = format!("{ROOT}{}", BELOW[self.rng.random_range(0..BELOW.len())]);
        Name { namespace, key: format!("k{}", self.rng.random_range(0..KEYS)) }
    }

    /// Mostly one that holds.
    fn draw_condition(&mut self, name: &Name) -> Option<MustBe> {
        if !self.rng.random_bool(0.3) {
            return None;
        }
        let current = self.reference.revision(name).filter(|_| self.rng.random_bool(0.8));
        Some(current.map_or(MustBe::Absent, MustBe::At))
    }

    fn draw_content(&mut self) -> Content {
        let number = self.rng.random_range(0..100_000_u64);
        let (value_type, value) = match self.rng.random_range(0..4) {
            0 => ("number", number.to_string()),
            1 => ("json", format!("{{\"number\":{number}}}")),
            2 => ("boolean", (number % 2 == 0).to_string()),
            _ => ("string", "v".repeat(number as usize % 40)),
        };
        let label = |environment: &&str| ("env".to_owned(), (*environment).to_owned());
        let labels = match self.rng.random_range(0..4) {
            0 => Some(Vec::new()),
            1 => Some(ENVIRONMENTS.choose(&mut self.rng).map(label).into_iter().collect()),
            _ => None,
        };
        Content { value, value_type, labels: labels.map(|labels| labels.into_iter().collect()) }
    }

    fn draw_txn(&mut self, first: Name) -> Step {
        let mut changes = vec![(first, Some(self.draw_content()))];
        for _ in 0..self.rng.random_range(0..4) {
            let name = self.draw_name();
            if changes.iter().all(|(other, _)| *other != name) {
                let content = self.rng.random_bool(0.5).then(|| self.draw_content());
                changes.push((name, content));
            }
        }
        Step::Txn(changes)
    }

    /// Often lower than what is used already.
    fn draw_limits(&mut self) -> Limits {
        let (entries, bytes) = (self.rng.random_range(0..6), self.rng.random_range(0..80));
        match self.rng.random_range(0..3) {
            0 => Limits { entries: Some(entries), bytes: None },
            1 => Limits { entries: None, bytes: Some(bytes) },
            _ => Limits { entries: Some(entries), bytes: Some(bytes) },
        }
    }

    fn draw_filter(&mut self) -> Filter {
        let label = ENVIRONMENTS.choose(&mut self.rng).map(|environment| ("env", *environment));
        let at = self.reference.moments().choose(&mut self.rng).copied();
        match self.rng.random_range(0..6) {
            0 => Filter { label, ..Filter::default() },
            1 => Filter { value_type: Some("string"), ..Filter::default() },
            2 => Filter { at, label, ..Filter::default() },
            3 => Filter { at, ..Filter::default() },
            _ => Filter::default(),
        }
    }
}

/// All namespaces that it may change.
fn namespaces() -> [String; BELOW.len()] {
    BELOW.map(|below| format!("{ROOT}{below}"))
}

/// Whether an error says that the request was not executed.
fn is_refusal(status: StatusCode) -> bool {
    [StatusCode::SERVICE_UNAVAILABLE, StatusCode::INSUFFICIENT_STORAGE].contains(&status)
}

/// The body of a response, unless there is nothing to show.
fn shown(told: &Answered) -> Option<&Value> {
    told.status.is_success().then_some(&told.body)
}
