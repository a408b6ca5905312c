use std::collections::BTreeSet;

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use super::topic::Topic;
use super::{
    At, Damaged, Expect, Fault, Feature, FollowerWrites, History, Knobs, Point, Scene, Schedule, Share, Theme, VERSION,
    What, When, Where, Who, Whose, Workload, dense, draw, limits, members, rare, scene, theme,
};
use crate::host::files::DiskSettings;
use crate::host::net::NetSettings;
use crate::seed::stream;

/// In one of this many seeds, a member is silent while the cluster is initialized.
const SILENT_AT_START_ONE_IN: u32 = 17;

/// About this many operations of the clients at most, during the faults.
const OPERATIONS_MAX: u64 = 800;
const DENSE_OPERATIONS_MAX: u64 = 250;
const BRIEF_OPERATIONS_MAX: u64 = 800;
/// These clients spend most of their time on responses, and so send about a third of this.
const SINGLE_NODE_OPERATIONS_MAX: u64 = 1_600;
/// The longest delay of a frame in a network that counts as fast.
const FAST_DELAY_US_MAX: u64 = 1_500;

/// Generates the schedule of a seed.
pub fn generate(seed: u64) -> Schedule {
    generate_with(seed, &[])
}

/// The same with at least these features. Each part has its own random stream, so that changing one does not affect the
/// others.
pub fn generate_with(seed: u64, forced: &[Feature]) -> Schedule {
    with_features(seed, &Feature::of_seed(seed, forced))
}

/// The same with these features, which must not exclude each other. Only a topic adds more.
pub fn with_features(seed: u64, features: &BTreeSet<Feature>) -> Schedule {
    let topic = features.contains(&Feature::Topic).then(|| Topic::of_seed(seed));
    let features = &topic.map_or(features.clone(), |topic| topic.features_with(features));
    let has = |feature| features.contains(&feature);
    let (has_groups, is_long) = (has(Feature::Groups), has(Feature::Long));
    let mut rng = stream(seed, "schedule/cluster");
    let sizes: &[u64] = if is_long || has(Feature::Members) {
        &[3, 3, 3, 4, 5]
    } else if topic.is_some() {
        &[3]
    } else {
        &[3, 3, 3, 3, 3, 3, 4, 5]
    };
    let nodes = *pick(&mut rng, sizes);
    // Each group costs as much real time as a whole cluster without them.
    let disturbed_ms = rng.random_range(if has_groups { 7_000..14_000 } else { 15_000..40_000 });
    let expect =
        if has(Feature::Damage) { Expect::DetectAndStop { node: rng.random_range(1..=nodes) } } else { Expect::Holds };
    let mut faults = if is_long { draw::faults(seed, nodes, disturbed_ms) } else { Vec::new() };
    faults.extend(members::others(seed, nodes, disturbed_ms));
    let mut spares = 0;
    match expect {
        Expect::DetectAndStop { node } => faults.extend(damage(seed, node, disturbed_ms)),
        Expect::Holds if !has(Feature::Members) => {
            if rng.random_ratio(1, if is_long { 2 } else { 8 }) {
                make_permanent(&mut stream(seed, "schedule/permanent"), nodes, &mut faults, disturbed_ms);
            }
        }
        Expect::Holds => {
            let plan = members::changes(seed, nodes, disturbed_ms);
            // If all nodes move at once, they find each other through `[[members]]` in their settings, which an
            // operator edits. The simulated settings contain only the initial members.
            let replaced = plan.faults.iter().filter(|fault| matches!(fault.what, What::ReplaceMember { .. }));
            if replaced.count() as u64 == nodes {
                faults.retain(|fault| !matches!((&fault.who, &fault.what), (Who::All, What::Move)));
            }
            spares = plan.spares;
            faults.extend(plan.faults);
        }
    }
    let upgrade_after_ms = has(Feature::Upgrade).then(|| members::upgrades(seed, nodes, disturbed_ms, &mut faults));
    faults.sort_by_key(|fault| match &fault.when {
        When::AtMs(at_ms) => *at_ms,
        When::At(at) => at.from_ms,
    });
    for (fault, id) in faults.iter_mut().zip(1..) {
        fault.id = id;
    }
    let outage = faults.iter().any(|fault| matches!(fault.what, What::Outage { .. } | What::LeftBehind { .. }));
    let mut schedule = Schedule {
        version: VERSION,
        commit: "unknown".to_owned(),
        seed,
        scheduler_seed: None,
        theme: None,
        nodes,
        spares,
        knobs: Knobs {
            history: history(&mut stream(seed, "schedule/history")),
            limits: limits::draw(&mut stream(seed, "schedule/limits")),
            upgrade_after_ms,
            data_level: upgrade_after_ms.and_then(|_| members::data_level(seed)),
            silent_at_start: silent_at_start(seed, nodes),
            ..knobs(&mut stream(seed, "schedule/knobs"), outage)
        },
        workload: Workload::draw(seed),
        network: network(&mut stream(seed, "schedule/network")),
        disk: disk(&mut stream(seed, "schedule/disk")),
        disturbed_ms,
        faults,
        groups: None,
        liveness: None,
        fleets: has(Feature::Fleets).then(|| super::fleets::draw(seed, 2)),
        lost: None,
        expect,
        is_dense: false,
        is_brief: has(Feature::Brief),
        scenes: BTreeSet::new(),
    };
    if super::feature::FLEET_SEEDS.contains(&seed) && features.len() == 1 {
        return super::fleets::instead_of(schedule);
    }
    if has(Feature::Liveness) {
        schedule.workload.shares.extend(has(Feature::Rollouts).then_some((Share::Rollout, 100)));
        schedule.scenes.extend(has(Feature::Rollouts).then_some(Scene::SteadyFleet));
        return super::liveness::instead_of(schedule, has_groups);
    }
    // The time of a slow cluster goes to its heartbeats. Themes and topics slow down what they need.
    if has(Feature::Brief) && rng.random_ratio(2, 3) {
        schedule.network.delay_us = schedule.network.delay_us.min((100, FAST_DELAY_US_MAX));
        schedule.disk.sync_us = schedule.disk.sync_us.min((200, 3_000));
        schedule.knobs.append_entries_max = 64;
        schedule.knobs.snapshot_log_bytes = schedule.knobs.snapshot_log_bytes.max(32 << 10);
    }
    let mut rng = stream(seed, "schedule/trimming");
    if schedule.knobs.history != History::default() && rng.random_bool(0.5) {
        // The removal of old history takes several steps, as for a large cluster.
        schedule.knobs.limits.insert("trimmedChanges".to_owned(), *pick(&mut rng, &[1, 3, 3, 20]));
        if rng.random_bool(0.5) {
            // A step counts as a full batch, so a node has several in one only when it replays its log into a reopened
            // store. Here each node may, and the nodes divide the log differently.
            schedule.knobs.limits.entry("batchBytes".to_owned()).or_insert(1 << 30);
        }
    }
    if has(Feature::Theme) {
        // That theme replaces all faults.
        let may_have_large_values =
            is_long && ![Feature::Members, Feature::Upgrade, Feature::Damage].into_iter().any(has);
        theme::add(&mut schedule, may_have_large_values);
    }
    if has_groups {
        super::groups::add(&mut schedule, is_long);
    }
    for feature in features {
        feature.add_to(&mut schedule, &mut stream(seed, &format!("schedule/{feature:?}")));
    }
    if !is_long {
        dense::condense(&mut schedule, &mut stream(seed, "schedule/dense"));
    }
    let mut rng = stream(seed, "schedule/rare");
    if schedule.theme != Some(Theme::LargeValues) {
        for _ in 0..*pick(&mut rng, if is_long { &[0, 1, 2, 4] } else { &[0, 1, 1, 1, 2] }) {
            rare::replace_fault(&mut schedule, &mut rng);
        }
    }
    schedule.scenes = scene::draw(&schedule, &mut stream(seed, "schedule/scenes"));
    if let Some(topic) = topic {
        topic.add_to(&mut schedule);
    }
    if has(Feature::Drill) {
        scene::add_drill(&mut schedule);
    }
    if has(Feature::Brief) {
        dense::make_brief(&mut schedule, &mut stream(seed, "schedule/brief"));
    }
    fit(&mut schedule);
    schedule
}

