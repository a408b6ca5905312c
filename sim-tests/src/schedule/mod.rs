//! The plan of a run, as plain data: the cluster, its settings, the operations, and the faults with their times.
//!
//! A schedule is generated from a seed ([`generate`]) or read from a file. A seed produces another schedule when the
//! generator changes; a schedule file stays valid. [`atlas`] limits what a schedule may contain.
//!
//! All randomness of a run comes from streams that are derived from the seed of the schedule. Each fault, operation,
//! disk, store, process and direction between two places has its own. So removing one element does not change the
//! others.

mod alone;
pub mod atlas;
mod dense;
mod draw;
mod fault;
mod feature;
mod fleets;
mod generate;
mod groups;
pub mod limits;
mod liveness;
mod members;
mod point;
mod rare;
mod routine;
mod scene;
pub mod settings;
#[cfg(test)]
mod tests;
mod theme;
mod topic;
mod unusual;
mod vary;
mod workload;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

pub use alone::generate_scene;
use confman_core::base::Level;
pub use dense::STEP;
pub use fault::{At, Damaged, Fault, StoreLoss, What, When, Where, Who, Whose};
pub use feature::{Feature, GROUP_SEEDS, LIVENESS_SEEDS};
pub use fleets::{Effect, Fleet, Fleets, Harm, Incident, Restarts, Victims};
pub use generate::{generate, generate_with, with_features};
pub use groups::{GroupChange, GroupPlan, GroupStep};
pub use liveness::{Backlog, DiskTrial, Lasting, Liveness, Pair, Trouble, Way};
pub use point::Point;
pub use rare::{Class, Milestone, Rare};
pub use routine::{Routine, RoutineStep};
pub use scene::Scene;
use serde::{Deserialize, Serialize, Serializer};
use serde_json::json;
pub use theme::Theme;
pub use vary::{vary, vary_in_cluster};
pub use workload::{Application, FAST_PAUSE_MS, NAMESPACES, Operation, Share, Workload};

use crate::host::files::DiskSettings;
use crate::host::net::{Lost, NetSettings};

/// The version of the schedule format that this code reads and writes.
pub const VERSION: u32 = 4;

/// The plan of a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Schedule {
    pub version: u32,
    /// The commit of the code that generated or saved the schedule. Only for information: the run does not depend on
    /// it.
    #[serde(default)]
    pub commit: String,
    /// The seed of all random streams in the run.
    pub seed: u64,
    /// The seed for the order of the tasks that are ready at the same time. `None` uses `seed`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scheduler_seed: Option<u64>,
    /// The theme of the seed. Only for information.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub theme: Option<Theme>,
    /// The number of initial voters, numbered from 1.
    pub nodes: u64,
    /// The number of spare machines for nodes that are added later. Their numbers follow those of the voters.
    #[serde(default, skip_serializing_if = "is_default")]
    pub spares: u64,
    #[serde(default, serialize_with = "without_defaults")]
    pub knobs: Knobs,
    pub workload: Workload,
    #[serde(default, serialize_with = "without_defaults")]
    pub network: NetSettings,
    #[serde(default, serialize_with = "without_defaults")]
    pub disk: DiskSettings,
    /// The duration of the operations and faults.
    pub disturbed_ms: u64,
    pub faults: Vec<Fault>,
    /// The splits and moves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups: Option<GroupPlan>,
    /// The faults that stay, if the run is in liveness mode.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub liveness: Option<Liveness>,
    /// The fleets that get a rollout.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fleets: Option<Fleets>,
    /// The lost messages. `None` draws them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lost: Option<Vec<Lost>>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub expect: Expect,
    /// Whether it is a dense run, whose clients pause less.
    #[serde(default, rename = "dense", skip_serializing_if = "is_default")]
    pub is_dense: bool,
    /// Whether it is a brief run, which does not let each voter lead after the faults.
    #[serde(default, rename = "brief", skip_serializing_if = "std::ops::Not::not")]
    pub is_brief: bool,
    /// The scripted scenes after the faults.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub scenes: BTreeSet<Scene>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Writes only the unusual members, so that a shrunk schedule names its suspects. The defaults must never change.
fn without_defaults<T: Default + Serialize, S: Serializer>(settings: &T, serializer: S) -> Result<S::Ok, S::Error> {
    let (all, usual) = (json!(settings), json!(T::default()));
    serializer.collect_map(all.as_object().into_iter().flatten().filter(|(name, value)| usual[name] != **value))
}

