//! A leader watches its own results, and goes if `succession.rs` says so.
//!
//! While its heartbeats reach enough followers, they elect no other leader. If a majority of fit voters has its log, it
//! transfers the leadership. Otherwise a leader that cannot commit is silent for the time of an election, and leads on if
//! nobody was elected. Afterwards it holds back: it does not campaign while others can lead.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{Monotonic, NodeId};
use confman_core::host::Clock;
use futures_util::future::{join, join_all};
use openraft::async_runtime::watch::WatchReceiver;
use openraft::{AsyncRuntime, Instant, RaftMetrics, ServerState};
use tokio::sync::watch;

use super::network::Network;
use super::ping::{Pong, declines, large_frames_pass, ping};
use super::state_machine::StateMachine;
use super::succession::{
    Attempts, CommitFault, Follower, HOLD_BACK, Impairment, Impairments, is_fit, only_votes, successor,
};
use super::types::{Types, Vote};
use super::{RaftRole, RaftStatus};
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
    /// A report of impairments is valid for this time, and so is the alarm that follows from it.
    REPORT_AGE_MAX: Duration = Duration::from_secs(3);
    CHECK_INTERVAL: Duration = Duration::from_millis(200);
}

/// The time until which the leader with this vote sends no heartbeats, entries or snapshots. openraft's own tasks read
/// it, so it has a lock.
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

/// What the tasks of a replica share about the changes of its leader. Checks read it and must not wait, so it has a
/// lock.
#[derive(Default)]
pub(super) struct Succession(Mutex<SuccessionState>);

#[derive(Default)]
pub(super) struct SuccessionState {
    pub attempts: Attempts,
    /// The last report, with its time.
    pub impairments: Option<(Monotonic, Impairments)>,
    /// The end of the alarm, the impairment of this leader, and the voter that would do better.
    pub postponed: Option<(Monotonic, Impairment, NodeId)>,
}

impl Succession {
    pub fn lock(&self) -> MutexGuard<'_, SuccessionState> {
        self.0.lock().expect("no holder of this lock can panic")
    }
}

/// A log index, and since when it has had its meaning.
type Mark = (Option<u64>, Monotonic);

