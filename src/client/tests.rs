//! Tests the rules for retries with a scripted network.

mod cut_off;
mod instances;
mod links;
mod watch;

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use confman_core::host::{BoxFuture, ClientHost, Connection, SendError, Transport, fake};
use confman_core::wire::ValueType;
use expect_test::{Expect, expect};
use http::{Request, Response};
use serde_json::{Value, json};

use super::*;

/// What a node does with the next connections and requests, one word each:
///
/// | word | effect |
/// |---|---|
/// | `refuse`, `silent` | the connection is refused, or never established |
/// | `unsent`, `break`, `hang` | the request is not sent, the connection breaks, or no response arrives |
/// | `held` | responds after 4 s |
/// | `200` | responds with this status, like Confman |
/// | `200!` | responds with this status, like another server |
/// | `200.` | closes the connection after the response |
/// | `307>b` | redirects to node b, like Confman |
/// | `307>b!` | redirects to node b, like another server |
/// | `409=1:3` | reports the version as unknown |
type Script = VecDeque<&'static str>;

#[derive(Clone, Default)]
struct Net(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    scripts: BTreeMap<String, Script>,
    /// Each request or failed connection, with the node.
    log: Vec<String>,
    connections: usize,
    requests: Vec<Request<Bytes>>,
    bodies: VecDeque<Value>,
}

impl Net {
    fn state(&self) -> std::sync::MutexGuard<'_, State> {
        self.0.lock().expect("no panic under this lock")
    }
}

impl Transport for Net {
    fn connect(&self, base: &str) -> BoxFuture<'_, Result<Box<dyn Connection>, String>> {
        let base = base.to_owned();
        Box::pin(async move {
            let next = {
                let mut state = self.state();
                let script = state.scripts.entry(base.clone()).or_default();
                let next = script.pop_front_if(|next| ["refuse", "silent"].contains(next));
                if next.is_some() {
                    let name = node_name(&base);
                    state.log.push(format!("connect {name}"));
                }
                next
            };
            match next {
                Some("refuse") => return Err("connection refused".to_owned()),
                Some(_) => std::future::pending().await,
                None => {}
            }
            self.state().connections += 1;
            Ok(Box::new(FakeConnection { net: self.clone(), base, open: true }) as Box<dyn Connection>)
        })
    }
}

struct FakeConnection {
    net: Net,
    base: String,
    open: bool,
}

fn node_name(base: &str) -> String {
    base.trim_start_matches("http://").trim_end_matches(":1").to_owned()
}

impl Connection for FakeConnection {
    fn is_open(&self) -> bool {
        self.open
    }

    fn send(&mut self, request: Request<Bytes>) -> BoxFuture<'_, Result<Response<Bytes>, SendError>> {
        let word = {
            let mut state = self.net.state();
            let line = format!("{} {}", request.method(), node_name(&self.base));
            state.log.push(line);
            state.requests.push(request.clone());
            state.scripts.get_mut(&self.base).and_then(VecDeque::pop_front).unwrap_or("200")
        };
        Box::pin(async move {
            match word {
                "unsent" => return Err(SendError::NotSent("closed before".to_owned())),
                "break" => return Err(SendError::Broken("connection reset".to_owned())),
                "hang" => std::future::pending().await,
                "held" => tokio::time::sleep(Duration::from_secs(4)).await,
                _ => {}
            }
            let word = if word == "held" { "200" } else { word };
            self.open = !word.ends_with('.');
            Ok(answer(word.trim_end_matches('.'), &request, &self.net))
        })
    }
}

