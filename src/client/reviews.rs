//! Operations on policies, change requests and hooks.

use bytes::Bytes;
use confman_core::wire::{
    AbortRequest, AdvanceRequest, ChangeRequest, ChangeState, CommentRequest, DigestRequest, DraftRequest, EditRequest,
    Hook, HookResponse, Policy, PolicyCheck, PublishRequest, RejectRequest, RotateHookRequest, SetHookRequest,
    SetPolicyRequest, SkipMessageRequest,
};
use http::Method;
use serde::de::DeserializeOwned;

use super::call::Call;
use super::operations::{json, parse};
use super::{Client, Deleted, Error, Pages, path};

/// A kind of replicated resource, as the API shows it.
pub trait Resource: DeserializeOwned {
    /// The segment of its paths.
    const COLLECTION: &'static str;
}

impl Resource for Policy {
    const COLLECTION: &'static str = "policies";
}

impl Resource for ChangeRequest {
    const COLLECTION: &'static str = "changes";
}

impl Resource for Hook {
    const COLLECTION: &'static str = "hooks";
}

/// A step of a change request.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ChangeAction {
    /// Approves the version with this digest.
    Approve { digest: String },
    /// Publishes or schedules the version with this digest.
    Publish { digest: String },
    /// Like `Publish`, without any stage. It requires the role publisher, and [`Client::with_override`] if a policy
    /// requires the stages.
    PublishWithoutRollout { digest: String },
    /// Passes a stage without evidence. Both fields are those of the progress of the change request.
    Advance { rollout: String, stage: u64 },
    /// Makes a rolling change request a draft again.
    Abort { reason: String },
    /// Keeps an unconfirmed change request from being reverted.
    Confirm,
    /// Restores the old entries. Where approvals are needed, the result is a new draft.
    Revert,
    /// Closes a draft or a scheduled change request.
    Reject,
    /// Adds a comment.
    Comment { text: String },
    /// Like `Reject`, with a reason for the author.
    RejectWithReason { reason: String },
    /// Removes the approval of this client's principal.
    Withdraw,
}

impl Client {
    /// A policy by its prefix, a change request by its id, or a hook by its name. `None` if this client may read none.
    pub async fn resource<R: Resource>(&self, name: &str) -> Result<Option<R>, Error> {
        self.read(path::below(R::COLLECTION, name)?).await
    }

    /// All resources of a kind that this client may read.
    pub fn resources<R: Resource>(&self) -> Pages<R> {
        Pages::new(self.clone(), format!("/api/v1/{}", R::COLLECTION), &[])
    }

    /// Deletes a policy or a hook. `None` if it does not exist.
    pub async fn delete_resource<R: Resource>(&self, name: &str) -> Result<Option<Deleted>, Error> {
        self.remove(Call::cluster_change(Method::DELETE, path::below(R::COLLECTION, name)?, Bytes::new())).await
    }

    /// Sets a policy. With `revision`, only if the policy still has that one. Without `force`, a schema that refuses
    /// current values is refused.
    pub async fn put_policy(
        &self,
        prefix: &str,
        policy: &SetPolicyRequest,
        revision: Option<&str>,
        force: bool,
    ) -> Result<Policy, Error> {
        let path = path::below(Policy::COLLECTION, prefix)? + if force { "?force=true" } else { "" };
        let call = Call::cluster_change(Method::PUT, path, json(policy));
        parse(&self.must_find(&if revision.is_some() { call.if_revision(revision) } else { call }).await?, true)
    }

    /// The current values that the schemas of a policy refuse. `None` if the prefix has no policy.
    pub async fn policy_violations(&self, prefix: &str) -> Result<Option<PolicyCheck>, Error> {
        self.read(path::of_resource(Policy::COLLECTION, prefix, "check")?).await
    }

    /// Sets a hook. Only the result that creates the hook contains its secret.
    pub async fn put_hook(&self, name: &str, hook: &SetHookRequest) -> Result<Hook, Error> {
        self.change(Method::PUT, path::below(Hook::COLLECTION, name)?, false, hook).await
    }

    /// Gives up the message of a revision that a hook fails to deliver, by default that of its last failure.
    pub async fn skip_hook_message(&self, name: &str, revision: Option<&str>) -> Result<Hook, Error> {
        let request = SkipMessageRequest { revision: revision.map(str::to_owned) };
        self.change(Method::POST, path::of_resource(Hook::COLLECTION, name, "skip")?, false, &request).await
    }

