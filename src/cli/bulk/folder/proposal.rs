//! The change that holds a plan for review. Its reason begins with its name, by which the next run finds it.

use crate::base::literal;
use crate::cli::bulk::plan::notes::Files;
use crate::cli::bulk::plan::write::refusal;
use crate::cli::review::change::ReviewOptions;
use crate::cli::{Failure, output};
use crate::client::{ChangeAction, Client};
use crate::wire::{ChangeDiff, ChangeRequest, ChangeState, DraftRequest, TxnOp, TxnRequest};

pub(super) struct Proposal<'a> {
    pub name: Option<&'a str>,
    pub review: &'a ReviewOptions,
    pub files: &'a Files,
}

/// Parses the value of `--change`.
pub(super) fn name(text: &str) -> Result<String, &'static str> {
    let is_valid =
        (1..=200).contains(&text.len()) && !text.contains(|c: char| c.is_control() || matches!(c, '[' | ']'));
    if is_valid {
        Ok(text.to_owned())
    } else {
        Err("a name has 1 to 200 bytes, without brackets or control characters")
    }
}

impl Proposal<'_> {
    fn title(&self) -> String {
        format!("[apply{}]", self.name.map(|name| format!(" {name}")).unwrap_or_default())
    }

    /// The changes of this name that are not published yet, newest first. One with a namespace that has no file here
    /// belongs to another folder.
    async fn open(&self, client: &Client) -> Result<Vec<ChangeRequest>, Failure> {
        let mut found = client.list_changes("", Some(ChangeState::Scheduled)).all().await?;
        found.extend(client.list_changes("", Some(ChangeState::Draft)).all().await?);
        found.retain(|change| change.reason.starts_with(&self.title()));
        let has_file = |item: &ChangeDiff| self.files.contains_key(&item.namespace);
        let (own, others): (Vec<_>, Vec<_>) = found.into_iter().partition(|change| change.diff.iter().all(has_file));
        for ChangeRequest { id, .. } in others.iter().filter(|change| change.diff.iter().any(has_file)) {
            output::note(&format!(
                "change {id} has this name and stays open: some of its namespaces have no file here"
            ));
        }
        Ok(own)
    }

    /// Makes the change hold this transaction. Returns what was done to it, and the change.
    pub async fn submit(&self, client: &Client, txn: TxnRequest) -> Result<(&'static str, ChangeRequest), Failure> {
        let open = self.open(client).await?;
        for same in open.iter().filter(|change| holds(change, &txn)) {
            if self.has_stages(client, &same.id).await? {
                return Ok(("kept", same.clone()));
            }
        }
        let reason = format!(
            "{} {}",
            self.title(),
            self.review.propose.as_deref().unwrap_or("Make the cluster match the files")
        );
        let draft = literal!(DraftRequest { reason, ops: txn.ops, compare: txn.compare, ..DraftRequest::default() });
        let draft = self.review.stages.add_to(draft, None)?;
        let Some(old) = open.into_iter().next().filter(|_| self.name.is_some()) else {
            return Ok(("created", client.create_change(draft).await.map_err(refusal)?));
        };
        let draft = literal!(DraftRequest { publish_at: old.publish_at, confirm_within: old.confirm_within, ..draft });
        Ok(("edited", client.update_change(&old.id, draft.into(), None).await.map_err(refusal)?))
    }

    /// Whether a change has all that the options say about stages.
    async fn has_stages(&self, client: &Client, id: &str) -> Result<bool, Failure> {
        if !self.review.stages.is_given() {
            return Ok(true);
        }
        let old = client.resource::<ChangeRequest>(id).await?.unwrap_or_default();
        let (stages, plan) = (&self.review.stages, old.rollout.unwrap_or_default());
        let has_minimum = stages.min_outcomes().is_none_or(|count| count == old.rollout_min_outcomes.unwrap_or(0));
        Ok(has_minimum && stages.over(plan.clone()) == plan)
    }

    /// Rejects the change of this name: publishing it would write what the files do not say.
    pub async fn withdraw(&self, client: &Client) -> Result<(), Failure> {
        if self.name.is_none() {
            return Ok(());
        }
        for ChangeRequest { id, .. } in self.open(client).await? {
            match client.act_on_change(&id, ChangeAction::Reject).await {
                Ok(_) => output::note(&format!("rejected change {id}, which the files do not need any more")),
                Err(error) => {
                    output::note(&format!("the files do not need change {id} any more, but it is open: {error}"))
                }
            }
        }
        Ok(())
    }
}

fn holds(change: &ChangeRequest, txn: &TxnRequest) -> bool {
    let has = |op: &TxnOp| {
        let (namespace, key, new) = op.clone().into_new_value();
        let new = new.map(|new| (Some(new.value), new.value_type, new.labels));
        let item = change.diff.iter().find(|item| item.namespace == namespace && item.key == key);
        item.is_some_and(|item| item.proposed.clone().map(|it| (it.value, it.value_type, it.labels)) == new)
    };
    !change.stale && change.diff.len() == txn.ops.len() && txn.ops.iter().all(has)
}
