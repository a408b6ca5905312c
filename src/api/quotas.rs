//! The quotas, as this node has applied them.

use std::sync::Arc;

use super::actor::ApiHandle;
use super::read::{ReadAnswer, ReadError};
use crate::apply::model_view;
use crate::base::{Level, Monotonic};
use crate::host::{Host, Work};
use crate::keys::StateView;
use crate::model::{Counted, Grants, Namespace, QuotaState, View};

impl ApiHandle {
    /// The quota that was set for exactly this namespace.
    pub async fn quota(&self, prefix: &Namespace) -> Result<ReadAnswer<Option<QuotaState>>, ReadError> {
        let (view, prefix) = (self.view()?, prefix.clone());
        let value = self.look(&view, move |view| Ok(view.quota(&prefix)?)).await?;
        Ok(ReadAnswer { applied: view.applied(), value })
    }

    /// All quotas of namespaces that `grants` allow to read.
    pub async fn quotas(&self, grants: Arc<Grants>) -> Result<ReadAnswer<Vec<QuotaState>>, ReadError> {
        let view = self.view()?;
        let value = self.look(&view, move |view| Ok(view.quotas(&grants)?)).await?;
        Ok(ReadAnswer { applied: view.applied(), value })
    }
}

/// Counts the entries below a new quota, so that other writes need not wait while apply does. Without a result, apply
/// counts them: for that, the write keeps half of its time.
pub(super) async fn count_ahead(
    host: &Host,
    view: StateView,
    prefix: &Namespace,
    deadline: Monotonic,
) -> Option<Counted> {
    let (upto, prefix) = (view.applied().filter(|_| view.level() >= Level::REVIEWS)?.index, prefix.clone());
    let count = host.offload(Work::Read, move || {
        let state = model_view(&view);
        if state.quota(&prefix).ok()?.is_some() { None } else { state.usage(&prefix).ok() }
    });
    let now = host.clock.now();
    Some(Counted { upto, used: host.until(now.after(deadline.since(now) / 2), count).await?? })
}
