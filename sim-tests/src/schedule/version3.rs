//! Reads schedules of version 3, which name groups of scenes (`checks`, `drill`) and leave the rest to their seed.

use std::collections::BTreeSet;

use rand::RngExt;
use rand::seq::IndexedRandom;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::{Scene, Schedule, VERSION};
use crate::seed::stream;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "camelCase")]
enum Check {
    Responses,
    Watches,
    Reports,
    Sessions,
    ApiKeys,
    EmptyMember,
    Clocks,
    Handover,
    Quorum,
    LostLeader,
    Disks,
    Retention,
    Trial,
    Leftovers,
    Restore,
    Expiry,
    Blackout,
    AtRest,
    Storage,
}

/// The same run, as a schedule of the current version.
pub(super) fn parse(text: &str) -> serde_json::Result<Schedule> {
    let mut members: Map<String, Value> = serde_json::from_str(text)?;
    let checks: Option<BTreeSet<Check>> = serde_json::from_value(members.remove("checks").unwrap_or_default())?;
    let drill: Option<Scene> = serde_json::from_value(members.remove("drill").unwrap_or_default())?;
    let mut schedule: Schedule = serde_json::from_value(members.into())?;
    schedule.version = VERSION;
    schedule.is_dense = checks.is_some();
    if schedule.workload.has_rollouts() {
        schedule.scenes.insert(Scene::SteadyFleet);
    }
    if schedule.liveness.is_none() {
        for check in checks.unwrap_or_else(|| checks_of_long_run(&schedule)) {
            schedule.scenes.extend(scenes_of(check, &schedule));
        }
        schedule.scenes.extend(drill);
    }
    Ok(schedule)
}

fn checks_of_long_run(schedule: &Schedule) -> BTreeSet<Check> {
    use Check::*;
    let has_groups = schedule.groups.is_some();
    let mut rng = stream(schedule.seed, "checks");
    let mut checks = BTreeSet::from([Sessions, Trial, Leftovers, Restore, Expiry, Blackout, AtRest, Storage]);
    let optional = [Responses, Watches, ApiKeys, EmptyMember, Clocks, Handover, Quorum, LostLeader, Disks];
    checks.extend(optional.into_iter().filter(|_| rng.random_ratio(1, if has_groups { 4 } else { 2 })));

    let chance = |name: &str, probability: f64| stream(schedule.seed, name).random_bool(probability);
    let has_watchers = schedule.workload.watchers > 0;
    checks.retain(|check| match check {
        ApiKeys | AtRest | Storage => has_watchers,
        EmptyMember => has_watchers && chance("returns", 0.4),
        Clocks => has_watchers && chance("clocks", 0.4),
        LostLeader => has_watchers && chance("outage", 0.6),
        Trial => has_watchers && (!has_groups || chance("trial/due", 0.4)),
        Restore => chance("restored", 0.2),
        Expiry => chance("restored", 0.6),
        _ => true,
    });
    checks
}

fn scenes_of(check: Check, schedule: &Schedule) -> Vec<Scene> {
    match check {
        // Every run checks these.
        Check::Reports | Check::Retention => Vec::new(),
        Check::Responses => vec![Scene::PromptResponses],
        Check::Watches => vec![Scene::PromptWatches],
        Check::Sessions => vec![Scene::LostSession],
        Check::ApiKeys => vec![Scene::KeyRotation],
        Check::EmptyMember => vec![Scene::EmptyMember],
        Check::Clocks => vec![Scene::WrongClocks],
        Check::Handover => vec![Scene::Handover],
        Check::Quorum => vec![Scene::LostQuorum],
        Check::LostLeader => vec![Scene::LostLeader],
        Check::Disks => vec![Scene::FullDisks, hanging_disk(schedule)],
        Check::Trial => vec![trial(schedule)],
        Check::Leftovers => vec![Scene::Leftovers],
        Check::Restore if schedule.groups.is_some() => vec![Scene::Restore],
        Check::Restore => Vec::new(),
        Check::Expiry => vec![Scene::KeyExpiry],
        Check::Blackout => vec![Scene::Blackout],
        Check::AtRest => at_rest(schedule),
        Check::Storage => vec![Scene::Log, Scene::Snapshots],
    }
}

fn hanging_disk(schedule: &Schedule) -> Scene {
    let mut rng = stream(schedule.seed, "disks");
    if rng.random_bool(0.3) && schedule.knobs.election_timeout_ms.1 <= 600 {
        return Scene::HangingLeader;
    }
    let _follower = [1, 2].choose(&mut rng);
    if rng.random_bool(0.4) { Scene::ReopenedStore } else { Scene::HangingFollower }
}

fn trial(schedule: &Schedule) -> Scene {
    let mut rng = stream(schedule.seed, "trial");
    let _follower = [1, 2].choose(&mut rng);
    match rng.random_range(0..12) {
        0 => Scene::DeadLinks,
        1 => Scene::CopiedMember,
        2 => Scene::DamagedRow,
        3 => Scene::UnreadableRow,
        4 => Scene::LostStore,
        5 => Scene::FailedRebuild,
        6 => Scene::LaggingSuccessor,
        7 => Scene::SlowReader,
        8 | 9 if schedule.knobs.purges_often() => Scene::LongTruncation,
        10 | 11 => Scene::MissedChanges,
        _ => Scene::Overload,
    }
}

fn at_rest(schedule: &Schedule) -> Vec<Scene> {
    let mut rng = stream(schedule.seed, "later");
    let _follower = [1, 2].choose(&mut rng);
    let _namespace = [1, 2].choose(&mut rng);
    let mut scenes = vec![Scene::Leftovers, Scene::SplitPreview];
    match rng.random_range(0..4) {
        0 => scenes.push(Scene::Mistakes),
        1 => scenes.extend([Scene::IdleDisks, Scene::Metrics, Scene::ReloadedKeys, Scene::TracedWrite]),
        _ => scenes.push(Scene::SmallPages),
    }
    if rng.random_bool(0.6) {
        scenes.push(Scene::StoppedNodes);
    }
    scenes
}
