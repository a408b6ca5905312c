//! Fleets of applications, each with a namespace and a rollout of its own. Times are in seconds.

use std::collections::{BTreeMap, BTreeSet};

use rand::RngExt;
use rand::rngs::StdRng;
use serde::{Deserialize, Serialize};

use super::generate::pick;
use super::limits::WAVE_LIMIT;
use super::{History, Knobs, Schedule};
use crate::host::files::DiskSettings;
use crate::host::net::NetSettings;
use crate::seed::stream;

/// The number of fleets in a run that has nothing else.
const SIDE_BY_SIDE: usize = 20;

/// The fleets of a run. They all start at once, after the faults or during lasting ones.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Fleets {
    /// The leader crashes this long after the rollouts have begun, and starts again.
    pub leader_crashes_at: Option<u64>,
    pub all: Vec<Fleet>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Fleet {
    /// The name of its namespace, after `fleet-`.
    pub name: String,
    pub instances: usize,
    /// The number of additional instances that do not use the key.
    pub unaffected: usize,
    /// An instance with workers also has an idle parent.
    pub workers: usize,
    /// A worker is replaced after about this time.
    pub recycles_after: Option<u64>,
    /// Whether it then leaves without a goodbye.
    pub recycles_silently: bool,
    /// How long a supervisor waits before a restart.
    pub restart_pause: u64,
    /// How long a process needs to apply values.
    pub start_time: u64,
    /// The interval of jobs that live for seconds, each with a new name.
    pub jobs_every: Option<u64>,
    /// The requests of each worker in a second.
    pub requests: u32,
    /// How many of a thousand requests fail on any value.
    pub failing_per_mille: u32,
    /// So many instances always fail a quarter of their requests.
    pub sick: usize,
    /// Each has its time. The rollout begins at 1.
    pub incidents: Vec<(u64, Incident)>,
    /// Each has its percentage and its time.
    pub stages: Vec<(usize, u64)>,
    pub tolerate_percent: usize,
    pub min_outcomes: u64,
    /// What the new value does.
    pub effect: Option<Effect>,
    /// The value is written without stages. It makes all instances reject it, crash, or fail their requests.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_direct: bool,
    /// The applications read the key only at their start. An operator restarts them in this way when the cluster says so.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restarts: Option<Restarts>,
    /// The instances are spread over this many namespaces, which inherit the key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub services: Option<usize>,
    /// A policy requires the stages.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_required: bool,
    /// The number of additional instances that check nothing, and so survive any value.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sidecars: Option<usize>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub enum Restarts {
    /// The named instances say goodbye, and return after this time.
    Named(u64),
    /// All instances end without a report, one after the other, and return.
    Rolling,
    /// New names replace all instances, one after the other.
    Deployment,
}

