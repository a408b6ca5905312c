//! A run, from its schedule to the verdict: operations and faults, the end of the faults, and the final checks.

mod addresses;
mod calm;
mod clocks;
mod disks;
mod faults;
mod groups;
mod handover;
mod leaders;
mod notice;
mod observer;
mod operator;
mod outage;
mod power;
mod quorum;
mod report;
mod restored;
mod retention;
mod returns;
mod secrets;
mod settle;
mod start;
mod tenants;
mod trials;
mod upgrade;
mod user;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use confman::base::GroupId;
use faults::Faults;
pub use faults::Played;
use leaders::{group_now, groups_survive, head, newest_registry, replicas};
use madsim::runtime::Runtime;
use observer::Observer;
use rand::RngExt;
use rand::rngs::StdRng;
pub use report::{HARNESS_FAILED, Report, Verdict};

use crate::clients::{History, IndexReader, Issued, Scan, Watcher, Worker, check_reports, probe, scan, verify_audits};
use crate::cluster::{Cluster, NodeFactory};
use crate::coverage;
use crate::host::net::Losses;
use crate::laws::groups::Lineage;
use crate::laws::{AfterViolation, Laws, damage, durable, rows, served, votes::VoteTap};
use crate::runtime::cause::Caused;
use crate::runtime::{elapsed, remember_panics, sleep};
use crate::schedule::{Expect, Schedule, Work, limits};
use crate::seed::stream;
use crate::trace::{FORMAT, Member, Trace};
use crate::world::{Stop, World};

/// The outage that keeps all nodes down in the final power loss. Faults are numbered from 1.
const BLACKOUT: u64 = 0;
/// The limit of a run, in virtual time.
const LONGEST_RUN: Duration = Duration::from_secs(600);

/// Runs a schedule. Only once per process: see the documentation of the crate.
pub fn run(
    schedule: Schedule,
    factory: Arc<dyn NodeFactory>,
    trace: Trace,
    after: AfterViolation,
    quiet: bool,
) -> Report {
    remember_panics(quiet);
    limits::set(&schedule.knobs.limits);
    let began = Instant::now();
    let mut runtime = Runtime::with_seed_and_config(schedule.scheduler(), madsim::Config::default());
    runtime.set_time_limit(LONGEST_RUN);
    let laws = Laws::new(trace.clone(), after);
    laws.election_timeout(Duration::from_millis(schedule.knobs.election_timeout_ms.1));
    let (history, issued) = (History::judged_by(laws.clone()), Issued::default());
    let losses = Losses::new(schedule.lost.clone());
    let played = Arc::<Mutex<Played>>::default();
    let course = Course {
        played: played.clone(),
        schedule: schedule.clone(),
        laws: laws.clone(),
        history: history.clone(),
        issued: issued.clone(),
        losses: losses.clone(),
        trace: trace.clone(),
        draws: Mutex::new(stream(schedule.seed, "checks")),
    };
    let (verdict, simulated) = runtime.block_on(Caused::new(async move {
        let verdict = course.run(factory).await;
        (verdict, elapsed())
    }));
    // The remaining tasks must not run destructors outside of virtual time. The process ends soon anyway.
    std::mem::forget(runtime);
    let violations = laws.violations();
    let (operations, lost) = (issued.operations(), losses.lost());
    let played = played.lock().expect("no panic under this lock").clone();
    Report { schedule, played, verdict, violations, operations, lost, simulated, took: began.elapsed(), trace }
}

struct Course {
    played: Arc<Mutex<Played>>,
    schedule: Schedule,
    laws: Laws,
    history: History,
    issued: Issued,
    losses: Losses,
    trace: Trace,
    /// For [`Course::sometimes`].
    draws: Mutex<StdRng>,
}

/// A violation, which [`Laws`] has recorded, or a failure of the simulator.
enum Stopped {
    Violation,
    Harness(String),
}

