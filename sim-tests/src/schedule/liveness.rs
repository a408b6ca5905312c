//! Schedules in which a majority is healthy and well connected, and all other faults stay.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::generate::pick;
use super::{Expect, GroupChange, GroupPlan, GroupStep, History, Knobs, Schedule, What, draw};
use crate::host::files::DiskSettings;
use crate::host::net::NetSettings;
use crate::seed::stream;

/// The default settings must work up to this round trip.
const DEFAULT_ROUND_TRIP_MS_MAX: u64 = 200;

/// A run in liveness mode. It has its own clients, and does not use the workload of its schedule.
///
/// The plan names *seats*. Seat 1 is the leader when the faults begin, and node 1 has the seat with the number of that
/// leader. Each other node has the seat with its own number.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
pub struct Liveness {
    /// The product's default settings for Raft and snapshots replace those in `knobs`.
    pub defaults: bool,
    /// Between all nodes, for the whole run.
    pub round_trip_ms: u64,
    /// The length of the values that the clients write.
    pub value_bytes: u64,
    /// Seat 1 is the leader of the newest group, instead of group 0.
    pub aims_at_newest_group: bool,
    pub lasting: Vec<Lasting>,
    pub backlog: Option<Backlog>,
    /// In the end, this seat is cut off, stopped cleanly, and started again.
    pub restarts: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disks: Option<DiskTrial>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pair: Option<Pair>,
}

/// Two troubles of different kinds, which may leave no healthy majority. They begin after all other faults have ended.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Pair {
    pub first: Trouble,
    /// For a fault of links. `None` affects both directions.
    pub only: Option<Way>,
    pub is_first_at_leader: bool,
    /// That of another voter. Without it, all other voters lack the master key.
    pub second: Option<Trouble>,
}

/// A fault that no majority avoids. It begins after all others have ended.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum DiskTrial {
    /// Each sync of all followers takes this long. Later the leader crashes.
    SlowMajority { sync_ms: u64, with_leader: bool },
    /// A store hangs. After this many commits, a minority of other nodes crashes.
    HungStore { commits: u64, at_leader: bool },
}

/// A fault that stays. Its seat is not in the healthy majority.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Lasting {
    pub seat: u64,
    pub what: Trouble,
    /// The links to these seats are not affected.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub except: Vec<u64>,
    /// `None` affects both directions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<Way>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Way {
    Inward,
    Outward,
}

/// The kinds of lasting faults.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Trouble {
    Cut,
    /// Each frame takes this much longer.
    Slow {
        ms: u64,
    },
    Thin {
        kbit_per_s: u64,
    },
    /// Each connection gets stuck at its first large frame.
    Stall,
    Flap {
        down_ms: u64,
        up_ms: u64,
    },
    SlowDisk {
        factor: u32,
    },
    FullDisk,
    /// No sync of the log or of a snapshot returns.
    StuckDisk,
    /// All calls of the stores wait, and the log works.
    HungStore,
    WrongClock {
        days: i64,
    },
    /// Without power, the machine does not even refuse connections.
    Dead {
        has_power: bool,
    },
}

/// Writes that a seat misses. It is cut off until the majority is healthy.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Backlog {
    pub seat: u64,
    pub entries: u64,
    pub value_bytes: u64,
}

impl Trouble {
    /// Whether it is a fault of links, and not of a machine.
    pub fn is_of_links(self) -> bool {
        matches!(
            self,
            Trouble::Cut | Trouble::Slow { .. } | Trouble::Thin { .. } | Trouble::Stall | Trouble::Flap { .. }
        )
    }

    /// For the summary and the page.
    pub fn name(self) -> &'static str {
        match self {
            Trouble::Cut => "lasting cut",
            Trouble::Slow { .. } => "lasting slow link",
            Trouble::Thin { .. } => "lasting thin link",
            Trouble::Stall => "lasting cut at large frames",
            Trouble::Flap { .. } => "lasting flapping cut",
            Trouble::SlowDisk { .. } => "lasting slow disk",
            Trouble::StuckDisk => "lasting stuck disk",
            Trouble::HungStore => "lasting hung store",
            Trouble::WrongClock { .. } => "lasting wrong clock",
            Trouble::FullDisk => "lasting full disk",
            Trouble::Dead { has_power: true } => "lasting crash",
            Trouble::Dead { has_power: false } => "lasting power loss",
        }
    }
}

impl Liveness {
    /// The seats that are not in the healthy majority.
    pub fn outsiders(&self) -> BTreeSet<u64> {
        self.lasting.iter().map(|fault| fault.seat).chain(self.backlog.map(|backlog| backlog.seat)).collect()
    }

    /// The longest round trip with which the settings must work.
    pub fn round_trip_ms_max(&self, knobs: &Knobs) -> u64 {
        if self.defaults { DEFAULT_ROUND_TRIP_MS_MAX } else { knobs.election_timeout_ms.0 / 2 }
    }

