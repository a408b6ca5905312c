//! Steps that simplify a schedule. Each list of candidates starts with the largest step. Every candidate is simpler
//! than the original, so repeated steps always end.

use std::collections::{BTreeMap, BTreeSet};

use crate::host::files::DiskSettings;
use crate::host::net::NetSettings;
use crate::schedule::{
    Expect, Fault, Fleets, GroupChange, GroupPlan, GroupStep, Knobs, Operation, Rare, Scene, Schedule, What, When,
    Where, Who, Workload,
};

/// The minimum reduction of the duration, in milliseconds.
const LEAST_MS: u64 = 50;
/// The length of a value that makes a few operations fill the space of thousands of small ones.
const BIG_BYTES: u64 = 4_000;
/// The maximum remaining time between two events, in milliseconds.
const GAP_MS: u64 = 200;

/// The schedule without what starts after `until_ms` and the faults that have not fired; then without the first.
pub fn what_happened(schedule: &Schedule, until_ms: u64, fired: &BTreeSet<u64>) -> Vec<Schedule> {
    let mut earlier = if until_ms < schedule.disturbed_ms { cut(schedule, until_ms) } else { schedule.clone() };
    if let Some(plan) = &mut earlier.groups {
        plan.steps
            .truncate(schedule.groups.iter().flat_map(|plan| &plan.steps).filter(|step| step.at_ms < until_ms).count());
    }
    let mut happened = earlier.clone();
    happened.faults.retain(|fault| fired.contains(&fault.id));
    [happened, earlier].into_iter().filter(|candidate| candidate != schedule).collect()
}

/// The schedule without the faults and operations that start later. Splits and moves start earlier instead.
fn cut(schedule: &Schedule, disturbed_ms: u64) -> Schedule {
    let mut short = Schedule { disturbed_ms, ..schedule.clone() };
    short.faults.retain(|fault| begins(fault) < disturbed_ms);
    if let Some(operations) = &mut short.workload.operations {
        operations.retain(|operation| operation.at_ms < Some(disturbed_ms));
    }
    for step in short.groups.iter_mut().flat_map(|plan| &mut plan.steps) {
        step.at_ms = step.at_ms.min(disturbed_ms);
    }
    short
}

/// Removes what follows the faults, which makes all later trials cheaper: first all of it, then each part.
pub fn fewer_scenes(schedule: &Schedule) -> Vec<Schedule> {
    let without = |gone: &Scene| {
        let mut fewer = schedule.clone();
        fewer.scenes.remove(gone);
        fewer
    };
    let none = Schedule { is_dense: true, scenes: BTreeSet::new(), ..schedule.clone() };
    let candidates = [none].into_iter().chain(schedule.scenes.iter().map(without));
    candidates.chain(fewer_fleets(schedule)).filter(|it| it != schedule).collect()
}

/// Removes all fleets, or either half of them.
fn fewer_fleets(schedule: &Schedule) -> Vec<Schedule> {
    let Some(fleets) = &schedule.fleets else { return Vec::new() };
    let halves = fleets.all.chunks(fleets.all.len().div_ceil(2).max(1));
    let halves = halves.map(|half| Some(Fleets { all: half.to_vec(), ..fleets.clone() }));
    [None].into_iter().chain(halves).map(|fleets| Schedule { fleets, ..schedule.clone() }).collect()
}

/// Removes watchers and applications.
pub fn fewer_bystanders(schedule: &Schedule) -> Vec<Schedule> {
    let Workload { watchers, applications, .. } = &schedule.workload;
    let with = |(watchers, kept): (u64, usize)| {
        let workload = Workload { watchers, applications: applications[..kept].to_vec(), ..schedule.workload.clone() };
        Schedule { workload, ..schedule.clone() }
    };
    let fewer = [(0, 0), (0, applications.len()), (*watchers, 0), (*watchers, applications.len().saturating_sub(1))];
    fewer.into_iter().map(with).filter(|it| it != schedule).collect()
}

