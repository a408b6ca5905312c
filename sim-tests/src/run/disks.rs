//! After the faults: disks that are full, or hang, and stores that must be reopened. Nothing else disturbs the cluster,
//! so it is clear what must work.

use std::time::Duration;

use confman::base::{GroupId, LogId};
use rand::RngExt;
use rand::seq::IndexedRandom;

use super::calm::polls;
use super::leaders::{group_now, groups_survive, head, leads_a_group, replicas, who_leads};
use super::{Course, Stopped};
use crate::clients::Plain;
use crate::cluster::{ADMIN_KEY, Cluster};
use crate::history::Answered;
use crate::host::files::{Disk, DiskFault};
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::disks;
use crate::laws::prompt::{self, Prompt};
use crate::runtime::cause::Caused;
use crate::runtime::{elapsed, sleep, within};
use crate::seed::stream;

const ENTRY: &str = "calm/disks";
const PLACE: Place = FIRST_CLIENT + 983;
/// The cause of these faults. Those of the schedule have smaller numbers.
const TRIAL: u64 = u64::MAX - 2;
/// Much longer than a response may take.
const PATIENCE: Duration = Duration::from_secs(4);
/// The time in which the nodes notice that the free space has changed. They check it every half second.
const NOTICED_WITHIN: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(50);
/// With longer election timeouts, a leader whose disk hangs hands over after many seconds.
const ELECTION_TIMEOUT_MAX: Duration = Duration::from_millis(600);
/// The share of the hanging followers that have to reopen their store instead.
const REOPENS: f64 = 0.4;
/// How much longer reads take while a store is reopened. The node waits 200 ms before that, and a read of the last
/// commit must still be in progress then.
const READS_LATE_BY: Duration = Duration::from_millis(600);
/// How long reads are late: until the store is open again.
const REOPENED_WITHIN: Duration = Duration::from_millis(1_200);
/// A node repeats a failed read for its watches after a second.
const WATCHES_WITHIN: Duration = Duration::from_secs(2);
/// The time in which a watch reaches a node and starts.
const WATCH_STARTS_WITHIN: Duration = Duration::from_millis(500);

/// A cluster with a leader, in which one voter can fail.
struct Steady<'a> {
    course: &'a Course,
    cluster: &'a Cluster,
    term: u64,
    leader: u64,
    followers: Vec<u64>,
}

impl Course {
    /// Checks the cluster with disks that are full, and with one that hangs.
    pub(super) async fn needs_its_disks_only_sometimes(&self, cluster: &Cluster) -> Result<(), Stopped> {
        if let Some(steady) = self.steady(cluster) {
            let told = steady.with_full_disks().await;
            steady.judge(told)?;
        }
        let mut rng = stream(self.schedule.seed, "disks");
        let Some(steady) = self.steady(cluster) else { return Ok(()) };
        if rng.random_bool(0.3)
            && steady.election_timeout() <= ELECTION_TIMEOUT_MAX
            && group_now(cluster, "calm") == GroupId::MAIN
        {
            return self.judge_handover(cluster, steady.with_a_hanging_leader().await);
        }
        let follower = *steady.followers.choose(&mut rng).expect("a steady cluster has followers");
        if leads_a_group(cluster, follower) {
            return Ok(());
        }
        let told = if rng.random_bool(REOPENS) {
            steady.with_a_reopened_store(follower).await
        } else {
            steady.with_a_hanging_follower(follower).await
        };
        steady.judge(told)
    }

    /// `None` if no node leads, or if a majority needs every voter.
    fn steady<'a>(&'a self, cluster: &'a Cluster) -> Option<Steady<'a>> {
        let (term, leader) = who_leads(cluster)?;
        let (_, seen) = cluster.observe().into_iter().find(|(process, _)| process.node == leader)?;
        let followers: Vec<u64> = seen.membership.voters.into_iter().filter(|node| *node != leader).collect();
        let may_fail = |node: &u64| groups_survive(cluster, &[*node].into());
        let is_steady = followers.len() >= 2
            && followers.iter().chain([&leader]).all(may_fail)
            && followers.iter().all(|node| cluster.node(*node).is_some());
        is_steady.then_some(Steady { course: self, cluster, term, leader, followers })
    }

    fn judge_handover(&self, cluster: &Cluster, told: Result<(), String>) -> Result<(), Stopped> {
        cluster.world().trace.count("leaders whose disk hung");
        self.laws.judge(elapsed(), disks::NAME, told);
        self.stop_if_violated()
    }
}

