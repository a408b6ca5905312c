use std::time::Duration;

use confman::base::LogId;
use rand::RngExt;
use rand::rngs::StdRng;

use super::library::{Library, refused};
use super::sender::{Asked, Fresh, Sender, perform};
use super::words::{ask, kind, tell, told};
use super::{History, Outcome, Record, Request, Terms, Watched};
use crate::cluster::Cluster;
use crate::host::net::FIRST_CLIENT;
use crate::laws::{grants, upgrade};
use crate::model;
use crate::runtime::{elapsed, sleep};
use crate::schedule::{Consistency, Schedule, Work};
use crate::seed::stream;

/// The first number of a watcher. No run has this many clients.
const FIRST_WATCHER: u64 = 500;
/// The maximum pause between two polls, so that a poll sometimes finds several changes.
const AGAIN_WITHIN_MS: u64 = 600;
/// The time that a node has to respond, in addition to the requested wait.
const PATIENCE: Duration = Duration::from_secs(3);

/// A client that watches changes. It polls from the end of the last response, also on other nodes. Some watchers use
/// Confman's own client.
pub struct Watcher {
    number: u64,
    cluster: Cluster,
    history: History,
    rng: StdRng,
    of: Watched,
    from: Option<LogId>,
    node: u64,
    /// Whether the last poll got a response.
    answered: bool,
    polls: u64,
    library: Option<Library>,
    /// Whether it requests a stream of events when it waits.
    streams: bool,
}

/// A pending request of a watcher.
struct Waiting {
    id: String,
    number: usize,
    request: Request,
}

impl Watcher {
    pub fn new(number: u64, cluster: Cluster, schedule: &Schedule, history: History) -> Watcher {
        let mut rng = stream(schedule.seed, &format!("watcher/{number}"));
        let namespaces = if let Work::Drawn(drawn) = &schedule.workload.work { drawn.namespaces.max(1) } else { 1 };
        let namespace = format!("app-{}", rng.random_range(0..namespaces));
        let of = Watched {
            // With groups, the followers watch all namespaces.
            namespace: (rng.random_bool(0.6) || schedule.groups.is_some()).then_some(namespace),
            prefix: if rng.random_bool(0.3) { format!("key.{}", rng.random_range(0..10)) } else { String::new() },
        };
        let streams = stream(schedule.seed, &format!("watcher/{number}/streams")).random_bool(0.5);
        let with_library = stream(schedule.seed, &format!("watcher/{number}/library")).random_bool(0.3);
        let library = with_library.then(|| {
            let place = FIRST_CLIENT + FIRST_WATCHER + number;
            Library::new(cluster.clone(), place, schedule.seed, PATIENCE, false)
        });
        Watcher { number, cluster, history, rng, of, from: None, node: 1, answered: true, polls: 0, library, streams }
    }

    /// Watches until `until`. [`Watcher::catch_up`] reads the remaining changes.
    pub async fn watch(mut self, until: Duration) -> Watcher {
        if let Some(library) = self.library.take() {
            while elapsed() < until {
                self.listen(&library, until).await;
            }
        }
        while elapsed() < until {
            let wait_ms = [0, 100, 2_000][self.rng.random_range(0..3)];
            // Sometimes discard the last response, like a client that crashed before it stored its position. The
            // changes are then delivered again.
            let before = self.from;
            self.poll(wait_ms).await.ok();
            if before.is_some() && self.rng.random_ratio(1, 20) {
                self.from = before;
            }
            sleep(Duration::from_millis(self.rng.random_range(0..=AGAIN_WITHIN_MS))).await;
        }
        self
    }

    pub fn namespace(&self) -> Option<&str> {
        self.of.namespace.as_deref()
    }

    /// Reads all remaining changes up to `applied`, which all nodes have applied. Fails after `give_up_at`.
    pub async fn catch_up(&mut self, applied: LogId, give_up_at: Duration) -> Result<(), String> {
        while self.from.is_none_or(|from| from.index < applied.index) {
            let heard = self.poll(0).await;
            if elapsed() > give_up_at {
                let why = heard.err().unwrap_or_else(|| format!("it has come to {:?}", self.from));
                return Err(format!("watcher {} does not hear of what is up to {applied}: {why}", self.number));
            }
            sleep(Duration::from_millis(10)).await;
        }
        Ok(())
    }

