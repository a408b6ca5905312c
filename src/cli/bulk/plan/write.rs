//! Checks a plan and writes it. An error says how far it got.

use std::pin::pin;

use confman_client::plans::{DryRuns, Event, Execution, Refused, Review, changed_by_others};
use confman_client::{Client, Error};
use confman_core::wire::{Policy, Slug};
use confman_plans::plan::{Plan, Route, Write};
use futures_util::future::{Either, select, try_join_all};

use super::notes::{self, Files};
use crate::progress::Progress;
use crate::review::staged::{self, Purpose, Revert};
use crate::signals::{self, Signals};
use crate::{Failure, output};

/// A plan under more prefixes lists all policies, instead of reading each.
const POLICY_READS_MAX: usize = 32;

/// Decides what is written and what is proposed, and fails if the cluster would refuse that. With the names of its
/// `files`, a plan is also checked against the schemas and quotas that a reader can see, and may take several changes.
pub(crate) async fn dry_run(
    client: &Client,
    plan: &Plan,
    review: Review,
    is_check: bool,
    files: Option<&Files>,
) -> Result<Route, Failure> {
    if plan.is_empty() {
        return Ok(Route::default());
    }
    if let Some(files) = files {
        let policies = rules(client, "schemas", policies_of(client, plan)).await?;
        notes::refuse_problems(&plan.violations(&policies), files)?;
    }
    let mut dry_runs = DryRuns::new(client, plan, is_check);
    dry_runs.may_divide = files.is_some();
    let route = dry_runs.route(review).await.map_err(|refused| failure(plan, refused).nothing_written())?;
    if files.is_some() || (route.batches().count() > 1 && !dry_runs.is_of_reader()) {
        notes::refuse_any(plan.exceeded(&rules(client, "quotas", client.quotas()).await?, &route), Failure::refused)?;
    }
    for what in dry_runs.unchecked.iter().filter(|_| is_check) {
        output::note(&format!("could not check {what}"));
    }
    if dry_runs.needs_stages && route.batches().next().is_some() {
        output::note("a policy has stages for these entries, unless the write is a repair");
    }
    Ok(route)
}

/// At least those policies that apply to a plan, as far as the key may read them.
async fn policies_of(client: &Client, plan: &Plan) -> Result<Vec<Policy>, Error> {
    let prefixes = plan.policy_prefixes();
    if prefixes.len() > POLICY_READS_MAX {
        return client.resources().all().await;
    }
    let reads = prefixes.into_keys().map(async |prefix| match client.resource::<Policy>(prefix).await {
        Err(error) if error.slug() == Some(Slug::Forbidden) => Ok(None),
        found => found,
    });
    Ok(try_join_all(reads).await?.into_iter().flatten().collect())
}

/// Policies or quotas.
pub(crate) async fn rules<T>(
    client: &Client,
    what: &str,
    list: impl Future<Output = Result<Vec<T>, Error>>,
) -> Result<Vec<T>, Error> {
    match client.across_groups(list).await {
        Ok(None) => output::note(&format!("could not list the {what}: a Raft group does not respond")),
        listed => return listed.map(Option::unwrap_or_default),
    }
    Ok(Vec::new())
}

/// Makes these writes, in stages where a policy requires that. The first signal stops it after the current request, and a
/// second one at once.
pub(crate) async fn execute<'a>(
    client: &Client,
    plan: &'a Plan,
    writes: Vec<Write>,
    purpose: Purpose<'_>,
    mut tell: impl FnMut(Event),
) -> Result<Execution<'a>, Failure> {
    let mut execution = Execution::new(client.clone(), plan, writes);
    let (mut signals, mut progress) = (Signals::catch().map_err(signals::unhandled)?, Progress::new(execution.total));
    loop {
        progress.show(execution.done);
        let (outcome, signal) = finish_despite_signal(execution.advance(), &mut signals).await;
        progress.hide();
        let (failure, is_in_doubt) = match (outcome, signal) {
            (Some(Ok(None)), _) => return Ok(execution),
            (Some(Ok(Some(event))), _) => {
                tell(event);
                match signal.filter(|_| execution.pending() > 0) {
                    Some(signal) => (signals::interrupted(signal), false),
                    None => continue,
                }
            }
            (Some(Err(Refused::Entries(error))), Some(signal)) if error.is_rollout_required() => {
                (signals::interrupted(signal), false)
            }
            (Some(Err(Refused::Entries(error))), None) if error.is_rollout_required() => {
                tell(roll_out(plan, &mut execution, purpose).await?);
                continue;
            }
            (Some(Err(refused)), _) => {
                let (Refused::Entries(error) | Refused::Settings(_, error)) = &refused else {
                    return Err(failure(plan, refused));
                };
                let is_in_doubt = error.may_have_happened();
                (failure(plan, refused), is_in_doubt)
            }
            (None, signal) => (signals::interrupted(signal.expect("only a signal abandons a request")), true),
        };
        let Execution { done, total, .. } = execution;
        let doubt =
            if is_in_doubt { format!(", possibly also the next {}", execution.pending()) } else { String::new() };
        let what = format!("{}\n{done} of {total} changes were made{doubt}", failure.what);
        // After a refusal, its own advice comes first.
        let advice = failure.advice.clone().filter(|_| failure.is_refusal());
        return Err(
            Failure { what, ..failure }.advise(advice.unwrap_or("Run the command again to continue".to_owned()))
        );
    }
}

