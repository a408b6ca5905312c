//! Operations on instances and rolling changes.

use std::sync::Arc;

use http::Method;
use serde::Serialize;

use super::call::Call;
use super::operations::{json, parse};
use super::{Client, Error, path};
use crate::base::limits::PAGE_ITEMS_MAX;
use crate::wire::{AbortRequest, AdvanceRequest, ChangeDetails, DraftExtras, InstanceList, PublishRequest, Rollout};

impl Client {
    /// A client whose new and edited drafts get these stages, or with `None` lose theirs. The edits of other clients keep
    /// the stages of a draft.
    pub fn with_rollout(&self, rollout: Option<Rollout>) -> Client {
        Client { draft_extras: Arc::new(DraftExtras { rollout: Some(rollout) }), ..self.clone() }
    }

    /// All instances of a namespace.
    pub async fn instances(&self, namespace: &str) -> Result<InstanceList, Error> {
        self.all_instances(&path::below("instances", namespace)?).await
    }

    /// All canaries of the current or last rollout of a change request.
    pub async fn canaries(&self, id: &str) -> Result<InstanceList, Error> {
        self.all_instances(&path::of_resource("changes", id, "instances")?).await
    }

    /// Passes a stage without evidence. `rollout` and `stage` are those of the progress of the change request.
    pub async fn advance(&self, id: &str, rollout: &str, stage: u64) -> Result<ChangeDetails, Error> {
        self.step(id, "advance", &AdvanceRequest { rollout: rollout.to_owned(), stage }).await
    }

    /// Makes a rolling change request a draft again.
    pub async fn abort(&self, id: &str, reason: &str) -> Result<ChangeDetails, Error> {
        self.step(id, "abort", &AbortRequest { reason: reason.to_owned() }).await
    }

    /// Like [`ChangeStep::Publish`](super::ChangeStep::Publish), without any stage. It requires the role publisher.
    pub async fn publish_without_rollout(&self, id: &str, digest: &str) -> Result<ChangeDetails, Error> {
        self.step(id, "publish", &PublishRequest { digest: digest.to_owned(), no_rollout: true }).await
    }

    async fn step(&self, id: &str, what: &str, body: &impl Serialize) -> Result<ChangeDetails, Error> {
        parse(
            &self.must_find(&Call::write(Method::POST, path::of_resource("changes", id, what)?, json(body))).await?,
            true,
        )
    }

    async fn all_instances(&self, path: &str) -> Result<InstanceList, Error> {
        let first = format!("{path}?limit={PAGE_ITEMS_MAX}");
        let mut all: InstanceList = parse(&self.must_find(&Call::read_state(first.clone())).await?, false)?;
        while let Some(cursor) = all.pagination.next_cursor.take() {
            let call = Call::read_state(format!("{first}&cursor={}", path::escaped(&cursor)));
            let page: InstanceList = parse(&self.must_find(&call).await?, false)?;
            all.items.extend(page.items);
            all.unreachable.extend(page.unreachable);
            all.pagination = page.pagination;
        }
        all.unreachable.sort_unstable();
        all.unreachable.dedup();
        Ok(all)
    }
}
