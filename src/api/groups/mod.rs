//! All Raft groups, as one node sees them. Each node has group 0 with the registry, so it can route any request. It uses
//! its own replica of a group if it has one, and is a gateway to the replicas on other nodes otherwise.
//!
//! | file | content |
//! |---|---|
//! | here | the replicas on this node, and how new a read must be in each group |
//! | `write` | routes writes, and orders them in time |
//! | `read` | reads of one namespace |
//! | `gateway` | asks a replica, on whichever node |
//! | `replica` | the questions, and how a replica answers them |
//! | `streams` | answers that are longer than a frame |
//! | `state` | sends the whole state of a replica |
//! | `lists`, `audit` | reads over several groups |
//! | `audit_search` | the audit events that match a filter |
//! | `tree` | the entries of many namespaces with one index, and the wait for its change |
//! | `secrets` | the keyring: its creation, its rotation, and who can open it |
//! | `violations` | checks of current entries against schemas |
//! | `resources` | reads of policies, change requests and hooks |
//! | `backup` | a backup of all groups at one moment |
//! | `changes`, `watcher` | watches over several groups, and across splits |
//! | `age` | the age of what this node shows of each group |
//! | `status` | the state of the groups, for operators |

mod age;
mod approvals;
mod audit;
pub(super) mod audit_search;
mod backup;
mod changes;
mod erasure;
mod gateway;
pub(super) mod inherited;
pub(super) mod lists;
mod read;
pub(super) mod replica;
mod resources;
mod secrets;
mod state;
mod status;
pub(super) mod streams;
mod tree;
pub(super) mod violations;
mod watcher;
mod write;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;
use tokio::sync::futures::OwnedNotified;

use self::streams::OpenStreams;
use super::service::hooks::HookTable;
use super::service::search::SearchTurn;
use super::{Age, ApiHandle, Freshness, ReadError, Readiness, Staleness};
use crate::apply::ApplyHandle;
use crate::base::{GroupId, HeardTime, Level, LogId, Monotonic, NodeId, VersionVector};
use crate::host::{BoxFuture, Host};
use crate::keys::meta::Summary;
use crate::model::Registry;
use crate::watch::Hub;

pub use read::{EntryPage, EntryQuery};
pub use resources::{Found, ResourcePage, ResourceQuery};
pub use secrets::KeyStatus;
pub use state::{OpenState, SentState};
pub use status::GroupView;
pub use tree::Tree;
pub use watcher::GroupWatcher;

/// The groups of a cluster. Cheap to clone.
#[derive(Clone)]
pub struct Groups {
    pub(super) main: ApiHandle,
}

/// Executes an HTTP request on a replica. Request and response are in the encoding of `http/request/relay.rs`.
type Relay = Box<dyn Fn(ApiHandle, Bytes) -> BoxFuture<'static, Result<Bytes, ReadError>> + Send + Sync>;

/// What a node knows about the groups other than group 0.
#[derive(Default)]
pub(super) struct GroupTable {
    heard: HeardTime,
    /// See [`Groups::splits`].
    splits: AtomicUsize,
    /// Wakes all watchers, when a split was applied or a group has stalled.
    split_or_stall: Arc<Notify>,
    registry_changed: Arc<Notify>,
    rows: Mutex<BTreeMap<GroupId, GroupRow>>,
    streams: OpenStreams,
    pub hooks: HookTable,
    pub search: SearchTurn,
    waits: tree::Waits,
    pub rollouts: super::rollouts::RolloutTable,
    relay: OnceLock<Relay>,
    has_caught_up: AtomicBool,
    watches_ended: AtomicBool,
}

#[derive(Default)]
struct GroupRow {
    replica: Option<ApiHandle>,
    open_state: Option<OpenState>,
    readied: Readied,
    /// The newest version that this node may have shown without its replica. It never shows an older state.
    seen: Option<LogId>,
    /// Whether `seen` covers what the node showed before its start. Until then, reads from other nodes are linearizable.
    knows_seen: bool,
    /// The node to ask next.
    contact: Option<NodeId>,
    /// Whether the last node that was asked failed, was stale, or knew no leader.
    is_cut_off: bool,
    /// When that was last not so.
    led_at: Monotonic,
    /// When such a node last answered, and the age of its answer.
    stale_answer: Option<(Monotonic, Age)>,
    /// For watchers, while this node has no replica.
    remote_hub: Option<Hub>,
}

