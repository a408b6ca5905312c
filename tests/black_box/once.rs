//! Idempotency keys while nodes are killed: a repeated request returns the outcome of the first one. Also a
//! transaction with a body of the maximum size.

use serde_json::json;

use crate::support::http::{Answer, Http};
use crate::support::{ADMIN, Cluster, SuchThat, wait_for};

/// Sends a write to one node after the other, until one returns the outcome.
fn until_told(
    http: &Http,
    urls: &[String],
    first: usize,
    method: &str,
    path: &str,
    key: &str,
    body: Option<&str>,
) -> Answer {
    let bearer = format!("Bearer {ADMIN}");
    let headers = [("Authorization", bearer.as_str()), ("Idempotency-Key", key)];
    let mut nodes = urls.iter().cycle().skip(first);
    wait_for(&format!("the outcome of {key}"), || {
        let url = format!("{}{path}", nodes.next().expect("a cycle has no end"));
        http.send(method, &url, &headers, body)?.such_that(|answer| ![307, 503, 504].contains(&answer.status))
    })
}

#[test]
fn what_came_of_a_request_is_told_again_after_a_failover_and_by_nodes_that_start_again() {
    let mut cluster = Cluster::start_for_failover(3, "");
    let urls = cluster.urls();
    let http = Http::new();
    let value = json!({ "value": "a" }).to_string();
    let txn = json!({ "ops": [{ "set": { "namespace": "once", "key": "b", "value": "1" } }] }).to_string();
    let set = |first| until_told(&http, &urls, first, "PUT", "/api/v1/config/once/a", "set", Some(&value));
    let transact = |first| until_told(&http, &urls, first, "POST", "/api/v1/txn", "txn", Some(&txn));
    let delete = |first| until_told(&http, &urls, first, "DELETE", "/api/v1/config/once/a", "del", None);
    let all = |first| {
        [set(first), transact(first), delete(first)].map(|answer| {
            (
                answer.status,
                answer.header("x-confman-version").to_owned(),
                answer.header("etag").to_owned(),
                answer.body,
            )
        })
    };
    let told = all(0);
    assert_eq!(told.each_ref().map(|told| told.0), [201, 200, 204]);
    let leader = cluster.wait_ready();
    cluster.node(leader).kill();
    cluster.wait_ready();
    assert_eq!(all(1), told);
    for id in cluster.running() {
        cluster.node(id).kill();
    }
    for id in [1, 2, 3] {
        cluster.node(id).run();
    }
    cluster.wait_ready();
    for first in 0..3 {
        assert_eq!(all(first), told);
    }
    cluster.converge();
    assert_eq!(cluster.pages(1, "/audit/once").len(), 4, "the namespace, the set, the transaction, the delete");
    assert_eq!(cluster.get(2, "once", "a").expect("an answer").status, 404, "nothing was made again");
}

#[test]
fn a_transaction_as_large_as_a_body_may_be_goes_through_a_follower() {
    let cluster = Cluster::start(3, "");
    let value = "x".repeat(1 << 20);
    let ops: Vec<_> =
        (0..7).map(|n| json!({ "set": { "namespace": "large", "key": format!("k{n}"), "value": value } })).collect();
    let body = json!({ "ops": ops }).to_string();
    let follower = cluster.url(cluster.follower()).to_owned();
    let bearer = format!("Bearer {ADMIN}");
    let answer =
        cluster.http.send("POST", &format!("{follower}/api/v1/txn"), &[("Authorization", &bearer)], Some(&body));
    let revision = answer.expect("an answer").expect(200).json()["revision"].as_str().expect("a revision").to_owned();
    for id in [1, 2, 3] {
        for n in 0..7 {
            let entry = cluster.get(id, "large", &format!("k{n}")).expect("an answer").expect(200);
            assert_eq!(entry.header("etag"), format!("\"{revision}\""));
            assert_eq!(entry.value().as_deref(), Some(value.as_str()));
        }
    }
}