impl Course {
    async fn run(self, factory: Arc<dyn NodeFactory>) -> Verdict {
        let schedule = serde_json::to_string(&self.schedule).expect("plain data has a JSON form");
        let unusual = self.schedule.unusual().join("; ");
        let members = [
            ("format", Member::Number(FORMAT.into())),
            ("schedule", Member::Json(&schedule)),
            ("unusual", Member::Text(&unusual)),
        ];
        self.trace.of_run("run", &members, format_args!(""));
        let ended = self.phases(factory).await;
        let verdict = self.verdict(ended);
        self.trace.of_run("end", &[("verdict", Member::Text(verdict.name()))], format_args!(""));
        verdict
    }

    fn verdict(&self, ended: Result<(), Stopped>) -> Verdict {
        if let Some(violation) = self.laws.violations().first() {
            return Verdict::Violated(violation.clone());
        }
        match ended {
            Err(Stopped::Harness(why)) => Verdict::HarnessFailed(why),
            Err(Stopped::Violation) => Verdict::HarnessFailed("a phase gave up with no law broken".to_owned()),
            Ok(()) if self.history.records().iter().all(|record| record.acknowledged().is_none()) => {
                Verdict::Inconclusive("no write was acknowledged, so nothing could be lost".to_owned())
            }
            Ok(()) => Verdict::Holds,
        }
    }

