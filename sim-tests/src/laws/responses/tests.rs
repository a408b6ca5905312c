use std::time::Duration;

use axum::http::{Request, Response};
use bytes::Bytes;
use confman_core::base::LogId;
use serde_json::json;

use super::*;
use crate::confidential::{ADMIN_KEY, MARK};
use crate::host::files::{DiskFault, DiskSettings};
use crate::host::net::NetSettings;
use crate::runtime::sleep;
use crate::schedule::{Scene, generate_scene};
use crate::trace::Trace;

/// A response of node 1, after it has waited for some milliseconds.
struct Case {
    uri: &'static str,
    status: u16,
    headers: Vec<(&'static str, &'static str)>,
    body: String,
    took_ms: u64,
    has_full_disk: bool,
    credential: &'static str,
    /// Whether the node has accepted the credential before.
    is_known: bool,
}

const ENTRY: &str = "/api/v1/config/a/k";

fn success(uri: &'static str, body: impl ToString) -> Case {
    let headers = vec![("x-confman-version", "1:9"), ("cache-control", "private, no-cache")];
    Case {
        uri,
        status: 200,
        headers,
        body: body.to_string(),
        took_ms: 0,
        has_full_disk: false,
        credential: ADMIN_KEY,
        is_known: false,
    }
}

fn problem(uri: &'static str, status: u16, slug: &str) -> Case {
    let body = json!({
        "type": format!("https://confman/errors/{slug}"), "status": status, "detail": "d", "requestId": "id",
        "instance": uri.split('?').next(),
    });
    Case { status, ..success(uri, body) }.with("content-type", "application/problem+json")
}

impl Case {
    fn with(mut self, name: &'static str, value: &'static str) -> Case {
        self.headers.retain(|(other, _)| *other != name);
        self.headers.push((name, value));
        self
    }

    /// The laws that it violates, ten seconds after the write 1:9 was acknowledged.
    fn violates(self) -> Vec<&'static str> {
        madsim::runtime::Runtime::new().block_on(async move {
            let world = World::new(1, Trace::default(), &[1, 2, 3], DiskSettings::default(), NetSettings::default());
            let laws = Laws::default();
            laws.lock().acknowledgments.add(LogId::new(1, 9));
            if self.has_full_disk {
                world.disk(2).disturb(1, DiskFault::Scarce(0));
            }
            let request = Request::get(self.uri).header("x-request-id", "id").header("x-api-key", self.credential);
            let request = request.body(Bytes::new()).unwrap();
            let mut response = Response::builder().status(self.status).header("x-request-id", "id");
            for (name, value) in self.headers {
                response = response.header(name, value);
            }
            let response = response.body(self.body.into()).unwrap();
            let (process, schedule) = (world.boot(1).0, generate_scene(1, Scene::Blackout));
            let served = Served {
                request: &request,
                response: &response,
                began: elapsed(),
                process: &process,
                is_stopping: false,
                world: &world,
                schedule: &schedule,
            };
            if self.is_known {
                laws.lock().credentials.add(&Served { response: &Response::default(), ..served });
            }
            sleep(Duration::from_secs(10)).await;
            let began = elapsed();
            sleep(Duration::from_millis(self.took_ms)).await;
            laws.response(&Served { began, ..served }, None);
            laws.violations().iter().map(|violation| violation.law).collect()
        })
    }
}

#[track_caller]
fn only_the_second_violates(law: &str, good: Case, bad: Case) {
    assert_eq!(good.violates(), [""; 0]);
    assert_eq!(bad.violates(), [law]);
}

#[test]
fn a_response_has_its_form() {
    only_the_second_violates(form::NAME, problem(ENTRY, 404, "not-found"), problem(ENTRY, 409, "not-found"));
    let overloaded = || problem(ENTRY, 503, "overloaded");
    only_the_second_violates(form::NAME, overloaded().with("retry-after", "1"), overloaded());
    let with_length = |length| success(ENTRY, "{}").with("content-length", length);
    only_the_second_violates(form::NAME, with_length("2"), with_length("3"));
    let redirect = |to| problem("/api/v1/config/a?onStale=redirect", 307, "not-leader").with("location", to);
    let good = redirect("http://n/api/v1/config/a?onStale=redirect&hop=1");
    only_the_second_violates(form::NAME, good, redirect("http://n/api/v1/config/a?hop=1"));
}

