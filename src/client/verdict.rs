//! Decides what to do after an attempt: the rules of the table in [`super`].

use std::time::Duration;

use bytes::Bytes;
use confman_core::base::LogId;
use confman_core::host::SendError;
use confman_core::wire::{PROBLEM_CONTENT_TYPE, Problem, Slug};
use http::header::HeaderName;
use http::{Response, StatusCode, header};

use super::error::{Error, Refusal};
use super::settings::split_url;

/// The kind of a request, which decides whether it can be repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// Changes nothing: can always be repeated.
    Read,
    /// Has an idempotency key: nodes execute it once, however often it is repeated.
    Write,
    /// Has no idempotency key: repeating it could execute it twice.
    ClusterChange,
}

impl Kind {
    pub fn is_write(self) -> bool {
        self != Kind::Read
    }
}

/// What to do next.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Verdict {
    /// The response is the result of the operation.
    Done,
    /// Not executed. Send the same request to this address.
    Follow {
        base: String,
        path: String,
    },
    /// Ask another node. Ask this one again only after `after`.
    Retry {
        why: String,
        after: Option<Duration>,
        /// Whether this attempt may have been executed, or may still be. Never for a read.
        in_doubt: bool,
    },
    Failed(Error),
}

/// Judges an attempt with the node at `base`. `in_doubt`: an earlier attempt may have been executed.
pub(super) fn judge(kind: Kind, in_doubt: bool, base: &str, outcome: &Result<Response<Bytes>, SendError>) -> Verdict {
    match judge_attempt(kind, base, outcome) {
        // The error explains this attempt, but says nothing about the earlier one.
        Verdict::Failed(error) if in_doubt && !depends_on_state(&error) => {
            Verdict::Retry { why: error.to_string(), after: None, in_doubt: error.may_have_happened() }
        }
        verdict => verdict,
    }
}

/// Whether the write was refused when it was applied. The state machine has checked for earlier attempts before that.
fn depends_on_state(error: &Error) -> bool {
    let state_dependent = [
        Slug::PreconditionFailed,
        Slug::NamespaceNotEmpty,
        Slug::IdempotencyMismatch,
        Slug::QuotaExceeded,
        Slug::DifferentGroups,
        Slug::ChangeRequired,
        Slug::SchemaViolation,
        Slug::ApprovalMissing,
        Slug::ChangeStale,
        Slug::ChangeConflict,
        Slug::WeakSource,
    ];
    error.is_rollout_required() || error.slug().is_some_and(|slug| state_dependent.contains(&slug))
}

fn judge_attempt(kind: Kind, base: &str, outcome: &Result<Response<Bytes>, SendError>) -> Verdict {
    let retry = |why: String| Verdict::Retry { why, after: None, in_doubt: false };
    let unknown = |why: String| match kind {
        Kind::Read => retry(why),
        Kind::Write => Verdict::Retry { why, after: None, in_doubt: true },
        Kind::ClusterChange => Verdict::Failed(Error::OutcomeUnknown { why }),
    };
    let response = match outcome {
        Ok(response) => response,
        Err(SendError::NotSent(why)) => return retry(why.clone()),
        Err(SendError::Broken(why)) => return unknown(why.clone()),
    };
    let (status, problem) = (response.status(), problem(response));
    let slug = problem.as_ref().and_then(|problem| problem.slug());
    let why = || match &problem {
        // The node's own text gives advice that needs the idempotency key.
        Some(_) if slug == Some(Slug::OutcomeUnknown) => {
            "504 outcome-unknown: the node did not learn the outcome in time".to_owned()
        }
        Some(problem) => format!("{} {}: {}", status.as_u16(), slug_text(problem), problem.cause()),
        None => format!("{}, not from a Confman node", status.as_u16()),
    };
    match (status, slug) {
        (status, _) if status.is_success() => Verdict::Done,
        // The entry or namespace does not exist: the operation handles that.
        (StatusCode::NOT_FOUND, Some(Slug::NotFound)) => Verdict::Done,
        // The API key and the body are sent only to an address that a node has named.
        (StatusCode::TEMPORARY_REDIRECT, Some(Slug::NotLeader)) => match location(base, response) {
            Some((base, path)) => Verdict::Follow { base, path },
            None => retry(format!(
                "the leader's address is {}, but this client uses {}://. Give it the addresses of all nodes, or set \
                 requests.followerWrites to \"forward\"",
                header(response, header::LOCATION).unwrap_or("missing"),
                scheme(base)
            )),
        },
        // A 503 of something else may come after the request was executed.
        (StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS, _) if problem.is_some() => {
            Verdict::Retry { why: why(), after: retry_after(response), in_doubt: false }
        }
        (StatusCode::INSUFFICIENT_STORAGE, Some(_)) => Verdict::Failed(Error::Unavailable { why: why() }),
        (StatusCode::NOT_IMPLEMENTED, Some(_)) => refused(status, problem),
        (status, _) if status.is_client_error() => refused(status, problem),
        (status, _) if status.is_server_error() => unknown(why()),
        _ => unexpected(format!("status {}", status.as_u16()), kind.is_write()),
    }
}

