//! The clients that check the laws while the lasting faults stay.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::Duration;

use confman_core::base::{GroupId, LogId};
use futures_util::FutureExt;
use futures_util::future::{join_all, select, select_all};

use super::lasting::Seats;
use super::requests::{PAUSE, Requests};
use crate::cluster::leaders::{applied, claims, voters};
use crate::laws::liveness::catch_up::{self, CatchUp};
use crate::laws::liveness::current::{self, NOTICE};
use crate::laws::liveness::service::{KEEPS_LEADER, RECONNECT, SERVES, Service};
use crate::probes::Stopped;
use crate::run::Course;
use crate::runtime::{elapsed, sleep};
use crate::schedule::{Liveness, Trouble};

/// The kinds of frames with which a member catches up.
const APPEND: &str = "append";
const SNAPSHOT: &str = "snapshot chunk";

pub(super) struct Probes<'a> {
    course: &'a Course,
    requests: &'a Requests<'a>,
    plan: &'a Liveness,
    seats: Seats,
    healthy: Vec<u64>,
    /// The groups that have a healthy majority. Empty during the temporary faults.
    services: RefCell<BTreeMap<GroupId, Service>>,
}

impl<'a> Probes<'a> {
    pub fn new(
        course: &'a Course,
        requests: &'a Requests<'a>,
        plan: &'a Liveness,
        seats: Seats,
        healthy: Vec<u64>,
    ) -> Self {
        Probes { course, requests, plan, seats, healthy, services: RefCell::default() }
    }

    fn note(&self, law: &'static str, about: std::fmt::Arguments<'_>, judged: Result<(), String>) {
        let explain = |what| {
            let leader = |group| claims(self.requests.cluster, group).map(|(_, node)| node);
            let (first, leaders) = (self.seats.node(1), Vec::from_iter(self.requests.groups().map(leader)));
            format!("{about}: {what}\n  seat 1 is node {first}; healthy: {:?}; leaders: {leaders:?}", self.healthy)
        };
        self.course.laws.judge(elapsed(), law, judged.map_err(explain));
    }

    /// Whether this group and group 0 had settled on healthy leaders.
    pub fn is_steady(&self, group: GroupId, at: Duration) -> bool {
        [GroupId::MAIN, group].iter().all(|group| self.services.borrow().get(group).is_some_and(|it| it.is_steady(at)))
    }

    /// Writes to each group at each healthy node, until a violation stops the run.
    pub async fn write(&self) -> Result<(), Stopped> {
        let writers = |group| (0..self.healthy.len()).map(move |nth| self.write_at(nth, group).boxed_local());
        select_all(self.requests.groups().flat_map(writers)).await.0
    }

    async fn write_at(&self, nth: usize, group: GroupId) -> Result<(), Stopped> {
        let (requests, node) = (self.requests, self.healthy[nth]);
        sleep(PAUSE * nth as u32).await;
        loop {
            let must_serve = self.is_steady(group, elapsed());
            let served = match requests.write(node, group, &format!("node{node}"), self.plan.value_bytes).await {
                Ok(revision) => requests.read_linearizably(node, group).await.map(|()| revision.term.0),
                Err(why) => Err(why),
            };
            match (self.services.borrow_mut().get_mut(&group), served) {
                (Some(service), Ok(term)) => {
                    let leader = claims(requests.cluster, group).filter(|(now, _)| *now == term);
                    let is_healthy = leader.is_some_and(|(_, leader)| self.healthy.contains(&leader));
                    let kept = service.served(elapsed(), term, is_healthy, self.plan.outsiders().len());
                    self.note(KEEPS_LEADER, format_args!("group {group}"), kept);
                }
                (_, Err(why)) if must_serve => self.note(SERVES, format_args!("group {group} had settled"), Err(why)),
                (Some(service), Err(why)) => service.failed(&why),
                (None, _) => {}
            }
            self.course.stop_if_violated()?;
            sleep(PAUSE * self.healthy.len() as u32).await;
        }
    }

    /// From now on the majority is healthy. Returns when each law has had the time to fail.
    pub async fn judge(&self) -> Result<(), Stopped> {
        let (cluster, began) = (self.requests.cluster, elapsed());
        let connected = began + if self.course.schedule.faults.is_empty() { Duration::ZERO } else { RECONNECT };
        for group in self.requests.groups() {
            let voters = voters(cluster, group);
            if voters.iter().filter(|node| self.healthy.contains(node)).count() * 2 > voters.len() {
                self.services.borrow_mut().insert(group, Service::new(began, connected));
            }
        }
        let mut endless = vec![self.watch_service().boxed_local()];
        for node in cluster.members() {
            endless.push(self.watch_readiness(node).boxed_local());
            endless.extend(self.requests.groups().map(|group| self.read_at(node, group).boxed_local()));
        }
        let ending = cluster.members().into_iter().map(|node| self.catches_up(node));
        select(join_all(ending), select_all(endless)).await;
        self.course.stop_if_violated()
    }

    /// Whether healthy leaders have served for so long that a node which is cut off must have ended its watches, or
    /// other leaders have stayed since the majority `began` to be healthy.
    fn has_seen_enough(&self, began: Duration) -> bool {
        let watched_from = elapsed().saturating_sub(self.requests.staleness().limit + NOTICE * 2);
        watched_from > began + self.requests.bound()
            || self.services.borrow().values().all(|it| it.is_steady(watched_from))
    }

