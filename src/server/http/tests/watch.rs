//! Watches: long polls, streams and tickets.

use std::time::Duration;

use axum::body::Body;
use axum::http::Request;
use confman_core::base::LogId;
use confman_service::replica::{Age, Staleness};
use expect_test::expect;
use http_body_util::BodyExt;
use serde_json::Value;
use tower::ServiceExt;

use super::{ADMIN, JSON, READER, Rest, Seen};
use crate::http::openapi::testing::invalid;

const STREAM: &str = "Accept: text/event-stream";

/// Revision 1 creates `n/a`, and 2 sets it again. Revision 3 is a transaction that deletes it, and sets `n/b` and
/// `m/a`. Revision 4 sets `m/a`.
fn changed() -> Rest {
    let rest = Rest::node(1);
    rest.put("/api/v1/config/n/a", r#"{"value":"one"}"#);
    rest.put("/api/v1/config/n/a", r#"{"value":"two"}"#);
    let txn = r#"{"ops":[{"delete":{"namespace":"n","key":"a"}},{"set":{"namespace":"n","key":"b","value":"1"}},
        {"set":{"namespace":"m","key":"a","value":"2"}}]}"#;
    assert_eq!(rest.send("POST /api/v1/txn", &[ADMIN, JSON], txn).status, 200);
    rest.put("/api/v1/config/m/a", r#"{"value":"3"}"#);
    rest
}

/// The events of a long poll in short form, and the revision to continue from.
fn page(seen: &Seen) -> String {
    assert_eq!(seen.status, 200, "{}", seen.body);
    let page = seen.json();
    format!("{} next {}", events(&page), page["next"].as_str().expect("a revision"))
}

fn events(of: &Value) -> String {
    let value = |event: &Value, name: &str| event[name]["value"].as_str().unwrap_or("-").to_owned();
    let text = |event: &Value, name: &str| event[name].as_str().expect("text").to_owned();
    let event = |event: &Value| {
        let name = format!("{} {}/{}", text(event, "revision"), text(event, "namespace"), text(event, "key"));
        format!("{name} {}: {} -> {}", text(event, "action"), value(event, "previous"), value(event, "entry"))
    };
    let events: Vec<String> = of["events"].as_array().expect("events").iter().map(event).collect();
    events.join(", ")
}

/// An open stream.
pub(super) struct Reading<'a> {
    rest: &'a Rest,
    body: Body,
    pub caching: String,
}

impl Rest {
    pub(super) fn open(&self, path: &str, headers: &[&str]) -> Reading<'_> {
        let mut request = Request::builder().uri(path).header("Accept", "text/event-stream");
        for header in headers {
            let (name, value) = header.split_once(": ").expect("a name and a value");
            request = request.header(name, value);
        }
        let request = request.body(Body::empty()).expect("a request");
        let response = self.world.run(self.router.clone().oneshot(request)).expect("a router always answers");
        assert_eq!(response.status(), 200);
        let header = |name: &str| response.headers()[name].to_str().expect("ASCII").to_owned();
        assert_eq!([header("content-type"), header("x-accel-buffering")], ["text/event-stream", "no"]);
        Reading { rest: self, caching: header("cache-control"), body: response.into_body() }
    }
}

impl Reading<'_> {
    /// The next message as text. Empty at the end of the stream.
    pub(super) fn next(&mut self) -> String {
        let mut message = String::new();
        while !message.ends_with("\n\n") {
            let Some(frame) = self.rest.world.run(self.body.frame()) else { break };
            let bytes = frame.expect("it cannot fail").into_data().expect("no trailers");
            message += std::str::from_utf8(&bytes).expect("UTF-8");
        }
        message
    }

    /// The id of the next message, and its events in short form.
    fn told(&mut self) -> String {
        let message = self.next();
        let (mut told, data) = match message.split_once("\ndata: ") {
            Some((id, data)) => (id.to_owned(), data.trim_end()),
            None => return message.trim_end().to_owned(),
        };
        assert_eq!(invalid("/components/schemas/WatchMessage", data), None);
        let data: Value = serde_json::from_str(data).expect("JSON");
        assert_eq!(told, format!("id: {}", data["revision"].as_str().expect("a revision")));
        told = format!("{told} {}", events(&data));
        told
    }
}

