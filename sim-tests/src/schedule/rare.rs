//! Outcomes of requests that are legal and rare, and the faults that produce them on purpose.
//!
//! Such a fault waits for a request of the ordinary workload. It also brings the settings that its outcome needs, such
//! as a short history. `run/faults/rare.rs` has its effect, and `coverage/rare.rs` says whether it has succeeded.

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde::{Deserialize, Serialize};

use super::generate::pick;
use super::{At, Fault, FollowerWrites, GroupChange, History, Point, Schedule, Share, What, When, Who};
use crate::workload::is_executed_plan;

/// A fault ends with its outcome, and after this time without it. A request times out after 5 s.
const LASTS_MS: u64 = 3_000;
/// An election and a snapshot, or three elections, need a run of this length.
const SLOW_OUTCOME_MS: u64 = 2_000;
/// A request is held from this long before a step of an operator.
const LEAD_MS: u64 = 200;
/// The kinds of requests that have log entries.
const WRITES: &str = "set delete rollBack txn erase plan setNamespace deleteNamespace setParents shortLived setQuota \
    deleteQuota createKey rotateKey revokeKey rotateKeyring consulSet consulDelete propose edit approve publish confirm \
    revert reject comment advance abort repair setPolicy deletePolicy setHook deleteHook rotateHook skipMessage";

/// What happens to the request at which a fault is aimed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Rare {
    /// The node responds, and the connection breaks.
    LostResponse,
    /// The node that has the request hears nothing from the others until it responds. They commit the write.
    Timeout,
    /// The leader is cut off after it has sent the entry, and the next one fails soon after its election.
    LostLeaders,
    /// No other node gets the entry. The next leader replaces it.
    Discarded,
    /// The leader drops the entry, and another leader commits it. With five voters, the leader truncates its log as in
    /// figure 8 of the Raft paper. With fewer, a snapshot replaces its log.
    DiscardedAndCommitted,
    /// The request stays where it is, in the network or in its node. So do up to `requests - 1` later ones, each of
    /// another class.
    Held { until: Milestone, requests: u64 },
    /// The node takes part in Raft, but its forwarded writes and its questions to other nodes stay in the network.
    HeldForwards { until: Milestone },
}

/// An event of the cluster that can pass a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Milestone {
    Split,
    /// The voters of a group other than group 0 change.
    Move,
    /// The node of the request installs a snapshot. The fault cuts it off until it needs one.
    Snapshot,
    /// The format level is raised.
    Level,
    /// The floor of the history passes the state in which the request was held.
    Floor,
}

/// The classes of requests. [`At::during`] takes their names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    Write,
    Read,
    /// A read with a cursor.
    Page,
    /// A watch, or a blocking query of Consul.
    Watch,
    /// The poll of an instance.
    Poll,
}

impl Class {
    pub const ALL: [Class; 5] = [Class::Write, Class::Read, Class::Page, Class::Watch, Class::Poll];

    pub fn name(self) -> &'static str {
        ["write", "read", "page", "watch", "poll"][self as usize]
    }
}

impl Rare {
    pub(super) fn name(self) -> &'static str {
        match self {
            Rare::LostResponse => "lost response",
            Rare::Timeout => "write timeout",
            Rare::LostLeaders => "lost leaders",
            Rare::Discarded => "discarded entry",
            Rare::DiscardedAndCommitted => "discarded and committed entry",
            Rare::Held { .. } => "held request",
            Rare::HeldForwards { .. } => "held forwards",
        }
    }

    /// Whether it continues after the other faults, as splits and upgrades do. It disturbs nothing but its requests.
    pub fn outlasts_faults(self) -> bool {
        matches!(self, Rare::Held { until, .. } if until != Milestone::Snapshot)
    }

    /// Checks that the fault starts at a call which has what it needs.
    pub(super) fn check(self, when: &When) -> Result<(), String> {
        let needed = match self {
            Rare::Timeout | Rare::LostLeaders | Rare::Discarded | Rare::DiscardedAndCommitted => Point::OF_ENTRIES,
            Rare::LostResponse | Rare::Held { .. } | Rare::HeldForwards { .. } => Point::OF_FLIGHTS,
        };
        match when {
            When::At(at) if needed.contains(&at.point) => Ok(()),
            _ => Err(format!("a {} starts at one of the points {}", self.name(), serde_json::json!(needed))),
        }
    }
}

