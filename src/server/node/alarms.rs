//! The checks that raise the alarms about the node's disks, stores and links.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_consensus::peer::{PeerHandle, PeerTarget};
use confman_consensus::raft::{self, RaftHandle, Staleness};
use confman_core::base::limits::limits;
use confman_core::base::{AlarmName, NodeId};
use confman_core::host::{DiskWork, Host, Pace, Work};
use confman_core::metrics::{LocalAlarm, Metrics, Subject};
use confman_storage::apply::ApplyHandle;
use futures_util::FutureExt;
use futures_util::future::join;

use super::groups::Replicas;

limits! {
    /// A disk or a store is stuck while one call has taken this long.
    STUCK_AFTER: Duration = Duration::from_secs(2);
    /// The usual time of a sync from which a disk is slow.
    SLOW_SYNC: Duration = Duration::from_millis(200);
    /// The same for a batch of entries in the store.
    SLOW_APPLY: Duration = Duration::from_millis(400);
    /// The pause between two probes of the threads that read, or of a suspect link.
    PROBE_PAUSE: Duration = Duration::from_secs(3);
}

const CHECK_DISK: &str = "Check the disk, and what else uses it (iostat -x, dmesg). If the node leads, use \
                          `confman cluster transfer`. If the disk is broken, replace the node";

pub(super) struct Checks {
    host: Host,
    peers: PeerHandle,
    raft: RaftHandle,
    apply: ApplyHandle,
    others: Replicas,
    reads: Pace,
    /// The leaders to which only small frames pass. A check reads them and must not wait, hence the lock.
    narrow_links: Mutex<Vec<NodeId>>,
}

impl Checks {
    /// `raft` and `apply` are those of group 0.
    pub fn new(host: &Host, peers: &PeerHandle, raft: &RaftHandle, apply: &ApplyHandle, others: &Replicas) -> Checks {
        Checks {
            host: host.clone(),
            peers: peers.clone(),
            raft: raft.clone(),
            apply: apply.clone(),
            others: others.clone(),
            reads: Pace::default(),
            narrow_links: Mutex::default(),
        }
    }

    pub fn start(self, metrics: &Metrics) {
        let checks = Arc::new(self);
        checks.host.spawn("checks", join(checks.clone().probe_reads(), checks.clone().probe_links()).map(drop));
        metrics.register_check(move || {
            let own = checks.of_storage().into_iter().chain(checks.of_waiting_work()).chain(checks.of_lag());
            own.chain(checks.of_other_members())
        });
    }

    fn replicas(&self) -> Vec<RaftHandle> {
        self.others.all().iter().map(|other| other.raft.clone()).chain([self.raft.clone()]).collect()
    }

    fn of_storage(&self) -> Vec<LocalAlarm> {
        let status = self.raft.subscribe().borrow().clone();
        // On a full disk, the log and the store wait for space, so their times mean nothing.
        if status.storage_full {
            let detail = format!(
                "has a full disk: {} MiB are free, which is less than storage.reserveBytes. It refuses writes while it \
                 leads. Free some space, enlarge the disk, or keep less history",
                status.disk_free >> 20
            );
            return vec![LocalAlarm::new(AlarmName::DiskFull, detail)];
        }
        let replicas = self.replicas();
        let longest = |time: fn(&RaftHandle) -> Duration| replicas.iter().map(time).max().unwrap_or_default();
        let now = self.host.clock.now();
        let mut alarms = Vec::new();
        let mut add = |kind, what: String| alarms.push(LocalAlarm::new(kind, format!("{what}. {CHECK_DISK}")));
        let waiting = longest(|raft| raft.log_times().waiting);
        let usual = longest(|raft| raft.log_times().usual);
        if waiting >= STUCK_AFTER.get() {
            add(AlarmName::DiskStuck, format!("has waited {} s for the disk of its log", waiting.as_secs()));
        } else if usual >= SLOW_SYNC.get() {
            add(AlarmName::DiskSlow, format!("has a slow disk: a sync of its log takes {} ms", usual.as_millis()));
        }
        let waiting = longest(|raft| raft.store_times().waiting).max(self.reads.wait(now));
        let usual = longest(|raft| raft.store_times().usual);
        if waiting >= STUCK_AFTER.get() {
            add(AlarmName::StoreStuck, format!("has waited {} s for its store", waiting.as_secs()));
        } else if usual >= SLOW_APPLY.get() {
            add(AlarmName::StoreSlow, format!("has a slow store: it takes {} ms to apply a write", usual.as_millis()));
        }
        alarms
    }

