//! Operations on instances and rolling changes.

use std::sync::Arc;

use confman_core::base::limits::PAGE_ITEMS_MAX;
use confman_core::wire::{InstanceList, Rollout};

use super::call::Call;
use super::operations::parse;
use super::{Client, Error, path};

impl Client {
    /// A client whose new and edited drafts get these stages, or with `None` lose theirs. The edits of other clients keep
    /// the stages of a draft. The member `rollout` of a request takes precedence.
    pub fn with_rollout(&self, rollout: Option<Rollout>) -> Client {
        Client { rollout: Some(Arc::new(rollout)), ..self.clone() }
    }

    /// All instances of a namespace.
    pub async fn instances(&self, namespace: &str) -> Result<InstanceList, Error> {
        self.all_instances(&path::below("instances", namespace)?).await
    }

    /// All canaries of the current or last rollout of a change request.
    pub async fn canaries(&self, id: &str) -> Result<InstanceList, Error> {
        self.all_instances(&path::of_resource("changes", id, "instances")?).await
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