    async fn phases(&self, factory: Arc<dyn NodeFactory>) -> Result<(), Stopped> {
        let schedule = &self.schedule;
        let nodes: Vec<u64> = (1..=schedule.machines()).collect();
        let (disk, network) = (schedule.disk.clone(), schedule.network.clone());
        let world = World::new(schedule.seed, self.trace.clone(), &nodes, disk, network);
        world.net.set_losses(self.losses.clone());
        if let Some(tap) = factory.vote_tap(VoteTap::new(self.laws.clone())) {
            world.net.set_tap(tap);
        }
        for node in &nodes {
            world.disk(*node).set_tap(Arc::new(durable::Tap::new(*node, self.laws.clone())));
        }
        let cluster = Cluster::new(world, factory, schedule.clone());
        madsim::task::spawn(Caused::new(Observer::new(cluster.clone(), self.laws.clone(), schedule.nodes).run()));
        retention::watch(&cluster, schedule.knobs.history, &self.laws);
        self.laws.first_members(cluster.members().into_iter().collect());
        if let Some(finish_after_ms) = schedule.knobs.upgrade_after_ms {
            self.laws.upgrade_begins((1..=schedule.nodes).collect(), Duration::from_millis(finish_after_ms));
        } else {
            self.laws.first_level(confman::base::Level::NEWEST);
        }

        self.phase("start");
        cluster.start_all();
        self.silences_a_new_member(&cluster).await?;
        let nobody = BTreeSet::new();
        self.serves(&cluster, &nobody, 0).await?;

        let mut splitting = None;
        if let Some(plan) = &schedule.groups {
            let users = self.prepares_splits(&cluster, plan).await?;
            if let Some(speedup) = plan.speedup {
                return self.scales(&users, plan, speedup).await;
            }
            splitting = Some(self.splits_begin(users, plan));
        }
        self.phase("disturb");
        if let Some(theme) = schedule.theme {
            self.trace.count(theme.name());
        }
        let until = elapsed() + Duration::from_millis(schedule.disturbed_ms);
        let workers = self.put_to_work(&cluster, until);
        let watcher = |number| Watcher::new(number, cluster.clone(), schedule, self.history.clone());
        let watchers: Vec<_> = (1..=schedule.workload.watchers)
            .map(|number| madsim::task::spawn(Caused::new(watcher(number).watch(until))))
            .collect();
        let reader = IndexReader::new(cluster.clone(), self.laws.clone(), self.history.clone());
        let rng = stream(schedule.seed, "client/read-index");
        madsim::task::spawn(Caused::new(reader.clone().run(rng, until)));
        if schedule.expect == Expect::Holds {
            let rng = stream(schedule.seed, "client/audit");
            madsim::task::spawn(Caused::new(verify_audits(cluster.clone(), self.laws.clone(), rng, until)));
            if self.checks_all() {
                let rng = stream(schedule.seed, "client/reports");
                madsim::task::spawn(Caused::new(check_reports(cluster.clone(), self.laws.clone(), rng, until)));
            }
        }
        // Tenants also watch, so schedules without watchers have no tenants.
        let has_tenants = schedule.workload.watchers > 0;
        let tenants = has_tenants.then(|| tenants::Tenants::move_in(&cluster, schedule.seed, &self.laws, until));
        let working = self.user_begins(&cluster, until);
        if schedule.knobs.upgrade_after_ms.is_some() {
            madsim::task::spawn(Caused::new(upgrade::insist_on_labels(cluster.clone(), until)));
        }
        power::try_losses(&cluster, schedule.seed, schedule.knobs.segment_bytes, &self.laws, until);
        let faults = Faults::unleash(&cluster, schedule, &self.laws, &self.played);
        self.wait_until(until).await?;

        self.phase("heal");
        faults.heal();
        let lost = faults.for_good();
        if !lost.is_empty() {
            // A move could put a group on the lost nodes.
            if splitting.as_ref().is_none_or(|it| it.is_done() && groups_survive(&cluster, &lost)) {
                self.trace.count("runs with a minority lost for good");
                self.serves(&cluster, &lost, 1_000).await?;
            }
            if splitting.is_none() {
                self.converges(&cluster, &lost).await?;
            }
            self.phase("heal all");
            faults.heal_all();
        }
        self.restart_damaged(&cluster);
        if schedule.changes_members() {
            self.phase("settle");
            self.members_settle(&cluster, &faults.unfinished()).await?;
            self.outsiders_know(&cluster).await?;
        }
        self.serves(&cluster, &nobody, 2_000).await?;
        let told = reader.every_node_tells(elapsed() + served::WITHIN).await;
        self.laws.judge(elapsed(), served::NAME, told);
        for worker in workers {
            worker.await.map_err(|error| Stopped::Harness(format!("a client: {error}")))?;
        }
        self.knows_all_addresses(&cluster).await?;
        self.finishes_the_upgrade(&cluster).await?;
        let users = match splitting {
            Some(splitting) => Some(self.splits_end(splitting).await?),
            None => None,
        };
        self.converges(&cluster, &nobody).await?;
        let heads = BTreeMap::from_iter(newest_registry(&cluster).ids().map(|group| (group, head(&cluster, group))));
        for watcher in watchers {
            let mut watcher = watcher.await.map_err(|error| Stopped::Harness(format!("a watcher: {error}")))?;
            let group = watcher.namespace().map_or(GroupId::MAIN, |namespace| group_now(&cluster, namespace));
            let heard = watcher.catch_up(heads[&group], elapsed() + served::WITHIN).await;
            self.laws.judge(elapsed(), served::NAME, heard);
        }
        self.stop_if_violated()?;

        self.phase("calm");
        self.sometimes(self.answers_at_once(&cluster)).await?;
        self.sometimes(self.hears_at_once(&cluster)).await?;
        self.keeps_small_promises(&cluster).await?;
        self.shows_namespaces(&cluster).await?;
        let mut user = self.user_continues(working).await?;
        self.sometimes(self.ends_secrets(&cluster)).await?;
        self.sometimes(self.takes_a_member_back(&cluster)).await?;
        self.sometimes(self.limits_wrong_clocks(&cluster)).await?;
        self.sometimes(self.hands_the_leadership_over(&cluster)).await?;
        self.sometimes(self.keeps_its_quorum(&cluster)).await?;
        self.sometimes(self.loses_its_leader(&cluster)).await?;
        self.serves(&cluster, &nobody, 2_800).await?;
        self.converges(&cluster, &nobody).await?;
        self.sometimes(self.needs_its_disks_only_sometimes(&cluster)).await?;
        self.limits_its_history(&cluster).await?;
        self.converges(&cluster, &nobody).await?;
        self.sometimes(self.passes_a_trial(&cluster, user.as_mut())).await?;

        self.phase("scan");
        if let Some(tenants) = tenants {
            self.judges_tenants(&cluster, &tenants).await?;
        }
        let scans = self.scan_and_judge(&cluster).await?;
        if let Some(users) = &users {
            self.restores_all_groups(users, faults.restored()).await?;
        } else if let (Some((restored, backup)), Some(scan)) = (faults.restored(), scans.first()) {
            self.phase("look at what was restored");
            self.judge_restored(restored, backup.revision, scan).await?;
        }

        self.phase("blackout");
        for node in &nodes {
            cluster.begin_outage(*node, BLACKOUT);
            cluster.stop(*node, Stop::PowerLoss);
        }
        sleep(Duration::from_millis(100)).await;
        for node in &nodes {
            cluster.end_outage(*node, BLACKOUT);
        }
        self.serves(&cluster, &nobody, 3_000).await?;
        if let Some(users) = &users {
            self.keeps_its_groups(users).await?;
        }
        self.converges(&cluster, &nobody).await?;
        let scans = self.scan_and_judge(&cluster).await?;
        self.user_finds_all(&cluster, user).await?;
        self.judge_rows(&cluster)?;
        for (process, _) in cluster.observe() {
            self.laws.judge(elapsed(), damage::NAME, damage::check_serving(cluster.world(), &process, true));
        }
        coverage::of_history(&self.trace, &self.history.records(), &scans);
        Ok(())
    }