/// How far a node is with its first replica of a group. It is sent between nodes, so the order of variants is fixed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Readied {
    #[default]
    No,
    /// It has copied the rows, and keeps up with group 0.
    Prepared,
    /// It has the state at the switch on disk.
    Made,
}

/// How new a read must be, in any group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Wanted {
    pub versions: VersionVector,
    pub linearizable: bool,
    /// See [`Freshness::timeout`].
    pub timeout: Option<Duration>,
}

impl Wanted {
    /// For a later step of the same read, which names its own time or position.
    pub(super) fn only_timeout(&self) -> Wanted {
        Wanted { timeout: self.timeout, ..Wanted::default() }
    }

    /// The requirements on one group. A client that names only versions of other groups may have written to this one
    /// too, so its read is linearizable.
    pub fn of(&self, group: GroupId) -> Freshness<'static> {
        let min_version = self.versions.get(group);
        let linearizable = self.linearizable || (min_version.is_none() && !self.versions.is_empty());
        Freshness { min_version, linearizable, timeout: self.timeout, ..Freshness::default() }
    }
}

impl GroupTable {
    pub fn new(heard: HeardTime) -> GroupTable {
        GroupTable { heard, ..GroupTable::default() }
    }
}

impl ApiHandle {
    /// The groups of the cluster, if this is the handle of group 0.
    pub fn groups(&self) -> Groups {
        Groups { main: self.clone() }
    }
}

impl Groups {
    pub fn main(&self) -> &ApiHandle {
        &self.main
    }

    pub(super) fn table(&self) -> &GroupTable {
        &self.main.shared.groups
    }

    pub(super) fn host(&self) -> &Host {
        &self.main.shared.host
    }

