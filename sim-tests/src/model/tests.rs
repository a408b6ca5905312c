mod applications;
mod causes;
mod environments;
mod needs;
mod reviews;

use std::sync::Arc;
use std::time::Duration;

use axum::http::Response;
use confman_core::base::{GroupId, WallTime};
use confman_core::model::{GroupState, Namespace, Registry, Take};

use super::*;
use crate::confidential::ADMIN_KEY;
use crate::plain::Plain;

const ENTRY: &str = "/api/v1/config/n/k";

fn at(index: u64) -> LogId {
    LogId::new(1, index)
}

/// Each index is a millisecond of log time.
fn time(revision: LogId) -> String {
    WallTime(revision.index.0).to_string()
}

/// A run in which each request begins after the response to the one before.
#[derive(Clone, Default)]
struct Run {
    exchanges: Vec<Exchange>,
    log: Vec<(LogId, Logged)>,
    registry: Registry,
    audited: Audited,
}

impl Run {
    /// The entry is "a" from 1:5, and "b" from 1:7.
    fn new() -> Run {
        let run = Run::default().logs(at(1), Does::RaiseLevel(confman_core::base::Level::NEWEST)).writes(
            set("a"),
            at(5),
            201,
            entry("a", 1, at(5)),
        );
        run.logs(at(6), Does::Nothing).writes(set("b"), at(7), 200, entry("b", 2, at(7)))
    }

    /// The same, and the namespace is in group 1 after 1:10.
    fn split() -> Run {
        let take = Take { prefixes: [Namespace::parse("n").unwrap()].into(), ..Take::default() };
        let (group, routes) = Registry::default().plan(&take, &[]).unwrap();
        let groups = [(group, GroupState { birth: at(10), ..GroupState::default() })].into();
        let run = Run { registry: Registry { routes, groups, ..Registry::default() }, ..Run::new() };
        let run = run.logs(at(9), Does::Prepare { take: (&take).into(), request: String::new() });
        run.logs(at(10), Does::Nothing).logs(at(11), Does::Nothing)
    }

    fn logs(mut self, at: LogId, does: Does) -> Run {
        self.log.push((at, Logged { stamp: WallTime(at.index.0), does, ..Logged::default() }));
        self
    }

    /// Commits the last request.
    fn commits(self, at: LogId) -> Run {
        let id = self.exchanges.last().unwrap().id.clone();
        self.logs(at, Does::Request(id))
    }

    fn asks(mut self, node: u64, plain: Plain, version: LogId, status: u16, body: Value) -> Run {
        let has_key = plain.headers.iter().any(|(name, _)| *name == "x-api-key");
        let request = parse(&plain.to_http(&plain.path, if has_key { "" } else { ADMIN_KEY })).unwrap();
        let response = Response::builder().status(status).header("x-confman-version", version.to_string());
        let response = response.header("etag", format!("\"{}\"", body["revision"].as_str().unwrap_or("0:0")));
        let response = response.header("x-confman-session", format!("{version}@{}", version.index));
        let (id, began) = (format!("r{}", self.exchanges.len()), Duration::from_secs(2 * self.exchanges.len() as u64));
        let response = Some((began + Duration::from_secs(1), response.body(body.to_string().into()).unwrap()));
        let (operation, text) = (id.clone(), plain.path);
        self.exchanges.push(Exchange {
            id,
            operation,
            node: Some(node),
            request,
            text,
            began,
            response,
            events: vec![],
        });
        self
    }

    fn writes(self, plain: Plain, at: LogId, status: u16, body: Value) -> Run {
        self.asks(1, plain, at, status, body).commits(at)
    }

    /// A read from a node that has shown nothing yet.
    fn reads(self, path: &str, version: LogId, body: Value) -> Run {
        self.asks(2, Plain::get(path), version, body["status"].as_u64().unwrap_or(200) as u16, body)
    }

    fn judge(&self) -> Result<(), String> {
        self.judged().map(drop)
    }

    /// The model after all responses.
    fn judged(&self) -> Result<Model, String> {
        let of = |group| (group, self.log.iter().filter(|(id, _)| id.group() == group).cloned().collect());
        let logs = Logs::new(Arc::new(self.registry.clone()), self.registry.ids().map(of).collect());
        let mut model = Model::replay(logs, &self.exchanges, &self.audited).map_err(|(_, what)| what)?;
        self.exchanges.iter().try_for_each(|it| model.judge(it, &Answered::of(1, &it.response.as_ref().unwrap().1)))?;
        Ok(model)
    }