/// The progress of one term.
struct Progress {
    elected: Monotonic,
    /// A fault counts from this time on.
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
        while self.status.wait_for(|status| status.role == RaftRole::Leader).await.is_ok() {
            let vote = self.raft.metrics().borrow_watched().vote;
            if let Some(fault) = self.lead(vote).await {
                self.network.succession.lock().attempts.gave_way(self.network.node, fault, self.now());
                self.hold_back(self.now().after(HOLD_BACK.get())).await;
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

    /// Returns the fault for which this leader has given way, or `None` when its term has ended for another reason.
    async fn lead(&self, vote: Vote) -> Option<CommitFault> {
        let mut progress = Progress::new(self.now());
        loop {
            self.pause().await;
            let before = self.metrics(vote)?;
            let Some(fault) = self.fault(&before, &mut progress) else {
                if self.has_complaint.swap(false, Ordering::Relaxed) {
                    progress.loses_large_frames = !self.passes_large_frames(&before).await;
                } else {
                    self.hand_over_if_impaired(&before, &mut progress).await;
                }
                continue;
            };
            let others = self.ask_others(&before).await;
            let is_of_replication = matches!(fault, CommitFault::NoQuorum | CommitFault::NoCommit);
            if is_of_replication {
                // They may have returned just now, or this process may have been frozen.
                self.network.host.sleep(self.election_timeout_max / 2).await;
            }
            let seen = self.metrics(vote)?;
            let is_only_slow = fault == CommitFault::NoQuorum && seen.last_quorum_acked != before.last_quorum_acked;
            if is_only_slow || self.fault(&seen, &mut progress) != Some(fault) {
                continue;
            }
            let mut fit = followers(&others, &before, &progress);
            fit.retain(|node, it| is_fit(it.pong, self.waited(fault, &seen, &progress, *node)));
            let successor = successor(&fit);
            let is_up_to_date = |node| fit.get(&node).is_some_and(|it| it.is_up_to_date);
            // A node whose store hangs still votes and stores entries.
            let follows = |node| is_up_to_date(node) || (node == seen.id && fault == CommitFault::StoreHangs);
            if !is_of_replication
                && is_majority(&seen, follows)
                && let Some(to) = successor.filter(|to| is_up_to_date(*to))
            {
                tracing::warn!(to = to.0, "{fault}: handing the leadership over");
                self.transfer(vote, to).await;
                return Some(fault);
            }
            // The silent voters may reach each other. If all are silent, they do not hear this node either.
            let may_help = |node| node != seen.id && (fit.contains_key(&node) || !others.contains_key(&node));
            let may_vote = |node| may_help(node) || others.get(&node).is_some_and(|(pong, _)| only_votes(*pong));
            let would_follow = fault.is_of_links() && !self.status.borrow().storage_full;
            let may_store = |node| may_help(node) || (node == seen.id && would_follow);
            let may_be_replaced = successor.is_some() || (is_of_replication && !fit.is_empty());
            if may_be_replaced && is_majority(&seen, may_vote) && is_majority(&seen, may_store) {
                tracing::warn!("{fault}: pausing, so that the others can elect a leader");
                self.wait_for_successor(vote, |end| *self.network.silence.lock() = Some((vote, end))).await;
                return Some(fault);
            }
            progress.began = self.now();
            progress.loses_large_frames = false;
        }
    }

    /// Hands over to the best voter that shows no sign of being unable to commit.
    async fn hand_over_if_impaired(&self, before: &RaftMetrics<Types<R>>, progress: &mut Progress) {
        let Network { host, peers, succession, .. } = &*self.network;
        let Some((reported, impairments)) = succession.lock().impairments.take() else { return };
        let better = impairments.better();
        if better.is_empty() || self.now().since(reported) > REPORT_AGE_MAX.get() || self.status.borrow().joint {
            return;
        }
        let others = self.ask_others(before).await;
        let Some(seen) = self.metrics(before.vote) else { return };
        progress.observe(&seen, self.now());
        let mut fit = followers(&others, before, progress);
        fit.retain(|_, it| is_fit(it.pong, None) && it.is_up_to_date);
        let mut postponed = None;
        for to in better {
            let Some(follower) = fit.get(&to).filter(|it| it.can_lead()) else { continue };
            let Some(target) = other_voters(&seen).into_iter().find(|it| it.node == to) else { continue };
            if !follower.declines && !succession.lock().attempts.is_barred(to, self.now()) {
                succession.lock().attempts.bar(to, self.now());
                // Without descriptors, this node cannot open the link for that test.
                let can_test = impairments.own != Impairment::NoDescriptors;
                let passes = !can_test || large_frames_pass(host, peers, &target).await;
                if passes && self.metrics(before.vote).is_some() {
                    tracing::warn!(to = to.0, "this node {}: handing the leadership over", impairments.own);
                    succession.lock().postponed = None;
                    return self.transfer(before.vote, to).await;
                }
            }
            postponed.get_or_insert(to);
        }
        succession.lock().postponed = postponed.map(|to| (self.now().after(REPORT_AGE_MAX.get()), impairments.own, to));
    }

    async fn transfer(&self, vote: Vote, to: NodeId) {
        if self.raft.trigger().transfer_leader(to).await.is_ok() {
            self.wait_for_successor(vote, |_| {}).await;
        }
    }

    /// How long the fault has lasted with this voter. `None` if slow disks cannot cause it.
    fn waited(
        &self,
        fault: CommitFault,
        seen: &RaftMetrics<Types<R>>,
        progress: &Progress,
        voter: NodeId,
    ) -> Option<Duration> {
        let now = self.now();
        match fault {
            CommitFault::DiskHangs => Some(now.since(self.network.wal.busy_since().unwrap_or(now))),
            CommitFault::NoCommit => progress.uncommitted.map(|(_, since)| now.since(since.max(progress.of(voter).1))),
            CommitFault::NoQuorum => {
                Some(seen.last_quorum_acked.map_or(now.since(progress.elected), |at| at.elapsed()))
            }
            CommitFault::DiskFull | CommitFault::StoreHangs | CommitFault::LargeFrames => None,
        }
    }

    fn fault(&self, seen: &RaftMetrics<Types<R>>, progress: &mut Progress) -> Option<CommitFault> {
        let (Network { wal, peers, store, .. }, now) = (&*self.network, self.now());
        progress.observe(seen, now);
        let stuck = self.election_timeout_max * STUCK_AFTER.get();
        let commit_wait = stuck.max(COMMIT_WAIT_MIN.get());
        let patience = |fault| self.network.succession.lock().attempts.patience(fault, now);
        let has_lasted =
            |fault, since: Monotonic, time: Duration| now.since(since.max(progress.began)) >= time * patience(fault);
        let is_overdue = |(index, since): Mark| {
            let receives = |node| {
                let (matched, at) = progress.of(node);
                matched >= index || now.since(at.max(peers.transfers(node).to_peer.unwrap_or(at))) < commit_wait / 2
            };
            let factor = if is_majority(seen, receives) { SLOW_FACTOR.get() } else { 1 };
            has_lasted(CommitFault::NoCommit, since, commit_wait * factor)
        };
        let lease = self.election_timeout_max * patience(CommitFault::NoQuorum);
        let has_lease = seen.last_quorum_acked.is_some_and(|at| at.elapsed() < lease);
        // Apply also waits for the log, for disk space, and while a store is opened again.
        let store_hangs = progress.applied.is_some_and(|(_, since)| {
            let factor = if store.wait(now) >= commit_wait { 1 } else { SLOW_FACTOR.get() };
            has_lasted(CommitFault::StoreHangs, since, commit_wait * factor)
        });
        // The first loss of large frames counts at once.
        let waits_for_large_frames = commit_wait * (patience(CommitFault::LargeFrames) - 1);
        if !is_majority(seen, |node| node != seen.id) {
            store_hangs.then_some(CommitFault::StoreHangs)
        } else if wal.busy_since().is_some_and(|since| has_lasted(CommitFault::DiskHangs, since, stuck)) {
            Some(CommitFault::DiskHangs)
        } else if progress.uncommitted.is_some_and(is_overdue) {
            Some(CommitFault::NoCommit)
        } else if !has_lease && has_lasted(CommitFault::NoQuorum, progress.began, self.election_timeout_max) {
            Some(CommitFault::NoQuorum)
        } else if progress.loses_large_frames && now.since(progress.elected) >= waits_for_large_frames {
            Some(CommitFault::LargeFrames)
        } else if self.status.borrow().storage_full && has_lasted(CommitFault::DiskFull, progress.began, stuck) {
            Some(CommitFault::DiskFull)
        } else {
            store_hangs.then_some(CommitFault::StoreHangs)
        }
    }

    /// What the other voters say about themselves, if they respond, and whether they decline to lead.
    async fn ask_others(&self, seen: &RaftMetrics<Types<R>>) -> BTreeMap<NodeId, (Pong, bool)> {
        let Network { peers, group, .. } = &*self.network;
        let ask = |to: PeerTarget| async move {
            let deadline = self.now().after(self.election_timeout_max / 2 + peers.round_trip(to.node) * 5);
            let (pong, declines) =
                join(ping(peers, &to, *group, deadline), declines(peers, &to, *group, deadline)).await;
            Some((to.node, (pong?, declines)))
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

/// The voters that have responded. `before` are the metrics from before they were asked.
fn followers<R: AsyncRuntime>(
    responses: &BTreeMap<NodeId, (Pong, bool)>,
    before: &RaftMetrics<Types<R>>,
    progress: &Progress,
) -> BTreeMap<NodeId, Follower> {
    let committed = before.local_committed.map(|id| id.index);
    let follower = |(&node, &(pong, declines)): (&NodeId, &(Pong, bool))| {
        let (matched, _) = progress.of(node);
        (node, Follower { pong, declines, is_up_to_date: matched >= committed, matched })
    };
    responses.iter().map(follower).collect()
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