/// Shorter schedules.
pub fn shorter(schedule: &Schedule) -> Vec<Schedule> {
    let now = schedule.disturbed_ms;
    let lengths = [now / 8, now / 4, now / 2, now - now / 4, now - now / 8];
    let lengths: BTreeSet<u64> = lengths.into_iter().filter(|ms| now - ms >= LEAST_MS).collect();
    lengths.into_iter().map(|ms| cut(schedule, ms)).collect()
}

/// Removes the time in which nothing starts: first all gaps, then single gaps, the longest first.
pub fn without_gaps(schedule: &Schedule) -> Vec<Schedule> {
    let mut moments: BTreeSet<u64> = schedule.faults.iter().map(begins).collect();
    moments.extend(schedule.groups.iter().flat_map(|plan| &plan.steps).map(|step| step.at_ms));
    if let Some(operations) = &schedule.workload.operations {
        moments.extend(operations.iter().filter_map(|operation| operation.at_ms));
    } else {
        return Vec::new();
    }
    let starts = std::iter::once(0).chain(moments.iter().copied());
    let mut gaps: Vec<(u64, u64)> = starts.zip(moments.iter().copied()).filter(|(a, b)| b - a > GAP_MS).collect();
    let all =
        moved(schedule, |at| at - gaps.iter().filter(|(_, b)| *b <= at).map(|(a, b)| b - a - GAP_MS).sum::<u64>());
    gaps.sort_by_key(|(a, b)| std::cmp::Reverse(b - a));
    let one = |(a, b): &(u64, u64)| moved(schedule, |at| if at >= *b { at - (b - a - GAP_MS) } else { at });
    let each: Vec<Schedule> = gaps.iter().map(one).collect();
    if gaps.is_empty() { Vec::new() } else { std::iter::once(all).chain(each).collect() }
}

/// Moves all times in a schedule, including its end.
fn moved(schedule: &Schedule, to: impl Fn(u64) -> u64) -> Schedule {
    let mut moved = schedule.clone();
    moved.move_times(to);
    moved
}

fn begins(fault: &Fault) -> u64 {
    match &fault.when {
        When::AtMs(at_ms) => *at_ms,
        When::At(at) => at.from_ms,
    }
}

/// Removes the last nodes. Operations on them move to other nodes, and faults that affect only them are removed.
pub fn fewer_nodes(schedule: &Schedule) -> Vec<Schedule> {
    if schedule.spares > 0 {
        // Remove the spares first, because their numbers follow those of the nodes.
        return (0..schedule.spares).map(|spares| with_machines(schedule, schedule.nodes, spares)).collect();
    }
    (1..schedule.nodes).map(|nodes| with_machines(schedule, nodes, 0)).collect()
}

fn with_machines(schedule: &Schedule, voters: u64, spares: u64) -> Schedule {
    let (mut fewer, nodes) = (Schedule { nodes: voters, spares, ..schedule.clone() }, voters + spares);
    if let Some(plan) = &mut fewer.groups {
        plan.learners.retain(|node| *node <= nodes);
    }
    fewer.faults.retain_mut(|fault| {
        if let Who::Nodes(named) = &mut fault.who {
            named.retain(|node| *node <= nodes);
            if named.is_empty() {
                return false;
            }
        }
        match &fault.when {
            When::At(at) => !matches!(at.node, Where::Node(node) if node > nodes),
            When::AtMs(_) => true,
        }
    });
    if let Some(operations) = &mut fewer.workload.operations {
        for operation in operations {
            operation.node = (operation.node - 1) % nodes + 1;
        }
    }
    fewer
}

/// The clients with operations, or all clients if they draw their operations.
pub fn clients(schedule: &Schedule) -> Vec<u64> {
    match &schedule.workload.operations {
        Some(operations) => {
            operations.iter().map(|operation| operation.client).collect::<BTreeSet<_>>().into_iter().collect()
        }
        None => (1..=schedule.workload.clients).collect(),
    }
}

/// Reduces the number of clients that draw operations.
pub fn fewer_drawing_clients(schedule: &Schedule) -> Vec<Schedule> {
    let now = schedule.workload.clients;
    let counts: BTreeSet<u64> =
        [1, now / 2, now.saturating_sub(1)].into_iter().filter(|n| (1..now).contains(n)).collect();
    let fewer = |clients| {
        let mut fewer = schedule.clone();
        fewer.workload.clients = clients;
        fewer
    };
    counts.into_iter().map(fewer).collect()
}

