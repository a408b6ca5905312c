//! Dense runs: a few names, a short time, many requests, and up to three faults that are aimed at work in flight.

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IteratorRandom;

use super::generate::pick;
use super::{At, Fault, Point, Schedule, What, When, Where, Who, Whose, draw};

/// The name of all steps of operators in [`At::during`].
pub const STEP: &str = "step";
/// A few runs last this long. Staleness, alarms and catching up have limits of seconds.
const LINGERING_MS: u64 = 7_000;

/// The duration of a fault in a run of this length. An election takes 300 ms or more.
fn duration_ms(disturbed_ms: u64, rng: &mut StdRng) -> u64 {
    *pick(rng, if disturbed_ms < LINGERING_MS { &[10, 200, 700, 700, 700, 1_500] } else { &[700, 4_500, 4_500] })
}

/// Makes a dense run of a long one without random faults.
pub(super) fn condense(schedule: &mut Schedule, rng: &mut StdRng) {
    let lengths_ms = if schedule.groups.is_some() { [2_000, 3_000, 3_000] } else { [1_200, 2_000, 3_000] };
    let (long_ms, short_ms) =
        (schedule.disturbed_ms, if rng.random_ratio(1, 6) { LINGERING_MS } else { *pick(rng, &lengths_ms) });
    schedule.move_times(|at_ms| at_ms * short_ms / long_ms * 3 / 4);
    schedule.disturbed_ms = short_ms;
    schedule.is_dense = true;

    let (workload, knobs) = (&mut schedule.workload, &mut schedule.knobs);
    workload.clients = workload.clients.max(4);
    workload.namespaces = workload.namespaces.min(if schedule.groups.is_some() { 5 } else { 4 });
    workload.keys = workload.keys.min(*pick(rng, &[2, 3, 3, 6, 12]));
    workload.value_bytes = workload.value_bytes.min(*pick(rng, &[300, 2_000, 5_000]));
    // The limit of operations lengthens the pauses.
    (workload.pause_ms, workload.calm_operations) = (0, 40 / workload.clients);
    workload.watchers = workload.watchers.max(u64::from(schedule.groups.is_some()));
    workload.watch_ms = Some(400);
    // Some themes need clients that outlast an election and a snapshot.
    workload.patience_ms = *pick(rng, if workload.patience_ms > 3_000 { &[1_500, 2_500] } else { &[300, 1_000] });
    if schedule.theme.is_none() {
        knobs.snapshot_log_bytes /= if knobs.snapshot_log_bytes > 4 << 10 { 4 } else { 1 };
    }
    knobs.segment_bytes = knobs.segment_bytes.min(64 << 10);
    if rng.random_bool(0.7) {
        (knobs.heartbeat_ms, knobs.election_timeout_ms) = (50, (150, 300));
    }

    // Themes, splits and changes of members come with faults that are aimed already. Neighbors belong together.
    let is_planned = |fault: &Fault| fault.what.is_of_operator() || fault.what.damages().is_some();
    let mut aimed = Vec::from_iter(schedule.faults.extract_if(.., |fault| !is_planned(fault)));
    let wanted = if schedule.theme.is_some() { 3 } else { *pick(rng, &[0, 1, 1, 2, 2, 3]) };
    aimed.drain(..rng.random_range(0..=aimed.len().saturating_sub(wanted)));
    let total = schedule.faults.len() + wanted;
    schedule.faults.extend(aimed.into_iter().take(wanted));
    for fault in schedule.faults.iter_mut().filter(|fault| !fault.what.is_request()) {
        fault.for_ms =
            fault.for_ms.map(|for_ms| if for_ms > 1_500 { duration_ms(short_ms, rng).max(200) } else { for_ms });
    }
    while schedule.faults.len() < total {
        add_aimed(schedule, rng);
    }
    schedule.faults.truncate(total);
}