/// Replaces one of the faults that the schedule does not depend on, if it has one.
pub(super) fn replace_fault(schedule: &mut Schedule, rng: &mut StdRng) {
    let is_free = |fault: &Fault| {
        let is_planned = fault.what.is_of_operator() || fault.what.damages().is_some() || fault.for_ms.is_none();
        !is_planned && !matches!(fault.what, What::Rare(_))
    };
    if let Some(last) = schedule.faults.iter().rposition(is_free) {
        schedule.faults.remove(last);
        add(schedule, rng);
    }
}

/// Adds a fault with a rare outcome. Splits, moves and upgrades are preferred, because few runs have them.
pub(super) fn add(schedule: &mut Schedule, rng: &mut StdRng) {
    let has = |until| u32::from(!times_of(schedule, until).is_empty());
    let has_time = u32::from(schedule.disturbed_ms >= SLOW_OUTCOME_MS);
    let held = |until| Rare::Held { until, requests: 1 };
    let weights = [
        (Rare::LostResponse, 3),
        (Rare::Timeout, 4),
        (Rare::LostLeaders, has_time * 4),
        (Rare::Discarded, 3),
        (Rare::DiscardedAndCommitted, has_time * if schedule.nodes >= 5 { 20 } else { 3 }),
        (held(Milestone::Snapshot), has_time * 5),
        (held(Milestone::Floor), 5),
        (held(Milestone::Split), has(Milestone::Split) * 14),
        (held(Milestone::Move), has(Milestone::Move) * 20),
        (held(Milestone::Level), has(Milestone::Level) * 60),
        (Rare::HeldForwards { until: Milestone::Split }, has(Milestone::Split) * 18),
        (Rare::HeldForwards { until: Milestone::Move }, has(Milestone::Move) * 12),
    ];
    let mut rare = weights.choose_weighted(rng, |(_, weight)| *weight).expect("some weights are positive").0;
    let mut at = At::first(Point::EntrySent, rng.random_range(0..=schedule.disturbed_ms / 4));
    match &mut rare {
        Rare::Held { until, requests } => {
            *requests = *pick(rng, &[1, 3, 6, 6]);
            at.from_ms = time_before(schedule, *until, rng).unwrap_or(at.from_ms);
            aim_at_any_class(schedule, &mut at, *until, rng);
        }
        Rare::HeldForwards { until } => {
            at.from_ms = time_before(schedule, *until, rng).unwrap_or(at.from_ms);
            at.point = Point::RequestSent;
            at.during = Some(Class::Write.name().to_owned());
        }
        _ => aim_at_write(schedule, &mut at, rng),
    }
    add_settings(schedule, rare, rng);
    schedule.add_fault(When::At(at), LASTS_MS, Who::There, What::Rare(rare));
}

/// The times at which the operators of the schedule bring a milestone about.
fn times_of(schedule: &Schedule, milestone: Milestone) -> Vec<u64> {
    let mut steps = Vec::from_iter(schedule.groups.iter().flat_map(|plan| &plan.steps));
    match milestone {
        Milestone::Split => steps.retain(|it| matches!(it.change, GroupChange::Split(_) | GroupChange::SplitSlots(_))),
        Milestone::Move => steps.retain(|it| matches!(it.change, GroupChange::Move { .. })),
        Milestone::Level => return Vec::from_iter(end_of_upgrade(schedule)),
        Milestone::Snapshot | Milestone::Floor => steps.clear(),
    }
    steps.iter().map(|step| step.at_ms).collect()
}

/// When the last node starts with the new version, if the level is raised soon after that.
fn end_of_upgrade(schedule: &Schedule) -> Option<u64> {
    let after_ms = schedule.knobs.upgrade_after_ms.filter(|after_ms| *after_ms < LASTS_MS)?;
    let upgrades = schedule.faults.iter().filter(|fault| fault.what == What::Upgrade);
    let starts = upgrades.filter_map(|fault| match fault.when {
        When::AtMs(at_ms) => Some(at_ms + fault.for_ms?),
        When::At(_) => None,
    });
    Some(starts.max()? + after_ms)
}

/// A time shortly before a milestone, at which the clients still work.
fn time_before(schedule: &Schedule, milestone: Milestone, rng: &mut StdRng) -> Option<u64> {
    let at_ms = *times_of(schedule, milestone).choose(rng)?;
    Some(at_ms.min(schedule.disturbed_ms - LEAD_MS.min(schedule.disturbed_ms)).saturating_sub(LEAD_MS))
}

