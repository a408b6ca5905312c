use std::time::Duration;

use axum::http::header::{ACCEPT, CONTENT_TYPE};
use axum::http::{Method, Request as HttpRequest, StatusCode};
use bytes::Bytes;
use confman::base::LogId;
use serde_json::json;

use super::copies::Copies;
use super::stream::Listens;
use super::transport::{Reply, call};
use super::{Change, Compare, Moment, MustBe, Name, Outcome, PageEnd, Request, Terms, answer};
use crate::cluster::{ADMIN_KEY, Cluster, node_of_url};
use crate::coverage::Point;
use crate::host::net::Place;
use crate::runtime::{elapsed, within};

/// The first request and three redirects, which is the maximum of the REST contract.
const HOPS_MAX: usize = 4;

/// How new a read has to be.
#[derive(Clone, Copy)]
pub(super) enum Fresh {
    Eventual,
    Since(LogId),
    /// With the newest version that the client has seen, which must not weaken the read.
    Linearizable(Option<LogId>),
}

/// A client, and how it sends requests.
pub(super) struct Sender<'a> {
    pub cluster: &'a Cluster,
    pub place: Place,
    pub bearer: bool,
    pub patience: Duration,
    /// The cached responses, if the client sends `If-None-Match`.
    pub copies: Option<&'a Copies>,
}

/// A request with its parameters.
pub(super) struct Asked<'a> {
    pub request: &'a Request,
    pub id: &'a str,
    pub terms: &'a Terms,
    pub fresh: Fresh,
}

/// Sends a request, and follows redirects. Returns the outcome for the client, and the node that responded.
pub(super) async fn perform(sender: &Sender<'_>, mut node: u64, asked: &Asked<'_>) -> (u64, Outcome) {
    let give_up_at = elapsed() + sender.patience;
    let (cluster, request) = (sender.cluster, asked.request);
    let page = path_of(request);
    let copies = sender.copies.filter(|_| !request.is_write());
    let has = copies.and_then(|copies| copies.etag(&page));
    let mut target = page.clone();
    if let (Fresh::Since(_), true) = (asked.fresh, sender.bearer && !request.is_write()) {
        target.push_str(if target.contains('?') { "&onStale=redirect" } else { "?onStale=redirect" });
    }
    for _ in 0..HOPS_MAX {
        let http = http_request(asked, &target, sender.bearer, has.as_deref());
        let left = give_up_at.saturating_sub(elapsed());
        let Some(reply) = within(left, call(cluster, sender.place, node, http)).await else {
            return (node, Outcome::Unknown("no answer in time".to_owned()));
        };
        let answer = match reply {
            Reply::Answer(answer) => answer,
            Reply::NotDelivered(why) => return (node, Outcome::Refused(why)),
            Reply::Broken => return (node, Outcome::Unknown("the connection broke".to_owned())),
        };
        let outcome = match (copies, answer.status()) {
            (Some(copies), StatusCode::NOT_MODIFIED) => {
                cluster.world().trace.count("reads of what was the same");
                Some(copies.unchanged(&page, &answer).unwrap_or_else(|why| Outcome::Wrong(format!("304: {why}"))))
            }
            _ => answer::read(request, &answer),
        };
        match outcome {
            Some(Outcome::Refused(why)) if why.ends_with(answer::MISMATCH) && !asked.terms.key_of_others => {
                return (node, Outcome::Wrong(format!("{why}, and nobody else has its idempotency key")));
            }
            Some(outcome) => {
                if let Some(copies) = copies {
                    copies.keep(&page, request, &answer, &outcome);
                }
                return (node, outcome);
            }
            None => {}
        }
        let Some((next, path)) = answer::location(&answer).and_then(follow) else {
            return (node, Outcome::Wrong("307 with a Location that leads nowhere".to_owned()));
        };
        cluster.world().trace.sometimes(Point::RedirectFollowed);
        (node, target) = (next, path);
    }
    (node, Outcome::Wrong(format!("a redirect after {HOPS_MAX} requests")))
}

/// The node and the path of an absolute URL.
fn follow(location: &str) -> Option<(u64, String)> {
    let node = node_of_url(location)?;
    let path = location.strip_prefix("http://")?.split_once('/')?.1;
    Some((node, format!("/{path}")))
}