#[test]
fn a_long_poll_brings_what_changed_and_says_where_to_go_on() {
    let rest = changed();
    let polled = |query: &str| page(&rest.get(&format!("/api/v1/watch?{query}")));
    let mut table = String::new();
    for query in ["from=5:0", "from=5:2", "from=5:0&namespace=m", "from=5:0&prefix=b", "from=5:0&namespace=x&wait=0s"] {
        table += &format!("{query}: {}\n", polled(query));
    }
    expect![[r#"
        from=5:0: 5:1 n/a set: - -> one, 5:2 n/a set: one -> two, 5:3 n/a delete: two -> -, 5:3 n/b set: - -> 1, 5:3 m/a set: - -> 2, 5:4 m/a set: 2 -> 3 next 5:4
        from=5:2: 5:3 n/a delete: two -> -, 5:3 n/b set: - -> 1, 5:3 m/a set: - -> 2, 5:4 m/a set: 2 -> 3 next 5:4
        from=5:0&namespace=m: 5:3 m/a set: - -> 2, 5:4 m/a set: 2 -> 3 next 5:4
        from=5:0&prefix=b: 5:3 n/b set: - -> 1 next 5:4
        from=5:0&namespace=x&wait=0s:  next 5:4
    "#]]
    .assert_eq(&table);
    // By default, a poll only returns changes after the node's current revision.
    let begun = rest.world.elapsed();
    assert_eq!(polled(""), " next 5:4");
    assert_eq!(rest.world.elapsed() - begun, Duration::from_secs(25));
    assert_eq!(polled("wait=2s"), " next 5:4");
    assert_eq!(rest.world.elapsed() - begun, Duration::from_secs(27));
    assert_eq!(polled("wait=1h"), " next 5:4");
    assert_eq!(rest.world.elapsed() - begun, Duration::from_secs(327), "at most five minutes");
    let seen = rest.send("HEAD /api/v1/watch?from=5:4", &[READER], "");
    assert_eq!((seen.status.as_u16(), seen.header("x-confman-version")), (200, Some("5:4")));
    assert_eq!(rest.world.elapsed() - begun, Duration::from_secs(327), "headers are there at once");
}

#[test]
fn an_event_has_the_entry_as_it_is_and_as_it_was() {
    let rest = changed();
    let mut seen = rest.get("/api/v1/watch?from=5:1&wait=0s&namespace=n&prefix=a");
    let mut page = seen.json();
    page["events"].as_array_mut().expect("events").truncate(1);
    seen.body = page.to_string();
    expect![[r#"
        200 OK
        x-confman-version: 5:4
        content-type: application/json
        {
          "events": [
            {
              "action": "set",
              "entry": {
                "createdAt": "2023-11-14T22:13:20.123Z",
                "key": "a",
                "namespace": "n",
                "revision": "5:2",
                "type": "string",
                "updatedAt": "2023-11-14T22:13:20.123Z",
                "updatedBy": "boss@test",
                "value": "two",
                "version": 2
              },
              "key": "a",
              "namespace": "n",
              "previous": {
                "createdAt": "2023-11-14T22:13:20.123Z",
                "key": "a",
                "namespace": "n",
                "revision": "5:1",
                "type": "string",
                "updatedAt": "2023-11-14T22:13:20.123Z",
                "updatedBy": "boss@test",
                "value": "one",
                "version": 1
              },
              "revision": "5:2"
            }
          ],
          "next": "5:4"
        }"#]]
    .assert_eq(&seen.whole());
}

#[test]
fn a_stream_has_one_message_for_each_revision_and_a_sign_of_life_between_them() {
    let rest = changed();
    let mut stream = rest.open("/api/v1/watch?from=5:1", &[READER]);
    assert_eq!(stream.next(), "retry: 1000\nid: 5:1\n\n");
    assert_eq!(stream.told(), "id: 5:2 5:2 n/a set: one -> two");
    assert_eq!(stream.told(), "id: 5:3 5:3 n/a delete: two -> -, 5:3 n/b set: - -> 1, 5:3 m/a set: - -> 2");
    // `Last-Event-ID` takes precedence over `from`.
    let mut resumed = rest.open("/api/v1/watch?from=5:1&namespace=n", &[READER, "Last-Event-ID: 5:2"]);
    assert_eq!(resumed.told(), "retry: 1000\nid: 5:2");
    assert_eq!(resumed.told(), "id: 5:3 5:3 n/a delete: two -> -, 5:3 n/b set: - -> 1");
    assert_eq!(stream.told(), "id: 5:4 5:4 m/a set: 2 -> 3");
    let begun = rest.world.elapsed();
    rest.put("/api/v1/config/m/a", r#"{"value":"4"}"#);
    assert_eq!(stream.told(), "id: 5:5 5:5 m/a set: 3 -> 4");
    assert_eq!(rest.world.elapsed(), begun);
    // A stream without events still receives new ids, so that it can resume after old history is compacted.
    assert_eq!(resumed.next(), "id: 5:5\n\n");
    assert_eq!(rest.world.elapsed() - begun, Duration::from_secs(15));
}

#[test]
fn what_a_watch_cannot_begin_with_is_told() {
    let rest = changed();
    rest.node.state.set_floor(LogId::new(5, 2));
    expect![[r#"
        GET /api/v1/watch?from=5:1&wait=0s ["X-API-Key: cm_reader_secret_000"]  -> 410 compacted: history before 5:2 is no longer kept: use that revision or a later one, or read the current state, which is at 5:4
        GET /api/v1/watch?from=5:3 ["X-API-Key: cm_reader_secret_000", "Last-Event-ID: 5:1"]  -> 410 compacted: history before 5:2 is no longer kept: use that revision or a later one, or read the current state, which is at 5:4
        GET /api/v1/watch?from=5:1 ["X-API-Key: cm_reader_secret_000", "Accept: text/event-stream"]  -> 410 compacted: history before 5:2 is no longer kept: use that revision or a later one, or read the current state, which is at 5:4
        GET /api/v1/watch?from=4:3 ["X-API-Key: cm_reader_secret_000"]  -> 409 version-unknown: 4:3 is not in the history of this cluster: a backup was restored since, or the version belongs to another cluster. Read again without it
        GET /api/v1/watch?from=5:9 ["X-API-Key: cm_reader_secret_000"]  -> 409 version-unknown: 5:9 is not in the history of this cluster: a backup was restored since, or the version belongs to another cluster. Read again without it
        GET /api/v1/watch?from=now ["X-API-Key: cm_reader_secret_000"]  -> 400 invalid-request: invalid version "now": send an X-Confman-Version or a revision unchanged
        GET /api/v1/watch?from= ["X-API-Key: cm_reader_secret_000"]  -> 400 invalid-request: invalid version "": send an X-Confman-Version or a revision unchanged
        GET /api/v1/watch?namespace= ["X-API-Key: cm_reader_secret_000"]  -> 400 invalid-request: a namespace is 1 to 8 segments joined by '/', each a letter or digit followed by up to 63 of A-Z a-z 0-9 . _ -
        GET /api/v1/watch?wait=30 ["X-API-Key: cm_reader_secret_000"]  -> 400 invalid-request: wait is a number and a unit: 500ms, 30s, 5m
        GET /api/v1/watch ["X-API-Key: cm_reader_secret_000", "Accept: text/plain"]  -> 406 not-acceptable: the response is application/json or text/event-stream: send Accept: application/json, or no Accept header
    "#]]
    .assert_eq(&rest.table(&[
        ("GET /api/v1/watch?from=5:1&wait=0s", &[READER], ""),
        ("GET /api/v1/watch?from=5:3", &[READER, "Last-Event-ID: 5:1"], ""),
        ("GET /api/v1/watch?from=5:1", &[READER, STREAM], ""),
        ("GET /api/v1/watch?from=4:3", &[READER], ""),
        ("GET /api/v1/watch?from=5:9", &[READER], ""),
        ("GET /api/v1/watch?from=now", &[READER], ""),
        ("GET /api/v1/watch?from=", &[READER], ""),
        ("GET /api/v1/watch?namespace=", &[READER], ""),
        ("GET /api/v1/watch?wait=30", &[READER], ""),
        ("GET /api/v1/watch", &[READER, "Accept: text/plain"], ""),
    ]));
}

#[test]
fn a_stream_says_why_it_ends() {
    let rest = Rest::node(1);
    let open = || {
        let mut stream = rest.open("/api/v1/watch", &[READER]);
        stream.next();
        stream
    };
    let mut behind = open();
    // More entries than the buffer holds, so a slow watcher has to read the history.
    for _ in 0..5000 {
        rest.node.state.touch();
    }
    rest.node.state.set_floor(LogId::new(5, 5000));
    let told = behind.next();
    let problem: Value = told
        .strip_prefix("event: reset\ndata: ")
        .and_then(|data| serde_json::from_str(data).ok())
        .unwrap_or_else(|| panic!("{told}"));
    assert_eq!(problem["type"], "https://confman/errors/compacted");
    assert_eq!((&problem["oldest"], &problem["current"]), (&"5:5000".into(), &"5:5000".into()));
    assert_eq!(behind.next(), "", "it is over");

    let mut of_damaged = open();
    rest.node.state.set_alarm(Some("a flipped bit"));
    assert!(of_damaged.next().starts_with(": the state of this node is damaged"));
    assert_eq!(of_damaged.next(), "");
    rest.node.state.set_alarm(None);

    let mut of_revoked_key = open();
    rest.state.reload_keys(Vec::new());
    assert!(of_revoked_key.next().starts_with(": invalid API key"));
    assert_eq!(of_revoked_key.next(), "");
}

#[test]
fn who_watches_at_a_node_that_is_cut_off_is_told_so() {
    let rest = changed();
    let mut stream = rest.open("/api/v1/watch", &[READER]);
    stream.next();
    rest.node.consensus.change(|status| status.leader = None);
    assert_eq!(stream.next(), "id: 5:4\n\n", "an election does not end the stream");
    *rest.node.consensus.age.lock().unwrap() = Age::new(Staleness::Stalled, Duration::from_secs(4));
    assert_eq!(page(&rest.get("/api/v1/watch?wait=0s")), " next 5:4", "a look at what is here");
    assert_eq!(page(&rest.get("/api/v1/watch?from=5:3&wait=1s")), "5:4 m/a set: 2 -> 3 next 5:4");
    let told = rest.get("/api/v1/watch?from=5:4&wait=1s");
    assert_eq!((told.status.as_u16(), told.slug().as_deref()), (503, Some("no-leader")));
    let begun = rest.world.elapsed();
    assert_eq!(rest.get("/api/v1/watch?from=5:4&wait=5m").slug().as_deref(), Some("no-leader"));
    assert_eq!(rest.world.elapsed(), begun);
    assert!(stream.next().starts_with(": this node gets no changes from a leader"));
    assert_eq!(stream.next(), "");
}

#[test]
fn a_node_that_stops_ends_its_watches_at_once() {
    let rest = changed();
    let mut stream = rest.open("/api/v1/watch", &[READER]);
    stream.next();
    let begun = rest.world.elapsed();
    rest.node.services.end_watches();
    assert!(stream.next().starts_with(": this node is stopping"));
    assert_eq!(stream.next(), "");
    // A poll returns at once without events. The client loses nothing, and can continue on another node.
    assert_eq!(page(&rest.get("/api/v1/watch?from=5:4")), " next 5:4");
    assert_eq!(rest.world.elapsed(), begun);
}

#[test]
fn a_ticket_stands_for_a_key_once() {
    let rest = changed();
    let ticket = |key: &str| {
        let seen = rest.send("POST /api/v1/watch/ticket", &[key], "");
        seen.json()["ticket"].as_str().expect("a ticket").to_owned()
    };
    let with = |query: String| rest.send(&format!("GET /api/v1/watch?{query}"), &[], "").status.as_u16();
    let good = ticket(READER);
    // A malformed request does not use up its ticket.
    for bad in ["namespace=", "from=x", "colour=red", "wait=1", "timeout=1", "minVersion=x"] {
        assert_eq!(with(format!("ticket={good}&{bad}")), 400, "{bad}");
    }
    assert_eq!(with(format!("ticket={good}")), 200);
    assert_eq!(with(format!("ticket={good}")), 401, "it was used");
    assert_eq!([with("ticket=".to_owned()), with("ticket=AAAA".to_owned())], [401, 401]);
    let late = ticket(ADMIN);
    assert_eq!(rest.get("/api/v1/watch?wait=30s").status, 200);
    assert_eq!(with(format!("ticket={late}")), 401, "it is too old");
    // A ticket is valid only for watches. An API key takes precedence, and does not use up the ticket.
    let other = ticket(ADMIN);
    assert_eq!(rest.send(&format!("GET /api/v1/config/n?ticket={other}"), &[], "").status, 401);
    assert_eq!(rest.get(&format!("/api/v1/watch?wait=0s&ticket={other}")).status, 200);
    let mut stream = rest.open(&format!("/api/v1/watch?from=5:3&ticket={other}"), &[]);
    assert_eq!([stream.told(), stream.told()], ["retry: 1000\nid: 5:3", "id: 5:4 5:4 m/a set: 2 -> 3"]);
}

#[test]
fn a_ticket_is_good_at_every_node_and_once_in_all() {
    let (one, two) = (Rest::node(1), Rest::node(2));
    two.node.peers.connect(1, &one.node);
    let ticket = |rest: &Rest| {
        let seen = rest.send("POST /api/v1/watch/ticket", &[READER], "");
        seen.json()["ticket"].as_str().expect("a ticket").to_owned()
    };
    let status = |rest: &Rest, ticket: &str| {
        rest.send(&format!("GET /api/v1/watch?wait=0s&ticket={ticket}"), &[], "").status.as_u16()
    };
    let first = ticket(&one);
    assert_eq!([status(&two, &first), status(&two, &first), status(&one, &first)], [200, 401, 401]);
    let second = ticket(&one);
    assert_eq!([status(&one, &second), status(&two, &second)], [200, 401]);
    let third = ticket(&one);
    two.node.peers.hang(1);
    assert_eq!(status(&two, &third), 401, "the node that gave it does not answer");
}

#[test]
fn the_wait_of_a_blocking_query_is_not_its_duration() {
    let rest = Rest::node(1);
    rest.put("/api/v1/config/a/k", r#"{"value":"v"}"#);
    assert_eq!(rest.get("/v1/kv/a/k?stale&index=1&wait=30s").status, 200);
    let metrics = rest.get("/metrics").body;
    let sum = metrics.lines().find(|line| line.contains("duration_seconds_sum") && line.contains("/v1/kv/")).unwrap();
    assert!(sum.rsplit_once(' ').unwrap().1.parse::<f64>().unwrap() < 1.0, "{sum}");
}
