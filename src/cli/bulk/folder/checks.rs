//! Checks a plan before anything is written, and divides it into transactions.
//!
//! Schemas and quotas are checked here, because a dry run needs the right to write, sees one transaction only, and knows
//! neither new parents nor the quotas of a draft. Dry runs add the rules that the key may not read.

use std::collections::{BTreeMap, BTreeSet};

use super::plan::{Difference, Family};
use super::refuse_any;
use crate::cli::bulk::plan::{Step, transactions};
use crate::cli::namespaces::is_within;
use crate::cli::{Failure, output};
use crate::client::{Client, Error};
use crate::model::Content;
use crate::schema::{Budget, Schemas};
use crate::wire::{Policy, Quota, Slug, TxnRequest};

/// How the entries of a plan are written.
#[derive(Default)]
pub(super) struct Route {
    pub direct: Vec<TxnRequest>,
    /// What needs a review.
    pub draft: Option<TxnRequest>,
}

/// Refuses values that a schema refuses, also the schema of a namespace that inherits them.
pub(super) async fn schemas(client: &Client, plan: &[Difference], family: &Family<'_>) -> Result<(), Failure> {
    let mut problems = Vec::new();
    for policy in or_none(client.resources::<Policy>().all().await)?.into_iter().filter(|it| !it.schemas.is_empty()) {
        let texts = policy.schemas.iter().map(|(pattern, schema)| (pattern.clone(), schema.to_string())).collect();
        // A newer cluster may know more of JSON Schema. Its dry run decides then.
        let Ok(schemas) = Schemas::compile(&texts) else { continue };
        let covered = family.namespaces().filter(|namespace| is_within(namespace, &policy.prefix));
        let covered = BTreeSet::from_iter(covered.flat_map(|it| family.ancestors(it).into_iter().chain([it])));
        for Difference { file, changes, .. } in plan.iter().filter(|it| covered.contains(it.namespace.as_str())) {
            for change in changes.iter().filter(|change| schemas.applies_to(&change.key)) {
                let Some(new) = &change.after else { continue };
                let (key, content) = (&change.key, Content::new(new.value.as_str(), new.value_type.into()));
                for (pointer, message) in schemas.check(key, &content, &mut Budget::of_write()) {
                    let at = if pointer.is_empty() { pointer } else { format!(" at {pointer}") };
                    problems.push(format!("{file}: {key}{at}: {message} (schema of the policy {})", policy.prefix));
                }
            }
        }
    }
    refuse_any(problems, Failure::refused)
}

/// Refuses a plan that exceeds a quota after any of its transactions.
pub(super) async fn quotas(client: &Client, plan: &[Difference], route: &Route) -> Result<(), Failure> {
    let changes = plan.iter().flat_map(|of| of.changes.iter().map(move |it| ((&*of.namespace, &*it.key), it)));
    let old_sizes = BTreeMap::from_iter(changes.filter_map(|(name, it)| Some((name, it.before.as_ref()?.value.len()))));
    let growth = |quota: &Quota, txn: &TxnRequest| {
        txn.ops.iter().filter(|op| is_within(op.name().0, &quota.path)).fold([0; 2], |[entries, bytes], op| {
            let (old, new) = (old_sizes.get(&op.name()).copied(), op.value().map(|(value, _)| value.len()));
            let size = |size: Option<usize>| size.unwrap_or_default() as i64;
            [entries + i64::from(new.is_some()) - i64::from(old.is_some()), bytes + size(new) - size(old)]
        })
    };
    let mut problems = Vec::new();
    for quota in or_none(client.quotas().await)? {
        let growths = Vec::from_iter(route.direct.iter().chain(&route.draft).map(|txn| growth(&quota, txn)));
        let limits = [("entries", quota.entries, quota.max_entries), ("bytes", quota.bytes, quota.max_bytes)];
        for (n, (unit, mut used, limit)) in limits.into_iter().enumerate() {
            let peak = growths.iter().filter_map(|growth| {
                used = used.saturating_add_signed(growth[n]);
                (growth[n] > 0).then_some(used)
            });
            if let Some((peak, limit)) = peak.max().zip(limit).filter(|(peak, limit)| peak > limit) {
                problems.push(format!("the quota of {} allows {limit} {unit}, and the plan needs {peak}", quota.path));
            }
        }
    }
    refuse_any(problems, Failure::refused)
}

/// A cluster of an earlier release has none.
fn or_none<T>(listed: Result<Vec<T>, Error>) -> Result<Vec<T>, Error> {
    match listed {
        Err(Error::Refused(refusal)) if refusal.status == 404 => Ok(Vec::new()),
        Err(error) if error.slug() == Some(Slug::UpgradeInProgress) => Ok(Vec::new()),
        listed => listed,
    }
}

/// What dry runs say about some transactions.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Verdict {
    Direct,
    /// The key may not write, or the cluster has no dry runs.
    Unknown,
    Review,
    /// The namespaces are in several Raft groups.
    Apart,
}

/// A plan that fits into one transaction is written or proposed as a whole. Of a larger one, only the namespaces that need
/// a review are proposed.
pub(super) async fn route(
    client: &Client,
    plan: &[Difference],
    propose: bool,
    is_check: bool,
) -> Result<Route, Failure> {
    let units: Vec<Vec<Step>> = plan.iter().map(Difference::steps).collect();
    let mut whole = transactions(units.clone());
    let verdict = rehearse(client, &whole, is_check).await?;
    if verdict == Verdict::Unknown {
        output::note("checked only the schemas and quotas that your key may read");
    }
    if verdict <= Verdict::Unknown && !propose {
        return Ok(Route { direct: whole, draft: None });
    }
    if whole.len() <= 1 && verdict != Verdict::Apart {
        return Ok(Route { direct: Vec::new(), draft: whole.pop() });
    }
    let (mut direct, mut reviewed) = (Vec::new(), Vec::new());
    for unit in units {
        let own = transactions([unit.clone()]);
        if propose || rehearse(client, &own, is_check).await? == Verdict::Review {
            reviewed.push(unit);
        } else {
            direct.extend(own);
        }
    }
    let mut drafts = transactions(reviewed);
    if drafts.len() > 1 || rehearse(client, &drafts, is_check).await? == Verdict::Apart {
        let what = "the plan needs a review, and does not fit into one change: at most 512 entries in one Raft group";
        return Err(Failure::refused(what).advise("Nothing was written. Apply it in parts, with --namespace"));
    }
    Ok(Route { direct, draft: drafts.pop() })
}

async fn rehearse(client: &Client, txns: &[TxnRequest], is_check: bool) -> Result<Verdict, Failure> {
    let mut verdict = Verdict::Direct;
    for (n, txn) in txns.iter().enumerate() {
        let Err(error) = client.dry_run(txn).await else { continue };
        verdict = verdict.max(match error.slug() {
            Some(Slug::DifferentGroups) => return Ok(Verdict::Apart),
            Some(Slug::ChangeRequired) => Verdict::Review,
            // Earlier transactions may make room.
            Some(Slug::QuotaExceeded) if n > 0 => Verdict::Direct,
            Some(Slug::Forbidden) if is_check => return Ok(Verdict::Unknown),
            Some(Slug::UpgradeInProgress) => return Ok(Verdict::Unknown),
            _ if error.is_unknown_parameter() => return Ok(Verdict::Unknown),
            _ => return Err(super::apply::refusal(error).advise("Nothing was written")),
        });
    }
    Ok(verdict)
}
