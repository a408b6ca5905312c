//! The consistency of a read: its mode, the version that it must see, and how long it may wait for that.

use axum::http::{HeaderMap, HeaderName, HeaderValue, header};
use confman_core::base::{SessionToken, VersionVector};
use confman_core::config::parse_duration;
use confman_core::wire::Slug;
use confman_service::replica::Freshness;
use confman_service::routing::Wanted;

use super::query::{HOP, Query};
use super::session;
use super::write::{HOPS_MAX, location};
use crate::http::HttpState;
use crate::http::endpoint::{Parameter, in_header, in_query};
use crate::http::openapi::forms;
use crate::http::response::answer::Context;
use crate::http::response::problem::Problem;

/// The parameters of every read of the replicated state.
pub(crate) const PARAMETERS: &[Parameter] = &[
    in_query(
        "consistency",
        || forms::reference("Consistency"),
        "What the read guarantees. `eventual`, the default without a version: what this node has. `read-your-writes`, \
         the default with a version: that version and all before it. `linearizable`: every write, on any node, that \
         was acknowledged before the read arrived; this asks a quorum.",
    ),
    in_query(
        "minVersion",
        forms::version,
        "A version that the read must see, from an `X-Confman-Version` or a `revision`. The node waits until it has \
         applied it. A version whose write was lost, because an older backup was restored, is 409 `version-unknown`.",
    ),
    in_query(
        "timeout",
        forms::duration,
        "How long the read may wait for what it must see, like `500ms` or `3s`. At most, and by default, \
         `requests.readTimeout`.",
    ),
    in_query("onStale", forms::on_stale, "After that time, redirect to the leader (307) instead of 503."),
    HOP,
    in_header("X-Confman-Consistency", || forms::reference("Consistency"), "Like `consistency`."),
    in_header("X-Confman-Min-Version", forms::version, "Like `minVersion`."),
    session::PARAMETER,
];

pub(in crate::http) const MODES: &[&str] = &["eventual", "read-your-writes", "linearizable"];

pub(super) const X_CONFMAN_MIN_VERSION: HeaderName = HeaderName::from_static("x-confman-min-version");
pub(super) const X_CONFMAN_CONSISTENCY: HeaderName = HeaderName::from_static("x-confman-consistency");

/// The consistency that a read requires.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Consistency {
    pub wanted: Wanted,
    /// Redirect to the leader if this node does not become fresh enough in time.
    pub redirect: bool,
}

/// Parses the consistency that a request requires. The headers are also validated for writes, but have no effect
/// there.
pub(crate) fn asked(
    headers: &HeaderMap,
    query: &Query,
    session: &SessionToken,
    is_read: bool,
) -> Result<Consistency, Problem> {
    let min_version = one(headers, &X_CONFMAN_MIN_VERSION, query, "minVersion")?;
    let mut versions = min_version.map(version).transpose()?.unwrap_or_default();
    versions.extend(session.versions.iter());
    let linearizable = match one(headers, &X_CONFMAN_CONSISTENCY, query, "consistency")? {
        None | Some("eventual") => false,
        Some("linearizable") => true,
        Some("read-your-writes") if !versions.is_empty() => false,
        Some("read-your-writes") if is_read => {
            return Err(Problem::invalid(
                "read-your-writes requires a version: send the X-Confman-Version of your last write as \
                 X-Confman-Min-Version, or as ?minVersion=",
            ));
        }
        Some("read-your-writes") => false,
        Some(_) => return Err(Problem::invalid("consistency is eventual, read-your-writes or linearizable")),
    };
    let timeout = query
        .get("timeout")
        .map(|text| parse_duration(text).ok_or_else(|| Problem::invalid("timeout is a number and a unit: 500ms, 3s")));
    let redirect = match query.get("onStale") {
        None => false,
        Some("redirect") => true,
        Some(_) => return Err(Problem::invalid("onStale is redirect, or is left out")),
    };
    Ok(Consistency { wanted: Wanted { versions, linearizable, timeout: timeout.transpose()? }, redirect })
}

/// Returns the value of a header, or else of the query parameter with the same meaning. Fails if both are given and
/// differ.
fn one<'a>(
    headers: &'a HeaderMap,
    header: &HeaderName,
    query: &'a Query,
    parameter: &str,
) -> Result<Option<&'a str>, Problem> {
    let mut given = headers.get_all(header).iter().map(|value| value.to_str().unwrap_or_default());
    let first = given.next().or(query.get(parameter));
    if given.chain(query.get(parameter)).any(|other| Some(other) != first) {
        return Err(Problem::invalid(format!("{header} and {parameter} contradict each other: send only one of them")));
    }
    Ok(first)
}

/// Parses a version, or those of several groups.
pub(crate) fn version(text: &str) -> Result<VersionVector, Problem> {
    text.parse().map_err(|_| {
        Problem::invalid(format!("invalid version {text:?}"))
            .rest_advice(": send an X-Confman-Version or a revision unchanged")
    })
}

/// Waits until this node is as fresh as the read requires. After the timeout it returns an error, or a redirect to the
/// leader if the client asked for that.
pub(crate) async fn reach(
    state: &HttpState,
    freshness: &Freshness<'_>,
    redirect: bool,
    query: &Query,
    context: &Context,
) -> Result<(), Problem> {
    let began = state.host().clock.now();
    let reached = state.api().fresh(freshness).await;
    context.progress.waited(state.host().clock.now().since(began));
    or_redirect(state, reached.map_err(Problem::from), redirect, query, context)
}

/// Turns `version-not-reached` into a redirect to the leader, if the client asked for that.
pub(crate) fn or_redirect<T>(
    state: &HttpState,
    outcome: Result<T, Problem>,
    redirect: bool,
    query: &Query,
    context: &Context,
) -> Result<T, Problem> {
    let problem = match outcome {
        Err(problem) if redirect && problem.slug == Slug::VersionNotReached => problem,
        other => return other,
    };
    let hop = query.hop()?;
    match state.api().leader_elsewhere() {
        Some(leader_url) if hop < HOPS_MAX => {
            let location = HeaderValue::from_str(&location(&leader_url, context, hop + 1))
                .map_err(|_| Problem::internal("the leader's advertised URL is no header value"))?;
            let detail = format!("this node has not applied the requested version yet: use the leader at {leader_url}");
            Err(Problem::new(Slug::NotLeader, detail).member("leader", leader_url).header(header::LOCATION, location))
        }
        _ => Err(problem),
    }
}