    #[track_caller]
    fn holds(self) -> Run {
        self.judge().unwrap_or_else(|what| panic!("{what}"));
        self
    }

    #[track_caller]
    fn fails(self, why: &str) {
        let what = self.judge().unwrap_err();
        assert!(what.contains(why), "{what}");
    }
}

fn set(value: &str) -> Plain {
    Plain::set("n/k", value)
}

fn entry(value: &str, version: u64, revision: LogId) -> Value {
    json!({
        "namespace": "n", "key": "k", "value": value, "type": "string", "version": version,
        "revision": revision.to_string(), "createdAt": time(at(5)), "updatedAt": time(revision),
        "updatedBy": "simulated@client",
    })
}

fn problem(status: u16, slug: &str) -> Value {
    Expected::problem(status, slug).with("status", status.into()).body
}

#[test]
fn a_violation_names_the_difference() {
    let what = Run::new().holds().writes(set("c"), at(9), 200, entry("c", 2, at(9))).judge().unwrap_err();
    assert!(
        what.starts_with("/api/v1/config/n/k gets 200, but the body (n/-/k at 1:9): .version must be 3, and is 2\n"),
        "{what}"
    );
}

#[test]
fn the_log_decides_whether_a_write_has_happened() {
    Run::new().asks(1, set("c"), at(9), 200, entry("c", 3, at(9))).fails("no committed entry");
    Run::new().writes(set("c"), at(9), 503, problem(503, "no-leader")).fails("has taken effect at 1:9");
    let unknown = Run::new().writes(set("c"), at(9), 504, problem(504, "outcome-unknown"));
    unknown.clone().reads(ENTRY, at(9), entry("c", 3, at(9))).holds();
    unknown.clone().reads(ENTRY, at(9), entry("b", 2, at(7))).fails("ETag must be of 1:9");
    unknown.commits(at(10)).fails("twice");
}

#[test]
fn a_read_shows_the_state_of_its_version_which_is_as_new_as_required() {
    let old = || entry("a", 1, at(5));
    Run::new().reads(ENTRY, at(6), old()).holds();
    Run::new().reads(ENTRY, at(7), old()).fails("1:7");
    Run::new().reads(ENTRY, LogId::new(2, 6), old()).fails("committed");
    Run::new().reads(&format!("{ENTRY}?minVersion=1:7"), at(6), old()).fails("the request names");
    Run::new().reads(&format!("{ENTRY}?consistency=linearizable"), at(6), old()).fails("a node has shown");
    Run::new().asks(1, Plain::get(ENTRY), at(6), 200, old()).fails("this node has shown");
    Run::new().reads(&format!("{ENTRY}?at={}", time(at(6))), at(7), old()).holds();
    Run::new().reads(&format!("{ENTRY}?at={}", time(at(7))), at(7), old()).fails("1:7");
}

#[test]
fn the_start_of_a_log_has_only_one_version() {
    let refused =
        |version| Run::new().reads(&format!("{ENTRY}?minVersion={version}"), at(7), problem(409, "version-unknown"));
    refused("1:0").holds();
    assert!(refused("0:0").judge().is_err());
}

#[test]
fn a_repeat_gets_the_first_response_and_another_request_is_refused() {
    let once = |value| set(value).with("idempotency-key", "once");
    let first = Run::new().writes(once("c"), at(9), 200, entry("c", 3, at(9)));
    first.clone().asks(1, once("c"), at(9), 200, entry("c", 3, at(9))).commits(at(10)).holds();
    first.clone().writes(once("d"), at(10), 422, problem(422, "idempotency-mismatch")).holds();
    first.writes(once("c"), at(10), 200, entry("c", 4, at(10))).fails("1:9");
}

#[test]
fn a_revocation_ends_the_secret_that_a_rotation_has_kept() {
    let grants = json!([{ "role": "reader", "prefix": "n" }]);
    let key = |index: u64, secret: &str| {
        let key = json!({
            "name": "ci", "principal": "ci", "grants": grants, "createdAt": time(at(8)),
            "createdBy": "simulated@client", "revision": at(index).to_string(),
        });
        json!({ "apiKey": key, "secret": secret })
    };
    let create = Plain::post("/api/v1/keys", Some(json!({ "name": "ci", "grants": grants })));
    let rotate = Plain::post("/api/v1/keys/ci/rotate", Some(json!({ "keepOld": "3000d" })));
    let rotated = Run::new().writes(create, at(8), 201, key(8, "old")).writes(rotate, at(9), 200, key(9, "new"));
    let get = || Plain::get(ENTRY).with_key("old", false);
    rotated.clone().asks(2, get(), at(9), 401, problem(401, "unauthorized")).fails("must be 200");
    rotated.clone().writes(set("c").with_key("old", false), at(10), 200, entry("c", 3, at(10))).fails("forbidden");
    let revoked = rotated.writes(Plain::delete("/api/v1/keys/ci"), at(11), 204, Value::Null);
    revoked.clone().asks(2, get(), at(9), 200, entry("b", 2, at(7))).holds();
    revoked.asks(2, get(), at(11), 200, entry("b", 2, at(7))).fails("unauthorized");
}

