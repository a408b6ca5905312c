//! A run, from its schedule to the verdict: operations and faults, the end of the faults, and the final checks.

mod addresses;
mod applications;
mod calm;
mod checks;
mod clients;
mod clocks;
mod disks;
mod drills;
mod ending;
mod faults;
mod fleets;
mod groups;
mod handover;
mod later;
mod leaders;
mod liveness;
mod notice;
mod observer;
mod operator;
mod outage;
mod power;
mod quorum;
mod report;
mod reports;
mod restored;
mod retention;
mod returns;
mod reviews;
mod rollouts;
mod secrets;
mod settle;
mod start;
mod storage;
mod trials;
mod undisturbed;
mod upgrade;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use faults::Faults;
pub use faults::Played;
use leaders::{groups_survive, newest_registry, replicas};
use madsim::runtime::Runtime;
use madsim::task::{JoinError, JoinHandle};
use observer::Observer;
use rand::RngExt;
use rand::rngs::StdRng;
pub use report::{HARNESS_FAILED, Report, Verdict};

use crate::clients::{IndexReader, Scan, check_reports, probe, verify_audits};
use crate::cluster::{Cluster, NodeFactory};
use crate::history::History;
use crate::host::net::Losses;
use crate::laws::timers::Timeline;
use crate::laws::waiting::Abilities;
use crate::laws::{AfterViolation, Laws, durable, hangs, rows, served, votes::VoteTap};
use crate::runtime::cause::Caused;
use crate::runtime::progress::{self, Hang};
use crate::runtime::{elapsed, remember_panics, sleep};
use crate::schedule::{Check, Expect, Operation, Schedule, limits};
use crate::seed::stream;
use crate::trace::{FORMAT, Member, Trace, moment};
use crate::world::{Stop, World};

/// The limit of a run, in virtual time.
const LONGEST_RUN: Duration = Duration::from_secs(600).saturating_add(drills::PATIENCE);

/// Runs a schedule. Only once per process: see the documentation of the crate.
pub fn run(
    schedule: Schedule,
    factory: Arc<dyn NodeFactory>,
    trace: Trace,
    after: AfterViolation,
    quiet: bool,
) -> Report {
    remember_panics(quiet);
    let schedule = schedule.with_defaults();
    limits::set(&schedule.knobs.limits);
    let began = Instant::now();
    let runtime = Runtime::with_seed_and_config(schedule.scheduler(), madsim::Config::default());
    let laws = Laws::new(trace.clone(), after);
    laws.election_timeout(Duration::from_millis(schedule.knobs.election_timeout_ms.1));
    if schedule.workload.has_rollouts() || schedule.fleets.is_some() {
        laws.expect_rollouts();
    }
    let (history, issued) = (History::judged_by(laws.clone()), Arc::<Mutex<Vec<Operation>>>::default());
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
        timeline: Arc::default(),
        abilities: Arc::default(),
        phase: Mutex::default(),
    };
    let (verdict, simulated) = runtime.block_on(async move {
        let verdict = course.run(factory).await;
        (verdict, elapsed())
    });
    // The remaining tasks must not run destructors outside of virtual time. The process ends soon anyway.
    std::mem::forget(runtime);
    let violations = laws.violations();
    let (operations, lost) = (issued.lock().expect("no panic under this lock").clone(), losses.lost());
    let played = played.lock().expect("no panic under this lock").clone();
    Report { schedule, played, verdict, violations, operations, lost, simulated, took: began.elapsed(), trace }
}

struct Course {
    played: Arc<Mutex<Played>>,
    schedule: Schedule,
    laws: Laws,
    history: History,
    issued: Arc<Mutex<Vec<Operation>>>,
    losses: Losses,
    trace: Trace,
    /// For [`Course::sometimes`].
    draws: Mutex<StdRng>,
    timeline: Arc<Mutex<Timeline>>,
    abilities: Arc<Mutex<Abilities>>,
    /// The name of the current phase, and its beginning.
    phase: Mutex<(String, Duration)>,
}

