//! The changes that hold a plan for review. Their reasons begin with their name, by which the next run finds them.

use std::collections::BTreeSet;

use confman_client::{ChangeAction, Client};
use confman_core::wire::{ChangeDiff, ChangeRequest, ChangeState, DraftRequest, TxnOp, TxnRequest};

use crate::bulk::plan::notes::Files;
use crate::bulk::plan::write::refusal;
use crate::review::change::ReviewOptions;
use crate::{Failure, output};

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

    /// Makes one change hold each of these transactions, and rejects the others of this name. Tells what it does to each.
    pub async fn submit(
        &self,
        client: &Client,
        txns: Vec<TxnRequest>,
        mut tell: impl FnMut(&str, ChangeRequest),
    ) -> Result<(), Failure> {
        if txns.is_empty() && self.name.is_none() {
            return Ok(());
        }
        let mut open = self.open(client).await?;
        // All changes that keep their approvals are set aside before one is edited.
        let mut kept = Vec::new();
        for txn in &txns {
            kept.push(self.take_holder(client, &mut open, txn).await?);
        }
        if self.name.is_none() {
            open.clear();
        }
        let parts = txns.len();
        for (n, (txn, kept)) in txns.into_iter().zip(kept).enumerate() {
            if let Some(change) = kept {
                tell("kept", change);
                continue;
            }
            let old = take_predecessor(&mut open, &txn, parts);
            let draft = self.draft(txn, n + 1, parts)?;
            let Some(old) = old else {
                tell("created", client.with_default_stages().create_change(draft).await.map_err(refusal)?);
                continue;
            };
            let draft = DraftRequest { publish_at: old.publish_at, confirm_within: old.confirm_within, ..draft };
            tell("edited", client.update_change(&old.id, draft.into(), None).await.map_err(refusal)?);
        }
        withdraw(client, open).await;
        Ok(())
    }

    /// Removes the open change that already is what a transaction needs.
    async fn take_holder(
        &self,
        client: &Client,
        open: &mut Vec<ChangeRequest>,
        txn: &TxnRequest,
    ) -> Result<Option<ChangeRequest>, Failure> {
        for at in 0..open.len() {
            if holds(&open[at], txn) && self.has_stages(client, &open[at].id).await? {
                return Ok(Some(open.remove(at)));
            }
        }
        Ok(None)
    }

    fn draft(&self, txn: TxnRequest, part: usize, parts: usize) -> Result<DraftRequest, Failure> {
        let why = self.review.propose.as_deref().unwrap_or("Make the cluster match the files");
        let number = if parts > 1 { format!(" (part {part} of {parts})") } else { String::new() };
        let reason = format!("{} {why}{number}", self.title());
        let draft = DraftRequest { reason, ops: txn.ops, compare: txn.compare, ..DraftRequest::default() };
        self.review.stages.add_to(draft, None)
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
}

/// Removes the open change that is edited to hold a transaction. One with a namespace in common is in its Raft group.
fn take_predecessor(open: &mut Vec<ChangeRequest>, txn: &TxnRequest, parts: usize) -> Option<ChangeRequest> {
    let namespaces = BTreeSet::from_iter(txn.ops.iter().map(|op| op.name().0));
    let overlaps = |change: &ChangeRequest| change.diff.iter().any(|item| namespaces.contains(item.namespace.as_str()));
    match open.iter().position(overlaps) {
        Some(at) => Some(open.remove(at)),
        None if parts == 1 && !open.is_empty() => Some(open.remove(0)),
        None => None,
    }
}

/// Rejects changes whose publishing would write what the files do not say.
async fn withdraw(client: &Client, changes: Vec<ChangeRequest>) {
    for ChangeRequest { id, .. } in changes {
        match client.act_on_change(&id, ChangeAction::Reject).await {
            Ok(_) => output::note(&format!("rejected change {id}, which the files do not need any more")),
            Err(error) => output::note(&format!("the files do not need change {id} any more, but it is open: {error}")),
        }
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
