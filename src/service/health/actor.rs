//! The Health actor. A node has one, however many replicas it has.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use confman_consensus::raft::RaftRole;
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, Monotonic, NodeId};
use confman_core::host::Host;
use confman_core::metrics::WeakChecks;
use confman_core::wire::{AlarmKind, Warning};
use tokio::sync::{mpsc, watch};

use super::mismatches::{Alarm, Mismatches};
use super::report::HistoryLimits;
use super::timers::{Overdue, TimerStatus};
use crate::replica::ApiHandle;
use crate::routing::Locator;
use crate::routing::contacts::Contacts;

limits! {
    /// The size of the inbox. Each group has two tasks that report, at most twice a second, and they can wait.
    HEALTH_INBOX_MAX: usize = 64;
    /// How often the actor looks for groups that have stalled, and for new warnings.
    CHECK_INTERVAL: Duration = Duration::from_millis(500);
    /// How often the leader compares the states of all members.
    pub(super) COMPARE_EVERY: Duration = Duration::from_secs(10);
}

/// What the Health actor gets from the configuration and the other parts of its node.
#[derive(Default)]
pub struct HealthOptions {
    pub history: HistoryLimits,
    /// How long all members must have run a version that reads a new level before the cluster uses that level.
    pub finish_upgrade_after: Duration,
    pub checks: WeakChecks,
}

/// The handle of the Health actor. Cheap to clone.
#[derive(Clone)]
pub struct HealthHandle {
    inbox: mpsc::Sender<Msg>,
    view: watch::Receiver<Arc<HealthView>>,
    pub(super) groups: Arc<Locator>,
    pub(super) options: Arc<HealthOptions>,
    pub(super) gauges: Arc<Gauges>,
    pub(super) started: Monotonic,
}

/// Numbers that the next report must have, so they cannot wait in the inbox.
#[derive(Default)]
pub(super) struct Gauges {
    /// See [`HealthHandle::publish_key_set`].
    pub key_set: AtomicU64,
    /// The highest share of a quota that is used, as the bits of an `f64`.
    pub quota_used: AtomicU64,
}

/// What the actor publishes.
#[derive(Clone, Default)]
pub(super) struct HealthView {
    /// They stay until this node restarts.
    pub mismatches: Mismatches,
    pub comparison: Comparison,
    /// These two may have groups that have left this node.
    pub timers: BTreeMap<GroupId, TimerStatus>,
    pub overdue_rollouts: BTreeMap<GroupId, Overdue>,
}

/// The last comparison of all members. It is empty unless this node leads group 0.
#[derive(Clone, Default)]
pub(super) struct Comparison {
    pub alarms: Vec<Alarm>,
    pub log_time_ahead: Option<Warning>,
}

enum Msg {
    /// Somebody has collected reports in which these states differ.
    StatesDiffer(Mismatches),
    Compared(Comparison),
    Timers(GroupId, TimerStatus),
    Rollouts(GroupId, Overdue),
}

impl HealthHandle {
    /// Creates the actor. The caller spawns [`HealthActor::run`].
    pub(crate) fn new(
        groups: &Arc<Locator>,
        contacts: &Arc<Contacts>,
        options: HealthOptions,
    ) -> (HealthHandle, HealthActor) {
        let (inbox, messages) = mpsc::channel(HEALTH_INBOX_MAX.get());
        let (publisher, view) = watch::channel(Arc::default());
        let health = HealthHandle {
            inbox,
            view,
            groups: groups.clone(),
            options: Arc::new(options),
            gauges: Arc::default(),
            started: groups.host().clock.now(),
        };
        let actor = HealthActor {
            health: health.clone(),
            contacts: contacts.clone(),
            messages,
            publisher,
            stalled: BTreeSet::new(),
            logged_warnings: BTreeSet::new(),
            logged_clocks: Vec::new(),
        };
        (health, actor)
    }

    /// The replica of group 0.
    pub(super) fn main(&self) -> &ApiHandle {
        self.groups.main()
    }

    pub(super) fn host(&self) -> &Host {
        self.groups.host()
    }

    pub(super) fn view(&self) -> Arc<HealthView> {
        self.view.borrow().clone()
    }

    /// Sets the digest of all API keys that this node knows. Members with different digests raise an alarm.
    pub fn publish_key_set(&self, digest: u64) {
        self.gauges.key_set.store(digest, Ordering::Relaxed);
    }

    /// Replaces the timers of a group that need a person.
    pub async fn report_timers(&self, group: GroupId, status: TimerStatus) {
        if self.view().timers.get(&group) != Some(&status) {
            self.send(Msg::Timers(group, status)).await;
        }
    }

