//! Watches: a stream of server-sent events, or long polling.

use std::collections::{BTreeSet, VecDeque};
use std::convert::Infallible;
use std::fmt::Display;
use std::io::Write;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::response::Response;
use confman_core::base::VersionVector;
use confman_core::base::limits::{PAGE_ITEMS_BYTES, PAGE_ITEMS_MAX, limits};
use confman_core::config::parse_duration;
use confman_core::host::AnyVisitor;
use confman_core::model::Namespace;
use confman_core::wire::{self, Slug};
use confman_service::features::{Caller, Feed, Message};
use confman_service::replica::{Filter, ReadAnswer, ReadError};
use futures_util::stream;
use schemars::json_schema;

use super::config::EFFECTIVE;
use super::secrets::REVEAL;
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, Header, Media, Parameter, answer, in_header, in_query, json, reads};
use crate::http::openapi::forms;
use crate::http::request::admit::Call;
use crate::http::request::query::Query;
use crate::http::request::{consistency, session};
use crate::http::response::answer::Context;
use crate::http::response::problem::Problem;
use crate::http::response::{shape, stale};

/// The media type of a stream (HTML standard, section 9.2).
const EVENT_STREAM: &str = "text/event-stream";
limits! {
    /// How often a stream sends its position if there are no matching changes. Otherwise history could be compacted
    /// beyond the last position that the client knows.
    SIGN_OF_LIFE: Duration = Duration::from_secs(15);
    /// The default duration of a long poll. Common proxies time out after 30 s.
    WAIT: Duration = Duration::from_secs(25);
    WAIT_MAX: Duration = Duration::from_secs(300);
    /// Events up to this size are copied into one buffer, so that their message is sent in one piece.
    SMALL_BYTES: usize = 16 << 10;
}

const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");
const X_ACCEL_BUFFERING: HeaderName = HeaderName::from_static("x-accel-buffering");

pub(crate) const WATCH: &str = "/api/v1/watch";

pub(crate) static ENDPOINTS: &[Endpoint] = &[Endpoint {
    id: "watch",
    summary: "Watch changes",
    description: "With `Accept: text/event-stream` the response is a stream of server-sent events: one message for \
                  each revision, with the revision as `id` and a `WatchMessage` as `data`, in order and without gaps \
                  or duplicates. About every 15 seconds there is a message with an `id` alone. A client that \
                  reconnects with the last `id`, to any node, misses nothing. If history no longer has what follows, \
                  an event `reset` ends the stream, with the problem `compacted` as `data`. Otherwise the request is a \
                  long poll: the response comes as soon as there is a change, and `next` is the `from` of the next \
                  poll.",
    parameters: &[
        in_query("namespace", || forms::reference("NamespacePath"), "Only changes in this namespace."),
        in_query("prefix", forms::text, "Only entries whose keys begin with this."),
        EFFECTIVE,
        REVEAL,
        Parameter {
            needs: Some(|headers, query, group, freshness| {
                freshness.min_version = freshness.min_version.max(Asked::parse(headers, query)?.from.get(group));
                Ok(())
            }),
            ..in_query(
                "from",
                forms::version,
                "The last revision that the client has seen: the `id` of a message, the `next` of a page, or any other \
                 revision. The watch begins right after it. The node waits until it has applied it, as for `minVersion`. \
                 By default the watch begins now.",
            )
        },
        in_query(
            "wait",
            forms::duration,
            "How long a long poll waits for a change, at most `5m`. A stream has no end.",
        ),
        in_query(
            "ticket",
            forms::text,
            "Replaces the key, for clients that cannot send headers: see `POST /api/v1/watch/ticket`.",
        ),
        in_header(
            "Last-Event-ID",
            forms::version,
            "Takes precedence over `from`. Clients of streams send it by themselves when they reconnect.",
        ),
    ],
    answers: &[answer(200, "The stream, or a page.", &[json::<wire::WatchPage>(), EVENTS]).with(&[Header {
        name: "X-Accel-Buffering",
        description: "Tells proxies to pass on each message at once.",
        example: "no",
        required: false,
    }])],
    problems: &[Slug::Compacted],
    spans_groups: true,
    ..reads(WATCH, Access::ReaderOrTicket, |s, c| Box::pin(get(s, c)))
}];

/// A stream of events. The schema of its messages is added to the document.
const EVENTS: Media = Media {
    media_type: EVENT_STREAM,
    schema: |schemas| {
        schemas.subschema_for::<wire::WatchMessage>();
        json_schema!({ "type": "string" })
    },
};

