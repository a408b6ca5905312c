//! The audit log, newest event first.

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::base::GroupId;
use confman_core::host::Work;
use confman_core::model::{Namespace, Role, SeriesId};
use confman_core::wire::{AuditBreak, AuditList, AuditVerification, GroupChain, Slug};
use confman_service::replica::{Recipient, Verification};
use confman_service::routing::EventFilter;

use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, Parameter, answer, in_query, json, reads};
use crate::http::openapi::forms;
use crate::http::request::admit::Call;
use crate::http::request::query::{CURSOR, LIMIT, Query};
use crate::http::request::session;
use crate::http::response::problem::Problem;
use crate::http::response::shape;

const ACTOR: Parameter = in_query("actor", forms::text, "Only actors that contain this text, ignoring case.");
const KEY: Parameter = in_query("key", forms::text, "Only keys that contain this text, ignoring case.");
const ACTION: Parameter =
    in_query("action", forms::text, "Only this action, like `config.set`, or all of a kind, like `config`.");
const OVERRIDE: Parameter = in_query("override", forms::flag, "Only writes with which an admin has skipped approvals.");
const SERIES: Parameter = in_query(
    "series",
    || serde_json::json!({ "type": "string", "pattern": "^[0-9a-f]{16}$" }),
    "Only the events of this series.",
);
const SINCE: Parameter = in_query("since", || forms::reference("Time"), "Only events at or after this time.");
const UNTIL: Parameter = in_query("until", || forms::reference("Time"), "Only events at or before this time.");
const PAGE: &str = "A page. With filters, it can be short or empty although more follow.";

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "listAudit",
        summary: "List all events",
        description: "Those of all namespaces that the key may read. Newest first, the same on every node. Values are shown as long as history has them.",
        parameters: &[LIMIT, CURSOR, ACTOR, KEY, ACTION, OVERRIDE, SERIES, SINCE, UNTIL],
        answers: &[answer(200, PAGE, &[json::<AuditList>()])],
        problems: &[Slug::InvalidCursor],
        spans_groups: true,
        ..reads("/api/v1/audit", Access::Somewhere(Role::Admin), |s, c| Box::pin(all(s, c)))
    },
    Endpoint {
        id: "verifyAudit",
        summary: "Verify the audit chain of this node",
        description: "Reads every event from the store of this node, and checks that it matches its hash, that it \
                      follows the event before it, and that none is missing. A million events take some seconds; other \
                      requests are served meanwhile. Only one verification runs at a time: a second one is refused as \
                      `overloaded`. A broken chain is a response with `valid` false, not an error.",
        answers: &[answer(200, "The result.", &[json::<AuditVerification>()])],
        ..reads("/api/v1/audit/verify", Access::Everything(Role::Admin), |s, c| Box::pin(verify(s, c)))
    },
    Endpoint {
        id: "listAuditOfNamespace",
        summary: "List the events of a namespace",
        description: "Newest first, the same on every node. An unknown namespace is an empty list. The events of a \
                      namespace called `verify` are at `/api/v1/audit/verify/-`.",
        parameters: &[
            in_query(
                "effective",
                forms::flag,
                "Also the events of ancestors that have changed what the namespace inherits.",
            ),
            LIMIT,
            CURSOR,
            ACTOR,
            KEY,
            ACTION,
            OVERRIDE,
            SERIES,
            SINCE,
            UNTIL,
        ],
        answers: &[answer(200, PAGE, &[json::<AuditList>()])],
        problems: &[Slug::InvalidCursor],
        spans_groups: true,
        ..reads("/api/v1/audit/{namespace}", Access::Namespace(Role::Reader), |s, c| Box::pin(of_namespace(s, c)))
    },
];

pub(crate) async fn all(state: HttpState, call: Call) -> Result<Response, Problem> {
    page(state, call, None).await
}

pub(crate) async fn of_namespace(state: HttpState, call: Call) -> Result<Response, Problem> {
    let namespace = call.namespace()?;
    page(state, call, Some(namespace)).await
}

/// Verifies the whole audit chain in this node's store. A broken chain is a successful response, not an error.
pub(crate) async fn verify(state: HttpState, call: Call) -> Result<Response, Problem> {
    let mut found = state.api().verify_audit().await?;
    let mut groups = Vec::new();
    for (group, Verification { verified, broken, .. }) in state.services().audit.verify_audits(&call.wanted).await? {
        // Group 0 has counted the anchor.
        let events = verified.events.saturating_sub(1);
        groups.push(GroupChain {
            group: group.0,
            valid: broken.is_none(),
            events,
            last_hash: hex::encode(verified.head),
        });
        found.verified.events += events;
        if let Some(mut broken) = broken {
            broken.what.insert_str(0, &format!("in group {group}, "));
            found.broken.get_or_insert(broken);
        }
    }
    if let Some(broken) = &found.broken {
        let (request_id, events) = (call.context.request_id.as_str(), found.verified.events);
        let event = broken.event.map(|id| id.to_string());
        tracing::error!(request_id, event, events, reason = broken.what, "the audit chain is broken");
    }
    let body = AuditVerification { groups,
        valid: found.broken.is_none(),
        events: found.verified.events,
        first_id: found.first.map(|id| id.to_string()),
        last_id: found.verified.last.map(|id| id.to_string()),
        last_hash: hex::encode(found.verified.head),
        revision: found.applied.map(|applied| applied.to_string()),
        broken: found.broken.map(|broken| AuditBreak {
            id: broken.event.map(|id| id.to_string()),
            reason: format!(
                "{}. Verify on the other nodes: where the chain is whole there, this node's store is damaged and the node \
                 is to be replaced; where it breaks at the same event, the audit was altered: keep all data directories as \
                 evidence",
                broken.what
            ),
        }),
    };
    Ok(shape::json(StatusCode::OK, found.applied, &body))
}

async fn page(state: HttpState, call: Call, namespace: Option<Namespace>) -> Result<Response, Problem> {
    let page = call.query.page()?;
    let reader = call.reader(&state);
    let (revisions, value, until) = reader.events(namespace, &filter(&call.query)?, page).await?;
    let rights = reader.rights().clone();
    let level = reader.recipient().level;
    let (applied, limit) = (revisions.get(GroupId::MAIN), page.limit);
    let revision = applied.map(|_| revisions.to_string());
    // Serializing a long page here would block other tasks.
    let list = state.host().offload(Work::Compute, move || {
        let recipient = Recipient { rights: &rights, level };
        shape::to_json(&AuditList {
            items: value.records.into_iter().map(|record| recipient.show(record)).collect(),
            revision,
            complete_until: until.map(|until| until.to_string()),
            pagination: shape::pagination(limit, value.next_cursor),
        })
    });
    Ok(session::showing(shape::json_bytes(StatusCode::OK, applied, list.await), revisions))
}

fn filter(query: &Query) -> Result<EventFilter, Problem> {
    let part = |parameter: Parameter| query.get(parameter.name).unwrap_or_default().to_lowercase();
    let series = query.get(SERIES.name).map(str::parse::<SeriesId>).transpose();
    Ok(EventFilter {
        series: series.map_err(|error| Problem::invalid(error.to_string()))?,
        is_effective: query.is_true("effective")?,
        actor: part(ACTOR),
        key: part(KEY),
        // Hooks name all actions of a kind like `config.*`.
        action: Some(part(ACTION).trim_end_matches(".*").to_owned()).filter(|action| !action.is_empty()),
        only_overrides: query.is_true(OVERRIDE.name)?,
        since: query.time(SINCE.name)?,
        until: query.time(UNTIL.name)?,
    })
}