    /// Restarts nodes with damaged disks. A start reads all files that it depends on, and so must detect the damage.
    fn restart_damaged(&self, cluster: &Cluster) {
        for node in cluster.world().nodes() {
            if !cluster.world().disk(node).damages().is_empty() && cluster.stop(node, Stop::Crash) {
                cluster.start(node);
            }
        }
    }

    fn phase(&self, name: &str) {
        self.trace.of_run("phase", &[], format_args!("{name}"));
    }

    fn stop_if_violated(&self) -> Result<(), Stopped> {
        if self.laws.stop_the_run() { Err(Stopped::Violation) } else { Ok(()) }
    }

    /// Runs a check that takes seconds. Each group costs as much real time as a whole cluster without them, so a run
    /// with groups has only some of these checks.
    async fn sometimes(&self, check: impl Future<Output = Result<(), Stopped>>) -> Result<(), Stopped> {
        let is_due =
            self.schedule.groups.is_none() || self.draws.lock().expect("no panic under this lock").random_ratio(1, 3);
        if is_due { check.await } else { Ok(()) }
    }

    fn put_to_work(&self, cluster: &Cluster, until: Duration) -> Vec<madsim::task::JoinHandle<()>> {
        let workload = &self.schedule.workload;
        let worker =
            |number| Worker::new(number, cluster.clone(), &self.schedule, self.history.clone(), self.issued.clone());
        let work = |number| match workload.work.clone() {
            Work::Drawn(from) => madsim::task::spawn(Caused::new(worker(number).draws(from, until))),
            Work::Operations(operations) => madsim::task::spawn(Caused::new(worker(number).follows(operations))),
        };
        (self.schedule.writers() + 1..=workload.clients).map(work).collect()
    }

    async fn wait_until(&self, until: Duration) -> Result<(), Stopped> {
        while elapsed() < until {
            self.stop_if_violated()?;
            sleep(Duration::from_millis(50)).await;
        }
        self.stop_if_violated()
    }

    /// Checks that every node serves requests within the time limit of the law. Excludes the nodes `without`, and
    /// those that stopped because of damage.
    async fn serves(&self, cluster: &Cluster, without: &BTreeSet<u64>, first_count: u64) -> Result<(), Stopped> {
        let give_up_at = elapsed() + served::WITHIN;
        let mut count = first_count;
        for node in cluster.members().into_iter().filter(|node| !without.contains(node)) {
            loop {
                self.stop_if_violated()?;
                if cluster.has_given_up(node) {
                    break;
                }
                count += 1;
                let Err(why) = probe(cluster, &self.history, node, count).await else { break };
                if elapsed() > give_up_at {
                    let what = format!("node {node} does not: {why}");
                    self.laws.judge(elapsed(), served::NAME, Err(what));
                    return Err(Stopped::Violation);
                }
                sleep(Duration::from_millis(50)).await;
            }
        }
        Ok(())
    }