fn answer(word: &str, request: &Request<Bytes>, net: &Net) -> Response<Bytes> {
    let (word, is_ours) = (word.trim_end_matches('!'), !word.ends_with('!'));
    if let Some((status, to)) = word.split_once('>') {
        let (path, scheme) = (request.uri().path(), if to == "proxy" { "https" } else { "http" });
        let answer = Response::builder().status(status).header("location", format!("{scheme}://{to}:1{path}?hop=1"));
        let answer = if is_ours { answer.header("content-type", "application/problem+json") } else { answer };
        let body = if is_ours { problem(307, "not-leader", "").to_string() } else { String::new() };
        return answer.body(body.into()).expect("an answer");
    }
    let (word, version) = word.split_once('=').unwrap_or((word, ""));
    let status: u16 = word.parse().expect("a status");
    let slug = match status {
        404 => "not-found",
        409 => "version-unknown",
        410 => "compacted",
        401 => "unauthorized",
        403 => "forbidden",
        412 => "precondition-failed",
        422 => "idempotency-mismatch",
        429 => "of-a-newer-node",
        500 => "internal",
        501 => "not-implemented",
        503 => "no-leader",
        504 => "outcome-unknown",
        507 => "storage-full",
        _ => "",
    };
    let mut answer = Response::builder().status(status).header("x-confman-version", "1:7");
    let body = match status {
        204 => return answer.body(Bytes::new()).expect("an answer"),
        200 | 201 => net.state().bodies.pop_front().unwrap_or_else(entry),
        _ if is_ours => {
            answer = answer.header("content-type", "application/problem+json").header("retry-after", "1");
            problem(status, slug, version)
        }
        _ => json!("<html>"),
    };
    answer.body(body.to_string().into()).expect("an answer")
}

fn problem(status: u16, slug: &str, version: &str) -> Value {
    json!({"type": format!("https://confman/errors/{slug}"), "title": "", "status": status, "detail": "why",
        "instance": "/", "requestId": "r", "docs": "/docs/errors", "version": version, "oldest": "5:3"})
}

fn entry() -> Value {
    json!({"namespace": "n", "key": "k", "value": "v", "type": "string", "version": 1, "revision": "1:7",
        "createdAt": "t", "updatedAt": "t", "updatedBy": "me"})
}

