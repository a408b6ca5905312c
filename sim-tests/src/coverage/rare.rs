//! The rare outcomes that a run has had, by luck or by a fault that was aimed at them. They are derived from the
//! requests and from the entries on the disks, and not from the schedule.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use confman_core::base::{GroupId, LogId};

use crate::host::flights::{Flight, Progress};
use crate::model::Does;
use crate::schedule::Class;

/// What has become of a log entry.
#[derive(Clone, Debug, Default)]
pub struct Fate {
    pub id: LogId,
    pub does: Does,
    /// When it was first on a disk.
    pub seen: Duration,
    /// The leader of its term.
    pub leader: Option<u64>,
    /// Whether that leader has truncated it.
    pub is_discarded: bool,
    pub is_committed: bool,
}

const TIMED_OUT: &str = "a write was executed, and got 504 from its leader";
const FORWARD_TIMED_OUT: &str = "a forwarded write was executed, and got 504";
const LEADER_LOST: &str = "a forwarded write was executed, and got 504 after an election";
const RESPONSE_LOST: &str = "a write succeeded, and its response was lost";
const LATER_STEP: &str = "a later step of a write was executed, and its client did not learn that";
const OTHER_GROUP: &str = "a write in a new group was executed, and its client did not learn that";
const DISCARDED: &str = "a leader truncated a write, which was lost";
const TRUNCATED_AND_COMMITTED: &str = "a leader truncated a write, which was committed";
const REPLACED_AND_COMMITTED: &str = "a snapshot replaced a waiting write on its leader, which was committed";
const FLOOR_PAGE: &str = "the floor passed a list between its pages";
const FLOOR_PARTS: &str = "the floor passed a response between its parts";
const FLOOR_WATCH: &str = "the floor passed a watch";
const FLOOR_HOOK: &str = "the floor passed an event before its hook had sent it";

/// The names for each [`Class`], in its order.
macro_rules! across {
    ($milestone:literal) => {
        [
            concat!("a write was in flight across ", $milestone),
            concat!("a read was in flight across ", $milestone),
            concat!("a page was in flight across ", $milestone),
            concat!("a watch was in flight across ", $milestone),
            concat!("a poll was in flight across ", $milestone),
        ]
    };
}

const SPLIT: [&str; 5] = across!("a split");
const MOVE: [&str; 5] = across!("a move");
const SNAPSHOT: [&str; 5] = across!("a snapshot on its node");
const LEVEL: [&str; 5] = across!("a raised level");

/// The names of all rare outcomes.
pub fn names() -> impl Iterator<Item = &'static str> {
    let of_writes = [TIMED_OUT, FORWARD_TIMED_OUT, LEADER_LOST, RESPONSE_LOST, LATER_STEP, OTHER_GROUP];
    let of_entries = [DISCARDED, TRUNCATED_AND_COMMITTED, REPLACED_AND_COMMITTED];
    let of_floors = [FLOOR_PAGE, FLOOR_PARTS, FLOOR_WATCH, FLOOR_HOOK];
    of_writes.into_iter().chain(of_entries).chain(of_floors).chain([SPLIT, MOVE, SNAPSHOT, LEVEL].concat())
}

/// What was observed in a run.
#[derive(Default)]
pub struct Observed {
    pub flights: Vec<Arc<Flight>>,
    pub fates: Vec<Fate>,
    /// The entries that have switched to a new group.
    pub births: BTreeSet<LogId>,
    /// Each node that has installed a snapshot, with the time.
    pub installs: Vec<(u64, Duration)>,
    /// The revision of each message of a hook, and when it arrived.
    pub messages: Vec<(LogId, Duration)>,
}

