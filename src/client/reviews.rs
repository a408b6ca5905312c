//! Operations on policies, change requests and hooks.

use bytes::Bytes;
use http::Method;
use serde::de::DeserializeOwned;

use super::call::Call;
use super::operations::{json, parse};
use super::{Client, Deleted, Error, Pages, path};
use crate::wire::{
    ChangeDetails, ChangeRequest, ChangeState, CommentRequest, DigestRequest, DraftRequest, EditRequest, EntryName,
    Extended, Hook, HookExtras, HookResponse, Policy, PolicyCheck, PolicyExtras, RotateHookRequest, SetHookRequest,
    SetPolicyRequest, SkipMessageRequest, Warnings,
};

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

impl Resource for ChangeDetails {
    const COLLECTION: &'static str = ChangeRequest::COLLECTION;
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

    /// Without `force`, a schema that refuses current values is refused.
    pub async fn set_policy(&self, prefix: &str, policy: &SetPolicyRequest, force: bool) -> Result<Policy, Error> {
        self.change(Method::PUT, path::below(Policy::COLLECTION, prefix)?, force, policy).await
    }

    /// Like [`Client::set_policy`], with all members. With `revision`, only if the policy still has that one.
    pub async fn replace_policy(
        &self,
        prefix: &str,
        policy: &Extended<SetPolicyRequest, PolicyExtras>,
        revision: Option<&str>,
        force: bool,
    ) -> Result<Extended<Extended<Policy, PolicyExtras>, Warnings>, Error> {
        let path = path::below(Policy::COLLECTION, prefix)? + if force { "?force=true" } else { "" };
        let call = Call::cluster_change(Method::PUT, path, json(policy));
        parse(&self.must_find(&if revision.is_some() { call.if_revision(revision) } else { call }).await?, true)
    }

    /// Like [`Client::check_policy`], with the warnings.
    pub async fn examine_policy(&self, prefix: &str) -> Result<Option<Extended<PolicyCheck, Warnings>>, Error> {
        self.read(path::of_resource(Policy::COLLECTION, prefix, "check")?).await
    }

    /// The current values that the schemas of a policy refuse. `None` if the prefix has no policy.
    pub async fn check_policy(&self, prefix: &str) -> Result<Option<PolicyCheck>, Error> {
        self.read(path::of_resource(Policy::COLLECTION, prefix, "check")?).await
    }

    /// Only the result that creates the hook contains its secret.
    pub async fn set_hook(&self, name: &str, hook: &SetHookRequest) -> Result<Hook, Error> {
        self.change(Method::PUT, path::below(Hook::COLLECTION, name)?, false, hook).await
    }

    /// Like [`Client::set_hook`], with all members.
    pub async fn replace_hook(
        &self,
        name: &str,
        hook: &Extended<SetHookRequest, HookExtras>,
    ) -> Result<Extended<Hook, HookExtras>, Error> {
        self.change(Method::PUT, path::below(Hook::COLLECTION, name)?, false, hook).await
    }

    /// Gives up the message of a revision that a hook fails to deliver, by default that of its last failure.
    pub async fn skip_message(&self, name: &str, revision: Option<&str>) -> Result<Hook, Error> {
        let request = SkipMessageRequest { revision: revision.map(str::to_owned) };
        self.change(Method::POST, path::of_resource(Hook::COLLECTION, name, "skip")?, false, &request).await
    }

    /// Gives a hook a new secret, which the result contains. The old one signs too for a time like `24h`.
    pub async fn rotate_hook(&self, name: &str, keep_old: &str) -> Result<Hook, Error> {
        let request = RotateHookRequest { keep_old: Some(keep_old.to_owned()) };
        self.change(Method::POST, path::of_resource(Hook::COLLECTION, name, "rotate")?, false, &request).await
    }

    /// Sends one message to the receiver of a hook.
    pub async fn test_hook(&self, name: &str) -> Result<HookResponse, Error> {
        let call = Call::cluster_change(Method::POST, path::of_resource(Hook::COLLECTION, name, "test")?, Bytes::new());
        parse(&self.must_find(&call).await?, false)
    }

    /// The change requests in a namespace and below it, newest first. An empty namespace means all.
    pub fn changes(&self, namespace: &str, state: Option<ChangeState>) -> Pages<ChangeRequest> {
        self.changes_as(namespace, state)
    }

    pub(crate) fn changes_as<R: Resource>(&self, namespace: &str, state: Option<ChangeState>) -> Pages<R> {
        let query = [("namespace", namespace), ("state", state.map_or("", ChangeState::as_str))];
        Pages::new(self.clone(), "/api/v1/changes".to_owned(), &query)
    }

    /// Creates a change request.
    pub async fn propose(&self, draft: &DraftRequest) -> Result<ChangeRequest, Error> {
        let path = format!("/api/v1/changes{}", duplicates(draft));
        parse(
            &self.must_find(&Call::write(Method::POST, path, json(&Extended::new(draft, &*self.draft_extras)))).await?,
            true,
        )
    }

    /// Makes a step of a change request. An unknown id is refused with [`Slug::NotFound`](crate::wire::Slug::NotFound).
    pub async fn review(&self, id: &str, step: ChangeStep) -> Result<ChangeRequest, Error> {
        Ok(self.review_in_detail(id, step).await?.change.base)
    }

    /// Like [`ChangeStep::Edit`]. The operations on the entries `keep` remain unchanged. With `revision`, only if the change
    /// request still has that one.
    pub async fn edit_change(
        &self,
        id: &str,
        draft: &DraftRequest,
        keep: &[(String, String)],
        revision: Option<&str>,
    ) -> Result<ChangeDetails, Error> {
        let DraftRequest { reason, ops, compare, publish_at, confirm_within } = draft.clone();
        let keep = keep.iter().cloned().map(|(namespace, key)| EntryName { namespace, key }).collect();
        let body = json(&Extended::new(
            EditRequest { reason, ops, keep, compare, publish_at, confirm_within },
            &*self.draft_extras,
        ));
        let call = Call::write(Method::PUT, path::below(ChangeRequest::COLLECTION, id)? + duplicates(draft), body);
        parse(&self.must_find(&if revision.is_some() { call.if_revision(revision) } else { call }).await?, true)
    }

    /// Like [`Client::review`], with all members.
    pub async fn review_in_detail(&self, id: &str, step: ChangeStep) -> Result<ChangeDetails, Error> {
        let post = |what, body: Vec<u8>| {
            path::of_resource(ChangeRequest::COLLECTION, id, what).map(|path| Call::write(Method::POST, path, body))
        };
        let call = match step {
            ChangeStep::Edit(draft) => return self.edit_change(id, &draft, &[], None).await,
            ChangeStep::Approve(digest) => post("approve", json(&DigestRequest { digest }))?,
            ChangeStep::Publish(digest) => post("publish", json(&DigestRequest { digest }))?,
            ChangeStep::Confirm => post("confirm", Vec::new())?,
            ChangeStep::Revert => post("revert", Vec::new())?,
            ChangeStep::Reject => post("reject", Vec::new())?,
            ChangeStep::Comment(text) => post("comments", json(&CommentRequest { text }))?,
        };
        parse(&self.must_find(&call).await?, true)
    }
}

/// A draft may restore an old value, which can have duplicate keys.
fn duplicates(draft: &DraftRequest) -> &'static str {
    if draft.ops.iter().any(super::operations::has_old_value) { "?duplicates=true" } else { "" }
}