    /// Replaces the rollouts of a group whose next step is overdue.
    pub(crate) async fn report_rollouts(&self, group: GroupId, overdue: Overdue) {
        if self.view().overdue_rollouts.get(&group) != Some(&overdue) {
            self.send(Msg::Rollouts(group, overdue)).await;
        }
    }

    /// Records mismatches, and returns them with all earlier ones.
    pub(super) async fn record_mismatches(&self, mut found: Mismatches) -> Vec<Alarm> {
        if !found.is_empty() {
            self.send(Msg::StatesDiffer(found.clone())).await;
        }
        found.extend(self.view().mismatches.clone());
        found.into_values().collect()
    }

    async fn send(&self, message: Msg) {
        // The actor ends only with its node.
        let _ = self.inbox.send(message).await;
    }

    /// Compares the members while this node leads, so that their differences are logged even if nobody asks.
    async fn compare_members(self) {
        loop {
            self.host().sleep(COMPARE_EVERY.get()).await;
            let mut comparison = Comparison::default();
            if self.main().members().role == RaftRole::Leader {
                let cluster = self.cluster().await;
                comparison.log_time_ahead = self.log_time_ahead(&cluster.members);
                comparison.alarms = cluster.alarms;
            }
            self.send(Msg::Compared(comparison)).await;
        }
    }
}

/// Remembers what needs an operator, logs each condition when it begins, and ends the watches of groups that stall.
pub struct HealthActor {
    health: HealthHandle,
    contacts: Arc<Contacts>,
    messages: mpsc::Receiver<Msg>,
    publisher: watch::Sender<Arc<HealthView>>,
    /// The groups that got no changes at the last check.
    stalled: BTreeSet<GroupId>,
    /// The kinds of the warnings at the last check.
    logged_warnings: BTreeSet<String>,
    /// The nodes with wrong clocks in the last comparison.
    logged_clocks: Vec<NodeId>,
}

impl HealthActor {
    /// Runs as long as the node.
    pub async fn run(mut self) {
        let host = self.health.host().clone();
        host.spawn("state-comparison", self.health.clone().compare_members());
        loop {
            let next_check = host.clock.now().next_multiple(CHECK_INTERVAL.get());
            while let Some(Some(message)) = host.until(next_check, self.messages.recv()).await {
                self.handle(message);
            }
            // A node that waits to be added has no data.
            if self.health.main().is_initialized() {
                self.check_stalls();
                self.log_new_warnings();
            }
        }
    }

    fn handle(&mut self, message: Msg) {
        let node = self.health.main().identity().node;
        let mut view = HealthView::clone(&self.health.view());
        match message {
            Msg::StatesDiffer(found) => {
                for (mismatch, alarm) in found {
                    view.mismatches.entry(mismatch).or_insert_with(|| {
                        tracing::error!(node = node.0, group = mismatch.group.0, "{}", alarm.detail);
                        alarm
                    });
                }
            }
            Msg::Compared(comparison) => {
                let clocks = comparison.alarms.iter().find(|alarm| alarm.kind == AlarmKind::ClocksDiffer);
                if let Some(alarm) = clocks.filter(|alarm| alarm.nodes != self.logged_clocks) {
                    tracing::warn!(node = node.0, "{}", alarm.detail);
                }
                self.logged_clocks = clocks.map(|alarm| alarm.nodes.clone()).unwrap_or_default();
                view.comparison = comparison;
            }
            Msg::Timers(group, status) => {
                view.timers.insert(group, status);
            }
            Msg::Rollouts(group, overdue) => {
                view.overdue_rollouts.insert(group, overdue);
            }
        }
        self.publisher.send_replace(Arc::new(view));
    }

    fn check_stalls(&mut self) {
        let groups = &self.health.groups;
        let stalled: BTreeSet<_> = groups.registry().ids().filter(|group| self.contacts.is_stalled(*group)).collect();
        for group in stalled.difference(&self.stalled) {
            tracing::warn!(stale_group = group.0, "this node gets no changes: its data is stale");
        }
        for group in self.stalled.difference(&stalled) {
            tracing::info!(stale_group = group.0, "this node gets changes again");
        }
        if !stalled.is_subset(&self.stalled) {
            groups.split_or_stall().notify_waiters();
        }
        self.stalled = stalled;
    }

    fn log_new_warnings(&mut self) {
        let warnings = self.health.own_warnings();
        for warning in warnings.iter().filter(|warning| !self.logged_warnings.contains(&warning.kind)) {
            tracing::warn!("{}", warning.detail);
        }
        self.logged_warnings = warnings.into_iter().map(|warning| warning.kind).collect();
    }
}
