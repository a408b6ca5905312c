//! The task that looks after the health of this node.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use confman_core::base::limits::limits;

use super::services::Services;

limits! {
    /// How often the node looks for groups that have stalled.
    CHECK_INTERVAL: Duration = Duration::from_millis(500);
}

impl Services {
    /// Ends the watches of groups that stall, logs them and all troubles, and drops old reports of instances. Runs
    /// as long as the node.
    pub async fn watch_health(self: Arc<Self>) {
        let host = self.groups.host();
        let mut known = BTreeSet::new();
        let mut logged = BTreeSet::new();
        loop {
            host.clock.sleep_until(host.clock.now().next_multiple(CHECK_INTERVAL.get())).await;
            self.rollouts.table().expire(host.clock.now());
            self.groups.replicas().iter().for_each(|replica| replica.shared.rolling.forget_unused());
            // A node that waits to be added has no data.
            if !self.groups.main().is_initialized() {
                continue;
            }
            let stalled: BTreeSet<_> =
                self.groups.registry().ids().filter(|group| self.contacts.is_stalled(*group)).collect();
            for group in stalled.difference(&known) {
                tracing::warn!(stale_group = group.0, "this node gets no changes: its data is stale");
            }
            for group in known.difference(&stalled) {
                tracing::info!(stale_group = group.0, "this node gets changes again");
            }
            if !stalled.is_subset(&known) {
                self.groups.split_or_stall().notify_waiters();
            }
            known = stalled;
            let warnings = self.main().own_warnings();
            for warning in warnings.iter().filter(|warning| !logged.contains(&warning.kind)) {
                tracing::warn!("{}", warning.detail);
            }
            logged = warnings.into_iter().map(|warning| warning.kind).collect();
        }
    }
}