/// Replaces the operations. The number of clients follows from them.
pub fn with_operations(schedule: &Schedule, operations: Vec<Operation>) -> Schedule {
    let mut fewer = schedule.clone();
    let most = operations.iter().map(|operation| operation.client).max();
    fewer.workload.clients = most.unwrap_or(1).max(1);
    fewer.workload.operations = Some(operations);
    fewer
}

/// Renumbers the clients without gaps, or moves all operations to one client.
pub fn renumbered_clients(schedule: &Schedule) -> Vec<Schedule> {
    let Some(operations) = &schedule.workload.operations else { return Vec::new() };
    let clients = clients(schedule);
    let number = |client| clients.partition_point(|other| *other < client) as u64 + 1;
    let renumber = |to: &dyn Fn(u64) -> u64| {
        with_operations(
            schedule,
            operations.iter().map(|it| Operation { client: to(it.client), ..it.clone() }).collect(),
        )
    };
    let candidates = [renumber(&|_| 1), renumber(&number)];
    candidates.into_iter().filter(|candidate| candidate.workload.clients < schedule.workload.clients).collect()
}

/// Creates segments, snapshots and purges with few operations: with low limits, large values, or both.
pub fn sooner(schedule: &Schedule) -> Vec<Schedule> {
    let mut small = schedule.clone();
    small.knobs.segment_bytes = small.knobs.segment_bytes.min(4 << 10);
    small.knobs.snapshot_log_bytes = small.knobs.snapshot_log_bytes.min(2 << 10);
    small.knobs.log_entries_kept = 0;
    let candidates = [with_big_values(&small), small, with_big_values(schedule)];
    candidates.into_iter().filter(|candidate| candidate != schedule).collect()
}

fn with_big_values(schedule: &Schedule) -> Schedule {
    let mut big = schedule.clone();
    big.workload.value_bytes = big.workload.value_bytes.max(BIG_BYTES);
    big
}

/// Uses small values, no first entries, no client library and no options: first all together, then each alone.
pub fn plainer_operations(schedule: &Schedule) -> Vec<Schedule> {
    let now = &schedule.workload;
    let all = Workload { value_bytes: 0, first_entries: 0, with_library: 0, shares: BTreeMap::new(), ..now.clone() };
    let mut plainer = vec![
        all,
        Workload { value_bytes: 0, ..now.clone() },
        Workload { first_entries: 0, ..now.clone() },
        Workload { first_parents: false, ..now.clone() },
        Workload { with_library: 0, ..now.clone() },
    ];
    for share in now.shares.keys() {
        let shares = now.shares.clone().into_iter().filter(|(other, _)| other != share).collect();
        plainer.push(Workload { shares, ..now.clone() });
    }
    plainer
        .into_iter()
        .filter(|workload| workload != now)
        .map(|workload| Schedule { workload, ..schedule.clone() })
        .collect()
}

/// Removes splits and moves: first all, then all but one, then single ones. A move needs an earlier split.
pub fn fewer_group_steps(schedule: &Schedule) -> Vec<Schedule> {
    let Some(plan) = &schedule.groups else { return Vec::new() };
    let all = &plan.steps;
    let alone = all.chunks(1).filter(|_| all.len() > 2).map(<[_]>::to_vec);
    let without = (0..all.len()).rev().map(|at| [&all[..at], &all[at + 1..]].concat());
    let is_valid = |steps: &Vec<GroupStep>| {
        let first = steps.iter().find(|step| !matches!(step.change, GroupChange::Cancel(_)));
        first.is_none_or(|step| !matches!(step.change, GroupChange::Move { .. }))
    };
    let with = |steps| Schedule { groups: Some(GroupPlan { steps, ..plan.clone() }), ..schedule.clone() };
    let none = schedule.liveness.is_none().then(|| Schedule { groups: None, ..schedule.clone() });
    none.into_iter().chain(alone.chain(without).filter(is_valid).map(with)).collect()
}

