//! The requests of the workload, from their clients to the end of their responses. Faults are aimed at them.
//!
//! A fault can *hold* a request: in the network before it arrives, or in its node, whose task for this request is then
//! not scheduled. The client of a request at which a fault is aimed waits for its response.

use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use axum::http::{Request, StatusCode};
use bytes::Bytes;
use confman_core::base::LogId;

use super::net::{FIRST_CLIENT, Place};
use crate::runtime::{elapsed, within};
use crate::schedule::{Class, Operation};

/// The places of the clients, the watchers and the applications.
const WORKLOAD: Range<Place> = FIRST_CLIENT..FIRST_CLIENT + 700;

/// One request to one node.
pub struct Flight {
    /// Its `X-Request-ID`.
    pub id: String,
    pub node: u64,
    pub uri: String,
    pub class: Class,
    /// `None` for watchers and applications.
    pub operation: Option<Operation>,
    /// Whether an earlier write of its operation has succeeded.
    pub is_later_step: bool,
    pub sent: Duration,
    client: Place,
    state: Mutex<State>,
}

/// What has become of a request so far.
#[derive(Clone, Default)]
pub struct Progress {
    pub has_arrived: bool,
    /// Its log entries that were sent while a fault waited for one.
    pub entries: Vec<LogId>,
    /// The head of its response: the status and the header `X-Confman-Version`.
    pub status: Option<StatusCode>,
    pub version: Option<LogId>,
    /// Whether the body was sent in parts.
    pub has_parts: bool,
    /// Whether its stream ended with the event `reset`.
    pub is_reset: bool,
    /// When the node ended its response, or failed to.
    pub ended: Option<Duration>,
    /// Whether the client has the response.
    pub is_received: bool,
    /// The time for which faults have held it in its node.
    pub held_for: Duration,
}

#[derive(Default)]
struct State {
    progress: Progress,
    /// The faults that hold it, and since when.
    held_by: BTreeSet<u64>,
    held_since: Duration,
    waker: Option<Waker>,
    is_aimed_at: bool,
    loses_response: bool,
}

/// A request at which a fault was aimed, after the end of that fault.
pub struct Touched {
    pub flight: Arc<Flight>,
    /// The nodes that the fault has involved.
    pub nodes: Vec<u64>,
}

/// The requests of a run. Cheap to clone.
#[derive(Clone, Default)]
pub struct Flights(Arc<Mutex<Inner>>);

#[derive(Default)]
struct Inner {
    is_open: bool,
    by_id: BTreeMap<String, Arc<Flight>>,
    clients: BTreeMap<Place, Client>,
    /// The requests at which each running fault is aimed.
    aimed: BTreeMap<u64, Vec<Arc<Flight>>>,
    touched: Vec<Touched>,
}

#[derive(Default)]
struct Client {
    operation: Option<Operation>,
    /// Whether a write of that operation has succeeded.
    has_written: bool,
    /// It waits at least until this time for the response to its current request.
    patient_until: Duration,
}

impl Flight {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no panic under this lock")
    }

    pub fn progress(&self) -> Progress {
        self.state().progress.clone()
    }

    /// Records what has happened to the request.
    pub fn note(&self, change: impl FnOnce(&mut Progress)) {
        change(&mut self.state().progress);
    }

    /// Whether it has this class, or belongs to an operation of this kind.
    pub fn is(&self, name: &str) -> bool {
        self.class.name() == name || self.operation.as_ref().is_some_and(|operation| operation.kind == name)
    }

    pub fn is_aimed_at(&self) -> bool {
        self.state().is_aimed_at
    }

    /// The connection breaks after the node has responded.
    pub fn lose_response(&self) {
        self.state().loses_response = true;
    }

    pub fn loses_response(&self) -> bool {
        self.state().loses_response
    }

    /// Holds the request until this fault ends.
    pub fn hold(&self, fault: u64) {
        let mut state = self.state();
        if state.held_by.is_empty() {
            state.held_since = elapsed();
        }
        state.held_by.insert(fault);
    }

    fn release(&self, fault: u64) {
        let mut state = self.state();
        if !state.held_by.remove(&fault) || !state.held_by.is_empty() {
            return;
        }
        if state.progress.has_arrived {
            let held_for = elapsed() - state.held_since;
            state.progress.held_for += held_for;
        }
        let waker = state.waker.take();
        drop(state);
        waker.into_iter().for_each(Waker::wake);
    }

    /// Ready if no fault holds the request.
    pub fn poll_released(&self, cx: &Context<'_>) -> Poll<()> {
        let mut state = self.state();
        if state.held_by.is_empty() {
            return Poll::Ready(());
        }
        state.waker = Some(cx.waker().clone());
        Poll::Pending
    }

    /// Waits until no fault holds the request.
    pub async fn released(&self) {
        poll_fn(|cx| self.poll_released(cx)).await;
    }
}

