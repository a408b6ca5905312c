use std::sync::Arc;

use axum::http::{Request, Response};
use bytes::Bytes;
use confman_core::base::LogId;
use madsim::task::AbortHandle;
use tokio::sync::oneshot;

use super::attempt::Attempt;
use super::serving::Serving;
use crate::cluster::Cluster;
use crate::host::flights::Flight;
use crate::host::net::{FIRST_CLIENT, Lot, Place};
use crate::laws::responses::Served;
use crate::runtime::cause::{self, Caused};
use crate::runtime::{Guarded, elapsed, sleep};
use crate::schedule;
use crate::sometimes::Point;
use crate::trace::{Actor, Event, Member, Trace};

/// The result of sending a request.
pub enum Reply {
    Answer(Response<Bytes>),
    /// The request was definitely not delivered.
    NotDelivered(String),
    /// The connection broke after the request was sent.
    Broken,
}

/// An extension of the requests of the client library: the versions that it has seen.
#[derive(Clone)]
pub(super) struct Seen(pub Vec<LogId>);

/// Sends a request over the simulated network to the router of a node. The request and the response can be lost
/// separately. Then this function never returns, so the caller must use a timeout.
pub async fn call(cluster: &Cluster, client: Place, node: u64, request: Request<Bytes>) -> Reply {
    let mut attempt = Attempt::begin(cluster, client, node, request);
    let reply = deliver(cluster, client, node, &mut attempt).await;
    attempt.end(Some(&reply));
    reply
}

async fn deliver(cluster: &Cluster, client: Place, node: u64, attempt: &mut Attempt<'_>) -> Reply {
    let (net, trace) = (&cluster.world().net, &cluster.world().trace);
    let asking = Actor::Client(client - FIRST_CLIENT);
    let message = attempt.message;
    let sent = Leg { trace, actor: asking, to: node, message }.send(attempt.request.method().as_str());
    let flight = cluster.world().flights.send(client, node, &attempt.request);
    if let Some(flight) = &flight {
        cluster.world().points.reach_with(node, schedule::Point::RequestSent, Some(flight));
        flight.released().await;
    }
    let there = net.conditions(client, node);
    if there.cut || net.loses(client, node, &there) {
        trace.sometimes(Point::RequestLost);
        sent.lost(if there.cut { "cut" } else { "loss" });
        return std::future::pending().await;
    }
    match net.listens(node) {
        None => {
            sent.lost("dead");
            return std::future::pending().await;
        }
        Some(false) => {
            sent.lost("dead");
            trace.sometimes(Point::ConnectionRefused);
            sleep(net.delay(client, node, &there) * 2).await;
            return Reply::NotDelivered("connection refused".to_owned());
        }
        Some(true) => sleep(net.delay(client, node, &there)).await,
    }
    let Some((process, sim_node)) = cluster.node(node) else {
        sent.lost("dead");
        return Reply::NotDelivered("connection refused".to_owned());
    };
    let serving_actor = Actor::Node { node, incarnation: process.number };
    sent.received(serving_actor, client);
    let (request, number) = attempt.arrives();
    cluster.history().laws().request_arrives(&process);
    // A dense run does not wait for the end of abandoned polls.
    let notices =
        cluster.schedule().is_dense && (request.method().is_safe() || request.uri().path().contains("/instances/"));
    let (answer, answered) = oneshot::channel();
    let serving = Serving { points: cluster.world().points.clone(), flight: flight.clone() };
    let (server, own) = (process.clone(), cluster.clone());
    let (began, event) = (elapsed(), attempt.asked);
    let serving = process.tasks().spawn(
        Caused::new(async move {
            let handled = Guarded::new(serving.respond(&*sim_node, request.clone())).await;
            server.reach(schedule::Point::BeforeReply);
            match handled {
                Ok(response) if server.is_alive() => {
                    if let Some(response) = &response {
                        let (world, schedule) = (own.world(), own.schedule());
                        let served = Served {
                            request: &request,
                            response,
                            began,
                            process: &server,
                            is_stopping: own.is_stopping(node),
                            world,
                            schedule,
                        };
                        own.history().laws().response(&served, event);
                    }
                    if let Some((number, response)) = number.zip(response.as_ref()) {
                        // A token can expire after its client has given up.
                        super::attempt::record_clocks(&own, number);
                        own.history().respond(number, response);
                    }
                    // The client may be gone.
                    let _ = answer.send(response);
                }
                Ok(_) => {}
                Err(panicked) => server.fatal(&format!("a request handler panicked: {}", panicked.0)),
            }
        })
        .named("request"),
    );
    // A server may or may not notice that its client has disconnected.
    let notices = net.chance(client, node, Lot::HangUp, 0.5) || notices;
    let hang_up = HangUp { serving: notices.then(|| serving.abort_handle()), flight: flight.clone() };
    let Ok(Some(response)) = answered.await else {
        trace.sometimes(Point::ConnectionBroke);
        return Reply::Broken;
    };
    drop(hang_up);
    let message = net.number();
    let sent = Leg { trace, actor: serving_actor, to: client, message }.send(response.status().as_str());
    if flight.as_ref().is_some_and(|flight| flight.loses_response()) {
        sent.lost("reset");
        return Reply::Broken;
    }
    let back = net.conditions(node, client);
    if back.cut || net.loses(node, client, &back) {
        trace.sometimes(Point::AnswerLost);
        sent.lost(if back.cut { "cut" } else { "loss" });
        return std::future::pending().await;
    }
    sleep(net.delay(node, client, &back)).await;
    sent.received(asking, node);
    flight.iter().for_each(|flight| cluster.world().flights.receive(flight));
    Reply::Answer(response)
}

/// One direction of a request or of its response.
struct Leg<'a> {
    trace: &'a Trace,
    actor: Actor,
    to: Place,
    message: u64,
}

/// A message that was sent.
struct Sent<'a> {
    leg: Leg<'a>,
    event: u64,
}

impl<'a> Leg<'a> {
    fn send(self, what: &str) -> Sent<'a> {
        let members =
            [("to", Member::Place(self.to)), ("msg", Member::Number(self.message)), ("what", Member::Text(what))];
        let event = self.record("send", cause::current(), &members, self.actor);
        Sent { leg: self, event }
    }

    fn record(
        &self,
        kind: &'static str,
        cause: Option<u64>,
        members: &[(&'static str, Member<'_>)],
        actor: Actor,
    ) -> u64 {
        self.trace.record(Event { actor, kind, cause, members, detail: format_args!("") })
    }
}

impl Sent<'_> {
    fn lost(&self, why: &str) {
        let Leg { to, message, actor, .. } = self.leg;
        let members = [("to", Member::Place(to)), ("msg", Member::Number(message)), ("why", Member::Text(why))];
        self.leg.record("lost", Some(self.event), &members, actor);
    }

    fn received(&self, by: Actor, from: Place) {
        let members = [("from", Member::Place(from)), ("msg", Member::Number(self.leg.message))];
        self.leg.record("receive", Some(self.event), &members, by);
    }
}

/// Aborts the handling of a request if the client disconnects before the response, unless a fault is aimed at it.
struct HangUp {
    serving: Option<AbortHandle>,
    flight: Option<Arc<Flight>>,
}

impl Drop for HangUp {
    fn drop(&mut self) {
        let is_aimed_at = self.flight.as_ref().is_some_and(|flight| flight.is_aimed_at());
        if let Some(serving) = self.serving.as_ref().filter(|_| !is_aimed_at) {
            serving.abort();
        }
    }
}