    /// Watches with the client library, until an error ends the watch.
    async fn listen(&mut self, library: &Library, until: Duration) {
        let begun = elapsed();
        let mut watch = match library.watch(self.node, &self.of, self.from).await {
            Ok(watch) => watch,
            Err(error) => {
                let outcome = refused(error);
                let is_gone = matches!(outcome, Outcome::Compacted { .. });
                let waiting = self.asks(0, begun);
                self.is_told(waiting, library.who_answered().unwrap_or(self.node), outcome);
                if is_gone {
                    self.from = None;
                }
                return sleep(Duration::from_millis(100)).await;
            }
        };
        while elapsed() < until {
            self.from = watch.position().parse().ok();
            // Sometimes stop here. Another process then continues from this position.
            if self.rng.random_ratio(1, 10) {
                return;
            }
            let patience = Duration::from_millis(self.rng.random_range(1..5_000));
            let Some((by, asked, outcome)) = library.hear(&mut watch, patience).await else { continue };
            let is_heard = matches!(outcome, Outcome::Heard { .. });
            let is_gone = matches!(outcome, Outcome::Compacted { .. });
            let waiting = self.asks(0, asked);
            self.is_told(waiting, by, outcome);
            if is_gone {
                self.from = None;
                return;
            }
            if !is_heard {
                // Let time pass after any error.
                sleep(Duration::from_millis(10)).await;
            }
        }
        self.from = watch.position().parse().ok();
    }

    async fn poll(&mut self, wait_ms: u64) -> Result<(), String> {
        // Leave a node that did not respond, as all clients do.
        if self.rng.random_bool(0.4) || !self.answered {
            let mut nodes = self.cluster.in_service();
            // A lost or damaged machine never responds, and the final check has no time to wait for it.
            nodes.retain(|node| !self.cluster.is_lost(*node) && !self.cluster.has_given_up(*node));
            nodes.retain(|node| self.answered || *node != self.node);
            if !nodes.is_empty() {
                self.node = nodes[self.rng.random_range(0..nodes.len())];
            }
        }
        let waiting = self.asks(wait_ms, elapsed());
        let patience = Duration::from_millis(wait_ms) + PATIENCE;
        let place = FIRST_CLIENT + FIRST_WATCHER + self.number;
        let sender = Sender { cluster: &self.cluster, place, bearer: false, patience, copies: None };
        let terms = Terms::default();
        let asked = Asked { request: &waiting.request, id: &waiting.id, terms: &terms, fresh: Fresh::Eventual };
        let (by, outcome) = perform(&sender, self.node, &asked).await;
        let heard = match &outcome {
            Outcome::Heard { next, .. } => {
                self.from = Some(*next);
                Ok(())
            }
            // Continue from the current state.
            Outcome::Compacted { .. } => {
                self.from = None;
                Ok(())
            }
            other => Err(told(other)),
        };
        self.answered = heard.is_ok();
        self.is_told(waiting, by, outcome);
        heard
    }

    /// Records a request for the changes after the current position.
    fn asks(&mut self, wait_ms: u64, invoked: Duration) -> Waiting {
        self.polls += 1;
        let (client, node) = (FIRST_WATCHER + self.number, self.node);
        let id = format!("w{}-{}", self.number, self.polls);
        let streams = wait_ms > 0 && self.streams;
        let request = Request::Watch { of: self.of.clone(), from: self.from, wait_ms, streams };
        let terms = Terms::default();
        let trace = &self.cluster.world().trace;
        let asked = ask(trace, client, &id, node, &request, &terms, Consistency::Eventual);
        let number = self.history.begin(Record {
            client,
            request_id: id.clone(),
            request: request.clone(),
            consistency: Consistency::Eventual,
            terms,
            invoked,
            returned: None,
            outcome: Outcome::Unknown("no answer yet".to_owned()),
            node,
            events: vec![asked],
        });
        Waiting { id, number, request }
    }

    fn is_told(&self, Waiting { id, number, request }: Waiting, by: u64, mut outcome: Outcome) {
        if let Outcome::Heard { events, .. } = &mut outcome {
            events.retain(|heard| {
                let namespace = heard.name.namespace.as_str();
                !grants::judge(namespace) && !model::judges(namespace) && namespace != upgrade::NAMESPACE
            });
        }
        let trace = &self.cluster.world().trace;
        let event = tell(trace, FIRST_WATCHER + self.number, &id, by, &outcome);
        trace.count(kind(&request, &outcome));
        self.history.end(number, event, by, outcome);
    }
}