impl Observed {
    /// The names of the outcomes of the run.
    pub fn outcomes(&self) -> BTreeSet<&'static str> {
        let mut entries: BTreeMap<&str, Vec<&Fate>> = BTreeMap::new();
        let mut milestones = Vec::new();
        for fate in &self.fates {
            match &fate.does {
                Does::Request(id) => entries.entry(id).or_default().push(fate),
                Does::Trim(_) | Does::RaiseLevel(_) | Does::Members(_) if fate.is_committed => milestones.push(fate),
                _ if self.births.contains(&fate.id) => milestones.push(fate),
                _ => {}
            }
        }
        let mut found = BTreeSet::new();
        for (revision, at) in self.messages.iter().filter(|(revision, _)| *revision != LogId::default()) {
            if milestones.iter().any(|fate| fate.seen < *at && trims(fate, *revision)) {
                found.insert(FLOOR_HOOK);
            }
        }
        for flight in &self.flights {
            let progress = flight.progress();
            for (step, fate) in entries.get(flight.id.as_str()).into_iter().flatten().enumerate() {
                found.extend(self.of_entry(flight, &progress, step, fate));
            }
            // A redirect or a refusal to serve shows nothing of the milestone.
            let is_served = progress.status.is_some_and(|status| ![307, 503].contains(&status.as_u16()));
            let Some(ended) = progress.ended.filter(|_| is_served) else { continue };
            let passed = milestones.iter().filter(|fate| (flight.sent..ended).contains(&fate.seen));
            found.extend(passed.filter_map(|fate| self.of_milestone(flight, &progress, fate)));
            if self.has_installed(flight.node, flight.sent, ended) {
                found.insert(SNAPSHOT[flight.class as usize]);
            }
            if flight.class == Class::Page && progress.status == Some(StatusCode::GONE) {
                found.insert(FLOOR_PAGE);
            }
        }
        found
    }

    fn has_installed(&self, node: u64, from: Duration, to: Duration) -> bool {
        self.installs.iter().any(|(own, at)| *own == node && (from..to).contains(at))
    }

    /// The outcomes of an entry of a request. `step` is its number among the entries of that request, from 0.
    fn of_entry(&self, flight: &Flight, progress: &Progress, step: usize, fate: &Fate) -> Vec<&'static str> {
        if !fate.is_committed {
            return Vec::from_iter(fate.is_discarded.then_some(DISCARDED));
        }
        let has_timed_out = progress.status == Some(StatusCode::GATEWAY_TIMEOUT);
        let is_lost = progress.status.is_some_and(|status| status.is_success()) && !progress.is_received;
        let is_on_leader = fate.leader == Some(flight.node);
        // The leader gives up the write when the snapshot arrives, and installs it a moment later.
        let installed_by = progress.ended.unwrap_or_default() + Duration::from_millis(200);
        let is_replaced = is_on_leader && has_timed_out && self.has_installed(flight.node, fate.seen, installed_by);
        let is_of_successor = |later: &Fate| later.id.group() == fate.id.group() && later.id.term > fate.id.term;
        let has_successor = || self.fates.iter().any(|it| is_of_successor(it) && Some(it.seen) < progress.ended);
        let outcomes = [
            (TIMED_OUT, has_timed_out && is_on_leader),
            (FORWARD_TIMED_OUT, has_timed_out && !is_on_leader),
            (LEADER_LOST, has_timed_out && !is_on_leader && has_successor()),
            (RESPONSE_LOST, is_lost),
            (LATER_STEP, (has_timed_out || is_lost) && (step > 0 || flight.is_later_step)),
            (OTHER_GROUP, (has_timed_out || is_lost) && fate.id.group() != GroupId::MAIN),
            (TRUNCATED_AND_COMMITTED, fate.is_discarded),
            (REPLACED_AND_COMMITTED, is_replaced),
        ];
        outcomes.into_iter().filter(|(_, has_happened)| *has_happened).map(|(name, _)| name).collect()
    }

    /// The outcome of a request that was in flight when an entry was written.
    fn of_milestone(&self, flight: &Flight, progress: &Progress, fate: &Fate) -> Option<&'static str> {
        let class = flight.class as usize;
        match fate.does {
            _ if self.births.contains(&fate.id) => Some(SPLIT[class]),
            Does::Members(_) if fate.id.group() != GroupId::MAIN => Some(MOVE[class]),
            Does::RaiseLevel(_) => Some(LEVEL[class]),
            Does::Trim(_) => {
                let is_passed = progress.version.is_some_and(|version| trims(fate, version));
                let is_gone = progress.is_reset || progress.status == Some(StatusCode::GONE);
                match flight.class {
                    Class::Watch => (is_gone || is_passed && !progress.held_for.is_zero()).then_some(FLOOR_WATCH),
                    _ => (is_passed && progress.has_parts).then_some(FLOOR_PARTS),
                }
            }
            _ => None,
        }
    }
}

/// Whether an entry removes the history at a version.
fn trims(fate: &Fate, version: LogId) -> bool {
    matches!(fate.does, Does::Trim(floor) if version.group() == fate.id.group() && version.index.0 < floor)
}

#[cfg(test)]
mod tests {
    use axum::http::Request;
    use bytes::Bytes;
    use confman_core::base::Level;

    use super::*;
    use crate::host::flights::Flights;
    use crate::host::net::FIRST_CLIENT;

    const SECOND: Duration = Duration::from_secs(1);

    /// The outcomes of a run with one write at node 1, which ends after two seconds with this status.
    fn outcomes(status: StatusCode, fates: Vec<Fate>) -> Vec<&'static str> {
        madsim::runtime::Runtime::new().block_on(async move {
            let flights = Flights::default();
            flights.set_open(true);
            let request = Request::put("/api/v1/config/a/k").header("x-request-id", "w").body(Bytes::new());
            flights.send(FIRST_CLIENT + 1, 1, &request.unwrap()).unwrap().note(|progress| {
                progress.status = Some(status);
                progress.ended = Some(2 * SECOND);
                progress.is_received = true;
            });
            Vec::from_iter(Observed { flights: flights.all(), fates, ..Observed::default() }.outcomes())
        })
    }

    fn committed(does: Does, seen: Duration) -> Fate {
        Fate { id: LogId::new(1, 5), does, seen, leader: Some(1), is_discarded: false, is_committed: true }
    }

    #[test]
    fn the_outcome_of_a_write_follows_from_its_response_and_its_entry() {
        let write = committed(Does::Request("w".to_owned()), SECOND);
        let timed_out = |fate| outcomes(StatusCode::GATEWAY_TIMEOUT, vec![fate]);
        assert!(outcomes(StatusCode::OK, vec![write.clone()]).is_empty());
        assert_eq!(timed_out(write.clone()), [TIMED_OUT]);
        assert_eq!(timed_out(Fate { leader: Some(2), ..write.clone() }), [FORWARD_TIMED_OUT]);
        assert_eq!(timed_out(Fate { is_discarded: true, ..write.clone() }), [TRUNCATED_AND_COMMITTED, TIMED_OUT]);
        assert_eq!(timed_out(Fate { is_discarded: true, is_committed: false, ..write }), [DISCARDED]);
    }

    #[test]
    fn a_milestone_counts_only_while_the_request_is_in_flight() {
        let raised = |seen| vec![committed(Does::RaiseLevel(Level::NEWEST), seen)];
        assert_eq!(outcomes(StatusCode::OK, raised(SECOND)), [LEVEL[Class::Write as usize]]);
        assert!(outcomes(StatusCode::OK, raised(3 * SECOND)).is_empty());
        assert!(outcomes(StatusCode::SERVICE_UNAVAILABLE, raised(SECOND)).is_empty());
    }
}
