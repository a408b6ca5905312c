//! Makes, checks and executes a plan, as `promote`, `revert`, `rollback --to` and `import` do. The model checks its requests.

use confman_client::Client;
use confman_client::plans::{DryRuns, Event, Execution, Review};
use confman_core::wire::{FailedCompare, PlanRequest, TxnAnswer, TxnOp, TxnRequest};
use confman_plans::plan::{self, Goal, Pace, Plan, Revert};
use serde_json::{Value, json};

use crate::trace::Trace;

/// Fails if the execution does not do what the plan has shown. It may be refused or interrupted at any point.
pub(super) async fn carry_out(client: &Client, goal: &Value, pace: Pace, trace: &Trace) -> Result<(), String> {
    let goal = match serde_json::from_value(goal.clone()) {
        Ok(PlanRequest { namespace: Some(of), edits: Some(edits), .. }) => Goal::Edits(of, edits),
        Ok(PlanRequest { namespace: Some(of), promote: Some(promotion), .. }) => Goal::Promotion(of, promotion),
        Ok(PlanRequest { namespace: Some(of), rollback: Some(rollback), .. }) => Goal::Rollback(of, rollback),
        Ok(PlanRequest { namespace, revert: Some(revert), .. }) => Goal::Revert(Revert {
            revisions: revert.revision.parse().into_iter().collect(),
            within: namespace,
            includes_series: revert.series,
            includes_secrets: revert.secrets,
            by_revision: revert.by_revision,
            writes_settings: false,
            avoids_change: true,
        }),
        _ => return Ok(()),
    };
    let Some(plan) = plan::make(client, goal, pace).await.ok().filter(|it| it.notes.problems.is_empty()) else {
        return Ok(());
    };
    let Ok(route) = DryRuns::new(client, &plan, false).route(Review::Never).await else { return Ok(()) };
    let (mut execution, mut written, mut kept) = (Execution::new(client.clone(), &plan, route.writes), 0, 0);
    let is_complete = loop {
        if let Some(transaction) = execution.pending_transaction() {
            check_comparisons(&plan, &transaction)?;
        }
        match execution.advance().await {
            Ok(Some(Event::Entries(answer))) => {
                trace.count("transactions of plans");
                written += answer.results.len();
                check_written(client, &plan, &answer).await?;
            }
            Ok(Some(Event::Kept(entries))) => {
                entries.iter().try_for_each(|entry| check_kept(&plan, entry))?;
                kept += entries.len();
            }
            ended => break ended.is_ok(),
        }
    };
    let (done, steps) = (execution.done, plan.steps.len());
    if done != written || is_complete && written + kept != steps {
        return Err(format!("of {steps} steps, {written} are written and {kept} left out, and it reports {done}"));
    }
    Ok(())
}

/// Each step is compared with the entry that the plan has read, except for the sets of a stream.
fn check_comparisons(plan: &Plan, transaction: &TxnRequest) -> Result<(), String> {
    for (namespace, key) in transaction.ops.iter().map(TxnOp::name) {
        let step = plan.step(namespace, key).ok_or_else(|| format!("it writes {key}, which it does not show"))?;
        let read = plan.replaced(step).map(|old| &old.revision);
        let expected = (plan.pace() == Pace::Atomic || step.new.is_none()).then_some(read);
        let comparison =
            transaction.compare.iter().find(|compare| compare.namespace == namespace && compare.key == key);
        if comparison.map(|compare| compare.revision.as_ref()) != expected {
            return Err(format!("it must compare {key} with {expected:?}, and has {comparison:?}"));
        }
    }
    Ok(())
}

/// Only a stream leaves a step out, and only the delete of an entry that has changed. Any other conflict ends a plan.
fn check_kept(plan: &Plan, entry: &FailedCompare) -> Result<(), String> {
    let delete = plan.step(&entry.namespace, &entry.key).filter(|step| step.new.is_none());
    let read = delete.and_then(|step| plan.replaced(step)).map(|old| &old.revision);
    let has_changed = read.is_some() && read == entry.expected.as_ref() && entry.current != entry.expected;
    if plan.pace() == Pace::Atomic || !has_changed {
        return Err(format!("it must end with a conflict, and leaves out {entry:?}"));
    }
    Ok(())
}

/// A step replaces the entry that the plan has read, except for the sets of a stream.
async fn check_written(client: &Client, plan: &Plan, answer: &TxnAnswer) -> Result<(), String> {
    for result in &answer.results {
        let (namespace, key, at) = (&result.namespace, &result.key, &answer.revision);
        let step = plan.step(namespace, key).ok_or_else(|| format!("{at} writes {key}, which it does not show"))?;
        let next_version = plan.replaced(step).map_or(1, |old| old.version + 1);
        if plan.pace() == Pace::Atomic && step.new.is_some() && json!(result)["version"] != next_version {
            return Err(format!("{at} replaces a version of {key} that it has not read"));
        }
        if let Ok(found) = client.get_at(namespace, key, at).await
            && found.as_ref().map(|it| (&it.value, it.value_type))
                != step.new.as_ref().map(|it| (&it.value, it.value_type))
        {
            return Err(format!("it shows {:?} for {key}, and {at} has {found:?}", step.new));
        }
    }
    Ok(())
}