    /// Gives a hook a new secret, which the result contains. The old one signs too for a time like `24h`.
    pub async fn rotate_hook_secret(&self, name: &str, keep_old: &str) -> Result<Hook, Error> {
        let request = RotateHookRequest { keep_old: Some(keep_old.to_owned()) };
        self.change(Method::POST, path::of_resource(Hook::COLLECTION, name, "rotate")?, false, &request).await
    }

    /// Sends one message to the receiver of a hook.
    pub async fn test_hook(&self, name: &str) -> Result<HookResponse, Error> {
        let call = Call::cluster_change(Method::POST, path::of_resource(Hook::COLLECTION, name, "test")?, Bytes::new());
        parse(&self.must_find(&call).await?, false)
    }

    /// The change requests in a namespace and below it, newest first. An empty namespace means all.
    pub fn list_changes(&self, namespace: &str, state: Option<ChangeState>) -> Pages<ChangeRequest> {
        let query = [("namespace", namespace), ("state", state.map_or("", ChangeState::as_str))];
        Pages::new(self.clone(), "/api/v1/changes".to_owned(), &query)
    }

    /// Creates a change request.
    pub async fn create_change(&self, mut draft: DraftRequest) -> Result<ChangeRequest, Error> {
        draft.rollout = draft.rollout.or_else(|| self.rollout.as_deref().cloned());
        // A draft may restore an old value, which can have duplicate keys.
        let path = "/api/v1/changes?duplicates=true".to_owned();
        parse(&self.must_find(&Call::write(Method::POST, path, json(&draft))).await?, true)
    }

    /// Makes all checks of [`Client::create_change`], and stores nothing.
    #[doc(hidden)]
    pub async fn dry_run_change(&self, draft: &DraftRequest) -> Result<ChangeRequest, Error> {
        let path = "/api/v1/changes?dryRun=true&duplicates=true".to_owned();
        Ok(self.put(Call::write(Method::POST, path, json(draft))).await?.now)
    }

    /// Replaces the content of a change request. All approvals become void. With `revision`, only if the change request
    /// still has that one.
    pub async fn update_change(
        &self,
        id: &str,
        mut edit: EditRequest,
        revision: Option<&str>,
    ) -> Result<ChangeRequest, Error> {
        edit.rollout = edit.rollout.or_else(|| self.rollout.as_deref().cloned());
        let path = path::below(ChangeRequest::COLLECTION, id)? + "?duplicates=true";
        let call = Call::write(Method::PUT, path, json(&edit));
        parse(&self.must_find(&if revision.is_some() { call.if_revision(revision) } else { call }).await?, true)
    }

    /// Makes a step of a change request. An unknown id is refused with [`Slug::NotFound`](confman_core::wire::Slug::NotFound).
    pub async fn act_on_change(&self, id: &str, action: ChangeAction) -> Result<ChangeRequest, Error> {
        let (segment, body) = match action {
            ChangeAction::Approve { digest } => ("approve", json(&DigestRequest { digest })),
            ChangeAction::Publish { digest } => ("publish", json(&DigestRequest { digest })),
            ChangeAction::PublishWithoutRollout { digest } => {
                ("publish", json(&PublishRequest { digest, no_rollout: true }))
            }
            ChangeAction::Advance { rollout, stage } => ("advance", json(&AdvanceRequest { rollout, stage })),
            ChangeAction::Abort { reason } => ("abort", json(&AbortRequest { reason })),
            ChangeAction::Confirm => ("confirm", Vec::new()),
            ChangeAction::Revert => ("revert", Vec::new()),
            ChangeAction::Reject => ("reject", Vec::new()),
            ChangeAction::RejectWithReason { reason } => ("reject", json(&RejectRequest { reason: Some(reason) })),
            ChangeAction::Withdraw => ("withdraw", Vec::new()),
            ChangeAction::Comment { text } => ("comments", json(&CommentRequest { text })),
        };
        let path = path::of_resource(ChangeRequest::COLLECTION, id, segment)?;
        parse(&self.must_find(&Call::write(Method::POST, path, body)).await?, true)
    }
}