#[test]
fn a_quota_refuses_only_growth_and_a_refused_write_leaves_nothing() {
    let quota = json!({
        "path": "n", "maxBytes": 0, "entries": 1, "bytes": 1, "updatedAt": time(at(8)), "updatedBy": "simulated@client",
        "revision": "1:8",
    });
    let limited = Run::new().writes(Plain::put("/api/v1/quotas/n", json!({ "maxBytes": 0 })), at(8), 200, quota);
    let exceeded = Expected::problem(409, "quota-exceeded").with("quota", "n".into()).body;
    let run = limited.writes(set("longer"), at(9), 409, exceeded).writes(set("c"), at(10), 200, entry("c", 3, at(10)));
    run.holds().writes(set("longer"), at(11), 200, entry("longer", 4, at(11))).fails("quota-exceeded");
}

#[test]
fn the_past_is_gone_exactly_below_the_floor() {
    let trimmed = || Run::new().logs(at(8), Does::Trim(6));
    let compacted = "https://confman/errors/compacted";
    let gone = |oldest: &str| json!({ "type": compacted, "status": 410, "oldest": oldest, "current": "1:8" });
    let past = |index| format!("{ENTRY}?at=1:{index}");
    trimmed().reads(&past(5), at(8), gone("1:6")).reads(&past(6), at(8), entry("a", 1, at(5))).holds();
    trimmed().reads(&past(6), at(8), gone("1:6")).fails("still has");
    trimmed().reads(&past(6), at(8), gone("1:7")).fails("the floor is");
    trimmed().reads(&past(5), at(8), entry("a", 1, at(5))).fails("no longer kept");
}

#[test]
fn pages_continue_where_their_cursor_says() {
    let page = |mut item: Value, cursor: Option<&str>| {
        item["deleted"] = false.into();
        json!({ "items": [item], "pagination": { "limit": 1, "hasMore": cursor.is_some(), "nextCursor": cursor } })
    };
    let (path, a, b) = (format!("{ENTRY}/history?limit=1"), entry("a", 1, at(5)), entry("b", 2, at(7)));
    Run::new().reads(&path, at(7), page(b.clone(), None)).fails("it lacks");
    let (first, next) = (Run::new().reads(&path, at(7), page(b.clone(), Some("c"))), format!("{path}&cursor=c"));
    first.clone().reads(&next, at(7), page(a, None)).holds();
    first.reads(&next, at(7), page(b, None)).fails("item 0");
}

#[test]
fn a_watch_has_each_change_up_to_its_position() {
    let event = json!({
        "action": "set", "namespace": "n", "key": "k", "revision": "1:7", "entry": entry("b", 2, at(7)),
        "previous": entry("a", 1, at(5)),
    });
    let watch = |from: &str, events: &[&Value]| {
        Run::new().reads(&format!("/api/v1/watch?from={from}"), at(7), json!({ "events": events, "next": "1:7" }))
    };
    watch("1:5", &[&event]).holds();
    watch("1:5", &[]).fails("it lacks");
    watch("1:5", &[&event, &event]).fails("must not have");
    watch("1:7", &[&event]).fails("must not have");
}

#[test]
fn a_namespace_has_the_revisions_of_group_0_only_up_to_its_split() {
    let own = LogId::new(GroupId(1).base_term().0 + 2, 12);
    Run::split().writes(set("c"), own, 200, entry("c", 3, own)).reads(ENTRY, at(10), entry("b", 2, at(7))).holds();
    Run::split().writes(set("c"), at(12), 200, entry("c", 3, at(12))).fails("no committed entry");
    Run::split().reads(ENTRY, at(11), entry("b", 2, at(7))).fails("in group 1 since 10");
    let refused = |past| Run::split().reads(&format!("{ENTRY}?at={past}"), at(10), problem(422, "different-groups"));
    refused("1:11").holds();
    refused("1:7").fails("must be 200");
}