/// Takes the next transaction through its stages.
async fn roll_out(plan: &Plan, execution: &mut Execution<'_>, purpose: Purpose<'_>) -> Result<Event, Failure> {
    let txn = execution.pending_transaction().expect("a refused transaction is still pending");
    let client = execution.client();
    let written = match purpose {
        Purpose::NewValues => staged::write(client, txn, None).await.map(|written| written.response()),
        Purpose::Rollback { reason } => Revert::of_plan(plan, txn).write(client, reason).await,
    };
    match written {
        Ok(response) => Ok(execution.complete(response)),
        Err(failure) if execution.done == 0 => Err(failure),
        Err(failure) => {
            let what = format!("{}\n{} of {} changes were made before", failure.what, execution.done, execution.total);
            Err(Failure { what, ..failure })
        }
    }
}

/// Finishes `work` even if a signal arrives, and returns that signal. A second signal abandons the work.
async fn finish_despite_signal<T>(
    work: impl Future<Output = T>,
    signals: &mut Signals,
) -> (Option<T>, Option<&'static str>) {
    let mut work = pin!(work);
    let mut first = None;
    loop {
        match select(work.as_mut(), pin!(signals.next_stop())).await {
            Either::Left((done, _)) => return (Some(done), first),
            Either::Right((signal, _)) if first.is_some() => return (None, Some(signal)),
            Either::Right((signal, _)) => first = Some(signal),
        }
    }
}

impl Failure {
    fn is_refusal(&self) -> bool {
        self.exit_code == Failure::refused("").exit_code
    }

    fn nothing_written(self) -> Failure {
        let advice = self.advice.as_ref().map_or(String::new(), |advice| format!(". {advice}"));
        if self.is_refusal() { self.advise(format!("Nothing was written{advice}")) } else { self }
    }
}

fn failure(plan: &Plan, refused: Refused) -> Failure {
    match refused {
        Refused::NoDraft => {
            let what =
                "the plan needs a review, and does not fit into one change: at most 512 entries in one Raft group";
            Failure::refused(what).advise("Divide the entries among several changes")
        }
        Refused::Settings(_, error) if error.is_rollout_default() => crate::namespaces::skipped_stages(),
        Refused::Settings(namespace, error)
            if error.slug() == Some(Slug::ChangeRequired) || error.is_rollout_required() =>
        {
            let needed = if error.is_rollout_required() { "stages" } else { "approvals" };
            let only = if plan.is_revert() { "" } else { "--settings-only " };
            Failure::refused(format!("{namespace} needs {needed}, and a change cannot hold its new parents"))
                .advise(format!("An admin of the policy can set them with {only}--override REASON"))
        }
        Refused::Settings(namespace, error) => {
            let failure = refusal(error);
            Failure { what: format!("cannot write the settings of {namespace}: {}", failure.what), ..failure }
        }
        Refused::Entries(error)
            if error.slug() == Some(Slug::QuotaExceeded) && plan.steps.iter().any(|it| it.new.is_none()) =>
        {
            refusal(error).advise("New entries need room before old ones are deleted: raise the quota, or delete first")
        }
        // Deletes can only violate required keys.
        Refused::Entries(error) if error.slug() == Some(Slug::SchemaViolation) && plan.notes.empties_namespace => {
            refusal(error).advise(match plan.direct(false).batches().count() {
                1 => "To delete the namespace all the same, an admin of the policy can add --override REASON",
                _ => "It has too many entries for one transaction. First delete all but the required ones, for example with \
                      `confman import --prune`. Then an admin of the policy can add --override REASON",
            })
        }
        Refused::Entries(error) => refusal(error),
    }
}

/// Explains a failed condition.
pub(crate) fn refusal(error: Error) -> Failure {
    if error.slug() != Some(Slug::PreconditionFailed) {
        return error.into();
    }
    outrun(&changed_by_others(&error).first().map_or("it".to_owned(), |it| format!("{}/{}", it.namespace, it.key)))
}

pub(super) fn outrun(what: &str) -> Failure {
    Failure::refused(format!("somebody has changed {what} since the plan was made")).advise("Run the command again")
}
