//! Sixteen clients write while leaders are killed. Acknowledged writes must exist, and refused writes must not. Each
//! effective change must have one audit event, and all nodes must agree.
//!
//! `CONFMAN_KILLS` sets the number of kills. The time of a failover is a line of `make bench`.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::Value;

use crate::support::http::{Failed, Http};
use crate::support::load::{Load, pace};
use crate::support::{ADMIN, Cluster, entry_url, number_of};

const CLIENTS: usize = 16;
const KEYS_PER_CLIENT: u64 = 5;
/// Each leader acknowledges at least this many writes.
const WRITES_PER_LEADER: u64 = 500;
const NAMESPACE: &str = "load";

/// One request of a client, and its outcome.
#[derive(Clone, Debug)]
struct Attempt {
    request_id: String,
    key: String,
    /// `None` for a delete.
    value: Option<String>,
    outcome: Outcome,
}

#[derive(Clone, Debug, PartialEq)]
enum Outcome {
    /// The write took effect as this revision.
    Acknowledged(String),
    /// The write had no effect. For a delete of an absent entry, the last response may have been a 404.
    Refused,
    /// The write may or may not have taken effect.
    Unknown,
}

#[test]
fn no_acknowledged_write_is_lost_when_leaders_are_killed() {
    let mut cluster = Cluster::start_for_failover(3, "");
    let (urls, load) = (cluster.urls(), Load::default());
    let attempts: Vec<Attempt> = std::thread::scope(|scope| {
        let clients: Vec<_> = (0..CLIENTS)
            .map(|n| Client { n, http: Http::with_patience(Duration::from_secs(8)), urls: &urls, sequence: 0 })
            .map(|client| scope.spawn(|| client.run(&load)))
            .collect();
        load.during(|| {
            for _ in 0..number_of("CONFMAN_KILLS", 5) {
                load.wait_more(WRITES_PER_LEADER);
                cluster.fail_over();
            }
            load.wait_more(WRITES_PER_LEADER);
        });
        clients.into_iter().flat_map(|client| client.join().expect("a client ends well")).collect()
    });

    cluster.wait_ready();
    cluster.converge();
    check_audit(&cluster, &attempts);
    check_entries(&cluster, &attempts);
}

struct Client<'a> {
    n: usize,
    http: Http,
    urls: &'a [String],
    sequence: u64,
}

impl Client<'_> {
    fn run(mut self, load: &Load) -> Vec<Attempt> {
        let mut attempts = Vec::new();
        while !load.is_over() {
            let attempt = self.attempt();
            match attempt.outcome {
                Outcome::Acknowledged(_) => load.count(),
                // Without a leader, there is no point in sending requests at full speed.
                _ => pace(),
            }
            attempts.push(attempt);
        }
        attempts
    }

    /// Sends one write to one of the nodes. For half of the writes the node forwards, for the others the client
    /// follows redirects.
    fn attempt(&mut self) -> Attempt {
        self.sequence += 1;
        let request_id = format!("c{}-{}", self.n, self.sequence);
        let key = format!("c{}-k{}", self.n, self.sequence % KEYS_PER_CLIENT);
        let value = (self.sequence % 10 != 9).then(|| format!("value of {request_id}"));
        let base = &self.urls[(self.n + self.sequence as usize) % self.urls.len()];
        let outcome = self.send(&request_id, entry_url(base, NAMESPACE, &key), value.as_deref());
        Attempt { request_id, key, value, outcome }
    }

    fn send(&self, request_id: &str, mut url: String, value: Option<&str>) -> Outcome {
        let bearer = format!("Bearer {ADMIN}");
        let key =
            if self.sequence.is_multiple_of(2) { ("Authorization", bearer.as_str()) } else { ("X-API-Key", ADMIN) };
        let body = value.map(|value| serde_json::json!({ "value": value }).to_string());
        let method = if body.is_some() { "PUT" } else { "DELETE" };
        for _ in 0..4 {
            let answer = match self.http.send(method, &url, &[key, ("X-Request-ID", request_id)], body.as_deref()) {
                Ok(answer) => answer,
                Err(Failed::NotSent(_)) => return Outcome::Refused,
                Err(Failed::Unknown(_)) => return Outcome::Unknown,
            };
            match answer.status {
                200 | 201 | 204 => return Outcome::Acknowledged(answer.header("x-confman-version").to_owned()),
                307 => url = answer.header("location").to_owned(),
                404 if value.is_none() => return Outcome::Refused,
                503 => return Outcome::Refused,
                504 => {
                    assert_eq!(answer.slug(), "outcome-unknown");
                    return Outcome::Unknown;
                }
                status => panic!("{request_id}: a write was answered with {status}: {}", answer.body),
            }
        }
        Outcome::Refused
    }
}

/// The audit must be the same on all nodes, and its chain must be valid. It must contain each acknowledged request
/// once with its revision, no refused request, and each request with an unknown outcome at most once.
fn check_audit(cluster: &Cluster, attempts: &[Attempt]) {
    let path = format!("/audit/{NAMESPACE}");
    let events = cluster.pages(1, &path);
    for id in [2, 3] {
        assert!(cluster.pages(id, &path) == events, "node {id} tells another story than node 1");
    }
    for pair in events.windows(2) {
        assert_eq!(pair[0]["previousHash"], pair[1]["hash"], "the chain has a gap");
    }
    let mut by_request: BTreeMap<&str, Vec<&Value>> = BTreeMap::new();
    for event in events.iter().filter(|event| event["key"].is_string()) {
        by_request.entry(event["requestId"].as_str().expect("an event has its request")).or_default().push(event);
    }
    for attempt in attempts {
        let found = by_request.remove(attempt.request_id.as_str()).unwrap_or_default();
        match &attempt.outcome {
            Outcome::Acknowledged(revision) => {
                assert_eq!(found.len(), 1, "an acknowledged write has one event: {attempt:?} {found:?}");
                assert_eq!(found[0]["revision"], revision.as_str(), "{attempt:?}");
                assert_eq!(found[0]["key"], attempt.key.as_str());
            }
            Outcome::Refused => assert!(found.is_empty(), "a refused write took effect: {attempt:?} {found:?}"),
            Outcome::Unknown => assert!(found.len() <= 1, "a write took effect twice: {attempt:?} {found:?}"),
        }
    }
    assert!(by_request.is_empty(), "events that nobody asked for: {by_request:?}");
}

/// On each node, each key must have the state of its newest event. The order of a client's own requests is not
/// sufficient: a request with an unknown outcome may take effect after a later one was acknowledged.
fn check_entries(cluster: &Cluster, attempts: &[Attempt]) {
    let values: BTreeMap<&str, Option<&str>> =
        attempts.iter().map(|attempt| (attempt.request_id.as_str(), attempt.value.as_deref())).collect();
    let mut expected: BTreeMap<String, Option<&str>> = BTreeMap::new();
    for event in cluster.pages(1, &format!("/audit/{NAMESPACE}")) {
        let (Some(key), Some(request)) = (event["key"].as_str(), event["requestId"].as_str()) else { continue };
        // The newest event comes first. Older ones were overwritten.
        expected.entry(key.to_owned()).or_insert(values[request]);
    }
    expected.retain(|_, value| value.is_some());
    for id in cluster.running() {
        let list = cluster.pages(id, &format!("/config/{NAMESPACE}"));
        let found: BTreeMap<String, Option<&str>> = list
            .iter()
            .map(|entry| (entry["key"].as_str().expect("a key").to_owned(), entry["value"].as_str()))
            .collect();
        assert_eq!(found, expected, "node {id}");
    }
}
