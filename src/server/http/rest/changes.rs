//! Change requests: drafts, and their steps.

use std::time::Duration;

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::base::{LogId, WallTime};
use confman_core::config::parse_duration;
use confman_core::model::{
    ChangeRequest, ChangeState, ChangeView, Digest, Draft, Grants, Key, Namespace, Op, Outcome, Qualifier, Review,
    Role, Step, Txn, TxnOp,
};
use confman_core::wire::{
    self, CommentRequest, DigestRequest, DraftRequest, EditRequest, EntryName, PublishRequest, RejectRequest,
    ResourceList, Slug, TxnRequest,
};
use confman_service::features::{ResourceFilter, plain_over_secret};
use confman_service::replica::{Keys, Recipient};
use confman_service::routing::Found;
use serde_json::json;

use super::change_details::details;
use super::resources::{self, Served};
use super::{checks, restore, rollouts, txn};
use crate::http::HttpState;
use crate::http::endpoint::{
    Access, Answer, Endpoint, Handler, Parameter, answer, in_path, in_query, json, reads, writes,
};
use crate::http::openapi::forms::{self, one_of};
use crate::http::request::admit::Call;
use crate::http::request::body;
use crate::http::request::query::{CURSOR, LIMIT, Query};
use crate::http::request::write::{DRY_RUN, Intent, OVERRIDE, ROLLOUT, SERIES, execute, note, on_follower, submission};
use crate::http::response::problem::Problem;
use crate::http::response::shape;

const CHANGES: &str = "/api/v1/changes";
const CHANGE: &str = "/api/v1/changes/{id}";
pub(super) const ID: Parameter =
    in_path("id", || json!({ "type": "string", "pattern": "^[0-9a-f]{16,24}$", "examples": ["19b7d5c1a2e4f09c"] }));
const STEPPED: Answer = answer(200, "The change after the step.", &[json::<wire::ChangeRequest>()]);
const CREATED: Answer = answer(201, "A new draft.", &[json::<wire::ChangeRequest>()]);
const PROBLEMS: &[Slug] = &[
    Slug::NotFound,
    Slug::Compacted,
    Slug::InvalidValue,
    Slug::PayloadTooLarge,
    Slug::PreconditionFailed,
    Slug::ChangeRequired,
    Slug::SchemaViolation,
    Slug::ApprovalMissing,
    Slug::ChangeStale,
    Slug::ChangeConflict,
    Slug::SecretConflict,
    Slug::SecretUnavailable,
    Slug::QuotaExceeded,
    Slug::DifferentGroups,
];