fn path_of(request: &Request) -> String {
    let entry = |name: &Name| format!("/api/v1/config/{}/{}", name.namespace, name.key);
    match request {
        Request::Set { name, .. } | Request::Delete { name } => entry(name),
        Request::RollBack { name, .. } => format!("{}/rollback", entry(name)),
        Request::Txn { .. } => "/api/v1/txn".to_owned(),
        Request::Get { name, at } => with_query(entry(name), &[("at", text(at))], None),
        Request::List { namespace, prefix, at, limit, after } => {
            let query = [("limit", Some(limit.to_string())), ("prefix", Some(prefix.clone())), ("at", text(at))];
            with_query(format!("/api/v1/config/{namespace}"), &query, after.as_ref())
        }
        Request::File { namespace, prefix, at } => {
            let at = at.map(|at| at.to_string());
            let query = [("format", Some("json".to_owned())), ("prefix", Some(prefix.clone())), ("at", at)];
            with_query(format!("/api/v1/config/{namespace}"), &query, None)
        }
        Request::History { name, limit, after } => {
            with_query(format!("{}/history", entry(name)), &[("limit", Some(limit.to_string()))], after.as_ref())
        }
        Request::Watch { of, from, wait_ms, .. } => {
            let from = from.map(|from| from.to_string());
            let query = [
                ("wait", Some(format!("{wait_ms}ms"))),
                ("namespace", of.namespace.clone()),
                ("prefix", Some(of.prefix.clone())),
                ("from", from),
            ];
            with_query("/api/v1/watch".to_owned(), &query, None)
        }
        Request::Diff { namespace, from, to, limit, after } => {
            let query = [("limit", Some(limit.to_string())), ("from", Some(from.to_string())), ("to", text(to))];
            with_query(format!("/api/v1/diff/{namespace}"), &query, after.as_ref())
        }
    }
}

fn text(moment: &Option<Moment>) -> Option<String> {
    moment.as_ref().map(Moment::to_string)
}

fn with_query(path: String, query: &[(&str, Option<String>)], after: Option<&PageEnd>) -> String {
    let given = query.iter().filter_map(|(name, value)| Some((*name, value.as_deref()?)));
    let all = given.chain(after.map(|after| ("cursor", after.cursor.as_str()))).filter(|(_, value)| !value.is_empty());
    let query: Vec<String> = all.map(|(name, value)| format!("{name}={value}")).collect();
    if query.is_empty() { path } else { format!("{path}?{}", query.join("&")) }
}

/// The body of a transaction.
fn txn(compare: &[Compare], changes: &[Change]) -> String {
    let compare = compare.iter().map(|Compare { name: Name { namespace, key }, revision }| {
        json!({ "namespace": namespace, "key": key, "revision": revision.map(|revision| revision.to_string()) })
    });
    let changes = changes.iter().map(|Change { name: Name { namespace, key }, value }| match value {
        Some(value) => json!({ "set": { "namespace": namespace, "key": key, "value": value } }),
        None => json!({ "delete": { "namespace": namespace, "key": key } }),
    });
    json!({ "compare": compare.collect::<Vec<_>>(), "ops": changes.collect::<Vec<_>>() }).to_string()
}

/// An idempotency key that several clients use by mistake. It depends on the number of requests of the client.
fn key_of_others(id: &str) -> String {
    let count: u64 = id.rsplit('-').next().and_then(|count| count.parse().ok()).unwrap_or_default();
    format!("deploy-{}", count / 5)
}

fn http_request(asked: &Asked<'_>, target: &str, bearer: bool, has: Option<&str>) -> HttpRequest<Bytes> {
    let (method, body) = match asked.request {
        Request::Set { value, .. } => (Method::PUT, json!({ "value": value }).to_string()),
        Request::Delete { .. } => (Method::DELETE, String::new()),
        Request::RollBack { to, .. } => (Method::POST, json!({ "revision": to.to_string() }).to_string()),
        Request::Txn { compare, changes } => (Method::POST, txn(compare, changes)),
        _ => (Method::GET, String::new()),
    };
    let builder = HttpRequest::builder().method(method).uri(target).header("x-request-id", asked.id);
    let builder = match asked.terms {
        Terms { key_of_others: true, .. } => builder.header("idempotency-key", key_of_others(asked.id)),
        Terms { once: true, .. } => builder.header("idempotency-key", asked.id),
        _ => builder,
    };
    let builder = if let Some(etag) = has { builder.header("if-none-match", etag) } else { builder };
    let builder = match asked.request {
        Request::Watch { streams: true, wait_ms, .. } => {
            builder.header(ACCEPT, "text/event-stream").extension(Listens(Duration::from_millis(*wait_ms)))
        }
        _ => builder,
    };
    let builder = match asked.terms.must_be {
        Some(MustBe::At(revision)) => builder.header("if-match", format!("\"{revision}\"")),
        Some(MustBe::Absent) => builder.header("if-none-match", "*"),
        None => builder,
    };
    let builder = if bearer {
        builder.header("authorization", format!("Bearer {ADMIN_KEY}"))
    } else {
        builder.header("x-api-key", ADMIN_KEY)
    };
    let builder = match asked.fresh {
        Fresh::Eventual => builder,
        Fresh::Since(version) => builder.header("x-confman-min-version", version.to_string()),
        Fresh::Linearizable(None) => builder.header("x-confman-consistency", "linearizable"),
        Fresh::Linearizable(Some(version)) => {
            builder.header("x-confman-consistency", "linearizable").header("x-confman-min-version", version.to_string())
        }
    };
    let builder = if body.is_empty() { builder } else { builder.header(CONTENT_TYPE, "application/json") };
    builder.body(Bytes::from(body)).expect("made of sane parts")
}
