//! Records one request to one node: in the trace, and in the history if the model knows it.

use axum::http::{Method, Request};
use bytes::Bytes;
use confman_core::base::WallTime;

use super::transport::{Reply, Seen};
use crate::cluster::Cluster;
use crate::confidential::ADMIN_KEY;
use crate::host::clock::true_wall;
use crate::host::net::{FIRST_CLIENT, Place};
use crate::model;
use crate::model::{Exchange, is_token};
use crate::runtime::{cause, elapsed};
use crate::trace::{Actor, Event, Member};

/// How much of a body a message shows.
const BODY_BYTES_SHOWN: usize = 300;
/// What can stand around a credential in a URI or a header.
const SEPARATORS: [char; 4] = [' ', '=', '&', ','];

/// It ends without a response if it is dropped.
pub(super) struct Attempt<'a> {
    cluster: &'a Cluster,
    client: Actor,
    node: u64,
    pub request: Request<Bytes>,
    /// The number of the request on the network.
    pub message: u64,
    /// The `X-Request-ID` that the client has chosen, and the one that replaces it.
    operation: String,
    id: String,
    text: String,
    /// Its first event, until it has ended.
    pub asked: Option<u64>,
    /// Its number in the history.
    number: Option<usize>,
}

impl<'a> Attempt<'a> {
    /// Gives the request an ID of its own, by which its log entries are found.
    pub fn begin(cluster: &'a Cluster, client: Place, node: u64, mut request: Request<Bytes>) -> Attempt<'a> {
        let (message, client) = (cluster.world().net.number(), Actor::Client(client - FIRST_CLIENT));
        let given = request.headers_mut().remove("x-request-id").and_then(|id| Some(id.to_str().ok()?.to_owned()));
        let (id, text) = (format!("{}.{message}", given.as_deref().unwrap_or("r")), describe(&request));
        request.headers_mut().insert("x-request-id", id.parse().expect("it is ASCII"));
        let what = match *request.method() {
            Method::PUT => "set",
            Method::DELETE => "delete",
            Method::POST => "post",
            _ if request.uri().path().ends_with("/watch") => "watch",
            _ => "get",
        };
        let members = &[("op", Member::Text(&id)), ("to", Member::Place(node)), ("what", Member::Text(what))];
        let detail = format_args!("{}", text.split_once(' ').map_or("", |(_, rest)| rest));
        let asked =
            Some(cluster.world().trace.record(Event { actor: client, kind: "ask", cause: None, members, detail }));
        let operation = given.unwrap_or_else(|| id.clone());
        Attempt { cluster, client, node, request, message, operation, id, text, asked, number: None }
    }

    /// The request for the node, and its number in the history.
    pub fn arrives(&mut self) -> (Request<Bytes>, Option<usize>) {
        self.number = model::parse(&self.request).map(|mut request| {
            request.seen = self.request.extensions().get().map(|Seen(seen)| seen.clone()).unwrap_or_default();
            self.cluster.history().add(Exchange {
                id: self.id.clone(),
                operation: std::mem::take(&mut self.operation),
                node: Some(self.node),
                request,
                text: std::mem::take(&mut self.text),
                began: elapsed(),
                response: None,
                events: self.asked.into_iter().collect(),
            })
        });
        self.read_clock();
        (self.request.clone(), self.number)
    }

    fn read_clock(&self) {
        if let Some(number) = self.number {
            record_clocks(self.cluster, number);
        }
    }

    pub fn end(&mut self, reply: Option<&Reply>) {
        if self.asked.take().is_none() {
            return;
        }
        self.read_clock();
        let (outcome, detail) = match reply {
            Some(Reply::Answer(response)) => {
                let outcome = match response.status().as_u16() {
                    200..300 if !self.request.method().is_safe() => "set",
                    200..300 | 304 => "found",
                    404 => "absent",
                    412 => "failed",
                    500 | 504 => "unknown",
                    _ => "refused",
                };
                let version = crate::model::version_of(response).map(|version| format!(" at {version}"));
                (outcome, format!("{}{}", response.status().as_u16(), version.unwrap_or_default()))
            }
            Some(Reply::NotDelivered(why)) => ("refused", why.clone()),
            Some(Reply::Broken) => ("unknown", "the connection broke".to_owned()),
            None => ("unknown", "no response in time".to_owned()),
        };
        let members =
            &[("op", Member::Text(&self.id)), ("from", Member::Place(self.node)), ("outcome", Member::Text(outcome))];
        let told = Event {
            actor: self.client,
            kind: "told",
            cause: cause::current(),
            members,
            detail: format_args!("{detail}"),
        };
        let told = self.cluster.world().trace.record(told);
        if let Some(Reply::Answer(response)) = reply {
            self.cluster.world().trace.note_response(told, self.node, &self.id, response.body());
        }
        self.number.into_iter().for_each(|number| self.cluster.history().add_event(number, told));
    }
}

impl Drop for Attempt<'_> {
    fn drop(&mut self) {
        self.end(None);
    }
}

/// Records the times that the node of an exchange may go by now.
pub(super) fn record_clocks(cluster: &Cluster, number: usize) {
    cluster.history().add_clocks(number, || {
        let (error, lag) = (cluster.world().clock_error(), cluster.world().clock_lag());
        [WallTime(true_wall().0.saturating_sub(lag.as_millis() as u64)), true_wall().after(error)]
    });
}

/// A request in one line, without what most requests have.
fn describe(request: &Request<Bytes>) -> String {
    let mut text = format!("{} {}", request.method(), request.uri().to_string().trim_start_matches("/api/v1"));
    for (name, value) in request.headers() {
        let value = value.to_str().unwrap_or_default();
        if !value.ends_with(ADMIN_KEY) && !["content-type", "host", "user-agent"].contains(&name.as_str()) {
            text += &format!(", {name}: {value}");
        }
    }
    let ticket = request.uri().query().and_then(|query| query.split('&').find(|pair| pair.starts_with("ticket=")));
    if let Some(ticket) = ticket {
        text = text.replace(ticket, &format!("{ticket:.15}..."));
    }
    let mut text: String = text.split_inclusive(SEPARATORS).map(without_credential).collect();
    if !request.body().is_empty() {
        text +=
            &format!(", {}", String::from_utf8_lossy(&request.body()[..request.body().len().min(BODY_BYTES_SHOWN)]));
    }
    text
}

/// Shortens a word that is an API key or a token. A report says what it grants. The word may end with its separator.
fn without_credential(word: &str) -> String {
    let separator = &word[word.trim_end_matches(SEPARATORS).len()..];
    match word {
        // Base64 of `{"`.
        _ if word.starts_with("eyJ") && is_token(word) => format!("<token>{separator}"),
        _ if word.starts_with("cfm_") => format!("{word:.12}...{separator}"),
        _ => word.to_owned(),
    }
}
