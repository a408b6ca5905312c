//! What the Apply actors of a node tell its router about Raft groups.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use confman_core::base::{GroupId, HeardTime};
use confman_core::model::Registry;
use tokio::sync::Notify;

use crate::keys::meta::Summary;

/// An Apply actor updates these before readers can see its new state. Cheap to clone.
#[derive(Clone, Default)]
pub struct GroupSignals {
    /// The latest log time of any group. A cluster that has never been split does not need it.
    pub heard: HeardTime,
    /// Wakes the requests that must look at their routes again.
    pub split_or_stall: Arc<Notify>,
    pub registry_changed: Arc<Notify>,
    splits: Arc<AtomicUsize>,
}

impl GroupSignals {
    /// The number of switches that this node has applied.
    pub fn splits(&self) -> usize {
        self.splits.load(Ordering::Acquire)
    }
}

/// Sends the signals of one Apply actor.
pub(super) struct Signaller {
    signals: GroupSignals,
    group: GroupId,
    /// The last registry that was signalled.
    registry: Arc<Registry>,
}

impl Signaller {
    pub fn new(signals: GroupSignals, group: GroupId) -> Signaller {
        Signaller { signals, group, registry: Arc::default() }
    }

    pub fn signal(&mut self, Summary { registry, log_time, .. }: &Summary) {
        if registry.is_unused() && self.registry.is_unused() {
            return;
        }
        self.signals.heard.raise(*log_time);
        if self.group == GroupId::MAIN && !Arc::ptr_eq(&self.registry, registry) {
            self.registry = registry.clone();
            if self.signals.splits.swap(registry.groups.len(), Ordering::AcqRel) != registry.groups.len() {
                self.signals.split_or_stall.notify_waiters();
            }
            self.signals.registry_changed.notify_waiters();
        }
    }
}