    /// See [`Schedule::unusual`].
    pub(super) fn unusual(&self, knobs: &Knobs) -> Vec<String> {
        let settings = match knobs.election_timeout_ms {
            _ if self.defaults => "the default settings".to_owned(),
            (min, max) => format!("election timeouts of {min} to {max} ms"),
        };
        let mut lines = vec![format!("liveness mode, a round trip of {} ms, and {settings}", self.round_trip_ms)];
        lines.extend(self.lasting.iter().map(|fault| format!("the lasting fault {}", json!(fault))));
        lines.extend(self.backlog.map(|backlog| format!("the backlog {}", json!(backlog))));
        lines.extend(self.disks.map(|trial| format!("the disks {}", json!(trial))));
        lines.extend(self.pair.map(|pair| format!("the pair of faults {}", json!(pair))));
        lines
    }
}

impl Schedule {
    /// Applies [`Liveness::defaults`].
    pub fn with_defaults(mut self) -> Schedule {
        if self.liveness.as_ref().is_some_and(|plan| plan.defaults) {
            let config = Knobs::default().loaded("").node;
            let ms = |time: Duration| time.as_millis() as u64;
            self.knobs = Knobs {
                heartbeat_ms: ms(config.raft.heartbeat),
                election_timeout_ms: (ms(config.raft.election_timeout_min), ms(config.raft.election_timeout_max)),
                append_entries_max: config.raft.append_entries_max,
                log_entries_kept: config.raft.log_entries_kept,
                snapshot_log_bytes: config.storage.snapshot_log_bytes,
                ..self.knobs
            };
        }
        self
    }
}

/// Replaces the cluster and the faults of a schedule. The laws limit times, so the healthy parts are fast.
pub(super) fn instead_of(usual: Schedule, has_groups: bool) -> Schedule {
    let (seed, rng) = (usual.seed, &mut stream(usual.seed, "schedule/liveness"));
    let (nodes, spares) = (*pick(rng, &[3, 3, 4, 5, 5]), u64::from(rng.random_ratio(1, 3)));
    let knobs = Knobs {
        append_entries_max: *pick(rng, &[64, 300]),
        log_entries_kept: *pick(rng, &[100, 500]),
        segment_bytes: 256 << 10,
        snapshot_log_bytes: *pick(rng, &[128 << 10, 4 << 20]),
        history: History::default(),
        upgrade_after_ms: None,
        data_level: None,
        silent_at_start: None,
        memory_bytes: Some(64 << 20),
        limits: BTreeMap::new(),
        ..usual.knobs
    };
    let mut changes = Vec::new();
    if has_groups {
        changes.push(GroupChange::Split("a".to_owned()));
        let mut to = Vec::from_iter(1..=nodes + spares);
        to.shuffle(rng);
        changes.extend(rng.random_bool(0.5).then_some(GroupChange::Move { nth: 0, size: 3, to }));
        changes.extend(rng.random_bool(0.3).then(|| GroupChange::Split("b".to_owned())));
    }
    let steps = changes.into_iter().map(|change| GroupStep { at_ms: 0, change }).collect();
    let groups = GroupPlan { learners: (nodes + 1..=nodes + spares).collect(), steps, speedup: None };
    let disturbed_ms = *pick(rng, &[0, 0, 4_000]);
    let mut faults = if disturbed_ms > 0 { draw::faults(seed, nodes, disturbed_ms) } else { Vec::new() };
    // Nodes measure the age of their data with their clocks, and an instant fault waits for a call that may come late.
    faults.retain(|it| !matches!(it.what, What::ClockStep { .. } | What::ClockDrift { .. }) && !it.what.is_instant());
    faults.iter_mut().zip(1..).for_each(|(fault, id)| fault.id = id);
    let mut workload = usual.workload;
    (workload.clients, workload.with_library, workload.watchers, workload.operations) = (1, 0, 0, Some(Vec::new()));
    Schedule {
        liveness: Some(plan(rng, nodes, &groups, &knobs)),
        groups: Some(groups).filter(|groups| *groups != GroupPlan::default()),
        network: NetSettings { delay_us: (50, 200), ..NetSettings::default() },
        disk: DiskSettings { sync_us: *pick(rng, &[(50, 300), (200, 3_000)]), ..DiskSettings::default() },
        expect: Expect::Holds,
        nodes,
        spares,
        knobs,
        workload,
        disturbed_ms,
        faults,
        ..usual
    }
}

