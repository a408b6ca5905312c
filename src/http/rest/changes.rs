//! Change requests: drafts, and their steps.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::http::StatusCode;
use axum::response::Response;
use serde_json::json;

use super::resources::{self, Served};
use super::txn;
use crate::api::{Found, ResourceFilter};
use crate::base::WallTime;
use crate::config::{format_duration, parse_duration};
use crate::http::HttpState;
use crate::http::endpoint::{
    Access, Answer, Endpoint, Handler, Parameter, answer, in_path, in_query, json, reads, writes,
};
use crate::http::openapi::forms::{self, one_of};
use crate::http::request::admit::Call;
use crate::http::request::body;
use crate::http::request::query::{CURSOR, LIMIT};
use crate::http::request::write::{DRY_RUN, Secrecy, note, write_values};
use crate::http::response::problem::Problem;
use crate::model::{
    ChangeRequest, ChangeState, ChangeView, Compare, Digest, Draft, Grants, Namespace, Outcome, Review, Role, Step,
    TxnOp,
};
use crate::wire::{self, CommentRequest, DigestRequest, DraftRequest, ResourceList, Slug, TxnRequest};

const CHANGES: &str = "/api/v1/changes";
const CHANGE: &str = "/api/v1/changes/{id}";
const ID: Parameter =
    in_path("id", || json!({ "type": "string", "pattern": "^[0-9a-f]{16,24}$", "examples": ["19b7d5c1a2e4f09c"] }));
const STEPPED: Answer = answer(200, "The change after the step.", &[json::<wire::ChangeRequest>()]);
const CREATED: Answer = answer(201, "A new draft.", &[json::<wire::ChangeRequest>()]);
const PROBLEMS: &[Slug] = &[
    Slug::NotFound,
    Slug::InvalidValue,
    Slug::PayloadTooLarge,
    Slug::PreconditionFailed,
    Slug::SchemaViolation,
    Slug::ApprovalMissing,
    Slug::ChangeStale,
    Slug::ChangeConflict,
    Slug::SecretConflict,
    Slug::SecretUnavailable,
    Slug::QuotaExceeded,
    Slug::DifferentGroups,
    Slug::UpgradeInProgress,
];

const fn step(path: &'static str, role: Role, handler: Handler) -> Endpoint {
    Endpoint {
        parameters: &[ID],
        answers: &[STEPPED],
        problems: PROBLEMS,
        ..writes("POST", path, Access::Somewhere(role), handler)
    }
}

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "listChanges",
        summary: "List the changes",
        description: "Newest first. Only changes whose namespaces the key may all read.",
        parameters: &[
            in_query("namespace", || forms::reference("NamespacePath"), "Only changes in this namespace or below it."),
            in_query("state", || one_of(&ChangeState::ALL.map(ChangeState::as_str)), "Only changes in this state."),
            LIMIT,
            CURSOR,
        ],
        answers: &[answer(200, "A page.", &[json::<ResourceList<wire::ChangeRequest>>()])],
        problems: &[Slug::InvalidCursor],
        spans_groups: true,
        ..reads(CHANGES, Access::Somewhere(Role::Reader), |s, c| Box::pin(list(s, c)))
    },
    Endpoint {
        id: "createChange",
        summary: "Propose a change",
        description: "Stores a transaction with a reason, and records the revisions of its entries. No entry changes.",
        parameters: &[txn::DUPLICATES, DRY_RUN],
        body: &[json::<DraftRequest>()],
        answers: &[CREATED],
        ..step(CHANGES, Role::Writer, |s, c| Box::pin(create(s, c)))
    },
    Endpoint {
        id: "getChange",
        summary: "Get a change",
        description: "A stale change also shows the current entries.",
        parameters: &[ID],
        answers: &[answer(200, "The change.", &[json::<wire::ChangeRequest>()])],
        problems: &[Slug::NotFound],
        spans_groups: true,
        ..reads(CHANGE, Access::Somewhere(Role::Reader), |s, c| Box::pin(resources::get::<ChangeRequest>(s, c)))
    },
    Endpoint {
        method: "PUT",
        id: "editChange",
        summary: "Edit or rebase a change",
        description: "Records the current revisions of its entries. It gets a new digest, all approvals are void, and a \
                      scheduled change is a draft again.",
        parameters: &[ID, txn::DUPLICATES],
        body: &[json::<DraftRequest>()],
        ..step(CHANGE, Role::Writer, |s, c| Box::pin(edit(s, c)))
    },
    Endpoint {
        id: "approveChange",
        summary: "Approve a change",
        description: "Whoever wrote or edited it cannot approve it, unless all its policies have `selfApproval`.",
        body: &[json::<DigestRequest>()],
        ..step("/api/v1/changes/{id}/approve", Role::Publisher, |s, c| Box::pin(with_digest(s, c, Step::Approve)))
    },
    Endpoint {
        id: "publishChange",
        summary: "Publish a change",
        description: "Writes all of it at one revision, or nothing. A change with `publishAt` is scheduled.",
        body: &[json::<DigestRequest>()],
        ..step("/api/v1/changes/{id}/publish", Role::Writer, |s, c| Box::pin(with_digest(s, c, Step::Publish)))
    },
    Endpoint {
        id: "confirmChange",
        summary: "Confirm a change",
        description: "An unconfirmed change is then not reverted at `confirmBy`.",
        ..step("/api/v1/changes/{id}/confirm", Role::Writer, |s, c| Box::pin(make(s, c, Step::Confirm)))
    },
    Endpoint {
        id: "revertChange",
        summary: "Revert a change",
        description: "Restores what it has replaced, unless an entry has changed since. Where approvals are needed, this \
                      creates a draft, unless the change is still unconfirmed.",
        answers: &[STEPPED, CREATED],
        ..step("/api/v1/changes/{id}/revert", Role::Writer, |s, c| Box::pin(make(s, c, Step::Revert)))
    },
    Endpoint {
        id: "rejectChange",
        summary: "Reject a change",
        description: "Closes a draft or a scheduled change. Only its author or a publisher may do that.",
        ..step("/api/v1/changes/{id}/reject", Role::Writer, |s, c| Box::pin(make(s, c, Step::Reject)))
    },
    Endpoint {
        id: "commentOnChange",
        summary: "Comment on a change",
        description: "The digest and the approvals remain.",
        body: &[json::<CommentRequest>()],
        ..step("/api/v1/changes/{id}/comments", Role::Writer, |s, c| Box::pin(comment(s, c)))
    },
];

