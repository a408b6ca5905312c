//! Decides when a leader should go, and to whom. `give_way.rs` observes and acts.
//!
//! A leader goes if it cannot commit ([`CommitFault`]). One that commits goes only to a voter with a smaller [`Impairment`]
//! that can commit too. Each node remembers the attempts that have not helped, and waits longer before the next one.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{Monotonic, NodeId};

use super::health::SLOW_SYNC;
use super::ping::Pong;

limits! {
    /// How long a leader that has given way leaves elections to others, and stays more patient.
    pub(super) HOLD_BACK: Duration = Duration::from_secs(60);
    /// The limit of the factor by which it waits longer before it gives way again...
    PATIENCE_MAX: u32 = 4;
    /// ...and the limit if the same fault keeps coming back, as it does if all nodes have it.
    REPEATED_PATIENCE_MAX: u32 = 32;
    /// A fault comes back if it does so within this time.
    REPEAT_WITHIN: Duration = Duration::from_secs(600);
    /// A voter that has not kept the leadership gets no handover for `HOLD_BACK`. Each repeat multiplies that time.
    BAR_FACTOR: u32 = 4;
    BAR_MAX: Duration = Duration::from_secs(3600);
    /// A slow disk explains a wait of this many of its syncs. The first commit of a term needs up to five.
    SYNCS_PER_WAIT: u32 = 6;
}

/// Why a leader cannot commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum CommitFault {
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

impl CommitFault {
    /// Whether the leader may well store the entries of another one.
    pub fn is_of_links(self) -> bool {
        matches!(self, CommitFault::NoQuorum | CommitFault::NoCommit | CommitFault::LargeFrames)
    }
}

/// Why a leader that commits still fails some clients of all nodes. The worst one is the last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum Impairment {
    /// The leader verifies the tokens of the writes that followers redirect.
    #[error("cannot fetch the keys of an identity provider")]
    IssuerUnreachable,
    /// The leader needs it for secrets, timers and hooks.
    #[error("lacks the master key")]
    NoMasterKey,
    #[error("accepts no connections of clients")]
    NoClients,
    /// It cannot open links to other nodes either.
    #[error("has no file descriptors left")]
    NoDescriptors,
}

/// What a voter that serves its group reports about itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Candidate {
    pub impairment: Option<Impairment>,
    /// The number of its alarms.
    pub alarms: usize,
}

/// The impairment of a leader, and the other voters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Impairments {
    pub own: Impairment,
    pub candidates: BTreeMap<NodeId, Candidate>,
}

impl Impairments {
    /// The voters with a smaller impairment, the best one first.
    pub(super) fn better(&self) -> Vec<NodeId> {
        let mut better = Vec::new();
        for (&node, &Candidate { impairment, alarms }) in &self.candidates {
            if impairment < Some(self.own) {
                better.push((impairment, alarms, node));
            }
        }
        better.sort_unstable();
        better.into_iter().map(|(.., node)| node).collect()
    }
}

/// Whether a voter would store the entries of another leader. `waited` is how long the fault has lasted with this voter,
/// if slow disks can cause it. So a slow majority keeps its leader.
pub(super) fn is_fit(pong: Pong, waited: Option<Duration>) -> bool {
    let Pong::StorageState(health) = pong else { return false };
    let explains = |waited: Duration| health.sync_time() >= SLOW_SYNC.get().max(waited / SYNCS_PER_WAIT.get());
    !health.is_full && health.log_overdue() < SLOW_SYNC.get() && !waited.is_some_and(explains)
}

/// Whether a voter has a full disk that works. It takes part in an election, and may store no entries afterwards.
pub(super) fn only_votes(pong: Pong) -> bool {
    matches!(pong, Pong::StorageState(health) if health.is_full && health.log_overdue() < SLOW_SYNC.get())
}

/// What a leader knows about a fit voter.
#[derive(Clone, Copy)]
pub(super) struct Follower {
    pub pong: Pong,
    /// It has given way itself a short time ago.
    pub declines: bool,
    /// It has all committed entries.
    pub is_up_to_date: bool,
    pub matched: Option<u64>,
}

impl Follower {
    pub fn can_lead(&self) -> bool {
        !matches!(self.pong, Pong::StorageState(health) if health.store_hangs())
    }
}

/// The voter that should lead instead of a leader that cannot commit. One that declines is better than none.
pub(super) fn successor(fit: &BTreeMap<NodeId, Follower>) -> Option<NodeId> {
    let rank = |it: &Follower| (it.is_up_to_date, !it.declines, it.matched);
    fit.iter().filter(|(_, it)| it.can_lead()).max_by_key(|(_, it)| rank(it)).map(|(node, _)| *node)
}

/// The time for which a voter gets no handover.
#[derive(Clone, Copy)]
struct Bar {
    since: Monotonic,
    length: Duration,
}

/// The last time that this node has given way.
#[derive(Clone, Copy)]
struct Setback {
    at: Monotonic,
    fault: CommitFault,
    patience: u32,
}

/// What a replica remembers of earlier changes of the leader.
#[derive(Default)]
pub(super) struct Attempts {
    /// The voters to which this node has handed over, and this node after it has given way.
    bars: BTreeMap<NodeId, Bar>,
    setback: Option<Setback>,
}