    /// Checks that all nodes have applied the same entries within the time limit of the law, with the same exceptions.
    async fn converges(&self, cluster: &Cluster, without: &BTreeSet<u64>) -> Result<(), Stopped> {
        let give_up_at = elapsed() + served::WITHIN;
        loop {
            self.stop_if_violated()?;
            let members: Vec<u64> = cluster.members().into_iter().filter(|node| !without.contains(node)).collect();
            let mut seen = cluster.observe();
            seen.retain(|(process, _)| members.contains(&process.node));
            let applied: BTreeSet<_> = seen.iter().map(|(_, seen)| seen.applied).collect();
            let lagging = lagging_group(cluster, &members);
            if seen.len() == members.len() && applied.len() == 1 && lagging.is_none() {
                return Ok(());
            }
            if elapsed() > give_up_at {
                let each = seen
                    .iter()
                    .map(|(process, seen)| format!("node {}: {:?}", process.node, seen.applied))
                    .chain(lagging);
                let what = format!("the nodes do not converge: {}", each.collect::<Vec<_>>().join(", "));
                self.laws.judge(elapsed(), served::NAME, Err(what));
                return Err(Stopped::Violation);
            }
            sleep(Duration::from_millis(20)).await;
        }
    }

    fn judge_rows(&self, cluster: &Cluster) -> Result<(), Stopped> {
        for group in newest_registry(cluster).ids() {
            for node in cluster.members() {
                if let Some(all) = cluster.node(node).and_then(|(_, serving)| serving.rows(group)) {
                    self.laws.judge(elapsed(), rows::NAME, rows::check(node, group, &all));
                }
            }
        }
        self.stop_if_violated()
    }

    /// Checks the history of each group against the state of all nodes. Returns the scans, those of group 0 first.
    async fn scan_and_judge(&self, cluster: &Cluster) -> Result<Vec<Scan>, Stopped> {
        let (records, registry) = (self.history.records(), newest_registry(cluster));
        let written = records.iter().flat_map(|record| record.writes()).map(|write| write.name.namespace.as_str());
        let (written, mut all) = (BTreeSet::from_iter(written), Vec::new());
        for lineage in registry.ids().map(|group| Lineage { registry: &registry, group }) {
            let namespaces = Vec::from_iter(written.iter().filter(|it| lineage.has(it)).map(|it| (*it).to_owned()));
            let scans = if namespaces.is_empty() { Vec::new() } else { self.scan(cluster, &namespaces).await? };
            self.laws.judge_history(&self.trace, lineage, &records, &scans);
            all.extend(scans);
        }
        self.stop_if_violated().map(|()| all)
    }

    async fn scan(&self, cluster: &Cluster, namespaces: &[String]) -> Result<Vec<Scan>, Stopped> {
        let mut scans: Vec<Scan> = Vec::new();
        for node in cluster.members() {
            // All nodes have applied the same entries, but a node may not know yet that it is up to date.
            let give_up_at = elapsed() + served::WITHIN;
            loop {
                match scan(cluster, node, namespaces).await {
                    Ok(scan) => {
                        scans.push(scan);
                        break;
                    }
                    Err(_) if elapsed() < give_up_at => sleep(Duration::from_millis(20)).await,
                    Err(why) => {
                        let what = format!("the scan failed: {why}");
                        self.laws.judge(elapsed(), served::NAME, Err(what));
                        return Err(Stopped::Violation);
                    }
                }
            }
        }
        Ok(scans)
    }
}

/// Describes a group other than group 0 whose replicas on these nodes have not all applied the same entries.
fn lagging_group(cluster: &Cluster, nodes: &[u64]) -> Option<String> {
    newest_registry(cluster).groups.iter().find_map(|(group, state)| {
        let replicas = replicas(cluster, *group);
        let voters = state.target.iter().filter(|node| nodes.contains(&node.0));
        let applied = Vec::from_iter(voters.map(|node| replicas.get(&node.0).and_then(|report| report.applied)));
        applied.iter().any(|it| it.is_none() || *it != applied[0]).then(|| format!("group {group}: {applied:?}"))
    })
}
