//! The rolling change requests of a replica, decoded once for all polls. Each has the names of thousands of canaries.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use confman_core::base::LogId;
use confman_core::host::StoreError;
use confman_core::model::{ChangeRequest, Erasure, OpenChange, Resource, View};
use confman_storage::apply::model_view;
use confman_storage::keys::StateView;

/// The decoded change requests that are rolling out, by their ids. All polls share this cache, so it has a lock.
#[derive(Default)]
pub(crate) struct RollingChanges(Mutex<BTreeMap<String, Known>>);

#[derive(Default)]
struct Known {
    /// The version at the last revision that was read.
    latest: Option<(Option<LogId>, Version)>,
    /// The change request of a version, unless it is stale.
    decoded: Option<(Version, Option<Arc<ChangeRequest>>)>,
    /// Whether it was read since the last call of [`RollingChanges::forget_unused`].
    is_used: bool,
}

/// A change request and its entries are the same in two states with equal versions.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Version {
    last_step: Option<LogId>,
    last_write: Option<LogId>,
    last_erasure: Option<LogId>,
}

impl RollingChanges {
    /// The last write to one of the namespaces of a change request.
    pub fn last_write(&self, view: &StateView, id: &str) -> Result<Option<LogId>, StoreError> {
        Ok(self.version(view, id)?.last_write)
    }

    /// Returns `None` if the change request is stale.
    pub fn get(&self, view: &StateView, id: &str) -> Result<Option<Arc<ChangeRequest>>, StoreError> {
        let version = self.version(view, id)?;
        if let Some((decoded_at, change)) = self.with_known(id, |known| known.decoded.clone())
            && decoded_at == version
        {
            return Ok(change);
        }
        let state = model_view(view);
        let Some(record) = state.resource(ChangeRequest::KIND.byte, id)? else { return Ok(None) };
        let change: ChangeRequest = record.body();
        let change = (!change.is_stale(&state)?).then(|| Arc::new(change));
        self.with_known(id, |known| known.decoded = Some((version, change.clone())));
        Ok(change)
    }

    /// The node calls this about every second.
    pub fn forget_unused(&self) {
        self.lock().retain(|_, known| std::mem::take(&mut known.is_used));
    }

    fn version(&self, view: &StateView, id: &str) -> Result<Version, StoreError> {
        if let Some((read_at, version)) = self.with_known(id, |known| known.latest)
            && read_at == view.applied()
        {
            return Ok(version);
        }
        let state = model_view(view);
        let last_erasure = state.resource(Erasure::KIND.byte, Erasure::NAME)?.map(|record| record.revision);
        let mut version = Version { last_erasure, ..Version::default() };
        if let Some(open) = state.resource(OpenChange::KIND.byte, id)? {
            version.last_step = Some(open.revision);
            for namespace in &open.namespaces {
                version.last_write = version.last_write.max(view.list_changed(Some(namespace))?);
            }
        }
        self.with_known(id, |known| known.latest = Some((view.applied(), version)));
        Ok(version)
    }

    fn with_known<T>(&self, id: &str, access: impl FnOnce(&mut Known) -> T) -> T {
        let mut all = self.lock();
        let known = all.entry(id.to_owned()).or_default();
        known.is_used = true;
        access(known)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Known>> {
        self.0.lock().expect("no holder of this lock can panic")
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use crate::testing::World;

    #[test]
    fn the_replica_of_group_0_forgets_a_change_that_nobody_reads() {
        let world = World::new();
        let node = world.node(1);
        node.host.spawn("expiry", node.services.clone().expire());
        let rolling = &node.api.shared.rolling;
        rolling.last_write(&node.api.view().unwrap(), "1").unwrap();
        assert_eq!(rolling.lock().len(), 1);
        world.run(node.host.sleep(Duration::from_secs(2)));
        assert_eq!(rolling.lock().len(), 0);
    }
}
