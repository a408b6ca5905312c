//! Common steps of all writes and membership changes: conditions, redirects to the leader, and errors.

use std::sync::Arc;

use axum::http::{HeaderMap, HeaderName, HeaderValue, header};
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, Level, RequestId};
use confman_core::config::FollowerWrites;
use confman_core::model::{Applied, IdempotencyKey, Namespace, Op, Outcome, SeriesId};
use confman_core::wire::Slug;
pub(crate) use confman_service::features::Intent;
use confman_service::features::{Caller, Credentials, Submission, SubmitError, WriteSummary};
use confman_service::replica::{LeaderRequest, OnFollower, WriteError};
use confman_service::routing::Wanted;

use super::query::{HOP, Query};
use super::{auth, conditional, session};
use crate::http::HttpState;
use crate::http::endpoint::{Parameter, in_header, in_query};
use crate::http::openapi::forms;
use crate::http::request::auth::Authorize;
use crate::http::response::answer::Context;
use crate::http::response::denial;
use crate::http::response::problem::Problem;
use crate::http::rest::quotas;

pub(super) const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");
const X_CONFMAN_ROLLOUT: &str = "x-confman-rollout";
const X_CONFMAN_SERIES: &str = "x-confman-series";

/// The parameters of every write of the replicated state.
pub(crate) const PARAMETERS: &[Parameter] = &[
    HOP,
    session::PARAMETER,
    in_header(
        "idempotency-key",
        forms::idempotency_key,
        "A name for this request, chosen by the client: up to 255 characters, with or without quotes. The same request \
         with the same name is executed once, and gets the same response within 24 hours, from any node.",
    ),
];

pub(crate) const ROLLOUT: Parameter = in_header(
    X_CONFMAN_ROLLOUT,
    || serde_json::json!({ "type": "string", "enum": ["default"] }),
    "Treat the default stages of policies like required ones, if instances can be canaries. The commands send it.",
);

pub(crate) const SERIES: Parameter = in_header(
    X_CONFMAN_SERIES,
    || serde_json::json!({ "type": "string", "pattern": "^[!-~]{1,128}$" }),
    "A name for several writes that belong together, chosen by the client. Use a new one for each run of a job. The \
     writes of one principal with that name share the id `series`, and one revert takes back all of them.",
);

pub(crate) const DRY_RUN: Parameter = in_query(
    "dryRun",
    forms::flag,
    "Make all checks, and write nothing. The response is that of the write, with the current revision. An idempotency key \
     is not used.",
);

pub(crate) const OVERRIDE: Parameter = in_query(
    "override",
    || serde_json::json!({ "type": "string", "minLength": 1, "maxLength": NOTE_CHARS_MAX.get() }),
    "Why the write cannot wait for approvals or stages. It requires the role admin on each policy that wants them. The \
     audit log shows the reason. Schemas still apply.",
);

limits! {
    /// The length of a reason or a comment.
    NOTE_CHARS_MAX: usize = 4096;
    /// How often the check of a policy or of parents begins, if others change them meanwhile.
    CHECKS_MAX: usize = 8;
}

/// Checks a reason or a comment.
pub(crate) fn note(what: &str, text: String) -> Result<String, Problem> {
    let max = NOTE_CHARS_MAX.get();
    let is_valid = (1..=max).contains(&text.chars().count());
    if is_valid { Ok(text) } else { Err(Problem::invalid(format!("{what} has 1 to {max} characters"))) }
}

/// Parses `dryRun` and `override`. Endpoints without them have refused them before.
fn clearance(context: &Context, submission: &mut Submission) -> Result<(), Problem> {
    let Some(raw) = context.uri.query() else { return Ok(()) };
    let query = Query::parse(Some(raw), &[DRY_RUN.name, OVERRIDE.name, HOP.name, "duplicates", "force"])?;
    submission.override_reason =
        query.get(OVERRIDE.name).map(|reason| note("override", reason.to_owned())).transpose()?;
    submission.is_dry_run = query.is_true(DRY_RUN.name)?;
    Ok(())
}

/// The maximum number of redirects of a request. More of them indicate a loop, or an election that does not end.
pub(super) const HOPS_MAX: usize = 2;

/// Writes with the condition and the idempotency key in the headers. A follower forwards the request to the leader, or
/// returns a redirect to it.
pub(crate) async fn write(
    state: &HttpState,
    headers: &HeaderMap,
    context: Arc<Context>,
    caller: Option<Arc<Caller>>,
    hop: usize,
    op: Op,
) -> Result<Applied, Problem> {
    write_values(state, headers, &context, caller, hop, (op, Intent::default())).await
}

