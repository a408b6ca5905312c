//! Counts the calls at which faults can start, and triggers these faults.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use confman_consensus::peer::{FrameKind, FrameRole};
use tokio::sync::oneshot;

use super::flights::Flight;
use crate::runtime::elapsed;
use crate::schedule::{At, Point, Where, Whose};

/// Runs when an armed point is reached, with the number of the node. It runs within the call of the node, so the
/// process may be stopped when the call continues.
pub type CallAction = Box<dyn FnOnce(u64) + Send>;
/// The same for a point of a request, with that request.
pub type RequestAction = Box<dyn FnOnce(u64, Arc<Flight>) + Send>;

/// The points that the nodes of a run have reached, and the faults that wait for them.
#[derive(Clone, Default)]
pub struct Points(Arc<Mutex<Inner>>);

#[derive(Default)]
struct Inner {
    reached: BTreeMap<(u64, Point), u64>,
    armed: BTreeMap<u64, Armed>,
    next: u64,
    leader: Option<u64>,
    /// The faults that wait for a kind of operation.
    aimed: Vec<(String, oneshot::Sender<()>)>,
    /// The nodes that have received a part of a snapshot since they last replaced a store.
    receiving: BTreeSet<u64>,
    installs: Vec<(u64, Duration)>,
}

struct Armed {
    point: Point,
    node: Where,
    /// The number of remaining times the point must be reached.
    left: u64,
    action: Action,
}

enum Action {
    AtCall(CallAction),
    /// With the kind or class of the requests that count.
    AtRequest(Option<String>, RequestAction),
}

impl Action {
    fn suits(&self, flight: Option<&Arc<Flight>>) -> bool {
        match self {
            Action::AtCall(_) => true,
            Action::AtRequest(name, _) => flight.is_some_and(|it| name.as_ref().is_none_or(|name| it.is(name))),
        }
    }
}

impl Points {
    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().expect("no panic under this lock")
    }

    /// Calls `strike` when `node` reaches the point for the `nth` time from now. [`disarm`](Self::disarm) takes the
    /// returned number.
    pub fn arm(&self, point: Point, node: Where, nth: u64, strike: CallAction) -> u64 {
        self.add(Armed { point, node, left: nth.max(1), action: Action::AtCall(strike) })
    }

    /// The same for one of [`Point::OF_FLIGHTS`].
    pub fn arm_for_request(&self, at: &At, strike: RequestAction) -> u64 {
        let action = Action::AtRequest(at.during.clone(), strike);
        self.add(Armed { point: at.point, node: at.node, left: at.nth.max(1), action })
    }

    fn add(&self, armed: Armed) -> u64 {
        let mut inner = self.lock();
        inner.next += 1;
        let number = inner.next;
        inner.armed.insert(number, armed);
        number
    }

    /// Whether a fault waits for the entry of a request. Otherwise no frame needs to be searched for one.
    pub fn waits_for_entry(&self) -> bool {
        self.lock().armed.values().any(|armed| Point::OF_ENTRIES.contains(&armed.point))
    }

    /// Completes when the next operation of this kind begins.
    pub fn next_operation(&self, kind: String) -> oneshot::Receiver<()> {
        let (tell, told) = oneshot::channel();
        self.lock().aimed.push((kind, tell));
        told
    }

    /// A client or an operator begins an operation.
    pub fn begin_operation(&self, kind: &str) {
        for (_, tell) in self.lock().aimed.extract_if(.., |(wanted, _)| wanted == kind) {
            // The time of the faults may be over.
            let _ = tell.send(());
        }
    }

    /// Removes an armed point.
    pub fn disarm(&self, number: u64) {
        let disarmed = self.lock().armed.remove(&number);
        drop(disarmed);
    }

    /// A node has reached this point. Call it without holding a lock, because a fault may stop any process, including
    /// this one.
    pub fn reach(&self, node: u64, point: Point) {
        self.reach_with(node, point, None);
    }

    /// The same for a point that a request may have reached.
    pub fn reach_with(&self, node: u64, point: Point, flight: Option<&Arc<Flight>>) {
        let mut inner = self.lock();
        if point == Point::SnapshotChunkReceived {
            inner.receiving.insert(node);
        } else if point == Point::AfterCurrentSwap && inner.receiving.remove(&node) {
            inner.installs.push((node, elapsed()));
        }
        *inner.reached.entry((node, point)).or_default() += 1;
        if inner.armed.is_empty() {
            return;
        }
        let leader = inner.leader;
        let mut due = Vec::new();
        for (number, armed) in &mut inner.armed {
            let counts = match armed.node {
                Where::Node(only) => only == node,
                Where::One(Whose::Any) => true,
                Where::One(Whose::Leader) => leader == Some(node),
            };
            if armed.point == point && counts && armed.action.suits(flight) {
                armed.left -= 1;
                if armed.left == 0 {
                    due.push(*number);
                }
            }
        }
        let due = Vec::from_iter(due.iter().filter_map(|number| inner.armed.remove(number)));
        drop(inner);
        for armed in due {
            match armed.action {
                Action::AtCall(strike) => strike(node),
                Action::AtRequest(_, strike) => strike(node, flight.expect("it suits only a request").clone()),
            }
        }
    }

    /// Each node that has installed the snapshot of another one, with the time.
    pub fn installs(&self) -> Vec<(u64, Duration)> {
        self.lock().installs.clone()
    }

    /// The number of times a node has reached a point.
    pub fn count(&self, node: u64, point: Point) -> u64 {
        self.lock().reached.get(&(node, point)).copied().unwrap_or(0)
    }

    /// The current leader, as far as it is known.
    pub fn leader(&self) -> Option<u64> {
        self.lock().leader
    }

    pub fn set_leader(&self, leader: Option<u64>) {
        self.lock().leader = leader;
    }
}