    /// The work that waits or keeps failing, in any replica. Of each kind, only the first is reported.
    fn of_waiting_work(&self) -> Vec<LocalAlarm> {
        let free_bytes = self.raft.subscribe().borrow().disk_free;
        let others: Vec<_> = self.others.all().iter().map(|other| other.storage.apply.clone()).collect();
        let mut alarms = Vec::new();
        for apply in [&self.apply].into_iter().chain(&others) {
            alarms.extend(apply.raised_alarms().current());
            alarms.extend(apply.merge_needs_bytes().map(|needed| DiskWork::Merge.alarm(needed, free_bytes)));
        }
        alarms.extend(self.replicas().iter().filter_map(RaftHandle::postponed_handover));
        let mut kinds = BTreeSet::new();
        alarms.retain(|alarm| kinds.insert(alarm.kind.clone()));
        alarms
    }

    fn of_lag(&self) -> Option<LocalAlarm> {
        let ages = self.replicas().into_iter().map(|raft| raft.age());
        let seconds = ages.filter(|age| age.staleness == Staleness::CatchingUp).map(|age| age.time.as_secs()).max()?;
        let detail =
            format!("catches up, and its data may be {seconds} s old. If that lasts, check its disk and its bandwidth");
        Some(LocalAlarm::new(AlarmName::CatchingUp, detail))
    }

    fn of_other_members(&self) -> Vec<LocalAlarm> {
        let mut alarms = Vec::new();
        for node in self.raft.rolled_back() {
            let detail = "has lost log entries that it had acknowledged: its disk was rolled back to an old copy. Stop \
                          it, delete its data directory, and use `confman cluster replace`";
            alarms.push(LocalAlarm::new(AlarmName::RolledBack, detail).about(Subject::Member(node)));
        }
        for node in self.peers.unstable_links() {
            let detail =
                format!("keeps losing contact with node {node}. Check the network, and both for pauses and restarts");
            alarms.push(LocalAlarm::new(AlarmName::LinkUnstable, detail).about(Subject::Link(node)));
        }
        for node in self.narrow_links().iter() {
            let detail = format!("reaches node {node} only with small packets. Correct the MTU of the network");
            alarms.push(LocalAlarm::new(AlarmName::LinkMtu, detail).about(Subject::Link(*node)));
        }
        alarms
    }

    /// If reads of the store hang, they soon occupy all their threads.
    async fn probe_reads(self: Arc<Self>) {
        loop {
            self.host.sleep(PROBE_PAUSE.get()).await;
            self.reads.measure(&*self.host.clock, self.host.offload(Work::Read, || ())).await;
        }
    }

    async fn probe_links(self: Arc<Self>) {
        loop {
            self.host.sleep(PROBE_PAUSE.get()).await;
            let mut narrow = Vec::new();
            for (node, address) in self.suspect_leaders() {
                let passes = raft::large_frames_pass(&self.host, &self.peers, &PeerTarget { node, address }).await;
                if !passes && self.suspect_leaders().contains_key(&node) {
                    narrow.push(node);
                }
            }
            *self.narrow_links() = narrow;
        }
    }

    /// The leaders that respond, although their replica on this node makes no progress, with their addresses.
    fn suspect_leaders(&self) -> BTreeMap<NodeId, String> {
        let mut leaders = BTreeMap::new();
        for raft in self.replicas() {
            let status = raft.subscribe().borrow().clone();
            if let Some((node, member)) = status.leader_member()
                && raft.age().staleness == Staleness::Stalled
                && self.peers.is_in_contact(node)
            {
                leaders.insert(node, member.peer.clone());
            }
        }
        leaders
    }

    fn narrow_links(&self) -> MutexGuard<'_, Vec<NodeId>> {
        self.narrow_links.lock().expect("no holder of this lock can panic")
    }
}
