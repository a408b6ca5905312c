//! Counts the usage of a new quota, before the leader proposes it.

use crate::apply::model_view;
use crate::base::{Level, Monotonic};
use crate::host::{Host, Work};
use crate::keys::StateView;
use crate::model::{Counted, Namespace, View};

/// Counts the entries below a new quota, so that other writes need not wait while apply does. Without a result, apply
/// counts them: for that, the write keeps half of its time.
pub(in crate::api) async fn count_ahead(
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
