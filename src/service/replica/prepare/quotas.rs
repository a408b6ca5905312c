//! Counts the usage of a new quota, before the leader proposes it.
//!
//! The `Clearance` has the count with the last log entry in it. Apply corrects that by the changes since then
//! (`apply/usage.rs`), so the usage is exact.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use confman_core::base::Monotonic;
use confman_core::host::{Host, Work};
use confman_core::model::{Counted, Namespace, View};
use confman_storage::apply::model_view;
use confman_storage::keys::StateView;

/// Counts the entries below a new quota, so that other writes need not wait while apply does. Without a result, apply
/// counts them: for that, the write keeps half of its time.
pub(crate) async fn count_ahead(
    host: &Host,
    view: StateView,
    prefix: &Namespace,
    deadline: Monotonic,
) -> Option<Counted> {
    let upto = view.applied()?.index;
    let prefix = prefix.clone();
    let count = host.offload(Work::Read, move || {
        let state = model_view(&view);
        if state.quota(&prefix).ok()?.is_some() { None } else { state.usage(&prefix).ok() }
    });
    let now = host.clock.now();
    Some(Counted { upto, used: host.until(now.after(deadline.since(now) / 2), count).await?? })
}

/// The erasures that this leader proposes. Apply corrects a count by the old values of later changes, so no erasure may
/// come between the count and its command. Without a count, apply counts by itself.
#[derive(Default)]
pub struct Erasures {
    begun: AtomicU64,
    /// Each running erasure has a clone.
    running: Arc<()>,
}

impl Erasures {
    /// The erasure runs until the result is dropped.
    pub fn begin(&self) -> Arc<()> {
        let running = self.running.clone();
        self.begun.fetch_add(1, Ordering::SeqCst);
        running
    }

    /// The number of erasures so far.
    pub fn count_if_none_runs(&self) -> Option<u64> {
        let begun = self.begun.load(Ordering::SeqCst);
        (Arc::strong_count(&self.running) == 1).then_some(begun)
    }
}