/// Whether this is the path of a segment of the log.
fn is_log(path: &str) -> bool {
    path.starts_with("log/")
}

pub(super) fn is_snapshot(path: &str) -> bool {
    path.starts_with("snapshot/")
}

fn is_current(path: &str) -> bool {
    path.starts_with("apply/CURRENT")
}

/// The points after the creation of a file.
pub fn of_create(path: &str) -> &'static [Point] {
    if is_snapshot(path) { &[Point::SnapshotFileCreated] } else { &[] }
}

/// The points before a write to a file.
pub fn before_write(path: &str) -> &'static [Point] {
    match path {
        path if is_log(path) => &[Point::BeforeAppend],
        path if is_snapshot(path) => &[Point::DuringSnapshotWrite],
        _ => &[],
    }
}

/// The points before a sync of a file.
pub fn before_sync(path: &str) -> &'static [Point] {
    if is_log(path) { &[Point::BeforeSync, Point::AfterAppendBeforeSync] } else { &[Point::BeforeSync] }
}

/// The points after a sync of a file.
pub fn after_sync(path: &str) -> &'static [Point] {
    if is_log(path) { &[Point::AfterSyncBeforeAnswer] } else { &[] }
}

/// The points before a file is renamed to `to`.
pub fn before_rename(to: &str) -> &'static [Point] {
    match to {
        to if is_log(to) => &[Point::BeforeRename, Point::BeforeSegmentRename],
        to if is_snapshot(to) => &[Point::BeforeRename, Point::BeforeSnapshotRename],
        to if is_current(to) => &[Point::BeforeRename, Point::BeforeCurrentSwap],
        to if to.starts_with("groups/") => &[Point::BeforeRename, Point::BeforeReplicaRecord],
        _ => &[Point::BeforeRename],
    }
}

/// The points after a file was renamed to `to`.
pub fn after_rename(to: &str) -> &'static [Point] {
    match to {
        to if is_snapshot(to) => &[Point::AfterSnapshotRename],
        to if is_current(to) => &[Point::AfterCurrentSwap],
        to if to.starts_with("groups/") => &[Point::AfterReplicaRecord],
        _ => &[],
    }
}

/// The points after the removal of a file.
pub fn after_remove(path: &str) -> &'static [Point] {
    if is_log(path) { &[Point::SegmentRemoved] } else { &[] }
}

/// The highest bit of the role says whether the frame has a log time.
pub(super) fn has_role(frame: &Bytes, role: FrameRole) -> bool {
    frame.get(2).is_some_and(|byte| byte & 0x7f == role as u8)
}

/// The point before a frame is sent to another node.
pub fn before_frame(frame: &Bytes) -> Option<Point> {
    let answers = |kind: FrameKind| frame.get(1) == Some(&(kind as u8)) && has_role(frame, FrameRole::Response);
    let of = [
        (FrameKind::Append, Point::BeforeAppendAnswer),
        (FrameKind::Forward, Point::BeforeForwardAnswer),
        (FrameKind::Vote, Point::BeforeVoteAnswer),
    ];
    of.into_iter().find(|(kind, _)| answers(*kind)).map(|(_, point)| point)
}

