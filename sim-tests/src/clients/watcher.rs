//! A client that only watches changes. It continues from the end of each response, also on other nodes.

use std::sync::Arc;
use std::time::Duration;

use confman_core::base::LogId;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use super::Team;
use super::library::Library;
use crate::confidential::ADMIN_KEY;
use crate::host::net::FIRST_CLIENT;
use crate::model::versions;
use crate::plain::Plain;
use crate::runtime::{elapsed, sleep};
use crate::schedule::NAMESPACES;
use crate::workload::Draw;

/// The number of the client before the first watcher.
const BEFORE_FIRST: u64 = 500;
/// The timeout of the client library.
const PATIENCE: Duration = Duration::from_secs(3);

/// See the module.
pub struct Watcher {
    number: u64,
    team: Arc<Team>,
    rng: StdRng,
    /// `None` for all.
    pub namespace: Option<&'static str>,
    prefix: Option<&'static str>,
    /// With what the namespace inherits.
    is_effective: bool,
    /// `None` begins now.
    from: Option<String>,
    node: u64,
    /// Whether the last poll got a response.
    is_answered: bool,
}

impl Watcher {
    /// Every third watcher has all namespaces. Some begin at `start`, and the others when they first ask.
    pub fn new(number: u64, team: Arc<Team>, start: LogId) -> Watcher {
        let mut rng = team.rng(&format!("watcher/{number}"));
        let namespace = NAMESPACES[..team.workload.namespaces.min(4)].choose(&mut rng).copied();
        let namespace = namespace.filter(|_| !number.is_multiple_of(3) && rng.random_bool(0.7));
        let (prefix, from) = (rng.random_bool(0.2).then_some("k1"), rng.random_bool(0.7).then(|| start.to_string()));
        let is_effective = namespace.is_some() && team.workload.has_environments() && rng.random_bool(0.8);
        let number = BEFORE_FIRST + number;
        Watcher { number, team, rng, namespace, prefix, is_effective, from, node: 1, is_answered: true }
    }

    /// Watches until the team ends. [`Watcher::catch_up`] reads the remaining changes.
    pub async fn watches(mut self) -> Watcher {
        let uses_library = self.rng.random_bool(0.35) && !self.is_effective;
        let mut library = uses_library.then(|| Library::new(&self.team, self.number, PATIENCE));
        while !self.team.is_over() {
            let before = self.from.clone();
            match &mut library {
                Some(library) => self.listen(library).await,
                None => drop(self.poll(false).await),
            }
            // Like a client that crashed before it stored its position.
            if before.is_some() && self.rng.random_ratio(1, 20) {
                self.from = before;
            }
            // A poll sometimes finds several changes, or has missed a whole split.
            let most_ms = *[20, 600, 600, 2_000].choose(&mut self.rng).expect("there are choices");
            sleep(self.team.cluster.schedule().pause(self.rng.random_range(1..=most_ms))).await;
        }
        self
    }

    /// Reads all remaining changes up to these entries, which all nodes have applied. Fails if its position does not
    /// advance for `patience`. The whole can take longer: with low limits, a node without replicas needs seconds for
    /// each change.
    pub async fn catch_up(mut self, heads: Vec<LogId>, patience: Duration) -> Result<(), String> {
        let (mut furthest, mut give_up_at) = (0, elapsed() + patience);
        let reaches =
            |position: &[LogId], head: &LogId| position.iter().any(|it| it.group() == head.group() && it >= head);
        while self.from.as_deref().map(versions).is_none_or(|from| !heads.iter().all(|head| reaches(&from, head))) {
            let heard = self.poll(true).await;
            let reached: u64 = versions(self.from.as_deref().unwrap_or_default()).iter().map(|it| it.index.0).sum();
            if reached > furthest {
                (furthest, give_up_at) = (reached, elapsed() + patience);
            } else if elapsed() > give_up_at {
                let why = heard.err().unwrap_or_else(|| format!("it has come to {:?}", self.from));
                return Err(format!("watcher {} does not hear of what is up to {heads:?}: {why}", self.number));
            }
            sleep(Duration::from_millis(5)).await;
        }
        Ok(())
    }

    /// Watches with the client library for some messages. Another process then continues from its position.
    async fn listen(&mut self, library: &mut Library) {
        self.choose_node(1.0);
        let prefix = self.prefix.unwrap_or_default();
        let mut watch = match library.client(self.node).watch(self.namespace, prefix, self.from.as_deref()).await {
            Ok(watch) => watch,
            Err(error) => return self.from = self.from.take().filter(|_| library.may_resume(&error)),
        };
        while !self.team.is_over() && !self.rng.random_ratio(1, 20) {
            let patience = self.team.cluster.schedule().pause(self.rng.random_range(1..5_000));
            if let Err(error) = library.hear(&mut watch, self.request(), patience).await {
                return self.from = library.may_resume(&error).then(|| watch.position().to_owned());
            }
        }
        self.from = Some(watch.position().to_owned());
    }

    /// Leaves a node that did not respond, as all clients do.
    fn choose_node(&mut self, probability: f64) {
        if self.rng.random_bool(probability) || !self.is_answered {
            let cluster = &self.team.cluster;
            let mut nodes = cluster.in_service();
            // A lost or damaged machine never responds, and the final check has no time to wait for it.
            nodes.retain(|node| !cluster.is_lost(*node) && !cluster.has_given_up(*node));
            nodes.retain(|node| self.is_answered || *node != self.node);
            self.node = nodes.choose(&mut self.rng).copied().unwrap_or(self.node);
        }
    }

    fn request(&self) -> Plain {
        let plain = Plain::get("/api/v1/watch").asking("namespace", self.namespace).asking("prefix", self.prefix);
        plain.asking("effective", self.is_effective.then_some(true))
    }

    async fn poll(&mut self, at_once: bool) -> Result<(), String> {
        self.choose_node(0.4);
        let (plain, team) = (self.request(), &self.team);
        let plain = if at_once {
            plain.asking("from", &self.from).asking("wait", ["0s"]).within(PATIENCE)
        } else {
            let (workload, memory) = (&team.workload, &team.memory());
            Draw { rng: &mut self.rng, workload, memory, id: "", name: Default::default() }
                .watching(plain, self.from.clone())
        };
        let told = plain.send(&team.cluster, FIRST_CLIENT + self.number, self.node, ADMIN_KEY).await;
        self.is_answered = told.as_ref().is_some_and(|told| !told.status.is_server_error());
        match told.ok_or("no response")? {
            told if told.status == 410 || !told.body["reset"].is_null() => self.from = None,
            told => self.from = Some(told.body["next"].as_str().ok_or_else(|| told.body.to_string())?.to_owned()),
        }
        Ok(())
    }
}
