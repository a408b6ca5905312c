//! A run in liveness mode: a majority becomes healthy and well connected, and all other faults stay.

mod blame;
mod calm;
mod disks;
mod lasting;
mod pairs;
mod probes;
mod requests;

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::time::Duration;

use confman_core::base::GroupId;
use futures_util::future::{select, try_join_all};
use lasting::{Seats, Troubles};
use probes::Probes;
use requests::Requests;

use super::Course;
use super::faults::Faults;
use crate::clients::Scan;
use crate::cluster::Cluster;
use crate::cluster::leaders::group_now;
use crate::host::net::{Disturbance, Effect};
use crate::laws::liveness::blame::NAME as BLAMES;
use crate::laws::liveness::{ONLY_SLOW, PIPELINED, RESTARTS, SETTLES, STILL_COUNTS, service};
use crate::probes::{Stopped, ending_of};
use crate::runtime::elapsed;
use crate::scenes::FLEET;
use crate::schedule::{Backlog, DiskTrial, Liveness, NAMESPACES};

/// The clients that write a backlog.
const BACKLOG_WRITERS: u64 = 32;

impl Course {
    /// No node runs yet.
    pub(super) async fn stays_live(&self, cluster: &Cluster, plan: &Liveness) -> Result<(), Stopped> {
        self.trace.count("runs in liveness mode");
        let (net, nobody) = (&cluster.world().net, BTreeSet::new());
        let all = BTreeSet::from_iter(cluster.world().nodes());
        let latency =
            net.disturb(Disturbance { from: all.clone(), to: all, effect: Effect::Latency(plan.round_trip_ms * 500) });
        net.report_resets();
        cluster.start_all();
        let requests = self.forms_groups(cluster, plan).await?;
        self.require(PIPELINED, calm::writes_are_pipelined(&requests, &self.schedule).await)?;

        let aim = requests.groups().last().filter(|_| plan.aims_at_newest_group).unwrap_or(GroupId::MAIN);
        let seats = Seats::around_leader(cluster, aim, self.schedule.nodes);
        let mut healthy = cluster.members();
        healthy.retain(|node| !plan.outsiders().contains(&seats.node(*node)));
        let mut absence = Troubles::new(cluster);
        if let Some(backlog) = plan.backlog {
            self.phase("backlog");
            absence.isolate(seats.node(backlog.seat));
            self.require(service::SERVES, write_backlog(&requests, aim, healthy[0], backlog).await)?;
        }

        self.phase("disturb");
        let mut troubles = Troubles::new(cluster);
        plan.lasting.iter().for_each(|fault| troubles.begin(fault, seats));
        let probes = Probes::new(self, &requests, plan, seats, healthy.clone());
        let course = async {
            let faults = Faults::unleash(cluster, &self.schedule, &self.laws, &self.played);
            self.wait_until(elapsed() + Duration::from_millis(self.schedule.disturbed_ms)).await?;
            self.phase("healthy majority");
            faults.heal();
            absence.end();
            probes.judge().await?;
            self.phase("status");
            let blame = blame::Blame { requests: &requests, schedule: &self.schedule, plan, seats };
            self.require(BLAMES, blame.check().await)
        };
        select(pin!(course), pin!(probes.write())).await.factor_first().0?;

        if probes.is_steady(group_now(cluster, FLEET), elapsed()) {
            Box::pin(self.rolls_out(Scan { cluster, node: healthy[0] })).await?;
        }
        self.phase("heal all");
        troubles.end();
        self.serves(cluster, &nobody).await?;
        self.converges(cluster, &nobody).await?;
        if let Some(trial) = plan.disks {
            self.phase("slow disks");
            Box::pin(self.tries_disks(&requests, aim, trial)).await?;
            self.serves(cluster, &nobody).await?;
            self.converges(cluster, &nobody).await?;
        }
        if let Some(pair) = plan.pair {
            self.phase("two troubles");
            self.require(SETTLES, Box::pin(pairs::check(&requests, pair)).await)?;
            self.serves(cluster, &nobody).await?;
            self.converges(cluster, &nobody).await?;
        }
        if let Some(seat) = plan.restarts {
            self.phase("restart while cut off");
            self.require(RESTARTS, calm::restarts_while_cut_off(&requests, seats.node(seat)).await)?;
            self.serves(cluster, &nobody).await?;
            self.converges(cluster, &nobody).await?;
        }
        let events = self.scans_audit(Scan { cluster, node: cluster.leader().unwrap_or(1) }).await?;
        self.checks_storage(cluster)?;
        let mut ending = ending_of(cluster, &events);
        // The steady round trip does not count as a fault.
        ending.disturbed.forget(latency);
        self.laws.judge_history(&self.trace, &self.history, ending);
        self.stop_if_violated()
    }

    async fn tries_disks(&self, requests: &Requests<'_>, group: GroupId, plan: DiskTrial) -> Result<(), Stopped> {
        let trial = match disks::Trial::begin(requests, group).await {
            Ok(trial) => trial,
            Err(why) => return self.require(service::SERVES, Err(why)),
        };
        match plan {
            DiskTrial::SlowMajority { sync_ms, with_leader } => {
                self.require(ONLY_SLOW, trial.slow_majority(Duration::from_millis(sync_ms), with_leader).await)
            }
            DiskTrial::HungStore { commits, at_leader } => {
                self.require(STILL_COUNTS, trial.hung_store(commits, at_leader).await)
            }
        }
    }

    /// Adds the learners, splits and moves, and waits until each node serves each group.
    async fn forms_groups<'a>(&self, cluster: &'a Cluster, plan: &Liveness) -> Result<Requests<'a>, Stopped> {
        let requests = || {
            let namespaces = BTreeMap::from_iter(NAMESPACES.map(|name| (group_now(cluster, name), name)));
            Requests::new(cluster, namespaces, &self.schedule.knobs, plan)
        };
        if let Some(groups) = &self.schedule.groups {
            self.require(service::SERVES, requests().prepare().await)?;
            self.prepares_splits(cluster, groups).await?;
            self.splits_end(cluster, self.splits_begin(cluster, groups)).await?;
        }
        let requests = requests();
        self.require(service::SERVES, requests.prepare().await)?;
        self.converges(cluster, &BTreeSet::new()).await?;
        Ok(requests)
    }

    fn require(&self, law: &'static str, judged: Result<(), String>) -> Result<(), Stopped> {
        self.laws.judge(elapsed(), law, judged);
        self.stop_if_violated()
    }
}

async fn write_backlog(requests: &Requests<'_>, group: GroupId, node: u64, backlog: Backlog) -> Result<(), String> {
    let writer = async |first: u64| -> Result<(), String> {
        for n in (first..backlog.entries).step_by(BACKLOG_WRITERS as usize) {
            let key = format!("backlog{n}");
            requests.insist(async || requests.write(node, group, &key, backlog.value_bytes).await).await?;
        }
        Ok(())
    };
    try_join_all((0..BACKLOG_WRITERS).map(writer)).await.map(drop)
}
