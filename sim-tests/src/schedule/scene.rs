//! The names of the scripted scenes, and how often a run has each. `scenes/table.rs` says what they do.

use std::collections::BTreeSet;

use clap::ValueEnum;
use rand::rngs::StdRng;
use rand::{Rng, RngExt};
use serde::{Deserialize, Serialize};

use super::Schedule;
use super::generate::pick;
use crate::seed::stream;

/// A long run has each scene this many times as often as a dense one.
const LONG_RUN_FACTOR: u32 = 4;
/// The percentage of the dense runs that go on with a cluster at rest.
const AT_REST_PERCENT: u32 = 12;

/// A scene. A run plays its scenes in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Scene {
    SteadyFleet,
    PromptResponses,
    PromptWatches,
    LostSession,
    KeyRotation,
    EmptyMember,
    WrongClocks,
    Handover,
    LostQuorum,
    LostLeader,
    FullDisks,
    HangingLeader,
    HangingFollower,
    ReopenedStore,
    DeadLinks,
    CopiedMember,
    DamagedRow,
    UnreadableRow,
    LostStore,
    FailedRebuild,
    LaggingSuccessor,
    SlowReader,
    LongTruncation,
    MissedChanges,
    Overload,
    Leftovers,
    Restore,
    KeyExpiry,
    Blackout,
    SplitPreview,
    Mistakes,
    IdleDisks,
    Metrics,
    ReloadedKeys,
    TracedWrite,
    SmallPages,
    StoppedNodes,
    Log,
    Snapshots,
    Settings,
    Members,
    Limits,
    Repairs,
    Meetings,
    Budgets,
    Erasure,
    Spread,
    Space,
    Laggards,
    Removal,
    TightDisk,
    Setbacks,
    WayBack,
}

impl Scene {
    pub fn name(self) -> String {
        self.to_possible_value().expect("no scene is hidden").get_name().to_owned()
    }

    /// Whether it has a new cluster of its own.
    pub fn is_drill(self) -> bool {
        self >= Scene::Settings
    }

    /// The random choices of the scene. Saved schedules depend on which scenes share a stream, and on the numbers
    /// that they skip.
    pub fn choices(self, seed: u64) -> StdRng {
        use Scene::*;
        let (name, skipped) = match self {
            SteadyFleet => ("fleet", 0),
            PromptResponses => ("calm", 0),
            PromptWatches => ("calm/heard", 0),
            EmptyMember => ("returns", 2),
            WrongClocks => ("clocks", 2),
            Handover => ("handover", 0),
            LostLeader => ("outage", 2),
            HangingFollower | ReopenedStore => ("disks", 2),
            Restore => ("restored", 2),
            SplitPreview => ("later", 1),
            StoppedNodes => ("later", 5),
            Log => ("storage/log", 0),
            Snapshots => ("storage/snapshots", 0),
            _ if self.is_drill() => ("drill", 0),
            _ => ("trial", 2),
        };
        let mut rng = stream(seed, name);
        for _ in 0..skipped {
            rng.next_u32();
        }
        rng
    }
}

/// Draws the scenes of a run, without drills. Most take seconds, so a dense run has only a few.
pub(super) fn draw(schedule: &Schedule, rng: &mut StdRng) -> BTreeSet<Scene> {
    use Scene::*;
    let factor = if schedule.is_dense { 1 } else { LONG_RUN_FACTOR };
    let mut scenes = BTreeSet::new();
    let mut add = |rng: &mut StdRng, percent: u32, candidates: &[Scene]| {
        scenes.extend(candidates.iter().filter(|_| rng.random_ratio(percent.min(100), 100)));
    };
    add(rng, 100, if schedule.workload.has_rollouts() { &[SteadyFleet] } else { &[] });
    add(rng, 50, if schedule.groups.is_some() { &[Restore] } else { &[] });
    add(rng, 50 * factor, &[Blackout]);
    add(rng, 20 * factor, &[FullDisks]);
    add(rng, 12 * factor, &[Leftovers, Handover, KeyExpiry]);
    add(rng, 8 * factor, &[HangingLeader, HangingFollower, ReopenedStore]);
    add(rng, 6 * factor, &[PromptResponses, PromptWatches, LostSession, KeyRotation, EmptyMember]);
    add(rng, 6 * factor, &[WrongClocks, LostQuorum, LostLeader, Log, Snapshots]);
    add(rng, 4 * factor, &[LongTruncation, MissedChanges, Overload]);
    add(rng, 2 * factor, &[DeadLinks, CopiedMember, DamagedRow, UnreadableRow, LostStore, FailedRebuild]);
    add(rng, 2 * factor, &[LaggingSuccessor, SlowReader]);
    if rng.random_ratio(AT_REST_PERCENT * factor, 100) {
        add(rng, 100, &[Leftovers, SplitPreview]);
        add(rng, 55, &[SmallPages, StoppedNodes]);
        add(rng, 25, &[Mistakes, IdleDisks, Metrics, ReloadedKeys, TracedWrite]);
    }
    scenes
}

pub(super) fn add_drill(schedule: &mut Schedule) {
    use Scene::*;
    let all = [
        Settings, Members, Limits, Repairs, Repairs, Meetings, Budgets, Erasure, Spread, Space, Laggards, Removal,
        TightDisk, Setbacks, WayBack,
    ];
    schedule.scenes.insert(*pick(&mut stream(schedule.seed, "schedule/drill"), &all));
    schedule.knobs.limits.clear();
}

/// Limits hold for the whole process, and most drills need the usual ones.
pub(super) fn check(schedule: &Schedule) -> Result<(), String> {
    let needs_usual_limits = |scene: &&Scene| scene.is_drill() && !matches!(scene, Scene::Settings | Scene::Members);
    match schedule.scenes.iter().find(needs_usual_limits) {
        Some(scene) if !schedule.knobs.limits.is_empty() => {
            Err(format!("the scene {} needs the usual limits: remove it, or knobs.limits", scene.name()))
        }
        _ => Ok(()),
    }
}
