//! Checks the reports of all nodes periodically, and restarts nodes that stopped themselves.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use confman_consensus::raft::RaftRole;
use confman_core::base::{GroupId, LogId, WallTime};
use confman_service::replica::{GroupReport, Readiness};
use confman_service::routing::Locator;

use super::notice::Notices;
use crate::cluster::Cluster;
use crate::coverage;
use crate::host::clock::true_wall;
use crate::laws::unavailable::{Members, NodeState, ReplicaState, Sample};
use crate::laws::waiting::{Abilities, Leadership, Progress};
use crate::laws::{Laws, clocks, damage, deaths};
use crate::observation::Observation;
use crate::runtime::cause::unprompted;
use crate::runtime::{elapsed, sleep};
use crate::schedule::Point;
use crate::world::Incarnation;

const LOOK_EVERY: Duration = Duration::from_millis(10);
/// The delay before a node that stopped itself is restarted.
const REVIVE_AFTER: Duration = Duration::from_secs(1);

pub(super) struct Observer {
    cluster: Cluster,
    laws: Laws,
    abilities: Arc<Mutex<Abilities>>,
    notices: Notices,
    clocks: clocks::Majority,
    coverage: coverage::Watcher,
    /// The processes that have been ready: nodes and their incarnations.
    started: BTreeSet<(u64, u32)>,
    /// The points of splits that each node has reached.
    reached: BTreeSet<(u64, GroupId, Point)>,
    /// What the current look has seen so far.
    sample: Sample,
}

impl Observer {
    pub fn new(cluster: Cluster, laws: Laws, abilities: Arc<Mutex<Abilities>>, nodes: u64) -> Observer {
        let coverage = coverage::Watcher::new(cluster.world().trace.clone(), nodes);
        let (notices, clocks, started, reached) = Default::default();
        Observer { cluster, laws, abilities, notices, clocks, coverage, started, reached, sample: Sample::default() }
    }

    pub async fn run(mut self) {
        loop {
            self.look();
            if self.laws.may_split() {
                self.look_at_groups();
            }
            self.laws.sample(elapsed(), std::mem::take(&mut self.sample));
            if self.laws.stop_the_run() {
                return;
            }
            unprompted(|| self.cluster.revive(REVIVE_AFTER));
            sleep(LOOK_EVERY).await;
        }
    }

    fn look(&mut self) {
        let (seen, world) = (self.cluster.observe(), self.cluster.world().clone());
        let gained = world.clock_gain();
        for (process, seen) in &seen {
            self.notices.observe(process, seen);
            self.laws.observe(elapsed(), gained, process, seen);
            self.laws.judge(elapsed(), damage::NAME, damage::check_serving(&world, process, false));
            self.note_progress(process, seen);
            self.sample_node(process, seen);
        }
        self.check_log_time(seen.iter().map(|(_, seen)| seen));
        let claims = seen.iter().filter(|(_, seen)| seen.leads).max_by_key(|(_, seen)| seen.term);
        world.points.set_leader(claims.map(|(process, _)| process.node));
        self.laws.judge(elapsed(), damage::NAME, damage::check_deaths(&world));
        self.laws.judge(elapsed(), deaths::NAME, deaths::check(&world, self.cluster.history()));
        damage::stopped(&world).into_iter().for_each(|node| self.cluster.give_up(node));
        let look = seen.into_iter().map(|(process, seen)| (process.node, process.number, seen));
        self.coverage.look(elapsed(), &look.collect::<Vec<_>>());
    }