/// Keeps the parts of a schedule within what the laws allow, and what a run may cost.
pub(super) fn fit(schedule: &mut Schedule) {
    super::settings::fit(schedule);
    let (limits, workload) = (&mut schedule.knobs.limits, &mut schedule.workload);
    if schedule.groups.is_some() {
        // All groups share the links.
        limits.retain(|name, _| !name.starts_with("link"));
        // A node without a replica needs a round trip for each piece of a page. Large pages in small pieces would take
        // longer on a slow network than the laws allow.
        if schedule.network.delay_us.1 > FAST_DELAY_US_MAX && !limits.contains_key("pageBytes") {
            limits.remove("sendBytes");
        }
    }
    if workload.has_environments() {
        // The model does not know the smaller limit of secrets.
        workload.value_bytes = workload.value_bytes.min(200_000);
    }
    let operations_max = match (schedule.is_dense, &schedule.groups) {
        (true, _) if schedule.is_brief => BRIEF_OPERATIONS_MAX,
        (true, _) => DENSE_OPERATIONS_MAX,
        (false, Some(_)) => OPERATIONS_MAX / 2,
        (false, None) => OPERATIONS_MAX,
    };
    let has_cheap_steps = schedule.nodes == 1 && !workload.routines.is_empty();
    workload.limit(schedule.disturbed_ms, if has_cheap_steps { SINGLE_NODE_OPERATIONS_MAX } else { operations_max });
}

pub(super) fn pick<'a, T>(rng: &mut StdRng, from: &'a [T]) -> &'a T {
    from.choose(rng).expect("the choices are written above and not empty")
}

