use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use rand::RngExt;

use super::copies::Copies;
use super::library::Library;
use super::memory::Memory;
use super::operations::{self, Draw, Issued, draw};
use super::sender::{Asked, Fresh, Sender, perform};
use super::words::{ask, kind, tell};
use super::{History, Moment, MustBe, Outcome, Record, Request, Terms};
use crate::cluster::Cluster;
use crate::host::net::FIRST_CLIENT;
use crate::runtime::{elapsed, sleep, sleep_until};
use crate::schedule::{Consistency, Drawn, LIMIT_MAX, Operation, Schedule};
use crate::seed::stream;

/// The maximum pause of a client between two pages.
const TURNS_PAGE_WITHIN_US: u64 = 100_000;
/// A request with an idempotency key is retried this many times at most, each after up to `AGAIN_WITHIN_US`.
const AGAIN_MAX: usize = 3;
const AGAIN_WITHIN_US: u64 = 500_000;
/// The maximum number of pages that a client reads.
const PAGES_MAX: u64 = 30;

/// How a client sends its requests.
enum By {
    /// With its own HTTP requests. Every response is checked against the REST contract.
    Requests,
    /// With `confman::client`.
    Library(Library),
}

/// A client. It executes operations one after the other, and records the responses.
pub struct Worker {
    number: u64,
    cluster: Cluster,
    seed: u64,
    patience: Duration,
    history: History,
    issued: Issued,
    began: Duration,
    by: By,
    memory: Mutex<Memory>,
    terms_percent: u64,
    copies: Copies,
}

impl Worker {
    /// Creates a client that starts now. The times of operations are relative to this.
    pub fn new(number: u64, cluster: Cluster, schedule: &Schedule, history: History, issued: Issued) -> Worker {
        let (seed, patience) = (schedule.seed, Duration::from_millis(schedule.workload.patience_ms));
        let by = if number <= schedule.writers() + schedule.workload.with_library {
            let place = FIRST_CLIENT + number;
            By::Library(Library::new(cluster.clone(), place, seed, patience, bears(number)))
        } else {
            By::Requests
        };
        let terms_percent = match by {
            By::Requests => schedule.workload.terms_percent,
            By::Library(_) => 0,
        };
        let (began, memory) = (elapsed(), Mutex::default());
        Worker {
            number,
            cluster,
            seed,
            patience,
            history,
            issued,
            began,
            by,
            memory,
            terms_percent,
            copies: Copies::default(),
        }
    }