impl Attempts {
    /// The factor by which a fault must last longer than usual.
    pub fn patience(&self, fault: CommitFault, now: Monotonic) -> u32 {
        match self.setback {
            Some(last) if last.fault == fault && now.since(last.at) < REPEAT_WITHIN.get() => last.patience,
            Some(last) if now.since(last.at) < HOLD_BACK.get() => last.patience.min(PATIENCE_MAX.get()),
            _ => 1,
        }
    }

    /// Records that this node, `own`, has given way.
    pub fn gave_way(&mut self, own: NodeId, fault: CommitFault, now: Monotonic) {
        let is_repeat = self.setback.is_some_and(|last| last.fault == fault);
        let patience_max = if is_repeat { REPEATED_PATIENCE_MAX.get() } else { PATIENCE_MAX.get() };
        let patience = patience_max.min(self.patience(fault, now) * 2);
        self.setback = Some(Setback { at: now, fault, patience });
        self.bar(own, now);
    }

    /// Records a handover to a voter, or that it could not get one. If the handover helps, this node will not lead again.
    pub fn bar(&mut self, node: NodeId, now: Monotonic) {
        let length = match self.bars.get(&node) {
            // One incident can make a leader give way twice.
            Some(last) if now.since(last.since) < last.length => last.length,
            Some(last) if now.since(last.since) < last.length + REPEAT_WITHIN.get() => {
                BAR_MAX.get().min(last.length * BAR_FACTOR.get())
            }
            _ => HOLD_BACK.get(),
        };
        self.bars.insert(node, Bar { since: now, length });
    }

    /// Records that another leader transfers the leadership. If it does so because it cannot commit, it will decline.
    pub fn transferred_by(&mut self, other: NodeId) {
        self.bars.remove(&other);
    }

    pub fn is_barred(&self, node: NodeId, now: Monotonic) -> bool {
        self.bars.get(&node).is_some_and(|bar| now.since(bar.since) < bar.length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::health::StorageState;

    fn at(seconds: u64) -> Monotonic {
        Monotonic::default().after(Duration::from_secs(seconds))
    }

    #[test]
    fn handovers_that_do_not_help_become_rare() {
        let (mut attempts, node, mut times) = (Attempts::default(), NodeId(3), Vec::new());
        for second in 0..10_000 {
            if !attempts.is_barred(node, at(second)) {
                attempts.bar(node, at(second));
                times.push(second);
            }
        }
        assert_eq!(times, [0, 60, 300, 1_260, 4_860, 8_460]);
        attempts.bar(node, at(20_000));
        assert!(!attempts.is_barred(node, at(20_060)), "the last attempt has helped for hours");
        attempts.transferred_by(node);
        assert!(!attempts.is_barred(node, at(20_001)));
    }

    #[test]
    fn only_the_same_alarm_makes_a_leader_very_patient() {
        let mut attempts = Attempts::default();
        (0..8).for_each(|round| attempts.gave_way(NodeId(1), CommitFault::NoCommit, at(round * 100)));
        let patience =
            |second| [CommitFault::NoCommit, CommitFault::DiskHangs].map(|it| attempts.patience(it, at(second)));
        assert_eq!([701, 800, 1_300].map(patience), [[32, 4], [32, 1], [1, 1]]);
        assert!(attempts.is_barred(NodeId(1), at(900)));
    }

    #[test]
    fn two_steps_of_one_incident_count_once() {
        let mut attempts = Attempts::default();
        attempts.gave_way(NodeId(1), CommitFault::DiskHangs, at(0));
        attempts.gave_way(NodeId(1), CommitFault::NoQuorum, at(6));
        assert_eq!([65, 66].map(|second| attempts.is_barred(NodeId(1), at(second))), [true, false]);
    }

    #[test]
    fn the_healthiest_voter_succeeds() {
        let candidate = |impairment, alarms| Candidate { impairment, alarms };
        let candidates = BTreeMap::from([
            (NodeId(2), candidate(None, 3)),
            (NodeId(3), candidate(Some(Impairment::IssuerUnreachable), 1)),
            (NodeId(4), candidate(None, 2)),
            (NodeId(5), candidate(Some(Impairment::NoMasterKey), 1)),
        ]);
        let better = |own| {
            let impairments = Impairments { own, candidates: candidates.clone() };
            impairments.better().iter().map(|node| node.0).collect::<Vec<_>>()
        };
        assert_eq!(better(Impairment::IssuerUnreachable), [4, 2]);
        assert_eq!(better(Impairment::NoMasterKey), [4, 2, 3]);
        assert_eq!(better(Impairment::NoClients), [4, 2, 3, 5]);

        let follower =
            |pong, declines, matched| Follower { pong, declines, is_up_to_date: true, matched: Some(matched) };
        let healthy = Pong::StorageState(StorageState::default());
        let mut fit =
            BTreeMap::from([(NodeId(2), follower(healthy, false, 7)), (NodeId(3), follower(healthy, false, 8))]);
        assert_eq!(successor(&fit), Some(NodeId(3)));
        fit.insert(NodeId(3), follower(healthy, true, 8));
        assert_eq!(successor(&fit), Some(NodeId(2)));
    }
}
