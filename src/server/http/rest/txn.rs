//! Transactions: several operations at one revision.

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::base::LogId;
use confman_core::model::{Compare, FailedCompare, Key, Namespace, Op, OpResult, Outcome, Role, Txn, TxnOp};
use confman_core::wire::{self, CheckValue, Slug, TxnAnswer, TxnOutcome, TxnRequest, TxnResult, ValueType};
use serde_json::Value;

use super::config::content;
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, Parameter, answer, in_query, json, writes};
use crate::http::openapi::forms;
use crate::http::request::admit::Call;
use crate::http::request::body;
use crate::http::request::query::Query;
use crate::http::request::write::{DRY_RUN, Intent, OVERRIDE, ROLLOUT, SERIES, write_values};
use crate::http::response::problem::Problem;
use crate::http::response::shape;

pub(super) const DUPLICATES: Parameter = in_query(
    "duplicates",
    forms::flag,
    "Also accept values in which an object or mapping has a key twice. Old entries may have such values.",
);

pub(crate) static ENDPOINTS: &[Endpoint] = &[Endpoint {
    id: "transact",
    summary: "Apply a transaction",
    description: "All changes are applied if every comparison holds, otherwise none. Up to 512 operations, each on a \
                  different key, and up to 512 comparisons. A namespace that does not exist is created, as when an \
                  entry is set. Deleting an entry that does not exist changes nothing, and does not prevent the other \
                  changes.",
    parameters: &[DUPLICATES, DRY_RUN, OVERRIDE, ROLLOUT, SERIES],
    body: &[json::<TxnRequest>()],
    answers: &[answer(200, "The changes were applied.", &[json::<TxnAnswer>()])],
    problems: &[
        Slug::InvalidValue,
        Slug::PreconditionFailed,
        Slug::QuotaExceeded,
        Slug::DifferentGroups,
        Slug::ChangeRequired,
        Slug::SchemaViolation,
        Slug::SecretConflict,
        Slug::SecretUnavailable,
    ],
    ..writes("POST", "/api/v1/txn", Access::Somewhere(Role::Writer), |s, c| Box::pin(post(s, c)))
}];

const EXAMPLE: &str = r#"{"compare":[{"namespace":"a","key":"k","revision":"5:42"}],"ops":[{"set":{"namespace":"a","key":"k","value":"..."}},{"delete":{"namespace":"a","key":"old"}}]}"#;

pub(crate) async fn post(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let hop = call.query.hop()?;
    let asked: TxnRequest = body::json(state.host(), &call.headers, std::mem::take(&mut call.body), EXAMPLE).await?;
    let (txn, intent) = checked(&state, &call.query, asked).await?;
    // The response needs only the names, not the values.
    let names: Vec<(Namespace, Key)> =
        txn.ops().iter().map(TxnOp::name).map(|(namespace, key)| (namespace.clone(), key.clone())).collect();
    let compares = txn.compare().to_vec();
    let applied = write_values(&state, &call.headers, &call.context, call.caller, hop, (Op::Txn(txn), intent)).await?;
    match applied.outcome {
        Outcome::Txn { results } => {
            let results = names.into_iter().zip(results).map(|(name, result)| result_of(name, result)).collect();
            let answer = TxnAnswer { revision: applied.revision.to_string(), results };
            Ok(shape::json(StatusCode::OK, Some(applied.revision), &answer))
        }
        Outcome::CompareFailed { failed } => Err(compare_failed(&compares, &failed).version(Some(applied.revision))),
        _ => Err(Problem::internal("a transaction had an outcome of another operation")),
    }
}

/// Checks the names and values of a transaction, on another thread if that takes long.
pub(super) async fn checked(state: &HttpState, query: &Query, asked: TxnRequest) -> Result<(Txn, Intent), Problem> {
    let check: CheckValue = if query.is_true("duplicates")? { ValueType::check } else { ValueType::check_new };
    let costs = asked.ops.iter().filter_map(wire::TxnOp::value).map(|(value, value_type)| value_type.check_cost(value));
    state.host().compute(costs.sum(), move || txn(asked, check)).await
}

/// Converts the request to a transaction. An error names the invalid operation or comparison.
fn txn(asked: TxnRequest, check: CheckValue) -> Result<(Txn, Intent), Problem> {
    let compare = asked.compare.into_iter().enumerate().map(|(n, wire::Compare { namespace, key, revision })| {
        let (namespace, key) = name("compare", n, &namespace, &key)?;
        let revision = revision.map(|text| text.parse::<LogId>()).transpose();
        let revision = revision.map_err(|error| Problem::invalid(format!("compare {n}: {error}")))?;
        Ok(Compare { namespace, key, revision })
    });
    let compare = compare.collect::<Result<Vec<_>, Problem>>()?;
    let mut intent = Intent::default();
    let ops = asked.ops.into_iter().enumerate().map(|(n, op)| {
        let (namespace, key, set) = op.into_new_value();
        let (namespace, key) = name("op", n, &namespace, &key).map_err(|problem| problem.member("op", n))?;
        Ok(match set {
            Some(set) => {
                intent.add(&namespace, &key, &set);
                let content = content(set, check).map_err(|problem| problem.of_op(n))?;
                TxnOp::Set { namespace, key, content }
            }
            None => TxnOp::Delete { namespace, key },
        })
    });
    let ops = ops.collect::<Result<Vec<_>, Problem>>()?;
    Ok((Txn::new(compare, ops).map_err(|error| Problem::invalid(error.to_string()))?, intent))
}

fn name(what: &str, n: usize, namespace: &str, key: &str) -> Result<(Namespace, Key), Problem> {
    let wrong = |error: &dyn std::fmt::Display| Problem::invalid(format!("{what} {n}: {error}"));
    Ok((Namespace::parse(namespace).map_err(|error| wrong(&error))?, Key::parse(key).map_err(|error| wrong(&error))?))
}

fn result_of((namespace, key): (Namespace, Key), result: OpResult) -> TxnResult {
    let (outcome, version) = match result {
        OpResult::Set { version: 1 } => (TxnOutcome::Created, Some(1)),
        OpResult::Set { version } => (TxnOutcome::Set, Some(version)),
        OpResult::Deleted => (TxnOutcome::Deleted, None),
        OpResult::Absent => (TxnOutcome::Absent, None),
    };
    TxnResult { namespace: namespace.to_string(), key: key.to_string(), outcome, version }
}

pub(super) fn compare_failed(compares: &[Compare], failed: &[FailedCompare]) -> Problem {
    let told = failed.iter().filter_map(|FailedCompare { n, current }| {
        let Compare { namespace, key, revision } = compares.get(*n as usize)?;
        let text = |revision: &Option<LogId>| revision.map(|revision| revision.to_string());
        let (namespace, key) = (namespace.to_string(), key.to_string());
        Some(wire::FailedCompare { namespace, key, expected: text(revision), current: text(current) })
    });
    let told: Value = told.map(|failed| serde_json::to_value(failed).expect("plain data with string keys")).collect();
    Problem::new(
        Slug::PreconditionFailed,
        format!(
            "nothing was written: {} of {} comparisons do not hold, see `failed`. Read those entries, and decide again",
            failed.len(),
            compares.len()
        ),
    )
    .member("failed", told)
}