/// The parameters of a watch.
struct Asked {
    filter: Filter,
    is_effective: bool,
    /// The last revision that the client has seen. It defaults to the newest one.
    from: VersionVector,
    wait: Duration,
}

impl Asked {
    fn parse(headers: &HeaderMap, query: &Query) -> Result<Asked, Problem> {
        let namespace = query.get("namespace").map(Namespace::parse).transpose();
        let namespace = namespace.map_err(|error| Problem::invalid(error.to_string()))?;
        let prefix = query.get("prefix").unwrap_or_default().to_owned();
        let filter = Filter { namespace, prefix, ..Filter::default() };
        let is_effective = query.is_true(EFFECTIVE.name)?;
        if is_effective && filter.namespace.is_none() {
            return Err(Problem::invalid("an effective watch is of one namespace: add namespace, or omit effective"));
        }
        // The last event that the client received takes precedence over `from`, which does not change when the client
        // reconnects.
        let last = headers.get(LAST_EVENT_ID).map(|value| value.to_str().unwrap_or_default());
        let from = last.or(query.get("from")).map(consistency::version).transpose()?.unwrap_or_default();
        let wait = query.get("wait").map_or(Some(WAIT.get()), parse_duration);
        let wait = wait.ok_or_else(|| Problem::invalid("wait is a number and a unit: 500ms, 30s, 5m"))?;
        Ok(Asked { filter, is_effective, from, wait: wait.min(WAIT_MAX.get()) })
    }
}

pub(crate) async fn get(state: HttpState, call: Call) -> Result<Response, Problem> {
    let (asked, reader) = (Asked::parse(&call.headers, &call.query)?, call.reader(&state));
    asked.filter.namespace.iter().try_for_each(|namespace| reader.require(namespace))?;
    stay(call.visitor.as_ref())?;
    let watch = reader.feed(asked.from, (asked.filter, asked.is_effective)).await?;
    if call.media_type == EVENT_STREAM {
        let age = watch.value.age();
        return stale::mark(Ok(stream_of(state, call, watch)), age);
    }
    // A HEAD response contains only headers, which do not depend on changes.
    let wait = if call.method == Method::HEAD { Duration::ZERO } else { asked.wait };
    let page = page(&state, watch, wait).await;
    // The long poll may have taken minutes. Since then, this node may have become unable to serve, or the key may have
    // been revoked.
    reader.may_go_on()?;
    page
}

/// Announces a long wait to the connection. Fails if too many wait already.
pub(crate) fn stay(visitor: Option<&AnyVisitor>) -> Result<(), Problem> {
    if visitor.is_some_and(|visitor| !visitor.0.stay()) {
        let detail = "as many watch at this node as may, so that others can ask it too: watch at another one";
        return Err(Problem::new(Slug::Overloaded, detail).retry_later());
    }
    Ok(())
}