    async fn watch_service(&self) {
        while !self.course.laws.stop_the_run() {
            sleep(PAUSE).await;
            for (group, service) in &*self.services.borrow() {
                self.note(SERVES, format_args!("group {group}"), service.check(elapsed(), self.requests.bound()));
            }
        }
    }

    async fn read_at(&self, node: u64, group: GroupId) {
        loop {
            let must_serve = self.healthy.contains(&node) && self.is_steady(group, elapsed());
            let read = self.requests.read(node, group).await;
            if let Ok(shown) = &read {
                let judged = self.requests.staleness().check_read(shown.age, shown.told);
                self.note(current::NAME, format_args!("node {node} in group {group}"), judged);
            }
            if must_serve {
                let stale = |age| Err(format!("node {node} serves data that it calls {age:?} old"));
                let judged = read.and_then(|shown| shown.told.map_or(Ok(()), stale));
                self.note(SERVES, format_args!("group {group} had settled"), judged);
            }
            sleep(PAUSE * 2).await;
        }
    }

    /// Keeps a long poll and a stream open, and checks them and the readiness against the progress in group 0.
    async fn watch_readiness(&self, node: u64) {
        let (requests, opened) = (self.requests, [Cell::new(None), Cell::new(None)]);
        let watch = async |nth: usize| loop {
            opened[nth].set(Some(elapsed()));
            requests.watch(node, nth == 1).await;
            opened[nth].set(None);
            sleep(PAUSE * 4).await;
        };
        let check = async {
            let (mut progress, mut progressed) = ((LogId::default(), 0), elapsed());
            loop {
                sleep(PAUSE * 2).await;
                let (asked, ready) = (elapsed(), requests.ready(node).await);
                let Some(version) = applied(requests.cluster, node, GroupId::MAIN) else { continue };
                let net = &requests.cluster.world().net;
                let now = (version, net.received_by(node, SNAPSHOT) + net.parts_received_by(node, SNAPSHOT));
                if now != progress {
                    (progress, progressed) = (now, asked);
                }
                let stuck = requests.age(GroupId::MAIN, version, asked).min(asked - progressed);
                let waiting = opened.iter().filter_map(|since| Some(elapsed() - since.get()?)).max();
                let judged = requests.staleness().check_stuck(stuck, ready.is_ok(), waiting.unwrap_or_default());
                self.note(current::NAME, format_args!("node {node}"), judged);
                // After a start, a node also waits for its other groups.
                let is_steady = |group: &GroupId| self.is_steady(*group, asked);
                if self.healthy.contains(&node) && self.services.borrow().keys().all(is_steady) {
                    self.note(SERVES, format_args!("all groups had settled"), ready);
                }
            }
        };
        select_all([check.boxed_local(), watch(0).boxed_local(), watch(1).boxed_local()]).await;
    }

    /// The round trip and the bandwidth between two nodes. `None` if one of them has a worse fault.
    fn link(&self, ends: [u64; 2]) -> Option<(Duration, Option<u64>)> {
        let (mut round_trip_ms, mut rates) = (self.plan.round_trip_ms, Vec::new());
        for fault in self.plan.lasting.iter().filter(|fault| ends.contains(&self.seats.node(fault.seat))) {
            match fault.what {
                _ if fault.except.iter().any(|seat| ends.contains(&self.seats.node(*seat))) => {}
                Trouble::WrongClock { .. } => {}
                Trouble::Slow { ms } => round_trip_ms += 2 * ms,
                Trouble::Thin { kbit_per_s } => rates.push(kbit_per_s),
                _ => return None,
            }
        }
        let is_allowed = round_trip_ms <= self.plan.round_trip_ms_max(&self.course.schedule.knobs);
        is_allowed.then(|| (Duration::from_millis(round_trip_ms), rates.into_iter().min()))
    }

    /// Waits until a member has the writes so far, and is current, in each group whose leader can reach it. The
    /// measurement begins again after each time at which no such group lags.
    async fn catches_up(&self, node: u64) {
        let (requests, cluster, began) = (self.requests, self.requests.cluster, elapsed());
        let sent = || [APPEND, SNAPSHOT].map(|kind| cluster.world().net.sent_to(node, kind));
        let (mut since, mut before, mut backlog) = (began, sent(), requests.written.get());
        let lagging = |group: &GroupId| {
            let is_member = *group == GroupId::MAIN || voters(cluster, *group).contains(&node);
            let age = requests.age(*group, applied(cluster, node, *group).unwrap_or_default(), elapsed());
            let lags = age > requests.staleness().limit.min(elapsed() - began);
            self.link([node, claims(cluster, *group).filter(|_| is_member && lags)?.1])
        };
        loop {
            sleep(PAUSE).await;
            let links = Vec::from_iter(self.services.borrow().keys().filter_map(lagging));
            let Some(round_trip) = links.iter().map(|(round_trip, _)| *round_trip).max() else {
                if self.has_seen_enough(began) {
                    return;
                }
                (since, before, backlog) = (elapsed(), sent(), requests.written.get());
                continue;
            };
            let so_far = CatchUp {
                lacked: requests.written.get(),
                backlog,
                append_bytes: sent()[0] - before[0],
                snapshot_bytes: sent()[1] - before[1],
                took: (elapsed() - since).saturating_sub(requests.bound()),
                round_trip,
                kbit_per_s: links.iter().filter_map(|(_, rate)| *rate).min(),
            };
            if let failed @ Err(_) = so_far.check() {
                return self.note(catch_up::NAME, format_args!("node {node} after {:.1?}", elapsed() - since), failed);
            }
        }
    }
}