/// Like [`write()`], of values that may be secrets, or have no type.
pub(crate) async fn write_values(
    state: &HttpState,
    headers: &HeaderMap,
    context: &Context,
    caller: Option<Arc<Caller>>,
    hop: usize,
    (op, intent): (Op, Intent),
) -> Result<Applied, Problem> {
    let caller = caller.expect("a write is on no open route");
    let mut submission = submission(headers, context, &caller, op)?;
    submission.intent = intent;
    execute(state, context, (&caller, headers, hop), submission, on_follower(state, headers)).await
}

/// Like [`write()`], of a policy or of parents. `check` refuses the current entries that they would bring under a schema.
pub(crate) async fn write_checked<F: Future<Output = Result<(), Problem>>>(
    state: &HttpState,
    (headers, context, caller, hop): (&HeaderMap, &Context, &Caller, usize),
    (namespace, op): (&Namespace, Op),
    check: impl Fn() -> F,
) -> Result<Applied, Problem> {
    let (groups, newest) = (state.groups(), Wanted { linearizable: true, ..Wanted::default() });
    for _ in 0..CHECKS_MAX.get() {
        let mut submission = submission(headers, context, caller, op.clone())?;
        let at = state.services().gateway.head(groups.group_of(namespace), &newest).await?;
        submission.set_checked_at(at);
        check().await?;
        let applied = execute(state, context, (caller, headers, hop), submission, on_follower(state, headers)).await?;
        if applied.outcome != Outcome::None {
            return Ok(applied);
        }
    }
    Err(WriteError::Overloaded.into())
}

pub(crate) fn submission(
    headers: &HeaderMap,
    context: &Context,
    caller: &Caller,
    op: Op,
) -> Result<Submission, Problem> {
    let submission = Submission::checked(op, &caller.grants, caller.credential());
    let mut submission = submission.map_err(|missing| caller.forbidden(&missing))?;
    submission.condition = conditional::of_write(headers)?;
    clearance(context, &mut submission)?;
    submission.series = series(headers, caller)?;
    submission.uses_default_stages = uses_default_stages(headers)?;
    (submission.idempotency_key, submission.session) = (idempotency_key(headers)?, session::given(headers)?);
    Ok(submission)
}

/// Submits a write. The outcomes that refuse any kind of write become problems.
pub(crate) async fn execute(
    state: &HttpState,
    context: &Context,
    (caller, headers, hop): (&Caller, &HeaderMap, usize),
    mut submission: Submission,
    on_follower: OnFollower,
) -> Result<Applied, Problem> {
    if !submission.is_dry_run {
        state.note_name(caller, &context.request_id).await;
    }
    if state.main().has_applied_level(Level::MAKERS) {
        if caller.has_token_that_follows_cluster() && submission.op().has_party() {
            submission.findings = Box::pin(state.origins_of_token(caller)).await?;
        }
        submission.findings.spring = state.protocols().spring_mode();
    }
    // Apply does not check the grants of a token, and the body of the request may have taken long.
    if caller.has_token_that_follows_cluster() {
        state.confirm(caller)?;
    }
    let (is_once, actor, request_id) = (submission.is_once(), caller.principal.clone(), context.request_id.clone());
    let written = WriteSummary::of(submission.op(), submission.is_dry_run, &caller.rights);
    let written = written.map(|summary| summary.with_default_stages(submission.uses_default_stages));
    let request = LeaderRequest { operation: submission, actor, request_id, on_follower, trace: context.trace };
    context.progress.write_begins(state.host().clock.now());
    let applied = state.services().submissions.submit(request).await.map_err(|error| match error {
        SubmitError::Write(WriteError::OutcomeUnknown) if is_once => Problem::new(
            Slug::OutcomeUnknown,
            "the outcome of the write is unknown: repeat the same request with the same Idempotency-Key, to any node. \
             It is applied once, and the response has its result",
        ),
        error => refused(error, caller, headers, context, hop),
    })?;
    context.progress.written(applied.revision);
    if let Some(written) = written {
        context.warn(state.services().warnings.warnings(written, &applied).await);
    }
    match applied.outcome {
        Outcome::PreconditionFailed { current } => Err(conditional::failed(current).version(Some(applied.revision))),
        Outcome::IdempotencyMismatch => Err(Problem::new(
            Slug::IdempotencyMismatch,
            "nothing was written: this idempotency key was used for a different request within the last 24 hours. Use \
             a new key for each request, and the same key only to repeat a request",
        )
        .version(Some(applied.revision))),
        Outcome::QuotaExceeded { prefix, limits } => {
            Err(quotas::exceeded(&caller.grants, &prefix, limits).version(Some(applied.revision)))
        }
        Outcome::DifferentGroups(groups) => {
            let numbers = Vec::from_iter(groups.iter().map(|group| group.0));
            let names = Vec::from_iter(groups.iter().map(GroupId::to_string)).join(" and ");
            let detail =
                format!("nothing was written: the namespaces are in groups {names}. Send one request for each group");
            Err(Problem::new(Slug::DifferentGroups, detail).member("groups", numbers).version(Some(applied.revision)))
        }
        Outcome::Denied(denied) => Err(denial::problem(*denied, caller).version(Some(applied.revision))),
        Outcome::GroupRefused(why) => Err(Problem::new(Slug::GroupConflict, why)),
        Outcome::Refused => Err(auth::challenged(
            "this request had no effect: its API key was revoked, or has expired, before it was applied",
        )),
        _ => Ok(applied),
    }
}

