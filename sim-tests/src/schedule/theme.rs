//! Combinations of settings, workload and faults that independent draws would hardly ever produce.

use std::collections::BTreeMap;

use rand::RngExt;
use rand::rngs::StdRng;
use serde::{Deserialize, Serialize};

use super::generate::pick;
use super::{At, FollowerWrites, Point, Schedule, Share, What, When, Where, Who, Whose, Workload};
use crate::seed::stream;

/// The theme of a run, in addition to everything else that is drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Theme {
    /// Followers forward conditional writes with idempotency keys, which clients retry. Leaders fail between apply and
    /// response.
    LostAnswers,
    /// Leaders with pending writes fall behind the logs of the others, and return while the clients still wait.
    LeftBehind,
    /// Pages, batches and messages reach their limits during many changes.
    FullPages,
    /// Connections are reset while followers forward requests.
    Resets,
    /// Disks have space for the log, but not for the tables of the store.
    FullDisks,
    /// Snapshots replace the log frequently, and nodes fail during this: the disk is full when a snapshot arrives, or
    /// the node stops after it has removed a part of the log.
    ShortLogs,
    /// Followers lag behind, and library clients read their own writes and the state in error responses from them.
    Sessions,
    /// Reads wait for the disk while clients write.
    SlowReads,
    /// Values have up to a megabyte, and a follower is away for a while.
    LargeValues,
    /// Most requests have the secrets of API keys, which are rotated and revoked meanwhile.
    Secrets,
}

impl Theme {
    /// Those that suit any run.
    const USUAL: [Theme; 9] = [
        Theme::LostAnswers,
        Theme::LeftBehind,
        Theme::FullPages,
        Theme::Resets,
        Theme::FullDisks,
        Theme::ShortLogs,
        Theme::Sessions,
        Theme::SlowReads,
        Theme::Secrets,
    ];

    /// The name in the summary.
    pub fn name(self) -> &'static str {
        match self {
            Theme::LostAnswers => "theme: lost answers",
            Theme::LeftBehind => "theme: left behind",
            Theme::FullPages => "theme: full pages",
            Theme::Resets => "theme: resets",
            Theme::FullDisks => "theme: full disks",
            Theme::ShortLogs => "theme: short logs",
            Theme::Sessions => "theme: sessions",
            Theme::SlowReads => "theme: slow reads",
            Theme::LargeValues => "theme: large values",
            Theme::Secrets => "theme: secrets",
        }
    }
}