/// A violation, which [`Laws`] has recorded, or a failure of the simulator.
enum Stopped {
    Violation,
    Harness(String),
}

impl From<JoinError> for Stopped {
    fn from(error: JoinError) -> Stopped {
        Stopped::Harness(format!("a client: {error}"))
    }
}

fn spawn<T: Send + 'static>(work: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    madsim::task::spawn(Caused::new(work))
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
        let ended = progress::watch(LONGEST_RUN, self.phases(factory)).await;
        let ended = ended.unwrap_or_else(|hang| Err(self.hangs(hang)));
        let verdict = self.verdict(ended);
        self.trace.of_run("end", &[("verdict", Member::Text(verdict.name()))], format_args!(""));
        verdict
    }

    /// Records the violation of a run that hangs.
    fn hangs(&self, hang: Hang) -> Stopped {
        let (law, what) = match hang {
            Hang::Waits(wait) => (hangs::ENDS, format!("the run still waits for {wait}")),
            Hang::Spins(what) => (hangs::SPINS, what),
        };
        let (phase, since) = self.phase.lock().expect("no panic under this lock").clone();
        let mut what = format!("{what}\n  in the phase `{phase}`, which began at {}", moment(since));
        if let Some(last) = self.history.end().0.last() {
            let response = last
                .response
                .as_ref()
                .map_or("no response", |(_, response)| response.status().canonical_reason().unwrap_or_default());
            what += &format!("\n  the last request, at {}: {}: {response}", moment(last.began), last.text);
        }
        self.laws.judge(elapsed(), law, Err(what));
        Stopped::Violation
    }

    fn verdict(&self, ended: Result<(), Stopped>) -> Verdict {
        if let Some(violation) = self.laws.violations().first() {
            return Verdict::Violated(violation.clone());
        }
        match ended {
            Err(Stopped::Harness(why)) => Verdict::HarnessFailed(why),
            Err(Stopped::Violation) => Verdict::HarnessFailed("a phase gave up with no law broken".to_owned()),
            Ok(()) if self.history.acknowledged().is_empty() => {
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
        let cluster = Cluster::new(world, factory.clone(), schedule.clone(), self.history.clone());
        let observer = Observer::new(cluster.clone(), self.laws.clone(), self.abilities.clone(), schedule.nodes);
        let observer = spawn(observer.run());
        let retention = retention::watch(&cluster, schedule.knobs.history, &self.laws);
        self.laws.first_members(cluster.members().into_iter().collect());
        if let Some(finish_after_ms) = schedule.knobs.upgrade_after_ms {
            self.laws.upgrade_begins((1..=schedule.nodes).collect(), Duration::from_millis(finish_after_ms));
        } else {
            self.laws.first_level(schedule.level());
        }

        self.phase("start");
        if let Some(plan) = &schedule.liveness {
            return Box::pin(self.stays_live(&cluster, plan)).await;
        }
        cluster.start_all();
        self.silences_a_new_member(&cluster).await?;
        let nobody = BTreeSet::new();
        self.serves(&cluster, &nobody).await?;

        if let Some(plan) = &schedule.groups {
            self.prepares_splits(&cluster, plan).await?;
            if let Some(speedup) = plan.speedup {
                return self.scales(&cluster, plan, speedup).await;
            }
        }
        let team = self.gathers_clients(&cluster).await;
        let splitting = schedule.groups.as_ref().map(|plan| self.splits_begin(&cluster, plan));

        self.phase("disturb");
        if let Some(theme) = schedule.theme {
            self.trace.count(theme.name());
        }
        let until = elapsed() + Duration::from_millis(schedule.disturbed_ms);
        let clocks = self.reviews_begin(&cluster);
        cluster.world().flights.set_open(true);
        let working = self.put_to_work(&cluster, &team);
        let applications = self.applications_begin(&team);
        let leaders = schedule.is_undisturbed().then(|| self.keeps_its_leaders(&cluster));
        let reader = IndexReader::new(cluster.clone(), self.laws.clone());
        let rng = stream(schedule.seed, "client/read-index");
        spawn(reader.clone().run(rng, until));
        if schedule.expect == Expect::Holds {
            let rng = stream(schedule.seed, "client/audit");
            spawn(verify_audits(cluster.clone(), self.laws.clone(), rng, until));
            if self.checks_all() {
                let rng = stream(schedule.seed, "client/reports");
                spawn(check_reports(cluster.clone(), self.laws.clone(), rng, until));
            }
        }
        if schedule.knobs.upgrade_after_ms.is_some() {
            spawn(upgrade::insist_on_labels(cluster.clone(), until));
        }
        power::try_losses(&cluster, schedule.seed, schedule.knobs.segment_bytes, &self.laws, until);
        let faults = Faults::unleash(&cluster, schedule, &self.laws, &self.played);
        self.wait_until(until).await?;

        // In a long run with groups, the clients go on until the operator is done.
        if splitting.is_none() || schedule.checks.is_some() {
            team.end();
        }
        self.phase("heal");
        faults.heal();
        let lost = faults.for_good();
        if !lost.is_empty() {
            // A move could put a group on the lost nodes.
            if splitting.as_ref().is_none_or(|it| it.is_finished() && groups_survive(&cluster, &lost)) {
                self.trace.count("runs with a minority lost for good");
                self.serves(&cluster, &lost).await?;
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
        self.serves(&cluster, &nobody).await?;
        let told = reader.every_node_tells(elapsed() + served::WITHIN).await;
        self.laws.judge(elapsed(), served::NAME, told);
        self.knows_all_addresses(&cluster).await?;
        self.finishes_the_upgrade(&cluster).await?;
        if let Some(operator) = splitting {
            self.splits_end(&cluster, operator).await?;
        }
        team.end();
        leaders.iter().for_each(JoinHandle::abort);
        // Until here, so that hooks also lag during the splits that the faults have postponed.
        cluster.world().inbox.disturb(0);
        faults.release_requests();
        self.lets_clients_finish(&cluster, working).await?;
        cluster.world().flights.set_open(false);
        self.reviews_end(&cluster).await?;
        self.applications_end(&cluster, applications).await?;
        Box::pin(self.rolls_out(Scan { cluster: &cluster, node: cluster.members()[0] })).await?;

        self.checks_calmly(&cluster).await?;
        let events = self.ends(&cluster, faults.restored()).await?;
        self.usually(Check::AtRest, self.checks_one_more_thing(&cluster, &events)).await?;
        [observer, retention].iter().chain(&clocks).for_each(JoinHandle::abort);
        let has_storage = self.is_due(Check::Storage, self.checks_all());
        for node in nodes.into_iter().filter(|_| has_storage || schedule.drill.is_some()) {
            cluster.stop(node, Stop::Crash);
        }
        if has_storage {
            self.tries_the_storage(&cluster).await;
        }
        self.stop_if_violated()?;
        self.passes_a_drill(factory).await;
        self.stop_if_violated()
    }

    /// The checks between the end of the clients and the verdict of the model.
    async fn checks_calmly(&self, cluster: &Cluster) -> Result<(), Stopped> {
        let (schedule, nobody) = (&self.schedule, &BTreeSet::new());
        self.phase("calm");
        cluster.world().net.report_resets();
        self.abilities.lock().expect("no panic under this lock").calm_from = elapsed();
        self.sometimes(Check::Responses, self.answers_at_once(cluster)).await?;
        self.sometimes(Check::Watches, self.hears_at_once(cluster)).await?;
        self.usually(Check::Reports, self.reports_the_truth(cluster)).await?;
        self.usually(Check::Sessions, self.keeps_small_promises(cluster)).await?;

        self.sometimes(Check::ApiKeys, self.ends_secrets(cluster)).await?;
        self.sometimes(Check::EmptyMember, self.takes_a_member_back(cluster)).await?;
        self.sometimes(Check::Clocks, self.limits_wrong_clocks(cluster)).await?;
        self.sometimes(Check::Handover, self.hands_the_leadership_over(cluster)).await?;
        self.sometimes(Check::Quorum, self.keeps_its_quorum(cluster)).await?;
        self.sometimes(Check::LostLeader, self.loses_its_leader(cluster)).await?;
        self.serves(cluster, nobody).await?;
        self.converges(cluster, nobody).await?;
        self.sometimes(Check::Disks, self.needs_its_disks_only_sometimes(cluster)).await?;
        self.usually(Check::Retention, self.limits_its_history(cluster)).await?;
        self.converges(cluster, nobody).await?;
        if self.is_due(Check::Trial, schedule.groups.is_none() || stream(schedule.seed, "trial/due").random_bool(0.4)) {
            self.passes_a_trial(cluster).await?;
        }
        // A cluster is at rest only without leftovers.
        if self.is_due(Check::Leftovers, true) || self.is_due(Check::AtRest, true) {
            self.keeps_nothing_needless(cluster).await?;
        }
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
        *self.phase.lock().expect("no panic under this lock") = (name.to_owned(), elapsed());
        self.trace.of_run("phase", &[], format_args!("{name}"));
    }

    fn stop_if_violated(&self) -> Result<(), Stopped> {
        if self.laws.stop_the_run() { Err(Stopped::Violation) } else { Ok(()) }
    }

    /// Whether the schedule names a check. If it has no list of checks, `is_drawn` decides.
    fn is_due(&self, check: Check, is_drawn: bool) -> bool {
        self.schedule.checks.as_ref().map_or(is_drawn, |checks| checks.contains(&check))
    }

    /// Runs a check that all long runs have.
    async fn usually(&self, check: Check, work: impl Future<Output = Result<(), Stopped>>) -> Result<(), Stopped> {
        if self.is_due(check, true) { work.await } else { Ok(()) }
    }

    /// Runs a check that half of the long runs have. Each group costs as much real time as a whole cluster, so a run
    /// with groups has fewer of them.
    async fn sometimes(&self, check: Check, work: impl Future<Output = Result<(), Stopped>>) -> Result<(), Stopped> {
        let one_in = if self.schedule.groups.is_some() { 4 } else { 2 };
        let is_drawn = self.draws.lock().expect("no panic under this lock").random_ratio(1, one_in);
        if self.is_due(check, is_drawn) { work.await } else { Ok(()) }
    }

    async fn wait_until(&self, until: Duration) -> Result<(), Stopped> {
        while elapsed() < until {
            self.stop_if_violated()?;
            sleep(Duration::from_millis(50)).await;
        }
        self.stop_if_violated()
    }

    /// Repeats a check until it holds. The law is violated if that takes longer than the recovery from faults may.
    async fn eventually(&self, law: &'static str, check: impl Fn() -> Result<(), String>) -> Result<(), Stopped> {
        let give_up_at = elapsed() + served::WITHIN;
        while let Err(what) = check() {
            if elapsed() > give_up_at {
                self.laws.judge(elapsed(), law, Err(what));
                break;
            }
            self.stop_if_violated()?;
            sleep(Duration::from_millis(100)).await;
        }
        self.stop_if_violated()
    }

    /// Checks that every node serves requests within the time limit of the law. Excludes the nodes `without`, and
    /// those that stopped because of damage.
    async fn serves(&self, cluster: &Cluster, without: &BTreeSet<u64>) -> Result<(), Stopped> {
        let give_up_at = elapsed() + served::WITHIN;
        for node in cluster.members().into_iter().filter(|node| !without.contains(node)) {
            loop {
                self.stop_if_violated()?;
                if cluster.has_given_up(node) {
                    break;
                }
                let Err(why) = probe(cluster, node).await else { break };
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
        for node in cluster.members() {
            self.laws.judge(elapsed(), rows::NAME, reports::check_rows(cluster, node));
        }
        self.stop_if_violated()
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
