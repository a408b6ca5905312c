//! A leader that cannot commit gives way, if another node may do better.
//!
//! While its heartbeats reach enough followers, they elect no other leader. So the leader watches its own results. If a
//! majority of fit voters has its log, it transfers the leadership. Otherwise it is silent for the time of an election,
//! and leads on if nobody was elected. Afterwards it holds back: it does not campaign while others can lead. It also gets
//! more patient each time, so that a fault of all nodes does not keep the leadership moving.
//!
//! A voter whose own disk is slow enough to explain the trouble is not fit. So a slow majority keeps its leader.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures_util::future::join_all;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::{AsyncRuntime, Instant, RaftMetrics, ServerState};
use tokio::sync::watch;

use super::health::SLOW_SYNC;
use super::network::Network;
use super::ping::{Pong, large_frames_pass, ping};
use super::state_machine::StateMachine;
use super::types::{Types, Vote};
use super::{RaftRole, RaftStatus};
use crate::base::limits::limits;
use crate::base::{Monotonic, NodeId};
use crate::host::Clock;
use crate::peer::PeerTarget;

limits! {
    /// An entry may wait for the disk of the leader, or for its commit, for this many of the longest election timeouts.
    STUCK_AFTER: u32 = 4;
    /// A step of the store, or a commit, has at least this time, in which a lost append is sent again...
    COMMIT_WAIT_MIN: Duration = Duration::from_secs(3);
    /// ...and this many times as much while a majority keeps receiving.
    SLOW_FACTOR: u32 = 4;
    /// In the longest election timeouts: the lease, a timeout, and the extra wait of a candidate with a shorter log.
    SILENT_FOR: u32 = 5;
    /// How long a leader that has given way leaves elections to others, and stays more patient.
    HOLD_BACK: Duration = Duration::from_secs(60);
    /// A slow disk explains a wait of this many of its syncs. The first commit of a term needs up to five.
    SYNCS_PER_WAIT: u32 = 6;
    PATIENCE_MAX: u32 = 4;
    CHECK_INTERVAL: Duration = Duration::from_millis(200);
}

/// The time until which the leader with this vote sends no heartbeats, entries or snapshots.
#[derive(Default)]
pub(super) struct Silence(Mutex<Option<(Vote, Monotonic)>>);

