//! The schedule for an archive, and the list of what it lacks.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use clap::ValueEnum;
use confman_core::base::Level;
use confman_core::wire::Group;

use super::{Archive, Report, features, settings};
use crate::host::net::NetSettings;
use crate::schedule::atlas::{MACHINES_MAX, VOTERS_MAX};
use crate::schedule::{Feature, GroupChange, GroupPlan, GroupStep, NAMESPACES, Schedule, with_features};
use crate::workload::KINDS;

/// The seed of all that an archive does not say.
const SEED: u64 = 1;
/// The time for faults: this much, or some elections.
const DISTURBED_MS_MIN: u64 = 3_000;
const DISTURBED_MS_MAX: u64 = 60_000;
const ELECTIONS: u64 = 5;
/// The further time for each group, which is split off while the clients work.
const SPLIT_MS: u64 = 1_000;
/// These namespaces of the workload replace the prefixes of groups. None contains another.
const PREFIXES: [&str; 7] = ["a/x", "a/xy", "b/x", "c/x", "d/x", "e", "f"];
/// With so many namespaces, the workload has several hash slots.
const NAMESPACES_FOR_SLOTS: usize = 7;
/// These features decide the nodes, the settings or the faults. All others are parts of the workload.
const OF_THE_CLUSTER: [Feature; 11] = [
    Feature::Fleets,
    Feature::Groups,
    Feature::Members,
    Feature::Upgrade,
    Feature::Damage,
    Feature::Theme,
    Feature::Topic,
    Feature::Drill,
    Feature::Long,
    Feature::Liveness,
    Feature::Brief,
];

/// A schedule without faults, whose cluster is like that of an archive. It is displayed as the report for the user.
pub struct Likeness {
    pub schedule: Schedule,
    /// What was not carried over, or only in another form.
    lacks: Vec<String>,
}

/// The number in the schedule of each node, by its ID.
type Numbers = BTreeMap<u64, u64>;

impl Likeness {
    /// The workload also gets the features `with`.
    pub fn of(archive: &Archive, with: &[Feature]) -> Result<Likeness, String> {
        if let Some(feature) = with.iter().find(|feature| OF_THE_CLUSTER.contains(feature)) {
            return Err(format!("--like takes only features of the workload, and {} is not one", feature.name()));
        }
        let (mut features, lacks) = features::in_use(archive);
        features.extend(with);
        let mut schedule = with_features(SEED, &features);
        schedule.faults.clear();
        // Scenes cause symptoms on purpose.
        schedule.scenes.clear();
        schedule.network = NetSettings::default();
        // A seed leaves out some kinds of requests.
        schedule.workload.mix.extend(KINDS.iter().map(|(kind, weight, _)| ((*kind).to_owned(), *weight)));

        let mut likeness = Likeness { schedule, lacks };
        let numbers = likeness.add_nodes(archive)?;
        let (knobs, lacks) = settings::carry_over(archive)?;
        likeness.schedule.knobs = knobs;
        likeness.lacks.extend(lacks);
        let elections_ms = likeness.schedule.knobs.election_timeout_ms.1.saturating_mul(ELECTIONS);
        likeness.schedule.disturbed_ms = elections_ms.clamp(DISTURBED_MS_MIN, DISTURBED_MS_MAX);
        if let Some(status) = &archive.status {
            likeness.add_groups(&status.groups, &numbers);
        }
        likeness.note_versions(archive);
        for node in &archive.nodes {
            let files = node.missing.iter().filter(|(name, _)| *name == "report.json");
            likeness.lacks.extend(files.map(|(_, why)| format!("the report of {}: {why}", node.folder)));
        }
        for (node, report) in archive.reports() {
            likeness.lacks.extend(incidents(report).into_iter().map(|what| format!("a fault: {node} {what}")));
        }
        // A node that is still down has no report with its events.
        for member in archive.status.iter().flat_map(|status| &status.nodes).filter(|member| !member.reachable) {
            likeness.lacks.push(format!("a fault: node-{} was down or cut off when the archive was made", member.node));
        }
        likeness.schedule.fit()?;
        Ok(likeness)
    }

    /// Adds the voters, and then the learners.
    fn add_nodes(&mut self, archive: &Archive) -> Result<Numbers, String> {
        let mut voters = Vec::new();
        let mut learners = Vec::new();
        if let Some(status) = &archive.status {
            voters.extend(status.nodes.iter().filter(|node| node.voter).map(|node| node.node));
            learners.extend(status.nodes.iter().filter(|node| !node.voter).map(|node| node.node));
        } else {
            voters.extend(1..=archive.nodes.len() as u64);
            self.lacks.push("the members and groups, because no node had a status: each address is a voter".to_owned());
        }
        if voters.is_empty() {
            return Err("the archive has no voter".to_owned());
        }
        let members = voters.len() + learners.len();
        voters.truncate(VOTERS_MAX as usize);
        learners.truncate(MACHINES_MAX as usize - voters.len());
        let numbers = Numbers::from_iter(voters.iter().chain(&learners).copied().zip(1..));
        if numbers.len() < members {
            let limits = format!("a run has at most {VOTERS_MAX} voters and {MACHINES_MAX} nodes");
            self.lacks.push(format!("{} of {members} nodes: {limits}", members - numbers.len()));
        }
        let renumbered = numbers.iter().filter(|(id, number)| id != number);
        let renumbered = Vec::from_iter(renumbered.map(|(id, number)| format!("node {id} is node {number}")));
        if !renumbered.is_empty() {
            self.lacks.push(format!("the IDs of the nodes: {}", renumbered.join(", ")));
        }
        let schedule = &mut self.schedule;
        schedule.nodes = voters.len() as u64;
        schedule.spares = learners.len() as u64;
        if !learners.is_empty() {
            schedule
                .groups
                .get_or_insert_default()
                .learners
                .extend(schedule.nodes + 1..=schedule.nodes + schedule.spares);
        }
        Ok(numbers)
    }