impl Served for ChangeRequest {
    type Wire = wire::ChangeRequest;

    fn name(call: &Call) -> Result<String, Problem> {
        let id = call.param("id");
        let is_valid = id.len() <= 24 && id.bytes().all(|byte| byte.is_ascii_hexdigit());
        if is_valid { Ok(id.to_owned()) } else { Err(resources::absent::<ChangeRequest>(None)) }
    }

    fn show(_: &HttpState, grants: &Grants, found: Found) -> Option<wire::ChangeRequest> {
        if let Found::Change(_, change) = found { Some(of_wire(*change, grants)) } else { None }
    }
}

async fn list(state: HttpState, call: Call) -> Result<Response, Problem> {
    let namespace = call.query.get("namespace").map(Namespace::parse).transpose();
    let namespace = namespace.map_err(|error| Problem::invalid(error.to_string()))?;
    let parse = |text| {
        let unknown =
            || Problem::invalid(format!("state is one of {}", ChangeState::ALL.map(ChangeState::as_str).join(", ")));
        ChangeState::ALL.into_iter().find(|state| state.as_str() == text).ok_or_else(unknown)
    };
    let only = ResourceFilter { namespace, state: call.query.get("state").map(parse).transpose()? };
    resources::page::<ChangeRequest>(state, call, only).await
}

async fn draft(state: &HttpState, call: &mut Call) -> Result<(Draft, Secrecy), Problem> {
    let example = r#"{"reason":"...","ops":[{"set":{"namespace":"a","key":"k","value":"..."}}]}"#;
    let DraftRequest { reason, ops, compare, publish_at, confirm_within } =
        body::json(state.host(), &call.headers, std::mem::take(&mut call.body), example).await?;
    let time = |text: String| {
        WallTime::parse(&text).ok_or_else(|| Problem::invalid("publishAt is a time like 2030-01-02T03:04:05Z"))
    };
    let duration = |text: String| {
        let parsed = parse_duration(&text).filter(|within| !within.is_zero() && within.as_millis() <= u64::MAX.into());
        parsed.ok_or_else(|| Problem::invalid("confirmWithin is a number above 0 and a unit: 30s, 10m, 1h"))
    };
    let (publish_at, confirm_within): (_, Option<Duration>) =
        (publish_at.map(time).transpose()?, confirm_within.map(duration).transpose()?);
    let (reason, (txn, secrecy)) =
        (note("reason", reason)?, txn::checked(state, &call.query, TxnRequest { compare, ops }).await?);
    Ok((Draft { reason, txn, publish_at, confirm_within }, secrecy))
}

async fn create(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (draft, secrecy) = draft(&state, &mut call).await?;
    send(&state, call, Review::create(draft), secrecy).await
}

async fn edit(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (draft, secrecy) = draft(&state, &mut call).await?;
    let review = locate(&state, &mut call, Step::Edit(draft)).await?;
    send(&state, call, review, secrecy).await
}

