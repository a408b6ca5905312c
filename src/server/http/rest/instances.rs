//! The poll of running applications, and their list.

use std::time::Duration;

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::base::LogId;
use confman_core::base::limits::limits;
use confman_core::config::parse_duration;
use confman_core::model::{InstanceId, Role};
use confman_core::wire::instance::{ERROR_CHARS_MAX, REPORT_LEVEL, RESTART_KEYS_MAX};
use confman_core::wire::{AppliedValues, Death, InstanceList, InstanceReport, InstanceValues, Rejection, Slug};
use confman_service::features::Refusal;
use confman_service::replica::ReadError;
use confman_service::rollouts::{
    Course, Details, End, Followed, History, InstanceKey, InstancePage, News, Poll, Polled, Rejected, Report, Requests,
    Running, Unreadable,
};

use super::config::EFFECTIVE;
use super::references::{self, RESOLVE};
use super::{list, watch};
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, Header, answer, in_query, json, reads};
use crate::http::openapi::forms;
use crate::http::request::admit::Call;
use crate::http::request::body;
use crate::http::request::query::{CURSOR, LIMIT, Query};
use crate::http::response::problem::Problem;
use crate::http::response::{shape, stale};

const INSTANCES: &str = "/api/v1/instances/{namespace}";

const REPORT_HEADERS: &[Header] = &[Header {
    name: "X-Confman-Report-Level",
    description: "The format level of the cluster, which is at least 6. All nodes take `outcomes`, `unaffected`, \
                  `unchecked`, `death` and `needsRestart` in a report.",
    example: "7",
    required: false,
}];

limits! {
    WAIT: Duration = Duration::from_secs(5);
    /// After a longer one, the process would count as silent.
    WAIT_MAX: Duration = Duration::from_secs(25);
    /// Long waits end at a multiple of this. Waking a thread for a single poll costs more than the poll.
    WAIT_STEP: Duration = Duration::from_millis(50);
}

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        method: "POST",
        id: "pollInstance",
        summary: "Report, and wait for the entries of an instance",
        description: "The response comes as soon as the tag of the entries differs from `seen`. Only this read shows the \
                      overlay of a rolling change, and only to its canaries. The node keeps the report in memory for \
                      ten minutes. A node without a leader serves only requests without `seen`. More than 8 MiB of \
                      entries are 413.",
        parameters: &[
            in_query("wait", forms::duration, "How long the node waits for a change: by default `5s`, at most `25s`."),
            list::PREFIX,
            EFFECTIVE,
            RESOLVE,
            list::REQUIRED,
            in_query("delta", forms::flag, "Allows a response with only the changes since `seen`: see `removed`."),
        ],
        body: &[json::<InstanceReport>()],
        answers: &[
            answer(200, "The entries.", &[json::<InstanceValues>()]).with(REPORT_HEADERS),
            answer(204, "Nothing has changed.", &[]).with(REPORT_HEADERS),
        ],
        problems: &[Slug::NotFound, Slug::InvalidValue, Slug::SecretUnavailable],
        spans_groups: true,
        discloses: true,
        ..reads(INSTANCES, Access::Namespace(Role::Reader), |s, c| Box::pin(poll(s, c)))
    },
    Endpoint {
        id: "listInstances",
        summary: "List the instances of a namespace",
        description: "Asks all nodes for the reports of the last ten minutes. Later pages can be newer.",
        parameters: &[LIMIT, CURSOR],
        answers: &[answer(200, "A page.", &[json::<InstanceList>()])],
        problems: &[Slug::InvalidCursor],
        spans_groups: true,
        ..reads(INSTANCES, Access::Namespace(Role::Reader), |s, c| Box::pin(list(s, c)))
    },
];

