//! The laws of Raft on durable state. They check the disks, not the reports of the nodes.
//!
//! | file | purpose |
//! |---|---|
//! | `reader.rs` | independent decoder for segments and snapshots |
//! | `log.rs`, `machine.rs` | the synced records of a machine, updated as syncs take effect |
//! | `members.rs` | the voters in the durable logs |
//! | `frames.rs` | votes, acknowledgments and commits in the frames between nodes |
//! | `order.rs` | the committed writes, for the model |
//! | `fates.rs` | what has become of each entry, for the coverage of rare outcomes |
//! | the others | one law each |
//!
//! Durable data is synced data: the content at the last sync that took effect, in files whose folder was synced. The
//! memory of a node may be ahead of its disk. What it tells others must be durable.

mod appends;
mod applied;
mod completeness;
mod elected;
mod fates;
mod forward;
pub mod frames;
mod kept;
mod log;
mod machine;
mod matching;
mod members;
mod order;
mod promotion;
mod quorum;
mod reader;
#[cfg(test)]
mod testing;
mod votes;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_core::base::{GroupId, LogId};
use log::Event;
use machine::Machine;

use super::{Judged, Laws};
use crate::host::files::{Change, DiskTap, DurableFiles};
use crate::model::Logged;
use crate::observation::Observation;
use crate::runtime::{cause, elapsed};

/// The laws that each change of a disk must obey, and those for each state that a node reports.
const OF_CHANGES: [&str; 6] = [kept::NAME, members::NAME, promotion::NAME, matching::NAME, votes::NAME, forward::NAME];
pub(super) const OF_STATES: [&str; 3] = [applied::NAME, elected::NAME, completeness::NAME];