async fn with_digest(state: HttpState, mut call: Call, step: fn(Digest) -> Step) -> Result<Response, Problem> {
    let (body, example) = (std::mem::take(&mut call.body), r#"{"digest":"sha256:..."}"#);
    let DigestRequest { digest } = body::json(state.host(), &call.headers, body, example).await?;
    let digest =
        Digest::parse(&digest).ok_or_else(|| Problem::invalid("digest is that of the change, like sha256:..."))?;
    make(state, call, step(digest)).await
}

async fn comment(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let body = std::mem::take(&mut call.body);
    let CommentRequest { text } = body::json(state.host(), &call.headers, body, r#"{"text":"..."}"#).await?;
    make(state, call, Step::Comment(note("text", text)?)).await
}

async fn make(state: HttpState, mut call: Call, step: Step) -> Result<Response, Problem> {
    body::none(std::mem::take(&mut call.body), "add a comment to say why").await?;
    let review = locate(&state, &mut call, step).await?;
    send(&state, call, review, Secrecy::new()).await
}

/// The step, for the group that has the change request.
async fn locate(state: &HttpState, call: &mut Call, step: Step) -> Result<Review, Problem> {
    let found = match resources::find::<ChangeRequest>(state, call).await {
        Ok(found) => found,
        // This node may not have applied it yet.
        Err(_) => {
            call.wanted.linearizable = true;
            state.groups().catch_up().await?;
            resources::find::<ChangeRequest>(state, call).await?
        }
    };
    let (_, Found::Change(home, change)) = found else { return Err(resources::absent::<ChangeRequest>(None)) };
    Ok(Review { home, id: change.id, step })
}

async fn send(state: &HttpState, call: Call, review: Review, secrecy: Secrecy) -> Result<Response, Problem> {
    let compares = match &review.step {
        Step::Create(draft) | Step::Edit(draft) => draft.txn.compare().to_vec(),
        _ => Vec::new(),
    };
    let (grants, hop) = (call.caller().grants.clone(), call.query.hop()?);
    let applied = write_values(state, &call.headers, &call.context, call.caller, hop, (review.into(), secrecy)).await?;
    let version = Some(applied.revision);
    match applied.outcome {
        Outcome::Reviewed { change, created } => {
            let status = if created { StatusCode::CREATED } else { StatusCode::OK };
            Ok(resources::respond(state, status, version, of_wire(*change, &grants)).await)
        }
        Outcome::CompareFailed { failed } => Err(txn::compare_failed(&compares, &failed).version(version)),
        Outcome::Absent => Err(resources::absent::<ChangeRequest>(version)),
        _ => Err(Problem::internal("a step of a change had an outcome of another operation")),
    }
}

fn of_wire(
    ChangeView { id, revision, updated_at, change, approvals_needed, moved, reach }: ChangeView,
    grants: &Grants,
) -> wire::ChangeRequest {
    let stale = !moved.is_empty();
    let mut moved = BTreeMap::from_iter(moved.into_iter().map(|it| ((it.namespace, it.key), it.live)));
    let mut reach = reach.into_iter();
    let diff = change.draft.txn.ops().iter().zip(change.base).map(|(op, base)| {
        let (namespace, key) = op.name();
        let live = moved.remove(&(namespace.clone(), key.clone()));
        let proposed = match op.clone() {
            TxnOp::Set { content, .. } => Some(wire::Proposed {
                value: (!content.is_sealed).then_some(content.value),
                secret: content.is_sealed.then_some(true),
                value_type: content.value_type.into(),
                labels: content.labels.map(Into::into),
            }),
            TxnOp::Delete { .. } => None,
        };
        let (namespace, key, base, stale) =
            (namespace.to_string(), key.to_string(), base.map(Into::into), live.is_some());
        let reach = reach.next().unwrap_or_default();
        let reaches =
            Vec::from_iter(reach.named.iter().filter(|it| grants.allow(Role::Reader, it)).map(Namespace::to_string));
        let reaches_others = Some(reach.count - reaches.len() as u64).filter(|count| *count > 0);
        let live = live.flatten().map(Into::into);
        wire::ChangeDiff { namespace, key, base, proposed, stale, live, reaches, reaches_others }
    });
    let compare = change.draft.txn.compare().iter().map(|Compare { namespace, key, revision }| wire::Compare {
        namespace: namespace.to_string(),
        key: key.to_string(),
        revision: revision.map(|revision| revision.to_string()),
    });
    let approval = |(principal, at): (String, WallTime)| wire::Approval { principal, timestamp: at.to_string() };
    let comments = change.comments.into_iter();
    wire::ChangeRequest {
        id,
        state: wire::ChangeState::ALL[change.state as usize],
        digest: change.digest.to_string(),
        author: change.author,
        created_at: change.created_at.to_string(),
        updated_at: updated_at.to_string(),
        revision: revision.to_string(),
        diff: diff.collect(),
        compare: compare.collect(),
        approvals: change.approvals.into_iter().map(approval).collect(),
        approvals_needed,
        stale,
        comments: comments
            .map(|it| wire::Comment { author: it.author, timestamp: it.at.to_string(), text: it.text })
            .collect(),
        publish_at: change.draft.publish_at.map(|time| time.to_string()),
        confirm_within: change.draft.confirm_within.map(format_duration),
        confirm_by: change
            .timer
            .filter(|_| change.state == ChangeState::Unconfirmed)
            .map(|timer| timer.due.to_string()),
        published_at: change.published.map(|(_, at)| at.to_string()),
        published_revision: change.published.map(|(revision, _)| revision.to_string()),
        reverts: change.reverts,
        notice: change.notice,
        reason: change.draft.reason,
    }
}