pub(crate) fn refused(
    error: SubmitError,
    caller: &Caller,
    headers: &HeaderMap,
    context: &Context,
    hop: usize,
) -> Problem {
    match error {
        SubmitError::SessionAhead => session::ahead(headers),
        SubmitError::Denied(denied) => denial::problem(denied, caller),
        SubmitError::Write(error) => or_redirect(error, context, hop),
    }
}

fn uses_default_stages(headers: &HeaderMap) -> Result<bool, Problem> {
    if headers.get_all(X_CONFMAN_ROLLOUT).iter().any(|value| value != "default") {
        return Err(Problem::invalid("invalid X-Confman-Rollout: expected default"));
    }
    Ok(headers.contains_key(X_CONFMAN_ROLLOUT))
}

fn series(headers: &HeaderMap, caller: &Caller) -> Result<Option<SeriesId>, Problem> {
    let mut given = headers.get_all(X_CONFMAN_SERIES).iter();
    let Some(value) = given.next() else { return Ok(None) };
    match (value.to_str().ok().and_then(RequestId::parse), given.next()) {
        (Some(name), None) => Ok(Some(SeriesId::of(&caller.principal, name.as_str()))),
        _ => Err(Problem::invalid("invalid X-Confman-Series: expected one name of 1 to 128 visible ASCII characters")),
    }
}

/// Parses the idempotency key. It may be in quotes, as in the IETF draft. They are not part of the key.
fn idempotency_key(headers: &HeaderMap) -> Result<Option<IdempotencyKey>, Problem> {
    let mut given = headers.get_all(IDEMPOTENCY_KEY).iter();
    let Some(value) = given.next() else { return Ok(None) };
    if given.next().is_some() {
        return Err(Problem::invalid("Idempotency-Key is given twice: give it once"));
    }
    let text = value.to_str().unwrap_or_default();
    let bare = match text.strip_prefix('"') {
        // A key with only an opening quote is probably truncated, so it is refused.
        Some(quoted) => quoted.strip_suffix('"').unwrap_or_default(),
        None => text,
    };
    let key = IdempotencyKey::parse(bare).map_err(|error| Problem::invalid(format!("Idempotency-Key: {error}")))?;
    Ok(Some(key))
}

/// Whether a follower redirects the client to the leader, or forwards the request.
pub(crate) fn on_follower(state: &HttpState, headers: &HeaderMap) -> OnFollower {
    // curl drops Authorization on a redirect to another port, and browsers refuse to follow across origins.
    let cannot_follow = headers.contains_key(header::AUTHORIZATION) || headers.contains_key(header::ORIGIN);
    match state.follower_writes() {
        FollowerWrites::Redirect => OnFollower::Redirect,
        FollowerWrites::Forward => OnFollower::Forward,
        FollowerWrites::Auto if cannot_follow => OnFollower::Forward,
        FollowerWrites::Auto => OnFollower::Redirect,
    }
}

/// Converts the error to a problem. If another node is the leader, the problem is a redirect to it.
pub(crate) fn or_redirect(error: WriteError, context: &Context, hop: usize) -> Problem {
    match error {
        WriteError::NotLeader { .. } if hop >= HOPS_MAX => Problem::new(
            Slug::NoLeader,
            format!(
                "nothing was written: {hop} redirects brought the request here, and this node does not lead either. \
                 The leadership is changing"
            ),
        )
        .rest_advice(": try again after the time in Retry-After")
        .retry_later(),
        WriteError::NotLeader { leader_url } => {
            let location = location(&leader_url, context, hop + 1);
            match HeaderValue::from_str(&location) {
                Ok(value) => Problem::from(WriteError::NotLeader { leader_url }).header(header::LOCATION, value),
                Err(_) => Problem::internal("the leader's advertised URL is no header value"),
            }
        }
        other => other.into(),
    }
}

/// The URL of the same request at the leader.
pub(crate) fn location(leader_url: &str, context: &Context, hop: usize) -> String {
    let base = leader_url.trim_end_matches('/');
    let others = context.uri.query().unwrap_or_default().split('&');
    let mut query: Vec<&str> = others.filter(|pair| !pair.is_empty() && !pair.starts_with("hop=")).collect();
    let hop = format!("hop={hop}");
    query.push(&hop);
    format!("{base}{}?{}", context.uri.path(), query.join("&"))
}