    fn check_log_time<'a>(&mut self, all: impl Iterator<Item = &'a Observation>) {
        let world = self.cluster.world();
        let mut log_time = WallTime::default();
        for seen in all {
            let steps = seen.membership.voters.iter().map(|voter| world.clock(*voter).furthest_step());
            self.clocks.observe(steps.collect());
            log_time = log_time.max(seen.log_time);
        }
        let gained = world.nodes().into_iter().map(|node| world.clock(node).gained()).sum();
        self.laws.judge(elapsed(), clocks::MAJORITY, self.clocks.check(log_time, true_wall(), gained));
    }

    fn note_progress(&mut self, process: &Incarnation, seen: &Observation) {
        if seen.ready {
            self.started.insert((process.node, process.number));
        }
        if let Some(applied) = seen.applied.filter(|_| self.can_work(process)) {
            let is_stable = seen.membership.committed && !seen.membership.joint;
            let voters = || if is_stable { seen.membership.voters.clone() } else { BTreeSet::new() };
            let leads = seen.leads.then(|| Leadership { term: seen.term, voters: voters() });
            self.note_applied(process, applied, leads, false);
        }
    }

    fn sample_node(&mut self, process: &Incarnation, seen: &Observation) {
        let world = self.cluster.world();
        let node = process.node;
        let has_fault =
            self.is_disturbed(process) || self.cluster.is_stopping(node) || world.clock(node).is_disturbed();
        let lacks_space = has_fault && world.disk(node).lacks_space();
        self.sample.nodes.push(NodeState { node, incarnation: process.number, has_fault, lacks_space });
        let membership = &seen.membership;
        let is_steady = seen.leads && membership.committed && !membership.joint;
        self.sample.replicas.push(ReplicaState {
            node,
            group: GroupId::MAIN,
            is_in_service: self.started.contains(&(node, process.number)) && !seen.outside,
            term: seen.term,
            leader: seen.leader,
            applied: seen.applied.map_or(0, |it| it.index.0),
            applied_term: seen.applied.map_or(0, |it| it.term.0),
            members: is_steady.then(|| Members { voters: membership.voters.clone(), all: membership.members() }),
        });
    }

    fn sample_replica(&mut self, node: u64, groups: &Locator, report: &GroupReport) {
        let registry = groups.registry();
        let steady = registry.groups.get(&report.group).filter(|it| report.role == RaftRole::Leader && !it.is_moving());
        let voters = steady.map(|it| BTreeSet::from_iter(it.members.voters.iter().map(|voter| voter.0)));
        self.sample.replicas.push(ReplicaState {
            node,
            group: report.group,
            is_in_service: report.caught_up && groups.local(report.group).is_some(),
            term: report.term.0,
            leader: report.leader.map(|it| it.0),
            applied: report.applied.map_or(0, |it| it.index.0),
            applied_term: report.applied.map_or(0, |it| it.term.0),
            members: voters.map(|voters| Members { all: voters.clone(), voters }),
        });
    }

    fn note_applied(&self, process: &Incarnation, applied: LogId, leads: Option<Leadership>, is_cut_off: bool) {
        let world = self.cluster.world();
        let (read_for, busy_for) = (world.shelf(process.node).read_for(), world.disk(process.node).busy_for());
        let replicas = &mut self.abilities.lock().expect("no panic under this lock").replicas;
        replicas.observe(elapsed(), process.node, Progress { applied, leads, is_cut_off, read_for, busy_for });
    }

    /// Whether a process has recovered, and no fault affects it or its disk.
    fn can_work(&self, process: &Incarnation) -> bool {
        self.started.contains(&(process.node, process.number)) && !self.is_disturbed(process)
    }

    fn is_disturbed(&self, process: &Incarnation) -> bool {
        let (world, node) = (self.cluster.world(), process.node);
        let disk = world.disk(node);
        world.is_paused(node) || world.flights.stalls(node) || disk.is_disturbed() || disk.has_hurt(process.number)
    }

    /// Checks the replicas of the other groups, and reports the points of splits.
    fn look_at_groups(&mut self) {
        let serving = self.cluster.world().nodes().into_iter().filter_map(|node| self.cluster.node(node));
        let nodes: Vec<(Arc<Incarnation>, Arc<Locator>)> =
            serving.filter_map(|(process, node)| Some((process, node.groups()?))).collect();
        for (process, groups) in &nodes {
            let reports = groups.replica_reports();
            self.notices.observe_groups(process, &reports[1..]);
            for report in &reports[1..] {
                self.laws.observe_replica(process.node, report, groups.registry().birth(report.group));
                self.sample_replica(process.node, groups, report);
                let is_local = || groups.local(report.group).is_some() && self.can_work(process);
                if let Some(applied) = report.applied.filter(|applied| applied.group() == report.group && is_local()) {
                    let leads = (report.role == RaftRole::Leader).then(|| {
                        let registry = groups.registry();
                        let stable = registry.groups.get(&report.group).filter(|it| it.members.nodes == it.target);
                        let voters = stable.into_iter().flat_map(|it| &it.members.voters).map(|node| node.0);
                        Leadership { term: report.term.0, voters: voters.collect() }
                    });
                    let is_cut_off = groups.local(report.group).is_some_and(|it| it.ready() == Readiness::NoLeader);
                    self.note_applied(process, applied, leads, is_cut_off);
                }
            }
        }
        self.laws.forget_group_votes();
        for (process, groups) in &nodes {
            let registry = groups.registry();
            self.sample.groups.extend(registry.groups.keys());
            self.laws.observe_births(&registry, &self.cluster.world().births.lock().expect("no panic under this lock"));
            let Some(newest) = registry.groups.keys().last() else { continue };
            let point = if registry.is_born(*newest) { Point::Born } else { Point::Switched };
            if self.reached.insert((process.node, *newest, point)) {
                process.reach(point);
            }
        }
    }
}
