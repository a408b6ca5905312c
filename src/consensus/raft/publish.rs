use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use confman_core::base::limits::{SNAPSHOT_ENTRIES, limits};
use confman_core::base::{LogId, LogIndex, Monotonic, Term};
use confman_core::host::Host;
use confman_storage::apply::ApplyHandle;
use confman_storage::log::{Snapshots, Wal};
use futures_util::future::{Either, select};
use openraft::async_runtime::watch::WatchReceiver;
use openraft::{AsyncRuntime, Instant, RaftMetrics, ServerState};
use tokio::sync::watch;

use super::members;
use super::stamp::{self, Stamper};
use super::state_machine::StateMachine;
use super::status::{RaftRole, RaftStatus, Standing};
use super::types::{Types, log_id_of};
use crate::peer::MajorityClock;

limits! {
    /// The pause between requesting a snapshot and checking the size of the log again.
    SNAPSHOT_PAUSE: Duration = Duration::from_millis(200);
    /// In multiples of `silence_max`. See [`RaftStatus::is_stranded`].
    STRANDED_AFTER: u32 = 5;
}

/// Converts openraft's metrics to [`RaftStatus`], logs changes of the role, follows log time, requests snapshots, and
/// stops the node if consensus has stopped.
pub(super) struct Publisher<R: AsyncRuntime> {
    pub(super) host: Host,
    pub(super) raft: openraft::Raft<Types<R>, StateMachine<R>>,
    pub(super) wal: Wal,
    pub(super) apply: ApplyHandle,
    pub(super) stamper: Arc<Mutex<Stamper>>,
    pub(super) clock: Arc<MajorityClock>,
    pub(super) snapshots: Snapshots,
    pub(super) snapshot_log_bytes: u64,
    /// When a follower last had contact with the leader.
    pub(super) leader_contact: Arc<LeaderContact>,
    /// The leader is reported as unknown after a silence of this length: on a follower if it was not heard from, on the
    /// leader if no quorum responded to it.
    pub(super) silence_max: Duration,
    pub(super) publish: Arc<watch::Sender<RaftStatus>>,
}

impl<R: AsyncRuntime> Publisher<R> {
    pub(super) async fn run(self) {
        let mut metrics = self.raft.metrics();
        let mut recovery = Recovery { tail: self.wal.last().map(|id| id.index), target: None, done: false };
        let mut members_at = None;
        let mut led_at = None;
        let mut asked_at = None;
        let mut stranded_at = Some(self.host.clock.now().after(self.silence_max * STRANDED_AFTER.get()));
        // Silence does not change the metrics, so it is also checked at intervals.
        let mut next_check = self.host.sleep(self.silence_max / 2);
        loop {
            // A write changes the metrics five times, so they are not copied.
            let applied = {
                let seen = metrics.borrow_and_update();
                if let Err(fatal) = &seen.running_state {
                    self.publish.send_modify(|status| status.role = RaftRole::Stopped);
                    self.host.fatal(&format!("consensus stopped on this node: {fatal}"));
                    return;
                }
                // Read before the new metrics are evaluated. What this node has applied until it is found to be caught up
                // counts as old, and everything after that as new.
                let was_caught_up = recovery.done;
                let caught_up = recovery.observe(
                    seen.cluster_committed.as_ref().map(log_id_of),
                    seen.last_log_index,
                    seen.last_applied.as_ref().map(log_id_of),
                );
                stamp::lock(&self.stamper).follow(self.apply.status().log_time, &self.clock, was_caught_up);
                self.publish_metrics(&seen, caught_up, &mut members_at, &mut led_at);
                seen.last_applied.as_ref().map(log_id_of)
            };
            stranded_at = stranded_at.filter(|_| led_at.is_none());
            let is_stranded =
                stranded_at.is_some_and(|at| at <= self.host.clock.now()) && !self.apply.view().registry().is_unused();
            self.publish.send_if_modified(|it| std::mem::replace(&mut it.is_stranded, is_stranded) != is_stranded);
            self.ask_for_snapshot(applied, is_stranded, &mut asked_at).await;
            match select(pin!(metrics.changed()), &mut next_check).await {
                Either::Left((Ok(()), _)) => {}
                Either::Left((Err(_), _)) => return,
                Either::Right(_) => next_check = self.host.sleep(self.silence_max / 2),
            }
        }
    }

