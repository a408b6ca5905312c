//! One round of a read: finds a current node, or else the least stale one.
//!
//! A read changes nothing, so its attempts may overlap. If a node is late, the client asks the next one, too, and takes
//! the first current response. Thus a silent node costs little time, and a slow node still has its whole timeout.

use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::Monotonic;
use confman_core::host::until;
use futures_util::stream::{FuturesUnordered, StreamExt};
use http::{Response, StatusCode};

use super::call::{Call, Confirmation};
use super::exchange::{Attempt, Operation, Round};
use super::staleness::StaleResponse;
use super::{Client, Consistency, Staleness};

/// A node is late after this time without progress, or after a tenth of the timeout if that is less.
const LATE_AFTER: Duration = Duration::from_millis(750);
/// How long the node of a long poll may wait for a majority in the first round. The client cannot tell that wait from
/// the wait for a change.
const POLL_CONFIRMATION_WAIT: Duration = Duration::from_secs(2);
/// A search for a current node can take seconds. After one has failed, the next one waits for this time.
const SEARCH_PAUSE: Duration = Duration::from_secs(5);

/// The stale node that a session reads from, because it has found no better one.
#[derive(Clone)]
pub(super) struct Fallback {
    staleness: Staleness,
    next_search: Monotonic,
}

impl Client {
    /// A stale response has its [`Staleness`] as an extension.
    pub(super) async fn read_round(&self, operation: &Operation<'_>) -> Round {
        let (call, clock) = (operation.call, &*self.inner.host.clock);
        let mut nodes = self.nodes_in_order(call);
        let first = nodes[0].clone();
        if nodes.len() == 1 && !call.long_poll.is_zero() {
            // It may be a load balancer, where a second connection leads to another node.
            nodes.push(first.clone());
        }
        let fallback = self.usable_fallback(call);
        let fallback_at = |node: &str| fallback.as_ref().filter(|fallback| fallback.node == node);
        let late_after = match call.probe_limit() {
            None => LATE_AFTER.min(operation.timeout / 10),
            // If only another node had the last report of a process, a failure of that node would make it look dead.
            Some(limit) if call.method == http::Method::POST => limit / (2 * nodes.len() as u32),
            Some(_) => Duration::ZERO,
        };
        let ask = |index: usize| {
            // A long poll that replaces another one must not wait at a second node that is cut off.
            let confirms = operation.prefers_confirmation || (index > 0 && !call.long_poll.is_zero());
            self.ask(operation.clone(), &nodes[index], confirms, fallback_at(&nodes[index]))
        };
        let mut unasked = (0..nodes.len()).map(ask);
        let mut attempts = FuturesUnordered::from_iter(unasked.next());
        let mut late_at = clock.now().after(call.long_poll).after(late_after);
        let (mut stale, mut retries, mut failure) = (Vec::new(), Vec::new(), None);
        while !attempts.is_empty() {
            let ended = if unasked.len() > 0 && clock.now() < operation.deadline {
                until(clock, late_at, attempts.next()).await.flatten()
            } else {
                attempts.next().await
            };
            late_at = clock.now().after(late_after);
            match ended {
                // An address that is no node must not hide the nodes that were asked, too.
                Some(Attempt::Done(Err(error))) if error.is_outage() && !(attempts.is_empty() && stale.is_empty()) => {
                    failure = Some(error);
                }
                Some(Attempt::Done(result)) => {
                    if result.is_ok() && call.reads_state {
                        self.session(|session| session.fallback = None);
                    }
                    return Round::Done(result);
                }
                Some(Attempt::Stale(response)) if fallback_at(response.node()).is_some() => {
                    return Round::Done(Ok(self.accept_stale(response)));
                }
                Some(Attempt::Stale(response)) => {
                    self.inner.pool.close(response.node());
                    stale.push(response);
                }
                Some(Attempt::Retry(retry)) => {
                    // Behind a load balancer, the same connection would lead to the same node.
                    if !call.long_poll.is_zero() {
                        self.inner.pool.close(&first);
                    }
                    retries.push(retry);
                }
                // A second transfer would share the thin link with the first one.
                None if operation.has_progress.swap(false, Ordering::Relaxed) => continue,
                None if !call.long_poll.is_zero() => self.inner.pool.close(&first),
                None => {}
            }
            if clock.now() < operation.deadline {
                attempts.extend(unasked.next());
            }
        }
        let now = clock.now();
        let Some(best) = stale.into_iter().max_by_key(|response| response.rank(now)) else {
            return failure.map_or(Round::Failed(retries), |error| Round::Done(Err(error)));
        };
        let fallback = Fallback { staleness: best.staleness(now), next_search: now.after(SEARCH_PAUSE) };
        self.session(|session| session.fallback = Some(fallback));
        Round::Done(Ok(self.accept_stale(best)))
    }

    /// The stale node whose response ends this read without a search.
    fn usable_fallback(&self, call: &Call) -> Option<Staleness> {
        let Fallback { staleness, next_search } = self.session(|session| session.fallback.clone())?;
        (call.confirmation == Confirmation::BySession && self.inner.host.clock.now() < next_search).then_some(staleness)
    }

    /// Asks one node. If it fails to get a confirmation that is only preferred, asks it for the state that it has.
    async fn ask(
        &self,
        mut operation: Operation<'_>,
        node: &str,
        confirms: bool,
        fallback: Option<&Staleness>,
    ) -> Attempt {
        let call = operation.call;
        let is_required = operation.is_linearizable || call.confirmation == Confirmation::Required;
        if !is_required && (fallback.is_some() || !confirms) {
            operation.is_unconfirmed = call.reads_state && fallback.is_some_and(|fallback| fallback.age.is_none());
            return self.attempt(&mut operation, node.to_owned()).await;
        }
        let mut confirmed = operation.clone();
        confirmed.is_linearizable = true;
        if !is_required {
            confirmed.node_timeout = operation.node_timeout.min(call.probe_limit().unwrap_or(Duration::MAX)) / 2;
        }
        if !call.long_poll.is_zero() && operation.failed_rounds == 0 {
            confirmed.node_timeout = confirmed.node_timeout.min(POLL_CONFIRMATION_WAIT);
        }
        let attempt = self.attempt(&mut confirmed, node.to_owned()).await;
        if !matches!(&attempt, Attempt::Retry(retry) if retry.status == Some(StatusCode::SERVICE_UNAVAILABLE)) {
            return attempt;
        }
        if is_required {
            self.inner.pool.close(node);
            return attempt;
        }
        operation.is_unconfirmed = true;
        self.attempt(&mut operation, node.to_owned()).await
    }

    pub(super) fn prefers_confirmation(&self, call: &Call) -> bool {
        let is_session = call.reads_state && self.inner.config.consistency == Consistency::Session;
        call.confirmation != Confirmation::BySession
            || (is_session && self.session(|session| session.seen.versions.is_empty() || session.fallback.is_some()))
    }

    fn accept_stale(&self, stale: StaleResponse) -> Response<Bytes> {
        let (staleness, mut response) = (stale.staleness(self.inner.host.clock.now()), stale.response);
        self.learn_version(&response);
        self.prefer(&staleness.node);
        self.session(|session| {
            if session.staleness.as_ref().is_none_or(|earlier| earlier.age <= staleness.age) {
                session.staleness = Some(staleness.clone());
            }
        });
        response.extensions_mut().insert(staleness);
        response
    }
}