    fn rows(&self) -> MutexGuard<'_, BTreeMap<GroupId, GroupRow>> {
        self.table().rows.lock().expect("no holder of this lock can panic")
    }

    fn with_row<T>(&self, group: GroupId, access: impl FnOnce(&mut GroupRow) -> T) -> T {
        access(self.rows().entry(group).or_default())
    }

    /// Follows the log time of a replica, and the registry if it is of group 0.
    pub fn listen_to(&self, apply: &ApplyHandle) {
        let (table, is_main) = (self.main.shared.groups.clone(), apply.group() == GroupId::MAIN);
        let mut known = Arc::default();
        apply.listen(move |Summary { registry, log_time, .. }| {
            if registry.is_unused() {
                return;
            }
            table.heard.raise(*log_time);
            if is_main && !Arc::ptr_eq(&known, registry) {
                known = registry.clone();
                if table.splits.swap(registry.groups.len(), Ordering::AcqRel) != registry.groups.len() {
                    table.split_or_stall.notify_waiters();
                }
                table.registry_changed.notify_waiters();
            }
        });
    }

    /// The number of switches that this node has applied. If it is the same after a read as before, the read has used
    /// the routes that belong to its state.
    pub fn splits(&self) -> usize {
        self.table().splits.load(Ordering::Acquire)
    }

    pub fn registry(&self) -> Arc<Registry> {
        self.main.shared.backend.state.view().registry().clone()
    }

    /// The format level of the cluster, by the state of this node.
    pub fn level(&self) -> Level {
        self.main.shared.backend.state.view().level()
    }

    /// Completes at the first change of the registry after this call.
    pub fn registry_changed(&self) -> OwnedNotified {
        self.table().registry_changed.clone().notified_owned()
    }

    /// Waits until this node knows the groups of these versions. Fails if one does not exist.
    pub async fn learn(&self, versions: &VersionVector, timeout: Option<Duration>) -> Result<(), ReadError> {
        let is_new = |version: &LogId| version.group() != GroupId::MAIN && !self.registry().has(version.group());
        while let Some(version) = versions.iter().find(is_new) {
            match self.main.fresh(&Freshness { min_version: Some(version), timeout, ..Freshness::default() }).await {
                Ok(()) | Err(ReadError::OtherGroup { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    pub fn add_replica(&self, replica: &ApiHandle, open_state: OpenState) {
        replica.shared.vault.get_or_init(|| self.vault().clone());
        replica.shared.parent.get_or_init(|| self.main.shared.backend.state.clone());
        self.with_row(replica.identity().group, |row| {
            (row.replica, row.open_state) = (Some(replica.clone()), Some(open_state))
        });
    }

    pub fn remove_replica(&self, group: GroupId) {
        self.note_seen(group, None);
        self.with_row(group, |row| (row.replica, row.open_state) = (None, None));
    }

    pub fn set_readied(&self, group: GroupId, readied: Readied) {
        self.with_row(group, |row| row.readied = readied);
    }

    /// Records that this node has shown nothing of a group before its start that is newer than what it knows now.
    pub fn set_knows_seen(&self, group: GroupId) {
        self.with_row(group, |row| (row.knows_seen, row.led_at) = (true, self.host().clock.now()));
    }

    /// Sets the function that executes the HTTP requests of gateways.
    pub fn set_relay(&self, relay: Relay) {
        self.table().relay.get_or_init(|| relay);
    }

    /// The replicas on this node, except that of group 0.
    pub fn replicas(&self) -> Vec<ApiHandle> {
        self.rows().values().filter_map(|row| row.replica.clone()).collect()
    }

    /// The replica on this node, if it can answer.
    fn readable(&self, group: GroupId) -> Option<ApiHandle> {
        let replica = self.rows().get(&group)?.replica.clone()?;
        let is_born = |api: &ApiHandle| api.view().is_ok_and(|view| view.registry().has(group));
        (is_born(&replica) && is_born(&self.main)).then_some(replica)
    }

    /// The replica that this node uses for its own clients. A replica that is joining or leaving may lag.
    pub fn local(&self, group: GroupId) -> Option<ApiHandle> {
        if group == GroupId::MAIN {
            return Some(self.main.clone());
        }
        let replica = self.readable(group).filter(|_| self.is_staying_voter(group))?;
        (replica.shared.backend.state.status().applied >= self.with_row(group, |row| row.seen)).then_some(replica)
    }

    fn is_staying_voter(&self, group: GroupId) -> bool {
        let node = &self.main.identity().node;
        self.registry()
            .groups
            .get(&group)
            .is_some_and(|it| it.target.contains(node) && it.members.voters.contains(node))
    }

    /// The newest version of a group that this node may have shown without its replica.
    pub(crate) fn seen(&self, group: GroupId) -> Option<LogId> {
        self.with_row(group, |row| row.seen)
    }

    /// Returns the newest version of a group that this node may have shown, including this one.
    fn note_seen(&self, group: GroupId, version: Option<LogId>) -> Option<LogId> {
        self.with_row(group, |row| {
            let applied = row.replica.as_ref().and_then(|replica| replica.shared.backend.state.status().applied);
            row.seen = row.seen.max(version).max(applied);
            row.seen
        })
    }

    /// Like [`ApiHandle::ready`]. After its start, a node must also have caught up in each group in which it votes:
    /// otherwise a rolling restart could stop a second voter too early. A group without a majority does not count.
    pub fn ready(&self) -> Readiness {
        let (readiness, has_caught_up) = (self.main.ready(), &self.table().has_caught_up);
        if matches!(readiness, Readiness::Ready { .. }) && !has_caught_up.load(Ordering::Relaxed) {
            let is_stranded = |group| {
                let replica = self.rows().get(&group).and_then(|row| row.replica.clone());
                replica.is_some_and(|replica| replica.shared.backend.status.borrow().is_stranded)
            };
            let has_started = |it: ApiHandle| it.members().caught_up && it.age().staleness != Staleness::Unconfirmed;
            let lags = |group| {
                self.is_staying_voter(group) && !self.readable(group).is_some_and(has_started) && !is_stranded(group)
            };
            if self.registry().ids().any(lags) {
                return Readiness::NotCaughtUp;
            }
            has_caught_up.store(true, Ordering::Relaxed);
        }
        readiness
    }
}