fn plan(rng: &mut StdRng, nodes: u64, groups: &GroupPlan, knobs: &Knobs) -> Liveness {
    let seats = nodes + groups.learners.len() as u64;
    let mut plan = Liveness {
        defaults: rng.random_bool(0.4),
        value_bytes: *pick(rng, &[20, 2_000, 2_000]),
        aims_at_newest_group: !groups.steps.is_empty() && rng.random_bool(0.5),
        restarts: rng.random_bool(0.3).then(|| rng.random_range(1..=seats)),
        ..Liveness::default()
    };
    let most = plan.round_trip_ms_max(knobs);
    let any = rng.random_range(1..=most);
    plan.round_trip_ms = *pick(rng, &[0, 0, any, any, most]);
    let first = if rng.random_bool(0.65) { 1 } else { 2 };
    let mut outsiders = Vec::from_iter(first..first + (nodes - 1) / 2);
    outsiders.extend(groups.learners.iter().filter(|_| rng.random_bool(0.7)));
    let thin = |rng: &mut StdRng| Trouble::Thin { kbit_per_s: *pick(rng, &[1_000, 2_000, 5_000]) };
    for &seat in &outsiders {
        if seat != 1 && plan.backlog.is_none() && rng.random_bool(0.35) {
            let (entries, value_bytes) = *pick(rng, &[(250, 1_500), (120, 8_000), (40, 40_000)]);
            plan.backlog = Some(Backlog { seat, entries, value_bytes });
            plan.lasting.push(Lasting { seat, what: thin(rng), except: Vec::new(), only: None });
            continue;
        }
        for _ in 0..*pick(rng, &[1, 1, 2]) {
            let what = match rng.random_range(0..17) {
                0..4 => Trouble::Cut,
                4 | 5 => Trouble::Stall,
                6 => Trouble::Slow { ms: *pick(rng, &[20, 100, 400, 1_500]) },
                7 => thin(rng),
                8 | 9 => Trouble::Flap { down_ms: rng.random_range(100..4_000), up_ms: rng.random_range(100..3_000) },
                10 => Trouble::SlowDisk { factor: *pick(rng, &[30, 300, 5_000]) },
                11 => Trouble::FullDisk,
                12 => Trouble::StuckDisk,
                13 | 14 => Trouble::HungStore,
                15 => Trouble::WrongClock { days: *pick(rng, &[120, -120]) },
                _ => Trouble::Dead { has_power: rng.random_bool(0.5) },
            };
            let mut fault = Lasting { seat, what, except: Vec::new(), only: None };
            if what.is_of_links() {
                let one = vec![rng.random_range(1..=seats)];
                fault.except = pick(rng, &[Vec::new(), one, outsiders.clone()]).clone();
                fault.except.retain(|other| *other != seat);
                fault.only = *pick(rng, &[None, None, Some(Way::Inward), Some(Way::Outward)]);
            }
            plan.lasting.push(fault);
        }
    }
    plan.disks = match rng.random_range(0..6) {
        0 | 1 => {
            let sync_ms = *pick(rng, &[300, 600, 1_000, 2_200]);
            // With a slow leader, a write can take three syncs. They must fit into its timeout.
            Some(DiskTrial::SlowMajority { sync_ms, with_leader: rng.random_bool(0.3) && sync_ms <= 1_000 })
        }
        2 => Some(DiskTrial::HungStore { commits: *pick(rng, &[0, 30]), at_leader: rng.random_bool(0.5) }),
        _ => None,
    };
    if plan.disks.is_none() && rng.random_bool(0.7) {
        let slow = Trouble::SlowDisk { factor: 30 };
        let first =
            *pick(rng, &[Trouble::Stall, Trouble::Stall, Trouble::FullDisk, Trouble::HungStore, Trouble::Cut, slow]);
        let second = *pick(rng, &[Trouble::Stall, Trouble::FullDisk, Trouble::StuckDisk, Trouble::HungStore, slow]);
        let second = Some(second).filter(|second| *second != first && rng.random_bool(0.6));
        let only = (first == Trouble::Stall && rng.random_bool(0.6)).then_some(Way::Outward);
        plan.pair = Some(Pair { first, only, is_first_at_leader: rng.random_bool(0.5), second });
    }
    plan
}

/// Fails if the laws of this mode cannot hold.
pub(super) fn check(schedule: &Schedule) -> Result<(), String> {
    let Some(plan) = &schedule.liveness else { return Ok(()) };
    let learners = schedule.groups.as_ref().map_or(&[][..], |groups| &groups.learners);
    let mut seats = plan.outsiders().into_iter().chain(plan.restarts);
    if let Some(seat) = seats.find(|seat| !(1..=schedule.nodes).contains(seat) && !learners.contains(seat)) {
        return Err(format!("seat {seat} is not a member"));
    }
    if plan.outsiders().range(..=schedule.nodes).count() as u64 * 2 >= schedule.nodes {
        return Err("the lasting faults leave no healthy majority".to_owned());
    }
    if plan.round_trip_ms > plan.round_trip_ms_max(&schedule.knobs) {
        return Err(format!("the timeouts do not allow a round trip of {} ms", plan.round_trip_ms));
    }
    if plan.lasting.iter().any(|it| matches!(it.what, Trouble::Thin { kbit_per_s: 0 } | Trouble::Flap { up_ms: 0, .. }))
    {
        return Err("a link that carries nothing is a cut".to_owned());
    }
    let is_permanent = schedule.faults.iter().any(|fault| fault.for_ms.is_none());
    if is_permanent || schedule.changes_members() || schedule.expect != Expect::Holds {
        return Err("liveness mode excludes other permanent faults, damage, and changes of the members".to_owned());
    }
    Ok(())
}
