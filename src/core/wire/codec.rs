//! Reads facts from their members, or from the sentences of older nodes, clients and rows.

use super::diagnosis::CallFailure;
use super::{AuditEvent, ClusterNode, Death, Formats, Problem, Slug};

impl Death {
    /// Reads the error of a report that lacks the member `death`.
    #[doc(hidden)]
    pub fn of_released_error(error: &str) -> Option<Death> {
        death_in(error)
    }
}

impl Problem {
    /// The id of the rolling change that keeps another one from starting.
    pub fn blocking_change(&self) -> Option<&str> {
        self.text_member("blockingChange").or_else(|| blocking_change_in(&self.detail))
    }

    #[doc(hidden)]
    pub fn is_of_unknown_path(&self) -> bool {
        self.members.contains_key("unknownPath") || is_of_unknown_path(&self.detail)
    }

    #[doc(hidden)]
    pub fn is_of_unknown_parameter(&self) -> bool {
        self.slug() == Some(Slug::InvalidRequest)
            && (self.members.contains_key("unknownParameter") || is_of_unknown_parameter(&self.detail))
    }

    /// The query parameter that has an invalid value.
    #[doc(hidden)]
    pub fn invalid_parameter(&self) -> Option<&str> {
        self.text_member("invalidParameter").or_else(|| invalid_parameter_in(&self.detail))
    }

    /// The member of the request that an older node does not know.
    #[doc(hidden)]
    pub fn unknown_member(&self) -> Option<&str> {
        unknown_member_in(&self.detail)
    }

    /// Whether an older node takes no body for this request.
    #[doc(hidden)]
    pub fn is_of_unwanted_body(&self) -> bool {
        is_of_unwanted_body(&self.detail)
    }

    /// What the same request does with `force=true`.
    #[doc(hidden)]
    pub fn if_forced(&self) -> Option<&str> {
        self.text_member("ifForced").or_else(|| if_forced_in(&self.detail))
    }

    /// The response of a node that runs and does not serve, from the text of a client that got no other.
    #[doc(hidden)]
    pub fn quoted_as_unready(why: &str) -> Option<&str> {
        unready_cause_in(why)
    }

    fn text_member(&self, name: &str) -> Option<&str> {
        self.members.get(name)?.as_str()
    }
}

impl ClusterNode {
    /// Why it did not respond, and the text of that.
    pub(super) fn call_failure(&self) -> (CallFailure, &str) {
        call_failure_in(self.error.as_deref().unwrap_or("no response"), &self.address)
    }
}

impl Formats {
    /// The members that are known to run an older version.
    pub(super) fn outdated_nodes(&self) -> impl Iterator<Item = u64> {
        self.waits_for.iter().filter_map(|why| outdated_node_in(why))
    }
}

impl AuditEvent {
    /// The parents of its namespace afterwards, if it has changed them.
    pub fn parents(&self) -> Option<Vec<String>> {
        parents_in(self.detail.as_deref()?)
    }
}

/// From the error that `confman run` reports, like `the command died: signal: 9 (SIGKILL)`.
fn death_in(error: &str) -> Option<Death> {
    let status = error.strip_prefix("the command died: ")?;
    let is_killed = status.contains("SIGKILL") || status.contains("SIGTERM");
    Some(if is_killed { Death::Killed } else { Death::Failed })
}

/// From the detail of a conflict, like `the change 19b7d5c1a2e4f09c is rolling out to the same namespace`.
fn blocking_change_in(detail: &str) -> Option<&str> {
    let (before, _) = detail.split_once(" is rolling out")?;
    before.rsplit(' ').next()
}

/// From the detail of an audit event, like `parents: base, eu`.
fn parents_in(detail: &str) -> Option<Vec<String>> {
    match detail.strip_prefix("parents: ")? {
        "none" => Some(Vec::new()),
        names => Some(names.split(", ").map(str::to_owned).collect()),
    }
}

/// From the detail of a problem, like `there is no such path. GET /openapi.json has all there are`.
fn is_of_unknown_path(detail: &str) -> bool {
    detail.starts_with("there is no such path")
}

/// From the detail of a problem of version 0.3.0 or earlier, like `unknown query parameter "dryRun"`.
fn is_of_unknown_parameter(detail: &str) -> bool {
    detail.starts_with("unknown query parameter ")
}

/// From the detail of a problem, like `q is the text to find, of 1 to 256 characters`.
fn invalid_parameter_in(detail: &str) -> Option<&'static str> {
    detail.starts_with("q is the text to find").then_some("q")
}

/// From the detail of a problem, like ``unknown field `rollout`, expected one of ...``.
fn unknown_member_in(detail: &str) -> Option<&str> {
    let (_, rest) = detail.split_once("unknown field `")?;
    Some(rest.split_once('`')?.0)
}

/// From the detail of a problem of version 0.4.0 or earlier.
fn is_of_unwanted_body(detail: &str) -> bool {
    detail.contains("takes no body")
}

/// From the detail of a problem of version 0.3.0 or earlier, which ends like `. force=true removes it anyway`.
fn if_forced_in(detail: &str) -> Option<&str> {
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
fn call_failure_in<'a>(error: &'a str, address: &str) -> (CallFailure, &'a str) {
    let text = format!("{} ", error.replace(address, "").to_lowercase());
    let known = CALL_FAILURES.iter().find(|(words, _)| words.iter().any(|word| text.contains(word)));
    let cause = known.map_or(CallFailure::Other, |(_, cause)| *cause);
    (cause, error.trim_start_matches("the peer cannot be reached: "))
}

/// From an item of `waitsFor`, like `node 3 runs version 0.1.0`.
fn outdated_node_in(why: &str) -> Option<u64> {
    why.strip_prefix("node ")?.split_once(" runs ")?.0.parse().ok()
}

/// From the text of `Error::Unavailable`, like `http://a:8500: 503 not-ready: this node is starting`.
fn unready_cause_in(why: &str) -> Option<&str> {
    Some(why.split_once(": 503 ")?.1)
}