/// The point after a frame was sent (`sent`), or when it arrives.
pub fn of_frame(frame: &Bytes, sent: bool) -> Option<Point> {
    let is = |at: usize, byte: u8| frame.get(at) == Some(&byte);
    // The first byte is the format, followed by kind and role: see `confman_consensus::peer`.
    let kind = FrameKind::ALL.into_iter().find(|kind| is(1, *kind as u8))?;
    let asks = has_role(frame, FrameRole::Request);
    let answers = has_role(frame, FrameRole::Response);
    match (kind, sent) {
        (FrameKind::Vote, true) if asks => Some(Point::VoteSent),
        (FrameKind::Vote, false) if asks => Some(Point::VoteReceived),
        (FrameKind::Vote, true) if answers => Some(Point::VoteAnswered),
        (FrameKind::Vote, false) if answers => Some(Point::VoteAnswerReceived),
        (FrameKind::Append, true) if asks => Some(Point::AppendSent),
        (FrameKind::Append, false) if asks => Some(Point::AppendReceived),
        (FrameKind::Append, true) if answers => Some(Point::AppendAnswered),
        (FrameKind::Append, false) if answers => Some(Point::AppendAnswerReceived),
        (FrameKind::SnapshotChunk, true) if asks => Some(Point::SnapshotChunkSent),
        (FrameKind::SnapshotChunk, false) if asks => Some(Point::SnapshotChunkReceived),
        (FrameKind::Forward, true) if asks => Some(Point::ForwardSent),
        (FrameKind::Forward, false) if asks => Some(Point::ForwardReceived),
        (FrameKind::TransferLeader, false) if asks => Some(Point::TransferReceived),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;

    #[test]
    fn the_nth_call_of_whom_it_waits_for_strikes_once() {
        let points = Points::default();
        let struck = Arc::new(AtomicU64::new(0));
        let arm = |node, nth| {
            let struck = struck.clone();
            points.arm(
                Point::BeforeSync,
                node,
                nth,
                Box::new(move |node| _ = struck.fetch_add(node, Ordering::Relaxed)),
            )
        };
        let after = |node, point| {
            points.reach(node, point);
            struck.swap(0, Ordering::Relaxed)
        };
        arm(Where::Node(2), 2);
        assert_eq!(after(2, Point::BeforeSync), 0);
        assert_eq!(after(1, Point::BeforeSync), 0, "another node's");
        assert_eq!(after(2, Point::BeforeApply), 0, "another point");
        assert_eq!(after(2, Point::BeforeSync), 2);
        assert_eq!(after(2, Point::BeforeSync), 0, "only once");
        arm(Where::One(Whose::Leader), 1);
        assert_eq!(after(1, Point::BeforeSync), 0, "nobody leads");
        points.set_leader(Some(3));
        assert_eq!(after(3, Point::BeforeSync), 3);
        let number = arm(Where::One(Whose::Any), 1);
        points.disarm(number);
        assert_eq!(after(1, Point::BeforeSync), 0);
        assert_eq!(points.count(2, Point::BeforeSync), 3);
    }

    #[test]
    fn frames_are_told_apart_by_their_head() {
        let frame = |kind: FrameKind, role: FrameRole| Bytes::from(vec![1, kind as u8, role as u8, 0]);
        let vote = frame(FrameKind::Vote, FrameRole::Request);
        assert_eq!(of_frame(&vote, true), Some(Point::VoteSent));
        assert_eq!(of_frame(&vote, false), Some(Point::VoteReceived));
        assert_eq!(of_frame(&frame(FrameKind::Append, FrameRole::Response), true), Some(Point::AppendAnswered));
        assert_eq!(of_frame(&frame(FrameKind::Append, FrameRole::Failure), true), None);
        assert_eq!(of_frame(&Bytes::from_static(b"\x01"), true), None);
        assert_eq!(before_frame(&frame(FrameKind::Forward, FrameRole::Response)), Some(Point::BeforeForwardAnswer));
        assert_eq!(before_frame(&frame(FrameKind::Forward, FrameRole::Request)), None);
    }
}
