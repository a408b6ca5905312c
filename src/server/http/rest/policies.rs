//! Policies: the approvals and schemas that a namespace requires.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::base::limits::limits;
use confman_core::host::Work;
use confman_core::model::{Grants, Key, Namespace, Op, Policies, Policy, Protection, Record, Role, SchemaSet};
use confman_core::wire::{self, PolicyCheck, ResourceList, SetPolicyRequest, Slug};
use confman_plans::schema::Schemas;
use confman_service::features::Reader;
use confman_service::replica::Keys;
use confman_service::routing::Found;

use super::resources::{self, Served};
use super::rollouts;
use crate::http::endpoint::{Access, Endpoint, administers, answer, in_query, json, reads};
use crate::http::openapi::forms;
use crate::http::request::admit::Call;
use crate::http::request::body;
use crate::http::request::query::{CURSOR, LIMIT};
use crate::http::request::write::{write, write_checked};
use crate::http::response::problem::Problem;
use crate::http::response::{denial, shape};
use crate::http::{HttpState, spring};

const POLICY: &str = "/api/v1/policies/{namespace}";
limits! {
    APPROVALS_MAX: u32 = 100;
    REQUIRED_MAX: usize = 256;
    /// How long a warning waits for the policies above a new one.
    OUTER_POLICIES_WAIT: Duration = Duration::from_secs(1);
}

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "listPolicies",
        summary: "List the policies",
        description: "Those of all namespaces that the key may read, in byte order.",
        parameters: &[LIMIT, CURSOR],
        answers: &[answer(200, "A page.", &[json::<ResourceList<wire::Policy>>()])],
        problems: &[Slug::InvalidCursor],
        spans_groups: true,
        ..reads("/api/v1/policies", Access::Somewhere(Role::Reader), |s, c| Box::pin(resources::list::<Policy>(s, c)))
    },
    Endpoint {
        id: "getPolicy",
        summary: "Get the policy of a namespace",
        description: "Policies of namespaces above it also apply, and are not shown here.",
        answers: &[answer(200, "The policy.", &[json::<wire::Policy>()]).with(&[shape::ETAG])],
        problems: &[Slug::NotFound],
        spans_groups: true,
        ..reads(POLICY, Access::Namespace(Role::Reader), |s, c| Box::pin(resources::get::<Policy>(s, c)))
    },
    Endpoint {
        id: "setPolicy",
        summary: "Set the policy of a namespace",
        description: "It applies to the namespace and to all namespaces below it. A new schema that refuses current \
                      values is refused with their list.",
        parameters: &[in_query("force", forms::flag, "Also set schemas that refuse current values.")],
        body: &[json::<SetPolicyRequest>()],
        answers: &[
            answer(200, "The policy was replaced.", &[json::<wire::Policy>()]).with(&[shape::VERSION, shape::WARNING]),
            answer(201, "The policy was created.", &[json::<wire::Policy>()]).with(&[shape::VERSION, shape::WARNING]),
        ],
        problems: &[Slug::SchemaViolation, Slug::InheritanceConflict, Slug::DifferentGroups],
        has_etag: true,
        ..administers("PUT", POLICY, Access::Namespace(Role::Admin), |s, c| Box::pin(put(s, c)))
    },
    Endpoint {
        id: "deletePolicy",
        summary: "Delete the policy of a namespace",
        description: "Entries and changes remain.",
        answers: &[answer(204, "The policy was deleted.", &[]).with(&[shape::VERSION])],
        problems: &[Slug::NotFound, Slug::InheritanceConflict],
        has_etag: true,
        ..administers("DELETE", POLICY, Access::Namespace(Role::Admin), |s, c| {
            Box::pin(resources::delete::<Policy>(s, c))
        })
    },
    Endpoint {
        id: "checkPolicy",
        summary: "List the values that a policy refuses",
        description: "Reads all current entries of the namespace, of those below it, and of their ancestors. Also names \
                      the required keys that a namespace lacks.",
        answers: &[answer(200, "The result.", &[json::<PolicyCheck>()])],
        problems: &[Slug::NotFound],
        spans_groups: true,
        ..reads("/api/v1/policies/{namespace}/check", Access::Namespace(Role::Reader), |s, c| Box::pin(check(s, c)))
    },
];

