//! The past: the history of an entry, the differences between two revisions or times, and rollback.

use axum::http::StatusCode;
use axum::response::Response;

use super::admit::Call;
use super::endpoint::{Access, Endpoint, Parameter, answer, in_query, json, reads, writes};
use super::openapi::forms;
use super::problem::{self, Problem};
use super::query::{CURSOR, LIMIT, Query};
use super::write::{DRY_RUN, OVERRIDE, write};
use super::{HttpState, body, config, patch, shape};
use crate::api::{DiffAnswer, Difference, HistoryAnswer, Moment};
use crate::base::{GroupId, LogId, VersionVector};
use crate::model::{Op, Outcome, Role};
use crate::wire::{DiffChange, DiffItem, DiffList, Entry, HistoryItem, HistoryList, RollbackRequest, Slug};

pub(super) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "listHistory",
        summary: "Show the revision history of an entry",
        description: "Newest first, including deletions. A key that was never set is 404.",
        parameters: &[LIMIT, CURSOR],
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
                      that revision deleted the entry, it is deleted again. History keeps all revisions. The old value \
                      is looked up when the write is applied, so that no other write comes between.",
        has_etag: true,
        body: &[json::<RollbackRequest>()],
        answers: &[
            answer(200, "The entry existed, and was set.", &[json::<Entry>()]),
            answer(201, "The entry did not exist, and was created.", &[json::<Entry>()]),
            answer(204, "The entry was deleted, as it was by that revision.", &[]),
        ],
        parameters: &[DRY_RUN, OVERRIDE],
        problems: &[
            Slug::NotFound,
            Slug::Compacted,
            Slug::QuotaExceeded,
            Slug::ChangeRequired,
            Slug::SchemaViolation,
            Slug::UpgradeInProgress,
        ],
        ..writes("POST", "/api/v1/config/{namespace}/{key}/rollback", Access::Namespace(Role::Writer), |s, c| {
            Box::pin(rollback(s, c))
        })
    },
    Endpoint {
        id: "diffNamespace",
        summary: "Compare a namespace at two revisions or times",
        description: "The keys whose value, type or labels differ, in byte order: added, changed or removed. All pages \
                      of one cursor compare the same two revisions.",
        parameters: &[
            Parameter {
                required: true,
                needs: Some(|_, query, group, freshness| {
                    freshness.moments[0] = moment(query, "from", group)?;
                    Ok(())
                }),
                ..in_query("from", forms::moment, "What to compare with: a revision or a time, as in `at`.")
            },
            Parameter {
                needs: Some(|_, query, group, freshness| {
                    freshness.moments[1] = moment(query, "to", group)?;
                    Ok(())
                }),
                ..in_query("to", forms::moment, "What to compare, as in `at`. By default the current state.")
            },
            LIMIT,
            CURSOR,
        ],
        answers: &[answer(200, "A page.", &[json::<DiffList>()])],
        problems: &[Slug::InvalidCursor, Slug::CursorExpired, Slug::Compacted, Slug::DifferentGroups],
        ..reads("/api/v1/diff/{namespace}", Access::Namespace(Role::Reader), |s, c| Box::pin(diff(s, c)))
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
pub(super) fn moment(query: &Query, name: &str, group: GroupId) -> Result<Option<Moment>, Problem> {
    let Some(text) = query.get(name) else { return Ok(None) };
    let of_group = || text.parse::<VersionVector>().ok()?.for_group(group).map(Moment::Revision);
    let moment = Moment::parse(text).or_else(of_group).ok_or_else(|| {
        Problem::invalid(format!(
            "{name} is a revision like 5:42, or a time like 2026-01-02T03:04:05Z: a '+' in a URL is written %2B"
        ))
    })?;
    Ok(Some(moment))
}

pub(super) async fn history(state: HttpState, call: Call) -> Result<Response, Problem> {
    let page = call.query.page()?;
    let (namespace, key) = (call.namespace()?, call.key()?);
    let limit = page.limit;
    let page_of = move |answer: HistoryAnswer| {
        shape::to_json(&HistoryList {
            items: answer.states.into_iter().map(HistoryItem::from).collect(),
            revision: answer.applied.map(|applied| applied.to_string()),
            pagination: shape::pagination(limit, answer.next_cursor),
        })
    };
    let answer = state.api().history(&namespace, &key, page, page_of).await?;
    let never_set = || {
        Problem::new(Slug::NotFound, "this key was never set, or was deleted so long ago that no history is kept: GET the namespace to see its keys")
            .version(answer.applied)
    };
    Ok(shape::json_bytes(StatusCode::OK, answer.applied, answer.value.ok_or_else(never_set)?))
}

pub(super) async fn diff(state: HttpState, call: Call) -> Result<Response, Problem> {
    let (namespace, page) = (call.namespace()?, call.query.page()?);
    let group = state.api().identity().group;
    let (from, to) = (moment(&call.query, "from", group)?, moment(&call.query, "to", group)?);
    let from = from.ok_or_else(|| {
        Problem::invalid("from is missing: say since when, by a revision or a time. Without to it is up to now")
    })?;
    let limit = page.limit;
    let page_of = move |answer: DiffAnswer| {
        shape::to_json(&DiffList {
            items: answer.differences.into_iter().map(difference).collect(),
            from: answer.from.to_string(),
            to: answer.to.to_string(),
            pagination: shape::pagination(limit, answer.next_cursor),
        })
    };
    let answer = state.api().diff(&namespace, (from, to), page, page_of).await?;
    Ok(shape::json_bytes(StatusCode::OK, answer.applied, answer.value))
}

pub(super) fn absent(version: Option<LogId>) -> Problem {
    Problem::new(
        Slug::NotFound,
        "there was no entry of this namespace and key then: GET its history to see when there was one",
    )
    .version(version)
}

fn difference(difference: Difference) -> DiffItem {
    let Difference { key, before, after } = difference;
    let (before, after) = (before.map(Entry::from), after.map(Entry::from));
    let change = match (&before, &after) {
        (None, _) => DiffChange::Added,
        (Some(_), None) => DiffChange::Removed,
        (Some(_), Some(_)) => DiffChange::Changed,
    };
    let patch = before.as_ref().zip(after.as_ref()).and_then(|(before, after)| patch::between(before, after));
    DiffItem { key: key.to_string(), change, before, after, patch }
}

pub(super) async fn rollback(state: HttpState, call: Call) -> Result<Response, Problem> {
    let (namespace, key, hop) = (call.namespace()?, call.key()?, call.query.hop()?);
    let request: RollbackRequest = body::json(state.host(), &call.headers, call.body, r#"{"revision":"5:42"}"#).await?;
    let revision: LogId = request.revision.parse().map_err(|_| {
        Problem::invalid("revision is one of the key's history, like 5:42: GET the history to see them")
    })?;
    let op = Op::Rollback { namespace, key, revision };
    let applied = write(&state, &call.headers, call.context, call.caller, hop, op).await?;
    match applied.outcome {
        Outcome::Set { entry, created } => Ok(config::was_set(applied.revision, entry, created)),
        Outcome::Deleted => Ok(shape::empty(StatusCode::NO_CONTENT, Some(applied.revision))),
        Outcome::Absent => {
            let detail = "that revision deleted the entry, and there is none now: there is nothing to delete";
            Err(Problem::new(Slug::NotFound, detail).version(Some(applied.revision)))
        }
        Outcome::NoSuchRevision => {
            let detail =
                format!("the history of this key has no revision {revision}: GET the history to see those it has");
            Err(Problem::new(Slug::NotFound, detail).version(Some(applied.revision)))
        }
        Outcome::Compacted { oldest } => Err(problem::compacted(oldest, applied.revision)),
        _ => Err(Problem::internal("a rollback had an outcome of another operation")),
    }
}
