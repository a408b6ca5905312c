//! The faults that are aimed at a request, and produce a rare outcome of it.
//!
//! Each one ends when the reports of the nodes show its outcome, or when its time is over.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use confman_core::base::{GroupId, LogId};
use rand::RngExt;
use rand::seq::SliceRandom;

use super::Faults;
use super::milestones::{Baseline, Supply};
use crate::cluster::leaders::{claims, group_now, head, voters};
use crate::confidential::ADMIN_KEY;
use crate::host::flights::Flight;
use crate::host::net::{Disturbance, Effect, FIRST_CLIENT, Frames, Place};
use crate::plain::Plain;
use crate::runtime::{elapsed, sleep, within};
use crate::schedule::{At, Class, Fault, Milestone, Point, Rare, Where};
use crate::seed::stream;
use crate::world::Stop;

const LOOK_EVERY: Duration = Duration::from_millis(10);
/// A client waits this long after the end of a fault that is aimed at its request.
const GRACE: Duration = Duration::from_secs(1);
/// The time in which a leader has sent an entry to all its followers.
const SENT_WITHIN: Duration = Duration::from_millis(20);
/// A fault acts up to this long after an event, which some nodes learn later than others.
const LATE_MS_MAX: u64 = 100;
/// The time in which followers have synced an entry and have responded.
const ACKNOWLEDGED_WITHIN: Duration = Duration::from_millis(100);
/// The time in which a leader notices that its connections were reset, and purges its log.
const PURGED_WITHIN: Duration = Duration::from_millis(200);
/// The client that fills the log and the history. A snapshot is due only when the log is as large as the state.
const FILLER: Place = FIRST_CLIENT + 950;
const FILLER_BYTES: usize = 10_000;
const FILLER_WRITES_MAX: usize = 15;
const FILLER_PAUSE: Duration = Duration::from_millis(40);
const FILLER_PATIENCE: Duration = Duration::from_millis(200);

/// A running fault.
struct Script {
    faults: Faults,
    id: u64,
    flight: Arc<Flight>,
    /// The node at which the fault has started. For an entry, it is the leader of its group.
    there: u64,
    deadline: Duration,
}

impl Faults {
    /// Starts a fault in a call of the node `there`. The first effect is immediate, before that call continues.
    pub(super) fn begin_rare(&self, fault: &Fault, rare: Rare, there: u64, flight: Arc<Flight>) {
        let deadline = elapsed() + Duration::from_millis(fault.for_ms.unwrap_or(0));
        self.world().flights.aim(fault.id, &flight, deadline + GRACE);
        let script = Script { faults: self.clone(), id: fault.id, flight, there, deadline };
        match rare {
            Rare::LostResponse => script.loses_response(),
            Rare::Timeout => script.times_out(),
            Rare::LostLeaders => script.loses_leaders(),
            Rare::Discarded => script.discards(),
            Rare::DiscardedAndCommitted => script.discards_and_commits(),
            Rare::Held { until, requests } => {
                script.holds_others(requests.saturating_sub(1) as usize, until);
                script.flight.hold(fault.id);
                script.lets_pass(until);
            }
            Rare::HeldForwards { until } => {
                let node = script.flight.node;
                script.disturb(&[node], &script.others(&[node]), Effect::Holds(Frames::Questions));
                script.lets_pass(until);
            }
        }
    }
}

