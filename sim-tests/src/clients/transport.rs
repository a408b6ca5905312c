use std::time::Duration;

use axum::body::Body;
use axum::http::{Request, Response};
use bytes::Bytes;
use confman::base::{GroupId, LogId};
use confman::model::GroupState;
use http_body_util::BodyExt;
use madsim::task::AbortHandle;
use tokio::sync::oneshot;
use tower::ServiceExt;

use super::attempt::Attempt;
use crate::cluster::{ADMIN_KEY, Cluster, SimNode};
use crate::coverage::Point;
use crate::history::version_of;
use crate::host::net::{FIRST_CLIENT, Lot, Place};
use crate::laws::waiting::{self, Needs};
use crate::runtime::cause::{self, Caused};
use crate::runtime::{Guarded, elapsed, sleep, within};
use crate::schedule;
use crate::trace::{Actor, Event, Member, Trace};

/// The result of sending a request.
pub enum Reply {
    Answer(Response<Bytes>),
    /// The request was definitely not delivered.
    NotDelivered(String),
    /// The connection broke after the request was sent.
    Broken,
}

/// An extension of requests for a stream, which has no end: how long to read it.
#[derive(Clone, Copy)]
pub(super) struct Listens(pub Duration);

/// An extension of the requests of the client library: the versions that it has seen.
#[derive(Clone)]
pub(super) struct Seen(pub Vec<LogId>);

/// The maximum length of a body under the REST contract.
const ANSWER_BYTES_MAX: usize = 64 << 20;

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
    let (answer, answered) = oneshot::channel();
    let (server, cluster) = (process.clone(), cluster.clone());
    let serving = process.tasks().spawn(Caused::new(async move {
        let handled = Guarded::new(respond(&cluster, node, &*sim_node, request)).await;
        server.reach(schedule::Point::BeforeReply);
        match handled {
            Ok(response) if server.is_alive() => {
                if let Some((number, response)) = number.zip(response.as_ref()) {
                    cluster.history().respond(number, response);
                }
                // The client may be gone.
                let _ = answer.send(response);
            }
            Ok(_) => {}
            Err(panicked) => server.fatal(&format!("a request handler panicked: {}", panicked.0)),
        }
    }));
    // A server may or may not notice that its client has disconnected.
    let hang_up = HangUp(net.chance(client, node, Lot::HangUp, 0.5).then(|| serving.abort_handle()));
    let Ok(Some(response)) = answered.await else {
        trace.sometimes(Point::ConnectionBroke);
        return Reply::Broken;
    };
    drop(hang_up);
    let message = net.number();
    let sent = Leg { trace, actor: serving_actor, to: client, message }.send(response.status().as_str());
    let back = net.conditions(node, client);
    if back.cut || net.loses(node, client, &back) {
        trace.sometimes(Point::AnswerLost);
        sent.lost(if back.cut { "cut" } else { "loss" });
        return std::future::pending().await;
    }
    sleep(net.delay(node, client, &back)).await;
    sent.received(asking, node);
    Reply::Answer(response)
}

/// The complete response of a node, or `None` if its body fails. Tells the laws how long the request has waited.
async fn respond(
    cluster: &Cluster,
    node: u64,
    sim_node: &dyn SimNode,
    request: Request<Bytes>,
) -> Option<Response<Bytes>> {
    let (head, body) = request.into_parts();
    let (mut since, asked) = (elapsed(), Request::from_parts(head.clone(), ()));
    let mut answered = |at: Duration, needs: &dyn Fn() -> Option<Needs>| {
        if at > since + waiting::WITHIN
            && let Some(needs) = needs().filter(|needs| is_at_hand(sim_node, &asked, needs.entry()))
        {
            cluster.waits().answered(node, (since, at), needs, &format!("{} {}", asked.method(), asked.uri()));
        }
        since = at;
    };
    // The error type of a router has no values.
    let Ok(response) = sim_node.router().oneshot(Request::from_parts(head, Body::from(body))).await;
    let ((parts, body), at) = (response.into_parts(), elapsed());
    if let Some(Listens(listens)) = asked.extensions().get().filter(|_| parts.status.is_success()) {
        answered(at, &|| None);
        let (mut body, mut heard) = (body, Vec::new());
        while let Some(Some(Ok(frame))) = within((at + *listens).saturating_sub(elapsed()), body.frame()).await {
            let part = frame.into_data().unwrap_or_default();
            answered(elapsed(), &|| first_change(&part).map(Needs::Applied));
            heard.extend(part);
        }
        return Some(Response::from_parts(parts, heard.into()));
    }
    let body = http_body_util::Limited::new(body, ANSWER_BYTES_MAX).collect().await.ok()?.to_bytes();
    let response = Response::from_parts(parts, body);
    let version = version_of(&response);
    // The group of a response is unknown without a version, and for the first entry of a new group.
    let is_unclear = |state: &GroupState| version.is_none_or(|version| version == state.birth);
    let has_no_group = || sim_node.groups().is_some_and(|groups| groups.registry().groups.values().any(is_unclear));
    answered(at, &|| match asked.uri().path() {
        _ if has_no_group() => None,
        "/api/v1/watch" => first_change(response.body()).map(Needs::Applied),
        _ => Needs::of(&asked, response.status(), version),
    });
    Some(response)
}

/// Whether one replica on this node is enough. After a split, a watch must be a long poll that began in one new
/// group.
fn is_at_hand(node: &dyn SimNode, request: &Request<()>, needed: LogId) -> bool {
    // A node asks the leader about a secret that it does not know yet.
    if !request.headers().values().any(|value| value.as_bytes().ends_with(ADMIN_KEY.as_bytes())) {
        return false;
    }
    let query = request.uri().query().unwrap_or_default();
    let names_more = |text: &str| ["linearizable", "minVersion", "x-confman-"].iter().any(|it| text.contains(it));
    let is_watch = request.uri().path() == "/api/v1/watch";
    if is_watch && (names_more(query) || request.headers().keys().any(|name| names_more(name.as_str()))) {
        return false;
    }
    let from = query.split('&').find_map(|it| it.strip_prefix("from=")?.replace("%3A", ":").parse::<LogId>().ok());
    let is_in_new_group = from.is_some_and(|from| from.group() == needed.group() && from.group() != GroupId::MAIN);
    let has_splits = node.groups().is_some_and(|groups| groups.splits() > 0);
    !is_watch
        || !has_splits
        || (query.contains("namespace=") && is_in_new_group && request.extensions().get::<Listens>().is_none())
}

/// The revision of the first event in the response to a long poll, or in a part of a stream.
fn first_change(body: &[u8]) -> Option<LogId> {
    std::str::from_utf8(body).ok()?.split_once(r#""revision":""#)?.1.split('"').next()?.parse().ok()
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

/// Aborts the handling of a request if the client disconnects before the response.
struct HangUp(Option<AbortHandle>);

impl Drop for HangUp {
    fn drop(&mut self) {
        if let Some(serving) = &self.0 {
            serving.abort();
        }
    }
}