/// Simplifies single faults: shorter, or on fewer nodes.
pub fn simpler_faults(schedule: &Schedule) -> Vec<Schedule> {
    let with = |at: usize, fault: Fault| {
        let mut simpler = schedule.clone();
        simpler.faults[at] = fault;
        simpler
    };
    let faults = schedule.faults.iter().enumerate();
    faults
        .flat_map(|(at, fault)| simpler_fault(fault, schedule.nodes).into_iter().map(move |fault| with(at, fault)))
        .collect()
}

fn simpler_fault(fault: &Fault, nodes: u64) -> Vec<Fault> {
    let mut simpler = Vec::new();
    let whom = match &fault.who {
        Who::All => {
            (1..=nodes).map(|left_out| Who::Nodes((1..=nodes).filter(|node| *node != left_out).collect())).collect()
        }
        Who::Nodes(named) if named.len() > 1 => named.iter().map(|node| Who::Nodes(vec![*node])).collect(),
        _ => Vec::new(),
    };
    simpler.extend(whom.into_iter().map(|who| Fault { who, ..fault.clone() }));
    if let What::Rare(Rare::Held { until, requests: requests @ 2.. }) = fault.what {
        let fewer = |requests| Fault { what: What::Rare(Rare::Held { until, requests }), ..fault.clone() };
        simpler.extend((1..requests).map(fewer));
    }
    match fault.for_ms {
        None => simpler.push(Fault { for_ms: Some(1_000), ..fault.clone() }),
        Some(for_ms) => {
            let times = [for_ms / 8, for_ms / 2].into_iter().filter(|ms| for_ms - ms >= LEAST_MS);
            simpler.extend(times.map(|ms| Fault { for_ms: Some(ms), ..fault.clone() }));
        }
    }
    simpler
}

/// Uses default settings, a reliable network and reliable disks: first all together, then each alone.
pub fn calmer_settings(schedule: &Schedule) -> Vec<Schedule> {
    let usual = Knobs::default();
    let steps: [&dyn Fn(&mut Schedule); 18] = [
        &|to| to.knobs.write_timeout_ms = None,
        &|schedule| schedule.knobs.memory_bytes = None,
        &|to| to.knobs.silent_at_start = None,
        &|to| (to.knobs.heartbeat_ms, to.knobs.election_timeout_ms) = (usual.heartbeat_ms, usual.election_timeout_ms),
        &|to| to.knobs.append_entries_max = usual.append_entries_max,
        &|to| to.knobs.log_entries_kept = usual.log_entries_kept,
        &|to| to.knobs.segment_bytes = usual.segment_bytes,
        &|to| to.knobs.snapshot_log_bytes = usual.snapshot_log_bytes,
        &|to| to.knobs.follower_writes = usual.follower_writes,
        &|to| to.knobs.data_level = None,
        &|to| {
            (to.knobs.upgrade_after_ms, to.knobs.data_level) = (None, None);
            to.faults.retain(|fault| !matches!(fault.what, What::Upgrade | What::PutBack));
        },
        &|to| to.network = NetSettings { delay_us: (100, 200), ..NetSettings::default() },
        &|to| to.disk = DiskSettings { store_breaks: 0.0, store_empties: 0.0, ..to.disk.clone() },
        &|to| to.disk = DiskSettings { sync_us: (200, 300), ..to.disk.clone() },
        &|to| to.disk = DiskSettings { access_us: DiskSettings::default().access_us, ..to.disk.clone() },
        &|to| to.knobs.history = usual.history,
        &|to| to.knobs.limits.clear(),
        &|to| to.expect = Expect::Holds,
    ];
    let with = |steps: &[&dyn Fn(&mut Schedule)]| {
        let mut calmer = schedule.clone();
        steps.iter().for_each(|step| step(&mut calmer));
        calmer
    };
    let without =
        |name: &String| with(&[&|to| _ = to.knobs.limits.remove(name), &|to| _ = to.knobs.settings.remove(name)]);
    let limits = schedule.knobs.limits.keys().chain(schedule.knobs.settings.keys()).map(without);
    let candidates = std::iter::once(with(&steps)).chain(steps.iter().map(|step| with(&[*step]))).chain(limits);
    candidates.filter(|candidate| candidate != schedule).collect()
}