#[test]
fn secrets_are_not_cached_or_reported() {
    let secret = || success(ENTRY, MARK);
    only_the_second_violates(privacy::NAME, secret().with("cache-control", "no-store"), secret());
    let key = format!("cfm_{}", "0a".repeat(32));
    only_the_second_violates(privacy::NAME, success("/api/v1/keys", "cfm_"), success("/api/v1/keys", key));
    only_the_second_violates(privacy::NAME, success("/api/v1/debug", "{}"), success("/api/v1/debug", "c1.1|vv"));
}

#[test]
fn refusals_and_alarms_need_a_cause() {
    let refused = || problem(ENTRY, 507, "storage-full");
    only_the_second_violates(causes::REFUSALS, Case { has_full_disk: true, ..refused() }, refused());
    let blames = |node: u64| Case {
        has_full_disk: true,
        ..success("/api/v1/cluster", json!({ "warnings": [{ "kind": "disk-full", "nodes": [node] }] }))
    };
    only_the_second_violates(causes::ALARMS, blames(2), blames(3));
}

#[test]
fn the_voters_that_respond_decide_the_alarm_of_a_missing_leader() {
    let report = |responding: u64, kind: &str| {
        let groups = |node| if node <= responding { json!([{ "group": 0 }]) } else { json!([]) };
        let nodes = [1, 2, 3].map(|node| json!({ "node": node, "voter": true, "groups": groups(node) }));
        success("/api/v1/cluster", json!({ "nodes": nodes, "warnings": [{ "kind": kind }] }))
    };
    only_the_second_violates(causes::ALARMS, report(1, "no-majority"), report(2, "no-majority"));
    only_the_second_violates(causes::ALARMS, report(2, "no-leader"), report(1, "no-leader"));
    assert_eq!(report(1, "unreachable").violates(), [causes::ALARMS]);
}

#[test]
fn a_wait_is_neither_too_short_nor_too_long() {
    let empty = |took_ms| {
        Case { took_ms, ..success("/api/v1/watch?wait=1s", r#"{"events":[]}"#) }
            .with("content-type", "application/json")
    };
    only_the_second_violates(times::NAME, empty(1_000), empty(500));
    only_the_second_violates(times::NAME, empty(1_000), empty(7_000));
    let refused = |took_ms| Case { took_ms, ..problem("/api/v1/config/a?timeout=300ms", 503, "no-leader") };
    only_the_second_violates(times::NAME, refused(300), refused(900));
}

#[test]
fn a_blocking_query_ends_early_only_at_a_stalled_node_or_for_spring() {
    let early = |uri| Case { took_ms: 100, ..success(uri, "[]") }.with("x-consul-index", "9");
    let stale = || early("/v1/kv/a/k?stale&index=9&wait=1s");
    only_the_second_violates(times::NAME, stale().with("x-confman-stale-ms", "10000"), stale());
    only_the_second_violates(times::NAME, early("/v1/kv/a/?index=9&wait=1s"), early("/v1/kv/a/?index=9&wait=900ms"));
}

#[test]
fn only_a_credential_that_the_node_may_not_know_has_more_time() {
    let late = |credential, is_known| Case {
        took_ms: 800,
        credential,
        is_known,
        ..problem("/api/v1/config/a?timeout=300ms", 503, "no-leader")
    };
    only_the_second_violates(times::NAME, late("cfm_1", false), late("cfm_1", true));
    only_the_second_violates(times::NAME, late("a.b.c", false), late("a.b.c", true));
    assert_eq!(late("other", false).violates(), [times::NAME]);
}

#[test]
fn an_old_state_says_how_old_it_is() {
    let old = || success(ENTRY, "{}").with("x-confman-version", "1:8");
    only_the_second_violates(age::NAME, old().with("x-confman-stale-ms", "10000"), old());
    only_the_second_violates(age::NAME, success(ENTRY, "{}"), old().with("x-confman-stale-ms", "9000"));
}