impl Served for Policy {
    type Wire = wire::Policy;

    fn name(call: &Call) -> Result<String, Problem> {
        Ok(call.namespace()?.to_string())
    }

    fn show(_: &HttpState, _: &Keys, _: &Grants, found: Found) -> Option<Self::Wire> {
        if let Found::Record(record) = found { Some(of_wire(record)) } else { None }
    }
}

fn of_wire(record: Record) -> wire::Policy {
    let Policy {
        approvals,
        self_approval,
        schemas,
        checks_formats,
        required,
        rollout,
        rollout_required,
        rollout_min_outcomes,
        rollout_accept_unchecked,
        spring,
    } = record.body();
    let parsed = schemas.into_iter().map(|(pattern, text)| (pattern, serde_json::from_str(&text).unwrap_or_default()));
    wire::Policy {
        prefix: record.id.name,
        approvals: approvals.into(),
        self_approval,
        schemas: parsed.collect(),
        updated_at: record.updated_at.to_string(),
        updated_by: record.updated_by,
        revision: record.revision.to_string(),
        check_formats: checks_formats,
        required: required.map(|keys| keys.iter().map(Key::to_string).collect()),
        rollout: rollout.map(rollouts::shown_plan).map(Some),
        rollout_required,
        rollout_min_outcomes,
        rollout_accept_unchecked,
        spring,
        warnings: Vec::new(),
    }
}

async fn put(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (prefix, is_forced, body) = (call.namespace()?, call.query.is_true("force")?, std::mem::take(&mut call.body));
    let example = r#"{"approvals":1,"schemas":{"*.port":{"type":"integer"}}}"#;
    let mut asked: SetPolicyRequest = body::json(state.host(), &call.headers, body, example).await?;
    asked.rollout_min_outcomes = rollouts::min_outcomes(asked.rollout_min_outcomes)?;
    let hop = call.query.hop()?;
    let policy = state.host().offload(Work::Compute, move || policy(asked)).await?;
    let op = Op::set_resource(prefix.as_str(), Some(prefix.clone()), &policy);
    let (reader, client) = (call.reader(&state), (&*call.headers, &*call.context, call.caller(), hop));
    check_stages(&reader, &prefix, &policy).await?;
    let applied = match is_forced || policy.schemas.is_empty() {
        true => write(&state, client.0, call.context.clone(), call.caller.clone(), hop, op).await?,
        false => write_checked(&state, client, (&prefix, op), || check_added(&reader, &prefix, &policy)).await?,
    };
    let (status, record) = resources::was_set::<Policy>(applied)?;
    let revision = record.revision;
    let warnings = warnings(&state, &reader, &prefix, &record).await;
    call.context.warn(warnings.clone());
    let shown = wire::Policy { warnings, ..of_wire(record) };
    Ok(resources::tagged(resources::respond(&state, status, Some(revision), shown).await, revision))
}

async fn current(reader: &Reader<'_>, prefix: &Namespace) -> Result<Option<Record>, Problem> {
    let found = reader.linearizable().await?.resource::<Policy>(prefix.as_str()).await?.1.found.pop();
    Ok(if let Some(Found::Record(record)) = found { Some(record) } else { None })
}

/// Refuses the options of stages if the policy would have none, because apply would drop them.
async fn check_stages(reader: &Reader<'_>, prefix: &Namespace, policy: &Policy) -> Result<(), Problem> {
    let has_options = policy.requires_stages() || policy.rollout_min_outcomes > Some(0);
    if !has_options || policy.has_stages() {
        return Ok(());
    }
    if policy.rollout.is_none() && current(reader, prefix).await?.is_some_and(|it| it.body::<Policy>().has_stages()) {
        return Ok(());
    }
    Err(Problem::invalid("the policy has no stages, so it can require neither stages nor outcomes"))
}

/// Checks the current entries against the schemas that the policy did not have.
async fn check_added(reader: &Reader<'_>, prefix: &Namespace, policy: &Policy) -> Result<(), Problem> {
    let before = current(reader, prefix).await?;
    let (violations, _) = reader.violations(prefix, SchemaSet::added(policy.clone(), before.as_ref())).await?;
    if !violations.is_empty() {
        return Err(denial::violations(violations, "Correct these entries first").if_forced("makes the change anyway"));
    }
    Ok(())
}