impl Script {
    /// Runs the rest of the fault in a task, and then ends it.
    fn then<F: Future<Output = ()> + Send + 'static>(self, rest: impl FnOnce(Script) -> F) {
        let faults = self.faults.clone();
        let id = self.id;
        let rest = rest(self);
        faults.clone().run(id, async move {
            rest.await;
            faults.end(id);
        });
    }

    /// Waits until a condition holds. Returns `false` if the time of the fault is over before that.
    async fn until(&self, holds: impl Fn() -> bool) -> bool {
        while !holds() {
            if elapsed() >= self.deadline {
                return false;
            }
            sleep(LOOK_EVERY).await;
        }
        true
    }

    /// Writes large values to a group until a condition holds. Most clients wait for the node that has the fault, and
    /// would take too long to cause a snapshot or to move the floor.
    async fn fills_until(&self, group: GroupId, holds: impl Fn() -> bool) {
        let cluster = &self.faults.0.cluster;
        let namespace = self.namespace().filter(|_| group != GroupId::MAIN).unwrap_or("probe");
        let mut written = 0;
        while !holds() && elapsed() < self.deadline {
            if let Some((_, leader)) = claims(cluster, group).filter(|_| written < FILLER_WRITES_MAX) {
                let value = format!("{}|{}", elapsed().as_nanos(), "f".repeat(FILLER_BYTES));
                let write = Plain::set(&format!("{namespace}/-/filler"), &value).within(FILLER_PATIENCE);
                let told = write.send(cluster, FILLER, leader, ADMIN_KEY).await;
                written += usize::from(told.is_some_and(|told| !told.status.is_server_error()));
            }
            sleep(FILLER_PAUSE).await;
        }
    }

    /// The namespace of the operation of the request.
    fn namespace(&self) -> Option<&str> {
        self.flight.operation.as_ref().map(|operation| operation.namespace.as_str())
    }

    async fn lingers(&self) {
        let mut rng = stream(self.faults.0.seed, &format!("fault/{}", self.id));
        sleep(Duration::from_millis(rng.random_range(0..LATE_MS_MAX))).await;
    }

    async fn until_response(&self) {
        self.until(|| self.flight.progress().ended.is_some()).await;
    }

    fn others(&self, these: &[Place]) -> Vec<Place> {
        self.faults.world().nodes().into_iter().filter(|node| !these.contains(node)).collect()
    }

    fn disturb(&self, from: &[Place], to: &[Place], effect: Effect) {
        let places = |places: &[Place]| BTreeSet::from_iter(places.iter().copied());
        self.faults.disturb(self.id, Disturbance { from: places(from), to: places(to), effect });
    }

    /// Nodes can still connect, so they reach each other as soon as the partition ends.
    fn partition(&self, these: &[Place], those: &[Place]) {
        self.disturb(these, those, Effect::Loses(Frames::Requests));
        self.disturb(those, these, Effect::Loses(Frames::Requests));
    }

    /// The entry at which the fault has started.
    fn entry(&self) -> LogId {
        *self.flight.progress().entries.last().expect("a schedule starts this fault only at an entry")
    }

    /// The leader of a group, if its term is later than this one.
    fn leader_after(&self, group: GroupId, term: u64) -> Option<(u64, u64)> {
        claims(&self.faults.0.cluster, group).filter(|(own, _)| *own > term)
    }

    fn loses_response(self) {
        self.flight.lose_response();
        self.then(|script| async move { script.until_response().await });
    }

    fn times_out(self) {
        let node = self.flight.node;
        self.disturb(&self.others(&[node]), &[node], Effect::Cut { holds: true });
        self.then(|script| async move { script.until_response().await });
    }

    /// The followers get the entry, and the leader does not learn that.
    fn loses_acknowledgments(&self) {
        self.disturb(&self.others(&[self.there]), &[self.there], Effect::Cut { holds: false });
    }

    /// Follows [`loses_acknowledgments`](Self::loses_acknowledgments), so that the followers elect another leader.
    async fn isolates_leader(&self) {
        let others = self.others(&[self.there]);
        sleep(SENT_WITHIN).await;
        self.partition(&[self.there], &others);
        sleep(ACKNOWLEDGED_WITHIN).await;
        self.faults.calm(self.id);
        self.partition(&[self.there], &others);
    }

    fn loses_leaders(self) {
        let entry = self.entry();
        self.loses_acknowledgments();
        self.then(move |script| async move {
            script.isolates_leader().await;
            let next = || script.leader_after(entry.group(), entry.term.0);
            script.until(|| next().is_some()).await;
            let Some((_, second)) = next() else { return };
            script.lingers().await;
            if second == script.flight.node {
                // A crash would end the request too.
                script.partition(&[second], &script.others(&[second]));
            } else {
                script.faults.take_down(script.id, second, Stop::Crash);
            }
            script.until_response().await;
        });
    }

    fn discards(self) {
        let entry = self.entry();
        self.disturb(&[self.there], &self.others(&[self.there]), Effect::Loses(Frames::Requests));
        self.then(move |script| async move {
            script.until(|| head(&script.faults.0.cluster, entry.group()).term > entry.term).await;
            script.faults.calm(script.id);
            script.until_response().await;
        });
    }

    fn discards_and_commits(self) {
        let entry = self.entry();
        let leader = self.there;
        let mut followers = voters(&self.faults.0.cluster, entry.group());
        followers.remove(&leader);
        match followers.first() {
            Some(keeper) if followers.len() >= 4 => self.truncates_and_commits(entry, *keeper),
            _ => {
                self.loses_acknowledgments();
                self.then(move |script| async move {
                    script.isolates_leader().await;
                    script.sends_snapshot(leader, entry.group()).await;
                    script.until_response().await;
                });
            }
        }
    }

    /// Only `keeper` gets the entry. The rest elect a second leader, whose entries reach only the first. Then these two
    /// are cut off, and only `keeper` can win the third election.
    fn truncates_and_commits(self, entry: LogId, keeper: u64) {
        let first = self.there;
        let rest = self.others(&[first, keeper]);
        self.disturb(&[first], &rest, Effect::Loses(Frames::Requests));
        self.disturb(&rest, &rest, Effect::Loses(Frames::Appends));
        self.partition(&[keeper], &rest);
        self.then(move |script| async move {
            script.until(|| script.faults.0.laws.is_discarded(entry)).await;
            let Some((term, second)) = script.leader_after(entry.group(), entry.term.0) else { return };
            script.faults.calm(script.id);
            script.partition(&[first, second], &script.others(&[first, second]));
            script.until(|| head(&script.faults.0.cluster, entry.group()).term.0 > term).await;
        });
    }

    /// Cuts a node off until the leader of a group has purged the entries that it needs. Then waits for its install.
    async fn sends_snapshot(&self, node: u64, group: GroupId) {
        let cluster = &self.faults.0.cluster;
        let installs = || cluster.world().points.installs().iter().filter(|(own, _)| *own == node).count();
        let before = installs();
        self.partition(&[node], &self.others(&[node]));
        let supply = || Supply::of(cluster, group, node);
        while supply() != Supply::Snapshot && elapsed() < self.deadline {
            self.fills_until(group, || supply() != Supply::Entries).await;
            // A leader purges no entry that is in flight. Without a reset, a lost append takes 2 s to fail.
            cluster.world().net.reset(&[node]);
            within(PURGED_WITHIN, self.until(|| supply() == Supply::Snapshot)).await;
        }
        self.faults.calm(self.id);
        // A lost chunk of the snapshot would take 5 s.
        cluster.world().net.reset(&[node]);
        self.until(|| installs() > before).await;
    }

    /// Also holds the next requests of so many classes. For a snapshot, they are requests of the same node.
    fn holds_others(&self, count: usize, until: Milestone) {
        let mut classes = Class::ALL;
        classes.shuffle(&mut stream(self.faults.0.seed, &format!("fault/{}/classes", self.id)));
        for class in classes.into_iter().take(count) {
            // A page is mostly served at once.
            let point = if class == Class::Page { Point::RequestSent } else { Point::RequestWaits };
            let mut at = At { during: Some(class.name().to_owned()), ..At::first(point, 0) };
            if until == Milestone::Snapshot {
                at.node = Where::Node(self.flight.node);
            }
            self.holds_another(&at);
        }
    }

    fn holds_another(&self, at: &At) {
        let faults = self.faults.clone();
        let id = self.id;
        let patient_until = self.deadline + GRACE;
        let hold = move |_, flight: Arc<Flight>| {
            if !faults.state().over.contains(&id) {
                faults.world().flights.aim(id, &flight, patient_until);
                flight.hold(id);
            }
        };
        self.faults.world().points.arm_for_request(at, Box::new(hold));
    }

    /// Ends the fault soon after a milestone.
    fn lets_pass(self, milestone: Milestone) {
        self.then(move |script| async move {
            let cluster = &script.faults.0.cluster;
            let baseline = Baseline::of(cluster);
            let has_passed = || baseline.has_passed(cluster, milestone);
            if milestone == Milestone::Snapshot {
                script.sends_snapshot(script.flight.node, GroupId::MAIN).await;
            } else if milestone == Milestone::Floor {
                let group = script.namespace().map_or(GroupId::MAIN, |namespace| group_now(cluster, namespace));
                script.fills_until(group, has_passed).await;
            } else {
                script.until(has_passed).await;
            }
            script.lingers().await;
        });
    }
}