/// Half of the values are small, because bugs in batches, segments and snapshots occur at their limits.
fn knobs(rng: &mut StdRng, outage: bool) -> Knobs {
    let (heartbeat_ms, least) = *pick(rng, &[(50, 150), (50, 200), (100, 300), (150, 500)]);
    let snapshot_log_bytes = *pick(rng, &[2 << 10, 4 << 10, 32 << 10, 256 << 10, 4 << 20]);
    let log_entries_kept = *pick(rng, &[0, 0, 1, 10, 500]);
    Knobs {
        heartbeat_ms,
        election_timeout_ms: (least, least * 2),
        append_entries_max: *pick(rng, &[1, 1, 2, 5, 64, 300]),
        log_entries_kept: if outage { log_entries_kept.min(1) } else { log_entries_kept },
        segment_bytes: *pick(rng, &[4 << 10, 16 << 10, 64 << 10, 256 << 10]),
        snapshot_log_bytes: if outage { snapshot_log_bytes.min(32 << 10) } else { snapshot_log_bytes },
        follower_writes: *pick(
            rng,
            &[FollowerWrites::Redirect, FollowerWrites::Forward, FollowerWrites::Auto, FollowerWrites::Auto],
        ),
        memory_bytes: rng.random_bool(0.08).then_some(3_000),
        ..Knobs::default()
    }
}

fn silent_at_start(seed: u64, nodes: u64) -> Option<(u64, u64)> {
    let mut rng = stream(seed, "schedule/start");
    rng.random_ratio(1, SILENT_AT_START_ONE_IN).then(|| (rng.random_range(1..=nodes), rng.random_range(500..6_000)))
}

/// In most runs, so little that some of the history is removed.
fn history(rng: &mut StdRng) -> History {
    let usual = History::default();
    History {
        retention_ms: *pick(rng, &[1_000, 5_000, usual.retention_ms, usual.retention_ms]),
        bytes: *pick(rng, &[4 << 10, 16 << 10, 64 << 10, usual.bytes]),
    }
}

fn network(rng: &mut StdRng) -> NetSettings {
    let delay_us = *pick(rng, &[(50, 200), (100, 1_500), (500, 8_000), (5_000, 20_000)]);
    let usual = NetSettings::default().window_bytes;
    NetSettings { delay_us, window_bytes: *pick(rng, &[usual, usual, 64 << 10, 4 << 10]) }
}

fn disk(rng: &mut StdRng) -> DiskSettings {
    let sync_us = *pick(rng, &[(50, 300), (200, 3_000), (2_000, 15_000)]);
    let usual = DiskSettings::default();
    DiskSettings { sync_us, access_us: *pick(rng, &[usual.access_us, usual.access_us, (100, 4_000)]), ..usual }
}

/// Damages one file, at any time or right after it was written. Usually a restart follows, because damage is only
/// detected by reading.
fn damage(seed: u64, node: u64, disturbed_ms: u64) -> Vec<Fault> {
    let mut rng = stream(seed, "schedule/damage");
    let file = *pick(
        &mut rng,
        &[
            Damaged::Log,
            Damaged::Log,
            Damaged::LogTail,
            Damaged::Snapshot,
            Damaged::Snapshot,
            Damaged::Identity,
            Damaged::Current,
        ],
    );
    let what = if rng.random_bool(0.5) { What::FlippedBit { file } } else { What::MisdirectedWrite { file } };
    let at_ms = rng.random_range(disturbed_ms / 3..disturbed_ms);
    let when = match file {
        Damaged::Snapshot if rng.random_bool(0.3) => When::At(At {
            point: Point::AfterSnapshotRename,
            node: Where::Node(node),
            nth: 1,
            from_ms: at_ms,
            during: None,
        }),
        _ => When::AtMs(at_ms),
    };
    let struck = Fault { id: 0, when, for_ms: Some(0), who: Who::Nodes(vec![node]), what };
    let mut faults = vec![struck];
    if rng.random_bool(0.7) {
        let what = if rng.random_bool(0.5) { What::Crash } else { What::PowerLoss };
        let at_ms = at_ms + rng.random_range(0..5_000);
        let who = Who::Nodes(vec![node]);
        faults.push(Fault {
            id: 0,
            when: When::AtMs(at_ms),
            for_ms: Some(*pick(&mut rng, &[10, 1_000, 3_000])),
            who,
            what,
        });
    }
    faults
}

/// A fault that affects a minority until the other nodes have shown that they work without it.
fn make_permanent(rng: &mut StdRng, nodes: u64, faults: &mut Vec<Fault>, disturbed_ms: u64) {
    let holds = rng.random_bool(0.5);
    let what = match rng.random_range(0..6) {
        0 | 1 => What::Crash,
        2 => What::Pause,
        3 => What::Cut { holds, clients: false },
        4 => What::CutInward { holds },
        _ => What::CutOutward { holds },
    };
    let who = draw::minority(rng, nodes);
    // Late, so that the cluster has little time to adapt before it is checked.
    let from_ms = rng.random_range(disturbed_ms / 2..disturbed_ms);
    let fault = Fault { id: 0, when: When::AtMs(from_ms), for_ms: None, who, what };
    let at_a_point = rng.random_bool(0.3);
    faults.push(if at_a_point { draw::at_a_point(rng, fault, Where::One(Whose::Leader)) } else { fault });
}
