//! Quotas of namespaces. A quota is set from above: by an admin of the namespace that contains the limited one.

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::base::{GroupId, LogId};
use confman_core::model::{Grants, Limits, Namespace, Op, Outcome, QuotaState, Role};
use confman_core::wire::{Quota, QuotaList, SetQuotaRequest, Slug};

use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, administers, answer, json, reads};
use crate::http::request::admit::Call;
use crate::http::request::write::write;
use crate::http::request::{body, session};
use crate::http::response::problem::Problem;
use crate::http::response::shape;

const QUOTA: &str = "/api/v1/quotas/{namespace}";

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "listQuotas",
        summary: "List the quotas",
        description: "Those of all namespaces that the key may read.",
        answers: &[answer(200, "The quotas, and how much of them is used.", &[json::<QuotaList>()])],
        spans_groups: true,
        ..reads("/api/v1/quotas", Access::Somewhere(Role::Reader), |s, c| Box::pin(list(s, c)))
    },
    Endpoint {
        id: "getQuota",
        summary: "Get the quota of a namespace",
        description: "Quotas of namespaces above it also apply, and are not shown here.",
        answers: &[answer(200, "The quota, and how much of it is used.", &[json::<Quota>()])],
        problems: &[Slug::NotFound],
        ..reads(QUOTA, Access::Namespace(Role::Reader), |s, c| Box::pin(get(s, c)))
    },
    Endpoint {
        id: "setQuota",
        summary: "Set the quota of a namespace",
        description: "It limits the namespace together with all namespaces below it. A write that needs more has no \
                      effect. Deletes always work, also while more is used than the quota allows.",
        body: &[json::<SetQuotaRequest>()],
        answers: &[answer(200, "The quota was set.", &[json::<Quota>()]).with(&[shape::VERSION])],
        problems: &[Slug::DifferentGroups],
        ..administers("PUT", QUOTA, Access::AboveNamespace(Role::Admin), |s, c| Box::pin(put(s, c)))
    },
    Endpoint {
        id: "deleteQuota",
        summary: "Delete the quota of a namespace",
        description: "Entries do not change.",
        answers: &[answer(204, "The quota was deleted.", &[]).with(&[shape::VERSION])],
        problems: &[Slug::NotFound],
        ..administers("DELETE", QUOTA, Access::AboveNamespace(Role::Admin), |s, c| Box::pin(delete(s, c)))
    },
];

async fn list(state: HttpState, call: Call) -> Result<Response, Problem> {
    let (revisions, quotas) = call.reader(&state).quotas().await?;
    let version = revisions.get(GroupId::MAIN);
    let list = QuotaList {
        items: quotas.into_iter().map(of_wire).collect(),
        revision: version.map(|_| revisions.to_string()),
    };
    Ok(session::showing(shape::json(StatusCode::OK, version, &list), revisions))
}

async fn get(state: HttpState, call: Call) -> Result<Response, Problem> {
    let namespace = call.namespace()?;
    let found = call.reader(&state).quota(&namespace).await?;
    let quota = found.value.ok_or_else(|| absent(found.applied))?;
    Ok(shape::json(StatusCode::OK, found.applied, &of_wire(quota)))
}

async fn put(state: HttpState, call: Call) -> Result<Response, Problem> {
    let (prefix, hop) = (call.namespace()?, call.query.hop()?);
    let set: SetQuotaRequest = body::json(state.host(), &call.headers, call.body, r#"{"maxEntries":10000}"#).await?;
    let limits = Limits { entries: set.max_entries, bytes: set.max_bytes };
    if limits == Limits::default() {
        return Err(
            Problem::invalid("a quota has maxEntries, maxBytes or both").rest_advice(": to remove it, DELETE it")
        );
    }
    let applied = write(&state, &call.headers, call.context, call.caller, hop, Op::SetQuota { prefix, limits }).await?;
    match applied.outcome {
        Outcome::QuotaSet(quota) => Ok(shape::json(StatusCode::OK, Some(applied.revision), &of_wire(*quota))),
        _ => Err(Problem::internal("the set of a quota had an outcome of another operation")),
    }
}

async fn delete(state: HttpState, call: Call) -> Result<Response, Problem> {
    let (prefix, hop) = (call.namespace()?, call.query.hop()?);
    let applied = write(&state, &call.headers, call.context, call.caller, hop, Op::DeleteQuota { prefix }).await?;
    match applied.outcome {
        Outcome::Deleted => Ok(shape::empty(StatusCode::NO_CONTENT, Some(applied.revision))),
        Outcome::Absent => Err(absent(Some(applied.revision))),
        _ => Err(Problem::internal("the deletion of a quota had an outcome of another operation")),
    }
}

fn absent(version: Option<LogId>) -> Problem {
    Problem::new(Slug::NotFound, "this namespace has no quota of its own")
        .rest_advice(": GET /api/v1/quotas lists them")
        .version(version)
}

/// Refuses a write that exceeds these limits of a quota. The limits are not shown to keys that may not read the quota.
pub(crate) fn exceeded(grants: &Grants, prefix: &Namespace, limits: Limits) -> Problem {
    let what =
        if grants.allow(Role::Reader, prefix) { format!("is {limits}") } else { "has too little room left".to_owned() };
    let detail = format!(
        "nothing was written: the quota of {prefix}, together with all namespaces below it, {what}. Delete entries \
         there, or ask for a higher quota"
    );
    Problem::new(Slug::QuotaExceeded, detail).member("quota", prefix.to_string())
}

fn of_wire(quota: QuotaState) -> Quota {
    Quota {
        path: quota.prefix.to_string(),
        max_entries: quota.limits.entries,
        max_bytes: quota.limits.bytes,
        entries: quota.used.entries,
        bytes: quota.used.bytes,
        updated_at: quota.updated_at.to_string(),
        updated_by: quota.updated_by,
        revision: quota.revision.to_string(),
    }
}