/// The behavior that a law on durable state requires. Returns the name of any other law.
pub fn expected(law: &'static str) -> &'static str {
    match law {
        appends::NAME => "A node has entries on its disk before it acknowledges them to the leader.",
        applied::NAME => "A node applies only entries that are on its own disk.",
        completeness::NAME => "The leader of a term has all entries that were committed in earlier terms.",
        elected::NAME => "A leader has the votes of a majority, and they are on disk.",
        forward::NAME => "The committed ID on the disk of a node never goes back.",
        forward::AHEAD => "A node has an entry on its disk before it records there that the entry is committed.",
        kept::NAME => "A node keeps its committed entries, and after a power loss all data that it had synced.",
        matching::NAME => {
            "If two disks have an entry with the same ID, it is the same entry, with the same ones before it."
        }
        members::NAME => "The voters change by joint consensus.",
        promotion::NAME => "A node has caught up when it becomes a voter.",
        quorum::NAME => "A committed entry is on the disks of a majority of the voters.",
        votes::NAME => "A node has its vote on disk before it sends it, and never replaces it by an older one.",
        _ => law,
    }
}

/// The laws on durable state for all groups.
#[derive(Default)]
pub struct Durable {
    groups: BTreeMap<GroupId, DurableState>,
    election_timeout: Duration,
    damaged: BTreeSet<u64>,
}

impl Durable {
    pub fn of(&mut self, group: GroupId) -> &mut DurableState {
        self.groups.entry(group).or_insert_with(|| {
            let mut state = DurableState { group, ..DurableState::default() };
            state.caught_up.election_timeout = self.election_timeout;
            self.damaged.iter().for_each(|node| state.machine(*node).damage());
            state
        })
    }

    fn of_term(&mut self, term: u64) -> &mut DurableState {
        self.of(LogId::new(term, 0).group())
    }

    /// The durable data of a machine has changed. A replica counts from its record on, and until it is removed.
    fn changed(&mut self, node: u64, change: Change<'_>, files: &dyn DurableFiles) -> Judged {
        if !matches!(change, Change::Content(_)) && !self.damaged.contains(&node) {
            let running = reader::running_groups(files);
            for state in self.groups.values_mut().filter(|it| it.group != GroupId::MAIN && !running.contains(&it.group))
            {
                state.machines.remove(&node);
                state.members.forget(node);
            }
            running.into_iter().for_each(|group| _ = self.of(group).machine(node));
        }
        self.of(GroupId::MAIN).machine(node);
        let mut replicas = self.groups.values_mut().filter(|state| state.machines.contains_key(&node));
        replicas.try_for_each(|state| state.changed(node, change, files))
    }
}

/// The laws on the durable state of one group, and the disks that they check.
#[derive(Default)]
pub struct DurableState {
    group: GroupId,
    machines: BTreeMap<u64, Machine>,
    members: members::Members,
    elected: elected::Elected,
    caught_up: promotion::CaughtUp,
    matching: matching::LogMatching,
    pub(super) order: order::Order,
    fates: fates::Fates,
    quorum: quorum::CommittedOnQuorum,
    completeness: completeness::LeaderCompleteness,
}

impl DurableState {
    /// The durable data of a machine has changed.
    pub fn changed(&mut self, node: u64, change: Change<'_>, files: &dyn DurableFiles) -> Judged {
        let machine = self.machines.entry(node).or_insert_with(|| Machine::of(self.group));
        if machine.is_damaged() {
            return Ok(());
        }
        let events = machine.changed(change, files).map_err(|what| (kept::NAME, format!("node {node}: {what}")))?;
        kept::covered(node, machine).map_err(|what| (kept::NAME, what))?;
        for event in &events {
            self.members.observe(node, event).map_err(|what| (members::NAME, what))?;
            if let Event::Appended { id, voters: Some(_), .. } = event {
                self.caught_up
                    .observe(elapsed(), node, *id, &self.machines, &self.members)
                    .map_err(|what| (promotion::NAME, what))?;
            }
            self.matching.observe(node, event).map_err(|what| (matching::NAME, what))?;
            self.order.observe(event);
            self.fates.observe(elapsed(), node, event);
            votes::observe(node, event).map_err(|what| (votes::NAME, what))?;
            forward::observe(node, event).map_err(|what| (forward::NAME, what))?;
            forward::has_entry(node, event, &self.machines[&node]).map_err(|what| (forward::AHEAD, what))?;
            kept::observe(node, event, &self.quorum, &self.machines, &self.members)
                .map_err(|what| (kept::NAME, what))?;
        }
        Ok(())
    }

    /// The own entries of the group up to a committed one.
    pub fn committed_up_to(&self, last: LogId) -> Result<Vec<(LogId, Logged)>, String> {
        self.order.up_to(self.group, last)
    }

    /// Whether no node has a log. Then the reports of the nodes cannot be checked.
    fn is_blind(&self) -> bool {
        self.machines.values().all(|machine| machine.log().is_empty())
    }

    /// Sets the first voters of a new group.
    pub fn begins_with(&mut self, voters: &BTreeSet<u64>) {
        self.members.first.get_or_insert_with(|| voters.iter().copied().collect());
    }

    /// Whether the voters are known. Those of a new group come from a report, a little after its start.
    fn has_voters(&self) -> bool {
        self.group == GroupId::MAIN || self.members.first.is_some()
    }

    fn machine(&mut self, node: u64) -> &mut Machine {
        self.machines.entry(node).or_insert_with(|| Machine::of(self.group))
    }

    /// Checks the state that a node reports.
    pub fn observe(&mut self, node: u64, seen: &Observation) -> Judged {
        if self.is_blind() || !self.has_voters() || self.machine(node).is_damaged() {
            return Ok(());
        }
        applied::observe(node, seen, self.machine(node)).map_err(|what| (applied::NAME, what))?;
        for id in [seen.committed, seen.applied].into_iter().flatten() {
            self.committed(node, seen.term, id)?;
        }
        self.elected.observe(node, seen, &self.machines, &self.members).map_err(|what| (elected::NAME, what))?;
        self.completeness.observe(node, seen, &self.machines[&node]).map_err(|what| (completeness::NAME, what))
    }

    /// A node of this term reported the entry as committed.
    fn committed(&mut self, node: u64, term: u64, id: LogId) -> Judged {
        // Group 0 has committed the entries up to the split.
        if id.group() != self.group || !self.has_voters() {
            return Ok(());
        }
        let by = format_args!("node {node}");
        self.quorum.said(by, id, &self.machines, &self.members).map_err(|what| (quorum::NAME, what))?;
        self.completeness.committed(term, id);
        self.caught_up.committed(elapsed(), id);
        Ok(())
    }

    /// A client was told that its write is this entry.
    fn acknowledged(&mut self, id: LogId) -> Judged {
        if self.is_blind() || !self.has_voters() {
            return Ok(());
        }
        let by = format_args!("the answer to a client");
        self.quorum.said(by, id, &self.machines, &self.members).map_err(|what| (quorum::NAME, what))
    }
}

impl Laws {
    fn judge_durable(&self, laws: &[&'static str], judge: impl FnOnce(&mut Durable) -> Judged) {
        let mut inner = self.lock();
        let judged = judge(&mut inner.durable);
        // The event that caused the change or the response.
        let about = cause::current();
        inner.check_all(elapsed(), laws, judged, about.as_slice());
    }

    /// Sets the longest election timeout of a node.
    pub fn election_timeout(&self, longest: Duration) {
        self.lock().durable.election_timeout = longest;
    }

    /// A fault changed the data on the disk of a machine.
    pub fn disk_damaged(&self, node: u64) {
        let durable = &mut self.lock().durable;
        durable.damaged.insert(node);
        durable.groups.values_mut().for_each(|state| state.machine(node).damage());
    }

    /// A client was told that its write took effect at this revision.
    pub fn acknowledged(&self, revision: LogId) {
        self.lock().acknowledgments.add(revision);
        self.judge_durable(&[quorum::NAME], |durable| durable.of(revision.group()).acknowledged(revision));
    }
}

/// Reports the changes of one machine's disk to the laws.
pub struct Tap {
    node: u64,
    laws: Laws,
}

impl Tap {
    pub fn new(node: u64, laws: Laws) -> Tap {
        Tap { node, laws }
    }
}

impl DiskTap for Tap {
    fn changed(&self, change: Change<'_>, files: &dyn DurableFiles) {
        self.laws.judge_durable(&OF_CHANGES, |durable| durable.changed(self.node, change, files));
    }
}