pub(super) const fn step(path: &'static str, role: Role, handler: Handler) -> Endpoint {
    Endpoint {
        parameters: &[ID],
        answers: &[STEPPED],
        problems: PROBLEMS,
        has_etag: true,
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
        parameters: &[txn::DUPLICATES, DRY_RUN, ROLLOUT, SERIES],
        body: &[json::<DraftRequest>()],
        answers: &[CREATED.with(&[shape::ETAG])],
        has_etag: false,
        ..step(CHANGES, Role::Writer, |s, c| Box::pin(create(s, c)))
    },
    Endpoint {
        id: "getChange",
        summary: "Get a change",
        description: "A draft has its warnings. A stale change also shows the current entries.",
        parameters: &[ID],
        answers: &[answer(200, "The change.", &[json::<wire::ChangeRequest>()]).with(&[shape::ETAG])],
        problems: &[Slug::NotFound],
        spans_groups: true,
        ..reads(CHANGE, Access::Somewhere(Role::Reader), |s, c| Box::pin(get(s, c)))
    },
    Endpoint {
        method: "PUT",
        id: "editChange",
        summary: "Edit or rebase a change",
        description: "Records the current revisions of its entries. It gets a new digest, all approvals are void, and a \
                      scheduled change is a draft again.",
        parameters: &[ID, txn::DUPLICATES],
        body: &[json::<EditRequest>()],
        ..step(CHANGE, Role::Writer, |s, c| Box::pin(edit(s, c)))
    },
    Endpoint {
        id: "approveChange",
        summary: "Approve a change",
        description: "It counts for the namespaces on which the key has the role publisher. The approval of an author or \
                      editor counts only where all policies have `selfApproval`.",
        body: &[json::<DigestRequest>()],
        ..step("/api/v1/changes/{id}/approve", Role::Publisher, |s, c| Box::pin(approve(s, c)))
    },
    Endpoint {
        id: "withdrawApproval",
        summary: "Withdraw an approval",
        description: "Removes the approval of the caller from a change that is not published yet. A scheduled or rolling \
                      change that then lacks an approval becomes a draft.",
        ..step("/api/v1/changes/{id}/withdraw", Role::Writer, |s, c| Box::pin(make(s, c, Step::Withdraw)))
    },
    Endpoint {
        id: "publishChange",
        summary: "Publish a change",
        description: "Writes all of it at one revision, or nothing. A change with `publishAt` is scheduled. One with \
                      `rollout` is scheduled while it rolls out, and is refused if no instance could be its canary. \
                      Where stages are required, `noRollout` needs `override`, unless the change is a repair or no \
                      instance can be a canary.",
        parameters: &[ID, OVERRIDE, ROLLOUT],
        body: &[json::<PublishRequest>()],
        ..step("/api/v1/changes/{id}/publish", Role::Writer, |s, c| Box::pin(publish(s, c)))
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
                      creates a draft, unless the change is still unconfirmed, or with `override`. So does a revert \
                      that is not a repair, where stages are required.",
        parameters: &[ID, OVERRIDE, ROLLOUT],
        answers: &[STEPPED, CREATED],
        ..step("/api/v1/changes/{id}/revert", Role::Writer, |s, c| Box::pin(make(s, c, Step::Revert)))
    },
    Endpoint {
        id: "rejectChange",
        summary: "Reject a change",
        description: "Closes a draft or a scheduled change. Only its author or a publisher may do that.",
        body: &[json::<RejectRequest>()],
        is_body_optional: true,
        ..step("/api/v1/changes/{id}/reject", Role::Writer, |s, c| Box::pin(reject(s, c)))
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

    fn show(state: &HttpState, _: &Keys, rights: &Grants, found: Found) -> Option<wire::ChangeRequest> {
        let recipient = Recipient { rights, level: state.main().level() };
        if let Found::Change(_, change) = found { Some(details(*change, recipient)) } else { None }
    }
}

async fn get(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (version, found) = resources::find::<ChangeRequest>(&state, &mut call).await?;
    let Found::Change(_, change) = found else { return Err(resources::absent::<ChangeRequest>(version)) };
    let revision = change.revision;
    let disarmed = state.services().warnings.warnings_of_draft(&change.change, &call.caller().rights);
    let mut shown = details(*change, call.reader(&state).recipient());
    // Clients poll a change in its other states, and nobody reviews it then.
    if shown.state == wire::ChangeState::Draft {
        let reader = call.reader(&state);
        shown.warnings = checks::of_draft(&state, &reader, &shown, disarmed).await;
        reader.confirm_after_read()?;
    }
    Ok(resources::tagged(resources::respond(&state, StatusCode::OK, version, shown).await, revision))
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

const EXAMPLE: &str = r#"{"reason":"...","ops":[{"set":{"namespace":"a","key":"k","value":"..."}}]}"#;

async fn draft(state: &HttpState, query: &Query, asked: DraftRequest) -> Result<(Draft, Intent), Problem> {
    let DraftRequest { reason, ops, compare, publish_at, confirm_within, .. } = asked;
    let time = |text: String| {
        WallTime::parse(&text).ok_or_else(|| Problem::invalid("publishAt is a time like 2030-01-02T03:04:05Z"))
    };
    let (publish_at, confirm_within) = (publish_at.map(time).transpose()?, duration("confirmWithin", confirm_within)?);
    let (reason, (txn, intent)) =
        (note("reason", reason)?, txn::checked(state, query, TxnRequest { compare, ops }).await?);
    Ok((Draft { reason, txn, publish_at, confirm_within }, intent))
}

pub(super) fn duration(member: &str, text: Option<String>) -> Result<Option<Duration>, Problem> {
    let parse = |text: String| {
        let parsed = parse_duration(&text).filter(|within| !within.is_zero() && within.as_millis() <= u64::MAX.into());
        parsed.ok_or_else(|| Problem::invalid(format!("{member} is a number above 0 and a unit: 30s, 10m, 1h")))
    };
    text.map(parse).transpose()
}

/// Converts the members `rollout` and `rolloutMinOutcomes` of a draft.
fn plan(rollout: Option<Option<wire::Rollout>>, min_outcomes: Option<u64>) -> Result<Option<Qualifier>, Problem> {
    let plan = rollout.map(|plan| plan.map(rollouts::with_stages).transpose()).transpose()?;
    Ok(match rollouts::min_outcomes(min_outcomes)? {
        Some(min) => Some(Qualifier::MinOutcomes(min, plan)),
        None => plan.map(Qualifier::Plan),
    })
}

async fn create(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let body = std::mem::take(&mut call.body);
    let mut asked: DraftRequest = body::json(state.host(), &call.headers, body, EXAMPLE).await?;
    let plan = plan(asked.rollout.take(), asked.rollout_min_outcomes)?;
    let secrets = std::mem::take(&mut asked.restore);
    // They hold the places of the secrets while names and limits are checked.
    asked
        .ops
        .extend(secrets.iter().map(|it| wire::TxnOp::Delete { namespace: it.namespace.clone(), key: it.key.clone() }));
    let (mut draft, mut intent) = draft(&state, &call.query, asked).await?;
    let mut copied_at = None;
    if !secrets.is_empty() {
        let (reader, caller) = (call.reader(&state), call.caller());
        copied_at = Some(restore::fill(&reader, caller, &secrets, &mut draft, &mut intent).await?);
    }
    let op = Review { qualifier: plan, ..Review::create(draft) }.into();
    send_with_copies(&state, call, op, intent, copied_at).await
}

async fn edit(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let body = std::mem::take(&mut call.body);
    let EditRequest {
        reason, mut ops, keep, compare, publish_at, confirm_within, rollout, rollout_min_outcomes, ..
    } = body::json(state.host(), &call.headers, body, EXAMPLE).await?;
    let plan = plan(rollout, rollout_min_outcomes)?;
    let sent = ops.len();
    // They hold the places of the kept operations while names and limits are checked.
    ops.extend(keep.into_iter().map(|EntryName { namespace, key, .. }| wire::TxnOp::Delete { namespace, key }));
    let asked = DraftRequest { reason, ops, compare, publish_at, confirm_within, ..DraftRequest::default() };
    let (mut draft, intent) = draft(&state, &call.query, asked).await?;
    if draft.txn.ops().len() > sent {
        call.wanted.linearizable = true;
    }
    let (home, old) = locate(&state, &mut call).await?;
    let mut ops = draft.txn.ops().to_vec();
    for op in &mut ops[sent..] {
        *op = kept(&old.change.draft, op.name())?;
    }
    draft.txn = Txn::new(draft.txn.compare().to_vec(), ops).map_err(|error| Problem::invalid(error.to_string()))?;
    send(&state, call, Review { home, id: old.id, step: Step::Edit(draft), qualifier: plan }.into(), intent).await
}

fn kept(old: &Draft, (namespace, key): (&Namespace, &Key)) -> Result<TxnOp, Problem> {
    let why = match old.txn.ops().iter().find(|op| op.name() == (namespace, key)) {
        Some(TxnOp::Set { content, .. }) if content.unconcealed().is_some() => "has a plain value for the secret",
        Some(op) => return Ok(op.clone()),
        None => "has no operation on",
    };
    Err(Problem::new(
        Slug::ChangeConflict,
        format!("nothing was written: the change {why} {namespace}/-/{key}. Send it again"),
    ))
}

const DIGEST_EXAMPLE: &str = r#"{"digest":"sha256:..."}"#;

fn digest(text: &str) -> Result<Digest, Problem> {
    if text.starts_with(wire::WITHHELD_DIGEST) {
        // No change has this digest. Apply says why the step is refused.
        return Ok(Digest([0; 32]));
    }
    Digest::parse(text).ok_or_else(|| Problem::invalid("digest is that of the change, like sha256:..."))
}

async fn approve(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let asked: DigestRequest =
        body::json(state.host(), &call.headers, std::mem::take(&mut call.body), DIGEST_EXAMPLE).await?;
    make(state, call, Step::Approve(digest(&asked.digest)?)).await
}

async fn publish(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let asked: PublishRequest =
        body::json(state.host(), &call.headers, std::mem::take(&mut call.body), DIGEST_EXAMPLE).await?;
    let (step, (home, change)) = (Step::Publish(digest(&asked.digest)?), locate(&state, &mut call).await?);
    let op = Review { home, id: change.id, step, qualifier: asked.no_rollout.then_some(Qualifier::NoRollout) }.into();
    send(&state, call, op, Intent::default()).await
}

async fn reject(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let body = std::mem::take(&mut call.body);
    let RejectRequest { reason, .. } =
        body::optional_json(state.host(), &call.headers, body, r#"{"reason":"..."}"#).await?;
    let reason = reason.map(|reason| note("reason", reason)).transpose()?;
    let (home, change) = locate(&state, &mut call).await?;
    let review = Review { home, id: change.id, step: Step::Reject, qualifier: reason.map(Qualifier::Reason) };
    send(&state, call, review.into(), Intent::default()).await
}

async fn comment(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let body = std::mem::take(&mut call.body);
    let CommentRequest { text } = body::json(state.host(), &call.headers, body, r#"{"text":"..."}"#).await?;
    make(state, call, Step::Comment(note("text", text)?)).await
}

async fn make(state: HttpState, mut call: Call, step: Step) -> Result<Response, Problem> {
    body::none(std::mem::take(&mut call.body), "add a comment to say why").await?;
    let (home, change) = locate(&state, &mut call).await?;
    send(&state, call, Review::new(home, change.id, step).into(), Intent::default()).await
}

/// The change request, and its home.
pub(super) async fn locate(state: &HttpState, call: &mut Call) -> Result<(Namespace, Box<ChangeView>), Problem> {
    let found = match resources::find::<ChangeRequest>(state, call).await {
        Ok(found) => found,
        // This node may not have applied it yet.
        Err(_) => {
            call.wanted.linearizable = true;
            state.main().catch_up().await?;
            resources::find::<ChangeRequest>(state, call).await?
        }
    };
    let (_, Found::Change(home, change)) = found else { return Err(resources::absent::<ChangeRequest>(None)) };
    Ok((home, change))
}

pub(super) async fn send(state: &HttpState, call: Call, op: Op, intent: Intent) -> Result<Response, Problem> {
    send_with_copies(state, call, op, intent, None).await
}

/// `copied_at` is the revision at which secrets of the draft were read from the history.
async fn send_with_copies(
    state: &HttpState,
    call: Call,
    op: Op,
    intent: Intent,
    copied_at: Option<LogId>,
) -> Result<Response, Problem> {
    let compares = op.draft().map(|draft| draft.txn.compare().to_vec()).unwrap_or_default();
    let hop = call.query.hop()?;
    let mut submission = submission(&call.headers, &call.context, call.caller(), op)?;
    submission.intent = intent;
    submission.set_copied_at(copied_at);
    let caller = call.caller.clone().expect("a write is on no open route");
    let sender = (&*caller, &*call.headers, hop);
    let applied = execute(state, &call.context, sender, submission, on_follower(state, &call.headers)).await?;
    let version = Some(applied.revision);
    match applied.outcome {
        Outcome::Reviewed { change, created } => {
            let status = if created { StatusCode::CREATED } else { StatusCode::OK };
            for (op, inherited) in change.change.draft.txn.ops().iter().zip(&change.inherited) {
                let is_plain = matches!(op, TxnOp::Set { content, .. } if !content.is_sealed);
                let secret = inherited.as_ref().filter(|entry| is_plain && entry.content.is_sealed);
                call.context.warn(secret.map(|secret| plain_over_secret(op.name().0, secret)));
            }
            let shown = details(*change, Recipient { rights: &caller.rights, level: state.main().level() });
            let response = resources::respond(state, status, version, shown).await;
            Ok(resources::tagged(response, applied.revision))
        }
        Outcome::CompareFailed { failed } => Err(txn::compare_failed(&compares, &failed).version(version)),
        Outcome::Absent => Err(resources::absent::<ChangeRequest>(version)),
        _ => Err(Problem::internal("a step of a change had an outcome of another operation")),
    }
}
