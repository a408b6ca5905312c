//! Facts that released nodes, clients, rows and types have only as sentences.

use crate::wire::Death;
use crate::wire::diagnosis::CallFailure;

/// From the error that `confman run` reports, like `the command died: signal: 9 (SIGKILL)`.
pub fn death_in(error: &str) -> Option<Death> {
    let status = error.strip_prefix("the command died: ")?;
    let is_killed = status.contains("SIGKILL") || status.contains("SIGTERM");
    Some(if is_killed { Death::Killed } else { Death::Failed })
}

/// From the detail of a conflict, like `the change 19b7d5c1a2e4f09c is rolling out to the same namespace`.
pub fn blocking_change_in(detail: &str) -> Option<&str> {
    let (before, _) = detail.split_once(" is rolling out")?;
    before.rsplit(' ').next()
}

/// From the detail of an audit event, like `parents: base, eu`.
pub fn parents_in(detail: &str) -> Option<Vec<String>> {
    match detail.strip_prefix("parents: ")? {
        "none" => Some(Vec::new()),
        names => Some(names.split(", ").map(str::to_owned).collect()),
    }
}

/// From the detail of a problem, like `there is no such path. GET /openapi.json has all there are`.
pub fn is_of_unknown_path(detail: &str) -> bool {
    detail.starts_with("there is no such path")
}

/// From the detail of a problem of version 0.3.0 or earlier, like `unknown query parameter "dryRun"`.
pub fn is_of_unknown_parameter(detail: &str) -> bool {
    detail.starts_with("unknown query parameter ")
}

/// From the detail of a problem, like `q is the text to find, of 1 to 256 characters`.
pub fn invalid_parameter_in(detail: &str) -> Option<&'static str> {
    detail.starts_with("q is the text to find").then_some("q")
}

/// From the detail of a problem, like ``unknown field `rollout`, expected one of ...``.
pub fn unknown_member_in(detail: &str) -> Option<&str> {
    let (_, rest) = detail.split_once("unknown field `")?;
    Some(rest.split_once('`')?.0)
}

/// From the detail of a problem of version 0.4.0 or earlier.
pub fn is_of_unwanted_body(detail: &str) -> bool {
    detail.contains("takes no body")
}

/// From the detail of a problem of version 0.3.0 or earlier, which ends like `. force=true removes it anyway`.
pub fn if_forced_in(detail: &str) -> Option<&str> {
    Some(detail.rsplit_once(". force=true ")?.1)
}

/// Words in the `error` of a member of the cluster. The most specific causes come first.
const CALL_FAILURES: &[(&[&str], CallFailure)] = &[
    (&["[wrong-secret]", "[secret-"], CallFailure::Secret),
    (&["[other-directory]"], CallFailure::OtherDirectory),
    (&["[versions]"], CallFailure::Versions),
    (&["is starting"], CallFailure::Starting),
    (&["refused in the handshake"], CallFailure::Identity),
    (&["certificate", "tls "], CallFailure::Tls),
    (&["lookup", "look up", "resolve"], CallFailure::HostName),
    (&["too many open files"], CallFailure::NoDescriptors),
    (&["refused"], CallFailure::NotListening),
];

/// From the `error` of a member with this address. Also returns the error without its usual beginning.
pub fn call_failure_in<'a>(error: &'a str, address: &str) -> (CallFailure, &'a str) {
    let text = format!("{} ", error.replace(address, "").to_lowercase());
    let known = CALL_FAILURES.iter().find(|(words, _)| words.iter().any(|word| text.contains(word)));
    let cause = known.map_or(CallFailure::Other, |(_, cause)| *cause);
    (cause, error.trim_start_matches("the peer cannot be reached: "))
}

/// From an item of `waitsFor`, like `node 3 runs version 0.1.0`.
pub fn outdated_node_in(why: &str) -> Option<u64> {
    why.strip_prefix("node ")?.split_once(" runs ")?.0.parse().ok()
}

/// From the text of `Error::Unavailable`, like `http://a:8500: 503 not-ready: this node is starting`.
pub fn unready_cause_in(why: &str) -> Option<&str> {
    Some(why.split_once(": 503 ")?.1)
}