/// Aims at the entry of any write, of one kind of write, or of a later step of a write.
fn aim_at_write(schedule: &mut Schedule, at: &mut At, rng: &mut StdRng) {
    let workload = &schedule.workload;
    let has_steps =
        workload.mix.keys().any(|kind| is_executed_plan(kind)) || workload.has_reviews() || workload.has_environments();
    if has_steps && rng.random_ratio(1, 5) {
        at.point = Point::LaterEntrySent;
    } else if rng.random_ratio(2, 3) {
        at.during = frequent_kind(schedule, true, rng);
    }
}

/// Aims at a request of any class, at a place that requests of this class have.
fn aim_at_any_class(schedule: &mut Schedule, at: &mut At, until: Milestone, rng: &mut StdRng) {
    let mut classes = vec![Class::Read, Class::Page, Class::Watch];
    classes.extend((until != Milestone::Floor).then_some(Class::Write));
    classes.extend(schedule.workload.has_rollouts().then_some(Class::Poll));
    let class = *pick(rng, &classes);
    at.point = *pick(
        rng,
        match class {
            Class::Write => &[Point::RequestSent, Point::RequestWaits, Point::EntrySent],
            Class::Read if until == Milestone::Floor => &[Point::RequestWaits, Point::PartSent, Point::PartSent],
            Class::Read => &[Point::RequestWaits, Point::RequestWaits, Point::PartSent],
            Class::Page => &[Point::RequestSent, Point::RequestSent, Point::RequestWaits],
            Class::Watch => &[Point::RequestSent, Point::RequestWaits, Point::PartSent],
            Class::Poll => &[Point::RequestWaits],
        },
    );
    at.during = Some(class.name().to_owned());
    let is_of_lists = class == Class::Page || class == Class::Read && at.point == Point::PartSent;
    if is_of_lists {
        schedule.workload.first_entries = schedule.workload.first_entries.max(30);
        schedule.workload.keys = schedule.workload.keys.max(6);
        make_frequent(schedule, "list");
        if class == Class::Read {
            schedule.knobs.limits.insert("responsePartBytes".to_owned(), 1);
        }
    } else if class == Class::Watch {
        schedule.workload.watchers = schedule.workload.watchers.max(2);
    } else if class != Class::Poll && rng.random_bool(0.5) {
        at.during = frequent_kind(schedule, class == Class::Write, rng);
    }
}

/// Chooses one of the kinds of writes, or of the others, whatever its weight.
fn frequent_kind(schedule: &mut Schedule, is_write: bool, rng: &mut StdRng) -> Option<String> {
    let mut kinds = Vec::from_iter(schedule.workload.mix.keys().cloned());
    kinds.retain(|kind| WRITES.split(' ').any(|write| write == kind) == is_write);
    let kind = kinds.choose(rng)?.clone();
    make_frequent(schedule, &kind);
    Some(kind)
}

/// Gives a kind about a tenth of the operations, or more.
fn make_frequent(schedule: &mut Schedule, kind: &str) {
    let mix = &mut schedule.workload.mix;
    let least = mix.values().sum::<u32>().div_ceil(8);
    let weight = mix.entry(kind.to_owned()).or_default();
    *weight = least.max(*weight);
}

fn add_settings(schedule: &mut Schedule, rare: Rare, rng: &mut StdRng) {
    let knobs = &mut schedule.knobs;
    match rare {
        Rare::Timeout => knobs.write_timeout_ms = Some(*pick(rng, &[700, 1_000])),
        Rare::LostLeaders => {
            knobs.write_timeout_ms = Some(1_000);
            knobs.follower_writes = FollowerWrites::Forward;
        }
        Rare::HeldForwards { .. } => knobs.follower_writes = FollowerWrites::Forward,
        Rare::DiscardedAndCommitted | Rare::Held { until: Milestone::Snapshot, .. } => {
            knobs.log_entries_kept = 0;
            knobs.snapshot_log_bytes = 2 << 10;
        }
        Rare::Held { until: Milestone::Floor, .. } => {
            knobs.history = History { retention_ms: 1_000, bytes: *pick(rng, &[1 << 10, 4 << 10]) };
            knobs.limits.insert("node::retention::CHECK_INTERVAL".to_owned(), 200);
            if schedule.workload.has_reviews() {
                // A hook then lags behind the floor too.
                schedule.workload.shares.entry(Share::FailingReceiver).or_insert(50);
            }
        }
        Rare::LostResponse | Rare::Discarded | Rare::Held { .. } => {}
    }
    // Only a write with an idempotency key is repeated. One without it shows a second execution.
    schedule.workload.shares.entry(Share::IdempotencyKey).or_insert(60);
}