    /// `members_at` is the log entry of the last published membership, and `led_at` the last term with a known leader.
    fn publish_metrics(
        &self,
        seen: &RaftMetrics<Types<R>>,
        caught_up: bool,
        members_at: &mut Option<Option<LogId>>,
        led_at: &mut Option<u64>,
    ) {
        let membership_id = seen.membership_config.log_id().as_ref().map(log_id_of);
        let new_members = *members_at != Some(membership_id);
        *members_at = Some(membership_id);
        // Most changes of the metrics are only positions in the log and times of responses, which nobody waits for.
        self.publish.send_if_modified(|status| {
            status.last_log = self.wal.last();
            status.committed = seen.local_committed.as_ref().map(log_id_of);
            status.applied = seen.last_applied.as_ref().map(log_id_of);
            let before = status.clone();
            let role = match seen.state {
                ServerState::Learner => RaftRole::Learner,
                ServerState::Follower => RaftRole::Follower,
                ServerState::Candidate => RaftRole::Candidate,
                ServerState::Leader => RaftRole::Leader,
                ServerState::Shutdown => RaftRole::Stopped,
            };
            let leader = seen.current_leader.filter(|_| self.leader_is_alive(seen));
            if role != status.role || leader != status.leader {
                let leader = leader.map(|id| id.0);
                tracing::info!(term = seen.current_term, role = ?role, leader, "role or leader changed");
            }
            // A term has one leader at most.
            if leader.is_some() && *led_at != Some(seen.current_term) {
                *led_at = Some(seen.current_term);
                status.leader_changes += 1;
            }
            status.role = role;
            status.term = Term(seen.current_term);
            status.leader = leader;
            status.snapshot = seen.snapshot.as_ref().map(log_id_of);
            status.purged = seen.purged.as_ref().map(log_id_of);
            status.caught_up |= caught_up;
            status.members_committed = seen.committed_membership_config == seen.membership_config;
            let committed = || seen.committed_membership_config.membership().nodes().map(|(id, _)| *id);
            if !committed().eq(status.committed_members.iter().copied()) {
                status.committed_members = Arc::new(committed().collect());
            }
            if new_members {
                (status.voters, status.members, status.joint) = members::voters_and_members(seen);
                status.members_at = membership_id;
                let belongs = status.members.contains_key(&status.node);
                let newer = match status.standing {
                    Standing::Removed { at } => membership_id > Some(at),
                    Standing::Copied => false,
                    Standing::NotAdded | Standing::Member => true,
                };
                if belongs && newer {
                    status.standing = Standing::Member;
                }
            }
            *status != before
        });
    }

    /// Whether a quorum follows the leader that openraft reports, as far as this node can tell. openraft reports the
    /// last leader until another one is elected, which never happens without a quorum.
    fn leader_is_alive(&self, seen: &RaftMetrics<Types<R>>) -> bool {
        if seen.state == ServerState::Leader {
            let is_alone = || seen.membership_config.membership().voter_ids().eq([seen.id]);
            seen.last_quorum_acked.as_ref().is_some_and(|at| at.elapsed() < self.silence_max) || is_alone()
        } else {
            self.leader_contact.is_recent(self.silence_max, self.host.clock.now())
        }
    }

    /// Requests a snapshot if one is due.
    async fn ask_for_snapshot(
        &self,
        applied: Option<LogId>,
        is_stranded: bool,
        asked_at: &mut Option<(Option<LogId>, Monotonic)>,
    ) {
        let last = self.snapshots.current();
        let last_id = last.as_ref().map(|file| file.meta().last);
        let Some(applied) = applied else { return };
        if last_id.is_some_and(|last| last >= applied) {
            return;
        }
        let entries = applied.index.0 - last_id.map_or(0, |id| id.index.0);
        let log = LogSinceSnapshot { entries, bytes: self.wal.bytes_after(last_id.map(|id| id.index)) };
        // If the majority is lost, the operator restores these snapshots. They must all be from after the last split.
        if !is_stranded && !log.needs_snapshot(self.snapshot_log_bytes, last.map_or(0, |file| file.bytes())) {
            return;
        }
        let now = self.host.clock.now();
        let pending = asked_at.is_some_and(|(then, at)| then == last_id && now.since(at) < SNAPSHOT_PAUSE.get());
        if !pending {
            *asked_at = Some((last_id, now));
            self.raft.trigger().snapshot().await.ok();
        }
    }
}