impl Flights {
    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().expect("no panic under this lock")
    }

    /// Sets whether the workload runs. Other checks use the same places later.
    pub fn set_open(&self, is_open: bool) {
        self.lock().is_open = is_open;
    }

    /// A client begins an operation. Its next requests belong to that.
    pub fn begin_operation(&self, operation: &Operation) {
        let client = Client { operation: Some(operation.clone()), ..Client::default() };
        self.lock().clients.insert(FIRST_CLIENT + operation.client, client);
    }

    /// A client sends a request. `None` if it is not one of the workload.
    pub fn send(&self, place: Place, node: u64, request: &Request<Bytes>) -> Option<Arc<Flight>> {
        let mut inner = self.lock();
        if !inner.is_open || !WORKLOAD.contains(&place) {
            return None;
        }
        let id = request.headers().get("x-request-id")?.to_str().ok()?.to_owned();
        let client = inner.clients.entry(place).or_default();
        client.patient_until = Duration::ZERO;
        let flight = Arc::new(Flight {
            id: id.clone(),
            node,
            uri: request.uri().to_string(),
            class: class_of(request),
            operation: client.operation.clone(),
            is_later_step: client.has_written,
            sent: elapsed(),
            client: place,
            state: Mutex::default(),
        });
        inner.by_id.insert(id, flight.clone());
        Some(flight)
    }

    /// The client has the response.
    pub fn receive(&self, flight: &Flight) {
        flight.note(|progress| progress.is_received = true);
        if flight.class == Class::Write && flight.progress().status.is_some_and(|status| status.is_success()) {
            self.lock().clients.entry(flight.client).or_default().has_written = true;
        }
    }

    /// A leader sends an entry of this request. Returns the request if it still waits, and if the entry is new.
    pub fn send_entry(&self, entry: LogId, request: &str) -> Option<Arc<Flight>> {
        let flight = self.lock().by_id.get(request)?.clone();
        let progress = flight.progress();
        if progress.ended.is_some() || progress.entries.contains(&entry) {
            return None;
        }
        flight.note(|progress| progress.entries.push(entry));
        Some(flight)
    }

    /// Aims a fault at a request. Its client waits at least until `until`.
    pub fn aim(&self, fault: u64, flight: &Arc<Flight>, until: Duration) {
        flight.state().is_aimed_at = true;
        let mut inner = self.lock();
        inner.clients.entry(flight.client).or_default().patient_until = until;
        inner.aimed.entry(fault).or_default().push(flight.clone());
    }

    /// A fault ends, which has involved these nodes. Its requests continue.
    pub fn end(&self, fault: u64, nodes: &[u64]) {
        let aimed = self.lock().aimed.remove(&fault);
        for flight in aimed.into_iter().flatten() {
            flight.release(fault);
            self.lock().touched.push(Touched { flight, nodes: nodes.to_vec() });
        }
    }

    /// The requests whose faults have ended since the last call.
    pub fn take_touched(&self) -> Vec<Touched> {
        std::mem::take(&mut self.lock().touched)
    }

    /// Whether a fault holds a task of this node. The task may have a lock for which others wait.
    pub fn stalls(&self, node: u64) -> bool {
        let is_stalled = |flight: &Arc<Flight>| {
            let state = flight.state();
            let is_served = state.progress.has_arrived && state.progress.ended.is_none();
            flight.node == node && is_served && !state.held_by.is_empty()
        };
        self.lock().aimed.values().flatten().any(is_stalled)
    }

    /// Runs the call of a client until a deadline, or longer if a fault is aimed at it.
    pub async fn until<T>(&self, place: Place, mut deadline: Duration, call: impl Future<Output = T>) -> Option<T> {
        let mut call = std::pin::pin!(call);
        loop {
            if let Some(done) = within(deadline.saturating_sub(elapsed()), &mut call).await {
                return Some(done);
            }
            deadline = self.lock().clients.get(&place)?.patient_until;
            if deadline <= elapsed() {
                return None;
            }
        }
    }

    /// The time for which faults have held a request in its node.
    pub fn held_for(&self, id: &str) -> Duration {
        self.lock().by_id.get(id).map(|flight| flight.progress().held_for).unwrap_or_default()
    }

    /// All requests so far.
    pub fn all(&self) -> Vec<Arc<Flight>> {
        self.lock().by_id.values().cloned().collect()
    }
}

fn class_of(request: &Request<Bytes>) -> Class {
    let path = request.uri().path();
    let has_parameter =
        |name: &str| request.uri().query().unwrap_or_default().split('&').any(|it| it.starts_with(name));
    if !request.method().is_safe() && !path.ends_with("/plans") {
        if path.contains("/instances/") { Class::Poll } else { Class::Write }
    } else if path.ends_with("/watch") || has_parameter("index=") {
        Class::Watch
    } else if has_parameter("cursor=") {
        Class::Page
    } else {
        Class::Read
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::sleep;

    #[test]
    fn a_client_waits_for_a_held_request_until_its_fault_ends() {
        madsim::runtime::Runtime::new().block_on(async {
            let second = Duration::from_secs(1);
            let place = FIRST_CLIENT + 1;
            let flights = Flights::default();
            flights.set_open(true);
            let request = Request::get("/list?limit=1&cursor=c").header("x-request-id", "r.1").body(Bytes::new());
            let flight = flights.send(place, 2, &request.unwrap()).unwrap();
            assert!(flight.is("page") && !flight.is("read"));
            flight.hold(7);
            assert_eq!(flights.until(place, second, flight.released()).await, None);

            flights.aim(7, &flight, 5 * second);
            assert!(!flights.stalls(2), "it is still in the network");
            flight.note(|progress| progress.has_arrived = true);
            assert!(flights.stalls(2) && !flights.stalls(1));
            let ending = flights.clone();
            madsim::task::spawn(async move {
                sleep(2 * second).await;
                ending.end(7, &[3]);
            });
            assert_eq!(flights.until(place, 2 * second, flight.released()).await, Some(()));
            assert_eq!(flights.held_for("r.1").as_secs(), 3);
            assert_eq!(flights.take_touched()[0].nodes, [3]);
        });
    }
}
