//! The methods of the client that take or return closed types. Each calls the current method.

#[cfg(test)]
mod tests;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::client::{ChangeAction, Client, Error, Pages, Resource, Written};
use crate::wire::{self as latest, ChangeState, EditRequest, Entry, EntryName, NewValue};
use confman_core::released::wire::{
    ChangeDetails, ChangeRequest, DraftRequest, Extended, HistoryItem, Hook, HookExtras, Policy, PolicyCheck,
    PolicyExtras, SetHookRequest, SetPolicyRequest, Warnings,
};

impl Resource for Policy {
    const COLLECTION: &'static str = latest::Policy::COLLECTION;
}

impl Resource for Hook {
    const COLLECTION: &'static str = latest::Hook::COLLECTION;
}

impl Resource for ChangeRequest {
    const COLLECTION: &'static str = latest::ChangeRequest::COLLECTION;
}

impl Resource for ChangeDetails {
    const COLLECTION: &'static str = latest::ChangeRequest::COLLECTION;
}

impl<R: Resource, M: DeserializeOwned> Resource for Extended<R, M> {
    const COLLECTION: &'static str = R::COLLECTION;
}

/// A step of a change request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChangeStep {
    /// Replaces its content. All approvals become void.
    Edit(DraftRequest),
    /// Approves the version with this digest.
    Approve(String),
    /// Publishes or schedules the version with this digest.
    Publish(String),
    Confirm,
    /// Where approvals are needed, the result is a new draft.
    Revert,
    Reject,
    Comment(String),
}

/// Converts between a released type and the current type of the same JSON.
fn recast<T: DeserializeOwned>(value: impl Serialize) -> T {
    serde_json::to_value(value).and_then(serde_json::from_value).expect("JSON has only gained optional members")
}

#[doc(hidden)]
impl Client {
    pub async fn set_value(&self, namespace: &str, key: &str, new: &NewValue) -> Result<Written<Entry>, Error> {
        let Written { now, created } = self.put_entry(namespace, key, &new.clone().into()).await?;
        Ok(Written { now: now.into(), created })
    }

    pub fn history(&self, namespace: &str, key: &str) -> Result<Pages<HistoryItem>, Error> {
        self.history_as(namespace, key)
    }

    pub async fn set_policy(&self, prefix: &str, policy: &SetPolicyRequest, force: bool) -> Result<Policy, Error> {
        self.put_policy(prefix, &recast(policy), None, force).await.map(recast)
    }

    pub async fn replace_policy(
        &self,
        prefix: &str,
        policy: &Extended<SetPolicyRequest, PolicyExtras>,
        revision: Option<&str>,
        force: bool,
    ) -> Result<Extended<Extended<Policy, PolicyExtras>, Warnings>, Error> {
        self.put_policy(prefix, &recast(policy), revision, force).await.map(recast)
    }

    pub async fn examine_policy(&self, prefix: &str) -> Result<Option<Extended<PolicyCheck, Warnings>>, Error> {
        self.policy_violations(prefix).await.map(recast)
    }

    pub async fn check_policy(&self, prefix: &str) -> Result<Option<PolicyCheck>, Error> {
        self.policy_violations(prefix).await.map(recast)
    }

    pub async fn set_hook(&self, name: &str, hook: &SetHookRequest) -> Result<Hook, Error> {
        self.put_hook(name, &recast(hook)).await.map(recast)
    }

    pub async fn replace_hook(
        &self,
        name: &str,
        hook: &Extended<SetHookRequest, HookExtras>,
    ) -> Result<Extended<Hook, HookExtras>, Error> {
        self.put_hook(name, &recast(hook)).await.map(recast)
    }

    pub async fn skip_message(&self, name: &str, revision: Option<&str>) -> Result<Hook, Error> {
        self.skip_hook_message(name, revision).await.map(recast)
    }

    pub async fn rotate_hook(&self, name: &str, keep_old: &str) -> Result<Hook, Error> {
        self.rotate_hook_secret(name, keep_old).await.map(recast)
    }

    pub fn changes(&self, namespace: &str, state: Option<ChangeState>) -> Pages<ChangeRequest> {
        self.changes_as(namespace, state)
    }

    pub async fn propose(&self, draft: &DraftRequest) -> Result<ChangeRequest, Error> {
        self.create_change(recast(draft)).await.map(recast)
    }

    pub async fn review(&self, id: &str, step: ChangeStep) -> Result<ChangeRequest, Error> {
        Ok(self.review_in_detail(id, step).await?.change.base)
    }

    pub async fn edit_change(
        &self,
        id: &str,
        draft: &DraftRequest,
        keep: &[(String, String)],
        revision: Option<&str>,
    ) -> Result<ChangeDetails, Error> {
        let keep = keep.iter().cloned().map(|(namespace, key)| EntryName { namespace, key }).collect();
        self.update_change(id, EditRequest { keep, ..recast(draft) }, revision).await.map(recast)
    }

    pub async fn review_in_detail(&self, id: &str, step: ChangeStep) -> Result<ChangeDetails, Error> {
        let action = match step {
            ChangeStep::Edit(draft) => return self.edit_change(id, &draft, &[], None).await,
            ChangeStep::Approve(digest) => ChangeAction::Approve { digest },
            ChangeStep::Publish(digest) => ChangeAction::Publish { digest },
            ChangeStep::Confirm => ChangeAction::Confirm,
            ChangeStep::Revert => ChangeAction::Revert,
            ChangeStep::Reject => ChangeAction::Reject,
            ChangeStep::Comment(text) => ChangeAction::Comment { text },
        };
        self.act_on_change(id, action).await.map(recast)
    }

    pub async fn advance(&self, id: &str, rollout: &str, stage: u64) -> Result<ChangeDetails, Error> {
        self.act_on_change(id, ChangeAction::Advance { rollout: rollout.to_owned(), stage }).await.map(recast)
    }

    pub async fn abort(&self, id: &str, reason: &str) -> Result<ChangeDetails, Error> {
        self.act_on_change(id, ChangeAction::Abort { reason: reason.to_owned() }).await.map(recast)
    }

    pub async fn publish_without_rollout(&self, id: &str, digest: &str) -> Result<ChangeDetails, Error> {
        self.act_on_change(id, ChangeAction::PublishWithoutRollout { digest: digest.to_owned() }).await.map(recast)
    }
}