/// The expected result of the run on a correct system.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Expect {
    /// All nodes serve requests again, and no acknowledged write is lost.
    #[default]
    Holds,
    /// The disk of this node is damaged. The node detects it and stops, or repairs it from its own data or from other
    /// nodes. The other nodes hold all laws and serve requests without it.
    DetectAndStop { node: u64 },
}

/// The settings of the nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Knobs {
    pub heartbeat_ms: u64,
    pub election_timeout_ms: (u64, u64),
    pub append_entries_max: u64,
    pub log_entries_kept: u64,
    pub segment_bytes: u64,
    pub snapshot_log_bytes: u64,
    pub follower_writes: FollowerWrites,
    /// How much of the history is kept.
    pub history: History,
    /// Starts the cluster with the previous release, whose nodes read [`Level::OLDEST_SERVED`]. It uses the newest level
    /// after all nodes have run the new version for this time.
    pub upgrade_after_ms: Option<u64>,
    /// The upgrade starts from data of this older format level instead. All nodes are stopped, and start with the new
    /// version before the clients begin.
    pub data_level: Option<Level>,
    /// A member that is cut off from the others as soon as the cluster is formed, and for how many milliseconds.
    pub silent_at_start: Option<(u64, u64)>,
    /// `storage.memoryBytes`, if it is lower than the usual megabyte.
    pub memory_bytes: Option<u64>,
    /// `requests.writeTimeout`, if it is shorter than the usual 5 s.
    pub write_timeout_ms: Option<u64>,
    /// Low values for limits that only large loads reach. See `confman_core::base::limits::LIMITS`.
    pub limits: BTreeMap<String, usize>,
    /// Other settings of the product, by their names. See [`settings`].
    pub settings: BTreeMap<String, String>,
}

impl Default for Knobs {
    /// Nothing unusual happens with these.
    fn default() -> Knobs {
        Knobs {
            heartbeat_ms: 50,
            election_timeout_ms: (150, 250),
            append_entries_max: 300,
            log_entries_kept: 500,
            segment_bytes: 256 << 10,
            snapshot_log_bytes: 4 << 20,
            follower_writes: FollowerWrites::Auto,
            history: History::default(),
            upgrade_after_ms: None,
            data_level: None,
            silent_at_start: None,
            memory_bytes: None,
            write_timeout_ms: None,
            limits: BTreeMap::new(),
            settings: BTreeMap::new(),
        }
    }
}

impl Knobs {
    /// Whether a few small writes fill a segment of the log, and let a node remove it.
    pub fn purges_often(&self) -> bool {
        self.segment_bytes <= 16 << 10 && self.log_entries_kept <= 10
    }
}

/// How much of the history is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct History {
    pub retention_ms: u64,
    pub bytes: u64,
}

impl Default for History {
    /// Much more than any run writes.
    fn default() -> History {
        History { retention_ms: 30 * 24 * 3_600_000, bytes: 1 << 30 }
    }
}

/// How a follower handles a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum FollowerWrites {
    Redirect,
    Forward,
    Auto,
}

/// Read first, because other versions of schedules have other fields.
#[derive(Deserialize)]
struct Version {
    version: u32,
}

impl Schedule {
    /// Whether the nodes export the traces that clients ask for.
    pub fn has_traces(&self) -> bool {
        !self.seed.is_multiple_of(3)
    }

    /// Parses a schedule file. Fails if the schedule contains faults that no correct system tolerates.
    pub fn parse(text: &str) -> Result<Schedule, String> {
        let not_one = |error: serde_json::Error| format!("not a schedule: {error}");
        let Version { version } = serde_json::from_str(text).map_err(not_one)?;
        let schedule: Schedule = match version {
            VERSION => serde_json::from_str(text).map_err(not_one)?,
            3 => {
                let advice = "convert it with the simulator of Confman 0.6.0: `sim schedule --schedule FILE > NEW`";
                return Err(format!("the schedule has version 3; {advice}, and delete the member `oldRules`"));
            }
            _ => return Err(format!("the schedule has version {version}, this simulator knows version {VERSION}")),
        };
        schedule.check().map(|()| schedule)
    }

    fn check(&self) -> Result<(), String> {
        atlas::check(self).and(scene::check(self)).and(fleets::check(self)).and(settings::check(&self.knobs))
    }

