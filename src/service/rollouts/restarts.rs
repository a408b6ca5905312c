//! Which instances have values that they run only after a restart.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::model::Namespace;
use confman_core::wire::instance::RESTART_KEYS_MAX;

use super::collected::CollectedReports;

/// The instances that need a restart, in the namespaces where they name the same keys.
#[derive(Default)]
pub(crate) struct Restarts {
    pub namespaces: Vec<Namespace>,
    pub waiting: u64,
    /// All live instances of these namespaces.
    pub instances: u64,
}

/// The keys of the map are those that the instances name.
pub(super) fn by_keys(collected: &CollectedReports) -> BTreeMap<Vec<String>, Restarts> {
    let alive: Vec<_> =
        collected.instances.iter().filter(|(_, processes)| processes.alive().next().is_some()).collect();
    let mut all = BTreeMap::<_, Restarts>::new();
    for instances in alive.chunk_by(|(one, _), (other, _)| one.namespace == other.namespace) {
        let keys = first_keys(instances.iter().flat_map(|(_, processes)| processes.restart_keys()));
        if keys.is_empty() {
            continue;
        }
        let waiting = instances.iter().filter(|(_, processes)| processes.restart_keys().next().is_some());
        let restarts = all.entry(keys).or_default();
        restarts.namespaces.push(instances[0].0.namespace.clone());
        restarts.waiting += waiting.count() as u64;
        restarts.instances += instances.len() as u64;
    }
    all
}

/// The keys that are shown, in their order.
pub(super) fn first_keys<'a>(keys: impl Iterator<Item = &'a String>) -> Vec<String> {
    BTreeSet::from_iter(keys).into_iter().take(RESTART_KEYS_MAX).cloned().collect()
}