impl Steady<'_> {
    fn election_timeout(&self) -> Duration {
        Duration::from_millis(self.course.schedule.knobs.election_timeout_ms.1)
    }

    /// Without faults, an election is rare. It takes time, and excuses everything.
    fn judge(&self, told: Result<(), String>) -> Result<(), Stopped> {
        if who_leads(self.cluster) == Some((self.term, self.leader)) {
            self.course.laws.judge(elapsed(), disks::NAME, told);
        }
        self.course.stop_if_violated()
    }

    async fn ask(&self, node: u64, request: Plain) -> Option<Answered> {
        request.within(PATIENCE).send(self.cluster, PLACE, node, ADMIN_KEY).await
    }

    async fn set(&self, node: u64, id: &str) -> Option<Answered> {
        self.ask(node, Plain::set(ENTRY, &format!("{id}|"))).await
    }

    /// Repeats a write until the leader gives the expected response.
    async fn set_until(&self, id: &str, is_expected: impl Fn(&Option<Answered>) -> bool) -> Result<(), String> {
        let give_up_at = elapsed() + NOTICED_WITHIN;
        for number in 1.. {
            let outcome = self.set(self.leader, &format!("{id}-{number}")).await;
            if is_expected(&outcome) {
                break;
            }
            if elapsed() > give_up_at {
                return Err(format!("a write is told {outcome:?}"));
            }
            sleep(PAUSE).await;
        }
        Ok(())
    }

    async fn with_full_disks(&self) -> Result<(), String> {
        let is_refused = |told: &Option<Answered>| told.as_ref().is_some_and(|told| told.slug() == "storage-full");
        self.set_until("d1", is_set).await?;
        let before = head(self.cluster, group_now(self.cluster, "calm"));
        // The reserve of the nodes is four segments. With less than two, they would write no new segment.
        let free = 3 * self.course.schedule.knobs.segment_bytes;
        let world = self.cluster.world();
        let disks: Vec<Disk> = self.cluster.members().into_iter().map(|node| world.disk(node)).collect();
        disks.iter().for_each(|disk| disk.disturb(TRIAL, DiskFault::Scarce(free)));
        let refused = self.set_until("d2", is_refused).await;
        let read = self.reads_the_present(before).await;
        disks.iter().for_each(|disk| disk.mend(TRIAL));
        refused.map_err(|what| format!("with {free} bytes of free space, {what}"))?;
        read?;
        self.set_until("d3", is_set).await.map_err(|what| format!("with enough space again, {what}"))
    }

    /// Reads the last write at its own time, on every node. That must wait until log time has passed it. `before`
    /// is an entry from before the disks were full.
    async fn reads_the_present(&self, before: LogId) -> Result<(), String> {
        let get = Plain::get(format!("/api/v1/config/{ENTRY}"));
        let found = self.ask(self.leader, get.clone()).await;
        let Some(updated) = found.as_ref().and_then(|found| found.body["updatedAt"].as_str()) else { return Ok(()) };
        for node in self.cluster.members() {
            // An earlier fault may have broken an idle connection, which the leader finds out with its next entry.
            if self.lacks(node, before) {
                continue;
            }
            let began = elapsed();
            let outcome = self.ask(node, get.clone().asking("at", [updated])).await;
            let judged = Prompt { within: prompt::WITHIN, took: elapsed() - began }.judge(outcome.as_ref());
            judged.map_err(|why| format!("with full disks, a read at the time {updated} from node {node}: {why}"))?;
        }
        Ok(())
    }

    /// Whether a node has a replica of the entry's group, and has not applied it.
    fn lacks(&self, node: u64, entry: LogId) -> bool {
        let applied = match group_now(self.cluster, "calm") {
            GroupId::MAIN => self.cluster.node(node).map(|(_, serving)| serving.observe().applied),
            group => replicas(self.cluster, group).get(&node).map(|report| report.applied),
        };
        applied.is_some_and(|applied| applied < Some(entry))
    }

    async fn with_a_hanging_follower(&self, follower: u64) -> Result<(), String> {
        // A node knows no leader after a silence of two election timeouts, and checks that once in one.
        let until = elapsed() + self.election_timeout() * 3 + Duration::from_millis(700);
        let disk = self.cluster.world().disk(follower);
        disk.disturb(TRIAL, DiskFault::Stall(until));
        let began = elapsed();
        let outcome = self.set(self.leader, "d6").await;
        let judged = Prompt { within: prompt::WITHIN, took: elapsed() - began }.judge(outcome.as_ref());
        let mut told = judged.map_err(|why| format!("a write, while the disk of node {follower} hangs: {why}"));
        while told.is_ok() && elapsed() < until {
            sleep(PAUSE).await;
            let knows = self.cluster.node(follower).map(|(_, serving)| serving.observe().leader);
            if knows.is_some_and(|leader| leader != Some(self.leader)) {
                told = Err(format!("node {follower}, whose disk hangs, does not know its leader {}", self.leader));
            }
        }
        disk.mend(TRIAL);
        told
    }

    /// The store of a follower accepts no more commits, and the node reopens it. Reads that are in progress find it
    /// closed. Afterwards, a watch at this node must report a new change.
    async fn with_a_reopened_store(&self, follower: u64) -> Result<(), String> {
        self.cluster.world().trace.count("stores reopened during reads");
        // A node reads new changes only for watches.
        let _unjudged = self.polls(follower, "heard");
        sleep(WATCH_STARTS_WITHIN).await;
        let (disk, until) = (self.cluster.world().disk(follower), elapsed() + REOPENED_WITHIN);
        disk.disturb(TRIAL, DiskFault::LateReads(READS_LATE_BY));
        disk.disturb(TRIAL, DiskFault::FailTable);
        for number in 1..=5 {
            self.set(self.leader, &format!("d9-{number}")).await;
            sleep(PAUSE).await;
        }
        sleep(until.saturating_sub(elapsed())).await;
        disk.mend(TRIAL);
        sleep(WATCHES_WITHIN).await;
        let polling = self.polls(follower, "disks");
        sleep(WATCH_STARTS_WITHIN).await;
        if !is_set(&self.set(self.leader, "d10").await) {
            return Ok(());
        }
        let heard = match within(prompt::WITHIN, polling).await {
            Some(Ok(heard)) => heard,
            Some(Err(error)) => Err(error.to_string()),
            None => Err("no answer within a second".to_owned()),
        };
        match heard {
            Ok(text) if text.contains("d10|") => Ok(()),
            Ok(text) | Err(text) => {
                Err(format!("node {follower} has reopened its store, and a watch there does not report d10: {text}"))
            }
        }
    }

    /// Starts a long poll for a change of this entry.
    fn polls(&self, node: u64, key: &'static str) -> madsim::task::JoinHandle<Result<String, String>> {
        let cluster = self.cluster.clone();
        madsim::task::spawn(Caused::new(async move { polls(&cluster, node, key).await }))
    }

    /// A leader hands over after four election timeouts, and checks that at intervals of one. After ten of them,
    /// another node must lead and accept writes.
    async fn with_a_hanging_leader(&self) -> Result<(), String> {
        // With so few entries in memory, the leader would need its disk to send those that the followers lack.
        if self.course.schedule.knobs.limits.contains_key("recentEntriesBytes") {
            let last_log = |node: u64| self.cluster.node(node).map(|(_, serving)| serving.observe().last_log);
            let give_up_at = elapsed() + PATIENCE;
            while elapsed() < give_up_at && self.followers.iter().any(|node| last_log(*node) != last_log(self.leader)) {
                sleep(PAUSE).await;
            }
        }
        let until = elapsed() + self.election_timeout() * 10 + Duration::from_secs(1);
        let disk = self.cluster.world().disk(self.leader);
        disk.disturb(TRIAL, DiskFault::Stall(until));
        // The outcome of a write that waits for this disk is unknown.
        let cluster = self.cluster;
        Plain::set(ENTRY, "d7|").within(Duration::from_millis(300)).send(cluster, PLACE, self.leader, ADMIN_KEY).await;
        let mut told = Err(format!("the disk of the leader, node {}, hangs, and no other node leads", self.leader));
        for number in 1.. {
            if elapsed() >= until {
                break;
            }
            sleep(PAUSE).await;
            let next = who_leads(cluster).filter(|(term, leader)| *term > self.term && *leader != self.leader);
            if let Some((_, next)) = next
                && is_set(&self.set(next, &format!("d8-{number}")).await)
            {
                told = Ok(());
                break;
            }
        }
        disk.mend(TRIAL);
        told
    }
}

/// The entry that these checks write.
fn is_set(told: &Option<Answered>) -> bool {
    told.as_ref().is_some_and(|told| told.status.is_success())
}