impl Silence {
    fn lock(&self) -> MutexGuard<'_, Option<(Vote, Monotonic)>> {
        self.0.lock().expect("no holder of this lock can panic")
    }

    pub fn is_kept(&self, leader: Vote, now: Monotonic) -> bool {
        self.lock().is_some_and(|(vote, end)| vote == leader && now < end)
    }

    pub async fn ended(&self, leader: Vote, clock: &dyn Clock) {
        while self.is_kept(leader, clock.now()) {
            clock.sleep_until(clock.now().after(CHECK_INTERVAL.get())).await;
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
enum Trouble {
    #[error("the disk of this node hangs")]
    DiskHangs,
    #[error("the disk of this node is nearly full")]
    DiskFull,
    #[error("the store of this node hangs")]
    StoreHangs,
    #[error("no majority responds to this node in time")]
    NoQuorum,
    #[error("the log entries of this node do not reach a majority")]
    NoCommit,
    #[error("large frames do not pass between this node and a majority")]
    LargeFrames,
}

/// A log index, and since when it has had its meaning.
type Mark = (Option<u64>, Monotonic);

/// The progress of one term.
struct Progress {
    elected: Monotonic,
    /// A trouble counts from this time on.
    began: Monotonic,
    /// The oldest noticed entry that is not committed.
    uncommitted: Option<Mark>,
    /// The last applied entry, while later ones are committed.
    applied: Option<Mark>,
    matched: BTreeMap<NodeId, Mark>,
    loses_large_frames: bool,
}

impl Progress {
    fn new(began: Monotonic) -> Progress {
        Progress {
            elected: began,
            began,
            uncommitted: None,
            applied: None,
            matched: BTreeMap::new(),
            loses_large_frames: false,
        }
    }

    fn observe<R: AsyncRuntime>(&mut self, seen: &RaftMetrics<Types<R>>, now: Monotonic) {
        let [committed, applied] = [seen.local_committed, seen.last_applied].map(|id| id.map(|id| id.index));
        let is_open = |(index, _): &Mark| *index > committed;
        self.uncommitted = self.uncommitted.filter(is_open).or(Some((seen.last_log_index, now)).filter(is_open));
        let unchanged = self.applied.filter(|(index, _)| *index == applied);
        self.applied = unchanged.or(Some((applied, now))).filter(|_| applied < committed);
        for (node, matched) in seen.replication.iter().flatten() {
            let (mark, matched) = (self.matched.entry(*node).or_default(), matched.map(|id| id.index));
            if mark.0 != matched {
                *mark = (matched, now);
            }
        }
    }

    fn of(&self, node: NodeId) -> Mark {
        self.matched.get(&node).copied().unwrap_or_default()
    }
}

pub(super) struct GiveWay<R: AsyncRuntime> {
    pub raft: openraft::Raft<Types<R>, StateMachine<R>>,
    pub network: Arc<Network>,
    pub status: watch::Receiver<RaftStatus>,
    /// Set when a follower says that its large writes get no response. The leader would not notice that by itself.
    pub has_complaint: Arc<AtomicBool>,
    pub election_timeout_max: Duration,
}

impl<R: AsyncRuntime> GiveWay<R> {
    /// Runs until consensus stops.
    pub async fn run(mut self) {
        let (mut patience, mut calm_at) = (1, Monotonic::default());
        while self.status.wait_for(|status| status.role == RaftRole::Leader).await.is_ok() {
            let vote = self.raft.metrics().borrow_watched().vote;
            if self.lead(vote, |now| if now < calm_at { patience } else { 1 }).await.is_some() {
                patience = if self.now() < calm_at { PATIENCE_MAX.get().min(patience * 2) } else { 2 };
                calm_at = self.now().after(HOLD_BACK.get());
                self.hold_back(calm_at).await;
            }
        }
    }

    fn now(&self) -> Monotonic {
        self.network.host.clock.now()
    }

    async fn pause(&self) {
        self.network.host.clock.sleep_until(self.now().next_multiple(CHECK_INTERVAL.get())).await;
    }

    /// The metrics, while this node leads with this vote.
    fn metrics(&self, vote: Vote) -> Option<RaftMetrics<Types<R>>> {
        let seen = self.raft.metrics().borrow_watched().clone();
        (seen.state == ServerState::Leader && seen.vote == vote).then_some(seen)
    }

    /// Returns when this leader has given way, or with `None` when its term has ended for another reason.
    async fn lead(&self, vote: Vote, patience: impl Fn(Monotonic) -> u32) -> Option<()> {
        let mut progress = Progress::new(self.now());
        loop {
            self.pause().await;
            let (before, patience) = (self.metrics(vote)?, patience(self.now()));
            let Some(trouble) = self.trouble(&before, &mut progress, patience) else {
                if self.has_complaint.swap(false, Ordering::Relaxed) {
                    progress.loses_large_frames = !self.passes_large_frames(&before).await;
                }
                continue;
            };
            let others = self.ask_others(&before).await;
            let is_of_replication = matches!(trouble, Trouble::NoQuorum | Trouble::NoCommit);
            if is_of_replication {
                // They may have returned just now, or this process may have been frozen.
                self.network.host.sleep(self.election_timeout_max / 2).await;
            }
            let seen = self.metrics(vote)?;
            let is_only_slow = trouble == Trouble::NoQuorum && seen.last_quorum_acked != before.last_quorum_acked;
            if is_only_slow || self.trouble(&seen, &mut progress, patience) != Some(trouble) {
                continue;
            }
            let is_fit = |node: &NodeId| is_fit(others[node], trouble, self.waited(trouble, &seen, &progress, *node));
            let fit = BTreeSet::from_iter(others.keys().copied().filter(is_fit));
            let can_lead = |node: &&NodeId| !matches!(others[*node], Pong::Health(health) if health.store_hangs());
            let successor = fit.iter().filter(can_lead).max_by_key(|node| progress.of(**node).0);
            let end = before.local_committed.map(|id| id.index);
            let is_up_to_date = |node| fit.contains(&node) && progress.of(node).0 >= end;
            // A node whose store hangs still votes and stores entries.
            let follows = |node| is_up_to_date(node) || (node == seen.id && trouble == Trouble::StoreHangs);
            if !is_of_replication
                && is_majority(&seen, follows)
                && let Some(to) = successor.filter(|to| is_up_to_date(**to))
            {
                crate::warn!(to = to.0, "{trouble}: handing the leadership over");
                self.raft.trigger().transfer_leader(*to).await.ok()?;
                self.wait_for_successor(vote, |_| {}).await;
                return Some(());
            }
            // The silent voters may reach each other. If all are silent, they do not hear this node either.
            let may_vote = |node| node != seen.id && (fit.contains(&node) || !others.contains_key(&node));
            let may_be_replaced = successor.is_some() || (is_of_replication && !fit.is_empty());
            if may_be_replaced && is_majority(&seen, may_vote) {
                crate::warn!("{trouble}: pausing, so that the others can elect a leader");
                self.wait_for_successor(vote, |end| *self.network.silence.lock() = Some((vote, end))).await;
                return Some(());
            }
            progress.began = self.now();
            progress.loses_large_frames = false;
        }
    }

    /// How long the trouble has lasted with this voter. `None` if slow disks cannot cause it.
    fn waited(
        &self,
        trouble: Trouble,
        seen: &RaftMetrics<Types<R>>,
        progress: &Progress,
        voter: NodeId,
    ) -> Option<Duration> {
        let now = self.now();
        match trouble {
            Trouble::DiskHangs => Some(now.since(self.network.wal.busy_since().unwrap_or(now))),
            Trouble::NoCommit => progress.uncommitted.map(|(_, since)| now.since(since.max(progress.of(voter).1))),
            Trouble::NoQuorum => Some(seen.last_quorum_acked.map_or(now.since(progress.elected), |at| at.elapsed())),
            Trouble::DiskFull | Trouble::StoreHangs | Trouble::LargeFrames => None,
        }
    }

    fn trouble(&self, seen: &RaftMetrics<Types<R>>, progress: &mut Progress, patience: u32) -> Option<Trouble> {
        let (Network { wal, peers, store, .. }, now) = (&*self.network, self.now());
        progress.observe(seen, now);
        let stuck = self.election_timeout_max * STUCK_AFTER.get();
        let commit_wait = stuck.max(COMMIT_WAIT_MIN.get());
        let has_lasted = |since: Monotonic, time: Duration| now.since(since.max(progress.began)) >= time * patience;
        let is_overdue = |(index, since): Mark| {
            let receives = |node| {
                let (matched, at) = progress.of(node);
                matched >= index || now.since(at.max(peers.transfers(node).to_peer.unwrap_or(at))) < commit_wait / 2
            };
            has_lasted(since, commit_wait * if is_majority(seen, receives) { SLOW_FACTOR.get() } else { 1 })
        };
        let has_lease = seen.last_quorum_acked.is_some_and(|at| at.elapsed() < self.election_timeout_max * patience);
        // Apply also waits for the log, for disk space, and while a store is opened again.
        let store_hangs = progress.applied.is_some_and(|(_, since)| {
            has_lasted(since, commit_wait * if store.wait(now) >= commit_wait { 1 } else { SLOW_FACTOR.get() })
        });
        if !is_majority(seen, |node| node != seen.id) {
            store_hangs.then_some(Trouble::StoreHangs)
        } else if wal.busy_since().is_some_and(|since| has_lasted(since, stuck)) {
            Some(Trouble::DiskHangs)
        } else if progress.uncommitted.is_some_and(is_overdue) {
            Some(Trouble::NoCommit)
        } else if !has_lease && has_lasted(progress.began, self.election_timeout_max) {
            Some(Trouble::NoQuorum)
        } else if progress.loses_large_frames {
            Some(Trouble::LargeFrames)
        } else if self.status.borrow().storage_full && has_lasted(progress.began, stuck) {
            Some(Trouble::DiskFull)
        } else {
            store_hangs.then_some(Trouble::StoreHangs)
        }
    }

    /// What the other voters say about themselves, if they respond.
    async fn ask_others(&self, seen: &RaftMetrics<Types<R>>) -> BTreeMap<NodeId, Pong> {
        let Network { peers, group, .. } = &*self.network;
        let ask = |to: PeerTarget| async move {
            let deadline = self.now().after(self.election_timeout_max / 2 + peers.round_trip(to.node) * 5);
            Some((to.node, ping(peers, &to, *group, deadline).await?))
        };
        join_all(other_voters(seen).into_iter().map(ask)).await.into_iter().flatten().collect()
    }

    async fn passes_large_frames(&self, seen: &RaftMetrics<Types<R>>) -> bool {
        let Network { host, peers, .. } = &*self.network;
        let test = |to: PeerTarget| async move { large_frames_pass(host, peers, &to).await.then_some(to.node) };
        let passed = join_all(other_voters(seen).into_iter().map(test)).await;
        is_majority(seen, |node| node == seen.id || passed.contains(&Some(node)))
    }

    /// The time that the other voters need for an election.
    fn election_time(&self) -> Duration {
        let voters = self.status.borrow().voters.clone();
        let farthest = voters.iter().map(|node| self.network.peers.round_trip(*node)).max().unwrap_or_default();
        (self.election_timeout_max + farthest) * SILENT_FOR.get()
    }

    /// Waits until the term has ended, or the time for an election has passed. `announce` gets the end of that time.
    async fn wait_for_successor(&self, vote: Vote, announce: impl Fn(Monotonic)) {
        let (began, time) = (self.now(), self.election_time());
        while let Some(seen) = self.metrics(vote) {
            // Appends that are still on their way renew the leases of the followers.
            let voters = seen.membership_config.membership().voter_ids();
            let last = voters.filter_map(|node| self.network.peers.transfers(node).to_peer).fold(began, Monotonic::max);
            let end = last.min(began.after(time * SLOW_FACTOR.get())).after(time);
            announce(end);
            if self.now() >= end {
                return;
            }
            self.pause().await;
        }
    }

    /// Does not campaign until `end`, unless the others fail to elect a leader.
    async fn hold_back(&self, end: Monotonic) {
        self.raft.runtime_config().elect(false);
        let mut led_at = self.now();
        while self.now() < end && self.now().since(led_at) < self.election_time() {
            self.pause().await;
            match *self.status.borrow() {
                RaftStatus { role: RaftRole::Leader, .. } => break,
                RaftStatus { leader: Some(_), .. } => led_at = self.now(),
                _ => {}
            }
        }
        self.raft.runtime_config().elect(true);
    }
}

/// Whether a voter would store the entries of another leader. See [`GiveWay::waited`].
fn is_fit(pong: Pong, trouble: Trouble, waited: Option<Duration>) -> bool {
    match pong {
        Pong::Unfit => false,
        // A node of an older version does not say whether its disk is full.
        Pong::Unknown => trouble != Trouble::DiskFull,
        Pong::Health(health) => {
            let explains = |waited: Duration| health.sync_time() >= SLOW_SYNC.get().max(waited / SYNCS_PER_WAIT.get());
            !health.is_full && health.log_overdue() < SLOW_SYNC.get() && !waited.is_some_and(explains)
        }
    }
}

fn other_voters<R: AsyncRuntime>(seen: &RaftMetrics<Types<R>>) -> Vec<PeerTarget> {
    let membership = seen.membership_config.membership();
    let target = |node| Some(PeerTarget { node, address: membership.get_node(&node)?.peer.clone() });
    membership.voter_ids().filter(|node| *node != seen.id).filter_map(target).collect()
}

/// Whether the voters that meet a condition are a majority. During a change, that is of the old and of the new voters.
fn is_majority<R: AsyncRuntime>(seen: &RaftMetrics<Types<R>>, counts: impl Fn(NodeId) -> bool) -> bool {
    let sets = seen.membership_config.membership().get_joint_config();
    sets.iter().all(|voters| voters.iter().filter(|node| counts(**node)).count() > voters.len() / 2)
}