/// What happens to a fleet on any value.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub enum Incident {
    /// New names replace all instances, one after the other, within this time.
    Deployment(u64),
    ScaleUp(usize),
    /// Canaries go first.
    ScaleDown(usize),
    /// All instances but the first say goodbye, and return after this time.
    Restart(u64),
    /// A canary dies without a report, and its supervisor starts it again.
    Kill,
    /// A canary fails half of its requests for this time.
    Burst(u64),
    /// All instances do.
    Outage(u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Effect {
    pub harm: Harm,
    /// How long a process runs the value before that.
    #[serde(default)]
    pub after: u64,
    #[serde(default)]
    pub victims: Victims,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Harm {
    Rejects,
    /// The process reports its crash.
    Crashes,
    /// The process dies without a report.
    Vanishes,
    /// A liveness probe ends the instance. It says goodbye, and returns under its name.
    Restarts,
    /// The same, but its successor has a new name.
    Leaves,
    /// So many percentage points more of its requests fail.
    Fails(u32),
}

/// The processes that a value harms.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Victims {
    #[default]
    All,
    /// Each with a chance of one half.
    Some,
    /// Only one in the whole fleet.
    One,
    /// Those of all instances but the first.
    AllButFirst,
}

impl Fleet {
    /// Whether requests fail by chance, so that no judge is always right.
    pub fn is_noisy(&self) -> bool {
        let has_burst = self.incidents.iter().any(|(_, it)| matches!(it, Incident::Burst(_) | Incident::Outage(_)));
        self.requests > 0 && (self.failing_per_mille > 0 || self.sick > 0 || has_burst)
    }
}

impl Schedule {
    /// The fewest namespaces with which a stage begins.
    pub fn wave_min(&self) -> usize {
        self.knobs.limits.get(WAVE_LIMIT).copied().unwrap_or(20)
    }

    /// Whether nodes fail while fleets run. Their instances then need the default waits to reconnect.
    pub fn disturbs_fleets(&self) -> bool {
        self.fleets.as_ref().is_some_and(|fleets| fleets.leader_crashes_at.is_some() || self.liveness.is_some())
    }
}

/// Every other fleet gets a value without an effect. For each five, one more gets a harmful value without stages,
/// and one has many namespaces.
pub(super) fn draw(seed: u64, count: usize) -> Fleets {
    let rng = |number| stream(seed, &format!("schedule/fleet/{number}"));
    let staged = (0..count).map(|n| fleet(n, &mut rng(n)));
    let direct = (count..count + count.div_ceil(5)).map(|n| direct_fleet(n, &mut rng(n)));
    let companies = (2 * count..2 * count + count.div_ceil(5)).map(|n| company(n, &mut rng(n)));
    Fleets { all: staged.chain(direct).chain(companies).collect(), ..Fleets::default() }
}

/// Replaces faults and clients with many fleets. Heartbeats are slow, so that minutes are cheap.
pub(super) fn instead_of(usual: Schedule) -> Schedule {
    let rng = &mut stream(usual.seed, "schedule/fleets");
    let leader_crashes_at = rng.random_ratio(1, 4).then(|| rng.random_range(0..60));
    let knobs = Knobs {
        heartbeat_ms: 250,
        election_timeout_ms: (750, 1_500),
        append_entries_max: 300,
        segment_bytes: 256 << 10,
        snapshot_log_bytes: 4 << 20,
        history: History::default(),
        silent_at_start: None,
        memory_bytes: None,
        limits: BTreeMap::from([(WAVE_LIMIT.to_owned(), 2)]),
        ..usual.knobs.clone()
    };
    Schedule {
        fleets: Some(Fleets { leader_crashes_at, ..draw(usual.seed, SIDE_BY_SIDE) }),
        nodes: 3,
        knobs,
        network: NetSettings::default(),
        disk: DiskSettings::default(),
        disturbed_ms: 100,
        faults: Vec::new(),
        is_dense: true,
        ..usual.listed(Vec::new())
    }
}

fn fleet(number: usize, rng: &mut StdRng) -> Fleet {
    let shares = *pick::<&[usize]>(rng, &[&[5], &[50], &[100], &[10, 50], &[25, 100], &[25, 100], &[5, 50, 100]]);
    let bake = *pick(rng, &[20, 30, 60]);
    let workers = *pick(rng, &[0, 0, 0, 1, 2]);
    let mut fleet = Fleet {
        name: number.to_string(),
        instances: *pick(rng, if workers > 0 { &[2, 3, 4] } else { &[2, 4, 4, 6, 8, 20] }),
        unaffected: *pick(rng, &[0, 0, 0, 0, 1, 4]),
        workers,
        recycles_after: (workers > 0 && rng.random_bool(0.5)).then(|| rng.random_range(8..20)),
        recycles_silently: rng.random_bool(0.3),
        restart_pause: *pick(rng, &[0, 1, 1, 3, 10]),
        start_time: *pick(rng, &[0, 0, 0, 1, 3, if workers > 0 { 0 } else { 20 }]),
        jobs_every: rng.random_ratio(1, 6).then(|| rng.random_range(3..15)),
        requests: *pick(rng, &[0, 2, 10, 10, 50]),
        failing_per_mille: *pick(rng, &[0, 2, 10, 30]),
        sick: usize::from(rng.random_ratio(1, 3)),
        stages: shares.iter().map(|percent| (*percent, bake)).collect(),
        tolerate_percent: *pick(rng, &[0, 0, 0, 25]),
        ..Fleet::default()
    };
    fleet.min_outcomes = u64::from(fleet.requests) * *pick(rng, &[0, 0, 0, 10, 70]);
    add_incidents(&mut fleet, bake, rng);
    if number % 2 == 1 {
        add_effect(&mut fleet, rng);
    }
    if rng.random_ratio(1, 4) {
        fleet.restarts =
            Some(*pick(rng, &[Restarts::Named(1), Restarts::Named(60), Restarts::Rolling, Restarts::Deployment]));
    }
    // A stage has room for one deployment. If recycled workers try the value, that of the operator is this one.
    if fleet.restarts == Some(Restarts::Deployment) && fleet.recycles_after.is_some() {
        fleet
            .incidents
            .retain(|(_, it)| !matches!(it, Incident::Deployment(_) | Incident::ScaleDown(_) | Incident::Restart(_)));
    }
    fleet
}

fn direct_fleet(number: usize, rng: &mut StdRng) -> Fleet {
    let crashes = (Harm::Crashes, *pick(rng, &[0, 2, 7, 15]));
    let rejects = (Harm::Rejects, *pick(rng, &[0, 0, 2, 7]));
    let (harm, after) = *pick(rng, &[rejects, crashes, crashes, (Harm::Fails(95), crashes.1)]);
    Fleet {
        name: number.to_string(),
        instances: rng.random_range(2..=3),
        restart_pause: *pick(rng, &[1, 3, 10]),
        start_time: *pick(rng, &[0, 0, 3]),
        effect: Some(Effect { harm, after, victims: Victims::All }),
        requests: if let Harm::Fails(_) = harm { 10 } else { 0 },
        is_direct: true,
        ..Fleet::default()
    }
}

fn company(number: usize, rng: &mut StdRng) -> Fleet {
    let services = rng.random_range(3..=6);
    let harm = *pick(rng, &[None, None, None, Some(Harm::Crashes), Some(Harm::Rejects), Some(Harm::Leaves)]);
    let incident = *pick(rng, &[None, Some(Incident::ScaleDown(1)), Some(Incident::Deployment(5))]);
    Fleet {
        name: number.to_string(),
        instances: services * *pick(rng, &[1, 2]),
        services: Some(services),
        is_required: rng.random(),
        restart_pause: 1,
        incidents: Vec::from_iter(incident.map(|it| (rng.random_range(2..40), it))),
        stages: pick::<&[usize]>(rng, &[&[5], &[5, 100], &[5, 50, 100]]).iter().map(|percent| (*percent, 20)).collect(),
        effect: harm.map(|harm| Effect { harm, after: *pick(rng, &[0, 7]), victims: Victims::All }),
        ..Fleet::default()
    }
}

/// At most one changes the instances, and one their requests.
fn add_incidents(fleet: &mut Fleet, bake: u64, rng: &mut StdRng) {
    let length = bake * fleet.stages.len() as u64;
    let changes = [
        Incident::Deployment(*pick(rng, &[0, 5, 25])),
        Incident::ScaleUp(rng.random_range(1..=4)),
        Incident::ScaleDown(rng.random_range(1..=fleet.instances / 2)),
        Incident::Restart(rng.random_range(1..20)),
        Incident::Kill,
    ];
    if rng.random_bool(0.6) {
        let change = *pick(rng, &changes);
        let is_under_way = matches!(change, Incident::Restart(_)) && rng.random_bool(0.3);
        fleet.incidents.push((if is_under_way { 0 } else { rng.random_range(2..length) }, change));
    }
    // A stage of 100 % has no other instances, and cannot tell a long outage from a bad value.
    let has_others = fleet.stages.iter().all(|(percent, _)| *percent < 100) && fleet.instances > 2;
    let outage = Incident::Outage(rng.random_range(2..if has_others { 90 } else { 10 }));
    let bursts = [Incident::Burst(rng.random_range(2..10)), outage];
    if rng.random_bool(0.4) {
        fleet.incidents.push((rng.random_range(0..length), *pick(rng, &bursts)));
    }
}

fn add_effect(fleet: &mut Fleet, rng: &mut StdRng) {
    use Harm::*;
    let harm = *pick(rng, &[Rejects, Crashes, Crashes, Vanishes, Vanishes, Restarts, Leaves, Fails(25), Fails(60)]);
    // No process runs a value for longer than it lives.
    let after = *pick(rng, if fleet.recycles_after.is_some() { &[0, 2] } else { &[0, 0, 2, 7, 15] });
    let mut effect = Effect { harm, after, victims: Victims::All };
    match harm {
        Rejects | Crashes => {
            effect.victims = *pick(rng, &[Victims::All, Victims::Some, Victims::One, Victims::AllButFirst]);
            if harm == Crashes && effect.victims == Victims::One {
                // The rollout often goes on without that canary.
                fleet.tolerate_percent = 25;
            }
        }
        Fails(_) => {
            (fleet.requests, effect.after) = (fleet.requests.max(10), if fleet.workers > 0 { 0 } else { after })
        }
        // Such a death is evidence only where workers say goodbye.
        Vanishes => fleet.recycles_silently = false,
        Restarts | Leaves => {}
    }
    if matches!(harm, Fails(_) | Vanishes) {
        fleet.stages.last_mut().expect("a fleet has stages").1 = 90;
    }
    fleet.effect = Some(effect);
}

pub(super) fn check(schedule: &Schedule) -> Result<(), String> {
    let mut names = BTreeSet::new();
    for fleet in schedule.fleets.iter().flat_map(|fleets| &fleets.all) {
        if !names.insert(&fleet.name) || fleet.instances == 0 || fleet.stages.is_empty() != fleet.is_direct {
            return Err(format!(
                "the fleet {:?} needs a name of its own, instances, and stages or isDirect",
                fleet.name
            ));
        }
    }
    Ok(())
}