    /// Adds a split for each group, and a move if it has voters of its own.
    fn add_groups(&mut self, groups: &[Group], numbers: &Numbers) {
        let mut groups = Vec::from_iter(groups.iter().filter(|group| group.group != 0));
        if groups.len() > PREFIXES.len() {
            self.lacks.push(format!("all but {} of the {} groups that were split off", PREFIXES.len(), groups.len()));
            groups.truncate(PREFIXES.len());
        }
        // Only group 0 can be split, so prefixes come before the slots that could contain them.
        groups.sort_by_key(|group| group.prefixes.is_empty());
        let all_voters = Vec::from_iter(1..=self.schedule.nodes);
        for (nth, (group, prefix)) in groups.into_iter().zip(PREFIXES).enumerate() {
            let mut changes = Vec::new();
            let namespaces;
            if group.prefixes.is_empty() {
                changes.push(GroupChange::SplitSlots(group.slots.clone()));
                namespaces = NAMESPACES_FOR_SLOTS;
            } else {
                changes.push(GroupChange::Split(prefix.to_owned()));
                namespaces = NAMESPACES.iter().take_while(|other| **other != prefix).count() + 2;
                self.lacks.push(format!("the namespaces of group {}: it has {prefix} instead", group.group));
            }
            let mut to = Vec::from_iter(group.voters.iter().filter_map(|id| numbers.get(id).copied()));
            to.sort_unstable();
            if to != all_voters && [3, 5].contains(&to.len()) {
                changes.push(GroupChange::Move { nth, size: to.len(), to });
            } else if to != all_voters {
                self.lacks.push(format!("the voters of group {}", group.group));
            }
            if group.state != "active" {
                self.lacks.push(format!("the state of group {}, which is {}", group.group, group.state));
            }
            let schedule = &mut self.schedule;
            schedule.workload.namespaces = schedule.workload.namespaces.max(namespaces.min(NAMESPACES.len()));
            schedule.disturbed_ms += SPLIT_MS;
            let plan: &mut GroupPlan = schedule.groups.get_or_insert_default();
            plan.steps.extend(changes.into_iter().map(|change| GroupStep { at_ms: 0, change }));
        }
    }

    fn note_versions(&mut self, archive: &Archive) {
        let versions = BTreeSet::from_iter(archive.nodes.iter().filter_map(|node| node.version.as_deref()));
        if !versions.is_empty() {
            let versions = Vec::from_iter(versions).join(" and ");
            self.lacks.push(format!("the program of version {versions}: all nodes run the code of this checkout"));
        }
        let formats = archive.status.as_ref().and_then(|status| status.formats.as_ref());
        if let Some(formats) = formats.filter(|formats| formats.level != Level::NEWEST.0) {
            self.lacks.push(format!("format level {}: the cluster has the newest", formats.level));
        }
    }
}

/// The last time at which a node has ended in each way, without a request to stop.
fn incidents(report: &Report) -> Vec<String> {
    let mut last = BTreeMap::new();
    let mut is_running = false;
    for event in &report.events {
        let field = |name: &str| event.fields.get(name).map(ToString::to_string).unwrap_or_default();
        let what = match event.kind.as_str() {
            "start" if is_running => Some(format!("was killed or lost its power before {}", event.time)),
            "fatal" => Some(format!("stopped itself at {}: {}", event.time, field("reason"))),
            "panic" => Some(format!("panicked at {} in {}", event.time, field("location"))),
            _ => None,
        };
        last.extend(what.map(|what| (&event.kind, what)));
        match event.kind.as_str() {
            "start" => is_running = true,
            "stop" | "fatal" => is_running = false,
            _ => {}
        }
    }
    last.into_values().collect()
}

impl fmt::Display for Likeness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let schedule = &self.schedule;
        let steps = schedule.groups.iter().flat_map(|plan| &plan.steps);
        let splits = steps.filter(|step| !matches!(step.change, GroupChange::Move { .. })).count();
        let features = Feature::value_variants().iter().filter(|feature| feature.is_in(schedule));
        let features = Vec::from_iter(features.map(|feature| feature.name())).join(", ");
        writeln!(f, "voters: {}, learners: {}, groups: {}", schedule.nodes, schedule.spares, splits + 1)?;
        writeln!(f, "features: {features}")?;
        writeln!(f, "not carried over:")?;
        self.lacks.iter().try_for_each(|what| writeln!(f, "  {what}"))
    }
}