/// Spends the time of the scenes and of the calm phases on more operations during the faults.
pub(super) fn make_brief(schedule: &mut Schedule, rng: &mut StdRng) {
    schedule.is_brief = true;
    schedule.scenes.clear();
    // Scenes expect the defaults.
    schedule.knobs.settings = super::settings::draw(rng);
    let workload = &mut schedule.workload;
    workload.calm_operations = 0;
    workload.pause_ms = workload.pause_ms.max(super::FAST_PAUSE_MS + 1);
    let hurry = workload.shares.entry(super::Share::Hurry).or_default();
    *hurry = (*hurry).max(*pick(rng, &[60, 80, 90]));
    workload.watch_ms = Some(*pick(rng, &[100, 100, 400]));
    // Writes that meet share their frames and syncs.
    if workload.routines.is_empty() {
        workload.clients = *pick(rng, &[8, 16, 24]);
    } else if schedule.nodes > 1 && workload.clients <= 4 {
        // Each routine needs an entry of its own.
        workload.clients *= 2;
        workload.keys *= 2;
    }
}

/// Adds a fault that is aimed at a request or a step. If only another fault brings that step about, it comes first.
pub(super) fn add_aimed(schedule: &mut Schedule, rng: &mut StdRng) {
    let (from_ms, nodes) = (rng.random_range(0..schedule.disturbed_ms * 2 / 3), schedule.nodes);
    let has_steps = schedule.groups.is_some() || schedule.faults.iter().any(|fault| fault.what.is_request());
    let down = pick(rng, &[What::Crash, What::PowerLoss]).clone();
    let (points, during, first) = match rng.random_range(0..14) {
        0 | 1 => {
            let cut = What::Cut { holds: rng.random_bool(0.5), clients: false };
            (Point::OF_ELECTIONS, None, Some((Who::Leader, pick(rng, &[down, cut, What::Pause]).clone())))
        }
        2 => (Point::OF_STARTS, None, Some((draw::some_or_all(rng, nodes), down))),
        3 | 4 => {
            let behind = What::LeftBehind { snapshots: 1, paused: rng.random_bool(0.5) };
            let what = pick(rng, &[behind, What::Outage { snapshots: 1 }]).clone();
            (Point::OF_INSTALLS, None, Some((draw::minority(rng, nodes), what)))
        }
        5 => (Point::OF_SNAPSHOTS, None, None),
        6 | 7 => {
            // A node that lags shows whether a request waits for what it needs.
            let lag =
                What::LinkDelay { to: rng.random_range(1..=schedule.machines()), ms: *pick(rng, &[30, 100, 300]) };
            let during = has_steps.then(|| STEP.to_owned());
            let at = At { during, ..At::first(Point::AppendSent, from_ms / 4) };
            return schedule.add_fault(When::At(at), schedule.disturbed_ms, Who::All, lag);
        }
        8..11 if has_steps => (Point::OF_REQUESTS, Some(STEP.to_owned()), None),
        _ => (Point::OF_REQUESTS, schedule.workload.mix.keys().choose(rng).cloned(), None),
    };
    let (who, mut what) = draw::any(rng, nodes);
    if [Point::OF_INSTALLS, Point::OF_SNAPSHOTS].contains(&points) {
        what = pick(rng, &[what.clone(), what, What::PowerLoss, What::FullDisk { bytes: 0 }]).clone();
        let knobs = &mut schedule.knobs;
        (knobs.log_entries_kept, knobs.snapshot_log_bytes, knobs.segment_bytes) = (0, 2 << 10, 4 << 10);
    }
    let from_ms = if first.is_some() || during.is_some() { from_ms / 2 } else { from_ms };
    if let Some((who, what)) = first {
        let at = At::first(Point::AppendSent, from_ms);
        schedule.add_fault(When::At(at), if points == Point::OF_STARTS { 10 } else { 700 }, who, what);
    }
    let who = if who == Who::All || rng.random_bool(0.25) { who } else { Who::There };
    let (point, nth) = (*pick(rng, points), *pick(rng, &[1, 1, 1, 2, 3]));
    let at = At { point, node: Where::One(Whose::Any), nth, from_ms, during };
    let for_ms = if what.is_instant() { 0 } else { duration_ms(schedule.disturbed_ms, rng) };
    schedule.add_fault(When::At(at), for_ms, who, what);
}