/// A client of nodes a, b and c, each with its script.
fn client(scripts: &[&'static str]) -> (Client, Net, fake::FakeHost) {
    let (net, host) = (Net::default(), fake::host());
    let names = ["a", "b", "c"];
    for (name, script) in names.iter().zip(scripts) {
        net.state().scripts.insert(format!("http://{name}:1"), script.split_whitespace().collect());
    }
    let addresses = names.iter().take(scripts.len()).map(|name| format!("http://{name}:1"));
    let config = ClientConfig::new(addresses).expect("addresses").with_key("cm_key");
    let outside = ClientHost {
        transport: Arc::new(net.clone()),
        clock: host.host.clock.clone(),
        entropy: host.host.entropy.clone(),
    };
    (Client::new(config, outside), net, host)
}

async fn write(client: &Client) -> String {
    match client.set("n", "k", "v", ValueType::String).await {
        Ok(written) if written.created => "created".to_owned(),
        Ok(_) => "changed".to_owned(),
        Err(error) => describe(&error),
    }
}

async fn read(client: &Client) -> String {
    match client.get("n", "k").await {
        Ok(Some(entry)) => entry.value,
        Ok(None) => "absent".to_owned(),
        Err(error) => describe(&error),
    }
}

fn describe(error: &Error) -> String {
    format!("{error} [may have happened: {}]", error.may_have_happened())
}

/// An operation.
enum Operation {
    Read,
    Write,
    /// A cluster change.
    Change,
}
use Operation::{Change, Read, Write};

/// Runs an operation. Compares the requests, the outcome and the duration in seconds.
async fn check(scripts: &[&'static str], operation: Operation, expected: Expect) {
    let (client, net, host) = client(scripts);
    let began = host.host.clock.now();
    let outcome = match operation {
        Read => read(&client).await,
        Write => write(&client).await,
        Change => client.remove_member(3, false).await.map_or_else(|error| describe(&error), |()| "removed".to_owned()),
    };
    let took = host.host.clock.now().since(began).as_secs_f64();
    expected.assert_eq(&format!("{}: {outcome}, {:.0} s", net.state().log.join(", "), took.floor()));
}

#[tokio::test(start_paused = true)]
async fn a_write_that_was_not_executed_is_retried() {
    check(&["201"], Write, expect!["PUT a: created, 0 s"]).await;
    check(&["refuse", "200"], Write, expect!["connect a, PUT b: changed, 0 s"]).await;
    check(&["silent", "200"], Write, expect!["connect a, PUT b: changed, 2 s"]).await;
    check(&["unsent", "200"], Write, expect!["PUT a, PUT b: changed, 0 s"]).await;
    check(&["503", "200"], Write, expect!["PUT a, PUT b: changed, 0 s"]).await;
    check(&["503 200"], Write, expect!["PUT a, PUT a: changed, 1 s"]).await;
    check(&["429", "200"], Write, expect!["PUT a, PUT b: changed, 0 s"]).await;
    check(&["307>b", "200"], Write, expect!["PUT a, PUT b: changed, 0 s"]).await;
    check(&["307>b", "503", "307>b 201"], Write, expect!["PUT a, PUT b, PUT b: changed, 0 s"]).await;
    check(&["refuse refuse refuse 200"], Write, expect!["connect a, connect a, connect a, PUT a: changed, 0 s"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_write_in_doubt_is_retried_until_a_node_reports_its_outcome() {
    for unknown in ["break", "504", "500", "503!", "502!", "307>b break"] {
        let (client, net, _host) = client(&[unknown, "", "201"]);
        assert_eq!(write(&client).await, "changed", "{unknown}");
        assert_eq!(net.state().log.last().map(String::as_str), Some("PUT b"), "{unknown}");
    }
    check(&["hang", "200"], Write, expect!["PUT a, PUT b: changed, 5 s"]).await;
    // A refusal that does not depend on the state says nothing about the first attempt.
    check(&["break", "403", "507", "201"], Write, expect!["PUT a, PUT b, PUT c, PUT a: changed, 0 s"]).await;
    check(&["break 302!", "401 200"], Write, expect!["PUT a, PUT b, PUT a, PUT b: changed, 0 s"]).await;
    // A refusal that depends on the state does.
    check(
        &["break", "412", "200"],
        Write,
        expect!["PUT a, PUT b: 412 precondition-failed: why [may have happened: false], 0 s"],
    )
    .await;
    check(
        &["break", "422", "200"],
        Write,
        expect!["PUT a, PUT b: 422 idempotency-mismatch: why [may have happened: false], 0 s"],
    )
    .await;
    // The second attempt was not executed, but the outcome of the first one is still unknown.
    check(&["break 503 503 503 503 503 503 503 503 503 503"], Write, expect!["PUT a, PUT a, PUT a, PUT a, PUT a, PUT a, PUT a, PUT a, PUT a, PUT a, PUT a: the outcome of the write is unknown: http://a:1: connection reset; http://a:1: 503 no-leader: why [may have happened: true], 9 s"]).await;
    check(&["hang hang"], Write, expect!["PUT a, PUT a: the outcome of the write is unknown: http://a:1: no response in time [may have happened: true], 10 s"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_cluster_change_in_doubt_is_never_repeated() {
    for unknown in ["break", "504", "hang", "500", "503!", "502!"] {
        let (client, net, _host) = client(&[unknown, "204"]);
        let error = client.remove_member(3, false).await.expect_err(unknown);
        assert!(matches!(error, Error::OutcomeUnknown { .. }), "{unknown}: {error}");
        assert_eq!(net.state().log, ["DELETE a"], "{unknown}");
    }
    check(
        &["307>b", "break", "204"],
        Change,
        expect![
            "DELETE a, DELETE b: the outcome of the write is unknown: connection reset [may have happened: true], 0 s"
        ],
    )
    .await;
    check(&["503", "204"], Change, expect!["DELETE a, DELETE b: removed, 0 s"]).await;
}

#[tokio::test(start_paused = true)]
async fn all_attempts_of_a_write_have_the_same_idempotency_key() {
    let (client, net, _host) = client(&["break 307>a 200 503 200 200 204 200"]);
    write(&client).await;
    write(&client).await;
    write(&client.with_idempotency_key("mine")).await;
    client.remove_member(3, false).await.expect("an answer");
    read(&client).await;
    let key =
        |request: &Request<Bytes>| request.headers().get("idempotency-key").map(|key| key.to_str().unwrap().to_owned());
    let keys: Vec<Option<String>> = net.state().requests.iter().map(key).collect();
    assert!(keys[0].as_ref().is_some_and(|key| key.len() == 32), "{keys:?}");
    assert!(keys[..3].iter().all(|key| *key == keys[0]) && keys[3] == keys[4] && keys[2] != keys[3], "{keys:?}");
    assert_eq!(keys[5..], [Some("mine".to_owned()), None, None]);
    let error = write(&client.with_idempotency_key("a\nb")).await;
    assert!(error.contains("character that is not allowed"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn a_refusal_is_not_retried() {
    check(&["403", "200"], Write, expect!["PUT a: 403 forbidden: why [may have happened: false], 0 s"]).await;
    check(
        &["403!", "200"],
        Read,
        expect!["GET a: 403, not from a Confman node: check the address [may have happened: false], 0 s"],
    )
    .await;
    check(&["501", "200"], Write, expect!["PUT a: 501 not-implemented: why [may have happened: false], 0 s"]).await;
    check(&["507", "200"], Write, expect!["PUT a: unavailable: 507 storage-full: why [may have happened: false], 0 s"])
        .await;
    check(&["404", "200"], Read, expect!["GET a: absent, 0 s"]).await;
    check(
        &["404!", "200"],
        Read,
        expect!["GET a: 404, not from a Confman node: check the address [may have happened: false], 0 s"],
    )
    .await;
    check(&["302!", "200"], Write, expect!["PUT a: unexpected response: status 302 [may have happened: true], 0 s"])
        .await;
}

#[tokio::test(start_paused = true)]
async fn a_read_is_retried_until_the_deadline() {
    check(&["break", "200"], Read, expect!["GET a, GET b: v, 0 s"]).await;
    check(&["504", "200"], Read, expect!["GET a, GET b: v, 0 s"]).await;
    check(&["hang", "200"], Read, expect!["GET a, GET b: v, 0 s"]).await;
    check(&["500", "503!", "200"], Read, expect!["GET a, GET b, GET b, GET c: v, 0 s"]).await;
    check(
        &["hang hang"],
        Read,
        expect!["GET a, GET a: unavailable: http://a:1: no response in time [may have happened: false], 10 s"],
    )
    .await;
    check(&["silent silent silent silent silent silent"], Read, expect!["connect a, connect a, connect a: unavailable: http://a:1: no connection in time [may have happened: false], 10 s"]).await;
    // The deadline interrupts the last connect, which must not hide the reason before it.
    check(&["silent silent refuse silent"], Read, expect!["connect a, connect a, connect a, connect a: unavailable: http://a:1: connection refused [may have happened: false], 10 s"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_redirect_of_another_server_is_not_followed() {
    check(&["307>b!", "200"], Read, expect!["GET a: unexpected response: status 307 [may have happened: false], 0 s"])
        .await;
    check(&["307>b!", "200"], Write, expect!["PUT a: unexpected response: status 307 [may have happened: true], 0 s"])
        .await;
    // It does not make the client ask the node to forward the write either.
    check(&["break 307>proxy! 200", "503"], Write, expect!["PUT a, PUT b, PUT a, PUT b: changed, 1 s"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_with_a_dead_port_is_reached_through_other_nodes() {
    for scripts in [["307>b 201", "refuse refuse"], ["hang", "201"]] {
        let (client, net, _host) = client(&scripts);
        assert_eq!(write(&client).await, "created");
        assert!(net.state().requests.pop().expect("a request").headers().contains_key("authorization"));
    }
}

#[tokio::test(start_paused = true)]
async fn redirect_loops_end() {
    let (round, back) = ("307>b ".repeat(200).leak(), "307>a ".repeat(200).leak());
    let (client, net, _host) = client(&[round, back]);
    let outcome = write(&client).await;
    assert!(outcome.starts_with("unavailable") && outcome.contains("redirect loop"), "{outcome}");
    assert!(net.state().log.len() > 4);
}

#[tokio::test(start_paused = true)]
async fn a_leader_with_an_https_address_is_reached_through_other_nodes() {
    // The node forwards the write when the client asks for it.
    let (forwards, net, _host) = client(&["307>proxy 201"]);
    assert_eq!(write(&forwards).await, "created");
    let asks_to_forward = |request: &Request<Bytes>| request.headers().contains_key("authorization");
    assert_eq!(net.state().requests.iter().map(asks_to_forward).collect::<Vec<_>>(), [false, true]);
    // If nodes do not forward, another one may be the leader.
    check(&["307>proxy 307>proxy", "201"], Write, expect!["PUT a, PUT a, PUT b: created, 0 s"]).await;
    let (only_proxies, _net, _host) = client(&["307>proxy ".repeat(200).leak()]);
    let outcome = write(&only_proxies).await;
    assert!(
        outcome.starts_with("unavailable") && outcome.contains("the leader's address is https://proxy:1/"),
        "{outcome}"
    );
}

#[tokio::test(start_paused = true)]
async fn the_error_names_the_leader_that_refuses_the_connection() {
    let (client, net, _host) = client(&["307>b ".repeat(200).leak()]);
    net.state().scripts.insert("http://b:1".to_owned(), VecDeque::from(["refuse"; 200]));
    let outcome = write(&client).await;
    assert!(outcome.contains("http://b:1 (the leader according to http://a:1): connection refused"), "{outcome}");
}

#[tokio::test(start_paused = true)]
async fn writes_start_with_the_leader_and_reads_with_the_last_node_that_responded() {
    let (client, net, _host) = client(&["307>b 200", "refuse refuse", "200"]);
    // b is the leader, and goes down later.
    net.state().scripts.insert("http://b:1".to_owned(), VecDeque::from(["201", "200", "unsent", "refuse"]));
    assert_eq!((write(&client).await, write(&client).await), ("created".to_owned(), "changed".to_owned()));
    assert_eq!(write(&client).await, "changed");
    assert_eq!(net.state().log.join(", "), "PUT a, PUT b, PUT b, PUT b, connect b, PUT c");
    net.state().log.clear();
    assert_eq!(read(&client).await, "v");
    assert_eq!(net.state().log.join(", "), "GET c");
}

#[tokio::test(start_paused = true)]
async fn recent_open_connections_are_reused() {
    let (client, net, _host) = client(&["200 200 200. 200 200"]);
    for expected in [1, 1, 1, 2] {
        read(&client).await;
        assert_eq!(net.state().connections, expected);
    }
    tokio::time::sleep(Duration::from_secs(31)).await;
    read(&client).await;
    assert_eq!(net.state().connections, 3);
}

#[tokio::test(start_paused = true)]
async fn a_write_is_in_doubt_if_an_idle_connection_breaks() {
    let (client, net, _host) = client(&["200 break 200", "200"]);
    read(&client).await;
    assert_eq!(write(&client).await, "changed");
    assert_eq!(net.state().log.join(", "), "GET a, PUT a, PUT b");
}

#[tokio::test(start_paused = true)]
async fn a_closed_idle_connection_is_replaced() {
    let (client, net, _host) = client(&["200 unsent 200", "200"]);
    read(&client).await;
    assert_eq!(write(&client).await, "changed");
    assert_eq!(net.state().log.join(", "), "GET a, PUT a, PUT a");
    assert_eq!(net.state().connections, 2);
}

#[tokio::test(start_paused = true)]
async fn all_attempts_have_the_same_request_id_and_the_api_key() {
    let (client, net, _host) = client(&["503", "307>a"]);
    write(&client).await;
    client.with_request_id(RequestId::parse("mine").expect("an id")).get("n", "k").await.expect("an entry");
    let state = net.state();
    let ids: Vec<&str> =
        state.requests.iter().map(|one| one.headers()["x-request-id"].to_str().expect("text")).collect();
    assert!(ids[0] == ids[1] && ids[1] == ids[2] && ids.last() == Some(&"mine"), "{ids:?}");
    assert!(state.requests.iter().all(|one| one.headers()["x-api-key"] == "cm_key"));
    assert_eq!(state.requests[2].uri().query(), Some("hop=1"));
}

/// The minimum version and the consistency mode of each request so far.
fn consistency_headers(net: &Net) -> Vec<String> {
    let of = |request: &Request<Bytes>, name: &str| {
        let value = request.headers().get(name).map(|value| value.to_str().expect("ASCII").to_owned());
        value.unwrap_or_else(|| "-".to_owned())
    };
    let both = |request| format!("{} {}", of(request, "x-confman-min-version"), of(request, "x-confman-consistency"));
    net.state().requests.iter().map(both).collect()
}

#[tokio::test(start_paused = true)]
async fn a_session_asks_for_the_newest_version_it_has_seen() {
    let (client, net, _) = client(&["200 404 200 409=1:3 409=1:9 200"]);
    read(&client).await;
    // Clones share the session.
    assert_eq!(read(&client.clone()).await, "absent");
    assert_eq!(client.version().as_deref(), Some("1:7"));
    client.seen("1:9").unwrap();
    client.seen("1:8").unwrap();
    assert!(client.seen("nine").is_err());
    write(&client).await;
    assert_eq!(consistency_headers(&net), ["- linearizable", "1:7 -", "- -"], "a write needs no version");
    assert!(client.get_at("n", "k", "1:3").await.is_err(), "an unknown revision does not end the session");
    assert!(read(&client).await.contains("409"), "the session's version no longer exists");
    assert_eq!(read(&client).await, "v");
    assert_eq!(
        consistency_headers(&net)[3..],
        ["1:9 -", "1:9 -", "- linearizable"],
        "the error occurs once, then a new session starts"
    );
}

#[tokio::test(start_paused = true)]
async fn eventual_and_linearizable_reads_send_their_mode() {
    for (consistency, expected) in
        [(Consistency::Eventual, ["- -", "- -"]), (Consistency::Linearizable, ["- linearizable", "1:7 linearizable"])]
    {
        let (client, net, host) = client(&[""]);
        let host = ClientHost {
            transport: Arc::new(net.clone()),
            clock: host.host.clock.clone(),
            entropy: host.host.entropy.clone(),
        };
        let client = Client::new(client.inner.config.clone().with_consistency(consistency), host);
        read(&client).await;
        read(&client).await;
        assert_eq!(consistency_headers(&net), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn lists_are_read_to_the_end() {
    let page = |keys: &[&str], next: Option<&str>| {
        let item = |key: &&str| {
            let mut item = entry();
            item["key"] = json!(key);
            item
        };
        let pagination = json!({"limit": 2, "hasMore": next.is_some(), "nextCursor": next});
        json!({"items": keys.iter().map(item).collect::<Vec<_>>(), "revision": "1:7", "pagination": pagination})
    };
    let (client, net, _host) = client(&["200 break 200 200"]);
    net.state().bodies = [page(&["a", "b"], Some("x+y")), page(&["c"], None)].into();
    let keys = |entries: Vec<confman_core::wire::Entry>| entries.into_iter().map(|one| one.key).collect::<Vec<_>>();
    let all = client.list("n", "p").expect("a list").with_page_size(2).all().await.expect("all pages");
    assert_eq!(keys(all), ["a", "b", "c"]);
    let queries: Vec<String> = net.state().requests.iter().map(|one| one.uri().to_string()).collect();
    assert_eq!(queries[0], "/api/v1/config/n?limit=2&prefix=p&timeout=2000ms");
    assert_eq!(queries[1], "/api/v1/config/n?limit=2&prefix=p&cursor=x%2By&timeout=4000ms");

    net.state().bodies = [page(&["a"], Some("x")), page(&["b"], Some("x"))].into();
    let error = client.list("n", "").expect("a list").all().await.expect_err("the cursor repeats");
    assert!(error.to_string().contains("refers to the same page"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn a_namespace_is_updated_only_if_it_is_unchanged() {
    let (client, net, _host) = client(&["200 break 200"]);
    let namespace = json!({"path": "n", "description": "d", "owner": "o", "createdAt": "t", "revision": "1:5"});
    net.state().bodies = [namespace.clone(), namespace].into();
    let created = client.update_namespace("n", None, "d", "o").await.expect("created").now;
    client.update_namespace("n", Some(&created), "e", "o").await.expect("changed");
    let state = net.state();
    let conditions = state.requests.iter().map(|request| {
        let header = |name: &str| request.headers().get(name).map(|value| value.to_str().expect("ASCII"));
        (header("if-none-match"), header("if-match"))
    });
    let with_retry = [(Some("*"), None), (None, Some("\"1:5\"")), (None, Some("\"1:5\""))];
    assert_eq!(conditions.collect::<Vec<_>>(), with_retry);
}

#[tokio::test(start_paused = true)]
async fn an_invalid_body_after_a_write_leaves_the_outcome_unknown() {
    let (client, net, _host) = client(&["200 200 204 404"]);
    net.state().bodies = [json!("x"), json!("x")].into();
    assert!(write(&client).await.contains("may have happened: true"));
    assert!(read(&client).await.contains("may have happened: false"));
    let deleted = client.delete("n", "k").await.expect("deleted");
    assert_eq!(deleted.map(|deleted| deleted.revision).as_deref(), Some("1:7"));
    assert_eq!(client.delete("n", "k").await, Ok(None));
}
