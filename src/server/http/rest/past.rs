//! The past: the history of an entry, rollback, and erasure.

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::base::{GroupId, LogId, VersionVector};
use confman_core::model::{KeyState, Op, Outcome, Role};
use confman_core::wire::{Erasure, FullEntry, HistoryItem, HistoryList, RollbackRequest, Slug};
use confman_service::features::ReadOptions;
use confman_service::replica::{HistoryAnswer, Moment, ReadError};
use confman_service::routing::Hidden;

use super::config;
use super::secrets::REVEAL;
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, Parameter, answer, in_query, json, reads, writes};
use crate::http::openapi::forms;
use crate::http::request::admit::Call;
use crate::http::request::body;
use crate::http::request::query::{CURSOR, LIMIT, Query};
use crate::http::request::write::{DRY_RUN, OVERRIDE, ROLLOUT, SERIES, write};
use crate::http::response::problem::{self, Problem};
use crate::http::response::shape;

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "listHistory",
        summary: "Show the revision history of an entry",
        description: "Newest first, including deletions. A key that was never set is 404. A secret and its earlier plain values have no \
                      `value`, unless the key may read it.",
        parameters: &[REVEAL, LIMIT, CURSOR],
        answers: &[answer(200, "A page.", &[json::<HistoryList>()])],
        problems: &[Slug::InvalidCursor, Slug::CursorExpired, Slug::NotFound],
        ..reads("/api/v1/config/{namespace}/{key}/history", Access::Namespace(Role::Reader), |s, c| {
            Box::pin(history(s, c))
        })
    },
    Endpoint {
        id: "rollbackEntry",
        summary: "Roll an entry back to a revision",
        description: "Writes the value and type that the entry had at a revision of its history, as a new revision. If \
                      that revision deleted the entry, it is deleted again. History keeps all revisions. An earlier plain \
                      value of a secret returns as a secret. The old value \
                      is looked up when the write is applied, so that no other write comes between.",
        has_etag: true,
        body: &[json::<RollbackRequest>()],
        answers: &[
            answer(200, "The entry existed, and was set.", &[json::<FullEntry>()]),
            answer(201, "The entry did not exist, and was created.", &[json::<FullEntry>()]),
            answer(204, "The entry was deleted, as it was by that revision.", &[]),
        ],
        parameters: &[DRY_RUN, OVERRIDE, ROLLOUT, SERIES],
        problems: &[
            Slug::NotFound,
            Slug::Compacted,
            Slug::QuotaExceeded,
            Slug::ChangeRequired,
            Slug::SchemaViolation,
            Slug::SecretUnavailable,
        ],
        ..writes("POST", "/api/v1/config/{namespace}/{key}/rollback", Access::Namespace(Role::Writer), |s, c| {
            Box::pin(rollback(s, c))
        })
    },
    Endpoint {
        id: "eraseEntry",
        summary: "Erase the earlier values of an entry",
        description: "Removes them for good from the history, the audit log, changes, watches and the files of all nodes. \
                      The current value stays. A read that needs an erased value is 410. All groups must be available.",
        parameters: &[DRY_RUN],
        answers: &[answer(200, "The values were erased.", &[json::<Erasure>()])],
        problems: &[Slug::NotFound, Slug::ChangeConflict, Slug::GroupConflict],
        ..writes("POST", "/api/v1/config/{namespace}/{key}/erase", Access::Namespace(Role::Admin), |s, c| {
            Box::pin(erase(s, c))
        })
    },
];

/// Reads an earlier state.
pub(super) const AT: Parameter = Parameter {
    needs: Some(|_, query, group, freshness| {
        freshness.moments[0] = moment(query, "at", group)?;
        Ok(())
    }),
    ..in_query(
        "at",
        forms::moment,
        "Read the state right after this revision, or after the last revision whose log time is not later than this \
         time: the same on every node. The node waits some seconds at most until it has applied that (otherwise 503 \
         `version-not-reached`). A revision whose write was lost is 409 `version-unknown`.",
    )
};

/// Parses a revision or a time in the query. Of the revisions of several groups, it takes that of `group`.
pub(crate) fn moment(query: &Query, name: &str, group: GroupId) -> Result<Option<Moment>, Problem> {
    query.get(name).map(|text| parse_moment(text, name, group)).transpose()
}

pub(super) fn parse_moment(text: &str, name: &str, group: GroupId) -> Result<Moment, Problem> {
    let of_group = || text.parse::<VersionVector>().ok()?.for_group(group).map(Moment::Revision);
    Moment::parse(text).or_else(of_group).ok_or_else(|| {
        Problem::invalid(format!("{name} is a revision like 5:42, or a time like 2026-01-02T03:04:05Z"))
            .rest_advice(": a '+' in a URL is written %2B")
    })
}