    fn memory(&self) -> MutexGuard<'_, Memory> {
        self.memory.lock().expect("no panic under this lock")
    }

    /// Draws operations until `until`, and completes the last one.
    pub async fn draws(self, from: Drawn, until: Duration) {
        let (mut node, mut count) = (1, 0);
        while elapsed() < until {
            count += 1;
            let nodes = self.cluster.in_service();
            let Draw { action, consistency, past, moves_to, rest } = draw(self.seed, self.number, count, &from, &nodes);
            node = moves_to.unwrap_or(node);
            let at_ms = (elapsed() - self.began).as_millis() as u64;
            let id = format!("c{}-{count}", self.number);
            self.carry_out(&Operation { id, client: self.number, at_ms, node, action, consistency, past }).await;
            sleep(rest).await;
        }
    }

    /// Executes its own operations from the list, each at its time or after the previous one is done.
    pub async fn follows(self, operations: Vec<Operation>) {
        let mut own: Vec<Operation> = operations.into_iter().filter(|each| each.client == self.number).collect();
        own.sort_by_key(|operation| operation.at_ms);
        for operation in own {
            sleep_until(self.began + Duration::from_millis(operation.at_ms)).await;
            self.carry_out(&operation).await;
        }
    }

    async fn carry_out(&self, operation: &Operation) {
        self.issued.begin(operation);
        let request = match (operations::request(operation, &self.memory(), self.seed), &self.by) {
            // The client library does not read files.
            (Request::File { namespace, prefix, at }, By::Library(_)) => {
                Request::List { namespace, prefix, at: at.map(Moment::Revision), limit: LIMIT_MAX, after: None }
            }
            (request, _) => request,
        };
        let mut outcome =
            self.ask_for(operation.node, operation.id.clone(), request.clone(), operation.consistency).await;
        // A client with cached responses sometimes repeats a read, also if nothing has changed.
        let mut rng = stream(self.seed, &format!("client/{}/looks-again", operation.id));
        if !request.is_write() && rng.random_bool(0.3) {
            sleep(Duration::from_micros(rng.random_range(0..=TURNS_PAGE_WITHIN_US))).await;
            let id = format!("{}.again", operation.id);
            outcome = self.ask_for(operation.node, id, request.clone(), operation.consistency).await;
        }
        self.turn_pages(operation, request, outcome).await;
    }

    fn fresh(&self, consistency: Consistency) -> Fresh {
        match (consistency, self.memory().newest()) {
            (Consistency::Session, Some(newest)) => Fresh::Since(newest),
            (Consistency::Linearizable, newest) => Fresh::Linearizable(newest.filter(|seen| seen.index.0 % 2 == 0)),
            (Consistency::Eventual, _) | (Consistency::Session, None) => Fresh::Eventual,
        }
    }

    /// Reads the remaining pages of a list, sometimes from other nodes. Stops at the first page that fails.
    async fn turn_pages(&self, operation: &Operation, mut request: Request, mut outcome: Outcome) {
        let (id, mut node) = (&operation.id, operation.node);
        let mut rng = stream(self.seed, &format!("client/{id}/pages"));
        for page in 2..=PAGES_MAX {
            let Some(next) = outcome.next_page(request) else { return };
            if rng.random_bool(0.3) {
                let nodes = self.cluster.in_service();
                node = nodes[rng.random_range(0..nodes.len())];
            }
            // Let entries change between the pages.
            sleep(Duration::from_micros(rng.random_range(0..=TURNS_PAGE_WITHIN_US))).await;
            outcome = self.ask_for(node, format!("{id}.{page}"), next.clone(), operation.consistency).await;
            request = next;
        }
    }

    async fn ask_for(&self, node: u64, request_id: String, request: Request, consistency: Consistency) -> Outcome {
        let client = self.number;
        let trace = self.cluster.world().trace.clone();
        let terms = self.terms(&request_id, &request);
        // The library always reads at session consistency here.
        let by_library = matches!(self.by, By::Library(_));
        let consistency = if by_library { Consistency::Session } else { consistency };
        let asked = ask(&trace, client, &request_id, node, &request, &terms, consistency);
        let number = self.history.begin(Record {
            client,
            request_id: request_id.clone(),
            request: request.clone(),
            consistency,
            terms: terms.clone(),
            invoked: elapsed(),
            returned: None,
            outcome: Outcome::Unknown("no answer yet".to_owned()),
            node,
            events: vec![asked],
        });
        let (place, bearer) = (FIRST_CLIENT + client, bears(client));
        let (by, outcome) = match &self.by {
            By::Library(library) => library.perform(node, &request, &request_id).await,
            By::Requests => {
                let asks_whether_same = stream(self.seed, &format!("client/{request_id}/copies")).random_bool(0.7);
                let copies = asks_whether_same.then_some(&self.copies);
                let sender = Sender { cluster: &self.cluster, place, bearer, patience: self.patience, copies };
                let fresh = self.fresh(consistency);
                self.until_told(&sender, node, &Asked { request: &request, id: &request_id, terms: &terms, fresh })
                    .await
            }
        };
        self.memory().told(&request, &outcome);
        let told = tell(&trace, client, &request_id, by, &outcome);
        trace.count(kind(&request, &outcome));
        self.history.end(number, told, by, outcome.clone());
        outcome
    }

    /// Draws the idempotency key and the condition of a write, independent of other draws.
    fn terms(&self, request_id: &str, request: &Request) -> Terms {
        if self.terms_percent == 0 || !request.is_write() {
            return Terms::default();
        }
        let share = self.terms_percent as f64 / 100.0;
        let mut rng = stream(self.seed, &format!("client/{request_id}/terms"));
        let (once, conditional, else_absent) = (rng.random_bool(share), rng.random_bool(share), rng.random_bool(0.5));
        // A transaction has comparisons instead of a condition.
        let Some(name) = request.name() else { return Terms { once, ..Terms::default() } };
        let must_be = match self.memory().now(name) {
            Some(Some(revision)) => Some(MustBe::At(revision)),
            Some(None) => Some(MustBe::Absent),
            None => else_absent.then_some(MustBe::Absent),
        };
        // Equal requests with the same idempotency key count as one, also from different clients. So only sets, whose
        // values are unique, use a shared key.
        let key_of_others = once && matches!(request, Request::Set { .. }) && rng.random_bool(0.1);
        Terms { once, key_of_others, must_be: must_be.filter(|_| conditional) }
    }

    /// Sends a request. If it has an idempotency key, this retries while the outcome is unknown, possibly on other
    /// nodes. Sometimes it also repeats a completed request, which must return the same outcome.
    async fn until_told(&self, sender: &Sender<'_>, node: u64, asked: &Asked<'_>) -> (u64, Outcome) {
        let (mut by, mut outcome) = perform(sender, node, asked).await;
        if !asked.terms.once {
            return (by, outcome);
        }
        let mut rng = stream(self.seed, &format!("client/{}/again", asked.id));
        let trace = &self.cluster.world().trace;
        for _ in 0..AGAIN_MAX {
            let is_known = outcome.is_known();
            if matches!(outcome, Outcome::Wrong(_)) || (is_known && !rng.random_bool(0.3)) {
                break;
            }
            sleep(Duration::from_micros(rng.random_range(0..=AGAIN_WITHIN_US))).await;
            let nodes = self.cluster.in_service();
            let (other, again) = perform(sender, nodes[rng.random_range(0..nodes.len())], asked).await;
            if is_known && again.is_known() && again != outcome {
                let what = format!("it was told {outcome:?}, and, asking again, {again:?}");
                return (other, Outcome::Wrong(what));
            }
            if is_known && again.is_known() {
                trace.count("repeats told the same");
            } else if again.is_known() || matches!(again, Outcome::Wrong(_)) {
                trace.count("repeats told what was unknown");
                (by, outcome) = (other, again);
            } else if !is_known && matches!(again, Outcome::Unknown(_)) {
                // An earlier attempt that was refused may take effect now.
                outcome = again;
            }
        }
        (by, outcome)
    }
}

/// Half of the clients send their API key as a bearer token.
pub(super) fn bears(client: u64) -> bool {
    client.is_multiple_of(2)
}