struct LogSinceSnapshot {
    entries: u64,
    bytes: u64,
}

impl LogSinceSnapshot {
    /// Whether the log is larger than both the configured size and the last snapshot. The cost of snapshots thus stays
    /// proportional to the writes between them, up to [`SNAPSHOT_ENTRIES`].
    fn needs_snapshot(&self, configured_bytes: u64, snapshot_bytes: u64) -> bool {
        self.bytes >= configured_bytes.max(snapshot_bytes) || self.entries >= SNAPSHOT_ENTRIES.get() as u64
    }
}

/// When this node last received an append or a heartbeat from a leader of its current term.
#[derive(Default)]
pub(super) struct LeaderContact(AtomicU64);

impl LeaderContact {
    pub(super) fn record(&self, now: Monotonic) {
        self.0.store(now.0.as_millis() as u64 + 1, Ordering::Relaxed);
    }

    /// Whether there was any contact since the start.
    pub(super) fn is_any(&self) -> bool {
        self.0.load(Ordering::Relaxed) != 0
    }

    pub(super) fn is_recent(&self, silence_max: Duration, now: Monotonic) -> bool {
        match self.0.load(Ordering::Relaxed) {
            0 => false,
            at => (now.0.as_millis() as u64 + 1).saturating_sub(at) < silence_max.as_millis() as u64,
        }
    }
}

/// Determines when a restarted node has applied everything that it may have shown before the restart: when the
/// cluster's commit index covers the log that the node started with (or what is left of it), and the node has applied
/// that commit.
struct Recovery {
    tail: Option<LogIndex>,
    target: Option<LogId>,
    done: bool,
}

impl Recovery {
    fn observe(&mut self, cluster: Option<LogId>, last_log: Option<u64>, applied: Option<LogId>) -> bool {
        if self.target.is_none()
            && let Some(committed) = cluster
        {
            let tail = self.tail.map_or(0, |tail| tail.0).min(last_log.unwrap_or(0));
            if committed.index.0 >= tail {
                self.target = Some(committed);
            }
        }
        if let Some(target) = self.target {
            self.done = self.done || applied.is_some_and(|applied| applied.index >= target.index);
        }
        self.done
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_is_due_after_many_bytes_or_many_entries() {
        let log = LogSinceSnapshot { entries: 999_999, bytes: 100 };
        assert!(log.needs_snapshot(100, 100));
        assert!(!log.needs_snapshot(101, 100) && !log.needs_snapshot(100, 101));
        assert!(LogSinceSnapshot { entries: 1_000_000, ..log }.needs_snapshot(101, 101));
    }

    #[test]
    fn a_node_has_caught_up_when_its_old_log_is_committed_and_applied() {
        let mut recovery = Recovery { tail: Some(LogIndex(10)), target: None, done: false };
        assert!(!recovery.observe(None, Some(10), Some(LogId::new(1, 5))), "no leader is known");
        assert!(!recovery.observe(Some(LogId::new(2, 7)), Some(10), Some(LogId::new(2, 7))), "an old commit");
        assert!(!recovery.observe(Some(LogId::new(2, 11)), Some(12), Some(LogId::new(2, 7))), "not applied yet");
        assert!(recovery.observe(Some(LogId::new(2, 20)), Some(20), Some(LogId::new(2, 11))));
        assert!(recovery.observe(None, Some(20), Some(LogId::new(2, 11))), "it remains caught up");
    }

    #[test]
    fn entries_removed_by_a_leader_are_not_waited_for() {
        let mut recovery = Recovery { tail: Some(LogIndex(10)), target: None, done: false };
        assert!(recovery.observe(Some(LogId::new(2, 8)), Some(8), Some(LogId::new(2, 8))));
    }
}