/// Adds a theme.
pub(super) fn add(schedule: &mut Schedule, may_have_large_values: bool) {
    let mut rng = stream(schedule.seed, "schedule/theme");
    let theme = if may_have_large_values && rng.random_ratio(1, 3) {
        Theme::LargeValues
    } else {
        *pick(&mut rng, &Theme::USUAL)
    };
    schedule.theme = Some(theme);
    let work = &mut schedule.workload;
    match theme {
        Theme::LostAnswers => {
            conditional(work);
            work.shares.extend([(Share::IdempotencyKey, 60), (Share::Condition, 60)]);
            work.patience_ms = 8_000;
            schedule.knobs.follower_writes = FollowerWrites::Forward;
            for _ in 0..rng.random_range(2..6) {
                let points = [Point::AfterApplyBeforeReply, Point::BeforeForwardAnswer, Point::BeforeReply];
                let what = match rng.random_range(0..4) {
                    0 => What::PowerLoss,
                    1 => What::Pause,
                    2 => What::Reset,
                    _ => What::Crash,
                };
                at_the_leaders(&mut rng, schedule, &points, what);
            }
        }
        Theme::LeftBehind => {
            conditional(work);
            work.patience_ms = 8_000;
            schedule.knobs.log_entries_kept = 0;
            schedule.knobs.snapshot_log_bytes = 2 << 10;
            for _ in 0..rng.random_range(1..4) {
                let points = [Point::AppendSent, Point::AfterAppendBeforeSync, Point::BeforeApply];
                let what = What::LeftBehind { snapshots: 1, paused: rng.random_bool(0.5) };
                at_the_leaders(&mut rng, schedule, &points, what);
            }
        }
        Theme::FullPages => {
            (work.keys, work.namespaces) = (50, 1);
            work.favor(&[("set", 4), ("delete", 2), ("list", 4), ("txn", 2), ("history", 2), ("diff", 2), ("file", 1)]);
            work.pause_ms = work.pause_ms.max(100);
            work.watchers = 4;
            let low = ["pageBytes", "watchBytes", "watchRevisions", "changesPassed", "batchEntries", "sendBytes"];
            schedule.knobs.limits.extend(low.map(|name| (name.to_owned(), *pick(&mut rng, &[1, 300, 1_500]))));
        }
        Theme::Resets => {
            conditional(work);
            // A write that is executed twice shows only without a condition and an idempotency key.
            work.shares.extend([(Share::IdempotencyKey, 30), (Share::Condition, 20)]);
            work.with_library = work.with_library.min(1);
            schedule.knobs.follower_writes = FollowerWrites::Forward;
            for _ in 0..rng.random_range(5..15) {
                let points =
                    [Point::ForwardSent, Point::ForwardReceived, Point::BeforeForwardAnswer, Point::AppendSent];
                at_the_leaders(&mut rng, schedule, &points, What::Reset);
            }
        }
        Theme::Sessions => {
            conditional(work);
            work.favor(&[("set", 2), ("get", 6), ("txn", 4), ("list", 2)]);
            work.shares.extend([(Share::Session, 100), (Share::Past, 0), (Share::Condition, 60)]);
            work.with_library = work.clients - 1;
            for node in 1..=schedule.nodes {
                let what = What::LinkDelay { to: node, ms: *pick(&mut rng, &[50, 300]) };
                let from_ms = rng.random_range(1_000..schedule.disturbed_ms);
                schedule.add_fault(When::AtMs(from_ms), *pick(&mut rng, &[3_000, 10_000]), Who::Leader, what);
            }
        }
        Theme::SlowReads => {
            (work.keys, work.namespaces) = (10, 1);
            work.pause_ms = work.pause_ms.min(30);
            work.favor(&[("set", 4), ("get", 2), ("list", 6), ("history", 1), ("file", 1)]);
            work.shares.remove(&Share::Past);
            schedule.disk.access_us = (500, 8_000);
            schedule.knobs.limits.extend(["memoryRows", "memoryValueBytes"].map(|name| (name.to_owned(), 1)));
        }
        Theme::LargeValues => {
            (work.keys, work.namespaces, work.value_bytes) = (5, 1, 700_000);
            // They need much real time to process.
            (work.pause_ms, work.calm_operations) = (1_500, 0);
            work.mix = [("set".to_owned(), 4), ("get".to_owned(), 1)].into();
            work.shares.clear();
            (work.clients, work.watchers) = (2, 0);
            work.with_library = work.with_library.min(2);
            (schedule.disturbed_ms, schedule.spares) = (20_000, 0);
            schedule.knobs.append_entries_max = 300;
            schedule.knobs.segment_bytes = 1 << 20;
            // The leader still has all entries that the follower lacks, and sends many of them at once.
            schedule.knobs.snapshot_log_bytes = 1 << 30;
            schedule.knobs.limits = BTreeMap::from([("appendBytes".to_owned(), 8 << 20)]);
            schedule.faults.clear();
            // Only followers receive entries. The leader must remain: the next one has forgotten its attempts to reach
            // the follower, and does not know which entries it lacks.
            let from_ms = rng.random_range(500..2_000);
            let at = At { point: Point::AppendReceived, node: Where::One(Whose::Any), nth: 1, from_ms, during: None };
            schedule.add_fault(When::At(at), 15_000, Who::There, What::Crash);
        }
        Theme::ShortLogs => {
            (work.keys, work.namespaces, work.value_bytes) = (20, 1, 2_000);
            work.pause_ms = work.pause_ms.min(100);
            work.favor(&[("set", 6), ("delete", 1), ("get", 2)]);
            schedule.knobs.log_entries_kept = 0;
            (schedule.knobs.segment_bytes, schedule.knobs.snapshot_log_bytes) = (4 << 10, 4 << 10);
            schedule.knobs.limits.insert("snapshotChunkBytes".to_owned(), 10_000);
            for _ in 0..rng.random_range(1..4) {
                let what = What::LeftBehind { snapshots: 1, paused: rng.random_bool(0.5) };
                at_any(&mut rng, schedule, &[Point::AppendReceived], what);
                let what = What::FullDisk { bytes: rng.random_range(0..10_000) };
                at_any(&mut rng, schedule, &[Point::SnapshotFileCreated, Point::SnapshotChunkReceived], what);
                let what = if rng.random_bool(0.5) { What::Crash } else { What::PowerLoss };
                at_any(&mut rng, schedule, &[Point::SegmentRemoved, Point::AfterSnapshotRename], what);
            }
        }
        Theme::Secrets => {
            conditional(work);
            work.favor(&[
                ("set", 6),
                ("get", 4),
                ("list", 1),
                ("watch", 1),
                ("createKey", 2),
                ("rotateKey", 1),
                ("revokeKey", 1),
            ]);
            work.shares.insert(Share::Secret, 70);
        }
        Theme::FullDisks => {
            conditional(work);
            schedule.knobs.segment_bytes = 4 << 10;
            schedule.disk.store_breaks = 0.0;
            for _ in 0..rng.random_range(3..9) {
                let points = [Point::BeforeApply, Point::AfterApplyBeforeReply, Point::AppendSent];
                let what = What::FullDisk { bytes: rng.random_range(12_000..40_000) };
                at_the_leaders(&mut rng, schedule, &points, what);
            }
        }
    }
}

/// Few entries and many changes, so that conditions both hold and fail, and wrong responses are detected.
fn conditional(work: &mut Workload) {
    work.keys = work.keys.min(3);
    work.namespaces = 1;
    work.pause_ms = work.pause_ms.min(100);
    work.value_bytes = work.value_bytes.min(300);
    work.favor(&[("set", 6), ("delete", 2), ("get", 2), ("txn", 1)]);
}

/// Adds a fault that waits for one of these calls of the leader.
fn at_the_leaders(rng: &mut StdRng, schedule: &mut Schedule, points: &[Point], what: What) {
    let point = *pick(rng, points);
    // The node that forwards a write is not the leader.
    let node = if point == Point::ForwardSent { Whose::Any } else { Whose::Leader };
    strikes(rng, schedule, point, node, what);
}

/// The same for any node.
fn at_any(rng: &mut StdRng, schedule: &mut Schedule, points: &[Point], what: What) {
    let point = *pick(rng, points);
    strikes(rng, schedule, point, Whose::Any, what);
}

fn strikes(rng: &mut StdRng, schedule: &mut Schedule, point: Point, node: Whose, what: What) {
    let from_ms = rng.random_range(1_000..schedule.disturbed_ms);
    let at = At { point, node: Where::One(node), nth: *pick(rng, &[1, 1, 2, 5]), from_ms, during: None };
    let for_ms = if what.is_instant() { 0 } else { *pick(rng, &[10, 300, 1_500, 3_000]) };
    schedule.add_fault(When::At(at), for_ms, Who::There, what);
}
