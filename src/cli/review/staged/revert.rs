//! A change that brings back earlier values. It skips the stages if the cluster accepts it as a repair.

use confman_client::{ChangeAction, Client, Error};
use confman_core::wire::{ChangeRequest, DraftRequest, Restore, TxnAnswer, TxnRequest};
use confman_plans::plan::Plan;

use super::{StagedWrite, draft, publish, secret};
use crate::review::change;
use crate::{Failure, output};

pub(crate) struct Revert {
    pub txn: TxnRequest,
    /// The operations of `txn` that restore a secret. The cluster cannot compare secrets, so it needs their revisions.
    pub secrets: Vec<Restore>,
    /// Whether `txn` has their values too.
    pub has_values: bool,
}

impl Revert {
    /// `txn` is a transaction of the plan.
    pub fn of_plan(plan: &Plan, txn: TxnRequest) -> Revert {
        let secrets = plan.take_secrets(&mut txn.clone());
        Revert { txn, secrets, has_values: !plan.has_unread_secrets() }
    }

    /// Replaces the operations on secrets with their revisions.
    fn by_revisions(&self, mut request: DraftRequest) -> DraftRequest {
        request.ops.retain(|op| !self.secrets.iter().any(|it| op.name() == (&it.namespace, &it.key)));
        request.restore.clone_from(&self.secrets);
        request
    }

    /// Lets the cluster check a draft that has secrets by their revisions.
    pub async fn check(&self, client: &Client, reason: &str) -> Result<(), Failure> {
        client.dry_run_change(&self.by_revisions(change::draft(reason, self.txn.clone()))).await?;
        Ok(())
    }

    /// Creates a draft. `request` has the operations of the transaction.
    pub async fn propose(&self, client: &Client, request: DraftRequest) -> Result<ChangeRequest, Failure> {
        Ok(client.create_change(self.by_revisions(request)).await?)
    }

    /// Creates a draft that replaces those of earlier attempts.
    pub async fn prepare(&self, client: &Client, reason: &str) -> Result<ChangeRequest, Failure> {
        let created = self.propose(client, draft::of_revert(self.txn.clone(), reason)).await?;
        draft::replace_earlier(client, &created).await?;
        Ok(created)
    }

    /// Writes it where a policy has stages, and needs no approvals.
    pub async fn write(&self, client: &Client, reason: &str) -> Result<TxnAnswer, Failure> {
        if let ([only], [_]) = (&self.secrets[..], &self.txn.ops[..])
            && let Some(response) = Box::pin(secret::repair(client, only)).await?
        {
            return Ok(response);
        }
        let change = repair_or_roll_out(client, self.prepare(client, reason).await?).await?;
        Ok(StagedWrite { change }.response())
    }

    /// Takes it through the stages. The cluster has refused it as a repair.
    pub async fn roll_out(&self, client: &Client, reason: &str) -> Result<StagedWrite, Failure> {
        let client = &client.with_default_stages();
        Ok(StagedWrite { change: publish(client, self.prepare(client, reason).await?).await? })
    }
}

/// Publishes a draft at once if it is a repair, and otherwise in its stages.
pub(crate) async fn repair_or_roll_out(client: &Client, draft: ChangeRequest) -> Result<ChangeRequest, Failure> {
    let repair = ChangeAction::PublishWithoutRollout { digest: draft.digest.clone() };
    match client.act_on_change(&draft.id, repair).await {
        Err(error) if matches!(&error, Error::Refused(refusal) if refusal.status == 403) => {
            tell_why_staged(&error);
            publish(client, draft).await
        }
        repaired => Ok(repaired?),
    }
}

/// Says why the cluster has refused a repair, and who could skip the stages.
pub(crate) fn tell_why_staged(error: &Error) {
    let Error::Refused(refusal) = error else { return };
    let member = refusal.problem.as_ref().and_then(|problem| problem.members.get("noRepair"));
    let why = match member.and_then(|member| member["message"].as_str()) {
        Some(why) => why,
        None if error.is_rollout_required() => "it is not a repair",
        None => "it is not a repair, and only a publisher may skip them here",
    };
    let who = if refusal.problem.as_ref().is_some_and(|problem| problem.members.contains_key("rolloutIsDefault")) {
        "In an emergency, run this command with --no-rollout"
    } else if member.is_some_and(|member| member["emergency"] == true) {
        "Most instances fail, so the same command skips them with the key of a publisher"
    } else {
        "In an emergency, an admin can run this command with --override REASON"
    };
    output::note(&format!("this needs stages, because {why}. {who}"));
}