async fn poll(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (body, example) = (std::mem::take(&mut call.body), r#"{"name":"shop-1","process":"9b1e44d0","sequence":1}"#);
    let sent = Box::pin(body::json(state.host(), &call.headers, body, example)).await?;
    let ((poll, report), reader) = (parse(&state, &call, sent)?, call.reader(&state));
    let (has_ended, began) = (report.end.is_some(), state.host().clock.now());
    Box::pin(reader.report(&poll, report)).await?;
    if has_ended {
        // The first 204 lets the process exit, before other nodes may have its last report.
        let is_heard = reader.passes_reports_on(&poll.followed.namespace);
        return if is_heard { Ok(shape::empty(StatusCode::NO_CONTENT, None)) } else { Err(stale::stalled()) };
    } else if poll.seen.is_some() {
        watch::stay(call.visitor.as_ref())?;
    }
    let polled = reader.poll(&poll).await;
    let may_wait = poll.seen.is_some() || poll.awaits_place;
    call.context.progress.blocked(if may_wait { state.host().clock.now().since(began) } else { Duration::ZERO });
    let Polled { revision, age, news } = polled.map_err(|refusal| match refusal {
        Refusal::Failed(ReadError::NoLeader) if !call.wanted.linearizable => stale::stalled(),
        refusal => refusal.into(),
    })?;
    let mut response = match news {
        None => Ok(shape::empty(StatusCode::NO_CONTENT, Some(revision))),
        Some(News { json: Ok(json), .. }) => Ok(shape::json_bytes(StatusCode::OK, Some(revision), json)),
        Some(News { tag, json: Err(why) }) => {
            Err(unreadable(&poll.followed, &why).member("tag", tag).version(Some(revision)))
        }
    };
    if let Ok(response) = &mut response {
        response.headers_mut().insert(REPORT_LEVEL, state.main().level().0.into());
    }
    stale::mark(response, age)
}

fn unreadable(followed: &Followed, why: &Unreadable) -> Problem {
    match why {
        Unreadable::NoNamespace => list::no_namespace(&followed.namespace),
        Unreadable::TooLarge => Problem::new(
            Slug::PayloadTooLarge,
            "the entries have more than 8 MiB. Select fewer, or read them as a list",
        ),
        Unreadable::Broken(reference) => references::broken(reference),
    }
}

fn parse(state: &HttpState, call: &Call, sent: InstanceReport) -> Result<(Poll, Report), Problem> {
    sent.check().map_err(Problem::invalid)?;
    let InstanceReport { name, process, sequence, labels, seen, applied, rejected, leaving, crashed, .. } = sent;
    let usual_wait = if seen.is_none() && applied.is_none() { Duration::ZERO } else { WAIT.get() };
    let wait = call.query.get("wait").map_or(Some(usual_wait), parse_duration);
    let wait = wait.ok_or_else(|| Problem::invalid("wait is a number and a unit: 500ms, 5s"))?.min(WAIT_MAX.get());
    let followed = Followed {
        namespace: call.namespace()?,
        prefix: call.query.get(list::PREFIX.name).unwrap_or_default().to_owned(),
        is_effective: call.query.is_true(EFFECTIVE.name)?,
        resolves: call.query.is_true(RESOLVE.name)?,
    };
    let optional = |text: Option<String>| text.as_deref().map(revision).transpose();
    let cut = |text: String| text.chars().take(ERROR_CHARS_MAX).collect();
    let running = |AppliedValues { tag, revision, rollout, for_ms, .. }| {
        let (revision, rollout) = (optional(revision)?, optional(rollout)?);
        Ok::<_, Problem>(Running { tag, revision, rollout, time: Duration::from_millis(for_ms) })
    };
    let rejection = |Rejection { tag, rollout, key, error, .. }| {
        optional(rollout).map(|rollout| Rejected { tag, rollout, key: key.map(cut), error: cut(error) })
    };
    let mut course = Course::default();
    course.death = sent.death.or_else(|| Death::in_error(&rejected.as_ref()?.error));
    let report = Report {
        followed: followed.clone(),
        sequence,
        labels: labels.into_iter().collect(),
        seen: seen.clone(),
        applied: applied.map(running).transpose()?,
        rejected: rejected.map(rejection).transpose()?,
        end: crashed.then_some(End::Crash).or(leaving.then_some(End::Goodbye)),
        age: Duration::ZERO,
        details: Details {
            requests: sent.outcomes.map(|it| Requests { ok: it.ok, failed: it.failed }).unwrap_or_default(),
            is_unaffected: sent.unaffected,
            is_unchecked: sent.unchecked,
            wait_seconds: wait.as_millis().div_ceil(1000) as u8,
        },
        history: History::default(),
        course,
        restart_keys: sent.needs_restart.into_iter().take(RESTART_KEYS_MAX).map(cut).collect(),
    };
    let awaits_place = report.awaits_place();
    let (id, deadline) =
        (InstanceId { name, principal: call.caller().principal.clone() }, state.host().clock.now().after(wait));
    let deadline = if wait < WAIT.get() / 2 { deadline } else { deadline.next_multiple(WAIT_STEP.get()) };
    let (is_required, takes_delta) = (call.query.is_true(list::REQUIRED.name)?, call.query.is_true("delta")?);
    Ok((Poll { id, process, followed, is_required, takes_delta, seen, awaits_place, deadline }, report))
}

pub(super) fn revision(text: &str) -> Result<LogId, Problem> {
    text.parse().map_err(|_| Problem::invalid(format!("invalid version {text:?}: send that of a response unchanged")))
}

async fn list(state: HttpState, call: Call) -> Result<Response, Problem> {
    let (namespace, (after, limit)) = (call.namespace()?, wanted_page(&call.query)?);
    if after.as_ref().is_some_and(|after| after.namespace != namespace) {
        return Err(ReadError::InvalidCursor.into());
    }
    let (revision, page) = call.reader(&state).instances(&namespace, after, limit).await?;
    Ok(respond(Some(revision), page, limit))
}

/// The instance after which a page begins, and its limit.
pub(super) fn wanted_page(query: &Query) -> Result<(Option<InstanceKey>, usize), Problem> {
    let (asked, open) = (query.page()?, |cursor| postcard::from_bytes(&hex::decode(cursor).ok()?).ok());
    let after = asked.cursor.map(|cursor| open(cursor).ok_or(ReadError::InvalidCursor)).transpose()?;
    Ok((after, asked.limit))
}

pub(super) fn respond(version: Option<LogId>, page: InstancePage, limit: usize) -> Response {
    let InstancePage { items, unreachable, reporting, next } = page;
    let cursor = next.map(|last| hex::encode(postcard::to_vec(&last).expect("plain data always encodes")));
    shape::json(
        StatusCode::OK,
        version,
        &InstanceList { items, unreachable, reporting, pagination: shape::pagination(limit, cursor) },
    )
}
