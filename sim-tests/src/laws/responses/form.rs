//! Source: "Errors", "Consistency" and "Writes on a follower" in the guide on the REST API, and "Retries" in the one on
//! failures.

use axum::http::Method;
use serde_json::Value;

use super::{Served, slug};
use crate::schedule::FollowerWrites;

pub const NAME: &str = "each response has the documented form";

/// The problems of the manual, by their status.
const PROBLEMS: &[(u16, &[&str])] = &[
    (307, &["not-leader"]),
    (400, &["invalid-request", "invalid-cursor"]),
    (401, &["unauthorized"]),
    (403, &["forbidden", "change-required", "rollout-required"]),
    (404, &["not-found"]),
    (405, &["method-not-allowed"]),
    (406, &["not-acceptable"]),
    (409, &["namespace-not-empty", "membership-conflict", "group-conflict", "api-key-exists", "quota-exceeded"]),
    (409, &["approval-missing", "change-stale", "change-conflict", "inheritance-conflict", "secret-conflict"]),
    (409, &["upgrade-in-progress", "version-unknown", "weak-source"]),
    (410, &["compacted", "cursor-expired"]),
    (412, &["precondition-failed"]),
    (413, &["payload-too-large"]),
    (415, &["unsupported-media-type"]),
    (422, &["invalid-value", "idempotency-mismatch", "different-groups", "schema-violation", "hook-not-allowed"]),
    (429, &["rate-limited"]),
    (500, &["internal"]),
    (503, &["no-leader", "version-not-reached", "secret-unavailable", "overloaded", "not-a-member"]),
    (504, &["outcome-unknown"]),
    (507, &["storage-full"]),
];

/// Successful responses below these paths name their version.
const VERSIONED: [&str; 3] = ["/api/v1/config/", "/api/v1/namespaces", "/api/v1/audit"];

pub(super) fn check(served: &Served<'_>, problem: &Value) -> Result<(), String> {
    check_body(served)?;
    if served.header("x-request-id") != served.asks("x-request-id") {
        return Err(format!(
            "its X-Request-ID must be that of the request, and is {:?}",
            served.header("x-request-id")
        ));
    }
    if !served.is_rest() {
        return Ok(());
    }
    let is_versioned = VERSIONED.iter().any(|start| served.path().starts_with(start));
    match served.status() {
        200..300 | 304 if is_versioned && served.header("x-confman-version").is_none() => {
            Err("it must have X-Confman-Version".to_owned())
        }
        200..300 | 304 => Ok(()),
        307 => check_problem(served, problem).and(check_redirect(served)),
        _ => check_problem(served, problem),
    }
}

fn check_body(served: &Served<'_>) -> Result<(), String> {
    let length = served.response.body().len();
    let is_head = served.request.method() == Method::HEAD;
    if [204, 304].contains(&served.status()) && length > 0 {
        return Err("it must have no body".to_owned());
    }
    if let Some(told) = served.header("content-length").filter(|told| !is_head && *told != length.to_string()) {
        return Err(format!("its body has {length} bytes, and its Content-Length is {told}"));
    }
    if served.header("content-encoding").is_some() {
        if served.asks("accept-encoding").is_none() {
            return Err("it is compressed, although the client has not asked for that".to_owned());
        }
        if served.header("etag").is_some_and(|etag| !etag.starts_with("W/")) {
            return Err("it is compressed, so its ETag must be weak".to_owned());
        }
    }
    Ok(())
}

fn check_problem(served: &Served<'_>, problem: &Value) -> Result<(), String> {
    if served.header("content-type") != Some("application/problem+json") {
        return Err("an error must be application/problem+json".to_owned());
    }
    if served.request.method() == Method::HEAD {
        return Ok(());
    }
    let status = served.status();
    let slug = slug(problem);
    if !PROBLEMS.iter().any(|(of, slugs)| *of == status && slugs.contains(&slug)) {
        return Err(format!("the manual has no problem {slug:?} with this status"));
    }
    if problem["status"] != status || problem["requestId"].as_str() != served.header("x-request-id") {
        return Err("its members status and requestId must be those of the response".to_owned());
    }
    if problem["instance"] != served.path() || problem["detail"].as_str().is_none_or(str::is_empty) {
        return Err("it must have the path as its instance, and a detail".to_owned());
    }
    if ["overloaded", "rate-limited"].contains(&slug) && served.header("retry-after").is_none() {
        return Err("it must have Retry-After".to_owned());
    }
    Ok(())
}

fn check_redirect(served: &Served<'_>) -> Result<(), String> {
    let location = served.header("location").unwrap_or_default();
    let path = location.strip_prefix("http://").and_then(|rest| Some(&rest[rest.find('/')?..]));
    if path.and_then(|path| path.split('?').next()) != Some(served.path()) {
        return Err(format!("its Location must be the same path at another node, and is {location:?}"));
    }
    let is_kept = |pair: &&str| pair.starts_with("hop=") || location.split(['?', '&']).any(|kept| kept == *pair);
    if let Some(lost) = served.request.uri().query().into_iter().flat_map(|it| it.split('&')).find(|it| !is_kept(it)) {
        return Err(format!("its Location {location:?} lacks {lost}"));
    }
    let must_forward = match served.schedule.knobs.follower_writes {
        FollowerWrites::Redirect => false,
        FollowerWrites::Forward => true,
        FollowerWrites::Auto => served.asks("authorization").is_some(),
    };
    if served.is_read() && served.parameter("onStale") != Some("redirect") {
        Err("only a read with onStale=redirect is redirected".to_owned())
    } else if !served.is_read() && must_forward && served.parameter("onStale").is_none() {
        Err("with its setting requests.followerWrites, the node must forward this write".to_owned())
    } else {
        Ok(())
    }
}
