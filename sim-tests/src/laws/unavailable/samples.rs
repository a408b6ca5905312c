//! The nodes and their replicas at each time of a run.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use confman_core::base::GroupId;

/// All nodes that serve requests at one time.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Sample {
    pub nodes: Vec<NodeState>,
    pub replicas: Vec<ReplicaState>,
    /// The groups that any node knows besides group 0, also those without a replica.
    pub groups: BTreeSet<GroupId>,
}

/// A process and its machine.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct NodeState {
    pub node: u64,
    pub incarnation: u32,
    /// Whether it is stopping, or a fault affects its process, its disk or its clock.
    pub has_fault: bool,
    /// Whether a fault limits the space on its disk.
    pub lacks_space: bool,
}

/// The report of a replica.
#[derive(Clone, PartialEq, Eq)]
pub struct ReplicaState {
    pub node: u64,
    pub group: GroupId,
    /// Whether it is a member, and has caught up after its start.
    pub is_in_service: bool,
    pub term: u64,
    pub leader: Option<u64>,
    /// The index and the term of the last applied entry.
    pub applied: u64,
    pub applied_term: u64,
    /// `None` unless it leads, and while the members change.
    pub members: Option<Members>,
}

/// The members of a group.
#[derive(Clone, PartialEq, Eq)]
pub struct Members {
    pub voters: BTreeSet<u64>,
    pub all: BTreeSet<u64>,
}

/// Each sample that differs from the one before.
#[derive(Default)]
pub struct Samples {
    times: Vec<Duration>,
    samples: Vec<Sample>,
    /// When all members of the new cluster were first in service, or when the first fault struck before that.
    pub(super) formed: Option<Duration>,
}

impl Sample {
    pub(super) fn node(&self, node: u64) -> Option<&NodeState> {
        self.nodes.iter().find(|it| it.node == node)
    }

    pub(super) fn group(&self, group: GroupId) -> impl Iterator<Item = &ReplicaState> {
        self.replicas.iter().filter(move |it| it.group == group)
    }

    pub(super) fn replica(&self, node: u64, group: GroupId) -> Option<&ReplicaState> {
        self.group(group).find(|it| it.node == node)
    }

    pub(super) fn is_in_service(&self, node: u64, group: GroupId) -> bool {
        self.replica(node, group).is_some_and(|it| it.is_in_service)
    }

    /// The leader of the highest term that any replica has.
    pub(super) fn leader(&self, group: GroupId) -> Option<&ReplicaState> {
        let term = self.group(group).map(|it| it.term).max()?;
        self.group(group).find(|it| it.term == term && it.leader == Some(it.node))
    }

    /// Whether any replica takes this node for its leader.
    pub(super) fn is_followed(&self, node: u64, group: GroupId) -> bool {
        self.group(group).any(|it| it.leader == Some(node))
    }

    /// The highest index that any replica has applied.
    pub(super) fn head(&self, group: GroupId) -> u64 {
        self.group(group).map(|it| it.applied).max().unwrap_or(0)
    }

    /// The index that a node has applied, or 0 without a replica.
    pub(super) fn applied(&self, node: u64, group: GroupId) -> u64 {
        self.replica(node, group).map_or(0, |it| it.applied)
    }

    fn is_formed(&self) -> bool {
        let members = self.leader(GroupId::MAIN).and_then(|it| it.members.as_ref());
        members.is_some_and(|it| it.all.iter().all(|node| self.is_in_service(*node, GroupId::MAIN)))
    }
}

impl Samples {
    pub fn add(&mut self, at: Duration, sample: Sample) {
        let has_fault = sample.nodes.iter().any(|it| it.has_fault || it.lacks_space);
        if self.formed.is_none() && (sample.is_formed() || has_fault) {
            self.formed = Some(at);
        }
        if self.samples.last() != Some(&sample) {
            self.times.push(at);
            self.samples.push(sample);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.samples.is_empty()
    }

    /// The last sample at a time, or else the first one.
    pub(super) fn at(&self, time: Duration) -> &Sample {
        &self.samples[self.position(time)]
    }

    /// All samples that were current at one of these times.
    pub(super) fn during(&self, times: Range<Duration>) -> &[Sample] {
        &self.samples[self.position(times.start)..=self.position(times.end)]
    }

    fn position(&self, time: Duration) -> usize {
        self.times.partition_point(|at| *at <= time).saturating_sub(1)
    }
}
