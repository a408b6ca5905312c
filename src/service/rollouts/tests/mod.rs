//! Tests of the decisions about instances and rollouts. This file has their sample data.

mod canaries;
mod failure_rates;
mod fleets;
mod losses;
mod objection;
mod offer;
mod pasts;
mod pick;
mod reports;
mod stage;
mod status;
mod wave;
mod world;

use std::sync::Arc;
use std::time::Duration;

use confman_core::base::{LogId, Monotonic, WallTime};
use confman_core::model::{
    Canaries, Grants, InstanceId, Key, Namespace, Progress, Role, RolloutAttempt, RolloutPlan, Stage, StageId,
};

use super::canaries::{OnlyNamespace, RolloutView};
use super::collected::{CollectedReports, Processes};
use super::history::{History, Requests};
use super::offer::{Effects, Followed, Layer, Offer, Overlay, Position, Stamp};
use super::report::{Details, End, InstanceKey, Rejected, Report, Running};
use super::status::{CanaryTarget, Target, Targets};
use super::timing::Timing;

/// These times are in seconds after the start of the stage, like all times in these tests.
const BAKE: u64 = 60;
const DEADLINE: u64 = 100;

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

fn at(time: u64) -> Monotonic {
    Monotonic(seconds(time))
}

fn wall(time: u64) -> WallTime {
    WallTime(1 << 40).after(seconds(time))
}

fn timing(time: u64) -> Timing {
    Timing {
        now: at(time),
        agreed: Some(wall(time)),
        leader_wait: Duration::ZERO,
        node_wait: Duration::ZERO,
        node_waits_max: seconds(120),
    }
}

fn namespace(path: &str) -> Namespace {
    Namespace::parse(path).expect("a namespace")
}

fn shop() -> Namespace {
    namespace("shop")
}

fn key(text: &str) -> Key {
    Key::parse(text).expect("a key")
}

fn instance(number: usize) -> InstanceKey {
    InstanceKey { namespace: shop(), id: InstanceId { name: format!("shop-{number}"), principal: "app".to_owned() } }
}

fn rights() -> Arc<Grants> {
    Arc::new(Grants::everywhere(Role::Reader))
}

fn first_stage() -> StageId {
    StageId { rollout: LogId::new(1, 9), number: 1 }
}

fn followed() -> Followed {
    Followed { namespace: shop(), prefix: String::new(), is_effective: true, resolves: false }
}

/// The report of a process that has run the overlay for this long.
fn running(time: u64) -> Report {
    let rollout = Some(first_stage().rollout);
    Report {
        followed: followed(),
        sequence: 1,
        labels: Vec::new(),
        seen: None,
        applied: Some(Running { tag: "overlay+rights".into(), revision: None, rollout, time: seconds(time) }),
        rejected: None,
        end: None,
        age: Duration::ZERO,
        details: Details::default(),
        history: History::default(),
        course: Default::default(),
        restart_keys: Vec::new(),
    }
}

/// The report of a process that runs a version without an overlay.
fn on_version(version: &str) -> Report {
    let applied = Running { tag: format!("{version}+rights"), revision: None, rollout: None, time: seconds(BAKE) };
    Report { applied: Some(applied), ..running(0) }
}

fn ended(end: End) -> Report {
    Report { end: Some(end), ..running(BAKE) }
}

fn aged(age: u64, report: Report) -> Report {
    Report { age: seconds(age), ..report }
}

/// The report of a process that rejects the overlay of a rollout, or else the published values.
fn rejecting(rollout: Option<LogId>, key: &str) -> Report {
    let tag = if rollout.is_some() { "earlier-overlay+rights" } else { "published+rights" };
    let rejected = Rejected { tag: tag.into(), rollout, key: Some(key.into()), error: "free text".into() };
    Report { rejected: Some(rejected), ..running(BAKE) }
}

/// One instance, with a process for each report.
fn processes(reports: &[Report]) -> Processes {
    let mut processes = Processes::default();
    for (number, report) in reports.iter().enumerate() {
        processes.add(number.to_string(), report.clone());
    }
    processes
}

/// An instance for each report, numbered from 0.
fn collected(reports: &[Report]) -> CollectedReports {
    let instances = (0..).map(instance).zip(reports.chunks(1).map(processes)).collect();
    CollectedReports { instances, ..CollectedReports::default() }
}

/// A change of the key `pool` in its only stage. The first instances are its canaries.
fn rolling(canaries: usize, percent: u8) -> RolloutView {
    let stages = vec![Stage { percent, bake: Some(seconds(BAKE)), ..Stage::default() }];
    let plan = RolloutPlan { stages, ..RolloutPlan::default() };
    let attempt = RolloutAttempt {
        plan: plan.clone(),
        started_at: wall(0),
        progress: Progress { stage: first_stage(), is_picked: true, since: wall(0), deadline: Some(wall(DEADLINE)) },
        canaries: Canaries::from([(shop(), (0..canaries).map(|number| (instance(number).id, None)).collect())]),
    };
    RolloutView {
        home: shop(),
        id: "1".to_owned(),
        plan: Some(plan),
        attempt: Some(attempt),
        is_rolling: true,
        is_stale: false,
        reached: [(shop(), [].into())].into(),
        only: Some(OnlyNamespace { namespace: shop(), keys: [key("pool")].into() }),
        records: [].into(),
        bound: [].into(),
        is_widened: false,
        checked: Some([].into()),
    }
}

fn stamp() -> Stamp {
    Stamp { exists: true, own: Some(LogId::new(1, 2)), effective: Some(LogId::new(1, 3)), canaries: None }
}

/// An offer whose only canary is instance 0.
fn offer_of(published: Option<Layer>, effects: Effects) -> Offer {
    Offer {
        position: Position { revision: LogId::new(1, 10), stamp: stamp() },
        published,
        overlay: Some(Overlay { rollout: first_stage().rollout, canaries: [instance(0).id].into(), effects }),
        lineage: Vec::new(),
    }
}

/// Instance 0 should run the version `overlay`, and all others `published`.
fn targets(followed: &Followed) -> Targets {
    let offer = offer_of(None, Effects { selected: [].into(), sources: [].into() });
    let for_canaries = Some(CanaryTarget { audience: offer.audience().into(), version: "overlay".into() });
    Targets {
        by_selection: [(followed.clone(), Target { published_version: "published".into(), for_canaries })].into(),
    }
}