    /// Limits the workload of a schedule that was put together elsewhere to what a run may cost, and checks it.
    pub fn fit(&mut self) -> Result<(), String> {
        generate::fit(self);
        self.check()
    }

    fn add_fault(&mut self, when: When, for_ms: u64, who: Who, what: What) {
        let id = self.faults.iter().map(|fault| fault.id + 1).max().unwrap_or(1);
        self.faults.push(Fault { id, when, for_ms: Some(for_ms), who, what });
    }

    /// Changes all times, including that of the end.
    pub fn move_times(&mut self, to: impl Fn(u64) -> u64) {
        let of_faults = self.faults.iter_mut().map(|fault| match &mut fault.when {
            When::AtMs(from_ms) | When::At(At { from_ms, .. }) => from_ms,
        });
        let of_operations = self.workload.operations.iter_mut().flatten().filter_map(|it| it.at_ms.as_mut());
        let of_steps = self.groups.iter_mut().flat_map(|plan| &mut plan.steps).map(|step| &mut step.at_ms);
        for at_ms in of_faults.chain(of_operations).chain(of_steps).chain([&mut self.disturbed_ms]) {
            *at_ms = to(*at_ms);
        }
    }

    /// A pause of a client, which is shorter in a dense run.
    pub fn pause(&self, in_a_long_run_ms: u64) -> Duration {
        Duration::from_millis(in_a_long_run_ms) / if self.is_dense { 4 } else { 1 }
    }

    /// Whether it has no fault, and its operators' steps come one after the other.
    pub fn is_undisturbed(&self) -> bool {
        let operators = self.faults.len() + usize::from(self.groups.is_some());
        let is_harmless = |what: &What| what.is_request() && !matches!(what, What::ReplaceMember { lost: true, .. });
        let starts_calmly = self.knobs.upgrade_after_ms.is_none() && self.knobs.silent_at_start.is_none();
        operators <= 1 && self.faults.iter().all(|it| is_harmless(&it.what)) && starts_calmly && self.liveness.is_none()
    }

    /// Reads a schedule file.
    pub fn read(path: &Path) -> Result<Schedule, String> {
        let text = std::fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))?;
        Schedule::parse(&text).map_err(|error| format!("{}: {error}", path.display()))
    }

    /// The content of the schedule file. Each fault and operation has one line, so that it is easy to remove.
    pub fn print(&self) -> String {
        let (mut text, mut lists) = (String::new(), 0);
        let mut item_indent = 0;
        for line in serde_json::to_string_pretty(self).expect("plain data has a JSON form").lines() {
            let words = line.trim_start();
            let indent = line.len() - words.len();
            lists -= usize::from(words.starts_with(']'));
            let begins_line = lists == 0 && !words.starts_with(']') || indent == item_indent && words == "{";
            text.extend(if begins_line { ["\n", line] } else { [" ", words] });
            item_indent = if lists == 0 { indent + 2 } else { item_indent };
            lists += usize::from(words.ends_with('['));
        }
        fill_lines(text.trim_start())
    }

    /// The same schedule with an explicit list of the operations that a run has drawn.
    pub fn listed(&self, operations: Vec<Operation>) -> Schedule {
        let workload = Workload { operations: Some(operations), ..self.workload.clone() };
        Schedule { workload, ..self.clone() }
    }

    /// The number of machines, including the spares.
    pub fn machines(&self) -> u64 {
        self.nodes + self.spares
    }

    /// Whether operators change the members.
    pub fn changes_members(&self) -> bool {
        self.faults.iter().any(|fault| fault.what.changes_members())
    }

    /// The seed for the order of tasks.
    pub fn scheduler(&self) -> u64 {
        self.scheduler_seed.unwrap_or(self.seed)
    }
}

/// Lets the numbers of inner objects, like the weights of requests, share their lines.
fn fill_lines(text: &str) -> String {
    let is_inner_number =
        |line: &str| line.starts_with("      \"") && line.trim_end_matches(',').ends_with(|c: char| c.is_ascii_digit());
    let mut lines = Vec::<String>::new();
    for line in text.lines() {
        match lines.last_mut() {
            Some(last) if is_inner_number(last) && is_inner_number(line) && last.len() + line.len() <= 120 => {
                last.push(' ');
                last.push_str(line.trim_start());
            }
            _ => lines.push(line.to_owned()),
        }
    }
    lines.join("\n") + "\n"
}