/// Responds to a long poll as soon as there are changes, or when the time is up.
async fn page(state: &HttpState, watch: ReadAnswer<Feed>, wait: Duration) -> Result<Response, Problem> {
    let mut watcher = watch.value;
    let was_cut_off = !wait.is_zero() && watcher.is_cut_off();
    let clock = &state.host().clock;
    let deadline = clock.now().after(wait);
    let mut next = loop {
        let look_at = clock.now().after(SIGN_OF_LIFE.get()).min(deadline);
        match watcher.next(look_at).await {
            Ok(None) => {}
            // The client loses no change: its next poll continues from the same position.
            Err(ReadError::Stopping) => break None,
            found => break found.map_err(ended)?,
        }
        // A short poll can end before the node is stale.
        if was_cut_off && watcher.is_cut_off() {
            return Err(stale::stalled());
        }
        if clock.now() >= deadline {
            break None;
        }
    };
    let mut body = br#"{"events":["#.to_vec();
    let (begin, mut withheld) = (body.len(), BTreeSet::new());
    let mut position = watcher.position();
    while let Some(message) = next {
        if body.len() > begin && !message.events.is_empty() {
            body.push(b',');
        }
        message.events.iter().for_each(|piece| body.extend_from_slice(piece));
        withheld.extend(message.withheld);
        let has_room = body.len() < PAGE_ITEMS_BYTES.get() && withheld.len() < PAGE_ITEMS_MAX;
        let ready = if has_room { watcher.next_ready().await } else { Ok(None) };
        next = match ready {
            // A client continues after the erased value, so it must first get the changes before it.
            Err(ReadError::Erased { .. }) => break,
            found => found?,
        };
        position = watcher.position();
    }
    body.extend(format!(r#"],"next":"{position}"{}}}"#, withheld_member(&Vec::from_iter(withheld))).into_bytes());
    let mut response = shape::empty(StatusCode::OK, watch.applied.max(position.iter().next()));
    *response.body_mut() = Body::from(body);
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    stale::mark(Ok(session::showing(response, position)), watcher.age())
}

/// The member `withheld` with a comma before it, or nothing.
fn withheld_member(keys: &[String]) -> String {
    if keys.is_empty() { String::new() } else { format!(r#","withheld":{}"#, serde_json::json!(keys)) }
}

fn ended(error: ReadError) -> Problem {
    if error == ReadError::NoLeader { stale::stalled() } else { error.into() }
}

/// The state of a stream.
struct Telling {
    state: HttpState,
    watcher: Feed,
    context: Arc<Context>,
    caller: Arc<Caller>,
    /// The bytes to send next.
    pieces: VecDeque<Bytes>,
    is_over: bool,
}

fn stream_of(state: HttpState, call: Call, watch: ReadAnswer<Feed>) -> Response {
    let watcher = watch.value;
    // The client learns its position at once, so it can resume even if no change comes for a long time.
    let first = format!("retry: 1000\n{}", id_of(watcher.position()));
    let (context, caller) = (call.context, call.caller.expect("only who has a key comes here"));
    let pieces = [first.into()].into();
    let telling = Telling { state, watcher, context, caller, pieces, is_over: false };
    let mut response = shape::empty(StatusCode::OK, watch.applied);
    *response.body_mut() = Body::from_stream(stream::unfold(telling, next_piece));
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(EVENT_STREAM));
    // nginx otherwise buffers the response.
    headers.insert(X_ACCEL_BUFFERING, HeaderValue::from_static("no"));
    response
}

/// A message without data. Clients store its id, but do not report an event.
fn id_of(position: VersionVector) -> String {
    format!("id: {position}\n\n")
}

async fn next_piece(mut telling: Telling) -> Option<(Result<Bytes, Infallible>, Telling)> {
    while telling.pieces.is_empty() {
        if telling.is_over {
            return None;
        }
        telling.next().await;
    }
    telling.pieces.pop_front().map(|piece| (Ok(piece), telling))
}

impl Telling {
    /// Waits for the next message, and queues it.
    async fn next(&mut self) {
        let deadline = self.state.host().clock.now().after(SIGN_OF_LIFE.get());
        let next = self.watcher.next(deadline).await;
        // The change is not sent if this node can no longer serve it, or if the key is no longer valid.
        match self.may_go_on().and(next.map_err(ended)) {
            Ok(Some(Message { id, events, withheld })) => {
                let (position, bytes) = (self.watcher.position(), events.iter().map(Bytes::len).sum::<usize>());
                let position: &dyn Display = if position.len() > 1 { &position } else { &id };
                let mut text = Vec::with_capacity(128 + bytes.min(SMALL_BYTES.get()));
                let _ = write!(text, "id: {position}\ndata: {{\"revision\":\"{id}\",\"events\":[");
                if bytes <= SMALL_BYTES.get() {
                    events.iter().for_each(|piece| text.extend_from_slice(piece));
                } else {
                    self.pieces.push_back(std::mem::take(&mut text).into());
                    self.pieces.extend(events);
                }
                let _ = write!(text, "]{}}}\n\n", withheld_member(&withheld));
                self.pieces.push_back(text.into());
            }
            Ok(None) => self.pieces.push_back(id_of(self.watcher.position()).into()),
            Err(problem) => self.end(problem),
        }
    }

    /// Queues the last message. It is the event `reset` if history no longer has the changes after the client's
    /// position, and otherwise a comment with the reason. After a comment, the position remains valid on every node.
    fn end(&mut self, problem: Problem) {
        self.is_over = true;
        let last = if problem.slug == Slug::Compacted {
            let (instance, request_id) = (self.context.uri.path().to_owned(), self.context.request_id.to_string());
            let told = wire::Problem::new(problem.slug, problem.detail, instance, request_id, problem.members);
            let told = serde_json::to_string(&told).expect("a problem is plain data with string keys");
            format!("event: reset\ndata: {told}\n\n")
        } else {
            format!(": {}\n\n", problem.detail)
        };
        self.pieces.push_back(last.into());
    }

    fn may_go_on(&self) -> Result<(), Problem> {
        Ok(self.state.reader(&self.caller, &self.context).may_go_on()?)
    }
}