/// The version that does not exist in this cluster, according to a `version-unknown` problem.
pub(super) fn unknown_version(response: &Response<Bytes>) -> Option<LogId> {
    let problem = problem(response).filter(|problem| problem.slug() == Some(Slug::VersionUnknown))?;
    problem.members.get("version")?.as_str()?.parse().ok()
}

/// The error for a response that is not a valid result of the operation.
pub(super) fn refusal(response: &Response<Bytes>) -> Error {
    Error::Refused(Refusal { status: response.status().as_u16(), problem: problem(response).map(Box::new) })
}

fn refused(status: StatusCode, problem: Option<Problem>) -> Verdict {
    Verdict::Failed(Error::Refused(Refusal { status: status.as_u16(), problem: problem.map(Box::new) }))
}

fn unexpected(what: String, may_have_happened: bool) -> Verdict {
    Verdict::Failed(Error::Unexpected { what, may_have_happened })
}

fn slug_text(problem: &Problem) -> &str {
    problem.slug().map_or(problem.type_uri.as_str(), |slug| slug.as_str())
}

/// The problem in a response, if it comes from a Confman node.
fn problem(response: &Response<Bytes>) -> Option<Problem> {
    let kind = response.headers().get(header::CONTENT_TYPE)?.to_str().ok()?;
    let is_problem = kind.split(';').next().is_some_and(|kind| kind.trim().eq_ignore_ascii_case(PROBLEM_CONTENT_TYPE));
    let problem: Problem = is_problem.then(|| serde_json::from_slice(response.body()).ok())??;
    // A newer node may send slugs that this client does not know. Its status and detail are still meaningful.
    problem.type_uri.starts_with(confman_core::wire::TYPE_BASE).then_some(problem)
}

/// Whether a node redirects to an address that this client cannot use.
pub(super) fn is_unusable_redirect(base: &str, outcome: &Result<Response<Bytes>, SendError>) -> bool {
    let is_redirect = |response: &&Response<Bytes>| {
        let slug = problem(response).and_then(|problem| problem.slug());
        response.status() == StatusCode::TEMPORARY_REDIRECT && slug == Some(Slug::NotLeader)
    };
    outcome.as_ref().ok().filter(is_redirect).is_some_and(|response| location(base, response).is_none())
}

fn header(response: &Response<Bytes>, name: HeaderName) -> Option<&str> {
    response.headers().get(name)?.to_str().ok()
}

/// Where the node at `base` redirects to. `None` if it is an address of the other scheme: from HTTPS to HTTP, the API
/// key would be sent unencrypted, and from HTTP to HTTPS, the client may not know the authority.
fn location(base: &str, response: &Response<Bytes>) -> Option<(String, String)> {
    split_url(header(response, header::LOCATION)?).filter(|(leader, _)| scheme(leader) == scheme(base))
}

pub(super) fn scheme(base: &str) -> &str {
    base.split_once("://").map_or("http", |(scheme, _)| scheme)
}

/// RFC 9110, section 10.2.3, in seconds.
fn retry_after(response: &Response<Bytes>) -> Option<Duration> {
    let seconds: u64 = response.headers().get(header::RETRY_AFTER)?.to_str().ok()?.trim().parse().ok()?;
    Some(Duration::from_secs(seconds))
}

/// Whether a node has refused the time of the session, which therefore is of another cluster.
pub(super) fn refuses_session(response: &Response<Bytes>) -> bool {
    response.status() == 400
        && serde_json::from_slice(response.body()).is_ok_and(|problem: Problem| problem.members.contains_key("session"))
}