pub(crate) async fn history(state: HttpState, call: Call) -> Result<Response, Problem> {
    let page = call.query.page()?;
    let (namespace, key) = (call.namespace()?, call.key()?);
    let reader = call.reader(&state);
    let (limit, disclosure) = (page.limit, reader.disclosure().await?);
    let item = move |state: KeyState| {
        if matches!(&state, KeyState::Live(entry) if entry.content.is_erased()) {
            return Ok(HistoryItem::from(state));
        }
        let plain = if let KeyState::Live(entry) = &state { Hidden::withheld(disclosure.plain(entry))? } else { None };
        let mut item = HistoryItem::from(state);
        item.value = plain.flatten().or(item.value);
        Ok(item)
    };
    let page_of = move |answer: HistoryAnswer| {
        Ok::<_, ReadError>(shape::to_json(&HistoryList {
            items: answer.states.into_iter().map(&item).collect::<Result<_, ReadError>>()?,
            revision: answer.applied.map(|applied| applied.to_string()),
            pagination: shape::pagination(limit, answer.next_cursor),
        }))
    };
    let answer = reader.history(&namespace, &key, page, page_of).await?;
    let never_set = || {
        Problem::new(Slug::NotFound, "this key was never set, or was deleted so long ago that no history is kept")
            .rest_advice(": GET the namespace to see its keys")
            .version(answer.applied)
    };
    Ok(shape::json_bytes(StatusCode::OK, answer.applied, answer.value.ok_or_else(never_set)??))
}

pub(crate) fn absent(version: Option<LogId>) -> Problem {
    Problem::new(Slug::NotFound, "there was no entry of this namespace and key then")
        .rest_advice(": GET its history to see when there was one")
        .version(version)
}

pub(crate) async fn rollback(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (namespace, key, hop) = (call.namespace()?, call.key()?, call.query.hop()?);
    let body = std::mem::take(&mut call.body);
    let request: RollbackRequest = body::json(state.host(), &call.headers, body, r#"{"revision":"5:42"}"#).await?;
    let revision: LogId = request.revision.parse().map_err(|_| {
        Problem::invalid("revision is one of the key's history, like 5:42").rest_advice(": GET the history to see them")
    })?;
    let (name, op) = (format!("{namespace}/-/{key}"), Op::Rollback { namespace, key, revision });
    let applied = write(&state, &call.headers, call.context.clone(), call.caller.clone(), hop, op).await?;
    match applied.outcome {
        Outcome::Set { entry, created } => {
            let plain = call.reader(&state).plain(&entry).await.ok().flatten();
            Ok(config::was_set(applied.revision, (entry, plain), created))
        }
        Outcome::Deleted => Ok(shape::empty(StatusCode::NO_CONTENT, Some(applied.revision))),
        Outcome::Absent => {
            let detail = "that revision deleted the entry, and there is none now: there is nothing to delete";
            Err(Problem::new(Slug::NotFound, detail).version(Some(applied.revision)))
        }
        Outcome::NoSuchRevision => {
            let detail = format!("the history of this key has no revision {revision}");
            let problem = Problem::new(Slug::NotFound, detail).rest_advice(": GET the history to see those it has");
            Err(problem.version(Some(applied.revision)))
        }
        Outcome::Erased { .. } => Err(problem::erased(&name, &request.revision).version(Some(applied.revision))),
        Outcome::Compacted { oldest } => Err(problem::compacted(oldest, applied.revision)),
        _ => Err(Problem::internal("a rollback had an outcome of another operation")),
    }
}

async fn erase(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (namespace, key, hop) = (call.namespace()?, call.key()?, call.query.hop()?);
    body::none(std::mem::take(&mut call.body), "all earlier values are erased").await?;
    let op = Op::Erase { namespace: namespace.clone(), key: key.clone() };
    let applied = write(&state, &call.headers, call.context.clone(), call.caller.clone(), hop, op).await?;
    if applied.outcome != Outcome::Deleted {
        let detail = "nothing was erased: neither the history nor a change has this key";
        return Err(Problem::new(Slug::NotFound, detail).version(Some(applied.revision)));
    }
    let current =
        call.reader(&state).entry(&namespace, &key, ReadOptions::default()).await.ok().and_then(|it| it.value);
    let stays = "the current value is plain, and stays. If it must go too, make the entry a secret or delete it, and erase again";
    let warnings = current.filter(|entry| !entry.content.is_sealed).map(|_| stays).into_iter().chain([
        "old backups still have the values, and so may clients and the receivers of hooks",
        "if it was a password, you must change the password",
    ]);
    let (namespace, key, revision) = (namespace.to_string(), key.to_string(), applied.revision.to_string());
    let erasure = Erasure { namespace, key, revision, warnings: warnings.map(str::to_owned).collect() };
    Ok(shape::json(StatusCode::OK, Some(applied.revision), &erasure))
}