async fn warnings(state: &HttpState, reader: &Reader<'_>, prefix: &Namespace, record: &Record) -> Vec<String> {
    let SchemaSet { texts, checks_formats } = SchemaSet::of(record);
    let mut warnings = state.host().offload(Work::Compute, move || Schemas::warnings(&texts, checks_formats)).await;
    let policy: Policy = record.body();
    let protection = Protection::of_profile(Policies([(prefix.clone(), (record.revision, policy.clone()))].into()));
    warnings.extend(spring::policy_warnings(state, reader, prefix, protection).await);
    if policy.has_stages() && is_below_required_stages(state, reader, prefix).await {
        let effect = if policy.requires_stages() { "changes get those too" } else { "these stages are ignored" };
        warnings.push(format!("a policy above {prefix} requires its own stages, so {effect}"));
    }
    if policy.requires_stages() && policy.rollout.is_some_and(|plan| plan.principals.is_empty()) {
        warnings.push(format!(
            "the policy of {prefix} names no principals of canaries. Without them, any reader can pass or abort a stage"
        ));
    }
    warnings
}

/// False also if the policies cannot be read in time.
async fn is_below_required_stages(state: &HttpState, reader: &Reader<'_>, prefix: &Namespace) -> bool {
    let above = prefix.parent().into_iter().collect();
    let deadline = state.host().clock.now().after(OUTER_POLICIES_WAIT.get());
    let found = state.host().until(deadline, reader.protections(&above)).await;
    found.and_then(Result::ok).is_some_and(|all| all.values().any(|protection| protection.requires_stages))
}

fn policy(asked: SetPolicyRequest) -> Result<Policy, Problem> {
    let SetPolicyRequest {
        approvals,
        self_approval,
        schemas,
        check_formats,
        required,
        rollout,
        rollout_required,
        rollout_min_outcomes,
        rollout_accept_unchecked,
        spring,
        ..
    } = asked;
    if required.as_ref().is_some_and(|keys| keys.len() > REQUIRED_MAX.get()) {
        return Err(Problem::invalid(format!("a policy has at most {} required keys", REQUIRED_MAX.get())));
    }
    let parse =
        |key: &String| Key::parse(key).map_err(|why| Problem::invalid(format!("invalid key in required: {why}")));
    let rollout = rollout.map(|plan| rollouts::plan(plan.unwrap_or_default())).transpose()?;
    let required = required.map(|all| all.iter().map(parse).collect()).transpose()?;
    let max = APPROVALS_MAX.get();
    let approvals = u32::try_from(approvals).ok().filter(|approvals| *approvals <= max);
    let approvals = approvals.ok_or_else(|| Problem::invalid(format!("approvals is a number from 0 to {max}")))?;
    // A pattern that no key can match would check nothing.
    for pattern in schemas.keys() {
        Key::parse(&pattern.replace('*', "x"))
            .map_err(|why| Problem::invalid(format!("invalid pattern {pattern:?}: {why}")))?;
    }
    let schemas = BTreeMap::from_iter(schemas.into_iter().map(|(pattern, schema)| (pattern, schema.to_string())));
    Schemas::compile(&schemas).map_err(|why| Problem::invalid(format!("invalid schemas: {why}")))?;
    Ok(Policy {
        approvals,
        self_approval,
        schemas,
        checks_formats: check_formats,
        required,
        rollout,
        rollout_required,
        rollout_min_outcomes,
        rollout_accept_unchecked,
        spring,
    })
}

async fn check(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (version, record) = resources::record::<Policy>(&state, &mut call).await?;
    let prefix = call.namespace()?;
    let reader = call.reader(&state);
    let (found, has_more) = reader.violations_of_policy(&prefix, &record).await?;
    let warnings = warnings(&state, &reader, &prefix, &record).await;
    let check = PolicyCheck { violations: found.into_iter().map(Into::into).collect(), has_more, warnings };
    Ok(shape::json(StatusCode::OK, version, &check))
}
