//! Policies: the approvals and schemas that a namespace requires.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use axum::response::Response;

use super::resources::{self, Served};
use crate::api::Found;
use crate::base::limits::limits;
use crate::host::Work;
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, administers, answer, in_query, json, reads};
use crate::http::openapi::forms;
use crate::http::request::admit::Call;
use crate::http::request::body;
use crate::http::request::query::{CURSOR, LIMIT};
use crate::http::response::problem::Problem;
use crate::http::response::{denial, shape};
use crate::model::{Grants, Key, Policy, Role};
use crate::schema::Schemas;
use crate::wire::{self, PolicyCheck, ResourceList, SetPolicyRequest, Slug};

const POLICY: &str = "/api/v1/policies/{namespace}";
limits! {
    APPROVALS_MAX: u32 = 100;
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
        answers: &[answer(200, "The policy.", &[json::<wire::Policy>()])],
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
            answer(200, "The policy was replaced.", &[json::<wire::Policy>()]).with(&[shape::VERSION]),
            answer(201, "The policy was created.", &[json::<wire::Policy>()]).with(&[shape::VERSION]),
        ],
        problems: &[Slug::SchemaViolation, Slug::InheritanceConflict, Slug::UpgradeInProgress, Slug::DifferentGroups],
        ..administers("PUT", POLICY, Access::Namespace(Role::Admin), |s, c| Box::pin(put(s, c)))
    },
    Endpoint {
        id: "deletePolicy",
        summary: "Delete the policy of a namespace",
        description: "Entries and changes remain.",
        answers: &[answer(204, "The policy was deleted.", &[]).with(&[shape::VERSION])],
        problems: &[Slug::NotFound, Slug::InheritanceConflict, Slug::UpgradeInProgress],
        ..administers("DELETE", POLICY, Access::Namespace(Role::Admin), |s, c| {
            Box::pin(resources::delete::<Policy>(s, c))
        })
    },
    Endpoint {
        id: "checkPolicy",
        summary: "List the values that a policy refuses",
        description: "Reads all current entries of the namespace, of those below it, and of their ancestors.",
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

    fn show(_: &HttpState, _: &Grants, found: Found) -> Option<wire::Policy> {
        let Found::Record(record) = found else { return None };
        let Policy { approvals, self_approval, schemas } = record.body();
        let parsed =
            schemas.into_iter().map(|(pattern, text)| (pattern, serde_json::from_str(&text).unwrap_or_default()));
        Some(wire::Policy {
            prefix: record.id.name,
            approvals: approvals.into(),
            self_approval,
            schemas: parsed.collect(),
            updated_at: record.updated_at.to_string(),
            updated_by: record.updated_by,
            revision: record.revision.to_string(),
        })
    }
}

async fn put(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (prefix, is_forced, body) = (call.namespace()?, call.query.is_true("force")?, std::mem::take(&mut call.body));
    let example = r#"{"approvals":1,"schemas":{"*.port":{"type":"integer"}}}"#;
    let asked: SetPolicyRequest = body::json(state.host(), &call.headers, body, example).await?;
    let policy = state.host().offload(Work::Compute, move || policy(asked)).await?;
    resources::require_level(&state).await?;
    if !is_forced && !policy.schemas.is_empty() {
        call.wanted.linearizable = true;
        let before = match resources::record::<Policy>(&state, &mut call).await {
            Err(problem) if problem.slug == Slug::NotFound => Policy::default(),
            found => found?.1.body(),
        };
        let mut new = policy.schemas.clone();
        new.retain(|pattern, schema| before.schemas.get(pattern) != Some(schema));
        let (violations, _) = call.reader(&state).violations(&prefix, &new).await?;
        if !violations.is_empty() {
            return Err(
                denial::violations(violations, "Correct these entries first").if_forced("makes the change anyway")
            );
        }
    }
    let grants = call.caller().grants.clone();
    let (status, record) = resources::set(&state, call, Some(prefix), &policy).await?;
    Ok(shape::json(status, Some(record.revision), &Policy::show(&state, &grants, Found::Record(record))))
}

fn policy(SetPolicyRequest { approvals, self_approval, schemas }: SetPolicyRequest) -> Result<Policy, Problem> {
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
    Ok(Policy { approvals, self_approval, schemas })
}

async fn check(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (version, record) = resources::record::<Policy>(&state, &mut call).await?;
    let prefix = call.namespace()?;
    let (found, has_more) = call.reader(&state).violations(&prefix, &record.body::<Policy>().schemas).await?;
    let check = PolicyCheck { violations: found.into_iter().map(Into::into).collect(), has_more };
    Ok(shape::json(StatusCode::OK, version, &check))
}
